//! Trace lines about messages: one when a message is sent, and one when it arrives if that adds information.

use serde_json::{Value as Json, json};
use smallvec::SmallVec;

use super::Style;
use super::Trace;
use super::filter::{Kind, LineTags};
use crate::cluster::observation::{Header, Reception};
use crate::kernel::ids::{KeyId, OpId};
use crate::kernel::time::SimTime;
use crate::network::{Leg, MessageFate, TrafficClass};
use crate::node::anti_entropy::ExchangeMessage;
use crate::node::message::Message;
use crate::node::transfer::{LeftoverMessage, TransferMessage};
use dynamo_sim_data::narration::formatting::{drop_reason_keyword, drop_reason_label, format_instant};

/// The key that identifies a message in flight.
pub(super) type Waiting = (u32, u32, OpId, u16, Leg, SimTime);

fn waiting(header: Header, sent_at: SimTime) -> Waiting {
    (header.to.0, header.from.0, header.op, header.attempt, header.leg, sent_at)
}

/// The kind of line that a message makes.
pub(super) fn kind_of(leg: Leg) -> Kind {
    match leg.class() {
        TrafficClass::Foreground => Kind::Messages,
        TrafficClass::Hint => Kind::Hints,
        TrafficClass::ReadRepair => Kind::Repair,
        TrafficClass::AntiEntropy | TrafficClass::Gossip | TrafficClass::Transfer => Kind::Background,
    }
}

/// The keys that a message names.
pub(crate) fn keys_of(message: &Message) -> SmallVec<[KeyId; 2]> {
    match message {
        Message::Get { key, .. }
        | Message::Put { key, .. }
        | Message::Read { key, .. }
        | Message::Write { key, .. }
        | Message::Reap { key, .. }
        | Message::Repair { key, .. } => SmallVec::from_slice(&[*key]),
        Message::Relay(relay) => SmallVec::from_slice(&[relay.key]),
        Message::Hints { hints, .. } | Message::HintsOffer { hints, .. } => hints.iter().map(|(key, _)| *key).collect(),
        Message::Exchange(exchange) => match &**exchange {
            ExchangeMessage::Keys { items, .. } => items.iter().map(|(key, _)| *key).collect(),
            ExchangeMessage::Leaves { leaves, .. } => {
                leaves.iter().flat_map(|leaf| leaf.entries.iter().map(|entry| entry.key)).collect()
            }
            ExchangeMessage::Want(keys) => SmallVec::from_slice(keys),
            _ => SmallVec::new(),
        },
        Message::Transfer(transfer) => match &**transfer {
            TransferMessage::Batch { keys, .. } | TransferMessage::Leftover(LeftoverMessage::Give { keys, .. }) => {
                keys.iter().map(|(key, _)| *key).collect()
            }
            TransferMessage::Leftover(LeftoverMessage::Show { keys, .. }) => keys.iter().map(|(key, _)| *key).collect(),
            TransferMessage::Leftover(LeftoverMessage::Want { keys, .. }) => SmallVec::from_slice(keys),
            _ => SmallVec::new(),
        },
        _ => SmallVec::new(),
    }
}

