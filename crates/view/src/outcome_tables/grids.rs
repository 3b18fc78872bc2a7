//! Lays out a sweep over R and W as grids, with a harm in the cells and latencies in the margins.
//!
//! A sweep with a fault has separate grids for before, during and after it.

use dynamo_sim_campaign::harms::{HarmKind, HarmKindExt, HeadlineHarm};
use dynamo_sim_campaign::statistics::Cell;
use dynamo_sim_core::measure::humanize::precise_percent;
use dynamo_sim_core::measure::{OpClass, Stat};
use dynamo_sim_results::outcomes::{
    self, ALL_CLIENTS, CLASSES, GETS, Outcome, PercentileBasis, QUORUM_OPS, Window, recovery, sample_size, windows,
};
use dynamo_sim_results::summary::{AxisSummary, SettingSummary, SweepSummary};
use dynamo_sim_scenario::sweep::original_axis_name;

use super::findings::{self, Findings};
use super::labels::{setting_verdict_symbol, window_label};
use super::legend::{self, FAILURES_RANK_LAST, guarantee_caveat, is_ruled_out};
use super::measure::Measure;
use super::{DetailLevel, peer_timeouts};
use crate::cell::legend::NEVER;
use crate::cell::{NO_DATA, cell_text};
use crate::columns::{Columns, GridLayout};
use crate::harm_text::AffectedRuns;
use crate::numbers::{format_failure_range, format_range};
use crate::percentile::p999_hint;

/// The note that replaces the grids of the `after` phase, if that phase does not differ from `before`.
const AFTER_UNCHANGED_NOTE: &str = "\"after\" phase: no problems seen, P50 and P99 within 10% of \"before\"";

/// The cells of one grid, by row. The first row is its heading.
pub(crate) type Grid = Vec<Vec<String>>;

/// The grids of a sweep.
#[derive(Clone, Copy)]
pub(crate) struct Grids<'a> {
    sweep: &'a SweepSummary,
    chosen: &'a Columns<'a>,
    pub layout: &'a GridLayout<'a>,
    /// Whether there is no room for two grids side by side.
    pub is_narrow: bool,
    /// Whether cells have room for the number of runs with the harm.
    pub shows_run_counts: bool,
}

