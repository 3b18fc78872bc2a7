//! A whole run as plain data in chronological order, for the playback page, sequence diagrams and exports.
//!
//! [`Recorder`] observes a run. Whenever state changes, such as a node's versions or suspicions, the recorder reads it
//! from the nodes instead of deriving it from other events. Memory grows with the run, unlike that of a
//! [`crate::trace`].

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

mod finds;
mod overwrites;
mod recorder;
#[cfg(test)]
mod tests;
mod tokens;

use std::collections::BTreeSet;

use smallvec::SmallVec;

use crate::cluster::config::RunConfig;
use crate::cluster::observation::{Observer, Reception};
use crate::cluster::outcome::RunEnd;
use crate::kernel::ids::{Endpoint, GroupId, KeyId, NodeId, OpId, SessionId};
use crate::kernel::map::Map;
use crate::kernel::time::{SimTime, Span};
use crate::network::{DropReason, Leg};
use crate::protocol::disk::DiskFate;
use crate::protocol::node_event::AppliedBy;
use crate::protocol::operation::Outcome;
use crate::version::{Siblings, Version, WriteId};
use crate::workload::OpKind;
use dynamo_sim_data::narration::key_filter::KeyFilter;

pub(crate) use recorder::Recorder;

/// Simulates a run and records it.
pub(crate) fn record(config: &RunConfig) -> (Recording, RunEnd) {
    let mut recorder = Recorder::new(config);
    let end = {
        let mut observers: [&mut dyn Observer; 1] = [&mut recorder];
        crate::cluster::run(config, &mut observers)
    };
    (recorder.finish(end.ended_at), end)
}

/// Records as much of a run as the finds of some keys need: no messages, and no preference lists. `None` is all keys.
pub(crate) fn record_finds(config: &RunConfig, keys: Option<BTreeSet<KeyId>>) -> Recording {
    let mut recorder = Recorder::new(config);
    recorder.is_for_finds = true;
    recorder.watched_keys = keys.clone().map(Vec::from_iter);
    let end = crate::cluster::run(config, &mut [&mut KeyFilter::new(&mut recorder, keys)]);
    recorder.finish(end.ended_at)
}

/// Everything that happened in a run. Indices (`u32`) refer to the lists of this struct.
#[derive(Debug, Default)]
pub struct Recording {
    /// The messages, in the order in which they were sent.
    pub messages: Vec<Message>,
    /// The operations, in the order in which they began. An update is followed by its get and put as separate
    /// operations.
    pub operations: Vec<Operation>,
    /// Maps the get with which an update restarted to the original update.
    restarts: Map<OpId, OpId>,
    /// The versions, in the order of their creation. The initial value of a key comes first.
    pub versions: Vec<CreatedVersion>,
    /// The changes of what nodes store. Each entry is valid until the next entry with the same node and key.
    pub stored: Vec<Stored>,
    /// The hints, in the order in which they were stored.
    pub hints: Vec<Hint>,
    /// The intervals in which nodes were down, links were cut, or peers were suspected.
    pub spans: Vec<StateSpan>,
    /// The preference lists of keys. Each is valid from its time until the key's next list.
    pub lists: Vec<PreferenceList>,
    /// The tokens of the ring; `None` if keys are placed by modulo, which has no circle.
    pub tokens: Option<tokens::Tokens>,
    /// The start time, node and queueing time of each storage task that had to wait.
    pub waits: Vec<(SimTime, NodeId, Span)>,
    /// Steps of the script as they begin, with their index in the configuration.
    pub steps: Vec<(SimTime, u32)>,
    /// The notable operations in chronological order, followed by the slowest operations, slowest first.
    pub finds: Vec<Find>,
    /// The end of the run.
    pub end: SimTime,
    /// The index of each version.
    version_indices: Map<(WriteId, u64), u32>,
    /// The index of the last version of each write: two coordinators may have made two.
    by_write: Map<WriteId, u32>,
}

impl Recording {
    /// The id of the update that a get or put belongs to, or else the operation's own id.
    pub(crate) fn whole(&self, part: OpId) -> OpId {
        let first = dynamo_sim_data::narration::names::parent_op(part);
        self.restarts.get(&first).copied().unwrap_or(first)
    }

    /// The index of a version in `versions`.
    pub fn index_of(&self, version: &Version) -> Option<u32> {
        self.version_indices.get(&(version.write(), version.hash())).copied()
    }

    /// The keys that were ever stored or operated on.
    pub fn keys(&self) -> BTreeSet<KeyId> {
        self.stored.iter().map(|stored| stored.key).chain(self.operations.iter().map(|of| of.key)).collect()
    }

    /// The index of a version that a write made.
    pub fn index_of_write(&self, write: WriteId) -> Option<u32> {
        self.by_write.get(&write).copied()
    }

