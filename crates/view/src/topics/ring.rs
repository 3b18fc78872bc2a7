//! Describes how evenly requests and keys are distributed, and what membership changes moved.

use std::cmp::Ordering;

use dynamo_sim_core::measure::humanize::{compact_number, duration_ms, pluralize, precise_percent, with_commas};
use dynamo_sim_core::measure::{LoadKind, Metric};

use super::{Clause, TopicMetrics, format_count, has_load};

pub(super) fn clauses(run: &TopicMetrics) -> Vec<Clause> {
    let mut clauses = Vec::from_iter(movement_clause(run).map(Clause::Always));
    // A sampled run's few keys and requests are distributed less evenly than the real ones.
    if has_load(run.summary) && run.summary.metric(&Metric::RunSample).is_none() && run.summary.nodes.0.len() > 1 {
        clauses
            .extend([request_balance_clause(run), key_balance_clause(run)].into_iter().flatten().map(Clause::IfRoom));
    }
    clauses
}

fn has_membership_changes(run: &TopicMetrics) -> bool {
    run.summary.overview.as_ref().is_some_and(|overview| overview.moved.is_some())
}

fn request_balance_clause(run: &TopicMetrics) -> Option<String> {
    let when = if has_membership_changes(run) { "initially " } else { "" };
    let requests = compact_number(run.number(Metric::RequestImbalance)?);
    let node = busiest_node_suffix(run, LoadKind::Load, &requests);
    let mut text = format!("{when}the busiest node{node} served {requests} times the mean load");
    if let Some(by_capacity) = run.number(Metric::RequestImbalanceByCapacity).map(compact_number)
        && by_capacity != requests
    {
        let node = busiest_node_suffix(run, LoadKind::LoadPerCapacity, &by_capacity);
        text += &format!("; relative to capacity, the busiest node{node} served {by_capacity} times the mean");
    }
    Some(text)
}

/// Returns the busiest node's name in parentheses. It is empty if the loads are equal, or if membership changes,
/// because per-node load is only known for the whole run.
fn busiest_node_suffix(run: &TopicMetrics, kind: LoadKind, imbalance: &str) -> String {
    let column = Metric::LoadShare(kind).column();
    let shares = run.summary.nodes.0.iter().filter_map(|(name, numbers)| Some((name, numbers.get(&column)?.as_f64()?)));
    match shares.max_by(|(_, a), (_, b)| a.total_cmp(b)) {
        Some((name, _)) if !has_membership_changes(run) && imbalance != "1" => format!(" ({name})"),
        _ => String::new(),
    }
}

fn key_balance_clause(run: &TopicMetrics) -> Option<String> {
    let imbalance = |kind| run.number(Metric::MaxOverMean(kind)).map(compact_number);
    let keys = imbalance(LoadKind::Stored)?;
    if !has_membership_changes(run) {
        return Some(format!("the fullest node stores {keys} times the mean key count"));
    }
    // Former owners may still hold their copies.
    let ownership = imbalance(LoadKind::Ring)?;
    Some(format!("the fullest node ends with {keys} times the mean key count (the ring layout predicts {ownership})"))
}

fn movement_clause(run: &TopicMetrics) -> Option<String> {
    let moved = run.summary.overview.as_ref()?.moved.as_ref()?;
    let copies = run.number(Metric::MovementTotalKeys)? as u64;
    let sent = format!("{} {}", format_count(copies, "key replica was", "key replicas were"), run.terms.sent);
    if moved.incomplete > 0 {
        let changes = pluralize(moved.incomplete, "membership change");
        return Some(format!("{changes} not complete when the run ended; {sent} by then"));
    }

    let duration = duration_ms(run.number(Metric::MovementTime)?);
    let time = match moved.changes {
        1 => format!("in {duration}"),
        changes => format!("in {changes} changes of up to {duration} each"),
    };
    let (Some(fraction), Some(reassigned)) =
        (run.number(Metric::MovementReassigned), run.number(Metric::MovementCopies))
    else {
        return (copies > 0).then(|| format!("{sent} {time}"));
    };
    let reassigned = reassigned as u64;
    // `reassigned` exceeds the number of copies sent if some keys were never written. Omit it then, because it would
    // count copies that do not exist.
    let count_suffix = if reassigned <= copies { format!(" ({})", with_commas(reassigned)) } else { String::new() };
    let text = format!("{} of key replicas{count_suffix} moved {time}", precise_percent(fraction));
    Some(match copies.cmp(&reassigned) {
        Ordering::Equal => text,
        Ordering::Less => format!("{text}; {sent}"),
        Ordering::Greater => format!("{text}; with retries and duplicates, {sent}"),
    })
}
