//! Latency and freshness distributions, summed over the runs of a setting.

use std::collections::BTreeMap;

use dynamo_sim_core::measure::{Freshness, MetricOp, OpClass, RankedLatencies, SparseHistogram, TailSums};

use crate::statistics::latencies::{LatencyPool, Percentile, Population};

/// The latency and freshness distributions of one run, or their sum over the runs of a setting.
#[derive(Clone, Debug, Default)]
pub struct Distributions {
    /// Latency from the intended start by kind of operation ([`OpClass::index`]) and outcome (0 `ok`, 1 failed).
    pub latency: BTreeMap<(usize, usize), SparseHistogram>,
    /// The freshness of reads by time since the write.
    pub freshness: Freshness,
    /// The number of unfinished operations, by kind.
    pub unfinished: [u64; MetricOp::ALL.len()],
    /// The number of unfinished multi-gets.
    pub unfinished_multi_gets: u64,
    /// Latencies of subsets of the operations, such as a window or a client group, or measured from the time of
    /// sending. Stored for bounded percentiles, for the windows before, during and after faults, and for each group and
    /// region.
    pub pools: BTreeMap<Population, LatencyPool>,
    /// The latency breakdown; empty unless it was requested. Since journal format 17.
    pub tail: TailSums,
}

impl Distributions {
    /// Adds the distributions of the run with this seed.
    pub fn add(&mut self, other: &Distributions, seed: u64) {
        for (key, histogram) in &other.latency {
            self.latency.entry(*key).or_default().add(histogram);
        }
        for (population, pool) in &other.pools {
            let merged = self.pools.entry(population.clone()).or_default();
            merged.ok.add(&pool.ok);
            merged.failed += pool.failed;
        }
        for (sum, other) in self.unfinished.iter_mut().zip(other.unfinished) {
            *sum += other;
        }
        self.unfinished_multi_gets += other.unfinished_multi_gets;
        self.tail.merge(&other.tail);
        self.freshness.add_run(&other.freshness, seed);
    }

    /// Returns the populations whose latencies may be stored.
    pub(crate) fn populations(&self) -> impl Iterator<Item = Population> {
        OpClass::ALL.iter().map(|op| Population::for_all_clients(*op, None)).chain(self.pools.keys().cloned())
    }

    /// Returns the latencies that a percentile covers, or `None` if there are none or they were not stored.
    pub fn ranked_latencies(&self, percentile: &Percentile) -> Option<RankedLatencies<'_>> {
        static NONE: SparseHistogram = SparseHistogram { cells: Vec::new(), count: 0, min: 0, max: 0 };
        let population = &percentile.population;
        let kind = percentile.population.class().index();
        let unfinished = if population.is_multi_get { self.unfinished_multi_gets } else { self.unfinished[kind] };
        let histogram = |outcome: usize| self.latency.get(&(kind, outcome)).unwrap_or(&NONE);
        let latencies = if population.is_unfiltered() {
            RankedLatencies { ok: histogram(0), failed: histogram(1).count + unfinished }
        } else {
            self.pools.get(population).map(|pool| RankedLatencies { ok: &pool.ok, failed: pool.failed })?
        };
        Some(percentile.restrict(latencies)).filter(|latencies| latencies.total_count() > 0)
    }
}
