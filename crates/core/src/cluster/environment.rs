//! The state that all parts of a run share: the time, event queue, nodes, network and observers.
//!
//! This module passes inputs to nodes and applies their outputs. `transport::delivery` carries messages, and
//! `observers` notifies the observers.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::cluster::clients::clock::ClientClock;
use crate::cluster::inspector::Inspector;
use crate::cluster::observation::{Interest, Observation, Observer};
use crate::kernel::digest::Digest;
use crate::kernel::event_queue::EventQueue;
use crate::kernel::ids::{Endpoint, NodeId, OpId};
use crate::kernel::time::{SimTime, Span};
use crate::network::config::ClientSite;
use crate::node::Node;
use crate::node::geography::Location;
use crate::node::members::quiescence::QuiescentLinks;
use crate::node::outputs::{BackgroundTimer, Input, Output, Outputs, Timer};
use crate::node::request::tail_latency::TailLatencyEstimates;
use crate::node::shared::Shared;
use crate::protocol::config::{Detector, Hedge, ReadOrder};
use crate::protocol::node_event::NodeEvent;
use crate::protocol::stats::Stats;
use crate::ring::{Placement, View};
use crate::workload::config::Routing;

use super::config::{RunConfig, WindowSpan, tail_probability};
use super::cpu::CpuQueue;
use super::event::{Event, RequestTimeout, background_timer_code};
use super::observers::combined_interest;
use super::quiescence::Quiescence;
use super::transport::Transport;
use crate::cluster::clients::outstanding_requests::OutstandingRequests;
use crate::cluster::faults::processes::{DeferredInput, ProcessState, Processes};
use crate::cluster::faults::reachability::Reachability;
use crate::cluster::faults::slow_disks::CancelledTimers;
use crate::cluster::faults::startup::Startup;
use crate::cluster::membership::view_agreement::ViewTracker;
use crate::cluster::transport::connections::StalledConnections;
use crate::cluster::transport::packet_loss::LossRecovery;

/// The initial number of events between two checkpoints of the digest.
const CHECKPOINT_INTERVAL: u64 = 1024;

