//! Estimates the loss of writes that were acknowledged while some of their owners were down (`docs/methods/nines.md`).
//!
//! Such a loss has three steps. Some owners are `down`, at least one of them with its data intact. The others accept a
//! write, and a `first` failure destroys some of them. Before that is repaired, the `rest` lose their disks. An owner
//! that restarts meanwhile does not help, since its hint may have been on the first disk.

use std::collections::BTreeMap;

use super::covers::{Covers, FailingDomain, Form, Width, choose};
use super::episode::mean;
use super::model::Model;
use super::repairs::{Repairs, Until};
use crate::kernel::math;
use crate::measure::metrics::RiskKind;
use crate::protocol::config::Quorum;
use crate::protocol::level::Quota;
use crate::scenario::build::failures::{FailureClass, YEAR, domains};
use crate::scenario::spec::FailureDomain;

/// The maximum number of ways to split covers into the three steps, which limits the running time.
const SPLITS_MAX: usize = 1 << 20;

/// The numbers of nodes, racks and regions, in that order.
type Counts = [u32; 3];

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Steps {
    down: Counts,
    /// The first failure: one part, or the nodes that one burst hits. `None` stands for any disk, namely that of the
    /// coordinator which holds the only hint.
    first: Option<(Width, u32)>,
    rest: Counts,
    /// Whether the `rest` alone still meet the write level. If so, they accept further writes, whose loss is counted by
    /// other sequences that have the first failure in `down`. This sequence then counts only the losses in which an
    /// owner restarts before the next failure.
    rest_meet_level: bool,
}

/// The ways in which a setting can lose a write that not all owners have.
pub struct ShortWrites {
    /// The failure classes that leave some nodes running, each with its domains.
    classes: Vec<(FailureClass, Vec<Vec<usize>>)>,
    /// For each failure sequence, the number of ways in which it can occur.
    ways: BTreeMap<Steps, f64>,
    /// Whether the counts may include ways that cannot occur.
    pub is_upper_bound: bool,
}

/// The expected numbers of losses per year.
pub struct Losses {
    pub all: f64,
    /// The losses that need several disk-destroying failures, and therefore depend on the repair time.
    pub during_repairs: f64,
}

/// Decides whether a set of running owners is enough to accept some client's write.
struct Acceptance<'a> {
    levels: Vec<&'a [Quota]>,
    /// Whether stand-ins hold the missing copies. In that case the copies are lost together only if they share a rack
    /// or region.
    has_stand_ins: bool,
}

impl ShortWrites {
    /// Enumerates the failure sequences. Returns `None` if there are too many.
    pub fn new(model: &Model<'_>, classes: &[FailureClass]) -> Option<ShortWrites> {
        let classes = classes.iter().map(|class| (class.clone(), domains(&model.name_table, class.failure_domain)));
        let classes: Vec<_> =
            classes.filter(|(class, class_domains)| width(class) == Width::Node || class_domains.len() > 1).collect();
        let mut partial = ShortWrites { classes, ways: BTreeMap::new(), is_upper_bound: false };
        if partial.classes.iter().all(|(class, _)| class.loses_disks) {
            return Some(partial);
        }
        let members = model.ranges.members.len();
        let copies = model.ranges.copies();
        let wide_classes = || partial.classes.iter().filter(|(class, _)| width(class) != Width::Node);
        let largest = wide_classes().flat_map(|(_, domains)| domains).map(Vec::len).max().unwrap_or(0);
        let cases = model.quorums.cases(RiskKind::Writes);
        let has_stand_ins = model.ranges.has_stand_ins && cases.iter().any(|case| case.quorum == Quorum::Sloppy);
        // A single stand-in, or one rack of them, can be down as well.
        let has_enough_stand_ins = members >= copies + largest.max(2);
        partial.is_upper_bound =
            has_stand_ins && (!has_enough_stand_ins || wide_classes().any(|(class, _)| class.loses_disks));
        let counted = cases.iter().filter(|case| case.quorum == Quorum::Strict || !has_enough_stand_ins);
        let acceptance =
            Acceptance { levels: counted.flat_map(|case| &case.levels).map(Vec::as_slice).collect(), has_stand_ins };

        let has_regions = acceptance.levels.iter().copied().flatten().any(|quota| quota.region.is_some());
        let covers = Covers::count(&model.ranges, &partial.parts(model, has_regions))?;
        partial.is_upper_bound |= covers.are_upper_bounds;
        let mut splits = 0;
        for (shape, count) in &covers.counts {
            partial.add(shape, *count, &acceptance, &mut splits)?;
        }
        Some(partial)
    }

