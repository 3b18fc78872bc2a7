//! Tests that user text is escaped in terminal output, CSV files, suggested commands and file names.

use crate::common::{combined_output, folder};

/// A sweep with labels that need escaping. Its expectation fails in every setting.
const LABELLED: &str = r#"{ "version": 2, "duration": "200ms", "cluster": { "nodes": 3 },
    "clients": [{ "name": "u", "arrival": { "open": { "rate": "100/s" } } }],
    "expect": [{ "metric": "ops.success", "below": 0 }],
    "sweep": { "axes": [{ "name": "case", "points": [{ "label": "-hints", "set": { "cluster.hints": "off" } },
      { "label": "+repair", "set": {} }, { "label": "a\u001b[2J\u009b", "set": {} }] }] } }"#;

#[test]
fn control_characters_in_labels_and_keys_are_escaped() {
    let history = "0 :invoke :write [\"\u{1b}[2J\" a\u{1b}b]\n0 :ok :write [\"\u{1b}[2J\" a\u{1b}b]\n";
    let folder = folder(&[("x.json", LABELLED), ("h.txt", history), ("bad.txt", "0 :invoke :\u{1b}x 1")]);
    for command in
        ["check x.json --as-is --seeds 9 --details", "run x.json --details", "trace x.json", "history h.txt bad.txt"]
    {
        let output = combined_output(&folder.run(command));
        assert!(output.contains("\\u{1b}") && !output.contains(['\u{1b}', '\u{9b}']), "{command}: {output:?}");
    }
}

#[test]
fn label_with_a_line_break_stays_in_its_row() {
    let scenario = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }],
      "sweep": { "axes": [{ "name": "site", "points": [{ "label": "north\nsouth", "set": { "r": 1 } },
        { "label": "west", "set": { "r": 3 } }] }] } }"#;
    let folder = folder(&[("x.json", scenario)]);
    for options in ["", "--details", "--format markdown"] {
        let screen = folder.run_ok(&format!("sweep x.json {options}"));
        assert!(screen.contains(r"north\nsouth") && !screen.contains("north\nsouth"), "{screen}");
    }
}

#[test]
fn labels_in_csv_files_are_escaped_against_formula_injection() {
    let folder = folder(&[("x.json", LABELLED)]);
    folder.assert_exit("run x.json -o out", 1, &[]);
    let labels: Vec<String> = folder.table("out/summary.csv").iter().map(|row| row["case"].clone()).collect();
    assert_eq!(labels[..2], ["'-hints", "'+repair"]);
}

#[test]
fn suggested_command_handles_file_name_with_leading_dash() {
    let folder = folder(&[("-x.json", LABELLED)]);
    let output = folder.assert_exit("check --as-is --seeds 1 -- -x.json", 1, &[]);
    let command = "check ./-x.json --as-is --seeds 1..1";
    assert!(output.contains(command), "{output}");
    folder.assert_exit(command, 1, &[]);
}

#[test]
fn unusual_file_names_get_own_output_directories() {
    const SMALL: &str = r#"{ "version": 2, "cluster": { "nodes": 3 } }"#;
    let folder = folder(&[]);
    for (file, directory) in [("Über.json", "Über"), ("2026-05 run.json", "2026-05 run"), ("...json", "scenario")] {
        folder.write(file, SMALL);
        assert!(crate::common::run(&["run", file], folder.path()).status.success());
        assert!(folder.join(&format!("results/{directory}/run-1/summary.json")).is_file(), "{file}");
    }
}

#[test]
fn combining_marks_and_joiners_stay_as_written() {
    const VALUE: &str = "สวัสดี ครับ می\u{200c}خواهم";
    let step = format!(r#"{{ "at": "0s", "client": "ann", "put": {{ "key": "K", "value": "{VALUE}" }} }}"#);
    let folder =
        folder(&[("x.json", &format!(r#"{{ "version": 2, "cluster": {{ "nodes": 3 }}, "script": [{step}] }}"#))]);
    assert!(folder.run_ok("trace x.json").contains(VALUE));
}

#[test]
fn unterminated_escape_code_hides_no_row_of_a_junit_report() {
    let scenario = LABELLED.replace(r#""-hints""#, r#""a\u001b]""#);
    let report = combined_output(&folder(&[("x.json", &scenario)]).run("run x.json --format junit"));
    let screen = report.split_once("<system-out>").unwrap().1;
    assert!(screen.contains("a\\u{1b}]") && screen.contains("+repair"), "{screen}");
}

#[cfg(unix)]
#[test]
fn list_escapes_a_colour_code_in_a_file_name() {
    let listed = folder(&[("a\u{1b}[31m.json", LABELLED)]).run_ok("list .");
    assert!(listed.starts_with("a\\u{1b}[31m"), "{listed:?}");
}

#[test]
fn escaped_surrogate_pair_in_a_history_equals_its_character() {
    let history = r#"{"process": 0, "type": "invoke", "f": "write", "value": "a \ud83d\ude00"}
{"process": 0, "type": "ok", "f": "write", "value": "a \ud83d\ude00"}
{"process": 0, "type": "invoke", "f": "read", "value": null}
{"process": 0, "type": "ok", "f": "read", "value": "a 😀"}"#;
    folder(&[("h.jsonl", history)]).run_ok("history h.jsonl");
}
