//! Measures failure detector speed and accuracy (Dynamo §4.8.3) by comparing suspicions with actual downtime.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::collections::{BTreeMap, BTreeSet};

use super::tally::CensoredDurations;
use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;

/// Tracks all suspicions of a run.
#[derive(Clone, Debug, Default)]
pub(crate) struct DetectionTracker {
    nodes: Vec<NodeState>,
    /// Sums over running members, then over members that are down.
    sums: [MemberSums; 2],
    /// Active suspicions by (observer, peer). `None` if the peer is down or either node is not a member.
    active_suspicions: BTreeMap<(NodeId, NodeId), Option<FalseSuspicion>>,
    advanced_to: SimTime,
    /// Whether the `all` window is open. An idle `settle` would dilute the fractions or add its own false suspicions.
    is_measured: bool,
    /// Totals since the last `take_recent` call.
    recent: DetectionTotals,
    /// Covers the whole run for crashes, and the `all` window for everything else.
    pub totals: DetectionTotals,
    /// For each node that is down, the members that have suspected it during this outage.
    detected_by: BTreeMap<NodeId, BTreeSet<NodeId>>,
    /// The number of (outage, member) pairs where the member suspected the node before it recovered.
    pub(super) detected: u64,
    /// The number of (outage, member) pairs where the member ran throughout but never suspected the node.
    pub(super) missed: u64,
}

#[derive(Clone, Copy, Debug, Default)]
struct NodeState {
    is_member: bool,
    is_down: bool,
    /// When the node last went down, came up or joined.
    since: SimTime,
    /// The number of running members that suspect this node.
    suspected_by: u64,
}

impl NodeState {
    fn is_running_member(self) -> bool {
        self.is_member && !self.is_down
    }

    /// Returns whether this member has been running throughout `peer`'s current downtime.
    fn has_witnessed_outage(self, peer: NodeState) -> bool {
        self.is_running_member() && peer.is_member && peer.is_down && self.since <= peer.since
    }
}

/// Running sums over a set of members, so that events need not visit each member.
#[derive(Clone, Copy, Debug, Default)]
struct MemberSums {
    members: u64,
    /// The sums of `suspected_by` and of its square.
    suspicions: u64,
    squares: u64,
}

/// A suspicion of a member that is actually running.
#[derive(Clone, Copy, Debug)]
struct FalseSuspicion {
    since: SimTime,
    is_measured: bool,
}

/// Failure detection statistics for an interval.
#[derive(Clone, Debug, Default)]
pub(crate) struct DetectionTotals {
    /// Nanoseconds summed over ordered pairs of running members: `[suspected, total]`.
    false_suspicion_time: [u128; 2],
    /// Nanoseconds summed over each member and each pair of other running members: `[disagreeing, total]`.
    disagreement_time: [u128; 2],
    /// Time from a crash until it is suspected.
    pub(super) detection_latency: CensoredDurations<11>,
    pub(super) false_suspicion_duration: CensoredDurations<11>,
    /// Suspicion counts: `[total, false]`.
    pub suspicions: [u64; 2],
}

impl DetectionTracker {
    pub(crate) fn new(node_count: u32, members: &[NodeId]) -> DetectionTracker {
        let mut detection =
            DetectionTracker { nodes: vec![NodeState::default(); node_count as usize], ..Default::default() };
        for member in members {
            detection.update(*member, |state| state.is_member = true);
        }
        detection
    }

    fn update(&mut self, node: NodeId, edit: impl FnOnce(&mut NodeState)) {
        let state = &mut self.nodes[node.index()];
        let mut apply = |state: &NodeState, combine: fn(u64, u64) -> u64| {
            if state.is_member {
                let sums = &mut self.sums[usize::from(state.is_down)];
                sums.members = combine(sums.members, 1);
                sums.suspicions = combine(sums.suspicions, state.suspected_by);
                sums.squares = combine(sums.squares, state.suspected_by * state.suspected_by);
            }
        };
        apply(state, |sum, part| sum - part);
        edit(state);
        apply(state, |sum, part| sum + part);
    }

