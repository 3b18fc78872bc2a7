//! The files of a derived scenario, such as a counterexample, which must still find the original's data files.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use dynamo_sim_results::data_copies;
use dynamo_sim_results::files::NewFile;
use dynamo_sim_scenario::generate::with_files_renamed;

use crate::api::Scenario;
use crate::api::files::input_file::data_file_hash;

impl Scenario {
    /// Returns the files to write for the scenario `json` at `path`, starting with the scenario itself. The new
    /// scenario refers to this scenario's data files. Data files of stored results are not at their original paths, so
    /// they are copied beside it.
    pub(in crate::api) fn derived_files(&self, path: &Path, json: &str) -> Vec<NewFile> {
        let source_dir = absolute_parent(Path::new(self.loader().name()))
            .filter(|source_dir| Some(source_dir) != absolute_parent(path).as_ref());
        let mut copies = BTreeMap::new();
        let json = with_files_renamed(json, |file| {
            if self.stored_runs.is_none() {
                return source_dir
                    .as_ref()
                    .map_or(file.into(), |source_dir| source_dir.join(file).to_string_lossy().into());
            }
            // If there is no such data file, leave the value alone: it may be a policy's parameter that is also called
            // `file`.
            let Ok(bytes) = self.loader().file(file) else { return file.into() };
            let name = data_copies::copy_name(file, &data_file_hash(&bytes).unwrap_or_default());
            copies.insert(path.with_file_name(&name), bytes);
            name
        });
        let copies = copies.into_iter().map(|(path, bytes)| NewFile::new(path, bytes));
        [self.copy_to(path, json)].into_iter().chain(copies).collect()
    }

    /// Returns a file that repeats parts of this scenario, such as its addresses. It is no more readable than the
    /// scenario's file and its bases.
    pub(in crate::api) fn copy_to(&self, path: impl Into<PathBuf>, text: impl Into<Vec<u8>>) -> NewFile {
        let mut sources = Vec::from_iter(self.file.clone());
        if let Some(Ok(bases)) = self.loader().bases() {
            sources.extend(bases.file_names().skip(1).map(PathBuf::from));
        }
        NewFile { sources, ..NewFile::new(path, text) }
    }

    /// Writes a file like those of [`Scenario::copy_to`].
    #[cfg(feature = "cli")]
    pub(crate) fn write_copy(&self, path: &Path, text: String) -> Result<(), crate::api::Error> {
        Ok(dynamo_sim_results::files::write_batch(&[self.copy_to(path, text)])?)
    }
}

fn absolute_parent(file: &Path) -> Option<PathBuf> {
    Some(std::path::absolute(file).ok()?.parent()?.into())
}
