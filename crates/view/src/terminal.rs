//! The terminal output of a finished run or sweep.
//!
//! The text fits a given width and contains ANSI styles, which the caller strips if the output is not a terminal.

mod cases;
mod comparison;
mod expectations;
mod facts;
mod grid;
mod harms;
mod header;
mod metric_tables;
mod nines;
mod notes;
mod recommendation;
mod reproduction;
mod run;
mod script;
mod sheet;
mod sweep;
mod tail;
mod topic;

use std::fmt::Write;

use comfy_table::{CellAlignment, Table, presets};
pub use comparison::render_comparison;
use dynamo_sim_campaign::verdicts::Omission;
use dynamo_sim_core::check::Verdict;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_data::text::escape_control_chars;
use dynamo_sim_results::summary::ScriptLine;
pub use nines::render_nines;
pub use reproduction::{Replays, Reproduction};
pub(super) use run::render_run_outcomes;
pub use run::{render_replay_verdict, render_run};
pub use sweep::render_sweep;
pub(super) use sweep::render_sweep_outcomes;
use textwrap::core::display_width;
pub use topic::TopicView;

use super::wrap::wrap_words;

pub const BOLD: &str = "\u{1b}[1m";
pub(super) const DIM: &str = "\u{1b}[2m";
const RED: &str = "\u{1b}[31m";
const GREEN: &str = "\u{1b}[32m";
const YELLOW: &str = "\u{1b}[33m";
pub const RESET: &str = "\u{1b}[0m";

/// A placeholder for a space at which a line must not be wrapped. It is one column wide, and not whitespace.
const NO_BREAK_SPACE: &str = "\u{e000}";

/// The remark for a scenario without expectations.
const NOTHING_TESTED: &str = "the scenario has no expectations, so nothing was tested";

/// The amount of detail in the output.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verbosity {
    /// Only as much as fits on one screen.
    Summary,
    /// All settings, tables and reasons.
    Details,
}

impl Verbosity {
    /// Returns the number of list items to show: `summary_limit` for the summary, and no limit for the details.
    fn item_limit(self, summary_limit: usize) -> usize {
        if self == Verbosity::Summary { summary_limit } else { usize::MAX }
    }
}

/// The heading of the output, and the width of the terminal.
#[derive(Clone, Copy, Debug)]
pub struct Title<'a> {
    /// The name of the scenario.
    pub name: &'a str,
    /// A one-line description of the scenario.
    pub about: &'a str,
    pub notices: &'a [String],
    /// The terminal width in columns.
    pub width: usize,
}

/// Returns the spaces that pad `text` to `width` columns. `format!` pads by characters, but some take two columns.
fn padding(text: &str, width: usize) -> String {
    " ".repeat(width.saturating_sub(display_width(text)))
}

/// Wraps `text` into lines of at most `width` columns.
fn wrap_text(text: &str, width: usize) -> Vec<String> {
    let is_unit = |word: &&str| ["ms", "s", "min", "h", "%"].contains(&word.trim_end_matches([',', ';', ':', ')']));
    let mut words = text.split_whitespace().peekable();
    let mut unbroken = Vec::new();
    while let Some(word) = words.next() {
        // A unit stays with its number.
        unbroken.push(words.next_if(is_unit).map_or(word.to_string(), |unit| format!("{word} {unit}")));
    }
    wrap_words(&unbroken.iter().map(String::as_str).collect::<Vec<_>>(), [width; 2])
}

/// Writes a wrapped paragraph. The first line starts with `prefix`, and the others are indented by `indent`.
pub fn write_paragraph(out: &mut String, prefix: &str, indent: usize, text: &str, width: usize, style: &str) {
    for (index, line) in wrap_text(text, width.saturating_sub(indent)).iter().enumerate() {
        let margin = if index == 0 { prefix.to_string() } else { " ".repeat(indent) };
        let (on, off) = if style.is_empty() { ("", "") } else { (style, RESET) };
        let _ = writeln!(out, "{margin}{on}{line}{off}");
    }
}

