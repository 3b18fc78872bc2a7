//! Parses the logs of Porcupine's etcd corpus: `INFO  jepsen.util - 3<tab>:invoke<tab>:cas<tab>[4 1]`. Spaces may
//! replace the tabs.
//!
//! A log describes one register, initially nil. A `cas` that fails without an error observed a different value. Any
//! other `:fail` had no effect, and an `:info` may take effect at any later time.

use dynamo_sim_core::check::linear::models::RegisterCall;

use super::builder::{Completion, EventInfo, HistoryBuilder};
use super::{Call, FieldError, History, Object, Problems, is_remark, jepsen_log};

/// Returns whether a log is like those of the corpus: no time or thread stands before the logger, and there is one
/// register.
pub(crate) fn is_etcd_corpus(text: &str) -> bool {
    let lines = || text.lines().filter(|line| !is_remark(line));
    let mut events = lines().filter(|line| jepsen_log::event_row(line).is_some()).peekable();
    if events.peek().is_some() { events.all(is_corpus_line) } else { lines().next().is_none_or(is_corpus_line) }
}

/// Returns whether a line has the bare prefix of the corpus, and no key.
fn is_corpus_line(line: &str) -> bool {
    let is_bare = jepsen_log::split_log_line(line).is_some_and(|(before, _)| before.trim_end().ends_with("INFO"));
    let has_key = |[_, _, call, value, _]: [&str; 5]| matches!(call, ":read" | ":write") && value.starts_with('[');
    is_bare && !jepsen_log::event_row(line).and_then(fields).is_some_and(has_key)
}

pub(crate) fn parse(text: &str, problems: &mut Problems) -> History {
    let mut builder = HistoryBuilder::default();
    let mut skipped = 0;
    for (number, line) in (1_u32..).zip(text.lines()).filter(|(_, line)| !is_remark(line)) {
        let Some((_, event)) = jepsen_log::split_log_line(line) else {
            let words = || line.split_whitespace();
            let is_logged = words().take(4).any(|word| ["INFO", "WARN", "DEBUG", "ERROR"].contains(&word));
            if is_logged && !words().any(|word| [":invoke", ":ok", ":fail", ":info"].contains(&word)) {
                skipped += 1;
            } else {
                problems.add(number, "", "expected a line that starts with `INFO  jepsen.util - `");
            }
            continue;
        };
        // Nemesis events do not affect the register.
        if event.starts_with(":nemesis") {
            continue;
        }
        let Some([process, kind, call, value, error]) = fields(event) else {
            problems.add(
                number,
                "",
                "expected four fields: process, type (:invoke or an outcome), operation (:read, :write or :cas) and \
                 value",
            );
            continue;
        };
        let Ok(process) = process.parse::<i64>() else {
            problems.add(number, "process", format!("expected an integer, got `{process}`"));
            continue;
        };
        if !matches!(call, ":read" | ":write" | ":cas") {
            problems.add(number, "operation", format!("expected :read, :write or :cas, got `{call}`"));
            continue;
        }
        let event = EventInfo { line: number, process, at_ns: None };
        match kind {
            ":invoke" => builder.invoke(event, String::new(), invocation(call, value), problems),
            ":ok" | ":fail" | ":info" => {
                builder.complete(event, problems, |invoked| outcome([kind, call, value, error], invoked))
            }
            _ => problems.add(number, "type", format!("expected :invoke, :ok, :fail or :info, got `{kind}`")),
        }
    }
    builder.finish(Object::Register, jepsen_log::skipped_lines_notice(skipped).into_iter().collect())
}

/// Splits an event into process, type, operation, value and error. The error is free text, and may be empty.
fn fields(event: &str) -> Option<[&str; 5]> {
    let (process, rest) = event.trim().split_once(char::is_whitespace)?;
    let (kind, rest) = rest.trim_start().split_once(char::is_whitespace)?;
    let (call, rest) = rest.trim_start().split_once(char::is_whitespace)?;
    let rest = rest.trim_start();
    let end = if rest.starts_with('[') { rest.find(']').map(|at| at + 1) } else { rest.find(char::is_whitespace) };
    let (value, error) = rest.split_at(end.unwrap_or(rest.len()));
    Some([process, kind, call, value, error.trim_start()])
}

fn parse_value(text: &str) -> Result<Option<i64>, FieldError> {
    if text == "nil" {
        return Ok(None);
    }
    text.parse().map(Some).map_err(|_| ("value", format!("expected an integer or nil, got `{text}`")))
}

/// Parses the call of an invocation. A read's value is taken from its completion instead.
fn invocation(call: &str, value: &str) -> Result<Call, FieldError> {
    Ok(Call::Register(match call {
        ":read" => RegisterCall::Read(None),
        ":write" => RegisterCall::Write(parse_value(value)?),
        _ => {
            let inner = value.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
            let pair = inner.and_then(|inner| inner.trim().split_once([' ', ',']));
            let (from, to) = pair.ok_or(("value", "expected [from to] as the value of a :cas".to_string()))?;
            RegisterCall::Cas { from: parse_value(from)?, to: parse_value(to.trim_start())?, done: true }
        }
    }))
}

fn outcome([kind, call, value, error]: [&str; 4], invoked: &Call) -> Result<Completion, FieldError> {
    let is_read = call == ":read";
    if is_read != invoked.is_read() {
        let expected = if is_read { ":write or :cas" } else { ":read" };
        return Err(("operation", format!("this line completes a {call}, but its process invoked a {expected}")));
    }
    match (kind, invoked) {
        (":ok", _) if is_read => Ok(Completion::Ok(Call::Register(RegisterCall::Read(parse_value(value)?)))),
        _ if is_read => Ok(Completion::NoEffect),
        (":ok", _) => match invocation(call, value)? {
            returned if returned == *invoked => Ok(Completion::Ok(returned)),
            _ => Err(("value", format!("`{value}` does not match the invocation"))),
        },
        (":fail", &Call::Register(RegisterCall::Cas { from, to, .. }))
            if value.starts_with('[') && matches!(error, "" | ":mismatch") =>
        {
            Ok(Completion::Ok(Call::Register(RegisterCall::Cas { from, to, done: false })))
        }
        (":fail", _) => Ok(Completion::NoEffect),
        _ => Ok(Completion::Unknown),
    }
}
