//! Failure detection: which peers a node currently suspects, and so avoids (Dynamo §4.8.3).
//!
//! Suspicion never changes the membership. It is raised by unanswered requests or by missing heartbeats
//! ([`crate::node::members::phi`]), and cleared by any sign of life. A suspected peer is probed until it answers.
//!
//! Suspicion is usually local. If it is gossiped, a node that learns that it is suspected denies the rumour under a
//! higher number (Das, Gupta, Motivala, "SWIM", 2002, §4.2).
//!
//! The detector does not handle messages or requests. Callers report timeouts and signs of life, and query which peers
//! are suspected.

use std::collections::BTreeMap;

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::node::members::phi::{ArrivalHistory, IntervalWindows};
use crate::protocol::config::Detector as Config;

/// A gossiped claim that a node is suspected or alive. The claim with the higher number wins, and at equal numbers
/// suspicion wins. Only the node itself raises its number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rumour {
    pub node: NodeId,
    /// How often the node had denied a suspicion when the claim was made. SWIM calls this the incarnation number.
    pub incarnation: u32,
    /// True if the claim is that the node is suspected, false if the node itself claims to be alive.
    pub suspected: bool,
}

impl Rumour {
    /// Bytes of a rumour on the wire.
    pub const BYTES: u64 = 9;
}

/// How a peer's gossiped heartbeat counter has increased.
#[derive(Clone, Copy, Debug)]
pub(crate) enum CounterIncrease {
    /// The first counter that this process sees, if both processes were members when a new cluster began.
    Initial,
    /// The first counter that this process sees, after a restart or a join of either node.
    FirstContact,
    /// The previous counter was from an earlier incarnation of the peer.
    Restarted,
    SameIncarnation,
}

/// The effect of a received rumour on the failure detector.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum RumourEffect {
    /// No suspicion has changed: the rumour is outdated, or agrees with what this node already believed.
    Unchanged,
    /// The node that the rumour is about is now suspected.
    Suspected,
    /// The node that the rumour is about is no longer suspected.
    Trusted,
    /// The rumour suspects the receiving node itself, which denies it.
    Refuted {
        /// The rumour number of the denial, which supersedes the suspicion.
        incarnation: u32,
    },
}

/// The latest rumour that this node knows about one node.
#[derive(Clone, Copy, Debug)]
struct LatestRumour {
    incarnation: u32,
    suspected: bool,
    /// Whether the suspected node has since sent a message directly to this node. A disproved suspicion is not gossiped
    /// further.
    disproved: bool,
}

/// The state of a peer that has timed out or has been suspected since its last sign of life.
#[derive(Clone, Copy, Default, Debug)]
struct FailureRecord {
    failures: u32,
    is_suspect: bool,
}

/// Returns the peer's bit in `Detector::filter`. Several peers may share a bit.
fn filter_bit(peer: NodeId) -> u64 {
    1 << (peer.0 % u64::BITS)
}

/// One node's failure detector, which knows the peers that the node suspects. A crash loses this state.
#[derive(Clone, Debug, Default)]
pub(crate) struct Detector {
    records: BTreeMap<NodeId, FailureRecord>,
    /// A one-word Bloom filter of the peers in `records`, which saves a map lookup for most messages.
    filter: u64,
    /// The heartbeat history of each monitored peer, indexed by node.
    arrivals: Vec<Option<ArrivalHistory>>,
    windows: IntervalWindows,
    latest_rumours: BTreeMap<NodeId, LatestRumour>,
    /// Whether the timer that probes suspected peers is set.
    pub is_probing: bool,
}

impl Detector {
    /// Creates the detector of node `me` at the start of its process. `refutation_number` is the rumour number with
    /// which the node last denied a suspicion before the restart, or 0.
    pub(crate) fn new(me: NodeId, refutation_number: u32) -> Detector {
        let latest = LatestRumour { incarnation: refutation_number, suspected: false, disproved: false };
        let mut detector = Detector::default();
        if refutation_number > 0 {
            detector.latest_rumours.insert(me, latest);
        }
        detector
    }

    /// Returns the number of the latest rumour about a node, if there was any.
    pub(crate) fn rumour_incarnation(&self, node: NodeId) -> Option<u32> {
        self.latest_rumours.get(&node).map(|latest| latest.incarnation)
    }

