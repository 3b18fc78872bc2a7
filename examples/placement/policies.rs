//! Two placement policies.

use dynamo_sim::{NodeId, PlacementRequest, Policies, PolicyContext, ReplicaPlacement};

/// Copysets (Cidon et al., USENIX ATC 2013): cuts random permutations of the nodes into groups of N. Few distinct
/// groups make it unlikely that simultaneous failures hit a whole one.
struct Copysets {
    permutations: u32,
}

impl ReplicaPlacement for Copysets {
    fn place(&mut self, cx: &mut PolicyContext, request: &PlacementRequest<'_>) -> Vec<Vec<NodeId>> {
        let mut nodes: Vec<NodeId> = request.members.iter().map(|member| member.node).collect();
        let mut sets = Vec::new();
        for _ in 0..self.permutations {
            cx.shuffle(&mut nodes);
            sets.extend(nodes.chunks_exact(request.n).map(<[NodeId]>::to_vec));
        }
        sets.into_iter().cycle().take(request.partitions).collect()
    }
}

/// Rendezvous hashing (Thaler and Ravishankar, 1998): each partition ranks the nodes by a hash of itself and the node.
/// A join changes no other node's rank, so data moves only to the new node.
struct Rendezvous;

impl ReplicaPlacement for Rendezvous {
    fn place(&mut self, cx: &mut PolicyContext, request: &PlacementRequest<'_>) -> Vec<Vec<NodeId>> {
        // Every call gets the same random numbers, so the salt stays the same when nodes join.
        let salt = cx.unit().to_bits();
        let ranking = |partition: u64| {
            let mut nodes: Vec<NodeId> = request.members.iter().map(|member| member.node).collect();
            nodes.sort_by_cached_key(|node| mix(mix(salt ^ partition) ^ node.index() as u64));
            nodes
        };
        (0..request.partitions as u64).map(ranking).collect()
    }
}

/// The finaliser of SplitMix64.
fn mix(mut bits: u64) -> u64 {
    bits = (bits ^ bits >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ bits >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ bits >> 31
}

/// Registers both policies.
pub(crate) fn policies() -> Policies {
    Policies::new("placement", include_str!("policies.rs"))
        .placement("copysets", |parameters| Copysets { permutations: parameters.count("permutations", 1) })
        .placement("rendezvous", |_| Rendezvous)
}
