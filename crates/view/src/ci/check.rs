//! The CI reports of `check`. Each test case is a property, an expectation or a script step. Its failure text lists the
//! seeds that violated it, each with a replay command.

use dynamo_sim_campaign::StatusExt;
use std::collections::BTreeMap;

use dynamo_sim_campaign::Status;
use dynamo_sim_campaign::nines::refers_to_nines;
use dynamo_sim_campaign::verdicts::ExpectationDecision;
use dynamo_sim_core::check::{Expectation, Subject, Verdict};
use dynamo_sim_core::measure::humanize::{capitalize, pluralize};
use dynamo_sim_core::protocol::CoveragePoint;
use dynamo_sim_search::check::{ADDED_FAULTS_NOTICE, CheckHarm, Outcome, Seeds, SettingVerdict, is_cross_seed};

use super::{Markdown, Suite, TEST_ADVICE, TestCase};
use crate::check::{Report, harm_lines};

/// The maximum number of seeds listed for one test case.
const MAX_LISTED_SEEDS: usize = 20;

/// The outcome of a test case over all seeds.
#[derive(Default)]
struct CaseOutcome {
    /// One entry for each run that violated the test case.
    violations: Vec<String>,
    /// The reason why the test case is inconclusive, if it is.
    inconclusive_reason: Option<String>,
    /// The verdict, if the test case passed with a caveat or without being tested.
    qualified_pass: Option<ExpectationDecision>,
}

/// Builds the JUnit suite of a check, including the harms found in a user's scenario.
pub fn suite(report: &Report<'_>) -> Suite {
    let mut cases = test_cases(report.seeds, report.expectations, report.outcome, report.replay);
    for (name, command) in report.test_commands() {
        if let Some(case) = cases.iter_mut().find(|case| case.name == name) {
            case.text += &format!("{TEST_ADVICE}\n  {command}\n");
        }
    }
    cases.extend(report.outcome.settings.iter().map(setting_case));
    cases.extend(report.harms.iter().map(|harm| {
        let setting = if harm.setting.is_empty() { String::new() } else { format!(" ({})", harm.setting) };
        TestCase::harm(&format!("{}{setting}", harm.kind.words()), &harm_lines(harm).join("\n"))
    }));
    let property = |CheckHarm { kind, setting, runs_with, runs, .. }: &CheckHarm| {
        let setting = if setting.is_empty() { String::new() } else { format!(" ({setting})") };
        (format!("{}{setting}", kind.key()), format!("in {runs_with} of {}", pluralize(*runs, "run")))
    };
    let mut properties: Vec<_> = report.harms.iter().map(property).collect();
    if report.has_added_faults {
        properties.push(("faults_added".into(), ADDED_FAULTS_NOTICE.into()));
    }
    let heading = [vec![report.verdict_sentence()], report.caveats()].concat().join("\n");
    let output = format!("{heading}\n\n{}", report.survey_text());
    let suite = Suite { properties, output, ..Suite::new(report.name, cases) };
    suite.with_omissions(report.outcome.omissions(), report.outcome.verdict)
}

fn setting_case(verdict: &SettingVerdict) -> TestCase {
    let text = match (verdict.status.map(Status::verdict), verdict.failing_runs) {
        (Some(Verdict::Held), _) => String::new(),
        (None, _) => "an expectation was not tested in this setting, or none applies to it".into(),
        (Some(Verdict::NotJudged), _) => "an expectation is inconclusive in this setting".into(),
        (Some(Verdict::Broken), 0) => "an expectation over all seeds is violated".into(),
        (Some(Verdict::Broken), failing) => {
            format!("{failing} of {} failed", pluralize(verdict.runs, "run"))
        }
    };
    TestCase { name: format!("setting: {}", verdict.name), subject: None, status: verdict.status, text }
}

