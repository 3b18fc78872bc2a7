//! Parses Jepsen-style histories of maps such as `{:process 3, :type :invoke, :f :cas, :value [4 1]}`, as used by
//! Jepsen, Knossos and Porcupine's key-value corpus. Also accepts the same fields as JSON, or as rows of Jepsen's
//! `history.txt`.
//!
//! `:fail` means that the operation had no effect, and `:info` that it may take effect at any later time. A failed
//! `cas` counts as an observation only with `:error :mismatch`. The object type is inferred: `:append`, `:get` and
//! `:put` imply text; reads of a vector and writes of a map imply siblings; anything else is a register.

use std::collections::BTreeMap;

use dynamo_sim_core::check::linear::models::{MultiValueCall, RegisterCall, TextCall};
use dynamo_sim_core::measure::humanize::pluralize;

use super::builder::{Completion, EventInfo, HistoryBuilder};
use super::edn::{Edn, Node, Reader, quote_string, read, read_json};
use super::{Call, FieldError, History, Object, Problems, is_remark};

pub(crate) fn parse(text: &str, problems: &mut Problems) -> History {
    if text.lines().any(is_row) {
        return parse_rows((1_u32..).zip(text.lines()).filter(|(_, row)| !is_remark(row)), problems);
    }
    let events = if is_json(text) { parse_json_events(text, problems) } else { read(text, problems) };
    build_history(events, problems)
}

/// Returns whether a text is JSON whose first events have Jepsen's fields.
pub(crate) fn is_json(text: &str) -> bool {
    let head: String = text.lines().filter(|line| !is_remark(line)).flat_map(str::chars).take(65_536).collect();
    head.trim_start_matches(|c: char| c.is_whitespace() || "[{".contains(c)).starts_with('"')
        && ["\"process\"", "\"type\"", "\"f\""].iter().all(|field| head.contains(field))
        && !head.contains("dynamo-sim history")
}

/// Parses JSON events. JSON uses strings both for Jepsen's keywords and for clients' values, so they are distinguished
/// by field.
fn parse_json_events<'a>(text: &'a str, problems: &mut Problems) -> Vec<Node<'a>> {
    fn keywords_to_strings(value: &mut Edn<'_>) {
        match value {
            Edn::Keyword(word) => *value = Edn::String(word.to_string()),
            Edn::List(nodes) => nodes.iter_mut().for_each(|node| keywords_to_strings(&mut node.value)),
            _ => {}
        }
    }
    let mut events = read_json(text, problems);
    for event in &mut events {
        let Edn::Map(entries) = &mut event.value else { continue };
        for (name, Node { value, .. }) in entries {
            match (&name.value, &*value) {
                (Edn::Keyword("value" | "key"), _) => keywords_to_strings(value),
                (_, Edn::Keyword(word)) => {
                    *value = word.parse().map_or(Edn::Keyword(word.trim_start_matches(':')), Edn::Int)
                }
                _ => {}
            }
        }
    }
    events
}

/// Builds a history from rows of `history.txt`, each with its line number.
pub(crate) fn parse_rows<'a>(numbered: impl Iterator<Item = (u32, &'a str)>, problems: &mut Problems) -> History {
    let events = rows(numbered, problems);
    build_history(events, problems)
}

