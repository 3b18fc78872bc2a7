//! A distributed check, whose seeds are evaluated in other processes.

use std::collections::BTreeMap;
use std::sync::Arc;

use dynamo_sim_campaign::Campaign;
use dynamo_sim_results::{DataHashes, Provenance};
use dynamo_sim_search::check::SeedResult;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::api::{Check, CheckOptions, Error, Host, Scenario};

/// The runs of a seed, one for each setting, or the reason why the seed gives no valid run.
type SeedOutcome = Result<Vec<SeedResult>, String>;

/// `Err(None)` ends the work early without an error.
type DistributeResult = Result<(), Option<Error>>;

/// The seeds of a check that is ready to start, with the callbacks that evaluate and collect them.
pub(in crate::api) struct SeedWork<'a> {
    pub campaign: &'a Campaign,
    pub seeds: &'a [u64],
    pub evaluate: &'a (dyn Fn(&u64) -> SeedOutcome + Sync),
    /// Receives each evaluated seed with its index in `seeds`, in any order.
    pub on_result: &'a mut dyn FnMut(usize, SeedOutcome) -> DistributeResult,
}

/// Decides where the seeds of a check are evaluated.
pub(in crate::api) type Distributor<'a> = dyn FnMut(SeedWork<'_>) -> DistributeResult + 'a;

/// A check whose seeds the caller distributes.
///
/// Every process creates the same plan with the same build. Each worker calls [`judge`](CheckPlan::judge) on some of
/// the seeds, and one process passes all records to [`finish`](CheckPlan::finish).
///
/// # Examples
///
/// ```
/// use dynamo_sim::{CheckOptions, Scenario};
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }]
/// }"#)?;
/// let plan = scenario.seeds(1..=3).plan_check(&CheckOptions::default())?;
///
/// let records = [plan.judge(&[3])?, plan.judge(&[1, 2])?].concat();
/// assert_eq!(plan.finish(records)?.seed_count(), 3);
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct CheckPlan {
    scenario: Scenario,
    options: CheckOptions,
    seeds: Arc<[u64]>,
    data_hashes: DataHashes,
}

impl Scenario {
    /// Plans a check for several processes or machines. It gives the same result as
    /// [`check_with`](Scenario::check_with).
    ///
    /// # Errors
    ///
    /// See [`check`](Scenario::check). Errors of individual seeds are reported by [`CheckPlan::finish`].
    pub fn plan_check(&self, options: &CheckOptions) -> Result<CheckPlan, Error> {
        self.with_seed_work(options, |work| CheckPlan {
            scenario: self.clone(),
            options: *options,
            seeds: work.seeds.into(),
            data_hashes: Provenance::from_campaign(work.campaign, None).data.unwrap_or_default(),
        })
    }

    /// Sets up a check, passes its `SeedWork` to `action`, and then aborts the check. This detour lets a worker
    /// evaluate seeds with the same code as a local check.
    fn with_seed_work<T>(&self, options: &CheckOptions, action: impl Fn(SeedWork<'_>) -> T) -> Result<T, Error> {
        let mut result = None;
        let abandoned = self.run_check(options, &mut |work| {
            // Discard the result after a cancellation, since a cancelled run looks like a failed one.
            let outcome = action(work);
            if !self.host.is_stopped() {
                result = Some(outcome);
            }
            Err(Some(Error::interrupted()))
        });
        result.ok_or_else(|| abandoned.err().expect("an abandoned check has no result"))
    }
}

impl CheckPlan {
    /// Returns the seeds to evaluate.
    pub fn seeds(&self) -> &[u64] {
        &self.seeds
    }

    /// Returns the hash of each data file, by name.
    pub fn data_files(&self) -> DataHashes {
        self.data_hashes.clone()
    }

    /// Replaces the plan's [`Host`], which controls threads, cancellation and progress reports.
    pub fn host(self, host: Arc<dyn Host>) -> CheckPlan {
        CheckPlan { scenario: self.scenario.host(host), ..self }
    }

    /// Simulates and evaluates some of the plan's seeds, and returns a record for each. Only this build can read the
    /// records.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Interrupted`] if the host cancels the work. The scenario is loaded again, so the errors of
    /// [`Scenario::plan_check`] can also occur.
    pub fn judge(&self, seeds: &[u64]) -> Result<Vec<Vec<u8>>, Error> {
        self.scenario.with_seed_work(&self.options, |SeedWork { campaign, evaluate, .. }| {
            let fingerprint = self.fingerprint(campaign);
            self.scenario.host.map(seeds, |seed| {
                let mut record = postcard::to_vec(&(*seed, evaluate(seed))).expect("every value has an encoding");
                record.extend(checksum(&record, fingerprint));
                record
            })
        })
    }

    /// Combines the records of all seeds, which may come in any order. The experiments that find the causes of harms
    /// run in this process.
    ///
    /// # Errors
    ///
    /// - [`Error::Stored`] if a record is missing, damaged, a duplicate, or from another check.
    /// - Any error of [`Scenario::check`].
    pub fn finish(&self, records: impl IntoIterator<Item = Vec<u8>>) -> Result<Check, Error> {
        let mut records = records.into_iter();
        self.scenario.run_check(&self.options, &mut |work| self.collect_records(&mut records, work))
    }

    fn collect_records(&self, records: &mut dyn Iterator<Item = Vec<u8>>, work: SeedWork<'_>) -> DistributeResult {
        let mut missing: BTreeMap<u64, usize> = work.seeds.iter().copied().zip(0..).collect();
        let fingerprint = self.fingerprint(work.campaign);
        let invalid_record =
            || Error::stored("a seed record is corrupt, belongs to another check, or is a duplicate".into());
        for record in records {
            let intact = record.split_last_chunk().filter(|(bytes, sum)| checksum(bytes, fingerprint) == **sum);
            let (bytes, _) = intact.ok_or_else(invalid_record)?;
            let (seed, runs): (u64, SeedOutcome) = postcard::from_bytes_exact(bytes).map_err(|_| invalid_record())?;
            (work.on_result)(missing.remove(&seed).ok_or_else(invalid_record)?, runs)?;
        }
        match missing.into_keys().next() {
            Some(seed) => Err(Some(Error::stored(format!("missing record for seed {seed}")))),
            None => Ok(()),
        }
    }

    /// Returns a hash of everything that determines how seeds are evaluated.
    fn fingerprint(&self, campaign: &Campaign) -> u64 {
        xxh3_64(format!("{} {:?}", Provenance::from_campaign(campaign, None).identity(), self.options).as_bytes())
    }
}

fn checksum(bytes: &[u8], fingerprint: u64) -> [u8; 8] {
    xxh3_64_with_seed(bytes, fingerprint).to_le_bytes()
}
