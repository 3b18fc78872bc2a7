//! An execution as plain data: operations, the gaps between them, and the choices made in each.
//!
//! Nodes are identified by their index among the participants of the execution's case.

use dynamo_sim_core::check::NodeMask;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::network::Leg;
use dynamo_sim_core::protocol::DiskFate;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_scenario::generate::FaultKind;

use super::schedules::{NextStart, Operation, Session};

/// The reason why a node is unreachable.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OutageKind {
    Down(DiskFate),
    /// The node is on the far side of a partition, with all nodes that are partitioned in the same phase.
    Partitioned,
    Paused,
    /// The node's links lose all messages.
    Disconnected,
}

/// When an outage begins, relative to its operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Onset {
    Sudden,
    /// Early enough for the failure detector to notice.
    Detected,
    /// Early enough that hints are no longer stored for the affected nodes.
    PastHintWindow,
    /// Between the get and the put of an update.
    AfterRead,
}

/// A deviation from a fault-free, timely run, or one outcome of a random decision.
///
/// A message is identified by its leg and by the replica that sends or receives it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Choice {
    /// A read prefers this replica.
    ReadFrom(usize),
    /// A write is forwarded or relayed to this node.
    ForwardTo(usize),
    /// A read skips its optional repair.
    NoRepair,
    Late(Leg, usize),
    Lost(Leg, usize),
    /// This coordinator's confirmation of a write that was forwarded to it is lost.
    ConfirmationLost(usize),
    /// The node is unreachable during an operation.
    Unreachable {
        node: usize,
        kind: OutageKind,
        onset: Onset,
    },
    /// The clock that timestamps a write is skewed during it: the clock of coordinator `node`, or else the client's.
    Skew {
        node: Option<usize>,
        is_ahead: bool,
    },
    /// An outage continues through a gap and the next operation, and still counts as one fault.
    StaysUnreachable(usize),
    /// An outage ends between the get and the put of an update.
    ReachableAfterRead(usize),
    /// The node crashes and restarts within a gap, or between the get and the put of an update.
    Crash(usize, DiskFate),
    /// The node loses its disk at such a time, but keeps running.
    Wipe(usize),
    Join(usize),
    /// Time passes. With `None`, it is long enough for late messages to arrive, a join to complete, and tombstones and
    /// hints to expire. With `Some`, it is the given span, which ends just after another node has learned of a step of
    /// the join.
    Wait(Option<Span>),
}

impl OutageKind {
    pub const fn code(self) -> u64 {
        match self {
            OutageKind::Down(disk) => 3 + disk as u64,
            OutageKind::Partitioned => 1,
            OutageKind::Paused => 2,
            OutageKind::Disconnected => 6,
        }
    }
}

impl Choice {
    /// Returns the kind of fault, or `None` if the choice makes nothing fail.
    pub const fn fault_kind(self) -> Option<FaultKind> {
        use Choice::*;
        Some(match self {
            ReadFrom(_) | ForwardTo(_) | NoRepair | Late(..) | Wait(_) => return None,
            StaysUnreachable(_) | ReachableAfterRead(_) => return None,
            Lost(..) | ConfirmationLost(_) => FaultKind::Link,
            Unreachable { kind: OutageKind::Disconnected, .. } => FaultKind::Link,
            Unreachable { kind: OutageKind::Partitioned, .. } => FaultKind::Cut,
            Unreachable { kind: OutageKind::Paused, .. } => FaultKind::Pause,
            Unreachable { kind: OutageKind::Down(disk), .. } | Crash(_, disk) => match disk {
                DiskFate::Kept => FaultKind::Crash,
                DiskFate::TailLost => FaultKind::PowerFailure,
                DiskFate::Lost => FaultKind::LostDisk,
            },
            Wipe(_) => FaultKind::LostDisk,
            Skew { .. } => FaultKind::Skew,
            Join(_) => FaultKind::MembershipChange,
        })
    }

    pub(crate) const fn is_partition(self) -> bool {
        matches!(self, Choice::Unreachable { kind: OutageKind::Partitioned, .. })
    }

    pub const fn node(self) -> Option<usize> {
        use Choice::*;
        match self {
            ReadFrom(node) | ForwardTo(node) | Late(_, node) | Lost(_, node) | Unreachable { node, .. } => Some(node),
            StaysUnreachable(node) | Crash(node, _) | Wipe(node) | Join(node) | ConfirmationLost(node) => Some(node),
            ReachableAfterRead(node) => Some(node),
            Skew { node, .. } => node,
            NoRepair | Wait(_) => None,
        }
    }

