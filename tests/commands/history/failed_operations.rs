//! Tests `history` on histories with failed or unfinished operations.

use crate::commands::check::exit_status::{check_fixture, status_and_output};
use crate::common::assert_line;
use crate::common::measurement_files;

#[test]
fn history_without_successful_read_is_inconclusive() {
    let dir = measurement_files();
    dir.assert_exit("history no-read-succeeded.edn", 3, &["no read succeeded"]);
    dir.assert_exit("history no-read-succeeded.edn --format json", 3, &["undecided"]);
    dir.write("own.jsonl", dir.run_ok("history no-read-succeeded.edn --to jsonl"));
    dir.assert_exit("history own.jsonl", 3, &["no read succeeded"]);

    let write = "0 :invoke :write 1\n0 :ok :write 1\n";
    for (rest, status) in [
        ("", 0),
        ("1 :invoke :read nil\n", 3),
        ("1 :invoke :read nil\n0 :invoke :cas [1 2]\n0 :ok :cas [1 2]\n", 0),
        ("1 :invoke :read nil\n0 :invoke :cas [7 2]\n0 :ok :cas [7 2]\n", 1),
    ] {
        dir.write("h.txt", format!("{write}{rest}"));
        dir.assert_exit("history h.txt", status, &[]);
    }
}

#[test]
fn failed_write_is_blamed_only_for_unique_value() {
    let dir = measurement_files();
    let name = "a-stale-read-is-blamed-on-a-failed-cas.txt";
    assert!(!dir.assert_exit(&format!("history {name}"), 1, &["not linearizable"]).contains("note:"));
    dir.write("h.txt", dir.read(name).replace(":write 5", ":write 4"));
    assert_line(&dir.run_expecting("history h.txt", 1), &["note:", "5", "line 4", "failed"]);
}

#[test]
fn history_without_successful_operation_is_inconclusive() {
    let dir = check_fixture("f5-nothing-succeeded.edn");
    let (code, text) = status_and_output(&dir, "history f5-nothing-succeeded.edn");
    assert!(code == 3 && text.contains("no operation succeeded") && !text.contains("linearizable"), "{text}");
    dir.write("failed.edn", dir.read("f5-nothing-succeeded.edn").replace(":info", ":fail"));
    let (code, text) = status_and_output(&dir, "history failed.edn");
    assert!(code == 3 && text.contains("inconclusive: no operation succeeded"), "{text}");
    let (code, json) = status_and_output(&dir, "history f5-nothing-succeeded.edn --format json");
    assert!(code == 3 && json.contains(r#""verdict": "undecided""#), "{json}");
}
