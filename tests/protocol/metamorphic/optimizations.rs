//! Tests that optimizations do not change metrics. Each is disabled by an option that has no other effect.

use dynamo_sim_core::cluster::{Interest, Observation, Observer};
use dynamo_sim_core::kernel::SimTime;
use serde_json::json;

use super::generator::{cases, push};
use super::{assert_same_metrics, metric, run, run_with_observers};

#[test]
#[ignore = "slow"]
fn counted_pings_match_simulated_pings() {
    for mut rng in cases(30) {
        let mut scenario = rng.scenario();
        scenario["cluster"]["detector"] = json!({ "ping": { "every": rng.duration_ms(100..=300), "timeout": rng.duration_ms(80..=300), "failures": rng.in_range(1..=3) } });
        // On a fault-free link, pings are only counted, not simulated. As documented, a fault that begins while such a
        // ping would be in flight is detected one ping later. A tiny delay keeps that from happening here.
        scenario["network"]["within_region"] = json!("10ns");
        // This partition lasts 1.9 s, but a connection that it stalls can stay blocked until the retransmission at
        // 3.2 s.
        push(&mut scenario["script"], json!({ "at": "7s", "for": "1900ms", "cut": { "from": "n1", "to": "n2" } }));
        scenario["duration"] = json!("12s");
        if rng.seed % 2 == 0 {
            scenario["network"]["connections"] = json!({ "give_up_after": "1min", "give_up_suspects": false });
        }
        let (counted, simulated) = (run(&scenario, &[]), run(&scenario, &[("network.loss", "1e-15")]));
        assert!(counted.end().events < simulated.end().events, "any loss turns the shortcut off\n{scenario}");
        assert_same_metrics(&scenario, [&counted, &simulated], |path| path != "run.events");
    }
}

/// Setting `tombstone.from` to `all_have_it` turns off the fast paths for gets and puts (`has_plain_reads` and
/// `has_plain_writes`). It has no other effect here, because the clients never delete.
#[test]
#[ignore = "slow"]
fn request_fast_paths_match_general_paths() {
    for mut rng in cases(30) {
        let mut scenario = rng.scenario_for_store(None);
        rng.add_membership_change(&mut scenario);
        scenario["cluster"]["placement"]["spread"] = json!("racks");
        let [fast, general] = ["delete", "all_have_it"].map(|from| {
            run(&scenario, &[("cluster.deletes", &json!({ "tombstone": { "keep": "1h", "from": from } }).to_string())])
        });
        assert_same_metrics(&scenario, [&fast, &general], |_| true);
    }
}

/// Forces all initial values to be created at the start, and every message to take the general path.
#[derive(Default)]
struct SlowPathObserver {
    initial_values: u32,
    messages: u32,
}

impl Observer for SlowPathObserver {
    fn interest(&self) -> Interest {
        Interest { operations: true, messages: true, ..Interest::default() }
    }

    fn observe(&mut self, _: SimTime, observation: &Observation<'_>) {
        self.initial_values += u32::from(matches!(observation, Observation::FirstValue { .. }));
        self.messages += u32::from(matches!(observation, Observation::Sent { .. }));
    }
}

#[test]
fn lazy_preloading_and_message_fast_path_preserve_results() {
    for mut rng in cases(20) {
        let mut scenario = rng.scenario();
        rng.add_membership_change(&mut scenario);
        scenario["settle"] = json!("40s");
        if rng.seed % 2 == 0 {
            // With several regions, clients have their own delays.
            (scenario["cluster"]["regions"], scenario["cluster"]["racks"]) = (json!(["east", "west"]), json!(2));
            scenario["cluster"]["replication"]["n"] = json!(3);
            scenario["network"]["between_regions"] = json!({ "exponential": { "mean": "20ms" } });
        }
        let mut observer = SlowPathObserver::default();
        let (fast, general) = (run(&scenario, &[]), run_with_observers(&scenario, &[], vec![&mut observer]));
        assert!(observer.initial_values == 200 && observer.messages > 500, "{scenario}");
        assert_same_metrics(&scenario, [&fast, &general], |_| true);
        assert_eq!(fast.end(), general.end(), "{scenario}");
    }
}

#[test]
#[ignore = "slow"]
fn until_settled_matches_metrics_of_full_run() {
    let mut ended_early = 0;
    for mut rng in cases(40) {
        let mut scenario = rng.scenario();
        rng.add_membership_change(&mut scenario);
        scenario["settle"] = json!("200s");
        scenario["cluster"]["anti_entropy"]["every"] = rng.duration_ms(2_000..=30_000).into();
        scenario["clients"][0]["mix"]["delete"] = rng.choose_json(json!([0, 0.3]));
        if rng.seed % 2 == 0 {
            // Wipe one replica of one key after everything else has settled. This is the smallest repair that can be
            // outstanding, and the run must still wait for it.
            scenario["duration"] = json!("100s");
            push(&mut scenario["script"], json!({ "at": "99s", "wipe": { "nodes": "n3", "keys": ["k1"] } }));
        }
        let (early, full) = (run(&scenario, &[("measure.until_settled", "true")]), run(&scenario, &[]));
        ended_early += u32::from(early.end().ended_at < full.end().ended_at);
        // A lost write counts as vulnerable until the run ends, so `vulnerability.*` then depends on the run's length.
        let has_lost = metric(&full, "lost.writes") > 0.0;
        let grows =
            |path: &str| DURATION_DEPENDENT_METRICS.contains(&path) || has_lost && path.starts_with("vulnerability.");
        assert_same_metrics(&scenario, [&early, &full], |path| !grows(path));
        assert_eq!(early.end().stored_keys, full.end().stored_keys, "{scenario}");
    }
    assert!(ended_early > 20, "only {ended_early} runs took the shortcut");
}

/// Metrics that are sums or means over the whole run.
const DURATION_DEPENDENT_METRICS: &[&str] = &[
    "run.events",
    "divergent_keys.mean",
    "detection.false_positive",
    "detection.disagreement",
    "anti_entropy.total.rounds",
    "anti_entropy.total.hashes",
    "anti_entropy.total.skipped",
    "anti_entropy.total.bytes",
];
