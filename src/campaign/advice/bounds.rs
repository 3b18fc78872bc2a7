//! The bounds of a scenario, and the verdict on one of them over some runs of a setting.
//!
//! A verdict is about a share of all operations, or the mean of anything else. A bound on a percentile is one on a share:
//! that of the operations that are too slow or fail. It is not about each run, since enough seeds would break every bound on
//! something that varies.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use super::estimate::{Estimate, Events, SEEDS_MIN, mean, pooled, slow_share_upper_limit};
use super::evidence::{events, number};
use super::harms::{HarmKind, missed_problem_note};
use super::latency::Latency;
use crate::campaign::aggregate::{Distributions, Row};
use crate::campaign::bound_rule::{self, Part};
use crate::campaign::facts::{Facts, SummarizedRun};
use crate::campaign::harms::ruled_out_by;
use crate::campaign::nines::{Risks, TOO_CLOSE, margin};
use crate::campaign::pooled_latencies::Percentile;
use crate::campaign::refutation::is_refuted;
use crate::campaign::run_result::{Checks, RunSummary};
use crate::campaign::sample::rule::{Basis, Doubt, SampledQuery, doubts_affect_verdict};
use crate::check::expectation::{BoundKind, Expectation, Narrow, Over, Query, Subject};
use crate::check::{Finding, Property};
use crate::encoding::{keyed, record};
use crate::measure::metrics::{MetricOp, Unit};
use crate::measure::wording;
use crate::measure::{Metric, MetricValue};
use crate::scenario::Loaded;

/// The verdict on whether a setting meets one bound, or all bounds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Fit {
    /// The whole confidence interval is on the good side, after all the seeds that were planned.
    Meets,
    /// More seeds or longer runs are needed. `choose` does not run them for a setting that ranks below its answer.
    Undecided,
    /// The whole confidence interval is on the wrong side of the limit.
    Fails,
}

keyed!(Fit, Fit::ALL, Fit::key);

impl Fit {
    pub const ALL: [Fit; 3] = [Fit::Meets, Fit::Undecided, Fit::Fails];

    /// Its name in result files.
    pub const fn key(self) -> &'static str {
        match self {
            Fit::Meets => "meets",
            Fit::Undecided => "undecided",
            Fit::Fails => "fails",
        }
    }
}

record! {
    /// A limit on a metric, or a property, that every setting is held to.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct Bound {
        /// `get.latency.p999 in down < 20 ms`.
        pub text: String,
        /// The number of the expectation that it comes from, from 0.
        pub expectation: usize,
        /// The metric's column; `None` for a property.
        pub metric: Option<String>,
        /// `None` for the whole run.
        pub window: Option<String>,
        /// In the metric's unit; `None` for a property.
        pub limit: Option<f64>,
        /// Whether smaller values meet it.
        pub is_upper: bool,
        /// How a value is compared with the limit; `None` for a property.
        pub comparison: Option<BoundKind> [Sparse],
        /// The clients, nodes or step that it is narrowed to, such as `of app`; `None` if it is about all.
        pub scope: Option<String> [Sparse],
    }
}

keyed!(BoundKind, COMPARISONS.map(|(kind, _)| kind), BoundKind::word);

/// The comparisons that a bound may have, with their signs.
pub(crate) const COMPARISONS: [(BoundKind, &str); 5] = [
    (BoundKind::Below, "<"),
    (BoundKind::AtMost, "≤"),
    (BoundKind::Above, ">"),
    (BoundKind::AtLeast, "≥"),
    (BoundKind::Equals, "="),
];

impl Bound {
    /// The sign of its comparison. A bound on a share has the mirrored sign on the complement of that share.
    pub(crate) fn sign(&self, is_mirrored: bool) -> Option<&'static str> {
        sign(match (is_mirrored, self.comparison?) {
            (true, BoundKind::Below) => BoundKind::Above,
            (true, BoundKind::Above) => BoundKind::Below,
            (true, BoundKind::AtMost) => BoundKind::AtLeast,
            (true, BoundKind::AtLeast) => BoundKind::AtMost,
            (_, kind) => kind,
        })
    }
}

fn sign(comparison: BoundKind) -> Option<&'static str> {
    COMPARISONS.into_iter().find(|(kind, _)| *kind == comparison).map(|(_, sign)| sign)
}

