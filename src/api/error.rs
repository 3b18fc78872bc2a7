//! The errors of the public API.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

use std::fmt;

use crate::protocol::plugin;
use crate::results::error::StoredError;
use crate::results::files::OutputError;
use crate::scenario::errors::Errors;
use crate::scenario::input_error::InputError;
use crate::scenario::json::Origin;

/// An error of the public API. A violated expectation is not an error, but a [`Status`](crate::Status).
#[derive(Clone)]
#[non_exhaustive]
pub enum Error {
    /// The scenario is invalid; [`Error::problems`] has each problem with its place.
    Scenario(Box<Errors>),
    /// An input cannot be read, or an argument does not suit the input.
    #[non_exhaustive]
    Input { file: Option<String>, reason: String },
    /// The call needs a single setting of the sweep, but `count` settings match.
    #[non_exhaustive]
    SeveralSettings { file: String, count: usize, reason: String },
    /// A run needs more than [`Scenario::max_memory`](crate::Scenario::max_memory) allows.
    #[non_exhaustive]
    Memory { bytes: u64, reason: String },
    /// Stored results, shards or a journal are missing, damaged, or belong to other runs.
    #[non_exhaustive]
    Stored { file: Option<String>, reason: String },
    /// Results cannot be written.
    Output(OutputError),
    /// The [`Host`](crate::Host) asked to stop. The text says what was kept.
    Interrupted(String),
    /// The simulator or a policy panicked in `run`, `replay` or `predict`. Sweeps and checks record a panic as the
    /// result of the run instead. Traces, playbacks and shrinking let the panic propagate.
    Bug(String),
}

/// One thing that is wrong with a scenario.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Problem {
    /// The file that has the mistake: the scenario, or a base that it extends.
    pub file: String,
    /// Line and column in the file, from 1; `None` for the value of an override.
    pub position: Option<(u32, u32)>,
    /// The path of the field; empty for the whole file.
    pub path: String,
    pub message: String,
}

impl Error {
    /// The exit status of the program.
    pub const fn exit_code(&self) -> u8 {
        match self {
            Error::Output(_) => 4,
            Error::Bug(_) => 70,
            Error::Interrupted(_) => 130,
            _ => 2,
        }
    }

    /// The problems of an invalid scenario; none for other errors.
    pub fn problems(&self) -> Vec<Problem> {
        let Error::Scenario(errors) = self else { return Vec::new() };
        let problems = errors.problems().iter().map(|problem| Problem {
            file: errors.written(&problem.origin).0.into(),
            position: match *errors.written(&problem.origin).2 {
                Origin::File { line, column, .. } => Some((line, column)),
                _ => None,
            },
            path: problem.path.clone(),
            message: problem.message.clone(),
        });
        problems.collect()
    }

    /// The message without the name of the scenario before it.
    pub fn reason(&self) -> String {
        match self {
            Error::Scenario(errors) => errors.to_string(),
            Error::Output(error) => error.to_string(),
            Error::Input { reason, .. }
            | Error::SeveralSettings { reason, .. }
            | Error::Memory { reason, .. }
            | Error::Stored { reason, .. }
            | Error::Interrupted(reason)
            | Error::Bug(reason) => reason.clone(),
        }
    }

    /// The message for a terminal: in colour, with the lines of the scenario that it is about.
    pub fn annotated(&self) -> String {
        match self {
            Error::Scenario(errors) => errors.render(),
            other => other.to_string(),
        }
    }

    /// Converts a panic message into an error. The message shows whether a policy or the simulator is at fault.
    pub fn from_panic(message: &str) -> Error {
        Error::Bug(if plugin::is_policy_failure(message) {
            message.into()
        } else {
            format!("a bug of the program: {message}; please report it with this command")
        })
    }

    /// Whether a policy has failed, and not the simulator.
    pub fn is_of_a_policy(&self) -> bool {
        matches!(self, Error::Bug(message) if message.split(": ").any(plugin::is_policy_failure))
    }

    pub(super) fn input(reason: impl Into<String>) -> Error {
        Error::Input { file: None, reason: reason.into() }
    }

    pub(super) fn stored(reason: String) -> Error {
        Error::Stored { file: None, reason }
    }

    /// Turns a reason into an error about a file.
    pub(super) fn about<R: Into<String>>(file: &str) -> impl Fn(R) -> Error {
        move |reason| Error::Input { file: Some(file.into()), reason: reason.into() }
    }

    pub(super) fn interrupted() -> Error {
        Error::Interrupted("interrupted".into())
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Error::Input { file: Some(file), .. }
        | Error::Stored { file: Some(file), .. }
        | Error::SeveralSettings { file, .. } = self
        {
            write!(f, "{file}: ")?;
        }
        f.write_str(&self.reason())
    }
}

/// Prints the plain message, because a `main` that returns an error prints its `Debug` form.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl std::error::Error for Error {}

impl From<Errors> for Error {
    fn from(errors: Errors) -> Error {
        Error::Scenario(Box::new(errors))
    }
}

impl From<StoredError> for Error {
    fn from(error: StoredError) -> Error {
        Error::stored(error.into())
    }
}

impl From<OutputError> for Error {
    fn from(error: OutputError) -> Error {
        Error::Output(error)
    }
}

impl From<InputError> for Error {
    fn from(error: InputError) -> Error {
        Error::input(error)
    }
}
