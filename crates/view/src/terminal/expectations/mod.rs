//! Renders the expectations of a run or sweep, with values and targets in columns.

mod passed;
mod rows;

use std::collections::BTreeMap;
use std::fmt::Write;

use dynamo_sim_campaign::Status;
use dynamo_sim_campaign::advice::{Answer, Fit};
use dynamo_sim_campaign::harms::{CLIENT_VISIBLE, PropertyGuarantee};
use dynamo_sim_campaign::statistics::MIN_SEEDS;
use dynamo_sim_campaign::verdicts::Decision;
use dynamo_sim_core::check::{Query, Verdict};
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_results::summary::{
    ExpectationKind, ExpectationSubject, RunExpectation, SingleRunSummary, SweepExpectation, SweepSummary, Value,
};
use passed::{DisplayedMetrics, unguaranteed_note};
use rows::ExpectationRow;

use super::header::{sole_run_property, sole_sweep_property};
use super::{DIM, RESET, Verbosity, display_width, verdict_symbol, write_paragraph};
use crate::outcome_tables::selection::MAX_SHOWN_SETTINGS;

/// If an expectation has more rows than this, the short output shows only the first and the last.
const ROWS_MAX: usize = 4;
/// The maximum number of settings whose reasons appear in the short output.
const REASONS_MAX: usize = 3;

/// Writes a run's expectations. `queries` are the metrics already displayed.
pub(super) fn write_for_run(
    out: &mut String,
    run: &SingleRunSummary,
    queries: &[Query],
    verbosity: Verbosity,
    width: usize,
) {
    let displayed = DisplayedMetrics { queries, is_declared: run.has_show && !run.columns.is_empty() };
    let notices = run.typed_notices();
    let mut entries = Vec::new();
    let mut unguaranteed = Vec::new();
    for expectation in &run.expect {
        let RunExpectation { subject, words, value, .. } = expectation;
        let can_fail = asserted_property(subject.as_ref())
            .and_then(|name| Some((name, unguaranteed_note(name, &run.guarantees, &notices)?)));
        let has_passed = expectation.held == Verdict::Held && expectation.decision != Some(Decision::NotTested);
        if has_passed
            && verbosity == Verbosity::Summary
            && displayed.covers(subject.as_ref(), words.as_ref(), value.and_then(Value::as_f64))
        {
            unguaranteed.extend(can_fail.map(|(name, _)| (name, 1)));
            continue;
        }
        let (row, reason) = rows::run_row(expectation, run);
        let mut details = String::new();
        if !reason.is_empty() {
            write_paragraph(&mut details, &" ".repeat(6), 6, &reason, width, "");
        }

        if let Some((_, explanation)) = can_fail
            && expectation.held == Verdict::Broken
        {
            write_paragraph(&mut details, &" ".repeat(6), 6, &explanation, width, DIM);
        }
        // An expectation that is given twice is shown once.
        let entry = (row, details);
        if !entries.contains(&entry) {
            entries.push(entry);
        }
    }
    entries.sort_by_key(|(row, _)| std::cmp::Reverse(row.verdict));
    if sole_run_property(run).is_none() {
        entries.extend(not_violated_row(&unguaranteed));
    }
    write_rows(out, &entries, width);
}

/// Says which client-visible properties a pass of `"all"` does not cover. `guarantees` has a list for each setting.
fn write_unasserted(
    out: &mut String,
    subject: Option<&ExpectationSubject>,
    guarantees: &[&[PropertyGuarantee]],
    width: usize,
) {
    if !matches!(ExpectationKind::from_subject(subject), ExpectationKind::ALL_HOLD) {
        return;
    }
    let mut names = Vec::new();
    for property in CLIENT_VISIBLE {
        let is_unasserted =
            |guarantee: &PropertyGuarantee| guarantee.property == property.name() && !guarantee.is_asserted();
        match guarantees.iter().filter(|setting| setting.iter().any(is_unasserted)).count() {
            0 => {}
            count if count == guarantees.len() => names.push(property.name().to_string()),
            count => names.push(format!("{} (in {})", property.name(), pluralize(count, "setting"))),
        }
    }
    if !names.is_empty() {
        write_paragraph(out, &" ".repeat(6), 6, &format!("not asserted: {}", names.join(", ")), width, DIM);
    }
}

