//! The record that a finished run adds to a sweep: its summary, its row of metrics and its distributions.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::check::{Query, QueryFilter, REGION_PREFIX};
use dynamo_sim_core::cluster::{Action, RunConfig, WindowSpan};
use dynamo_sim_core::measure::{
    Distribution, Kind, Metric, MetricOp, MetricValue, OpClass, RunMetrics, Scope, SparseHistogram,
};
use dynamo_sim_data::packed_run::{OUTCOMES, Values, pack_samples};
use dynamo_sim_data::{add_missing_values, metric_value, metric_values};

use super::distributions::Distributions;
use super::groups::{self, GroupCounts};
use super::scoped_list::ScopedList;
use super::subsets::{self, OperationSubset};
use crate::harms::{CheckHarmKindExt, HarmKind, HarmKindExt};
use crate::runs::facts::Fact;
use crate::runs::names::scope;
use crate::runs::notices::recovery;
use crate::runs::region_timeline::RegionTimeline;
use crate::runs::result::{RunResult, RunSummary};
use crate::runs::series::{RunSeries, resolve_queries};
use crate::runs::unfinished::{UnfinishedTime, unfinished_times};
use crate::runs::user_metrics::UserReading;
use crate::statistics::cell::{MissingReason, find_missing_reason};
use crate::statistics::estimate::EventCount;
use crate::statistics::latencies::{LatencyPool, Percentile, Population};

/// The metrics of one run.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Row {
    /// The whole-run metrics, which are the columns of result files, in the order of [`Metric::all`].
    pub columns: Values,
    /// The values of [`stored_window_metrics`] by window, excluding `all` and `settle`.
    pub windows: Vec<(String, Values)>,
    /// The failure rate in the worst fault window, or over the whole run if there are no faults.
    pub unavailability: Option<f64>,
    /// A fault from which the cluster had not recovered when the load ended.
    pub unrecovered: Option<String>,
    /// The durations that had not ended when the run did. Since journal format 16.
    pub unfinished_times: Vec<UnfinishedTime>,
    /// The timeline of each region, if regions were measured.
    pub course: Option<Box<RegionTimeline>>,
    /// The counts of each client group, if there are several. Since journal format 10.
    pub groups: Vec<GroupCounts>,
    /// The metrics by window, client group and region. Since journal format 11. This and the fields below are read back
    /// only on demand.
    pub parts: ScopedList<OperationSubset, Values>,
    /// The values stored only on request. Since journal format 12.
    pub asked: ScopedList<Query, MetricValue>,
    /// The values that expectations need. A journal stores them with the run's summary rather than with its row.
    pub expected: ScopedList<Query, MetricValue>,
    /// The run's time series, if any were requested. Since journal format 12.
    pub series: Option<Box<RunSeries>>,
    /// The denominators of the fractions, rates and means in `columns` and `parts`. Since journal format 13.
    pub weights: ScopedList<OperationSubset, Values>,
    /// The denominators of the values in `asked` and `expected`. Since journal format 13.
    pub single_weights: ScopedList<Query, MetricValue>,
    /// The samples of distributions, encoded as strings. The key is the query for the distribution's P99, which stands
    /// for all its percentiles. Since journal format 13.
    pub samples: ScopedList<Query, String>,
}

impl Row {
    /// Creates a row with the metrics of a run's client groups and regions, and those it was asked to record.
    pub fn from_client_metrics(config: &RunConfig, measured: &RunMetrics) -> Row {
        let mut row = Row { series: RunSeries::from_run(config, measured).map(Box::new), ..Row::default() };
        subsets::add_clients(&mut row, config, measured);
        for (query, scope) in resolve_queries(config, &config.numbers) {
            let value = row.add_pooling_inputs(&query, &scope, measured);
            row.asked.push((query, value));
        }
        row
    }

