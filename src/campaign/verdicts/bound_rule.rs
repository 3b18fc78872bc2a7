//! The rule by which every command judges a bound.
//!
//! - An operation that failed or never ended is slower than any upper limit on a percentile. Otherwise a cluster that
//!   refuses every request at once would be the fastest.
//! - A mean latency meets no upper limit if most operations failed.
//! - A limit on `fresh_at` is not met by fewer reads than could show one that breaks it.
//! - In a scenario with cases, such as drills, a bound on what clients get holds for the clients of each region.
//!
//! The metrics of a run do not tell that, so each run keeps some further [facts](crate::campaign::runs::facts).

use super::uneventful::{self, DecidingRuns};
use super::{doubts, excused, under_way, unsettled, untested};
use crate::campaign::runs::facts::{Fact, Facts, JudgedRun, RunsWithFacts};
use crate::campaign::runs::names::REGION_PREFIX;
use crate::campaign::runs::result::Checks;
use crate::campaign::statistics::latencies::Percentile;
use crate::check::expectation::{BoundKind, Expectation, Narrow, Query, Subject};
use crate::check::{self, Finding, Judgement, Property, Runs, Verdict};
use crate::measure::freshness::TARGET_READS_PER_ESTIMATE;
use crate::measure::humanize::{distinct_from_limit, pluralize, precise_percent, with_commas};
use crate::measure::metrics::{MetricOp, Narrowing, OpClass, Unit};
use crate::measure::{Metric, MetricValue};
use crate::scenario::Loaded;
use crate::scenario::name_table::NameTable;

/// The query of an expectation that is a plain bound on latency, success or freshness. An expectation with a range,
/// `close_to` or `versus` is judged by the stored metric instead.
pub(super) fn bounded(expectation: &Expectation) -> Option<&Query> {
    let Subject::Metric { query, versus: None, bounds, .. } = &expectation.subject else { return None };
    let good_side = if query.metric.is_more_better() {
        [BoundKind::Above, BoundKind::AtLeast]
    } else {
        [BoundKind::Below, BoundKind::AtMost]
    };
    // A count or a rate of all clients sets no limit for some of them.
    let is_of_each_operation = matches!(
        query.metric.row(),
        Metric::Success(_)
            | Metric::Latency(..)
            | Metric::LatencyOk(..)
            | Metric::LatencySent(..)
            | Metric::MultiGetSuccess
            | Metric::MultiGetLatency(_)
            | Metric::StaleFraction
            | Metric::FreshAt(_)
            | Metric::Visibility(_)
            | Metric::WithinVersions(_)
            | Metric::WithinVersionsAt(..)
    );
    if is_of_each_operation && bounds.iter().all(|bound| good_side.contains(&bound.kind)) { Some(query) } else { None }
}

/// A region or a client group for which a bound is also measured separately.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct ClientSubset {
    /// The query of the bound, for these clients.
    pub query: Query,
    /// `in region eu`, `of clients batch`.
    pub words: String,
    /// Whether the bound must hold for these clients alone. Otherwise a violation only gives a warning.
    pub is_binding: bool,
}

/// The regions and the groups of clients that a bound is also measured for.
pub(crate) fn parts(loaded: &Loaded, expectation: &Expectation) -> Vec<ClientSubset> {
    let Some(query) = bounded(expectation).filter(|query| query.narrow.client.is_none()) else { return Vec::new() };
    let mut regions: Vec<String> = Vec::new();
    if loaded.base.has_cases() {
        for setting in &loaded.settings {
            let mut region_names = NameTable::of(&setting.spec).regions;
            region_names.retain(|region| !regions.contains(region));
            regions.extend(region_names);
        }
    }
    let mut parts = Vec::new();
    if regions.len() > 1 {
        parts.extend(
            regions
                .iter()
                .map(|name| client_subset(query, format!("{REGION_PREFIX}{name}"), format!("in region {name}"), true)),
        );
        parts.push(client_subset(query, REGION_PREFIX.into(), "of clients in no region".into(), true));
    }
    if loaded.base.clients.len() > 1 {
        let groups = loaded.base.clients.iter().map(|group| &group.name);
        parts.extend(groups.map(|name| client_subset(query, name.to_string(), format!("of clients {name}"), false)));
    }
    parts
}

