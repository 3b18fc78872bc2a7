//! Derives a node's ring from its known membership changes (Dynamo §4.8.1, §4.9). The changes in force define
//! the ring that serves requests. The next pending change defines which nodes are pending replicas of which ranges.
//!
//! The changes in force are a function of the view alone, so nodes with equal views agree. After the joins of the
//! initial members, a change comes into force when all its pending replicas are ready for exactly this step: from the
//! changes in force to those plus the new change. So readiness that was announced without knowledge of an earlier
//! change does not count for that change, and a completed change stays in force when its nodes learn of an earlier
//! change.
//!
//! Only the first pending change is in progress, since the ranges that move depend on the changes before it. If it
//! gives ranges to a node whose removal is pending too, both changes form one joint step, because that node may be dead
//! and would never be ready. Pending joins become part of a joint step that would otherwise leave fewer than N members.
//!
//! A supervised change instead comes into force by the entry that completes its step. It forms no joint step, because
//! its supervisor skips a dead receiver or withdraws the change.
//!
//! A ring is computed on demand, once for all nodes, from the preceding ring.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::borrow::Cow;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use crate::kernel::ids::{NodeId, SegmentId};
use crate::kernel::map::Map;

use super::Ring;
use super::directory::Directory;
use super::layout::{Layout, RingKind};
use super::membership::{ChangeKind, ChangeLog, any_report};
use super::movement::{Move, movement};
use super::view::{View, change_hash};

/// The maximum number of preference list entries in all cached rings together. They take 64 MB.
const MAX_CACHED_RING_ENTRIES: usize = 1 << 24;
/// The minimum and maximum number of cached rings.
const RING_CACHE_CAPACITY: std::ops::RangeInclusive<usize> = 3..=64;
const MAX_CACHED_STEPS: usize = 128;
const MAX_CACHED_PLACEMENTS: usize = 64;

/// A transition from one ring to the next, with the data that must move. It applies one membership change, or several
/// changes that come into force together (a joint step).
#[derive(Debug)]
pub struct RingTransition {
    /// The number, in the change log, of the step's first membership change.
    pub change: u32,
    /// The numbers of all membership changes of the step, in ascending order.
    pub changes: Vec<u32>,
    /// The hash of the set of membership changes that are in force before the step.
    pub from: u128,
    /// The id that pending replicas include in their readiness announcements. For a single-change step, it is the hash
    /// of the changes in force afterwards.
    pub to: u128,
    /// The ring before the step, or `None` if there was no member.
    pub before: Option<Rc<Ring>>,
    /// The ring after the step, or `None` if there is no member.
    pub after: Option<Rc<Ring>>,
    /// The segments whose replicas change, in ascending order.
    pub moves: Vec<Move>,
    /// The pending replicas: all nodes that receive a segment in this step, sorted by id.
    pub gainers: Vec<NodeId>,
    /// All nodes that cease to be a replica of some segment, sorted by id.
    pub losers: Vec<NodeId>,
    /// The number of key copies that the step must transfer: each segment's keys times its pending replicas. Keys are
    /// counted when the step is computed.
    pub copies: u64,
}

impl RingTransition {
    fn size(&self) -> TransitionSize {
        TransitionSize { copies: self.copies, nodes_affected: [&self.gainers[..], &self.losers].concat() }
    }

    pub fn segment_move(&self, segment: SegmentId) -> Option<&Move> {
        self.moves.binary_search_by_key(&segment, |m| m.segment).ok().map(|index| &self.moves[index])
    }

    /// Returns whether `node` ceases to be a replica of `segment` in this step.
    pub fn loses_segment(&self, node: NodeId, segment: SegmentId) -> bool {
        self.segment_move(segment).is_some_and(|m| m.losers.contains(&node))
    }

