//! The delays and waiting times used in executions.
//!
//! Any message may be late, so the user's delays are irrelevant. With constant delays, a late message is always
//! overtaken by the following operations, and always arrives before any timeout.
//!
//! Let T be the shortest cluster or client timeout, capped at 100 ms:
//!
//! | what | takes |
//! |---|---|
//! | a message | T/1000, and twice that between regions |
//! | a late read response | T/20 |
//! | a hint, a range transfer message, or a write from a `buffer` to disk | T/5 |
//! | a late write or read repair | T/2 |
//!
//! If timestamps may tie, T is also capped at one clock tick, so that consecutive operations fall within that tick.
//!
//! An acknowledged write may survive only in a late message, for example after a disk loss. No further write starts
//! until that message arrives, because the checker would mistake the write for lost.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::{Deletes, Detector, StampClock};
use dynamo_sim_scenario::analysis::effects;
use dynamo_sim_scenario::build::representative_dist;
use dynamo_sim_scenario::files::Files;
use dynamo_sim_scenario::spec::{Spec, Versioning};

/// Executions wait for tombstones and hints to expire only if they do so within this time.
pub(super) const MAX_EXPIRY_WAIT: Span = Span::from_secs(300);

/// How long an execution waits for a policy to suspect a node, or for an operation that has no timeout.
pub(super) const FALLBACK_WAIT: Span = Span::from_secs(120);

/// Executions have equal timestamps if at least this fraction of client messages is faster than a clock tick. A tie
/// needs two such messages in a row.
const MIN_FAST_MESSAGES: f64 = 0.01;

/// The timing of an execution, derived from the shortest timeout of the cluster.
#[derive(Clone, Copy, Debug)]
pub struct Timing {
    /// The delay of a message within a region.
    pub hop_delay: Span,
    /// Long enough for an operation's remaining messages to arrive.
    pub pause: Span,
    /// The delay of a response that other responses overtake.
    pub late_response_delay: Span,
    /// The delay of a write that the following operations overtake.
    pub late_write_delay: Span,
    /// Long enough for late messages to arrive, and for coordinators to fall back to other nodes.
    pub drain_time: Span,
    /// Whether consecutive writes get the same timestamp.
    pub has_ties: bool,
    /// The offset of a skewed clock. Any skew larger than the time between two writes is harmful.
    pub skew: Span,
    /// How long to wait for an outage to be detected; `None` if no wait is needed.
    pub detection_time: Option<Span>,
    /// How long an outage must last for hints to stop being stored, if the scenario's outages can last that long.
    pub time_past_hint_window: Option<Span>,
    /// How long until an undelivered hint has expired and been removed; `None` if hints outlive `MAX_EXPIRY_WAIT`.
    pub hint_lifetime: Option<Span>,
    /// How long tombstones are kept, if an execution can wait until they expire.
    pub tombstone_lifetime: Option<Span>,
}

