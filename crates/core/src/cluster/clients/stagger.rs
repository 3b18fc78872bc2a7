//! Desynchronises identical client groups. They model independent processes, which neither send simultaneously nor all
//! pick the same node. A group's offsets depend only on earlier groups.

use std::collections::BTreeMap;

use crate::cluster::config::RunConfig;
use crate::network::ClientSite;
use crate::workload::config::{Arrival, GroupConfig, LoadBalancingStrategy, Routing, Spacing};

/// Returns whether a group that began exactly at its start time would be in phase with an earlier group. Start times
/// that differ by a fraction of a gap count as a deliberate offset.
pub(super) fn is_in_lockstep(group: &GroupConfig, earlier: &[GroupConfig]) -> bool {
    let Some(gap) = gap_ns(group) else { return false };
    let overlaps = |other: &&GroupConfig| other.start < group.stop && group.start < other.stop;
    earlier.iter().filter(overlaps).filter_map(|other| Some((other.start, gap_ns(other)?))).any(|(start, other_gap)| {
        let gaps = group.start.0.abs_diff(start.0) as f64 / if start < group.start { other_gap } else { gap };
        (gaps - gaps.round()).abs() < 1e-6
    })
}

/// Returns the mean gap between operations; `None` if the group's first operation is already at a random or recorded
/// time.
fn gap_ns(group: &GroupConfig) -> Option<f64> {
    match &group.arrival {
        Arrival::Open { rate, spacing: Spacing::Even, .. } => Some(1.0 / rate),
        Arrival::Closed { think } if group.sessions == 1 => Some(think.mean()),
        Arrival::Open { .. } | Arrival::Closed { .. } | Arrival::Trace(_) => None,
    }
}

/// Returns the index of the first node that each group's load balancer picks. Numbering continues from earlier groups
/// with the same nodes and strategy.
pub(super) fn initial_node_offsets(config: &RunConfig) -> Vec<u64> {
    let mut next_offsets = BTreeMap::new();
    let mut offsets = vec![0; config.groups.len() + config.scripted.len()];
    for ((group, site), offset) in config.groups.iter().zip(&config.network.groups).zip(&mut offsets) {
        let (among, is_sticky) = match &group.routing {
            Routing::LoadBalancer { among, pick: LoadBalancingStrategy::Sticky, .. } => (among, true),
            // Round robin over named nodes keeps its order, which may mean "write here, then read there".
            Routing::LoadBalancer { among: among @ None, pick: LoadBalancingStrategy::RoundRobin, .. } => {
                (among, false)
            }
            _ => continue,
        };
        // A group's sessions share one round-robin counter.
        for index in 0..if is_sticky { group.sessions } else { 1 } {
            let region = match site {
                ClientSite::Spread => Some((group.first_session.0 + index) % config.network.regions),
                ClientSite::Region(region) => Some(*region),
                ClientSite::Rack(location) => Some(location.region),
                ClientSite::Nowhere => None,
            };
            let region_key = if among.is_none() { region } else { None };
            let count = next_offsets.entry((is_sticky, among, region_key)).or_insert(0);
            if index == 0 {
                *offset = *count;
            }
            *count += 1;
        }
    }
    offsets
}