record! {
    /// The verdict on one bound in one setting.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct BoundFit {
        pub fit: Fit,
        /// The pooled share or percentile, or else the mean; for a property, the share of runs that violate it. A percentile
        /// that failed operations reach has none.
        pub value: Option<f64> [Rounded],
        /// The ends of its interval, which is wider than one of 95 % so that all verdicts together are that sure.
        pub low: Option<f64> [Rounded],
        pub high: Option<f64> [Rounded],
        /// The runs whose own value breaks the bound.
        pub violated_runs: usize,
        /// Why there is no verdict, or how many runs may be worse than any that it rests on.
        pub note: String,
        /// The share of operations that failed or never ended, if they reach the percentile.
        pub failed: Option<f64> [Sparse, Rounded],
    }
}

/// One run's measurement of the quantity that a bound limits.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Reading {
    /// A share with its counts. For a share of successes the events are the failures.
    Events(Events),
    /// For a bound on a percentile. `beyond` counts the operations that failed or were slower than the limit, and
    /// `near` those slower than halfway between the median and the limit.
    Slow {
        beyond: Events,
        near: u64,
        /// The percentile itself, unless failures reach it.
        time_ns: Option<u64>,
    },
    /// Any other number; for a property, 1 if it was violated.
    Value(f64),
    /// A lower bound on the value, such as a latency that depends on operations which never finished.
    AtLeast(f64),
    /// The run had nothing to measure.
    Absent,
    TooFewSamples,
    /// The run failed, or did not keep the value.
    Unknown,
    /// An earlier format did not keep the latencies.
    NotStored,
    /// The configuration rules the property out.
    Impossible,
    /// The harm did not occur, and the configuration guarantees that it cannot.
    GuaranteedZero,
    /// From a run that the user scaled down with `sample`: the value, its counts if it is a share, and the evidence
    /// behind it.
    Sampled {
        value: Option<f64>,
        events: Option<Events>,
        basis: Basis,
    },
    /// The bound does not apply to this case, which lacks the bound's window or cannot measure its metric.
    Exempt,
}

impl Reading {
    fn events(self) -> Option<Events> {
        match self {
            Reading::Events(events) | Reading::Slow { beyond: events, .. } => Some(events),
            Reading::Sampled { events, .. } => events,
            _ => None,
        }
    }

    fn basis(self) -> Option<Basis> {
        if let Reading::Sampled { basis, .. } = self { Some(basis) } else { None }
    }

    fn near(self) -> Option<Events> {
        if let Reading::Slow { beyond, near, .. } = self { Some(Events { count: near, ..beyond }) } else { None }
    }
}

/// Whether a guarantee meets the bound, and no run contradicts it. No number of seeds is needed then.
pub(super) fn are_guaranteed_zeros(readings: &[Reading]) -> bool {
    readings.contains(&Reading::GuaranteedZero)
        && readings.iter().all(|reading| matches!(reading, Reading::GuaranteedZero | Reading::Absent))
}

/// A bound, together with the data needed to judge it.
#[derive(Clone, PartialEq, Debug)]
pub struct Requirement {
    pub bound: Bound,
    target: Target,
    /// For a bound on nines: the computed value of each setting, which needs no run. Empty for other bounds.
    known: Vec<Reading>,
    /// The settings that it applies to, in order; `None` for all.
    settings: Option<Vec<u32>>,
    /// By setting: the guarantee that rules out the harm that this bound limits, and the clients that have it. Empty for
    /// any other bound.
    ruled_out: Vec<Option<(Property, Narrow)>>,
    /// This bound, narrowed to each region and each group of clients.
    pub(super) parts: Vec<(Part, Requirement)>,
}

#[derive(Clone, PartialEq, Debug)]
enum Target {
    Metric {
        query: Query,
        kind: BoundKind,
        limit: f64,
        percentile: Option<Percentile>,
        /// By setting: the query, if the user has made that setting a sample.
        sampled: Vec<Option<SampledQuery>>,
    },
    /// What is asserted in each setting.
    Properties {
        asserted: Vec<Vec<Property>>,
        is_all: bool,
        /// By setting: whether the setting is a scaled-down sample, in which the absence of a violation proves nothing.
        in_doubt: Vec<bool>,
    },
}

/// The verdict on one bound from the runs so far.
#[derive(Clone, PartialEq, Debug)]
pub struct InterimAnalysis {
    pub verdict: BoundFit,
    /// Whether more seeds cannot make the bound hold.
    pub is_stuck: bool,
    /// Whether the interval has values on both sides of the limit.
    pub is_open: bool,
    /// The index in `Requirement::parts` of the region or client group that was judged; `None` for all clients.
    pub(super) part: Option<usize>,
    /// For a percentile: its minimum and maximum over the single runs, in milliseconds.
    pub(super) scatter: Option<(f64, f64)>,
}

