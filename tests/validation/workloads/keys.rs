//! Tests the scrambled Zipfian key distribution against YCSB's.

use dynamo_sim_core::cluster::{Interest, Observation, Observer};
use dynamo_sim_core::kernel::SimTime;

use super::*;
use crate::common::config;

struct KeyCounts(Vec<f64>);

impl Observer for KeyCounts {
    fn interest(&self) -> Interest {
        Interest { operations: true, ..Interest::default() }
    }

    fn observe(&mut self, _: SimTime, observation: &Observation<'_>) {
        if let Observation::Started { key, .. } = observation {
            self.0[key.index()] += 1.0;
        }
    }
}

#[test]
fn hottest_keys_and_their_frequencies_match_ycsb() {
    // YCSB's hashes of 0 and 1, known from its first keys: user6284781860667377211 and user8517097267634966620.
    let hashes = [6_284_781_860_667_377_211_u64, 8_517_097_267_634_966_620];
    // The hottest key has weight 1, and the next has weight `second`. `total` is the sum of all weights: YCSB's
    // constant `ZETAN` for the exponent 0.99, and a harmonic number for the exponent 1.
    for (count, exponent, total, second) in [(1_000, 0.99, 26.469, 0.5035), (20_000, 1.0, 23.603, 0.5)] {
        let keys = format!(r#"{{ "zipf": {{ "count": {count}, "exponent": {exponent} }} }}"#);
        let set = [("clients.u.keys", keys.as_str()), ("clients.u.scrambled", "true"), (RATE, "5000/s")];
        let mut counts = KeyCounts(vec![0.0; count as usize]);
        dynamo_sim_core::cluster::run(&config(IDEAL, &set, 1), &mut [&mut counts]);
        let operations: f64 = counts.0.iter().sum();
        for (hash, weight) in hashes.into_iter().zip([1.0, second]) {
            let (seen, expected) =
                (counts.0[(hash % count) as usize], operations * (weight / total + 1.0 / count as f64));
            assert!((seen - expected).abs() < 3.5 * expected.sqrt(), "{seen} of {operations}, expected {expected}");
        }
    }
}

#[test]
fn scrambled_zipf_is_more_balanced_than_plain_zipf() {
    let scenario = load_scenario("tests/data/workloads/ycsb-zipfian.json");
    assert_eq!(
        with_overrides(scenario.clone(), &[("clients.app.scrambled", "false")]).run().unwrap().status(),
        Status::Violated
    );
    run_passing(scenario);
}
