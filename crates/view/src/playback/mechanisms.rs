//! Records the ring, gossip and Merkle trees for the playground's live cluster.
//!
//! Nodes and keys are encoded as numbers, and times as milliseconds. A node's whole state is read after each of its
//! steps, so this is only suitable for small runs.

use std::collections::BTreeMap;
use std::rc::Rc;

use dynamo_sim_campaign::runs::simulate_observed;
use dynamo_sim_core::cluster::{Header, Interest, NodeInspector, NodeStep, Observation, Observer, RunConfig};
use dynamo_sim_core::kernel::{KeyId, NodeId, SegmentId, SimTime};
use dynamo_sim_core::network::MessageFate;
use dynamo_sim_core::node::{ExchangeMessage, GossipMessage, Message, TransferMessage, merkle_tree};
use dynamo_sim_core::ring::{Directory, Layout, Ring};
use serde_json::{Value as Json, json};

use super::tokens::angle;

/// The maximum depth of a recorded Merkle tree. A deeper one does not fit on a page.
const MAX_TREE_DEPTH: u32 = 4;

pub fn record_mechanisms(config: &RunConfig) -> Json {
    let mut recorder = MechanismRecorder {
        config,
        layout: config.layout(),
        ring: None,
        stored: BTreeMap::new(),
        views: BTreeMap::new(),
        suspects: BTreeMap::new(),
        events: Vec::new(),
    };
    simulate_observed(config, 0, &Default::default(), false, vec![&mut recorder]);
    json!({ "keys": Vec::from_iter(config.keys.names()), "events": recorder.events })
}

struct MechanismRecorder<'a> {
    config: &'a RunConfig,
    layout: Layout,
    /// The most recently recorded ring. `stored`, `views` and `suspects` likewise hold the last recorded state.
    ring: Option<Rc<Ring>>,
    stored: BTreeMap<NodeId, Vec<KeyId>>,
    views: BTreeMap<NodeId, u128>,
    suspects: BTreeMap<NodeId, Vec<NodeId>>,
    events: Vec<Json>,
}

fn to_ms(time: SimTime) -> f64 {
    time.since(SimTime::ZERO).as_ms()
}

fn node_numbers(nodes: &[NodeId]) -> Vec<usize> {
    nodes.iter().map(|node| node.index()).collect()
}

impl MechanismRecorder<'_> {
    fn push_event(&mut self, now: SimTime, mut event: Json) {
        event["at"] = json!(to_ms(now));
        self.events.push(event);
    }

    fn record_ring(&mut self, now: SimTime, ring: &Rc<Ring>, keys: &Directory) {
        if self.ring.replace(ring.clone()).is_some_and(|last| last.members() == ring.members()) {
            return;
        }
        let range = |&end: &SegmentId| {
            let replicas = node_numbers(ring.replicas_of(end, ring.replicas()));
            json!({ "id": end.0, "end": angle(self.layout.segment_bounds(end).end), "replicas": replicas })
        };
        let key = |key| json!({ "angle": angle(keys.position(key)), "range": ring.range_of(keys.segment(key)).0 });
        let event = json!({
            "is": "ring",
            "members": node_numbers(ring.members()),
            "ranges": ring.range_ends().iter().map(range).collect::<Vec<_>>(),
            "keys": (0..keys.len()).map(KeyId).map(key).collect::<Vec<_>>(),
        });
        self.push_event(now, event);
    }

    fn stored(&mut self, now: SimTime, node: NodeInspector<'_>, keys: &Directory) {
        let stored_keys = node.table().keys_sorted();
        if self.stored.get(&node.id()) != Some(&stored_keys) {
            let numbers: Vec<_> = stored_keys.iter().map(|key| key.0).collect();
            let tree = self.merkle_hashes(node, keys);
            self.push_event(now, json!({ "is": "stored", "node": node.id().index(), "keys": numbers, "tree": tree }));
            self.stored.insert(node.id(), stored_keys);
        }
    }

    /// Returns the Merkle hashes of the first key's range, level by level from the root.
    fn merkle_hashes(&self, node: NodeInspector<'_>, keys: &Directory) -> Option<Vec<Vec<String>>> {
        let depth = u32::from(self.config.node.anti_entropy?.depth);
        if depth > MAX_TREE_DEPTH || keys.is_empty() {
            return None;
        }
        let ring = self.ring.as_ref()?;
        let tree = merkle_tree(node.table(), &self.layout, keys, ring, ring.range_of(keys.segment(KeyId(0))), depth);
        let level = |level: u32| (0..1 << level).map(|index| format!("{:016x}", tree.hash(level, index))).collect();
        Some((0..=depth).map(level).collect())
    }

    fn record_view(&mut self, now: SimTime, step: &NodeStep<'_>) {
        let node = step.node.id();
        let view = step.node.view();
        if self.views.insert(node, view.hash()) == Some(view.hash()) {
            return;
        }
        let known = step.changes.topology_changes().iter().filter(|number| view.contains(**number));
        let change_times = known.map(|&number| to_ms(step.changes.get(number).issued_at));
        let members = node_numbers(&step.changes.members(view));
        self.push_event(
            now,
            json!({ "is": "view", "node": node.index(), "members": members, "news": Vec::from_iter(change_times) }),
        );
    }

    fn record_suspects(&mut self, now: SimTime, node: NodeInspector<'_>) {
        let suspects: Vec<NodeId> = node.suspects().collect();
        let numbers = node_numbers(&suspects);
        if self.suspects.insert(node.id(), suspects.clone()).unwrap_or_default() != suspects {
            self.push_event(now, json!({ "is": "suspects", "node": node.id().index(), "suspects": numbers }));
        }
    }

    fn record_message(&mut self, now: SimTime, header: Header, message: &Message, fate: MessageFate) {
        let Some(mut event) = encode_message(message) else { return };
        event["from"] = json!(header.from.0);
        event["to"] = json!(header.to.0);
        if let MessageFate::Deliver(at) | MessageFate::Twice(at, _) = fate {
            event["arrives"] = json!(to_ms(at));
        }
        self.push_event(now, event);
    }
}

