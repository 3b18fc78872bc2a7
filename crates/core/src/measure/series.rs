//! Records time series of metrics. A bucket has the same counts and formulas as a window with the same bounds.
//!
//! A bucket's histograms are freed once its last operation ends, so memory does not grow with run length.

use std::cell::RefCell;
use std::collections::BTreeMap;

use super::cohorts::Cohorts;
use super::formulas::MetricContext;
use super::freshness::Freshness;
use super::freshness_trials::TrialOutcome;
use super::metric_config::MetricConfig;
use super::metrics::Metric;
use super::metrics::{Distribution, HintCount};
use super::run_metrics::{MetricValue, RunMetrics, Scope};
use super::samples::WeightedValue;
use super::tally::{DurationStats, Tally};
use super::window::{WindowTotals, traffic_by_class};
use crate::cluster::config::RunConfig;
use crate::cluster::observation::{FinishedOperation, Observation, Totals};
use crate::cluster::outcome::RunOutcome;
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
    /// The sample count if the metric is a distribution statistic; otherwise 0.
    pub samples: u64,
    /// The denominator of a fraction, rate or mean; otherwise 0.
    pub weight: f64,
    /// For latencies: the number of failed or unfinished operations.
    pub failed: u64,
    /// For percentiles that include failures: the value with failures ranked last instead of by duration.
    pub with_failures_last: Option<f64>,
}

impl BucketValue {
    /// Creates a bucket value from stored results.
    pub fn new(value: MetricValue, samples: u64) -> BucketValue {
        BucketValue { value, samples, weight: 0.0, failed: 0, with_failures_last: None }
    }

    fn evaluate(metric: &Metric, context: &MetricContext<'_>) -> BucketValue {
        let measured = context.value(metric);
        let distribution = metric.distribution();
        let failed = distribution.and_then(Distribution::op_class).map_or(0, |class| context.failed_count(class));
        let ranked = distribution.filter(|distribution| {
            distribution.includes_failures() && failed > 0 && measured.value != MetricValue::TooFewSamples
        });
        let with_failures_last = ranked
            .zip(metric.quantile())
            .and_then(|(distribution, q)| Some(context.distribution_samples(distribution)?.quantile(distribution, q)));
        BucketValue { samples: context.sample_count(metric), failed, with_failures_last, ..measured.into() }
    }
}

impl From<WeightedValue> for BucketValue {
    fn from(WeightedValue { value, weight }: WeightedValue) -> BucketValue {
        BucketValue { weight, ..BucketValue::new(value, 0) }
    }
}

/// The data retained for one series after a bucket is released.
#[derive(Clone, Debug)]
enum BucketSummary {
    Value(BucketValue),
    /// A rate's numerator. How long clients were active is only known at the end of the run.
    Events(u64),
    /// Write-read pairs may be decided after both operations have ended.
    Freshness(Box<Freshness>),
    /// The denominator of the shadowed-write fraction; the checker counts the numerator.
    AckedWrites(u64),
    /// Hints refused by a full node. A later stand-in may still accept them.
    RefusedHints(u64),
    /// The metric needs the checker's counts or the final membership.
    Deferred,
}

/// A bucket that may still have unfinished operations.
#[derive(Clone, Debug)]
struct LiveBucket {
    /// In the order of [`SeriesRecorder::clients`].
    tallies: Vec<Tally>,
    /// Indexed by node; empty unless a series measures queue waits.
    waits: Vec<DurationStats<9>>,
}

#[derive(Clone, Debug)]
pub(super) struct SeriesRecorder {
    wanted: Vec<(Metric, Scope)>,
    /// The distinct client scopes in `wanted`.
    clients: Vec<Option<GroupId>>,

    config: MetricConfig,
    until: SimTime,
    has_trials: bool,
    pub cohorts: Cohorts,
    live: BTreeMap<u32, LiveBucket>,
    /// Indexed by bucket. Only the last can be open.
    totals: Vec<WindowTotals>,
    /// Indexed by bucket, then by series; empty while the bucket is live.
    summaries: Vec<Vec<BucketSummary>>,
}

