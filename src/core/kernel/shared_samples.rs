//! Samples that are sorted once, and that all legs of all runs share.
//!
//! [`Dist`] is a released type that owns its samples, and a run has a hundred copies of a delay. So the list in a
//! [`Dist::Samples`] may instead be a reference: a marker above any value, and the number of the shared samples.

#![expect(clippy::disallowed_types, reason = "the table only finds constant samples, and its order reaches no result")]

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use super::dist::{Dist, VALUE_MAX, sample_mean};

const MARKER: u64 = VALUE_MAX + 0x5a3b_1e5c_0de5_4a7e;

/// By their numbers, which are never reused and reach no result.
static ALL: Mutex<Vec<Weak<SharedSamples>>> = Mutex::new(Vec::new());

/// The samples behind a reference. They must live as long as any distribution that refers to them is used.
#[derive(Debug, PartialEq)]
pub struct SharedSamples {
    number: usize,
    pub(super) sorted: Arc<[u64]>,
    pub(super) mean: f64,
}

fn all() -> MutexGuard<'static, Vec<Weak<SharedSamples>>> {
    ALL.lock().unwrap_or_else(PoisonError::into_inner)
}

impl SharedSamples {
    /// `None` without values. Equal samples get equal references, so that distributions compare as their values do.
    pub fn new(mut values: Vec<u64>) -> Option<Arc<SharedSamples>> {
        let mean = (!values.is_empty()).then(|| sample_mean(&values))?;
        for value in &mut values {
            *value = VALUE_MAX.min(*value);
        }
        values.sort_unstable();
        let mut all = all();
        let known = all.iter().filter_map(Weak::upgrade).find(|known| known.mean == mean && *known.sorted == values);
        Some(known.unwrap_or_else(|| {
            let new = Arc::new(SharedSamples { number: all.len(), sorted: values.into(), mean });
            all.push(Arc::downgrade(&new));
            new
        }))
    }

    /// A distribution that behaves as that of all the samples, and costs nothing to clone.
    pub fn to_dist(&self) -> Dist {
        Dist::Samples(vec![MARKER, self.number as u64])
    }

    /// The samples that a list refers to; `None` if it has its own.
    pub(super) fn resolve(list: &[u64]) -> Option<Arc<SharedSamples>> {
        let &[MARKER, number] = list else { return None };
        let known = all().get(number as usize)?.upgrade();
        Some(known.expect("a run holds the samples that it refers to"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reference_behaves_as_its_samples_wherever_it_stands() {
        let values = Vec::from_iter((0..1_000).map(|at| at * 7_919 % 613));
        let shared = SharedSamples::new(values.clone()).expect("there are some");
        assert_eq!(SharedSamples::new(values.clone()).map(|again| again.to_dist()), Some(shared.to_dist()));
        let places: [fn(Dist) -> Dist; 4] = [
            |dist| dist,
            |dist| Dist::Shifted { by: 9, of: Box::new(Dist::Scaled { by: 0.37, of: Box::new(dist) }) },
            |dist| Dist::Scaled { by: 1e-9, of: Box::new(dist) },
            |dist| Dist::Scaled { by: 3.0, of: Box::new(Dist::Mixture(vec![(1.0, Dist::Constant(5)), (2.0, dist)])) },
        ];
        for place in places {
            let [direct, referring] = [Dist::Samples(values.clone()), shared.to_dist()].map(place).map(|dist| {
                let sampler = dist.compile();
                let draws = Vec::from_iter((0..=500).map(|at| sampler.sample(u64::MAX / 500 * at)));
                (dist.mean(), dist.quantile(0.9), dist.cdf(100.0), sampler.constant(), draws)
            });
            assert_eq!(direct, referring);
        }
    }
}
