//! Encodes a recording for the playback page, as columnar tables that refer to lanes, keys and versions by number.

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::{Action, Fault, Reception, RunConfig};
use dynamo_sim_core::kernel::{ActorId, KeyId, NodeId, SimTime};
use dynamo_sim_core::network::{DropReason, Leg, TrafficClass};
use dynamo_sim_core::protocol::{AppliedBy, Outcome, StampClock};
use dynamo_sim_core::version::Scheme;
use dynamo_sim_data::ColumnEncoding::{Delta, Plain, Signed, SignedDelta};
use dynamo_sim_data::narration::TraceFormatter;
use dynamo_sim_data::{VersionNumbers, encode_lists, encode_strings, encode_table};
use dynamo_sim_trace::recording::{
    HighlightKind, Hint, HintOutcome, Message, MessageRole, MessageStatus, Operation, Recording, SpanKind,
    StorageChange,
};
use serde_json::{Value as Json, json};

use super::lanes::Lanes;
use super::message_selection::MessageSelection;
use super::overview::encode_overview;

/// In runs with more messages than this, times are truncated to microseconds, which halves their encoded size.
const MAX_MESSAGES_WITH_EXACT_TIMES: usize = 50_000;

/// Encodes one run. Holds the numbering of lanes, keys, versions and ticks that all its tables share.
pub(super) struct RunEncoder<'a> {
    pub config: &'a RunConfig,
    pub recording: &'a Recording,
    pub names: TraceFormatter<'a>,
    pub lanes: Lanes<'a>,
    /// The length of a tick in nanoseconds.
    tick_ns: u64,
    pub keys: BTreeMap<KeyId, i64>,
    /// Indices into the recording's versions, sorted by key.
    pub version_order: Vec<usize>,
    versions: VersionNumbers,
    pub actors: BTreeMap<ActorId, i64>,
}

