//! Lists the facts that an explanation tells, so that a script of the run can keep them.

use std::collections::BTreeSet;
use std::mem::{Discriminant, discriminant};

use dynamo_sim_core::kernel::{NodeId, OpId, SimTime};
use dynamo_sim_core::network::DropReason;
use dynamo_sim_core::workload::OpKind;

use super::steps::Step;
use super::tracker::{ReplicaEvent, TrackedOp, WriteTracker};
use super::{Cause, Mechanism};

/// The facts in the events of an explanation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Told {
    /// The crashes and wipes.
    pub faults: Vec<(SimTime, NodeId)>,
    /// The missed messages: when, by which node, and why. `None` means that the node was down or paused.
    pub misses: Vec<(SimTime, NodeId, Option<DropReason>)>,
    /// The nodes whose joins and leaves the cause concerns.
    pub members: BTreeSet<NodeId>,
    /// The requests, each with the period in which it was in flight.
    pub requests: Vec<(OpId, SimTime, SimTime)>,
    /// The owners that the coordinators of those requests suspected, each with the period in which it did not respond.
    pub suspicions: Vec<(NodeId, SimTime, SimTime)>,
    /// When the coordinators of missed writes next crashed, which may have destroyed their hints.
    pub coordinator_crashes: Vec<SimTime>,
    pub summaries: Vec<RequestSummary>,
    /// The cause's mechanism, and the stand-ins and lost copies that the requests met.
    pub weaknesses: Vec<Mechanism>,
}

impl Told {
    /// Returns the periods of the requests and of the suspicions.
    pub fn periods(&self) -> impl Iterator<Item = (SimTime, SimTime)> {
        let requests = self.requests.iter().map(|(_, from, to)| (*from, *to));
        requests.chain(self.suspicions.iter().map(|(_, from, to)| (*from, *to)))
    }

    pub fn has_request(&self, op: OpId) -> bool {
        self.requests.iter().any(|(told, ..)| *told == op)
    }
}

/// What happened to a request. It has no times or IDs, because those differ between a run and its script.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RequestSummary {
    /// The replicas that served a read, or the non-owners that acknowledged a write.
    replicas: BTreeSet<NodeId>,
    /// The owners that stand-ins replaced.
    suspected: Vec<NodeId>,
    /// The events that kept a write from a node, or took it away.
    failures: Vec<(NodeId, Discriminant<ReplicaEvent>)>,
}

impl WriteTracker<'_> {
    pub(super) fn told(&self, steps: &[Step], cause: &Cause) -> Told {
        let is_told = |time: SimTime, node: NodeId| steps.iter().any(|step| step.is_on(time, node));
        let has_step = |request: &&TrackedOp| steps.iter().any(|step| step.request() == Some(request.id));
        let timeout = self.names.config.node.coordination.peer_timeout.unwrap_or_default();
        let faults = self.data_losses.iter().map(|(time, node, _)| (*time, *node));
        let mut told = Told {
            faults: faults.filter(|(time, node)| is_told(*time, *node)).collect(),
            misses: Vec::new(),
            members: BTreeSet::new(),
            requests: Vec::new(),
            suspicions: Vec::new(),
            coordinator_crashes: Vec::new(),
            summaries: Vec::new(),
            weaknesses: vec![cause.mechanism],
        };
        for request in self.tracked_operations().filter(has_step) {
            let mut failures = Vec::new();
            for &(time, node, event) in request.replica_events.iter().filter(|(time, node, _)| is_told(*time, *node)) {
                match event {
                    ReplicaEvent::Dropped(reason) => told.misses.push((time, node, Some(reason))),
                    ReplicaEvent::ReceiverDown | ReplicaEvent::ReceiverPaused => told.misses.push((time, node, None)),
                    ReplicaEvent::Shed => {}
                    ReplicaEvent::Lost(_) | ReplicaEvent::Discarded => told.weaknesses.extend(event.loss()),
                    _ => continue,
                }
                failures.push((node, discriminant(&event)));
            }
            for message in request.messages.iter().filter(|_| matches!(cause.mechanism, Mechanism::Silence(_))) {
                let reason = match message.event {
                    ReplicaEvent::Dropped(reason) => Some(reason),
                    ReplicaEvent::ReceiverDown | ReplicaEvent::ReceiverPaused => None,
                    _ => continue,
                };
                let ends = [message.header.to, message.header.from].into_iter().filter_map(|end| end.as_node());
                told.misses
                    .extend(ends.filter(|node| is_told(message.at, *node)).map(|node| (message.at, node, reason)));
            }
            told.misses.extend(request.holdups.iter().map(|(time, node)| (*time, *node, None)));
            if !failures.is_empty() {
                let mut crashes = self.data_losses.iter().filter(|(_, node, _)| Some(*node) == request.coordinator);
                let next = crashes.find(|(time, ..)| *time > request.started_at);
                told.coordinator_crashes.extend(next.map(|(time, ..)| *time));
            }
            failures.sort_by_key(|(node, _)| *node);
            if request.has_stand_in() {
                told.weaknesses.push(Mechanism::StandIn);
            }
            if cause.mechanism == Mechanism::OwnersChanged {
                told.members
                    .extend([&request.owners, &request.pending, &request.quorum_replicas].into_iter().flatten());
            }
            for peer in request
                .suspected
                .iter()
                .filter(|peer| request.has_stand_in() || is_told(request.coordinated_at(), **peer))
            {
                let onset = self.suspicions.iter().rfind(|(time, node, suspect)| {
                    (Some(*node), suspect) == (request.coordinator, peer) && *time <= request.ended_at()
                });
                told.suspicions
                    .extend(onset.map(|(time, ..)| (*peer, SimTime(time.0.saturating_sub(timeout.0)), *time)));
            }
            let is_decisive = |node: &NodeId| request.kind == OpKind::Get || !request.owners.contains(node);
            told.requests.push((request.id, request.started_at, request.ended_at()));
            told.summaries.push(RequestSummary {
                replicas: request.quorum_replicas.iter().copied().filter(is_decisive).collect(),
                suspected: if request.has_stand_in() { request.suspected.clone() } else { Vec::new() },
                failures,
            });
        }
        told
    }
}
