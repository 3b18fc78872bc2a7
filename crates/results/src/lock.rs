//! Prevents two processes from writing to the same results directory.

use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};

use super::files::reopen;

/// Readers and later runs ignore `.partial` files, so a lock file left by a killed process is harmless.
const LOCK_FILE: &str = "lock.partial";

/// An exclusive lock on a directory. The operating system releases it even if the process is killed.
#[derive(Debug)]
pub(super) struct DirectoryLock {
    handle: Option<File>,
    lock_file: Option<PathBuf>,
}

impl DirectoryLock {
    /// Locks the directory, or returns `None` if another process holds the lock. Always succeeds on a file system
    /// without locks.
    pub(super) fn acquire(directory: &Path) -> Option<DirectoryLock> {
        match lock(File::open(directory)) {
            Ok(locked) => Some(DirectoryLock { handle: Some(locked), lock_file: None }),
            Err(TryLockError::WouldBlock) => None,
            // Some systems, such as Windows, can lock only files.
            Err(TryLockError::Error(_)) => DirectoryLock::acquire_with_lock_file(directory),
        }
    }

    fn acquire_with_lock_file(directory: &Path) -> Option<DirectoryLock> {
        let path = directory.join(LOCK_FILE);
        match lock(File::create_new(&path).or_else(|_| reopen(&path))) {
            Err(TryLockError::WouldBlock) => None,
            locked => Some(DirectoryLock { handle: locked.ok(), lock_file: Some(path) }),
        }
    }
}

fn lock(opened: std::io::Result<File>) -> Result<File, TryLockError> {
    let file = opened.map_err(TryLockError::Error)?;
    file.try_lock()?;
    Ok(file)
}

impl Drop for DirectoryLock {
    fn drop(&mut self) {
        if let Some(path) = &self.lock_file {
            let _ = fs::remove_file(path);
        }
        // Closing is not enough: a child process that another thread is spawning holds a copy of the descriptor.
        if let Some(file) = &self.handle {
            let _ = file.unlock();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn locks_are_exclusive_and_leave_no_file() {
        for acquire in [DirectoryLock::acquire, DirectoryLock::acquire_with_lock_file] {
            let directory = tempfile::tempdir().unwrap();
            let first = acquire(directory.path());
            assert!(first.is_some() && acquire(directory.path()).is_none());
            drop(first);
            assert!(acquire(directory.path()).is_some());
            assert!(!directory.path().join(LOCK_FILE).exists());
        }
    }
}
