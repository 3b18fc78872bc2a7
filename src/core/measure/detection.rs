//! The speed and accuracy of failure detection (Dynamo §4.8.3), and the time until hints are delivered.
//!
//! Based on the suspicions of nodes and their actual downtimes.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use super::tally::DurationStats;
use crate::kernel::ids::NodeId;
use crate::kernel::time::{SimTime, Span};

/// Tracks all suspicions of a run.
#[derive(Clone, Debug, Default)]
pub struct Detection {
    down_since: Vec<Option<SimTime>>,
    /// Current suspicions: since when the peer is suspected while it is alive; `None` while it is down.
    held: BTreeMap<(NodeId, NodeId), Option<SimTime>>,
    /// The number of running observers that suspect each node.
    suspecting: Vec<u64>,
    advanced_to: SimTime,
    /// The current suspicions of running nodes.
    false_now: u64,
    /// Since they were last taken.
    recent: DetectionTotals,
    /// Of the whole run, once it is over.
    pub totals: DetectionTotals,
}

/// The suspicions in some time.
#[derive(Clone, Debug, Default)]
pub struct DetectionTotals {
    /// Nanoseconds summed over the pairs of an observer and a running node: under suspicion, and all.
    false_time: [u128; 2],
    /// Nanoseconds summed over the pairs of observers of each node: in disagreement, and all.
    disagreement_time: [u128; 2],
    /// Crash to suspicion, in nanoseconds.
    pub latency: DurationStats,
    /// Length of the false suspicions that ended, in nanoseconds.
    pub mistake: DurationStats,
    /// Suspicions, and false ones among them.
    pub suspicions: [u64; 2],
}

impl Detection {
    /// For a cluster of this many nodes.
    pub fn new(node_count: u32) -> Detection {
        let nodes = node_count as usize;
        Detection { down_since: vec![None; nodes], suspecting: vec![0; nodes], ..Detection::default() }
    }

    fn advance(&mut self, now: SimTime) {
        let span = u128::from(now.since(self.advanced_to).0);
        self.advanced_to = now;
        let alive = self.down_since.iter().filter(|down| down.is_none()).count() as u64;
        let nodes = self.down_since.len() as u128;
        let others = nodes.saturating_sub(1);
        add(&mut self.recent.false_time, [span * u128::from(self.false_now), span * u128::from(alive) * others]);
        let apart = self.suspecting.iter().map(|suspecting| suspecting * alive.saturating_sub(*suspecting));
        add(
            &mut self.recent.disagreement_time,
            [span * u128::from(apart.sum::<u64>()), span * (nodes * others / 2) * nodes],
        );
    }

    /// A node suspects a peer.
    pub fn suspects(&mut self, now: SimTime, node: NodeId, peer: NodeId) {
        self.advance(now);
        let down_since = self.down_since[peer.index()];
        // An existing suspicion continues.
        let Entry::Vacant(place) = self.held.entry((node, peer)) else { return };
        place.insert(down_since.is_none().then_some(now));
        self.suspecting[peer.index()] += 1;
        self.recent.suspicions[0] += 1;
        self.false_now += u64::from(down_since.is_none());
        match down_since {
            Some(since) => self.recent.latency.record(now.since(since).0),
            None => self.recent.suspicions[1] += 1,
        }
    }

    /// A node trusts a peer again.
    pub fn trusts(&mut self, now: SimTime, node: NodeId, peer: NodeId) {
        self.advance(now);
        self.end(now, node, peer);
    }

    fn end(&mut self, now: SimTime, node: NodeId, peer: NodeId) {
        let Some(false_since) = self.held.remove(&(node, peer)) else { return };
        self.suspecting[peer.index()] -= 1;
        if let Some(since) = false_since {
            self.false_now -= 1;
            self.recent.mistake.record(now.since(since).0);
        }
    }

    /// A node goes down. Its own suspicions end; suspicions of it are correct from now on.
    pub fn down(&mut self, now: SimTime, node: NodeId) {
        self.advance(now);
        if self.down_since[node.index()].is_some() {
            return;
        }
        let own: Vec<NodeId> =
            self.held.range((node, NodeId(0))..=(node, NodeId(u32::MAX))).map(|((_, peer), _)| *peer).collect();
        for peer in own {
            self.end(now, node, peer);
        }
        self.down_since[node.index()] = Some(now);
        for ((_, peer), false_since) in &mut self.held {
            if *peer == node
                && let Some(since) = false_since.take()
            {
                self.false_now -= 1;
                self.recent.mistake.record(now.since(since).0);
            }
        }
    }

    /// A node is up again. Suspicions of it are false from now on.
    pub fn up(&mut self, now: SimTime, node: NodeId) {
        self.advance(now);
        self.down_since[node.index()] = None;
        for ((_, peer), false_since) in &mut self.held {
            if *peer == node {
                self.false_now += u64::from(false_since.replace(now).is_none());
            }
        }
    }

