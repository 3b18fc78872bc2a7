//! Makes a repeated command store again what an earlier one requested for the same runs, such as their history.
//!
//! The new results replace all earlier files, so the extras would otherwise be lost. They are stored but not printed.

use std::sync::Arc;

use dynamo_sim_results::{ManifestFile, Provenance, StoredResults, journal};

use crate::api::run::HISTORY_FILE;
use crate::api::{Destination, Existing, Plan};

/// The files and metrics that stored results have only because a command requested them.
#[derive(Default)]
pub(in crate::api) struct StoredExtras {
    pub has_history: bool,
    pub has_long_table: bool,
    /// The names of the metrics, series and histograms.
    pub recorded: Vec<String>,
}

impl StoredExtras {
    /// Returns the extras of the results in `destination`, if they are of the plan's scenario and build and may not
    /// simply be overwritten.
    pub(crate) fn read(plan: &Plan, destination: &Destination) -> StoredExtras {
        let Some(manifest) = read_matching_manifest(plan, destination) else { return StoredExtras::default() };
        let mut recorded = manifest.recorded;
        // An interrupted sweep can continue only with what its finished runs have recorded.
        let journal_path = destination.path().join(journal::NAME);
        if journal_path.is_file()
            && let Ok(interrupted) = journal::read_provenance(&journal_path)
        {
            recorded.retain(|name| interrupted.has_recorded(name));
        }
        StoredExtras {
            has_history: manifest.files.get(HISTORY_FILE).is_some(),
            has_long_table: manifest.files.get("long.csv").is_some(),
            recorded,
        }
    }
}

fn read_matching_manifest(plan: &Plan, destination: &Destination) -> Option<ManifestFile> {
    if destination.existing == Existing::Overwrite {
        return None;
    }
    let manifest = StoredResults::read(destination.path()).ok()?.decoded;
    manifest.has_scenario_and_build_of(&Provenance::from_campaign(&plan.campaign, None)).then_some(manifest)
}

impl Plan {
    /// Returns a plan whose runs also record the named metrics, series and histograms.
    pub(in crate::api) fn also_recording(&self, names: &[String]) -> Plan {
        let mut plan = self.clone();
        for name in names {
            Arc::make_mut(&mut plan.campaign).loaded.show_config.record(name);
        }
        plan
    }
}
