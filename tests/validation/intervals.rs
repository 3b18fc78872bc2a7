//! Measures the coverage of confidence intervals over seeds, in a scenario whose true values are known exactly. Each
//! group of runs has its own seeds, and yields the interval that a sweep would print. The fraction of intervals that
//! cover the true value is compared with the printed confidence level.
//!
//! The short test is part of the slow tier. The long one generates `results/reference/intervals.md`, and is run by
//! `scripts/reference.sh intervals`.

use std::fmt::Write;

use dynamo_sim_campaign::simulate;
use dynamo_sim_campaign::statistics::{MedianInterval, level, median_interval, paired};
use dynamo_sim_core::kernel::{beta_p_inverse, ln, pow};
use dynamo_sim_core::measure::share::percent;
use dynamo_sim_core::measure::{Metric, Scope};
use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::source::Memory;
use dynamo_sim_scenario::{Loaded, load};
use rayon::prelude::*;

use crate::common::{assert_golden, read, search_size};

/// Number of sequential operations per run, enough for a P99.
const OPERATIONS: u64 = 1_000;
/// Replica counts. Each is also the number of seeds in a group.
const REPLICAS: [u32; 2] = [8, 16];

/// Returns a scenario whose writes go to all N replicas and wait for the W-th fastest. Only write requests take time.
fn scenario(n: u32, w: u32) -> Loaded {
    let text = format!(
        r#"{{
  "version": 1, "duration": "1000s",
  "cluster": {{
    "nodes": [ {{ "name": "r", "count": {n} }}, {{ "name": "proxy", "capacity": 0 }} ],
    "replication": {{ "n": {n}, "r": 1, "w": {w}, "quorum": "strict" }}, "versioning": "last_write_wins",
    "coordination": {{ "write_coordinator": "contacted", "timeout": "never", "peer_timeout": "never" }},
    "hints": "off", "read_repair": "off", "anti_entropy": "off", "membership": {{ "gossip_every": "never" }}
  }},
  "network": {{ "within_region": {{ "by_leg": {{ "write_request": {{ "exponential": {{ "mean": "1ms" }} }}, "other": "0s" }} }}, "client": "0s" }},
  "clients": [ {{ "name": "users", "operations": {OPERATIONS}, "arrival": {{ "closed": {{}} }}, "mix": {{ "put": 1 }}, "timeout": "never",
    "keys": {{ "uniform": {{ "count": 1 }} }}, "routing": {{ "load_balancer": {{ "among": "proxy" }} }} }} ],
  "measure": {{ "judge": false }}
}}"#
    );
    load(&Memory::new("intervals.json", &text), &[]).unwrap_or_else(|errors| panic!("{errors}"))
}

/// The statistics of two settings for one seed.
type Pair = [[f64; 3]; 2];

/// Returns the mean, median and P99 write latency of a run, in milliseconds.
fn run(loaded: &Loaded, seed: u64) -> [f64; 3] {
    let built = run_config(&loaded.settings[0].spec, seed, &loaded.files).expect("the scenario makes a run");
    let simulated = simulate(&built.config, 0, &Default::default(), true);
    let measured = simulated.measured.expect("all numbers are kept");
    ["put.latency.mean", "put.latency.p50", "put.latency.p99"].map(|path| {
        let metric = Metric::from_path(path).expect("it is in the vocabulary");
        measured.value(&metric, &Scope::default()).number().expect("there are enough samples")
    })
}

/// Returns the mean and κ3/κ2 (third central moment over variance) of a sum of exponentials with these rates. The W-th
/// smallest of N exponential delays is such a sum, with rates N, N − 1, …, N − W + 1 (Rényi 1953).
fn moments(rates: impl Iterator<Item = u32> + Clone) -> (f64, f64) {
    let sum = |power: f64| rates.clone().map(|rate| pow(f64::from(rate), -power)).sum::<f64>();
    (sum(1.0), 2.0 * sum(3.0) / sum(2.0))
}

/// Returns the median of the sample mean, which is slightly below the mean for a right-skewed distribution (Cornish and
/// Fisher 1938).
fn median_of_mean((mean, skew): (f64, f64)) -> f64 {
    mean - skew / (6.0 * OPERATIONS as f64)
}

/// Returns the median of a run's sample quantile `q`, where each sample is the W-th smallest of N exponentials. Applies
/// the distribution of order statistics (David and Nagaraja) twice.
fn median_of_quantile(n: u32, w: u32, q: f64) -> f64 {
    let rank = (q * OPERATIONS as f64).ceil();
    let share = beta_p_inverse(rank, OPERATIONS as f64 - rank + 1.0, 0.5);
    let single_delay_cdf = beta_p_inverse(f64::from(w), f64::from(n - w + 1), share);
    -ln(1.0 - single_delay_cdf)
}

/// A statistic, and how often its interval covered the true value.
struct Row {
    seeds: u32,
    statistic: &'static str,
    truth: f64,
    covered: usize,
    groups: usize,
}

impl Row {
    fn coverage(&self) -> f64 {
        self.covered as f64 / self.groups as f64
    }

    /// Returns three binomial standard errors of the printed confidence level.
    fn tolerance(&self) -> f64 {
        let level = level(self.seeds as usize);
        3.0 * (level * (1.0 - level) / self.groups as f64).sqrt()
    }
}

