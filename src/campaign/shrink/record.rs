//! Records the client requests of a run in enough detail to replay them.

use std::collections::BTreeMap;

use crate::cluster::observation::{Interest, Observation, Observer};
use crate::kernel::ids::{GroupId, KeyId, NodeId, OpId, SessionId};
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::network::{Leg, MessageFate};
use crate::node::message::Message;
use crate::protocol::operation::Outcome;
use crate::version::Value;
use crate::workload::OpKind;

/// One request of a client. An update consists of two requests, and so does a write that is read back.
#[derive(Clone, PartialEq, Debug)]
#[allow(missing_docs, reason = "the other fields are what their names say")]
pub struct Request {
    pub op: OpId,
    pub group: GroupId,
    pub session: SessionId,
    /// A get, a put or a delete.
    pub kind: OpKind,
    pub key: KeyId,
    pub began_at: SimTime,
    pub ended: Option<(SimTime, Outcome)>,
    /// The node that the client contacted; `None` if no node took the request.
    pub via: Option<NodeId>,
    /// For the request and for its response: the node that received or sent the message, and its delay. `None` if the
    /// message was lost.
    pub ways: [Option<(NodeId, Span)>; 2],
    /// The value that was written.
    pub value: Option<Value>,
    /// Whether this is a get whose merge of the siblings dropped some of their items.
    pub drops_items: bool,
}

impl Request {
    /// Returns whether this is the second request of an operation.
    pub(super) fn is_second(&self) -> bool {
        self.op.number() % 2 == 1
    }
}

/// An observer that records all requests, in the order in which they began.
#[derive(Default)]
pub struct Recorder {
    /// The recorded requests.
    pub requests: Vec<Request>,
    /// The operation that each script step started, by step index.
    pub(super) op_by_step: BTreeMap<u32, OpId>,
    indices: Map<OpId, usize>,
    current_step: Option<u32>,
}

impl Recorder {
    fn request_mut(&mut self, op: OpId) -> Option<&mut Request> {
        self.requests.get_mut(*self.indices.get(&op)?)
    }
}

impl Observer for Recorder {
    fn interest(&self) -> Interest {
        Interest { operations: true, messages: true, faults: true, merges: true, ..Interest::default() }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match observation {
            Observation::StepBegins { step } => self.current_step = Some(*step),
            Observation::Started { op, kind, group, session, key, .. } => {
                if op.is_scripted()
                    && let Some(step) = self.current_step.take()
                {
                    self.op_by_step.insert(step, *op);
                }
                if *kind == OpKind::Update {
                    return;
                }
                self.indices.insert(*op, self.requests.len());
                self.requests.push(Request {
                    op: *op,
                    group: *group,
                    session: *session,
                    kind: *kind,
                    key: *key,
                    began_at: now,
                    ended: None,
                    via: None,
                    ways: [None, None],
                    value: None,
                    drops_items: false,
                });
            }
            Observation::Sent { header, message, fate, .. }
                if matches!(header.leg, Leg::ClientRequest | Leg::ClientResponse) =>
            {
                let Some(request) = self.request_mut(header.op) else { return };
                let delay = match fate {
                    MessageFate::Deliver(at) | MessageFate::Twice(at, _) => Some(at.since(now)),
                    MessageFate::Lost(_) => None,
                };
                let node = header.to.as_node().or(header.from.as_node());
                let delivery = node.zip(delay);
                if header.leg == Leg::ClientResponse {
                    request.ways[1] = delivery;
                    return;
                }
                request.via = node;
                request.ways[0] = delivery;
                if let Message::Put { put, .. } = message {
                    request.value = Some(put.value.clone());
                }
            }
            Observation::Merged { op, siblings, merged, .. } => {
                let mut items = siblings.iter().flat_map(|sibling| sibling.value().items());
                let drops_items = items.any(|item| !merged.has_item(item));
                if let Some(request) = self.request_mut(*op) {
                    request.drops_items = drops_items;
                }
            }
            Observation::Finished(finished) if finished.kind != OpKind::Update => {
                if let Some(request) = self.request_mut(finished.op) {
                    request.ended = Some((now, finished.outcome));
                }
            }
            _ => {}
        }
    }
}
