//! Tests the delay after which a coordinator hedges a read.

use dynamo_sim_core::cluster::{Interest, Observation, Observer};
use dynamo_sim_core::kernel::{SimTime, Span};
use dynamo_sim_core::node::{BackgroundTimer, Output};
use serde_json::{Value as Json, json};

use super::generator::{cases, push};
use super::run_with_observers;

#[derive(Default)]
struct HedgeDelays(Vec<(SimTime, Span)>);

impl Observer for HedgeDelays {
    fn interest(&self) -> Interest {
        Interest { steps: true, ..Interest::default() }
    }

    fn observe(&mut self, now: SimTime, observation: &Observation<'_>) {
        let Observation::Handled(step) = observation else { return };
        self.0.extend(step.outputs.iter().filter_map(|output| match *output {
            Output::Wake { after, wake: BackgroundTimer::Hedge(_) } => Some((now, after)),
            _ => None,
        }));
    }
}

fn delays_before(scenario: &Json, end: Span) -> Vec<(SimTime, Span)> {
    let mut delays = HedgeDelays::default();
    run_with_observers(scenario, &[], vec![&mut delays]);
    delays.0.retain(|(time, _)| time.0 < end.0);
    delays.0
}

fn two_region_scenario(seed: u64) -> Json {
    json!({
        "version": 2, "seed": seed, "store": "cassandra-4.1", "duration": "3s", "settle": "0s",
        "cluster": { "nodes": 6, "regions": ["east", "west"], "storage": { "read": "2ms" } },
        "network": { "within_region": "1ms", "between_regions": "40ms" },
        "clients": [{
            "name": "app", "arrival": { "open": { "rate": "100/s" } }, "keys": { "uniform": { "count": 20 } },
            "mix": { "get": 1 }, "r": "local_quorum", "location": "region:east"
        }]
    })
}

#[test]
fn initial_hedge_delay_reflects_queried_replicas() {
    // A round trip plus the disk read, rounded up to the edge of a bucket that is 20 % wide.
    for (level, least_ms) in [("local_quorum", 4.0), ("quorum", 82.0)] {
        let mut scenario = two_region_scenario(1);
        scenario["clients"][0]["r"] = level.into();
        let delays = delays_before(&scenario, Span::from_secs(3));
        let is_near = |(_, delay): &(SimTime, Span)| (least_ms..1.2 * least_ms).contains(&delay.as_ms());
        assert!(delays.len() > 200 && delays.iter().all(is_near), "{level}: {delays:?}");
    }
}

#[test]
fn client_group_does_not_affect_hedge_delays_before_start() {
    for mut rng in cases(8) {
        let mut scenario = two_region_scenario(rng.seed);
        scenario["sample"] = rng.choose_json(json!([null, null, 2]));
        scenario["cluster"]["storage"]["read"] = json!({ "exponential": { "mean": rng.duration_ms(1..=9) } });
        scenario["cluster"]["storage"]["throughput"] = rng.choose_json(json!(["unlimited", "10MB/s"]));
        scenario["clients"][0]["r"] = rng.choose_json(json!(["local_quorum", "quorum", 2]));
        scenario["script"] = rng.faults(2).into();
        let [first, second] = [(); 2].map(|()| {
            let mut scenario = scenario.clone();
            let late = json!({
                "name": "late", "start": "2s", "key_prefix": "late", "keys": { "uniform": { "count": 20 } },
                "arrival": { "open": { "rate": "20/s" } }, "mix": { "get": 1, "put": 1 }, "timeout": rng.duration_ms(1..=40),
                "r": rng.choose(&["local_one", "quorum", "all"]), "w": rng.choose(&["one", "each_quorum"]),
                "value_size": format!("{}kB", rng.in_range(1..=500))
            });
            push(&mut scenario["clients"], late);
            delays_before(&scenario, Span::from_secs(2))
        });
        assert!(first.len() > 20 && first == second, "{scenario}");
    }
}
