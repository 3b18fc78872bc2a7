//! The log lines of Porcupine's etcd corpus: `INFO  jepsen.util - 3<tab>:invoke<tab>:cas<tab>[4 1]`,
//! or with spaces for tabs.
//!
//! One register that begins as nil. A `:fail` of `cas` says that the register held something else, which is an
//! observation; a `:fail` of a read that timed out says nothing; `:info` may still happen at any later time.

use super::pairs::{End, Event, Pairs};
use super::{Call, History, Object, Problems, Wrong};
use crate::check::linear::models::RegisterCall;

pub fn parse(text: &str, problems: &mut Problems) -> History {
    let mut pairs = Pairs::default();
    for (number, line) in (1_u32..).zip(text.lines()) {
        if line.trim().is_empty() {
            continue;
        }
        let Some((_, event)) = line.split_once("jepsen.util - ") else {
            problems.add(number, "", "a line begins with `INFO  jepsen.util - `");
            continue;
        };
        // The nemesis does nothing to the register.
        if event.starts_with(":nemesis") {
            continue;
        }
        let Some([process, kind, call, value]) = fields(event) else {
            problems.add(
                number,
                "",
                "four fields are needed: process, :invoke or an outcome, :read or :write or :cas, value",
            );
            continue;
        };
        let Ok(process) = process.parse::<i64>() else {
            problems.add(number, "process", format!("`{process}` is no number"));
            continue;
        };
        if !matches!(call, ":read" | ":write" | ":cas") {
            problems.add(number, "operation", format!("`{call}` is none of :read, :write, :cas"));
            continue;
        }
        let event = Event { line: number, process, at_ns: None };
        match kind {
            ":invoke" => pairs.begin(event, String::new(), invocation(call, value), problems),
            ":ok" | ":fail" | ":info" => pairs.end(event, problems, |invoked| outcome(kind, call, value, invoked)),
            _ => problems.add(number, "type", format!("`{kind}` is none of :invoke, :ok, :fail, :info")),
        }
    }
    pairs.finish(Object::Register, Vec::new())
}

/// Process, type, operation and value, with tabs or spaces between them. The value may have spaces.
fn fields(event: &str) -> Option<[&str; 4]> {
    let (process, rest) = event.trim().split_once(char::is_whitespace)?;
    let (kind, rest) = rest.trim_start().split_once(char::is_whitespace)?;
    let (call, value) = rest.trim_start().split_once(char::is_whitespace)?;
    Some([process, kind, call, value.trim_start()])
}

fn number(text: &str) -> Result<Option<i64>, Wrong> {
    if text == "nil" {
        return Ok(None);
    }
    text.parse().map(Some).map_err(|_| ("value", format!("`{text}` is neither a number nor nil")))
}

/// What is asked for. The value of a read counts only in its end.
fn invocation(call: &str, value: &str) -> Result<Call, Wrong> {
    Ok(Call::Register(match call {
        ":read" => RegisterCall::Read(None),
        ":write" => RegisterCall::Write(number(value)?),
        _ => {
            let inner = value.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
            let pair = inner.and_then(|inner| inner.split_once(' '));
            let (from, to) = pair.ok_or(("value", "a cas has the form [from to]".to_string()))?;
            RegisterCall::Cas { from: number(from)?, to: number(to)?, done: true }
        }
    }))
}

fn outcome(kind: &str, call: &str, value: &str, invoked: &Call) -> Result<End, Wrong> {
    let is_read = call == ":read";
    if is_read != invoked.is_read() {
        return Err(("value", format!("{call} ends what was invoked as something else")));
    }
    match (kind, invoked) {
        (":ok", _) if is_read => Ok(End::Ok(Call::Register(RegisterCall::Read(number(value)?)))),
        _ if is_read => Ok(End::Void),
        (":ok", _) => match invocation(call, value)? {
            returned if returned == *invoked => Ok(End::Ok(returned)),
            _ => Err(("value", format!("`{value}` is not what was invoked"))),
        },
        (":fail", &Call::Register(RegisterCall::Cas { from, to, .. })) => {
            Ok(End::Ok(Call::Register(RegisterCall::Cas { from, to, done: false })))
        }
        // A write that failed may have happened: in this log only a timeout makes it fail.
        _ => Ok(End::Unknown),
    }
}