impl<'a> Grids<'a> {
    pub(crate) fn new(sweep: &'a SweepSummary, chosen: &'a Columns<'a>) -> Option<Grids<'a>> {
        Some(Grids { sweep, chosen, layout: chosen.grids.as_ref()?, is_narrow: false, shows_run_counts: true })
    }

    /// Returns the grids of each panel.
    pub(crate) fn panels(&self) -> Vec<Vec<Grid>> {
        self.layout.panels.iter().map(|panel| self.panel_grids(panel)).collect()
    }

    pub(crate) fn findings(&self) -> Findings {
        let mut findings = findings::for_grids(self.sweep, self.layout.is_complete());
        findings.harms.extend(findings::unsynced_sentence(self.sweep, self.chosen));
        findings
    }

    /// Returns the legend's phrases.
    pub(crate) fn legend(&self, level: DetailLevel) -> Vec<String> {
        let sweep = self.sweep;
        let outcomes: Vec<_> = sweep.outcomes.iter().filter(|outcome| outcome.covers_all_clients()).collect();
        let mut phrases = Vec::new();
        if self.has_short_titles() {
            phrases.push(self.title(self.layout.panels[0][0]));
        }
        if sweep.settings.iter().all(|setting| setting.runs > 1) {
            phrases.push("all seeds combined".into());
        }
        if let Some(runs) = self.first_intermittent_harm() {
            phrases.push(if self.shows_run_counts { runs.legend() } else { "*: only in some runs".into() });
        }
        if !self.layout.is_complete() {
            phrases.push("--details shows the other settings".into());
        }
        if self.is_unchanged_after_fault() {
            phrases.push(AFTER_UNCHANGED_NOTE.into());
        }
        phrases.extend(legend::during_note(&windows(&sweep.outcomes), sweep.setup.as_ref()));
        phrases.extend(legend::varying_load_note(sweep));
        if outcomes.iter().any(|outcome| outcome.failed > 0) {
            phrases.push(FAILURES_RANK_LAST.into());
        }
        phrases.extend(legend::missing_maximum_note(&sweep.outcomes, &outcomes));
        phrases.extend(peer_timeouts::note(&sweep.outcomes, &outcomes, |_, _| true));
        phrases.extend(legend::failing_updates_note(&outcomes));
        if level == DetailLevel::Full || !self.shows_p999() {
            phrases.extend(p999_hint(sweep, &sweep.outcomes, &QUORUM_OPS, PercentileBasis::All));
        }

        let mut kinds =
            self.layout.panels.iter().flat_map(|panel| self.panel_blocks(panel).concat()).map(|block| block.kind);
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

    fn shows_p999(&self) -> bool {
        self.chosen.measures.iter().any(|measure| matches!(measure, Measure::Tail(_, Stat::P999)))
    }

    fn first_intermittent_harm(&self) -> Option<AffectedRuns> {
        self.layout.panels.iter().find_map(|panel| {
            let mut blocks = self.panel_blocks(panel).into_iter().flatten();
            blocks.find_map(|block| panel.iter().find_map(|setting| self.harm(setting.setting, block)?.some_runs))
        })
    }

    /// Returns whether the only panel's title moves to the legend, to leave room for its cells.
    fn has_short_titles(&self) -> bool {
        self.is_narrow && self.layout.panels.len() == 1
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
        CLASSES.into_iter().any(|class| {
            let whole_run = samples_needed(Window::Whole, class);
            phases.iter().any(|phase| samples_needed(*phase, class) < whole_run)
        })
    }

    fn has_harm(&self, panel: &[&SettingSummary], block: Block) -> bool {
        panel
            .iter()
            .any(|setting| self.harm(setting.setting, block).is_some_and(|harm| harm.rate.magnitude() > Some(0.0)))
    }

    fn panel_grids(&self, panel: &[&'a SettingSummary]) -> Vec<Grid> {
        let block_rows = self.panel_blocks(panel);
        let mut grids = Vec::new();
        // The verdicts cover whole runs, so they do not go in the pre-fault grid.
        let verdict_row = block_rows.iter().position(|blocks| blocks[0].window != Window::Before).unwrap_or(0);
        for (index, row_blocks) in block_rows.iter().enumerate() {
            let mut block_lines =
                self.block_rows(panel, row_blocks[0], row_blocks[0].kind != HarmKind::LostWrites, index == verdict_row);
            let mut extras: Vec<_> =
                row_blocks[1..].iter().map(|block| self.block_rows(panel, *block, false, false)).collect();
            if !self.is_narrow {
                for extra in extras.drain(..) {
                    block_lines.iter_mut().zip(extra).for_each(|(row, extra)| row.extend_from_slice(&extra[1..]));
                }
            }
            grids.push(block_lines);
            grids.extend(extras);
        }
        grids
    }

    /// Returns the rows of one grid, including its heading and row labels.
    fn block_rows(&self, panel: &[&'a SettingSummary], block: Block, has_margins: bool, has_verdicts: bool) -> Grid {
        let by_r = settings_by_value(panel, self.layout.r);
        let by_w = settings_by_value(panel, self.layout.w);
        let title = self.title(panel[0]);
        let [reads, writes] = [true, false]
            .map(|is_read| if has_margins { self.margins(panel, is_read, block.window) } else { Vec::new() });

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
        let others = self.layout.axes_besides_quorums().into_iter();
        let values =
            others.filter_map(|axis| Some(format!(" {}={}", original_axis_name(axis), setting.values.get(axis)?)));
        setting.n_label() + &values.collect::<String>()
    }

    /// Returns the margins of reads or of writes that have a value in a window. The throughput of a closed loop depends
    /// on both R and W, so both sides have it.
    fn margins(&self, panel: &[&'a SettingSummary], is_read: bool, window: Window) -> Vec<Margin> {
        let mut margins = Vec::new();
        for &measure in &self.chosen.measures {
            let unit = match measure {
                Measure::Tail(class, _) if [GETS, OpClass::MultiGet].contains(&class) == is_read => " ms",
                Measure::Throughput => "",
                _ => continue,
            };
            let mut cells = vec![None; self.sweep.settings.len()];
            for outcome in panel.iter().filter_map(|setting| self.outcome(setting.setting, window)) {
                cells[outcome.setting] = Some(measure.cell(outcome));
            }
            // Failure rates alone would only repeat those of a lower percentile.
            let is_first = margins.is_empty() && cells.iter().flatten().any(|cell| cell.magnitude().is_some());
            if is_first || cells.iter().flatten().any(|cell| cell.value.is_ok()) {
                margins.push(Margin { name: measure.label(), unit, cells });
            }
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
