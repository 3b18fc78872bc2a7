//! Operation statistics for one client group in one window.
//!
//! Every operation updates a tally, so it uses only arrays and histograms: no lookups by name, and no allocation after
//! the first operation of a kind. Quantiles have three significant digits; means and maxima are exact.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::borrow::Cow;

pub use super::durations::DurationStats;
pub(crate) use super::durations::{CensoredDurations, CountStats};
use super::freshness::Freshness;
use super::metrics::{FailureReason, MessageClass, MetricOp, OpClass};
use crate::cluster::observation::{FinishedOperation, MultiGetResult, ResendKind};
use crate::cluster::outcome::UnfinishedOperation;
use crate::kernel::time::SimTime;
use crate::measure::metrics::{LevelName, LevelSide};
use crate::network::leg::TrafficClass;
use crate::protocol::operation::Outcome;
use crate::protocol::policy::ConsistencyLevel;
use crate::staleness::{MISSED_SHOWN, ReadVerdict};
use crate::workload::OpKind;

/// The number of operation kinds.
pub(crate) const KINDS: usize = 4;

/// The `kind` that selects multi-gets in [`Tally::latency`], [`Tally::unfinished`] and [`Tally::started_and_ok`].
pub(super) const MULTI_GET: usize = OpClass::MultiGet.index();
/// The number of failure reasons.
pub(crate) const FAILURES: usize = 4;

// Counts are written by event enum and read by metric enum, so their discriminants must match.
const _: () = {
    assert!(OpKind::Get as usize == MetricOp::Get as usize && OpKind::Put as usize == MetricOp::Put as usize);
    assert!(OpKind::Update as usize == MetricOp::Update as usize);
    assert!(OpKind::Delete as usize == MetricOp::Delete as usize && OpKind::Delete as usize + 1 == KINDS);
    assert!(Outcome::Ok as usize == 0 && Outcome::Timeout as usize == FailureReason::Timeout as usize + 1);
    assert!(Outcome::TooFewReplicas as usize == FailureReason::TooFewReplicas as usize + 1);
    assert!(Outcome::NoCoordinator as usize == FailureReason::NoCoordinator as usize + 1);
    assert!(Outcome::Refused as usize == FailureReason::Refused as usize + 1 && Outcome::Refused as usize == FAILURES);
    assert!(TrafficClass::Foreground as usize == MessageClass::Foreground as usize);
    assert!(TrafficClass::Hint as usize == MessageClass::Hint as usize);
    assert!(TrafficClass::ReadRepair as usize == MessageClass::ReadRepair as usize);
    assert!(TrafficClass::AntiEntropy as usize == MessageClass::AntiEntropy as usize);
    assert!(TrafficClass::Gossip as usize == MessageClass::Gossip as usize);
    assert!(TrafficClass::Transfer as usize == MessageClass::Transfer as usize);
};

/// Latencies for one operation kind and outcome.
#[derive(Clone, Debug, Default)]
pub struct Latencies {
    /// Requests sent on schedule, for which both latencies are equal.
    on_schedule: DurationStats,
    /// Delayed requests, measured from their intended start.
    delayed_from_intended: DurationStats,
    /// Delayed requests, measured from when they were sent.
    delayed_from_sent: DurationStats,
}

impl Latencies {
    #[inline(always)]
    fn record(&mut self, intended_at: SimTime, sent_at: SimTime, ended_at: SimTime) {
        if intended_at == sent_at {
            self.on_schedule.record(ended_at.since(sent_at).0);
        } else {
            self.delayed_from_intended.record(ended_at.since(intended_at).0);
            self.delayed_from_sent.record(ended_at.since(sent_at).0);
        }
    }

    fn add(&mut self, other: &Latencies) {
        self.on_schedule.add(&other.on_schedule);
        self.delayed_from_intended.add(&other.delayed_from_intended);
        self.delayed_from_sent.add(&other.delayed_from_sent);
    }

    /// Returns the two distributions that together give latency from the intended start, or from sending.
    fn distributions(&self, from_sent: bool) -> [&DurationStats; 2] {
        [&self.on_schedule, if from_sent { &self.delayed_from_sent } else { &self.delayed_from_intended }]
    }
}

