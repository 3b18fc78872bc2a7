//! A sweep over R and W as grids: a harm in the cells, and the latencies of reads and writes in the margins.
//!
//! With a fault there is one grid before it, and one from it on.

use super::harms::{caveat, is_guaranteed};
use super::settings::{NEVER, SETTINGS_ON_A_SCREEN};
use super::{align, answer, columns, table};
use crate::campaign::harms::HarmKind;
use crate::campaign::harms::total::Harm;
use crate::encoding::Named;
use crate::measure::metrics::MetricOp;
use crate::measure::wording::share;
use crate::results::numbers::Cell;
use crate::results::phases::{self, Phase, PhaseKind};
use crate::results::summary::{AxisOfSweep, SettingOfSweep, SkippedSetting, SummaryOfSweep};
use crate::scenario::sweep::written_name;
use crate::view::cell::{NO_DATA, text};
use crate::view::figures::overlaps;
use crate::view::numbers::{failed_range, range};
use crate::view::percentile::{Percentile, WRITE_FAILS_WITH_READ, name_of, seeds_for_p999};

/// The largest number of panels. With more combinations of the other axes, a table is easier to read.
const PANELS_MAX: usize = 6;

/// Fewer failures reach no percentile, so a sentence is enough for them.
const FAILED_IN_A_GRID: f64 = 0.001;

