//! Repeats one run of a scenario or sweep, and compares it with the stored run if there is one.

use dynamo_sim_campaign::RunSummaries;
use dynamo_sim_campaign::StatusExt;
use dynamo_sim_campaign::runs::RunResult;
#[cfg(feature = "cli")]
use dynamo_sim_compare::{Drift, main_metrics};
use dynamo_sim_core::check::ExpectationResult;
#[cfg(feature = "cli")]
use dynamo_sim_core::cluster::NoticeKind;
#[cfg(feature = "cli")]
use dynamo_sim_core::kernel::ContextHash;
use dynamo_sim_core::measure::humanize::truncated_list;
use dynamo_sim_core::protocol::plugin;
#[cfg(feature = "cli")]
use dynamo_sim_results::summary::build_summary;
#[cfg(feature = "cli")]
use dynamo_sim_scenario::Loaded;
#[cfg(feature = "cli")]
use dynamo_sim_view::terminal;

use crate::api::host::Abort;
use crate::api::scenario::selection::Selection;
use crate::api::{Error, Scenario, Status};

/// A repeated run.
///
/// # Examples
///
/// ```
/// use dynamo_sim::Scenario;
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }]
/// }"#)?;
/// let sweep = scenario.clone().seeds(1..=3).sweep()?;
///
/// let replay = scenario.seed(2).replay()?;
/// assert_eq!(format!("{:032x}", replay.digest()), sweep.digests()[1]);
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
pub struct Replay {
    selection: Selection,
    run: RunResult,
    judgements: Vec<ExpectationResult>,
    stored_digest: Option<u128>,
}

impl Scenario {
    /// Repeats the run of the first seed in the selected [`setting`](Scenario::setting). See [`Replay`] for an example.
    ///
    /// # Errors
    ///
    /// - [`Error::Scenario`] if the scenario is invalid.
    /// - [`Error::Memory`] if a run would exceed [`max_memory`](crate::Scenario::max_memory).
    /// - [`Error::SeveralSettings`] if the scenario has several settings and the selection does not narrow them to one.
    /// - [`Error::Input`] if the selected setting or seed is invalid, or if the scenario was restored from results that
    ///   lack this run.
    /// - [`Error::Interrupted`] if the host cancels the work.
    /// - [`Error::Bug`] if the simulator or a policy panics, or if a policy is not deterministic. To detect that, a run
    ///   with a policy is simulated twice.
    pub fn replay(&self) -> Result<Replay, Error> {
        let selection = self.select(1)?;
        let campaign = &selection.campaign;
        let setting = selection.setting().number;
        let stored_digest = self.stored_digest(setting, selection.seed)?;
        let mut run = self.host.simulate(&selection.config, setting, &campaign.checks, true, None)?;
        let policies = selection.setting().spec.policy_names();
        if !policies.is_empty() {
            let second_run = self.host.simulate(&selection.config, setting, &Default::default(), false, None)?;
            if second_run.end.digest != run.end.digest {
                let message = "is not deterministic: two runs with the same seed differ";
                return Err(Error::Bug(plugin::failure_message(&Vec::from_iter(policies).join("` or `"), message)));
            }
        }
        campaign.add_caveat_to_steps(run.seed, &mut run.end);
        let mut judgements = campaign.evaluate(&RunSummaries::from_runs(&campaign.checks, [run.summary()]));
        judgements.retain(|judgement| judgement.setting == setting);
        Ok(Replay { selection, run, judgements, stored_digest })
    }

    /// Returns the digest of the replayed run with the `ContextHash` variant that [`Scenario::replay`] does not use.
    /// Versions hash large causal contexts differently, and a bare digest does not say which version produced it.
    #[cfg(feature = "cli")]
    pub(crate) fn digest_with_other_context_hash(&self) -> Result<u128, Error> {
        let mut selection = self.select(1)?;
        let hash = &mut selection.config.context_hash;
        *hash = if *hash == ContextHash::Summed { ContextHash::DotByDot } else { ContextHash::Summed };
        let setting = selection.setting().number;
        Ok(self.host.simulate(&selection.config, setting, &Default::default(), false, None)?.end.digest)
    }

