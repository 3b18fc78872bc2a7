//! The events in the event queue, and their encoding in the run's digest. Events are kept small because a million of
//! them may be pending.

use crate::cluster::observation::Header;
use crate::kernel::digest::ContextHash;
use crate::kernel::ids::{ActorId, GroupId, NodeId, OpId, SessionId};
use crate::kernel::time::SimTime;
use crate::node::message::Message;
use crate::node::outputs::{BackgroundTimer, Timer};
use crate::protocol::operation::Outcome;
use crate::version::{DotSet, Version};

/// An entry in the simulator's event queue.
#[derive(Debug)]
pub(super) enum Event {
    Deliver(Delivery),
    /// A connection stalled by a network partition retransmits its messages.
    Retransmit(crate::cluster::transport::connections::Direction),
    /// A connection retransmits the lost packet `sequence`. With `None`, its retransmission timer expires.
    ResendPacket {
        connection: u64,
        sequence: Option<u64>,
    },
    /// A background timer of a node fires. It is ignored if the process has crashed since setting it.
    BackgroundTimer {
        node: NodeId,
        incarnation: u32,
        timer: BackgroundTimer,
    },
    /// The CPU of a node becomes free for a queued request. The event is ignored if the process has crashed meanwhile.
    CpuFree {
        node: NodeId,
        incarnation: u32,
    },
    /// The next operation of an open-loop client group or a trace arrives.
    Arrival(GroupId),
    /// A closed-loop session begins its next operation.
    SessionReady(SessionId),
    /// The `write_then_read` operation in this slot of the pending operations starts its read.
    ReadBack(u32),
    /// A client learns that no node accepts the connection for this attempt.
    NoCoordinator(OpId, u16),
    /// A client hedges this attempt of a get, if the attempt is still outstanding.
    Hedge(OpId, u16),
    /// The operation in this slot of the pending operations has finished its backoff, and retries.
    Retry(u32),
    /// A step of the script begins. `round` counts the step's repetitions from 0.
    StartStep {
        step: u32,
        round: u32,
    },
    /// A deferred step checks again whether it can take effect.
    ResumeStep {
        step: u32,
        round: u32,
    },
    /// The repair round with this id moves on to its next node.
    ContinueRepair(u32),
    FaultEnds {
        fault: u32,
    },
    /// A node shuts down because a disk access has failed.
    DiskFailed(NodeId),
    /// Checks whether the recovery with this index is complete. The check changes no node, so it is not counted as an
    /// event.
    RecoveryPoll(u32),
    /// Recomputes how much disk and network throughput range streaming takes from each node.
    StreamPoll,
    /// A joining node begins to stream, which fails if one of its sources is down.
    CheckJoinSources,
    /// Checks whether a supervised membership change completes or fails.
    ReviewChanges,
    /// The restarted nodes that have found no peer try again.
    ShadowRound,
    /// Clients stop before `duration` because the cluster has recovered.
    LoadEnds,
    Measure(MeasurementEvent),
}

/// An event used only for measurement. It is not counted, so that a run has the same number of events with and without
/// observers.
#[derive(Clone, Copy, Debug)]
pub(super) enum MeasurementEvent {
    WindowOpens(u32),
    WindowCloses(u32),
    /// The first fault or membership change has begun.
    BeforeWindowEnds,
    /// A timeline bucket has ended.
    BucketEnds,
    /// An interval over which the nodes' loads are compared has ended.
    LoadWindowEnds,
    /// A time series bucket ends, and the next begins.
    SeriesBoundary,
    /// Checks whether the cluster has no work left, so that the cool-down can end early.
    SettlePoll,
}

/// A message in flight.
#[derive(Debug)]
pub(super) struct Delivery {
    pub header: Header,
    pub sent_at: SimTime,
    pub message: Message,
}

const _: () = assert!(size_of::<Event>() <= 72, "Event must fit in 72 bytes");

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum RequestTimeout {
    /// A timeout of a request that a node coordinates.
    Node(NodeId, Timer),
    /// A client's timeout for an operation and attempt number.
    Client(OpId, u16),
}

/// Encodes a node's request timer for the run's digest.
pub(super) fn timer_code(timer: Timer) -> u64 {
    match timer {
        Timer::Peer(_) => 0,
        Timer::Deadline(_) => 1,
        Timer::Late(_) => 2,
    }
}

/// Encodes a node's background timer for the run's digest.
pub(super) fn background_timer_code(timer: BackgroundTimer) -> u64 {
    match timer {
        BackgroundTimer::Storage(slot) => u64::from(slot),
        BackgroundTimer::Flush => 1 << 32,
        BackgroundTimer::BufferWriter => 2 << 32,
        BackgroundTimer::Gossip => 3 << 32,
        BackgroundTimer::AntiEntropy => 4 << 32,
        BackgroundTimer::HintScan => 5 << 32,
        BackgroundTimer::HintBatch => 6 << 32,
        BackgroundTimer::HintRetry(batch) => 7 << 32 | u64::from(batch),
        BackgroundTimer::Probe => 8 << 32,
        BackgroundTimer::Heartbeat => 9 << 32,
        BackgroundTimer::Transfer => 10 << 32,
        BackgroundTimer::TransferBatch(number) => 11 << 32 | u64::from(number),
        BackgroundTimer::Exchange(number) => 12 << 32 | u64::from(number),
        BackgroundTimer::Admission => 13 << 32,
        BackgroundTimer::Reap => 14 << 32,
        BackgroundTimer::Recovery => 15 << 32,
        BackgroundTimer::Late(request) => 16 << 32 ^ request.0,
        BackgroundTimer::Progress => 17 << 32,
        BackgroundTimer::Hedge(request) => 18 << 32 ^ request.0,
        BackgroundTimer::Deadline(request) => 21 << 32 ^ request.0,
        BackgroundTimer::Repair => 22 << 32,
        BackgroundTimer::NextRequest => 23 << 32,
        BackgroundTimer::PingTimeout => 19 << 32,
        BackgroundTimer::HintTurn(node) => 20 << 32 | u64::from(node.0),
    }
}

