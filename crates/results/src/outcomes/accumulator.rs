//! Accumulates the runs of one setting into outcomes, by window, clients and operation.

use std::collections::BTreeMap;

use dynamo_sim_campaign::aggregate::{Distributions, Row};
use dynamo_sim_campaign::harms::{Harm, HarmExt, HarmKind};
use dynamo_sim_campaign::statistics::{Approximation, EventCount, LatencyPool, Percentile, PooledQuantile, TAIL_95};
use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::{Metric, MetricOp, MetricValue, OpClass, RankedLatencies, Stat, plain};

use super::{ALL_CLIENTS, GETS, OperationOutcome, Outcome, PERCENTILES, QUORUM_OPS, Window};

pub(super) const OPERATIONS: OpClass = OpClass::Single(MetricOp::Ops);
pub(super) const UPDATES: OpClass = OpClass::Single(MetricOp::Update);

/// The data of one run that the outcome table needs.
pub(super) struct RunData<'a> {
    /// The client groups and regions that have their own metrics.
    pub clients: Vec<String>,
    pub has_phases: bool,
    pub latencies: &'a Distributions,
    pub metric_value: &'a dyn Fn(&Metric, &QueryFilter) -> Option<f64>,
    /// The run's row, if the table needs its throughput.
    pub throughput_row: Option<&'a Row>,
}

/// Accumulates the runs of one setting.
pub(super) struct OutcomeAccumulator {
    classes: &'static [OpClass],
    /// Whether figures compare the phases, which requires confidence intervals.
    compares_phases: bool,
    /// The number of real operations per simulated one.
    sample_factor: u64,
    rows: Vec<RowAccumulator>,
    /// The indices in `rows` for each client group or region.
    rows_by_clients: BTreeMap<String, Vec<usize>>,
}

struct RowAccumulator {
    window: Window,
    clients: String,
    /// One entry per run.
    failures: Vec<EventCount>,
    stale_reads: Vec<EventCount>,
    has_updates: bool,
    /// The operations that succeeded in `seconds`, which stays 0 unless the table has throughput.
    completed: f64,
    seconds: f64,
    classes: Vec<ClassAccumulator>,
}

struct ClassAccumulator {
    class: OpClass,
    /// One entry per run.
    failures: Vec<EventCount>,
    pool: LatencyPool,
    /// The number of runs in `pool`. Runs in earlier formats lack some histograms.
    pooled_runs: usize,
    /// The percentiles and maximum of the first run, which suffice if it is the only one.
    first_percentiles: [Option<f64>; PERCENTILES.len()],
    first_max: Option<f64>,
    peer_timeouts: u64,
}

/// Confidence intervals for the percentiles of one row's gets or puts. They depend on the estimates, so they take a
/// second pass over the runs.
pub(super) struct IntervalAccumulator<'a> {
    window: Window,
    class: OpClass,
    percentiles: [PooledQuantile<'a>; PERCENTILES.len()],
    approximation: Option<Approximation>,
}

impl RunData<'_> {
    /// Returns the scopes of this run that contribute to a row. A run in which no random fault occurred counts as
    /// `before`.
    fn scopes(&self, window: Window, clients: &str) -> Vec<QueryFilter> {
        // `has_phases` does not imply a fault, since membership changes have phases too.
        let has_fault = || (self.metric_value)(&Metric::FaultsHits, &QueryFilter::default()).is_some();
        let windows: &[Window] = match (window, self.has_phases) {
            (Window::Whole, _) | (Window::Before, false) => &[Window::Whole],
            (Window::Before | Window::During | Window::After, true) => &[window],
            (Window::FromFault, true) if has_fault() => &[Window::During, Window::After],
            (Window::During | Window::After | Window::FromFault, _) => &[],
        };
        windows.iter().map(|window| window.to_filter(clients)).collect()
    }

    fn failures(&self, class: OpClass, scopes: &[QueryFilter]) -> Option<EventCount> {
        sum_events(scopes, |scope| {
            let count = (self.metric_value)(&class.count_metric(), scope)?;
            Some(events_from_rate(1.0 - (self.metric_value)(&class.success_metric(), scope)?, count))
        })
    }

    fn stale_reads(&self, scopes: &[QueryFilter]) -> Option<EventCount> {
        sum_events(scopes, |scope| {
            let successful_reads =
                (self.metric_value)(&GETS.count_metric(), scope)? * (self.metric_value)(&GETS.success_metric(), scope)?;
            Some(events_from_rate((self.metric_value)(&Metric::StaleFraction, scope)?, successful_reads))
        })
    }
}

