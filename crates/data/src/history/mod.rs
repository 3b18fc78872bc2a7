//! Parses, checks and exports histories of operations, in this program's format and those of Jepsen and Porcupine.
//! Nothing here opens a file.
//!
//! `docs/reference/histories.md` describes the formats and what each says of operations that failed.

pub(crate) mod builder;
pub(crate) mod edn;
mod edn_export;
pub(crate) mod etcd;
pub mod export;
pub(crate) mod jepsen;
mod jepsen_log;
pub(crate) mod jsonl;
pub mod judge;
pub mod show;

use dynamo_sim_core::check::linear::Operation;
use dynamo_sim_core::check::linear::models::{MultiValueCall, RegisterCall, TextCall};

use crate::text::{check_line_count, escape_control_chars, normalize_text};

/// The maximum size of a history, in bytes and in lines.
pub const MAX_BYTES: usize = 1 << 30;
const MAX_LINES: usize = 1 << 23;

/// The format of a history file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Format {
    /// A log: the lines of Porcupine's etcd corpus, or Jepsen's `jepsen.log`.
    Etcd,
    /// Maps in EDN: Jepsen, Knossos, and Porcupine's key-value corpus; or rows of the same fields.
    Edn,
    /// This program's own format, with one JSON object on each line.
    Jsonl,
}

/// The data type that the operations of a history act on.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Object {
    /// Each key holds one value.
    Register,
    /// Each key holds a string that clients append to.
    Text,
    /// Each key holds a set of concurrent versions, as in Dynamo.
    Siblings,
}

impl Object {
    /// Returns the name of the data type in history files.
    pub const fn name(self) -> &'static str {
        match self {
            Object::Register => "register",
            Object::Text => "text",
            Object::Siblings => "siblings",
        }
    }

    /// Parses the name of a data type, as history files spell it.
    pub fn from_name(name: &str) -> Option<Object> {
        [Object::Register, Object::Text, Object::Siblings].into_iter().find(|object| object.name() == name)
    }
}

/// The arguments and the result of an operation, by data type. A sibling is identified by the number of its write.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Call {
    Register(RegisterCall),
    Text(TextCall),
    Siblings(MultiValueCall),
}

impl Call {
    /// Returns whether the call only reads. A read with an unknown outcome puts no constraint on the history.
    pub fn is_read(&self) -> bool {
        use Call::{Register, Siblings, Text};
        matches!(self, Register(RegisterCall::Read(_)) | Text(TextCall::Get(_)) | Siblings(MultiValueCall::Read(_)))
    }
}

/// One operation of a history, with its key and its client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OperationRecord {
    /// The key of the operation; empty if the history has only one object.
    pub key: String,
    pub client: String,
    /// The line numbers of the invocation and the completion in the file.
    pub lines: (u32, Option<u32>),
    /// The times of the invocation and the completion in nanoseconds, if the file has times.
    pub at_ns: Option<(u64, Option<u64>)>,
    /// The call, with the positions of its invocation and completion in the order of events.
    pub operation: Operation<Call>,
    /// The failure, if the client stopped waiting without a result.
    pub failure: Option<Failure>,
}

/// The end of an operation that did not succeed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    /// The position of the failure in the order of events.
    pub instant: u64,
    pub at_ns: Option<u64>,
    pub effect: Effect,
    /// The reason in one word, if the file gives one.
    pub error: Option<&'static str>,
}

/// Whether a failed operation may have changed the object.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Effect {
    /// The operation had no effect: Jepsen's `:fail`.
    None,
    /// The operation may have taken effect, or may do so later: Jepsen's `:info`.
    Unknown,
}

/// Recorded operations on objects of one kind.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct History {
    /// The data type that the operations act on.
    pub object: Object,
    /// The operations, in the order of invocation.
    pub operations: Vec<OperationRecord>,
    /// Operations that no verdict depends on: reads without a result, and writes that did not happen. Exports keep
    /// them.
    pub void: Vec<OperationRecord>,
    /// Notices produced while parsing the file.
    pub notices: Vec<String>,
    /// The values of registers as the file writes them, if they are not all numbers: the value `i` in a call stands for
    /// `texts[i]`.
    pub texts: Vec<String>,
}

impl History {
    /// Returns whether any operation returned a result. Otherwise the history is vacuously linearizable.
    pub fn has_answers(&self) -> bool {
        self.operations.iter().any(|record| record.operation.returned.is_some())
    }

    /// Returns the reason why a linearizable verdict would be vacuous for this history, if any.
    pub fn lack_of_evidence(&self) -> Option<&'static str> {
        if !self.has_answers() {
            return Some("no operation succeeded");
        }
        let has_reads = self.void.iter().chain(&self.operations).any(|record| record.operation.input.is_read());
        if has_reads && !self.operations.iter().any(observed_a_value) { Some("no read succeeded") } else { None }
    }

    /// Formats a register value as the file spells it.
    pub fn written(&self, value: i64) -> String {
        usize::try_from(value)
            .ok()
            .and_then(|index| self.texts.get(index))
            .map_or_else(|| value.to_string(), String::clone)
    }

    /// Returns the integer that stands for a register value given by the user. `None` if the history's values are
    /// integers and `value` is not.
    pub fn number(&self, value: &str) -> Option<i64> {
        if self.texts.is_empty() {
            return value.parse().ok();
        }
        let matches_value =
            |text: &String| text.trim_matches('"') == value || text.strip_prefix(':') == Some(value) || text == value;
        // A value that never occurs in the history gets an unused number.
        Some(self.texts.iter().position(matches_value).unwrap_or(self.texts.len()) as i64)
    }
}

