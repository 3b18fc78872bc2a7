//! Detects percentiles that reflect the peer timeout rather than the speed of the replicas.

use dynamo_sim_core::measure::humanize::precise_percent;
use dynamo_sim_core::measure::{MetricOp, OpClass, Stat};
use dynamo_sim_results::outcomes::{GETS, Outcome, PERCENTILES, PUTS, Window};

use crate::scope_labels::describe_window;

/// Returns a note on how many operations waited for a peer timeout, if they are enough to affect a displayed
/// percentile. `shown` lists the displayed outcomes, and `is_shown` says which percentiles they display.
pub(crate) fn note(table: &[Outcome], shown: &[&Outcome], is_shown: impl Fn(OpClass, Stat) -> bool) -> Option<String> {
    // The table may have rows for client groups instead of an outcome.
    let is_listed =
        |outcome: &&Outcome| shown.iter().any(|row| (row.setting, row.window) == (outcome.setting, outcome.window));
    let mut affected = Vec::new();
    for outcome in table.iter().filter(is_listed) {
        for class in [GETS, PUTS] {
            let Some(fraction) = waiting_fraction(outcome, class) else { continue };
            let reaches = |stat: Stat| is_shown(class, stat) && reaches_percentile(outcome, class, stat, fraction);
            if PERCENTILES.into_iter().any(reaches) {
                affected.push((class, outcome.window, fraction));
            }
        }
    }
    let &(_, window, _) = affected.iter().max_by(|left, right| left.2.total_cmp(&right.2))?;

    let mut phrases = Vec::new();
    for (class, noun) in [(GETS, "reads"), (PUTS, "writes")] {
        let outcomes: Vec<_> = table.iter().filter(is_listed).filter(|outcome| outcome.window == window).collect();
        let highest = outcomes.iter().filter_map(|outcome| waiting_fraction(outcome, class)).reduce(f64::max);
        if let Some(highest) = highest
            && affected.iter().any(|(other, ..)| *other == class)
        {
            let prefix = if outcomes.len() > 1 { "up to " } else { "" };
            phrases.push(format!("{prefix}{} of {noun}", precise_percent(highest)));
        }
    }
    let has_phases = shown.iter().any(|row| row.window != Window::Whole);
    let when = if has_phases { format!(" {}", describe_window(window.key())) } else { String::new() };
    Some(format!("{}{when} waited for a peer timeout", phrases.join(" and ")))
}

/// Returns the fraction of operations that waited for a peer timeout, or `None` if none did.
fn waiting_fraction(outcome: &Outcome, class: OpClass) -> Option<f64> {
    let operations = outcome.operation(class).filter(|operations| operations.peer_timeouts > 0)?;
    let mut count = operations.count;
    if class == PUTS {
        count += outcome.operation(MetricOp::Delete.into()).map_or(0, |deletes| deletes.count);
    }
    // Each retry can wait for a timeout again, so there may be more timeouts than operations. Cap the fraction at 1.
    Some(operations.peer_timeouts.min(count) as f64 / count as f64)
}

fn reaches_percentile(outcome: &Outcome, class: OpClass, stat: Stat, fraction: f64) -> bool {
    let quantile = class.latency_metric(stat).quantile().expect("it is a percentile");
    outcome.latency(class, stat).value.is_ok() && fraction > 1.0 - quantile
}
