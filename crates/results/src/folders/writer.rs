//! Replaces the results in a folder. Every command that stores results writes through this module.
//!
//! All files are first written under temporary names and synced to disk, so a failed write leaves earlier results
//! unchanged. The file that describes the results is renamed last. Until then the earlier description stays, so a
//! command that is repeated after a kill finds what the killed one found.

use std::fs;
use std::path::{Path, PathBuf};

use super::backup::Backup;
use super::replacement::{FolderContents, Permission};
use crate::files::{self, NewFile, OutputError, StagedFile, output_error};
use crate::lock::DirectoryLock;
use crate::unfinished;

/// A folder that this process has locked for writing.
#[derive(Debug)]
pub struct FolderWriter {
    path: PathBuf,
    /// Identifies the new results, so that a repeated command recognises its leftovers.
    identity: String,
    /// The complete files under their temporary names. They are dropped before the lock.
    staged: Vec<(String, StagedFile)>,
    _lock: DirectoryLock,
    /// The files of earlier results and of killed commands.
    stale_files: Vec<String>,
    backup: Option<Backup>,
    losses: Vec<String>,
}

impl FolderWriter {
    /// Creates the folder if needed, locks it, and checks that it is writable. `read` describes its contents.
    ///
    /// # Errors
    /// Fails if `path` is a file, cannot be created or written, is locked by another process, or holds anything that
    /// `permission` does not allow overwriting. Another build's results for the same scenario are backed up instead.
    pub fn open(
        path: &Path,
        identity: String,
        permission: Permission<'_>,
        read: impl FnOnce() -> FolderContents,
    ) -> Result<FolderWriter, OutputError> {
        let fail = |reason: &str| OutputError { path: path.into(), reason: reason.into() };
        if path.exists() && !path.is_dir() {
            return Err(fail("expected a directory, found a file"));
        }
        fs::create_dir_all(path).map_err(output_error(path))?;
        let Some(lock) = DirectoryLock::acquire(path) else {
            return Err(fail("another process is writing results here; use --out to choose another directory"));
        };

        let contents = read();
        let leftovers = unfinished::read_leftovers(path, &identity);
        contents.check_permission(path, &leftovers, permission)?;
        let probe = path.join("writable.partial");
        files::create(&probe).map(drop).and_then(|()| files::remove(&probe)).map_err(output_error(path))?;
        let backup = contents.back_up_other_build(path, permission)?;

        Ok(FolderWriter {
            path: path.into(),
            identity,
            staged: Vec::new(),
            _lock: lock,
            losses: contents.describe_losses(backup.is_some()),
            stale_files: [contents.files, leftovers.names].concat(),
            backup,
        })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns a note on the results that are being overwritten, if they differ from the new ones.
    pub fn overwrite_note(&self) -> Option<String> {
        (!self.losses.is_empty())
            .then(|| format!("note: overwriting {} in {}", self.losses.join(" and "), self.path.display()))
    }

    /// Returns a note on where another build's results went, if there were any.
    pub fn backup_note(&self) -> Option<String> {
        let Backup { build, path } = self.backup.as_ref()?;
        Some(format!("note: {} contained results from {build}; moved them to {}", self.path.display(), path.display()))
    }

    /// Returns the path of a file, after removing the temporary file that a killed command may have left for it.
    pub(crate) fn clear_path(&self, name: &str) -> Result<PathBuf, OutputError> {
        let path = self.path.join(name);
        files::remove(&files::partial_path(&path)).map_err(output_error(&path))?;
        Ok(path)
    }

    /// Writes a file of this folder under its temporary name, unless one of that name has been written.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write(&mut self, file: &NewFile) -> Result<(), OutputError> {
        let name = file.path.file_name().unwrap_or_default().to_string_lossy();
        if !self.is_staged(&name) {
            self.add(&name, StagedFile::with_bytes(&self.clear_path(&name)?, &file.bytes, &file.sources)?);
        }
        Ok(())
    }

    /// Adds a file that is complete under its temporary name.
    pub(crate) fn add(&mut self, name: &str, file: StagedFile) {
        self.staged.push((name.into(), file));
    }

    fn is_staged(&self, name: &str) -> bool {
        self.staged.iter().any(|(staged, _)| staged == name)
    }

    /// Replaces the earlier results with the written files, in the order in which they were written.
    ///
    /// # Errors
    /// Fails if a file cannot be renamed or removed.
    pub fn publish(&mut self) -> Result<(), OutputError> {
        let names = self.staged.iter().map(|(name, _)| name).chain(&self.stale_files);
        self.clear_path(unfinished::NAME)?;
        unfinished::write_list(&self.path, &self.identity, names)?;
        for name in self.stale_files.iter().filter(|name| !self.is_staged(name)) {
            self.remove(name)?;
        }
        for (_, file) in std::mem::take(&mut self.staged) {
            file.publish()?;
        }
        self.remove(unfinished::NAME)
    }

    /// Removes a file if it exists.
    pub(crate) fn remove(&self, name: &str) -> Result<(), OutputError> {
        let path = self.path.join(name);
        files::remove(&path).map_err(output_error(&path))
    }
}
