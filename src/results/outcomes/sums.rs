//! Accumulates the runs of one setting into outcomes, by window, clients and operation.

use super::{ALL_CLIENTS, GETS, OperationOutcome, Outcome, PERCENTILES, SIDES, Window};
use crate::campaign::aggregate::Distributions;
use crate::campaign::harms::HarmKind;
use crate::campaign::harms::total::Harm;
use crate::campaign::statistics::estimate::{Events, TAIL};
use crate::campaign::statistics::latencies::{Percentile, Pool, RankedLatencies};
use crate::campaign::statistics::quantile::PooledQuantile;
use crate::check::expectation::{Narrow, Query};
use crate::measure::Metric;
use crate::measure::metrics::{MetricOp, OpClass, Stat};
use crate::measure::number::plain;

pub(super) const OPERATIONS: OpClass = OpClass::Single(MetricOp::Ops);
pub(super) const UPDATES: OpClass = OpClass::Single(MetricOp::Update);

/// The data of one run that the outcome table needs.
pub(super) struct Run<'a> {
    /// The client groups and regions that have their own metrics.
    pub clients: Vec<String>,
    pub has_phases: bool,
    pub latencies: &'a Distributions,
    pub number: &'a dyn Fn(&Metric, &Narrow) -> Option<f64>,
}

/// Accumulates the runs of one setting.
pub(super) struct Sums {
    classes: &'static [OpClass],
    /// Whether figures compare the phases, which requires confidence intervals.
    has_curves: bool,
    /// The number of real operations per simulated one.
    sample: u64,
    rows: Vec<RowSum>,
}

struct RowSum {
    window: Window,
    clients: String,
    /// One entry per run.
    failures: Vec<Events>,
    stale_reads: Vec<Events>,
    has_updates: bool,
    classes: Vec<ClassSum>,
}

struct ClassSum {
    class: OpClass,
    /// One entry per run.
    failures: Vec<Events>,
    pool: Pool,
    /// The number of runs in `pool`. Runs in earlier formats lack some histograms.
    pooled_runs: usize,
    /// The percentiles and maximum of the first run, which suffice if it is the only one.
    first_percentiles: [Option<f64>; PERCENTILES.len()],
    first_max: Option<f64>,
    peer_timeouts: u64,
}

/// Confidence intervals for the percentiles of one row's gets or puts. They depend on the estimates, so they take a
/// second pass over the runs.
pub(super) struct Intervals<'a> {
    window: Window,
    class: OpClass,
    percentiles: [PooledQuantile<'a>; PERCENTILES.len()],
}

impl Run<'_> {
    /// Returns the scopes of this run that contribute to a row. A run in which no random fault occurred counts as
    /// `before`.
    fn parts(&self, window: Window, clients: &str) -> Vec<Narrow> {
        // Membership changes have phases too.
        let has_fault = || (self.number)(&Metric::FaultsHits, &Narrow::default()).is_some();
        let windows: &[Window] = match (window, self.has_phases) {
            (Window::Whole, _) | (Window::Before, false) => &[Window::Whole],
            (Window::Before | Window::During | Window::After, true) => &[window],
            (Window::FromFault, true) if has_fault() => &[Window::During, Window::After],
            (Window::During | Window::After | Window::FromFault, _) => &[],
        };
        windows.iter().map(|window| window.narrow(clients)).collect()
    }

    fn failures(&self, class: OpClass, scopes: &[Narrow]) -> Option<Events> {
        sum_of(scopes, |scope| {
            let count = (self.number)(&class.count_metric(), scope)?;
            Some(events(1.0 - (self.number)(&class.success_metric(), scope)?, count))
        })
    }

    fn stale_reads(&self, scopes: &[Narrow]) -> Option<Events> {
        sum_of(scopes, |scope| {
            let successful_reads =
                (self.number)(&GETS.count_metric(), scope)? * (self.number)(&GETS.success_metric(), scope)?;
            Some(events((self.number)(&Metric::StaleFraction, scope)?, successful_reads))
        })
    }
}

fn events(rate: f64, operations: f64) -> Events {
    Events { count: (rate * operations).round() as u64, operations: operations.round() as u64 }
}

/// Sums events over `scopes`. Returns `None` if no scope had such operations.
fn sum_of(scopes: &[Narrow], scope_events: impl Fn(&Narrow) -> Option<Events>) -> Option<Events> {
    let sum = Events::sum(&scopes.iter().filter_map(scope_events).collect::<Vec<_>>());
    (sum.operations > 0).then_some(sum)
}

fn runs_with_any(runs: &[Events]) -> u64 {
    runs.iter().filter(|run| run.count > 0).count() as u64
}

