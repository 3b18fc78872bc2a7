//! The first lines of the screen of a run or a sweep: the verdict, and what ran.

use super::{BOLD, NO_BREAK_SPACE, RESET, paragraph, sign};
use crate::campaign::Status;
use crate::campaign::verdicts::checklist::Omission;
use crate::campaign::verdicts::ruling::Decision;
use crate::check::Verdict;
use crate::measure::humanize::{pluralize, with_commas};
use crate::results::summary::expectation_kind::{ExpectationKind, ExpectationSubject};
use crate::results::summary::{SummaryOfRun, SummaryOfSweep};
use crate::view::form::setup;
use crate::view::omissions;

/// A sign, and the words that follow the name of the scenario.
type Ruling = Option<(Verdict, String)>;

pub(super) fn of_run(out: &mut String, run: &SummaryOfRun, width: usize) {
    let steps = run.steps.iter().filter_map(|step| step.held).map(of_step);
    let verdicts: Vec<Verdict> = steps.chain(run.expect.iter().map(|expectation| expectation.held)).collect();
    let untested = run.expect.iter().filter(|expectation| expectation.decision == Some(Decision::NotTested)).count();
    let only = only_property_of_run(run).map(|name| not_violated(name, 1));
    let ruling =
        with_omissions(only.or_else(|| verdict(run.status, &verdicts, untested)), run.status, &verdicts, &run.left_out);
    let ran = setup::run_lines(run);
    let printed = first_line(out, &run.scenario, ruling, &ran, width);
    what_ran(out, run.shown_about(), &ran, printed, width);
}

/// `lead` has lines that stand right below the verdict.
pub(super) fn of_sweep(out: &mut String, sweep: &SummaryOfSweep, lead: &str, width: usize) {
    let runs: usize = sweep.settings.iter().map(|setting| setting.runs).sum();
    let expectations = sweep.expect.chunk_by(|a, b| a.expectation == b.expectation);
    let untested = expectations
        .clone()
        .filter(|all| all.iter().any(|verdict| verdict.decision == Some(Decision::NotTested)))
        .count();
    let verdicts: Vec<Verdict> = expectations.filter_map(|all| all.iter().map(|verdict| verdict.held).max()).collect();
    let mut ruling = match (sweep.status, sweep.violated_steps.len(), only_property_of_sweep(sweep)) {
        (_, _, Some(name)) => Some(not_violated(name, runs)),
        (Status::Passed, ..) if sweep.has_step_expectations && untested == 0 => {
            Some((Verdict::Held, "all expectations passed".into()))
        }
        (Status::Violated, violated @ 1.., _) => {
            let violated = with_commas(violated as u64);
            let all = pluralize(runs, "run");
            Some((Verdict::Broken, format!("a step did not come out as expected in {violated} of {all}")))
        }
        (status, ..) => verdict(status, &verdicts, untested),
    };
    // The answer says which settings meet the bounds.
    if sweep.answer.is_some()
        && matches!(sweep.status, Status::Violated | Status::Inconclusive)
        && sweep.violated_steps.is_empty()
        && let Some((_, text)) = &mut ruling
    {
        *text += " in at least one setting";
    }
    let ruling = with_omissions(ruling, sweep.status, &verdicts, &sweep.left_out);
    let ran = setup::sweep_lines(sweep);
    let printed = first_line(out, &sweep.scenario, ruling, &ran, width);
    out.push_str(lead);
    what_ran(out, sweep.shown_about(), &ran, printed, width);
}

/// A pass says what it does not cover, and so does a verdict that is inconclusive for no other reason.
fn with_omissions(ruling: Ruling, status: Status, verdicts: &[Verdict], left_out: &[Omission]) -> Ruling {
    let (sign, text) = ruling?;
    let is_open = status == Status::Inconclusive && !verdicts.contains(&Verdict::NotJudged);
    Some(match omissions::inconclusive(left_out) {
        Some(why) if is_open => (sign, why.into()),
        _ if status == Status::Passed => (sign, text + &omissions::reservation(left_out)),
        _ => (sign, text),
    })
}

