//! Samples scenario field values for one seed. Each field has its own random stream.

use dynamo_sim_core::kernel::{Purpose, Span, Stream, pow};

use crate::decode::Decode;
use crate::errors::Errors;
use crate::spec::{DistSpec, Exponential};
use crate::syntax::json::Node;

/// Samples field values for one seed and collects them.
pub(super) struct FieldSampler {
    seed: u64,
    /// The sampled paths and values, to be applied in this order like `--set` options.
    pub values: Vec<(String, Node)>,
    /// The length of the interval in which faults may start.
    pub chaos_duration: Span,
}

/// Returns an exponential distribution with the given mean.
pub(super) fn exponential(mean: Span) -> DistSpec<Span> {
    DistSpec::Exponential(Exponential { mean: Some(mean), rate: None })
}

impl FieldSampler {
    pub(super) fn new(seed: u64, chaos_duration: Span) -> FieldSampler {
        FieldSampler { seed, values: Vec::new(), chaos_duration }
    }

    /// Returns the random stream of a field, always from its start.
    pub(super) fn stream(&self, field: &str) -> Stream {
        Stream::new(self.seed, Purpose::Swarm, xxhash_rust::xxh3::xxh3_64(field.as_bytes()))
    }

    /// Samples an integer in `min..=max`.
    pub(super) fn int_in_range(&self, field: &str, min: u64, max: u64) -> u64 {
        min + self.stream(field).below(max - min + 1)
    }

    /// Returns an exponential distribution whose mean is sampled between 0.3 and 3 times `mean_ms`.
    pub(super) fn exponential_around(&self, field: &str, mean_ms: f64) -> DistSpec<Span> {
        let factor = 0.3 * pow(10.0, self.stream(field).unit());
        exponential(Span::from_ms((mean_ms * factor) as u64 + 1))
    }

    /// Samples one of the weighted `choices`, without setting a path.
    pub(super) fn choose<T: Clone>(&self, field: &str, choices: &[(u64, T)]) -> T {
        let mut remaining = self.stream(field).below(choices.iter().map(|(weight, _)| weight).sum());
        for (weight, value) in choices {
            if remaining < *weight {
                return value.clone();
            }
            remaining -= weight;
        }
        unreachable!("a draw is below the sum of the weights")
    }

    /// Returns the value that was set for exactly this path.
    pub(super) fn get<T: Decode>(&self, path: &str) -> Option<T> {
        let (_, node) = self.values.iter().find(|(entry_path, _)| entry_path == path)?;
        T::decode(node, &mut Errors::default())
    }

    /// Sets a path to `value`, replacing any earlier value.
    pub(super) fn set<T: Decode>(&mut self, path: &str, value: &T) {
        self.values.retain(|(entry_path, _)| entry_path != path);
        self.values.push((path.to_string(), value.encode_node()));
    }

    /// Samples one of the weighted `choices`, sets the path to it, and returns it.
    pub(super) fn choose_and_set<T: Decode + Clone>(&mut self, path: &str, choices: &[(u64, T)]) -> T {
        let value = self.choose(path, choices);
        self.set(path, &value);
        value
    }
}