    fn update_totals(&mut self, is_measured: bool, update: impl Fn(&mut DetectionTotals)) {
        update(&mut self.recent);
        if is_measured {
            update(&mut self.totals);
        }
    }

    fn advance(&mut self, now: SimTime) {
        let elapsed = u128::from(now.since(std::mem::replace(&mut self.advanced_to, now)).0);
        if elapsed == 0 {
            return;
        }
        let [running, down] = self.sums;
        let others = running.members.saturating_sub(1);
        let false_pairs = [running.suspicions, running.members * others];
        let mut disagreeing_pairs = [0; 2];
        for (sums, observers) in [(running, others), (down, running.members)] {
            // If s of the observers suspect a member, s × (observers − s) pairs disagree about it.
            let pairs = observers * observers.saturating_sub(1) / 2;
            add(&mut disagreeing_pairs, [sums.suspicions * observers - sums.squares, sums.members * pairs]);
        }
        self.update_totals(self.is_measured, |totals| {
            add(&mut totals.false_suspicion_time, false_pairs.map(|pairs| elapsed * u128::from(pairs)));
            add(&mut totals.disagreement_time, disagreeing_pairs.map(|pairs| elapsed * u128::from(pairs)));
        });
    }

    /// Records that the `all` window opened or closed.
    pub(crate) fn set_measured(&mut self, now: SimTime, is_open: bool) {
        self.advance(now);
        self.is_measured = is_open;
    }

    /// Returns whether both nodes are members and `node` does not yet suspect `peer`.
    pub(super) fn is_new_suspicion(&self, node: NodeId, peer: NodeId) -> bool {
        let are_members = self.nodes[node.index()].is_member && self.nodes[peer.index()].is_member;
        are_members && node != peer && !self.active_suspicions.contains_key(&(node, peer))
    }

    pub(crate) fn on_suspected(&mut self, now: SimTime, node: NodeId, peer: NodeId) {
        if node == peer || self.active_suspicions.contains_key(&(node, peer)) {
            return;
        }
        self.advance(now);
        let [observer, suspect] = [node, peer].map(|id| self.nodes[id.index()]);
        self.update(peer, |state| state.suspected_by += u64::from(observer.is_running_member()));
        self.active_suspicions.insert((node, peer), None);
        self.reclassify_suspicion(now, (node, peer));
        if observer.is_member && suspect.is_member {
            self.update_totals(self.is_measured, |totals| {
                add(&mut totals.suspicions, [1, u64::from(!suspect.is_down)])
            });
        }
        if observer.has_witnessed_outage(suspect) {
            self.detected_by.entry(peer).or_default().insert(node);
            self.update_totals(true, |totals| totals.detection_latency.completed.record(now.since(suspect.since).0));
        }
    }

    pub(crate) fn on_trusted(&mut self, now: SimTime, node: NodeId, peer: NodeId) {
        self.advance(now);
        let Some(false_suspicion) = self.active_suspicions.remove(&(node, peer)) else { return };
        let observer = self.nodes[node.index()];
        self.update(peer, |state| state.suspected_by -= u64::from(observer.is_running_member()));
        self.end_false_suspicion(now, false_suspicion);
    }

    fn end_false_suspicion(&mut self, now: SimTime, false_suspicion: Option<FalseSuspicion>) {
        if let Some(FalseSuspicion { since, is_measured }) = false_suspicion {
            self.update_totals(is_measured, |totals| {
                totals.false_suspicion_duration.completed.record(now.since(since).0)
            });
        }
    }

    /// Starts or ends a false suspicion according to the current state of both nodes.
    fn reclassify_suspicion(&mut self, now: SimTime, pair @ (node, peer): (NodeId, NodeId)) {
        let is_false = self.nodes[node.index()].is_member && self.nodes[peer.index()].is_running_member();
        let false_suspicion = self.active_suspicions.get_mut(&pair).expect("the suspicion is active");
        if is_false {
            false_suspicion.get_or_insert(FalseSuspicion { since: now, is_measured: self.is_measured });
        } else {
            let ended = false_suspicion.take();
            self.end_false_suspicion(now, ended);
        }
    }

