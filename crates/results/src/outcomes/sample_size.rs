//! Determines which conclusions the outcome table has enough samples for.

use dynamo_sim_campaign::statistics::MissingReason;
use dynamo_sim_core::kernel::sqrt;
use dynamo_sim_core::measure::{OpClass, Stat};

use super::{Outcome, PERCENTILES, Window, find, windows};

/// Returns whether only the maximum can show how much a fault slowed down some operations.
pub fn needs_maximum(table: &[Outcome], outcome: &Outcome, class: OpClass) -> bool {
    let has_fault = match outcome.window {
        Window::During | Window::After | Window::FromFault => true,
        Window::Before => false,
        Window::Whole => find(table, outcome.setting, Window::During, &outcome.clients).is_some(),
    };
    has_fault && outcome.latency(class, Stat::P99).value == Err(MissingReason::TooFewSamples)
}

/// Chooses one percentile (including failures) at which to compare all `outcomes`: the one for which the most outcomes
/// have enough samples, or the highest such percentile on a tie.
pub fn common_percentile(outcomes: &[&Outcome], class: OpClass) -> Option<Stat> {
    let measured = || {
        outcomes.iter().filter_map(|outcome| outcome.operation(class)).filter(|operations| operations.has_latencies())
    };
    let with_samples = |stat: &Stat| {
        measured().filter(|operations| operations.count >= class.latency_metric(*stat).samples_needed()).count()
    };
    PERCENTILES.into_iter().filter(|stat| with_samples(stat) > 0).max_by_key(with_samples)
}

/// The operations that a percentile is computed over.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum PercentileBasis {
    /// Only successful operations, as in tables.
    Successes,
    /// All operations with failures ranked last, as in grids and figures.
    All,
}

/// Returns the number of seeds that would give every setting a P99.9 for `class` in each window, or `None` if there are
/// already enough. `run_count` returns a setting's number of runs.
pub fn seeds_for_p999(
    table: &[Outcome],
    class: OpClass,
    basis: PercentileBasis,
    run_count: &dyn Fn(usize) -> usize,
) -> Option<u64> {
    let shown_windows = windows(table);
    let needed = class.latency_metric(Stat::P999).samples_needed() as f64;
    let mut max_seeds = None;
    for outcome in
        table.iter().filter(|outcome| outcome.covers_all_clients() && shown_windows.contains(&outcome.window))
    {
        let Some(operations) = outcome.operation(class).filter(|operations| operations.has_latencies()) else {
            continue;
        };
        let count = operations.count as f64;
        let (has_too_few, usable_fraction) = match basis {
            PercentileBasis::All => (count < needed, 1.0),
            // Allow for twice the observed failure rate, since other seeds place other keys on the faulty nodes. Assume
            // that at least half succeed, because otherwise no latency is reported anyway.
            PercentileBasis::Successes => (
                count < needed || outcome.latency(class, Stat::P999).value == Err(MissingReason::TooFewSamples),
                (1.0 - 2.0 * operations.failure_rate()).max(0.5),
            ),
        };
        if !has_too_few {
            continue;
        }
        // The number of operations varies slightly between seeds.
        let margin = 1.03 + 3.0 / sqrt(count);
        let seeds = margin * needed / (count * usable_fraction) * run_count(outcome.setting) as f64;
        max_seeds = max_seeds.max(Some(seeds.ceil() as u64));
    }
    max_seeds
}
