//! Estimates the loss of writes that were acknowledged while some of their owners were down (`docs/methods/nines.md`).
//!
//! Such a loss has three steps. Some owners are `down`, at least one of them with its data intact. The others accept a
//! write, and a `first` failure destroys some of them. Before that is repaired, the `rest` lose their disks. An owner
//! that restarts meanwhile does not help, since its hint may have been on the first disk.

use std::collections::BTreeMap;

use dynamo_sim_core::kernel::math;
use dynamo_sim_core::measure::RiskKind;
use dynamo_sim_core::protocol::{Quorum, Quota};
use dynamo_sim_scenario::build::{FailureClass, YEAR, domain_members};
use dynamo_sim_scenario::spec::FailureDomain;

use super::covers::{CoverCounts, CoverShape, DomainId, DomainLevel, binomial};
use super::episode::mean;
use super::model::RepairModel;
use super::repairs::{RepairMilestone, RepairTimes};

/// The maximum number of ways to split covers into the three steps, which limits the running time.
const MAX_SPLITS: usize = 1 << 20;

/// The numbers of nodes, racks and regions, in that order.
type DomainCounts = [u32; 3];

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct FailureSequence {
    down: DomainCounts,
    /// The level and count of what the first failure destroys: one node, rack or region, or several nodes hit by one
    /// burst. `None` means that no owner has the write, so the first failure is that of the coordinator with the only
    /// hint, which may be any node.
    first: Option<(DomainLevel, u32)>,
    rest: DomainCounts,
    /// Whether the owners in `rest` are enough to accept writes on their own. If so, the loss of those later writes
    /// belongs to other sequences, which have the first failure in `down`. To avoid counting twice, this sequence then
    /// counts only the losses in which an owner restarts before the next failure.
    rest_meet_level: bool,
}

/// The ways in which a setting can lose a write that not all owners have.
pub(super) struct PartialWriteLoss {
    /// The failure classes that do not take down the whole cluster, each with the nodes of each of its domains.
    classes: Vec<(FailureClass, Vec<Vec<usize>>)>,
    /// For each failure sequence, the number of ways in which it can occur.
    sequence_counts: BTreeMap<FailureSequence, f64>,
    /// Whether the counts may include ways that cannot occur.
    pub is_upper_bound: bool,
}

/// The expected numbers of losses per year.
pub(super) struct YearlyLosses {
    pub total: f64,
    /// The losses that need several disk-destroying failures, and therefore depend on the repair time.
    pub during_repairs: f64,
}

/// Decides whether a set of running owners is enough to accept some client's write.
struct WriteAcceptance<'a> {
    levels: Vec<&'a [Quota]>,
    /// Whether stand-ins hold the copies that down owners miss. The write then has all its copies, but may still be
    /// lost if a rack or region takes the stand-ins down with the owners.
    has_stand_ins: bool,
}

impl PartialWriteLoss {
    /// Enumerates the failure sequences. Returns `None` if there are too many.
    pub(super) fn new(model: &RepairModel<'_>, classes: &[FailureClass]) -> Option<PartialWriteLoss> {
        let classes =
            classes.iter().map(|class| (class.clone(), domain_members(&model.name_table, class.failure_domain)));
        let classes: Vec<_> = classes
            .filter(|(class, class_domains)| domain_level(class) == DomainLevel::Node || class_domains.len() > 1)
            .collect();
        let mut partial = PartialWriteLoss { classes, sequence_counts: BTreeMap::new(), is_upper_bound: false };
        if partial.classes.iter().all(|(class, _)| class.loses_disks) {
            return Some(partial);
        }
        let members = model.ranges.members.len();
        let copies = model.ranges.replication_factor();
        let wide_classes = || partial.classes.iter().filter(|(class, _)| domain_level(class) != DomainLevel::Node);
        let largest = wide_classes().flat_map(|(_, domains)| domains).map(Vec::len).max().unwrap_or(0);
        let cases = model.quorums.cases(RiskKind::Writes);
        let has_stand_ins = model.ranges.has_stand_ins && cases.iter().any(|case| case.quorum == Quorum::Sloppy);
        // Stand-ins can fail too, so rely on them only if there are at least two, and as many as the largest rack or
        // region that can fail has nodes.
        let has_enough_stand_ins = members >= copies + largest.max(2);
        partial.is_upper_bound =
            has_stand_ins && (!has_enough_stand_ins || wide_classes().any(|(class, _)| class.loses_disks));
        let counted = cases.iter().filter(|case| case.quorum == Quorum::Strict || !has_enough_stand_ins);
        let acceptance = WriteAcceptance {
            levels: counted.flat_map(|case| &case.levels).map(Vec::as_slice).collect(),
            has_stand_ins,
        };

        let has_regions = acceptance.levels.iter().copied().flatten().any(|quota| quota.region.is_some());
        let covers = CoverCounts::count(&model.ranges, &partial.node_domains(model, has_regions))?;
        partial.is_upper_bound |= covers.are_upper_bounds;
        let mut splits = 0;
        for (shape, count) in &covers.counts {
            partial.add_sequences(shape, *count, &acceptance, &mut splits)?;
        }
        Some(partial)
    }