fn scatter(readings: &[Reading]) -> Option<(f64, f64)> {
    let times = readings.iter().filter_map(|reading| match reading {
        Reading::Slow { time_ns, .. } => Some(time_ns.map_or(f64::INFINITY, |ns| ns as f64 / 1e6)),
        _ => None,
    });
    times.clone().reduce(f64::min).zip(times.reduce(f64::max))
}

/// Collects the expectations that act as bounds on every setting. Expectations with `where`, `versus` or `along`
/// describe particular settings, and those that need to hold for only some seeds are demonstrations; both are skipped.
pub fn requirements(loaded: &Loaded, expectations: &[Expectation]) -> Vec<Requirement> {
    let mut found = Vec::new();
    for (number, (written, expectation)) in loaded.base.expect.iter().zip(expectations).enumerate() {
        let is_particular = written.where_.is_some() || written.versus.is_some() || written.along.is_some();
        if is_particular || matches!(expectation.over, Some(Over::Some | Over::Share(_))) {
            continue;
        }
        match &expectation.subject {
            Subject::Property { must_break: true, .. } => {}
            Subject::Property { properties, is_all, .. } => {
                let text = if *is_all { "all properties".into() } else { written.property.clone().unwrap_or_default() };
                let bound = Bound {
                    text,
                    expectation: number,
                    metric: None,
                    window: None,
                    limit: None,
                    is_upper: true,
                    comparison: None,
                    scope: None,
                };
                let target = Target::Properties { asserted: properties.clone(), is_all: *is_all, in_doubt: Vec::new() };
                found.push(Requirement {
                    bound,
                    target,
                    known: Vec::new(),
                    settings: None,
                    ruled_out: Vec::new(),
                    parts: Vec::new(),
                });
            }
            Subject::Metric { query, bounds, .. } => {
                let limits = bounds.iter().filter_map(|bound| Some((bound.kind, expectation.bound_at(bound, 0)?)));
                let settings = loaded.base.has_cases().then(|| expectation.settings.clone());
                found.extend(limits.filter_map(|(kind, limit)| {
                    let requirement_for = |query: &Query| {
                        let plain = Requirement::new(number, query, kind, limit)?;
                        Some(Requirement { settings: settings.clone(), ruled_out: plain.ruled_out_in(loaded), ..plain })
                    };
                    let parts = bound_rule::parts(loaded, expectation).into_iter();
                    let parts =
                        parts.filter_map(|part| requirement_for(&part.query).map(|requirement| (part, requirement)));
                    Some(Requirement { parts: parts.collect(), ..requirement_for(query)? })
                }));
            }
        }
    }
    if doubts_affect_verdict(loaded) {
        found.iter_mut().for_each(|requirement| requirement.mark_samples(loaded));
    }
    found
}

impl Requirement {
    /// `None` for a comparison that has no good side, such as `close_to`.
    pub fn new(expectation: usize, query: &Query, kind: BoundKind, limit: f64) -> Option<Requirement> {
        let unit = query.metric.unit();
        let (comparison, sign) = (Some(kind), sign(kind)?);
        let kind = match kind {
            BoundKind::Below | BoundKind::AtMost | BoundKind::Above | BoundKind::AtLeast => kind,
            BoundKind::Equals if limit == 0.0 => BoundKind::AtMost,
            BoundKind::Equals if limit == 1.0 && unit == Unit::Fraction => BoundKind::AtLeast,
            BoundKind::Equals | BoundKind::CloseTo => return None,
        };
        let bound = Bound {
            text: format!("{} {sign} {}", subject(query), wording::limit(limit, unit)),
            expectation,
            metric: Some(query.metric.column()),
            window: query.narrow.window.clone(),
            limit: Some(limit),
            is_upper: matches!(kind, BoundKind::Below | BoundKind::AtMost),
            comparison,
            scope: scope(query),
        };
        // A lower bound on the maximum only asks for one slow operation per run, so it cannot be judged as a share.
        let percentile = Percentile::from_query(query).filter(|percentile| percentile.q < 1.0 || bound.is_upper);
        let target = Target::Metric { query: query.clone(), kind, limit, percentile, sampled: Vec::new() };
        Some(Requirement { bound, target, known: Vec::new(), settings: None, ruled_out: Vec::new(), parts: Vec::new() })
    }

    fn ruled_out_in(&self, loaded: &Loaded) -> Vec<Option<(Property, Narrow)>> {
        let property = self.query().and_then(|query| ruled_out_by(&query.metric));
        let Some(property) = property.filter(|_| self.bound.is_upper && self.allows(0.0)) else { return Vec::new() };
        let group = self.query().and_then(|query| query.narrow.client.as_deref());
        let clients = loaded.settings.iter().map(|setting| {
            [None].into_iter().chain(group.map(Some)).find(|group| setting.spec.guarantees_to(*group, property))
        });
        clients
            .map(|group| Some((property, Narrow { client: group?.map(String::from), ..Narrow::default() })))
            .collect()
    }

