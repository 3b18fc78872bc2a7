//! Tests `history` on registers whose search for an order exceeds the budget.

use serde_json::Value as Json;

use crate::common::folder;

/// Checks twenty overlapping writes of 1 to 20, on lines 1 to 40, followed by the lines `rest`.
#[track_caller]
fn key_after_burst(rest: &[String], options: &str, status: i32) -> Json {
    let events = |kind: &'static str| (1..=20).map(move |value| format!("{value} :{kind} :write {value}\n"));
    let history: String = events("invoke").chain(events("ok")).chain(rest.iter().cloned()).collect();
    let command = format!("history h.txt --budget 10 {options}");
    let report = folder(&[("h.txt", &history)]).json_output(&command, status);
    report[0]["keys"][0].clone()
}

fn write(value: u32) -> String {
    format!("0 :invoke :write {value}\n0 :ok :write {value}\n")
}

fn unknown_write(value: u32) -> String {
    format!("99 :invoke :write {value}\n99 :info :write {value}\n")
}

fn read(value: u32) -> String {
    format!("0 :invoke :read nil\n0 :ok :read {value}\n")
}

#[test]
fn stale_read_is_found_beyond_budget() {
    for options in ["", "--initial any"] {
        let key = key_after_burst(&[write(101), read(101), write(102), read(101), read(102)], options, 1);
        assert_eq!(key["verdict"], "not_linearizable");
        assert_eq!(key["witness"]["line"], 47);
        assert_eq!(key["beside"][0]["line"], 45);
    }
}

#[test]
fn unknown_write_takes_effect_once_at_any_later_time() {
    let mut rest = vec![unknown_write(101), write(102), read(102), read(101)];
    assert_eq!(key_after_burst(&rest, "", 0)["verdict"], "linearizable");

    rest.push(read(102));
    let key = key_after_burst(&rest, "", 1);
    assert_eq!(key["witness"]["line"], 49);
}

#[test]
fn repeated_value_stays_inconclusive_beyond_budget() {
    // The second write of 101 may explain the read.
    let key = key_after_burst(&[write(101), unknown_write(101), write(102), read(101)], "", 3);
    assert_eq!(key["verdict"], "undecided");
}

#[test]
fn register_with_many_unknown_outcomes_is_decided() {
    let event = |process, kind, function, value: &str| format!("{process} :{kind} :{function} {value}\n");
    let mut history = String::new();
    for value in 1..=200 {
        let text = value.to_string();
        history += &(event(value, "invoke", "write", &text) + &event(value, "info", "write", &text));
        history += &(event(0, "invoke", "read", "nil") + &event(0, "ok", "read", &text));
    }
    // Value 199 was read and then overwritten, so it cannot return.
    let stale = history.clone() + &event(0, "invoke", "read", "nil") + &event(0, "ok", "read", "199");
    let folder = crate::common::folder(&[("legal.txt", &history), ("stale.txt", &stale)]);
    folder.run_ok("history legal.txt");
    folder.assert_exit("history stale.txt", 1, &["801"]);
}
