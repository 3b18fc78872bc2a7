//! Measures how often the interval of a pooled percentile is finite and covers the truth, in sweeps of five seeds.
//!
//! The short test is part of the slow tier. The long one generates the second part of `results/reference/intervals.md`.

use std::fmt::Write;

use dynamo_sim_core::kernel::exp;
use rayon::prelude::*;

use super::intervals::assert_page_part;
use crate::common::{Table, folder_with_scenario};

const SEEDS: usize = 5;
const PERCENTILES: [(&str, &str, f64); 2] = [("P99", "p99", 0.01), ("P99.9", "p999", 0.001)];

/// The setting of `curves/coverage.json` that has no formula.
const PAUSES: usize = 4;

/// Returns the probability that a get takes longer than `ms` in one of the settings before [`PAUSES`].
///
/// The mean service time is 1 ms. The time in an M/M/1 queue is exponential, with the service rate minus the arrival rate.
fn survival(setting: usize, ms: f64) -> f64 {
    match setting {
        // At least one of two replicas takes longer.
        0 => 2.0 * exp(-ms) - exp(-2.0 * ms),
        1 => exp(-(1.0 - 0.5) * ms),
        2 => exp(-(1.0 - 0.8) * ms),
        3 => (2.0 * exp(-(1.0 - 0.25) * ms) + exp(-(1.0 / 3.0 - 0.25) * ms)) / 3.0,
        _ => unreachable!("setting {setting} has no formula"),
    }
}

/// Returns the latency that a fraction `slower` of the gets exceeds, by bisection.
fn exact_percentile(setting: usize, slower: f64) -> f64 {
    let (mut low, mut high) = (0.0, 1_000.0);
    while high - low > 1e-9 {
        let middle = f64::midpoint(low, high);
        if survival(setting, middle) > slower {
            low = middle;
        } else {
            high = middle;
        }
    }
    low
}

/// Sweeps `count` seeds from `first`, and returns `summary.csv`.
fn sweep(first: usize, count: usize, options: &str) -> Table {
    let folder = folder_with_scenario("curves/coverage");
    folder.run_ok(&format!("sweep s.json --seeds {first}..{} -q -o out {options}", first + count - 1));
    folder.table("out/summary.csv")
}

fn run_trials(count: usize) -> Vec<Table> {
    (0..count).into_par_iter().map(|trial| sweep(1 + trial * SEEDS, SEEDS, "--jobs 1")).collect()
}

/// The intervals of one percentile in one setting, with one entry per trial.
struct Intervals {
    ends: Vec<(f64, f64)>,
    approximate_count: usize,
}

impl Intervals {
    fn new(trials: &[Table], setting: usize, stat: &str) -> Intervals {
        let mut intervals = Intervals { ends: Vec::new(), approximate_count: 0 };
        for row in trials.iter().map(|table| &table[setting]) {
            let cell = |suffix: &str| row.get(&format!("pooled.get.latency.{stat}_ms.{suffix}"));
            let [low, high] = ["low", "high"].map(|end| cell(end).unwrap().parse().unwrap());
            intervals.ends.push((low, high));
            intervals.approximate_count += usize::from(cell("approximate").is_some_and(|flag| flag == "1"));
        }
        intervals
    }

    fn percent(&self, count: usize) -> f64 {
        100.0 * count as f64 / self.ends.len() as f64
    }

    fn finite_percent(&self) -> f64 {
        self.percent(self.ends.iter().filter(|(_, high)| high.is_finite()).count())
    }

    /// An unbounded interval counts as a miss, because it would cover any value.
    fn coverage_percent(&self, truth: f64) -> f64 {
        self.percent(self.ends.iter().filter(|(low, high)| high.is_finite() && (*low..=*high).contains(&truth)).count())
    }

    fn median_width(&self) -> f64 {
        let mut widths: Vec<f64> = self.ends.iter().map(|(low, high)| high - low).collect();
        widths.sort_by(f64::total_cmp);
        widths[(widths.len() - 1) / 2].midpoint(widths[widths.len() / 2])
    }
}

#[test]
#[ignore = "slow"]
fn pooled_percentiles_have_finite_intervals_that_cover_the_truth() {
    let trials = run_trials(10);
    let mut coverages = Vec::new();
    for setting in 0..=PAUSES {
        for (name, stat, slower) in PERCENTILES {
            let intervals = Intervals::new(&trials, setting, stat);
            assert!(intervals.finite_percent() >= 95.0, "{name} of setting {setting}: {:?}", intervals.ends);
            if setting != PAUSES {
                coverages.push(intervals.coverage_percent(exact_percentile(setting, slower)));
            }
        }
    }
    // Ten trials say little about a single percentile, but all of them together are 80 intervals.
    assert!(coverages.iter().sum::<f64>() / coverages.len() as f64 >= 90.0, "{coverages:?}");
}

const PREFACE: &str = "
`summary.csv` also reports [percentiles of all runs together](../../docs/methods/sweep.md#percentiles), with a 95 % interval. If the runs are
too few to bound a percentile, the upper end is approximate. Each of 200 trials sweeps `tests/data/curves/coverage.json` with five seeds
of its own. A run has about 10,000 gets on three nodes, whose disks take an exponential time with a mean of 1 ms. Messages take no time.

| scenario | what happens | truth |
|---|---|---|
| no queue | disks have unlimited workers, and a get asks two replicas | the longer of two exponential times |
| disks at 50 % or 80 % | a get asks one replica at random | M/M/1 |
| slow replica | the same at 25 %, but one disk is three times slower, and so at 75 % | a mixture of M/M/1 queues |
| pauses | the same at 33 %, and a node pauses every 2 s for 20 ms; both times are exponential | 1,000 other seeds |

The test fails if under 95 % of the intervals are finite, or if under 90 % cover a truth from a formula. An unbounded interval counts as a miss.
The slow tests repeat the experiment with 10 trials.

| scenario | percentile | truth (ms) | finite | approximate | covered | median width (ms) |
|---|---|--:|--:|--:|--:|--:|
";

#[test]
#[ignore = "simulates 6,000 runs of 10,000 gets, which takes a minute or two; see scripts/reference.sh"]
fn pooled_percentiles_over_200_trials() {
    let trials = run_trials(200);
    let pauses = sweep(1_001, 1_000, "--where scenario=pauses");
    let mut page = String::from(PREFACE);
    let mut meets_targets = true;
    for setting in 0..=PAUSES {
        for (name, stat, slower) in PERCENTILES {
            let truth = if setting == PAUSES {
                pauses[0][&format!("pooled.get.latency.{stat}_ms")].parse().unwrap()
            } else {
                exact_percentile(setting, slower)
            };
            let intervals = Intervals::new(&trials, setting, stat);
            let finite = intervals.finite_percent();
            let covered = intervals.coverage_percent(truth);
            meets_targets &= finite >= 95.0 && (covered >= 90.0 || setting == PAUSES);
            let _ = writeln!(
                page,
                "| {} | {name} | {truth:.2} | {finite:.1} % | {:.1} % | {covered:.1} % | {:.2} |",
                trials[0][setting]["scenario"],
                intervals.percent(intervals.approximate_count),
                intervals.median_width()
            );
        }
    }
    assert!(meets_targets, "{page}");
    assert_page_part(1, &page);
}
