//! Tests that untrusted results cannot make the program read or change a file outside their directory.

#![cfg(unix)]

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use serde_json::json;

use crate::common::{
    Folder, assert_line, combined_output, copy, edit_sealed_manifest, entries, folder, replace_result_file, status,
};

const SCENARIO: &str = r#"{ "version": 1, "duration": "50ms", "cluster": { "nodes": 3 },
  "network": { "within_region": { "samples": { "file": "d.csv" } } },
  "clients": [ { "name": "app", "arrival": { "open": { "rate": "200/s" } } } ],
  "expect": [ { "metric": "ops.count", "equals": 0 } ] }"#;
const DELAYS: &str = "1ms\n5ms\n";
/// Private files, one a table and one JSON. Each has a value that an error message would quote.
const SECRETS: [(&str, &str); 2] = [
    ("private/table", "SECRET\nSECRET\n"),
    ("private/json", "{\"format\":99,\"journal\":99,\"program\":\"SECRET\"}\n"),
];

/// A mock of a user's machine: private files, and the results of a command in `work/inbox/r`. Commands run in `work`.
struct Machine(Folder);

impl Machine {
    fn with_results(command: &str) -> Machine {
        let machine = Machine(folder(&[("work/a.json", SCENARIO), ("work/d.csv", DELAYS), SECRETS[0], SECRETS[1]]));
        assert!(machine.run(&format!("{command} -o inbox/r")).0 <= 1);
        machine
    }

    fn copy(&self) -> Machine {
        let other = folder(&[]);
        copy(self.0.path(), other.path());
        Machine(other)
    }

    fn results_dir(&self) -> std::path::PathBuf {
        self.0.join("work/inbox/r")
    }

    fn result_file_names(&self) -> Vec<String> {
        self.0.files("work/inbox/r").into_keys().collect()
    }

    /// Replaces a result file with a symlink to a private file.
    fn link(&self, name: &str, to: &str) {
        let _ = fs::remove_file(self.results_dir().join(name));
        symlink(self.0.join(to), self.results_dir().join(name)).unwrap();
    }

    /// Runs a command, and asserts that it neither leaks nor changes anything outside `work`.
    #[track_caller]
    fn run(&self, command: &str) -> (i32, String) {
        let outside = || (entries(self.0.path()), self.0.files("private"));
        let before = outside();
        let output = self.0.command(command).current_dir(self.0.join("work")).output().unwrap();
        let text = combined_output(&output);
        assert!(!text.contains("SECRET") && status(&output) <= 4, "{command}: {text}");
        assert!(before == outside(), "{command} wrote outside");
        assert_holds_no_secret(&self.0.join("work"));
        (status(&output), text)
    }
}

fn assert_holds_no_secret(path: &Path) {
    let kind = path.symlink_metadata().unwrap();
    if kind.is_dir() {
        entries(path).iter().for_each(|entry| assert_holds_no_secret(entry));
    } else if kind.is_file() {
        assert!(!String::from_utf8_lossy(&fs::read(path).unwrap()).contains("SECRET"), "{}", path.display());
    }
}

const READ_COMMANDS: [&str; 8] = [
    "report inbox",
    "report inbox --playback",
    "plot inbox --format svg",
    "replay inbox/r",
    "trace inbox/r --format html",
    "shrink inbox/r --budget 2 --force",
    "compare inbox/r inbox/r",
    "plot inbox --y get.latency --format svg",
];

#[test]
#[ignore = "slow"]
fn result_file_replaced_by_symlink_is_refused() {
    let merges = ["merge a.json inbox/r -o all", "merge a.json inbox/r --partial -o some"];
    for (command, readers, rerun_options) in [
        ("run a.json --history", &READ_COMMANDS[..], ["", "--force"]),
        ("sweep a.json --seeds 2", &READ_COMMANDS, ["--resume", "--force"]),
        ("sweep a.json --seeds 2 --shard 1/1", &merges, ["--resume", "--force"]),
    ] {
        let original = Machine::with_results(command);
        for name in
            original.result_file_names().iter().map(String::as_str).chain(["journal.partial", "unfinished.partial"])
        {
            let machine = original.copy();
            machine.link(name, SECRETS[usize::from(name.contains(".json") || name.starts_with("journal"))].0);
            let refusals = readers.iter().filter(|reader| machine.run(reader).1.contains(name)).count();
            assert!(refusals > 0 || name == "history.jsonl" || name.ends_with(".partial"), "{command}: {name}");
            let [_, forced] =
                rerun_options.map(|option| machine.run(format!("{command} -o inbox/r {option}").trim()).0);
            assert!(forced <= 1 && machine.0.files("work/inbox/r") == original.0.files("work/inbox/r"), "{name}");
        }
    }
}

#[test]
fn replay_accepts_symlinks_matching_stored_hashes() {
    let machine = Machine::with_results("run a.json");
    copy(&machine.results_dir(), &machine.0.join("private"));
    machine.result_file_names().iter().for_each(|name| machine.link(name, &format!("private/{name}")));
    assert_eq!(machine.run("replay inbox/r").0, 0);
}

