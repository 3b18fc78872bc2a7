//! Spreads the keys of a sampled run evenly over the ring. At their hashes, a node's share of a few hundred keys would
//! be off by 5 % and more.
//!
//! The segments of the ring are lined up so that those which the faults treat alike are neighbours. The keys then walk
//! along this line in steps of the golden ratio, which gives every interval its share of any consecutive keys.

use crate::cluster::config::{Action, RunConfig};
use crate::kernel::ids::{NodeId, SegmentId};
use crate::kernel::rng::unit;
use crate::ring::{Layout, Ring};

/// The fractional parts of the golden ratio and of √2, times 2^64.
const STEP_OF_KEY: u64 = 0x9e37_79b9_7f4a_7c15;
const STEP_OF_SEED: u64 = 0x6a09_e667_f3bc_c909;

/// Replaces the positions of the keys that stand for others.
pub(crate) fn spread_evenly(config: &RunConfig, layout: &Layout, ring: &Ring, positions: &mut [u128]) {
    let line = line_up(config, layout, ring);
    let strata = config.keys.strata().iter().filter(|stratum| !stratum.is_real);
    for key in strata.flat_map(|stratum| stratum.first..stratum.first + stratum.count) {
        let point = unit(STEP_OF_KEY.wrapping_mul(key.into()).wrapping_add(STEP_OF_SEED.wrapping_mul(config.seed)));
        let (_, segment) = line[line.partition_point(|(end, _)| *end <= point).min(line.len() - 1)];
        // The hash decides the place within the segment, so that keys fall into different leaves of Merkle trees.
        let bounds = layout.segment_bounds(segment);
        let position = &mut positions[key as usize];
        let offset = position.checked_rem(bounds.end.wrapping_sub(bounds.start)).unwrap_or(*position);
        let within = bounds.start.wrapping_add(offset);
        *position = if layout.segment_of(within) == segment { within } else { layout.middle_of(segment) };
    }
}

/// All segments, each with the share of the ring up to its end. They are sorted by the owners that a fault hits, then
/// by the nodes that would hold their hints.
fn line_up(config: &RunConfig, layout: &Layout, ring: &Ring) -> Vec<(f64, SegmentId)> {
    let mut is_hit = vec![false; config.node_names.len()];
    for step in &config.steps {
        if let Action::Fault(fault) = &step.action {
            for node in fault.nodes() {
                is_hit[node.index()] = true;
            }
        }
    }
    let mut segments: Vec<SegmentId> = (0..layout.segments()).map(SegmentId).collect();
    segments.sort_by_cached_key(|&segment| {
        let mut owners = ring.replicas_of(segment, config.node.n.into()).to_vec();
        owners.sort_unstable();
        let hit: Vec<NodeId> = owners.iter().copied().filter(|node| is_hit[node.index()]).collect();
        let stand_in =
            if !config.node.coordinators_hint() { ring.list(segment).get(owners.len()).copied() } else { None };
        (hit, stand_in, owners)
    });
    let with_end = |end: &mut f64, segment| {
        *end += layout.share_of(segment);
        Some((*end, segment))
    };
    segments.into_iter().scan(0.0, with_end).collect()
}
