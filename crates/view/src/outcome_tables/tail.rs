//! The tables of the latency breakdown. A single setting gets a column for each band of operations, such as the slowest
//! 1 %. Several settings get a row each.

use dynamo_sim_core::cluster::ComponentExt;
use std::cmp::Reverse;

use dynamo_sim_core::cluster::Component as LatencyComponent;
use dynamo_sim_core::measure::humanize::{pluralize, precise_percent, with_commas};
use dynamo_sim_plot::group_digits;
use dynamo_sim_results::summary::{
    ComponentTime, LatencyBand, LatencyBreakdown, SingleRunSummary, SweepSummary, TailSummary,
};

use super::labels::settings_sheet;
use super::{Sheet, SheetColumn, SheetRow};
use crate::tail::{
    band_name, common_band, failing_percentile, group_by_operation, missing_breakdown_notes, ranked_components,
    tied_band_name, window_suffix,
};

/// A node is named if it accounts for more than this fraction of a component.
const MIN_NODE_FRACTION: f64 = 0.6;

/// A component below this fraction of the latency is too small for its node to matter.
const MIN_COMPONENT_FRACTION: f64 = 0.1;

/// A table with the sentences above and below it. Any of them may be empty.
#[derive(Default)]
pub(crate) struct TailTable {
    pub above: Vec<String>,
    pub sheet: Sheet,
    pub below: Vec<String>,
}

pub(crate) fn run_tables(run: &SingleRunSummary) -> Vec<TailTable> {
    run.tail.as_ref().map(|tail| tables(tail, None)).unwrap_or_default()
}

pub(crate) fn sweep_tables(sweep: &SweepSummary) -> Vec<TailTable> {
    sweep.tail.as_ref().map(|tail| tables(tail, Some(sweep))).unwrap_or_default()
}

fn tables(tail: &TailSummary, sweep: Option<&SweepSummary>) -> Vec<TailTable> {
    let setting_count = sweep.map_or(usize::MAX, |sweep| sweep.settings.len());
    let mut tables = Vec::new();
    for window in &tail.shown_windows {
        for breakdowns in group_by_operation(tail, window, |setting| setting < setting_count) {
            tables.push(match sweep {
                Some(sweep) if setting_count > 1 => settings_table(sweep, &breakdowns),
                _ => bands_table(breakdowns[0]),
            });
        }
        let notes = missing_breakdown_notes(tail, window);
        if !notes.is_empty() {
            tables.push(TailTable { above: notes, ..TailTable::default() });
        }
    }
    tables
}

fn bands_table(breakdown: &LatencyBreakdown) -> TailTable {
    let noun = operation_noun(breakdown);
    let suffix = window_suffix(&breakdown.window);
    let mut table = TailTable::default();
    let Some(slowest) = breakdown.bands.last() else {
        table.above.push(format!("No {noun} succeeded{suffix}: {} failed.", with_commas(breakdown.failed)));
        return table;
    };

    table.sheet = bands_sheet(breakdown, slowest);
    table.below.extend(describe_largest_components(slowest, &true_band_name(breakdown, slowest), &noun));
    if slowest.component_ms(LatencyComponent::CoordinatorPause) > slowest.mean_ms / 2.0 {
        table.below.push("A paused coordinator cannot hedge or time out. A client's `hedge` avoids this wait.".into());
    }
    if breakdown.bands.len() == 1 {
        table.below.push(format!("A tail breakdown requires at least 100 successful {noun}s."));
    }
    let failures = pluralize(breakdown.failed, &noun);
    if let Some(percentile) = failing_percentile(breakdown) {
        let rate = precise_percent(breakdown.failure_rate());
        table.above.push(format!(
            "{failures} failed ({rate}), so {percentile} falls among the failures. The table covers only \
                 successes."
        ));
    } else if breakdown.failed > 0 {
        table.below.push(format!("Not included: {failures} that failed."));
    }
    table
}

fn bands_sheet(breakdown: &LatencyBreakdown, slowest: &LatencyBand) -> Sheet {
    let mut bands = Vec::from_iter(&breakdown.bands);
    // Drop the band of the slowest 10 % if there is a slower one. It is shown only when the slowest 1 % has too few
    // operations.
    if bands.len() > 2 {
        bands.remove(1);
    }
    bands.dedup_by_key(|band| band.operations);
    let mut components = ranked_components(bands.iter().copied());
    components.sort_by(|left, right| slowest.component_ms(*right).total_cmp(&slowest.component_ms(*left)));

    let heading = format!("{} latency{}, mean ms", operation_noun(breakdown), window_suffix(&breakdown.window));
    let mut sheet = Sheet { labels: vec![heading], ..Sheet::default() };
    let names = components.iter().map(|component| component.name());
    for label in ["operations"].into_iter().chain(names).chain(["total"]) {
        sheet.rows.push(SheetRow { labels: vec![label.into()], setting: None });
    }

    let decimals = decimal_places(&bands);
    for band in &bands {
        let mut cells = vec![with_commas(band.operations)];
        cells.extend(components.iter().map(|&component| format_ms(band.component_ms(component), decimals)));
        cells.push(format_ms(band.mean_ms, decimals));
        sheet.columns.push(column(&[&true_band_name(breakdown, band)], cells));
    }

    let mut node_cells = vec![String::new(); sheet.rows.len()];
    for (cell, component) in node_cells[1..].iter_mut().zip(&components) {
        if let Some(time) = slowest.components.iter().find(|time| time.component == *component)
            && let Some((node, fraction)) = dominant_node(time, slowest)
        {
            *cell = format!("{:.0}% {} {node}", fraction * 100.0, component.preposition());
        }
    }
    if node_cells.iter().any(|cell| !cell.is_empty()) {
        sheet.columns.push(column(&["node"], node_cells));
    }
    sheet
}

