//! Tests that runs on a sample of the keys and operations agree with full runs.

use dynamo_sim_core::kernel::KeyId;
use serde_json::{Value as Json, json};

use super::{assert_near, cluster, fixture_at_rate, scenario_folder};

const EQUAL_RANGES: &str = r#"--set cluster.ring={"owners":["n1","n2","n3","n4","n5","n6"]}"#;

/// One of six nodes is down for 300 s, twice the hint window, under 2000 operations a second at ONE.
fn outage(keys: Json) -> Json {
    let mut scenario = cluster(&["east"], 2_000, 1);
    scenario["clients"][0]["keys"] = keys;
    scenario["cluster"]["replication"] = json!({ "r": "one", "w": "one" });
    scenario["cluster"]["hints"] = json!({ "window": "150s" });
    scenario["script"] = json!([{ "at": "10s", "for": "300s", "crash": { "nodes": "n1" } }]);
    (scenario["duration"], scenario["settle"]) = (json!("470s"), json!("30s"));
    scenario
}

/// Returns the means over all seeds of the recovery time, the stale read rate after the outage, and the final number of
/// divergent keys.
fn means(scenario: &Json, arguments: &str) -> [f64; 3] {
    let folder = scenario_folder(scenario);
    folder.run_ok(&format!("sweep x.json {arguments} -o out"));
    let mut after = folder.table("out/windows.csv");
    after.retain(|row| row["window"] == "after");
    let runs = folder.table("out/runs.csv");
    [(&runs, "recovered.after_ms"), (&after, "stale.fraction"), (&runs, "divergent_keys.end")].map(|(rows, column)| {
        rows.iter().map(|row| row[column].parse::<f64>().expect("it is a number")).sum::<f64>() / rows.len() as f64
    })
}

#[test]
#[ignore = "too slow for CI: the full runs take a minute"]
fn mean_of_twenty_sampled_runs_matches_full_run() {
    // If every write is kept as a hint, delivery time depends on where the hottest keys are placed, even in a full run.
    for (distribution, keeps) in [("uniform", "all"), ("zipf", "newest")] {
        let mut scenario = outage(json!({ distribution: { "count": 300_000 } }));
        scenario["cluster"]["hints"]["keeps"] = keeps.into();
        let (full, sampled) = (means(&scenario, "--seeds 1"), means(&scenario, "--seeds 20 --set sample=100"));
        for ((label, full), sampled) in ["hints take", "stale", "keys left"].into_iter().zip(full).zip(sampled) {
            assert_near(label, sampled, full, 0.1);
        }
    }
}

#[test]
fn sampled_run_scales_counts_and_omits_latency() {
    let folder = scenario_folder(&outage(json!({ "uniform": { "count": 300_000 } })));
    folder.run_ok("sweep x.json --seeds 1 --set sample=100 -o out");
    let run = &folder.table("out/runs.csv")[0];
    let number = |column: &str| run[column].parse::<f64>().expect("it is a number");
    assert_near("operations", number("ops.count"), 2_000.0 * 470.0, 0.05);
    assert_near("hints", number("hints.created"), 500.0 * 150.0, 0.15);
    assert!(run.iter().all(|(column, cell)| !column.starts_with("get.latency") || cell.is_empty()), "{run:?}");
    folder.assert_exit(
        "run x.json --set sample=100 --set clients.app.arrival={\"closed\":{}}",
        2,
        &["clients.app.arrival: cannot be used with `sample`"],
    );
}

#[test]
fn sampling_keeps_every_hot_key() {
    let scenario = outage(json!({ "hot": { "count": 300_000, "hot": 10, "share": 0.5 } }));
    let config = crate::common::config(&scenario.to_string(), &[("sample", "100")], 1);
    assert_eq!([0, 9, 10].map(|key| config.keys.weight(KeyId(key))), [1, 1, 100]);
}

/// The node serves a fraction s of the reads, and restarts with nearly all its keys out of date. New writes repair
/// them, so the stale fraction decays as e^(−t/200 s), where 200 s is 200,000 keys / 1,000 writes per second. Cold
/// data, which no client uses, must not change that.
#[test]
fn cold_data_does_not_hide_stale_reads_after_outage() {
    let mut scenario = outage(json!({ "uniform": { "count": 200_000 } }));
    scenario["cluster"]["hints"] = json!("off");
    scenario["script"][0]["for"] = json!("1000s");
    scenario["clients"][0]["preload"] = json!(false);
    (scenario["duration"], scenario["cluster"]["data"]) = (json!("1210s"), json!("1TB"));
    let folder = scenario_folder(&scenario);
    folder.run_ok("sweep x.json --seeds 1 --set sample=100 --set cluster.read_repair=off -o out");
    let after =
        folder.table("out/windows.csv").into_iter().find(|row| row["window"] == "after").expect("it has the window");
    // s = 1/6, and the mean of e^(−t/200 s) over 200 s is 1 − 1/e. Of 2,000 reads, 210 ± 15 are stale.
    assert_near("stale", after["stale.fraction"].parse().expect("it is a number"), 0.632 / 6.0, 0.25);
}

#[test]
fn cold_keys_count_for_data_transfers_but_get_no_operations() {
    let mut scenario = outage(json!({ "uniform": { "count": 300_000 } }));
    (scenario["script"], scenario["cluster"]["data"]) =
        (json!([{ "at": "10s", "leave": { "node": "n1" } }]), json!("1TB"));
    let config = crate::common::config(&scenario.to_string(), &[("sample", "100")], 1);
    let strata = || config.keys.strata().iter();
    let used: u32 = strata().filter(|stratum| stratum.operation_rate > 0.0).map(|stratum| stratum.count).sum();
    let real: u64 = strata().map(|stratum| u64::from(stratum.count) * stratum.weight).sum();
    assert_eq!((used, config.keys.count(), real), (3_000, 20_000, 1_000_000_000));
}

