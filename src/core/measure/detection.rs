//! The speed and accuracy of failure detection (Dynamo §4.8.3), from the suspicions of members and their real downtimes.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::collections::{BTreeMap, BTreeSet};

use super::tally::CensoredDurations;
use crate::kernel::ids::NodeId;
use crate::kernel::time::SimTime;

/// Tracks all suspicions of a run.
#[derive(Clone, Debug, Default)]
pub struct DetectionTracker {
    nodes: Vec<NodeState>,
    /// Of the members that are running, and of those that are down.
    sums: [Sums; 2],
    /// Current suspicions, by observer and peer. `None` if the peer is down, or one of the two is no member.
    held: BTreeMap<(NodeId, NodeId), Option<Mistake>>,
    advanced_to: SimTime,
    /// Whether the window `all` is open. An idle `settle` would dilute the shares, or add its own mistakes to them.
    is_measured: bool,
    /// Since they were last taken.
    recent: DetectionTotals,
    /// The crashes of the whole run, and everything else of the window `all`.
    pub totals: DetectionTotals,
    /// For each node that is down, the members that have suspected it during this outage.
    detected_by: BTreeMap<NodeId, BTreeSet<NodeId>>,
    /// Pairs of an outage and a member that suspected its node before it was back.
    pub(super) detected: u64,
    /// Pairs of an outage and a member that ran throughout it, and never suspected its node.
    pub(super) missed: u64,
}

#[derive(Clone, Copy, Debug, Default)]
struct NodeState {
    is_member: bool,
    is_down: bool,
    /// When it last went down or came up, or joined.
    since: SimTime,
    /// The running members that suspect it.
    suspected_by: u64,
}

impl NodeState {
    fn is_running_member(self) -> bool {
        self.is_member && !self.is_down
    }

    /// Whether it has had the whole downtime of a peer to notice it.
    fn has_watched(self, peer: NodeState) -> bool {
        self.is_running_member() && peer.is_member && peer.is_down && self.since <= peer.since
    }
}

/// Sums over some members, so that an event need not visit each.
#[derive(Clone, Copy, Debug, Default)]
struct Sums {
    members: u64,
    /// Of their `suspected_by`, and of its squares.
    suspicions: u64,
    squares: u64,
}

/// The suspicion of a member that is running.
#[derive(Clone, Copy, Debug)]
struct Mistake {
    since: SimTime,
    is_measured: bool,
}

/// The suspicions in some time.
#[derive(Clone, Debug, Default)]
pub struct DetectionTotals {
    /// Nanoseconds summed over the ordered pairs of running members: under suspicion, and all.
    false_time: [u128; 2],
    /// Nanoseconds summed over each member and each pair of other running members: in disagreement, and all.
    disagreement_time: [u128; 2],
    /// From a crash to its suspicion.
    pub(super) detection_latency: CensoredDurations<11>,
    /// The lengths of false suspicions.
    pub(super) false_suspicion_duration: CensoredDurations<11>,
    /// Suspicions, and false ones among them.
    pub suspicions: [u64; 2],
}

impl DetectionTracker {
    pub fn new(node_count: u32, members: &[NodeId]) -> DetectionTracker {
        let mut detection =
            DetectionTracker { nodes: vec![NodeState::default(); node_count as usize], ..Default::default() };
        for member in members {
            detection.update(*member, |state| state.is_member = true);
        }
        detection
    }

    fn update(&mut self, node: NodeId, edit: impl FnOnce(&mut NodeState)) {
        let state = &mut self.nodes[node.index()];
        let mut apply = |state: &NodeState, change: fn(u64, u64) -> u64| {
            if state.is_member {
                let sums = &mut self.sums[usize::from(state.is_down)];
                sums.members = change(sums.members, 1);
                sums.suspicions = change(sums.suspicions, state.suspected_by);
                sums.squares = change(sums.squares, state.suspected_by * state.suspected_by);
            }
        };
        apply(state, |sum, part| sum - part);
        edit(state);
        apply(state, |sum, part| sum + part);
    }

    fn count(&mut self, is_measured: bool, add: impl Fn(&mut DetectionTotals)) {
        add(&mut self.recent);
        if is_measured {
            add(&mut self.totals);
        }
    }

    fn advance(&mut self, now: SimTime) {
        let span = u128::from(now.since(std::mem::replace(&mut self.advanced_to, now)).0);
        if span == 0 {
            return;
        }
        let [running, down] = self.sums;
        let others = running.members.saturating_sub(1);
        let wrong = [running.suspicions, running.members * others];
        let mut apart = [0; 2];
        for (sums, observers) in [(running, others), (down, running.members)] {
            // If s of the observers suspect a member, s × (observers − s) pairs disagree about it.
            let pairs = observers * observers.saturating_sub(1) / 2;
            add(&mut apart, [sums.suspicions * observers - sums.squares, sums.members * pairs]);
        }
        self.count(self.is_measured, |totals| {
            add(&mut totals.false_time, wrong.map(|pairs| span * u128::from(pairs)));
            add(&mut totals.disagreement_time, apart.map(|pairs| span * u128::from(pairs)));
        });
    }