    /// Returns, for each node, the failure domains that contain it and can fail, widest first.
    fn parts(&self, model: &Model<'_>, has_regions: bool) -> Vec<Vec<FailingDomain>> {
        let mut parts = vec![Vec::new(); model.ranges.owned.len()];
        for (level, failure_domain) in [
            (Width::Region, FailureDomain::Region),
            (Width::Rack, FailureDomain::Rack),
            (Width::Node, FailureDomain::Node),
        ] {
            let can_fail = self.classes.iter().any(|(class, _)| self::width(class) == level);
            if can_fail {
                for domain in &domains(&model.name_table, failure_domain) {
                    let region = if has_regions { model.quorums.regions[domain[0]] } else { 0 };
                    for &node in domain {
                        parts[node].push(FailingDomain { width: level, region, name: domain[0] });
                    }
                }
            }
        }
        parts
    }

    /// Adds the ways in which `count` covers of this shape can be split into the three steps. Returns `None` if
    /// `splits` exceeds its limit.
    fn add(&mut self, shape: &Form, count: f64, acceptance: &Acceptance<'_>, splits: &mut usize) -> Option<()> {
        let all_parts = vec![true; shape.parts.len()];
        if acceptance.levels.iter().any(|quotas| quotas.is_empty()) {
            *self
                .ways
                .entry(Steps {
                    down: counts_by_width(shape, &all_parts),
                    first: None,
                    rest: [0; 3],
                    rest_meet_level: false,
                })
                .or_insert(0.0) += count;
        }
        for (holders, ways) in subsets(shape, &all_parts) {
            if holders == all_parts || !acceptance.is_met(shape, &holders) {
                continue;
            }
            let down: Vec<bool> = difference(&all_parts, &holders);
            for (first, first_ways) in subsets(shape, &holders) {
                *splits += 1;
                let first_part = match counts_by_width(shape, &first) {
                    [nodes, 0, 0] if nodes > 0 => (Width::Node, nodes),
                    [0, 1, 0] => (Width::Rack, 1),
                    [0, 0, 1] => (Width::Region, 1),
                    _ => continue,
                };
                let rest: Vec<bool> = difference(&holders, &first);
                let rest_meet_level = acceptance.is_met(shape, &rest);
                let sequence = Steps {
                    down: counts_by_width(shape, &down),
                    first: Some(first_part),
                    rest: counts_by_width(shape, &rest),
                    rest_meet_level,
                };
                *self.ways.entry(sequence).or_insert(0.0) += count * ways * first_ways;
            }
            if *splits > SPLITS_MAX {
                return None;
            }
        }
        Some(())
    }

    /// Returns whether any write can be acknowledged with fewer copies than owners.
    pub fn can_happen(&self) -> bool {
        !self.ways.is_empty()
    }

