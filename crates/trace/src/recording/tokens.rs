//! Records token ownership over the course of a run, and the ring positions of keys. An equal-sized partition counts as
//! a token at its end.

use std::collections::BTreeSet;

use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::{NodeId, SegmentId, SimTime};
use dynamo_sim_core::ring::{Boundary, Config, Layout, Ring, RingKind};

#[derive(Debug)]
pub struct TokenHistory {
    /// The layout of the ring. Each segment ends at a token, which has the segment's number.
    layout: Layout,
    /// The equal-sized partitions, if the ring combines them with random tokens (strategy 2 in the Dynamo paper). Their
    /// boundaries then differ from the tokens.
    partitions: Option<Layout>,
    owners: Vec<Option<NodeId>>,
    pub changes: Vec<TokenChange>,
    /// The ring position of each key.
    pub key_positions: Vec<u128>,
}

#[derive(Clone, Copy, Debug)]
pub struct TokenChange {
    pub at: SimTime,
    pub token: SegmentId,
    /// The token's new owner, or `None` if no member owns it. While the owner of any token cannot be derived from the
    /// preference lists, this is `None` for all tokens.
    pub owner: Option<NodeId>,
}

impl TokenHistory {
    /// Returns `None` for modulo placement and custom placement, whose lists do not follow from tokens.
    pub fn new(config: &RunConfig) -> Option<TokenHistory> {
        let (layout, partitions) = match config.ring.kind {
            RingKind::Modulo => return None,
            _ if config.placement.is_some() => return None,
            // This layout's segments are partitions, not tokens. A ring of plain random tokens (strategy 1 in the
            // Dynamo paper) has the same tokens, so take them from there.
            RingKind::RandomTokensOverPartitions { per_node, .. } => {
                let kind = RingKind::RandomTokens { per_node };
                let boundary = Boundary::AtOrAfter;
                let layout = Layout::new(Config { kind, boundary, ..config.ring.clone() });
                (layout.with_copies_per_region(&config.node.per_region), Some(config.layout()))
            }
            _ => (config.layout(), None),
        };
        let owners = vec![None; layout.segments() as usize];
        Some(TokenHistory { layout, partitions, owners, changes: Vec::new(), key_positions: Vec::new() })
    }

    /// Returns the token positions of all nodes, including non-members.
    pub fn positions(&self) -> impl Iterator<Item = u128> {
        (0..self.layout.segments()).map(|token| self.layout.segment_bounds(SegmentId(token)).end)
    }

    /// Returns the token at which the ring walk starts for a key at `position`.
    pub fn first_token(&self, position: u128) -> SegmentId {
        let end = |partitions: &Layout| partitions.segment_bounds(partitions.segment_of(position)).end;
        self.layout.segment_of(self.partitions.as_ref().map_or(position, end))
    }

    /// Records the ownership changes that a new ring introduces.
    pub(super) fn record_ring(&mut self, at: SimTime, ring: &Ring) {
        let owners = self.token_owners(ring).unwrap_or_else(|| vec![None; self.owners.len()]);
        let changed = (0..).map(SegmentId).zip(&owners).filter(|(token, owner)| self.owners[token.index()] != **owner);
        self.changes.extend(changed.map(|(token, &owner)| TokenChange { at, token, owner }));
        self.owners = owners;
    }

    fn token_owners(&self, ring: &Ring) -> Option<Vec<Option<NodeId>>> {
        let Some(partitions) = &self.partitions else { return primary_owners(ring) };
        // A replacement node takes over another node's tokens, so a ring rebuilt from the members' own tokens may
        // differ.
        let rebuilt = self.layout.initial_ring(ring.members());
        let agrees = |segment| ring.list(segment) == rebuilt.list(self.first_token(partitions.middle_of(segment)));
        if (0..ring.segments()).map(SegmentId).all(agrees) { primary_owners(&rebuilt) } else { None }
    }
}

/// Returns the owner of each token, which is the first node in the preference list of the token's range. Returns `None`
/// if an owner is first in no list, as happens when the owner's region keeps no replicas.
fn primary_owners(ring: &Ring) -> Option<Vec<Option<NodeId>>> {
    let mut owners = vec![None; ring.segments() as usize];
    for &end in ring.range_ends() {
        owners[end.index()] = Some(ring.primary(end));
    }
    if owners.iter().flatten().collect::<BTreeSet<_>>().len() != ring.holders().len() {
        return None;
    }
    Some(owners)
}
