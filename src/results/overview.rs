//! The data that the report of a run needs besides its metrics: operations by phase, and the counters of mechanisms
//! such as hints.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

use super::outcomes::{self, ALL_CLIENTS, Outcome, Window};
use super::summary::of_run::metrics;
use super::summary::{Value, with_six_decimals};
use crate::campaign::runs::names::scope;
use crate::cluster::config::RunConfig;
use crate::encoding::{Named, record};
use crate::kernel::ids::{GroupId, NodeId};
use crate::measure::metrics::{MetricOp, OpClass, Stat, Unit};
use crate::measure::{Measured, Metric, MetricValue, Scope};

/// The statistics in [`OperationRow::latencies_ms`], in order.
pub(crate) const STATS: [Stat; 4] = [Stat::P50, Stat::P99, Stat::P999, Stat::Max];

record! {
    /// A run at a glance. Counts are of real operations, also where a sample of them was simulated.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct RunOverview {
        pub sessions: u64,
        pub events: u64,
        /// The real operations that a simulated one stands for.
        pub sample: u64,
        pub operations: Vec<OperationRow>,
        /// What the window `during` covers, in words; missing if the rows have no phases.
        pub during: String [Sparse],
        /// Of several groups of clients, the main metrics of each in that window. Since format 8.
        pub clients_during: Named<Named<Value>> [Sparse],
        /// Of several regions, the main metrics of the clients in each. Since format 10.
        pub regions: Named<Named<Value>> [Sparse],
        /// The main metrics of each region in the window `during`.
        pub regions_during: Named<Named<Value>> [Sparse],
        /// The requests that were sent in addition or were shed, by kind; missing in a run on a sample.
        pub requests: Named<u64> [Sparse],
        /// If any read had several.
        pub siblings: Option<SiblingCounts> [Sparse],
        /// If there were any.
        pub hints: Option<HintAccount> [Sparse],
        /// If the members changed.
        pub moved: Option<MovedCopies> [Sparse],
        pub busiest_disk: Option<BusiestNode> [Sparse],
        pub busiest_cpu: Option<BusiestNode> [Sparse],
        /// The CPU time of a request, as the scenario writes it.
        pub cpu_per_request: String [Sparse],
    }
}

record! {
    /// One kind of operation in the whole run or in a phase.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct OperationRow {
        pub op: String,
        /// `before`, `during` or `after`; missing for the whole run.
        pub phase: String [Sparse],
        /// Whether it leaves out the failures. Such a row follows one whose percentiles they change.
        pub ok_only: bool [Sparse],
        pub count: u64,
        pub success: f64,
        /// P50, P99, P99.9 and the maximum; null with too few samples. Empty in a run on a sample.
        pub latencies_ms: Vec<Value>,
        /// The places of those that are lower bounds, because some operations never finished.
        pub lower_bounds: Vec<usize> [Sparse],
    }
}

record! {
    /// The siblings of the reads that found their key.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct SiblingCounts {
        pub mean: f64,
        pub max: u64,
        /// Whether other reads found nothing.
        pub some_not_found: bool,
    }
}

record! {
    /// The hints of the measured time. `stored` and `from_warmup` add up to the next five.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct HintAccount {
        pub stored: u64,
        pub from_warmup: u64,
        pub delivered: u64,
        pub replaced: u64,
        pub expired: u64,
        pub lost: u64,
        /// When the clients stopped.
        pub pending: u64,
        pub pending_at_end: u64,
        /// Not stored, because a hint store was full.
        pub dropped: u64,
    }
}

record! {
    /// The copies that changes of the members moved.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct MovedCopies {
        /// As often as they were sent.
        pub copies: u64,
        /// Those that moved while clients were measured.
        pub while_measured: u64,
        pub changes: usize,
        /// The changes that were not complete when the run ended.
        pub incomplete: usize,
        /// The copies to which the complete changes gave a new owner. Since format 14.
        pub reassigned: Option<u64> [Sparse],
    }
}

record! {
    /// The node whose disk or CPU was in use for the largest share of the time.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct BusiestNode {
        pub node: String,
        pub utilization: f64,
    }
}

