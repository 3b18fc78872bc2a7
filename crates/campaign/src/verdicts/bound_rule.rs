//! The rules that every command uses to evaluate a bound.
//!
//! - A failed or unfinished operation counts as slower than any upper limit on a percentile. Otherwise a cluster that
//!   immediately refuses every request would be the fastest.
//! - A mean latency meets no upper limit if most operations failed.
//! - A limit on `fresh_at` is not met if there were too few reads to detect a violation.
//! - A metric that is known to be too high or too low is adjusted (`adjusted_values`).
//! - In a scenario with cases, such as drills, a bound on a client metric must hold for the clients of each region.
//!
//! A run's metrics are not enough for these rules, so each run also records some [facts](crate::runs::facts).

use dynamo_sim_core::check;
use dynamo_sim_core::check::{
    BoundKind, Expectation, ExpectationResult, Property, PropertyResult, Query, QueryFilter, REGION_PREFIX, Runs,
    Subject, Verdict,
};
use dynamo_sim_core::measure::humanize::{distinct_from_limit, pluralize, precise_percent, with_commas};
use dynamo_sim_core::measure::{FilterDimension, Metric, MetricOp, MetricValue, OpClass, Unit};
use dynamo_sim_scenario::{Loaded, NameTable};

use super::adjusted_values::{self, AdjustedRuns};
use super::missing_values::{self, RelevantRuns};
use super::{exemptions, in_flight, sampling_caveats, unsettled, untested};
use crate::runs::facts::{Fact, RunFacts, RunRef, RunsWithFacts};
use crate::runs::result::Checks;
use crate::statistics::latencies::Percentile;

/// The most reads that a limit on `fresh_at` needs, however close to 100 % it is.
const MAX_READS_NEEDED: u64 = 1_000;

/// Returns the query of an expectation that is a plain bound on latency, success or freshness. An expectation with a
/// range, `close_to` or `versus` is evaluated against the stored metric instead.
pub(super) fn bounded_query(expectation: &Expectation) -> Option<&Query> {
    let Subject::Metric { query, versus: None, bounds, .. } = &expectation.subject else { return None };
    let allowed_kinds = if query.metric.is_more_better() {
        [BoundKind::Above, BoundKind::AtLeast]
    } else {
        [BoundKind::Below, BoundKind::AtMost]
    };
    // A limit on a count or rate of all clients does not apply to a subset of them.
    let is_per_operation = matches!(
        query.metric.row(),
        Metric::Success(_)
            | Metric::Latency(..)
            | Metric::LatencyOk(..)
            | Metric::LatencySent(..)
            | Metric::MultiGetSuccess
            | Metric::MultiGetLatency(_)
            | Metric::SlowerThan(..)
            | Metric::StaleFraction
            | Metric::FreshAt(_)
            | Metric::Visibility(_)
            | Metric::WithinVersions(_)
            | Metric::WithinVersionsAt(..)
    );
    if is_per_operation && bounds.iter().all(|bound| allowed_kinds.contains(&bound.kind)) { Some(query) } else { None }
}

/// A region or a client group for which a bound is also measured separately.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct ClientSubset {
    /// The bound's query, narrowed to these clients.
    pub query: Query,
    /// A label such as `in region eu` or `of clients batch`.
    pub label: String,
    /// Whether the bound must hold for these clients alone. Otherwise a violation only gives a warning.
    pub is_binding: bool,
}

/// Returns the regions and client groups for which a bound is also measured.
pub(crate) fn client_subsets(loaded: &Loaded, expectation: &Expectation) -> Vec<ClientSubset> {
    let Some(query) = bounded_query(expectation).filter(|query| query.narrow.client.is_none()) else {
        return Vec::new();
    };
    let mut regions: Vec<String> = Vec::new();
    if loaded.base.has_cases() {
        for setting in &loaded.settings {
            let mut region_names = NameTable::of(&setting.spec).regions;
            region_names.retain(|region| !regions.contains(region));
            regions.extend(region_names);
        }
    }
    let mut subsets = Vec::new();
    if regions.len() > 1 {
        subsets.extend(
            regions
                .iter()
                .map(|name| client_subset(query, format!("{REGION_PREFIX}{name}"), format!("in region {name}"), true)),
        );
        subsets.push(client_subset(query, REGION_PREFIX.into(), "for clients without a region".into(), true));
    }
    if loaded.base.clients.len() > 1 {
        let groups = loaded.base.clients.iter().map(|group| &group.name);
        subsets.extend(
            groups.map(|name| client_subset(query, name.to_string(), format!("for client group {name}"), false)),
        );
    }
    subsets
}

