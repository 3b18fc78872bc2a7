//! Which results in the folder of a suite are current.
//!
//! `--force` deletes no results of a scenario that is gone or invalid. Without this list, `compare` would take them for new.

use std::path::Path;

use crate::{Error, Results};

/// Has a line for each folder that a suite has written since the last `--force`. Without the file, all are current.
const LIST: &str = "renewed.txt";

fn read(suite: &Path) -> Option<String> {
    let path = suite.join(LIST);
    path.is_file().then(|| std::fs::read_to_string(path).unwrap_or_default())
}

fn write(suite: &Path, list: &str) -> Result<(), Error> {
    Ok(crate::replace_file(&suite.join(LIST), list.as_bytes())?)
}

fn has_own_results(folder: &Path) -> bool {
    folder.join("manifest.json").exists()
}

/// Marks the results that a suite is about to supersede as outdated.
pub(super) fn begin(suite: &Path, force: bool) -> Result<(), Error> {
    if force && Results::are_in(suite) || has_own_results(suite) { write(suite, "") } else { Ok(()) }
}

pub(super) fn add(suite: &Path, folder: &str) -> Result<(), Error> {
    read(suite)
        .filter(|list| list.lines().all(|line| line != folder))
        .map_or(Ok(()), |list| write(suite, &format!("{list}{folder}\n")))
}

/// Whether both a suite and a single scenario have written to a folder, so that either may be the outdated one.
pub(super) fn is_mixed(folder: &Path) -> bool {
    has_own_results(folder) && read(folder).is_some()
}

/// A note, if these results are outdated.
pub(super) fn outdated(suite: &Path, results: &Results) -> Option<String> {
    let (list, path) = (read(suite)?, results.path()?);
    let note =
        || format!("note: {} is left out: the last suite with --force has not listed it in {LIST}", path.display());
    list.lines().all(|folder| suite.join(folder) != path).then(note)
}
