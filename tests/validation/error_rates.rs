//! Measures how often a sweep's advice is wrong. Sweeps are sampled from a distribution, or from a pool of real runs
//! whose combined operations serve as ground truth.
//!
//! The short test is part of the slow tier. The long one generates `results/reference/error-rates.md`, and is run by
//! `scripts/reference.sh error-rates`.

use dynamo_sim::{Fit, HarmKind};
use dynamo_sim_campaign::Campaign;
use dynamo_sim_campaign::advice::pareto_frontier;
use dynamo_sim_campaign::advice::total_harm;
use dynamo_sim_campaign::advice::{
    Contender, Estimator, Evidence, PooledLatency, Reading, Requirement, RunMeasurements, Sampling, SequentialTest,
    dominators,
};
use dynamo_sim_campaign::aggregate::{Aggregate, Distributions};
use dynamo_sim_campaign::statistics::{EventCount, TAIL_95};
use dynamo_sim_core::check::{BoundKind, Query, QueryFilter};
use dynamo_sim_core::kernel::{Purpose, Stream, exp, normal_quantile, sqrt};
use dynamo_sim_core::measure::Metric;
use rayon::prelude::*;

use crate::common::{OverrideList, assert_golden, load_file};

/// A measured error rate and its upper limit.
struct ErrorRate {
    description: String,
    rate: f64,
    limit: f64,
}

/// Measures error rates, each over `sweeps` sampled sweeps.
struct Study {
    sweeps: u64,
    rates: Vec<ErrorRate>,
}

impl Study {
    fn measure(&mut self, what: String, most: f64, is_wrong: impl Fn(&mut Stream) -> bool + Sync) {
        let stream = |sweep: u64| Stream::new(sweep, Purpose::Chaos, self.rates.len() as u64);
        let wrong = (0..self.sweeps).into_par_iter().filter(|sweep| is_wrong(&mut stream(*sweep))).count();
        self.rates.push(ErrorRate { description: what, rate: wrong as f64 / self.sweeps as f64, limit: most });
    }

    fn assert_within_limits(&self) {
        for ErrorRate { description: what, rate, limit: most } in &self.rates {
            assert!(rate <= most, "{what}: {rate}, and at most {most} is allowed");
        }
    }

    /// Measures how often the 95 % interval of a harm misses the pool's true fraction.
    fn measure_harm_intervals(&mut self, name: &str, runs: &[RunMeasurements], kind: HarmKind, most: f64) {
        let truth = total_harm(0, kind, runs).expect("it was measured");
        assert!(truth.total > 0, "{name} has no {}", kind.words());
        for seeds in [3, 8, 30, 100] {
            let what = format!("the interval misses the {} of {name} ({}), {seeds} seeds", kind.words(), truth.text());
            self.measure(what, most, |rng| {
                let harm = total_harm(0, kind, &resample(runs, seeds, rng)).expect("it was measured");
                !(harm.low..=harm.high).contains(&truth.fraction)
            });
        }
    }

    /// Measures how often any of `settings`, none of which is really worse, is reported as dominated.
    fn measure_false_dominance(&mut self, what: &str, pool: &Pool, settings: &[u32], seeds: usize, most: f64) {
        self.measure(format!("{what}, {seeds} seeds"), most, |rng| {
            let mut indices: Vec<usize> = (0..pool.evidence.settings[0].len()).collect();
            rng.shuffle(&mut indices);
            indices[..seeds].sort_unstable();
            let select =
                |runs: &Vec<RunMeasurements>| indices[..seeds].iter().map(|index| runs[*index].clone()).collect();
            let mut evidence = Evidence::new(0);
            evidence.settings = pool.evidence.settings.iter().map(select).collect();
            let frontier = pareto_frontier(&pool.contenders, &evidence).filter(|frontier| frontier.conclusive);
            frontier.expect("they are compared").dominated.iter().any(|dominated| settings.contains(&dominated.setting))
        });
    }

    /// Measures how often a setting whose true value lies exactly on the bound is reported to meet it, within 80 seeds.
    fn measure_false_passes(
        &mut self,
        what: &str,
        bound: &Requirement,
        most: [f64; 2],
        run: impl Fn(&mut Stream) -> Reading + Sync,
    ) {
        for (settings, most) in [1, 22].into_iter().zip(most) {
            let trial =
                SequentialTest::new(std::slice::from_ref(bound), settings, Sampling::Choice.analysis_schedule(80));
            self.measure(format!("a false \"meets\" among {settings}: {what}"), most, |rng| {
                (0..settings).any(|_| meets_bound(&trial, || run(rng)))
            });
        }
    }

