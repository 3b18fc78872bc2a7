//! The rows of the figures that show the trade-off before, during and after a fault. They are the windows of the screen.

use std::collections::BTreeMap;

use super::common::{capital, value_label};
use super::levels::{self, Group, Measures, Parameter};
use super::settings::{Setting, Settings};
use crate::campaign::harms::HarmKind;
use crate::measure::metrics::Stat;
use crate::results::numbers::Cell;
use crate::results::outcomes::evidence::Counted;
use crate::results::outcomes::{self, ALL_CLIENTS, Outcome, SIDES, Window, evidence};
use crate::view::percentile::{WRITE_FAILS_WITH_READ, name_of, p999_hint};

/// Some settings in one phase: a row of a figure.
pub struct Stage<'a> {
    pub title: String,
    pub settings: Vec<&'a Setting<'a>>,
    table: &'a [Outcome],
    pub(super) window: Window,
    /// Of reads, then of writes.
    stats: [Option<Stat>; 2],
}

/// One file of such a figure.
pub struct Stages<'a> {
    pub name: String,
    /// The values on the other axes, after a comma; empty if there are none.
    pub with: String,
    pub settings: Vec<&'a Setting<'a>>,
    pub rows: Vec<Stage<'a>>,
    pub notes: Vec<String>,
}

/// A file for each combination of the axes other than N, R, W and the fault. None if the results have no phases.
pub fn files<'a>(settings: &'a Settings<'a>, figure: &str) -> Vec<Stages<'a>> {
    if settings.files.values.phases.is_empty() || settings.files.window.is_some() {
        return Vec::new();
    }
    let axis = fault_axis(settings);
    let groups = levels::groups_across(settings, axis.unwrap_or(""));
    let mut files = Vec::new();
    for (group, name, note) in levels::files(figure, &groups) {
        let mut file = file(settings, group, axis, name);
        file.notes.extend(note);
        if file.rows.iter().any(|row| row.window != Window::Before) {
            files.push(file);
        }
    }
    files
}

fn file<'a>(settings: &'a Settings<'a>, group: &Group<'a>, fault_axis: Option<&str>, name: String) -> Stages<'a> {
    let sweep = &settings.files.values;
    let mut rows = rows(&sweep.outcomes, group, fault_axis);
    let drawn: Vec<_> = rows.iter().flat_map(Stage::outcomes).collect();
    let stats = percentiles(settings, &drawn);
    for row in &mut rows {
        row.stats = stats;
    }

    let mut notes =
        vec!["All numbers are pooled over the seeds. A failed request counts as slower than any other.".into()];
    if drawn.iter().any(|outcome| fails_writes_with_reads(outcome)) {
        notes.push(capital(WRITE_FAILS_WITH_READ) + ".");
    }
    if matches!(settings.request.percentile, None | Some("p999")) {
        notes.extend(p999_hint(sweep, &sweep.outcomes, &SIDES, Counted::All).map(|hint| capital(&hint) + "."));
    }
    let with = if group.label.is_empty() { String::new() } else { format!(", {}", group.label) };
    Stages { name, with, settings: group.settings.clone(), rows, notes }
}

/// The percentiles of reads and of writes: the requested one, or else the highest that these outcomes have samples for.
fn percentiles(settings: &Settings, outcomes: &[&Outcome]) -> [Option<Stat>; 2] {
    let asked = Stat::ALL.iter().copied().find(|stat| Some(stat.word()) == settings.request.percentile);
    SIDES.map(|class| asked.or(evidence::common_percentile(outcomes, class)))
}

/// Whether writes fail in the tail although their own level may not be the cause.
fn fails_writes_with_reads(outcome: &Outcome) -> bool {
    outcome.has_updates && SIDES.into_iter().all(|class| outcome.tail(class, Stat::P999).failures().is_some())
}

/// The axis that decides whether a setting has a fault.
fn fault_axis<'a>(settings: &'a Settings<'a>) -> Option<&'a str> {
    let decides = |axis: &&String| {
        let mut by_value = BTreeMap::new();
        let is_consistent = settings.list.iter().all(|setting| {
            let healthy = is_healthy(&settings.files.values.outcomes, setting);
            *by_value.entry(setting.value(axis)).or_insert(healthy) == healthy
        });
        is_consistent && [true, false].iter().all(|kind| by_value.values().any(|healthy| healthy == kind))
    };
    settings.axes.iter().find(decides).map(String::as_str)
}

fn is_healthy(table: &[Outcome], setting: &Setting) -> bool {
    let outcomes = outcomes::of_setting(table, setting.number);
    !outcomes.iter().any(|outcome| matches!(outcome.window, Window::During | Window::After))
}

fn rows<'a>(table: &'a [Outcome], group: &Group<'a>, fault_axis: Option<&str>) -> Vec<Stage<'a>> {
    let mut rows = Vec::new();
    let mut add = |title: String, settings: &[&'a Setting<'a>], window| {
        rows.push(Stage { title: capital(&title), settings: settings.to_vec(), table, window, stats: [None; 2] });
    };
    if let Some(axis) = fault_axis {
        for value in super::common::distinct(group.settings.iter().map(|setting| setting.value(axis))) {
            let settings: Vec<_> =
                group.settings.iter().copied().filter(|setting| setting.value(axis) == value).collect();
            let label = value_label(axis, &value);
            if is_healthy(table, settings[0]) {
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

impl<'a> Stage<'a> {
    pub(super) fn outcome(&self, setting: &Setting) -> Option<&'a Outcome> {
        outcomes::find(self.table, setting.number, self.window, ALL_CLIENTS)
    }

    fn outcomes(&self) -> Vec<&'a Outcome> {
        self.settings.iter().filter_map(|setting| self.outcome(setting)).collect()
    }

    /// Chooses the percentiles for this stage alone, so that a short fault does not lower those of the healthy time.
    pub fn with_own_percentiles(self, settings: &Settings) -> Stage<'a> {
        Stage { stats: percentiles(settings, &self.outcomes()), ..self }
    }

    /// The name of the percentile of reads or of writes, such as `P99.9`.
    pub fn percentile(&self, side: Parameter) -> String {
        name_of(self.stats[usize::from(side == Parameter::W)].unwrap_or(Stat::P50))
    }
}

impl Measures for Stage<'_> {
    fn tail(&self, setting: &Setting, side: Parameter) -> Option<Cell> {
        let side = usize::from(side == Parameter::W);
        Some(self.outcome(setting)?.tail(SIDES[side], self.stats[side]?))
    }

    fn harm(&self, setting: &Setting, kind: HarmKind) -> Option<Cell> {
        Some(setting.stored.with_zero_of(kind, self.outcome(setting)?.harm(kind)))
    }
}