    /// Stores the values of the user's own metrics.
    pub fn add_user_readings(&mut self, readings: &[UserReading]) {
        for UserReading { query, value, weight } in readings {
            self.asked.push((query.clone(), *value));
            self.single_weights.extend(weight.map(|weight| (query.clone(), MetricValue::Number(weight))));
        }
    }

    /// Stores the weight and samples needed to pool a query across runs, and returns its value.
    fn add_pooling_inputs(&mut self, query: &Query, scope: &Scope, measured: &RunMetrics) -> MetricValue {
        let weighted = measured.weighted(&query.metric, scope);
        if weighted.weight > 0.0 {
            self.single_weights.push((query.clone(), MetricValue::Number(weighted.weight)));
        }
        if let Some(distribution) = query.metric.pooled_from()
            && !matches!(query.metric, Metric::SlowerThan(..))
            && self.packed_samples(distribution, &query.narrow).is_none()
        {
            let key = Query { metric: distribution.p99(), narrow: query.narrow.clone() };
            self.samples.extend(measured.samples_of(distribution, scope).map(|samples| (key, pack_samples(&samples))));
        }
        weighted.value
    }

    fn add_expected(&mut self, config: &RunConfig, result: &RunResult, measured: &RunMetrics) {
        for (query, value) in &result.values {
            self.expected.push((query.clone(), *value));
            // Don't store samples twice: the run's `Distributions` already hold the latencies that expectations need,
            // and the read freshness of the whole run.
            let is_stored = Percentile::from_query(query).is_some()
                || query.metric.pooled_from() == Some(Distribution::Visibility)
                    && query.narrow == QueryFilter::default();
            let is_pooled =
                matches!(query.metric.kind(), Kind::Share | Kind::Distribution) && *value != MetricValue::NotJudged;
            if is_pooled
                && !is_stored
                && let Some(scope) = scope(config, &query.narrow)
            {
                self.add_pooling_inputs(query, &scope, measured);
            }
        }
    }

    pub fn weight(&self, metric: &Metric, narrow: &QueryFilter) -> Option<f64> {
        find_in_subsets(&self.weights, metric, narrow)
            .or_else(|| find_by_query(&self.single_weights, metric, narrow).copied())?
            .number()
    }

    pub fn packed_samples(&self, distribution: Distribution, narrow: &QueryFilter) -> Option<&String> {
        find_by_query(&self.samples, &distribution.p99(), narrow)
    }

    /// Returns the row's value lists, each with its window and clients.
    fn value_lists(&self) -> impl Iterator<Item = (Option<&String>, Option<&String>, &Values)> {
        let windows = self.windows.iter().map(|(name, values)| (Some(name), None, values));
        let parts = self.parts.iter().map(|(subset, values)| (subset.window.as_ref(), subset.clients.as_ref(), values));
        [(None, None, &self.columns)].into_iter().chain(windows).chain(parts)
    }

    /// Returns the individually requested values, which are not in `value_lists`.
    fn requested_values(&self) -> impl Iterator<Item = &(Query, MetricValue)> {
        self.asked.iter().chain(&self.expected)
    }

    /// Looks up a metric for a window, clients, nodes or step among all values of the row.
    pub fn value(&self, metric: &Metric, narrow: &QueryFilter) -> Option<MetricValue> {
        let of_all_clients = match window_name(narrow) {
            _ if narrow.client.is_some() || narrow.nodes.is_some() || narrow.step.is_some() => None,
            Some(window) => self.window(window),
            None => Some(&self.columns),
        };
        of_all_clients
            .and_then(|values| find_metric(values, metric))
            .or_else(|| find_in_subsets(&self.parts, metric, narrow))
            .or_else(|| find_by_query(&self.asked, metric, narrow).copied())
            .or_else(|| find_by_query(&self.expected, metric, narrow).copied())
    }

    /// Returns why a query may have no value in this run: the mechanism that it measures was off, or none of its events
    /// occurred.
    pub(crate) fn absence_reason(&self, Query { metric, narrow }: &Query) -> Option<MissingReason> {
        find_missing_reason(metric, &|metric| self.number(metric), &|metric| self.value(metric, narrow)?.number())
    }

