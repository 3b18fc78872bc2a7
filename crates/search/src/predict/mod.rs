//! Predicts staleness and latency, and compares the prediction with simulated runs.
//!
//! The prediction comes from the WARS model (`measure::models::wars`). The simulated values are read through the same
//! metrics that expectations use, and the caller supplies the simulator.

pub(crate) mod ladder;
mod simulated;

use std::collections::BTreeSet;
use std::sync::Arc;

use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::runs::{Checks, RunResult};
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::{
    After, Estimate, Metric, MetricOp, Prediction, Question, Stat, VisibilityQuantile, all_pairs, plain, questions,
    trial_setup, wars,
};
use dynamo_sim_core::protocol::Quorum;
use dynamo_sim_data::narration::group_names;
use dynamo_sim_scenario::Setting;
use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::source::{Edited, Source};
use ladder::{Rung, below};

/// The maximum number of trials, which bounds memory.
pub const TRIALS_MAX: u64 = 20_000_000;

/// Options for a prediction.
#[derive(Clone, PartialEq, Debug)]
pub struct PredictionOptions {
    /// The number of Monte Carlo trials of the model.
    pub trials: usize,
    /// The seed of the trials.
    pub seed: u64,
    /// The metrics to predict, in order.
    pub metrics: Vec<Metric>,
    /// Whether to predict for every R and W up to N.
    pub all: bool,
}

/// Returns the metrics to predict, with `fresh_at` at time 0 and at each time in `after`.
pub fn metrics(after: &[Span]) -> Vec<Metric> {
    let mut times = vec![Span::ZERO];
    times.extend(after.iter().copied().filter(|after| *after != Span::ZERO));
    let fresh = times.into_iter().map(|after| Metric::FreshAt(After(after)));
    let visible = [VisibilityQuantile::P90, VisibilityQuantile::P99, VisibilityQuantile::P999].map(Metric::Visibility);
    let latency = |op| [Stat::P50, Stat::P99, Stat::P999].map(|stat| Metric::Latency(op, stat));
    fresh.chain(visible).chain(latency(MetricOp::Get)).chain(latency(MetricOp::Put)).collect()
}

/// Selects the simulations to compare a prediction with.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Comparison {
    /// Nothing is simulated.
    Nothing,
    /// The unchanged scenario.
    Scenario,
    /// The scenario, and a series of variants that lead from the model to the scenario by adding one mechanism each.
    Ladder,
}

/// Simulates a list of runs, each with its setting number, and returns the results in the same order.
pub(crate) type BatchSimulator<'a> = dyn Fn(&[(u32, RunConfig)], &Arc<Checks>) -> Result<Vec<RunResult>, String> + 'a;

/// Predicts all settings of a scenario, and compares the predictions with simulated runs as `comparison` requests.
///
/// # Errors
/// Fails if there is nothing to predict, a setting cannot be turned into a run, or `simulate` fails.
pub fn predict_settings(
    source: &dyn Source,
    campaign: &Campaign,
    options: &PredictionOptions,
    comparison: Comparison,
    simulate: &BatchSimulator<'_>,
) -> Result<Vec<Row>, String> {
    let Campaign { loaded, seeds, .. } = campaign;
    let mut rows = Vec::new();
    for (index, setting) in loaded.settings.iter().enumerate() {
        let (config, _) = campaign.config(index, seeds.0)?;
        let values: Vec<(String, String)> =
            setting.values.iter().map(|value| (value.axis.clone(), value.value.label())).collect();
        for question in questions(&config) {
            rows.push(Row::predict(setting.number, values.clone(), &config, &question, options));
        }
    }
    if rows.is_empty() {
        return Err("the scenario has no `clients`, so there is nothing to predict".into());
    }
    if let Some(reason) = rows[0].notes.first()
        && rows.iter().all(|row| row.predicted.is_none())
    {
        return Err(reason.clone());
    }
    if comparison == Comparison::Nothing {
        return Ok(rows);
    }
    let queries = BTreeSet::from_iter(rows.iter().flat_map(|row| row.queries(options)));
    let freshness = queries.iter().map(|query| query.narrow.clone()).collect();
    let checks = Arc::new(Checks { queries, freshness, ..Checks::default() });
    let mut configs = Vec::new();
    for (index, setting) in loaded.settings.iter().enumerate() {
        for seed in seeds.0..=seeds.1 {
            configs.push((setting.number, campaign.config(index, seed)?.0));
        }
    }
    let results = simulate(&configs, &checks)?;
    for row in &mut rows {
        row.set_simulated(&runs_for_setting(&results, row.setting), options);
    }
    if comparison == Comparison::Ladder {
        let ladder = LadderRunner { source, campaign, checks, results: &results, simulate };
        for setting in &loaded.settings {
            ladder.simulate_rungs(setting, &mut rows, options)?;
        }
    }
    Ok(rows)
}

