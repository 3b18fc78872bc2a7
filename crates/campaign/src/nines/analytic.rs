//! Computes the risks of a setting as sums over its cut sets, with their main causes and the direction of any bias. A
//! cut set is a minimal set of nodes, racks or regions whose joint failure loses data or a quorum.

use std::collections::BTreeSet;

use dynamo_sim_core::measure::{FailureBurst, FailureModel, MinimalCutSets, NodeLocation, RiskKind};
use dynamo_sim_scenario::build::{FailureClass, YEAR, domain_members};
use dynamo_sim_scenario::spec::FailureDomain;

use super::episode::mean;
use super::model::RepairModel;
use super::quorums::QuorumRequirement;
use super::repairs::{RepairMilestone, RepairTimes};
use super::setting_risks::Cause;

/// A failure class is significant if at least this fraction of a risk would vanish without it.
pub(super) const SIGNIFICANT_FRACTION: f64 = 0.1;
/// The sum is marked as an upper bound if, on average, more than this many of the nodes that share data with a failed
/// node are down too. At this level it counts about a tenth of the events twice.
pub(super) const OVERLAP_THRESHOLD: f64 = 0.2;
/// The sum is marked as possibly too low if, on average, more than this many failure bursts are in progress. It ignores
/// overlaps of three or more bursts, which then begin to matter.
const BURST_OVERLAP_THRESHOLD: f64 = 0.1;
/// The number of nodes sampled to estimate the mean number of neighbours.
const SAMPLED_NODES: usize = 16;

pub(super) const SLOW_REPAIR: &str =
    "copying data dominates the repair time and a second failure slows it down, so losses may be twice as frequent";
const STALLED_REPLACEMENT: &str = "a replacement node cannot copy its data while the other replicas are down, so the \
     time without a quorum may be several times longer";
const OVERLAPPING_BURSTS: &str =
    "failure bursts often overlap, but the analytic estimate ignores overlaps of more than two";
const LONG_QUEUE: &str = "nodes that lose their disks together are replaced one at a time; the analytic estimate assumes the average \
     wait, so losses and outages may be three times as frequent";
pub(super) const SMALLER_CLIENT_N: &str =
    "clients that set a smaller `n` use only some of a key's owners, so their risks may be far higher";
/// The factor by which the failures of `Perturbation::frozen_class` are made both rarer and longer. They then cover the
/// same fraction of time, but almost never start.
const FREEZE_FACTOR: f64 = 1e12;

/// The failure classes that can cause a risk, and the cut sets that they form.
pub(super) struct FaultTree {
    /// Each failure class with the nodes of each of its domains.
    classes: Vec<(FailureClass, Vec<Vec<usize>>)>,
    nodes: usize,
    cut_sets: MinimalCutSets,
}

/// The analytic estimate of one risk.
#[derive(Clone, Debug)]
pub(super) struct AnalyticEstimate {
    pub kind: RiskKind,
    /// The sum over cut sets: an amount per year, or a fraction of time.
    pub sum: f64,
    pub cause: Cause,
    /// Whether more than one failure class can cause the risk.
    pub has_several_causes: bool,
    /// Whether the sum counts many events more than once.
    pub is_upper_bound: bool,
    /// The reason why the sum may be too low, if any.
    pub underestimate_reason: Option<&'static str>,
    /// Whether the sum is only a lower bound that may be too low by any factor.
    pub is_only_lower_bound: bool,
    /// The reason why the estimate is inconclusive, if any.
    pub inconclusive_reason: Option<&'static str>,
}

/// Hypothetical changes to the failures, for measuring their effect on a sum.
#[derive(Clone, Copy, Default)]
struct Perturbation<'a> {
    /// The names of failure classes to leave out.
    excluded: [Option<&'a str>; 2],
    /// The index of a class that counts only as a background condition: its failures are in progress for their usual
    /// fraction of time, but are never the last failure of a cut set to begin.
    frozen_class: Option<usize>,
    /// Additional repair time for a single disk.
    extra_disk_repair_time: f64,
    /// The relative increase in the duration of all failures.
    relative_extra_downtime: f64,
}

