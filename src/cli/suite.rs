//! Runs several scenarios sequentially in one command, with a combined report and the worst exit status.
//!
//! Each scenario runs in its own child process, so neither its memory use nor a crash affects the others. The child
//! gets the same arguments, and reports back through lines on standard output.

use std::process::{Output, Stdio};

use super::out::{Stop, is_stderr_a_terminal, print_data, print_styled, say, terminal_width};
use super::{FAILED, HELD, INTERRUPTED, VerdictFormat, apart, meter, stop};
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
pub(super) struct SuiteShard {
    /// The index of the scenario file among the arguments.
    number: usize,
    /// The width of the suite's output.
    width: usize,
    /// The folders that earlier scenarios use, in lower case since some file systems ignore case.
    taken: Vec<String>,
}

impl SuiteShard {
    /// Returns the task of this process, or `None` if it is not the child process of a suite.
    pub fn of_this_process() -> Option<SuiteShard> {
        let task = apart::task()?;
        let mut fields = task.split('/');
        Some(SuiteShard {
            number: fields.next()?.parse().ok()?,
            width: fields.next()?.parse().ok()?,
            taken: fields.map(String::from).collect(),
        })
    }

    fn task(&self) -> String {
        self.taken.iter().fold(format!("{}/{}", self.number, self.width), |task, folder| task + "/" + folder)
    }

    /// Reserves the folder `name`, or else the first of `NAME-2`, `NAME-3`, … that no earlier scenario uses.
    pub fn take_folder(&self, name: &str) -> String {
        let folder = self.free_folder(name);
        answer(&ScenarioMessage { folder: Some(folder.clone()), ..ScenarioMessage::default() });
        folder
    }

    fn free_folder(&self, name: &str) -> String {
        let mut folders = crate::numbered_names(name);
        folders.find(|folder| !self.taken.contains(&folder.to_lowercase())).expect("the numbers do not end")
    }
}

pub(super) fn width_of_the_suite() -> Option<usize> {
    SuiteShard::of_this_process().map(|task| task.width)
}

fn answer(message: &ScenarioMessage) {
    // If this fails, the suite has ended.
    let _ = print_data(format!("{MESSAGE_PREFIX}{}\n", message.line()).as_bytes());
}

/// Forwards an error to the suite. Returns false if this process is not part of a suite.
pub(super) fn forward_error(error: &Stop) -> bool {
    let is_child = SuiteShard::of_this_process().is_some();
    if is_child {
        answer(&ScenarioMessage {
            exit_status: error.status,
            error: Some(error.why.clone()),
            ..ScenarioMessage::default()
        });
    }
    is_child
}

impl Suite<'_> {
    /// Runs all scenarios. An error ends only its own scenario. An interruption ends the suite, which reports the
    /// finished scenarios.
    pub fn run(
        &self,
        run_scenario: impl FnOnce(&str, &SuiteShard) -> Result<ScenarioReport, Stop>,
    ) -> Result<u8, Stop> {
        if let Some(task) = SuiteShard::of_this_process().filter(|task| task.number < self.files.len()) {
            let report = Some(run_scenario(&self.files[task.number], &task)?);
            answer(&ScenarioMessage { report, ..ScenarioMessage::default() });
            return Ok(HELD);
        }
        let report = self.all();
        match self.format {
            VerdictFormat::Text if self.quiet => Ok(report.exit_status()),
            format => print(&report, format, self.details),
        }
    }

    fn all(&self) -> SuiteReport {
        let mut task = SuiteShard { number: 0, width: terminal_width(), taken: Vec::new() };
        let mut reports = Vec::new();
        let mut is_interrupted = false;
        meter::stop();
        stop::listen(true);
        for file in self.files {
            is_interrupted |= stop::is_requested();
            if is_interrupted {
                let message = "not run, since the suite was interrupted";
                reports.push(ScenarioReport::of_error(file, self.command, INTERRUPTED as u8, message));
                continue;
            }
            if is_stderr_a_terminal() && !self.quiet {
                say(&format!("{} of {}: {file}", task.number + 1, self.files.len()));
            }
            reports.push(run_in_child(file, &mut task).unwrap_or_else(|Stop { status, why: message }| {
                is_interrupted |= i32::from(status) == INTERRUPTED;
                let plain = anstream::adapter::strip_str(&message).to_string();
                say(&if plain.contains(file.as_str()) { message } else { format!("{file}: {message}") });
                ScenarioReport::of_error(file, self.command, status, &plain)
            }));
            task.number += 1;
        }
        stop::listen(false);
        SuiteReport::new(reports)
    }
}

/// Prints a report, and returns its exit status.
pub(super) fn print(report: &SuiteReport, format: VerdictFormat, details: bool) -> Result<u8, Stop> {
    match format {
        VerdictFormat::Text => print_styled(&report.text(details)),
        VerdictFormat::Json => print_data(report.json().as_bytes()),
        VerdictFormat::Junit => print_data(report.junit().as_bytes()),
        VerdictFormat::Markdown => print_data(report.markdown().as_bytes()),
    }?;
    Ok(report.exit_status())
}

/// Runs a scenario in a child process, and records the folder that the child has reserved.
fn run_in_child(file: &str, task: &mut SuiteShard) -> Result<ScenarioReport, Stop> {
    let output = apart::run(&task.task(), Stdio::piped());
    let stdout = output.as_ref().map(|output| String::from_utf8_lossy(&output.stdout)).unwrap_or_default();
    let mut folder = None;
    let mut result = None;
    for line in stdout.split_inclusive('\n') {
        let (passthrough, payload) = line.split_once(MESSAGE_PREFIX).unwrap_or((line, ""));
        print_data(passthrough.as_bytes())?;
        let reply = ScenarioMessage::of_line(payload).unwrap_or_default();
        let error = reply.error.map(|text| Err(Stop { status: reply.exit_status, why: text }));
        folder = folder.or(reply.folder);
        result = result.or(reply.report.map(Ok)).or(error);
    }
    let folder = folder.unwrap_or_else(|| task.free_folder(&crate::Scenario::default_name(file)));
    task.taken.push(folder.to_lowercase());
    result.unwrap_or_else(|| match output {
        Ok(Output { status, .. }) => Err(apart::termination_cause(status)),
        Err(error) => Err(Stop { status: FAILED, why: format!("cannot start a process for it: {error}") }),
    })
}