fn runs_for_setting(results: &[RunResult], setting: u32) -> Vec<&RunResult> {
    results.iter().filter(|run| run.setting == setting).collect()
}

/// Simulates the variants of a scenario that lack some mechanisms.
struct LadderRunner<'a> {
    source: &'a dyn Source,
    campaign: &'a Campaign,
    checks: Arc<Checks>,
    /// The runs of the unchanged scenario.
    results: &'a [RunResult],
    simulate: &'a BatchSimulator<'a>,
}

impl LadderRunner<'_> {
    /// Simulates each rung of a setting's ladder, skipping rungs that equal the previous one.
    fn simulate_rungs(&self, setting: &Setting, rows: &mut [Row], options: &PredictionOptions) -> Result<(), String> {
        let mut setting_rows = rows.iter_mut().filter(|row| row.setting == setting.number);
        let Some(row) = setting_rows.next() else { return Ok(()) };
        if setting_rows.next().is_some() {
            row.notes.push("--ladder is skipped because client groups differ in N, R or W".into());
            return Ok(());
        }
        let Campaign { loaded, seeds: (first, last), .. } = self.campaign;
        let (first, last) = (*first, *last);
        let spec = setting.spec.single(first);
        let mut previous: Option<RunConfig> = None;
        for rung_count in 0..=Rung::ALL.len() {
            let label = match rung_count.checked_sub(1) {
                None => "its conditions".to_string(),
                Some(rung) => format!("+ {}", Rung::ALL[rung].brings()),
            };
            let text = below(&spec, rung_count).to_string();
            let configs = match self.variant_configs(&text, first, last) {
                Ok(configs) => configs,
                Err(reason) => {
                    row.notes.push(format!("--ladder skips \"{label}\": {}", reason.trim()));
                    continue;
                }
            };
            let (_, first_config) = &configs[0];
            if previous.as_ref() == Some(first_config) {
                continue;
            }
            let full = run_config(&setting.spec, first, &loaded.files);
            if full.is_ok_and(|full| full.config == *first_config) {
                row.add_rung(&label, &runs_for_setting(self.results, setting.number), options);
            } else {
                let results = (self.simulate)(&configs, &self.checks)?;
                row.add_rung(&label, &results.iter().collect::<Vec<_>>(), options);
            }
            previous = configs.into_iter().next().map(|(_, config)| config);
        }
        Ok(())
    }

    /// Builds the runs of a variant, one for each seed.
    fn variant_configs(&self, text: &str, first: u64, last: u64) -> Result<Vec<(u32, RunConfig)>, String> {
        let edited = Edited { name: self.source.name(), text, of: self.source };
        let loaded = dynamo_sim_scenario::load(&edited, &[]).map_err(|errors| errors.to_string())?;
        let campaign = Campaign::from_scenario(loaded, Some((first, last)))?;
        (first..=last).map(|seed| campaign.config(0, seed).map(|(config, _)| (0, config))).collect()
    }
}

/// Values in the order of [`PredictionOptions::metrics`], in the metrics' units; `None` where a value is unknown.
pub type Numbers = Vec<Option<Estimate>>;

/// The predicted and the simulated values of a setting, or of one of its client groups.
#[derive(Clone, PartialEq, Debug)]
pub struct Row {
    /// The number of the setting.
    pub setting: u32,
    /// The name of each sweep axis, with its value in this setting.
    pub values: Vec<(String, String)>,
    /// The client group that reads, if groups differ in N, R or W.
    pub client: Option<String>,
    /// The N, R and W that the prediction is for.
    pub question: Question,
    /// The model's prediction; `None` if the model does not apply.
    pub predicted: Option<Numbers>,
    /// The prediction for every R and W, if requested.
    pub all: Vec<(usize, usize, Numbers)>,
    /// The simulated values, if any runs were simulated.
    pub simulated: Option<Numbers>,
    /// The rungs from the model to the scenario: the mechanism that each adds, and the simulated values.
    pub ladder: Vec<(String, Numbers)>,
    /// Caveats about the prediction.
    pub notes: Vec<String>,
}

