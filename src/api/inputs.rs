//! Prevents a command from overwriting its input files, a scenario, or finished results.

use std::path::{Path, PathBuf};

use super::stored_source::hash_of;
use super::{Error, Scenario};
use crate::results::folders::names::FILES_OF_RESULTS;
use crate::results::folders::replacement::is_file_of_results;
use crate::results::provenance::DataHashes;
use crate::results::untrusted;
use crate::scenario::Loaded;

/// Fails if writing `output` would destroy one of the `inputs`, or finished results.
pub(crate) fn protect_files(output: &Path, inputs: &[impl AsRef<Path>]) -> Result<(), Error> {
    if output.is_file() && is_file_of_results(output) {
        return Err(refusal(output, "is a file of finished results"));
    }
    protect_inputs(output, inputs)
}

/// Fails if `output` holds a scenario. Results do not record their scenario's path, so only the content can identify
/// it.
#[cfg(feature = "cli")]
pub(crate) fn protect_scenarios(output: &Path) -> Result<(), Error> {
    if crate::scenario::file_kind::looks_like_scenario(output) {
        return Err(refusal(output, "looks like a scenario"));
    }
    Ok(())
}

fn protect_inputs(output: &Path, inputs: &[impl AsRef<Path>]) -> Result<(), Error> {
    // A terminal or a pipe may be both input and output.
    if output.is_file() && inputs.iter().any(|input| is_same_path(input.as_ref(), output)) {
        return Err(refusal(output, "is an input of this command"));
    }
    Ok(())
}

fn refusal(output: &Path, reason: &str) -> Error {
    Error::about(&output.to_string_lossy())(format!("{reason}; choose another place for the output"))
}

pub(crate) fn is_same_path(path: &Path, other: &Path) -> bool {
    matches!((path.canonicalize(), other.canonicalize()), (Ok(path), Ok(other)) if path == other)
}

/// Fails if `output` has the name or the content of a data file. This is for scenarios whose folder is unknown, such as
/// those of stored results.
fn protect_data_files(output: &Path, data: &DataHashes) -> Result<(), Error> {
    if data.is_empty() || !output.is_file() {
        return Ok(());
    }
    let output_hash = untrusted::read(output, Scenario::MAX_BYTES).ok().and_then(|bytes| hash_of(&bytes));
    for (name, hash) in data {
        if Path::new(name).file_name() == output.file_name() || Some(hash) == output_hash.as_ref() {
            return Err(refusal(output, "looks like a data file of the scenario"));
        }
    }
    Ok(())
}

#[cfg(feature = "cli")]
impl super::Results {
    /// Fails if writing `output` could destroy a data file of the stored scenario.
    pub(crate) fn protect_data_from(&self, output: &Path) -> Result<(), Error> {
        protect_data_files(output, &self.manifest.data.clone().flatten().unwrap_or_default())
    }
}

impl Scenario {
    /// Fails if writing `output` would destroy this scenario, a file that it needs, or finished results.
    pub(crate) fn protect_from(&self, output: &Path) -> Result<(), Error> {
        self.protect_from_rewrite(output)?;
        protect_inputs(output, self.file.as_slice())
    }

    /// Like [`Scenario::check_output`], but for a derived scenario, which may replace the scenario's own file.
    pub(crate) fn protect_from_rewrite(&self, output: &Path) -> Result<(), Error> {
        if !output.is_file() {
            return Ok(());
        }
        let (loaded, _) = self.loaded()?;
        protect_files(output, &self.needed_files(&loaded))?;
        if self.file.is_none() {
            let hashes = loaded.files.hashes.iter().map(|(name, hash)| (name.clone(), format!("{hash:032x}")));
            protect_data_files(output, &hashes.collect())?;
        }
        Ok(())
    }

    /// Fails if results in `directory` could overwrite this scenario or a file that it needs.
    pub(super) fn protect_from_results(&self, directory: &Path, loaded: &Loaded) -> Result<(), Error> {
        let mut inputs = self.needed_files(loaded);
        if let Some(file) = &self.file {
            // A stored scenario may be run into its own result directory, since it is written back unchanged.
            let is_written_back =
                file.ends_with("scenario.json") && std::fs::read(file).is_ok_and(|text| text == loaded.text.as_bytes());
            if !is_written_back {
                inputs.push(file.clone());
            }
        }
        for name in FILES_OF_RESULTS {
            protect_inputs(&directory.join(name), &inputs)?;
        }
        Ok(())
    }

    /// Returns the paths of the base scenarios and the data files.
    fn needed_files(&self, loaded: &Loaded) -> Vec<PathBuf> {
        let mut files = Vec::new();
        if let Some(Ok(bases)) = self.source.bases() {
            files.extend(bases.names().skip(1).map(PathBuf::from));
        }
        if let Some(file) = &self.file {
            files.extend(loaded.files.hashes.keys().map(|name| file.with_file_name(name)));
        }
        files
    }
}
