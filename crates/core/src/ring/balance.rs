//! Ring balance metrics: exact key-space ownership and its statistics (Dynamo §6.2, Figure 8), and the number of
//! preference lists that span too few racks.

use crate::kernel::ids::{NodeId, SegmentId};

use super::Ring;
use super::layout::{Layout, Spread};

/// Returns the fraction of the key space that each node stores at replication factor `n`, in the order of
/// [`Ring::holders`]. The fractions add up to `n` if every key has `n` replicas.
pub fn shares_any(layout: &Layout, ring: &Ring, n: u32) -> Vec<f64> {
    let mut owned = vec![TotalLength::default(); layout.config().nodes.len()];
    for segment in (0..ring.segments()).map(SegmentId) {
        let length = TotalLength::from_segment(layout, segment);
        for node in ring.replicas_of(segment, n) {
            owned[node.index()].add(length);
        }
    }
    ring.holders().iter().map(|node| owned[node.index()].as_fraction()).collect()
}

/// Returns the fraction of the key space for which each node is the primary replica, in the order of [`Ring::holders`].
pub fn shares_primary(layout: &Layout, ring: &Ring) -> Vec<f64> {
    shares_any(layout, ring, 1)
}

/// Returns the mean load divided by the maximum load: the load balancing efficiency of Dynamo's Figure 8. Returns 1 if
/// there is no load.
pub fn efficiency(loads: &[f64]) -> f64 {
    let max = loads.iter().copied().fold(0.0, f64::max);
    if max > 0.0 { mean(loads) / max } else { 1.0 }
}

/// Returns the maximum load divided by the mean load. Returns 1 if there is no load.
pub fn max_over_mean(loads: &[f64]) -> f64 {
    1.0 / efficiency(loads)
}

/// Returns the coefficient of variation (standard deviation divided by mean) of the loads, or 0 if there is no load.
pub fn cv(loads: &[f64]) -> f64 {
    let mean = mean(loads);
    if mean == 0.0 {
        return 0.0;
    }
    let variance = loads.iter().map(|load| (load - mean) * (load - mean)).sum::<f64>() / loads.len() as f64;
    variance.sqrt() / mean
}

/// Returns Jain's fairness index, (Σx)² / (n Σx²): 1 for equal loads or no load, and 1/n if one node has all the load.
pub(crate) fn jain_index(loads: &[f64]) -> f64 {
    let (sum, squares) = loads.iter().fold((0.0, 0.0), |(sum, squares), load| (sum + load, squares + load * load));
    if squares > 0.0 { sum * sum / (loads.len() as f64 * squares) } else { 1.0 }
}

fn mean(loads: &[f64]) -> f64 {
    if loads.is_empty() { 0.0 } else { loads.iter().sum::<f64>() / loads.len() as f64 }
}

/// Returns the number of ranges whose first `n` nodes are in fewer than `n` distinct racks, or in fewer regions than
/// possible if lists span regions. If all nodes share one rack, distinct nodes are enough.
pub fn spread_violations(layout: &Layout, ring: &Ring, n: u32) -> u32 {
    let nodes = &layout.config().nodes;
    let racks = count_domains(ring.holders(), &|node| nodes[node.index()].rack);
    let regions = count_domains(ring.holders(), &|node| nodes[node.index()].region);
    let spread = layout.config().spread;
    let violates = |list: &[NodeId]| {
        if (list.len() as u32) < n {
            return true;
        }
        if racks == 1 || !spread.minds_racks() {
            return false;
        }
        let too_few_regions = spread == Spread::Regions
            && layout.per_region().is_empty()
            && count_domains(list, &|node| nodes[node.index()].region) < n.min(regions);
        too_few_regions || count_domains(list, &|node| nodes[node.index()].rack) < n
    };
    ring.range_ends().iter().filter(|&&segment| violates(ring.replicas_of(segment, n))).count() as u32
}

