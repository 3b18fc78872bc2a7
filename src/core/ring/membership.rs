//! Membership: the history of changes that administrators have announced (Dynamo §4.8.1, §4.9).
//!
//! An announced change is pending until every node that receives a range by it has the whole range and announces this
//! with a change of its own, [`ChangeKind::Ready`]; until then requests use the old ring. Unreachability never changes
//! the membership. The changes that a node knows are in `view`, the rings that follow in `placement`.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::collections::BTreeMap;

use smallvec::SmallVec;

use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;

use super::view::View;

/// What a change does to the membership (Dynamo §4.8.1).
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
    /// The replication factor changes. The number is the index of the layout's era that has the new factor.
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
}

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
    by_node: Vec<SmallVec<[u32; 2]>>,
    /// The number of each [`ChangeKind::Ready`] announcement, by the id of its step and the announcing node.
    ready: BTreeMap<(u128, NodeId), u32>,
    /// The numbers of the joins, leaves, replacements and changes of the replication factor after the initial joins,
    /// oldest first.
    structural: Vec<u32>,
    /// The steps of several changes for which some node is ready. Each pair has the hash of the changes in force before
    /// the step, and the numbers of the step's changes.
    joint: Vec<(u128, Vec<u32>)>,
}

impl ChangeLog {
    /// Creates a log that contains one join for each initial member.
    pub fn new(members: &[NodeId]) -> ChangeLog {
        let mut log = ChangeLog {
            changes: Vec::new(),
            initial: 0,
            by_node: Vec::new(),
            ready: BTreeMap::new(),
            structural: Vec::new(),
            joint: Vec::new(),
        };
        for &node in members {
            log.announce(SimTime::ZERO, ChangeKind::Join(node), true);
        }
        log.initial = members.len() as u32;
        log.structural.clear();
        log
    }

    /// Announces a change and returns its number.
    pub fn announce(&mut self, at: SimTime, kind: ChangeKind, moves_nothing: bool) -> u32 {
        let number = self.changes.len() as u32;
        match kind {
            ChangeKind::Ready { by, to, .. } => {
                self.ready.entry((to, by)).or_insert(number);
            }
            ChangeKind::Join(_) | ChangeKind::Leave(_) | ChangeKind::Replace { .. } | ChangeKind::SetReplication(_) => {
                self.structural.push(number);
                for node in kind.nodes() {
                    if self.by_node.len() <= node.index() {
                        self.by_node.resize_with(node.index() + 1, SmallVec::new);
                    }
                    self.by_node[node.index()].push(number);
                }
            }
        }
        self.changes.push(Change { issued_at: at, kind, skips_transfer: moves_nothing });
        number
    }

    /// Returns the membership change with this number.
    pub fn get(&self, number: u32) -> Change {
        self.changes[number as usize]
    }

    /// The number of initial joins.
    pub fn initial_count(&self) -> u32 {
        self.initial
    }

    /// Whether `node` was a member when the run began.
    pub(crate) fn is_initial_member(&self, node: NodeId) -> bool {
        let first_change = self.by_node.get(node.index()).and_then(|changes| changes.first());
        first_change.is_some_and(|&number| number < self.initial)
    }

    /// The number of changes.
    pub fn len(&self) -> u32 {
        self.changes.len() as u32
    }

    /// The number of the log entry in which the node `by` announced that it has all data for the step with the id `to`.
    pub fn ready_entry(&self, to: u128, by: NodeId) -> Option<u32> {
        self.ready.get(&(to, by)).copied()
    }

    /// Whether `view` contains the announcement that `node` has all data for the step with the id `to`.
    pub fn is_ready(&self, view: &View, to: u128, node: NodeId) -> bool {
        self.ready_entry(to, node).is_some_and(|number| view.contains(number))
    }

    /// Whether any node has announced that it has all data for the step with the id `to`.
    pub fn is_any_ready(&self, to: u128) -> bool {
        self.ready.range((to, NodeId(0))..=(to, NodeId(u32::MAX))).next().is_some()
    }

    /// Records that `changes` take effect together, before a node announces that it is ready for them. A step of a
    /// single change needs no record.
    pub fn record_joint_step(&mut self, from: u128, changes: &[u32]) {
        if changes.len() > 1 && !self.joint_steps(from).any(|known| known == changes) {
            self.joint.push((from, changes.to_vec()));
        }
    }

