//! A whole run as plain data in chronological order, for the playback page, sequence diagrams and exports.
//!
//! [`Recorder`] observes a run. Whenever state changes, such as a node's versions or suspicions, the recorder reads it
//! from the nodes instead of deriving it from other events. Unlike a [`crate::Trace`], a recording uses memory
//! in proportion to the run.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

mod highlights;
mod recorder;
#[cfg(test)]
mod tests;
mod tokens;

use std::collections::BTreeSet;

use dynamo_sim_core::cluster::{Reception, RunConfig, RunOutcome};
use dynamo_sim_core::kernel::{Endpoint, GroupId, KeyId, Map, NodeId, OpId, SessionId, SimTime, Span};
use dynamo_sim_core::network::{DropReason, Leg};
use dynamo_sim_core::protocol::{AppliedBy, DiskFate, Outcome};
use dynamo_sim_core::version::{Siblings, Version, WriteId};
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::narration::KeyFilter;
pub use recorder::Recorder;
use smallvec::SmallVec;

/// Simulates a run and records it.
pub fn record(config: &RunConfig) -> (Recording, RunOutcome) {
    let mut recorder = Recorder::new(config);
    let mut checker = recorder.checker();
    let end = dynamo_sim_core::cluster::run(config, &mut [&mut recorder, &mut checker]);
    (recorder.finish(end.ended_at, checker), end)
}

/// Simulates a run and records only what is needed for the highlights of `keys`, or of all keys if `None`. Messages and
/// preference lists are omitted.
pub(crate) fn record_highlights(config: &RunConfig, keys: Option<BTreeSet<KeyId>>) -> Recording {
    let mut recorder = Recorder::new(config);
    recorder.highlights_only = true;
    recorder.watched_keys = keys.clone().map(Vec::from_iter);
    let mut checker = recorder.checker();
    let end = dynamo_sim_core::cluster::run(config, &mut [&mut KeyFilter::new(&mut recorder, keys), &mut checker]);
    recorder.finish(end.ended_at, checker)
}

/// Everything that happened in a run. Indices (`u32`) refer to the lists of this struct.
#[derive(Debug, Default)]
pub struct Recording {
    /// The messages, in send order.
    pub messages: Vec<Message>,
    /// The operations, in start order. An update is followed by its get and put as separate operations.
    pub operations: Vec<Operation>,
    /// Maps the get with which an update restarted to the original update.
    restarts: Map<OpId, OpId>,
    /// The versions, in creation order. The initial value of a key comes first.
    pub versions: Vec<CreatedVersion>,
    /// Changes to the nodes' stored versions. Each entry is valid until the next entry with the same node and key.
    pub storage_changes: Vec<StorageChange>,
    /// The hints, in the order in which they were stored.
    pub hints: Vec<Hint>,
    /// The intervals in which nodes were down, links were cut, or peers were suspected.
    pub spans: Vec<StateSpan>,
    /// The preference lists of keys. Each is valid from its time until the key's next list.
    pub preference_lists: Vec<PreferenceList>,
    /// The tokens of the ring, or `None` for modulo placement, which has no tokens.
    pub tokens: Option<tokens::TokenHistory>,
    /// The start time, node and queueing time of each storage task that had to wait.
    pub queue_waits: Vec<(SimTime, NodeId, Span)>,
    /// The start time of each script step, with its index in the configuration.
    pub steps: Vec<(SimTime, u32)>,
    /// The notable operations in chronological order, followed by the slowest operations, slowest first.
    pub highlights: Vec<Highlight>,
    /// The time at which the run ended.
    pub end: SimTime,
    /// The checker's cause for each lost write.
    pub(crate) loss_causes: Map<OpId, dynamo_sim_core::measure::LossCause>,
    /// The index of each version, by write ID and hash.
    version_indices: Map<(WriteId, u64), u32>,
    /// The index of each write's last version. Two coordinators may have created two versions of one write.
    write_indices: Map<WriteId, u32>,
}

impl Recording {
    /// Returns the ID of the update that a get or put belongs to, following restarts. Other operations keep their own
    /// ID.
    pub(crate) fn parent_id(&self, part: OpId) -> OpId {
        let parent = dynamo_sim_data::narration::parent_op(part);
        self.restarts.get(&parent).copied().unwrap_or(parent)
    }

    /// Returns the index of a version in `versions`.
    pub(crate) fn version_index(&self, version: &Version) -> Option<u32> {
        self.version_indices.get(&(version.write(), version.hash())).copied()
    }

    /// Returns all keys that were stored or operated on.
    pub fn keys(&self) -> BTreeSet<KeyId> {
        self.storage_changes
            .iter()
            .map(|stored| stored.key)
            .chain(self.operations.iter().map(|operation| operation.key))
            .collect()
    }

