//! What went wrong for clients in the runs of a check, whether or not anything asserts that it must not.
//!
//! A weak configuration guarantees little, so few of its properties are asserted and all of them pass. Its harms are
//! therefore counted from the metrics.

use std::collections::{BTreeMap, BTreeSet};

use super::causes::{Cause, Causes, Circumstances};
use super::faults::{TriedFaults, fault_of};
use crate::campaign::play::RunResult;
use crate::check::assumptions::Threat;
use crate::check::{Finding, Property};
use crate::cluster::config::RunConfig;
use crate::kernel::time::Span;
use crate::measure::judged::Judged;
use crate::measure::metrics::{FailureReason, LossCause, MetricOp, SessionGuarantee};
use crate::measure::wording::share;
use crate::measure::{Measured, Metric, Scope};
use crate::protocol::marks::Mark;
use crate::scenario::spec::{Action, Spec};
use crate::scenario::swarm::{FaultKind, SETTLE};

/// What can go wrong in a cluster, as a check reports it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum CheckHarmKind {
    /// Acknowledged writes that no node holds at the end.
    LostWrites,
    /// Values from before the run that no node holds at the end, although no write replaced them.
    LostInitialValues,
    /// Acknowledged writes that only crashed or paused nodes hold at the end.
    UnreachableWrites,
    /// Reads that miss a write that was acknowledged before they began.
    StaleReads,
    /// Reads that miss an acknowledged write of their own session.
    OwnWritesMissed,
    /// Deleted keys and removed items that are there again.
    ReturningDeletes,
    /// Keys whose replicas differ at the end, after time to recover.
    Divergence,
    /// Operations that failed or never ended.
    FailedOperations,
}

use CheckHarmKind::*;

impl CheckHarmKind {
    /// The kinds of which a check also says that it has seen none. The others are special cases of lost writes.
    pub(crate) const USUAL: [CheckHarmKind; 6] =
        [LostWrites, StaleReads, OwnWritesMissed, ReturningDeletes, Divergence, FailedOperations];

    /// Its name in JSON.
    pub const fn key(self) -> &'static str {
        match self {
            LostWrites => "lost_writes",
            LostInitialValues => "lost_initial_values",
            UnreachableWrites => "unreachable_writes",
            StaleReads => "stale_reads",
            OwnWritesMissed => "own_writes_missed",
            ReturningDeletes => "returning_deletes",
            Divergence => "divergence",
            FailedOperations => "failed_operations",
        }
    }

    /// Its name in sentences.
    pub const fn words(self) -> &'static str {
        match self {
            LostWrites => "lost writes",
            LostInitialValues => "lost initial values",
            UnreachableWrites => "unreachable writes",
            StaleReads => "stale reads",
            OwnWritesMissed => "own writes missed",
            ReturningDeletes => "deletes that return",
            Divergence => "replicas that stay different",
            FailedOperations => "failed operations",
        }
    }

    /// The expectation that it does not happen.
    const fn assertion(self) -> &'static str {
        match self {
            LostWrites => r#"{ "metric": "lost.writes", "equals": 0 }"#,
            LostInitialValues => r#"{ "metric": "lost.initial_values", "equals": 0 }"#,
            UnreachableWrites => r#"{ "metric": "unreachable.writes", "equals": 0 }"#,
            StaleReads => r#"{ "metric": "stale.reads", "equals": 0 }"#,
            OwnWritesMissed => r#"{ "metric": "session.read_your_writes.violations", "equals": 0 }"#,
            ReturningDeletes => r#"{ "metric": "resurrected.items", "equals": 0 }"#,
            Divergence => r#"{ "metric": "divergent_keys.end", "equals": 0 }"#,
            FailedOperations => r#"{ "metric": "ops.success", "equals": 1 }"#,
        }
    }
}

/// No metric counts a deleted value that replicas hold at the end, and that nobody has read.
const NO_DELETED_VALUE_STAYS: &str = r#"{ "property": "no_resurrected_deletes" }"#;

