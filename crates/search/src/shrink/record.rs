//! Records the client requests of a run in enough detail to replay them.

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::{Interest, Observation, Observer};
use dynamo_sim_core::kernel::{GroupId, KeyId, Map, NodeId, OpId, SessionId, SimTime, Span};
use dynamo_sim_core::network::{Leg, MessageFate};
use dynamo_sim_core::node::Message;
use dynamo_sim_core::protocol::Outcome;
use dynamo_sim_core::version::Value;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_scenario::spec::Spec;

use super::requests::draws_label;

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
    /// The items of a set after the client has merged the siblings that this get returned.
    pub merged_items: Vec<u32>,
}

impl Request {
    /// Returns whether this is the second request of an operation.
    pub(super) fn is_second(&self) -> bool {
        self.op.number() % 2 == 1
    }
}

/// An observer that records all requests, in the order in which they began.
#[derive(Clone, Default)]
pub struct Recorder {
    /// The recorded requests.
    pub requests: Vec<Request>,
    /// The operation that each script step started, by step index.
    pub(super) op_by_step: BTreeMap<u32, OpId>,
    /// When and to which node each request was sent, including its retries and hedges.
    attempts: BTreeMap<OpId, Vec<(SimTime, NodeId)>>,
    indices: Map<OpId, usize>,
    current_step: Option<u32>,
}

impl Recorder {
    /// Sets the `draws` of the steps that sent requests. Random delays depend on an operation's ID, which changes when
    /// clients are added to the script.
    pub(crate) fn pin_draws(&self, spec: &mut Spec) {
        for (step, op) in &self.op_by_step {
            spec.script[*step as usize].draws.get_or_insert_with(|| draws_label(*op));
        }
    }

    /// Returns a record of some requests of the client groups.
    pub fn select(&self, keep: impl Fn(&Request) -> bool) -> Recorder {
        let requests = self.requests.iter().filter(|request| !request.op.is_scripted() && keep(request));
        let attempts = requests.clone().map(|request| (request.op, self.attempts(request).to_vec())).collect();
        Recorder { requests: requests.cloned().collect(), attempts, ..Recorder::default() }
    }

    /// Returns the one or two requests of each operation.
    pub fn operations(&self) -> impl Iterator<Item = Vec<&Request>> {
        let mut operations: BTreeMap<_, Vec<&Request>> = BTreeMap::new();
        for request in &self.requests {
            operations.entry((request.session, request.op.number() / 2)).or_default().push(request);
        }
        let mut operations = Vec::from_iter(operations.into_values());
        operations.sort_by_key(|requests| requests[0].began_at);
        operations.into_iter()
    }

    pub(super) fn attempts(&self, request: &Request) -> &[(SimTime, NodeId)] {
        self.attempts.get(&request.op).map_or(&[], Vec::as_slice)
    }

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
                    merged_items: Vec::new(),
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
                self.attempts.entry(header.op).or_default().extend(node.map(|node| (now, node)));
            }
            Observation::Merged { op, siblings, merged, .. } => {
                let mut items = siblings.iter().flat_map(|sibling| sibling.value().items());
                let drops_items = items.any(|item| !merged.has_item(item));
                if let Some(request) = self.request_mut(*op) {
                    request.drops_items = drops_items;
                    request.merged_items = merged.items();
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
