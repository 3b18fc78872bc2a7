//! Runs any command on a scenario given as text. Set `DYNAMO_SIM` to test a different binary.

use std::process::Command;

use serde_json::Value as Json;

use super::{
    Folder, assert_one_with_terms, combined_output, folder, one_line, read, root, status, summary_notices,
    tested_program,
};

/// The exit status, output and working directory of a finished command.
pub struct Invocation {
    pub status: i32,
    /// Standard output and standard error, with whitespace collapsed.
    pub output: String,
    pub folder: Folder,
}

impl Invocation {
    /// Writes `scenario` to `x.json` in a temporary folder, and runs `command` there with the overrides in `set`.
    pub fn new(command: &str, scenario: &str, set: &[&str]) -> Invocation {
        let folder = folder(&[("x.json", scenario)]);
        let mut program = Command::new(tested_program());
        program.current_dir(folder.path()).args(command.split(' ')).args(set.iter().flat_map(|set| ["--set", set]));
        let output = program.output().expect("the program starts");
        Invocation { status: status(&output), output: one_line(&combined_output(&output)), folder }
    }

    pub fn summary(&self) -> Json {
        assert!(self.folder.join("out/summary.json").exists(), "{}", self.output);
        self.folder.json("out/summary.json")
    }

    #[track_caller]
    pub fn metric(&self, column: &str) -> f64 {
        self.summary()["metrics"][column].as_f64().unwrap_or_else(|| panic!("no {column}: {}", self.output))
    }

    /// Returns the `--details` report of the results in `out`, with whitespace collapsed.
    pub fn details(&self) -> String {
        one_line(&self.folder.run_ok("report out --text --details"))
    }

    #[track_caller]
    pub fn assert_prints(&self, expected: &str) -> &Invocation {
        assert!(self.output.contains(expected), "no {expected:?} in: {}", self.output);
        self
    }

    #[track_caller]
    pub fn assert_does_not_print(&self, unexpected: &str) -> &Invocation {
        assert!(!self.output.contains(unexpected), "{unexpected:?} in: {}", self.output);
        self
    }

    /// Asserts that exactly one notice has all terms, and that it is printed.
    #[track_caller]
    pub fn assert_warns(&self, terms: &[&str]) -> &Invocation {
        self.assert_prints(&assert_one_with_terms(summary_notices(&self.summary()), terms))
    }

    #[track_caller]
    pub fn assert_success(&self) -> &Invocation {
        assert_eq!(self.status, 0, "{}", self.output);
        self
    }
}

/// Reads `tests/data/{name}.json`. An example name is `reads/lopsided`.
pub fn scenario_text(name: &str) -> String {
    read(root().join(format!("tests/data/{name}.json")))
}

/// Runs a scenario once, ignoring its sweep.
pub fn run_text(scenario: &str, set: &[&str]) -> Invocation {
    Invocation::new("run x.json --out out", scenario, &[&["sweep=null"], set].concat())
}

/// Returns a scenario that runs `steps` on three nodes, 1 ms apart, which all own the key K.
pub fn three_owner_scenario(steps: &str) -> String {
    r#"{ "version": 1, "settle": "1s",
      "cluster": { "nodes": ["A", "B", "C"], "versioning": "last_write_wins", "replication": { "quorum": "strict" },
        "hints": "off", "read_repair": "off", "anti_entropy": "off" },
      "network": { "within_region": "1ms" }, "keys": { "K": { "value": "v0" } }, "script": [ STEPS ] }"#
        .replace("STEPS", steps)
}
