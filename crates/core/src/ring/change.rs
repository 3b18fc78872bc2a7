//! Computes the ring that results from a join, leave or replacement (Dynamo §4.8.1, §4.9, §6.2).
//!
//! On a token ring, a membership change only determines whose tokens are used. With equal partitions, a joining node
//! steals its fair share from the most loaded nodes, and a leaving node returns its partitions to the least loaded. So
//! each node stays within one partition of its fair share. The new ring is a pure function of the layout, the old ring
//! and the node.
//!
//! With rack-aware placement, a node's load also depends on which partitions it owns. `target_ownership` computes each
//! node's target, and `rebalancer` brings the node's load close to it.

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::rng::{Purpose, Stream};

use super::Ring;
use super::claim;
use super::layout::{Assignment, Layout, RingKind};
use super::reassignment::ReassignmentPlanner;
use super::rebalancer::{Change, Rebalancer};

/// RNG stream ids for the initial assignment and for reassignments. They lie above all node ids, which identify the
/// token streams.
const INITIAL_ASSIGNMENT_STREAM: u64 = 1 << 33;
const REASSIGNMENT_STREAM: u64 = 1 << 32;
/// How many candidates are compared for each partition that moves.
const CANDIDATES: usize = 32;

impl Layout {
    /// Returns the ring after `node` joins.
    ///
    /// # Panics
    /// If the node is already a member.
    pub fn after_join(&self, ring: &Ring, node: NodeId) -> Ring {
        assert!(!ring.is_member(node), "joining node is already a member");
        let mut members = ring.members.clone();
        members.push(node);
        members.sort_unstable();
        if let Some(custom) = &self.custom {
            return custom.ring(self, members, Some(ring));
        }
        let owners = if let Some(nodes) = self.claimants(&members) {
            claim::rebalance(&nodes, ring.owners.clone())
        } else if self.has_partitions() && self.holds_data(node) {
            self.steal_partitions(ring, &members, node)
        } else {
            ring.owners.clone()
        };
        self.build_ring(members, ring.token_source.clone(), owners)
    }

    /// Returns the ring after `node` leaves.
    ///
    /// # Panics
    /// If the node is not a member, or is the last member that stores data.
    pub fn after_leave(&self, ring: &Ring, node: NodeId) -> Ring {
        assert!(ring.is_member(node), "leaving node is not a member");
        let mut members = ring.members.clone();
        members.retain(|&member| member != node);
        if let Some(custom) = &self.custom {
            return custom.ring(self, members, Some(ring));
        }
        let owners = if let Some(nodes) = self.claimants(&members) {
            let mut stream = Stream::new(self.config.seed, Purpose::Placement, REASSIGNMENT_STREAM | u64::from(node.0));
            claim::reassign_after_leave(&nodes, ring.owners.clone(), &mut stream)
        } else if self.has_partitions() {
            self.return_partitions(ring, &members, node)
        } else {
            ring.owners.clone()
        };
        self.build_ring(members, ring.token_source.clone(), owners)
    }

    /// Returns the ring after `new` takes over exactly the tokens or partitions of `old`. If only one of the two stores
    /// data, this is a plain join and leave.
    ///
    /// # Panics
    /// If `old` is not a member or `new` already is.
    pub fn after_replace(&self, ring: &Ring, old: NodeId, new: NodeId) -> Ring {
        assert!(ring.is_member(old) && !ring.is_member(new), "a new node replaces a member");
        if self.holds_data(old) != self.holds_data(new) {
            return self.after_leave(&self.after_join(ring, new), old);
        } else if self.custom.is_some() {
            return ring.with_substitute(old, new);
        }
        let substitute =
            |list: &[NodeId]| list.iter().map(|&node| if node == old { new } else { node }).collect::<Vec<_>>();
        let mut members = substitute(&ring.members);
        members.sort_unstable();
        let mut token_source = ring.token_source.clone();
        if mutant::is(Mutant::REPLACEMENT_IGNORES_RACKS) {
            token_source.swap(old.index(), new.index());
            let mut after = self.build_ring(members, token_source, substitute(&ring.owners));
            after.preference_lists = substitute(&ring.preference_lists);
            return after;
        }
        // The tokens are swapped, not copied, so that `old` has unused tokens if it joins again.
        token_source.swap(old.index(), new.index());
        self.build_ring(members, token_source, substitute(&ring.owners))
    }

