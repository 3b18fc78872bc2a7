//! Evaluates expectations across settings and seeds, reading the results through the [`Runs`] trait.
//!
//! An inconclusive expectation never counts as held.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::expectation::{
    Bound, BoundKind, Comparison, Expectation, Query, SeedAggregation, Subject, Tolerance, shown,
};
use super::properties::{Property, PropertyResult};
use crate::kernel::math::sqrt;
use crate::measure::humanize::{occurrences, with_commas};
use crate::measure::metrics::{HISTORY_TRUNCATED_REASON, Unit};
use crate::measure::{Metric, MetricValue, share};
use crate::staleness::MISSED_SHOWN;

/// The verdict on an expectation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(from = "Option<bool>", into = "Option<bool>")]
pub enum Verdict {
    Held,
    /// Inconclusive: there is no value to check, or too few samples.
    NotJudged,
    Broken,
}

/// The stored form of a verdict, which is `None` if it is inconclusive.
impl From<Verdict> for Option<bool> {
    fn from(verdict: Verdict) -> Option<bool> {
        match verdict {
            Verdict::Held => Some(true),
            Verdict::Broken => Some(false),
            Verdict::NotJudged => None,
        }
    }
}

impl From<Option<bool>> for Verdict {
    fn from(held: Option<bool>) -> Verdict {
        match held {
            Some(true) => Verdict::Held,
            Some(false) => Verdict::Broken,
            None => Verdict::NotJudged,
        }
    }
}

/// The run results that expectations are evaluated against.
pub trait Runs {
    /// Returns the number of seeds run for `setting`.
    fn seeds(&self, setting: u32) -> u32;
    /// Returns the value of `query` in the run of `setting` with seed index `seed`.
    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue;
    /// Returns the result of checking `property` in the given run.
    fn finding(&self, setting: u32, seed: u32, property: Property) -> PropertyResult;
    /// Explains why a metric bound did not hold in the given run. Implementations with more information can override
    /// the default explanation, `reason`.
    fn explain(&self, _setting: u32, _seed: u32, reason: String) -> String {
        reason
    }
}

/// The result of evaluating one expectation in one setting.
#[derive(Clone, PartialEq, Debug)]
pub struct ExpectationResult {
    /// Zero-based index of the expectation in the file.
    pub expectation: u32,
    /// Index of the setting.
    pub setting: u32,
    /// Human-readable form of the expectation.
    pub text: String,
    /// The value for the seed that violated the expectation. Otherwise the median across seeds, or the mean if the
    /// expectation is about the mean.
    pub value: Option<f64>,
    pub unit: Unit,
    /// Whether the expectation held.
    pub verdict: Verdict,
    /// Why the expectation was violated or inconclusive; empty if it held.
    pub because: String,
    /// Index of the first seed that violated the expectation.
    pub broken_by: Option<u32>,
    /// The entry in the claims ledger that this expectation tests.
    pub claim: Option<String>,
}

/// Evaluates each expectation, in order, in every setting that it applies to.
pub fn evaluate(expectations: &[Expectation], runs: &dyn Runs) -> Vec<ExpectationResult> {
    let mut judgements = Vec::new();
    for (index, expectation) in expectations.iter().enumerate() {
        for position in 0..expectation.settings.len() {
            let evaluation = Evaluation { expectation, expectation_index: index as u32, position, runs };
            judgements.extend(evaluation.evaluate());
        }
    }
    judgements
}

/// Returns the minimum and maximum value across seeds, if a metric expectation checks several seeds individually.
pub fn range_across_seeds(expectation: &Expectation, setting: u32, runs: &dyn Runs) -> Option<[f64; 2]> {
    let Subject::Metric { query, versus, .. } = &expectation.subject else { return None };
    let is_per_seed = !matches!(expectation.over, Some(SeedAggregation::Mean | SeedAggregation::Median));
    let position = expectation.settings.binary_search(&setting).ok()?;
    if !is_per_seed || runs.seeds(setting) <= 1 {
        return None;
    }
    let evaluation = Evaluation { expectation, expectation_index: 0, position, runs };
    let mut values = Vec::new();
    for seed in 0..runs.seeds(setting) {
        if let Ok(value) = evaluation.seed_value(seed) {
            values.push(value);
        } else if versus.is_none() && matches!(runs.value(setting, seed, query), MetricValue::AtLeast(_)) {
            values.push(f64::INFINITY);
        }
    }
    Some([values.iter().copied().reduce(f64::min)?, values.iter().copied().reduce(f64::max)?])
}

