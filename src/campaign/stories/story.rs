//! A story as plain data: operations, the gaps between them, and the choices that are made in each.
//!
//! A node is known by its place among the participants of the story's case.

use super::schedules::Operation;
use crate::kernel::time::Span;
use crate::network::Leg;
use crate::protocol::disk::DiskFate;
use crate::scenario::swarm::FaultKind;

/// How a node is out of reach.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Outage {
    Down(DiskFate),
    /// It is on the far side of a partition, with all nodes that are cut off in the same phase.
    CutOff,
    Paused,
}

/// How long before its operation an outage begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Onset {
    Sudden,
    /// The failure detector has noticed it.
    Noticed,
    /// No more hints are stored for its nodes.
    PastHintWindow,
}

/// A deviation from a smooth run, or one outcome of a chance. The node of a message is the replica's end.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Choice {
    /// A read prefers this replica.
    Asks(usize),
    /// A write is forwarded or relayed to this node.
    ForwardsTo(usize),
    /// A read that may repair does not.
    NoRepair,
    Late(Leg, usize),
    Lost(Leg, usize),
    /// The message is lost by which this coordinator confirms a write that was forwarded to it.
    Unconfirmed(usize),
    /// The node is out of reach during an operation.
    Out {
        node: usize,
        how: Outage,
        onset: Onset,
    },
    /// The clock that stamps a write is wrong during it: that of this coordinator, or else that of the client.
    Skew {
        node: Option<usize>,
        is_ahead: bool,
    },
    /// An outage goes on through a gap and the next operation, as the same fault.
    StaysOut(usize),
    /// The node crashes and restarts within a gap.
    Crash(usize, DiskFate),
    Wipe(usize),
    Join(usize),
    /// Time passes, so that late messages arrive, a join completes, and tombstones and hints expire. With a span, only
    /// so much does, after which one more node has learnt of a step of the join.
    Wait(Option<Span>),
}

impl Outage {
    pub const fn code(self) -> u64 {
        match self {
            Outage::Down(disk) => 3 + disk as u64,
            Outage::CutOff => 1,
            Outage::Paused => 2,
        }
    }
}

impl Choice {
    /// `None` if it is no fault.
    pub const fn fault(self) -> Option<FaultKind> {
        use Choice::*;
        Some(match self {
            Asks(_) | ForwardsTo(_) | NoRepair | Late(..) | StaysOut(_) | Wait(_) => return None,
            Lost(..) | Unconfirmed(_) => FaultKind::Link,
            Out { how: Outage::CutOff, .. } => FaultKind::Cut,
            Out { how: Outage::Paused, .. } => FaultKind::Pause,
            Out { how: Outage::Down(disk), .. } | Crash(_, disk) => match disk {
                DiskFate::Kept => FaultKind::Crash,
                DiskFate::TailLost => FaultKind::PowerFailure,
                DiskFate::Lost => FaultKind::LostDisk,
            },
            Wipe(_) => FaultKind::LostDisk,
            Skew { .. } => FaultKind::Skew,
            Join(_) => FaultKind::MembershipChange,
        })
    }

    /// Whether the script has a step for it.
    pub const fn is_a_step(self) -> bool {
        self.fault().is_some() && !matches!(self, Choice::Lost(..))
    }

    pub const fn is_cut(self) -> bool {
        matches!(self, Choice::Out { how: Outage::CutOff, .. })
    }

    pub const fn node(self) -> Option<usize> {
        use Choice::*;
        match self {
            Asks(node) | ForwardsTo(node) | Late(_, node) | Lost(_, node) | Out { node, .. } => Some(node),
            StaysOut(node) | Crash(node, _) | Wipe(node) | Join(node) | Unconfirmed(node) => Some(node),
            Skew { node, .. } => node,
            NoRepair | Wait(_) => None,
        }
    }

    /// A number for what it does, whichever node it hits.
    pub(super) const fn code(self) -> u64 {
        let (kind, detail) = match self {
            Choice::Late(leg, _) => (1, leg as u64),
            Choice::Lost(leg, _) => (2, leg as u64),
            Choice::Out { how, onset: Onset::PastHintWindow, .. } => (14, how.code()),
            Choice::Out { how, onset, .. } => (3, 2 * how.code() + onset as u64),
            Choice::Skew { is_ahead, .. } => (4, is_ahead as u64),
            Choice::StaysOut(_) => (5, 0),
            Choice::Crash(_, disk) => (6, disk as u64),
            Choice::Wipe(_) => (7, 0),
            Choice::Join(_) => (8, 0),
            Choice::Wait(None) => (9, 0),
            Choice::Wait(Some(time)) => (9, time.0),
            Choice::Asks(_) => (10, 0),
            Choice::ForwardsTo(_) => (11, 0),
            Choice::NoRepair => (12, 0),
            Choice::Unconfirmed(_) => (13, 0),
        };
        detail << 8 | kind
    }
}