    /// Returns whether the peer is not suspected, so that requests are sent to it.
    #[inline]
    pub(crate) fn trusts(&self, peer: NodeId) -> bool {
        self.filter & filter_bit(peer) == 0 || self.records.get(&peer).is_none_or(|record| !record.is_suspect)
    }

    /// Returns whether no peer is suspected or has a timeout on record. A sign of life then has nothing to clear.
    #[inline]
    pub(crate) fn is_quiescent(&self) -> bool {
        self.filter == 0
    }

    /// Returns whether the peer has timed out or has been suspected since its last sign of life.
    pub(crate) fn has_recent_failure(&self, peer: NodeId) -> bool {
        self.filter & filter_bit(peer) != 0 && self.records.contains_key(&peer)
    }

    /// Returns the suspected peers, in ascending order of id.
    pub(crate) fn suspects(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.records.iter().filter(|(_, record)| record.is_suspect).map(|(&node, _)| node)
    }

    /// Records that a request to the peer has timed out. Returns whether the peer is newly suspected.
    pub(crate) fn on_timeout(&mut self, config: &Config, now: SimTime, peer: NodeId) -> bool {
        let limit = match config {
            Config::Local { failures, .. } | Config::Gossiped { failures, .. } => *failures,
            Config::Phi { .. } => return self.is_overdue(config, now, peer) && self.suspect(peer),
            Config::Ping { .. } | Config::Perfect | Config::Policy { .. } => return false,
        };
        let is_new = self.count_failure(peer, limit);
        if is_new && matches!(config, Config::Gossiped { .. }) {
            let incarnation = self.rumour_incarnation(peer).unwrap_or(0);
            self.latest_rumours.insert(peer, LatestRumour { incarnation, suspected: true, disproved: false });
        }
        is_new
    }

    /// Counts a failure of the peer, and suspects the peer after `limit` consecutive failures. Returns whether it is
    /// newly suspected.
    pub(crate) fn count_failure(&mut self, peer: NodeId, limit: u32) -> bool {
        let record = self.record(peer);
        record.failures += 1;
        record.failures >= limit && self.suspect(peer)
    }

    fn arrivals_of(&self, peer: NodeId) -> Option<&ArrivalHistory> {
        self.arrivals.get(peer.index())?.as_ref()
    }

    fn arrivals_mut(&mut self, peer: NodeId) -> Option<&mut ArrivalHistory> {
        self.arrivals.get_mut(peer.index())?.as_mut()
    }

    /// Returns the peer's heartbeat history and the storage of its intervals. Starts to monitor the peer if it has no
    /// history yet.
    #[inline]
    fn monitor(&mut self, now: SimTime, peer: NodeId) -> (&mut ArrivalHistory, &mut IntervalWindows) {
        if self.arrivals.len() <= peer.index() {
            self.arrivals.resize(peer.index() + 1, None);
        }
        (self.arrivals[peer.index()].get_or_insert_with(|| ArrivalHistory::new(now, peer.0)), &mut self.windows)
    }

    /// Monitors `peer` as if it had sent a full window of heartbeats at intervals of `mean`, the last one `now`.
    pub(crate) fn assume_history(&mut self, now: SimTime, peer: NodeId, mean: Span, window: u32) {
        self.monitor(now, peer).0.assume_history(mean, window);
    }

    /// Keeps the peer's current heartbeat interval out of the mean if the interval exceeds `longest`. Call before
    /// recording the heartbeat.
    pub(crate) fn skip_interval_above(&mut self, now: SimTime, peer: NodeId, longest: Span) {
        if let Some(arrivals) = self.arrivals_mut(peer) {
            arrivals.skip_interval_above(now, longest);
        }
    }

    /// Records a heartbeat from the given incarnation of the peer. Call before [`Detector::mark_alive`].
    pub(crate) fn record_heartbeat(&mut self, now: SimTime, peer: NodeId, incarnation: u32, window: u32) {
        let (arrivals, windows) = self.monitor(now, peer);
        arrivals.record(now, incarnation, window, windows);
    }

    /// Prefetches the memory in which the peer's next heartbeat is recorded, because the sampling windows of a large
    /// cluster do not fit the CPU caches.
    #[inline]
    pub(crate) fn prefetch_heartbeat(&self, peer: NodeId) {
        if let Some(arrivals) = self.arrivals_of(peer) {
            arrivals.prefetch(&self.windows);
        }
    }

