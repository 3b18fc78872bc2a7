//! Restores the scenario of stored results, so that their runs can be repeated.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use super::{Error, Policies, Results, Scenario, Source};
use crate::results::data_copies;
use crate::results::provenance::{Build, DataHashes};
use crate::results::reader::{Results as Tables, Row};
use crate::scenario::files::COPY_MAX;
use crate::scenario::text::read_file;
use crate::scenario::{Loaded, swarm};

/// What a replay is compared with.
pub(super) struct StoredRuns {
    /// By setting and seed. A run in which the program failed has no digest.
    pub digests: BTreeMap<(u32, u64), Option<u128>>,
    /// Why a replay may give another run.
    pub caveats: Vec<String>,
}

impl StoredRuns {
    /// The seeds that a setting was run with, in order.
    pub fn seeds(&self, setting: u32) -> impl Iterator<Item = u64> {
        self.digests.range((setting, 0)..=(setting, u64::MAX)).map(|((_, seed), _)| *seed)
    }
}

impl Results {
    /// The scenario of these results, with their seeds, overrides and data files. Its [`replay`](Scenario::replay) is
    /// compared with the stored run. Results hold no code, so they need the `policies` that their scenario names.
    ///
    /// # Errors
    /// Among other cases, if a data file is missing or has changed. The message says where to put it.
    pub fn scenario(&self, policies: &Policies) -> Result<Scenario, Error> {
        let (source, origin) = (StoredSource::of(self)?, self.manifest.provenance());
        let (first, last) = origin.header.seeds;
        let restored = |source: &StoredSource| {
            let scenario = Scenario::from_source(source.clone()).policies(policies);
            scenario.overrides(self.manifest.overrides().to_vec()).seeds(first..=last)
        };
        // The caller sets its memory limit later.
        let load = |scenario: &Scenario| scenario.clone().max_memory(u64::MAX).loaded().map(|(loaded, _)| loaded);
        let hash = u128::from_str_radix(&self.manifest.scenario_hash, 16).unwrap_or_default();
        let mut scenario = restored(&source);
        let loaded = load(&scenario)?;
        source.check_data(&loaded)?;
        let mut caveats = self.changed_code(&loaded);
        // The manifest does not name `--chaos`, but its hash covers what was drawn. The built-in profile draws more.
        if !loaded.has_hash(hash) {
            let profile = StoredSource { name: swarm::BUILT_IN.into(), ..source.clone() };
            let mut with_chaos = [source, profile].into_iter().map(|source| restored(&source).chaos(true));
            match with_chaos.find(|one| load(one).is_ok_and(|loaded| loaded.has_hash(hash))) {
                Some(found) => scenario = found,
                None => caveats.push(
                    "That build drew other faults for --chaos, or did not record a repeated --set. The replay has \
                     only the stored scenario and overrides."
                        .into(),
                ),
            }
        }
        Ok(Scenario { stored: Some(Arc::new(StoredRuns { digests: self.digests_by_run()?, caveats })), ..scenario })
    }

    /// A sentence for the program and for each policy, if it is not the one that made the results.
    fn changed_code(&self, loaded: &Loaded) -> Vec<String> {
        let (stored, current) = (self.manifest.provenance().build(), Build::current());
        let build = (stored != current).then(|| format!("The results are from {stored}, and this is {current}."));
        let is_known = |hash: &String| loaded.files.hashes.values().any(|own| format!("{own:032x}") == *hash);
        let changed = self.manifest.policies.iter().filter(|(_, hash)| !is_known(hash));
        build.into_iter().chain(changed.map(|(name, _)| format!("The code of policy {name} has changed."))).collect()
    }

    fn digests_by_run(&self) -> Result<BTreeMap<(u32, u64), Option<u128>>, Error> {
        let digest = |text: &str| u128::from_str_radix(text, 16).ok();
        let of_row = |row: Row<'_>| {
            Some(((row.text("setting").parse().ok()?, row.text("seed").parse().ok()?), digest(row.text("digest"))))
        };
        Ok(match self.tables()? {
            Tables::Run(run) => [((0, run.values.seed), digest(&run.values.digest))].into(),
            Tables::Sweep(sweep) => sweep.runs.rows().filter_map(of_row).collect(),
        })
    }
}

/// The stored text of a scenario, with the copies of its data files.
#[derive(Clone)]
struct StoredSource {
    name: String,
    stem: String,
    text: String,
    directory: PathBuf,
    /// Empty in the formats that recorded none.
    hashes: DataHashes,
    copies: Arc<BTreeMap<String, Vec<u8>>>,
}

impl StoredSource {
    fn of(results: &Results) -> Result<StoredSource, Error> {
        let directory = results.path().unwrap_or(Path::new("")).to_path_buf();
        let (hashes, mut copies) = (results.manifest.data.clone().flatten().unwrap_or_default(), BTreeMap::new());
        for (file, hash) in &hashes {
            let copy = data_copies::name(file, hash);
            // A copy on disk is checked by the hash of its text, which git's line ends do not change.
            if results.path().is_none() && results.file_names().any(|name| name == copy) {
                copies.insert(file.clone(), results.file(&copy)?);
            }
        }
        Ok(StoredSource {
            name: directory.join("scenario.json").display().to_string(),
            stem: results.name().into(),
            text: String::from_utf8_lossy(&results.file("scenario.json")?).into(),
            directory,
            hashes,
            copies: copies.into(),
        })
    }

    /// Where a data file is, or else where to put it.
    fn place(&self, file: &str) -> PathBuf {
        let as_written = self.directory.join(file);
        let Some(hash) = self.hashes.get(file) else { return as_written };
        let copy = self.directory.join(data_copies::name(file, hash));
        let is_inside = Path::new(file).components().all(|part| matches!(part, Component::Normal(_)));
        if !copy.exists() && (is_inside || as_written.is_file()) { as_written } else { copy }
    }

    fn check_data(&self, loaded: &Loaded) -> Result<(), Error> {
        for (file, stored) in &self.hashes {
            if loaded.files.hashes.get(file).is_some_and(|hash| format!("{hash:032x}") != *stored) {
                let place = self.place(file).display().to_string();
                return Err(Error::about(&place)(format!("is not the {file} that these results were made with")));
            }
        }
        Ok(())
    }
}

impl Source for StoredSource {
    fn name(&self) -> &str {
        &self.name
    }
    fn text(&self) -> &str {
        &self.text
    }
    /// The original may have been a `.jsonc` file.
    fn comments(&self) -> bool {
        true
    }
    fn stem(&self) -> &str {
        &self.stem
    }
    fn file(&self, name: &str) -> Result<Vec<u8>, String> {
        match (self.copies.get(name), self.place(name)) {
            (Some(bytes), _) => Ok(bytes.clone()),
            (None, place) if place.is_file() => Ok(read_file(&place, Scenario::MAX_BYTES)?),
            (None, place) => Err(format!(
                "the results hold no copy of this file; copy it to {}. Results keep data files of up to {} MiB, since \
                 version 0.7.0",
                place.display(),
                COPY_MAX >> 20
            )),
        }
    }
}
