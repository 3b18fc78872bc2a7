//! Computes how work and data are distributed over the nodes (Dynamo §6.2).

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::kernel::ids::NodeId;
use crate::protocol::admin::Admin;
use crate::protocol::stats::Stats;
use crate::ring;

use super::Lazy;
use super::metrics::LoadKind;
use super::window::WindowTotals;
use crate::cluster::config::{Action, RunConfig};
use crate::cluster::outcome::RunOutcome;

fn capacity_of(capacity: &[f64], node: usize) -> f64 {
    capacity.get(node).copied().unwrap_or(1.0)
}

/// Returns requests served (optionally per unit of capacity) or operations coordinated.
fn work(kind: LoadKind, stats: &Stats, capacity: f64) -> f64 {
    match kind {
        LoadKind::Load => stats.load() as f64,
        LoadKind::LoadPerCapacity if capacity > 0.0 => stats.load() as f64 / capacity,
        LoadKind::LoadPerCapacity => 0.0,
        _ => (stats.gets_coordinated + stats.puts_coordinated) as f64,
    }
}

/// Each node's share of the ring, independent of client load.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct RingOwnership {
    /// The exact fraction of the key space that each node replicates; 0 for nodes without data.
    pub replica_fractions: Vec<f64>,
    /// The exact fraction for which each node is primary.
    pub primary_fractions: Vec<f64>,
    /// Whether each node stores data.
    pub stores_data: Vec<bool>,
    /// The number of ranges with too few failure domains.
    pub spread_violations: u64,
    pub range_count: u64,
}

impl RingOwnership {
    /// Fills in only `stores_data`, which is cheap.
    pub(crate) fn from_initial_members(config: &RunConfig) -> RingOwnership {
        let mut stores_data = vec![false; config.node_names.len()];
        for node in config.ring.initial_members.iter().map(|node| node.index()) {
            stores_data[node] = capacity_of(&config.node.capacity, node) > 0.0;
        }
        RingOwnership { stores_data, ..RingOwnership::default() }
    }

    /// Computes ownership after the membership `changes`. Pass the resulting ring as `prebuilt` to avoid rebuilding it.
    /// Also returns the fewest racks and regions that hold the replicas of a range.
    fn after_changes(
        config: &ring::Config,
        (per_region, custom): (&[u32], Option<ring::CustomPlacement>),
        changes: &[Admin],
        prebuilt: Option<&ring::Ring>,
    ) -> (RingOwnership, [u32; 3]) {
        if config.nodes.is_empty() || (config.initial_members.is_empty() && changes.is_empty()) {
            return Default::default();
        }
        let layout = ring::Layout::new(config.clone()).with_copies_per_region(per_region).with_custom_placement(custom);
        let changes = changes.iter().map(|command| command.change());
        let built = if prebuilt.is_none() { layout.ring_after(changes) } else { None };
        let Some(ring) = prebuilt.or(built.as_deref()) else { return Default::default() };
        let nodes = config.nodes.len();
        let mut ownership = RingOwnership {
            replica_fractions: vec![0.0; nodes],
            primary_fractions: vec![0.0; nodes],
            stores_data: vec![false; nodes],
            ..RingOwnership::default()
        };
        let replica_share = ring::shares_any(&layout, ring, config.replicas);
        let primary_share = ring::shares_primary(&layout, ring);
        for ((node, replica_share), primary_share) in ring.holders().iter().zip(replica_share).zip(primary_share) {
            ownership.replica_fractions[node.index()] = replica_share;
            ownership.primary_fractions[node.index()] = primary_share;
            ownership.stores_data[node.index()] = true;
        }
        ownership.spread_violations = u64::from(ring::spread_violations(&layout, ring, config.replicas));
        ownership.range_count = ring.range_ends().len() as u64;
        (ownership, ring::min_domains(&layout, ring, config.replicas))
    }
}

/// Returns one kind of load for each participating node.
pub(crate) fn node_loads(
    kind: LoadKind,
    stats: &[Stats],
    capacity: &[f64],
    stored: &[u64],
    ownership: &RingOwnership,
) -> Vec<(NodeId, f64)> {
    let stores_data = |node: usize| ownership.stores_data.get(node).copied().unwrap_or(false);
    let value = |node: usize| match kind {
        LoadKind::Stored => stored.get(node).map_or(0.0, |keys| *keys as f64),
        LoadKind::Ring => ownership.replica_fractions.get(node).copied().unwrap_or(0.0),
        LoadKind::Primary => ownership.primary_fractions.get(node).copied().unwrap_or(0.0),
        kind => stats.get(node).map_or(0.0, |stats| work(kind, stats, capacity_of(capacity, node))),
    };
    let count = stats.len().max(stored.len()).max(ownership.stores_data.len());
    let loads = (0..count).map(|node| (node, value(node)));
    // Nodes without data count only if they have a load.
    loads
        .filter(|(node, load)| stores_data(*node) || *load > 0.0)
        .map(|(node, load)| (NodeId(node as u32), load))
        .collect()
}