    /// Returns the expected losses per year. `lag` is the nanoseconds that a restarted owner needs to catch up, and
    /// `excluded` names a failure class to ignore.
    pub fn per_year(&self, repairs: &Repairs, lag: f64, excluded: Option<&str>) -> Losses {
        let mut all_failures = FailureRates(Vec::new());
        let mut disk_failures = FailureRates(Vec::new());
        let mut disk_rates = Vec::new();
        for (class, domains) in self.classes.iter().filter(|(class, _)| Some(class.name.as_str()) != excluded) {
            let failure = FailureRate {
                width: width(class),
                burst: if let FailureDomain::Burst(chance) = class.failure_domain { Some(chance) } else { None },
                rate: class.rate,
                lasts: mean(domains.iter().map(|domain| repairs.down_for(class, domain, Until::Set))),
            };
            if class.loses_disks {
                disk_failures.0.push(failure);
                disk_rates.push(class.rate * domains.len() as f64);
            }
            all_failures.0.push(failure);
        }
        let total_disk_rate: f64 = disk_rates.iter().sum();

        let rate = |(sequence, ways): (&Steps, &f64)| {
            // Exclude overlaps in which all down nodes lost their disks: those also lose older data, and are counted as
            // such.
            let [with_outages, disks_only] =
                [&all_failures, &disk_failures].map(|failures| failures.together(sequence.down));
            let start_rate = (with_outages.rate - disks_only.rate).max(0.0);
            let time_behind = (with_outages.time - disks_only.time).max(0.0) + lag * start_rate;
            let restart_probability = |window: f64| {
                if time_behind > 0.0 { start_rate * window / (time_behind + start_rate * window) } else { 0.0 }
            };
            let counted_fraction =
                |window: f64| if sequence.rest_meet_level { restart_probability(window) } else { 1.0 };
            ways * time_behind
                * sequence.first.map_or(total_disk_rate, |first| {
                    disk_failures.rate_of_sequence(first, sequence.rest, &counted_fraction)
                })
        };
        // Each loss ends with a failure that destroys a disk.
        let per_year = |rate: f64| rate.min(total_disk_rate) * YEAR.0 as f64;
        Losses {
            all: per_year(self.ways.iter().map(rate).sum()),
            during_repairs: per_year(self.ways.iter().filter(|(sequence, _)| sequence.rest != [0; 3]).map(rate).sum()),
        }
    }
}

impl Acceptance<'_> {
    fn is_met(&self, shape: &Form, running: &[bool]) -> bool {
        let running = || (0..running.len()).filter(|&index| running[index]);
        let meets = |owners: &Vec<u32>, quotas: &[Quota]| {
            quotas.iter().all(|quota| {
                let counted =
                    running().filter(|&index| quota.region.is_none_or(|region| region == shape.parts[index].1));
                counted.map(|index| owners[index]).sum::<u32>() >= quota.count
            })
        };
        let is_level_met = shape.owners.iter().any(|owners| self.levels.iter().any(|quotas| meets(owners, quotas)));
        running().any(|index| is_level_met || self.has_stand_ins && shape.parts[index].0 != Width::Node)
    }
}

/// Enumerates the subsets of the parts selected by `among`. The nodes of a region are interchangeable, so subsets with
/// equally many of them are returned once, with their multiplicity.
fn subsets(shape: &Form, among: &[bool]) -> Vec<(Vec<bool>, f64)> {
    let indices: Vec<usize> = (0..among.len()).filter(|&index| among[index]).collect();
    let mut result = vec![(vec![false; among.len()], 1.0)];
    for group in indices.chunk_by(|left, right| are_interchangeable(shape, left, right)) {
        let extend = |(chosen, ways): &(Vec<bool>, f64), count: usize| {
            let mut chosen = chosen.clone();
            for &index in &group[..count] {
                chosen[index] = true;
            }
            (chosen, ways * choose(group.len(), count))
        };
        result = result.iter().flat_map(|prefix| (0..=group.len()).map(move |count| extend(prefix, count))).collect();
    }
    result
}

fn are_interchangeable(shape: &Form, left: &usize, right: &usize) -> bool {
    shape.parts[*left] == shape.parts[*right]
        && shape.parts[*left].0 == Width::Node
        && shape.owners.iter().all(|owners| owners[*left] == owners[*right])
}

fn width(class: &FailureClass) -> Width {
    match class.failure_domain {
        FailureDomain::Node | FailureDomain::Burst(_) => Width::Node,
        FailureDomain::Rack => Width::Rack,
        FailureDomain::Region => Width::Region,
    }
}

/// How often a failure class takes down an average part, and for how long.
#[derive(Clone, Copy)]
struct FailureRate {
    width: Width,
    /// For a burst, the probability that it hits a given node.
    burst: Option<f64>,
    rate: f64,
    lasts: f64,
}

