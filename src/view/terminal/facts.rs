//! The facts of one run below its table of operations, a line each.

use super::{RED, RESET, Verbosity, YELLOW, paragraph};
use crate::campaign::harms::CheckHarmKind;
use crate::check::expectation::Query;
use crate::measure::Metric;
use crate::measure::metrics::{FailureReason, LevelName, LevelSide, LossCause, MetricOp, Stat};
use crate::measure::wording::{brief, capitalized, count, counted, duration, percent};
use crate::results::overview::{BusiestNode, RunOverview};
use crate::results::summary::{FaultOutcome, SummaryOfRun, Value};
use crate::view::form::Contents;
use crate::view::topics::{self, listed_counts};

/// Pairs of a label and a text.
type Facts = Vec<(String, String)>;

/// The short output has only what the clients did, and the mechanisms that had work.
pub(super) fn of_run(run: &SummaryOfRun, verbosity: Verbosity) -> Facts {
    let mut facts = if verbosity == Verbosity::Details { losses(run) } else { Facts::new() };
    for (name, side) in [("read levels", LevelSide::R), ("write levels", LevelSide::W)] {
        let share = |level: &LevelName| {
            Some(format!("{} at {}", percent(run.metric(&Metric::LevelShare(side, *level))?), level.word()))
        };
        let shares: Vec<String> = LevelName::ALL.iter().filter_map(share).collect();
        if !shares.is_empty() {
            facts.push((name.into(), shares.join(", ")));
        }
    }
    if let Some(overview) = &run.overview {
        facts.extend(further_requests(overview, verbosity));
    }
    if verbosity == Verbosity::Answer {
        facts.extend(topics::lines(run, Contents::Usual));
        return facts;
    }

    facts.extend(topics::lines(run, Contents::All));
    if let Some(overview) = &run.overview {
        facts.extend(busiest_nodes(overview));
    }
    if let Some(share) = run.metric(&Metric::NetworkUtilization) {
        facts.push(("busiest link".into(), format!("in use {} of the time", percent(share))));
    }
    facts.extend(run.faults.iter().map(|outcome| (format!("fault {}", outcome.step), fault(run, outcome))));
    facts
}

/// The names of the numbers that the short output has for any run that measures them.
pub(super) fn queries(run: &SummaryOfRun) -> impl Iterator<Item = Query> {
    let of_recovery = run.script.is_empty().then_some(Metric::RecoveryTime);
    of_recovery.into_iter().chain([Metric::MovementTime]).map(|metric| Query { metric, narrow: Default::default() })
}

/// Writes facts after a blank line, with their texts aligned.
pub(super) fn write(out: &mut String, facts: &[(String, String)], columns: usize) {
    let width = facts.iter().map(|(name, _)| name.chars().count()).max().unwrap_or(0);
    out.push('\n');
    for (name, text) in facts {
        paragraph(out, &format!("  {name:<width$}  "), width + 4, text, columns, "");
    }
}

/// Whether a line of `show` has one of these metrics already.
fn is_asked(run: &SummaryOfRun, prefix: &str) -> bool {
    run.columns.iter().any(|column| column.of.starts_with(prefix))
}

/// Lists the counts by reason, or `0` if all counts are zero.
fn by_reason<'a>(reasons: impl Iterator<Item = (&'a str, Option<f64>)>) -> String {
    let some = reasons.filter_map(|(word, number)| Some((word, number.filter(|number| *number > 0.0)?)));
    let some: Vec<String> =
        some.map(|(word, number)| format!("{} {}", brief(number), word.replace('_', " "))).collect();
    if some.is_empty() { "0".into() } else { format!("{RED}{}{RESET}", some.join(", ")) }
}

pub(super) fn failures(of: impl Fn(Metric) -> Option<f64>) -> String {
    by_reason(FailureReason::ALL.iter().map(|reason| (reason.word(), of(Metric::Failures(MetricOp::Ops, *reason)))))
}

