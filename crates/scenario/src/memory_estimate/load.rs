//! Estimates how many operations a client group issues, and how many are in flight at once.
//!
//! The estimate uses mean delays, in seconds, for a fault-free cluster that serves only this group.

use std::sync::Arc;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::{Fanout, Hedge, Scope};
use dynamo_sim_core::workload::{OperationKind, ReplicaOrder};

use crate::analysis::quorums::{QuorumOverride, ReplicationFactors, RequiredResponses};
use crate::build::representative_dist;
use crate::build::sample::write_fraction;
use crate::files::{Files, TimedTrace};
use crate::name_table::NameTable;
use crate::spec::{
    Action, Arrival, ClientGroup, DistSpec, Mix, Phase, Reach, Routing, Spec, Step, TraceArrival, WorkersPer,
};

/// The operation counts of a client group over a whole run. Each get of a multi-get counts separately.
#[derive(Default)]
pub(super) struct LoadEstimate {
    pub operations: f64,
    pub writes: f64,
    /// The peak number of requests in flight, including hedged requests.
    pub in_flight: f64,
}

/// The delays and load factors that determine how fast the client groups run.
pub(super) struct LoadModel<'a> {
    spec: &'a Spec,
    files: &'a Files,
    name_table: &'a NameTable,
    client_rtt: f64,
    local_rtt: f64,
    /// The round-trip time between regions, or 0 if there is only one region.
    remote_rtt: f64,
    /// The service times of a read and of a write.
    service_times: [f64; 2],
    /// The factor by which the script's `load` steps multiply rates.
    script_factor: RateFactor,
}

/// The estimated timing of one request.
struct RequestTiming {
    latency: f64,
    /// How long after the response its coordinator still waits for other regions.
    linger_time: f64,
    /// The cluster's capacity that one request uses, in seconds. Its reciprocal is the maximum number of requests per
    /// second.
    busy_time: f64,
}

