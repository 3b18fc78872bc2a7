//! Builds the outcome table from a run, a sweep, or the stored runs of an earlier format.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;

use dynamo_sim_campaign::advice::{Advice, PooledLatency};
use dynamo_sim_campaign::aggregate::{Aggregate, Distributions, Row, stored_client_subsets};
use dynamo_sim_campaign::runs::scope;
use dynamo_sim_campaign::statistics::{Approximation, Percentile};
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::measure::{Metric, MetricOp, OpClass, RunMetrics};

use super::accumulator::{OPERATIONS, OutcomeAccumulator, RunData, UPDATES, round_bounds, success_latency_metric};
use super::{ALL_CLIENTS, CLASSES, GETS, Outcome, PERCENTILES, PUTS, Window};

/// The operation classes of a single run, whose details also report updates.
const SINGLE_RUN_CLASSES: [OpClass; 5] = [GETS, PUTS, UPDATES, OpClass::Single(MetricOp::Delete), OpClass::MultiGet];

/// The optional parts of a sweep's table.
#[derive(Clone, Copy)]
pub(crate) struct TableOptions {
    /// Whether figures compare the phases, which requires confidence intervals.
    pub compares_phases: bool,
    /// Whether some clients are closed-loop, so that throughput is a result rather than an input.
    pub has_throughput: bool,
    /// Whether the interval of a percentile gets an approximate upper end if it would have none.
    pub approximation: Option<Approximation>,
}

/// A callback that receives a run's setting, metrics and latencies.
type RunVisitor<'a> = dyn FnMut(usize, &Row, &Distributions) + 'a;

/// Selects the rows to store under `outcomes` in `summary.json`. Drops the rows that exist only to build other parts of
/// the summary: they overlap the remaining rows, so operations would be counted twice.
pub(crate) fn filter_for_storage(mut table: Vec<Outcome>) -> Vec<Outcome> {
    let has_phases = table.iter().any(|outcome| matches!(outcome.window, Window::During | Window::After));
    table.retain(|outcome| match outcome.window {
        Window::Whole => true,
        Window::Before | Window::During | Window::After => has_phases,
        Window::FromFault => false,
    });
    for outcome in &mut table {
        outcome.operations.retain(|operations| operations.op != UPDATES.as_str());
    }
    table
}

pub(crate) fn build_run_table(config: &RunConfig, measured: &RunMetrics) -> Vec<Outcome> {
    // Each row asks for many metrics of one scope, and finding a client group takes a scan of all groups.
    let scopes = RefCell::new(BTreeMap::new());
    let open_scope = |narrow: &QueryFilter| {
        let find = || scope(config, narrow).filter(|scope| measured.was_open(scope.window));
        scopes.borrow_mut().entry(narrow.clone()).or_insert_with(find).clone()
    };
    let mut sums = OutcomeAccumulator::new(&SINGLE_RUN_CLASSES, false);
    sums.add_run(&RunData {
        clients: stored_client_subsets(config).into_iter().map(|(name, _)| name).collect(),
        has_phases: open_scope(&Window::During.to_filter(ALL_CLIENTS)).is_some(),
        latencies: &Distributions::default(),
        metric_value: &|metric, narrow| measured.value(metric, &open_scope(narrow)?).number(),
        throughput_row: None,
    });
    sums.outcomes(0, &[])
}

/// Builds a sweep's table.
///
/// # Errors
/// Fails if the run data cannot be read.
pub(crate) fn build_sweep_table(
    aggregate: &Aggregate,
    advice: &Advice,
    mut options: TableOptions,
) -> io::Result<Vec<Outcome>> {
    let pooled = &advice.pooled_latencies;
    options.compares_phases &= aggregate.metrics().contains(&Metric::FaultsHits);
    let mut table = Vec::new();
    if !options.has_throughput && has_only_whole_run_metrics(aggregate, pooled.len())? {
        table = build_whole_run_table(aggregate)?;
    } else {
        // The histograms of all settings may not fit in memory at once.
        for setting in 0..pooled.len() {
            options.approximation = advice.approximation(setting);
            table.extend(build_table(options, |visit| {
                for run in aggregate.setting_runs(setting as u32) {
                    visit(setting, &*aggregate.whole_row(run)?, &*aggregate.latencies(run)?);
                }
                io::Result::Ok(())
            })?);
        }
    }
    for outcome in table.iter_mut().filter(|outcome| outcome.covers_all_clients()) {
        add_seed_ranges(outcome, &pooled[outcome.setting]);
    }
    Ok(table)
}

