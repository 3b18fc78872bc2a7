//! Parses this program's own history format, which has one JSON event per line. See `docs/reference/histories.md`.
//!
//! Each version that a coordinator created for a write becomes an operation of its own; a retried write may have
//! several. The version acknowledged to the client has completed, and the others have an unknown outcome.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::check::linear::Operation;
use dynamo_sim_core::check::linear::models::{MultiValueCall, RegisterCall, TextCall};
use serde_json::Value as Json;

use super::export::header;
use super::{Call, Effect, Failure, FieldError, History, Object, OperationRecord, Problems, is_remark};
use crate::input_error::InputError;

/// The value of `format` in the first line of a file.
pub(crate) const FORMAT: &str = "dynamo-sim history";
/// The version that is written. Version 1 differs only in that it numbers the sessions of a group from 0.
pub(crate) const VERSION: u64 = 2;

/// The pseudo-client that writes the initial value of a key.
pub(crate) const INITIAL_VALUE_CLIENT: &str = "first value";

const RENUMBERING_NOTICE: &str = "this version 1 file numbers sessions from 0, but the output numbers them from 1, as \
    traces do (`NAME/0` is shown as `NAME/1`)";

const TIMEOUT: &str = "timeout";
const FAILURES: [&str; 4] = [TIMEOUT, "too_few_replicas", "no_coordinator", "refused"];

/// The fields of an event. There are so few that comparing their names is faster than hashing them.
type Event = BTreeMap<String, Json>;

/// The position of an event in the file and in time.
#[derive(Clone, Copy)]
struct EventPosition {
    line: u32,
    instant: u64,
    ns: Option<u64>,
}

/// An operation whose invocation has been read.
struct PendingOperation {
    at: EventPosition,
    client: String,
    key: String,
    kind: OperationKind,
    /// The versions that coordinators created for the operation.
    writes: Vec<WrittenVersion>,
    returned: Option<(EventPosition, Response)>,
}

#[derive(PartialEq, Eq)]
enum OperationKind {
    Get,
    Put,
    Delete,
    /// An operation whose invocation states the complete call.
    FullCall(Call),
}

struct WrittenVersion {
    id: Option<i64>,
    context: Vec<u64>,
}

