//! Exports histories as JSON lines (this program's own format) or as Jepsen-style EDN.

use dynamo_sim_core::check::linear::models::{MultiValueCall, RegisterCall, TextCall};
use serde_json::json;

pub use super::edn_export::{Nemesis, to_edn, to_edn_with};
use super::jsonl::{FORMAT, VERSION};
use super::{Call, History, Object, OperationRecord};

/// Returns the invocations and completions in order, each as the index of the operation and whether it is the
/// completion.
fn events(records: &[&OperationRecord]) -> Vec<(usize, bool)> {
    let mut events: Vec<(u64, bool, usize)> = Vec::new();
    for (index, record) in records.iter().enumerate() {
        events.push((record.operation.invoked, false, index));
        events.extend(record.operation.returned.map(|at| (at, true, index)));
    }
    // Within an instant, invocations come before completions, so operations that touch count as concurrent.
    events.sort_unstable();
    events.into_iter().map(|(_, is_completion, index)| (index, is_completion)).collect()
}

/// Returns the header line of the JSON lines format.
pub fn header(object: Object) -> String {
    format!("{}\n", json!({ "format": FORMAT, "version": VERSION, "object": object.name() }))
}

/// Formats a history as JSON lines.
pub fn to_jsonl(history: &History) -> String {
    let mut text = header(history.object);
    let mut records = Vec::from_iter(&history.operations);
    // Reads without a result affect the verdict only in this case.
    if history.lack_of_evidence().is_some() {
        records.extend(history.void.iter().filter(|record| record.operation.input.is_read()));
    }
    for (index, is_completion) in events(&records) {
        let record = records[index];
        let op = index as u64 + 1;
        let mut line = |mut event: serde_json::Value| {
            if let (Some(at), Some(event)) = (time(record, is_completion), event.as_object_mut()) {
                event.shift_insert(0, "at_ns".into(), json!(at));
            }
            text.push_str(&format!("{event}\n"));
        };
        if is_completion {
            line(return_event(op, &record.operation.input));
            continue;
        }
        let call = &record.operation.input;
        let mut invoke =
            json!({ "event": "invoke", "op": op, "client": record.client, "kind": kind(call), "key": record.key });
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

fn return_event(op: u64, call: &Call) -> serde_json::Value {
    let mut return_event = json!({ "event": "return", "op": op, "outcome": "ok" });
    match call {
        Call::Register(RegisterCall::Read(value)) => return_event["values"] = json!(value.iter().collect::<Vec<_>>()),
        Call::Register(RegisterCall::Write(value)) => return_event["write"] = json!(value),
        Call::Register(RegisterCall::Cas { done: false, .. }) => return_event["outcome"] = json!("mismatch"),
        Call::Text(TextCall::Get(text)) => return_event["text"] = json!(text),
        Call::Siblings(MultiValueCall::Read(ids)) => return_event["values"] = json!(ids),
        Call::Siblings(MultiValueCall::Write { id, .. }) => return_event["write"] = json!(id),
        Call::Register(RegisterCall::Cas { .. }) | Call::Text(_) => {}
    }
    return_event
}

/// Returns the time of an operation's invocation, or of its completion if `is_completion` is set.
fn time(record: &OperationRecord, is_completion: bool) -> Option<u64> {
    record.at_ns.and_then(|(from, to)| if is_completion { to } else { Some(from) })
}