/// With less `settle`, the last writes may still be on their way to a replica.
const SETTLE_MIN: Span = Span::from_secs(1);

/// One kind of harm that the runs of one setting had.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct CheckHarm {
    /// What went wrong.
    pub kind: CheckHarmKind,
    /// The setting in words; empty if there is only one.
    pub setting: String,
    /// The runs that had any.
    pub runs_with: u64,
    /// All runs of the setting.
    pub runs: u64,
    /// How often it happened in all runs; keys, for divergence.
    pub total: u64,
    /// The operations that it could have happened to, where it happens to operations.
    pub operations: Option<u64>,
    /// The commonest cause in words. It begins with "likely" if it is inferred from the configuration and the faults.
    pub cause: String,
    /// The first seed that had it.
    pub seed: u64,
    /// The shell command that repeats that seed.
    pub command: String,
    /// What to add to `expect`, so that it fails the check: one or more members of that list, as JSON.
    pub assertion: String,
}

/// One kind of harm in one run or in many, in which it could have happened.
#[derive(Clone, Default, Debug)]
struct Tally {
    runs_with: u64,
    total: u64,
    operations: Option<u64>,
    first_seed: Option<u64>,
    causes: Causes,
    /// Failed operations by the faults during which they were in progress.
    during: BTreeMap<FaultKind, u64>,
    assertions: BTreeSet<&'static str>,
}

/// The harms of one run, or of the runs of one setting.
#[derive(Clone, Default, Debug)]
pub(crate) struct Harms {
    setting: String,
    runs: u64,
    tallies: BTreeMap<CheckHarmKind, Tally>,
    /// Runs at whose end replicas differed while repairs could still come.
    pub unsettled_runs: u64,
}

/// A run that was measured and judged.
struct Run<'a> {
    config: &'a RunConfig,
    result: &'a RunResult,
    measured: &'a Measured,
    judged: &'a Judged,
    circumstances: Circumstances<'a>,
}

impl Harms {
    /// Of one run. Without clients it has none.
    pub fn of(setting: String, spec: &Spec, config: &RunConfig, result: &RunResult, faults: &TriedFaults) -> Harms {
        let mut harms = Harms { setting, runs: 1, ..Harms::default() };
        let (Some(measured), Some(marks)) = (&result.measured, &result.marks) else { return harms };
        let Some(judged) = measured.judged() else { return harms };
        let run = Run { config, result, measured, judged, circumstances: Circumstances { spec, faults, marks } };
        let is_unsettled = judged.divergent_end > 0 && run.may_still_repair();
        harms.unsettled_runs = is_unsettled.into();
        let tallies = [
            (LostWrites, run.lost_writes()),
            (LostInitialValues, run.lost_initial_values()),
            (UnreachableWrites, run.unreachable_writes()),
            (StaleReads, run.stale_reads()),
            (OwnWritesMissed, run.own_writes_missed()),
            (ReturningDeletes, run.returning_deletes()),
            (Divergence, run.divergence().filter(|_| !is_unsettled)),
            (FailedOperations, run.failed_operations()),
        ];
        for (kind, tally) in tallies {
            let Some(mut tally) = tally else { continue };
            if tally.total > 0 {
                (tally.runs_with, tally.first_seed) = (1, Some(result.seed));
                if tally.assertions.is_empty() {
                    tally.assertions.insert(kind.assertion());
                }
            }
            harms.tallies.insert(kind, tally);
        }
        harms
    }

