//! Selects the part of a run that a diagram shows: the messages that match the filter, and other events on their keys.

use std::collections::BTreeSet;

use dynamo_sim_campaign::runs::RunResult;
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::{KeyId, NodeId, SimTime};
use dynamo_sim_core::network::Leg;
use dynamo_sim_data::InputError;
use dynamo_sim_data::narration::TraceFormatter;

use super::labels::is_response;
use super::violations::{Violation, collect_violations};
use crate::recording::{CreatedVersion, Message, Recording};
use crate::{Kind, TraceFilter};

/// The maximum number of selected messages. A reader cannot follow more in one diagram.
const MAX_MESSAGES: usize = 60;

/// The maximum number of background messages to add. The user did not select them, so any excess is dropped without an
/// error.
const MAX_BACKGROUND_MESSAGES: usize = 20;

/// Replicas that take part in no message get columns only if the diagram then has at most this many nodes.
const MAX_NODES: usize = 12;

/// The messages, operations, keys, nodes and time range of a diagram.
pub(super) struct Scope {
    /// Indices of the messages.
    pub messages: BTreeSet<u32>,
    /// The number of background messages about the diagram's keys that are not drawn.
    pub omitted_count: usize,
    /// Indices of the operations that the messages belong to.
    pub operations: BTreeSet<u32>,
    pub keys: BTreeSet<KeyId>,
    /// The nodes whose faults are drawn on their columns.
    pub nodes: BTreeSet<NodeId>,
    pub from: SimTime,
    pub to: SimTime,
    /// Whether no key, operation or node was selected. Then every fault is shown.
    pub is_unfiltered: bool,
    /// Whether only client operations and faults were selected, in which case replica storage is not shown.
    pub is_client_view: bool,
    pub violations: Vec<Violation>,
}

/// A background message about a key of the diagram.
struct Candidate<'a> {
    index: u32,
    message: &'a Message,
    key: KeyId,
}

impl Scope {
    /// Computes the scope that `filter` selects.
    ///
    /// # Errors
    /// Fails if the filter names something that does not exist in the run, or selects nothing or too much.
    pub(super) fn from_filter(
        recording: &Recording,
        config: &RunConfig,
        filter: &TraceFilter,
        run: &RunResult,
    ) -> Result<Scope, InputError> {
        let names = TraceFormatter { config };
        let message = |index: &u32| &recording.messages[*index as usize];
        let selected =
            filter.select_messages(recording, config)?.into_iter().chain(client_messages(recording, config, filter)?);
        let messages: BTreeSet<u32> = selected.filter(|index| message(index).from != message(index).to).collect();
        let operations: BTreeSet<u32> = messages.iter().filter_map(|index| message(index).operation).collect();
        if messages.len() > MAX_MESSAGES {
            return Err(too_many_messages_error(recording, names, messages.len(), &operations));
        }
        let mut keys: BTreeSet<KeyId> =
            operations.iter().map(|op_index| recording.operations[*op_index as usize].key).collect();
        for name in &filter.keys {
            keys.insert(names.parse_key(name)?);
        }
        let mut scope = Scope {
            messages,
            omitted_count: 0,
            operations,
            keys,
            nodes: BTreeSet::new(),
            from: filter.from.unwrap_or(SimTime::ZERO),
            to: filter.to.unwrap_or(recording.end),
            is_unfiltered: filter.keys.is_empty() && filter.ops.is_empty() && filter.nodes.is_empty(),
            is_client_view: !filter.kinds.is_empty()
                && filter.kinds.iter().all(|kind| matches!(kind, Kind::Operations | Kind::Faults)),
            violations: collect_violations(recording, config, run),
        };
        if !filter.ops.is_empty() {
            // The time range starts empty, and is then widened to cover the selected operations.
            scope.from = SimTime::MAX;
            scope.to = SimTime::ZERO;
        }
        scope.cover_messages(recording);
        scope.select_violations();
        if scope.is_unfiltered && scope.keys.is_empty() {
            scope.keys = recording.keys();
        }
        if filter.kinds.is_empty() {
            scope.add_background(recording, config, filter)?;
            scope.cover_messages(recording);
        }
        scope.select_nodes(recording, names, filter)?;
        if scope.messages.is_empty() && (scope.violations.is_empty() || scope.nodes.is_empty()) {
            return Err(InputError::new("there are no messages to draw"));
        }
        Ok(scope)
    }

