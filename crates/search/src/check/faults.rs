//! Tracks which faults the runs of a check tried, and which were never tried and so are not covered by its verdict.
//!
//! A fault counts as tried only if it could have had an effect.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::cluster::{Action, Fault, FaultResult, RunConfig, RunOutcome};
use dynamo_sim_core::kernel::{NodeId, SimTime, Span};
use dynamo_sim_core::measure::RunMetrics;
use dynamo_sim_core::measure::humanize::span;
use dynamo_sim_scenario::NameTable;
use dynamo_sim_scenario::generate::{FaultKind, Remedy, Swarm};
use dynamo_sim_scenario::spec::{CrashScope, Spec};
use serde::{Deserialize, Serialize};

use super::downtime::{Downtime, FailureDomain};

/// The faults tried in one or more runs.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
pub struct TriedFaults {
    /// The number of runs that tried each kind.
    pub runs: BTreeMap<FaultKind, u64>,
    /// The number of faults and membership changes, with or without an effect.
    pub count: u64,
    /// The kinds that occurred, with or without an effect.
    occurred: BTreeSet<FaultKind>,
    pub downtime: Downtime,
    /// For each client group that is active for only part of the run: the kinds of fault that it was exposed to.
    by_active_period: BTreeMap<ActivePeriod, BTreeSet<FaultKind>>,
    /// The total time under load. `faulty_ms` is the part of that time in which some fault was active.
    load_ms: f64,
    faulty_ms: f64,
    /// The failure detector's detection time, and whether a network partition lasted at least that long.
    detection_time: Span,
    has_detectable_cut: bool,
}

/// A client group with its `start` and `stop`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
struct ActivePeriod {
    group: String,
    start: Span,
    stop: Option<Span>,
}

/// A class of faults that no run tried.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UntriedFault {
    pub key: String,
    pub description: String,
    pub remedy: Remedy,
}

/// Returns the fault of the step that produced `result`.
pub(super) fn step_fault<'a>(config: &'a RunConfig, result: &FaultResult) -> Option<&'a Fault> {
    match &config.steps[result.step as usize].action {
        Action::Fault(fault) => Some(fault),
        _ => None,
    }
}

/// Returns whether a step is a fault or a membership change. A load change counts as workload instead.
pub(super) fn is_fault(action: &Action) -> bool {
    action.disturbs() && !matches!(action, Action::Fault(Fault::Load(_)))
}

impl TriedFaults {
    pub fn from_run(spec: &Spec, config: &RunConfig, end: &RunOutcome, measured: &RunMetrics) -> TriedFaults {
        let faults = end.faults.iter().filter_map(|result| {
            let fault = step_fault(config, result)?;
            Some((FaultKind::from_fault(fault)?, fault, result))
        });
        let mut occurred: BTreeSet<FaultKind> = faults.clone().map(|(kind, ..)| kind).collect();
        let count = (faults.clone().count() + end.moves.len()) as u64;
        let mut rows = measured.timeline().iter();
        let work_ends = rows.rfind(|row| row.started > 0 || row.ended != [[0; 2]; 2]).map(|row| row.to);
        let faults = faults.filter(|&(kind, fault, result)| could_harm(kind, fault, result, end, measured, work_ends));
        let tried: Vec<(FaultKind, &FaultResult)> = faults.map(|(kind, _, result)| (kind, result)).collect();
        let mut kinds: BTreeSet<FaultKind> = tried.iter().map(|(kind, _)| *kind).collect();
        occurred.extend(end.moves.first().map(|_| FaultKind::MembershipChange));
        kinds.extend(
            end.moves
                .iter()
                .find(|change| change.had_to_move > 0 || change.to.is_some())
                .map(|_| FaultKind::MembershipChange),
        );
        let periods = spec.clients.iter().filter(|group| group.start > spec.warmup || group.stop.is_some());
        let periods =
            periods.map(|group| ActivePeriod { group: group.name.to_string(), start: group.start, stop: group.stop });
        let exposure = |period: &ActivePeriod| {
            tried.iter().filter(|(kind, fault)| period.is_exposed_to(*kind, fault)).map(|(kind, _)| *kind).collect()
        };
        let load_ends = end.load_ended_at.unwrap_or(end.ended_at);
        let detection_time = dynamo_sim_scenario::analysis::detection_time(config.node.detector);
        let duration = |fault: &FaultResult| fault.to.unwrap_or(end.ended_at).since(fault.from);
        TriedFaults {
            detection_time,
            has_detectable_cut: tried
                .iter()
                .any(|(kind, fault)| *kind == FaultKind::Cut && duration(fault) >= detection_time),
            runs: kinds.into_iter().map(|kind| (kind, 1)).collect(),
            count,
            occurred,
            downtime: Downtime::from_run(&NameTable::of(spec), config, end),
            by_active_period: periods.map(|period| (period.clone(), exposure(&period))).collect(),
            load_ms: load_ends.as_ms(),
            faulty_ms: time_under_faults(tried.iter().map(|(_, fault)| *fault), load_ends).as_ms(),
        }
    }

    pub fn has(&self, kind: FaultKind) -> bool {
        self.runs.contains_key(&kind)
    }

    /// Returns whether faults occurred, but none could have had an effect.
    pub fn all_had_no_effect(&self) -> bool {
        self.runs.is_empty() && !self.occurred.is_empty()
    }