fn build_history(mut nodes: Vec<Node<'_>>, problems: &mut Problems) -> History {
    extract_keys(&mut nodes);
    let object = infer_object(&nodes);
    let mut values = ValueInterner {
        texts: Vec::new(),
        indices: BTreeMap::new(),
        has_texts: object == Object::Register && has_texts(&nodes),
    };
    let mut builder = HistoryBuilder::default();
    let mut skipped = 0;
    for Node { line, value } in &nodes {
        let line = *line;
        if !matches!(value, Edn::Map(_)) {
            problems.add(line, "", "expected an event map such as `{:process 0, :type :invoke, :f :read, :value nil}`");
            continue;
        }
        let process = match value.get("process") {
            Some(Edn::Int(process)) => *process,
            // The nemesis and other named processes do not operate on the object.
            Some(Edn::Keyword(_)) => {
                skipped += 1;
                continue;
            }
            _ => {
                problems.add(line, ":process", "missing or not an integer");
                continue;
            }
        };
        let at_ns = match value.get("time") {
            Some(Edn::Int(at)) if *at >= 0 => Some(*at as u64),
            None | Some(Edn::Nil) => None,
            Some(Edn::Token(at)) if at.parse::<f64>().is_ok_and(|at| at >= 0.0) => {
                at.parse::<f64>().ok().map(|at| at as u64)
            }
            Some(_) => {
                problems.add(line, ":time", "expected a non-negative number of nanoseconds");
                None
            }
        };
        let event = EventInfo { line, process, at_ns };
        let call = match keyword(value, "f") {
            Some(f) => call(object, f, value.get("value").unwrap_or(&Edn::Nil), &mut values),
            None => Err((":f", "missing or not a keyword".into())),
        };
        match keyword(value, "type") {
            Some("invoke") => match key(value) {
                Ok(key) => builder.invoke(event, key, call, problems),
                Err(error) => builder.invoke(event, String::new(), Err(error), problems),
            },
            Some(kind @ ("ok" | "fail" | "info")) => {
                builder.complete(event, problems, |invoked| parse_completion(kind, value, call, invoked));
            }
            Some(kind) => problems.add(line, ":type", format!("expected :invoke, :ok, :fail or :info, got `:{kind}`")),
            None => problems.add(line, ":type", "missing or not a keyword"),
        }
    }
    let notices =
        if skipped > 0 { vec![format!("skipped {}", pluralize(skipped, "non-client event"))] } else { Vec::new() };
    History { texts: values.texts, ..builder.finish(object, notices) }
}

/// Returns whether a line is one of Jepsen's `history.txt`: process, type, function, value and perhaps an error.
pub(crate) fn is_row(line: &str) -> bool {
    let mut words = line.split_whitespace();
    let process = words.next().is_some_and(|word| word == ":nemesis" || word.parse::<i64>().is_ok());
    process && matches!(words.next(), Some(":invoke" | ":ok" | ":fail" | ":info"))
}

/// Converts rows of `history.txt` into the equivalent EDN maps. The error after the value is free text.
fn rows<'a>(numbered: impl Iterator<Item = (u32, &'a str)>, problems: &mut Problems) -> Vec<Node<'a>> {
    const FIELDS: [&str; 5] = ["process", "type", "f", "value", "error"];
    let mut nodes = Vec::new();
    let mut reader = Reader::default();
    for (line, row) in numbered {
        let mut words = row.split_whitespace().map(|word| word.trim_start_matches(':'));
        if words.next() == Some(FIELDS[0]) && words.next() == Some(FIELDS[1]) {
            continue;
        }
        reader.begin_row(row, line);
        // A nemesis value may not be valid EDN.
        let count = if row.trim_start().starts_with(":nemesis") { 3 } else { 4 };
        let values = std::iter::from_fn(|| reader.next_value().transpose()).take(count).collect::<Result<Vec<_>, _>>();
        let mut values = match values {
            Ok(values) if values.len() >= 3 => values,
            other => {
                let message = other.err().map_or(
                    "expected a process, a type (:invoke or an outcome), an operation and a value".to_string(),
                    |reason| format!("cannot parse the process, type, operation and value: {reason}"),
                );
                problems.add(line, "", message);
                continue;
            }
        };
        let error = reader.rest().split_whitespace().next().and_then(|word| word.strip_prefix(':'));
        values.extend(error.map(|error| Node { line, value: Edn::Keyword(error) }));
        let field = |name| Node { line, value: Edn::Keyword(name) };
        nodes.push(Node { line, value: Edn::Map(FIELDS.map(field).into_iter().zip(values).collect()) });
    }
    nodes
}

