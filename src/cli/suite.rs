//! Several scenarios in one command: one after the other, with one report and the worst exit status.

use super::out::{Stop, is_heard_by_a_person, print_data, print_styled, say};
use super::{HELD, INTERRUPTED, VerdictFormat};
use crate::{ScenarioReport, SuiteReport};

pub(super) struct Suite<'a> {
    pub command: &'a str,
    pub files: &'a [String],
    pub format: VerdictFormat,
    pub details: bool,
    pub quiet: bool,
}

impl Suite<'_> {
    /// An error ends only its own scenario. An interruption ends all.
    pub fn run(&self, mut each: impl FnMut(&str) -> Result<ScenarioReport, Stop>) -> Result<u8, Stop> {
        let mut report = SuiteReport(Vec::new());
        for (number, file) in (1..).zip(self.files) {
            if is_heard_by_a_person() && !self.quiet {
                say(&format!("{number} of {}: {file}", self.files.len()));
            }
            report.0.push(match each(file) {
                Ok(one) => one,
                Err(stop) if i32::from(stop.status) == INTERRUPTED => return Err(stop),
                Err(stop) => {
                    let why = anstream::adapter::strip_str(&stop.why).to_string();
                    ScenarioReport::of_error(file, self.command, stop.say(), &why)
                }
            });
        }
        match self.format {
            VerdictFormat::Text if self.quiet => Ok(HELD),
            VerdictFormat::Text => print_styled(&report.text(self.details)),
            VerdictFormat::Json => print_data(report.json().as_bytes()),
            VerdictFormat::Junit => print_data(report.junit().as_bytes()),
            VerdictFormat::Markdown => print_data(report.markdown().as_bytes()),
        }?;
        Ok(report.exit_status())
    }
}
