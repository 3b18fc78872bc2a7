//! How much of each harm one run had.

use std::iter::Sum;
use std::ops::Add;

use super::causes::{Cause, Causes};
use crate::campaign::harms::CheckHarmKind::{self, *};
use crate::campaign::run_result::RunResult;
use crate::check::{Finding, Property};
use crate::cluster::config::{Action as Step, RunConfig};
use crate::measure::judged::Judged;
use crate::measure::metrics::{FailureReason, LossCause, MetricOp, SessionGuarantee};
use crate::measure::{Measured, Metric, Scope};
use crate::scenario::spec::{Action, Spec};
use crate::scenario::swarm::FaultKind;

/// How often a harm happened, and to how many operations it could have; 0 if it does not happen to operations.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct Amount {
    pub events: u64,
    pub operations: u64,
}

impl Add for Amount {
    type Output = Amount;

    fn add(self, other: Amount) -> Amount {
        Amount { events: self.events + other.events, operations: self.operations + other.operations }
    }
}

impl Sum for Amount {
    fn sum<I: Iterator<Item = Amount>>(amounts: I) -> Amount {
        amounts.fold(Amount::default(), Add::add)
    }
}

/// The amount of each kind of harm.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Amounts(pub [Amount; CheckHarmKind::ALL.len()]);

impl Amounts {
    /// Of a run whose numbers were all kept.
    pub fn of(spec: &Spec, config: &RunConfig, result: &RunResult) -> Option<Amounts> {
        let run = Run { spec, config, result, measured: result.measured.as_ref()? };
        Some(Amounts(CheckHarmKind::ALL.map(|kind| run.count(kind).map(|(amount, _)| amount).unwrap_or_default())))
    }

    pub fn of_kind(&self, kind: CheckHarmKind) -> Amount {
        self.0[kind as usize]
    }
}

/// A run that was measured.
pub(super) struct Run<'a> {
    pub spec: &'a Spec,
    pub config: &'a RunConfig,
    pub result: &'a RunResult,
    pub measured: &'a Measured,
}

impl Run<'_> {
    /// A harm with its recorded causes; `None` if the run could not have shown it. One that happened is always counted.
    pub fn count(&self, kind: CheckHarmKind) -> Option<(Amount, Causes)> {
        let judged = self.measured.judged();
        let plain = |events, operations, is_tested: bool| {
            (events > 0 || is_tested).then(|| (Amount { events, operations }, Causes::default()))
        };
        match kind {
            LostWrites => {
                let judged = judged?;
                let by_cause = LossCause::ALL.iter().map(|&cause| (Cause::Loss(cause), judged.lost[cause as usize]));
                recorded(by_cause.collect(), judged.acked)
            }
            UnreachableWrites => recorded(vec![(Cause::HoldersDown, judged?.unreachable)], judged?.acked),
            StaleReads => {
                let reads = self.number(Metric::Count(MetricOp::Get)) * self.number(Metric::Success(MetricOp::Get));
                let reads = reads.round() as u64;
                plain(self.number(Metric::StaleReads) as u64, reads, reads > 0 && self.may_have_old_copies())
            }
            OwnWritesMissed => {
                let [reads, missed] = judged?.tally(0, None).guarantees[SessionGuarantee::ReadYourWrites as usize];
                plain(missed, reads, reads > 0)
            }
            ReturningDeletes => {
                let (all, by_union) = (self.returns(judged?), judged?.resurrected_by_union);
                let causes = Causes(vec![(Cause::SiblingUnion, by_union), (Cause::Unrecorded, all - by_union)]);
                plain(all, 0, self.has_deletes()).map(|(amount, _)| (amount, causes))
            }
            Divergence => plain(judged?.divergent_end, 0, self.config.node.n > 1 && self.may_have_old_copies()),
            FailedOperations => {
                let ops = MetricOp::Ops;
                let failures = |&reason| (Cause::Failure(reason), self.number(Metric::Failures(ops, reason)) as u64);
                let unfinished = (Cause::Unfinished, self.number(Metric::Unfinished(ops)) as u64);
                let by_cause = FailureReason::ALL.iter().map(failures).chain([unfinished]).collect();
                recorded(by_cause, self.number(Metric::Count(ops)) as u64)
            }
            // The arms above add recorded causes, or know when a zero says nothing.
            _ => {
                let events = kind.events(&|metric| self.measured.value(metric, &Scope::default()).number())?;
                plain(events.count, events.operations, true)
            }
        }
    }

    fn number(&self, metric: Metric) -> f64 {
        self.measured.value(&metric, &Scope::default()).number().unwrap_or(0.0)
    }

    /// Whether a replica could lack a value: a write that it has missed, or an initial value that it has lost.
    fn may_have_old_copies(&self) -> bool {
        let Some(judged) = self.measured.judged() else { return false };
        let leaves_gaps = |step: &Step| match step {
            Step::Fault(fault) => FaultKind::of(fault) == Some(FaultKind::LostDisk),
            other => matches!(other, Step::Admin { .. } | Step::Replicate { .. }),
        };
        let mut steps = self.config.steps.iter();
        judged.acked > 0 || judged.lost_initial_values.is_some() && steps.any(|step| leaves_gaps(&step.action))
    }

    /// A deleted key that is read counts both as a resurrected item and as a violation.
    fn returns(&self, judged: &Judged) -> u64 {
        match self.result.findings.get(&Property::NoResurrectedDeletes) {
            Some(Finding::Violated { violations, .. }) => judged.resurrected.max(*violations),
            _ => judged.resurrected,
        }
    }

    fn has_deletes(&self) -> bool {
        let removes = |action: &Action| matches!(action, Action::Update(update) if update.remove.is_some());
        self.spec.clients.iter().any(|group| group.mix.remove > 0.0)
            || self.spec.script.iter().any(|step| removes(&step.action))
            || self.number(Metric::Count(MetricOp::Delete)) > 0.0
    }
}

fn recorded(by_cause: Vec<(Cause, u64)>, operations: u64) -> Option<(Amount, Causes)> {
    let events = by_cause.iter().map(|(_, events)| events).sum();
    (events > 0 || operations > 0).then_some((Amount { events, operations }, Causes(by_cause)))
}