fn client_subset(query: &Query, client: String, words: String, is_binding: bool) -> ClientSubset {
    let narrow = Narrow { client: Some(client), ..query.narrow.clone() };
    ClientSubset { query: Query { narrow, ..query.clone() }, words, is_binding }
}

/// The kind of operation whose counts make a share, or whose failures rank last in a percentile.
pub(crate) fn counted_op(metric: &Metric) -> Option<OpClass> {
    match metric.row() {
        Metric::Success(op) | Metric::Latency(op, _) | Metric::LatencySent(op, _) => Some(op.into()),
        Metric::MultiGetSuccess | Metric::MultiGetLatency(_) => Some(OpClass::MultiGet),
        Metric::StaleFraction => Some(MetricOp::Get.into()),
        _ => None,
    }
}

/// The queries, facts and properties that each run must evaluate for these expectations.
pub(crate) fn checks(loaded: &Loaded, expectations: &[Expectation]) -> Checks {
    let mut checks = Checks::of(expectations);
    checks.facts.extend(doubts::facts(loaded, &checks.queries));
    if checks.queries.iter().any(|query| query.metric.narrowing() == Narrowing::Client) {
        checks.facts.insert(Fact::Backlog);
    }
    if expectations.iter().any(excused::is_all) {
        checks.facts.insert(Fact::LateWrite);
    }
    if expectations.iter().any(untested::names_a_property) {
        checks.facts.insert(Fact::Opportunities);
    }
    for expectation in expectations {
        checks.facts.extend(uneventful::facts(expectation));
        checks.facts.extend(unsettled::fact(expectation));
        let parts = parts(loaded, expectation);
        let during = under_way::with_those_under_way(loaded, expectation);
        let queries = bounded(expectation).into_iter().chain(parts.iter().map(|part| &part.query)).chain(&during);
        for Query { metric, narrow } in queries {
            let counts = counted_op(metric).into_iter().flat_map(|op| [op.count_metric(), op.success_metric()]);
            let query = Query { metric: metric.clone(), narrow: narrow.clone() };
            if matches!(metric, Metric::FreshAt(_)) {
                checks.facts.insert(Fact::Reads(query));
            }
            checks.facts.extend(
                counts.chain([metric.clone()]).map(|metric| Fact::ForBound(Query { metric, narrow: narrow.clone() })),
            );
        }
    }
    checks
}

/// Judges the bounds among these expectations again, by this module's rule. The runs must have evaluated [`checks`].
pub(crate) fn apply(
    loaded: &Loaded,
    expectations: &[Expectation],
    runs: &dyn RunsWithFacts,
    judgements: &mut [Judgement],
) {
    for (expectation, number) in expectations.iter().zip(0..) {
        if excused::is_all(expectation) {
            replace(judgements, number, excused::judge_all(expectation, runs));
        }
        if let Some(revised) = unsettled::judge(loaded, expectation, runs) {
            replace(judgements, number, revised);
        }
        let deciding = DecidingRuns::new(loaded, expectation, runs);
        let mut revised = match bounded(expectation) {
            Some(whole) => judge_worst_clients(loaded, expectation, whole, &deciding),
            None if deciding.are_all_runs() => continue,
            None => check::evaluate(std::slice::from_ref(expectation), &deciding),
        };
        for judgement in &mut revised {
            deciding.restate(judgement);
        }
        replace(judgements, number, revised);
    }
    doubts::qualify(loaded, expectations, runs, judgements);
}

/// In each setting, the worst of the judgements for all clients and for those of each region.
fn judge_worst_clients(
    loaded: &Loaded,
    expectation: &Expectation,
    whole: &Query,
    runs: &dyn RunsWithFacts,
) -> Vec<Judgement> {
    let of_all = Clients { runs, expectation, whole, query: whole }.judge();
    let mut worst = of_all.clone();
    for part in parts(loaded, expectation).iter().filter(|part| part.is_binding) {
        let clients = Clients { runs, expectation, whole, query: &part.query };
        let judged = worst.iter_mut().zip(clients.judge()).zip(&of_all);
        let differing = judged.filter(|((_, regional), all)| regional != *all && !clients.are_absent(regional.setting));
        for ((worst, regional), _) in
            differing.filter(|((worst, regional), _)| is_no_better(regional, worst, &whole.metric))
        {
            let because = if regional.because.is_empty() {
                String::new()
            } else {
                format!("{}: {}", part.words, regional.because)
            };
            *worst = Judgement { because, ..regional };
        }
    }
    worst
}