impl Row {
    /// Predicts the metrics of a setting for the N, R and W in `question`.
    pub fn predict(
        setting: u32,
        values: Vec<(String, String)>,
        config: &RunConfig,
        question: &Question,
        options: &PredictionOptions,
    ) -> Row {
        let client = question.client.and_then(|client| group_names(config).nth(client.index()).map(String::from));
        let mut row = Row {
            setting,
            values,
            client,
            question: question.clone(),
            predicted: None,
            all: Vec::new(),
            simulated: None,
            ladder: Vec::new(),
            notes: Vec::new(),
        };
        match trial_setup(config, question) {
            Err(reason) => row.notes.push(format!("no prediction: {reason}")),
            Ok(setup) => {
                let chosen_pair = (usize::from(question.r), usize::from(question.w));
                let pairs = if options.all { all_pairs(setup.deployment.n) } else { vec![chosen_pair] };
                let outcome = wars::simulate(&setup.deployment, &pairs, options.trials, options.seed);
                let numbers = |(r, w)| {
                    let mut numbers = Vec::new();
                    for metric in &options.metrics {
                        // Report a quantile only if there are as many trials as a run would need samples to report it.
                        let has_enough = options.trials as u64 >= metric.samples_needed();
                        numbers.push(if has_enough { model_estimate(&outcome, r, w, metric) } else { None });
                    }
                    numbers
                };
                row.predicted = Some(numbers(chosen_pair));
                if options.all {
                    row.all = pairs.iter().map(|&(r, w)| (r, w, numbers((r, w)))).collect();
                }
                if setup.loss > 0.0 {
                    row.notes.push(format!(
                        "the model ignores message loss, which is up to {}% here",
                        plain(setup.loss * 100.0)
                    ));
                }
            }
        }
        let is_sloppy = config.node.profiles.iter().any(|profile| profile.quorum == Quorum::Sloppy);
        if question.r + question.w > question.n && is_sloppy && row.predicted.is_some() {
            row.notes.push("with r + w > n the model predicts no stale reads, but it ignores the sloppy quorum".into());
        }
        row
    }

    /// Returns the queries that runs must evaluate for this row.
    pub fn queries(&self, options: &PredictionOptions) -> Vec<Query> {
        let narrow = QueryFilter { client: self.client.clone(), ..QueryFilter::default() };
        options.metrics.iter().map(|metric| Query { metric: metric.clone(), narrow: narrow.clone() }).collect()
    }

    /// Stores the values that the runs of the row's setting measured.
    pub(crate) fn set_simulated(&mut self, runs: &[&RunResult], options: &PredictionOptions) {
        self.simulated = Some(simulated::estimates(runs, &self.queries(options)));
    }

    /// Appends a rung to the ladder, with the values that its runs measured.
    pub(crate) fn add_rung(&mut self, label: &str, runs: &[&RunResult], options: &PredictionOptions) {
        self.ladder.push((label.to_string(), simulated::estimates(runs, &self.queries(options))));
    }
}

/// Returns the model's estimate of a metric, in the metric's unit.
fn model_estimate(outcome: &Prediction, r: usize, w: usize, metric: &Metric) -> Option<Estimate> {
    let ms = |ns: Estimate| Estimate { value: ns.value / 1e6, error: ns.error / 1e6 };
    Some(match metric {
        Metric::FreshAt(After(after)) => outcome.waits(r, w).share_up_to(after.0),
        Metric::Visibility(quantile) => {
            let q = match quantile {
                VisibilityQuantile::P90 => 0.9,
                VisibilityQuantile::P99 => 0.99,
                VisibilityQuantile::P999 => 0.999,
            };
            ms(outcome.waits(r, w).quantile(q))
        }
        Metric::Latency(op, stat) => {
            let sample = match op {
                MetricOp::Get => outcome.reads(r),
                MetricOp::Put => outcome.writes(w),
                _ => return None,
            };
            let q = match stat {
                Stat::P50 => 0.5,
                Stat::P99 => 0.99,
                Stat::P999 => 0.999,
                _ => return None,
            };
            ms(sample.quantile(q))
        }
        _ => return None,
    })
}
