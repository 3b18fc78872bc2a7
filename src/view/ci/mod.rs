//! Reports for CI systems. `junit` and `markdown` are the two writers; the other files say what each command reports.

pub(crate) mod changes;
pub(crate) mod check;
mod junit;
pub(super) mod markdown;
#[cfg(feature = "cli")]
pub(crate) mod results;
#[cfg(feature = "cli")]
pub(crate) mod scenarios;
pub(crate) mod stories;

use crate::campaign::Status;
use junit::{Suite, TestCase};
use markdown::Markdown;

/// Introduces the commands that write regression tests.
const TEST_ADVICE: &str = "To write a regression test:";

/// The JUnit report of a command that could not be carried out.
pub(crate) fn junit_of_error(name: &str, command: &str, why: &str) -> String {
    Suite::new(name, vec![TestCase::new(command, Status::Inconclusive, why)]).xml()
}

/// The Markdown report of a command that could not be carried out.
#[cfg(feature = "cli")]
pub(crate) fn markdown_of_error(name: &str, command: &str, why: &str) -> String {
    let mut page = Markdown::new(Status::Failed, &format!("{name}: {command} ended with an error"));
    page.code(why);
    page.finish()
}
