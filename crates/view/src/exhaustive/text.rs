//! The text output of an exhaustive check: the verdict, the first counterexamples, the minimum fault counts, and what
//! was tried.

use dynamo_sim_campaign::Status;
use dynamo_sim_core::measure::humanize::{pluralize, truncated_list, with_commas};
use dynamo_sim_data::text::escape_control_chars;
use dynamo_sim_scenario::generate::FaultKind;
use dynamo_sim_trace::explain::join_with_and;

use super::{Report, StoryFinding};
use crate::check::{
    WIDTH, describe_pinned_fields, join_paragraphs, numbered_list, status_symbol, wrap_list, wrap_with_label,
};
use crate::omissions;

/// The maximum number of counterexamples narrated without `--details`.
const MAX_NARRATED: usize = 2;

fn format_execution_count(count: u64) -> String {
    format!("{} {}", with_commas(count), if count == 1 { "execution" } else { "executions" })
}

pub(super) fn format_subject(property: &str, setting: &str) -> String {
    if setting.is_empty() { property.into() } else { format!("{property} with {setting}") }
}

impl StoryFinding {
    pub fn subject(&self) -> String {
        format_subject(&self.property, &self.setting)
    }

    /// Formats the finding as one sentence, without a full stop.
    pub fn sentence(&self) -> String {
        let subject = self.subject();
        match (self.faults, self.survives, &self.not_tested) {
            (.., Some(reason)) => format!("{subject} was not tested: {reason}"),
            (Some(0), ..) => format!("{subject} is violated without any faults"),
            (Some(1), ..) => format!("{subject} can be violated with 1 fault, but not without faults"),
            (Some(faults), ..) => {
                format!("{subject} can be violated with {faults} faults, but not with {}", faults - 1)
            }
            (None, Some(0), _) => format!("no fault-free execution violates {subject}"),
            (None, Some(faults), _) => {
                format!("no execution with up to {} violates {subject}", pluralize(faults, "fault"))
            }
            (None, None, _) => format!("no explored execution violates {subject}"),
        }
    }

    pub(crate) fn counterexample_lines(&self) -> Vec<String> {
        let cause = self.cause.iter().flat_map(|cause| wrap_with_label("    cause   ", cause));
        let repeat = self.command.iter().map(|command| format!("    repeat  {command}"));
        numbered_list(&self.steps).into_iter().chain(cause).chain(repeat).collect()
    }

    /// Formats the minimum number of faults as a table cell.
    pub(crate) fn min_faults_cell(&self) -> String {
        let sign =
            if self.status == Status::Passed { String::new() } else { format!("{} ", status_symbol(self.status)) };
        sign + &match (self.faults, self.survives) {
            (Some(faults), _) => faults.to_string(),
            (None, Some(faults)) => format!("> {faults}"),
            (None, None) if self.not_tested.is_some() => "not tested".into(),
            (None, None) => "not finished".into(),
        }
    }
}

impl Report {
    /// Formats the verdict as one sentence.
    pub(crate) fn verdict_sentence(&self) -> String {
        let status = self.status();
        let omitted = self.omissions();
        match omissions::inconclusive_reason(omitted) {
            Some(reason)
                if status == Status::Inconclusive && self.findings.iter().all(|finding| finding.status != status) =>
            {
                format!("Inconclusive: {reason}.")
            }
            _ if status == Status::Passed => {
                format!("{}{}.", self.base_verdict().trim_end_matches('.'), omissions::passed_verdict_suffix(omitted))
            }
            _ if !self.unfinished.is_empty() => {
                let properties = truncated_list(self.unfinished.iter().map(String::as_str), 8);
                let settings = if self.has_one_setting { "" } else { " in some settings" };
                format!("{} Left unfinished by --fail-fast{settings}: {properties}.", self.base_verdict())
            }
            _ => self.base_verdict(),
        }
    }

    /// Returns sentences about what the verdict does not cover.
    pub fn caveats(&self) -> Vec<String> {
        let mut caveats = omissions::describe_omissions(self.omissions());
        if self.status() != Status::Violated && self.limits.faults > 0 {
            caveats.extend(describe_pinned_fields(&self.pinned_fields));
        }
        caveats
    }

    fn base_verdict(&self) -> String {
        let status = self.status();
        let worst = self
            .findings
            .iter()
            .filter(|finding| finding.status == status)
            .min_by_key(|finding| finding.faults.unwrap_or(u32::MAX));
        let named: Vec<_> = self.findings.iter().filter(|finding| finding.is_named).collect();
        let had_faults = self.limits.faults > 0 && self.tried_faults().next().is_some();
        let up_to = if had_faults {
            format!("with up to {}", pluralize(self.limits.faults, "fault"))
        } else {
            "without faults".into()
        };
        match (status, worst, &named[..]) {
            (_, None, _) => {
                "Inconclusive: the scenario has no expectation that the exhaustive search can check.".into()
            }
            (Status::Passed, _, [only]) if !had_faults && only.faults.is_none() => {
                format!("Passed: no execution {up_to} violates {}.", only.subject())
            }
            (Status::Passed, _, [only]) => format!("Passed: {}.", only.sentence()),
            (Status::Passed, _, []) => {
                format!("Passed: no execution {up_to} violates a guarantee of this configuration.")
            }
            (Status::Passed, ..) if omissions::passed_verdict_suffix(self.omissions()).is_empty() => {
                format!("Passed: executions {up_to} meet all expectations.")
            }
            (Status::Passed, ..) => format!("Passed: executions {up_to} meet the expectations that could be checked."),
            (Status::Inconclusive, Some(first), _) if first.not_tested.is_some() => {
                format!("Inconclusive: {}.", first.sentence())
            }
            (Status::Inconclusive, Some(first), _) if self.is_interrupted => {
                format!("Inconclusive: {}, but the search was interrupted.", first.sentence())
            }
            (Status::Inconclusive, Some(first), _) => {
                let budget = format_execution_count(self.limits.executions);
                let fewer = first.survives.map_or(String::new(), |faults| format!(" or use --faults {faults}"));
                format!(
                    "Inconclusive: {}, but the budget of {budget} ran out; raise --budget{fewer}.",
                    first.sentence()
                )
            }
            (_, Some(first), _) if first.faults.is_none() => {
                format!("Failed: {}, but a violation was expected.", first.sentence())
            }
            (_, Some(first), _) if self.is_interrupted => {
                format!("Failed: {}; the search was interrupted.", first.sentence())
            }
            (_, Some(first), _) => format!("Failed: {}.", first.sentence()),
        }
    }

