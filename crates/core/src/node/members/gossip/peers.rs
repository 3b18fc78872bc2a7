//! Which nodes gossip, and how they choose their peers. Seeds are always eligible, so two rings that know nothing of
//! each other meet at a seed (Dynamo §4.8.2).

use smallvec::SmallVec;

use crate::kernel::ids::NodeId;
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::rng::{Purpose, Stream};
use crate::node::Context;
use crate::protocol::config::FAREWELL_PERIODS;
use crate::ring::MemberStatus;

use super::Gossip;

/// The number of random draws that try to hit an eligible peer before all eligible peers are listed instead.
const DRAWS_MAX: u32 = 64;

impl Gossip {
    /// Returns the peers of a round: those that a policy chooses, or else up to `count` random ones.
    #[inline]
    pub(super) fn choose_peers(&mut self, cx: &mut Context, count: u32) -> SmallVec<NodeId, 4> {
        if let Some(policy) = cx.shared.config.gossip_peers.clone() {
            let nodes = (0..cx.shared.layout.config().nodes.len() as u32).map(NodeId);
            let candidates: Vec<NodeId> = nodes.filter(|&node| is_peer(cx, node)).collect();
            let period = cx.shared.config.membership.gossip_every;
            return self.peer_selector.choose(cx, &policy, Purpose::GossipPeers, period, &candidates).into();
        }
        let mut chosen = SmallVec::new();
        for _ in 0..count {
            let Some(peer) = self.choose_peer(cx, &chosen) else { break };
            chosen.push(peer);
        }
        chosen
    }

    /// Draws a gossip peer uniformly from the eligible nodes that are not in `excluded`. Returns `None` if there is no
    /// such node.
    fn choose_peer(&mut self, cx: &mut Context, excluded: &[NodeId]) -> Option<NodeId> {
        let nodes = cx.shared.layout.config().nodes.len() as u32;
        let new_stream = || Box::new(Stream::new(cx.shared.config.seed, Purpose::Gossip, u64::from(cx.id.0)));
        let stream = self.peers.get_or_insert_with(new_stream);
        let is_eligible = |node: &NodeId| is_peer(cx, *node) && !excluded.contains(node);
        if mutant::is(Mutant::GOSSIPS_IN_HASH_ORDER)
            && let Some(peer) = mutant::in_no_order((0..nodes).map(NodeId)).find(is_eligible)
        {
            return Some(peer);
        }
        for _ in 0..DRAWS_MAX {
            let node = NodeId(stream.below(u64::from(nodes)) as u32);
            if is_eligible(&node) {
                return Some(node);
            }
        }

        // All draws have missed, so few of the run's nodes are eligible, and listing them is worth the cost.
        let peers: Vec<NodeId> = (0..nodes).map(NodeId).filter(is_eligible).collect();
        if peers.is_empty() {
            return None;
        }
        Some(peers[stream.below(peers.len() as u64) as usize])
    }
}

/// Returns whether `node` may be chosen as a gossip peer: it is another member, a seed, or a node that has recently
/// left.
fn is_peer(cx: &Context, node: NodeId) -> bool {
    node != cx.id && (is_member_or_leaver(cx, node) || cx.shared.config.membership.seeds.contains(&node))
}

/// Returns whether `node` left so long ago that it is no longer chosen as a peer.
pub(super) fn is_past_farewell(cx: &Context, node: NodeId) -> bool {
    !is_peer(cx, node) && is_known(cx, node)
}

/// Returns whether this node runs gossip rounds. Members do. A node that has left continues for a grace period, and
/// until its leave is complete and it has handed over all its data.
pub(super) fn is_participant(cx: &mut Context) -> bool {
    is_member_or_leaver(cx, cx.id)
        || is_known(cx, cx.id) && (!cx.disk.table.is_empty() || cx.placement().ring.is_member(cx.id))
}

fn is_known(cx: &Context, node: NodeId) -> bool {
    cx.shared.changes.member_status(&cx.disk.view, node) != MemberStatus::Unknown
}

/// Returns whether `node` is a member in this node's view, or left less than [`FAREWELL_PERIODS`] gossip periods ago.
fn is_member_or_leaver(cx: &Context, node: NodeId) -> bool {
    match cx.shared.changes.member_status(&cx.disk.view, node) {
        MemberStatus::Member => true,
        MemberStatus::Left(left_at) | MemberStatus::Replaced(left_at) => {
            let period = cx.shared.config.membership.gossip_every;
            period.is_some_and(|period| cx.now.since(left_at).0 / FAREWELL_PERIODS < period.0)
        }
        MemberStatus::Unknown => false,
    }
}
