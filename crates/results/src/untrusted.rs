//! The only module that opens stored files. A results directory may come from anyone, and may contain links, pipes, and
//! file names that are paths.
//!
//! A link is followed only to a file whose hash the caller checks before parsing it. That keeps results readable in
//! git-annex or DVC, which store every file as a link.

use std::fs::{self, File};
use std::io::{self, Read, Seek, Take};
use std::path::{Component, Path};

/// The suffix of incomplete files, for which no manifest has a hash.
pub(crate) const PARTIAL: &str = ".partial";

/// The content of a result file.
pub trait FileReader: Read + Seek {}

impl<T: Read + Seek> FileReader for T {}

/// Returns whether `name`, joined to a directory, is a direct entry of that directory.
pub(crate) fn is_file_name(name: &str) -> bool {
    let mut parts = Path::new(name).components();
    !name.contains(['/', '\\', '\0']) && matches!((parts.next(), parts.next()), (Some(Component::Normal(_)), None))
}

/// Strips any directories from a stored experiment name, because it becomes part of file names.
pub fn experiment_name(stored: &str) -> &str {
    stored.rsplit(['/', '\\']).next().filter(|last| is_file_name(last)).unwrap_or("scenario")
}

/// Returns whether `file` is inside `directory` after resolving symlinks.
pub fn is_inside(file: &Path, directory: &Path) -> bool {
    matches!((file.canonicalize(), directory.canonicalize()), (Ok(file), Ok(directory)) if file.starts_with(&directory))
}

/// Rejects anything but a regular file: a pipe would block forever, and a device might never end.
pub(super) fn ensure_regular_file(path: &Path) -> io::Result<()> {
    if path.to_string_lossy().ends_with(PARTIAL) && path.is_symlink() {
        return Err(io::Error::other("is a symbolic link; replace it with the file itself"));
    }
    if fs::metadata(path)?.is_file() { Ok(()) } else { Err(io::Error::other("is not a regular file")) }
}

/// Opens a file that may still grow.
pub(super) fn open(path: &Path) -> io::Result<File> {
    ensure_regular_file(path).and_then(|()| File::open(path))
}

/// Opens a finished file. Reading stops at the reported length, since some `/proc` files report 0 and never end.
pub(super) fn reader(path: &Path) -> io::Result<Take<File>> {
    let file = open(path)?;
    let length = file.metadata()?.len();
    Ok(file.take(length))
}

/// Reads a finished file of at most `limit` bytes.
pub fn read(path: &Path, limit: usize) -> io::Result<Vec<u8>> {
    let mut file = reader(path)?;
    let mut bytes = Vec::new();
    if file.limit() > limit as u64 {
        return Err(io::Error::other(format!("exceeds the size limit of {} MiB", limit >> 20)));
    }
    file.read_to_end(&mut bytes).map(|_| bytes)
}

/// Reads a file that describes a directory, such as its manifest.
pub fn read_metadata_file(path: &Path) -> io::Result<Vec<u8>> {
    // The manifest of a million runs has about 60 MB.
    read(path, 256 << 20)
}