/// Statistics for one operation kind.
#[derive(Clone, Debug, Default)]
pub struct OperationStats {
    pub started: u64,
    /// Operations that succeeded.
    pub ok: u64,
    pub failed: [u64; FAILURES],
    /// Operations with neither a response nor a timeout when the run ended: `[whole operations, update parts]`.
    pub unfinished: [u64; 2],
    /// Indexed by whole operation or update part, then by success or failure.
    pub latency: [[Latencies; 2]; 2],
}

impl OperationStats {
    pub fn failures(&self) -> u64 {
        self.failed.iter().sum()
    }

    fn add(&mut self, other: &OperationStats) {
        self.started += other.started;
        self.ok += other.ok;
        for (total, addend) in self.unfinished.iter_mut().zip(&other.unfinished) {
            *total += addend;
        }
        for (total, addend) in self.failed.iter_mut().zip(&other.failed) {
            *total += addend;
        }
        let latencies = self.latency.iter_mut().flatten().zip(other.latency.iter().flatten());
        for (total, addend) in latencies {
            total.add(addend);
        }
    }
}

/// An operation that succeeded or failed, as recorded in a tally.
#[derive(Clone, Copy, Debug)]
pub struct EndedOperation {
    pub kind: OpKind,
    pub outcome: Outcome,
    /// Whether this is part of an update, which is reported separately.
    pub part: bool,
    /// The scheduled start time.
    pub intended_at: SimTime,
    /// The actual send time.
    pub sent_at: SimTime,
    pub ended_at: SimTime,
    /// The session's index within the run.
    pub session: usize,
}

impl EndedOperation {
    #[inline(always)]
    pub(super) fn from_finished(finished: &FinishedOperation<'_>) -> EndedOperation {
        let &FinishedOperation { kind, outcome, part, intended_at, sent_at, ended_at, session, .. } = finished;
        EndedOperation { kind, outcome, part, intended_at, sent_at, ended_at, session: session.index() }
    }
}

/// A successful read, as recorded in a tally.
#[derive(Clone, Copy, Debug)]
pub(super) struct SuccessfulRead {
    pub verdict: ReadVerdict,
    /// Whether this read is part of an update.
    is_part: bool,
    sent_at: SimTime,
    siblings: u64,
    bytes: u64,
}

impl SuccessfulRead {
    #[inline(always)]
    pub(super) fn from_finished(finished: &FinishedOperation<'_>, verdict: &ReadVerdict) -> SuccessfulRead {
        let bytes = finished.read.iter().map(|version| u64::from(version.size())).sum();
        let is_part = finished.part;
        let siblings = finished.read.len() as u64;
        SuccessfulRead { verdict: *verdict, is_part, sent_at: finished.sent_at, siblings, bytes }
    }
}

/// How often policies chose each consistency level, for reads and writes. Allocated on first use, so runs without a
/// policy use no memory for it.
#[derive(Clone, Debug, Default)]
pub struct LevelCounts(Option<Box<[[u64; LevelName::ALL.len()]; 2]>>);

impl LevelCounts {
    #[cold]
    pub(super) fn record(&mut self, is_write: bool, level: ConsistencyLevel) {
        self.0.get_or_insert_default()[usize::from(is_write)][LevelName::from_level(level) as usize] += 1;
    }

    fn add(&mut self, other: &LevelCounts) {
        let Some(other) = &other.0 else { return };
        let sums = self.0.get_or_insert_default().as_flattened_mut();
        for (sum, other) in sums.iter_mut().zip(other.as_flattened()) {
            *sum += other;
        }
    }

    pub(super) fn count_and_total(&self, side: LevelSide, level: LevelName) -> [u64; 2] {
        self.0
            .as_ref()
            .map_or([0; 2], |counts| [counts[side as usize][level as usize], counts[side as usize].iter().sum()])
    }
}

/// Multi-get statistics.
#[derive(Clone, Debug, Default)]
struct MultiGets {
    /// `[successes, failures]`.
    latency: [DurationStats; 2],
    unfinished: u64,
}

impl MultiGets {
    fn add(&mut self, other: &MultiGets) {
        for (total, addend) in self.latency.iter_mut().zip(&other.latency) {
            total.add(addend);
        }
        self.unfinished += other.unfinished;
    }

