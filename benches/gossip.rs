//! Benchmarks gossip in large clusters: simulated seconds per CPU second, with and without membership changes.
//!
//! The nodes run unmodified, in a minimal event loop with one queue and a constant message delay. With one membership
//! change per second, the targets are 500 simulated seconds per CPU second for 1 000 nodes and 50 for 10 000 nodes,
//! using under 200 MB.
#![allow(clippy::disallowed_types, clippy::disallowed_methods, clippy::disallowed_macros)]

use dynamo_sim::ring::{
    Assignment, Boundary, Config as RingConfig, HashKind, Layout, NodeSpec, PartitionCount, RingKind, Spread, View,
    agreement,
};
use dynamo_sim::version::Scheme;
use dynamo_sim_core::kernel::{Dist, Endpoint, NodeId, OpId, Purpose, Queue, SimTime, Span, Stream};
use dynamo_sim_core::node::{BackgroundTimer, Input, Message, Node, Output, Outputs, Shared};
use dynamo_sim_core::protocol::config::*;
use dynamo_sim_core::protocol::{Admin, RuleSet};

enum Event {
    Message { from: NodeId, to: NodeId, op: OpId, message: Message },
    BackgroundTimer { node: NodeId, wake: BackgroundTimer },
}

fn shared_state(nodes: u32) -> Shared {
    let members: Vec<NodeId> = (0..nodes).map(NodeId).collect();
    let layout = Layout::new(RingConfig {
        nodes: vec![NodeSpec { capacity: 1.0, rack: 0, region: 0 }; nodes as usize],
        kind: RingKind::EqualPartitions { by: PartitionCount::PerNode(32), assignment: Assignment::Random },
        hash: HashKind::Md5,
        boundary: Boundary::AtOrAfter,
        spread: Spread::Nodes,
        by_capacity: true,
        replicas: 3,
        seed: 1,
        initial_members: members.clone(),
    });
    Shared::new(config(), layout, &members)
}

