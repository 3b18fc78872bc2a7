//! Applies the [rule for sampled runs](super::sampled) to the verdicts on expectations.

use dynamo_sim_core::check::{BoundKind, Expectation, ExpectationResult, PropertyResult, Query, Subject, Verdict};
use dynamo_sim_core::measure::humanize::truncated_list;
use dynamo_sim_scenario::generate::BASELINE;
use dynamo_sim_scenario::{Loaded, Setting};

use super::exemptions::asserts_all_properties;
use super::expect::asserted_properties;
use super::sampled::{SampleBasis, SampledQuery, SamplingCaveat, caveats_affect_verdict, is_sampled};
use crate::runs::facts::{Fact, RunRef, RunsWithFacts};
use crate::runs::result::RunResult;

/// The maximum number of cases listed in a notice.
const MAX_LISTED_CASES: usize = 6;

/// Returns the facts that the rule needs for the expectations' queries.
pub(crate) fn required_facts<'a>(loaded: &Loaded, queries: impl IntoIterator<Item = &'a Query>) -> Vec<Fact> {
    let has_sample = loaded.settings.iter().any(|setting| is_sampled(&setting.spec));
    queries
        .into_iter()
        .filter(|query| has_sample && !query.metric.needs_full_load())
        .cloned()
        .map(Fact::IsImprecise)
        .collect()
}

/// Downgrades passes that a sampled run cannot support, and explains verdicts that lack a value.
pub(crate) fn apply(
    loaded: &Loaded,
    expectations: &[Expectation],
    runs: &dyn RunsWithFacts,
    judgements: &mut [ExpectationResult],
) {
    for judgement in judgements {
        let caveat = find_caveat(loaded, &expectations[judgement.expectation as usize], judgement.setting, runs);
        let caveat = match (judgement.verdict, caveat) {
            (Verdict::Held, Some(caveat)) | (Verdict::NotJudged, Some(caveat @ SamplingCaveat::NoQueues)) => caveat,
            _ => continue,
        };
        if caveats_affect_verdict(loaded) {
            judgement.verdict = Verdict::NotJudged;
            judgement.because = caveat.message_with_advice();
        } else {
            judgement.because = caveat.message().into();
        }
    }
}

/// Returns the named properties that a sampled run did not violate but cannot confirm, each with the reason.
pub fn unconfirmed_properties<'a>(
    loaded: &Loaded,
    expectations: impl Iterator<Item = &'a Expectation>,
    run: &RunResult,
) -> Vec<(String, String)> {
    let Some(setting) = sampled_setting(loaded, run.setting) else { return Vec::new() };
    if !caveats_affect_verdict(loaded) {
        return Vec::new();
    }
    let named = asserted_properties(run, expectations.filter(|expectation| !asserts_all_properties(expectation)));
    let held = named.into_iter().filter(|property| run.findings.get(property) == Some(&PropertyResult::Held));
    held.filter_map(|property| {
        Some((
            property.name().into(),
            SamplingCaveat::for_properties(&setting.spec, &[property])?.message_with_advice(),
        ))
    })
    .collect()
}

/// Drops the inconclusive judgements of scaled-down (sampled) test cases on a metric that needs the full load, such as
/// a latency. Does so only if the expectation also applies to a full-load case other than the baseline.
pub(crate) fn skip_sampled_cases(
    loaded: &Loaded,
    expectations: &[Expectation],
    judgements: &mut Vec<ExpectationResult>,
) {
    let can_evaluate =
        |&number: &u32| sampled_setting(loaded, number).is_none() && case_name(loaded, number) != BASELINE;
    if loaded.base.has_cases() {
        for (expectation, number) in expectations.iter().zip(0..) {
            if expectation.settings.iter().any(can_evaluate) {
                let is_inconclusive = |judgement: &ExpectationResult| {
                    judgement.expectation == number && judgement.verdict == Verdict::NotJudged
                };
                judgements.retain(|judgement| {
                    !is_inconclusive(judgement) || !lacks_load(loaded, expectation, judgement.setting)
                });
            }
        }
    }
}

/// Returns the reason why [`skip_sampled_cases`] may have skipped a setting.
pub(super) fn skip_reason(loaded: &Loaded, expectation: &Expectation, setting: u32) -> Option<String> {
    lacks_load(loaded, expectation, setting).then(|| SamplingCaveat::NoQueues.message().into())
}