impl<'a> RunEncoder<'a> {
    pub(super) fn new(config: &'a RunConfig, recording: &'a Recording) -> RunEncoder<'a> {
        let mut keys: BTreeMap<KeyId, i64> = BTreeMap::new();
        let used_keys = recording
            .operations
            .iter()
            .map(|operation| operation.key)
            .chain(recording.versions.iter().map(|version| version.key));
        keys.extend(used_keys.chain(recording.storage_changes.iter().map(|stored| stored.key)).map(|key| (key, 0)));
        for (number, (_, key)) in keys.iter_mut().enumerate() {
            *key = number as i64;
        }
        let mut version_order: Vec<usize> = (0..recording.versions.len()).collect();
        version_order.sort_by_key(|index| recording.versions[*index].key);
        let mut versions = VersionNumbers::default();
        for (index, number) in version_order.iter().zip(0..) {
            versions.insert(recording.versions[*index].key, &recording.versions[*index].version, number);
        }
        let dots = recording.versions.iter().flat_map(|created| {
            let entries = created.version.clock().entries().iter().chain(created.version.evicted());
            entries.map(|entry| entry.actor).chain([created.version.dot().actor])
        });
        let mut actors: BTreeMap<ActorId, i64> = dots.map(|actor| (actor, 0)).collect();
        for (number, (_, actor)) in actors.iter_mut().enumerate() {
            *actor = number as i64;
        }
        RunEncoder {
            lanes: Lanes::new(config, &recording.operations),
            names: TraceFormatter { config },
            tick_ns: if recording.messages.len() > MAX_MESSAGES_WITH_EXACT_TIMES { 1_000 } else { 1 },
            versions,
            config,
            recording,
            keys,
            version_order,
            actors,
        }
    }

    /// Converts a time to ticks. The two ends of an interval are truncated separately, which preserves the order of all
    /// instants.
    pub(super) fn ticks(&self, time: SimTime) -> i64 {
        (time.0 / self.tick_ns) as i64
    }

    /// Returns the duration in ticks plus 1, or 0 if there is no end.
    pub(super) fn duration_plus_one(&self, from: SimTime, to: Option<SimTime>) -> i64 {
        to.map_or(0, |to| self.ticks(to) - self.ticks(from) + 1)
    }

    /// Returns the lane of a node plus 1, or 0 for no node.
    pub(super) fn lane_plus_one(&self, node: Option<NodeId>) -> i64 {
        node.map_or(0, |node| self.lanes.node_lane(node) + 1)
    }

    /// Returns the number of a key on the page.
    pub(super) fn key_number(&self, key: KeyId) -> Option<i64> {
        self.keys.get(&key).copied()
    }

    /// Encodes the whole run, with only the selected messages.
    pub(super) fn encode(&self, selection: &MessageSelection) -> Json {
        let versioning = &self.config.node.versioning;
        let scheme = match versioning.scheme {
            Scheme::VectorClock { .. } => "vector",
            Scheme::Dotted => "dotted",
            Scheme::LastWriteWins if versioning.stamp == StampClock::Lamport => "lamport",
            Scheme::LastWriteWins => "time",
        };
        json!({
            "tick_ns": self.tick_ns, "end": self.ticks(self.recording.end), "scheme": scheme,
            "total": self.recording.messages.len(), "left_out": selection.omission_note, "lanes": self.lanes.encode(),
            "legs": Leg::ALL.map(|leg| json!([leg.name().replace('_', " "), color_class(leg)])),
            "roles": MessageRole::ALL.map(|role| json!([role.label(), role.replaces_label()])),
            "actors": self.actors.keys().map(|actor| self.names.actor(*actor)).collect::<Vec<_>>(),
            "keys": encode_strings(self.keys.keys().map(|key| self.names.key(*key))),
            "steps": (0..self.config.steps.len() as u32).map(|step| self.names.step(step)).collect::<Vec<_>>(),
            "messages": self.encode_messages(&selection.messages), "operations": self.encode_operations(),
            "versions": self.encode_versions(), "stored": self.encode_stored(), "hints": self.encode_hints(), "lists": self.encode_preference_lists(),
            "finds": self.encode_highlights(), "suspicions": self.encode_suspicions(), "spans": self.encode_spans(),
            "overview": encode_overview(self.recording), "tokens": self.encode_tokens(),
        })
    }

    fn encode_messages(&self, kept: &[usize]) -> Json {
        let Recording { messages, operations, .. } = self.recording;
        let shown: Vec<_> = kept.iter().map(|index| &messages[*index]).collect();
        let mut started_count = 0;
        let rows = shown.iter().map(|message| {
            while operations
                .get(started_count)
                .is_some_and(|operation| self.ticks(operation.started_at) <= self.ticks(message.sent_at))
            {
                started_count += 1;
            }
            // Most messages belong to a recent operation, so store its distance from the latest operation that has
            // started. The distance is zigzag-encoded (0, -1, 1, … become 0, 1, 2, …) and 1 is added, since 0 means no
            // operation.
            let operation = message.operation.map_or(0, |operation_index| {
                let distance = started_count as i64 - 1 - i64::from(operation_index);
                1 + if distance < 0 { -2 * distance - 1 } else { 2 * distance }
            });
            let key = if message.operation.is_none() { message.key } else { None };
            [
                self.ticks(message.sent_at),
                self.ticks(message.arrives_at) - self.ticks(message.sent_at),
                self.lanes.endpoint_lane(message.from),
                self.lanes.endpoint_lane(message.to),
                message.leg.index() as i64,
                fate_code(message.status),
                operation,
                key.and_then(|key| self.keys.get(&key)).map_or(0, |key| key + 1),
                self.lane_plus_one(message.hint_owner),
            ]
        });
        let columns = [
            ("sent", Delta),
            ("takes", Plain),
            ("from", Plain),
            ("to", Plain),
            ("leg", Plain),
            ("fate", Plain),
            ("operation", Plain),
            ("key", Plain),
            ("owner", Plain),
        ];
        let mut json = encode_table(columns, rows);
        if shown.iter().any(|message| message.role.is_some()) {
            let roles = shown.iter().map(|message| [message.role.map_or(0, |role| role as i64 + 1)]);
            json["role"] = encode_table([("role", Plain)], roles)["role"].take();
        }
        if self.config.node.reconciliation.is_some() {
            json["summary"] = shown.iter().map(|message| message.summary.as_deref().unwrap_or_default()).collect();
        }
        let reference_versions: Vec<_> = operations.iter().map(|operation| self.reference_version(operation)).collect();
        json["carries"] = encode_lists(
            Signed,
            shown.iter().map(|message| self.carried_version_offsets(message, &reference_versions)),
        );
        let mut kept_indices = vec![None; messages.len()];
        for (original, index) in kept.iter().zip(0..) {
            kept_indices[*original] = Some(index);
        }
        let causes = kept.iter().map(|&original| [cause_distance(&kept_indices, original, &messages[original])]);
        json["cause"] = encode_table([("cause", Plain)], causes)["cause"].take();
        json
    }

    /// Returns the numbers of the versions in a message, as offsets from the `reference_version` of its operation. Most
    /// messages carry exactly that version, so most offsets are 0.
    fn carried_version_offsets(&self, message: &Message, reference_versions: &[i64]) -> Vec<i64> {
        let Some(key) = message.key else { return Vec::new() };
        self.versions.relative_to(
            message.operation.map_or(0, |index| reference_versions[index as usize]),
            key,
            &message.payload,
        )
    }

    /// Returns the version that an operation wrote, or else the first that it read, or else the first of its key.
    fn reference_version(&self, operation: &Operation) -> i64 {
        let Operation { key, written, read, .. } = operation;
        let reference = written.iter().chain(read.iter()).find_map(|version| self.versions.get(*key, version));
        reference.unwrap_or_else(|| self.first_version_number(*key))
    }

    fn first_version_number(&self, key: KeyId) -> i64 {
        self.version_order.partition_point(|index| self.recording.versions[*index].key < key) as i64
    }

    fn encode_operations(&self) -> Json {
        let operations = &self.recording.operations;
        let rows = operations.iter().map(|operation| {
            let Operation { key, session, written, .. } = operation;
            let first =
                self.config.groups.get(operation.group.index()).map_or(session.0, |group| group.first_session.0);
            [
                self.ticks(operation.started_at),
                self.duration_plus_one(operation.started_at, operation.ended_at),
                self.ticks(operation.started_at) - self.ticks(operation.intended_at),
                self.lanes.session_lane(*session),
                i64::from(session.0 - first),
                operation.kind as i64,
                self.keys[key],
                operation.outcome.map_or(0, |outcome| 1 + outcome_code(outcome)),
                i64::from(operation.is_part),
                operation.step.map_or(0, |step| i64::from(step) + 1),
                i64::from(operation.missed_count),
                self.ticks(SimTime(operation.staleness.0)),
                written
                    .as_ref()
                    .and_then(|version| self.versions.get(*key, version))
                    .map_or(0, |number| 1 + number - self.first_version_number(*key)),
            ]
        });
        let columns = [
            ("begins", Delta),
            ("lasts", Plain),
            ("waited", Plain),
            ("lane", Plain),
            ("session", Plain),
            ("kind", Plain),
            ("key", Plain),
            ("outcome", Plain),
            ("part", Plain),
            ("step", Plain),
            ("missed", Plain),
            ("missedFor", Plain),
            ("written", Plain),
        ];
        let mut json = encode_table(columns, rows);
        let read = |operation: &Operation| {
            self.versions.relative_to(self.first_version_number(operation.key), operation.key, &operation.read)
        };
        json["read"] = encode_lists(Plain, operations.iter().map(read));
        let counted = |operation: &Operation| {
            operation.quorum_replicas.iter().map(|node| self.lanes.node_lane(*node)).collect::<Vec<_>>()
        };
        json["counted"] = encode_lists(Plain, operations.iter().map(counted));
        json
    }

    fn encode_stored(&self) -> Json {
        let mut entries: Vec<&StorageChange> = self.recording.storage_changes.iter().collect();
        entries.sort_by_key(|entry| (entry.key, entry.at));
        let rows = entries.iter().map(|entry| {
            [
                self.keys[&entry.key],
                self.ticks(entry.at),
                self.lanes.node_lane(entry.node),
                entry.applied_by.map_or(0, |by| 1 + applied_by_code(by)),
            ]
        });
        let mut json = encode_table([("key", Delta), ("at", SignedDelta), ("lane", Plain), ("by", Plain)], rows);
        json["versions"] = encode_lists(
            SignedDelta,
            entries.iter().map(|entry| self.versions.relative_to(0, entry.key, &entry.versions)),
        );
        json
    }

    fn encode_hints(&self) -> Json {
        let mut hints: Vec<&Hint> =
            self.recording.hints.iter().filter(|hint| self.keys.contains_key(&hint.key)).collect();
        hints.sort_by_key(|hint| (hint.key, hint.at));
        let rows = hints.iter().map(|hint| {
            let end = match hint.removal.map(|(_, end_kind)| end_kind) {
                None => 0,
                Some(HintOutcome::Delivered) => 1,
                Some(HintOutcome::Replaced) => 2,
                Some(HintOutcome::Expired) => 3,
                Some(HintOutcome::Full) => 4,
                Some(HintOutcome::Lost) => 5,
            };
            [
                self.keys[&hint.key],
                self.ticks(hint.at),
                self.duration_plus_one(hint.at, hint.removal.map(|(at, _)| at)),
                self.lanes.node_lane(hint.holder),
                self.lanes.node_lane(hint.owner),
                self.versions.get(hint.key, &hint.version).map_or(0, |version| version + 1),
                end,
            ]
        });
        let columns = [
            ("key", Delta),
            ("at", SignedDelta),
            ("lasts", Plain),
            ("holder", Plain),
            ("owner", Plain),
            ("version", SignedDelta),
            ("end", Plain),
        ];
        encode_table(columns, rows)
    }

    fn encode_preference_lists(&self) -> Json {
        let mut lists: Vec<_> =
            self.recording.preference_lists.iter().filter(|list| self.keys.contains_key(&list.key)).collect();
        lists.sort_by_key(|list| (list.key, list.at));
        let rows = lists.iter().map(|list| [self.keys[&list.key], self.ticks(list.at), i64::from(list.owner_count)]);
        let mut json = encode_table([("key", Delta), ("at", SignedDelta), ("owners", Plain)], rows);
        let nodes =
            lists.iter().map(|list| list.nodes.iter().map(|node| self.lanes.node_lane(*node)).collect::<Vec<_>>());
        json["nodes"] = encode_lists(Plain, nodes);
        json
    }

    fn encode_highlights(&self) -> Json {
        let rows = self.recording.highlights.iter().map(|find| {
            let kind = match find.kind {
                HighlightKind::StaleRead => 0,
                HighlightKind::LostWrite => 1,
                HighlightKind::Conflict => 2,
                HighlightKind::Failure => 3,
                HighlightKind::Slowest => 4,
            };
            [self.ticks(find.at), kind, self.keys[&find.key], i64::from(find.operation)]
        });
        encode_table([("at", SignedDelta), ("kind", Plain), ("key", Plain), ("operation", SignedDelta)], rows)
    }

    fn encode_suspicions(&self) -> Json {
        let rows = self.recording.spans.iter().filter_map(|span| match span.kind {
            SpanKind::Suspects(observer, suspect) => Some([
                self.ticks(span.from),
                self.duration_plus_one(span.from, Some(span.to)),
                self.lanes.node_lane(observer),
                self.lanes.node_lane(suspect),
            ]),
            _ => None,
        });
        encode_table([("at", SignedDelta), ("lasts", Plain), ("who", Plain), ("whom", Plain)], rows)
    }

    /// Encodes the time spans of faults, and of crashed or paused nodes.
    fn encode_spans(&self) -> Json {
        let span_json = |span: &dynamo_sim_trace::recording::StateSpan| {
            let (from, to) = (self.ticks(span.from), self.ticks(span.to));
            match span.kind {
                SpanKind::Suspects(..) => None,
                SpanKind::Crashed(node, _) => {
                    Some(json!({ "from": from, "to": to, "down": self.lanes.node_lane(node) }))
                }
                SpanKind::Paused(node) => Some(json!({ "from": from, "to": to, "paused": self.lanes.node_lane(node) })),
                SpanKind::Fault(step) => {
                    let action = &self.config.steps.get(step as usize)?.action;
                    let sides = match action {
                        // Sides are shown only for a single partition, since simultaneous ones have no clear sides.
                        Action::Fault(Fault::Cut(cuts)) if cuts.len() == 1 => {
                            Some(self.lanes.partition_lanes(&cuts[0]))
                        }
                        _ => None,
                    };
                    let name = self.names.step(step);
                    let text = self.names.action(action);
                    Some(json!({ "from": from, "to": to, "name": name, "text": text, "sides": sides }))
                }
            }
        };
        self.recording.spans.iter().filter_map(span_json).collect()
    }
}

