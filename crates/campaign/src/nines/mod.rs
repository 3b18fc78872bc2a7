//! Estimates durability and availability from failure rates (`docs/methods/nines.md`).
//!
//! `analytic` adds up the risks over the ring's cut sets, the sets of failures that lose data or a quorum. It uses the
//! repair times that `repairs` measures by running the protocol in a scaled-down `model`. `lost_writes` adds the loss
//! of writes that some owners missed. On request, `cross_check` simulates episodes in which disks fail during a repair:
//! `failure_sampler` samples the failures, `episode` tracks the losses, and `rate_estimator` turns them into rates.

mod analytic;
mod catch_up;
mod covers;
mod cross_check;
mod episode;
mod expectations;
mod failure_sampler;
mod loss_scenario;
mod lost_writes;
mod model;
mod partial_writes;
mod quorums;
mod ranges;
mod rate_estimator;
mod repairs;
mod runner;
mod setting_risks;
#[cfg(test)]
mod tests;

use analytic::{AnalyticEstimate, FaultTree};
pub use cross_check::CrossCheck;
use dynamo_sim_core::kernel::{Dist, Span};
use dynamo_sim_core::measure::{MAX_CUT_SETS, MAX_OWNERS, RiskKind};
use dynamo_sim_core::protocol::Quorum;
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::build::{FailureClass, YEAR};
use dynamo_sim_scenario::files::Files;
use dynamo_sim_scenario::spec::{FailureDomain, Failures, Storage};
use dynamo_sim_scenario::{Setting, defaults};
pub use episode::Episode;
pub use expectations::{Risks, evaluate_limits, refers_to_nines};
use lost_writes::WriteLossModel;
use model::RepairModel;
use quorums::QuorumRequirement;
pub use repairs::RepairTimeCache;
use repairs::RepairTimes;
pub use runner::{EpisodeOptions, EpisodeRunner, MAX_EPISODES};
pub use setting_risks::{
    Bias, Cause, NEAR_LIMIT_MESSAGE, Risk, RiskOutcome, SettingRisks, distinct_messages, independence_note,
    safety_factor,
};

use super::runs::abort::Abort;

/// A setting prepared for estimating its risks, with its cut sets enumerated.
pub struct RiskAnalysis<'a> {
    setting: &'a Setting,
    model: RepairModel<'a>,
    classes: Vec<FailureClass>,
    /// The requested risks that can occur, once for each distinct quorum requirement of the clients.
    queries: Vec<RiskQuery>,
    fault_trees: Vec<FaultTree>,
    /// The model of lost writes, if that risk was requested.
    write_loss: Option<WriteLossModel>,
}

struct RiskQuery {
    kind: RiskKind,
    case: QuorumRequirement,
    /// The index in `RiskAnalysis::fault_trees` of this query's cut sets, which other queries may share.
    fault_tree: usize,
}

impl<'a> RiskAnalysis<'a> {
    /// Validates a setting, and finds the cut sets for the `requested` risks on the ring generated from `seed`.
    ///
    /// # Errors
    /// Fails if the setting has no failure rates, or uses a feature that `nines` does not support.
    pub fn new(setting: &'a Setting, files: &'a Files, seed: u64, requested: &[RiskKind]) -> Result<Self, InputError> {
        let Some(failures) = &setting.spec.failures else {
            return Err(InputError::new(format!("`nines` requires failure rates, such as {}", Failures::EXAMPLE)));
        };
        let classes = FailureClass::all_from_section(failures, files)?;
        if let Some(index) = classes.iter().position(|class| !class.down_for.mean().is_finite()) {
            let error = InputError::new("`nines` requires a distribution with a finite mean");
            return Err(error.field(failures.entries()[index].downtime_path()));
        }
        let model = RepairModel::new(&setting.spec, seed, files)?;
        let mut queries = Vec::<RiskQuery>::new();
        let mut fault_trees = Vec::new();
        for &kind in requested.iter().filter(|kind| failures.loses_disks() || !kind.is_loss()) {
            for case in
                model.quorums.cases(kind).iter().filter(|case| case.levels.iter().any(|quotas| !quotas.is_empty()))
            {
                let has_same_cut_sets =
                    |other: &&RiskQuery| other.kind.is_loss() == kind.is_loss() && other.case.levels == case.levels;
                let fault_tree =
                    queries.iter().find(has_same_cut_sets).map_or(fault_trees.len(), |other| other.fault_tree);
                if fault_tree == fault_trees.len() {
                    fault_trees.push(FaultTree::new(&model, &classes, kind, case).ok_or_else(too_many_cut_sets_error)?);
                }
                queries.push(RiskQuery { kind, case: case.clone(), fault_tree });
            }
        }
        let has_writes = queries.iter().any(|query| query.kind == RiskKind::LostWrite);
        let write_loss = has_writes.then(|| WriteLossModel::new(&setting.spec, files, &model, &classes));
        Ok(RiskAnalysis { setting, model, classes, queries, fault_trees, write_loss })
    }

