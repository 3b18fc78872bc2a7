//! The verdicts on sampled runs. A sample has no queues, and it misses rare events.
//!
//! Where the user has set `sample`, what it cannot show is inconclusive. A case that samples by itself, as a long drill
//! does, has no full run to offer, so a notice takes the place of that verdict.

use crate::campaign::auxiliary::auxiliary;
use crate::campaign::harms::ruled_out_by;
use crate::check::assumptions::Guarantee;
use crate::check::expectation::{BoundKind, Expectation, Query, Subject};
use crate::check::{Judgement, Property, Runs, Verdict};
use crate::measure::wording::list;
use crate::measure::{Metric, MetricValue};
use crate::scenario::drills::BASELINE;
use crate::scenario::{Loaded, Setting};

const NONE_SEEN: &str = "none seen in a sample";
const NO_QUEUES: &str = "a sample does not measure latency or load";
const ADVICE: &str = "`--set sample=null` simulates all operations";
/// Whoever has seen no event must reckon with three, at a confidence of 95 %.
const UNSEEN_EVENTS: f64 = 3.0;
/// The most cases that a notice names.
const NAMED_MAX: usize = 6;

/// Takes back the passes that rest on a sample's zero, and explains the verdicts that lack a value.
pub(crate) fn qualify(loaded: &Loaded, expectations: &[Expectation], runs: &dyn Runs, judgements: &mut [Judgement]) {
    for judgement in judgements {
        let expectation = &expectations[judgement.expectation as usize];
        let Some(setting) = sampled(loaded, judgement.setting) else { continue };
        let reason = match judgement.verdict {
            Verdict::NotJudged if needs_full_load(expectation) => NO_QUEUES,
            Verdict::Held if rests_on_zero(expectation, setting, runs) => NONE_SEEN,
            _ => continue,
        };
        (judgement.verdict, judgement.because) = match cases_sample(loaded) {
            true => (judgement.verdict, reason.into()),
            false => (Verdict::NotJudged, format!("{reason}; {ADVICE}")),
        };
    }
}

/// Leaves out the sampled cases that cannot judge an expectation, provided that a case besides the baseline can.
pub(crate) fn excuse_cases(loaded: &Loaded, expectations: &[Expectation], judgements: &mut Vec<Judgement>) {
    let can_judge = |&number: &u32| sampled(loaded, number).is_none() && case_name(loaded, number) != BASELINE;
    for (expectation, number) in expectations.iter().zip(0..).filter(|_| loaded.base.has_cases()) {
        if needs_full_load(expectation) && expectation.settings.iter().any(can_judge) {
            let is_open = |one: &Judgement| one.expectation == number && one.verdict == Verdict::NotJudged;
            judgements.retain(|one| !is_open(one) || sampled(loaded, one.setting).is_none());
        }
    }
}

/// For each expectation, names the sampled cases that were left out of its verdict, or passed by seeing nothing.
pub(crate) fn notices(loaded: &Loaded, expectations: &[Expectation], judgements: &[Judgement]) -> Vec<String> {
    let notice = |(expectation, number): (&Expectation, u32)| {
        let own: Vec<&Judgement> = judgements.iter().filter(|one| one.expectation == number).collect();
        let is_in_doubt = |setting: &u32| match own.iter().find(|one| one.setting == *setting) {
            Some(one) => one.verdict == Verdict::Held && !one.because.is_empty(),
            None => needs_full_load(expectation),
        };
        let samples = expectation.settings.iter().copied().filter(|setting| sampled(loaded, *setting).is_some());
        let mut names: Vec<String> = samples.filter(is_in_doubt).map(|setting| case_name(loaded, setting)).collect();
        names.sort_unstable();
        names.dedup();
        let (text, cases) = (&own.first()?.text, list(names.iter().map(String::as_str), NAMED_MAX));
        (!names.is_empty()).then(|| match needs_full_load(expectation) {
            true => format!("{text}: not judged in {cases}, since {NO_QUEUES}"),
            false => format!("{text}: {NONE_SEEN}, which can miss rare events ({cases})"),
        })
    };
    expectations.iter().zip(0..).filter(|_| loaded.base.has_cases()).filter_map(notice).collect()
}

fn sampled(loaded: &Loaded, number: u32) -> Option<&Setting> {
    loaded.settings.get(number as usize).filter(|setting| setting.spec.sample.is_some_and(|sample| sample > 1))
}

/// Whether it is the cases that set `sample`.
fn cases_sample(loaded: &Loaded) -> bool {
    loaded.base.has_cases() && loaded.base.sample.is_none()
}

fn case_name(loaded: &Loaded, setting: u32) -> String {
    let mut values = loaded.base.sweep.axes.iter().zip(&loaded.settings[setting as usize].values);
    values.find(|(axis, _)| axis.cases).map_or_else(String::new, |(_, point)| point.value.label())
}

fn needs_full_load(expectation: &Expectation) -> bool {
    matches!(&expectation.subject, Subject::Metric { query, .. } if query.metric.needs_full_load())
}

/// Whether an expectation has passed because the runs saw no event of a kind that the configuration allows.
fn rests_on_zero(expectation: &Expectation, setting: &Setting, runs: &dyn Runs) -> bool {
    let Some(place) = expectation.settings.iter().position(|number| *number == setting.number) else { return false };
    let is_guaranteed = |property: Property| matches!(setting.spec.guarantee(property), Guarantee::Guaranteed);
    let (query, bounds) = match &expectation.subject {
        Subject::Property { properties, must_break, is_all } => {
            return !must_break && !is_all && !properties[place].iter().copied().all(is_guaranteed);
        }
        Subject::Metric { versus: Some(_), .. } => return false,
        Subject::Metric { query, bounds, .. } => (query, bounds),
    };
    let values = |query: &Query| -> Vec<MetricValue> {
        (0..runs.seeds(setting.number)).map(|seed| runs.value(setting.number, seed, query)).collect()
    };
    let is_always = |number: f64| values(query).iter().all(|value| *value == MetricValue::Number(number));
    if let Metric::Success(op) = query.metric {
        // Faults fail the same share of a sample's operations, so enough of them do show a limit below 100 %.
        let is_too_strict = |limit: f64| {
            let counts = values(&auxiliary(&Metric::Count(op), &query.narrow));
            let real: f64 = counts.into_iter().filter_map(MetricValue::number).sum();
            (1.0 - limit) * real < UNSEEN_EVENTS * setting.spec.sample.map_or(1.0, f64::from)
        };
        let is_lower_limit = bounds.iter().all(|bound| matches!(bound.kind, BoundKind::AtLeast | BoundKind::Above));
        let mut limits = bounds.iter().filter_map(|bound| expectation.bound_at(bound, place));
        return is_always(1.0) && (!is_lower_limit || limits.any(is_too_strict));
    }
    let counts_events = match ruled_out_by(&query.metric) {
        Some(property) => !is_guaranteed(property),
        None => query.metric.counts_sampled_events(),
    };
    counts_events && is_always(0.0)
}
