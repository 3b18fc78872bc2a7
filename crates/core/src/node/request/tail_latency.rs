//! Estimates tail read latency without faults or queueing, to seed the hedge delay in a warm start.
//!
//! Each estimate depends on the replicas that the read contacts, so clients that have not read yet have no effect.

use crate::kernel::ids::{NodeId, OpId};
use crate::kernel::time::{SimTime, Span};
use crate::node::geography::Geography;

/// Latency components in nanoseconds, each at the hedge percentile. Their sum is an upper estimate.
#[derive(Debug)]
pub(crate) struct TailLatencyEstimates {
    /// The round trip between two nodes of a rack, by region.
    pub rack_rtt: Vec<u64>,
    /// Other round trips between nodes, by the regions of coordinator and replica.
    pub node_rtt: Vec<Vec<u64>>,
    /// Round trips from client-side coordinators. The last row is for clients in no region.
    pub client_rtt: Vec<Vec<u64>>,
    pub storage: u64,
    /// For each group of clients, its start time and the disk transfer time of its values.
    pub transfers: Vec<(SimTime, u64)>,
    /// Whether estimates replace measurements for the whole run, because a sampled run has too few reads.
    pub replace_measurements: bool,
}

impl TailLatencyEstimates {
    /// Estimates the latency of a read that `coordinator` begins `now`. `is_client` is set if the coordinator runs
    /// inside a client.
    pub(crate) fn estimate(
        &self,
        geography: &Geography,
        now: SimTime,
        (coordinator, is_client, op): (NodeId, bool, OpId),
        replicas: impl Iterator<Item = NodeId>,
    ) -> Span {
        let rows = if is_client { &self.client_rtt } else { &self.node_rtt };
        let region = (geography.region_of(coordinator, op) as usize).min(rows.len() - 1);
        let round_trip = |replica: NodeId| match geography.proximity_key(coordinator, op, replica).0 {
            0 => 0,
            1 if !is_client => self.rack_rtt[region],
            _ => rows[region][geography.regions[replica.index()] as usize],
        };
        let transfer = self.transfers.iter().filter(|(start, _)| *start <= now).map(|(_, time)| *time).max();
        Span(replicas.map(round_trip).max().unwrap_or(0)) + Span(self.storage) + Span(transfer.unwrap_or(0))
    }
}
