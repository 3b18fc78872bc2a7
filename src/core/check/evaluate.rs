//! Judges expectations over settings and seeds.
//!
//! An expectation that could not be judged never counts as held.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use super::expectation::{Bound, BoundKind, Comparison, Expectation, Over, Query, Subject, Within, shown};
use super::properties::{Finding, Property};
use crate::kernel::math::sqrt;
use crate::measure::Metric;
use crate::measure::MetricValue;
use crate::measure::humanize::{occurrences, with_commas};
use crate::measure::metrics::HISTORY_TRUNCATED_REASON;
use crate::measure::metrics::Unit;
use crate::measure::share;
use crate::staleness::MISSED_SHOWN;

/// The verdict on an expectation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Verdict {
    Held,
    /// There is no value to judge, or too few samples.
    NotJudged,
    Broken,
}

/// The runs that are judged.
pub trait Runs {
    /// How many seeds a setting has.
    fn seeds(&self, setting: u32) -> u32;
    /// The value of a query in the run of a setting with the `seed`-th seed.
    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue;
    /// The finding on a property in that run.
    fn finding(&self, setting: u32, seed: u32, property: Property) -> Finding;
    /// Why a bound on a metric did not hold in that run. An implementation that knows more than the value can replace
    /// the default explanation, `because`.
    fn explain(&self, _setting: u32, _seed: u32, because: String) -> String {
        because
    }
}

/// The judgement of one expectation in one setting.
#[derive(Clone, PartialEq, Debug)]
pub struct Judgement {
    /// Number of the expectation in the file, from 0.
    pub expectation: u32,
    /// Number of the setting.
    pub setting: u32,
    /// The expectation in words.
    pub text: String,
    /// The value of the seed that broke the expectation; else the median over seeds, or the mean if
    /// that is what is expected.
    pub value: Option<f64>,
    pub unit: Unit,
    /// How it came out.
    pub verdict: Verdict,
    /// Why the expectation is broken or not judged; empty if it held.
    pub because: String,
    /// Index of the seed that broke the expectation.
    pub broken_by: Option<u32>,
    /// The claim of the ledger that the expectation decides.
    pub claim: Option<String>,
}

/// Judges all expectations, in their order, each in all its settings.
pub fn evaluate(expectations: &[Expectation], runs: &dyn Runs) -> Vec<Judgement> {
    let mut judgements = Vec::new();
    for (number, expectation) in expectations.iter().enumerate() {
        for place in 0..expectation.settings.len() {
            let evaluation = Evaluation { expectation, number: number as u32, place, runs };
            judgements.extend(evaluation.judge());
        }
    }
    judgements
}

/// The lowest and the highest value of a seed, if an expectation on a metric has judged several seeds one by one.
pub fn range_across_seeds(expectation: &Expectation, setting: u32, runs: &dyn Runs) -> Option<[f64; 2]> {
    let Subject::Metric { query, versus, .. } = &expectation.subject else { return None };
    let is_by_seed = !matches!(expectation.over, Some(Over::Mean | Over::Median));
    let place = expectation.settings.binary_search(&setting).ok()?;
    if !is_by_seed || runs.seeds(setting) <= 1 {
        return None;
    }
    let evaluation = Evaluation { expectation, number: 0, place, runs };
    let mut known = Vec::new();
    for seed in 0..runs.seeds(setting) {
        if let Ok(number) = evaluation.number(seed) {
            known.push(number);
        } else if versus.is_none() && matches!(runs.value(setting, seed, query), MetricValue::AtLeast(_)) {
            known.push(f64::INFINITY);
        }
    }
    Some([known.iter().copied().reduce(f64::min)?, known.iter().copied().reduce(f64::max)?])
}

