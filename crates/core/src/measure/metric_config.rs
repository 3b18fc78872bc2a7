//! The run configuration that metric formulas need, and the resource utilisation derived from it.

use std::cmp::Reverse;

use super::freshness::Freshness;
use super::run_metrics::Scope;
use super::window::WindowTotals;
use crate::cluster::config::{ClientLocation, RunConfig};
use crate::kernel::ids::NodeId;
use crate::kernel::ids::{GroupId, SessionId};
use crate::kernel::time::Span;
use crate::protocol::config::Detector;
use crate::protocol::stats::Stats;
use crate::version::Scheme;

#[derive(Clone, Debug)]
pub(super) struct MetricConfig {
    /// Each bounded storage worker pool: its size and its busy-time counter.
    pools: Vec<(u32, BusyTime)>,
    /// Whether storage takes time and can saturate.
    has_limited_storage: bool,
    has_cpu: bool,
    pub admission_limit: Option<u32>,
    pub sample_factor: u32,
    /// Whether timestamps decide which write wins.
    pub has_timestamps: bool,
    pub has_hints: bool,
    pub has_read_repair: bool,
    pub has_gossip: bool,
    pub has_reconciliation_policy: bool,
    /// Whether nodes detect outages by the timeouts of requests, of which this run simulates only some.
    pub detects_by_sampled_load: bool,
    /// Whether R + W > N for all operations.
    quorums_overlap: bool,
    /// Indexed by group, including scripted clients.
    pub client_locations: Vec<ClientLocation>,
}

type BusyTime = fn(&Stats) -> u64;

/// The most heavily used node for a resource, and its utilisation.
type Busiest = Option<(NodeId, f64)>;

impl MetricConfig {
    pub(super) fn from_config(config: &RunConfig) -> MetricConfig {
        let storage = &config.node.storage;
        let takes_time = storage.read.mean() > 0.0 || storage.write.mean() > 0.0;
        let pools: &[(Option<u32>, BusyTime)] = match storage.stages {
            None => &[(config.workers_of_a_node(), |stats| stats.storage_busy)],
            Some(stages) => &[
                (storage.workers, |stats| stats.read_stage_busy),
                (stages.write_workers, |stats| stats.write_stage_busy),
            ],
        };
        let pools: Vec<_> = pools.iter().filter_map(|&(workers, busy)| Some((workers?, busy))).collect();
        let profiles = || config.node.profiles.iter();
        let min_w = profiles().map(|profile| u32::from(profile.copies_at_ack())).min().unwrap_or(0);
        let max_n = profiles().map(|profile| u32::from(profile.n)).max().unwrap_or(0);
        MetricConfig {
            quorums_overlap: profiles().all(|profile| u32::from(profile.r) + min_w > max_n),
            has_limited_storage: takes_time && !pools.is_empty() || storage.throughput.is_some(),
            pools,
            has_cpu: config.node.cpu > Span::ZERO,
            admission_limit: config.node.coordination.admission.limit,
            sample_factor: config.sample,
            client_locations: (0..config.groups.len() + config.scripted.len())
                .map(|group| config.client_location(group))
                .collect(),
            has_timestamps: config.node.versioning.scheme == Scheme::LastWriteWins,
            has_reconciliation_policy: config.node.reconciliation.is_some(),
            has_hints: config.node.hints.is_some(),
            has_read_repair: config.node.read_repair.is_some(),
            detects_by_sampled_load: config.sample > 1
                && matches!(config.node.detector, Detector::Local { .. } | Detector::Gossiped { .. }),
            has_gossip: config.node.membership.gossip_every.is_some(),
        }
    }

    /// Returns whether all reads were fresh and overlapping quorums guarantee this at any delay.
    pub(super) fn is_guaranteed_fresh(&self, freshness: &Freshness) -> bool {
        self.quorums_overlap && freshness.are_all_fresh()
    }

    /// Returns whether a scope's `clients` include any session of `group`.
    pub(super) fn includes_group(&self, clients: Option<GroupId>, group: usize) -> bool {
        match clients.map(GroupId::index) {
            Some(region) if region >= self.client_locations.len() => {
                self.client_locations[group].is_in_region((region - self.client_locations.len()) as u32)
            }
            chosen => chosen.is_none_or(|chosen| chosen == group),
        }
    }

    /// Returns whether a scope's `clients` include `session`.
    pub(super) fn includes_session(&self, clients: Option<GroupId>, group: GroupId, session: SessionId) -> bool {
        let region =
            || Some(self.client_locations.len() + self.client_locations[group.index()].region_of(session)? as usize);
        clients.is_none_or(|clients| clients == group || Some(clients.index()) == region())
    }

    pub(super) fn busiest_storage(&self, window: &WindowTotals, scope: &Scope) -> Busiest {
        let workers = self.pools.iter().filter_map(|&(workers, busy)| busiest(window, scope, workers.into(), busy));
        let pipe = busiest(window, scope, 1.0, |stats| stats.pipe_busy);
        if self.sample_factor == 1 {
            pipe.into_iter().chain(workers).max_by(|left, right| left.1.total_cmp(&right.1))
        } else {
            None
        }
    }

    pub(super) fn busiest_cpu(&self, window: &WindowTotals, scope: &Scope) -> Busiest {
        if self.sample_factor == 1 { busiest(window, scope, 1.0, |stats| stats.cpu_busy) } else { None }
    }

    pub(super) fn busiest_coordinator(&self, window: &WindowTotals, scope: &Scope) -> Busiest {
        let microseconds_per_ns = f64::from(self.admission_limit?) / 1e3;
        busiest(window, scope, microseconds_per_ns / f64::from(self.sample_factor), |stats| stats.admission_busy)
    }

    pub(super) fn storage_utilization(&self, window: &WindowTotals, scope: &Scope) -> Option<f64> {
        utilization(self.busiest_storage(window, scope), window, self.has_limited_storage && self.sample_factor == 1)
    }

    pub(super) fn cpu_utilization(&self, window: &WindowTotals, scope: &Scope) -> Option<f64> {
        utilization(self.busiest_cpu(window, scope), window, self.has_cpu && self.sample_factor == 1)
    }

    pub(super) fn admission_utilization(&self, window: &WindowTotals, scope: &Scope) -> Option<f64> {
        utilization(self.busiest_coordinator(window, scope), window, self.admission_limit.is_some())
    }
}

/// Returns the busiest node's utilisation, or 0 if the resource is modelled but idle, as on a crashed node.
fn utilization(busiest: Busiest, window: &WindowTotals, is_modelled: bool) -> Option<f64> {
    busiest.map(|(_, fraction)| fraction).or((is_modelled && window.length > Span::ZERO).then_some(0.0))
}

/// Finds the busiest node in `scope`. `capacity` is the maximum growth of `busy` per nanosecond.
fn busiest(window: &WindowTotals, scope: &Scope, capacity: f64, busy: BusyTime) -> Busiest {
    let available = window.length.0 as f64 * capacity;
    let in_scope = |node: &NodeId| scope.nodes.as_ref().is_none_or(|nodes| nodes.contains(node));
    let nodes = (0..window.nodes.len() as u32).map(NodeId).filter(in_scope);
    let busy = nodes.map(|node| (busy(&window.nodes[node.index()]), node));
    let (busy, node) =
        busy.max_by_key(|(busy, node)| (*busy, Reverse(*node))).filter(|(busy, _)| *busy > 0 && available > 0.0)?;
    // Clamp, because a partition can have more workers than the mean and background work runs alongside them.
    Some((node, (busy as f64 / available).min(1.0)))
}
