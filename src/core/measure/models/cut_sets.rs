//! The minimal cuts of a ring, and the sums over them that give the rates of rare failures (`docs/methods/nines.md`).
//!
//! A part fails as a whole: a node, a rack or a region. A cut of a key range is a minimal set of parts without which its
//! owners miss a quota. Parts fail and come back independently. What takes them down, and for how long, is not known here.

use std::collections::BTreeMap;

use crate::kernel::map::Map;
use crate::kernel::math;
use crate::kernel::rng::derive;
use crate::protocol::level::Quota;

/// The most owners of a range. All subsets of them are looked at.
pub const MAX_OWNERS: usize = 16;
/// The most distinct cuts, which bounds the memory.
pub const MAX_CUT_SETS: usize = 1 << 23;
/// The most sets of parts that are looked at, which bounds the time.
const STEPS_MAX: u64 = 1 << 27;

/// Where a node is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct NodeLocation {
    region: u32,
    domains: [Option<u32>; 2],
}

impl NodeLocation {
    /// `domains` are the parts of its region and its rack, if those can fail. Their numbers follow those of the nodes.
    pub fn new(region: u32, domains: [Option<u32>; 2]) -> NodeLocation {
        NodeLocation { region, domains }
    }
}

/// Failures of many nodes at once, anywhere in the cluster.
#[derive(Clone, Copy, Debug)]
pub struct FailureBurst {
    rate: f64,
    chance: f64,
    lasts: f64,
}

impl FailureBurst {
    /// It comes at this rate, hits each node with this chance, and lasts this long on average.
    pub fn new(rate: f64, chance: f64, lasts: f64) -> FailureBurst {
        FailureBurst { rate, chance, lasts }
    }

    /// How many are in progress on average.
    pub fn mean_active(self) -> f64 {
        self.rate * self.lasts
    }
}

/// How a part fails.
#[derive(Clone, Copy, Debug, Default)]
pub struct FailureModel {
    rate: f64,
    /// Its time down over its time up.
    odds: f64,
}

impl FailureModel {
    /// Adds failures that come at this rate while it is up, and last this long on average.
    pub fn add_failure_mode(&mut self, rate: f64, down_for: f64) {
        self.rate += rate;
        self.odds += rate * down_for;
    }

    /// The share of time in which it is down.
    pub fn unavailability(self) -> f64 {
        self.odds / (1.0 + self.odds)
    }

    /// Its failures in a unit of time.
    fn frequency(self) -> f64 {
        self.rate / (1.0 + self.odds)
    }
}

/// How often and for how long ranges lose their quorum. Each number is an upper bound, since cuts that are down
/// together count one by one.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
#[non_exhaustive]
pub struct OutageRates {
    /// How often some range is cut off.
    pub outage_rate: f64,
    /// The share of the data that is cut off in a unit of time.
    pub data_outage_rate: f64,
    /// The share of time in which a range is cut off, averaged over the data.
    pub unavailability: f64,
}

/// The distinct cuts of all ranges.
#[derive(Clone, Debug, Default)]
pub struct MinimalCutSets {
    /// The parts of all cuts, one cut after the other.
    parts: Vec<u32>,
    sizes: Vec<u8>,
    /// By cut: the share of the requests that it cuts off.
    shares: Vec<f64>,
    /// The parts below this number are the nodes.
    nodes: usize,
    /// By size: the sum of the shares of the cuts that have only nodes.
    of_nodes: Vec<f64>,
    /// By size: how many subsets of a range's owners cut it off, averaged over the requests.
    fatal: Vec<f64>,
}