/// Whether some runs of a setting have too few samples for a bound, and all others have a value.
pub(crate) fn lacks_only_samples(expectation: &Expectation, setting: u32, runs: &dyn RunsWithFacts) -> bool {
    let Some(whole) = bounded(expectation) else { return false };
    let clients = Clients { runs, expectation, whole, query: whole };
    let values: Vec<_> = (0..runs.seeds(setting)).map(|seed| clients.value(setting, seed, whole)).collect();
    values.contains(&MetricValue::TooFewSamples)
        && values.iter().all(|value| matches!(value, MetricValue::Number(_) | MetricValue::TooFewSamples))
}

/// The lowest and the highest value of a seed, as an expectation has judged them for all clients.
pub(crate) fn range_of_seeds(expectation: &Expectation, setting: u32, runs: &dyn RunsWithFacts) -> Option<[f64; 2]> {
    let clients = bounded(expectation).map(|whole| Clients { runs, expectation, whole, query: whole });
    check::evaluate::range_across_seeds(
        expectation,
        setting,
        clients.as_ref().map_or(runs as &dyn Runs, |clients| clients),
    )
}

/// The lowest and the highest lower bound of the seeds that have only that. `None` if there are none, or if some seed's
/// value is truly infinite.
pub(crate) fn lower_bounds(expectation: &Expectation, setting: u32, runs: &dyn RunsWithFacts) -> Option<[f64; 2]> {
    let Subject::Metric { query, versus: None, .. } = &expectation.subject else { return None };
    let clients = bounded(expectation).map(|whole| Clients { runs, expectation, whole, query: whole });
    let runs = clients.as_ref().map_or(runs as &dyn Runs, |clients| clients);
    let values: Vec<_> = (0..runs.seeds(setting)).map(|seed| runs.value(setting, seed, query)).collect();
    let least =
        values.iter().filter_map(|value| if let MetricValue::AtLeast(least) = value { Some(*least) } else { None });
    (!values.contains(&MetricValue::Never)).then_some([least.clone().reduce(f64::min)?, least.reduce(f64::max)?])
}

fn replace(judgements: &mut [Judgement], expectation: u32, new: Vec<Judgement>) {
    for (judgement, new) in judgements.iter_mut().filter(|judgement| judgement.expectation == expectation).zip(new) {
        *judgement = Judgement { expectation, ..new };
    }
}

fn is_no_better(regional: &Judgement, worst: &Judgement, metric: &Metric) -> bool {
    let badness = |of: &Judgement| of.value.map(|value| if metric.is_more_better() { -value } else { value });
    // On a tie the region wins, because naming it is more informative, as when failures reach both percentiles.
    (regional.verdict, badness(regional)) >= (worst.verdict, badness(worst))
}

/// A view of the runs restricted to some clients. A run without these clients gives its value for all clients.
pub(super) struct Clients<'a> {
    pub runs: &'a dyn RunsWithFacts,
    pub expectation: &'a Expectation,
    pub whole: &'a Query,
    pub query: &'a Query,
}

