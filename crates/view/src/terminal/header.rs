//! Writes the header of a run's or sweep's output: the verdict and the setup.

use dynamo_sim_campaign::Status;
use dynamo_sim_campaign::StatusExt;
use dynamo_sim_campaign::verdicts::{Decision, Omission};
use dynamo_sim_core::check::Verdict;
use dynamo_sim_core::measure::humanize::{pluralize, with_commas};
use dynamo_sim_results::summary::{ExpectationKind, ExpectationSubject, SingleRunSummary, SweepSummary};

use super::recommendation::undecided_settings;
use super::{BOLD, NO_BREAK_SPACE, RESET, display_width, verdict_symbol, write_paragraph};
use crate::omissions;
use crate::outcome_tables::setup;

/// A verdict, and the text that follows the scenario name.
type Headline = Option<(Verdict, String)>;

pub(super) fn write_for_run(out: &mut String, run: &SingleRunSummary, width: usize) {
    let steps = run.steps.iter().filter_map(|step| step.held).map(step_verdict);
    let verdicts: Vec<Verdict> = steps.chain(run.expect.iter().map(|expectation| expectation.held)).collect();
    let untested = run.expect.iter().filter(|expectation| expectation.decision == Some(Decision::NotTested)).count();
    let only = sole_run_property(run).map(|name| not_violated_headline(name, 1));
    let headline = with_omissions(
        only.or_else(|| status_headline(run.status, &verdicts, untested)),
        run.status,
        &verdicts,
        &run.left_out,
    );
    let setup_lines = setup::run_lines(run);
    let printed = write_headline(out, &run.scenario, headline, &setup_lines, width);
    write_setup(out, run.shown_about(), &setup_lines, printed, width);
}

/// Writes a sweep's header. The lines in `lead` go directly below the verdict.
pub(super) fn write_for_sweep(out: &mut String, sweep: &SweepSummary, lead: &str, width: usize) {
    let runs: usize = sweep.settings.iter().map(|setting| setting.runs).sum();
    let expectations = sweep.expect.chunk_by(|a, b| a.expectation == b.expectation);
    let untested = expectations
        .clone()
        .filter(|group| group.iter().any(|verdict| verdict.decision == Some(Decision::NotTested)))
        .count();
    let verdicts: Vec<Verdict> =
        expectations.filter_map(|group| group.iter().map(|verdict| verdict.held).max()).collect();
    let mut headline = match (sweep.status, sweep.violated_steps.len(), sole_sweep_property(sweep)) {
        (_, _, Some(name)) => Some(not_violated_headline(name, runs)),
        (Status::Passed, ..) if sweep.has_step_expectations && untested == 0 => {
            Some((Verdict::Held, "all expectations passed".into()))
        }
        (Status::Violated, violated @ 1.., _) => {
            let violated = with_commas(violated as u64);
            let total = pluralize(runs, "run");
            Some((Verdict::Broken, format!("a step had an unexpected result in {violated} of {total}")))
        }
        (status, ..) => status_headline(status, &verdicts, untested),
    };
    // With a recommendation, some settings may well meet the bounds, so make clear that this verdict need not apply to
    // all.
    if sweep.answer.is_some()
        && matches!(sweep.status, Status::Violated | Status::Inconclusive)
        && sweep.violated_steps.is_empty()
        && let Some((_, text)) = &mut headline
    {
        *text += " in at least one setting";
    }
    if let (Some((Verdict::Held, text)), count @ 1..) = (&mut headline, undecided_settings(sweep).count()) {
        *text += &format!(" in these runs; {} still undecided", pluralize(count, "setting"));
    }
    let headline = with_omissions(headline, sweep.status, &verdicts, &sweep.left_out);
    let setup_lines = setup::sweep_lines(sweep);
    let printed = write_headline(out, &sweep.scenario, headline, &setup_lines, width);
    out.push_str(lead);
    write_setup(out, sweep.shown_about(), &setup_lines, printed, width);
}

/// Updates the headline for requested checks that got no verdict. A pass gets a qualifier. If these omissions alone
/// make the result inconclusive, they replace the text.
fn with_omissions(headline: Headline, status: Status, verdicts: &[Verdict], omitted: &[Omission]) -> Headline {
    let (verdict, text) = headline?;
    let is_due_to_omissions = status == Status::Inconclusive && !verdicts.contains(&Verdict::NotJudged);
    Some(match omissions::inconclusive_reason(omitted) {
        Some(reason) if is_due_to_omissions => (verdict, reason.into()),
        _ if status == Status::Passed => (verdict, text + &omissions::passed_verdict_suffix(omitted)),
        _ => (verdict, text),
    })
}

