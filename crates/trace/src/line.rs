//! Trace lines: their text and JSON formats, and the output queue.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_data::narration::format_trace_line;
use serde_json::{Value as Json, to_writer};

use super::filter::Kind;

/// A queue of lines to print. The trace appends lines during the run, and the caller that drives the run takes them.
#[derive(Clone, Debug, Default)]
pub struct Lines(Rc<RefCell<VecDeque<String>>>);

impl Lines {
    /// Removes and returns the oldest line.
    pub fn take(&self) -> Option<String> {
        self.0.borrow_mut().pop_front()
    }

    pub(super) fn push(&self, line: String) {
        self.0.borrow_mut().push_back(line);
    }
}

/// The output format of a trace.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Style {
    /// Columns for the time, the actor, the operation and the event.
    Text,
    /// One JSON object per line.
    Json,
}

impl Style {
    /// Builds the JSON fields of a line, or returns an empty list for text output. This saves work on frequent lines.
    pub(super) fn json_fields(self, build: impl FnOnce() -> Vec<(&'static str, Json)>) -> Vec<(&'static str, Json)> {
        if self == Style::Json { build() } else { Vec::new() }
    }
}

/// A trace line before it is rendered.
#[derive(Clone, Debug)]
pub(super) struct Line {
    pub at: SimTime,
    pub kind: Kind,
    pub event: &'static str,
    /// The display name of the node or client that acts.
    pub actor: String,
    /// The name of the operation that the line belongs to, if any.
    pub op: Option<String>,
    pub text: String,
    /// Additional fields for JSON output.
    pub fields: Vec<(&'static str, Json)>,
}

/// The widths of the columns for the actor and the operation.
#[derive(Clone, Copy, Debug)]
pub(super) struct ColumnWidths {
    pub actor: usize,
    pub op: usize,
}

impl Line {
    pub(crate) fn render(self, style: Style, widths: ColumnWidths) -> String {
        match style {
            Style::Text => format_trace_line(
                self.at,
                [(&self.actor, widths.actor), (self.op.as_deref().unwrap_or(""), widths.op)],
                &self.text,
            ),
            Style::Json => self.to_json().expect("writing to memory cannot fail"),
        }
    }

    /// Writes the fields straight into the line, which is several times as fast as building a JSON object first. Their
    /// names are distinct and need no escapes.
    fn to_json(&self) -> serde_json::Result<String> {
        fn start_field<'a>(line: &'a mut Vec<u8>, name: &str) -> &'a mut Vec<u8> {
            for part in [if line.is_empty() { "{\"" } else { ",\"" }, name, "\":"] {
                line.extend_from_slice(part.as_bytes());
            }
            line
        }
        let mut line = Vec::with_capacity(256 + self.text.len());
        to_writer(start_field(&mut line, "at_ms"), &self.at.as_ms())?;
        to_writer(start_field(&mut line, "kind"), self.kind.name())?;
        to_writer(start_field(&mut line, "event"), self.event)?;
        for (name, value) in &self.fields {
            to_writer(start_field(&mut line, name), value)?;
        }
        // For a fault, `self.op` holds the step's name. JSON already has that in the `step` field.
        if let Some(op) = self.op.as_deref().filter(|_| self.kind != Kind::Faults) {
            to_writer(start_field(&mut line, "op"), op)?;
        }
        to_writer(start_field(&mut line, "text"), self.text.as_str())?;
        line.push(b'}');
        Ok(String::from_utf8(line).expect("JSON is UTF-8"))
    }
}
