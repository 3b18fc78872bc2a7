//! Columns for the window, group or region in which the settings differ most, which totals would hide.

use crate::campaign::advice::latency::Latency;
use std::collections::{BTreeMap, BTreeSet};
use std::io;

use super::{Average, Column, DISTINCT_RATIO, StoredCell, column, spread, without_all};
use crate::campaign::Results;
use crate::campaign::advice::evidence::ALL;
use crate::campaign::harms::HarmKind;
use crate::campaign::statistics::estimate::Events;
use crate::campaign::statistics::latencies::Percentile;
use crate::check::expectation::{Narrow, Query};
use crate::encoding::record;
use crate::measure::Metric;
use crate::measure::metrics::{MessageClass, MetricOp, Stat};
use crate::results::overview::exceeds;

pub(super) const DURING: &str = "during";
const PHASES: [&str; 4] = ["before", DURING, "after", "recovery"];

/// A smaller share of failures is no outage.
const OUTAGE_MIN: f64 = 0.05;

record! {
    /// A subset of each run's operations, selected by window and by clients.
    #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
    #[non_exhaustive]
    pub struct Place {
        /// A group, or `region:NAME`; missing for all clients.
        pub clients: Option<String> [Sparse],
        pub window: String,
        /// The step whose window is open at the same time.
        pub step: Option<String> [Sparse],
    }
}

impl Place {
    fn new(window: Option<&str>, clients: Option<&str>) -> Place {
        Place { window: window.unwrap_or(ALL).into(), clients: clients.map(String::from), step: None }
    }

    fn query(&self, metric: Metric) -> Query {
        let narrow = Narrow { window: Some(self.window.clone()), client: self.clients.clone(), ..Narrow::default() };
        without_all(&Query { metric, narrow })
    }

    fn column(&self, metric: Metric, cells: Vec<StoredCell>) -> Column {
        Column { apart: Some(self.clone()), ..column(&self.query(metric), Average::Pooled, cells) }
    }
}

/// Columns with the P50 and P99 of gets or puts in the window and clients where the settings differ most, the larger
/// difference first. Empty if the window of the other columns shows nearly as much.
pub(super) fn latencies(results: &Results) -> io::Result<Vec<Column>> {
    let settings = || (0..results.advice.contenders.len() as u32).map(|setting| results.folded.distributions(setting));
    let of = |subset: &Place, op, stat| {
        let metric = Metric::LatencyOk(op, stat);
        let percentile = Percentile::from_query(&subset.query(metric.clone())).expect("it is one");
        let with_failures = Percentile::from_query(&subset.query(Metric::Latency(op, stat))).expect("it is one");
        let cells = settings().map(|all| {
            let failed = all?.times(&with_failures).map(|times| times.failed as f64 / times.operations() as f64);
            // If most operations fail, show the failure rate, since the few successes are not representative.
            if failed? > 0.5 {
                return Some(StoredCell { failed, ..StoredCell::default() });
            }
            Latency::cell_of(&percentile, all?).as_ref().map(StoredCell::from_cell)
        });
        subset.column(metric.clone(), cells.map(Option::unwrap_or_default).collect())
    };
    let populations = settings().flatten().flat_map(|all| all.pools.keys());
    let step = only_step(results)?;
    let populations = populations.filter(|one| step.is_none() || one.window != step);
    let subsets = BTreeSet::from_iter(populations.map(|one| Place::new(one.window.as_deref(), one.client.as_deref())));
    let kinds = [[Stat::P50, Stat::P99], [Stat::P99, Stat::P50]];
    let kinds = || kinds.into_iter().flat_map(|stats| [MetricOp::Get, MetricOp::Put].map(|op| (op, stats)));
    let usual = Place::new(Some(results.advice.latencies.window), None);
    let mut widest = kinds().map(|(op, stats)| spread_of_values(of(&usual, op, stats[0]))).fold(1.0, f64::max);
    let mut found = None;
    // Prefer all clients to a subset, and medians to tails: a later candidate must show a clearly larger difference.
    for (subset, (op, stats)) in subsets.iter().flat_map(|subset| kinds().map(move |kind| (subset, kind))) {
        let own = spread_of_values(of(subset, op, stats[0]));
        if own > DISTINCT_RATIO * widest {
            (widest, found) = (own, Some((subset.clone(), op, stats)));
        }
    }
    let Some((mut subset, op, stats)) = found else { return Ok(Vec::new()) };
    if subset.window == DURING {
        subset.step = step;
    }
    let columns = stats.into_iter().map(|stat| of(&subset, op, stat));
    Ok(columns.filter(|column| column.cells.iter().any(|cell| cell.value.is_some())).collect())
}

/// The ratio between a column's greatest and least value, ignoring failed cells, since failures have their own columns.
fn spread_of_values(mut column: Column) -> f64 {
    column.cells.retain(|cell| cell.value.is_some());
    spread(&column.cells, 0.0)
}