    /// Returns the index of the last version that a write created.
    pub fn write_index(&self, write: WriteId) -> Option<u32> {
        self.write_indices.get(&write).copied()
    }

    /// Returns the indices of all causal ancestors of a version, regardless of what its clock claims.
    pub fn ancestors(&self, version: u32) -> BTreeSet<u32> {
        let mut seen = BTreeSet::new();
        let mut stack = vec![version];
        while let Some(index) = stack.pop() {
            let parents = self.versions[index as usize].parents.iter();
            stack.extend(parents.filter_map(|write| self.write_index(*write)).filter(|parent| seen.insert(*parent)));
        }
        seen
    }

    fn add_version(&mut self, created: CreatedVersion) {
        self.version_indices.insert((created.version.write(), created.version.hash()), self.versions.len() as u32);
        self.write_indices.insert(created.version.write(), self.versions.len() as u32);
        self.versions.push(created);
    }
}

/// A list of keys, each with its versions.
pub type KeyBatch = Box<[(KeyId, Siblings)]>;

/// A recorded message and its final status.
#[derive(Clone, Debug)]
pub struct Message {
    pub sent_at: SimTime,
    /// The actual or scheduled arrival time, or the send time if no arrival was ever scheduled.
    pub arrives_at: SimTime,
    pub from: Endpoint,
    pub to: Endpoint,
    pub leg: Leg,
    pub attempt: u16,
    pub status: MessageStatus,
    /// The index of the message's operation; `None` for background messages.
    pub operation: Option<u32>,
    /// The key that the message is about; for a batch, the first key.
    pub key: Option<KeyId>,
    /// The outcome that the message reports, if it is a response to a client.
    pub outcome: Option<Outcome>,
    /// The versions of `key` that the message carries.
    pub payload: Siblings,
    /// The remaining keys of a batch, with their versions.
    pub extra_entries: Option<KeyBatch>,
    /// The keys that the message lists without their versions.
    pub listing: Option<Box<KeyListing>>,
    /// A description of an anti-entropy message that names no key.
    pub summary: Option<Box<str>>,
    /// The intended owner, if the message asks a stand-in to store a hint or delivers a hint.
    pub hint_owner: Option<NodeId>,
    /// The message's special purpose, if its type (`leg`) does not show it.
    pub role: Option<MessageRole>,
    /// The index of the message that triggered this message; `None` for timers, scripts and new client requests.
    pub cause: Option<u32>,
}

/// A special purpose of a message that its type (`leg`) does not show.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MessageRole {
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
    /// A request's connection closes because the process has crashed.
    ConnectionClosed,
}

impl MessageRole {
    pub const ALL: [MessageRole; 7] = [
        MessageRole::Digest,
        MessageRole::SecondRound,
        MessageRole::Relay,
        MessageRole::Refusal,
        MessageRole::Reap,
        MessageRole::Shutdown,
        MessageRole::ConnectionClosed,
    ];

    /// Returns the text for this role in a message label.
    pub const fn label(self) -> &'static str {
        match self {
            MessageRole::Digest => "digest",
            MessageRole::SecondRound => "second round",
            MessageRole::Relay => "to forward",
            MessageRole::Refusal => "connection refused",
            MessageRole::Reap => "remove tombstone",
            MessageRole::Shutdown => "shutting down",
            MessageRole::ConnectionClosed => "connection closed",
        }
    }

    /// Returns whether the role's label replaces that of the message type instead of being appended to it.
    pub const fn replaces_label(self) -> bool {
        matches!(self, MessageRole::Refusal | MessageRole::Reap | MessageRole::Shutdown | MessageRole::ConnectionClosed)
    }
}

impl Message {
    /// Returns all keys that the message is about. A key may occur more than once.
    pub fn keys(&self) -> impl Iterator<Item = KeyId> {
        let extra = self.extra_entries.iter().flatten().map(|(key, _)| *key);
        self.key.into_iter().chain(extra).chain(self.listing.iter().flat_map(|listing| listing.keys.iter().copied()))
    }

    /// Returns the versions of `key` that the message carries.
    pub(crate) fn versions_for(&self, key: KeyId) -> impl Iterator<Item = &Version> {
        let extra = self
            .extra_entries
            .iter()
            .flatten()
            .filter(move |(entry_key, _)| *entry_key == key)
            .map(|(_, versions)| versions);
        (self.key == Some(key)).then_some(&self.payload).into_iter().chain(extra).flat_map(|versions| versions.iter())
    }
}

/// The keys listed in an anti-entropy or transfer message that carries no versions.
#[derive(Clone, Debug)]
pub struct KeyListing {
    pub purpose: ListingPurpose,
    pub keys: Vec<KeyId>,
}

/// The reason why a message lists keys.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ListingPurpose {
    /// The sender provides the hashes of its copies.
    Compare,
    /// The sender asks for the receiver's copies.
    Request,
}

