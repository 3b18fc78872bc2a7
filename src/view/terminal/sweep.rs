//! What a person reads on a terminal when a sweep is over: the answer, the numbers, then the verdicts.

use std::collections::BTreeMap;
use std::fmt::Write;

use super::grid::Grids;
use super::{
    DIM, GREEN, NOTHING_TESTED, RED, RESET, Title, Verbosity, answer, called, cases, harms, head, notes, opening,
    paragraph, settings, sign,
};
use crate::campaign::Status;
use crate::campaign::advice::answer::{Answer, Fit};
use crate::campaign::advice::frontier::Frontier;
use crate::check::Verdict;
use crate::measure::wording::counted;
use crate::results::summary::expectation_kind::ExpectationKind;
use crate::results::summary::{ExpectationOfSweep, SummaryOfSweep, ViolatedStep};
use crate::view::caveats::Caveats;

/// A sweep in so many columns. It `is_choice` if `choose` has made it.
pub fn sweep(sweep: &SummaryOfSweep, is_choice: bool, verbosity: Verbosity, width: usize) -> String {
    let (mut out, has_cases) = (String::new(), sweep.has_cases());
    let is_detailed = verbosity == Verbosity::Details;
    let is_plain = !is_choice && !has_cases;
    // A precision needs the intervals of the table.
    let grids = Grids::of(sweep, width).filter(|_| is_plain && sweep.precision.is_none());
    let caveats = notes::of_sweep(sweep, grids.as_ref(), verbosity);
    first_lines(&mut out, sweep, &caveats, is_choice, verbosity, width);
    if is_choice && (is_detailed || sweep.answer.is_none()) {
        heading_of_choice(&mut out, sweep, width);
    }
    sweep.precision.iter().for_each(|reached| answer::precision(&mut out, reached, width));
    cases::cases(&mut out, sweep, is_choice, verbosity, width);
    let has_table = is_detailed
        || sweep.columns.iter().any(|column| column.asked)
        || is_plain && grids.is_none() && !sweep.columns.is_empty();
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
        harms::in_detail(&mut out, sweep, width);
    } else if is_plain {
        harms::briefly(&mut out, sweep, grids.is_some(), width);
    }
    violated_steps(&mut out, &sweep.violated_steps, verbosity, width);
    // A choice has its own verdicts, and too few seeds of the other settings to compare them.
    if !is_choice {
        let _ = match (sweep.expect.is_empty(), &sweep.answer) {
            (true, _) if sweep.has_step_expectations || has_cases || !is_detailed => Ok(()),
            (true, _) => writeln!(out, "\n  {DIM}{NOTHING_TESTED}{RESET}"),
            (false, Some(_)) => writeln!(out, "\n  {DIM}The exit status goes by the values of single runs:{RESET}"),
            (false, None) => writeln!(out),
        };
        let expectations = sweep.expect.chunk_by(|a, b| a.expectation == b.expectation);
        expectations.for_each(|all| expectation(&mut out, all, sweep, verbosity, width));
        let frontier = sweep.frontier.iter().filter(|_| is_detailed);
        frontier.for_each(|frontier| compared(&mut out, frontier, width));
    }
    // Sections that are left out leave their empty lines.
    let mut out = format!("{}\n", out.trim_end_matches('\n')).replace("\n\n\n", "\n\n");
    notes::informing(&mut out, &caveats, verbosity, width);
    if verbosity == Verbosity::Answer
        && (is_choice || grids.is_some() || sweep.frontier.as_ref().is_some_and(|frontier| frontier.conclusive))
    {
        let _ = writeln!(out, "\n  {DIM}--details prints all settings, tables and reasons{RESET}");
    }
    out
}

/// The verdict, the answer, and what bears on them.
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
    notes::voiding(out, caveats, verbosity, width);
    if !is_choice && sweep.answer.is_none() {
        opening::about(out, &sweep.about, width);
    }
    // A long table of cases leaves little of a screen.
    let is_crowded = sweep.has_cases() && sweep.settings.len() > 8;
    notes::weakening(out, caveats, verbosity.of(if is_crowded { 2 } else { notes::LINES_MAX }), width);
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
    for ViolatedStep { setting, seed, step } in steps.iter().take(verbosity.of(3)) {
        let text = format!("{} of setting {setting}, seed {seed} did not come out as expected", called(step));
        paragraph(out, &format!("  {RED}✗{RESET} "), 4, &text, width, "");
    }
    if steps.len() > verbosity.of(3) {
        let _ = writeln!(out, "  {RED}✗{RESET} and steps of {}", counted(steps.len() - verbosity.of(3), "more run"));
    }
}