    /// Records one heartbeat for each peer whose gossiped heartbeat counter has increased. Source: Cassandra's
    /// `Gossiper.notifyFailureDetector` and `ArrivalWindow.add`.
    pub(crate) fn record_counter_increases(
        &mut self,
        config: &Config,
        now: SimTime,
        peers: impl Iterator<Item = (NodeId, CounterIncrease)>,
    ) {
        let &Config::Phi { window, longest_interval, heartbeat_every, .. } = config else {
            unreachable!("only phi accrual gossips heartbeat counters")
        };
        let longest = longest_interval.unwrap_or(Span(u64::MAX));
        for (peer, increase) in peers {
            // A new window starts with a long interval, so that two early heartbeats cannot cause a conviction.
            let first_interval = match increase {
                CounterIncrease::Initial => Some(heartbeat_every),
                CounterIncrease::FirstContact => Some(heartbeat_every * 2),
                CounterIncrease::Restarted if !self.trusts(peer) => Some(heartbeat_every * 2),
                CounterIncrease::Restarted | CounterIncrease::SameIncarnation => None,
            };
            let (arrivals, windows) = self.monitor(now, peer);
            let interval = arrivals.advance_heartbeat(now);
            if let Some(first_interval) = first_interval {
                arrivals.clear(windows);
                arrivals.push_interval(first_interval, window, windows);
            } else if interval <= longest {
                arrivals.push_interval(interval, window, windows);
            }
        }
    }

    /// Discounts the time `skipped`, in which the simulator ran no heartbeat rounds, from the silence of trusted peers.
    /// Suspected peers would have been silent anyway.
    pub(crate) fn skip_heartbeats(&mut self, now: SimTime, skipped: Span) {
        for peer in (0..self.arrivals.len() as u32).map(NodeId) {
            if self.trusts(peer)
                && let Some(arrivals) = self.arrivals_mut(peer)
            {
                arrivals.skip_time(now, skipped);
            }
        }
    }

    /// Returns the time of the peer's last sign of life, or `None` if its heartbeats are not monitored.
    pub(crate) fn last_heard_at(&self, peer: NodeId) -> Option<SimTime> {
        self.arrivals_of(peer).map(ArrivalHistory::last_seen_at)
    }

    /// Returns whether the peer has been silent for so long that phi exceeds the threshold.
    fn is_overdue(&self, config: &Config, now: SimTime, peer: NodeId) -> bool {
        // A policy has heartbeats too, but evaluates their absence itself.
        let Config::Phi { threshold, heartbeat_every, .. } = config else { return false };
        self.arrivals_of(peer).is_some_and(|arrivals| arrivals.phi(now, *heartbeat_every) > *threshold)
    }

    /// Checks the heartbeats of all `peers`, and returns the peers that are newly suspected. The silence of a peer that
    /// has never sent a heartbeat counts from the first check.
    #[inline(never)]
    pub(crate) fn check_heartbeats(
        &mut self,
        config: &Config,
        now: SimTime,
        peers: impl Iterator<Item = NodeId>,
    ) -> Vec<NodeId> {
        let mut newly_suspected = Vec::new();
        let limit = if let Config::Phi { threshold, .. } = config { threshold * std::f64::consts::LN_10 } else { 0.0 };
        let safe_intervals = (limit * 0.99).min(1e6) as u32;
        for peer in peers {
            if self.arrivals_of(peer).is_some_and(|arrivals| arrivals.is_silence_within(now, safe_intervals)) {
                continue;
            }
            self.monitor(now, peer);
            if self.is_overdue(config, now, peer) && self.suspect(peer) {
                newly_suspected.push(peer);
            }
        }
        newly_suspected
    }

    /// Returns the rumours that this node gossips, in order of node id. Disproved suspicions are left out.
    pub(crate) fn rumours(&self) -> Vec<Rumour> {
        let current = self.latest_rumours.iter().filter(|(_, latest)| !latest.disproved);
        current
            .map(|(&node, latest)| Rumour { node, incarnation: latest.incarnation, suspected: latest.suspected })
            .collect()
    }

