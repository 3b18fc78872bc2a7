//! A small simulator for unit tests of a few nodes. It delivers messages after a fixed delay, fires timers, and drops,
//! delays or duplicates the messages that a test selects. The test acts as the only client.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::kernel::dist::Dist;
use crate::kernel::ids::{ActorId, Endpoint, KeyId, NodeId, OpId, SegmentId, SessionId};
use crate::kernel::time::{SimTime, Span};
use crate::node::message::{Message, Put};
use crate::node::outputs::{BackgroundTimer, Input, Output, Outputs, Timer};
use crate::node::shared::Shared;
use crate::node::{Context, Node};
use crate::protocol::admin::Admin;
use crate::protocol::config::*;
use crate::protocol::disk::DiskFate;
use crate::protocol::membership_rules::RuleSet;
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::RequestId;
use crate::protocol::stats::Stats;
use crate::ring::{self, Boundary, HashKind, Layout, NodeSpec, PartitionCount, Placement, RingKind, Spread, View};
use crate::version::{self, NextCounter, Scheme, Siblings, Value, Version, Write, WriteId};

/// The network delay of every message.
pub(crate) const DELAY: Span = Span::from_ms(1);

pub(crate) const TRANSFER: Transfer = Transfer {
    confirm: true,
    batch: 1_000_000,
    throttle: None,
    joins: JoinMode::WithData,
    leftovers: LeftoverPolicy::HandedOver,
    sources: StreamSources::One,
    wait: Span::ZERO,
    give_up_after: None,
    source_crash_fails_join: false,
    cleanup_before_leave: false,
};

/// A configuration with Dynamo's defaults and `n` replicas, but without periodic tasks.
pub(crate) fn config(n: u8) -> Config {
    Config {
        seed: 1,
        n,
        per_region: Vec::new(),
        pending: PendingReplicaPolicy::Ignore,
        reads: ReadConfig::ALL_REPLICAS,
        selection: None,
        detection: None,
        hints_in_flight: HintsInFlight::Batch,
        reconciliation: None,
        anti_entropy_peers: None,
        gossip_peers: None,
        profiles: vec![QuorumSettings::new((n, n.min(2), n.min(2)), Quorum::Sloppy, Some(Span::from_secs(1)))],
        stand_in_acks: Counting::Count,
        own_ack: Counting::Count,
        versioning: Versioning {
            scheme: Scheme::VectorClock { next: NextCounter::LocalMax, max_entries: None },
            new_id_after_wipe: true,
            stamp: StampClock::Node,
            tick: 1,
            follows_context: false,
        },
        coordination: Coordination {
            write_coordinator: WriteCoordinator::AnyOfList,
            peer_timeout: Some(Span::from_ms(100)),
            conflicts: Conflicts::Kept,
            unavailable: Unavailable::Tried,
            suspects: SuspectPolicy::Asked,
            remote_writes: RemoteWriteMode::Direct,
            crashed_peers: CrashVisibility::Silent,
            own_copy: LocalWriteOrder::Together,
            admission: Default::default(),
            propagates_deadline: false,
            writes_fail_fast: false,
            busy_queue: None,
            any_needs_copy: false,
            max_siblings: None,
        },
        hints: None,
        read_repair: None,
        anti_entropy: Some(AntiEntropy { every: None, pairs: Pairs::Random, depth: 10, throttle: None }),
        membership: Membership {
            gossip_every: None,
            mode: GossipMode::PushPull,
            fan_out: 1,
            rounds: Rounds::Spread,
            seeds: Vec::new(),
            replaced_nodes: ReplacedNodePolicy::Admitted,
            commands: AdminCommandPolicy::Forced,
            rules: RuleSet::Dynamo,
            after_restart: InitialPeerStatus::Trusts,
            admits_clients_after: Span::ZERO,
            drain_timeout: Span::ZERO,
            replacement_wait: Span::ZERO,
            just_started: false,
            redirects_hints: true,
            handoff_ticks: None,
        },
        detector: Detector::Local { failures: 1, retry_every: Span::from_secs(1) },
        transfer: TRANSFER,
        moves_bulk: false,
        deletes: Deletes::kept_for(None),
        storage: instant_storage(),
        cpu: Span::ZERO,
        capacity: Vec::new(),
    }
}

