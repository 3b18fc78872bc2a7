//! Runs any command on a scenario that is given as text. `DYNAMO_SIM` names another program to test.

use std::process::Command;

use serde_json::Value as Json;

use super::{
    Folder, assert_one_with_terms, folder, one_line, printed, read, root, status, summary_notices, tested_program,
};

/// What a command has left.
pub struct Invocation {
    pub status: i32,
    /// What it printed, with single blanks between words.
    pub screen: String,
    pub folder: Folder,
}

impl Invocation {
    /// Runs a command beside the scenario `x.json`, with these overrides.
    pub fn of(command: &str, scenario: &str, set: &[&str]) -> Invocation {
        let folder = folder(&[("x.json", scenario)]);
        let mut program = Command::new(tested_program());
        program.current_dir(folder.path()).args(command.split(' ')).args(set.iter().flat_map(|set| ["--set", set]));
        let output = program.output().expect("the program starts");
        Invocation { status: status(&output), screen: one_line(&printed(&output)), folder }
    }

    pub fn summary(&self) -> Json {
        assert!(self.folder.join("out/summary.json").exists(), "{}", self.screen);
        self.folder.json("out/summary.json")
    }

    #[track_caller]
    pub fn metric(&self, column: &str) -> f64 {
        self.summary()["metrics"][column].as_f64().unwrap_or_else(|| panic!("no {column}: {}", self.screen))
    }

    /// What `--details` prints of its results.
    pub fn details(&self) -> String {
        one_line(&self.folder.ok("report out --text --details"))
    }

    #[track_caller]
    pub fn must_say(&self, words: &str) -> &Invocation {
        assert!(self.screen.contains(words), "no {words:?} in: {}", self.screen);
        self
    }

    #[track_caller]
    pub fn must_not_say(&self, words: &str) -> &Invocation {
        assert!(!self.screen.contains(words), "{words:?} in: {}", self.screen);
        self
    }

    /// Asserts that exactly one notice has all terms, and that it is printed.
    #[track_caller]
    pub fn must_warn(&self, terms: &[&str]) -> &Invocation {
        self.must_say(&assert_one_with_terms(summary_notices(&self.summary()), terms))
    }

    #[track_caller]
    pub fn must_pass(&self) -> &Invocation {
        assert_eq!(self.status, 0, "{}", self.screen);
        self
    }
}

/// The text of a scenario of `tests/data`, named as in `reads/lopsided`.
pub fn scenario_text(name: &str) -> String {
    read(root().join(format!("tests/data/{name}.json")))
}

/// One run of a scenario, without its sweep.
pub fn run_text(scenario: &str, set: &[&str]) -> Invocation {
    Invocation::of("run x.json --out out", scenario, &[&["sweep=null"], set].concat())
}

/// Three owners of the key K, a millisecond apart, and these steps.
pub fn three_owners(steps: &str) -> String {
    r#"{ "version": 1, "settle": "1s",
      "cluster": { "nodes": ["A", "B", "C"], "versioning": "last_write_wins", "replication": { "quorum": "strict" },
        "hints": "off", "read_repair": "off", "anti_entropy": "off" },
      "network": { "within_region": "1ms" }, "keys": { "K": { "value": "v0" } }, "script": [ STEPS ] }"#
        .replace("STEPS", steps)
}
