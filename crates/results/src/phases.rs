//! Builds the `phases` key of a sweep summary. It presents the outcome table to programs, splitting each setting into
//! its fault-free part and the part from the first fault onward.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use dynamo_sim_campaign::advice::COMPARED_PERCENTILES;
use dynamo_sim_campaign::harms::Harm;
use dynamo_sim_core::measure::{OpClass, Stat};
use dynamo_sim_data::encoding::{is_default, rounded_option};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::outcomes::{ALL_CLIENTS, OperationOutcome, Outcome, QUORUM_OPS, TAIL_SAMPLES_MIN, Window, find};

/// A phase of a setting's runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum PhaseKind {
    /// The entire run, in a setting without faults.
    Healthy,
    /// The window `before`.
    Before,
    /// The windows `during` and `after`.
    FromFault,
}

/// What a setting's clients observed in one phase, pooled over its runs.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Phase {
    pub setting: usize,
    pub kind: PhaseKind,
    /// Whether some writes are parts of updates, which fail if their read does.
    #[serde(default, skip_serializing_if = "is_default")]
    pub has_updates: bool,
    pub latencies: Vec<PhaseLatency>,
    /// Stale reads and failed operations.
    pub harms: Vec<Harm>,
}

/// A percentile in milliseconds with failures ranked last. With too few samples, `value` and `failed` are missing.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PhaseLatency {
    /// The path of the metric.
    pub of: String,
    pub operations: u64,
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "rounded_option")]
    pub value: Option<f64>,
    /// The bounds of the 95 % interval. The upper bound is missing if it is infinite.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "rounded_option")]
    pub low: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "rounded_option")]
    pub high: Option<f64>,
    /// Whether `high` is approximate. Since format 17.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_approximate: bool,
    /// The failure rate, which is stored instead of `value` if the percentile falls among the failed operations.
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "rounded_option")]
    pub failed: Option<f64>,
}

/// Returns the phases of all settings. Empty unless both fault-free and faulty phases have latencies.
pub(super) fn build_phases(table: &[Outcome]) -> Vec<Phase> {
    if table.iter().all(|outcome| outcome.window != Window::FromFault) {
        return Vec::new();
    }
    let mut phases = Vec::new();
    for whole_run in table.iter().filter(|outcome| outcome.window == Window::Whole && outcome.covers_all_clients()) {
        let Some(from_fault) = find(table, whole_run.setting, Window::FromFault, ALL_CLIENTS) else {
            phases.push(build_phase(PhaseKind::Healthy, whole_run, whole_run.has_updates));
            continue;
        };
        if let Some(before) = find(table, whole_run.setting, Window::Before, ALL_CLIENTS) {
            phases.push(build_phase(PhaseKind::Before, before, whole_run.has_updates));
        }
        phases.push(build_phase(PhaseKind::FromFault, from_fault, whole_run.has_updates));
    }

    let has_latency = |phase: &&Phase| phase.latencies.iter().any(|latency| latency.value.or(latency.failed).is_some());
    let (faulty, healthy): (Vec<&Phase>, Vec<&Phase>) =
        phases.iter().filter(has_latency).partition(|phase| phase.kind == PhaseKind::FromFault);
    if faulty.is_empty() || healthy.is_empty() { Vec::new() } else { phases }
}

fn build_phase(kind: PhaseKind, outcome: &Outcome, has_updates: bool) -> Phase {
    let mut latencies = Vec::new();
    for class in QUORUM_OPS {
        if let Some(operations) = outcome.operation(class).filter(|operations| operations.has_latencies()) {
            latencies.extend(COMPARED_PERCENTILES.map(|stat| phase_latency(operations, class, stat)));
        }
    }
    Phase { setting: outcome.setting, kind, has_updates, latencies, harms: outcome.harms.clone() }
}

fn phase_latency(operations: &OperationOutcome, class: OpClass, stat: Stat) -> PhaseLatency {
    let metric = class.latency_metric(stat);
    let cell = operations.latency_with_failures(class, stat);
    let (low, high) = cell.interval.unzip();
    let is_certain = operations.count >= metric.samples_needed() || operations.failed >= TAIL_SAMPLES_MIN;
    PhaseLatency {
        of: metric.to_string(),
        operations: operations.count,
        value: cell.value.ok(),
        low,
        high: high.filter(|high| high.is_finite()),
        is_approximate: cell.is_approximate,
        failed: if is_certain { cell.dominant_failure_rate() } else { None },
    }
}
