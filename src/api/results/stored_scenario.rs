//! Restores the scenario of stored results, so that their runs can be repeated.

use std::collections::BTreeMap;
use std::sync::Arc;

#[cfg(feature = "cli")]
use dynamo_sim_compare::main_metrics;
use dynamo_sim_core::kernel::ContextHash;
use dynamo_sim_results::Build;
use dynamo_sim_results::reader::{Results as Tables, Row};
use dynamo_sim_scenario::Loaded;
use dynamo_sim_scenario::generate::swarm;

use super::stored_source::StoredSource;
use crate::api::{Error, Policies, Results, Scenario};

/// The values of the [`main_metrics`], by setting and seed.
#[cfg(feature = "cli")]
type MetricsByRun = BTreeMap<(u32, u64), Vec<Option<f64>>>;

/// The stored runs that a replay is compared with.
pub(in crate::api) struct StoredRuns {
    /// The digests by setting and seed. A run in which the simulator panicked has no digest.
    pub digests: BTreeMap<(u32, u64), Option<u128>>,
    pub context_hash: ContextHash,
    /// The reasons why a replay may differ from the stored run.
    pub caveats: Vec<String>,
    /// Advice on how to reproduce the stored runs if a replay differs.
    #[cfg(feature = "cli")]
    pub mismatch_hint: Option<String>,
    #[cfg(feature = "cli")]
    pub metrics: MetricsByRun,
}

impl StoredRuns {
    /// Returns the seeds that a setting was run with, in order.
    pub(crate) fn seeds(&self, setting: u32) -> impl Iterator<Item = u64> {
        self.digests.range((setting, 0)..=(setting, u64::MAX)).map(|((_, seed), _)| *seed)
    }
}

impl Results {
    /// Restores the scenario of these results, with their seeds, overrides and data files.
    ///
    /// Its [`replay`](Scenario::replay) is compared with the stored run. Results contain no code, so the caller must
    /// supply the `policies` that the scenario names.
    ///
    /// # Errors
    ///
    /// - [`Error::Scenario`] if a policy is missing, or if a data file is missing or has changed. The message says
    ///   where to put the file.
    /// - [`Error::Stored`] if a result file is missing, damaged or has changed.
    ///
    /// # Examples
    ///
    /// ```
    /// use dynamo_sim::{Policies, Scenario};
    ///
    /// let run = Scenario::from_text(r#"{
    ///   "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }]
    /// }"#)?.seed(7).run()?;
    ///
    /// let replay = run.scenario(&Policies::default())?.replay()?;
    /// assert_eq!(replay.stored_digest(), Some(replay.digest()));
    /// # Ok::<(), dynamo_sim::Error>(())
    /// ```
    pub fn scenario(&self, policies: &Policies) -> Result<Scenario, Error> {
        let source = StoredSource::from_results(self)?;
        let provenance = self.manifest.provenance();
        let (first, last) = provenance.header.seeds;
        let restore = |source: &StoredSource| {
            let scenario = Scenario::from_loader(source.clone()).policies(policies);
            scenario.overrides(self.manifest.overrides().to_vec()).seeds(first..=last)
        };
        // The caller sets its memory limit later.
        let load =
            |scenario: &Scenario| scenario.clone().max_memory(u64::MAX).load_validated().map(|(loaded, _)| loaded);
        let hash = u128::from_str_radix(&self.manifest.scenario_hash, 16).unwrap_or_default();
        let mut scenario = restore(&source);
        let loaded = load(&scenario)?;
        let mut caveats = self.code_change_caveats(&loaded);
        // Formats before 16 do not record `--chaos`, but the stored hash includes the random faults. It also tells
        // whether they came with the random configuration of the built-in profile.
        if self.manifest.chaos || !loaded.has_hash(hash) {
            let fault_generator = provenance.build().fault_generator();
            let profile = source.clone().with_name(swarm::BUILT_IN);
            let mut with_chaos = [source, profile]
                .into_iter()
                .map(|source| Scenario { fault_generator, ..restore(&source).chaos(true) });
            match with_chaos.find(|scenario| load(scenario).is_ok_and(|loaded| loaded.has_hash(hash))) {
                Some(found) => scenario = found,
                None => caveats.push(
                    "The original run cannot be reconstructed exactly: its build generated different faults for \
                     --chaos, or did not record all --set options. \
                     The replay uses only the stored scenario and overrides."
                        .into(),
                ),
            }
        }
        let stored = StoredRuns {
            digests: self.digests_by_run()?,
            context_hash: provenance.build().context_hash(),
            caveats,
            #[cfg(feature = "cli")]
            mismatch_hint: self.mismatch_hint(&loaded),
            #[cfg(feature = "cli")]
            metrics: self.metrics_by_run()?,
        };
        Ok(Scenario { stored_runs: Some(Arc::new(stored)), ..scenario })
    }