    /// Returns, for each node, the failure domains that contain it and can fail, widest first.
    fn node_domains(&self, model: &RepairModel<'_>, has_regions: bool) -> Vec<Vec<DomainId>> {
        let mut parts = vec![Vec::new(); model.ranges.owned.len()];
        for (level, failure_domain) in [
            (DomainLevel::Region, FailureDomain::Region),
            (DomainLevel::Rack, FailureDomain::Rack),
            (DomainLevel::Node, FailureDomain::Node),
        ] {
            let can_fail = self.classes.iter().any(|(class, _)| self::domain_level(class) == level);
            if can_fail {
                for domain in &domain_members(&model.name_table, failure_domain) {
                    let region = if has_regions { model.quorums.regions[domain[0]] } else { 0 };
                    for &node in domain {
                        parts[node].push(DomainId { level, region, first_node: domain[0] });
                    }
                }
            }
        }
        parts
    }

    /// Adds the ways in which `count` covers of this shape can be split into the three steps. Returns `None` if
    /// `splits` exceeds its limit.
    fn add_sequences(
        &mut self,
        shape: &CoverShape,
        count: f64,
        acceptance: &WriteAcceptance<'_>,
        splits: &mut usize,
    ) -> Option<()> {
        let all_parts = vec![true; shape.parts.len()];
        if acceptance.levels.iter().any(|quotas| quotas.is_empty()) {
            *self
                .sequence_counts
                .entry(FailureSequence {
                    down: count_by_level(shape, &all_parts),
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
                let first_part = match count_by_level(shape, &first) {
                    [nodes, 0, 0] if nodes > 0 => (DomainLevel::Node, nodes),
                    [0, 1, 0] => (DomainLevel::Rack, 1),
                    [0, 0, 1] => (DomainLevel::Region, 1),
                    _ => continue,
                };
                let rest: Vec<bool> = difference(&holders, &first);
                let rest_meet_level = acceptance.is_met(shape, &rest);
                let sequence = FailureSequence {
                    down: count_by_level(shape, &down),
                    first: Some(first_part),
                    rest: count_by_level(shape, &rest),
                    rest_meet_level,
                };
                *self.sequence_counts.entry(sequence).or_insert(0.0) += count * ways * first_ways;
            }
            if *splits > MAX_SPLITS {
                return None;
            }
        }
        Some(())
    }

    /// Returns whether any write can be acknowledged with fewer copies than owners.
    pub(super) fn is_possible(&self) -> bool {
        !self.sequence_counts.is_empty()
    }

    /// Returns the expected losses per year. `lag` is the nanoseconds that a restarted owner needs to catch up, and
    /// `excluded` names a failure class to ignore.
    pub(super) fn losses_per_year(&self, repairs: &RepairTimes, lag: f64, excluded: Option<&str>) -> YearlyLosses {
        let mut all_failures = FailureRates(Vec::new());
        let mut disk_failures = FailureRates(Vec::new());
        let mut disk_rates = Vec::new();
        for (class, domains) in self.classes.iter().filter(|(class, _)| Some(class.name.as_str()) != excluded) {
            let failure = FailureRate {
                level: domain_level(class),
                burst: if let FailureDomain::Burst(chance) = class.failure_domain { Some(chance) } else { None },
                rate: class.rate,
                mean_duration: mean(
                    domains.iter().map(|domain| repairs.mean_downtime(class, domain, RepairMilestone::OwnerSet)),
                ),
            };
            if class.loses_disks {
                disk_failures.0.push(failure);
                disk_rates.push(class.rate * domains.len() as f64);
            }
            all_failures.0.push(failure);
        }
        let total_disk_rate: f64 = disk_rates.iter().sum();

        let rate = |(sequence, ways): (&FailureSequence, &f64)| {
            // Exclude overlaps in which all down nodes lost their disks: those also lose older data, and are counted as
            // such.
            let [with_outages, disks_only] =
                [&all_failures, &disk_failures].map(|failures| failures.overlap(sequence.down));
            let start_rate = (with_outages.rate - disks_only.rate).max(0.0);
            let time_behind = (with_outages.time_fraction - disks_only.time_fraction).max(0.0) + lag * start_rate;
            let restart_probability = |window: f64| {
                if time_behind > 0.0 { start_rate * window / (time_behind + start_rate * window) } else { 0.0 }
            };
            let counted_fraction =
                |window: f64| if sequence.rest_meet_level { restart_probability(window) } else { 1.0 };
            ways * time_behind
                * sequence.first.map_or(total_disk_rate, |first| {
                    disk_failures.sequence_rate(first, sequence.rest, &counted_fraction)
                })
        };
        // Each loss ends with a failure that destroys a disk.
        let per_year = |rate: f64| rate.min(total_disk_rate) * YEAR.0 as f64;
        YearlyLosses {
            total: per_year(self.sequence_counts.iter().map(rate).sum()),
            during_repairs: per_year(
                self.sequence_counts.iter().filter(|(sequence, _)| sequence.rest != [0; 3]).map(rate).sum(),
            ),
        }
    }
}

impl WriteAcceptance<'_> {
    fn is_met(&self, shape: &CoverShape, running: &[bool]) -> bool {
        let running = || (0..running.len()).filter(|&index| running[index]);
        let meets = |owners: &Vec<u32>, quotas: &[Quota]| {
            quotas.iter().all(|quota| {
                let counted =
                    running().filter(|&index| quota.region.is_none_or(|region| region == shape.parts[index].1));
                counted.map(|index| owners[index]).sum::<u32>() >= quota.count
            })
        };
        let is_level_met = shape.owners.iter().any(|owners| self.levels.iter().any(|quotas| meets(owners, quotas)));
        running().any(|index| is_level_met || self.has_stand_ins && shape.parts[index].0 != DomainLevel::Node)
    }
}

