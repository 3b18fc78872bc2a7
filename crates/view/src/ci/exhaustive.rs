//! The CI reports of an exhaustive check. Each test case is a property in one setting, and its failure text is the
//! counterexample.

use dynamo_sim_campaign::Status;

use super::{Markdown, Suite, TEST_ADVICE, TestCase};
use crate::exhaustive::{Report, StoryFinding};

fn test_cases(report: &Report) -> Vec<TestCase> {
    let case = |finding: &StoryFinding| {
        let suffix = match finding.status {
            Status::Inconclusive if finding.not_tested.is_some() => "",
            Status::Inconclusive if report.is_interrupted => ", but the search was interrupted",
            Status::Inconclusive => ", but the budget ran out",
            _ => "",
        };
        let mut text = [vec![finding.sentence() + suffix], finding.counterexample_lines()].concat().join("\n");
        if let Some(command) = &finding.test_command {
            text += &format!("\n{TEST_ADVICE}\n  {command}");
        }
        let is_skipped = finding.status == Status::Passed
            && !finding.is_named
            && finding.survives.is_none_or(|_| finding.faults.is_some());
        match finding.faults {
            Some(_) if is_skipped => TestCase::harm(&finding.subject(), &text),
            _ if is_skipped => TestCase::from_decision(&finding.subject(), None, &text),
            _ => TestCase::new(&finding.subject(), finding.status, &text),
        }
    };
    let mut cases: Vec<TestCase> = report.findings.iter().map(case).collect();
    if let Some(error) = &report.output_error {
        cases.push(TestCase::new("check", Status::Inconclusive, error));
    }
    cases
}

pub fn suite(report: &Report) -> Suite {
    Suite { output: report.scope_lines().join("\n"), ..Suite::new(&report.name, test_cases(report)) }
        .with_omissions(report.omissions(), report.status())
}

pub fn markdown(report: &Report) -> String {
    let mut page = Markdown::new(report.status(), &format!("{}: {}", report.name, report.verdict_sentence()));
    let mut remarks = report.caveats();
    remarks.extend(report.output_error.clone());
    page.list(remarks);
    let first = report.violations().into_iter().find(|finding| finding.status == Status::Violated);
    first.inspect(|finding| page.code(&finding.counterexample_lines().join("\n")));
    // One command is enough: the one that searches with the most faults also writes the tests for the other findings.
    let testable = report.findings.iter().filter(|finding| finding.test_command.is_some());
    if let Some(finding) = testable.max_by_key(|finding| finding.faults) {
        page.test_commands(finding.test_command.as_slice());
    }
    let shown = report.findings.iter().filter(|finding| finding.is_listed);
    page.table(
        ["property", "minimum faults to violate"],
        shown.map(|finding| [finding.subject(), finding.min_faults_cell()]),
    );
    page.collapsible("Search scope", |page| page.code(&report.scope_lines().join("\n")));
    page.finish()
}
