//! Explains why a request failed: which nodes did not respond, and why.

use std::collections::BTreeSet;

use dynamo_sim_core::kernel::{NodeId, SimTime};
use dynamo_sim_core::network::{DropReason, Leg};

use super::Explanation;
use super::causes::Reason;
use super::mechanism::Silence;
use super::steps::{Change, Event, Mention, Stage, Step};
use super::tracker::{ReplicaEvent, TrackedMessage, TrackedOp, WriteTracker};

/// A node whose response to a request is missing.
#[derive(Clone, Copy, Debug)]
pub(super) struct SilentNode {
    pub at: SimTime,
    pub node: NodeId,
    pub why: Silence,
    /// Whether the node has responded, and `why` concerns the way back.
    pub has_responded: bool,
    /// Whether the node was to coordinate the request, rather than to serve as a replica.
    pub is_coordinator: bool,
}

impl WriteTracker<'_> {
    /// Explains a request that has failed, or has never ended.
    pub(super) fn explain_failure(&self, request: &TrackedOp) -> Explanation {
        let stage = |at, stage| Step { at, event: Event::Request(request.id, stage) };
        let it = Mention::Subject(request.id);
        let silent = self.silent_nodes(request);

        let mut steps = vec![stage(request.started_at, Stage::Sent { is_whole: false, supersedes: None })];
        steps.extend(request.resends.iter().map(|at| stage(*at, Stage::Retried)));
        for &(at, node, refusal) in &request.refusals {
            steps.push(Step::at_replica(at, node, Change::Refuses(it, refusal)));
        }
        for node in &silent {
            steps.push(Step::at_replica(node.at, node.node, Change::IsSilent(request.id, *node)));
        }
        steps.extend(request.ended.map(|(at, _)| stage(at, Stage::Ended)));
        self.explanation(request, steps, Reason::Failure { request, silent })
    }

    /// Returns the nodes that did not respond to the last attempt of a request. If its coordinator was cut off, the
    /// replicas do not matter.
    fn silent_nodes(&self, request: &TrackedOp) -> Vec<SilentNode> {
        let attempt = request.messages.iter().map(|message| message.header.attempt).max();
        let messages =
            Vec::from_iter(request.messages.iter().filter(|message| Some(message.header.attempt) == attempt));
        let asked = |legs: [Leg; 2]| {
            let requests = messages.iter().filter(move |message| legs.contains(&message.header.leg));
            BTreeSet::from_iter(requests.filter_map(|message| message.header.to.as_node()))
        };
        let find_silent = |legs: [Leg; 2]| {
            let nodes =
                asked(legs).into_iter().filter(|node| request.refusals.iter().all(|(_, other, _)| other != node));
            Vec::from_iter(nodes.filter_map(|node| self.silence(request, &messages, node, legs)))
        };

        let (waiting, cut_off): (Vec<_>, Vec<_>) =
            find_silent(COORDINATOR_LEGS).into_iter().partition(|coordinator| coordinator.why == Silence::Slow);
        let mut silent = find_silent(REPLICA_LEGS);
        let replicas = asked(REPLICA_LEGS);
        for &node in request.suspected.iter().filter(|node| !replicas.contains(node)) {
            let at = request.coordinated_at();
            silent.push(SilentNode { at, node, why: Silence::Suspected, has_responded: false, is_coordinator: false });
        }
        if request.version.is_some() && !silent.is_empty() {
            let at = request.ended.map_or(request.coordinated_at(), |(at, _)| at);
            let is_left = |node: &NodeId| {
                !replicas.contains(node) && !request.suspected.contains(node) && request.coordinator != Some(*node)
            };
            for node in BTreeSet::from_iter(request.owners.iter().copied().filter(is_left)) {
                let why = Silence::NotReached;
                silent.push(SilentNode { at, node, why, has_responded: false, is_coordinator: false });
            }
        }
        // A coordinator that has responded did get the request, although an earlier one may not have.
        let is_answered = messages.iter().any(|message| {
            message.header.leg == Leg::ClientResponse
                && message.header.to.as_node().is_none()
                && message.event == ReplicaEvent::Received
        });
        if !cut_off.is_empty() && (!is_answered || silent.is_empty()) {
            cut_off
        } else if silent.is_empty() && !is_answered {
            waiting
        } else {
            silent
        }
    }

    /// Returns why `node`, which was asked on one of `legs`, did not respond; `None` if it did.
    fn silence(
        &self,
        request: &TrackedOp,
        messages: &[&TrackedMessage],
        node: NodeId,
        legs: [Leg; 2],
    ) -> Option<SilentNode> {
        let is_coordinator = legs == COORDINATOR_LEGS;
        let response_legs: &[Leg] =
            if is_coordinator { &[Leg::ClientResponse, Leg::Forward] } else { &[Leg::ReadResponse, Leg::WriteAck] };
        let ask =
            messages.iter().rfind(|ask| legs.contains(&ask.header.leg) && ask.header.to.as_node() == Some(node))?;
        let mut responses = messages.iter().filter(|response| {
            response_legs.contains(&response.header.leg)
                && response.header.from.as_node() == Some(node)
                // A replica that got the write from a relay responds to the coordinator.
                && (!is_coordinator || response.header.to == ask.header.from)
        });
        if responses.clone().any(|response| response.event == ReplicaEvent::Received) {
            return None;
        }
        let response = responses.next_back();
        let last = response.unwrap_or(ask);
        let outage =
            self.outages.iter().find(|(at, other, _)| *other == node && (last.at..request.ended_at()).contains(at));
        let end = request.ended.map_or(last.at, |(at, _)| at);
        let (at, why) = match (last.event, outage) {
            (ReplicaEvent::Dropped(DropReason::Cut), _) => (last.at, Silence::Partition),
            (ReplicaEvent::Dropped(_), _) => (last.at, Silence::LostMessage),
            // The node that had asked is to blame.
            (ReplicaEvent::ReceiverDown | ReplicaEvent::ReceiverPaused, _) if response.is_some() => return None,
            (ReplicaEvent::ReceiverDown, _) => (last.at, Silence::Down),
            (ReplicaEvent::ReceiverPaused, _) => (last.at, Silence::Paused),
            (ReplicaEvent::Received, Some(&(at, _, why))) => (at, why),
            (ReplicaEvent::Received, None) if !is_coordinator => (end, Silence::Unserved),
            _ => (end, Silence::Slow),
        };
        Some(SilentNode { at, node, why, has_responded: response.is_some(), is_coordinator })
    }
}

const COORDINATOR_LEGS: [Leg; 2] = [Leg::ClientRequest, Leg::Forward];
const REPLICA_LEGS: [Leg; 2] = [Leg::ReadRequest, Leg::WriteRequest];