    /// Returns the digest of the stored run. Fails if the scenario was restored from results that do not contain this
    /// run.
    pub(crate) fn stored_digest(&self, setting: u32, seed: u64) -> Result<Option<u128>, Error> {
        let Some(stored) = &self.stored_runs else { return Ok(None) };
        stored.digests.get(&(setting, seed)).copied().ok_or_else(|| {
            let seeds: Vec<String> = stored.seeds(setting).map(|seed| seed.to_string()).collect();
            let seeds =
                if seeds.is_empty() { "none".into() } else { truncated_list(seeds.iter().map(String::as_str), 8) };
            Error::input(format!("the results have no run with seed {seed} for this setting; available seeds: {seeds}"))
        })
    }
}

impl From<Abort> for Error {
    fn from(abort: Abort) -> Error {
        match abort {
            Abort::Stopped => Error::interrupted(),
            Abort::Panic(message) => Error::from_panic(&message),
        }
    }
}

impl Replay {
    /// Returns the hash of the run's events. Equal digests mean equal events.
    pub fn digest(&self) -> u128 {
        self.run.end.digest
    }

    /// Returns the digest of the stored run, if the scenario came from [`Results::scenario`](crate::Results::scenario).
    pub fn stored_digest(&self) -> Option<u128> {
        self.stored_digest
    }

    /// Returns the reasons why the run may differ from the stored one, such as another build or changed policies.
    pub fn caveats(&self) -> &[String] {
        self.selection.scenario.stored_runs.as_ref().map_or(&[], |stored| &stored.caveats)
    }

    /// Returns the verdict on this run alone.
    pub fn status(&self) -> Status {
        Status::from_judgements(&self.judgements, self.run.has_violated_step())
    }

    /// Returns the summary of the run as the command line prints it, `width` columns wide, with ANSI styles.
    #[cfg(feature = "cli")]
    pub fn text(&self, width: usize) -> String {
        self.render(false, None, width)
    }

    /// Returns the summary with all tables and faults, as `--details` prints it.
    #[cfg(feature = "cli")]
    pub fn details(&self, width: usize) -> String {
        self.render(true, None, width)
    }

    /// Renders the summary, preceded by a comparison with the stored digest and with the `expected` one.
    #[cfg(feature = "cli")]
    pub(crate) fn render(&self, has_details: bool, expected: Option<u128>, width: usize) -> String {
        let verbosity = if has_details { terminal::Verbosity::Details } else { terminal::Verbosity::Summary };
        let Selection { campaign, notices, config, .. } = &self.selection;
        // Combinations that a sweep skipped are irrelevant to this run.
        let notices: Vec<_> = notices.iter().filter(|notice| notice.kind != NoticeKind::Skipped).cloned().collect();
        let run = build_summary(campaign, &notices, config, &self.run, &self.judgements);

        let mut caveats = self.caveats().to_vec();
        if let Some(stored) = &self.selection.scenario.stored_runs
            && self.stored_digest.is_some_and(|digest| digest != self.digest())
            && let Some(stored_values) = stored.metrics.get(&(self.selection.setting().number, self.selection.seed))
        {
            let mut drift = Drift::default();
            for (metric, stored_value) in main_metrics().iter().zip(stored_values) {
                let current_value = run.metrics.get(&metric.column()).and_then(|value| value.as_f64());
                drift.add("", metric, *stored_value, current_value);
            }
            caveats.insert(0, drift.summary());
            caveats.extend(stored.mismatch_hint.clone());
        }
        terminal::render_replay_verdict(self.digest(), self.stored_digest, expected, &caveats, width)
            + &terminal::render_run(&run, verbosity, width)
    }
}

#[cfg(feature = "cli")]
pub(in crate::api) fn title<'a>(loaded: &'a Loaded, notices: &'a [String], width: usize) -> terminal::Title<'a> {
    terminal::Title { name: &loaded.name, about: dynamo_sim_results::display_about(loaded), notices, width }
}
