//! Totals the harms that clients suffered in the runs of a check, whether or not any expectation forbids them.
//!
//! A weak configuration guarantees little, so few properties are asserted and all of them pass. Harms are therefore
//! counted from the metrics.

use dynamo_sim_campaign::harms::CheckHarmKindExt;
use std::collections::BTreeMap;

use dynamo_sim_campaign::harms::CheckHarmKind;
use dynamo_sim_core::measure::LossCause;
use dynamo_sim_core::measure::humanize::precise_percent;
use dynamo_sim_scenario::generate::FaultKind;
use serde::{Deserialize, Serialize};

use super::candidates::Overrides;
use super::causes::{Cause, Causes};
use super::effect::Effect;
use super::faults::{TriedFaults, is_fault};
use super::harm_amounts::{HarmAmount, HarmAmounts, MeasuredRun};

/// One kind of harm that occurred in the runs of one setting.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
#[doc(alias = "CheckAnomaly")]
pub struct CheckHarm {
    /// The kind of harm.
    pub kind: CheckHarmKind,
    /// A description of the setting; empty if there is only one.
    pub setting: String,
    /// The number of runs in which the harm occurred.
    pub runs_with: u64,
    /// The number of runs of the setting.
    pub runs: u64,
    /// The number of occurrences in all runs. Divergence counts keys.
    pub total: u64,
    /// The number of operations that could have suffered the harm; `None` if the harm does not apply to operations.
    pub operations: Option<u64>,
    /// A description of the cause: the recorded mechanism, or else the kind of fault and the mechanism found by
    /// experiments. If neither was found, it begins with "unknown".
    pub cause: String,
    /// The first seed in which the harm occurred.
    pub seed: u64,
    /// The shell command that repeats the run of `seed`.
    pub command: String,
    /// The entries to add to `expect` so that this harm fails the check, as JSON.
    pub assertion: String,
    #[doc(hidden)]
    pub has_recorded_cause: bool,
    #[doc(hidden)]
    pub fix: Option<Fix>,
    #[doc(hidden)]
    pub fault_free: FaultFreeTotals,
}

impl CheckHarm {
    /// Returns the `--set` overrides that removed more than three quarters of the harm in its worst seeds, and with
    /// which fewer runs have the harm.
    pub fn gone_with(&self) -> Option<&[(String, String)]> {
        self.fix.as_ref().map(|fix| &fix.overrides[..])
    }

    /// Returns whether the harm occurred in a run without faults, or `None` if there was no such run.
    pub fn occurs_without_faults(&self) -> Option<bool> {
        if self.fault_free.runs > 0 { Some(self.fault_free.amount.events > 0) } else { None }
    }
}

/// The methods of [`CheckHarm`] that the root crate does not export.
pub trait CheckHarmExt {
    /// Returns a key for finding the setting in which a kind of harm is worst: the number of affected runs, then the
    /// number of occurrences.
    fn severity(&self) -> (u64, u64);
}

impl CheckHarmExt for CheckHarm {
    fn severity(&self) -> (u64, u64) {
        (self.runs_with, self.total)
    }
}

/// Overrides that removed a harm, with its event counts in the worst runs before and after.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fix {
    pub overrides: Overrides,
    pub runs: u64,
    pub before: u64,
    pub after: u64,
    pub effect: Effect,
}

/// The totals of one harm in the runs without faults.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct FaultFreeTotals {
    pub runs: u64,
    pub amount: HarmAmount,
}

impl FaultFreeTotals {
    pub(super) fn add_runs(&mut self, runs: u64, amount: HarmAmount) {
        *self = FaultFreeTotals { runs: self.runs + runs, amount: self.amount + amount };
    }
}

/// The counts of one kind of harm, over the runs in which it could have occurred.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
struct Tally {
    runs_with: u64,
    amount: HarmAmount,
    fault_free: FaultFreeTotals,
    first_seed: Option<u64>,
    causes: Causes,
}

/// The data that experiments need about a run with some harm.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct HarmedRun {
    pub seed: u64,
    pub amounts: HarmAmounts,
    /// The number of real events that each simulated event represents.
    pub sample_factor: u64,
    pub has_faults: bool,
    /// The kinds of fault that the run tried.
    pub faults: Vec<FaultKind>,
}

/// The harms of one run, or of the runs of one setting.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
pub(super) struct HarmTotals {
    setting: String,
    runs: u64,
    tallies: BTreeMap<CheckHarmKind, Tally>,
    pub harmed_runs: Vec<HarmedRun>,
    /// The number of runs that ended with differing replicas while repairs were still possible.
    pub unsettled_runs: u64,
}

