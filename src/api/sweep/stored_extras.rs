//! Makes a repeated command store again what an earlier one requested for the same runs, such as their history.
//!
//! The new results replace all earlier files, so the extras would otherwise be lost.

use std::path::PathBuf;
use std::sync::Arc;

use dynamo_sim_campaign::SummaryOptions;
use dynamo_sim_results::{ManifestFile, Provenance, StoredResults, journal};
use dynamo_sim_scenario::show::ShowEntry;

use crate::api::run::HISTORY_FILE;
use crate::api::{Destination, Existing, Plan};

/// The files, metrics and options that stored results have only because a command requested them.
#[derive(Default)]
pub(in crate::api) struct StoredExtras {
    pub has_history: bool,
    pub has_long_table: bool,
    /// The names of the metrics, series and histograms.
    recorded: Vec<String>,
    /// The `--show` and `--by` options.
    options: SummaryOptions,
}

impl StoredExtras {
    /// Returns the extras of the results in `destination`, if they are of the plan's scenario and build and may not
    /// simply be overwritten.
    pub(crate) fn read(plan: &Plan, destination: &Destination) -> StoredExtras {
        let Some(manifest) = read_matching_manifest(plan, destination) else { return StoredExtras::default() };
        let mut extras = StoredExtras {
            has_history: manifest.files.get(HISTORY_FILE).is_some(),
            has_long_table: manifest.files.get("long.csv").is_some(),
            recorded: manifest.recorded,
            options: manifest.request.unwrap_or_default(),
        };
        // An interrupted sweep can continue only with what its finished runs have recorded.
        let journal_path = destination.path().join(journal::NAME);
        if destination.existing != Existing::Overwrite
            && journal_path.is_file()
            && let Ok(interrupted) = journal::read_provenance(&journal_path)
        {
            extras.retain_recorded(|name| interrupted.has_recorded(name));
        }
        extras
    }

    /// Keeps only the metrics that the new runs have. The options go if any metric does, since they may need it.
    pub(super) fn retain_recorded(&mut self, is_available: impl Fn(&str) -> bool) {
        if !self.recorded.iter().all(|name| is_available(name)) {
            self.options = SummaryOptions::default();
        }
        self.recorded.retain(|name| is_available(name));
    }

    /// Returns these extras for a merge: with all that every shard has recorded, and with nothing that one lacks.
    pub(super) fn for_shards(mut self, shards: &[PathBuf], origins: &[Provenance]) -> StoredExtras {
        let is_in_all = |name: &str| origins.iter().all(|origin| origin.has_recorded(name));
        self.retain_recorded(is_in_all);
        if let Some(first) = origins.first() {
            self.recorded.extend(first.recorded().iter().filter(|name| is_in_all(name)).cloned());
        }

        let mut shown = shards.iter().map(|shard| Some(StoredResults::read(shard).ok()?.decoded.request?.show));
        if self.options.show.is_empty()
            && let Some(Some(first)) = shown.next()
            && shown.all(|other| other.as_ref() == Some(&first))
        {
            self.options.show = first;
        }
        self
    }
}

fn read_matching_manifest(plan: &Plan, destination: &Destination) -> Option<ManifestFile> {
    // Messages advise overwriting as the way to discard an interrupted sweep, which must not cost the finished one.
    if destination.existing == Existing::Overwrite && !journal::has_runs(&destination.path().join(journal::NAME)) {
        return None;
    }
    let manifest = StoredResults::read(destination.path()).ok()?.decoded;
    manifest.has_scenario_and_build_of(&Provenance::from_campaign(&plan.campaign, None)).then_some(manifest)
}

impl Plan {
    /// Returns a plan whose runs also record the extras. Their `--show` and `--by` apply unless the plan has its own.
    pub(in crate::api) fn with_extras(&self, extras: &StoredExtras) -> Plan {
        let mut plan = self.clone();
        if self.campaign.options.show.is_empty() {
            for name in &extras.options.show {
                let campaign = Arc::make_mut(&mut plan.campaign);
                let names = campaign.loaded.name_catalog();
                if ShowEntry::parse(name)
                    .and_then(|entry| campaign.loaded.show_config.add_columns(&entry, &names))
                    .is_ok()
                {
                    campaign.options.show.push(name.clone());
                }
            }
        }
        if self.campaign.options.by.is_none()
            && let Some(by) = &extras.options.by
            && let Ok(scenario) = self.scenario.clone().rank_by(by)
            && let Ok(campaign) = scenario.apply_ranking((*plan.campaign).clone())
        {
            plan.campaign = Arc::new(campaign);
        }
        for name in &extras.recorded {
            Arc::make_mut(&mut plan.campaign).loaded.show_config.record(name);
        }
        plan
    }
}
