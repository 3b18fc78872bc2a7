//! Tests that the table of operations adds up to the run's metrics.

use dynamo_sim::{OperationRow, Policies, Scenario};
use serde_json::{Value as Json, json};

use crate::common::{TestRng, folder, search_size};

fn random_run(rng: &mut TestRng) -> Json {
    let fault = rng.pick(&[
        json!({ "at": "1s", "for": "1s", "crash": ["n2", "n3"] }),
        json!({ "at": "1s", "for": "1s", "cut": [["n1", "n2"], ["n3", "n4", "n5"]] }),
        json!({ "at": "1s", "for": "1s", "slow": { "nodes": "n2", "network": 10 } }),
    ]);
    let group = |name: &str, rng: &mut TestRng| {
        json!({ "name": name, "count": 4, "rate": "200/s", "keys": rng.between(2, 30), "mix": { "get": 2, "put": 1 },
            "retries": rng.between(0, 1), "routing": rng.pick(&["client_driven", "load_balancer"]) })
    };
    json!({
        "version": 2, "duration": "3s", "warmup": rng.pick(&["0s", "300ms"]), "seed": rng.between(1, 1000),
        "cluster": { "nodes": 5, "versioning": rng.pick(&["dotted", "last_write_wins"]), "replication": {
            "r": rng.between(1, 3), "w": rng.between(1, 2), "quorum": rng.pick(&["strict", "sloppy"]) } },
        "network": { "within_region": { "exponential": { "mean": "3ms" } } },
        "clients": [group("web", rng), group("batch", rng)], "script": [fault]
    })
}

fn assert_adds_up(scenario: &Json) {
    let run = Scenario::from_text(&scenario.to_string()).unwrap().run().unwrap();
    let table = run.scenario(&Policies::default()).unwrap().trace().unwrap().operation_table().unwrap();
    let rows: Vec<_> = table.rows().filter(|row| row.measured).collect();
    let metric = |name: &str| run.values(name).unwrap().first().and_then(|run| run.value);
    let count = |keep: &dyn Fn(&OperationRow) -> bool| Some(rows.iter().filter(|row| keep(row)).count() as f64);

    assert_eq!(count(&|row| row.op == "get"), metric("get.count"), "{scenario}");
    assert_eq!(count(&|row| row.group == "web"), metric("ops.count of web"), "{scenario}");
    assert_eq!(count(&|row| row.stale == Some(true)), metric("stale.reads"), "{scenario}");
    for phase in ["before", "during", "after"] {
        assert_eq!(count(&|row| row.phase == Some(phase)), metric(&format!("ops.count in {phase}")), "{scenario}");
    }

    let siblings: Vec<_> = rows.iter().filter_map(|row| row.siblings).collect();
    let mean = siblings.iter().sum::<usize>() as f64 / siblings.len() as f64;
    assert!((mean - metric("siblings.mean").unwrap()).abs() < 1e-5, "{mean} in {scenario}");

    // The metrics' histograms are accurate to 0.8 %.
    let successes = rows.iter().filter(|row| row.op == "get" && row.outcome == Some("ok"));
    let mut latencies: Vec<_> = successes.filter_map(|row| row.latency_ms).collect();
    latencies.sort_by(f64::total_cmp);
    for (name, quantile) in [("p50", 0.5), ("p90", 0.9)] {
        let Some(stored) = metric(&format!("get.latency_ok.{name}")) else { continue };
        let exact = latencies[(quantile * latencies.len() as f64).ceil() as usize - 1];
        assert!((exact / stored - 1.0).abs() < 0.008, "{name}: {exact} against {stored} in {scenario}");
    }

    let replication = &scenario["cluster"]["replication"];
    for row in rows.iter().filter(|row| row.outcome == Some("ok")) {
        let needed = replication[if row.op == "get" { "r" } else { "w" }].as_u64().unwrap();
        assert!(row.replicas.len() as u64 >= needed, "{row:?} in {scenario}");
        assert!(!row.stand_in || replication["quorum"] == "sloppy", "{row:?} in {scenario}");
    }
}

#[test]
#[ignore = "slow: a search"]
fn operations_of_random_runs_add_up_to_their_metrics() {
    for seed in 0..search_size(10, 100) {
        assert_adds_up(&random_run(&mut TestRng::new(seed)));
    }
}

/// With four nodes, N=3 and R=W=3, one crashed owner leaves exactly one choice: the fourth node stands in.
#[test]
fn csv_names_the_replicas_and_marks_a_stand_in() {
    let scenario = r#"{ "version": 2, "duration": "3s",
        "cluster": { "nodes": 4, "replication": { "r": 3, "w": 3, "quorum": "sloppy" } },
        "clients": [{ "name": "app", "rate": "100/s", "keys": 20, "mix": { "update": 1 } }],
        "script": [{ "at": "1s", "for": "2s", "crash": "n2" }] }"#;
    let place = folder(&[("s.json", scenario)]);
    place.run_ok("trace s.json --format csv -o operations.csv");
    let mut rows = place.table("operations.csv");
    rows.retain(|row| row["outcome"] == "ok");
    let in_phase = |phase: &'static str| rows.iter().filter(move |row| row["phase"] == phase);

    assert!(in_phase("before").all(|row| row["stand_in"] == "0" && row["group"] == "app"));
    let owned_by_n2: Vec<_> =
        in_phase("before").filter(|row| row["replicas"].contains("n2")).map(|row| &row["key"]).collect();
    let late = in_phase("during").filter(|row| row["at_ms"].parse::<f64>().unwrap() > 1_100.0);
    let affected: Vec<_> = late.filter(|row| owned_by_n2.contains(&&row["key"])).collect();
    assert!(affected.len() > 50);
    for row in affected {
        let mut replicas: Vec<_> = row["replicas"].split(' ').collect();
        replicas.sort_unstable();
        assert_eq!((replicas, row["stand_in"].as_str()), (vec!["n1", "n3", "n4"], "1"), "{row:?}");
    }
}
