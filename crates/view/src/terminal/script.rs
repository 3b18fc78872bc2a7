//! Renders a short script, with one line per step and its result.

use std::fmt::Write;

use dynamo_sim_core::check::Verdict;
use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_core::measure::humanize::timestamp;
use dynamo_sim_results::summary::{ScriptLine, SweepSummary};

use super::{BOLD, RESET, display_width, verdict_symbol, write_paragraph};

pub(super) fn write_steps(out: &mut String, steps: &[&ScriptLine], width: usize) {
    let format_time = |line: &ScriptLine| timestamp(SimTime((line.at_ms * 1e6).round() as u64));
    let time_width = steps.iter().map(|line| display_width(&format_time(line))).max().unwrap_or(0);
    for line in steps {
        let (color, symbol) =
            line.held.map_or(("", " "), |held| verdict_symbol(if held { Verdict::Held } else { Verdict::Broken }));
        let text =
            if line.result.is_empty() { line.action.clone() } else { format!("{} → {}", line.action, line.result) };
        write_paragraph(
            out,
            &format!("  {color}{symbol}{RESET} {:>time_width$}  ", format_time(line)),
            time_width + 8,
            &text,
            width,
            "",
        );
    }
}

/// Writes the script of the first setting, and for each other setting the steps whose results differ.
pub(super) fn write_for_sweep(out: &mut String, sweep: &SweepSummary, width: usize) {
    let mut first: &[ScriptLine] = &[];
    for setting in sweep.settings.iter().filter(|setting| !setting.script.is_empty()) {
        // A list of differences cannot show a step that is missing, or one that has moved past another.
        let has_same_steps = first.iter().map(|line| &line.step).eq(setting.script.iter().map(|line| &line.step));
        let differing: Vec<_> = setting.script.iter().filter(|line| !has_same_steps || !first.contains(line)).collect();
        let suffix = match differing.len() {
            0 => ": same as the first setting",
            count if count < setting.script.len() => ", steps that differ from the first setting:",
            _ => ":",
        };
        write_paragraph(out, "  ", 2, &format!("{}{suffix}", setting.name), width, BOLD);
        write_steps(out, &differing, width);
        first = if first.is_empty() { &setting.script } else { first };
    }
    if !first.is_empty() {
        let _ = writeln!(out);
    }
}