    fn latency(&self, outcome: Option<usize>) -> Cow<'_, DurationStats> {
        let mut merged = Cow::Borrowed(&self.latency[outcome.unwrap_or(0)]);
        if outcome.is_none() && self.latency[1].count() > 0 {
            merged.to_mut().add(&self.latency[1]);
        }
        merged
    }

    fn started_and_ok(&self) -> [u64; 2] {
        let [ok, failed] = &self.latency;
        [ok.count() + failed.count() + self.unfinished, ok.count()]
    }
}

/// Retry and hedge counts.
#[derive(Clone, Debug, Default)]
pub struct Resends {
    /// Retries plus hedges by kind, with `ops` last. Resends of an update's parts also count for the update.
    pub further: [u64; KINDS + 1],
    pub hedges: u64,
    pub hedges_won: u64,
    pub denied: u64,
}

impl Resends {
    pub fn record(&mut self, kind: OpKind, is_part: bool, resend: ResendKind) {
        match resend {
            ResendKind::Retry { .. } | ResendKind::Hedge => {
                self.further[kind as usize] += 1;
                self.further[OpKind::Update as usize] += u64::from(is_part);
                self.further[KINDS] += 1;
                self.hedges += u64::from(resend == ResendKind::Hedge);
            }
            ResendKind::HedgeWon => self.hedges_won += 1,
            ResendKind::Denied => self.denied += 1,
        }
    }

    /// Records an update restart. Its new get and put count as operations, not as retries of the old ones.
    pub(super) fn record_restart(&mut self) {
        self.further[OpKind::Update as usize] += 1;
        self.further[KINDS] += 1;
    }

    fn add(&mut self, other: &Resends) {
        for (total, addend) in self.further.iter_mut().zip(other.further) {
            *total += addend;
        }
        self.hedges += other.hedges;
        self.hedges_won += other.hedges_won;
        self.denied += other.denied;
    }
}

/// Net successes crossing into a window: those that only ended in it, minus those that only began in it.
#[derive(Clone, Debug, Default)]
pub(super) struct BoundaryCrossings {
    /// Indexed by kind, with `ops` last.
    ok: [i64; KINDS + 1],
    /// Stale reads: `[all, update parts]`.
    stale: [i64; 2],
    /// Operations counted in `during` that arrived before it opened; by kind, with `ops` last.
    pub early_arrivals: [u64; KINDS + 1],
    /// `[operations, successful reads]` that ran in `before` but do not count there. Positive in that window, and
    /// negative in `during` if they count there.
    pub reassigned: [i64; 2],
}

impl BoundaryCrossings {
    /// Records a success crossing into (`delta` = 1) or out of (-1) the window.
    pub(super) fn record(&mut self, finished: &FinishedOperation<'_>, delta: i64) {
        self.record_ended(&EndedOperation::from_finished(finished), delta);
        let verdict = if finished.kind == OpKind::Get { finished.verdict } else { None };
        if let Some(verdict) = verdict {
            self.record_read(&SuccessfulRead::from_finished(finished, verdict), delta);
        }
    }

    pub(super) fn record_ended(&mut self, ended: &EndedOperation, delta: i64) {
        if ended.outcome == Outcome::Ok {
            self.ok[ended.kind as usize] += delta;
            self.ok[KINDS] += delta * i64::from(!ended.part);
        }
    }

    pub(super) fn record_read(&mut self, read: &SuccessfulRead, delta: i64) {
        if read.verdict.is_stale() {
            self.stale[0] += delta;
            self.stale[1] += delta * i64::from(read.is_part);
        }
    }

    pub(super) fn record_early_arrival(&mut self, kind: OpKind, is_part: bool) {
        self.early_arrivals[kind as usize] += 1;
        self.early_arrivals[KINDS] += u64::from(!is_part);
    }

    fn add(&mut self, other: &BoundaryCrossings) {
        for (total, addend) in self.ok.iter_mut().zip(other.ok) {
            *total += addend;
        }
        for (total, addend) in self.stale.iter_mut().zip(other.stale) {
            *total += addend;
        }
        for (total, addend) in self.early_arrivals.iter_mut().zip(other.early_arrivals) {
            *total += addend;
        }
        for (total, addend) in self.reassigned.iter_mut().zip(other.reassigned) {
            *total += addend;
        }
    }
}