impl MinimalCutSets {
    /// `sets` are the owners of ranges, equally many in each, with their share of the data. A node may be among them several
    /// times. Requests need the quotas of one of the `levels`, in equal shares. `None` if there are too many owners or cuts.
    pub fn find(sets: &[(&[usize], f64)], sites: &[NodeLocation], levels: &[Vec<Quota>]) -> Option<MinimalCutSets> {
        let copies = sets.first().map(|set| set.0.len()).filter(|copies| *copies <= MAX_OWNERS)?;
        let by_size = vec![0.0; copies + 1];
        let mut cuts = MinimalCutSets {
            nodes: sites.len(),
            of_nodes: by_size.clone(),
            fatal: by_size,
            ..MinimalCutSets::default()
        };
        let mut shapes = BTreeMap::new();
        let mut steps = 0;
        // A cut is known by a sum of 64 random bits for each part, so that two of 2^23 collide in one ring of 500,000.
        let mut numbers: Map<u64, u32> = Map::default();
        for &(owners, share) in sets {
            let (shape, parts) = Shape::of(owners, sites);
            if !shapes.contains_key(&shape) {
                shapes.insert(shape.clone(), shape.cuts(levels, &mut steps));
            }
            let found = &shapes[&shape];
            steps += found.cuts.len() as u64;
            if steps > STEPS_MAX || cuts.sizes.len() > MAX_CUT_SETS {
                return None;
            }
            for (all, part) in cuts.fatal.iter_mut().zip(&found.fatal) {
                *all += share * part;
            }
            for &(chosen, weight) in &found.cuts {
                let chosen_parts = || bits(chosen).map(|at| parts[at]);
                let key = chosen_parts().fold(0, |sum: u64, part| sum.wrapping_add(derive(1, part.into())));
                let size = chosen.count_ones() as usize;
                let number = *numbers.entry(key).or_insert_with(|| {
                    cuts.parts.extend(chosen_parts());
                    cuts.sizes.push(size as u8);
                    cuts.shares.push(0.0);
                    cuts.sizes.len() as u32 - 1
                });
                cuts.shares[number as usize] += share * weight;
                if chosen_parts().all(|part| (part as usize) < sites.len()) {
                    cuts.of_nodes[size] += share * weight;
                }
            }
        }
        Some(cuts)
    }

    /// The sum where the parts, by their numbers, fail like this. Up to two bursts are taken to overlap.
    pub fn outage_rates(&self, parts: &[FailureModel], bursts: &[FailureBurst]) -> OutageRates {
        let (baseline, ln_whole_at_baseline) = self.during(parts, 0.0);
        // What a burst adds while it lasts, and the chance that it cuts off a range that was whole.
        let added = |chance: f64| {
            let (OutageRates { outage_rate: events, data_outage_rate: data, unavailability: time }, ln_whole) =
                self.during(parts, chance);
            let more = OutageRates {
                outage_rate: events - baseline.outage_rate,
                data_outage_rate: data - baseline.data_outage_rate,
                unavailability: (time - baseline.unavailability).min(1.0),
            };
            (more, -math::exp_m1(ln_whole - ln_whole_at_baseline))
        };
        let alone: Vec<(OutageRates, f64)> = bursts.iter().map(|burst| added(burst.chance)).collect();
        let mut sum = baseline;
        for (burst, &(more, any)) in bursts.iter().zip(&alone) {
            sum.outage_rate += burst.rate * any + burst.mean_active() * more.outage_rate.max(0.0);
            sum.data_outage_rate +=
                burst.rate * more.unavailability + burst.mean_active() * more.data_outage_rate.max(0.0);
            sum.unavailability += burst.mean_active() * more.unavailability;
            for (earlier, &(its_more, its_any)) in bursts.iter().zip(&alone) {
                let (both, any_of_both) = added(burst.chance + (1.0 - burst.chance) * earlier.chance);
                let share = (both.unavailability - more.unavailability - its_more.unavailability).max(0.0);
                sum.outage_rate += earlier.mean_active() * burst.rate * (any_of_both - any - its_any).max(0.0);
                sum.data_outage_rate += earlier.mean_active() * burst.rate * share;
                sum.unavailability += earlier.mean_active() * burst.mean_active() / 2.0 * share;
            }
        }
        sum
    }

    /// The sum while a burst holds each node down with this chance. Also the logarithm of the chance that no cut is down.
    fn during(&self, parts: &[FailureModel], hit: f64) -> (OutageRates, f64) {
        let state = |(number, part): (usize, &FailureModel)| {
            let hit = if number < self.nodes { hit } else { 0.0 };
            (part.unavailability() + (1.0 - part.unavailability()) * hit, part.frequency() * (1.0 - hit))
        };
        let parts: Vec<(f64, f64)> = parts.iter().enumerate().map(state).collect();
        let mut sum = OutageRates::default();
        let mut ln_whole = 0.0;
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
            ln_whole += ln_survival_probability(1.0, down);
        }
        // A large burst takes several cuts of a range at once, so what it does by itself is counted exactly.
        let copies = self.fatal.len() - 1;
        for (size, (fatal, of_nodes)) in self.fatal.iter().zip(&self.of_nodes).enumerate() {
            sum.unavailability +=
                math::pow(hit, size as f64) * (fatal * math::pow(1.0 - hit, (copies - size) as f64) - of_nodes);
        }
        (sum, ln_whole)
    }
}