    /// Returns whether some clients' writes are acknowledged before all owners have them.
    pub(crate) fn has_partial_writes(&self) -> bool {
        lost_writes::min_acked_replicas(&self.model) < self.model.ranges.replication_factor()
    }

    /// Measures the repair times and computes the risks. Also simulates episodes if `options` requests a cross-check.
    ///
    /// # Errors
    /// Fails if the runner is aborted.
    pub fn run(
        &self,
        options: Option<&EpisodeOptions>,
        repair_cache: &mut RepairTimeCache,
        runner: &dyn EpisodeRunner,
    ) -> Result<SettingRisks, Abort> {
        let mut risks = self.empty_result();
        let repairs = match repair_cache.get_or_measure(&self.model, &self.classes, runner)? {
            Ok(repairs) => repairs,
            Err(reason) => {
                for kind in self.kinds() {
                    risks.outcomes[kind as usize] = RiskOutcome::Inconclusive;
                }
                risks.inconclusive_reasons.push(reason.to_string());
                return Ok(risks);
            }
        };
        let worst: Vec<_> = RiskKind::ALL.iter().filter_map(|&kind| self.worst_estimate(kind, &repairs)).collect();
        let find_worst = |kind: RiskKind| worst.iter().find(|(estimate, _)| estimate.kind == kind);
        let estimate_for = |kind: RiskKind| find_worst(kind).map(|(estimate, _)| estimate);
        if let Some((any_loss, lost_share)) = estimate_for(RiskKind::AnyLoss).zip(estimate_for(RiskKind::LostShare)) {
            risks.losses_per_year = Some(any_loss.sum);
            risks.loss_size = Some((lost_share.sum / any_loss.sum).min(1.0));
            risks.repair_time = repairs.mean_repair.map(|time| Span(time as u64));
            let cause = self.classes.iter().find(|class| class.name == any_loss.cause.name).expect("it is one of them");
            risks.loss_scenario = Some(loss_scenario::build_loss_scenario(&self.model, cause, &repairs));
        }
        risks.time_scale = repairs.time_scale;
        risks.correlated_risks = [RiskKind::AnyLoss, RiskKind::Reads, RiskKind::Writes].map(|kind| {
            find_worst(kind).and_then(|(_, case)| self.risk_with_correlated_failures(kind, case, &repairs))
        });
        for (requests, kinds) in [
            ("reads", [RiskKind::Reads, RiskKind::ReadOutages]),
            ("writes", [RiskKind::Writes, RiskKind::WriteOutages]),
        ] {
            let case = kinds.into_iter().find_map(find_worst).map(|(_, case)| case);
            let group = if self.model.quorums.cases(kinds[0]).len() > 1 {
                case.and_then(|case| case.group.as_ref())
            } else {
                None
            };
            risks.notes.extend(group.map(|group| {
                format!("the availability of {requests} is estimated for client group `{group}`, where it is lowest")
            }));
        }
        for (estimate, _) in worst {
            risks.record_estimate(estimate);
        }
        match (
            options.filter(|options| options.simulate_episodes),
            self.classes.iter().find(|class| class.name == "disk"),
        ) {
            (Some(options), Some(disk)) => cross_check::run(&self.model, disk, &repairs, options, runner, &mut risks)?,
            (Some(_), None) => risks.notes.push(cross_check::NOTHING_TO_CHECK.into()),
            (None, _) => {}
        }
        Ok(risks)
    }

    /// Returns the estimate for the client group with the highest risk, and that group's quorum requirement. Caveats
    /// from the estimates of other groups are carried over.
    fn worst_estimate(&self, kind: RiskKind, repairs: &RepairTimes) -> Option<(AnalyticEstimate, &QuorumRequirement)> {
        let estimates = self.queries.iter().filter(|query| query.kind == kind).map(|query| {
            let fault_tree = &self.fault_trees[query.fault_tree];
            let estimate = fault_tree.estimate(&self.model, repairs, kind, &query.case);
            match &self.write_loss {
                Some(writes) if kind == RiskKind::LostWrite => {
                    (writes.estimate(estimate, fault_tree, (&self.model, &self.classes), repairs), &query.case)
                }
                _ => (estimate, &query.case),
            }
        });
        estimates.reduce(|left, right| {
            let ((mut worse, case), (better, _)) = if right.0.sum > left.0.sum { (right, left) } else { (left, right) };
            let may_be_worse = better.is_only_lower_bound
                || better.underestimate_reason.is_some() && better.sum * safety_factor(kind) > worse.sum;
            if may_be_worse && !worse.is_only_lower_bound {
                worse.underestimate_reason = better.underestimate_reason;
                worse.is_only_lower_bound = better.is_only_lower_bound;
            }
            worse.inconclusive_reason = worse.inconclusive_reason.or(better.inconclusive_reason);
            (worse, case)
        })
    }

