//! Tests that runs with different seeds are statistically independent, as every confidence interval over seeds assumes.
//! The `kernel::rng` tests cover individual samples.

use dynamo_sim_core::cluster;
use dynamo_sim_core::cluster::{Interest, Observation, Observer};
use dynamo_sim_core::kernel::SimTime;
use dynamo_sim_core::workload::OpKind;

use crate::common::{build_run_config, load_text};

const SEEDS: u64 = 32;
const OPERATIONS: usize = 4096;

/// Four nodes, N = 4 and one operation at a time. If a seed merely shuffled the same random delays among the messages,
/// all seeds would give almost the same set of latencies here, which the test detects.
const SCENARIO: &str = r#"{
  "version": 1, "about": "Four replicas, four copies, one session: delays are all that seeds differ in.", "duration": "1000s",
  "cluster": { "nodes": ["A", "B", "C", "D", { "name": "proxy", "capacity": 0 }],
    "replication": { "n": 4, "r": 2, "w": 2, "quorum": "strict" }, "versioning": "last_write_wins",
    "coordination": { "write_coordinator": "contacted", "timeout": "never", "peer_timeout": "never" },
    "hints": "off", "read_repair": "off", "anti_entropy": "off", "membership": { "gossip_every": "never" } },
  "network": { "within_region": { "exponential": { "mean": "1ms" } }, "client": "0s" },
  "clients": [ { "name": "u", "operations": 4096, "arrival": { "closed": {} }, "mix": { "put": 1 }, "timeout": "never",
    "routing": { "load_balancer": { "among": "proxy" } } } ]
}"#;

#[derive(Default)]
struct Latencies(Vec<u64>);

impl Observer for Latencies {
    fn interest(&self) -> Interest {
        Interest { operations: true, ..Interest::default() }
    }
    fn observe(&mut self, _now: SimTime, observation: &Observation<'_>) {
        if let Observation::Finished(finished) = observation
            && finished.kind == OpKind::Put
        {
            self.0.push(finished.ended_at.since(finished.intended_at).0);
        }
    }
}

/// Returns, for each seed, the latency of each operation in nanoseconds, in order.
fn latencies() -> Vec<Vec<u64>> {
    let loaded = load_text(SCENARIO, &[]);
    let run_seed = |seed| {
        let config = build_run_config(&loaded, 0, seed);
        let mut latencies = Latencies::default();
        cluster::run(&config, &mut [&mut latencies]);
        assert_eq!(latencies.0.len(), OPERATIONS);
        latencies.0
    };
    (1..=SEEDS).map(run_seed).collect()
}

#[test]
#[ignore = "slow"]
fn runs_of_different_seeds_are_statistically_independent() {
    let runs = latencies();
    let mut sums: Vec<u64> = runs.iter().map(|run| run.iter().sum()).collect();
    sums.sort_unstable();
    sums.dedup();
    assert_eq!(sums.len() as u64, SEEDS, "each seed has a mean of its own");

    // Standardize to mean 0 and variance 1, so that a sum of n products divided by √n is standard normal.
    let scaled: Vec<Vec<f64>> = runs
        .iter()
        .map(|run| {
            let mean = run.iter().sum::<u64>() as f64 / OPERATIONS as f64;
            let variance =
                run.iter().map(|ns| (*ns as f64 - mean) * (*ns as f64 - mean)).sum::<f64>() / OPERATIONS as f64;
            run.iter().map(|ns| (*ns as f64 - mean) / variance.sqrt()).collect()
        })
        .collect();
    let (mut worst, mut squares, mut pairs) = (0.0f64, 0.0, 0.0);
    for i in 0..runs.len() {
        for j in 0..i {
            // Correlate operation `op` of one run with operation `op ^ bits` of the other. If the RNG mixed the seed
            // and the operation's index poorly, one run would equal the other with such operations swapped.
            for bits in 0..16 {
                let product = |op: usize| scaled[i][op] * scaled[j][op ^ bits];
                let correlation = (0..OPERATIONS).map(product).sum::<f64>() / (OPERATIONS as f64).sqrt();
                worst = worst.max(correlation.abs());
                squares += correlation * correlation;
                pairs += 1.0;
            }
        }
    }
    // The probability that any of 7,936 standard normal values exceeds 5 in magnitude is 0.5 %.
    assert!(worst < 5.0, "two runs are correlated: {worst} standard deviations");
    let mean_square = squares / pairs;
    assert!(
        (mean_square - 1.0).abs() < 4.5 * (2.0f64 / pairs).sqrt(),
        "the variance of the correlations is {mean_square}"
    );
}
