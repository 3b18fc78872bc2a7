//! Finds the minimal cut sets of a ring, and sums over them to estimate rare failure rates (`docs/methods/nines.md`).
//!
//! A part is a unit of failure: a node, rack or region. A cut of a key range is a minimal set of parts whose failure
//! leaves its owners short of a quota. Parts fail and recover independently. The caller supplies failure rates and
//! durations.

use std::collections::BTreeMap;

use crate::kernel::map::Map;
use crate::kernel::math;
use crate::kernel::rng::derive;
use crate::protocol::level::Quota;

/// The maximum number of owners per range. All their subsets are enumerated.
pub const MAX_OWNERS: usize = 16;
/// The maximum number of distinct cuts, to bound memory use.
pub const MAX_CUT_SETS: usize = 1 << 23;
/// The maximum number of part sets examined, to bound running time.
const MAX_STEPS: u64 = 1 << 27;

/// A node's region and failure domains.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct NodeLocation {
    region: u32,
    domains: [Option<u32>; 2],
}

impl NodeLocation {
    /// Creates a location. `domains` holds the part indices of the region and rack, if they can fail. These indices
    /// follow the nodes'.
    pub fn new(region: u32, domains: [Option<u32>; 2]) -> NodeLocation {
        NodeLocation { region, domains }
    }
}

/// A correlated failure of many nodes across the cluster.
#[derive(Clone, Copy, Debug)]
pub struct FailureBurst {
    rate: f64,
    probability: f64,
    mean_duration: f64,
}

impl FailureBurst {
    /// Creates a burst that occurs at `rate` and fails each node independently with `probability`.
    pub fn new(rate: f64, probability: f64, mean_duration: f64) -> FailureBurst {
        FailureBurst { rate, probability, mean_duration }
    }

    /// Returns the mean number of concurrent bursts.
    pub(crate) fn mean_active(self) -> f64 {
        self.rate * self.mean_duration
    }
}

/// The failure and recovery behaviour of a part.
#[derive(Clone, Copy, Debug, Default)]
pub struct FailureModel {
    rate: f64,
    /// The ratio of downtime to uptime.
    odds: f64,
}

impl FailureModel {
    /// Adds a failure mode that occurs at `rate` while the part is up.
    pub fn add_failure_mode(&mut self, rate: f64, mean_downtime: f64) {
        self.rate += rate;
        self.odds += rate * mean_downtime;
    }

    /// Returns the fraction of time that the part is down.
    pub fn unavailability(self) -> f64 {
        self.odds / (1.0 + self.odds)
    }

    /// Returns the failure rate averaged over both uptime and downtime.
    fn frequency(self) -> f64 {
        self.rate / (1.0 + self.odds)
    }
}

/// The frequency and duration of quorum loss. Each value is an upper bound, because simultaneously failed cuts are
/// counted separately.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
#[non_exhaustive]
pub struct OutageRates {
    /// The rate at which any range loses its quorum.
    pub outage_rate: f64,
    /// The fraction of data that loses its quorum per unit of time.
    pub data_outage_rate: f64,
    /// The fraction of time that a range has no quorum, averaged over the data.
    pub unavailability: f64,
}

/// The distinct cuts of all ranges.
#[derive(Clone, Debug, Default)]
pub struct MinimalCutSets {
    /// The parts of all cuts, concatenated.
    parts: Vec<u32>,
    sizes: Vec<u8>,
    /// The fraction of requests that each cut blocks.
    shares: Vec<f64>,
    /// The node count. Lower part indices are nodes.
    nodes: usize,
    /// The summed `shares` of cuts that contain only nodes, indexed by cut size.
    node_only_shares: Vec<f64>,
    /// The request-weighted number of owner subsets whose failure breaks the quorum, indexed by subset size.
    fatal_subsets: Vec<f64>,
}

