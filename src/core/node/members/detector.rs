//! Failure detection: which peers a node does without for now (Dynamo §4.8.3).
//!
//! Suspicion never changes the membership. It is raised by requests that stay unanswered, or by heartbeats
//! that stay away ([`crate::node::members::phi`]), and cleared by any sign of life; a suspect is probed until it
//! answers. Usually it is local; it can be gossiped, and then a node that learns of its own suspicion denies it
//! under a higher number (Das, Gupta, Motivala, "SWIM", 2002, §4.2). This file knows neither messages nor
//! requests: it is given timeouts and signs of life, and answers who is suspect.

use std::collections::BTreeMap;

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::time::{SimTime, Span};
use crate::node::members::phi::{Arrivals, Windows};
use crate::protocol::config::Detector as Config;

/// A claim about a node when suspicion is gossiped. The higher number is the newer; of equal ones
/// suspicion wins, and only the node itself raises its number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rumour {
    pub node: NodeId,
    /// How often the node had denied suspicion by then.
    pub number: u32,
    /// Otherwise the node claims that it lives.
    pub suspected: bool,
}

impl Rumour {
    /// Bytes of a rumour on the wire.
    pub const BYTES: u64 = 9;
}

/// A peer whose gossiped counter has risen.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Risen {
    pub peer: NodeId,
    pub life: u32,
    /// Whether this process had known no counter of it.
    pub is_first: bool,
}

/// What a rumour changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum News {
    /// No opinion: it is no news, or denies what was not believed.
    Nothing,
    /// The node is a suspect now.
    Suspected,
    /// The node is none any more.
    Trusted,
    /// It was about this node, which denies it.
    Denied {
        /// Under this number.
        number: u32,
    },
}

/// What is known of one node by rumour.
#[derive(Clone, Copy, Debug)]
struct Rumoured {
    number: u32,
    suspected: bool,
    /// The node has given a sign of life here since it was suspected: the suspicion is not passed on.
    disproved: bool,
}

/// What is remembered of one peer that has given cause.
#[derive(Clone, Copy, Default, Debug)]
struct Record {
    failures: u32,
    is_suspect: bool,
}

fn bit_of(peer: NodeId) -> u64 {
    1 << (peer.0 % u64::BITS)
}

/// One node's opinion of its peers. Memory: a crash forgets it.
#[derive(Clone, Debug, Default)]
pub struct Detector {
    records: BTreeMap<NodeId, Record>,
    /// The bits of the peers in `records`, which spare most messages a search.
    filter: u64,
    /// By node, where heartbeats are watched.
    arrivals: Vec<Option<Arrivals>>,
    windows: Windows,
    rumoured: BTreeMap<NodeId, Rumoured>,
    /// Whether the next probes are due some time.
    pub is_probing: bool,
}

impl Detector {
    /// The opinion of node `me` at the start of its process, which has denied suspicions before up to this number.
    pub fn after(me: NodeId, denied: u32) -> Detector {
        let latest = Rumoured { number: denied, suspected: false, disproved: false };
        let mut detector = Detector::default();
        if denied > 0 {
            detector.rumoured.insert(me, latest);
        }
        detector
    }

    /// The number of the latest rumour about a node, if there was any.
    pub fn number_of(&self, node: NodeId) -> Option<u32> {
        self.rumoured.get(&node).map(|latest| latest.number)
    }

    /// Whether requests are sent to the peer.
    #[inline]
    pub fn trusts(&self, peer: NodeId) -> bool {
        self.filter & bit_of(peer) == 0 || self.records.get(&peer).is_none_or(|r| !r.is_suspect)
    }

    /// Whether no peer has given any cause: then a sign of life is no news.
    #[inline]
    pub fn calm(&self) -> bool {
        self.filter == 0
    }

    /// Whether a peer has given cause since its last sign of life.
    pub(crate) fn doubts(&self, peer: NodeId) -> bool {
        self.filter & bit_of(peer) != 0 && self.records.contains_key(&peer)
    }

    /// The suspects, in order.
    pub fn suspects(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.records.iter().filter(|(_, r)| r.is_suspect).map(|(&node, _)| node)
    }

