//! The runs of a scenario: played one by one, in whatever thread or process, and put together as the command line does.

use std::path::Path;
use std::sync::Mutex;

use pyo3::prelude::*;
use pyo3::types::PyBytes;

use dynamo_sim::campaign::fold::Record;
use dynamo_sim::campaign::play::play_watched;
use dynamo_sim::campaign::{Campaign, Kept, Replication};
use dynamo_sim::cluster::observation::Observer;
use dynamo_sim::report::history_log::HistoryLog;
use dynamo_sim::report::journal::{Codec, Damage, Header};
use dynamo_sim::report::ongoing::{self, Refusal, Resumption};
use dynamo_sim::report::provenance::Provenance;
use dynamo_sim::report::single::Single;
use dynamo_sim::report::sweep::Sweep;
use dynamo_sim::report::{Manifest, May, OutputError, RunDir};

use crate::output_error;
use crate::stop::{End, Stop, until_stopped};
use crate::what::{What, Wrong};

/// Files by name.
type Files = Vec<(String, Py<PyBytes>)>;

/// A sweep that goes on in a directory; nothing once it is finished.
#[pyclass(frozen, module = "dynamo_sim._native")]
pub struct Ongoing(Mutex<Option<ongoing::Ongoing>>);

impl Ongoing {
    /// Does something with the sweep.
    fn with<T: Send>(
        &self,
        py: Python<'_>,
        act: impl FnOnce(&mut Option<ongoing::Ongoing>) -> Result<T, String> + Send,
    ) -> PyResult<T> {
        let done = py.detach(|| act(&mut *self.0.lock().map_err(|_| "this sweep is damaged")?));
        done.map_err(|why| output_error(py, why))
    }
}

#[pymethods]
impl Ongoing {
    /// Takes in a run that was played.
    fn add(&self, py: Python<'_>, run: &str) -> PyResult<()> {
        self.with(py, |ongoing| {
            let ongoing = ongoing.as_mut().ok_or("the sweep is finished")?;
            match ongoing.add_text(run).map_err(|error| error.to_string())? {
                true => Ok(()),
                false => Err("a run is damaged, of another scenario, or there twice".into()),
            }
        })
    }
}

/// All runs of a scenario: each of its settings with each seed.
#[pyclass(frozen, module = "dynamo_sim._native")]
pub struct Plan {
    campaign: Campaign,
    codec: Codec,
    set: Vec<(String, String)>,
    /// What to know about the scenario before believing the numbers.
    #[pyo3(get)]
    notices: Vec<String>,
    replication: Vec<Replication>,
}

#[pymethods]
impl Plan {
    #[new]
    fn new(py: Python<'_>, what: What) -> PyResult<Plan> {
        let planned = py.detach(|| what.planned());
        let (campaign, replication, notices) = planned.map_err(|wrong| wrong.raise(py))?;
        Ok(Plan { codec: Codec::new(&campaign), campaign, set: what.1, notices, replication })
    }

    /// Place of the setting and seed of each run that is still to be played, seed by seed.
    #[pyo3(signature = (ongoing = None))]
    fn jobs(&self, py: Python<'_>, ongoing: Option<&Ongoing>) -> PyResult<Vec<(usize, u64)>> {
        let mut jobs = self.campaign.jobs();
        if let Some(ongoing) = ongoing {
            ongoing.with(py, |ongoing| {
                let folded = &ongoing.as_ref().ok_or("the sweep is finished")?.folded;
                jobs.retain(|(place, seed)| !folded.has(self.campaign.loaded.settings[*place].number, *seed));
                Ok(())
            })?;
        }
        jobs.sort_by_key(|(place, seed)| (*seed, *place));
        Ok(jobs)
    }

    /// The scenario's name.
    #[getter]
    fn name(&self) -> &str {
        &self.campaign.loaded.name
    }

    /// The hash of the scenario and of what was set.
    #[getter]
    fn hash(&self) -> String {
        format!("{:032x}", self.campaign.loaded.hash)
    }

    /// Name and hash of each data file.
    #[getter]
    fn data(&self) -> Vec<(String, String)> {
        self.campaign.loaded.identity().data.into_iter().map(|(name, hash)| (name, format!("{hash:032x}"))).collect()
    }

    /// Plays one run of many, and returns what [`Ongoing::add`] needs of it; nothing if it was stopped.
    fn play(&self, py: Python<'_>, place: usize, seed: u64, stop: &Stop) -> PyResult<Option<String>> {
        let Campaign { loaded, wanted, .. } = &self.campaign;
        let played = py.detach(|| {
            let (config, _) = self.campaign.config(place, seed)?;
            let number = loaded.settings[place].number;
            let run = until_stopped(stop, |watcher| {
                Record::of(&config, &play_watched(&config, number, wanted, true, vec![watcher]))
            });
            Ok(match run {
                End::Over(record) => Some(self.codec.text(&record)),
                End::Failed(why) => Some(self.codec.text(&Record::failed(Kept::failed(number, seed, wanted, why)))),
                End::Stopped => None,
            })
        });
        played.map_err(|why: String| Wrong::from(why).raise(py))
    }