type SessionCounts = [[u32; 2]; KINDS + 1];

/// Operation statistics for one group in one window.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    /// Indexed by kind.
    pub kinds: [OperationStats; KINDS],
    /// `[started, ok]` update parts, by kind. Also included in `kinds`.
    pub parts: [[u64; 2]; KINDS],
    /// Failed update parts, by kind and reason.
    pub part_failures: [[u64; FAILURES]; KINDS],
    /// `[started, ok]` by session and kind, with `ops` last.
    pub sessions: Vec<SessionCounts>,
    /// The session index of `sessions[0]`. Each scripted client has a tally, so starting at 0 would take quadratic
    /// memory.
    pub first_session: usize,
    /// Successful reads that missed an acknowledged write.
    pub stale: u64,
    /// Stale reads that may have missed more writes than are tracked.
    pub stale_cut: u64,
    /// Versions missed per successful read.
    pub missed: CountStats,
    /// The age in nanoseconds of each stale read's oldest missed write, since its acknowledgement.
    pub stale_age: DurationStats,
    /// The age in nanoseconds of the K-th oldest missed write, since its acknowledgement, at index K − 1.
    pub missed_age: [DurationStats; MISSED_SHOWN],
    /// Versions returned per successful read.
    pub siblings: CountStats,
    pub sibling_bytes: DurationStats,
    /// Clock entries per written version.
    pub clock_entries: CountStats,
    /// Read freshness by delay.
    pub freshness: Freshness,
    pub resends: Resends,
    pub levels: LevelCounts,
    pub(super) crossings: BoundaryCrossings,
    multi_gets: Option<Box<MultiGets>>,
    /// The stale reads that are parts of updates.
    stale_parts: u64,
    /// A separate tally of the `stale_cut` reads, whose ages and missed versions are only lower bounds.
    pub(super) truncated_reads: Option<Box<Tally>>,
}

impl Tally {
    /// Records the start of an operation.
    #[inline]
    pub fn started(&mut self, kind: usize, part: bool) {
        self.kinds[kind].started += 1;
        self.parts[kind][0] += u64::from(part);
    }

    /// Counts an operation for its session, and returns the session's index in `sessions`.
    #[inline(always)]
    fn count_session_operation(&mut self, session: usize, kind: usize, part: bool) -> usize {
        if session.wrapping_sub(self.first_session) >= self.sessions.len() {
            self.grow_sessions(session);
        }
        let index = session - self.first_session;
        let counts = &mut self.sessions[index];
        counts[kind][0] += 1;
        counts[KINDS][0] += u32::from(!part);
        index
    }

    /// Extends `sessions` to include `session`. Doubles when growing downwards, so that shifting is rare.
    #[cold]
    fn grow_sessions(&mut self, session: usize) {
        const EMPTY: SessionCounts = [[0; 2]; KINDS + 1];
        if self.sessions.is_empty() {
            self.first_session = session;
        }
        if session < self.first_session {
            let first = session.min(self.first_session.saturating_sub(self.sessions.len()));
            self.sessions.splice(..0, std::iter::repeat_n(EMPTY, self.first_session - first));
            self.first_session = first;
        }
        self.sessions.resize(self.sessions.len().max(session + 1 - self.first_session), EMPTY);
    }

    /// Records an operation still unfinished when the run ended.
    pub fn never_ended(&mut self, op: &UnfinishedOperation) {
        let kind = op.kind as usize;
        if !op.has_started {
            self.started(kind, op.is_part);
        }
        self.kinds[kind].unfinished[usize::from(op.is_part)] += 1;
        self.count_session_operation(op.session.index(), kind, op.is_part);
    }