/// Receives the node events that the script needs to track its operations, membership changes and repairs.
pub(super) trait NodeListener {
    /// Called when `node` coordinates the write of the scripted operation `op`.
    fn on_coordinated(&mut self, op: OpId, node: NodeId);
    /// Called when the membership view of `node` has changed.
    fn on_view_changed(&mut self, env: &mut Environment<'_>, node: NodeId);
    /// Called when a node has completed the membership change with the id `change`.
    fn on_change_applied(&mut self, env: &mut Environment<'_>, change: u32);
    /// Called when nodes may have stopped, started, or become able or unable to reach each other.
    fn on_connections_changed(&mut self, env: &mut Environment<'_>);
    /// Called when a node has finished the repair with the id `repair_id`. `missed` lists the peers that the repair had
    /// to skip.
    fn on_repair_finished(&mut self, env: &mut Environment<'_>, repair_id: u32, missed: &[NodeId]);
}

/// The state that clients, script and faults share.
pub(super) struct Environment<'a> {
    pub config: &'a RunConfig,
    pub now: SimTime,
    pub event_queue: EventQueue<Event, RequestTimeout>,
    pub digest: Digest,
    /// The mask bit of the window `before`, until the first fault determines which operations belong to that window;
    /// otherwise 0.
    pub before_window_mask: u64,
    /// The number of events simulated so far, excluding measurement events and recovery polls.
    pub event_count: u64,
    pub shared: Shared,
    /// The nodes of the scenario, followed by one hidden coordinator for each client-driven group. A hidden coordinator
    /// is a node without data that models the coordination logic in the client library (Dynamo §6.4).
    pub nodes: Vec<Node>,
    /// The number of nodes in the scenario, whether or not they are in the ring. Higher indices in `nodes` are hidden
    /// coordinators.
    pub node_count: usize,
    pub processes: Processes,
    /// The requests waiting for the CPU, indexed by node.
    pub cpu_queues: Vec<CpuQueue>,
    /// Whether arriving messages take the slow path, because requests cost CPU time or an observer watches every step
    /// of the nodes.
    pub needs_arrival_slow_path: bool,
    /// Whether the cluster spans several racks or regions. Only then is the traffic between them counted.
    pub spans_racks: bool,
    /// Whether `send` may take its fast path: the run has no scripted clients, no observer of messages and no hidden
    /// coordinators.
    pub can_send_fast: bool,
    /// Whether load balancers send requests to a node, indexed by node.
    pub serving: Vec<bool>,
    pub transport: Transport,
    pub cancelled_timers: CancelledTimers,
    pub stalled_connections: StalledConnections,
    pub loss_recovery: LossRecovery,
    /// Whether a connection may hold back messages even without a network partition. A single flag keeps the check
    /// cheap for ordinary arrivals.
    pub may_hold_messages: bool,
    /// The clock of each client group, indexed by group.
    pub client_clocks: Vec<ClientClock>,
    /// The number of operations that began while a `load` step of the script was active.
    pub load_step_operations: u64,
    /// Whether an [`Event::StreamPoll`] is already scheduled. Prevents duplicate polls.
    pub is_polling_streams: bool,
    pub outstanding: OutstandingRequests,
    pub views: ViewTracker,
    pub quiescence: Quiescence,
    /// The restarted nodes that have not passed their shadow round.
    pub startups: BTreeMap<NodeId, Startup>,
    /// Incremented whenever the reachability of nodes may have changed. Clients use it to invalidate their cached lists
    /// of available nodes.
    pub connectivity_epoch: u64,
    reachability: Option<Reachability>,
    pub outputs: Outputs,
    /// The number of messages that have arrived, not counting messages from a node to itself.
    pub arrived_count: u64,
    /// The sequence number of the next message to be sent.
    pub next_message_seq: u32,
    /// The sequence number of the message that is being handled. Observers see it as the cause of the messages that are
    /// sent meanwhile.
    pub current_message: Option<u32>,
    pub observers: &'a mut [&'a mut dyn Observer],
    /// Indices into `observers` of the subscribers to data changes. The next two fields do likewise for messages and
    /// node steps.
    change_observers: Vec<usize>,
    pub message_observers: Vec<usize>,
    pub step_observers: Vec<usize>,
    /// The union of the interests of all observers.
    pub interest: Interest,
}

impl<'a> Environment<'a> {
    /// Creates the environment for the scenario's `nodes`, and adds a hidden coordinator for each group of clients that
    /// coordinate their own requests.
    pub(super) fn new(
        config: &'a RunConfig,
        observers: &'a mut [&'a mut dyn Observer],
        mut shared: Shared,
        mut nodes: Vec<Node>,
        full_view: &View,
    ) -> Environment<'a> {
        let interests: Vec<Interest> = observers.iter().map(|observer| observer.interest()).collect();
        let interest = combined_interest(&interests);
        let node_count = nodes.len();
        let coordinators = config.groups.iter().enumerate().map(|(group_index, group)| {
            if !matches!(group.routing, Routing::ClientDriven { .. }) {
                return None;
            }

            shared.geography.add_coordinator(group_location(config, group_index));
            let id = NodeId(nodes.len() as u32);
            nodes.push(Node::new(&shared, id, full_view.clone()));
            Some(id)
        });
        let coordinators = coordinators.collect();
        let clock_origin = config.clock_origin();
        for node in &mut nodes {
            node.hardware.clock_origin = clock_origin;
        }
        let transport = Transport::new(config, coordinators);
        if matches!(config.node.reads.order, ReadOrder::Nearest | ReadOrder::Latency { .. }) {
            shared.geography.set_distances(transport.region_round_trips(config));
        }
        if let Detector::Ping { every, timeout, .. } = config.node.detector
            && transport.network.is_delay_only()
            && 2.0 * config.network.delay_exceeded(1e-12) < timeout.0 as f64
        {
            shared.quiescent_links = QuiescentLinks::new(node_count, every + timeout);
        }
        shared.tail_latencies = tail_latency_estimates(config, &transport);
        let initial_members = &config.ring.initial_members;
        Environment {
            event_queue: EventQueue::new(),
            now: SimTime::ZERO,
            digest: Digest::new(CHECKPOINT_INTERVAL),
            before_window_mask: config.window_mask(WindowSpan::Before),
            event_count: 0,
            node_count,
            processes: Processes::new(nodes.len()),
            cpu_queues: (0..node_count).map(|_| CpuQueue::new()).collect(),
            needs_arrival_slow_path: interest.steps || config.node.cpu != Span::ZERO,
            spans_racks: config.spans_racks(),
            can_send_fast: config.scripted.is_empty() && !interest.messages && nodes.len() == node_count,
            serving: (0..node_count as u32).map(|node| initial_members.contains(&NodeId(node))).collect(),
            quiescence: Quiescence::new(config, transport.network.has_no_random_loss()),
            startups: BTreeMap::new(),
            transport,
            client_clocks: vec![ClientClock::new(clock_origin); config.groups.len() + config.scripted.len()],
            cancelled_timers: CancelledTimers::default(),
            stalled_connections: StalledConnections::default(),
            loss_recovery: LossRecovery::new(config),
            may_hold_messages: config.network.recovers_losses(),
            load_step_operations: 0,
            is_polling_streams: false,
            outstanding: OutstandingRequests::default(),
            views: ViewTracker::new(&nodes[..node_count], initial_members),
            connectivity_epoch: 0,
            reachability: (config.node.detector == Detector::Perfect).then(|| Reachability::new(node_count)),
            outputs: Outputs::new(interest),
            arrived_count: 0,
            next_message_seq: 0,
            current_message: None,
            shared,
            nodes,
            observers,
            change_observers: (0..interests.len()).filter(|&index| interests[index].changes).collect(),
            message_observers: (0..interests.len()).filter(|&index| interests[index].messages).collect(),
            step_observers: (0..interests.len()).filter(|&index| interests[index].steps).collect(),
            interest,
            config,
        }
    }

