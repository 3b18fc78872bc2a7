//! Anti-entropy with Merkle trees (Dynamo §4.7).
//!
//! Each node has a Merkle tree for each key range that it replicates. Two nodes compare the roots of the ranges that
//! they share (`compare`, `on_roots`). Where hashes differ, the nodes take turns to send the hashes of the children
//! (`descend`, `on_children`) until they reach the leaves. The key lists of the differing leaves show which keys are
//! out of sync (`on_leaves`), and only the versions of those keys are transferred, in both directions.
//!
//! One such synchronisation is an *exchange*. All its messages carry one operation id, which identifies the exchange.
//!
//! | module | responsibility |
//! |---|---|
//! | `ranges` | the Merkle tree of a range |
//! | `trees` | the comparison of one node's trees with the peer's hashes |
//! | `exchange` | one node's state of an exchange |
//! | `lifecycle` | opening, finding and ending exchanges |
//! | `message` | the messages and their sizes |
//! | `differences` | the result of a comparison |
//! | `keys` | the transfer of the differing keys |
//! | `reconciliation` | a user's algorithm in place of the trees |
//! | `policy_side` | one node's instance of that algorithm |
//! | `rounds` | when an exchange begins, and with which peer |
//! | `tasks` | the storage reads and writes of an exchange |
//! | `timers` | timeouts, and the pauses of the throttle |
//! | `repairs` | Cassandra's full repair |
//! | `single_range` | Riak's schedule of one range per round |
//! | `ownership` | a cache of each node's ranges, for speed |

mod differences;
mod exchange;
mod keys;
mod lifecycle;
mod message;
mod ownership;
mod policy_side;
mod ranges;
mod reconciliation;
mod repairs;
mod rounds;
mod single_range;
mod tasks;
#[cfg(test)]
mod tests;
mod timers;
mod trees;

use std::collections::BTreeMap;

use exchange::{Exchange, MAX_BATCH_KEYS, Phase};
use lifecycle::Initiator;
use message::{Branches, HASH_BYTES, LeafKeys, RangeBounds, RangeRoot};
pub use message::{ExchangeMessage, ReconciliationMessage};
pub(crate) use ownership::OwnedRanges;
pub use ranges::merkle_tree;
pub(crate) use repairs::RepairRequest;
use tasks::Task;
pub use timers::PEER_TIMEOUT;
use trees::DifferingNodes;

use crate::kernel::ids::{NodeId, OpId, SegmentId};
use crate::kernel::map::Map;
use crate::kernel::time::SimTime;
use crate::node::Context;
use crate::node::message::{HEADER_BYTES, KEY_BYTES};
use crate::node::peer_selection::PeerSelector;
use crate::protocol::node_event::TraceDetail;
use crate::ring::Ring;

/// A node's anti-entropy exchanges in progress. A crash loses this state.
#[derive(Debug, Default)]
pub(crate) struct Exchanges {
    /// The open exchanges, by a number that is local to this node.
    exchanges: BTreeMap<u32, Exchange>,
    next_number: u32,
    /// The unfinished storage tasks of the exchanges, by task number.
    tasks: Map<u32, Task>,
    next_task: u32,
    /// The number of anti-entropy rounds begun since the process started.
    rounds: u32,
    /// The earliest time at which the throttle, which all exchanges of the node share, allows the next batch.
    next_batch_at: SimTime,
    repairs: repairs::RepairQueue,
    peer_selector: PeerSelector,
}

impl Exchanges {
    /// Begins to compare the ranges that this node shares with a peer, except those that another exchange is
    /// synchronising.
    fn begin(&mut self, cx: &mut Context, peer: NodeId) {
        if cx.shared.config.anti_entropy.is_none() || peer == cx.id {
            return;
        }
        let placement = cx.placement();
        let mut owned = ownership::owned_ranges(cx, &placement)[cx.id.index()].clone();
        if !self.exchanges.is_empty() {
            owned.retain(|&range| !self.is_comparing(range));
        }
        self.compare(cx, peer, owned, false);
    }