    /// Returns the members that store data, if Riak's claim algorithm assigns their partitions. Returns `None` if
    /// another assignment is configured or their weights differ.
    fn claimants(&self, members: &[NodeId]) -> Option<Vec<NodeId>> {
        let RingKind::EqualPartitions { assignment: Assignment::Claimed, .. } = self.config.kind else { return None };
        let nodes: Vec<NodeId> = members.iter().copied().filter(|&member| self.holds_data(member)).collect();
        nodes.windows(2).all(|pair| self.weight(pair[0]) == self.weight(pair[1])).then_some(nodes)
    }

    fn has_partitions(&self) -> bool {
        matches!(self.config.kind, RingKind::EqualPartitions { .. } | RingKind::Owners(_))
    }

    fn steal_partitions(&self, ring: &Ring, members: &[NodeId], node: NodeId) -> Vec<NodeId> {
        let mut stream = Stream::new(self.config.seed, Purpose::Placement, REASSIGNMENT_STREAM | u64::from(node.0));
        let fair = self.fair_shares(members, ring.owners.len());
        let mut owned = partitions_by_node(&ring.owners, fair.len());
        let sources = choose_sources(members, node, &owned, &fair, &mut stream);
        for list in &mut owned {
            stream.shuffle(list);
        }

        let Some(target_ownership) = self.target_ownership(members) else {
            let target_lists = f64::from(self.config.replicas) * fair[node.index()];
            return self.take_partitions(ring, node, &sources, owned, target_lists);
        };
        let target_lists = target_ownership[node.index()] * ring.owners.len() as f64;
        let owners = self.take_partitions(ring, node, &sources, owned, target_lists);
        Rebalancer::new(self, ring, Change::Join(node), owners, &target_ownership).run(&mut stream)
    }

    /// Gives the joining `node` one partition for each entry of `sources`. Prefers partitions that cause no transfers
    /// between existing members and bring the node closest to being a replica in `target_lists` preference lists.
    fn take_partitions(
        &self,
        ring: &Ring,
        node: NodeId,
        sources: &[NodeId],
        mut owned: Vec<Vec<u32>>,
        target_lists: f64,
    ) -> Vec<NodeId> {
        let lists_per_partition = target_lists / sources.len().max(1) as f64;
        let mut planner = ReassignmentPlanner::new(self, ring, None);
        let mut lists_gained = 0.0;
        for (i, source) in sources.iter().enumerate() {
            let target_so_far = (i + 1) as f64 * lists_per_partition;
            let candidates = &mut owned[source.index()];
            let mut rank = |&index: &usize| {
                let effect = planner.evaluate(candidates[index], node);
                (effect.extra_replicas, (lists_gained + effect.partitions_gained - target_so_far).abs())
            };
            let ranked = (0..candidates.len().min(CANDIDATES)).map(|index| (rank(&index), index));
            let (_, best) = ranked
                .min_by(|(a, _), (b, _)| a.0.cmp(&b.0).then(a.1.total_cmp(&b.1)))
                .expect("a source has a partition left");
            let partition = candidates.swap_remove(best);
            lists_gained += planner.evaluate(partition, node).partitions_gained;
            planner.assign(partition, node);
        }
        planner.into_owners()
    }

    fn return_partitions(&self, ring: &Ring, members: &[NodeId], node: NodeId) -> Vec<NodeId> {
        let mut stream = Stream::new(self.config.seed, Purpose::Placement, REASSIGNMENT_STREAM | u64::from(node.0));
        let fair = self.fair_shares(members, ring.owners.len());
        let owned = partitions_by_node(&ring.owners, fair.len());
        let mut new_owners = self.choose_new_owners(members, node, &owned, &fair, &mut stream);
        stream.shuffle(&mut new_owners);

        let owners = self.assign_new_owners(ring, node, &owned[node.index()], new_owners);
        let Some(target_ownership) = self.target_ownership(members) else { return owners };
        Rebalancer::new(self, ring, Change::Leave(node), owners, &target_ownership).run(&mut stream)
    }

