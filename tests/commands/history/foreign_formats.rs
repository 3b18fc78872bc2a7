//! Tests `history` on other tools' formats, and on registers with a non-empty initial value.

use crate::common::{Folder, folder, read};

fn fixture(name: &str) -> Folder {
    folder(&[("f", &read(format!("tests/data/input/{name}")))])
}

#[test]
fn each_register_may_have_its_own_initial_value() {
    let folder = fixture("two-starting-values.edn");
    assert_eq!(folder.assert_exit("history f", 3, &[]).matches("`--initial any`").count(), 2);
    folder.run_ok("history f --initial any");
    let rows = |calls: &[(&str, u8)]| {
        String::from_iter(calls.iter().map(|(f, value)| format!("0 :invoke :{f} {value}\n0 :ok :{f} {value}\n")))
    };
    // The initial value may be written again, but a register has only one, and it cannot reappear without a write.
    for (calls, status) in [
        (&[("read", 5), ("write", 6), ("write", 5), ("read", 5)][..], 0),
        (&[("read", 5), ("read", 8)], 1),
        (&[("read", 5), ("write", 6), ("read", 5)], 1),
    ] {
        folder.write("f", rows(calls));
        folder.assert_exit("history f --initial any", status, &[]);
    }
    folder.write("f", rows(&[("read", 0), ("write", 0)]));
    folder.assert_exit("history f", 1, &["started at 0", "`--initial any`"]);
    folder.write("f", "0 :invoke :read [a nil]\n0 :ok :read [a 5]\n0 :invoke :read [b nil]\n0 :ok :read [b nil]\n");
    folder.assert_exit("history f", 3, &["`--initial any`"]);
}

#[test]
fn parses_jepsen_json_and_flat_cas() {
    for (name, right, wrong) in [("jepsen-as-json.txt", "3}]", "null}]"), ("flat-cas.edn", "[\"a\" 2]", "[\"a\" 1]")] {
        let folder = fixture(name);
        folder.run_ok("history f");
        folder.write("f", folder.read("f").replace(right, wrong));
        folder.assert_exit("history f", 1, &["not linearizable"]);
    }
    let event = |kind: &str, f: &str, value: &str| {
        format!("{{\"process\":0,\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":[\"k\",{value}]}}\n")
    };
    let events = [
        ("invoke", "write", "\"a/b\""),
        ("ok", "write", "\"a/b\""),
        ("invoke", "read", "null"),
        ("ok", "read", "\"a\\/b\""),
    ];
    let lines = String::from_iter(events.map(|(kind, f, value)| event(kind, f, value)));
    folder(&[("f", &lines)]).assert_exit("history f", 0, &["k: linearizable"]);
}
