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
    phrases: Vec<Phrase>,
}

/// A range such as `P99 1.8–1.9`.
struct Phrase {
    class: OpClass,
    stat: Stat,
    range: String,
    /// The phases in parentheses, or empty if the range covers the fault and the phases around it.
    scope: String,
}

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
    lines.iter().flat_map(RangeLine::format).collect()
}

fn take_class(sheet: &mut Sheet, sweep: &SweepSummary, class: OpClass, lines: &mut [RangeLine<'_>]) {
    let mut differing = Vec::new();
    for stat in PERCENTILES.into_iter().chain([Stat::Max]) {
        let measure = Measure::Latency(class, stat);
        let sources = sheet.columns.iter().filter_map(|column| column.source);
        let shown: Vec<Window> = sources.filter(|source| source.1 == measure).map(|(window, _)| window).collect();
        let ranges = |lines: &[RangeLine<'_>], windows: &[Window], differing: &[Window]| -> Option<Vec<String>> {
            // Where a lower percentile differs, a difference in a higher one is probably not chance.
            let allows_chance = windows.iter().all(|window| !differing.contains(window));
            lines.iter().map(|line| line.format_range(sweep, windows, (class, stat), allows_chance)).collect()
        };
        let is_merged = ranges(lines, &shown, &differing).is_some();
        for windows in shown.chunks(if is_merged { shown.len().max(1) } else { 1 }) {
            let Some(ranges) = ranges(lines, windows, &differing) else {
                differing.extend(windows);
                continue;
            };
            sheet.columns.retain(|column| windows.iter().all(|window| column.source != Some((*window, measure))));
            let covers_fault =
                is_merged && windows.iter().any(|window| matches!(window, Window::During | Window::Whole));
            let names: Vec<_> = windows.iter().map(|window| window_label(*window, sweep.setup.as_ref())).collect();
            let scope = if covers_fault { String::new() } else { format!(" ({})", names.join(" and ")) };
            for (line, range) in lines.iter_mut().zip(ranges).filter(|(_, range)| !range.is_empty()) {
                line.phrases.push(Phrase { class, stat, range, scope: scope.clone() });
            }
        }
    }
}

impl RangeLine<'_> {
    /// Formats the line, or a line per phase if a latency differs between the phases.
    fn format(&self) -> Vec<String> {
        let is_split =
            self.phrases.windows(2).any(|pair| (pair[0].class, pair[0].stat) == (pair[1].class, pair[1].stat));
        let mut lines: Vec<(&str, Option<OpClass>, String)> = Vec::new();
        for Phrase { class, stat, range, scope } in &self.phrases {
            let (line_scope, own_scope) = if is_split { (&scope[..], "") } else { ("", &scope[..]) };
            let index = lines.iter().position(|(other, ..)| *other == line_scope).unwrap_or_else(|| {
                lines.push((line_scope, None, format!("{}{line_scope}", self.label)));
                lines.len() - 1
            });
            let (_, last_class, text) = &mut lines[index];
            *text += &match last_class.replace(*class) {
                Some(last) if last == *class => ",".into(),
                Some(_) => format!("; {}", class_label(*class)),
                None => format!(": {}", class_label(*class)),
            };
            *text += &format!(" {} {range}{own_scope}", stat_label(*stat));
        }
        lines.into_iter().map(|(.., text)| text).collect()
    }

    /// Formats the range of a latency over `windows`, which is empty without values. Returns `None` if the settings
    /// disagree, or if no window has a value for each of them.
    fn format_range(
        &self,
        sweep: &SweepSummary,
        windows: &[Window],
        (class, stat): (OpClass, Stat),
        allows_chance: bool,
    ) -> Option<String> {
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
            return Some(String::new());
        };
        let ratio = match stat {
            Stat::Max if allows_chance => MAXIMUM_RATIO,
            Stat::P99 | Stat::P999 if allows_chance && is_rough => ROUGH_RATIO,
            _ => AGREEMENT_RATIO,
        };
        let mut ends = vec![format_ms(min), format_ms(max)];
        ends.dedup();
        (is_complete && max <= ratio * min).then(|| ends.join("–"))
    }
}
