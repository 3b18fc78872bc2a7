//! Formats the verdicts on a history as text and as JSON.

use dynamo_sim_core::kernel::quote;
use std::fmt::Write as _;

use dynamo_sim_core::check::linear::HistoryVerdict;
use dynamo_sim_core::check::linear::models::{MultiValueCall, RegisterCall, TextCall};
use dynamo_sim_core::measure::humanize::pluralize;
use serde_json::{Value as Json, json};

use super::judge::{KeyReport, last_failed_write, observed_value, written_value};
use super::{Call, History, OperationRecord};
use crate::text::escape_control_chars;

/// Up to this number of keys, each key is listed even if it is linearizable.
const MAX_LISTED_KEYS: usize = 20;

/// Describes a call in a few words.
fn describe(history: &History, call: &Call) -> String {
    let value = |value: Option<i64>| value.map_or("nothing".into(), |value| history.written(value));
    match call {
        Call::Register(RegisterCall::Read(read)) => format!("read {}", value(*read)),
        Call::Register(RegisterCall::Write(written)) => format!("wrote {}", value(*written)),
        Call::Register(RegisterCall::Cas { from, to, done: true }) => {
            format!("changed {} to {}", value(*from), value(*to))
        }
        Call::Register(RegisterCall::Cas { from, .. }) => {
            format!("found a value other than {}, so its compare-and-set failed", value(*from))
        }
        Call::Text(TextCall::Get(text)) => format!("read {}", truncate_start(text)),
        Call::Text(TextCall::Put(text)) => format!("wrote {}", truncate_start(text)),
        Call::Text(TextCall::Append(text)) => format!("appended {}", truncate_start(text)),
        Call::Siblings(MultiValueCall::Read(ids)) => format!("read {}", id_list(ids)),
        Call::Siblings(MultiValueCall::Write { replaces, deletes: true, .. }) => {
            format!("deleted {}", id_list(replaces))
        }
        Call::Siblings(MultiValueCall::Write { id, replaces, .. }) => format!("wrote {id} over {}", id_list(replaces)),
    }
}

fn id_list(ids: &[u64]) -> String {
    match ids {
        [] => "nothing".to_string(),
        ids => ids.iter().map(u64::to_string).collect::<Vec<_>>().join(", "),
    }
}

/// Shortens a long string to its end, which is where appends differ.
fn truncate_start(text: &str) -> String {
    const MAX_CHARS: usize = 40;
    let count = text.chars().count();
    if count <= MAX_CHARS {
        return quote(text);
    }
    let end: String = text.chars().skip(count - MAX_CHARS).collect();
    format!("…{}", quote(&end))
}

fn describe_operation(history: &History, index: usize) -> String {
    let record = &history.operations[index];
    let end = record.lines.1.map_or("never returned".into(), |end| format!("returned on line {end}"));
    let client = &record.client;
    let actor = if client.parse::<i64>().is_ok() { format!("process {client}") } else { client.clone() };
    let description = describe(history, &record.operation.input);
    escape_control_chars(&format!("invoked on line {}, {end}: {actor} {description}", record.lines.0)).into_owned()
}

/// Returns a hint that may explain why a register operation cannot be linearized.
fn hint(history: &History, witness: usize) -> Option<String> {
    let record = &history.operations[witness];
    let Call::Register(call) = record.operation.input else { return None };
    // Jepsen's processes are numbered, whereas simulated sessions are named.
    if call == RegisterCall::Read(None) && record.client.parse::<i64>().is_ok() {
        return Some(
            "Jepsen's checker, Knossos, would accept this read, because it lets a read of nil match any value".into(),
        );
    }
    let value = observed_value(call)?;
    let returned = record.operation.returned?;
    let written = history.written(value);
    let is_earlier =
        |other: &OperationRecord| other.key == record.key && other.operation.returned.is_some_and(|at| at < returned);
    let may_be_source = |other: &OperationRecord| {
        let has_value = matches!(other.operation.input, Call::Register(call) if written_value(call) == Some(value));
        has_value && other.key == record.key && other.operation.invoked < returned && other != record
    };
    let hint = match last_failed_write(history, &record.key, value, returned) {
        Some(_) if history.operations.iter().any(may_be_source) => return None,
        Some(failed) => {
            format!("the write of {written} on line {} failed, so its value must not be visible", failed.lines.0)
        }
        None if history.operations.iter().any(is_earlier) => return None,
        None => format!("if the register started at {written}, use `--initial any` to allow any initial value"),
    };
    Some(escape_control_chars(&hint).into_owned())
}