    pub fn merge(&mut self, other: &TriedFaults) {
        for (kind, runs) in &other.runs {
            *self.runs.entry(*kind).or_default() += runs;
        }
        self.count += other.count;
        self.occurred.extend(&other.occurred);
        self.downtime.merge(&other.downtime);
        for (period, kinds) in &other.by_active_period {
            self.by_active_period.entry(period.clone()).or_default().extend(kinds);
        }
        self.detection_time = self.detection_time.max(other.detection_time);
        self.has_detectable_cut |= other.has_detectable_cut;
        self.load_ms += other.load_ms;
        self.faulty_ms += other.faulty_ms;
    }

    /// Returns the fraction of the time under load in which some fault was active, if any was.
    pub fn faulty_fraction(&self) -> Option<f64> {
        (self.faulty_ms > 0.0).then(|| self.faulty_ms / self.load_ms)
    }

    pub fn untried(&self, swarm: &Swarm<'_>) -> Vec<UntriedFault> {
        let untried = |key: &str, description: &str, remedy| UntriedFault {
            key: key.into(),
            description: description.into(),
            remedy,
        };
        let mut faults = Vec::new();
        for (period, exposed_to) in &self.by_active_period {
            let missed =
                self.runs.keys().filter(|kind| !exposed_to.contains(kind) && **kind != FaultKind::MembershipChange);
            let missed: Vec<&str> = missed.map(|kind| kind.label()).collect();
            if !missed.is_empty() {
                let description =
                    format!("some faults while client group `{}` is active ({})", period.group, missed.join(", "));
                faults.push(untried(
                    &format!("clients.{}", period.group),
                    &description,
                    swarm.remedy_for_time(period.start, period.stop),
                ));
            }
        }
        for kind in FaultKind::ALL.into_iter().filter(|kind| !self.has(*kind)) {
            let remedy = if self.occurred.contains(&kind) { Remedy::NoEffect(kind) } else { swarm.remedy(kind) };
            faults.push(untried(kind.key(), kind.label(), remedy));
        }
        if self.has(FaultKind::Cut) && !self.has_detectable_cut {
            let description =
                format!("network partitions longer than the failure detection time ({})", span(self.detection_time));
            faults.push(untried("long_cut", &description, swarm.remedy_for_long_cut(self.detection_time)));
        }
        let never_down = self.downtime.domains.iter().filter(|(_, was_down)| !**was_down);
        for (domain, _) in never_down {
            let (key, description, scope) = match domain {
                FailureDomain::Rack(..) => ("rack", "an outage of each rack", CrashScope::Rack),
                FailureDomain::Region(_) => ("region", "an outage of each region", CrashScope::Region),
                FailureDomain::Cluster => ("outage", "a full cluster outage", CrashScope::Cluster),
            };
            faults.push(untried(key, description, swarm.remedy_for_outage(scope)));
        }
        faults.dedup();
        faults
    }
}

impl ActivePeriod {
    fn is_exposed_to(&self, kind: FaultKind, fault: &FaultResult) -> bool {
        let is_early = fault.to.is_some_and(|to| to.0 <= self.start.0);
        kind.loses_data() || !is_early && self.stop.is_none_or(|stop| fault.from.0 < stop.0)
    }
}

/// Returns whether a fault could have harmed clients. `work_ends` is when the last operation ended. It is not enough
/// that the fault affected something (`result.hits`), since most faults affect gossip messages.
fn could_harm(
    kind: FaultKind,
    fault: &Fault,
    result: &FaultResult,
    end: &RunOutcome,
    measured: &RunMetrics,
    work_ends: Option<SimTime>,
) -> bool {
    match work_ends {
        // For these faults, a hit is a changed timestamp or a lost key, which is an effect in itself.
        _ if fault.facts().skews_clocks || fault.facts().loses_data => result.hits > 0,
        None => result.hits > 0,
        Some(work_ends) => {
            // Clients that know of an outage send nothing, so operations can fail although the fault dropped no message
            // and has no hits.
            let has_effect = result.hits > 0 || fault.is_outage() && measured.failures_during(result) > 0;
            let is_client_visible = has_effect && (result.from < work_ends || result.to.is_none());
            // Ignore a fault on nodes that were never used, unless it lasted to the end of the run. In that case the
            // fault itself may be why they were not used.
            let matters = fault.nodes().is_empty()
                || fault.nodes().iter().any(|node| is_node_used(end, node))
                || result.to.is_none();
            matters && (is_client_visible || kind.loses_data())
        }
    }
}

fn is_node_used(end: &RunOutcome, node: &NodeId) -> bool {
    let stats = &end.nodes[node.index()];
    stats.reads + stats.writes + stats.gets_coordinated + stats.puts_coordinated + end.stored_keys[node.index()] > 0
}

/// Returns the total time before `until` in which any fault was active. `faults` must be sorted by start time.
fn time_under_faults<'a>(faults: impl Iterator<Item = &'a FaultResult>, until: SimTime) -> Span {
    let mut total = Span::ZERO;
    let mut counted_to = SimTime::ZERO;
    for fault in faults {
        let from = fault.from.max(counted_to);
        let to = fault.to.unwrap_or(until).min(until);
        if to > from {
            total = total + to.since(from);
            counted_to = to;
        }
    }
    total
}