fn client_subset(query: &Query, client: String, label: String, is_binding: bool) -> ClientSubset {
    let narrow = QueryFilter { client: Some(client), ..query.narrow.clone() };
    ClientSubset { query: Query { narrow, ..query.clone() }, label, is_binding }
}

/// Returns the kind of operation that a fraction of operations or a latency is about. Returns `None` for other
/// metrics, and for latencies that exclude failed operations.
pub(crate) fn counted_op(metric: &Metric) -> Option<OpClass> {
    match metric.row() {
        Metric::Success(op) | Metric::Latency(op, _) | Metric::LatencySent(op, _) => Some(op.into()),
        Metric::MultiGetSuccess | Metric::MultiGetLatency(_) => Some(OpClass::MultiGet),
        Metric::StaleFraction => Some(MetricOp::Get.into()),
        Metric::SlowerThan(class, _) => Some(class),
        _ => None,
    }
}

/// Returns the queries, facts and properties that each run must evaluate for these expectations.
pub fn required_checks(loaded: &Loaded, expectations: &[Expectation]) -> Checks {
    let mut checks = Checks::from_expectations(expectations);
    checks.facts.extend(sampling_caveats::required_facts(loaded, &checks.queries));
    if checks.queries.iter().any(|query| query.metric.narrowing() == FilterDimension::Client) {
        checks.facts.insert(Fact::Backlog);
    }
    if expectations.iter().any(exemptions::asserts_all_properties) {
        checks.facts.insert(Fact::LateWrite);
    }

    for expectation in expectations {
        checks.facts.extend(missing_values::required_facts(expectation));
        checks.facts.extend(unsettled::required_fact(expectation));
        checks.facts.extend(untested::required_facts(expectation));
        checks.facts.extend(adjusted_values::required_facts(expectation));
        let subsets = client_subsets(loaded, expectation);
        let during = in_flight::query_including_in_flight(loaded, expectation);
        let queries =
            bounded_query(expectation).into_iter().chain(subsets.iter().map(|subset| &subset.query)).chain(&during);
        for Query { metric, narrow } in queries {
            let counts = counted_op(metric).into_iter().flat_map(|op| [op.count_metric(), op.success_metric()]);
            let query = Query { metric: metric.clone(), narrow: narrow.clone() };
            if matches!(metric, Metric::FreshAt(_)) {
                checks.facts.insert(Fact::Reads(query));
            }
            checks.facts.extend(
                counts
                    .chain([metric.clone()])
                    .map(|metric| Fact::ValueForBound(Query { metric, narrow: narrow.clone() })),
            );
        }
    }
    checks
}

/// Re-evaluates the bounds among `expectations` by this module's rules. The runs must have evaluated
/// [`required_checks`].
pub fn apply(
    loaded: &Loaded,
    expectations: &[Expectation],
    runs: &dyn RunsWithFacts,
    judgements: &mut [ExpectationResult],
) {
    for (expectation, index) in expectations.iter().zip(0..) {
        if exemptions::asserts_all_properties(expectation) {
            replace_judgements(judgements, index, exemptions::evaluate_all_properties(expectation, runs));
        }
        if let Some(revised) = unsettled::evaluate(loaded, expectation, runs) {
            replace_judgements(judgements, index, revised);
        }
        let adjusted = AdjustedRuns::new(expectation, runs);
        let relevant = RelevantRuns::new(loaded, expectation, &adjusted);
        let mut revised = match bounded_query(expectation) {
            Some(overall) => evaluate_worst_region(loaded, expectation, overall, &relevant),
            None if relevant.is_unfiltered() && adjusted.is_unchanged() => continue,
            None => check::evaluate(std::slice::from_ref(expectation), &relevant),
        };
        for judgement in &mut revised {
            relevant.remap_judgement(judgement);
        }
        replace_judgements(judgements, index, revised);
    }
    sampling_caveats::apply(loaded, expectations, runs, judgements);
}

/// Returns each setting's worst judgement among all clients together and the clients of each region.
fn evaluate_worst_region(
    loaded: &Loaded,
    expectation: &Expectation,
    overall: &Query,
    runs: &dyn RunsWithFacts,
) -> Vec<ExpectationResult> {
    let overall_judgements = ClientRuns { runs, expectation, overall, query: overall }.evaluate();
    let mut worst = overall_judgements.clone();
    for subset in client_subsets(loaded, expectation).iter().filter(|subset| subset.is_binding) {
        let clients = ClientRuns { runs, expectation, overall, query: &subset.query };
        let zipped = worst.iter_mut().zip(clients.evaluate()).zip(&overall_judgements);
        let differing = zipped
            .filter(|((_, regional), baseline)| regional != *baseline && !clients.has_no_operations(regional.setting));
        for ((worst, regional), _) in
            differing.filter(|((worst, regional), _)| is_no_better(regional, worst, &overall.metric))
        {
            let reason = if regional.because.is_empty() {
                String::new()
            } else {
                format!("{}: {}", subset.label, regional.because)
            };
            *worst = ExpectationResult { because: reason, ..regional };
        }
    }
    worst
}

