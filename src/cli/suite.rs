//! Runs several scenarios sequentially in one command, with a combined report and the worst exit status.
//!
//! Each scenario runs in its own child process, so neither its memory use nor a crash affects the others. The child
//! gets the same arguments, and reports back through lines on standard output.

use std::process::{Output, Stdio};

use super::output::{CliError, is_stderr_terminal, print_data, print_message, print_styled, terminal_width};
use super::{EXIT_INTERNAL_ERROR, EXIT_INTERRUPTED, EXIT_OK, VerdictFormat, progress, signals, subprocess};
use crate::{ScenarioMessage, ScenarioReport, SuiteReport};

/// The prefix of a child's messages to the suite, which separates them from anything that a policy prints.
const MESSAGE_PREFIX: &str = "\0dynamo-sim\0";

pub(super) struct Suite<'a> {
    pub command: &'a str,
    pub files: &'a [String],
    pub format: VerdictFormat,
    pub details: bool,
    pub quiet: bool,
}

/// The part of a suite that is assigned to one child process.
pub(super) struct SuiteTask {
    /// The index of the scenario file among the arguments.
    index: usize,
    /// The width of the suite's output.
    width: usize,
    /// The folders that earlier scenarios use, in lower case since some file systems ignore case.
    used_folders: Vec<String>,
}

impl SuiteTask {
    /// Returns the task of this process, or `None` if it is not the child process of a suite.
    pub(super) fn current() -> Option<SuiteTask> {
        let task = subprocess::current_task()?;
        let (index, width) = task.split_once('/')?;
        Some(SuiteTask {
            index: index.parse().ok()?,
            width: width.parse().ok()?,
            used_folders: subprocess::task_items(),
        })
    }

    /// Reserves the folder `name`, or else the first of `NAME-2`, `NAME-3`, … that no earlier scenario uses.
    pub(super) fn reserve_folder(&self, name: &str) -> String {
        let folder = self.find_unused_folder(name);
        send_to_parent(&ScenarioMessage { folder: Some(folder.clone()), ..ScenarioMessage::default() });
        folder
    }

    fn find_unused_folder(&self, name: &str) -> String {
        let mut folders = crate::numbered_names(name);
        folders.find(|folder| !self.used_folders.contains(&folder.to_lowercase())).expect("the numbers do not end")
    }
}

pub(super) fn parent_terminal_width() -> Option<usize> {
    SuiteTask::current().map(|task| task.width)
}

fn send_to_parent(message: &ScenarioMessage) {
    // If this fails, the suite has ended.
    let _ = print_data(format!("{MESSAGE_PREFIX}{}\n", message.to_line()).as_bytes());
}

/// Forwards an error to the suite. Returns false if this process is not part of a suite.
pub(super) fn forward_error(error: &CliError) -> bool {
    let is_child = SuiteTask::current().is_some();
    if is_child {
        send_to_parent(&ScenarioMessage {
            exit_status: error.status,
            error: Some(error.message.clone()),
            ..ScenarioMessage::default()
        });
    }
    is_child
}

impl Suite<'_> {
    /// Runs all scenarios. An error ends only its own scenario. An interruption ends the suite, which reports the
    /// finished scenarios.
    pub(super) fn run(
        &self,
        run_scenario: impl FnOnce(&str, &SuiteTask) -> Result<ScenarioReport, CliError>,
    ) -> Result<u8, CliError> {
        if let Some(task) = SuiteTask::current().filter(|task| task.index < self.files.len()) {
            let report = Some(run_scenario(&self.files[task.index], &task)?);
            send_to_parent(&ScenarioMessage { report, ..ScenarioMessage::default() });
            return Ok(EXIT_OK);
        }
        let report = self.run_children();
        match self.format {
            VerdictFormat::Text if self.quiet => Ok(report.exit_status()),
            format => print(&report, format, self.details),
        }
    }

    fn run_children(&self) -> SuiteReport {
        let mut task = SuiteTask { index: 0, width: terminal_width(), used_folders: Vec::new() };
        let mut reports = Vec::new();
        let mut is_interrupted = false;
        progress::stop();
        signals::set_deferred(true);
        for file in self.files {
            is_interrupted |= signals::is_stop_requested();
            if is_interrupted {
                let message = "not run because the suite was interrupted";
                reports.push(ScenarioReport::from_error(file, self.command, EXIT_INTERRUPTED as u8, message));
                continue;
            }
            if is_stderr_terminal() && !self.quiet {
                print_message(&format!("{} of {}: {file}", task.index + 1, self.files.len()));
            }
            reports.push(run_in_child(file, &mut task).unwrap_or_else(|CliError { status, message }| {
                is_interrupted |= i32::from(status) == EXIT_INTERRUPTED;
                let plain = crate::strip_styles(&message);
                print_message(&if plain.contains(file.as_str()) { message } else { format!("{file}: {message}") });
                ScenarioReport::from_error(file, self.command, status, &plain)
            }));
            task.index += 1;
        }
        signals::set_deferred(false);
        SuiteReport::new(reports)
    }
}

/// Prints a report, and returns its exit status.
pub(super) fn print(report: &SuiteReport, format: VerdictFormat, details: bool) -> Result<u8, CliError> {
    match format {
        VerdictFormat::Text => print_styled(&report.text(details)),
        VerdictFormat::Json => print_data(report.json().as_bytes()),
        VerdictFormat::Junit => print_data(report.junit().as_bytes()),
        VerdictFormat::Markdown => print_data(report.markdown().as_bytes()),
    }?;
    Ok(report.exit_status())
}

/// Runs a scenario in a child process, and records the folder that the child has reserved.
fn run_in_child(file: &str, task: &mut SuiteTask) -> Result<ScenarioReport, CliError> {
    let output = subprocess::run(&format!("{}/{}", task.index, task.width), &task.used_folders, Stdio::piped());
    let stdout = output.as_ref().map(|output| String::from_utf8_lossy(&output.stdout)).unwrap_or_default();
    let mut folder = None;
    let mut result = None;
    for line in stdout.split_inclusive('\n') {
        let (passthrough, payload) = line.split_once(MESSAGE_PREFIX).unwrap_or((line, ""));
        print_data(passthrough.as_bytes())?;
        let reply = ScenarioMessage::from_line(payload).unwrap_or_default();
        let error = reply.error.map(|text| Err(CliError { status: reply.exit_status, message: text }));
        folder = folder.or(reply.folder);
        result = result.or(reply.report.map(Ok)).or(error);
    }
    let folder = folder.unwrap_or_else(|| task.find_unused_folder(&crate::Scenario::default_name(file)));
    task.used_folders.push(folder.to_lowercase());
    result.unwrap_or_else(|| match output {
        Ok(Output { status, .. }) => Err(subprocess::termination_error(status)),
        Err(error) => {
            Err(CliError { status: EXIT_INTERNAL_ERROR, message: format!("cannot start a child process: {error}") })
        }
    })
}