    /// The window `all` opens or closes.
    pub fn set_measured(&mut self, now: SimTime, is_open: bool) {
        self.advance(now);
        self.is_measured = is_open;
    }

    /// Whether a suspicion would be a new one, and among members.
    pub(super) fn is_new_suspicion(&self, node: NodeId, peer: NodeId) -> bool {
        let are_members = self.nodes[node.index()].is_member && self.nodes[peer.index()].is_member;
        are_members && node != peer && !self.held.contains_key(&(node, peer))
    }

    pub fn on_suspected(&mut self, now: SimTime, node: NodeId, peer: NodeId) {
        if node == peer || self.held.contains_key(&(node, peer)) {
            return;
        }
        self.advance(now);
        let [observer, suspect] = [node, peer].map(|id| self.nodes[id.index()]);
        self.update(peer, |state| state.suspected_by += u64::from(observer.is_running_member()));
        self.held.insert((node, peer), None);
        self.review(now, (node, peer));
        if observer.is_member && suspect.is_member {
            self.count(self.is_measured, |totals| add(&mut totals.suspicions, [1, u64::from(!suspect.is_down)]));
        }
        if observer.has_watched(suspect) {
            self.detected_by.entry(peer).or_default().insert(node);
            self.count(true, |totals| totals.detection_latency.completed.record(now.since(suspect.since).0));
        }
    }

    pub fn on_trusted(&mut self, now: SimTime, node: NodeId, peer: NodeId) {
        self.advance(now);
        let Some(mistake) = self.held.remove(&(node, peer)) else { return };
        let observer = self.nodes[node.index()];
        self.update(peer, |state| state.suspected_by -= u64::from(observer.is_running_member()));
        self.end_mistake(now, mistake);
    }

    fn end_mistake(&mut self, now: SimTime, mistake: Option<Mistake>) {
        if let Some(Mistake { since, is_measured }) = mistake {
            self.count(is_measured, |totals| totals.false_suspicion_duration.completed.record(now.since(since).0));
        }
    }

    /// Begins or ends the mistake of a suspicion, by the present state of its two nodes.
    fn review(&mut self, now: SimTime, pair @ (node, peer): (NodeId, NodeId)) {
        let is_wrong = self.nodes[node.index()].is_member && self.nodes[peer.index()].is_running_member();
        let mistake = self.held.get_mut(&pair).expect("the suspicion is held");
        if is_wrong {
            mistake.get_or_insert(Mistake { since: now, is_measured: self.is_measured });
        } else {
            let ended = mistake.take();
            self.end_mistake(now, ended);
        }
    }

    fn suspects_of(&self, node: NodeId) -> Vec<NodeId> {
        self.held.range((node, NodeId(0))..=(node, NodeId(u32::MAX))).map(|((_, peer), _)| *peer).collect()
    }

    fn change(&mut self, now: SimTime, node: NodeId, new: NodeState) {
        self.advance(now);
        let [was, is] = [self.nodes[node.index()], new].map(|state| u64::from(state.is_running_member()));
        self.update(node, |state| *state = NodeState { since: now, ..new });
        for peer in self.suspects_of(node) {
            self.update(peer, |state| state.suspected_by = state.suspected_by + is - was);
        }
        let pairs = Vec::from_iter(self.held.keys().filter(|pair| pair.0 == node || pair.1 == node).copied());
        for pair in pairs {
            self.review(now, pair);
        }
    }

    /// A node crashes, and forgets its suspicions, or is paused, and keeps them.
    pub fn on_down(&mut self, now: SimTime, node: NodeId, has_crashed: bool) {
        if has_crashed {
            for peer in self.suspects_of(node) {
                self.on_trusted(now, node, peer);
            }
        }
        let state = self.nodes[node.index()];
        if !state.is_down {
            self.change(now, node, NodeState { is_down: true, ..state });
        }
    }

    /// Counts the members that have detected the outage of `peer`, and those that have missed it.
    fn end_outage(&mut self, peer: NodeId) {
        let detected_by = self.detected_by.remove(&peer).unwrap_or_default();
        let down = self.nodes[peer.index()];
        for (node, observer) in (0..).map(NodeId).zip(&self.nodes) {
            let has_watched = observer.has_watched(down);
            if detected_by.contains(&node) || has_watched && self.held.contains_key(&(node, peer)) {
                self.detected += 1;
            } else if has_watched {
                self.missed += 1;
            }
        }
    }

    pub fn on_up(&mut self, now: SimTime, node: NodeId) {
        self.end_outage(node);
        self.change(now, node, NodeState { is_down: false, ..self.nodes[node.index()] });
    }

