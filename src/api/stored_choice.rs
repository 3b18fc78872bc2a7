//! Chooses a setting from the results of a finished sweep, without simulating.

use super::choose::NO_BOUNDS;
use super::{Error, Policies, Results, Scenario, Sweep};
use crate::campaign::Campaign;
use crate::campaign::plan::backfill::Missing;
use crate::campaign::statistics::estimate::SEEDS_MIN;
use crate::results::command::quoted;
use crate::results::journal;
use crate::results::merge::MergedRuns;
use crate::results::reevaluate::{self, LoadError};

/// The options of [`Results::choose`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ChooseOptions {
    /// The bounds, as for [`Scenario::require`]. If there are none, those of the stored sweep apply.
    pub require: Vec<String>,
    /// The ranking, as for [`Scenario::rank_by`]. By default the cheapest setting comes first.
    pub rank_by: Option<String>,
    /// The policies that the stored scenario names.
    pub policies: Policies,
}

impl ChooseOptions {
    /// Adds a bound, such as `get.latency.p99<20ms`.
    pub fn require(mut self, bound: &str) -> ChooseOptions {
        self.require.push(bound.into());
        self
    }
}

impl Results {
    /// Finds the cheapest setting of this sweep that meets the bounds. Nothing is simulated, and no file changes.
    ///
    /// The result is in memory, and has the verdicts and the files of a sweep with these bounds over the same runs.
    /// Its status is that of [`Scenario::choose`].
    ///
    /// # Errors
    /// Among other cases, if the runs did not record what a bound needs. The message has the command that records it.
    pub fn choose(&self, options: &ChooseOptions) -> Result<Sweep, Error> {
        let scenario = self.scenario_with_bounds(options)?;
        let mut campaign = scenario.sweep_campaign()?;
        if campaign.requirements.is_empty() {
            return Err(scenario.error(NO_BOUNDS.into()));
        }
        if !self.is_sweep() {
            return Err(self.cannot_choose("a single run has too few seeds for a verdict", options));
        }
        if !self.store.has(journal::FINISHED) {
            return Err(self.cannot_choose(&format!("these results lack {}", journal::FINISHED), options));
        }
        if !self.has_settings_of(&campaign) {
            return Err(self.cannot_choose("this version reads other settings from the stored scenario", options));
        }

        campaign.needs_answer = true;
        let mut plan = scenario.plan(campaign)?;
        let MergedRuns { aggregate, provenance, notices } =
            match reevaluate::load(&self.store, self.manifest.provenance(), &plan.campaign) {
                Ok(runs) => runs,
                Err(LoadError::Unreadable(error)) => return Err(error.into()),
                Err(LoadError::Missing(missing)) => return Err(self.cannot_choose(&describe(&missing), options)),
            };
        plan.notices.extend(notices);
        let mut sweep = plan.conclude_in_memory(aggregate, &provenance, false)?;
        sweep.results.present_as_choice();
        Ok(sweep)
    }

    fn scenario_with_bounds(&self, options: &ChooseOptions) -> Result<Scenario, Error> {
        let (first, last) = self.manifest.seeds_run().unwrap_or_default();
        let mut scenario = self.scenario(&options.policies)?.seeds(first..=last).max_memory(u64::MAX);
        scenario.set = self.overrides_for(options);
        for bound in &options.require {
            scenario = scenario.require(bound)?;
        }

        let request = self.manifest.request.clone().unwrap_or_default();
        scenario.left_out.retain(|omission| !request.left_out.contains(omission));
        scenario.left_out.extend(request.left_out);
        for name in &request.show {
            scenario = scenario.show(name)?;
        }
        match &options.rank_by {
            Some(name) => scenario.rank_by(name),
            None => Ok(scenario),
        }
    }

    /// The stored overrides, without earlier bounds if new ones replace them.
    fn overrides_for(&self, options: &ChooseOptions) -> Vec<(String, String)> {
        let mut overrides = self.manifest.overrides().to_vec();
        if !options.require.is_empty()
            && let Some(first) = overrides.iter().position(|(path, _)| path == "expect")
        {
            let later = overrides.split_off(first);
            overrides.extend(later.into_iter().filter(|(path, _)| path.split('.').next() != Some("expect")));
        }
        overrides
    }

    /// Runs are stored by the number of their setting, and another version may have skipped other combinations.
    fn has_settings_of(&self, campaign: &Campaign) -> bool {
        let stored = self.settings().iter().flat_map(|setting| setting.values()).map(|(_, label)| label.clone());
        let planned = campaign.loaded.settings.iter().flat_map(|setting| &setting.values);
        stored.eq(planned.map(|point| point.value.label()))
    }

    fn cannot_choose(&self, reason: &str, options: &ChooseOptions) -> Error {
        match self.sweep_command(options, SEEDS_MIN) {
            Ok(command) => {
                let name = self.path().map_or(self.name().into(), |path| path.to_string_lossy());
                Error::about(&name)(format!("{reason}; run: {command}"))
            }
            Err(error) => error,
        }
    }

    /// The command that repeats this sweep with the bounds, and with at least `seeds` seeds.
    fn sweep_command(&self, options: &ChooseOptions, seeds: usize) -> Result<String, Error> {
        let mut arguments = String::new();
        for bound in &options.require {
            arguments += &format!(" --require {}", quoted(bound));
        }
        if let Some(name) = &options.rank_by {
            arguments += &format!(" --by {}", quoted(name));
        }
        let (first, last) = self.manifest.seeds_run().unwrap_or_default();
        let last = last.max(first.saturating_add(seeds as u64 - 1));
        Ok(self.numbers()?.command_for("sweep", self.overrides_for(options), (first, last), &arguments))
    }

    /// The last line of a `choice` from these results, which was saved to `out` if that is given.
    #[cfg(feature = "cli")]
    pub(crate) fn step_after_choice(
        &self,
        choice: &Sweep,
        options: &ChooseOptions,
        out: Option<&std::path::Path>,
    ) -> Result<String, Error> {
        if choice.answer().is_some_and(|answer| answer.needs_more_seeds) {
            let seeds = SEEDS_MIN.max(4 * self.manifest.seeds.len());
            return Ok(format!("More seeds: {}", self.sweep_command(options, seeds)?));
        }
        Ok(match out {
            Some(path) => format!("Draw: dynamo-sim plot {}", quoted(&path.join("").to_string_lossy())),
            None => "Nothing was simulated or stored; -o DIR stores this recommendation for `plot`".into(),
        })
    }
}

fn describe(missing: &Missing) -> String {
    match missing {
        Missing::Value(query) => format!("these results lack `{query}`"),
        Missing::Samples(query) => format!("these results lack the samples behind `{query}`"),
        Missing::Property(property) => format!("these runs did not check `{}`", property.name()),
        Missing::PropertyFacts => "these runs did not record which properties they tested".into(),
    }
}