    /// Records the end of an operation.
    #[inline(always)]
    pub fn ended(&mut self, entry: &EndedOperation) {
        let kind = entry.kind as usize;
        let index = self.count_session_operation(entry.session, kind, entry.part);
        let session = &mut self.sessions[index];
        let operations = &mut self.kinds[kind];
        // Failure reasons follow the order of `Outcome`, after `Ok`.
        let failed = (entry.outcome as usize).checked_sub(1);
        match failed {
            None => {
                operations.ok += 1;
                self.parts[kind][1] += u64::from(entry.part);
                session[kind][1] += 1;
                session[KINDS][1] += u32::from(!entry.part);
            }
            Some(reason) => {
                operations.failed[reason] += 1;
                self.part_failures[kind][reason] += u64::from(entry.part);
            }
        }
        let outcome = usize::from(failed.is_some());
        let latency = &mut operations.latency[usize::from(entry.part)][outcome];
        latency.record(entry.intended_at, entry.sent_at, entry.ended_at);
    }

    #[inline(never)]
    pub(super) fn record_multi_get(&mut self, end: &MultiGetResult) {
        let multi_gets = self.multi_gets.get_or_insert_default();
        match end.outcome {
            Some(outcome) => multi_gets.latency[usize::from(outcome != Outcome::Ok)].record(end.latency.0),
            None => multi_gets.unfinished += 1,
        }
    }

    /// Records all statistics for a finished operation. For windows, the recorder does this in batches instead.
    pub(super) fn record_finished(&mut self, finished: &FinishedOperation<'_>) {
        let entry = EndedOperation::from_finished(finished);
        self.ended(&entry);
        if let Some(kind) = finished.never_tried {
            self.started(kind as usize, entry.part);
            self.ended(&EndedOperation { kind, ..entry });
        }
        match (finished.outcome, finished.kind, finished.verdict, finished.written) {
            (Outcome::Ok, OpKind::Get, Some(verdict), _) => {
                self.record_read(&SuccessfulRead::from_finished(finished, verdict))
            }
            (Outcome::Ok, OpKind::Put | OpKind::Delete, _, Some(version)) => {
                self.clock_entries.record(version.clock().len() as u64);
            }
            _ => {}
        }
    }

    /// Records a successful read that returned `bytes` bytes.
    pub fn read(&mut self, finished: &FinishedOperation<'_>, verdict: &ReadVerdict, bytes: u64) {
        self.record_read(&SuccessfulRead { bytes, ..SuccessfulRead::from_finished(finished, verdict) });
    }

    #[inline(always)]
    pub(super) fn record_read(&mut self, read: &SuccessfulRead) {
        let &SuccessfulRead { ref verdict, is_part, sent_at, siblings, bytes } = read;
        if let Some(acked_at) = verdict.newest_ack {
            self.freshness.record(sent_at.since(acked_at), acked_at, verdict.shows_newest);
        }
        self.missed.record(u64::from(verdict.missed));
        self.siblings.record(siblings);
        self.sibling_bytes.record(bytes);
        if verdict.is_stale() {
            self.stale += 1;
            self.stale_parts += u64::from(is_part);
            if verdict.is_cut {
                self.record_truncated_read(read);
            }
            self.stale_age.record(verdict.age(sent_at).0);
            let tracked = (verdict.missed as usize).min(MISSED_SHOWN);
            for (acked_at, stats) in verdict.oldest_missed[..tracked].iter().zip(&mut self.missed_age) {
                stats.record(sent_at.since(*acked_at).0);
            }
        }
    }

    #[cold]
    #[inline(never)]
    fn record_truncated_read(&mut self, read: &SuccessfulRead) {
        self.stale_cut += 1;
        let verdict = ReadVerdict { is_cut: false, ..read.verdict };
        self.truncated_reads.get_or_insert_default().record_read(&SuccessfulRead { verdict, ..*read });
    }

