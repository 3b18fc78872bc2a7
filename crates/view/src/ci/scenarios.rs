//! The combined report of a command that was given several scenarios.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::Path;

use dynamo_sim_campaign::Status;
use dynamo_sim_campaign::harms::CheckHarmKind;
use dynamo_sim_campaign::verdicts::{Omission, OmissionKind};
use dynamo_sim_compare::{ChangeVerdict, ComparisonReport};
use dynamo_sim_core::measure::humanize::{pluralize, truncated_list};
use dynamo_sim_data::pretty;
use dynamo_sim_data::text::escape_control_chars;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use super::markdown::status_emoji;
use super::{Markdown, Suite, TestCase, changes, check, exhaustive, junit, markdown_error_report, results};
use crate::comparison::{comparison_verdict, prefix_with_setting};
use crate::omissions::describe_omissions;

/// The Markdown size in bytes beyond which no more per-scenario reports are appended. GitHub allows 65,536 characters
/// in a comment.
const MAX_MARKDOWN_BYTES: usize = 60_000;

const WITHOUT_EXPECTATIONS: &str = "without expectations";
const PARTIALLY_PASSED: &str = "passed but only partly evaluated";
const WITH_ERROR: &str = "ended with an error";
const NOT_TESTED: &str = "with a property that was not tested";

/// The outcome of one scenario of a suite.
#[derive(Serialize, Deserialize)]
pub struct ScenarioReport {
    /// `Failed` for any error.
    status: Status,
    pub exit_status: u8,
    /// The category under which the suite's verdict counts this scenario, such as `violated`.
    counted_as: String,
    /// Whether the scenario does not count as passed although its exit status is 0.
    is_untested: bool,
    /// Whether the command, by design, can evaluate nothing in this scenario.
    is_skipped: bool,
    verdict: String,
    /// The JUnit suite, which is named after the file since several scenarios may have the same name.
    junit: Suite,
    markdown: String,
    directory: Option<String>,
    /// Sentences about the requested checks that have no verdict.
    left_out: Vec<String>,
    /// Advice on how to get a verdict.
    advice: Vec<String>,
    /// The output for this scenario alone, as JSON and with `--details`.
    pub json: String,
    pub details: String,
}

/// A message from a scenario's process to the suite. The folder is sent first, followed by the report or an error.
#[derive(Default, Serialize, Deserialize)]
pub struct ScenarioMessage {
    pub folder: Option<String>,
    pub report: Option<ScenarioReport>,
    pub error: Option<String>,
    pub exit_status: u8,
}

impl ScenarioMessage {
    pub fn to_line(&self) -> String {
        serde_json::to_string(self).expect("all keys are strings")
    }

    pub fn from_line(line: &str) -> Option<ScenarioMessage> {
        serde_json::from_str(line).ok()
    }
}

impl ScenarioReport {
    pub fn from_results(file: &str, report: &results::Report<'_>, directory: Option<&Path>) -> ScenarioReport {
        let cases = report.test_cases();
        let first = cases.iter().find(|case| case.status == Some(report.status) && report.status != Status::Passed);
        let verdict = report.verdict(&cases) + &first.map_or(String::new(), |case| format!(": {}", case.label()));
        let verdict =
            verdict + &report.caveats().critical.first().map_or(String::new(), |text| format!("; however, {text}"));
        let directory = directory.map(|path| path.display().to_string());
        let untested =
            report.is_untested(&cases).then_some(if cases.is_empty() { WITHOUT_EXPECTATIONS } else { NOT_TESTED });
        ScenarioReport { directory, ..Self::new(file, report.status, &verdict, report.suite(), report.markdown()) }
            .with_omissions(&report.summary.omissions())
            .with_untested_category(untested)
    }

    pub fn from_check(file: &str, report: &crate::check::Report<'_>) -> ScenarioReport {
        let seed =
            report.seeds.failures.first().map_or(String::new(), |failure| format!("; see seed {}", failure.seed));
        let added = if report.has_added_faults { "; the file has no faults, so random ones were added" } else { "" };
        let verdict = format!("{}{added}{seed}", report.verdict_sentence().trim_end_matches('.'));
        let combined = Self::new(file, report.outcome.verdict, &verdict, check::suite(report), check::markdown(report));
        combined
            .with_omissions(report.outcome.omissions())
            .with_untested_category(report.is_untested().then_some(NOT_TESTED))
    }

