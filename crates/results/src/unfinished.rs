//! Tracks the files that a command has touched in a directory until its results are complete. Without this list, the
//! leftovers of a killed command could not be distinguished from the user's own files.

use std::path::Path;

use xxhash_rust::xxh3::xxh3_128;

use super::error::Cause;
use super::files::{self, OutputError};
use super::journal;
use super::untrusted::{PARTIAL, is_file_name, read_metadata_file};

/// The name of the list file. Its first line identifies the results, and each further line names a file.
pub(super) const NAME: &str = "unfinished.partial";

/// The files left behind by an interrupted command.
pub(super) struct Leftovers {
    /// Whether that command wrote the same results, and so was already allowed to write to the directory.
    pub is_same_command: bool,
    pub names: Vec<String>,
}

fn hash(identity: &str) -> String {
    format!("{:032x}", xxh3_128(identity.as_bytes()))
}

pub(super) fn read_leftovers(directory: &Path, identity: &str) -> Leftovers {
    let bytes = read_metadata_file(&directory.join(NAME)).unwrap_or_default();
    let mut lines = str::from_utf8(&bytes).unwrap_or_default().lines();
    Leftovers {
        is_same_command: lines.next() == Some(&hash(identity)),
        names: lines.filter(|name| is_file_name(name) && !name.ends_with(PARTIAL)).map(String::from).collect(),
    }
}

/// Returns the error for a directory in which a command has not finished.
pub(super) fn interruption_cause(directory: &Path) -> Option<Cause> {
    let markers = [(journal::NAME, Cause::UnfinishedSweep), (NAME, Cause::Unfinished)];
    markers.into_iter().find(|(name, _)| directory.join(name).exists()).map(|(_, cause)| cause)
}

/// Writes the list, with the files that are about to be added or removed.
pub(super) fn write_list<'a>(
    directory: &Path,
    identity: &str,
    names: impl Iterator<Item = &'a String>,
) -> Result<(), OutputError> {
    let lines: Vec<String> = [hash(identity)].into_iter().chain(names.cloned()).collect();
    files::replace(&directory.join(NAME), (lines.join("\n") + "\n").as_bytes())
}