    /// Applies a rumour that node `me` has received, and returns its effect. A node denies a suspicion of itself, and
    /// believes a rumour about another node if it is newer than the known rumour.
    pub(crate) fn on_rumour(&mut self, me: NodeId, rumour: Rumour) -> RumourEffect {
        let Rumour { node, incarnation, suspected } = rumour;
        let known = self.latest_rumours.get(&node).copied();
        if node == me {
            let own_incarnation = known.map_or(0, |latest| latest.incarnation);
            if !suspected || incarnation < own_incarnation {
                return RumourEffect::Unchanged;
            }
            let incarnation = if mutant::is(Mutant::NEVER_REFUTES_SUSPICION) { incarnation } else { incarnation + 1 };
            self.latest_rumours.insert(me, LatestRumour { incarnation, suspected: false, disproved: false });
            return RumourEffect::Refuted { incarnation };
        }
        let is_newer = known.is_none_or(|latest| {
            let is_opposite = mutant::is(Mutant::ACCEPTS_OLD_RUMOURS) && suspected != latest.suspected;
            is_opposite || (incarnation, suspected) > (latest.incarnation, latest.suspected)
        });
        // A node about which no rumour is known counts as alive with rumour number 0.
        if !is_newer || (known.is_none() && incarnation == 0 && !suspected) {
            return RumourEffect::Unchanged;
        }
        self.latest_rumours.insert(node, LatestRumour { incarnation, suspected, disproved: false });
        let has_changed = if suspected { self.suspect(node) } else { self.clear(node) };
        match (has_changed, suspected) {
            (false, _) => RumourEffect::Unchanged,
            (true, true) => RumourEffect::Suspected,
            (true, false) => RumourEffect::Trusted,
        }
    }

    /// Suspects the peer, whatever its count of timeouts. Returns whether the peer is newly suspected.
    pub(crate) fn suspect(&mut self, peer: NodeId) -> bool {
        let record = self.record(peer);
        let is_new = !record.is_suspect;
        record.is_suspect = true;
        is_new
    }

    /// Records that a message has arrived from the peer, which clears its failures and its suspicion. Returns whether
    /// the peer was suspected.
    #[inline(always)]
    pub(crate) fn mark_alive(&mut self, now: SimTime, peer: NodeId) -> bool {
        if mutant::is(Mutant::NEVER_REFUTES_SUSPICION) && !self.trusts(peer) {
            return false;
        }
        if let Some(arrivals) = self.arrivals_mut(peer) {
            arrivals.mark_seen(now);
        }
        if let Some(latest) = self.latest_rumours.get_mut(&peer) {
            latest.disproved |= latest.suspected;
        }
        self.clear(peer)
    }

    fn record(&mut self, peer: NodeId) -> &mut FailureRecord {
        self.filter |= filter_bit(peer);
        self.records.entry(peer).or_default()
    }

    /// Forgets the peer's failures and suspicion. Returns whether the peer was suspected.
    #[inline(always)]
    fn clear(&mut self, peer: NodeId) -> bool {
        self.filter & filter_bit(peer) != 0 && self.remove_record(peer)
    }