/// Returns the exit status: 0 if everything held, 1 if any expectation (including a step's) was violated, or 3 if none
/// was violated but some were inconclusive.
pub fn exit_status(judgements: &[ExpectationResult], has_step_violation: bool) -> u8 {
    let worst = judgements.iter().map(|judgement| judgement.verdict).max().unwrap_or(Verdict::Held);
    match worst {
        _ if has_step_violation => 1,
        Verdict::Broken => 1,
        Verdict::NotJudged => 3,
        Verdict::Held => 0,
    }
}

struct Evaluation<'a> {
    expectation: &'a Expectation,
    expectation_index: u32,
    /// Position of the evaluated setting in `expectation.settings`.
    position: usize,
    runs: &'a dyn Runs,
}

/// The verdict for one seed, with the reason if it is violated or inconclusive.
type SeedVerdict = (Verdict, String);

const HELD: SeedVerdict = (Verdict::Held, String::new());
const NO_VIOLATION: &str = "expected a violation, but the property held";

impl Evaluation<'_> {
    fn setting(&self) -> u32 {
        self.expectation.settings[self.position]
    }

    fn evaluate(&self) -> Option<ExpectationResult> {
        match &self.expectation.subject {
            Subject::Metric { query, versus, bounds, within } => {
                // Skip a setting that would be compared with itself or with a skipped combination.
                if let Some(versus) = versus
                    && versus.settings[self.position]
                        .is_none_or(|other| other == self.setting() && versus.query == *query)
                {
                    return None;
                }
                // A bound may skip this point of its axis.
                let applicable: Vec<(BoundKind, f64)> = bounds
                    .iter()
                    .filter_map(|bound: &Bound| {
                        self.expectation.bound_at(bound, self.position).map(|value| (bound.kind, value))
                    })
                    .collect();
                if applicable.is_empty() {
                    return None;
                }
                Some(self.evaluate_metric(&applicable, *within))
            }
            Subject::Property { properties, must_break, .. } => {
                self.evaluate_properties(&properties[self.position], *must_break)
            }
        }
    }

    fn judgement(
        &self,
        value: Option<f64>,
        unit: Unit,
        (verdict, because): SeedVerdict,
        broken_by: Option<u32>,
    ) -> ExpectationResult {
        let mut text = self.expectation.text(self.position);
        if let Subject::Metric { within: Some(Tolerance::StandardErrors(multiple)), .. } = self.expectation.subject {
            // With few seeds the standard error is itself uncertain, so the confidence level uses Student's
            // t-distribution.
            let level = share::level_of_errors(multiple, self.runs.seeds(self.setting()));
            text.push_str(&format!(" (level {})", share::percent(level)));
        }
        ExpectationResult {
            expectation: self.expectation_index,
            setting: self.setting(),
            text,
            value,
            unit,
            verdict,
            because,
            broken_by,
            claim: self.expectation.claim.clone(),
        }
    }

    fn unit(&self) -> Unit {
        match &self.expectation.subject {
            Subject::Metric { versus: Some(versus), .. } if versus.comparison == Comparison::Ratio => Unit::Ratio,
            Subject::Metric { query, .. } => query.metric.unit(),
            Subject::Property { .. } => Unit::Count,
        }
    }

    /// Returns the value for one seed, or the reason why there is none.
    fn seed_value(&self, seed: u32) -> Result<f64, String> {
        let Subject::Metric { query, versus, .. } = &self.expectation.subject else {
            unreachable!("only metric expectations have values")
        };
        let left = to_number(self.runs.value(self.setting(), seed, query), query)?;
        let Some(versus) = versus else { return Ok(left) };
        let Some(setting) = versus.settings[self.position] else {
            return Err("the sweep has no matching setting to compare this setting with".into());
        };
        let right = to_number(self.runs.value(setting, seed, &versus.query), &versus.query)?;
        match versus.comparison {
            Comparison::Difference => Ok(left - right),
            Comparison::Ratio if right == 0.0 => Err("the ratio is undefined because its denominator is 0".into()),
            Comparison::Ratio => Ok(left / right),
        }
    }

    fn evaluate_metric(&self, bounds: &[(BoundKind, f64)], within: Option<Tolerance>) -> ExpectationResult {
        match self.expectation.over.unwrap_or(SeedAggregation::Each) {
            SeedAggregation::Mean | SeedAggregation::Median => self.evaluate_aggregate(bounds, within),
            over => self.evaluate_each_seed(over, bounds, within),
        }
    }

    fn evaluate_aggregate(&self, bounds: &[(BoundKind, f64)], within: Option<Tolerance>) -> ExpectationResult {
        let unit = self.unit();
        // Compute the statistic twice: with censored values at their lower bounds, and at infinity.
        let lowest = self.imputed_values(|low| low).and_then(|values| self.aggregate(&values));
        let highest = self.imputed_values(|_| f64::INFINITY).and_then(|values| self.aggregate(&values));
        let (value, verdict) = match (lowest, highest) {
            (Ok((low, _)), Ok((high, _))) if low < high => (None, self.check_lower_bound(low, bounds, within)),
            (Ok((value, standard_error)), _) => {
                (Some(value), check_bounds(value, bounds, within, standard_error, unit))
            }
            (Err(reason), _) => (None, (Verdict::NotJudged, reason)),
        };
        self.judgement(value, unit, verdict, None)
    }

    /// Returns the value for each seed. `impute` maps the lower bound of a censored (unfinished) duration to a value.
    fn imputed_values(&self, impute: fn(f64) -> f64) -> Result<Vec<f64>, String> {
        let mut values = Vec::new();
        for seed in 0..self.runs.seeds(self.setting()) {
            values.push(match self.seed_value(seed) {
                Ok(value) => value,
                Err(reason) => impute(self.lower_bound(seed).ok_or(reason)?),
            });
        }
        Ok(values)
    }

    fn evaluate_each_seed(
        &self,
        over: SeedAggregation,
        bounds: &[(BoundKind, f64)],
        within: Option<Tolerance>,
    ) -> ExpectationResult {
        let unit = self.unit();
        let mut values = Vec::new();
        let mut verdicts = Vec::new();
        for seed in 0..self.runs.seeds(self.setting()) {
            let measured = self.seed_value(seed);
            let (verdict, reason) = match &measured {
                Ok(value) => check_bounds(*value, bounds, within, None, unit),
                Err(reason) => match self.lower_bound(seed) {
                    Some(minimum) => self.check_lower_bound(minimum, bounds, within),
                    None => (Verdict::NotJudged, reason.clone()),
                },
            };
            values.push(measured.ok());
            if verdict == Verdict::Held {
                verdicts.push(HELD);
            } else {
                verdicts.push((verdict, self.runs.explain(self.setting(), seed, reason)));
            }
        }

        let (verdict, deciding_seed) = combine_seeds(&verdicts, over, false);
        let known_values: Vec<_> = values.iter().flatten().copied().collect();
        let mut value = deciding_seed.and_then(|seed| values[seed as usize]);
        // The median of the remaining seeds could be within the bound, and so appear to contradict the verdict.
        let would_mislead = verdict.0 != Verdict::Held && known_values.len() < values.len();
        if value.is_none() && !known_values.is_empty() && !would_mislead {
            value = Some(median(&known_values));
        }
        self.judgement(value, unit, verdict, deciding_seed)
    }

    /// Returns the lower bound of a duration that was unfinished when the run ended. Ratios and differences have none.
    fn lower_bound(&self, seed: u32) -> Option<f64> {
        let Subject::Metric { query, versus: None, .. } = &self.expectation.subject else { return None };
        let MetricValue::AtLeast(minimum) = self.runs.value(self.setting(), seed, query) else { return None };
        Some(minimum)
    }

    /// Checks a value of which only a lower bound is known. The verdict is conclusive only if all greater values share
    /// it.
    fn check_lower_bound(&self, minimum: f64, bounds: &[(BoundKind, f64)], within: Option<Tolerance>) -> SeedVerdict {
        let unit = self.unit();
        let verdict = |value, bound: &(BoundKind, f64)| check_bounds(value, &[*bound], within, None, unit).0;
        let is_always =
            |expected, bound: &_| verdict(minimum, bound) == expected && verdict(f64::INFINITY, bound) == expected;
        if bounds.iter().any(|bound| minimum >= bound.1 && is_always(Verdict::Broken, bound)) {
            return (Verdict::Broken, format!("measured at least {}", shown(minimum, unit)));
        }
        match &self.expectation.subject {
            Subject::Metric { query, .. } if !bounds.iter().all(|bound| is_always(Verdict::Held, bound)) => {
                (Verdict::NotJudged, unfinished_reason(minimum, query))
            }
            _ => HELD,
        }
    }

    /// Returns either the median of `values`, or their mean and its standard error.
    fn aggregate(&self, values: &[f64]) -> Result<(f64, Option<f64>), String> {
        if values.is_empty() {
            return Err("no runs".into());
        }
        if self.expectation.over == Some(SeedAggregation::Median) {
            return Ok((median(values), None));
        }
        let count = values.len() as f64;
        let mean = values.iter().sum::<f64>() / count;
        let sum_of_squares = values.iter().map(|value| (value - mean) * (value - mean)).sum::<f64>();
        let standard_error = if values.len() > 1 { Some(sqrt(sum_of_squares / (count - 1.0) / count)) } else { None };
        Ok((mean, standard_error))
    }

    fn evaluate_properties(&self, properties: &[Property], must_break: bool) -> Option<ExpectationResult> {
        if properties.is_empty() {
            return None;
        }
        let seeds = self.runs.seeds(self.setting());
        let check_seed = |seed: u32| {
            let finding = |property: &Property| (*property, self.runs.finding(self.setting(), seed, *property));
            combine_findings(properties.iter().map(finding).collect(), must_break)
        };
        let over =
            self.expectation.over.unwrap_or(if must_break { SeedAggregation::Some } else { SeedAggregation::Each });
        let (verdict, broken_by) = combine_seeds(&(0..seeds).map(check_seed).collect::<Vec<_>>(), over, must_break);
        Some(self.judgement(None, Unit::Count, verdict, broken_by))
    }
}

