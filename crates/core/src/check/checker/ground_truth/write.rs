//! The ground-truth record of one write: its request, its version and its outcome.

use crate::check::checker::past::{EventIndex, EventSet, SetOpCache};
use smallvec::SmallVec;

use crate::kernel::ids::{ActorId, GroupId, NodeId, OpId};
use crate::kernel::time::SimTime;
use crate::measure::metrics::LossCause;
use crate::protocol::config::QuorumSettingsId;
use crate::version::{Dot, Version, WeakVersion};

/// Marks an empty slot in a node list.
const NO_NODE: NodeId = NodeId(u32::MAX);

/// A write's outcome as its client knows it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum WriteStatus {
    /// No response yet.
    Pending,
    /// The write was acknowledged.
    Acked,
    /// The write may or may not have taken effect.
    Unknown,
    /// The client was told that the write had no effect.
    Refused,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum ContentKind {
    Value,
    /// A value that replaced or followed a tombstone.
    Recreation,
    Tombstone,
}

/// How a write was lost before the end of the run.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum EarlyLoss {
    /// Lost by timestamp to a stored write that had ended before this one started.
    Shadowed,
    /// Shadowed outside the `all` window, such as during warm-up.
    ShadowedUnmeasured,
    /// Stored on no node when a later write started.
    Missing(LossCause),
    /// A delete replaced by another tombstone, which clients cannot distinguish from it.
    Redundant,
}

/// A put and its first version. Each additional version of the put has its own record. After compaction, one record may
/// represent several indistinguishable puts.
#[derive(Debug)]
pub(crate) struct WriteRecord {
    /// `None` before the version is created and after it is released.
    pub(super) version: Option<WeakVersion>,
    /// The valueless copy that sessions remember instead of the version; see
    /// [`super::KeyGroundTruth::lightweight_handle`]. Replaces `version` once that is dropped.
    pub(super) stub: Option<Version>,
    /// The version's event.
    pub event: EventIndex,
    /// The put's event. Shared by two versions if two coordinators handled the put.
    pub put: EventIndex,
    /// The events this write had seen, excluding itself.
    pub past: EventSet,
    pub op: OpId,
    /// The counter is 0 until the version is created.
    pub dot: Dot,
    pub status: WriteStatus,
    pub profile: Option<QuorumSettingsId>,
    /// Minimum replica count since the acknowledgement; `None` before it.
    pub min_copies: Option<u8>,
    /// Whether another write has seen this one.
    pub(super) seen: bool,
    /// Whether the clock of a write that had not seen this one dominates it.
    pub(super) dominated: bool,
    /// Whether the write was read while unacknowledged.
    pub read_while_unacked: bool,
    /// The first nodes to store the version durably as owners.
    stored_by: [NodeId; 3],

    /// The request is retained until the key's `ended_count` reaches this value.
    pub(super) retained_until: u32,
    /// Whether the request ended with an acknowledgement.
    pub(super) request_acked: bool,
    /// The first coordinator to respond `ok`, and the attempt it responded to.
    first_responder: NodeId,
    first_response_attempt: u8,

    /// Number of acknowledged puts this record represents.
    pub acked_count: u32,
    /// Sequence number of the last clock comparison involving this write.
    pub(super) last_comparison: u16,
    pub content: ContentKind,
    /// Unlike loss causes, this is not cleared by a later write.
    pub early_loss: Option<EarlyLoss>,
    pub(super) timing: Option<Box<LwwTiming>>,
    pub extras: Option<Box<WriteExtras>>,
}

const _: () = assert!(size_of::<WriteRecord>() <= 112, "each key has several records");

/// Rarely needed fields, boxed to keep [`WriteRecord`] small.
#[derive(Default, Debug)]
pub(crate) struct WriteExtras {
    /// The session's previous acknowledged write and last read of the key, excluding versions this write had seen
    /// and supersedes. These are copies, since handles would transitively keep all earlier records alive.
    pub session_dependencies: [Vec<Version>; 2],
    /// Whether each kind of session dependency was violated.
    pub out_of_order: [bool; 2],
    /// The windows and the client group in which a violated session dependency counts.
    pub session_scope: Option<(u64, GroupId)>,
    /// The set items or counter updates that each put of the record adds.
    pub(super) added_items: u32,
    /// Nodes that have ever held the version durably as stand-ins.
    pub hint_holders: SmallVec<NodeId, 4>,
    stored_by: SmallVec<NodeId, 4>,
    responses: Vec<(NodeId, u16)>,
    /// For a failed write, the windows open at its start and its client's group.
    pub stats_scope: Option<(u64, GroupId)>,
}

/// Data that orders two writes under last-write-wins.
#[derive(Default, Debug)]
pub(super) struct LwwTiming {
    /// When the client sent the write.
    pub started_at: SimTime,
    /// When the client received the acknowledgement.
    pub acked_at: SimTime,
    /// For a blind put, everything acknowledged when it started, seen or not.
    pub replaces: EventSet,
    /// For a blind put, the events its client had actually seen.
    pub context: Option<EventSet>,
    /// The write covers all puts below this event, seen or not.
    pub overwrite_bound: EventIndex,
    /// Whether this is a tombstone that a replica has discarded.
    pub is_discarded: bool,
}