#[test]
fn small_key_space_warns_of_too_few_writes() {
    let folder = scenario_folder(&outage(json!({ "uniform": { "count": 1_000 } })));
    let output = folder.assert_exit("run x.json --set sample=1000 -o out", 0, &[]);
    assert!(output.contains("too few writes"), "{output}");
}

/// At LOCAL_QUORUM, a hedged request rescues every read sent to the unresponsive node. In a sample, a coordinator may
/// have seen no read from which to compute its hedge delay. It must not then wait the default of 2.5 s, which exceeds
/// the client timeout.
#[test]
fn percentile_hedging_works_in_sampled_run() {
    let mut scenario = cluster(&["east"], 1_000, 1_000_000);
    scenario["script"] = json!([{ "at": "1s", "for": "15s", "crash": { "nodes": "n1" } }]);
    scenario["duration"] = json!("16s");
    let folder = scenario_folder(&scenario);
    folder.run_ok("sweep x.json --seeds 10 --set sample=200 -o out");
    let runs = folder.table("out/runs.csv");
    assert!(runs.iter().all(|run| run["get.success"].parse() == Ok(1.0)));
}

/// The small group's reads need all replicas, and the failed node (one of nine) owns a third of the keys. So two thirds
/// of those reads succeed.
#[test]
#[ignore = "slow"]
fn sampling_keeps_enough_keys_for_small_client_group() {
    let folder = fixture_at_rate("small-group", 900);
    folder.assert_exit("drill x.json none=1s long-outage -o out", 1, &[]);
    let success = folder.json("out/summary.json")["expect"][0]["value"].as_f64().expect("it is a number");
    assert_near("success", success, 2.0 / 3.0, 0.05);
}

/// Each of the 1,000 keys is written 45 times during the outage, and the node owns half of them. That creates 22,500
/// hints, of which only the newest 500 are kept. The node's three ranges each have a different stand-in, so each
/// stand-in holds 167 hints of 1 kB. Sending them at 10 kB/s takes 16.7 s.
#[test]
fn superseded_hints_count_once_per_key() {
    let folder = fixture_at_rate("sample-hints", 300);
    folder.run_ok(&format!("sweep x.json --seeds 1 --set sample=50 {EQUAL_RANGES} -o out"));
    let run = &folder.table("out/runs.csv")[0];
    for (column, expected, tolerance) in [
        ("divergent_keys.max", 500.0, 0.05),
        ("hints.delivered", 500.0, 0.05),
        ("hints.created", 22_500.0, 0.15),
        ("recovered.after_ms", 16_700.0, 0.15),
    ] {
        assert_near(column, run[column].parse().expect("it is a number"), expected, tolerance);
    }
}

#[test]
fn wiped_node_key_estimate_is_accurate_for_every_seed() {
    let mut scenario = outage(json!({ "uniform": { "count": 100_000 } }));
    (scenario["script"], scenario["duration"]) = (json!([{ "at": "1s", "wipe": { "nodes": "n4" } }]), json!("2s"));
    let folder = scenario_folder(&scenario);
    folder.run_ok("sweep x.json --seeds 5 --set sample=500 -o out");
    for run in folder.table("out/runs.csv") {
        assert_near("keys", run["divergent_keys.max"].parse().expect("it is a number"), 50_000.0, 0.035);
    }
}

/// 75,000 hints at full scale correspond to 15 in this sample.
#[test]
fn metrics_scaled_from_few_events_are_marked_imprecise() {
    let folder = scenario_folder(&outage(json!({ "uniform": { "count": 3_000_000 } })));
    folder.assert_exit(
        "run x.json --set sample=5000 -o out",
        0,
        &["too little of the load", "hints, recovery time, differing keys"],
    );
}

/// Only the newest hint per key is kept. So even after an hour, each stand-in holds just 167 hints of 1 kB, and sends
/// them at 10 kB/s in 16.7 s.
#[test]
#[ignore = "slow"]
fn superseded_hints_do_not_prolong_long_outage_recovery() {
    let folder = fixture_at_rate("sample-hints", 300);
    folder.run_ok(&format!("drill x.json none=1s long-outage=1h --set cluster.data=1GB {EQUAL_RANGES} -o out"));
    let took = folder.table("out/runs.csv")[1]["recovered.after_ms"].parse().expect("it is a number");
    assert_near("recovery", took, 16_700.0, 0.15);
}

#[test]
fn scrambled_zipf_key_count_estimate_matches_full_run() {
    let text = r#"{ "version": 2, "warmup": "0s", "duration": "4s", "settle": "1s",
      "cluster": { "nodes": 3, "versioning": "last_write_wins", "anti_entropy": "off", "replication": { "quorum": "strict" } },
      "clients": [ { "name": "app", "arrival": { "open": { "rate": "2000/s" } }, "mix": { "put": 1 },
        "keys": { "zipf": { "count": 8000 } }, "scrambled": true } ],
      "script": [ { "at": "0s", "for": "4s", "crash": { "nodes": "n1" } } ] }"#;
    let folder = crate::common::folder(&[("s.json", text)]);
    let [full, sampled] = ["null", "4"].map(|sample| {
        folder.run_ok(&format!("run s.json -o {sample} --set sample={sample}"));
        folder.json(&format!("{sample}/summary.json"))["metrics"]["divergent_keys.end"].as_f64().unwrap()
    });
    // If the sample ignored `scrambled` and used a plain Zipf distribution, it would touch about half as many keys.
    assert!((sampled / full - 1.0).abs() < 0.1, "{sampled} of {full}");
}
