//! Fits the grids of a sweep over R and W to the width of the terminal.

use dynamo_sim_results::summary::{AxisSummary, SettingSummary, SkippedSetting, SweepSummary};

use super::{display_width, new_table, render_table};
use crate::columns::GridLayout;
use crate::outcome_tables::grids::{Grid, Grids};

/// Returns the richest form of `grids` that fits, or `None` if they need a table instead.
pub(super) fn fit(grids: Grids<'_>, width: usize) -> Option<Grids<'_>> {
    let mut narrow = grids;
    narrow.is_narrow = true;
    let mut terse = narrow;
    terse.shows_run_counts = false;
    [grids, narrow, terse].into_iter().find(|form| render(form).lines().all(|line| display_width(line) <= width))
}

/// Renders all grids, without styles.
pub(super) fn render(grids: &Grids<'_>) -> String {
    grids.panels().iter().map(|panel| render_panel(panel)).collect::<Vec<_>>().join("\n")
}

fn render_panel(grids: &[Grid]) -> String {
    let mut rows = grids.concat();
    let longest = rows.iter().map(Vec::len).max().unwrap_or(0);
    rows[0].resize(longest, String::new());
    let text = render_table(new_table(&rows[0]).add_rows(&rows[1..]), 1);
    text.lines().map(|line| line.trim_end().to_string() + "\n").collect()
}

/// Returns whether a combination was skipped because its R or W exceeds N.
pub(super) fn exceeds_n(sweep: &SweepSummary, layout: &GridLayout<'_>, skipped: &SkippedSetting) -> bool {
    let count = |axis: &AxisSummary| skipped.values.get(&axis.name)?.parse::<u32>().ok();
    let is_neighbor = |setting: &&SettingSummary| {
        layout.panel_axes().all(|axis| setting.values.get(axis) == skipped.values.get(axis))
    };
    let neighbor = sweep.settings.iter().find(is_neighbor);
    neighbor.is_some_and(|setting| count(layout.r).max(count(layout.w)) > Some(setting.n.into()))
}
