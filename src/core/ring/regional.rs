//! A number of copies for each region, by the rule of Cassandra's `NetworkTopologyStrategy`.
//!
//! Each region fills its own places in clockwise order. A node of a rack not yet used is taken. A node of a used rack is
//! taken while the region has repeats left: its copies less its racks. So repeats go to the first nodes that are met.

use crate::kernel::mutant::{self, Mutant};

use super::layout::{NodeSpec, Spread};

/// The places that a region still has to fill in one list.
#[derive(Clone, Copy, Default)]
struct Vacancies {
    places: u32,
    repeats: u32,
}

/// The choice of the owners of one list after another.
pub(super) struct RegionalPicks {
    /// By region, at the start of a list.
    fresh: Vec<Vacancies>,
    left: Vec<Vacancies>,
    racks_used: Vec<u32>,
}

impl RegionalPicks {
    /// For so many copies by region, on a circle with these nodes.
    pub fn new(copies: &[u32], present: &[&NodeSpec], spread: Spread) -> RegionalPicks {
        let vacancies = |(&copies, region): (&u32, u32)| {
            let mut racks: Vec<u32> = present.iter().filter(|n| n.region == region).map(|node| node.rack).collect();
            let places = copies.min(racks.len() as u32);
            racks.sort_unstable();
            racks.dedup();
            let repeats = if spread.minds_racks() { copies.saturating_sub(racks.len() as u32) } else { copies };
            Vacancies { places, repeats }
        };
        let fresh: Vec<Vacancies> = copies.iter().zip(0..).map(vacancies).collect();
        RegionalPicks { left: fresh.clone(), fresh, racks_used: Vec::new() }
    }

    /// The owners of each list.
    pub fn owners(&self) -> usize {
        self.fresh.iter().map(|region| region.places as usize).sum()
    }

    /// Another list begins.
    pub fn begin(&mut self) {
        self.left.clone_from(&self.fresh);
        self.racks_used.clear();
    }

    /// Whether the next distinct node of the walk becomes an owner.
    pub fn takes(&mut self, node: NodeSpec) -> bool {
        let Some(region) = self.left.get_mut(node.region as usize).filter(|region| region.places > 0) else {
            return false;
        };
        if !self.racks_used.contains(&node.rack) {
            self.racks_used.push(node.rack);
        } else if region.repeats > 0 {
            region.repeats -= u32::from(!mutant::is(Mutant::M59));
        } else {
            return false;
        }
        region.places -= 1;
        true
    }
}
