//! A check whose seeds are judged in other processes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::{Check, CheckOptions, Error, Host, Scenario};
use crate::campaign::Campaign;
use crate::campaign::check::SeedResult;
use crate::campaign::check::wire::{Reader, Wire};
use crate::results::provenance::{DataHashes, Provenance};

/// The runs of a seed, one for each setting, or the reason why the seed gives no valid run.
type JudgedSeed = Result<Vec<SeedResult>, String>;

/// `Err(None)` ends the work early without an error.
type Continue = Result<(), Option<Error>>;

/// The seeds of a check that is ready to begin.
pub(super) struct SeedWork<'a> {
    pub campaign: &'a Campaign,
    pub seeds: &'a [u64],
    pub judge: &'a (dyn Fn(&u64) -> JudgedSeed + Sync),
    /// Takes each judged seed with its position in `seeds`, in any order.
    pub take: &'a mut dyn FnMut(usize, JudgedSeed) -> Continue,
}

/// Decides where the seeds of a check are judged.
pub(super) type Distribute<'a> = dyn FnMut(SeedWork<'_>) -> Continue + 'a;

/// A check whose seeds the caller distributes. Every process makes the same plan with the same build: workers
/// [`judge`](CheckPlan::judge) some seeds each, and one process passes their records to [`finish`](CheckPlan::finish).
#[derive(Clone, Debug)]
pub struct CheckPlan {
    scenario: Scenario,
    options: CheckOptions,
    seeds: Arc<[u64]>,
    data: DataHashes,
}

impl Scenario {
    /// Plans a check for several processes or machines. Its result is that of [`check_with`](Scenario::check_with).
    pub fn plan_check(&self, options: &CheckOptions) -> Result<CheckPlan, Error> {
        self.with_seed_work(options, |work| CheckPlan {
            scenario: self.clone(),
            options: *options,
            seeds: work.seeds.into(),
            data: Provenance::of(work.campaign, None).data.unwrap_or_default(),
        })
    }

    /// Begins a check, calls `act`, and abandons the check. A worker thereby judges seeds with the same code as a local
    /// check.
    fn with_seed_work<T>(&self, options: &CheckOptions, act: impl Fn(SeedWork<'_>) -> T) -> Result<T, Error> {
        let mut result = None;
        let ended = self.check_by(options, &mut |work| {
            // The result is dropped after a stop, since a stopped run looks like a failed one.
            let outcome = act(work);
            if !self.host.is_stopped() {
                result = Some(outcome);
            }
            Err(Some(Error::interrupted()))
        });
        result.ok_or_else(|| ended.err().expect("an abandoned check has no result"))
    }
}

impl CheckPlan {
    /// The seeds to judge.
    pub fn seeds(&self) -> &[u64] {
        &self.seeds
    }

    /// The hash of each data file, by name.
    pub fn data_files(&self) -> DataHashes {
        self.data.clone()
    }

    /// Replaces the plan's [`Host`], which controls threads, cancellation and progress reports.
    pub fn host(self, host: Arc<dyn Host>) -> CheckPlan {
        CheckPlan { scenario: self.scenario.host(host), ..self }
    }

    /// Simulates and judges some of the plan's seeds, and returns a record for each. Only this build can read them.
    pub fn judge(&self, seeds: &[u64]) -> Result<Vec<Vec<u8>>, Error> {
        self.scenario.with_seed_work(&self.options, |SeedWork { campaign, judge, .. }| {
            let origin = self.origin(campaign);
            self.scenario.host.map(seeds, |seed| {
                let mut record = Vec::new();
                (*seed, judge(seed)).write_to(&mut record);
                record.extend(checksum(&record, origin));
                record
            })
        })
    }

    /// Adds up the records of all seeds, which may come in any order. The experiments that find the causes of harms
    /// run in this process.
    ///
    /// # Errors
    /// Among other cases, if a record is missing, damaged, a duplicate, or of another check.
    pub fn finish(&self, records: impl IntoIterator<Item = Vec<u8>>) -> Result<Check, Error> {
        let mut records = records.into_iter();
        self.scenario.check_by(&self.options, &mut |work| self.take_all(&mut records, work))
    }

    fn take_all(&self, records: &mut dyn Iterator<Item = Vec<u8>>, work: SeedWork<'_>) -> Continue {
        let mut missing: BTreeMap<u64, usize> = work.seeds.iter().copied().zip(0..).collect();
        let origin = self.origin(work.campaign);
        let mut leaked = BTreeSet::new();
        let refusal = || Error::stored("the record of a seed is damaged, from another check, or a duplicate".into());
        for record in records {
            let intact = record.split_last_chunk().filter(|(bytes, sum)| checksum(bytes, origin) == **sum);
            let mut reader = Reader { bytes: intact.ok_or_else(refusal)?.0, leaked: &mut leaked };
            let (seed, runs) = <(u64, JudgedSeed)>::read_from(&mut reader).ok_or_else(refusal)?;
            (work.take)(missing.remove(&seed).ok_or_else(refusal)?, runs)?;
        }
        match missing.into_keys().next() {
            Some(seed) => Err(Some(Error::stored(format!("the record of seed {seed} is missing")))),
            None => Ok(()),
        }
    }

    /// A hash of everything that decides how seeds are judged.
    fn origin(&self, campaign: &Campaign) -> u64 {
        xxh3_64(format!("{} {:?}", Provenance::of(campaign, None).identity(), self.options).as_bytes())
    }
}

fn checksum(bytes: &[u8], origin: u64) -> [u8; 8] {
    xxh3_64_with_seed(bytes, origin).to_le_bytes()
}
