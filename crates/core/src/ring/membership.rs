//! The log of membership changes announced by administrators (Dynamo §4.8.1, §4.9).
//!
//! A change is pending until every node that gains a range has received it and announced [`ChangeKind::Ready`]. Until
//! then, requests use the old ring. Unreachability never changes the membership. `view` tracks which changes a node
//! knows, and `placement` derives the resulting rings.
//!
//! In Cassandra and ScyllaDB changes are *supervised*: one node ends each with [`ChangeKind::Complete`] or
//! [`ChangeKind::Abort`].

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::collections::BTreeMap;

use smallvec::SmallVec;

use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;

use super::view::View;

/// The kind of a membership change (Dynamo §4.8.1).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ChangeKind {
    /// A node becomes a member.
    Join(NodeId),
    Leave(NodeId),
    /// A new node takes over the tokens or partitions of a member, which leaves.
    Replace {
        /// The node that leaves.
        old: NodeId,
        /// The node that joins.
        new: NodeId,
    },
    /// The replication factor changes. The value is the index of the layout's replication epoch with the new factor.
    SetReplication(u32),
    /// A node has received all the ranges that a change assigns to it.
    Ready {
        /// The number of the membership change whose data the node has received.
        change: u32,
        by: NodeId,
        /// Identifies the set of changes in force once `change` is complete. The ranges to receive depend on that whole
        /// set.
        to: u128,
    },
    /// All members write to the pending replicas of the transition `to`, so streaming may begin.
    Barrier {
        to: u128,
    },
    /// The supervised transition `to` takes effect.
    Complete {
        to: u128,
    },
    /// The supervised change with this number has failed, and is withdrawn.
    Abort {
        change: u32,
    },
}

/// The pattern of the log entries that report on an earlier change.
macro_rules! any_report {
    () => {
        ChangeKind::Ready { .. } | ChangeKind::Barrier { .. } | ChangeKind::Complete { .. } | ChangeKind::Abort { .. }
    };
}
pub(super) use any_report;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Change {
    /// The time at which the membership change was announced.
    pub issued_at: SimTime,
    pub kind: ChangeKind,
    /// Whether the change takes effect without a data transfer, because no key existed when it was announced or a node
    /// joins without data.
    pub skips_transfer: bool,
}

/// A node's membership status according to one view.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MemberStatus {
    /// The node has never been a member, as far as the view knows.
    Unknown,
    /// The node is a member, or its join is pending.
    Member,
    /// The node has left or is leaving. The time is that of the announcement.
    Left(SimTime),
    /// The node was replaced or is being replaced. The time is that of the announcement.
    Replaced(SimTime),
}

/// All membership changes of a run, numbered in the order of their announcement. The log begins with the joins of the
/// initial members.
#[derive(Clone, Debug)]
pub struct ChangeLog {
    changes: Vec<Change>,
    initial: u32,
    /// For each node, the numbers of the changes that add or remove it, oldest first.
    by_node: Vec<SmallVec<u32, 2>>,
    /// The number of each [`ChangeKind::Ready`] announcement, by the id of its step and the announcing node.
    ready: BTreeMap<(u128, NodeId), u32>,
    /// The numbers of the joins, leaves, replacements and changes of the replication factor after the initial joins,
    /// oldest first.
    topology_changes: Vec<u32>,
    /// The multi-change transitions for which some node is ready, as pairs of the hash of the changes in force
    /// beforehand and the transition's change numbers.
    joint: Vec<(u128, Vec<u32>)>,
    /// Whether a transition needs a [`ChangeKind::Complete`], instead of the readiness of its pending replicas.
    pub is_supervised: bool,
    /// The numbers of the [`ChangeKind::Barrier`] and [`ChangeKind::Complete`] entries, by the id of their step.
    barriers: BTreeMap<u128, u32>,
    completions: BTreeMap<u128, u32>,
    /// The number of each [`ChangeKind::Abort`], by the change that it withdraws.
    aborts: BTreeMap<u32, u32>,
}

impl ChangeLog {
    /// Creates a log that contains one join for each initial member.
    pub fn new(members: &[NodeId]) -> ChangeLog {
        let mut log = ChangeLog {
            changes: Vec::new(),
            initial: 0,
            by_node: Vec::new(),
            ready: BTreeMap::new(),
            topology_changes: Vec::new(),
            joint: Vec::new(),
            is_supervised: false,
            barriers: BTreeMap::new(),
            completions: BTreeMap::new(),
            aborts: BTreeMap::new(),
        };
        for &node in members {
            log.announce(SimTime::ZERO, ChangeKind::Join(node), true);
        }
        log.initial = members.len() as u32;
        log.topology_changes.clear();
        log
    }