/// Adds the latencies in `scopes` to `pool`, and returns whether there were any.
fn add_latencies(pool: &mut Pool, latencies: &Distributions, class: OpClass, scopes: &[Narrow]) -> bool {
    if latencies.latency.is_empty() {
        return false;
    }
    let mut has_any = false;
    for scope in scopes {
        let median = Percentile::from_query(&Query { metric: class.latency_metric(Stat::P50), narrow: scope.clone() });
        if let Some(ranked) = median.and_then(|median| latencies.times(&median)) {
            pool.ok.add(ranked.ok);
            pool.failed += ranked.failed;
            has_any = true;
        }
    }
    has_any
}

/// Returns the latency metric for successful operations. Multi-gets have only one that includes failures.
pub(super) fn metric_of_successes(class: OpClass, stat: Stat) -> Metric {
    class.single_op().map_or(class.latency_metric(stat), |op| Metric::LatencyOk(op, stat))
}

/// Rounds to the six decimals of result files. Infinity becomes `None`, which is stored as null.
fn as_stored(ms: f64) -> Option<f64> {
    if ms.is_finite() { plain(ms).parse().ok() } else { None }
}

pub(super) fn stored_ends(bounds: Option<(f64, f64)>) -> Vec<Option<f64>> {
    bounds.map_or(Vec::new(), |(low, high)| vec![as_stored(low), as_stored(high)])
}

impl Sums {
    pub fn new(classes: &'static [OpClass], compares_phases: bool) -> Sums {
        Sums { classes, has_curves: compares_phases, sample: 1, rows: Vec::new() }
    }

    pub fn add(&mut self, run: &Run<'_>) {
        for window in [Window::Whole].into_iter().chain(Window::PHASES) {
            self.add_to_row(window, ALL_CLIENTS, run);
            for clients in &run.clients {
                self.add_to_row(window, clients, run);
            }
        }
        if self.has_curves {
            self.add_to_row(Window::FromFault, ALL_CLIENTS, run);
            self.sample = (run.number)(&Metric::RunSample, &Narrow::default()).unwrap_or(1.0) as u64;
        }
    }

    pub fn add_to_row(&mut self, window: Window, clients: &str, run: &Run<'_>) {
        let scopes = run.parts(window, clients);
        if scopes.is_empty() {
            return;
        }
        let existing = self.rows.iter().position(|row| row.window == window && row.clients == clients);
        let index = existing.unwrap_or(self.rows.len());
        if existing.is_none() {
            self.rows.push(RowSum::new(window, clients, self.classes));
        }
        self.rows[index].add(run, &scopes);
    }

    /// Adds the pooled latencies of all runs, for runs that were added without latencies.
    pub fn add_pooled_latencies(&mut self, latencies: &Distributions) {
        for row in &mut self.rows {
            for sum in &mut row.classes {
                if add_latencies(&mut sum.pool, latencies, sum.class, &[row.window.narrow(&row.clients)]) {
                    sum.pooled_runs = sum.failures.len();
                }
            }
        }
    }

    /// Creates empty interval accumulators for the second pass.
    pub fn intervals(&self) -> Vec<Intervals<'_>> {
        let mut intervals = Vec::new();
        for row in self.rows.iter().filter(|row| row.clients == ALL_CLIENTS) {
            for sum in row.classes.iter().filter(|sum| SIDES.contains(&sum.class) && sum.is_pooled()) {
                let percentiles = PERCENTILES.map(|stat| sum.quantile(stat, sum.pool.failed));
                intervals.push(Intervals { window: row.window, class: sum.class, percentiles });
            }
        }
        intervals
    }

    pub fn outcomes(&self, setting: usize, intervals: &[Intervals<'_>]) -> Vec<Outcome> {
        let mut outcomes = Vec::new();
        for row in self.rows.iter().filter(|row| !row.failures.is_empty()) {
            let mut outcome = row.outcome(setting);
            if self.has_curves && outcome.is_of_all_clients() {
                outcome.harms.extend(Harm::of_runs(setting, HarmKind::StaleReads, &row.stale_reads, self.sample));
                outcome.harms.extend(Harm::of_runs(setting, HarmKind::FailedOperations, &row.failures, self.sample));
                for class_intervals in intervals.iter().filter(|intervals| intervals.window == row.window) {
                    class_intervals.store_in(&mut outcome);
                }
            }
            outcomes.push(outcome);
        }
        outcomes
    }
}