impl MinimalCutSets {
    /// Finds the minimal cuts, or returns `None` if there are too many owners or cuts. `sets` holds each range's owners
    /// and fraction of the data. Owner lists have equal lengths and may repeat a node. Requests are split evenly among
    /// `levels`, and each needs all the quotas of its level. Empty `sets` also give `None`.
    pub fn find(sets: &[(&[usize], f64)], locations: &[NodeLocation], levels: &[Vec<Quota>]) -> Option<MinimalCutSets> {
        let replicas = sets.first().map(|set| set.0.len()).filter(|replicas| *replicas <= MAX_OWNERS)?;
        let by_size = vec![0.0; replicas + 1];
        let mut cuts = MinimalCutSets {
            nodes: locations.len(),
            node_only_shares: by_size.clone(),
            fatal_subsets: by_size,
            ..MinimalCutSets::default()
        };
        let mut shapes = BTreeMap::new();
        let mut steps = 0;
        // Identify a cut by the sum of its parts' 64-bit hashes. With 2^23 cuts, one ring in 500,000 has a collision.
        let mut cut_indices: Map<u64, u32> = Map::default();
        for &(owners, share) in sets {
            let (shape, parts) = Shape::from_owners(owners, locations);
            if !shapes.contains_key(&shape) {
                shapes.insert(shape.clone(), shape.cuts(levels, &mut steps));
            }
            let shape_cuts = &shapes[&shape];
            steps += shape_cuts.cuts.len() as u64;
            if steps > MAX_STEPS || cuts.sizes.len() > MAX_CUT_SETS {
                return None;
            }
            for (total, part) in cuts.fatal_subsets.iter_mut().zip(&shape_cuts.fatal_subsets) {
                *total += share * part;
            }
            for &(chosen, weight) in &shape_cuts.cuts {
                let chosen_parts = || bits(chosen).map(|bit| parts[bit]);
                let key = chosen_parts().fold(0, |sum: u64, part| sum.wrapping_add(derive(1, part.into())));
                let size = chosen.count_ones() as usize;
                let index = *cut_indices.entry(key).or_insert_with(|| {
                    cuts.parts.extend(chosen_parts());
                    cuts.sizes.push(size as u8);
                    cuts.shares.push(0.0);
                    cuts.sizes.len() as u32 - 1
                });
                cuts.shares[index as usize] += share * weight;
                if chosen_parts().all(|part| (part as usize) < locations.len()) {
                    cuts.node_only_shares[size] += share * weight;
                }
            }
        }
        Some(cuts)
    }

    /// Computes outage rates from failure models indexed by part. At most two bursts are assumed to overlap.
    pub fn outage_rates(&self, parts: &[FailureModel], bursts: &[FailureBurst]) -> OutageRates {
        let (baseline, baseline_ln_available) = self.rates_during_burst(parts, 0.0);
        // The extra outage rates during a burst, and the probability that the burst takes down an available range.
        let burst_effect = |probability: f64| {
            let (OutageRates { outage_rate: events, data_outage_rate: data, unavailability: time }, ln_available) =
                self.rates_during_burst(parts, probability);
            let extra = OutageRates {
                outage_rate: events - baseline.outage_rate,
                data_outage_rate: data - baseline.data_outage_rate,
                unavailability: (time - baseline.unavailability).min(1.0),
            };
            (extra, -math::exp_m1(ln_available - baseline_ln_available))
        };
        let single_effects: Vec<(OutageRates, f64)> =
            bursts.iter().map(|burst| burst_effect(burst.probability)).collect();
        let mut sum = baseline;
        for (burst, &(extra, outage_probability)) in bursts.iter().zip(&single_effects) {
            sum.outage_rate += burst.rate * outage_probability + burst.mean_active() * extra.outage_rate.max(0.0);
            sum.data_outage_rate +=
                burst.rate * extra.unavailability + burst.mean_active() * extra.data_outage_rate.max(0.0);
            sum.unavailability += burst.mean_active() * extra.unavailability;
            for (earlier, &(earlier_extra, earlier_outage_probability)) in bursts.iter().zip(&single_effects) {
                let (both, joint_outage_probability) =
                    burst_effect(burst.probability + (1.0 - burst.probability) * earlier.probability);
                let share = (both.unavailability - extra.unavailability - earlier_extra.unavailability).max(0.0);
                sum.outage_rate += earlier.mean_active()
                    * burst.rate
                    * (joint_outage_probability - outage_probability - earlier_outage_probability).max(0.0);
                sum.data_outage_rate += earlier.mean_active() * burst.rate * share;
                sum.unavailability += earlier.mean_active() * burst.mean_active() / 2.0 * share;
            }
        }
        sum
    }

