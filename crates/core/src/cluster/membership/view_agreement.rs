//! Measures the agreement between the nodes' membership views. The counts are updated incrementally whenever a view
//! changes.

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::observation::ViewGauges;
use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};
use crate::node::Node;
use crate::ring::View;

/// Counts how many running members hold each distinct membership view.
pub(crate) struct ViewTracker {
    nodes: Vec<NodeViewState>,
    /// The number of running members that hold each view, keyed by view hash.
    holders: BTreeMap<u128, u64>,
    /// Likewise for running nodes that have left the ring, which may never learn of further changes.
    departed_holders: BTreeMap<u128, u64>,
    /// The ids of the announced joins, leaves and replacements, excluding the later entries that mark a node as ready.
    announced_changes: Vec<u32>,
    /// The number of running members that are missing an announced change.
    uninformed_count: u64,
    last_change_at: Option<SimTime>,
    all_informed_at: Option<SimTime>,
    /// The hash of every view that a running node has held.
    seen_views: BTreeSet<u128>,
    /// When a previously unseen view last appeared.
    pub last_new_view_at: SimTime,
    /// The lowest agreement in the run, up to `min_updated_at`.
    pub min_agreement: f64,
    /// The lowest agreement between the last gauge reading and `min_updated_at`.
    recent_min: Option<f64>,
    min_updated_at: SimTime,
}

#[derive(Clone, Copy)]
struct NodeViewState {
    hash: u128,
    /// Whether the node is running, and is or was a member.
    is_counted: bool,
    has_departed: bool,
    is_informed: bool,
}

impl ViewTracker {
    pub(crate) fn new(nodes: &[Node], members: &[NodeId]) -> ViewTracker {
        ViewTracker::from_hashes(nodes.iter().map(|node| node.view().hash()), members)
    }

    fn from_hashes(hashes: impl Iterator<Item = u128>, members: &[NodeId]) -> ViewTracker {
        let node = |hash| NodeViewState { hash, is_counted: false, has_departed: false, is_informed: true };
        let mut views = ViewTracker {
            nodes: hashes.map(node).collect(),
            holders: BTreeMap::new(),
            departed_holders: BTreeMap::new(),
            announced_changes: Vec::new(),
            uninformed_count: 0,
            last_change_at: None,
            all_informed_at: None,
            seen_views: BTreeSet::new(),
            last_new_view_at: SimTime::ZERO,
            min_agreement: 1.0,
            recent_min: None,
            min_updated_at: SimTime::ZERO,
        };
        for &node in members {
            views.update(node, |state| state.is_counted = true);
        }
        views
    }

    /// Updates the agreement minima up to `now`. Values that last for zero time are ignored, as when all nodes learn of
    /// a change at the same instant.
    fn update_minima(&mut self, now: SimTime) {
        if std::mem::replace(&mut self.min_updated_at, now) < now {
            let agreement = self.agreement();
            self.min_agreement = self.min_agreement.min(agreement);
            self.recent_min = Some(self.recent_min.unwrap_or(1.0).min(agreement));
        }
    }

    pub(crate) fn take_gauges(&mut self, now: SimTime) -> ViewGauges {
        self.update_minima(now);
        let members = self.holders.values().sum::<u64>();
        ViewGauges {
            agreement: self.agreement(),
            agreement_min: self.recent_min.take().unwrap_or(1.0),
            distinct_views: self.distinct_views(),
            informed_fraction: if members == 0 {
                1.0
            } else {
                (members - self.uninformed_count) as f64 / members as f64
            },
        }
    }

    /// Applies `modify` to a node's state, and adjusts the counts.
    fn update(&mut self, node: NodeId, modify: impl FnOnce(&mut NodeViewState)) {
        let old = self.nodes[node.index()];
        modify(&mut self.nodes[node.index()]);
        let new = self.nodes[node.index()];
        for (state, delta) in [(new, 1), (old, -1)].into_iter().filter(|(state, _)| state.is_counted) {
            let holders = if state.has_departed { &mut self.departed_holders } else { &mut self.holders };
            let count = holders.entry(state.hash).or_insert(0);
            *count = count.wrapping_add_signed(delta);
            if *count == 0 {
                holders.remove(&state.hash);
            }
            if !state.has_departed && !state.is_informed {
                self.uninformed_count = self.uninformed_count.wrapping_add_signed(delta);
            }
            self.seen_views.insert(state.hash);
        }
    }

    fn update_at(&mut self, now: SimTime, node: NodeId, modify: impl FnOnce(&mut NodeViewState)) {
        self.update_minima(now);
        self.update(node, modify);
        self.update_all_informed_at(now);
    }

    /// Records that a membership change was announced, and which nodes know it already. The time to convergence is
    /// measured from `now`.
    pub(crate) fn on_change_announced(&mut self, now: SimTime, change: u32, knows: impl Fn(NodeId) -> bool) {
        self.announced_changes.push(change);
        self.last_change_at = Some(now);
        self.all_informed_at = None;
        for node in (0..self.nodes.len() as u32).map(NodeId) {
            if self.nodes[node.index()].is_informed && !knows(node) {
                self.update(node, |state| state.is_informed = false);
            }
        }
        self.update_all_informed_at(now);
    }