    /// Whether a guarantee rules the harm out, and this run does not refute it. One run that does voids it for all.
    fn is_ruled_out(&self, run: &RunSummary, row: &Row, checks: &Checks) -> bool {
        let Some(Some((property, clients))) = self.ruled_out.get(run.setting as usize) else { return false };
        !is_refuted(*property, &|metric| row.value(metric, clients)?.number())
            && (clients.client.is_some() || run.violated(checks).all(|one| one != *property))
    }

    fn mark_samples(&mut self, loaded: &Loaded) {
        let specs = loaded.settings.iter().map(|setting| &setting.spec);
        match &mut self.target {
            Target::Metric { query, sampled, .. } => {
                sampled.extend(specs.map(|spec| SampledQuery::new(loaded, spec, query)))
            }
            Target::Properties { is_all: true, .. } => {}
            Target::Properties { asserted, in_doubt, .. } => {
                in_doubt.extend(specs.zip(asserted).map(|(spec, named)| Doubt::of_properties(spec, named).is_some()));
            }
        }
    }

    /// Whether it is a bound on nines, which no run measures.
    pub(crate) fn is_about_nines(&self) -> bool {
        self.query().is_some_and(|query| matches!(query.metric, Metric::Nines(_)))
    }

    /// Stores the computed nines of the first `settings` settings, if this is a bound on nines.
    pub(crate) fn set_risks(&mut self, risks: &Risks, settings: usize) {
        let Some(&Query { metric: Metric::Nines(kind), .. }) = self.query() else { return };
        let reading = |setting: u32| match risks.value(setting, kind) {
            Some((value, true)) => Reading::AtLeast(value),
            Some((value, false)) => Reading::Value(value),
            None => Reading::Unknown,
        };
        self.known = (0..settings as u32).map(reading).collect();
    }

    /// The percentile of latency that it limits, if it does.
    pub fn percentile(&self) -> Option<&Percentile> {
        match &self.target {
            Target::Metric { percentile, .. } => percentile.as_ref(),
            Target::Properties { .. } => None,
        }
    }

    /// Counts the operations of a run that failed or were slower than the percentile's limit. Operations in the
    /// histogram bucket that contains the limit count against the bound.
    pub fn beyond(&self, latencies: &Distributions) -> Option<Events> {
        self.read_latencies(latencies)?.events()
    }

    /// Measures a bound on a percentile from a run's latencies; `None` for other bounds, or without latencies.
    pub fn read_latencies(&self, latencies: &Distributions) -> Option<Reading> {
        let Target::Metric { kind, limit, percentile: Some(percentile), .. } = &self.target else { return None };
        let from = ((limit * 1e6).round() as u64)
            .saturating_add(u64::from(matches!(kind, BoundKind::AtMost | BoundKind::Above)));
        let times = latencies.times(percentile)?;
        let beyond = Events { count: times.count_from(from, self.bound.is_upper), operations: times.operations() };
        Some(Reading::Slow { beyond, near: times.count_near(from), time_ns: times.quantile(percentile.q) })
    }

    /// What is measured; `None` for a property.
    pub fn query(&self) -> Option<&Query> {
        match &self.target {
            Target::Metric { query, .. } => Some(query),
            Target::Properties { .. } => None,
        }
    }

