//! Evaluates expectations about nines. Each value is computed once per setting, and used for all of the setting's runs.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use dynamo_sim_core::check;
use dynamo_sim_core::check::{Expectation, ExpectationResult, Property, Query, Runs, Subject, Verdict};
use dynamo_sim_core::measure::{Metric, MetricValue, RiskKind};
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::Loaded;

use super::runner::EpisodeRunner;
use super::setting_risks::{
    Bias, NEAR_LIMIT_MESSAGE, RiskOutcome, SettingRisks, distinct_messages, independence_note, safety_factor,
};
use super::{Episode, RepairTimeCache, RiskAnalysis};
use crate::runs::abort::Abort;

const IGNORES_W_NOTE: &str = "`loss.chance` and `loss.share` cover only data stored on all N owners, but clients write with W < N; set a \
     bound on `loss.write_chance` to cover every acknowledged write";
/// The computed risks of each setting that expectations about nines refer to, by setting number.
#[derive(Clone, Debug, Default)]
pub struct Risks(BTreeMap<u32, SettingRisks>);

/// Returns the risks that an expectation refers to, each with its setting number.
fn referenced_risks(expectation: &Expectation) -> Vec<(u32, RiskKind)> {
    let Subject::Metric { query, versus, .. } = &expectation.subject else { return Vec::new() };
    let subjects = expectation.settings.iter().map(|setting| (*setting, query));
    let baselines =
        versus.iter().flat_map(|versus| versus.settings.iter().flatten().map(|other| (*other, &versus.query)));
    subjects.chain(baselines).filter_map(|(setting, query)| Some((setting, risk_kind(query)?))).collect()
}

pub(super) fn risk_kind(query: &Query) -> Option<RiskKind> {
    if let Metric::Nines(kind) = query.metric { Some(kind) } else { None }
}

/// Returns whether an expectation refers to nines, which cannot be evaluated from runs alone.
pub fn refers_to_nines(expectation: &Expectation) -> bool {
    !referenced_risks(expectation).is_empty()
}

/// Evaluates the expectations that refer to nines against `rows`, and skips the others, which need runs.
pub fn evaluate_limits(expectations: &[Expectation], rows: &[SettingRisks]) -> Vec<ExpectationResult> {
    let risks = Risks(rows.iter().map(|row| (row.setting, row.clone())).collect());
    let mut judgements = risks.evaluate(expectations, &NoRuns);
    judgements.retain(|judgement| refers_to_nines(&expectations[judgement.expectation as usize]));
    judgements
}

/// Stands for the runs where nothing is simulated. Each setting has one seed, that of its ring.
struct NoRuns;

impl Runs for NoRuns {
    fn seeds(&self, _setting: u32) -> u32 {
        1
    }

    fn value(&self, _setting: u32, _seed: u32, _query: &Query) -> MetricValue {
        MetricValue::NothingToMeasure
    }

    fn finding(&self, _setting: u32, _seed: u32, _property: Property) -> check::PropertyResult {
        check::PropertyResult::NotJudged("nothing was simulated")
    }
}

impl Risks {
    /// Computes the risks that the expectations need. Like `nines`, uses the ring of the scenario's own seed.
    ///
    /// # Errors
    /// Fails if `nines` rejects a setting.
    pub fn compute(loaded: &Loaded, expectations: &[Expectation]) -> Result<Risks, InputError> {
        let required: BTreeSet<(u32, RiskKind)> = expectations.iter().flat_map(referenced_risks).collect();
        let mut rows = BTreeMap::new();
        let mut repair_cache = RepairTimeCache::default();
        for setting in &loaded.settings {
            let setting_risks =
                required.range((setting.number, RiskKind::AnyLoss)..(setting.number + 1, RiskKind::AnyLoss));
            let kinds: Vec<RiskKind> = setting_risks.map(|(_, kind)| *kind).collect();
            if !kinds.is_empty() {
                let experiment = RiskAnalysis::new(setting, &loaded.files, loaded.base.seed.0, &kinds)?;
                let Ok(mut row) = experiment.run(None, &mut repair_cache, &SequentialRunner) else {
                    unreachable!("nothing stops the pilots")
                };
                let ignores_w = kinds.iter().any(|kind| kind.is_loss()) && !kinds.contains(&RiskKind::LostWrite);
                if ignores_w && experiment.has_partial_writes() {
                    row.notes.push(IGNORES_W_NOTE.into());
                }
                rows.insert(setting.number, SettingRisks { loss_scenario: None, ..row });
            }
        }
        Ok(Risks(rows))
    }