fn instant_storage() -> Storage {
    Storage {
        read: Dist::Constant(0),
        write: Dist::Constant(0),
        workers: Some(1),
        workers_per_partition: false,
        stages: None,
        throughput: None,
        stops_on_error: false,
        keys_in_memory: false,
        reads_before_writes: false,
        flush: Flush::BeforeAck,
        buffer: None,
        cache: None,
        queue: Default::default(),
        background: Background::Unlimited,
    }
}

/// A ring configuration whose nodes have equal capacity and share one rack.
pub(crate) fn ring(seed: u64, n: u8, kind: RingKind, nodes: u32, initial_members: Vec<NodeId>) -> ring::Config {
    ring::Config {
        nodes: vec![NodeSpec { capacity: 1.0, rack: 0, region: 0 }; nodes as usize],
        kind,
        hash: HashKind::Md5,
        boundary: Boundary::AtOrAfter,
        spread: Spread::Nodes,
        by_capacity: true,
        replicas: u32::from(n),
        seed,
        initial_members,
    }
}

/// The setup of a membership test. Members gossip every second, spare nodes begin with an empty view, and range
/// transfer is the only other background work.
pub(crate) struct MembershipSetup {
    pub members: u32,
    pub spares: u32,
    pub kind: RingKind,
    pub membership: Membership,
    pub transfer: Transfer,
    pub seed: u64,
    /// The service time of a storage access, in nanoseconds.
    pub service_time_ns: u64,
}

impl MembershipSetup {
    pub(crate) fn new(members: u32, spares: u32) -> MembershipSetup {
        MembershipSetup {
            members,
            spares,
            kind: RingKind::EqualPartitions { by: PartitionCount::PerNode(8), assignment: ring::Assignment::Random },
            membership: Membership {
                gossip_every: Some(Span::from_secs(1)),
                seeds: vec![NodeId(0)],
                ..config(3).membership
            },
            transfer: Transfer { batch: 2_000, ..TRANSFER },
            seed: 1,
            service_time_ns: 0,
        }
    }

    pub(crate) fn build(self) -> TestCluster {
        let mut config = Config {
            seed: self.seed,
            versioning: Versioning { scheme: Scheme::Dotted, ..config(3).versioning },
            coordination: Coordination { peer_timeout: None, ..config(3).coordination },
            anti_entropy: None,
            membership: self.membership,
            detector: Detector::Perfect,
            transfer: self.transfer,
            ..config(3)
        };
        config.profiles[0].timeout = None;
        (config.storage.read, config.storage.write) =
            (Dist::Constant(self.service_time_ns), Dist::Constant(self.service_time_ns));
        TestCluster::with_ring(config, self.kind, self.members, self.spares)
    }
}

#[derive(Debug)]
enum Event {
    Message { to: NodeId, from: Endpoint, op: OpId, attempt: u16, message: Message },
    Timer(NodeId, u32, Timer),
    BackgroundTimer(NodeId, u32, BackgroundTimer),
}

/// A network fault that a test injects for one message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum MessageFault {
    /// The message is dropped.
    Drop,
    /// The message arrives on time, and a duplicate arrives after this extra delay.
    Duplicate(Span),
    /// The message arrives after this extra delay.
    Delay(Span),
}

/// A test cluster: a few nodes, with their messages in flight and their timers.
pub(crate) struct TestCluster {
    pub shared: Shared,
    pub nodes: Vec<Node>,
    pub now: SimTime,
    /// The faults to inject, keyed by the message's number in the order of sending, from 0.
    pub faults: BTreeMap<u64, MessageFault>,
    /// Decides whether to drop a message that has no entry in `faults`.
    pub should_drop: Box<dyn FnMut(&Message) -> bool>,
    /// The test fails if a node drops a key and some key is then stored on fewer nodes than this.
    pub min_replicas: usize,
    /// The number of messages sent between nodes.
    pub sent: u64,
    /// The total size on the wire of the messages sent between nodes.
    pub bytes: u64,
    /// The replies to clients, each with the time at which it was sent.
    pub replies: Vec<(SimTime, OpId, Message)>,
    pub node_events: Vec<(SimTime, NodeId, NodeEvent)>,
    pub down: Vec<bool>,
    incarnations: Vec<u32>,
    events: BTreeMap<(SimTime, u64), Event>,
    next_event: u64,
    next_op: u32,
    writes: u64,
    next_name: u32,
}