    /// Returns the outage rates while a burst fails each node with probability `hit`, and the log-probability that no
    /// cut is down.
    fn rates_during_burst(&self, parts: &[FailureModel], hit: f64) -> (OutageRates, f64) {
        let state = |(index, part): (usize, &FailureModel)| {
            let hit = if index < self.nodes { hit } else { 0.0 };
            (part.unavailability() + (1.0 - part.unavailability()) * hit, part.frequency() * (1.0 - hit))
        };
        let parts: Vec<(f64, f64)> = parts.iter().enumerate().map(state).collect();
        let mut sum = OutageRates::default();
        let mut ln_available = 0.0;
        let mut rest = &self.parts[..];
        for (&size, &share) in self.sizes.iter().zip(&self.shares) {
            let cut;
            (cut, rest) = rest.split_at(size.into());
            // A cut goes down when one part fails while the others are down.
            let (down, frequency) = cut.iter().fold((1.0, 0.0), |(down, frequency), &part| {
                let (part_down, part_frequency) = parts[part as usize];
                (down * part_down, frequency * part_down + down * part_frequency)
            });
            sum.outage_rate += frequency;
            sum.data_outage_rate += share * frequency;
            sum.unavailability += share * down;
            ln_available += ln_survival_probability(1.0, down);
        }
        // A large burst fails several cuts of a range at once, so compute its own contribution exactly.
        let replicas = self.fatal_subsets.len() - 1;
        for (size, (fatal_subsets, node_only_shares)) in
            self.fatal_subsets.iter().zip(&self.node_only_shares).enumerate()
        {
            sum.unavailability += math::pow(hit, size as f64)
                * (fatal_subsets * math::pow(1.0 - hit, (replicas - size) as f64) - node_only_shares);
        }
        (sum, ln_available)
    }
}

/// Returns the log-probability that none of `cuts` cuts is down, if each is down with `probability`. This is a lower
/// bound if cuts share parts (Harris 1960).
pub fn ln_survival_probability(cuts: f64, probability: f64) -> f64 {
    cuts * math::ln_1p(-probability)
}

fn bits(mut set: u64) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let lowest = (set != 0).then(|| set.trailing_zeros() as usize)?;
        set &= set - 1;
        Some(lowest)
    })
}

/// The layout of a range's owners across failure domains. Most ranges share a shape, and so have the same cuts up to
/// renaming.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Shape {
    /// The region of each owner.
    regions: Vec<u32>,
    /// For each part, widest first, a bit mask of the owners that fail with it.
    masks: Vec<usize>,
    /// For each owner, the index of the first owner on the same node.
    first_on_node: Vec<usize>,
}

struct ShapeCuts {
    /// Each cut as a bit mask of parts, with the fraction of consistency levels for which it is a minimal cut.
    cuts: Vec<(u64, f64)>,
    fatal_subsets: Vec<f64>,
}

impl Shape {
    /// Returns the shape of `owners` and the indices of its parts.
    fn from_owners(owners: &[usize], locations: &[NodeLocation]) -> (Shape, Vec<u32>) {
        let mut nodes: Vec<(NodeLocation, u32)> =
            owners.iter().map(|&owner| (locations[owner], owner as u32)).collect();
        nodes.sort_unstable();
        let mut parts = Vec::new();
        let mut masks = Vec::new();
        for (width, owner) in (0..3).flat_map(|width| (0..owners.len()).map(move |owner| (width, owner))) {
            let (location, node) = nodes[owner];
            let Some(part) = [location.domains[0], location.domains[1], Some(node)][width] else { continue };
            if parts.last() != Some(&part) {
                parts.push(part);
                masks.push(0);
            }
            masks[parts.len() - 1] |= 1 << owner;
        }
        let first_on_node = nodes.iter().map(|node| nodes.partition_point(|other| other < node)).collect();
        (Shape { regions: nodes.iter().map(|(location, _)| location.region).collect(), masks, first_on_node }, parts)
    }