/// Formats the verdicts on a file as text.
pub fn text(file: &str, history: &History, reports: &[KeyReport]) -> String {
    let file = escape_control_chars(file);
    let count = history.operations.len();
    if count == 0 && !history.void.is_empty() {
        return format!("{file}: inconclusive: no operation succeeded\n");
    }
    if count == 0 {
        return format!("{file}: valid, 0 operations\n");
    }
    let keys = reports.len();
    let object = history.object.name();
    let mut out = format!("{file}: {object}, {} on {}\n", pluralize(count, "operation"), pluralize(keys, "key"));
    if let Some(reason) = history.lack_of_evidence()
        && !reports.iter().any(|report| matches!(report.verdict, HistoryVerdict::Illegal { .. }))
    {
        return format!("{out}  inconclusive: {reason}\n");
    }
    let mut legal_count = 0;
    let is_one_value_enough = share_initial_value(history, reports);
    for report in reports {
        if report.verdict.is_legal() && reports.len() > MAX_LISTED_KEYS {
            legal_count += 1;
            continue;
        }
        let key =
            if report.key.is_empty() { String::new() } else { format!("{}: ", escape_control_chars(&report.key)) };
        let regular = match report.regular {
            Some(true) => ", a regular register",
            Some(false) => ", not a regular register",
            None => "",
        };
        let verdict = match &report.verdict {
            HistoryVerdict::Legal => "linearizable".to_string(),
            HistoryVerdict::Illegal { .. } => match report.begins_with {
                Some(value) => {
                    let value = escape_control_chars(&history.written(value)).into_owned();
                    let _ = writeln!(
                        out,
                        "  {key}linearizable if the initial value is {value}; use `--initial {}`",
                        if is_one_value_enough { &value } else { "any" }
                    );
                    continue;
                }
                None => "not linearizable".to_string(),
            },
            HistoryVerdict::Undecided { states } => {
                format!("inconclusive after searching {}", pluralize(*states, "state"))
            }
        };
        let _ = write!(out, "  {key}{verdict}{regular}");
        if let Some(ns) = report.widening_ns.filter(|&ns| ns > 0) {
            let _ = write!(out, ", reads are at most {} ms stale", ns as f64 / 1e6);
        }
        out.push('\n');
        if let HistoryVerdict::Illegal { witness, involved } = &report.verdict {
            let _ = writeln!(out, "    cannot be ordered: {}", describe_operation(history, *witness));
            for index in involved {
                let _ = writeln!(out, "    related:           {}", describe_operation(history, *index));
            }
            if let Some(hint) = hint(history, *witness) {
                let _ = writeln!(out, "    note:              {hint}");
            }
        }
    }
    if legal_count > 0 {
        let _ = writeln!(out, "  {} linearizable", pluralize(legal_count, "key"));
    }
    out
}

/// Returns whether one initial value suits all registers: all that need a value need the same one, and none may have to
/// begin empty.
fn share_initial_value(history: &History, reports: &[KeyReport]) -> bool {
    let mut values = reports.iter().filter_map(|report| report.begins_with);
    let finds_nothing =
        |call: &Call| matches!(call, Call::Register(RegisterCall::Read(None) | RegisterCall::Cas { from: None, .. }));
    let first = values.next();
    values.all(|value| Some(value) == first)
        && (reports.len() == 1 || !history.operations.iter().any(|operation| finds_nothing(&operation.operation.input)))
}

/// Formats the verdicts on a file as JSON.
pub fn json(file: &str, history: &History, reports: &[KeyReport]) -> Json {
    let has_evidence = history.lack_of_evidence().is_none();
    json!({
        "file": file,
        "object": history.object.name(),
        "operations": history.operations.len(),
        "keys": reports.iter().map(|report| key_json(history, report, has_evidence)).collect::<Vec<_>>(),
        "notices": history.notices,
    })
}

fn key_json(history: &History, report: &KeyReport, has_evidence: bool) -> Json {
    let mut key = json!({ "key": report.key, "operations": report.operations });
    match &report.verdict {
        HistoryVerdict::Legal if !has_evidence => {
            key["verdict"] = json!("undecided");
            key["states"] = json!(0);
        }
        HistoryVerdict::Legal => key["verdict"] = json!("linearizable"),
        HistoryVerdict::Illegal { .. } if report.begins_with.is_some() => {
            key["verdict"] = json!("initial_value_missing");
            key["initial"] = json!(report.begins_with.map(|value| history.written(value)));
        }
        HistoryVerdict::Illegal { witness, involved } => {
            key["verdict"] = json!("not_linearizable");
            key["witness"] = operation_json(history, *witness);
            key["beside"] = json!(involved.iter().map(|index| operation_json(history, *index)).collect::<Vec<_>>());
            key["note"] = json!(hint(history, *witness));
        }
        HistoryVerdict::Undecided { states } => {
            key["verdict"] = json!("undecided");
            key["states"] = json!(states);
        }
    }
    key["regular"] = json!(if has_evidence { report.regular } else { None });
    key["widening_ns"] = json!(report.widening_ns);
    key
}

fn operation_json(history: &History, index: usize) -> Json {
    let record = &history.operations[index];
    json!({
        "line": record.lines.0, "returned_line": record.lines.1, "client": record.client,
        "did": describe(history, &record.operation.input),
    })
}
