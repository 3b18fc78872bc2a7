//! Pairs the old and new runs of a setting and measures their differences. Two-element arrays are `[old, new]`.

use std::collections::BTreeMap;

use dynamo_sim_campaign::aggregate::MetricSlice;
use dynamo_sim_campaign::harms::{CheckHarmKind, CheckHarmKindExt, Denominator};
use dynamo_sim_campaign::statistics::{
    Cell, EventCount, LatencyPool, MIN_SEEDS, ReduceOptions, Statistic, TAIL_95, mean_and_error,
};
use dynamo_sim_core::check::Query;
use dynamo_sim_core::kernel::sqrt;
use dynamo_sim_core::measure::humanize::{compact_number, duration_ms, precise_percent};
use dynamo_sim_core::measure::share::student_t_critical;
use dynamo_sim_core::measure::{Metric, MetricOp, RankedLatencies, SparseHistogram, Stat};
use dynamo_sim_scenario::show::NameCatalog;

use super::family::RowFamily;
use super::fisher::fisher_p_value;
use super::run::{OPS, StoredRun, events_over_common_period};
use super::verdict::{MeasureKind, Measurement};
use super::{Change, QUANTILES};

/// A new run is an outlier if it is this many times worse than the worst old run.
const OUTLIER_FACTOR: f64 = 3.0;
/// For a harm that is not permanent, an outlier must also exceed this rate, or `MIN_OUTLIER_COUNT` if the harm is a
/// count. Smaller amounts vary from seed to seed.
const MIN_OUTLIER_RATE: f64 = 0.01;
const MIN_OUTLIER_COUNT: f64 = 10.0;
/// Under faults, a few new failures are tolerated if at most one in this many runs has any.
const RUNS_PER_TOLERATED_FAILURE: usize = 20;
/// An operation counts as much slower if it takes this multiple of the old percentile.
pub(super) const MUCH_SLOWER_FACTOR: f64 = 2.0;
/// A percentile is compared only if at least this many operations lie beyond it.
const MIN_TAIL_SAMPLES: f64 = 10.0;
/// Failed operations count as slow once they make up this fraction of the operations beyond a percentile. For P99, that
/// means a failure rate above 0.1 %.
const TAIL_FAILURE_FRACTION: f64 = 0.1;
/// Recovery is detected only at this interval, so smaller differences are meaningless.
pub(super) const RECOVERY_RESOLUTION_MS: f64 = 100.0;

