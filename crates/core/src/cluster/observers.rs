//! Notifies the observers of a run. `observation` defines the events that they receive.
//!
//! Observers get only shared references, so they cannot change the run.

use crate::cluster::inspector::Inspector;
use crate::cluster::observation::{
    FinalState, FinishedOperation, Interest, NodeStep, Observation, Observer, Reception, Totals,
};
use crate::kernel::ids::{GroupId, NodeId};
use crate::kernel::time::SimTime;
use crate::node::outputs::Input;
use crate::ring::Placement;
use crate::store::InitialValues;

use super::environment::{Environment, NodeListener};
use super::event::Delivery;
use super::outcome::UnfinishedOperation;
use crate::cluster::faults::processes::ProcessState;

impl Environment<'_> {
    /// Notifies the observers of the initial value of every key. These values are created on demand, so this is skipped
    /// unless an observer asks for them.
    pub(super) fn notify_initial_values(&mut self, values: &InitialValues) {
        if self.observers.iter().any(|observer| observer.interest().operations && observer.wants_first_values()) {
            for (key, version) in values.keys().filter_map(|key| Some((key, values.get(key)?))) {
                self.observe(&Observation::FirstValue { key, version });
            }
        }
    }

    pub(super) fn observe(&mut self, observation: &Observation<'_>) {
        notify_all(self.observers, self.now, observation);
    }

    /// Reports the intended start time of the next reported operation, if time series or the window `before` need it.
    #[inline(always)]
    pub(super) fn observe_due(&mut self, due_at: SimTime, windows: u64) {
        if !self.config.series.is_empty() || windows & self.before_window_mask != 0 {
            self.notify_due(due_at);
        }
    }

    #[inline(never)]
    fn notify_due(&mut self, at: SimTime) {
        self.observe(&Observation::Due { at });
    }

    pub(super) fn observe_message(&mut self, observation: &Observation<'_>) {
        for &observer in &self.message_observers {
            self.observers[observer].observe(self.now, observation);
        }
    }

    /// Notifies all observers of the observation that `build` makes from the current state of the nodes.
    pub(super) fn observe_nodes<'t>(&'t mut self, build: impl FnOnce(Inspector<'t>) -> Observation<'t>) {
        let observation =
            build(Inspector { nodes: &self.nodes[..self.node_count], shared: &self.shared, keys: &self.shared.keys });
        notify_all(self.observers, self.now, &observation);
    }

    /// Notifies the observers that an operation, or the get or put within an update, has finished.
    #[inline(always)]
    pub(super) fn observe_finished<'t>(&'t mut self, build: impl FnOnce(Inspector<'t>) -> FinishedOperation<'t>) {
        let finished =
            build(Inspector { nodes: &self.nodes[..self.node_count], shared: &self.shared, keys: &self.shared.keys });
        notify_all(self.observers, self.now, &Observation::Finished(&finished));
    }

    /// Notifies the observers of the running totals, if they are interested.
    pub(super) fn observe_totals(&mut self, build: impl for<'t> Fn(&'t Totals<'t>) -> Observation<'t>) {
        if self.interest.totals {
            let nodes = self.stats();
            let network = &self.transport.network;
            let links = network.busy(self.now);
            let totals =
                Totals { nodes: &nodes, network: network.totals(), links: &links, agreement: self.views.agreement() };
            notify_all(self.observers, self.now, &build(&totals));
        }
    }

    #[cold]
    pub(super) fn notify_arrived(&mut self, delivery: &Delivery, end: Reception) {
        let &Delivery { header, sent_at, ref message } = delivery;
        self.observe_message(&Observation::Arrived { header, sent_at, message, end });
    }

    /// Notifies the observers of the replica placement that follows from a node's membership view.
    pub(super) fn notify_placement(&mut self, node: NodeId) {
        let placement = self.node_placement(node);
        self.observe_nodes(|nodes| Observation::Placed { node, placement: &placement, nodes });
    }

    /// Notifies the observers of the final state, if any of them is interested in data changes.
    pub(super) fn notify_run_end(&mut self, unfinished: &[UnfinishedOperation]) {
        if !self.interest.changes {
            return;
        }
        // This reads the event queue, so it must precede `drain_scheduled_deliveries`.
        let backlog = crate::cluster::ending::settling::remaining_backlog(self);
        let deliveries = self.drain_scheduled_deliveries();
        let (arrived, under_way) = self.arrived_and_in_flight_counts(&deliveries);
        let writes_in_flight = self.writes_in_flight(&deliveries);
        let crashed: Vec<_> =
            (0..self.node_count as u32).map(|node| self.processes.state(NodeId(node)) == ProcessState::Down).collect();
        let up: Vec<bool> = (0..self.node_count as u32).map(|node| self.processes.is_up(NodeId(node))).collect();
        let placement = self.newest_placement();
        let mut has_stale_ring = Vec::new();
        if let Some(newest) = &placement {
            has_stale_ring.extend(
                (0..self.node_count as u32).map(|node| self.node_placement(NodeId(node)).in_force != newest.in_force),
            );
        }
        let ending = FinalState {
            has_failed_start: !self.startups.is_empty(),
            nodes: Inspector { nodes: &self.nodes[..self.node_count], shared: &self.shared, keys: &self.shared.keys },
            up: &up,
            placement: placement.as_deref(),
            network: self.transport.network.totals(),
            arrived,
            under_way,
            unfinished,
            backlog,
            crashed: &crashed,
            has_stale_ring: &has_stale_ring,
            writes_in_flight: &writes_in_flight,
        };
        notify_all(self.observers, self.now, &Observation::Over(&ending));
    }

    /// Passes an input to a node like `dispatch`, but shows the input and the outputs to the observers before the
    /// outputs take effect.
    #[inline(never)]
    pub(super) fn dispatch_observed(&mut self, listener: &mut impl NodeListener, node: NodeId, input: Input) {
        let ended_wait = self.nodes[node.index()].wait_completed_by(&input);
        self.nodes[node.index()].handle(&mut self.shared, self.now, input.clone(), &mut self.outputs);
        let placement = self.node_placement(node);
        let keys = &self.shared.keys;
        let step = NodeStep {
            node: Inspector { nodes: &self.nodes, shared: &self.shared, keys }.node(node),
            input: &input,
            message_number: self.current_message,
            ended_wait,
            outputs: self.outputs.items(),
            local_messages: &self.outputs.local,
            placement: &placement,
            changes: &self.shared.changes,
            geography: &self.shared.geography,
            protocol: &self.shared.config,
            has_instant_storage: self.shared.instant_storage,
            nodes: Inspector { nodes: &self.nodes[..self.node_count], shared: &self.shared, keys },
        };
        for &observer in &self.step_observers {
            self.observers[observer].observe(self.now, &Observation::Handled(&step));
        }
        self.outputs.local.clear();
        self.apply_outputs(listener, node);
    }

    /// Notifies the observers of node steps that a group of clients has fetched the ring.
    pub(super) fn notify_ring_fetched(&mut self, group: GroupId, placement: &Placement) {
        let coordinator = self.transport.client_coordinator(group);
        self.observe(&Observation::RingFetched { group, coordinator, placement });
    }
}

fn notify_all(observers: &mut [&mut dyn Observer], now: SimTime, observation: &Observation<'_>) {
    for observer in observers.iter_mut() {
        observer.observe(now, observation);
    }
}

/// Returns the union of the observers' interests.
pub(super) fn combined_interest(interests: &[Interest]) -> Interest {
    let mut combined = Interest::default();
    for interest in interests {
        combined.operations |= interest.operations;
        combined.notes |= interest.notes;
        combined.changes |= interest.changes;
        combined.waits |= interest.waits;
        combined.faults |= interest.faults;
        combined.totals |= interest.totals;
        combined.messages |= interest.messages;
        combined.marks |= interest.marks;
        combined.reads |= interest.reads;
        combined.answers |= interest.answers;
        combined.merges |= interest.merges;
        combined.levels |= interest.levels;
        combined.steps |= interest.steps;
    }
    combined
}