/// Returns the fewest nodes, racks and regions that hold the replicas of any range.
pub(crate) fn min_domains(layout: &Layout, ring: &Ring, n: u32) -> [u32; 3] {
    let nodes = &layout.config().nodes;
    let fewest = |domain_of: &dyn Fn(NodeId) -> u32| {
        let mut fewest = u32::MAX;
        for &segment in ring.range_ends() {
            fewest = fewest.min(count_domains(ring.replicas_of(segment, n), domain_of));
            if fewest <= 1 {
                break;
            }
        }
        if ring.range_ends().is_empty() { 0 } else { fewest }
    };
    [fewest(&|node| node.0), fewest(&|node| nodes[node.index()].rack), fewest(&|node| nodes[node.index()].region)]
}

fn count_domains(list: &[NodeId], domain_of: &dyn Fn(NodeId) -> u32) -> u32 {
    let mut domains: smallvec::SmallVec<u32, 8> = list.iter().map(|node| domain_of(*node)).collect();
    domains.sort_unstable();
    domains.dedup();
    domains.len() as u32
}

/// An exact sum of range lengths. Whole circles are counted separately, because 2^128 overflows a `u128`.
#[derive(Clone, Copy, Default)]
struct TotalLength {
    circles: u32,
    remainder: u128,
}

impl TotalLength {
    fn from_segment(layout: &Layout, segment: SegmentId) -> TotalLength {
        match layout.segment_len(segment) {
            0 => TotalLength { circles: 1, remainder: 0 },
            remainder => TotalLength { circles: 0, remainder },
        }
    }

    fn add(&mut self, other: TotalLength) {
        let (remainder, carry) = self.remainder.overflowing_add(other.remainder);
        self.remainder = remainder;
        self.circles += other.circles + u32::from(carry);
    }

    fn as_fraction(self) -> f64 {
        f64::from(self.circles) + self.remainder as f64 / 2.0 / (1u128 << 127) as f64
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::super::hash::position_from_degrees;
    use super::super::layout::RingKind;
    use super::super::layout::tests::config;
    use super::*;

    #[test]
    fn shares_are_exact() {
        let tokens = BTreeMap::from([(NodeId(0), vec![0]), (NodeId(1), vec![position_from_degrees(90, 0)])]);
        let layout = Layout::new(config(2, RingKind::Tokens(tokens)));
        let ring = layout.initial_ring(&layout.config().initial_members);
        assert_eq!(shares_primary(&layout, &ring), [0.75, 0.25]);
        assert_eq!(shares_any(&layout, &ring, 2), [1.0, 1.0], "two copies on two nodes");
    }

    #[test]
    fn balance_metrics_match_textbook_values() {
        let loads = [1.0, 2.0, 3.0];
        assert_eq!(efficiency(&loads), 2.0 / 3.0);
        assert_eq!(max_over_mean(&loads), 1.5);
        assert!((cv(&loads) * cv(&loads) - 1.0 / 6.0).abs() < 1e-15);
        assert_eq!(jain_index(&loads), 36.0 / 42.0);
        assert_eq!(jain_index(&[0.0, 0.0, 0.0, 8.0]), 0.25);
        for no_load in [&[][..], &[0.0, 0.0]] {
            assert_eq!(
                (efficiency(no_load), max_over_mean(no_load), cv(no_load), jain_index(no_load)),
                (1.0, 1.0, 0.0, 1.0)
            );
        }
    }

    #[test]
    fn spread_violations_cover_racks_and_regions() {
        let striped = RingKind::Owners([0, 1, 2, 3, 4, 5].map(NodeId).to_vec());
        let mut config = config(6, striped);
        config.replicas = 2;
        for (node, spec) in config.nodes.iter_mut().enumerate() {
            (spec.rack, spec.region) = (node as u32, u32::from(node >= 3));
        }
        let violations = |spread| {
            let layout = Layout::new(super::super::Config { spread, ..config.clone() });
            spread_violations(&layout, &layout.initial_ring(&layout.config().initial_members), 2)
        };
        assert_eq!(violations(Spread::Regions), 0);
        assert_eq!(violations(Spread::Racks), 0, "neighbours are on different racks");
        let layout = Layout::new(config);
        let ring = layout.initial_ring(&layout.config().initial_members);
        assert_eq!(spread_violations(&layout, &ring, 7), 6, "six nodes cannot hold seven replicas");
    }
}