pub(super) fn lost_writes(of: impl Fn(Metric) -> Option<f64>) -> String {
    by_reason(LossCause::EACH.iter().map(|cause| (cause.word(), of(cause.metric()))))
}

/// Failures, lost writes and stale reads, with their reasons.
fn losses(run: &SummaryOfRun) -> Facts {
    let mut facts = Facts::new();
    let of = |metric: Metric| run.metric(&metric);
    if of(Metric::Count(MetricOp::Ops)) > Some(0.0) {
        let applied = of(Metric::PhantomWrites).filter(|writes| *writes > 0.0);
        let applied = applied.map(|writes| format!("; {} took effect", counted(writes, "failed write")));
        facts.push(("failed".into(), failures(of) + &applied.unwrap_or_default()));
    }
    facts.extend(harm_fact(
        "unfinished",
        of(Metric::Unfinished(MetricOp::Ops)),
        " had neither a response nor a timeout",
    ));
    // Lost writes are not measured without a judge or without an acknowledged write, so the line is then omitted.
    facts.extend(of(Metric::LostWrites).map(|_| ("lost writes".into(), lost_writes(of))));
    for kind in CheckHarmKind::others() {
        facts.extend(harm_fact(kind.declaration().noun[1], kind.total(&|metric| of(metric.clone())), ""));
    }
    if of(Metric::DivergentKeysLasting).is_none() {
        facts.extend(harm_fact("divergent keys", of(Metric::DivergentKeysEnd), " at the end of the run"));
    }
    if let (Some(stale), Some(share)) = (of(Metric::StaleReads), of(Metric::StaleFraction)) {
        let age = of(Metric::StaleAge(Stat::Max))
            .map_or(String::new(), |ms| format!(", missing writes up to {} old", duration(ms)));
        // The file may have rounded the share to 0.
        let share = if stale > 0.0 { format!(" ({}){age}", percent(share.max(1e-9))) } else { String::new() };
        facts.push(("stale reads".into(), format!("{}{share}", brief(stale))));
    }
    facts
}

/// A red line for a harm, if it occurred.
fn harm_fact(name: &str, number: Option<f64>, meaning: &str) -> Option<(String, String)> {
    let number = number.filter(|number| *number > 0.0)?;
    Some((name.to_string(), format!("{RED}{}{RESET}{meaning}", brief(number))))
}

/// The requests that were sent in addition. The details also have those of coordinators, and those that were shed.
fn further_requests(overview: &RunOverview, verbosity: Verbosity) -> Facts {
    let requests = |kind: &str| overview.requests.get(kind).copied().unwrap_or(0);
    let mut lines = vec![
        ("retries", vec![(requests("retries"), "sent"), (requests("retries_denied"), "denied by the budget")]),
        ("hedges", vec![(requests("hedges"), "sent by clients"), (requests("hedges_won"), "answered first")]),
    ];
    if verbosity == Verbosity::Details {
        lines.push(("hedged reads", vec![(requests("hedged_reads"), "asked one more replica")]));
        let refused = (requests("queue_refused"), "refused by a full queue");
        lines.push(("shed", vec![refused, (requests("queue_expired"), "expired in a queue")]));
    }
    lines.into_iter().filter_map(|(name, counts)| Some((name.into(), listed_counts(&counts)?))).collect()
}

fn busiest_nodes(overview: &RunOverview) -> Facts {
    let in_use =
        |busiest: &BusiestNode| format!("{}, in use {} of the time", busiest.node, percent(busiest.utilization));
    let mut facts = Facts::new();
    if let Some(disk) = &overview.busiest_disk {
        facts.push(("busiest disk".into(), in_use(disk)));
    }
    if let Some(cpu) = &overview.busiest_cpu {
        let assumption = format!("assuming {} of the whole node a request (`cluster.cpu`)", overview.cpu_per_request);
        facts.push(("busiest CPU".into(), format!("{}, {assumption}", in_use(cpu))));
    }
    facts
}