    pub(super) fn covers(&self, time: SimTime) -> bool {
        (self.from..=self.to).contains(&time)
    }

    fn created_versions<'a>(&self, recording: &'a Recording) -> impl Iterator<Item = &'a CreatedVersion> {
        let created =
            self.operations.iter().flat_map(|op_index| &recording.operations[*op_index as usize].created_versions);
        created.map(|index| &recording.versions[*index as usize])
    }

    /// Widens the time range to cover the messages, the ends of their operations, and the loss of versions that these
    /// wrote.
    fn cover_messages(&mut self, recording: &Recording) {
        let messages = self.messages.iter().map(|index| &recording.messages[*index as usize]);
        let ends = self.operations.iter().filter_map(|op_index| recording.operations[*op_index as usize].ended_at);
        let losses = self.created_versions(recording).filter_map(|created| created.lost_at);
        let times = messages.flat_map(|message| [message.sent_at, message.arrives_at]).chain(ends).chain(losses);
        (self.from, self.to) = times.fold((self.from, self.to), |(from, to), time| (from.min(time), to.max(time)));
    }

    fn select_violations(&mut self) {
        let mut violations = std::mem::take(&mut self.violations);
        violations.retain(|violation| {
            self.covers(violation.at) && (self.is_unfiltered || !violation.keys.is_disjoint(&self.keys))
        });
        if self.is_unfiltered {
            self.keys.extend(violations.iter().flat_map(|violation| &violation.keys));
        }
        self.violations = violations;
    }

    /// Adds background messages about the diagram's keys: transfers, anti-entropy, hints, and the read repair of other
    /// operations. If there are too many, prefers those that carry a version, then those sent nearest to the violation.
    fn add_background(
        &mut self,
        recording: &Recording,
        config: &RunConfig,
        filter: &TraceFilter,
    ) -> Result<(), InputError> {
        let mut candidates = self.background_candidates(recording, config, filter)?;
        let losses = self.created_versions(recording).filter_map(|created| created.lost_at);
        let focus = self.violations.iter().map(|violation| violation.at).chain(losses).min().unwrap_or(self.from);
        let has_no_versions = |message: &Message, key| message.versions_for(key).next().is_none();
        candidates.sort_by_key(|Candidate { message, key, .. }| {
            (has_no_versions(message, *key), message.status.is_lost(), message.sent_at.0.abs_diff(focus.0))
        });
        let count = candidates.len();

        // Every anti-entropy round lists a key again, and every retry is lost again, so only the first of each is
        // drawn.
        let mut seen = BTreeSet::new();
        candidates.retain(|Candidate { message, key, .. }| {
            let has_no_versions = has_no_versions(message, *key);
            let is_lost = message.status.is_lost();
            let purpose = message.listing.as_ref().map(|listing| listing.purpose);
            !(has_no_versions || is_lost)
                || seen.insert((message.from.0, message.to.0, message.leg, *key, purpose, is_lost))
        });
        candidates.truncate(MAX_BACKGROUND_MESSAGES);
        self.omitted_count = count - candidates.len();
        self.messages.extend(candidates.iter().map(|candidate| candidate.index));
        Ok(())
    }

    fn background_candidates<'r>(
        &self,
        recording: &'r Recording,
        config: &RunConfig,
        filter: &TraceFilter,
    ) -> Result<Vec<Candidate<'r>>, InputError> {
        let kinds = vec![Kind::Background, Kind::Hints, Kind::Repair];
        let background = TraceFilter { kinds, ops: Vec::new(), ..filter.clone() };
        let mut candidates = Vec::new();
        for index in background.select_messages(recording, config)? {
            let message = &recording.messages[index as usize];
            let is_repair = message.leg == Leg::ReadRepair && !is_response(recording, message);
            let moves_data = is_repair || matches!(message.leg, Leg::AntiEntropy | Leg::Transfer | Leg::Hint);
            if !moves_data || message.from == message.to || self.messages.contains(&index) {
                continue;
            }
            let Some(key) = message.keys().find(|key| self.keys.contains(key)) else { continue };
            if self.covers(message.sent_at) || self.carries_scoped_write(message, recording) {
                candidates.push(Candidate { index, message, key });
            }
        }
        Ok(candidates)
    }

    fn carries_scoped_write(&self, message: &Message, recording: &Recording) -> bool {
        self.created_versions(recording)
            .any(|created| message.versions_for(created.key).any(|carried| carried.same(&created.version)))
    }

    /// Selects the senders and receivers of the messages, the nodes that a violation names, and the nodes that own or
    /// hold the keys.
    fn select_nodes(
        &mut self,
        recording: &Recording,
        names: TraceFormatter<'_>,
        filter: &TraceFilter,
    ) -> Result<(), InputError> {
        let messages = self.messages.iter().map(|index| &recording.messages[*index as usize]);
        self.nodes =
            messages.flat_map(|message| [message.from, message.to]).filter_map(|endpoint| endpoint.as_node()).collect();
        for name in &filter.nodes {
            self.nodes.insert(names.parse_node(name)?);
        }
        let all_nodes = (0..names.config.node_names.len() as u32).map(NodeId);
        let is_named = |node: &NodeId| self.violations.iter().any(|violation| violation.nodes.contains(node));
        self.nodes.extend(all_nodes.filter(is_named));
        let is_shown = |time, key| time <= self.to && self.keys.contains(&key);
        let holders =
            recording.storage_changes.iter().filter(|stored| is_shown(stored.at, stored.key)).map(|stored| stored.node);
        let stand_ins = recording.hints.iter().filter(|hint| is_shown(hint.at, hint.key)).map(|hint| hint.holder);
        let lists = recording.preference_lists.iter().filter(|list| is_shown(list.at, list.key));
        let owners = lists.flat_map(|list| list.nodes.iter().copied().take(list.owner_count.into()));
        let with_replicas: BTreeSet<NodeId> =
            holders.chain(stand_ins).chain(owners).chain(self.nodes.clone()).collect();
        if filter.nodes.is_empty() && with_replicas.len() <= MAX_NODES {
            self.nodes = with_replicas;
        }
        Ok(())
    }
}

