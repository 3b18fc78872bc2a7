//! Counts covers by their form. A cover is a set of nodes, racks and regions whose failure takes down all owners of a
//! range.

use std::collections::{BTreeMap, BTreeSet};

use super::ranges::Ranges;

/// The maximum number of covers to enumerate. For a ring with more, the counts are extrapolated from a sample of the
/// ranges.
const LISTED_MAX: usize = 1 << 16;

/// The size of a failure domain.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Width {
    Node,
    Rack,
    Region,
}

/// A node, a rack or a region.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct FailingDomain {
    pub width: Width,
    /// The index of the part's region; 0 if no consistency level distinguishes regions.
    pub region: u32,
    /// The index of the part's first node, which identifies the part.
    pub name: usize,
}

/// The shape of a cover, without the identity of its parts. Covers with equal forms fail equally often.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Form {
    /// The width and region of each part, ascending.
    pub parts: Vec<(Width, u32)>,
    /// For each part, the number of owners in it. There may be several lists, since ranges with the same cover can
    /// differ in these numbers.
    pub owners: BTreeSet<Vec<u32>>,
}

pub struct Covers {
    /// How many distinct covers have each form.
    pub counts: BTreeMap<Form, f64>,
    /// Whether the counts are from a sample, and so may be too high.
    pub are_upper_bounds: bool,
}

/// Parts, each with the number of owners in it.
type Cover = Vec<(FailingDomain, u32)>;

impl Covers {
    /// Counts the covers of all ranges. `parts` lists, for each node, the failure domains that contain it and can fail,
    /// widest first. `None` if one range has too many covers.
    pub fn count(ranges: &Ranges, parts: &[Vec<FailingDomain>]) -> Option<Covers> {
        let step = (ranges.sets.len() * covers(&ranges.sets[0].owners, parts, 0)?.len()).div_ceil(LISTED_MAX).max(1);
        let mut distinct = BTreeMap::<Vec<FailingDomain>, BTreeSet<Vec<u32>>>::new();
        for set in ranges.sets.iter().step_by(step) {
            for mut cover in covers(&set.votes, parts, 0)? {
                crate::kernel::sort::ascending(&mut cover);
                let (parts, owners) = cover.into_iter().unzip();
                distinct.entry(parts).or_default().insert(owners);
            }
        }
        let mut counts = BTreeMap::new();
        let scale = ranges.sets.len() as f64 / ranges.sets.len().div_ceil(step) as f64;
        for (cover, owners) in distinct {
            let parts = cover.iter().map(|part| (part.width, part.region)).collect();
            *counts.entry(Form { parts, owners }).or_insert(0.0) += scale;
        }
        // Ranges share the covers with racks and regions, so a sample has already seen most of those.
        let all: BTreeSet<FailingDomain> = parts.iter().flatten().copied().collect();
        if step > 1 {
            for (form, count) in &mut counts {
                let choices = |same: &[(Width, u32)]| {
                    choose(all.iter().filter(|part| (part.width, part.region) == same[0]).count(), same.len())
                };
                *count = form.parts.chunk_by(|left, right| left == right).map(choices).product::<f64>().min(*count);
            }
        }
        Some(Covers { counts, are_upper_bounds: step > 1 && all.iter().any(|part| part.width != Width::Node) })
    }
}

/// Enumerates the covers of `owners` that use parts at nesting level `depth` or deeper. Parts are nested, so each owner
/// is in exactly one part of a cover.
fn covers(owners: &[usize], parts: &[Vec<FailingDomain>], depth: usize) -> Option<Vec<Cover>> {
    let mut groups = BTreeMap::<FailingDomain, Vec<usize>>::new();
    for &owner in owners {
        let Some(part) = parts[owner].get(depth) else { return Some(Vec::new()) };
        groups.entry(*part).or_default().push(owner);
    }
    let mut all = vec![Cover::new()];
    for (part, within) in groups {
        let mut found = covers(&within, parts, depth + 1)?;
        found.push(vec![(part, within.len() as u32)]);
        if all.len() * found.len() > LISTED_MAX {
            return None;
        }
        all = all.iter().flat_map(|begun| found.iter().map(move |more| [&begun[..], more].concat())).collect();
    }
    Some(all)
}

/// The binomial coefficient.
pub fn choose(all: usize, some: usize) -> f64 {
    (0..some).map(|taken| (all - taken) as f64 / (taken + 1) as f64).product()
}
