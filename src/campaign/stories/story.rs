//! A story as plain data: operations, the gaps between them, and what goes wrong in each.

use super::schedules::Operation;
use crate::kernel::ids::NodeId;
use crate::kernel::time::Span;
use crate::network::Leg;
use crate::protocol::disk::DiskFate;

/// How a node is out of reach.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Outage {
    Down,
    CutOff,
    Paused,
}

/// A deviation from a smooth run. The node of a message is the replica's end.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Choice {
    Late(Leg, NodeId),
    Lost(Leg, NodeId),
    /// The node is out of reach during an operation, which may wait until the failure detector has noticed.
    Out {
        node: NodeId,
        how: Outage,
        is_noticed: bool,
    },
    /// The clock that stamps a write is ahead: that of this coordinator, or else that of the client.
    Skew(Option<NodeId>),
    /// An outage goes on through a gap and the next operation, as the same fault.
    StaysOut(NodeId),
    /// The node crashes and restarts within a gap.
    Crash(NodeId, DiskFate),
    Wipe(NodeId),
    Join(NodeId),
    /// Time passes, so that late messages arrive, a join completes, and tombstones and hints expire. With a span, only
    /// so much does, after which one more node has learnt of a step of the join.
    Wait(Option<Span>),
}

impl Choice {
    pub const fn is_fault(self) -> bool {
        !matches!(self, Choice::Late(..) | Choice::StaysOut(_) | Choice::Wait(_))
    }

    pub const fn node(self) -> Option<NodeId> {
        use Choice::*;
        match self {
            Late(_, node) | Lost(_, node) | Out { node, .. } | StaysOut(node) => Some(node),
            Crash(node, _) | Wipe(node) | Join(node) => Some(node),
            Skew(node) => node,
            Wait(_) => None,
        }
    }

    /// A number for what it does, whichever node it hits.
    pub(super) const fn code(self) -> u64 {
        let (kind, detail) = match self {
            Choice::Late(leg, _) => (1, leg as u64),
            Choice::Lost(leg, _) => (2, leg as u64),
            Choice::Out { how, is_noticed, .. } => (3, 2 * how as u64 + is_noticed as u64),
            Choice::Skew(_) => (4, 0),
            Choice::StaysOut(_) => (5, 0),
            Choice::Crash(_, disk) => (6, disk as u64),
            Choice::Wipe(_) => (7, 0),
            Choice::Join(_) => (8, 0),
            Choice::Wait(None) => (9, 0),
            Choice::Wait(Some(time)) => (9, time.0),
        };
        detail << 8 | kind
    }
}

/// An operation, or the gap before or after one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Phase {
    pub at: Span,
    /// The operation and the node that its client contacts; `None` for a gap.
    pub operation: Option<(Operation, NodeId)>,
    pub choices: Vec<Choice>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Story {
    /// The index of its clients among the casts of the scope.
    pub cast: usize,
    /// At least one.
    pub phases: Vec<Phase>,
}

impl Story {
    pub fn last(&self) -> &Phase {
        self.phases.last().expect("a story begins with a gap")
    }

    pub fn choices(&self) -> impl Iterator<Item = Choice> {
        self.phases.iter().flat_map(|phase| phase.choices.iter().copied())
    }

    pub fn faults(&self) -> u32 {
        self.choices().filter(|choice| choice.is_fault()).count() as u32
    }

    pub(super) fn has_join(&self) -> bool {
        self.choices().any(|choice| matches!(choice, Choice::Join(_)))
    }

    pub fn operations(&self) -> Vec<Operation> {
        self.phases.iter().filter_map(|phase| Some(phase.operation?.0)).collect()
    }

    /// The story with one more choice in its last phase.
    pub(super) fn with(&self, choice: Choice) -> Story {
        let mut story = self.clone();
        story.phases.last_mut().into_iter().for_each(|phase| phase.choices.push(choice));
        story
    }

    pub(super) fn followed_by(&self, phase: Phase) -> Story {
        Story { cast: self.cast, phases: [&self.phases[..], &[phase]].concat() }
    }

    /// The gap at whose start an outage ends that has begun in an phase; `None` if it lasts to the end of the story.
    pub fn end_of_outage(&self, phase: usize, node: NodeId) -> Option<&Phase> {
        self.phases[phase..]
            .iter()
            .find(|phase| phase.operation.is_none() && !phase.choices.contains(&Choice::StaysOut(node)))
    }

    /// The outages that last to the end of the story.
    pub(super) fn outages(&self) -> Vec<(NodeId, Outage)> {
        let of_acts = self
            .phases
            .iter()
            .enumerate()
            .flat_map(|(at, phase)| phase.choices.iter().map(move |choice| (at, *choice)));
        let open = of_acts.filter_map(|(at, choice)| match choice {
            Choice::Out { node, how, .. } if self.end_of_outage(at, node).is_none() => Some((node, how)),
            _ => None,
        });
        open.collect()
    }
}
