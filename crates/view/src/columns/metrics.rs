//! Selects the metrics that accompany a sweep's client outcomes, in its second table and in its figures.

use dynamo_sim_core::check::Query;
use dynamo_sim_core::check::QueryExt;
use dynamo_sim_core::measure::{Metric, MetricOp};
use dynamo_sim_results::outcomes::{ALL_CLIENTS, PUTS, Window, find};
use dynamo_sim_results::summary::SweepSummary;
use dynamo_sim_results::{Average, Column, is_seen_by_clients};

use crate::cell::{are_close, cells_agree};
use crate::percentile::Percentile;
use crate::replicas::load_ends_in_fault;

/// The maximum number of metrics that get a column although nobody named them.
const UNNAMED_MAX: usize = 3;

/// Returns whether `show` selects the table's metrics.
pub(crate) fn has_custom_table(sweep: &SweepSummary) -> bool {
    sweep.has_show && sweep.columns.iter().any(|column| column.asked)
}

/// Returns the columns from `show`, bounds and `--precision`.
pub(crate) fn requested(sweep: &SweepSummary) -> Vec<&Column> {
    // Early formats have no per-phase histograms, so their stored columns hold the only latencies.
    let mut operations = sweep.outcomes.iter().flat_map(|outcome| &outcome.operations);
    let lacks_latencies = operations.all(|operations| operations.latencies_ms.is_empty());
    let is_custom = has_custom_table(sweep);

    let mut selected = Vec::new();
    for column in sweep.columns.iter().filter(|column| !column.is_hidden) {
        let is_bounded = column.limit.is_some() && (sweep.answer.is_some() || !is_custom);
        let is_only_latency = lacks_latencies && !is_custom && Percentile::from_table_column(column).is_some();
        if column.asked || is_bounded || is_only_latency || column.average == Average::Precise {
            selected.push(column);
        }
    }
    selected
}

/// Returns the columns of the mechanisms that an axis or a step involves, unless `show` replaces them. If a fault lasts
/// until the load ends, no client sees the recovery, and its time is left to `--details`.
pub(crate) fn mechanisms(sweep: &SweepSummary) -> Vec<&Column> {
    if has_custom_table(sweep) {
        return Vec::new();
    }
    let ends_in_fault = load_ends_in_fault(&sweep.outcomes, sweep.setup.as_ref());
    sweep.mechanisms.iter().filter(|column| column.leads || !(ends_in_fault && column.is_recovery_time())).collect()
}

/// Returns the columns of the second table: the named metrics, and then the others that differ, with those that clients
/// see first. `displayed` lists the queries of the first table, which an expectation need not repeat.
pub(crate) fn second_table<'a>(sweep: &'a SweepSummary, displayed: &[Query]) -> Vec<&'a Column> {
    let mut columns = requested(sweep);
    // A script already shows what each of its operations did.
    if sweep.is_script() {
        columns.retain(|column| column.asked);
        return columns;
    }
    if has_custom_table(sweep) {
        return columns;
    }

    for verdicts in sweep.expect.chunk_by(|left, right| left.expectation == right.expectation) {
        let Some(query) = verdicts[0].words.as_ref().and_then(|words| Query::as_written(&words.query).ok()) else {
            continue;
        };
        if !displayed.contains(&query) && !has_query(&columns, &query) {
            columns.extend(sweep.columns.iter().find(|column| column.query().as_ref() == Some(&query)));
        }
    }

    let has_throughput = sweep.outcomes.iter().any(|outcome| outcome.throughput_per_s.is_some());
    let limit = columns.len() + UNNAMED_MAX;
    let mut unnamed = mechanisms(sweep);
    unnamed.extend(&sweep.varying);
    unnamed.sort_by_key(|column| !column.query().is_some_and(|query| is_seen_by_clients(&query.metric)));
    for column in unnamed {
        let Some(query) = column.query() else { continue };
        let is_shown = has_query(&columns, &query)
            || displayed.contains(&query)
            || has_throughput && query.metric == Metric::Throughput(MetricOp::Ops);
        if columns.len() < limit && !is_shown && differs(sweep, column) {
            columns.push(column);
        }
    }
    columns
}

fn has_query(columns: &[&Column], query: &Query) -> bool {
    columns.iter().any(|column| column.query().as_ref() == Some(query))
}

/// Returns whether a column's values differ between the settings.
pub(crate) fn differs(sweep: &SweepSummary, column: &Column) -> bool {
    !cells_agree(&Vec::from_iter((0..sweep.settings.len()).map(|setting| column.cell(setting))))
}

/// Returns whether the setting whose replicas were in sync soonest also acknowledged fewer writes during the fault than
/// the slowest one. A write that fails leaves nothing to sync.
pub(crate) fn do_failed_writes_explain_sync(sweep: &SweepSummary) -> bool {
    let Some(column) = sweep.mechanisms.iter().chain(&sweep.columns).find(|column| column.is_recovery_time()) else {
        return false;
    };
    let mut settings = Vec::new();
    for setting in 0..sweep.settings.len() {
        let puts =
            find(&sweep.outcomes, setting, Window::During, ALL_CLIENTS).and_then(|during| during.operation(PUTS));
        settings.extend(column.cell(setting).magnitude().zip(puts.map(|puts| 1.0 - puts.failure_rate())));
    }
    let fastest = settings.iter().min_by(|a, b| a.0.total_cmp(&b.0));
    let slowest = settings.iter().max_by(|a, b| a.0.total_cmp(&b.0));
    match (fastest, slowest) {
        (Some(&(_, fastest_success)), Some(&(_, slowest_success))) => {
            fastest_success < slowest_success && !are_close(&[fastest_success, slowest_success])
        }
        (None, _) | (_, None) => false,
    }
}

/// Returns a note if one setting was in sync only after the runs of another had ended. A run continues while operations
/// are in flight, so its length depends on the timeouts.
pub(crate) fn unequal_runs_note(sweep: &SweepSummary) -> Option<&'static str> {
    let column = sweep.mechanisms.iter().chain(&sweep.columns).find(|column| column.is_recovery_time())?;
    let cells: Vec<_> = (0..sweep.settings.len()).map(|setting| column.cell(setting)).collect();
    let longest_finished = cells.iter().filter_map(|cell| cell.value.ok()).reduce(f64::max)?;
    let unfinished = cells.iter().filter_map(|cell| cell.unfinished).filter(|time| !time.is_stalled);
    let shortest_unfinished = unfinished.map(|time| time.lasted_ms).reduce(f64::min)?;
    (longest_finished > shortest_unfinished && !are_close(&[longest_finished, shortest_unfinished])).then_some(
        "some runs ended sooner after the fault than others, so unfinished times and values at the end are not \
         comparable",
    )
}
