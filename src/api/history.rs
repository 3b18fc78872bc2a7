//! Recorded histories of operations, ours and those of Jepsen and Porcupine, and whether they are linearizable.

use std::path::Path;

use super::input::unreadable;
use super::{Error, HistoryFormat, Status};
use crate::check::linear::HistoryVerdict;
use crate::history::export::{to_edn, to_jsonl};
use crate::history::judge::{KeyReport, judge, judge_from_any_value};
use crate::history::{self, show};
use crate::scenario::text::{decode, read_file, read_stream};

/// The value of `initial` that lets each register have a different initial value.
const ANY: &str = "any";

/// The operations that clients have recorded.
#[derive(Clone, Debug)]
pub struct History {
    name: String,
    history: history::History,
}

/// Options of [`History::check_with`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct HistoryOptions {
    /// The states that the search may visit for each key; by default a million.
    pub budget: u64,
    /// The initial value of registers; by default none. With `any`, each register may begin with another.
    pub initial: Option<String>,
}

impl Default for HistoryOptions {
    fn default() -> HistoryOptions {
        HistoryOptions { budget: 1_000_000, initial: None }
    }
}

/// The verdicts on the keys of a history.
#[derive(Clone, Debug)]
pub struct HistoryCheck {
    history: History,
    keys: Vec<KeyReport>,
}

impl History {
    /// Reads a history file. If `format` is `None`, the format is detected.
    pub fn load(path: impl AsRef<Path>, format: Option<HistoryFormat>) -> Result<History, Error> {
        let path = path.as_ref();
        let name = path.to_string_lossy();
        History::from_bytes(&name, read_file(path, history::MAX_BYTES).map_err(unreadable(&name))?, format)
    }

    /// Reads a history from a stream. Error messages call the stream `name`.
    pub fn from_reader(
        name: &str,
        reader: impl std::io::Read,
        format: Option<HistoryFormat>,
    ) -> Result<History, Error> {
        History::from_bytes(name, read_stream(reader, history::MAX_BYTES).map_err(unreadable(name))?, format)
    }

    /// Reads a history from the content of a file. Error messages call the file `name`.
    pub fn from_bytes(name: &str, bytes: Vec<u8>, format: Option<HistoryFormat>) -> Result<History, Error> {
        let file = decode(bytes, history::MAX_BYTES).map_err(unreadable(name))?;
        let mut history = history::parse(&file.text, format).map_err(|problems| Error::input(problems.text(name)))?;
        history.notices.extend(file.notice);
        Ok(History { name: name.into(), history })
    }

    /// The number of operations that a verdict depends on.
    pub fn operation_count(&self) -> usize {
        self.history.operations.len()
    }

    /// The notices that arose in reading the file.
    pub fn notices(&self) -> &[String] {
        &self.history.notices
    }

    /// The history in this program's format.
    pub fn jsonl(&self) -> String {
        to_jsonl(&self.history)
    }

    /// The history for Jepsen's tools.
    pub fn edn(&self) -> String {
        to_edn(&self.history)
    }

    /// Checks whether the operations on each key are linearizable.
    pub fn check(self) -> HistoryCheck {
        self.check_with(&HistoryOptions::default()).expect("only an initial value can be wrong")
    }

    /// Checks whether the operations on each key are linearizable, with a search budget and an initial value.
    pub fn check_with(self, options: &HistoryOptions) -> Result<HistoryCheck, Error> {
        let number = |value: &String| {
            let wrong = || Error::input(format!("--initial: the values of {} are numbers (got {value:?})", self.name));
            self.history.number(value).ok_or_else(wrong)
        };
        let is_a_value = self.history.number(ANY).is_some_and(|at| at < self.history.texts.len() as i64);
        let keys = match &options.initial {
            Some(word) if word == ANY && !is_a_value => judge_from_any_value(&self.history, options.budget),
            initial => judge(&self.history, initial.as_ref().map(number).transpose()?, options.budget),
        };
        Ok(HistoryCheck { history: self, keys })
    }
}

impl HistoryCheck {
    /// Passed if all keys are linearizable. A history in which all operations or all reads failed is inconclusive.
    pub fn status(&self) -> Status {
        self.keys().map(|(_, status)| status).max().unwrap_or(Status::Inconclusive)
    }

    /// Each key with its verdict. A register that would be linearizable with another initial value is inconclusive.
    pub fn keys(&self) -> impl Iterator<Item = (&str, Status)> {
        let has_evidence = self.history.history.lack_of_evidence().is_none();
        self.keys.iter().map(move |report| {
            let status = match report.verdict {
                HistoryVerdict::Illegal { .. } if report.begins_with.is_none() => Status::Violated,
                _ if report.verdict.is_legal() && has_evidence => Status::Passed,
                _ => Status::Inconclusive,
            };
            (report.key.as_str(), status)
        })
    }

    /// The verdicts as the command line prints them, with the operations that cannot be ordered.
    pub fn text(&self) -> String {
        show::text(&self.history.name, &self.history.history, &self.keys)
    }

    /// The verdicts as a JSON object, with the operations that cannot be ordered.
    pub fn json(&self) -> serde_json::Value {
        show::json(&self.history.name, &self.history.history, &self.keys)
    }
}
