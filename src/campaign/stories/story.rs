//! A story as plain data: operations, the gaps between them, and what goes wrong in each.

use super::plots::Cue;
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
pub(crate) enum Twist {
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

impl Twist {
    pub const fn is_fault(self) -> bool {
        !matches!(self, Twist::Late(..) | Twist::StaysOut(_) | Twist::Wait(_))
    }

    pub const fn node(self) -> Option<NodeId> {
        use Twist::*;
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
            Twist::Late(leg, _) => (1, leg as u64),
            Twist::Lost(leg, _) => (2, leg as u64),
            Twist::Out { how, is_noticed, .. } => (3, 2 * how as u64 + is_noticed as u64),
            Twist::Skew(_) => (4, 0),
            Twist::StaysOut(_) => (5, 0),
            Twist::Crash(_, disk) => (6, disk as u64),
            Twist::Wipe(_) => (7, 0),
            Twist::Join(_) => (8, 0),
            Twist::Wait(None) => (9, 0),
            Twist::Wait(Some(time)) => (9, time.0),
        };
        detail << 8 | kind
    }
}

/// An operation, or the gap before or after one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Act {
    pub at: Span,
    /// The operation and the node that its client contacts; `None` for a gap.
    pub operation: Option<(Cue, NodeId)>,
    pub twists: Vec<Twist>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Story {
    /// The index of its clients among the casts of the stage.
    pub cast: usize,
    /// At least one.
    pub acts: Vec<Act>,
}

impl Story {
    pub fn last(&self) -> &Act {
        self.acts.last().expect("a story begins with a gap")
    }

    pub fn twists(&self) -> impl Iterator<Item = Twist> {
        self.acts.iter().flat_map(|act| act.twists.iter().copied())
    }

    pub fn faults(&self) -> u32 {
        self.twists().filter(|twist| twist.is_fault()).count() as u32
    }

    pub(super) fn has_join(&self) -> bool {
        self.twists().any(|twist| matches!(twist, Twist::Join(_)))
    }

    pub fn cues(&self) -> Vec<Cue> {
        self.acts.iter().filter_map(|act| Some(act.operation?.0)).collect()
    }

    /// The story with one more twist in its last act.
    pub(super) fn with(&self, twist: Twist) -> Story {
        let mut story = self.clone();
        story.acts.last_mut().into_iter().for_each(|act| act.twists.push(twist));
        story
    }

    pub(super) fn followed_by(&self, act: Act) -> Story {
        Story { cast: self.cast, acts: [&self.acts[..], &[act]].concat() }
    }

    /// The gap at whose start an outage ends that has begun in an act; `None` if it lasts to the end of the story.
    pub fn end_of_outage(&self, act: usize, node: NodeId) -> Option<&Act> {
        self.acts[act..].iter().find(|act| act.operation.is_none() && !act.twists.contains(&Twist::StaysOut(node)))
    }

    /// The outages that last to the end of the story.
    pub(super) fn outages(&self) -> Vec<(NodeId, Outage)> {
        let of_acts =
            self.acts.iter().enumerate().flat_map(|(at, act)| act.twists.iter().map(move |twist| (at, *twist)));
        let open = of_acts.filter_map(|(at, twist)| match twist {
            Twist::Out { node, how, .. } if self.end_of_outage(at, node).is_none() => Some((node, how)),
            _ => None,
        });
        open.collect()
    }
}