/// The old and new runs of one setting.
pub(super) struct PairedRuns<'a> {
    pub runs: [&'a [StoredRun]; 2],
    pub pairs: Vec<[&'a StoredRun; 2]>,
    /// Whether the runs are drills, whose length depends on their recovery.
    are_drills: bool,
    /// Whether the sides differ only in their seeds.
    pub is_unchanged: bool,
    /// Whether the scenarios of both sides have faults.
    pub both_have_faults: bool,
    /// The windows and client groups of each side, if its scenario is known.
    pub parts: [NameCatalog; 2],
}

impl<'a> PairedRuns<'a> {
    /// Pairs runs with equal seeds first, and the rest in order. Both sides must be sorted by seed.
    pub(super) fn new(old: &'a [StoredRun], new: &'a [StoredRun], are_drills: bool) -> PairedRuns<'a> {
        PairedRuns {
            runs: [old, new],
            pairs: shared_seeds_first(old, new).zip(shared_seeds_first(new, old)).map(Into::into).collect(),
            are_drills,
            is_unchanged: false,
            both_have_faults: false,
            parts: Default::default(),
        }
    }

    /// Creates a row with an old and a new value, but no per-pair differences to test.
    pub(super) fn untested_row(
        &self,
        subject: MeasureKind,
        measure: &str,
        unit: &str,
        [old, new]: [Option<f64>; 2],
    ) -> Measurement {
        let measure = measure.into();
        let unit = unit.into();
        Measurement {
            subject,
            row: Change { measure, unit, old, new, seeds: self.pairs.len(), ..Change::default() },
            has_same_events: self.pairs.iter().all(|[old, new]| old.digest == new.digest),
            ..Measurement::default()
        }
    }

    /// Returns each side's table cell over the paired runs, or `None` unless both have a comparable value.
    pub(super) fn table_cells(&self, queries: [&Query; 2]) -> Option<[Cell; 2]> {
        let slices = [0, 1].map(|side| {
            let mut slice = MetricSlice::new(queries[side], &self.parts[side], 1);
            for run in self.pairs.iter().map(|pair| pair[side]) {
                slice.add(0, run.seed, &run.record.0, &run.record.1);
            }
            slice
        });
        let to_cells = |medians| {
            slices.each_ref().map(|slice| {
                slice.cells(ReduceOptions { use_median: medians, skip_intervals: true, ..ReduceOptions::default() })[0]
            })
        };
        let default_cells = to_cells(false);
        Some(if default_cells[0].statistic == default_cells[1].statistic { default_cells } else { to_cells(true) })
            .filter(|both| both.iter().all(|cell| cell.magnitude().is_some()))
    }

    /// Returns the harm and recovery rows, which need no histograms.
    pub(super) fn harm_and_recovery_rows(&self) -> Vec<Measurement> {
        let mut rows: Vec<_> = CheckHarmKind::ALL.into_iter().filter_map(|kind| self.harm_row(kind)).collect();

        let replica_rows = [
            self.never_reached_row("copies still missing", |run| run.restored_ms),
            self.duration_row(MeasureKind::ReplicaRestoreTime, "all copies back after", |run| run.restored_ms),
        ];
        let cluster_rows = [
            self.never_reached_row("not recovered", |run| run.recovered_ms),
            self.duration_row(MeasureKind::RecoveryTime, "recovered after", |run| run.recovered_ms),
        ];
        for (metric, recoveries) in [(Metric::RecoveryTime, replica_rows), (Metric::RecoveredAfter, cluster_rows)] {
            let query = Query { metric, narrow: Default::default() };
            for row in recoveries.into_iter().flatten() {
                let cells = if row.subject == MeasureKind::Unrecovered { None } else { self.table_cells([&query; 2]) };
                rows.push(Measurement { family: RowFamily::from_metric(&query.metric), cells, ..row });
            }
        }
        rows
    }

    fn harm_row(&self, kind: CheckHarmKind) -> Option<Measurement> {
        // For drills, report the rarer harms as counts. Their rate would cover the whole drill, and so would seem to
        // contradict the main rates, which are measured from the fault onward.
        let is_count =
            kind.declaration().denominator == Denominator::StoredData || self.are_drills && !kind.is_headline();

        let run_events = |run: &StoredRun| harm_events(run, &[kind], is_count);
        let (unit, format_value): (_, fn(f64) -> String) =
            if is_count { ("count", compact_number) } else { ("fraction", precise_percent) };
        let events = self.paired_events(&[kind], is_count);
        let may_converge =
            kind.declaration().needs_settle && self.runs.into_iter().flatten().any(|run| run.may_still_converge);
        let measure = if may_converge { "keys that differ at the end" } else { kind.words() };
        let mut measurement = self.fill_event_counts(
            self.untested_row(MeasureKind::Harm(kind), measure, unit, [None; 2]),
            &events,
            &run_events,
        )?;
        let [(worst_old, _), (worst_new, (seed, seed_label))] = self.worst_runs(&events, &run_events);
        if worst_new > 0.0 {
            measurement.worst_run = Some((
                seed,
                format!("{seed_label} {seed}: {}, worst old run {}", format_value(worst_new), format_value(worst_old)),
            ));
        }
        measurement.has_outlier = self.has_harm_outlier(kind, is_count);
        measurement.has_other_seeds =
            self.runs[0].len() < self.runs[1].len() || self.pairs.iter().any(|[old, new]| old.seed != new.seed);
        // A shorter drill must not look better merely because it had fewer operations to harm.
        let [old, new] = self.runs.map(|runs| harm_rate(runs, kind));
        measurement.family = RowFamily::from_metric(&kind.declaration().metric);
        measurement.has_only_higher_rate = !is_count && !has_event_count_risen(events.iter().copied());
        measurement.has_no_more_events = !is_count && !is_count_significantly_higher(events.iter().copied());
        measurement.is_due_to_shorter_runs = self.are_drills && new >= old;
        Some(measurement)
    }

    /// Returns the combined event counts of the given harms for each pair.
    fn paired_events(&self, kinds: &[CheckHarmKind], is_count: bool) -> Vec<[EventCount; 2]> {
        let pair_events = |pair: &[&StoredRun; 2]| match pair.map(|run| harm_events(run, kinds, is_count)) {
            [Some(old), Some(new)] if self.are_drills => {
                events_over_common_period(kinds[0], *pair).unwrap_or_else(|| {
                    // Use the same denominator on both sides, so that the longer run does not dilute its harms.
                    [old, new]
                        .map(|events| EventCount { operations: old.operations.midpoint(new.operations), ..events })
                })
            }
            both => both.map(Option::unwrap_or_default),
        };
        self.pairs.iter().map(pair_events).collect()
    }

    /// Returns whether a new run has a harm that no old run has, or far more of it.
    fn has_harm_outlier(&self, kind: CheckHarmKind, is_count: bool) -> bool {
        // A lost write counts as masked if a later write happens to hide the loss. That is random, so treat lost and
        // masked writes as one harm.
        let losses = [CheckHarmKind::LostWrites, CheckHarmKind::MaskedWrites];
        let kinds = if losses.contains(&kind) { &losses[..] } else { &[kind] };
        let run_events = |run: &StoredRun| harm_events(run, kinds, is_count);
        let events = self.paired_events(kinds, is_count);
        let [(worst_old, _), (worst_new, _)] = self.worst_runs(&events, &run_events);

        // With equal seeds, a new harm is caused by the change. With different seeds it may be random.
        let mut same_seeds = self.pairs.iter().zip(&events).filter(|([old, new], _)| old.seed == new.seed);
        let is_new = worst_old == 0.0 && same_seeds.any(|(_, [_, new])| new.count > 0);
        // Tolerate rare failures under faults: any change in timing can make a fault hit an in-flight operation.
        let harmed_runs = self.runs[1].iter().filter(|run| is_harmed(run, kind)).count();
        let is_bad_luck = kind == CheckHarmKind::FailedOperations
            && self.both_have_faults
            && worst_new < MIN_OUTLIER_RATE
            && harmed_runs * RUNS_PER_TOLERATED_FAILURE <= self.runs[1].len();
        let is_permanent = kind.declaration().is_permanent;
        let floor = if is_permanent || is_new && !is_bad_luck {
            0.0
        } else if is_count {
            MIN_OUTLIER_COUNT
        } else {
            MIN_OUTLIER_RATE
        };

        let limit = (OUTLIER_FACTOR * worst_old).max(floor);
        if self.pairs.iter().zip(&events).any(|([_, run], [_, new])| is_harmed(run, kind) && new.fraction() > limit) {
            return true;
        }
        if worst_new <= limit {
            return false;
        }
        // For a permanent harm, even one unpaired run counts, unless the sides differ only in their seeds.
        let exceeds =
            |run: &StoredRun| is_harmed(run, kind) && run_events(run).is_some_and(|events| events.fraction() > limit);
        if is_permanent && !self.is_unchanged {
            self.runs[1].iter().any(exceeds)
        } else {
            self.is_significantly_frequent(exceeds)
        }
    }

    /// Fills a row from the event counts of each pair. Returns `None` if neither side measured them.
    fn fill_event_counts(
        &self,
        mut measurement: Measurement,
        events: &[[EventCount; 2]],
        run_events: &dyn Fn(&StoredRun) -> Option<EventCount>,
    ) -> Option<Measurement> {
        let mut is_measured = self.runs.map(|runs| runs.iter().any(|run| run_events(run).is_some()));
        // If only unpaired runs measured the harm, treat it as rare on both sides rather than as missing on one.
        if self.pairs.iter().flatten().all(|run| run_events(run).is_none()) {
            is_measured = [is_measured.contains(&true); 2];
        }
        if is_measured == [false; 2] {
            return None;
        }

        let [old_events, new_events] = [0, 1].map(|side| events.iter().map(|pair| pair[side]).collect::<Vec<_>>());
        if is_measured[0] {
            measurement.row.old = Some(EventCount::sum(&old_events).fraction());
            measurement.row.old_runs_with = Some(old_events.iter().filter(|run| run.count > 0).count());
        }
        if is_measured[1] {
            measurement.row.new = Some(EventCount::sum(&new_events).fraction());
            measurement.row.new_runs_with = Some(new_events.iter().filter(|run| run.count > 0).count());
        }

        if is_measured == [true; 2] {
            measurement.differences = events.iter().map(|[old, new]| new.fraction() - old.fraction()).collect();
            let mut harmed =
                self.runs.map(|runs| runs.iter().filter_map(run_events).filter(|events| events.count > 0).count());
            let mut runs = self.runs.map(<[_]>::len);
            // Some seeds are harmed regardless of the change, and would bias the test if only one side ran them. So if
            // the old side has this harm too, count only the paired runs.
            if harmed[0] > 0 && runs[0] != runs[1] {
                harmed = [measurement.row.old_runs_with, measurement.row.new_runs_with].map(Option::unwrap_or_default);
                runs = [self.pairs.len(); 2];
            }
            // At equal harm rates, runs with more operations are harmed more often, so skip this test if the new side
            // has over 10 % more operations.
            let [old, new] = [0, 1].map(|side| events.iter().map(|pair| pair[side].operations).sum::<u64>());
            if new <= old + old / 10 {
                measurement.harmed_runs_p_value = Some(fisher_p_value(harmed, runs));
            }
        }
        Some(measurement)
    }

    /// Returns each side's worst rate with its seed. Unlike the paired test, this includes unpaired runs.
    fn worst_runs(
        &self,
        events: &[[EventCount; 2]],
        run_events: &dyn Fn(&StoredRun) -> Option<EventCount>,
    ) -> [(f64, (u64, &'static str)); 2] {
        [0, 1].map(|side| {
            let paired = self.pairs.iter().zip(events).map(|(pair, events)| (pair[side].seed, events[side].fraction()));
            let paired = BTreeMap::from_iter(paired);
            let rates = self.runs[side].iter().map(|run| match paired.get(&run.seed) {
                Some(rate) => (*rate, (run.seed, "seed")),
                None => (run_events(run).unwrap_or_default().fraction(), (run.seed, "unpaired seed")),
            });
            max_by_value(rates).unwrap_or_default()
        })
    }

    /// Builds a row for the fraction of runs that ended before the event measured by `time`.
    fn never_reached_row(&self, measure: &str, time: fn(&StoredRun) -> Option<f64>) -> Option<Measurement> {
        let run_events = |run: &StoredRun| Some(EventCount { count: time(run)?.is_infinite().into(), operations: 1 });
        let events: Vec<_> =
            self.pairs.iter().map(|pair| pair.map(|run| run_events(run).unwrap_or_default())).collect();
        let measurement = self.fill_event_counts(
            self.untested_row(MeasureKind::Unrecovered, measure, "fraction", [None; 2]),
            &events,
            &run_events,
        )?;
        let [(old, _), (new, (seed, seed_label))] = self.worst_runs(&events, &run_events);
        Some(Measurement {
            worst_run: (new > 0.0).then(|| (seed, format!("{seed_label} {seed}"))),
            has_outlier: new > old && self.find_outlier(time, f64::MAX).is_some(),
            ..measurement
        })
    }

    /// Builds a row for the mean of a duration, over the pairs in which it ended in both runs.
    fn duration_row(
        &self,
        subject: MeasureKind,
        measure: &str,
        time: fn(&StoredRun) -> Option<f64>,
    ) -> Option<Measurement> {
        let finite_time = |run: &StoredRun| time(run).filter(|ms| ms.is_finite());
        let mut measurement = self.mean_row(subject, measure, "ms", &self.paired_values(finite_time))?;
        measurement.resolution = RECOVERY_RESOLUTION_MS;

        measurement.has_unfinished =
            [0, 1].map(|side| self.pairs.iter().any(|pair| time(pair[side]).is_some_and(f64::is_infinite)));

        let longest_old = self.runs[0].iter().filter_map(time).fold(RECOVERY_RESOLUTION_MS, f64::max);
        let outlier = self.find_outlier(finite_time, OUTLIER_FACTOR * longest_old);
        measurement
            .add_outlier(outlier, |ms| format!("{}, worst old run {}", duration_ms(ms), duration_ms(longest_old)));
        // If few runs have a fault or recover from it, few pairs have this duration. Drop the row in that case, since
        // more seeds are unlikely to give it a verdict.
        let has_enough_seeds = measurement.row.seeds >= MIN_SEEDS.min(self.pairs.len());
        if measurement.has_outlier || has_enough_seeds { Some(measurement) } else { None }
    }

    /// Builds a row for successful operations per second. Closed-loop clients send less to a slower cluster, which
    /// latencies do not show.
    pub(super) fn throughput_row(&self) -> Option<Measurement> {
        let mut measurement =
            self.mean_row(MeasureKind::Throughput, "throughput", "per_s", &self.paired_values(|run| run.throughput))?;
        for difference in &mut measurement.differences {
            *difference = -*difference;
        }
        let negated = |run: &StoredRun| Some(-run.throughput?);
        measurement.worst_run = self.max_new_value(negated).map(|(_, seed)| (seed, format!("seed {seed}")));
        let min_old = self.runs[0].iter().filter_map(|run| run.throughput).fold(f64::INFINITY, f64::min);
        measurement.family = RowFamily::from_metric(&Metric::Throughput(MetricOp::Ops));
        let outlier = self.find_outlier(negated, -min_old / OUTLIER_FACTOR);
        measurement.add_outlier(outlier, |rate| {
            format!("{}/s, worst old run {}/s", compact_number(-rate), compact_number(min_old))
        });
        Some(measurement)
    }

    pub(super) fn mean_row(
        &self,
        subject: MeasureKind,
        measure: &str,
        unit: &str,
        pairs: &[(u64, [f64; 2])],
    ) -> Option<Measurement> {
        if pairs.is_empty() {
            return None;
        }
        let sums = [0, 1].map(|side| pairs.iter().map(|(_, pair)| pair[side]).sum::<f64>());
        let means = sums.map(|sum| Some(sum / pairs.len() as f64));
        Some(self.untested_row(subject, measure, unit, means).with_differences(pairs))
    }

    /// Pools the latencies of one of [`OPS`] over all pairs. A side that did not store them is `None`.
    pub(super) fn pooled_latencies(&self, op: usize) -> [Option<LatencyPool>; 2] {
        [0, 1].map(|side| {
            self.pairs.iter().try_fold(LatencyPool::default(), |mut pool, pair| {
                let latencies = &pair[side].latencies.as_ref()?[op];
                pool.ok.add(&latencies.ok);
                Some(LatencyPool { failed: pool.failed + latencies.failed, ..pool })
            })
        })
    }

    /// Returns a row for each percentile that has enough operations.
    pub(super) fn latency_rows(&self) -> Vec<Measurement> {
        let op_rows = |op| match self.pooled_latencies(op) {
            [Some(old), Some(new)] => QUANTILES.map(|q| self.latency_row(op, q, [&old, &new])).into(),
            _ => Vec::new(),
        };
        (0..OPS.len()).flat_map(op_rows).flatten().collect()
    }

    /// Builds the row for one percentile. A single run has too few operations for its own percentile, so the test
    /// compares each run's fraction of slow operations. As in tables, failed operations count as slow if there are
    /// enough of them to shift the percentile.
    pub(super) fn latency_row(&self, op: usize, q: f64, pools: [&LatencyPool; 2]) -> Option<Measurement> {
        let failed = pools.map(|pool| pool.failed as f64 / (pool.ok.count + pool.failed).max(1) as f64);
        let failures_reach = [0, 1].map(|side| failed[side] > 1.0 - q && pools[side].failed as f64 >= MIN_TAIL_SAMPLES);
        let counts_failures = (0..2).any(|side| {
            failed[side] > TAIL_FAILURE_FRACTION * (1.0 - q) && pools[side].failed as f64 >= MIN_TAIL_SAMPLES
        });
        let ranked =
            pools.map(|pool| LatencyPool { failed: if counts_failures { pool.failed } else { 0 }, ..pool.clone() });
        let [old, new] = [0, 1].map(|side| {
            let LatencyPool { ok, failed } = &ranked[side];
            let success_ms = match quantile_ms(ok, q) {
                Some(ms) => ms,
                None if failures_reach[side] => f64::INFINITY,
                None => return None,
            };
            Some(RankedLatencies { ok, failed: *failed }.quantile(q).map_or(success_ms, |ns| ns as f64 / 1e6))
        });
        let values = [old?, new?];
        // Operations count as slow above the geometric mean of the two percentiles. If one side's percentile falls
        // among its failed operations, its successes say nothing about where it lies, so use the other side's.
        let threshold_ms = match failures_reach {
            [true, false] => values[1],
            [false, true] => values[0],
            _ => values.into_iter().filter(|ms| ms.is_finite()).reduce(|old, new| sqrt(old * new))?,
        };
        // If both percentiles fall among failures and the successes got slower, test only the successes. The failures
        // come in rare storms and vary greatly between runs, so testing them would take more seeds.
        let tests_successes = failures_reach == [true; 2] && values[1].is_finite() && values[1] > values[0];
        let slow = SlowThreshold { op, above_ms: threshold_ms, includes_failed: counts_failures && !tests_successes };

        let slow_fractions = self.paired_values(|run| slow.count_in(run).map(EventCount::fraction));
        let mut measurement = self
            .untested_row(MeasureKind::Latency, &percentile_name(op, q), "ms", values.map(Some))
            .with_differences(&slow_fractions);
        let counts = self.pairs.iter().map(|pair| pair.map(|run| slow.count_in(run).unwrap_or_default()));
        measurement.has_no_more_events = !is_count_significantly_higher(counts.clone());
        measurement.has_only_higher_rate = !has_event_count_risen(counts);
        if counts_failures {
            measurement.cells = Some([0, 1].map(|side| {
                if failures_reach[side] {
                    Cell::from_failure_rate(failed[side])
                } else {
                    Cell { failure_rate: failed[side], ..Cell::new((values[side], None), Statistic::Pooled) }
                }
            }));
        }
        self.add_slow_outlier(&mut measurement, SlowThreshold { above_ms: MUCH_SLOWER_FACTOR * values[0], ..slow }, q);

        Some(Measurement {
            family: RowFamily::from_metric(&OPS[op].latency_metric(Stat::P50)),
            percentile: Some((q, ranked[1].clone())),
            ..measurement
        })
    }

    /// Records an outlier if a new run's fraction of `slow` operations far exceeds `1 - q` and any old run's.
    fn add_slow_outlier(&self, measurement: &mut Measurement, slow: SlowThreshold, q: f64) {
        let max_old =
            self.runs[0].iter().filter_map(|run| slow.count_in(run)).map(EventCount::fraction).fold(0.0, f64::max);
        let limit = OUTLIER_FACTOR * max_old.max(1.0 - q);
        let outlier = self.find_outlier(|run| slow.fraction_if_enough(run), limit);
        measurement.add_outlier(outlier, |max_new| {
            format!(
                "{} of ops over {}, worst old run {}",
                precise_percent(max_new),
                duration_ms(slow.above_ms),
                precise_percent(max_old)
            )
        });
    }

    /// Returns the new seed and both values of each pair in which both runs have a value.
    fn paired_values(&self, value: impl Fn(&StoredRun) -> Option<f64>) -> Vec<(u64, [f64; 2])> {
        self.pairs.iter().filter_map(|[old, new]| Some((new.seed, [value(old)?, value(new)?]))).collect()
    }

    /// Returns the value and seed of the worst new run, if new runs exceed `limit`. One paired run above the limit is
    /// enough. Unpaired runs count only if significantly many exceed it, since a side with more runs tends to have a
    /// worse maximum by chance.
    fn find_outlier(&self, value: impl Fn(&StoredRun) -> Option<f64>, limit: f64) -> Option<(f64, u64)> {
        let exceeds = |run: &StoredRun| value(run).is_some_and(|value| value > limit);
        let is_paired = self.pairs.iter().any(|[_, new]| exceeds(new));
        if is_paired || self.is_significantly_frequent(exceeds) { self.max_new_value(&value) } else { None }
    }

    /// Returns whether significantly many new runs satisfy `predicate`, assuming that no old run does.
    fn is_significantly_frequent(&self, predicate: impl Fn(&StoredRun) -> bool) -> bool {
        let count = self.runs[1].iter().filter(|run| predicate(run)).count();
        count > 0 && fisher_p_value([0, count], self.runs.map(<[_]>::len)) < TAIL_95
    }

    /// Returns the maximum value among the new runs, with its seed.
    fn max_new_value(&self, value: impl Fn(&StoredRun) -> Option<f64>) -> Option<(f64, u64)> {
        max_by_value(self.runs[1].iter().filter_map(|run| Some((value(run)?, run.seed))))
    }
}

impl Measurement {
    fn with_differences(mut self, pairs: &[(u64, [f64; 2])]) -> Measurement {
        self.differences = pairs.iter().map(|(_, [old, new])| new - old).collect();
        let worst = max_by_value(pairs.iter().map(|(seed, [_, new])| (*new, *seed)));
        self.worst_run = worst.map(|(_, seed)| (seed, format!("seed {seed}")));
        self.row.seeds = pairs.len();
        self
    }

    fn add_outlier(&mut self, outlier: Option<(f64, u64)>, describe: impl Fn(f64) -> String) {
        if let Some((value, seed)) = outlier {
            self.has_outlier = true;
            self.worst_run = Some((seed, format!("seed {seed}")));
            self.outlier_details = Some(describe(value));
        }
    }
}

/// Sums the events of harms that affect the same operations. With `is_count`, the denominator is 1.
fn harm_events(run: &StoredRun, kinds: &[CheckHarmKind], is_count: bool) -> Option<EventCount> {
    let stored = kinds.iter().filter_map(|kind| run.harms.get(kind));
    let operations = stored.clone().map(|events| events.operations).max()?;
    let count = stored.map(|events| events.count).sum();
    Some(EventCount { count, operations: if is_count { 1 } else { operations } })
}

/// Returns whether a higher rate in the new runs implies more events: either they have no fewer operations, or the
/// count rose significantly.
fn has_event_count_risen(pairs: impl Iterator<Item = [EventCount; 2]> + Clone) -> bool {
    let [old, new] = [0, 1].map(|side| pairs.clone().map(|pair| pair[side].operations).sum::<u64>());
    new >= old || is_count_significantly_higher(pairs)
}

/// Returns whether the new runs have significantly more events per run.
fn is_count_significantly_higher(pairs: impl Iterator<Item = [EventCount; 2]>) -> bool {
    let differences: Vec<_> = pairs.map(|[old, new]| new.count as f64 - old.count as f64).collect();
    if differences.len() < 2 {
        return false;
    }
    let (mean, error) = mean_and_error(&differences);
    mean > student_t_critical(TAIL_95, differences.len() - 1) * error
}

pub(super) fn percentile_name(op: usize, q: f64) -> String {
    format!("{} P{}", OPS[op].as_str(), (1e3 * q).round() / 10.0)
}

/// Returns a quantile in milliseconds, or `None` if too few operations lie beyond it.
pub(super) fn quantile_ms(histogram: &SparseHistogram, q: f64) -> Option<f64> {
    if histogram.count as f64 * (1.0 - q) >= MIN_TAIL_SAMPLES { Some(histogram.quantile(q) as f64 / 1e6) } else { None }
}

/// Returns the item with the greatest value, or the first one on a tie.
fn max_by_value<T>(items: impl Iterator<Item = (f64, T)>) -> Option<(f64, T)> {
    items.reduce(|max, next| if next.0 > max.0 { next } else { max })
}

/// Defines which operations of a run count as slow.
#[derive(Clone, Copy)]
struct SlowThreshold {
    /// An index into [`OPS`].
    op: usize,
    above_ms: f64,
    includes_failed: bool,
}

impl SlowThreshold {
    fn count_in(self, run: &StoredRun) -> Option<EventCount> {
        let pool = &run.latencies.as_ref()?[self.op];
        let latencies = RankedLatencies { ok: &pool.ok, failed: if self.includes_failed { pool.failed } else { 0 } };
        if latencies.total_count() == 0 {
            return None;
        }
        let from_ns = ((1e6 * self.above_ms).round() as u64).saturating_add(1);
        Some(EventCount { count: latencies.count_at_least(from_ns, false), operations: latencies.total_count() })
    }

    fn fraction_if_enough(self, run: &StoredRun) -> Option<f64> {
        let slow = self.count_in(run)?;
        (slow.count as f64 >= MIN_TAIL_SAMPLES).then(|| slow.fraction())
    }
}

/// Returns `runs`, starting with those whose seed also occurs in `others`.
fn shared_seeds_first<'a>(runs: &'a [StoredRun], others: &[StoredRun]) -> impl Iterator<Item = &'a StoredRun> {
    let (shared, rest): (Vec<_>, Vec<_>) =
        runs.iter().partition(|run| others.binary_search_by_key(&run.seed, |other| other.seed).is_ok());
    shared.into_iter().chain(rest)
}

fn is_harmed(run: &StoredRun, kind: CheckHarmKind) -> bool {
    run.harms.get(&kind).is_some_and(|events| events.count > 0)
}

fn harm_rate(runs: &[StoredRun], kind: CheckHarmKind) -> f64 {
    let events: Vec<_> = runs.iter().filter_map(|run| run.harms.get(&kind).copied()).collect();
    EventCount::sum(&events).fraction()
}