    /// Counts the key copies that the step must transfer, given the keys that exist now.
    pub fn count_transfers(&self, keys: &Directory) -> u64 {
        self.moves.iter().map(|m| (keys.keys_of(m.segment).len() * m.gainers.len()) as u64).sum()
    }
}

/// The data placement under one membership view: the ring that serves requests, and the pending changes.
#[derive(Debug)]
pub struct Placement {
    /// The hash of the membership view from which this placement was derived.
    pub view: u128,
    pub ring: Rc<Ring>,
    /// The pending replicas of each segment: nodes that are receiving the segment's data for a pending change, and get
    /// its writes as well.
    pub gaining: BTreeMap<SegmentId, Vec<NodeId>>,
    /// The numbers of the membership changes that have taken effect, in ascending order, without the joins of the
    /// initial members.
    pub in_force: Vec<u32>,
    /// A hash that identifies the set of membership changes in force.
    pub name: u128,
    /// The pending membership change whose data is being transferred now, if any.
    pub step: Option<Rc<RingTransition>>,
    /// The numbers of the membership changes that are announced but not yet in force, oldest first.
    pub pending: Vec<u32>,
    /// The nodes that pending changes remove.
    pub leaving: Vec<NodeId>,
}

impl Placement {
    /// Returns the nodes that failure detection monitors, sorted by id: the members and, if `with_joiners` is set, the
    /// pending replicas of the change in progress.
    pub(crate) fn monitored_nodes(&self, with_joiners: bool) -> Cow<'_, [NodeId]> {
        let step = match &self.step {
            Some(step) if with_joiners => step,
            _ => return self.ring.members().into(),
        };
        let mut nodes = [self.ring.members(), &step.gainers].concat();
        nodes.sort_unstable();
        nodes.dedup();
        nodes.into()
    }

    #[cfg(test)]
    pub fn is_in_force(&self, change: u32) -> bool {
        self.in_force.binary_search(&change).is_ok()
    }
}

/// A cache of placements, rings and transitions, so that nodes with equal views share the computation.
#[derive(Debug, Default)]
pub struct PlacementCache {
    rings: VecDeque<(u128, Option<Rc<Ring>>)>,
    steps: VecDeque<Rc<RingTransition>>,
    placements: VecDeque<(u128, Rc<Placement>)>,
    /// The size of each membership change, by its number. It is kept for measurement only.
    transition_sizes: Map<u32, TransitionSize>,
    /// The ring of the initial members, if precomputed.
    pub(crate) initial_ring: Option<Rc<Ring>>,
}

/// How much data a membership change moves, and between which nodes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct TransitionSize {
    /// The number of key copies to transfer, see [`RingTransition::copies`].
    pub copies: u64,
    /// The nodes that receive a range, followed by the nodes that give up a range.
    pub nodes_affected: Vec<NodeId>,
}

/// The inputs from which a placement is computed.
#[derive(Clone, Copy)]
struct Inputs<'a> {
    layout: &'a Layout,
    changes: &'a ChangeLog,
    keys: &'a Directory,
    view: &'a View,
}

impl Inputs<'_> {
    fn is_complete(self, step: &RingTransition) -> bool {
        // The first member of a ring has nobody to supervise it.
        if self.changes.is_supervised && step.before.is_some() {
            return self.changes.is_completed(self.view, step.to);
        }
        step.gainers.iter().all(|&node| self.changes.is_ready(self.view, step.to, node))
    }
}

impl PlacementCache {
    /// Returns the placement for a membership view, from the cache if possible.
    pub fn placement(&mut self, layout: &Layout, changes: &ChangeLog, keys: &Directory, view: &View) -> Rc<Placement> {
        if let Some((_, found)) = self.placements.iter().rev().find(|(hash, _)| *hash == view.hash()) {
            return Rc::clone(found);
        }
        let placement = Rc::new(self.resolve(layout, changes, keys, view));
        if self.placements.len() == MAX_CACHED_PLACEMENTS {
            self.placements.pop_front();
        }
        self.placements.push_back((view.hash(), Rc::clone(&placement)));
        placement
    }

