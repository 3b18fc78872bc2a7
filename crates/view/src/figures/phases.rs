//! Builds the figure rows for the trade-off before, during and after a fault. The phases match the terminal output's.

use std::collections::BTreeMap;

use dynamo_sim_core::measure::Stat;
use dynamo_sim_results::outcomes::{Outcome, PercentileBasis, QUORUM_OPS, Window};

use super::common::{uppercase_first, value_label};
use super::levels::{self, Group};
use super::settings::{Setting, Settings};
use super::table_cells::table_rows;
use super::trade_off_metrics::TradeOffMetrics;
use crate::percentile::{WRITE_FAILS_WITH_READ, p999_hint};

/// A figure row: a set of settings in one phase.
pub(super) struct PhaseRow<'a> {
    pub title: String,
    pub settings: Vec<&'a Setting<'a>>,
    pub window: Window,
    pub metrics: TradeOffMetrics<'a>,
}

/// The contents of one figure file.
pub(super) struct PhaseFigure<'a> {
    pub name: String,
    /// The values on the other axes, with a leading comma; empty if there are none.
    pub title_suffix: String,
    pub settings: Vec<&'a Setting<'a>>,
    pub rows: Vec<PhaseRow<'a>>,
    pub notes: Vec<String>,
}

/// Returns one figure per combination of the axes other than N, R, W and the fault; empty if the results have no
/// phases.
pub(super) fn phase_figures<'a>(settings: &'a Settings<'a>, figure: &str) -> Vec<PhaseFigure<'a>> {
    if settings.files.values.phases.is_empty() || settings.files.window.is_some() {
        return Vec::new();
    }
    let axis = fault_axis(settings);
    let groups = levels::groups_across(settings, axis.unwrap_or(""));
    let mut files = Vec::new();
    for (group, name, note) in levels::assign_file_names(figure, &groups) {
        let mut file = phase_figure(settings, group, axis, name);
        file.notes.extend(note);
        if file.rows.iter().any(|row| row.window != Window::Before) {
            files.push(file);
        }
    }
    files
}

fn phase_figure<'a>(
    settings: &'a Settings<'a>,
    group: &Group<'a>,
    fault_axis: Option<&str>,
    name: String,
) -> PhaseFigure<'a> {
    let sweep = &settings.files.values;
    let mut rows = phase_rows(group, fault_axis);
    let row_outcomes: Vec<_> = rows.iter().flat_map(PhaseRow::outcomes).collect();
    for row in &mut rows {
        row.metrics = TradeOffMetrics::in_window(settings, &row_outcomes, row.window.key());
    }

    let mut notes =
        vec!["All values are pooled across seeds. A failed request counts as slower than any successful one.".into()];
    if row_outcomes.iter().any(|outcome| updates_may_fail_on_read(outcome)) {
        notes.push(uppercase_first(WRITE_FAILS_WITH_READ) + ".");
    }
    if matches!(settings.request.percentile, None | Some("p999")) {
        notes.extend(
            p999_hint(sweep, &sweep.outcomes, &QUORUM_OPS, PercentileBasis::All)
                .map(|hint| uppercase_first(&hint) + "."),
        );
    }
    let title_suffix = if group.label.is_empty() { String::new() } else { format!(", {}", group.label) };
    PhaseFigure { name, title_suffix, settings: group.settings.clone(), rows, notes }
}

/// Returns whether the outcome has updates, and so many reads and writes failed that neither has a P99.9. An update's
/// write fails if its read does, so the write consistency level may not be the cause.
fn updates_may_fail_on_read(outcome: &Outcome) -> bool {
    outcome.has_updates
        && QUORUM_OPS.into_iter().all(|class| outcome.tail_latency(class, Stat::P999).dominant_failure_rate().is_some())
}

/// Returns the axis that determines whether a setting has a fault.
fn fault_axis<'a>(settings: &'a Settings<'a>) -> Option<&'a str> {
    let determines_fault = |axis: &&String| {
        let mut by_value = BTreeMap::new();
        let is_consistent = settings.list.iter().all(|setting| {
            let healthy = is_fault_free(setting);
            *by_value.entry(setting.value(axis)).or_insert(healthy) == healthy
        });
        is_consistent && [true, false].iter().all(|kind| by_value.values().any(|healthy| healthy == kind))
    };
    settings.axes.iter().find(determines_fault).map(String::as_str)
}

fn is_fault_free(setting: &Setting) -> bool {
    !setting.outcomes.iter().any(|outcome| matches!(outcome.window, Window::During | Window::After))
}

/// Returns the rows without their percentiles, which depend on all rows.
fn phase_rows<'a>(group: &Group<'a>, fault_axis: Option<&str>) -> Vec<PhaseRow<'a>> {
    let mut rows = Vec::new();
    let mut add = |title: String, settings: &[&'a Setting<'a>], window: Window| {
        let metrics = TradeOffMetrics { latencies: [None; 2], latency_window: window.key(), harm_window: window.key() };
        rows.push(PhaseRow { title: uppercase_first(&title), settings: settings.to_vec(), window, metrics });
    };
    if let Some(axis) = fault_axis {
        for value in super::common::distinct(group.settings.iter().map(|setting| setting.value(axis))) {
            let settings: Vec<_> =
                group.settings.iter().copied().filter(|setting| setting.value(axis) == value).collect();
            let label = value_label(axis, &value);
            if is_fault_free(settings[0]) {
                add(label, &settings, Window::Before);
                continue;
            }
            for window in [Window::During, Window::After] {
                add(format!("{label}, {} the fault", window.key()), &settings, window);
            }
        }
    } else {
        for window in Window::PHASES {
            add(format!("{} the fault", window.key()), &group.settings, window);
        }
    }
    rows.retain(|row| !row.outcomes().is_empty());
    rows
}

impl<'a> PhaseRow<'a> {
    pub(super) fn outcomes(&self) -> Vec<&'a Outcome> {
        table_rows(&self.settings, self.window.key())
    }
}
