//! Errors from reading stored results, shards and journals.

use std::fmt;
use std::path::{Path, PathBuf};

use super::manifest::{FORMAT, MANIFEST};
use super::provenance::Build;
use crate::encoding::SchemaMismatch;

/// An error in a stored file or directory.
#[derive(Debug)]
pub(crate) struct StoredError {
    pub path: PathBuf,
    /// The 1-based line number.
    pub line: Option<u64>,
    pub cause: Box<Cause>,
}

/// The kinds of [`StoredError`].
#[derive(Debug)]
pub(crate) enum Cause {
    Io(std::io::Error),
    Json(serde_json::Error),
    Csv(csv::Error),
    Mismatch(SchemaMismatch),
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
        const AGAIN: &str = "run the scenario again";
        match self {
            Cause::Io(error) => error.fmt(f),
            Cause::Json(error) => error.fmt(f),
            Cause::Csv(error) => error.fmt(f),
            Cause::Mismatch(mismatch) => write!(f, "{mismatch}; {AGAIN}"),
            Cause::NotANumber { column, cell } => write!(f, "{column} is not a number (got {cell:?})"),
            Cause::MissingColumn(column) => write!(f, "there is no column `{column}`; {AGAIN}"),
            Cause::Missing => f.write_str("is missing"),
            Cause::InvalidFileName(name) => write!(f, "{name:?} is not a file name; results name only their own files"),
            Cause::HashMismatch => write!(f, "was damaged or edited: its hash does not match {MANIFEST} – {AGAIN}"),
            Cause::ManifestHashMismatch => write!(f, "was damaged or edited: its own hash does not match – {AGAIN}"),
            Cause::Overwritten => f.write_str("has been overwritten with other results"),
            Cause::UnsupportedResultsFormat { build, format } => {
                write!(f, "results of {build} in format {format}; this program reads formats 1 to {FORMAT}")
            }
            Cause::NoResults => f.write_str("holds no results of a run or a sweep"),
            Cause::Unfinished => f.write_str("holds unfinished results; if their command has stopped, run it again"),
            Cause::UnfinishedSweep => f.write_str(
                "holds an unfinished sweep; sweep --resume continues it, merge --partial writes its finished runs as \
                 results",
            ),
            Cause::IsShard => f.write_str("is a shard of a sweep; `merge` joins it with the others"),
            Cause::NoManifest => write!(f, "has results without their {MANIFEST}; {AGAIN}"),
            Cause::Unreadable(error) => write!(f, "cannot be read: {error}"),
            Cause::TooManyDirectories(limit) => {
                write!(f, "has more than {limit} directories; name that of the results")
            }
            Cause::NotAJournal => f.write_str("is not the journal of a sweep"),
            Cause::UnsupportedJournalFormat { program, format } => {
                write!(f, "is a journal of format {format}, which this program cannot read; use {program} or later")
            }
            Cause::UnknownMetrics { program } => {
                write!(f, "has metrics that match no release of {program}; merge it with the build that wrote it")
            }
            Cause::DamagedLine => f.write_str("the line is damaged"),
            Cause::DamagedAt { byte } => write!(f, "the line at byte {byte} is damaged"),
            Cause::ConcurrentlyModified => f.write_str("was changed while it was read"),
            Cause::DuplicateRun => f.write_str("the run is a duplicate"),
            Cause::ProvenanceMismatch(reason) => f.write_str(reason),
            Cause::DrillsWithoutJournal => {
                f.write_str("drills are compared by journal.jsonl, which these lack; run them again")
            }
            Cause::NoCommonSetting { old, new } => {
                write!(f, "no setting in common: {old}; {new}. Settings are matched by their values on the axes")
            }
            Cause::NoShard => f.write_str("holds no shard of a sweep"),
            Cause::NotAShard => f.write_str("is not a shard"),
            Cause::IncompleteShard => f.write_str(
                "the shard is not complete; sweep --resume continues it, merge --partial takes its finished runs",
            ),
            Cause::NoFinishedRun => f.write_str("holds no finished run"),
            Cause::InvalidSeeds { from, to } => write!(f, "has the seeds {from}..{to}, which is not a valid range"),
            Cause::MissingRuns { missing, total } => write!(f, "{missing} of {total} runs are missing"),
            Cause::BuildMismatch { found, first, first_build } => write!(
                f,
                "it was written by {found}, and {} by {first_build}; runs of different builds cannot be joined",
                first.display()
            ),
            Cause::ShardCountMismatch { found, first } => {
                write!(f, "it is one of {found} shards, but the first is one of {first}")
            }
            Cause::DuplicateShard { other_path } => write!(f, "the same shard as {}", other_path.display()),
            Cause::MissingShards { numbers, total } => {
                let shards: Vec<String> = numbers.iter().map(|number| format!("{number}/{total}")).collect();
                write!(f, "shards are missing: {}", shards.join(", "))
            }
            Cause::NoDirectory => f.write_str("no directory was given"),
        }
    }
}
