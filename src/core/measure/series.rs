//! Metrics over time. A bucket counts as a window with the same ends does, and has the same formulas.
//!
//! Its histograms are freed once its last operation has ended, so memory does not grow with the length of the run.

use std::cell::RefCell;
use std::collections::BTreeMap;

use super::cohorts::Cohorts;
use super::formulas::MetricContext;
use super::freshness::Freshness;
use super::freshness_trials::TrialOutcome;
use super::measured::{Measured, MetricValue, Scope};
use super::metric_config::MetricConfig;
use super::metrics::Metric;
use super::metrics::{Distribution, HintCount};
use super::samples::WeightedValue;
use super::tally::{DurationStats, Tally};
use super::window::{WindowTotals, traffic_by_class};
use crate::cluster::config::RunConfig;
use crate::cluster::observation::{Finished, Observation, Totals};
use crate::cluster::outcome::RunEnd;
use crate::kernel::ids::{GroupId, SessionId};
use crate::kernel::time::SimTime;
use crate::protocol::node_event::NodeEvent;
use crate::protocol::operation::Outcome;

/// The value of a series in one bucket.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub struct BucketValue {
    /// In the metric's unit.
    pub value: MetricValue,
    /// The size of the distribution, if the metric is one of its statistics; otherwise 0.
    pub samples: u64,
    /// The denominator of a share, a rate or a mean; otherwise 0.
    pub weight: f64,
    /// Of a latency: the operations that failed or never ended.
    pub failed: u64,
    /// Of a percentile that includes failures: its value if they rank last, and not by the time that they took.
    pub with_failures_last: Option<f64>,
}

impl BucketValue {
    /// A value that was stored.
    pub fn new(value: MetricValue, samples: u64) -> BucketValue {
        BucketValue { value, samples, weight: 0.0, failed: 0, with_failures_last: None }
    }

    fn measured(metric: &Metric, at: &MetricContext<'_>) -> BucketValue {
        let measured = at.value(metric);
        let distribution = metric.distribution();
        let failed = distribution.and_then(Distribution::op_class).map_or(0, |class| at.failed_count(class));
        let ranked = distribution.filter(|distribution| {
            distribution.includes_failures() && failed > 0 && measured.value != MetricValue::TooFewSamples
        });
        let with_failures_last =
            ranked.zip(metric.quantile()).and_then(|(of, q)| Some(at.distribution_samples(of)?.quantile(of, q)));
        BucketValue { samples: at.sample_count(metric), failed, with_failures_last, ..measured.into() }
    }
}

impl From<WeightedValue> for BucketValue {
    fn from(WeightedValue { value, weight }: WeightedValue) -> BucketValue {
        BucketValue { weight, ..BucketValue::new(value, 0) }
    }
}

/// What is kept of a series in a freed bucket.
#[derive(Clone, Debug)]
enum Remainder {
    Value(BucketValue),
    /// The numerator of a rate. Only the end of the run tells how long the clients were active.
    Events(u64),
    /// Pairs of a write and a read may be decided after both have ended.
    Freshness(Box<Freshness>),
    /// The denominator of the share of shadowed writes, which the judge counts.
    AckedWrites(u64),
    /// Hints that found no room. A later stand-in may still take them.
    RefusedHints(u64),
    /// It needs the judge's counts or the final members.
    AtTheEnd,
}

/// A bucket whose operations may not all have ended.
#[derive(Clone, Debug)]
struct LiveBucket {
    /// In the order of [`SeriesRecorder::clients`].
    tallies: Vec<Tally>,
    /// By node; empty unless a series is about them.
    waits: Vec<DurationStats<9>>,
}

#[derive(Clone, Debug)]
pub(super) struct SeriesRecorder {
    wanted: Vec<(Metric, Scope)>,
    /// The distinct clients of `wanted`.
    clients: Vec<Option<GroupId>>,

    setup: MetricConfig,
    until: SimTime,
    has_trials: bool,
    pub cohorts: Cohorts,
    live: BTreeMap<u32, LiveBucket>,
    /// By bucket. Only the last can be open.
    totals: Vec<WindowTotals>,
    /// By bucket, then by series; empty while the bucket is live.
    remainders: Vec<Vec<Remainder>>,
}

