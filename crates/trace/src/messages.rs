//! Trace lines about messages: one when a message is sent, and one when it arrives if that adds information.

use dynamo_sim_core::cluster::{Header, Reception};
use dynamo_sim_core::kernel::{KeyId, OpId, SimTime};
use dynamo_sim_core::network::{Leg, MessageFate, TrafficClass};
use dynamo_sim_core::node::{ExchangeMessage, LeftoverMessage, Message, TransferMessage};
use dynamo_sim_data::narration::{drop_reason_keyword, drop_reason_label, format_instant};
use serde_json::{Value as Json, json};
use smallvec::SmallVec;

use super::filter::{Kind, LineTags};
use super::{Style, Trace};

/// Identifies an in-flight message by receiver, sender, operation, attempt, leg and send time.
pub(super) type MessageKey = (u32, u32, OpId, u16, Leg, SimTime);

fn message_key(header: Header, sent_at: SimTime) -> MessageKey {
    (header.to.0, header.from.0, header.op, header.attempt, header.leg, sent_at)
}

/// Returns the event kind that lines about this message type belong to.
pub(super) fn event_kind(leg: Leg) -> Kind {
    match leg.class() {
        TrafficClass::Foreground => Kind::Messages,
        TrafficClass::Hint => Kind::Hints,
        TrafficClass::ReadRepair => Kind::Repair,
        TrafficClass::AntiEntropy | TrafficClass::Gossip | TrafficClass::Transfer => Kind::Background,
    }
}

/// Returns the keys that a message mentions.
pub(crate) fn mentioned_keys(message: &Message) -> SmallVec<KeyId, 2> {
    match message {
        Message::Get { key, .. }
        | Message::Put { key, .. }
        | Message::Read { key, .. }
        | Message::Write { key, .. }
        | Message::Reap { key, .. }
        | Message::Repair { key, .. } => SmallVec::from([*key]),
        Message::Relay(relay) => SmallVec::from([relay.key]),
        Message::Hints { hints, .. } | Message::HintsOffer { hints, .. } => hints.iter().map(|(key, _)| *key).collect(),
        Message::Exchange(exchange) => match &**exchange {
            ExchangeMessage::Keys { items, .. } => items.iter().map(|(key, _)| *key).collect(),
            ExchangeMessage::Leaves { leaves, .. } => {
                leaves.iter().flat_map(|leaf| leaf.entries.iter().map(|entry| entry.key)).collect()
            }
            ExchangeMessage::Want(keys) => SmallVec::from(&keys[..]),
            _ => SmallVec::new(),
        },
        Message::Transfer(transfer) => match &**transfer {
            TransferMessage::Batch { keys, .. } | TransferMessage::Leftover(LeftoverMessage::Give { keys, .. }) => {
                keys.iter().map(|(key, _)| *key).collect()
            }
            TransferMessage::Leftover(LeftoverMessage::Show { keys, .. }) => keys.iter().map(|(key, _)| *key).collect(),
            TransferMessage::Leftover(LeftoverMessage::Want { keys, .. }) => SmallVec::from(&keys[..]),
            _ => SmallVec::new(),
        },
        _ => SmallVec::new(),
    }
}