fn observed_a_value(record: &OperationRecord) -> bool {
    let call = &record.operation.input;
    let is_swap = matches!(call, Call::Register(RegisterCall::Cas { done: true, .. }));
    record.operation.returned.is_some() && (call.is_read() || is_swap)
}

/// A field name and its error message.
pub(crate) type FieldError = (&'static str, String);

/// The largest number of problems that are listed. Further problems are only counted.
const MAX_LISTED_PROBLEMS: usize = 20;

/// The errors found in a history file.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[doc(alias = "ParseErrors")]
pub struct Problems {
    /// The listed problems, each with its line number, its field if any, and its message.
    list: Vec<String>,
    omitted: usize,
}

impl Problems {
    /// Records a problem. `line` counts from 1, and `field` is empty if the problem concerns the whole line.
    pub(crate) fn add(&mut self, line: u32, field: &'static str, message: impl Into<String>) {
        let field = if field.is_empty() { String::new() } else { format!("{field}: ") };
        if self.list.len() < MAX_LISTED_PROBLEMS {
            // A message may quote a value of megabytes.
            let message: String = message.into().chars().take(400).collect();
            self.list.push(format!("{line}: {field}{}", escape_control_chars(&message)));
        } else {
            self.omitted += 1;
        }
    }

    /// Returns whether no problem was found.
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Formats the problems one per line, each prefixed with the file's name.
    pub fn text(&self, file: &str) -> String {
        let mut text: String = self.list.iter().map(|problem| format!("{file}:{problem}\n")).collect();
        if self.omitted > 0 {
            text.push_str(&format!("{file}: and {} more\n", self.omitted));
        }
        text
    }
}

/// Returns whether a line is blank, commented out in any usual way, or the fence of a code block.
fn is_remark(line: &str) -> bool {
    let line = line.trim_start();
    line.is_empty() || ["#", ";", "//", "```"].iter().any(|marker| line.starts_with(marker))
}

/// Detects the format of a history; `None` if no format matches. An empty text is an empty log.
pub fn detect(text: &str) -> Option<Format> {
    let is_bracket = |line: &&str| line.chars().all(|c| "[{( ".contains(c));
    let mut lines = text
        .lines()
        .map(str::trim)
        .filter(|line| !is_remark(line) || edn::starts_with_tag(line))
        .take(1_000)
        .peekable();
    let Some(&first) = lines.peek() else { return Some(Format::Etcd) };
    if first.starts_with(['{', '[']) && lines.clone().find(|line| !is_bracket(line)).is_some_and(begins_like_json) {
        Some(if jepsen::is_json(text) { Format::Edn } else { Format::Jsonl })
    } else if lines.clone().any(|line| jepsen_log::event_row(line).is_some()) {
        Some(Format::Etcd)
    } else if first.starts_with(['{', '[', '(', '#']) || lines.clone().any(jepsen::is_row) {
        Some(Format::Edn)
    } else {
        // The setup of a test may fill thousands of lines before the first operation.
        if first.contains("jepsen.util") || lines.any(jepsen_log::is_log_line) { Some(Format::Etcd) } else { None }
    }
}

/// Reads a history.
///
/// # Errors
/// The problems of a malformed history, of which the first twenty are listed.
pub fn parse(text: &str, format: Option<Format>) -> Result<History, Problems> {
    let mut problems = Problems::default();
    let text = &*normalize_text(text);
    if let Err(reason) = check_line_count(text, MAX_LINES) {
        problems.add(MAX_LINES as u32 + 1, "", reason.to_string());
        return Err(problems);
    }
    let history = match format.or_else(|| detect(text)) {
        Some(Format::Etcd) if etcd::is_etcd_corpus(text) => etcd::parse(text, &mut problems),
        Some(Format::Etcd) => jepsen_log::parse(text, &mut problems),
        Some(Format::Edn) => jepsen::parse(text, &mut problems),
        Some(Format::Jsonl) => jsonl::parse(text, &mut problems),
        None => {
            let known = "an etcd log (`INFO  jepsen.util - …`), EDN maps, Jepsen's history.txt or jepsen.log, or JSON \
                 lines; use --as to specify the format";
            problems.add(1, "", format!("unknown history format; expected {known}"));
            return Err(problems);
        }
    };
    if problems.is_empty() { Ok(history) } else { Err(problems) }
}

fn begins_like_json(line: &str) -> bool {
    line.trim_start_matches(['[', '{', ' ']).starts_with(['"', '}'])
}
