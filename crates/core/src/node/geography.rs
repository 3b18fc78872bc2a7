//! The region and rack of each node, as the protocol knows them. Cassandra gets this information from its snitch.

use std::rc::Rc;

use smallvec::SmallVec;

use crate::kernel::ids::{NodeId, OpId, SessionId};
use crate::ring::NodeSpec;

/// The region number of a coordinator that has no location.
const NO_REGION: u32 = u32::MAX;

/// The location of a coordinator: a storage node, or a group of clients that coordinate their own requests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Location {
    Fixed {
        region: u32,
        rack: Option<u32>,
    },
    /// The clients are spread over the regions: session i is in region i mod `regions`.
    Spread {
        regions: u32,
    },
    Unplaced,
}

impl Location {
    /// Returns the region of a session, and its rack if it is in one.
    pub(crate) fn region_and_rack(self, session: SessionId) -> Option<(u32, Option<u32>)> {
        match self {
            Location::Fixed { region, rack } => Some((region, rack)),
            Location::Spread { regions } => Some((session.0 % regions, None)),
            Location::Unplaced => None,
        }
    }
}

/// The locations of all coordinators, and the distances between regions.
#[derive(Debug)]
pub(crate) struct Geography {
    /// The region of each node.
    pub regions: Rc<[u32]>,
    /// The location of each coordinator by node id: first the storage nodes, then the coordinators inside clients.
    locations: Vec<Location>,
    /// The mean round-trip time of a read between each pair of regions. Empty unless reads prefer near replicas.
    distances: Vec<Vec<u64>>,
}

impl Geography {
    /// Keeps only those of `nodes` that are in the region of `node`, unless there are none.
    pub(crate) fn prefer_region_of(&self, node: NodeId, nodes: &mut SmallVec<NodeId, 4>) {
        let is_near = |other: NodeId| self.regions[other.index()] == self.regions[node.index()];
        if nodes.iter().any(|&other| is_near(other)) {
            nodes.retain(|other| is_near(*other));
        }
    }

    pub(crate) fn from_nodes(nodes: &[NodeSpec]) -> Geography {
        Geography {
            regions: nodes.iter().map(|node| node.region).collect(),
            locations: nodes
                .iter()
                .map(|node| Location::Fixed { region: node.region, rack: Some(node.rack) })
                .collect(),
            distances: Vec::new(),
        }
    }

    /// Registers the location of a coordinator inside a client, under the next node id.
    pub(crate) fn add_coordinator(&mut self, location: Location) {
        self.locations.push(location);
    }

    pub(crate) fn set_distances(&mut self, distances: Vec<Vec<u64>>) {
        self.distances = distances;
    }

    /// Returns the region from which `coordinator` runs `op`. For a coordinator inside a client it depends on the
    /// session.
    pub(crate) fn region_of(&self, coordinator: NodeId, op: OpId) -> u32 {
        self.locations[coordinator.index()].region_and_rack(op.session()).map_or(NO_REGION, |(region, _)| region)
    }

    /// Returns a key that sorts replicas by proximity: first the coordinator itself, then its rack, then its region,
    /// and then other regions by round-trip time.
    #[inline(always)]
    pub(crate) fn proximity_key(&self, coordinator: NodeId, op: OpId, replica: NodeId) -> (u8, u64) {
        if replica == coordinator {
            return (0, 0);
        }
        let local_region = self.region_of(coordinator, op);
        let replica_region = self.regions[replica.index()];
        if self.locations[coordinator.index()] == self.locations[replica.index()] {
            (1, 0)
        } else if local_region == replica_region {
            (2, 0)
        } else {
            (
                3,
                self.distances
                    .get(local_region as usize)
                    .and_then(|row| row.get(replica_region as usize))
                    .copied()
                    .unwrap_or(0),
            )
        }
    }
}