    /// Extracts a run's measurement for this bound. `checks` lists the queries and properties that the run evaluated.
    pub(super) fn read(&self, run: &RunSummary, row: &Row, latencies: &Distributions, checks: &Checks) -> Reading {
        let facts = SummarizedRun(checks, run);
        match &self.target {
            _ if self.settings.as_ref().is_some_and(|all| all.binary_search(&run.setting).is_err()) => Reading::Exempt,
            _ if self.is_about_nines() => self.known.get(run.setting as usize).copied().unwrap_or(Reading::Unknown),
            _ if run.failed.is_some() => Reading::Unknown,
            Target::Metric { query, percentile, sampled, .. } => {
                let sampled = sampled.get(run.setting as usize).and_then(Option::as_ref);
                let basis = sampled.and_then(|query| query.basis(&facts));
                let sampled_reading = |value, events| basis.map(|basis| Reading::Sampled { value, events, basis });
                let for_bound = |metric: &Metric| facts.for_bound(metric, &query.narrow);
                match facts.value(query).or_else(|| for_bound(&query.metric)) {
                    _ if row.sample() > 1 && query.metric.needs_full_load() => {
                        let unmeasured =
                            self.settings.as_ref().map(|_| Reading::Exempt).or(sampled_reading(None, None));
                        failures_in_sample(&query.metric, row, &for_bound).or(unmeasured).unwrap_or(Reading::Absent)
                    }
                    Some(MetricValue::NothingToMeasure) => Reading::Absent,
                    _ if percentile.is_some() => self.read_latencies(latencies).unwrap_or(Reading::NotStored),
                    Some(MetricValue::Number(0.0)) if self.is_ruled_out(run, row, checks) => Reading::GuaranteedZero,
                    Some(MetricValue::Number(value)) => {
                        let events = counts(query, value, row, &for_bound).map(|events| events.simulated(row.sample()));
                        sampled_reading(Some(value), events)
                            .unwrap_or(events.map_or(Reading::Value(value), Reading::Events))
                    }
                    Some(MetricValue::Never) => Reading::Value(f64::INFINITY),
                    Some(MetricValue::AtLeast(least)) => Reading::AtLeast(least),
                    Some(MetricValue::TooFewSamples) => Reading::TooFewSamples,
                    Some(MetricValue::NotJudged) | None => Reading::Unknown,
                }
            }
            Target::Properties { asserted, is_all, in_doubt } => {
                let asserted = asserted.get(run.setting as usize).map_or(&[][..], Vec::as_slice);
                let findings = checks.properties.iter().zip(&run.findings).filter(|(one, _)| asserted.contains(one));
                let late = facts.late_write();
                let findings = findings.filter(|(one, _)| !(*is_all && late.excuses(**one)));
                let findings: Vec<&Finding> = findings.map(|(_, finding)| finding).collect();
                match () {
                    () if asserted.is_empty() && !is_all => Reading::Impossible,
                    () if findings.iter().any(|one| matches!(one, Finding::Violated { .. })) => Reading::Value(1.0),
                    () if findings.iter().any(|one| **one != Finding::Held) => Reading::Unknown,
                    () if in_doubt.get(run.setting as usize) == Some(&true) => {
                        Reading::Sampled { value: Some(0.0), events: None, basis: Basis::NoEvent }
                    }
                    () => Reading::Value(0.0),
                }
            }
        }
    }

    /// Whether a value is on the good side.
    pub fn allows(&self, value: f64) -> bool {
        let Target::Metric { ref query, kind, limit, .. } = self.target else { return value == 0.0 };
        let slack = query.metric.unit().slack(limit);
        match kind {
            BoundKind::Below => value < limit,
            BoundKind::Above => value > limit,
            BoundKind::AtLeast => value >= limit - slack,
            BoundKind::AtMost | BoundKind::Equals | BoundKind::CloseTo => value <= limit + slack,
        }
    }

    /// Whether a measurement satisfies the bound. For a percentile, `value` is the share of operations beyond the
    /// limit.
    pub fn allows_reading(&self, value: f64) -> bool {
        match self.percentile() {
            Some(percentile) => (value <= (1.0 - percentile.q) * (1.0 + 1e-9)) == self.bound.is_upper,
            None => self.allows(value),
        }
    }

