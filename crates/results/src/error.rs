//! Errors from reading stored results, shards and journals.

use std::fmt;
use std::path::{Path, PathBuf};

use dynamo_sim_data::text::escape_control_chars;

use super::manifest::{FORMAT, MANIFEST};
use super::provenance::Build;

/// An error in a stored file or directory.
#[derive(Debug)]
pub struct StoredError {
    pub path: PathBuf,
    /// The 1-based line number.
    pub line: Option<u64>,
    pub cause: Box<Cause>,
}

/// The kinds of [`StoredError`].
#[derive(Debug)]
pub enum Cause {
    Io(std::io::Error),
    Json(serde_json::Error),
    Csv(csv::Error),
    NotANumber {
        column: String,
        cell: String,
    },
    MissingColumn(&'static str),
    Missing,
    InvalidFileName(String),
    /// The file's hash does not match the one in the manifest.
    HashMismatch,
    /// The manifest does not match its own hash.
    ManifestHashMismatch,
    Overwritten,
    UnsupportedResultsFormat {
        build: Build,
        format: u64,
    },
    NoResults,
    OnlyNines,
    Unfinished,
    UnfinishedSweep,
    IsShard,
    NoManifest,
    Unreadable(std::io::Error),
    TooManyDirectories(usize),
    NotAJournal,
    UnsupportedJournalFormat {
        program: String,
        format: u64,
    },
    UnknownMetrics {
        program: String,
    },
    DamagedLine,
    DamagedAt {
        byte: u64,
    },
    ConcurrentlyModified,
    DuplicateRun,
    /// The journal belongs to different runs. The string describes the difference.
    ProvenanceMismatch(String),
    DrillsWithoutJournal,
    /// The two sides of a comparison share no setting. Each string describes one side's settings.
    NoCommonSetting {
        old: String,
        new: String,
    },
    NoShard,
    NotAShard,
    IncompleteShard,
    NoFinishedRun,
    InvalidSeeds {
        from: u64,
        to: u64,
    },
    MissingRuns {
        missing: usize,
        total: usize,
    },
    BuildMismatch {
        found: Build,
        first: PathBuf,
        first_build: Build,
    },
    ShardCountMismatch {
        found: u32,
        first: u32,
    },
    DuplicateShard {
        other_path: PathBuf,
    },
    /// The shards `numbers`, out of `total`, are in none of the directories.
    MissingShards {
        numbers: Vec<u32>,
        total: u32,
    },
    NoDirectory,
}

impl Cause {
    pub fn at(self, path: impl AsRef<Path>) -> StoredError {
        StoredError { path: path.as_ref().into(), line: None, cause: Box::new(self) }
    }

    pub fn at_line(self, path: impl AsRef<Path>, line: u64) -> StoredError {
        StoredError { line: Some(line), ..self.at(path) }
    }
}

/// Returns a `map_err` closure that attaches `path` to an I/O error.
pub(crate) fn io_error(path: &Path) -> impl Fn(std::io::Error) -> StoredError {
    move |error| Cause::Io(error).at(path)
}

impl fmt::Display for StoredError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            _ if self.path.as_os_str().is_empty() => write!(f, "{}", self.cause),
            Some(line) => write!(f, "{}:{line}: {}", self.path.display(), self.cause),
            None => write!(f, "{}: {}", self.path.display(), self.cause),
        }
    }
}

impl std::error::Error for StoredError {}

/// Lets code that reads rows from a journal report errors like any file read.
impl From<StoredError> for std::io::Error {
    fn from(error: StoredError) -> std::io::Error {
        std::io::Error::other(error)
    }
}