    /// Announces a change and returns its number.
    pub fn announce(&mut self, issued_at: SimTime, kind: ChangeKind, skips_transfer: bool) -> u32 {
        let number = self.changes.len() as u32;
        match kind {
            ChangeKind::Ready { by, to, .. } => {
                self.ready.entry((to, by)).or_insert(number);
            }
            ChangeKind::Barrier { to } => _ = self.barriers.insert(to, number),
            ChangeKind::Complete { to } => _ = self.completions.insert(to, number),
            ChangeKind::Abort { change } => _ = self.aborts.insert(change, number),
            ChangeKind::Join(_) | ChangeKind::Leave(_) | ChangeKind::Replace { .. } | ChangeKind::SetReplication(_) => {
                self.topology_changes.push(number);
                for node in kind.nodes() {
                    if self.by_node.len() <= node.index() {
                        self.by_node.resize_with(node.index() + 1, SmallVec::new);
                    }
                    self.by_node[node.index()].push(number);
                }
            }
        }
        self.changes.push(Change { issued_at, kind, skips_transfer });
        number
    }

    /// Returns the membership change with this number.
    pub fn get(&self, number: u32) -> Change {
        self.changes[number as usize]
    }

    /// Returns the number of initial joins.
    pub fn initial_count(&self) -> u32 {
        self.initial
    }

    /// Returns whether `node` was a member when the run began.
    pub(crate) fn is_initial_member(&self, node: NodeId) -> bool {
        let first_change = self.by_node.get(node.index()).and_then(|changes| changes.first());
        first_change.is_some_and(|&number| number < self.initial)
    }

    /// Returns the number of changes.
    pub fn len(&self) -> u32 {
        self.changes.len() as u32
    }

    /// Returns the number of the log entry in which node `by` announced that it has all data for transition `to`.
    pub fn ready_entry(&self, to: u128, by: NodeId) -> Option<u32> {
        self.ready.get(&(to, by)).copied()
    }

    /// Returns whether `view` contains the announcement that `node` has all data for transition `to`.
    pub fn is_ready(&self, view: &View, to: u128, node: NodeId) -> bool {
        self.ready_entry(to, node).is_some_and(|number| view.contains(number))
    }

    /// Returns whether some view may consider transition `to` complete.
    pub fn may_be_complete(&self, to: u128) -> bool {
        self.completions.contains_key(&to)
            || self.ready.range((to, NodeId(0))..=(to, NodeId(u32::MAX))).next().is_some()
    }

    /// Returns whether `view` knows that streaming for transition `to` may begin.
    pub fn has_passed_barrier(&self, view: &View, to: u128) -> bool {
        self.barriers.get(&to).is_some_and(|&number| view.contains(number))
    }

    /// Returns whether `view` knows that the supervised transition `to` is complete.
    pub fn is_completed(&self, view: &View, to: u128) -> bool {
        self.completions.get(&to).is_some_and(|&number| view.contains(number))
    }

    /// Returns whether a change has been withdrawn, whichever nodes know of that.
    pub fn is_aborted(&self, change: u32) -> bool {
        self.aborts.contains_key(&change)
    }

    /// Returns the number of the entry that withdraws `change`, if `view` contains it.
    pub fn known_abort(&self, view: &View, change: u32) -> Option<u32> {
        self.aborts.get(&change).copied().filter(|&number| view.contains(number))
    }

    /// Returns how many withdrawals `view` contains.
    pub fn count_aborts(&self, view: &View) -> usize {
        self.aborts.values().filter(|&&number| view.contains(number)).count()
    }

    /// Returns the numbers of the entries that withdraw a change of `node`.
    pub fn aborts_of_node(&self, node: NodeId) -> impl Iterator<Item = u32> {
        self.by_node.get(node.index()).into_iter().flatten().filter_map(|change| self.aborts.get(change).copied())
    }

    /// Records that `changes` take effect together, before a node announces that it is ready for them. Single-change
    /// transitions need no record.
    pub fn record_joint_step(&mut self, from: u128, changes: &[u32]) {
        if changes.len() > 1 && !self.joint_steps(from).any(|recorded| recorded == changes) {
            self.joint.push((from, changes.to_vec()));
        }
    }

    /// Returns the recorded groups of changes that take effect together, starting from the membership whose hash is
    /// `from`. Some node is ready for each group.
    pub fn joint_steps(&self, from: u128) -> impl Iterator<Item = &[u32]> {
        self.joint.iter().filter(move |(from_hash, _)| *from_hash == from).map(|(_, changes)| &changes[..])
    }

    /// Returns whether `view` contains a pending or completed removal of `node`.
    pub fn is_removed(&self, view: &View, node: NodeId) -> bool {
        matches!(self.member_status(view, node), MemberStatus::Left(_) | MemberStatus::Replaced(_))
    }

    /// Returns the numbers of the joins, leaves, replacements and changes of the replication factor after the initial
    /// joins, oldest first.
    pub fn topology_changes(&self) -> &[u32] {
        &self.topology_changes
    }

