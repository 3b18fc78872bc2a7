//! The outcome table: client-observed counts and latencies by setting, window, clients and operation. Terminal output,
//! grids, figures and details only present this table.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

use dynamo_sim_campaign::harms::HarmExt;
use dynamo_sim_campaign::harms::HarmKindExt;
mod accumulator;
pub(super) mod builder;
pub mod p90;
pub mod recovery;
pub mod sample_size;
mod window;

use dynamo_sim_campaign::harms::HeadlineHarm;
use dynamo_sim_campaign::harms::{Harm, HarmKind};
use dynamo_sim_campaign::statistics::{Cell, MissingReason, Statistic, falls_among_failures};
use dynamo_sim_core::measure::{MetricOp, OpClass, Stat};
use dynamo_sim_data::encoding::is_default;
pub use sample_size::{PercentileBasis, common_percentile, needs_maximum};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
pub use window::Window;

pub const GETS: OpClass = OpClass::Single(MetricOp::Get);
pub const PUTS: OpClass = OpClass::Single(MetricOp::Put);
/// The operations whose latencies depend on R and W.
pub const QUORUM_OPS: [OpClass; 2] = [GETS, PUTS];
/// The reported operation classes. Updates are omitted, since each is a get and a put.
pub const CLASSES: [OpClass; 4] = [GETS, PUTS, OpClass::Single(MetricOp::Delete), OpClass::MultiGet];
pub const PERCENTILES: [Stat; 3] = [Stat::P50, Stat::P99, Stat::P999];
/// The value of `clients` in an outcome that covers all clients.
pub const ALL_CLIENTS: &str = "";

/// The minimum number of operations for a meaningful percentile or rate. Scripts usually have fewer.
pub const OPERATIONS_MIN: u64 = 20;
/// A percentile is reported only if at least this many samples lie above it. It is reported as failed only if at least
/// this many operations failed, even in a small run.
pub(super) const TAIL_SAMPLES_MIN: u64 = 10;

/// What some clients observed in one window, pooled over a setting's runs. Counts are scaled to real operations in
/// sampled runs.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Outcome {
    pub setting: usize,
    /// The part of the runs that is covered. A run in which no random fault occurred counts entirely as `before`.
    pub window: Window,
    /// A group, or `region:NAME`; missing for all clients.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub clients: String,
    pub count: u64,
    /// The operations that failed or never finished.
    pub failed: u64,
    /// The reads that succeeded and were checked for staleness.
    pub reads: u64,
    pub stale: u64,
    /// Whether some puts are parts of updates, which fail if their get does.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_updates: bool,
    pub operations: Vec<OperationOutcome>,
    /// This and the fields below exist since format 14.
    #[serde(default, skip_serializing_if = "is_default")]
    pub runs_with_failures: u64,
    #[serde(default, skip_serializing_if = "is_default")]
    pub runs_with_stale_reads: u64,
    /// Stale reads and failures with their intervals, if figures compare the phases.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub harms: Vec<Harm>,
    /// The successful operations per second, in a sweep with closed-loop clients. Since format 17.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub throughput_per_s: Option<f64>,
}

/// The gets, puts, deletes or multi-gets of an outcome.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct OperationOutcome {
    pub op: String,
    pub count: u64,
    pub failed: u64,
    /// P50, P99 and P99.9 of the successes; null with too few samples. Missing if latencies were not measured.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub latencies_ms: Vec<Option<f64>>,
    /// In a sweep with failures, the percentiles when failed operations rank as slower than all successes. Null
    /// with too few samples, or if the percentile falls among the failures.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub with_failures_ms: Vec<Option<f64>>,
    /// For each percentile in `latencies_ms`, the lowest and highest per-seed value if the seeds are far apart, and
    /// otherwise an empty list. Missing if all lists would be empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub seeds_ms: Vec<Vec<Option<f64>>>,
    /// The maximum latency of a successful operation. This and the fields below exist since format 14.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_ms: Option<f64>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub runs_with_failures: u64,
    /// If figures compare the phases, the 95 % interval of each percentile including failures, or nothing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub intervals_ms: Vec<Vec<Option<f64>>>,
    /// For each of `intervals_ms`, whether its upper end is approximate. Missing if none is. Since format 17.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub is_approximate: Vec<bool>,
    /// The requests that waited for a peer timeout, only in outcomes for all clients. Puts include deletes. Since
    /// format 15.
    #[serde(default, skip_serializing_if = "is_default")]
    pub peer_timeouts: u64,
    /// In a sweep, P90 of the successes, if there are enough samples. Since format 17.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub p90_ms: Option<f64>,
}

impl Outcome {
    pub fn operation(&self, class: OpClass) -> Option<&OperationOutcome> {
        self.operations.iter().find(|operations| operations.op == class.as_str())
    }

    pub fn has_harm(&self) -> bool {
        self.failed + self.stale > 0
    }

    pub fn covers_all_clients(&self) -> bool {
        self.clients == ALL_CLIENTS
    }

    /// Returns the rate of stale reads or failed operations. Lost writes are known only for whole runs, so this table
    /// lacks them.
    pub fn harm(&self, kind: HarmKind) -> Cell {
        let cell = match kind.headline() {
            HeadlineHarm::StaleReads => rate_cell(self.stale, self.reads),
            HeadlineHarm::FailedOperations => rate_cell(self.failed, self.count),
            HeadlineHarm::LostWrites => gap_cell(MissingReason::NoData),
        };
        let with_interval = self.harms.iter().find(|harm| harm.kind == kind);
        Cell { interval: with_interval.and_then(|harm| harm.cell(false).interval), ..cell }
    }

    pub fn throughput(&self) -> Cell {
        self.throughput_per_s.map_or(gap_cell(MissingReason::NoData), value_cell)
    }

