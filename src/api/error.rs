//! The error type of the public API.

use std::fmt;

use dynamo_sim_core::protocol::plugin;
use dynamo_sim_data::InputError;
use dynamo_sim_results::StoredError;
use dynamo_sim_results::files::OutputError;
use dynamo_sim_scenario::show::LengthError;
use dynamo_sim_scenario::{Errors, Origin};

/// The error type of the public API.
///
/// A violated expectation is not an error; it is reported as a [`Status`](crate::Status).
///
/// # Examples
///
/// ```
/// use dynamo_sim::{Error, Scenario};
///
/// let scenario = Scenario::from_text(r#"{ "version": 2, "duration": "1x", "cluster": { "nodes": 3 } }"#)?;
/// let error = scenario.validate().unwrap_err();
///
/// assert!(matches!(error, Error::Scenario(_)));
/// assert_eq!(error.problems()[0].path, "duration");
/// assert_eq!(error.exit_code(), 2);
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
#[derive(Clone)]
#[non_exhaustive]
pub enum Error {
    /// The scenario is invalid. [`Error::problems`] lists each problem with its location.
    Scenario(Box<Errors>),
    /// An input cannot be read, or an argument is invalid for the input.
    #[non_exhaustive]
    Input {
        /// The file that the error refers to, if `reason` does not name it.
        file: Option<String>,
        /// The error message.
        reason: String,
    },
    /// More settings of the sweep are selected than the call can handle, which is usually one.
    #[non_exhaustive]
    SeveralSettings {
        /// The name of the scenario's file.
        file: String,
        /// The number of selected settings.
        count: usize,
        /// The error message, which lists settings to choose from.
        reason: String,
    },
    /// A run needs more memory than [`Scenario::max_memory`](crate::Scenario::max_memory) allows.
    #[non_exhaustive]
    Memory {
        /// The estimated memory of the largest run, in bytes.
        bytes: u64,
        /// The error message.
        reason: String,
    },
    /// Stored results, shards or a journal are missing, damaged, or belong to other runs.
    #[non_exhaustive]
    Stored {
        /// The file of the scenario whose runs are affected, if known.
        file: Option<String>,
        /// The error message.
        reason: String,
    },
    /// Results or another output file cannot be written.
    Output(OutputError),
    /// The [`Host`](crate::Host) cancelled the work. The message says which partial results were kept, if any.
    Interrupted(String),
    /// The simulator or a policy panicked, or a policy is not deterministic.
    ///
    /// Sweeps and checks over seeds record a panic as the result of its run instead. Traces, playbacks and shrinking
    /// let the panic propagate.
    Bug(String),
    /// The function of a [`UserMetric`](crate::UserMetric) failed. The message names the metric, setting and seed.
    Metric(String),
}

/// A single validation error in a scenario.
#[doc(alias = "Diagnostic")]
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Problem {
    /// The file that contains the error: the scenario, or a base file that it extends.
    pub file: String,
    /// The 1-based line and column in the file, or `None` for the value of an override.
    pub position: Option<(u32, u32)>,
    /// The path of the field, or an empty string if the error concerns the whole file.
    pub path: String,
    /// A description of the error.
    pub message: String,
}

impl Error {
    /// Returns the exit status that the command line uses for this error.
    pub const fn exit_code(&self) -> u8 {
        match self {
            Error::Output(_) => 4,
            Error::Bug(_) | Error::Metric(_) => 70,
            Error::Interrupted(_) => 130,
            _ => 2,
        }
    }

    /// Returns the problems of an invalid scenario, or an empty list for any other error.
    pub fn problems(&self) -> Vec<Problem> {
        let Error::Scenario(errors) = self else { return Vec::new() };
        let problems = errors.problems().iter().map(|problem| Problem {
            file: errors.locate(&problem.origin).0.into(),
            position: match *errors.locate(&problem.origin).2 {
                Origin::File { line, column, .. } => Some((line, column)),
                _ => None,
            },
            path: problem.path.clone(),
            message: problem.message.clone(),
        });
        problems.collect()
    }

    /// Returns the error message without the `file` prefix that `Display` adds. The messages of [`Error::Scenario`] and
    /// [`Error::Output`] still name their files.
    pub fn reason(&self) -> String {
        match self {
            Error::Scenario(errors) => errors.to_string(),
            Error::Output(error) => error.to_string(),
            Error::Input { reason, .. }
            | Error::SeveralSettings { reason, .. }
            | Error::Memory { reason, .. }
            | Error::Stored { reason, .. }
            | Error::Interrupted(reason)
            | Error::Bug(reason)
            | Error::Metric(reason) => reason.clone(),
        }
    }

    /// Formats the error for a terminal. Problems in a scenario are coloured and shown with their source lines.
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
            format!("internal error: {message}; please report this bug and include the command you ran")
        })
    }

    /// Returns whether this is an [`Error::Bug`] caused by a policy rather than by the simulator.
    pub fn is_of_a_policy(&self) -> bool {
        matches!(self, Error::Bug(message) if message.split(": ").any(plugin::is_policy_failure))
    }

    pub(super) fn input(reason: impl Into<String>) -> Error {
        Error::Input { file: None, reason: reason.into() }
    }

    pub(super) fn stored(reason: String) -> Error {
        Error::Stored { file: None, reason }
    }

    /// Returns a closure that wraps a message in an [`Error::Input`] for `file`.
    pub(super) fn for_file<R: Into<String>>(file: &str) -> impl Fn(R) -> Error {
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

impl std::error::Error for Error {
    /// Returns the wrapped error of [`Error::Scenario`] and [`Error::Output`]. The other variants have only a message.
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            Error::Scenario(errors) => Some(errors.as_ref()),
            Error::Output(error) => Some(error),
            Error::Input { .. }
            | Error::SeveralSettings { .. }
            | Error::Memory { .. }
            | Error::Stored { .. }
            | Error::Interrupted(_)
            | Error::Bug(_)
            | Error::Metric(_) => None,
        }
    }
}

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

impl From<LengthError> for Error {
    fn from(error: LengthError) -> Error {
        Error::input(error)
    }
}

impl From<InputError> for Error {
    fn from(error: InputError) -> Error {
        Error::input(error)
    }
}
