//! Computes the fraction of keys that each node should store under rack- or region-aware placement.
//!
//! Weight alone does not determine it: with three racks and three replicas, each rack stores every key once, however
//! many nodes it has. So a key's replicas are divided among regions, then racks, then nodes, each time by weight as far
//! as the rules of `failure_domains` and `regional` allow.

use std::collections::BTreeMap;

use crate::kernel::ids::NodeId;

use super::failure_domains::DomainUsage;
use super::layout::{Layout, NodeSpec, Spread};

/// A region, rack or node that competes with its peers for a key's replicas.
struct Domain<Rank> {
    weight: f64,
    /// The rank of each replica that the domain can store. Lower ranks are filled first, and the walk breaks ties.
    ranks: Vec<Rank>,
}

impl Layout {
    /// Returns each node's target fraction of the keys, or `None` unless replicas are spread over several racks.
    pub(super) fn target_ownership(&self, members: &[NodeId]) -> Option<Vec<f64>> {
        if !self.config.spread.minds_racks() {
            return None;
        }
        let holders: Vec<NodeId> = members.iter().copied().filter(|&member| self.holds_data(member)).collect();
        if self.group_by(&holders, |node| node.rack).len() < 2 {
            return None;
        }

        let is_region_aware = self.config.spread == Spread::Regions || !self.per_region().is_empty();
        let regions = if is_region_aware { self.group_by(&holders, |node| node.region) } else { vec![holders] };
        let mut targets = vec![0.0; self.config.nodes.len()];
        for (region, region_replicas) in regions.iter().zip(self.replicas_per_region(&regions)) {
            let racks = self.group_by(region, |node| node.rack);
            let rack_domains: Vec<_> = racks.iter().map(|rack| self.rack_domain(rack)).collect();
            for (rack, rack_replicas) in racks.iter().zip(divide_replicas(region_replicas, &rack_domains)) {
                let node_domains: Vec<_> = rack.iter().map(|&node| self.domain(&[node], vec![0])).collect();
                for (node, replicas) in rack.iter().zip(divide_replicas(rack_replicas, &node_domains)) {
                    targets[node.index()] = replicas;
                }
            }
        }
        Some(targets)
    }

    fn replicas_per_region(&self, regions: &[Vec<NodeId>]) -> Vec<f64> {
        if self.per_region().is_empty() {
            let domains: Vec<_> = regions.iter().map(|region| self.region_domain(region)).collect();
            return divide_replicas(f64::from(self.config.replicas), &domains);
        }
        let mut replicas = Vec::new();
        for nodes in regions {
            let region = self.config.nodes[nodes[0].index()].region;
            let configured = self.per_region().get(region as usize).copied().unwrap_or(0);
            replicas.push(f64::from(configured));
        }
        replicas
    }

    fn region_domain(&self, region: &[NodeId]) -> Domain<DomainUsage> {
        let racks = self.group_by(region, |node| node.rack);
        let mut rack_ranks: Vec<u32> = racks.iter().flat_map(|rack| self.rack_domain(rack).ranks).collect();
        rack_ranks.sort_unstable();
        let ranks = rack_ranks.into_iter().zip(0..).map(|(in_rack, in_region)| (in_region > 0, in_rack, in_region));
        self.domain(region, ranks.collect())
    }

    fn rack_domain(&self, rack: &[NodeId]) -> Domain<u32> {
        // Cassandra's rule asks only whether a rack has a replica, not how many.
        let max_rank = if self.per_region().is_empty() { u32::MAX } else { 1 };
        let ranks = (0..rack.len() as u32).map(|rank| rank.min(max_rank));
        self.domain(rack, ranks.collect())
    }

    fn domain<Rank>(&self, nodes: &[NodeId], ranks: Vec<Rank>) -> Domain<Rank> {
        let weight = nodes.iter().map(|&node| self.weight(node)).sum();
        Domain { weight, ranks }
    }

    fn group_by(&self, nodes: &[NodeId], domain_of: fn(&NodeSpec) -> u32) -> Vec<Vec<NodeId>> {
        let mut groups: BTreeMap<u32, Vec<NodeId>> = BTreeMap::new();
        for &node in nodes {
            let spec = &self.config.nodes[node.index()];
            groups.entry(domain_of(spec)).or_default().push(node);
        }
        groups.into_values().collect()
    }
}

/// A domain's weight, and the minimum and maximum replicas per key that its ranks allow.
struct Quota {
    weight: f64,
    min_replicas: f64,
    max_replicas: f64,
}

