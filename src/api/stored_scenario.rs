//! Restores the scenario of stored results, so that their runs can be repeated.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::stored_source::StoredSource;
use super::{Error, Policies, Results, Scenario};
use crate::kernel::digest::ContextHash;
use crate::results::provenance::Build;
use crate::results::reader::{Results as Tables, Row};
use crate::scenario::{Loaded, swarm};

/// The stored runs that a replay is compared with.
pub(super) struct StoredRuns {
    /// The digests by setting and seed. A run in which the simulator panicked has no digest.
    pub digests: BTreeMap<(u32, u64), Option<u128>>,
    pub context_hash: ContextHash,
    /// The reasons why a replay may differ from the stored run.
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
        let (source, origin) = (StoredSource::from_results(self)?, self.manifest.provenance());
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
        let mut caveats = self.changed_code(&loaded);
        // The manifest does not record `--chaos`, but its hash covers the drawn faults. The built-in profile also draws
        // settings.
        if !loaded.has_hash(hash) {
            let profile = source.clone().named(swarm::BUILT_IN);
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
        let stored =
            StoredRuns { digests: self.digests_by_run()?, context_hash: origin.build().context_hash(), caveats };
        Ok(Scenario { stored: Some(Arc::new(stored)), ..scenario })
    }

    /// A sentence for the program and for each policy that has changed since the results were made.
    fn changed_code(&self, loaded: &Loaded) -> Vec<String> {
        let (stored, current) = (self.manifest.provenance().build(), Build::current());
        let build = (stored != current).then(|| format!("The results are from {stored}, and this is {current}."));
        let is_known = |hash: &String| loaded.files.hashes.values().any(|own| format!("{own:032x}") == *hash);
        let changed = self.manifest.policies.iter().filter(|(_, hash)| !is_known(hash));
        build.into_iter().chain(changed.map(|(name, _)| format!("The code of policy {name} has changed."))).collect()
    }

    pub(super) fn digests_by_run(&self) -> Result<BTreeMap<(u32, u64), Option<u128>>, Error> {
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