/// Returns the client requests and responses that represent operations in a diagram, if the filter selects that kind.
fn client_messages(recording: &Recording, config: &RunConfig, filter: &TraceFilter) -> Result<Vec<u32>, InputError> {
    if !filter.kinds.contains(&Kind::Operations) {
        return Ok(Vec::new());
    }
    let mut messages =
        TraceFilter { kinds: vec![Kind::Messages], ..filter.clone() }.select_messages(recording, config)?;
    // Select by endpoint and not by message type, because a client that is its own coordinator sends replica requests
    // instead of client requests.
    let has_client = |message: &Message| message.from.as_client().or(message.to.as_client()).is_some();
    messages.retain(|index| has_client(&recording.messages[*index as usize]));
    Ok(messages)
}

/// Builds the error for too many messages, which suggests a narrower filter.
fn too_many_messages_error(
    recording: &Recording,
    names: TraceFormatter<'_>,
    count: usize,
    operations: &BTreeSet<u32>,
) -> InputError {
    let recorded = operations.iter().map(|index| &recording.operations[*index as usize]);
    let first = recorded.map(|operation| names.op(operation.id, operation.step)).next();
    let example = first.map_or(String::new(), |name| format!(", for example --op {name}"));
    InputError::new(format!(
        "a diagram can show at most {MAX_MESSAGES} messages, got {count}; narrow the selection with --op, --key, \
         --node, --kind, --from or --to{example}"
    ))
}