    fn kinds(&self) -> impl Iterator<Item = RiskKind> {
        self.queries.iter().map(|query| query.kind)
    }

    /// Returns what the risk would be with a typical correlated failure added, or `None` if the scenario already has
    /// such failures. For losses, it adds a yearly power outage that destroys 1 % of the disks (Cidon et al. 2013). For
    /// quorums, it adds a one-hour outage of each rack every ten years (Ford et al. 2010).
    fn risk_with_correlated_failures(
        &self,
        kind: RiskKind,
        case: &QuorumRequirement,
        repairs: &RepairTimes,
    ) -> Option<f64> {
        if !self.classes.iter().all(|class| class.failure_domain == FailureDomain::Node) {
            return None;
        }
        let yearly = FailureClass { rate: 1.0 / YEAR.0 as f64, ..self.classes[0].clone() };
        let correlated = if kind.is_loss() {
            FailureClass { failure_domain: FailureDomain::Burst(0.01), ..yearly }
        } else {
            let down_for = Dist::Constant(Span::from_secs(3_600).0);
            FailureClass {
                failure_domain: FailureDomain::Rack,
                loses_disks: false,
                rate: yearly.rate / 10.0,
                down_for,
                ..yearly
            }
        };
        let fault_tree = FaultTree::new(&self.model, &[&self.classes[..], &[correlated]].concat(), kind, case)?;
        Some(setting_risks::sum_to_risk(kind, fault_tree.sum(repairs, kind, None)))
    }

    fn empty_result(&self) -> SettingRisks {
        let values = self.setting.values.iter().map(|value| (value.axis.clone(), value.value.label()));
        let data = model::data_bytes(&self.setting.spec);
        let loses_disks = self.classes.iter().any(|class| class.loses_disks);
        let setting = self.setting.number;
        let values = values.collect();
        SettingRisks {
            setting,
            values,
            data_bytes: data,
            refill_rate: (loses_disks && data > 0.0).then(|| model::refill_rate(&self.setting.spec)),
            time_scale: 1.0,
            notes: self.notes(),
            ..SettingRisks::default()
        }
    }

    /// Returns notes on how the estimate simplifies the scenario.
    fn notes(&self) -> Vec<String> {
        let spec = &self.setting.spec;
        let ranges = &self.model.ranges;
        let loses_disks = self.classes.iter().any(|class| class.loses_disks);
        let has_data = model::data_bytes(spec) > 0.0;
        let storage: &Storage = &spec.cluster.storage;
        let default_storage: Storage = defaults();
        let has_limits = spec.network.bandwidth.0.is_some()
            || spec.network.loss.0 > 0.0
            || spec.network.links.iter().any(|link| link.bandwidth.is_some() || link.loss.is_some())
            || (&storage.read, &storage.write) != (&default_storage.read, &default_storage.write);
        let mechanism = if self.model.replaces_nodes() { "transfer" } else { "anti_entropy" };
        let unthrottled = format!(
            "without `cluster.{mechanism}.throttle` or `failures.receiver_limit`, each node is assumed to send data at \
             Cassandra's default of 24 MiB/s (25.2 MB/s)"
        );
        let has_stand_ins =
            ranges.has_stand_ins && self.queries.iter().any(|query| query.case.quorum == Quorum::Sloppy);
        let notes = [
            (loses_disks && !has_data, "without `cluster.data`, copying data is assumed to be instantaneous"),
            (loses_disks && has_data && model::configured_refill_rate(spec).is_none(), unthrottled.as_str()),
            (
                loses_disks && has_data && has_limits,
                "repair speed is limited only by the throttle and `failures.receiver_limit` in this estimate; \
                 bandwidth, message loss and storage service times are ignored",
            ),
            (
                has_stand_ins,
                "this estimate counts only a key's owners towards quorums; with a sloppy quorum, stand-ins respond \
                 for unavailable owners, so requests succeed but reads may miss data",
            ),
            (
                spec.chaos.is_some() || spec.script.iter().any(|step| step.action.is_fault()),
                "the durability and availability estimates ignore the faults in `script` and `chaos`",
            ),
        ];
        let notes = notes.iter().filter(|(applies, _)| *applies).map(|(_, note)| *note);
        notes.chain(self.write_loss.as_ref().and_then(WriteLossModel::note)).map(String::from).collect()
    }
}

fn too_many_cut_sets_error() -> InputError {
    let reason = format!(
        "too many failure combinations: `nines` supports at most {MAX_OWNERS} replicas per key and {MAX_CUT_SETS} \
         combinations of failed nodes, racks or regions"
    );
    InputError::new(reason)
        .field("cluster.replication.n")
        .hint("use fewer replicas or tokens, or a local consistency level")
}
