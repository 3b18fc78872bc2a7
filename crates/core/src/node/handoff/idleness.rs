//! Handoff after idleness, as in Riak: a stand-in keeps the hints of a range as long as it receives requests for that
//! range.

use crate::kernel::ids::{KeyId, NodeId, SegmentId};
use crate::kernel::rng::{Keyed, Purpose, derive, tag, unit};
use crate::kernel::time::{SimTime, Span};
use crate::node::{Context, Node};
use crate::protocol::config::{Config, Deliver, Idle};

/// The events that restart a stand-in's inactivity timeout for one range.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Activity {
    /// When the stand-in last served a request for the range.
    requested_at: SimTime,
    /// When the storage engine first does its periodic housekeeping after `requested_at`.
    housekeeping_at: SimTime,
}

fn idle_rule(cx: &Context) -> Option<Idle> {
    match cx.shared.config.hints?.deliver {
        Deliver::Idle(rule) => Some(rule),
        Deliver::Scan | Deliver::Recovery | Deliver::SecondScan => None,
    }
}

/// Returns the time of the storage engine's next housekeeping after the housekeeping at `last`. `bits` seeds the jitter
/// of the period.
fn housekeeping_after(rule: Idle, bits: u64, last: SimTime) -> SimTime {
    let factor = 1.0 + Idle::JITTER * (2.0 * unit(derive(bits, last.0)) - 1.0);
    rule.restarted_every.map_or(SimTime::MAX, |period| last + Span((period.0 as f64 * factor).ceil() as u64))
}

impl Context<'_> {
    /// Records that this node has served a request for `key` as a stand-in, which restarts the inactivity timeout of
    /// the key's range.
    #[cold]
    pub(in crate::node) fn record_stand_in_activity(&mut self, key: KeyId) {
        let Some(rule) = idle_rule(self) else { return };
        let segment = self.shared.keys.segment(key);
        let mut housekeeping_at =
            self.memory.stand_in_activity.get(&segment).map_or(self.now, |activity| activity.housekeeping_at);
        while housekeeping_at <= self.now {
            housekeeping_at = housekeeping_after(rule, self.segment_bits(segment), housekeeping_at);
        }
        self.memory.stand_in_activity.insert(segment, Activity { requested_at: self.now, housekeeping_at });
    }

    /// Returns whether a range has been idle long enough for its hints to be handed off. Always true in other delivery
    /// modes.
    ///
    /// The inactivity timeout is drawn once per range, between one and two times the configured idle time. Requests and
    /// housekeeping restart the timeout, but housekeeping does not stop a handoff that has begun.
    pub(super) fn is_range_idle(&self, segment: SegmentId) -> bool {
        let Some(rule) = idle_rule(self) else { return true };
        let bits = self.segment_bits(segment);
        let started_at = self.memory.started_at;
        let timeout = inactivity_timeout(rule, bits).0;
        let (mut idle_since, mut next_housekeeping) = match self.memory.stand_in_activity.get(&segment) {
            Some(activity) => (activity.requested_at, activity.housekeeping_at),
            None => (started_at, housekeeping_after(rule, bits, started_at)),
        };
        while next_housekeeping <= self.now && next_housekeeping.since(idle_since).0 < timeout {
            idle_since = next_housekeeping;
            next_housekeeping = housekeeping_after(rule, bits, next_housekeeping);
        }
        self.now.since(idle_since).0 >= timeout
    }

    fn segment_bits(&self, segment: SegmentId) -> u64 {
        range_bits(&self.shared.draws, self.id, self.disk.incarnation, segment)
    }
}

impl Node {
    /// Returns whether the inactivity timeout of a range can elapse between two rounds of housekeeping.
    pub(crate) fn can_become_idle(&self, config: &Config, rule: Idle, segment: SegmentId) -> bool {
        let Some(period) = rule.restarted_every else { return true };
        let bits = range_bits(&Keyed::new(config.seed), self.id, self.disk.incarnation, segment);
        inactivity_timeout(rule, bits).0 as f64 <= period.0 as f64 * (1.0 + Idle::JITTER)
    }
}

/// Returns random bits that are fixed for a node, its incarnation and a segment.
fn range_bits(draws: &Keyed, node: NodeId, incarnation: u32, segment: SegmentId) -> u64 {
    let entity = u64::from(node.0) << 32 | u64::from(segment.0);
    draws.bits(Purpose::Idleness, entity, tag(0, incarnation, 0))
}

fn inactivity_timeout(rule: Idle, bits: u64) -> Span {
    Span(rule.idle.0.saturating_add(((u128::from(bits) * u128::from(rule.idle.0)) >> 64) as u64))
}
