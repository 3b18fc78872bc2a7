//! Simulated latencies of the requests that were measured, timed where they were measured.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::ops::Range;

use crate::cluster::Simulation;
use crate::cluster::config::RunConfig;
use crate::cluster::observation::{Finished, Interest, Observation, Observer};
use crate::kernel::ids::OpId;
use crate::kernel::math::{ln, sqrt};
use crate::kernel::rng::derive;
use crate::kernel::sort;
use crate::kernel::time::{SimTime, Span};
use crate::network::Leg;
use crate::protocol::operation::Outcome;
use crate::scenario::build::config_or_error;
use crate::scenario::files::Files;
use crate::scenario::files::latencies::Vantage;
use crate::scenario::input_error::InputError;
use crate::scenario::spec::Spec;
use crate::workload::OpKind;

/// Which requests make a series.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Selection {
    /// Their kind.
    pub kind: OpKind,
    /// The number of their group of clients; `None` for all groups.
    pub group: Option<usize>,
    /// Where they are timed.
    pub vantage: Vantage,
}

/// One unit of parallel work: runs of a scenario until each series has `size` latencies.
#[derive(Clone, Debug)]
pub struct Batch<'a> {
    pub(super) spec: Spec,
    pub(super) files: &'a Files,
    pub(super) selections: &'a [Selection],
    /// Batches of the same numbers share their random draws, so their difference is that of their delays.
    pub(super) numbers: Range<u64>,
    pub(super) size: usize,
}

/// The result of batches.
#[derive(Clone, Debug, Default)]
pub struct Latencies {
    /// Nanoseconds by series, ascending once they are pooled.
    series: Vec<Vec<u64>>,
    requests: usize,
    failures: usize,
}

/// A series with fewer than one in so many requests gets fewer latencies than were asked for.
const RAREST: usize = 30;

/// The limit of runs for each number of a batch, for scenarios with few requests.
const RUNS_MAX: u64 = 1_000;

impl Batch<'_> {
    /// Simulates the batch. It ends early if `is_stopped` says so.
    ///
    /// # Errors
    /// The scenario makes no run.
    pub fn run(&self, is_stopped: &dyn Fn() -> bool) -> Result<Latencies, InputError> {
        let mut latencies = Latencies { series: vec![Vec::new(); self.selections.len()], ..Latencies::default() };
        let is_full = Cell::new(false);
        for run in 0..(self.numbers.end - self.numbers.start) * RUNS_MAX {
            let seed = derive(self.spec.seed.0, self.numbers.start * RUNS_MAX + run);
            let config = config_or_error(&self.spec, seed, self.files)?;
            let before = latencies.requests;
            let mut timer = Timer {
                batch: self,
                config: &config,
                latencies: &mut latencies,
                open: BTreeMap::new(),
                is_full: &is_full,
            };
            let mut observers: [&mut dyn Observer; 1] = [&mut timer];
            let mut simulation = Simulation::new(&config, &mut observers);
            while simulation.steps(1_024) && !is_full.get() && !is_stopped() {}
            drop(simulation);
            if is_full.get() || is_stopped() || latencies.requests == before && run >= 10 {
                break;
            }
        }
        Ok(latencies)
    }
}

struct Timer<'a> {
    batch: &'a Batch<'a>,
    config: &'a RunConfig,
    latencies: &'a mut Latencies,
    /// When a request reached its node, and how long the node took to respond.
    open: BTreeMap<OpId, (SimTime, Option<Span>)>,
    is_full: &'a Cell<bool>,
}

impl Observer for Timer<'_> {
    fn interest(&self) -> Interest {
        let messages = self.batch.selections.iter().any(|selection| selection.vantage == Vantage::Coordinator);
        Interest { operations: true, messages, ..Interest::default() }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        match observation {
            Observation::Arrived { header, .. } if matches!(header.leg, Leg::ClientRequest) => {
                self.open.insert(header.op, (now, None));
            }
            Observation::Sent { header, .. } if matches!(header.leg, Leg::ClientResponse) => {
                if let Some((arrived_at, took)) = self.open.get_mut(&header.op) {
                    *took = Some(now.since(*arrived_at));
                }
            }
            Observation::Finished(finished) => self.finish(finished),
            _ => {}
        }
    }
}

impl Timer<'_> {
    fn finish(&mut self, finished: &Finished<'_>) {
        let at_node = self.open.remove(&finished.op).and_then(|(_, took)| took);
        if finished.intended_at < self.config.warmup || self.is_full.get() {
            return;
        }
        let Latencies { series, requests, failures } = &mut *self.latencies;
        *requests += 1;
        *failures += usize::from(finished.outcome != Outcome::Ok);
        let at_client = finished.ended_at.since(finished.intended_at);
        let mut is_full = true;
        for (selection, latencies) in self.batch.selections.iter().zip(series) {
            if selection.kind == finished.kind
                && selection.group.is_none_or(|group| group == usize::from(finished.group.0))
            {
                // A client that coordinates sends no request to a node.
                latencies.push(at_node.filter(|_| selection.vantage == Vantage::Coordinator).unwrap_or(at_client).0);
            }
            is_full &= latencies.len() >= self.batch.size;
        }
        self.is_full.set(is_full || *requests >= RAREST * self.batch.size);
    }
}

impl Latencies {
    pub(super) fn pooled(batches: impl IntoIterator<Item = Latencies>) -> Latencies {
        let mut all = Latencies::default();
        for batch in batches {
            all.series.resize(batch.series.len(), Vec::new());
            all.series.iter_mut().zip(batch.series).for_each(|(all, own)| all.extend(own));
            all.requests += batch.requests;
            all.failures += batch.failures;
        }
        all.series.iter_mut().for_each(|latencies| sort::ascending(latencies));
        all
    }

    pub(super) fn count(&self, series: usize) -> usize {
        self.series[series].len()
    }

    pub(super) fn failed_share(&self) -> f64 {
        self.failures as f64 / self.requests.max(1) as f64
    }

    /// In nanoseconds; 0 without latencies.
    pub(super) fn quantile(&self, series: usize, fraction: f64) -> f64 {
        let latencies = &self.series[series];
        let rank = (fraction * latencies.len() as f64).ceil() as usize;
        latencies.get(rank.saturating_sub(1)).map_or(0.0, |latency| *latency as f64)
    }

    /// The logarithm of a quantile, averaged over the ranks within its standard error. A single rank would follow
    /// whichever delay happens to decide that one request.
    pub(super) fn log_quantile(&self, series: usize, fraction: f64) -> f64 {
        /// A request may take no time, which has no logarithm.
        const SHORTEST_NS: u64 = 100;
        let latencies = &self.series[series];
        let count = latencies.len() as f64;
        let (middle, reach) = (fraction * count - 0.5, sqrt(count * fraction * (1.0 - fraction)) + 1.0);
        let (mut sum, mut weights) = (0.0, 0.0);
        let first = (middle - reach).max(0.0) as usize;
        for (rank, latency) in latencies.iter().enumerate().take((middle + reach) as usize + 1).skip(first) {
            let weight = (1.0 - (rank as f64 - middle).abs() / reach).max(0.0);
            sum += weight * ln(*latency.max(&SHORTEST_NS) as f64);
            weights += weight;
        }
        if weights > 0.0 { sum / weights } else { ln(SHORTEST_NS as f64) }
    }
}