/// Per-node loads sorted by node ID, and their total.
pub(super) type NodeLoads = (Vec<(NodeId, f64)>, f64);

/// [`MemberLoads`], computed on first use: doing so rebuilds every ring of the run, and `check` never needs it.
#[derive(Clone, Debug)]
pub(super) struct LazyMemberLoads {
    ring: ring::Config,
    per_region: Vec<u32>,
    placement: Option<ring::CustomPlacement>,
    capacity: Vec<f64>,
    /// The recorder's saved ring, if it never changed during the run.
    constant_ring: Option<ring::Ring>,
    members: Lazy<MemberLoads>,
}

impl LazyMemberLoads {
    pub(super) fn new(config: &RunConfig, end: &RunOutcome, last_ring: Option<ring::Ring>) -> LazyMemberLoads {
        let may_change =
            config.steps.iter().any(|step| matches!(step.action, Action::Admin { .. } | Action::Replicate { .. }));
        let (n, per_region) =
            end.copies.as_ref().map_or((config.node.n, &config.node.per_region), |(n, counts)| (*n, counts));
        LazyMemberLoads {
            ring: ring::Config { replicas: n.into(), ..config.ring.clone() },
            per_region: per_region.to_vec(),
            placement: config.placement.clone(),
            capacity: config.node.capacity.clone(),
            constant_ring: if may_change { None } else { last_ring },
            members: Lazy::new(),
        }
    }

    pub(super) fn get_or_init(&self, end: &RunOutcome) -> &MemberLoads {
        self.members.get_or_init(|| {
            let rules = (&self.per_region[..], self.placement.clone());
            let (ownership, min_domains) =
                RingOwnership::after_changes(&self.ring, rules, &end.changes, self.constant_ring.as_ref());
            MemberLoads::new(ownership, min_domains, self.capacity.clone(), end)
        })
    }
}

/// The nodes that share work and data.
#[derive(Clone, Debug)]
pub(super) struct MemberLoads {
    pub final_ownership: RingOwnership,
    /// The fewest nodes, racks and regions that hold the replicas of a range at the end.
    pub min_domains: [u32; 3],
    stable_ownership: RingOwnership,
    stored: Vec<u64>,
    capacity: Vec<f64>,
}

impl MemberLoads {
    fn new(final_ownership: RingOwnership, min_domains: [u32; 3], capacity: Vec<f64>, end: &RunOutcome) -> MemberLoads {
        // Nodes that join or leave are excluded from windows in which they served nothing.
        let mut stable_ownership = final_ownership.clone();
        let changed = end.changes.iter().flat_map(|command| command.change().nodes());
        for node in changed {
            if let Some(stores_data) = stable_ownership.stores_data.get_mut(node.index()) {
                *stores_data = false;
            }
        }
        // Data left on a former member's disk no longer belongs to the cluster.
        let mut stored = end.stored_keys.clone();
        let removed = end.changes.iter().filter_map(|command| command.change().removed_node());
        for node in removed.filter(|node| final_ownership.stores_data.get(node.index()) != Some(&true)) {
            stored[node.index()] = 0;
        }
        MemberLoads { final_ownership, min_domains, stable_ownership, stored, capacity }
    }

    /// Returns a window's loads, indexed by kind.
    pub(super) fn loads(&self, window: &WindowTotals) -> Vec<NodeLoads> {
        let loads_for = |kind: &LoadKind| {
            let is_data_load = matches!(kind, LoadKind::Stored | LoadKind::Ring | LoadKind::Primary);
            let ownership = if is_data_load { &self.final_ownership } else { &self.stable_ownership };
            let loads = node_loads(*kind, &window.nodes, &self.capacity, &self.stored, ownership);
            let total = loads.iter().map(|(_, load)| load).sum();
            (loads, total)
        };
        LoadKind::ALL.iter().map(loads_for).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_routers_and_spares_are_excluded() {
        let stats = [
            Stats { reads: 10, gets_coordinated: 4, ..Stats::default() },
            Stats { reads: 20, ..Stats::default() },
            Stats { forwarded: 9, ..Stats::default() },
            Stats::default(),
        ];
        let capacity = [1.0, 2.0, 0.0, 1.0];
        let ownership = RingOwnership { stores_data: vec![true, true, false, false], ..RingOwnership::default() };
        let loads = |kind| node_loads(kind, &stats, &capacity, &[], &ownership);
        assert_eq!(loads(LoadKind::LoadPerCapacity), [(NodeId(0), 10.0), (NodeId(1), 10.0)]);
        assert_eq!(loads(LoadKind::Coordinator), [(NodeId(0), 4.0), (NodeId(1), 0.0)]);
    }
}
