//! Estimates durability and availability from failure rates.

#[cfg(not(target_family = "wasm"))]
mod files;

use core::time::Duration;
use std::ops::Range;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

pub use dynamo_sim_campaign::nines::{Bias, Cause, Risk};
use dynamo_sim_campaign::nines::{
    Episode, EpisodeOptions, EpisodeRunner, MAX_EPISODES, RepairTimeCache, RiskAnalysis, SettingRisks, evaluate_limits,
    refers_to_nines,
};
use dynamo_sim_campaign::runs::{Abort, Fact, FactValue};
use dynamo_sim_campaign::verdicts::{OpportunityCheck, expect};
use dynamo_sim_core::check::ExpectationResult;
use dynamo_sim_core::cluster::texts;
use dynamo_sim_core::measure::RiskKind;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_data::pretty;
use dynamo_sim_plot::Drawing;
use dynamo_sim_results::data_hashes;
use dynamo_sim_scenario::Loaded;

use crate::api::{Error, Figure, Host, Progress, Scenario, Status};

/// The default target for the relative error of the simulated loss rates: 20 %.
const DEFAULT_PRECISION: f64 = 0.2;
/// The smallest relative error that may be requested: 0.1 %. Reaching it takes millions of simulated failure episodes.
const MIN_PRECISION: f64 = 0.001;
/// The default limit on the number of simulated failure episodes per setting.
const DEFAULT_BUDGET: u64 = 20_000;

/// The estimated durability and availability of each setting.
///
/// # Examples
///
/// ```
/// use dynamo_sim::Scenario;
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2,
///   "cluster": { "nodes": 3, "replication": { "n": 3, "r": 2, "w": 3, "quorum": "strict" } },
///   "failures": { "machine": { "mtbf": "8760h", "back_after": "1h" } }
/// }"#)?;
/// let nines = scenario.nines()?;
///
/// // Writes need all three nodes, and each node is down for one hour a year.
/// let setting = nines.settings().next().expect("there is one setting");
/// let unavailability = setting.writes_without_quorum().expect("the estimate is conclusive").value;
/// assert!((unavailability / (3.0 / 8760.0) - 1.0).abs() < 0.05);
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
#[doc(alias = "Durability", alias = "Availability")]
pub struct Nines {
    loaded: Loaded,
    goal: EpisodeOptions,
    rows: Vec<SettingRisks>,
    /// The notices of each setting.
    notes: Vec<Vec<String>>,
    /// The verdicts on the expectations that limit these risks.
    limits: Vec<ExpectationResult>,
    /// The notices about the whole scenario.
    notices: Vec<String>,
}

/// The durability and availability of one setting. A risk is `None` if its estimate is inconclusive. A risk of data
/// loss is also `None` if no disk fails.
#[derive(Clone, Copy)]
pub struct NinesSetting<'a>(&'a SettingRisks, &'a [String]);

impl Scenario {
    /// Estimates from the scenario's `failures` how likely each setting is to lose data or its quorums. See [`Nines`]
    /// for an example.
    ///
    /// The estimate is analytic. If a [`precision`](Scenario::precision) or a [`budget`](Scenario::budget) is set,
    /// failures of single disks are also simulated as a cross-check, until either limit is reached. If only one limit
    /// is set, the other defaults to a precision of 0.2 or a budget of 20,000 simulated failure episodes.
    ///
    /// # Errors
    ///
    /// - [`Error::Scenario`] if the scenario is invalid.
    /// - [`Error::Memory`] if a run would exceed [`max_memory`](crate::Scenario::max_memory).
    /// - [`Error::Input`] if the scenario has no `failures` or they cannot be modelled, if several seeds or a setting
    ///   were selected, if the precision is not between 0.001 and 1, or if the budget is out of range.
    /// - [`Error::Interrupted`] if the host cancels the work.
    /// - [`Error::Bug`] if a simulated episode panics.
    pub fn nines(&self) -> Result<Nines, Error> {
        let (loaded, goal) = self.load_with_episode_options()?;
        self.estimate_nines(loaded, goal, |_, _| Ok(()))
    }

    fn load_with_episode_options(&self) -> Result<(Loaded, EpisodeOptions), Error> {
        self.reject_setting_selection()?;
        let precision = self.goal.precision.unwrap_or(DEFAULT_PRECISION);
        let budget = self.goal.budget.unwrap_or(DEFAULT_BUDGET);
        if !(MIN_PRECISION..=1.0).contains(&precision) {
            return Err(
                self.input_error(format!("precision must be between 0.1% and 100% (for example 20%), got {precision}"))
            );
        }
        if !(2..=MAX_EPISODES).contains(&budget) {
            return Err(self.input_error(format!("budget must be between 2 and {MAX_EPISODES} episodes, got {budget}")));
        }
        let (loaded, seeds) = self.load_validated()?;
        let has_check = self.goal.precision.is_some() || self.goal.budget.is_some();
        match seeds.unwrap_or((loaded.base.seed.0, loaded.base.seed.0)) {
            (seed, last) if seed == last => {
                Ok((loaded, EpisodeOptions { simulate_episodes: has_check, precision, budget, seed }))
            }
            _ => {
                Err(self
                    .input_error("`nines` requires a single seed, which determines the ring and all episodes".into()))
            }
        }
    }

