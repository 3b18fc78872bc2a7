//! All runs of a scenario, in parallel, but in an order that does not depend on the number of threads.

use std::path::PathBuf;

use rayon_core::{ThreadPool, ThreadPoolBuilder};

use super::Common;
use super::load::{load_drawn, open};
use super::out::{Stop, about, say};
use super::panics::caught;
use crate::campaign::fold::Record;
use crate::campaign::swarm::BUILT_IN;
use crate::campaign::{Campaign, Kept, Played, Replication, Wanted, play};
use crate::cluster::config::RunConfig;
use crate::report::command::{assignments, quoted};
use crate::scenario::sweep::describe;

/// The error if a history is requested for several runs.
pub(super) const NO_HISTORY: &str = "no history is written of more than one run; --seed picks one";

/// The runs of a command.
pub(super) struct Plan<'a> {
    /// The name of the scenario in messages.
    pub file: &'a str,
    pub campaign: Campaign,
    pub notices: Vec<String>,
    /// N, R and W by setting.
    pub replication: Vec<Replication>,
    /// Whether faults and settings were drawn for the seed, as `check` does.
    is_drawn: bool,
}

impl<'a> Plan<'a> {
    /// Reads a scenario and plans its runs; with `chaos` faults and settings are drawn for the seed. Invalid runs are
    /// reported before anything is written or simulated.
    pub fn read(file: &'a str, common: &Common, chaos: bool) -> Result<Plan<'a>, Stop> {
        let (loaded, drawn) = load_drawn(&*open(file)?, &common.set, chaos, common.seed)?;
        let base = loaded.base.seed.0;
        let seed = drawn.or(common.seed).map(|seed| (seed, seed));
        let seeds = seed.or_else(|| common.seeds.map(|seeds| seeds.bounds(base)));
        let campaign = Campaign::new(loaded, seeds).map_err(about(file))?;
        let (replication, mut notices) = campaign.first_runs().map_err(about(file))?;
        if !campaign.is_single() && campaign.loaded.base.measure.history {
            notices.push(NO_HISTORY.into());
        }
        Ok(Plan { file, campaign, notices, replication, is_drawn: chaos })
    }

    /// The hash of the scenario and of what was set.
    pub fn hash(&self) -> String {
        format!("{:032x}", self.campaign.loaded.hash)
    }

    /// The default output directory.
    pub fn results(&self, name: &str) -> PathBuf {
        PathBuf::from("results").join(&self.campaign.loaded.name).join(name)
    }

    /// Plays a run, and catches panics.
    pub fn play_one(&self, setting: usize, seed: u64) -> Result<Record, String> {
        let Campaign { loaded, wanted, .. } = &self.campaign;
        caught(|| self.campaign.play_one(setting, seed))
            .unwrap_or_else(|why| Ok(Record::failed(Kept::failed(loaded.settings[setting].number, seed, wanted, why))))
    }

    /// The command that repeats a run.
    pub fn replay(&self, setting: u32, seed: u64, set: &[(String, String)]) -> String {
        let file = if self.file == BUILT_IN { String::new() } else { format!(" {}", quoted(self.file)) };
        let chaos = if self.is_drawn { " --chaos" } else { "" };
        let setting =
            if self.campaign.loaded.settings.len() > 1 { format!(" --setting {setting}") } else { String::new() };
        format!("dynamo-sim replay{file}{chaos}{setting} --seed {seed}{}", assignments(set))
    }

    /// Reports a run that panicked, with the command that repeats it.
    pub fn say_failed(&self, run: &Kept, set: &[(String, String)]) {
        let Some(why) = &run.failed else { return };
        let setting = self.campaign.loaded.settings.iter().find(|setting| setting.number == run.setting);
        let setting = setting.map(|setting| describe(&setting.values)).filter(|words| !words.is_empty());
        let of = setting.map_or(String::new(), |words| format!(", setting {} ({words})", run.setting));
        say(&format!(
            "{}{of}, seed {}: a bug of the program: {why}; {}",
            self.file,
            run.seed,
            self.replay(run.setting, run.seed, set)
        ));
    }
}

/// A pool with this number of threads, by default one per core.
///
/// # Errors
/// If no threads can be created.
pub(super) fn pool(threads: Option<u16>) -> Result<ThreadPool, String> {
    let pool = ThreadPoolBuilder::new().num_threads(threads.map_or(0, usize::from));
    pool.build().map_err(|error| error.to_string())
}

/// Does the work for each item as a task of the pool. The results are in the order of the items.
pub(super) fn parallel_map<T: Sync, R: Send, C: FromIterator<R>>(
    pool: &ThreadPool,
    items: &[T],
    work: impl Fn(&T) -> R + Sync,
) -> C {
    let mut results: Vec<Option<R>> = items.iter().map(|_| None).collect();
    pool.in_place_scope(|scope| {
        for (item, result) in items.iter().zip(&mut results) {
            scope.spawn(|_| *result = Some(work(item)));
        }
    });
    results.into_iter().map(|result| result.expect("a scope waits for its tasks")).collect()
}

/// Plays runs, each under the number of a setting, and hands them out in the order of the list.
///
/// # Errors
/// If no threads can be created.
pub(super) fn play_each(
    configs: &[(u32, RunConfig)],
    wanted: &Wanted,
    threads: Option<u16>,
) -> Result<Vec<Played>, String> {
    let one = |(setting, config): &(u32, RunConfig)| play(config, *setting, wanted, false);
    Ok(parallel_map(&pool(threads)?, configs, one))
}
