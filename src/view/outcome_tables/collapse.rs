//! Moves the latencies in which settings agree out of a sweep's table, and into lines of ranges.

use super::clients::ClientRows;
use super::labels::window_label;
use super::measure::{Measure, class_label, format_ms};
use super::{DetailLevel, Sheet};
use crate::measure::metrics::{OpClass, Stat};
use crate::results::outcomes::{ALL_CLIENTS, CLASSES, PERCENTILES, Window, find, windows};
use crate::results::summary::SweepSummary;
use crate::view::cell::cell_remarks;
use crate::view::percentile::stat_label;

/// Values agree if the largest is at most this multiple of the smallest.
const AGREEMENT_RATIO: f64 = 1.05;
/// Chance alone moves a percentile with few samples further, and a maximum further still.
const ROUGH_RATIO: f64 = 1.25;
const MAXIMUM_RATIO: f64 = 2.0;
/// A percentile has few samples below this multiple of the required number.
const ROUGH_SAMPLES: u64 = 3;

/// Settings whose latencies may share a line.
pub(in crate::view) struct SettingGroup {
    pub label: String,
    pub settings: Vec<usize>,
}

struct RangeLine<'a> {
    settings: &'a [usize],
    clients: &'a str,
    label: String,
    /// Texts such as `P99 1.8–1.9 (during)`.
    phrases: Vec<(OpClass, String)>,
}

/// The lowest and the highest value in milliseconds, if there are any.
type Range = Option<[f64; 2]>;

/// Removes the latency columns that agree within each of `groups`. Returns a line for each group and its clients.
pub(in crate::view) fn take_agreeing_latencies(
    sheet: &mut Sheet,
    sweep: &SweepSummary,
    groups: &[SettingGroup],
) -> Vec<String> {
    let phases = windows(&sweep.outcomes);
    let names = ClientRows::new(&sweep.outcomes, &phases, DetailLevel::Standard).names(&phases);
    let mut lines = Vec::new();
    for SettingGroup { label, settings } in groups {
        for &clients in &names {
            let label = if clients == ALL_CLIENTS { label.clone() } else { format!("{label}, {clients}") };
            lines.push(RangeLine { settings, clients, label, phrases: Vec::new() });
        }
    }
    for class in CLASSES {
        take_class(sheet, sweep, class, &mut lines);
    }
    lines.iter().filter_map(RangeLine::format).collect()
}

fn take_class(sheet: &mut Sheet, sweep: &SweepSummary, class: OpClass, lines: &mut [RangeLine<'_>]) {
    let mut differing = Vec::new();
    for stat in PERCENTILES.into_iter().chain([Stat::Max]) {
        let measure = Measure::Latency(class, stat);
        let sources = sheet.columns.iter().filter_map(|column| column.source);
        let shown: Vec<Window> = sources.filter(|source| source.1 == measure).map(|(window, _)| window).collect();
        let ranges = |lines: &[RangeLine<'_>], windows: &[Window], differing: &[Window]| -> Option<Vec<Range>> {
            // Where a lower percentile differs, a difference in a higher one is probably not chance.
            let allows_chance = windows.iter().all(|window| !differing.contains(window));
            lines.iter().map(|line| line.agreeing_range(sweep, windows, (class, stat), allows_chance)).collect()
        };
        let is_merged = ranges(lines, &shown, &differing).is_some();
        let mut slowest: Option<(Vec<Range>, &[Window])> = None;
        for windows in shown.chunks(if is_merged { shown.len().max(1) } else { 1 }) {
            let Some(ranges) = ranges(lines, windows, &differing) else {
                differing.extend(windows);
                continue;
            };
            sheet.columns.retain(|column| windows.iter().all(|window| column.source != Some((*window, measure))));
            if slowest.as_ref().is_none_or(|(others, _)| highest(&ranges) > highest(others)) {
                slowest = Some((ranges, windows));
            }
        }

        // If the phases differ, the slowest one stands for the others.
        let Some((ranges, windows)) = slowest else { continue };
        let covers_fault = is_merged && windows.iter().any(|window| matches!(window, Window::During | Window::Whole));
        // A maximum is shown to reveal a short fault, which one from before the fault does not.
        if stat == Stat::Max && !covers_fault && windows.contains(&Window::Before) {
            continue;
        }
        let names: Vec<_> = windows.iter().map(|window| window_label(*window, sweep.setup.as_ref())).collect();
        let scope = if covers_fault { String::new() } else { format!(" ({})", names.join(" and ")) };
        for (line, range) in lines.iter_mut().zip(ranges) {
            let Some(range) = range else { continue };
            let mut ends = range.map(format_ms).to_vec();
            ends.dedup();
            line.phrases.push((class, format!("{} {}{scope}", stat_label(stat), ends.join("–"))));
        }
    }
}

fn highest(ranges: &[Range]) -> f64 {
    ranges.iter().flatten().map(|[_, max]| *max).fold(0.0, f64::max)
}

impl RangeLine<'_> {
    fn format(&self) -> Option<String> {
        let mut classes = Vec::new();
        for phrases in self.phrases.chunk_by(|left, right| left.0 == right.0) {
            let texts: Vec<_> = phrases.iter().map(|(_, text)| text.as_str()).collect();
            classes.push(format!("{} {}", class_label(phrases[0].0), texts.join(", ")));
        }
        (!classes.is_empty()).then(|| format!("{}: {}", self.label, classes.join("; ")))
    }

    /// Returns the range of a latency over `windows`. Returns `None` if the settings disagree, or if no window has a
    /// value for each of them.
    fn agreeing_range(
        &self,
        sweep: &SweepSummary,
        windows: &[Window],
        (class, stat): (OpClass, Stat),
        allows_chance: bool,
    ) -> Option<Range> {
        let mut values = Vec::new();
        let mut is_complete = false;
        let mut is_rough = false;
        for &window in windows {
            let known = values.len();
            for outcome in self.settings.iter().filter_map(|index| find(&sweep.outcomes, *index, window, self.clients))
            {
                let cell = outcome.latency(class, stat);
                let Some((ms, operations)) = cell.value.ok().zip(outcome.operation(class)) else { continue };
                // A range has no room for remarks about single settings.
                if !cell_remarks(&cell, &format_ms).is_empty() {
                    return None;
                }
                is_rough |= operations.count < ROUGH_SAMPLES * class.latency_metric(stat).samples_needed();
                values.push(ms);
            }
            is_complete |= values.len() - known == self.settings.len();
        }
        let [Some(min), Some(max)] = [f64::min, f64::max].map(|pick| values.iter().copied().reduce(pick)) else {
            return Some(None);
        };
        let ratio = match stat {
            Stat::Max if allows_chance => MAXIMUM_RATIO,
            Stat::P99 | Stat::P999 if allows_chance && is_rough => ROUGH_RATIO,
            _ => AGREEMENT_RATIO,
        };
        (is_complete && max <= ratio * min).then_some(Some([min, max]))
    }
}
