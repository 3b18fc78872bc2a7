//! Sources of scenario text and data files.
//!
//! A run never accesses the file system. The text is passed in, and data files are requested through [`Source`].

pub(crate) mod dialect;
pub(crate) mod file_kind;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub use dialect::{Dialect, InDialect};
use dynamo_sim_data::files::ParseCache;
use dynamo_sim_data::text::{decode, read_file};

use super::errors::{Errors, SourceMap};
use super::policies::PolicySet;
use super::syntax::json::MAX_BYTES;

/// Supplies the text of a scenario and the data files that it references.
pub trait Source: Sync {
    /// Returns the scenario's name for messages: the file name, or `<stdin>`.
    fn name(&self) -> &str;
    /// Returns the scenario's text.
    fn text(&self) -> &str;
    /// Returns whether comments and trailing commas are allowed in the text.
    fn comments(&self) -> bool {
        allows_comments(self.name())
    }
    /// Returns the default name of the experiment, which is the file stem.
    fn stem(&self) -> &str {
        file_stem(self.name())
    }
    /// Returns a notice about anything that had to be guessed while reading the text.
    fn notice(&self) -> Option<&str> {
        None
    }
    /// Returns the policies that the scenario may refer to.
    fn policies(&self) -> PolicySet {
        PolicySet::default()
    }
    /// Returns the cache that keeps parsed data files between loads of the scenario.
    fn parsed_files(&self) -> Option<&ParseCache> {
        None
    }
    /// If the text was merged from several files, returns its source map or the errors in those files.
    fn bases(&self) -> Option<&Result<Arc<SourceMap>, Errors>> {
        None
    }
    /// Returns the rules by which the scenario is read. They are those of an earlier release if it stored the scenario.
    fn dialect(&self) -> Dialect {
        Dialect::CURRENT
    }
    /// Returns whether the text is that of a shipped example.
    fn is_example(&self) -> bool {
        false
    }
    /// Reads a data file. `name` is relative to the scenario.
    ///
    /// # Errors
    /// Returns the reason why the file cannot be read.
    fn file(&self, name: &str) -> Result<Vec<u8>, String>;
}

/// Creates the error collection for a scenario, starting with any errors from merging its bases.
pub(super) fn new_errors(source: &dyn Source) -> Errors {
    match source.bases().cloned().transpose() {
        Ok(bases) => Errors::new(source.name(), source.text()).with_bases(bases),
        Err(errors) => errors,
    }
}

/// Returns whether the extension of a file, which may be compressed, allows comments.
pub fn allows_comments(file: &str) -> bool {
    file.to_ascii_lowercase().trim_end_matches(".gz").ends_with(".jsonc")
}

pub fn file_stem(file: &str) -> &str {
    let name = file.rsplit(['/', '\\']).next().unwrap_or("");
    match name.strip_suffix(".jsonc").or_else(|| name.strip_suffix(".json")) {
        // The stem becomes the name of a directory, so it cannot be `.` or `..`.
        Some(stem) if stem.chars().any(|c| c != '.') => stem,
        None if name.starts_with(char::is_alphabetic) => name,
        _ => "scenario",
    }
}

/// An in-memory scenario with its data files.
#[derive(Clone, Debug, Default)]
pub struct Memory {
    /// The scenario's name in messages.
    pub name: String,
    /// The scenario's text.
    pub text: String,
    /// The contents of the data files, by name.
    pub files: BTreeMap<String, Vec<u8>>,
}

impl Memory {
    /// Creates a scenario without data files.
    pub fn new(name: &str, text: &str) -> Memory {
        Memory { name: name.into(), text: text.into(), files: BTreeMap::new() }
    }
}

impl Source for Memory {
    fn name(&self) -> &str {
        &self.name
    }
    fn text(&self) -> &str {
        &self.text
    }
    fn file(&self, name: &str) -> Result<Vec<u8>, String> {
        self.files.get(name).cloned().ok_or_else(|| "no such file".to_string())
    }
}

/// An edited copy of a scenario that uses the original's data files.
#[derive(Clone, Copy)]
pub struct Edited<'a> {
    /// The scenario's name in messages.
    pub name: &'a str,
    /// The edited text.
    pub text: &'a str,
    /// The original scenario.
    pub of: &'a dyn Source,
}

impl Source for Edited<'_> {
    fn name(&self) -> &str {
        self.name
    }
    fn text(&self) -> &str {
        self.text
    }
    fn file(&self, name: &str) -> Result<Vec<u8>, String> {
        self.of.file(name)
    }
    fn policies(&self) -> PolicySet {
        self.of.policies()
    }
    fn parsed_files(&self) -> Option<&ParseCache> {
        self.of.parsed_files()
    }
    fn dialect(&self) -> Dialect {
        self.of.dialect()
    }
}

/// The source used by the public API, which adds policies and a cache of parsed data files.
pub struct CachingSource {
    source: Arc<dyn Source + Send>,
    policies: PolicySet,
    cache: ParseCache,
    is_example: bool,
}

impl CachingSource {
    pub fn new(source: Arc<dyn Source + Send>, policies: PolicySet, is_example: bool) -> CachingSource {
        CachingSource { source, policies, cache: ParseCache::default(), is_example }
    }
}

impl Source for CachingSource {
    fn is_example(&self) -> bool {
        self.is_example
    }
    fn name(&self) -> &str {
        self.source.name()
    }
    fn text(&self) -> &str {
        self.source.text()
    }
    fn comments(&self) -> bool {
        self.source.comments()
    }
    fn stem(&self) -> &str {
        self.source.stem()
    }
    fn notice(&self) -> Option<&str> {
        self.source.notice()
    }
    fn policies(&self) -> PolicySet {
        self.policies.clone()
    }
    fn parsed_files(&self) -> Option<&ParseCache> {
        Some(self.source.parsed_files().unwrap_or(&self.cache))
    }
    fn bases(&self) -> Option<&Result<Arc<SourceMap>, Errors>> {
        self.source.bases()
    }
    fn dialect(&self) -> Dialect {
        self.source.dialect()
    }
    fn file(&self, name: &str) -> Result<Vec<u8>, String> {
        self.source.file(name)
    }
}

/// A scenario on disk.
#[derive(Clone, Debug)]
pub struct Disk {
    name: String,
    text: String,
    directory: PathBuf,
}

impl Disk {
    /// Reads the scenario file at `path`.
    ///
    /// # Errors
    /// Returns `path: reason`, with the operating system's error message as the reason.
    pub fn open(path: &str) -> Result<Disk, String> {
        let bytes = read_file(Path::new(path), MAX_BYTES).map_err(|error| error.in_file(path))?;
        Disk::of(path, bytes, Path::new(path).parent().unwrap_or(Path::new(".")))
    }

    /// Creates a source from bytes that were read elsewhere. Data files are looked up in `directory`.
    ///
    /// # Errors
    /// Fails if the bytes are not text or exceed the size limit.
    pub fn of(name: &str, bytes: Vec<u8>, directory: &Path) -> Result<Disk, String> {
        let text = decode(bytes, MAX_BYTES).map_err(|error| error.in_file(name))?.text;
        Ok(Disk { name: name.to_string(), text, directory: directory.to_path_buf() })
    }
}

impl Source for Disk {
    fn name(&self) -> &str {
        &self.name
    }
    fn text(&self) -> &str {
        &self.text
    }
    fn file(&self, name: &str) -> Result<Vec<u8>, String> {
        Ok(read_file(&self.directory.join(name), MAX_BYTES)?)
    }
}
