//! Models how the operations of a client group are distributed over its keys.

use dynamo_sim_core::kernel::math;

use crate::spec::{ClientGroup, KeyChoice};

/// The number of popularity ranks in a Zipf distribution with `scrambled` set. The ranks are hashed onto the keys.
const SCRAMBLED_RANKS: f64 = 1e10;

/// Bands of roughly equally popular keys, each as a key count and a fraction of the operations.
pub(super) struct Popularity(Vec<(f64, f64)>);

impl Popularity {
    /// Models a group with `keys` keys. `latest` counts as uniform, because its writes cycle through all keys.
    pub(super) fn from_group(group: &ClientGroup, keys: f64) -> Popularity {
        Popularity(match &group.keys {
            KeyChoice::Zipf(zipf) => {
                power_law_bands(if group.scrambled { SCRAMBLED_RANKS } else { keys }, zipf.exponent)
            }
            KeyChoice::Hot(hot) if hot.hot > 0 && hot.hot < hot.count => {
                vec![(f64::from(hot.hot), hot.share.0), (f64::from(hot.count - hot.hot), 1.0 - hot.share.0)]
            }
            _ => vec![(keys, 1.0)],
        })
    }

    /// Returns how many of `operations` remain if at most `per_key` are counted for each key. With `per_key` = 1, this
    /// estimates the number of distinct keys that they use.
    pub(super) fn capped_operations(&self, operations: f64, per_key: f64) -> f64 {
        self.0.iter().map(|(keys, fraction)| (keys * per_key).min(operations * fraction)).sum()
    }
}

/// Splits a power law into bands of doubling size: rank 1, ranks 2 to 3, ranks 4 to 7, and so on.
fn power_law_bands(ranks: f64, exponent: f64) -> Vec<(f64, f64)> {
    let first_ranks = std::iter::successors(Some(1.0), |first| Some(2.0 * first)).take_while(|first| *first <= ranks);
    let bands = first_ranks.map(|first: f64| {
        let keys = first.min(ranks - first + 1.0);
        (keys, keys * math::pow(first + (keys - 1.0) / 2.0, -exponent))
    });
    let total: f64 = bands.clone().map(|(_, weight)| weight).sum();
    bands.map(|(keys, weight)| (keys, weight / total)).collect()
}
