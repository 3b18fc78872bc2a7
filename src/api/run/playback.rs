//! Builds an HTML page that animates a run, or the runs of a few settings side by side.

use core::time::Duration;

use dynamo_sim_campaign::Campaign;
use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_data::InputError;
use dynamo_sim_results::summary::Summary;
use dynamo_sim_view::playback;
use dynamo_sim_view::playback::{
    InitialView, PlaybackPage, SeedRuns, VisibilityProbe, pack_runs, record_run, simulate_seed,
};
use serde_json::Value as Json;

use super::trace::time_range;
use crate::api::{Error, Policies, Results, Scenario};

/// The maximum number of settings on an ordinary page.
const MAX_SETTINGS: usize = 12;
/// The maximum number of settings on a page whose script measures when a write becomes visible.
const MAX_VISIBILITY_SETTINGS: usize = 256;
/// The number of seeds animated on a page whose script measures when a write becomes visible.
const ANIMATED_SEEDS: u64 = 20;
/// The number of seeds simulated for each setting to count stale reads.
const COUNTED_SEEDS: u64 = 2_000;

/// Options for [`Scenario::playback`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct PlaybackOptions {
    /// Messages sent before this virtual time are left out.
    pub from: Option<Duration>,
    /// Messages sent after this virtual time are left out.
    pub to: Option<Duration>,
    /// The key that is shown first.
    pub key: Option<String>,
}

/// A self-contained HTML page that animates runs.
///
/// # Examples
///
/// ```
/// use dynamo_sim::{PlaybackOptions, Scenario};
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2, "name": "demo", "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "20/s" }]
/// }"#)?;
/// let playback = scenario.seed(7).playback(&PlaybackOptions::default())?;
///
/// assert_eq!(playback.file_name, "demo-7.html");
/// assert!(playback.html.starts_with("<!doctype html>"));
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
#[doc(alias = "Animation")]
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Playback {
    /// A suggested file name for the page.
    pub file_name: String,
    /// The HTML source of the page.
    pub html: String,
}

impl Scenario {
    /// Animates the run of the first seed in each selected setting, or in all settings if none is selected.
    ///
    /// # Errors
    ///
    /// - [`Error::Scenario`] if the scenario is invalid.
    /// - [`Error::Memory`] if a run would exceed [`max_memory`](crate::Scenario::max_memory).
    /// - [`Error::SeveralSettings`] if there are more than 12 settings to show, or more than 256 for a script that
    ///   measures when a write becomes visible.
    /// - [`Error::Input`] if the selection or the options are invalid, or if the runs do not fit on a page.
    pub fn playback(&self, options: &PlaybackOptions) -> Result<Playback, Error> {
        let (from, to) = time_range(options.from, options.to)?;
        let selection = self.select(MAX_VISIBILITY_SETTINGS)?;
        let campaign = &selection.campaign;
        let settings = &selection.settings;
        let seed = selection.seed;
        let loaded = &campaign.loaded;
        let host = &*self.host;
        let measures_visibility = VisibilityProbe::from_config(&selection.config).is_some();
        if !measures_visibility && settings.len() > MAX_SETTINGS {
            return Err(self.ambiguous_setting_error(&loaded.settings, settings));
        }
        let time_span = from.or(to).map(|_| (from.unwrap_or(SimTime::ZERO), to.unwrap_or(SimTime::MAX)));
        let opening = InitialView { time_range: time_span, key: options.key.as_deref() };
        let last = match self.seeds.unwrap_or(loaded.base.sweep.seeds) {
            seeds if measures_visibility && !self.chaos => seeds.bounds(loaded.base.seed.0).1,
            _ => seed,
        };
        let seeds: Vec<u64> = (seed..=last.min(seed.saturating_add(ANIMATED_SEEDS - 1))).collect();
        let counted = if measures_visibility { &settings[..] } else { &[] };
        if measures_visibility {
            let runs = COUNTED_SEEDS * counted.len() as u64;
            host.notify(&format!("{}: simulating {runs} runs to count their stale reads", self.loader().name()));
        }
        let runs = host.map(&seeds, |seed| simulate_seed(campaign, settings, *seed, &opening)).into_iter();
        let runs: Vec<SeedRuns> = runs.collect::<Result<_, _>>().map_err(|error| self.input_error(error.into()))?;
        let counts = host.map(counted, |index| measure_visibility(campaign, *index)).into_iter();
        let counts: Vec<Json> = counts.collect::<Result<_, _>>().map_err(|error| self.input_error(error.into()))?;
        // The page opens with the setting whose cluster equals that of the file without its sweep.
        let default_index =
            settings.iter().position(|index| loaded.settings[*index].spec.cluster == loaded.base.cluster).unwrap_or(0);
        let page = PlaybackPage {
            name: &loaded.name,
            about: dynamo_sim_results::display_about(loaded),
            seeds: &seeds,
            settings: settings.iter().map(|index| &loaded.settings[*index].values[..]).collect(),
            initial_setting: match runs.first() {
                Some(first) if !measures_visibility => first.initial_setting(default_index),
                _ => default_index,
            },
            runs: runs.into_iter().map(|runs| runs.data).collect(),
            visibility: counts,
        };
        let is_one_of_many = settings.len() == 1 && loaded.settings.len() > 1;
        let number = if is_one_of_many { format!("-{}", selection.setting().number) } else { String::new() };
        Ok(Playback { file_name: format!("{}{number}-{seed}.html", loaded.name), html: page.render() })
    }