    fn peers_suspected_by(&self, node: NodeId) -> Vec<NodeId> {
        self.active_suspicions.range((node, NodeId(0))..=(node, NodeId(u32::MAX))).map(|((_, peer), _)| *peer).collect()
    }

    fn set_node_state(&mut self, now: SimTime, node: NodeId, new_state: NodeState) {
        self.advance(now);
        let [was_running, is_running] =
            [self.nodes[node.index()], new_state].map(|state| u64::from(state.is_running_member()));
        self.update(node, |state| *state = NodeState { since: now, ..new_state });
        for peer in self.peers_suspected_by(node) {
            self.update(peer, |state| state.suspected_by = state.suspected_by + is_running - was_running);
        }
        let pairs: Vec<_> =
            self.active_suspicions.keys().filter(|pair| pair.0 == node || pair.1 == node).copied().collect();
        for pair in pairs {
            self.reclassify_suspicion(now, pair);
        }
    }

    /// Records a crash, which clears the node's suspicions, or a pause, which keeps them.
    pub(crate) fn on_down(&mut self, now: SimTime, node: NodeId, has_crashed: bool) {
        if has_crashed {
            for peer in self.peers_suspected_by(node) {
                self.on_trusted(now, node, peer);
            }
        }
        let state = self.nodes[node.index()];
        if !state.is_down {
            self.set_node_state(now, node, NodeState { is_down: true, ..state });
        }
    }

    /// Counts the members that detected or missed the outage of `peer`.
    fn end_outage(&mut self, peer: NodeId) {
        let detected_by = self.detected_by.remove(&peer).unwrap_or_default();
        let down = self.nodes[peer.index()];
        for (node, observer) in (0..).map(NodeId).zip(&self.nodes) {
            let has_witnessed_outage = observer.has_witnessed_outage(down);
            if detected_by.contains(&node) || has_witnessed_outage && self.active_suspicions.contains_key(&(node, peer))
            {
                self.detected += 1;
            } else if has_witnessed_outage {
                self.missed += 1;
            }
        }
    }

    pub(crate) fn on_up(&mut self, now: SimTime, node: NodeId) {
        self.end_outage(node);
        self.set_node_state(now, node, NodeState { is_down: false, ..self.nodes[node.index()] });
    }

    pub(crate) fn set_member(&mut self, now: SimTime, node: NodeId, is_member: bool) {
        self.set_node_state(now, node, NodeState { is_member, ..self.nodes[node.index()] });
    }

    /// Ends the run. Returns the censored durations: ongoing false suspicions and undetected crashes.
    pub(crate) fn finish(&mut self, now: SimTime) -> DetectionTotals {
        self.take_recent(now);
        for FalseSuspicion { since, is_measured } in
            self.active_suspicions.values().flatten().copied().collect::<Vec<_>>()
        {
            self.update_totals(is_measured, |totals| {
                totals.false_suspicion_duration.unfinished.record(now.since(since).0)
            });
        }
        let nodes: Vec<_> = (0..).map(NodeId).zip(self.nodes.clone()).collect();
        for &(peer, down) in nodes.iter().filter(|(_, state)| state.is_down) {
            self.end_outage(peer);
            for &(node, observer) in &nodes {
                if observer.has_witnessed_outage(down) && !self.active_suspicions.contains_key(&(node, peer)) {
                    self.update_totals(true, |totals| {
                        totals.detection_latency.unfinished.record(now.since(down.since).0)
                    });
                }
            }
        }
        self.take_recent(now)
    }

    /// Returns the totals since the last call.
    pub(crate) fn take_recent(&mut self, now: SimTime) -> DetectionTotals {
        self.advance(now);
        std::mem::take(&mut self.recent)
    }
}