    /// Chooses a new owner for each partition of the leaving `node`, always a member furthest below its fair share.
    fn choose_new_owners(
        &self,
        members: &[NodeId],
        node: NodeId,
        owned: &[Vec<u32>],
        fair: &[f64],
        stream: &mut Stream,
    ) -> Vec<NodeId> {
        let mut counts: Vec<u32> = owned.iter().map(|list| list.len() as u32).collect();
        let mut new_owners = Vec::new();
        for _ in &owned[node.index()] {
            // Nodes without a partition come first. They joined when there were too few partitions for all.
            let excess = |n: NodeId| match counts[n.index()] {
                0 => f64::NEG_INFINITY,
                count if mutant::is(Mutant::PARTITIONS_IGNORE_CAPACITY) => f64::from(count),
                count => f64::from(count) - fair[n.index()],
            };
            let others = || members.iter().copied().filter(|&n| self.holds_data(n));
            let min_excess = others().map(excess).min_by(f64::total_cmp).expect("a member that holds data remains");
            let new_owner = choose_random(stream, others().filter(|&n| excess(n) == min_excess));
            counts[new_owner.index()] += 1;
            new_owners.push(new_owner);
        }
        new_owners
    }

    /// Matches the leaving node's partitions to new owners. Where possible, avoids transfers beyond those that restore
    /// its replicas.
    fn assign_new_owners(
        &self,
        ring: &Ring,
        node: NodeId,
        partitions: &[u32],
        mut new_owners: Vec<NodeId>,
    ) -> Vec<NodeId> {
        let mut planner = ReassignmentPlanner::new(self, ring, Some(node));
        for &partition in partitions {
            let mut rank = |index: usize| planner.evaluate(partition, new_owners[index]).extra_replicas;
            let best = (0..new_owners.len().min(CANDIDATES))
                .min_by_key(|&index| rank(index))
                .expect("as many new owners as partitions");
            planner.assign(partition, new_owners.swap_remove(best));
        }
        // The last partitions had few new owners to choose from, so swap owners wherever that saves transfers.
        for &partition in partitions {
            for &other in partitions {
                let extra_replicas = planner.extra_replicas_at(partition);
                if extra_replicas == 0 {
                    break;
                }
                let combined_extra = extra_replicas + planner.extra_replicas_at(other);
                planner.swap(partition, other);
                if planner.extra_replicas_at(partition) + planner.extra_replicas_at(other) >= combined_extra {
                    planner.swap(partition, other);
                }
            }
        }
        planner.into_owners()
    }

    /// Returns each node's fair number of partitions by weight, unrounded.
    fn fair_shares(&self, members: &[NodeId], partitions: usize) -> Vec<f64> {
        let total: f64 = members.iter().map(|&member| self.weight(member)).sum();
        let mut fair = vec![0.0; self.config.nodes.len()];
        for &member in members {
            fair[member.index()] = partitions as f64 * self.weight(member) / total;
        }
        fair
    }
}

/// Chooses a donor for each partition that the joining `node` takes, always a member furthest above its fair share.
fn choose_sources(
    members: &[NodeId],
    node: NodeId,
    owned: &[Vec<u32>],
    fair: &[f64],
    stream: &mut Stream,
) -> Vec<NodeId> {
    let mut remaining: Vec<u32> = owned.iter().map(|list| list.len() as u32).collect();
    let mut sources = Vec::new();
    loop {
        let excess = |n: NodeId| f64::from(remaining[n.index()]) - fair[n.index()];
        // No node gives up its last partition, and a joining node receives one if possible.
        let others = || members.iter().copied().filter(|&n| n != node && remaining[n.index()] > 1);
        let Some(max_excess) = others().map(excess).max_by(f64::total_cmp) else { break };
        let stolen = sources.len() as f64;
        let wanted = fair[node.index()].max(1.0);
        if stolen + 1.0 > wanted && (max_excess < 1.0 || stolen >= wanted) {
            break;
        }
        let source = choose_random(stream, others().filter(|&n| excess(n) == max_excess));
        remaining[source.index()] -= 1;
        sources.push(source);
    }
    sources
}

