//! Builds the one-line facts below a run's operations table.

use dynamo_sim_campaign::harms::CheckHarmKind;
use dynamo_sim_campaign::harms::CheckHarmKindExt;
use dynamo_sim_core::check::Query;
use dynamo_sim_core::measure::humanize::{capitalize, compact_number, duration_ms, percent, pluralize, with_commas};
use dynamo_sim_core::measure::{FailureReason, LevelName, LevelSide, LossCause, Metric, MetricOp, Stat, SyncState};
use dynamo_sim_results::summary::{FaultOutcome, SingleRunSummary, Value};
use dynamo_sim_results::{BusiestNode, RunOverview};

use super::{RED, RESET, Verbosity, YELLOW, write_paragraph};
use crate::outcome_tables::DetailLevel;
use crate::replicas;
use crate::topics::{self, format_nonzero_counts};

const NOT_RECOVERED: &str = "the affected nodes had not recovered when the run ended";

/// Pairs of a label and a text.
type Facts = Vec<(String, String)>;

/// Returns a run's facts. The short output covers only client behaviour and active mechanisms.
pub(super) fn run_facts(run: &SingleRunSummary, verbosity: Verbosity) -> Facts {
    let mut facts = if verbosity == Verbosity::Details { harm_facts(run) } else { Facts::new() };
    for (name, side) in [("read levels", LevelSide::R), ("write levels", LevelSide::W)] {
        let fraction = |level: &LevelName| {
            Some(format!("{} at {}", percent(run.metric(&Metric::LevelShare(side, *level))?), level.word()))
        };
        let fractions: Vec<String> = LevelName::ALL.iter().filter_map(fraction).collect();
        if !fractions.is_empty() {
            facts.push((name.into(), fractions.join(", ")));
        }
    }
    if let Some(overview) = &run.overview {
        facts.extend(extra_request_facts(overview, verbosity));
    }
    if verbosity == Verbosity::Summary {
        facts.extend(topics::lines(run, DetailLevel::Standard));
        return facts;
    }

    facts.extend(topics::lines(run, DetailLevel::Full));
    if let Some(overview) = &run.overview {
        facts.extend(busiest_node_facts(overview));
    }
    if let Some(fraction) = run.metric(&Metric::NetworkUtilization) {
        facts.push(("busiest link".into(), format!("{} utilization", percent(fraction))));
    }
    facts.extend(run.faults.iter().map(|outcome| (format!("fault {}", outcome.step), describe_fault(run, outcome))));
    facts
}

/// Returns the metrics that the short output shows for any run that measures them.
pub(super) fn displayed_queries(run: &SingleRunSummary) -> impl Iterator<Item = Query> {
    let recovery_metric = run.script.is_empty().then_some(Metric::SyncTime);
    recovery_metric.into_iter().chain([Metric::MovementTime]).map(|metric| Query { metric, narrow: Default::default() })
}

/// Writes facts after a blank line, with their texts aligned.
pub(super) fn write(out: &mut String, facts: &[(String, String)], terminal_width: usize) {
    let label_width = facts.iter().map(|(name, _)| name.chars().count()).max().unwrap_or(0);
    out.push('\n');
    for (name, text) in facts {
        write_paragraph(out, &format!("  {name:<label_width$}  "), label_width + 4, text, terminal_width, "");
    }
}

/// Lists the counts by reason, or `0` if all counts are zero.
fn format_by_reason<'a>(reasons: impl Iterator<Item = (&'a str, Option<f64>)>) -> String {
    let nonzero = reasons.filter_map(|(reason, count)| Some((reason, count.filter(|count| *count > 0.0)?)));
    let nonzero: Vec<String> =
        nonzero.map(|(reason, count)| format!("{} {}", compact_number(count), reason.replace('_', " "))).collect();
    if nonzero.is_empty() { "0".into() } else { format!("{RED}{}{RESET}", nonzero.join(", ")) }
}

pub(super) fn format_failures(metric_value: impl Fn(Metric) -> Option<f64>) -> String {
    format_by_reason(
        FailureReason::ALL.iter().map(|reason| (reason.word(), metric_value(Metric::Failures(MetricOp::Ops, *reason)))),
    )
}

pub(super) fn format_lost_writes(metric_value: impl Fn(Metric) -> Option<f64>) -> String {
    format_by_reason(LossCause::ALL.iter().map(|cause| (cause.word(), metric_value(cause.metric()))))
}

