//! Simulates the kinds of request that the user measured, and times them where the user did: at the client or at the
//! coordinator.

use std::cell::Cell;
use std::collections::BTreeMap;

use dynamo_sim_core::cluster::{FinishedOperation, Interest, Observation, Observer, RunConfig, Simulation};
use dynamo_sim_core::kernel::{OpId, SimTime, Span, derive, exp, ln, sqrt};
use dynamo_sim_core::network::{ClientSite, Leg, NodePlace};
use dynamo_sim_core::protocol::Outcome;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::InputError;
use dynamo_sim_scenario::build::build_run_config;
use dynamo_sim_scenario::files::{Files, MeasurementPoint};
use dynamo_sim_scenario::spec::{Arrival, Spec};

use super::pauses::script_period;

/// Selects the simulated requests that correspond to one measured series.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct RequestFilter {
    /// The kind of operation.
    pub kind: OpKind,
    /// The index of the client group; `None` for all groups.
    pub group: Option<usize>,
    /// Whether the requests are timed at the client or at the coordinator.
    pub measured_at: MeasurementPoint,
}

/// One unit of parallel work: runs a scenario until each series has `size` latencies and there are at least `2 * size`
/// requests in total. A rare kind of request may get fewer latencies.
#[derive(Clone, Debug)]
pub struct Batch<'a> {
    pub(super) spec: Spec,
    pub(super) files: &'a Files,
    pub(super) selections: &'a [RequestFilter],
    /// Batches with the same index use the same random numbers, so they differ only in their delays.
    pub(super) seed_index: u64,
    pub(super) size: usize,
}

/// The result of a batch.
#[derive(Clone, Debug, Default)]
pub struct Latencies {
    /// The latencies of each series in nanoseconds, in ascending order.
    series: Vec<Vec<u64>>,
    pub(super) requests: usize,
    pub(super) failures: usize,
    /// Maps (series, client region) to the number of latencies and the sum of their logarithms, which give the
    /// geometric mean. Empty if there is only one region.
    regions: BTreeMap<(usize, u32), (usize, f64)>,
    /// The utilization of the busiest storage or CPU. Stays 0 if all clients are closed-loop.
    utilization: f64,
}

/// The maximum number of runs in a batch, which matters for scenarios with few requests.
const MAX_RUNS_PER_BATCH: u64 = 4_000;

impl Batch<'_> {
    /// Simulates the batch, ending early if `is_stopped` returns true.
    ///
    /// # Errors
    /// Fails if the scenario cannot be turned into a run.
    pub fn run(&self, is_stopped: &dyn Fn() -> bool) -> Result<Latencies, InputError> {
        let mut latencies = Latencies { series: vec![Vec::new(); self.selections.len()], ..Latencies::default() };
        let warmup = self.spec.warmup.0;
        let period = script_period(&self.spec).0;
        let length = self.spec.duration.map_or(0, |duration| duration.0.saturating_sub(warmup));
        for run in 0..MAX_RUNS_PER_BATCH {
            let config = build_run_config(
                &self.spec,
                derive(self.spec.seed.0, self.seed_index * MAX_RUNS_PER_BATCH + run),
                self.files,
            )?;
            let previous_requests = latencies.requests;
            let is_done = Cell::new(false);
            let mut recorder = LatencyRecorder {
                batch: self,
                config: &config,
                latencies: &mut latencies,
                in_flight: BTreeMap::new(),
                period,
                record_until: warmup + length / period * period,
                slowest: 0,
                is_full: false,
                is_done: &is_done,
            };
            let mut observers: [&mut dyn Observer; 1] = [&mut recorder];
            let mut simulation = Simulation::new(&config, &mut observers);
            while simulation.steps(1_024) && !is_done.get() && !is_stopped() {}
            drop(simulation);
            if recorder.is_full || is_stopped() || latencies.requests == previous_requests && run >= 10 {
                break;
            }
        }
        for latencies in &mut latencies.series {
            latencies.sort();
        }
        Ok(latencies)
    }
}