    /// Estimates the nines of all settings. `prepare` is called when all settings are known to be valid, before the
    /// first episode.
    fn estimate_nines(
        &self,
        loaded: Loaded,
        goal: EpisodeOptions,
        prepare: impl FnOnce(&Loaded, &EpisodeOptions) -> Result<(), Error>,
    ) -> Result<Nines, Error> {
        let experiment = |setting| {
            RiskAnalysis::new(setting, &loaded.files, goal.seed, RiskKind::ALL)
                .map_err(|error| self.input_error(error.into()))
        };
        // Build every setting's `RiskAnalysis` now to validate it, but keep only the first. Each holds its cut sets
        // (the sets of failures that lose data or a quorum), which might not fit into memory for all settings at once.
        let mut first = Some(experiment(&loaded.settings[0])?);
        loaded.settings[1..].iter().try_for_each(|setting| experiment(setting).map(drop))?;
        let expectations = expect::expectations(&loaded).map_err(|error| self.input_error(error))?;
        prepare(&loaded, &goal)?;
        let mut rows = Vec::new();
        let mut known_repairs = RepairTimeCache::default();
        for setting in &loaded.settings {
            let host = &*self.host;
            let settings = loaded.settings.len();
            let runner =
                HostRunner { host, setting: rows.len(), settings, budget: goal.budget, done: AtomicU64::new(0) };
            rows.push(first.take().map_or_else(|| experiment(setting), Ok)?.run(
                Some(&goal),
                &mut known_repairs,
                &runner,
            )?);
        }
        drop(first);
        let mut limits = evaluate_limits(&expectations, &rows);
        let merged_fact = &|_, _: &Fact| Some(FactValue::Absent);
        OpportunityCheck { loaded: &loaded, expectations: &expectations, merged_fact }.apply(&mut limits);
        let mut notices = texts(&loaded.notices);
        let skipped = expectations.iter().filter(|expectation| !refers_to_nines(expectation)).count();
        if skipped > 0 {
            notices.push(format!(
                "{} not evaluated, because `nines` evaluates only limits on its own metrics; use `run` or `sweep`",
                pluralize(skipped, "expectation")
            ));
        }
        Ok(Nines { loaded, goal, notes: rows.iter().map(SettingRisks::all_notes).collect(), rows, limits, notices })
    }
}

/// Runs the episodes of a setting on a host's threads.
struct HostRunner<'a> {
    host: &'a dyn Host,
    setting: usize,
    settings: usize,
    budget: u64,
    done: AtomicU64,
}

impl EpisodeRunner for HostRunner<'_> {
    fn run(&self, numbers: Range<u64>, episode: &(dyn Fn(u64) -> Episode + Sync)) -> Result<Vec<Episode>, Abort> {
        let HostRunner { host, setting, settings, budget, .. } = *self;
        let episodes = host.map(&numbers.collect::<Vec<_>>(), |&number| {
            let episode = host.catch_unless_stopped(|| episode(number))?;
            let done = self.done.fetch_add(1, Ordering::Relaxed) + 1;
            host.progress(Progress::Episodes { setting, settings, done, budget });
            Ok(episode)
        });
        // An interrupted episode is incomplete and must not count.
        if host.is_stopped() { Err(Abort::Stopped) } else { episodes.into_iter().collect() }
    }

    fn is_stopped(&self) -> bool {
        self.host.is_stopped()
    }
}

impl Nines {
    /// Returns the name of the scenario.
    pub fn name(&self) -> &str {
        &self.loaded.name
    }

    /// Returns `Violated` if a risk violates a limit in the scenario's `expect`, `Inconclusive` if a limit cannot be
    /// decided or any estimate cannot be trusted, and `Passed` otherwise.
    pub fn status(&self) -> Status {
        SettingRisks::worst_status(&self.rows, &self.limits)
    }