impl Timing {
    pub(super) fn new(spec: &Spec, files: &Files) -> Timing {
        let cluster = &spec.cluster;
        let client_timeouts = spec.clients.iter().map(|group| group.timeout.0);
        let coordination = &cluster.coordination;
        let timeouts = [coordination.peer_timeout.0, coordination.timeout.0, coordination.write_timeout()];
        let shortest = timeouts.into_iter().chain(client_timeouts).flatten().fold(Span::from_ms(100), Span::min);
        let tick = match &cluster.versioning {
            Versioning::LastWriteWins(stamps) if stamps.clock != StampClock::Lamport => stamps.tick,
            Versioning::LastWriteWins(_) => Span::ZERO,
            Versioning::VectorClock(_) | Versioning::Dotted(_) | Versioning::NewestSibling => Span::ZERO,
        };
        let has_ties = effects::Timing::new(spec).client_delay_quantile(MIN_FAST_MESSAGES) < tick.0 as f64;
        let hop_for = |time: Span| Span((time.0 / 1_000).max(4));
        let hop_delay = hop_for(if has_ties { shortest.min(tick) } else { shortest });
        // Without ties, each write must get its own timestamp.
        let pause = if has_ties { hop_delay * 10 } else { tick.max(hop_delay * 10) };
        let late_write_delay = hop_delay * 500;
        let drain_time = hop_for(shortest) * 2_500;
        let hint_lifetime = cluster.hints.as_on().and_then(|hints| {
            let scans = hints.scan_every.map_or(Span::ZERO, |every| every.min(MAX_EXPIRY_WAIT) * 2);
            hints.ttl.filter(|ttl| *ttl <= MAX_EXPIRY_WAIT).map(|ttl| ttl + scans + drain_time)
        });
        let tombstone_lifetime = match cluster.deletes {
            Deletes::Tombstone { keep, .. } => keep.filter(|keep| *keep <= MAX_EXPIRY_WAIT),
            Deletes::Remove => Some(Span::ZERO),
        };
        let skew = (late_write_delay * 2).max(pause * 10).max(tick * 2);
        let detection_time = detection_delay(spec).map(|time| time + pause);
        let window = cluster.hints.as_on().and_then(|hints| hints.window);
        let exceeded_window = window.filter(|window| *window < longest_outage(spec, files));
        let time_past_hint_window =
            exceeded_window.map(|window| window + detection_time.unwrap_or_default() + drain_time);
        Timing {
            hop_delay,
            pause,
            late_response_delay: hop_delay * 50,
            late_write_delay,
            drain_time,
            has_ties,
            skew,
            detection_time,
            time_past_hint_window,
            hint_lifetime,
            tombstone_lifetime,
        }
    }

    /// Returns the start time of the first phase.
    pub(super) fn start(&self) -> Span {
        self.pause * 10
    }

    /// Returns a time after the get of an update has ended at `read_end`, and before its put reaches a node.
    pub(super) fn after_read(&self, read_end: Span) -> Span {
        read_end + Span(self.hop_delay.0 / 2)
    }

    /// Returns how long a node is down if it is to restart before that put arrives.
    pub(super) fn instant_restart(&self) -> Span {
        Span(self.hop_delay.0 / 4)
    }

    /// Rounds `time` up to the next time at which a phase can begin.
    pub(super) fn round_up(&self, time: Span) -> Span {
        self.pause * time.0.div_ceil(self.pause.0)
    }
}

/// Returns the largest P99 among the durations of the scenario's random outages, capped at the run's duration.
fn longest_outage(spec: &Spec, files: &Files) -> Span {
    let Some(chaos) = &spec.chaos else { return Span::ZERO };
    let lengths = [
        chaos.crash.as_on().map(|crash| &crash.for_),
        chaos.pause.as_on().map(|pause| &pause.for_),
        chaos.cut.as_on().map(|cut| &cut.for_),
    ];
    let mut longest = Span::ZERO;
    for length in lengths.into_iter().flatten() {
        if let Ok(distribution) = representative_dist(length, files) {
            longest = longest.max(Span(distribution.quantile(0.99) as u64));
        }
    }
    longest.min(spec.duration.unwrap_or(Span::MAX))
}

/// Returns how long the failure detector takes; `None` if it is instant or never notices.
fn detection_delay(spec: &Spec) -> Option<Span> {
    let detector = spec.cluster.detector;
    let coordination = &spec.cluster.coordination;
    match detector {
        Detector::Perfect => None,
        Detector::Local { .. } | Detector::Gossiped { .. } => coordination.peer_timeout.0.or(coordination.timeout.0),
        Detector::Policy { .. } => Some(FALLBACK_WAIT),
        // Gossiped heartbeats arrive at uneven intervals, which makes the detector slower to suspect.
        Detector::Phi { .. } | Detector::Ping { .. } => {
            Some(Span::from_secs((1.5 * effects::detection_time(detector).as_secs()) as u64 + 1))
        }
    }
}