/// Returns the property that the headline names, because it passed and is the only expectation.
pub(super) fn sole_run_property(run: &SingleRunSummary) -> Option<&str> {
    let [only] = &run.expect[..] else { return None };
    let is_sole_expectation = run.status == Status::Passed && run.steps.iter().all(|step| step.held.is_none());
    if is_sole_expectation { tested_property(only.subject.as_ref(), only.decision) } else { None }
}

pub(super) fn sole_sweep_property(sweep: &SweepSummary) -> Option<&str> {
    let is_sole_expectation = sweep.status == Status::Passed && !sweep.has_step_expectations;
    let first = sweep.expect.first()?;
    if !is_sole_expectation || sweep.expect.len() != sweep.settings.len() {
        return None;
    }
    let names = sweep.expect.iter().map(|verdict| {
        if verdict.expectation == first.expectation {
            tested_property(verdict.subject.as_ref(), verdict.decision)
        } else {
            None
        }
    });
    names.reduce(Option::and)?
}

fn tested_property(subject: Option<&ExpectationSubject>, decision: Option<Decision>) -> Option<&str> {
    match ExpectationKind::from_subject(subject) {
        ExpectationKind::ALL_HOLD => None,
        ExpectationKind::Holds(name) if decision != Some(Decision::NotTested) => Some(name),
        _ => None,
    }
}

fn not_violated_headline(property: &str, runs: usize) -> (Verdict, String) {
    (Verdict::Held, format!("`{property}` was not violated in {}", pluralize(runs, "run")))
}

fn step_verdict(held: bool) -> Verdict {
    if held { Verdict::Held } else { Verdict::Broken }
}

/// Describes the exit status. Returns `None` if nothing was tested.
fn status_headline(status: Status, verdicts: &[Verdict], untested: usize) -> Headline {
    let worst = match status {
        Status::Passed if verdicts.is_empty() => return None,
        Status::Passed if untested > 0 => {
            let rest = if untested < verdicts.len() {
                format!(", {} passed", with_commas((verdicts.len() - untested) as u64))
            } else {
                String::new()
            };
            let untested = with_commas(untested as u64);
            let total = pluralize(verdicts.len(), "expectation");
            return Some((Verdict::NotJudged, format!("{untested} of {total} not tested{rest}")));
        }
        Status::Failed => {
            return Some((Verdict::Broken, "a run ended with an internal error or a policy error".into()));
        }
        status => status.verdict(),
    };
    let text = match verdicts.iter().filter(|verdict| **verdict == worst).count() {
        0 => status.to_string(),
        count => format!("{} of {} {status}", with_commas(count as u64), pluralize(verdicts.len(), "expectation")),
    };
    Some((worst, text))
}

/// Writes the headline, or the first setup line if there is none. Returns the number of setup lines written.
fn write_headline(out: &mut String, name: &str, headline: Headline, setup_lines: &[String], width: usize) -> usize {
    let Some((verdict, text)) = headline else {
        if let Some(facts) = setup_lines.first() {
            write_phrases(out, "", &format!("{name}: {facts}"), width, BOLD);
        }
        return 1;
    };
    let (color, symbol) = verdict_symbol(verdict);
    write_paragraph(out, &format!("{color}{symbol}{RESET} "), 2, &format!("{name}: {text}"), width, BOLD);
    0
}

/// Writes the scenario's description and the setup lines. The headline already includes `printed` of them.
pub(super) fn write_setup(out: &mut String, description: &str, setup_lines: &[String], printed: usize, width: usize) {
    if !description.is_empty() {
        write_paragraph(out, "  ", 2, description, width, "");
    }
    if printed == 0
        && let Some(facts) = setup_lines.first()
    {
        write_phrases(out, "  ", facts, width, "");
    }
    for line in setup_lines.iter().skip(1) {
        write_paragraph(out, "  ", 4, line, width, "");
    }
}

/// Writes a paragraph without breaking lines inside its short comma-separated phrases.
fn write_phrases(out: &mut String, prefix: &str, text: &str, width: usize, style: &str) {
    let keep_together =
        |phrase: &str| if phrase.len() < width / 2 { phrase.replace(' ', NO_BREAK_SPACE) } else { phrase.into() };
    // A single line needs no room for the indent of further lines.
    let indent = if prefix.len() + display_width(text) <= width { 0 } else { 2 };
    let mut lines = String::new();
    write_paragraph(
        &mut lines,
        prefix,
        indent,
        &text.split(", ").map(keep_together).collect::<Vec<_>>().join(", "),
        width,
        style,
    );
    out.push_str(&lines.replace(NO_BREAK_SPACE, " "));
}
