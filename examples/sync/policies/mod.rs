//! Registers the policies, and defines the two short ones.

pub(crate) mod iblt;

use std::collections::BTreeSet;

use dynamo_sim::{Entry, NodeId, PeerSelection, Policies, PolicyContext, Reconciliation, Round, Turn};

pub(crate) fn policies() -> Policies {
    Policies::new("sync", concat!(include_str!("mod.rs"), include_str!("iblt.rs")))
        .reconciliation("iblt", |parameters| iblt::RatelessIblt::new(parameters.number("growth", 2.0)))
        .reconciliation("key_list", |_| KeyList::default())
        .peer_selection("doubling", |_| Doubling)
}

/// Sends all entries in one message.
#[derive(Default)]
pub(crate) struct KeyList {
    entries: BTreeSet<Entry>,
}

impl Reconciliation for KeyList {
    fn load(&mut self, _cx: &mut PolicyContext, entries: Vec<Entry>) {
        self.entries = BTreeSet::from_iter(entries);
    }

    fn start(&mut self, _cx: &mut PolicyContext) -> Vec<u8> {
        self.entries.iter().flat_map(|entry| entry.to_bytes()).collect()
    }

    fn receive(&mut self, _cx: &mut PolicyContext, message: &[u8]) -> Turn {
        let theirs: BTreeSet<Entry> = message.as_chunks().0.iter().copied().map(Entry::from_bytes).collect();
        let mut turn = Turn::default();
        turn.send = self.entries.difference(&theirs).map(|entry| entry.key).collect();
        turn.request = theirs.difference(&self.entries).map(|entry| entry.key).collect();
        turn
    }
}

/// In round k, contacts the node 2^k places ahead. If all S nodes push at the same time, a change reaches them in
/// ⌈log₂ S⌉ rounds, whatever the first k.
struct Doubling;

impl PeerSelection for Doubling {
    fn peers(&mut self, _cx: &mut PolicyContext, round: &Round<'_>) -> Vec<NodeId> {
        let others = round.candidates;
        let cycle = others.len().ilog2() + 1;
        let distance = 1 << (round.number % u64::from(cycle));
        let next = others.partition_point(|peer| peer.node < round.own.node);
        vec![others[(next + distance - 1) % others.len()].node]
    }
}