/// The logarithm of the chance that none of so many cuts is down, if each is with this chance. Where cuts share parts, the
/// true chance is greater (Harris 1960).
pub fn ln_survival_probability(cuts: f64, chance: f64) -> f64 {
    cuts * math::ln_1p(-chance)
}

fn bits(mut set: u64) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let lowest = (set != 0).then(|| set.trailing_zeros() as usize)?;
        set &= set - 1;
        Some(lowest)
    })
}

/// How the owners of a range are spread. Most ranges have the same shape, and so the same cuts but for their names.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Shape {
    /// By owner.
    regions: Vec<u32>,
    /// By part, the widest first: the owners that it takes down, as bits.
    masks: Vec<usize>,
    /// By owner: the first one on the same node.
    firsts: Vec<usize>,
}

struct ShapeCuts {
    /// Each as bits of parts, with the share of the levels that it is a cut of.
    cuts: Vec<(u64, f64)>,
    fatal: Vec<f64>,
}

impl Shape {
    /// Also returns the numbers of its parts.
    fn of(owners: &[usize], sites: &[NodeLocation]) -> (Shape, Vec<u32>) {
        let mut nodes: Vec<(NodeLocation, u32)> = owners.iter().map(|&owner| (sites[owner], owner as u32)).collect();
        nodes.sort_unstable();
        let mut parts = Vec::new();
        let mut masks = Vec::new();
        for (width, owner) in (0..3).flat_map(|width| (0..owners.len()).map(move |owner| (width, owner))) {
            let (site, node) = nodes[owner];
            let Some(part) = [site.domains[0], site.domains[1], Some(node)][width] else { continue };
            if parts.last() != Some(&part) {
                parts.push(part);
                masks.push(0);
            }
            masks[parts.len() - 1] |= 1 << owner;
        }
        let firsts = nodes.iter().map(|node| nodes.partition_point(|other| other < node)).collect();
        (Shape { regions: nodes.iter().map(|(site, _)| site.region).collect(), masks, firsts }, parts)
    }

    fn cuts(&self, levels: &[Vec<Quota>], steps: &mut u64) -> ShapeCuts {
        let mut cuts = BTreeMap::new();
        let mut fatal = vec![0.0; self.regions.len() + 1];
        let weight = 1.0 / levels.len() as f64;
        for quotas in levels {
            let quotas: Vec<(usize, u32)> =
                quotas.iter().map(|quota| (self.counting_owners(quota), quota.count)).collect();
            let misses = |down: usize| quotas.iter().any(|(owners, count)| (owners & !down).count_ones() < *count);
            let is_fatal: Vec<bool> = (0..1 << self.regions.len()).map(misses).collect();
            for down in (0..is_fatal.len()).filter(|&down| is_fatal[self.with_shared_fates(down)]) {
                fatal[down.count_ones() as usize] += weight;
            }
            let relevant = quotas.iter().fold(0, |all, (owners, _)| all | owners);
            let masks: Vec<usize> = self.masks.iter().map(|mask| mask & relevant).collect();
            *steps += is_fatal.len() as u64;
            let mut search = Search { masks: &masks, is_fatal: &is_fatal, found: Vec::new(), steps: &mut *steps };
            search.extend(0, 0, 0);
            for cut in search.found {
                *cuts.entry(cut).or_insert(0.0) += weight;
            }
        }
        ShapeCuts { cuts: cuts.into_iter().collect(), fatal }
    }

    /// The owners that count for a quota, as bits.
    fn counting_owners(&self, quota: &Quota) -> usize {
        let mut bits = 0;
        for (owner, region) in self.regions.iter().enumerate() {
            if quota.region.is_none_or(|wanted| wanted == *region) {
                bits |= 1 << owner;
            }
        }
        bits
    }

    /// Owners on one node share the fate of the first, whatever a burst draws for the others.
    fn with_shared_fates(&self, down: usize) -> usize {
        (0..).zip(&self.firsts).map(|(owner, first)| (down >> first & 1) << owner).sum::<usize>()
    }
}

/// The search for the cuts of a shape at one level.
struct Search<'a> {
    masks: &'a [usize],
    /// By the owners that are down.
    is_fatal: &'a [bool],
    found: Vec<u64>,
    steps: &'a mut u64,
}

impl Search<'_> {
    /// Finds the cuts that have the `chosen` parts, which take these owners down, and others from the part `from` on.
    fn extend(&mut self, from: usize, chosen: u64, down: usize) {
        let is_hopeless = !self.is_fatal[self.masks[from..].iter().fold(down, |down, mask| down | mask)];
        if is_hopeless || *self.steps > STEPS_MAX {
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
