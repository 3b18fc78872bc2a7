//! Tracks which of the folders `NAME`, `NAME-2`, … was written last.
//!
//! That is usually the highest number, but the results of a reverted edit return to their old folder. Modification times
//! cannot tell, because copies and checkouts change them.

use std::path::{Path, PathBuf};

use super::names::is_named_after;
use crate::files::sorted_entries;
use crate::files::{OutputError, replace};
use crate::manifest::MANIFEST;

/// The file that lists folders in the order in which they were written. It exists only once a folder with a lower number
/// has been written again. A folder that it lacks is later than those that it has.
const LIST: &str = "latest.txt";

/// The finished results that one command has stored for different versions of a scenario.
pub struct Versions {
    /// The folders, the latest last.
    folders: Vec<PathBuf>,
}

impl Versions {
    /// Finds the versions to which `folder` belongs. Returns `None` if it is the only one, or if the user chose its name.
    pub fn find(folder: &Path) -> Option<Versions> {
        let base_name = match folder.file_name()?.to_str()?.split('-').collect::<Vec<_>>()[..] {
            [command @ ("sweep" | "choose"), ..] => command.into(),
            ["run", seed, ..] => format!("run-{seed}"),
            _ => return None,
        };
        let parent = folder.parent()?;
        let mut folders = existing_folders(if parent == Path::new("") { Path::new(".") } else { parent }, &base_name);
        folders.retain(|path| path.join(MANIFEST).is_file());
        let list = read_list(parent);
        folders.sort_by_key(|path| list.iter().position(|name| path.ends_with(name)).unwrap_or(usize::MAX));
        Some(Versions { folders }).filter(|versions| versions.folders.len() > 1 && versions.contains(folder))
    }

    /// Returns whether a folder in the same directory is one of the versions.
    pub fn contains(&self, folder: &Path) -> bool {
        self.folders.iter().any(|path| path.file_name() == folder.file_name())
    }

    pub fn latest(&self) -> &Path {
        self.folders.last().expect("there are several folders")
    }

    pub fn is_latest(&self, folder: &Path) -> bool {
        self.latest().file_name() == folder.file_name()
    }
}

/// Records that `folder` has just been written.
pub fn mark_as_latest(folder: &Path) -> Result<(), OutputError> {
    let Some(versions) = Versions::find(folder).filter(|versions| !versions.is_latest(folder)) else {
        return Ok(());
    };
    let parent = folder.parent().unwrap_or(Path::new(""));
    let mut list = read_list(parent);
    for path in versions.folders.iter().map(PathBuf::as_path).chain([folder]) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        list.retain(|listed| *listed != name);
        list.push(name.into());
    }
    replace(&parent.join(LIST), (list.join("\n") + "\n").as_bytes())
}

/// Returns the existing folders among `NAME`, `NAME-2`, …, in that order. Deleted folders leave gaps.
pub(super) fn existing_folders(parent: &Path, name: &str) -> Vec<PathBuf> {
    let entries = sorted_entries(parent).unwrap_or_default();
    let mut folders: Vec<PathBuf> = entries.iter().map(|entry| parent.join(entry)).collect();
    folders.retain(|path| is_named_after(path, name));
    folders.sort_by_key(|path| path.as_os_str().len());
    folders
}

fn read_list(parent: &Path) -> Vec<String> {
    let path = parent.join(LIST);
    let text = if path.is_file() { std::fs::read_to_string(path).unwrap_or_default() } else { String::new() };
    text.lines().filter(|line| !line.is_empty()).map(String::from).collect()
}
