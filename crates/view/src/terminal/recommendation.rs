//! Renders a sweep's recommendation: the verdict, the measurements behind it, and the other settings.

use std::fmt::Write;

use dynamo_sim_campaign::advice::{Answer, BEFORE, Bound, BoundFit, FIRST_ANALYSIS_SEEDS, Fit, Precision, SettingFit};
use dynamo_sim_campaign::harms::missed_problem_note;
use dynamo_sim_campaign::statistics::MIN_SEEDS;
use dynamo_sim_core::measure::humanize::{
    confidence_interval, distinct_from_limit, exact_with_unit, pluralize, precise_percent,
};
use dynamo_sim_core::measure::{Metric, Unit};
use dynamo_sim_results::summary::SweepSummary;

use super::{BOLD, DIM, GREEN, NO_BREAK_SPACE, RED, RESET, Verbosity, YELLOW, display_width, padding, write_paragraph};
use crate::numbers::displayed_high;
use crate::outcome_tables::labels::displayed_fit;

/// Returns the colour and symbol for a verdict.
pub(super) fn fit_symbol(fit: Fit) -> (&'static str, &'static str) {
    match fit {
        Fit::Meets => (GREEN, "✓"),
        Fit::Undecided => (YELLOW, "?"),
        Fit::Fails => (RED, "✗"),
    }
}

/// Writes the recommendation. `reservation` is `Some` for results of `choose`, and holds a possibly empty qualifier to
/// append, such as `; 2 expectations not evaluated`.
pub(super) fn write_statement(out: &mut String, answer: &Answer, reservation: Option<&str>, width: usize) {
    let (color, symbol) = fit_symbol(answer.settings.first().map_or(Fit::Undecided, |first| first.fit));
    let prefix = if reservation.is_some() { format!("{color}{symbol}{RESET} ") } else { "  ".into() };
    write_paragraph(out, &prefix, 2, &format!("{}{}", answer.statement, reservation.unwrap_or("")), width, BOLD);
}

/// Writes the bounds, with the measurements of the recommended setting if there is one.
pub(super) fn write_bounds(
    out: &mut String,
    sweep: &SweepSummary,
    answer: &Answer,
    is_choice: bool,
    verbosity: Verbosity,
    width: usize,
) {
    for limit in answer.load_limits.iter().filter(|limit| answer.statement != limit.text).take(verbosity.item_limit(5))
    {
        write_paragraph(out, &format!("  {GREEN}▸{RESET} "), 4, &limit.text, width, "");
    }
    match answer.choice() {
        Some(choice) if is_choice && answer.best.len() == 1 && !has_several_cases(sweep) => {
            write_recommended(out, answer, choice, width)
        }
        _ => {
            let bounds: Vec<String> =
                answer.bounds.iter().map(|bound| bound.text.replace(' ', NO_BREAK_SPACE)).collect();
            write_paragraph_keeping_units(out, "  ", 2, &bounds.join("; "), width);
        }
    }
    out.push('\n');
}

fn has_several_cases(sweep: &SweepSummary) -> bool {
    sweep.cases.iter().any(|table| table.rows.len() > 1)
}

/// Writes the settings grouped by verdict, with their reasons.
pub(super) fn write_alternatives(
    out: &mut String,
    sweep: &SweepSummary,
    answer: &Answer,
    is_choice: bool,
    verbosity: Verbosity,
    width: usize,
) {
    let first_settings: Vec<usize> = sweep.cases.iter().filter_map(|table| Some(table.rows.first()?.setting)).collect();
    let lists_all = is_choice || verbosity == Verbosity::Details;
    let visible: Vec<&SettingFit> = if has_several_cases(sweep) {
        answer.settings.iter().filter(|fit| first_settings.binary_search(&fit.setting).is_ok()).collect()
    } else if lists_all {
        answer.settings.iter().collect()
    } else {
        // The sweep's table shows the verdicts, but cannot explain why one is missing.
        let undecidable = answer.with(Fit::Undecided).filter(|setting| has_undecidable_bound(setting));
        undecidable.chain(undecided_settings(sweep)).take(1).collect()
    };
    if is_choice && !sweep.chooses_its_seeds {
        let with_verdicts: Vec<SettingFit> = visible.iter().map(|setting| with_table_verdict(sweep, setting)).collect();
        write_settings(out, &with_verdicts.iter().collect::<Vec<_>>(), verbosity, width);
    } else {
        write_settings(out, &visible, verbosity, width);
    }

    if lists_all {
        let mut notes = Vec::new();
        if !answer.order.is_empty() {
            notes.push(format!("{} by {}", pluralize(visible.len(), "setting"), answer.order));
        }
        notes.extend_from_slice(&answer.notes);
        if sweep.chooses_its_seeds
            && answer.best.is_empty()
            && answer.with(Fit::Undecided).any(|setting| !has_undecidable_bound(setting))
        {
            notes.push(
                "raise --budget to run more seeds, which may give a conclusive result (existing runs are reused)"
                    .into(),
            );
        }
        if verbosity == Verbosity::Details
            && let Some(seeds) = answer.with(Fit::Meets).map(|setting| setting.seeds).min()
        {
            notes.push(missed_problem_note(seeds));
        }
        write_paragraph(out, "  ", 2, &notes.join("; "), width, DIM);
    } else if !has_several_cases(sweep) && visible.iter().any(|setting| !has_undecidable_bound(setting)) {
        write_paragraph(out, "    ", 4, "more --seeds may decide it", width, DIM);
    }
    if !visible.is_empty() {
        out.push('\n');
    }
}

