//! The only module that writes files. Each write is atomic, and never follows an existing symbolic link.

use std::io::{self, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::{fmt, fs};

pub use dynamo_sim_data::json_text::pretty;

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
pub(crate) fn output_error(path: &Path) -> impl Fn(io::Error) -> OutputError {
    move |error| OutputError { path: path.into(), reason: error.to_string() }
}

/// Writes a file whose name the program chose. Unlike [`write_new`], this also replaces a pipe or device.
pub(crate) fn replace(path: &Path, bytes: &[u8]) -> Result<(), OutputError> {
    publish(&partial_path(path), path, stage(path, bytes))
}

/// A file waiting to be written.
pub(crate) struct NewFile {
    pub path: PathBuf,
    pub bytes: Vec<u8>,
}

/// Writes a group of files. None gets its final name until all are on disk. If the disk fills up, the next attempt
/// therefore finds no existing file that it would refuse to overwrite.
pub(crate) fn write_batch(files: &[NewFile]) -> Result<(), OutputError> {
    let (streams, files): (Vec<_>, Vec<_>) = files.iter().partition(|file| is_stream(&file.path));
    let staged: Result<Vec<_>, _> =
        files.iter().map(|file| stage(&file.path, &file.bytes).map_err(output_error(&file.path))).collect();
    let staged = staged.inspect_err(|_| files.iter().for_each(|file| drop(remove(&partial_path(&file.path)))))?;
    files
        .iter()
        .zip(staged)
        .try_for_each(|(file, staged)| publish(&partial_path(&file.path), &file.path, Ok(staged)))?;
    files.iter().try_for_each(|file| remove(&provisional_marker_path(&file.path)).map_err(output_error(&file.path)))?;
    streams.iter().try_for_each(|stream| write_new(&stream.path, &stream.bytes))
}

/// Marks a file as the best result so far of an interrupted search. The mark is a copy named `FILE.best.partial`. The
/// next write of the file removes the mark, and an edit invalidates it because the two then differ.
pub(crate) fn mark_provisional(file: &NewFile) -> Result<(), OutputError> {
    if is_stream(&file.path) { Ok(()) } else { replace(&provisional_marker_path(&file.path), &file.bytes) }
}

fn provisional_marker_path(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".best");
    partial_path(name.as_ref())
}

pub(crate) fn is_provisional(path: &Path) -> bool {
    untrusted::read_metadata_file(&provisional_marker_path(path))
        .is_ok_and(|copy| untrusted::read(path, copy.len()).is_ok_and(|bytes| bytes == copy))
}

/// Returns the temporary path used while `path` is being written.
fn partial_path(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(PARTIAL);
    name.into()
}

fn stage(path: &Path, bytes: &[u8]) -> io::Result<fs::File> {
    create(&partial_path(path)).and_then(|mut file| file.write_all(bytes).map(|()| file))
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
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    fs::remove_file(path).or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

/// Creates a directory next to results, under a name the program chose. Rejects a symlink.
pub(crate) fn create_directory(path: &Path) -> io::Result<()> {
    if path.is_symlink() {
        return Err(io::Error::other("is a symbolic link; remove it, or use --out to choose another directory"));
    }
    fs::create_dir_all(path)
}

/// Syncs a written file and renames it to its final name. If writing failed, removes the partial file.
pub(super) fn publish(partial: &Path, path: &Path, written: std::io::Result<fs::File>) -> Result<(), OutputError> {
    let published = written.and_then(|file| file.sync_all()).and_then(|()| fs::rename(partial, path));
    published.map_err(|error| {
        // Ignore a failure to remove the file, since the first error is the useful one.
        let _ = fs::remove_file(partial);
        OutputError { path: path.to_path_buf(), reason: error.to_string() }
    })
}

/// Returns whether a directory containing this entry still counts as empty. This holds for unfinished files, and for
/// those that file managers or git leave in any directory.
pub(crate) fn is_ignorable(name: &str) -> bool {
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
        let files = [NewFile { path: directory.path().join("a"), bytes: b"best".into() }];
        let path = &files[0].path;
        write_batch(&files).and_then(|()| mark_provisional(&files[0])).unwrap();
        let failing = [path.clone(), path.join("below")].map(|path| NewFile { path, bytes: Vec::new() });
        assert!(write_batch(&failing).is_err() && is_provisional(path));
        fs::write(path, "mine").unwrap();
        assert!(!is_provisional(path));
        write_batch(&files).unwrap();
        assert_eq!(sorted_entries(directory.path()).unwrap(), ["a"]);
    }
}
