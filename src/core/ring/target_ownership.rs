//! The fraction of the keys that each node should store where replicas are spread over racks and regions.
//!
//! Weight alone does not decide it. With three racks and three replicas each rack stores every key once, however many
//! nodes it has. So the copies of a key are divided among the regions, then among a region's racks, and then among a
//! rack's nodes: each time by weight, as far as the rules of `failure_domains` and `regional` leave a choice.

use std::collections::BTreeMap;

use crate::kernel::ids::NodeId;

use super::failure_domains::DomainUsage;
use super::layout::{Layout, NodeSpec, Spread};

/// A region, rack or node that competes with its peers for the copies of a key.
struct Domain<Turn> {
    weight: f64,
    /// One entry for each copy that it can store. Lower turns are served first, and the walk decides among equal ones.
    turns: Vec<Turn>,
}

impl Layout {
    /// For each node id, the fair fraction of the keys. Returns `None` unless replicas are spread over several racks.
    pub(super) fn target_ownership(&self, members: &[NodeId]) -> Option<Vec<f64>> {
        if !self.config.spread.minds_racks() {
            return None;
        }
        let holders: Vec<NodeId> = members.iter().copied().filter(|&member| self.holds_data(member)).collect();
        if self.group_by(&holders, |node| node.rack).len() < 2 {
            return None;
        }

        let minds_regions = self.config.spread == Spread::Regions || !self.per_region().is_empty();
        let regions = if minds_regions { self.group_by(&holders, |node| node.region) } else { vec![holders] };
        let mut fair = vec![0.0; self.config.nodes.len()];
        for (region, region_copies) in regions.iter().zip(self.copies_of_regions(&regions)) {
            let racks = self.group_by(region, |node| node.rack);
            let rack_domains: Vec<_> = racks.iter().map(|rack| self.rack_domain(rack)).collect();
            for (rack, rack_copies) in racks.iter().zip(divide(region_copies, &rack_domains)) {
                let node_domains: Vec<_> = rack.iter().map(|&node| self.domain(&[node], vec![0])).collect();
                for (node, copies) in rack.iter().zip(divide(rack_copies, &node_domains)) {
                    fair[node.index()] = copies;
                }
            }
        }
        Some(fair)
    }

    fn copies_of_regions(&self, regions: &[Vec<NodeId>]) -> Vec<f64> {
        if self.per_region().is_empty() {
            let domains: Vec<_> = regions.iter().map(|region| self.region_domain(region)).collect();
            return divide(f64::from(self.config.replicas), &domains);
        }
        let mut copies = Vec::new();
        for nodes in regions {
            let region = self.config.nodes[nodes[0].index()].region;
            let configured = self.per_region().get(region as usize).copied().unwrap_or(0);
            copies.push(f64::from(configured));
        }
        copies
    }

    fn region_domain(&self, region: &[NodeId]) -> Domain<DomainUsage> {
        let racks = self.group_by(region, |node| node.rack);
        let mut rack_turns: Vec<u32> = racks.iter().flat_map(|rack| self.rack_domain(rack).turns).collect();
        rack_turns.sort_unstable();
        let turns = rack_turns.into_iter().zip(0..).map(|(in_rack, in_region)| (in_region > 0, in_rack, in_region));
        self.domain(region, turns.collect())
    }

    fn rack_domain(&self, rack: &[NodeId]) -> Domain<u32> {
        // Cassandra's rule asks only whether a rack has a replica, not how many.
        let last_turn = if self.per_region().is_empty() { u32::MAX } else { 1 };
        let turns = (0..rack.len() as u32).map(|turn| turn.min(last_turn));
        self.domain(rack, turns.collect())
    }

    fn domain<Turn>(&self, nodes: &[NodeId], turns: Vec<Turn>) -> Domain<Turn> {
        let weight = nodes.iter().map(|&node| self.weight(node)).sum();
        Domain { weight, turns }
    }

    fn group_by(&self, nodes: &[NodeId], place: fn(&NodeSpec) -> u32) -> Vec<Vec<NodeId>> {
        let mut groups: BTreeMap<u32, Vec<NodeId>> = BTreeMap::new();
        for &node in nodes {
            let spec = &self.config.nodes[node.index()];
            groups.entry(place(spec)).or_default().push(node);
        }
        groups.into_values().collect()
    }
}

