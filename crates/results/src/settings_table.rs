//! The columns of a sweep's summary, each with one metric for all settings. Views choose which of them to show.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

mod mechanisms;
mod named;
mod outage;
pub(super) mod requested;
mod topics;
mod varying;

use dynamo_sim_campaign::statistics::{Cell, MissingReason, Statistic, UnfinishedDuration};
use dynamo_sim_core::check::{Query, QueryExt};
use dynamo_sim_core::measure::Metric;
use dynamo_sim_data::encoding::{is_default, rounded_option};
pub(super) use mechanisms::{MetricColumns, metric_columns};
pub(super) use named::{in_window, named_columns, tail_latencies};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
pub(super) use topics::active_topics;
pub use topics::hide_idle;

/// One metric, with a value for each setting.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Column {
    /// The path of a metric, or the kind of harm whose rate the column shows.
    pub of: String,
    /// The window, clients or nodes that the column is restricted to, such as `in before`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub narrowed: String,
    pub average: Average,
    /// The limit of the bound on this metric.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<f64>,
    /// Whether `show` or `--show` requested the column.
    #[serde(default, skip_serializing_if = "is_default")]
    pub asked: bool,
    /// A count omits the events during `settle`. If some setting omits a large part, this is the highest number
    /// omitted per run in any setting. Since format 10.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub in_settle: Option<f64>,
    /// The window and clients of a failure rate that covers only a part of the runs. Since format 9.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub apart: Option<ColumnScope>,
    /// Whether the column is stored only for programs, as an uninformative metric of a topic is. Since format 9.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_hidden: bool,
    /// In `mechanisms` and `varying`, whether an axis sets the mechanism that the metric measures. Since format 12.
    #[serde(default, skip_serializing_if = "is_default")]
    pub leads: bool,
    /// One cell per setting.
    pub cells: Vec<StoredCell>,
}

/// A subset of each run's operations, selected by window and by clients.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ColumnScope {
    /// A group, or `region:NAME`; missing for all clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clients: Option<String>,
    pub window: String,
    /// The step whose window is open at the same time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub step: Option<String>,
}

/// The stored form of a cell, in the unit of its metric. All fields are missing if there is no data.
#[derive(Clone, Copy, PartialEq, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct StoredCell {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<f64>,
    /// Whether the value is a duration that had not ended when the runs did.
    #[serde(default, skip_serializing_if = "is_default")]
    pub never: bool,
    /// The failure rate, which is stored instead of `value` if a percentile falls among the failed operations.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "rounded_option")]
    pub failed: Option<f64>,
    /// If the column's `average` is `precise`, the 95 % margin of error relative to the value; missing if it is
    /// infinite.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "rounded_option")]
    pub reach: Option<f64>,
    /// Whether the measured mechanism is off. This and the fields below exist since format 11.
    #[serde(default, skip_serializing_if = "is_default")]
    pub off: bool,
    /// The lowest and highest per-seed values, if they are far from the pooled value. The highest is missing if
    /// that seed's percentile falls among its failed operations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lowest_seed: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub highest_seed: Option<f64>,
    /// The failure rate, if the value includes failed operations with the time that they took.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "rounded_option")]
    pub includes_failed: Option<f64>,
    /// The runs that the value omits because they had no such event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub runs_without: Option<usize>,
    /// With `never`, a lower bound on the duration, if known. This and the next field exist since format 12.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_least: Option<f64>,
    /// The number of runs in which the duration had not ended, unless that applies to all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub runs_unfinished: Option<usize>,
    /// Whether the runs had too few samples. This and the next field exist since format 13.
    #[serde(default, skip_serializing_if = "is_default")]
    pub too_few: bool,
    /// Whether none of the measured events occurred.
    #[serde(default, skip_serializing_if = "is_default")]
    pub no_event: bool,
    /// With `never`, the time elapsed when the runs ended. This and the next field exist since format 14.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lasted_ms: Option<f64>,
    /// Whether no mechanism that could end the duration was still active.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_stalled: bool,
}

/// How the runs of a setting are reduced to one value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Average {
    Median,
    Mean,
    /// The value that the recommendation checked against a bound, used if the runs did not measure the metric.
    Verdict,
    /// A pooled percentile with the relative width of its interval.
    Precise,
    /// A harm or percentile pooled over all runs.
    Pooled,
}

