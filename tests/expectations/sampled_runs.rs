//! Tests bounds in sampled runs, where a metric based on few simulated events is only a rough estimate.

use dynamo_sim_campaign::{Campaign, RunSummaries, simulate};
use dynamo_sim_core::check::Verdict;

use crate::common::{folder, load_file, read};

/// One operation in 100 is simulated. About five of them fail in the short crash, and thousands in the long one.
const FILE: &str = "tests/data/bounds/rough-step.json";

#[test]
#[ignore = "slow"]
fn step_failure_count_stays_rough_despite_another_fault() {
    let folder = folder(&[("s.json", &read(FILE))]);
    folder.assert_exit("run s.json --seed 3 --set script.long=null -o alone", 3, &["inconclusive", "rough"]);
    folder.assert_exit("run s.json --seed 3 -o both", 3, &["inconclusive", "rough"]);
    folder.assert_exit("check s.json --seeds 3..3 --as-is", 3, &["rough"]);
}

#[test]
fn journal_stores_step_facts_under_their_own_names() {
    let folder = folder(&[("s.json", &read(FILE))]);
    folder.run_ok("sweep s.json --seeds 3..3 --shard 1/1 -o shard");
    let journal = folder.read("shard/runs.jsonl");
    assert!(
        journal.contains(r#""facts":["backlog","is_rough faults.failures step=blip""#)
            && !journal.contains("for:bound")
    );
    folder.assert_exit("merge s.json shard -o merged", 3, &["inconclusive"]);
}

#[test]
fn released_run_types_preserve_step_of_fact() {
    let campaign = Campaign::from_scenario(load_file(FILE, &[]), Some((3, 3))).unwrap();
    let run = simulate(&campaign.config(0, 3).unwrap().0, 0, &campaign.checks, false);
    assert_eq!(
        campaign.evaluate(&RunSummaries::from_runs(&campaign.checks, [run.summary()]))[0].verdict,
        Verdict::NotJudged
    );
}

/// The one-second crash leaves about 1,000 hints, of which 20 are simulated. The long crash leaves 2,400 simulated
/// hints.
#[test]
fn small_sliced_hint_counts_stay_rough_despite_long_fault() {
    let text = r#"{ "version": 2, "duration": "400s", "sample": 50,
      "cluster": { "nodes": 6, "data": "1GB", "hints": { "throttle": "200kB/s" } },
      "clients": [ { "rate": "2000/s", "keys": 100000, "mix": { "put": 1 } } ],
      "script": [ { "name": "tiny", "at": "5s", "for": "1s", "crash": "n4" }, { "name": "big", "at": "30s", "for": "120s", "crash": "n2" } ],
      "expect": [ "hints.created in big < 1000000", "hints.created in tiny < 1000000", "hints.created at n2 < 1000000",
        "recovery.time of tiny < 1h", "recovered.after of tiny < 1h" ] }"#;
    let folder = folder(&[("s.json", text)]);
    folder.assert_exit("run s.json -o out", 3, &["4 of 5 expectations inconclusive"]);
    assert_eq!(folder.json("out/summary.json")["expect"][0]["held"], true);
}
