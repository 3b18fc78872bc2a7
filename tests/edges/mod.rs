//! The edges of a run: its end, changes of the membership, losses, overlapping operations, and what the screen says of them.
//!
//! The scenarios are in `tests/field/runs`. Each test changes one with `--set` to reach the other cases of its kind.

#![allow(clippy::disallowed_methods, clippy::disallowed_macros, reason = "tests start the program and read its files")]

mod endings;
mod losses;
mod membership;
mod requests;
mod screen;

use std::process::{Command, Stdio};

use serde_json::Value as Json;

/// A run of the program.
struct Run {
    status: i32,
    /// What it printed, with single blanks between words.
    screen: String,
    summary: Json,
}

impl Run {
    fn metric(&self, column: &str) -> f64 {
        self.summary["metrics"][column].as_f64().unwrap_or_else(|| panic!("no {column}: {}", self.screen))
    }

    fn says(&self, words: &str) -> bool {
        self.screen.contains(words)
    }

    #[track_caller]
    fn must_say(&self, words: &str) -> &Run {
        assert!(self.says(words), "no {words:?} in: {}", self.screen);
        self
    }

    #[track_caller]
    fn must_exit(&self, status: i32) -> &Run {
        assert_eq!(self.status, status, "{}", self.screen);
        self
    }
}

/// Runs a file of `tests/field/runs` with these overrides.
fn run(name: &str, set: &[&str]) -> Run {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let mut command = Command::new(env!("CARGO_BIN_EXE_dynamo-sim"));
    command
        .arg("run")
        .arg(format!("{}/tests/field/runs/{name}.json", env!("CARGO_MANIFEST_DIR")))
        .args(["--out", "out"]);
    set.iter().for_each(|set| _ = command.args(["--set", set]));
    let output = command.current_dir(directory.path()).stdin(Stdio::null()).output().expect("the program starts");
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    let screen = printed.split_whitespace().collect::<Vec<_>>().join(" ");
    let summary = std::fs::read(directory.path().join("out/summary.json")).unwrap_or_else(|_| panic!("{printed}"));
    let summary = serde_json::from_slice(&summary).expect("the summary is JSON");
    Run { status: output.status.code().expect("it was not killed"), screen, summary }
}
