//! The trade-off of each setting without a fault, and from the first fault on.
//!
//! The latency and the harms of a point must be of one window. `during` alone would not do for the second: the reads of a
//! node that has returned are stale after its fault has ended.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::campaign::statistics::cell::{Cell, Gap, Statistic};
use std::io;

use crate::campaign::advice::Advice;
use crate::campaign::advice::latency::STATS;
use crate::campaign::aggregate::{Aggregate, Distributions, Row};
use crate::campaign::harms::HarmKind;
use crate::campaign::harms::total::Harm;
use crate::campaign::statistics::estimate::{Events, TAIL};
use crate::campaign::statistics::latencies::{Percentile, Pool, Times};
use crate::campaign::statistics::quantile::PooledQuantile;
use crate::check::expectation::{Narrow, Query};
use crate::encoding::{keyed, record};
use crate::measure::Metric;
use crate::measure::metrics::{MetricOp, Stat};

/// The operations whose latencies R and W decide.
pub(crate) const SIDES: [MetricOp; 2] = [MetricOp::Get, MetricOp::Put];
/// As many samples must lie beyond a percentile. As many failures there make it certain that they reach it.
const BEYOND_MIN: u64 = 10;

/// A part of the runs of a setting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum PhaseKind {
    /// The whole runs of a setting that has no fault.
    Healthy,
    /// The window `before`.
    Before,
    /// The windows `during` and `after`.
    FromFault,
}

keyed!(PhaseKind, [PhaseKind::Healthy, PhaseKind::Before, PhaseKind::FromFault], PhaseKind::key);

record! {
    /// What the clients of a setting got in one phase, pooled over its runs.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct Phase {
        pub setting: usize,
        pub kind: PhaseKind,
        /// Whether some writes are parts of updates, which fail if their read does.
        pub has_updates: bool [Sparse],
        pub latencies: Vec<PhaseLatency>,
        /// Stale reads and failed operations.
        pub harms: Vec<Harm>,
    }
}

record! {
    /// A percentile in milliseconds, in which failures rank last. With too few samples it has neither `value` nor `failed`.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct PhaseLatency {
        /// The path of the metric.
        pub of: String,
        pub operations: u64,
        pub value: Option<f64> [Sparse, Rounded],
        /// The ends of its 95 % interval. The upper one is missing if there is none.
        pub low: Option<f64> [Sparse, Rounded],
        pub high: Option<f64> [Sparse, Rounded],
        /// In place of a percentile that failed operations reach: their share.
        pub failed: Option<f64> [Sparse, Rounded],
    }
}

impl PhaseKind {
    const fn key(self) -> &'static str {
        match self {
            PhaseKind::Healthy => "healthy",
            PhaseKind::Before => "before",
            PhaseKind::FromFault => "from_fault",
        }
    }

    /// The windows of a run that make up this phase. Random faults spare some runs, which then count as a whole.
    fn windows(self, row: &Row) -> &'static [Option<&'static str>] {
        match (self, has_fault(row)) {
            (PhaseKind::FromFault, true) => &[Some("during"), Some("after")],
            (PhaseKind::FromFault, false) => &[],
            (_, true) => &[Some("before")],
            (_, false) => &[None],
        }
    }
}

impl Phase {
    /// A percentile, if it has a value or failures reach it.
    fn latency(&self, op: MetricOp, stat: Stat) -> Option<&PhaseLatency> {
        self.stored(op, stat).filter(|one| one.value.or(one.failed).is_some())
    }

    /// The cell of a percentile. A median stands in for a tail that has too few samples, so failures in the tail replace it.
    pub(crate) fn cell(&self, op: MetricOp, stat: Stat) -> Cell {
        let failing = self.latency(op, Stat::P99).filter(|tail| stat == Stat::P50 && tail.failed.is_some());
        match failing.or_else(|| self.stored(op, stat)) {
            Some(&PhaseLatency { failed: Some(share), .. }) => Cell::failing(share),
            Some(&PhaseLatency { value: Some(ms), low, high, .. }) => {
                Cell::new((ms, low.map(|low| (low, high.unwrap_or(f64::INFINITY)))), Statistic::Pooled)
            }
            Some(_) => Cell::gap(Gap::TooFewSamples, Statistic::Pooled),
            None => Cell::gap(Gap::NoData, Statistic::Pooled),
        }
    }

    /// Whether writes fail in the tail although their own level may not be the cause.
    pub(crate) fn fails_writes_with_reads(&self) -> bool {
        let fails = |op| STATS.into_iter().any(|stat| self.latency(op, stat).is_some_and(|one| one.failed.is_some()));
        self.has_updates && SIDES.into_iter().all(fails)
    }