/// Histories of many objects have the key in the value: `[key value]`, and for a cas also `[key from to]`. Moves the
/// key into a field of its own, if every client invocation has that form.
fn extract_keys(nodes: &mut [Node]) {
    if !nodes.iter().any(|node| is_invocation(&node)) || !nodes.iter().filter(is_invocation).all(has_key) {
        return;
    }
    for node in nodes {
        let line = node.line;
        let is_cas = keyword(&node.value, "f") == Some("cas");
        let Edn::Map(entries) = &mut node.value else { continue };
        let is_value = |(name, _): &&mut (Node, Node)| name.value == Edn::Keyword("value");
        let Some((_, value)) = entries.iter_mut().find(is_value) else { continue };
        if let Edn::List(pair) = &mut value.value
            && (pair.len() == 2 || pair.len() == 3 && is_cas)
        {
            let key = pair.remove(0);
            if pair.len() == 1 {
                *value = pair.remove(0);
            }
            entries.push((Node { line, value: Edn::Keyword("key") }, key));
        }
    }
}

fn is_invocation(node: &&Node) -> bool {
    keyword(&node.value, "type") == Some("invoke") && matches!(node.value.get("process"), Some(Edn::Int(_)))
}

fn has_key(node: &Node) -> bool {
    match (keyword(&node.value, "f"), node.value.get("value")) {
        // A plain `[4 1]` of a cas means from 4 to 1, and has no key.
        (Some("cas"), Some(Edn::List(pair))) => {
            pair.len() == 3 || pair.len() == 2 && matches!(pair[1].value, Edn::List(_))
        }
        (_, Some(Edn::List(pair))) => pair.len() == 2,
        _ => false,
    }
}

fn key(event: &Edn) -> Result<String, FieldError> {
    match event.get("key") {
        None | Some(Edn::Nil) => Ok(String::new()),
        Some(Edn::String(key)) => Ok(key.clone()),
        Some(Edn::Token(key) | Edn::Keyword(key)) => Ok(key.to_string()),
        Some(Edn::Int(key)) => Ok(key.to_string()),
        Some(_) => Err((":key", "expected a string or a number".into())),
    }
}

/// Numbers the values of registers. If the values are not all integers, each is represented by its index in `texts`.
struct ValueInterner {
    texts: Vec<String>,
    indices: BTreeMap<String, usize>,
    has_texts: bool,
}

impl ValueInterner {
    fn number(&mut self, value: &Edn) -> Result<Option<i64>, FieldError> {
        let text = match value {
            Edn::Nil => return Ok(None),
            Edn::Int(number) if !self.has_texts => return Ok(Some(*number)),
            // Only a failed operation reaches this arm, with a reason such as `:timed-out` in place of its value.
            _ if !self.has_texts => return value_error("a number, a string, a keyword or nil"),
            Edn::Int(number) => number.to_string(),
            Edn::String(text) => quote_string(text),
            Edn::Keyword(word) => format!(":{word}"),
            Edn::Token(word) => word.to_string(),
            Edn::Bool(value) => value.to_string(),
            Edn::List(_) | Edn::Map(_) => return value_error("a number, a string, a keyword or nil"),
        };
        let index = *self.indices.entry(text).or_insert_with_key(|text| {
            self.texts.push(text.clone());
            self.texts.len() - 1
        });
        Ok(Some(index as i64))
    }
}

/// Returns whether clients write or read any non-integer value.
fn has_texts(nodes: &[Node]) -> bool {
    let is_text = |value: &Edn| !matches!(value, Edn::Nil | Edn::Int(_) | Edn::List(_) | Edn::Map(_));
    nodes.iter().filter(|node| is_client_call_or_success(node)).filter_map(|node| node.value.get("value")).any(
        |value| match value {
            Edn::List(parts) => parts.iter().any(|part| is_text(&part.value)),
            value => is_text(value),
        },
    )
}

fn is_client_call_or_success(node: &Node) -> bool {
    matches!(node.value.get("process"), Some(Edn::Int(_)))
        && matches!(keyword(&node.value, "type"), Some("invoke" | "ok"))
}

fn keyword<'a>(value: &Edn<'a>, name: &str) -> Option<&'a str> {
    match value.get(name) {
        Some(Edn::Keyword(word)) => Some(word),
        _ => None,
    }
}

fn infer_object(nodes: &[Node]) -> Object {
    for Node { value, .. } in nodes {
        match (keyword(value, "f"), value.get("value")) {
            (Some("append" | "get" | "put"), _) => return Object::Text,
            (Some("read"), Some(Edn::List(_))) | (Some("write"), Some(Edn::Map(_))) => return Object::Siblings,
            _ => {}
        }
    }
    Object::Register
}