    /// Returns a node's membership status, according to the latest change about that node which `view` contains.
    pub fn member_status(&self, view: &View, node: NodeId) -> MemberStatus {
        let by_node = self.by_node.get(node.index()).map_or(&[][..], |list| list);
        for &number in by_node.iter().rev() {
            if view.contains(number) {
                let change = self.get(number);
                if !self.aborts.is_empty()
                    && let Some(abort) = self.known_abort(view, number)
                {
                    // A node that has failed to join counts as having left, so that it can still gossip the failure.
                    if change.kind.added_node() == Some(node) {
                        return MemberStatus::Left(self.get(abort).issued_at);
                    }
                    continue;
                }
                return match change.kind {
                    ChangeKind::Join(_) => MemberStatus::Member,
                    ChangeKind::Replace { new, .. } if new == node => MemberStatus::Member,
                    ChangeKind::Leave(_) => MemberStatus::Left(change.issued_at),
                    ChangeKind::Replace { .. } => MemberStatus::Replaced(change.issued_at),
                    any_report!() | ChangeKind::SetReplication(_) => {
                        unreachable!("only joins, leaves and replacements are indexed by node")
                    }
                };
            }
        }
        MemberStatus::Unknown
    }

    /// Returns the members according to `view` once its pending changes are complete, sorted by id.
    pub fn members(&self, view: &View) -> Vec<NodeId> {
        let nodes = (0..self.by_node.len() as u32).map(NodeId);
        nodes.filter(|&node| self.member_status(view, node) == MemberStatus::Member).collect()
    }
}

impl ChangeKind {
    /// Returns the node that this change removes from the ring, if any.
    pub fn removed_node(self) -> Option<NodeId> {
        match self {
            ChangeKind::Leave(node) | ChangeKind::Replace { old: node, .. } => Some(node),
            ChangeKind::Join(_) | any_report!() | ChangeKind::SetReplication(_) => None,
        }
    }

    /// Returns the node that this change adds to the ring, if any.
    pub fn added_node(self) -> Option<NodeId> {
        match self {
            ChangeKind::Join(node) | ChangeKind::Replace { new: node, .. } => Some(node),
            ChangeKind::Leave(_) | any_report!() | ChangeKind::SetReplication(_) => None,
        }
    }

    /// Returns whether this change replaces one node by another.
    pub fn is_replacement(self) -> bool {
        matches!(self, ChangeKind::Replace { .. })
    }

    /// Returns the nodes that this change adds or removes.
    pub fn nodes(self) -> SmallVec<NodeId, 2> {
        match self {
            ChangeKind::Join(node) | ChangeKind::Leave(node) => SmallVec::from([node]),
            ChangeKind::Replace { old, new } => SmallVec::from([old, new]),
            any_report!() | ChangeKind::SetReplication(_) => SmallVec::new(),
        }
    }
}

/// Returns the fraction of node pairs whose membership views are equal, or 1 if there are fewer than two nodes.
pub fn agreement<'a>(views: impl IntoIterator<Item = &'a View>) -> f64 {
    let mut groups: BTreeMap<u128, u64> = BTreeMap::new();
    for view in views {
        *groups.entry(view.hash()).or_default() += 1;
    }
    let pairs = |count: u64| count * count.saturating_sub(1) / 2;
    match pairs(groups.values().sum()) {
        0 => 1.0,
        total_pairs => groups.values().map(|&count| pairs(count)).sum::<u64>() as f64 / total_pairs as f64,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ISSUED_AT: SimTime = SimTime(5);

    #[test]
    fn membership_follows_view() {
        let mut log = ChangeLog::new(&[NodeId(0), NodeId(1)]);
        let mut view = View::below(log.initial_count());
        let join = log.announce(ISSUED_AT, ChangeKind::Join(NodeId(3)), true);
        let replace = log.announce(ISSUED_AT, ChangeKind::Replace { old: NodeId(0), new: NodeId(2) }, true);
        assert_eq!(log.members(&view), [NodeId(0), NodeId(1)], "changes outside the view are ignored");
        view.insert(replace);
        assert_eq!(log.members(&view), [NodeId(1), NodeId(2)]);
        assert_eq!(log.member_status(&view, NodeId(0)), MemberStatus::Replaced(ISSUED_AT));
        assert_eq!(log.member_status(&view, NodeId(3)), MemberStatus::Unknown);
        view.insert(join);
        assert_eq!(log.member_status(&view, NodeId(3)), MemberStatus::Member);
        assert_eq!(log.members(&View::empty()), []);
    }

    #[test]
    fn agreement_counts_pairs() {
        let (mine, other) = (View::below(2), View::below(3));
        assert_eq!(agreement([&mine]), 1.0);
        assert_eq!(agreement([&mine, &mine, &other, &mine]), 0.5);
    }
}
