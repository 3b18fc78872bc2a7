//! Runs a scenario of `tests/data`, and keeps its screen, its details and its summary.

use dynamo_sim::Results;
use serde_json::Value as Json;

use super::program::without_overrides;
use super::{assert_one_with_terms, folder, one_line, printed, root, status, summary_notices};

/// A run of the program.
pub struct FileRun {
    pub status: i32,
    /// What it printed, with single blanks between words.
    pub screen: String,
    /// What `--details` prints, likewise.
    pub details: String,
    pub summary: Json,
}

impl FileRun {
    pub fn metric(&self, column: &str) -> f64 {
        self.summary["metrics"][column].as_f64().unwrap_or_else(|| panic!("no {column}: {}", self.screen))
    }

    /// Whether the screen or the details have these words.
    pub fn says(&self, words: &str) -> bool {
        self.screen.contains(words) || self.details.contains(words)
    }

    #[track_caller]
    pub fn must_say(&self, words: &str) -> &FileRun {
        assert!(self.screen.contains(words), "no {words:?} in: {}", self.screen);
        self
    }

    #[track_caller]
    pub fn must_say_in_detail(&self, words: &str) -> &FileRun {
        assert!(self.details.contains(words), "no {words:?} in: {}", self.details);
        self
    }

    /// Asserts that exactly one notice has all terms, and that it is printed.
    #[track_caller]
    pub fn must_warn(&self, terms: &[&str]) -> &FileRun {
        self.must_say(&assert_one_with_terms(summary_notices(&self.summary), terms))
    }

    #[track_caller]
    pub fn must_exit(&self, status: i32) -> &FileRun {
        assert_eq!(self.status, status, "{}", self.screen);
        self
    }
}

/// Runs a file of `tests/data`, named as in `membership/four-to-five`, with these overrides.
pub fn run_file(name: &str, set: &[&str]) -> FileRun {
    let folder = folder(&[]);
    let mut command = folder.command("run --out out");
    command.arg(root().join(format!("tests/data/{name}.json")));
    let output = command.args(set.iter().flat_map(|set| ["--set", set])).output().expect("the program starts");
    let screen = one_line(&printed(&output));
    assert!(folder.join("out/summary.json").exists(), "{screen}");
    let details = Results::open(folder.join("out")).expect("they were written").details(100);
    let details = one_line(&without_overrides(&anstream::adapter::strip_str(&details).to_string()));
    FileRun { status: status(&output), screen, details, summary: folder.json("out/summary.json") }
}
