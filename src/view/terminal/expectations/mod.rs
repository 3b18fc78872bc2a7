//! Renders the expectations of a run or sweep, with values and targets in columns.

mod passed;
mod rows;

use std::collections::BTreeMap;
use std::fmt::Write;

use super::opening::{only_property_of_run, only_property_of_sweep};
use super::{DIM, RESET, Verbosity, columns, paragraph, sign};
use crate::campaign::Status;
use crate::campaign::advice::answer::{Answer, Fit};
use crate::campaign::runs::notices::kind::HasNotices;
use crate::campaign::statistics::estimate::SEEDS_MIN;
use crate::campaign::verdicts::ruling::Decision;
use crate::check::Verdict;
use crate::check::expectation::Query;
use crate::measure::humanize::pluralize;
use crate::results::summary::expectation_kind::{ExpectationKind, ExpectationSubject};
use crate::results::summary::{ExpectationOfRun, ExpectationOfSweep, SummaryOfRun, SummaryOfSweep, Value};
use crate::view::form::selection::SETTINGS_ON_A_SCREEN;
use passed::{Shown, can_fail};
use rows::ExpectationRow;

/// If an expectation has more rows than this, the short output shows only the first and the last.
const ROWS_MAX: usize = 4;
/// The maximum number of settings whose reasons appear in the short output.
const REASONS_MAX: usize = 3;

/// Writes a run's expectations. `queries` are the metrics already displayed.
pub(super) fn of_run(out: &mut String, run: &SummaryOfRun, queries: &[Query], verbosity: Verbosity, width: usize) {
    let displayed = Shown { queries, is_declared: run.has_show && !run.columns.is_empty() };
    let notices = run.typed_notices();
    let mut entries = Vec::new();
    let mut unguaranteed = Vec::new();
    for expectation in &run.expect {
        let ExpectationOfRun { subject, words, value, .. } = expectation;
        let can_fail =
            asserted(subject.as_ref()).and_then(|name| Some((name, can_fail(name, &run.guarantees, &notices)?)));
        let has_passed = expectation.held == Verdict::Held && expectation.decision != Some(Decision::NotTested);
        if has_passed
            && verbosity == Verbosity::Answer
            && displayed.covers(subject.as_ref(), words.as_ref(), value.and_then(Value::number))
        {
            unguaranteed.extend(can_fail.map(|(name, _)| (name, 1)));
            continue;
        }
        let (row, reason) = rows::of_run(expectation, run);
        let mut details = String::new();
        if !reason.is_empty() {
            paragraph(&mut details, &" ".repeat(6), 6, &reason, width, "");
        }
        if let Some((_, explanation)) = can_fail
            && expectation.held == Verdict::Broken
        {
            paragraph(&mut details, &" ".repeat(6), 6, &explanation, width, DIM);
        }
        // An expectation that is given twice is shown once.
        let entry = (row, details);
        if !entries.contains(&entry) {
            entries.push(entry);
        }
    }
    entries.sort_by_key(|(row, _)| std::cmp::Reverse(row.verdict));
    if only_property_of_run(run).is_none() {
        entries.extend(not_violated(&unguaranteed));
    }
    write(out, &entries, width);
}

/// Returns the property that an expectation asserts.
fn asserted(subject: Option<&ExpectationSubject>) -> Option<&str> {
    if let ExpectationKind::Holds(name) = ExpectationKind::from_subject(subject) { Some(name) } else { None }
}

/// Builds the row for properties that passed without a guarantee, given each one's run count.
fn not_violated(properties: &[(&str, usize)]) -> Option<(ExpectationRow, String)> {
    let names: Vec<_> = properties.iter().map(|(name, _)| *name).collect();
    let runs = properties.iter().map(|(_, runs)| *runs).min()?;
    let subject = format!("{}: not violated in {}", names.join(", "), pluralize(runs, "run"));
    Some((
        ExpectationRow { verdict: Verdict::Held, subject, measured: String::new(), target: String::new() },
        String::new(),
    ))
}