fn config() -> Config {
    Config {
        seed: 1,
        n: 3,
        per_region: Vec::new(),
        pending: PendingReplicaPolicy::Ignore,
        reads: ReadConfig::ALL_REPLICAS,
        profiles: vec![QuorumSettings::new((3, 2, 2), Quorum::Sloppy, None)],
        stand_in_acks: Counting::Count,
        own_ack: Counting::Count,
        versioning: Versioning {
            scheme: Scheme::Dotted,
            new_id_after_wipe: true,
            stamp: StampClock::Node,
            tick: 1,
            follows_context: false,
        },
        coordination: Coordination {
            write_coordinator: WriteCoordinator::AnyOfList,
            peer_timeout: None,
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
        anti_entropy: None,
        membership: Membership {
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
            gossip_every: Some(Span::from_secs(1)),
            mode: GossipMode::PushPull,
            fan_out: 1,
            rounds: Rounds::Spread,
            seeds: vec![NodeId(0)],
        },
        detector: Detector::Local { failures: 1, retry_every: Span::from_secs(1) },
        selection: None,
        detection: None,
        hints_in_flight: HintsInFlight::Batch,
        reconciliation: None,
        anti_entropy_peers: None,
        gossip_peers: None,
        transfer: transfer_config(),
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

fn transfer_config() -> Transfer {
    Transfer {
        cleanup_before_leave: false,
        source_crash_fails_join: false,
        confirm: true,
        batch: 1_000_000,
        throttle: None,
        joins: JoinMode::WithData,
        leftovers: LeftoverPolicy::HandedOver,
        sources: StreamSources::One,
        wait: Span::ZERO,
        give_up_after: None,
    }
}

fn memory_mb() -> f64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find(|line| line.starts_with("VmRSS")).unwrap_or("VmRSS: 0 kB");
    line.split_whitespace().nth(1).and_then(|kb| kb.parse::<f64>().ok()).unwrap_or(0.0) / 1024.0
}

/// Returns the CPU time of this process. Wall-clock time would depend on the load from other processes.
fn cpu_seconds() -> f64 {
    let stat = std::fs::read_to_string("/proc/self/stat").expect("this bench runs on Linux");
    let after_name = stat.rsplit(')').next().expect("a name in parentheses");
    let ticks: f64 =
        after_name.split_whitespace().skip(11).take(2).map(|field| field.parse::<f64>().expect("ticks")).sum();
    ticks / 100.0
}

fn run(node_count: u32, changes_per_second: u32, seconds: u64) {
    let mut shared = shared_state(node_count);
    let initial = View::below(node_count);
    let mut nodes: Vec<Node> = (0..node_count).map(|i| Node::new(&shared, NodeId(i), initial.clone())).collect();
    let mut queue: Queue<Event> = Queue::new();
    let mut rng = Stream::new(1, Purpose::Chaos, 0);
    let (mut sequence, mut events) = (0u64, 0u64);
    let mut out = Outputs::default();
    let mut departed: std::collections::VecDeque<NodeId> = Default::default();
    let mut step = |nodes: &mut Vec<Node>,
                    shared: &mut Shared,
                    queue: &mut Queue<Event>,
                    now: SimTime,
                    node: NodeId,
                    input: Input| {
        nodes[node.index()].handle(shared, now, input, &mut out);
        for output in out.drain() {
            sequence += 1;
            match output {
                Output::Send { to, op, message, .. } => {
                    let to = to.as_node().expect("there are no clients");
                    queue.push(now + Span::from_ms(1), sequence, Event::Message { from: node, to, op, message });
                }
                Output::Wake { after, wake } => {
                    queue.push(now + after, sequence, Event::BackgroundTimer { node, wake })
                }
                Output::Timer { .. } | Output::Note(_) => {}
            }
        }
    };
    for i in 0..node_count {
        step(&mut nodes, &mut shared, &mut queue, SimTime::ZERO, NodeId(i), Input::Start);
    }
    let cpu_start = cpu_seconds();
    for second in 0..seconds {
        let start = SimTime::ZERO + Span::from_secs(second);
        for _ in 0..changes_per_second {
            let receiver = NodeId(rng.below(u64::from(node_count)) as u32);
            // Nodes leave, and rejoin about 30 seconds later, when every node has heard of their departure.
            let candidate = NodeId(rng.below(u64::from(node_count)) as u32);
            let admin = if departed.len() as u32 > 30 * changes_per_second {
                Admin::Join(departed.pop_front().expect("some have left"))
            } else if departed.contains(&candidate) {
                continue;
            } else {
                departed.push_back(candidate);
                Admin::Leave(candidate)
            };
            step(&mut nodes, &mut shared, &mut queue, start, receiver, Input::Admin(admin));
        }
        while queue.peek().is_some_and(|(time, _)| time < start + Span::from_secs(1)) {
            let (time, _, event) = queue.pop().expect("it was there just now");
            events += 1;
            match event {
                Event::Message { from, to, op, message } => {
                    let input = Input::Message { from: Endpoint::node(from), op, attempt: 0, message };
                    step(&mut nodes, &mut shared, &mut queue, time, to, input);
                }
                Event::BackgroundTimer { node, wake } => {
                    step(&mut nodes, &mut shared, &mut queue, time, node, Input::Wake(wake))
                }
            }
        }
    }
    report(&nodes, changes_per_second, seconds, events, cpu_seconds() - cpu_start);
}

fn report(nodes: &[Node], changes_per_second: u32, seconds: u64, events: u64, cpu_time: f64) {
    let node_count = nodes.len();
    let mut hashes: Vec<u128> = nodes.iter().map(|node| node.view().hash()).collect();
    hashes.sort_unstable();
    hashes.dedup();
    println!(
        "{node_count:>6} nodes, {changes_per_second:>2} changes/s: {:>6.0} virtual s per CPU-s, {:>5.0} ns an event, {:>4.0} MB, {} views, agreement {:.3}",
        seconds as f64 / cpu_time,
        cpu_time * 1e9 / events as f64,
        memory_mb(),
        hashes.len(),
        agreement(nodes.iter().map(Node::view)),
    );
}

fn main() {
    run(1_000, 0, 500);
    run(1_000, 1, 500);
    run(10_000, 0, 50);
    run(10_000, 1, 100);
    run(10_000, 10, 20);
}
