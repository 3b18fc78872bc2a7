//! The distribution of work and data over the nodes (Dynamo §6.2).

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::ids::NodeId;
use crate::protocol::admin::Admin;
use crate::protocol::stats::Stats;
use crate::ring;

use super::Lazy;
use super::metrics::LoadKind;
use super::window::WindowTotals;
use crate::cluster::config::{Action, RunConfig};
use crate::cluster::outcome::RunEnd;

fn capacity_of(capacity: &[f64], node: usize) -> f64 {
    capacity.get(node).copied().unwrap_or(1.0)
}

/// Served requests, the same by capacity, or coordinated operations.
fn work(kind: LoadKind, stats: &Stats, capacity: f64) -> f64 {
    match kind {
        LoadKind::Load => stats.load() as f64,
        LoadKind::LoadPerCapacity if capacity > 0.0 => stats.load() as f64 / capacity,
        LoadKind::LoadPerCapacity => 0.0,
        _ => (stats.gets_coordinated + stats.puts_coordinated) as f64,
    }
}

/// Loads that do not depend on clients.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct RingOwnership {
    /// Exact share of the key space as any of N, of each node that holds data; 0 for the others.
    pub replica_fractions: Vec<f64>,
    /// Exact share as the first.
    pub primary_fractions: Vec<f64>,
    /// Whether a node holds data.
    pub stores_data: Vec<bool>,
    /// The number of ranges with too few failure domains.
    pub spread_violations: u64,
    pub range_count: u64,
}

impl RingOwnership {
    /// Only says who holds data, which is quick.
    pub fn from_initial_members(config: &RunConfig) -> RingOwnership {
        let mut holds = vec![false; config.node_names.len()];
        for node in config.ring.initial_members.iter().map(|node| node.index()) {
            holds[node] = capacity_of(&config.node.capacity, node) > 0.0;
        }
        RingOwnership { stores_data: holds, ..RingOwnership::default() }
    }

    /// Of the ring after these changes of the membership. `known` is that ring, if it need not be built again.
    pub fn after_changes(
        config: &ring::Config,
        per_region: &[u32],
        changes: &[Admin],
        known: Option<&ring::Ring>,
    ) -> RingOwnership {
        if config.nodes.is_empty() || (config.initial_members.is_empty() && changes.is_empty()) {
            return RingOwnership::default();
        }
        let layout = ring::Layout::new(config.clone()).with_copies_per_region(per_region);
        let changes = changes.iter().map(|command| command.change());
        let built = if known.is_none() { layout.ring_after(changes) } else { None };
        let Some(ring) = known.or(built.as_deref()) else {
            return RingOwnership::default();
        };
        let nodes = config.nodes.len();
        let mut holdings = RingOwnership {
            replica_fractions: vec![0.0; nodes],
            primary_fractions: vec![0.0; nodes],
            stores_data: vec![false; nodes],
            ..RingOwnership::default()
        };
        let any = ring::shares_any(&layout, ring, config.replicas);
        let first = ring::shares_primary(&layout, ring);
        for ((node, any), first) in ring.holders().iter().zip(any).zip(first) {
            holdings.replica_fractions[node.index()] = any;
            holdings.primary_fractions[node.index()] = first;
            holdings.stores_data[node.index()] = true;
        }
        holdings.spread_violations = u64::from(ring::spread_violations(&layout, ring, config.replicas));
        holdings.range_count = ring.range_ends().len() as u64;
        holdings
    }
}

/// The loads of one kind over all nodes, and which of them share it.
pub fn node_loads(
    kind: LoadKind,
    stats: &[Stats],
    capacity: &[f64],
    stored: &[u64],
    holdings: &RingOwnership,
) -> Vec<(NodeId, f64)> {
    let holds = |node: usize| holdings.stores_data.get(node).copied().unwrap_or(false);
    let value = |node: usize| match kind {
        LoadKind::Stored => stored.get(node).map_or(0.0, |keys| *keys as f64),
        LoadKind::Ring => holdings.replica_fractions.get(node).copied().unwrap_or(0.0),
        LoadKind::Primary => holdings.primary_fractions.get(node).copied().unwrap_or(0.0),
        kind => stats.get(node).map_or(0.0, |stats| work(kind, stats, capacity_of(capacity, node))),
    };
    let count = stats.len().max(stored.len()).max(holdings.stores_data.len());
    let loads = (0..count).map(|node| (node, value(node)));
    // Nodes without data count only if they have a load.
    loads.filter(|(node, load)| holds(*node) || *load > 0.0).map(|(node, load)| (NodeId(node as u32), load)).collect()
}

