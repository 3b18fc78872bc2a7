//! Pairs the runs of a setting, and measures how they differ. An array of two has the old side first.

use crate::campaign::aggregate::slice::Slice;
use crate::campaign::statistics::cell::{Cell, Statistic};
use crate::campaign::statistics::reduction::Rule;
use crate::check::expectation::Query;
use crate::scenario::show::parts::Parts;
use std::collections::BTreeMap;

use super::family::Family;
use super::fisher::fisher_p_value;
use super::rule::{Measurement, Subject};
use super::run::{OPS, StoredRun, over_the_same_time};
use super::{Change, QUANTILES};
use crate::campaign::harms::{Among, CheckHarmKind};
use crate::campaign::statistics::estimate::{Events, SEEDS_MIN, TAIL, mean_and_error};
use crate::campaign::statistics::latencies::{Pool, RankedLatencies};
use crate::kernel::math::sqrt;
use crate::measure::Metric;
use crate::measure::buckets::SparseHistogram;
use crate::measure::humanize::{compact_number, duration_ms, precise_percent};
use crate::measure::metrics::{MetricOp, Stat};
use crate::measure::share::student_t_critical;

/// A new run is an outlier if it is this many times worse than the worst old run.
const OUTLIER_FACTOR: f64 = 3.0;
/// For a transient harm, an outlier must also exceed this share, or the count below. Small amounts vary with the seed.
const OUTLIER_SHARE_MIN: f64 = 0.01;
const OUTLIER_COUNT_MIN: f64 = 10.0;
/// Under faults, a few new failures pass if no more than one in this many runs has any.
const RUNS_PER_UNLUCKY_RUN: usize = 20;
/// An operation counts as far slower if it takes this multiple of the old percentile.
pub(super) const FAR_SLOWER: f64 = 2.0;
/// A percentile is compared only if at least this many operations lie beyond it.
const BEYOND_MIN: f64 = 10.0;
/// Failures move a percentile once they are this share of the operations beyond it.
const FAILURES_IN_THE_TAIL: f64 = 0.1;
/// Recovery is noticed only this often, so smaller differences mean nothing.
pub(super) const RECOVERY_RESOLUTION_MS: f64 = 100.0;

