//! Formats the labels of a diagram's arrows and notes. They are shorter than trace lines, because the drawing already
//! shows sender and receiver.

use std::collections::BTreeSet;

use dynamo_sim_core::cluster::Reception;
use dynamo_sim_core::kernel::KeyId;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_core::network::Leg;
use dynamo_sim_core::protocol::Outcome;
use dynamo_sim_core::version::{Scheme, Version};
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::narration::{TraceFormatter, drop_reason_label, format_outcome, join_truncated};
use dynamo_sim_plot::{SMALL, truncate};

use crate::op_kind_name;
use crate::recording::{ListingPurpose, Message, MessageStatus, Operation, Recording};

/// Returns the reason why a message was lost, if it was.
fn loss_reason(message: &Message) -> Option<&'static str> {
    match message.status {
        MessageStatus::Lost(reason) => Some(drop_reason_label(reason)),
        MessageStatus::Arrived(Reception::Stopped) => Some("cut"),
        MessageStatus::Arrived(Reception::ReceiverDown) => Some("receiver down"),
        MessageStatus::Arrived(Reception::Taken | Reception::ReceiverPaused) | MessageStatus::InFlight => None,
    }
}

/// Returns whether a message is a response. Repairs and hints use one message type for both requests and responses.
pub(super) fn is_response(recording: &Recording, message: &Message) -> bool {
    match message.leg {
        Leg::ClientResponse | Leg::WriteAck | Leg::ReadResponse => true,
        // Each message of an exchange causes the next. Messages to the node that began the exchange count as responses.
        Leg::AntiEntropy => {
            let causes =
                std::iter::successors(Some(message), |effect| Some(&recording.messages[effect.cause? as usize]));
            causes
                .take_while(|cause| cause.leg == Leg::AntiEntropy)
                .last()
                .is_some_and(|first| first.from == message.to)
        }
        leg => message.cause.is_some_and(|cause| {
            let cause = &recording.messages[cause as usize];
            cause.leg == leg && cause.from == message.to
        }),
    }
}

/// Returns the label of a message. Versions appear as IDs; values are shown only where they are written and read.
pub(super) fn message_label(
    recording: &Recording,
    names: TraceFormatter<'_>,
    message: &Message,
    keys: &BTreeSet<KeyId>,
) -> String {
    let operation = message.operation.map(|index| &recording.operations[index as usize]);
    let carried_ids = || version_ids(names, &message.payload);
    let text = match message.leg {
        Leg::ClientRequest => operation.map_or(String::new(), |operation| request_label(recording, names, operation)),
        Leg::Forward if is_response(recording, message) => "coordinates".into(),
        Leg::Forward => "forwards".into(),
        Leg::ClientResponse => {
            operation.map_or_else(carried_ids, |operation| response_label(names, operation.kind, message))
        }
        Leg::ReadRequest => "read".into(),
        Leg::ReadResponse | Leg::WriteRequest => carried_ids(),
        Leg::Hint | Leg::AntiEntropy | Leg::Transfer if message.key.is_some() => batch_label(names, message, keys),
        Leg::AntiEntropy => {
            message.summary.as_ref().map_or("anti-entropy".into(), |summary| format!("anti-entropy: {summary}"))
        }
        _ if is_response(recording, message) => "ack".into(),
        Leg::Hint => "hinted handoff".into(),
        leg if message.payload.is_empty() => leg.name().replace('_', " "),
        leg => format!("{} {}", leg.name().replace('_', " "), carried_ids()),
    };
    let text = match message.role {
        Some(role) if role.replaces_label() => role.label().into(),
        Some(role) => format!("{text}, {}", role.label()),
        None => text,
    };
    let retry = if message.attempt > 0 && message.leg == Leg::ClientRequest { ", retry" } else { "" };
    let owner = match message.hint_owner {
        Some(owner) if message.leg != Leg::Hint => format!(", for {}", names.node(owner)),
        _ => String::new(),
    };
    let lost = loss_reason(message).map_or(String::new(), |reason| format!(" (lost: {reason})"));
    format!("{text}{owner}{retry}{lost}")
}

