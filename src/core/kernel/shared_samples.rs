//! Empirical samples that are sorted once and shared by all legs and runs.
//!
//! [`Dist`] is a released type that owns its samples, and a run clones a delay distribution about a hundred times. To
//! avoid those copies, a [`Dist::Samples`] may hold a reference instead: an out-of-range marker followed by a registry
//! index.

#![expect(clippy::disallowed_types, reason = "the table only finds constant samples, and its order reaches no result")]

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use super::dist::{Dist, VALUE_MAX, sample_mean};

const MARKER: u64 = VALUE_MAX + 0x5a3b_1e5c_0de5_4a7e;

/// All shared sample sets. Indices are never reused and do not affect results.
static REGISTRY: Mutex<Vec<Weak<SharedSamples>>> = Mutex::new(Vec::new());

/// A shared set of samples. Must outlive every use of a distribution that refers to it.
#[derive(Debug, PartialEq)]
pub struct SharedSamples {
    number: usize,
    pub(super) sorted: Arc<[u64]>,
    pub(super) mean: f64,
}

fn registry() -> MutexGuard<'static, Vec<Weak<SharedSamples>>> {
    REGISTRY.lock().unwrap_or_else(PoisonError::into_inner)
}

impl SharedSamples {
    /// Interns `values`, or returns `None` if it is empty. Equal samples get equal references, so distributions still
    /// compare by value.
    pub fn new(mut values: Vec<u64>) -> Option<Arc<SharedSamples>> {
        let mean = (!values.is_empty()).then(|| sample_mean(&values))?;
        for value in &mut values {
            *value = VALUE_MAX.min(*value);
        }
        values.sort_unstable();
        let mut registry = registry();
        let existing = registry
            .iter()
            .filter_map(Weak::upgrade)
            .find(|existing| existing.mean == mean && *existing.sorted == values);
        Some(existing.unwrap_or_else(|| {
            let new = Arc::new(SharedSamples { number: registry.len(), sorted: values.into(), mean });
            registry.push(Arc::downgrade(&new));
            new
        }))
    }

    /// Returns a cheaply cloneable distribution that refers to these samples.
    pub fn to_dist(&self) -> Dist {
        Dist::Samples(vec![MARKER, self.number as u64])
    }

    /// Returns the shared samples that `list` refers to, or `None` if it holds literal values.
    pub(super) fn resolve(list: &[u64]) -> Option<Arc<SharedSamples>> {
        let &[MARKER, number] = list else { return None };
        let existing = registry().get(number as usize)?.upgrade();
        Some(existing.expect("a run holds the samples that it refers to"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shared_samples_match_inline_samples_when_nested() {
        let values: Vec<_> = (0..1_000).map(|index| index * 7_919 % 613).collect();
        let shared = SharedSamples::new(values.clone()).expect("there are some");
        assert_eq!(SharedSamples::new(values.clone()).map(|again| again.to_dist()), Some(shared.to_dist()));
        let wrappers: [fn(Dist) -> Dist; 4] = [
            |dist| dist,
            |dist| Dist::Shifted { by: 9, of: Box::new(Dist::Scaled { by: 0.37, of: Box::new(dist) }) },
            |dist| Dist::Scaled { by: 1e-9, of: Box::new(dist) },
            |dist| Dist::Scaled { by: 3.0, of: Box::new(Dist::Mixture(vec![(1.0, Dist::Constant(5)), (2.0, dist)])) },
        ];
        for wrap in wrappers {
            let [direct, referring] = [Dist::Samples(values.clone()), shared.to_dist()].map(wrap).map(|dist| {
                let sampler = dist.compile();
                let draws: Vec<_> = (0..=500).map(|index| sampler.sample(u64::MAX / 500 * index)).collect();
                (dist.mean(), dist.quantile(0.9), dist.cdf(100.0), sampler.constant(), draws)
            });
            assert_eq!(direct, referring);
        }
    }
}
