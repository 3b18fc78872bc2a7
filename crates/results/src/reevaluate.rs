//! Loads the runs of a finished sweep for a campaign that differs from it only in its bounds and its ranking.

use std::io::BufReader;

use dynamo_sim_campaign::aggregate::Aggregate;
use dynamo_sim_campaign::runs::{Fact, FactValue, RunFacts};
use dynamo_sim_campaign::{Backfill, Campaign, MissingData};

use super::error::{Cause, StoredError};
use super::file_store::Store;
use super::journal::finished::for_each_record;
use super::journal::{Codec, FINISHED, Shelf};
use super::manifest::REEVALUATED_MARKER;
use super::merge::MergedRuns;
use super::provenance::{Build, Provenance};

pub enum LoadError {
    Unreadable(StoredError),
    Missing(MissingData),
}

impl From<StoredError> for LoadError {
    fn from(error: StoredError) -> LoadError {
        LoadError::Unreadable(error)
    }
}

/// Reads the journal in `store` into memory. `origin` is the provenance of its runs.
pub fn load(store: &Store, origin: Provenance, campaign: &Campaign) -> Result<MergedRuns, LoadError> {
    let path = store.file_path(FINISHED);
    let backfill = Backfill::new(campaign);
    let encoder = Codec::for_campaign(campaign);
    let mut decoder = encoder.clone();
    let mut aggregate = Aggregate::default();
    for_each_record::<LoadError>(
        &path,
        BufReader::new(store.reader(FINISHED)?),
        &mut decoder,
        &mut |mut record, decoder| {
            if let Some(property) = decoder.unchecked_property() {
                return Err(LoadError::Missing(MissingData::Property(property)));
            }
            backfill.complete(&mut record).map_err(LoadError::Missing)?;
            let reader = Shelf::in_memory(&record, &encoder);
            aggregate.insert_stored(record, reader, 0);
            Ok(())
        },
    )?;
    if aggregate.count() == 0 {
        return Err(Cause::NoFinishedRun.at(path).into());
    }
    for setting in &campaign.loaded.settings {
        aggregate.add_setting(setting.number);
    }

    let provenance = reevaluated_provenance(origin, campaign, aggregate.count());
    let mut notices = Vec::new();
    if provenance.build() != Build::current() {
        notices.push(format!("these runs were simulated by {}", provenance.build()));
    }
    if provenance.partial.is_some() {
        notices.push("the settings have different numbers of seeds; each verdict uses the seeds that were run".into());
    }
    if aggregate.summaries().any(|run| run.fact(&Fact::Backlog) == Some(FactValue::NotStored)) {
        notices
            .push("these runs did not record whether queues were still growing; rerun the sweep to check this".into());
    }
    Ok(MergedRuns { aggregate, provenance, notices })
}

fn reevaluated_provenance(origin: Provenance, campaign: &Campaign, runs: usize) -> Provenance {
    let mut provenance = Provenance::from_campaign(campaign, None);
    provenance.header.program = origin.header.program;
    provenance.mark = origin.mark;
    provenance.data = origin.data;
    provenance.recorded = origin.recorded;
    if !provenance.recorded.iter().any(|name| name == REEVALUATED_MARKER) {
        provenance.recorded.push(REEVALUATED_MARKER.into());
    }
    let planned = campaign.budget() * campaign.loaded.settings.len();
    if runs < planned {
        provenance.partial = Some((runs as u64, planned as u64));
    }
    provenance
}