    fn stored(&self, op: MetricOp, stat: Stat) -> Option<&PhaseLatency> {
        let of = Metric::Latency(op, stat).to_string();
        self.latencies.iter().find(|one| one.of == of)
    }

    pub(crate) fn harm(&self, kind: HarmKind) -> Option<&Harm> {
        self.harms.iter().find(|harm| harm.kind == kind)
    }

    /// How many reads or writes it has, if they are too few for P99.9.
    fn short_of_p999(&self, op: MetricOp) -> Option<u64> {
        self.stored(op, Stat::P999).filter(|_| self.latency(op, Stat::P999).is_none()).map(|one| one.operations)
    }
}

/// The phase of a setting from its first fault on, or else the one without a fault. `all` are ordered by setting.
pub(crate) fn find(all: &[Phase], setting: usize, is_from_fault: bool) -> Option<&Phase> {
    let own = all[all.partition_point(|one| one.setting < setting)..].iter().take_while(|one| one.setting == setting);
    own.into_iter().find(|one| (one.kind == PhaseKind::FromFault) == is_from_fault)
}

/// The highest percentile among those that the most of these phases have. Phases are compared, so they share one.
pub(crate) fn common_percentile<'a>(phases: impl Iterator<Item = &'a Phase> + Clone, op: MetricOp) -> Option<Stat> {
    let known = STATS.map(|stat| (phases.clone().filter(|one| one.latency(op, stat).is_some()).count(), stat));
    known.into_iter().rev().max_by_key(|(count, _)| *count).filter(|(count, _)| *count > 0).map(|(_, stat)| stat)
}

/// The phases of all settings. Empty unless there are latencies both without a fault and from one on.
///
/// # Errors
/// The numbers of the runs cannot be read.
pub(super) fn of_sweep(aggregate: &Aggregate, settings: usize) -> io::Result<Vec<Phase>> {
    if !aggregate.metrics().contains(&Metric::FaultsHits) {
        return Ok(Vec::new());
    }
    let mut all = Vec::new();
    for setting in 0..settings {
        all.extend(of_setting(aggregate, setting)?);
    }
    let has_latencies = |is_from_fault: bool| {
        let own = all.iter().filter(move |one| (one.kind == PhaseKind::FromFault) == is_from_fault);
        SIDES.into_iter().any(|op| common_percentile(own.clone(), op).is_some())
    };
    Ok(if has_latencies(false) && has_latencies(true) { all } else { Vec::new() })
}

/// The seeds with which each phase, or else each setting, would have enough reads and writes for P99.9; `None` if they have
/// enough. `runs` are by setting.
pub(super) fn seeds_for_p999(phases: &[Phase], advice: &Advice, runs: &[usize]) -> Option<u64> {
    // Other seeds have a few operations more or less.
    const MARGIN: f64 = 1.05;
    let mut short = Vec::new();
    for op in SIDES {
        let metric = Metric::Latency(op, Stat::P999);
        short.extend(phases.iter().filter_map(|one| Some((one.setting, one.short_of_p999(op)?))));
        for (setting, pooled) in advice.pooled.iter().enumerate().filter(|_| phases.is_empty()) {
            let all = Percentile::from_query(&in_window(metric.clone(), Some(advice.latencies.window)));
            let own = pooled.iter().find(|one| Some(&one.percentile) == all.as_ref() && !one.has_samples());
            short.extend(own.map(|own| (setting, own.failed.operations)));
        }
    }
    let needed = Metric::Latency(MetricOp::Get, Stat::P999).samples_needed() as f64;
    short.into_iter().map(|(setting, has)| (MARGIN * needed / has as f64 * runs[setting] as f64).ceil() as u64).max()
}

fn in_window(metric: Metric, window: Option<&str>) -> Query {
    Query { metric, narrow: Narrow { window: window.map(String::from), ..Narrow::default() } }
}

/// A change of members also has the window `during`, and a fault in `settle` has none.
fn has_fault(row: &Row) -> bool {
    row.number(&Metric::FaultsHits).is_some() && row.windows.iter().any(|(name, _)| name == "during")
}

