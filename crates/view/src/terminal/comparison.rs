//! Renders a comparison: the verdict, the changed rows, and the commands that replay the worst runs.

use super::verdict_symbol;
use dynamo_sim_campaign::StatusExt;
use std::fmt::Write;

use dynamo_sim_campaign::Status;
use dynamo_sim_compare::{ChangeVerdict, ComparisonReport};
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_data::text::escape_control_chars;

use super::{BOLD, DIM, GREEN, RED, RESET, Verbosity, YELLOW, display_width, write_notices, write_paragraph};
use crate::comparison::{change_cells, comparison_heading, comparison_verdict, partition_rows, replay_commands};

const ROWS_MAX: usize = 8;
const NOTES_MAX: usize = 3;
/// If a row leaves fewer than this many columns for its verdict, the verdict goes on a line of its own.
const VERDICT_WIDTH_MIN: usize = 20;

/// Renders a comparison `width` columns wide.
pub fn render_comparison(changes: &ComparisonReport, verbosity: Verbosity, width: usize) -> String {
    let mut out = String::new();
    let (color, symbol) = verdict_symbol(changes.status().verdict());
    write_paragraph(
        &mut out,
        &format!("{color}{symbol}{RESET} "),
        2,
        &escape_control_chars(&comparison_verdict(changes)),
        width,
        BOLD,
    );
    write_paragraph(&mut out, "  ", 2, &comparison_heading(changes, verbosity.item_limit(3)), width, "");
    let (mut visible, unchanged) = partition_rows(changes);
    let omitted_suffix = if visible.len() > ROWS_MAX { "" } else { ", with no observed change" };
    let row_count = visible.len() + unchanged.len();
    if row_count <= verbosity.item_limit(ROWS_MAX) {
        visible.extend(unchanged);
    }
    visible.truncate(verbosity.item_limit(ROWS_MAX));
    let header = if !visible.is_empty() { Some((["", "old", "new", ""].map(String::from), "")) } else { None };
    let rows = visible
        .iter()
        .map(|row| (change_cells(row).map(|cell| escape_control_chars(&cell).into()), verdict_style(row.verdict)));
    let rows: Vec<([String; 4], &str)> = header.into_iter().chain(rows).collect();
    let [name_width, old_width, new_width] =
        [0, 1, 2].map(|index| rows.iter().map(|(row, _)| display_width(&row[index])).max().unwrap_or(0));
    for ([name, old, new, verdict], style) in &rows {
        let line = format!("  {name:name_width$}  {old:old_width$}  {new:new_width$}  ");
        match display_width(&line) {
            _ if verdict.is_empty() => _ = writeln!(out, "{}", line.trim_end()),
            used if used + VERDICT_WIDTH_MIN <= width => write_paragraph(&mut out, &line, used, verdict, width, style),
            _ => write_paragraph(&mut out, &format!("{}\n      ", line.trim_end()), 6, verdict, width, style),
        }
    }
    if let omitted_count @ 1.. = row_count - visible.len() {
        let noun = if visible.is_empty() { "row" } else { "more row" };
        let _ = writeln!(out, "  {DIM}--details shows {}{omitted_suffix}{RESET}", pluralize(omitted_count, noun));
    }
    out.push('\n');
    if changes.status() != Status::Violated || verbosity == Verbosity::Details {
        changes.caveat().inspect(|text| write_paragraph(&mut out, "  ", 2, text, width, ""));
    }
    super::write_omissions(&mut out, &changes.left_out, width);
    write_notices(&mut out, "", changes.notes.iter().take(verbosity.item_limit(NOTES_MAX)), width);
    if let omitted_count @ 1.. = changes.notes.len().saturating_sub(verbosity.item_limit(NOTES_MAX)) {
        let _ = writeln!(out, "  {DIM}--details shows {}{RESET}", pluralize(omitted_count, "more note"));
    }
    replay_commands(&visible).take(verbosity.item_limit(1)).for_each(|command| _ = writeln!(out, "Repeat: {command}"));
    out.trim_end().to_string() + "\n"
}

fn verdict_style(verdict: ChangeVerdict) -> &'static str {
    match verdict {
        ChangeVerdict::Worse => RED,
        ChangeVerdict::Undecided | ChangeVerdict::TooRare => YELLOW,
        ChangeVerdict::Better => GREEN,
        ChangeVerdict::NoChangeSeen | ChangeVerdict::Identical => DIM,
        _ => "",
    }
}
