//! Finds the percentiles for which a whole run has enough samples and one of its phases does not. A table of phases
//! alone would hide a tail that comes from a short fault.

use dynamo_sim_campaign::statistics::MissingReason;
use dynamo_sim_core::measure::{OpClass, Stat};
use dynamo_sim_results::outcomes::{ALL_CLIENTS, CLASSES, Outcome, PERCENTILES, Window, find, windows};

/// Returns each operation's highest percentile, over all clients, for which some setting has enough samples in the whole
/// run but too few in one of the displayed phases.
pub(crate) fn extra_percentiles(table: &[Outcome]) -> Vec<(OpClass, Stat)> {
    let shown = windows(table);
    let phases: Vec<_> =
        table.iter().filter(|outcome| outcome.covers_all_clients() && shown.contains(&outcome.window)).collect();
    let mut percentiles = Vec::new();
    for class in CLASSES {
        for stat in PERCENTILES.into_iter().rev() {
            let lacking =
                phases.iter().filter(|phase| phase.latency(class, stat).value == Err(MissingReason::TooFewSamples));
            let mut whole_runs = lacking.filter_map(|phase| find(table, phase.setting, Window::Whole, ALL_CLIENTS));
            if whole_runs.any(|whole| whole.latency(class, stat).value.is_ok()) {
                percentiles.push((class, stat));
                break;
            }
        }
    }
    percentiles
}
