//! Weighted random choice of operation kinds.

use super::config::OperationKind;

/// A compiled distribution over operation kinds.
#[derive(Clone, Debug)]
pub(crate) struct OperationMix {
    /// Each kind with the largest random `u64` that selects it.
    kinds: Vec<(OperationKind, u64)>,
}

impl OperationMix {
    /// Compiles the weights, which need not sum to 1. Empty weights yield only reads; this suits traces, whose rows
    /// specify the operations.
    ///
    /// # Panics
    /// If a weight is negative or not finite, or if all of them are 0.
    pub(crate) fn new(weights: &[(OperationKind, f64)]) -> OperationMix {
        if weights.is_empty() {
            return OperationMix { kinds: vec![(OperationKind::Get, u64::MAX)] };
        }
        let thresholds = cumulative_thresholds(weights.iter().map(|&(_, weight)| weight));
        let kinds = thresholds.into_iter().map(|(index, threshold)| (weights[index].0, threshold)).collect();
        OperationMix { kinds }
    }

    /// Returns the kind selected by 64 random bits.
    #[inline]
    pub(crate) fn choose(&self, bits: u64) -> OperationKind {
        let chosen = self.kinds.iter().find(|&&(_, threshold)| bits <= threshold);
        chosen.expect("thresholds cover the whole u64 range").0
    }
}

/// Divides the `u64` range in proportion to the weights. Returns the index and inclusive upper bound of each non-empty
/// interval, in order.
///
/// # Panics
/// If a weight is negative or not finite, or if all of them are 0.
pub(crate) fn cumulative_thresholds(weights: impl Iterator<Item = f64> + Clone) -> Vec<(usize, u64)> {
    const U64_RANGE: f64 = (1u128 << 64) as f64;
    let is_valid = weights.clone().all(|weight| weight >= 0.0 && weight.is_finite());
    assert!(is_valid, "weights must be finite and non-negative");
    let total: f64 = weights.clone().sum();
    assert!(total > 0.0 && total.is_finite(), "some weight is above 0 and their sum is finite");
    let mut thresholds = Vec::new();
    let mut sum = 0.0;
    let mut start = 0u128;
    for (index, weight) in weights.enumerate().filter(|&(_, weight)| weight > 0.0) {
        sum += weight;
        let end = (sum / total * U64_RANGE) as u128;
        // A weight too small to cover a single value is never sampled.
        if end > start {
            thresholds.push((index, (end - 1).min(u128::from(u64::MAX)) as u64));
            start = end;
        }
    }
    // Extend the last interval to `u64::MAX`, regardless of rounding.
    thresholds.last_mut().expect("at least one interval is non-empty").1 = u64::MAX;
    thresholds
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::rng::Stream;

    #[test]
    fn kinds_are_sampled_in_proportion_to_weights() {
        let mix =
            OperationMix::new(&[(OperationKind::Get, 6.0), (OperationKind::Delete, 0.0), (OperationKind::Put, 2.0)]);
        let mut stream = Stream::new(7, crate::kernel::rng::Purpose::Mix, 0);
        let draws = 40_000;
        let puts = (0..draws).filter(|_| mix.choose(stream.bits()) == OperationKind::Put).count() as f64;
        let (mean, sd) = (draws as f64 * 0.25, (draws as f64 * 0.25 * 0.75).sqrt());
        assert!((puts - mean).abs() < 4.5 * sd, "a quarter of {draws} draws are puts: {puts}");
        assert_eq!((mix.choose(0), mix.choose(u64::MAX)), (OperationKind::Get, OperationKind::Put));
    }

    #[test]
    fn boundary_between_kinds_is_exact() {
        let mix = OperationMix::new(&[(OperationKind::Get, 1.0), (OperationKind::Put, 1.0)]);
        assert_eq!(mix.choose((1 << 63) - 1), OperationKind::Get);
        assert_eq!(mix.choose(1 << 63), OperationKind::Put);
    }

    #[test]
    fn zero_weight_kind_is_never_sampled() {
        let mix =
            OperationMix::new(&[(OperationKind::Delete, 0.0), (OperationKind::Put, 1.0), (OperationKind::Get, 0.0)]);
        assert_eq!((mix.choose(0), mix.choose(u64::MAX)), (OperationKind::Put, OperationKind::Put));
    }

    #[test]
    #[should_panic(expected = "some weight is above 0")]
    fn all_zero_weights_panic() {
        OperationMix::new(&[(OperationKind::Get, 0.0)]);
    }
}