    /// A request to the peer has stayed unanswered. Returns whether it becomes a suspect now.
    pub fn on_timeout(&mut self, config: &Config, now: SimTime, peer: NodeId) -> bool {
        let limit = match config {
            Config::Local { failures, .. } | Config::Gossiped { failures, .. } => *failures,
            Config::Phi { .. } => return self.overdue(config, now, peer) && self.suspect(peer),
            Config::Ping { .. } | Config::Perfect | Config::Policy { .. } => return false,
        };
        let is_new = self.count_failure(peer, limit);
        if is_new && matches!(config, Config::Gossiped { .. }) {
            let number = self.number_of(peer).unwrap_or(0);
            self.rumoured.insert(peer, Rumoured { number, suspected: true, disproved: false });
        }
        is_new
    }

    /// One more failure in a row, of which `limit` make a suspect. Returns whether the peer becomes one now.
    pub(crate) fn count_failure(&mut self, peer: NodeId, limit: u32) -> bool {
        let record = self.record(peer);
        record.failures += 1;
        record.failures >= limit && self.suspect(peer)
    }

    fn arrivals_of(&self, peer: NodeId) -> Option<&Arrivals> {
        self.arrivals.get(peer.index())?.as_ref()
    }

    fn arrivals_mut(&mut self, peer: NodeId) -> Option<&mut Arrivals> {
        self.arrivals.get_mut(peer.index())?.as_mut()
    }

    /// The heartbeats of a peer, which are watched from now on at the latest.
    #[inline]
    fn watch(&mut self, now: SimTime, peer: NodeId) -> (&mut Arrivals, &mut Windows) {
        if self.arrivals.len() <= peer.index() {
            self.arrivals.resize(peer.index() + 1, None);
        }
        (self.arrivals[peer.index()].get_or_insert_with(|| Arrivals::since(now, peer.0)), &mut self.windows)
    }

    /// A heartbeat that comes now ends no interval if the last one is longer ago than this.
    pub(crate) fn skip_interval_above(&mut self, now: SimTime, peer: NodeId, longest: Span) {
        self.arrivals_mut(peer).into_iter().for_each(|arrivals| arrivals.skip_interval_above(now, longest));
    }

    /// A heartbeat has come from a life of the peer. Call before [`Detector::sign_of_life`].
    pub fn heartbeat(&mut self, now: SimTime, peer: NodeId, life: u32, window: u32) {
        let (arrivals, windows) = self.watch(now, peer);
        arrivals.record(now, life, window, windows);
    }

    /// A heartbeat of a peer is about to be noted. The windows of a large cluster do not fit the caches.
    #[inline]
    pub(crate) fn expect_heartbeat(&self, peer: NodeId) {
        self.arrivals_of(peer).into_iter().for_each(|arrivals| arrivals.prefetch(&self.windows));
    }

    /// The counters of some peers have risen: with its life, each stands for a heartbeat.
    pub(crate) fn counters_have_risen(&mut self, config: &Config, now: SimTime, peers: impl Iterator<Item = Risen>) {
        let &Config::Phi { window, longest_interval, heartbeat_every, .. } = config else { return };
        let longest = longest_interval.unwrap_or(Span(u64::MAX));
        for Risen { peer, life, is_first } in peers {
            let (arrivals, windows) = self.watch(now, peer);
            arrivals.skip_interval_above(now, longest);
            // Two counters may come in one millisecond, and must not be the whole mean.
            if let Some(interval) = arrivals.beat(now, life).or(is_first.then_some(heartbeat_every)) {
                arrivals.add(interval, window, windows);
            }
        }
    }

    /// No round of heartbeats was simulated for so long. Suspects would have been silent anyway.
    pub(crate) fn skip_heartbeats(&mut self, now: SimTime, skipped: Span) {
        for peer in (0..self.arrivals.len() as u32).map(NodeId) {
            if self.trusts(peer) {
                self.arrivals_mut(peer).into_iter().for_each(|arrivals| arrivals.skip(now, skipped));
            }
        }
    }

    /// The last sign of life of a peer whose heartbeats are watched.
    pub(crate) fn heard_at(&self, peer: NodeId) -> Option<SimTime> {
        self.arrivals_of(peer).map(Arrivals::last_at)
    }

    /// Whether the peer's heartbeats have stayed away for too long.
    fn overdue(&self, config: &Config, now: SimTime, peer: NodeId) -> bool {
        let Config::Phi { threshold, heartbeat_every, .. } = config else { return false };
        self.arrivals_of(peer).is_some_and(|arrivals| arrivals.phi(now, *heartbeat_every) > *threshold)
    }

