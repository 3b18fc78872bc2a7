//! What the clients of each setting saw: in whole runs, and before, during and after the faults, for all clients and for each
//! group and region. Every screen and report begins with these numbers.

#![allow(missing_docs, reason = "a field whose name says it has no comment")]

use std::io;

use crate::campaign::advice::latency::Latency;
use crate::campaign::aggregate::parts::stored_clients;
use crate::campaign::aggregate::{Aggregate, Distributions, Row};
use crate::campaign::runs::names::scope;
use crate::campaign::statistics::cell::{Cell, Gap, Statistic};
use crate::campaign::statistics::estimate::{Events, TAIL};
use crate::campaign::statistics::latencies::{Percentile, Pool, Times};
use crate::campaign::statistics::quantile::PooledQuantile;
use crate::check::expectation::{Narrow, Query};
use crate::cluster::config::RunConfig;
use crate::encoding::record;
use crate::measure::metrics::{MetricOp, OpClass, Stat};
use crate::measure::number::plain;
use crate::measure::{Measured, Metric};

pub(crate) const WHOLE: &str = "all";
pub(crate) const PHASES: [&str; 3] = ["before", "during", "after"];
/// An update is not among them, since it is a get and a put.
pub(crate) const CLASSES: [OpClass; 4] = [
    OpClass::Single(MetricOp::Get),
    OpClass::Single(MetricOp::Put),
    OpClass::Single(MetricOp::Delete),
    OpClass::MultiGet,
];
pub(crate) const PERCENTILES: [Stat; 3] = [Stat::P50, Stat::P99, Stat::P999];

record! {
    /// What some clients saw in one window, in all runs of a setting together. Counts are of real operations, also where a
    /// sample of them was simulated.
    #[derive(Clone, PartialEq, Debug)]
    pub(crate) struct Outcome {
        pub setting: usize,
        /// `all`, `before`, `during` or `after`. A run that random faults have spared counts as `before`.
        pub window: String,
        /// A group, or `region:NAME`; missing for all clients.
        pub clients: String [Sparse],
        pub count: u64,
        /// Those that failed or never ended.
        pub failed: u64,
        /// The reads that were answered and judged.
        pub reads: u64,
        pub stale: u64,
        /// Whether some puts are parts of updates, which fail if their get does.
        pub has_updates: bool [Sparse],
        pub operations: Vec<OperationOutcome>,
    }
}

record! {
    /// The gets, puts, deletes or multi-gets of an outcome.
    #[derive(Clone, PartialEq, Debug)]
    pub(crate) struct OperationOutcome {
        pub op: String,
        pub count: u64,
        pub failed: u64,
        /// P50, P99 and P99.9 of the successes; null with too few samples. Missing if latencies were not measured.
        pub latencies_ms: Vec<Option<f64>> [Sparse],
        /// In a sweep with failures: the same percentiles with failures ranked last; also null where these reach them.
        pub with_failures_ms: Vec<Option<f64>> [Sparse],
        /// If some seeds lie far from one of `latencies_ms`: for each, the lowest and the highest seed, or nothing.
        pub seeds_ms: Vec<Vec<Option<f64>>> [Sparse],
    }
}

impl Outcome {
    pub fn of(&self, class: OpClass) -> Option<&OperationOutcome> {
        self.operations.iter().find(|one| one.op == class.word())
    }

    pub fn is_harmed(&self) -> bool {
        self.failed + self.stale > 0
    }
}

impl OperationOutcome {
    pub fn failed_share(&self) -> f64 {
        self.failed as f64 / self.count as f64
    }

    /// A percentile of the successes.
    pub fn latency(&self, stat: Stat) -> Cell {
        let ends = self
            .seeds_ms
            .get(place(stat))
            .and_then(|ends| Some(((*ends.first()?)?, ends.last()?.unwrap_or(f64::INFINITY))));
        Cell { range: ends, are_seeds_apart: ends.is_some(), ..cell(&self.latencies_ms, stat) }
    }

    /// A percentile in which failures rank last.
    #[cfg(feature = "cli")]
    pub fn with_failures(&self, class: OpClass, stat: Stat) -> Cell {
        let all = if self.failed > 0 { &self.with_failures_ms } else { &self.latencies_ms };
        cell(all, stat).with_failures(&class.latency(stat), self.failed_share())
    }
}

