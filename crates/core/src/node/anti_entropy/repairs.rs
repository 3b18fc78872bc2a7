//! A full repair, like that of `nodetool repair`, which synchronises all replicas of a node's ranges.
//!
//! The node runs an exchange with each other replica, one at a time, and then holds every version that any replica had.
//! A second pass brings those versions to the earlier peers. A node runs one repair at a time.

use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

use crate::kernel::ids::{NodeId, SegmentId};
use crate::kernel::time::Span;
use crate::node::Context;
use crate::node::outputs::BackgroundTimer;
use crate::protocol::node_event::NodeEvent;

use super::{Exchanges, ownership};

/// A request that a node repair its ranges.
#[derive(Clone, Debug)]
pub struct RepairRequest {
    /// The number that identifies the repair in the scenario's script. `None` for a periodic round, which covers only
    /// the node's primary ranges.
    pub script_id: Option<u32>,
    /// Restricts the repair to these peers. `None` includes all replicas.
    pub peer_filter: Option<Rc<[NodeId]>>,
}

#[derive(Debug)]
struct Repair {
    script_id: Option<u32>,
    /// The peers of the remaining exchanges, in order.
    peers: VecDeque<NodeId>,
    /// The peers that were not repaired, because they were suspected or their exchange timed out.
    missed: Vec<NodeId>,
}

/// A node's running repair, and the requests queued behind it.
#[derive(Debug, Default)]
pub(super) struct RepairQueue {
    waiting: VecDeque<RepairRequest>,
    current: Option<Repair>,
}

impl RepairQueue {
    /// Handles the end of one exchange of the repair. If the exchange is incomplete, the repair gives up on that peer.
    /// A timer without delay begins the next exchange in a separate event.
    pub(super) fn on_exchange_finished(&mut self, cx: &mut Context, peer: NodeId, is_complete: bool) {
        let repair = self.current.as_mut().expect("a repair outlasts its exchanges");
        if !is_complete {
            repair.peers.retain(|&other| other != peer);
            repair.missed.push(peer);
        }
        cx.out.set_background_timer(Span::ZERO, BackgroundTimer::Repair);
    }
}

/// The ranges that a repair covers: this node's primary ranges for a periodic round, and otherwise all ranges that it
/// replicates.
fn ranges_to_repair(cx: &mut Context, is_periodic: bool) -> Vec<SegmentId> {
    let placement = cx.placement();
    let mut owned = ownership::owned_ranges(cx, &placement)[cx.id.index()].clone();
    owned.retain(|&range| !is_periodic || placement.ring.list(range)[0] == cx.id);
    owned
}

/// Lists the peers of both passes of a repair. Under Cassandra's rules nothing is repaired if a replica is suspected.
fn plan_repair(cx: &mut Context, RepairRequest { script_id, peer_filter }: RepairRequest) -> Repair {
    let ring = cx.placement().ring.clone();
    let ranges = ranges_to_repair(cx, script_id.is_none());
    let owners = ranges.iter().flat_map(|&range| ring.replicas_of(range, ring.replicas())).copied();
    let is_peer = |node: &NodeId| *node != cx.id && peer_filter.as_ref().is_none_or(|allowed| allowed.contains(node));
    let owners: BTreeSet<NodeId> = owners.filter(is_peer).collect();
    let (mut peers, missed): (Vec<NodeId>, Vec<NodeId>) = owners.into_iter().partition(|&node| cx.trusts(node));
    if cx.shared.config.membership.commands.safeguards().repair_needs_all_replicas.rule && !missed.is_empty() {
        peers.clear();
    }
    // The last peer of the first pass has received every version, so the second pass omits that peer.
    let second_pass = &peers[..peers.len().saturating_sub(1)];
    Repair { script_id, peers: peers.iter().chain(second_pass).copied().collect(), missed }
}

impl Exchanges {
    /// Starts a repair, or queues it behind the running repair. A periodic round is skipped instead of queued.
    pub(crate) fn request_repair(&mut self, cx: &mut Context, request: RepairRequest) {
        let is_idle = self.repairs.current.is_none();
        if is_idle || request.script_id.is_some() {
            self.repairs.waiting.push_back(request);
        }
        if is_idle {
            self.continue_repair(cx);
        }
    }

    /// Begins the next exchange of the running repair. If none is left, finishes the repair and starts the next queued
    /// repair.
    pub(crate) fn continue_repair(&mut self, cx: &mut Context) {
        loop {
            let Some(repair) = &mut self.repairs.current else {
                let Some(request) = self.repairs.waiting.pop_front() else { return };
                self.repairs.current = Some(plan_repair(cx, request));
                continue;
            };
            let Some(peer) = repair.peers.pop_front() else {
                let missed = std::mem::take(&mut repair.missed);
                if let Some(script_id) = repair.script_id {
                    cx.out.notify(NodeEvent::RepairOver { order: script_id, missed });
                }
                self.repairs.current = None;
                continue;
            };
            if !cx.trusts(peer) {
                repair.peers.retain(|&other| other != peer);
                repair.missed.push(peer);
                continue;
            }
            let ranges = ranges_to_repair(cx, repair.script_id.is_none());
            if self.compare(cx, peer, ranges, true) {
                return;
            }
        }
    }
}
