//! Histories as text: our own JSON lines, and EDN as Jepsen has it.

use serde_json::json;

pub use super::edn_export::{Nemesis, to_edn, to_edn_with};
use super::jsonl::{FORMAT, VERSION};
use super::{Call, History, Object, OperationRecord};
use crate::check::linear::models::{MultiValueCall, RegisterCall, TextCall};

/// The invocations and completions in order, each as the index of the operation and whether it is the completion.
fn events(records: &[&OperationRecord]) -> Vec<(usize, bool)> {
    let mut events: Vec<(u64, bool, usize)> = Vec::new();
    for (index, recorded) in records.iter().enumerate() {
        events.push((recorded.operation.invoked, false, index));
        events.extend(recorded.operation.returned.map(|at| (at, true, index)));
    }
    // Within an instant, invocations come before completions, so operations that touch count as concurrent.
    events.sort_unstable();
    events.into_iter().map(|(_, ends, index)| (index, ends)).collect()
}

/// The first line of our own format.
pub fn header(object: Object) -> String {
    format!("{}\n", json!({ "format": FORMAT, "version": VERSION, "object": object.name() }))
}

/// A history in the program's own format, JSON lines.
pub fn to_jsonl(history: &History) -> String {
    let mut text = header(history.object);
    let mut records = Vec::from_iter(&history.operations);
    // Only then does the verdict depend on the reads without a result.
    if history.lack_of_evidence().is_some() {
        records.extend(history.void.iter().filter(|record| record.operation.input.is_read()));
    }
    for (index, ends) in events(&records) {
        let recorded = records[index];
        let op = index as u64 + 1;
        let mut line = |mut event: serde_json::Value| {
            if let (Some(at), Some(event)) = (time(recorded, ends), event.as_object_mut()) {
                event.shift_insert(0, "at_ns".into(), json!(at));
            }
            text.push_str(&format!("{event}\n"));
        };
        if ends {
            line(answer(op, &recorded.operation.input));
            continue;
        }
        let call = &recorded.operation.input;
        let mut invoke =
            json!({ "event": "invoke", "op": op, "client": recorded.client, "kind": kind(call), "key": recorded.key });
        match call {
            Call::Register(RegisterCall::Cas { from, to, .. }) => {
                invoke["from"] = json!(from);
                invoke["to"] = json!(to);
            }
            Call::Text(TextCall::Put(text) | TextCall::Append(text)) => invoke["text"] = json!(text),
            _ => {}
        }
        line(invoke);
        match call {
            Call::Register(RegisterCall::Write(value)) => line(json!({ "event": "write", "op": op, "write": value })),
            Call::Siblings(MultiValueCall::Write { id, replaces, .. }) => {
                line(json!({ "event": "write", "op": op, "write": id, "context": replaces }));
            }
            _ => {}
        }
    }
    text
}

fn kind(call: &Call) -> &'static str {
    match call {
        _ if call.is_read() => "get",
        Call::Register(RegisterCall::Cas { .. }) => "cas",
        Call::Text(TextCall::Append(_)) => "append",
        Call::Siblings(MultiValueCall::Write { deletes: true, .. }) => "delete",
        _ => "put",
    }
}

fn answer(op: u64, call: &Call) -> serde_json::Value {
    let mut answer = json!({ "event": "return", "op": op, "outcome": "ok" });
    match call {
        Call::Register(RegisterCall::Read(value)) => answer["values"] = json!(value.iter().collect::<Vec<_>>()),
        Call::Register(RegisterCall::Write(value)) => answer["write"] = json!(value),
        Call::Register(RegisterCall::Cas { done: false, .. }) => answer["outcome"] = json!("mismatch"),
        Call::Text(TextCall::Get(text)) => answer["text"] = json!(text),
        Call::Siblings(MultiValueCall::Read(ids)) => answer["values"] = json!(ids),
        Call::Siblings(MultiValueCall::Write { id, .. }) => answer["write"] = json!(id),
        Call::Register(RegisterCall::Cas { .. }) | Call::Text(_) => {}
    }
    answer
}

/// The time of an operation's invocation, or of its completion if `ends` is set.
fn time(recorded: &OperationRecord, ends: bool) -> Option<u64> {
    recorded.at_ns.and_then(|(from, to)| if ends { to } else { Some(from) })
}
