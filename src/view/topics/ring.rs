//! How evenly requests and keys are spread, and what changes of the members moved.

use std::cmp::Ordering;

use super::{RunNumbers, counted_as};
use crate::measure::Metric;
use crate::measure::metrics::{LoadKind, MetricOp};
use crate::measure::wording::{brief, count, counted, duration, share};
use crate::results::outcomes::OPERATIONS_MIN;

pub(super) fn clauses(run: &RunNumbers) -> Vec<String> {
    let mut clauses = Vec::new();
    // The few keys and requests of a sample are spread less evenly than the real ones.
    if run.has_load() && run.number(Metric::RunSample).is_none() && run.summary.nodes.0.len() > 1 {
        clauses.extend(request_balance(run));
        clauses.extend(key_balance(run));
    }
    clauses.extend(movement(run));
    clauses
}

fn has_changes(run: &RunNumbers) -> bool {
    run.summary.overview.as_ref().is_some_and(|overview| overview.moved.is_some())
}

fn request_balance(run: &RunNumbers) -> Option<String> {
    // A node that is a member for only a part of the run would lower the mean.
    let (window, when) = if has_changes(run) { ("before", "at first ") } else { ("all", "") };
    if run.number_in(window, Metric::Count(MetricOp::Ops))? < OPERATIONS_MIN as f64 {
        return None;
    }
    let imbalance = |kind| run.number_in(window, Metric::MaxOverMean(kind)).map(brief);
    let requests = imbalance(LoadKind::Load)?;
    let name = match busiest_node(run) {
        Some(name) if !has_changes(run) && requests != "1" => format!(" ({name})"),
        _ => String::new(),
    };
    let mut text = format!("{when}the busiest node{name} served {requests} times the mean load");
    if let Some(by_capacity) = imbalance(LoadKind::LoadPerCapacity)
        && by_capacity != requests
    {
        text += &format!(" ({by_capacity} by capacity)");
    }
    Some(text)
}

fn busiest_node<'a>(run: &RunNumbers<'a>) -> Option<&'a str> {
    let column = Metric::LoadShare(LoadKind::Load).column();
    let shares = run.summary.nodes.0.iter().filter_map(|(name, numbers)| Some((name, numbers.get(&column)?.number()?)));
    let (name, _) = shares.max_by(|(_, a), (_, b)| a.total_cmp(b))?;
    Some(name)
}

fn key_balance(run: &RunNumbers) -> Option<String> {
    let imbalance = |kind| run.number(Metric::MaxOverMean(kind)).map(brief);
    let keys = imbalance(LoadKind::Stored)?;
    if !has_changes(run) {
        return Some(format!("the fullest has {keys} times the mean keys"));
    }
    // Former owners may still hold their copies.
    let ownership = imbalance(LoadKind::Ring)?;
    Some(format!("the fullest node ends with {keys} times the mean keys ({ownership} by ownership)"))
}

fn movement(run: &RunNumbers) -> Option<String> {
    let moved = run.summary.overview.as_ref()?.moved.as_ref()?;
    let sent = format!("{} {}", counted_as(moved.copies, "copy was", "copies were"), run.terms.sent);
    if moved.incomplete > 0 {
        return Some(format!("{} not complete when the run ended; {sent}", counted(moved.incomplete, "change")));
    }

    let took = duration(run.number(Metric::MovementTime)?);
    let time = match moved.changes {
        1 => format!("in {took}"),
        changes => format!("in {changes} changes of up to {took}"),
    };
    let (Some(fraction), Some(reassigned)) = (run.number(Metric::MovementReassigned), moved.reassigned) else {
        return (moved.copies > 0).then(|| format!("{sent} {time}"));
    };
    // Fewer are sent if some keys were never written, and those have no copies to count.
    let number = if reassigned <= moved.copies { format!(" ({})", count(reassigned)) } else { String::new() };
    let text = format!("{} of the copies{number} moved {time}", share(fraction));
    Some(match moved.copies.cmp(&reassigned) {
        Ordering::Equal => text,
        Ordering::Less => format!("{text}; {sent}"),
        Ordering::Greater => format!("{text}; with repeats, {sent} ({})", share(run.number(Metric::MovementShare)?)),
    })
}
