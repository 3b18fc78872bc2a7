//! Tests that an invalid, oversized or interrupted scenario does not affect the rest of its suite.

use serde_json::Value as Json;

use crate::common::{Folder, assert_same_files, folder, printed, read, status, text};

const NAMES: [&str; 3] = ["a", "b", "c"];
const SUITE: &str = "run a.json b.json c.json -o out -j 1 --format json --max-memory 150MB";

fn tiny() -> String {
    read("tests/data/suites/tiny.json")
}

fn suite() -> Folder {
    folder(&[("a.json", &tiny()), ("b.json", &tiny()), ("c.json", &tiny())])
}

fn statuses(report: &[u8]) -> Vec<i64> {
    let report: Json = serde_json::from_slice(report).expect("one document");
    report["scenarios"].as_array().unwrap().iter().map(|entry| entry["exit_status"].as_i64().unwrap()).collect()
}

/// Asserts that rerunning the suite in `disturbed` gives the same report and files as in a fresh folder.
#[track_caller]
fn assert_undisturbed(disturbed: &Folder) {
    let fresh = folder(&[]);
    NAMES.map(|name| format!("{name}.json")).iter().for_each(|file| fresh.write(file, disturbed.read(file)));
    let [again, first] = [disturbed, &fresh].map(|folder| folder.run(SUITE));
    assert_eq!((status(&again), text(&again.stdout)), (0, text(&first.stdout)), "{}", printed(&again));
    for path in NAMES.map(|name| format!("out/{name}")) {
        assert_same_files(&disturbed.files(&path), &fresh.files(&path));
    }
}

/// Replaces each scenario of the suite with `scenario` in turn, and asserts that only that one fails.
fn ends_only_itself(scenario: &str, reason: &str) {
    for (index, name) in NAMES.into_iter().enumerate() {
        let (folder, file) = (suite(), format!("{name}.json"));
        folder.write(&file, scenario);
        let output = folder.run(SUITE);
        assert_eq!(statuses(&output.stdout), [0, 1, 2].map(|position| if position == index { 2 } else { 0 }));
        let stderr = text(&output.stderr);
        assert!(status(&output) == 2 && stderr.contains(&file) && stderr.contains(reason), "{stderr}");
        folder.write(&file, tiny());
        assert_undisturbed(&folder);
    }
}

#[test]
#[ignore = "slow"]
fn an_unparsable_scenario_file_does_not_stop_the_rest_of_the_suite() {
    ends_only_itself("{", "");
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "slow"]
fn a_scenario_that_exceeds_max_memory_does_not_stop_the_rest_of_the_suite() {
    ends_only_itself(&read("tests/data/suites/overload.json"), "above --max-memory");
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "slow"]
fn a_limit_of_address_space_ends_a_backlog_with_a_message() {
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
fn an_interrupted_suite_keeps_finished_verdicts_and_the_same_command_resumes_it() {
    use crate::common::{Process, wait_until};
    for (index, name) in NAMES.into_iter().enumerate() {
        let folder = suite();
        folder.write(&format!("{name}.json"), tiny().replace("\"cluster\"", "\"sweep\":{\"seeds\":150},\"cluster\""));
        let pipe = std::process::Stdio::piped;
        let mut process = Process::start(folder.command(SUITE).stdout(pipe()).stderr(pipe()));
        let journal = folder.join(&format!("out/{name}/journal.partial"));
        wait_until("a run has ended", || std::fs::read_to_string(&journal).is_ok_and(|text| text.lines().count() > 1));
        process.signal("TERM");
        let output = process.output();
        assert_eq!(statuses(&output.stdout), [0, 1, 2].map(|position| if position < index { 0 } else { 130 }));
        let stderr = text(&output.stderr);
        assert!(status(&output) == 130 && stderr.starts_with(&format!("{name}.json: interrupted")), "{stderr}");
        assert!(stderr.contains("; the same command continues it"), "{stderr}");
        folder.refused(&format!("run {name}.json -o out/{name} --set cluster.nodes=4"), 4, "repeat its own command");
        assert_undisturbed(&folder);
    }
}

#[test]
fn an_invalid_scenario_keeps_its_output_folder_from_another_of_the_same_name() {
    let named = |nodes: &str| {
        tiny().replace("\"cluster\":{\"nodes\":3", &format!("\"name\":\"x\",\"cluster\":{{\"nodes\":{nodes}"))
    };
    let cut_off = named("3").split("\"clients\"").next().unwrap().to_string();
    for (file, invalid) in [("a/x.json", "{".into()), ("y.json", named("0")), ("y.json", cut_off)] {
        let folder = folder(&[(file, &named("3")), ("x.json", &named("4"))]);
        folder.ok(&format!("run {file} x.json -o out"));
        let before = folder.files("out/x");
        folder.write(file, invalid);
        folder.exits(&format!("run {file} x.json -o out --force"), 2, &["out/x-2"]);
        assert_same_files(&folder.files("out/x"), &before);
    }
}

#[test]
#[cfg(target_os = "linux")]
fn a_suite_finishes_if_its_program_is_replaced_or_the_end_of_children_is_ignored() {
    // The first command starts the program from a deleted file.
    for start in ["cp \"$0\" own; exec 3<own; rm own; exec /dev/fd/3", "trap '' CHLD; exec \"$0\""] {
        let (folder, mut shell) = (suite(), std::process::Command::new("bash"));
        shell.args(["-c", &format!("{start} {SUITE}"), crate::common::PROGRAM]).current_dir(folder.path());
        assert_eq!(statuses(&shell.output().unwrap().stdout), [0, 0, 0], "{start}");
    }
}