    /// Looks at the heartbeats of all `peers`, and returns those that become suspects now. Of a peer that has
    /// never sent one, the time counts from the first look.
    #[inline(never)]
    pub fn look(&mut self, config: &Config, now: SimTime, peers: impl Iterator<Item = NodeId>) -> Vec<NodeId> {
        let mut fresh = Vec::new();
        let limit = if let Config::Phi { threshold, .. } = config { threshold * std::f64::consts::LN_10 } else { 0.0 };
        let harmless = (limit * 0.99).min(1e6) as u32;
        for peer in peers {
            if self.arrivals_of(peer).is_some_and(|arrivals| arrivals.is_within(now, harmless)) {
                continue;
            }
            self.watch(now, peer);
            if self.overdue(config, now, peer) && self.suspect(peer) {
                fresh.push(peer);
            }
        }
        fresh
    }

    /// All that is to be passed on when suspicion is gossiped, by node.
    pub fn rumours(&self) -> Vec<Rumour> {
        let alive = self.rumoured.iter().filter(|(_, latest)| !latest.disproved);
        alive.map(|(&node, latest)| Rumour { node, number: latest.number, suspected: latest.suspected }).collect()
    }

    /// Node `me` gets a rumour.
    pub fn on_rumour(&mut self, me: NodeId, rumour: Rumour) -> News {
        let Rumour { node, number, suspected } = rumour;
        let known = self.rumoured.get(&node).copied();
        if node == me {
            let mine = known.map_or(0, |latest| latest.number);
            if !suspected || number < mine {
                return News::Nothing;
            }
            let number = if mutant::is(Mutant::M25) { number } else { number + 1 };
            self.rumoured.insert(me, Rumoured { number, suspected: false, disproved: false });
            return News::Denied { number };
        }
        let newer = known.is_none_or(|latest| {
            let is_other = mutant::is(Mutant::M40) && suspected != latest.suspected;
            is_other || (number, suspected) > (latest.number, latest.suspected)
        });
        // Without any rumour a node counts as alive under number 0.
        if !newer || (known.is_none() && number == 0 && !suspected) {
            return News::Nothing;
        }
        self.rumoured.insert(node, Rumoured { number, suspected, disproved: false });
        let is_news = if suspected { self.suspect(node) } else { self.clear(node) };
        match (is_news, suspected) {
            (false, _) => News::Nothing,
            (true, true) => News::Suspected,
            (true, false) => News::Trusted,
        }
    }

    /// The peer is suspect for another reason than a timeout. Returns whether that is new.
    pub fn suspect(&mut self, peer: NodeId) -> bool {
        !std::mem::replace(&mut self.record(peer).is_suspect, true)
    }

    /// Something has come from the peer. Returns whether it was a suspect.
    pub fn sign_of_life(&mut self, now: SimTime, peer: NodeId) -> bool {
        if mutant::is(Mutant::M25) && !self.trusts(peer) {
            return false;
        }
        if let Some(arrivals) = self.arrivals_mut(peer) {
            arrivals.seen(now);
        }
        if let Some(latest) = self.rumoured.get_mut(&peer) {
            latest.disproved |= latest.suspected;
        }
        self.clear(peer)
    }

    fn record(&mut self, peer: NodeId) -> &mut Record {
        self.filter |= bit_of(peer);
        self.records.entry(peer).or_default()
    }

