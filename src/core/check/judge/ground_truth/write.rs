//! The record of one write: its client's request, the version made of it, and what has befallen it.

use crate::check::judge::past::{EventIndex, EventSet, SetOpCache};
use smallvec::SmallVec;

use crate::kernel::ids::{ActorId, GroupId, NodeId, OpId};
use crate::kernel::time::SimTime;
use crate::measure::metrics::LossCause;
use crate::protocol::config::QuorumSettingsId;
use crate::version::{Dot, Version, WeakVersion};

/// An empty place in a list of nodes.
const NOBODY: NodeId = NodeId(u32::MAX);

/// What its client has heard of a write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WriteStatus {
    /// Nothing yet.
    Pending,
    /// That it is done.
    Acked,
    /// Nothing certain: it may have happened.
    Unknown,
    /// That it did not happen.
    Refused,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum ContentKind {
    Value,
    /// A value that replaced or followed a tombstone.
    Recreation,
    Tombstone,
}

/// How a write was lost before the end of the run.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum EarlyLoss {
    /// It lost to the timestamp of a write that was stored and had ended before it began.
    Shadowed,
    /// It was shadowed outside the window `all`, as in the warm-up.
    ShadowedUnmeasured,
    /// No node held it when a later write began.
    Missing(LossCause),
    /// It is a delete in whose place the key has had another tombstone, which no client can tell from it.
    Redundant,
}

/// A put and the first version made of it. Each further version of the same put has a record of its own. Once its
/// version is gone, a record may stand for several puts that nobody can tell apart any more.
#[derive(Debug)]
pub struct WriteRecord {
    /// `None` until a coordinator has made it, and after it was forgotten.
    pub(super) version: Option<WeakVersion>,
    /// What sessions remember in its place, see [`super::KeyGroundTruth::lightweight_handle`]. It succeeds the version when that is gone.
    pub(super) stub: Option<Version>,
    /// The event of the version.
    pub event: EventIndex,
    /// The event of the put that made it. If two coordinators handled one put, two versions share it.
    pub put: EventIndex,
    /// What it had seen, itself not included.
    pub past: EventSet,
    pub op: OpId,
    /// Its counter is 0 until the version is made.
    pub dot: Dot,
    pub status: WriteStatus,
    pub profile: Option<QuorumSettingsId>,
    /// Fewest copies since the acknowledgement; nothing before it.
    pub min_copies: Option<u8>,
    /// Some write has seen it.
    pub(super) seen: bool,
    /// A write that had not seen it counts as newer by its clock.
    pub(super) dominated: bool,
    /// It was read before it was acknowledged, if it ever was.
    pub read_before_ack: bool,
    /// The first nodes that have held it durably as owners.
    stored_by: [NodeId; 3],

    /// The request is remembered until so many requests of the key have ended.
    pub(super) retained_until: u32,
    /// Whether the request has ended with the acknowledgement of a version.
    pub(super) request_acked: bool,
    /// The first coordinator that has answered the request with `ok`, and which attempt.
    answered_by: NodeId,
    answered_attempt: u8,

    /// How many of the puts were acknowledged.
    pub acked_count: u32,
    /// The number of the last new version that it was compared with.
    pub(super) last_comparison: u16,
    pub content: ContentKind,
    /// Unlike their loss causes, a later write does not clear it.
    pub early_loss: Option<EarlyLoss>,
    pub(super) timing: Option<Box<LwwTiming>>,
    pub extras: Option<Box<WriteExtras>>,
}

const _: () = assert!(size_of::<WriteRecord>() <= 112, "there are several for each key");

/// What few writes have, kept apart so that the others take less memory.
#[derive(Default, Debug)]
pub struct WriteExtras {
    /// Copies of the session's last acknowledged write of the key before, and of what it had read of it last, other than
    /// what this write had seen. Handles would keep their records, and so on back to the first write of the run.
    pub session_dependencies: [Vec<Version>; 2],
    /// Applied somewhere without what its session had written, or read, before.
    pub out_of_order: [bool; 2],
    /// Nodes that have ever held the version durably as stand-ins.
    pub hint_holders: SmallVec<[NodeId; 4]>,
    stored_by: SmallVec<[NodeId; 4]>,
    answered: Vec<(NodeId, u16)>,
    /// Of a write that has failed: the windows that were open when it began, and the group of its client.
    pub stats_scope: Option<(u64, GroupId)>,
}