/// Returns the distance, in kept messages, back to the message that caused this one, or 0 if there is no cause or it
/// was omitted.
fn cause_distance(kept_indices: &[Option<u32>], index: usize, message: &Message) -> i64 {
    let cause = message.cause.and_then(|cause| *kept_indices.get(cause as usize)?);
    cause.zip(kept_indices[index]).map_or(0, |(cause, index)| i64::from(index) - i64::from(cause))
}

/// Returns the class that selects the colour of a message type.
const fn color_class(leg: Leg) -> &'static str {
    match leg {
        Leg::ClientRequest | Leg::ClientResponse | Leg::Forward => "client",
        Leg::ReadRequest | Leg::ReadResponse => "read",
        Leg::WriteRequest | Leg::WriteAck => "write",
        _ => match leg.class() {
            TrafficClass::Hint => "hint",
            TrafficClass::ReadRepair => "repair",
            _ => "background",
        },
    }
}

/// Returns the code for how a message ended. Codes from 4 up are those for which `MessageStatus::is_lost` is true.
const fn fate_code(end: MessageStatus) -> i64 {
    match end {
        MessageStatus::InFlight => 0,
        MessageStatus::Arrived(Reception::Taken) => 1,
        MessageStatus::Arrived(Reception::ReceiverPaused) => 2,
        MessageStatus::Arrived(Reception::ReceiverDown) => 4,
        MessageStatus::Arrived(Reception::Stopped) | MessageStatus::Lost(DropReason::Cut) => 5,
        MessageStatus::Lost(DropReason::Chance) => 6,
        MessageStatus::Lost(DropReason::Script) => 7,
    }
}

const fn outcome_code(outcome: Outcome) -> i64 {
    match outcome {
        Outcome::Ok => 0,
        Outcome::Timeout => 1,
        Outcome::TooFewReplicas => 2,
        Outcome::NoCoordinator => 3,
        Outcome::Refused => 4,
    }
}

const fn applied_by_code(by: AppliedBy) -> i64 {
    match by {
        AppliedBy::Write => 0,
        AppliedBy::ReadRepair => 1,
        AppliedBy::Hint => 2,
        AppliedBy::AntiEntropy => 3,
        AppliedBy::Transfer => 4,
    }
}
