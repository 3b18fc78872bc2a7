//! Chooses the stored metrics that accompany a sweep's client outcomes.

use dynamo_sim_campaign::statistics::Cell;
use dynamo_sim_core::check::{Query, QueryExt};
use dynamo_sim_core::measure::{Metric, MetricFamily, Unit};
use dynamo_sim_results::summary::SweepSummary;
use dynamo_sim_results::{Average, Column};

use crate::cell::cells_agree;
use crate::percentile::Percentile;
use crate::replicas::load_ends_in_fault;

/// The maximum number of metrics that get a column although nobody named them.
const UNNAMED_MAX: usize = 3;
/// A metric that no axis or step involves gets a column only if the settings differ by this factor.
const DISTINCT_RATIO: f64 = 1.25;
/// Added to counts before comparing them, so that 0 and 1 do not differ greatly.
const COUNT_FLOOR: f64 = 10.0;

/// Why a metric that nobody named matters, the strongest reason first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reason {
    SeenByClients,
    Involved,
    Differs,
}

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
        let is_bounded = column.limit.is_some() && (sweep.answer.is_some() && !sweep.is_answer_hidden || !is_custom);
        let is_only_latency = lacks_latencies && !is_custom && Percentile::from_table_column(column).is_some();
        // A script already shows what each of its operations did.
        if column.asked || !sweep.is_script() && (is_bounded || is_only_latency || column.average == Average::Precise) {
            selected.push(column);
        }
    }
    selected
}

/// Returns the requested columns, and those of the expectations unless they are already `displayed`.
pub(super) fn named<'a>(sweep: &'a SweepSummary, displayed: &[Query]) -> Vec<&'a Column> {
    let mut columns = requested(sweep);
    if sweep.is_script() || has_custom_table(sweep) {
        return columns;
    }
    for verdicts in sweep.expect.chunk_by(|left, right| left.expectation == right.expectation) {
        let query = verdicts[0].words.as_ref().and_then(|words| Query::as_written(&words.query).ok());
        let Some(query) = query.filter(|query| !displayed.contains(query)) else { continue };
        let is_match = |column: &&Column| column.query().as_ref() == Some(&query);
        if !columns.iter().any(is_match) {
            columns.extend(sweep.columns.iter().find(is_match));
        }
    }
    columns
}

/// Returns the columns that may join the named ones, unless `show` replaces them. If a fault lasts until the load ends,
/// no client sees the recovery, and its time is left to `--details`.
pub(crate) fn unnamed(sweep: &SweepSummary) -> Vec<&Column> {
    if sweep.is_script() || has_custom_table(sweep) {
        return Vec::new();
    }
    let ends_in_fault = load_ends_in_fault(&sweep.outcomes, sweep.setup.as_ref());
    let mut columns: Vec<_> = sweep.mechanisms.iter().chain(&sweep.varying).collect();
    columns.retain(|column| column.leads || !(ends_in_fault && column.is_about_recovery()));
    columns
}

/// Returns up to three of the `candidates` that differ: first what clients see, then the mechanisms that an axis or step
/// involves, and then the largest differences. A family of metrics gets one column, or two if it is involved.
pub(crate) fn most_different<'a>(sweep: &SweepSummary, candidates: &[&'a Column]) -> Vec<&'a Column> {
    let mut families = Vec::new();
    let mut ranked = Vec::new();
    for &column in candidates {
        let is_involved = column.leads || sweep.mechanisms.contains(column);
        let ratio = if is_involved { 1.0 } else { ratio(sweep, column) };
        if !differs(sweep, column) || !is_involved && ratio < DISTINCT_RATIO {
            continue;
        }
        let family = family(column);
        let earlier = families.iter().filter(|other| **other == family).count();
        families.push(family);
        let reason = match earlier {
            0 if is_seen_by_clients(column) => Reason::SeenByClients,
            0 | 1 if is_involved => Reason::Involved,
            0 => Reason::Differs,
            _ => continue,
        };
        ranked.push(((reason, earlier), ratio, column));
    }
    ranked.sort_by(|a, b| a.0.cmp(&b.0).then(b.1.total_cmp(&a.1)));
    ranked.into_iter().take(UNNAMED_MAX).map(|(.., column)| column).collect()
}

fn family(column: &Column) -> Option<MetricFamily> {
    Some(MetricFamily::group_metrics(&[Metric::from_path(&column.of)?]).first()?.0)
}

/// Returns whether clients can observe a metric, apart from the harms and latencies that every table has.
pub(crate) fn is_seen_by_clients(column: &Column) -> bool {
    use MetricFamily::{Items, Shadowing, Siblings, Throughput};
    matches!(family(column), Some(Shadowing | Items | Throughput | Siblings))
}

pub(crate) fn cells(sweep: &SweepSummary, column: &Column) -> Vec<Cell> {
    (0..sweep.settings.len()).map(|setting| column.cell(setting)).collect()
}

/// Returns whether a column's values differ between the settings by over 5 %.
pub(super) fn differs(sweep: &SweepSummary, column: &Column) -> bool {
    !cells_agree(&cells(sweep, column))
}

/// Returns the ratio of the highest value to the lowest. A duration that never ends may only need a longer `settle`,
/// which says nothing about the axes, so it is ignored.
fn ratio(sweep: &SweepSummary, column: &Column) -> f64 {
    let metric = Metric::from_path(&column.of);
    let is_count = metric.is_some_and(|metric| metric.unit() == Unit::Count && metric.is_additive());
    let floor = if is_count { COUNT_FLOOR } else { 0.0 };
    let values: Vec<_> = cells(sweep, column).iter().filter_map(|cell| cell.value.ok()).collect();
    let lowest = values.iter().copied().fold(f64::INFINITY, f64::min);
    let highest = values.iter().copied().fold(0.0, f64::max);
    if lowest < highest { (highest + floor) / (lowest + floor) } else { 1.0 }
}
