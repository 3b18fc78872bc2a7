//! Predicts latency and staleness with the WARS model of a scenario's network, and compares them with simulated runs.

use core::time::Duration;
use std::cell::Cell;

use dynamo_sim_campaign::Campaign;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::Metric;
use dynamo_sim_search::predict;
use dynamo_sim_search::predict::{Numbers, PredictionOptions, Row, TRIALS_MAX, metrics, predict_settings};

use crate::api::run::trace::to_sim_time;
use crate::api::{Error, Scenario};

/// The runs that a prediction is compared with.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum Comparison {
    /// No runs are simulated.
    Nothing,
    /// The scenario's own runs are simulated.
    #[default]
    Scenario,
    /// The scenario is simulated, and so are variants that add the mechanisms which the model omits, one by one.
    Ladder,
}

/// Options for [`Scenario::predict_with`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PredictOptions {
    /// The number of trials of the model; by default a million.
    pub trials: u64,
    /// The seed of the model's trials. Simulated runs use the scenario's seeds.
    pub seed: u64,
    /// The delays after a write's acknowledgement at which the probability of a fresh read is predicted; by default 1,
    /// 10 and 100 ms.
    pub after: Vec<Duration>,
    /// Also predicts every R and W up to N.
    pub all_quorums: bool,
    /// The runs to compare with.
    pub comparison: Comparison,
}

impl PredictOptions {
    /// The maximum value of `trials`.
    pub const MAX_TRIALS: u64 = TRIALS_MAX;
}

impl Default for PredictOptions {
    fn default() -> PredictOptions {
        let after = [1, 10, 100].map(Duration::from_millis).into();
        PredictOptions { trials: 1_000_000, seed: 1, after, all_quorums: false, comparison: Comparison::Scenario }
    }
}

/// Latency and staleness as the WARS model predicts them, beside the values of simulated runs.
///
/// # Examples
///
/// ```
/// use dynamo_sim::{Comparison, PredictOptions, Scenario};
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2, "duration": "1s", "clients": [{ "rate": "100/s" }],
///   "cluster": { "nodes": 3, "replication": { "n": 3, "r": 2, "w": 2 } },
///   "network": { "within_region": { "exponential": { "mean": "2ms" } } }
/// }"#)?;
/// let mut options = PredictOptions::default();
/// options.trials = 10_000;
/// options.comparison = Comparison::Nothing;
/// let prediction = scenario.predict_with(&options)?;
///
/// // With R + W > N, every read sees the latest acknowledged write.
/// let setting = prediction.settings().next().expect("there is one setting");
/// assert_eq!(setting.predicted("fresh_at(1ms)"), Some(1.0));
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
#[cfg_attr(not(feature = "cli"), expect(dead_code, reason = "only the tables need the scenario"))]
pub struct Prediction {
    campaign: Campaign,
    options: PredictionOptions,
    rows: Vec<Row>,
}

/// The prediction for a setting, or for one of its client groups if they differ in N, R or W.
#[derive(Clone, Copy)]
pub struct PredictedSetting<'a> {
    row: &'a Row,
    metrics: &'a [Metric],
}

impl Scenario {
    /// Predicts latency and staleness with the WARS model (Bailis et al. 2012), and simulates the scenario for
    /// comparison. See [`Prediction`] for an example.
    ///
    /// # Errors
    ///
    /// - [`Error::Scenario`] if the scenario is invalid.
    /// - [`Error::Memory`] if a run would exceed [`max_memory`](crate::Scenario::max_memory).
    /// - [`Error::Input`] if the seeds are invalid, if a setting is selected, or if a setting cannot be configured or
    ///   modelled.
    /// - [`Error::Interrupted`] if the host cancels the work.
    /// - [`Error::Bug`] if the simulator or a policy panics.
    pub fn predict(&self) -> Result<Prediction, Error> {
        self.predict_with(&PredictOptions::default())
    }

