//! A fixture for a user's project, laid out as the example workflow expects: `cluster.json`, and
//! `scenarios/steady.json`, which extends it.

use serde_json::{Value as Json, json};

use crate::common::{Folder, combined_output, folder, json_files, read_json, run, status};

pub const STEADY: &str = "scenarios/steady.json";

/// Edits to a base that do not change the system under test.
pub const UNRELATED_EDITS: [&str; 6] = [
    r#"warmup=5s seed=77 windows.late={"from":"6s","to":"9s"}"#,
    r#"chaos=["crash"]"#,
    r#"series=["ops.success"]"#,
    r#"sweep.axes={"clients.0.count":[2,3]}"#,
    r#"windows.late={"from":"6s","to":"9s"} show.metrics=["get.count\u0020in\u0020late"]"#,
    r#"script=[{"at":"1s","crash":"n1"}] keys.K.value=other"#,
];

pub struct Project {
    pub folder: Folder,
    healthy: Json,
}

impl Project {
    /// Loads a project from `tests/data/projects`.
    pub fn from_fixture(name: &str) -> Project {
        Project::new(read_json(format!("tests/data/projects/{name}.json")))
    }

    pub fn new(mut healthy: Json) -> Project {
        let steady = json!({ "extends": "../cluster.json", "expect": healthy["expect"].take() });
        let folder = folder(&[(STEADY, &steady.to_string()), ("cluster.json", &healthy.to_string())]);
        Project { folder, healthy }
    }

    /// Rewrites `cluster.json` as the healthy base plus `edits`, a whitespace-separated list of `PATH=VALUE`.
    pub fn edit(&self, edits: &str) {
        let mut base = self.healthy.clone();
        for edit in edits.split_whitespace() {
            let (path, value) = edit.split_once('=').expect("an edit is PATH=VALUE");
            let mut field = &mut base;
            for step in path.split('.') {
                field = match step.parse::<usize>() {
                    Ok(index) => &mut field[index],
                    Err(_) => &mut field[step],
                };
            }
            *field = serde_json::from_str(value).unwrap_or_else(|_| value.into());
        }
        self.folder.write("cluster.json", base.to_string());
    }

    /// Applies `edits` to the healthy base and runs a regression test. Returns its exit status and output.
    pub fn run_test(&self, test: &str, edits: &str) -> (i32, String) {
        self.edit(edits);
        let output = self.folder.run(&format!("run {test} --force"));
        (status(&output), combined_output(&output))
    }

    /// Runs a command from a report, whose arguments may be in single quotes.
    pub fn run_report_command(&self, command: &str) -> (i32, String) {
        let mut words = Vec::new();
        for (index, part) in command.split('\'').enumerate() {
            if index % 2 == 1 {
                words.push(part);
            } else {
                words.extend(part.split_whitespace());
            }
        }
        let output = run(&words[1..], self.folder.path());
        (status(&output), combined_output(&output))
    }

    /// Returns the paths of the regression tests written next to the scenario.
    pub fn tests(&self) -> Vec<String> {
        let files = json_files(self.folder.join("scenarios"));
        let paths = files.iter().map(|path| format!("scenarios/{}", path.file_name().unwrap().display()));
        paths.filter(|path| path != STEADY).collect()
    }
}

/// Returns the commands in a report that write regression tests.
pub fn test_commands(report: &str) -> Vec<&str> {
    report.lines().map(str::trim).filter(|line| line.starts_with("dynamo-sim ") && line.contains(" --test ")).collect()
}
