//! Renders a sweep over R and W as grids, with a harm in the cells and get and put latencies in the margins.
//!
//! A sweep with a fault has separate grids for before, during and after it.

use dynamo_sim_campaign::harms::HarmKindExt;
use dynamo_sim_campaign::harms::HeadlineHarm;
use std::collections::BTreeSet;

use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_campaign::statistics::Cell;
use dynamo_sim_core::check::REGION_PREFIX;
use dynamo_sim_core::measure::humanize::precise_percent;
use dynamo_sim_core::measure::{OpClass, Stat};
use dynamo_sim_data::encoding::Named;
use dynamo_sim_results::outcomes;
use dynamo_sim_results::outcomes::{
    ALL_CLIENTS, Outcome, PercentileBasis, QUORUM_OPS, Window, recovery, sample_size, windows,
};
use dynamo_sim_results::summary::{AxisSummary, SettingSummary, SkippedSetting, SweepSummary};
use dynamo_sim_scenario::sweep::original_axis_name;

use super::legend::{guarantee_caveat, is_ruled_out};
use crate::cell::legend::NEVER;
use crate::cell::{NO_DATA, cell_text};
use crate::harm_text::AffectedRuns;
use crate::numbers::{format_failure_range, format_range};
use crate::outcome_tables::labels::{Quorum, setting_verdict_symbol, window_label};
use crate::outcome_tables::measure::{Measure, THROUGHPUT_HEADING};
use crate::outcome_tables::selection::MAX_SHOWN_SETTINGS;
use crate::outcome_tables::{legend, peer_timeouts};
use crate::percentile::{p999_hint, stat_label};
use crate::terminal::{Verbosity, new_table, render_table};
use textwrap::core::display_width;

/// The maximum number of panels. With more combinations of the other axes, a table is easier to read.
const PANELS_MAX: usize = 6;

/// The note that replaces the grids of the `after` phase, if that phase does not differ from `before`.
const AFTER_UNCHANGED_NOTE: &str = "\"after\" phase: no problems seen, P50 and P99 within 10% of \"before\"";

/// The grids of a sweep.
#[derive(Clone)]
pub(crate) struct Grids<'a> {
    sweep: &'a SweepSummary,
    r: &'a AxisSummary,
    w: &'a AxisSummary,
    /// The settings for each combination of the other axes.
    panels: Vec<Vec<&'a SettingSummary>>,
    /// Whether there is no room for two grids side by side.
    is_narrow: bool,
    /// Whether cells have room for the number of runs with the harm.
    shows_run_counts: bool,
}

/// Finds the axis that varies `quorum` (N, R or W): the one whose label equals that value in every setting.
fn quorum_axis(sweep: &SweepSummary, quorum: Quorum) -> Option<&AxisSummary> {
    let is_match = |axis: &AxisSummary, setting: &SettingSummary| {
        setting.values.get(&axis.name).is_some_and(|label| label.eq_ignore_ascii_case(&quorum.value(setting)))
    };
    sweep.axes.iter().find(|axis| sweep.settings.iter().all(|setting| is_match(axis, setting)))
}

