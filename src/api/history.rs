//! Loads histories of operations, from this simulator or from Jepsen and Porcupine, and checks them for
//! linearizability.

use std::path::Path;

use dynamo_sim_core::check::linear::HistoryVerdict;
use dynamo_sim_data::text::{decode, read_file, read_stream};

use super::files::input_file::read_error;
use super::{Error, HistoryFormat, Status};
use crate::history::export::{to_edn, to_jsonl};
use crate::history::judge::{KeyReport, judge, judge_from_any_value};
use crate::history::{self, show};

/// The value of `initial` that lets each register have a different initial value.
const ANY: &str = "any";

/// A recorded history of client operations.
///
/// # Examples
///
/// ```
/// use dynamo_sim::{History, Status};
///
/// // Process 1 reads the value 1 after it has been overwritten.
/// let log = "0 :invoke :write 1\n0 :ok :write 1\n\
///            0 :invoke :write 2\n0 :ok :write 2\n\
///            1 :invoke :read nil\n1 :ok :read 1\n";
/// let history = History::from_bytes("history.txt", log.into(), None)?;
///
/// assert_eq!(history.operation_count(), 3);
/// assert_eq!(history.check().status(), Status::Violated);
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct History {
    name: String,
    history: history::History,
}

/// Options for [`History::check_with`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct HistoryOptions {
    /// The maximum number of states that the search may visit per key; by default a million.
    pub budget: u64,
    /// The initial value of registers; by default none. With `any`, each register may start with a different value.
    pub initial: Option<String>,
}

impl Default for HistoryOptions {
    fn default() -> HistoryOptions {
        HistoryOptions { budget: 1_000_000, initial: None }
    }
}

/// The linearizability verdict for each key of a history.
#[derive(Clone, Debug)]
pub struct HistoryCheck {
    history: History,
    keys: Vec<KeyReport>,
}

impl History {
    /// Reads a history file. If `format` is `None`, the format is detected.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if the file cannot be read, is too large, or is not a valid history.
    pub fn load(path: impl AsRef<Path>, format: Option<HistoryFormat>) -> Result<History, Error> {
        let path = path.as_ref();
        let name = path.to_string_lossy();
        History::from_bytes(&name, read_file(path, history::MAX_BYTES).map_err(read_error(&name))?, format)
    }

    /// Reads a history from a stream. Error messages call the stream `name`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if reading fails, or if the content is too large or is not a valid history.
    pub fn from_reader(
        name: &str,
        reader: impl std::io::Read,
        format: Option<HistoryFormat>,
    ) -> Result<History, Error> {
        History::from_bytes(name, read_stream(reader, history::MAX_BYTES).map_err(read_error(name))?, format)
    }

    /// Reads a history from the content of a file. Error messages call the file `name`.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if the content is too large, is not text, or is not a valid history.
    pub fn from_bytes(name: &str, bytes: Vec<u8>, format: Option<HistoryFormat>) -> Result<History, Error> {
        let file = decode(bytes, history::MAX_BYTES).map_err(read_error(name))?;
        let history = history::parse(&file.text, format).map_err(|problems| Error::input(problems.text(name)))?;
        Ok(History { name: name.into(), history })
    }

    /// Returns the number of operations that the linearizability check has to consider.
    pub fn operation_count(&self) -> usize {
        self.history.operations.len()
    }

    /// Returns the notices from reading the file.
    pub fn notices(&self) -> &[String] {
        &self.history.notices
    }

    /// Returns the history in this program's JSON Lines format.
    pub fn jsonl(&self) -> String {
        to_jsonl(&self.history)
    }

    /// Returns the history as EDN, for Jepsen's tools.
    pub fn edn(&self) -> String {
        to_edn(&self.history)
    }

    /// Checks whether the operations on each key are linearizable.
    pub fn check(self) -> HistoryCheck {
        self.check_with(&HistoryOptions::default()).expect("only an initial value can be wrong")
    }

    /// Checks whether the operations on each key are linearizable, with a search budget and an initial value.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if the history has numeric values and `initial` is neither a number nor `any`.
    pub fn check_with(self, options: &HistoryOptions) -> Result<HistoryCheck, Error> {
        let number = |value: &String| {
            let invalid = || {
                Error::input(format!(
                    "--initial: expected a number because {} has numeric values, got {value:?}",
                    self.name
                ))
            };
            self.history.number(value).ok_or_else(invalid)
        };
        let is_a_value = self.history.number(ANY).is_some_and(|index| index < self.history.texts.len() as i64);
        let keys = match &options.initial {
            Some(word) if word == ANY && !is_a_value => judge_from_any_value(&self.history, options.budget),
            initial => judge(&self.history, initial.as_ref().map(number).transpose()?, options.budget),
        };
        Ok(HistoryCheck { history: self, keys })
    }
}

impl HistoryCheck {
    /// Returns [`Status::Passed`] if all keys are linearizable. A history in which all operations or all reads failed
    /// is inconclusive.
    pub fn status(&self) -> Status {
        self.keys().map(|(_, status)| status).max().unwrap_or(Status::Inconclusive)
    }

    /// Returns each key with its verdict. A register that would be linearizable with another initial value is
    /// inconclusive.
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

    /// Returns the verdicts as the command line prints them, with the operations that cannot be ordered.
    pub fn text(&self) -> String {
        show::text(&self.history.name, &self.history.history, &self.keys)
    }

    /// Returns the verdicts as a JSON object, with the operations that cannot be ordered.
    pub fn json(&self) -> serde_json::Value {
        show::json(&self.history.name, &self.history.history, &self.keys)
    }
}