fn events_from_rate(rate: f64, operations: f64) -> EventCount {
    EventCount { count: (rate * operations).round() as u64, operations: operations.round() as u64 }
}

/// Sums events over `scopes`. Returns `None` if no scope had such operations.
fn sum_events(scopes: &[QueryFilter], scope_events: impl Fn(&QueryFilter) -> Option<EventCount>) -> Option<EventCount> {
    let sum = EventCount::sum(&scopes.iter().filter_map(scope_events).collect::<Vec<_>>());
    (sum.operations > 0).then_some(sum)
}

fn count_affected_runs(runs: &[EventCount]) -> u64 {
    runs.iter().filter(|run| run.count > 0).count() as u64
}

/// Adds the latencies in `scopes` to `pool`, and returns whether there were any.
fn add_latencies(pool: &mut LatencyPool, latencies: &Distributions, class: OpClass, scopes: &[QueryFilter]) -> bool {
    if latencies.latency.is_empty() {
        return false;
    }
    let mut has_any = false;
    for scope in scopes {
        let median = Percentile::from_query(&Query { metric: class.latency_metric(Stat::P50), narrow: scope.clone() });
        if let Some(ranked) = median.and_then(|median| latencies.ranked_latencies(&median)) {
            pool.ok.add(ranked.ok);
            pool.failed += ranked.failed;
            has_any = true;
        }
    }
    has_any
}

/// Returns the latency metric for successful operations. Multi-gets have no such metric, so for them it returns the one
/// that includes failures.
pub(super) fn success_latency_metric(class: OpClass, stat: Stat) -> Metric {
    class.single_op().map_or(class.latency_metric(stat), |op| Metric::LatencyOk(op, stat))
}

/// Rounds to the six decimals of result files. Infinity and NaN become `None`.
fn round_stored(value: f64) -> Option<f64> {
    if value.is_finite() { plain(value).parse().ok() } else { None }
}

pub(super) fn round_bounds(bounds: Option<(f64, f64)>) -> Vec<Option<f64>> {
    bounds.map_or(Vec::new(), |(low, high)| vec![round_stored(low), round_stored(high)])
}

impl OutcomeAccumulator {
    pub(super) fn new(classes: &'static [OpClass], compares_phases: bool) -> OutcomeAccumulator {
        OutcomeAccumulator {
            classes,
            compares_phases,
            sample_factor: 1,
            rows: Vec::new(),
            rows_by_clients: BTreeMap::new(),
        }
    }

    pub(super) fn add_run(&mut self, run: &RunData<'_>) {
        for window in [Window::Whole].into_iter().chain(Window::PHASES) {
            self.add_to_row(window, ALL_CLIENTS, run);
            for clients in &run.clients {
                self.add_to_row(window, clients, run);
            }
        }
        if self.compares_phases {
            self.add_to_row(Window::FromFault, ALL_CLIENTS, run);
            self.sample_factor = (run.metric_value)(&Metric::RunSample, &QueryFilter::default()).unwrap_or(1.0) as u64;
        }
    }

    pub(super) fn add_to_row(&mut self, window: Window, clients: &str, run: &RunData<'_>) {
        let scopes = run.scopes(window, clients);
        if scopes.is_empty() {
            return;
        }
        let indices = self.rows_by_clients.entry(clients.into()).or_default();
        let existing = indices.iter().copied().find(|index| self.rows[*index].window == window);
        let index = existing.unwrap_or(self.rows.len());
        if existing.is_none() {
            indices.push(index);
            self.rows.push(RowAccumulator::new(window, clients, self.classes));
        }
        self.rows[index].add_run(run, &scopes);
    }

    /// Adds the pooled latencies of all runs, for runs that were added without latencies.
    pub(super) fn add_pooled_latencies(&mut self, latencies: &Distributions) {
        for row in &mut self.rows {
            for sum in &mut row.classes {
                if add_latencies(&mut sum.pool, latencies, sum.class, &[row.window.to_filter(&row.clients)]) {
                    sum.pooled_runs = sum.failures.len();
                }
            }
        }
    }

