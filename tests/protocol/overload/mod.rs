//! Compares hedges, retries, load shedding and replica selection with closed forms and a simple queue model.

mod closed_forms;
mod coordinators;
mod replica_selection;

use dynamo_sim_campaign::simulate;
use dynamo_sim_core::measure::{Metric, RunMetrics, Scope};
use serde_json::{Value as Json, json};

use crate::common::{OverrideList, config};

const SEEDS: u64 = 16;

/// Builds a scenario of gets with N = 1 and no timeouts. The only cost is an exponential service time with mean 1 ms.
fn scenario(nodes: u32, workers: Json, rate: u32) -> Json {
    json!({
        "version": 1, "warmup": "1s", "duration": "11s", "measure": { "judge": false },
        "cluster": {
            "nodes": nodes, "replication": { "n": 1, "r": 1, "w": 1, "quorum": "strict" },
            "coordination": { "timeout": "never", "peer_timeout": "never" },
            "read_repair": "off", "anti_entropy": "off",
            "storage": { "read": { "exponential": { "mean": "1ms" } }, "workers": workers }
        },
        "network": { "within_region": "0s", "client": "0s" },
        "clients": [{
            "name": "users", "count": 500, "arrival": { "open": { "rate": format!("{rate}/s") } },
            "mix": { "get": 1 }, "timeout": "never"
        }]
    })
}

/// The measurements of a scenario, one per seed.
struct Runs(Vec<RunMetrics>);

impl Runs {
    fn simulate(scenario: &Json, set: OverrideList<'_>) -> Runs {
        let run =
            |seed| simulate(&config(&scenario.to_string(), set, seed), 0, &Default::default(), true).measured.unwrap();
        Runs((1..=SEEDS).map(run).collect())
    }

    fn values(&self, path: &str) -> Vec<f64> {
        let metric = Metric::from_path(path).unwrap();
        self.0.iter().map(|run| run.value(&metric, &Scope::default()).number().expect(path)).collect()
    }

    fn estimate(&self, path: &str) -> Estimate {
        Estimate::from_samples(path, self.values(path))
    }

    /// Estimates the count at `path` divided by the number of gets.
    fn estimate_per_get(&self, path: &str) -> Estimate {
        Estimate::from_samples(
            path,
            self.values(path).iter().zip(self.values("get.count")).map(|(count, gets)| count / gets).collect(),
        )
    }
}

/// A mean over seeds, and its standard error.
#[derive(Debug)]
struct Estimate {
    name: String,
    mean: f64,
    error: f64,
}

impl Estimate {
    fn from_samples(name: &str, values: Vec<f64>) -> Estimate {
        let count = values.len() as f64;
        let mean = values.iter().sum::<f64>() / count;
        let squares: f64 = values.iter().map(|value| (value - mean) * (value - mean)).sum();
        Estimate { name: name.into(), mean, error: (squares / (count - 1.0) / count).sqrt() }
    }

    /// Asserts that the mean is within 4 standard errors of `expected`, and that the error is small enough for the
    /// comparison to be meaningful.
    #[track_caller]
    fn assert_close_to(&self, expected: f64) {
        let Estimate { name, mean, error } = self;
        assert!((mean - expected).abs() <= 4.0 * error + 1e-9, "{name} is {mean} ± {error}, expected {expected}");
        assert!(*error <= 0.04 * expected, "{name} is {mean} ± {error}, which is too vague");
    }
}