    #[cold]
    fn remove_record(&mut self, peer: NodeId) -> bool {
        // The bit may have been set for another peer.
        let Some(record) = self.records.remove(&peer) else { return false };
        if !self.records.keys().any(|&other| filter_bit(other) == filter_bit(peer)) {
            self.filter &= !filter_bit(peer);
        }
        record.is_suspect
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::time::Span;
    use crate::protocol::config::HeartbeatMode;

    const PEER: NodeId = NodeId(7);
    const PHI: Config = Config::Phi {
        threshold: 8.0,
        window: 10,
        heartbeat_every: Span::from_secs(1),
        longest_interval: None,
        heartbeats: HeartbeatMode::Direct,
    };

    #[test]
    fn filter_collision_does_not_confuse_peers() {
        let (mut detector, other) = (Detector::default(), NodeId(PEER.0 + 64));
        assert!(detector.suspect(PEER) && detector.trusts(other) && detector.suspect(other));
        assert!(detector.mark_alive(SimTime::ZERO, PEER) && !detector.trusts(other) && !detector.is_quiescent());
        assert!(detector.mark_alive(SimTime::ZERO, other) && detector.is_quiescent());
    }

    #[test]
    fn consecutive_timeouts_raise_suspicion_until_sign_of_life() {
        let config = Config::Local { failures: 2, retry_every: Span::from_secs(1) };
        let mut detector = Detector::default();
        assert!(!detector.on_timeout(&config, SimTime(1), PEER));
        assert!(detector.trusts(PEER));
        assert!(detector.on_timeout(&config, SimTime(2), PEER));
        assert!(!detector.trusts(PEER));
        assert!(!detector.on_timeout(&config, SimTime(3), PEER), "already suspected");
        assert!(detector.mark_alive(SimTime(9), PEER));
        assert!(detector.trusts(PEER) && detector.is_quiescent());
    }

    #[test]
    fn sign_of_life_resets_failure_count() {
        let config = Config::Local { failures: 2, retry_every: Span::from_secs(1) };
        let mut detector = Detector::default();
        detector.on_timeout(&config, SimTime(1), PEER);
        assert!(!detector.mark_alive(SimTime(9), PEER));
        assert!(!detector.on_timeout(&config, SimTime(2), PEER));
    }

    #[test]
    fn perfect_detector_ignores_timeouts() {
        let mut detector = Detector::default();
        for time in 0..10 {
            assert!(!detector.on_timeout(&Config::Perfect, SimTime(time), PEER));
        }
        assert!(detector.suspect(PEER) && !detector.trusts(PEER));
    }

    #[test]
    fn missing_heartbeats_raise_suspicion_until_next_heartbeat() {
        let period = Span::from_secs(1);
        let config = Config::Phi {
            threshold: 8.0,
            window: 10,
            heartbeat_every: period,
            longest_interval: None,
            heartbeats: HeartbeatMode::Direct,
        };
        let at = |s: u64| SimTime::ZERO + Span::from_secs(s);
        let mut detector = Detector::default();
        assert!(detector.check_heartbeats(&config, at(0), [PEER].into_iter()).is_empty());
        for second in 1..=20 {
            detector.record_heartbeat(at(second), PEER, 1, 10);
            assert!(detector.check_heartbeats(&config, at(second), [PEER].into_iter()).is_empty());
        }
        assert!(
            detector.check_heartbeats(&config, at(38), [PEER].into_iter()).is_empty(),
            "phi is below 8 after 18 periods"
        );
        assert_eq!(detector.check_heartbeats(&config, at(39), [PEER].into_iter()), [PEER]);
        assert!(!detector.on_timeout(&config, at(39), PEER), "already suspected");
        detector.record_heartbeat(at(60), PEER, 2, 10);
        assert!(detector.mark_alive(at(60), PEER) && detector.trusts(PEER));
        assert_eq!(
            detector.check_heartbeats(&config, at(79), [PEER].into_iter()),
            [PEER],
            "the gap between incarnations must not raise the mean interval"
        );
    }

    #[test]
    fn false_suspicion_rate_matches_threshold() {
        // With exponential intervals, P(φ > 1 before the next heartbeat) = 10^-1. If the intervals that end a suspicion
        // were left out, the mean would keep shrinking. Other messages between two heartbeats must not shorten an
        // interval.
        let period = Span::from_secs(1);
        let config = Config::Phi {
            threshold: 1.0,
            window: 1000,
            heartbeat_every: period,
            longest_interval: None,
            heartbeats: HeartbeatMode::Direct,
        };
        let mut rng = crate::kernel::rng::Stream::new(7, crate::kernel::rng::Purpose::Phase, 0);
        let mut detector = Detector::default();
        let (mut now, mut false_suspicions, heartbeats) = (SimTime::ZERO, 0u32, 40_000u32);
        for number in 0..heartbeats {
            let interval = Span((-crate::kernel::math::ln(1.0 - rng.unit()) * 1e9) as u64);
            now += interval;
            false_suspicions += detector.check_heartbeats(&config, now, [PEER].into_iter()).len() as u32;
            detector.record_heartbeat(now, PEER, 1, 1000);
            detector.mark_alive(now, PEER);
            if number % 4 == 0 {
                detector.mark_alive(now + Span(1), PEER);
            }
        }
        let rate = f64::from(false_suspicions) / f64::from(heartbeats);
        // The tolerance is 4.5 standard errors, plus 1 % for the sampling error of the window's mean.
        assert!((rate - 0.1).abs() < 4.5 * (0.09f64 / f64::from(heartbeats)).sqrt() + 0.001, "{rate}");
    }

    #[test]
    fn sign_of_life_does_not_shorten_heartbeat_interval() {
        let config = PHI;
        let at = |s: u64| SimTime::ZERO + Span::from_secs(s);
        let mut detector = Detector::default();
        for second in 1..=20 {
            detector.record_heartbeat(at(2 * second), PEER, 1, 10);
            detector.mark_alive(at(2 * second + 1), PEER);
        }
        assert!(
            detector.check_heartbeats(&config, at(41 + 36), [PEER].into_iter()).is_empty(),
            "18.42 intervals of 2 s"
        );
        assert_eq!(detector.check_heartbeats(&config, at(41 + 37), [PEER].into_iter()), [PEER]);
    }

    #[test]
    fn peer_without_any_heartbeat_is_suspected() {
        let config = PHI;
        let mut detector = Detector::default();
        let mut suspected = None;
        for second in 0..40 {
            if !detector
                .check_heartbeats(&config, SimTime::ZERO + Span::from_secs(second), [PEER].into_iter())
                .is_empty()
            {
                suspected = Some(second);
            }
        }
        assert_eq!(suspected, Some(19), "the mean is taken to be the period");
    }

    #[test]
    fn refutation_overrides_suspicion_at_all_nodes() {
        const ME: NodeId = NodeId(0);
        let config = Config::Gossiped { failures: 1, retry_every: Span::from_secs(1) };
        let (mut left, mut right, mut peer) = (Detector::default(), Detector::default(), Detector::default());
        assert!(left.on_timeout(&config, SimTime(1), PEER));
        let sent = left.rumours();
        assert_eq!(sent, [Rumour { node: PEER, incarnation: 0, suspected: true }]);
        assert_eq!(right.on_rumour(ME, sent[0]), RumourEffect::Suspected);
        assert_eq!(right.on_rumour(ME, sent[0]), RumourEffect::Unchanged);
        assert_eq!(peer.on_rumour(PEER, sent[0]), RumourEffect::Refuted { incarnation: 1 });
        assert_eq!(peer.on_rumour(PEER, sent[0]), RumourEffect::Unchanged, "already refuted");
        let denial = peer.rumours()[0];
        assert_eq!(denial, Rumour { node: PEER, incarnation: 1, suspected: false });
        for detector in [&mut left, &mut right] {
            assert_eq!(detector.on_rumour(ME, denial), RumourEffect::Trusted);
            assert_eq!(
                detector.on_rumour(ME, sent[0]),
                RumourEffect::Unchanged,
                "the old suspicion does not come back"
            );
            assert!(detector.trusts(PEER));
        }
        assert!(left.on_timeout(&config, SimTime(7), PEER));
        assert_eq!(peer.on_rumour(PEER, left.rumours()[0]), RumourEffect::Refuted { incarnation: 2 });
        assert_eq!(peer.rumours()[0].incarnation, 2);
    }

    #[test]
    fn refutation_number_increases_across_restarts() {
        const ME: NodeId = NodeId(0);
        let suspicion = |incarnation| Rumour { node: ME, incarnation, suspected: true };
        let mut detector = Detector::default();
        assert_eq!(detector.on_rumour(ME, suspicion(2)), RumourEffect::Refuted { incarnation: 3 });
        let mut restarted = Detector::new(ME, 3);
        assert_eq!(
            restarted.on_rumour(ME, suspicion(0)),
            RumourEffect::Unchanged,
            "the previous incarnation refuted it"
        );
        assert_eq!(restarted.rumours(), detector.rumours());
        assert_eq!(restarted.on_rumour(ME, suspicion(3)), RumourEffect::Refuted { incarnation: 4 });
    }

    #[test]
    fn disproved_rumour_is_not_gossiped_or_accepted_again() {
        let config = Config::Gossiped { failures: 1, retry_every: Span::from_secs(1) };
        let mut detector = Detector::default();
        detector.on_timeout(&config, SimTime(1), PEER);
        assert!(detector.mark_alive(SimTime(2), PEER));
        assert!(detector.rumours().is_empty());
        assert_eq!(
            detector.on_rumour(NodeId(0), Rumour { node: PEER, incarnation: 0, suspected: true }),
            RumourEffect::Unchanged
        );
        assert!(detector.trusts(PEER));
    }
}
