//! The CI reports of `run`, `sweep`, `choose` and `drill`. Each test case is a step, or an expectation in one setting.

use dynamo_sim_campaign::Status;
use dynamo_sim_campaign::advice::AnswerExt;
use dynamo_sim_campaign::harms::CheckHarmKind;
use dynamo_sim_campaign::harms::CheckHarmKindExt;
use dynamo_sim_campaign::harms::HarmKindExt;
use dynamo_sim_core::measure::humanize::{pluralize, with_commas};
use dynamo_sim_plot::table::Table;
use dynamo_sim_results::summary::{ExpectationKind, ExpectationSubject, SingleRunSummary, Summary, SweepSummary};

use super::{Markdown, Suite, TestCase};
use crate::cases::{self, CaseSelection, CaseSheet};
use crate::caveats::Caveats;
use crate::omissions;
use crate::outcome_tables::setup;
use crate::terminal::{render_run_outcomes, render_sweep_outcomes};

/// The width of the table of client outcomes, in columns.
const WIDTH: usize = 100;

/// The input to the CI reports of a run or a sweep.
pub struct Report<'a> {
    pub name: &'a str,
    pub status: Status,
    pub summary: &'a Summary,
    /// Whether the results come from `choose`, whose status depends only on its recommendation, even if other settings
    /// violate bounds.
    pub is_choice: bool,
    /// The terminal output, without ANSI styles.
    pub terminal_output: String,
    /// The commands that reproduce the first violating runs of a sweep.
    pub replay_commands: Vec<String>,
    /// Builds the table that the terminal shows for a sweep, with intervals. This reads all runs again.
    pub table: Box<dyn Fn() -> Option<Table> + 'a>,
    /// Returns the command that reproduces the run of a setting and a seed, if the results are stored.
    pub replay: Box<dyn Fn(usize, u64) -> Option<String> + 'a>,
}

