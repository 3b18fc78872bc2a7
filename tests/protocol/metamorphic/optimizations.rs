//! Every optimization gives the same metrics on and off. Each is turned off by a setting that has no other effect.

use dynamo_sim::cluster::observation::{Interest, Observation, Observer};
use dynamo_sim::kernel::time::SimTime;
use serde_json::json;

use super::generator::{cases, push};
use super::{assert_same_metrics, metric, run, run_watched};

#[test]
#[ignore = "slow"]
fn counting_pings_instead_of_simulating_them_changes_no_metric() {
    for mut draws in cases(30) {
        let mut scenario = draws.scenario();
        scenario["cluster"]["detector"] = json!({ "ping": { "every": draws.ms(100..=300), "timeout": draws.ms(80..=300), "failures": draws.number(1..=3) } });
        // A fault that begins while a counted ping would be in flight is noticed one ping later, as the manual says.
        scenario["network"]["within_region"] = json!("10ns");
        // A stalled connection outlasts this cut by more than a second.
        push(&mut scenario["script"], json!({ "at": "7s", "for": "1900ms", "cut": { "from": "n1", "to": "n2" } }));
        scenario["duration"] = json!("12s");
        if draws.seed % 2 == 0 {
            scenario["network"]["connections"] = json!({ "give_up_after": "1min", "give_up_suspects": false });
        }
        let (counted, simulated) = (run(&scenario, &[]), run(&scenario, &[("network.loss", "1e-15")]));
        assert!(counted.end().events < simulated.end().events, "any loss turns the shortcut off\n{scenario}");
        assert_same_metrics(&scenario, [&counted, &simulated], |path| path != "run.events");
    }
}

/// Tombstones that wait for all owners turn off `has_plain_reads` and `has_plain_writes`, and nobody deletes.
#[test]
#[ignore = "slow"]
fn fast_paths_of_requests_give_the_metrics_of_the_general_paths() {
    for mut draws in cases(30) {
        let mut scenario = draws.scenario_of(None);
        draws.change_members(&mut scenario);
        scenario["cluster"]["placement"]["spread"] = json!("racks");
        let [short, long] = ["delete", "all_have_it"].map(|from| {
            run(&scenario, &[("cluster.deletes", &json!({ "tombstone": { "keep": "1h", "from": from } }).to_string())])
        });
        assert_same_metrics(&scenario, [&short, &long], |_| true);
    }
}

/// Has all initial values made at the start, and each message sent the long way.
#[derive(Default)]
struct Wiretap {
    initial_values: u32,
    messages: u32,
}

impl Observer for Wiretap {
    fn interest(&self) -> Interest {
        Interest { operations: true, messages: true, ..Interest::default() }
    }

    fn observe(&mut self, _: SimTime, observation: &Observation<'_>) {
        self.initial_values += u32::from(matches!(observation, Observation::FirstValue { .. }));
        self.messages += u32::from(matches!(observation, Observation::Sent { .. }));
    }
}

#[test]
fn lazy_preloading_and_the_fast_path_of_messages_change_no_result() {
    for mut draws in cases(20) {
        let mut scenario = draws.scenario();
        draws.change_members(&mut scenario);
        scenario["settle"] = json!("40s");
        if draws.seed % 2 == 0 {
            // Clients of several regions have delays of their own.
            (scenario["cluster"]["regions"], scenario["cluster"]["racks"]) = (json!(["east", "west"]), json!(2));
            scenario["cluster"]["replication"]["n"] = json!(3);
            scenario["network"]["between_regions"] = json!({ "exponential": { "mean": "20ms" } });
        }
        let mut wiretap = Wiretap::default();
        let (short, long) = (run(&scenario, &[]), run_watched(&scenario, &[], vec![&mut wiretap]));
        assert!(wiretap.initial_values == 200 && wiretap.messages > 500, "{scenario}");
        assert_same_metrics(&scenario, [&short, &long], |_| true);
        assert_eq!(short.end(), long.end(), "{scenario}");
    }
}

#[test]
#[ignore = "slow"]
fn ending_a_run_once_it_has_settled_gives_the_metrics_of_the_full_run() {
    let mut ended_early = 0;
    for mut draws in cases(40) {
        let mut scenario = draws.scenario();
        draws.change_members(&mut scenario);
        scenario["settle"] = json!("200s");
        scenario["cluster"]["anti_entropy"]["every"] = draws.ms(2_000..=30_000).into();
        scenario["clients"][0]["mix"]["delete"] = draws.choice(json!([0, 0.3]));
        if draws.seed % 2 == 0 {
            // When all else is over, the least that can be left to settle is one copy of one key.
            scenario["duration"] = json!("100s");
            push(&mut scenario["script"], json!({ "at": "99s", "wipe": { "nodes": "n3", "keys": ["k1"] } }));
        }
        let (early, whole) = (run(&scenario, &[("measure.until_settled", "true")]), run(&scenario, &[]));
        ended_early += u32::from(early.end().ended_at < whole.end().ended_at);
        // A lost write is vulnerable until the end of the run.
        let has_lost = metric(&whole, "lost.writes") > 0.0;
        let grows = |path: &str| GROW_WITH_TIME.contains(&path) || has_lost && path.starts_with("vulnerability.");
        assert_same_metrics(&scenario, [&early, &whole], |path| !grows(path));
        assert_eq!(early.end().stored_keys, whole.end().stored_keys, "{scenario}");
    }
    assert!(ended_early > 20, "only {ended_early} runs took the shortcut");
}

/// Sums and means over the whole length of a run.
const GROW_WITH_TIME: &[&str] = &[
    "run.events",
    "divergent_keys.mean",
    "detection.false_positive",
    "detection.disagreement",
    "anti_entropy.total.rounds",
    "anti_entropy.total.hashes",
    "anti_entropy.total.skipped",
    "anti_entropy.total.bytes",
];
