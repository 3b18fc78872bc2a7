//! Spreads the keys of a sampled run evenly over the ring. If a few hundred keys were placed by hash, a node's fraction
//! of them would be off by 5 % or more.
//!
//! The ring's segments are sorted so that segments which the faults affect alike are adjacent. Keys are assigned along
//! this order by a golden-ratio sequence, which gives every interval a proportional number of any consecutive keys.

use crate::cluster::config::{Action, RunConfig};
use crate::kernel::ids::{NodeId, SegmentId};
use crate::kernel::rng::unit;
use crate::ring::{Layout, Ring};

/// The fractional parts of the golden ratio and of √2, times 2^64.
const KEY_STRIDE: u64 = 0x9e37_79b9_7f4a_7c15;
const SEED_STRIDE: u64 = 0x6a09_e667_f3bc_c909;

/// Overwrites the ring positions of the sampled keys, which each represent several real keys.
pub(crate) fn spread_evenly(config: &RunConfig, layout: &Layout, ring: &Ring, positions: &mut [u128]) {
    let segments = sorted_segments(config, layout, ring);
    let strata = config.keys.strata().iter().filter(|stratum| !stratum.is_real);
    for key in strata.flat_map(|stratum| stratum.first..stratum.first + stratum.count) {
        let point = unit(KEY_STRIDE.wrapping_mul(key.into()).wrapping_add(SEED_STRIDE.wrapping_mul(config.seed)));
        let (_, segment) = segments[segments.partition_point(|(end, _)| *end <= point).min(segments.len() - 1)];
        // The hash determines the offset within the segment, so that keys fall into different Merkle tree leaves.
        let bounds = layout.segment_bounds(segment);
        let position = &mut positions[key as usize];
        let offset = position.checked_rem(bounds.end.wrapping_sub(bounds.start)).unwrap_or(*position);
        let candidate = bounds.start.wrapping_add(offset);
        *position = if layout.segment_of(candidate) == segment { candidate } else { layout.middle_of(segment) };
    }
}

/// Returns all segments, each with the cumulative fraction of the ring up to its end. They are sorted by their owners
/// that a fault targets, then by the node that would hold their hints.
fn sorted_segments(config: &RunConfig, layout: &Layout, ring: &Ring) -> Vec<(f64, SegmentId)> {
    let mut is_faulty = vec![false; config.node_names.len()];
    for step in &config.steps {
        if let Action::Fault(fault) = &step.action {
            for node in fault.nodes() {
                is_faulty[node.index()] = true;
            }
        }
    }
    let mut segments: Vec<SegmentId> = (0..layout.segments()).map(SegmentId).collect();
    segments.sort_by_cached_key(|&segment| {
        let mut owners = ring.replicas_of(segment, config.node.n.into()).to_vec();
        owners.sort_unstable();
        let faulty_owners: Vec<NodeId> = owners.iter().copied().filter(|node| is_faulty[node.index()]).collect();
        let stand_in =
            if !config.node.coordinators_hint() { ring.list(segment).get(owners.len()).copied() } else { None };
        (faulty_owners, stand_in, owners)
    });
    let accumulate = |end: &mut f64, segment| {
        *end += layout.share_of(segment);
        Some((*end, segment))
    };
    segments.into_iter().scan(0.0, accumulate).collect()
}