impl FaultTree {
    /// Finds the cut sets for one quorum requirement. Returns `None` if there are too many.
    pub(super) fn new(
        model: &RepairModel<'_>,
        classes: &[FailureClass],
        kind: RiskKind,
        case: &QuorumRequirement,
    ) -> Option<FaultTree> {
        let relevant = classes.iter().filter(|class| class.loses_disks || !kind.is_loss());
        let classes: Vec<_> =
            relevant.map(|class| (class.clone(), domain_members(&model.name_table, class.failure_domain))).collect();
        let nodes = model.ranges.owned.len();
        // For each node, its region and its rack, if these can fail as a whole.
        let mut parts = vec![[None; 2]; nodes];
        for (class, domains) in &classes {
            let level = match class.failure_domain {
                FailureDomain::Region => 0,
                FailureDomain::Rack => 1,
                FailureDomain::Node | FailureDomain::Burst(_) => continue,
            };
            for domain in domains {
                for &node in domain {
                    parts[node][level] = Some(part_index(class, domain, nodes) as u32);
                }
            }
        }
        let sites: Vec<NodeLocation> = model
            .quorums
            .regions
            .iter()
            .zip(parts)
            .map(|(region, node_parts)| NodeLocation::new(*region, node_parts))
            .collect();
        let sets: Vec<(&[usize], f64)> =
            model.ranges.sets.iter().map(|set| (&set.votes[..], set.data_fraction)).collect();
        Some(FaultTree { cut_sets: MinimalCutSets::find(&sets, &sites, &case.levels)?, classes, nodes })
    }

    /// Computes a risk, per year or as a fraction of time. `excluded` names a failure class to ignore.
    pub(super) fn sum(&self, repairs: &RepairTimes, kind: RiskKind, excluded: Option<&str>) -> f64 {
        let baseline = Perturbation { excluded: [excluded, None], ..Perturbation::default() };
        self.sum_with(repairs, kind, baseline) + self.queueing_risk(repairs, kind, excluded)
    }

    /// Returns the additional risk from single disks that queue behind the replacements of a failed rack, region or
    /// burst.
    fn queueing_risk(&self, repairs: &RepairTimes, kind: RiskKind, excluded: Option<&str>) -> f64 {
        let is_included = |class: &FailureClass| Some(class.name.as_str()) != excluded;
        if !self.classes.iter().any(|(class, _)| is_single_disk(class) && is_included(class)) {
            return 0.0;
        }

        let mut total = 0.0;
        for (index, (class, domains)) in self.classes.iter().enumerate() {
            let wait = repairs.extra_queue_wait(class, domains, repair_milestone(kind));
            if wait > 0.0 && is_included(class) {
                // Count only the increase for cut sets that involve this class.
                let [with_class, without_class] = [None, Some(class.name.as_str())].map(|also_excluded| {
                    let baseline = Perturbation {
                        excluded: [excluded, also_excluded],
                        frozen_class: Some(index),
                        ..Perturbation::default()
                    };
                    self.sum_with(repairs, kind, Perturbation { extra_disk_repair_time: wait, ..baseline })
                        - self.sum_with(repairs, kind, baseline)
                });
                total += (with_class - without_class).max(0.0);
            }
        }
        total
    }

