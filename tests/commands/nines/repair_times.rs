//! Tests that the repair times assumed by `nines` match those of ordinary runs.

use serde_json::{Value as Json, json};

use crate::common::folder;

const STORES: [Option<&str>; 4] = [None, Some("cassandra-4.1"), Some("scylladb-6"), Some("riak-3")];

/// Returns the mean of a time column over ordinary runs, in seconds.
fn mean_time(column: &str, mut file: Json, seeds: u32) -> f64 {
    file["settle"] = "20h".into();
    file["measure"] = json!({ "until_settled": true });
    let dir = folder(&[("x.json", &file.to_string())]);
    dir.run_ok(&format!("sweep x.json --seeds {seeds} -o out"));
    let runs = dir.table("out/runs.csv");
    runs.iter().map(|run| run[column].parse::<f64>().unwrap()).sum::<f64>() / f64::from(seeds) / 1e3
}

fn run_nines(mut file: Json, failures: Json) -> Json {
    file["failures"] = failures;
    let dir = folder(&[("x.json", &file.to_string())]);
    serde_json::from_str::<Json>(&dir.run_ok("nines x.json --format json")).unwrap()["settings"][0].take()
}

/// Asserts agreement within 25 % for each `(name, time assumed by nines, simulated time)`, or within 3 s. `nines`
/// replaces nodes by the paper's rules, under which a receiver waits for offers before it chooses its sources.
fn assert_agree(cases: &[(String, f64, f64)]) {
    let agrees = |(_, assumed, runs): &(String, f64, f64)| (assumed - runs).abs() < f64::max(0.25 * runs, 3.0);
    assert!(cases.iter().all(agrees), "{cases:#.1?}");
}

#[test]
#[ignore = "too slow for CI: twelve repairs for each store and method"]
fn disk_repair_time_matches_simulation() {
    let mut cases = Vec::new();
    for store in STORES {
        for (repair, throttle) in
            [("replace", "1kB/s"), ("replace", "1MB/s"), ("anti_entropy", "1kB/s"), ("anti_entropy", "1MB/s")]
        {
            let mut file = json!({ "version": 2, "store": store, "cluster": { "nodes": 6, "spares": 1, "data": "6MB",
                "transfer": { "throttle": throttle, "batch": "10kB" }, "anti_entropy": "off" } });
            let mut script = json!([{ "at": "1s", "crash": { "nodes": "n3", "disk": "lost" } },
                { "at": "100s", "replace": { "node": "n3", "with": "n7" } }]);
            let mut column = "movement.time_ms";
            if repair == "anti_entropy" {
                file["cluster"]["anti_entropy"] = json!({ "throttle": throttle });
                script = json!([{ "at": "100s", "for": "1s", "crash": { "nodes": "n3", "disk": "lost" } }]);
                column = "recovery.time_ms";
            }
            let disk = json!({ "disk": { "afr": 0.02, "replaced_after": "24h", "repair": repair } });
            let assumed = run_nines(file.clone(), disk)["repair.time_ms"].as_f64().unwrap() / 1e3 - 86_400.0;

            file["cluster"]["data"] = Json::Null;
            file["clients"] =
                json!([{ "rate": "1/s", "stop": "1s", "keys": 600, "value_size": "10kB", "mix": { "get": 1 } }]);
            file["duration"] = "110s".into();
            // As in `nines`, any node may fail.
            let mut runs = 0.0;
            for node in 1..=6 {
                file["script"] = script.to_string().replace("n3", &format!("n{node}")).parse().unwrap();
                runs += mean_time(column, file.clone(), 2) / 6.0;
            }
            cases.push((format!("{store:?} {repair} {throttle}"), assumed, runs));
        }
    }
    assert_agree(&cases);
}

/// Returns the catch-up time that `nines` assumes for a restarted node, in seconds. With W = 2, the write loss
/// probability is proportional to the outage length plus that time, so it can be solved from two outage lengths.
fn assumed_lag(file: &Json) -> f64 {
    let [short, long] = ["100s", "200s"].map(|back_after| {
        let failures = json!({ "disk": { "afr": 1e-6, "replaced_after": "1000h" },
            "machine": { "mtbf": "30d", "back_after": back_after } });
        run_nines(file.clone(), failures)["loss.write_chance"]["value"].as_f64().unwrap()
    });
    100.0 * short / (long - short) - 100.0
}

/// `nines` assumes the time to catch up with one set of replicas, but a run's `recovery.time` waits for the last set.
/// To keep the two comparable, each run has one key, or as many nodes as replicas, or few replica sets.
#[test]
#[ignore = "slow"]
fn replica_catch_up_time_matches_simulation() {
    let anti_entropy_cluster = |pairs: &str, nodes: u32| json!({ "nodes": nodes, "hints": "off", "anti_entropy": { "every": "1min", "pairs": pairs } });
    let mut cases = Vec::new();
    for (store, mut cluster, keys) in [
        (STORES[0], json!({ "nodes": 6 }), 1),
        (STORES[0], anti_entropy_cluster("random", 3), 1),
        (STORES[0], anti_entropy_cluster("random", 20), 1),
        (STORES[0], anti_entropy_cluster("in_turn", 6), 1),
        (STORES[0], anti_entropy_cluster("one_range", 3), 500),
        (STORES[1], anti_entropy_cluster("all", 3), 50),
        (STORES[1], json!({ "nodes": 3 }), 50),
        (STORES[2], json!({ "nodes": 3 }), 50),
        (STORES[3], json!({ "nodes": 4 }), 500),
    ] {
        cluster["replication"] = json!({ "r": 2, "w": 2, "quorum": "strict" });
        let mut file = json!({ "version": 2, "store": store, "cluster": cluster });
        let assumed = assumed_lag(&file);

        file["clients"] = json!([{ "rate": format!("{}/s", 1 + keys / 20), "start": "100s", "stop": "120s", "keys": keys,
            "mix": { "put": 1 } }]);
        file["script"] = json!([{ "at": "1s", "for": "130s", "crash": "1 of replicas:k1" }]);
        file["duration"] = "140s".into();
        cases.push((
            format!("{store:?} {cluster}"),
            assumed,
            mean_time("recovery.time_ms", file, if keys == 1 { 150 } else { 20 }),
        ));
    }
    assert_agree(&cases);
}