struct FailureRates(Vec<FailureRate>);

/// Statistics of several parts being down at the same time.
#[derive(Clone, Copy)]
struct Overlap {
    /// The fraction of time in which all the parts are down.
    time: f64,
    /// How often such an overlap begins, per nanosecond.
    rate: f64,
}

impl FailureRates {
    /// Returns the overlap of `counts` parts while a burst holds each node down with probability `hit`.
    fn during(&self, counts: Counts, hit: f64) -> Overlap {
        let mut overlap = Overlap { time: 1.0, rate: 0.0 };
        for (level, count) in [Width::Node, Width::Rack, Width::Region].into_iter().zip(counts) {
            let matching = || self.0.iter().filter(|failure| failure.width == level && failure.burst.is_none());
            let up = if level == Width::Node { 1.0 - hit } else { 1.0 };
            let odds: f64 = matching().map(|failure| failure.rate * failure.lasts).sum();
            let time = (odds + (1.0 - up)) / (1.0 + odds);
            let rate = matching().map(|failure| failure.rate).sum::<f64>() * up / (1.0 + odds);
            for _ in 0..count {
                overlap = Overlap { time: overlap.time * time, rate: overlap.rate * time + overlap.time * rate };
            }
        }
        overlap
    }

    /// Returns the overlap of `counts` parts, assuming at most one burst at a time.
    fn together(&self, counts: Counts) -> Overlap {
        let without_bursts = self.during(counts, 0.0);
        self.0.iter().filter_map(|failure| Some((failure, self.during(counts, failure.burst?)))).fold(
            without_bursts,
            |total, (failure, in_burst)| {
                let load = failure.rate * failure.lasts;
                let extra_time = in_burst.time - without_bursts.time;
                let rate =
                    total.rate + failure.rate * extra_time + load * (in_burst.rate - without_bursts.rate).max(0.0);
                Overlap { time: total.time + load * extra_time, rate }
            },
        )
    }

    /// Returns how often `count` parts of this level fail simultaneously, and the `rest` fail before any of them is
    /// back. `counted_fraction` maps the downtime of the first parts to the fraction of these events that counts.
    fn rate_of_sequence(
        &self,
        (level, count): (Width, u32),
        rest: Counts,
        counted_fraction: &dyn Fn(f64) -> f64,
    ) -> f64 {
        let without_bursts = self.during(rest, 0.0);
        let with_bursts = self.together(rest);
        let others = f64::from(rest.iter().sum::<u32>());
        let probability_rest_fail = |window: f64| {
            // The rest take time to fail one by one. This is exact for equal durations, and for exponential ones with
            // up to two parts.
            let accumulation_time = if without_bursts.rate > 0.0 {
                (others - 1.0) * others * without_bursts.time / without_bursts.rate
            } else {
                0.0
            };
            let one_by_one =
                if window > 0.0 { without_bursts.rate * window / (window + accumulation_time) } else { 0.0 };
            if others == 0.0 { 1.0 } else { (window * (one_by_one + with_bursts.rate - without_bursts.rate)).min(1.0) }
        };
        let sequence_rate = |failure: &FailureRate| {
            let chance = failure.burst.map_or(f64::from(count == 1), |chance| math::pow(chance, count.into()));
            failure.rate * chance * probability_rest_fail(failure.lasts) * counted_fraction(failure.lasts)
        };
        self.0.iter().filter(|failure| failure.width == level).map(sequence_rate).sum()
    }
}

fn difference(set: &[bool], removed: &[bool]) -> Vec<bool> {
    set.iter().zip(removed).map(|(left, right)| *left && !right).collect()
}

/// Counts the nodes, racks and regions among the chosen parts.
fn counts_by_width(shape: &Form, chosen: &[bool]) -> [u32; 3] {
    let count_at =
        |level| (0..chosen.len()).filter(|&index| chosen[index] && shape.parts[index].0 == level).count() as u32;
    [Width::Node, Width::Rack, Width::Region].map(count_at)
}