/// A sentence on how long the slowest recovery took.
pub(super) fn recovery(run: &SummaryOfRun) -> Option<String> {
    if !run.script.is_empty() {
        return None;
    }
    let mut in_sync = None;
    if !is_asked(run, "recovery.time") {
        in_sync = slowest(run, time_to_sync).map(|fault| sync_words(run, fault));
    }
    let trusted =
        slowest(run, |fault| fault.recovered_ms).map(|fault| recovered(fault).trim_start_matches(", ").into());
    let clauses: String = [trusted, in_sync].into_iter().flatten().reduce(|text, next| format!("{text}; {next}"))?;
    let color = [RED, YELLOW].into_iter().find(|color| clauses.starts_with(color)).unwrap_or_default();
    Some(format!("{color}{}.", capitalized(&clauses[color.len()..])))
}

/// The fault with the longest `time`. One that has not ended is longer than all others.
fn slowest(run: &SummaryOfRun, time: fn(&FaultOutcome) -> Option<Value>) -> Option<&FaultOutcome> {
    let timed = run.faults.iter().filter_map(|fault| Some((time(fault)?.number().unwrap_or(f64::INFINITY), fault)));
    timed.max_by(|a, b| a.0.total_cmp(&b.0).then(b.1.cut_short.cmp(&a.1.cut_short))).map(|(_, fault)| fault)
}

/// `None` if the fault left no replica behind.
fn time_to_sync(fault: &FaultOutcome) -> Option<Value> {
    if fault.hits == 0 {
        return None;
    }
    fault.recovery_ms.filter(|ms| ms.number() != Some(0.0))
}

/// How long the replicas took to get the copies that the slowest fault had left them without.
fn sync_words(run: &SummaryOfRun, slowest: &FaultOutcome) -> String {
    let ended = run.faults.iter().filter(|fault| fault.to_ms.is_some()).count();
    let end = match (ended, stopped_node(slowest)) {
        (1, Some(node)) => format!("{node} came back"),
        (1, None) => "the fault".into(),
        _ => "a fault, at worst".into(),
    };
    let Some(ms) = slowest.recovery_ms.and_then(Value::number) else { return missing_copies(run, slowest, &end) };
    let Some(ongoing) = run.faults.iter().find(|fault| fault.to_ms.is_none()) else {
        return format!("replicas were in sync {} after {end}", duration(ms));
    };
    let rest = match stopped_node(ongoing) {
        Some(node) => format!("{node} had not come back"),
        None => "another fault was not over".into(),
    };
    format!("copies restored {} after {end}; {YELLOW}{rest} when the run ended{RESET}", duration(ms))
}

/// The only node that a fault has crashed or paused.
fn stopped_node(fault: &FaultOutcome) -> Option<&str> {
    match (&fault.kind[..], &fault.nodes[..]) {
        ("crash" | "pause", [node]) => Some(node),
        _ => None,
    }
}

/// Replicas also agree if a write or a delete is gone from all, or if those that differ have crashed.
fn do_replicas_agree_unharmed(run: &SummaryOfRun) -> bool {
    let count = |metric| run.metric(&metric).unwrap_or(0.0);
    run.metric(&Metric::DivergentKeysEnd) == Some(0.0)
        && run.faults.iter().all(|fault| fault.to_ms.is_some())
        && count(Metric::ResurrectedItems) == 0.0
        && count(Metric::LostWrites) == count(Metric::Lost(LossCause::LastWriteWins))
}