    /// Records a node's new view. A spare node is counted from the time it first receives a view.
    pub(crate) fn on_view_changed(&mut self, now: SimTime, node: NodeId, view: &View) {
        if !self.seen_views.contains(&view.hash()) {
            self.last_new_view_at = now;
        }
        let is_informed = self.nodes[node.index()].is_informed
            || self.announced_changes.iter().rev().all(|change| view.contains(*change));
        self.update_at(now, node, |state| {
            state.hash = view.hash();
            state.is_counted = true;
            state.is_informed = is_informed;
        });
    }

    /// Records a view that the simulator has imposed on a node, running or not. This affects neither whether the node
    /// is counted nor the time of convergence.
    pub(crate) fn overwrite_view(&mut self, node: NodeId, view_hash: u128) {
        self.update(node, |state| state.hash = view_hash);
    }

    /// Records that a node has stopped or started. Only running nodes count towards agreement.
    pub(crate) fn set_running(&mut self, now: SimTime, node: NodeId, is_running: bool, is_member: bool) {
        self.update_at(now, node, |state| state.is_counted = is_running && (is_member || state.is_counted));
    }

    /// Records that a node has left the ring, or has entered it.
    pub(crate) fn set_departed(&mut self, now: SimTime, node: NodeId, has_departed: bool) {
        self.update_at(now, node, |state| state.has_departed = has_departed);
    }

    fn update_all_informed_at(&mut self, now: SimTime) {
        if self.uninformed_count == 0 && !self.holders.is_empty() {
            self.all_informed_at.get_or_insert(now);
        } else if self.uninformed_count > 0 {
            self.all_informed_at = None;
        }
    }

    /// Returns the fraction of pairs of running members that hold the same view, or 1 if there are no pairs.
    pub(crate) fn agreement(&self) -> f64 {
        let members: u64 = self.holders.values().sum();
        let agreeing: u64 = self.holders.values().map(|holders| holders * (holders - 1)).sum();
        if members < 2 { 1.0 } else { agreeing as f64 / (members * (members - 1)) as f64 }
    }

    /// Returns the number of distinct views among the running members.
    pub(crate) fn distinct_views(&self) -> u64 {
        self.holders.len() as u64
    }

    /// Returns whether all running nodes that are or were members hold the same view.
    pub(crate) fn all_agree(&self) -> bool {
        let mut views = self.holders.keys().chain(self.departed_holders.keys());
        views.next().is_none_or(|first| views.all(|other| other == first))
    }

    /// Returns the number of gossip rounds and the time from the last membership change until all running members knew
    /// all changes; `None` if there was no change or some still do not.
    pub(crate) fn convergence(&self, period: Option<Span>) -> Option<(u64, Span)> {
        let (from, to) = (self.last_change_at?, self.all_informed_at?);
        let duration = to.since(from);
        let rounds = period.map_or(0, |period| to.0 / period.0 - from.0 / period.0);
        Some((rounds, duration))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tracker(members: u32) -> ViewTracker {
        ViewTracker::from_hashes([View::below(7).hash(); 5].into_iter(), &(0..members).map(NodeId).collect::<Vec<_>>())
    }

    #[test]
    fn agreement_is_fraction_of_pairs_with_equal_views() {
        let mut views = tracker(4);
        assert_eq!(views.agreement(), 1.0);
        views.on_change_announced(SimTime(500), 7, |_| false);
        views.on_view_changed(SimTime(500), NodeId(0), &View::below(8));
        assert_eq!(views.agreement(), 3.0 / 6.0);
        views.on_view_changed(SimTime(900), NodeId(1), &View::below(8));
        assert_eq!(views.agreement(), 2.0 / 6.0);
        views.on_view_changed(SimTime(1_100), NodeId(2), &View::below(8));
        views.on_view_changed(SimTime(2_100), NodeId(3), &View::below(8));
        assert_eq!((views.agreement(), views.distinct_views()), (1.0, 1));
        assert_eq!(views.convergence(Some(Span(1_000))), Some((2, Span(1_600))), "rounds at 1000 and 2000");
        views.on_view_changed(SimTime(5_000), NodeId(0), &View::below(9));
        assert_eq!(
            views.convergence(Some(Span(1_000))),
            Some((2, Span(1_600))),
            "a ready entry must not affect convergence"
        );
    }

    #[test]
    fn agreement_ignores_stopped_nodes() {
        let mut views = tracker(3);
        views.on_view_changed(SimTime(1), NodeId(2), &View::below(9));
        assert!(views.agreement() < 1.0);
        views.set_running(SimTime(2), NodeId(2), false, true);
        assert_eq!(views.agreement(), 1.0);
        views.set_running(SimTime(3), NodeId(2), true, true);
        assert!(views.agreement() < 1.0);
    }
}