impl Intervals<'_> {
    pub fn add(&mut self, run: &Run<'_>) {
        let mut pool = Pool::default();
        add_latencies(&mut pool, run.latencies, self.class, &run.parts(self.window, ALL_CLIENTS));
        for percentile in &mut self.percentiles {
            percentile.add(RankedLatencies { ok: &pool.ok, failed: pool.failed });
        }
    }

    fn store_in(&self, outcome: &mut Outcome) {
        for operations in outcome.operations.iter_mut().filter(|operations| operations.op == self.class.as_str()) {
            for (percentile, stat) in self.percentiles.iter().zip(PERCENTILES) {
                let cell = percentile.of_latency(&self.class.latency_metric(stat), TAIL);
                operations.intervals_ms.push(stored_ends(cell.interval));
            }
        }
    }
}

impl RowSum {
    fn new(window: Window, clients: &str, classes: &[OpClass]) -> RowSum {
        let classes = classes.iter().copied().map(ClassSum::new).collect();
        RowSum {
            window,
            clients: clients.into(),
            failures: Vec::new(),
            stale_reads: Vec::new(),
            has_updates: false,
            classes,
        }
    }

    fn add(&mut self, run: &Run<'_>, scopes: &[Narrow]) {
        let Some(failures) = run.failures(OPERATIONS, scopes) else { return };
        self.failures.push(failures);
        self.stale_reads.extend(run.stale_reads(scopes));
        self.has_updates |= run.failures(UPDATES, scopes).is_some();
        for sum in &mut self.classes {
            sum.add(run, scopes);
        }
    }

    fn outcome(&self, setting: usize) -> Outcome {
        let failures = Events::sum(&self.failures);
        let stale_reads = Events::sum(&self.stale_reads);
        Outcome {
            setting,
            window: self.window,
            clients: self.clients.clone(),
            count: failures.operations,
            failed: failures.count,
            reads: stale_reads.operations,
            stale: stale_reads.count,
            has_updates: self.has_updates,
            operations: self.classes.iter().filter(|sum| !sum.failures.is_empty()).map(ClassSum::outcome).collect(),
            runs_with_failures: runs_with_any(&self.failures),
            runs_with_stale_reads: runs_with_any(&self.stale_reads),
            harms: Vec::new(),
        }
    }
}

impl ClassSum {
    fn new(class: OpClass) -> ClassSum {
        let first_percentiles = [None; PERCENTILES.len()];
        ClassSum {
            class,
            failures: Vec::new(),
            pool: Pool::default(),
            pooled_runs: 0,
            first_percentiles,
            first_max: None,
            peer_timeouts: 0,
        }
    }

    fn add(&mut self, run: &Run<'_>, scopes: &[Narrow]) {
        let Some(failures) = run.failures(self.class, scopes) else { return };
        let has_success_metric = self.class.single_op().is_some() || failures.count == 0;
        if let ([], [scope]) = (&self.failures[..], scopes)
            && has_success_metric
        {
            let rounded_latency = |stat| as_stored((run.number)(&metric_of_successes(self.class, stat), scope)?);
            self.first_percentiles = PERCENTILES.map(rounded_latency);
            self.first_max = rounded_latency(Stat::Max);
        }
        self.failures.push(failures);
        self.add_peer_timeouts(run, scopes);
        if add_latencies(&mut self.pool, run.latencies, self.class, scopes) {
            self.pooled_runs += 1;
        }
    }

    fn add_peer_timeouts(&mut self, run: &Run<'_>, scopes: &[Narrow]) {
        let metric = match self.class {
            super::GETS => Metric::PeerTimeoutReads,
            super::PUTS => Metric::PeerTimeoutWrites,
            _ => return,
        };
        for scope in scopes.iter().filter(|scope| scope.client.is_none()) {
            self.peer_timeouts += (run.number)(&metric, scope).unwrap_or(0.0) as u64;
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
        as_stored(self.quantile(stat, failed).of_latency(&self.class.latency_metric(stat), TAIL).value.ok()?)
    }

    fn outcome(&self) -> OperationOutcome {
        let failures = Events::sum(&self.failures);
        let mut outcome = OperationOutcome {
            op: self.class.as_str().into(),
            count: failures.operations,
            failed: failures.count,
            latencies_ms: Vec::new(),
            with_failures_ms: Vec::new(),
            seeds_ms: Vec::new(),
            max_ms: None,
            runs_with_failures: runs_with_any(&self.failures),
            intervals_ms: Vec::new(),
            peer_timeouts: self.peer_timeouts,
        };
        if self.is_pooled() {
            outcome.latencies_ms = PERCENTILES.map(|stat| self.pooled_ms(stat, 0)).to_vec();
            outcome.max_ms = self.pooled_ms(Stat::Max, 0);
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