/// Writes a sweep's expectations. `queries` are the metrics already displayed.
pub(super) fn of_sweep(
    out: &mut String,
    sweep: &SummaryOfSweep,
    queries: &[Query],
    verbosity: Verbosity,
    width: usize,
) {
    let displayed = Shown { queries, is_declared: super::settings::has_own_table(sweep) };
    let notices = sweep.typed_notices();
    let mut entries = Vec::new();
    let mut omitted_count = 0;
    let mut visible = Vec::new();
    let mut unguaranteed = Vec::new();
    for verdicts in sweep.expect.chunk_by(|a, b| a.expectation == b.expectation) {
        let violated = verdicts
            .iter()
            .find(|verdict| verdict.held == Verdict::Broken)
            .and_then(|verdict| sweep.settings.get(verdict.setting));
        let guarantees = violated.map_or(&[][..], |setting| &setting.guarantees);
        let can_fail =
            asserted(verdicts[0].subject.as_ref()).and_then(|name| Some((name, can_fail(name, guarantees, &notices)?)));
        let is_covered = |verdict: &ExpectationOfSweep| {
            verdict.held == Verdict::Held
                && verdict.decision != Some(Decision::NotTested)
                && displayed.covers(verdict.subject.as_ref(), verdict.words.as_ref(), verdict.value.number())
        };
        if verbosity == Verbosity::Answer && verdicts.iter().all(is_covered) {
            let runs = verdicts
                .iter()
                .filter_map(|verdict| sweep.settings.get(verdict.setting))
                .map(|setting| setting.runs)
                .sum();
            unguaranteed.extend(can_fail.map(|(name, _)| (name, runs)));
            continue;
        }
        if verbosity == Verbosity::Answer && repeats_table(verdicts, sweep) {
            continue;
        }
        visible.extend(verdicts);
        let mut rows = rows::of_sweep(verdicts, sweep);
        rows.sort_by_key(|row| std::cmp::Reverse(row.verdict));
        if rows.len() > verbosity.item_limit(ROWS_MAX) {
            omitted_count += rows.drain(1..rows.len() - 1).count();
        }
        entries.extend(rows.into_iter().map(|row| (row, String::new())));
        if let Some((_, details)) = entries.last_mut() {
            reasons(details, verdicts, sweep, verbosity, width);
            if let Some((_, explanation)) = &violated.and(can_fail) {
                paragraph(details, &" ".repeat(6), 6, explanation, width, DIM);
            }
        }
    }
    if sweep.answer.is_some() && !entries.is_empty() {
        let _ = writeln!(out, "  {DIM}each run:{RESET}");
    }
    if only_property_of_sweep(sweep).is_none() {
        entries.extend(not_violated(&unguaranteed));
    }
    write(out, &entries, width);
    legend(out, &visible, sweep.seeds.len(), omitted_count, width);
}

/// Returns whether a bound's per-run verdicts add nothing to the symbols in the settings table.
fn repeats_table(verdicts: &[ExpectationOfSweep], sweep: &SummaryOfSweep) -> bool {
    if sweep.has_cases() || !(2..=SETTINGS_ON_A_SCREEN).contains(&sweep.settings.len()) {
        return false;
    }
    let fits = fits(sweep.answer.as_ref(), verdicts[0].expectation);
    verdicts.iter().all(|verdict| {
        let Some(&(fit, violated_runs, seeds)) = fits.get(&verdict.setting) else { return false };
        match verdict.held {
            Verdict::Held => fit != Fit::Fails,
            // The table may show a median within the bound, which does not explain its symbol.
            Verdict::Broken if violated_runs < seeds => false,
            // With so few seeds, the table shows the per-run verdict.
            Verdict::Broken => fit == Fit::Fails || fit == Fit::Undecided && seeds < SEEDS_MIN,
            // Otherwise the reason explains the exit status.
            Verdict::NotJudged => fit != Fit::Meets && sweep.status == Status::Violated,
        }
    })
}

/// Writes the legend for the values of these expectations.
fn legend(out: &mut String, visible: &[&ExpectationOfSweep], seeds: usize, omitted_count: usize, width: usize) {
    let has_ranges = visible.iter().any(|verdict| verdict.seeds_range.first() != verdict.seeds_range.last());
    let mut notes = Vec::new();
    if has_ranges {
        notes.push("min–max of the seeds".into());
    } else if seeds > 1 && visible.iter().any(|verdict| shows_a_median(verdict)) {
        notes.push("median of the seeds".into());
    }
    if omitted_count > 0 {
        notes.push(format!("{} with --details", pluralize(omitted_count, "more row")));
    }
    if !notes.is_empty() {
        paragraph(out, "  ", 2, &notes.join("; "), width, DIM);
    }
}

fn shows_a_median(verdict: &ExpectationOfSweep) -> bool {
    verdict.held == Verdict::Held
        && verdict.seeds_range.is_empty()
        && verdict.value.number().is_some_and(|value| value != 0.0)
        && verdict.subject.as_ref().is_some_and(|subject| !subject.is_of_mean)
}