    /// Merges another tally. Session indices are run-wide, so counts are added per session.
    pub fn add(&mut self, other: &Tally) {
        for (total, addend) in self.kinds.iter_mut().zip(&other.kinds) {
            total.add(addend);
        }
        for (total, addend) in self.parts.iter_mut().flatten().zip(other.parts.iter().flatten()) {
            *total += addend;
        }
        for (total, addend) in self.part_failures.iter_mut().flatten().zip(other.part_failures.iter().flatten()) {
            *total += addend;
        }
        if let Some(last) = other.sessions.len().checked_sub(1) {
            self.grow_sessions(other.first_session);
            self.grow_sessions(other.first_session + last);
        }
        let skipped = other.first_session.saturating_sub(self.first_session);
        for (total, addend) in self.sessions.iter_mut().skip(skipped).zip(&other.sessions) {
            for (total, addend) in total.iter_mut().flatten().zip(addend.iter().flatten()) {
                *total += addend;
            }
        }
        self.stale += other.stale;
        self.stale_cut += other.stale_cut;
        self.stale_parts += other.stale_parts;
        if let Some(addend) = &other.truncated_reads {
            self.truncated_reads.get_or_insert_default().add(addend);
        }
        self.missed.add(&other.missed);
        self.stale_age.add(&other.stale_age);
        for (total, addend) in self.missed_age.iter_mut().zip(&other.missed_age) {
            total.add(addend);
        }
        self.siblings.add(&other.siblings);
        self.sibling_bytes.add(&other.sibling_bytes);
        self.clock_entries.add(&other.clock_entries);
        self.freshness.add(&other.freshness);
        self.resends.add(&other.resends);
        self.levels.add(&other.levels);
        self.crossings.add(&other.crossings);
        if let Some(addend) = &other.multi_gets {
            self.multi_gets.get_or_insert_default().add(addend);
        }
    }

