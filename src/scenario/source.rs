//! Where a scenario's text and the files it names come from.
//!
//! A run never reads a file: the text is handed in, and files that it names are asked for here.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

pub(crate) use dynamo_sim_data::files::cache::ParseCache;

use super::errors::{Bases, Errors};
use super::json::MAX_BYTES;
use super::policies::Policies;
use super::text::{DecodedText, decode, read_file};

/// Supplies the text of a scenario and the data files that the scenario names.
pub trait Source: Sync {
    /// The name of the scenario in messages: the file's name, or `<stdin>`.
    fn name(&self) -> &str;
    /// The scenario's text.
    fn text(&self) -> &str;
    /// Whether comments and trailing commas are allowed in the scenario's text.
    fn comments(&self) -> bool {
        self.name().to_ascii_lowercase().ends_with(".jsonc")
    }
    /// The default name of the experiment, which is the file's stem.
    fn stem(&self) -> &str {
        stem_of(self.name())
    }
    /// A notice about anything that had to be guessed in reading the text.
    fn notice(&self) -> Option<&str> {
        None
    }
    /// The policies that the scenario may name.
    fn policies(&self) -> Policies {
        Policies::default()
    }
    /// Where parsed data files are kept from one load of the scenario to the next.
    #[doc(hidden)]
    fn parsed_files(&self) -> Option<&ParseCache> {
        None
    }
    /// If the text was merged from several files: where its values were written, or what is wrong with those files.
    #[doc(hidden)]
    fn bases(&self) -> Option<&Result<Arc<Bases>, Errors>> {
        None
    }
    /// Whether it is of results before version 0.11. There a short form in an override or an axis replaces the whole
    /// object, and a sweep skips a local level of writes that has no `write_coordinator`.
    #[doc(hidden)]
    fn is_before_0_11(&self) -> bool {
        false
    }
    /// Whether it is of results of version 0.11, where the axes of any file took short forms as those of version 2 do.
    #[doc(hidden)]
    fn is_of_0_11(&self) -> bool {
        false
    }
    /// Whether it is of results before version 0.14, where `on` reset the settings of a mechanism.
    #[doc(hidden)]
    fn is_before_0_14(&self) -> bool {
        false
    }
    /// The content of a data file. `name` is relative to the scenario.
    ///
    /// # Errors
    /// The reason why the file cannot be read.
    fn file(&self, name: &str) -> Result<Vec<u8>, String>;
}

/// The collection for the errors of a scenario, which begins with those of its bases.
pub(super) fn errors_of(source: &dyn Source) -> Errors {
    match source.bases().cloned().transpose() {
        Ok(bases) => Errors::new(source.name(), source.text()).with_bases(bases),
        Err(errors) => errors,
    }
}

pub(crate) fn stem_of(file: &str) -> &str {
    let name = file.rsplit(['/', '\\']).next().unwrap_or("");
    match name.strip_suffix(".jsonc").or_else(|| name.strip_suffix(".json")) {
        // The stem becomes the name of a directory, so it cannot be `.` or `..`.
        Some(stem) if stem.chars().any(|c| c != '.') => stem,
        None if name.starts_with(char::is_alphabetic) => name,
        _ => "scenario",
    }
}

/// A scenario in memory, with the files it names.
#[derive(Clone, Debug, Default)]
pub struct Memory {
    /// The scenario's name in messages.
    pub name: String,
    /// Its text.
    pub text: String,
    /// Files by name.
    pub files: BTreeMap<String, Vec<u8>>,
}

impl Memory {
    /// A scenario that names no files.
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

/// An edited text of a scenario, which uses the data files of the original.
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
    fn policies(&self) -> Policies {
        self.of.policies()
    }
    fn parsed_files(&self) -> Option<&ParseCache> {
        self.of.parsed_files()
    }
    fn is_before_0_11(&self) -> bool {
        self.of.is_before_0_11()
    }
    fn is_of_0_11(&self) -> bool {
        self.of.is_of_0_11()
    }
    fn is_before_0_14(&self) -> bool {
        self.of.is_before_0_14()
    }
}

/// A source as the public API holds it: with its policies, and a cache of its parsed data files.
pub(crate) struct CachingSource(Arc<dyn Source + Send>, Policies, Option<ParseCache>);

impl CachingSource {
    pub fn new(policies: Policies, source: Arc<dyn Source + Send>) -> CachingSource {
        CachingSource(source, policies, Some(ParseCache::default()))
    }

    /// Wraps a source without a cache of parsed files, so that each distribution built from it owns its samples.
    pub fn without_sharing(source: Arc<dyn Source + Send>) -> CachingSource {
        let policies = source.policies();
        CachingSource(source, policies, None)
    }
}

impl Source for CachingSource {
    fn name(&self) -> &str {
        self.0.name()
    }
    fn text(&self) -> &str {
        self.0.text()
    }
    fn comments(&self) -> bool {
        self.0.comments()
    }
    fn stem(&self) -> &str {
        self.0.stem()
    }
    fn notice(&self) -> Option<&str> {
        self.0.notice()
    }
    fn policies(&self) -> Policies {
        self.1.clone()
    }
    fn parsed_files(&self) -> Option<&ParseCache> {
        self.2.as_ref().map(|cache| self.0.parsed_files().unwrap_or(cache))
    }
    fn bases(&self) -> Option<&Result<Arc<Bases>, Errors>> {
        self.0.bases()
    }
    fn is_before_0_11(&self) -> bool {
        self.0.is_before_0_11()
    }
    fn is_of_0_11(&self) -> bool {
        self.0.is_of_0_11()
    }
    fn is_before_0_14(&self) -> bool {
        self.0.is_before_0_14()
    }
    fn file(&self, name: &str) -> Result<Vec<u8>, String> {
        self.0.file(name)
    }
}

/// A scenario on disk.
#[derive(Clone, Debug)]
pub struct Disk {
    name: String,
    text: DecodedText,
    directory: PathBuf,
}

impl Disk {
    /// Reads a scenario.
    ///
    /// # Errors
    /// `path: reason`, in the words of the operating system.
    pub fn open(path: &str) -> Result<Disk, String> {
        let bytes = read_file(Path::new(path), MAX_BYTES).map_err(|error| error.in_file(path))?;
        Disk::of(path, bytes, Path::new(path).parent().unwrap_or(Path::new(".")))
    }

    /// A scenario whose text was read elsewhere; the files that it names are looked for in `directory`.
    ///
    /// # Errors
    /// The bytes are not text, or too many.
    pub fn of(name: &str, bytes: Vec<u8>, directory: &Path) -> Result<Disk, String> {
        let text = decode(bytes, MAX_BYTES).map_err(|error| error.in_file(name))?;
        Ok(Disk { name: name.to_string(), text, directory: directory.to_path_buf() })
    }
}

impl Source for Disk {
    fn name(&self) -> &str {
        &self.name
    }
    fn text(&self) -> &str {
        &self.text.text
    }
    fn notice(&self) -> Option<&str> {
        self.text.notice.as_deref()
    }
    fn file(&self, name: &str) -> Result<Vec<u8>, String> {
        Ok(read_file(&self.directory.join(name), MAX_BYTES)?)
    }
}