    /// Like [`predict`](Scenario::predict), with options.
    ///
    /// # Errors
    ///
    /// Returns any error of [`predict`](Scenario::predict), or [`Error::Input`] if `trials` is zero or above
    /// [`PredictOptions::MAX_TRIALS`].
    pub fn predict_with(&self, options: &PredictOptions) -> Result<Prediction, Error> {
        let PredictOptions { trials, seed, all_quorums, .. } = *options;
        if !(1..=TRIALS_MAX).contains(&trials) {
            return Err(Error::input(format!("trials: must be between 1 and {TRIALS_MAX}, got {trials}")));
        }
        let after: Vec<Span> = options.after.iter().map(|after| Span(to_sim_time(*after).0)).collect();
        let resolved = PredictionOptions { trials: trials as usize, seed, metrics: metrics(&after), all: all_quorums };
        let comparison = match options.comparison {
            Comparison::Nothing => predict::Comparison::Nothing,
            Comparison::Scenario => predict::Comparison::Scenario,
            Comparison::Ladder => predict::Comparison::Ladder,
        };
        let campaign = self.build_campaign()?;
        let host = &*self.host;

        // The callback can only fail with a string, so the typed error of an aborted run is kept here.
        let aborted = Cell::new(None);
        let rows = predict_settings(self.loader(), &campaign, &resolved, comparison, &|configs, checks| {
            let runs = host.map(configs, |(setting, config)| host.simulate(config, *setting, checks, false, None));
            runs.into_iter().collect::<Result<_, _>>().map_err(|abort| {
                aborted.set(Some(Error::from(abort)));
                String::new()
            })
        });
        let rows = rows.map_err(|reason| aborted.take().unwrap_or_else(|| self.input_error(reason)))?;
        Ok(Prediction { campaign, options: resolved, rows })
    }
}

impl Prediction {
    /// Returns the prediction for each setting.
    pub fn settings(&self) -> impl Iterator<Item = PredictedSetting<'_>> {
        self.rows.iter().map(|row| PredictedSetting { row, metrics: &self.options.metrics })
    }
}

#[cfg(feature = "cli")]
impl Prediction {
    /// Returns the prediction as the command line prints it, `width` columns wide, with ANSI styles.
    pub fn text(&self, width: usize) -> String {
        let loaded = &self.campaign.loaded;
        dynamo_sim_view::predict::text(
            &crate::api::run::replay::title(loaded, &dynamo_sim_core::cluster::texts(&loaded.notices), width),
            &self.rows,
            &self.options,
        )
    }

    /// Returns the whole prediction as one JSON object.
    pub fn json(&self) -> String {
        let loaded = &self.campaign.loaded;
        dynamo_sim_data::pretty(&dynamo_sim_view::predict::json(
            &loaded.name,
            &self.rows,
            &self.options,
            &dynamo_sim_core::cluster::texts(&loaded.notices),
        ))
    }

    /// Returns the prediction as CSV, with one number in each row.
    pub fn csv(&self) -> Vec<u8> {
        dynamo_sim_view::predict::csv(
            &dynamo_sim_results::tables::axes(&self.campaign.loaded),
            &self.rows,
            &self.options,
        )
    }
}

impl PredictedSetting<'_> {
    /// Returns the name of each sweep axis, with its value in this setting.
    pub fn values(&self) -> &[(String, String)] {
        &self.row.values
    }

    /// Returns the client group that reads, if the groups differ.
    pub fn client(&self) -> Option<&str> {
        self.row.client.as_deref()
    }

    /// Returns the model's prediction of a metric, such as `get.latency.p999`.
    pub fn predicted(&self, metric: &str) -> Option<f64> {
        self.value(self.row.predicted.as_ref()?, metric)
    }

    /// Returns the mean of a metric over the simulated seeds. If a single seed has too few reads to measure the time
    /// until writes become visible, that metric is computed from the reads of all seeds together.
    pub fn simulated(&self, metric: &str) -> Option<f64> {
        self.value(self.row.simulated.as_ref()?, metric)
    }

    /// Returns notices about where the scenario departs from the model.
    pub fn notes(&self) -> &[String] {
        &self.row.notes
    }

    fn value(&self, numbers: &Numbers, metric: &str) -> Option<f64> {
        let metric = Metric::from_path(metric)?;
        numbers[self.metrics.iter().position(|known| *known == metric)?].as_ref().map(|estimate| estimate.value)
    }
}