/// The runs of one setting on both sides.
pub(super) struct Pairs<'a> {
    pub all: [&'a [StoredRun]; 2],
    pub pairs: Vec<[&'a StoredRun; 2]>,
    /// Whether the length of a run depends on its recovery.
    are_drills: bool,
    /// Whether the sides differ in nothing but their seeds.
    pub is_unchanged: bool,
    /// Whether the scenarios of both sides have faults.
    pub have_faults: bool,
    /// The windows and groups of each side, where its scenario is known.
    pub parts: [Parts; 2],
}

impl<'a> Pairs<'a> {
    /// Pairs equal seeds, and the rest in order. Both sides are sorted by seed.
    pub fn new(old: &'a [StoredRun], new: &'a [StoredRun], are_drills: bool) -> Pairs<'a> {
        Pairs {
            all: [old, new],
            pairs: shared_seeds_first(old, new).zip(shared_seeds_first(new, old)).map(Into::into).collect(),
            are_drills,
            is_unchanged: false,
            have_faults: false,
            parts: Default::default(),
        }
    }

    /// A row with an old and a new value, but without per-pair differences to test.
    pub fn values(&self, subject: Subject, measure: &str, unit: &str, [old, new]: [Option<f64>; 2]) -> Measurement {
        let measure = measure.into();
        let unit = unit.into();
        Measurement {
            subject,
            row: Change { measure, unit, old, new, seeds: self.pairs.len(), ..Change::default() },
            has_same_events: self.pairs.iter().all(|[old, new]| old.digest == new.digest),
            ..Measurement::default()
        }
    }

    /// The cells that the tables of the paired runs have; `None` unless both sides have a number to compare.
    pub fn cells(&self, queries: [&Query; 2]) -> Option<[Cell; 2]> {
        let slices = [0, 1].map(|side| {
            let mut slice = Slice::new(queries[side], &self.parts[side], 1);
            for run in self.pairs.iter().map(|pair| pair[side]) {
                slice.add(0, run.seed, &run.record.0, &run.record.1);
            }
            slice
        });
        let cells = |medians| {
            slices.each_ref().map(|slice| slice.cells(Rule { medians, skips_intervals: true, tail: None })[0])
        };
        let unforced = cells(false);
        Some(if unforced[0].statistic == unforced[1].statistic { unforced } else { cells(true) })
            .filter(|both| both.iter().all(|cell| cell.size().is_some()))
    }

    /// The rows that need no histograms.
    pub fn harms_and_recovery(&self) -> Vec<Measurement> {
        let mut rows: Vec<_> = CheckHarmKind::ALL.into_iter().filter_map(|kind| self.harm(kind)).collect();

        let copies = [
            self.never_reached("copies still missing", |run| run.restored_ms),
            self.time_until(Subject::CopiesBack, "all copies back after", |run| run.restored_ms),
        ];
        let cluster = [
            self.never_reached("not recovered", |run| run.recovered_ms),
            self.time_until(Subject::Recovered, "recovered after", |run| run.recovered_ms),
        ];
        for (metric, recoveries) in [(Metric::RecoveryTime, copies), (Metric::RecoveredAfter, cluster)] {
            let query = Query { metric, narrow: Default::default() };
            for row in recoveries.into_iter().flatten() {
                let cells = if row.subject == Subject::Unrepaired { None } else { self.cells([&query; 2]) };
                rows.push(Measurement { family: Family::from_metric(&query.metric), cells, ..row });
            }
        }
        rows
    }

    fn harm(&self, kind: CheckHarmKind) -> Option<Measurement> {
        // A share of a whole drill would seem to contradict the shares from its fault on.
        let is_count = kind.declaration().among == Among::StoredData || self.are_drills && !kind.is_headline();

        let events_of = |run: &StoredRun| harm_events(run, &[kind], is_count);
        let (unit, shown): (_, fn(f64) -> String) =
            if is_count { ("count", compact_number) } else { ("fraction", precise_percent) };
        let events = self.paired_events(&[kind], is_count);
        let is_early =
            kind.declaration().needs_settle && self.all.into_iter().flatten().any(|run| run.may_still_converge);
        let measure = if is_early { "keys that differ at the end" } else { kind.words() };
        let mut found = self.counts(self.values(Subject::Harm(kind), measure, unit, [None; 2]), &events, &events_of)?;
        let [(worst_old, _), (worst, (seed, noun))] = self.worst_runs(&events, &events_of);
        if worst > 0.0 {
            found.worst = Some((seed, format!("{noun} {seed}: {}, worst old {}", shown(worst), shown(worst_old))));
        }
        found.has_outlier = self.has_harmed_outlier(kind, is_count);
        found.has_other_seeds =
            self.all[0].len() < self.all[1].len() || self.pairs.iter().any(|[old, new]| old.seed != new.seed);
        // A shorter drill must not look better merely because it had fewer operations to harm.
        let [old, new] = self.all.map(|runs| harmed_share(runs, kind));
        found.family = Family::from_metric(&kind.declaration().metric);
        found.has_only_higher_share = !is_count && !has_event_count_risen(events.iter().copied());
        found.has_no_more_events = !is_count && !is_count_clearly_higher(events.iter().copied());
        found.is_only_shorter = self.are_drills && new >= old;
        Some(found)
    }

    /// The events of some harms together, in each pair.
    fn paired_events(&self, kinds: &[CheckHarmKind], is_count: bool) -> Vec<[Events; 2]> {
        let of_pair = |pair: &[&StoredRun; 2]| match pair.map(|run| harm_events(run, kinds, is_count)) {
            [Some(old), Some(new)] if self.are_drills => over_the_same_time(kinds[0], *pair).unwrap_or_else(|| {
                // Use the same denominator on both sides, so that the longer run does not dilute its harms.
                [old, new].map(|events| Events { operations: old.operations.midpoint(new.operations), ..events })
            }),
            both => both.map(Option::unwrap_or_default),
        };
        self.pairs.iter().map(of_pair).collect()
    }

    /// Whether a new run has a harm that no old run has, or far more of it.
    fn has_harmed_outlier(&self, kind: CheckHarmKind, is_count: bool) -> bool {
        // Chance decides whether a later write masks a lost one, so the two are one harm here.
        let losses = [CheckHarmKind::LostWrites, CheckHarmKind::MaskedWrites];
        let kinds = if losses.contains(&kind) { &losses[..] } else { &[kind] };
        let events_of = |run: &StoredRun| harm_events(run, kinds, is_count);
        let events = self.paired_events(kinds, is_count);
        let [(worst_old, _), (worst_new, _)] = self.worst_runs(&events, &events_of);

        // With the same seed on both sides, a harm that is new comes from the change. With others it may be chance.
        let mut same_seeds = self.pairs.iter().zip(&events).filter(|([old, new], _)| old.seed == new.seed);
        let is_new = worst_old == 0.0 && same_seeds.any(|(_, [_, new])| new.count > 0);
        // Any change of the timing decides anew whether a fault catches an operation in flight.
        let harmed_runs = self.all[1].iter().filter(|run| is_harmed(run, kind)).count();
        let is_bad_luck = kind == CheckHarmKind::FailedOperations
            && self.have_faults
            && worst_new < OUTLIER_SHARE_MIN
            && harmed_runs * RUNS_PER_UNLUCKY_RUN <= self.all[1].len();
        let is_permanent = kind.declaration().is_permanent;
        let floor = if is_permanent || is_new && !is_bad_luck {
            0.0
        } else if is_count {
            OUTLIER_COUNT_MIN
        } else {
            OUTLIER_SHARE_MIN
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
            |run: &StoredRun| is_harmed(run, kind) && events_of(run).is_some_and(|events| events.fraction() > limit);
        if is_permanent && !self.is_unchanged { self.all[1].iter().any(exceeds) } else { self.exceed_chance(exceeds) }
    }

    /// Fills a row with the events of each pair; `None` if neither side has measured them.
    fn counts(
        &self,
        mut found: Measurement,
        events: &[[Events; 2]],
        events_of: &dyn Fn(&StoredRun) -> Option<Events>,
    ) -> Option<Measurement> {
        let mut is_measured = self.all.map(|runs| runs.iter().any(|run| events_of(run).is_some()));
        // If only unpaired runs measured the harm, treat it as rare on both sides rather than as missing on one.
        if self.pairs.iter().flatten().all(|run| events_of(run).is_none()) {
            is_measured = [is_measured.contains(&true); 2];
        }
        if is_measured == [false; 2] {
            return None;
        }

        let [old_events, new_events] = [0, 1].map(|side| events.iter().map(|pair| pair[side]).collect::<Vec<_>>());
        if is_measured[0] {
            found.row.old = Some(Events::sum(&old_events).fraction());
            found.row.old_runs_with = Some(old_events.iter().filter(|run| run.count > 0).count());
        }
        if is_measured[1] {
            found.row.new = Some(Events::sum(&new_events).fraction());
            found.row.new_runs_with = Some(new_events.iter().filter(|run| run.count > 0).count());
        }

        if is_measured == [true; 2] {
            found.differences = events.iter().map(|[old, new]| new.fraction() - old.fraction()).collect();
            let mut harmed =
                self.all.map(|runs| runs.iter().filter_map(events_of).filter(|events| events.count > 0).count());
            let mut runs = self.all.map(<[_]>::len);
            // Some seeds are harmed whatever the change, so those without a partner count only for a harm that is new.
            if harmed[0] > 0 && runs[0] != runs[1] {
                harmed = [found.row.old_runs_with, found.row.new_runs_with].map(Option::unwrap_or_default);
                runs = [self.pairs.len(); 2];
            }
            // At equal harm rates, runs with more operations are harmed more often, so skip this test if the new side
            // has over 10 % more operations.
            let [old, new] = [0, 1].map(|side| events.iter().map(|pair| pair[side].operations).sum::<u64>());
            if new <= old + old / 10 {
                found.harmed_runs_p_value = Some(fisher_p_value(harmed, runs));
            }
        }
        Some(found)
    }

    /// The worst fraction on each side, with its seed. Unpaired runs count here, although the paired test ignores them.
    fn worst_runs(
        &self,
        events: &[[Events; 2]],
        events_of: &dyn Fn(&StoredRun) -> Option<Events>,
    ) -> [(f64, (u64, &'static str)); 2] {
        [0, 1].map(|side| {
            let paired = self.pairs.iter().zip(events).map(|(pair, events)| (pair[side].seed, events[side].fraction()));
            let paired = BTreeMap::from_iter(paired);
            let each = self.all[side].iter().map(|run| match paired.get(&run.seed) {
                Some(share) => (*share, (run.seed, "seed")),
                None => (events_of(run).unwrap_or_default().fraction(), (run.seed, "unpaired seed")),
            });
            greatest(each).unwrap_or_default()
        })
    }

    /// A row for the share of runs that ended before the event whose time `time` gives.
    fn never_reached(&self, measure: &str, time: fn(&StoredRun) -> Option<f64>) -> Option<Measurement> {
        let events_of = |run: &StoredRun| Some(Events { count: time(run)?.is_infinite().into(), operations: 1 });
        let events: Vec<_> = self.pairs.iter().map(|pair| pair.map(|run| events_of(run).unwrap_or_default())).collect();
        let found =
            self.counts(self.values(Subject::Unrepaired, measure, "fraction", [None; 2]), &events, &events_of)?;
        let [(old, _), (new, (seed, noun))] = self.worst_runs(&events, &events_of);
        Some(Measurement {
            worst: (new > 0.0).then(|| (seed, format!("{noun} {seed}"))),
            has_outlier: new > old && self.outlier(time, f64::MAX).is_some(),
            ..found
        })
    }

    /// The mean of a time, over the pairs in which both runs reached it.
    fn time_until(&self, subject: Subject, measure: &str, time: fn(&StoredRun) -> Option<f64>) -> Option<Measurement> {
        let reached = |run: &StoredRun| time(run).filter(|ms| ms.is_finite());
        let mut found = self.means(subject, measure, "ms", &self.each(reached))?;
        found.resolution = RECOVERY_RESOLUTION_MS;

        found.has_unfinished =
            [0, 1].map(|side| self.pairs.iter().any(|pair| time(pair[side]).is_some_and(f64::is_infinite)));

        let longest_old = self.all[0].iter().filter_map(time).fold(RECOVERY_RESOLUTION_MS, f64::max);
        let outlier = self.outlier(reached, OUTLIER_FACTOR * longest_old);
        found.add_outlier(outlier, |ms| format!("{}, worst old {}", duration_ms(ms), duration_ms(longest_old)));
        // Where few runs have a fault or recover, more seeds would hardly give this row a verdict.
        let has_enough_seeds = found.row.seeds >= SEEDS_MIN.min(self.pairs.len());
        if found.has_outlier || has_enough_seeds { Some(found) } else { None }
    }

    /// A row for successful operations per second. Closed-loop clients send less to a slower cluster, which latencies
    /// do not show.
    pub fn throughput(&self) -> Option<Measurement> {
        let mut found = self.means(Subject::Throughput, "throughput", "per_s", &self.each(|run| run.throughput))?;
        for difference in &mut found.differences {
            *difference = -*difference;
        }
        let negated = |run: &StoredRun| Some(-run.throughput?);
        found.worst = self.greatest_new(negated).map(|(_, seed)| (seed, format!("seed {seed}")));
        let least_old = self.all[0].iter().filter_map(|run| run.throughput).fold(f64::INFINITY, f64::min);
        found.family = Family::from_metric(&Metric::Throughput(MetricOp::Ops));
        let outlier = self.outlier(negated, -least_old / OUTLIER_FACTOR);
        found.add_outlier(outlier, |rate| {
            format!("{}/s, worst old {}/s", compact_number(-rate), compact_number(least_old))
        });
        Some(found)
    }

    fn means(&self, subject: Subject, measure: &str, unit: &str, pairs: &[(u64, [f64; 2])]) -> Option<Measurement> {
        if pairs.is_empty() {
            return None;
        }
        let sums = [0, 1].map(|side| pairs.iter().map(|(_, pair)| pair[side]).sum::<f64>());
        let means = sums.map(|sum| Some(sum / pairs.len() as f64));
        Some(self.values(subject, measure, unit, means).with(pairs))
    }

    /// The latencies of an operation of [`OPS`] in all pairs; `None` for a side that has not stored them.
    pub fn pooled(&self, op: usize) -> [Option<Pool>; 2] {
        [0, 1].map(|side| {
            self.pairs.iter().try_fold(Pool::default(), |mut all, pair| {
                let latencies = &pair[side].latencies.as_ref()?[op];
                all.ok.add(&latencies.ok);
                Some(Pool { failed: all.failed + latencies.failed, ..all })
            })
        })
    }

    /// The rows of all percentiles that have enough operations.
    pub fn latencies(&self) -> Vec<Measurement> {
        let of_op = |op| match self.pooled(op) {
            [Some(old), Some(new)] => QUANTILES.map(|q| self.latency(op, q, [&old, &new])).into(),
            _ => Vec::new(),
        };
        (0..OPS.len()).flat_map(of_op).flatten().collect()
    }

    /// The row for one percentile. A single run has too few operations for its own percentile, so the test compares
    /// each run's share of slow operations. Where failures move the percentile, they count among those, as in tables.
    pub fn latency(&self, op: usize, q: f64, pools: [&Pool; 2]) -> Option<Measurement> {
        let failed = pools.map(|pool| pool.failed as f64 / (pool.ok.count + pool.failed).max(1) as f64);
        let is_reached = [0, 1].map(|side| failed[side] > 1.0 - q && pools[side].failed as f64 >= BEYOND_MIN);
        let counts_failures = (0..2)
            .any(|side| failed[side] > FAILURES_IN_THE_TAIL * (1.0 - q) && pools[side].failed as f64 >= BEYOND_MIN);
        let ranked = pools.map(|pool| Pool { failed: if counts_failures { pool.failed } else { 0 }, ..pool.clone() });
        let [old, new] = [0, 1].map(|side| {
            let Pool { ok, failed } = &ranked[side];
            let of_successes = match quantile_ms(ok, q) {
                Some(ms) => ms,
                None if is_reached[side] => f64::INFINITY,
                None => return None,
            };
            Some(RankedLatencies { ok, failed: *failed }.quantile(q).map_or(of_successes, |ns| ns as f64 / 1e6))
        });
        let values = [old?, new?];
        // The successes of a side whose percentile failures reach say nothing of where that lies.
        let middle = match is_reached {
            [true, false] => values[1],
            [false, true] => values[0],
            _ => values.into_iter().filter(|ms| ms.is_finite()).reduce(|old, new| sqrt(old * new))?,
        };
        // Rare storms of failures scatter widely, and slower successes show them with fewer seeds.
        let tests_successes = is_reached == [true; 2] && values[1].is_finite() && values[1] > values[0];
        let slow = SlowOperations { op, above_ms: middle, includes_failed: counts_failures && !tests_successes };

        let shares = self.each(|run| slow.count_in(run).map(Events::fraction));
        let mut found = self.values(Subject::Latency, &percentile_name(op, q), "ms", values.map(Some)).with(&shares);
        let counts = self.pairs.iter().map(|pair| pair.map(|run| slow.count_in(run).unwrap_or_default()));
        found.has_no_more_events = !is_count_clearly_higher(counts.clone());
        found.has_only_higher_share = !has_event_count_risen(counts);
        if counts_failures {
            found.cells = Some([0, 1].map(|side| {
                if is_reached[side] {
                    Cell::failing(failed[side])
                } else {
                    Cell { failed: failed[side], ..Cell::new((values[side], None), Statistic::Pooled) }
                }
            }));
        }
        self.add_slow_outlier(&mut found, SlowOperations { above_ms: FAR_SLOWER * values[0], ..slow }, q);

        Some(Measurement {
            family: Family::from_metric(&OPS[op].latency_metric(Stat::P50)),
            percentile: Some((q, ranked[1].clone())),
            ..found
        })
    }

    /// Notes a new run that has far more of the `slow` operations than any old run, and than lie above the quantile `q`.
    fn add_slow_outlier(&self, found: &mut Measurement, slow: SlowOperations, q: f64) {
        let most_old =
            self.all[0].iter().filter_map(|run| slow.count_in(run)).map(Events::fraction).fold(0.0, f64::max);
        let limit = OUTLIER_FACTOR * most_old.max(1.0 - q);
        let outlier = self.outlier(|run| slow.share_if_many(run), limit);
        found.add_outlier(outlier, |most| {
            format!(
                "{} over {}, worst old {}",
                precise_percent(most),
                duration_ms(slow.above_ms),
                precise_percent(most_old)
            )
        });
    }

    /// The pairs in which both runs have a value, with the new seed.
    fn each(&self, value: impl Fn(&StoredRun) -> Option<f64>) -> Vec<(u64, [f64; 2])> {
        self.pairs.iter().filter_map(|[old, new]| Some((new.seed, [value(old)?, value(new)?]))).collect()
    }

    /// The value and seed of the worst new run, if new runs exceed `limit`. More runs tend to have a worse maximum, so
    /// unpaired runs count only if more of them exceed the limit than chance explains.
    fn outlier(&self, value: impl Fn(&StoredRun) -> Option<f64>, limit: f64) -> Option<(f64, u64)> {
        let exceeds = |run: &StoredRun| value(run).is_some_and(|value| value > limit);
        let is_in_a_pair = self.pairs.iter().any(|[_, new]| exceeds(new));
        if is_in_a_pair || self.exceed_chance(exceeds) { self.greatest_new(&value) } else { None }
    }

    /// Whether more new runs satisfy `has_it` than chance explains, given that no old run does.
    fn exceed_chance(&self, has_it: impl Fn(&StoredRun) -> bool) -> bool {
        let count = self.all[1].iter().filter(|run| has_it(run)).count();
        count > 0 && fisher_p_value([0, count], self.all.map(<[_]>::len)) < TAIL
    }

    /// The greatest value of any new run, with its seed.
    fn greatest_new(&self, value: impl Fn(&StoredRun) -> Option<f64>) -> Option<(f64, u64)> {
        greatest(self.all[1].iter().filter_map(|run| Some((value(run)?, run.seed))))
    }
}

impl Measurement {
    fn with(mut self, pairs: &[(u64, [f64; 2])]) -> Measurement {
        self.differences = pairs.iter().map(|(_, [old, new])| new - old).collect();
        let worst = greatest(pairs.iter().map(|(seed, [_, new])| (*new, *seed)));
        self.worst = worst.map(|(_, seed)| (seed, format!("seed {seed}")));
        self.row.seeds = pairs.len();
        self
    }

    fn add_outlier(&mut self, run: Option<(f64, u64)>, shown: impl Fn(f64) -> String) {
        if let Some((value, seed)) = run {
            self.has_outlier = true;
            self.worst = Some((seed, format!("seed {seed}")));
            self.outlier_numbers = Some(shown(value));
        }
    }
}

/// The events of some harms that befall the same operations. With `is_count`, their fraction is their number.
fn harm_events(run: &StoredRun, kinds: &[CheckHarmKind], is_count: bool) -> Option<Events> {
    let stored = kinds.iter().filter_map(|kind| run.harms.get(kind));
    let operations = stored.clone().map(|events| events.operations).max()?;
    let count = stored.map(|events| events.count).sum();
    Some(Events { count, operations: if is_count { 1 } else { operations } })
}

/// Whether a greater share of events in the new runs means more events: the runs have no fewer operations, or the
/// count has clearly risen.
fn has_event_count_risen(pairs: impl Iterator<Item = [Events; 2]> + Clone) -> bool {
    let [old, new] = [0, 1].map(|side| pairs.clone().map(|pair| pair[side].operations).sum::<u64>());
    new >= old || is_count_clearly_higher(pairs)
}

/// Whether the new runs have significantly more events per run.
fn is_count_clearly_higher(pairs: impl Iterator<Item = [Events; 2]>) -> bool {
    let differences: Vec<_> = pairs.map(|[old, new]| new.count as f64 - old.count as f64).collect();
    if differences.len() < 2 {
        return false;
    }
    let (mean, error) = mean_and_error(&differences);
    mean > student_t_critical(TAIL, differences.len() - 1) * error
}

pub(super) fn percentile_name(op: usize, q: f64) -> String {
    format!("{} P{}", OPS[op].as_str(), (1e3 * q).round() / 10.0)
}

/// A quantile in milliseconds; `None` if too few operations lie beyond it.
pub(super) fn quantile_ms(all: &SparseHistogram, q: f64) -> Option<f64> {
    if all.count as f64 * (1.0 - q) >= BEYOND_MIN { Some(all.quantile(q) as f64 / 1e6) } else { None }
}

/// The item with the greatest value, or the first such item if there is a tie.
fn greatest<T>(all: impl Iterator<Item = (f64, T)>) -> Option<(f64, T)> {
    all.reduce(|most, next| if next.0 > most.0 { next } else { most })
}

/// Which operations of a run count as slow.
#[derive(Clone, Copy)]
struct SlowOperations {
    /// An index in [`OPS`].
    op: usize,
    above_ms: f64,
    includes_failed: bool,
}

impl SlowOperations {
    fn count_in(self, run: &StoredRun) -> Option<Events> {
        let pool = &run.latencies.as_ref()?[self.op];
        let times = RankedLatencies { ok: &pool.ok, failed: if self.includes_failed { pool.failed } else { 0 } };
        if times.total_count() == 0 {
            return None;
        }
        let from_ns = ((1e6 * self.above_ms).round() as u64).saturating_add(1);
        Some(Events { count: times.count_at_least(from_ns, false), operations: times.total_count() })
    }

    fn share_if_many(self, run: &StoredRun) -> Option<f64> {
        let slow = self.count_in(run)?;
        (slow.count as f64 >= BEYOND_MIN).then(|| slow.fraction())
    }
}

/// The runs of one side, beginning with those whose seed the other side has too.
fn shared_seeds_first<'a>(runs: &'a [StoredRun], others: &[StoredRun]) -> impl Iterator<Item = &'a StoredRun> {
    let (shared, rest): (Vec<_>, Vec<_>) =
        runs.iter().partition(|run| others.binary_search_by_key(&run.seed, |other| other.seed).is_ok());
    shared.into_iter().chain(rest)
}

fn is_harmed(run: &StoredRun, kind: CheckHarmKind) -> bool {
    run.harms.get(&kind).is_some_and(|events| events.count > 0)
}

fn harmed_share(runs: &[StoredRun], kind: CheckHarmKind) -> f64 {
    let events: Vec<_> = runs.iter().filter_map(|run| run.harms.get(&kind).copied()).collect();
    Events::sum(&events).fraction()
}