impl<'a> Grids<'a> {
    /// Builds the grids, or returns `None` if a table should be used instead. Grids are used if R and W each take every
    /// value from 1 to N, or if a table would be long. They must fit in `width` columns, and cannot show client groups,
    /// deletes or multi-gets.
    pub(crate) fn from_sweep(sweep: &'a SweepSummary, width: usize) -> Option<Grids<'a>> {
        let r = quorum_axis(sweep, Quorum::R)?;
        let w = quorum_axis(sweep, Quorum::W)?;
        let is_flat = r.name == w.name || r.values.len().min(w.values.len()) < 2;
        let is_long = sweep.settings.len() > MAX_SHOWN_SETTINGS && !sweep.harms.is_empty();
        if is_flat || sweep.has_cases() || sweep.outcomes.is_empty() || sweep.outcomes.iter().any(needs_table_rows) {
            return None;
        }
        if !is_long && !has_latencies_for_all_quorums(sweep) {
            return None;
        }

        let empty = Grids { sweep, r, w, panels: Vec::new(), is_narrow: false, shows_run_counts: true };
        let mut grids = match empty.clone().with_settings(|_| true) {
            Some(grids) => grids,
            // A grid for each N says more than a few rows of a very long table.
            None if is_long && sweep.answer.is_none() => empty.with_panel_per_n()?,
            None => return None,
        };
        if !grids.fits_width(width) {
            grids.is_narrow = true;
        }
        if !grids.fits_width(width) {
            grids.shows_run_counts = false;
        }
        grids.fits_width(width).then_some(grids)
    }

    /// Adds the settings that differ from the first only in N, R and W.
    fn with_panel_per_n(self) -> Option<Grids<'a>> {
        let n = quorum_axis(self.sweep, Quorum::N).filter(|n| n.values.len() > 1)?;
        let first = &self.sweep.settings[0];
        let fixed_axes: Vec<_> = self.other_axes().filter(|axis| *axis != n.name).map(String::from).collect();
        self.with_settings(|setting| fixed_axes.iter().all(|axis| setting.values.get(axis) == first.values.get(axis)))
    }

    fn fits_width(&self, width: usize) -> bool {
        self.render().lines().all(|line| display_width(line) <= width)
    }

