//! The only module that writes files. Each write is atomic, and never follows an existing symbolic link.

use std::collections::BTreeMap;
use std::io::{self, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::{fmt, fs};

use super::permissions;
use super::untrusted::{self, PARTIAL};

/// An error writing results.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OutputError {
    /// The file or directory that could not be written.
    pub path: PathBuf,
    /// The reason for the failure.
    pub reason: String,
}

impl fmt::Display for OutputError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.path.display(), self.reason)
    }
}

impl std::error::Error for OutputError {}

/// Writes a file atomically, by writing under a temporary name and renaming. A pipe or device is written directly,
/// since the rename would replace it.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn write_new(path: &Path, bytes: &[u8]) -> Result<(), OutputError> {
    if is_stream(path) { fs::write(path, bytes).map_err(output_error(path)) } else { replace(path, bytes) }
}

fn is_stream(path: &Path) -> bool {
    // Follow a symlink only in these directories: `/dev/stdout` is a symlink, and points to a regular file if output is
    // redirected. `/dev/shm` is not listed because anyone can create links there.
    let is_descriptor = ["/dev", "/dev/fd", "/proc/self/fd"].iter().any(|dir| path.parent() == Some(Path::new(dir)));
    path.symlink_metadata().is_ok_and(|meta| !meta.is_file() && !meta.is_dir() && (is_descriptor || !meta.is_symlink()))
}

/// Returns a `map_err` closure that attaches `path` to an I/O error.
pub fn output_error(path: &Path) -> impl Fn(io::Error) -> OutputError {
    move |error| OutputError { path: path.into(), reason: error.to_string() }
}

/// Writes a file whose name the program chose. Unlike [`write_new`], this also replaces a pipe or device.
pub fn replace(path: &Path, bytes: &[u8]) -> Result<(), OutputError> {
    StagedFile::with_bytes(path, bytes, &[])?.publish()
}

/// A file under its temporary name. It is removed when dropped, unless it has been published.
#[derive(Debug)]
pub(super) struct StagedFile {
    path: PathBuf,
    temporary: PathBuf,
    is_published: bool,
}

impl StagedFile {
    /// Creates the temporary file for `path`. It gets the permissions of the file that it will replace.
    pub(crate) fn create(path: &Path) -> Result<(StagedFile, fs::File), OutputError> {
        // Another process may be writing the same file, so an existing temporary name is never reused.
        let mut temporary = partial_path(path);
        let mut number = 1_u64;
        let file = loop {
            match fs::File::create_new(&temporary) {
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                    number += 1;
                    temporary = partial_path(&path.with_added_extension(number.to_string()));
                }
                created => break created.map_err(output_error(path))?,
            }
        };
        if let Some(original) = path.symlink_metadata().ok().filter(fs::Metadata::is_file) {
            permissions::copy(&original, &file);
        }
        Ok((StagedFile { path: path.into(), temporary, is_published: false }, file))
    }

    /// Writes the temporary file for `path`, and syncs it to disk. It is no more readable than any of the `sources`.
    pub(crate) fn with_bytes(path: &Path, bytes: &[u8], sources: &[PathBuf]) -> Result<StagedFile, OutputError> {
        let (staged, mut file) = StagedFile::create(path)?;
        for source in sources.iter().filter_map(|source| source.metadata().ok()).filter(fs::Metadata::is_file) {
            permissions::restrict(&source, &file);
        }
        file.write_all(bytes).and_then(|()| sync(&file)).map_err(output_error(path))?;
        Ok(staged)
    }

    /// Returns the final path.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Renames the file to its final name.
    pub(crate) fn publish(mut self) -> Result<(), OutputError> {
        fs::rename(&self.temporary, &self.path).map_err(output_error(&self.path))?;
        self.is_published = true;
        Ok(())
    }
}

impl Drop for StagedFile {
    fn drop(&mut self) {
        if !self.is_published {
            // Ignore a failure, since the error that abandoned the file is the useful one.
            let _ = fs::remove_file(&self.temporary);
        }
    }
}

/// Syncs a file to disk, if its file system can. Some network shares cannot.
pub(super) fn sync(file: &fs::File) -> io::Result<()> {
    /// `ENOTSUP`, which differs from `EOPNOTSUPP` only on macOS.
    const MACOS_NOT_SUPPORTED: i32 = 45;
    match file.sync_all() {
        Err(error) if matches!(error.kind(), io::ErrorKind::Unsupported | io::ErrorKind::InvalidInput) => Ok(()),
        Err(error) if cfg!(target_os = "macos") && error.raw_os_error() == Some(MACOS_NOT_SUPPORTED) => Ok(()),
        synced => synced,
    }
}

