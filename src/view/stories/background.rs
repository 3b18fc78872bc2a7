//! The observer of what happens to the key of a story that none of its steps says.

use crate::cluster::config::RunConfig;
use crate::cluster::observation::{Header, Interest, Observation, Observer};
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::time::SimTime;
use crate::network::{DropReason, Leg, MessageFate};
use crate::node::message::Message;
use crate::protocol::node_event::{AppliedBy, NodeEvent};
use crate::protocol::operation::operation_of;
use crate::trace::explain::with_and;
use crate::version::Version;
use dynamo_sim_data::narration::names::{TraceFormatter, parent_op};

/// Something that has happened, as the end of a sentence about some nodes.
pub(super) struct Happening {
    pub at: SimTime,
    /// The words before the nodes.
    before: String,
    nodes: Vec<String>,
    /// The words after them, for one node and for several.
    after: [String; 2],
}

impl Happening {
    pub fn sentence(&self) -> String {
        format!("{}{}{}.", self.before, with_and(self.nodes.clone()), self.after[usize::from(self.nodes.len() > 1)])
    }
}

/// An operation on the key.
pub(super) struct Timed {
    pub op: OpId,
    pub began: SimTime,
    pub ended: Option<SimTime>,
}

pub(super) struct Background<'a> {
    names: TraceFormatter<'a>,
    key: Option<KeyId>,
    pub operations: Vec<Timed>,
    /// When each step of the script began.
    pub steps: Vec<SimTime>,
    /// The messages that the script has made the network lose, each with its operation.
    pub losses: Vec<(OpId, String)>,
    pub happenings: Vec<Happening>,
    /// The writes in the order in which they were first coordinated.
    writes: Vec<OpId>,
    /// The places of the happenings that are repairs by a read which has not ended.
    repairs: Vec<usize>,
    /// The node to which the latest write was forwarded first.
    first_forward: Option<NodeId>,
}