    pub fn from_exhaustive_check(file: &str, report: &crate::exhaustive::Report) -> ScenarioReport {
        let answer = report.verdict_sentence();
        Self::new(
            file,
            report.status(),
            answer.trim_end_matches('.'),
            exhaustive::suite(report),
            exhaustive::markdown(report),
        )
        .with_omissions(report.omissions())
    }

    /// Creates the report of a scenario that has no expectation that an exhaustive check can evaluate.
    pub fn skipped_unsupported(file: &str) -> ScenarioReport {
        let reason =
            "the exhaustive search checks only properties and harms that must be 0; use `run` for this scenario";
        Self::skipped(file, reason)
    }

    /// Creates the report of a generated regression test, which an exhaustive check skips: searching it would only
    /// repeat the search of the scenario that it extends.
    pub fn skipped_regression_test(file: &str) -> ScenarioReport {
        Self::skipped(file, "the file is a regression test; use `run` to check it")
    }

    fn skipped(file: &str, reason: &str) -> ScenarioReport {
        let report = Self::from_omission(&Omission::new(file, reason, OmissionKind::Unsupported));
        ScenarioReport { counted_as: "skipped".into(), is_skipped: true, ..report }
    }

    pub fn from_comparison(name: &str, comparison: &ComparisonReport) -> ScenarioReport {
        let status = comparison.status();
        let answer = comparison_verdict(comparison);
        let counted_as = match status {
            Status::Passed => "with no observed regression",
            Status::Inconclusive => "undecided",
            _ => "worse",
        };
        let report = Self::new(
            name,
            status,
            answer.trim_end_matches('.'),
            changes::comparison_suite(comparison),
            changes::comparison_markdown(comparison),
        );
        let mut report =
            ScenarioReport { counted_as: counted_as.into(), ..report }.with_omissions(&comparison.left_out);
        // The suite omits the full report of a scenario that passed, so add its warnings to the lines that are printed.
        if status == Status::Passed {
            report.left_out.extend(comparison.warnings.clone());
            for row in comparison.rows.iter().filter(|row| row.verdict == ChangeVerdict::TooRare) {
                report.left_out.push(format!(
                    "{}: too rare to compare; {}",
                    prefix_with_setting(row, &row.measure),
                    row.reason
                ));
            }
        }
        report
    }

    /// Creates the report of a result directory that has no verdict.
    pub fn from_omission(omission: &Omission) -> ScenarioReport {
        let case = TestCase::from_omission(omission);
        let is_unexcused = omission.excuse == OmissionKind::Unexcused;
        let status = case.status.unwrap_or(Status::Passed);
        let verdict = case.text.clone();
        let report = Self::new(&omission.what, status, &verdict, Suite::new("", vec![case]), String::new());
        let counted_as = if is_unexcused { "unfinished" } else { "not evaluated" }.into();
        let json = json!({ "left_out": [omission] }).to_string();
        ScenarioReport { counted_as, is_untested: !is_unexcused, json, ..report }
    }

    /// Creates the report of a scenario that is in only one of the compared suites. If it is missing from the new suite
    /// (`is_missing`), the result is inconclusive, because that may hide a regression.
    pub fn unpaired(name: &str, is_missing: bool) -> ScenarioReport {
        let (status, counted_as, verdict) = if is_missing {
            (
                Status::Inconclusive,
                "missing in new",
                "missing in new: the scenario was removed, was renamed, or ended with an error",
            )
        } else {
            (Status::Passed, "only in new", "only in new, so nothing was compared")
        };
        let case = TestCase { status: is_missing.then_some(status), ..TestCase::new("compare", status, verdict) };
        let report = Self::new(name, status, verdict, Suite::new(name, vec![case]), String::new());
        ScenarioReport { counted_as: counted_as.into(), is_untested: !is_missing, ..report }
    }

