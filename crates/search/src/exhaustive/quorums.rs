//! Enumerates the sets of replicas that can answer an operation, keeping only one of each group of symmetric sets.

use dynamo_sim_core::check::NodeMask;

use super::cases::Participant;

pub(super) struct Quorums<'a> {
    pub participants: &'a [Participant],
    /// Nodes with equal hashes are interchangeable.
    pub node_hashes: &'a [u64],
    /// Whether the consistency level counts responses per region.
    pub is_regional: bool,
}

pub(super) const fn mask_contains(mask: NodeMask, index: usize) -> bool {
    mask >> index & 1 == 1
}

pub(super) fn mask_indices(mut mask: NodeMask) -> Vec<usize> {
    let mut indices = Vec::new();
    while mask != 0 {
        indices.push(mask.trailing_zeros() as usize);
        mask &= mask - 1;
    }
    indices
}

pub(super) fn mask_from_indices(indices: &[usize]) -> NodeMask {
    indices.iter().fold(0, |mask, index| mask | 1 << index)
}

impl Quorums<'_> {
    /// Returns the subsets of `candidates` that give as many responses as the candidates in `reference` do.
    pub(super) fn equivalent_sets(&self, reference: &[usize], candidates: NodeMask) -> Vec<NodeMask> {
        let last_region = self.participants.iter().map(|participant| self.region(participant)).max();
        let mut remaining = vec![0; last_region.unwrap_or(0) + 1];
        for index in reference.iter().filter(|index| mask_contains(candidates, **index)) {
            remaining[self.region(&self.participants[*index])] += 1;
        }
        let mut found = Vec::new();
        self.collect_sets((0, 0), &mask_indices(candidates), &mut remaining, &mut found);
        found
    }

    const fn region(&self, participant: &Participant) -> usize {
        if self.is_regional { participant.region as usize } else { 0 }
    }

    fn collect_sets(
        &self,
        (taken, skipped): (NodeMask, NodeMask),
        rest: &[usize],
        remaining: &mut [usize],
        found: &mut Vec<NodeMask>,
    ) {
        if remaining.iter().all(|needed| *needed == 0) {
            return found.push(taken);
        }
        let Some((&next, rest)) = rest.split_first() else { return };
        let participant = &self.participants[next];
        let is_symmetric = |other: &usize| self.node_hashes[*other] == self.node_hashes[next];
        let region = self.region(participant);
        let needed = remaining[self.region(participant)];
        if needed > 0 && !mask_indices(skipped).iter().any(is_symmetric) {
            remaining[region] = needed.saturating_sub(participant.replica_count.max(1));
            self.collect_sets((taken | 1 << next, skipped), rest, remaining, found);
            remaining[region] = needed;
        }
        self.collect_sets((taken, skipped | 1 << next), rest, remaining, found);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn symmetric_sets_are_enumerated_once() {
        let node = |region| Participant { replica_count: 1, class: 0, region, faults: Default::default() };
        let participants = [0, 0, 0, 1, 1].map(node);
        let count = |node_hashes: [u64; 5], is_regional| {
            Quorums { participants: &participants, node_hashes: &node_hashes, is_regional }
                .equivalent_sets(&[0, 1], 0b11111)
                .len()
        };
        // Any two of five distinct nodes: 10 sets. Two of the three nodes in region 0: 3 sets. With two classes of
        // interchangeable nodes, only the split between them matters (2 + 0, 1 + 1, 0 + 2): 3 sets.
        assert_eq!(
            [count([1, 2, 3, 4, 5], false), count([1, 2, 3, 4, 5], true), count([1, 1, 1, 2, 2], false)],
            [10, 3, 3]
        );
    }
}