    /// Adds an event and the current time to the digest, the hash by which two runs are compared.
    #[inline]
    pub(super) fn record_in_digest(&mut self, subject: u64, detail: u64, kind: u64) {
        self.digest.record([self.now.0, subject, detail, kind]);
    }

    #[inline(always)]
    pub(super) fn schedule(&mut self, after: Span, event: Event) {
        self.event_queue.schedule(self.now + after, event);
    }

    #[inline(always)]
    pub(super) fn set_timer(&mut self, after: Span, timer: RequestTimeout) {
        let nodes = &self.nodes;
        let outstanding = &self.outstanding;
        self.event_queue.set_timer(self.now, after, timer, |timer| match *timer {
            RequestTimeout::Node(node, timer) => nodes[node.index()].timer_is_live(timer),
            RequestTimeout::Client(op, attempt) => outstanding.contains(op, attempt),
        });
    }

    /// Passes an input to a node and handles its outputs.
    #[inline(never)]
    pub(super) fn dispatch(&mut self, listener: &mut impl NodeListener, node: NodeId, input: Input) {
        if self.interest.steps {
            return self.dispatch_observed(listener, node, input);
        }
        self.nodes[node.index()].handle(&mut self.shared, self.now, input, &mut self.outputs);
        self.apply_outputs(listener, node);
    }

    /// Fires a request timer of a node.
    #[inline(never)]
    pub(super) fn dispatch_timer(&mut self, listener: &mut impl NodeListener, node: NodeId, timer: Timer) {
        // The node cannot know whether another one has answered the client, as after a lost `ForwardAck`.
        self.nodes[node.index()].discount_wait(timer, |op, attempt| self.outstanding.contains(op, attempt));
        self.dispatch(listener, node, Input::Timer(timer));
    }

    /// Passes a command to a node, or defers it until the process resumes if the node is paused.
    pub(super) fn dispatch_when_running(&mut self, listener: &mut impl NodeListener, node: NodeId, input: Input) {
        match self.processes.state(node) {
            ProcessState::Paused => self.processes.defer(node, DeferredInput::Command(input)),
            ProcessState::Up | ProcessState::Down => self.dispatch(listener, node, input),
        }
    }

    /// Applies the outputs of a node's last step: sends its messages, sets its timers and reports its events.
    // Each kind of output has its own function. If they were inlined here, every step would load the data that all of
    // them need.
    #[inline(always)]
    pub(super) fn apply_outputs(&mut self, listener: &mut impl NodeListener, node: NodeId) {
        let (mut outputs, count) = self.outputs.take();
        for output in &mut outputs[..count] {
            match *output {
                Output::Send { to, op, attempt, ref mut message } => {
                    self.send(Endpoint::node(node), to, op, attempt, message);
                }
                Output::Timer { after, timer } => self.set_request_timer(node, after, timer),
                Output::Wake { after, wake: ref timer } => self.set_background_timer(node, after, timer),
                Output::Note(ref mut node_event) => self.consume_node_event(listener, node, node_event),
            }
        }
        self.outputs.restore_buffer(outputs);
    }