/// The runs are read twice, since an interval needs the estimate first, and all their histograms may not fit into memory.
fn of_setting(aggregate: &Aggregate, setting: usize) -> io::Result<Vec<Phase>> {
    const KINDS: [PhaseKind; 2] = [PhaseKind::Before, PhaseKind::FromFault];
    const HARMS: [HarmKind; 2] = [HarmKind::StaleReads, HarmKind::FailedOperations];
    let runs = || aggregate.runs_of(setting as u32).filter(|run| run.failed.is_none());
    let (mut sums, mut events) = (<[[Pool; 2]; 2]>::default(), <[[Vec<Events>; 2]; 2]>::default());
    let (mut is_healthy, mut has_updates, mut sample) = (true, false, 1);
    for run in runs() {
        let (row, latencies) = (aggregate.row(run)?, aggregate.latencies(run)?);
        (is_healthy, sample) = (is_healthy && !has_fault(&row), row.sample());
        has_updates |= row.number(&Metric::Count(MetricOp::Update)) > Some(0.0);
        for ((kind, sums), events) in KINDS.into_iter().zip(&mut sums).zip(&mut events) {
            let windows = kind.windows(&row);
            SIDES.into_iter().zip(sums).for_each(|(op, sum)| add_latencies(sum, &latencies, windows, op));
            HARMS.into_iter().zip(events).for_each(|(harm, all)| all.extend(harm_in(&row, windows, harm)));
        }
    }
    let mut percentiles = sums.each_ref().map(|sums| {
        let of_op = |(op, sum)| STATS.map(|stat| (op, stat, quantile(Metric::Latency(op, stat), sum)));
        Vec::from_iter(SIDES.into_iter().zip(sums).filter(|(_, sum)| times(sum).operations() > 0).flat_map(of_op))
    });
    for run in runs() {
        let (row, latencies) = (aggregate.row(run)?, aggregate.latencies(run)?);
        for (kind, percentiles) in KINDS.into_iter().zip(&mut percentiles) {
            for of_op in percentiles.chunks_mut(STATS.len()) {
                let mut own = Pool::default();
                add_latencies(&mut own, &latencies, kind.windows(&row), of_op[0].0);
                of_op.iter_mut().for_each(|(.., pooled)| pooled.add(times(&own)));
            }
        }
    }
    let phases = KINDS.into_iter().zip(percentiles).zip(events).map(|((kind, percentiles), events)| Phase {
        setting,
        kind: if is_healthy { PhaseKind::Healthy } else { kind },
        has_updates,
        latencies: percentiles.iter().map(|(op, stat, pooled)| latency(&Metric::Latency(*op, *stat), pooled)).collect(),
        harms: HARMS
            .into_iter()
            .zip(events)
            .filter_map(|(harm, runs)| Harm::of_runs(setting, harm, &runs, sample))
            .collect(),
    });
    Ok(phases.filter(|phase| !phase.harms.is_empty()).collect())
}

fn times(pool: &Pool) -> Times<'_> {
    Times { ok: &pool.ok, failed: pool.failed }
}

fn quantile(metric: Metric, pool: &Pool) -> PooledQuantile<'_> {
    PooledQuantile::new(&metric, times(pool)).expect("it is a percentile")
}

fn add_latencies(sum: &mut Pool, run: &Distributions, windows: &[Option<&str>], op: MetricOp) {
    for window in windows {
        let all = Percentile::from_query(&in_window(Metric::Latency(op, Stat::P50), *window));
        if let Some(own) = all.and_then(|all| run.times(&all)) {
            sum.ok.add(own.ok);
            sum.failed += own.failed;
        }
    }
}

/// The stale reads or the failures in some windows of a run; `None` if it had no such operations there.
fn harm_in(row: &Row, windows: &[Option<&str>], kind: HarmKind) -> Option<Events> {
    let of_window = |window: &Option<&str>| {
        let of = |metric: Metric| row.number_during(*window, &metric);
        let (operations, share) = match kind {
            HarmKind::StaleReads => {
                (of(Metric::Count(MetricOp::Get))? * of(Metric::Success(MetricOp::Get))?, of(Metric::StaleFraction)?)
            }
            _ => (of(Metric::Count(MetricOp::Ops))?, 1.0 - of(Metric::Success(MetricOp::Ops))?),
        };
        Some(Events { count: (operations * share).round() as u64, operations: operations.round() as u64 })
    };
    Some(Events::sum(&Vec::from_iter(windows.iter().filter_map(of_window)))).filter(|sum| sum.operations > 0)
}

fn latency(metric: &Metric, pooled: &PooledQuantile<'_>) -> PhaseLatency {
    let (operations, failed, cell) = (pooled.times.operations(), pooled.times.failed, pooled.cell(TAIL));
    let has_samples = operations >= metric.samples_needed();
    let value = cell.value.ok().filter(|value| value.is_finite());
    let interval = cell.interval.filter(|_| has_samples && value.is_some());
    PhaseLatency {
        of: metric.to_string(),
        operations,
        value: value.filter(|_| has_samples),
        low: interval.map(|(low, _)| low),
        high: interval.map(|(_, high)| high).filter(|high| high.is_finite()),
        failed: (value.is_none() && (has_samples || failed >= BEYOND_MIN)).then(|| failed as f64 / operations as f64),
    }
}