    /// Keeps only the settings that `is_shown` accepts. Returns `None` if they need too many panels.
    fn with_settings(mut self, is_shown: impl Fn(&SettingSummary) -> bool) -> Option<Grids<'a>> {
        for setting in self.sweep.settings.iter().filter(|setting| is_shown(setting)) {
            match self.panel_index(&setting.values) {
                Some(index) => self.panels[index].push(setting),
                None if self.panels.len() == PANELS_MAX => return None,
                None => self.panels.push(vec![setting]),
            }
        }
        Some(self)
    }

    /// Returns whether every setting has a cell.
    pub(crate) fn is_complete(&self) -> bool {
        self.panels.iter().map(Vec::len).sum::<usize>() == self.sweep.settings.len()
    }

    /// Returns whether an axis varies something other than N, R and W.
    pub(crate) fn has_other_axes(&self) -> bool {
        let n = quorum_axis(self.sweep, Quorum::N);
        self.other_axes().any(|axis| n.is_none_or(|n| n.name != axis))
    }

    fn other_axes(&self) -> impl Iterator<Item = &str> {
        self.sweep.axes.iter().map(|axis| &axis.name[..]).filter(|name| *name != self.r.name && *name != self.w.name)
    }

    fn panel_index(&self, values: &Named<String>) -> Option<usize> {
        self.panels.iter().position(|panel| self.other_axes().all(|axis| panel[0].values.get(axis) == values.get(axis)))
    }

    /// Returns whether a combination was skipped because its R or W exceeds N.
    pub(crate) fn exceeds_n(&self, skipped: &SkippedSetting) -> bool {
        let count = |axis: &AxisSummary| skipped.values.get(&axis.name)?.parse::<u32>().ok();
        let neighbor = self
            .sweep
            .settings
            .iter()
            .find(|setting| self.other_axes().all(|axis| setting.values.get(axis) == skipped.values.get(axis)));
        neighbor.is_some_and(|setting| count(self.r).max(count(self.w)) > Some(setting.n.into()))
    }

    /// Renders all grids, without styles.
    pub(crate) fn render(&self) -> String {
        self.panels.iter().map(|panel| self.render_panel(panel)).collect::<Vec<_>>().join("\n")
    }

    /// Returns the legend's phrases.
    pub(crate) fn legend(&self, verbosity: Verbosity) -> Vec<String> {
        let sweep = self.sweep;
        let outcomes: Vec<_> = sweep.outcomes.iter().filter(|outcome| outcome.covers_all_clients()).collect();
        let mut phrases = Vec::new();
        if self.has_short_titles() {
            phrases.push(self.title(self.panels[0][0]));
        }
        if sweep.settings.iter().all(|setting| setting.runs > 1) {
            phrases.push("all seeds combined".into());
        }
        if let Some(runs) = self.first_intermittent_harm() {
            phrases.push(if self.shows_run_counts { runs.legend() } else { "*: only in some runs".into() });
        }
        if !self.is_complete() {
            phrases.push("--details shows the other settings".into());
        }
        if self.is_unchanged_after_fault() {
            phrases.push(AFTER_UNCHANGED_NOTE.into());
        }
        phrases.extend(legend::during_note(&windows(&sweep.outcomes), sweep.setup.as_ref()));
        phrases.extend(legend::varying_load_note(sweep));
        if outcomes.iter().any(|outcome| outcome.failed > 0) {
            phrases.push("percentiles rank failures as the slowest".into());
        }
        phrases.extend(legend::missing_maximum_note(&sweep.outcomes, &outcomes));
        phrases.extend(peer_timeouts::note(&sweep.outcomes, &outcomes, |_, _| true));
        phrases.extend(legend::failing_updates_note(&outcomes));
        if verbosity == Verbosity::Details || !self.shows_p999() {
            phrases.extend(p999_hint(sweep, &sweep.outcomes, &QUORUM_OPS, PercentileBasis::All));
        }

        let mut kinds = self.panels.iter().flat_map(|panel| self.panel_blocks(panel).concat()).map(|block| block.kind);
        if kinds.any(|kind| sweep.harms.iter().any(|harm| harm.kind == kind && is_ruled_out(harm, sweep))) {
            phrases.push(NEVER.into());
        }
        phrases.extend(guarantee_caveat(sweep));
        phrases.extend(legend::quorum_overlap_note(sweep));
        if sweep.answer.is_some() {
            phrases.push("✓ within bounds, ✗ outside, ? undecided".into());
        } else if setting_verdict_symbol(sweep, 0).is_some() {
            phrases.push("✓ passed, ✗ violated, ? inconclusive".into());
        }
        phrases
    }

    /// Returns whether a margin shows P99.9. If any window has enough samples, the whole run does too.
    fn shows_p999(&self) -> bool {
        self.panels.iter().any(|panel| {
            let outcomes: Vec<_> =
                panel.iter().filter_map(|setting| self.outcome(setting.setting, Window::Whole)).collect();
            QUORUM_OPS.into_iter().any(|class| sample_size::common_percentile(&outcomes, class) == Some(Stat::P999))
        })
    }

    fn first_intermittent_harm(&self) -> Option<AffectedRuns> {
        self.panels.iter().find_map(|panel| {
            let mut blocks = self.panel_blocks(panel).into_iter().flatten();
            blocks.find_map(|block| panel.iter().find_map(|setting| self.harm(setting.setting, block)?.some_runs))
        })
    }

    /// Returns whether the only panel's title moves to the legend, to leave room for its cells.
    fn has_short_titles(&self) -> bool {
        self.is_narrow && self.panels.len() == 1
    }

    fn outcome(&self, setting: usize, window: Window) -> Option<&'a Outcome> {
        outcomes::find(&self.sweep.outcomes, setting, window, ALL_CLIENTS)
    }

    /// Returns a panel's windows; only the whole run if it has no fault.
    fn panel_windows(&self, panel: &[&'a SettingSummary]) -> Vec<Window> {
        let mut present = windows(&self.sweep.outcomes);
        present.retain(|window| panel.iter().any(|setting| self.outcome(setting.setting, *window).is_some()));
        if present.len() > 1 { present } else { vec![Window::Whole] }
    }

    /// Returns whether every setting is known to behave after the fault as before it, so that phase needs no grids.
    fn is_unchanged_after_fault(&self) -> bool {
        let table = &self.sweep.outcomes;
        let after = || table.iter().filter(|outcome| outcome.window == Window::After && outcome.covers_all_clients());
        after().count() > 0 && after().all(|outcome| recovery::is_back_to_normal(table, outcome))
    }

    /// Returns a panel's grids by row: stale reads and any failures for each window, followed by any lost writes.
    fn panel_blocks(&self, panel: &[&'a SettingSummary]) -> Vec<Vec<Block>> {
        let has_reads = self.sweep.outcomes.iter().any(|outcome| outcome.reads > 0);
        let mut rows = Vec::new();
        for window in self.panel_windows(panel) {
            if window == Window::After && self.is_unchanged_after_fault() {
                continue;
            }
            let stale = Block { kind: HarmKind::StaleReads, window };
            let failed = Block { kind: HarmKind::FailedOperations, window };
            if !has_reads {
                rows.push(vec![failed]);
            } else if self.has_harm(panel, failed) {
                rows.push(vec![stale, failed]);
            } else {
                rows.push(vec![stale]);
            }
        }

        if self.whole_run_has_higher_percentile(panel) {
            let kind = if has_reads { HarmKind::StaleReads } else { HarmKind::FailedOperations };
            rows.push(vec![Block { kind, window: Window::Whole }]);
        }

        let lost = Block { kind: HarmKind::LostWrites, window: Window::Whole };
        if self.has_harm(panel, lost) {
            rows.push(vec![lost]);
        }
        rows
    }

    fn whole_run_has_higher_percentile(&self, panel: &[&'a SettingSummary]) -> bool {
        let samples_needed = |window: Window, class: OpClass| {
            let outcomes: Vec<_> = panel.iter().filter_map(|setting| self.outcome(setting.setting, window)).collect();
            sample_size::common_percentile(&outcomes, class)
                .map_or(0, |stat| class.latency_metric(stat).samples_needed())
        };
        let phases = self.panel_windows(panel);
        QUORUM_OPS.into_iter().any(|class| {
            let whole_run = samples_needed(Window::Whole, class);
            phases.iter().any(|phase| samples_needed(*phase, class) < whole_run)
        })
    }

    fn has_harm(&self, panel: &[&SettingSummary], block: Block) -> bool {
        panel
            .iter()
            .any(|setting| self.harm(setting.setting, block).is_some_and(|harm| harm.rate.magnitude() > Some(0.0)))
    }

    fn render_panel(&self, panel: &[&'a SettingSummary]) -> String {
        let block_rows = self.panel_blocks(panel);
        let mut rows = Vec::<Vec<String>>::new();
        // The verdicts cover whole runs, so they do not go in the pre-fault grid.
        let verdict_row = block_rows.iter().position(|blocks| blocks[0].window != Window::Before).unwrap_or(0);
        for (index, row_blocks) in block_rows.iter().enumerate() {
            let mut block_lines =
                self.block_rows(panel, row_blocks[0], row_blocks[0].kind != HarmKind::LostWrites, index == verdict_row);
            for extra in row_blocks[1..].iter().map(|block| self.block_rows(panel, *block, false, false)) {
                if self.is_narrow {
                    block_lines.extend(extra)
                } else {
                    block_lines.iter_mut().zip(extra).for_each(|(row, extra)| row.extend_from_slice(&extra[1..]))
                }
            }
            rows.extend(block_lines);
        }
        let longest = rows.iter().map(Vec::len).max().unwrap_or(0);
        rows[0].resize(longest, String::new());
        let text = render_table(new_table(&rows[0]).add_rows(&rows[1..]), 1);
        text.lines().map(|line| line.trim_end().to_string() + "\n").collect()
    }

    /// Returns the rows of one grid, including its heading and row labels.
    fn block_rows(
        &self,
        panel: &[&'a SettingSummary],
        block: Block,
        has_margins: bool,
        has_verdicts: bool,
    ) -> Vec<Vec<String>> {
        let by_r = settings_by_value(panel, self.r);
        let by_w = settings_by_value(panel, self.w);
        let title = self.title(panel[0]);
        let [reads, writes] =
            QUORUM_OPS.map(|op| if has_margins { self.margins(panel, op, block.window) } else { Vec::new() });

        let is_first = has_margins || block.kind == HarmKind::LostWrites || self.is_narrow;
        let names_window = block.kind != HarmKind::LostWrites && self.panel_windows(panel) != [Window::Whole];
        let (separator, subject) = if names_window {
            (",", window_label(block.window, self.sweep.setup.as_ref()))
        } else {
            (":", block.kind.words())
        };
        let mut header =
            vec![if self.has_short_titles() { subject.into() } else { format!("{title}{separator} {subject}") }];
        header.extend(by_w.iter().map(|(w, _)| format!("W={w}")));
        if let Some(adjective) = block.kind.words().split(' ').next()
            && (names_window || !is_first)
        {
            header[1].insert_str(0, &format!("{adjective}: "));
        }
        header.extend(reads.iter().map(|margin| margin.name.clone()));

        let mut rows = vec![header];
        for (r, in_row) in &by_r {
            let settings = by_w.iter().map(|(_, in_column)| in_row.iter().find(|setting| in_column.contains(setting)));
            let mut row = vec![format!("  R={r}")];
            row.extend(settings.map(|setting| {
                setting.map_or("skipped".into(), |setting| self.format_cell(*setting, block, has_verdicts))
            }));
            row.extend(reads.iter().map(|margin| margin.format(in_row)));
            rows.push(row);
        }
        for margin in writes {
            let cells = by_w.iter().map(|(_, in_column)| margin.format(in_column));
            rows.push([format!("  {}", margin.name)].into_iter().chain(cells).collect());
        }
        rows
    }

    fn title(&self, setting: &SettingSummary) -> String {
        let n = quorum_axis(self.sweep, Quorum::N);
        let others = self.other_axes().filter(|axis| n.is_none_or(|n| n.name != *axis));
        let values =
            others.filter_map(|axis| Some(format!(" {}={}", original_axis_name(axis), setting.values.get(axis)?)));
        setting.n_label() + &values.collect::<String>()
    }

    /// Returns the latencies of `class` to show in the margins of a window's grid. The first is the highest percentile
    /// for which all windows have enough samples, so that the windows can be compared. A higher percentile follows if
    /// this window has one, and the maximum if a fault has too few samples for P99.
    fn margins(&self, panel: &[&'a SettingSummary], class: OpClass, window: Window) -> Vec<Margin> {
        let in_window =
            |window| panel.iter().filter_map(|setting| self.outcome(setting.setting, window)).collect::<Vec<_>>();
        let window_outcomes = in_window(window);
        let all_outcomes: Vec<_> = self.panel_windows(panel).into_iter().flat_map(in_window).collect();

        let mut stats = Vec::new();
        if let Some(highest) = sample_size::common_percentile(&window_outcomes, class) {
            stats.extend(sample_size::common_percentile(&all_outcomes, class).filter(|common| *common != highest));
            stats.push(highest);
        }
        let compared = if window == Window::Before { &all_outcomes } else { &window_outcomes };
        if compared.iter().any(|outcome| sample_size::needs_maximum(&self.sweep.outcomes, outcome, class)) {
            stats.push(Stat::Max);
        }

        let mut margins = Vec::new();
        for stat in stats {
            let mut cells = vec![None; self.sweep.settings.len()];
            for outcome in &window_outcomes {
                let cell = outcome.tail_latency(class, if stat == Stat::Max { Stat::P99 } else { stat });
                let is_maximum = stat == Stat::Max && cell.dominant_failure_rate().is_none();
                cells[outcome.setting] = Some(if is_maximum { outcome.latency(class, stat) } else { cell });
            }
            margins.push(Margin { name: format!("{} {}", class.as_str(), stat_label(stat)), unit: " ms", cells });
        }

        // The throughput of a closed loop depends on both R and W, so both margins have it.
        if window_outcomes.iter().any(|outcome| outcome.throughput_per_s.is_some()) {
            let mut cells = vec![None; self.sweep.settings.len()];
            for outcome in &window_outcomes {
                cells[outcome.setting] = Some(outcome.throughput());
            }
            margins.push(Margin { name: THROUGHPUT_HEADING.into(), unit: "", cells });
        }
        margins
    }

    fn harm(&self, number: usize, Block { kind, window }: Block) -> Option<GridHarm> {
        let setting = &self.sweep.settings[number];
        let measure = match kind.headline() {
            HeadlineHarm::StaleReads => Measure::Stale,
            HeadlineHarm::FailedOperations => Measure::FailedOperations,
            HeadlineHarm::LostWrites => {
                let lost = self.sweep.harms.iter().find(|harm| harm.setting == number && harm.kind == kind)?;
                let some_runs = AffectedRuns::new(lost.runs_with, setting.runs);
                return Some(GridHarm { rate: setting.harm_cell(lost), some_runs });
            }
        };
        let outcome = self.outcome(number, window)?;
        Some(GridHarm {
            rate: measure.setting_cell(outcome, setting),
            some_runs: measure.affected_runs(outcome, setting.runs),
        })
    }

    fn format_cell(&self, setting: usize, block: Block, with_verdict: bool) -> String {
        let format_value = |value: f64| if value == 0.0 { "0".into() } else { precise_percent(value) };
        let text = match self.harm(setting, block) {
            None => NO_DATA.into(),
            Some(GridHarm { rate, some_runs: None }) => cell_text(&rate, &format_value),
            Some(GridHarm { rate, some_runs: Some(runs) }) if self.shows_run_counts => {
                format!("{} {}", cell_text(&rate, &format_value), runs.cell_suffix())
            }
            Some(GridHarm { rate, .. }) => cell_text(&rate, &format_value) + "*",
        };
        match setting_verdict_symbol(self.sweep, setting) {
            Some(symbol) if with_verdict => format!("{text} {symbol}"),
            _ => text,
        }
    }
}

/// The harm of one setting in one grid.
struct GridHarm {
    rate: Cell,
    some_runs: Option<AffectedRuns>,
}

/// One grid of a panel.
#[derive(Clone, Copy)]
struct Block {
    kind: HarmKind,
    window: Window,
}

/// One latency percentile of gets or puts, or the throughput.
struct Margin {
    name: String,
    unit: &'static str,
    /// Indexed by setting.
    cells: Vec<Option<Cell>>,
}

impl Margin {
    /// Formats the values of a row's or column's settings, as a range if they differ.
    fn format(&self, settings: &[usize]) -> String {
        let cells = || settings.iter().filter_map(|setting| *self.cells.get(*setting)?);
        let time = format_range(cells().filter_map(|cell| cell.value.ok())).map(|range| range + self.unit);
        let failed = format_failure_range(cells().filter_map(|cell| cell.dominant_failure_rate()))
            .map(|rate| format!("{rate} fail"));
        [time, failed]
            .into_iter()
            .flatten()
            .reduce(|time, failed| format!("{time} or {failed}"))
            .unwrap_or_else(|| cells().next().map_or(NO_DATA.into(), |cell| cell_text(&cell, &precise_percent)))
    }
}

/// Returns whether an outcome is for a client group or has operations other than reads and writes, which grids cannot
/// show.
fn needs_table_rows(outcome: &Outcome) -> bool {
    let is_client_group = !outcome.clients.is_empty() && !outcome.clients.starts_with(REGION_PREFIX);
    let sides = QUORUM_OPS.map(|class| class.as_str());
    is_client_group || outcome.operations.iter().any(|operations| !sides.contains(&operations.op.as_str()))
}

/// Returns whether a sweep has latencies and covers every R and W from 1 to N.
fn has_latencies_for_all_quorums(sweep: &SweepSummary) -> bool {
    let mut medians =
        sweep.outcomes.iter().flat_map(|outcome| QUORUM_OPS.map(|class| outcome.latency(class, Stat::P50)));
    let reads = BTreeSet::from_iter(sweep.settings.iter().map(|setting| (setting.n, setting.r)));
    let writes = BTreeSet::from_iter(sweep.settings.iter().map(|setting| (setting.n, setting.w)));
    let mut quorums = sweep.settings.iter().flat_map(|setting| (1..=setting.n).map(|size| (setting.n, size)));
    medians.any(|median| median.value.is_ok())
        && quorums.all(|quorum| reads.contains(&quorum) && writes.contains(&quorum))
}

/// Returns each value of `axis` that occurs in `panel`, with its setting numbers.
fn settings_by_value<'a>(panel: &[&SettingSummary], axis: &'a AxisSummary) -> Vec<(&'a String, Vec<usize>)> {
    let mut groups = Vec::new();
    for value in &axis.values {
        let members = panel.iter().filter(|setting| setting.values.get(&axis.name) == Some(value));
        let numbers: Vec<_> = members.map(|setting| setting.setting).collect();
        if !numbers.is_empty() {
            groups.push((value, numbers));
        }
    }
    groups
}