impl Column {
    /// Returns the query that the column shows, or `None` for a harm rate.
    pub fn query(&self) -> Option<Query> {
        Query::as_written(&format!("{} {}", self.of, self.narrowed)).ok()
    }

    /// Returns whether this is the time until replicas catch up. Results before format 15 have only `recovery.time`.
    pub fn is_recovery_time(&self) -> bool {
        matches!(Metric::from_path(&self.of), Some(Metric::SyncTime | Metric::RecoveryTime))
    }

    /// Returns whether this is one of the recovery columns, which are added whenever the script has a fault.
    pub fn is_about_recovery(&self) -> bool {
        self.is_recovery_time() || Metric::from_path(&self.of) == Some(Metric::SyncKeysBehind)
    }

    /// Returns the cell of a setting. Intervals are not stored.
    pub fn cell(&self, setting: usize) -> Cell {
        let stored = self.cells.get(setting).copied().unwrap_or_default();
        stored.to_cell(match self.average {
            Average::Median => Statistic::Median,
            Average::Mean => Statistic::Mean,
            Average::Verdict | Average::Precise | Average::Pooled => Statistic::Pooled,
        })
    }
}

impl StoredCell {
    pub fn from_cell(cell: &Cell) -> StoredCell {
        let mut stored = StoredCell {
            value: cell.value.ok(),
            failed: cell.dominant_failure_rate(),
            at_least: cell.lower_bound,
            never: cell.value == Err(MissingReason::NeverEnded),
            off: cell.value == Err(MissingReason::Off),
            too_few: cell.value == Err(MissingReason::TooFewSamples),
            no_event: cell.value == Err(MissingReason::NoEvent),
            lasted_ms: cell.unfinished.map(|time| time.lasted_ms),
            is_stalled: cell.unfinished.is_some_and(|time| time.is_stalled),
            ..StoredCell::default()
        };
        if cell.unfinished_runs > 0 && (cell.value.is_ok() || stored.never) {
            stored.runs_unfinished = Some(cell.unfinished_runs);
        }
        if cell.value.is_err() {
            return stored;
        }

        stored.includes_failed = cell.included_failure_rate;
        if cell.omitted_runs > 0 {
            stored.runs_without = Some(cell.omitted_runs);
        }
        if cell.has_outlier_seeds
            && let Some((lowest, highest)) = cell.range
        {
            stored.lowest_seed = Some(lowest);
            stored.highest_seed = highest.is_finite().then_some(highest);
        }
        stored
    }

    pub fn to_cell(self, statistic: Statistic) -> Cell {
        let gaps = [
            (self.failed.is_some(), MissingReason::TooManyFailures),
            (self.never, MissingReason::NeverEnded),
            (self.off, MissingReason::Off),
            (self.no_event, MissingReason::NoEvent),
            (self.too_few, MissingReason::TooFewSamples),
        ];
        let gap = gaps.into_iter().find(|(applies, _)| *applies).map_or(MissingReason::NoData, |(_, gap)| gap);
        Cell {
            value: self.value.ok_or(gap),
            range: self.lowest_seed.map(|lowest| (lowest, self.highest_seed.unwrap_or(f64::INFINITY))),
            has_outlier_seeds: self.lowest_seed.is_some(),
            failure_rate: self.failed.or(self.includes_failed).unwrap_or(0.0),
            included_failure_rate: self.includes_failed,
            omitted_runs: self.runs_without.unwrap_or(0),
            lower_bound: self.at_least,
            unfinished: self.lasted_ms.map(|lasted_ms| UnfinishedDuration { lasted_ms, is_stalled: self.is_stalled }),
            unfinished_runs: self.runs_unfinished.unwrap_or(0),
            ..Cell::missing(gap, statistic)
        }
    }

    fn from_value(value: Option<f64>) -> StoredCell {
        StoredCell {
            value: value.filter(|value| value.is_finite()),
            never: value == Some(f64::INFINITY),
            ..StoredCell::default()
        }
    }
}

fn new_column(query: &Query, average: Average, cells: Vec<StoredCell>) -> Column {
    Column {
        of: query.metric.to_string(),
        narrowed: query.narrow.to_string().trim().into(),
        in_settle: None,
        average,
        limit: None,
        asked: false,
        apart: None,
        is_hidden: false,
        leads: false,
        cells,
    }
}
