//! Runs a scenario from `tests/data` and captures its output, details and summary.

use dynamo_sim::Results;
use serde_json::Value as Json;

use super::program::without_overrides;
use super::{assert_one_with_terms, combined_output, folder, one_line, root, status, summary_notices};

/// The result of one `run` command.
pub struct FileRun {
    pub status: i32,
    /// Standard output and standard error, with whitespace collapsed.
    pub output: String,
    /// The output of `--details`, with whitespace collapsed.
    pub details: String,
    pub summary: Json,
}

impl FileRun {
    pub fn metric(&self, column: &str) -> f64 {
        self.summary["metrics"][column].as_f64().unwrap_or_else(|| panic!("no {column}: {}", self.output))
    }

    /// Returns whether the output or the details contain `expected`.
    pub fn contains_text(&self, expected: &str) -> bool {
        self.output.contains(expected) || self.details.contains(expected)
    }

    #[track_caller]
    pub fn assert_prints(&self, expected: &str) -> &FileRun {
        assert!(self.output.contains(expected), "no {expected:?} in: {}", self.output);
        self
    }

    #[track_caller]
    pub fn assert_details_contain(&self, expected: &str) -> &FileRun {
        assert!(self.details.contains(expected), "no {expected:?} in: {}", self.details);
        self
    }

    /// Asserts that exactly one notice has all terms, and that it is printed.
    #[track_caller]
    pub fn assert_warns(&self, terms: &[&str]) -> &FileRun {
        self.assert_prints(&assert_one_with_terms(summary_notices(&self.summary), terms))
    }

    #[track_caller]
    pub fn assert_status(&self, status: i32) -> &FileRun {
        assert_eq!(self.status, status, "{}", self.output);
        self
    }
}

/// Runs `tests/data/{name}.json` with the overrides in `set`. An example name is `membership/four-to-five`.
pub fn run_file(name: &str, set: &[&str]) -> FileRun {
    let folder = folder(&[]);
    let mut command = folder.command("run --out out");
    command.arg(root().join(format!("tests/data/{name}.json")));
    let output = command.args(set.iter().flat_map(|set| ["--set", set])).output().expect("the program starts");
    let screen = one_line(&combined_output(&output));
    assert!(folder.join("out/summary.json").exists(), "{screen}");
    let details = Results::open(folder.join("out")).expect("they were written").details(100);
    let details = one_line(&without_overrides(&anstream::adapter::strip_str(&details).to_string()));
    FileRun { status: status(&output), output: screen, details, summary: folder.json("out/summary.json") }
}