impl TestCluster {
    /// Creates a cluster of `nodes` members, on a ring of `partitions` equal partitions.
    pub(crate) fn new(config: Config, nodes: u32, partitions: u32) -> TestCluster {
        let (by, assignment) = (PartitionCount::Partitions(partitions), ring::Assignment::Striped);
        TestCluster::with_ring(config, RingKind::EqualPartitions { by, assignment }, nodes, 0)
    }

    pub(crate) fn with_ring(config: Config, kind: RingKind, members: u32, spares: u32) -> TestCluster {
        let initial_members: Vec<NodeId> = (0..members).map(NodeId).collect();
        let layout = Layout::new(ring(config.seed, config.n, kind, members + spares, initial_members.clone()));
        TestCluster::with_layout(config, layout, &initial_members)
    }

    /// Creates a cluster on the ring layout that the test supplies, and starts all nodes.
    pub(crate) fn with_layout(config: Config, layout: Layout, members: &[NodeId]) -> TestCluster {
        let node_count = layout.config().nodes.len() as u32;
        let shared = Shared::new(config, layout, members);
        let initial = View::below(shared.changes.initial_count());
        let view = |id| if members.contains(&id) { initial.clone() } else { View::empty() };
        let nodes = (0..node_count).map(NodeId).map(|id| Node::new(&shared, id, view(id))).collect();
        let mut cluster = TestCluster {
            shared,
            nodes,
            now: SimTime::ZERO,
            faults: BTreeMap::new(),
            should_drop: Box::new(|_| false),
            min_replicas: 0,
            sent: 0,
            bytes: 0,
            replies: Vec::new(),
            node_events: Vec::new(),
            down: vec![false; node_count as usize],
            incarnations: vec![0; node_count as usize],
            events: BTreeMap::new(),
            next_event: 0,
            next_op: 0,
            writes: 0,
            next_name: 0,
        };
        for id in 0..node_count {
            cluster.deliver(NodeId(id), Input::Start);
        }
        cluster
    }

    /// Adds `count` keys, each at the ring position to which its generated name hashes.
    pub(crate) fn add_keys(&mut self, count: u32) -> Vec<KeyId> {
        self.add_keys_where(count, |_| true)
    }

    /// Adds `count` keys that all lie in segments selected by `wanted`.
    pub(crate) fn add_keys_where(&mut self, count: u32, wanted: impl Fn(SegmentId) -> bool) -> Vec<KeyId> {
        let mut keys = Vec::new();
        while keys.len() < count as usize {
            self.next_name += 1;
            let position = self.shared.layout.position(format!("key-{}", self.next_name).as_bytes());
            if wanted(self.shared.layout.segment_of(position)) {
                keys.push(self.shared.keys.add(&self.shared.layout, position));
            }
        }
        keys
    }

    /// Creates a version that supersedes `context`, as if node `coordinator` had coordinated it.
    pub(crate) fn version(&mut self, coordinator: u32, context: &[Version], value: Value) -> Version {
        self.writes += 1;
        let write = Write {
            actor: ActorId::new(NodeId(coordinator), 0),
            now_ms: 0,
            stamp: self.writes,
            value,
            size: 100,
            write: WriteId(self.writes),
            issued: 0,
        };
        version::coordinate(self.shared.config.versioning.scheme, context, context, write)
    }

    /// Stores a version on `node` without any event.
    pub(crate) fn preload(&mut self, node: u32, key: KeyId, version: &Version) {
        self.nodes[node as usize].preload(&self.shared, key, version);
    }