    /// Returns the latencies of one kind. [`KINDS`] selects `ops`: all kinds, excluding update parts, which their
    /// updates already include. `outcome` is 0 for successes, 1 for failures, or `None` for both.
    pub fn latency(&self, kind: usize, outcome: Option<usize>, from_sent: bool) -> Cow<'_, DurationStats> {
        if kind == MULTI_GET {
            return self.multi_gets.as_ref().map(|multi_gets| multi_gets.latency(outcome)).unwrap_or_default();
        }
        let mut merged: Cow<DurationStats> = Cow::Owned(DurationStats::default());
        for (index, operations) in self.kinds.iter().enumerate() {
            let parts = match kind {
                KINDS => &operations.latency[..1],
                kind if kind == index => &operations.latency[..],
                _ => continue,
            };
            let outcomes = parts.iter().flat_map(|outcomes| outcomes.iter().enumerate());
            let wanted = outcomes.filter(|(index, _)| outcome.is_none_or(|wanted| wanted == *index));
            // Usually only one is non-empty, and needs no copy.
            for stats in
                wanted.flat_map(|(_, latency)| latency.distributions(from_sent)).filter(|stats| stats.count() > 0)
            {
                if merged.count() == 0 {
                    merged = Cow::Borrowed(stats);
                } else {
                    merged.to_mut().add(stats);
                }
            }
        }
        merged
    }

    /// Returns `[ended, ok]` counts for one kind. [`KINDS`] selects `ops`.
    pub(crate) fn ended_and_ok(&self, kind: usize) -> [u64; 2] {
        if kind < KINDS {
            return [self.kinds[kind].ok + self.kinds[kind].failures(), self.kinds[kind].ok];
        }
        (0..KINDS).fold([0; 2], |[ended, ok], kind| {
            let ended_parts = self.parts[kind][1] + self.part_failures[kind].iter().sum::<u64>();
            let [kind_ended, kind_ok] = self.ended_and_ok(kind);
            [ended + kind_ended - ended_parts, ok + kind_ok - self.parts[kind][1]]
        })
    }

    /// Counts operations that succeeded within the window, regardless of when they began. [`KINDS`] selects `ops`.
    pub(super) fn completed_in_window(&self, kind: usize) -> u64 {
        self.ended_and_ok(kind)[1].saturating_add_signed(self.crossings.ok[kind])
    }

    /// Counts stale gets completed within the window. [`KINDS`] excludes update parts.
    pub(super) fn stale_completed_in_window(&self, kind: usize) -> u64 {
        let [all, parts] = self.crossings.stale;
        let parts = if kind == KINDS { self.stale_parts.saturating_add_signed(parts) } else { 0 };
        self.stale.saturating_add_signed(all).saturating_sub(parts)
    }

    /// Counts operations that never ended. [`KINDS`] selects `ops`.
    pub fn unfinished(&self, kind: usize) -> u64 {
        match self.kinds.get(kind) {
            Some(operations) => operations.unfinished.iter().sum(),
            None if kind == MULTI_GET => self.multi_gets.as_ref().map_or(0, |multi_gets| multi_gets.unfinished),
            None => self.kinds.iter().map(|operations| operations.unfinished[0]).sum(),
        }
    }

    /// Returns `[started, ok]` counts for one kind. [`KINDS`] selects `ops`.
    pub fn started_and_ok(&self, kind: usize) -> [u64; 2] {
        if kind < KINDS {
            return [self.kinds[kind].started, self.kinds[kind].ok];
        }
        if kind == MULTI_GET {
            return self.multi_gets.as_ref().map_or([0; 2], |multi_gets| multi_gets.started_and_ok());
        }
        let kinds = self.kinds.iter().zip(&self.parts);
        kinds.fold([0; 2], |[started, ok], (operations, parts)| {
            [started + operations.started - parts[0], ok + operations.ok - parts[1]]
        })
    }

    /// Returns the lowest success rate of any session that started such an operation, or `None` if none did. [`KINDS`]
    /// selects `ops`.
    pub(crate) fn worst_session(&self, kind: usize) -> Option<f64> {
        let counts = self.sessions.iter().map(|kinds| kinds[kind]).filter(|[started, _]| *started > 0);
        counts.map(|[started, ok]| f64::from(ok) / f64::from(started)).reduce(f64::min)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measure::histogram::LARGEST;

    fn entry(kind: OpKind, outcome: Outcome, part: bool, ms: u64) -> EndedOperation {
        EndedOperation {
            kind,
            outcome,
            part,
            intended_at: SimTime(0),
            sent_at: SimTime(0),
            ended_at: SimTime(ms * 1_000_000),
            session: 0,
        }
    }

    #[test]
    fn counts_by_kind_reason_and_session() {
        let mut tally = Tally::default();
        for (outcome, ms) in [(Outcome::Ok, 2), (Outcome::Ok, 4), (Outcome::Timeout, 1_000)] {
            tally.started(0, false);
            tally.ended(&entry(OpKind::Get, outcome, false, ms));
        }
        let gets = &tally.kinds[0];
        assert_eq!((gets.started, gets.ok, gets.failed), (3, 2, [1, 0, 0, 0]));
        tally.started(0, false);
        assert_eq!(tally.ended_and_ok(0), [3, 2], "the fourth is in flight");
        let latency = tally.latency(0, None, false);
        assert_eq!((latency.count(), latency.max()), (3, 1_000_000_000));
        assert!((latency.mean() - 1.006e9 / 3.0).abs() < 1.0, "the mean is exact");
        let median = latency.quantile(0.5) as f64;
        assert!((median / 4e6 - 1.0).abs() < 1e-3, "{median}");
        assert_eq!(tally.worst_session(0), Some(2.0 / 3.0));
        assert_eq!(tally.worst_session(1), None);
    }

    #[test]
    fn allocates_only_near_recorded_sessions() {
        let tally_from = |outcomes: &[(usize, Outcome)]| {
            let mut tally = Tally::default();
            for &(session, outcome) in outcomes {
                tally.ended(&EndedOperation { session, ..entry(OpKind::Get, outcome, false, 1) });
            }
            tally
        };
        let mut tally = tally_from(&[(9_002, Outcome::Ok), (9_000, Outcome::Timeout), (9_003, Outcome::Ok)]);
        assert!(tally.sessions.len() < 10);
        tally.add(&tally_from(&[(9_000, Outcome::Ok), (7, Outcome::Ok)]));
        assert_eq!(tally.worst_session(0), Some(0.5));
    }

    #[test]
    fn delayed_send_separates_intended_and_sent_latency() {
        let mut tally = Tally::default();
        tally.ended(&EndedOperation {
            sent_at: SimTime(600),
            ended_at: SimTime(1_000),
            ..entry(OpKind::Put, Outcome::Ok, false, 0)
        });
        assert_eq!((tally.latency(1, None, false).max(), tally.latency(1, Some(0), true).max()), (1_000, 400));
    }

    #[test]
    fn out_of_range_values_saturate_only_in_quantiles() {
        let mut stats = DurationStats::<11>::default();
        stats.record(3 * LARGEST);
        assert_eq!((stats.count(), stats.max()), (1, 3 * LARGEST));
        assert!(stats.quantile(0.5) >= LARGEST);
    }
}