/// Combines the findings of one run. Any violation decides the verdict; an inconclusive property never counts as held.
fn combine_findings(findings: Vec<(Property, PropertyResult)>, must_break: bool) -> SeedVerdict {
    let mut inconclusive: Vec<&str> = Vec::new();
    let mut reason = "";
    for (property, finding) in &findings {
        match finding {
            PropertyResult::Violated { .. } if must_break => return HELD,
            PropertyResult::Violated { violations, example } => {
                let message =
                    format!("{}violated {}: {example}", reason_prefix(property.name()), occurrences(*violations));
                return (Verdict::Broken, message);
            }
            PropertyResult::NotJudged(cause) => {
                if inconclusive.is_empty() {
                    reason = cause;
                }
                inconclusive.push(property.name());
            }
            PropertyResult::Held => {}
        }
    }
    let message = match inconclusive.as_slice() {
        [] if must_break => return (Verdict::Broken, NO_VIOLATION.into()),
        [] => return HELD,
        // The expectation's text already names the property.
        [_] if findings.len() == 1 => reason.to_string(),
        [only] => format!("`{only}` could not be checked because {reason}"),
        [first, ..] => format!(
            "{} of {} properties, including `{first}`, could not be checked because {reason}",
            inconclusive.len(),
            findings.len()
        ),
    };
    (Verdict::NotJudged, message)
}

