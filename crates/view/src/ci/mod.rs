//! Reports for CI systems. `junit` and `markdown` are the writers; the other modules build the report of each command.

pub(crate) mod changes;
pub mod check;
pub mod exhaustive;
mod junit;
pub(super) mod markdown;
#[cfg(feature = "cli")]
pub(crate) mod results;
#[cfg(feature = "cli")]
pub(crate) mod scenarios;

pub use changes::{comparison_markdown, comparison_suite};
use dynamo_sim_campaign::Status;
use junit::{Suite, TestCase};
use markdown::Markdown;
#[cfg(feature = "cli")]
pub use results::Report;
#[cfg(feature = "cli")]
pub use scenarios::ScenarioMessage;
#[cfg(feature = "cli")]
pub use scenarios::ScenarioReport;
#[cfg(feature = "cli")]
pub use scenarios::SuiteReport;

/// Introduces the commands that write regression tests.
const TEST_ADVICE: &str = "To write a regression test:";

/// Returns the JUnit report of a command that ended with an error.
pub fn junit_error_report(name: &str, command: &str, message: &str) -> String {
    Suite::new(name, vec![TestCase::new(command, Status::Inconclusive, message)]).to_xml()
}

/// Returns the Markdown report of a command that ended with an error.
#[cfg(feature = "cli")]
pub fn markdown_error_report(name: &str, command: &str, message: &str) -> String {
    let mut page = Markdown::new(Status::Failed, &format!("{name}: {command} ended with an error"));
    page.code(message);
    page.finish()
}