    /// Creates empty interval accumulators for the second pass.
    pub(super) fn interval_accumulators(&self, approximation: Option<Approximation>) -> Vec<IntervalAccumulator<'_>> {
        let mut intervals = Vec::new();
        for row in self.rows.iter().filter(|row| row.clients == ALL_CLIENTS) {
            for sum in row.classes.iter().filter(|sum| QUORUM_OPS.contains(&sum.class) && sum.is_pooled()) {
                let percentiles = PERCENTILES.map(|stat| sum.quantile(stat, sum.pool.failed));
                intervals.push(IntervalAccumulator {
                    window: row.window,
                    class: sum.class,
                    percentiles,
                    approximation,
                });
            }
        }
        intervals
    }

    pub(super) fn outcomes(&self, setting: usize, intervals: &[IntervalAccumulator<'_>]) -> Vec<Outcome> {
        let mut outcomes = Vec::new();
        for row in self.rows.iter().filter(|row| !row.failures.is_empty()) {
            let mut outcome = row.to_outcome(setting);
            if self.compares_phases && outcome.covers_all_clients() {
                outcome.harms.extend(Harm::from_runs(
                    setting,
                    HarmKind::StaleReads,
                    &row.stale_reads,
                    self.sample_factor,
                ));
                outcome.harms.extend(Harm::from_runs(
                    setting,
                    HarmKind::FailedOperations,
                    &row.failures,
                    self.sample_factor,
                ));
                for class_intervals in intervals.iter().filter(|intervals| intervals.window == row.window) {
                    class_intervals.store_in(&mut outcome);
                }
            }
            outcomes.push(outcome);
        }
        outcomes
    }
}

impl IntervalAccumulator<'_> {
    pub(super) fn add_run(&mut self, run: &RunData<'_>) {
        let mut pool = LatencyPool::default();
        add_latencies(&mut pool, run.latencies, self.class, &run.scopes(self.window, ALL_CLIENTS));
        for percentile in &mut self.percentiles {
            percentile.add_run(RankedLatencies { ok: &pool.ok, failed: pool.failed });
        }
    }

    fn store_in(&self, outcome: &mut Outcome) {
        for operations in outcome.operations.iter_mut().filter(|operations| operations.op == self.class.as_str()) {
            for (percentile, stat) in self.percentiles.iter().zip(PERCENTILES) {
                let cell = percentile
                    .to_latency_cell(&self.class.latency_metric(stat), TAIL_95)
                    .or_approximate_high(percentile.approximate_high(), self.approximation);
                operations.intervals_ms.push(round_bounds(cell.interval));
                operations.is_approximate.push(cell.is_approximate);
            }
            if !operations.is_approximate.contains(&true) {
                operations.is_approximate.clear();
            }
        }
    }
}

impl RowAccumulator {
    fn new(window: Window, clients: &str, classes: &[OpClass]) -> RowAccumulator {
        let classes = classes.iter().copied().map(ClassAccumulator::new).collect();
        RowAccumulator {
            window,
            clients: clients.into(),
            failures: Vec::new(),
            stale_reads: Vec::new(),
            has_updates: false,
            completed: 0.0,
            seconds: 0.0,
            classes,
        }
    }

    fn add_run(&mut self, run: &RunData<'_>, scopes: &[QueryFilter]) {
        if let Some(row) = run.throughput_row {
            self.add_throughput(row, scopes);
        }
        let Some(failures) = run.failures(OPERATIONS, scopes) else { return };
        self.failures.push(failures);
        self.stale_reads.extend(run.stale_reads(scopes));
        self.has_updates |= run.failures(UPDATES, scopes).is_some();
        for sum in &mut self.classes {
            sum.add_run(run, scopes);
        }
    }

    fn add_throughput(&mut self, row: &Row, scopes: &[QueryFilter]) {
        const THROUGHPUT: Metric = Metric::Throughput(MetricOp::Ops);
        for scope in scopes {
            let rate = row.value(&THROUGHPUT, scope).and_then(MetricValue::number);
            if let Some((rate, seconds)) = rate.zip(row.weight(&THROUGHPUT, scope)) {
                self.completed += rate * seconds;
                self.seconds += seconds;
            }
        }
    }

