//! Tracks the files that a command has touched in a directory until it writes the manifest. Without this list, the
//! leftovers of a killed command could not be distinguished from the user's own files.

use std::fs::File;
use std::io::{self, Write};
use std::path::Path;

use xxhash_rust::xxh3::xxh3_128;

use super::error::Cause;
use super::files::{self, OutputError, output_error};
use super::journal;
use super::provenance::Provenance;
use super::untrusted::{is_file_name, read_metadata_file};

/// The name of the list file. Its first line identifies the runs, and each further line names a file.
pub(super) const NAME: &str = "unfinished.partial";

/// The files left behind by an interrupted command.
#[derive(Default)]
pub(super) struct Leftovers {
    /// Whether that command had the same provenance, and so was already allowed to write to the directory.
    pub is_same_command: bool,
    pub names: Vec<String>,
}

fn provenance_hash(runs: &Provenance) -> String {
    format!("{:032x}", xxh3_128(runs.identity().as_bytes()))
}

pub(super) fn read_leftovers(directory: &Path, runs: &Provenance) -> Leftovers {
    let bytes = read_metadata_file(&directory.join(NAME)).unwrap_or_default();
    let mut lines = str::from_utf8(&bytes).unwrap_or_default().lines();
    Leftovers {
        is_same_command: lines.next() == Some(&provenance_hash(runs)),
        names: lines.filter(|name| is_file_name(name)).map(String::from).collect(),
    }
}

/// Returns the error for a directory that lacks its manifest because a command has not finished there.
pub(super) fn interruption_cause(directory: &Path) -> Option<Cause> {
    let markers = [(journal::NAME, Cause::UnfinishedSweep), (NAME, Cause::Unfinished)];
    markers.into_iter().find(|(name, _)| directory.join(name).exists()).map(|(_, cause)| cause)
}

/// The open list of unfinished files.
#[derive(Debug)]
pub(super) struct UnfinishedList(File);

impl UnfinishedList {
    /// Creates the list, starting with the `earlier` files that are about to be removed.
    pub fn create(directory: &Path, runs: &Provenance, earlier: &[String]) -> Result<UnfinishedList, OutputError> {
        let path = directory.join(NAME);
        files::replace(&path, format!("{}\n{}\n", provenance_hash(runs), earlier.join("\n")).as_bytes())?;
        files::reopen(&path).map(UnfinishedList).map_err(output_error(&path))
    }

    pub fn add(&mut self, name: &str) -> io::Result<()> {
        self.0.write_all(format!("{name}\n").as_bytes())
    }
}
