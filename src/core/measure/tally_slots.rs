//! Where the recorder counts a session's operations.
//!
//! If regions are measured, an operation counts once, for its group in its region. The tallies of groups and of regions
//! are sums of those, so regions cost nearly nothing while the run goes on. Groups times regions times windows would
//! take too much memory, so beyond a limit an operation counts twice: for its group, and for its region.

use super::tally::Tally;
use crate::cluster::config::{ClientLocation, RunConfig};
use crate::kernel::ids::{GroupId, SessionId};
use std::num::NonZeroU32;

/// The most tallies for a group in a region.
const PAIRED_MAX: usize = 256;

/// Where an operation counts.
#[derive(Clone, Copy, Debug)]
pub(super) struct TallySlot {
    pub index: u32,
    /// That of its region, if the first is that of its group.
    pub region_index: Option<NonZeroU32>,
}

/// The first slots are those of the groups, and the next those of the regions. One follows for each group and region
/// that has had an operation.
#[derive(Clone, Debug)]
pub(super) struct TallySlots {
    windows: usize,
    /// By group.
    places: Vec<ClientLocation>,
    /// With one more for clients in no region.
    regions: usize,
    /// By group, then by region; 0 before the first operation.
    numbers: Vec<usize>,
}

impl TallySlots {
    pub fn new(config: &RunConfig) -> TallySlots {
        let groups = config.groups.len() + config.scripted.len();
        let regions = config.region_names.len() + 1;
        let places = (0..groups).map(|group| config.client_location(group)).collect();
        TallySlots { windows: config.windows.len().max(1), places, regions, numbers: vec![0; groups * regions] }
    }

    /// `tallies` are by slot, then by window, and grow for a new slot.
    #[inline(never)]
    pub fn get_or_insert(&mut self, group: GroupId, session: SessionId, tallies: &mut Vec<Tally>) -> TallySlot {
        let region = self.places[group.index()].region_of(session).map_or(self.regions - 1, |region| region as usize);
        let pair = group.index() * self.regions + region;
        if self.numbers[pair] == 0 {
            let whole = self.add_regions(tallies);
            if tallies.len() + self.windows > whole + PAIRED_MAX {
                return TallySlot {
                    index: group.0.into(),
                    region_index: NonZeroU32::new((self.places.len() + region) as u32),
                };
            }
            self.numbers[pair] = tallies.len() / self.windows;
            extend(tallies, tallies.len() + self.windows);
        }
        TallySlot { index: self.numbers[pair] as u32, region_index: None }
    }

    /// Returns the number of tallies of whole groups and regions.
    fn add_regions(&self, tallies: &mut Vec<Tally>) -> usize {
        let whole = (self.places.len() + self.regions) * self.windows;
        extend(tallies, whole);
        whole
    }

    /// Leaves a slot for each group, and then one for each region.
    pub fn aggregate(&self, tallies: &mut Vec<Tally>) {
        let whole = self.add_regions(tallies);
        let (sums, parts) = tallies.split_at_mut(whole);
        for (pair, number) in self.numbers.iter().enumerate().filter(|(_, number)| **number > 0) {
            let group = pair / self.regions;
            let region = self.places.len() + pair % self.regions;
            for (window, part) in parts[number * self.windows - whole..][..self.windows].iter_mut().enumerate() {
                sums[group * self.windows + window].add(part);
                // The region's tally is mostly empty, and then quick to add.
                let of_region = &mut sums[region * self.windows + window];
                std::mem::swap(of_region, part);
                of_region.add(part);
            }
        }
        tallies.truncate(whole);
    }
}

#[cold]
fn extend(tallies: &mut Vec<Tally>, count: usize) {
    tallies.resize_with(tallies.len().max(count), Tally::default);
}