    /// Measures the rate of wrong verdicts for a percentile of real runs, with the bound set to the percentile of all
    /// their operations. Also measures how often the 95 % interval at the first interim analysis of `--precision`
    /// misses that value.
    fn measure_percentile_errors(
        &mut self,
        what: &str,
        runs: &[Distributions],
        metric: (&str, Option<&str>),
        most: [f64; 3],
    ) {
        let truth = pooled_percentile(&upper_bound(metric, 1.0), runs.iter()).value;
        let bound = upper_bound(metric, truth);
        let readings: Vec<Reading> = runs.iter().map(|run| bound.read_latencies(run).expect("it has gets")).collect();
        self.measure_false_passes(what, &bound, [most[0], most[1]], |rng| *pick(&readings, rng));
        self.measure(format!("the interval misses {what}, 40 seeds"), most[2], |rng| {
            let sample: Vec<&Distributions> = (0..40).map(|_| pick(runs, rng)).collect();
            let (low, high) = pooled_percentile(&bound, sample.into_iter()).interval.expect("there are several runs");
            !(low..=high).contains(&truth)
        });
    }

    /// Measures the error rates that use synthetic distributions instead of a pool.
    fn measure_synthetic(&mut self) {
        for seeds in [5, 12] {
            self.measure(format!("one of 8 equal log-normal settings is dominated, {seeds} seeds"), 0.07, |rng| {
                let latencies = (0..8).map(|_| (0..seeds).map(|_| Some(log_normal(0.3, rng))).collect()).collect();
                dominators(&[latencies], 8).iter().any(|by| !by.is_empty())
            });
        }
        // The number of slow operations out of 10,000 is log-normal with mean 100.
        let run = |rng: &mut Stream| {
            let mean = 100.0 * log_normal(0.3, rng) / exp(0.3 * 0.3 / 2.0);
            let count = (mean + sqrt(mean) * normal_quantile(rng.unit().max(1e-12))).round() as u64;
            Reading::Events(EventCount { count, operations: 10_000 })
        };
        self.measure_false_passes(
            "a P99 whose share of slow operations is log-normal",
            &upper_bound(("get.latency.p99", None), 1.0),
            [0.05; 2],
            run,
        );
    }

    fn measure_loss_verdicts(&mut self, name: &str, runs: &[RunMeasurements], most: [f64; 2]) {
        let truth = total_harm(0, HarmKind::LostWrites, runs).expect("it was measured");
        let run = |rng: &mut Stream| Reading::Events(pick(runs, rng).harms[HarmKind::LostWrites as usize]);
        self.measure_false_passes(
            &format!("the lost writes of {name}"),
            &upper_bound(("lost.fraction", None), truth.fraction),
            most,
            run,
        );
    }
}

/// The runs of a scenario in `tests/data/advice`.
struct Pool {
    contenders: Vec<Contender>,
    evidence: Evidence,
}

fn simulate_pool(name: &str, set: OverrideList<'_>, seeds: u64) -> Pool {
    let loaded = load_file(format!("tests/data/advice/{name}.json"), set);
    let campaign = Campaign::from_scenario(loaded, Some((1, seeds))).expect("it is valid");
    let jobs = campaign.jobs().into_par_iter();
    let runs: Vec<_> = jobs.map(|(setting, seed)| crate::common::simulate_record(&campaign, setting, seed)).collect();
    let mut aggregate = Aggregate::default();
    runs.into_iter().for_each(|run| assert!(aggregate.insert(run)));
    let contenders = Contender::for_all_settings(&campaign.loaded, 1).expect("it is valid");
    Pool { contenders, evidence: campaign.collect_evidence(&aggregate).expect("the runs are in memory") }
}

/// Returns the latencies of each run of a single-setting scenario in `tests/data`.
fn simulate_latencies(name: &str, set: OverrideList<'_>, seeds: u64) -> Vec<Distributions> {
    let campaign = Campaign::from_scenario(load_file(format!("tests/data/{name}.json"), set), Some((1, seeds)))
        .expect("it is valid");
    let run = |(setting, seed)| crate::common::simulate_record(&campaign, setting, seed).distributions;
    campaign.jobs().into_par_iter().map(run).map(|run| Distributions { freshness: Default::default(), ..run }).collect()
}

/// Estimates the percentile that `bound` refers to, pooled over `runs`.
fn pooled_percentile<'a>(bound: &Requirement, runs: impl Iterator<Item = &'a Distributions> + Clone) -> PooledLatency {
    let mut combined = Distributions::default();
    runs.clone().zip(0..).for_each(|(run, seed)| combined.add(run, seed));
    let mut estimator = Estimator::new(vec![bound.percentile().expect("it is one").clone()], &combined);
    runs.for_each(|run| estimator.add(run));
    estimator.finish(TAIL_95).remove(0)
}

fn pick<'a, T>(items: &'a [T], rng: &mut Stream) -> &'a T {
    &items[rng.below(items.len() as u64) as usize]
}

fn resample(runs: &[RunMeasurements], seeds: usize, rng: &mut Stream) -> Vec<RunMeasurements> {
    (0..seeds).map(|_| pick(runs, rng).clone()).collect()
}

/// Returns whether a setting meets its bound when seeds are added until the verdict is decided.
fn meets_bound(trial: &SequentialTest<'_>, mut reading: impl FnMut() -> Reading) -> bool {
    let mut runs: Vec<RunMeasurements> = Vec::new();
    let mut next_analysis = Some(5);
    while let Some(seeds) = next_analysis {
        runs.resize_with(seeds, || {
            let mut run = RunMeasurements::default();
            run.readings.push(reading());
            run
        });
        next_analysis = trial.evaluate(&runs).next_analysis;
    }
    trial.evaluate(&runs).fit == Fit::Meets
}

