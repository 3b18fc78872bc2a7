//! Records what happens to an execution's key in the background, such as hints and repairs, which the script's steps do
//! not show.

use crate::cluster::config::RunConfig;
use crate::cluster::observation::{Header, Interest, Observation, Observer};
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::time::SimTime;
use crate::network::{DropReason, Leg, MessageFate};
use crate::node::message::Message;
use crate::protocol::node_event::{AppliedBy, NodeEvent};
use crate::protocol::operation::operation_of;
use crate::trace::explain::join_with_and;
use crate::version::Version;
use dynamo_sim_data::narration::names::{TraceFormatter, parent_op};

/// An event that affects one or more nodes, stored as the parts of a sentence.
pub(super) struct BackgroundEvent {
    pub at: SimTime,
    /// The text before the node names.
    prefix: String,
    nodes: Vec<String>,
    /// The text after the node names, in singular and plural form.
    suffix: [String; 2],
}

impl BackgroundEvent {
    pub(super) fn sentence(&self) -> String {
        format!(
            "{}{}{}.",
            self.prefix,
            join_with_and(self.nodes.clone()),
            self.suffix[usize::from(self.nodes.len() > 1)]
        )
    }
}

/// An operation on the key.
pub(super) struct TimedOperation {
    pub op: OpId,
    pub started_at: SimTime,
    pub ended_at: Option<SimTime>,
}

/// A message that the script dropped.
pub(super) struct LostMessage {
    pub op: OpId,
    /// The node at each end, if it is one.
    pub ends: [Option<NodeId>; 2],
    /// Whether a `link` step dropped the message, rather than the operation's `legs`.
    pub is_by_link_step: bool,
    pub description: String,
}

pub(super) struct BackgroundObserver<'a> {
    names: TraceFormatter<'a>,
    key: Option<KeyId>,
    pub operations: Vec<TimedOperation>,
    /// The start time of each script step.
    pub step_start_times: Vec<SimTime>,
    pub losses: Vec<LostMessage>,
    pub events: Vec<BackgroundEvent>,
    /// The writes in the order in which they were first coordinated.
    writes: Vec<OpId>,
    /// Indices into `events` of the repairs made by a read that is still in flight.
    pending_repairs: Vec<usize>,
    /// The first node to which the latest write was forwarded.
    first_forward: Option<NodeId>,
}

