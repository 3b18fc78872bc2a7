//! One line of a trace, for people or for programs.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

use serde_json::{Value as Json, json};

use super::filter::Kind;
use crate::kernel::time::SimTime;
use dynamo_sim_data::narration::formatting::format_trace_line;

/// A queue of lines to print. The trace appends lines during the run, and the caller that drives the run takes them.
#[derive(Clone, Debug, Default)]
pub struct Lines(Rc<RefCell<VecDeque<String>>>);

impl Lines {
    /// Takes the oldest line from the queue.
    pub fn take(&self) -> Option<String> {
        self.0.borrow_mut().pop_front()
    }

    pub(super) fn put(&self, line: String) {
        self.0.borrow_mut().push_back(line);
    }
}

/// How lines are written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Style {
    /// Columns for the time, the actor, the operation and the event.
    Text,
    /// One JSON object per line.
    Json,
}

impl Style {
    /// The fields of a frequent line, unless this style has no use for them.
    pub(super) fn fields(self, make: impl FnOnce() -> Vec<(&'static str, Json)>) -> Vec<(&'static str, Json)> {
        if self == Style::Json { make() } else { Vec::new() }
    }
}

/// One line before it is written.
#[derive(Clone, Debug)]
pub(super) struct Line {
    pub at: SimTime,
    pub kind: Kind,
    pub event: &'static str,
    /// The display name of the node or client that acts.
    pub who: String,
    /// The operation, if it belongs to one.
    pub op: Option<String>,
    pub text: String,
    /// Further fields for JSON output.
    pub fields: Vec<(&'static str, Json)>,
}

/// The widths of the columns for the actor and the operation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Columns {
    pub who: usize,
    pub op: usize,
}

impl Line {
    pub fn write(self, style: Style, columns: Columns) -> String {
        match style {
            Style::Text => format_trace_line(
                self.at,
                [(&self.who, columns.who), (self.op.as_deref().unwrap_or(""), columns.op)],
                &self.text,
            ),
            Style::Json => {
                let begins = [
                    ("at_ms", json!(self.at.as_ms())),
                    ("kind", json!(self.kind.name())),
                    ("event", json!(self.event)),
                ];
                // The operation column of a fault holds its step, which has its own field in JSON.
                let op = if self.kind == Kind::Faults { None } else { self.op.map(|op| ("op", json!(op))) };
                let ends = op.into_iter().chain([("text", json!(self.text))]);
                begins.into_iter().chain(self.fields).chain(ends).collect::<Json>().to_string()
            }
        }
    }
}