/// Returns the facts on failures, lost writes and stale reads, with their reasons.
fn harm_facts(run: &SingleRunSummary) -> Facts {
    let mut facts = Facts::new();
    let metric_value = |metric: Metric| run.metric(&metric);
    if metric_value(Metric::Count(MetricOp::Ops)) > Some(0.0) {
        let applied = metric_value(Metric::PhantomWrites).filter(|writes| *writes > 0.0);
        let applied = applied.map(|writes| format!("; {} took effect", pluralize(writes, "failed write")));
        facts.push(("failed".into(), format_failures(metric_value) + &applied.unwrap_or_default()));
    }
    facts.extend(harm_fact(
        "unfinished",
        metric_value(Metric::Unfinished(MetricOp::Ops)),
        " neither completed nor timed out",
    ));
    // Lost writes are not measured without the checker or an acknowledged write, so the line is then omitted.
    facts.extend(metric_value(Metric::LostWrites).map(|_| ("lost writes".into(), format_lost_writes(metric_value))));
    for kind in CheckHarmKind::non_headline() {
        facts.extend(harm_fact(kind.declaration().noun[1], kind.total(&|metric| metric_value(metric.clone())), ""));
    }
    if metric_value(Metric::DivergentKeysLasting).is_none() {
        facts.extend(harm_fact("divergent keys", metric_value(Metric::DivergentKeysEnd), " at the end of the run"));
    }
    if let (Some(stale), Some(fraction)) = (metric_value(Metric::StaleReads), metric_value(Metric::StaleFraction)) {
        let age = metric_value(Metric::StaleAge(Stat::Max))
            .map_or(String::new(), |ms| format!(", missing writes up to {} old", duration_ms(ms)));
        // The result file may have rounded the fraction to 0.
        let fraction = if stale > 0.0 { format!(" ({}){age}", percent(fraction.max(1e-9))) } else { String::new() };
        facts.push(("stale reads".into(), format!("{}{fraction}", compact_number(stale))));
    }
    facts
}

/// Returns a red line for a harm, if it occurred.
fn harm_fact(name: &str, count: Option<f64>, suffix: &str) -> Option<(String, String)> {
    let count = count.filter(|count| *count > 0.0)?;
    Some((name.to_string(), format!("{RED}{}{RESET}{suffix}", compact_number(count))))
}

/// Returns the facts on retries and hedges. The detailed output adds coordinators' hedged reads and shed requests.
fn extra_request_facts(overview: &RunOverview, verbosity: Verbosity) -> Facts {
    let requests = |kind: &str| overview.requests.get(kind).copied().unwrap_or(0);
    let mut lines = vec![
        ("retries", vec![(requests("retries"), "sent"), (requests("retries_denied"), "denied by the retry budget")]),
        ("hedges", vec![(requests("hedges"), "sent by clients"), (requests("hedges_won"), "responded first")]),
    ];
    if verbosity == Verbosity::Details {
        lines.push(("hedged reads", vec![(requests("hedged_reads"), "sent to an extra replica")]));
        let refused = (requests("queue_refused"), "rejected by a full queue");
        lines.push(("shed", vec![refused, (requests("queue_expired"), "expired in a queue")]));
    }
    lines.into_iter().filter_map(|(name, counts)| Some((name.into(), format_nonzero_counts(&counts)?))).collect()
}

fn busiest_node_facts(overview: &RunOverview) -> Facts {
    let in_use = |busiest: &BusiestNode| format!("{}, {} utilization", busiest.node, percent(busiest.utilization));
    let mut facts = Facts::new();
    if let Some(disk) = &overview.busiest_disk {
        facts.push(("busiest disk".into(), in_use(disk)));
    }
    if let Some(cpu) = &overview.busiest_cpu {
        let assumption =
            format!("assuming that a request occupies all cores for {} (`cluster.cpu`)", overview.cpu_per_request);
        facts.push(("busiest CPU".into(), format!("{}, {assumption}", in_use(cpu))));
    }
    facts
}

/// Describes how long the slowest recovery took.
pub(super) fn describe_recovery(run: &SingleRunSummary) -> Option<String> {
    if !run.script.is_empty() {
        return None;
    }
    let mut clauses = Vec::new();
    let mut color = "";
    let times = run.faults.iter().filter_map(|fault| fault.recovered_ms);
    match times.map(|ms| ms.as_f64().unwrap_or(f64::INFINITY)).reduce(f64::max) {
        Some(f64::INFINITY) => {
            clauses.push(NOT_RECOVERED.into());
            color = YELLOW;
        }
        Some(ms) => clauses.push(format!("recovered after {}", duration_ms(ms))),
        None => {}
    }
    if let Some((state, text)) = replicas::describe(run) {
        clauses.push(text);
        color = match state {
            SyncState::CaughtUp => color,
            SyncState::Stalled => RED,
            _ => YELLOW,
        };
    }
    if clauses.is_empty() {
        return None;
    }
    Some(format!("{color}{}.{RESET}", capitalize(&clauses.join("; "))))
}

