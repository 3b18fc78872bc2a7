//! Estimates how many operations a client group issues, and how many are in flight at once.
//!
//! The estimate uses mean delays, in seconds, for a fault-free cluster that serves only this group.

use std::sync::Arc;

use crate::kernel::time::Span;
use crate::protocol::config::{Fanout, Hedge};
use crate::protocol::level::Scope;
use crate::scenario::build::{sample::write_share, typical};
use crate::scenario::files::{Files, TimedTrace};
use crate::scenario::levels::{Answers, QuorumOverride, Replicas};
use crate::scenario::name_table::NameTable;
use crate::scenario::spec::{
    Action, Arrival, ClientGroup, DistSpec, Mix, Phase, Reach, Routing, Spec, Step, TraceArrival, WorkersPer,
};
use crate::workload::config::{OperationKind, ReplicaOrder};

/// The operations of a group in a whole run. A multi-get counts as its gets.
#[derive(Default)]
pub(super) struct Load {
    pub operations: f64,
    pub writes: f64,
    /// Requests at the busiest time, with hedges.
    pub in_flight: f64,
}

/// The delays and load factors that determine how fast the client groups run.
pub(super) struct Pace<'a> {
    spec: &'a Spec,
    files: &'a Files,
    name_table: &'a NameTable,
    client_trip: f64,
    local_trip: f64,
    /// The round trip between regions; 0 with one region.
    remote_trip: f64,
    /// The service times of a read and of a write.
    storage: [f64; 2],
    /// The factor by which the script's `load` steps multiply rates.
    scripted: Factor,
}

/// The estimated timing of one request.
struct Request {
    latency: f64,
    /// How long after the response its coordinator still waits for other regions.
    lingers_for: f64,
    /// The inverse of the most requests that the cluster serves in a second.
    busy_for: f64,
}