    /// Returns the failure rate of an operation class.
    pub fn failure_rate(&self, class: OpClass) -> Cell {
        self.operation(class)
            .map_or(gap_cell(MissingReason::NoEvent), |operations| rate_cell(operations.failed, operations.count))
    }

    /// Returns a percentile or the maximum of successful operations. If most fail, the rest are unrepresentative, so
    /// this returns the failure rate instead.
    pub fn latency(&self, class: OpClass, stat: Stat) -> Cell {
        match self.operation(class) {
            None => gap_cell(MissingReason::NoEvent),
            Some(operations) if operations.is_mostly_failing() => Cell::from_failure_rate(operations.failure_rate()),
            Some(operations) => operations.success_latency(stat),
        }
    }

    /// Returns a percentile, ranking failed operations as the slowest. If P99 falls among the failures, returns the
    /// failure rate for any `stat`. This includes the median, which views show in place of a tail percentile that has
    /// too few samples.
    pub fn tail_latency(&self, class: OpClass, stat: Stat) -> Cell {
        let Some(operations) = self.operation(class) else { return gap_cell(MissingReason::NoEvent) };
        match self.marked_failure_rate(class) {
            Some(failed) => Cell::from_failure_rate(failed),
            None => operations.latency_with_failures(class, stat),
        }
    }

    /// Returns the failure rate of an operation class if it is over 1 %, so that no latency may be shown without it.
    pub fn marked_failure_rate(&self, class: OpClass) -> Option<f64> {
        let operations = self.operation(class)?;
        let failed = operations.failure_rate();
        let is_marked =
            operations.failed >= TAIL_SAMPLES_MIN && falls_among_failures(&class.latency_metric(Stat::P99), failed);
        is_marked.then_some(failed)
    }
}

impl OperationOutcome {
    pub fn failure_rate(&self) -> f64 {
        self.failed as f64 / self.count as f64
    }

    pub fn is_mostly_failing(&self) -> bool {
        self.failure_rate() > 0.5
    }

    pub fn has_latencies(&self) -> bool {
        !self.latencies_ms.is_empty()
    }

    pub fn success_latency(&self, stat: Stat) -> Cell {
        if stat == Stat::Max {
            return self.max_ms.map_or(gap_cell(MissingReason::NoData), value_cell);
        }
        if stat == Stat::P90 {
            return self.p90_ms.map_or(gap_cell(MissingReason::TooFewSamples), value_cell);
        }
        let range = percentile_bounds(&self.seeds_ms, stat);
        Cell { range, has_outlier_seeds: range.is_some(), ..percentile_cell(&self.latencies_ms, stat) }
    }

    pub fn latency_with_failures(&self, class: OpClass, stat: Stat) -> Cell {
        let percentiles = if self.failed > 0 { &self.with_failures_ms } else { &self.latencies_ms };
        let cell = Cell {
            interval: percentile_bounds(&self.intervals_ms, stat),
            is_approximate: percentile_entry(&self.is_approximate, stat) == Some(&true),
            ..percentile_cell(percentiles, stat)
        };
        cell.with_failures(&class.latency_metric(stat), self.failure_rate())
    }
}

fn value_cell(number: f64) -> Cell {
    Cell::new((number, None), Statistic::Pooled)
}

fn gap_cell(reason: MissingReason) -> Cell {
    Cell::missing(reason, Statistic::Pooled)
}

fn rate_cell(events: u64, operations: u64) -> Cell {
    if operations == 0 { gap_cell(MissingReason::NoData) } else { value_cell(events as f64 / operations as f64) }
}

/// Returns the entry for `stat` in a list that parallels [`PERCENTILES`].
fn percentile_entry<T>(by_percentile: &[T], stat: Stat) -> Option<&T> {
    by_percentile.get(PERCENTILES.iter().position(|known| *known == stat)?)
}

fn percentile_cell(by_percentile: &[Option<f64>], stat: Stat) -> Cell {
    match percentile_entry(by_percentile, stat) {
        Some(Some(ms)) => value_cell(*ms),
        Some(None) => gap_cell(MissingReason::TooFewSamples),
        None => gap_cell(MissingReason::NoData),
    }
}

/// Returns the bounds for `stat`. An upper bound that falls among the failed operations is stored as null, and returned
/// as infinity.
fn percentile_bounds(by_percentile: &[Vec<Option<f64>>], stat: Stat) -> Option<(f64, f64)> {
    let [Some(low), high] = percentile_entry(by_percentile, stat)?[..] else { return None };
    Some((low, high.unwrap_or(f64::INFINITY)))
}

/// Returns the outcomes of one setting. `table` must be sorted by setting.
pub fn for_setting(table: &[Outcome], setting: usize) -> &[Outcome] {
    let start = table.partition_point(|outcome| outcome.setting < setting);
    let end = table.partition_point(|outcome| outcome.setting <= setting);
    &table[start..end]
}

pub fn find<'a>(table: &'a [Outcome], setting: usize, window: Window, clients: &str) -> Option<&'a Outcome> {
    for_setting(table, setting).iter().find(|outcome| outcome.window == window && outcome.clients == clients)
}

/// Returns the windows to display: the phases if at least two have operations and one has at least [`OPERATIONS_MIN`],
/// and otherwise the whole run.
pub fn windows(table: &[Outcome]) -> Vec<Window> {
    let mut phases = Window::PHASES.to_vec();
    phases.retain(|phase| table.iter().any(|outcome| outcome.window == *phase));
    let has_enough = table.iter().any(|outcome| phases.contains(&outcome.window) && outcome.count >= OPERATIONS_MIN);
    if phases.len() > 1 && has_enough { phases } else { vec![Window::Whole] }
}
