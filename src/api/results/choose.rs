//! Chooses a setting from the results of a finished sweep, without simulating.

use dynamo_sim_campaign::statistics::MIN_SEEDS;
use dynamo_sim_campaign::{Campaign, MissingData};
use dynamo_sim_results::command::quoted;
use dynamo_sim_results::reevaluate::LoadError;
use dynamo_sim_results::{MergedRuns, journal, reevaluate};

use crate::api::sweep::choose::NO_BOUNDS_ERROR;
use crate::api::{Error, Policies, Results, Scenario, Sweep};

/// Options for [`Results::choose`].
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
    /// The result is in memory, and has the verdicts and files that a sweep with these bounds would have for the same
    /// runs. Its status follows the rule of [`Scenario::choose`].
    ///
    /// # Errors
    ///
    /// - [`Error::Input`] if there are no bounds, or if a bound or the ranking is invalid.
    /// - [`Error::Input`] if the results are a single run, if they lack their journal or the data for a bound, or if
    ///   this version expands their scenario into different settings. The message gives the command to run instead.
    /// - [`Error::Scenario`] if the stored scenario is invalid with these bounds, or lacks a data file or policy.
    /// - [`Error::Stored`] if a result file is missing, damaged or has changed.
    ///
    /// # Examples
    ///
    /// ```
    /// use dynamo_sim::{ChooseOptions, Fit, Scenario};
    ///
    /// let sweep = Scenario::from_text(r#"{
    ///   "version": 2, "duration": "600ms",
    ///   "cluster": { "nodes": 3, "detector": "perfect", "replication": { "r": 1, "quorum": "strict" } },
    ///   "network": { "within_region": { "exponential": { "mean": "0.1ms" } } },
    ///   "clients": [{ "name": "app", "rate": "300/s", "keys": 5, "mix": { "get": 1, "put": 1 } }],
    ///   "script": [{ "name": "down", "at": "200ms", "for": "200ms", "crash": "n1" }],
    ///   "sweep": { "seeds": 5, "axes": { "w": [1, 3] } }
    /// }"#)?.sweep()?;
    ///
    /// // One of three replicas is down for a third of the run, so W = 3 fails a third of the puts.
    /// let choice = sweep.choose(&ChooseOptions::default().require("put.success>85%"))?;
    /// let answer = choice.answer().expect("a choice has an answer");
    /// let failing: Vec<usize> = answer.with(Fit::Fails).map(|fit| fit.setting).collect();
    /// assert_eq!(failing, [1]);
    /// # Ok::<(), dynamo_sim::Error>(())
    /// ```
    pub fn choose(&self, options: &ChooseOptions) -> Result<Sweep, Error> {
        let scenario = self.scenario_with_bounds(options)?;
        let mut campaign = scenario.sweep_campaign()?;
        if campaign.requirements.is_empty() {
            return Err(scenario.input_error(NO_BOUNDS_ERROR.into()));
        }
        if !self.is_sweep() {
            return Err(self.choose_error("a single run has too few seeds to check the bounds", options));
        }
        if !self.store.contains(journal::FINISHED) {
            return Err(self.choose_error(&format!("these results are missing {}", journal::FINISHED), options));
        }
        if !self.has_same_settings(&campaign) {
            return Err(self.choose_error(
                "the stored runs cannot be reused, because the version of dynamo-sim that made them interpreted the \
                 scenario differently",
                options,
            ));
        }

        campaign.needs_answer = true;
        let mut plan = scenario.plan(campaign)?;
        let MergedRuns { aggregate, provenance, notices } =
            match reevaluate::load(&self.store, self.manifest.provenance(), &plan.campaign) {
                Ok(runs) => runs,
                Err(LoadError::Unreadable(error)) => return Err(error.into()),
                Err(LoadError::Missing(missing)) => return Err(self.choose_error(&describe_missing(&missing), options)),
            };
        plan.add_notices(notices);
        let mut sweep = plan.finalize_in_memory(aggregate, &provenance, false)?;
        sweep.results.present_as_choice();
        Ok(sweep)
    }

    fn scenario_with_bounds(&self, options: &ChooseOptions) -> Result<Scenario, Error> {
        let (first, last) = self.manifest.seed_range().unwrap_or_default();
        let mut scenario = self.scenario(&options.policies)?.seeds(first..=last).max_memory(u64::MAX);
        scenario.set = self.overrides_for(options);
        scenario.user_metrics.clone_from(&self.manifest.user_metrics);
        for bound in &options.require {
            scenario = scenario.require(bound)?;
        }

        let request = self.manifest.request.clone().unwrap_or_default();
        scenario.omissions.retain(|omission| !request.left_out.contains(omission));
        scenario.omissions.extend(request.left_out);
        for name in &request.show {
            scenario = scenario.show(name)?;
        }
        match &options.rank_by {
            Some(name) => scenario.rank_by(name),
            None => Ok(scenario),
        }
    }

    /// Returns the stored overrides, without the earlier bounds if new ones replace them.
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

    /// Returns whether `campaign` has the stored settings. Runs are stored by setting number, and another version may
    /// have skipped different combinations.
    fn has_same_settings(&self, campaign: &Campaign) -> bool {
        let stored = self.settings().iter().flat_map(|setting| setting.values()).map(|(_, label)| label.clone());
        let planned = campaign.loaded.settings.iter().flat_map(|setting| &setting.values);
        stored.eq(planned.map(|point| point.value.label()))
    }

    fn choose_error(&self, reason: &str, options: &ChooseOptions) -> Error {
        match self.sweep_command(options, MIN_SEEDS) {
            Ok(command) => {
                let name = self.path().map_or(self.name().into(), |path| path.to_string_lossy());
                Error::for_file(&name)(format!("{reason}; run: {command}"))
            }
            Err(error) => error,
        }
    }

    /// Returns the command that repeats this sweep with the bounds, and with at least `seeds` seeds.
    fn sweep_command(&self, options: &ChooseOptions, seeds: usize) -> Result<String, Error> {
        let mut arguments = String::new();
        for bound in &options.require {
            arguments += &format!(" --require {}", quoted(bound));
        }
        if let Some(name) = &options.rank_by {
            arguments += &format!(" --by {}", quoted(name));
        }
        let (first, last) = self.manifest.seed_range().unwrap_or_default();
        let last = last.max(first.saturating_add(seeds as u64 - 1));
        Ok(self.numbers()?.build_command("sweep", self.overrides_for(options), (first, last), &arguments))
    }

    /// Returns the closing hint for a `choice` made from these results. `out` is where the choice was saved, if
    /// anywhere.
    #[cfg(feature = "cli")]
    pub(crate) fn hint_after_choice(
        &self,
        choice: &Sweep,
        options: &ChooseOptions,
        out: Option<&std::path::Path>,
    ) -> Result<String, Error> {
        if choice.answer().is_some_and(|answer| answer.needs_more_seeds) {
            let seeds = MIN_SEEDS.max(4 * self.manifest.seeds.len());
            return Ok(format!("More seeds: {}", self.sweep_command(options, seeds)?));
        }
        Ok(match out {
            Some(path) => format!("Draw: dynamo-sim plot {}", quoted(&path.join("").to_string_lossy())),
            None => {
                "The stored runs were reused and no files were written; use -o DIR to save this recommendation for \
                 `plot`"
                    .into()
            }
        })
    }
}

fn describe_missing(missing: &MissingData) -> String {
    match missing {
        MissingData::Value(query) => format!("these results do not include `{query}`"),
        MissingData::Samples(query) => format!("these results do not include the samples needed for `{query}`"),
        MissingData::Property(property) => format!("these runs did not check `{}`", property.name()),
        MissingData::PropertyFacts => "these runs did not record which properties they tested".into(),
    }
}
