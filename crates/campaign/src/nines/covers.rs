//! Counts covers by their shape. A cover is a set of nodes, racks and regions, called its parts, whose failure takes
//! down all owners of a range.

use std::collections::{BTreeMap, BTreeSet};

use super::ranges::RangeTable;

/// The maximum number of covers to enumerate. For a ring with more, the counts are extrapolated from a sample of the
/// ranges.
const MAX_ENUMERATED: usize = 1 << 16;

/// The level of a failure domain in the topology.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum DomainLevel {
    Node,
    Rack,
    Region,
}

/// A node, a rack or a region.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct DomainId {
    pub level: DomainLevel,
    /// The index of the part's region; 0 if no consistency level distinguishes regions.
    pub region: u32,
    /// The index of the part's first node, which identifies the part.
    pub first_node: usize,
}

/// The shape of a cover, without the identity of its parts. Covers with the same shape fail equally often.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct CoverShape {
    /// The level and region of each part, in ascending order.
    pub parts: Vec<(DomainLevel, u32)>,
    /// Each list gives the number of a range's owners in each of `parts`. There may be several lists, since two ranges
    /// can have the same cover but spread their owners over it differently.
    pub owners: BTreeSet<Vec<u32>>,
}

pub(super) struct CoverCounts {
    /// The number of distinct covers with each shape.
    pub counts: BTreeMap<CoverShape, f64>,
    /// Whether the counts are from a sample, and so may be too high.
    pub are_upper_bounds: bool,
}

/// The parts of a cover, each with the number of owners in it.
type Cover = Vec<(DomainId, u32)>;

impl CoverCounts {
    /// Counts the covers of all ranges. `parts` lists, for each node, the failure domains that contain it and can fail,
    /// widest first. Returns `None` if a range has too many covers.
    pub(super) fn count(ranges: &RangeTable, parts: &[Vec<DomainId>]) -> Option<CoverCounts> {
        let step = (ranges.sets.len() * enumerate_covers(&ranges.sets[0].owners, parts, 0)?.len())
            .div_ceil(MAX_ENUMERATED)
            .max(1);
        let mut distinct = BTreeMap::<Vec<DomainId>, BTreeSet<Vec<u32>>>::new();
        for set in ranges.sets.iter().step_by(step) {
            for mut cover in enumerate_covers(&set.votes, parts, 0)? {
                cover.sort();
                let (parts, owners) = cover.into_iter().unzip();
                distinct.entry(parts).or_default().insert(owners);
            }
        }
        let mut counts = BTreeMap::new();
        let scale = ranges.sets.len() as f64 / ranges.sets.len().div_ceil(step) as f64;
        for (cover, owners) in distinct {
            let parts = cover.iter().map(|part| (part.level, part.region)).collect();
            *counts.entry(CoverShape { parts, owners }).or_insert(0.0) += scale;
        }
        // Many ranges share the same covers of racks and regions, so scaling up a sample overcounts these. Cap each
        // count at the number of ways to choose the shape's parts.
        let domains: BTreeSet<DomainId> = parts.iter().flatten().copied().collect();
        if step > 1 {
            for (shape, count) in &mut counts {
                let choices = |group: &[(DomainLevel, u32)]| {
                    binomial(domains.iter().filter(|part| (part.level, part.region) == group[0]).count(), group.len())
                };
                *count = shape.parts.chunk_by(|left, right| left == right).map(choices).product::<f64>().min(*count);
            }
        }
        Some(CoverCounts {
            counts,
            are_upper_bounds: step > 1 && domains.iter().any(|part| part.level != DomainLevel::Node),
        })
    }
}

/// Enumerates the covers of `owners` that use parts at nesting level `depth` or deeper. Parts are nested, so each owner
/// is in exactly one part of a cover.
fn enumerate_covers(owners: &[usize], parts: &[Vec<DomainId>], depth: usize) -> Option<Vec<Cover>> {
    let mut groups = BTreeMap::<DomainId, Vec<usize>>::new();
    for &owner in owners {
        let Some(part) = parts[owner].get(depth) else { return Some(Vec::new()) };
        groups.entry(*part).or_default().push(owner);
    }
    let mut combinations = vec![Cover::new()];
    for (part, part_owners) in groups {
        let mut options = enumerate_covers(&part_owners, parts, depth + 1)?;
        options.push(vec![(part, part_owners.len() as u32)]);
        if combinations.len() * options.len() > MAX_ENUMERATED {
            return None;
        }
        combinations = combinations
            .iter()
            .flat_map(|prefix| options.iter().map(move |suffix| [&prefix[..], suffix].concat()))
            .collect();
    }
    Some(combinations)
}

/// Returns the binomial coefficient "n choose k".
pub(super) fn binomial(n: usize, k: usize) -> f64 {
    (0..k).map(|i| (n - i) as f64 / (i + 1) as f64).product()
}
