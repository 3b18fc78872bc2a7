//! The facts of one run below its table of operations, a line each.

use std::fmt::Write;

use super::{RED, RESET, YELLOW, paragraph};
use crate::campaign::play::{RunResult, step_name};
use crate::campaign::recovery::is_cut_short;
use crate::cluster::config::{Action, Fault, RunConfig};
use crate::cluster::outcome::FaultResult;
use crate::measure::metrics::{FailureReason, LossCause, MetricOp, Stat};
use crate::measure::wording::{brief, count, counted, duration, percent};
use crate::measure::{Measured, Metric, MetricValue, Scope};
use crate::protocol::config::Flush;
use crate::protocol::disk::DiskFate;

fn value(measured: &Measured, metric: Metric) -> Option<f64> {
    measured.value(&metric, &Scope::default()).number()
}

/// What went wrong, by reason; `0` if nothing did.
pub(super) fn by_reason<'a>(reasons: impl Iterator<Item = (&'a str, Option<f64>)>) -> String {
    let some = reasons.filter_map(|(word, number)| Some((word, number.filter(|number| *number > 0.0)?)));
    let some: Vec<String> =
        some.map(|(word, number)| format!("{} {}", brief(number), word.replace('_', " "))).collect();
    if some.is_empty() { "0".into() } else { format!("{RED}{}{RESET}", some.join(", ")) }
}

/// What clients must know first, also where it is 0: failures, lost writes, stale reads.
fn losses(facts: &mut Vec<(String, String)>, measured: &Measured) {
    let of = |metric: Metric| value(measured, metric);
    if of(Metric::Count(MetricOp::Ops)).is_some_and(|begun| begun > 0.0) {
        let reasons = FailureReason::ALL.iter();
        let reasons = reasons.map(|reason| (reason.word(), of(Metric::Failures(MetricOp::Ops, *reason))));
        let applied = of(Metric::PhantomWrites).filter(|writes| *writes > 0.0);
        let applied = applied.map(|writes| format!("; {} took effect", counted(writes, "failed write")));
        facts.push(("failed".into(), by_reason(reasons) + &applied.unwrap_or_default()));
    }
    let harm = |metric: Metric| {
        of(metric).filter(|number| *number > 0.0).map(|number| format!("{RED}{}{RESET}", brief(number)))
    };
    if let Some(unfinished) = harm(Metric::Unfinished(MetricOp::Ops)) {
        facts.push(("unfinished".into(), format!("{unfinished} had neither a response nor a timeout")));
    }
    // Without a judge, or an acknowledged write, there is nothing to say of them.
    if of(Metric::LostWrites).is_some() {
        let causes = LossCause::ALL.iter().map(|cause| (cause.word(), of(Metric::Lost(*cause))));
        facts.push(("lost writes".into(), by_reason(causes)));
    }
    if let Some(lost) = harm(Metric::LostInitialValues) {
        facts.push(("lost initial values".into(), lost));
    }
    if let Some(items) = harm(Metric::ResurrectedItems) {
        facts.push(("resurrected".into(), format!("{items} deleted or removed, and there again")));
    }
    if let Some(writes) = harm(Metric::UnreachableWrites) {
        facts.push(("unreachable writes".into(), format!("{writes}, only on nodes that are down or paused")));
    }
    if let (Some(stale), Some(share)) = (of(Metric::StaleReads), of(Metric::StaleFraction)) {
        let age = of(Metric::StaleAge(Stat::Max))
            .map_or(String::new(), |ms| format!(", missing writes up to {} old", duration(ms)));
        let share = if stale > 0.0 { format!(" ({}){age}", percent(share)) } else { String::new() };
        facts.push(("stale reads".into(), format!("{}{share}", brief(stale))));
    }
}

/// What else there is to say, a line each: a word, and numbers.
pub(super) fn facts(out: &mut String, config: &RunConfig, run: &RunResult, measured: &Measured, columns: usize) {
    let mut facts: Vec<(String, String)> = Vec::new();
    losses(&mut facts, measured);
    if measured.has_full_load() {
        resends(&mut facts, measured);
    }
    facts.extend(siblings(measured).map(|text| ("siblings".into(), text)));
    facts.extend(hints(run, measured).map(|text| ("hints".into(), text)));
    if let Some(repairs) = value(measured, Metric::ReadRepairWrites).filter(|repairs| *repairs > 0.0) {
        facts.push(("read repairs".into(), brief(repairs)));
    }
    facts.extend(movement(run, measured).map(|text| ("moved".into(), text)));
    if let Some((node, share)) = measured.busiest_storage(&Scope::default()) {
        facts.push((
            "busiest disk".into(),
            format!("{}, in use {} of the time", config.node_names[node.index()], percent(share)),
        ));
    }
    if let Some((node, share)) = measured.busiest_cpu(&Scope::default()) {
        let (name, share, each) = (&config.node_names[node.index()], percent(share), config.node.cpu);
        let text =
            format!("{name}, in use {share} of the time, assuming {each} of the whole node a request (`cluster.cpu`)");
        facts.push(("busiest CPU".into(), text));
    }
    if let Some(share) = value(measured, Metric::NetworkUtilization) {
        facts.push(("busiest link".into(), format!("in use {} of the time", percent(share))));
    }
    faults(&mut facts, config, run, measured);
    let width = facts.iter().map(|(name, _)| name.chars().count()).max().unwrap_or(0);
    if width > 0 {
        out.push('\n');
    }
    for (name, text) in facts {
        paragraph(out, &format!("  {name:<width$}  "), width + 4, &text, columns, "");
    }
}