/// Enumerates the subsets of the parts selected by `among`, each with the number of subsets that it represents. Nodes
/// in one region are interchangeable, so subsets that differ only in which of them they contain are returned once.
fn subsets(shape: &CoverShape, among: &[bool]) -> Vec<(Vec<bool>, f64)> {
    let indices: Vec<usize> = (0..among.len()).filter(|&index| among[index]).collect();
    let mut result = vec![(vec![false; among.len()], 1.0)];
    for group in indices.chunk_by(|left, right| are_interchangeable(shape, left, right)) {
        let extend = |(chosen, ways): &(Vec<bool>, f64), count: usize| {
            let mut chosen = chosen.clone();
            for &index in &group[..count] {
                chosen[index] = true;
            }
            (chosen, ways * binomial(group.len(), count))
        };
        result = result.iter().flat_map(|prefix| (0..=group.len()).map(move |count| extend(prefix, count))).collect();
    }
    result
}

fn are_interchangeable(shape: &CoverShape, left: &usize, right: &usize) -> bool {
    shape.parts[*left] == shape.parts[*right]
        && shape.parts[*left].0 == DomainLevel::Node
        && shape.owners.iter().all(|owners| owners[*left] == owners[*right])
}

fn domain_level(class: &FailureClass) -> DomainLevel {
    match class.failure_domain {
        FailureDomain::Node | FailureDomain::Burst(_) => DomainLevel::Node,
        FailureDomain::Rack => DomainLevel::Rack,
        FailureDomain::Region => DomainLevel::Region,
    }
}

/// How often a failure class takes down an average part, and for how long.
#[derive(Clone, Copy)]
struct FailureRate {
    level: DomainLevel,
    /// For a burst, the probability that it hits a given node.
    burst: Option<f64>,
    rate: f64,
    mean_duration: f64,
}

struct FailureRates(Vec<FailureRate>);