impl Report<'_> {
    pub fn suite(&self) -> Suite {
        let mut cases = self.test_cases();
        if cases.is_empty() && self.omission_reason().is_none() {
            cases.push(TestCase::new("runs", self.status, &self.verdict(&[])));
        }
        cases.extend(self.harms().iter().map(|(name, text)| TestCase::harm(name, text)));
        Suite { output: self.terminal_output.clone(), ..Suite::new(self.name, cases) }
            .with_omissions(&self.summary.omissions(), self.status)
    }

    pub fn markdown(&self) -> String {
        let cases = self.test_cases();
        let has_verdict = !cases.is_empty() || self.status != Status::Passed;
        let heading = if has_verdict { format!("{}: {}", self.name, self.verdict(&cases)) } else { self.name.into() };
        let mut page = if self.is_untested(&cases) {
            Markdown::without_verdict(&heading)
        } else {
            Markdown::new(self.status, &heading)
        };
        let sweep = if let Summary::Sweep(sweep) = self.summary { Some(&**sweep) } else { None };
        let answer = sweep.and_then(|sweep| sweep.answer.as_ref());
        if let Some(answer) = answer
            && self.is_choice
        {
            page.paragraph(&answer.statement);
            page.list(answer.bounds.iter().map(|bound| &bound.text));
        }
        if !self.is_choice
            && let Some(worst) = sweep.and_then(cases::headline)
        {
            page.paragraph(&worst);
        }

        let (setup_lines, outcome_table) = match self.summary {
            Summary::Run(run) => (setup::run_lines(run), render_run_outcomes(run, WIDTH)),
            Summary::Sweep(sweep) => (setup::sweep_lines(sweep), render_sweep_outcomes(sweep, self.is_choice, WIDTH)),
        };
        page.paragraph(&setup_lines.join("; "));
        let selection = if self.is_choice { CaseSelection::WorstOfRecommended } else { CaseSelection::Worst };
        if let Some(sheet) = sweep.and_then(|sweep| CaseSheet::from_sweep(sweep, selection, usize::MAX)) {
            add_case_table(&mut page, sheet);
        }
        page.code(outcome_table.trim_end());
        if !self.is_choice || self.status == Status::Failed {
            page.problem_table(&cases);
            page.code(&self.replay_commands.join("\n"));
        }
        let caveats = Caveats { omissions: omissions::describe_omissions(&self.summary.omissions()), ..self.caveats() };
        let mut notes: Vec<_> = caveats.significant().cloned().collect();
        if !has_verdict {
            notes.push(self.verdict(&cases));
        }
        page.list(notes);

        if !self.is_choice
            && sweep.is_some_and(|sweep| sweep.settings.len() > 1 && !sweep.has_cases())
            && let Some(table) = &(self.table)()
        {
            page.number_table(table);
        }
        page.collapsible("Metrics and notes", |page| page.code(&self.terminal_output));
        page.finish()
    }

    /// Returns whether the exit status is 0 although there were no expectations, or a property was not tested.
    pub(super) fn is_untested(&self, cases: &[TestCase]) -> bool {
        self.status == Status::Passed && (cases.is_empty() || cases.iter().any(|case| case.status.is_none()))
    }

    pub(super) fn caveats(&self) -> Caveats {
        match self.summary {
            Summary::Run(run) => Caveats::from_run(run),
            Summary::Sweep(sweep) => Caveats::from_sweep(&sweep.for_display()),
        }
    }

    /// Returns the reason to report if the result is inconclusive and some requested checks got no verdict.
    fn omission_reason(&self) -> Option<&'static str> {
        if self.status != Status::Inconclusive {
            return None;
        }
        omissions::inconclusive_reason(&self.summary.omissions())
    }

    pub(super) fn verdict(&self, cases: &[TestCase]) -> String {
        let is_explained_by_a_case = cases.iter().any(|case| case.status == Some(self.status));
        match self.omission_reason() {
            Some(reason) if !is_explained_by_a_case => reason.into(),
            _ if self.status == Status::Passed => {
                self.summarize_cases(cases) + &omissions::passed_verdict_suffix(&self.summary.omissions())
            }
            _ => self.summarize_cases(cases),
        }
    }

    fn summarize_cases(&self, cases: &[TestCase]) -> String {
        let with_status = cases.iter().filter(|case| case.status == Some(self.status)).count();
        match self.status {
            Status::Failed => "a run ended with an internal error or a policy error".into(),
            Status::Passed if self.is_choice => "a setting meets the bounds".into(),
            Status::Violated if self.is_choice => "no setting meets the bounds".into(),
            Status::Inconclusive if self.is_choice => "undecided".into(),
            _ if cases.is_empty() => "no expectations, so nothing was tested".into(),
            Status::Passed if with_status < cases.len() => {
                format!(
                    "{} of {} not tested",
                    with_commas((cases.len() - with_status) as u64),
                    pluralize(cases.len(), "expectation")
                )
            }
            status if matches!(self.summary, Summary::Sweep(sweep) if sweep.settings.len() > 1) => {
                format!(
                    "{} of {} {status} (counted per setting)",
                    with_commas(with_status as u64),
                    pluralize(cases.len(), "expectation")
                )
            }
            status => {
                format!("{} of {} {status}", with_commas(with_status as u64), pluralize(cases.len(), "expectation"))
            }
        }
    }

    pub(super) fn test_cases(&self) -> Vec<TestCase> {
        let mut cases = match self.summary {
            Summary::Run(run) => run_test_cases(run),
            Summary::Sweep(sweep) => sweep_test_cases(sweep, self.is_choice, &self.replay),
        };
        // If no case explains why the command did not pass, add a generic one with that status. This happens with
        // earlier result formats, which do not name the violated steps of a sweep.
        let is_explained = self.status == Status::Passed || self.omission_reason().is_some();
        if !is_explained && cases.iter().all(|case| case.status != Some(self.status)) {
            cases.push(TestCase::new("runs", self.status, &self.status.to_string()));
        }
        cases
    }

    /// Returns the harms that clients saw, asserted or not, each as a stable name and a text with its count. For
    /// `choose`, only the recommended settings are included.
    fn harms(&self) -> Vec<(String, String)> {
        match self.summary {
            Summary::Run(run) => {
                let harm = |kind: CheckHarmKind| Some((kind.words().into(), kind.format_count(run.harm_count(kind)?)));
                CheckHarmKind::ALL.into_iter().filter_map(harm).collect()
            }
            Summary::Sweep(sweep) => {
                let headline = sweep.harms.iter().filter(|harm| harm.total > 0).map(|harm| {
                    let total = harm.kind.format_count(harm.total);
                    let runs = pluralize(harm.runs, "run");
                    (
                        harm.kind.to_check_kind(),
                        harm.setting,
                        format!("{total} in {} of {runs}", with_commas(harm.runs_with as u64)),
                    )
                });
                let others = sweep.settings.iter();
                let others = others.flat_map(|setting| {
                    setting.other_harm_totals().map(|(kind, total)| (kind, setting.setting, kind.sentence(total)))
                });
                let is_shown =
                    |setting| !self.is_choice || sweep.answer.iter().any(|answer| answer.best.contains(&setting));
                let mut seen: Vec<_> = headline.chain(others).filter(|(_, setting, _)| is_shown(*setting)).collect();
                seen.sort();
                seen.iter()
                    .map(|(kind, index, text)| {
                        (with_setting_name(kind.words(), sweep, *index), with_setting_name(text, sweep, *index))
                    })
                    .collect()
            }
        }
    }
}