    fn sum_with(&self, repairs: &RepairTimes, kind: RiskKind, variation: Perturbation<'_>) -> f64 {
        let mut parts = vec![FailureModel::default(); 3 * self.nodes];
        let mut bursts = Vec::new();
        for (index, (class, domains)) in self.classes.iter().enumerate() {
            if variation.excluded.contains(&Some(&class.name)) {
                continue;
            }
            let freeze_factor = if variation.frozen_class == Some(index) { FREEZE_FACTOR } else { 1.0 };
            let extra_time = if is_single_disk(class) { variation.extra_disk_repair_time } else { 0.0 };
            for domain in domains {
                let down_for = repairs.mean_downtime(class, domain, repair_milestone(kind))
                    * (1.0 + variation.relative_extra_downtime)
                    + extra_time;
                let rate = class.rate / freeze_factor;
                let down_for = down_for * freeze_factor;
                match class.failure_domain {
                    FailureDomain::Burst(chance) => bursts.push(FailureBurst::new(rate, chance, down_for)),
                    _ => parts[part_index(class, domain, self.nodes)].add_failure_mode(rate, down_for),
                }
            }
        }
        let sum = self.cut_sets.outage_rates(&parts, &bursts);
        match kind {
            RiskKind::Reads | RiskKind::Writes => sum.unavailability,
            RiskKind::LostShare => sum.data_outage_rate * YEAR.0 as f64,
            _ => sum.outage_rate * YEAR.0 as f64,
        }
    }

    pub(super) fn estimate(
        &self,
        model: &RepairModel<'_>,
        repairs: &RepairTimes,
        kind: RiskKind,
        case: &QuorumRequirement,
    ) -> AnalyticEstimate {
        let sum = self.sum(repairs, kind, None);
        let contribution = |name: &str| if sum > 0.0 { 1.0 - self.sum(repairs, kind, Some(name)) / sum } else { 0.0 };
        let contributions: Vec<f64> = self.classes.iter().map(|(class, _)| contribution(&class.name)).collect();
        let counts_events = kind.is_count() || matches!(kind, RiskKind::AnyLoss | RiskKind::LostWrite);
        let main = (0..contributions.len())
            .fold(0, |main, index| if contributions[index] > contributions[main] { index } else { main });
        let classes_contributing = |threshold: f64| {
            self.classes
                .iter()
                .zip(&contributions)
                .filter(move |(_, fraction)| **fraction >= threshold)
                .map(|((class, _), _)| class)
        };
        let down_load = self.mean_active_failures(repairs, kind, false);
        let burst_load = self.mean_active_failures(repairs, kind, true);
        let copies = model.ranges.replication_factor();
        let neighbours = mean_neighbours(model);
        let overlap = |class: &FailureClass| match class.failure_domain {
            _ if !counts_events => down_load * copies as f64,
            FailureDomain::Node => down_load * neighbours,
            FailureDomain::Burst(chance) => (down_load + chance) * neighbours,
            FailureDomain::Rack | FailureDomain::Region => down_load * model.ranges.members.len() as f64,
        };
        let has_bursts = classes_contributing(SIGNIFICANT_FRACTION)
            .any(|class| matches!(class.failure_domain, FailureDomain::Burst(_)));
        let stalls = model.replaces_nodes() && !kind.is_loss() && !kind.is_count() && case.needs_single_owner();
        let is_queued = counts_events && self.is_queueing_significant(repairs, kind, &contributions);

        let too_low = [
            (case.skips_owners, SMALLER_CLIENT_N),
            (has_bursts && burst_load > BURST_OVERLAP_THRESHOLD, OVERLAPPING_BURSTS),
            (is_queued, LONG_QUEUE),
            (
                copies > 1
                    && kind.is_loss()
                    && classes_contributing(SIGNIFICANT_FRACTION).any(|class| is_copy_dominated(class, repairs)),
                SLOW_REPAIR,
            ),
            (copies > 1 && stalls && classes_contributing(0.5).any(|class| class.loses_disks), STALLED_REPLACEMENT),
        ];
        AnalyticEstimate {
            kind,
            sum,
            cause: Cause { name: self.classes[main].0.name.clone(), share: contributions[main] },
            has_several_causes: self.classes.len() > 1,
            is_upper_bound: classes_contributing(SIGNIFICANT_FRACTION).any(|class| overlap(class) > OVERLAP_THRESHOLD),
            underestimate_reason: too_low.iter().find(|(applies, _)| *applies).map(|(_, reason)| *reason),
            is_only_lower_bound: case.skips_owners,
            inconclusive_reason: (has_bursts && burst_load > 1.0)
                .then_some("failure bursts start faster than the cluster recovers from them"),
        }
    }