    /// Returns how much data a membership change moves, according to the step that completed it, or else to the first
    /// step that attempted it. The whole size of a joint step is attributed to its first change.
    pub fn transition_size(&self, change: u32) -> Option<&TransitionSize> {
        self.transition_sizes.get(&change)
    }

    fn resolve(&mut self, layout: &Layout, changes: &ChangeLog, keys: &Directory, view: &View) -> Placement {
        let mut in_force = ChangesInForce::new(layout, changes, view);
        let mut pending: Vec<u32> =
            changes.topology_changes().iter().copied().filter(|&number| view.contains(number)).collect();
        pending.retain(|&number| changes.known_abort(view, number).is_none());
        let inputs = Inputs { layout, changes, keys, view };
        let in_progress = loop {
            match self.next_step(inputs, &mut in_force, &mut pending) {
                Some(step) if inputs.is_complete(&step) => {
                    for &number in &step.changes {
                        in_force.add(changes, number);
                    }
                    pending.retain(|number| !step.changes.contains(number));
                    self.transition_sizes.insert(step.change, step.size());
                    step.changes[1..]
                        .iter()
                        .for_each(|&number| _ = self.transition_sizes.insert(number, TransitionSize::default()));
                }
                step => break step,
            }
        };
        if let Some(step) = &in_progress {
            self.transition_sizes.entry(step.change).or_insert_with(|| step.size());
        }
        // If the view has no member that stores data, fall back to the initial ring.
        let ring = self
            .ring(layout, changes, &in_force)
            .unwrap_or_else(|| Rc::new(layout.initial_ring(&layout.config().initial_members)));
        let mut gaining: BTreeMap<SegmentId, Vec<NodeId>> = BTreeMap::new();
        for m in in_progress.iter().flat_map(|step| &step.moves) {
            if !m.gainers.is_empty() {
                gaining.insert(m.segment, m.gainers.clone());
            }
        }
        Placement {
            view: view.hash(),
            ring,
            gaining,
            in_force: in_force.numbers,
            name: in_force.name,
            step: in_progress,
            leaving: pending.iter().filter_map(|&number| changes.get(number).kind.removed_node()).collect(),
            pending,
        }
    }

    /// Returns a step whose pending replicas are all ready, or else the step whose data should be transferred next.
    /// Changes that need no transfer are applied or discarded, and removed from `pending`.
    fn next_step(
        &mut self,
        inputs: Inputs<'_>,
        in_force: &mut ChangesInForce,
        pending: &mut Vec<u32>,
    ) -> Option<Rc<RingTransition>> {
        let changes = inputs.changes;
        let mut in_progress = None;
        let mut index = 0;
        while index < pending.len() {
            if index == 0
                && let Some(step) = self.find_completed_joint_step(inputs, in_force, pending)
            {
                return Some(step);
            }
            let number = pending[index];
            let kind = changes.get(number).kind;
            if is_blocked_by(changes, number, pending[..index].iter().copied()) {
                index += 1;
                continue;
            }
            if !in_force.is_applicable(kind) {
                // The change has no effect, or would remove the last member.
                pending.remove(index);
                continue;
            }
            if changes.get(number).skips_transfer {
                in_force.add(changes, number);
                pending.remove(index);
                in_progress = None;
                index = 0;
                continue;
            }
            if in_progress.is_none() || changes.may_be_complete(in_force.name ^ change_hash(number)) {
                let step = self.step(inputs, in_force, &[number]);
                if inputs.is_complete(&step) {
                    return Some(step);
                }
                in_progress.get_or_insert(step);
            }
            if let Some(leave) = find_cancelling_leave(changes, &pending[index..], kind) {
                // A node whose leave is announced before its join is complete never had any data.
                pending.remove(index + leave);
                pending.remove(index);
                in_progress = None;
                index = 0;
            } else {
                index += 1;
            }
        }
        if changes.is_supervised {
            return in_progress;
        }
        in_progress.map(|step| self.extend_with_removals(inputs, in_force, pending, step))
    }