/// An operation, or the gap before or after one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Phase {
    pub at: Span,
    /// The operation and the node that its client contacts; `None` for a gap.
    pub operation: Option<(Operation, usize)>,
    pub choices: Vec<Choice>,
}

impl Phase {
    pub const fn gap(at: Span) -> Phase {
        Phase { at, operation: None, choices: Vec::new() }
    }

    /// The choices in the order of the script, with one for a whole partition. An outage that is noticed begins early. In a
    /// gap, a join comes before the wait, and the wait before the other faults.
    pub fn in_order(&self) -> Vec<Choice> {
        let mut all = Vec::with_capacity(self.choices.len());
        let mut has_cut = false;
        for turn in 0..3 {
            for &choice in &self.choices {
                let needed = match choice {
                    Choice::Out { onset: Onset::Noticed | Onset::PastHintWindow, .. } | Choice::Join(_) => 0,
                    Choice::Wait(_) => 1,
                    _ => 2,
                };
                if needed == turn && !(has_cut && choice.is_cut()) {
                    has_cut |= choice.is_cut();
                    all.push(choice);
                }
            }
        }
        all
    }

    /// The faults that more choices would add. All nodes that are cut off make one partition.
    pub(super) fn faults_of(&self, more: &[Choice]) -> u32 {
        let mut faults = 0;
        let mut has_cut = false;
        for choice in more {
            match choice.fault() {
                Some(FaultKind::Cut) => has_cut = true,
                Some(_) => faults += 1,
                None => {}
            }
        }
        faults + u32::from(has_cut && !self.choices.iter().any(|choice| choice.is_cut()))
    }
}

/// An outage that lasts to the end of a story.
#[derive(Clone, Copy, Debug)]
pub(super) struct OpenOutage {
    pub node: usize,
    pub how: Outage,
    /// The phase in which it began.
    pub phase: usize,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Story {
    /// The index of its key and clients among the cases of the scope.
    pub case: usize,
    /// At least one. Stories that go on from another share its earlier phases.
    pub phases: Vec<std::sync::Arc<Phase>>,
    pub faults: u32,
    /// The lost messages among the faults.
    pub(super) lost_messages: u32,
}

impl Story {
    pub(super) fn new(case: usize, at: Span) -> Story {
        Story { case, phases: vec![Phase::gap(at).into()], faults: 0, lost_messages: 0 }
    }

    pub fn last(&self) -> &Phase {
        &self.phases[self.phases.len() - 1]
    }

    pub fn choices(&self) -> impl Iterator<Item = Choice> {
        self.phases.iter().flat_map(|phase| phase.choices.iter().copied())
    }

    pub fn operations(&self) -> Vec<Operation> {
        self.phases.iter().filter_map(|phase| Some(phase.operation?.0)).collect()
    }

    /// The story with more choices in its last phase.
    pub(super) fn with(&self, choices: &[Choice]) -> Story {
        let mut story = self.clone();
        let mut last = self.last().clone();
        story.faults += last.faults_of(choices);
        story.lost_messages +=
            choices.iter().filter(|choice| matches!(choice, Choice::Lost(..) | Choice::Unconfirmed(_))).count() as u32;
        last.choices.extend_from_slice(choices);
        story.phases[self.phases.len() - 1] = last.into();
        story
    }

    pub(super) fn followed_by(&self, phase: Phase) -> Story {
        let mut story = self.clone();
        story.faults += Phase::gap(phase.at).faults_of(&phase.choices);
        story.phases.push(phase.into());
        story
    }

    /// The gap at whose start an outage ends that has begun in a phase; `None` if it lasts to the end of the story.
    pub fn end_of_outage(&self, phase: usize, node: usize) -> Option<&Phase> {
        let ends = |phase: &&Phase| phase.operation.is_none() && !phase.choices.contains(&Choice::StaysOut(node));
        self.phases[phase..].iter().map(|phase| &**phase).find(ends)
    }

    /// The outages that last to the end of the story.
    pub(super) fn outages(&self) -> Vec<OpenOutage> {
        let mut open = Vec::new();
        for phase in 0..if self.faults == 0 { 0 } else { self.phases.len() } {
            for choice in &self.phases[phase].choices {
                if let Choice::Out { node, how, .. } = *choice
                    && self.end_of_outage(phase, node).is_none()
                {
                    open.push(OpenOutage { node, how, phase });
                }
            }
        }
        open
    }
}