/// The exit status: 0 if everything held, 1 if an expectation or the expectation of a step was broken, 3 if none was
/// broken but one could not be judged.
pub fn exit_status(judgements: &[Judgement], is_a_step_broken: bool) -> u8 {
    let worst = judgements.iter().map(|judgement| judgement.verdict).max().unwrap_or(Verdict::Held);
    match worst {
        _ if is_a_step_broken => 1,
        Verdict::Broken => 1,
        Verdict::NotJudged => 3,
        Verdict::Held => 0,
    }
}

struct Evaluation<'a> {
    expectation: &'a Expectation,
    number: u32,
    place: usize,
    runs: &'a dyn Runs,
}

/// The verdict on one seed, and why it is broken or not judged.
type SeedVerdict = (Verdict, String);

const HELD: SeedVerdict = (Verdict::Held, String::new());
const NO_VIOLATION: &str = "no violation was found";

impl Evaluation<'_> {
    fn setting(&self) -> u32 {
        self.expectation.settings[self.place]
    }

    fn judge(&self) -> Option<Judgement> {
        match &self.expectation.subject {
            Subject::Metric { query, versus, bounds, within } => {
                // A setting that would be compared with itself, or with a combination that was skipped, is left out.
                if let Some(versus) = versus
                    && versus.settings[self.place].is_none_or(|other| other == self.setting() && versus.query == *query)
                {
                    return None;
                }
                // A bound may leave out this point of its axis.
                let here: Vec<(BoundKind, f64)> = bounds
                    .iter()
                    .filter_map(|bound: &Bound| {
                        self.expectation.bound_at(bound, self.place).map(|value| (bound.kind, value))
                    })
                    .collect();
                if here.is_empty() {
                    return None;
                }
                Some(self.metric(&here, *within))
            }
            Subject::Property { properties, must_break, .. } => self.property(&properties[self.place], *must_break),
        }
    }

    fn judgement(
        &self,
        value: Option<f64>,
        unit: Unit,
        (verdict, because): SeedVerdict,
        broken_by: Option<u32>,
    ) -> Judgement {
        let mut text = self.expectation.text(self.place);
        if let Subject::Metric { within: Some(Within::StandardErrors(times)), .. } = self.expectation.subject {
            // The standard error of few seeds is itself uncertain, so the level is that of Student's distribution.
            let level = share::level_of_errors(times, self.runs.seeds(self.setting()));
            text.push_str(&format!(" (level {})", share::percent(level)));
        }
        Judgement {
            expectation: self.number,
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

    /// The value for one seed, or why there is none.
    fn number(&self, seed: u32) -> Result<f64, String> {
        let Subject::Metric { query, versus, .. } = &self.expectation.subject else {
            unreachable!("properties have no number")
        };
        let this = known(self.runs.value(self.setting(), seed, query), query)?;
        let Some(versus) = versus else { return Ok(this) };
        let Some(setting) = versus.settings[self.place] else {
            return Err("there is no setting to compare with".into());
        };
        let that = known(self.runs.value(setting, seed, &versus.query), &versus.query)?;
        match versus.comparison {
            Comparison::Difference => Ok(this - that),
            Comparison::Ratio if that == 0.0 => Err("the ratio is undefined: its denominator is 0".into()),
            Comparison::Ratio => Ok(this / that),
        }
    }

    fn metric(&self, bounds: &[(BoundKind, f64)], within: Option<Within>) -> Judgement {
        match self.expectation.over.unwrap_or(Over::Each) {
            Over::Mean | Over::Median => self.judge_the_middle(bounds, within),
            over => self.judge_each_seed(over, bounds, within),
        }
    }

    fn judge_the_middle(&self, bounds: &[(BoundKind, f64)], within: Option<Within>) -> Judgement {
        let unit = self.unit();
        // The statistic with each unfinished time at its lower bound, and with each at infinity.
        let lowest = self.completed_numbers(|least| least).and_then(|numbers| self.middle(&numbers));
        let highest = self.completed_numbers(|_| f64::INFINITY).and_then(|numbers| self.middle(&numbers));
        let (value, verdict) = match (lowest, highest) {
            (Ok((least, _)), Ok((most, _))) if least < most => (None, self.by_lower_bound(least, bounds, within)),
            (Ok((value, error)), _) => (Some(value), holds(value, bounds, within, error, unit)),
            (Err(because), _) => (None, (Verdict::NotJudged, because)),
        };
        self.judgement(value, unit, verdict, None)
    }

    /// The number of each seed. `complete` makes that of an unfinished time from its lower bound.
    fn completed_numbers(&self, complete: fn(f64) -> f64) -> Result<Vec<f64>, String> {
        let mut numbers = Vec::new();
        for seed in 0..self.runs.seeds(self.setting()) {
            numbers.push(match self.number(seed) {
                Ok(number) => number,
                Err(because) => complete(self.lower_bound(seed).ok_or(because)?),
            });
        }
        Ok(numbers)
    }

    fn judge_each_seed(&self, over: Over, bounds: &[(BoundKind, f64)], within: Option<Within>) -> Judgement {
        let unit = self.unit();
        let mut numbers = Vec::new();
        let mut verdicts = Vec::new();
        for seed in 0..self.runs.seeds(self.setting()) {
            let number = self.number(seed);
            let (verdict, because) = match &number {
                Ok(value) => holds(*value, bounds, within, None, unit),
                Err(because) => match self.lower_bound(seed) {
                    Some(least) => self.by_lower_bound(least, bounds, within),
                    None => (Verdict::NotJudged, because.clone()),
                },
            };
            numbers.push(number.ok());
            if verdict == Verdict::Held {
                verdicts.push(HELD);
            } else {
                verdicts.push((verdict, self.runs.explain(self.setting(), seed, because)));
            }
        }

        let (verdict, deciding_seed) = over_seeds(&verdicts, over, false);
        let known = Vec::from_iter(numbers.iter().flatten().copied());
        let mut value = deciding_seed.and_then(|seed| numbers[seed as usize]);
        // The other seeds would show a value within the limit beside a verdict that it does not explain.
        let would_mislead = verdict.0 != Verdict::Held && known.len() < numbers.len();
        if value.is_none() && !known.is_empty() && !would_mislead {
            value = Some(median(&known));
        }
        self.judgement(value, unit, verdict, deciding_seed)
    }

    /// What a time is at least that was not over when the run ended. A ratio or a difference has no such bound.
    fn lower_bound(&self, seed: u32) -> Option<f64> {
        let Subject::Metric { query, versus: None, .. } = &self.expectation.subject else { return None };
        let MetricValue::AtLeast(least) = self.runs.value(self.setting(), seed, query) else { return None };
        Some(least)
    }

    /// The verdict on a value of which only a lower bound is known. It has one only if every greater value has the same.
    fn by_lower_bound(&self, least: f64, bounds: &[(BoundKind, f64)], within: Option<Within>) -> SeedVerdict {
        let unit = self.unit();
        let verdict = |value, bound: &(BoundKind, f64)| holds(value, &[*bound], within, None, unit).0;
        let always = |wanted, bound: &_| verdict(least, bound) == wanted && verdict(f64::INFINITY, bound) == wanted;
        if bounds.iter().any(|bound| least >= bound.1 && always(Verdict::Broken, bound)) {
            return (Verdict::Broken, format!("measured at least {}", shown(least, unit)));
        }
        match &self.expectation.subject {
            Subject::Metric { query, .. } if !bounds.iter().all(|bound| always(Verdict::Held, bound)) => {
                (Verdict::NotJudged, not_over(least, query))
            }
            _ => HELD,
        }
    }

    /// Mean or median of the seeds, and the standard error of the mean.
    fn middle(&self, all: &[f64]) -> Result<(f64, Option<f64>), String> {
        if all.is_empty() {
            return Err("no runs".into());
        }
        if self.expectation.over == Some(Over::Median) {
            return Ok((median(all), None));
        }
        let count = all.len() as f64;
        let mean = all.iter().sum::<f64>() / count;
        let squares = all.iter().map(|value| (value - mean) * (value - mean)).sum::<f64>();
        let error = if all.len() > 1 { Some(sqrt(squares / (count - 1.0) / count)) } else { None };
        Ok((mean, error))
    }

    fn property(&self, properties: &[Property], must_break: bool) -> Option<Judgement> {
        if properties.is_empty() {
            return None;
        }
        let seeds = self.runs.seeds(self.setting());
        let judge = |seed: u32| {
            let finding = |property: &Property| (*property, self.runs.finding(self.setting(), seed, *property));
            of_findings(properties.iter().map(finding).collect(), must_break)
        };
        let over = self.expectation.over.unwrap_or(if must_break { Over::Some } else { Over::Each });
        let (verdict, by) = over_seeds(&(0..seeds).map(judge).collect::<Vec<_>>(), over, must_break);
        Some(self.judgement(None, Unit::Count, verdict, by))
    }
}

/// The outcome of one run: a violation of any property breaks it, and a property that was not judged has not held.
fn of_findings(findings: Vec<(Property, Finding)>, must_break: bool) -> SeedVerdict {
    let mut unknown: Vec<&str> = Vec::new();
    let mut reason = "";
    for (property, finding) in &findings {
        match finding {
            Finding::Violated { .. } if must_break => return HELD,
            Finding::Violated { violations, example } => {
                let because =
                    format!("{}violated {}: {example}", reason_prefix(property.name()), occurrences(*violations));
                return (Verdict::Broken, because);
            }
            Finding::NotJudged(because) => {
                if unknown.is_empty() {
                    reason = because;
                }
                unknown.push(property.name());
            }
            Finding::Held => {}
        }
    }
    let because = match unknown.as_slice() {
        [] if must_break => return (Verdict::Broken, NO_VIOLATION.into()),
        [] => return HELD,
        // The text of the expectation names the property already.
        [_] if findings.len() == 1 => reason.to_string(),
        [only] => format!("{only}: {reason}"),
        [first, ..] => format!("{} of {} properties, including {first}: {reason}", unknown.len(), findings.len()),
    };
    (Verdict::NotJudged, because)
}

/// The verdict over all seeds, and the seed that broke the expectation.
fn over_seeds(seeds: &[SeedVerdict], over: Over, must_break: bool) -> (SeedVerdict, Option<u32>) {
    let count = |wanted: Verdict| seeds.iter().filter(|(verdict, _)| *verdict == wanted).count();
    let first = |wanted: Verdict| {
        let place = seeds.iter().position(|(verdict, _)| *verdict == wanted).expect("it was counted");
        (place as u32, &seeds[place].1)
    };
    let held = count(Verdict::Held);
    let unknown = count(Verdict::NotJudged);
    let needed = match over {
        Over::Each | Over::Mean | Over::Median => seeds.len(),
        Over::Some => 1,
        Over::Share(share) => (share * seeds.len() as f64 - 1e-9).ceil().max(0.0) as usize,
    };
    if seeds.is_empty() {
        return ((Verdict::NotJudged, "no runs".into()), None);
    }
    if held >= needed {
        return (HELD, None);
    }
    if held + unknown >= needed {
        return ((Verdict::NotJudged, first(Verdict::NotJudged).1.clone()), None);
    }
    let (by, because) = first(Verdict::Broken);
    let of = match (count(Verdict::Broken), seeds.len()) {
        (_, 1) => String::new(),
        (broken, all) if must_break => format!(" in {broken} of {all} runs"),
        (broken, all) if unknown > 0 => format!(" (violated in {broken} of {all} runs, inconclusive in {unknown})"),
        (broken, all) => format!(" (violated in {broken} of {all} runs)"),
    };
    ((Verdict::Broken, format!("{because}{of}")), Some(by))
}

fn known(value: MetricValue, query: &Query) -> Result<f64, String> {
    match value {
        MetricValue::Number(number) => Ok(number),
        MetricValue::TooFewSamples if matches!(query.metric.row(), Metric::Visibility(_)) => Err(format!(
            "too few samples: each run needs {} reads near that time after a write",
            with_commas(query.metric.samples_needed())
        )),
        MetricValue::TooFewSamples => {
            let advice = query.narrow.advice_for_more_samples();
            Err(format!("too few samples: each run needs {}; {advice}", with_commas(query.metric.samples_needed())))
        }
        MetricValue::Never => Ok(f64::INFINITY),
        MetricValue::AtLeast(least) => Err(not_over(least, query)),
        MetricValue::NotJudged if query.narrow.nodes.is_some() && !query.metric.has_nodes() => {
            Err("measured only for all nodes together: remove `node`".into())
        }
        MetricValue::NotJudged if matches!(query.metric, Metric::WithinVersionsAt(versions, _) if versions.0 as usize >= MISSED_SHOWN) => {
            Err(format!("not measured: with a time, K can be at most {}", MISSED_SHOWN - 1))
        }
        MetricValue::NotJudged if matches!(query.metric, Metric::WithinVersions(_) | Metric::WithinVersionsAt(..)) => {
            Err(format!("not measured: {HISTORY_TRUNCATED_REASON}"))
        }
        MetricValue::NotJudged if matches!(query.metric, Metric::FreshAt(_)) => {
            Err("not measured: a group with stale reads has none that late".into())
        }
        MetricValue::NotJudged => Err("not measured: the run was not checked".into()),
        MetricValue::NothingToMeasure => Err("no data; add the operations or events that it measures".into()),
    }
}

fn not_over(least: f64, query: &Query) -> String {
    if query.metric.distribution().is_some_and(|of| of.op_class().is_some()) {
        return format!("depends on unfinished operations; the finished ones give {}", shown(least, Unit::Ms));
    }
    let why = query.metric.cause_of_lower_bound().unwrap_or("not over when the run ended");
    format!("≥ {}, and {why}", shown(least, query.metric.unit()))
}

fn holds(
    value: f64,
    bounds: &[(BoundKind, f64)],
    within: Option<Within>,
    error: Option<f64>,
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
                let reach = match (within, error) {
                    (Some(Within::Absolute(far)), _) => far,
                    (Some(Within::Relative(share)), _) => share * bound.abs(),
                    (Some(Within::StandardErrors(times)), Some(error)) => times * error,
                    (Some(Within::StandardErrors(_)), None) => {
                        return (Verdict::NotJudged, "a standard error needs at least two seeds".into());
                    }
                    (None, _) => 0.0,
                };
                (value - bound).abs() <= reach + slack
            }
        };
        if !ok {
            return (Verdict::Broken, value_as_reason(value, unit));
        }
    }
    HELD
}