/// The final state of a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MessageStatus {
    /// The message was still in flight when the run ended.
    InFlight,
    Arrived(Reception),
    Lost(DropReason),
}

impl MessageStatus {
    /// Returns whether the message will never be handled.
    pub const fn is_lost(self) -> bool {
        matches!(self, MessageStatus::Lost(_) | MessageStatus::Arrived(Reception::Stopped | Reception::ReceiverDown))
    }
}

/// A recorded client operation.
#[derive(Clone, Debug)]
pub struct Operation {
    pub id: OpId,
    /// The script step that issued the operation.
    pub step: Option<u32>,
    pub group: GroupId,
    pub session: SessionId,
    pub kind: OpKind,
    pub key: KeyId,
    /// Whether this is the get or the put of an update.
    pub is_part: bool,
    /// The intended start time, from which latency is measured.
    pub intended_at: SimTime,
    /// The time at which the request was sent.
    pub started_at: SimTime,
    /// The end time; `None` if the operation was still in progress when the run ended.
    pub ended_at: Option<SimTime>,
    pub outcome: Option<Outcome>,
    /// The versions that a read returned.
    pub read: Siblings,
    /// The version that a write created, as far as the client knows.
    pub written: Option<Version>,
    /// The indices of the versions created for this operation: none for a read, two if two coordinators handled one
    /// put.
    pub created_versions: SmallVec<u32, 1>,
    /// The last coordinator that responded to the client.
    pub coordinator: Option<NodeId>,
    /// The replicas whose responses counted towards R or W.
    pub quorum_replicas: SmallVec<NodeId, 4>,
    /// The number of acknowledged writes that a read missed.
    pub missed_count: u32,
    /// The indices of at most five versions that a read missed, oldest first, as far as those versions are known.
    pub missed_versions: SmallVec<u32, 1>,
    /// The time from the acknowledgement of the oldest missed write to the read.
    pub staleness: Span,
}

/// A version created by a coordinator, or an initial value.
#[derive(Clone, Debug)]
pub struct CreatedVersion {
    pub at: SimTime,
    pub key: KeyId,
    pub version: Version,
    /// The index of the operation that wrote the version; `None` for initial values.
    pub operation: Option<u32>,
    /// The versions that the client had seen.
    pub parents: SmallVec<WriteId, 1>,
    /// When the write was acknowledged to its client.
    pub acked_at: Option<SimTime>,
    /// For a lost write, when the last copy or hint of this version and of all its descendants disappeared.
    pub lost_at: Option<SimTime>,
    /// Like `lost_at`, for a write whose loss a later write has covered up.
    pub hidden_loss_at: Option<SimTime>,
}

/// The versions of a key that a node stores from a given time on.
#[derive(Clone, Debug)]
pub struct StorageChange {
    pub at: SimTime,
    pub node: NodeId,
    pub key: KeyId,
    /// Empty after a loss of data or a deletion.
    pub versions: Siblings,
    /// The mechanism that caused the change; `None` for the initial state, crashes, wipes and deletions.
    pub applied_by: Option<AppliedBy>,
}

/// A recorded hint and its lifetime.
#[derive(Clone, Debug)]
pub struct Hint {
    pub at: SimTime,
    pub holder: NodeId,
    pub owner: NodeId,
    pub key: KeyId,
    pub version: Version,
    /// When and why the hint was removed; `None` if it is still stored at the end of the run.
    pub removal: Option<(SimTime, HintOutcome)>,
}

/// The reason why a hint was removed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HintOutcome {
    Delivered,
    /// A newer hint for the same owner and key replaced the hint.
    Replaced,
    Expired,
    /// The hint was never stored, because the hint store was full.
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
    pub kind: SpanKind,
}

#[derive(Clone, Debug)]
pub enum SpanKind {
    /// A scripted or random fault, identified by its step.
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
    pub nodes: SmallVec<NodeId, 5>,
    /// The number of owners at the start of `nodes`.
    pub owner_count: u8,
}

/// A notable operation: a stale read, a lost or conflicting write, a failure, or one of the slowest.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Highlight {
    pub at: SimTime,
    pub kind: HighlightKind,
    pub key: KeyId,
    /// The index of the stale read, the lost or conflicting write, or the failed or slow operation.
    pub operation: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum HighlightKind {
    StaleRead,
    LostWrite,
    /// A write that became a sibling of another.
    Conflict,
    Failure,
    /// One of the slowest successful operations.
    Slowest,
}

impl HighlightKind {
    /// Returns whether this kind of highlight concerns the versions that replicas store.
    pub(crate) const fn concerns_storage(self) -> bool {
        matches!(self, HighlightKind::LostWrite | HighlightKind::Conflict)
    }
}
