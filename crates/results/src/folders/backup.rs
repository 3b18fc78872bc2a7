//! Backs up another build's results before the same scenario overwrites them.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::names::is_named_after;
use crate::files::create_directory;
use crate::manifest::{MANIFEST, ManifestFile};
use crate::run_dir::StoredResults;
use crate::untrusted::{PARTIAL, is_file_name, read_metadata_file};

/// The sibling folder that holds results of earlier builds.
const BACKUP_FOLDER: &str = "earlier";

/// Atomically links or copies the results in a directory to a backup directory, and returns its path. The originals
/// stay until new results replace them.
pub(super) fn create_backup(path: &Path, manifest: &ManifestFile) -> io::Result<PathBuf> {
    let path = if path.file_name().is_some() { path.to_path_buf() } else { path.canonicalize()? };
    let name = format!("{}{}", path.file_name().unwrap_or_default().to_string_lossy(), backup_suffix(manifest));
    let earlier = path.with_file_name(BACKUP_FOLDER);
    let text = read_metadata_file(&path.join(MANIFEST))?;
    create_directory(&earlier)?;
    let mut backup = earlier.join(&name);
    for number in 2.. {
        match read_metadata_file(&backup.join(MANIFEST)) {
            // An earlier, interrupted run has already made this backup.
            Ok(other) if other == text && !backup.is_symlink() => return Ok(backup),
            _ if backup.symlink_metadata().is_ok() => backup = earlier.join(format!("{name}-{number}")),
            _ => break,
        }
    }
    let partial = earlier.join(format!("{name}.partial"));
    if partial.symlink_metadata().is_ok() {
        fs::remove_dir_all(&partial)?;
    }
    fs::create_dir_all(&partial)?;
    let names =
        manifest.files.names().filter(|name| is_file_name(name) && *name != MANIFEST && path.join(name).is_file());
    for name in names.chain([MANIFEST]) {
        // A hard link is safe, since new files replace old ones by renaming and never modify them.
        let (from, to) = (path.join(name), partial.join(name));
        fs::hard_link(&from, &to)
            .or_else(|error| if from.is_symlink() { Err(error) } else { fs::copy(&from, &to).map(drop) })?;
    }
    fs::rename(&partial, &backup).map(|()| backup)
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
    let suffix = backup_suffix(&stored.decoded);
    let Some((original, _)) = name.rsplit_once(&suffix) else { return false };
    is_named_after(path, &format!("{original}{suffix}"))
}

/// Returns the suffix that a backup appends to the original's name.
fn backup_suffix(manifest: &ManifestFile) -> String {
    let build_id: String = manifest.build().mark.chars().filter(char::is_ascii_alphanumeric).take(40).collect();
    format!("-{build_id}")
}
