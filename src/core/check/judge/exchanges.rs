//! Exchanges of anti-entropy (Dynamo §4.7): a finished exchange leaves both owners equal, so the next one sends only
//! keys that have changed since. Without this check, a repair that is repeated, or that sends equal keys, would stay
//! unnoticed, since the replicas converge nevertheless.

use std::collections::BTreeMap;

use super::Judge;
use super::ground_truth::is_covered;
use crate::check::properties::Property;
use crate::cluster::inspector::Inspector;
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::version::siblings::versions_hash;

/// The keys that one node sent another in one exchange.
struct Sent {
    op: OpId,
    over_at: Option<SimTime>,
    /// The hashes of the versions that sender and receiver held when the key was sent.
    keys: BTreeMap<KeyId, [u64; 2]>,
}

/// By sender and receiver: the last exchange in which keys were sent, and the one before it.
#[derive(Default)]
pub(super) struct SentKeys {
    sent: Map<(NodeId, NodeId), (Sent, Option<Sent>)>,
}

impl SentKeys {
    #[inline(never)]
    pub fn on_exchange_finished(&mut self, now: SimTime, node: NodeId, with: NodeId, op: OpId) {
        for way in [(node, with), (with, node)] {
            if let Some((last, _)) = self.sent.get_mut(&way).filter(|(last, _)| last.op == op) {
                last.over_at = Some(now);
            }
        }
    }
}

impl Judge<'_> {
    /// A node sends keys to another owner in an exchange, which began at this time.
    #[inline(never)]
    pub(super) fn on_keys_exchanged(
        &mut self,
        (node, to): (NodeId, NodeId),
        (op, begun_at): (OpId, SimTime),
        keys: &[KeyId],
        nodes: Inspector<'_>,
    ) {
        let new = || Sent { op, over_at: None, keys: BTreeMap::new() };
        let (last, before) = self.sent_keys.sent.entry((node, to)).or_insert_with(|| (new(), None));
        if last.op != op {
            *before = Some(std::mem::replace(last, new()));
        }
        // Two concurrent exchanges may send the same key.
        let before = before.as_ref().filter(|before| before.over_at.is_some_and(|over_at| over_at <= begun_at));
        let is_last_turn = nodes.node(node).sends_final_exchange_data(to, op);
        let mut again = None;
        for &key in keys {
            let held = [node, to].map(|node| versions_hash(nodes.node(node).versions(key)));
            if before.is_some_and(|before| before.keys.get(&key) == Some(&held)) {
                again = Some(key);
            }
            // What the receiver has got since the comparison is left to the next exchange, if it has no turn left.
            let is_news = |version| !is_covered(nodes.node(node).versions(key), version, self.scheme, false);
            if !(is_last_turn && nodes.node(to).versions(key).iter().any(is_news)) {
                last.keys.insert(key, held);
            }
        }
        if let Some(key) = again {
            let node = self.node_name(node);
            let to = self.node_name(to);
            let key = self.key_name(key);
            self.violated(Property::SecondExchangeIsQuiet, &[node, key, to], || {
                format!("{node} sends {key} to {to} again, although neither has changed it since the last exchange")
            });
        }
    }
}
