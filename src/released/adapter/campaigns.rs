//! The released methods of `Campaign` and its result types.

use std::borrow::Cow;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::runs::{Kept, KeptRecord, Played, Wanted};
use crate::campaign::advice::evidence::Evidence;
use crate::campaign::aggregate::{Aggregate, Record, Row, Rows};
use crate::campaign::runs::result::RunSummary;
use crate::campaign::runs::simulate::simulate;
use crate::campaign::{Campaign, Results, RunSummaries};
use crate::check::Judgement;
use crate::scenario::source::Source;
use crate::scenario::{Loaded, load};

impl Campaign {
    pub fn new(loaded: Loaded, seeds: Option<(u64, u64)>) -> Result<Campaign, String> {
        let campaign = Campaign::from_scenario(loaded, seeds)?;
        Ok(Campaign::with_wanted(Wanted::from_current(&campaign.checks), campaign))
    }

    pub fn with_unasserted(self) -> Campaign {
        Campaign::with_wanted(self.wanted.clone().with_unasserted(&self.expectations), self)
    }

    fn with_wanted(wanted: Wanted, mut campaign: Campaign) -> Campaign {
        (campaign.checks, campaign.wanted) = (wanted.to_current(), wanted);
        campaign
    }

    /// Returns the campaign with the caller's changes to `wanted` applied.
    pub(super) fn with_wanted_applied(&self) -> Cow<'_, Campaign> {
        if self.wanted.to_current() == self.checks {
            Cow::Borrowed(self)
        } else {
            Cow::Owned(Campaign::with_wanted(self.wanted.clone(), self.clone()))
        }
    }

    pub fn simulate_one(&self, setting: usize, seed: u64) -> Result<KeptRecord, String> {
        let (config, _) = self.config(setting, seed)?;
        let run = simulate(&config, self.loaded.settings[setting].number, &self.wanted.to_current(), true);
        Ok(KeptRecord::from_current(Record::from_run(&config, &run)))
    }

    pub fn play_one(&self, setting: usize, seed: u64) -> Result<KeptRecord, String> {
        self.simulate_one(setting, seed)
    }

    pub fn judge(&self, aggregate: Aggregate) -> Result<Results, String> {
        self.with_wanted_applied().conclude(aggregate.attach_checks(&self.wanted))
    }

    pub fn evidence(&self, aggregate: &Aggregate) -> io::Result<Evidence> {
        self.collect_evidence(&aggregate.clone().attach_checks(&self.wanted))
    }

    pub fn explain_steps(&self, run: &mut Played) {
        self.add_caveat_to_steps(run.seed, &mut run.end);
    }
}

fn to_kept_runs<'a>(runs: impl Iterator<Item = &'a RunSummary>) -> Vec<Arc<Kept>> {
    runs.map(|run| Arc::new(Kept::from_current(run))).collect()
}

impl Aggregate {
    pub fn add(&mut self, record: KeptRecord) -> bool {
        self.insert(record.into_current_without_checks())
    }

    pub fn add_stored(&mut self, record: KeptRecord, rows: Arc<dyn Rows>, position: u64) -> bool {
        self.insert_stored(record.into_current_without_checks(), rows, position)
    }

    pub fn runs(&self) -> impl Iterator<Item = &Kept> {
        self.released.get_or_init(|| to_kept_runs(self.summaries())).iter().map(|run| &**run)
    }

    pub fn each(&self, mut visit: impl FnMut(&Kept, &Row)) -> Result<(), String> {
        self.for_each_run(|run, row| visit(&Kept::from_current(run), row)).map_err(|error| error.to_string())
    }

    pub fn kept(&self, wanted: &Wanted) -> RunSummaries {
        self.clone().attach_checks(wanted).summaries_for_verdicts(&wanted.to_current())
    }

    /// Attaches the requested checks to each run, since `add` does not receive them.
    fn attach_checks(mut self, wanted: &Wanted) -> Aggregate {
        let checks = wanted.to_current();
        self.map_summaries(&|run| Kept::from_current(run).to_current(wanted, &checks));
        self
    }
}

impl RunSummaries {
    pub fn new(wanted: &Wanted, runs: impl IntoIterator<Item = impl Into<Arc<Kept>>>) -> RunSummaries {
        let checks = wanted.to_current();
        RunSummaries::from_runs(&checks, runs.into_iter().map(|run| run.into().to_current(wanted, &checks)))
    }

    pub fn runs(&self) -> &[Arc<Kept>] {
        self.released.get_or_init(|| to_kept_runs(self.as_slice().iter().map(|run| &**run)))
    }

    pub fn of(&self, setting: u32) -> &[Arc<Kept>] {
        let start = self.as_slice().partition_point(|run| run.setting < setting);
        &self.runs()[start..][..self.for_setting(setting).len()]
    }

    pub fn failed(&self) -> impl Iterator<Item = &Kept> {
        self.runs().iter().map(|run| &**run).filter(|run| run.failed.is_some())
    }

    pub fn status(&self, run: &Kept, judgements: &[Judgement]) -> &'static str {
        self.run_status(&run.clone().into_current_without_checks(), judgements).key()
    }
}

/// Simulates all settings of a scenario, with `overrides` applied (paths and values, as for `--set`). `seeds` gives the
/// first and last seed, and `None` uses the scenario's own. `progress` receives each run as it ends. Once `stop` is
/// set, no new run starts and the finished runs are evaluated.
///
/// # Errors
/// Returns all errors in the scenario, each with its location, path and reason.
pub fn run(
    source: &dyn Source,
    overrides: &[(String, String)],
    seeds: Option<(u64, u64)>,
    stop: &AtomicBool,
    progress: &mut dyn FnMut(&KeptRecord),
) -> Result<(Campaign, Results), String> {
    let campaign = Campaign::new(load(source, overrides).map_err(|errors| errors.to_string())?, seeds)?;
    let mut aggregate = Aggregate::default();
    for (setting, seed) in campaign.jobs() {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        let record = campaign.simulate_one(setting, seed)?;
        progress(&record);
        aggregate.add(record);
    }
    let results = campaign.judge(aggregate)?;
    Ok((campaign, results))
}
