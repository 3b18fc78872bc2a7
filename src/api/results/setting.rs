//! A single configuration of a sweep, with its metrics.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use dynamo_sim_core::measure::Metric;
use dynamo_sim_results::reader::Table;
use dynamo_sim_results::summary::{SingleRunSummary, SweepSummary};
use dynamo_sim_results::tables::APPROXIMATE_SUFFIX;
use dynamo_sim_scenario::metrics;
use dynamo_sim_scenario::show::POOLED_PREFIX;
use dynamo_sim_scenario::sweep::find_axis;

use crate::api::{Error, PropertyGuarantee};

/// One combination of values on the axes of a sweep, with its metrics. It is displayed as `r = 1, w = 2`.
///
/// # Examples
///
/// ```
/// use dynamo_sim::Scenario;
///
/// let scenario = Scenario::from_text(r#"{
///   "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }]
/// }"#)?;
/// let sweep = scenario.axis("r", "cluster.replication.r", [1, 3])?.seeds(2).sweep()?;
///
/// let setting = &sweep.settings()[1];
/// assert_eq!(setting.to_string(), "r = 3");
/// assert_eq!(setting.value("r"), Some("3"));
/// // Without faults, every read succeeds.
/// assert_eq!(setting.metric("get.success"), Some(1.0));
/// # Ok::<(), dynamo_sim::Error>(())
/// ```
#[doc(alias = "Configuration")]
#[derive(Clone)]
pub struct Setting {
    number: usize,
    values: Vec<(String, String)>,
    /// The index of each column in `metrics`.
    columns: Arc<BTreeMap<String, usize>>,
    metrics: Vec<Option<f64>>,
    guarantees: Vec<PropertyGuarantee>,
    notices: Vec<String>,
    /// The error of the first run that failed.
    run_error: Option<String>,
}

impl Setting {
    pub(in crate::api) fn from_run(summary: &SingleRunSummary) -> Setting {
        Setting {
            number: 0,
            values: summary.setting.0.clone(),
            columns: Arc::new(summary.metrics.names().map(String::from).zip(0..).collect()),
            metrics: summary.metrics.0.iter().map(|(_, value)| value.as_f64()).collect(),
            guarantees: summary.guarantees.clone(),
            notices: summary.notices.clone(),
            run_error: None,
        }
    }

    /// Reads the settings from `summary.json` and `summary.csv`, which list the settings in the same order.
    pub(in crate::api) fn all_from_sweep(summary: &SweepSummary, table: &Table) -> Vec<Setting> {
        let columns: Arc<BTreeMap<_, _>> = Arc::new(table.header().iter().cloned().zip(0..).collect());
        let settings = summary.settings.iter().zip(table.rows()).enumerate().map(|(number, (setting, row))| Setting {
            number,
            values: setting.values.0.clone(),
            columns: Arc::clone(&columns),
            metrics: row.numbers().collect(),
            guarantees: setting.guarantees.clone(),
            notices: setting.notices.clone(),
            run_error: summary.failed.iter().find(|run| run.setting as usize == number).map(|run| run.because.clone()),
        });
        settings.collect()
    }

    /// Returns the 0-based number of the setting.
    pub fn number(&self) -> usize {
        self.number
    }

    /// Returns the name of each sweep axis, with its value in this setting.
    pub fn values(&self) -> &[(String, String)] {
        &self.values
    }

    /// Returns the setting's value on a sweep axis, or `None` if there is no such axis.
    pub fn value(&self, axis: &str) -> Option<&str> {
        let axis = find_axis(axis, self.values.iter().map(|(axis, _)| axis.as_str()))?;
        self.values.iter().find(|(name, _)| name == axis).map(|(_, value)| value.as_str())
    }

    /// Returns a metric by its path (`get.latency.p999`) or its column name. Times are in milliseconds. In a sweep, the
    /// value is the median over the seeds. Use [`Setting::try_metric`] to find out why a value is missing.
    pub fn metric(&self, name: &str) -> Option<f64> {
        self.cell(name, "")
    }

    /// Like [`Setting::metric`], but reports why a value is missing.
    ///
    /// # Errors
    ///
    /// Returns [`Error::Input`] if the name is unknown, if it is a query for part of a run (use
    /// [`Results::values`](crate::Results::values) for those), or if the metric has too few samples or no data.
    pub fn try_metric(&self, name: &str) -> Result<f64, Error> {
        self.metric(name).ok_or_else(|| match metrics::parse_query(name) {
            Ok(_) if name.contains(' ') => {
                Error::input(format!("a setting only has whole-run metrics; use `Results::values` for {name}"))
            }
            Err(unknown) if !self.columns.contains_key(name) => Error::input(unknown),
            _ => Error::input(match &self.run_error {
                Some(error) => format!("`{name}` has no value in {self}: a run failed: {error}"),
                None => format!("`{name}` has no value in {self}: too few samples, or no data"),
            }),
        })
    }

    /// Returns the confidence interval of the median over the seeds, or `None` for a single run. The confidence level
    /// is in `summary.csv`.
    pub fn interval(&self, name: &str) -> Option<(f64, f64)> {
        self.cell(name, ".low").zip(self.cell(name, ".high"))
    }

    /// Returns the P50, P99 or P99.9 latency of gets, puts or updates over all runs of this setting together, in
    /// milliseconds.
    ///
    /// Failed operations rank last, and the value is infinite if the percentile falls among them. Returns `None` for
    /// results older than format 5.
    pub fn pooled(&self, name: &str) -> Option<f64> {
        self.pooled_cell(name, "")
    }

    /// Returns the 95 % interval of a [`pooled`](Setting::pooled) percentile, or `None` if there is only one run.
    pub fn pooled_interval(&self, name: &str) -> Option<(f64, f64)> {
        self.pooled_cell(name, ".low").zip(self.pooled_cell(name, ".high"))
    }

    /// Returns whether the upper end of the [`pooled_interval`](Setting::pooled_interval) is approximate: the runs are too
    /// few to bound the percentile, so the end is extrapolated from their spread.
    pub fn is_pooled_interval_approximate(&self, name: &str) -> bool {
        self.pooled_cell(name, APPROXIMATE_SUFFIX) == Some(1.0)
    }

    fn pooled_cell(&self, name: &str, suffix: &str) -> Option<f64> {
        self.cell(
            &format!("{POOLED_PREFIX}{}", Metric::from_path(name).map_or(name.into(), |metric| metric.column())),
            suffix,
        )
    }

    /// Returns, for each property, whether the setting's configuration guarantees it to clients. The list is empty for
    /// results older than format 5 whose scenario names data files.
    pub fn guarantees(&self) -> &[PropertyGuarantee] {
        &self.guarantees
    }

    /// Returns caveats about this setting and its runs. [`Results::notices`](crate::Results::notices) lists the caveats
    /// of all settings without duplicates.
    pub fn notices(&self) -> &[String] {
        &self.notices
    }

    fn cell(&self, name: &str, suffix: &str) -> Option<f64> {
        let column = Metric::from_path(name).map_or(name.into(), |metric| metric.column());
        *self.metrics.get(*self.columns.get(&(column + suffix))?)?
    }
}

impl fmt::Display for Setting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let values: Vec<String> = self.values.iter().map(|(axis, value)| format!("{axis} = {value}")).collect();
        f.pad(&if values.is_empty() { format!("setting {}", self.number) } else { values.join(", ") })
    }
}

impl fmt::Debug for Setting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Setting").field("number", &self.number).field("values", &self.values).finish_non_exhaustive()
    }
}
