//! The first lines of the screen of a run or a sweep: the verdict, and what clients got.

use super::{BOLD, RESET, columns, paragraph, sign};
use crate::campaign::Status;
use crate::campaign::verdicts::ruling::Decision;
use crate::check::Verdict;
use crate::measure::wording::{count, counted};
use crate::results::summary::{SummaryOfRun, SummaryOfSweep};
use crate::view::headline;

pub(super) fn of_run(out: &mut String, run: &SummaryOfRun, width: usize) {
    let values: String = run.setting.0.iter().map(|(axis, value)| format!(" {axis}={value}")).collect();
    let subject = format!("{}{values}, seed {}", run.scenario, run.seed);
    let steps = run.steps.iter().filter_map(|step| step.held).map(of_step);
    let verdicts: Vec<Verdict> = steps.chain(run.expect.iter().map(|one| one.held)).collect();
    let untested = run.expect.iter().filter(|one| one.decision == Some(Decision::NotTested)).count();
    match verdict(run.status, &verdicts, untested) {
        verdict if run.has_show => claim_follows(out, &subject, verdict, width),
        verdict => lines(out, &subject, verdict, &headline::of_run(run), width),
    }
}

pub(super) fn of_sweep(out: &mut String, sweep: &SummaryOfSweep, width: usize) {
    let runs = || sweep.settings.iter().map(|setting| setting.runs);
    let most = runs().max().unwrap_or(0);
    let seeds = format!("{}{}", if runs().any(|runs| runs < most) { "up to " } else { "" }, counted(most, "seed"));
    let subject = match sweep.settings.len() {
        2.. if !sweep.has_cases() => format!("{}, {}, {seeds}", sweep.scenario, counted(runs().len(), "setting")),
        _ => format!("{}, {seeds}", sweep.scenario),
    };
    let expectations = sweep.expect.chunk_by(|a, b| a.expectation == b.expectation);
    let untested =
        expectations.clone().filter(|all| all.iter().any(|one| one.decision == Some(Decision::NotTested))).count();
    let verdicts: Vec<Verdict> = expectations.filter_map(|all| all.iter().map(|one| one.held).max()).collect();
    let verdict = match (sweep.status, sweep.violated_steps.len()) {
        (Status::Passed, _) if sweep.has_step_expectations && untested == 0 => {
            Some((Verdict::Held, "all expectations passed".into()))
        }
        (Status::Violated, violated @ 1..) => {
            let (violated, all) = (count(violated as u64), counted(runs().sum::<usize>(), "run"));
            Some((Verdict::Broken, format!("a step did not come out as expected in {violated} of {all}")))
        }
        (status, _) => verdict(status, &verdicts, untested),
    };
    match (verdict, headline::of_sweep(sweep)) {
        // The answer follows, which says what settings meet the bounds.
        (None, _) if sweep.answer.is_some() => paragraph(out, "", 0, &format!("{subject}:"), width, ""),
        (Some((verdict, text)), _) if sweep.answer.is_some() => {
            let is_partial =
                matches!(sweep.status, Status::Violated | Status::Inconclusive) && sweep.violated_steps.is_empty();
            lines(
                out,
                &subject,
                Some((verdict, text + if is_partial { " in at least one setting" } else { "" })),
                "",
                width,
            );
        }
        // The legend of the table of cases names the seeds.
        (None, worst) if !sweep.cases.is_empty() => paragraph(out, "", 0, &worst, width, BOLD),
        (verdict, _) if sweep.has_show && !sweep.has_cases() => claim_follows(out, &subject, verdict, width),
        (verdict, finding) => lines(out, &subject, verdict, &finding, width),
    }
}

/// Writes the opening for a scenario with `show`, whose own numbers come first and whose harms come last.
fn claim_follows(out: &mut String, subject: &str, verdict: Option<(Verdict, String)>, width: usize) {
    match verdict {
        None => paragraph(out, "", 0, subject, width, BOLD),
        verdict => lines(out, subject, verdict, "", width),
    }
}

fn of_step(held: bool) -> Verdict {
    if held { Verdict::Held } else { Verdict::Broken }
}

/// The exit status in words; `None` if nothing was tested.
fn verdict(status: Status, all: &[Verdict], untested: usize) -> Option<(Verdict, String)> {
    let worst = match status {
        Status::Passed if all.is_empty() => return None,
        Status::Passed if untested > 0 => {
            let rest = if untested < all.len() {
                format!(", {} passed", count((all.len() - untested) as u64))
            } else {
                String::new()
            };
            let (untested, all) = (count(untested as u64), counted(all.len(), "expectation"));
            return Some((Verdict::NotJudged, format!("{untested} of {all} not tested{rest}")));
        }
        Status::Passed => Verdict::Held,
        Status::Inconclusive => Verdict::NotJudged,
        Status::Violated => Verdict::Broken,
        Status::Failed => return Some((Verdict::Broken, "the program or a policy failed in a run".into())),
    };
    let text = match all.iter().filter(|verdict| **verdict == worst).count() {
        0 => status.to_string(),
        such => format!("{} of {} {status}", count(such as u64), counted(all.len(), "expectation")),
    };
    Some((worst, text))
}

fn lines(out: &mut String, subject: &str, verdict: Option<(Verdict, String)>, finding: &str, width: usize) {
    let (begins, first) = match verdict.map(|(verdict, text)| (sign(verdict), text)) {
        Some(((color, mark), text)) => (format!("{color}{mark}{RESET} "), format!("{subject}: {text}.")),
        None if finding.is_empty() => (String::new(), format!("{subject}: no operations and no expectations.")),
        None => (String::new(), format!("{subject}:")),
    };
    let whole = format!("{first} {finding}");
    // If verdict and finding do not fit on one line, the finding moves to the second line, provided that it fits there.
    if columns(&begins) + columns(&whole) > width && (1..=width.saturating_sub(2)).contains(&columns(finding)) {
        paragraph(out, &begins, 2, &first, width, BOLD);
        paragraph(out, "  ", 2, finding, width, BOLD);
    } else {
        paragraph(out, &begins, 2, &whole, width, BOLD);
    }
}

pub(super) fn about(out: &mut String, text: &str, width: usize) {
    if !text.is_empty() {
        paragraph(out, "", 0, text, width, "");
    }
}
