//! Keeps equal groups from acting as one. They stand for independent processes, which neither send in the same instant
//! nor all pick the same node. A group depends only on those before it.

use std::collections::BTreeMap;

use crate::cluster::config::RunConfig;
use crate::network::Site;
use crate::workload::config::{Arrival, GroupConfig, Pick, Routing, Spacing};

/// Whether a group that began exactly at its start would be in step with an earlier one. Starts that differ by a part
/// of a gap are a phase that the scenario has chosen.
pub(super) fn is_in_lockstep(group: &GroupConfig, earlier: &[GroupConfig]) -> bool {
    let Some(gap) = gap_ns(group) else { return false };
    let overlaps = |other: &&GroupConfig| other.start < group.stop && group.start < other.stop;
    earlier.iter().filter(overlaps).filter_map(|other| Some((other.start, gap_ns(other)?))).any(|(start, other_gap)| {
        let gaps = group.start.0.abs_diff(start.0) as f64 / if start < group.start { other_gap } else { gap };
        (gaps - gaps.round()).abs() < 1e-6
    })
}

/// The mean pause between operations; `None` for a group whose first operation is at a random or recorded time anyway.
fn gap_ns(group: &GroupConfig) -> Option<f64> {
    match &group.arrival {
        Arrival::Open { rate, spacing: Spacing::Even, .. } => Some(1.0 / rate),
        Arrival::Closed { think } if group.sessions == 1 => Some(think.mean()),
        Arrival::Open { .. } | Arrival::Closed { .. } | Arrival::Trace(_) => None,
    }
}

/// For each group, the index of the first node that its load balancer picks. It goes on from the earlier groups that
/// pick among the same nodes in the same way.
pub(super) fn initial_node_offsets(config: &RunConfig) -> Vec<u64> {
    let mut taken = BTreeMap::new();
    let mut firsts = vec![0; config.groups.len() + config.scripted.len()];
    for ((group, site), first) in config.groups.iter().zip(&config.network.groups).zip(&mut firsts) {
        let (among, is_sticky) = match &group.routing {
            Routing::LoadBalancer { among, pick: Pick::Sticky, .. } => (among, true),
            // A round robin over named nodes keeps its order, which may mean "write here, then read there".
            Routing::LoadBalancer { among: among @ None, pick: Pick::InTurn, .. } => (among, false),
            _ => continue,
        };
        // The sessions of a group share one round robin.
        for index in 0..if is_sticky { group.sessions } else { 1 } {
            let region = match site {
                Site::Spread => Some((group.first_session.0 + index) % config.network.regions),
                Site::Region(region) => Some(*region),
                Site::Rack(place) => Some(place.region),
                Site::Nowhere => None,
            };
            let deciding_region = if among.is_none() { region } else { None };
            let count = taken.entry((is_sticky, among, deciding_region)).or_insert(0);
            if index == 0 {
                *first = *count;
            }
            *count += 1;
        }
    }
    firsts
}