/// Builds the table from the runs that `visit_runs` yields. With `compares_phases`, calls `visit_runs` a second time to
/// compute the confidence intervals for figures.
///
/// # Errors
/// Propagates errors from `visit_runs`.
pub(crate) fn build_table<E>(
    TableOptions { compares_phases, has_throughput, approximation }: TableOptions,
    visit_runs: impl Fn(&mut RunVisitor<'_>) -> Result<(), E>,
) -> Result<Vec<Outcome>, E> {
    let mut settings: BTreeMap<usize, OutcomeAccumulator> = BTreeMap::new();
    visit_runs(&mut |setting, row, latencies| {
        let sums = settings.entry(setting).or_insert_with(|| OutcomeAccumulator::new(&CLASSES, compares_phases));
        with_run_data(row, latencies, has_throughput, |run| sums.add_run(run));
    })?;

    let mut intervals = BTreeMap::new();
    if compares_phases {
        intervals.extend(settings.iter().map(|(setting, sums)| (*setting, sums.interval_accumulators(approximation))));
        visit_runs(&mut |setting, row, latencies| {
            let setting_intervals = intervals.entry(setting).or_default();
            with_run_data(row, latencies, false, |run| {
                setting_intervals.iter_mut().for_each(|intervals| intervals.add_run(run))
            });
        })?;
    }

    let mut table = Vec::new();
    for (setting, sums) in &settings {
        table.extend(sums.outcomes(*setting, intervals.entry(*setting).or_default()));
    }
    Ok(table)
}

fn with_run_data(row: &Row, latencies: &Distributions, has_throughput: bool, f: impl FnOnce(&RunData<'_>)) {
    let mut seen = BTreeSet::new();
    let names = row.parts.iter().filter_map(|(part, _)| part.clients.as_ref());
    let clients = names.filter(|name| seen.insert(*name)).cloned().collect();
    let has_phases = row.windows.iter().any(|(name, _)| name == Window::During.key());
    let metric_value = &|metric: &Metric, narrow: &QueryFilter| row.value(metric, narrow)?.number();
    f(&RunData { clients, has_phases, latencies, metric_value, throughput_row: has_throughput.then_some(row) });
}

/// Returns whether there are several seeds, but no phases or client groups.
fn has_only_whole_run_metrics(aggregate: &Aggregate, settings: usize) -> io::Result<bool> {
    for first_run in (0..settings as u32).filter_map(|setting| aggregate.setting_runs(setting).next()) {
        if !aggregate.whole_row(first_run)?.parts.is_empty() {
            return Ok(false);
        }
    }
    Ok(aggregate.window_metrics().is_empty() && aggregate.seeds().len() > 1)
}

/// Builds the table from the aggregate's in-memory data. Rereading every run would slow a sweep of short runs by 10 %.
fn build_whole_run_table(aggregate: &Aggregate) -> io::Result<Vec<Outcome>> {
    let mut metrics = vec![Metric::StaleFraction, Metric::PeerTimeoutReads, Metric::PeerTimeoutWrites];
    for class in [OPERATIONS, UPDATES].into_iter().chain(CLASSES) {
        metrics.extend([class.count_metric(), class.success_metric()]);
    }
    let mut columns = BTreeMap::new();
    aggregate.for_each_metric_column(&metrics, |metric, numbers| _ = columns.insert(metric.clone(), numbers))?;

    let no_latencies = Distributions::default();
    let mut table = Vec::new();
    for (setting, seeds) in columns[&OPERATIONS.count_metric()].iter().enumerate() {
        let mut sums = OutcomeAccumulator::new(&CLASSES, false);
        for seed in 0..seeds.len() {
            let number = |metric: &Metric, _: &QueryFilter| columns.get(metric)?[setting][seed];
            let run = RunData {
                clients: Vec::new(),
                has_phases: false,
                latencies: &no_latencies,
                metric_value: &number,
                throughput_row: None,
            };
            sums.add_to_row(Window::Whole, ALL_CLIENTS, &run);
        }
        sums.add_pooled_latencies(aggregate.distributions(setting as u32).unwrap_or(&no_latencies));
        table.extend(sums.outcomes(setting, &[]));
    }
    Ok(table)
}

/// Records the range across seeds wherever a pooled percentile would hide outlying seeds.
fn add_seed_ranges(outcome: &mut Outcome, pooled: &[PooledLatency]) {
    let narrow = outcome.window.to_filter(ALL_CLIENTS);
    for class in CLASSES {
        let Some(operations) = outcome.operations.iter_mut().find(|operations| operations.op == class.as_str()) else {
            continue;
        };
        let ranges = PERCENTILES.map(|stat| {
            let query = Query { metric: success_latency_metric(class, stat), narrow: narrow.clone() };
            let wanted = Percentile::from_query(&query)?;
            pooled.iter().find(|latency| latency.percentile == wanted && latency.cell.has_outlier_seeds)?.cell.range
        });
        if ranges.iter().any(Option::is_some) {
            operations.seeds_ms = ranges.map(round_bounds).to_vec();
        }
    }
}
