//! A sweep over R and W as grids: a harm in the cells, and the latencies of reads and writes in the margins.

use super::harms::{caveat, is_guaranteed};
use super::settings::SETTINGS_ON_A_SCREEN;
use super::{align, answer, columns, table};
use crate::campaign::harms::HarmKind;
use crate::encoding::Named;
use crate::measure::metrics::MetricOp;
use crate::measure::wording::{brief, share, significant};
use crate::results::settings_table::Column;
use crate::results::summary::{AxisOfSweep, SettingOfSweep, SkippedSetting, SummaryOfSweep};
use crate::scenario::sweep::written_name;
use crate::view::percentile::Percentile;

/// The largest number of panels. With more combinations of the other axes, a table is easier to read.
const PANELS_MAX: usize = 6;

/// The grids of a sweep.
pub(crate) struct Grids<'a> {
    sweep: &'a SummaryOfSweep,
    r: &'a AxisOfSweep,
    w: &'a AxisOfSweep,
    /// The settings of each combination of the other axes.
    panels: Vec<Vec<&'a SettingOfSweep>>,
}

/// Finds the axis whose label equals `property` in every setting.
fn axis_of(sweep: &SummaryOfSweep, property: fn(&SettingOfSweep) -> String) -> Option<&AxisOfSweep> {
    let is_it = |axis: &AxisOfSweep, setting: &SettingOfSweep| {
        setting.values.get(&axis.name).is_some_and(|label| label.eq_ignore_ascii_case(&property(setting)))
    };
    sweep.axes.iter().find(|axis| sweep.settings.iter().all(|setting| is_it(axis, setting)))
}

impl<'a> Grids<'a> {
    /// Returns `None` unless one axis varies R and another W, and the grids fit into `width` columns.
    pub fn from_sweep(sweep: &'a SummaryOfSweep, width: usize) -> Option<Grids<'a>> {
        let r = axis_of(sweep, |one| one.levels.as_ref().map_or(one.r.to_string(), |levels| levels.r.clone()))?;
        let w = axis_of(sweep, |one| one.levels.as_ref().map_or(one.w.to_string(), |levels| levels.w.clone()))?;
        let is_flat = r.name == w.name || r.values.len().min(w.values.len()) < 2;
        let is_long = sweep.settings.len() > SETTINGS_ON_A_SCREEN && !sweep.harms.is_empty();
        if is_flat || sweep.has_cases() || sweep.tail_latencies.is_empty() && !is_long {
            return None;
        }
        let (empty, n) = (|| Grids { sweep, r, w, panels: Vec::new() }, axis_of(sweep, |one| one.n.to_string()));
        let grids = empty().with(|_| true).or_else(|| {
            // A grid for each N says more than a few rows of a very long table.
            let (n, first) =
                (n.filter(|n| n.values.len() > 1 && is_long && sweep.answer.is_none())?, &sweep.settings[0]);
            empty().with(|one| {
                empty().other_axes().all(|axis| axis == n.name || one.values.get(axis) == first.values.get(axis))
            })
        })?;
        grids.text().lines().all(|line| columns(line) <= width).then_some(grids)
    }

    /// Keeps only the settings that `is_shown` accepts. Returns `None` if they need too many panels.
    fn with(mut self, is_shown: impl Fn(&SettingOfSweep) -> bool) -> Option<Grids<'a>> {
        for setting in self.sweep.settings.iter().filter(|one| is_shown(one)) {
            match self.panel_of(&setting.values) {
                Some(at) => self.panels[at].push(setting),
                None if self.panels.len() == PANELS_MAX => return None,
                None => self.panels.push(vec![setting]),
            }
        }
        Some(self)
    }

    /// Whether each setting has a cell.
    pub fn are_complete(&self) -> bool {
        self.panels.iter().map(Vec::len).sum::<usize>() == self.sweep.settings.len()
    }

    fn other_axes(&self) -> impl Iterator<Item = &str> {
        self.sweep.axes.iter().map(|axis| &axis.name[..]).filter(|name| *name != self.r.name && *name != self.w.name)
    }

    fn panel_of(&self, values: &Named<String>) -> Option<usize> {
        self.panels.iter().position(|panel| self.other_axes().all(|axis| panel[0].values.get(axis) == values.get(axis)))
    }

    /// Whether a combination was skipped because its R or W exceeds N.
    pub fn exceeds_n(&self, skipped: &SkippedSetting) -> bool {
        let count = |axis: &AxisOfSweep| skipped.values.get(&axis.name)?.parse::<u32>().ok();
        let beside = self
            .sweep
            .settings
            .iter()
            .find(|one| self.other_axes().all(|axis| one.values.get(axis) == skipped.values.get(axis)));
        beside.is_some_and(|one| count(self.r).max(count(self.w)) > Some(one.n.into()))
    }

    /// The harms that have a grid: stale reads, and the others if any setting had them.
    fn harms(&self) -> Vec<HarmKind> {
        let has_grid = |kind: &HarmKind| {
            let mut seen = self
                .sweep
                .harms
                .iter()
                .filter(|harm| harm.kind == *kind && (harm.total > 0 || *kind == HarmKind::StaleReads));
            seen.any(|harm| self.panels.iter().flatten().any(|one| one.setting == harm.setting))
        };
        let kinds: Vec<HarmKind> = HarmKind::in_grids().into_iter().filter(has_grid).collect();
        if kinds.is_empty() { vec![HarmKind::FailedOperations] } else { kinds }
    }

