//! Backs up another build's results before the same scenario overwrites them.

use std::collections::BTreeSet;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::{fs, io};

use super::names::is_named_after;
use crate::files::create_directory;
use crate::permissions;
use crate::run_dir::StoredResults;
use crate::untrusted::{self, PARTIAL, read_metadata_file};

/// The sibling folder that holds results of earlier builds.
const BACKUP_FOLDER: &str = "earlier";

/// How every page of this program starts, in all releases.
const PAGE_START: &[u8] = b"<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
    <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline';";

/// Where the results of another build were moved.
#[derive(Debug)]
pub(super) struct Backup {
    pub build: String,
    pub path: PathBuf,
}

/// Atomically links or copies the `files` of a directory to a backup directory, and returns its path. The first file
/// describes the results. The originals stay until new results replace them.
pub(super) fn create_backup(path: &Path, build_id: &str, files: &[String]) -> io::Result<PathBuf> {
    let path = if path.file_name().is_some() { path.to_path_buf() } else { path.canonicalize()? };
    let original_name = path.file_name().unwrap_or_default().to_string_lossy();
    let name = format!("{original_name}{}", backup_suffix(build_id));
    let earlier = path.with_file_name(BACKUP_FOLDER);
    let text = read_metadata_file(&path.join(&files[0]))?;
    create_directory(&earlier)?;
    let mut backup = earlier.join(&name);
    for number in 2.. {
        match read_metadata_file(&backup.join(&files[0])) {
            // An earlier, interrupted run has already made this backup.
            Ok(other) if other == text && !backup.is_symlink() => break,
            _ if backup.symlink_metadata().is_ok() => backup = earlier.join(format!("{name}-{number}")),
            _ => {
                let partial = earlier.join(format!("{name}{PARTIAL}"));
                link_files(&path, &partial, files).and_then(|()| fs::rename(&partial, &backup))?;
                break;
            }
        }
    }

    // `report` writes these beside the results. They would pass for pages of the new results.
    let sweep_page = (original_name == "sweep").then(|| "report.html".to_string());
    for page in ["", "-playback"].map(|kind| format!("{original_name}{kind}.html")).into_iter().chain(sweep_page) {
        if is_own_page(&path.with_file_name(&page)) {
            fs::rename(path.with_file_name(&page), backup.join(&page))?;
        }
    }
    Ok(backup)
}

/// Creates the directory `to` with the permissions of `from`, and links or copies the files into it.
fn link_files(from: &Path, to: &Path, files: &[String]) -> io::Result<()> {
    if to.symlink_metadata().is_ok() {
        fs::remove_dir_all(to)?;
    }
    fs::create_dir(to)?;
    if let Ok(directory) = fs::File::open(to) {
        permissions::copy(&from.metadata()?, &directory);
    }
    for name in BTreeSet::from_iter(files).into_iter().filter(|name| from.join(name).is_file()) {
        // A hard link is safe, since new files replace old ones by renaming and never modify them.
        let (from, to) = (from.join(name), to.join(name));
        fs::hard_link(&from, &to)
            .or_else(|error| if from.is_symlink() { Err(error) } else { fs::copy(&from, &to).map(drop) })?;
    }
    Ok(())
}

fn is_own_page(path: &Path) -> bool {
    let mut start = [0; PAGE_START.len()];
    !path.is_symlink()
        && untrusted::reader(path).and_then(|mut file| file.read_exact(&mut start)).is_ok()
        && start == PAGE_START
}

/// Returns whether [`create_backup`] created this directory. A scenario or user folder may also be named `earlier`.
pub(super) fn is_backup(path: &Path) -> bool {
    if !path.parent().is_some_and(|parent| parent.ends_with(BACKUP_FOLDER)) {
        return false;
    }
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    if name.ends_with(PARTIAL) {
        return true;
    }

    let Ok(stored) = StoredResults::read(path) else { return false };
    let suffix = backup_suffix(&stored.decoded.build().mark);
    let Some((original, _)) = name.rsplit_once(&suffix) else { return false };
    is_named_after(path, &format!("{original}{suffix}"))
}

/// Returns the suffix that a backup appends to the original's name.
fn backup_suffix(build_id: &str) -> String {
    let build_id: String = build_id.chars().filter(|c| c.is_ascii_alphanumeric() || *c == '.').take(40).collect();
    format!("-{build_id}")
}