pub fn markdown(report: &Report<'_>) -> String {
    let heading = format!("{}: {}", report.name, report.verdict_sentence());
    let mut page = if report.is_untested() {
        Markdown::without_verdict(&heading)
    } else {
        Markdown::new(report.outcome.verdict, &heading)
    };
    for text in &report.caveats() {
        page.paragraph(text);
    }
    if report.has_added_faults {
        page.paragraph(&format!("{}.", capitalize(ADDED_FAULTS_NOTICE)));
    }
    page.problem_table(&test_cases(report.seeds, report.expectations, report.outcome, report.replay));
    page.code(&report.setting_rows(usize::MAX).join("\n"));
    page.code(&report.explanation_lines(0).join("\n"));
    report.seeds.failures.first().inspect(|failure| page.code(&(report.replay)(failure.seed)));
    page.test_commands(&report.test_commands().into_iter().map(|(_, command)| command).collect::<Vec<_>>());
    page.table(["harm", "cause"], report.harms.iter().map(|harm| [harm_lines(harm).remove(0), harm.cause.clone()]));
    page.collapsible("Commands and faults tried", |page| {
        page.code(&(report.survey_text() + &crate::check_format::totals_line(report.seeds)))
    });
    page.finish()
}

impl CaseOutcome {
    fn into_test_case(mut self, name: &str) -> TestCase {
        if let more @ 1.. = self.violations.len().saturating_sub(MAX_LISTED_SEEDS) {
            self.violations.splice(MAX_LISTED_SEEDS.., [format!("and {more} more")]);
        }
        match self.inconclusive_reason {
            _ if !self.violations.is_empty() => {
                TestCase::new(name, Status::Violated, &(self.violations.join("\n") + "\n"))
            }
            Some(reason) => TestCase::new(name, Status::Inconclusive, &reason),
            None => match self.qualified_pass {
                Some(ruling) => TestCase::from_decision(name, Some(ruling.decision), &ruling.reason),
                None => TestCase::new(name, Status::Passed, ""),
            },
        }
    }
}

fn test_cases(
    seeds: &Seeds,
    expectations: &[Expectation],
    outcome: &Outcome,
    replay: impl Fn(u64) -> String,
) -> Vec<TestCase> {
    let mut cases: BTreeMap<String, CaseOutcome> = BTreeMap::new();
    for (property, _) in seeds.rows.iter().filter(|(_, row)| row.asserted > 0) {
        cases.entry(property.name().into()).or_default();
    }
    let metric_expectations =
        expectations.iter().filter(|expectation| matches!(expectation.subject, Subject::Metric { .. }));
    for expectation in
        metric_expectations.filter(|expectation| !is_cross_seed(expectation) && !refers_to_nines(expectation))
    {
        (0..expectation.settings.len()).for_each(|index| _ = cases.entry(expectation.text(index)).or_default());
    }
    for (name, (runs, reason)) in &seeds.inconclusive {
        let seed = seeds.first_inconclusive_seeds[name];
        cases.entry(name.clone()).or_default().inconclusive_reason =
            Some(format!("inconclusive in {}: {reason} (first in seed {seed})", pluralize(*runs, "run")));
    }
    for failure in &seeds.failures {
        let setting = if failure.setting.is_empty() { String::new() } else { format!(" ({})", failure.setting) };
        for violation in &failure.violations {
            let line = format!("seed {}{setting}: {}\n  {}", failure.seed, violation.example, replay(failure.seed));
            cases.entry(violation.what.clone()).or_default().violations.push(line);
        }
    }
    for ruling in &outcome.decisions {
        let case = cases.entry(ruling.text.clone()).or_default();
        match ruling.decision.verdict() {
            Verdict::Held if ruling.reason.is_empty() => {}
            Verdict::Held => case.qualified_pass = Some(ruling.clone()),
            Verdict::Broken => case.violations.push(format!("setting {}: {}", ruling.setting, ruling.reason)),
            Verdict::NotJudged => case.inconclusive_reason = Some(format!("inconclusive: {}", ruling.reason)),
        }
    }
    let describe_missed = |point: &CoveragePoint| {
        format!("coverage point {} was not reached; no run had this rare event: {}", point.name(), point.about())
    };
    if !outcome.coverage_broken().is_empty() {
        cases.entry("marks".into()).or_default().violations =
            outcome.coverage_broken().iter().map(describe_missed).collect();
    }
    cases.into_iter().map(|(name, findings)| findings.into_test_case(&name)).collect()
}