impl RunOverview {
    pub(super) fn from_run(config: &RunConfig, measured: &Measured, table: &[Outcome]) -> RunOverview {
        let all = Scope::default();
        let phases = outcomes::windows(table);
        let mut operations = Vec::new();
        for &class in OpClass::ALL {
            for outcome in table.iter().filter(|outcome| outcome.is_of_all_clients()) {
                if outcome.window == Window::Whole || phases.contains(&outcome.window) {
                    operations.extend(rows(config, measured, outcome, class));
                }
            }
        }
        let busiest = |(node, share): (NodeId, f64)| BusiestNode {
            node: config.node_names[node.index()].clone(),
            utilization: with_six_decimals(share),
        };
        let busiest_cpu = measured.busiest_cpu(&all).map(busiest);
        let in_groups: u64 = config.groups.iter().map(|group| u64::from(group.sessions)).sum();
        let mut fault_window = None;
        if phases.contains(&Window::During) {
            fault_window = scope(config, &Window::During.narrow(ALL_CLIENTS)).map(|scope| scope.window);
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
                regions.push((name, crate::campaign::runs::names::clients_in(config, index)));
            }
        }

        RunOverview {
            sessions: in_groups + config.scripted.len() as u64,
            events: measured.end().events,
            sample: measured.sample(),
            operations,
            during: if phases == [Window::Whole] { String::new() } else { during(config, measured) },
            clients_during: main_metrics(measured, &groups, fault_window),
            regions: main_metrics(measured, &regions, Some(all.window)),
            regions_during: main_metrics(measured, &regions, fault_window),
            requests: if measured.has_full_load() { requests(measured) } else { Named::default() },
            siblings: siblings(measured),
            hints: hints(measured),
            moved: moved(measured),
            busiest_disk: measured.busiest_storage(&all).map(busiest),
            cpu_per_request: busiest_cpu.as_ref().map_or(String::new(), |_| config.node.cpu.to_string()),
            busiest_cpu,
        }
    }
}

fn main_metrics(measured: &Measured, clients: &[(&String, GroupId)], window: Option<u32>) -> Named<Named<Value>> {
    let Some(window) = window else { return Named::default() };
    let mut by_name = Vec::new();
    for (name, id) in clients {
        let scope = Scope { window, client: Some(*id), ..Scope::default() };
        by_name.push((name.to_string(), metrics(measured, &scope, is_main_metric)));
    }
    Named(by_name)
}

fn is_main_metric(metric: &Metric) -> bool {
    match metric {
        Metric::LatencyOk(_, stat) => STATS.contains(stat),
        _ => matches!(metric, Metric::Count(_) | Metric::Success(_) | Metric::StaleFraction),
    }
}

fn during(config: &RunConfig, measured: &Measured) -> String {
    let end = measured.end();
    let covers_changes = config.after_recovery.is_some() && !end.moves.is_empty();
    let during = match (end.faults.len(), covers_changes) {
        (0, _) if end.moves.len() > 1 => "from first change of members to end of last",
        (0, _) => "while the members change",
        (1, false) => "while the fault lasts",
        (_, false) => "from first fault to end of last",
        _ => "from first fault or change of members to end of last",
    };
    // Such a fault opens its windows early, so the phases add up to more than the total.
    let warm_up = if end.faults.iter().any(|fault| fault.from < config.warmup) { ", warm-up included" } else { "" };
    format!("{during}{warm_up}")
}

