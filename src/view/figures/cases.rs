//! The figure of a sweep's cases over time, with a strip for each drill.

use crate::measure::humanize::truncated_list;
use crate::plot::strips::{Strip, StripChart, StripGroup, TimeSlice};
use crate::results::reader::SweepFiles;
use crate::results::region_timelines::{Phase, WorstBucket, worst_buckets};
use crate::results::summary::{SettingOfSweep, SummaryOfSweep};

/// Cases that last longer than this many seconds get a separate time axis in hours.
const SHORT: f64 = 3_600.0;
const MOST_STRIPS: usize = 30;

/// Draws the cases of the setting that the answer recommends, or else of the first setting. Among cases with the same
/// name, the worst is drawn.
pub fn cases(sweep: &SweepFiles, request: &super::Request) -> Option<StripChart> {
    let values = &sweep.values;
    let best = values.answer.iter().flat_map(|answer| &answer.best).filter_map(|best| values.settings.get(*best));
    let first = best.chain(&values.settings).find(|setting| request.chooses(setting))?;
    let has_chosen_cases =
        values.axes.iter().any(|axis| axis.cases && request.only.iter().any(|filter| filter.0 == axis.name));
    let choice = labels(values, first, false);
    let mut worst_buckets = worst_buckets(&sweep.timelines).ok()?;
    let shown =
        values.settings.iter().filter(|setting| labels(values, setting, false) == choice && request.chooses(setting));

    let mut strips = Vec::new();
    let mut empty = Vec::new();
    for setting in shown {
        let label = match values.cases.iter().flat_map(|table| &table.rows).find(|row| row.setting == setting.setting) {
            Some(row) if !row.worst && !has_chosen_cases => continue,
            Some(row) if row.tried > 1 => format!("{} {}", row.name, row.target),
            _ => labels(values, setting, true),
        };
        let Some(buckets) = worst_buckets.remove(&setting.setting) else { continue };
        let strip = Strip { label, setting: setting.setting as u64, slices: buckets.iter().map(slice).collect() };
        let shows_anything = strip.slices.iter().any(|slice| slice.fractions != [0.0; 2] || slice.latency.is_some());
        if shows_anything {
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

    let more = strips.split_off(strips.len().min(MOST_STRIPS)).len();
    let mut notes = vec![
        "Shares use a square-root scale, and P99 a logarithmic one. Each P99 pools enough time to cover 1,000 answered reads."
            .to_string(),
    ];
    if strips.iter().any(|strip| strip.slices.iter().all(|slice| slice.latency.is_none())) {
        notes.push("Strips without P99 have too few reads, or simulate a sample, which misses brief failures.".into());
    }
    let empty = truncated_list(empty.iter().map(|strip| strip.label.as_str()), 8);
    if !empty.is_empty() {
        notes.push(format!("No failures, stale reads or P99 to draw: {empty}."));
    }
    if more > 0 {
        notes.push(format!("Not drawn: {more} more."));
    }
    let choice = if choice.is_empty() { choice } else { format!(", {choice}") };
    Some(StripChart {
        name: "drills".into(),
        title: format!("What clients get in each {}", values.axes.iter().find(|axis| axis.cases)?.name),
        subtitle: format!(
            "{}{choice}, seed {}. The worst region at each moment.",
            super::common::scenario_label(&values.scenario, values.setup.as_ref()),
            values.seeds.first()?
        ),
        legend: ["fault or change", "recovery", "failed", "stale reads", "P99 of reads"].map(String::from),
        groups: groups(strips),
        notes,
    })
}

/// A setting's labels on the axes of cases if `of_cases` is set, otherwise on the other axes.
fn labels(sweep: &SummaryOfSweep, setting: &SettingOfSweep, of_cases: bool) -> String {
    let values = sweep.axes.iter().zip(&setting.values.0).filter(|(axis, _)| axis.cases == of_cases);
    let labels =
        values.map(|(axis, (_, value))| if of_cases { value.clone() } else { format!("{}={value}", axis.name) });
    labels.collect::<Vec<_>>().join(" ")
}

fn slice(bucket: &WorstBucket) -> TimeSlice {
    TimeSlice {
        from: bucket.from_ms / 1e3,
        to: bucket.to_ms / 1e3,
        shade: bucket.phase.map(|phase| usize::from(phase == Phase::Recovery)),
        fractions: [bucket.failed, bucket.stale],
        latency: bucket.read_p99_ms,
    }
}

/// Splits the strips into a group measured in seconds and a group measured in hours.
fn groups(strips: Vec<Strip>) -> Vec<StripGroup> {
    let (short, mut long): (Vec<_>, Vec<_>) =
        strips.into_iter().partition(|strip| strip.slices.iter().all(|slice| slice.to <= SHORT));
    for slice in long.iter_mut().flat_map(|strip| &mut strip.slices) {
        (slice.from, slice.to) = (slice.from / 3_600.0, slice.to / 3_600.0);
    }
    let groups =
        [("Virtual time (s)", short), ("Virtual time (h)", long)].into_iter().filter(|(_, strips)| !strips.is_empty());
    groups.map(|(label, strips)| StripGroup { x_label: label.into(), strips }).collect()
}