fn choose_random(stream: &mut Stream, nodes: impl Iterator<Item = NodeId>) -> NodeId {
    let nodes: Vec<NodeId> = nodes.collect();
    nodes[stream.below(nodes.len() as u64) as usize]
}

/// Chooses the initial owner of each partition. Each node gets its fair share, rounded so that the shares add up, and
/// at least one partition if there are enough.
pub(super) fn assign_initial_owners(layout: &Layout, members: &[NodeId], assignment: Assignment) -> Vec<NodeId> {
    let partitions = layout.segments();
    if let Some(nodes) = layout.claimants(members) {
        return claim::initial_owners(&nodes, partitions as usize);
    }
    let counts = partition_counts(layout, members);
    // The j-th of a node's c partitions belongs at (j + 1/2)/c of the circle, so nodes with equal counts take turns.
    let mut ideal_positions: Vec<(u64, u64, NodeId)> = Vec::new();
    for &member in members {
        let count = u64::from(counts[member.index()]);
        ideal_positions.extend((0..count).map(|j| (2 * j + 1, count, member)));
    }
    ideal_positions.sort_by(|a, b| (a.0 * b.1).cmp(&(b.0 * a.1)).then(a.2.cmp(&b.2)));
    let mut owners: Vec<NodeId> = ideal_positions.into_iter().map(|(_, _, member)| member).collect();
    if assignment == Assignment::Random {
        Stream::new(layout.config.seed, Purpose::Placement, INITIAL_ASSIGNMENT_STREAM).shuffle(&mut owners);
    }
    owners
}

/// Returns each node's partition count: its fair share, rounded so that the total is preserved.
fn partition_counts(layout: &Layout, members: &[NodeId]) -> Vec<u32> {
    let partitions = layout.segments();
    let fair = layout.fair_shares(members, partitions as usize);
    let holders: Vec<NodeId> = members.iter().copied().filter(|&member| layout.holds_data(member)).collect();
    let min_count = u32::from(holders.len() <= partitions as usize);
    let mut counts = vec![0; fair.len()];
    for holder in &holders {
        counts[holder.index()] = (fair[holder.index()] as u32).max(min_count);
    }
    loop {
        let excess = |n: &NodeId| f64::from(counts[n.index()]) - fair[n.index()];
        let by_excess = |a: &NodeId, b: &NodeId| excess(a).total_cmp(&excess(b)).then(a.cmp(b));
        let total: u32 = counts.iter().sum();
        if total < partitions {
            let least_loaded = *holders.iter().min_by(|a, b| by_excess(a, b)).expect("a ring has a holder");
            counts[least_loaded.index()] += 1;
        } else if total > partitions {
            let donors = holders.iter().filter(|n| counts[n.index()] > min_count);
            let most_loaded = *donors.max_by(|a, b| by_excess(a, b)).expect("more partitions than each holder's one");
            counts[most_loaded.index()] -= 1;
        } else {
            return counts;
        }
    }
}

/// Returns each node's partitions in ascending order.
pub(super) fn partitions_by_node(owners: &[NodeId], nodes: usize) -> Vec<Vec<u32>> {
    let mut owned = vec![Vec::new(); nodes];
    for (partition, owner) in owners.iter().enumerate() {
        owned[owner.index()].push(partition as u32);
    }
    owned
}

#[cfg(test)]
mod tests {
    use super::super::layout::tests::config;
    use super::super::layout::{Config, PartitionCount};
    use super::super::{movement, shares_any};
    use super::*;

    fn striped(partitions: u32) -> RingKind {
        RingKind::EqualPartitions { by: PartitionCount::Partitions(partitions), assignment: Assignment::Striped }
    }