/// The requests that clients and coordinators sent in addition, and those that replicas shed.
fn resends(facts: &mut Vec<(String, String)>, measured: &Measured) {
    let (sent, stats) = (&measured.tally(0, None).resends, measured.stats(&Scope::default()));
    let retries = sent.further[MetricOp::Ops as usize] - sent.hedges;
    let rows = [
        ("retries", [(retries, "sent"), (sent.denied, "denied by the budget")]),
        ("hedges", [(sent.hedges, "sent by clients"), (sent.hedges_won, "answered first")]),
        ("hedged reads", [(stats.hedged_reads, "asked one more replica"), (0, "")]),
        ("shed", [(stats.queue_refused, "refused by a full queue"), (stats.queue_expired, "expired in a queue")]),
    ];
    for (name, parts) in rows {
        let parts: Vec<String> = parts
            .iter()
            .filter(|(number, _)| *number > 0)
            .map(|(number, what)| format!("{} {what}", count(*number)))
            .collect();
        facts.extend((!parts.is_empty()).then(|| (name.into(), parts.join(", "))));
    }
}

/// Siblings per read, if any read had several. A read that finds nothing has none, and would pull the mean below 1.
fn siblings(measured: &Measured) -> Option<String> {
    let siblings = &measured.tally(0, None).siblings;
    let found = siblings.count_from(1);
    let reads = if found < siblings.count() { "read that found its key" } else { "read" };
    let mean = || brief(siblings.sum() as f64 / found as f64);
    (siblings.max() > 1).then(|| format!("{} per {reads}, at most {}", mean(), count(siblings.max())))
}

/// The account of hints in the measured window, which adds up, and what was left at the end of the run.
fn hints(run: &RunResult, measured: &Measured) -> Option<String> {
    let (stats, count) = (measured.stats(&Scope::default()), |hints: u64| count(hints * measured.sample()));
    let gone = [
        (stats.hints_delivered, "delivered"),
        (stats.hints_replaced, "replaced by newer ones"),
        (stats.hints_expired, "expired"),
        (stats.hints_lost, "lost"),
    ];
    let all = gone.iter().map(|(hints, _)| hints).sum::<u64>() + stats.hints_held;
    let earlier = all.saturating_sub(stats.hints_created);
    let mut text = format!("{} stored", count(stats.hints_created));
    if earlier > 0 {
        let _ = write!(text, " and {} left from the warm-up", count(earlier));
    }
    let mut parts: Vec<String> =
        gone.iter().filter(|(hints, _)| *hints > 0).map(|(hints, what)| format!("{} {what}", count(*hints))).collect();
    match (stats.hints_held, run.end.hints_pending) {
        (0, 0) => {}
        (pending, left) if pending == left => parts.push(format!("{} pending", count(left))),
        (pending, left) => {
            parts.push(format!("{} pending when clients stopped ({} at the end)", count(pending), count(left)));
        }
    }
    if !parts.is_empty() {
        let _ = write!(text, ": {}", parts.join(", "));
    }
    if stats.hints_dropped > 0 {
        let _ = write!(text, "; {} more dropped because a hint store was full", count(stats.hints_dropped));
    }
    (all + stats.hints_dropped > 0).then_some(text)
}

/// The copies that changes of the membership moved in the whole run, and how long the slowest change took.
fn movement(run: &RunResult, measured: &Measured) -> Option<String> {
    let real = |copies: u64| measured.moved(copies as f64) as u64;
    let copies = real(run.end.nodes.iter().map(|stats| stats.moved_keys).sum());
    let measured_copies = real(measured.stats(&Scope::default()).moved_keys);
    let mut text = format!("{} {}", count(copies), if copies == 1 { "copy" } else { "copies" });
    if measured_copies < copies {
        let _ = write!(text, " ({} while clients were measured)", count(measured_copies));
    }
    match run.end.moves.iter().filter(|change| change.to.is_none()).count() {
        0 => {
            let took = duration(value(measured, Metric::MovementTime).filter(|_| copies > 0)?);
            Some(match run.end.moves.len() {
                1 => format!("{text} in {took}"),
                changes => format!("{text}; the slowest of {changes} changes took {took}"),
            })
        }
        open => Some(format!("{text}; {RED}{} not complete{RESET}, see the note", counted(open, "change"))),
    }
}