#[test]
fn external_data_file_must_match_stored_hash() {
    let machine = Machine::with_results("run a.json");
    for path in ["../../../private/table", machine.0.join("private/table").to_str().unwrap(), "up/table"] {
        machine.link("up", "private");
        replace_result_file(&machine.results_dir(), "scenario.json", &SCENARIO.replace("d.csv", path));
        let hash = format!("{:032x}", xxhash_rust::xxh3::xxh3_128(DELAYS.as_bytes()));
        for (data, status_with_right_file) in [(json!({ path: hash }), 0), (json!(null), 2)] {
            edit_sealed_manifest(&machine.results_dir(), |manifest| manifest["data"] = data);
            machine.0.write("private/table", SECRETS[0].1);
            for reader in [1, 3, 4, 5].map(|index| READ_COMMANDS[index]) {
                assert!(machine.run(reader).1.contains("copy it to inbox/r/data-"), "{reader}");
            }
            machine.0.write("private/table", DELAYS);
            assert_eq!(machine.run("replay inbox/r").0, status_with_right_file, "{path}");
        }
    }
}

#[test]
fn internal_data_file_needs_no_stored_hash() {
    let machine = Machine::with_results("run a.json");
    edit_sealed_manifest(&machine.results_dir(), |manifest| manifest["data"] = json!(null));
    machine.0.write("work/inbox/r/d.csv", DELAYS);
    assert_eq!(machine.run("replay inbox/r").0, 0);
}

#[test]
fn writes_do_not_follow_symlinks() {
    for command in ["run a.json --history", "sweep a.json --seeds 2"] {
        let machine = Machine::with_results(command);
        let names = machine.result_file_names();
        for name in names.iter().map(String::as_str).chain(["writable", "journal", "lock", "report", "../r.html"]) {
            machine.link(&format!("{name}.partial"), "private/table");
        }
        machine.link("../r.html", "private/table");
        machine.link("../figures", "private");
        assert_eq!(machine.run("report inbox").0, 0);
        assert_line(&machine.run("plot inbox").1, &["figures:", "link", "--out"]);
        assert_eq!(machine.run(&format!("{command} -o inbox/r --force")).0, 1);
    }
}

#[test]
fn results_of_another_build_are_not_moved_through_symlink() {
    let machine = Machine(folder(&SECRETS));
    copy(&crate::common::released_path("a1474f7/sweep"), &machine.results_dir());
    machine.link("../earlier", "private");
    assert_line(&machine.run("sweep inbox/r/scenario.json -o inbox/r").1, &["link", "--out"]);
}

#[test]
fn fifo_blocks_neither_reading_nor_writing() {
    let machine = Machine::with_results("run a.json");
    for (name, exit) in [("../r.html", 0), ("latency.csv", 2), ("manifest.json", 2)] {
        let _ = fs::remove_file(machine.results_dir().join(name));
        assert!(std::process::Command::new("mkfifo").arg(machine.results_dir().join(name)).status().unwrap().success());
        let report = crate::common::Process::start(&mut machine.0.command("report work/inbox"));
        assert_eq!(status(&report.output()), exit, "{name}");
    }
}

#[test]
fn stored_scenario_name_is_not_used_as_path() {
    let machine = Machine::with_results("run a.json");
    let summary = machine.0.read("work/inbox/r/summary.json");
    replace_result_file(
        &machine.results_dir(),
        "summary.json",
        &summary.replace(r#""scenario": "a""#, r#""scenario": "../up""#),
    );
    assert_eq!(machine.run(READ_COMMANDS[4]).1.trim(), "up-1.html");
    assert!(machine.run(READ_COMMANDS[5]).1.contains(" up-1-"));
}

#[test]
#[ignore = "slow"]
fn stored_names_do_not_allow_path_traversal() {
    let sweep = r#"sweep a.json --seeds 2 --set sweep.axes=[{"name":"size","path":"cluster.nodes","values":[3,4]}]"#;
    for command in ["run a.json", sweep] {
        let original = Machine::with_results(command);
        let names = original.result_file_names();
        let build = dynamo_sim::BUILD;
        for name in names.iter().map(String::as_str).chain(["a", "app", "size", "n1", "d.csv", build]) {
            let machine = original.copy();
            let path = if name == "a" { "../private/table" } else { "../../../private/table" };
            let renamed = |text: String| text.replace(&format!("\"{name}\""), &format!("\"{path}\""));
            for file in ["summary.json", "scenario.json"] {
                replace_result_file(
                    &machine.results_dir(),
                    file,
                    &renamed(machine.0.read(&format!("work/inbox/r/{file}"))),
                );
            }
            edit_sealed_manifest(&machine.results_dir(), |manifest| {
                *manifest = renamed(manifest.to_string()).parse().unwrap()
            });
            for reader in READ_COMMANDS.map(String::from).into_iter().chain([format!("{command} -o inbox/r")]) {
                machine.run(&reader);
            }
        }
    }
}
