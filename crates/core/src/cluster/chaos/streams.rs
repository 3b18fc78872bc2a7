//! The random streams of faults. They are all named here, so that no two uses share one.

use super::Class;
use crate::kernel::rng::{Purpose, Stream};

/// A use of random numbers that must be independent of all others.
#[derive(Clone, Copy, Debug)]
pub enum FaultStream {
    /// The plan of a search.
    Plan,
    /// The faults of one class of `chaos`.
    Class(Class),
    /// The clients whose clocks are skewed.
    SkewedClients,
    /// One class of `failures`, numbered from 0, in the failure domain that begins with `first_node`.
    Failures { class: u32, first_node: u32 },
    /// An episode of `nines`.
    Episode { series: u64, episode: u64 },
}

impl FaultStream {
    pub fn stream(self, seed: u64) -> Stream {
        Stream::new(seed, Purpose::Chaos, self.id())
    }

    fn id(self) -> u64 {
        match self {
            FaultStream::Plan => 0,
            FaultStream::Class(class) => class as u64,
            FaultStream::SkewedClients => 1 << 31,
            FaultStream::Failures { class, first_node } => (u64::from(class) + 1) << 32 | u64::from(first_node),
            FaultStream::Episode { series, episode } => 1 << 60 | series << 40 | episode,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn all_stream_ids_differ() {
        let mut streams = vec![FaultStream::Plan, FaultStream::SkewedClients];
        streams.extend(Class::ALL.map(FaultStream::Class));
        for major in 0..1_000 {
            for minor in [0, 1, 2, 9, 1 << 31, u32::MAX] {
                streams.push(FaultStream::Failures { class: major, first_node: minor });
                streams.push(FaultStream::Episode { series: major.into(), episode: minor.into() });
            }
        }
        assert_eq!(BTreeSet::from_iter(streams.iter().map(|stream| stream.id())).len(), streams.len());
    }
}