    /// Returns the findings with a counterexample. Those that fail the check come first, then those of named
    /// properties, then those with fewest faults.
    pub fn violations(&self) -> Vec<&StoryFinding> {
        let mut violations: Vec<_> = self.findings.iter().filter(|finding| finding.faults.is_some()).collect();
        violations.sort_by_key(|finding| (finding.status != Status::Violated, !finding.is_named, finding.faults));
        violations
    }

    pub fn text(&self, has_details: bool) -> String {
        let verdict = self.verdict_sentence();
        let violations = self.violations();
        let mut lines = wrap_with_label("", &format!("{} {verdict}", status_symbol(self.status())));
        let (doubts, _) = omissions::describe_omissions_by_effect(self.omissions());
        for text in self.caveats() {
            lines.extend(wrap_with_label(if doubts.contains(&text) { "  ! " } else { "  note " }, &text));
        }
        let should_narrate = |finding: &&&StoryFinding| {
            has_details || finding.status == Status::Violated || finding.is_named && violations.len() == 1
        };
        let narrated: Vec<_> = violations
            .iter()
            .take_while(should_narrate)
            .take(if has_details { usize::MAX } else { MAX_NARRATED })
            .collect();
        for finding in &narrated {
            if !verdict.contains(&finding.sentence()) {
                let sign = if finding.status == Status::Violated { "✗" } else { "Seen:" };
                lines.extend(wrap_with_label("", &format!("{sign} {}.", finding.sentence())));
            }
            lines.extend(finding.counterexample_lines());
        }
        let mut table = self.min_faults_table();
        if narrated.len() < violations.len() {
            table.push("Use --details to see every counterexample.".into());
        }
        let text = join_paragraphs([lines, table, self.scope_lines()]);
        text.lines().map(|line| format!("{}\n", escape_control_chars(line))).collect()
    }

    /// Formats the minimum fault counts, with a row per setting and a column per property if that fits.
    fn min_faults_table(&self) -> Vec<String> {
        let shown: Vec<_> = self.findings.iter().filter(|finding| finding.is_listed).collect();
        if shown.len() < 2 {
            return Vec::new();
        }
        let mut properties: Vec<&str> = Vec::new();
        for finding in &shown {
            if !properties.contains(&finding.property.as_str()) {
                properties.push(&finding.property);
            }
        }

        let header: Vec<_> = [""].iter().chain(&properties).map(ToString::to_string).collect();
        let mut rows = vec![header];
        for findings in shown.chunk_by(|finding, next| finding.setting == next.setting) {
            let mut row = vec![findings[0].setting.clone()];
            for property in &properties {
                let finding = findings.iter().find(|finding| finding.property == *property);
                row.push(finding.map_or(String::new(), |finding| finding.min_faults_cell()));
            }
            rows.push(row);
        }

        let grid = align_rows(rows);
        let fits = !self.has_one_setting && grid.iter().all(|line| line.chars().count() <= WIDTH);
        let lines = if fits {
            grid
        } else {
            align_rows(shown.iter().map(|finding| vec![finding.subject(), finding.min_faults_cell()]).collect())
        };
        let title = "Minimum number of faults that violate each property (✗ contradicts an expectation or guarantee):";
        [vec![title.into()], lines].concat()
    }

    /// Describes what was and was not tried.
    pub(crate) fn scope_lines(&self) -> Vec<String> {
        let keys = match self.key_owners.first() {
            Some(owners) if self.key_owners.len() == 1 => {
                format!("one key (owned by {})", join_with_and(owners.clone()))
            }
            Some(_) => format!("{} keys with different owners, one at a time", self.key_owners.len()),
            None => "one key at a time".into(),
        };
        let late = self.tried_kinds.contains(FaultKind::Slow).then_some("late messages");
        let mut tried: Vec<_> =
            late.into_iter().chain(self.tried_faults().map(FaultKind::exhaustive_label)).map(String::from).collect();
        if tried.is_empty() {
            tried.push("no faults".into());
        }
        let mut lines = wrap_list(&format!("Tried on {keys}:"), tried);
        lines.extend(wrap_list("Not tried:", self.untried_faults().into_iter().map(String::from).collect()));
        lines.push(format!("{}; digest {}", format_execution_count(self.executions), self.digest()));
        lines
    }
}

/// Formats rows with the first column left-aligned and the others right-aligned.
fn align_rows(rows: Vec<Vec<String>>) -> Vec<String> {
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let widths: Vec<_> = (0..rows[0].len()).map(width).collect();
    let line = |row: &Vec<String>| {
        let rest = row.iter().zip(&widths).skip(1).map(|(cell, width)| format!("  {cell:>width$}"));
        format!("  {:1$}", row[0], widths[0]) + &String::from_iter(rest)
    };
    rows.iter().map(line).collect()
}