/// Encodes the content of a message, or returns `None` if no view draws it.
fn encode_message(message: &Message) -> Option<Json> {
    match message {
        Message::Gossip(gossip) => {
            Some(json!({ "is": "gossip", "isAnswer": matches!(**gossip, GossipMessage::Answer { .. }) }))
        }
        Message::Transfer(transfer) => match &**transfer {
            TransferMessage::Batch { keys, .. } => {
                Some(json!({ "is": "batch", "keys": keys.iter().map(|(key, _)| key.0).collect::<Vec<_>>() }))
            }
            _ => None,
        },
        Message::Exchange(exchange) => match &**exchange {
            ExchangeMessage::Roots(_) => Some(json!({ "is": "roots" })),
            ExchangeMessage::Children { level, branches, .. } => {
                let parents: Vec<_> = branches.iter().flat_map(|branch| &branch.nodes).collect();
                let hashes: usize = branches.iter().map(|branch| branch.hashes.len()).sum();
                Some(json!({ "is": "children", "level": level, "parents": parents, "hashes": hashes }))
            }
            ExchangeMessage::Leaves { leaves, .. } => {
                Some(json!({ "is": "leaves", "leaves": leaves.iter().map(|leaf| leaf.leaf).collect::<Vec<_>>() }))
            }
            ExchangeMessage::Keys { items, .. } => {
                Some(json!({ "is": "keys", "keys": items.iter().map(|(key, _)| key.0).collect::<Vec<_>>() }))
            }
            _ => None,
        },
        _ => None,
    }
}

impl Observer for MechanismRecorder<'_> {
    fn interest(&self) -> Interest {
        Interest {
            operations: true,
            notes: true,
            changes: true,
            messages: true,
            faults: true,
            steps: true,
            ..Interest::default()
        }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match *observation {
            Observation::Placed { placement, nodes, .. } => {
                self.record_ring(now, &placement.ring, nodes.keys);
                for node in nodes.iter() {
                    self.stored(now, node, nodes.keys);
                }
            }
            Observation::DataLost { nodes, .. } => nodes.iter().for_each(|node| self.stored(now, node, nodes.keys)),
            Observation::Handled(step) => {
                self.record_view(now, step);
                self.record_suspects(now, step.node);
                self.stored(now, step.node, step.nodes.keys);
            }
            Observation::Sent { header, message, fate, .. } => self.record_message(now, header, message, fate),
            _ => {}
        }
    }
}
