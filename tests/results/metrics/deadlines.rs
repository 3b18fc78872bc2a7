//! Tests `slower_than(T)`, the fraction of operations that miss a deadline.

use dynamo_sim::{OperationRow, Scenario};
use serde_json::json;

use super::{CUT, assert_output, plotted_values};
use crate::common::{TestRng, folder};

fn random_scenario(rng: &mut TestRng) -> String {
    let group = |name: &str, rng: &mut TestRng| {
        json!({ "name": name, "rate": format!("{}/s", rng.between(100, 300)), "keys": 20, "timeout": "300ms",
            "retries": rng.between(0, 1), "mix": { "get": 2, "put": 2, "delete": 1 } })
    };
    let fault = rng.pick(&[json!({ "crash": ["n1", "n2"] }), json!({ "pause": "n1" })]);
    let mut step = json!({ "at": "1s", "for": "700ms" });
    step.as_object_mut().unwrap().extend(fault.as_object().unwrap().clone());
    json!({ "version": 2, "warmup": "200ms", "duration": "3s", "seed": rng.between(1, 1_000),
      "cluster": { "nodes": rng.between(3, 5), "replication": { "quorum": rng.pick(&["strict", "sloppy"]) } },
      "network": { "within_region": { "exponential": { "mean": format!("{}ms", rng.between(1, 8)) } } },
      "clients": [group("web", rng), group("batch", rng)], "script": [step] })
    .to_string()
}

#[test]
fn fraction_over_a_deadline_matches_a_recount() {
    let mut rng = TestRng::new(7);
    for _ in 0..4 {
        let mut scenario = Scenario::from_text(&random_scenario(&mut rng)).unwrap();
        let operations: Vec<OperationRow> = scenario.trace().unwrap().operation_table().unwrap().rows().collect();
        let mut cases = Vec::new();
        for _ in 0..12 {
            let op = rng.pick(&["get", "put", "delete", "ops"]);
            let window = rng.pick(&["all", "before", "during", "after"]);
            let group = rng.pick(&[None, Some("web"), Some("batch")]);
            let ms = rng.between(2, 40);
            let clients = group.map_or(String::new(), |name| format!(" of {name}"));
            let query = format!("{op}.slower_than({ms}ms) in {window}{clients}");
            scenario = scenario.show(&query).unwrap();
            cases.push((query, op, window, group, ms as f64));
        }

        let run = scenario.run().unwrap();
        for (query, op, window, group, ms) in cases {
            let is_selected = |row: &&OperationRow| {
                (op == "ops" || row.op == op)
                    && group.is_none_or(|name| row.group == name)
                    && if window == "all" { row.measured } else { row.phase == Some(window) }
            };
            let selected: Vec<_> = operations.iter().filter(is_selected).collect();
            let recount = |ms: f64| {
                let slow = selected.iter().filter(|row| row.outcome != Some("ok") || row.latency_ms > Some(ms));
                slow.count() as f64 / selected.len() as f64
            };
            // A cell of the histogram is 0.1 % wide, and files have six decimals.
            let allowed = recount(ms * 1.001) - 1e-6..=recount(ms / 1.001) + 1e-6;
            let value = run.metric(&query).unwrap();
            assert!(allowed.contains(&value), "{query} is {value}, not in {allowed:?}");
        }
    }
}

#[test]
fn multi_get_is_slow_if_any_of_its_gets_is() {
    let scenario = json!({ "version": 2, "duration": "2s",
      "cluster": { "nodes": 3, "replication": { "r": 1 }, "reads": { "ask": "needed" }, "storage": { "workers": 1000,
        "read": { "mixture": [{ "weight": 9, "of": "1ms" }, { "weight": 1, "of": "50ms" }] } } },
      "clients": [{ "rate": "1000/s", "fan_out": 5, "mix": { "get": 1 } }] });
    let scenario = Scenario::from_text(&scenario.to_string()).unwrap();
    let run = scenario.show("multi_get.slower_than(20ms)").unwrap().run().unwrap();
    // 1 − 0.9⁵ = 0.41. Four standard errors of 2,000 multi-gets are 0.044.
    let value = run.metric("multi_get.slower_than(20ms) in all").unwrap();
    assert!((value - 0.41).abs() < 0.044, "{value}");
}

/// With R=2, the gets of `east` fail for a third of the run. All other gets take a few milliseconds.
#[test]
fn finished_sweep_answers_for_any_deadline() {
    let place = folder(&[("cut.json", CUT)]);
    assert_output(&place, "sweep cut.json --seeds 5 -o out", 0, &[]);
    assert_eq!(plotted_values(&place, "--y 'get.slower_than(500ms) in during of west' --x r", &[]), [0.0, 0.0]);
    let whole_run = plotted_values(&place, "--y get.slower_than(1500ms) --x r", &[]);
    assert!(whole_run[0] == 0.0 && (whole_run[1] - 1.0 / 6.0).abs() < 0.05, "{whole_run:?}");

    let choice = place.json_output("choose out --require get.slower_than(1500ms)<5%", 0);
    assert_eq!(choice["answer"]["best"], json!([0]));
    assert_output(
        &place,
        "run cut.json --set sweep=null --set r=2 --set expect=[\"get.slower_than(1500ms)<5%\"]",
        1,
        &[],
    );
}

#[test]
fn compare_tests_a_deadline_that_one_side_recorded() {
    let place = folder(&[("cut.json", CUT)]);
    place.run_ok("sweep cut.json --seeds 5 --set sweep.axes=[] --set r=1 -o old");
    place.run_ok("sweep cut.json --seeds 5 --set sweep.axes=[] --set r=2 --show get.slower_than(1500ms) -o new");
    let report = place.json_output("compare old new", 1);
    let row =
        report["rows"].as_array().unwrap().iter().find(|row| row["measure"] == "get.slower_than(1500ms)").unwrap();
    assert_eq!((&row["old"], &row["verdict"]), (&json!(0.0), &json!("worse")), "{row}");
}
