//! Tests that `history` gives the correct verdict regardless of text encoding, comments and error columns.

use dynamo_sim::{History, Status};

use crate::common::data_files::fixture_file;

#[track_caller]
fn verdict(bytes: impl Into<Vec<u8>>) -> (usize, Status) {
    let history = History::from_bytes("h", bytes.into(), None).unwrap_or_else(|error| panic!("{error}"));
    (history.operation_count(), history.check().status())
}

#[test]
fn unusual_encodings_and_syntax_get_correct_verdicts() {
    assert_eq!(verdict(fixture_file("history-cr.txt")), (2, Status::Violated));
    assert_eq!(verdict(fixture_file("discard.edn")), (2, Status::Passed));
    assert_eq!(verdict(fixture_file("fail-cas-refused.log")), (1, Status::Passed));
    assert_eq!(verdict(fixture_file("error-column.txt")), (1, Status::Inconclusive));
    assert_eq!(verdict(fixture_file("history-utf16.edn")), (3, Status::Violated));
}

/// Builds a history of three operations: a write of 1, a write of 2, and a read that returns `read`. The second write
/// ends with `outcome`, and its lines start with `marker`, such as `;` to comment them out. `line` formats one event.
fn history_text(line: fn([&str; 4]) -> String, marker: &str, outcome: &str, read: &str) -> String {
    let second = |kind| format!("{marker}{}", line(["1", kind, "write", "2"]));
    let [first, third] =
        [["0", "write", "1", "1"], ["2", "read", "nil", read]].map(|[process, f, argument, result]| {
            line([process, "invoke", f, argument]) + &line([process, "ok", f, result])
        });
    format!("\u{feff}{first}{}{}{third}", second("invoke"), second(outcome))
}

#[test]
fn commented_out_and_failed_operations_are_ignored() {
    let formats: [fn([&str; 4]) -> String; 4] = [
        |[process, kind, f, value]| {
            format!("{{:process {process} :type :{kind} :f :{f} :value {value} :x [##Inf #_ 1 \\)]}}\n")
        },
        |[process, kind, f, value]| format!("{process}\t:{kind}\t:{f}\t{value}\tsaid \"no); twice\r\n"),
        |[process, kind, f, value]| format!("INFO  jepsen.util - {process}\t:{kind}\t:{f}\t{value}\n"),
        |[process, kind, f, value]| {
            format!("10:00{{GMT}}\tINFO\t[worker] jepsen.util: {process}\t:{kind}\t:{f}\t{value}\n")
        },
    ];
    for line in formats {
        assert_eq!(verdict(history_text(line, "", "ok", "1")), (3, Status::Violated));
        for marker in ["#_", "#_ ", "; ", "# ", "#", "// "] {
            let text = history_text(line, marker, "ok", "1");
            assert_eq!(verdict(text.as_str()), (2, Status::Passed), "{text}");
        }
        assert_eq!(verdict(history_text(line, "", "fail", "2")), (2, Status::Violated));
        assert_eq!(verdict(history_text(line, "", "info", "2")), (3, Status::Passed));
    }
}

#[test]
fn native_history_rewritten_by_jq_or_pandas_parses() {
    let text = crate::common::read("tests/data/samples/history-2.jsonl");
    let events: Vec<serde_json::Value> = text.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    let as_frame = text.replace(",\"event\"", ".0,\"format\":null,\"event\"");
    for variant in
        [format!("{:#}", serde_json::json!(events)), format!("// a note\r{}", text.replace('\n', "\r")), as_frame]
    {
        assert_eq!(verdict(variant.as_str()), verdict(text.as_str()), "{variant}");
    }
}
