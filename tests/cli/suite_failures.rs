//! Tests that an invalid, oversized or interrupted scenario does not affect the rest of its suite.

use serde_json::Value as Json;

use crate::common::{Folder, assert_same_files, combined_output, folder, read, status, text};

const NAMES: [&str; 3] = ["a", "b", "c"];
const SUITE: &str = "run a.json b.json c.json -o out -j 1 --format json --max-memory 150MB";

fn tiny_scenario() -> String {
    read("tests/data/suites/tiny.json")
}

fn suite() -> Folder {
    folder(&[("a.json", &tiny_scenario()), ("b.json", &tiny_scenario()), ("c.json", &tiny_scenario())])
}

fn statuses(report: &[u8]) -> Vec<i64> {
    let report: Json = serde_json::from_slice(report).expect("one document");
    report["scenarios"].as_array().unwrap().iter().map(|entry| entry["exit_status"].as_i64().unwrap()).collect()
}

/// Asserts that rerunning the suite in `disturbed` gives the same report and files as in a fresh folder.
#[track_caller]
fn assert_matches_fresh_run(disturbed: &Folder) {
    let fresh = folder(&[]);
    NAMES.map(|name| format!("{name}.json")).iter().for_each(|file| fresh.write(file, disturbed.read(file)));
    let [again, first] = [disturbed, &fresh].map(|folder| folder.run(SUITE));
    assert_eq!((status(&again), text(&again.stdout)), (0, text(&first.stdout)), "{}", combined_output(&again));
    for path in NAMES.map(|name| format!("out/{name}")) {
        assert_same_files(&disturbed.files(&path), &fresh.files(&path));
    }
}

/// Replaces each scenario of the suite with `scenario` in turn, and asserts that only that one fails.
fn assert_failure_is_isolated(scenario: &str, reason: &str) {
    for (index, name) in NAMES.into_iter().enumerate() {
        let (folder, file) = (suite(), format!("{name}.json"));
        folder.write(&file, scenario);
        let output = folder.run(SUITE);
        assert_eq!(statuses(&output.stdout), [0, 1, 2].map(|position| if position == index { 2 } else { 0 }));
        let stderr = text(&output.stderr);
        assert!(status(&output) == 2 && stderr.contains(&file) && stderr.contains(reason), "{stderr}");
        folder.write(&file, tiny_scenario());
        assert_matches_fresh_run(&folder);
    }
}

#[test]
#[ignore = "slow"]
fn unparsable_scenario_does_not_stop_suite() {
    assert_failure_is_isolated("{", "");
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "slow"]
fn scenario_exceeding_max_memory_does_not_stop_suite() {
    assert_failure_is_isolated(&read("tests/data/suites/overload.json"), "above --max-memory");
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "slow"]
fn address_space_limit_stops_overloaded_run_with_message() {
    let folder = suite();
    folder.write("b.json", read("tests/data/suites/overload.json"));
    for (files, report) in [("b.json", 1), ("a.json b.json c.json", 3)] {
        let line = format!("ulimit -c 0; ulimit -v 400000; exec \"$0\" run {files} --format junit");
        let mut shell = std::process::Command::new("sh");
        let output = shell.args(["-c", &line, crate::common::PROGRAM]).current_dir(folder.path()).output().unwrap();
        let stderr = text(&output.stderr);
        assert!(status(&output) == 2 && crate::common::has_line(&stderr, &["390 MiB", "`ulimit`"]), "{stderr}");
        let xml = text(&output.stdout);
        assert_eq!(["<testsuite ", "<error "].map(|element| xml.matches(element).count()), [report, 1], "{xml}");
    }
}

#[test]
#[cfg(unix)]
#[ignore = "slow"]
fn interrupted_suite_keeps_finished_verdicts_and_resumes() {
    use crate::common::{Process, wait_until};
    for (index, name) in NAMES.into_iter().enumerate() {
        let folder = suite();
        folder.write(
            &format!("{name}.json"),
            tiny_scenario().replace("\"cluster\"", "\"sweep\":{\"seeds\":150},\"cluster\""),
        );
        let pipe = std::process::Stdio::piped;
        let mut process = Process::start(folder.command(SUITE).stdout(pipe()).stderr(pipe()));
        let journal = folder.join(&format!("out/{name}/journal.partial"));
        wait_until("a run has ended", || std::fs::read_to_string(&journal).is_ok_and(|text| text.lines().count() > 1));
        process.signal("TERM");
        let output = process.output();
        assert_eq!(statuses(&output.stdout), [0, 1, 2].map(|position| if position < index { 0 } else { 130 }));
        let stderr = text(&output.stderr);
        assert!(status(&output) == 130 && stderr.starts_with(&format!("{name}.json: interrupted")), "{stderr}");
        assert!(stderr.contains("; to resume, run the same command\n"), "{stderr}");
        folder.assert_refused(
            &format!("run {name}.json -o out/{name} --set cluster.nodes=4"),
            4,
            "repeat its original command",
        );
        assert_matches_fresh_run(&folder);
    }
}

#[test]
fn invalid_scenario_still_reserves_its_output_directory() {
    let named = |nodes: &str| {
        tiny_scenario().replace("\"cluster\":{\"nodes\":3", &format!("\"name\":\"x\",\"cluster\":{{\"nodes\":{nodes}"))
    };
    let cut_off = named("3").split("\"clients\"").next().unwrap().to_string();
    for (file, invalid) in [("a/x.json", "{".into()), ("y.json", named("0")), ("y.json", cut_off)] {
        let folder = folder(&[(file, &named("3")), ("x.json", &named("4"))]);
        folder.run_ok(&format!("run {file} x.json -o out"));
        let before = folder.files("out/x");
        folder.write(file, invalid);
        folder.assert_exit(&format!("run {file} x.json -o out --force"), 2, &["out/x-2"]);
        assert_same_files(&folder.files("out/x"), &before);
    }
}

#[test]
#[cfg(target_os = "linux")]
fn suite_survives_deleted_binary_and_ignored_sigchld() {
    // The first command starts the program from a deleted file.
    for start in ["cp \"$0\" own; exec 3<own; rm own; exec /dev/fd/3", "trap '' CHLD; exec \"$0\""] {
        let (folder, mut shell) = (suite(), std::process::Command::new("bash"));
        shell.args(["-c", &format!("{start} {SUITE}"), crate::common::PROGRAM]).current_dir(folder.path());
        assert_eq!(statuses(&shell.output().unwrap().stdout), [0, 0, 0], "{start}");
    }
}