    /// Sets a query's value, replacing any stored one.
    pub fn replace(&mut self, query: Query, value: MetricValue) {
        let Query { metric, narrow } = &query;
        let windows = self.windows.iter_mut().map(|(name, values)| (Some(&*name), None, values));
        let parts =
            self.parts.iter_mut().map(|(subset, values)| (subset.window.as_ref(), subset.clients.as_ref(), values));
        for (window, clients, values) in [(None, None, &mut self.columns)].into_iter().chain(windows).chain(parts) {
            let is_match = (window, clients) == (window_name(narrow), narrow.client.as_ref());
            values
                .retain(|(stored, _)| stored != metric || !is_match || narrow.nodes.is_some() || narrow.step.is_some());
        }
        self.asked = [(query, value)].into_iter().chain(self.asked.iter().cloned()).collect();
    }

    /// Returns all values grouped by scope, without duplicates.
    pub fn slices(&self) -> BTreeMap<QueryFilter, Values> {
        let mut by_scope: BTreeMap<QueryFilter, Values> = BTreeMap::new();
        for (window, clients, values) in self.value_lists() {
            let narrow = QueryFilter { window: window.cloned(), client: clients.cloned(), ..QueryFilter::default() };
            add_missing_values(by_scope.entry(narrow).or_default(), values);
        }
        for (query, value) in self.requested_values() {
            add_missing_values(by_scope.entry(query.narrow.clone()).or_default(), &[(query.metric.clone(), *value)]);
        }
        by_scope
    }

    /// Returns a whole-run metric's value, if it has one.
    pub fn number(&self, metric: &Metric) -> Option<f64> {
        metric_value(&self.columns, metric)
    }

    /// Returns the number of real operations that each simulated operation represents.
    pub fn sample_factor(&self) -> u64 {
        self.number(&Metric::RunSample).map_or(1, |sample| sample as u64)
    }

    /// Returns the values of these whole-run metrics, which must be in the order of [`Metric::all`].
    pub fn numbers(&self, metrics: &[Metric]) -> impl Iterator<Item = Option<f64>> {
        metric_values(&self.columns, metrics).into_iter()
    }

    /// Returns the counts of one harm over the whole run.
    pub fn events(&self, kind: HarmKind) -> Option<EventCount> {
        kind.to_check_kind().events(&|metric| self.number(metric))
    }

    /// Returns a metric's value for the whole run, or for a window if the row stores it for that window.
    pub(crate) fn number_in_window(&self, window: Option<&str>, metric: &Metric) -> Option<f64> {
        match window {
            None | Some("all") => self.number(metric),
            Some(window) => self.number_in(window, metric),
        }
    }

    /// Returns the headline metrics of a window, if it opened.
    fn window(&self, name: &str) -> Option<&Values> {
        self.windows.iter().find(|(stored, _)| stored == name).map(|(_, values)| values)
    }

    /// Returns a headline metric of a window, if it opened.
    pub fn number_in(&self, window: &str, metric: &Metric) -> Option<f64> {
        self.window(window).and_then(|values| metric_value(values, metric))
    }
}

fn window_name(narrow: &QueryFilter) -> Option<&String> {
    narrow.window.as_ref().filter(|name| *name != "all")
}

fn find_metric(values: &Values, metric: &Metric) -> Option<MetricValue> {
    Some(values[values.binary_search_by(|entry| entry.0.cmp(metric)).ok()?].1)
}

fn find_in_subsets(
    lists: &ScopedList<OperationSubset, Values>,
    metric: &Metric,
    narrow: &QueryFilter,
) -> Option<MetricValue> {
    if narrow.nodes.is_some() || narrow.step.is_some() {
        return None;
    }
    let key = (narrow.client.as_deref(), window_name(narrow).map(String::as_str), None);
    lists.with_key(key).find_map(|(_, values)| find_metric(values, metric))
}