/// Returns a copy of `setting` with the verdict that the sweep's own table shows. With too few seeds to decide a bound,
/// that is the verdict of the individual runs.
fn with_table_verdict(sweep: &SweepSummary, setting: &SettingFit) -> SettingFit {
    let mut adjusted = setting.clone();
    adjusted.fit = displayed_fit(sweep, setting);
    if adjusted.fit == Fit::Fails && setting.fit == Fit::Undecided {
        let bounds = sweep.answer.iter().flat_map(|answer| &answer.bounds).zip(&setting.bounds);
        if let Some((bound, fit)) = bounds.max_by_key(|(_, fit)| fit.violated_runs)
            && fit.violated_runs > 0
        {
            adjusted.text =
                format!("{} is violated in {} of {}", bound.text, fit.violated_runs, pluralize(setting.seeds, "run"));
            adjusted.first_reason = None;
        }
    }
    adjusted
}

/// Returns the settings that have no verdict, although they have enough seeds for one.
pub(super) fn undecided_settings(sweep: &SweepSummary) -> impl Iterator<Item = &SettingFit> {
    sweep.answer.iter().flat_map(|answer| answer.with(Fit::Undecided)).filter(|setting| setting.seeds >= MIN_SEEDS)
}

/// Returns whether a bound is undecided for a reason other than too few seeds.
fn has_undecidable_bound(setting: &SettingFit) -> bool {
    setting.bounds.iter().any(|bound| bound.fit == Fit::Undecided && !bound.note.is_empty())
}

/// Writes the recommended setting's value for each bound.
fn write_recommended(out: &mut String, answer: &Answer, choice: &SettingFit, width: usize) {
    let label_width = answer.bounds.iter().map(|bound| display_width(&bound.text)).max().unwrap_or(0).min(width / 2);
    for (bound, fit) in answer.bounds.iter().zip(&choice.bounds) {
        let text = bound.text.replace(' ', NO_BREAK_SPACE)
            + &NO_BREAK_SPACE.repeat(label_width.saturating_sub(display_width(&bound.text)));
        write_paragraph_keeping_units(
            out,
            "    ",
            6,
            &format!("{text}{NO_BREAK_SPACE} {}", format_measurement(bound, fit)),
            width,
        );
    }
}

/// Formats the value of a bound that is met, with its interval.
fn format_measurement(bound: &Bound, fit: &BoundFit) -> String {
    let Some((column, limit)) = bound.metric.as_deref().zip(bound.limit) else { return "not violated".into() };
    let unit = Metric::from_column(column).map_or(Unit::Ratio, |metric| metric.unit());
    let format_value = |value: f64| distinct_from_limit(value, limit, unit);
    match (fit.value, fit.low.zip(fit.high)) {
        (Some(value), Some((low, high))) if low < high => {
            let interval = confidence_interval(value, (low, displayed_high(value, high, unit)), &format_value);
            format!("{} {interval}", format_value(value))
        }
        (value, _) => format_value(value.unwrap_or(f64::INFINITY)),
    }
}

