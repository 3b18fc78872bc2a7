//! Empirical samples, sorted once and shared by all legs and runs.

use std::sync::Arc;

use super::dist::VALUE_MAX;

/// A list of samples that is cheap to clone, because a run clones a delay distribution about a hundred times.
#[derive(Clone, Debug, PartialEq)]
pub struct SortedSamples {
    pub(super) values: Arc<[u64]>,
    pub(super) mean: f64,
}

impl SortedSamples {
    /// Returns the samples in ascending order, each at most [`VALUE_MAX`].
    pub fn values(&self) -> &[u64] {
        &self.values
    }
}

impl From<Vec<u64>> for SortedSamples {
    fn from(mut values: Vec<u64>) -> SortedSamples {
        let mean = values.iter().map(|&value| value as f64).sum::<f64>() / values.len() as f64;
        for value in &mut values {
            *value = VALUE_MAX.min(*value);
        }
        values.sort_unstable();
        SortedSamples { values: values.into(), mean }
    }
}

#[cfg(test)]
mod tests {
    use crate::kernel::dist::Dist;

    #[test]
    fn shift_and_scale_apply_to_each_sample() {
        let samples = Dist::Samples(vec![300, 100, 200, 400].into());
        let dist = Dist::Shifted { by: 9, of: Box::new(Dist::Scaled { by: 0.5, of: Box::new(samples) }) };
        let sampler = dist.compile();
        let draws = [0, 1, 2, 3].map(|quarter: u64| sampler.sample(quarter << 62));
        assert_eq!(draws, [59, 109, 159, 209]);
        assert_eq!((dist.mean(), dist.quantile(0.5), dist.cdf(160.0)), (134.0, 109.0, 0.75));
    }
}