    /// Returns the nines of each setting.
    pub fn settings(&self) -> impl Iterator<Item = NinesSetting<'_>> {
        self.rows.iter().zip(&self.notes).map(|(row, notes)| NinesSetting(row, notes))
    }

    /// Returns a figure for each axis that has several values.
    pub fn figures(&self) -> Vec<Figure> {
        dynamo_sim_view::figures::figures(self.name(), &self.rows)
            .into_iter()
            .map(Drawing::Chart)
            .map(|drawing| Figure { inputs: data_hashes(&self.loaded), ..Figure::from_drawing(drawing) })
            .collect()
    }

    /// Returns all estimates as one JSON object.
    pub fn json(&self) -> String {
        let Nines { loaded, goal, rows, limits, notices, .. } = self;
        pretty(&dynamo_sim_view::nines::json(&loaded.name, &scenario_hash(loaded), goal, rows, limits, notices))
    }

    /// Returns the estimates as CSV, with one number in each row.
    pub fn csv(&self) -> Vec<u8> {
        dynamo_sim_view::nines::csv(&dynamo_sim_results::tables::axes(&self.loaded), &self.rows)
    }

    /// Returns the estimates as the command line prints them, `width` columns wide, with ANSI styles.
    #[cfg(feature = "cli")]
    pub fn text(&self, width: usize) -> String {
        dynamo_sim_view::terminal::render_nines(
            &crate::api::run::replay::title(&self.loaded, &self.notices, width),
            &self.goal,
            &self.rows,
            &self.limits,
        )
    }
}

fn scenario_hash(loaded: &Loaded) -> String {
    format!("{:032x}", loaded.hash)
}

impl NinesSetting<'_> {
    /// Returns the name of each sweep axis, with its value in this setting.
    pub fn values(&self) -> &[(String, String)] {
        &self.0.values
    }

    /// Returns the probability of losing an acknowledged write in a year. This includes [`any_loss`](Self::any_loss),
    /// and writes that have fewer replicas because owners were down.
    pub fn lost_write(&self) -> Option<Risk> {
        self.0.risk(RiskKind::LostWrite)
    }

    /// Returns the probability of losing some fully replicated data in a year.
    pub fn any_loss(&self) -> Option<Risk> {
        self.0.risk(RiskKind::AnyLoss)
    }

    /// Returns the expected fraction of the data that is lost in a year.
    pub fn lost_share(&self) -> Option<Risk> {
        self.0.risk(RiskKind::LostShare)
    }

    /// Returns the fraction of time in which reads of a key lack their quorum.
    pub fn reads_without_quorum(&self) -> Option<Risk> {
        self.0.risk(RiskKind::Reads)
    }

    /// Returns the fraction of time in which writes of a key lack their quorum. Also returns `None` at the consistency
    /// level `any`, which needs no owner.
    pub fn writes_without_quorum(&self) -> Option<Risk> {
        self.0.risk(RiskKind::Writes)
    }

    /// Returns how many times a year some key range has too few replicas available for a read quorum.
    pub fn read_outages(&self) -> Option<Risk> {
        self.0.risk(RiskKind::ReadOutages)
    }

    /// Returns how many times a year some key range has too few replicas available for a write quorum.
    pub fn write_outages(&self) -> Option<Risk> {
        self.0.risk(RiskKind::WriteOutages)
    }

    /// Returns the kind of failure that contributes most to a metric such as `loss.chance`, or `None` unless several
    /// kinds of failure can cause it.
    pub fn main_cause(&self, metric: &str) -> Option<&Cause> {
        self.0.causes[RiskKind::ALL.iter().position(|kind| kind.word() == metric)?].as_ref()
    }

    /// Returns the probability of any loss and the fraction of data lost, as estimated by the simulated episodes. Both
    /// count only failures of single disks.
    pub fn simulated_losses(&self) -> Option<(Risk, Risk)> {
        self.0.cross_check.as_ref().and_then(|check| check.simulated[0].zip(check.simulated[1]))
    }

    /// Returns the expected number of losses in a year.
    pub fn losses_per_year(&self) -> Option<f64> {
        self.0.losses_per_year
    }

    /// Returns the mean fraction of the data that one loss destroys.
    pub fn loss_size(&self) -> Option<f64> {
        self.0.loss_size
    }

    /// Returns the mean time from the failure of a disk until all replicas are restored.
    pub fn repair_time(&self) -> Option<Duration> {
        self.0.repair_time.map(|time| Duration::from_nanos(time.0))
    }

    /// Returns the number of simulated failure episodes that cross-check the losses; 0 without a precision or a budget.
    pub fn episodes(&self) -> u64 {
        self.0.cross_check.as_ref().map_or(0, |check| check.episodes)
    }

    /// Returns the reasons why estimates are inconclusive. The list is empty if all are conclusive.
    pub fn doubts(&self) -> &[String] {
        &self.0.inconclusive_reasons
    }

    /// Returns notices about where the estimates depart from the scenario and from real clusters.
    pub fn notes(&self) -> &[String] {
        self.1
    }

    /// Returns the likeliest way to lose data as the text of a scenario, or `None` if no disk is lost.
    pub fn likeliest_loss(&self) -> Option<String> {
        self.0.loss_scenario.as_ref().map(ToString::to_string)
    }

    /// Like [`likeliest_loss`](Self::likeliest_loss), but the scenario looks for its data files in `directory`.
    pub fn likeliest_loss_with_files_in(&self, directory: &Path) -> Option<String> {
        self.0.loss_scenario.as_ref().map(|loss| loss.with_files_in(directory).to_string())
    }
}