    /// All grids, without styles.
    pub fn text(&self) -> String {
        Vec::from_iter(self.panels.iter().map(|panel| self.panel(panel))).join("\n")
    }

    /// The legend that explains the grids.
    pub fn legend(&self) -> String {
        let is_before = self.sweep.tail_latencies.iter().any(|column| !column.narrowed.is_empty());
        let has_never =
            self.sweep.harms.iter().any(|harm| self.harms().contains(&harm.kind) && is_guaranteed(harm, self.sweep));
        let caveat = caveat(self.sweep).unwrap_or_default();
        let parts = [
            (true, "pooled over the seeds"),
            (!self.are_complete(), "other settings with --details"),
            (is_before, "latencies before the first fault"),
            (has_never, "never: the configuration rules it out"),
            (!caveat.is_empty(), &caveat),
            (self.sweep.answer.is_some(), "✓ within bounds, ✗ not, ? undecided"),
        ];
        Vec::from_iter(parts.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text)).join("; ")
    }

    fn panel(&self, panel: &[&'a SettingOfSweep]) -> String {
        let lines = |axis: &'a AxisOfSweep| -> Vec<(&String, Vec<usize>)> {
            let with = |label| panel.iter().filter(move |one| one.values.get(&axis.name) == Some(label));
            let all = axis.values.iter().map(|label| (label, Vec::from_iter(with(label).map(|one| one.setting))));
            all.filter(|(_, settings)| !settings.is_empty()).collect()
        };
        let (by_r, by_w, mut rows) = (lines(self.r), lines(self.w), Vec::<Vec<String>>::new());
        for (at, kind) in self.harms().into_iter().enumerate() {
            // Only the first grid has the margins and the verdicts.
            let [reads, writes] = [MetricOp::Get, MetricOp::Put].map(|op| self.latency(op).filter(|_| at == 0));
            let mut header = vec![format!("{}: {}", self.title(panel[0]), kind.words())];
            header.extend(by_w.iter().map(|(w, _)| format!("W={w}")));
            header.extend(reads.map(|(percentile, _)| format!("read {}", percentile.label(""))));
            rows.extend((at > 0).then(|| vec![String::new()]));
            rows.push(header);
            for (r, in_row) in &by_r {
                let settings = by_w.iter().map(|(_, in_column)| in_row.iter().find(|one| in_column.contains(one)));
                let mut row = vec![format!("  R={r}")];
                row.extend(settings.map(|one| one.map_or("skipped".into(), |one| self.cell(*one, kind, at == 0))));
                row.extend(reads.map(|(_, latencies)| margin(latencies, in_row)));
                rows.push(row);
            }
            if let Some((percentile, latencies)) = writes {
                let cells = by_w.iter().map(|(_, in_column)| margin(latencies, in_column));
                rows.push([format!("  write {}", percentile.label(""))].into_iter().chain(cells).collect());
            }
        }
        align(table(&rows[0]).add_rows(&rows[1..]), 1).replace(" \n", "\n")
    }

    fn title(&self, setting: &SettingOfSweep) -> String {
        let n = axis_of(self.sweep, |one| one.n.to_string());
        let others = self.other_axes().filter(|axis| n.is_none_or(|n| n.name != *axis));
        let values = others.filter_map(|axis| Some(format!(" {}={}", written_name(axis), setting.values.get(axis)?)));
        setting.n_label() + &values.collect::<String>()
    }

    /// The name and the values of the stored percentile.
    fn latency(&self, op: MetricOp) -> Option<(Percentile<'a>, &'a Column)> {
        let mut all =
            self.sweep.tail_latencies.iter().filter_map(|column| Some((Percentile::in_table(column)?, column)));
        all.rfind(|(percentile, _)| percentile.op == op.word())
    }

    fn cell(&self, setting: usize, kind: HarmKind, with_verdict: bool) -> String {
        let text = match self.sweep.harms.iter().find(|harm| (harm.setting, harm.kind) == (setting, kind)) {
            None => "–".into(),
            Some(harm) if harm.total > 0 => share(harm.fraction),
            Some(harm) if is_guaranteed(harm, self.sweep) => "never".into(),
            Some(_) => "none seen".into(),
        };
        match self.sweep.answer.iter().flat_map(|answer| &answer.settings).find(|one| one.setting == setting) {
            Some(verdict) if with_verdict => format!("{text} {}", answer::sign(verdict.fit).1),
            _ => text,
        }
    }
}

/// The latencies of the settings in a row or column, as a range if they differ. A percentile that falls among failed
/// operations is not shown as a time.
fn margin(latencies: &Column, settings: &[usize]) -> String {
    let cells = || settings.iter().filter_map(|setting| latencies.cells.get(*setting));
    let end =
        |pick: fn(f64, f64) -> f64| cells().filter_map(|cell| cell.value).reduce(pick).map(|ms| significant(ms, 2));
    let time = end(f64::min).zip(end(f64::max)).map(|(least, most)| match least < most {
        true => format!("{}–{} ms", brief(least), brief(most)),
        false => format!("{} ms", brief(most)),
    });
    match (time, cells().any(|cell| cell.failed.is_some())) {
        (Some(time), true) => format!("{time} or fails"),
        (None, true) => "fails".into(),
        (time, false) => time.unwrap_or("–".into()),
    }
}