fn run_test_cases(run: &SingleRunSummary) -> Vec<TestCase> {
    let steps = run.steps.iter().filter_map(|step| {
        let status = if step.held? { Status::Passed } else { Status::Violated };
        Some(TestCase::new(&format!("step {}", step.step), status, &step.broken.join("; ")))
    });
    let expectations = run.expect.iter().map(|verdict| TestCase {
        subject: property_label(verdict.subject.as_ref()),
        ..TestCase::from_decision(&verdict.text, verdict.decision, &verdict.because)
    });
    steps.chain(expectations).collect()
}

fn property_label(subject: Option<&ExpectationSubject>) -> Option<String> {
    match ExpectationKind::from_subject(subject) {
        ExpectationKind::Holds(property) => Some(property.into()),
        ExpectationKind::Breaks(property) => Some(format!("a counterexample to {property}")),
        ExpectationKind::Metric => None,
    }
}

fn sweep_test_cases(
    sweep: &SweepSummary,
    is_choice: bool,
    replay: &dyn Fn(usize, u64) -> Option<String>,
) -> Vec<TestCase> {
    let failed = sweep.failed.iter().map(|run| {
        let name = with_setting_name(&format!("seed {}", run.seed), sweep, run.setting as usize);
        TestCase::new(&name, Status::Failed, &format!("{}\n{}", run.because, run.replay))
    });
    let mut cases: Vec<TestCase> = failed.collect();
    if is_choice {
        cases.extend(
            sweep
                .answer
                .iter()
                .map(|answer| TestCase::new("a setting meets the bounds", answer.status(), &answer.statement)),
        );
        return cases;
    }
    for verdict in &sweep.expect {
        let text = match verdict.seed {
            Some(seed) => {
                format!("seed {seed}: {}\n{}", verdict.because, replay(verdict.setting, seed).unwrap_or_default())
            }
            None => verdict.because.clone(),
        };
        let name = with_setting_name(&verdict.text, sweep, verdict.setting);
        let subject =
            property_label(verdict.subject.as_ref()).map(|label| with_setting_name(&label, sweep, verdict.setting));
        cases.push(TestCase { subject, ..TestCase::from_decision(&name, verdict.decision, text.trim_end()) });
    }
    if sweep.has_step_expectations {
        let lines = sweep.violated_steps.iter().map(|violation| {
            let command =
                replay(violation.setting as usize, violation.seed).map_or(String::new(), |command| command + "\n");
            with_setting_name(
                &format!("step {} with seed {}", violation.step, violation.seed),
                sweep,
                violation.setting as usize,
            ) + "\n"
                + &command
        });
        let status = if sweep.violated_steps.is_empty() { Status::Passed } else { Status::Violated };
        cases.push(TestCase::new("steps", status, &lines.collect::<String>()));
    }
    cases
}

fn with_setting_name(text: &str, sweep: &SweepSummary, setting: usize) -> String {
    if sweep.settings.len() > 1 { format!("{text} ({})", sweep.setting_name(setting)) } else { text.into() }
}

fn add_case_table(page: &mut Markdown, sheet: CaseSheet) {
    let header = [
        "case",
        "target",
        "failed",
        "stale during",
        "stale in recovery",
        "read P99 ms",
        "write P99 ms",
        "recovered after",
    ];
    page.table(header, sheet.rows.into_iter().map(|(_, cells)| cells));
    page.list(sheet.losses.into_iter().chain(sheet.findings).chain([sheet.legend, sheet.assumptions]));
}