/// A domain's weight, and the least and the most copies of a key that the order of turns lets it have.
struct Quota {
    weight: f64,
    least: f64,
    most: f64,
}

impl Quota {
    fn copies(&self, copies_per_weight: f64) -> f64 {
        (self.weight * copies_per_weight).clamp(self.least, self.most)
    }
}

/// Divides a mean number of copies among domains, as nearly by weight as their turns allow.
fn divide<Turn: Ord>(copies: f64, domains: &[Domain<Turn>]) -> Vec<f64> {
    let mut served: Vec<&Turn> = domains.iter().flat_map(|domain| &domain.turns).collect();
    served.sort_unstable();
    served.truncate(copies.ceil() as usize);
    let Some(&last_served) = served.last() else { return vec![0.0; domains.len()] };

    let mut quotas = Vec::new();
    for domain in domains {
        let least = domain.turns.iter().filter(|&turn| turn < last_served).count() as f64;
        let most = domain.turns.iter().filter(|&turn| turn <= last_served).count() as f64;
        quotas.push(Quota { weight: domain.weight, least, most });
    }

    // The total grows with the copies per weight, so bisection finds the rate at which all copies are placed.
    let mut low = 0.0;
    let mut high = quotas.iter().map(|quota| quota.most / quota.weight).fold(0.0, f64::max);
    for _ in 0..f64::MANTISSA_DIGITS {
        let middle = (low + high) / 2.0;
        let total: f64 = quotas.iter().map(|quota| quota.copies(middle)).sum();
        if total < copies {
            low = middle;
        } else {
            high = middle;
        }
    }
    quotas.iter().map(|quota| quota.copies(high)).collect()
}

#[cfg(test)]
mod tests {
    use super::super::layout::tests::config;
    use super::super::layout::{Config, RingKind};
    use super::*;

    /// Equal nodes in these racks. The tens of a rack's number are its region.
    fn layout(racks: &[u32], spread: Spread, replicas: u32) -> Layout {
        let nodes = racks.iter().map(|&rack| NodeSpec { capacity: 1.0, rack, region: rack / 10 }).collect();
        Layout::new(Config { nodes, spread, replicas, ..config(racks.len() as u32, RingKind::Modulo) })
    }

    fn percentages(layout: Layout) -> Vec<u32> {
        let fair = layout.target_ownership(&layout.config.initial_members).expect("there are several racks");
        fair.iter().map(|share| (100.0 * share).round() as u32).collect()
    }

    #[test]
    fn no_rack_has_a_second_copy_before_each_has_one() {
        assert_eq!(percentages(layout(&[0, 0, 1, 2], Spread::Racks, 3)), [50, 50, 100, 100]);
        assert_eq!(percentages(layout(&[0, 0, 1, 2, 3], Spread::Racks, 3)), [50, 50, 67, 67, 67]);
        assert_eq!(percentages(layout(&[0, 0, 0, 0, 1], Spread::Racks, 3)), [50, 50, 50, 50, 100]);
        assert_eq!(percentages(layout(&[0, 0, 0, 1, 1], Spread::Racks, 3)), [60; 5]);
        assert_eq!(percentages(layout(&[0, 1], Spread::Racks, 3)), [100; 2]);
    }

    #[test]
    fn regions_are_served_before_racks() {
        let racks = [0, 1, 2, 3, 10, 10];
        assert_eq!(percentages(layout(&racks, Spread::Racks, 2)), [33; 6]);
        assert_eq!(percentages(layout(&racks, Spread::Regions, 2)), [25, 25, 25, 25, 50, 50]);
        assert_eq!(percentages(layout(&racks, Spread::Regions, 4)), [75, 75, 75, 75, 50, 50]);
    }

    #[test]
    fn a_region_with_its_own_factor_repeats_any_rack() {
        let layout = layout(&[0, 0, 0, 0, 1, 1, 10], Spread::Racks, 4).with_copies_per_region(&[4, 0]);
        assert_eq!(percentages(layout), [67, 67, 67, 67, 67, 67, 0]);
    }

    #[test]
    fn one_rack_or_no_spread_leaves_shares_to_the_weights() {
        for layout in [layout(&[0, 0, 0], Spread::Regions, 2), layout(&[0, 1, 10], Spread::Nodes, 2)] {
            assert_eq!(layout.target_ownership(&layout.config.initial_members), None);
        }
    }
}