impl<'a> LoadModel<'a> {
    pub(super) fn from_spec(spec: &'a Spec, files: &'a Files, name_table: &'a NameTable) -> LoadModel<'a> {
        let network = &spec.network;
        let storage = &spec.cluster.storage;
        let mean = |dist| mean_secs(dist, files);
        let table = network.round_trips.as_ref().and_then(|table| files.round_trips.get(&table.file));
        let one_way_delays: Vec<f64> =
            match (table.and_then(|table| table.one_way_delays(&name_table.regions).ok()), &network.between_regions) {
                _ if name_table.regions.len() < 2 => Vec::new(),
                (Some(one_way_delays), _) => one_way_delays.delays.iter().map(|(.., delay)| delay.as_secs()).collect(),
                (None, Some(delay)) => vec![mean(delay)],
                (None, None) => network.links.iter().filter_map(|link| link.delay.as_ref()).map(mean).collect(),
            };
        let steps: Vec<Phase> = spec.script.iter().filter_map(load_phase).collect();
        LoadModel {
            spec,
            files,
            name_table,
            client_rtt: 2.0 * mean(network.client.as_ref().unwrap_or(&network.within_region)),
            local_rtt: 2.0 * mean(&network.within_region),
            remote_rtt: 2.0 * one_way_delays.iter().sum::<f64>() / one_way_delays.len().max(1) as f64,
            service_times: [
                mean(storage.cache.as_on().map_or(&storage.read, |cache| &cache.hit)),
                if storage.buffer.as_on().is_some() { 0.0 } else { mean(&storage.write) },
            ],
            script_factor: RateFactor::from_phases(&steps, Span::ZERO, spec.duration.unwrap_or_default()),
        }
    }

    pub(super) fn estimate(&self, group: &ClientGroup) -> LoadEstimate {
        let stop = group.stop.into_iter().chain(self.spec.duration).min().unwrap_or_default();
        if stop <= group.start {
            return LoadEstimate::default();
        }
        let active_secs = Span(stop.0 - group.start.0).as_secs();
        let sessions = f64::from(group.count);
        let Mix { get, update, remove, put, delete, write_then_read } = group.normalized_mix();
        let fraction = |weight: f64| weight / (get + update + remove + put + delete + write_then_read);
        let reads = 1.0 - fraction(put + delete);
        let mut writes = write_fraction(group);
        let fan_out = group.operations_per_arrival();
        let [read, write] = self.request_timings(group);

        // These times are per arrival. Each is at least one clock tick, which keeps rates finite.
        let pause = fraction(write_then_read) * mean_secs(&group.read_after, self.files);
        let latency = (reads * read.latency + writes * write.latency + pause).max(1e-9);
        let linger_time = reads * read.linger_time + writes * write.linger_time;
        let busy_time = (reads + fan_out - 1.0) * read.busy_time + writes * write.busy_time;

        let max_rate = 1.0 / if group.one_at_a_time { busy_time.max(latency) } else { busy_time };
        // Requests in flight are the rate times their duration (Little's law). Open-loop arrivals above the maximum
        // rate become backlog, which is not counted.
        let concurrency_at = |rate: f64| rate.min(max_rate) * (latency + linger_time);
        let (arrivals, concurrent) = match &group.arrival {
            Arrival::Open(open) => {
                let rate = open.rate.per_second();
                let factor = RateFactor::from_phases(&open.phases, group.start, stop);
                (
                    rate * active_secs * factor.mean * self.script_factor.mean,
                    concurrency_at(rate * factor.max * self.script_factor.max),
                )
            }
            Arrival::Closed(closed) => {
                let think = mean_secs(&closed.think, self.files);
                let rate = (sessions / (think + latency)).min(max_rate);
                let waiting = if group.one_at_a_time { 1.0 } else { (sessions - rate * think).max(0.0) };
                (waiting + rate * active_secs, waiting + rate * linger_time)
            }
            Arrival::Trace(arrival) => {
                let rows;
                (rows, writes) = self.trace_load(group, arrival, stop).unwrap_or_default();
                (rows, concurrency_at(rows / active_secs))
            }
        };
        let arrivals = group.operations.0.map_or(arrivals, |per_session| arrivals.min(per_session as f64 * sessions));
        let is_hedged = match group.hedge {
            Hedge::Always => true,
            Hedge::After(delay) => delay.as_secs() < read.latency,
            Hedge::Never | Hedge::Percentile(_) => false,
        };
        let hedges = if is_hedged { reads + fan_out - 1.0 } else { 0.0 };
        let in_flight = concurrent.max(1.0).min(arrivals) * (fan_out + hedges);
        LoadEstimate { operations: arrivals * fan_out, writes: arrivals * writes, in_flight }
    }

    /// Estimates the timing of a group's reads and writes.
    fn request_timings(&self, group: &ClientGroup) -> [RequestTiming; 2] {
        let cluster = &self.spec.cluster;
        let regions = self.name_table.regions.len().max(1) as u32;
        let n = group.n.unwrap_or(cluster.replication.n);
        let nodes = self.name_table.nodes.len() as f64;
        let to_coordinator = match &group.routing {
            Routing::RingAware(ring) if ring.among == Reach::All && ring.order != ReplicaOrder::Nearest => {
                self.client_rtt + self.remote_rtt * (1.0 - 1.0 / f64::from(regions))
            }
            _ => self.client_rtt,
        };
        let workers = cluster
            .storage
            .read_write_workers()
            .map(|workers| if cluster.storage.workers_per != WorkersPer::Partition { workers } else { None });
        let request = |responses: RequiredResponses, contacted: u32, side: usize| {
            let storage = self.service_times[side];
            let workers = workers[side];
            let is_local = responses.count <= n.div_ceil(regions)
                || responses.level.is_some_and(|level| level.has_scope(Scope::Local));
            let to_replicas = match group.routing {
                _ if !is_local => self.remote_rtt,
                Routing::ClientDriven(_) => 0.0,
                _ if responses.count > 1 => self.local_rtt,
                // A coordinator that is a replica needs no round trip.
                Routing::RingAware(_) => 0.0,
                Routing::LoadBalancer(_) => self.local_rtt * (1.0 - f64::from(n) / nodes).max(0.0),
            };
            let cpu = cluster.cpu.as_secs();
            let timeout = group.timeout.0.unwrap_or(Span::MAX).as_secs();
            let node_busy_time = workers.map_or(0.0, |workers| storage / f64::from(workers)).max(cpu);
            RequestTiming {
                latency: (to_coordinator + to_replicas + storage + cpu).min(timeout),
                linger_time: if is_local && contacted > responses.count { self.remote_rtt } else { 0.0 },
                busy_time: node_busy_time * f64::from(contacted) / nodes,
            }
        };
        let [r, w] =
            ReplicationFactors::new(self.spec, self.name_table).required_responses(QuorumOverride::from_group(group));
        let contacted = if cluster.reads.ask == Fanout::All { n } else { r.count };
        [request(r, contacted, 0), request(w, n, 1)]
    }

    /// Returns the number of trace rows that a group replays, and the fraction of writes in the trace.
    fn trace_load(&self, group: &ClientGroup, arrival: &TraceArrival, stop: Span) -> Option<(f64, f64)> {
        let single_pass = TraceArrival { period: None, ..arrival.clone() };
        let trace =
            TimedTrace::new(self.files.traces.get(&arrival.file)?, group).to_workload(&single_pass, Arc::default());
        let rows_before =
            |end: Span| trace.rows.partition_point(|row| trace.time(row, 0).is_none_or(|time| time.0 < end.0));
        let rows = match arrival.period {
            Some(period) => {
                trace.rows.len() as f64 * (stop.0 - group.start.0) as f64 * arrival.speed / period.0.max(1) as f64
            }
            None => (rows_before(stop) - rows_before(group.start)) as f64,
        };
        // Count writes in only a sample of the rows, since this runs for each setting of a sweep. Use blocks of 100
        // rows, because every n-th row could be unrepresentative of a periodic trace.
        let sampled_rows = || trace.rows.chunks(100).step_by(trace.rows.len() / 2_000 + 1).flatten();
        let writes = sampled_rows().filter(|row| row.operation != OperationKind::Get).count();
        Some((rows, writes as f64 / sampled_rows().count().max(1) as f64))
    }
}

fn load_phase(step: &Step) -> Option<Phase> {
    let Action::Load(load) = &step.action else { return None };
    let from = step.at.unwrap_or_default();
    let every = step.repeat.as_ref().map(|repeat| repeat.every);
    Some(Phase { from, for_: step.for_.unwrap_or(Span::MAX), every, factor: load.factor })
}

/// The mean and maximum factor by which phases multiply a rate, assuming that they do not overlap.
struct RateFactor {
    mean: f64,
    max: f64,
}

impl RateFactor {
    fn from_phases(phases: &[Phase], start: Span, stop: Span) -> RateFactor {
        let mut sum = 0.0;
        let mut covered = 0.0;
        let mut max = 1.0;
        for phase in phases {
            let every = phase.every.unwrap_or(Span::MAX).0.max(1);
            let active_time_before = |end: Span| {
                let time = end.0.saturating_sub(phase.from.0);
                time / every * phase.for_.0.min(every) + (time % every).min(phase.for_.0)
            };
            let fraction =
                (active_time_before(stop) - active_time_before(start)) as f64 / (stop.0 - start.0).max(1) as f64;
            if fraction > 0.0 {
                sum += fraction * phase.factor;
                covered += fraction;
                max = phase.factor.max(max);
            }
        }
        RateFactor { mean: sum + f64::max(1.0 - covered, 0.0), max }
    }
}

/// Returns the mean of a distribution in seconds, or its median if the mean is infinite. Returns 0 for an invalid
/// distribution, which is reported elsewhere.
fn mean_secs(dist: &DistSpec<Span>, files: &Files) -> f64 {
    let Some(dist) = representative_dist(dist, files).ok().filter(|dist| dist.check().is_ok()) else { return 0.0 };
    let mean = Some(dist.mean()).filter(|mean| mean.is_finite()).unwrap_or_else(|| dist.quantile(0.5));
    mean.min(Span::MAX.0 as f64) / 1e9
}