/// Returns a notice for each expectation that some sampled cases passed with a caveat. The notice lists those cases.
pub(crate) fn notices(
    loaded: &Loaded,
    expectations: &[Expectation],
    runs: &dyn RunsWithFacts,
    judgements: &[ExpectationResult],
) -> Vec<String> {
    let mut notices = Vec::new();
    if !loaded.base.has_cases() {
        return notices;
    }
    for number in 0..expectations.len() as u32 {
        let matching: Vec<&ExpectationResult> =
            judgements.iter().filter(|judgement| judgement.expectation == number).collect();
        let with_caveat =
            matching.iter().filter(|judgement| judgement.verdict == Verdict::Held && !judgement.because.is_empty());
        let sampled_settings = with_caveat
            .map(|judgement| judgement.setting)
            .filter(|setting| sampled_setting(loaded, *setting).is_some());
        let mut names: Vec<String> = sampled_settings.map(|setting| case_name(loaded, setting)).collect();
        names.sort_unstable();
        names.dedup();
        if names.is_empty() {
            continue;
        }

        let text = &matching[0].text;
        let cases = truncated_list(names.iter().map(String::as_str), MAX_LISTED_CASES);
        let passed = matching.iter().filter(|judgement| judgement.verdict == Verdict::Held);
        let mut caveats =
            passed.filter_map(|judgement| find_caveat(loaded, &expectations[number as usize], judgement.setting, runs));
        notices.push(if caveats.any(|caveat| matches!(caveat, SamplingCaveat::Imprecise)) {
            format!("{text}: {} (test cases: {cases})", SamplingCaveat::Imprecise.message())
        } else {
            format!("{text}: passed, but {} (test cases: {cases})", SamplingCaveat::NoneSeen.message())
        });
    }
    notices
}

fn sampled_setting(loaded: &Loaded, number: u32) -> Option<&Setting> {
    loaded.settings.get(number as usize).filter(|setting| is_sampled(&setting.spec))
}

pub(super) fn case_name(loaded: &Loaded, setting: u32) -> String {
    let mut values = loaded.base.sweep.axes.iter().zip(&loaded.settings[setting as usize].values);
    values.find(|(axis, _)| axis.cases).map_or_else(String::new, |(_, point)| point.value.label())
}

fn lacks_load(loaded: &Loaded, expectation: &Expectation, setting: u32) -> bool {
    let Subject::Metric { query, .. } = &expectation.subject else { return false };
    sampled_setting(loaded, setting)
        .is_some_and(|setting| super::sampled::needs_full_load(&setting.spec, &query.metric))
}

fn find_caveat(
    loaded: &Loaded,
    expectation: &Expectation,
    setting: u32,
    runs: &dyn RunsWithFacts,
) -> Option<SamplingCaveat> {
    let index = || expectation.settings.iter().position(|number| *number == setting);
    match &expectation.subject {
        Subject::Property { properties, must_break: false, is_all: false } => {
            SamplingCaveat::for_properties(&sampled_setting(loaded, setting)?.spec, &properties[index()?])
        }
        Subject::Property { .. } => None,
        // A ratio or a difference can be off in either direction.
        Subject::Metric { query, versus: Some(versus), .. } => {
            let sides = [(setting, query), (versus.settings[index()?]?, &versus.query)];
            sides.into_iter().find_map(|(setting, query)| {
                SamplingCaveat::for_bound(
                    &query.metric,
                    (BoundKind::CloseTo, 0.0),
                    &run_bases(loaded, runs, setting, query)?,
                )
            })
        }
        Subject::Metric { query, bounds, .. } => {
            let bases = run_bases(loaded, runs, setting, query)?;
            let index = index()?;
            bounds.iter().find_map(|bound| {
                SamplingCaveat::for_bound(&query.metric, (bound.kind, expectation.bound_at(bound, index)?), &bases)
            })
        }
    }
}

/// Returns the evidence behind each run's value, or `None` if the setting is not sampled.
fn run_bases(loaded: &Loaded, runs: &dyn RunsWithFacts, setting: u32, query: &Query) -> Option<Vec<SampleBasis>> {
    let query = SampledQuery::new(loaded, &sampled_setting(loaded, setting)?.spec, query)?;
    let basis_for_seed = |seed| query.basis(&RunRef { runs, setting, seed });
    Some((0..runs.seeds(setting)).filter_map(basis_for_seed).collect())
}