    #[inline(never)]
    fn set_request_timer(&mut self, node: NodeId, after: Span, timer: Timer) {
        self.set_timer(after, RequestTimeout::Node(node, timer));
    }

    #[inline(never)]
    fn set_background_timer(&mut self, node: NodeId, after: Span, timer: &BackgroundTimer) {
        let incarnation = self.processes.incarnation(node);
        self.event_queue.schedule_with(self.now + after, || Event::BackgroundTimer {
            node,
            incarnation,
            timer: *timer,
        });
    }

    #[inline(never)]
    fn consume_node_event(&mut self, listener: &mut impl NodeListener, node: NodeId, node_event: &mut NodeEvent) {
        self.on_node_event(listener, node, node_event);
        node_event.take();
    }

    #[inline(always)]
    fn on_node_event(&mut self, listener: &mut impl NodeListener, node: NodeId, node_event: &NodeEvent) {
        match node_event {
            NodeEvent::Coordinated { op, .. } if op.is_scripted() => listener.on_coordinated(*op, node),
            NodeEvent::Applied { .. } | NodeEvent::Coordinated { .. } | NodeEvent::Answered { .. } => {}
            _ => return self.on_rare_node_event(listener, node, node_event),
        }
        let nodes = Inspector { nodes: &self.nodes[..self.node_count], shared: &self.shared, keys: &self.shared.keys };
        for &observer in &self.change_observers {
            self.observers[observer].observe(self.now, &Observation::Node { node, note: node_event, nodes });
        }
    }

    #[inline(never)]
    fn on_rare_node_event(&mut self, listener: &mut impl NodeListener, node: NodeId, node_event: &NodeEvent) {
        match node_event {
            NodeEvent::Suspected { .. } | NodeEvent::Trusted { .. } => self.end_quiescence(),
            NodeEvent::ViewChanged => {
                self.end_quiescence();
                self.views.on_view_changed(self.now, node, self.nodes[node.index()].view());
                listener.on_view_changed(self, node);
            }
            NodeEvent::DiskFailed => self.schedule(Span::ZERO, Event::DiskFailed(node)),
            NodeEvent::ChangeInPlace { change } => listener.on_change_applied(self, *change),
            NodeEvent::RepairOver { order, missed } => listener.on_repair_finished(self, *order, missed),
            _ => {}
        }
        if self.interest.notes || self.interest.changes || self.interest.waits || self.interest.marks {
            self.observe_nodes(|nodes| Observation::Node { node, note: node_event, nodes });
        }
        if self.interest.changes && matches!(node_event, NodeEvent::ViewChanged | NodeEvent::ChangeInPlace { .. }) {
            self.notify_placement(node);
        }
    }

    /// Fires a background timer of a node. The timer is dropped if the node has crashed since setting it, and deferred
    /// if the node is paused.
    #[inline(always)]
    pub(super) fn fire_timer(
        &mut self,
        listener: &mut impl NodeListener,
        node: NodeId,
        incarnation: u32,
        timer: BackgroundTimer,
    ) {
        match self.processes.state(node) {
            ProcessState::Up if self.processes.incarnation(node) == incarnation => {
                if self.quiescence.may_skip() && self.skip_round_if_quiescent(node, incarnation, timer) {
                    return;
                }
                self.record_in_digest(u64::from(node.0), background_timer_code(timer), 3 << 56);
                if self.interest.steps {
                    self.dispatch(listener, node, Input::Wake(timer));
                } else {
                    self.nodes[node.index()].fire_timer(&mut self.shared, self.now, timer, &mut self.outputs);
                    if !self.outputs.is_empty() {
                        self.apply_outputs(listener, node);
                    }
                }
                if !self.shared.quiescent_links.skipped_pings.is_empty() {
                    self.count_skipped_pings(node);
                }
            }
            ProcessState::Up | ProcessState::Down => {}
            ProcessState::Paused => self.processes.defer(node, DeferredInput::BackgroundTimer { incarnation, timer }),
        }
    }

    /// Handles a possible change in the reachability of nodes: reopens connections, and updates perfect failure
    /// detectors immediately.
    pub(super) fn on_connections_changed(&mut self, listener: &mut impl NodeListener) {
        self.connectivity_epoch += 1;
        self.reopen_healed_connections();
        if let Some(reachability) = &mut self.reachability {
            for (node, peer, reachable) in reachability.update(&self.transport.network, &self.processes) {
                self.dispatch(listener, node, Input::Peer { peer, reachable });
            }
        }
        listener.on_connections_changed(self);
    }

