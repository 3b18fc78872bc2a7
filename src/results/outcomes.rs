//! The one table of what the clients saw: by setting, window, clients and operation, with counts and cells. Screens, grids,
//! figures and details only lay it out.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

pub(crate) mod evidence;
pub(super) mod sources;
mod sums;
mod window;

pub(crate) use window::Window;

use crate::campaign::harms::HarmKind;
use crate::campaign::harms::total::Harm;
use crate::campaign::statistics::cell::{Cell, Gap, Statistic, failures_reach};
use crate::encoding::record;
use crate::measure::metrics::{MetricOp, OpClass, Stat};

pub(crate) const GETS: OpClass = OpClass::Single(MetricOp::Get);
pub(crate) const PUTS: OpClass = OpClass::Single(MetricOp::Put);
/// The operations whose latencies R and W decide.
pub(crate) const SIDES: [OpClass; 2] = [GETS, PUTS];
/// An update is not among them, since it is a get and a put.
pub(crate) const CLASSES: [OpClass; 4] = [GETS, PUTS, OpClass::Single(MetricOp::Delete), OpClass::MultiGet];
pub(crate) const PERCENTILES: [Stat; 3] = [Stat::P50, Stat::P99, Stat::P999];
/// The name of the clients in an outcome of all of them.
pub(crate) const ALL_CLIENTS: &str = "";

/// Fewer operations, such as those of a script, have no percentile and no share worth showing.
pub(crate) const OPERATIONS_MIN: u64 = 20;
/// As many samples must lie beyond a percentile. As many failures there make it certain that they reach it.
pub(super) const BEYOND_MIN: u64 = 10;

record! {
    /// What some clients saw in one window, in all runs of a setting together. Counts are of real operations, also where a
    /// sample of them was simulated.
    #[derive(Clone, PartialEq, Debug)]
    pub(crate) struct Outcome {
        pub setting: usize,
        /// A run that random faults have spared counts as `before`.
        pub window: Window,
        /// A group, or `region:NAME`; missing for all clients.
        pub clients: String [Sparse],
        pub count: u64,
        /// Those that failed or never ended.
        pub failed: u64,
        /// The reads that were answered and judged.
        pub reads: u64,
        pub stale: u64,
        /// Whether some puts are parts of updates, which fail if their get does.
        pub has_updates: bool [Sparse],
        pub operations: Vec<OperationOutcome>,
        /// This and the fields below exist since format 14.
        pub runs_with_failures: u64 [Sparse],
        pub runs_with_stale_reads: u64 [Sparse],
        /// Where figures compare the phases: the stale reads and the failures, with their intervals.
        pub harms: Vec<Harm> [Sparse],
    }
}

record! {
    /// The gets, puts, deletes or multi-gets of an outcome.
    #[derive(Clone, PartialEq, Debug)]
    pub(crate) struct OperationOutcome {
        pub op: String,
        pub count: u64,
        pub failed: u64,
        /// P50, P99 and P99.9 of the successes; null with too few samples. Missing if latencies were not measured.
        pub latencies_ms: Vec<Option<f64>> [Sparse],
        /// In a sweep with failures: the same percentiles with failures ranked last; also null where these reach them.
        pub with_failures_ms: Vec<Option<f64>> [Sparse],
        /// If some seeds lie far from one of `latencies_ms`: for each, the lowest and the highest seed, or nothing.
        pub seeds_ms: Vec<Vec<Option<f64>>> [Sparse],
        /// The slowest success. This and the fields below exist since format 14.
        pub max_ms: Option<f64> [Sparse],
        pub runs_with_failures: u64 [Sparse],
        /// Where figures compare the phases: the ends of the 95 % interval of each percentile with failures, or nothing.
        pub intervals_ms: Vec<Vec<Option<f64>>> [Sparse],
        /// For all clients together: the requests that waited for a peer timeout. Those of puts include deletes. Since
        /// format 15.
        pub peer_timeouts: u64 [Sparse],
    }
}

impl Outcome {
    pub fn of(&self, class: OpClass) -> Option<&OperationOutcome> {
        self.operations.iter().find(|operations| operations.op == class.as_str())
    }

    pub fn is_harmed(&self) -> bool {
        self.failed + self.stale > 0
    }

    pub fn is_of_all_clients(&self) -> bool {
        self.clients == ALL_CLIENTS
    }

    /// The share of stale reads or of failed operations. Lost writes are known only of whole runs, and are not in this table.
    pub fn harm(&self, kind: HarmKind) -> Cell {
        let cell = match kind {
            HarmKind::StaleReads => share(self.stale, self.reads),
            HarmKind::FailedOperations => share(self.failed, self.count),
            HarmKind::LostWrites => gap(Gap::NoData),
        };
        let with_interval = self.harms.iter().find(|harm| harm.kind == kind);
        Cell { interval: with_interval.and_then(|harm| harm.cell(false).interval), ..cell }
    }