    /// Returns a risk's value and whether it may be too low. Returns `None` if the estimate is inconclusive, if it is
    /// only a lower bound, or if the risk is a data loss and no failure destroys disks.
    pub fn value(&self, setting: u32, kind: RiskKind) -> Option<(f64, bool)> {
        let row = self.0.get(&setting).filter(|row| !row.is_only_lower_bound[kind as usize])?;
        match row.outcomes[kind as usize] {
            // At the level `any`, writes succeed even with all owners down, so their unavailability is zero.
            RiskOutcome::Impossible if !kind.is_loss() => Some((0.0, false)),
            RiskOutcome::Impossible | RiskOutcome::Inconclusive => None,
            RiskOutcome::Estimated(risk) => Some((risk.value, risk.bias == Some(Bias::MayBeLow))),
        }
    }

    /// Returns the caveats, biases and assumptions behind the values.
    pub fn notices(&self) -> Vec<String> {
        let rows: Vec<SettingRisks> = self.0.values().cloned().collect();
        let texts = distinct_messages(&rows, |row| {
            [row.inconclusive_reasons.clone(), row.bias_notes(), row.notes.clone()].concat()
        });
        texts.into_iter().chain(independence_note(&rows)).collect()
    }

    /// Evaluates both kinds of expectation: those about runs and those about nines.
    pub fn evaluate(&self, expectations: &[Expectation], runs: &dyn Runs) -> Vec<ExpectationResult> {
        let evaluate_with = |has_margin| {
            check::evaluate(expectations, &RunsWithRisks { runs, risks: self, apply_safety_factor: has_margin })
        };
        let mut judgements = evaluate_with(false);
        if self.0.is_empty() {
            return judgements;
        }
        let is_about_risks: Vec<bool> = expectations.iter().map(refers_to_nines).collect();
        for (judgement, with_margin) in judgements
            .iter_mut()
            .zip(evaluate_with(true))
            .filter(|(judgement, _)| is_about_risks[judgement.expectation as usize])
        {
            let reason = self.0.get(&judgement.setting).and_then(|row| {
                let lower_bound_reason = row
                    .is_only_lower_bound
                    .iter()
                    .position(|is_only_lower_bound| *is_only_lower_bound)
                    .and_then(|index| row.underestimate_reasons[index]);
                row.inconclusive_reasons.first().map(String::as_str).or(lower_bound_reason)
            });
            match (judgement.verdict, reason) {
                (Verdict::NotJudged, Some(reason)) => judgement.because = reason.into(),
                (verdict, _) if verdict != with_margin.verdict => {
                    judgement.verdict = Verdict::NotJudged;
                    judgement.because = NEAR_LIMIT_MESSAGE.into();
                    judgement.broken_by = None;
                }
                // The violation comes from a computed value, so there is no seed to name.
                (Verdict::Broken, _) => {
                    let value = check::shown(judgement.value.unwrap_or(f64::INFINITY), judgement.unit);
                    judgement.because = format!("the computed value is {value}");
                    judgement.broken_by = None;
                }
                _ => {}
            }
        }
        judgements
    }
}

struct RunsWithRisks<'a> {
    runs: &'a dyn Runs,
    risks: &'a Risks,
    /// Whether values that may be too low are multiplied by their [`safety_factor`].
    apply_safety_factor: bool,
}

impl Runs for RunsWithRisks<'_> {
    fn seeds(&self, setting: u32) -> u32 {
        self.runs.seeds(setting)
    }

    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue {
        let Some(kind) = risk_kind(query) else { return self.runs.value(setting, seed, query) };
        match self.risks.value(setting, kind) {
            None => MetricValue::NothingToMeasure,
            Some((value, true)) if self.apply_safety_factor => MetricValue::Number(value * safety_factor(kind)),
            Some((value, _)) => MetricValue::Number(value),
        }
    }

    fn finding(&self, setting: u32, seed: u32, property: Property) -> check::PropertyResult {
        self.runs.finding(setting, seed, property)
    }
}

/// A runner that simulates episodes sequentially.
struct SequentialRunner;

impl EpisodeRunner for SequentialRunner {
    fn run(&self, numbers: Range<u64>, episode: &(dyn Fn(u64) -> Episode + Sync)) -> Result<Vec<Episode>, Abort> {
        Ok(numbers.map(episode).collect())
    }

    fn is_stopped(&self) -> bool {
        false
    }
}