/// The frontier, and why settings are or are not on it.
fn compared(out: &mut String, frontier: &Frontier, width: usize) {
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

/// One expectation with its verdicts in all settings, then the settings in which it did not pass.
fn expectation(
    out: &mut String,
    all: &[ExpectationOfSweep],
    sweep: &SummaryOfSweep,
    verbosity: Verbosity,
    width: usize,
) {
    let (first, name) = (&all[0], |judgement: &ExpectationOfSweep| sweep.name_of(judgement.setting));
    let worst = all.iter().map(|judgement| judgement.held).max().unwrap_or(Verdict::Held);
    let same_text = all.iter().all(|judgement| judgement.text == first.text);
    let text = match ExpectationKind::of(first.subject.as_ref()) {
        _ if !same_text => format!("{} …", common(all)),
        ExpectationKind::Holds(property) => property.into(),
        ExpectationKind::Breaks(property) => format!("a counterexample to {property}"),
        ExpectationKind::Metric => first.text.clone(),
    };
    let (color, mark) = sign(worst);
    let outcome = outcome(all, sweep.settings.len(), name(first));
    paragraph(out, &format!("  {color}{mark}{RESET} "), 4, &format!("{text}: {outcome}"), width, "");
    let fits = fits(sweep.answer.as_ref(), first.expectation);
    // One reason for all settings is said once.
    if all.iter().all(|judgement| judgement.held != Verdict::Held && judgement.because == first.because) {
        return paragraph(out, &" ".repeat(6), 6, &first.because, width, DIM);
    }
    let detail = |judgement: &ExpectationOfSweep| match (judgement.held, fits.get(&judgement.setting)) {
        (Verdict::Broken, Some((Fit::Meets, violated @ 1.., runs))) => {
            Some(format!("met by all runs together, but violated in {violated} of {runs} runs"))
        }
        (Verdict::Held, Some((Fit::Fails, ..))) => Some("passes, but all runs together violate it".into()),
        // The answer has said why.
        (Verdict::Held, _) | (Verdict::Broken, Some((Fit::Fails, ..))) => None,
        _ if same_text => Some(judgement.because.clone()),
        _ => Some(format!("{}: {}", judgement.text, judgement.because)),
    };
    let details: Vec<(&ExpectationOfSweep, String)> = all.iter().filter_map(|one| Some((one, detail(one)?))).collect();
    for (judgement, detail) in details.iter().take(verbosity.of(3)) {
        let (color, mark) = sign(judgement.held);
        let text = format!("#{} {}: {detail}", judgement.setting, name(judgement));
        paragraph(out, &format!("      {color}{mark}{RESET} "), 8, &text, width, "");
    }
    if details.len() > verbosity.of(3) {
        let more = counted((details.len() - verbosity.of(3)) as u64, "more setting");
        let _ = writeln!(out, "      {DIM}and {more}{RESET}");
    }
}

/// `violated in 2 of 8 settings`. `name` is that of the first setting.
fn outcome(all: &[ExpectationOfSweep], settings: usize, name: &str) -> String {
    let is_demonstration = matches!(ExpectationKind::of(all[0].subject.as_ref()), ExpectationKind::Breaks(_));
    let word = |verdict| match (verdict, is_demonstration) {
        (Verdict::Held, false) => "passed",
        (Verdict::Broken, false) => "violated",
        (Verdict::Held, true) => "found",
        (Verdict::Broken, true) => "not found",
        (Verdict::NotJudged, _) => "inconclusive",
    };
    let of = |verdict| all.iter().filter(|judgement| judgement.held == verdict).count();
    let counts = [Verdict::Broken, Verdict::NotJudged].into_iter().filter(|verdict| of(*verdict) > 0);
    let counts: Vec<String> = counts.map(|verdict| format!("{} in {}", word(verdict), of(verdict))).collect();
    let (passed, about) = (word(Verdict::Held), all.len());
    match all {
        [one] if settings == 1 => word(one.held).into(),
        [one] => format!("{} with {name}", word(one.held)),
        _ if counts.is_empty() && about < settings => format!("{passed} in all {about} settings that it applies to"),
        _ if counts.is_empty() => format!("{passed} in all {about} settings"),
        _ => format!("{} of {about} settings", counts.join(" and ")),
    }
}

/// The verdict on the metric bounds of an expectation by setting, with the runs that violate them and all runs.
fn fits(answer: Option<&Answer>, expectation: usize) -> BTreeMap<usize, (Fit, usize, usize)> {
    let Some(answer) = answer else { return BTreeMap::new() };
    let fits = answer.settings.iter().filter_map(|setting| {
        let own = answer.bounds.iter().zip(&setting.bounds);
        let own = own.filter(|(bound, _)| bound.expectation == expectation && bound.metric.is_some());
        let (fit, violated) = own.map(|(_, verdict)| (verdict.fit, verdict.violated_runs)).max()?;
        Some((setting.setting, (fit, violated, setting.seeds)))
    });
    fits.collect()
}

/// The words with which all texts of an expectation begin.
fn common(all: &[ExpectationOfSweep]) -> String {
    let mut words: Vec<&str> = all.first().map_or_else(Vec::new, |first| first.text.split(' ').collect());
    for judgement in all {
        let same = words.iter().zip(judgement.text.split(' ')).take_while(|(mine, theirs)| **mine == *theirs).count();
        words.truncate(same);
    }
    words.join(" ")
}