/// With the six decimals of files.
fn as_stored(ms: Option<f64>) -> Option<f64> {
    plain(ms.filter(|ms| ms.is_finite())?).parse().ok()
}

fn place(stat: Stat) -> usize {
    PERCENTILES.iter().position(|one| *one == stat).unwrap_or(usize::MAX)
}

fn cell(all: &[Option<f64>], stat: Stat) -> Cell {
    match all.get(place(stat)).copied() {
        Some(Some(ms)) => Cell::new((ms, None), Statistic::Pooled),
        Some(None) => Cell::gap(Gap::TooFewSamples, Statistic::Pooled),
        None => Cell::gap(Gap::NoData, Statistic::Pooled),
    }
}

/// The outcomes of one setting. `all` are ordered by setting.
pub(crate) fn of_setting(all: &[Outcome], setting: usize) -> &[Outcome] {
    &all[all.partition_point(|one| one.setting < setting)..all.partition_point(|one| one.setting <= setting)]
}

pub(crate) fn find<'a>(all: &'a [Outcome], setting: usize, window: &str, clients: &str) -> Option<&'a Outcome> {
    of_setting(all, setting).iter().find(|one| one.window == window && one.clients == clients)
}

pub(super) fn of_run(config: &RunConfig, measured: &Measured) -> Vec<Outcome> {
    let clients = Vec::from_iter(stored_clients(config).into_iter().map(|(name, _)| name));
    let during = config.windows.iter().position(|window| window.name == PHASES[1]);
    let mut sums = Sums::default();
    sums.add(
        0,
        &clients,
        during.is_some_and(|at| measured.was_open(at as u32)),
        &Distributions::default(),
        &|metric, narrow| {
            let scope = scope(config, narrow).filter(|scope| measured.was_open(scope.window))?;
            measured.value(metric, &scope).number()
        },
    );
    sums.finish()
}

/// `pooled` has the percentiles of each setting with the range of their seeds.
///
/// # Errors
/// The numbers of the runs cannot be read.
pub(super) fn of_sweep(aggregate: &Aggregate, pooled: &[Vec<Latency>]) -> io::Result<Vec<Outcome>> {
    let mut all = if has_only_whole_runs(aggregate)? {
        of_whole_runs(aggregate)?
    } else {
        let mut sums = Sums::default();
        for run in aggregate.summaries() {
            sums.add_row(run.setting as usize, &*aggregate.whole_row(run)?, &*aggregate.latencies(run)?);
        }
        sums.finish()
    };
    for outcome in all.iter_mut().filter(|one| one.clients.is_empty()) {
        let (narrow, pooled) =
            (narrow(&outcome.window, ""), pooled.get(outcome.setting).map_or(&[][..], Vec::as_slice));
        for class in CLASSES {
            let ends = |stat| {
                let wanted =
                    Percentile::from_query(&Query { metric: of_successes(class, stat), narrow: narrow.clone() })?;
                let (lowest, highest) =
                    pooled.iter().find(|one| one.percentile == wanted && one.cell.are_seeds_apart)?.cell.range?;
                Some(vec![as_stored(Some(lowest)), as_stored(Some(highest))])
            };
            let ends = PERCENTILES.map(|stat| ends(stat).unwrap_or_default());
            let own = outcome.operations.iter_mut().find(|one| one.op == class.word());
            own.filter(|_| ends.iter().any(|one| !one.is_empty()))
                .into_iter()
                .for_each(|own| own.seeds_ms = ends.to_vec());
        }
    }
    Ok(all)
}

/// Whether there are several seeds, and neither phases nor groups.
fn has_only_whole_runs(aggregate: &Aggregate) -> io::Result<bool> {
    let firsts = aggregate
        .summaries()
        .scan(None, |last, run| Some((last.replace(run.setting) != Some(run.setting)).then_some(run)));
    for run in firsts.flatten() {
        if !aggregate.whole_row(run)?.parts.is_empty() {
            return Ok(false);
        }
    }
    Ok(aggregate.window_metrics().is_empty() && aggregate.seeds().len() > 1)
}