impl Trace<'_> {
    /// Returns the filter tags for a line about a message.
    fn message_tags(&self, event: &'static str, header: Header, message: &Message) -> LineTags {
        let op = if !header.op.is_background() { Some(header.op) } else { None };
        let mut tags = LineTags::new(event_kind(header.leg), event).op(op);
        tags.keys = mentioned_keys(message);
        if self.filter.selects_nodes() {
            tags.nodes.extend([header.from, header.to].into_iter().filter_map(|endpoint| endpoint.as_node()));
        }
        tags
    }

    /// Returns the actor column and, for JSON output, the fields of a line about a message.
    fn message_fields(&self, tags: &LineTags, header: Header) -> (String, Vec<(&'static str, Json)>) {
        let names = self.names;
        let (from, to) = (names.endpoint(header.from), names.endpoint(header.to));
        let actor = format!("{from} -> {to}");
        if self.style == Style::Text {
            return (actor, Vec::new());
        }
        let mut fields = vec![("from", json!(from)), ("to", json!(to)), ("leg", json!(header.leg.name()))];
        match tags.keys.as_slice() {
            [] => fields.extend(tags.op.and_then(|op| self.recent.key(op)).map(|key| ("key", json!(names.key(key))))),
            [key] => fields.push(("key", json!(names.key(*key)))),
            keys => fields.push(("keys", json!(keys.iter().map(|key| names.key(*key)).collect::<Vec<_>>()))),
        }
        if header.attempt > 0 {
            fields.push(("attempt", json!(header.attempt)));
        }
        (actor, fields)
    }

    fn message_text(&self, header: Header, message: &Message) -> String {
        let key = if header.op.is_background() { None } else { self.recent.key(header.op) };
        let attempt_suffix = match (header.leg, header.attempt) {
            (Leg::ClientRequest, 1..) => format!(", attempt {}", header.attempt + 1),
            _ => String::new(),
        };
        let stored_suffix = match (message, header.from.as_node()) {
            (Message::WriteAck { stored: true, .. }, Some(node)) if !self.recent.may_be_stored(header.op, node) => {
                ", already stored"
            }
            _ => "",
        };
        self.names.message(message, key) + &attempt_suffix + stored_suffix
    }

    pub(super) fn on_sent(&mut self, now: SimTime, header: Header, message: &Message, fate: MessageFate) {
        if let (MessageFate::Deliver(arrival), Some(_)) = (fate, self.names.config.network.connections) {
            self.arrival_times.insert(header.number, arrival);
        }
        // A message from a node to itself does not cross the network, so it is only a detail.
        let tags = self.message_tags("sent", header, message).detail(header.from == header.to);
        if !self.is_shown(now, &tags) {
            return;
        }
        if header.leg == Leg::ClientRequest && self.deferred_line.as_ref().is_some_and(|(op, _)| *op == header.op) {
            self.deferred_line = None;
        }
        let (actor, mut fields) = self.message_fields(&tags, header);
        let description = self.message_text(header, message);
        let fate = match fate {
            MessageFate::Deliver(arrival) => {
                if self.style == Style::Json {
                    fields.push(("arrives_ms", json!(arrival.as_ms())));
                }
                let may_be_held = self.active_cuts > 0 && header.from.as_node().and(header.to.as_node()).is_some();
                let condition = match (may_be_held, self.names.config.retransmits_lost_packets()) {
                    (true, _) => " unless the network partition blocks it",
                    (false, true) => " unless packet loss delays it",
                    (false, false) => "",
                };
                format!("arrives {}{condition}", format_instant(arrival))
            }
            MessageFate::Twice(first, second) => {
                fields.push(("arrives_ms", json!(first.as_ms())));
                fields.push(("arrives_again_ms", json!(second.as_ms())));
                format!("arrives {} and again {}", format_instant(first), format_instant(second))
            }
            MessageFate::Lost(reason) => {
                fields.push(("lost", json!(drop_reason_keyword(reason))));
                format!("LOST: {}", drop_reason_label(reason))
            }
        };
        let op = self.op_name(&tags);
        self.emit_line(now, &tags, actor, op, (format!("{description}  ({fate})"), fields));
    }

    pub(super) fn on_arrived(
        &mut self,
        now: SimTime,
        header: Header,
        sent_at: SimTime,
        message: &Message,
        reception: Reception,
    ) {
        let has_waited = match reception {
            Reception::ReceiverPaused => {
                self.queued_messages.insert(message_key(header, sent_at));
                false
            }
            Reception::Taken | Reception::ReceiverDown => {
                !self.queued_messages.is_empty() && self.queued_messages.remove(&message_key(header, sent_at))
            }
            Reception::Stopped => false,
        };
        let was_delayed = self.arrival_times.remove(&header.number).is_some_and(|due| due < now);
        let is_routine = reception == Reception::Taken && !has_waited && !was_delayed;
        if is_routine && self.merges_lines {
            return;
        }
        let tags = self.message_tags("arrived", header, message).detail(is_routine);
        if !self.is_shown(now, &tags) {
            return;
        }
        let (actor, mut fields) = self.message_fields(&tags, header);
        let to = self.names.endpoint(header.to);
        let (keyword, description) = match reception {
            Reception::Taken if has_waited => ("taken", format!("received after {to} resumed")),
            Reception::Taken if was_delayed => {
                ("taken", format!("received after retransmission, first sent {}", format_instant(sent_at)))
            }
            Reception::Stopped if was_delayed => ("stopped", "LOST, delayed too long on its connection".to_string()),
            Reception::Taken => ("taken", "received".to_string()),
            Reception::Stopped => ("stopped", "LOST, blocked in flight by a network partition".to_string()),
            Reception::ReceiverDown => ("receiver_down", format!("LOST, {to} is down")),
            Reception::ReceiverPaused => ("receiver_paused", format!("queued, {to} is paused")),
        };
        fields.extend([("end", json!(keyword)), ("sent_ms", json!(sent_at.as_ms()))]);
        let text = format!("{}  ({description})", self.message_text(header, message));
        let op = self.op_name(&tags);
        self.emit_line(now, &tags, actor, op, (text, fields));
    }
}