    /// Creates the report of a scenario with several result `folders`. Each of the `commands` compares one pair.
    pub fn ambiguous(name: &str, folders: &[String], commands: Vec<String>) -> ScenarioReport {
        let status = Status::Inconclusive;
        let verdict = format!("multiple result directories, and no record of which is current: {}", folders.join(", "));
        let alternative = if commands.is_empty() { "." } else { ", or compare one pair, such as:" };
        let mut advice = vec![format!("Move the outdated results out of the compared directories{alternative}")];
        advice.extend(commands);
        let explanation = format!("{verdict}\n{}", advice.join("\n"));

        let mut page = Markdown::new(status, &format!("{name} has multiple results"));
        page.code(&advice.join("\n"));
        let suite = Suite::new(name, vec![TestCase::new("compare", status, &explanation)]);
        let reason = format!("the scenario has {explanation}");
        let omission = Omission::new(name, &reason, OmissionKind::Unexcused);
        ScenarioReport {
            counted_as: "undecided".into(),
            json: json!({ "left_out": [omission] }).to_string(),
            advice,
            ..Self::new(name, status, &verdict, suite, page.finish())
        }
    }

    /// Keeps the verdict of a scenario whose files could not be written, and counts it as an error.
    pub fn with_error(self, exit_status: u8) -> ScenarioReport {
        ScenarioReport { status: Status::Failed, exit_status, counted_as: WITH_ERROR.into(), ..self }
    }

    fn with_omissions(self, omissions: &[Omission]) -> ScenarioReport {
        let is_partial = self.status == Status::Passed
            && omissions.iter().any(|omission| omission.excuse == OmissionKind::Unsupported);
        let counted_as = if is_partial { PARTIALLY_PASSED.into() } else { self.counted_as };
        ScenarioReport { left_out: describe_omissions(omissions), counted_as, ..self }
    }

    fn with_untested_category(self, category: Option<&str>) -> ScenarioReport {
        ScenarioReport {
            counted_as: category.map_or(self.counted_as, String::from),
            is_untested: category.is_some(),
            ..self
        }
    }

    pub fn from_error(file: &str, command: &str, exit_status: u8, message: &str) -> ScenarioReport {
        let suite = Suite::new(file, vec![TestCase::new(command, Status::Inconclusive, message)]);
        let verdict = message.lines().next().unwrap_or("");
        let markdown = markdown_error_report(file, command, message);
        let verdict = verdict.strip_prefix(&format!("{file}: ")).unwrap_or(verdict);
        ScenarioReport { exit_status, ..Self::new(file, Status::Failed, verdict, suite, markdown) }
    }

    fn symbol<M: ToString>(&self, status_symbol: fn(Status) -> M) -> String {
        if self.is_untested { "–".into() } else { status_symbol(self.status).to_string() }
    }

    fn new(file: &str, status: Status, verdict: &str, suite: Suite, markdown: String) -> ScenarioReport {
        // A scenario that passes may still have harms such as lost writes, so its verdict lists them.
        let is_seen =
            |harm: &&str| suite.cases.iter().any(|case| case.name.starts_with(&TestCase::harm(harm, "").name));
        let harms: Vec<_> = CheckHarmKind::ALL.into_iter().map(CheckHarmKind::words).filter(is_seen).collect();
        let verdict = match status {
            Status::Passed if !harms.is_empty() => {
                format!("{verdict}; harms seen: {}", truncated_list(harms.iter().copied(), 2))
            }
            _ => verdict.into(),
        };
        let junit = Suite { name: file.into(), ..suite };
        let exit_status = status.exit_code();
        let (directory, left_out, json, details) = Default::default();
        let counted_as = if status == Status::Failed { WITH_ERROR.into() } else { status.to_string() };
        ScenarioReport {
            status,
            exit_status,
            counted_as,
            is_untested: false,
            is_skipped: false,
            verdict,
            junit,
            markdown,
            directory,
            left_out,
            advice: Vec::new(),
            json,
            details,
        }
    }
}

/// The reports of all scenarios, in the order of the arguments.
pub struct SuiteReport(pub Vec<ScenarioReport>);

