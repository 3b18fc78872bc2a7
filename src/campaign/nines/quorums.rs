//! What the owners of a range must be able to do: answer a read, answer a write, or keep a copy.

use std::collections::BTreeSet;

use super::ranges::Ranges;
use crate::cluster::config::RunConfig;
use crate::measure::metrics::RiskKind;
use crate::protocol::level::{Quota, Scope};
use crate::scenario::input_error::InputError;

#[derive(Clone, Debug)]
pub struct Quorums {
    /// By node.
    pub regions: Vec<u32>,
    /// For reads, for writes and for the last copy: the quotas of a coordinator in each region that has owners, or of one
    /// if all have the same. Requests come from these regions in equal shares.
    levels: [Vec<Vec<Quota>>; 3],
}

impl Quorums {
    /// # Errors
    /// A level is not met even while all nodes run.
    pub fn new(config: &RunConfig, ranges: &Ranges) -> Result<Quorums, InputError> {
        let regions: Vec<u32> = config.ring.nodes.iter().map(|node| node.region).collect();
        let owning = regions.iter().zip(&ranges.owned).filter(|(_, owned)| !owned.is_empty());
        let coordinators: BTreeSet<u32> = owning.map(|(region, _)| *region).collect();
        let profile = &config.node.profiles[0];
        let [reads, writes] = [false, true].map(|of_writes| {
            let of_region = |&region: &u32| {
                let quotas = profile.level(of_writes).quotas(config.node.copies(profile), region);
                // Where a hint is as good as a copy, no owner is needed.
                let quotas = quotas.into_iter().filter(|quota| quota.of != Scope::HintsToo);
                let is_narrower = |region: &u32| coordinators.iter().any(|other| other != region);
                quotas.map(|quota| Quota { region: quota.region.filter(is_narrower), ..quota }).collect()
            };
            let mut levels: Vec<Vec<Quota>> = coordinators.iter().map(of_region).collect();
            levels.dedup();
            levels
        });
        for (levels, field) in [(&reads, "cluster.replication.r"), (&writes, "cluster.replication.w")] {
            let is_unmet = |quota: &Quota| {
                let counts = |owner: &&usize| quota.region.is_none_or(|region| regions[**owner] == region);
                ranges.sets.iter().any(|set| set.owners.iter().filter(counts).count() < quota.count as usize)
            };
            if levels.iter().flatten().any(is_unmet) {
                let reason = "some keys have too few owners for this level even while all nodes run, so `nines` cannot \
                              estimate its availability";
                return Err(InputError::new(reason).field(field));
            }
        }
        let last_copy = vec![vec![Quota { count: 1, region: None, of: Scope::Any }]];
        Ok(Quorums { regions, levels: [reads, writes, last_copy] })
    }

    pub fn levels(&self, kind: RiskKind) -> &[Vec<Quota>] {
        match kind {
            RiskKind::Reads | RiskKind::ReadOutages => &self.levels[0],
            RiskKind::Writes | RiskKind::WriteOutages => &self.levels[1],
            _ => &self.levels[2],
        }
    }

    /// Whether any one owner will do.
    pub fn needs_one_of_all(&self, kind: RiskKind) -> bool {
        self.levels(kind).iter().flatten().all(|quota| quota.count == 1 && quota.region.is_none())
    }
}
