//! Maps each session to the tallies in which the recorder counts its operations.
//!
//! When regions are measured, an operation counts once, in a slot for its (group, region) pair. Group and region
//! tallies are summed afterwards, so regions cost almost nothing during the run. To bound memory (groups × regions ×
//! windows), pair tallies are limited. An operation whose pair gets no slot counts twice: for its group and its region.

use super::tally::Tally;
use crate::cluster::config::{ClientLocation, RunConfig};
use crate::kernel::ids::{GroupId, SessionId};
use std::num::NonZeroU32;

/// The maximum number of tallies for (group, region) pairs.
const MAX_PAIR_TALLIES: usize = 256;

/// The tallies in which an operation counts.
#[derive(Clone, Copy, Debug)]
pub(super) struct TallySlot {
    pub index: u32,
    /// The region's slot, if `index` is a group's slot.
    pub region_index: Option<NonZeroU32>,
}

/// The slot layout: groups, then regions, then each (group, region) pair that has had an operation.
#[derive(Clone, Debug)]
pub(super) struct TallySlots {
    windows: usize,
    /// Indexed by group.
    client_locations: Vec<ClientLocation>,
    /// Includes one for clients without a region.
    region_count: usize,
    /// Indexed by group, then by region; 0 until the first operation.
    pair_slots: Vec<usize>,
}

impl TallySlots {
    pub(super) fn new(config: &RunConfig) -> TallySlots {
        let groups = config.groups.len() + config.scripted.len();
        let region_count = config.region_names.len() + 1;
        let client_locations = (0..groups).map(|group| config.client_location(group)).collect();
        TallySlots {
            windows: config.windows.len().max(1),
            client_locations,
            region_count,
            pair_slots: vec![0; groups * region_count],
        }
    }

    /// Returns the session's slot, growing `tallies` (indexed by slot, then window) if needed.
    #[inline(never)]
    pub(super) fn get_or_insert(&mut self, group: GroupId, session: SessionId, tallies: &mut Vec<Tally>) -> TallySlot {
        let region = self.client_locations[group.index()]
            .region_of(session)
            .map_or(self.region_count - 1, |region| region as usize);
        let pair = group.index() * self.region_count + region;
        if self.pair_slots[pair] == 0 {
            let base_len = self.allocate_base_slots(tallies);
            if tallies.len() + self.windows > base_len + MAX_PAIR_TALLIES {
                return TallySlot {
                    index: group.0.into(),
                    region_index: NonZeroU32::new((self.client_locations.len() + region) as u32),
                };
            }
            self.pair_slots[pair] = tallies.len() / self.windows;
            grow_to(tallies, tallies.len() + self.windows);
        }
        TallySlot { index: self.pair_slots[pair] as u32, region_index: None }
    }

    /// Ensures that group and region tallies exist, and returns their number.
    fn allocate_base_slots(&self, tallies: &mut Vec<Tally>) -> usize {
        let base_len = (self.client_locations.len() + self.region_count) * self.windows;
        grow_to(tallies, base_len);
        base_len
    }

    /// Sums pair slots into group and region slots, then discards the pair slots.
    pub(super) fn aggregate(&self, tallies: &mut Vec<Tally>) {
        let base_len = self.allocate_base_slots(tallies);
        let (sums, parts) = tallies.split_at_mut(base_len);
        for (pair, slot) in self.pair_slots.iter().enumerate().filter(|(_, slot)| **slot > 0) {
            let group = pair / self.region_count;
            let region = self.client_locations.len() + pair % self.region_count;
            for (window, part) in parts[slot * self.windows - base_len..][..self.windows].iter_mut().enumerate() {
                sums[group * self.windows + window].add(part);
                // The region's tally is usually empty, so swapping first makes the addition cheap.
                let region_tally = &mut sums[region * self.windows + window];
                std::mem::swap(region_tally, part);
                region_tally.add(part);
            }
        }
        tallies.truncate(base_len);
    }
}

#[cold]
fn grow_to(tallies: &mut Vec<Tally>, count: usize) {
    tallies.resize_with(tallies.len().max(count), Tally::default);
}