/// Writes each row with the lines below it. Subjects that are too long are not aligned with the columns.
fn write(out: &mut String, entries: &[(ExpectationRow, String)], width: usize) {
    let has_numbers = |row: &&ExpectationRow| !row.measured.is_empty() || !row.target.is_empty();
    let rows = || entries.iter().map(|(row, _)| row).filter(has_numbers);
    let value_width = rows().map(|row| columns(&row.measured)).max().unwrap_or(0);
    let fixed_width = 8 + value_width + rows().map(|row| columns(&row.target)).max().unwrap_or(0);
    let subject_column = rows()
        .map(|row| columns(&row.subject))
        .filter(|subject_width| subject_width + fixed_width <= width)
        .max()
        .unwrap_or(0);
    for (row @ ExpectationRow { verdict, subject, measured, target }, details) in entries {
        let (color, symbol) = sign(*verdict);
        let prefix = format!("  {color}{symbol}{RESET} ");
        let measured_width = value_width.saturating_sub(columns(subject).saturating_sub(subject_column));
        let line = format!("{prefix}{subject:<subject_column$}  {measured:>measured_width$}  {target}");
        if columns(line.trim_end()) <= width {
            let _ = writeln!(out, "{}", line.trim_end());
        } else {
            paragraph(out, &prefix, 4, subject, width, "");
            if has_numbers(&row) {
                paragraph(out, &" ".repeat(6), 6, format!("{measured}, {target}").trim_matches([',', ' ']), width, "");
            }
        }
        out.push_str(details);
    }
}

/// Writes why settings did not pass an expectation, and where the pooled verdict differs.
fn reasons(
    out: &mut String,
    verdicts: &[ExpectationOfSweep],
    sweep: &SummaryOfSweep,
    verbosity: Verbosity,
    width: usize,
) {
    // A reason that all settings share is printed once.
    if verdicts.iter().all(|verdict| verdict.held != Verdict::Held && verdict.because == verdicts[0].because) {
        if !verdicts[0].short_reason.as_ref().is_some_and(String::is_empty) {
            paragraph(out, &" ".repeat(6), 6, &reason_with_seed(&verdicts[0], sweep), width, DIM);
        }
        return;
    }
    let fits = fits(sweep.answer.as_ref(), verdicts[0].expectation);
    let mut reasons = Vec::new();
    for verdict in verdicts {
        let reason = match (verdict.held, fits.get(&verdict.setting)) {
            (Verdict::Broken, Some((Fit::Meets, violated @ 1.., runs))) => {
                format!("met when pooled, but violated in {violated} of {runs} runs")
            }
            (Verdict::Held, Some((Fit::Fails, ..))) => "passes, but is violated when pooled".into(),
            // The recommendation has already given the reason.
            (Verdict::Held, _) | (Verdict::Broken, Some((Fit::Fails, ..))) => continue,
            _ => reason_with_seed(verdict, sweep),
        };
        reasons.push((verdict, reason));
    }

    for (verdict, reason) in reasons.iter().take(verbosity.item_limit(REASONS_MAX)) {
        let (color, symbol) = sign(verdict.held);
        let text = format!("{}: {reason}", sweep.name_of(verdict.setting));
        paragraph(out, &format!("      {color}{symbol}{RESET} "), 8, &text, width, "");
    }
    if let omitted_count @ 1.. = reasons.len().saturating_sub(verbosity.item_limit(REASONS_MAX)) {
        let _ = writeln!(out, "      {DIM}and {}{RESET}", pluralize(omitted_count, "more setting"));
    }
}

/// Formats a reason. A property's reason describes a single run, so it is prefixed with the seed.
fn reason_with_seed(verdict: &ExpectationOfSweep, sweep: &SummaryOfSweep) -> String {
    // The line above already names the property.
    let text = verdict.short_reason.as_deref().filter(|reason| !reason.is_empty()).unwrap_or(&verdict.because);
    match verdict.seed {
        Some(seed) if sweep.seeds.len() > 1 && verdict.value.number().is_none() => format!("seed {seed}: {text}"),
        _ => text.into(),
    }
}

/// Maps each setting to its verdict on an expectation's metric bounds, and its violating and total run counts.
fn fits(answer: Option<&Answer>, expectation: usize) -> BTreeMap<usize, (Fit, usize, usize)> {
    let Some(answer) = answer else { return BTreeMap::new() };
    let fits = answer.settings.iter().filter_map(|setting| {
        let bounds = answer.bounds.iter().zip(&setting.bounds);
        let bounds = bounds.filter(|(bound, _)| bound.expectation == expectation && bound.metric.is_some());
        let (fit, violated) = bounds.map(|(_, verdict)| (verdict.fit, verdict.violated_runs)).max()?;
        Some((setting.setting, (fit, violated, setting.seeds)))
    });
    fits.collect()
}