    /// The verdict over some runs. `tail` is the chance of error of each end of the interval. A bound is met only at the
    /// last analysis, since stopping at the first quiet runs would nearly always miss the bad ones.
    pub fn analyze(&self, readings: &[Reading], tail: f64, is_last: bool) -> InterimAnalysis {
        if let Some(&Query { metric: Metric::Nines(kind), .. }) = self.query() {
            return self.analyze_nines(margin(kind), readings.first().copied().unwrap_or(Reading::Unknown));
        }
        let is_guaranteed = are_guaranteed_zeros(readings);
        if is_guaranteed || !readings.is_empty() && readings.iter().all(|reading| *reading == Reading::Exempt) {
            let (value, note) = if is_guaranteed { (Some(0.0), "guaranteed") } else { (None, "does not apply") };
            let (low, high, failed, note) = (value, value, None, note.into());
            let verdict = BoundFit { fit: Fit::Meets, value, low, high, violated_runs: 0, note, failed };
            return InterimAnalysis { verdict, is_stuck: false, is_open: false, part: None, scatter: None };
        }
        let values: Vec<f64> = readings.iter().filter_map(|reading| self.value(*reading)).collect();
        let needed = self.percentile().map_or(0, |percentile| percentile.metric.samples_needed());
        let is_violated = |reading: &&Reading| {
            let is_short = reading.events().is_some_and(|events| events.operations < needed);
            !is_short && self.value(**reading).is_some_and(|value| !self.allows_reading(value))
        };
        let violated_runs = readings.iter().filter(is_violated).count();
        let doubt = self.doubt(readings, is_last);
        let gap = doubt.map(Doubt::with_advice).or_else(|| self.gap(readings, values.len()));
        let estimate = (!values.is_empty()).then(|| self.estimate(readings, &values, tail));
        let interval = estimate.and_then(|estimate| estimate.interval).filter(|_| !self.forbids_any());
        let sides = interval.map(|ends| [ends.0, ends.1].map(|end| self.allows_reading(end)));
        let is_sure = |side: bool| values.len() >= SEEDS_MIN && sides == Some([side; 2]);
        let is_open_above = readings.iter().any(|reading| matches!(reading, Reading::AtLeast(_)));
        let holds = is_sure(true) || self.forbids_any() && values.len() >= SEEDS_MIN;
        let fit = match () {
            () if readings.contains(&Reading::Impossible) || self.forbids_any() && violated_runs > 0 => Fit::Fails,
            () if is_sure(false) && (self.bound.is_upper || !is_open_above) => Fit::Fails,
            () if holds && gap.is_none() && is_last => Fit::Meets,
            () => Fit::Undecided,
        };
        let gap = gap.filter(|_| fit != Fit::Fails || doubt.is_none());
        let note = if fit == Fit::Meets { missed_problem_note(values.len()) } else { gap.clone().unwrap_or_default() };
        let (value, (low, high)) = (estimate.map(|estimate| estimate.value), interval.unzip());
        InterimAnalysis {
            verdict: BoundFit { fit, value, low, high, violated_runs, note, failed: None },
            is_stuck: gap.is_some(),
            is_open: sides.is_some_and(|[low, high]| low != high),
            part: None,
            scatter: scatter(readings),
        }
    }

    /// Nines are computed, not sampled, so more seeds change nothing.
    fn analyze_nines(&self, margin: f64, reading: Reading) -> InterimAnalysis {
        let value = self.value(reading);
        let most = value.map(|value| if matches!(reading, Reading::AtLeast(_)) { margin * value } else { value });
        let (fit, note) = match [value, most].map(|end| end.map(|end| self.allows(end))) {
            [Some(true), Some(true)] => (Fit::Meets, ""),
            [Some(false), Some(false)] => (Fit::Fails, ""),
            [None, _] => (Fit::Undecided, "the nines are inconclusive"),
            _ => (Fit::Undecided, TOO_CLOSE),
        };
        let verdict =
            BoundFit { fit, value, low: value, high: most, violated_runs: 0, note: note.into(), failed: None };
        InterimAnalysis { verdict, is_stuck: fit == Fit::Undecided, is_open: false, part: None, scatter: None }
    }

    /// Converts the verdict on a percentile from a share of operations to milliseconds. The interval is adjusted to
    /// contain the limit exactly when the verdict is open, so that interval and verdict agree.
    pub(super) fn convert_to_latency(&self, analysis: &mut InterimAnalysis, latencies: &[Latency]) {
        let (Some(percentile), Some(limit)) = (self.percentile(), self.bound.limit) else { return };
        let latency = latencies.iter().find(|latency| latency.percentile == *percentile);
        let interval = latency.and_then(|latency| {
            let (low, high) = latency.joint_interval?;
            Some(match () {
                () if analysis.is_open => (low.min(limit), high.max(limit)),
                () if latency.value < limit => (low, high.min(limit)),
                () => (low.max(limit), high),
            })
        });
        // A sampled run has no latencies, so the measured share is the share of failed operations.
        let failed_in_sample = analysis.verdict.value.filter(|_| latency.is_none());
        let finite = |time: Option<f64>| time.filter(|time| time.is_finite());
        let (value, (low, high)) = (latency.map(|latency| latency.value), interval.unzip());
        (analysis.verdict.value, analysis.verdict.low, analysis.verdict.high) =
            (finite(value), finite(low), finite(high));
        analysis.verdict.failed =
            latency.filter(|one| one.value.is_infinite()).map(|one| one.failed.fraction()).or(failed_in_sample);
    }

    /// Whether one event breaks the bound, so that no interval can lie on its good side.
    pub fn forbids_any(&self) -> bool {
        match &self.target {
            Target::Properties { .. } => true,
            _ if self.is_about_nines() => false,
            Target::Metric { percentile: Some(percentile), .. } => percentile.q == 1.0,
            Target::Metric { query, kind, limit, .. } => match kind {
                BoundKind::AtMost => *limit == 0.0,
                BoundKind::Below => *limit <= 1.0 && query.metric.is_whole(),
                _ => *limit >= 1.0 && query.metric.unit() == Unit::Fraction,
            },
        }
    }