/// Combines per-seed verdicts. If the combined verdict is `Broken`, also returns the first violating seed.
fn combine_seeds(seeds: &[SeedVerdict], over: SeedAggregation, must_break: bool) -> (SeedVerdict, Option<u32>) {
    let count = |expected: Verdict| seeds.iter().filter(|(verdict, _)| *verdict == expected).count();
    let first = |expected: Verdict| {
        let position = seeds
            .iter()
            .position(|(verdict, _)| *verdict == expected)
            .expect("a seed with this verdict was counted above");
        (position as u32, &seeds[position].1)
    };
    let held = count(Verdict::Held);
    let inconclusive = count(Verdict::NotJudged);
    let needed = match over {
        SeedAggregation::Each | SeedAggregation::Mean | SeedAggregation::Median => seeds.len(),
        SeedAggregation::Some => 1,
        SeedAggregation::Share(fraction) => (fraction * seeds.len() as f64 - 1e-9).ceil().max(0.0) as usize,
    };
    if seeds.is_empty() {
        return ((Verdict::NotJudged, "no runs".into()), None);
    }
    if held >= needed {
        return (HELD, None);
    }
    if held + inconclusive >= needed {
        return ((Verdict::NotJudged, first(Verdict::NotJudged).1.clone()), None);
    }
    let (broken_by, reason) = first(Verdict::Broken);
    let suffix = match (count(Verdict::Broken), seeds.len()) {
        (_, 1) => String::new(),
        (broken, total) if must_break => format!(" in {broken} of {total} runs"),
        (broken, total) if inconclusive > 0 => {
            format!(" (violated in {broken} of {total} runs, inconclusive in {inconclusive})")
        }
        (broken, total) => format!(" (violated in {broken} of {total} runs)"),
    };
    ((Verdict::Broken, format!("{reason}{suffix}")), Some(broken_by))
}