    /// Finds a joint step whose pending replicas are all ready. Such a step stays complete regardless of changes that a
    /// node learns of later.
    fn find_completed_joint_step(
        &mut self,
        inputs: Inputs<'_>,
        in_force: &ChangesInForce,
        pending: &[u32],
    ) -> Option<Rc<RingTransition>> {
        let candidates = inputs.changes.joint_steps(in_force.name);
        let candidates = candidates.filter(|numbers| numbers.iter().all(|number| pending.contains(number)));
        candidates.map(|numbers| self.step(inputs, in_force, numbers)).find(|step| inputs.is_complete(step))
    }

    /// Extends a step by the announced removals of its pending replicas, which may be dead and would block it forever.
    /// Earlier joins are added too, where the removals would leave too few nodes.
    fn extend_with_removals(
        &mut self,
        inputs: Inputs<'_>,
        in_force: &ChangesInForce,
        pending: &[u32],
        mut step: Rc<RingTransition>,
    ) -> Rc<RingTransition> {
        let changes = inputs.changes;
        while !inputs.is_complete(&step) {
            let others = || pending.iter().copied().filter(|number| !step.changes.contains(number));
            let mut after = in_force.clone();
            for &number in &step.changes {
                after.add(changes, number);
            }
            let removes_pending_replica = |&number: &u32| {
                let kind = changes.get(number).kind;
                kind.removed_node().is_some_and(|node| step.gainers.contains(&node))
                    && after.is_applicable(kind)
                    && !is_blocked_by(changes, number, others().take_while(|&other| other < number))
            };
            let Some(removal) = others().find(removes_pending_replica) else { break };
            let mut numbers = step.changes.clone();
            numbers.push(removal);
            after.add(changes, removal);
            // A removal must not take effect before earlier joins that are needed to keep N replicas.
            let latest = step.changes.iter().copied().fold(removal, u32::max);
            for join in others().take_while(|&other| other < latest) {
                let kind = changes.get(join).kind;
                if after.holders < inputs.layout.latest().config().replicas.min(in_force.holders)
                    && matches!(kind, ChangeKind::Join(_))
                    && after.is_applicable(kind)
                    && !is_blocked_by(changes, join, others().take_while(|&other| other < join))
                {
                    numbers.push(join);
                    after.add(changes, join);
                }
            }
            numbers.sort_unstable();
            step = self.step(inputs, in_force, &numbers);
        }
        step
    }

    fn step(
        &mut self,
        Inputs { layout, changes, keys, .. }: Inputs<'_>,
        from: &ChangesInForce,
        numbers: &[u32],
    ) -> Rc<RingTransition> {
        if let Some(step) = self.steps.iter().rev().find(|step| step.from == from.name && step.changes == numbers) {
            return Rc::clone(step);
        }
        let mut in_force_after = from.clone();
        for &number in numbers {
            in_force_after.add(changes, number);
        }
        let before = self.ring(layout, changes, from);
        let after = self.ring(layout, changes, &in_force_after);
        let moves = match (&before, &after) {
            (Some(before), Some(after)) => movement(before, after, before.replicas()),
            _ => Vec::new(),
        };
        let mut step = RingTransition {
            change: numbers[0],
            changes: numbers.to_vec(),
            from: from.name,
            // Readiness for a joint step must not count for the last of its changes alone, which moves other ranges.
            to: if numbers.len() == 1 { in_force_after.name } else { in_force_after.name ^ !from.name.rotate_left(1) },
            before,
            after,
            gainers: sorted_distinct(&mut moves.iter().flat_map(|m| m.gainers.iter().copied())),
            losers: sorted_distinct(&mut moves.iter().flat_map(|m| m.losers.iter().copied())),
            moves,
            copies: 0,
        };
        step.copies = step.count_transfers(keys);
        let step = Rc::new(step);
        if self.steps.len() == MAX_CACHED_STEPS {
            self.steps.pop_front();
        }
        self.steps.push_back(Rc::clone(&step));
        step
    }

