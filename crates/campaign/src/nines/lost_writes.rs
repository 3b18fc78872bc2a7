//! Estimates the probability of losing an acknowledged write: the loss of fully replicated data, plus that of writes
//! which some owners missed.

use dynamo_sim_core::measure::RiskKind;
use dynamo_sim_core::measure::RiskKind::LostWrite;
use dynamo_sim_core::protocol::{Flush, HintHolder, Quorum, required_responses};
use dynamo_sim_scenario::build::{FailureClass, domain_members, mean_value_size};
use dynamo_sim_scenario::files::Files;
use dynamo_sim_scenario::spec::{Arrival, ClientGroup, FailureDomain, Mix, Spec};

use super::analytic::{
    AnalyticEstimate, FaultTree, OVERLAP_THRESHOLD, SIGNIFICANT_FRACTION, SMALLER_CLIENT_N, mean_neighbours,
};
use super::catch_up;
use super::episode::mean;
use super::model::RepairModel;
use super::partial_writes::PartialWriteLoss;
use super::repairs::{RepairMilestone, RepairTimes};
use super::setting_risks::{Cause, safety_factor};

/// Without anti-entropy, the estimate holds only if less than this fraction of outages last too long for hints to cover
/// them. It is small because writes missed in such an outage stay under-replicated for days.
const MAX_UNHINTED_FRACTION: f64 = 1e-3;
/// The estimate is flagged as too low if a backlog of hints makes losses more likely by this factor.
const SIGNIFICANT_BACKLOG_FACTOR: f64 = 1.25;

const SLOW_HINTS: &str = "at this load, `cluster.hints.throttle` makes a restarted node slow to catch up, so writes stay \
     under-replicated for longer than the analytic estimate assumes";
const NEVER_CATCHES_UP: &str = "hints do not fully cover some outages and no repair is scheduled, so missed writes stay under-replicated and \
     may be lost far more often; see `cluster.hints` and `cluster.anti_entropy.every`";
const BUFFERED_WRITES: &str =
    "a node that goes down loses the writes in `cluster.storage.buffer`, so writes may be lost far more often";
const UNFLUSHED_WRITES: &str = "one outage can take down all replicas of a key, which loses the writes that they have not flushed; set \
     `cluster.storage.flush` to \"before_ack\", or place replicas in several racks or regions";
const TOO_MANY_SEQUENCES: &str = "with this many replicas, racks or regions, the failure sequences that can lose a write are too numerous to \
     enumerate";
const PROMPT_REPAIRS: &str = "the estimate of lost writes assumes that hints have no backlog and that a repair follows each replacement; \
     otherwise losses are more likely";

/// A model of how a setting loses acknowledged writes.
pub(super) struct WriteLossModel {
    /// `None` if there are too many failure sequences to enumerate.
    partial: Option<PartialWriteLoss>,
    /// The mean nanoseconds that a restarted owner needs to receive the writes it missed; `None` if it never does.
    lag: Option<f64>,
    /// The time that a restarted owner takes to receive its hints, divided by its downtime.
    hint_backlog: f64,
    has_repairs: bool,
    loses_buffers: bool,
    loses_unflushed_writes: bool,
}

