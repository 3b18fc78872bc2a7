//! What a person reads on a terminal when a run or a sweep is over.
//!
//! A text with styles; whoever prints it takes them out where they do not belong. It fits into the columns it is given.

mod answer;
mod cases;
mod harms;
mod nines;
mod numbers;
mod operations;
mod settings;
mod sweep;

use std::collections::BTreeSet;
use std::fmt::Write;

use comfy_table::{CellAlignment, Table, presets};

use crate::campaign::expect::Inspection;
use crate::campaign::play::{RunResult, step_name};
use crate::check::expectation::shown;
use crate::check::{Judgement, Verdict};
use crate::cluster::config::{Action, RunConfig};
use crate::cluster::outcome::StepResult;
use crate::measure::metrics::Unit;
use crate::measure::wording::{brief, counted, duration};
pub use nines::nines;
use numbers::facts;
use operations::operations;
pub use sweep::sweep;

pub(super) const BOLD: &str = "\u{1b}[1m";
pub(super) const DIM: &str = "\u{1b}[2m";
const RED: &str = "\u{1b}[31m";
const GREEN: &str = "\u{1b}[32m";
const YELLOW: &str = "\u{1b}[33m";
pub(super) const RESET: &str = "\u{1b}[0m";

/// The words of the page too.
const NOTHING_TESTED: &str = "the scenario has no expectations, so nothing was tested";

/// How much is shown.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Extent {
    /// What fits a screen.
    Answer,
    /// All settings, tables and reasons.
    Details,
}

impl Extent {
    /// How many items of a list are shown, if a screen has room for so many.
    fn of(self, on_a_screen: usize) -> usize {
        if self == Extent::Answer { on_a_screen } else { usize::MAX }
    }
}

/// What stands above the numbers.
#[derive(Clone, Copy, Debug)]
pub struct Title<'a> {
    /// Name of the scenario.
    pub name: &'a str,
    /// One line about it.
    pub about: &'a str,
    pub notices: &'a [String],
    /// Columns of the terminal.
    pub width: usize,
}

/// The columns that a text takes; styles take none.
fn columns(text: &str) -> usize {
    let mut pieces = text.split('\u{1b}');
    let first = pieces.next().map_or(0, |piece| piece.chars().count());
    first + pieces.filter_map(|piece| piece.split_once('m')).map(|(_, rest)| rest.chars().count()).sum::<usize>()
}

/// Breaks a text into lines of so many columns.
fn wrapped(text: &str, width: usize) -> Vec<String> {
    let mut lines: Vec<String> = vec![String::new()];
    let is_unit = |word: &&str| ["ms", "s", "min", "h", "%"].contains(&word.trim_end_matches([',', ';', ':', ')']));
    let mut words = text.split_whitespace().peekable();
    while let Some(word) = words.next() {
        // A unit stays with its number.
        let word = &words.next_if(is_unit).map_or(word.to_string(), |unit| format!("{word} {unit}"));
        let line = lines.last_mut().expect("there is a first");
        if !line.is_empty() && columns(line) + 1 + columns(word) > width {
            lines.push(word.to_string());
            continue;
        }
        if !line.is_empty() {
            line.push(' ');
        }
        line.push_str(word);
    }
    lines
}

/// Lines under each other: the first after what begins it, the others as far in.
pub(super) fn paragraph(out: &mut String, begins: &str, indent: usize, text: &str, width: usize, style: &str) {
    for (number, line) in wrapped(text, width.saturating_sub(indent)).iter().enumerate() {
        let left = if number == 0 { begins.to_string() } else { " ".repeat(indent) };
        let (on, off) = if style.is_empty() { ("", "") } else { (style, RESET) };
        let _ = writeln!(out, "{left}{on}{line}{off}");
    }
}

pub(super) fn table(header: &[String]) -> Table {
    let mut table = Table::new();
    table.load_preset(presets::NOTHING).set_header(header);
    table
}

/// The table as text; numbers stand on the right, the first columns on the left.
pub(super) fn align(table: &mut Table, left: usize) -> String {
    for column in table.column_iter_mut().skip(left) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table.lines().map(|line| format!(" {}\n", line.trim_end())).collect()
}