/// Returns the property that an expectation asserts.
fn asserted_property(subject: Option<&ExpectationSubject>) -> Option<&str> {
    if let ExpectationKind::Holds(name) = ExpectationKind::from_subject(subject) { Some(name) } else { None }
}

/// Builds the row for properties that passed without a guarantee, given each one's run count.
fn not_violated_row(properties: &[(&str, usize)]) -> Option<(ExpectationRow, String)> {
    let names: Vec<_> = properties.iter().map(|(name, _)| *name).collect();
    let runs = properties.iter().map(|(_, runs)| *runs).min()?;
    let subject = format!("{}: not violated in {}", names.join(", "), pluralize(runs, "run"));
    Some((
        ExpectationRow { verdict: Verdict::Held, subject, measured: String::new(), target: String::new() },
        String::new(),
    ))
}

/// Writes a sweep's expectations. `queries` are the metrics already displayed.
pub(super) fn write_for_sweep(
    out: &mut String,
    sweep: &SweepSummary,
    queries: &[Query],
    verbosity: Verbosity,
    width: usize,
) {
    let displayed = DisplayedMetrics { queries, is_declared: crate::columns::metrics::has_custom_table(sweep) };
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
        let can_fail = asserted_property(verdicts[0].subject.as_ref())
            .and_then(|name| Some((name, unguaranteed_note(name, guarantees, &notices)?)));
        let is_covered = |verdict: &SweepExpectation| {
            verdict.held == Verdict::Held
                && verdict.decision != Some(Decision::NotTested)
                && displayed.covers(verdict.subject.as_ref(), verdict.words.as_ref(), verdict.value.as_f64())
        };
        if verbosity == Verbosity::Summary && verdicts.iter().all(is_covered) {
            let runs = verdicts
                .iter()
                .filter_map(|verdict| sweep.settings.get(verdict.setting))
                .map(|setting| setting.runs)
                .sum();
            unguaranteed.extend(can_fail.map(|(name, _)| (name, runs)));
            continue;
        }
        if verbosity == Verbosity::Summary && duplicates_settings_table(verdicts, sweep) {
            continue;
        }
        visible.extend(verdicts);
        let mut rows = rows::sweep_rows(verdicts, sweep);
        rows.sort_by_key(|row| std::cmp::Reverse(row.verdict));
        if rows.len() > verbosity.item_limit(ROWS_MAX) {
            omitted_count += rows.drain(1..rows.len() - 1).count();
        }
        entries.extend(rows.into_iter().map(|row| (row, String::new())));
        if let Some((_, details)) = entries.last_mut() {
            write_reasons(details, verdicts, sweep, verbosity, width);
            let passed = verdicts.iter().filter(|verdict| verdict.held == Verdict::Held);
            let settings = passed.filter_map(|verdict| sweep.settings.get(verdict.setting));
            let guarantees: Vec<_> = settings.map(|setting| &setting.guarantees[..]).collect();
            write_unasserted(details, verdicts[0].subject.as_ref(), &guarantees, width);
            if let Some((_, explanation)) = &violated.and(can_fail) {
                write_paragraph(details, &" ".repeat(6), 6, explanation, width, DIM);
            }
        }
    }
    if sweep.answer.is_some() && !entries.is_empty() {
        let _ = writeln!(out, "  {DIM}per-run verdicts:{RESET}");
    }
    if sole_sweep_property(sweep).is_none() {
        entries.extend(not_violated_row(&unguaranteed));
    }
    write_rows(out, &entries, width);
    write_legend(out, &visible, sweep.seeds.len(), omitted_count, width);
}