    /// Lets a node handle an input, unless the node is down, and schedules its outputs.
    pub(crate) fn deliver(&mut self, to: NodeId, input: Input) {
        if self.down[to.index()] {
            return;
        }
        let mut out = Outputs::default();
        out.interest.notes = true;
        out.interest.changes = true;
        let keys_before = self.nodes[to.index()].table().len();
        self.nodes[to.index()].handle(&mut self.shared, self.now, input, &mut out);
        let incarnation = self.incarnations[to.index()];
        for output in out.drain() {
            match output {
                Output::Send { to: recipient, op, attempt, message } => {
                    self.send(Endpoint::node(to), recipient, op, attempt, message)
                }
                Output::Timer { after, timer } => self.schedule(self.now + after, Event::Timer(to, incarnation, timer)),
                Output::Wake { after, wake: timer } => {
                    self.schedule(self.now + after, Event::BackgroundTimer(to, incarnation, timer))
                }
                Output::Note(node_event) => self.node_events.push((self.now, to, node_event)),
            }
        }
        if self.min_replicas > 0 && self.nodes[to.index()].table().len() < keys_before {
            for key in (0..self.shared.keys.len()).map(KeyId) {
                let holders = self.holders(key);
                assert!(holders.len() >= self.min_replicas, "at {}: key {key} is stored only on {holders:?}", self.now);
            }
        }
    }

    /// Calls `step` with the context of `node`, so that a test can reach internals. The outputs are dropped.
    pub(crate) fn with_context<T>(&mut self, node: u32, step: impl FnOnce(&mut Context) -> T) -> T {
        let mut out = Outputs::default();
        let (_, mut cx) = self.nodes[node as usize].parts(&mut self.shared, self.now, &mut out);
        step(&mut cx)
    }

    /// Calls `step` with the context of `node`, to drive a state machine that the test owns. Returns the outputs other
    /// than timers, without delivering them.
    pub(crate) fn outputs(&mut self, node: u32, step: impl FnOnce(&mut Context)) -> Vec<Output> {
        self.with_context(node, |cx| {
            step(cx);
            cx.out.drain().filter(|output| !matches!(output, Output::Wake { .. } | Output::Timer { .. })).collect()
        })
    }

    fn send(&mut self, from: Endpoint, to: Endpoint, op: OpId, attempt: u16, message: Message) {
        let Some(to) = to.as_node() else {
            self.replies.push((self.now, op, message));
            return;
        };
        let fault = self.faults.get(&self.sent).copied();
        self.sent += 1;
        self.bytes += message.bytes();
        let event = |message| Event::Message { to, from, op, attempt, message };
        let due = self.now + DELAY;
        match fault {
            None if (self.should_drop)(&message) => {}
            None => self.schedule(due, event(message)),
            Some(MessageFault::Drop) => {}
            Some(MessageFault::Delay(delay)) => self.schedule(due + delay, event(message)),
            Some(MessageFault::Duplicate(delay)) => {
                self.schedule(due, event(message.clone()));
                self.schedule(due + delay, event(message));
            }
        }
    }

    fn schedule(&mut self, at: SimTime, event: Event) {
        self.events.insert((at, self.next_event), event);
        self.next_event += 1;
    }

    /// Delivers a client's request to `node`, and returns the id of the new operation.
    pub(crate) fn send_request(&mut self, node: u32, message: Message) -> OpId {
        let op = OpId::of_session(SessionId(0), self.next_op);
        self.next_op += 1;
        self.deliver(NodeId(node), Input::Message { from: Endpoint::client(SessionId(0)), op, attempt: 0, message });
        op
    }

    /// Delivers a client's put to `node`, and returns the id of the new operation.
    pub(crate) fn put(&mut self, node: u32, key: KeyId, value: u64, context: Siblings) -> OpId {
        let put = Put { value: Value::Blob(value), size: 10, context, client_stamp: 0, preferred: None };
        let (profile, forwarded) = (QuorumSettingsId(0), RequestId::NONE);
        self.send_request(node, Message::Put { key, profile, forwarded, again: false, put: put.into() })
    }

