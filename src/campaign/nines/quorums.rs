//! Whether the owners of a range that are running can answer a read or a write.

use std::collections::BTreeSet;

use super::ranges::Ranges;
use crate::cluster::config::RunConfig;
use crate::protocol::level::{Quota, Scope};
use crate::scenario::input_error::InputError;

/// What reads and writes at the cluster's levels need.
#[derive(Clone, Debug)]
pub struct Quorums {
    /// By node.
    regions: Vec<u32>,
    /// For reads and for writes: the quotas of a coordinator in each region that has owners. Requests come from these
    /// regions in equal shares.
    quotas: [Vec<Vec<Quota>>; 2],
    /// So many failed owners of a range can stop both reads and writes.
    depth: usize,
}

impl Quorums {
    /// # Errors
    /// A level is not met even while all nodes run.
    pub fn new(config: &RunConfig, ranges: &Ranges) -> Result<Quorums, InputError> {
        let regions: Vec<u32> = config.ring.nodes.iter().map(|node| node.region).collect();
        let owning = regions.iter().zip(&ranges.owned).filter(|(_, owned)| !owned.is_empty());
        let coordinators: BTreeSet<u32> = owning.map(|(region, _)| *region).collect();
        let profile = &config.node.profiles[0];
        let quotas = [false, true].map(|of_writes| {
            let of_region = |&region: &u32| {
                let quotas = profile.level(of_writes).quotas(config.node.copies(profile), region);
                // Where a hint is as good as a copy, no owner is needed.
                quotas.into_iter().filter(|quota| quota.of != Scope::HintsToo).collect()
            };
            coordinators.iter().map(of_region).collect()
        });
        let mut quorums = Quorums { regions, quotas, depth: 1 };
        for range in &ranges.all {
            if let Some(side) = quorums.lacking(&range.owners, &[]).iter().position(|share| *share > 0.0) {
                let reason = "some keys have too few owners for this level even while all nodes run, so `nines` cannot \
                              estimate its availability";
                return Err(InputError::new(reason).field(["cluster.replication.r", "cluster.replication.w"][side]));
            }
            let to_break = |quota: &Quota| quorums.answers(quota, &range.owners, &[]) + 1 - quota.count as usize;
            let depths = quorums.quotas.iter().flatten().filter_map(|quotas| quotas.iter().map(to_break).min());
            quorums.depth = depths.fold(quorums.depth, usize::max);
        }
        Ok(quorums)
    }

    /// Reads and writes need so many answers.
    #[cfg(test)]
    pub fn of_counts(copies: usize, need: usize) -> Quorums {
        let quotas = vec![vec![Quota { count: need as u32, region: None, of: Scope::Any }]];
        Quorums { regions: Vec::new(), quotas: [quotas.clone(), quotas], depth: copies + 1 - need }
    }

    pub fn depth(&self) -> usize {
        self.depth
    }

    /// Whether writes need an owner at all.
    pub fn writes_can_lack(&self) -> bool {
        self.quotas[1].iter().any(|quotas| !quotas.is_empty())
    }

    /// The shares of a range's reads and of its writes that lack their quorum while these nodes are down.
    pub fn lacking(&self, owners: &[usize], down: &[usize]) -> [f64; 2] {
        let is_unmet = |quota: &Quota| self.answers(quota, owners, down) < quota.count as usize;
        self.quotas.each_ref().map(|by_region| {
            by_region.iter().filter(|quotas| quotas.iter().any(is_unmet)).count() as f64 / by_region.len() as f64
        })
    }

    /// The running owners that count for a quota.
    fn answers(&self, quota: &Quota, owners: &[usize], down: &[usize]) -> usize {
        let counts = |owner: usize| quota.region.is_none_or(|region| self.regions[owner] == region);
        owners.iter().filter(|owner| counts(**owner) && !down.contains(owner)).count()
    }
}
