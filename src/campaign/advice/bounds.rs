//! The bounds of a scenario, and the verdict on one of them over some runs of a setting.
//!
//! `verdict` says which statistic of the runs a bound judges. A bound on a percentile of latency is one on a share: that of
//! the operations that are too slow or fail.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

mod verdict;

use super::estimate::Events;
use super::evidence::{events, number};
use super::harms::HarmKind;
use crate::campaign::aggregate::{Distributions, Row};
use crate::campaign::bound_rule::{self, Part};
use crate::campaign::facts::{Facts, SummarizedRun};
use crate::campaign::harms::guarantees_of_zero;
use crate::campaign::nines::Risks;
use crate::campaign::pooled_latencies::Percentile;
use crate::campaign::reduction::RunPart;
use crate::campaign::refutation::is_refuted;
use crate::campaign::run_result::{Checks, RunSummary};
use crate::campaign::sample::rule::{Basis, Doubt, SampledQuery, doubts_affect_verdict};
use crate::check::expectation::{BoundKind, Expectation, Narrow, Over, Query, Subject};
use crate::check::{Finding, Property};
use crate::encoding::{keyed, record};
use crate::measure::metrics::{Kind, MetricOp, Unit};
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
        /// The value that tables show, or the statistic that the bound's `over` names; for a property, the share of runs that
        /// violate it. A latency that failed operations reach has none, nor has a time that is known only from below.
        pub value: Option<f64> [Rounded],
        /// The ends of its interval, which is wider than one of 95 % so that all verdicts together are that sure. If every
        /// run is judged, they are the range of the runs.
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
    /// By setting: the clients that have the guarantees which rule out the harm that this bound limits. Empty for any other
    /// bound.
    ruled_out: Vec<Option<Narrow>>,
    /// The statistic of the runs that the expectation names.
    over: Option<Over>,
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
                found.push(Requirement::in_all_settings(bound, target));
            }
            Subject::Metric { query, bounds, .. } => {
                let limits = bounds.iter().filter_map(|bound| Some((bound.kind, expectation.bound_at(bound, 0)?)));
                let settings = loaded.base.has_cases().then(|| expectation.settings.clone());
                found.extend(limits.filter_map(|(kind, limit)| {
                    let requirement_for = |query: &Query| {
                        let plain = Requirement::new(number, query, kind, limit)?.over(expectation.over);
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
    fn in_all_settings(bound: Bound, target: Target) -> Requirement {
        let (known, ruled_out, parts) = Default::default();
        Requirement { bound, target, known, settings: None, ruled_out, over: None, parts }
    }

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
        Some(Requirement::in_all_settings(bound, target))
    }

    /// Judges the mean or the median of the runs, where it would otherwise judge each of them.
    fn over(mut self, over: Option<Over>) -> Requirement {
        let word = match over {
            Some(Over::Mean) => " (mean)",
            Some(Over::Median) => " (median)",
            _ => return self,
        };
        if self.judges_each_run() && !self.forbids_any() {
            self.bound.text += word;
            self.over = over;
        }
        self
    }

    fn guarantees_of_zero(&self) -> Vec<Property> {
        self.query().map_or_else(Vec::new, |query| guarantees_of_zero(&query.metric))
    }

    fn ruled_out_in(&self, loaded: &Loaded) -> Vec<Option<Narrow>> {
        let properties = self.guarantees_of_zero();
        if properties.is_empty() || !self.bound.is_upper || !self.allows(0.0) {
            return Vec::new();
        }
        let group = self.query().and_then(|query| query.narrow.client.as_deref());
        let clients = loaded.settings.iter().map(|setting| {
            let has_all = |group: &Option<&str>| properties.iter().all(|one| setting.spec.guarantees_to(*group, *one));
            [None].into_iter().chain(group.map(Some)).find(has_all)
        });
        clients.map(|group| Some(Narrow { client: group?.map(String::from), ..Narrow::default() })).collect()
    }

    /// Whether a guarantee rules the harm out, and this run does not refute it. One run that does voids it for all.
    fn is_ruled_out(&self, run: &RunSummary, row: &Row, checks: &Checks) -> bool {
        let Some(Some(clients)) = self.ruled_out.get(run.setting as usize) else { return false };
        self.guarantees_of_zero().into_iter().all(|property| {
            !is_refuted(property, &|metric| row.value(metric, clients)?.number())
                && (clients.client.is_some() || run.violated(checks).all(|one| one != property))
        })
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

    /// Whether a run's reading lacks what pooling needs: its weight or its samples.
    pub(super) fn needs_whole_row(&self) -> bool {
        let pools = |query: &Query| matches!(query.metric.kind(), Kind::Share | Kind::Distribution);
        self.percentile().is_none() && self.query().is_some_and(pools)
    }

    /// What a run adds to the pooled number, if its reading is not enough.
    pub(super) fn part_of(&self, reading: Reading, seed: u64, row: &Row, latencies: &Distributions) -> Option<RunPart> {
        let query = self.query().filter(|_| self.needs_whole_row() && reading.events().is_none())?;
        Some(RunPart { value: self.as_metric(reading), ..RunPart::of_row(query, seed, row, latencies) })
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