    pub fn set_member(&mut self, now: SimTime, node: NodeId, is_member: bool) {
        self.change(now, node, NodeState { is_member, ..self.nodes[node.index()] });
    }

    /// The run is over. Returns the times that this cuts off: mistakes that last, and crashes that are not noticed yet.
    pub fn finish(&mut self, now: SimTime) -> DetectionTotals {
        self.take_recent(now);
        for Mistake { since, is_measured } in Vec::from_iter(self.held.values().flatten().copied()) {
            self.count(is_measured, |totals| totals.false_suspicion_duration.unfinished.record(now.since(since).0));
        }
        let nodes = Vec::from_iter((0..).map(NodeId).zip(self.nodes.clone()));
        for &(peer, down) in nodes.iter().filter(|(_, state)| state.is_down) {
            self.end_outage(peer);
            for &(node, observer) in &nodes {
                if observer.has_watched(down) && !self.held.contains_key(&(node, peer)) {
                    self.count(true, |totals| totals.detection_latency.unfinished.record(now.since(down.since).0));
                }
            }
        }
        self.take_recent(now)
    }

    /// The totals since the last call.
    pub fn take_recent(&mut self, now: SimTime) -> DetectionTotals {
        self.advance(now);
        std::mem::take(&mut self.recent)
    }
}

fn add<T: std::ops::AddAssign>(sums: &mut [T; 2], more: [T; 2]) {
    for (sum, more) in sums.iter_mut().zip(more) {
        *sum += more;
    }
}

fn share([part, whole]: [u128; 2]) -> Option<f64> {
    (whole > 0).then(|| part as f64 / whole as f64)
}

impl DetectionTotals {
    pub fn merge(&mut self, other: &DetectionTotals) {
        add(&mut self.false_time, other.false_time);
        add(&mut self.disagreement_time, other.disagreement_time);
        add(&mut self.suspicions, other.suspicions);
        self.detection_latency.merge(&other.detection_latency);
        self.false_suspicion_duration.merge(&other.false_suspicion_duration);
    }

    /// The share of time for which a running member is suspected, averaged over the others.
    pub fn false_positive_time_fraction(&self) -> Option<f64> {
        share(self.false_time)
    }

    /// The share of false suspicions; `None` without suspicions.
    pub fn false_suspicion_fraction(&self) -> Option<f64> {
        let [all, wrong] = self.suspicions;
        (all > 0).then(|| wrong as f64 / all as f64)
    }

    /// The share of pairs of running members that disagree about a third member, averaged over members and time.
    pub fn disagreement_fraction(&self) -> Option<f64> {
        share(self.disagreement_time)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: NodeId = NodeId(0);
    const B: NodeId = NodeId(1);
    const C: NodeId = NodeId(2);

    fn measured(members: &[NodeId]) -> DetectionTracker {
        let mut detection = DetectionTracker::new(3, members);
        detection.set_measured(SimTime::ZERO, true);
        detection
    }

    #[test]
    fn a_crash_is_found_and_a_mistake_is_timed() {
        let mut detection = measured(&[A, B]);
        detection.on_suspected(SimTime(100), A, B);
        detection.on_suspected(SimTime(120), A, B);
        detection.on_trusted(SimTime(140), A, B);
        detection.on_down(SimTime(200), B, true);
        detection.on_suspected(SimTime(230), A, B);
        detection.on_up(SimTime(300), B);
        detection.on_trusted(SimTime(310), A, B);
        detection.finish(SimTime(1_000));
        let DetectionTotals { detection_latency: latency, false_suspicion_duration: mistake, .. } = &detection.totals;
        assert_eq!((latency.completed.count(), latency.completed.max()), (1, 30));
        assert_eq!(
            (mistake.completed.count(), mistake.completed.sum()),
            (2, 50),
            "the second lasted 10 after the recovery"
        );
        assert_eq!(detection.totals.false_suspicion_fraction(), Some(0.5));
        assert_eq!(detection.totals.false_positive_time_fraction(), Some(50.0 / 1_800.0));
    }

    #[test]
    fn a_node_counts_only_while_it_is_a_running_member() {
        let mut detection = measured(&[A, B]);
        detection.on_suspected(SimTime(0), C, A);
        detection.set_member(SimTime(100), C, true);
        detection.on_down(SimTime(200), C, false);
        detection.on_up(SimTime(300), C);
        detection.set_member(SimTime(400), C, false);
        detection.finish(SimTime(1_000));
        // For 200 there are six ordered pairs, and otherwise two.
        assert_eq!(detection.totals.false_positive_time_fraction(), Some(200.0 / (200.0 * 6.0 + 800.0 * 2.0)));
        // For 200 each of three has a pair of observers, and during its pause C has one.
        assert_eq!(detection.totals.disagreement_fraction(), Some(200.0 / 700.0));
        assert_eq!(
            (detection.totals.false_suspicion_duration.completed.sum(), detection.totals.false_suspicion_fraction()),
            (300, None)
        );
    }
}
