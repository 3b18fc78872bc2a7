//! The results of a run that need no observer.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::ids::{GroupId, NodeId, SessionId};
use crate::kernel::time::{SimTime, Span};
use crate::protocol::admin::Admin;
use crate::protocol::operation::Outcome;
use crate::protocol::stats::Stats;
use crate::workload::OpKind;

/// The result of a step with an operation or an expectation.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct StepResult {
    pub step: u32,
    /// The outcome of the operation; `None` for inspections.
    pub outcome: Option<Outcome>,
    /// The values that were read, or what an inspection without an expectation has found, as texts.
    pub values: Vec<String>,
    pub latency: Option<Span>,
    pub coordinator: Option<NodeId>,
    /// Whether the read missed an acknowledged write.
    pub stale: Option<bool>,
    /// The deviations from the expectation, in sentences; `None` without an expectation.
    pub broken: Option<Vec<String>>,
}

/// The result of a fault.
#[derive(Clone, PartialEq, Debug)]
pub struct FaultResult {
    pub step: u32,
    pub from: SimTime,
    /// When it ended, if before the end of the run.
    pub to: Option<SimTime>,
    /// How often it took effect.
    pub hits: u64,
}

/// The recovery from a fault or a change of the members.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RecoveryResult {
    pub step: u32,
    /// When the step was over.
    pub from: SimTime,
    /// When its nodes were trusted again and no hint for it was left, if before the end of the run.
    pub to: Option<SimTime>,
}

/// The result of a membership change.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct MoveResult {
    pub step: u32,
    /// When it was announced.
    pub from: SimTime,
    /// When all copies were in place.
    pub to: Option<SimTime>,
    /// Copies (keys times replicas) that had to move.
    pub had_to_move: u64,
    /// All copies (keys times N).
    pub copies: u64,
    /// Nodes that received or gave up a range, and had not in a change that was complete before.
    pub nodes_affected: u64,
}

/// An operation, or a part of an update, that had neither an answer nor a timeout when the run ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct UnfinishedOperation {
    pub kind: OpKind,
    /// Whether it is a part of an update, which is listed as a whole as well.
    pub is_part: bool,
    /// Whether observers saw it start. Otherwise it waited for an earlier part, or for its group's lock.
    pub has_started: bool,
    pub group: GroupId,
    pub session: SessionId,
    /// A bit for each window that was open when it was due.
    pub windows: u64,
}

/// The results of a run.
#[derive(Clone, PartialEq, Debug)]
pub struct RunEnd {
    /// The hash of all events.
    pub digest: u128,
    /// Checkpoints: number of events and digest.
    pub checkpoints: Vec<(u64, u128)>,
    /// The number of events.
    pub events: u64,
    pub ended_at: SimTime,
    /// When clients stopped; `None` without a duration.
    pub load_ended_at: Option<SimTime>,
    /// Steps, in the order of the script.
    pub steps: Vec<StepResult>,
    /// Faults, in the order in which they began.
    pub faults: Vec<FaultResult>,
    pub moves: Vec<MoveResult>,
    /// In the order in which their steps ended.
    pub recoveries: Vec<RecoveryResult>,
    /// Indexed by node.
    pub nodes: Vec<Stats>,
    /// How often ring-aware clients refreshed a stale ring.
    pub redirects: u64,
    /// Keys each node holds at the end.
    pub stored_keys: Vec<u64>,
    /// Hints not delivered at the end.
    pub hints_pending: u64,
    /// Groups of running members whose views agree, at the end.
    pub split_rings: u64,
    /// Share of pairs of running members whose views agree, at the end.
    pub agreement_end: f64,
    /// Rounds of gossip and time from the last change until all views were equal, if they ever were.
    pub gossip_convergence: Option<(u64, Span)>,
    pub notices: Vec<String>,
    pub unfinished: Vec<UnfinishedOperation>,
    /// The changes of the membership that have come into force, in the order in which they were announced.
    pub changes: Vec<Admin>,
    /// N and the copies of each region at the end, if a step has changed them.
    pub copies: Option<(u8, Vec<u32>)>,
}
