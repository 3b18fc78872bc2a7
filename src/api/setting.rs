//! One point of a sweep, with its metrics.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use serde_json::Value as Json;

use super::Error;
use super::results::{list, text};
use crate::measure::Metric;
use crate::scenario::metrics;
use crate::scenario::sweep::axis_called;

/// One combination of the values of a sweep's axes, with its metrics. It is displayed as `r = 1, w = 2`.
#[derive(Clone)]
pub struct Setting {
    number: usize,
    values: Vec<(String, String)>,
    /// The place of each column in `numbers`.
    columns: Arc<BTreeMap<String, usize>>,
    numbers: Vec<Option<f64>>,
}

impl Setting {
    pub(super) fn of_run(summary: &Json) -> Setting {
        let metrics = || summary["metrics"].as_object().into_iter().flatten();
        Setting {
            number: 0,
            values: values(&summary["setting"]),
            columns: Arc::new(metrics().map(|(column, _)| column.clone()).zip(0..).collect()),
            numbers: metrics().map(|(_, value)| value.as_f64()).collect(),
        }
    }

    /// From `summary.json` and `summary.csv`, which list the settings in the same order.
    pub(super) fn of_sweep(summary: &Json, table: &[u8]) -> Result<Vec<Setting>, csv::Error> {
        let mut reader = csv::Reader::from_reader(table);
        let columns: Arc<BTreeMap<_, _>> = Arc::new(reader.headers()?.iter().map(String::from).zip(0..).collect());
        let settings = list(&summary["settings"]).zip(reader.records()).enumerate().map(|(number, (setting, row))| {
            let numbers = row?.iter().map(|cell| cell.parse().ok()).collect();
            Ok(Setting { number, values: values(&setting["values"]), columns: Arc::clone(&columns), numbers })
        });
        settings.collect()
    }

    /// Its number, from 0.
    pub fn number(&self) -> usize {
        self.number
    }

    /// Each axis with its value here.
    pub fn values(&self) -> &[(String, String)] {
        &self.values
    }

    /// Its value on an axis.
    pub fn value(&self, axis: &str) -> Option<&str> {
        let axis = axis_called(axis, self.values.iter().map(|(axis, _)| axis.as_str()))?;
        self.values.iter().find(|(name, _)| name == axis).map(|(_, value)| value.as_str())
    }

    /// A metric by its path (`get.latency.p999`) or its column; times are in milliseconds. In a sweep it is the median
    /// over the seeds. [`Setting::try_metric`] says why there is none.
    pub fn metric(&self, name: &str) -> Option<f64> {
        self.cell(name, "")
    }

    /// The same, with an error for a misspelled name or a metric without a value.
    pub fn try_metric(&self, name: &str) -> Result<f64, Error> {
        self.metric(name).ok_or_else(|| match metrics::parse(name) {
            Err(unknown) if !self.columns.contains_key(name) => Error::input(unknown),
            _ => Error::input(format!("{name} has no value in {self}: too few samples, or no data")),
        })
    }

    /// The confidence interval of the median over the seeds; its level is in `summary.csv`. A single run has none.
    pub fn interval(&self, name: &str) -> Option<(f64, f64)> {
        self.cell(name, ".low").zip(self.cell(name, ".high"))
    }

    fn cell(&self, name: &str, suffix: &str) -> Option<f64> {
        let column = Metric::from_path(name).map_or(name.into(), |metric| metric.column());
        *self.numbers.get(*self.columns.get(&(column + suffix))?)?
    }
}

fn values(json: &Json) -> Vec<(String, String)> {
    json.as_object().into_iter().flatten().map(|(axis, value)| (axis.clone(), text(value))).collect()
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
