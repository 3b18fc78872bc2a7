//! Uniform read access to result files, whether in memory or in a directory.

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::error::{Cause, StoredError, io_error};
use super::line_endings;
use super::run_dir::{MANIFEST, StoredResults};
use super::untrusted::{self, FileReader};

/// The files of a run or a sweep. Files from a directory are verified against the hashes in its manifest.
#[derive(Clone, PartialEq, Debug)]
pub enum Store {
    Memory(Arc<BTreeMap<String, Vec<u8>>>),
    Directory(Box<StoredResults>),
}

impl Store {
    pub fn open(path: &Path) -> Result<Store, StoredError> {
        Ok(Store::Directory(Box::new(StoredResults::read(path)?)))
    }

    pub fn path(&self) -> Option<&Path> {
        match self {
            Store::Memory(_) => None,
            Store::Directory(stored) => Some(stored.path()),
        }
    }

    /// Returns the path to show for a file in error messages.
    pub fn file_path(&self, name: &str) -> PathBuf {
        self.path().unwrap_or(Path::new("")).join(name)
    }

    pub fn contains(&self, name: &str) -> bool {
        match self {
            Store::Memory(files) => files.contains_key(name),
            Store::Directory(stored) => stored.decoded.files.get(name).is_some() && self.file_path(name).exists(),
        }
    }

    pub fn reader(&self, name: &str) -> Result<Box<dyn FileReader + '_>, StoredError> {
        let path = self.file_path(name);
        Ok(match self {
            Store::Memory(files) => Box::new(io::Cursor::new(files.get(name).ok_or_else(|| Cause::Missing.at(path))?)),
            Store::Directory(stored) => {
                let original_end = if name == MANIFEST { None } else { stored.original_line_ending(name)? };
                let file = untrusted::reader(&path).map_err(io_error(&path))?;
                let Some(end) = original_end else { return Ok(Box::new(file)) };
                Box::new(io::Cursor::new(line_endings::convert(
                    &io::read_to_string(file).map_err(io_error(&path))?,
                    end,
                )))
            }
        })
    }

    pub fn read_bytes(&self, name: &str) -> Result<Vec<u8>, StoredError> {
        let mut bytes = Vec::new();
        self.reader(name)?.read_to_end(&mut bytes).map_err(io_error(&self.file_path(name)))?;
        Ok(bytes)
    }

    pub(crate) fn read_text(&self, name: &str) -> Result<String, StoredError> {
        io::read_to_string(self.reader(name)?).map_err(io_error(&self.file_path(name)))
    }

    /// Reads a JSON file with `parse`.
    pub fn read_with<T>(&self, name: &str, parse: fn(&[u8]) -> serde_json::Result<T>) -> Result<T, StoredError> {
        parse(&self.read_bytes(name)?).map_err(|error| Cause::Json(error).at(self.file_path(name)))
    }
}
