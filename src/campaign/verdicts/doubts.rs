//! Applies the [rule for sampled runs](super::sampled) to the verdicts on expectations.

use super::excused::is_all;
use super::expect::asserted_in;
use super::sampled::{Basis, Doubt, SampledQuery, doubts_affect_verdict, is_sample};
use crate::campaign::runs::facts::{Fact, JudgedRun, RunsWithFacts};
use crate::campaign::runs::result::RunResult;
use crate::check::expectation::{BoundKind, Expectation, Query, Subject};
use crate::check::{Finding, Judgement, Verdict};
use crate::measure::humanize::truncated_list;
use crate::scenario::drills::BASELINE;
use crate::scenario::{Loaded, Setting};

/// The maximum number of cases listed in a notice.
const NAMED_MAX: usize = 6;

/// Returns the facts that the rule needs for the expectations' queries.
pub(crate) fn facts<'a>(loaded: &Loaded, queries: impl IntoIterator<Item = &'a Query>) -> Vec<Fact> {
    let has_sample = loaded.settings.iter().any(|setting| is_sample(&setting.spec));
    queries
        .into_iter()
        .filter(|query| has_sample && !query.metric.needs_full_load())
        .cloned()
        .map(Fact::IsRough)
        .collect()
}

/// Downgrades passes that a sampled run cannot support, and explains verdicts that lack a value.
pub(crate) fn qualify(
    loaded: &Loaded,
    expectations: &[Expectation],
    runs: &dyn RunsWithFacts,
    judgements: &mut [Judgement],
) {
    for judgement in judgements {
        let caveat = doubt(loaded, &expectations[judgement.expectation as usize], judgement.setting, runs);
        let caveat = match (judgement.verdict, caveat) {
            (Verdict::Held, Some(caveat)) | (Verdict::NotJudged, Some(caveat @ Doubt::NoQueues)) => caveat,
            _ => continue,
        };
        if doubts_affect_verdict(loaded) {
            judgement.verdict = Verdict::NotJudged;
            judgement.because = caveat.with_advice();
        } else {
            judgement.because = caveat.words().into();
        }
    }
}

/// Returns the named properties that a sampled run did not violate but cannot confirm, each with the reason.
pub(crate) fn unconfirmed_properties<'a>(
    loaded: &Loaded,
    expectations: impl Iterator<Item = &'a Expectation>,
    run: &RunResult,
) -> Vec<(String, String)> {
    let Some(setting) = sampled(loaded, run.setting) else { return Vec::new() };
    if !doubts_affect_verdict(loaded) {
        return Vec::new();
    }
    let named = asserted_in(run, expectations.filter(|expectation| !is_all(expectation)));
    let held = named.into_iter().filter(|property| run.findings.get(property) == Some(&Finding::Held));
    held.filter_map(|property| {
        Some((property.name().into(), Doubt::of_properties(&setting.spec, &[property])?.with_advice()))
    })
    .collect()
}

/// Drops the inconclusive judgements of sampled cases on a full-load metric, provided that an unsampled case other than
/// the baseline covers it.
pub(crate) fn skip_sampled_cases(loaded: &Loaded, expectations: &[Expectation], judgements: &mut Vec<Judgement>) {
    let can_evaluate = |&number: &u32| sampled(loaded, number).is_none() && case_name(loaded, number) != BASELINE;
    if loaded.base.has_cases() {
        for (expectation, number) in expectations.iter().zip(0..) {
            if needs_full_load(expectation) && expectation.settings.iter().any(can_evaluate) {
                let is_inconclusive =
                    |judgement: &Judgement| judgement.expectation == number && judgement.verdict == Verdict::NotJudged;
                judgements
                    .retain(|judgement| !is_inconclusive(judgement) || sampled(loaded, judgement.setting).is_none());
            }
        }
    }
}

/// Returns the reason why [`skip_sampled_cases`] may have skipped a setting.
pub(super) fn lacks_full_load(loaded: &Loaded, expectation: &Expectation, setting: u32) -> Option<String> {
    let lacks_load = sampled(loaded, setting).is_some() && needs_full_load(expectation);
    lacks_load.then(|| Doubt::NoQueues.words().into())
}

