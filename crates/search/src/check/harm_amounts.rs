//! Counts each harm in one run, and attributes it to the causes that the run recorded.

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use std::iter::Sum;
use std::ops::Add;

use dynamo_sim_campaign::harms::CheckHarmKind::*;
use dynamo_sim_campaign::harms::{CheckHarmKind, Denominator};
use dynamo_sim_campaign::runs::RunResult;
use dynamo_sim_campaign::statistics::EventCount;
use dynamo_sim_core::cluster::{Action as Step, RunConfig};
use dynamo_sim_core::measure::{FailureReason, LossCause, Metric, MetricOp, RunMetrics, Scope};
use dynamo_sim_core::version::MergeRule;
use dynamo_sim_scenario::generate::FaultKind;
use dynamo_sim_scenario::spec::{Action, Data, Spec};
use serde::{Deserialize, Serialize};

use super::causes::{Cause, Causes};

/// How often a harm occurred, and how many operations it could have affected. `operations` is 0 for a harm that does
/// not apply to operations.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct HarmAmount {
    pub events: u64,
    pub operations: u64,
}

impl Add for HarmAmount {
    type Output = HarmAmount;

    fn add(self, other: HarmAmount) -> HarmAmount {
        HarmAmount { events: self.events + other.events, operations: self.operations + other.operations }
    }
}

impl Sum for HarmAmount {
    fn sum<I: Iterator<Item = HarmAmount>>(amounts: I) -> HarmAmount {
        amounts.fold(HarmAmount::default(), Add::add)
    }
}

/// The amount of each kind of harm.
#[derive(Clone, Copy, Default, Debug, Serialize, Deserialize)]
pub(super) struct HarmAmounts(pub [HarmAmount; CheckHarmKind::ALL.len()]);

impl HarmAmounts {
    /// Measures each harm in a run. Returns `None` if the run did not keep its measurements.
    pub(super) fn from_run(spec: &Spec, config: &RunConfig, result: &RunResult) -> Option<HarmAmounts> {
        let run = MeasuredRun { spec, config, result, measured: result.measured.as_ref()? };
        Some(HarmAmounts(CheckHarmKind::ALL.map(|kind| run.amount(kind).unwrap_or_default())))
    }

    pub(super) fn get(&self, kind: CheckHarmKind) -> HarmAmount {
        self.0[kind as usize]
    }
}

/// A finished run with its scenario, configuration and measurements.
pub(super) struct MeasuredRun<'a> {
    pub spec: &'a Spec,
    pub config: &'a RunConfig,
    pub result: &'a RunResult,
    pub measured: &'a RunMetrics,
}

impl MeasuredRun<'_> {
    /// Returns the amount of a harm, or `None` if the run did not measure it.
    pub(super) fn amount(&self, kind: CheckHarmKind) -> Option<HarmAmount> {
        let EventCount { count, mut operations } =
            kind.events(&|metric| self.measured.value(metric, &Scope::default()).number())?;
        // A check reports the fraction among only those reads that the session guarantee covers.
        if let Metric::SessionViolations(guarantee) = kind.declaration().metric {
            let [reads, _] = self.measured.judged()?.tally(0, None).guarantees[guarantee as usize];
            operations = reads * self.measured.sample();
        }
        Some(HarmAmount { events: count, operations })
    }

    /// Returns whether the run could have shown a harm, so that a count of zero is meaningful.
    pub(super) fn could_show(&self, kind: CheckHarmKind, amount: HarmAmount) -> bool {
        let has_operations = amount.operations > 0 || kind.declaration().denominator == Denominator::StoredData;
        has_operations
            && match kind {
                StaleReads => self.may_have_stale_replicas(),
                Divergence => self.config.node.n > 1 && self.may_have_stale_replicas(),
                ReturningDeletes => self.has_deletes(),
                LostItems => self.number(Metric::Count(MetricOp::Update)) > 0.0,
                _ => true,
            }
    }

    /// Divides the events of a harm among their recorded causes.
    pub(super) fn causes(&self, kind: CheckHarmKind, events: u64) -> Causes {
        let count = |metric| self.number(metric) as u64;
        let mut causes = match kind {
            LostWrites => {
                LossCause::ALL.iter().map(|&cause| (Cause::Loss(cause), count(cause.metric()))).collect::<Vec<_>>()
            }
            UnreachableWrites => vec![(Cause::HoldersDown, events)],
            ShadowedWrites => vec![(Cause::Shadowed, events)],
            LostItems => {
                let of_writes =
                    self.measured.judged().map_or(0, |judged| judged.items_of_lost_writes) * self.measured.sample();
                // Items are not counted by cause, so all get the commonest cause of a lost write.
                let of_losses = self.causes(LostWrites, count(Metric::LostWrites)).most_common();
                let cause = of_losses.map_or(Cause::Unrecorded, |(cause, _)| cause);
                vec![(Cause::LossyMerge, events - of_writes), (cause, of_writes)]
            }
            ReturningDeletes
                if self.spec.clients.iter().all(|client| client.data != Data::Set(MergeRule::SetNewest)) =>
            {
                let by_union = self.measured.judged().map_or(0, |judged| judged.resurrected_by_union);
                vec![(Cause::SiblingUnion, by_union * self.measured.sample())]
            }
            FailedOperations => {
                let failures = |&reason| (Cause::Failure(reason), count(Metric::Failures(MetricOp::Ops, reason)));
                FailureReason::ALL.iter().map(failures).collect()
            }
            _ => Vec::new(),
        };
        causes.push((Cause::Unrecorded, events - causes.iter().map(|(_, events)| events).sum::<u64>()));
        Causes(causes)
    }

    fn number(&self, metric: Metric) -> f64 {
        self.measured.value(&metric, &Scope::default()).number().unwrap_or(0.0)
    }

    /// Returns whether a replica could lack a value, by missing a write or losing an initial value.
    fn may_have_stale_replicas(&self) -> bool {
        let Some(judged) = self.measured.judged() else { return false };
        let mut steps = self.config.steps.iter();
        judged.acked > 0
            || judged.lost_initial_values.is_some() && steps.any(|step| can_leave_replica_incomplete(&step.action))
    }

    fn has_deletes(&self) -> bool {
        let removes = |action: &Action| matches!(action, Action::Update(update) if update.remove.is_some());
        self.spec.clients.iter().any(|group| group.normalized_mix().remove > 0.0)
            || self.spec.script.iter().any(|step| removes(&step.action))
            || self.number(Metric::Count(MetricOp::Delete)) > 0.0
    }
}

fn can_leave_replica_incomplete(step: &Step) -> bool {
    match step {
        Step::Fault(fault) => FaultKind::from_fault(fault) == Some(FaultKind::LostDisk),
        other => matches!(other, Step::Admin { .. } | Step::Replicate { .. }),
    }
}