/// Looks up the entry for a query, ignoring the order of its nodes.
fn find_by_query<'a, T>(entries: &'a ScopedList<Query, T>, metric: &Metric, narrow: &QueryFilter) -> Option<&'a T> {
    let is_same_selection = |stored: &QueryFilter| {
        stored.step == narrow.step
            && stored.nodes.as_ref().map(BTreeSet::from_iter) == narrow.nodes.as_ref().map(BTreeSet::from_iter)
    };
    let key = (narrow.client.as_deref(), window_name(narrow).map(String::as_str), Some(metric));
    entries.with_key(key).find(|(query, _)| is_same_selection(&query.narrow)).map(|(_, entry)| entry)
}

/// The data of a run that has just finished.
#[derive(Clone, Debug)]
pub struct Record {
    /// The summary of the run, which stays in memory.
    pub summary: RunSummary,
    pub row: Row,
    /// The distributions that are added to those of the run's setting.
    pub distributions: Distributions,
}

impl Record {
    /// Creates the record of a run in which the simulator failed. It counts as a run but has no metrics.
    pub fn failed(summary: RunSummary) -> Record {
        Record { summary, row: Row::default(), distributions: Distributions::default() }
    }

    /// Builds the record of a finished run.
    ///
    /// # Panics
    /// Panics if the run did not keep its measurements.
    pub fn from_run(config: &RunConfig, result: &RunResult) -> Record {
        let measured = result.measured.as_ref().expect("a run comes here with all its numbers");
        let tally = measured.tally(0, None);
        let mut latency = BTreeMap::new();
        for kind in 0..OpClass::ALL.len() {
            for outcome in 0..OUTCOMES {
                let histogram = tally.latency(kind, Some(outcome), false);
                if histogram.count() > 0 && measured.has_full_load() {
                    latency.insert((kind, outcome), SparseHistogram::of(&histogram));
                }
            }
        }
        let windows = config.windows.iter().enumerate();
        let windows = windows.filter(|(number, window)| {
            !matches!(window.span, WindowSpan::All | WindowSpan::Settle) && measured.was_open(*number as u32)
        });
        let mut metrics = None;
        let mut values = |number: usize| {
            let scope = Scope { window: number as u32, ..Scope::default() };
            measured.values_among(metrics.get_or_insert_with(stored_window_metrics), &scope)
        };
        let windows: Vec<_> = windows.map(|(number, window)| (window.name.clone(), values(number))).collect();
        let groups = groups::group_counts(config, measured);
        let pools = latency_pools(config, result, measured, &groups);
        let mut row = Row::from_client_metrics(config, measured);
        subsets::add_windows(&mut row, config, measured);
        row.add_expected(config, result, measured);
        row.add_user_readings(&result.user_readings);
        let [columns, weights] = measured.values_and_weights(&Metric::all(), &Scope::default());
        row.weights.push((OperationSubset::default(), weights));
        Record {
            summary: result.summary(),
            row: Row {
                columns,
                windows,
                unavailability: unavailability(config, measured),
                unrecovered: recovery::fault_outlasting_load(config, measured),
                unfinished_times: unfinished_times(config, result, measured),
                course: RegionTimeline::from_run(config, result).map(Box::new),
                groups,
                ..row
            },
            distributions: Distributions {
                latency,
                freshness: tally.freshness.clone(),
                tail: result.tail.clone(),
                unfinished: std::array::from_fn(|kind| tally.unfinished(kind)),
                unfinished_multi_gets: tally.unfinished(OpClass::MultiGet.index()),
                pools,
            },
        }
    }
}