    #[inline]
    fn clear(&mut self, peer: NodeId) -> bool {
        if self.filter & bit_of(peer) == 0 {
            return false;
        }
        let Some(record) = self.records.remove(&peer) else { return false };
        if !self.records.keys().any(|&other| bit_of(other) == bit_of(peer)) {
            self.filter &= !bit_of(peer);
        }
        record.is_suspect
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kernel::time::Span;
    use crate::protocol::config::Heartbeats;

    const PEER: NodeId = NodeId(7);
    const PHI: Config = Config::Phi {
        threshold: 8.0,
        window: 10,
        heartbeat_every: Span::from_secs(1),
        longest_interval: None,
        heartbeats: Heartbeats::Direct,
    };

    #[test]
    fn peers_that_share_a_bit_of_the_filter_are_told_apart() {
        let (mut detector, other) = (Detector::default(), NodeId(PEER.0 + 64));
        assert!(detector.suspect(PEER) && detector.trusts(other) && detector.suspect(other));
        assert!(detector.sign_of_life(SimTime::ZERO, PEER) && !detector.trusts(other) && !detector.calm());
        assert!(detector.sign_of_life(SimTime::ZERO, other) && detector.calm());
    }

    #[test]
    fn enough_failures_in_a_row_make_a_suspect_and_a_sign_of_life_clears_it() {
        let config = Config::Local { failures: 2, retry_every: Span::from_secs(1) };
        let mut detector = Detector::default();
        assert!(!detector.on_timeout(&config, SimTime(1), PEER));
        assert!(detector.trusts(PEER));
        assert!(detector.on_timeout(&config, SimTime(2), PEER));
        assert!(!detector.trusts(PEER));
        assert!(!detector.on_timeout(&config, SimTime(3), PEER), "it is a suspect already");
        assert!(detector.sign_of_life(SimTime(9), PEER));
        assert!(detector.trusts(PEER) && detector.calm());
    }

    #[test]
    fn failures_must_be_in_a_row() {
        let config = Config::Local { failures: 2, retry_every: Span::from_secs(1) };
        let mut detector = Detector::default();
        detector.on_timeout(&config, SimTime(1), PEER);
        assert!(!detector.sign_of_life(SimTime(9), PEER));
        assert!(!detector.on_timeout(&config, SimTime(2), PEER));
    }

    #[test]
    fn timeouts_are_nothing_to_a_perfect_detector() {
        let mut detector = Detector::default();
        for at in 0..10 {
            assert!(!detector.on_timeout(&Config::Perfect, SimTime(at), PEER));
        }
        assert!(detector.suspect(PEER) && !detector.trusts(PEER));
    }

    #[test]
    fn a_peer_whose_heartbeats_stay_away_is_suspected_and_a_heartbeat_clears_it() {
        let period = Span::from_secs(1);
        let config = Config::Phi {
            threshold: 8.0,
            window: 10,
            heartbeat_every: period,
            longest_interval: None,
            heartbeats: Heartbeats::Direct,
        };
        let at = |s: u64| SimTime::ZERO + Span::from_secs(s);
        let mut detector = Detector::default();
        assert!(detector.look(&config, at(0), [PEER].into_iter()).is_empty());
        for second in 1..=20 {
            detector.heartbeat(at(second), PEER, 1, 10);
            assert!(detector.look(&config, at(second), [PEER].into_iter()).is_empty());
        }
        assert!(detector.look(&config, at(38), [PEER].into_iter()).is_empty(), "18 periods are not enough for 8");
        assert_eq!(detector.look(&config, at(39), [PEER].into_iter()), [PEER]);
        assert!(!detector.on_timeout(&config, at(39), PEER), "it is a suspect already");
        detector.heartbeat(at(60), PEER, 2, 10);
        assert!(detector.sign_of_life(at(60), PEER) && detector.trusts(PEER));
        assert_eq!(
            detector.look(&config, at(79), [PEER].into_iter()),
            [PEER],
            "the time between two lives did not blunt it"
        );
    }

    #[test]
    fn a_threshold_is_wrong_as_often_as_it_says_over_many_suspicions() {
        // Exponential intervals: P(φ > 1 before the next heartbeat) = 10^-1. Without those that end a suspicion the mean
        // would shrink, each time more. A sign of life in between makes no interval shorter.
        let period = Span::from_secs(1);
        let config = Config::Phi {
            threshold: 1.0,
            window: 1000,
            heartbeat_every: period,
            longest_interval: None,
            heartbeats: Heartbeats::Direct,
        };
        let mut draws = crate::kernel::rng::Stream::new(7, crate::kernel::rng::Purpose::Phase, 0);
        let mut detector = Detector::default();
        let (mut now, mut wrong, heartbeats) = (SimTime::ZERO, 0u32, 40_000u32);
        for number in 0..heartbeats {
            let interval = Span((-crate::kernel::math::ln(1.0 - draws.unit()) * 1e9) as u64);
            now += interval;
            wrong += detector.look(&config, now, [PEER].into_iter()).len() as u32;
            detector.heartbeat(now, PEER, 1, 1000);
            detector.sign_of_life(now, PEER);
            if number % 4 == 0 {
                detector.sign_of_life(now + Span(1), PEER);
            }
        }
        let share = f64::from(wrong) / f64::from(heartbeats);
        // 4.5 standard errors, and 1 % for the window's own error.
        assert!((share - 0.1).abs() < 4.5 * (0.09f64 / f64::from(heartbeats)).sqrt() + 0.001, "{share}");
    }

    #[test]
    fn a_sign_of_life_makes_no_interval_shorter() {
        let config = PHI;
        let at = |s: u64| SimTime::ZERO + Span::from_secs(s);
        let mut detector = Detector::default();
        for second in 1..=20 {
            detector.heartbeat(at(2 * second), PEER, 1, 10);
            detector.sign_of_life(at(2 * second + 1), PEER);
        }
        assert!(detector.look(&config, at(41 + 36), [PEER].into_iter()).is_empty(), "18.42 intervals of 2 s");
        assert_eq!(detector.look(&config, at(41 + 37), [PEER].into_iter()), [PEER]);
    }

    #[test]
    fn a_peer_that_never_sent_a_heartbeat_is_suspected_too() {
        let config = PHI;
        let mut detector = Detector::default();
        let mut suspected = None;
        for second in 0..40 {
            if !detector.look(&config, SimTime::ZERO + Span::from_secs(second), [PEER].into_iter()).is_empty() {
                suspected = Some(second);
            }
        }
        assert_eq!(suspected, Some(19), "the mean is taken to be the period");
    }

    #[test]
    fn a_node_denies_that_it_is_dead_and_the_denial_wins_everywhere() {
        const ME: NodeId = NodeId(0);
        let config = Config::Gossiped { failures: 1, retry_every: Span::from_secs(1) };
        let (mut one, mut other, mut peer) = (Detector::default(), Detector::default(), Detector::default());
        assert!(one.on_timeout(&config, SimTime(1), PEER));
        let sent = one.rumours();
        assert_eq!(sent, [Rumour { node: PEER, number: 0, suspected: true }]);
        assert_eq!(other.on_rumour(ME, sent[0]), News::Suspected);
        assert_eq!(other.on_rumour(ME, sent[0]), News::Nothing);
        assert_eq!(peer.on_rumour(PEER, sent[0]), News::Denied { number: 1 });
        assert_eq!(peer.on_rumour(PEER, sent[0]), News::Nothing, "it is denied already");
        let denial = peer.rumours()[0];
        assert_eq!(denial, Rumour { node: PEER, number: 1, suspected: false });
        for detector in [&mut one, &mut other] {
            assert_eq!(detector.on_rumour(ME, denial), News::Trusted);
            assert_eq!(detector.on_rumour(ME, sent[0]), News::Nothing, "the old suspicion does not come back");
            assert!(detector.trusts(PEER));
        }
        assert!(one.on_timeout(&config, SimTime(7), PEER));
        assert_eq!(peer.on_rumour(PEER, one.rumours()[0]), News::Denied { number: 2 });
        assert_eq!(peer.rumours()[0].number, 2);
    }

    #[test]
    fn a_denial_of_a_later_life_has_a_higher_number() {
        const ME: NodeId = NodeId(0);
        let suspicion = |number| Rumour { node: ME, number, suspected: true };
        let mut detector = Detector::default();
        assert_eq!(detector.on_rumour(ME, suspicion(2)), News::Denied { number: 3 });
        let mut next_life = Detector::after(ME, 3);
        assert_eq!(next_life.on_rumour(ME, suspicion(0)), News::Nothing, "it was denied by the last life");
        assert_eq!(next_life.rumours(), detector.rumours());
        assert_eq!(next_life.on_rumour(ME, suspicion(3)), News::Denied { number: 4 });
    }

    #[test]
    fn what_was_disproved_here_is_not_passed_on_nor_believed_again() {
        let config = Config::Gossiped { failures: 1, retry_every: Span::from_secs(1) };
        let mut detector = Detector::default();
        detector.on_timeout(&config, SimTime(1), PEER);
        assert!(detector.sign_of_life(SimTime(2), PEER));
        assert!(detector.rumours().is_empty());
        assert_eq!(detector.on_rumour(NodeId(0), Rumour { node: PEER, number: 0, suspected: true }), News::Nothing);
        assert!(detector.trusts(PEER));
    }
}