    /// Returns whether queueing between replacements raises the risk. If several nodes of a rack are replaced one by
    /// one, a cut set that contains them lasts until the last one is back.
    fn is_queueing_significant(&self, repairs: &RepairTimes, kind: RiskKind, contributions: &[f64]) -> bool {
        let mut significant =
            self.classes.iter().zip(contributions).filter(|(_, fraction)| **fraction >= SIGNIFICANT_FRACTION);
        let has_queue = significant.any(|((class, domains), _)| {
            domains.iter().any(|domain| {
                repairs.backlog(class, domain) > repairs.mean_downtime(class, domain, repair_milestone(kind))
            })
        });
        if !has_queue {
            return false;
        }
        // If a single failure takes out a whole cut set, the repair time makes no difference.
        let baseline = self.sum_with(repairs, kind, Perturbation::default());
        let longer =
            self.sum_with(repairs, kind, Perturbation { relative_extra_downtime: 1.0, ..Perturbation::default() });
        longer > (1.0 + SIGNIFICANT_FRACTION) * baseline
    }

    /// Returns the mean number of failures in progress per failure domain. Sums over the burst classes if `is_burst` is
    /// set, and over all other classes otherwise.
    fn mean_active_failures(&self, repairs: &RepairTimes, kind: RiskKind, is_burst: bool) -> f64 {
        let classes = self
            .classes
            .iter()
            .filter(|(class, _)| matches!(class.failure_domain, FailureDomain::Burst(_)) == is_burst);
        let class_load = |(class, domains): &(FailureClass, Vec<Vec<usize>>)| {
            class.rate * mean(domains.iter().map(|domain| repairs.mean_downtime(class, domain, repair_milestone(kind))))
        };
        classes.map(class_load).sum::<f64>()
    }
}

fn is_single_disk(class: &FailureClass) -> bool {
    class.loses_disks && class.failure_domain == FailureDomain::Node
}

/// Returns a unique index for the node, rack or region that consists of the nodes in `domain`. Each is identified by
/// its first node, offset by `nodes` for a rack and by `2 * nodes` for a region.
fn part_index(class: &FailureClass, domain: &[usize], nodes: usize) -> usize {
    match class.failure_domain {
        FailureDomain::Node | FailureDomain::Burst(_) => domain[0],
        FailureDomain::Rack => nodes + domain[0],
        FailureDomain::Region => 2 * nodes + domain[0],
    }
}

fn repair_milestone(kind: RiskKind) -> RepairMilestone {
    match kind {
        RiskKind::AnyLoss | RiskKind::LostWrite => RepairMilestone::OwnerSet,
        RiskKind::LostShare => RepairMilestone::AverageByte,
        _ => RepairMilestone::Serving,
    }
}

/// Returns the mean number of nodes that share a range with a given node.
pub(super) fn mean_neighbours(model: &RepairModel<'_>) -> f64 {
    let holders: Vec<&Vec<usize>> = model.ranges.owned.iter().filter(|owned| !owned.is_empty()).collect();
    let count = |owned: &&Vec<usize>| {
        let owners = owned.iter().flat_map(|&range| model.ranges.owners(range));
        (owners.collect::<BTreeSet<_>>().len() - 1) as f64
    };
    mean(holders.iter().step_by(holders.len().div_ceil(SAMPLED_NODES)).map(count))
}

/// Returns whether copying takes most of a node's repair time.
fn is_copy_dominated(class: &FailureClass, repairs: &RepairTimes) -> bool {
    class.failure_domain == FailureDomain::Node
        && repairs.mean_repair.is_some_and(|repair| repair > 2.0 * class.down_for.mean())
}
