//! What the samples of the table of outcomes suffice for. Too few samples never count as "unchanged".

use super::{Outcome, PERCENTILES, Window, find, windows};
use crate::campaign::statistics::cell::{Cell, Gap};
use crate::kernel::math::sqrt;
use crate::measure::metrics::{OpClass, Stat};

/// A percentile is as before if it differs by no more than this share.
const TOLERANCE: f64 = 0.1;
/// A maximum varies by chance, but one that is this many times as high shows a stall that P99 may just have missed.
const STALL_FACTOR: f64 = 2.0;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Change {
    Same,
    Different,
    Unknown,
}

fn change(before: Cell, later: Cell, stat: Stat) -> Change {
    match (before.value, later.value) {
        (Ok(before), Ok(later)) if stat == Stat::Max && later <= STALL_FACTOR * before => Change::Same,
        (Ok(before), Ok(later)) if (later - before).abs() <= TOLERANCE * before => Change::Same,
        (Ok(_), Ok(_)) => Change::Different,
        (Err(_), _) | (_, Err(_)) => Change::Unknown,
    }
}

/// Whether P50 and P99 of some operations are known to be those of the time before the fault, and no rarer latency disagrees.
pub(crate) fn are_latencies_as_before(table: &[Outcome], later: &Outcome, class: OpClass) -> bool {
    let Some(before) = find(table, later.setting, Window::Before, &later.clients) else { return false };
    if before.of(class).is_none() && later.of(class).is_none() {
        return true;
    }
    let change_of = |stat| change(before.latency(class, stat), later.latency(class, stat), stat);
    [Stat::P50, Stat::P99, Stat::Max].map(change_of) == [Change::Same; 3] && change_of(Stat::P999) != Change::Different
}

/// Whether a view may leave an outcome out: it is of the time after the fault, and has no harm and no new latency.
#[cfg(feature = "cli")]
pub(crate) fn is_calm(table: &[Outcome], outcome: &Outcome) -> bool {
    outcome.window == Window::After
        && !outcome.is_harmed()
        && super::CLASSES.into_iter().all(|class| are_latencies_as_before(table, outcome, class))
}

/// Whether only the maximum can show how slow a fault has made some operations.
pub(crate) fn needs_maximum(table: &[Outcome], outcome: &Outcome, class: OpClass) -> bool {
    let has_fault = match outcome.window {
        Window::During | Window::After | Window::FromFault => true,
        Window::Before => false,
        Window::Whole => find(table, outcome.setting, Window::During, &outcome.clients).is_some(),
    };
    has_fault && outcome.latency(class, Stat::P99).value == Err(Gap::TooFewSamples)
}

/// The highest percentile with failures among those that the most of these outcomes have the samples for. They are compared,
/// so they share one.
pub(crate) fn common_percentile(outcomes: &[&Outcome], class: OpClass) -> Option<Stat> {
    let measured =
        || outcomes.iter().filter_map(|outcome| outcome.of(class)).filter(|operations| operations.has_latencies());
    let with_samples = |stat: &Stat| {
        measured().filter(|operations| operations.count >= class.latency_metric(*stat).samples_needed()).count()
    };
    PERCENTILES.into_iter().filter(|stat| with_samples(stat) > 0).max_by_key(with_samples)
}

/// The operations that a percentile is of.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Counted {
    /// As in tables.
    Successes,
    /// As in grids and figures, where failures rank last.
    All,
}

/// The seeds with which each setting would have the P99.9 of some operations in each window; `None` if it has that already.
/// `runs` gives those of a setting.
pub(crate) fn seeds_for_p999(
    table: &[Outcome],
    class: OpClass,
    counted: Counted,
    runs: &dyn Fn(usize) -> usize,
) -> Option<u64> {
    let shown = windows(table);
    let needed = class.latency_metric(Stat::P999).samples_needed() as f64;
    let mut most = None;
    for outcome in table.iter().filter(|outcome| outcome.is_of_all_clients() && shown.contains(&outcome.window)) {
        let Some(operations) = outcome.of(class).filter(|operations| operations.has_latencies()) else { continue };
        let count = operations.count as f64;
        let (is_short, usable_share) = match counted {
            Counted::All => (count < needed, 1.0),
            // Other seeds place other keys on the faulty nodes. Where more than half fail, there is no latency to wait for.
            Counted::Successes => (
                count < needed || outcome.latency(class, Stat::P999).value == Err(Gap::TooFewSamples),
                (1.0 - 2.0 * operations.failed_share()).max(0.5),
            ),
        };
        if !is_short {
            continue;
        }
        // Other seeds draw a few operations more or less.
        let margin = 1.03 + 3.0 / sqrt(count);
        let seeds = margin * needed / (count * usable_share) * runs(outcome.setting) as f64;
        most = most.max(Some(seeds.ceil() as u64));
    }
    most
}