/// A file waiting to be written.
pub struct NewFile {
    pub path: PathBuf,
    pub bytes: Vec<u8>,
    /// The user's files whose contents this one repeats. It becomes no more readable than they are.
    pub sources: Vec<PathBuf>,
}

impl NewFile {
    pub fn new(path: impl Into<PathBuf>, bytes: impl Into<Vec<u8>>) -> NewFile {
        NewFile { path: path.into(), bytes: bytes.into(), sources: Vec::new() }
    }
}

/// Like [`replace`], for a group of files. None gets its final name until all are on disk, so a full disk leaves the
/// earlier files unchanged.
pub fn replace_all<'a>(files: impl IntoIterator<Item = &'a NewFile>) -> Result<(), OutputError> {
    // Derived scenarios may share the copy of a data file.
    let files: BTreeMap<&Path, &NewFile> = files.into_iter().map(|file| (&*file.path, file)).collect();
    let staged: Result<Vec<_>, _> =
        files.values().map(|file| StagedFile::with_bytes(&file.path, &file.bytes, &file.sources)).collect();
    staged?.into_iter().try_for_each(StagedFile::publish)
}

/// Like [`replace_all`], for files that the user may have named, so a pipe or device is written directly.
pub fn write_batch(files: &[NewFile]) -> Result<(), OutputError> {
    let (streams, files): (Vec<_>, Vec<_>) = files.iter().partition(|file| is_stream(&file.path));
    replace_all(files.iter().copied())?;
    files.iter().try_for_each(|file| remove(&provisional_marker_path(&file.path)).map_err(output_error(&file.path)))?;
    streams.iter().try_for_each(|stream| write_new(&stream.path, &stream.bytes))
}

/// Marks a file as the best result so far of an interrupted search. The mark is a copy named `FILE.best.partial`. The
/// next write of the file removes the mark, and an edit invalidates it because the two then differ.
pub fn mark_provisional(file: &NewFile) -> Result<(), OutputError> {
    if is_stream(&file.path) {
        return Ok(());
    }
    StagedFile::with_bytes(&provisional_marker_path(&file.path), &file.bytes, &file.sources)?.publish()
}

fn provisional_marker_path(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".best");
    partial_path(name.as_ref())
}

pub fn is_provisional(path: &Path) -> bool {
    untrusted::read_metadata_file(&provisional_marker_path(path))
        .is_ok_and(|copy| untrusted::read(path, copy.len()).is_ok_and(|bytes| bytes == copy))
}

/// Returns the temporary path used while `path` is being written.
pub(super) fn partial_path(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(PARTIAL);
    name.into()
}

/// Creates an empty file, removing any file or link of that name first.
pub(super) fn create(path: &Path) -> io::Result<fs::File> {
    remove(path).and_then(|()| fs::File::create_new(path))
}

/// Opens an existing file for appending.
pub(super) fn reopen(path: &Path) -> io::Result<fs::File> {
    let mut file = untrusted::ensure_regular_file(path).and_then(|()| fs::File::options().write(true).open(path))?;
    file.seek(SeekFrom::End(0)).map(|_| file)
}

/// Removes a file or link if it exists.
pub fn remove(path: &Path) -> io::Result<()> {
    fs::remove_file(path).or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

/// Creates a directory next to results, under a name the program chose. Rejects a symlink.
pub fn create_directory(path: &Path) -> io::Result<()> {
    if path.is_symlink() {
        return Err(io::Error::other("is a symbolic link; remove it, or use --out to choose another directory"));
    }
    fs::create_dir_all(path)
}

/// Returns whether a directory containing this entry still counts as empty. This holds for unfinished files, and for
/// those that file managers or git leave in any directory.
pub fn is_ignorable(name: &str) -> bool {
    name.ends_with(PARTIAL)
        || [".DS_Store", ".directory", ".gitignore", ".gitkeep", "Thumbs.db", "desktop.ini"].contains(&name)
}

/// Returns the names of a directory's entries, sorted because the operating system's order is unspecified.
///
/// # Errors
/// Fails if the directory cannot be read.
#[expect(clippy::disallowed_methods, reason = "here the order is made")]
pub fn sorted_entries(path: &Path) -> std::io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(path)? {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }
    names.sort();
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_is_provisional_until_edited_or_rewritten() {
        let directory = tempfile::tempdir().unwrap();
        let files = [NewFile::new(directory.path().join("a"), "best")];
        let path = &files[0].path;
        write_batch(&files).and_then(|()| mark_provisional(&files[0])).unwrap();
        let failing = [path.clone(), path.join("below")].map(|path| NewFile::new(path, ""));
        assert!(write_batch(&failing).is_err() && is_provisional(path));
        fs::write(path, "mine").unwrap();
        assert!(!is_provisional(path));
        write_batch(&files).unwrap();
        assert_eq!(sorted_entries(directory.path()).unwrap(), ["a"]);
    }
}