/// What says under last write wins which of two writes came first.
#[derive(Default, Debug)]
pub(super) struct LwwTiming {
    /// When the client sent it.
    pub started_at: SimTime,
    /// When the client heard that it is done.
    pub acked_at: SimTime,
    /// What a blind put is to replace, seen or not: all that was acknowledged when it began.
    pub replaces: EventSet,
    /// What the client of such a put had seen.
    pub context: Option<EventSet>,
    /// It stands for all puts below this event, seen or not.
    pub overwrite_bound: EventIndex,
    /// It is a tombstone that a replica has discarded.
    pub is_discarded: bool,
}

impl WriteRecord {
    /// A put of which no version has been made.
    #[inline(always)]
    pub(super) fn new(op: OpId, put: EventIndex) -> WriteRecord {
        WriteRecord {
            version: None,
            stub: None,
            event: put + 1,
            put,
            past: EventSet::default(),
            op,
            dot: Dot { actor: ActorId(0), counter: 0 },
            status: WriteStatus::Pending,
            profile: None,
            min_copies: None,
            seen: false,
            dominated: false,
            read_before_ack: false,
            stored_by: [NOBODY; 3],
            retained_until: 0,
            request_acked: false,
            answered_by: NOBODY,
            answered_attempt: 0,
            acked_count: 0,
            last_comparison: 0,
            content: ContentKind::Value,
            early_loss: None,
            timing: None,
            extras: None,
        }
    }

    #[inline(never)]
    pub fn extras_mut(&mut self) -> &mut WriteExtras {
        self.extras.get_or_insert_default()
    }

    #[inline(always)]
    pub(super) fn matches_version(&self, version: &Version) -> bool {
        self.version.as_ref().is_some_and(|made| made.is(version))
            || self.stub.as_ref().is_some_and(|outline| outline.same(version))
    }

    pub(super) fn was_coordinated(&self) -> bool {
        self.dot.counter > 0
    }

    /// Whether it is a version of the put, or had seen one.
    pub(super) fn includes(&self, put: EventIndex) -> bool {
        self.put == put || self.past.contains(put)
    }

    /// Adds this write and all that it had seen to a set.
    #[inline(always)]
    pub(super) fn add_to(&self, set: &mut EventSet, memo: &SetOpCache) {
        set.union_with(&self.past, memo);
        // A further version of a put has no use for the event before its own, which would be a gap.
        set.insert_pair(self.event);
        if self.put + 1 != self.event {
            set.insert(self.put);
        }
    }

    /// Its put, and what it had seen.
    pub(super) fn included_puts(&self) -> EventSet {
        let mut puts = self.past.clone();
        puts.insert(self.put);
        puts
    }

    /// The event below which it stands for all puts.
    #[inline]
    pub(super) fn overwrite_bound(&self) -> EventIndex {
        self.timing.as_ref().map_or(0, |timing| timing.overwrite_bound)
    }

    pub(super) fn acked_at(&self) -> SimTime {
        self.timing.as_ref().map_or(SimTime::ZERO, |timing| timing.acked_at)
    }

    /// Under last write wins: whether this write was complete, or known to the client, before the other one was sent. Then
    /// it is the older one, even if its clock says otherwise.
    pub(super) fn happens_before(&self, other: &WriteRecord) -> bool {
        let timing = other.timing.as_deref();
        timing.and_then(|timing| timing.context.as_ref()).unwrap_or(&other.past).contains(self.event)
            || self.status == WriteStatus::Acked
                && self.acked_at() <= timing.map_or(SimTime::ZERO, |timing| timing.started_at)
    }

    /// Nodes that have ever held the version durably as owners.
    #[inline(always)]
    pub fn stored_by(&self) -> impl Iterator<Item = NodeId> {
        let more = self.extras.as_ref().map_or(&[][..], |rare| &rare.stored_by);
        self.stored_by.iter().filter(|node| **node != NOBODY).chain(more).copied()
    }

    #[inline(always)]
    pub fn add_holder(&mut self, node: NodeId) {
        if let Some(place) = self.stored_by.iter_mut().find(|place| **place == node || **place == NOBODY) {
            *place = node;
        } else if !self.extras_mut().stored_by.contains(&node) {
            self.extras_mut().stored_by.push(node);
        }
    }

    /// A coordinator answers an attempt of the request. Returns whether that is its first answer.
    #[inline]
    pub(super) fn record_response(&mut self, answer: (NodeId, u16)) -> bool {
        if self.answered_by == NOBODY
            && let Ok(attempt) = u8::try_from(answer.1)
        {
            self.answered_by = answer.0;
            self.answered_attempt = attempt;
            return true;
        }
        let is_first =
            (self.answered_by, self.answered_attempt.into()) != answer && !self.extras_mut().answered.contains(&answer);
        self.extras_mut().answered.push(answer);
        is_first
    }
}
