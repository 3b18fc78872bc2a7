//! Finds differences between settings that lie between P50 and P99. If a timeout caps P99, for example, it looks the
//! same whether 2 % or 40 % of the operations wait for it.

use dynamo_sim_core::measure::{OpClass, Stat};

use super::Outcome;

/// Returns whether P90 differs twofold between two of the `outcomes` whose P50 and P99 do not. Only outcomes of the same
/// window and clients are compared.
pub fn reveals_difference(outcomes: &[&Outcome], class: OpClass) -> bool {
    let mut rows = Vec::new();
    for outcome in outcomes {
        let percentiles = [Stat::P50, Stat::P90, Stat::P99].map(|stat| outcome.latency(class, stat).value.ok());
        rows.push(((outcome.window, &outcome.clients), percentiles));
    }

    for (index, (scope, own)) in rows.iter().enumerate() {
        for (_, other) in rows[..index].iter().filter(|(other_scope, _)| other_scope == scope) {
            if [0, 1, 2].map(|stat| differs_twofold(own[stat], other[stat])) == [false, true, false] {
                return true;
            }
        }
    }
    false
}

fn differs_twofold(first: Option<f64>, second: Option<f64>) -> bool {
    first.zip(second).is_some_and(|(first, second)| first != second && first.max(second) >= 2.0 * first.min(second))
}