impl<'a> BackgroundObserver<'a> {
    pub(super) fn new(config: &'a RunConfig, key: Option<KeyId>) -> BackgroundObserver<'a> {
        let (operations, losses, happenings, writes, repairs, first_forward) = Default::default();
        let steps = vec![SimTime::ZERO; config.steps.len()];
        BackgroundObserver {
            names: TraceFormatter { config },
            key,
            operations,
            step_start_times: steps,
            losses,
            events: happenings,
            writes,
            pending_repairs: repairs,
            first_forward,
        }
    }

    fn describe_value(&self, version: &Version) -> String {
        if version.is_tombstone() { "the tombstone".into() } else { self.names.value(version.value()) }
    }

    /// Records an event. Identical events on several nodes between two steps are merged into one sentence.
    fn record(&mut self, (at, node): (SimTime, NodeId), prefix: String, suffix: [String; 2]) {
        let name = self.names.node(node);
        let last_step = self.step_start_times.iter().copied().max().unwrap_or(SimTime::ZERO);
        match self
            .events
            .iter_mut()
            .find(|event| event.at >= last_step && event.prefix == prefix && event.suffix == suffix)
        {
            Some(existing) if existing.nodes.contains(&name) => {}
            Some(existing) => existing.nodes.push(name),
            None => self.events.push(BackgroundEvent { at, prefix, nodes: vec![name], suffix }),
        }
    }

    fn on_node_event(&mut self, at: (SimTime, NodeId), event: &NodeEvent) {
        let both_forms = |text: String| [text.clone(), text];
        match event {
            NodeEvent::Coordinated { op, key, version, .. } if Some(*key) == self.key => {
                if self.writes.contains(op) {
                    let value = self.describe_value(version);
                    let suffix = ["s", ""].map(|ending| format!(" coordinate{ending} the write of {value} again"));
                    return self.record(at, String::new(), suffix);
                }
                self.writes.push(*op);
            }
            NodeEvent::HintDropped { owner, key, expired, version } if Some(*key) == self.key => {
                let (verb, reason) =
                    if *expired { ("expires", "") } else { ("is dropped", " because the hint store is full") };
                let value = self.describe_value(version);
                let prefix = format!("The hint for {}, which contains {value}, {verb} on ", self.names.node(*owner));
                self.record(at, prefix, both_forms(reason.into()));
            }
            NodeEvent::HintDelivered { owner, key, version, .. } if Some(*key) == self.key => {
                let prefix = format!(
                    "{} has delivered and deleted its hint containing {} for ",
                    self.names.node(at.1),
                    self.describe_value(version)
                );
                self.record((at.0, *owner), prefix, both_forms(String::new()));
            }
            NodeEvent::Reaped { key } if Some(*key) == self.key => {
                self.record(at, "The tombstone expires on ".into(), both_forms(String::new()));
            }
            NodeEvent::Applied { key, version, by } if Some(*key) == self.key && self.is_outdated(version) => {
                let source = match by {
                    AppliedBy::Write => "a late write",
                    AppliedBy::ReadRepair => "a read repair",
                    AppliedBy::Hint => "a hint",
                    AppliedBy::AntiEntropy => "anti-entropy",
                    AppliedBy::Transfer => "a range transfer",
                };
                let value = self.describe_value(version);
                let first_new = self.events.len();
                self.record(at, String::new(), ["s", ""].map(|ending| format!(" store{ending} {value} from {source}")));
                if *by == AppliedBy::ReadRepair
                    && self.operations.last().is_some_and(|operation| operation.ended_at.is_none())
                {
                    self.pending_repairs.extend(first_new..self.events.len());
                }
            }
            _ => {}
        }
    }

    /// Returns whether the write that created `version` had ended before the latest write began. Concurrent updates do
    /// not count, because they reach their replicas in any order.
    fn is_outdated(&self, version: &Version) -> bool {
        let find_operation = |write: OpId| self.operations.iter().find(|operation| operation.op == parent_op(write));
        let ended =
            find_operation(operation_of(version.write())).map_or(Some(SimTime::ZERO), |operation| operation.ended_at);
        self.writes
            .last()
            .and_then(|last| find_operation(*last))
            .is_some_and(|last| ended.is_some_and(|ended| ended < last.started_at))
    }

    /// Records that a node forwarded a write to another node. The first attempt is reported only if a retry follows.
    fn on_forward(&mut self, now: SimTime, header: Header, is_retry: bool) {
        let (Some(from), Some(to)) = (header.from.as_node(), header.to.as_node()) else { return };
        if !is_retry {
            self.first_forward = Some(to);
            return;
        }
        let from = self.names.node(from);
        let first = self.first_forward.map_or(String::new(), |node| self.names.node(node));
        let prefix =
            format!("{from} gets no confirmation of the write that it forwarded to {first}, and retries with ");
        self.record((now, to), prefix, Default::default());
    }

    fn on_lost(&mut self, header: Header, message: &Message, reason: DropReason) {
        let label = match (message, header.leg) {
            (Message::ForwardAck { .. }, _) => "confirmation of the forwarded write",
            (Message::Poll { .. }, _) => "request for a coordinator",
            (Message::PollAck { .. }, _) => "offer to act as coordinator",
            (_, Leg::Forward) => "forwarded write",
            (_, Leg::WriteRequest) => "write",
            (_, Leg::WriteAck) => "acknowledgement",
            (_, Leg::ReadRequest) => "read request",
            (Message::RepairAck { .. }, _) => "acknowledgement of the read repair",
            (_, Leg::ReadRepair) => "read repair",
            _ => "response",
        };
        let ends = [header.from.as_node(), header.to.as_node()];
        let [from, to] = ends.map(|end| end.map_or(String::new(), |node| self.names.node(node)));
        self.losses.push(LostMessage {
            op: parent_op(header.op),
            ends,
            is_by_link_step: reason == DropReason::Chance,
            description: format!("the {label} from {from} to {to}"),
        });
    }
}

impl Observer for BackgroundObserver<'_> {
    fn interest(&self) -> Interest {
        Interest { operations: true, notes: true, changes: true, messages: true, faults: true, ..Interest::default() }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match *observation {
            Observation::Started { op, key, part: false, .. } if Some(key) == self.key => {
                self.operations.push(TimedOperation { op, started_at: now, ended_at: None })
            }
            Observation::Finished(finished) => {
                for operation in self.operations.iter_mut().filter(|operation| operation.op == parent_op(finished.op)) {
                    operation.ended_at = Some(now);
                }
                // A read repair results from the responses to a read, so it is reported after them.
                for index in self.pending_repairs.drain(..) {
                    self.events[index].at = now;
                }
            }
            Observation::StepBegins { step } => self.step_start_times[step as usize] = now,
            Observation::Node { node, note, .. } => self.on_node_event((now, node), note),
            Observation::Sent {
                header,
                message,
                fate: MessageFate::Lost(reason @ (DropReason::Script | DropReason::Chance)),
                ..
            } => {
                self.on_lost(header, message, reason);
                if let Message::Put { again, .. } = *message {
                    self.on_forward(now, header, again);
                }
            }
            Observation::Sent { header, message: &Message::Put { key, again, .. }, .. } if Some(key) == self.key => {
                self.on_forward(now, header, again);
            }
            _ => {}
        }
    }
}