    /// Opens an exchange by sending the Merkle roots of the ranges in `shared` that the peer also replicates. Returns
    /// false, and opens nothing, if there is no such range.
    fn compare(&mut self, cx: &mut Context, peer: NodeId, mut shared: Vec<SegmentId>, is_repair: bool) -> bool {
        let placement = cx.placement();
        let ring = &placement.ring;
        shared.retain(|&range| ring.holds(peer, range));
        if shared.is_empty() {
            return false;
        }
        let mut keys = 0;
        let mut roots = Vec::with_capacity(shared.len());
        let all_roots = cx.disk.roots(cx.shared);
        for range in shared {
            ranges::for_each_segment(ring, range, |segment| keys += cx.shared.keys.keys_of(segment).len() as u64);
            roots.push(RangeRoot { is_full_repair: is_repair, ..ranges::range_root(all_roots, ring, range) });
        }
        cx.stats.exchanges += 1;
        // The baseline for the statistics: without Merkle trees, every key and the hash of its versions would be sent.
        cx.stats.full_scan_bytes += HEADER_BYTES + keys * (KEY_BYTES + HASH_BYTES);
        let op = cx.next_background_op();
        let number = self.open_exchange(cx, op, peer, Initiator::ThisNode, is_repair);
        let exchange = self.get_mut(number).expect("exchange must be open");
        if cx.shared.config.reconciliation.is_none() {
            exchange.send_comparison(cx, ExchangeMessage::Roots(roots));
        } else {
            let ranges = roots.iter().map(|root| RangeBounds { last: root.range, segments: root.segments }).collect();
            exchange.send_comparison(cx, ReconciliationMessage::Offer { ranges, is_repair });
        }
        true
    }

    /// Handles the opening message of an exchange: compares the peer's roots with this node's, and descends into the
    /// trees whose roots differ.
    fn on_roots(&mut self, cx: &mut Context, from: NodeId, op: OpId, roots: &[RangeRoot]) {
        let is_repair = roots.iter().any(|root| root.is_full_repair);
        let Some(number) = self.accept(cx, from, op, is_repair) else { return };
        let ring = cx.placement().ring.clone();
        let mut differing = Vec::new();
        for theirs in roots {
            let range = theirs.range;
            // The two nodes may have different views of the ring.
            if !ring.is_range_end(range) {
                continue;
            }
            let mine = ranges::range_root(cx.disk.roots(cx.shared), &ring, range);
            let differs = mine.segments == theirs.segments && mine.root != theirs.root;
            let is_shared = || ring.holds(cx.id, range) && ring.holds(from, range);
            if differs && is_shared() && (is_repair || !self.is_comparing(range)) {
                self.add_tree(cx, &ring, number, range);
                differing.push((range, vec![0]));
            }
        }
        // The first step begins at the roots, which are level 0.
        self.descend(cx, number, 1, 0, differing);
    }

    /// Takes one step down the Merkle trees from the `differing` tree nodes of `level`: sends the hashes of their
    /// children or, for leaves, starts to read their keys. Ends the exchange if nothing differs.
    fn descend(&mut self, cx: &mut Context, number: u32, step: u32, level: u32, differing: DifferingNodes) {
        if differing.is_empty() {
            self.end(cx, number);
            return;
        }
        let exchange = self.get_mut(number).expect("exchange must be open");
        if level < ranges::tree_depth(cx) {
            exchange.phase = Phase::Compare { step: step + 1 };
            let branches = exchange.trees.branches(level, differing);
            exchange.send_comparison(cx, ExchangeMessage::Children { step, level, branches });
            return;
        }
        exchange.phase = Phase::Receive { sends_afterwards: true };
        let leaves = std::mem::take(&mut exchange.trees).into_leaves(differing);
        let keys: usize = leaves.iter().map(|leaf| leaf.entries.len()).sum();
        let reads = keys.div_ceil(MAX_BATCH_KEYS).max(1) as u32;
        self.read_and_send(cx, number, reads, ExchangeMessage::Leaves { step, leaves }.into());
    }