/// Writes one line per setting. The short output has only the first few per verdict, with one reason each.
fn write_settings(out: &mut String, fits: &[&SettingFit], verbosity: Verbosity, width: usize) {
    let visible = Fit::ALL.map(|fit| {
        let limit = verbosity.item_limit(if fit == Fit::Fails { 4 } else { 3 });
        fits.iter().filter(|setting| setting.fit == fit).take(limit).collect::<Vec<_>>()
    });
    let number_width = visible.iter().flatten().map(|fit| fit.setting.to_string().len()).max().unwrap_or(0);
    let name_width = visible.iter().flatten().map(|fit| display_width(&fit.name)).max().unwrap_or(0);

    for (fit, visible) in Fit::ALL.into_iter().zip(visible) {
        let (color, sign) = fit_symbol(fit);
        for setting in &visible {
            let name = format!("{}{}", setting.name, padding(&setting.name, name_width));
            let label = format!("  {color}{sign}{RESET} {DIM}#{:<number_width$}{RESET} {name}  ", setting.setting);
            let text = match &setting.first_reason {
                Some(first) if verbosity == Verbosity::Summary => format!("{first}; …"),
                _ => setting.text.clone(),
            };
            write_labelled_paragraph(out, &label, &text, width);
        }
        let omitted_count = fits.iter().filter(|setting| setting.fit == fit).count() - visible.len();
        if omitted_count > 0 {
            let _ = writeln!(out, "  {color}{sign}{RESET} {DIM}{}{RESET}", pluralize(omitted_count, "more setting"));
        }
    }
}

/// Writes `text` beside its label, or below it if the label is long.
fn write_labelled_paragraph(out: &mut String, label: &str, text: &str, width: usize) {
    let indent = display_width(label);
    if text.is_empty() {
        let _ = writeln!(out, "{}", label.trim_end());
    } else if indent > width / 2 {
        let _ = writeln!(out, "{}", label.trim_end());
        write_paragraph_keeping_units(out, &" ".repeat(6), 6, text, width);
    } else {
        write_paragraph_keeping_units(out, label, indent, text, width);
    }
}

/// Writes a paragraph without breaking a line between a number and its unit.
fn write_paragraph_keeping_units(out: &mut String, prefix: &str, indent: usize, text: &str, width: usize) {
    let mut lines = String::new();
    write_paragraph(&mut lines, prefix, indent, &text.replace(" ms", &format!("{NO_BREAK_SPACE}ms")), width, "");
    out.push_str(&lines.replace(NO_BREAK_SPACE, " "));
}

/// Writes whether the requested precision was reached.
pub(super) fn write_precision(out: &mut String, precision: &Precision, width: usize) {
    let target = exact_with_unit(precision.target, Unit::Fraction);
    let total = precision.settings.len();
    let unreached: Vec<_> = precision.settings.iter().filter(|setting| !setting.reached).collect();
    let latencies = || unreached.iter().flat_map(|setting| &setting.latencies);
    let scope = if total == 1 { String::new() } else { format!(" in {} of {total} settings", unreached.len()) };
    let seeds = precision.settings.iter().map(|setting| setting.seeds).min().unwrap_or(0);
    let failed = latencies().find_map(|latency| Some((latency.failed?, latency.metric.trim_end_matches("_ms"))));
    const MORE: &str = "raise --budget to continue from these runs";
    let text = match (failed, latencies().map(|latency| latency.reach()).reduce(f64::max)) {
        _ if unreached.is_empty() => {
            let mut latencies = precision.settings.iter().flat_map(|setting| &setting.latencies);
            let window_suffix =
                if latencies.all(|latency| latency.window == BEFORE) { " before the first fault" } else { "" };
            format!(
                "precision reached: the highest well-sampled latency percentiles{window_suffix} are known to within \
                 {target}"
            )
        }
        (Some((failed, metric)), _) => {
            format!(
                "precision not reached{scope}: {} of operations failed, so {metric} has no value",
                precise_percent(failed)
            )
        }
        (None, None) => format!("precision not reached{scope}: too few operations to measure latency"),
        _ if seeds < FIRST_ANALYSIS_SEEDS => {
            format!("precision not reached: at least {FIRST_ANALYSIS_SEEDS} seeds are required, got {seeds}")
        }
        (None, Some(f64::INFINITY)) => {
            format!(
                "precision not reached{scope}: so many operations failed that a percentile may have no value; {MORE}"
            )
        }
        (None, Some(worst)) => {
            format!(
                "the budget ran out before reaching a precision of {target}{scope}: the widest interval is ±{}; \
                 {MORE}",
                precise_percent(worst)
            )
        }
    };
    let (color, sign) = fit_symbol(if unreached.is_empty() { Fit::Meets } else { Fit::Undecided });
    write_paragraph(out, &format!("  {color}{sign}{RESET} "), 4, &text, width, "");
    out.push('\n');
}
