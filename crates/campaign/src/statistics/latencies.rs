//! Pools the latencies of operations, in one run or in all runs of a setting, with failures ranked last.
//!
//! Averaging per-run percentiles would hide the bad runs, and an operation that fails immediately would count as fast.

use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::measure::{Distribution, Metric, MetricOp, OpClass, RankedLatencies, SparseHistogram, Tally};

/// A set of operations whose latencies are pooled, and the instant from which their latency is measured.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Population {
    /// `None` for the whole run.
    pub window: Option<String>,
    /// `None` for all client groups.
    pub client: Option<String>,
    /// The kind of operation.
    pub op: MetricOp,
    /// Whether latency is measured from the actual send time rather than from the intended start.
    pub from_sent: bool,
    /// Whether the operations are whole multi-gets rather than single gets.
    pub is_multi_get: bool,
}

impl Population {
    /// Selects the operations of one class from all clients, timed from their intended start.
    pub fn for_all_clients(class: impl Into<OpClass>, window: Option<&str>) -> Population {
        let single = class.into().single_op();
        Population {
            window: window.filter(|name| *name != "all").map(String::from),
            client: None,
            op: single.unwrap_or(MetricOp::Get),
            from_sent: false,
            is_multi_get: single.is_none(),
        }
    }

    pub fn class(&self) -> OpClass {
        if self.is_multi_get { OpClass::MultiGet } else { self.op.into() }
    }

    /// Returns whether the population covers all clients and the whole run. Every journal stores these populations.
    pub fn is_unfiltered(&self) -> bool {
        *self == Population::for_all_clients(self.class(), None)
    }

    pub fn narrow(&self) -> QueryFilter {
        QueryFilter { window: self.window.clone(), client: self.client.clone(), ..QueryFilter::default() }
    }
}

/// The latencies of a population.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LatencyPool {
    /// The latency histogram of the operations that succeeded.
    pub ok: SparseHistogram,
    /// The number of operations that failed or never ended.
    pub failed: u64,
}

impl LatencyPool {
    pub(crate) fn from_tally(tally: &Tally, population: &Population) -> LatencyPool {
        let kind = population.class().index();
        let from_sent = population.from_sent;
        let failed = tally.latency(kind, Some(1), from_sent).count() + tally.unfinished(kind);
        LatencyPool { ok: SparseHistogram::of(&tally.latency(kind, Some(0), from_sent)), failed }
    }
}

/// A percentile of the latency of a population, or its maximum.
#[derive(Clone, PartialEq, Debug)]
pub struct Percentile {
    pub population: Population,
    pub metric: Metric,
    /// The quantile, such as 0.99.
    pub q: f64,
}

impl Percentile {
    /// Returns the percentile that a query requests, or `None` if the query is not about a latency percentile.
    pub fn from_query(query: &Query) -> Option<Percentile> {
        let distribution = query.metric.distribution()?;
        let q = query.metric.quantile()?;
        let op = distribution.op_class()?;
        let from_sent = matches!(distribution, Distribution::LatencySent(_));
        let client = query.narrow.client.clone();
        let population =
            Population { client, from_sent, ..Population::for_all_clients(op, query.narrow.window.as_deref()) };
        Some(Percentile { population, metric: query.metric.clone(), q })
    }

    /// Restricts `latencies` to the operations that this percentile covers. `latency_ok` excludes failures.
    pub(crate) fn restrict<'a>(&self, latencies: RankedLatencies<'a>) -> RankedLatencies<'a> {
        if matches!(self.metric.distribution(), Some(Distribution::LatencyOk(_))) {
            RankedLatencies { failed: 0, ..latencies }
        } else {
            latencies
        }
    }
}

#[cfg(test)]
mod tests {
    use dynamo_sim_core::measure::DurationStats;

    use super::*;

    #[test]
    fn failures_rank_behind_the_slowest_success() {
        let mut stats = DurationStats::<11>::default();
        for ns in 1..=95 {
            stats.record(ns);
        }
        let latencies = RankedLatencies { ok: &SparseHistogram::of(&stats), failed: 5 };
        assert_eq!([0.5, 0.95, 0.96, 1.0].map(|q| latencies.quantile(q)), [Some(50), Some(95), None, None]);
        assert_eq!([0, 91, 96].map(|ns| latencies.count_at_least(ns, true)), [100, 10, 5]);
        assert_eq!(RankedLatencies { ok: &SparseHistogram::default(), failed: 3 }.quantile(0.5), None);
    }

    #[test]
    fn constant_latency_compares_exactly_with_equal_bound() {
        let mut stats = DurationStats::<11>::default();
        for _ in 0..10 {
            stats.record(4_000_000);
        }
        let constant = SparseHistogram::of(&stats);
        assert_eq!(
            [4_000_000, 4_000_001].map(|ns| RankedLatencies { ok: &constant, failed: 0 }.count_at_least(ns, true)),
            [10, 0]
        );
        for ns in [1_000_000, 9_000_000] {
            stats.record(ns);
        }
        let mixed = RankedLatencies { ok: &SparseHistogram::of(&stats), failed: 0 };
        assert_eq!([true, false].map(|include_boundary| mixed.count_at_least(4_000_001, include_boundary)), [1, 1]);
        assert_eq!([true, false].map(|include_boundary| mixed.count_at_least(4_000_000, include_boundary)), [11, 11]);
        // The single sample of 1,000,000 ns is known only to the precision of its histogram bucket, so
        // `include_boundary` decides whether it counts.
        assert_eq!([true, false].map(|include_boundary| mixed.count_at_least(1_000_001, include_boundary)), [12, 11]);
    }
}