impl SeriesRecorder {
    pub fn new(config: &RunConfig, wanted: Vec<(Metric, Scope)>, has_trials: bool) -> Option<SeriesRecorder> {
        let mut clients = Vec::from_iter(wanted.iter().map(|(_, scope)| scope.client));
        clients.sort_unstable();
        clients.dedup();
        Some(SeriesRecorder {
            until: config.series_until()?,
            wanted,
            clients,
            setup: MetricConfig::from_config(config),
            has_trials,
            cohorts: Cohorts::new(config.measure.bucket),
            live: BTreeMap::new(),
            totals: Vec::new(),
            remainders: Vec::new(),
        })
    }

    #[inline(never)]
    pub fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        let bucket = self.cohorts.bucket();
        match *observation {
            Observation::Due { at } => self.cohorts.on_due(at),
            Observation::Started { kind, group, session, part, .. } => {
                self.each(bucket, group, session, |tally| tally.started(kind as usize, part));
            }
            Observation::LevelChosen { op, group, is_write, level, .. } => {
                self.each(bucket, group, op.session(), |tally| tally.levels.record(is_write, level));
            }
            Observation::Resent { op, kind, part, group, resend, .. } => {
                self.each(bucket, group, op.session(), |tally| tally.resends.record(kind, part, resend));
            }
            Observation::UpdateRestarts { put, group, .. } => {
                self.each(bucket, group, put.session(), |tally| tally.resends.record_restart());
            }
            Observation::MultiGetEnded(end) => {
                self.each(bucket, end.group, end.session, |tally| tally.record_multi_get(end))
            }
            Observation::Finished(finished) => self.on_finished(bucket, finished),
            Observation::Node { node, note: NodeEvent::Waited { waited }, .. } => {
                let open = self.open_bucket().and_then(|bucket| self.live.get_mut(&bucket));
                if let Some(all) = open.and_then(|open| open.waits.get_mut(node.index())) {
                    all.record(waited.0);
                }
            }
            Observation::SeriesBoundary { totals } => self.on_boundary(now, totals),
            Observation::SeriesDrained { bucket } => self.free(bucket),
            _ => {}
        }
    }

    pub fn open_totals_mut(&mut self) -> Option<&mut WindowTotals> {
        self.totals.last_mut().filter(|totals| totals.is_open())
    }

    pub fn open_bucket(&self) -> Option<u32> {
        self.totals.last().is_some_and(WindowTotals::is_open).then(|| self.totals.len() as u32 - 1)
    }

    /// Visits the tallies of a bucket in which a session counts.
    fn each(&mut self, bucket: u32, group: GroupId, session: SessionId, mut visit: impl FnMut(&mut Tally)) {
        let Some(live) = self.live.get_mut(&bucket) else { return };
        for (clients, tally) in self.clients.iter().zip(&mut live.tallies) {
            if self.setup.includes_session(*clients, group, session) {
                visit(tally);
            }
        }
    }

    fn on_finished(&mut self, bucket: u32, finished: &Finished<'_>) {
        let group = finished.group;
        let session = finished.session;
        let open = self.open_bucket();
        self.each(bucket, group, session, |tally| tally.record_finished(finished));
        if finished.outcome == Outcome::Ok && open != Some(bucket) {
            self.each(bucket, group, session, |tally| tally.crossings.record(finished, -1));
            if let Some(open) = open {
                self.each(open, group, session, |tally| tally.crossings.record(finished, 1));
            }
        }
    }

    /// The read that is being observed is of a group that makes no pairs.
    pub fn on_unpaired_read(&mut self, group: GroupId, session: SessionId) {
        self.each(self.cohorts.bucket(), group, session, |tally| tally.freshness.has_unpaired_reads = true);
    }

    /// A pair of a write and a read is decided.
    pub fn on_trial_outcome(&mut self, bucket: u32, &TrialOutcome { group, session, threshold, .. }: &TrialOutcome) {
        let counts = |clients| self.setup.includes_session(clients, GroupId(group as u16), session);
        let tallies = self.live.get_mut(&bucket).into_iter().flat_map(|live| &mut live.tallies);
        for (tally, _) in tallies.zip(&self.clients).filter(|(_, clients)| counts(**clients)) {
            tally.freshness.tried(threshold, 1);
        }
        for (remainder, (_, scope)) in self.remainders.get_mut(bucket as usize).into_iter().flatten().zip(&self.wanted)
        {
            if let (Remainder::Freshness(freshness), true) = (remainder, counts(scope.client)) {
                freshness.tried(threshold, 1);
            }
        }
    }

    fn on_boundary(&mut self, now: SimTime, totals: &Totals<'_>) {
        if let Some(open) = self.open_totals_mut() {
            open.on_close(now, totals.nodes, &traffic_by_class(totals.network), totals.links);
        }
        if now < self.until {
            let has_waits = self.wanted.iter().any(|(metric, _)| matches!(metric.row(), Metric::QueueWait(_)));
            let waits = vec![DurationStats::default(); if has_waits { totals.nodes.len() } else { 0 }];
            let tallies = self.clients.iter().map(|_| Tally::default()).collect();
            self.live.insert(self.totals.len() as u32, LiveBucket { tallies, waits });
            let mut next = WindowTotals::default();
            next.on_open(now, totals);
            self.totals.push(next);
            self.remainders.push(Vec::new());
        }
    }

    fn free(&mut self, bucket: u32) {
        let Some(live) = self.live.remove(&bucket) else { return };
        let window = &self.totals[bucket as usize];
        let remainder = |(metric, scope): &(Metric, Scope)| {
            let tally = &live.tallies[self.clients.binary_search(&scope.client).expect("its clients are listed")];
            let latencies = RefCell::default();
            let at = MetricContext {
                queue_waits: &live.waits,
                ..MetricContext::new(&self.setup, tally, window, scope, &latencies)
            };
            match (metric.row(), at.rate_event_count(metric)) {
                (_, Some(events)) => Remainder::Events(events),
                (Metric::FreshAt(_) | Metric::Visibility(_), _) if self.has_trials => {
                    Remainder::Freshness(Box::new(tally.freshness.clone()))
                }
                (Metric::Hints(HintCount::Dropped), _) => Remainder::RefusedHints(at.stats().hints_dropped),
                (Metric::ShadowedFraction, _) => Remainder::AckedWrites(at.acked_writes()),
                _ if metric.needs_judge() || metric.is_of_balance() || metric.has_windows_on_request() => {
                    Remainder::AtTheEnd
                }
                _ => Remainder::Value(BucketValue::measured(metric, &at)),
            }
        };
        self.remainders[bucket as usize] = self.wanted.iter().map(remainder).collect();
        let window = &mut self.totals[bucket as usize];
        window.link_busy_time = Vec::new();
        if !self.wanted.iter().any(|(metric, _)| metric.is_of_balance() && !metric.has_windows_on_request()) {
            window.nodes = Vec::new();
        }
    }

    /// The values of each series by bucket.
    pub fn finish(mut self, run: &Measured, end: &RunEnd) -> Vec<Vec<BucketValue>> {
        for (op, due_at) in end.unfinished.iter().zip(&end.unfinished_due_at) {
            self.cohorts.on_due(*due_at);
            self.each(self.cohorts.bucket(), op.group, op.session, |tally| tally.never_ended(op));
        }
        // A run that ends early has opened a bucket at its last instant.
        let count = self.totals.iter().take_while(|totals| totals.length.0 > 0).count();
        let mut all = vec![Vec::with_capacity(count); self.wanted.len()];
        let mut tally = Tally::default();
        for bucket in 0..count as u32 {
            self.free(bucket);
            let window = &self.totals[bucket as usize];
            let loads = if window.nodes.is_empty() { Vec::new() } else { run.members().loads(window) };
            let remainders = std::mem::take(&mut self.remainders[bucket as usize]);
            for ((mut remainder, (metric, scope)), values) in remainders.into_iter().zip(&self.wanted).zip(&mut all) {
                if let Remainder::Freshness(freshness) = &mut remainder {
                    tally.freshness = std::mem::take(freshness);
                }
                let latencies = RefCell::default();
                let at = MetricContext::new(&self.setup, &tally, window, scope, &latencies);
                let at = MetricContext { run: Some(run), bucket: Some(bucket), loads: &loads, ..at };
                let rest = match remainder {
                    Remainder::Value(known) => known,
                    Remainder::Events(events) => at.rate(metric, events).into(),
                    Remainder::AckedWrites(acked) => at.shadowed_fraction(acked).into(),
                    Remainder::RefusedHints(refused) => {
                        let passed_on =
                            run.recorder.hint_refusals.redirected_count(bucket, scope.nodes.as_deref()) * run.sample();
                        BucketValue::new(MetricValue::Number(refused.saturating_sub(passed_on) as f64), 0)
                    }
                    Remainder::Freshness(_) | Remainder::AtTheEnd => BucketValue::measured(metric, &at),
                };
                let with_failures_last = if run.has_full_load() { rest.with_failures_last } else { None };
                values.push(BucketValue {
                    value: run.scale_to_full_load(metric, rest.value),
                    with_failures_last,
                    ..rest
                });
            }
        }
        all
    }
}
