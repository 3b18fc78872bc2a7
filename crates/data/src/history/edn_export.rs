//! Exports a history as Jepsen-style EDN, in which every `:invoke` is completed by `:ok`, `:fail` or `:info`.

use std::collections::BTreeMap;

use dynamo_sim_core::check::linear::models::{MultiValueCall, RegisterCall, TextCall};

use super::edn::quote_string;
use super::{Call, Effect, History, OperationRecord};

/// The start or end of a fault, exported as an event of Jepsen's nemesis.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Nemesis {
    pub at_ns: u64,
    pub begins: bool,
    pub what: String,
}

/// Jepsen's `:type`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum EventType {
    Invoke,
    Ok,
    Fail,
    Info,
}

struct Event<'a> {
    record: &'a OperationRecord,
    /// The index of the operation, which its invocation and its completion share.
    operation: usize,
    instant: u64,
    at_ns: Option<u64>,
    kind: EventType,
    error: Option<&'static str>,
}

/// Formats a history as EDN. Each client is a process, with its name in `:client`. After an `:info`, the client
/// continues under a new process number.
pub fn to_edn(history: &History) -> String {
    to_edn_with(history, &[])
}

/// Formats a history as EDN, with `faults` merged in by time as nemesis events.
pub fn to_edn_with(history: &History, faults: &[Nemesis]) -> String {
    let events = events(history, faults.last().map_or(0, |fault| fault.at_ns));
    let (threads, concurrency) = threads(&events);
    let mut processes: Vec<usize> = (0..concurrency).collect();
    let mut faults = faults.iter().peekable();
    let mut text = String::new();
    for event in &events {
        while let Some(fault) = faults.next_if(|fault| fault.at_ns <= event.at_ns.unwrap_or(0)) {
            text.push_str(&fault_line(fault));
        }
        let process = &mut processes[threads[event.operation]];
        text.push_str(&event_line(history, event, *process));
        if event.kind == EventType::Info {
            // Jepsen's rule: the process modulo the concurrency is the thread.
            *process += concurrency;
        }
    }
    text.extend(faults.map(fault_line));
    text
}

/// Returns the invocations and completions in order. Unfinished operations complete last, at `end_ns` or later.
fn events(history: &History, end_ns: u64) -> Vec<Event<'_>> {
    let mut events = Vec::new();
    for (operation, record) in history.operations.iter().chain(&history.void).enumerate() {
        let event = |instant, at_ns, kind, error| Event { record, operation, instant, at_ns, kind, error };
        let (invoked_ns, returned_ns) = record.at_ns.unzip();
        events.push(event(record.operation.invoked, invoked_ns, EventType::Invoke, None));
        let is_mismatch = matches!(record.operation.input, Call::Register(RegisterCall::Cas { done: false, .. }));
        events.push(match (record.operation.returned, &record.failure) {
            (Some(instant), _) if is_mismatch => {
                event(instant, returned_ns.flatten(), EventType::Fail, Some("mismatch"))
            }
            (Some(instant), _) => event(instant, returned_ns.flatten(), EventType::Ok, None),
            (None, Some(failure)) => {
                let kind = if failure.effect == Effect::None { EventType::Fail } else { EventType::Info };
                event(failure.instant, failure.at_ns, kind, failure.error)
            }
            (None, None) => event(u64::MAX, invoked_ns, EventType::Info, Some("unfinished")),
        });
    }
    let end_ns = events.iter().filter_map(|event| event.at_ns).fold(end_ns, u64::max);
    for event in events.iter_mut().filter(|event| event.instant == u64::MAX) {
        event.at_ns = event.at_ns.and(Some(end_ns));
    }
    // Within an instant, invocations come before completions, so operations that touch count as concurrent.
    events.sort_by_key(|event| (event.instant, event.kind != EventType::Invoke, event.operation));
    events
}

/// Assigns a thread to each operation, and returns the assignment and the thread count. A thread runs one operation at
/// a time, so a client with overlapping operations needs several.
fn threads(events: &[Event<'_>]) -> (Vec<usize>, usize) {
    let mut threads = vec![0; events.len() / 2];
    let mut idle: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    let mut count = 0;
    for event in events {
        let idle = idle.entry(&event.record.client).or_default();
        if event.kind == EventType::Invoke {
            threads[event.operation] = idle.pop().unwrap_or_else(|| {
                count += 1;
                count - 1
            });
        } else {
            idle.push(threads[event.operation]);
        }
    }
    (threads, count)
}

fn fault_line(Nemesis { at_ns, begins, what }: &Nemesis) -> String {
    let f = if *begins { "start" } else { "stop" };
    format!("{{:process :nemesis, :type :info, :f :{f}, :value {}, :time {at_ns}}}\n", quote_string(what))
}

fn event_line(history: &History, event: &Event<'_>, process: usize) -> String {
    let record = event.record;
    let call = &record.operation.input;
    let value = |value: Option<i64>| value.map_or("nil".into(), |value| history.written(value));
    let list = |ids: &[u64]| ids.iter().map(u64::to_string).collect::<Vec<_>>().join(" ");
    let (f, argument) = match call {
        _ if call.is_read() && event.kind != EventType::Ok => {
            (if matches!(call, Call::Text(_)) { "get" } else { "read" }, "nil".into())
        }
        Call::Register(RegisterCall::Read(read)) => ("read", value(*read)),
        Call::Register(RegisterCall::Write(written)) => ("write", value(*written)),
        Call::Register(RegisterCall::Cas { from, to, .. }) => ("cas", format!("[{} {}]", value(*from), value(*to))),
        Call::Text(TextCall::Get(text)) => ("get", quote_string(text)),
        Call::Text(TextCall::Put(text)) => ("put", quote_string(text)),
        Call::Text(TextCall::Append(text)) => ("append", quote_string(text)),
        Call::Siblings(MultiValueCall::Read(ids)) => ("read", format!("[{}]", list(ids))),
        Call::Siblings(MultiValueCall::Write { id, replaces, deletes }) => {
            let deletes = if *deletes { ", :deletes true" } else { "" };
            ("write", format!("{{:id {id}, :replaces [{}]{deletes}}}", list(replaces)))
        }
    };
    let kind = match event.kind {
        EventType::Invoke => "invoke",
        EventType::Ok => "ok",
        EventType::Fail => "fail",
        EventType::Info => "info",
    };
    let error = event.error.map_or(String::new(), |error| format!(", :error :{}", error.replace('_', "-")));
    // Histories of many objects have the key in the value, as `jepsen.independent` writes them.
    let argument = if record.key.is_empty() { argument } else { format!("[{} {argument}]", quote_string(&record.key)) };
    let time = event.at_ns.map_or(String::new(), |at| format!(", :time {at}"));
    let client = quote_string(&record.client);
    format!("{{:process {process}, :type :{kind}, :f :{f}, :value {argument}{error}{time}, :client {client}}}\n")
}