/// An observer that records the latencies of a batch's requests. Times are in nanoseconds.
struct LatencyRecorder<'a> {
    batch: &'a Batch<'a>,
    config: &'a RunConfig,
    latencies: &'a mut Latencies,
    /// For each in-flight request: when it reached its node, and how long the node took to respond.
    in_flight: BTreeMap<OpId, (SimTime, Option<Span>)>,
    period: u64,
    /// Only requests that start before this time are recorded. It is a whole number of `period`s after the warmup, so
    /// that repeating scripted pauses are sampled in the right proportion.
    record_until: u64,
    slowest: u64,
    is_full: bool,
    is_done: &'a Cell<bool>,
}

impl Observer for LatencyRecorder<'_> {
    fn interest(&self) -> Interest {
        let messages =
            self.batch.selections.iter().any(|selection| selection.measured_at == MeasurementPoint::Coordinator);
        Interest { operations: true, messages, ..Interest::default() }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match observation {
            Observation::Arrived { header, .. }
                if matches!(header.leg, Leg::ClientRequest) && now.0 >= self.batch.spec.warmup.0 =>
            {
                self.in_flight.insert(header.op, (now, None));
            }
            Observation::Sent { header, .. } if matches!(header.leg, Leg::ClientResponse) => {
                if let Some((arrived_at, elapsed)) = self.in_flight.get_mut(&header.op) {
                    *elapsed = Some(now.since(*arrived_at));
                }
            }
            Observation::Finished(finished) => self.record_finished(finished),
            _ => {}
        }
    }
}

impl LatencyRecorder<'_> {
    fn record_finished(&mut self, finished: &FinishedOperation<'_>) {
        let coordinator_latency = self.in_flight.remove(&finished.op).and_then(|(_, elapsed)| elapsed);
        let Batch { selections, size, spec, .. } = self.batch;
        let now = finished.ended_at.0;
        // Keep running past `record_until` for as long as the slowest request took. Otherwise slow requests that
        // started just before that time would be missed.
        self.is_done.set(self.is_full && now > self.record_until + self.slowest);
        if finished.intended_at.0 < spec.warmup.0 || finished.intended_at.0 >= self.record_until {
            return;
        }
        if self.latencies.requests % 256 == 255 {
            self.latencies.utilization = self.utilization(finished);
        }
        let region = self.region(finished);
        let Latencies { series, requests, failures, regions, .. } = &mut *self.latencies;
        *requests += 1;
        *failures += usize::from(finished.outcome != Outcome::Ok);
        let client_latency = finished.ended_at.since(finished.intended_at);
        self.slowest = self.slowest.max(client_latency.0);
        let mut is_full = *requests >= 2 * size;
        for (index, (selection, latencies)) in selections.iter().zip(series).enumerate() {
            if selection.kind == finished.kind
                && selection.group.is_none_or(|group| group == usize::from(finished.group.0))
            {
                // A client that is its own coordinator has no separate coordinator latency, so use the client's.
                let latency = match coordinator_latency {
                    Some(coordinator_latency) if selection.measured_at == MeasurementPoint::Coordinator => {
                        coordinator_latency.0
                    }
                    _ => client_latency.0,
                };
                latencies.push(latency);
                if let Some(region) = region {
                    let (count, sum) = regions.entry((index, region)).or_default();
                    *count += 1;
                    *sum += ln(latency.max(1) as f64);
                }
            }
            is_full &= latencies.len() >= *size;
        }
        // Accept fewer latencies for a rare kind of request, which would otherwise make every run long.
        if !self.is_full && (is_full || *requests >= (selections.len() + 2) * size) {
            self.is_full = true;
            self.record_until =
                self.record_until.min(spec.warmup.0 + (now - spec.warmup.0).next_multiple_of(self.period));
        }
    }

    /// Returns the region of a request's client, if there are several regions.
    fn region(&self, finished: &FinishedOperation<'_>) -> Option<u32> {
        let network = Some(&self.config.network).filter(|network| network.regions > 1)?;
        match network.groups[usize::from(finished.group.0)] {
            ClientSite::Region(region) | ClientSite::Rack(NodePlace { region, .. }) => Some(region),
            ClientSite::Spread => Some(finished.session.0 % network.regions),
            ClientSite::Nowhere => None,
        }
    }

    /// Returns the utilization of the busiest storage or CPU, or 0 if all clients are closed-loop, since those cannot
    /// make a queue grow.
    fn utilization(&self, finished: &FinishedOperation<'_>) -> f64 {
        if !self.batch.spec.clients.iter().any(|group| matches!(group.arrival, Arrival::Open(_) | Arrival::Trace(_))) {
            return 0.0;
        }
        let storage = &self.config.node.storage;
        let stats = finished.nodes.iter().map(|node| node.stats());
        let busiest = stats
            .map(|stat| storage.busiest_workers_ns(stat).max(stat.cpu_busy.max(stat.pipe_busy) as f64))
            .fold(0.0, f64::max);
        busiest / finished.ended_at.0.max(1) as f64
    }
}