fn value_error<T>(expected: &str) -> Result<T, FieldError> {
    Err((":value", format!("expected {expected}")))
}

fn numbers(value: Option<&Edn>) -> Result<Vec<u64>, FieldError> {
    let Some(Edn::List(nodes)) = value else { return value_error("a vector of write IDs (non-negative integers)") };
    let mut numbers: Vec<u64> = nodes.iter().map(write_number).collect::<Result<_, _>>()?;
    numbers.sort_unstable();
    numbers.dedup();
    Ok(numbers)
}

fn write_number(node: &Node) -> Result<u64, FieldError> {
    match node.value {
        Edn::Int(number) if number >= 0 => Ok(number as u64),
        _ => value_error("a vector of write IDs (non-negative integers)"),
    }
}

/// Parses an event's `:f` and `:value` into a call. A read's value matters only in its completion.
fn call(object: Object, f: &str, value: &Edn, values: &mut ValueInterner) -> Result<Call, FieldError> {
    Ok(match (object, f) {
        (Object::Text, "get") => Call::Text(TextCall::Get(text_value(value)?)),
        (Object::Text, "put") => Call::Text(TextCall::Put(text_value(value)?)),
        (Object::Text, "append") => Call::Text(TextCall::Append(text_value(value)?)),
        (Object::Siblings, "read") if *value == Edn::Nil => Call::Siblings(MultiValueCall::Read(Vec::new())),
        (Object::Siblings, "read") => Call::Siblings(MultiValueCall::Read(numbers(Some(value))?)),
        (Object::Siblings, "write") => {
            let Some(&Edn::Int(id @ 0..)) = value.get("id") else { return value_error("a map with the write's :id") };
            let replaces = numbers(value.get("replaces"))?;
            let deletes = value.get("deletes") == Some(&Edn::Bool(true));
            Call::Siblings(MultiValueCall::Write { id: id as u64, replaces, deletes })
        }
        (Object::Register, "read") => Call::Register(RegisterCall::Read(values.number(value)?)),
        (Object::Register, "write") => Call::Register(RegisterCall::Write(values.number(value)?)),
        (Object::Register, "cas") => {
            let Edn::List(pair) = value else { return value_error("a two-element vector [from to]") };
            let [from, to] = &pair[..] else { return value_error("a two-element vector [from to]") };
            let (from, to) = (values.number(&from.value)?, values.number(&to.value)?);
            Call::Register(RegisterCall::Cas { from, to, done: true })
        }
        _ => return Err((":f", format!("operation `:{f}` is not supported for the data type `{}`", object.name()))),
    })
}

fn text_value(value: &Edn) -> Result<String, FieldError> {
    match value {
        Edn::String(text) => Ok(text.clone()),
        Edn::Nil => Ok(String::new()),
        _ => value_error("a string"),
    }
}

