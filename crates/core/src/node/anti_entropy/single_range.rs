//! Riak's schedule of anti-entropy, in which a round compares a single range with a single peer.

use crate::node::Context;

use super::{Exchanges, ownership, rounds};

impl Exchanges {
    /// Compares one range with one other replica, going through all such pairs round robin. As in
    /// `riak_kv_entropy_manager`, a pair takes up a round at both replicas, but only the replica that is earlier in the
    /// preference list begins the exchange.
    pub(super) fn compare_next_range(&mut self, cx: &mut Context) {
        if cx.shared.keys.is_empty() {
            return;
        }
        let placement = cx.placement();
        let this_node = cx.id;
        let ring = &placement.ring;
        let owned = ownership::owned_ranges(cx, &placement);
        let mut pairs = owned[this_node.index()].iter().flat_map(|&range| {
            let owners = ring.replicas_of(range, ring.replicas());
            let others = owners.iter().enumerate().filter(move |(_, peer)| **peer != this_node);
            others.map(move |(position, &peer)| owners[..position].contains(&this_node).then_some((range, peer)))
        });
        let pair_index = self.rounds as usize % pairs.clone().count().max(1);
        self.rounds += 1;
        let Some((range, peer)) = pairs.nth(pair_index).flatten() else { return };
        if cx.trusts(peer) && !self.has_begun_with(peer) && !self.is_comparing(range) {
            self.compare(cx, peer, vec![range], false);
        } else {
            rounds::count_skipped_round(cx);
        }
    }
}