fn to_number(value: MetricValue, query: &Query) -> Result<f64, String> {
    match value {
        MetricValue::Number(number) => Ok(number),
        MetricValue::TooFewSamples if matches!(query.metric.row(), Metric::Visibility(_)) => Err(format!(
            "too few samples: each run needs {} reads whose delay after a write is near the visibility time; {}",
            with_commas(query.metric.samples_needed()),
            query.narrow.advice_for_more_samples()
        )),
        MetricValue::TooFewSamples => {
            let advice = query.narrow.advice_for_more_samples();
            let needed = with_commas(query.metric.samples_needed());
            Err(format!("too few samples: each run needs {needed} samples of this metric; {advice}"))
        }
        MetricValue::Never => Ok(f64::INFINITY),
        MetricValue::AtLeast(minimum) => Err(unfinished_reason(minimum, query)),
        MetricValue::NotJudged if query.narrow.nodes.is_some() && !query.metric.has_nodes() => {
            Err("this metric is not measured per node; remove `node`".into())
        }
        MetricValue::NotJudged if matches!(query.metric, Metric::WithinVersionsAt(versions, _) if versions.0 as usize >= MISSED_SHOWN) => {
            Err(format!("not measured: in `within_versions(K@T)`, K must be at most {}", MISSED_SHOWN - 1))
        }
        MetricValue::NotJudged if matches!(query.metric, Metric::WithinVersions(_) | Metric::WithinVersionsAt(..)) => {
            Err(format!("not measured: {HISTORY_TRUNCATED_REASON}"))
        }
        MetricValue::NotJudged if matches!(query.metric, Metric::FreshAt(_)) => {
            Err("not measured: the value would omit a client group with stale reads, because none of its reads \
                 started this long after a write; use a shorter `fresh_at` delay, or add `of GROUP`"
                .into())
        }
        MetricValue::NotJudged if query.metric.is_user_defined() => {
            Err("not measured: only `run`, `sweep`, `choose` and `drill` call your function, and only for whole runs"
                .into())
        }
        MetricValue::NotJudged => Err("not measured: the run did not record the data for this metric".into()),
        MetricValue::NothingToMeasure if matches!(query.metric, Metric::FreshAt(_)) => {
            Err("no data: no read began this long after a write; add clients with `write_then_read` in `mix` and this \
                 delay as `read_after`"
                .into())
        }
        MetricValue::NothingToMeasure => Err("no data; add the operations or events that the metric measures".into()),
    }
}

