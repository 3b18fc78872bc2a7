//! The results that every run produces, with or without observers.

#![allow(missing_docs, reason = "self-explanatory fields and variants are not documented")]

use std::collections::BTreeMap;

use crate::kernel::ids::{GroupId, KeyId, NodeId, OpId, SessionId};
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
    /// The formatted values that were read, or the state found by an inspection that has no expectation.
    pub values: Vec<String>,
    pub latency: Option<Span>,
    pub coordinator: Option<NodeId>,
    /// Whether the read missed an acknowledged write.
    pub stale: Option<bool>,
    /// A message for each deviation from the expectation; `None` if the step has no expectation.
    pub broken: Option<Vec<String>>,
}

/// When a fault was active, and how often it took effect.
#[derive(Clone, PartialEq, Debug)]
pub struct FaultResult {
    pub step: u32,
    pub from: SimTime,
    /// When the fault ended; `None` if it lasted to the end of the run.
    pub to: Option<SimTime>,
    /// How often the fault took effect, for example by dropping a message or failing a disk access.
    pub hits: u64,
}

/// The time that the cluster took to recover from a fault or a membership change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RecoveryResult {
    pub step: u32,
    /// When the fault or membership change ended, and the recovery began.
    pub from: SimTime,
    /// When the affected nodes were trusted again and no hint caused by the step was left; `None` if the run ended
    /// first.
    pub to: Option<SimTime>,
}

/// The result of a membership change.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct MembershipChangeResult {
    pub step: u32,
    /// When the membership change was announced.
    pub from: SimTime,
    /// When all data had reached its new replicas, or the change was cancelled; `None` if the change failed or the
    /// run ended first.
    pub to: Option<SimTime>,
    /// The number of key replicas that had to move to another node.
    pub had_to_move: u64,
    /// The total number of key replicas in the cluster: keys times N.
    pub copies: u64,
    /// The number of nodes that received or gave up a range, without the nodes already counted for an earlier change.
    pub nodes_affected: u64,
}

/// An operation, or a part of an update, that had neither received a response nor timed out when the run ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct UnfinishedOperation {
    pub kind: OpKind,
    /// Whether this is the get or put within an update. The whole update is listed separately as well.
    pub is_part: bool,
    /// Whether observers saw the operation start. Otherwise it was still waiting for the preceding get or put, or for
    /// its group's lock.
    pub has_started: bool,
    pub group: GroupId,
    pub session: SessionId,
    /// A bit mask of the measurement windows that were open when the operation was due.
    pub windows: u64,
}

/// The period in which a group of clients was active.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct GroupActivity {
    pub from: SimTime,
    /// The end of the period in which operations arrived.
    pub offered_until: SimTime,
    /// The end of the period in which operations arrived or were in progress; `SimTime::MAX` if some never ended.
    pub to: SimTime,
    /// The number of operations that waited for an earlier operation of their session or group, and their total wait
    /// time.
    pub lock_waits: (u64, Span),
}

/// The time of a property violation, and the keys, nodes and operations involved.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct ViolationSite {
    /// `None` if the violation was found in the final state.
    pub at: Option<SimTime>,
    pub keys: Vec<KeyId>,
    pub nodes: Vec<NodeId>,
    pub operation: Option<OpId>,
    /// The write that was lost, missed or resurrected, or that a node has stored or acknowledged too early.
    pub write: Option<OpId>,
    /// A description of the violation, without its time.
    pub description: Option<String>,
}

/// The results of a run.
#[derive(Clone, PartialEq, Debug)]
pub struct RunOutcome {
    /// The hash of all events.
    pub digest: u128,
    /// Intermediate digests, as (number of events, digest), which show where two runs diverge.
    pub checkpoints: Vec<(u64, u128)>,
    /// The number of events that were simulated.
    pub events: u64,
    pub ended_at: SimTime,
    /// When clients stopped; `None` without a duration.
    pub load_ended_at: Option<SimTime>,
    /// The active period of each client group, excluding scripted clients.
    pub activities: Vec<GroupActivity>,
    /// The results of the script's operations and inspections, in the order in which they finished.
    pub steps: Vec<StepResult>,
    /// The steps of a short script, in the order in which they began.
    pub transcript: Vec<super::transcript::TranscriptEntry>,
    /// The results of the faults, in the order in which the faults began.
    pub faults: Vec<FaultResult>,
    pub moves: Vec<MembershipChangeResult>,
    /// The steps whose membership changes failed. Their entries in `moves` have no end time, although no data is still
    /// moving.
    pub failed_changes: Vec<u32>,
    /// The joins among `failed_changes`.
    pub failed_joins: Vec<u32>,
    /// The `leave` steps whose node counted as down.
    pub removals: Vec<u32>,
    /// The crash steps that should have ended, but whose node found no peer when it restarted.
    pub failed_starts: Vec<u32>,
    /// The recoveries from faults and membership changes, in the order in which the recoveries began.
    pub recoveries: Vec<RecoveryResult>,
    /// The final statistics of each node, indexed by node.
    pub nodes: Vec<Stats>,
    /// How often ring-aware clients refreshed a stale ring.
    pub redirects: u64,
    /// The number of keys that each node stores at the end.
    pub stored_keys: Vec<u64>,
    /// The number of hints that are still undelivered at the end.
    pub hints_pending: u64,
    /// The number of distinct membership views among the running members at the end.
    pub split_rings: u64,
    /// The fraction of pairs of running members that have the same membership view at the end.
    pub agreement_end: f64,
    /// The lowest agreement that persisted for a non-zero time.
    pub agreement_min: f64,
    /// The fraction of running members that know all announced changes at the end.
    pub informed_end: f64,
    /// The number of gossip rounds and the time from the last membership change until all running members knew all
    /// changes; `None` if there was no change or some still do not.
    pub gossip_convergence: Option<(u64, Span)>,
    pub notices: Vec<super::notice::Notice>,
    /// The first violation of each property, keyed by property name. Filled in afterwards, if the checker observed the
    /// run.
    pub violations: BTreeMap<&'static str, ViolationSite>,
    pub unfinished: Vec<UnfinishedOperation>,
    /// The intended start time of each operation in `unfinished`.
    pub unfinished_due_at: Vec<SimTime>,
    /// The membership changes that took effect, in the order in which they were announced.
    pub changes: Vec<Admin>,
    /// The final replication factor N and the factor of each region, if a step has changed them.
    pub copies: Option<(u8, Vec<u32>)>,
}