/// The operations that failed during a fault, and why other numbers may not have them.
fn failures_during(config: &RunConfig, measured: &Measured, fault: &FaultResult) -> String {
    let (failed, earlier) = (measured.failures_during(fault), measured.failures_begun_before(fault));
    let (failed, earlier) = (failed * measured.sample(), earlier * measured.sample());
    let operations = counted(failed, "operation");
    let warm_up = if fault.from < config.warmup { ", warm-up included" } else { "" };
    match earlier {
        _ if failed == 0 => String::new(),
        0 => format!(", {operations} failed{warm_up}"),
        _ if earlier == failed => format!(", {operations} failed (begun before the fault{warm_up})"),
        _ => format!(", {operations} failed ({} begun before the fault{warm_up})", count(earlier)),
    }
}

/// How long copies were missing after a fault.
fn recovery(config: &RunConfig, measured: &Measured, fault: &FaultResult) -> String {
    match measured.recovery_from(fault) {
        None => String::new(),
        Some(MetricValue::Number(0.0)) => ", no copies missing when it ended".into(),
        // Replicas agree earlier than that.
        Some(MetricValue::Number(ms)) if matches!(config.node.storage.flush, Flush::Every(_)) => {
            format!(", recovered after {}, when all copies were flushed", duration(ms))
        }
        Some(MetricValue::Number(ms)) => format!(", recovered after {}", duration(ms)),
        Some(_) if is_cut_short(config, measured, fault) => {
            format!(", {YELLOW}not yet recovered when the run ended{RESET} (raise `settle` to see whether it does)")
        }
        Some(_) => format!(", {RED}did not recover{RESET}"),
    }
}

/// The recovery that steps and load have waited for, which must not seem to contradict their times.
fn awaited(measured: &Measured, fault: &FaultResult) -> String {
    let all = &measured.end().recoveries;
    let own = all.iter().find(|recovery| recovery.step == fault.step && Some(recovery.from) == fault.to);
    let lacks_copies = measured.recovery_from(fault) == Some(MetricValue::Never);
    match own.map(|recovery| recovery.to.map(|to| duration(to.since(recovery.from).as_ms()))) {
        None => String::new(),
        Some(None) => format!(", {YELLOW}not yet recovered when the run ended{RESET}"),
        Some(Some(took)) if lacks_copies => format!(", recovered after {took}, but some copies are still missing"),
        Some(Some(took)) => format!(", recovered after {took}"),
    }
}

/// What each fault did, to whom, and how long its effects lasted.
fn faults(facts: &mut Vec<(String, String)>, config: &RunConfig, run: &RunResult, measured: &Measured) {
    let awaits_recovery = config.awaits_recovery();
    for fault in &run.end.faults {
        let to = fault.to.map_or("the end".into(), |to| duration(to.as_ms()));
        let mut failed = failures_during(config, measured, fault);
        // Other faults have caused them.
        if fault.hits == 0 {
            failed = failed.replacen(", ", "; meanwhile ", 1);
        }
        let recovery = if awaits_recovery { awaited(measured, fault) } else { recovery(config, measured, fault) };
        let effect = match (&config.steps[fault.step as usize].action, fault.hits) {
            (_, 0) => format!("{YELLOW}had no effect{RESET}"),
            // Hits mix what is sampled with what is not, such as heartbeats.
            _ if !measured.has_full_load() => "took effect".into(),
            (Action::Fault(Fault::Cut(_)), hits) => format!("dropped {}", counted(hits, "message")),
            (Action::Fault(Fault::Link { .. }), hits) => format!("affected {}", counted(hits, "message")),
            (Action::Fault(Fault::Wipe { .. }), hits) => format!("deleted {}", counted(hits, "key")),
            (Action::Fault(Fault::Crash { disk: DiskFate::Lost, .. }), hits) => {
                format!("affected {} keys and requests", count(hits))
            }
            (Action::Fault(Fault::Skew { .. }), hits) => format!("changed {}", counted(hits, "timestamp")),
            (Action::Fault(Fault::DiskError { .. }), hits) => format!("caused {}", counted(hits, "disk error")),
            (_, hits) => format!("affected {}", counted(hits, "request")),
        };
        let whom = match &config.steps[fault.step as usize].action {
            Action::Fault(fault) if (1..=3).contains(&fault.nodes().len()) => {
                let names = fault.nodes().iter().map(|node| config.node_names[node.index()].as_str());
                format!("{}, ", names.collect::<Vec<_>>().join(" and "))
            }
            _ => String::new(),
        };
        let from = duration(fault.from.as_ms());
        let text = format!("{whom}{from} to {to}, {effect}{failed}{recovery}");
        facts.push((format!("fault {}", step_name(config, fault.step)), text));
    }
}