/// Functions of the released API return errors as strings.
impl From<StoredError> for String {
    fn from(error: StoredError) -> String {
        error.to_string()
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const AGAIN: &str = "rerun the scenario";
        match self {
            Cause::Io(error) => error.fmt(f),
            Cause::Json(error) if error.is_data() => write!(f, "{}; {AGAIN}", escape_control_chars(&error.to_string())),
            Cause::Json(error) => error.fmt(f),
            Cause::Csv(error) => error.fmt(f),
            Cause::NotANumber { column, cell } => write!(f, "{column} must be a number, got {cell:?}"),
            Cause::MissingColumn(column) => write!(f, "missing column `{column}`; {AGAIN}"),
            Cause::Missing => f.write_str("is missing"),
            Cause::InvalidFileName(name) => {
                write!(f, "{name:?} is not a plain file name; results may only refer to their own files")
            }
            Cause::HashMismatch => write!(f, "is corrupt or was edited: its hash does not match {MANIFEST}; {AGAIN}"),
            Cause::ManifestHashMismatch => {
                write!(f, "is corrupt or was edited: its embedded hash does not match; {AGAIN}")
            }
            Cause::Overwritten => f.write_str("was overwritten by other results after it was opened; open it again"),
            Cause::UnsupportedResultsFormat { build, format } => {
                write!(
                    f,
                    "unsupported results format {format}, written by {build}; this version reads formats 1 to \
                     {FORMAT}"
                )
            }
            Cause::OnlyNines => f.write_str(
                "contains `nines` estimates, not runs; `nines` draws its own figures, one for each axis of its sweep, as nines-against-AXIS.svg",
            ),
            Cause::NoResults => f.write_str("contains no run or sweep results"),
            Cause::Unfinished => {
                f.write_str("contains unfinished results; rerun the command if it is no longer running")
            }
            Cause::UnfinishedSweep => f.write_str(
                "contains an unfinished sweep; use sweep --resume to continue it, or merge --partial to write \
                 results for its finished runs",
            ),
            Cause::IsShard => f.write_str("is a shard of a sweep; use `merge` to combine it with the other shards"),
            Cause::NoManifest => write!(f, "contains results but no {MANIFEST}; {AGAIN}"),
            Cause::Unreadable(error) => write!(f, "cannot be read: {error}"),
            Cause::TooManyDirectories(limit) => {
                write!(f, "contains more than {limit} directories; specify the results directory itself")
            }
            Cause::NotAJournal => f.write_str("is not a sweep journal"),
            Cause::UnsupportedJournalFormat { program, format } => {
                write!(f, "uses journal format {format}, which this version cannot read; use {program} or later")
            }
            Cause::UnknownMetrics { program } => {
                write!(
                    f,
                    "was written by an unreleased build of {program} with different metrics; use that build to merge \
                     it"
                )
            }
            Cause::DamagedLine => f.write_str("the line is corrupt"),
            Cause::DamagedAt { byte } => write!(f, "the line at byte {byte} is corrupt"),
            Cause::ConcurrentlyModified => f.write_str("was modified while being read"),
            Cause::DuplicateRun => f.write_str("duplicate run"),
            Cause::ProvenanceMismatch(reason) => f.write_str(reason),
            Cause::DrillsWithoutJournal => {
                f.write_str("comparing drills requires journal.jsonl, which these results lack; rerun the drills")
            }
            Cause::NoCommonSetting { old, new } => {
                write!(f, "no settings in common: {old}; {new}. Settings are matched by their axis values")
            }
            Cause::NoShard => f.write_str("contains no sweep shard"),
            Cause::NotAShard => f.write_str("is not a shard"),
            Cause::IncompleteShard => f.write_str(
                "the shard is incomplete; use sweep --resume to continue it, or merge --partial to merge its \
                 finished runs",
            ),
            Cause::NoFinishedRun => f.write_str("contains no finished runs"),
            Cause::InvalidSeeds { from, to } => write!(f, "invalid seed range {from}..{to}"),
            Cause::MissingRuns { missing, total } => write!(f, "{missing} of {total} runs are missing"),
            Cause::BuildMismatch { found, first, first_build } => write!(
                f,
                "was written by {found}, but {} was written by {first_build}; runs from different builds cannot be \
                 merged",
                first.display()
            ),
            Cause::ShardCountMismatch { found, first } => {
                write!(f, "belongs to a set of {found} shards, but the first shard belongs to a set of {first}")
            }
            Cause::DuplicateShard { other_path } => write!(f, "is the same shard as {}", other_path.display()),
            Cause::MissingShards { numbers, total } => {
                let shards: Vec<String> = numbers.iter().map(|number| format!("{number}/{total}")).collect();
                write!(f, "missing shards: {}", shards.join(", "))
            }
            Cause::NoDirectory => f.write_str("no directory specified"),
        }
    }
}