    /// Simulates all events up to and including the time `end`.
    pub(crate) fn run_until(&mut self, end: SimTime) {
        while let Some(entry) = self.events.first_entry() {
            if entry.key().0 > end {
                break;
            }
            let ((at, _), event) = entry.remove_entry();
            self.now = at;
            match event {
                Event::Message { to, from, op, attempt, message } => {
                    self.deliver(to, Input::Message { from, op, attempt, message })
                }
                Event::Timer(node, incarnation, timer)
                    if self.incarnations[node.index()] == incarnation
                        && self.nodes[node.index()].timer_is_live(timer) =>
                {
                    self.deliver(node, Input::Timer(timer));
                }
                Event::BackgroundTimer(node, incarnation, timer) if self.incarnations[node.index()] == incarnation => {
                    self.deliver(node, Input::Wake(timer))
                }
                Event::Timer(..) | Event::BackgroundTimer(..) => {}
            }
        }
        self.now = end;
    }

    /// Simulates the next `span` of time.
    pub(crate) fn run_for(&mut self, span: Span) {
        self.run_until(self.now + span);
    }

    pub(crate) fn crash(&mut self, node: u32, fate: DiskFate) {
        self.nodes[node as usize].crash(&mut self.shared, fate);
        self.incarnations[node as usize] += 1;
        self.down[node as usize] = true;
    }

    pub(crate) fn restart(&mut self, node: u32) {
        self.down[node as usize] = false;
        self.deliver(NodeId(node), Input::Start);
    }

    pub(crate) fn admin(&mut self, node: u32, admin: Admin) {
        self.deliver(NodeId(node), Input::Admin(admin));
    }

    /// Adds `keys` keys, and stores an initial version of each on its owners.
    pub(crate) fn preload_keys(&mut self, keys: u32) {
        for key in self.add_keys(keys) {
            // The author is a node that does not exist, so that no write of a test reuses one of these dots.
            let version = self.version(999, &[], Value::Blob(u64::from(key.0)));
            for owner in self.owners(0, key) {
                self.preload(owner.0, key, &version);
            }
        }
    }

    /// Returns the current and pending placement of replicas, in the view of `node`.
    pub(crate) fn placement_of(&mut self, node: u32) -> Rc<Placement> {
        let view = self.nodes[node as usize].view().clone();
        self.shared.placement(&view)
    }

    /// Returns the owners of `key` in the view of `node`.
    pub(crate) fn owners(&mut self, node: u32, key: KeyId) -> Vec<NodeId> {
        let ring = &self.placement_of(node).ring;
        ring.replicas_of(self.shared.keys.segment(key), ring.replicas()).to_vec()
    }

    fn holders(&self, key: KeyId) -> Vec<NodeId> {
        self.nodes.iter().filter(|node| !node.versions(key).is_empty()).map(Node::id).collect()
    }

    /// Asserts that each key is stored on exactly its owners, in the view of `node`.
    pub(crate) fn assert_keys_on_owners(&mut self, node: u32) {
        for key in (0..self.shared.keys.len()).map(KeyId) {
            let mut owners = self.owners(node, key);
            owners.sort_unstable();
            assert_eq!(self.holders(key), owners, "key {key} must be stored on exactly its owners");
        }
    }

    /// Sums the statistic that `counter` selects over all nodes.
    pub(crate) fn total(&self, counter: impl Fn(&Stats) -> u64) -> u64 {
        self.nodes.iter().map(|node| counter(&node.stats)).sum()
    }

    /// Returns the versions of `key` in the table of `node`.
    pub(crate) fn versions(&self, node: u32, key: KeyId) -> Siblings {
        Siblings::from(self.nodes[node as usize].versions(key))
    }

    /// Returns whether two nodes hold the same versions of all keys.
    pub(crate) fn are_in_sync(&self, a: u32, b: u32) -> bool {
        (0..self.shared.keys.len())
            .map(KeyId)
            .all(|key| self.versions(a, key).same(self.nodes[b as usize].versions(key)))
    }
}