impl Quota {
    fn replicas(&self, replicas_per_weight: f64) -> f64 {
        (self.weight * replicas_per_weight).clamp(self.min_replicas, self.max_replicas)
    }
}

/// Divides a mean number of replicas among domains, in proportion to weight as far as their ranks allow.
fn divide_replicas<Rank: Ord>(replicas: f64, domains: &[Domain<Rank>]) -> Vec<f64> {
    let mut filled: Vec<&Rank> = domains.iter().flat_map(|domain| &domain.ranks).collect();
    filled.sort_unstable();
    filled.truncate(replicas.ceil() as usize);
    let Some(&last_filled) = filled.last() else { return vec![0.0; domains.len()] };

    let mut quotas = Vec::new();
    for domain in domains {
        let min_replicas = domain.ranks.iter().filter(|&rank| rank < last_filled).count() as f64;
        let max_replicas = domain.ranks.iter().filter(|&rank| rank <= last_filled).count() as f64;
        quotas.push(Quota { weight: domain.weight, min_replicas, max_replicas });
    }

    // The total is monotonic in the replicas per unit of weight, so bisect for the rate that places all replicas.
    let mut low = 0.0;
    let mut high = quotas.iter().map(|quota| quota.max_replicas / quota.weight).fold(0.0, f64::max);
    for _ in 0..f64::MANTISSA_DIGITS {
        let middle = (low + high) / 2.0;
        let total: f64 = quotas.iter().map(|quota| quota.replicas(middle)).sum();
        if total < replicas {
            low = middle;
        } else {
            high = middle;
        }
    }
    quotas.iter().map(|quota| quota.replicas(high)).collect()
}

#[cfg(test)]
mod tests {
    use super::super::layout::tests::config;
    use super::super::layout::{Config, RingKind};
    use super::*;

    /// Builds a layout of equal nodes in the given racks. A rack's region is its number divided by 10.
    fn layout(racks: &[u32], spread: Spread, replicas: u32) -> Layout {
        let nodes = racks.iter().map(|&rack| NodeSpec { capacity: 1.0, rack, region: rack / 10 }).collect();
        Layout::new(Config { nodes, spread, replicas, ..config(racks.len() as u32, RingKind::Modulo) })
    }

    fn percentages(layout: Layout) -> Vec<u32> {
        let targets = layout.target_ownership(&layout.config.initial_members).expect("there are several racks");
        targets.iter().map(|share| (100.0 * share).round() as u32).collect()
    }

    #[test]
    fn every_rack_gets_a_replica_before_any_gets_two() {
        assert_eq!(percentages(layout(&[0, 0, 1, 2], Spread::Racks, 3)), [50, 50, 100, 100]);
        assert_eq!(percentages(layout(&[0, 0, 1, 2, 3], Spread::Racks, 3)), [50, 50, 67, 67, 67]);
        assert_eq!(percentages(layout(&[0, 0, 0, 0, 1], Spread::Racks, 3)), [50, 50, 50, 50, 100]);
        assert_eq!(percentages(layout(&[0, 0, 0, 1, 1], Spread::Racks, 3)), [60; 5]);
        assert_eq!(percentages(layout(&[0, 1], Spread::Racks, 3)), [100; 2]);
    }

    #[test]
    fn regions_take_priority_over_racks() {
        let racks = [0, 1, 2, 3, 10, 10];
        assert_eq!(percentages(layout(&racks, Spread::Racks, 2)), [33; 6]);
        assert_eq!(percentages(layout(&racks, Spread::Regions, 2)), [25, 25, 25, 25, 50, 50]);
        assert_eq!(percentages(layout(&racks, Spread::Regions, 4)), [75, 75, 75, 75, 50, 50]);
    }

    #[test]
    fn per_region_factor_may_repeat_any_rack() {
        let layout = layout(&[0, 0, 0, 0, 1, 1, 10], Spread::Racks, 4).with_copies_per_region(&[4, 0]);
        assert_eq!(percentages(layout), [67, 67, 67, 67, 67, 67, 0]);
    }

    #[test]
    fn no_target_without_rack_awareness_or_with_one_rack() {
        for layout in [layout(&[0, 0, 0], Spread::Regions, 2), layout(&[0, 1, 10], Spread::Nodes, 2)] {
            assert_eq!(layout.target_ownership(&layout.config.initial_members), None);
        }
    }
}