#[derive(PartialEq, Eq)]
enum Response {
    Values(Vec<i64>),
    Text(String),
    /// A successful write, with the version acknowledged to the client if the event names it.
    Wrote(Option<Option<i64>>),
    Mismatch,
    /// The outcome, one of [`FAILURES`].
    Failed(&'static str),
}

/// The maximum size of an event, in bytes.
const MAX_EVENT_BYTES: usize = 16 << 20;

/// Parses a history of JSON lines. Also accepts an array of events, or multi-line events, as written by `jq` and
/// pandas.
pub(crate) fn parse(text: &str, problems: &mut Problems) -> History {
    let mut reader = Reader::default();
    let mut rest = text;
    let mut number = 1;
    while let Some(first) = rest.bytes().next() {
        let line_length = || rest.find('\n').unwrap_or(rest.len());
        let length = match first {
            b' ' | b'\t' | b'\r' | b'\n' | b',' | b'[' | b']' => 1,
            b'{' => match first_event(rest) {
                Ok((event, length)) => {
                    reader
                        .event(number, &event)
                        .unwrap_or_else(|(field, message)| problems.add(number, field, message));
                    length
                }
                Err(error) => {
                    problems.add(number, "", error.to_string());
                    line_length()
                }
            },
            _ => {
                if !is_remark(&rest[..line_length()]) {
                    problems.add(number, "", "expected a JSON object");
                }
                line_length()
            }
        };
        number += rest[..length].matches('\n').count() as u32;
        rest = &rest[length..];
    }
    reader.finish(problems)
}

/// Parses the JSON object at the start of `text`, and returns it with its length in bytes.
fn first_event(text: &str) -> Result<(Event, usize), InputError> {
    let bytes = &text.as_bytes()[..text.len().min(MAX_EVENT_BYTES)];
    let mut objects = serde_json::Deserializer::from_slice(bytes).into_iter::<Event>();
    match objects.next() {
        Some(Ok(mut event)) => {
            // A data frame exports every field in every row, and uses floats for columns with missing values.
            event.retain(|field, value| !value.is_null() || ["write", "from", "to"].contains(&field.as_str()));
            event.values_mut().for_each(floats_to_integers);
            Ok((event, objects.byte_offset()))
        }
        Some(Err(error)) if error.line() == 1 && !error.is_eof() => {
            Err(InputError::new(format!("invalid JSON: {error}")))
        }
        Some(Err(error)) if error.is_eof() && bytes.len() < text.len() => {
            Err(InputError::new(format!("event exceeds the size limit of {} MiB", MAX_EVENT_BYTES >> 20)))
        }
        _ => Err(InputError::new("the event that starts on this line is truncated or is not valid JSON")),
    }
}

/// Converts floats such as `5.0` to integers where that is exact.
fn floats_to_integers(value: &mut Json) {
    match value {
        Json::Array(list) => list.iter_mut().for_each(floats_to_integers),
        Json::Number(number) if number.is_f64() => {
            let whole = number.as_f64().filter(|float| float.fract() == 0.0 && float.abs() <= (1u64 << 53) as f64);
            *number = whole.map_or(number.clone(), |whole| (whole as i64).into());
        }
        _ => {}
    }
}

#[derive(Default)]
struct Reader {
    object: Option<Object>,
    counts_sessions_from_zero: bool,
    has_renumbered: bool,
    /// The operations by number. Ascending numbers leave the nodes of the map half empty, so they hold only pointers.
    pending: BTreeMap<u64, Box<PendingOperation>>,
    /// The initial values of keys, as line, key, write number and instant.
    initial_values: Vec<(u32, String, i64, u64)>,
    /// The line that created each sibling, by the sibling's number.
    sibling_lines: BTreeMap<u64, u32>,
    instant: u64,
    clock: u64,
}

impl Reader {
    fn event(&mut self, line: u32, event: &Event) -> Result<(), FieldError> {
        if event.contains_key("format") {
            return self.header(event);
        }
        let Some(object) = self.object else {
            // The missing header is reported once. The rest of the file is read as the most common kind of object.
            self.object = Some(Object::Siblings);
            let header = header(Object::Siblings);
            return Err(("format", format!("the first line must be a header such as {}", header.trim_end())));
        };
        self.instant += 1;
        let ns = |at: &Json| {
            at.as_u64()
                .ok_or_else(|| ("at_ns", format!("expected a non-negative integer number of nanoseconds, got `{at}`")))
        };
        let ns = event.get("at_ns").map(ns).transpose()?;
        if let Some(at) = ns.filter(|at| *at < self.clock) {
            return Err(("at_ns", format!("timestamps must not decrease, got {at} after {}", self.clock)));
        }
        self.clock = ns.unwrap_or(self.clock);
        let at = EventPosition { line, instant: self.instant, ns };
        match text(event, "event")? {
            "first" => {
                if object == Object::Text {
                    return Err((
                        "event",
                        "`first` sets an initial value, but keys in a `text` history always start empty".into(),
                    ));
                }
                let write = integer(event, "write")?.ok_or_else(|| ("write", "must be a number".to_string()))?;
                self.register_sibling(line, write, object)?;
                self.initial_values.push((line, text(event, "key")?.to_string(), write, self.instant));
                Ok(())
            }
            "invoke" => self.invoke(at, event, object),
            "write" => {
                let id = integer(event, "write")?;
                let context = match event.get("context") {
                    Some(list) if object == Object::Siblings => numbers(integers(list, "context")?, "context")?,
                    _ => Vec::new(),
                };
                let pending = self.operation(event)?;
                if !matches!(pending.kind, OperationKind::Put | OperationKind::Delete) {
                    return Err((
                        "op",
                        format!(
                            "a `write` event requires a put or delete, but line {} invokes another operation",
                            pending.at.line
                        ),
                    ));
                }
                match id {
                    Some(id) => self.register_sibling(line, id, object)?,
                    None if object == Object::Siblings => {
                        return Err(("write", "must not be null in a `siblings` history".into()));
                    }
                    None => {}
                }
                self.operation(event)?.writes.push(WrittenVersion { id, context });
                Ok(())
            }
            "return" => self.complete(at, event, object),
            other => Err(("event", format!("expected `first`, `invoke`, `write` or `return`, got `{other}`"))),
        }
    }

    fn header(&mut self, event: &Event) -> Result<(), FieldError> {
        if event["format"] != FORMAT {
            return Err(("format", format!("expected `{FORMAT}`")));
        }
        let Some(version @ 1..=VERSION) = event.get("version").and_then(Json::as_u64) else {
            return Err(("version", format!("unsupported version; expected 1 to {VERSION}")));
        };
        self.counts_sessions_from_zero = version == 1;
        let object = Object::from_name(text(event, "object")?);
        self.object = Some(object.ok_or_else(|| ("object", "expected `register`, `text` or `siblings`".to_string()))?);
        Ok(())
    }

