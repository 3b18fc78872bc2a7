//! Determines the regions in which a client group's requests are coordinated.

use std::collections::BTreeSet;

use dynamo_sim_core::protocol::WriteCoordinator;

use super::client_region;
use crate::name_table::NameTable;
use crate::spec::{Among, ClientGroup, Reach, Routing, Spec};

/// Returns the regions of a group's coordinators unless its clients fail over, or `None` if they may be anywhere.
pub fn coordinator_regions(
    spec: &Spec,
    name_table: &NameTable,
    group: &ClientGroup,
    for_writes: bool,
) -> Option<BTreeSet<u32>> {
    let region_index =
        |name: &str| name_table.regions.iter().position(|region| region == name).map(|index| index as u32);
    let is_forwarded = for_writes && spec.cluster.coordination.write_coordinator != WriteCoordinator::Contacted;
    match &group.routing {
        _ if is_forwarded => return None,
        Routing::LoadBalancer(balancer) => {
            if let Among::Of(selector) = &balancer.among {
                return name_table
                    .nodes_of(selector)?
                    .into_iter()
                    .map(|node| region_index(&name_table.nodes[node].region))
                    .collect();
            }
        }
        Routing::RingAware(polling) if polling.among != Reach::Near => return None,
        Routing::RingAware(_) | Routing::ClientDriven(_) => {}
    }
    let home = region_index(client_region(group, name_table)?)?;
    Some(BTreeSet::from([home]))
}
