//! Tests distributed checks, which run seeds in separate batches and then combine the records.

use dynamo_sim::{CheckOptions, Scenario};

use crate::common::folder;

/// Two settings with stale reads and lost writes, one per-seed expectation that is violated, and one over all seeds.
const WEAK: &str = r#"{ "version": 1, "duration": "1s",
  "cluster": { "nodes": 3, "replication": { "w": 1 } }, "network": { "within_region": "20ms", "client": "1ms" },
  "clients": [ { "name": "users", "arrival": { "open": { "rate": "30/s" } }, "mix": { "write_then_read": 1 } } ],
  "sweep": { "axes": [ { "name": "r", "path": "cluster.replication.r", "values": [1, 3] } ] },
  "expect": [ { "metric": "stale.reads", "equals": 0 }, { "metric": "get.latency.mean", "client": "users", "over": "median", "at_most": "1ms" } ] }"#;

#[test]
#[ignore = "slow"]
fn batched_check_matches_local_check() {
    let folder = folder(&[("weak.json", WEAK)]);
    for scenario in [Scenario::load(folder.join("weak.json")).unwrap(), Scenario::profile()] {
        let scenario = scenario.seeds(4..=6);
        let plan = scenario.plan_check(&CheckOptions::default()).unwrap();
        assert_eq!(plan.seeds(), [4, 5, 6]);
        let records = [plan.judge(&[6, 4]).unwrap(), plan.judge(&[5]).unwrap()].concat();
        let (distributed, local) = (plan.finish(records).unwrap(), scenario.check().unwrap());
        assert_eq!((distributed.json(), distributed.details()), (local.json(), local.details()));
    }
}

#[test]
fn rejects_missing_duplicate_corrupt_or_foreign_records() {
    let plan = |last| Scenario::profile().seeds(1..=last).plan_check(&CheckOptions::default()).unwrap();
    let (record, foreign) = (plan(1).judge(&[1]).unwrap().remove(0), plan(2).judge(&[1]).unwrap());
    let mut damaged = record.clone();
    damaged[9] ^= 1;
    for records in [vec![], vec![record.clone(), record], vec![damaged], vec![vec![]], foreign] {
        assert!(matches!(plan(1).finish(records), Err(dynamo_sim::Error::Stored { .. })));
    }
}