    /// Returns the ring that results from the membership changes in force. It starts from the cached ring of the
    /// longest prefix of those changes, and applies the rest.
    fn ring(&mut self, layout: &Layout, changes: &ChangeLog, in_force: &ChangesInForce) -> Option<Rc<Ring>> {
        let mut hash = in_force.name;
        let mut prefix_len = in_force.numbers.len();
        let mut ring = loop {
            if let Some((_, ring)) = self.rings.iter().rev().find(|(cached_hash, _)| *cached_hash == hash) {
                break ring.clone();
            }
            if prefix_len == 0 {
                let precomputed = self.initial_ring.clone().filter(|ring| ring.members() == &in_force.initial[..]);
                let ring = precomputed.or_else(|| {
                    if in_force.initial.is_empty() {
                        return None;
                    }
                    Some(Rc::new(layout.initial_ring(&in_force.initial)))
                });
                self.cache_ring(hash, &ring);
                break ring;
            }
            prefix_len -= 1;
            hash ^= change_hash(in_force.numbers[prefix_len]);
        };
        if in_force.numbers.len() - prefix_len > 1
            && let Some(direct) = in_force.ring_from_members(layout_after(layout, changes, &in_force.numbers))
        {
            let direct = Some(Rc::new(direct));
            self.cache_ring(in_force.name, &direct);
            return direct;
        }
        for (index, &number) in in_force.numbers.iter().enumerate().skip(prefix_len) {
            ring = apply(layout_after(layout, changes, &in_force.numbers[..=index]), ring, changes.get(number).kind);
            hash ^= change_hash(number);
            self.cache_ring(hash, &ring);
        }
        ring
    }

    fn cache_ring(&mut self, hash: u128, ring: &Option<Rc<Ring>>) {
        let entries = ring.as_ref().map_or(1, |ring| ring.segments() as usize * ring.list(SegmentId(0)).len());
        let capacity =
            (MAX_CACHED_RING_ENTRIES / entries.max(1)).clamp(*RING_CACHE_CAPACITY.start(), *RING_CACHE_CAPACITY.end());
        while self.rings.len() >= capacity {
            self.rings.pop_front();
        }
        self.rings.push_back((hash, ring.clone()));
    }
}

fn sorted_distinct(nodes: &mut dyn Iterator<Item = NodeId>) -> Vec<NodeId> {
    let mut nodes: Vec<NodeId> = nodes.collect();
    nodes.sort_unstable();
    nodes.dedup();
    nodes
}

/// Returns the layout with the replication factor that applies after the changes `numbers`.
fn layout_after<'a>(layout: &'a Layout, changes: &ChangeLog, numbers: &[u32]) -> &'a Layout {
    let epoch = |&number: &u32| match changes.get(number).kind {
        ChangeKind::SetReplication(epoch) => Some(&layout.replication_epochs[epoch as usize]),
        _ => None,
    };
    if layout.replication_epochs.is_empty() { layout } else { numbers.iter().rev().find_map(epoch).unwrap_or(layout) }
}

/// Returns whether change `number` is blocked by an `earlier` change that involves one of the same nodes.
fn is_blocked_by(changes: &ChangeLog, number: u32, mut earlier: impl Iterator<Item = u32>) -> bool {
    let nodes = changes.get(number).kind.nodes();
    earlier.any(|other| changes.get(other).kind.nodes().iter().any(|node| nodes.contains(node)))
}

