//! Finds the writes that are now acknowledged by fewer replicas, or by replicas in fewer failure domains. Runs show such
//! a change only as lower latency, unless they lose the disks that hold such a write.

use std::collections::BTreeMap;

use dynamo_sim_scenario::analysis::{DomainCounts, WriteSpread, write_spreads};
use dynamo_sim_scenario::build::ring_layout;
use dynamo_sim_scenario::files::Files;
use dynamo_sim_scenario::spec::{ClientGroup, Spec};

use super::client_groups::Predecessors;
use super::side::StoredSetting;

/// Random tokens differ by seed, so the rings of up to this many seeds are examined.
pub(super) const MAX_RING_SEEDS: usize = 10;

/// A count that is lower in the new configuration.
pub(super) struct Reduction {
    /// The label of its row.
    pub measure: String,
    /// The old and the new count.
    pub counts: [u32; 2],
    pub reason: String,
}

/// The spreads of acknowledged writes in the old and the new setting.
pub(super) struct WriteQuorums<'a> {
    specs: [&'a Spec; 2],
    spreads: [Vec<WriteSpread>; 2],
}

impl<'a> WriteQuorums<'a> {
    /// Builds the rings of both sides with the same `seeds`, so that equal configurations never differ by chance.
    pub(super) fn new(settings: [&StoredSetting; 2], specs: [&'a Spec; 2], seeds: &[u64]) -> WriteQuorums<'a> {
        let inputs = |side: usize| (specs[side], settings[side].has_placement, &settings[side].policy_write_spreads);
        let old = setting_spreads(settings[0], specs[0], seeds);
        // Building the rings is slow, and CI mostly compares a scenario with itself.
        let new = if inputs(0) == inputs(1) { old.clone() } else { setting_spreads(settings[1], specs[1], seeds) };
        WriteQuorums { specs, spreads: [old, new] }
    }

    /// Returns whether the failure domains of this side's writes are unknown. `side` is 0 for old and 1 for new.
    pub(super) fn lacks_domains(&self, side: usize) -> bool {
        let spreads = &self.spreads[side];
        !spreads.is_empty() && spreads.iter().all(|spread| spread.domains.is_none())
    }

    /// Returns the reduction with the lowest new count for each measure.
    pub(super) fn reductions(&self) -> Vec<Reduction> {
        let [old, new] = self.specs;
        let predecessors = Predecessors::new(old, new);
        let mut writers = Vec::new();
        for group in &new.clients {
            let old_groups = predecessors.find(group, ClientGroup::writes);
            writers.push((Vec::from_iter(old_groups.iter().map(|old| Some(&*old.name))), Some(&*group.name)));
        }
        // The script has no name.
        writers.push((vec![None], None));

        let mut lowest: BTreeMap<String, Reduction> = BTreeMap::new();
        for (old_names, new_name) in writers {
            let old_spreads = spreads_of(&self.spreads[0], &old_names);
            let new_spreads = spreads_of(&self.spreads[1], &[new_name]);
            for spread in &new_spreads {
                for mut reduction in reductions(&baseline(&old_spreads, spread), spread) {
                    if lowest.get(&reduction.measure).is_none_or(|known| reduction.counts[1] < known.counts[1]) {
                        if let Some(name) = new_name.filter(|_| new.clients.len() > 1) {
                            reduction.reason += &format!(", in client group `{name}`");
                        }
                        reduction.reason += &describe_region(spread, &new_spreads);
                        lowest.insert(reduction.measure.clone(), reduction);
                    }
                }
            }
        }
        lowest.into_values().collect()
    }
}

fn setting_spreads(setting: &StoredSetting, spec: &Spec, seeds: &[u64]) -> Vec<WriteSpread> {
    if !setting.policy_write_spreads.is_empty() {
        return setting.policy_write_spreads.clone();
    }
    let seeds = if setting.has_placement { seeds } else { &[] };
    let files = Files::default();
    write_spreads(spec, &mut seeds.iter().filter_map(|seed| ring_layout(spec, *seed, &files)))
}

fn spreads_of<'a>(spreads: &'a [WriteSpread], clients: &[Option<&str>]) -> Vec<&'a WriteSpread> {
    spreads.iter().filter(|spread| clients.contains(&spread.clients.as_deref())).collect()
}

/// Returns the old writes with which `new` is compared: those in the same region, or else those in any region. What the
/// clients used to risk only after a failover is no baseline for their usual writes.
fn baseline<'a>(old: &[&'a WriteSpread], new: &WriteSpread) -> Vec<&'a WriteSpread> {
    let comparable = old.iter().copied().filter(|old| new.is_failover || !old.is_failover);
    let same_region: Vec<_> = comparable.clone().filter(|old| old.region == new.region).collect();
    if same_region.is_empty() { comparable.collect() } else { same_region }
}

fn reductions(old: &[&WriteSpread], new: &WriteSpread) -> Vec<Reduction> {
    let mut reductions = Vec::new();
    let Some(old_acks) = old.iter().map(|old| old.acks).min() else { return reductions };
    if new.acks < old_acks {
        reductions.push(Reduction {
            measure: "copies waited for".into(),
            counts: [old_acks, new.acks],
            reason: format!("fewer replicas must acknowledge each write, {} instead of {old_acks}", new.acks),
        });
    }

    let old_domains = old.iter().filter_map(|old| old.domains).reduce(DomainCounts::min);
    let shortfall = new.domains.zip(old_domains).and_then(|(new, old)| new.shortfall(old));
    // If each remaining acknowledgement comes from a different domain, the first row says it all.
    if let Some((domains, counts @ [before, after])) = shortfall
        && after < new.acks
    {
        reductions.push(Reduction {
            measure: format!("{domains} waited for"),
            counts,
            reason: format!("an acknowledged write may have reached fewer {domains}, {after} instead of {before}"),
        });
    }
    reductions
}

/// Returns a clause that names the region of `spread`, unless the same clients' writes are alike in all regions.
fn describe_region(spread: &WriteSpread, same_clients: &[&WriteSpread]) -> String {
    if same_clients.iter().all(|other| (other.acks, other.domains) == (spread.acks, spread.domains)) {
        String::new()
    } else if spread.is_failover {
        format!(", if clients fail over to region {}", spread.region)
    } else {
        format!(", if its coordinator is in region {}", spread.region)
    }
}
