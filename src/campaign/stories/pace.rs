//! The times of stories.
//!
//! Any message may be late, so the user's delays decide nothing. With constant ones, a late message is sure to be
//! overtaken by the following operations, and sure to arrive before any timeout.

use crate::check::assumptions::Threat;
use crate::kernel::time::Span;
use crate::protocol::config::{Deletes, Detector};
use crate::scenario::build::typical;
use crate::scenario::files::Files;
use crate::scenario::spec::{Spec, Versioning};

/// Stories wait for tombstones and hints to expire only if they do so within this time.
pub(super) const LONGEST_WAIT: Span = Span::from_secs(300);

/// How long a story waits for a policy to suspect a node, and for an operation that has no timeout.
pub(super) const UNKNOWN_TIME: Span = Span::from_secs(120);

/// The times of a story, which follow from the shortest timeout of the cluster.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pace {
    /// The delay of a message within a region.
    pub hop: Span,
    /// Long enough for all messages that an operation leaves behind.
    pub pause: Span,
    /// The delay of an answer that others overtake.
    pub slow: Span,
    /// The delay of a write that the following operations overtake.
    pub late: Span,
    /// Long enough for late messages, and for coordinators to turn to other nodes.
    pub patience: Span,
    /// How far a skewed clock is ahead. Any skew does harm that exceeds the time between two writes.
    pub skew: Span,
    /// How long a story waits until an outage is noticed; `None` if no time is needed.
    pub time_to_notice: Option<Span>,
    /// How long an outage lasts until its nodes get no more hints, if those of the scenario can last so long.
    pub time_past_hint_window: Option<Span>,
    /// How long it takes until a scan has dropped an undelivered hint, if a story can wait for that.
    pub hint_life: Option<Span>,
    /// How long tombstones are kept, if a story can wait until they have expired.
    pub tombstone_life: Option<Span>,
}

impl Pace {
    pub(super) fn of(spec: &Spec, files: &Files) -> Pace {
        let cluster = &spec.cluster;
        let of_clients = spec.clients.iter().map(|group| group.timeout.0);
        let coordination = &cluster.coordination;
        let timeouts = [coordination.peer_timeout.0, coordination.timeout.0, coordination.timeout_of_puts()];
        let shortest = timeouts.into_iter().chain(of_clients).flatten().fold(Span::from_ms(100), Span::min);
        let hop = Span((shortest.0 / 1_000).max(2));
        // Where the scenario's delays keep two writes from sharing a timestamp, the pauses do.
        let tick = match &cluster.versioning {
            Versioning::LastWriteWins(stamps) if !spec.threats().has(Threat::TimestampsTie) => stamps.tick,
            _ => Span::ZERO,
        };
        let pause = tick.max(hop * 10);
        let late = hop * 500;
        let patience = late * 5;
        let hint_life = cluster.hints.as_on().and_then(|hints| {
            let scans = hints.scan_every.map_or(Span::ZERO, |every| every.min(LONGEST_WAIT) * 2);
            hints.ttl.filter(|ttl| *ttl <= LONGEST_WAIT).map(|ttl| ttl + scans + patience)
        });
        let tombstone_life = match cluster.deletes {
            Deletes::Tombstone { keep, .. } => keep.filter(|keep| *keep <= LONGEST_WAIT),
            Deletes::Remove => Some(Span::ZERO),
        };
        let skew = (late * 2).max(pause * 10);
        let time_to_notice = detection(spec).map(|time| time + pause);
        let window = cluster.hints.as_on().and_then(|hints| hints.window);
        let exceeded_window = window.filter(|window| *window < longest_outage(spec, files));
        let time_past_hint_window =
            exceeded_window.map(|window| window + time_to_notice.unwrap_or_default() + patience);
        Pace {
            hop,
            pause,
            slow: hop * 50,
            late,
            patience,
            skew,
            time_to_notice,
            time_past_hint_window,
            hint_life,
            tombstone_life,
        }
    }

    /// The time of the first phase.
    pub(super) fn start(&self) -> Span {
        self.pause * 10
    }

    /// The next time at which a phase can begin.
    pub(super) fn rounded(&self, time: Span) -> Span {
        self.pause * time.0.div_ceil(self.pause.0)
    }
}

/// The P99 of the lengths of the scenario's random outages, as far as they fit into a run.
fn longest_outage(spec: &Spec, files: &Files) -> Span {
    let Some(chaos) = &spec.chaos else { return Span::ZERO };
    let lengths = [
        chaos.crash.as_on().map(|crash| &crash.for_),
        chaos.pause.as_on().map(|pause| &pause.for_),
        chaos.cut.as_on().map(|cut| &cut.for_),
    ];
    let mut longest = Span::ZERO;
    for length in lengths.into_iter().flatten() {
        if let Ok(distribution) = typical(length, files) {
            longest = longest.max(Span(distribution.quantile(0.99) as u64));
        }
    }
    longest.min(spec.duration.unwrap_or(Span::MAX))
}

/// How long the failure detector takes; `None` if it takes no time, or never notices.
fn detection(spec: &Spec) -> Option<Span> {
    let detector = spec.cluster.detector;
    let coordination = &spec.cluster.coordination;
    match detector {
        Detector::Perfect => None,
        Detector::Local { .. } | Detector::Gossiped { .. } => coordination.peer_timeout.0.or(coordination.timeout.0),
        Detector::Policy { .. } => Some(UNKNOWN_TIME),
        // Heartbeats that travel by gossip come at uneven intervals, which makes the detector more patient.
        Detector::Phi { .. } | Detector::Ping { .. } => {
            Some(Span::from_secs((1.5 * crate::scenario::effects::detection_time(detector).as_secs()) as u64 + 1))
        }
    }
}