/// Returns the index of the leave that cancels `kind`, the first change in `pending`. Returns `None` unless `kind` is a
/// join and that node's next change is a leave.
fn find_cancelling_leave(changes: &ChangeLog, pending: &[u32], kind: ChangeKind) -> Option<usize> {
    let ChangeKind::Join(node) = kind else { return None };
    let next = (1..pending.len()).find(|&i| changes.get(pending[i]).kind.nodes().contains(&node))?;
    if changes.get(pending[next]).kind != ChangeKind::Leave(node) {
        return None;
    }
    Some(next)
}

fn holds_data(layout: &Layout, node: NodeId) -> bool {
    layout.config().nodes[node.index()].capacity > 0.0
}

impl Layout {
    /// Applies membership changes in order to the initial ring. Returns `None` if no member stores data.
    pub(crate) fn ring_after(&self, changes: impl Iterator<Item = ChangeKind>) -> Option<Rc<Ring>> {
        let members = &self.config().initial_members;
        let first = if !members.is_empty() { Some(Rc::new(self.initial_ring(members))) } else { None };
        changes.fold(first, |ring, kind| apply(self, ring, kind))
    }
}

fn apply(layout: &Layout, ring: Option<Rc<Ring>>, kind: ChangeKind) -> Option<Rc<Ring>> {
    let Some(ring) = ring else {
        // The first member owns the whole ring.
        return match kind {
            ChangeKind::Join(node) if holds_data(layout, node) => Some(Rc::new(layout.initial_ring(&[node]))),
            _ => None,
        };
    };
    match kind {
        ChangeKind::Join(node) if !ring.is_member(node) => Some(Rc::new(layout.after_join(&ring, node))),
        ChangeKind::Leave(node)
            if ring.is_member(node) && ring.members().iter().any(|&m| m != node && holds_data(layout, m)) =>
        {
            Some(Rc::new(layout.after_leave(&ring, node)))
        }
        ChangeKind::Replace { old, new } if ring.is_member(old) && !ring.is_member(new) => {
            Some(Rc::new(layout.after_replace(&ring, old, new)))
        }
        ChangeKind::SetReplication(_) => {
            Some(Rc::new(layout.build_ring(ring.members.clone(), ring.token_source.clone(), ring.owners.clone())))
        }
        ChangeKind::Join(_) | ChangeKind::Leave(_) | ChangeKind::Replace { .. } | any_report!() => Some(ring),
    }
}

/// The membership changes that have taken effect, and the set of members that results.
#[derive(Clone)]
struct ChangesInForce {
    /// The initial members whose joins are in the view.
    initial: Vec<NodeId>,
    name: u128,
    numbers: Vec<u32>,
    members: Vec<bool>,
    holders: u32,
    capacity: Vec<bool>,
    has_replacement: bool,
}

impl ChangesInForce {
    fn new(layout: &Layout, changes: &ChangeLog, view: &View) -> ChangesInForce {
        let capacity: Vec<bool> = layout.config().nodes.iter().map(|node| node.capacity > 0.0).collect();
        let mut in_force = ChangesInForce {
            initial: Vec::new(),
            name: 0,
            numbers: Vec::new(),
            members: vec![false; capacity.len()],
            holders: 0,
            capacity,
            has_replacement: false,
        };
        for number in (0..changes.initial_count()).filter(|&number| view.contains(number)) {
            let ChangeKind::Join(node) = changes.get(number).kind else {
                unreachable!("the initial changes are joins")
            };
            in_force.initial.push(node);
            in_force.name ^= change_hash(number);
            in_force.set_member(node, true);
        }
        if in_force.holders == 0 {
            in_force.initial.clear();
        }
        in_force
    }

    fn set_member(&mut self, node: NodeId, member: bool) {
        let holds = u32::from(self.capacity[node.index()]);
        match (self.members[node.index()], member) {
            (false, true) => self.holders += holds,
            (true, false) => self.holders -= holds,
            (true, true) | (false, false) => {}
        }
        self.members[node.index()] = member;
    }

