//! The data that the report of a run needs besides its metrics: operations by phase, and the counters of mechanisms
//! such as hints.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

use dynamo_sim_campaign::runs::scope;
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::{GroupId, NodeId};
use dynamo_sim_core::measure::{Metric, MetricOp, MetricValue, OpClass, RunMetrics, Scope, Stat, Unit};
use dynamo_sim_data::encoding::{Named, is_default, null_as_infinity};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::outcomes::{self, ALL_CLIENTS, Outcome, Window};
use super::summary::run_summary::scope_metrics;
use super::summary::{Value, round_to_six_decimals};

/// The statistics in [`OperationRow::latencies_ms`], in order.
pub const STATS: [Stat; 4] = [Stat::P50, Stat::P99, Stat::P999, Stat::Max];

/// An overview of a run. Counts are scaled to real operations in sampled runs.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RunOverview {
    pub sessions: u64,
    pub events: u64,
    /// The number of real operations per simulated one.
    pub sample: u64,
    pub operations: Vec<OperationRow>,
    /// A description of what the `during` window covers; missing if the rows have no phases.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub during: String,
    /// The main metrics of each client group in that window, if there are several groups. Since format 8.
    #[serde(default, skip_serializing_if = "Named::is_empty")]
    pub clients_during: Named<Named<Value>>,
    /// The main metrics of each region's clients, if there are several regions. Since format 10.
    #[serde(default, skip_serializing_if = "Named::is_empty")]
    pub regions: Named<Named<Value>>,
    /// The main metrics of each region in the window `during`.
    #[serde(default, skip_serializing_if = "Named::is_empty")]
    pub regions_during: Named<Named<Value>>,
    /// The number of extra and shed requests, by kind; missing in a sampled run.
    #[serde(default, skip_serializing_if = "Named::is_empty")]
    pub requests: Named<u64>,
    /// Present if any read returned several siblings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub siblings: Option<SiblingCounts>,
    /// Present if there were any hints.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hints: Option<HintCounts>,
    /// Present if the membership changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moved: Option<MovedReplicas>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub busiest_disk: Option<BusiestNode>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub busiest_cpu: Option<BusiestNode>,
    /// The CPU time per request, as written in the scenario.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub cpu_per_request: String,
}

/// One kind of operation in the whole run or in a phase.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct OperationRow {
    pub op: String,
    /// `before`, `during` or `after`; missing for the whole run.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub phase: String,
    /// Whether the row excludes failures. It follows a row whose percentiles the failures distort.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ok_only: bool,
    pub count: u64,
    #[serde(deserialize_with = "null_as_infinity")]
    pub success: f64,
    /// P50, P99, P99.9 and the maximum; null with too few samples. Empty in a sampled run.
    pub latencies_ms: Vec<Value>,
    /// The indices of the latencies that are only lower bounds, because some operations never finished.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lower_bounds: Vec<usize>,
}

/// Sibling counts of the reads that found their key.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct SiblingCounts {
    #[serde(deserialize_with = "null_as_infinity")]
    pub mean: f64,
    pub max: u64,
    /// Whether other reads found nothing.
    pub some_not_found: bool,
}

/// Hint counts for the measured period. `stored` plus `from_warmup` equals the sum of the next five fields.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct HintCounts {
    pub stored: u64,
    pub from_warmup: u64,
    pub delivered: u64,
    pub replaced: u64,
    pub expired: u64,
    pub lost: u64,
    /// The hints pending when the clients stopped.
    pub pending: u64,
    pub pending_at_end: u64,
    /// The hints not stored because a hint store was full.
    pub dropped: u64,
}

/// The replicas moved by membership changes.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MovedReplicas {
    /// The replicas sent, counting each transfer.
    pub copies: u64,
    /// The replicas moved while clients were being measured.
    pub while_measured: u64,
    pub changes: usize,
    /// The changes that were not complete when the run ended.
    pub incomplete: usize,
    /// The replicas that completed changes assigned to a new owner. Since format 14.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reassigned: Option<u64>,
}

/// The node with the highest disk or CPU utilization.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct BusiestNode {
    pub node: String,
    #[serde(deserialize_with = "null_as_infinity")]
    pub utilization: f64,
}