    /// Compares the peer's hashes of one tree level with this node's, and descends into the children that differ.
    fn on_children(&mut self, cx: &mut Context, number: u32, step: u32, level: u32, branches: &[Branches]) {
        if !self.exchanges[&number].is_awaiting_step(step) {
            return;
        }
        self.build_trees(cx, number, branches.iter().map(|branch| branch.range));
        let mut differing = Vec::new();
        let mut hashes = 0;
        for theirs in branches {
            // A range has no tree if `build_trees` has skipped it.
            if let Some(nodes) = self.exchanges[&number].trees.differing_children(level, theirs) {
                hashes += theirs.hashes.len() as u64;
                if !nodes.is_empty() {
                    differing.push((theirs.range, nodes));
                }
            }
        }
        cx.stats.hashes += hashes;
        cx.out.record_trace_detail(TraceDetail::HashesCompared { with: self.exchanges[&number].peer, hashes });
        self.descend(cx, number, step + 1, level + 1, differing);
    }

    /// Compares the peer's key lists of the differing leaves with this node's, and starts to send the keys that differ.
    fn on_leaves(&mut self, cx: &mut Context, number: u32, step: u32, leaves: &[LeafKeys]) {
        if self.exchanges[&number].is_awaiting_step(step) {
            self.build_trees(cx, number, leaves.iter().map(|leaf| leaf.range));
            let trees = std::mem::take(&mut self.get_mut(number).expect("exchange must be open").trees);
            self.begin_transfer(cx, number, trees.into_differences(leaves));
        }
    }

    /// Handles a message of the exchange that `op` names. Duplicate and late messages are ignored, except that late
    /// keys are stored.
    pub(crate) fn on_message(&mut self, cx: &mut Context, from: NodeId, op: OpId, message: ExchangeMessage) {
        match (message, self.on_heard_from(cx, from, op)) {
            (ExchangeMessage::Roots(roots), None) => self.on_roots(cx, from, op, &roots),
            (ExchangeMessage::Keys { batch, items }, number) => self.on_keys(cx, (from, op, number), batch, items),
            (ExchangeMessage::Roots(_), Some(_)) | (_, None) => {}
            (ExchangeMessage::Children { step, level, branches }, Some(number)) => {
                self.on_children(cx, number, step, level, &branches);
            }
            (ExchangeMessage::Leaves { step, leaves }, Some(number)) => self.on_leaves(cx, number, step, &leaves),
            (ExchangeMessage::Taken { batch }, Some(number)) => self.on_taken(cx, number, batch),
            (ExchangeMessage::Want(keys), Some(number)) => self.on_want(cx, number, keys),
            (ExchangeMessage::Done, Some(number)) => {
                self.remove(cx, number, true);
            }
        }
    }

    /// Builds the Merkle trees of `ranges` that an exchange does not have yet. The initiator builds no tree until the
    /// peer's response shows which ranges differ.
    fn build_trees(&mut self, cx: &mut Context, number: u32, ranges: impl Iterator<Item = SegmentId>) {
        let ring = cx.placement().ring.clone();
        for range in ranges {
            let is_built = self.exchanges[&number].trees.0.contains_key(&range);
            // Since the roots were sent, the ring may have changed, or another exchange may have claimed the range.
            let is_free = self.exchanges[&number].is_repair || !self.is_comparing(range);
            if !is_built && is_free && ring.is_range_end(range) {
                self.add_tree(cx, &ring, number, range);
            }
        }
    }

    /// Takes a snapshot of the Merkle tree of a differing range, and claims the range for the exchange.
    fn add_tree(&mut self, cx: &mut Context, ring: &Ring, number: u32, range: SegmentId) {
        let exchange = self.get_mut(number).expect("exchange must be open");
        exchange.trees.0.insert(range, ranges::build_tree(cx, ring, range));
        exchange.ranges.insert(range);
    }
}
