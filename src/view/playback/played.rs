//! Plays runs for a page.

use serde_json::Value as Json;

use super::{Opening, Runs, data, together};
use crate::campaign::Campaign;
use crate::cluster::config::{Action, RunConfig};
use crate::results::command::choices;
use crate::trace::recording::record;

/// Messages of the runs of a seed, on a page with several settings.
const MESSAGES: usize = 100_000;
/// Nodes that a page has lanes for.
const NODES: usize = 1_000;

/// Whether a run has no operations and no faults.
pub(crate) fn is_still(config: &RunConfig) -> bool {
    config.groups.is_empty()
        && config.duration.is_none()
        && config.steps.iter().all(|step| matches!(step.action, Action::Inspect(_)))
}

/// A run as a page has it, with the number of its messages and its digest.
pub(crate) fn recorded(config: &RunConfig, opening: &Opening<'_>) -> Result<(Json, usize, u128), String> {
    if is_still(config) {
        return Err("there is nothing to play: no clients, and a script that only looks".into());
    }
    let nodes = config.node_names.len();
    if nodes > NODES {
        return Err(format!("{nodes} nodes are too many for a page (at most {NODES}); trace prints them as text"));
    }
    let (recording, end) = record(config);
    Ok((data(config, &recording, opening)?, recording.messages.len(), end.digest))
}

/// The runs of a seed.
pub(crate) fn played(
    campaign: &Campaign,
    settings: &[usize],
    seed: u64,
    opening: &Opening<'_>,
) -> Result<Json, String> {
    let mut messages = 0;
    let one = |at: &usize| {
        let (run, count, _) = recorded(&campaign.config(*at, seed)?.0, opening)?;
        messages += count;
        if messages > MESSAGES && settings.len() > 1 {
            let choices = choices(&campaign.loaded.settings, settings);
            return Err(format!("more than {MESSAGES} messages in {choices}"));
        }
        Ok(run)
    };
    settings.iter().map(one).collect::<Result<Vec<Json>, String>>().map(together)
}

/// The page of the runs that some settings, by their places in the list of the scenario's, have with a seed.
///
/// # Errors
/// There is nothing to play, or too much for a page.
pub fn page(campaign: &Campaign, settings: &[usize], seed: u64) -> Result<String, String> {
    let loaded = &campaign.loaded;
    let runs = vec![played(campaign, settings, seed, &Opening::default())?];
    let page = Runs {
        name: &loaded.name,
        about: &loaded.about,
        seeds: &[seed],
        settings: settings.iter().map(|at| &loaded.settings[*at].values[..]).collect(),
        opens: 0,
        runs,
        visibility: Vec::new(),
    };
    Ok(page.page())
}