    /// Builds a page more quickly, from the first seed in the first `settings` settings. Falls back to the first
    /// setting alone if the runs do not fit on one page.
    ///
    /// # Errors
    ///
    /// - [`Error::Scenario`] if the scenario is invalid.
    /// - [`Error::Memory`] if a run would exceed [`max_memory`](crate::Scenario::max_memory).
    /// - [`Error::Input`] if a setting is selected, if the seeds are invalid, or if even one run does not fit on a
    ///   page.
    pub fn playback_of_first(&self, settings: usize) -> Result<String, Error> {
        Ok(self.playback_from(0, settings)?.0)
    }

    /// Like [`playback_of_first`](Scenario::playback_of_first), but starts at setting number `first`. Also returns the
    /// number of settings on the page.
    ///
    /// # Errors
    ///
    /// See [`playback_of_first`](Scenario::playback_of_first).
    pub fn playback_from(&self, first: usize, max_settings: usize) -> Result<(String, usize), Error> {
        let campaign = self.build_campaign()?;
        let settings: Vec<_> = (first.min(campaign.loaded.settings.len() - 1)..campaign.loaded.settings.len())
            .take(max_settings.max(1))
            .collect();
        let page = |settings: &[usize]| Ok((playback::page(&campaign, settings, campaign.seeds.0)?, settings.len()));
        let page =
            page(&settings).or_else(|reason| if settings.len() == 1 { Err(reason) } else { page(&settings[..1]) });
        page.map_err(|reason| self.input_error(reason))
    }

    /// Records the first seed in the selected setting, as the JSON that the scripts of a playback page read. The format
    /// is private to those scripts.
    ///
    /// # Errors
    ///
    /// Returns any error of [`Scenario::trace`], or [`Error::Input`] if the run cannot be recorded.
    pub fn playback_data(&self) -> Result<String, Error> {
        let selection = self.select(1)?;
        let run = record_run(&selection.config, Default::default(), &InitialView::default());
        Ok(run.map_err(|error| self.input_error(error.into()))?.data.to_string())
    }

    /// Records the rings, membership views and Merkle trees of a small run, as JSON that is private to the playground's
    /// live cluster.
    ///
    /// # Errors
    ///
    /// See [`Scenario::trace`].
    pub fn mechanism_data(&self) -> Result<String, Error> {
        Ok(playback::record_mechanisms(&self.select(1)?.config).to_string())
    }
}

impl Results {
    /// Simulates a saved single run again, and returns an HTML page that animates it. `max_memory` limits the run's
    /// estimated memory, in bytes.
    ///
    /// # Errors
    ///
    /// - Any error of [`Results::scenario`], such as a missing data file.
    /// - [`Error::Input`] if the results are a sweep or are in memory, if the run does not fit on a page, or if this
    ///   build gives a different run.
    /// - [`Error::Memory`] if the run would exceed `max_memory`.
    pub fn playback(&self, max_memory: u64) -> Result<String, Error> {
        self.playback_with(max_memory, &Policies::default())
    }

    /// Like [`playback`](Results::playback), for a scenario that refers to `policies`.
    ///
    /// # Errors
    ///
    /// See [`playback`](Results::playback).
    pub fn playback_with(&self, max_memory: u64, policies: &Policies) -> Result<String, Error> {
        let (Some(path), Summary::Run(summary)) = (self.path(), &self.summary) else {
            return Err(Error::input("playback requires the saved results of a single run"));
        };
        let scenario = self.scenario(policies)?.max_memory(max_memory);
        let selection = scenario.select(1)?;
        let expected = selection.campaign.expected_properties(selection.setting().number);
        let run = record_run(&selection.config, expected, &InitialView::default())
            .map_err(|error| scenario.input_error(error.into()))?;
        if summary.digest != format!("{:032x}", run.digest) {
            let reason = "cannot play back the run: these results come from a different build or different policies, so the \
                 stored scenario now produces a different run";
            return Err(Error::for_file(&path.to_string_lossy())(reason));
        }
        let page = PlaybackPage {
            name: self.name(),
            about: dynamo_sim_results::display_about(&selection.campaign.loaded),
            seeds: &[summary.seed],
            settings: vec![&selection.setting().values[..]],
            initial_setting: 0,
            runs: vec![pack_runs(vec![run.data])],
            visibility: Vec::new(),
        };
        Ok(page.render())
    }
}

/// Measures over many seeds how soon the script's write becomes visible to reads in one setting.
fn measure_visibility(campaign: &Campaign, setting: usize) -> Result<Json, InputError> {
    let first = campaign.seeds.0;
    let config = |seed: u64| campaign.config(setting, seed).map(|(config, _)| config).map_err(InputError::new);
    let first_config = config(first)?;
    let probe = VisibilityProbe::from_config(&first_config).ok_or_else(|| {
        InputError::new(
            "cannot animate these settings together, because only some of them measure when a write becomes visible",
        )
        .hint("narrow the selection with --where or --setting")
    })?;
    let counts = probe.count_stale_reads(first..first.saturating_add(COUNTED_SEEDS), config)?;
    Ok(probe.encode(&first_config, COUNTED_SEEDS, &counts))
}