/// Returns whether a harm is a loss, which alone counts in a run with an added lost disk.
pub(super) fn counts_with_lost_disk(kind: CheckHarmKind) -> bool {
    kind.declaration().is_permanent && kind != CheckHarmKind::ReturningDeletes
}

impl HarmTotals {
    /// Counts the harms of one run. A run with an added lost disk counts only for losses.
    pub(super) fn from_run(
        setting: String,
        run: &MeasuredRun<'_>,
        faults: &TriedFaults,
        has_added_lost_disk: bool,
    ) -> HarmTotals {
        let mut harms = HarmTotals { setting, runs: 1, ..HarmTotals::default() };
        let seed = run.result.seed;
        let has_faults = run.config.steps.iter().any(|step| is_fault(&step.action));
        let mut amounts = HarmAmounts::default();
        for kind in CheckHarmKind::ALL {
            if has_added_lost_disk && !counts_with_lost_disk(kind) {
                continue;
            }
            let Some(amount) = run.amount(kind) else {
                harms.unsettled_runs |= u64::from(kind.declaration().needs_settle && run.measured.judged().is_some());
                continue;
            };
            if amount.events == 0 && !run.could_show(kind, amount) {
                continue;
            }
            let mut tally = Tally { amount, causes: run.causes(kind, amount.events), ..Tally::default() };
            if !has_faults {
                tally.fault_free.add_runs(1, amount);
            }
            if amount.events > 0 {
                tally.runs_with = 1;
                tally.first_seed = Some(seed);
            }
            amounts.0[kind as usize] = amount;
            harms.tallies.insert(kind, tally);
        }
        if amounts.0.iter().any(|amount| amount.events > 0) {
            let sample_factor = run.measured.sample();
            let faults = faults.runs.keys().copied().collect();
            harms.harmed_runs.push(HarmedRun { seed, amounts, sample_factor, has_faults, faults });
        }
        harms
    }

    /// Merges in later runs of the same setting.
    pub(super) fn merge(&mut self, other: &HarmTotals) {
        self.setting.clone_from(&other.setting);
        self.runs += other.runs;
        self.unsettled_runs += other.unsettled_runs;
        self.harmed_runs.extend_from_slice(&other.harmed_runs);
        for (kind, other_tally) in &other.tallies {
            let tally = self.tallies.entry(*kind).or_default();
            tally.runs_with += other_tally.runs_with;
            tally.amount = tally.amount + other_tally.amount;
            tally.fault_free.add_runs(other_tally.fault_free.runs, other_tally.fault_free.amount);
            tally.first_seed = tally.first_seed.or(other_tally.first_seed);
            tally.causes.merge(&other_tally.causes);
        }
    }

    /// Returns whether some run could have shown this harm.
    pub(super) fn could_show(&self, kind: CheckHarmKind) -> bool {
        self.tallies.contains_key(&kind)
    }

    /// Returns the harms that occurred, with only their recorded causes. `command` gives the command that repeats a
    /// seed.
    pub(super) fn observed(&self, command: &dyn Fn(u64) -> String) -> Vec<CheckHarm> {
        let observed = self.tallies.iter().filter_map(|(&kind, tally)| {
            let seed = tally.first_seed?;
            let cause = tally.recorded_cause();
            Some(CheckHarm {
                kind,
                setting: self.setting.clone(),
                runs_with: tally.runs_with,
                runs: self.runs,
                total: tally.amount.events,
                operations: Some(tally.amount.operations).filter(|operations| *operations > 0),
                has_recorded_cause: cause.is_some(),
                cause: cause.unwrap_or_else(|| "unknown: causes are investigated only for the worst setting".into()),
                seed,
                command: command(seed),
                assertion: kind.assertion(),
                fix: None,
                fault_free: tally.fault_free,
            })
        });
        observed.collect()
    }
}

impl Tally {
    fn recorded_cause(&self) -> Option<String> {
        let (cause, events) = self.causes.most_common()?;
        let total = self.amount.events;
        let description = cause.description()?;
        Some(match events as f64 / total as f64 {
            1.0.. => description.into(),
            fraction if cause == Cause::Loss(LossCause::Unexplained) => {
                format!("for {}, {description}", precise_percent(fraction))
            }
            0.95.. => format!("in nearly all cases, {description}"),
            fraction => format!("in {} of cases, {description}", precise_percent(fraction)),
        })
    }
}
