//! Checks anti-entropy exchanges (Dynamo §4.7). A completed exchange leaves both owners equal, so the next may send
//! only keys that have changed since. No other check notices redundant repairs, because the replicas still converge.

use std::collections::BTreeMap;

use super::Checker;
use super::ground_truth::is_covered;
use crate::check::opportunities::Opportunity;
use crate::check::properties::Property;
use crate::cluster::inspector::Inspector;
use crate::kernel::ids::{KeyId, NodeId, OpId};
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::version::siblings::versions_hash;

/// The keys that one node sent another in one exchange.
struct Exchange {
    op: OpId,
    finished_at: Option<SimTime>,
    /// Hashes of the sender's and receiver's versions when each key was sent.
    keys: BTreeMap<KeyId, [u64; 2]>,
}

/// The last two exchanges that sent keys, by sender and receiver.
#[derive(Default)]
pub(super) struct SentKeys {
    sent: Map<(NodeId, NodeId), (Exchange, Option<Exchange>)>,
}

impl Checker<'_> {
    #[inline(never)]
    pub(super) fn on_exchange_finished(&mut self, node: NodeId, peer: NodeId, op: OpId) {
        for direction in [(node, peer), (peer, node)] {
            let Some((last, previous)) = self.sent_keys.sent.get_mut(&direction) else { continue };
            self.opportunities.record_if(Opportunity::RepeatedExchange, last.op != op || previous.is_some());
            if last.op == op {
                last.finished_at = Some(self.now);
            }
        }
    }

    /// Checks that `node` does not resend keys that are unchanged since the previous exchange.
    #[inline(never)]
    pub(super) fn on_keys_exchanged(
        &mut self,
        (node, to): (NodeId, NodeId),
        (op, started_at): (OpId, SimTime),
        keys: &[KeyId],
        nodes: Inspector<'_>,
    ) {
        let new_exchange = || Exchange { op, finished_at: None, keys: BTreeMap::new() };
        let (last, previous) = self.sent_keys.sent.entry((node, to)).or_insert_with(|| (new_exchange(), None));
        if last.op != op {
            *previous = Some(std::mem::replace(last, new_exchange()));
        }
        // Two concurrent exchanges may send the same key.
        let previous = previous
            .as_ref()
            .filter(|previous| previous.finished_at.is_some_and(|finished_at| finished_at <= started_at));
        let is_last_turn = nodes.node(node).sends_final_exchange_data(to, op);
        let mut resent_key = None;
        for &key in keys {
            let hashes = [node, to].map(|node| versions_hash(nodes.node(node).versions(key)));
            if previous.is_some_and(|previous| previous.keys.get(&key) == Some(&hashes)) {
                resent_key = Some(key);
            }
            // On the final turn, versions the receiver gained since the comparison are left to the next exchange.
            let sender_lacks = |version| !is_covered(nodes.node(node).versions(key), version, self.scheme, false);
            if !(is_last_turn && nodes.node(to).versions(key).iter().any(sender_lacks)) {
                last.keys.insert(key, hashes);
            }
        }
        if let Some(key) = resent_key {
            let node = self.node_name(node);
            let to = self.node_name(to);
            let key = self.key_name(key);
            self.violated(Property::SecondExchangeIsQuiet, &[node, key, to], || {
                format!(
                    "{node} resent {key} to {to}, although the key has not changed on either node since their last \
                     exchange"
                )
            });
        }
    }
}
