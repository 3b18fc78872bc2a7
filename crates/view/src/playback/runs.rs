//! Simulates and records the runs of a playback page.

use std::collections::BTreeSet;

use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::runs::{Checks, simulate_observed};
use dynamo_sim_core::check::Property;
use dynamo_sim_core::cluster::{Action, RunConfig};
use dynamo_sim_data::InputError;
use dynamo_sim_results::command::choices;
use dynamo_sim_trace::collect_violations;
use dynamo_sim_trace::recording::Recorder;
use serde_json::Value as Json;

use super::initial_view::anomaly_count;
use super::{InitialView, PlaybackPage, encode_run, pack_runs};

/// The maximum number of messages in one seed's runs, on a page with several settings.
const MAX_MESSAGES: usize = 100_000;
/// The maximum number of nodes that a page has lanes for.
const MAX_NODES: usize = 1_000;

/// Returns whether a run has no operations and no faults.
pub fn is_idle(config: &RunConfig) -> bool {
    config.groups.is_empty()
        && config.duration.is_none()
        && config.steps.iter().all(|step| matches!(step.action, Action::Inspect(_)))
}

/// A run encoded for the page.
pub struct RecordedRun {
    pub data: Json,
    pub digest: u128,
    message_count: usize,
    /// The number of kinds of anomalies in the run.
    anomaly_count: usize,
}

/// The runs of one seed in all settings of a page.
pub struct SeedRuns {
    pub data: Json,
    anomaly_counts: Vec<usize>,
}

impl SeedRuns {
    /// Returns the setting to open with: `default`, unless it has no anomaly and another setting does.
    pub fn initial_setting(&self, default: usize) -> usize {
        let counts = &self.anomaly_counts;
        let max = counts.iter().copied().max().filter(|max| *max > 0 && counts[default] == 0);
        counts.iter().position(|count| Some(*count) == max).unwrap_or(default)
    }
}

/// Records a run, and checks the properties that the scenario asserts.
pub fn record_run(
    config: &RunConfig,
    properties: BTreeSet<Property>,
    opening: &InitialView<'_>,
) -> Result<RecordedRun, InputError> {
    if is_idle(config) {
        let reason = "nothing to play back: the scenario has no clients, and its script only inspects state";
        return Err(InputError::new(reason));
    }
    let nodes = config.node_names.len();
    if nodes > MAX_NODES {
        let reason = format!("playback supports at most {MAX_NODES} nodes, got {nodes}");
        return Err(InputError::new(reason).hint("use `trace` to print the run as text"));
    }
    let mut recorder = Recorder::new(config);
    let mut checker = recorder.checker();
    let run = simulate_observed(
        config,
        0,
        &Checks { properties, ..Checks::default() }.into(),
        false,
        vec![&mut recorder, &mut checker],
    );
    let recording = recorder.finish(run.end.ended_at, checker);
    let violation = collect_violations(&recording, config, &run).into_iter().min_by_key(|violation| violation.at);
    Ok(RecordedRun {
        data: encode_run(config, &recording, violation.as_ref(), opening)?,
        digest: run.end.digest,
        message_count: recording.messages.len(),
        anomaly_count: anomaly_count(&recording),
    })
}

/// Simulates and records one seed in each setting.
pub fn simulate_seed(
    campaign: &Campaign,
    settings: &[usize],
    seed: u64,
    opening: &InitialView<'_>,
) -> Result<SeedRuns, InputError> {
    let mut messages = 0;
    let record_setting = |index: &usize| {
        let expected = campaign.expected_properties(campaign.loaded.settings[*index].number);
        let run = record_run(&campaign.config(*index, seed).map_err(InputError::new)?.0, expected, opening)?;
        messages += run.message_count;
        if messages > MAX_MESSAGES && settings.len() > 1 {
            let choices = choices(&campaign.loaded.settings, settings);
            return Err(InputError::new(format!(
                "too many messages to play back (more than {MAX_MESSAGES} in total): {choices}"
            )));
        }
        Ok(run)
    };
    let runs: Vec<RecordedRun> = settings.iter().map(record_setting).collect::<Result<_, InputError>>()?;
    let anomaly_counts = runs.iter().map(|run| run.anomaly_count).collect();
    Ok(SeedRuns { data: pack_runs(runs.into_iter().map(|run| run.data).collect()), anomaly_counts })
}

/// Renders the playback page for one seed. `settings` are indices into the scenario's settings.
///
/// # Errors
/// Fails if there is nothing to animate, or too much for a page.
pub fn page(campaign: &Campaign, settings: &[usize], seed: u64) -> Result<String, String> {
    let loaded = &campaign.loaded;
    let runs = simulate_seed(campaign, settings, seed, &InitialView::default())?;
    let page = PlaybackPage {
        name: &loaded.name,
        about: dynamo_sim_results::display_about(loaded),
        seeds: &[seed],
        settings: settings.iter().map(|index| &loaded.settings[*index].values[..]).collect(),
        initial_setting: runs.initial_setting(0),
        runs: vec![runs.data],
        visibility: Vec::new(),
    };
    Ok(page.render())
}