/// The property that the first line names, because it passed and nothing else is expected.
pub(super) fn only_property_of_run(run: &SummaryOfRun) -> Option<&str> {
    let [only] = &run.expect[..] else { return None };
    let is_alone = run.status == Status::Passed && run.steps.iter().all(|step| step.held.is_none());
    if is_alone { property(only.subject.as_ref(), only.decision) } else { None }
}

pub(super) fn only_property_of_sweep(sweep: &SummaryOfSweep) -> Option<&str> {
    let is_alone = sweep.status == Status::Passed && !sweep.has_step_expectations;
    let first = sweep.expect.first()?;
    if !is_alone || sweep.expect.len() != sweep.settings.len() {
        return None;
    }
    let names = sweep.expect.iter().map(|verdict| {
        if verdict.expectation == first.expectation {
            property(verdict.subject.as_ref(), verdict.decision)
        } else {
            None
        }
    });
    names.reduce(Option::and)?
}

fn property(subject: Option<&ExpectationSubject>, decision: Option<Decision>) -> Option<&str> {
    match ExpectationKind::from_subject(subject) {
        ExpectationKind::ALL_HOLD => None,
        ExpectationKind::Holds(name) if decision != Some(Decision::NotTested) => Some(name),
        _ => None,
    }
}

fn not_violated(property: &str, runs: usize) -> (Verdict, String) {
    (Verdict::Held, format!("{property} was not violated in {}", pluralize(runs, "run")))
}

fn of_step(held: bool) -> Verdict {
    if held { Verdict::Held } else { Verdict::Broken }
}

/// The exit status in words; `None` if nothing was tested.
fn verdict(status: Status, all: &[Verdict], untested: usize) -> Ruling {
    let worst = match status {
        Status::Passed if all.is_empty() => return None,
        Status::Passed if untested > 0 => {
            let rest = if untested < all.len() {
                format!(", {} passed", with_commas((all.len() - untested) as u64))
            } else {
                String::new()
            };
            let untested = with_commas(untested as u64);
            let all = pluralize(all.len(), "expectation");
            return Some((Verdict::NotJudged, format!("{untested} of {all} not tested{rest}")));
        }
        Status::Passed => Verdict::Held,
        Status::Inconclusive => Verdict::NotJudged,
        Status::Violated => Verdict::Broken,
        Status::Failed => return Some((Verdict::Broken, "the program or a policy failed in a run".into())),
    };
    let text = match all.iter().filter(|verdict| **verdict == worst).count() {
        0 => status.to_string(),
        such => format!("{} of {} {status}", with_commas(such as u64), pluralize(all.len(), "expectation")),
    };
    Some((worst, text))
}

/// Without a verdict, the first line of `ran` takes its place. Returns how many lines of `ran` it has printed.
fn first_line(out: &mut String, name: &str, ruling: Ruling, ran: &[String], width: usize) -> usize {
    let Some((verdict, text)) = ruling else {
        if let Some(facts) = ran.first() {
            phrases(out, "", &format!("{name}: {facts}"), width, BOLD);
        }
        return 1;
    };
    let (color, mark) = sign(verdict);
    paragraph(out, &format!("{color}{mark}{RESET} "), 2, &format!("{name}: {text}"), width, BOLD);
    0
}

/// Writes what the scenario says of itself, and the lines that say what ran.
/// The first line of the screen already has `printed` of them.
pub(super) fn what_ran(out: &mut String, about: &str, ran: &[String], printed: usize, width: usize) {
    if !about.is_empty() {
        paragraph(out, "  ", 2, about, width, "");
    }
    if printed == 0
        && let Some(facts) = ran.first()
    {
        phrases(out, "  ", facts, width, "");
    }
    for line in ran.iter().skip(1) {
        paragraph(out, "  ", 4, line, width, "");
    }
}

/// Writes a paragraph whose lines end between its short phrases.
fn phrases(out: &mut String, begins: &str, text: &str, width: usize, style: &str) {
    let whole =
        |phrase: &str| if phrase.len() < width / 2 { phrase.replace(' ', NO_BREAK_SPACE) } else { phrase.into() };
    let mut lines = String::new();
    paragraph(&mut lines, begins, 2, &text.split(", ").map(whole).collect::<Vec<_>>().join(", "), width, style);
    out.push_str(&lines.replace(NO_BREAK_SPACE, " "));
}