/// Interprets the completion of an operation. `returned` is the call as the completion event states it.
fn parse_completion(
    kind: &str,
    event: &Edn,
    returned: Result<Call, FieldError>,
    invoked: &Call,
) -> Result<Completion, FieldError> {
    let is_mismatch = || keyword(event, "error") == Some("mismatch");
    match (kind, invoked) {
        ("info", _) => Ok(Completion::Unknown),
        ("fail", &Call::Register(RegisterCall::Cas { from, to, .. })) if is_mismatch() => {
            Ok(Completion::Ok(Call::Register(RegisterCall::Cas { from, to, done: false })))
        }
        ("fail", _) => Ok(Completion::NoEffect),
        _ => match returned? {
            returned if returned == *invoked || (returned.is_read() && invoked.is_read()) => {
                Ok(Completion::Ok(returned))
            }
            // Many tools omit the value from the completion of a write.
            _ if !invoked.is_read() && matches!(event.get("value"), None | Some(Edn::Nil)) => {
                Ok(Completion::Ok(invoked.clone()))
            }
            _ => Err((":value", "does not match the invocation".into())),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::super::export::to_edn;
    use super::super::judge::{KeyReport, judge};
    use super::super::{parse, show};
    use super::*;

    fn parse_and_check(text: &str) -> (History, Vec<KeyReport>) {
        let history = parse(text, None).unwrap_or_else(|problems| panic!("{}", problems.text("h")));
        let reports = judge(&history, None, 1_000);
        (history, reports)
    }

    /// A write, a read of it, and a compare-and-set, as rows of `history.txt`.
    const ROWS: &str = "0\t:invoke\t:write\t[a 1]\n1\t:invoke\t:write\t[b 2]\n:nemesis\t:info\t:start\tnil\n0\t:ok\t:write\t[a 1]\n\
        1\t:ok\t:write\t[b 2]\n0\t:invoke\t:read\t[a nil]\n0\t:ok\t:read\t[a 1]\n1\t:invoke\t:cas\t[b [2 3]]\n1\t:info\t:cas\t[b [2 3]]\t:timeout\n";

    #[test]
    fn parses_rows_and_extracts_keys() {
        let (history, reports) = parse_and_check(ROWS);
        let keys: Vec<_> =
            reports.iter().map(|report| (&*report.key, report.operations, report.verdict.is_legal())).collect();
        assert_eq!(keys, [("a", 2, true), ("b", 2, true)]);
        assert_eq!(history.notices, ["skipped 1 non-client event"]);
        assert!(
            !parse_and_check(&ROWS.replace("[a 1]\n1\t:invoke\t:cas", "[a 2]\n1\t:invoke\t:cas")).1[0]
                .verdict
                .is_legal()
        );
        let spaces = "INFO  jepsen.util - 0   :invoke :cas   [0 1]\nINFO  jepsen.util - 0   :fail :cas   [0 1]\n";
        assert_eq!(parse_and_check(spaces).0.operations.len(), 1);
    }

    #[test]
    fn values_may_be_texts_and_keywords() {
        let text = "{:process 0, :type :invoke, :f :write, :value \"x y\"}\n{:process 0, :type :ok, :f :write, :value \"x y\"}\n\
            {:process 0, :type :invoke, :f :cas, :value [\"x y\" :b]}\n{:process 0, :type :ok, :f :cas, :value [\"x y\" :b]}\n\
            {:process 0, :type :invoke, :f :read, :value nil}\n{:process 0, :type :ok, :f :read, :value 7}\n";
        let (history, reports) = parse_and_check(text);
        let output = show::text("h", &history, &reports);
        assert!(
            output.contains("linearizable if the initial value is 7") || output.contains("process 0 read 7"),
            "{output}"
        );
        assert!(
            !reports[0].verdict.is_legal()
                && parse_and_check(&text.replace("read, :value 7", "read, :value :b")).1[0].verdict.is_legal()
        );
        assert!(to_edn(&history).contains(":value [\"x y\" :b]"), "{}", to_edn(&history));
    }

    #[test]
    fn suggests_missing_initial_value() {
        let text = "0 :invoke :read nil\n0 :ok :read 0\n0 :invoke :write 1\n0 :ok :write 1\n0 :invoke :read nil\n0 :ok :read 1\n";
        let (history, reports) = parse_and_check(text);
        let output = show::text("h", &history, &reports);
        assert!(output.ends_with("  linearizable if the initial value is 0; use `--initial 0`\n"), "{output}");
        assert!(judge(&history, history.number("0"), 1_000)[0].verdict.is_legal());
        assert_eq!(parse_and_check(&text.replace(":read 1", ":read 0")).1[0].begins_with, None, "it was written over");
    }

    #[test]
    fn rejected_invocation_is_reported_once() {
        let error = |text: &str| parse(text, None).expect_err("it is wrong").text("h");
        let text = "0 :invoke :jump 1\n0 :ok :jump 1\n0 :invoke :write 1\n0 :invoke :write 2\n0 :ok :write 1\n0 :ok :write 2\n";
        let message = error(text);
        assert_eq!(message.lines().count(), 2, "{message}");
        assert!(
            message.starts_with("h:1: :f: ")
                && message.contains("\nh:4: process: process 0 already has an operation in flight")
        );
        assert!(error("0 :ok :write 1\n").contains("unexpected completion for process 0"));
    }
}