/// Returns whether some runs of a setting have too few samples for a bound, and all others have a value.
pub(crate) fn lacks_only_samples(expectation: &Expectation, setting: u32, runs: &dyn RunsWithFacts) -> bool {
    let Some(overall) = bounded_query(expectation) else { return false };
    let clients = ClientRuns { runs, expectation, overall, query: overall };
    let values: Vec<_> = (0..runs.seeds(setting)).map(|seed| clients.value(setting, seed, overall)).collect();
    values.contains(&MetricValue::TooFewSamples)
        && values.iter().all(|value| matches!(value, MetricValue::Number(_) | MetricValue::TooFewSamples))
}

/// Returns the lowest and highest per-seed value, as the expectation evaluates them for all clients.
pub fn range_across_seeds(expectation: &Expectation, setting: u32, runs: &dyn RunsWithFacts) -> Option<[f64; 2]> {
    let clients = bounded_query(expectation).map(|overall| ClientRuns { runs, expectation, overall, query: overall });
    check::range_across_seeds(expectation, setting, clients.as_ref().map_or(runs as &dyn Runs, |clients| clients))
}

/// Returns the minimum and maximum over the seeds whose value is only a lower bound. Returns `None` if there are no
/// such seeds, or if some seed's value is truly infinite.
pub fn lower_bound_range(expectation: &Expectation, setting: u32, runs: &dyn RunsWithFacts) -> Option<[f64; 2]> {
    let Subject::Metric { query, versus: None, .. } = &expectation.subject else { return None };
    let clients = bounded_query(expectation).map(|overall| ClientRuns { runs, expectation, overall, query: overall });
    let runs = clients.as_ref().map_or(runs as &dyn Runs, |clients| clients);
    let values: Vec<_> = (0..runs.seeds(setting)).map(|seed| runs.value(setting, seed, query)).collect();
    let minimums =
        values.iter().filter_map(|value| if let MetricValue::AtLeast(minimum) = value { Some(*minimum) } else { None });
    (!values.contains(&MetricValue::Never)).then_some([minimums.clone().reduce(f64::min)?, minimums.reduce(f64::max)?])
}

fn replace_judgements(judgements: &mut [ExpectationResult], expectation: u32, revised: Vec<ExpectationResult>) {
    for (judgement, revised) in
        judgements.iter_mut().filter(|judgement| judgement.expectation == expectation).zip(revised)
    {
        *judgement = ExpectationResult { expectation, ..revised };
    }
}

fn is_no_better(regional: &ExpectationResult, worst: &ExpectationResult, metric: &Metric) -> bool {
    let severity = |judgement: &ExpectationResult| {
        judgement.value.map(|value| if metric.is_more_better() { -value } else { value })
    };
    // On a tie, prefer the region's judgement, because naming the region is more informative. Ties occur, for example,
    // when failures make both percentiles infinite.
    (regional.verdict, severity(regional)) >= (worst.verdict, severity(worst))
}

/// A view of the runs restricted to some clients. A run without these clients falls back to its value for all clients.
pub(super) struct ClientRuns<'a> {
    pub runs: &'a dyn RunsWithFacts,
    pub expectation: &'a Expectation,
    pub overall: &'a Query,
    pub query: &'a Query,
}

