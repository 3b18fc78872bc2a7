//! Prevents a command from overwriting its input files, a scenario, or finished results.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use super::input_file::data_file_hash;
use crate::api::{Error, Scenario};
use crate::results::folders::names::RESULT_FILES;
use crate::results::folders::replacement::is_result_file;
use crate::results::provenance::DataHashes;
use crate::results::untrusted;
use crate::scenario::Loaded;
use crate::view::figures::data_export::LEADING_COLUMNS;

/// Fails if writing `output` would destroy one of the `inputs`, or finished results.
pub(crate) fn check_overwrite(output: &Path, inputs: &[impl AsRef<Path>]) -> Result<(), Error> {
    if output.is_file() && is_result_file(output) {
        return Err(overwrite_error(output, "belongs to existing results"));
    }
    check_not_input(output, inputs)
}

/// Fails if `output` holds another kind of file than `bytes`. Such a file is probably the user's, and not the output of
/// an earlier command.
pub(crate) fn check_same_kind(output: &Path, bytes: &[u8]) -> Result<(), Error> {
    const MAX_SIGNATURE_BYTES: u64 = 65_536;
    if !output.is_file() {
        return Ok(());
    }
    let mut existing = Vec::new();
    let read = File::open(output).and_then(|file| file.take(MAX_SIGNATURE_BYTES).read_to_end(&mut existing));
    if read.is_ok() && (existing.is_empty() || signature(&existing).eq_ignore_ascii_case(signature(bytes))) {
        return Ok(());
    }
    let message = "is another kind of file; choose a different output path, or use --force to overwrite it";
    Err(Error::for_file(&output.to_string_lossy())(message))
}

/// Returns the start of a file, as far as it identifies the kind: the header of a CSV table, and otherwise the first
/// word, such as `<svg`, `%PDF` or `sequenceDiagram`.
fn signature(bytes: &[u8]) -> &[u8] {
    let line = bytes.split(|&byte| byte == b'\n').next().unwrap_or_default().trim_ascii();
    let is_in_word = |byte: &u8| byte.is_ascii_alphabetic();
    // The other columns of a figure's data or of a table depend on the sweep's axes and on the metrics.
    let figure_columns = LEADING_COLUMNS.join(",");
    if line.starts_with(figure_columns.as_bytes()) {
        return &line[..figure_columns.len()];
    }
    if line.starts_with(b"setting,") && line.ends_with(b".high") {
        return b"setting,";
    }
    if line.contains(&b',') && line.first().is_some_and(|byte| is_in_word(byte) || *byte == b'"') {
        return line;
    }
    if line.starts_with(b"|") {
        return b"|";
    }
    let punctuation = line.iter().take_while(|byte| !is_in_word(byte)).count();
    &line[..punctuation + line[punctuation..].iter().take_while(|byte| is_in_word(byte)).count()]
}

fn check_not_input(output: &Path, inputs: &[impl AsRef<Path>]) -> Result<(), Error> {
    // A terminal or a pipe may be both input and output.
    if output.is_file() && inputs.iter().any(|input| is_same_path(input.as_ref(), output)) {
        return Err(overwrite_error(output, "is an input to this command"));
    }
    Ok(())
}

fn overwrite_error(output: &Path, reason: &str) -> Error {
    Error::for_file(&output.to_string_lossy())(format!("{reason}; choose a different output path"))
}

pub(crate) fn is_same_path(path: &Path, other: &Path) -> bool {
    matches!((path.canonicalize(), other.canonicalize()), (Ok(path), Ok(other)) if path == other)
}

/// Fails if `output` has the name or the content of a data file. This is for scenarios whose folder is unknown, such as
/// those of stored results.
fn check_not_data_file(output: &Path, data: &DataHashes) -> Result<(), Error> {
    if data.is_empty() || !output.is_file() {
        return Ok(());
    }
    let output_hash = untrusted::read(output, Scenario::MAX_BYTES).ok().and_then(|bytes| data_file_hash(&bytes));
    for (name, hash) in data {
        if Path::new(name).file_name() == output.file_name() || Some(hash) == output_hash.as_ref() {
            return Err(overwrite_error(output, "looks like one of the scenario's data files"));
        }
    }
    Ok(())
}

impl crate::api::Results {
    /// Fails if writing `output` could destroy a data file of the stored scenario.
    pub(crate) fn check_output(&self, output: &Path) -> Result<(), Error> {
        check_not_data_file(output, &self.manifest.data.clone().flatten().unwrap_or_default())
    }
}

impl Scenario {
    /// Fails if writing `output` would destroy this scenario, a file that it needs, or finished results.
    pub(crate) fn check_output(&self, output: &Path) -> Result<(), Error> {
        self.check_derived_output(output)?;
        check_not_input(output, self.file.as_slice())
    }

    /// Like [`Scenario::check_output`], but allows overwriting the scenario's own file. Used when the output is a
    /// scenario generated from this one, such as a fitted or shrunk version.
    pub(crate) fn check_derived_output(&self, output: &Path) -> Result<(), Error> {
        if !output.is_file() {
            return Ok(());
        }
        let (loaded, _) = self.load_validated()?;
        check_overwrite(output, &self.dependency_paths(&loaded))?;
        if self.file.is_none() {
            let hashes = loaded.files.hashes.iter().map(|(name, hash)| (name.clone(), format!("{hash:032x}")));
            check_not_data_file(output, &hashes.collect())?;
        }
        Ok(())
    }

    /// Fails if results in `directory` could overwrite this scenario or a file that it needs.
    pub(in crate::api) fn check_output_directory(&self, directory: &Path, loaded: &Loaded) -> Result<(), Error> {
        let mut inputs = self.dependency_paths(loaded);
        if let Some(file) = &self.file {
            // A stored scenario may be run into its own result directory, since it is written back unchanged.
            let is_written_back =
                file.ends_with("scenario.json") && std::fs::read(file).is_ok_and(|text| text == loaded.text.as_bytes());
            if !is_written_back {
                inputs.push(file.clone());
            }
        }
        for name in RESULT_FILES {
            check_not_input(&directory.join(name), &inputs)?;
        }
        Ok(())
    }

    /// Returns the paths of the base scenarios and the data files.
    fn dependency_paths(&self, loaded: &Loaded) -> Vec<PathBuf> {
        let mut files = Vec::new();
        if let Some(Ok(bases)) = self.source.bases() {
            files.extend(bases.file_names().skip(1).map(PathBuf::from));
        }
        if let Some(file) = &self.file {
            files.extend(loaded.files.hashes.keys().map(|name| file.with_file_name(name)));
        }
        files
    }
}