    /// Records the number of a new sibling, which must be unique. Values of registers may be written twice.
    fn register_sibling(&mut self, line: u32, id: i64, object: Object) -> Result<(), FieldError> {
        if object != Object::Siblings {
            return Ok(());
        }
        let id = numbers(vec![id], "write")?[0];
        match self.sibling_lines.insert(id, line) {
            None => Ok(()),
            Some(previous) => Err(("write", format!("duplicate write ID {id}, first used on line {previous}"))),
        }
    }

    fn operation(&mut self, event: &Event) -> Result<&mut PendingOperation, FieldError> {
        let number = unsigned(event, "op")?;
        let pending = self.pending.get_mut(&number).map(|pending| &mut **pending);
        pending.ok_or_else(|| ("op", format!("operation {number} has not been invoked")))
    }

    fn invoke(&mut self, at: EventPosition, event: &Event, object: Object) -> Result<(), FieldError> {
        let number = unsigned(event, "op")?;
        let kind = match (text(event, "kind")?, object) {
            ("get", _) => OperationKind::Get,
            ("put", Object::Text) => OperationKind::FullCall(Call::Text(TextCall::Put(text(event, "text")?.into()))),
            ("append", Object::Text) => {
                OperationKind::FullCall(Call::Text(TextCall::Append(text(event, "text")?.into())))
            }
            ("put", _) => OperationKind::Put,
            ("delete", Object::Register | Object::Siblings) => OperationKind::Delete,
            ("cas", Object::Register) => {
                let (from, to) = (integer(event, "from")?, integer(event, "to")?);
                OperationKind::FullCall(Call::Register(RegisterCall::Cas { from, to, done: true }))
            }
            (other, _) => {
                return Err((
                    "kind",
                    format!("operation `{other}` is not supported for the data type `{}`", object.name()),
                ));
            }
        };
        let key = text(event, "key")?.to_string();
        let client = self.client(event.get("client").and_then(Json::as_str).unwrap_or(""));
        if let Some(previous) = self.pending.get(&number) {
            return Err(("op", format!("operation {number} was already invoked on line {}", previous.at.line)));
        }
        let pending = PendingOperation { at, client, key, kind, writes: Vec::new(), returned: None };
        self.pending.insert(number, Box::new(pending));
        Ok(())
    }

    /// Returns the name that traces and violations give this client.
    fn client(&mut self, written: &str) -> String {
        let session = written.rsplit_once('/').and_then(|(group, number)| Some((group, number.parse::<u32>().ok()?)));
        match session {
            Some((group, number)) if self.counts_sessions_from_zero => {
                self.has_renumbered = true;
                format!("{group}/{}", u64::from(number) + 1)
            }
            _ => written.to_string(),
        }
    }

    fn complete(&mut self, at: EventPosition, event: &Event, object: Object) -> Result<(), FieldError> {
        let outcome = text(event, "outcome")?;
        let pending = self.operation(event)?;
        if let Some((previous, _)) = &pending.returned {
            return Err(("op", format!("the operation already returned on line {}", previous.line)));
        }
        let response = match (outcome, &pending.kind) {
            ("ok", OperationKind::Get) if object == Object::Text => Response::Text(text(event, "text")?.to_string()),
            ("ok", OperationKind::Get) => {
                let values =
                    event.get("values").ok_or_else(|| ("values", "required for a successful get".to_string()))?;
                let values = integers(values, "values")?;
                if object == Object::Siblings {
                    numbers(values.clone(), "values")?;
                }
                Response::Values(values)
            }
            ("ok", OperationKind::Put | OperationKind::Delete) if event.contains_key("write") => {
                let write = integer(event, "write")?;
                if !pending.writes.iter().any(|version| version.id == write) {
                    return Err(("write", "does not match any `write` event of this operation".into()));
                }
                Response::Wrote(Some(write))
            }
            ("ok", _) => Response::Wrote(None),
            ("mismatch", OperationKind::FullCall(Call::Register(_))) => Response::Mismatch,
            _ => match FAILURES.into_iter().find(|known| *known == outcome) {
                Some(known) => Response::Failed(known),
                None => {
                    let failures = FAILURES.join(", ");
                    let message = format!("expected ok, {failures} or (only for a cas) mismatch, got `{outcome}`");
                    return Err(("outcome", message));
                }
            },
        };
        pending.returned = Some((at, response));
        Ok(())
    }