    /// The recorded groups of changes that take effect together, starting from the membership whose hash is `from`.
    /// Some node is ready for each group.
    pub fn joint_steps(&self, from: u128) -> impl Iterator<Item = &[u32]> {
        self.joint.iter().filter(move |(name, _)| *name == from).map(|(_, changes)| &changes[..])
    }

    /// Whether a view knows that a node has left or was replaced, or is about to.
    pub fn is_removed(&self, view: &View, node: NodeId) -> bool {
        matches!(self.member_status(view, node), MemberStatus::Left(_) | MemberStatus::Replaced(_))
    }

    /// The numbers of the joins, leaves, replacements and changes of the replication factor after the initial joins,
    /// oldest first.
    pub fn topology_changes(&self) -> &[u32] {
        &self.structural
    }

    /// A node's membership status, according to the latest change about that node which `view` contains.
    pub fn member_status(&self, view: &View, node: NodeId) -> MemberStatus {
        let by_node = self.by_node.get(node.index()).map_or(&[][..], |list| list);
        for &number in by_node.iter().rev() {
            if view.contains(number) {
                let change = self.get(number);
                return match change.kind {
                    ChangeKind::Join(_) => MemberStatus::Member,
                    ChangeKind::Replace { new, .. } if new == node => MemberStatus::Member,
                    ChangeKind::Leave(_) => MemberStatus::Left(change.issued_at),
                    ChangeKind::Replace { .. } => MemberStatus::Replaced(change.issued_at),
                    ChangeKind::Ready { .. } | ChangeKind::SetReplication(_) => {
                        unreachable!("it makes nobody come or go")
                    }
                };
            }
        }
        MemberStatus::Unknown
    }

    /// The members according to `view` once its pending changes are complete, sorted by id.
    pub fn members(&self, view: &View) -> Vec<NodeId> {
        let nodes = (0..self.by_node.len() as u32).map(NodeId);
        nodes.filter(|&node| self.member_status(view, node) == MemberStatus::Member).collect()
    }
}

impl ChangeKind {
    /// The node that this change removes from the ring, if any.
    pub fn removed_node(self) -> Option<NodeId> {
        match self {
            ChangeKind::Leave(node) | ChangeKind::Replace { old: node, .. } => Some(node),
            ChangeKind::Join(_) | ChangeKind::Ready { .. } | ChangeKind::SetReplication(_) => None,
        }
    }

    /// Whether this change replaces one node by another.
    pub fn is_replacement(self) -> bool {
        matches!(self, ChangeKind::Replace { .. })
    }

    /// The nodes that this change adds or removes.
    pub fn nodes(self) -> SmallVec<[NodeId; 2]> {
        match self {
            ChangeKind::Join(node) | ChangeKind::Leave(node) => SmallVec::from_slice(&[node]),
            ChangeKind::Replace { old, new } => SmallVec::from_slice(&[old, new]),
            ChangeKind::Ready { .. } | ChangeKind::SetReplication(_) => SmallVec::new(),
        }
    }
}

/// The fraction of node pairs whose membership views are equal, or 1 if there are fewer than two nodes.
pub fn agreement<'a>(views: impl IntoIterator<Item = &'a View>) -> f64 {
    let mut groups: BTreeMap<u128, u64> = BTreeMap::new();
    for view in views {
        *groups.entry(view.hash()).or_default() += 1;
    }
    let pairs = |count: u64| count * count.saturating_sub(1) / 2;
    match pairs(groups.values().sum()) {
        0 => 1.0,
        all => groups.values().map(|&count| pairs(count)).sum::<u64>() as f64 / all as f64,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const AT: SimTime = SimTime(5);

    #[test]
    fn a_view_says_who_is_a_member() {
        let mut log = ChangeLog::new(&[NodeId(0), NodeId(1)]);
        let mut view = View::below(log.initial_count());
        let join = log.announce(AT, ChangeKind::Join(NodeId(3)), true);
        let replace = log.announce(AT, ChangeKind::Replace { old: NodeId(0), new: NodeId(2) }, true);
        assert_eq!(log.members(&view), [NodeId(0), NodeId(1)], "the log has news that the view has not");
        view.insert(replace);
        assert_eq!(log.members(&view), [NodeId(1), NodeId(2)]);
        assert_eq!(log.member_status(&view, NodeId(0)), MemberStatus::Replaced(AT));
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