pub(super) fn new_table(header: &[String]) -> Table {
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_header(header);
    table
}

/// Renders a table with its first `left_columns` columns left-aligned and the others right-aligned.
pub(super) fn render_table(table: &mut Table, left_columns: usize) -> String {
    for column in table.column_iter_mut().skip(left_columns) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table.lines().map(|line| format!(" {}\n", line.trim_end())).collect()
}

/// Formats the settings of a planned sweep as a table, truncated if it is long.
pub fn plan_table(header: &[String], rows: &[Vec<String>]) -> String {
    const SHOWN: usize = 40;
    let mut shown = new_table(header);
    shown.add_rows(rows.iter().take(SHOWN));
    let more = rows.len().saturating_sub(SHOWN);
    let more = if more > 0 { format!("  and {} more\n", pluralize(more, "setting")) } else { String::new() };
    render_table(&mut shown, header.len()) + &more
}

pub(super) fn write_title(out: &mut String, title: &Title<'_>) {
    let _ = writeln!(out, "{BOLD}{}{RESET}", title.name);
    if !title.about.is_empty() {
        write_paragraph(out, "", 0, title.about, title.width, "");
    }
}

/// Writes one paragraph per notice, with `prefix` before the first.
pub(super) fn write_notices<'a>(
    out: &mut String,
    prefix: &str,
    notices: impl Iterator<Item = &'a String>,
    width: usize,
) {
    for (index, notice) in notices.enumerate() {
        if index == 0 {
            out.push_str(prefix);
        }
        write_paragraph(out, &format!("  {YELLOW}note{RESET} "), 7, notice, width, DIM);
    }
}

/// Returns the label of a step: `step p` if it is named, otherwise its action, or failing that its script index.
fn step_label(name: &str, script: &[ScriptLine]) -> String {
    let Some(number) = name.strip_prefix("step-") else { return format!("step {name}") };
    script.iter().find(|line| line.step == name).map_or_else(|| format!("script.{number}"), |line| line.action.clone())
}

/// Removes the leading, trailing and repeated blank lines that omitted sections leave behind.
fn collapse_blank_lines(text: &str) -> String {
    let mut lines: Vec<_> = text.trim_matches('\n').lines().collect();
    lines.dedup_by(|next, last| next.is_empty() && last.is_empty());
    lines.iter().map(|line| format!("{line}\n")).collect()
}

fn strip_styles(text: &str) -> String {
    [BOLD, DIM, RED, GREEN, YELLOW, RESET].iter().fold(text.into(), |text, style| text.replace(style, ""))
}

/// Returns the colour and the symbol of a verdict.
fn verdict_symbol(verdict: Verdict) -> (&'static str, &'static str) {
    match verdict {
        Verdict::Held => (GREEN, "✓"),
        Verdict::Broken => (RED, "✗"),
        Verdict::NotJudged => (YELLOW, "?"),
    }
}

/// Writes warnings about the requested checks that have no verdict.
pub fn write_omissions(out: &mut String, omissions: &[Omission], width: usize) {
    let (unexcused, excused) = super::omissions::describe_omissions_by_effect(omissions);
    for text in &unexcused {
        write_paragraph(out, &format!("  {YELLOW}!{RESET} "), 4, &escape_control_chars(text), width, "");
    }
    for text in &excused {
        write_paragraph(out, &format!("  {YELLOW}note{RESET} "), 7, &escape_control_chars(text), width, "");
    }
}
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wraps_at_word_boundaries() {
        assert_eq!(wrap_text("one two three", 7), ["one two", "three"]);
        assert_eq!(wrap_text("after 9.36 s, then", 10), ["after", "9.36 s,", "then"]);
        let mut out = String::new();
        write_paragraph(&mut out, "- ", 2, "one two three", 9, "");
        assert_eq!(out, "- one two\n  three\n");
    }
}