    /// Returns the largest write number or register value in the file.
    fn largest_number(&self) -> i64 {
        let operation_numbers = self.pending.values().flat_map(|pending| {
            let mut numbers: Vec<i64> = pending.writes.iter().filter_map(|write| write.id).collect();
            if let OperationKind::FullCall(Call::Register(RegisterCall::Cas { from, to, .. })) = &pending.kind {
                numbers.extend(from.iter().chain(to));
            }
            if let Some((_, Response::Values(values))) = &pending.returned {
                numbers.extend(values);
            }
            numbers
        });
        operation_numbers.chain(self.initial_values.iter().map(|(_, _, write, _)| *write)).fold(0, i64::max)
    }

    fn finish(self, problems: &mut Problems) -> History {
        let object = self.object.unwrap_or(Object::Siblings);
        // A read of a deleted key returns nothing, whether or not the tombstones still exist.
        let deletes = self.pending.values().filter(|pending| pending.kind == OperationKind::Delete);
        let deleted: BTreeSet<i64> =
            deletes.flat_map(|pending| pending.writes.iter().filter_map(|write| write.id)).collect();
        let mut unused = self.largest_number();
        let void_count = self.pending.values().filter(|pending| pending.is_void()).count();
        let mut operations = Vec::with_capacity(self.initial_values.len() + self.pending.len() - void_count);
        let mut void = Vec::with_capacity(void_count);
        for (line, key, write, instant) in self.initial_values {
            let call = match object {
                Object::Siblings => {
                    Call::Siblings(MultiValueCall::Write { id: write as u64, replaces: Vec::new(), deletes: false })
                }
                _ => Call::Register(RegisterCall::Write(Some(write))),
            };
            operations.push(OperationRecord {
                key,
                client: INITIAL_VALUE_CLIENT.into(),
                lines: (line, Some(line)),
                at_ns: Some((0, Some(0))),
                operation: Operation::new(instant, instant, call),
                failure: None,
            });
        }
        for pending in self.pending.into_values() {
            if pending.is_void() {
                void.push(pending.into_void(object, &mut unused));
            } else {
                pending.push_records(object, &deleted, &mut operations, problems);
            }
        }
        // This sorts in place, whereas `sort_by_key` would allocate room for half of the records.
        operations.sort_by_cached_key(|record| record.operation.invoked);
        let notices = self.has_renumbered.then(|| RENUMBERING_NOTICE.to_string()).into_iter().collect();
        History { object, operations, void, notices, texts: Vec::new() }
    }
}

impl PendingOperation {
    /// Returns whether the operation is a read without a result, or a write for which no coordinator made a version.
    fn is_void(&self) -> bool {
        let has_failed = matches!(self.returned, None | Some((_, Response::Failed(_))));
        has_failed && self.writes.is_empty() && !matches!(self.kind, OperationKind::FullCall(_))
    }

    /// Converts an operation that had no effect into a record. A write without a version has no number, so it takes the
    /// number after `unused`, which no read returns.
    fn into_void(self, object: Object, unused: &mut i64) -> OperationRecord {
        let mut number = || {
            *unused = unused.saturating_add(1);
            *unused
        };
        let deletes = self.kind == OperationKind::Delete;
        let call = match (&self.kind, object) {
            (OperationKind::Get, Object::Register) => Call::Register(RegisterCall::Read(None)),
            (OperationKind::Get, Object::Text) => Call::Text(TextCall::Get(String::new())),
            (OperationKind::Get, Object::Siblings) => Call::Siblings(MultiValueCall::Read(Vec::new())),
            (_, Object::Siblings) => {
                Call::Siblings(MultiValueCall::Write { id: number() as u64, replaces: Vec::new(), deletes })
            }
            _ => Call::Register(RegisterCall::Write((!deletes).then(number))),
        };
        // A client cannot know that a write which timed out did not happen. The delete of a register is the exception:
        // it writes nil, so a checker could use it to excuse a read that found nothing.
        let is_harmless_write = !call.is_read() && call != Call::Register(RegisterCall::Write(None));
        let is_timeout = matches!(self.returned, Some((_, Response::Failed(TIMEOUT))));
        let effect = if is_timeout && is_harmless_write { Effect::Unknown } else { Effect::None };
        OperationRecord {
            failure: self.failure(effect),
            key: self.key,
            client: self.client,
            lines: (self.at.line, None),
            at_ns: self.at.ns.map(|from| (from, None)),
            operation: Operation::open(self.at.instant, call),
        }
    }

    /// Returns the failure to record for a call that did not return. If the operation succeeded, that call is a
    /// duplicate version which was never acknowledged to the client.
    fn failure(&self, effect: Effect) -> Option<Failure> {
        let (end, response) = self.returned.as_ref()?;
        let error = if let Response::Failed(outcome) = response { outcome } else { "duplicate" };
        Some(Failure { instant: end.instant, at_ns: end.ns, effect, error: Some(error) })
    }