/// Takes what the aggregate has at hand. To read each run again would cost a tenth of a sweep of short runs.
fn of_whole_runs(aggregate: &Aggregate) -> io::Result<Vec<Outcome>> {
    let classes = [MetricOp::Ops.into(), MetricOp::Update.into()].into_iter().chain(CLASSES);
    let wanted = classes.flat_map(|class: OpClass| [class.count(), class.success()]).chain([Metric::StaleFraction]);
    let (mut columns, none, everybody) = (Vec::new(), Distributions::default(), Narrow::default());
    aggregate.of_metrics(&Vec::from_iter(wanted), |metric, numbers| columns.push((metric.clone(), numbers)))?;
    let outcome = |(setting, seeds): (usize, &Vec<Option<f64>>)| {
        let mut whole = PartSum { window: WHOLE, ..PartSum::default() };
        for seed in 0..seeds.len() {
            whole.add(&everybody, &none, &|metric, _| columns.iter().find(|(own, _)| own == metric)?.1[setting][seed]);
        }
        for (class, sum) in CLASSES.into_iter().zip(&mut whole.classes) {
            sum.add_times(class, &everybody, aggregate.distributions(setting as u32).unwrap_or(&none), sum.runs);
        }
        (whole.all.operations > 0).then(|| whole.outcome(setting))
    };
    Ok(columns.iter().take(1).flat_map(|(_, numbers)| numbers.iter().enumerate()).filter_map(outcome).collect())
}

fn narrow(window: &str, clients: &str) -> Narrow {
    let (window, client) = ((window != WHOLE).then(|| window.into()), (!clients.is_empty()).then(|| clients.into()));
    Narrow { window, client, ..Narrow::default() }
}

/// Multi-gets have only a metric that includes failures.
fn of_successes(class: OpClass, stat: Stat) -> Metric {
    class.single().map_or(class.latency(stat), |op| Metric::LatencyOk(op, stat))
}

/// Adds up runs, which must come in the order of their settings.
#[derive(Default)]
pub(super) struct Sums {
    done: Vec<Outcome>,
    setting: usize,
    parts: Vec<PartSum>,
    has_phases: bool,
}

#[derive(Default)]
struct PartSum {
    window: &'static str,
    clients: String,
    all: Events,
    stale: Events,
    has_updates: bool,
    classes: [ClassSum; CLASSES.len()],
}

#[derive(Default)]
struct ClassSum {
    events: Events,
    runs: usize,
    pool: Pool,
    /// The runs that `pool` has. Those of earlier formats lack some histograms.
    pooled_runs: usize,
    /// The percentiles of the first run, which do if there is no other.
    first: [Option<f64>; PERCENTILES.len()],
}

type Number<'a> = dyn Fn(&Metric, &Narrow) -> Option<f64> + 'a;

impl Sums {
    pub fn add_row(&mut self, setting: usize, row: &Row, latencies: &Distributions) {
        let mut clients: Vec<String> = Vec::new();
        for name in row.parts.iter().filter_map(|(part, _)| part.clients.as_ref()) {
            clients.extend((!clients.contains(name)).then(|| name.clone()));
        }
        let has_phases = row.windows.iter().any(|(name, _)| name == PHASES[1]);
        self.add(setting, &clients, has_phases, latencies, &|metric, narrow| row.value(metric, narrow)?.number());
    }

    fn add(
        &mut self,
        setting: usize,
        clients: &[String],
        has_phases: bool,
        latencies: &Distributions,
        number: &Number<'_>,
    ) {
        if setting != self.setting {
            self.end_setting();
        }
        (self.setting, self.has_phases) = (setting, self.has_phases || has_phases);
        let phases = if has_phases { PHASES.map(|name| (name, name)).to_vec() } else { vec![(PHASES[0], WHOLE)] };
        for (window, source) in [(WHOLE, WHOLE)].into_iter().chain(phases) {
            for clients in [""].into_iter().chain(clients.iter().map(String::as_str)) {
                let known = self.parts.iter().position(|part| part.window == window && part.clients == clients);
                let at = known.unwrap_or_else(|| {
                    self.parts.push(PartSum { window, clients: clients.into(), ..PartSum::default() });
                    self.parts.len() - 1
                });
                self.parts[at].add(&narrow(source, clients), latencies, number);
            }
        }
    }