/// For a fault whose copies were not all back when the run ended. `end` names the end of the fault.
fn missing_copies(run: &SummaryOfRun, fault: &FaultOutcome, end: &str) -> String {
    let keys = match run.metric(&Metric::DivergentKeysEnd) {
        Some(keys) if keys > 0.0 => format!(" ({})", counted(keys as u64, "key")),
        _ => String::new(),
    };
    if !fault.cut_short {
        return format!("{RED}replicas not in sync without a repair or more requests{RESET}{keys}");
    }
    let lasted = duration(run.virtual_ms - fault.to_ms.unwrap_or(run.virtual_ms));
    if do_replicas_agree_unharmed(run) {
        return format!("replicas agree, but not all copies were on disk when the run ended, {lasted} after {end}");
    }
    format!("{YELLOW}copies still missing when the run ended{RESET}, {lasted} after {end}{keys}")
}

/// What a fault did, to whom, and how long its effects lasted.
fn fault(run: &SummaryOfRun, fault: &FaultOutcome) -> String {
    let effect = match (fault.kind.as_str(), fault.hits) {
        (_, 0) => format!("{YELLOW}had no effect{RESET}"),
        // In a sampled run, the count of hits mixes sampled messages with unsampled ones such as heartbeats, so it is
        // omitted.
        _ if run.metric(&Metric::RunSample).is_some() => "took effect".into(),
        (_, hits) if fault.loses_data => format!("affected {} keys and messages", count(hits)),
        (_, hits) if fault.holds_messages => format!("delayed or dropped {}", counted(hits, "message")),
        ("cut", hits) => format!("dropped {}", counted(hits, "message")),
        ("slow", hits) => format!("affected {} messages and disk accesses", count(hits)),
        ("link" | "crash" | "pause", hits) => format!("affected {}", counted(hits, "message")),
        ("wipe", hits) => format!("deleted {}", counted(hits, "key")),
        ("skew", hits) => format!("changed {}", counted(hits, "timestamp")),
        ("disk_error", hits) => format!("caused {}", counted(hits, "disk error")),
        (_, hits) => format!("affected {}", counted(hits, "request")),
    };
    let whom = if fault.nodes.is_empty() { String::new() } else { format!("{}, ", fault.nodes.join(", ")) };
    let from = duration(fault.from_ms);
    let to = fault.to_ms.map_or("the end".into(), duration);
    let when = if fault.to_ms == Some(fault.from_ms) { format!("at {from}") } else { format!("{from} to {to}") };
    format!("{whom}{when}, {effect}{}{}{}", failed_during(fault), recovered(fault), restored(run, fault))
}

/// Describes the operations that failed during a fault, including those that began before it or in the warm-up.
fn failed_during(fault: &FaultOutcome) -> String {
    let Some(failed) = fault.failures.filter(|failed| *failed > 0) else { return String::new() };
    // If this fault had no effect, other faults caused the failures.
    let begins =
        format!("{} {} failed", if fault.hits == 0 { "; meanwhile" } else { "," }, counted(failed, "operation"));
    let warm_up = if fault.in_warmup { ", warm-up included" } else { "" };
    match fault.failures_begun_before {
        0 => format!("{begins}{warm_up}"),
        earlier if earlier == failed => format!("{begins} (begun before the fault{warm_up})"),
        earlier => format!("{begins} ({} begun before the fault{warm_up})", count(earlier)),
    }
}

/// Describes `recovered.after`, the recovery time that steps and load wait for.
fn recovered(fault: &FaultOutcome) -> String {
    match fault.recovered_ms.map(Value::number) {
        None => String::new(),
        Some(None) => format!(", {YELLOW}not yet recovered when the run ended{RESET}"),
        Some(Some(ms)) => format!(", recovered after {}", duration(ms)),
    }
}

/// Describes `recovery.time`, the time during which copies were missing.
fn restored(run: &SummaryOfRun, fault: &FaultOutcome) -> String {
    match fault.recovery_ms.map(Value::number) {
        None => String::new(),
        Some(Some(0.0)) => ", no copies missing when it ended".into(),
        Some(Some(ms)) => format!(", replicas in sync after {}", duration(ms)),
        Some(None) => format!(", {}", missing_copies(run, fault, "it")),
    }
}