fn true_band_name(breakdown: &LatencyBreakdown, band: &LatencyBand) -> String {
    tied_band_name(breakdown, band).unwrap_or_else(|| band_name(band))
}

/// Describes how often each component was the largest. This counts operations, because one outlier can dominate a mean.
fn describe_largest_components(band: &LatencyBand, name: &str, noun: &str) -> Option<String> {
    let mut times: Vec<_> = band.components.iter().filter(|time| time.largest_in > 0).collect();
    times.sort_by_key(|time| Reverse(time.largest_in));
    let (first, others) = times.split_first()?;

    let mut counts = vec![format!("{} in {}", first.component.name(), pluralize(first.largest_in, noun))];
    counts.extend(others.iter().map(|time| format!("{} in {}", time.component.name(), with_commas(time.largest_in))));
    let scope = if name == "all" { String::new() } else { format!(" in the {name}") };
    Some(format!("Largest component{scope}: {}.", counts.join(", ")))
}

fn settings_table(sweep: &SweepSummary, breakdowns: &[&LatencyBreakdown]) -> TailTable {
    let noun = operation_noun(breakdowns[0]);
    let suffix = window_suffix(&breakdowns[0].window);
    let band_index = common_band(breakdowns);
    let bands: Vec<_> = breakdowns.iter().map(|breakdown| breakdown.bands.get(band_index)).collect();
    let mut table = TailTable::default();
    let Some(first) = bands.iter().flatten().next() else {
        table.above.push(format!("No {noun} succeeded{suffix}."));
        return table;
    };

    let failing = breakdowns.iter().filter(|breakdown| failing_percentile(breakdown).is_some()).count();
    if failing > 0 {
        let settings = pluralize(failing, "setting");
        table.above.push(format!(
            "In {settings}, so many {noun}s failed that P99.9 falls among the failures. Times cover only \
                 successes."
        ));
    }
    table.above.push(format!("{noun} latency{suffix}, {}, mean ms", band_name(first)));
    if bands.contains(&None) {
        table.below.push("\"–\" means too few successes".into());
    }

    let settings = breakdowns.iter().map(|breakdown| breakdown.setting);
    table.sheet = settings_sheet(sweep, &Vec::from_iter(settings), false);
    if breakdowns.iter().any(|breakdown| breakdown.failed > 0) {
        let rates = breakdowns.iter().map(|breakdown| precise_percent(breakdown.failure_rate()));
        table.sheet.columns.push(column(&["failed"], rates.collect()));
    }
    let mut columns = band_columns(&bands, &noun);
    for ((count, breakdown), band) in columns[0].cells.iter_mut().zip(breakdowns).zip(&bands) {
        if let Some(name) = band.and_then(|band| tied_band_name(breakdown, band)) {
            *count += &format!(" ({name})");
        }
    }
    table.sheet.columns.extend(columns);
    table
}

/// Builds the columns for one band of each setting.
fn band_columns(bands: &[Option<&LatencyBand>], noun: &str) -> Vec<SheetColumn> {
    let present: Vec<_> = bands.iter().flatten().copied().collect();
    let decimals = decimal_places(&present);
    let cells =
        |cell: &dyn Fn(&LatencyBand) -> String| bands.iter().map(|band| band.map_or("–".into(), cell)).collect();

    let mut columns = vec![
        column(&[&format!("{noun}s")], cells(&|band| with_commas(band.operations))),
        column(&["total"], cells(&|band| format_ms(band.mean_ms, decimals))),
    ];
    for component in ranked_components(present) {
        let heading: Vec<_> = component.name().split_inclusive([' ', '-']).map(str::trim_end).collect();
        columns.push(column(&heading, cells(&|band| format_ms(band.component_ms(component), decimals))));
    }
    columns.push(column(&["most often", "the largest"], cells(&dominant_component)));
    columns
}

fn dominant_component(band: &LatencyBand) -> String {
    let Some(time) = band.components.iter().min_by_key(|time| Reverse(time.largest_in)) else { return String::new() };
    match dominant_node(time, band) {
        Some((node, _)) => format!("{} ({node})", time.component.name()),
        None => time.component.name().into(),
    }
}

fn dominant_node<'a>(time: &'a ComponentTime, band: &LatencyBand) -> Option<(&'a str, f64)> {
    let fraction = time.node_fraction?;
    if fraction <= MIN_NODE_FRACTION || time.mean_ms < band.mean_ms * MIN_COMPONENT_FRACTION {
        return None;
    }
    Some((time.node.as_deref()?, fraction))
}

fn operation_noun(breakdown: &LatencyBreakdown) -> String {
    breakdown.operation.replace('_', "-")
}

fn column(heading: &[&str], cells: Vec<String>) -> SheetColumn {
    SheetColumn { name: heading.iter().map(ToString::to_string).collect(), cells, ..SheetColumn::default() }
}

/// Returns the number of decimals that gives the smallest total about three significant digits.
fn decimal_places(bands: &[&LatencyBand]) -> usize {
    match bands.iter().map(|band| band.mean_ms).fold(f64::INFINITY, f64::min) {
        10.0.. => 1,
        1.0.. => 2,
        _ => 3,
    }
}

fn format_ms(ms: f64, decimals: usize) -> String {
    if ms == 0.0 { "0".into() } else { group_digits(&format!("{ms:.decimals$}")) }
}