impl WriteLossModel {
    pub(super) fn new(spec: &Spec, files: &Files, model: &RepairModel<'_>, classes: &[FailureClass]) -> WriteLossModel {
        let outages = || classes.iter().filter(|class| !class.loses_disks);
        let has_stand_ins = model.ranges.has_stand_ins
            && model.quorums.cases(RiskKind::Writes).iter().all(|case| case.quorum == Quorum::Sloppy);
        let hints = spec.cluster.hints.as_on().filter(|hints| has_stand_ins || hints.holder == HintHolder::Coordinator);
        let unhinted = hints.filter(|hints| hints.scan_every.is_some()).map_or(1.0, |hints| {
            let beyond = |limit: u64| outages().map(move |class| class.down_for.cdf_both(limit as f64).1);
            hints.window.into_iter().chain(hints.ttl).flat_map(|limit| beyond(limit.0)).fold(0.0, f64::max)
        });
        let ranges = &model.ranges;
        let hint_lag =
            hints.and_then(|hints| Some(catch_up::hinted_handoff_lag(ranges, hints.deliver, hints.scan_every?)));
        let repair = spec.cluster.anti_entropy.as_on();
        let repair_lag =
            repair.and_then(|repair| Some(catch_up::anti_entropy_lag(ranges, repair.pairs, repair.every?)));
        let lag = match (hint_lag, repair_lag) {
            (Some(hints), Some(repair)) => Some((1.0 - unhinted) * hints.min(repair) + unhinted * repair),
            (Some(hints), None) if unhinted < MAX_UNHINTED_FRACTION => Some(hints),
            (Some(_), None) => None,
            (None, repair) => repair,
        };
        let until_flushed = match spec.cluster.storage.flush {
            Flush::BeforeAck => 0.0,
            Flush::Every(period) => period.0 as f64 / 2.0,
        };
        WriteLossModel {
            partial: PartialWriteLoss::new(model, classes),
            lag: lag.map(|lag| lag + until_flushed),
            hint_backlog: hints.filter(|hints| hints.holder == HintHolder::Coordinator).map_or(0.0, |hints| {
                let members = model.ranges.members.len() as f64;
                let senders = if hints.throttle_is_shared { 1.0 } else { (members - 1.0).max(1.0) };
                let missed = total_write_throughput(spec, files) * model.ranges.replication_factor() as f64 / members;
                hints.throttle.map_or(0.0, |throttle| missed / throttle / senders)
            }),
            has_repairs: repair_lag.is_some(),
            loses_unflushed_writes: spec.cluster.storage.flush != Flush::BeforeAck
                && outages().any(|class| stops_all_owners(class, model)),
            loses_buffers: spec.cluster.storage.buffer.as_on().is_some() && outages().next().is_some(),
        }
    }

    /// Returns a caveat if the estimate relies on hints alone to deliver missed writes, because no anti-entropy is
    /// scheduled.
    pub(super) fn note(&self) -> Option<&'static str> {
        let has_partial_writes = self.partial.as_ref().is_some_and(PartialWriteLoss::is_possible);
        if has_partial_writes && !self.has_repairs && self.lag.is_some() { Some(PROMPT_REPAIRS) } else { None }
    }

    /// Estimates the risk of a lost write. `replicated` is the estimate for `fault_tree` alone, which covers data that
    /// all owners have.
    pub(super) fn estimate(
        &self,
        replicated: AnalyticEstimate,
        fault_tree: &FaultTree,
        (model, classes): (&RepairModel<'_>, &[FailureClass]),
        repairs: &RepairTimes,
    ) -> AnalyticEstimate {
        let Some(partial) = &self.partial else {
            return AnalyticEstimate { inconclusive_reason: Some(TOO_MANY_SEQUENCES), ..replicated };
        };
        let lag = self.lag.unwrap_or(0.0);
        let sum_without =
            |name| fault_tree.sum(repairs, LostWrite, name) + partial.losses_per_year(repairs, lag, name).total;
        let sum = sum_without(None);
        let mut causes = Vec::new();
        for class in classes {
            let share = if sum > 0.0 { 1.0 - sum_without(Some(&class.name)) / sum } else { 0.0 };
            causes.push(Cause { name: class.name.clone(), share });
        }
        let main = causes.iter().reduce(|main, next| if next.share > main.share { next } else { main });
        let replicated_matters = replicated.sum >= SIGNIFICANT_FRACTION * sum;
        let partial_matters = replicated.sum < (1.0 - SIGNIFICANT_FRACTION) * sum;
        let repairs_matter =
            replicated.sum + partial.losses_per_year(repairs, lag, None).during_repairs >= SIGNIFICANT_FRACTION * sum;
        // Each owner that misses a write adds its backlog to the time for which the write has too few copies.
        let backlog_factor = 1.0
            + (1.0 - replicated.sum / sum)
                * self.hint_backlog
                * (model.ranges.replication_factor() - min_acked_replicas(model)) as f64;
        let mut significant = classes.iter().zip(&causes).filter(|(_, cause)| cause.share >= SIGNIFICANT_FRACTION);
        let far_too_low = [
            (model.quorums.cases(RiskKind::Writes).iter().any(|case| case.skips_owners), SMALLER_CLIENT_N),
            (self.loses_buffers, BUFFERED_WRITES),
            (self.loses_unflushed_writes, UNFLUSHED_WRITES),
            (partial.is_possible() && self.lag.is_none(), NEVER_CATCHES_UP),
            (backlog_factor > safety_factor(LostWrite), SLOW_HINTS),
        ];
        let far_too_low = far_too_low.iter().find(|(applies, _)| *applies).map(|(_, reason)| *reason);
        AnalyticEstimate {
            sum,
            cause: main.expect("something fails").clone(),
            has_several_causes: classes.len() > 1,
            is_upper_bound: replicated.is_upper_bound && replicated_matters
                || partial_matters
                    && (partial.is_upper_bound || significant.any(|(class, _)| overlaps_often(class, model, repairs))),
            underestimate_reason: match far_too_low {
                Some(reason) => Some(reason),
                None if backlog_factor > SIGNIFICANT_BACKLOG_FACTOR => Some(SLOW_HINTS),
                None if repairs_matter => replicated.underestimate_reason,
                None => None,
            },
            is_only_lower_bound: far_too_low.is_some(),
            ..replicated
        }
    }
}

