//! The latencies of some operations, in one run or in all runs of a setting, with failures ranked last.
//!
//! A percentile of each run would hide the bad runs in any average, and an operation that fails at once would count as fast.

use crate::check::expectation::{Narrow, Query};
use crate::measure::Metric;
use crate::measure::buckets::Buckets;
use crate::measure::histogram::{self, Histogram, LARGEST};
use crate::measure::metrics::{MetricOp, OpClass, Stat};
use crate::measure::tally::Tally;

/// Which operations, and from when their time counts.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub struct Population {
    /// `None` for the whole run.
    pub window: Option<String>,
    /// `None` for all groups of clients.
    pub client: Option<String>,
    /// Their kind.
    pub op: MetricOp,
    /// From the real sending, and not from the intended start.
    pub from_sent: bool,
    /// Whole multi-gets, and not single gets.
    pub is_multi_get: bool,
}

impl Population {
    /// Of all clients, from the intended start.
    pub(crate) fn of(class: impl Into<OpClass>, window: Option<&str>) -> Population {
        let single = class.into().single();
        Population {
            window: window.filter(|name| *name != "all").map(String::from),
            client: None,
            op: single.unwrap_or(MetricOp::Get),
            from_sent: false,
            is_multi_get: single.is_none(),
        }
    }

    pub(crate) fn class(&self) -> OpClass {
        if self.is_multi_get { OpClass::MultiGet } else { self.op.into() }
    }

    /// Whether it is one of those that every journal has.
    pub(crate) fn is_whole(&self) -> bool {
        *self == Population::of(self.class(), None)
    }

    pub(crate) fn narrow(&self) -> Narrow {
        Narrow { window: self.window.clone(), client: self.client.clone(), ..Narrow::default() }
    }
}

/// The latencies of a population.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Pool {
    /// Of the operations that succeeded.
    pub ok: Buckets,
    /// The number of those that failed or never ended.
    pub failed: u64,
}

impl Pool {
    pub(super) fn of(tally: &Tally, population: &Population) -> Pool {
        let (kind, from_sent) = (population.class().index(), population.from_sent);
        let failed = tally.latency(kind, Some(1), from_sent).count() + tally.unfinished(kind);
        Pool { ok: Buckets::of(&tally.latency(kind, Some(0), from_sent)), failed }
    }
}

/// A pool where it lies.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Times<'a> {
    pub ok: &'a Buckets,
    pub failed: u64,
}

impl Times<'_> {
    pub fn operations(self) -> u64 {
        self.ok.count + self.failed
    }

    /// The latency at or below which this share of all operations lies, in nanoseconds; `None` if failures reach it.
    pub fn quantile(self, q: f64) -> Option<u64> {
        let least = Histogram::<11>::least;
        let cells = self.ok.cells.iter().map(|(cell, count)| (least(*cell), least(*cell + 1) - 1, *count));
        let found = histogram::quantile(cells.chain([(u64::MAX - 1, u64::MAX - 1, self.failed)]), q, self.operations());
        (found < u64::MAX - 1).then(|| if q < 1.0 { found.clamp(self.ok.min, self.ok.max) } else { self.ok.max })
    }

    /// How many failed or took at least so many nanoseconds. A cell is a thousandth wide, and the one that this time cuts
    /// counts whole or not at all.
    pub fn count_from(self, ns: u64, counts_cut_cell: bool) -> u64 {
        let cut = Histogram::<11>::cell(ns.min(LARGEST));
        let first = cut + usize::from(!counts_cut_cell && Histogram::<11>::least(cut) < ns);
        let slow = match () {
            () if ns <= self.ok.min => self.ok.count,
            () if ns > self.ok.max => 0,
            () => self.ok.cells.iter().rev().take_while(|(cell, _)| *cell >= first).map(|(_, count)| count).sum(),
        };
        slow + self.failed
    }

    /// How many failed or were slower than halfway between the median and a time in nanoseconds.
    ///
    /// Under queueing the few operations beyond a high percentile come in rare bursts, and runs that miss those seem to
    /// agree. Halfway there bursts are common, so the spread between runs shows them.
    pub fn count_near(self, ns: u64) -> u64 {
        self.count_from(self.quantile(0.5).map_or(ns, |median| median.min(ns).midpoint(ns)), true)
    }
}

/// A percentile of the latency of a population, or its maximum.
#[derive(Clone, PartialEq, Debug)]
pub struct Percentile {
    pub(crate) population: Population,
    pub(crate) metric: Metric,
    /// The share of operations that are at most as slow.
    pub(crate) q: f64,
}

impl Percentile {
    /// `None` if the query asks for anything else.
    pub fn of(query: &Query) -> Option<Percentile> {
        let (op, stat) = match query.metric {
            Metric::LatencyOk(op, stat) | Metric::LatencySent(op, stat) => (op.into(), stat),
            _ => OpClass::of_latency(&query.metric)?,
        };
        let q = match stat {
            Stat::Mean => return None,
            Stat::P50 => 0.5,
            Stat::P90 => 0.9,
            Stat::P99 => 0.99,
            Stat::P999 => 0.999,
            Stat::P9999 => 0.9999,
            Stat::Max => 1.0,
        };
        let (client, from_sent) = (query.narrow.client.clone(), matches!(query.metric, Metric::LatencySent(..)));
        let population = Population { client, from_sent, ..Population::of(op, query.narrow.window.as_deref()) };
        Some(Percentile { population, metric: query.metric.clone(), q })
    }

    /// The operations of its population that it is about.
    pub(crate) fn among<'a>(&self, times: Times<'a>) -> Times<'a> {
        if matches!(self.metric, Metric::LatencyOk(..)) { Times { failed: 0, ..times } } else { times }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measure::tally::DurationStats;

    #[test]
    fn failures_rank_behind_the_slowest_success() {
        let mut spread = DurationStats::<11>::default();
        (1..=95).for_each(|ns| spread.record(ns));
        let times = Times { ok: &Buckets::of(&spread), failed: 5 };
        assert_eq!([0.5, 0.95, 0.96, 1.0].map(|q| times.quantile(q)), [Some(50), Some(95), None, None]);
        assert_eq!([0, 91, 96].map(|ns| times.count_from(ns, true)), [100, 10, 5]);
        assert_eq!(Times { ok: &Buckets::default(), failed: 3 }.quantile(0.5), None);
    }

    #[test]
    fn a_constant_latency_is_on_the_right_side_of_a_bound_that_it_equals() {
        let mut spread = DurationStats::<11>::default();
        (0..10).for_each(|_| spread.record(4_000_000));
        let constant = Buckets::of(&spread);
        assert_eq!([4_000_000, 4_000_001].map(|ns| Times { ok: &constant, failed: 0 }.count_from(ns, true)), [10, 0]);
        // Among other values the cell is all that is known of it.
        [1_000_000, 9_000_000].into_iter().for_each(|ns| spread.record(ns));
        let mixed = Times { ok: &Buckets::of(&spread), failed: 0 };
        assert_eq!([true, false].map(|whole| mixed.count_from(4_000_001, whole)), [11, 1]);
    }
}