fn latency_pools(
    config: &RunConfig,
    result: &RunResult,
    measured: &RunMetrics,
    groups: &[GroupCounts],
) -> BTreeMap<Population, LatencyPool> {
    if !measured.has_full_load() {
        return BTreeMap::new();
    }
    let bounded =
        result.facts.keys().filter_map(|fact| if let Fact::ValueForBound(query) = fact { Some(query) } else { None });
    let requested =
        result.values.keys().chain(bounded).filter_map(Percentile::from_query).map(|percentile| percentile.population);
    let mut slices = vec![("before", None), ("during", None), ("after", None)];
    let has_regions = config.region_names.len() > 1 && (config.by_region || config.region_totals);
    let regions = if has_regions { &config.region_names[..] } else { &[] };
    let regions = regions.iter().map(|region| format!("{REGION_PREFIX}{region}"));
    for clients in regions.chain(groups.iter().map(|group| group.name.clone())) {
        slices.extend(["all", "before", "during", "after"].map(|window| (window, Some(clients.clone()))));
    }
    // With a single fault, `during` usually has the same operations as the fault's own window, so only `during` is
    // stored. Store the fault's window too if the counts differ, as when `during` includes operations that started
    // before the fault.
    let step_windows = config.windows.iter().zip(0..).filter(|(window, _)| matches!(window.span, WindowSpan::Step(_)));
    let during = config.windows.iter().position(|window| window.span == WindowSpan::During);
    let count = |window: u32| measured.tally(window, None).started_and_ok(MetricOp::Ops as usize)[0];
    if let ([(only, number)], Some(during)) = (&Vec::from_iter(step_windows)[..], during)
        && count(*number) != count(during as u32)
    {
        let during_slices = slices.iter().filter(|(window, _)| *window == "during");
        slices.extend(during_slices.map(|(_, clients)| (only.name.as_str(), clients.clone())).collect::<Vec<_>>());
    }
    slices.retain(|(name, _)| {
        config
            .windows
            .iter()
            .position(|window| window.name == *name)
            .is_some_and(|index| measured.was_open(index as u32))
    });

    let mut populations = BTreeSet::from_iter(requested);
    let single_key = [MetricOp::Get, MetricOp::Put, MetricOp::Update, MetricOp::Delete].map(OpClass::from);
    for (window, client) in slices {
        for op in single_key.into_iter().chain([OpClass::MultiGet]) {
            populations.insert(Population { client: client.clone(), ..Population::for_all_clients(op, Some(window)) });
        }
    }

    let mut pools = BTreeMap::new();
    for population in populations.into_iter().filter(|population| !population.is_unfiltered()) {
        let Some(scope) = scope(config, &population.narrow()) else { continue };
        let pool = LatencyPool::from_tally(measured.tally(scope.window, scope.client), &population);
        if pool.ok.count + pool.failed > 0 {
            pools.insert(population, pool);
        }
    }
    pools
}

/// Returns the failure rate in the worst fault window, falling back to `during` and then to the whole run.
fn unavailability(config: &RunConfig, measured: &RunMetrics) -> Option<f64> {
    let mut fault_failure_rates = Vec::new();
    let mut during = None;
    for (index, window) in config.windows.iter().enumerate() {
        match window.span {
            WindowSpan::Step(step) if matches!(config.steps[step as usize].action, Action::Fault(_)) => {
                fault_failure_rates.extend(window_failure_rate(measured, index))
            }
            WindowSpan::During if config.has_faults() => during = window_failure_rate(measured, index),
            _ => {}
        }
    }
    fault_failure_rates.into_iter().max_by(f64::total_cmp).or(during).or_else(|| window_failure_rate(measured, 0))
}

fn window_failure_rate(measured: &RunMetrics, index: usize) -> Option<f64> {
    let scope = Scope { window: index as u32, ..Scope::default() };
    measured.value(&Metric::Success(MetricOp::Ops), &scope).number().map(|success| 1.0 - success)
}

/// Returns the headline metrics, which are reported for windows and for differences between settings.
pub fn headline() -> Vec<Metric> {
    Metric::all_where(Metric::is_headline)
}

/// Returns the metrics that a row stores per window: the headline metrics, and the counts needed to pool fractions.
pub fn stored_window_metrics() -> Vec<Metric> {
    Metric::all_where(Metric::is_in_window_rows)
}
