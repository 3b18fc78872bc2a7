//! Tests what a design review needs from a sweep: the cost of replicas, limits, named designs and honest intervals.

use dynamo_sim_plot::Drawing;
use dynamo_sim_plot::facets::{Facets, LineKind};
use dynamo_sim_plot::figure::Scale;
use serde_json::{Value as Json, json};

use super::trade_offs::{drawings, number, run_sweep};
use crate::common::Folder;

fn scenario(seeds: u64, axes: Json) -> Json {
    json!({ "version": 2, "duration": "4s", "cluster": { "nodes": 5, "replication": { "quorum": "strict" } },
        "network": { "client": "0ms", "within_region": { "exponential": { "mean": "5ms" } } },
        "clients": [{ "count": 8, "rate": "600/s", "keys": 5, "mix": { "get": 1, "put": 1 } }],
        "sweep": { "seeds": seeds, "axes": axes } })
}

fn curves(folder: &Folder, name: &str) -> Facets {
    match drawings(folder).into_iter().find(|drawing| drawing.caption().name == name) {
        Some(Drawing::Facets(curves)) => curves,
        other => panic!("{other:?}"),
    }
}

fn designs() -> Json {
    json!([{ "name": "design", "points": [{ "label": "fast", "set": { "r": 1, "w": 1 } }, { "label": "safe", "set": {} }] }])
}

/// A coordinator is always one of five replicas, but not always one of three. With R=1, neither guarantees fresh reads.
#[test]
fn more_replicas_do_not_dominate_fewer() {
    let mut scenario = scenario(8, json!({ "n": [3, 5] }));
    scenario["cluster"]["replication"]["r"] = json!(1);
    scenario["clients"][0]["mix"] = json!({ "get": 1 });
    let frontier = &run_sweep(&scenario).json("out/summary.json")["frontier"];
    assert_eq!((&frontier["best"], &frontier["trade_offs"][0]["by"]), (&json!([0, 1]), &json!(1)), "{frontier}");
}

#[test]
fn more_nodes_do_not_dominate_fewer() {
    let mut scenario = scenario(8, json!({ "nodes": [3, 9] }));
    scenario["cluster"]["storage"] = json!({ "read": "2ms", "write": "0ms", "workers": 1 });
    scenario["network"]["within_region"] = json!("0ms");
    scenario["clients"] = json!([{ "rate": "400/s", "mix": { "get": 1 } }]);
    let frontier = &run_sweep(&scenario).json("out/summary.json")["frontier"];
    assert_eq!((&frontier["best"], &frontier["trade_offs"][0]["by"]), (&json!([0, 1]), &json!(1)), "{frontier}");
}

#[test]
fn each_panel_has_the_limits_that_apply_to_it() {
    let mut scenario = scenario(1, json!({ "r": [1, 2], "w": [1, 2] }));
    scenario["expect"] = json!(["get.latency.p99 < 700ms", "put.latency.p99 < 900ms", "stale.fraction < 90%"]);
    let figure = curves(&run_sweep(&scenario), "trade-off");
    let limits = figure.panels().map(|panel| {
        let lines = panel.lines.iter().filter(|line| line.kind == LineKind::Limit);
        lines.map(|line| line.dots[0].point.x.max(line.dots[0].point.y)).collect()
    });
    assert_eq!(limits.collect::<Vec<Vec<_>>>(), [[700.0, 0.9], [900.0, 0.9]]);
}

#[test]
fn named_designs_are_labelled_points() {
    let folder = run_sweep(&scenario(1, designs()));
    for name in ["trade-off", "trade-off-get", "trade-off-put"] {
        for panel in curves(&folder, name).panels() {
            let points: Vec<_> = panel.lines.iter().map(|line| (&line.name[..], line.dots.len())).collect();
            assert_eq!(points, [("fast", 1), ("safe", 1)]);
        }
    }
}

#[test]
fn interval_of_a_percentile_does_not_depend_on_its_limit() {
    let mut scenario = scenario(5, designs());
    scenario["expect"] = json!(["put.latency.p99 < 200ms"]);
    let folder = run_sweep(&scenario);
    let rows = folder.table("out/summary.csv");
    for setting in folder.json("out/summary.json")["answer"]["settings"].as_array().unwrap() {
        let row = &rows[setting["setting"].as_u64().unwrap() as usize];
        for end in ["low", "high"] {
            let in_table = number(row, &format!("pooled.put.latency.p99_ms.{end}"));
            assert!((setting["bounds"][0][end].as_f64().unwrap() / in_table - 1.0).abs() < 1e-3, "{setting}");
        }
    }
}

#[test]
fn load_without_reads_gets_no_figure_of_stale_reads() {
    let mut scenario = scenario(1, json!({ "w": [1, 3], "script.0.for": ["200ms", "500ms", "1s", "2s"] }));
    scenario["clients"][0]["mix"] = json!({ "put": 1 });
    scenario["script"] = json!([{ "at": "1s", "for": "1s", "crash": "n1" }]);
    let folder = run_sweep(&scenario);
    let all = drawings(&folder);
    assert!(all.iter().all(|drawing| !drawing.caption().title.contains("Stale")));
    // One decade needs no logarithmic axis.
    let failures = all.iter().find(|drawing| drawing.caption().name == "failures");
    assert!(matches!(failures, Some(Drawing::Facets(curves)) if curves.x[0].scale == Scale::Linear), "{failures:?}");

    let drawn = folder.run_ok("plot out --all --format svg");
    assert!(drawn.contains("failures") && !drawn.contains("stale"), "{drawn}");
}

#[test]
fn long_times_are_drawn_in_seconds_and_exported_in_milliseconds() {
    let mut scenario = scenario(1, json!({ "network.client": ["1s", "3s", "8s"] }));
    scenario["clients"] = json!([{ "rate": "20/s", "mix": { "get": 1 }, "timeout": "1min" }]);
    scenario["settle"] = json!("30s");
    let folder = run_sweep(&scenario);
    folder.run_ok("plot out --y get.latency.p50 --text -o p.svg");
    folder.run_ok("plot out --y get.latency.p50 -o p.csv");
    assert!(folder.read("p.svg").contains("gets (s)") && !folder.read("p.svg").contains("(ms)"));
    assert!((number(&folder.table("p.csv")[2], "y") / 16_000.0 - 1.0).abs() < 0.01);
}

#[test]
fn every_figure_names_what_was_varied() {
    let mut scenario = scenario(1, json!({ "coordination.peer_timeout": ["100ms", "20ms"] }));
    scenario["cluster"]["replication"] = json!({ "r": 1, "w": 1 });
    scenario["show"] = json!({ "metrics": ["tail"] });
    let folder = run_sweep(&scenario);
    folder.run_ok("plot out --all --format svg --text -o figures");
    for path in crate::common::entries(folder.join("figures")) {
        assert!(crate::common::read(&path).contains("peer_timeout"), "{path:?}");
    }
}
