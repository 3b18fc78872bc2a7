//! A repair, as `nodetool repair` makes it: all owners of a node's ranges come to agree.
//!
//! The node compares its ranges with each other owner, one at a time, and then has all that any of them had. A second
//! pass brings that to the earlier ones. A node makes one repair at a time.

use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

use crate::kernel::ids::{NodeId, SegmentId};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::outputs::Wake;
use crate::protocol::config::Commands;
use crate::protocol::note::Note;

use super::{Exchanges, ranges};

/// What a node is told to repair.
#[derive(Clone, Debug)]
pub struct Order {
    /// Its name in the script. A periodic round has none, and covers only the ranges that the node is first for.
    pub number: Option<u32>,
    /// Only these peers.
    pub with: Option<Rc<[NodeId]>>,
}

#[derive(Debug)]
struct Repair {
    number: Option<u32>,
    /// The peers of the exchanges to come.
    peers: VecDeque<NodeId>,
    /// Suspects, and peers whose exchange has timed out.
    missed: Vec<NodeId>,
}

#[derive(Debug, Default)]
pub(super) struct Repairs {
    waiting: VecDeque<Order>,
    current: Option<Repair>,
}

impl Repairs {
    /// An exchange of the repair has ended. The next one begins in a step of its own.
    pub fn on_exchange_over(&mut self, cx: &mut Context, peer: NodeId, is_complete: bool) {
        if let Some(repair) = self.current.as_mut().filter(|_| !is_complete) {
            repair.peers.retain(|&other| other != peer);
            repair.missed.push(peer);
        }
        cx.out.wake(Span::ZERO, Wake::Repair);
    }
}

/// The ranges that a repair covers.
fn ranges_of(cx: &mut Context, is_round: bool) -> Vec<SegmentId> {
    let placement = cx.placement();
    let mut owned = ranges::owned(cx, &placement)[cx.id.index()].clone();
    owned.retain(|&range| !is_round || placement.ring.list(range)[0] == cx.id);
    owned
}

fn plan(cx: &mut Context, Order { number, with }: Order) -> Repair {
    let ring = cx.placement().ring.clone();
    let ranges = ranges_of(cx, number.is_none());
    let owners = ranges.iter().flat_map(|&range| ring.replicas_of(range, ring.replicas())).copied();
    let is_peer = |node: &NodeId| *node != cx.id && with.as_ref().is_none_or(|with| with.contains(node));
    let owners: BTreeSet<NodeId> = owners.filter(is_peer).collect();
    let (mut peers, missed): (Vec<NodeId>, Vec<NodeId>) = owners.into_iter().partition(|&node| cx.trusts(node));
    if cx.commons.config.membership.commands == Commands::Checked && !missed.is_empty() {
        peers.clear();
    }
    // The last peer of the first pass has got everything.
    let again = &peers[..peers.len().saturating_sub(1)];
    Repair { number, peers: peers.iter().chain(again).copied().collect(), missed }
}

impl Exchanges {
    /// Takes an order. A round that finds a repair under way is left out.
    pub fn order(&mut self, cx: &mut Context, order: Order) {
        let is_idle = self.repairs.current.is_none();
        if is_idle || order.number.is_some() {
            self.repairs.waiting.push_back(order);
        }
        if is_idle {
            self.go_on_repairing(cx);
        }
    }

    /// Begins the next exchange of a repair, or ends it.
    pub fn go_on_repairing(&mut self, cx: &mut Context) {
        loop {
            let Some(repair) = &mut self.repairs.current else {
                let Some(order) = self.repairs.waiting.pop_front() else { return };
                self.repairs.current = Some(plan(cx, order));
                continue;
            };
            let Some(peer) = repair.peers.pop_front() else {
                let missed = std::mem::take(&mut repair.missed);
                repair
                    .number
                    .into_iter()
                    .for_each(|order| cx.out.notify(Note::RepairOver { order, missed: missed.clone() }));
                self.repairs.current = None;
                continue;
            };
            if !cx.trusts(peer) {
                repair.peers.retain(|&other| other != peer);
                repair.missed.push(peer);
                continue;
            }
            let ranges = ranges_of(cx, repair.number.is_none());
            if self.compare(cx, peer, ranges, true) {
                return;
            }
        }
    }
}