/// The grids of a sweep.
pub(crate) struct Grids<'a> {
    sweep: &'a SummaryOfSweep,
    r: &'a AxisOfSweep,
    w: &'a AxisOfSweep,
    /// The settings of each combination of the other axes.
    panels: Vec<Vec<&'a SettingOfSweep>>,
    /// Whether there is no room for two grids side by side.
    is_narrow: bool,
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
        let (empty, n) =
            (|| Grids { sweep, r, w, panels: Vec::new(), is_narrow: false }, axis_of(sweep, |one| one.n.to_string()));
        let grids = empty().with(|_| true).or_else(|| {
            // A grid for each N says more than a few rows of a very long table.
            let (n, first) =
                (n.filter(|n| n.values.len() > 1 && is_long && sweep.answer.is_none())?, &sweep.settings[0]);
            empty().with(|one| {
                empty().other_axes().all(|axis| axis == n.name || one.values.get(axis) == first.values.get(axis))
            })
        })?;
        let fits = |grids: &Grids<'_>| grids.text().lines().all(|line| columns(line) <= width);
        Some(Grids { is_narrow: !fits(&grids), ..grids }).filter(fits)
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

    /// The harms that need no sentence, because each setting that has them has a cell of them.
    pub fn complete_harms(&self) -> Vec<HarmKind> {
        let is_in_cells = |kind: &HarmKind| {
            self.panels.iter().all(|panel| {
                let has_none =
                    |one: &&SettingOfSweep| self.harm(one.setting, *kind, None).is_none_or(|it| it.total == 0);
                panel.iter().all(has_none) || self.rows_of(panel).concat().iter().any(|block| block.kind == *kind)
            })
        };
        HarmKind::ALL.into_iter().filter(|kind| self.are_complete() && is_in_cells(kind)).collect()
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
        let has_phases = !self.sweep.phases.is_empty();
        let mut harms = self.sweep.phases.iter().filter_map(|phase| phase.harm(HarmKind::FailedOperations));
        let ranks_failures = harms.any(|harm| harm.fraction >= FAILED_IN_A_GRID);
        let of_reads = self.margin(MetricOp::Get, None).map(|margin| margin.percentile).unwrap_or_default();
        let seeds = self.sweep.seeds_for_p999.map(|seeds| seeds_for_p999(seeds, &of_reads));
        let (title, despite_overlap) = (self.title(self.panels[0][0]), self.despite_overlap());
        let is_before = !has_phases && self.sweep.tail_latencies.iter().any(|column| !column.narrowed.is_empty());
        let has_never =
            self.sweep.harms.iter().any(|harm| self.harms().contains(&harm.kind) && is_guaranteed(harm, self.sweep));
        let caveat = caveat(self.sweep).unwrap_or_default();
        let parts = [
            (self.has_short_titles(), &title[..]),
            (true, "pooled over the seeds"),
            (!self.are_complete(), "other settings with --details"),
            (is_before, "latencies before the first fault"),
            (ranks_failures && of_reads != "P50", "failures count as slowest"),
            (ranks_failures && of_reads == "P50", "failures that reach P99 replace P50"),
            (self.sweep.phases.iter().any(Phase::fails_writes_with_reads), WRITE_FAILS_WITH_READ),
            (seeds.is_some(), seeds.as_deref().unwrap_or_default()),
            (has_never, NEVER),
            (!caveat.is_empty(), &caveat),
            (despite_overlap.is_some(), despite_overlap.as_deref().unwrap_or_default()),
            (self.sweep.answer.is_some(), "✓ within bounds, ✗ not, ? undecided"),
        ];
        Vec::from_iter(parts.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text)).join("; ")
    }

    /// Whether the legend names the only panel, to leave room for its cells.
    fn has_short_titles(&self) -> bool {
        self.is_narrow && self.panels.len() == 1
    }

    /// Says why reads were stale where their replicas overlap with those of the writes, which nobody expects.
    fn despite_overlap(&self) -> Option<String> {
        let stale = self.sweep.harms.iter().filter(|harm| harm.kind == HarmKind::StaleReads && harm.total > 0);
        let mut overlapping =
            stale.filter_map(|harm| self.sweep.settings.get(harm.setting)).filter(|one| overlaps(one));
        let property = HarmKind::StaleReads.in_catalogue().declaration().ruled_out_by?.name();
        let lacking =
            overlapping.find_map(|one| one.guarantees.iter().find(|it| it.property == property && !it.guaranteed))?;
        // The runs do not tell which of the reasons was at work.
        let reasons =
            lacking.reasons.iter().map(|reason| reason.text.clone()).reduce(|all, next| format!("{all}, and {next}"));
        Some(format!("R+W>N is no guarantee here: {}", reasons.unwrap_or_else(|| lacking.because.clone())))
    }

    /// The harm whose grid has the margins of a phase: stale reads, unless nobody reads.
    fn first_harm(&self) -> HarmKind {
        let has_reads = self.sweep.harms.iter().any(|harm| harm.kind == HarmKind::StaleReads);
        if has_reads { HarmKind::StaleReads } else { HarmKind::FailedOperations }
    }

    /// The grids of a panel, row by row. With a fault, each phase has a row.
    fn rows_of(&self, panel: &[&'a SettingOfSweep]) -> Vec<Vec<Block>> {
        let phases = &self.sweep.phases;
        let has_phase =
            |is_from_fault| panel.iter().any(|one| phases::find(phases, one.setting, is_from_fault).is_some());
        let whole = |kind| vec![Block { kind, phase: None }];
        if !has_phase(true) {
            let has_any = |kind: &HarmKind| {
                panel.iter().any(|one| self.harm(one.setting, *kind, None).is_some_and(|it| it.total > 0))
            };
            let kinds = self
                .harms()
                .into_iter()
                .enumerate()
                .filter(|(at, kind)| *at == 0 || phases.is_empty() || has_any(kind));
            return kinds.map(|(_, kind)| whole(kind)).collect();
        }
        // Settings without the fault show what `before` would.
        let has_healthy = phases.iter().any(|one| one.kind == PhaseKind::Healthy);
        let of_phase = |is_from_fault: bool| {
            let block = |kind| Block { kind, phase: Some(is_from_fault) };
            let failures =
                |one: &&SettingOfSweep| self.harm(one.setting, HarmKind::FailedOperations, Some(is_from_fault));
            let has_failures = panel.iter().filter_map(failures).any(|harm| harm.fraction >= FAILED_IN_A_GRID);
            let first = self.first_harm();
            let more = Some(HarmKind::FailedOperations).filter(|kind| has_failures && *kind != first);
            Vec::from_iter([first].into_iter().chain(more).map(block))
        };
        let shown =
            [false, true].into_iter().filter(|is_from_fault| *is_from_fault || !has_healthy && has_phase(false));
        shown
            .map(of_phase)
            .chain(self.harms().contains(&HarmKind::LostWrites).then(|| whole(HarmKind::LostWrites)))
            .collect()
    }

    fn panel(&self, panel: &[&'a SettingOfSweep]) -> String {
        let mut blocks = self.rows_of(panel);
        if self.is_narrow {
            blocks = blocks.into_iter().flatten().map(|block| vec![block]).collect();
        }
        // The verdicts are of whole runs, so they do not stand in the grid before the fault.
        let with_verdicts = blocks.iter().position(|own| own[0].phase != Some(false));
        let mut rows = Vec::<Vec<String>>::new();
        for (at, beside) in blocks.iter().enumerate() {
            let has_margins = if beside[0].phase.is_some() { beside[0].kind == self.first_harm() } else { at == 0 };
            let mut own = self.block(panel, beside[0], has_margins, Some(at) == with_verdicts);
            for block in &beside[1..] {
                own.iter_mut()
                    .zip(self.block(panel, *block, false, false))
                    .for_each(|(row, more)| row.extend_from_slice(&more[1..]));
            }
            rows.extend((at > 0 && beside[0].phase.is_none()).then(|| vec![String::new()]));
            rows.extend(own);
        }
        let longest = rows.iter().map(Vec::len).max().unwrap_or(0);
        rows[0].resize(longest, String::new());
        let text = align(table(&rows[0]).add_rows(&rows[1..]), 1);
        text.lines().map(|line| line.trim_end().to_string() + "\n").collect()
    }

    /// The cells of one grid, with its heading and the labels of its rows.
    fn block(
        &self,
        panel: &[&'a SettingOfSweep],
        block: Block,
        has_margins: bool,
        has_verdicts: bool,
    ) -> Vec<Vec<String>> {
        let lines = |axis: &'a AxisOfSweep| -> Vec<(&String, Vec<usize>)> {
            let with = |label| panel.iter().filter(move |one| one.values.get(&axis.name) == Some(label));
            let all = axis.values.iter().map(|label| (label, Vec::from_iter(with(label).map(|one| one.setting))));
            all.filter(|(_, settings)| !settings.is_empty()).collect()
        };
        let (by_r, by_w, title) = (lines(self.r), lines(self.w), self.title(panel[0]));
        let [reads, writes] = phases::SIDES.map(|op| self.margin(op, block.phase).filter(|_| has_margins));
        let (separator, subject) = match block.phase {
            None => (":", block.kind.words()),
            Some(false) => (",", "before the fault"),
            Some(true) => (",", "from the fault on"),
        };
        let mut header =
            vec![if self.has_short_titles() { subject.into() } else { format!("{title}{separator} {subject}") }];
        header.extend(by_w.iter().map(|(w, _)| format!("W={w}")));
        if let (Some(_), Some(adjective)) = (block.phase, block.kind.words().split(' ').next()) {
            header[1].insert_str(0, &format!("{adjective}: "));
        }
        header.extend(reads.as_ref().map(|margin| format!("read {}", margin.percentile)));
        let mut rows = vec![header];
        for (r, in_row) in &by_r {
            let settings = by_w.iter().map(|(_, in_column)| in_row.iter().find(|one| in_column.contains(one)));
            let mut row = vec![format!("  R={r}")];
            row.extend(settings.map(|one| one.map_or("skipped".into(), |one| self.cell(*one, block, has_verdicts))));
            row.extend(reads.as_ref().map(|margin| margin.text(in_row)));
            rows.push(row);
        }
        if let Some(margin) = writes {
            let cells = by_w.iter().map(|(_, in_column)| margin.text(in_column));
            rows.push([format!("  write {}", margin.percentile)].into_iter().chain(cells).collect());
        }
        rows
    }

    fn title(&self, setting: &SettingOfSweep) -> String {
        let n = axis_of(self.sweep, |one| one.n.to_string());
        let others = self.other_axes().filter(|axis| n.is_none_or(|n| n.name != *axis));
        let values = others.filter_map(|axis| Some(format!(" {}={}", written_name(axis), setting.values.get(axis)?)));
        setting.n_label() + &values.collect::<String>()
    }

    /// The latencies of reads or writes, in a phase or as the table of settings has them.
    fn margin(&self, op: MetricOp, phase: Option<bool>) -> Option<Margin> {
        let all = &self.sweep.phases;
        if !all.is_empty() {
            let stat = phases::common_percentile(all.iter(), op)?;
            let cells = (0..self.sweep.settings.len())
                .map(|at| Some(phases::find(all, at, phase == Some(true))?.cell(op, stat)));
            return Some(Margin { percentile: name_of(stat), cells: cells.collect() });
        }
        let stored =
            self.sweep.tail_latencies.iter().filter_map(|column| Some((Percentile::in_table(column)?, column)));
        let stored = Vec::from_iter(stored.filter(|(percentile, _)| percentile.op == op.word()));
        let ((_, with_failures), (percentile, shown)) = (stored.first()?, stored.last()?);
        let cell =
            |at: usize| Some(with_failures.cell(at)).filter(|all| all.failures().is_some()).unwrap_or(shown.cell(at));
        let cells = (0..shown.cells.len()).map(|at| Some(cell(at)));
        Some(Margin { percentile: percentile.label(""), cells: cells.collect() })
    }

    fn harm(&self, setting: usize, kind: HarmKind, phase: Option<bool>) -> Option<&'a Harm> {
        match phase {
            Some(is_from_fault) => phases::find(&self.sweep.phases, setting, is_from_fault)?.harm(kind),
            None => self.sweep.harms.iter().find(|harm| (harm.setting, harm.kind) == (setting, kind)),
        }
    }

    fn cell(&self, setting: usize, Block { kind, phase }: Block, with_verdict: bool) -> String {
        let cell = self.harm(setting, kind, phase).map(|harm| self.sweep.settings[setting].harm_cell(harm));
        let text = cell.map_or(NO_DATA.into(), |cell| text(&cell, &share));
        match self.sweep.answer.iter().flat_map(|answer| &answer.settings).find(|one| one.setting == setting) {
            Some(verdict) if with_verdict => format!("{text} {}", answer::sign(verdict.fit).1),
            _ => text,
        }
    }
}

/// One grid of a panel.
#[derive(Clone, Copy)]
struct Block {
    kind: HarmKind,
    /// Whether it is of the time from the fault on, or before; `None` for whole runs.
    phase: Option<bool>,
}

/// One percentile of reads or of writes.
struct Margin {
    percentile: String,
    /// By setting.
    cells: Vec<Option<Cell>>,
}

impl Margin {
    /// The latencies of the settings in a row or column, as a range if they differ.
    fn text(&self, settings: &[usize]) -> String {
        let cells = || settings.iter().filter_map(|setting| *self.cells.get(*setting)?);
        let time = range(cells().filter_map(|cell| cell.value.ok())).map(|ms| format!("{ms} ms"));
        let failed = failed_range(cells().filter_map(|cell| cell.failures())).map(|share| format!("{share} fail"));
        [time, failed]
            .into_iter()
            .flatten()
            .reduce(|time, failed| format!("{time} or {failed}"))
            .unwrap_or_else(|| cells().next().map_or(NO_DATA.into(), |cell| text(&cell, &share)))
    }
}