impl SuiteReport {
    /// Creates a suite report. Skipped scenarios do not affect the status, unless all are skipped, which is
    /// inconclusive.
    pub fn new(mut reports: Vec<ScenarioReport>) -> SuiteReport {
        if reports.iter().all(|report| report.is_skipped) {
            for report in &mut reports {
                report.status = Status::Inconclusive;
                report.exit_status = Status::Inconclusive.exit_code();
                report.junit.cases = vec![TestCase::new("check", Status::Inconclusive, &report.verdict)];
            }
        }
        SuiteReport(reports)
    }

    /// Returns the worst exit status: an error outranks a violation, which outranks an inconclusive result.
    pub fn exit_status(&self) -> u8 {
        self.0.iter().map(|report| (report.status, report.exit_status)).max().map_or(0, |(_, exit_status)| exit_status)
    }

    fn status(&self) -> Status {
        self.0.iter().map(|report| report.status).max().unwrap_or(Status::Passed)
    }

    fn verdict(&self) -> String {
        let mut counts = BTreeMap::new();
        for report in &self.0 {
            *counts.entry((Reverse(report.status), report.is_untested, &report.counted_as)).or_insert(0) += 1;
        }
        let parts = counts.iter().map(|((.., counted_as), count)| format!("{count} {counted_as}"));
        format!("{}: {}.", pluralize(self.0.len(), "scenario"), Vec::from_iter(parts).join(", "))
    }

    pub fn text(&self, has_details: bool) -> String {
        let mark = crate::check::status_symbol;
        let width = self.0.iter().map(|report| report.junit.name.chars().count()).max().unwrap_or(0);
        let mut text = format!("{} {}\n", mark(self.status()), self.verdict());
        for report in &self.0 {
            let destination = report.directory.as_ref().map_or(String::new(), |path| format!(" → {path}"));
            text += &escape_control_chars(&format!(
                "  {} {:width$}  {}{destination}",
                report.symbol(mark),
                report.junit.name,
                report.verdict
            ));
            text.push('\n');
            text.extend(report.left_out.iter().map(|sentence| format!("      ! {}\n", escape_control_chars(sentence))));
            text.extend(report.advice.iter().map(|line| format!("      {}\n", escape_control_chars(line))));
        }
        for report in self.0.iter().filter(|report| has_details && !report.details.is_empty()) {
            text += &format!("\n{}:\n{}", escape_control_chars(&report.junit.name), report.details);
        }
        text
    }

    pub fn json(&self) -> String {
        let scenarios = self.0.iter().map(|report| {
            json!({
                "file": report.junit.name, "exit_status": report.exit_status, "verdict": report.verdict,
                "directory": report.directory, "result": serde_json::from_str::<Json>(&report.json).ok(),
            })
        });
        pretty(&json!({ "exit_status": self.exit_status(), "scenarios": scenarios.collect::<Json>() }))
    }

    pub fn junit(&self) -> String {
        junit::render_document(&self.0.iter().map(|report| &report.junit).collect::<Vec<_>>())
    }

    /// Formats a summary table, followed by the reports of the scenarios that did not pass. The worst come first, since
    /// the output may be truncated.
    pub fn markdown(&self) -> String {
        let mut reports = Vec::from_iter(&self.0);
        reports.sort_by_key(|report| Reverse(report.status));
        let mut page = Markdown::new(self.status(), &self.verdict());
        let rows = reports
            .iter()
            .map(|report| [format!("{} {}", report.symbol(status_emoji), report.junit.name), report.verdict.clone()]);
        page.table(["scenario", "verdict"], rows);
        let passed = reports.iter().filter(|report| report.status == Status::Passed);
        page.list(
            passed
                .flat_map(|report| report.left_out.iter().map(|sentence| format!("{}: {sentence}", report.junit.name))),
        );
        let mut text = page.finish();
        for report in reports.iter().filter(|report| report.status != Status::Passed) {
            if text.len() + report.markdown.len() > MAX_MARKDOWN_BYTES {
                return text + "… output truncated; use `--format json` for the full results.\n\n";
            }
            text += &report.markdown;
        }
        text
    }
}
