//! Repeats a sample of a sweep's stored runs to detect changes in a policy's behaviour. Results record a hash of the
//! policy's source code, but a policy may also depend on libraries, files or global state.

use std::collections::BTreeMap;

use dynamo_sim_campaign::runs::RunSummary;
use dynamo_sim_core::protocol::plugin;
use dynamo_sim_results::journal::Codec;
use dynamo_sim_results::{Provenance, journal, read_digests};

use crate::api::{Destination, Error, Existing, Job, Plan, Shard};

/// One in this many runs of a setting is repeated.
const STRIDE: usize = 50;

/// A sample of stored runs that use policies, which must give the same digests when they are simulated again.
#[derive(Debug)]
pub struct SpotCheck {
    plan: Plan,
    /// The stored digests of the runs to repeat, by setting and seed.
    digests: BTreeMap<(u32, u64), u128>,
    force_hint: String,
}

impl Plan {
    /// Samples the stored runs that a sweep into `destination` would keep, without changing the directory. Call this
    /// before [`begin_sweep`](Plan::begin_sweep), and again before the sweep is finished.
    pub fn spot_check(&self, destination: impl Into<Destination>) -> SpotCheck {
        self.build_spot_check(&destination.into(), None)
    }

    pub(in crate::api) fn build_spot_check(&self, destination: &Destination, shard: Option<Shard>) -> SpotCheck {
        let campaign = &*self.campaign;
        let mut sample = BTreeMap::new();
        let settings = campaign.loaded.settings.iter().filter(|setting| !setting.spec.policy_names().is_empty());
        if destination.existing != Existing::Overwrite && settings.clone().next().is_some() {
            let path = destination.path();
            let provenance = Provenance::from_campaign(campaign, shard.map(Shard::pair));
            let mut stored = read_digests(&path.join(journal::NAME), campaign, Some(&provenance));
            if shard.is_none() && self.earlier_runs(destination).is_some() {
                stored.extend(read_digests(&path.join(journal::FINISHED), campaign, None));
            }
            for setting in settings {
                let runs = stored.range((setting.number, 0)..=(setting.number, u64::MAX));
                // Sample backwards from the last run, and add the very first run. This detects state that a policy
                // carries from run to run: the first run differs in a process that has simulated others, and the last
                // differs in a fresh process.
                let first = if sample.is_empty() { runs.clone().next() } else { None };
                sample.extend(runs.rev().step_by(STRIDE).chain(first).map(|(run, digest)| (*run, *digest)));
            }
        }
        SpotCheck { plan: self.clone(), digests: sample, force_hint: destination.force_hint.clone() }
    }
}

impl SpotCheck {
    /// Returns the runs to simulate again.
    pub fn jobs(&self) -> Vec<Job> {
        self.digests.keys().map(|&(setting, seed)| Job { setting: setting as usize, seed }).collect()
    }

    /// Compares a run that a [`Worker`](crate::Worker) has simulated with the stored one.
    ///
    /// # Errors
    ///
    /// - [`Error::Stored`] if the line is damaged, or is not one of the [`jobs`](SpotCheck::jobs).
    /// - [`Error::Bug`] if the runs differ: a policy is not deterministic, or something that it uses has changed.
    pub fn verify(&self, run: &str) -> Result<(), Error> {
        let record = Codec::for_campaign(&self.plan.campaign).decode_current(run.as_bytes());
        let record = record.filter(|run| self.digests.contains_key(&(run.summary.setting, run.summary.seed)));
        self.compare(
            &record
                .ok_or_else(|| Error::stored("a run record is corrupt, or is not part of this spot check".into()))?
                .summary,
        )
    }

    /// Repeats the runs in this process.
    pub(in crate::api) fn simulate(&self) -> Result<(), Error> {
        let host = &*self.plan.scenario.host;
        self.jobs().into_iter().try_for_each(|job| self.compare(&self.plan.simulate_job(host, job)?.summary))
    }

    fn compare(&self, &RunSummary { setting, seed, digest, .. }: &RunSummary) -> Result<(), Error> {
        if self.digests[&(setting, seed)] == digest {
            return Ok(());
        }
        let names = Vec::from_iter(self.plan.campaign.loaded.settings[setting as usize].spec.policy_names());
        let message = format!(
            "is not deterministic, or a library or file that it uses has changed: repeating setting {setting} with \
             seed {seed} produced a different run. Get time and randomness from the policy's `cx` argument, and avoid \
             libraries with global state. Use {} to discard the stored runs",
            self.force_hint
        );
        Err(Error::Bug(plugin::failure_message(&names.join("` or `"), &message)))
    }
}