/// Returns a notice for each expectation that lists the sampled cases which passed with a caveat.
pub(crate) fn notices(
    loaded: &Loaded,
    expectations: &[Expectation],
    runs: &dyn RunsWithFacts,
    judgements: &[Judgement],
) -> Vec<String> {
    let mut notices = Vec::new();
    if !loaded.base.has_cases() {
        return notices;
    }
    for number in 0..expectations.len() as u32 {
        let matching: Vec<&Judgement> = judgements.iter().filter(|judgement| judgement.expectation == number).collect();
        let with_caveat =
            matching.iter().filter(|judgement| judgement.verdict == Verdict::Held && !judgement.because.is_empty());
        let sampled_settings =
            with_caveat.map(|judgement| judgement.setting).filter(|setting| sampled(loaded, *setting).is_some());
        let mut names: Vec<String> = sampled_settings.map(|setting| case_name(loaded, setting)).collect();
        names.sort_unstable();
        names.dedup();
        if names.is_empty() {
            continue;
        }

        let text = &matching[0].text;
        let cases = truncated_list(names.iter().map(String::as_str), NAMED_MAX);
        let passed = matching.iter().filter(|judgement| judgement.verdict == Verdict::Held);
        let mut caveats =
            passed.filter_map(|judgement| doubt(loaded, &expectations[number as usize], judgement.setting, runs));
        notices.push(if caveats.any(|caveat| matches!(caveat, Doubt::Rough)) {
            format!("{text}: {} ({cases})", Doubt::Rough.words())
        } else {
            format!("{text}: {}, which can miss rare events ({cases})", Doubt::NoneSeen.words())
        });
    }
    notices
}

fn sampled(loaded: &Loaded, number: u32) -> Option<&Setting> {
    loaded.settings.get(number as usize).filter(|setting| is_sample(&setting.spec))
}

pub(super) fn case_name(loaded: &Loaded, setting: u32) -> String {
    let mut values = loaded.base.sweep.axes.iter().zip(&loaded.settings[setting as usize].values);
    values.find(|(axis, _)| axis.cases).map_or_else(String::new, |(_, point)| point.value.label())
}

fn needs_full_load(expectation: &Expectation) -> bool {
    matches!(&expectation.subject, Subject::Metric { query, .. } if query.metric.needs_full_load())
}

fn doubt(loaded: &Loaded, expectation: &Expectation, setting: u32, runs: &dyn RunsWithFacts) -> Option<Doubt> {
    let index = || expectation.settings.iter().position(|number| *number == setting);
    match &expectation.subject {
        Subject::Property { properties, must_break: false, is_all: false } => {
            Doubt::of_properties(&sampled(loaded, setting)?.spec, &properties[index()?])
        }
        Subject::Property { .. } => None,
        // A ratio or a difference can be off in either direction.
        Subject::Metric { query, versus: Some(versus), .. } => {
            let sides = [(setting, query), (versus.settings[index()?]?, &versus.query)];
            sides.into_iter().find_map(|(setting, query)| {
                Doubt::about_bound(&query.metric, (BoundKind::CloseTo, 0.0), &bases(loaded, runs, setting, query)?)
            })
        }
        Subject::Metric { query, bounds, .. } => {
            let bases = bases(loaded, runs, setting, query)?;
            let index = index()?;
            bounds.iter().find_map(|bound| {
                Doubt::about_bound(&query.metric, (bound.kind, expectation.bound_at(bound, index)?), &bases)
            })
        }
    }
}

/// Returns the evidence behind each run's value, or `None` if the setting is not sampled.
fn bases(loaded: &Loaded, runs: &dyn RunsWithFacts, setting: u32, query: &Query) -> Option<Vec<Basis>> {
    let query = SampledQuery::new(loaded, &sampled(loaded, setting)?.spec, query)?;
    let basis_for_seed = |seed| query.basis(&JudgedRun { runs, setting, seed });
    Some((0..runs.seeds(setting)).filter_map(basis_for_seed).collect())
}