    /// Adds later runs of the same setting.
    pub fn add(&mut self, other: &Harms) {
        self.setting.clone_from(&other.setting);
        self.runs += other.runs;
        self.unsettled_runs += other.unsettled_runs;
        for (kind, more) in &other.tallies {
            let tally = self.tallies.entry(*kind).or_default();
            tally.runs_with += more.runs_with;
            tally.total += more.total;
            tally.operations = more.operations.map(|more| more + tally.operations.unwrap_or(0));
            tally.first_seed = tally.first_seed.or(more.first_seed);
            tally.causes.add(&more.causes);
            more.during.iter().for_each(|(fault, count)| *tally.during.entry(*fault).or_default() += count);
            tally.assertions.extend(&more.assertions);
        }
    }

    /// Whether some run had anything that this harm could have happened to.
    pub fn has_tested(&self, kind: CheckHarmKind) -> bool {
        self.tallies.contains_key(&kind)
    }

    /// Those that happened. `command` repeats a seed.
    pub fn seen(&self, command: &dyn Fn(u64) -> String) -> Vec<CheckHarm> {
        let seen = self.tallies.iter().filter_map(|(&kind, tally)| {
            let seed = tally.first_seed?;
            Some(CheckHarm {
                kind,
                setting: self.setting.clone(),
                runs_with: tally.runs_with,
                runs: self.runs,
                total: tally.total,
                operations: tally.operations,
                cause: tally.cause(),
                seed,
                command: command(seed),
                assertion: Vec::from_iter(tally.assertions.iter().copied()).join(", "),
            })
        });
        seen.collect()
    }
}

impl Tally {
    fn cause(&self) -> String {
        let Some((cause, count)) = self.causes.commonest() else { return "not known".into() };
        if !cause.is_recorded() {
            return format!("likely: {}", cause.words());
        }
        let mut text = cause.words().to_string();
        if count < self.total {
            text += &format!(" ({})", share(count as f64 / self.total as f64));
        }
        // Faults overlap, so their counts are no parts of the total.
        let during = self.during.iter().max_by_key(|(_, count)| **count).filter(|(_, count)| **count * 2 > self.total);
        during.map_or(text.clone(), |(fault, _)| format!("{text}; most often during {}", fault.words()))
    }
}