    /// The indices of all true ancestors of a version, regardless of what its clock says.
    pub fn history_of(&self, version: u32) -> BTreeSet<u32> {
        let mut seen = BTreeSet::new();
        let mut next = vec![version];
        while let Some(index) = next.pop() {
            let parents = self.versions[index as usize].parents.iter();
            next.extend(parents.filter_map(|write| self.index_of_write(*write)).filter(|parent| seen.insert(*parent)));
        }
        seen
    }

    fn add_version(&mut self, made: CreatedVersion) {
        self.version_indices.insert((made.version.write(), made.version.hash()), self.versions.len() as u32);
        self.by_write.insert(made.version.write(), self.versions.len() as u32);
        self.versions.push(made);
    }
}

/// Keys with versions of them.
pub type Batch = Box<[(KeyId, Siblings)]>;

/// A message from its sending to its end.
#[derive(Clone, Debug)]
pub struct Message {
    pub sent: SimTime,
    /// The time of arrival, actual or scheduled; the time of sending if no arrival was ever scheduled.
    pub arrives: SimTime,
    pub from: Endpoint,
    pub to: Endpoint,
    pub leg: Leg,
    pub attempt: u16,
    pub end: MessageEnd,
    /// The index of the message's operation; `None` for background messages.
    pub operation: Option<u32>,
    /// The key that the message is about; for a batch, the first key.
    pub key: Option<KeyId>,
    /// The outcome that the message reports, if it is a response to a client.
    pub outcome: Option<Outcome>,
    /// The versions of `key` that it carries.
    pub carries: Siblings,
    /// The further keys of a batch, with the versions that it carries.
    pub further: Option<Batch>,
    /// The keys that the message names without carrying their versions.
    pub listing: Option<Box<Listing>>,
    /// A description of an anti-entropy message that names no key.
    pub summary: Option<Box<str>>,
    /// The intended owner, if the message asks a stand-in to store a hint or delivers a hint.
    pub hint_for: Option<NodeId>,
    /// The message's special purpose, if its type (`leg`) does not show it.
    pub role: Option<Role>,
    /// The index of the message that triggered this message; `None` for timers, scripts and new client requests.
    pub cause: Option<u32>,
}

/// A special purpose of a message that its type (`leg`) does not show.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// A digest read: a request for the hash of the versions, or the response with that hash.
    Digest,
    SecondRound,
    /// A write that its receiver forwards within its region.
    Relay,
    /// A crashed process refuses a request.
    Refusal,
    /// A notice that all owners have a tombstone, so that it can be removed.
    Reap,
    Shutdown,
    /// The connection of a request closes, because the process has crashed.
    Closing,
}

impl Role {
    pub const ALL: [Role; 7] =
        [Role::Digest, Role::SecondRound, Role::Relay, Role::Refusal, Role::Reap, Role::Shutdown, Role::Closing];

    /// The words for this role in the label of a message.
    pub const fn words(self) -> &'static str {
        match self {
            Role::Digest => "digest",
            Role::SecondRound => "second round",
            Role::Relay => "to relay",
            Role::Refusal => "connection refused",
            Role::Reap => "remove the tombstone",
            Role::Shutdown => "shutting down",
            Role::Closing => "connection closed",
        }
    }

    /// Whether the role's words replace those of the message type instead of being added to them.
    pub const fn stands_alone(self) -> bool {
        matches!(self, Role::Refusal | Role::Reap | Role::Shutdown | Role::Closing)
    }
}

impl Message {
    /// Every key that it is about. A key may occur more than once.
    pub fn keys(&self) -> impl Iterator<Item = KeyId> {
        let further = self.further.iter().flatten().map(|(key, _)| *key);
        self.key.into_iter().chain(further).chain(self.listing.iter().flat_map(|listing| listing.keys.iter().copied()))
    }

    /// The versions of a key that it carries.
    pub fn versions_of(&self, key: KeyId) -> impl Iterator<Item = &Version> {
        let further = self.further.iter().flatten().filter(move |(of, _)| *of == key).map(|(_, versions)| versions);
        (self.key == Some(key)).then_some(&self.carries).into_iter().chain(further).flat_map(|versions| versions.iter())
    }
}

/// The keys in a message of anti-entropy or of a transfer that carries no versions.
#[derive(Clone, Debug)]
pub struct Listing {
    pub purpose: Purpose,
    pub keys: Vec<KeyId>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Purpose {
    /// The sender gives the hashes of its copies.
    Compare,
    /// The sender asks for the receiver's copies.
    Request,
}

/// The final state of a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MessageEnd {
    /// Still on its way when the run ended.
    UnderWay,
    Arrived(Reception),
    Lost(DropReason),
}

impl MessageEnd {
    /// Whether the message will never be handled.
    pub const fn is_lost(self) -> bool {
        matches!(self, MessageEnd::Lost(_) | MessageEnd::Arrived(Reception::Stopped | Reception::ReceiverDown))
    }
}

