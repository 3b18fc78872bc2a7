//! The facts of one run below its table of operations, a line each.

use std::collections::BTreeSet;
use std::fmt::Write;

use super::{RED, RESET, Verbosity, YELLOW, paragraph};
use crate::campaign::harms::CheckHarmKind;
use crate::measure::Metric;
use crate::measure::metrics::{FailureReason, LevelName, LevelSide, LossCause, MetricOp, Stat};
use crate::measure::wording::{brief, count, counted, duration, percent};
use crate::results::overview::{HintAccount, MovedCopies, RunOverview};
use crate::results::summary::{FaultOutcome, SummaryOfRun, Value};

/// Pairs of a label and a text.
type Facts = Vec<(String, String)>;

/// With more faults than this, the short output has one line for each kind of fault.
const FAULTS_MAX: usize = 4;

/// From this mean number of siblings per read on, the short output of a healthy run has it.
const MANY_SIBLINGS: f64 = 1.01;

/// Writes the facts with their texts aligned.
pub(super) fn facts(out: &mut String, run: &SummaryOfRun, verbosity: Verbosity, columns: usize) {
    let mut facts = losses(run, verbosity);
    for (name, side) in [("read levels", LevelSide::R), ("write levels", LevelSide::W)] {
        let share = |level: &LevelName| {
            Some(format!("{} at {}", percent(run.metric(&Metric::LevelShare(side, *level))?), level.word()))
        };
        let shares: Vec<String> = LevelName::ALL.iter().filter_map(share).collect();
        facts.extend((!shares.is_empty()).then(|| (name.into(), shares.join(", "))));
    }
    run.overview.iter().for_each(|overview| mechanisms(&mut facts, run, overview, verbosity));
    if let Some(share) = run.metric(&Metric::NetworkUtilization).filter(|_| verbosity == Verbosity::Details) {
        facts.push(("busiest link".into(), format!("in use {} of the time", percent(share))));
    }
    if run.faults.len() <= verbosity.item_limit(FAULTS_MAX) {
        facts.extend(run.faults.iter().map(|one| (format!("fault {}", one.step), fault(run, one))));
    } else {
        let kinds: BTreeSet<&str> = run.faults.iter().map(|one| &one.kind[..]).collect();
        facts.extend(kinds.into_iter().map(|kind| (format!("{kind} faults"), faults_of_kind(run, kind))));
    }
    let width = facts.iter().map(|(name, _)| name.chars().count()).max().unwrap_or(0);
    if width > 0 {
        out.push('\n');
    }
    for (name, text) in facts {
        paragraph(out, &format!("  {name:<width$}  "), width + 4, &text, columns, "");
    }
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

/// Failures, lost writes and stale reads. The short output gives only their reasons, since its headline has the counts.
fn losses(run: &SummaryOfRun, verbosity: Verbosity) -> Facts {
    let (mut facts, of) = (Facts::new(), |metric: Metric| run.metric(&metric));
    let has_any = |metric: Metric| of(metric) > Some(0.0);
    let has_failures = FailureReason::ALL.iter().any(|reason| has_any(Metric::Failures(MetricOp::Ops, *reason)));
    if has_failures || verbosity == Verbosity::Details && has_any(Metric::Count(MetricOp::Ops)) {
        let applied = of(Metric::PhantomWrites).filter(|writes| *writes > 0.0);
        let applied = applied.map(|writes| format!("; {} took effect", counted(writes, "failed write")));
        facts.push(("failed".into(), failures(of) + &applied.unwrap_or_default()));
    }
    if verbosity == Verbosity::Answer {
        let causes = LossCause::EACH.iter().filter(|cause| has_any(cause.metric())).count();
        facts.extend((causes > 1).then(|| ("lost writes".into(), lost_writes(of))));
        return facts;
    }
    let harm = |name: &str, number: Option<f64>, meaning: &str| {
        let number = number.filter(|number| *number > 0.0)?;
        Some((name.to_string(), format!("{RED}{}{RESET}{meaning}", brief(number))))
    };
    facts.extend(harm("unfinished", of(Metric::Unfinished(MetricOp::Ops)), " had neither a response nor a timeout"));
    // Lost writes are not measured without a judge or without an acknowledged write, so the line is then omitted.
    facts.extend(of(Metric::LostWrites).map(|_| ("lost writes".into(), lost_writes(of))));
    for kind in CheckHarmKind::others() {
        facts.extend(harm(kind.declaration().noun[1], kind.total(&|metric| of(metric.clone())), ""));
    }
    if of(Metric::DivergentKeysLasting).is_none() {
        facts.extend(harm("divergent keys", of(Metric::DivergentKeysEnd), " at the end of the run"));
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

/// The counts that are not 0, each with its words.
fn counts(all: &[(u64, &str)]) -> Vec<String> {
    all.iter().filter(|(number, _)| *number > 0).map(|(number, what)| format!("{} {what}", count(*number))).collect()
}

fn mechanisms(facts: &mut Facts, run: &SummaryOfRun, overview: &RunOverview, verbosity: Verbosity) {
    let mut add = |name: &str, text: Option<String>| facts.extend(text.map(|text| (name.into(), text)));
    let requests_of = |kind: &str| overview.requests.get(kind).copied().unwrap_or(0);
    for (name, parts) in [
        (
            "retries",
            counts(&[(requests_of("retries"), "sent"), (requests_of("retries_denied"), "denied by the budget")]),
        ),
        (
            "hedges",
            counts(&[(requests_of("hedges"), "sent by clients"), (requests_of("hedges_won"), "answered first")]),
        ),
        ("hedged reads", counts(&[(requests_of("hedged_reads"), "asked one more replica")])),
        (
            "shed",
            counts(&[
                (requests_of("queue_refused"), "refused by a full queue"),
                (requests_of("queue_expired"), "expired in a queue"),
            ]),
        ),
    ] {
        add(name, (!parts.is_empty()).then(|| parts.join(", ")));
    }
    add("moved", overview.moved.as_ref().and_then(|moved| movement(moved, run.metric(&Metric::MovementTime))));
    let is_shown = |mean: f64| {
        verbosity == Verbosity::Details
            || mean >= MANY_SIBLINGS && run.script.is_empty() && run.faults.is_empty() && !run.has_show
    };
    let siblings = overview.siblings.as_ref().filter(|siblings| is_shown(siblings.mean)).map(|siblings| {
        let read = if siblings.some_not_found { "read that found its key" } else { "read" };
        format!("{} per {read}, at most {}", brief(siblings.mean), count(siblings.max))
    });
    add("siblings", siblings);
    if verbosity == Verbosity::Answer {
        return;
    }
    add("hints", overview.hints.as_ref().map(hints));
    add("read repairs", run.metric(&Metric::ReadRepairWrites).filter(|repairs| *repairs > 0.0).map(brief));
    let [disk, cpu] = [&overview.busiest_disk, &overview.busiest_cpu]
        .map(|one| one.as_ref().map(|one| format!("{}, in use {} of the time", one.node, percent(one.utilization))));
    add("busiest disk", disk);
    let each = &overview.cpu_per_request;
    add("busiest CPU", cpu.map(|cpu| format!("{cpu}, assuming {each} of the whole node a request (`cluster.cpu`)")));
}

fn hints(hints: &HintAccount) -> String {
    let mut text = format!("{} stored", count(hints.stored));
    if hints.from_warmup > 0 {
        let _ = write!(text, " and {} left from the warm-up", count(hints.from_warmup));
    }
    let mut parts = counts(&[
        (hints.delivered, "delivered"),
        (hints.replaced, "replaced by newer ones"),
        (hints.expired, "expired"),
        (hints.lost, "lost"),
    ]);
    match (hints.pending, hints.pending_at_end) {
        (0, 0) => {}
        (pending, left) if pending == left => parts.push(format!("{} pending", count(left))),
        (pending, left) => {
            parts.push(format!("{} pending when clients stopped ({} at the end)", count(pending), count(left)));
        }
    }
    if !parts.is_empty() {
        let _ = write!(text, ": {}", parts.join(", "));
    }
    if hints.dropped > 0 {
        let _ = write!(text, "; {} more dropped because a hint store was full", count(hints.dropped));
    }
    text
}

/// Describes the data that membership changes moved. `slowest_ms` is the duration of the slowest change.
fn movement(moved: &MovedCopies, slowest_ms: Option<f64>) -> Option<String> {
    let mut text = format!("{} {}", count(moved.copies), if moved.copies == 1 { "copy" } else { "copies" });
    if moved.while_measured < moved.copies {
        let _ = write!(text, " ({} while clients were measured)", count(moved.while_measured));
    }
    if moved.incomplete > 0 {
        return Some(format!("{text}; {RED}{} not complete{RESET}, see the note", counted(moved.incomplete, "change")));
    }
    let took = duration(slowest_ms.filter(|_| moved.copies > 0)?);
    Some(match moved.changes {
        1 => format!("{text} in {took}"),
        changes => format!("{text}; the slowest of {changes} changes took {took}"),
    })
}

/// Describes how many faults of a kind occurred, and their worst effects. Faults may overlap, so nothing is summed.
fn faults_of_kind(run: &SummaryOfRun, kind: &str) -> String {
    let faults = || run.faults.iter().filter(|one| one.kind == kind);
    let mut text = count(faults().count() as u64);
    if let idle @ 1.. = faults().filter(|one| one.hits == 0).count() {
        let _ = write!(text, " ({} without effect)", count(idle as u64));
    }
    let slowest = |time: fn(&FaultOutcome) -> Option<Value>| {
        let timed = faults().filter_map(|one| Some((time(one)?.number().unwrap_or(f64::INFINITY), one)));
        timed.max_by(|a, b| a.0.total_cmp(&b.0).then(b.1.cut_short.cmp(&a.1.cut_short))).map(|(_, one)| one)
    };
    let failed = faults().filter_map(|one| one.failures).max().filter(|failed| *failed > 0);
    let worst = [
        failed.map(|failed| format!(", {} failed", counted(failed, "operation"))),
        slowest(|one| one.recovered_ms).map(recovered),
        slowest(|one| one.recovery_ms.filter(|ms| ms.number() != Some(0.0))).map(restored),
    ];
    let worst: String = worst.into_iter().flatten().collect();
    if worst.is_empty() { text } else { format!("{text}; at worst{worst}") }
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
    let whom = if fault.nodes.is_empty() { String::new() } else { format!("{}, ", fault.nodes.join(" and ")) };
    let (from, to) = (duration(fault.from_ms), fault.to_ms.map_or("the end".into(), duration));
    format!("{whom}{from} to {to}, {effect}{}{}{}", failed_during(fault), recovered(fault), restored(fault))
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
fn restored(fault: &FaultOutcome) -> String {
    match fault.recovery_ms.map(Value::number) {
        None => String::new(),
        Some(Some(0.0)) => ", no copies missing when it ended".into(),
        Some(Some(ms)) => format!(", all copies on disk after {}", duration(ms)),
        Some(None) if fault.cut_short => {
            format!(", {YELLOW}copies still missing when the run ended{RESET} (raise `settle` to see if they return)")
        }
        Some(None) => format!(", {RED}some copies stay missing{RESET}"),
    }
}
