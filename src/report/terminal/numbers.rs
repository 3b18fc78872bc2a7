//! The numbers of one run: the table of operations, and a line for each other fact.

use std::fmt::Write;

use super::{DIM, RED, RESET, YELLOW, align, brief, count, duration, paragraph, percent, table, things};
use crate::campaign::play::{Played, step_name};
use crate::cluster::config::{Action, Fault, RunConfig};
use crate::kernel::time::Span;
use crate::measure::metrics::{FailureReason, HintCount, LossCause, MetricOp, Stat};
use crate::measure::{Measured, Metric, MetricValue, Scope};

fn value(measured: &Measured, metric: Metric) -> Option<f64> {
    measured.value(&metric, &Scope::default()).number()
}

pub(super) fn operations(out: &mut String, measured: &Measured) {
    let header = ["", "count", "success", "p50 ms", "p99 ms", "p99.9 ms", "max ms"];
    let mut rows = table(&header.map(String::from));
    let (mut any, mut too_few) = (false, false);
    for op in MetricOp::ALL.iter().copied().filter(|op| *op != MetricOp::Ops) {
        let Some(begun) = value(measured, Metric::Count(op)).filter(|count| *count > 0.0) else { continue };
        any = true;
        let success = value(measured, Metric::Success(op)).map_or("–".into(), percent);
        let latency = [Stat::P50, Stat::P99, Stat::P999, Stat::Max].map(|stat| {
            let value = measured.value(&Metric::Latency(op, stat), &Scope::default());
            too_few |= value == MetricValue::TooFewSamples;
            value.number().map_or("–".into(), brief)
        });
        let mut cells = vec![op.word().to_string(), count(begun as u64), success];
        cells.extend(latency);
        rows.add_row(cells);
    }
    if any {
        let _ = write!(out, "\n{}", align(&mut rows, 1));
    }
    if too_few {
        let _ = writeln!(out, "  {DIM}– too few samples: p50 needs 20, p99 1,000, p99.9 10,000{RESET}");
    }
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
        facts.push(("failed".into(), by_reason(reasons)));
    }
    // Without a judge, or an acknowledged write, there is nothing to say of them.
    if of(Metric::LostWrites).is_some() {
        let causes = LossCause::ALL.iter().map(|cause| (cause.word(), of(Metric::Lost(*cause))));
        facts.push(("lost writes".into(), by_reason(causes)));
        facts.push(("phantom writes".into(), of(Metric::PhantomWrites).map_or("0".into(), brief)));
    }
    if let (Some(stale), Some(share)) = (of(Metric::StaleReads), of(Metric::StaleFraction)) {
        let age = of(Metric::StaleAge(Stat::Max)).map_or(String::new(), |ms| format!(", up to {} old", duration(ms)));
        let share = if stale > 0.0 { format!(" ({}){age}", percent(share)) } else { String::new() };
        facts.push(("stale reads".into(), format!("{}{share}", brief(stale))));
    }
}

/// What else there is to say, a line each: a word, and numbers.
pub(super) fn facts(out: &mut String, config: &RunConfig, run: &Played, measured: &Measured, columns: usize) {
    let mut facts: Vec<(String, String)> = Vec::new();
    losses(&mut facts, measured);
    if let (Some(mean), Some(max)) =
        (value(measured, Metric::Siblings(Stat::Mean)), value(measured, Metric::Siblings(Stat::Max)))
        && max > 1.0
    {
        facts.push(("versions".into(), format!("{} a read, at most {}", brief(mean), brief(max))));
    }
    let hint = |what: HintCount| value(measured, Metric::Hints(what)).unwrap_or(0.0) as u64;
    if hint(HintCount::Created) > 0 {
        let mut parts = vec![format!("{} stored", count(hint(HintCount::Created)))];
        for what in [HintCount::Delivered, HintCount::Expired, HintCount::Dropped, HintCount::Lost] {
            if hint(what) > 0 {
                parts.push(format!("{} {}", count(hint(what)), what.word()));
            }
        }
        // The counts are those of `all`, which ends when clients stop.
        match (hint(HintCount::Pending), run.end.hints_pending) {
            (0, 0) => {}
            (pending, left) if config.settle == Span::ZERO || pending == left => {
                parts.push(format!("{} pending", count(left)));
            }
            (pending, left) => {
                parts.push(format!("{} pending when clients stopped, {} in the end", count(pending), count(left)));
            }
        }
        if run.end.nodes.iter().map(|stats| stats.hints_delivered).sum::<u64>() < hint(HintCount::Created) {
            parts[0].push_str(" (newer ones replace older)");
        }
        facts.push(("hints".into(), parts.join(", ")));
    }
    if let Some(repairs) = value(measured, Metric::ReadRepairWrites).filter(|repairs| *repairs > 0.0) {
        facts.push(("read repairs".into(), brief(repairs)));
    }
    if let Some(moved) = value(measured, Metric::MovementKeys).filter(|moved| *moved > 0.0) {
        let took = value(measured, Metric::MovementTime).map_or(String::new(), |ms| format!(" in {}", duration(ms)));
        facts.push(("moved".into(), format!("{} copies{took}", brief(moved))));
    }
    if let Some((node, share)) = measured.busiest_storage(&Scope::default()) {
        facts.push((
            "busiest disk".into(),
            format!("{}, in use {} of the time", config.node_names[node.index()], percent(share)),
        ));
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

/// What each fault did, to whom, and how long its effects lasted.
fn faults(facts: &mut Vec<(String, String)>, config: &RunConfig, run: &Played, measured: &Measured) {
    for fault in &run.end.faults {
        let to = fault.to.map_or("the end".into(), |to| duration(to.as_ms()));
        let failed = match measured.failures_during(fault) {
            0 => String::new(),
            failed => format!(", {} failed", things(failed, "operation")),
        };
        let recovery = match measured.recovery_from(fault) {
            None => String::new(),
            Some(MetricValue::Number(0.0)) => ", whole at its end".into(),
            Some(MetricValue::Number(ms)) => format!(", whole again {} later", duration(ms)),
            Some(_) => format!(", {RED}never whole again{RESET}"),
        };
        let effect = match (&config.steps[fault.step as usize].action, fault.hits) {
            (_, 0) => format!("{YELLOW}without effect{RESET}"),
            (Action::Fault(Fault::Cut(_)), hits) => format!("dropped {}", things(hits, "message")),
            (Action::Fault(Fault::Link { .. }), hits) => format!("affected {}", things(hits, "message")),
            (Action::Fault(Fault::Wipe { .. }), hits) => format!("deleted {}", things(hits, "key")),
            (_, hits) => format!("took effect {}", things(hits, "time")),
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
