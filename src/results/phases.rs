//! The key `phases` of a sweep's summary, which presents the table of outcomes to programs: each setting without a fault,
//! and from the first fault on.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use super::outcomes::{ALL_CLIENTS, BEYOND_MIN, OperationOutcome, Outcome, SIDES, Window, find};
use crate::campaign::advice::latency::STATS;
use crate::campaign::harms::total::Harm;
use crate::encoding::{keyed, record};
use crate::measure::metrics::{OpClass, Stat};

/// A part of the runs of a setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum PhaseKind {
    /// The whole runs of a setting that has no fault.
    Healthy,
    /// The window `before`.
    Before,
    /// The windows `during` and `after`.
    FromFault,
}

keyed!(PhaseKind, [PhaseKind::Healthy, PhaseKind::Before, PhaseKind::FromFault], PhaseKind::key);

record! {
    /// What the clients of a setting got in one phase, pooled over its runs.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct Phase {
        pub setting: usize,
        pub kind: PhaseKind,
        /// Whether some writes are parts of updates, which fail if their read does.
        pub has_updates: bool [Sparse],
        pub latencies: Vec<PhaseLatency>,
        /// Stale reads and failed operations.
        pub harms: Vec<Harm>,
    }
}

record! {
    /// A percentile in milliseconds, in which failures rank last. With too few samples it has neither `value` nor `failed`.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct PhaseLatency {
        /// The path of the metric.
        pub of: String,
        pub operations: u64,
        pub value: Option<f64> [Sparse, Rounded],
        /// The ends of its 95 % interval. The upper one is missing if there is none.
        pub low: Option<f64> [Sparse, Rounded],
        pub high: Option<f64> [Sparse, Rounded],
        /// In place of a percentile that failed operations reach: their share.
        pub failed: Option<f64> [Sparse, Rounded],
    }
}

impl PhaseKind {
    const fn key(self) -> &'static str {
        match self {
            PhaseKind::Healthy => "healthy",
            PhaseKind::Before => "before",
            PhaseKind::FromFault => "from_fault",
        }
    }
}

/// The phases of all settings. Empty unless there are latencies both without a fault and from one on.
pub(super) fn phases(table: &[Outcome]) -> Vec<Phase> {
    if table.iter().all(|outcome| outcome.window != Window::FromFault) {
        return Vec::new();
    }
    let mut phases = Vec::new();
    for whole in table.iter().filter(|outcome| outcome.window == Window::Whole && outcome.is_of_all_clients()) {
        let Some(from_fault) = find(table, whole.setting, Window::FromFault, ALL_CLIENTS) else {
            phases.push(phase(PhaseKind::Healthy, whole, whole.has_updates));
            continue;
        };
        if let Some(before) = find(table, whole.setting, Window::Before, ALL_CLIENTS) {
            phases.push(phase(PhaseKind::Before, before, whole.has_updates));
        }
        phases.push(phase(PhaseKind::FromFault, from_fault, whole.has_updates));
    }

    let has_latency = |phase: &&Phase| phase.latencies.iter().any(|latency| latency.value.or(latency.failed).is_some());
    let (faulty, healthy): (Vec<&Phase>, Vec<&Phase>) =
        phases.iter().filter(has_latency).partition(|phase| phase.kind == PhaseKind::FromFault);
    if faulty.is_empty() || healthy.is_empty() { Vec::new() } else { phases }
}

fn phase(kind: PhaseKind, outcome: &Outcome, has_updates: bool) -> Phase {
    let mut latencies = Vec::new();
    for class in SIDES {
        if let Some(operations) = outcome.of(class).filter(|operations| operations.has_latencies()) {
            latencies.extend(STATS.map(|stat| latency(operations, class, stat)));
        }
    }
    Phase { setting: outcome.setting, kind, has_updates, latencies, harms: outcome.harms.clone() }
}

fn latency(operations: &OperationOutcome, class: OpClass, stat: Stat) -> PhaseLatency {
    let metric = class.latency_metric(stat);
    let cell = operations.with_failures(class, stat);
    let (low, high) = cell.interval.unzip();
    let is_certain = operations.count >= metric.samples_needed() || operations.failed >= BEYOND_MIN;
    PhaseLatency {
        of: metric.to_string(),
        operations: operations.count,
        value: cell.value.ok(),
        low,
        high: high.filter(|high| high.is_finite()),
        failed: if is_certain { cell.failures() } else { None },
    }
}