/// Statistics of several parts being down at the same time.
#[derive(Clone, Copy)]
struct Overlap {
    /// The fraction of time in which all the parts are down.
    time_fraction: f64,
    /// How often such an overlap begins, per nanosecond.
    rate: f64,
}

impl FailureRates {
    /// Returns how often and how long the given numbers of nodes, racks and regions are all down at once, during a
    /// burst that holds each node down with probability `hit`.
    fn overlap_during_burst(&self, counts: DomainCounts, hit: f64) -> Overlap {
        let mut overlap = Overlap { time_fraction: 1.0, rate: 0.0 };
        for (level, count) in [DomainLevel::Node, DomainLevel::Rack, DomainLevel::Region].into_iter().zip(counts) {
            let matching = || self.0.iter().filter(|failure| failure.level == level && failure.burst.is_none());
            let up = if level == DomainLevel::Node { 1.0 - hit } else { 1.0 };
            let odds: f64 = matching().map(|failure| failure.rate * failure.mean_duration).sum();
            let time = (odds + (1.0 - up)) / (1.0 + odds);
            let rate = matching().map(|failure| failure.rate).sum::<f64>() * up / (1.0 + odds);
            for _ in 0..count {
                overlap = Overlap {
                    time_fraction: overlap.time_fraction * time,
                    rate: overlap.rate * time + overlap.time_fraction * rate,
                };
            }
        }
        overlap
    }

    /// Returns how often and how long the given numbers of nodes, racks and regions are all down at once, assuming at
    /// most one burst at a time.
    fn overlap(&self, counts: DomainCounts) -> Overlap {
        let without_bursts = self.overlap_during_burst(counts, 0.0);
        self.0.iter().filter_map(|failure| Some((failure, self.overlap_during_burst(counts, failure.burst?)))).fold(
            without_bursts,
            |total, (failure, in_burst)| {
                let load = failure.rate * failure.mean_duration;
                let extra_time = in_burst.time_fraction - without_bursts.time_fraction;
                let rate =
                    total.rate + failure.rate * extra_time + load * (in_burst.rate - without_bursts.rate).max(0.0);
                Overlap { time_fraction: total.time_fraction + load * extra_time, rate }
            },
        )
    }

    /// Returns how often `count` parts of this level fail simultaneously, and the `rest` fail before any of them is
    /// back. `counted_fraction` maps the downtime of the first parts to the fraction of these events that counts.
    fn sequence_rate(
        &self,
        (level, count): (DomainLevel, u32),
        rest: DomainCounts,
        counted_fraction: &dyn Fn(f64) -> f64,
    ) -> f64 {
        let without_bursts = self.overlap_during_burst(rest, 0.0);
        let with_bursts = self.overlap(rest);
        let others = f64::from(rest.iter().sum::<u32>());
        let probability_rest_fail = |window: f64| {
            // Separate failures take time to pile up, which leaves less of the window for the last one. The formula is
            // exact for equal durations, and for exponential ones with up to two parts.
            let accumulation_time = if without_bursts.rate > 0.0 {
                (others - 1.0) * others * without_bursts.time_fraction / without_bursts.rate
            } else {
                0.0
            };
            let one_by_one =
                if window > 0.0 { without_bursts.rate * window / (window + accumulation_time) } else { 0.0 };
            if others == 0.0 { 1.0 } else { (window * (one_by_one + with_bursts.rate - without_bursts.rate)).min(1.0) }
        };
        let sequence_rate = |failure: &FailureRate| {
            let chance = failure.burst.map_or(f64::from(count == 1), |chance| math::pow(chance, count.into()));
            failure.rate
                * chance
                * probability_rest_fail(failure.mean_duration)
                * counted_fraction(failure.mean_duration)
        };
        self.0.iter().filter(|failure| failure.level == level).map(sequence_rate).sum()
    }
}

fn difference(set: &[bool], removed: &[bool]) -> Vec<bool> {
    set.iter().zip(removed).map(|(left, right)| *left && !right).collect()
}

/// Counts the nodes, racks and regions among the chosen parts.
fn count_by_level(shape: &CoverShape, chosen: &[bool]) -> [u32; 3] {
    let count_at =
        |level| (0..chosen.len()).filter(|&index| chosen[index] && shape.parts[index].0 == level).count() as u32;
    [DomainLevel::Node, DomainLevel::Rack, DomainLevel::Region].map(count_at)
}
