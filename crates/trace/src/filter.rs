//! The filter that selects which events a trace shows.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::collections::BTreeSet;

use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::{KeyId, NodeId, OpId, SimTime};
use dynamo_sim_data::narration::{OpSelector, TraceFormatter, parent_op};
use dynamo_sim_data::{InputError, suggestion};
use smallvec::SmallVec;

use super::recent_ops::RecentOps;

/// The category of an event in a trace.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Kind {
    /// A client's operation begins or finishes.
    Operations,
    /// Messages that serve clients.
    Messages,
    /// A coordinator creates a version, or a replica stores one.
    Storage,
    Hints,
    Repair,
    /// A failure detector suspects a peer, or trusts the peer again.
    Detector,
    /// Nodes join or leave, other nodes learn of the change, and ranges move.
    Membership,
    /// Script steps, faults, and nodes going down or coming back up.
    Faults,
    /// Gossip, probe, anti-entropy and range transfer messages.
    Background,
}

impl Kind {
    pub const ALL: [Kind; 9] = [
        Kind::Operations,
        Kind::Messages,
        Kind::Storage,
        Kind::Hints,
        Kind::Repair,
        Kind::Detector,
        Kind::Membership,
        Kind::Faults,
        Kind::Background,
    ];

    /// Parses the name of a kind.
    ///
    /// # Errors
    /// Fails if the name is unknown. The message suggests the closest match.
    pub fn from_name(name: &str) -> Result<Kind, String> {
        let found = Kind::ALL.iter().find(|kind| kind.name() == name);
        let hint = || suggestion(name, Kind::ALL.iter().map(|kind| kind.name()));
        found.copied().ok_or_else(|| format!("unknown event kind {name:?}{}", hint()))
    }

    /// Returns the name used on the command line and in JSON output.
    pub const fn name(self) -> &'static str {
        match self {
            Kind::Operations => "operations",
            Kind::Messages => "messages",
            Kind::Storage => "storage",
            Kind::Hints => "hints",
            Kind::Repair => "repair",
            Kind::Detector => "detector",
            Kind::Membership => "membership",
            Kind::Faults => "faults",
            Kind::Background => "background",
        }
    }
}

/// Selects events by the names used in the scenario. An empty list imposes no restriction.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct TraceFilter {
    pub keys: Vec<String>,
    pub nodes: Vec<String>,
    /// Step names, or operation names such as `users/2#17`.
    pub ops: Vec<String>,
    pub kinds: Vec<Kind>,
    pub from: Option<SimTime>,
    pub to: Option<SimTime>,
    /// Whether background messages and detail events are shown too.
    pub all: bool,
}

/// A [`TraceFilter`] with its names resolved to the IDs of one run.
#[derive(Clone, Debug)]
pub(super) struct ResolvedFilter {
    options: TraceFilter,
    keys: Vec<KeyId>,
    nodes: Vec<NodeId>,
    ops: BTreeSet<OpSelector>,
}

/// The attributes of a line that the filter matches against.
#[derive(Clone, Debug)]
pub(super) struct LineTags {
    pub kind: Kind,
    /// The name of the event in JSON output.
    pub event: &'static str,
    /// Whether the line is shown only with `all`.
    pub detail: bool,
    /// Whether the line concerns the whole run, and is shown whichever key or operation is selected.
    pub global: bool,
    /// The keys that the line mentions. The key of its operation is implied.
    pub keys: SmallVec<KeyId, 2>,
    pub nodes: SmallVec<NodeId, 3>,
    pub op: Option<OpId>,
}

impl LineTags {
    pub(crate) fn new(kind: Kind, event: &'static str) -> LineTags {
        LineTags { kind, event, detail: false, global: false, keys: SmallVec::new(), nodes: SmallVec::new(), op: None }
    }

    pub(crate) fn detail(self, detail: bool) -> LineTags {
        LineTags { detail, ..self }
    }

    pub(crate) fn global(self) -> LineTags {
        LineTags { global: true, ..self }
    }

    pub(crate) fn node(mut self, node: NodeId) -> LineTags {
        self.nodes.push(node);
        self
    }

    pub(crate) fn key(mut self, key: KeyId) -> LineTags {
        self.keys.push(key);
        self
    }

    pub(crate) fn op(self, op: Option<OpId>) -> LineTags {
        LineTags { op: op.map(parent_op), ..self }
    }
}

impl ResolvedFilter {
    pub(crate) fn new(filter: &TraceFilter, config: &RunConfig) -> Result<ResolvedFilter, InputError> {
        let names = TraceFormatter { config };
        Ok(ResolvedFilter {
            keys: filter.keys.iter().map(|name| names.parse_key(name)).collect::<Result<_, _>>()?,
            nodes: filter.nodes.iter().map(|name| names.parse_node(name)).collect::<Result<_, _>>()?,
            ops: filter.ops.iter().map(|name| names.parse_op(name)).collect::<Result<_, _>>()?,
            options: filter.clone(),
        })
    }

    pub(crate) fn selects_nodes(&self) -> bool {
        !self.nodes.is_empty()
    }

    /// Returns the selected keys, or `None` if all keys are selected.
    pub(crate) fn keys(&self) -> Option<BTreeSet<KeyId>> {
        if self.keys.is_empty() { None } else { Some(self.keys.iter().copied().collect()) }
    }

    /// Returns whether a line with these tags is shown.
    pub(crate) fn matches(&self, now: SimTime, tags: &LineTags, recent: &RecentOps) -> bool {
        self.options.from.is_none_or(|from| now >= from)
            && self.options.to.is_none_or(|to| now <= to)
            && self.matches_kind(tags)
            && (self.nodes.is_empty()
                || (tags.global && tags.nodes.is_empty())
                || tags.nodes.iter().any(|node| self.nodes.contains(node)))
            && (self.keys.is_empty() || tags.global || self.matches_keys(tags, recent))
            && (self.ops.is_empty() || tags.global || tags.op.is_some_and(|op| self.matches_op(op, recent)))
    }

    fn matches_kind(&self, tags: &LineTags) -> bool {
        let TraceFilter { kinds, all, .. } = &self.options;
        let is_selected =
            if kinds.is_empty() { *all || tags.kind != Kind::Background } else { kinds.contains(&tags.kind) };
        is_selected && (*all || !tags.detail)
    }

    pub(crate) fn selects_key(&self, key: KeyId) -> bool {
        self.keys.is_empty() || self.keys.contains(&key)
    }

    /// Returns whether lines of this kind are shown at all.
    pub(crate) fn shows_kind(&self, kind: Kind) -> bool {
        self.matches_kind(&LineTags::new(kind, ""))
    }

    fn matches_keys(&self, tags: &LineTags, recent: &RecentOps) -> bool {
        tags.keys.iter().any(|key| self.keys.contains(key))
            || tags.op.and_then(|op| recent.key(op)).is_some_and(|key| self.keys.contains(&key))
    }

    fn matches_op(&self, op: OpId, recent: &RecentOps) -> bool {
        self.ops.contains(&OpSelector::Op(op))
            || recent.step(op).is_some_and(|step| self.ops.contains(&OpSelector::Step(step)))
    }
}