fn only_step(results: &Results) -> io::Result<Option<String>> {
    let names = results.folded.windows(0).into_iter().map(|(name, _)| name);
    let [step] = Vec::from_iter(names.filter(|name| !PHASES.contains(name)))[..] else {
        return Ok(None);
    };
    // Counts of operations would differ, since `during` also has the last ones before the fault.
    let messages = Metric::Messages(MessageClass::All);
    let [own, during] = [step, DURING].map(|window| results.folded.column(|row| row.number_in(window, &messages)));
    Ok((own? == during?).then(|| step.into()))
}

/// The failures in the window in which a setting had the greatest share of them, unless whole runs show nearly as much.
pub(super) fn outage(results: &Results) -> io::Result<Option<Column>> {
    let windows = BTreeSet::from_iter(
        (0..results.advice.contenders.len() as u32).flat_map(|at| results.folded.windows(at)).map(|(name, _)| name),
    );
    if windows.is_empty() {
        return Ok(None);
    }
    // On a tie the last window wins, so put step names last, since they are the most informative.
    let steps = windows.into_iter().filter(|name| !PHASES.contains(name));
    let names = Vec::from_iter([DURING].into_iter().chain(steps));
    let mut sums = vec![vec![Events::default(); results.advice.contenders.len()]; names.len()];
    results.folded.visit(|run, row| {
        for (name, sums) in names.iter().zip(&mut sums) {
            let [count, success] =
                [Metric::Count, Metric::Success].map(|of| row.number_in(name, &of(MetricOp::Ops)).unwrap_or(0.0));
            let sum = &mut sums[run.setting as usize];
            *sum = Events::sum(&[
                *sum,
                Events { count: (count * (1.0 - success)).round() as u64, operations: count as u64 },
            ]);
        }
    })?;
    let greatest = |sums: &[Events]| sums.iter().map(|events| events.fraction()).fold(0.0, f64::max);
    let whole = results.advice.harms.iter().filter(|harm| harm.kind == HarmKind::FailedOperations);
    let least = whole.map(|harm| DISTINCT_RATIO * harm.fraction).fold(OUTAGE_MIN, f64::max);
    let worst = names.iter().zip(&sums).max_by(|a, b| greatest(a.1).total_cmp(&greatest(b.1)));
    Ok(worst.filter(|(_, sums)| greatest(sums) > least).map(|(name, sums)| {
        let cells =
            sums.iter().map(|events| StoredCell::from_value((events.operations > 0).then(|| events.fraction())));
        let subset = Place { step: (*name != DURING).then(|| name.to_string()), ..Place::new(Some(name), None) };
        Column {
            of: HarmKind::FailedOperations.key().into(),
            ..subset.column(Metric::Count(MetricOp::Ops), cells.collect())
        }
    }))
}

/// The failures, or else the stale reads, of the two groups of clients that fare most differently in one setting.
pub(super) fn groups(results: &Results) -> io::Result<Vec<Column>> {
    if !results.folded.has_groups {
        return Ok(Vec::new());
    }
    let settings = results.advice.contenders.len();
    let mut all: BTreeMap<Place, Vec<[Events; 2]>> = BTreeMap::new();
    results.folded.visit(|run, row| {
        for group in &row.groups {
            let own = all.entry(Place::new(group.window.as_deref(), Some(&group.name)));
            let sums = &mut own.or_insert_with(|| vec![Default::default(); settings])[run.setting as usize];
            let counts = [(group.failed, group.operations), (group.stale, group.reads)];
            for (sum, (count, operations)) in sums.iter_mut().zip(counts) {
                *sum = Events::sum(&[*sum, Events { count, operations }]);
            }
        }
    })?;
    let of_kind = |(at, kind): (usize, HarmKind)| {
        let share = |subset: &Place, setting: usize| {
            let events = all[subset][setting][at];
            (events.operations > 0).then(|| (events.fraction(), events.operations as f64))
        };
        let gaps = (0..settings).filter_map(|setting| {
            let shares = || all.keys().filter_map(|subset| Some((share(subset, setting)?, subset)));
            let (most, worst) = shares().max_by(|a, b| a.0.0.total_cmp(&b.0.0))?;
            let (least, best) = shares().min_by(|a, b| a.0.0.total_cmp(&b.0.0))?;
            exceeds(most, least).then_some((most.0 - least.0, [worst, best]))
        });
        Some(gaps.max_by(|a, b| a.0.total_cmp(&b.0))?.1.map(|subset| {
            let cells =
                (0..settings).map(|setting| StoredCell::from_value(share(subset, setting).map(|(share, _)| share)));
            Column { of: kind.key().into(), ..subset.column(Metric::Count(MetricOp::Ops), cells.collect()) }
        }))
    };
    let found = [HarmKind::FailedOperations, HarmKind::StaleReads].into_iter().enumerate().find_map(of_kind);
    Ok(found.map_or_else(Vec::new, Vec::from))
}
