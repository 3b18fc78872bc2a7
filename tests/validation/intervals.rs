//! How often the intervals over seeds cover the truth, where the truth is exact: groups of runs with other seeds, each
//! with the interval that a sweep prints, beside the level that it prints.
//!
//! The short test runs with every `cargo test`. The long one writes the page `results/reference/intervals.md`;
//! `scripts/reference.sh intervals` runs it.

use std::fmt::Write;

use dynamo_sim::campaign::statistics::{MedianInterval, level, median_interval, paired};
use dynamo_sim::campaign::{Checks, simulate};
use dynamo_sim::kernel::math::{beta_p_inverse, ln, pow};
use dynamo_sim::measure::share::percent;
use dynamo_sim::measure::{Metric, Scope};
use dynamo_sim::scenario::build::run_config;
use dynamo_sim::scenario::source::Memory;
use dynamo_sim::scenario::{Loaded, load};
use rayon::prelude::*;

use crate::common::{assert_golden, search_size};

/// Operations of a run, one after the other: enough for a P99.
const OPERATIONS: u64 = 1_000;
/// Replicas, as many as seeds at most.
const REPLICAS: [u32; 2] = [8, 16];

/// A write to all N replicas, acknowledged by the W-th fastest; nothing but the way there takes time.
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

/// What two settings came to with one seed.
type Pair = [[f64; 3]; 2];

/// Mean, median and P99 of the writes of a run, in milliseconds.
fn run(loaded: &Loaded, seed: u64) -> [f64; 3] {
    let built = run_config(&loaded.settings[0].spec, seed, &loaded.files).expect("the scenario makes a run");
    let simulated = simulate(&built.config, 0, &Checks::default(), true);
    let measured = simulated.measured.expect("all numbers are kept");
    ["put.latency.mean", "put.latency.p50", "put.latency.p99"].map(|path| {
        let metric = Metric::from_path(path).expect("it is in the vocabulary");
        measured.value(&metric, &Scope::default()).number().expect("there are enough samples")
    })
}

/// Mean and third central moment's share of the variance, κ3/κ2, of a sum of exponentials with these rates: the spacings
/// of order statistics (Rényi 1953).
fn moments(rates: impl Iterator<Item = u32> + Clone) -> (f64, f64) {
    let sum = |power: f64| rates.clone().map(|rate| pow(f64::from(rate), -power)).sum::<f64>();
    (sum(1.0), 2.0 * sum(3.0) / sum(2.0))
}

/// The median of the mean of many draws: a little less than their mean if they lean to the right (Cornish and Fisher 1938).
fn median_of_mean((mean, skew): (f64, f64)) -> f64 {
    mean - skew / (6.0 * OPERATIONS as f64)
}

/// The median of the order statistic that stands for the quantile q of the draws of one run, where a draw is the W-th
/// smallest of N exponentials: David and Nagaraja, twice.
fn median_of_quantile(n: u32, w: u32, q: f64) -> f64 {
    let rank = (q * OPERATIONS as f64).ceil();
    let share = beta_p_inverse(rank, OPERATIONS as f64 - rank + 1.0, 0.5);
    let of_one = beta_p_inverse(f64::from(w), f64::from(n - w + 1), share);
    -ln(1.0 - of_one)
}

/// A number and how often its interval covered the truth.
struct Row {
    seeds: u32,
    what: &'static str,
    truth: f64,
    covered: usize,
    groups: usize,
}

impl Row {
    fn share(&self) -> f64 {
        self.covered as f64 / self.groups as f64
    }

    /// Three binomial standard errors of the printed level.
    fn allowed(&self) -> f64 {
        let level = level(self.seeds as usize);
        3.0 * (level * (1.0 - level) / self.groups as f64).sqrt()
    }
}