/// Returns whether one failure of a class can take down all owners of some range.
fn stops_all_owners(class: &FailureClass, model: &RepairModel<'_>) -> bool {
    let domains = domain_members(&model.name_table, class.failure_domain);
    let is_within_domain =
        |owners: &[usize]| domains.iter().any(|nodes| owners.iter().all(|owner| nodes.binary_search(owner).is_ok()));
    model.ranges.sets.iter().any(|set| is_within_domain(&set.owners))
}

/// Returns the bytes per second written by clients with a known rate.
fn total_write_throughput(spec: &Spec, files: &Files) -> f64 {
    spec.clients.iter().map(|group| written_bytes_per_second(files, group)).sum()
}

fn written_bytes_per_second(files: &Files, group: &ClientGroup) -> f64 {
    let Arrival::Open(open) = &group.arrival else { return 0.0 };
    let Mix { get, update, remove, put, delete, write_then_read } = group.normalized_mix();
    let values = update + remove + put + write_then_read;
    open.rate.per_second() * values / (values + get + delete) * mean_value_size(group, files)
}

/// Returns the minimum number of owners that have a write when it is acknowledged to any client.
pub(super) fn min_acked_replicas(model: &RepairModel<'_>) -> usize {
    let levels = model.quorums.cases(RiskKind::Writes).iter().flat_map(|case| &case.levels);
    levels.map(|quotas| required_responses(quotas) as usize).fold(model.ranges.replication_factor(), usize::min)
}

/// Returns whether the failures of a class overlap so often that some events are counted twice.
fn overlaps_often(class: &FailureClass, model: &RepairModel<'_>, repairs: &RepairTimes) -> bool {
    let durations = domain_members(&model.name_table, class.failure_domain)
        .into_iter()
        .map(|nodes| repairs.mean_downtime(class, &nodes, RepairMilestone::OwnerSet));
    let down_probability =
        if let FailureDomain::Burst(chance) = class.failure_domain { chance } else { class.rate * mean(durations) };
    down_probability * mean_neighbours(model) > OVERLAP_THRESHOLD
}