/// The middle one, or the mean of the middle two.
pub fn median(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.sort_unstable_by(f64::total_cmp);
    match sorted.len() {
        0 => f64::NAN,
        odd if odd % 2 == 1 => sorted[odd / 2],
        even => (sorted[even / 2 - 1] + sorted[even / 2]) / 2.0,
    }
}

fn value_as_reason(value: f64, unit: Unit) -> String {
    format!("measured {}", shown(value, unit))
}

fn reason_prefix(property: &str) -> String {
    format!("{property} was ")
}

impl Judgement {
    /// The reason for a violation without the measured value or the name of `property`, for output that shows these
    /// separately. Returns `None` if the reason repeats neither.
    pub fn short_reason(&self, property: Option<&str>) -> Option<String> {
        match property {
            Some(name) => self.because.strip_prefix(&reason_prefix(name)).map(String::from),
            None => (self.because == value_as_reason(self.value?, self.unit)).then(String::new),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::expectation::{Narrow, Versus};
    use crate::measure::Metric;

    #[test]
    fn the_reason_belongs_to_the_property_that_is_named() {
        let findings = vec![
            (Property::Regular, Finding::NotJudged("no reads")),
            (Property::Convergence, Finding::NotJudged("no rest")),
        ];
        assert_eq!(of_findings(findings, false).1, "2 of 2 properties, including regular: no reads");
    }

    struct Table(Vec<Vec<MetricValue>>, Finding);

    impl Runs for Table {
        fn seeds(&self, setting: u32) -> u32 {
            self.0[setting as usize].len() as u32
        }
        fn value(&self, setting: u32, seed: u32, _: &Query) -> MetricValue {
            self.0[setting as usize][seed as usize]
        }
        fn finding(&self, _: u32, _: u32, _: Property) -> Finding {
            self.1.clone()
        }
    }

    fn query(path: &str) -> Query {
        Query { metric: Metric::from_path(path).expect("a metric"), narrow: Narrow::default() }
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
        }
    }

    fn numbers(values: &[f64]) -> Vec<MetricValue> {
        values.iter().map(|value| MetricValue::Number(*value)).collect()
    }

    fn judge(expectation: Expectation, rows: Vec<Vec<MetricValue>>) -> Vec<(Verdict, Option<f64>)> {
        let table = Table(rows, Finding::Held);
        evaluate(&[expectation], &table).into_iter().map(|j| (j.verdict, j.value)).collect()
    }

    #[test]
    fn an_expectation_holds_in_each_seed_or_is_broken_by_one() {
        let expectation = expect("stale.reads", BoundKind::Equals, vec![Some(1.0)], 1);
        let table = Table(vec![numbers(&[1.0, 1.0])], Finding::Held);
        let judged = evaluate(std::slice::from_ref(&expectation), &table);
        assert_eq!((judged[0].text.as_str(), judged[0].verdict), ("stale.reads equals 1", Verdict::Held));
        let several = expect("lost.writes", BoundKind::Above, vec![Some(50.0)], 1);
        assert_eq!(judge(several, vec![numbers(&[287.0, 251.0, 260.0])]), [(Verdict::Held, Some(260.0))], "the median");
        assert_eq!(exit_status(&judged, false), 0);
        let judged = evaluate(&[expectation], &Table(vec![numbers(&[1.0, 3.0, 1.0])], Finding::Held));
        assert_eq!((judged[0].verdict, judged[0].broken_by), (Verdict::Broken, Some(1)));
        assert_eq!(judged[0].because, "measured 3 (violated in 1 of 3 runs)");
        assert_eq!(exit_status(&judged, false), 1);
    }

    #[test]
    fn what_cannot_be_judged_is_never_held() {
        let row = |value| vec![vec![MetricValue::Number(0.0), value]];
        for value in [MetricValue::TooFewSamples, MetricValue::NotJudged, MetricValue::NothingToMeasure] {
            let expectation = expect("lost.writes", BoundKind::AtMost, vec![Some(0.0)], 1);
            let judged = evaluate(&[expectation], &Table(row(value), Finding::Held));
            assert_eq!(judged[0].verdict, Verdict::NotJudged);
            assert_eq!(exit_status(&judged, false), 3);
            assert_eq!(exit_status(&judged, true), 1, "a broken step weighs more");
        }
        // A seed that breaks it breaks it, whatever is unknown of others.
        let expectation = expect("lost.writes", BoundKind::AtLeast, vec![Some(1.0)], 1);
        let judged = evaluate(&[expectation], &Table(row(MetricValue::NotJudged), Finding::Held));
        assert_eq!(judged[0].verdict, Verdict::Broken);
        assert_eq!(judged[0].because, "measured 0 (violated in 1 of 2 runs, inconclusive in 1)");
    }

    #[test]
    fn seeds_are_weighed_as_asked() {
        let over = |over: Over, values: &[f64]| {
            let expectation =
                Expectation { over: Some(over), ..expect("stale.reads", BoundKind::AtLeast, vec![Some(2.0)], 1) };
            judge(expectation, vec![numbers(values)])[0].0
        };
        assert_eq!(over(Over::Each, &[1.0, 3.0]), Verdict::Broken);
        assert_eq!(over(Over::Mean, &[1.0, 3.0]), Verdict::Held);
        assert_eq!(over(Over::Median, &[0.0, 1.0, 30.0]), Verdict::Broken);
        assert_eq!(over(Over::Some, &[1.0, 3.0]), Verdict::Held);
        assert_eq!(over(Over::Share(0.5), &[1.0, 3.0]), Verdict::Held);
        assert_eq!(over(Over::Share(0.6), &[1.0, 3.0]), Verdict::Broken);
    }

    #[test]
    fn close_to_reaches_as_far_as_within_says() {
        let close = |within: Within, values: &[f64]| {
            let mut expectation = expect("get.latency.mean", BoundKind::CloseTo, vec![Some(10.0)], 1);
            let Subject::Metric { within: field, .. } = &mut expectation.subject else { unreachable!() };
            *field = Some(within);
            expectation.over = Some(Over::Mean);
            judge(expectation, vec![numbers(values)])[0].0
        };
        assert_eq!(close(Within::Relative(0.02), &[10.2]), Verdict::Held);
        assert_eq!(close(Within::Relative(0.02), &[10.3]), Verdict::Broken);
        assert_eq!(close(Within::Absolute(0.5), &[9.5]), Verdict::Held);
        // Mean 10.4, standard error 0.1.
        assert_eq!(close(Within::StandardErrors(4.0), &[10.3, 10.5]), Verdict::Held);
        assert_eq!(close(Within::StandardErrors(3.0), &[10.3, 10.5]), Verdict::Broken);
        assert_eq!(close(Within::StandardErrors(4.0), &[10.0]), Verdict::NotJudged);
    }

    #[test]
    fn bounds_along_an_axis_go_point_by_point_and_null_skips() {
        let expectation = expect("stale.reads", BoundKind::AtMost, vec![Some(1.0), None, Some(3.0)], 3);
        let judged = judge(expectation, vec![numbers(&[1.0]), numbers(&[9.0]), numbers(&[4.0])]);
        assert_eq!(judged, [(Verdict::Held, Some(1.0)), (Verdict::Broken, Some(4.0))]);
    }

    #[test]
    fn seeds_are_compared_in_pairs() {
        let mut expectation = expect("get.latency.mean", BoundKind::AtLeast, vec![Some(1.5)], 1);
        let Subject::Metric { versus, .. } = &mut expectation.subject else { unreachable!() };
        let other = Versus { query: query("get.latency.mean"), settings: vec![Some(1)], comparison: Comparison::Ratio };
        *versus = Some(Box::new(other));
        let judged = judge(expectation.clone(), vec![numbers(&[3.0, 30.0]), numbers(&[2.0, 10.0])]);
        assert_eq!(judged, [(Verdict::Held, Some(2.25))], "1.5 and 3");
        // Nothing is compared with itself.
        let Subject::Metric { versus: Some(versus), .. } = &mut expectation.subject else { unreachable!() };
        versus.settings = vec![Some(0)];
        assert_eq!(judge(expectation, vec![numbers(&[3.0])]), []);
    }

    #[test]
    fn a_property_that_must_break_needs_a_violation() {
        let expectation = |must_break| Expectation {
            subject: Subject::Property { properties: vec![vec![Property::MinimalMovement]], is_all: false, must_break },
            ..expect("stale.reads", BoundKind::AtMost, vec![], 1)
        };
        let verdict = |must_break, finding: Finding| {
            evaluate(&[expectation(must_break)], &Table(vec![numbers(&[0.0])], finding))[0].verdict
        };
        let violated = Finding::Violated { violations: 2, example: "n1".into() };
        assert_eq!(verdict(false, Finding::Held), Verdict::Held);
        assert_eq!(verdict(true, Finding::Held), Verdict::Broken);
        assert_eq!(verdict(false, violated.clone()), Verdict::Broken);
        assert_eq!(verdict(true, violated), Verdict::Held);
        assert_eq!(verdict(true, Finding::NotJudged("no judge")), Verdict::NotJudged);
    }
}