impl SeriesRecorder {
    pub(super) fn new(config: &RunConfig, wanted: Vec<(Metric, Scope)>, has_trials: bool) -> Option<SeriesRecorder> {
        let mut clients: Vec<_> = wanted.iter().map(|(_, scope)| scope.client).collect();
        clients.sort_unstable();
        clients.dedup();
        Some(SeriesRecorder {
            until: config.series_until()?,
            wanted,
            clients,
            config: MetricConfig::from_config(config),
            has_trials,
            cohorts: Cohorts::new(config.measure.bucket),
            live: BTreeMap::new(),
            totals: Vec::new(),
            summaries: Vec::new(),
        })
    }

    #[inline(never)]
    pub(super) fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        let bucket = self.cohorts.bucket();
        match *observation {
            Observation::Due { at } => self.cohorts.on_due(at),
            Observation::Started { kind, group, session, part, .. } => {
                self.for_each_tally(bucket, group, session, |tally| tally.started(kind as usize, part));
            }
            Observation::LevelChosen { op, group, is_write, level, .. } => {
                self.for_each_tally(bucket, group, op.session(), |tally| tally.levels.record(is_write, level));
            }
            Observation::Resent { op, kind, part, group, resend, .. } => {
                self.for_each_tally(bucket, group, op.session(), |tally| tally.resends.record(kind, part, resend));
            }
            Observation::UpdateRestarts { put, group, .. } => {
                self.for_each_tally(bucket, group, put.session(), |tally| tally.resends.record_restart());
            }
            Observation::MultiGetEnded(end) => {
                self.for_each_tally(bucket, end.group, end.session, |tally| tally.record_multi_get(end))
            }
            Observation::Finished(finished) => self.on_finished(bucket, finished),
            Observation::Node { node, note: NodeEvent::Waited { waited }, .. } => {
                let open = self.open_bucket().and_then(|bucket| self.live.get_mut(&bucket));
                if let Some(waits) = open.and_then(|open| open.waits.get_mut(node.index())) {
                    waits.record(waited.0);
                }
            }
            Observation::SeriesBoundary { totals } => self.on_boundary(now, totals),
            Observation::SeriesDrained { bucket } => self.release_bucket(bucket),
            _ => {}
        }
    }

    pub(super) fn open_totals_mut(&mut self) -> Option<&mut WindowTotals> {
        self.totals.last_mut().filter(|totals| totals.is_open())
    }

    pub(super) fn open_bucket(&self) -> Option<u32> {
        self.totals.last().is_some_and(WindowTotals::is_open).then(|| self.totals.len() as u32 - 1)
    }

    /// Visits the bucket's tallies that include this session.
    fn for_each_tally(&mut self, bucket: u32, group: GroupId, session: SessionId, mut visit: impl FnMut(&mut Tally)) {
        let Some(live) = self.live.get_mut(&bucket) else { return };
        for (clients, tally) in self.clients.iter().zip(&mut live.tallies) {
            if self.config.includes_session(*clients, group, session) {
                visit(tally);
            }
        }
    }

    fn on_finished(&mut self, bucket: u32, finished: &FinishedOperation<'_>) {
        let group = finished.group;
        let session = finished.session;
        let open = self.open_bucket();
        self.for_each_tally(bucket, group, session, |tally| tally.record_finished(finished));
        if finished.outcome == Outcome::Ok && open != Some(bucket) {
            self.for_each_tally(bucket, group, session, |tally| tally.crossings.record(finished, -1));
            if let Some(open) = open {
                self.for_each_tally(open, group, session, |tally| tally.crossings.record(finished, 1));
            }
        }
    }

    /// Records that the current read's group makes no pairs.
    pub(super) fn on_unpaired_read(&mut self, group: GroupId, session: SessionId) {
        self.for_each_tally(self.cohorts.bucket(), group, session, |tally| tally.freshness.has_unpaired_reads = true);
    }

    /// Records the threshold of a write-read pair.
    pub(super) fn on_trial_outcome(
        &mut self,
        bucket: u32,
        &TrialOutcome { group, session, threshold, .. }: &TrialOutcome,
    ) {
        let is_in_scope = |clients| self.config.includes_session(clients, GroupId(group as u16), session);
        let tallies = self.live.get_mut(&bucket).into_iter().flat_map(|live| &mut live.tallies);
        for (tally, _) in tallies.zip(&self.clients).filter(|(_, clients)| is_in_scope(**clients)) {
            tally.freshness.record_threshold(threshold, 1);
        }
        for (summary, (_, scope)) in self.summaries.get_mut(bucket as usize).into_iter().flatten().zip(&self.wanted) {
            if let (BucketSummary::Freshness(freshness), true) = (summary, is_in_scope(scope.client)) {
                freshness.record_threshold(threshold, 1);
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
            self.summaries.push(Vec::new());
        }
    }

    fn release_bucket(&mut self, bucket: u32) {
        let Some(live) = self.live.remove(&bucket) else { return };
        let window = &self.totals[bucket as usize];
        let summarise = |(metric, scope): &(Metric, Scope)| {
            let tally = &live.tallies[self.clients.binary_search(&scope.client).expect("every client scope is listed")];
            let latency_cache = RefCell::default();
            let context = MetricContext {
                queue_waits: &live.waits,
                ..MetricContext::new(&self.config, tally, window, scope, &latency_cache)
            };
            match (metric.row(), context.rate_event_count(metric)) {
                (_, Some(events)) => BucketSummary::Events(events),
                (Metric::FreshAt(_) | Metric::Visibility(_), _) if self.has_trials => {
                    BucketSummary::Freshness(Box::new(tally.freshness.clone()))
                }
                (Metric::Hints(HintCount::Dropped), _) => BucketSummary::RefusedHints(context.stats().hints_dropped),
                (Metric::ShadowedFraction, _) => BucketSummary::AckedWrites(context.acked_writes()),
                _ if metric.needs_judge() || metric.is_of_balance() || metric.has_windows_on_request() => {
                    BucketSummary::Deferred
                }
                _ => BucketSummary::Value(BucketValue::evaluate(metric, &context)),
            }
        };
        self.summaries[bucket as usize] = self.wanted.iter().map(summarise).collect();
        let window = &mut self.totals[bucket as usize];
        window.bandwidth_busy_time = Vec::new();
        if !self.wanted.iter().any(|(metric, _)| metric.is_of_balance() && !metric.has_windows_on_request()) {
            window.nodes = Vec::new();
        }
    }

    /// Returns each series' values by bucket.
    pub(super) fn finish(mut self, run: &RunMetrics, end: &RunOutcome) -> Vec<Vec<BucketValue>> {
        for (op, due_at) in end.unfinished.iter().zip(&end.unfinished_due_at) {
            self.cohorts.on_due(*due_at);
            self.for_each_tally(self.cohorts.bucket(), op.group, op.session, |tally| tally.never_ended(op));
        }
        // A run that ends early leaves a zero-length final bucket.
        let count = self.totals.iter().take_while(|totals| totals.length.0 > 0).count();
        let mut series = vec![Vec::with_capacity(count); self.wanted.len()];
        let mut tally = Tally::default();
        for bucket in 0..count as u32 {
            self.release_bucket(bucket);
            let window = &self.totals[bucket as usize];
            let loads = if window.nodes.is_empty() { Vec::new() } else { run.members().loads(window) };
            let summaries = std::mem::take(&mut self.summaries[bucket as usize]);
            for ((mut summary, (metric, scope)), values) in summaries.into_iter().zip(&self.wanted).zip(&mut series) {
                if let BucketSummary::Freshness(freshness) = &mut summary {
                    tally.freshness = std::mem::take(freshness);
                }
                let latency_cache = RefCell::default();
                let context = MetricContext::new(&self.config, &tally, window, scope, &latency_cache);
                let context = MetricContext { run: Some(run), bucket: Some(bucket), loads: &loads, ..context };
                let bucket_value = match summary {
                    BucketSummary::Value(value) => value,
                    BucketSummary::Events(events) => context.rate(metric, events).into(),
                    BucketSummary::AckedWrites(acked) => context.shadowed_fraction(acked).into(),
                    BucketSummary::RefusedHints(refused) => {
                        let redirected =
                            run.recorder.hint_refusals.redirected_count(bucket, scope.nodes.as_deref()) * run.sample();
                        BucketValue::new(MetricValue::Number(refused.saturating_sub(redirected) as f64), 0)
                    }
                    BucketSummary::Freshness(_) | BucketSummary::Deferred => BucketValue::evaluate(metric, &context),
                };
                let with_failures_last = if run.has_full_load() { bucket_value.with_failures_last } else { None };
                values.push(BucketValue {
                    value: run.scale_to_full_load(metric, bucket_value.value),
                    with_failures_last,
                    ..bucket_value
                });
            }
        }
        series
    }
}
