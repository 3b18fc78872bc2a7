//! Decides which figures of a sweep to recommend.

use std::collections::{BTreeMap, BTreeSet};

use super::{SINGLE_SIDE_CURVES, known, matches_name, sanitize_file_name};
use crate::cell::{are_close, cells_agree};
use crate::measure::Metric;
use crate::metric_columns::do_failed_writes_explain_sync;
use crate::outcome_tables::measure::class_label;
use crate::plot::Drawing;
use crate::results::outcomes::{CLASSES, Outcome, PERCENTILES, Window};
use crate::results::summary::SweepSummary;

/// The figures that rarely answer a sweep's question, and so come last.
const BACKGROUND: [&str; 6] = ["failures", "stale-reads", "availability", "latency-get", "latency-put", "convergence"];

/// Returns the names of up to `count` figures that answer the most, in reading order.
pub fn suggestions<'a>(sweep: &SweepSummary, drawings: &[&'a Drawing], count: usize) -> Vec<&'a str> {
    let names: Vec<_> = drawings.iter().map(|drawing| drawing.caption().name).collect();
    // A figure that is split over many files shows only a slice of the sweep in each.
    let is_slice = |name: &str| {
        let mut kinds = known().filter(|kind| matches_name(name, kind));
        kinds.any(|kind| names.iter().filter(|other| matches_name(other, kind)).count() > count)
    };
    let mut candidates = drawings.to_vec();
    candidates.retain(|drawing| !SINGLE_SIDE_CURVES.contains(&drawing.caption().name));
    candidates.retain(|drawing| !is_diagonal_grid(drawing));
    if do_failed_writes_explain_sync(sweep) {
        candidates.retain(|drawing| !is_about_sync(drawing.caption().name));
    }
    candidates.sort_by_key(|drawing| (is_slice(drawing.caption().name), BACKGROUND.contains(&drawing.caption().name)));

    let compares_settings = sweep.settings.len() > 1 && !sweep.has_cases();
    let informative = candidates.into_iter().filter(|drawing| !compares_settings || shows_difference(sweep, drawing));
    informative.take(count).map(|drawing| drawing.caption().name).collect()
}

/// Returns whether a figure has only grids with at most one cell in each row and column, as when R and W vary together.
fn is_diagonal_grid(drawing: &Drawing) -> bool {
    let Drawing::Grids(figure) = drawing else { return false };
    figure.sections.iter().flat_map(|section| &section.grids).all(|grid| {
        let mut columns = BTreeSet::new();
        grid.cells.iter().all(|row| {
            let filled: Vec<_> = (0..row.len()).filter(|column| row[*column].is_some()).collect();
            filled.len() <= 1 && filled.iter().all(|column| columns.insert(*column))
        })
    })
}

fn is_about_sync(name: &str) -> bool {
    let metrics = [Metric::SyncTime, Metric::SyncKeysBehind, Metric::RecoveryTime];
    name == "convergence" || metrics.iter().any(|metric| name.starts_with(&sanitize_file_name(&metric.column())))
}

/// Returns whether the values in a figure differ between the settings by more than 5 %.
fn shows_difference(sweep: &SweepSummary, drawing: &Drawing) -> bool {
    let name = drawing.caption().name;
    if let Some(op) = name.strip_prefix("latency-") {
        return do_percentiles_differ(sweep, op);
    }

    // Success rates of 99 % and 100 % are far apart, so compare the failure rates.
    let has_success_rates = name == "availability" || name.contains("success");
    let mut quantities: BTreeMap<String, BTreeMap<u64, Vec<f64>>> = BTreeMap::new();
    for record in drawing.data() {
        let measured = if record.y.name.is_some() { record.x } else { record.y };
        let Some((setting, value)) = record.setting.zip(measured.value) else { continue };
        let value = if has_success_rates { 1.0 - value } else { value };
        quantities.entry(measured.label).or_default().entry(setting).or_default().push(value);
    }
    quantities.values().any(|by_setting| !do_lists_agree(&Vec::from_iter(by_setting.values())))
}

fn do_lists_agree(lists: &[&Vec<f64>]) -> bool {
    let count = lists[0].len();
    lists.iter().all(|list| list.len() == count)
        && (0..count).all(|index| are_close(&Vec::from_iter(lists.iter().map(|list| list[index]))))
}

/// Compares the distributions of an operation's latency, whose points do not correspond, by their percentiles.
fn do_percentiles_differ(sweep: &SweepSummary, op: &str) -> bool {
    let is_whole_run = |outcome: &&Outcome| outcome.window == Window::Whole && outcome.covers_all_clients();
    let outcomes: Vec<_> = sweep.outcomes.iter().filter(is_whole_run).collect();
    // An update is a get and a put, whose own figures show any difference.
    let Some(class) = CLASSES.into_iter().find(|class| class_label(*class) == op) else { return false };
    let differs =
        |stat| !cells_agree(&Vec::from_iter(outcomes.iter().map(|outcome| outcome.tail_latency(class, stat))));
    outcomes.is_empty() || PERCENTILES.into_iter().any(differs)
}
