//! Checks how coordinators count replica responses towards R or W (Dynamo §4.5). Each replica counts once, and only if
//! it responded to the current request for this attempt, sent since the coordinator last restarted.
//!
//! Response contents are not checked here.

use smallvec::SmallVec;

use super::{Checker, entry_of};
use crate::check::properties::Property;
use crate::kernel::ids::{NodeId, OpId};
use crate::measure::humanize::pluralize;
use crate::protocol::operation::RequestId;

/// Identifies a request by operation, client attempt and the coordinator's request ID.
type RequestKey = (OpId, u16, RequestId);

/// Sent responses, as (replica, coordinator, request).
type SentResponses = SmallVec<(NodeId, NodeId, RequestKey), 4>;

/// The responses to each session's latest operation.
#[derive(Default)]
pub(super) struct ReplicaResponses {
    last: Vec<Option<(OpId, SentResponses)>>,
}

impl ReplicaResponses {
    pub(super) fn record(&mut self, replica: NodeId, coordinator: NodeId, request_key: RequestKey) {
        let op = request_key.0;
        let (last, responses) =
            entry_of(&mut self.last, op.session().index()).get_or_insert_with(|| (op, SmallVec::new()));
        if op.number() > last.number() {
            *last = op;
            responses.clear();
        }
        if op == *last && !responses.contains(&(replica, coordinator, request_key)) {
            responses.push((replica, coordinator, request_key));
        }
    }

    /// Returns whether the replica sent this response, or `None` if the session has started a later operation.
    fn has_responded(&self, replica: NodeId, coordinator: NodeId, request_key: RequestKey) -> Option<bool> {
        match self.last.get(request_key.0.session().index()).and_then(Option::as_ref) {
            Some((last, _)) if last.number() > request_key.0.number() => None,
            Some((last, responses)) => {
                Some(*last == request_key.0 && responses.contains(&(replica, coordinator, request_key)))
            }
            None => Some(false),
        }
    }
}

impl Checker<'_> {
    /// Checks the responses that a coordinator counted towards a quorum.
    pub(super) fn on_quorum_reached(&mut self, node: NodeId, request_key: RequestKey, from: &[NodeId], required: u8) {
        let mut replicas: SmallVec<NodeId, 4> = from.iter().copied().collect();
        replicas.sort_unstable();
        // The auditor distinguishes a node's vnodes.
        if !self.config.ring.has_vnodes() {
            replicas.dedup();
        }
        let stray =
            replicas.iter().find(|&&replica| self.responses.has_responded(replica, node, request_key) == Some(false));
        let has_too_few = replicas.len() < usize::from(required);
        let stray = stray.map(|&replica| self.node_name(replica));
        if !has_too_few && stray.is_none() {
            return;
        }
        let node = self.node_name(node);
        let session = self.session_name(request_key.0.session());
        let prefix = format!("for operation {} of {session}, {node} counted", request_key.0.number());
        if has_too_few {
            let replicas = pluralize(replicas.len(), "replica");
            self.violated(Property::AnswersCountOnce, &[node], || {
                format!("{prefix} responses from only {replicas} but declared a quorum, which requires {required}")
            });
        }
        if let Some(replica) = stray {
            self.violated(Property::AnswersCountOnce, &[node, replica], || {
                format!("{prefix} a response from {replica} that belongs to another request")
            });
        }
    }
}
