//! The answer of a sweep: which settings meet its bounds.

use std::fmt::Write;

use super::{BOLD, DIM, GREEN, RED, RESET, YELLOW, columns, paragraph, things};
use crate::campaign::advice::answer::{Answer, Fit, SettingFit};
use crate::campaign::advice::precision::Precision;
use crate::campaign::advice::wording::{limit, share};
use crate::measure::metrics::Unit;

/// The most settings that are listed with one verdict.
const SHOWN: usize = 20;

/// Stands for a space at which a line is not broken.
const GLUE: &str = "\u{1}";

/// The statement, then the settings by verdict.
pub(super) fn answer(out: &mut String, answer: &Answer, width: usize) {
    paragraph(out, "  ", 2, &answer.statement, width, BOLD);
    for limit in answer.load_limits.iter().filter(|limit| limit.text != answer.statement).take(SHOWN) {
        paragraph(out, &format!("  {GREEN}▸{RESET} "), 4, &limit.text, width, "");
    }
    let bounds: Vec<String> = answer.bounds.iter().map(|bound| bound.text.replace(' ', GLUE)).collect();
    glued(out, "  ", 2, &bounds.join("; "), width);
    out.push('\n');
    let number = |setting: &SettingFit| format!("#{}", setting.setting);
    let numbers = answer.settings.iter().map(|setting| number(setting).len()).max().unwrap_or(0);
    let names = answer.settings.iter().map(|setting| columns(&setting.name)).max().unwrap_or(0);
    for (fit, color, sign) in [(Fit::Meets, GREEN, "✓"), (Fit::Undecided, YELLOW, "?"), (Fit::Fails, RED, "✗")] {
        for setting in answer.with(fit).take(SHOWN) {
            let begins =
                format!("  {color}{sign}{RESET} {DIM}{:numbers$}{RESET} {:names$}  ", number(setting), setting.name);
            let indent = columns(&begins);
            if setting.text.is_empty() || indent > width / 2 {
                let _ = writeln!(out, "{}", begins.trim_end());
            }
            match indent > width / 2 {
                _ if setting.text.is_empty() => {}
                true => glued(out, &" ".repeat(6), 6, &setting.text, width),
                false => glued(out, &begins, indent, &setting.text, width),
            }
        }
        let more = answer.with(fit).count().saturating_sub(SHOWN);
        if more > 0 {
            let _ = writeln!(
                out,
                "  {color}{sign}{RESET} {DIM}{} in summary.json{RESET}",
                things(more as u64, "more setting")
            );
        }
    }
    let order = (!answer.order.is_empty()).then(|| format!("ordered by {}", answer.order));
    // A verdict with a note is open for a reason that more seeds do not remove.
    let needs_seeds = answer
        .with(Fit::Undecided)
        .any(|setting| setting.bounds.iter().all(|bound| bound.fit != Fit::Undecided || bound.note.is_empty()));
    let more = needs_seeds.then(|| "more seeds may decide the rest, and reuse these runs".to_string());
    let notes: Vec<String> = order.into_iter().chain(answer.notes.iter().cloned()).chain(more).collect();
    paragraph(out, "  ", 2, &notes.join("; "), width, DIM);
    out.push('\n');
}

/// A paragraph in which units stay with their numbers.
fn glued(out: &mut String, begins: &str, indent: usize, text: &str, width: usize) {
    let mut lines = String::new();
    paragraph(&mut lines, begins, indent, &text.replace(" ms", &format!("{GLUE}ms")), width, "");
    out.push_str(&lines.replace(GLUE, " "));
}

/// Whether the precision was reached.
pub(super) fn precision(out: &mut String, precision: &Precision, width: usize) {
    let (target, all) = (limit(precision.target, Unit::Fraction), precision.settings.len());
    let short: Vec<_> = precision.settings.iter().filter(|setting| !setting.reached).collect();
    let latencies = short.iter().flat_map(|setting| &setting.latencies);
    let which = if all == 1 { String::new() } else { format!(" in {} of {all} settings", short.len()) };
    let (begins, text) = match latencies.map(|latency| latency.reach()).reduce(f64::max) {
        _ if short.is_empty() => {
            (format!("  {GREEN}✓{RESET} "), format!("the headline latencies are known to within {target}"))
        }
        None => (format!("  {YELLOW}?{RESET} "), format!("no precision{which}: too few operations to measure latency")),
        Some(worst) => (
            format!("  {YELLOW}?{RESET} "),
            format!(
                "the budget ended before a precision of {target}{which}: the worst is ±{}; a larger --budget continues from here",
                share(worst)
            ),
        ),
    };
    paragraph(out, &begins, 4, &text, width, "");
    out.push('\n');
}