    fn counts_failures(&self) -> bool {
        self.query().is_some_and(|query| matches!(query.metric, Metric::Success(_) | Metric::MultiGetSuccess))
    }

    fn value(&self, reading: Reading) -> Option<f64> {
        match reading {
            Reading::Events(events) if self.counts_failures() => Some(1.0 - events.fraction()),
            Reading::Events(events) | Reading::Slow { beyond: events, .. } => Some(events.fraction()),
            Reading::Value(value) | Reading::AtLeast(value) => Some(value),
            Reading::Absent | Reading::TooFewSamples | Reading::Unknown | Reading::NotStored => None,
            Reading::GuaranteedZero => Some(0.0),
            Reading::Sampled { value, .. } => value,
            Reading::Impossible | Reading::Exempt => None,
        }
    }

    fn estimate(&self, readings: &[Reading], values: &[f64], tail: f64) -> Estimate {
        let events: Vec<Events> = readings.iter().filter_map(|reading| reading.events()).collect();
        if events.len() == values.len() {
            let Estimate { value, interval } = pooled(&events, tail);
            let near: Vec<Events> = readings.iter().filter_map(|reading| reading.near()).collect();
            let most = slow_share_upper_limit(value, &events, &near, tail).filter(|_| self.bound.is_upper);
            let interval = interval.map(|(low, high)| (low, most.unwrap_or(high)));
            return match self.counts_failures() {
                true => Estimate { value: 1.0 - value, interval: interval.map(|(low, high)| (1.0 - high, 1.0 - low)) },
                false => Estimate { value, interval },
            };
        }
        let unit = self.query().map(|query| query.metric.unit());
        let estimate = mean(values, tail);
        let most = if unit == Some(Unit::Fraction) { 1.0 } else { f64::INFINITY };
        Estimate { interval: estimate.interval.map(|(low, high)| (low.max(0.0), high.min(most))), ..estimate }
    }

    /// For sampled runs: the reason why they cannot show that the bound is met, if any.
    fn doubt(&self, readings: &[Reading], is_last: bool) -> Option<Doubt> {
        let bases = Vec::from_iter(readings.iter().filter_map(|reading| reading.basis()));
        let doubt = match &self.target {
            Target::Metric { query, kind, limit, .. } => Doubt::about_bound(&query.metric, (*kind, *limit), &bases),
            Target::Properties { .. } => bases.first().map(|_| Doubt::NoneSeen),
        };
        // More seeds may still bring enough operations without a failure.
        doubt.filter(|doubt| *doubt != Doubt::NoneSeen || is_last || self.forbids_any() || !self.counts_failures())
    }

    /// Why these runs cannot show that the bound holds, however many follow.
    fn gap(&self, readings: &[Reading], known: usize) -> Option<String> {
        let needed = self.query().map_or(1, |query| query.metric.samples_needed());
        let gap = readings.iter().find_map(|reading| match reading {
            Reading::Impossible => Some("cannot hold with this configuration".into()),
            Reading::TooFewSamples => Some(format!("too few samples: a run needs {}", wording::count(needed))),
            Reading::AtLeast(_) if self.bound.is_upper => Some("operations that never ended decide it".into()),
            Reading::NotStored => Some("results of an earlier format lack its latencies; run the sweep again".into()),
            Reading::Unknown => Some("some runs have no value for it".into()),
            _ => None,
        });
        gap.or_else(|| (known == 0).then(|| "no data".into()))
    }
}

/// Formats a metric with the window, client group, nodes or fault that it is narrowed to.
pub fn subject(query: &Query) -> String {
    query.to_string()
}

/// The clients, nodes or step that a query is narrowed to, in words.
fn scope(query: &Query) -> Option<String> {
    let narrow = crate::check::expectation::Narrow { window: None, ..query.narrow.clone() };
    narrow.to_string().strip_prefix(' ').map(String::from)
}

/// The failures of a sampled run, if they alone reach a percentile of latency.
fn failures_in_sample(
    metric: &Metric,
    row: &Row,
    for_bound: &dyn Fn(&Metric) -> Option<MetricValue>,
) -> Option<Reading> {
    let op = bound_rule::counted_op(metric).filter(|_| for_bound(metric) == Some(MetricValue::Never))?;
    let operations = for_bound(&op.count())?.number()? / row.sample() as f64;
    let count = (operations * (1.0 - for_bound(&op.success())?.number()?)).round() as u64;
    Some(Reading::Slow { beyond: Events { count, operations: operations as u64 }, near: count, time_ns: None })
}

