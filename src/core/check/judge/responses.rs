//! Answers of replicas (Dynamo §4.5): R or W of them make a quorum. A coordinator counts only answers to its current
//! request for this attempt of the operation, since its last restart, and each replica once.
//!
//! The content of an answer does not matter here.

use smallvec::SmallVec;

use super::{Judge, entry_of};
use crate::check::properties::Property;
use crate::kernel::ids::{NodeId, OpId};
use crate::measure::humanize::pluralize;
use crate::protocol::operation::RequestId;

/// A request: the operation, the attempt of the client, and the coordinator's number.
type RequestKey = (OpId, u16, RequestId);

/// Answers that were given: replica, coordinator and request.
type Counted = SmallVec<[(NodeId, NodeId, RequestKey); 4]>;

/// The answers to the last operation of each session.
#[derive(Default)]
pub(super) struct ReplicaResponses {
    last: Vec<Option<(OpId, Counted)>>,
}

impl ReplicaResponses {
    pub fn record(&mut self, replica: NodeId, to: NodeId, request_key: RequestKey) {
        let op = request_key.0;
        let (last, answers) =
            entry_of(&mut self.last, op.session().index()).get_or_insert_with(|| (op, SmallVec::new()));
        if op.number() > last.number() {
            *last = op;
            answers.clear();
        }
        if op == *last && !answers.contains(&(replica, to, request_key)) {
            answers.push((replica, to, request_key));
        }
    }

    /// Whether the replica has given this answer; `None` if the session has begun a later operation.
    fn has_given(&self, replica: NodeId, to: NodeId, request_key: RequestKey) -> Option<bool> {
        match self.last.get(request_key.0.session().index()).and_then(Option::as_ref) {
            Some((last, _)) if last.number() > request_key.0.number() => None,
            Some((last, answers)) => Some(*last == request_key.0 && answers.contains(&(replica, to, request_key))),
            None => Some(false),
        }
    }
}

impl Judge<'_> {
    /// A coordinator has counted enough answers.
    pub(super) fn on_quorum_reached(&mut self, node: NodeId, request_key: RequestKey, from: &[NodeId], need: u8) {
        let mut replicas: SmallVec<[NodeId; 4]> = from.iter().copied().collect();
        replicas.sort_unstable();
        // The auditor tells the vnodes of one node apart.
        if !self.config.ring.has_vnodes() {
            replicas.dedup();
        }
        let stray = replicas.iter().find(|&&replica| self.answers.has_given(replica, node, request_key) == Some(false));
        let is_short = replicas.len() < usize::from(need);
        let stray = stray.map(|&replica| self.node_name(replica));
        if !is_short && stray.is_none() {
            return;
        }
        let node = self.node_name(node);
        let session = self.session_name(request_key.0.session());
        let what = format!("for operation {} of {session}, {node} counts", request_key.0.number());
        if is_short {
            let replicas = pluralize(replicas.len(), "replica");
            self.violated(Property::AnswersCountOnce, &[node], || {
                format!("{what} the responses of {replicas} as {need}")
            });
        }
        if let Some(replica) = stray {
            self.violated(Property::AnswersCountOnce, &[node, replica], || {
                format!("{what} a response of {replica} to another request")
            });
        }
    }
}