    fn end_setting(&mut self) {
        let parts = std::mem::take(&mut self.parts).into_iter().filter(|part| part.all.operations > 0);
        self.done.extend(parts.map(|part| part.outcome(self.setting)));
    }

    pub fn finish(mut self) -> Vec<Outcome> {
        self.end_setting();
        self.done.retain(|one| self.has_phases || one.window == WHOLE);
        self.done
    }
}

fn with(sum: Events, share: f64, operations: f64) -> Events {
    Events::sum(&[sum, Events { count: (share * operations).round() as u64, operations: operations.round() as u64 }])
}

impl PartSum {
    fn add(&mut self, narrow: &Narrow, latencies: &Distributions, number: &Number<'_>) {
        let of = |metric: Metric| number(&metric, narrow);
        let counts = |class: OpClass| of(class.count()).filter(|count| *count > 0.0).zip(of(class.success()));
        let Some((count, success)) = counts(MetricOp::Ops.into()) else { return };
        self.all = with(self.all, 1.0 - success, count);
        self.has_updates |= counts(MetricOp::Update.into()).is_some();
        if let Some(((count, success), share)) = counts(MetricOp::Get.into()).zip(of(Metric::StaleFraction)) {
            self.stale = with(self.stale, share, count * success);
        }
        for (class, sum) in CLASSES.into_iter().zip(&mut self.classes) {
            let Some((count, success)) = counts(class) else { continue };
            (sum.events, sum.runs) = (with(sum.events, 1.0 - success, count), sum.runs + 1);
            if sum.runs == 1 && (class.single().is_some() || success == 1.0) {
                sum.first = PERCENTILES.map(|stat| of(of_successes(class, stat)));
            }
            sum.add_times(class, narrow, latencies, 1);
        }
    }

    fn outcome(self, setting: usize) -> Outcome {
        let classes = CLASSES.into_iter().zip(&self.classes).filter(|(_, sum)| sum.runs > 0);
        Outcome {
            setting,
            window: self.window.into(),
            count: self.all.operations,
            failed: self.all.count,
            reads: self.stale.operations,
            stale: self.stale.count,
            has_updates: self.has_updates,
            operations: classes.map(|(class, sum)| sum.outcome(class)).collect(),
            clients: self.clients,
        }
    }
}

impl ClassSum {
    fn add_times(&mut self, class: OpClass, narrow: &Narrow, latencies: &Distributions, runs: usize) {
        let all = Percentile::from_query(&Query { metric: class.latency(Stat::P50), narrow: narrow.clone() });
        if let Some(times) = all.and_then(|all| latencies.times(&all)).filter(|_| !latencies.latency.is_empty()) {
            self.pool.ok.add(times.ok);
            (self.pool.failed, self.pooled_runs) = (self.pool.failed + times.failed, self.pooled_runs + runs);
        }
    }

    fn outcome(&self, class: OpClass) -> OperationOutcome {
        let values = |all: [Option<f64>; PERCENTILES.len()]| all.map(as_stored).to_vec();
        let pooled = |failed: u64| {
            values(PERCENTILES.map(|stat| {
                let (metric, times) = (class.latency(stat), Times { ok: &self.pool.ok, failed });
                let quantile = PooledQuantile::new(&metric, times).filter(|_| times.ok.count > 0)?;
                quantile.of_latency(&metric, TAIL).value.ok()
            }))
        };
        let is_pooled = self.pooled_runs == self.runs;
        OperationOutcome {
            op: class.word().into(),
            count: self.events.operations,
            failed: self.events.count,
            latencies_ms: match self.runs {
                _ if is_pooled => pooled(0),
                1 if self.first.iter().any(Option::is_some) => values(self.first),
                _ => Vec::new(),
            },
            with_failures_ms: if is_pooled && self.pool.failed > 0 { pooled(self.pool.failed) } else { Vec::new() },
            seeds_ms: Vec::new(),
        }
    }
}