impl RunOverview {
    pub(super) fn from_run(config: &RunConfig, measured: &RunMetrics, table: &[Outcome]) -> RunOverview {
        let whole_run = Scope::default();
        let phases = outcomes::windows(table);
        let mut operations = Vec::new();
        for &class in OpClass::ALL {
            for outcome in table.iter().filter(|outcome| outcome.covers_all_clients()) {
                if outcome.window == Window::Whole || phases.contains(&outcome.window) {
                    operations.extend(operation_rows(config, measured, outcome, class));
                }
            }
        }
        let busiest = |(node, utilization): (NodeId, f64)| BusiestNode {
            node: config.node_names[node.index()].clone(),
            utilization: round_to_six_decimals(utilization),
        };
        let busiest_cpu = measured.busiest_cpu(&whole_run).map(busiest);
        let group_sessions: u64 = config.groups.iter().map(|group| u64::from(group.sessions)).sum();
        let mut fault_window = None;
        if phases.contains(&Window::During) {
            fault_window = scope(config, &Window::During.to_filter(ALL_CLIENTS)).map(|scope| scope.window);
        }

        let mut groups = Vec::new();
        if config.groups.len() > 1 {
            for (group, id) in config.groups.iter().zip(0..) {
                groups.push((&group.name, GroupId(id)));
            }
        }
        let mut regions = Vec::new();
        if config.region_totals && config.region_names.len() > 1 {
            for (index, name) in config.region_names.iter().enumerate() {
                regions.push((name, dynamo_sim_campaign::runs::region_group_id(config, index)));
            }
        }

        RunOverview {
            sessions: group_sessions + config.scripted.len() as u64,
            events: measured.end().events,
            sample: measured.sample(),
            operations,
            during: if phases == [Window::Whole] { String::new() } else { describe_fault_window(config, measured) },
            clients_during: main_metrics(measured, &groups, fault_window),
            regions: main_metrics(measured, &regions, Some(whole_run.window)),
            regions_during: main_metrics(measured, &regions, fault_window),
            requests: if measured.has_full_load() { extra_request_counts(measured) } else { Named::default() },
            siblings: sibling_counts(measured),
            hints: hint_counts(measured),
            moved: moved_replicas(measured),
            busiest_disk: measured.busiest_storage(&whole_run).map(busiest),
            cpu_per_request: busiest_cpu.as_ref().map_or(String::new(), |_| config.node.cpu.to_string()),
            busiest_cpu,
        }
    }
}

fn main_metrics(measured: &RunMetrics, clients: &[(&String, GroupId)], window: Option<u32>) -> Named<Named<Value>> {
    let Some(window) = window else { return Named::default() };
    let mut by_name = Vec::new();
    for (name, id) in clients {
        let scope = Scope { window, client: Some(*id), ..Scope::default() };
        by_name.push((name.to_string(), scope_metrics(measured, &scope, is_main_metric)));
    }
    Named(by_name)
}

fn is_main_metric(metric: &Metric) -> bool {
    match metric {
        Metric::LatencyOk(_, stat) => STATS.contains(stat),
        _ => matches!(metric, Metric::Count(_) | Metric::Success(_) | Metric::StaleFraction),
    }
}

fn describe_fault_window(config: &RunConfig, measured: &RunMetrics) -> String {
    let end = measured.end();
    let covers_changes = config.after_recovery.is_some() && !end.moves.is_empty();
    let during = match (end.faults.len(), covers_changes) {
        (0, _) if end.moves.len() > 1 => "from the first membership change until the last one ends",
        (0, _) => "during the membership change",
        (1, false) => "while the fault lasts",
        (_, false) => "from the first fault until the last one ends",
        _ => "from the first fault or membership change until the last one ends",
    };
    // A fault that begins during warm-up opens its windows then, so the phases add up to more than the total.
    let warm_up = if end.faults.iter().any(|fault| fault.from < config.warmup) { ", warm-up included" } else { "" };
    format!("{during}{warm_up}")
}