    /// Returns a caveat for the build and for each policy that has changed since the results were written.
    fn code_change_caveats(&self, loaded: &Loaded) -> Vec<String> {
        let stored = self.manifest.provenance().build();
        let current = Build::current();
        let build = if stored != current {
            Some(format!("The results were produced by {stored}, but you are running {current}."))
        } else {
            None
        };
        let changed = self.changed_policies(loaded).into_iter();
        build.into_iter().chain(changed.map(|name| format!("The code of policy {name} has changed."))).collect()
    }

    fn changed_policies(&self, loaded: &Loaded) -> Vec<&String> {
        let is_known = |hash: &String| loaded.files.hashes.values().any(|known| format!("{known:032x}") == *hash);
        self.manifest.policies.iter().filter(|(_, hash)| !is_known(hash)).map(|(name, _)| name).collect()
    }

    /// Returns advice on reproducing the stored runs, if different code produced them.
    #[cfg(feature = "cli")]
    fn mismatch_hint(&self, loaded: &Loaded) -> Option<String> {
        let build = self.manifest.provenance().build();
        let mut needs = Vec::new();
        if build != Build::current() {
            needs.push(build.to_string());
        }
        if !self.changed_policies(loaded).is_empty() {
            needs.push("the original policy code".into());
        }
        if needs.is_empty() {
            None
        } else {
            Some(format!("To reproduce the stored runs, use {}.", needs.join(" and ")))
        }
    }

    #[cfg(feature = "cli")]
    fn metrics_by_run(&self) -> Result<MetricsByRun, Error> {
        let columns: Vec<_> = main_metrics().iter().map(|metric| metric.column()).collect();
        let mut numbers = MetricsByRun::new();
        match self.tables()? {
            Tables::Run(run) => {
                let values = columns.iter().map(|column| run.values.metrics.get(column)?.as_f64());
                numbers.insert((0, run.values.seed), values.collect());
            }
            Tables::Sweep(sweep) => {
                for row in sweep.runs.rows() {
                    if let (Ok(setting), Ok(seed)) = (row.text("setting").parse(), row.text("seed").parse()) {
                        numbers.insert((setting, seed), columns.iter().map(|column| row.number(column)).collect());
                    }
                }
            }
        }
        Ok(numbers)
    }

    pub(in crate::api) fn digests_by_run(&self) -> Result<BTreeMap<(u32, u64), Option<u128>>, Error> {
        let digest = |text: &str| u128::from_str_radix(text, 16).ok();
        let parse_row = |row: Row<'_>| {
            Some(((row.text("setting").parse().ok()?, row.text("seed").parse().ok()?), digest(row.text("digest"))))
        };
        Ok(match self.tables()? {
            Tables::Run(run) => [((0, run.values.seed), digest(&run.values.digest))].into(),
            Tables::Sweep(sweep) => sweep.runs.rows().filter_map(parse_row).collect(),
        })
    }
}