    fn to_outcome(&self, setting: usize) -> Outcome {
        let failures = EventCount::sum(&self.failures);
        let stale_reads = EventCount::sum(&self.stale_reads);
        Outcome {
            setting,
            window: self.window,
            clients: self.clients.clone(),
            count: failures.operations,
            failed: failures.count,
            reads: stale_reads.operations,
            stale: stale_reads.count,
            has_updates: self.has_updates,
            operations: self
                .classes
                .iter()
                .filter(|sum| !sum.failures.is_empty())
                .map(ClassAccumulator::to_outcome)
                .collect(),
            runs_with_failures: count_affected_runs(&self.failures),
            runs_with_stale_reads: count_affected_runs(&self.stale_reads),
            harms: Vec::new(),
            throughput_per_s: round_stored(self.completed / self.seconds),
        }
    }
}

impl ClassAccumulator {
    fn new(class: OpClass) -> ClassAccumulator {
        let first_percentiles = [None; PERCENTILES.len()];
        ClassAccumulator {
            class,
            failures: Vec::new(),
            pool: LatencyPool::default(),
            pooled_runs: 0,
            first_percentiles,
            first_max: None,
            peer_timeouts: 0,
        }
    }

    fn add_run(&mut self, run: &RunData<'_>, scopes: &[QueryFilter]) {
        let Some(failures) = run.failures(self.class, scopes) else { return };
        let has_success_metric = self.class.single_op().is_some() || failures.count == 0;
        if let ([], [scope]) = (&self.failures[..], scopes)
            && has_success_metric
        {
            let rounded_latency =
                |stat| round_stored((run.metric_value)(&success_latency_metric(self.class, stat), scope)?);
            self.first_percentiles = PERCENTILES.map(rounded_latency);
            self.first_max = rounded_latency(Stat::Max);
        }
        self.failures.push(failures);
        self.add_peer_timeouts(run, scopes);
        if add_latencies(&mut self.pool, run.latencies, self.class, scopes) {
            self.pooled_runs += 1;
        }
    }

    fn add_peer_timeouts(&mut self, run: &RunData<'_>, scopes: &[QueryFilter]) {
        let metric = match self.class {
            super::GETS => Metric::PeerTimeoutReads,
            super::PUTS => Metric::PeerTimeoutWrites,
            _ => return,
        };
        for scope in scopes.iter().filter(|scope| scope.client.is_none()) {
            self.peer_timeouts += (run.metric_value)(&metric, scope).unwrap_or(0.0) as u64;
        }
    }

    fn is_pooled(&self) -> bool {
        self.pooled_runs > 0 && self.pooled_runs == self.failures.len()
    }

    /// Returns a pooled quantile in which `failed` operations rank after all successes.
    fn quantile(&self, stat: Stat, failed: u64) -> PooledQuantile<'_> {
        PooledQuantile::new(&self.class.latency_metric(stat), RankedLatencies { ok: &self.pool.ok, failed })
            .expect("it is a quantile")
    }

    fn pooled_ms(&self, stat: Stat, failed: u64) -> Option<f64> {
        if self.pool.ok.count == 0 {
            return None;
        }
        round_stored(self.quantile(stat, failed).to_latency_cell(&self.class.latency_metric(stat), TAIL_95).value.ok()?)
    }

    fn to_outcome(&self) -> OperationOutcome {
        let failures = EventCount::sum(&self.failures);
        let mut outcome = OperationOutcome {
            op: self.class.as_str().into(),
            count: failures.operations,
            failed: failures.count,
            latencies_ms: Vec::new(),
            with_failures_ms: Vec::new(),
            seeds_ms: Vec::new(),
            max_ms: None,
            runs_with_failures: count_affected_runs(&self.failures),
            intervals_ms: Vec::new(),
            is_approximate: Vec::new(),
            peer_timeouts: self.peer_timeouts,
            p90_ms: None,
        };
        if self.is_pooled() {
            outcome.latencies_ms = PERCENTILES.map(|stat| self.pooled_ms(stat, 0)).to_vec();
            outcome.max_ms = self.pooled_ms(Stat::Max, 0);
            outcome.p90_ms = self.pooled_ms(Stat::P90, 0);
            if self.pool.failed > 0 {
                outcome.with_failures_ms = PERCENTILES.map(|stat| self.pooled_ms(stat, self.pool.failed)).to_vec();
            }
        } else if self.failures.len() == 1
            && self.first_percentiles.iter().chain([&self.first_max]).any(Option::is_some)
        {
            outcome.latencies_ms = self.first_percentiles.to_vec();
            outcome.max_ms = self.first_max;
        }
        outcome
    }
}
