//! The edges of a run: its end, changes of the membership, losses, overlapping operations, and what the screen says of them.
//!
//! The scenarios are in `tests/data/field/runs`. Each test changes one with `--set` to reach the other cases of its kind.

mod endings;
mod losses;
mod membership;
mod requests;
mod screen;

use dynamo_sim::Results;
use serde_json::Value as Json;

use crate::common::{folder, one_line, printed, root, status};

/// A run of the program.
struct Run {
    status: i32,
    /// What it printed, with single blanks between words.
    screen: String,
    /// What `--details` prints, likewise.
    details: String,
    summary: Json,
}

impl Run {
    fn metric(&self, column: &str) -> f64 {
        self.summary["metrics"][column].as_f64().unwrap_or_else(|| panic!("no {column}: {}", self.screen))
    }

    /// Whether the screen or the details have these words.
    fn says(&self, words: &str) -> bool {
        self.screen.contains(words) || self.details.contains(words)
    }

    #[track_caller]
    fn must_say(&self, words: &str) -> &Run {
        assert!(self.screen.contains(words), "no {words:?} in: {}", self.screen);
        self
    }

    #[track_caller]
    fn must_say_in_detail(&self, words: &str) -> &Run {
        assert!(self.details.contains(words), "no {words:?} in: {}", self.details);
        self
    }

    #[track_caller]
    fn must_exit(&self, status: i32) -> &Run {
        assert_eq!(self.status, status, "{}", self.screen);
        self
    }
}

/// Runs a file of `tests/data/field/runs` with these overrides.
fn run(name: &str, set: &[&str]) -> Run {
    let folder = folder(&[]);
    let mut command = folder.command("run --out out");
    command.arg(root().join(format!("tests/data/field/runs/{name}.json")));
    let output = command.args(set.iter().flat_map(|set| ["--set", set])).output().expect("the program starts");
    let screen = one_line(&printed(&output));
    assert!(folder.join("out/summary.json").exists(), "{screen}");
    let details = Results::open(folder.join("out")).expect("they were written").details(100);
    let details = one_line(&anstream::adapter::strip_str(&details).to_string());
    Run { status: status(&output), screen, details, summary: folder.json("out/summary.json") }
}