    /// The share of some operations that failed.
    pub fn failures(&self, class: OpClass) -> Cell {
        self.of(class).map_or(gap(Gap::NoEvent), |operations| share(operations.failed, operations.count))
    }

    /// A percentile or the maximum of the successes. Where most operations fail there is none, since the others say little.
    pub fn latency(&self, class: OpClass, stat: Stat) -> Cell {
        match self.of(class) {
            None => gap(Gap::NoEvent),
            Some(operations) if operations.mostly_fail() => Cell::failing(operations.failed_share()),
            Some(operations) => operations.of_successes(stat),
        }
    }

    /// A percentile in which failures rank last. A median stands in for a tail that has too few samples, so failures in the
    /// tail replace it too.
    pub fn tail(&self, class: OpClass, stat: Stat) -> Cell {
        let Some(operations) = self.of(class) else { return gap(Gap::NoEvent) };
        let failed = operations.failed_share();
        if operations.failed >= BEYOND_MIN && failures_reach(&class.latency_metric(Stat::P99), failed) {
            return Cell::failing(failed);
        }
        operations.with_failures(class, stat)
    }
}

impl OperationOutcome {
    pub fn failed_share(&self) -> f64 {
        self.failed as f64 / self.count as f64
    }

    pub fn mostly_fail(&self) -> bool {
        self.failed_share() > 0.5
    }

    pub fn has_latencies(&self) -> bool {
        !self.latencies_ms.is_empty()
    }

    pub(super) fn of_successes(&self, stat: Stat) -> Cell {
        if stat == Stat::Max {
            return self.max_ms.map_or(gap(Gap::NoData), value);
        }
        let range = ends(&self.seeds_ms, stat);
        Cell { range, are_seeds_apart: range.is_some(), ..percentile(&self.latencies_ms, stat) }
    }

    pub(super) fn with_failures(&self, class: OpClass, stat: Stat) -> Cell {
        let percentiles = if self.failed > 0 { &self.with_failures_ms } else { &self.latencies_ms };
        let cell = Cell { interval: ends(&self.intervals_ms, stat), ..percentile(percentiles, stat) };
        cell.with_failures(&class.latency_metric(stat), self.failed_share())
    }
}

fn value(number: f64) -> Cell {
    Cell::new((number, None), Statistic::Pooled)
}

fn gap(reason: Gap) -> Cell {
    Cell::gap(reason, Statistic::Pooled)
}

fn share(events: u64, operations: u64) -> Cell {
    if operations == 0 { gap(Gap::NoData) } else { value(events as f64 / operations as f64) }
}

/// The entry of a list that has one for each of [`PERCENTILES`].
fn entry<T>(by_percentile: &[T], stat: Stat) -> Option<&T> {
    by_percentile.get(PERCENTILES.iter().position(|known| *known == stat)?)
}

fn percentile(by_percentile: &[Option<f64>], stat: Stat) -> Cell {
    match entry(by_percentile, stat) {
        Some(Some(ms)) => value(*ms),
        Some(None) => gap(Gap::TooFewSamples),
        None => gap(Gap::NoData),
    }
}

/// Files have null for an upper end that failures reach.
fn ends(by_percentile: &[Vec<Option<f64>>], stat: Stat) -> Option<(f64, f64)> {
    let [Some(low), high] = entry(by_percentile, stat)?[..] else { return None };
    Some((low, high.unwrap_or(f64::INFINITY)))
}

/// The outcomes of one setting. The table is ordered by setting.
pub(crate) fn of_setting(table: &[Outcome], setting: usize) -> &[Outcome] {
    let start = table.partition_point(|outcome| outcome.setting < setting);
    let end = table.partition_point(|outcome| outcome.setting <= setting);
    &table[start..end]
}

pub(crate) fn find<'a>(table: &'a [Outcome], setting: usize, window: Window, clients: &str) -> Option<&'a Outcome> {
    of_setting(table, setting).iter().find(|outcome| outcome.window == window && outcome.clients == clients)
}

/// The windows that views tell apart: the phases, if at least two have operations, and otherwise whole runs.
pub(crate) fn windows(table: &[Outcome]) -> Vec<Window> {
    let mut phases = Window::PHASES.to_vec();
    phases.retain(|phase| table.iter().any(|outcome| outcome.window == *phase));
    let has_enough = table.iter().any(|outcome| phases.contains(&outcome.window) && outcome.count >= OPERATIONS_MIN);
    if phases.len() > 1 && has_enough { phases } else { vec![Window::Whole] }
}