/// Returns the label of a background message, naming only the keys that the diagram is about.
fn batch_label(names: TraceFormatter<'_>, message: &Message, keys: &BTreeSet<KeyId>) -> String {
    let all_keys: BTreeSet<KeyId> = message.keys().collect();
    let mut shown: Vec<KeyId> = all_keys.intersection(keys).copied().take(2).collect();
    if shown.is_empty() {
        shown.extend(message.key);
    }
    let entries = shown.iter().map(|&key| {
        let versions: Vec<Version> = message.versions_for(key).cloned().collect();
        if versions.is_empty() {
            names.key(key)
        } else {
            format!("{} {}", names.key(key), version_ids(names, &versions))
        }
    });
    let prefix = match message.listing.as_ref().map(|listing| listing.purpose) {
        Some(ListingPurpose::Compare) => "hash of ",
        Some(ListingPurpose::Request) => "requests ",
        None => "",
    };
    let more = match all_keys.len() - shown.len() {
        0 => String::new(),
        count => format!(" and {}", pluralize(count, "more key")),
    };
    format!("{}: {prefix}{}{more}", message.leg.name().replace('_', "-"), join_truncated(entries, ", "))
}

pub(super) fn version_ids(names: TraceFormatter<'_>, versions: &[Version]) -> String {
    if versions.is_empty() {
        return "not found".into();
    }
    join_truncated(versions.iter().map(|version| names.version_id(version)), " | ")
}

/// Formats the value of a version, truncated because a set such as a shopping cart may be large.
pub(super) fn value_label(names: TraceFormatter<'_>, version: &Version) -> String {
    /// The maximum width of a value in pixels, so that it fits into a column of a printed paper.
    const WIDTH_MAX: f64 = 160.0;
    truncate(&names.value(version.value()), SMALL, WIDTH_MAX)
}

/// Formats a version's value and ID.
pub(super) fn version_label(names: TraceFormatter<'_>, version: &Version) -> String {
    format!("{} {}", value_label(names, version), names.version_id(version))
}

/// Returns the label of a coordinator's response to a client.
fn response_label(names: TraceFormatter<'_>, kind: OpKind, message: &Message) -> String {
    let versions = message.payload.versions();
    match (kind, message.outcome) {
        (OpKind::Get, _) if !versions.is_empty() => {
            join_truncated(versions.iter().map(|carried| version_label(names, carried)), " | ")
        }
        (_, _) if !versions.is_empty() => format!("ok {}", version_ids(names, versions)),
        (OpKind::Get, Some(Outcome::Ok)) => "not found".into(),
        (_, Some(outcome)) => format_outcome(outcome),
        (_, None) => "response".into(),
    }
}

/// Returns the label of a client's request. For a write, it also names the versions that the client had seen.
fn request_label(recording: &Recording, names: TraceFormatter<'_>, operation: &Operation) -> String {
    let label = format!("{} {}", op_kind_name(operation.kind), names.key(operation.key));
    let Some(&created) = operation.created_versions.first() else { return label };
    let created = &recording.versions[created as usize];
    let seen = created.parents.iter().filter_map(|write| recording.write_index(*write));
    let seen: Vec<Version> = seen.map(|index| recording.versions[index as usize].version.clone()).collect();
    let shows_context = !seen.is_empty() && names.config.node.versioning.scheme != Scheme::LastWriteWins;
    let after = if shows_context { format!(", has seen {}", version_ids(names, &seen)) } else { String::new() };
    match operation.kind {
        OpKind::Delete => format!("{label}{after}"),
        _ => format!("{label} = {}{after}", value_label(names, &created.version)),
    }
}

/// Returns the note for an outcome that no response shows, such as a stale read or a client timeout.
pub(super) fn outcome_note(recording: &Recording, names: TraceFormatter<'_>, operation: &Operation) -> Option<String> {
    if operation.missed_count > 0 {
        let missed = operation.missed_versions.iter().map(|index| &recording.versions[*index as usize].version);
        let missed: Vec<Version> = missed.cloned().collect();
        let missed = match missed.as_slice() {
            [] => pluralize(operation.missed_count, "acknowledged write"),
            [only] => version_label(names, only),
            several => join_truncated(several.iter().map(|missed| names.version_id(missed)), ", "),
        };
        return Some(format!("STALE: misses {missed}"));
    }
    // If a response reported the timeout, its arrow already shows that.
    let is_unanswered = operation.outcome == Some(Outcome::Timeout) && operation.coordinator.is_none();
    is_unanswered.then(|| "times out".into())
}