/// So many groups over 8 seeds with eight replicas, and over 16 with sixteen. The two settings of a pair are W = 1 and
/// half of the replicas, with the same seeds.
fn measure(groups: usize) -> Vec<Row> {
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
        let of = |at: usize| {
            move |group: &[Pair]| {
                median_interval(&group.iter().map(|run| run[1][at]).collect::<Vec<_>>()).expect("there are runs")
            }
        };
        let difference = |group: &[Pair]| {
            let [b, a] = [0, 1].map(|of| group.iter().map(|run| Some(run[of][0])).collect::<Vec<_>>());
            paired(&a, &b).expect("there are runs")
        };
        let mut row = |what, truth: f64, interval: &dyn Fn(&[Pair]) -> MedianInterval| {
            rows.push(Row { seeds: n, what, truth, covered: count(truth, interval), groups });
        };
        row("mean", median_of_mean(moments(n - w + 1..=n)), &of(0));
        row("p50", median_of_quantile(n, w, 0.5), &of(1));
        row("p99", median_of_quantile(n, w, 0.99), &of(2));
        // All spacings but the first, which W = 1 waits for.
        row("difference of means", median_of_mean(moments(n - w + 1..=n - 1)), &difference);
    }
    rows
}

fn check(rows: &[Row]) {
    let level = |row: &Row| level(row.seeds as usize);
    let is_off = |row: &&Row| (row.share() - level(row)).abs() > row.allowed();
    let say = |row: &Row| {
        let Row { seeds, what, truth, covered, groups } = row;
        format!("{what} over {seeds} seeds: {covered} of {groups} intervals cover {truth}, the level is {}", level(row))
    };
    let off: Vec<String> = rows.iter().filter(is_off).map(say).collect();
    assert!(off.is_empty(), "{}", off.join("\n"));
}

#[test]
#[ignore = "slow: a search"]
fn confidence_intervals_over_seeds_have_their_stated_coverage() {
    check(&measure(search_size(10, 30)));
}

const PAGE: &str = "results/reference/intervals.md";

const PREFACE: &str = "\
# How often intervals cover the truth

`summary.csv` and `differences.csv` print a median over the seeds, an interval by order statistics and its level. Here the
truth is exact: a write goes to N replicas by ways of exponential time with mean 1 ms, nothing else takes time, and it is
acknowledged by the W-th fastest of them, W = N/2. Each run has 1 000 writes, one after the other. A group is as many runs
with seeds of their own as there are replicas: 8 or 16. The difference is that of W = N/2 and W = 1 with the same seeds.

What an interval covers is the **median over all seeds of what one run comes to**, not the value of an endless run: the P99
of 1 000 writes is their 990th, and its median follows from two beta distributions; the mean of 1 000 writes has a median that is
below the mean by a sixth of κ3/κ2 a thousandth. Allowed are three binomial standard errors of the level for so many groups.

This page is written by `scripts/reference.sh intervals`. A share that is off by more than is allowed stops it. Each
`cargo test` does the same with 30 groups. The bands of `staleness.csv` are covered by tests of `measure::share`, with
clusters of reads that share a fate.

| seeds | replicas | number | truth (ms) | groups | level | covered | allowed |
|---|---|---|---|---|---|---|---|
";

#[test]
#[ignore = "plays 96 000 runs of a thousand writes: minutes, and only with all optimisation; see scripts/reference.sh"]
fn confidence_intervals_have_their_stated_coverage_over_two_thousand_groups() {
    let rows = measure(2_000);
    let mut page = String::from(PREFACE);
    for row in &rows {
        let (seeds, level) = (row.seeds, percent(level(row.seeds as usize)));
        let (covered, allowed) = (100.0 * row.share(), 100.0 * row.allowed());
        let _ = writeln!(
            page,
            "| {seeds} | {seeds} | {} | {:.4} | {} | {level} | {covered:.2} % | ± {allowed:.2} |",
            row.what, row.truth, row.groups
        );
    }
    check(&rows);
    assert_golden(PAGE, &page, "scripts/reference.sh intervals");
}