/// An operation of a client.
#[derive(Clone, Debug)]
pub struct Operation {
    pub id: OpId,
    /// The script step that issued the operation.
    pub step: Option<u32>,
    pub group: GroupId,
    pub session: SessionId,
    pub kind: OpKind,
    pub key: KeyId,
    /// Whether it is a part of an update.
    pub part: bool,
    /// The intended start time, from which latency is measured.
    pub intended: SimTime,
    /// When its request was sent.
    pub begins: SimTime,
    /// The end time; `None` if the operation was still in progress when the run ended.
    pub ends: Option<SimTime>,
    pub outcome: Option<Outcome>,
    /// What a read returned.
    pub read: Siblings,
    /// The version that a write made, as far as the client knows.
    pub written: Option<Version>,
    /// Indices of the versions that coordinators made for it: none for a read, two if two of them handled one put.
    pub made: SmallVec<[u32; 1]>,
    /// The last coordinator that answered it.
    pub coordinator: Option<NodeId>,
    /// Replicas whose answers counted towards R or W.
    pub counted: SmallVec<[NodeId; 4]>,
    /// How many acknowledged writes a read missed.
    pub missed: u32,
    /// The indices of at most five versions that a read missed, oldest first, as far as those versions are known.
    pub missed_versions: SmallVec<[u32; 1]>,
    /// The time from the acknowledgement of the oldest missed write to the read.
    pub missed_for: Span,
}

/// A version that a coordinator made.
#[derive(Clone, Debug)]
pub struct CreatedVersion {
    pub at: SimTime,
    pub key: KeyId,
    pub version: Version,
    /// Index of its operation; `None` for initial values.
    pub operation: Option<u32>,
    /// The versions that the client had seen.
    pub parents: SmallVec<[WriteId; 1]>,
    /// When the write was acknowledged to its client.
    pub acked: Option<SimTime>,
    /// For an acknowledged write, when the last copy or hint of this version and of all its descendants disappeared.
    pub lost: Option<SimTime>,
}

/// The versions of a key that a node stores from a given time on.
#[derive(Clone, Debug)]
pub struct Stored {
    pub at: SimTime,
    pub node: NodeId,
    pub key: KeyId,
    /// Empty after a loss of data or a deletion.
    pub versions: Siblings,
    /// The mechanism that caused the change; `None` for the initial state, crashes, wipes and deletions.
    pub by: Option<AppliedBy>,
}

/// A hint from its storing to its end.
#[derive(Clone, Debug)]
pub struct Hint {
    pub at: SimTime,
    pub holder: NodeId,
    pub owner: NodeId,
    pub key: KeyId,
    pub version: Version,
    /// `None` if it is still there at the end of the run.
    pub ends: Option<(SimTime, HintEnd)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HintEnd {
    Delivered,
    /// A newer hint for the same owner and key replaced the hint.
    Replaced,
    Expired,
    /// The store of hints was full.
    Full,
    /// The hint was lost with its holder's disk.
    Lost,
}

/// An interval in which a fault was active, a node was down or paused, or a peer was suspected.
#[derive(Clone, Debug)]
pub struct StateSpan {
    pub from: SimTime,
    /// The end of the interval, or the end of the run if the state lasted until then.
    pub to: SimTime,
    pub has_ended: bool,
    pub what: SpanKind,
}

#[derive(Clone, Debug)]
pub enum SpanKind {
    /// A fault of the script or of chaos, by its step.
    Fault(u32),
    Crashed(NodeId, Option<DiskFate>),
    Paused(NodeId),
    /// The first node suspects the second.
    Suspects(NodeId, NodeId),
}

/// The nodes that are responsible for a key from a given time on.
#[derive(Clone, Debug)]
pub struct PreferenceList {
    pub at: SimTime,
    pub key: KeyId,
    /// The N owners in order, and after them the stand-ins that a sloppy quorum would ask next.
    pub nodes: SmallVec<[NodeId; 5]>,
    pub owners: u8,
}

/// A notable operation: a stale read, a lost or conflicting write, a failure, or one of the slowest.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Find {
    pub at: SimTime,
    pub kind: FindKind,
    pub key: KeyId,
    /// Index of the operation: the stale read, the lost write, the failed or slow operation, the write that conflicts.
    pub operation: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum FindKind {
    StaleRead,
    LostWrite,
    /// A write that became a sibling of another.
    Conflict,
    Failure,
    /// Among the slowest that succeeded.
    Slowest,
}

impl FindKind {
    /// Whether this kind of find concerns what replicas store.
    pub(crate) const fn is_of_writes(self) -> bool {
        matches!(self, FindKind::LostWrite | FindKind::Conflict)
    }
}
