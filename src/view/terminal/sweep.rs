//! What a person reads on a terminal when a sweep is over: the answer, the numbers, then the verdicts.

use std::fmt::Write;

use super::grid::Grids;
use super::{
    DIM, GREEN, NOTHING_TESTED, RED, RESET, Title, Verbosity, answer, cases, expectations, harms, head, notes, opening,
    paragraph, script, settings, step_label,
};
use crate::campaign::Status;

use crate::campaign::advice::frontier::Frontier;

use crate::measure::wording::counted;
use crate::results::summary::{SummaryOfSweep, ViolatedStep};
use crate::view::caveats::Caveats;

/// Renders a sweep `width` columns wide. `is_choice` says that the sweep comes from `choose`.
pub fn sweep(sweep: &SummaryOfSweep, is_choice: bool, verbosity: Verbosity, width: usize) -> String {
    let sweep = &*sweep.as_shown();
    let (mut out, has_cases) = (String::new(), sweep.has_cases());
    let is_detailed = verbosity == Verbosity::Details;
    let is_plain = !is_choice && !has_cases;
    // A sweep with a precision needs the table, since grids show no intervals.
    let grids = Grids::from_sweep(sweep, width).filter(|_| is_plain && sweep.precision.is_none());
    let caveats = notes::of_sweep(sweep, grids.as_ref(), verbosity);
    first_lines(&mut out, sweep, &caveats, is_choice, verbosity, width);
    if is_choice && (is_detailed || sweep.answer.is_none()) {
        heading_of_choice(&mut out, sweep, width);
    }
    sweep.precision.iter().for_each(|reached| answer::precision(&mut out, reached, width));
    cases::cases(&mut out, sweep, is_choice, verbosity, width);
    script::of_sweep(&mut out, sweep, width);
    // A scripted sweep needs no table, since its script and expectations show all its numbers.

    let has_table = is_detailed
        || sweep.columns.iter().any(|column| column.asked)
        || is_plain && !sweep.is_script() && grids.is_none() && !sweep.columns.is_empty();
    if let Some(grids) = &grids {
        out.push_str(&grids.text());
        paragraph(&mut out, "  ", 2, &grids.legend(), width, DIM);
        out.push_str(if has_table { "\n" } else { "" });
    }
    if has_table {
        settings::settings(&mut out, sweep, verbosity, width);
    }
    if is_choice && !is_detailed {
        out.truncate(out.trim_end_matches('\n').len() + 1);
    }
    if is_detailed {
        harms::write_details(&mut out, sweep, width);
    } else if is_plain && !sweep.has_show {
        harms::write_summary(&mut out, sweep, &grids.as_ref().map_or_else(Vec::new, Grids::complete_harms), width);
    }
    violated_steps(&mut out, &sweep.violated_steps, verbosity, width);
    // A choice has its own verdicts, and its other settings have too few seeds to be compared.
    if !is_choice {
        let _ = match (sweep.expect.is_empty(), &sweep.answer) {
            (true, _) if sweep.has_step_expectations || has_cases || !is_detailed => Ok(()),
            (true, _) => writeln!(out, "\n  {DIM}{NOTHING_TESTED}{RESET}"),
            (false, Some(_)) => writeln!(out, "\n  {DIM}The exit status goes by the values of single runs:{RESET}"),
            (false, None) => writeln!(out),
        };
        expectations::of_sweep(&mut out, sweep, verbosity, width);
        if is_plain && sweep.has_show && !is_detailed {
            harms::write_after_claim(&mut out, sweep, width);
        }
        let frontier = sweep.frontier.iter().filter(|_| is_detailed);
        frontier.for_each(|frontier| write_frontier(&mut out, frontier, width));
    }
    // Omitted sections leave blank lines behind, which are collapsed here.
    let mut out = format!("{}\n", out.trim_end_matches('\n')).replace("\n\n\n", "\n\n");
    notes::write_informing(&mut out, &caveats, verbosity, width);
    if verbosity == Verbosity::Answer
        && (is_choice || grids.is_some() || sweep.frontier.as_ref().is_some_and(|frontier| frontier.conclusive))
    {
        let _ = writeln!(out, "\n  {DIM}--details prints all settings, tables and reasons{RESET}");
    }
    out
}

/// Writes the verdict, the answer, and the caveats that affect them.
fn first_lines(
    out: &mut String,
    sweep: &SummaryOfSweep,
    caveats: &Caveats,
    is_choice: bool,
    verbosity: Verbosity,
    width: usize,
) {
    if !is_choice || sweep.status == Status::Failed {
        opening::of_sweep(out, sweep, width);
    }
    sweep.answer.iter().for_each(|found| answer::statement(out, found, is_choice, width));
    notes::write_voiding(out, caveats, verbosity, width);
    if !is_choice && (sweep.answer.is_none() || sweep.has_show) {
        opening::about(out, &sweep.about, width);
    }
    // A long table of cases leaves little room for notices.
    let is_crowded = sweep.has_cases() && sweep.settings.len() > 8;
    notes::write_weakening(out, caveats, verbosity.item_limit(if is_crowded { 2 } else { notes::LINES_MAX }), width);
    match &sweep.answer {
        Some(found) => answer::answer(out, sweep, found, is_choice, verbosity, width),
        None if is_crowded => {}
        None => out.push('\n'),
    }
}

fn heading_of_choice(out: &mut String, sweep: &SummaryOfSweep, width: usize) {
    head(out, &Title { name: &sweep.scenario, about: &sweep.about, notices: &[], width });
    let runs = || sweep.settings.iter().map(|setting| setting.runs);
    let (seeds, all) = (runs().max().unwrap_or(0), counted(sweep.settings.len(), "setting"));
    let up_to = if runs().any(|runs| runs < seeds) { "up to " } else { "" };
    let about = format!("{all}, {up_to}{} each, {}", counted(seeds, "seed"), counted(runs().sum::<usize>(), "run"));
    paragraph(out, "", 0, &about, width, DIM);
    out.push('\n');
}

fn violated_steps(out: &mut String, steps: &[ViolatedStep], verbosity: Verbosity, width: usize) {
    for ViolatedStep { setting, seed, step } in steps.iter().take(verbosity.item_limit(3)) {
        let text = format!("{} of setting {setting}, seed {seed} did not come out as expected", step_label(step));
        paragraph(out, &format!("  {RED}✗{RESET} "), 4, &text, width, "");
    }
    if steps.len() > verbosity.item_limit(3) {
        let _ = writeln!(
            out,
            "  {RED}✗{RESET} and steps of {}",
            counted(steps.len() - verbosity.item_limit(3), "more run")
        );
    }
}

/// Writes the Pareto frontier, and why settings are or are not on it.
fn write_frontier(out: &mut String, frontier: &Frontier, width: usize) {
    out.push('\n');
    let (color, style) = if frontier.conclusive { (GREEN, "") } else { (DIM, DIM) };
    for statement in &frontier.statements {
        paragraph(out, &format!("  {color}▸{RESET} "), 4, statement, width, style);
    }
    let texts = frontier.dominated.iter().map(|one| &one.text).chain(frontier.trade_offs.iter().map(|one| &one.text));
    texts.for_each(|text| paragraph(out, &format!("  {DIM}·{RESET} "), 4, text, width, ""));
    if !frontier.notes.is_empty() {
        paragraph(out, "    ", 4, &frontier.notes.join("; "), width, DIM);
    }
}