impl ClientRuns<'_> {
    /// Evaluates the expectation, returning one judgement per setting.
    pub(super) fn evaluate(&self) -> Vec<ExpectationResult> {
        let mut judgements = check::evaluate(std::slice::from_ref(self.expectation), self);
        for judgement in judgements
            .iter_mut()
            .filter(|judgement| judgement.verdict == Verdict::Broken && judgement.broken_by.is_none())
        {
            // These judgements are on a mean or median over the runs, so there is no single run whose values would
            // supply the reason.
            if judgement.value == Some(f64::INFINITY) && Percentile::from_query(self.query).is_some() {
                judgement.because = "so many operations failed that this percentile has no finite latency".into();
            };
        }
        judgements
    }

    fn metric_value(&self, setting: u32, seed: u32, metric: &Metric) -> MetricValue {
        let run = RunRef { runs: self.runs, setting, seed };
        let value_for = |clients: &Query| {
            run.value_for_bound(metric, &clients.narrow).filter(|value| *value != MetricValue::NothingToMeasure)
        };
        value_for(self.query).or_else(|| value_for(self.overall)).unwrap_or(MetricValue::NothingToMeasure)
    }

    /// Returns the actual and required read counts for `fresh_at`, if there are too few reads and they do not violate
    /// the limit.
    fn read_shortfall(&self, setting: u32, seed: u32) -> Option<[u64; 2]> {
        let (Metric::FreshAt(_), Subject::Metric { bounds, .. }) = (&self.query.metric, &self.expectation.subject)
        else {
            return None;
        };
        let index = self.expectation.settings.binary_search(&setting).ok()?;
        let limit = bounds.iter().filter_map(|bound| self.expectation.bound_at(bound, index)).reduce(f64::max)?;
        let needed =
            ((1.0 / (1.0 - limit).max(0.0)).round() as u64).clamp(self.query.metric.samples_needed(), MAX_READS_NEEDED);
        let reads = RunRef { runs: self.runs, setting, seed }.reads(self.query)?;
        let is_within =
            self.metric_value(setting, seed, &self.query.metric).number().is_none_or(|fresh| fresh >= limit);
        if (1..needed).contains(&reads) && is_within { Some([reads, needed]) } else { None }
    }

    /// Returns whether these clients start none of the bounded operations in a setting, as in a region without clients.
    fn has_no_operations(&self, setting: u32) -> bool {
        let has_none = |op: OpClass, seed| self.metric_value(setting, seed, &op.count_metric()).number() == Some(0.0);
        counted_op(&self.query.metric).is_some_and(|op| (0..self.runs.seeds(setting)).all(|seed| has_none(op, seed)))
    }
}

impl Runs for ClientRuns<'_> {
    fn seeds(&self, setting: u32) -> u32 {
        self.runs.seeds(setting)
    }

    fn value(&self, setting: u32, seed: u32, query: &Query) -> MetricValue {
        self.read_shortfall(setting, seed)
            .map_or_else(|| self.metric_value(setting, seed, &query.metric), |_| MetricValue::TooFewSamples)
    }

    fn finding(&self, setting: u32, seed: u32, property: Property) -> PropertyResult {
        self.runs.finding(setting, seed, property)
    }

    /// Explains that a value has too few samples, or that counting failures as slow raised it above the stored metric.
    fn explain(&self, setting: u32, seed: u32, reason: String) -> String {
        let metric = &self.query.metric;
        if let Some([reads, needed]) = self.read_shortfall(setting, seed) {
            let needed = pluralize(needed, "read");
            let reads = with_commas(reads);
            return format!(
                "too few samples: the bound needs {needed} at the given delay after a write, but one run had only \
                 {reads}; {}",
                self.query.narrow.advice_for_more_samples()
            );
        }
        let Some(op) = counted_op(metric) else { return reason };
        let number = |metric: Metric| self.metric_value(setting, seed, &metric).number();
        let failed = number(op.success_metric()).map(|success| 1.0 - success).filter(|failed| *failed > 0.0);
        let Some(percentile) = Percentile::from_query(self.query) else {
            return match failed {
                Some(failed) if self.metric_value(setting, seed, metric) == MetricValue::Never => {
                    failed_mean_reason(failed)
                }
                _ => reason,
            };
        };
        match (self.metric_value(setting, seed, metric), failed) {
            (MetricValue::TooFewSamples, _) => number(op.count_metric()).map_or(reason, |actual| {
                let needed = pluralize(metric.samples_needed(), operation_noun(op));
                let advice = self.query.narrow.advice_for_more_samples();
                format!(
                    "too few samples: each run needs {needed}, but one had only {}; {advice}",
                    with_commas(actual as u64)
                )
            }),
            (MetricValue::Never, Some(failed)) => failed_percentile_reason(&percentile, failed, ""),
            (MetricValue::Never, None) => "so many operations failed that this percentile has no finite latency".into(),
            (MetricValue::Number(_), Some(failed)) => {
                format!("{reason}, with the {} that failed ranked as the slowest", precise_percent(failed))
            }
            _ => reason,
        }
    }
}

fn operation_noun(op: OpClass) -> &'static str {
    if op == OpClass::Single(MetricOp::Ops) { "operation" } else { op.as_str() }
}

/// Explains why a mean latency meets no limit, given the failure rate.
pub(crate) fn failed_mean_reason(failed: f64) -> String {
    format!("{} of operations failed, and failures count as infinitely slow", precise_percent(failed))
}

/// Formats a reason such as `6% of gets failed, but this percentile tolerates only 1%`. `when` follows "failed".
pub(crate) fn failed_percentile_reason(percentile: &Percentile, failed: f64, when: &str) -> String {
    let operation = operation_noun(percentile.population.class());
    let allowed = 1.0 - percentile.q;
    format!(
        "{} of {operation}s failed{when}, but this percentile tolerates only {}",
        distinct_from_limit(failed, allowed, Unit::Fraction),
        precise_percent(allowed)
    )
}
