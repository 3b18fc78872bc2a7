//! Several scenarios in one command: one after the other, with one report and the worst exit status.
//!
//! Each scenario has a process of its own, so neither its memory nor its end concerns the others. That process has the
//! same arguments, and answers with lines on standard output.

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

/// The part of a suite that one process does.
pub(super) struct SuiteShard {
    /// The index of this part's file among the arguments.
    number: usize,
    /// The width of the suite's output.
    width: usize,
    /// The folders that earlier scenarios use, in lower case since some file systems ignore case.
    taken: Vec<String>,
}

impl SuiteShard {
    pub fn of_this_process() -> Option<SuiteShard> {
        let task = apart::task()?;
        let mut words = task.split('/');
        Some(SuiteShard {
            number: words.next()?.parse().ok()?,
            width: words.next()?.parse().ok()?,
            taken: words.map(String::from).collect(),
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
    SuiteShard::of_this_process().map(|part| part.width)
}

fn answer(answer: &ScenarioMessage) {
    // If this fails, the suite has ended.
    let _ = print_data(format!("{MESSAGE_PREFIX}{}\n", answer.line()).as_bytes());
}

/// Forwards an error to the suite. Returns false if this process is not part of a suite.
pub(super) fn forward_error(stop: &Stop) -> bool {
    let is_part = SuiteShard::of_this_process().is_some();
    if is_part {
        answer(&ScenarioMessage {
            exit_status: stop.status,
            error: Some(stop.why.clone()),
            ..ScenarioMessage::default()
        });
    }
    is_part
}

impl Suite<'_> {
    /// Runs all scenarios. An error ends only its own scenario. An interruption ends the suite, which reports the
    /// finished scenarios.
    pub fn run(&self, each: impl FnOnce(&str, &SuiteShard) -> Result<ScenarioReport, Stop>) -> Result<u8, Stop> {
        if let Some(part) = SuiteShard::of_this_process().filter(|part| part.number < self.files.len()) {
            let report = Some(each(&self.files[part.number], &part)?);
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
        let mut part = SuiteShard { number: 0, width: terminal_width(), taken: Vec::new() };
        let mut reports = Vec::new();
        let mut is_interrupted = false;
        meter::stop();
        stop::listen(true);
        for file in self.files {
            is_interrupted |= stop::is_requested();
            if is_interrupted {
                let why = "not run, since the suite was interrupted";
                reports.push(ScenarioReport::of_error(file, self.command, INTERRUPTED as u8, why));
                continue;
            }
            if is_stderr_a_terminal() && !self.quiet {
                say(&format!("{} of {}: {file}", part.number + 1, self.files.len()));
            }
            reports.push(run_in_child(file, &mut part).unwrap_or_else(|Stop { status, why }| {
                is_interrupted |= i32::from(status) == INTERRUPTED;
                let plain = anstream::adapter::strip_str(&why).to_string();
                say(&if plain.contains(file.as_str()) { why } else { format!("{file}: {why}") });
                ScenarioReport::of_error(file, self.command, status, &plain)
            }));
            part.number += 1;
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
fn run_in_child(file: &str, part: &mut SuiteShard) -> Result<ScenarioReport, Stop> {
    let output = apart::run(&part.task(), Stdio::piped());
    let printed = output.as_ref().map(|output| String::from_utf8_lossy(&output.stdout)).unwrap_or_default();
    let mut folder = None;
    let mut ended = None;
    for line in printed.split_inclusive('\n') {
        let (other, message) = line.split_once(MESSAGE_PREFIX).unwrap_or((line, ""));
        print_data(other.as_bytes())?;
        let answer = ScenarioMessage::of_line(message).unwrap_or_default();
        let error = answer.error.map(|why| Err(Stop { status: answer.exit_status, why }));
        folder = folder.or(answer.folder);
        ended = ended.or(answer.report.map(Ok)).or(error);
    }
    let folder = folder.unwrap_or_else(|| part.free_folder(&crate::Scenario::default_name(file)));
    part.taken.push(folder.to_lowercase());
    ended.unwrap_or_else(|| match output {
        Ok(Output { status, .. }) => Err(apart::termination_cause(status)),
        Err(error) => Err(Stop { status: FAILED, why: format!("cannot start a process for it: {error}") }),
    })
}