impl Run<'_> {
    fn number(&self, metric: Metric) -> f64 {
        self.measured.value(&metric, &Scope::default()).number().unwrap_or(0.0)
    }

    fn count(&self, metric: Metric) -> u64 {
        self.number(metric) as u64
    }

    /// A harm that violates one of these properties.
    fn inferred(&self, total: u64, operations: Option<u64>, properties: &[Property]) -> Tally {
        let causes = Causes::inferred(self.circumstances.candidates(properties), total > 0);
        Tally { total, operations, causes, ..Tally::default() }
    }

    fn lost_writes(&self) -> Option<Tally> {
        let by_cause = LossCause::ALL.iter().map(|&cause| (Cause::Loss(cause), self.judged.lost[cause as usize]));
        recorded(by_cause.collect(), self.judged.acked)
    }

    fn lost_initial_values(&self) -> Option<Tally> {
        Some(self.inferred(self.judged.lost_initial_values?, None, &[Property::OwnershipKept]))
    }

    fn unreachable_writes(&self) -> Option<Tally> {
        recorded(vec![(Cause::HoldersDown, self.judged.unreachable)], self.judged.acked)
    }

    fn stale_reads(&self) -> Option<Tally> {
        let reads = self.number(Metric::Count(MetricOp::Get)) * self.number(Metric::Success(MetricOp::Get));
        let reads = reads.round() as u64;
        (reads > 0 && self.judged.acked > 0).then(|| self.inferred(self.count(Metric::StaleReads), Some(reads), READS))
    }

    fn own_writes_missed(&self) -> Option<Tally> {
        let [reads, missed] = self.judged.tally(0, None).guarantees[SessionGuarantee::ReadYourWrites as usize];
        // A session misses each of its writes that a colliding clock has dropped, whatever the quorums do.
        let has_collisions = self.judged.lost[LossCause::ClockCollision as usize] > 0;
        let properties = [&[Property::NoLostAcknowledgedWrites][..usize::from(has_collisions)], READS].concat();
        (reads > 0).then(|| self.inferred(missed, Some(reads), &properties))
    }

    fn returning_deletes(&self) -> Option<Tally> {
        let spec = self.circumstances.spec;
        let removes = spec.clients.iter().any(|group| group.mix.remove > 0.0)
            || spec.script.iter().any(|step| matches!(&step.action, Action::Update(update) if update.remove.is_some()));
        let read = self.judged.resurrected;
        let violations = match self.result.findings.get(&Property::NoResurrectedDeletes) {
            Some(Finding::Violated { violations, .. }) => *violations,
            _ => 0,
        };
        // A deleted key that is read counts in both.
        let total = read.max(violations);
        if total == 0 && !removes && self.count(Metric::Count(MetricOp::Delete)) == 0 {
            return None;
        }
        let mut candidates = self.circumstances.candidates(&[
            Property::TombstonesWin,
            Property::Regular,
            Property::NoResurrectedDeletes,
        ]);
        if removes && self.circumstances.has_reached(&[Mark::SiblingsMerged]) {
            candidates.insert(0, Cause::Merges);
        }
        let assertion = if read > 0 { ReturningDeletes.assertion() } else { NO_DELETED_VALUE_STAYS };
        let assertions = Some(assertion).filter(|_| total > 0).into_iter().collect();
        Some(Tally { total, causes: Causes::inferred(candidates, total > 0), assertions, ..Tally::default() })
    }

    fn divergence(&self) -> Option<Tally> {
        let total = self.judged.divergent_end;
        let mut candidates = self.circumstances.candidates(&[Property::Convergence]);
        if candidates.contains(&Cause::Threat(Threat::NoAntiEntropy))
            && self.circumstances.has_reached(&[Mark::UnflushedLost])
        {
            candidates.push(Cause::UnflushedUnrepaired);
        }
        let tally = Tally { total, causes: Causes::inferred(candidates, total > 0), ..Tally::default() };
        (self.config.node.n > 1 && (total > 0 || self.judged.acked > 0)).then_some(tally)
    }

    /// Whether the run ended so soon that replicas which differ say nothing about the cluster.
    fn may_still_repair(&self) -> bool {
        let spec = self.circumstances.spec;
        let has_rounds = spec.cluster.anti_entropy.as_on().is_some_and(|repair| repair.every.is_some());
        spec.settle < SETTLE_MIN || spec.settle < SETTLE && (has_rounds || self.result.end.hints_pending > 0)
    }

    fn failed_operations(&self) -> Option<Tally> {
        let failures = |&reason| (Cause::Failure(reason), self.count(Metric::Failures(MetricOp::Ops, reason)));
        let unfinished = (Cause::Unfinished, self.count(Metric::Unfinished(MetricOp::Ops)));
        let by_cause = FailureReason::ALL.iter().map(failures).chain([unfinished]).collect();
        let mut tally = recorded(by_cause, self.count(Metric::Count(MetricOp::Ops)))?;
        for result in &self.result.end.faults {
            let Some(fault) = fault_of(self.config, result) else { continue };
            // It makes no difference to a client what a node that is down has lost.
            let kind = FaultKind::of(fault).filter(|kind| *kind != FaultKind::PowerFailure);
            *tally.during.entry(kind.unwrap_or(FaultKind::Crash)).or_default() += self.measured.failures_during(result);
        }
        Some(tally)
    }
}

/// The properties that a stale read violates. Only the second lists the threats of vector clocks.
const READS: &[Property] = &[Property::Regular, Property::ReadYourWrites];

/// A harm whose events have recorded causes; `None` without operations.
fn recorded(by_cause: Vec<(Cause, u64)>, operations: u64) -> Option<Tally> {
    let total = by_cause.iter().map(|(_, count)| count).sum();
    let causes = Causes::recorded(by_cause);
    (operations > 0).then(|| Tally { total, operations: Some(operations), causes, ..Tally::default() })
}