impl WriteRecord {
    /// Returns the set items and counter updates that the acknowledged puts of this record added.
    pub(crate) fn acked_items(&self) -> u64 {
        u64::from(self.acked_count) * u64::from(self.added_items())
    }

    /// Drops the rarely needed fields, except for the items that would be lost with the put.
    pub(super) fn release_extras(&mut self) {
        let added_items = self.added_items();
        match &mut self.extras {
            Some(extras) if added_items > 0 => **extras = WriteExtras { added_items, ..WriteExtras::default() },
            extras => *extras = None,
        }
    }

    pub(super) fn added_items(&self) -> u32 {
        self.extras.as_ref().map_or(0, |extras| extras.added_items)
    }

    /// Returns the kinds of session dependency that were intact so far, and for which some version `is_violated`.
    pub(crate) fn violated_dependencies(&self, is_violated: impl Fn(&Version) -> bool) -> SmallVec<usize, 2> {
        let Some(extras) = &self.extras else { return SmallVec::new() };
        (0..2)
            .filter(|&kind| !extras.out_of_order[kind] && extras.session_dependencies[kind].iter().any(&is_violated))
            .collect()
    }

    /// Creates the record of a put without a version.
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
            read_while_unacked: false,
            stored_by: [NO_NODE; 3],
            retained_until: 0,
            request_acked: false,
            first_responder: NO_NODE,
            first_response_attempt: 0,
            acked_count: 0,
            last_comparison: 0,
            content: ContentKind::Value,
            early_loss: None,
            timing: None,
            extras: None,
        }
    }

    #[inline(never)]
    pub(crate) fn extras_mut(&mut self) -> &mut WriteExtras {
        self.extras.get_or_insert_default()
    }

    #[inline(always)]
    pub(super) fn matches_version(&self, version: &Version) -> bool {
        self.version.as_ref().is_some_and(|weak| weak.is(version))
            || self.stub.as_ref().is_some_and(|stub| stub.same(version))
    }

    pub(super) fn was_coordinated(&self) -> bool {
        self.dot.counter > 0
    }

    /// Returns whether this write belongs to `put` or had seen it.
    pub(super) fn includes(&self, put: EventIndex) -> bool {
        self.put == put || self.past.contains(put)
    }

    /// Adds this write and its causal past to `set`.
    #[inline(always)]
    pub(super) fn add_to(&self, set: &mut EventSet, memo: &SetOpCache) {
        set.union_with(&self.past, memo);
        // An additional version's preceding event is unused; include it to avoid a gap.
        set.insert_pair(self.event);
        if self.put + 1 != self.event {
            set.insert(self.put);
        }
    }

    /// Returns this write's put and causal past.
    pub(super) fn included_puts(&self) -> EventSet {
        let mut puts = self.past.clone();
        puts.insert(self.put);
        puts
    }

    /// Returns an event index such that this write covers every put with a lower index.
    #[inline]
    pub(super) fn overwrite_bound(&self) -> EventIndex {
        self.timing.as_ref().map_or(0, |timing| timing.overwrite_bound)
    }

    pub(super) fn acked_at(&self) -> SimTime {
        self.timing.as_ref().map_or(SimTime::ZERO, |timing| timing.acked_at)
    }

    /// Returns whether this write was acknowledged, or known to `other`'s client, before `other` was sent. If so it is
    /// older, regardless of timestamps. Last-write-wins only.
    pub(super) fn happens_before(&self, other: &WriteRecord) -> bool {
        let timing = other.timing.as_deref();
        timing.and_then(|timing| timing.context.as_ref()).unwrap_or(&other.past).contains(self.event)
            || self.status == WriteStatus::Acked
                && self.acked_at() <= timing.map_or(SimTime::ZERO, |timing| timing.started_at)
    }

    /// Returns the nodes that have ever stored the version durably as owners.
    #[inline(always)]
    pub(crate) fn stored_by(&self) -> impl Iterator<Item = NodeId> {
        let overflow = self.extras.as_ref().map_or(&[][..], |extras| &extras.stored_by);
        self.stored_by.iter().filter(|node| **node != NO_NODE).chain(overflow).copied()
    }

    #[inline(always)]
    pub(crate) fn add_holder(&mut self, node: NodeId) {
        if let Some(slot) = self.stored_by.iter_mut().find(|slot| **slot == node || **slot == NO_NODE) {
            *slot = node;
        } else if !self.extras_mut().stored_by.contains(&node) {
            self.extras_mut().stored_by.push(node);
        }
    }

    /// Records a coordinator's response to an attempt, and returns whether it is that coordinator's first for the
    /// attempt.
    #[inline]
    pub(super) fn record_response(&mut self, response: (NodeId, u16)) -> bool {
        if self.first_responder == NO_NODE
            && let Ok(attempt) = u8::try_from(response.1)
        {
            self.first_responder = response.0;
            self.first_response_attempt = attempt;
            return true;
        }
        let is_first = (self.first_responder, self.first_response_attempt.into()) != response
            && !self.extras_mut().responses.contains(&response);
        self.extras_mut().responses.push(response);
        is_first
    }
}