/// Measures coverage over `groups` groups of 8 seeds with 8 replicas, and of 16 seeds with 16 replicas. Each pair runs
/// W = 1 and W = N/2 with the same seed.
fn measure_coverage(groups: usize) -> Vec<Row> {
    let mut rows = Vec::new();
    for n in REPLICAS {
        let (low, high) = (scenario(n, 1), scenario(n, n / 2));
        let runs: Vec<Pair> = (1..=groups as u64 * u64::from(n))
            .into_par_iter()
            .map(|seed| [run(&low, seed), run(&high, seed)])
            .collect();
        let w = n / 2;
        let count = |truth: f64, interval: &dyn Fn(&[Pair]) -> MedianInterval| {
            let covers = |group: &&[Pair]| {
                let found = interval(group);
                assert_eq!(found.level, level(n as usize), "each seed has a value");
                (found.low..=found.high).contains(&truth)
            };
            runs.chunks(n as usize).filter(covers).count()
        };
        let interval_for = |statistic: usize| {
            move |group: &[Pair]| {
                median_interval(&group.iter().map(|run| run[1][statistic]).collect::<Vec<_>>()).expect("there are runs")
            }
        };
        let difference = |group: &[Pair]| {
            let [b, a] = [0, 1].map(|setting| group.iter().map(|run| Some(run[setting][0])).collect::<Vec<_>>());
            paired(&a, &b).expect("there are runs")
        };
        let mut row = |what, truth: f64, interval: &dyn Fn(&[Pair]) -> MedianInterval| {
            rows.push(Row { seeds: n, statistic: what, truth, covered: count(truth, interval), groups });
        };
        row("mean", median_of_mean(moments(n - w + 1..=n)), &interval_for(0));
        row("p50", median_of_quantile(n, w, 0.5), &interval_for(1));
        row("p99", median_of_quantile(n, w, 0.99), &interval_for(2));
        // The difference is the time from the first acknowledgement to the W-th, so the term with rate N drops out.
        row("difference of means", median_of_mean(moments(n - w + 1..=n - 1)), &difference);
    }
    rows
}

fn assert_coverage(rows: &[Row]) {
    let level = |row: &Row| level(row.seeds as usize);
    let is_off = |row: &&Row| (row.coverage() - level(row)).abs() > row.tolerance();
    let describe = |row: &Row| {
        let Row { seeds, statistic: what, truth, covered, groups } = row;
        format!("{what} over {seeds} seeds: {covered} of {groups} intervals cover {truth}, the level is {}", level(row))
    };
    let failures: Vec<String> = rows.iter().filter(is_off).map(describe).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
#[ignore = "slow: a search"]
fn confidence_intervals_have_stated_coverage() {
    assert_coverage(&measure_coverage(search_size(10, 30)));
}

const PAGE: &str = "results/reference/intervals.md";

/// The heading of the page's second part, which [`super::percentile_intervals`] writes.
pub const POOLED_HEADING: &str = "\n## Pooled percentiles\n";

/// Compares one of the two parts of the page with `text`, or rewrites it.
pub fn assert_page_part(index: usize, text: &str) {
    let page = read(PAGE);
    let mut parts = <[&str; 2]>::from(page.split_once(POOLED_HEADING).unwrap_or((&page, "")));
    parts[index] = text;
    assert_golden(PAGE, &parts.join(POOLED_HEADING), "scripts/reference.sh intervals");
}

const PREFACE: &str = "\
# How often intervals cover the truth

## Medians over seeds

`summary.csv` and `differences.csv` report a median over the seeds, with a confidence interval from order statistics and its level.
This experiment checks that level against exact values. Each write goes to N replicas, with exponential delays of mean 1 ms, and is
acknowledged by the W-th fastest, where W = N/2. Nothing else takes time. Each run has 1,000 sequential writes. A group has N runs
(8 or 16) with distinct seeds. The difference is between W = N/2 and W = 1 with the same seeds.

An interval covers the **median of one run's result over all seeds**, not the result of an infinitely long run. The P99 of 1,000
writes is the 990th latency, whose median follows from two beta distributions. The median of their mean is κ3/(6,000 κ2) below the
true mean. The coverage may differ from the level by three binomial standard errors.

`scripts/reference.sh intervals` writes this page, and fails if a coverage is out of range. The slow tests repeat the experiment with
10 groups. The bands of `staleness.csv` are checked by the tests of `measure::share`, which use clusters of correlated reads.

| seeds | replicas | number | truth (ms) | groups | level | covered | allowed |
|---|---|---|---|---|---|---|---|
";

#[test]
#[ignore = "plays 96 000 runs of a thousand writes: minutes, and only with all optimisation; see scripts/reference.sh"]
fn confidence_intervals_have_stated_coverage_over_2000_groups() {
    let rows = measure_coverage(2_000);
    let mut page = String::from(PREFACE);
    for row in &rows {
        let (seeds, level) = (row.seeds, percent(level(row.seeds as usize)));
        let (covered, allowed) = (100.0 * row.coverage(), 100.0 * row.tolerance());
        let _ = writeln!(
            page,
            "| {seeds} | {seeds} | {} | {:.4} | {} | {level} | {covered:.2} % | ± {allowed:.2} |",
            row.statistic, row.truth, row.groups
        );
    }
    assert_coverage(&rows);
    assert_page_part(0, &page);
}