fn add<T: std::ops::AddAssign>(sums: &mut [T; 2], addend: [T; 2]) {
    for (sum, addend) in sums.iter_mut().zip(addend) {
        *sum += addend;
    }
}

fn fraction([numerator, denominator]: [u128; 2]) -> Option<f64> {
    (denominator > 0).then(|| numerator as f64 / denominator as f64)
}

impl DetectionTotals {
    pub(crate) fn merge(&mut self, other: &DetectionTotals) {
        add(&mut self.false_suspicion_time, other.false_suspicion_time);
        add(&mut self.disagreement_time, other.disagreement_time);
        add(&mut self.suspicions, other.suspicions);
        self.detection_latency.merge(&other.detection_latency);
        self.false_suspicion_duration.merge(&other.false_suspicion_duration);
    }

    /// Returns the fraction of time that a running member is suspected, averaged over observers.
    pub(crate) fn false_positive_time_fraction(&self) -> Option<f64> {
        fraction(self.false_suspicion_time)
    }

    /// Returns the fraction of suspicions that were false, if there were any.
    pub(crate) fn false_suspicion_fraction(&self) -> Option<f64> {
        let [total, false_count] = self.suspicions;
        (total > 0).then(|| false_count as f64 / total as f64)
    }

    /// Returns the fraction of running-member pairs that disagree about a third member, averaged over members and time.
    pub(crate) fn disagreement_fraction(&self) -> Option<f64> {
        fraction(self.disagreement_time)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: NodeId = NodeId(0);
    const B: NodeId = NodeId(1);
    const C: NodeId = NodeId(2);

    fn measuring_tracker(members: &[NodeId]) -> DetectionTracker {
        let mut detection = DetectionTracker::new(3, members);
        detection.set_measured(SimTime::ZERO, true);
        detection
    }

    #[test]
    fn records_detection_latency_and_false_suspicion_duration() {
        let mut detection = measuring_tracker(&[A, B]);
        detection.on_suspected(SimTime(100), A, B);
        detection.on_suspected(SimTime(120), A, B);
        detection.on_trusted(SimTime(140), A, B);
        detection.on_down(SimTime(200), B, true);
        detection.on_suspected(SimTime(230), A, B);
        detection.on_up(SimTime(300), B);
        detection.on_trusted(SimTime(310), A, B);
        detection.finish(SimTime(1_000));
        let DetectionTotals { detection_latency: latency, false_suspicion_duration: false_suspicion, .. } =
            &detection.totals;
        assert_eq!((latency.completed.count(), latency.completed.max()), (1, 30));
        assert_eq!(
            (false_suspicion.completed.count(), false_suspicion.completed.sum()),
            (2, 50),
            "the second lasted 10 after the recovery"
        );
        assert_eq!(detection.totals.false_suspicion_fraction(), Some(0.5));
        assert_eq!(detection.totals.false_positive_time_fraction(), Some(50.0 / 1_800.0));
    }

    #[test]
    fn only_running_members_are_counted() {
        let mut detection = measuring_tracker(&[A, B]);
        detection.on_suspected(SimTime(0), C, A);
        detection.set_member(SimTime(100), C, true);
        detection.on_down(SimTime(200), C, false);
        detection.on_up(SimTime(300), C);
        detection.set_member(SimTime(400), C, false);
        detection.finish(SimTime(1_000));
        // There are six ordered pairs for 200 ns, and otherwise two.
        assert_eq!(detection.totals.false_positive_time_fraction(), Some(200.0 / (200.0 * 6.0 + 800.0 * 2.0)));
        // For 200 ns all three nodes have an observer pair; while paused, only C does.
        assert_eq!(detection.totals.disagreement_fraction(), Some(200.0 / 700.0));
        assert_eq!(
            (detection.totals.false_suspicion_duration.completed.sum(), detection.totals.false_suspicion_fraction()),
            (300, None)
        );
    }
}