    fn cuts(&self, levels: &[Vec<Quota>], steps: &mut u64) -> ShapeCuts {
        let mut cuts = BTreeMap::new();
        let mut fatal_subsets = vec![0.0; self.regions.len() + 1];
        let weight = 1.0 / levels.len() as f64;
        for quotas in levels {
            let quotas: Vec<(usize, u32)> =
                quotas.iter().map(|quota| (self.counting_owners(quota), quota.count)).collect();
            let misses_quota =
                |down: usize| quotas.iter().any(|(owners, count)| (owners & !down).count_ones() < *count);
            let is_fatal: Vec<bool> = (0..1 << self.regions.len()).map(misses_quota).collect();
            for down in (0..is_fatal.len()).filter(|&down| is_fatal[self.with_colocated_failures(down)]) {
                fatal_subsets[down.count_ones() as usize] += weight;
            }
            let relevant = quotas.iter().fold(0, |all, (owners, _)| all | owners);
            let masks: Vec<usize> = self.masks.iter().map(|mask| mask & relevant).collect();
            *steps += is_fatal.len() as u64;
            let mut search = CutSearch { masks: &masks, is_fatal: &is_fatal, found: Vec::new(), steps: &mut *steps };
            search.extend(0, 0, 0);
            for cut in search.found {
                *cuts.entry(cut).or_insert(0.0) += weight;
            }
        }
        ShapeCuts { cuts: cuts.into_iter().collect(), fatal_subsets }
    }

    /// Returns a bit mask of the owners that count towards `quota`.
    fn counting_owners(&self, quota: &Quota) -> usize {
        let mut bits = 0;
        for (owner, region) in self.regions.iter().enumerate() {
            if quota.region.is_none_or(|wanted| wanted == *region) {
                bits |= 1 << owner;
            }
        }
        bits
    }

    /// Adjusts the mask `down` so that owners on the same node all take the state of the first, whatever a burst draws
    /// for the others.
    fn with_colocated_failures(&self, down: usize) -> usize {
        (0..).zip(&self.first_on_node).map(|(owner, first)| (down >> first & 1) << owner).sum::<usize>()
    }
}

/// A depth-first search for the cuts of a shape at one consistency level.
struct CutSearch<'a> {
    masks: &'a [usize],
    /// Whether the quorum is lost, indexed by the bit mask of failed owners.
    is_fatal: &'a [bool],
    found: Vec<u64>,
    steps: &'a mut u64,
}

impl CutSearch<'_> {
    /// Finds the cuts that extend `chosen` with parts from index `from` onwards. `down` masks the owners already
    /// failed.
    fn extend(&mut self, from: usize, chosen: u64, down: usize) {
        let is_dead_end = !self.is_fatal[self.masks[from..].iter().fold(down, |down, mask| down | mask)];
        if is_dead_end || *self.steps > MAX_STEPS {
            return;
        }
        for part in from..self.masks.len() {
            if self.masks[part] & !down == 0 {
                continue;
            }
            *self.steps += 1;
            let chosen = chosen | 1 << part;
            let down = down | self.masks[part];
            let without =
                |left_out: usize| bits(chosen & !(1 << left_out)).fold(0, |down, part| down | self.masks[part]);
            if !self.is_fatal[down] {
                self.extend(part + 1, chosen, down);
            } else if bits(chosen).all(|left_out| !self.is_fatal[without(left_out)]) {
                self.found.push(chosen);
            }
        }
    }
}