    /// The run is over.
    pub fn finish(&mut self, now: SimTime) {
        self.advance(now);
        let held: Vec<(NodeId, NodeId)> = self.held.keys().copied().collect();
        for (node, peer) in held {
            self.end(now, node, peer);
        }
        self.take_recent(now);
    }

    /// The totals since the last call.
    pub fn take_recent(&mut self, now: SimTime) -> DetectionTotals {
        self.advance(now);
        self.totals.add(&self.recent);
        std::mem::take(&mut self.recent)
    }
}

fn add<T: std::ops::AddAssign>(sums: &mut [T; 2], more: [T; 2]) {
    sums.iter_mut().zip(more).for_each(|(sum, more)| *sum += more);
}

fn share([part, whole]: [u128; 2]) -> Option<f64> {
    (whole > 0).then(|| part as f64 / whole as f64)
}

impl DetectionTotals {
    pub fn add(&mut self, other: &DetectionTotals) {
        add(&mut self.false_time, other.false_time);
        add(&mut self.disagreement_time, other.disagreement_time);
        add(&mut self.suspicions, other.suspicions);
        self.latency.add(&other.latency);
        self.mistake.add(&other.mistake);
    }

    /// The share of time for which a running node is suspected, averaged over observers.
    pub fn false_positive(&self) -> Option<f64> {
        share(self.false_time)
    }

    /// The share of false suspicions; `None` without suspicions.
    pub fn false_share(&self) -> Option<f64> {
        let [all, wrong] = self.suspicions;
        (all > 0).then(|| wrong as f64 / all as f64)
    }

    /// The share of pairs of running nodes that disagree about a third one, averaged over nodes and time.
    pub fn disagreement(&self) -> Option<f64> {
        share(self.disagreement_time)
    }
}

/// Tracks how long hints remain after the recovery of their owner.
#[derive(Clone, Debug)]
pub struct Draining {
    pending: Vec<u64>,
    back_since: Vec<Option<SimTime>>,
    /// The longest time from the recovery of an owner until all its hints were delivered.
    pub longest: Option<Span>,
}

impl Draining {
    /// For a cluster of this many nodes.
    pub fn new(node_count: u32) -> Draining {
        Draining { pending: vec![0; node_count as usize], back_since: vec![None; node_count as usize], longest: None }
    }

    /// A hint for this owner was stored and replaced others.
    pub fn stored(&mut self, owner: NodeId, replaced: u32) {
        let pending = &mut self.pending[owner.index()];
        *pending = (*pending + 1).saturating_sub(u64::from(replaced));
    }

    /// A hint for this owner was delivered or deleted.
    pub fn gone(&mut self, now: SimTime, owner: NodeId) {
        let pending = &mut self.pending[owner.index()];
        *pending = pending.saturating_sub(1);
        if *pending == 0
            && let Some(since) = self.back_since[owner.index()].take()
        {
            let took = now.since(since);
            self.longest = Some(self.longest.map_or(took, |longest| longest.max(took)));
        }
    }

    /// A fault has ended, so every owner may be reachable from now on.
    pub fn heals(&mut self, now: SimTime) {
        for (pending, back_since) in self.pending.iter().zip(&mut self.back_since) {
            if *pending > 0 {
                *back_since = Some(now);
            }
        }
    }

    /// The owner is up again.
    pub fn up(&mut self, now: SimTime, owner: NodeId) {
        if self.pending[owner.index()] > 0 {
            self.back_since[owner.index()] = Some(now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: NodeId = NodeId(0);
    const B: NodeId = NodeId(1);

    #[test]
    fn a_crash_is_found_and_a_mistake_is_timed() {
        let mut detection = Detection::new(2);
        detection.suspects(SimTime(100), A, B);
        detection.suspects(SimTime(120), A, B);
        detection.trusts(SimTime(140), A, B);
        detection.down(SimTime(200), B);
        detection.suspects(SimTime(230), A, B);
        detection.up(SimTime(300), B);
        detection.trusts(SimTime(310), A, B);
        detection.finish(SimTime(1_000));
        assert_eq!((detection.totals.latency.count(), detection.totals.latency.max()), (1, 30));
        assert_eq!(
            (detection.totals.mistake.count(), detection.totals.mistake.max()),
            (2, 40),
            "the second lasted 10 after the recovery"
        );
        assert_eq!(detection.totals.false_share(), Some(0.5));
        assert_eq!(detection.totals.false_positive(), Some(50.0 / 1_900.0));
    }

    #[test]
    fn hints_drain_from_the_recovery_to_the_last_delivery() {
        let mut draining = Draining::new(2);
        draining.stored(B, 0);
        draining.stored(B, 0);
        draining.stored(B, 1);
        draining.up(SimTime(50), B);
        draining.gone(SimTime(60), B);
        assert_eq!(draining.longest, None);
        draining.gone(SimTime(75), B);
        assert_eq!(draining.longest, Some(Span(25)));
    }
}
