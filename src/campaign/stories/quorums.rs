//! The sets of replicas that can answer an operation, of which only one is kept among those that swap equal nodes.

use super::cases::Participant;
use crate::check::probe::NodeMask;

pub(super) struct Quorums<'a> {
    pub participants: &'a [Participant],
    /// Nodes with equal rows can be swapped.
    pub rows: &'a [u64],
    /// Whether the consistency level counts the answers of each region apart.
    pub is_regional: bool,
}

pub(super) const fn has(places: NodeMask, place: usize) -> bool {
    places >> place & 1 == 1
}

pub(super) fn members(mut places: NodeMask) -> Vec<usize> {
    let mut all = Vec::new();
    while places != 0 {
        all.push(places.trailing_zeros() as usize);
        places &= places - 1;
    }
    all
}

pub(super) fn set_of(places: &[usize]) -> NodeMask {
    places.iter().fold(0, |all, place| all | 1 << place)
}

impl Quorums<'_> {
    /// The sets among `candidates` that give as many answers as the candidates in `like` have.
    pub fn like(&self, like: &[usize], candidates: NodeMask) -> Vec<NodeMask> {
        let last_region = self.participants.iter().map(|participant| self.region(participant)).max();
        let mut needs = vec![0; last_region.unwrap_or(0) + 1];
        for place in like.iter().filter(|place| has(candidates, **place)) {
            needs[self.region(&self.participants[*place])] += 1;
        }
        let mut found = Vec::new();
        self.extend((0, 0), &members(candidates), &mut needs, &mut found);
        found
    }

    const fn region(&self, participant: &Participant) -> usize {
        if self.is_regional { participant.region as usize } else { 0 }
    }

    fn extend(
        &self,
        (taken, skipped): (NodeMask, NodeMask),
        rest: &[usize],
        needs: &mut [usize],
        found: &mut Vec<NodeMask>,
    ) {
        if needs.iter().all(|need| *need == 0) {
            return found.push(taken);
        }
        let Some((&next, rest)) = rest.split_first() else { return };
        let participant = &self.participants[next];
        let is_alike = |other: &usize| self.rows[*other] == self.rows[next];
        let region = self.region(participant);
        let need = needs[self.region(participant)];
        if need > 0 && !members(skipped).iter().any(is_alike) {
            needs[region] = need.saturating_sub(participant.copies.max(1));
            self.extend((taken | 1 << next, skipped), rest, needs, found);
            needs[region] = need;
        }
        self.extend((taken, skipped | 1 << next), rest, needs, found);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn there_is_one_set_for_each_way_to_take_unequal_nodes() {
        let node = |region| Participant { copies: 1, class: 0, region, faults: Default::default() };
        let participants = [0, 0, 0, 1, 1].map(node);
        let count = |rows: [u64; 5], is_regional| {
            Quorums { participants: &participants, rows: &rows, is_regional }.like(&[0, 1], 0b11111).len()
        };
        // Two of five, two of the first region's three, and 2 + 0, 1 + 1 or 0 + 2 of two kinds.
        assert_eq!(
            [count([1, 2, 3, 4, 5], false), count([1, 2, 3, 4, 5], true), count([1, 1, 1, 2, 2], false)],
            [10, 3, 3]
        );
    }
}
