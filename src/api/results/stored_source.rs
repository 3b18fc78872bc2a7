//! Supplies the scenario and data files of stored results. A stored scenario may name any path on the reader's machine,
//! so a file is used only if it has the stored hash or, where no hash was stored, lies inside the result directory.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use dynamo_sim_data::text::convert_stored;
use dynamo_sim_results::{DataHashes, data_copies, untrusted};
use dynamo_sim_scenario::files::MAX_COPY_BYTES;
use dynamo_sim_scenario::hashing;
use dynamo_sim_scenario::source::{Dialect, Source};

use crate::api::files::input_file::data_file_hash;
use crate::api::{Error, Results, Scenario};

#[derive(Clone)]
pub(in crate::api) struct StoredSource {
    name: String,
    stem: String,
    text: String,
    directory: PathBuf,
    /// The names of the results' own files.
    result_files: Vec<String>,
    /// The hashes of the data files; empty for result formats that recorded none.
    hashes: DataHashes,
    /// The data files of results in memory.
    copies: Arc<BTreeMap<String, Vec<u8>>>,
    /// The dialect of the build that simulated the runs. A later build may have merged its shards.
    dialect: Dialect,
}

impl StoredSource {
    pub(crate) fn from_results(results: &Results) -> Result<StoredSource, Error> {
        let directory = results.path().unwrap_or(Path::new("")).to_path_buf();
        let hashes = results.data_hashes();
        let mut copies = BTreeMap::new();
        for (file, hash) in &hashes {
            let copy = data_copies::copy_name(file, hash);
            // Only results in memory need their copies loaded here. A copy on disk is read later and verified by the
            // hash of its text, which, unlike the manifest's hash of its bytes, survives git's conversion of line
            // endings.
            if results.path().is_none() && results.file_names().any(|name| name == copy) {
                copies.insert(file.clone(), results.file(&copy)?);
            }
        }
        let references = results.configured_figures().iter().flat_map(|figure| &figure.references);
        copies.extend(
            references
                .filter(|(file, _)| !hashes.contains_key(file))
                .map(|(file, text)| (file.clone(), text.clone().into_bytes())),
        );
        Ok(StoredSource {
            dialect: results.manifest.provenance().build().dialect(),
            name: directory.join("scenario.json").display().to_string(),
            stem: results.name().into(),
            text: String::from_utf8_lossy(&results.file("scenario.json")?).into(),
            directory,
            result_files: results.file_names().map(String::from).collect(),
            hashes,
            copies: copies.into(),
        })
    }

    pub(crate) fn with_name(self, name: &str) -> StoredSource {
        StoredSource { name: name.into(), ..self }
    }

    /// Returns the path at which the copy of a data file is expected.
    fn copy_path(&self, file: &str) -> PathBuf {
        let hash = self.hashes.get(file).cloned().unwrap_or_else(|| format!("{:032x}", hashing::hash_data_file(file)));
        self.directory.join(data_copies::copy_name(file, &hash))
    }

    /// Reads the file at `path`, if it can be trusted to be the data file that the scenario calls `file`.
    fn read_if_trusted(&self, file: &str, path: &Path) -> Option<Vec<u8>> {
        let read = || untrusted::read(path, Scenario::MAX_BYTES).ok();
        let Some(hash) = self.hashes.get(file) else {
            return untrusted::is_inside(path, &self.directory).then(read)?;
        };
        let bytes = read()?;
        match data_file_hash(&bytes) {
            Some(actual) => (actual == *hash).then_some(bytes),
            None => convert_stored(bytes, Scenario::MAX_BYTES, u128::from_str_radix(hash, 16).ok()?),
        }
    }

    fn is_result_file(&self, file: &str) -> bool {
        let path: PathBuf = Path::new(file).components().filter(|part| *part != Component::CurDir).collect();
        self.result_files.iter().any(|file| path == Path::new(file))
    }
}

impl Source for StoredSource {
    fn name(&self) -> &str {
        &self.name
    }
    fn text(&self) -> &str {
        &self.text
    }
    /// Comments are allowed, since the original may have been a `.jsonc` file.
    fn comments(&self) -> bool {
        true
    }
    fn stem(&self) -> &str {
        &self.stem
    }
    fn dialect(&self) -> Dialect {
        self.dialect
    }
    fn file(&self, name: &str) -> Result<Vec<u8>, String> {
        let copy = self.copy_path(name);
        let at_original_path =
            || (!self.is_result_file(name)).then(|| self.read_if_trusted(name, &self.directory.join(name)))?;
        let found =
            self.copies.get(name).cloned().or_else(|| self.read_if_trusted(name, &copy)).or_else(at_original_path);
        found.ok_or_else(|| match (copy.symlink_metadata(), copy.display()) {
            (Ok(_), copy) => format!("{copy} differs from the {name} that was used to produce these results"),
            (Err(_), copy) => format!(
                "the results do not include this data file; copy it to {copy} (results omit data files if they \
                 predate version 0.7.0, or if the files exceed {} MiB)",
                MAX_COPY_BYTES >> 20
            ),
        })
    }
}