/// The row for one kind of operation in a window, followed by a row of its successes if failures change the latencies.
/// Empty without operations.
fn rows(config: &RunConfig, measured: &Measured, outcome: &Outcome, op: OpClass) -> Vec<OperationRow> {
    let narrow = outcome.window.narrow(ALL_CLIENTS);
    let (Some(operations), Some(scope)) = (outcome.of(op), scope(config, &narrow)) else { return Vec::new() };
    let begun = operations.count;
    let ok = begun - operations.failed;
    // Only these rows count a failure with the time that it took.
    let all = STATS.map(|stat| measured.value(&op.latency_metric(stat), &scope));
    let of_successes =
        STATS.map(|stat| operations.of_successes(stat).value.map_or(MetricValue::TooFewSamples, MetricValue::Number));

    let mut variants = vec![(begun, false, all)];
    // One timeout changes the maximum, so only percentiles decide.
    let are_percentiles_apart = all[..3].iter().zip(of_successes).any(|(all, ok)| are_apart(*all, ok));
    if 0 < ok && ok < begun && are_percentiles_apart {
        variants.push((ok, true, of_successes));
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
            lower_bounds: (0..latencies.len()).filter(|at| matches!(latencies[*at], MetricValue::AtLeast(_))).collect(),
        });
    }
    rows
}

fn latency_or_bound(latency: MetricValue) -> Value {
    match latency {
        MetricValue::AtLeast(least) => Value::of(Some(least), Unit::Ms),
        _ => Value::of(latency.number(), Unit::Ms),
    }
}

/// Whether a latency of successes is more than a tenth away from that of all operations, or is known where that is not.
fn are_apart(all: MetricValue, of_successes: MetricValue) -> bool {
    match (all, of_successes) {
        (MetricValue::Number(all), MetricValue::Number(ok)) => (all - ok).abs() > 0.1 * all.min(ok),
        (MetricValue::AtLeast(_), MetricValue::Number(_)) => true,
        _ => false,
    }
}

/// Whether one share exceeds another by a tenth and by four standard errors. Each share comes with its number of
/// operations.
pub(crate) fn exceeds((share, of): (f64, f64), (other, of_other): (f64, f64)) -> bool {
    let both = (share * of + other * of_other) / (of + of_other);
    let variance = both * (1.0 - both) * (1.0 / of + 1.0 / of_other);
    share > 1.1 * other && (share - other) * (share - other) > 16.0 * variance
}

fn requests(measured: &Measured) -> Named<u64> {
    let sent = &measured.tally(0, None).resends;
    let stats = measured.stats(&Scope::default());
    let counts = [
        ("retries", sent.further[MetricOp::Ops as usize] - sent.hedges),
        ("retries_denied", sent.denied),
        ("hedges", sent.hedges),
        ("hedges_won", sent.hedges_won),
        ("hedged_reads", stats.hedged_reads),
        ("queue_refused", stats.queue_refused),
        ("queue_expired", stats.queue_expired),
    ];
    counts.into_iter().filter(|(_, count)| *count > 0).map(|(kind, count)| (kind.into(), count)).collect()
}

/// A read that finds nothing has no siblings, and would pull the mean below 1.
fn siblings(measured: &Measured) -> Option<SiblingCounts> {
    let siblings = &measured.tally(0, None).siblings;
    let found = siblings.count_from(1);
    if siblings.max() <= 1 {
        return None;
    }
    Some(SiblingCounts {
        mean: with_six_decimals(siblings.sum() as f64 / found as f64),
        max: siblings.max(),
        some_not_found: found < siblings.count(),
    })
}

fn hints(measured: &Measured) -> Option<HintAccount> {
    let stats = measured.stats(&Scope::default());
    let all = stats.hints_delivered + stats.hints_replaced + stats.hints_expired + stats.hints_lost + stats.hints_held;
    if all + stats.hints_dropped > 0 {
        Some(HintAccount {
            stored: stats.hints_created,
            from_warmup: all.saturating_sub(stats.hints_created),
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

fn moved(measured: &Measured) -> Option<MovedCopies> {
    let end = measured.end();
    if end.moves.is_empty() {
        return None;
    }
    let real = |copies: u64| measured.moved(copies as f64) as u64;
    Some(MovedCopies {
        copies: real(end.nodes.iter().map(|stats| stats.moved_keys).sum()),
        while_measured: real(measured.stats(&Scope::default()).moved_keys),
        reassigned: Some(real(end.moves.iter().map(|change| change.had_to_move).sum())),
        changes: end.moves.len(),
        incomplete: end.moves.iter().filter(|change| change.to.is_none()).count(),
    })
}