impl<'a> Background<'a> {
    pub fn new(config: &'a RunConfig, key: Option<KeyId>) -> Background<'a> {
        let (operations, losses, happenings, writes, repairs, first_forward) = Default::default();
        let steps = vec![SimTime::ZERO; config.steps.len()];
        Background {
            names: TraceFormatter { config },
            key,
            operations,
            steps,
            losses,
            happenings,
            writes,
            repairs,
            first_forward,
        }
    }

    fn value(&self, version: &Version) -> String {
        if version.is_tombstone() { "the tombstone".into() } else { self.names.value(version.value()) }
    }

    /// What happens to several nodes between two steps is one sentence.
    fn note(&mut self, (at, node): (SimTime, NodeId), before: String, after: [String; 2]) {
        let name = self.names.node(node);
        let last_step = self.steps.iter().copied().max().unwrap_or(SimTime::ZERO);
        match self
            .happenings
            .iter_mut()
            .find(|happening| happening.at >= last_step && happening.before == before && happening.after == after)
        {
            Some(same) if same.nodes.contains(&name) => {}
            Some(same) => same.nodes.push(name),
            None => self.happenings.push(Happening { at, before, nodes: vec![name], after }),
        }
    }

    fn on_node_event(&mut self, at: (SimTime, NodeId), event: &NodeEvent) {
        let same = |words: String| [words.clone(), words];
        match event {
            NodeEvent::Coordinated { op, key, version, .. } if Some(*key) == self.key => {
                if self.writes.contains(op) {
                    let what = self.value(version);
                    let after = ["s", ""].map(|ending| format!(" coordinate{ending} the write of {what} once more"));
                    return self.note(at, String::new(), after);
                }
                self.writes.push(*op);
            }
            NodeEvent::HintDropped { owner, key, expired, version } if Some(*key) == self.key => {
                let why = if *expired { " expires" } else { " is dropped for lack of room" };
                let before = format!("The hint of {} for {} on ", self.value(version), self.names.node(*owner));
                self.note(at, before, same(why.into()));
            }
            NodeEvent::HintDelivered { owner, key, version, .. } if Some(*key) == self.key => {
                let before = format!(
                    "{} has delivered and deleted its hint of {} for ",
                    self.names.node(at.1),
                    self.value(version)
                );
                self.note((at.0, *owner), before, same(String::new()));
            }
            NodeEvent::Reaped { key } if Some(*key) == self.key => {
                self.note(at, "The tombstone expires on ".into(), same(String::new()));
            }
            NodeEvent::Applied { key, version, by } if Some(*key) == self.key && self.is_outdated(version) => {
                let how = match by {
                    AppliedBy::Write => "a late write",
                    AppliedBy::ReadRepair => "a read repair",
                    AppliedBy::Hint => "a hint",
                    AppliedBy::AntiEntropy => "anti-entropy",
                    AppliedBy::Transfer => "the transfer of a range",
                };
                let what = self.value(version);
                let known = self.happenings.len();
                self.note(at, String::new(), ["s", ""].map(|ending| format!(" store{ending} {what} from {how}")));
                if *by == AppliedBy::ReadRepair
                    && self.operations.last().is_some_and(|operation| operation.ended.is_none())
                {
                    self.repairs.extend(known..self.happenings.len());
                }
            }
            _ => {}
        }
    }

    /// Whether a later write was coordinated in a later step. Concurrent updates reach their replicas in any order.
    fn is_outdated(&self, version: &Version) -> bool {
        let of = |write: OpId| self.operations.iter().find(|operation| operation.op == parent_op(write));
        let ended = of(operation_of(version.write())).map_or(Some(SimTime::ZERO), |operation| operation.ended);
        self.writes.last().and_then(|last| of(*last)).is_some_and(|last| ended.is_some_and(|ended| ended < last.began))
    }

    /// A first forward is worth telling only if a second one follows.
    fn on_forward(&mut self, now: SimTime, header: Header, is_again: bool) {
        let (Some(from), Some(to)) = (header.from.as_node(), header.to.as_node()) else { return };
        if !is_again {
            self.first_forward = Some(to);
            return;
        }
        let from = self.names.node(from);
        let first = self.first_forward.map_or(String::new(), |node| self.names.node(node));
        let before = format!("{from} has forwarded the write to {first}, gets no confirmation, and turns to ");
        self.note((now, to), before, Default::default());
    }

    fn on_lost(&mut self, header: Header, message: &Message) {
        let what = match (message, header.leg) {
            (Message::ForwardAck { .. }, _) => "confirmation of the forwarded write",
            (Message::Poll { .. }, _) => "poll for a coordinator",
            (Message::PollAck { .. }, _) => "answer to the poll for a coordinator",
            (_, Leg::Forward) => "forwarded write",
            (_, Leg::WriteRequest) => "write",
            (_, Leg::WriteAck) => "acknowledgement",
            (_, Leg::ReadRequest) => "read request",
            (Message::RepairAck { .. }, _) => "acknowledgement of the read repair",
            (_, Leg::ReadRepair) => "read repair",
            _ => "answer",
        };
        let [from, to] =
            [header.from, header.to].map(|end| end.as_node().map_or(String::new(), |node| self.names.node(node)));
        self.losses.push((parent_op(header.op), format!("the {what} from {from} to {to} is lost")));
    }
}

impl Observer for Background<'_> {
    fn interest(&self) -> Interest {
        Interest { operations: true, notes: true, changes: true, messages: true, faults: true, ..Interest::default() }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match *observation {
            Observation::Started { op, key, part: false, .. } if Some(key) == self.key => {
                self.operations.push(Timed { op, began: now, ended: None })
            }
            Observation::Finished(finished) => {
                for operation in self.operations.iter_mut().filter(|operation| operation.op == parent_op(finished.op)) {
                    operation.ended = Some(now);
                }
                // A repair follows from the answers of a read, so it is told after them.
                for place in self.repairs.drain(..) {
                    self.happenings[place].at = now;
                }
            }
            Observation::StepBegins { step } => self.steps[step as usize] = now,
            Observation::Node { node, note, .. } => self.on_node_event((now, node), note),
            Observation::Sent {
                header,
                message,
                fate: MessageFate::Lost(DropReason::Script | DropReason::Chance),
                ..
            } => {
                self.on_lost(header, message);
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