impl Clients<'_> {
    /// The judgements of an expectation, one for each of its settings.
    pub fn judge(&self) -> Vec<Judgement> {
        let mut judgements = check::evaluate(std::slice::from_ref(self.expectation), self);
        for judgement in judgements
            .iter_mut()
            .filter(|judgement| judgement.verdict == Verdict::Broken && judgement.broken_by.is_none())
        {
            // A mean or median of runs has no single run that would explain it.
            if judgement.value == Some(f64::INFINITY) && Percentile::from_query(self.query).is_some() {
                judgement.because = "failed operations reach the percentile".into();
            };
        }
        judgements
    }

    fn answer(&self, setting: u32, seed: u32, metric: &Metric) -> MetricValue {
        let run = JudgedRun { runs: self.runs, setting, seed };
        let of = |clients: &Query| {
            run.for_bound(metric, &clients.narrow).filter(|value| *value != MetricValue::NothingToMeasure)
        };
        of(self.query).or_else(|| of(self.whole)).unwrap_or(MetricValue::NothingToMeasure)
    }

    /// The reads that `fresh_at` rests on and those that its limit needs, if they are too few and within the limit.
    fn lacking_reads(&self, setting: u32, seed: u32) -> Option<[u64; 2]> {
        let (Metric::FreshAt(_), Subject::Metric { bounds, .. }) = (&self.query.metric, &self.expectation.subject)
        else {
            return None;
        };
        let place = self.expectation.settings.binary_search(&setting).ok()?;
        let limit = bounds.iter().filter_map(|bound| self.expectation.bound_at(bound, place)).reduce(f64::max)?;
        let needed = ((1.0 / (1.0 - limit).max(0.0)).round() as u64)
            .clamp(self.query.metric.samples_needed(), TARGET_READS_PER_ESTIMATE);
        let reads = JudgedRun { runs: self.runs, setting, seed }.reads(self.query)?;
        let is_within = self.answer(setting, seed, &self.query.metric).number().is_none_or(|fresh| fresh >= limit);
        if (1..needed).contains(&reads) && is_within { Some([reads, needed]) } else { None }
    }

    /// Whether these clients begin none of the bounded operations in a setting, as in a region that has no clients.
    fn are_absent(&self, setting: u32) -> bool {
        let has_none = |op: OpClass, seed| self.answer(setting, seed, &op.count_metric()).number() == Some(0.0);
        counted_op(&self.query.metric).is_some_and(|op| (0..self.runs.seeds(setting)).all(|seed| has_none(op, seed)))
    }
}

impl Runs for Clients<'_> {
    fn seeds(&self, setting: u32) -> u32 {
        self.runs.seeds(setting)
    }

    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue {
        self.lacking_reads(setting, seed)
            .map_or_else(|| self.answer(setting, seed, &query.metric), |_| MetricValue::TooFewSamples)
    }

    fn finding(&self, setting: u32, seed: u32, property: Property) -> Finding {
        self.runs.finding(setting, seed, property)
    }

    /// Says how many operations a percentile lacked, or that failures have made it slower than the metric is.
    fn explain(&self, setting: u32, seed: u32, because: String) -> String {
        let metric = &self.query.metric;
        if let Some([reads, needed]) = self.lacking_reads(setting, seed) {
            let needed = pluralize(needed, "read");
            let reads = with_commas(reads);
            return format!(
                "too few samples: the limit needs {needed} at that time after a write, and a run had {reads}; {}",
                self.query.narrow.advice_for_more_samples()
            );
        }
        let Some(op) = counted_op(metric) else { return because };
        let number = |metric: Metric| self.answer(setting, seed, &metric).number();
        let failed = number(op.success_metric()).map(|success| 1.0 - success).filter(|failed| *failed > 0.0);
        let Some(percentile) = Percentile::from_query(self.query) else {
            return match failed {
                Some(failed) if self.answer(setting, seed, metric) == MetricValue::Never => no_mean(failed),
                _ => because,
            };
        };
        match (self.answer(setting, seed, metric), failed) {
            (MetricValue::TooFewSamples, _) => number(op.count_metric()).map_or(because, |had| {
                let needed = pluralize(metric.samples_needed(), noun(op));
                let advice = self.query.narrow.advice_for_more_samples();
                format!("too few samples: each run needs {needed}, and one had {}; {advice}", with_commas(had as u64))
            }),
            (MetricValue::Never, Some(failed)) => failures(&percentile, failed, ""),
            (MetricValue::Never, None) => "failed operations reach the percentile".into(),
            (MetricValue::Number(_), Some(failed)) => {
                format!("{because}, with the {} that failed counted as slowest", precise_percent(failed))
            }
            _ => because,
        }
    }
}

fn noun(op: OpClass) -> &'static str {
    if op == OpClass::Single(MetricOp::Ops) { "operation" } else { op.as_str() }
}

/// Why a mean latency meets no limit.
pub(crate) fn no_mean(failed: f64) -> String {
    format!("{} failed, and a failure counts as slow", precise_percent(failed))
}

/// `6% of gets failed, and it allows 1%`. `when` follows the verb.
pub(crate) fn failures(percentile: &Percentile, failed: f64, when: &str) -> String {
    let operation = noun(percentile.population.class());
    let allowed = 1.0 - percentile.q;
    format!(
        "{} of {operation}s failed{when}, and it allows {}",
        distinct_from_limit(failed, allowed, Unit::Fraction),
        precise_percent(allowed)
    )
}