    /// Returns how many partitions each node of the run owns.
    fn counts(layout: &Layout, ring: &Ring) -> Vec<usize> {
        partitions_by_node(&ring.owners, layout.config().nodes.len()).iter().map(Vec::len).collect()
    }

    #[test]
    fn join_and_leave_keep_partitions_balanced() {
        let mut config = config(5, striped(32));
        config.initial_members.pop();
        let layout = Layout::new(config);
        let ring = layout.initial_ring(&layout.config().initial_members);
        assert_eq!(counts(&layout, &ring), [8, 8, 8, 8, 0]);
        let joined = layout.after_join(&ring, NodeId(4));
        assert_eq!(counts(&layout, &joined)[4], 6, "32 / 5, rounded down");
        assert!(counts(&layout, &joined).iter().all(|count| (6..=7).contains(count)));
        let left = layout.after_leave(&joined, NodeId(0));
        assert_eq!(counts(&layout, &left), [0, 8, 8, 8, 8]);
    }

    #[test]
    fn higher_capacity_node_takes_more_partitions() {
        let mut config = config(3, striped(40));
        config.nodes[2].capacity = 2.0;
        config.initial_members.pop();
        let layout = Layout::new(config.clone());
        let ring = layout.initial_ring(&[NodeId(0), NodeId(1)]);
        assert_eq!(counts(&layout, &layout.after_join(&ring, NodeId(2))), [10, 10, 20]);
        let layout = Layout::new(Config { by_capacity: false, ..config });
        let joined = layout.after_join(&layout.initial_ring(&[NodeId(0), NodeId(1)]), NodeId(2));
        assert_eq!(counts(&layout, &joined)[2], 13, "without regard to capacity a third, rounded down");
    }

    #[test]
    fn replacement_inherits_preference_list_positions() {
        for kind in [striped(12), RingKind::RandomTokens { per_node: 5 }, RingKind::Modulo] {
            let mut config = config(5, kind);
            config.initial_members.pop();
            let layout = Layout::new(config);
            let ring = layout.initial_ring(&layout.config().initial_members);
            let replaced = layout.after_replace(&ring, NodeId(1), NodeId(4));
            for segment in (0..ring.segments()).map(crate::kernel::ids::SegmentId) {
                let expected: Vec<NodeId> =
                    ring.list(segment).iter().map(|&node| if node == NodeId(1) { NodeId(4) } else { node }).collect();
                assert_eq!(replaced.list(segment), expected);
            }
        }
    }

    #[test]
    fn coordinator_only_node_moves_no_data() {
        let mut config = config(4, striped(12));
        config.nodes[3].capacity = 0.0;
        config.initial_members.pop();
        let layout = Layout::new(config);
        let ring = layout.initial_ring(&layout.config().initial_members);
        let joined = layout.after_join(&ring, NodeId(3));
        assert!(joined.is_member(NodeId(3)));
        assert!(movement(&ring, &joined, 3).is_empty());
        assert_eq!(layout.after_leave(&joined, NodeId(3)), ring);
    }

    #[test]
    fn join_is_deterministic_per_seed() {
        let random = RingKind::EqualPartitions { by: PartitionCount::PerNode(16), assignment: Assignment::Random };
        let after = |seed| {
            let mut config = Config { seed, ..config(6, random.clone()) };
            config.initial_members.pop();
            let layout = Layout::new(config);
            layout.after_join(&layout.initial_ring(&layout.config().initial_members), NodeId(5))
        };
        assert_eq!(after(1), after(1));
        assert_ne!(after(1), after(2));
    }

    const RANDOM: &[Assignment] = &[Assignment::Random];
    const BOTH: &[Assignment] = &[Assignment::Random, Assignment::Striped];

    /// Returns configurations with three replicas and 192 partitions, for each assignment and a few seeds. Node i is in
    /// `racks[i]`, and the first `members` nodes are initial members.
    fn clusters(racks: &[u32], members: usize, assignments: &[Assignment]) -> Vec<Config> {
        let mut clusters = Vec::new();
        for &assignment in assignments {
            let kind = RingKind::EqualPartitions { by: PartitionCount::Partitions(192), assignment };
            let mut cluster = config(racks.len() as u32, kind);
            cluster.initial_members.truncate(members);
            for (node, &rack) in cluster.nodes.iter_mut().zip(racks) {
                node.rack = rack;
            }
            clusters.extend((1..=3).map(|seed| Config { seed, ..cluster.clone() }));
        }
        clusters
    }