/// The settings of a sweep that is planned. A long list is cut.
pub fn plan(header: &[String], rows: &[Vec<String>]) -> String {
    const SHOWN: usize = 40;
    let mut shown = table(header);
    shown.add_rows(rows.iter().take(SHOWN));
    let more = rows.len().saturating_sub(SHOWN);
    let more = if more > 0 { format!("  and {} more\n", counted(more, "setting")) } else { String::new() };
    align(&mut shown, header.len()) + &more
}

pub(super) fn head(out: &mut String, title: &Title<'_>) {
    let _ = writeln!(out, "{BOLD}{}{RESET}", title.name);
    if !title.about.is_empty() {
        paragraph(out, "", 0, title.about, title.width, "");
    }
}

/// Notes one after the other; the first is behind `before`.
pub(super) fn notices<'a>(out: &mut String, before: &str, all: impl Iterator<Item = &'a String>, width: usize) {
    for (number, notice) in all.enumerate() {
        out.push_str(if number == 0 { before } else { "" });
        paragraph(out, &format!("  {YELLOW}note{RESET} "), 7, notice, width, DIM);
    }
}

/// One run.
///
/// # Panics
/// If the run did not keep its numbers.
pub fn run(
    title: &Title<'_>,
    config: &RunConfig,
    run: &RunResult,
    judgements: &[Judgement],
    properties: &[Inspection],
) -> String {
    let measured = run.measured.as_ref().expect("a run is shown with all its numbers");
    let mut out = String::new();
    head(&mut out, title);
    let sessions: u64 =
        config.groups.iter().map(|group| u64::from(group.sessions)).sum::<u64>() + config.scripted.len() as u64;
    let about = [
        counted(config.node_names.len(), "node"),
        counted(sessions, "session"),
        format!("{} of virtual time", duration(run.end.ended_at.as_ms())),
        counted(run.end.events, "event"),
        format!("seed {}", run.seed),
    ];
    paragraph(&mut out, "", 0, &about.join(", "), title.width, DIM);
    operations(&mut out, config, run, measured, title.width);
    facts(&mut out, config, run, measured, title.width);
    steps(&mut out, config, run, title.width);
    let own: Vec<&Judgement> = judgements.iter().filter(|judgement| judgement.setting == run.setting).collect();
    expectations(&mut out, &own, title.width);
    if own.is_empty() && run.end.steps.iter().all(|step| step.broken.is_none()) {
        let _ = writeln!(out, "\n  {DIM}{NOTHING_TESTED}{RESET}");
    }
    unasserted(&mut out, properties, title.width);
    notices(&mut out, "\n", title.notices.iter().chain(&run.end.notices), title.width);
    let _ = writeln!(out, "\n{DIM}digest {:032x}{RESET}", run.end.digest);
    out
}

/// `step p`; one without a name is called `step-3` already.
fn called(name: &str) -> String {
    if name.starts_with("step-") { name.to_string() } else { format!("step {name}") }
}

fn steps(out: &mut String, config: &RunConfig, run: &RunResult, width: usize) {
    let judged = run.end.steps.iter().filter_map(|step| Some((step_name(config, step.step), step.broken.as_ref()?)));
    let (held, broken): (Vec<_>, Vec<_>) = judged.partition(|(_, broken)| broken.is_empty());
    if !held.is_empty() || !broken.is_empty() {
        out.push('\n');
    }
    if !held.is_empty() {
        let names: Vec<&str> = held.iter().map(|(name, _)| name.as_str()).collect();
        let text = if let [one] = names[..] { called(one) } else { format!("steps {}", names.join(", ")) };
        paragraph(out, &format!("  {GREEN}✓{RESET} "), 4, &text, width, "");
    }
    for (name, broken) in broken {
        let text = format!("{}: {}", called(&name), broken.join("; "));
        paragraph(out, &format!("  {RED}✗{RESET} "), 4, &text, width, "");
    }
    let is_look = |step: &&StepResult| matches!(config.steps[step.step as usize].action, Action::Inspect(_));
    for step in run.end.steps.iter().filter(is_look).filter(|step| step.broken.is_none()) {
        let found = if step.values.is_empty() { "not found".into() } else { step.values.join(", ") };
        let text = format!("{}: {found}", called(&step_name(config, step.step)));
        paragraph(out, &format!("  {DIM}·{RESET} "), 4, &text, width, "");
    }
}