impl<'a> Pace<'a> {
    pub fn from_spec(spec: &'a Spec, files: &'a Files, name_table: &'a NameTable) -> Pace<'a> {
        let network = &spec.network;
        let storage = &spec.cluster.storage;
        let mean = |dist| mean(dist, files);
        let table = network.round_trips.as_ref().and_then(|table| files.round_trips.get(&table.file));
        let ways: Vec<f64> =
            match (table.and_then(|table| table.one_way_delays(&name_table.regions).ok()), &network.between_regions) {
                _ if name_table.regions.len() < 2 => Vec::new(),
                (Some(ways), _) => ways.delays.iter().map(|(.., delay)| delay.as_secs()).collect(),
                (None, Some(delay)) => vec![mean(delay)],
                (None, None) => network.links.iter().filter_map(|link| link.delay.as_ref()).map(mean).collect(),
            };
        let steps: Vec<Phase> = spec.script.iter().filter_map(load_phase).collect();
        Pace {
            spec,
            files,
            name_table,
            client_trip: 2.0 * mean(network.client.as_ref().unwrap_or(&network.within_region)),
            local_trip: 2.0 * mean(&network.within_region),
            remote_trip: 2.0 * ways.iter().sum::<f64>() / ways.len().max(1) as f64,
            storage: [
                mean(storage.cache.as_on().map_or(&storage.read, |cache| &cache.hit)),
                if storage.buffer.as_on().is_some() { 0.0 } else { mean(&storage.write) },
            ],
            scripted: Factor::from_phases(&steps, Span::ZERO, spec.duration.unwrap_or_default()),
        }
    }

    pub fn load(&self, group: &ClientGroup) -> Load {
        let stop = group.stop.into_iter().chain(self.spec.duration).min().unwrap_or_default();
        if stop <= group.start {
            return Load::default();
        }
        let lasts = Span(stop.0 - group.start.0).as_secs();
        let sessions = f64::from(group.count);
        let Mix { get, update, remove, put, delete, write_then_read } = group.shares();
        let share = |weight: f64| weight / (get + update + remove + put + delete + write_then_read);
        let reads = 1.0 - share(put + delete);
        let mut writes = write_share(group);
        let width = group.operations_per_arrival();
        let [read, write] = self.requests(group);

        // These times are per arrival. Each is at least one clock tick, which keeps rates finite.
        let pause = share(write_then_read) * mean(&group.read_after, self.files);
        let latency = (reads * read.latency + writes * write.latency + pause).max(1e-9);
        let lingers_for = reads * read.lingers_for + writes * write.lingers_for;
        let busy_for = (reads + width - 1.0) * read.busy_for + writes * write.busy_for;

        let rate_max = 1.0 / if group.one_at_a_time { busy_for.max(latency) } else { busy_for };
        // Little's law. What an open group brings beyond the greatest rate is backlog.
        let open_at = |rate: f64| rate.min(rate_max) * (latency + lingers_for);
        let (arrivals, together) = match &group.arrival {
            Arrival::Open(open) => {
                let rate = open.rate.per_second();
                let factor = Factor::from_phases(&open.phases, group.start, stop);
                (rate * lasts * factor.mean * self.scripted.mean, open_at(rate * factor.max * self.scripted.max))
            }
            Arrival::Closed(closed) => {
                let think = mean(&closed.think, self.files);
                let rate = (sessions / (think + latency)).min(rate_max);
                let waiting = if group.one_at_a_time { 1.0 } else { (sessions - rate * think).max(0.0) };
                (waiting + rate * lasts, waiting + rate * lingers_for)
            }
            Arrival::Trace(how) => {
                let rows;
                (rows, writes) = self.replayed(group, how, stop).unwrap_or_default();
                (rows, open_at(rows / lasts))
            }
        };
        let arrivals = group.operations.0.map_or(arrivals, |each| arrivals.min(each as f64 * sessions));
        let is_hedged = match group.hedge {
            Hedge::Always => true,
            Hedge::After(delay) => delay.as_secs() < read.latency,
            Hedge::Never | Hedge::Percentile(_) => false,
        };
        let hedges = if is_hedged { reads + width - 1.0 } else { 0.0 };
        let in_flight = together.max(1.0).min(arrivals) * (width + hedges);
        Load { operations: arrivals * width, writes: arrivals * writes, in_flight }
    }

    /// A read and a write of a group.
    fn requests(&self, group: &ClientGroup) -> [Request; 2] {
        let cluster = &self.spec.cluster;
        let regions = self.name_table.regions.len().max(1) as u32;
        let n = group.n.unwrap_or(cluster.replication.n);
        let nodes = self.name_table.nodes.len() as f64;
        let to_coordinator = match &group.routing {
            Routing::RingAware(ring) if ring.among == Reach::All && ring.order != ReplicaOrder::Nearest => {
                self.client_trip + self.remote_trip * (1.0 - 1.0 / f64::from(regions))
            }
            _ => self.client_trip,
        };
        let workers = cluster
            .storage
            .workers_by_side()
            .map(|workers| if cluster.storage.workers_per != WorkersPer::Partition { workers } else { None });
        let request = |answers: Answers, asked: u32, side: usize| {
            let storage = self.storage[side];
            let workers = workers[side];
            let is_local = answers.count <= n.div_ceil(regions)
                || answers.level.is_some_and(|level| level.has_scope(Scope::Local));
            let to_replicas = match group.routing {
                _ if !is_local => self.remote_trip,
                Routing::ClientDriven(_) => 0.0,
                _ if answers.count > 1 => self.local_trip,
                // A coordinator that is a replica answers by itself.
                Routing::RingAware(_) => 0.0,
                Routing::LoadBalancer(_) => self.local_trip * (1.0 - f64::from(n) / nodes).max(0.0),
            };
            let cpu = cluster.cpu.as_secs();
            let timeout = group.timeout.0.unwrap_or(Span::MAX).as_secs();
            let of_a_node = workers.map_or(0.0, |workers| storage / f64::from(workers)).max(cpu);
            Request {
                latency: (to_coordinator + to_replicas + storage + cpu).min(timeout),
                lingers_for: if is_local && asked > answers.count { self.remote_trip } else { 0.0 },
                busy_for: of_a_node * f64::from(asked) / nodes,
            }
        };
        let [r, w] = Replicas::of(self.spec, self.name_table).answers(QuorumOverride::of_group(group));
        let asked = if cluster.reads.ask == Fanout::All { n } else { r.count };
        [request(r, asked, 0), request(w, n, 1)]
    }

    /// How many rows of its trace a group replays, and the share of writes in the trace.
    fn replayed(&self, group: &ClientGroup, how: &TraceArrival, stop: Span) -> Option<(f64, f64)> {
        let once = TraceArrival { period: None, ..how.clone() };
        let trace = TimedTrace::new(self.files.traces.get(&how.file)?, group).replayed(&once, Arc::default());
        let before = |end: Span| trace.rows.partition_point(|row| trace.time(row, 0).is_none_or(|at| at.0 < end.0));
        let rows = match how.period {
            Some(period) => {
                trace.rows.len() as f64 * (stop.0 - group.start.0) as f64 * how.speed / period.0.max(1) as f64
            }
            None => (before(stop) - before(group.start)) as f64,
        };
        // Sampling blocks of rows keeps this fast, since it runs for each setting of a sweep. Sampling single rows
        // could alias with a periodic pattern.
        let some = || trace.rows.chunks(100).step_by(trace.rows.len() / 2_000 + 1).flatten();
        let writes = some().filter(|row| row.operation != OperationKind::Get).count();
        Some((rows, writes as f64 / some().count().max(1) as f64))
    }
}

fn load_phase(step: &Step) -> Option<Phase> {
    let Action::Load(load) = &step.action else { return None };
    let from = step.at.unwrap_or_default();
    let every = step.repeat.as_ref().map(|repeat| repeat.every);
    Some(Phase { from, for_: step.for_.unwrap_or(Span::MAX), every, factor: load.factor })
}

/// By how much phases multiply a rate, if they do not overlap.
struct Factor {
    mean: f64,
    max: f64,
}

impl Factor {
    fn from_phases(phases: &[Phase], start: Span, stop: Span) -> Factor {
        let mut sum = 0.0;
        let mut covered = 0.0;
        let mut max = 1.0;
        for phase in phases {
            let every = phase.every.unwrap_or(Span::MAX).0.max(1);
            let until = |end: Span| {
                let time = end.0.saturating_sub(phase.from.0);
                time / every * phase.for_.0.min(every) + (time % every).min(phase.for_.0)
            };
            let share = (until(stop) - until(start)) as f64 / (stop.0 - start.0).max(1) as f64;
            if share > 0.0 {
                sum += share * phase.factor;
                covered += share;
                max = phase.factor.max(max);
            }
        }
        Factor { mean: sum + f64::max(1.0 - covered, 0.0), max }
    }
}

/// The mean of a distribution, or its median if the mean is infinite. An invalid distribution is reported elsewhere.
fn mean(dist: &DistSpec<Span>, files: &Files) -> f64 {
    let Some(dist) = typical(dist, files).ok().filter(|dist| dist.check().is_ok()) else { return 0.0 };
    let mean = Some(dist.mean()).filter(|mean| mean.is_finite()).unwrap_or_else(|| dist.quantile(0.5));
    mean.min(Span::MAX.0 as f64) / 1e9
}