    /// Updates the view agreement statistics and notifies the observers after a process has crashed, paused, restarted
    /// or resumed.
    pub(super) fn on_process_changed(&mut self, node: NodeId) {
        let state = self.processes.state(node);
        self.views.set_running(self.now, node, state == ProcessState::Up, self.serving[node.index()]);
        if self.interest.faults {
            self.observe_nodes(|nodes| match state {
                ProcessState::Up => Observation::Up { node, nodes },
                ProcessState::Down => Observation::Down { node, crashed: true, nodes },
                ProcessState::Paused => Observation::Down { node, crashed: false, nodes },
            });
        }
    }

    /// Resets the perfect failure detector's record for a restarted node, because the crash has erased the node's
    /// suspicions.
    pub(super) fn reset_reachability(&mut self, node: NodeId) {
        if let Some(reachability) = &mut self.reachability {
            reachability.reset(node);
        }
    }

    /// Returns the number of requests that skipped a node because it was suspected.
    pub(super) fn skipped_request_count(&self, node: NodeId) -> u64 {
        self.shared.passed_over.get(node.index()).copied().unwrap_or(0)
    }

    /// Returns the replica placement that follows from a node's current membership view.
    pub(super) fn node_placement(&mut self, node: NodeId) -> Rc<Placement> {
        self.shared.placement(self.nodes[node.index()].view())
    }

    /// Returns the replica placement of the most up-to-date membership view, the view with the most changes. Returns
    /// `None` if the ring began without members.
    pub(super) fn newest_placement(&mut self) -> Option<Rc<Placement>> {
        if self.config.ring.initial_members.is_empty() {
            return None;
        }
        let placements = (0..self.node_count as u32).map(NodeId).map(|node| {
            let aborts = self.shared.changes.count_aborts(self.nodes[node.index()].view());
            (self.node_placement(node), aborts)
        });
        let newest =
            placements.max_by_key(|(placement, aborts)| (placement.in_force.len(), *aborts, placement.pending.len()));
        newest.map(|(placement, _)| placement)
    }

    /// Returns the statistics of each node of the scenario. The first node's also hold hidden coordinators' totals.
    pub(super) fn stats(&self) -> Vec<Stats> {
        let (nodes, hidden_coordinators) = self.nodes.split_at(self.node_count);
        let mut stats: Vec<_> = nodes.iter().map(|node| node.stats_at(self.now)).collect();
        for coordinator in hidden_coordinators {
            stats[0].add_client(&coordinator.stats_at(self.now));
        }
        self.add_skipped_exchanges(&mut stats);
        stats
    }
}

/// Returns the latency estimates from which coordinators derive their hedge delay, if they have a warm start or, in a
/// sampled run, too few reads to measure it.
fn tail_latency_estimates(config: &RunConfig, transport: &Transport) -> Option<TailLatencyEstimates> {
    let Hedge::Percentile(hedge) = config.node.reads.hedge else { return None };
    let storage = &config.node.storage;
    if !hedge.warm && config.sample <= 1 {
        return None;
    }

    let tail = tail_probability(hedge.percentile);
    let mut node_rtt = transport.network.tail_round_trips(tail);
    let rack_rtt = node_rtt.pop().expect("the last row holds the intra-rack round trips");
    let client_rtt = node_rtt.split_off(config.network.regions as usize);
    let groups = if storage.throughput.is_some() { config.groups.iter() } else { [].iter() };
    let transfers =
        groups.map(|group| (group.start, storage.transfer_ns(group.value_size.upper_quantile(tail)) as u64));
    Some(TailLatencyEstimates {
        rack_rtt,
        node_rtt,
        client_rtt,
        storage: storage.read.upper_quantile(tail) as u64,
        transfers: transfers.collect(),
        replace_measurements: config.sample > 1,
    })
}

/// Returns the location (region and rack) of the clients of a group.
pub(super) fn group_location(config: &RunConfig, group: usize) -> Location {
    match config.network.groups.get(group) {
        Some(&ClientSite::Region(region)) => Location::Fixed { region, rack: None },
        Some(ClientSite::Rack(location)) => Location::Fixed { region: location.region, rack: Some(location.rack) },
        Some(ClientSite::Spread) => Location::Spread { regions: config.network.regions },
        Some(ClientSite::Nowhere) | None => Location::Unplaced,
    }
}