    /// Begins the sweep in a directory, or goes on with it if it was interrupted there.
    fn begin(&self, py: Python<'_>, directory: &str, force: bool) -> PyResult<Ongoing> {
        let (path, header) = (Path::new(directory), Header::new(self.hash(), self.campaign.seeds, None));
        let begun = py.detach(|| {
            let how = Resumption { damage: Damage::Refuse, file: "SCENARIO", set: &self.set };
            let resumed =
                if force { None } else { ongoing::Ongoing::resume_with(path, &self.campaign, &header, &how)? };
            let may = if force { May::Overwrite } else { May::Begin };
            resumed.map_or_else(|| Ok(ongoing::Ongoing::begin(path, &self.campaign, &header, may)?), Ok)
        });
        let begun = begun.map_err(|refusal: Refusal| output_error(py, refusal))?;
        Ok(Ongoing(Mutex::new(Some(begun))))
    }

    /// Judges the sweep, writes its files and returns the status.
    fn finish(&self, py: Python<'_>, ongoing: &Ongoing) -> PyResult<&'static str> {
        ongoing.with(py, |ongoing| {
            let ongoing::Ongoing { mut directory, folded, .. } = ongoing.take().ok_or("the sweep is finished")?;
            let results = self.campaign.judge(folded)?;
            let why = |run: &Kept| (run.setting, run.seed, run.failed.clone().unwrap_or_default(), String::new());
            let failed: Vec<_> = results.kept.failed().map(why).collect();
            let (campaign, replication, notices) = (&self.campaign, &self.replication, &self.notices);
            let sweep = Sweep { campaign, results: &results, replication, failed: &failed, notices };
            let digests = results.kept.digests();
            let written = sweep.write(&mut directory, false);
            let written = written.and_then(|()| ongoing::close(&mut directory, campaign, &self.set, None, &digests));
            written.map_err(|error| error.to_string())?;
            Ok(results.status())
        })
    }

    /// Plays the only run. Returns status, digests and files; nothing if it was stopped.
    fn single(
        &self,
        py: Python<'_>,
        stop: &Stop,
        history: bool,
    ) -> PyResult<Option<(&'static str, Vec<String>, Files)>> {
        let played = py.detach(|| {
            let campaign = self.campaign.clone().with_unasserted();
            let (config, _) = campaign.config(0, campaign.seeds.0)?;
            let history = history || config.measure.history;
            let mut log = history.then(|| HistoryLog::new(&config, Vec::new()));
            let number = campaign.loaded.settings[0].number;
            let run = until_stopped(stop, |watcher| {
                let mut watchers: Vec<&mut dyn Observer> = vec![watcher];
                watchers.extend(log.as_mut().map(|log| log as &mut dyn Observer));
                play_watched(&config, number, &campaign.wanted, true, watchers)
            });
            let mut run = match run {
                End::Over(run) => run,
                End::Stopped => return Ok(None),
                End::Failed(why) => return Err(format!("a bug of the program: {why}")),
            };
            campaign.explain_steps(&mut run);
            let single = Single::new(&campaign, &self.notices, &config, &run);
            let mut files = single.files();
            if let Some(log) = log {
                files.push(("history.jsonl", log.finish().map_err(|error| error.to_string())?));
            }
            Ok(Some((single.status(), single.kept.digests(), files)))
        });
        let played = played.map_err(|why: String| output_error(py, why))?;
        let in_python = |(name, bytes): (&str, Vec<u8>)| (name.to_string(), PyBytes::new(py, &bytes).unbind());
        Ok(played.map(|(status, digests, files)| (status, digests, files.into_iter().map(in_python).collect())))
    }

    /// Writes files into a directory as the command line does, with a manifest.
    fn save(
        &self,
        py: Python<'_>,
        directory: &str,
        files: Vec<(String, Vec<u8>)>,
        digests: Vec<String>,
        force: bool,
    ) -> PyResult<()> {
        let (first, last) = self.campaign.seeds;
        let written = py.detach(|| {
            let runs = Provenance::of(&self.campaign, None);
            let may = if force { May::Overwrite } else { May::Begin };
            let mut directory = RunDir::prepare_for(Path::new(directory), &runs, may)?;
            files.iter().try_for_each(|(name, bytes)| directory.write(name, bytes))?;
            let seeds: Vec<u64> = (first..=last).collect();
            let hash = self.hash();
            let manifest =
                Manifest { scenario_hash: &hash, set: &self.set, shard: None, seeds: &seeds, digests: &digests };
            directory.finish(&manifest)
        });
        written.map_err(|why: OutputError| output_error(py, why))
    }
}