/// The load of each node, in the order of their numbers, and their total.
pub(super) type NodeLoads = (Vec<(NodeId, f64)>, f64);

/// The nodes among which work and data are shared, worked out when a metric first needs them: that builds every ring of
/// the run again, and a check asks for no such metric.
#[derive(Clone, Debug)]
pub(super) struct LazyMemberLoads {
    ring: ring::Config,
    per_region: Vec<u32>,
    capacity: Vec<f64>,
    /// The ring of a run in which it never changed, if the recorder has kept it.
    constant_ring: Option<ring::Ring>,
    members: Lazy<MemberLoads>,
}

impl LazyMemberLoads {
    pub fn new(config: &RunConfig, end: &RunEnd, last_ring: Option<ring::Ring>) -> LazyMemberLoads {
        let may_change =
            config.steps.iter().any(|step| matches!(step.action, Action::Admin { .. } | Action::Replicate { .. }));
        let (n, per_region) = end.copies.as_ref().map_or((config.node.n, &config.node.per_region), |(n, of)| (*n, of));
        LazyMemberLoads {
            ring: ring::Config { replicas: n.into(), ..config.ring.clone() },
            per_region: per_region.to_vec(),
            capacity: config.node.capacity.clone(),
            constant_ring: if may_change { None } else { last_ring },
            members: Lazy::new(),
        }
    }

    pub fn get_or_init(&self, end: &RunEnd) -> &MemberLoads {
        let at_the_end =
            || RingOwnership::after_changes(&self.ring, &self.per_region, &end.changes, self.constant_ring.as_ref());
        self.members.get_or_init(|| MemberLoads::new(at_the_end(), self.capacity.clone(), end))
    }
}

/// The nodes among which work and data are shared.
#[derive(Clone, Debug)]
pub(super) struct MemberLoads {
    pub final_ownership: RingOwnership,
    throughout: RingOwnership,
    stored: Vec<u64>,
    capacity: Vec<f64>,
}

impl MemberLoads {
    fn new(at_the_end: RingOwnership, capacity: Vec<f64>, end: &RunEnd) -> MemberLoads {
        // A node that joins or leaves has no share in the work of a window in which it served nothing.
        let mut throughout = at_the_end.clone();
        let changed = end.changes.iter().flat_map(|command| command.change().nodes());
        for node in changed {
            if let Some(holds) = throughout.stores_data.get_mut(node.index()) {
                *holds = false;
            }
        }
        // What remains on the disk of a former member is no longer data of the cluster.
        let mut stored = end.stored_keys.clone();
        let removed = end.changes.iter().filter_map(|command| command.change().removed_node());
        for node in removed.filter(|node| at_the_end.stores_data.get(node.index()) != Some(&true)) {
            stored[node.index()] = 0;
        }
        MemberLoads { final_ownership: at_the_end, throughout, stored, capacity }
    }

    /// The loads in a window, by kind.
    pub fn loads(&self, window: &WindowTotals) -> Vec<NodeLoads> {
        let of = |kind: &LoadKind| {
            let is_of_data = matches!(kind, LoadKind::Stored | LoadKind::Ring | LoadKind::Primary);
            let holdings = if is_of_data { &self.final_ownership } else { &self.throughout };
            let loads = node_loads(*kind, &window.nodes, &self.capacity, &self.stored, holdings);
            let total = loads.iter().map(|(_, load)| load).sum();
            (loads, total)
        };
        LoadKind::ALL.iter().map(of).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn routers_and_spares_do_not_count_unless_they_work() {
        let stats = [
            Stats { reads: 10, gets_coordinated: 4, ..Stats::default() },
            Stats { reads: 20, ..Stats::default() },
            Stats { forwarded: 9, ..Stats::default() },
            Stats::default(),
        ];
        let capacity = [1.0, 2.0, 0.0, 1.0];
        let holdings = RingOwnership { stores_data: vec![true, true, false, false], ..RingOwnership::default() };
        let loads = |kind| node_loads(kind, &stats, &capacity, &[], &holdings);
        assert_eq!(loads(LoadKind::LoadPerCapacity), [(NodeId(0), 10.0), (NodeId(1), 10.0)]);
        assert_eq!(loads(LoadKind::Coordinator), [(NodeId(0), 4.0), (NodeId(1), 0.0)]);
    }
}
