//! Reads a directory of results back, and verifies its manifest and its files by their hashes.

use std::io::Read;
use std::path::{Path, PathBuf};

use serde_json::Value as Json;
use xxhash_rust::xxh3::{Xxh3, xxh3_128};

use super::error::{Cause, StoredError, system};
use super::files::pretty;
use super::manifest::{FORMAT, MANIFEST, ManifestFile, is_of_format_1};
use super::provenance::{Build, Header, Provenance};
use super::untrusted::{self, is_file_name, read_description};
use super::{line_ends, unfinished};
use crate::encoding::Encoded;

/// The text of a manifest with the hash of itself as its last field.
///
/// # Panics
/// If it is no object, or an empty one.
pub fn sealed(manifest: &Json) -> String {
    let text = pretty(manifest);
    let open = text.strip_suffix(END).expect("a manifest is an object with fields");
    format!("{open}{}", seal(text.as_bytes()))
}

const END: &str = "\n}\n";

/// The ending that replaces the closing brace of a manifest: the hash field, and the brace.
fn seal(text: &[u8]) -> String {
    format!(",\n  \"xxh3\": \"{:032x}\"{END}", xxh3_128(text))
}

/// Whether a manifest matches its own hash.
fn is_sealed(text: &str) -> bool {
    let Some(at) = text.rfind(",\n  \"xxh3\"") else { return false };
    let (open, found) = text.split_at(at);
    seal(format!("{open}{END}").as_bytes()) == found
}

/// A directory of results that is read back. Its manifest says what was written there, so that a file which was damaged
/// or edited since is refused and no number of it is shown.
#[derive(Clone, PartialEq, Debug)]
pub struct StoredResults {
    path: PathBuf,
    /// What the manifest says.
    pub manifest: Json,
    /// The manifest, decoded into its type.
    pub(crate) declared: ManifestFile,
}

impl StoredResults {
    /// Reads a manifest of any build, in the current format or an earlier one.
    ///
    /// # Errors
    /// It is missing, damaged, or in a later format.
    pub fn open(path: &Path) -> Result<StoredResults, String> {
        Ok(StoredResults::read(path)?)
    }

    pub(crate) fn read(path: &Path) -> Result<StoredResults, StoredError> {
        let file = path.join(MANIFEST);
        let bytes = read_description(&file).map_err(|error| {
            unfinished::stopped_in(path).map_or_else(|| system(&file)(error), |cause| cause.at(path))
        })?;
        let text = String::from_utf8(bytes).map_err(|_| Cause::Unsealed.at(&file))?.replace("\r\n", "\n");
        // A link may lead to any file, and the errors below quote from it.
        if file.is_symlink() && !is_sealed(&text) {
            return Err(Cause::Unsealed.at(file));
        }
        let manifest: Json = serde_json::from_str(&text).map_err(|error| Cause::Json(error).at(&file))?;
        // A later format may have other fields.
        if let Some(format) = manifest["format"].as_u64().filter(|format| *format > FORMAT) {
            let [program, mark] = ["program", "build"].map(|name| manifest[name].as_str().unwrap_or("unknown").into());
            return Err(Cause::LaterResults { build: Build { program, mark }, format }.at(file));
        }
        if !is_of_format_1(&manifest) && !is_sealed(&text) {
            return Err(Cause::Unsealed.at(file));
        }
        let declared = ManifestFile::decode(&manifest).map_err(|mismatch| Cause::Mismatch(mismatch).at(&file))?;
        if let Some(name) = declared.files.names().find(|name| !is_file_name(name)) {
            return Err(Cause::NoFileName(name.into()).at(file));
        }
        Ok(StoredResults { path: path.to_path_buf(), manifest, declared })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Opens the results in a directory, if they are complete, unchanged and belong to these runs.
    pub fn of(path: &Path, runs: &Header) -> Option<StoredResults> {
        StoredResults::of_runs(path, &runs.clone().into())
    }

    /// The complete, unchanged results of these runs in a directory, if the data files match too.
    pub(crate) fn of_runs(path: &Path, runs: &Provenance) -> Option<StoredResults> {
        StoredResults::read(path).ok().filter(|written| is_intact_result_of(runs, written))
    }

    /// Makes sure that a file is the one that was written.
    ///
    /// # Errors
    /// It is not, or it cannot be read.
    pub fn verify(&self, name: &str) -> Result<(), String> {
        Ok(self.check(name)?)
    }

    pub(crate) fn check(&self, name: &str) -> Result<(), StoredError> {
        self.original_line_end(name).map(drop)
    }

    /// Verifies a file's hash. If only its line ends were converted, returns the original line end.
    pub(super) fn original_line_end(&self, name: &str) -> Result<Option<&'static str>, StoredError> {
        if !is_file_name(name) {
            return Err(Cause::NoFileName(name.into()).at(&self.path));
        }
        let path = self.path.join(name);
        // Piece by piece: the journal of a shard may be larger than memory.
        let mut file = untrusted::reader(&path).map_err(system(&path))?;
        let mut hash = Xxh3::new();
        let mut piece = vec![0; 1 << 16];
        loop {
            match file.read(&mut piece).map_err(system(&path))? {
                0 => break,
                length => hash.update(&piece[..length]),
            }
        }
        match self.declared.files.get(name) {
            Some(wanted) if *wanted == format!("{:032x}", hash.digest128()) => Ok(None),
            wanted => {
                wanted.and_then(|hash| line_ends::original(&path, hash)).map(Some).ok_or_else(|| Cause::Edited.at(path))
            }
        }
    }
}

fn is_intact_result_of(runs: &Provenance, written: &StoredResults) -> bool {
    let manifest = &written.declared;
    manifest.other_runs(runs).is_none()
        && runs.recorded.iter().all(|name| manifest.recorded.contains(name))
        && manifest.files.names().all(|name| written.check(name).is_ok())
}
