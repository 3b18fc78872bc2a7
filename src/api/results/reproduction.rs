//! Repeats all runs of stored results, and compares their digests and files with the stored ones.

use dynamo_sim_compare::{Drift, FileDiff};
use dynamo_sim_core::measure::Metric;
use dynamo_sim_data::text::escape_control_chars;
use dynamo_sim_results::summary::Summary;
use dynamo_sim_results::{Build, REEVALUATED_MARKER, journal, rankings_from_legacy_text};
use dynamo_sim_scenario::show::ShowEntry;
use dynamo_sim_view::terminal::Reproduction;

use crate::api::{Error, Job, Results, Scenario};

impl Results {
    /// Repeats all stored runs and compares the outcome. `scenario` must come from [`Results::scenario`].
    pub(crate) fn reproduce(&self, scenario: Scenario) -> Result<Reproduction, Error> {
        let mut caveats = scenario.stored_runs.as_ref().map_or(Vec::new(), |stored| stored.caveats.clone());
        let remedy = scenario.stored_runs.as_ref().and_then(|stored| stored.mismatch_hint.clone());
        let partial = self.manifest.partial.iter();
        caveats.extend(
            partial.map(|partial| {
                format!("The results are partial: {} of the sweep's {} runs.", partial.runs, partial.of)
            }),
        );
        let stored_digests = self.digests_by_run()?;
        let repeated = self.rerun(self.restore_options(scenario)?)?;
        let digests = repeated.digests_by_run()?;
        let differing_runs = stored_digests.iter().filter(|(run, digest)| digests.get(run) != Some(digest));
        let is_same_build = self.manifest.provenance().build() == Build::current();
        let had_other_bounds = self.manifest.recorded.iter().any(|name| name == REEVALUATED_MARKER);
        let has_same_messages = self.manifest.has_same_messages(&repeated.manifest);
        if is_same_build && !has_same_messages {
            caveats.push("Messages were not compared, because the stored results use different wording.".into());
        }
        let has_user_metrics = !self.manifest.user_metrics.is_empty();
        if has_user_metrics {
            caveats
                .push("Only digests were compared, because results do not store the functions of your metrics.".into());
        }
        let mut differences = FileDiff::new(is_same_build && !had_other_bounds, has_same_messages);
        let mut skipped_files = Vec::new();
        for name in self.file_names().filter(|name| *name != "scenario.json" && !name.contains('/')) {
            // Skip the journal if it records different metrics from the rerun. This happens if the stored sweep reused
            // earlier runs, which keep every metric that they had recorded.
            let has_extra_metrics = name == journal::FINISHED && self.manifest.recorded != repeated.manifest.recorded;
            // Also skip it if the scenario's hash was stored in an older form, since the journal's checksums depend on
            // that hash.
            let is_rehashed = name == journal::FINISHED
                && is_same_build
                && self.manifest.scenario_hash != repeated.manifest.scenario_hash;
            if repeated.store.contains(name) && !has_extra_metrics && !is_rehashed && !has_user_metrics {
                differences.compare(name, &self.file(name)?, &repeated.file(name)?)?
            } else {
                skipped_files.push(name.to_string())
            }
        }
        let differing_runs: Vec<(u32, u64)> = differing_runs.map(|(run, _)| *run).collect();
        if !differing_runs.is_empty() {
            caveats.insert(0, self.describe_drift(&repeated));
            caveats.extend(remedy);
        }
        Ok(Reproduction {
            runs: stored_digests.len(),
            mismatched_runs: differing_runs,
            is_same_build,
            differences,
            uncompared_files: skipped_files,
            caveats,
        })
    }

    /// Describes how far the metrics of the settings differ in `repeated`.
    fn describe_drift(&self, repeated: &Results) -> String {
        let metrics = Metric::all();
        let mut drift = Drift::default();
        for stored in self.settings() {
            let Some(current) = repeated.settings().iter().find(|current| current.values() == stored.values()) else {
                continue;
            };
            let name = if stored.values().is_empty() { String::new() } else { stored.to_string() };
            for metric in &metrics {
                let column = metric.column();
                drift.add(&escape_control_chars(&name), metric, stored.metric(&column), current.metric(&column));
            }
        }
        let method = if self.manifest.seeds.len() > 1 { " The values are medians across seeds." } else { "" };
        drift.summary() + method
    }

    /// Restores `--show`, `--by` and `--history`, which are not overrides.
    fn restore_options(&self, scenario: Scenario) -> Result<Scenario, Error> {
        let mut scenario = scenario.history(self.store.contains(crate::api::run::HISTORY_FILE));
        scenario.user_metrics.clone_from(&self.manifest.user_metrics);
        if !self.manifest.contents().has_summary_options {
            return Ok(self.infer_options_from_summary(scenario));
        }
        let request = self.manifest.request.clone().unwrap_or_default();
        let scenario = Scenario { omissions: request.left_out, ..scenario };
        let scenario = request.show.iter().try_fold(scenario, |scenario, name| scenario.show(name))?;
        request.by.iter().try_fold(scenario, |scenario, by| scenario.rank_by(by))
    }

    /// Infers the options from the summary, since older manifests do not record them.
    fn infer_options_from_summary(&self, mut scenario: Scenario) -> Scenario {
        let (columns, answer) = match &self.summary {
            Summary::Run(run) => (&run.columns, None),
            Summary::Sweep(sweep) => (&sweep.columns, sweep.answer.as_ref()),
        };
        scenario.shown_metrics.extend(
            columns.iter().filter(|column| column.asked).filter_map(|column| column.query()).map(ShowEntry::Metric),
        );
        let mut names = answer.into_iter().flat_map(|answer| rankings_from_legacy_text(&answer.order));
        names.find_map(|name| scenario.clone().rank_by(name).ok()).unwrap_or(scenario)
    }

    /// Repeats only the stored runs, since a sweep may be partial, or may have added seeds adaptively.
    fn rerun(&self, scenario: Scenario) -> Result<Results, Error> {
        let mut campaign = scenario.sweep_campaign()?;
        campaign.context_hash = self.manifest.provenance().build().context_hash();
        for name in &self.manifest.recorded {
            campaign.loaded.show_config.record(name);
        }
        if !self.is_sweep() {
            return Ok(scenario.plan(campaign)?.run()?.into_results());
        }
        campaign.sampling = self.manifest.provenance().sampling;
        let index_of = |number: u32| campaign.loaded.settings.iter().position(|setting| setting.number == number);
        let runs = self.digests_by_run()?.into_keys();
        let jobs: Vec<_> = runs.filter_map(|(number, seed)| Some(Job { setting: index_of(number)?, seed })).collect();
        let has_long_tables = self.store.contains("long.csv") || self.store.contains("slices.csv");
        Ok(scenario.plan(campaign)?.sweep_in_memory(Some(jobs), has_long_tables)?.into_results())
    }
}
