//! How long a message takes from one endpoint to another: what [`super::Network::send`] draws when there is no fault.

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
    hops: SmallVec<[u16; 4]>,
}

/// Draws the delay of a leg on a path.
#[derive(Clone, Debug)]
pub struct DelaySampler(SmallVec<[Sampler; 1]>);

impl DelaySampler {
    /// A sampler of this distribution, in nanoseconds.
    ///
    /// # Panics
    /// If the distribution does not pass its check.
    pub fn of(dist: &Dist) -> DelaySampler {
        DelaySampler([dist.compile()].into_iter().collect())
    }

    /// A delay in nanoseconds from 64 random bits.
    #[inline]
    pub fn sample(&self, bits: u64) -> u64 {
        sample_sum(self.0.iter(), bits)
    }

    /// Whether every delay is zero.
    pub fn is_zero(&self) -> bool {
        self.0.iter().all(Sampler::is_zero)
    }
}

impl Network {
    /// The path between two endpoints; `group` is that of the client. The path of a node to itself is that to another
    /// node in its rack.
    pub fn path(&self, from: Endpoint, to: Endpoint, group: GroupId) -> Path {
        Path { hops: self.terms_of(from, to, group).hops.iter().map(|&hop| self.map.canonical_hop(hop)).collect() }
    }

    /// The loss of the path between two endpoints.
    pub fn loss(&self, from: Endpoint, to: Endpoint, group: GroupId) -> f64 {
        self.terms_of(from, to, group).loss
    }

    /// The delay of a leg on a path.
    pub fn sampler(&self, way: &Path, leg: Leg) -> DelaySampler {
        DelaySampler(self.map.samplers(&way.hops, leg).cloned().collect())
    }

    fn terms_of(&self, from: Endpoint, to: Endpoint, group: GroupId) -> PathProperties<'_> {
        let (from, to) = self.spots(from, to, group);
        PathProperties::resolve(&self.map, &self.overrides, from, to)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::ids::NodeId;
    use crate::kernel::rng::{Keyed, Purpose, tag};
    use crate::kernel::time::SimTime;
    use crate::network::{Config, Delay, EndpointSet, Envelope, LinkRule, MessageFate, Place};

    #[test]
    fn a_line_draws_what_a_message_takes() {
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
            nodes: [0, 0, 1, 2].map(|region| Place { region, rack: 0 }).to_vec(),
            links: vec![link(0, 1), link(1, 2), slow],
            ..Config::simple(4, Dist::Exponential { mean: 1e6 })
        };
        let mut network = Network::new(&config, 7);
        let group = GroupId(0);
        let end = |node| Endpoint::node(NodeId(node));
        assert_eq!((network.loss(end(0), end(1), group), network.loss(end(1), end(0), group)), (0.25, 0.0));
        for (from, to) in [(0, 1), (1, 0), (0, 2), (3, 0)] {
            let line = network.sampler(&network.path(end(from), end(to), group), Leg::WriteRequest);
            for op in 0..50 {
                let envelope = Envelope {
                    from: end(from),
                    to: end(to),
                    group,
                    leg: Leg::WriteRequest,
                    op,
                    replica: 3,
                    attempt: 0,
                    bytes: 0,
                };
                let bits = Keyed::new(7).bits(Purpose::Delay, op, tag(Leg::WriteRequest as u8, 3, 0));
                if let MessageFate::Deliver(at) = network.send(SimTime::ZERO, &envelope) {
                    assert_eq!(at, SimTime(line.sample(bits)), "{from} to {to}");
                }
            }
        }
    }
}