/// Recovers the event and operation counts behind a share, if the run has them. `row` only has counts for all clients
/// together.
fn counts(query: &Query, share: f64, row: &Row, for_bound: &dyn Fn(&Metric) -> Option<MetricValue>) -> Option<Events> {
    let number = |metric: Metric| match query.narrow.client {
        Some(_) => for_bound(&metric)?.number(),
        None => number(row, query.narrow.window.as_deref(), &metric),
    };
    let (share, operations) = match query.metric {
        Metric::LostFraction => return events(row, HarmKind::LostWrites),
        Metric::StaleFraction => {
            (share, number(Metric::Count(MetricOp::Get))? * number(Metric::Success(MetricOp::Get))?)
        }
        Metric::Success(op) => (1.0 - share, number(Metric::Count(op))?),
        Metric::MultiGetSuccess => (1.0 - share, number(Metric::MultiGetCount)?),
        _ => return None,
    };
    Some(Events { count: (share * operations).round() as u64, operations: operations.round() as u64 })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::campaign::advice::estimate::TAIL;

    fn required(path: &str, kind: BoundKind, limit: f64) -> Requirement {
        let query = Query { metric: Metric::from_path(path).expect("a metric"), narrow: Default::default() };
        Requirement::new(0, &query, kind, limit).expect("it has a good side")
    }

    fn fit(requirement: &Requirement, readings: &[Reading]) -> [Fit; 2] {
        [false, true].map(|is_last| requirement.analyze(readings, TAIL, is_last).verdict.fit)
    }

    fn runs(counts: &[u64]) -> Vec<Reading> {
        counts.iter().map(|count| Reading::Events(Events { count: *count, operations: 10_000 })).collect()
    }

    #[test]
    fn a_percentile_is_judged_by_the_share_of_operations_beyond_its_limit() {
        let bound = required("get.latency.p99", BoundKind::Below, 20.0);
        let (good, bad) = (runs(&[50, 55, 45, 60, 40, 52]), runs(&[200, 210, 190, 220, 180, 205]));
        assert_eq!([fit(&bound, &good), fit(&bound, &bad)], [[Fit::Undecided, Fit::Meets], [Fit::Fails; 2]]);
        let slower = required("get.latency.p99", BoundKind::Above, 20.0);
        assert_eq!([fit(&slower, &good), fit(&slower, &bad)], [[Fit::Fails; 2], [Fit::Undecided, Fit::Meets]]);
        assert_eq!(fit(&bound, &good[..4]), [Fit::Undecided; 2]);
        // One ruined run of 40 makes it 2.5 % of all operations, where any average of percentiles would pass.
        let analysis = bound.analyze(&[runs(&[0; 39]), runs(&[10_000])].concat(), TAIL, true);
        assert_eq!(
            (analysis.verdict.fit, analysis.verdict.value, analysis.verdict.violated_runs),
            (Fit::Undecided, Some(0.025), 1)
        );
        for gap in [Reading::NotStored, Reading::Unknown] {
            let analysis = bound.analyze(&[&good[..], &[gap]].concat(), TAIL, true);
            assert!(analysis.is_stuck && analysis.verdict.fit == Fit::Undecided, "{gap:?}");
        }
        assert_eq!(fit(&bound, &[&good[..], &[Reading::Absent]].concat())[1], Fit::Meets);
    }

    #[test]
    fn a_share_is_met_only_at_the_last_analysis_however_many_runs_have_events() {
        let bounds =
            [required("stale.fraction", BoundKind::Below, 0.001), required("ops.success", BoundKind::AtLeast, 0.999)];
        for bound in bounds {
            assert_eq!(fit(&bound, &runs(&[1; 20])), [Fit::Undecided, Fit::Meets]);
            // 1 − 0.025^(1/20) = 1 / 5.94
            let note = bound.analyze(&runs(&[1; 20]), TAIL, true).verdict.note;
            assert_eq!(note, "based on 20 runs, a problem in under 1 run of 6 could be missed");
        }
    }

    #[test]
    fn one_event_breaks_a_bound_that_allows_none() {
        let none = [Reading::Value(0.0); 40];
        for bound in [required("lost.writes", BoundKind::Equals, 0.0), required("lost.writes", BoundKind::Below, 1.0)] {
            assert_eq!(fit(&bound, &none), [Fit::Undecided, Fit::Meets]);
            assert_eq!(fit(&bound, &[&none[..], &[Reading::Value(1.0)]].concat()), [Fit::Fails; 2]);
            assert_eq!(fit(&bound, &[Reading::Value(1.0)]), [Fit::Fails; 2]);
        }
    }
}