/// Hashes the contents of a message for the digest of the run. For a response to a client, the hash covers everything
/// that the client receives.
#[inline(always)]
pub(super) fn content_hash(message: &Message, context_hash: ContextHash) -> u64 {
    match message {
        Message::Repair { several: Some(versions), .. } => versions.hash(),
        Message::Write { version, .. } | Message::Repair { version, .. } => version.hash(),
        Message::Relay(relay) => relay.version.hash(),
        Message::ReadReply { siblings: Some(siblings), .. } => siblings.hash(),
        Message::GetReply { outcome, fastest, siblings } => reply_hash(*outcome, fastest.0, siblings, context_hash),
        Message::PutReply { outcome, version } => reply_hash(*outcome, 0, version.as_slice(), context_hash),
        _ => 0,
    }
}

/// Hashes a response to a client. [`Version::hash`] alone is not enough: two values with the same clock share that
/// hash, and it omits the causal past of a dotted version. So the write id, the timestamp and the clock are hashed too.
fn reply_hash(outcome: Outcome, fastest: u32, versions: &[Version], context_hash: ContextHash) -> u64 {
    let mut hash = mix(1 + outcome as u64, u64::from(fastest) << 8);
    for version in versions {
        hash = [version.hash(), version.write().0, version.stamp(), version.wire_bytes()].into_iter().fold(hash, mix);
        hash = version
            .clock()
            .entries()
            .iter()
            .fold(hash, |hash, entry| mix(hash, encode_dot(entry.actor, entry.counter)));
        if let Some(dots) = version.extra_dot_set() {
            hash = mix_dots(hash, dots, context_hash);
        }
    }
    hash
}

#[cold]
#[inline(never)]
fn mix_dots(mut hash: u64, dots: &DotSet, context_hash: ContextHash) -> u64 {
    if dots.len() > ContextHash::LARGE && context_hash == ContextHash::Summed {
        return mix(hash, dots.hash());
    }
    dots.for_each(|dot| hash = mix(hash, encode_dot(dot.actor, dot.counter)));
    hash
}

#[inline(always)]
fn mix(hash: u64, word: u64) -> u64 {
    (hash ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(31)
}

#[inline(always)]
fn encode_dot(actor: ActorId, counter: u32) -> u64 {
    u64::from(actor.0) << 32 | u64::from(counter)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::version::{Dot, NextCounter, Parts, Scheme, Siblings, Value, Write, WriteId, coordinate};

    #[test]
    fn distinct_client_replies_have_distinct_hashes() {
        let version = |scheme, write, context: &[Version]| {
            let (actor, value) = (ActorId::new(NodeId(write as u32 / 10), 0), Value::Blob(write));
            let write = Write { actor, now_ms: 0, stamp: 1, value, size: 1, write: WriteId(write), issued: 0 };
            coordinate(scheme, &[], context, write)
        };
        let colliding = Scheme::VectorClock { next: NextCounter::Context, max_entries: None };
        let dotted_after = |predecessor| version(Scheme::Dotted, 1, &[version(Scheme::Dotted, predecessor, &[])]);
        let versions = [version(colliding, 1, &[]), version(colliding, 2, &[]), dotted_after(10), dotted_after(20)];
        assert!(versions[0].hash() == versions[1].hash() && versions[2].hash() == versions[3].hash());
        let get = |outcome, siblings| Message::GetReply { outcome, fastest: NodeId(0), siblings };
        let outcomes = [Outcome::Ok, Outcome::Timeout, Outcome::TooFewReplicas, Outcome::NoCoordinator];
        let gets = versions.iter().map(|version| get(Outcome::Ok, Siblings::one(version.clone())));
        let gets = gets.chain(outcomes.map(|outcome| get(outcome, Siblings::new())));
        let puts = outcomes.map(|outcome| Message::PutReply { outcome, version: None });
        // The digest keeps the upper 48 bits.
        let distinct_hashes = |replies: &[Message]| {
            replies.iter().map(|reply| content_hash(reply, ContextHash::Summed) >> 16).collect::<BTreeSet<_>>().len()
        };
        assert_eq!((distinct_hashes(&gets.collect::<Vec<_>>()), distinct_hashes(&puts)), (8, 4));
    }

    #[test]
    fn summed_hash_applies_above_1000_dots_and_covers_every_dot() {
        let hashes = |count: u32, shifted_index: u32| {
            let dot = |counter| Dot { actor: ActorId(1), counter };
            let scattered = (1..=count).map(|index| dot(2 * index + u32::from(index == shifted_index))).collect();
            let ((clock, evicted, kept), value, write) = (Default::default(), Value::Blob(0), WriteId(1));
            let parts = Parts { clock, dot: dot(9_999), evicted, scattered, kept, stamp: 0, value, size: 1, write };
            let reply = Message::PutReply { outcome: Outcome::Ok, version: Some(Version::new(Scheme::Dotted, parts)) };
            [ContextHash::Summed, ContextHash::DotByDot].map(|mode| content_hash(&reply, mode) >> 16)
        };
        assert_eq!(
            [1_000, 1_001].map(|count| hashes(count, 0)).map(|[summed, dot_by_dot]| summed == dot_by_dot),
            [true, false]
        );
        assert_eq!(BTreeSet::from_iter((0..=1_001).map(|shifted_index| hashes(1_001, shifted_index)[0])).len(), 1_002);
    }
}