/// Returns whether a bound's per-run verdicts add nothing to the symbols in the settings table.
fn duplicates_settings_table(verdicts: &[SweepExpectation], sweep: &SweepSummary) -> bool {
    if sweep.has_cases() || !(2..=MAX_SHOWN_SETTINGS).contains(&sweep.settings.len()) {
        return false;
    }
    let fits = fits_by_setting(sweep.answer.as_ref(), verdicts[0].expectation);
    verdicts.iter().all(|verdict| {
        let Some(&(fit, violated_runs, seeds)) = fits.get(&verdict.setting) else { return false };
        match verdict.held {
            Verdict::Held => fit != Fit::Fails,
            // Only some runs violated the bound. The table may then show a median within the bound, which does not
            // explain its ✗.
            Verdict::Broken if violated_runs < seeds => false,
            // With so few seeds, the table shows the per-run verdict.
            Verdict::Broken => fit == Fit::Fails || fit == Fit::Undecided && seeds < MIN_SEEDS,
            // Omit an inconclusive verdict only if a violation decides the exit status. Otherwise its reason is needed
            // to explain that status.
            Verdict::NotJudged => fit != Fit::Meets && sweep.status == Status::Violated,
        }
    })
}

/// Writes the legend for the values of these expectations.
fn write_legend(out: &mut String, visible: &[&SweepExpectation], seeds: usize, omitted_count: usize, width: usize) {
    let has_ranges = visible.iter().any(|verdict| verdict.seeds_range.first() != verdict.seeds_range.last());
    let mut notes = Vec::new();
    if has_ranges {
        notes.push("min–max across seeds".into());
    } else if seeds > 1 && visible.iter().any(|verdict| shows_median(verdict)) {
        notes.push("median across seeds".into());
    }
    if omitted_count > 0 {
        notes.push(format!("--details shows {}", pluralize(omitted_count, "more row")));
    }
    if !notes.is_empty() {
        write_paragraph(out, "  ", 2, &notes.join("; "), width, DIM);
    }
}

fn shows_median(verdict: &SweepExpectation) -> bool {
    verdict.held == Verdict::Held
        && verdict.seeds_range.is_empty()
        && verdict.value.as_f64().is_some_and(|value| value != 0.0)
        && verdict.subject.as_ref().is_some_and(|subject| !subject.is_of_mean)
}

/// Writes each row with the lines below it. Subjects that are too long are not aligned with the columns.
fn write_rows(out: &mut String, entries: &[(ExpectationRow, String)], width: usize) {
    let has_numbers = |row: &&ExpectationRow| !row.measured.is_empty() || !row.target.is_empty();
    let rows = || entries.iter().map(|(row, _)| row).filter(has_numbers);
    let value_width = rows().map(|row| display_width(&row.measured)).max().unwrap_or(0);
    let fixed_width = 8 + value_width + rows().map(|row| display_width(&row.target)).max().unwrap_or(0);
    let subject_column = rows()
        .map(|row| display_width(&row.subject))
        .filter(|subject_width| subject_width + fixed_width <= width)
        .max()
        .unwrap_or(0);
    for (row @ ExpectationRow { verdict, subject, measured, target }, details) in entries {
        let (color, symbol) = verdict_symbol(*verdict);
        let prefix = format!("  {color}{symbol}{RESET} ");
        let measured_width = value_width.saturating_sub(display_width(subject).saturating_sub(subject_column));
        let line = format!("{prefix}{subject:<subject_column$}  {measured:>measured_width$}  {target}");
        if display_width(line.trim_end()) <= width {
            let _ = writeln!(out, "{}", line.trim_end());
        } else {
            write_paragraph(out, &prefix, 4, subject, width, "");
            if has_numbers(&row) {
                write_paragraph(
                    out,
                    &" ".repeat(6),
                    6,
                    format!("{measured}, {target}").trim_matches([',', ' ']),
                    width,
                    "",
                );
            }
        }
        out.push_str(details);
    }
}