    /// Encodes the effect of the choice as a number, ignoring the node that it affects.
    pub(super) const fn code(self) -> u64 {
        let (kind, detail) = match self {
            Choice::Late(leg, _) => (1, leg as u64),
            Choice::Lost(leg, _) => (2, leg as u64),
            Choice::Unreachable { kind: outage, onset, .. } => (3, outage.code() << 8 | onset as u64),
            Choice::Skew { is_ahead, .. } => (4, is_ahead as u64),
            Choice::StaysUnreachable(_) => (5, 0),
            Choice::Crash(_, disk) => (6, disk as u64),
            Choice::Wipe(_) => (7, 0),
            Choice::Join(_) => (8, 0),
            Choice::Wait(None) => (9, 0),
            Choice::Wait(Some(time)) => (9, time.0),
            Choice::ReadFrom(_) => (10, 0),
            Choice::ForwardTo(_) => (11, 0),
            Choice::NoRepair => (12, 0),
            Choice::ConfirmationLost(_) => (13, 0),
            Choice::ReachableAfterRead(_) => (14, 0),
        };
        detail << 8 | kind
    }
}

/// An operation, or the gap before or after one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Phase {
    pub at: Span,
    /// The operation and the node that its client contacts; `None` for a gap.
    pub operation: Option<(Operation, usize)>,
    pub choices: Vec<Choice>,
    /// When the get of the phase's update ends, as measured in an earlier run.
    pub(super) read_ended_at: Option<Span>,
}

impl Phase {
    pub const fn gap(at: Span) -> Phase {
        Phase { at, operation: None, choices: Vec::new(), read_ended_at: None }
    }

    pub(super) const fn operation(at: Span, operation: Operation, via: usize, choices: Vec<Choice>) -> Phase {
        Phase { at, operation: Some((operation, via)), choices, read_ended_at: None }
    }

    /// Returns whether one of the phase's choices takes effect between the get and the put of an update.
    pub(crate) fn is_after_read(&self, choice: Choice) -> bool {
        let Some((operation, _)) = self.operation else { return false };
        match choice {
            Choice::Unreachable { onset, .. } => onset == Onset::AfterRead,
            Choice::ReachableAfterRead(_) | Choice::Crash(..) | Choice::Wipe(_) => true,
            Choice::ConfirmationLost(_) => operation.kind == OpKind::Update,
            _ => false,
        }
    }

    /// Returns the choices in the order of their script steps. A partition is a single step, so only the choice for its
    /// first node is returned.
    ///
    /// A detected outage begins early. In a gap, a join precedes the wait, and the wait precedes the other faults.
    pub(crate) fn ordered_choices(&self) -> Vec<Choice> {
        let mut ordered = Vec::with_capacity(self.choices.len());
        let mut has_cut = false;
        for rank in 0..4 {
            for &choice in &self.choices {
                let choice_rank = match choice {
                    Choice::Unreachable { onset: Onset::Detected | Onset::PastHintWindow, .. } | Choice::Join(_) => 0,
                    Choice::Wait(_) => 1,
                    _ if self.is_after_read(choice) => 3,
                    _ => 2,
                };
                if choice_rank == rank && !(has_cut && choice.is_partition()) {
                    has_cut |= choice.is_partition();
                    ordered.push(choice);
                }
            }
        }
        ordered
    }

    /// Returns the number of faults that `extra` would add. All partitioned nodes together count as one.
    pub(super) fn count_added_faults(&self, extra: &[Choice]) -> u32 {
        let mut faults = 0;
        let mut has_cut = false;
        for choice in extra {
            match choice.fault_kind() {
                Some(FaultKind::Cut) => has_cut = true,
                Some(_) => faults += 1,
                None => {}
            }
        }
        faults + u32::from(has_cut && !self.choices.iter().any(|choice| choice.is_partition()))
    }
}

/// An outage that lasts until the end of an execution.
#[derive(Clone, Copy, Debug)]
pub(super) struct OpenOutage {
    pub node: usize,
    pub kind: OutageKind,
    pub onset: Onset,
    /// The index of the phase in which the outage began.
    pub phase: usize,
}