/// Returns the row for one operation class in a window, followed by a successes-only row if failures change the
/// latencies. Returns no rows if there were no operations.
fn operation_rows(config: &RunConfig, measured: &RunMetrics, outcome: &Outcome, op: OpClass) -> Vec<OperationRow> {
    let narrow = outcome.window.to_filter(ALL_CLIENTS);
    let (Some(operations), Some(scope)) = (outcome.operation(op), scope(config, &narrow)) else { return Vec::new() };
    let started = operations.count;
    let ok = started - operations.failed;
    // These rows count a failed operation with the time that it took, unlike the outcome table.
    let overall = STATS.map(|stat| measured.value(&op.latency_metric(stat), &scope));
    let successful = STATS
        .map(|stat| operations.success_latency(stat).value.map_or(MetricValue::TooFewSamples, MetricValue::Number));

    let mut variants = vec![(started, false, overall)];
    // Compare only percentiles, since a single timeout changes the maximum.
    let percentiles_differ = overall[..3].iter().zip(successful).any(|(overall, ok)| latencies_differ(*overall, ok));
    if 0 < ok && ok < started && percentiles_differ {
        variants.push((ok, true, successful));
    }

    let mut rows = Vec::new();
    for (count, ok_only, latencies) in variants {
        rows.push(OperationRow {
            op: op.as_str().into(),
            phase: narrow.window.clone().unwrap_or_default(),
            ok_only,
            count,
            success: ok as f64 / count as f64,
            latencies_ms: if measured.has_full_load() { latencies.map(latency_or_bound).into() } else { Vec::new() },
            lower_bounds: (0..latencies.len())
                .filter(|index| matches!(latencies[*index], MetricValue::AtLeast(_)))
                .collect(),
        });
    }
    rows
}

fn latency_or_bound(latency: MetricValue) -> Value {
    match latency {
        MetricValue::AtLeast(bound) => Value::new(Some(bound), Unit::Ms),
        _ => Value::new(latency.number(), Unit::Ms),
    }
}

/// Returns whether the two latencies differ by more than 10 %, or only the latency of successes is known exactly.
fn latencies_differ(overall: MetricValue, successful: MetricValue) -> bool {
    match (overall, successful) {
        (MetricValue::Number(overall), MetricValue::Number(ok)) => (overall - ok).abs() > 0.1 * overall.min(ok),
        (MetricValue::AtLeast(_), MetricValue::Number(_)) => true,
        _ => false,
    }
}

fn extra_request_counts(measured: &RunMetrics) -> Named<u64> {
    let sent = &measured.tally(0, None).resends;
    let stats = measured.stats(&Scope::default());
    let counts = [
        ("retries", sent.further[MetricOp::Ops as usize] - sent.hedges),
        ("retries_denied", sent.denied),
        ("hedges", sent.hedges),
        ("hedges_won", sent.hedges_won),
        ("hedged_reads", stats.hedged_reads + stats.client_hedged_reads),
        ("queue_refused", stats.queue_refused),
        ("queue_expired", stats.queue_expired),
    ];
    counts.into_iter().filter(|(_, count)| *count > 0).map(|(kind, count)| (kind.into(), count)).collect()
}

/// Excludes reads that found nothing, which have no siblings and would pull the mean below 1.
fn sibling_counts(measured: &RunMetrics) -> Option<SiblingCounts> {
    let siblings = &measured.tally(0, None).siblings;
    let found = siblings.count_from(1);
    if siblings.max() <= 1 {
        return None;
    }
    Some(SiblingCounts {
        mean: round_to_six_decimals(siblings.sum() as f64 / found as f64),
        max: siblings.max(),
        some_not_found: found < siblings.count(),
    })
}

fn hint_counts(measured: &RunMetrics) -> Option<HintCounts> {
    let stats = measured.stats(&Scope::default());
    let total =
        stats.hints_delivered + stats.hints_replaced + stats.hints_expired + stats.hints_lost + stats.hints_held;
    if total + stats.hints_dropped > 0 {
        Some(HintCounts {
            stored: stats.hints_created,
            from_warmup: total.saturating_sub(stats.hints_created),
            delivered: stats.hints_delivered,
            replaced: stats.hints_replaced,
            expired: stats.hints_expired,
            lost: stats.hints_lost,
            pending: stats.hints_held,
            pending_at_end: measured.end().hints_pending,
            dropped: stats.hints_dropped,
        })
    } else {
        None
    }
}

fn moved_replicas(measured: &RunMetrics) -> Option<MovedReplicas> {
    let end = measured.end();
    if end.moves.is_empty() {
        return None;
    }
    let scale_up = |copies: u64| measured.moved(copies as f64) as u64;
    Some(MovedReplicas {
        copies: scale_up(end.nodes.iter().map(|stats| stats.moved_keys).sum()),
        while_measured: scale_up(measured.stats(&Scope::default()).moved_keys),
        reassigned: Some(scale_up(end.moves.iter().map(|change| change.had_to_move).sum())),
        changes: end.moves.len(),
        incomplete: end.moves.iter().filter(|change| change.to.is_none()).count(),
    })
}