/// Describes a fault's effect, its target nodes, and how long the effect lasted.
fn describe_fault(run: &SingleRunSummary, fault: &FaultOutcome) -> String {
    let effect = match (fault.kind.as_str(), fault.hits) {
        (_, 0) => format!("{YELLOW}had no effect{RESET}"),
        // A sampled run simulates only a fraction of the operations, but all other messages, such as heartbeats. The
        // number of affected messages mixes the two, so it is omitted.
        _ if run.metric(&Metric::RunSample).is_some() => "took effect".into(),
        (_, hits) if fault.loses_data => format!("affected keys and messages ({} in total)", with_commas(hits)),
        (_, hits) if fault.holds_messages => format!("delayed or dropped {}", pluralize(hits, "message")),
        ("cut", hits) => format!("dropped {}", pluralize(hits, "message")),
        ("slow", hits) => format!("affected messages and disk accesses ({} in total)", with_commas(hits)),
        ("link" | "crash" | "pause", hits) => format!("affected {}", pluralize(hits, "message")),
        ("wipe", hits) => format!("deleted {}", pluralize(hits, "key")),
        ("skew", hits) => format!("changed {}", pluralize(hits, "timestamp")),
        ("disk_error", hits) => format!("caused {}", pluralize(hits, "disk error")),
        ("load", hits) => format!("affected {}", pluralize(hits, "request")),
        (_, hits) => format!("took effect {}", pluralize(hits, "time")),
    };
    let nodes = if fault.nodes.is_empty() { String::new() } else { format!("{}, ", fault.nodes.join(", ")) };
    let from = duration_ms(fault.from_ms);
    let to = fault.to_ms.map_or("the end".into(), duration_ms);
    let when = if fault.to_ms == Some(fault.from_ms) { format!("at {from}") } else { format!("{from} to {to}") };
    format!(
        "{nodes}{when}, {effect}{}{}{}",
        describe_fault_failures(fault),
        describe_recovery_time(fault),
        describe_sync_time(fault)
    )
}

/// Describes the operations that failed during a fault, including those that began before it or in the warm-up.
fn describe_fault_failures(fault: &FaultOutcome) -> String {
    let Some(failed) = fault.failures.filter(|failed| *failed > 0) else { return String::new() };
    // If this fault had no effect, other faults caused the failures.
    let prefix =
        format!("{} {} failed", if fault.hits == 0 { "; meanwhile" } else { "," }, pluralize(failed, "operation"));
    let warm_up = if fault.in_warmup { ", counting those in the warm-up" } else { "" };
    match fault.failures_begun_before {
        0 => format!("{prefix}{warm_up}"),
        earlier if earlier == failed => format!("{prefix}{warm_up} (started before the fault)"),
        earlier => format!("{prefix}{warm_up} ({} started before the fault)", with_commas(earlier)),
    }
}

/// Describes `recovered.after`, the recovery time that steps and load wait for.
fn describe_recovery_time(fault: &FaultOutcome) -> String {
    match fault.recovered_ms.map(Value::as_f64) {
        None => String::new(),
        Some(None) => format!(", {YELLOW}{NOT_RECOVERED}{RESET}"),
        Some(Some(ms)) => format!(", recovered after {}", duration_ms(ms)),
    }
}

/// Describes `sync.time`, and `recovery.time` where that differs.
fn describe_sync_time(fault: &FaultOutcome) -> String {
    let mut text = match fault.sync_ms.map(Value::as_f64) {
        None => String::new(),
        Some(Some(0.0)) => ", replicas already in sync when the fault ended".into(),
        Some(Some(ms)) => format!(", acknowledged writes in sync after {}", duration_ms(ms)),
        Some(None) => format!(", {YELLOW}acknowledged writes not in sync when the run ended{RESET}"),
    };
    if fault.recovery_ms != fault.sync_ms {
        match fault.recovery_ms.and_then(Value::as_f64) {
            Some(ms) => text += &format!(", all replicas on disk after {}", duration_ms(ms)),
            None => text += ", not all replicas on disk when the run ended",
        }
    }
    text
}
