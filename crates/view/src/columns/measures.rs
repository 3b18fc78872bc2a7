//! Chooses among the failures, stale reads and latencies of a sweep.

use dynamo_sim_core::measure::Stat;
use dynamo_sim_results::outcomes::{
    ALL_CLIENTS, CLASSES, OPERATIONS_MIN, Outcome, PERCENTILES, Window, common_percentile, find, needs_maximum, p90,
};
use dynamo_sim_results::summary::SweepSummary;

use crate::cell::are_close;
use crate::outcome_tables::DetailLevel;
use crate::outcome_tables::measure::{Measure, all_measures};
use crate::outcome_tables::selection::shown_settings;

/// A fault changes a latency or throughput if it multiplies or divides it by more than this.
const FAULT_RATIO: f64 = 1.25;
/// A fault changes a harm from this rate. Lower ones are usual while clients find the failed or recovered nodes.
const PHASE_HARM_RATE: f64 = 0.01;

/// Returns every measure that has a value in some of the `rows`, and P90 if only it tells some apart.
pub(crate) fn for_table(sweep: &SweepSummary, rows: &[&Outcome]) -> Vec<Measure> {
    let mut measures = all_measures(&sweep.outcomes, rows);
    // Every pair is examined, so a long sweep is represented by the settings in its table.
    let listed = shown_settings(sweep, DetailLevel::Standard);
    let compared: Vec<_> = rows.iter().copied().filter(|outcome| listed.contains(&outcome.setting)).collect();
    for class in CLASSES {
        if let Some(median) = measures.iter().position(|measure| *measure == Measure::Latency(class, Stat::P50))
            && p90::reveals_difference(&compared, class)
        {
            measures.insert(median + 1, Measure::Latency(class, Stat::P90));
        }
    }

    // A brief fault may have only a few operations, whose percentages mean little without their number.
    let is_brief = |outcome: &Outcome| outcome.covers_all_clients() && outcome.count < OPERATIONS_MIN;
    if rows.iter().any(|outcome| is_brief(outcome) && outcome.has_harm()) {
        measures.insert(0, Measure::Count);
    }
    measures
}

/// Returns the harms, and the tails that fit in the margins of grids: the highest percentile of each window, and one that
/// all windows have. As in the trade-off figures, failures rank as the slowest.
pub(super) fn for_grids(table: &[Outcome], rows: &[&Outcome], windows: &[Window]) -> Vec<Measure> {
    let mut measures = Vec::new();
    if rows.iter().any(|outcome| outcome.failed > 0) {
        measures.push(Measure::FailedOperations);
    }
    if rows.iter().any(|outcome| outcome.reads > 0) {
        measures.push(Measure::Stale);
    }
    for class in CLASSES {
        let highest: Vec<_> =
            windows.iter().map(|window| common_percentile(&in_window(rows, *window), class)).collect();
        let stats = PERCENTILES.into_iter().filter(|stat| highest.contains(&Some(*stat)));
        measures.extend(stats.map(|stat| Measure::Tail(class, stat)));
        if rows.iter().any(|outcome| needs_maximum(table, outcome, class)) {
            measures.push(Measure::Tail(class, Stat::Max));
        }
    }
    if rows.iter().any(|outcome| outcome.throughput_per_s.is_some()) {
        measures.push(Measure::Throughput);
    }
    measures
}

pub(crate) fn in_window<'a>(rows: &[&'a Outcome], window: Window) -> Vec<&'a Outcome> {
    rows.iter().copied().filter(|outcome| outcome.window == window).collect()
}

pub(crate) fn values(measure: Measure, rows: &[&Outcome]) -> Vec<f64> {
    rows.iter().filter_map(|outcome| measure.cell(outcome).value.ok()).collect()
}

/// Returns whether the values of a measure differ by over 5 %.
pub(crate) fn differs(measure: Measure, rows: &[&Outcome]) -> bool {
    !are_close(&values(measure, rows))
}

/// Returns whether a measure differs between the phase `later` and the time before the fault.
pub(crate) fn differs_from_before(table: &[Outcome], later: &Outcome, measure: Measure) -> bool {
    let before = |measure: Measure| measure.cell(find(table, later.setting, Window::Before, ALL_CLIENTS)?).value.ok();
    let Ok(later) = measure.cell(later).value else { return false };
    match (measure, before(measure)) {
        (Measure::Stale | Measure::FailedOperations | Measure::Failed(_), before) => {
            later >= PHASE_HARM_RATE.max(2.0 * before.unwrap_or(0.0))
        }
        // Chance moves a maximum much further, and a shorter phase tends to have a lower one.
        (Measure::Latency(_, Stat::Max) | Measure::Tail(_, Stat::Max), Some(before)) => later > 2.0 * before,
        (_, Some(before)) => before.max(later) > FAULT_RATIO * before.min(later),
        // The time before the fault may be too short for this percentile, which cannot exceed the maximum.
        (Measure::Latency(class, _) | Measure::Tail(class, _), None) => {
            before(Measure::Latency(class, Stat::Max)).is_some_and(|max| later > FAULT_RATIO * max)
        }
        (Measure::Count | Measure::Throughput, None) => false,
    }
}
