//! Exposes the fault-free delay distributions that [`super::Network::send`] samples, for use outside a simulation.

use smallvec::SmallVec;

use super::Network;
use super::leg::Leg;
use super::links::PathProperties;
use super::path_table::sample_sum;
use crate::kernel::dist::{Dist, Sampler};
use crate::kernel::ids::{Endpoint, GroupId};

/// The path between two endpoints. Equal paths have equal delays.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Path {
    hops: SmallVec<u16, 4>,
}

/// A sampler for the delay of one leg on one path.
#[derive(Clone, Debug)]
pub struct DelaySampler(SmallVec<Sampler, 1>);

impl DelaySampler {
    /// Creates a sampler for `dist`, a distribution over nanoseconds.
    ///
    /// # Panics
    /// Panics if the distribution is invalid.
    pub fn of(dist: &Dist) -> DelaySampler {
        DelaySampler([dist.compile()].into_iter().collect())
    }

    /// Samples a delay in nanoseconds from 64 random bits.
    #[inline]
    pub fn sample(&self, bits: u64) -> u64 {
        sample_sum(self.0.iter(), bits)
    }

    /// Returns whether the delay is always zero.
    pub fn is_zero(&self) -> bool {
        self.0.iter().all(Sampler::is_zero)
    }
}

impl Network {
    /// Returns the path between two endpoints; `group` is the client's group. A node's path to itself is the same as to
    /// another node in its rack.
    pub fn path(&self, from: Endpoint, to: Endpoint, group: GroupId) -> Path {
        Path {
            hops: self.path_properties(from, to, group).hops.iter().map(|&hop| self.paths.canonical_hop(hop)).collect(),
        }
    }

    /// Returns the loss probability between two endpoints.
    pub fn loss(&self, from: Endpoint, to: Endpoint, group: GroupId) -> f64 {
        self.path_properties(from, to, group).loss
    }

    /// Returns a sampler for the delay of `leg` on `path`.
    pub fn sampler(&self, path: &Path, leg: Leg) -> DelaySampler {
        DelaySampler(self.paths.samplers(&path.hops, leg).cloned().collect())
    }

    fn path_properties(&self, from: Endpoint, to: Endpoint, group: GroupId) -> PathProperties<'_> {
        let (from, to) = self.locations(from, to, group);
        PathProperties::resolve(&self.paths, &self.overrides, from, to)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::NodeId;
    use crate::kernel::rng::{Keyed, Purpose, tag};
    use crate::kernel::time::SimTime;
    use crate::network::{Config, Delay, EndpointSet, Envelope, LinkRule, MessageFate, NodePlace};

    #[test]
    fn sampler_matches_delay_of_sent_message() {
        let delay = |mean| Delay::same(Dist::Exponential { mean });
        let link = |from, to| LinkRule {
            from: EndpointSet::of_regions([from]),
            to: EndpointSet::of_regions([to]),
            symmetric: true,
            delay: Some(delay(5e6)),
            ..LinkRule::default()
        };
        let slow = LinkRule {
            from: EndpointSet::of_nodes([0]),
            to: EndpointSet::of_nodes([1]),
            delay: Some(delay(9e6)),
            loss: Some(0.25),
            ..LinkRule::default()
        };
        let config = Config {
            regions: 3,
            nodes: [0, 0, 1, 2].map(|region| NodePlace { region, rack: 0 }).to_vec(),
            links: vec![link(0, 1), link(1, 2), slow],
            ..Config::simple(4, Dist::Exponential { mean: 1e6 })
        };
        let mut network = Network::new(&config, 7);
        let group = GroupId(0);
        let endpoint = |node| Endpoint::node(NodeId(node));
        assert_eq!(
            (network.loss(endpoint(0), endpoint(1), group), network.loss(endpoint(1), endpoint(0), group)),
            (0.25, 0.0)
        );
        for (from, to) in [(0, 1), (1, 0), (0, 2), (3, 0)] {
            let sampler = network.sampler(&network.path(endpoint(from), endpoint(to), group), Leg::WriteRequest);
            for op in 0..50 {
                let envelope = Envelope {
                    from: endpoint(from),
                    to: endpoint(to),
                    group,
                    leg: Leg::WriteRequest,
                    op,
                    replica: 3,
                    attempt: 0,
                    bytes: 0,
                };
                let bits = Keyed::new(7).bits(Purpose::Delay, op, tag(Leg::WriteRequest as u8, 3, 0));
                if let MessageFate::Deliver(arrival) = network.send(SimTime::ZERO, &envelope) {
                    assert_eq!(arrival, SimTime(sampler.sample(bits)), "{from} to {to}");
                }
            }
        }
    }
}