/// Writes why settings did not pass an expectation, and where the pooled verdict differs.
fn write_reasons(
    out: &mut String,
    verdicts: &[SweepExpectation],
    sweep: &SweepSummary,
    verbosity: Verbosity,
    width: usize,
) {
    // A reason that all settings share is printed once.
    if verdicts.iter().all(|verdict| verdict.held != Verdict::Held && verdict.because == verdicts[0].because) {
        if !verdicts[0].short_reason.as_ref().is_some_and(String::is_empty) {
            write_paragraph(out, &" ".repeat(6), 6, &reason_with_seed(&verdicts[0], sweep), width, DIM);
        }
        return;
    }
    let fits = fits_by_setting(sweep.answer.as_ref(), verdicts[0].expectation);
    let mut reasons = Vec::new();
    for verdict in verdicts {
        let reason = match (verdict.held, fits.get(&verdict.setting)) {
            (Verdict::Broken, Some((Fit::Meets, violated @ 1.., runs))) => {
                format!("met over all runs combined, but violated in {violated} of {runs} runs")
            }
            (Verdict::Held, Some((Fit::Fails, ..))) => {
                "passed when runs are evaluated separately, but violated when their samples are pooled".into()
            }
            // The recommendation has already given the reason.
            (Verdict::Held, _) | (Verdict::Broken, Some((Fit::Fails, ..))) => continue,
            _ => reason_with_seed(verdict, sweep),
        };
        reasons.push((verdict, reason));
    }

    // The worst verdicts come first, because they decide the status.
    reasons.sort_by_key(|(verdict, _)| std::cmp::Reverse(verdict.held));
    let omitted = reasons.split_off(reasons.len().min(verbosity.item_limit(REASONS_MAX)));
    for (verdict, reason) in &reasons {
        let (color, symbol) = verdict_symbol(verdict.held);
        let text = format!("{}: {reason}", sweep.setting_name(verdict.setting));
        write_paragraph(out, &format!("      {color}{symbol}{RESET} "), 8, &text, width, "");
    }
    for alike in omitted.chunk_by(|left, right| left.0.held == right.0.held) {
        let word = match alike[0].0.held {
            Verdict::Broken => "violated",
            Verdict::NotJudged => "inconclusive",
            Verdict::Held => "passed",
        };
        let is_listed = reasons.iter().any(|(verdict, _)| verdict.held == alike[0].0.held);
        let settings = pluralize(alike.len(), if is_listed { "more setting" } else { "setting" });
        let _ = writeln!(out, "      {DIM}and {word} in {settings}{RESET}");
    }
}

/// Formats a reason. A property's reason describes a single run, so it is prefixed with the seed.
fn reason_with_seed(verdict: &SweepExpectation, sweep: &SweepSummary) -> String {
    // The line above already names the property.
    let text = verdict.short_reason.as_deref().filter(|reason| !reason.is_empty()).unwrap_or(&verdict.because);
    match verdict.seed {
        Some(seed) if sweep.seeds.len() > 1 && verdict.value.as_f64().is_none() => format!("seed {seed}: {text}"),
        _ => text.into(),
    }
}

/// Maps each setting to three values for the metric bounds of `expectation`: the worst verdict, the number of runs that
/// violate that bound, and the total number of runs.
fn fits_by_setting(answer: Option<&Answer>, expectation: usize) -> BTreeMap<usize, (Fit, usize, usize)> {
    let Some(answer) = answer else { return BTreeMap::new() };
    let fits = answer.settings.iter().filter_map(|setting| {
        let bounds = answer.bounds.iter().zip(&setting.bounds);
        let bounds = bounds.filter(|(bound, _)| bound.expectation == expectation && bound.metric.is_some());
        let (fit, violated) = bounds.map(|(_, verdict)| (verdict.fit, verdict.violated_runs)).max()?;
        Some((setting.setting, (fit, violated, setting.seeds)))
    });
    fits.collect()
}