    fn is_applicable(&self, kind: ChangeKind) -> bool {
        let is_member = |node: NodeId| self.members[node.index()];
        let has_other_holder = |node: NodeId| self.holders > u32::from(is_member(node) && self.capacity[node.index()]);
        match kind {
            ChangeKind::Join(node) => !is_member(node),
            ChangeKind::Leave(node) => is_member(node) && has_other_holder(node),
            ChangeKind::Replace { old, new } => {
                is_member(old) && !is_member(new) && (has_other_holder(old) || self.capacity[new.index()])
            }
            ChangeKind::SetReplication(_) => true,
            any_report!() => false,
        }
    }

    fn add(&mut self, changes: &ChangeLog, number: u32) {
        match changes.get(number).kind {
            ChangeKind::Join(node) => self.set_member(node, true),
            ChangeKind::Leave(node) => self.set_member(node, false),
            ChangeKind::Replace { old, new } => {
                self.set_member(new, true);
                self.set_member(old, false);
                self.has_replacement = true;
            }
            ChangeKind::SetReplication(_) => {}
            any_report!() => unreachable!("a report is not a step"),
        }
        self.name ^= change_hash(number);
        let index = self.numbers.partition_point(|&other| other < number);
        self.numbers.insert(index, number);
    }

    /// Builds the ring directly from the set of members. Returns `None` if the ring also depends on the order of
    /// changes, or no member stores data.
    fn ring_from_members(&self, layout: &Layout) -> Option<Ring> {
        let is_order_independent = match layout.config().kind {
            RingKind::RandomTokens { .. }
            | RingKind::RandomTokensOverPartitions { .. }
            | RingKind::Tokens(_)
            | RingKind::Modulo => true,
            RingKind::EqualPartitions { .. } | RingKind::Owners(_) => false,
        };
        if !is_order_independent || self.has_replacement || self.holders == 0 {
            return None;
        }
        let members: Vec<NodeId> =
            (0..self.members.len() as u32).map(NodeId).filter(|node| self.members[node.index()]).collect();
        Some(layout.initial_ring(&members))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::time::SimTime;
    use crate::ring::{Assignment, Boundary, Config, HashKind, NodeSpec, PartitionCount, Spread};

    const PARTITIONS: RingKind =
        RingKind::EqualPartitions { by: PartitionCount::PerNode(8), assignment: Assignment::Random };

    /// The shared state of a test cluster: five members, two nodes that may join, and a hundred keys.
    struct Fixture {
        layout: Layout,
        changes: ChangeLog,
        keys: Directory,
        rings: PlacementCache,
    }

    impl Fixture {
        fn new(kind: RingKind) -> Fixture {
            let members: Vec<NodeId> = (0..5).map(NodeId).collect();
            let layout = Layout::new(Config {
                nodes: vec![NodeSpec { capacity: 1.0, rack: 0, region: 0 }; 7],
                kind,
                hash: HashKind::Md5,
                boundary: Boundary::AtOrAfter,
                spread: Spread::Nodes,
                by_capacity: true,
                replicas: 3,
                seed: 1,
                initial_members: members.clone(),
            });
            let mut keys = Directory::default();
            for key in 0..100u32 {
                keys.add(&layout, layout.position(&key.to_le_bytes()));
            }
            Fixture { layout, changes: ChangeLog::new(&members), keys, rings: PlacementCache::default() }
        }

        fn placement(&mut self, view: &View) -> Rc<Placement> {
            self.rings.placement(&self.layout, &self.changes, &self.keys, view)
        }

        fn announce(&mut self, kind: ChangeKind) -> u32 {
            self.changes.announce(SimTime(1), kind, false)
        }

        /// Announces that every pending replica of the view's change in progress is ready.
        fn complete(&mut self, view: &mut View) {
            let step = self.placement(view).step.clone().expect("a change is pending");
            for &by in &step.gainers {
                view.insert(self.announce(ChangeKind::Ready { change: step.change, by, to: step.to }));
            }
        }
    }

    #[test]
    fn change_takes_effect_when_all_pending_replicas_are_ready() {
        let mut fixture = Fixture::new(PARTITIONS);
        let mut view = View::below(5);
        let join = fixture.announce(ChangeKind::Join(NodeId(5)));
        view.insert(join);
        let pending = fixture.placement(&view);
        let step = pending.step.clone().expect("the join is pending");
        assert!(!pending.is_in_force(join) && !pending.ring.is_member(NodeId(5)));
        assert!(step.moves.iter().all(|m| pending.gaining[&m.segment].iter().eq(m.gainers.iter())));
        let unrelated_ready = fixture.announce(ChangeKind::Ready { change: join, by: NodeId(5), to: step.to + 1 });
        view.insert(unrelated_ready);
        assert!(!fixture.placement(&view).is_in_force(join), "ready for another step does not count");
        fixture.complete(&mut view);
        let done = fixture.placement(&view);
        assert!(done.is_in_force(join) && done.ring.is_member(NodeId(5)) && done.gaining.is_empty());
    }

    #[test]
    fn late_change_does_not_undo_completed_change() {
        let mut fixture = Fixture::new(PARTITIONS);
        let mut view = View::below(5);
        let early = fixture.announce(ChangeKind::Join(NodeId(5)));
        let late = fixture.announce(ChangeKind::Join(NodeId(6)));
        view.insert(late);
        fixture.complete(&mut view);
        assert!(fixture.placement(&view).is_in_force(late));
        view.insert(early);
        let placement = fixture.placement(&view);
        assert!(placement.is_in_force(late));
        assert_eq!(placement.pending, [early]);
        fixture.complete(&mut view);
        assert_eq!(fixture.placement(&view).in_force, [early, late]);
    }

    #[test]
    fn leave_cancels_pending_join() {
        let mut fixture = Fixture::new(PARTITIONS);
        let mut view = View::below(5);
        let before = fixture.placement(&view);
        view.insert(fixture.announce(ChangeKind::Join(NodeId(5))));
        view.insert(fixture.announce(ChangeKind::Leave(NodeId(5))));
        let after = fixture.placement(&view);
        assert!(after.pending.is_empty() && after.step.is_none());
        assert_eq!(after.ring, before.ring);
    }

    #[test]
    fn direct_and_incremental_token_rings_are_equal() {
        let mut fixture = Fixture::new(RingKind::RandomTokens { per_node: 4 });
        let mut view = View::below(5);
        for kind in [ChangeKind::Join(NodeId(5)), ChangeKind::Leave(NodeId(2)), ChangeKind::Join(NodeId(6))] {
            view.insert(fixture.changes.announce(SimTime(1), kind, true));
        }
        let direct_placement = fixture.placement(&view);
        let mut step_by_step = PlacementCache::default();
        for count in 6..=8 {
            let placement =
                step_by_step.placement(&fixture.layout, &fixture.changes, &fixture.keys, &View::below(count));
            assert_eq!(placement.in_force.len() as u32, count - 5);
        }
        let last = step_by_step.placement(&fixture.layout, &fixture.changes, &fixture.keys, &view);
        assert_eq!(last.ring, direct_placement.ring);
        assert_eq!(last.ring.members(), [0, 1, 3, 4, 5, 6].map(NodeId));
    }

    #[test]
    fn empty_view_falls_back_to_initial_ring() {
        let mut fixture = Fixture::new(PARTITIONS);
        let placement = fixture.placement(&View::empty());
        assert_eq!(placement.ring.members().len(), 5);
        let mut alone = View::empty();
        alone.insert(fixture.changes.announce(SimTime(1), ChangeKind::Join(NodeId(5)), false));
        assert_eq!(fixture.placement(&alone).ring.members(), [NodeId(5)]);
    }
}