fn sign(verdict: Verdict) -> (&'static str, &'static str) {
    match verdict {
        Verdict::Held => (GREEN, "✓"),
        Verdict::Broken => (RED, "✗"),
        Verdict::NotJudged => (YELLOW, "?"),
    }
}

/// An expectation, and what came of it.
fn said(judgement: &Judgement) -> (String, String) {
    let Judgement { text, because, verdict, .. } = judgement;
    match (verdict, text.strip_suffix(" holds"), text.strip_suffix(" breaks")) {
        (Verdict::Broken, Some(name), _) => {
            // Of one property the reason is `NAME was violated once: EXAMPLE`.
            match because.strip_prefix(&format!("{name} was ")).and_then(|rest| rest.split_once(": ")) {
                Some((how_often, example)) => (format!("{name}: {how_often}"), example.into()),
                None => (format!("{name}: violated"), because.clone()),
            }
        }
        (Verdict::Broken, _, Some(name)) => (format!("{name}: expected a violation"), because.clone()),
        (Verdict::Held, Some("all properties"), _) => ("all properties hold".into(), String::new()),
        (Verdict::Held, _, Some(name)) => (format!("{name}: violated, as expected"), String::new()),
        (Verdict::Held, ..) => {
            (text.clone(), judgement.value.map_or(String::new(), |value| seen(value, judgement.unit)))
        }
        (Verdict::Broken, ..) => (text.clone(), because.clone()),
        (Verdict::NotJudged, ..) => (text.clone(), format!("inconclusive: {because}")),
    }
}

fn seen(value: f64, unit: Unit) -> String {
    match unit {
        Unit::Ms if value.is_finite() => duration(value),
        Unit::Count => brief(value),
        _ => shown(value, unit),
    }
}

/// One line an expectation: sign, text, and what came out, under each other where they fit.
fn expectations(out: &mut String, judgements: &[&Judgement], width: usize) {
    if judgements.is_empty() {
        return;
    }
    out.push('\n');
    let length = |judgement: &&Judgement| said(judgement).0.chars().count();
    // Where the longest text leaves no room for what came out, that goes to a line of its own.
    let column = judgements.iter().map(length).filter(|length| *length <= width / 2 + 4).max().unwrap_or(0);
    let mut shown = BTreeSet::new();
    for judgement in judgements {
        let (color, sign) = sign(judgement.verdict);
        let (text, outcome) = said(judgement);
        // Who expects a thing twice hears of it once.
        if !shown.insert((text.clone(), outcome.clone())) {
            continue;
        }
        let fits = length(judgement) <= column && 4 + column + 2 + outcome.chars().count() <= width;
        let begins = format!("  {color}{sign}{RESET} ");
        if fits {
            let line = format!("{begins}{text:<column$}  {outcome}");
            let _ = writeln!(out, "{}", line.trim_end());
        } else {
            paragraph(out, &begins, 4, &text, width, "");
            if !outcome.is_empty() {
                paragraph(out, &" ".repeat(6), 6, &outcome, width, "");
            }
        }
    }
}

/// How many properties that nobody asserts were violated, by name.
fn unasserted(out: &mut String, properties: &[Inspection], width: usize) {
    let all = properties.iter().filter(|looked| looked.not_asserted.is_some()).count();
    let violated: Vec<&str> = properties
        .iter()
        .filter(|looked| looked.is_violated_unasserted())
        .map(|looked| looked.property.name())
        .collect();
    if !violated.is_empty() {
        let text = format!("violated, but not asserted ({} of {all}): {}", violated.len(), violated.join(", "));
        paragraph(out, &format!("  {DIM}·{RESET} "), 4, &text, width, DIM);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_texts_are_broken_between_words() {
        assert_eq!(wrapped("one two three", 7), ["one two", "three"]);
        assert_eq!(wrapped("after 9.36 s, then", 10), ["after", "9.36 s,", "then"]);
        let mut out = String::new();
        paragraph(&mut out, "- ", 2, "one two three", 9, "");
        assert_eq!(out, "- one two\n  three\n");
    }
}