/// Samples a log-normal value with geometric mean 1.
fn log_normal(sigma: f64, rng: &mut Stream) -> f64 {
    exp(sigma * normal_quantile(rng.unit().max(1e-12)))
}

/// Returns an upper bound on a metric, optionally restricted to a window.
fn upper_bound((path, window): (&str, Option<&str>), limit: f64) -> Requirement {
    let narrow = QueryFilter { window: window.map(String::from), ..QueryFilter::default() };
    let query = Query { metric: Metric::from_path(path).expect("it is a metric"), narrow };
    Requirement::new(0, &query, BoundKind::Below, limit).expect("it has a good side")
}

const EQUAL_SETTINGS: [u32; 8] = [0, 1, 2, 3, 4, 5, 6, 7];
const ONE_TOKEN: OverrideList<'_> = &[("sweep.axes", "[]")];

#[test]
#[ignore = "slow"]
fn sweep_verdicts_stay_within_error_rate_limits() {
    let mut study = Study { sweeps: 150, rates: Vec::new() };
    study.measure_synthetic();
    let equal = simulate_pool("equal-settings", &[("duration", "250ms")], 60);
    for seeds in [5, 12, 20] {
        study.measure_false_dominance("one of 8 equal settings is dominated", &equal, &EQUAL_SETTINGS, seeds, 0.05);
    }
    let copysets = &simulate_pool("copysets", ONE_TOKEN, 150).evidence.settings[0];
    study.measure_harm_intervals("copysets", copysets, HarmKind::LostWrites, 0.2);
    study.assert_within_limits();
}

#[test]
#[ignore = "takes minutes: scripts/reference.sh error-rates"]
fn error_rates_page_is_up_to_date() {
    let mut study = Study { sweeps: 1_000, rates: Vec::new() };
    let (copies, stale) = (simulate_pool("one-copy-wins", &[], 300), simulate_pool("rare-stale", &[], 100));
    let copysets = &simulate_pool("copysets", ONE_TOKEN, 1_000).evidence.settings[0];
    study.measure_harm_intervals(
        "`one-copy-wins` with one copy",
        &copies.evidence.settings[0],
        HarmKind::LostWrites,
        0.07,
    );
    study.measure_harm_intervals("`rare-stale` with R=W=1", &stale.evidence.settings[0], HarmKind::StaleReads, 0.07);
    study.measure_harm_intervals("`copysets` with one token", copysets, HarmKind::LostWrites, 0.15);
    let equal = simulate_pool("equal-settings", &[], 600);
    for seeds in [5, 8, 12, 20, 30] {
        study.measure_false_dominance(
            "one of the 8 settings of `equal-settings` is dominated",
            &equal,
            &EQUAL_SETTINGS,
            seeds,
            0.05,
        );
    }
    study.measure_false_dominance("N=3 W=2 of `one-copy-wins` is dominated", &copies, &[1], 8, 0.0);
    study.measure_false_dominance("R=W=2 of `rare-stale` is dominated", &stale, &[3], 8, 0.0);
    study.measure_false_dominance(
        "W=2 of `durability` is dominated",
        &simulate_pool("durability", &[], 16),
        &[1],
        8,
        0.0,
    );
    study.measure_synthetic();
    let (p99, p999) = (("get.latency.p99", None), ("get.latency.p999", None));
    study.measure_percentile_errors(
        "the P99 of `no-queue`",
        &simulate_latencies("bounds/no-queue", &[], 800),
        p99,
        [0.025, 0.025, 0.06],
    );
    let busy = simulate_latencies("bounds/busy-queue", &[], 800);
    study.measure_percentile_errors("the P99 of `busy-queue`", &busy, p99, [0.025, 0.05, 0.12]);
    study.measure_percentile_errors("the P99.9 of `busy-queue`", &busy, p999, [0.025, 0.05, 0.4]);
    study.measure_loss_verdicts("`one-copy-wins` with one copy", &copies.evidence.settings[0], [0.05; 2]);
    study.measure_loss_verdicts("`copysets` with one token", copysets, [0.06, 0.3]);
    let mut page = String::from(
        "# How often advice is wrong\n\n\
         Written by `scripts/reference.sh error-rates`. Each rate is of 1,000 sweeps, drawn from a pool of runs of a scenario in\n\
         `tests/data` or from a distribution. The truth is the value of all operations of the pool together.\n\
         [How verdicts are reached](../../docs/methods/choose.md) has the methods.\n\n\
         A false \"meets\" is counted in the worst case: the truth of 1 or of 22 settings lies exactly on the bound. The budget is 80 seeds.\n\n\
         | error | sweeps |\n|---|---|\n",
    );
    page.extend(
        study
            .rates
            .iter()
            .map(|ErrorRate { description: what, rate, .. }| format!("| {what} | {:.1} % |\n", 100.0 * rate)),
    );
    assert_golden("results/reference/error-rates.md", &page, "scripts/reference.sh error-rates");
    study.assert_within_limits();
}
