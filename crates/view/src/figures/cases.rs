//! Plots the cases of a sweep over time, with one strip per drill.

use dynamo_sim_core::measure::humanize::{pluralize, truncated_list};
use dynamo_sim_plot::{Strip, StripChart, StripGroup, TimeSlice};
use dynamo_sim_results::reader::SweepFiles;
use dynamo_sim_results::summary::{SettingSummary, SweepSummary};
use dynamo_sim_results::{Phase, WorstBucket, worst_buckets};

/// Cases that last longer than this many seconds get a separate time axis in hours.
const SHORT_CASE_MAX_SECS: f64 = 3_600.0;
const STRIPS_MAX: usize = 30;

/// Plots the cases of the recommended setting, or else of the first setting. If several cases have the same name, only
/// the worst is drawn, unless the request selects cases by the value of an axis.
pub(super) fn figure(sweep: &SweepFiles, request: &super::Request) -> Option<StripChart> {
    let values = &sweep.values;
    let best = values.answer.iter().flat_map(|answer| &answer.best).filter_map(|best| values.settings.get(*best));
    let first = best.chain(&values.settings).find(|setting| request.selects(setting))?;
    let has_case_filter =
        values.axes.iter().any(|axis| axis.cases && request.filters.iter().any(|filter| filter.0 == axis.name));
    let choice = axis_labels(values, first, false);
    let mut worst_buckets = worst_buckets(&sweep.timelines).ok()?;
    let selected = values
        .settings
        .iter()
        .filter(|setting| axis_labels(values, setting, false) == choice && request.selects(setting));

    let mut strips = Vec::new();
    let mut empty = Vec::new();
    for setting in selected {
        let label = match values.cases.iter().flat_map(|table| &table.rows).find(|row| row.setting == setting.setting) {
            Some(row) if !row.worst && !has_case_filter => continue,
            Some(row) if row.tried > 1 => format!("{} {}", row.name, row.target),
            _ => axis_labels(values, setting, true),
        };
        let Some(buckets) = worst_buckets.remove(&setting.setting) else { continue };
        let strip = Strip { label, setting: setting.setting as u64, slices: buckets.iter().map(time_slice).collect() };
        let has_data = strip.slices.iter().any(|slice| slice.fractions != [0.0; 2] || slice.latency.is_some());
        if has_data {
            strips.push(strip);
        } else {
            empty.push(strip);
        }
    }
    // Empty strips are drawn only if there are no others, since they at least show when the faults were.
    if strips.is_empty() {
        std::mem::swap(&mut strips, &mut empty);
    }
    if strips.is_empty() {
        return None;
    }

    let omitted_count = strips.split_off(strips.len().min(STRIPS_MAX)).len();
    let mut notes = vec![
        "Rates use a square-root scale, and P99 a logarithmic scale. Each P99 covers an interval long enough to \
         contain 1,000 successful reads."
            .to_string(),
    ];
    if strips.iter().any(|strip| strip.slices.iter().all(|slice| slice.latency.is_none())) {
        notes.push(
            "Strips without P99 have too few reads, or come from runs that simulate only a sample of the operations \
             and so miss brief failures."
                .into(),
        );
    }
    let empty = truncated_list(empty.iter().map(|strip| strip.label.as_str()), 8);
    if !empty.is_empty() {
        notes.push(format!("No failures, stale reads or P99 to draw: {empty}."));
    }
    if omitted_count > 0 {
        notes.push(format!("Not drawn: {}.", pluralize(omitted_count, "more case")));
    }
    let choice = if choice.is_empty() { choice } else { format!(", {choice}") };
    Some(StripChart {
        name: "drills".into(),
        title: format!("Client impact of each {}", values.axes.iter().find(|axis| axis.cases)?.name),
        subtitle: format!(
            "{}{choice}, seed {}. Shows the worst region at each point in time.",
            super::common::scenario_label(&values.scenario, values.setup.as_ref()),
            values.seeds.first()?
        ),
        legend: ["fault or change", "recovery", "failed", "stale reads", "P99 of reads"].map(String::from),
        groups: group_by_time_unit(strips),
        notes,
    })
}

/// Joins a setting's axis values into one label. Uses the axes that list cases, such as `drill`, if `case_axes` is
/// true, and the other axes if it is false.
fn axis_labels(sweep: &SweepSummary, setting: &SettingSummary, case_axes: bool) -> String {
    let values = sweep.axes.iter().zip(&setting.values.0).filter(|(axis, _)| axis.cases == case_axes);
    let labels =
        values.map(|(axis, (_, value))| if case_axes { value.clone() } else { format!("{}={value}", axis.name) });
    labels.collect::<Vec<_>>().join(" ")
}

fn time_slice(bucket: &WorstBucket) -> TimeSlice {
    TimeSlice {
        from: bucket.from_ms / 1e3,
        to: bucket.to_ms / 1e3,
        shade: bucket.phase.map(|phase| usize::from(phase == Phase::Recovery)),
        fractions: [bucket.failed, bucket.stale],
        latency: bucket.read_p99_ms,
    }
}

/// Splits the strips into a group measured in seconds and a group measured in hours.
fn group_by_time_unit(strips: Vec<Strip>) -> Vec<StripGroup> {
    let (short, mut long): (Vec<_>, Vec<_>) =
        strips.into_iter().partition(|strip| strip.slices.iter().all(|slice| slice.to <= SHORT_CASE_MAX_SECS));
    for slice in long.iter_mut().flat_map(|strip| &mut strip.slices) {
        (slice.from, slice.to) = (slice.from / 3_600.0, slice.to / 3_600.0);
    }
    let groups =
        [("Virtual time (s)", short), ("Virtual time (h)", long)].into_iter().filter(|(_, strips)| !strips.is_empty());
    groups.map(|(label, strips)| StripGroup { x_label: label.into(), strips }).collect()
}