    /// Returns the ring after all spares have joined, in the order of their ids.
    fn join_all_spares(layout: &Layout) -> Ring {
        let config = layout.config();
        let mut ring = layout.initial_ring(&config.initial_members);
        for spare in config.initial_members.len()..config.nodes.len() {
            ring = layout.after_join(&ring, NodeId(spare as u32));
        }
        ring
    }

    /// Asserts that each holder stores the expected fraction of the keys, to within a tenth of that fraction.
    #[track_caller]
    fn assert_shares(layout: &Layout, ring: &Ring, expected: &[f64]) {
        let shares = shares_any(layout, ring, 3);
        assert_eq!(shares.len(), expected.len());
        for (share, fair) in shares.iter().zip(expected) {
            assert!((share / fair - 1.0).abs() <= 0.1, "{shares:.3?} where {expected:.3?} are fair");
        }
    }

    #[test]
    fn joins_into_equal_racks_yield_equal_ownership() {
        let round_robin = [0, 1, 2, 0, 1, 2];
        let rack_by_rack = [0, 1, 2, 2, 2, 1, 1, 0, 0];
        let two_racks = [0, 1, 0, 0, 1, 1];
        let four_racks = [0, 1, 2, 3, 0, 1, 2, 3];
        for racks in [&round_robin[..], &rack_by_rack, &two_racks, &four_racks] {
            let expected = vec![3.0 / racks.len() as f64; racks.len()];
            for layout in clusters(racks, 3, BOTH).into_iter().map(Layout::new) {
                assert_shares(&layout, &join_all_spares(&layout), &expected);
            }
        }
    }

    #[test]
    fn join_moves_data_only_within_rack() {
        // On a striped ring, the small node's 27 partitions reach at most 9 × (3 + 2 + 1) = 54 of its target 64 lists.
        for (capacity, assignments) in [(1.0, BOTH), (2.0, BOTH), (0.5, RANDOM)] {
            let share = capacity / (1.0 + capacity);
            for mut cluster in clusters(&[0, 1, 2, 0], 3, assignments) {
                cluster.nodes[3].capacity = capacity;
                let layout = Layout::new(cluster);
                let before = layout.initial_ring(&layout.config().initial_members);
                let after = layout.after_join(&before, NodeId(3));
                assert_shares(&layout, &after, &[1.0 - share, 1.0, 1.0, share]);
                assert!(movement(&before, &after, 3).iter().all(|moved| moved.gainers[..] == [NodeId(3)]));
            }
        }
    }

    #[test]
    fn joins_balance_ownership_within_region() {
        for mut cluster in clusters(&[0, 1, 2, 3, 4, 5], 3, BOTH) {
            for node in &mut cluster.nodes {
                node.region = node.rack % 3;
            }
            let spread = Layout::new(cluster.clone());
            assert_shares(&spread, &join_all_spares(&spread), &[0.5; 6]);

            for node in &mut cluster.nodes {
                node.region = node.rack % 2;
            }
            let regional = Layout::new(cluster).with_copies_per_region(&[2, 1]);
            assert_shares(&regional, &join_all_spares(&regional), &[2.0 / 3.0, 1.0 / 3.0].repeat(3));
        }
    }

    #[test]
    fn leave_balances_ownership_within_rack() {
        // On a striped ring all partitions of a node have the same neighbours, which leaves little to choose.
        for layout in clusters(&[0, 0, 0, 1, 1, 1, 2, 2, 2], 9, RANDOM).into_iter().map(Layout::new) {
            let mut ring = layout.initial_ring(&layout.config().initial_members);
            for leaving in [0, 3, 6] {
                ring = layout.after_leave(&ring, NodeId(leaving));
            }
            assert_shares(&layout, &ring, &[0.5; 6]);
        }
    }
}