    fn push_records(
        self,
        object: Object,
        deleted: &BTreeSet<i64>,
        operations: &mut Vec<OperationRecord>,
        problems: &mut Problems,
    ) {
        let failure = self.failure(Effect::Unknown);
        let PendingOperation { at, client, key, kind, writes, returned } = self;
        let (returned, response) = returned.unzip();
        let mut push = |call: Call, returned: Option<EventPosition>| {
            operations.push(OperationRecord {
                key: key.clone(),
                client: client.clone(),
                lines: (at.line, returned.map(|end| end.line)),
                at_ns: at.ns.map(|from| (from, returned.and_then(|end| end.ns))),
                operation: Operation { invoked: at.instant, returned: returned.map(|end| end.instant), input: call },
                failure: if returned.is_none() { failure.clone() } else { None },
            });
        };
        match (kind, response) {
            (OperationKind::Get, Some(Response::Values(mut seen))) => {
                seen.retain(|id| !deleted.contains(id));
                seen.sort_unstable();
                seen.dedup();
                match (object, &seen[..]) {
                    (Object::Siblings, _) => {
                        push(
                            Call::Siblings(MultiValueCall::Read(seen.iter().map(|id| *id as u64).collect())),
                            returned,
                        );
                    }
                    (_, [_, _, ..]) => {
                        let line = returned.unwrap_or(at).line;
                        problems.add(line, "values", "a read of a register can return at most one value");
                    }
                    (_, seen) => push(Call::Register(RegisterCall::Read(seen.first().copied())), returned),
                }
            }
            (OperationKind::Get, Some(Response::Text(text))) => push(Call::Text(TextCall::Get(text)), returned),
            (OperationKind::Get, _) => {}
            (OperationKind::FullCall(Call::Register(RegisterCall::Cas { from, to, .. })), Some(Response::Mismatch)) => {
                push(Call::Register(RegisterCall::Cas { from, to, done: false }), returned);
            }
            (OperationKind::FullCall(call), Some(Response::Wrote(_))) => push(call, returned),
            (OperationKind::FullCall(call), _) => push(call, None),
            (kind @ (OperationKind::Put | OperationKind::Delete), response) => {
                let deletes = kind == OperationKind::Delete;
                for WrittenVersion { id, context: mut replaces } in writes {
                    let call = match (object, id) {
                        (Object::Siblings, Some(id)) => {
                            replaces.sort_unstable();
                            Call::Siblings(MultiValueCall::Write { id: id as u64, replaces, deletes })
                        }
                        _ if deletes => Call::Register(RegisterCall::Write(None)),
                        (_, id) => Call::Register(RegisterCall::Write(id)),
                    };
                    push(call, if response == Some(Response::Wrote(Some(id))) { returned } else { None });
                }
            }
        }
    }
}

fn text<'a>(event: &'a Event, field: &'static str) -> Result<&'a str, FieldError> {
    match event.get(field) {
        Some(Json::String(text)) => Ok(text),
        Some(other) => Err((field, format!("expected a string, got `{other}`"))),
        None => Err((field, "missing field".into())),
    }
}

fn unsigned(event: &Event, field: &'static str) -> Result<u64, FieldError> {
    let value = event.get(field).ok_or_else(|| (field, "missing field".to_string()))?;
    value.as_u64().ok_or_else(|| (field, format!("expected a non-negative integer, got `{value}`")))
}

/// Reads an integer field. Returns `None` for null.
fn integer(event: &Event, field: &'static str) -> Result<Option<i64>, FieldError> {
    match event.get(field) {
        None => Err((field, "missing field".into())),
        Some(Json::Null) => Ok(None),
        Some(value) => value.as_i64().map(Some).ok_or_else(|| (field, format!("expected an integer, got `{value}`"))),
    }
}

fn integers(list: &Json, field: &'static str) -> Result<Vec<i64>, FieldError> {
    let error = || (field, format!("expected a list of integers, got `{list}`"));
    let list = list.as_array().ok_or_else(error)?;
    list.iter().map(Json::as_i64).collect::<Option<_>>().ok_or_else(error)
}

/// Converts write numbers to unsigned integers, and rejects negative ones.
fn numbers(list: Vec<i64>, field: &'static str) -> Result<Vec<u64>, FieldError> {
    let number = |id: i64| u64::try_from(id).map_err(|_| (field, format!("write ID must be non-negative, got {id}")));
    list.into_iter().map(number).collect()
}