impl Latencies {
    /// Returns whether a node is so busy that a short run cannot show how long its queue gets.
    pub(super) fn is_saturated(&self) -> bool {
        self.utilization > 0.95
    }

    /// Returns each region with enough latencies in `series`, and their geometric mean in milliseconds.
    pub(super) fn region_means_ms(&self, series: usize) -> impl Iterator<Item = (usize, f64)> {
        let by_region = self.regions.range((series, 0)..(series + 1, 0)).filter(|(_, (count, _))| *count >= 50);
        by_region.map(|((_, region), (count, sum))| (*region as usize, exp(sum / *count as f64) / 1e6))
    }

    pub(super) fn count(&self, series: usize) -> usize {
        self.series[series].len()
    }

    /// Returns the mean of a series in nanoseconds, clamped to at least 1.
    pub(super) fn mean_ns(&self, series: usize) -> f64 {
        let sum: f64 = self.series[series].iter().map(|latency| *latency as f64).sum();
        (sum / self.count(series).max(1) as f64).max(1.0)
    }

    /// Returns a quantile of a series in milliseconds, or 0 if the series is empty.
    pub(super) fn quantile_ms(&self, series: usize, fraction: f64) -> f64 {
        let latencies = &self.series[series];
        let rank = (fraction * latencies.len() as f64).ceil() as usize;
        latencies.get(rank.saturating_sub(1)).map_or(0.0, |latency| *latency as f64 / 1e6)
    }

    /// Returns the logarithm of a quantile in nanoseconds, smoothed by averaging the neighbouring samples within one
    /// standard error of its rank. A single sample would respond only to the delay that happens to dominate that one
    /// request.
    pub(super) fn log_quantile(&self, series: usize, fraction: f64) -> f64 {
        /// A lower limit, because a latency of zero has no logarithm.
        const MIN_LATENCY_NS: u64 = 100;
        let latencies = &self.series[series];
        let count = latencies.len() as f64;
        let middle = fraction * count - 0.5;
        let half_width = sqrt(count * fraction * (1.0 - fraction)) + 1.0;
        let mut sum = 0.0;
        let mut weights = 0.0;
        let first = (middle - half_width).max(0.0) as usize;
        for (rank, latency) in latencies.iter().enumerate().take((middle + half_width) as usize + 1).skip(first) {
            let weight = (1.0 - (rank as f64 - middle).abs() / half_width).max(0.0);
            sum += weight * ln(*latency.max(&MIN_LATENCY_NS) as f64);
            weights += weight;
        }
        if weights > 0.0 { sum / weights } else { ln(MIN_LATENCY_NS as f64) }
    }
}