impl OpenOutage {
    /// Returns the nodes that become reachable when this outage ends. `all` lists the open outages.
    pub(super) fn nodes(self, all: &[OpenOutage]) -> impl Iterator<Item = usize> {
        let is_in_partition =
            move |other: &OpenOutage| other.kind == OutageKind::Partitioned && other.phase == self.phase;
        all.iter()
            .filter(move |other| other.node == self.node || is_in_partition(&self) && is_in_partition(other))
            .map(|other| other.node)
    }
}

/// A sequence of phases on one case.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Execution {
    /// The index among the scope's cases, which determines the key and the clients.
    pub case: usize,
    /// Never empty. Executions that extend another share its earlier phases.
    pub phases: Vec<std::sync::Arc<Phase>>,
    pub faults: u32,
}

impl Execution {
    pub(super) fn new(case: usize, at: Span) -> Execution {
        Execution { case, phases: vec![Phase::gap(at).into()], faults: 0 }
    }

    pub(crate) fn last_phase(&self) -> &Phase {
        &self.phases[self.phases.len() - 1]
    }

    pub fn choices(&self) -> impl Iterator<Item = Choice> {
        self.phases.iter().flat_map(|phase| phase.choices.iter().copied())
    }

    pub fn operations(&self) -> Vec<Operation> {
        self.phases.iter().filter_map(|phase| Some(phase.operation?.0)).collect()
    }

    /// Returns whether more messages were lost than the execution has faults for. `lost` has the ends of each. One
    /// scripted loss drops the messages of all coordinators to a replica.
    pub(super) fn has_excess_losses(&self, lost: &[NodeMask]) -> bool {
        let mut disconnected = 0;
        let mut single_losses = 0;
        for choice in self.choices() {
            match choice {
                Choice::Unreachable { node, kind: OutageKind::Disconnected, .. } => disconnected |= 1 << node,
                Choice::Lost(..) | Choice::ConfirmationLost(_) => single_losses += 1,
                _ => {}
            }
        }
        lost.iter().filter(|ends| *ends & disconnected == 0).count() > single_losses
    }

    /// Returns the session whose update has its put in the given phase: the phase's own operation, or else an update
    /// that this operation interrupts.
    pub(crate) fn updater(&self, phase: usize) -> Option<Session> {
        let (operation, _) = self.phases[phase].operation?;
        if operation.kind == OpKind::Update {
            return Some(operation.client);
        }
        let (previous, _) = self.phases[phase - 1].operation?;
        (previous.next == NextStart::DuringUpdate).then_some(previous.client)
    }

    /// Returns a copy with `choices` added to the last phase.
    pub(super) fn with_choices(&self, choices: &[Choice]) -> Execution {
        let faults = self.faults + self.last_phase().count_added_faults(choices);
        Execution { faults, ..self.with_last_phase(|phase| phase.choices.extend_from_slice(choices)) }
    }

    /// Returns a copy whose last phase is changed in a way that keeps the number of faults.
    pub(super) fn with_last_phase(&self, change: impl FnOnce(&mut Phase)) -> Execution {
        let mut execution = self.clone();
        change(std::sync::Arc::make_mut(&mut execution.phases[self.phases.len() - 1]));
        execution
    }

    pub(super) fn followed_by(&self, phase: Phase) -> Execution {
        let mut execution = self.clone();
        execution.faults += Phase::gap(phase.at).count_added_faults(&phase.choices);
        execution.phases.push(phase.into());
        execution
    }

    /// For an outage of `node` that began in `phase`, returns the phase in which the node becomes reachable again, or
    /// `None` if the outage never ends.
    pub(crate) fn outage_end(&self, phase: usize, node: usize) -> Option<&Phase> {
        let ends = |phase: &&Phase| match phase.operation {
            Some(_) => phase.choices.contains(&Choice::ReachableAfterRead(node)),
            None => !phase.choices.contains(&Choice::StaysUnreachable(node)),
        };
        self.phases[phase..].iter().map(|phase| &**phase).find(ends)
    }

    /// Returns the outages that last until the end of the execution.
    pub(super) fn open_outages(&self) -> Vec<OpenOutage> {
        let mut open = Vec::new();
        for phase in 0..if self.faults == 0 { 0 } else { self.phases.len() } {
            for choice in &self.phases[phase].choices {
                if let Choice::Unreachable { node, kind, onset } = *choice
                    && self.outage_end(phase, node).is_none()
                {
                    open.push(OpenOutage { node, kind, onset, phase });
                }
            }
        }
        open
    }
}
