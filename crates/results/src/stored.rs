//! Opens a results directory and verifies the hashes of its manifest and files.

use std::io::Read;
use std::path::{Path, PathBuf};

use dynamo_sim_data::encoding::to_text;
use serde::Serialize;
use serde_json::Value as Json;
use xxhash_rust::xxh3::{Xxh3, xxh3_128};

use super::error::{Cause, StoredError, io_error};
use super::manifest::{FORMAT, MANIFEST, ManifestFile, is_format_1};
use super::provenance::{Build, Header, Provenance};
use super::untrusted::{self, is_file_name, read_metadata_file};
use super::{line_endings, unfinished};

/// Renders a manifest with its own hash as the last field.
///
/// # Panics
/// Panics unless `manifest` is a non-empty object.
pub fn sealed(manifest: &impl Serialize) -> String {
    let text = to_text(manifest);
    let body = text.strip_suffix(END).expect("a manifest is an object with fields");
    format!("{body}{}", hash_trailer(text.as_bytes()))
}

const END: &str = "\n}\n";

/// Returns the trailer that replaces a manifest's closing brace: the hash field and the brace.
fn hash_trailer(text: &[u8]) -> String {
    format!(",\n  \"xxh3\": \"{:032x}\"{END}", xxh3_128(text))
}

/// Returns whether a manifest matches its own hash.
fn has_valid_hash(text: &str) -> bool {
    let Some(index) = text.rfind(",\n  \"xxh3\"") else { return false };
    let (body, found) = text.split_at(index);
    hash_trailer(format!("{body}{END}").as_bytes()) == found
}

/// A results directory opened for reading. Files are verified against the manifest, so that no data from a damaged or
/// edited file is shown.
#[derive(Clone, PartialEq, Debug)]
pub struct StoredResults {
    path: PathBuf,
    /// The decoded manifest.
    pub decoded: ManifestFile,
}

impl StoredResults {
    /// Reads a manifest of any build, in the current format or an earlier one.
    ///
    /// # Errors
    /// Fails if the manifest is missing, damaged or in a newer format.
    pub fn open(path: &Path) -> Result<StoredResults, String> {
        Ok(StoredResults::read(path)?)
    }

    pub fn read(path: &Path) -> Result<StoredResults, StoredError> {
        let file = path.join(MANIFEST);
        let bytes = read_metadata_file(&file).map_err(|error| {
            unfinished::interruption_cause(path).map_or_else(|| io_error(&file)(error), |cause| cause.at(path))
        })?;
        let text = String::from_utf8(bytes).map_err(|_| Cause::ManifestHashMismatch.at(&file))?.replace("\r\n", "\n");
        // A symlink may point to any file, and the errors below would quote its contents.
        if file.is_symlink() && !has_valid_hash(&text) {
            return Err(Cause::ManifestHashMismatch.at(file));
        }
        let manifest: Json = serde_json::from_str(&text).map_err(|error| Cause::Json(error).at(&file))?;
        // A newer format may have different fields.
        if let Some(format) = manifest["format"].as_u64().filter(|format| *format > FORMAT) {
            let [program, mark] = ["program", "build"].map(|name| manifest[name].as_str().unwrap_or("unknown").into());
            return Err(Cause::UnsupportedResultsFormat { build: Build { program, mark }, format }.at(file));
        }
        if !is_format_1(&manifest) && !has_valid_hash(&text) {
            return Err(Cause::ManifestHashMismatch.at(file));
        }
        let declared = ManifestFile::parse(text.as_bytes()).map_err(|error| Cause::Json(error).at(&file))?;
        if let Some(name) = declared.files.names().find(|name| !is_file_name(name)) {
            return Err(Cause::InvalidFileName(name.into()).at(file));
        }
        Ok(StoredResults { path: path.to_path_buf(), decoded: declared })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Opens the results in a directory, if they are complete, unchanged and belong to these runs.
    pub fn of(path: &Path, runs: &Header) -> Option<StoredResults> {
        StoredResults::open_matching(path, &runs.clone().into())
    }

    /// Like [`StoredResults::of`], but also requires the data files to match.
    pub fn open_matching(path: &Path, runs: &Provenance) -> Option<StoredResults> {
        StoredResults::read(path).ok().filter(|stored| is_intact_match(runs, stored))
    }

    /// Verifies a file against its hash in the manifest.
    ///
    /// # Errors
    /// Fails if the file does not match or cannot be read.
    pub fn verify(&self, name: &str) -> Result<(), String> {
        Ok(self.verify_file(name)?)
    }

    pub fn verify_file(&self, name: &str) -> Result<(), StoredError> {
        self.original_line_ending(name).map(drop)
    }

    /// Verifies a file's hash. If only its line endings were converted, returns the original line ending.
    pub(super) fn original_line_ending(&self, name: &str) -> Result<Option<&'static str>, StoredError> {
        if !is_file_name(name) {
            return Err(Cause::InvalidFileName(name.into()).at(&self.path));
        }
        // A killed command may have replaced only some of the files.
        self.compare_with_hash(name).map_err(|error| {
            if self.path.join(unfinished::NAME).exists() { Cause::Unfinished.at(&self.path) } else { error }
        })
    }

    fn compare_with_hash(&self, name: &str) -> Result<Option<&'static str>, StoredError> {
        let path = self.path.join(name);
        // Hash in chunks, since a shard's journal may be larger than memory.
        let mut file = untrusted::reader(&path).map_err(io_error(&path))?;
        let mut hash = Xxh3::new();
        let mut buffer = vec![0; 1 << 16];
        loop {
            match file.read(&mut buffer).map_err(io_error(&path))? {
                0 => break,
                length => hash.update(&buffer[..length]),
            }
        }
        match self.decoded.files.get(name) {
            Some(expected) if *expected == format!("{:032x}", hash.digest128()) => Ok(None),
            expected => expected
                .and_then(|hash| line_endings::detect_original(&path, hash))
                .map(Some)
                .ok_or_else(|| Cause::HashMismatch.at(path)),
        }
    }
}

fn is_intact_match(runs: &Provenance, stored: &StoredResults) -> bool {
    let manifest = &stored.decoded;
    manifest.describe_mismatch(runs).is_none()
        && runs.recorded.iter().all(|name| manifest.recorded.contains(name))
        && manifest.files.names().all(|name| stored.verify_file(name).is_ok())
}
