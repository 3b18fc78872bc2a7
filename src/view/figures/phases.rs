//! The rows of the figures that show the trade-off without a fault and from it on.

use std::collections::BTreeMap;

use super::common::{capital, value_label};
use super::levels::{self, Group, Measures, Parameter};
use super::settings::{Setting, Settings};
use crate::campaign::harms::HarmKind;
use crate::measure::metrics::Stat;
use crate::results::numbers::Cell;
use crate::results::phases::{self, Phase, PhaseKind, SIDES};
use crate::view::percentile::{WRITE_FAILS_WITH_READ, name_of, seeds_for_p999};

/// Some settings in one phase: a row of a figure.
pub struct Stage<'a> {
    pub title: String,
    pub settings: Vec<&'a Setting<'a>>,
    all: &'a [Phase],
    is_from_fault: bool,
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
    let all = &settings.files.values.phases[..];
    if all.is_empty() || settings.files.window.is_some() {
        return Vec::new();
    }
    let axis = fault_axis(settings);
    let groups = levels::groups_across(settings, axis.unwrap_or(""));
    let file = |(group, name, note): (&Group<'a>, String, Option<String>)| {
        let mut rows = rows(all, group, axis);
        let drawn = Vec::from_iter(rows.iter().flat_map(|row| row.settings.iter().filter_map(|one| row.phase(one))));
        let asked = settings.request.percentile.and_then(|word| Stat::ALL.iter().copied().find(|it| it.word() == word));
        let stats = SIDES.map(|op| asked.or(phases::common_percentile(drawn.iter().copied(), op)));
        rows.iter_mut().for_each(|row| row.stats = stats);
        let of_reads = rows.first()?.stats[0].filter(|_| asked.is_none()).map(name_of).unwrap_or_default();
        let is_short = asked.is_none_or(|stat| stat == Stat::P999);
        let seeds = settings
            .files
            .values
            .seeds_for_p999
            .filter(|_| is_short)
            .map(|seeds| seeds_for_p999(seeds, &of_reads) + ".");
        let with = if group.label.is_empty() { String::new() } else { format!(", {}", group.label) };
        let mut notes =
            vec!["All numbers are pooled over the seeds. A failed request counts as slower than any other.".into()];
        notes.extend(
            drawn.iter().any(|one| one.fails_writes_with_reads()).then(|| capital(WRITE_FAILS_WITH_READ) + "."),
        );
        notes.extend(seeds.into_iter().chain(note));
        rows.iter().any(|row| row.is_from_fault).then(|| Stages {
            name,
            with,
            settings: group.settings.clone(),
            rows,
            notes,
        })
    };
    levels::files(figure, &groups).into_iter().filter_map(file).collect()
}

/// The axis that decides whether a setting has a fault.
fn fault_axis<'a>(settings: &'a Settings<'a>) -> Option<&'a str> {
    let decides = |axis: &&String| {
        let mut by_value = BTreeMap::new();
        let is_consistent = settings.list.iter().all(|one| {
            let own = is_healthy(&settings.files.values.phases, one);
            *by_value.entry(one.value(axis)).or_insert(own) == own
        });
        is_consistent && [true, false].iter().all(|kind| by_value.values().any(|own| own == kind))
    };
    settings.axes.iter().find(decides).map(String::as_str)
}

fn is_healthy(all: &[Phase], setting: &Setting) -> bool {
    phases::find(all, setting.number, false).is_some_and(|phase| phase.kind == PhaseKind::Healthy)
}

fn rows<'a>(all: &'a [Phase], group: &Group<'a>, fault_axis: Option<&str>) -> Vec<Stage<'a>> {
    let stage = |title, settings, is_from_fault| Stage { title, settings, all, is_from_fault, stats: [None; 2] };
    let mut rows = match fault_axis {
        None => vec![
            stage("Before the fault".into(), group.settings.clone(), false),
            stage("From the fault on".into(), group.settings.clone(), true),
        ],
        Some(axis) => {
            let of_value = |value: &String| {
                let own = Vec::from_iter(group.settings.iter().copied().filter(|one| one.value(axis) == value));
                let (label, has_fault) = (capital(&value_label(axis, value)), !is_healthy(all, own[0]));
                stage(if has_fault { format!("{label}, from the fault on") } else { label }, own, has_fault)
            };
            super::common::distinct(group.settings.iter().map(|one| one.value(axis))).iter().map(of_value).collect()
        }
    };
    rows.retain(|row| row.settings.iter().any(|one| row.phase(one).is_some()));
    rows
}

impl<'a> Stage<'a> {
    fn phase(&self, setting: &Setting) -> Option<&'a Phase> {
        phases::find(self.all, setting.number, self.is_from_fault)
    }

    /// The name of the percentile of reads or of writes, such as `P99.9`.
    pub fn percentile(&self, side: Parameter) -> String {
        name_of(self.stats[usize::from(side == Parameter::W)].unwrap_or(Stat::P50))
    }
}

impl Measures for Stage<'_> {
    fn tail(&self, setting: &Setting, side: Parameter) -> Option<Cell> {
        let side = usize::from(side == Parameter::W);
        Some(self.phase(setting)?.cell(SIDES[side], self.stats[side]?))
    }

    fn harm(&self, setting: &Setting, kind: HarmKind) -> Option<Cell> {
        Some(setting.stored.harm_cell(self.phase(setting)?.harm(kind)?))
    }
}
