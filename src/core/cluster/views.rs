//! Measures how far the nodes' membership views agree. The counts are updated with every change of a view.

use std::collections::BTreeMap;

use super::observation::ViewLevels;
use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};
use crate::node::Node;

/// Counts how many running members hold each distinct membership view.
pub(super) struct Views {
    view_of: Vec<u128>,
    /// Whether each node is included in the counts, because it is running and is or was a member.
    is_counted: Vec<bool>,
    holders: BTreeMap<u128, u64>,
    last_change: Option<SimTime>,
    agreed_at: Option<SimTime>,
    /// The number of each view that a running member has held, in the order in which they arose.
    numbers: BTreeMap<u128, usize>,
    /// When the last of them arose.
    pub newest_at: SimTime,
    /// The lowest agreement in the run, and since the levels were last taken, both until `counted_to`.
    pub agreement_min: f64,
    recent_min: Option<f64>,
    counted_to: SimTime,
}

impl Views {
    pub fn new(nodes: &[Node], members: &[NodeId]) -> Views {
        let mut views = Views {
            view_of: nodes.iter().map(|node| node.view().hash()).collect(),
            is_counted: vec![false; nodes.len()],
            holders: BTreeMap::new(),
            last_change: None,
            agreed_at: None,
            numbers: BTreeMap::new(),
            newest_at: SimTime::ZERO,
            agreement_min: 1.0,
            recent_min: None,
            counted_to: SimTime::ZERO,
        };
        for &node in members {
            views.add(node);
        }
        views
    }

    /// An agreement that lasts no time does not count, as when all nodes learn of a change in one instant.
    fn count_until(&mut self, now: SimTime) {
        if std::mem::replace(&mut self.counted_to, now) < now {
            let agreement = self.agreement();
            (self.agreement_min, self.recent_min) =
                (self.agreement_min.min(agreement), Some(self.recent_min.unwrap_or(1.0).min(agreement)));
        }
    }

    pub fn take_levels(&mut self, now: SimTime) -> ViewLevels {
        self.count_until(now);
        let newest = self.holders.iter().max_by_key(|(view, _)| self.numbers[view]);
        let informed = newest.map_or(1.0, |(_, holders)| *holders as f64 / self.holders.values().sum::<u64>() as f64);
        ViewLevels {
            agreement: self.agreement(),
            agreement_min: self.recent_min.take().unwrap_or(1.0),
            rings: self.groups(),
            informed,
        }
    }

    fn add(&mut self, node: NodeId) {
        let next = self.numbers.len();
        self.numbers.entry(self.view_of[node.index()]).or_insert(next);
        *self.holders.entry(self.view_of[node.index()]).or_insert(0) += 1;
        self.is_counted[node.index()] = true;
    }

    fn remove(&mut self, node: NodeId) {
        let view = self.view_of[node.index()];
        let holders = self.holders.get_mut(&view).expect("its view is counted");
        *holders -= 1;
        if *holders == 0 {
            self.holders.remove(&view);
        }
        self.is_counted[node.index()] = false;
    }

    /// Records that a membership change was announced. The time to convergence is measured from `now`.
    pub fn announced(&mut self, now: SimTime) {
        self.last_change = Some(now);
        self.agreed_at = None;
        self.check_agreement(now);
    }

    /// Records the hash of a node's new view. A spare node is counted from the time it first receives a view.
    pub fn changed(&mut self, now: SimTime, node: NodeId, view: u128) {
        self.count_until(now);
        if !self.numbers.contains_key(&view) {
            self.newest_at = now;
        }
        if self.is_counted[node.index()] {
            self.remove(node);
        }
        self.view_of[node.index()] = view;
        self.add(node);
        self.check_agreement(now);
    }

    /// Records a view that the simulator has imposed on a node, running or not. This affects neither whether the node
    /// is counted nor the time of convergence.
    pub fn replace(&mut self, node: NodeId, view: u128) {
        let is_counted = self.is_counted[node.index()];
        if is_counted {
            self.remove(node);
        }
        self.view_of[node.index()] = view;
        if is_counted {
            self.add(node);
        }
    }

    /// Records that a node has stopped or started. Only running nodes count towards agreement.
    pub fn set_running(&mut self, now: SimTime, node: NodeId, is_running: bool, member: bool) {
        self.count_until(now);
        if is_running && member && !self.is_counted[node.index()] {
            self.add(node);
        } else if !is_running && self.is_counted[node.index()] {
            self.remove(node);
        }
        self.check_agreement(now);
    }

    fn check_agreement(&mut self, now: SimTime) {
        if self.holders.len() == 1 && self.last_change.is_some() {
            self.agreed_at.get_or_insert(now);
        } else {
            self.agreed_at = None;
        }
    }

    /// Share of pairs of running members that hold the same view; 1 if there are no pairs.
    pub fn agreement(&self) -> f64 {
        let members: u64 = self.holders.values().sum();
        let agreeing: u64 = self.holders.values().map(|holders| holders * (holders - 1)).sum();
        if members < 2 { 1.0 } else { agreeing as f64 / (members * (members - 1)) as f64 }
    }

    /// The number of distinct views among the running members.
    pub fn groups(&self) -> u64 {
        self.holders.len() as u64
    }

    /// Returns the number of gossip rounds and the time from the last membership change until all views agreed; `None`
    /// if there was no change or views still differ.
    pub fn convergence(&self, period: Option<Span>) -> Option<(u64, Span)> {
        let (from, to) = (self.last_change?, self.agreed_at?);
        let took = to.since(from);
        let rounds = period.map_or(0, |period| to.0 / period.0 - from.0 / period.0);
        Some((rounds, took))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn views(members: u32) -> Views {
        let mut views = Views {
            view_of: vec![7; 5],
            is_counted: vec![false; 5],
            holders: BTreeMap::new(),
            last_change: None,
            ..Views::new(&[], &[])
        };
        (0..members).for_each(|node| views.add(NodeId(node)));
        views
    }

    #[test]
    fn agreement_is_the_share_of_pairs_with_equal_views() {
        let mut views = views(4);
        assert_eq!(views.agreement(), 1.0);
        views.announced(SimTime(500));
        views.changed(SimTime(500), NodeId(0), 8);
        assert_eq!(views.agreement(), 3.0 / 6.0);
        views.changed(SimTime(900), NodeId(1), 8);
        assert_eq!(views.agreement(), 2.0 / 6.0);
        views.changed(SimTime(1_100), NodeId(2), 8);
        views.changed(SimTime(2_100), NodeId(3), 8);
        assert_eq!((views.agreement(), views.groups()), (1.0, 1));
        assert_eq!(views.convergence(Some(Span(1_000))), Some((2, Span(1_600))), "rounds at 1000 and 2000");
    }

    #[test]
    fn a_stopped_node_does_not_count_for_agreement() {
        let mut views = views(3);
        views.changed(SimTime(1), NodeId(2), 9);
        assert!(views.agreement() < 1.0);
        views.set_running(SimTime(2), NodeId(2), false, true);
        assert_eq!(views.agreement(), 1.0);
        views.set_running(SimTime(3), NodeId(2), true, true);
        assert!(views.agreement() < 1.0);
    }
}