fn unfinished_reason(minimum: f64, query: &Query) -> String {
    if query.metric.distribution().is_some_and(|distribution| distribution.op_class().is_some()) {
        return format!(
            "the value depends on operations that were unfinished when the run ended; the finished operations alone \
             give {}",
            shown(minimum, Unit::Ms)
        );
    }
    let cause = query.metric.cause_of_lower_bound().unwrap_or("still in progress when the run ended");
    // Other times, such as the age of a hint for a dead node, may never end.
    let advice = if Metric::RECOVERY_TIMES.contains(&query.metric) { "; raise `settle`" } else { "" };
    format!("the value is at least {} ({cause}{advice})", shown(minimum, query.metric.unit()))
}

fn check_bounds(
    value: f64,
    bounds: &[(BoundKind, f64)],
    within: Option<Tolerance>,
    standard_error: Option<f64>,
    unit: Unit,
) -> SeedVerdict {
    for &(kind, bound) in bounds {
        let slack = unit.slack(bound);
        let ok = match kind {
            BoundKind::AtLeast => value >= bound - slack,
            BoundKind::AtMost => value <= bound + slack,
            BoundKind::Above => value > bound,
            BoundKind::Below => value < bound,
            BoundKind::Equals => (value - bound).abs() <= slack,
            BoundKind::CloseTo => {
                let tolerance = match (within, standard_error) {
                    (Some(Tolerance::Absolute(distance)), _) => distance,
                    (Some(Tolerance::Relative(fraction)), _) => fraction * bound.abs(),
                    (Some(Tolerance::StandardErrors(multiple)), Some(standard_error)) => multiple * standard_error,
                    (Some(Tolerance::StandardErrors(_)), None) => {
                        return (
                            Verdict::NotJudged,
                            "at least two seeds are required to compute a standard error".into(),
                        );
                    }
                    (None, _) => 0.0,
                };
                (value - bound).abs() <= tolerance + slack
            }
        };
        if !ok {
            return (Verdict::Broken, value_as_reason(value, unit));
        }
    }
    HELD
}

/// Returns the median of `values`, or NaN if there are none.
pub fn median(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.sort_unstable_by(f64::total_cmp);
    match sorted.len() {
        0 => f64::NAN,
        odd if odd % 2 == 1 => sorted[odd / 2],
        even => (sorted[even / 2 - 1] + sorted[even / 2]) / 2.0,
    }
}

const VALUE_PREFIX: &str = "measured ";

fn value_as_reason(value: f64, unit: Unit) -> String {
    format!("{VALUE_PREFIX}{}", shown(value, unit))
}

fn reason_prefix(property: &str) -> String {
    format!("{property} was ")
}

