//! The results of a run or a sweep. They are their files, so fresh and opened ones are alike.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::fmt;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use serde_json::Value as Json;
use xxhash_rust::xxh3::xxh3_128;

use super::plan::is_same_place;
use super::{Answer, Destination, Error, Frontier, Harm, Plan, Precision, Setting, Status};
use crate::results::provenance::Provenance;
use crate::results::reader as files;
use crate::results::run_dir::{MANIFEST, StoredResults};
use crate::results::run_dir::{Manifest, RunDir};
use crate::results::{advice, journal, manifest, ongoing};

/// The judged results of a run or a sweep, in memory or in a directory.
pub struct Results {
    store: Store,
    pub(super) manifest: Json,
    pub(super) summary: Json,
    settings: Vec<Setting>,
    /// All tables, which are large and only needed for figures.
    tables: OnceCell<files::Results>,
}

enum Store {
    Memory(BTreeMap<String, Vec<u8>>),
    Directory(PathBuf),
}

/// The verdict on one expectation of the scenario, in one setting.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct Expectation {
    /// The expectation in words.
    pub text: String,
    /// The number of the setting.
    pub setting: usize,
    /// The verdict.
    pub status: Status,
    /// The measured value, if it is about a metric.
    pub value: Option<f64>,
    /// Why it is violated or inconclusive.
    pub reason: String,
}

impl Plan {
    /// Results from the files and digests of this plan's runs, which were kept outside of a [`Results`].
    pub fn results(
        &self,
        files: impl IntoIterator<Item = (impl Into<String>, Vec<u8>)>,
        digests: &[String],
    ) -> Result<Results, Error> {
        let mut files: BTreeMap<String, Vec<u8>> =
            files.into_iter().map(|(name, bytes)| (name.into(), bytes)).collect();
        // A sweep that stops early has fewer seeds than its plan.
        let summary = files.get("summary.json").and_then(|bytes| serde_json::from_slice::<Json>(bytes).ok());
        let seeds = summary.and_then(|summary| summary["seeds"].as_array()?.iter().map(Json::as_u64).collect());
        let (hash, seeds): (_, Vec<u64>) = (self.hash(), seeds.unwrap_or_else(|| self.seeds().collect()));
        let manifest = Manifest { scenario_hash: &hash, set: &self.scenario.set, shard: None, seeds: &seeds, digests };
        let hashes: Vec<_> = files.iter().map(|(name, bytes)| (name.clone(), xxh3_128(bytes))).collect();
        let text = manifest.text(&Provenance::of(&self.campaign, None), &hashes);
        files.insert(MANIFEST.into(), text.into_bytes());
        Results::new(Store::Memory(files))
    }
}

impl Results {
    /// Opens the directory of a run or a sweep, which any release may have written. A file that was edited or damaged is
    /// refused when it is read.
    pub fn open(path: impl AsRef<Path>) -> Result<Results, Error> {
        Results::of_tables(files::Results::read(path.as_ref()).map_err(Error::stored)?)
    }

    /// The same for a directory that may also hold several results, such as `results/NAME`.
    pub fn open_all(path: impl AsRef<Path>) -> Result<Vec<Results>, Error> {
        files::Results::open(path.as_ref()).map_err(Error::stored)?.into_iter().map(Results::of_tables).collect()
    }

    fn of_tables(tables: files::Results) -> Result<Results, Error> {
        let mut results = Results::written(tables.path())?;
        // That of an earlier format has got its advice there.
        if let files::Results::Sweep(sweep) = &tables {
            results.summary = sweep.summary.clone();
        }
        Ok(Results { tables: tables.into(), ..results })
    }

    /// Those in a directory, unchecked.
    pub(super) fn written(path: &Path) -> Result<Results, Error> {
        Results::new(Store::Directory(path.into()))
    }

    fn new(store: Store) -> Result<Results, Error> {
        let json = |name: &str| serde_json::from_slice(&store.bytes(name)?).map_err(|error| store.error(name, error));
        let (manifest, summary): (Json, Json) = (json(MANIFEST)?, json("summary.json")?);
        let settings = match manifest["files"].get("summary.csv") {
            Some(_) => Setting::of_sweep(&summary, &store.bytes("summary.csv")?)
                .map_err(|error| store.error("summary.csv", error))?,
            None => vec![Setting::of_run(&summary)],
        };
        Ok(Results { store, manifest, summary, settings, tables: OnceCell::new() })
    }

    /// The name of the experiment.
    pub fn name(&self) -> &str {
        self.summary["scenario"].as_str().unwrap_or_default()
    }

    /// The directory, unless they are in memory.
    pub fn path(&self) -> Option<&Path> {
        match &self.store {
            Store::Memory(_) => None,
            Store::Directory(path) => Some(path),
        }
    }

    /// Whether they are of a sweep, and not of a single run.
    pub fn is_sweep(&self) -> bool {
        self.manifest["files"].get("runs.csv").is_some()
    }

    /// The overall verdict.
    pub fn status(&self) -> Status {
        self.summary["status"].as_str().and_then(Status::from_key).unwrap_or(Status::Inconclusive)
    }

    /// The settings with their metrics; a single run has one.
    pub fn settings(&self) -> &[Setting] {
        &self.settings
    }