impl Trace<'_> {
    /// The filter tags of a line about a message.
    fn about_message(&self, event: &'static str, header: Header, message: &Message) -> LineTags {
        let op = if !header.op.is_background() { Some(header.op) } else { None };
        let mut about = LineTags::new(kind_of(header.leg), event).op(op);
        about.keys = keys_of(message);
        if self.filter.selects_nodes() {
            about.nodes.extend([header.from, header.to].into_iter().filter_map(|end| end.as_node()));
        }
        about
    }

    fn message_fields(&self, about: &LineTags, header: Header) -> (String, Vec<(&'static str, Json)>) {
        let names = self.names;
        let (from, to) = (names.endpoint(header.from), names.endpoint(header.to));
        let who = format!("{from} -> {to}");
        if self.style == Style::Text {
            return (who, Vec::new());
        }
        let mut fields = vec![("from", json!(from)), ("to", json!(to)), ("leg", json!(header.leg.name()))];
        match about.keys.as_slice() {
            [] => fields.extend(about.op.and_then(|op| self.recent.key(op)).map(|key| ("key", json!(names.key(key))))),
            [key] => fields.push(("key", json!(names.key(*key)))),
            keys => fields.push(("keys", json!(keys.iter().map(|key| names.key(*key)).collect::<Vec<_>>()))),
        }
        if header.attempt > 0 {
            fields.push(("attempt", json!(header.attempt)));
        }
        (who, fields)
    }

    fn message_text(&self, header: Header, message: &Message) -> String {
        let key = if header.op.is_background() { None } else { self.recent.key(header.op) };
        let again = match (header.leg, header.attempt) {
            (Leg::ClientRequest, 1..) => format!(", attempt {}", header.attempt + 1),
            _ => String::new(),
        };
        let had_it = match (message, header.from.as_node()) {
            (Message::WriteAck { stored: true, .. }, Some(node)) if !self.recent.may_be_stored(header.op, node) => {
                ", already stored"
            }
            _ => "",
        };
        self.names.message(message, key) + &again + had_it
    }

    pub(super) fn on_sent(&mut self, now: SimTime, header: Header, message: &Message, fate: MessageFate) {
        // A message from a node to itself does not cross the network.
        if let (MessageFate::Deliver(at), Some(_)) = (fate, self.names.config.network.connections) {
            self.due.insert(header.number, at);
        }
        let about = self.about_message("sent", header, message).detail(header.from == header.to);
        if !self.wants(now, &about) {
            return;
        }
        if header.leg == Leg::ClientRequest && self.held.as_ref().is_some_and(|(op, _)| *op == header.op) {
            self.held = None;
        }
        let (who, mut fields) = self.message_fields(&about, header);
        let what = self.message_text(header, message);
        let fate = match fate {
            MessageFate::Deliver(at) => {
                if self.style == Style::Json {
                    fields.push(("arrives_ms", json!(at.as_ms())));
                }
                let may_be_held = self.holding_cuts > 0 && header.from.as_node().and(header.to.as_node()).is_some();
                let condition = match (may_be_held, self.names.config.retransmits_lost_packets()) {
                    (true, _) => " unless the cut stops it",
                    (false, true) => " unless packet loss delays it",
                    (false, false) => "",
                };
                format!("arrives {}{condition}", format_instant(at))
            }
            MessageFate::Twice(first, second) => {
                fields.push(("arrives_ms", json!(first.as_ms())));
                fields.push(("arrives_again_ms", json!(second.as_ms())));
                format!("arrives {} and again {}", format_instant(first), format_instant(second))
            }
            MessageFate::Lost(why) => {
                fields.push(("lost", json!(drop_reason_keyword(why))));
                format!("LOST: {}", drop_reason_label(why))
            }
        };
        let op = self.op_name(&about);
        self.emit_line(now, &about, who, op, (format!("{what}  ({fate})"), fields));
    }

    pub(super) fn on_arrived(
        &mut self,
        now: SimTime,
        header: Header,
        sent_at: SimTime,
        message: &Message,
        end: Reception,
    ) {
        let has_waited = match end {
            Reception::ReceiverPaused => {
                self.waiting.insert(waiting(header, sent_at));
                false
            }
            Reception::Taken | Reception::ReceiverDown => {
                !self.waiting.is_empty() && self.waiting.remove(&waiting(header, sent_at))
            }
            Reception::Stopped => false,
        };
        let was_held = self.due.remove(&header.number).is_some_and(|due| due < now);
        let is_plain = end == Reception::Taken && !has_waited && !was_held;
        if is_plain && self.gathers {
            return;
        }
        let about = self.about_message("arrived", header, message).detail(is_plain);
        if !self.wants(now, &about) {
            return;
        }
        let (who, mut fields) = self.message_fields(&about, header);
        let to = self.names.endpoint(header.to);
        let (word, what) = match end {
            Reception::Taken if has_waited => ("taken", format!("received, {to} resumes")),
            Reception::Taken if was_held => {
                ("taken", format!("received by retransmission, sent {}", format_instant(sent_at)))
            }
            Reception::Stopped if was_held => ("stopped", "LOST, held by its connection for too long".to_string()),
            Reception::Taken => ("taken", "received".to_string()),
            Reception::Stopped => ("stopped", "LOST, cut in flight".to_string()),
            Reception::ReceiverDown => ("receiver_down", format!("LOST, {to} is down")),
            Reception::ReceiverPaused => ("receiver_paused", format!("waits, {to} is paused")),
        };
        fields.extend([("end", json!(word)), ("sent_ms", json!(sent_at.as_ms()))]);
        let text = format!("{}  ({what})", self.message_text(header, message));
        let op = self.op_name(&about);
        self.emit_line(now, &about, who, op, (text, fields));
    }
}
