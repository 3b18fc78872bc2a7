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
    /// One node takes the place of another.
    Replace {
        /// The node that leaves.
        old: NodeId,
        /// The node that joins.
        new: NodeId,
    },
    /// Keys have another number of copies from now on: that of this era of the layout.
    Replicate(u32),
    /// A node has received all the ranges that a change assigns to it.
    Ready {
        /// Number of that change.
        change: u32,
        by: NodeId,
        /// Identifies the changes that are in force once this one is, on which the ranges depend.
        to: u128,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Change {
    /// When it was announced.
    pub issued_at: SimTime,
    pub kind: ChangeKind,
    /// Whether no node needs to become ready: no key existed when it was announced, or a node joins without data.
    pub moves_nothing: bool,
}

/// The membership of a node in a view.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Standing {
    /// It has never been a member.
    Stranger,
    /// It is a member, or will become one.
    Member,
    /// It has left, or will leave; announced at this time.
    Left(SimTime),
    /// It was replaced, or will be; announced at this time.
    Replaced(SimTime),
}

/// All changes of a run, numbered in the order in which they were announced. The first are the joins of
/// the initial members.
#[derive(Clone, Debug)]
pub struct ChangeLog {
    changes: Vec<Change>,
    initial: u32,
    /// The joins and leaves of each node, in order.
    about: Vec<SmallVec<[u32; 2]>>,
    /// Announcements of readiness, by target and node.
    ready: BTreeMap<(u128, NodeId), u32>,
    /// Joins, leaves and replacements after the initial joins, in order.
    structural: Vec<u32>,
    /// Steps of several changes for which a node is ready: the name of the changes in force before, and theirs.
    joint: Vec<(u128, Vec<u32>)>,
}

impl ChangeLog {
    /// The initial log.
    pub fn new(members: &[NodeId]) -> ChangeLog {
        let mut log = ChangeLog {
            changes: Vec::new(),
            initial: 0,
            about: Vec::new(),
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
            ChangeKind::Join(_) | ChangeKind::Leave(_) | ChangeKind::Replace { .. } | ChangeKind::Replicate(_) => {
                self.structural.push(number);
                for node in kind.nodes() {
                    if self.about.len() <= node.index() {
                        self.about.resize_with(node.index() + 1, SmallVec::new);
                    }
                    self.about[node.index()].push(number);
                }
            }
        }
        self.changes.push(Change { issued_at: at, kind, moves_nothing });
        number
    }

    /// The change of a number.
    pub fn get(&self, number: u32) -> Change {
        self.changes[number as usize]
    }

    /// The number of initial joins.
    pub fn initial(&self) -> u32 {
        self.initial
    }

    /// The number of changes.
    pub fn len(&self) -> u32 {
        self.changes.len() as u32
    }

    /// The change by which a node announced its readiness for this target.
    pub fn ready(&self, to: u128, by: NodeId) -> Option<u32> {
        self.ready.get(&(to, by)).copied()
    }

    /// Whether a view knows that a node is ready for this target.
    pub fn is_ready(&self, view: &View, to: u128, node: NodeId) -> bool {
        self.ready(to, node).is_some_and(|number| view.contains(number))
    }

    /// Whether any node has announced its readiness for this target.
    pub fn anybody_ready(&self, to: u128) -> bool {
        self.ready.range((to, NodeId(0))..=(to, NodeId(u32::MAX))).next().is_some()
    }

    /// Remembers the changes of a step for which a node is about to announce its readiness, if there are several.
    pub fn note_step(&mut self, from: u128, changes: &[u32]) {
        if changes.len() > 1 && !self.joint_steps(from).any(|known| known == changes) {
            self.joint.push((from, changes.to_vec()));
        }
    }

    /// The steps of several changes from these changes in force for which any node is ready.
    pub fn joint_steps(&self, from: u128) -> impl Iterator<Item = &[u32]> {
        self.joint.iter().filter(move |(name, _)| *name == from).map(|(_, changes)| &changes[..])
    }

    /// Whether a view knows that a node has left or was replaced, or is about to.
    pub fn is_removed(&self, view: &View, node: NodeId) -> bool {
        matches!(self.standing(view, node), Standing::Left(_) | Standing::Replaced(_))
    }

    /// Joins, leaves and replacements after the beginning, in order.
    pub fn structural(&self) -> &[u32] {
        &self.structural
    }

    /// The membership of a node in a view. Looks at the changes about this node only.
    pub fn standing(&self, view: &View, node: NodeId) -> Standing {
        let about = self.about.get(node.index()).map_or(&[][..], |list| list);
        for &number in about.iter().rev() {
            if view.contains(number) {
                let change = self.get(number);
                return match change.kind {
                    ChangeKind::Join(_) => Standing::Member,
                    ChangeKind::Replace { new, .. } if new == node => Standing::Member,
                    ChangeKind::Leave(_) => Standing::Left(change.issued_at),
                    ChangeKind::Replace { .. } => Standing::Replaced(change.issued_at),
                    ChangeKind::Ready { .. } | ChangeKind::Replicate(_) => unreachable!("it makes nobody come or go"),
                };
            }
        }
        Standing::Stranger
    }

    /// The members by a view, pending changes included, sorted.
    #[cfg(test)]
    pub fn members(&self, view: &View) -> Vec<NodeId> {
        let nodes = (0..self.about.len() as u32).map(NodeId);
        nodes.filter(|&node| self.standing(view, node) == Standing::Member).collect()
    }
}

impl ChangeKind {
    /// The node that is taken out of the ring.
    pub fn removes(self) -> Option<NodeId> {
        match self {
            ChangeKind::Leave(node) | ChangeKind::Replace { old: node, .. } => Some(node),
            ChangeKind::Join(_) | ChangeKind::Ready { .. } | ChangeKind::Replicate(_) => None,
        }
    }

    /// Whether one node takes the place of another.
    pub fn replaces(self) -> bool {
        matches!(self, ChangeKind::Replace { .. })
    }

    /// The nodes that join or leave.
    pub fn nodes(self) -> SmallVec<[NodeId; 2]> {
        match self {
            ChangeKind::Join(node) | ChangeKind::Leave(node) => SmallVec::from_slice(&[node]),
            ChangeKind::Replace { old, new } => SmallVec::from_slice(&[old, new]),
            ChangeKind::Ready { .. } | ChangeKind::Replicate(_) => SmallVec::new(),
        }
    }
}

/// The share of pairs of nodes whose views are equal; 1 if there are fewer than two nodes.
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
        let mut view = View::below(log.initial());
        let join = log.announce(AT, ChangeKind::Join(NodeId(3)), true);
        let replace = log.announce(AT, ChangeKind::Replace { old: NodeId(0), new: NodeId(2) }, true);
        assert_eq!(log.members(&view), [NodeId(0), NodeId(1)], "the log has news that the view has not");
        view.insert(replace);
        assert_eq!(log.members(&view), [NodeId(1), NodeId(2)]);
        assert_eq!(log.standing(&view, NodeId(0)), Standing::Replaced(AT));
        assert_eq!(log.standing(&view, NodeId(3)), Standing::Stranger);
        view.insert(join);
        assert_eq!(log.standing(&view, NodeId(3)), Standing::Member);
        assert_eq!(log.members(&View::empty()), []);
    }

    #[test]
    fn agreement_counts_pairs() {
        let (mine, other) = (View::below(2), View::below(3));
        assert_eq!(agreement([&mine]), 1.0);
        assert_eq!(agreement([&mine, &mine, &other, &mine]), 0.5);
    }
}