    /// The verdict on each expectation in each setting.
    pub fn expectations(&self) -> Vec<Expectation> {
        let expectation = |json: &Json| Expectation {
            text: text(&json["text"]),
            setting: json["setting"].as_u64().unwrap_or(0) as usize,
            status: match json["held"].as_bool() {
                Some(true) => Status::Passed,
                Some(false) => Status::Violated,
                None => Status::Inconclusive,
            },
            value: json["value"].as_f64(),
            reason: text(&json["because"]),
        };
        list(&self.summary["expect"]).map(expectation).collect()
    }

    /// Which settings of a sweep meet its bounds. There is none without bounds, or with one setting or one seed, unless a
    /// setting was to be chosen.
    pub fn answer(&self) -> Option<Answer> {
        advice::answer(&self.summary)
    }

    /// The lost writes, stale reads and failed operations of each setting of a sweep, in all its runs.
    pub fn harms(&self) -> Vec<Harm> {
        advice::harms(&self.summary)
    }

    /// The settings of a sweep that no other dominates, if any compete.
    pub fn frontier(&self) -> Option<Frontier> {
        advice::frontier(&self.summary)
    }

    /// The headline latencies of a sweep that was asked for a precision.
    pub fn precision(&self) -> Option<Precision> {
        advice::precision(&self.summary)
    }

    /// What to know before believing the numbers.
    pub fn notices(&self) -> Vec<String> {
        list(&self.summary["notices"]).map(text).collect()
    }

    /// The digest of each run in hexadecimal, by setting and then by seed.
    pub fn digests(&self) -> Vec<String> {
        list(&self.manifest["digests"]).map(text).collect()
    }

    /// The names of the files, without `manifest.json`.
    pub fn file_names(&self) -> impl Iterator<Item = &str> {
        self.manifest["files"].as_object().into_iter().flat_map(|files| files.keys()).map(String::as_str)
    }

    /// The content of a file, such as `runs.csv`. One that has changed on disk is refused.
    pub fn file(&self, name: &str) -> Result<Vec<u8>, Error> {
        self.verify([name])?;
        self.store.bytes(name)
    }

    /// The same piece by piece.
    pub fn reader(&self, name: &str) -> Result<Box<dyn Read + '_>, Error> {
        self.verify([name])?;
        self.store.reader(name)
    }

    /// Makes sure that a directory still holds these results, and that these of its files are as they were written.
    fn verify<'a>(&self, names: impl IntoIterator<Item = &'a str>) -> Result<(), Error> {
        let Some(path) = self.path() else { return Ok(()) };
        let stored = StoredResults::open(path).map_err(Error::stored)?;
        if stored.manifest != self.manifest {
            return Err(Error::stored(format!("{}: has been overwritten with other results", path.display())));
        }
        names
            .into_iter()
            .filter(|name| *name != MANIFEST)
            .try_for_each(|name| stored.verify(name))
            .map_err(Error::stored)
    }

    /// Writes all files into a directory, as the command line does.
    pub fn save(&self, destination: impl Into<Destination>) -> Result<(), Error> {
        let destination = destination.into();
        destination.refuse_long_table()?;
        self.verify(self.file_names())?;
        if self.path().is_some_and(|path| is_same_place(path, destination.path())) {
            return Ok(());
        }
        let provenance = manifest::provenance(&self.manifest);
        let mut directory = RunDir::prepare_for(destination.path(), &provenance, destination.may())?;
        for name in self.file_names().chain([MANIFEST]) {
            let mut file = self.store.reader(name)?;
            directory.stream(name, |out| std::io::copy(&mut file, out).map(drop).map_err(|error| error.to_string()))?;
        }
        // What an interrupted sweep has left there would be resumed over these results.
        directory.remove(journal::NAME)?;
        Ok(directory.remove(ongoing::REPORT)?)
    }

    pub(super) fn tables(&self) -> Result<&files::Results, Error> {
        if let Some(tables) = self.tables.get() {
            return Ok(tables);
        }
        self.verify([])?;
        let tables = match &self.store {
            Store::Directory(path) => files::Results::read(path),
            Store::Memory(files) => files::Results::of_files(self.manifest.clone(), files),
        };
        tables.map(|tables| self.tables.get_or_init(|| tables)).map_err(Error::stored)
    }
}

impl fmt::Debug for Results {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = f.debug_struct("Results");
        fields.field("name", &self.name()).field("status", &self.status()).finish_non_exhaustive()
    }
}

impl Store {
    fn reader(&self, name: &str) -> Result<Box<dyn Read + '_>, Error> {
        // The names come from a manifest, which anybody may have written.
        if name.contains(['/', '\\']) {
            return Err(self.error(name, "is not a file name"));
        }
        Ok(match self {
            Store::Memory(files) => Box::new(&files.get(name).ok_or_else(|| self.error(name, "is missing"))?[..]),
            Store::Directory(path) => Box::new(File::open(path.join(name)).map_err(|error| self.error(name, error))?),
        })
    }

    fn bytes(&self, name: &str) -> Result<Vec<u8>, Error> {
        let mut bytes = Vec::new();
        self.reader(name)?.read_to_end(&mut bytes).map_err(|error| self.error(name, error))?;
        Ok(bytes)
    }

    fn error(&self, name: &str, reason: impl fmt::Display) -> Error {
        Error::stored(match self {
            Store::Memory(_) => format!("{name}: {reason}"),
            Store::Directory(path) => format!("{}: {reason}", path.join(name).display()),
        })
    }
}

pub(super) fn list(json: &Json) -> impl Iterator<Item = &Json> {
    json.as_array().into_iter().flatten()
}

pub(super) fn text(json: &Json) -> String {
    json.as_str().unwrap_or_default().into()
}