impl ExpectationResult {
    /// Returns the reason for a violation without the measured value or the name of `property`, for output that shows
    /// these separately. Returns `None` if the reason repeats neither.
    pub fn short_reason(&self, property: Option<&str>) -> Option<String> {
        match property {
            Some(name) => self.because.strip_prefix(&reason_prefix(name)).map(String::from),
            None if self.because == value_as_reason(self.value?, self.unit) => Some(String::new()),
            // The value is that of one seed, and the number of runs follows in parentheses.
            None => Some(self.because.strip_prefix(VALUE_PREFIX)?.split_once(" (")?.1.strip_suffix(')')?.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::expectation::{QueryFilter, Versus};
    use crate::measure::Metric;

    #[test]
    fn inconclusive_reason_matches_named_property() {
        let findings = vec![
            (Property::Regular, PropertyResult::NotJudged("no key was read")),
            (Property::Convergence, PropertyResult::NotJudged("no rest")),
        ];
        assert_eq!(
            combine_findings(findings, false).1,
            "2 of 2 properties, including `regular`, could not be checked because no key was read"
        );
    }

    struct FakeRuns(Vec<Vec<MetricValue>>, PropertyResult);

    impl Runs for FakeRuns {
        fn seeds(&self, setting: u32) -> u32 {
            self.0[setting as usize].len() as u32
        }
        fn value(&self, setting: u32, seed: u32, _: &Query) -> MetricValue {
            self.0[setting as usize][seed as usize]
        }
        fn finding(&self, _: u32, _: u32, _: Property) -> PropertyResult {
            self.1.clone()
        }
    }

    fn query(path: &str) -> Query {
        Query { metric: Metric::from_path(path).expect("valid metric path"), narrow: QueryFilter::default() }
    }

    fn expect(path: &str, kind: BoundKind, values: Vec<Option<f64>>, settings: usize) -> Expectation {
        Expectation {
            subject: Subject::Metric {
                query: query(path),
                versus: None,
                bounds: vec![Bound { kind, values }],
                within: None,
            },
            settings: (0..settings as u32).collect(),
            points: (0..settings as u32).collect(),
            over: None,
            claim: None,
            accepted: Vec::new(),
        }
    }

    fn numbers(values: &[f64]) -> Vec<MetricValue> {
        values.iter().map(|value| MetricValue::Number(*value)).collect()
    }

    fn evaluate_rows(expectation: Expectation, rows: Vec<Vec<MetricValue>>) -> Vec<(Verdict, Option<f64>)> {
        let runs = FakeRuns(rows, PropertyResult::Held);
        evaluate(&[expectation], &runs).into_iter().map(|judgement| (judgement.verdict, judgement.value)).collect()
    }

    #[test]
    fn one_violating_seed_fails_expectation() {
        let expectation = expect("stale.reads", BoundKind::Equals, vec![Some(1.0)], 1);
        let runs = FakeRuns(vec![numbers(&[1.0, 1.0])], PropertyResult::Held);
        let results = evaluate(std::slice::from_ref(&expectation), &runs);
        assert_eq!((results[0].text.as_str(), results[0].verdict), ("stale.reads equals 1", Verdict::Held));
        let several = expect("lost.writes", BoundKind::Above, vec![Some(50.0)], 1);
        assert_eq!(
            evaluate_rows(several, vec![numbers(&[287.0, 251.0, 260.0])]),
            [(Verdict::Held, Some(260.0))],
            "the median"
        );
        assert_eq!(exit_status(&results, false), 0);
        let results = evaluate(&[expectation], &FakeRuns(vec![numbers(&[1.0, 3.0, 1.0])], PropertyResult::Held));
        assert_eq!((results[0].verdict, results[0].broken_by), (Verdict::Broken, Some(1)));
        assert_eq!(results[0].because, "measured 3 (violated in 1 of 3 runs)");
        assert_eq!(exit_status(&results, false), 1);
    }

    #[test]
    fn inconclusive_value_never_counts_as_held() {
        let row = |value| vec![vec![MetricValue::Number(0.0), value]];
        for value in [MetricValue::TooFewSamples, MetricValue::NotJudged, MetricValue::NothingToMeasure] {
            let expectation = expect("lost.writes", BoundKind::AtMost, vec![Some(0.0)], 1);
            let results = evaluate(&[expectation], &FakeRuns(row(value), PropertyResult::Held));
            assert_eq!(results[0].verdict, Verdict::NotJudged);
            assert_eq!(exit_status(&results, false), 3);
            assert_eq!(exit_status(&results, true), 1, "a step violation takes precedence");
        }
        // One violating seed decides the verdict, even if others are inconclusive.
        let expectation = expect("lost.writes", BoundKind::AtLeast, vec![Some(1.0)], 1);
        let results = evaluate(&[expectation], &FakeRuns(row(MetricValue::NotJudged), PropertyResult::Held));
        assert_eq!(results[0].verdict, Verdict::Broken);
        assert_eq!(results[0].because, "measured 0 (violated in 1 of 2 runs, inconclusive in 1)");
    }

    #[test]
    fn seeds_are_combined_according_to_over() {
        let over = |over: SeedAggregation, values: &[f64]| {
            let expectation =
                Expectation { over: Some(over), ..expect("stale.reads", BoundKind::AtLeast, vec![Some(2.0)], 1) };
            evaluate_rows(expectation, vec![numbers(values)])[0].0
        };
        assert_eq!(over(SeedAggregation::Each, &[1.0, 3.0]), Verdict::Broken);
        assert_eq!(over(SeedAggregation::Mean, &[1.0, 3.0]), Verdict::Held);
        assert_eq!(over(SeedAggregation::Median, &[0.0, 1.0, 30.0]), Verdict::Broken);
        assert_eq!(over(SeedAggregation::Some, &[1.0, 3.0]), Verdict::Held);
        assert_eq!(over(SeedAggregation::Share(0.5), &[1.0, 3.0]), Verdict::Held);
        assert_eq!(over(SeedAggregation::Share(0.6), &[1.0, 3.0]), Verdict::Broken);
    }

    #[test]
    fn close_to_uses_within_as_tolerance() {
        let verdict = |within: Tolerance, values: &[f64]| {
            let mut expectation = expect("get.latency.mean", BoundKind::CloseTo, vec![Some(10.0)], 1);
            let Subject::Metric { within: field, .. } = &mut expectation.subject else { unreachable!() };
            *field = Some(within);
            expectation.over = Some(SeedAggregation::Mean);
            evaluate_rows(expectation, vec![numbers(values)])[0].0
        };
        assert_eq!(verdict(Tolerance::Relative(0.02), &[10.2]), Verdict::Held);
        assert_eq!(verdict(Tolerance::Relative(0.02), &[10.3]), Verdict::Broken);
        assert_eq!(verdict(Tolerance::Absolute(0.5), &[9.5]), Verdict::Held);
        // Mean 10.4, standard error 0.1.
        assert_eq!(verdict(Tolerance::StandardErrors(4.0), &[10.3, 10.5]), Verdict::Held);
        assert_eq!(verdict(Tolerance::StandardErrors(3.0), &[10.3, 10.5]), Verdict::Broken);
        assert_eq!(verdict(Tolerance::StandardErrors(4.0), &[10.0]), Verdict::NotJudged);
    }

    #[test]
    fn axis_bounds_apply_per_point_and_null_skips_point() {
        let expectation = expect("stale.reads", BoundKind::AtMost, vec![Some(1.0), None, Some(3.0)], 3);
        let results = evaluate_rows(expectation, vec![numbers(&[1.0]), numbers(&[9.0]), numbers(&[4.0])]);
        assert_eq!(results, [(Verdict::Held, Some(1.0)), (Verdict::Broken, Some(4.0))]);
    }

    #[test]
    fn comparison_pairs_runs_by_seed() {
        let mut expectation = expect("get.latency.mean", BoundKind::AtLeast, vec![Some(1.5)], 1);
        let Subject::Metric { versus, .. } = &mut expectation.subject else { unreachable!() };
        let other = Versus { query: query("get.latency.mean"), settings: vec![Some(1)], comparison: Comparison::Ratio };
        *versus = Some(Box::new(other));
        let results = evaluate_rows(expectation.clone(), vec![numbers(&[3.0, 30.0]), numbers(&[2.0, 10.0])]);
        assert_eq!(results, [(Verdict::Held, Some(2.25))], "1.5 and 3");
        // A query is never compared with itself in the same setting.
        let Subject::Metric { versus: Some(versus), .. } = &mut expectation.subject else { unreachable!() };
        versus.settings = vec![Some(0)];
        assert_eq!(evaluate_rows(expectation, vec![numbers(&[3.0])]), []);
    }

    #[test]
    fn must_break_requires_violation() {
        let expectation = |must_break| Expectation {
            subject: Subject::Property { properties: vec![vec![Property::MinimalMovement]], is_all: false, must_break },
            ..expect("stale.reads", BoundKind::AtMost, vec![], 1)
        };
        let verdict = |must_break, finding: PropertyResult| {
            evaluate(&[expectation(must_break)], &FakeRuns(vec![numbers(&[0.0])], finding))[0].verdict
        };
        let violated = PropertyResult::Violated { violations: 2, example: "n1".into() };
        assert_eq!(verdict(false, PropertyResult::Held), Verdict::Held);
        assert_eq!(verdict(true, PropertyResult::Held), Verdict::Broken);
        assert_eq!(verdict(false, violated.clone()), Verdict::Broken);
        assert_eq!(verdict(true, violated), Verdict::Held);
        assert_eq!(verdict(true, PropertyResult::NotJudged("no judge")), Verdict::NotJudged);
    }
}
