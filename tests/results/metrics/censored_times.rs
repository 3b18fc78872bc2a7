//! Tests censored times: durations that have not ended when the run does. No view may show them as if they were short.
//! Also tests that each time metric measures only what its label says.

use dynamo_sim::{Scenario, Status};
use rayon::prelude::*;
use serde_json::{Value as Json, json};

use super::{assert_near, assert_output, csv_column};
use crate::common::{Folder, TestRng, copy_fixtures, folder, one_line, run};

fn inputs() -> Folder {
    copy_fixtures(&["numbers"])
}

#[test]
fn unfinished_gossip_and_hints_meet_no_bound() {
    let folder = inputs();
    let quorums = "--set n=3 --set r=2 --set w=2";
    assert_output(
        &folder,
        &format!("choose gossip-short.json {quorums} --require 'gossip.convergence.time<8.5s'"),
        1,
        &[],
    );
    assert_output(&folder, "run drain-never.json -o out", 1, &["✗ hints.drain_time > 20 s"]);
    assert_eq!(folder.json("out/summary.json")["metrics"].get("hints.drain_time_ms"), Some(&Json::Null));
}

#[test]
fn under_replicated_write_gives_lower_bound_and_incomplete_cdf() {
    let folder = inputs();
    assert_output(&folder, "run vulnerable.json -o out", 3, &["vulnerability.max ≥ 4,977 ms"]);
    assert_output(
        &folder,
        "report out --text --show vulnerability.p50 --show vulnerability.max",
        0,
        &["max ≥ 4,977 ms"],
    );
    assert_output(&folder, "run vulnerable.json --set expect=[\"vulnerability.max<4s\"]", 1, &["at least 4.97"]);
    assert_output(
        &folder,
        "plot out --y vulnerability -o cdf.csv --no-title",
        0,
        &["unfinished", "ranked as the largest"],
    );
    // Each key is written once, so the writes with fewer than N replicas at the end are those that never had N.
    let lacking = folder.json("out/summary.json")["metrics"]["copies.below_n_end"].as_f64().unwrap();
    assert_near(&[csv_column(&folder, "cdf.csv", &[], "y").into_iter().fold(0.0, f64::max)], &[1.0 - lacking], 1e-3);
}

#[test]
fn median_reports_number_of_censored_runs() {
    let folder = inputs();
    assert_output(
        &folder,
        "sweep never.json --where r=1 --show convergence.time -o out",
        0,
        &["(unfinished in 3 runs)"],
    );
    let times = csv_column(&folder, "out/runs.csv", &[], "convergence.time_ms");
    assert_eq!(times.iter().filter(|time| time.is_infinite()).count(), 3);
}

#[test]
fn older_format_does_not_show_pending_hints_as_drained() {
    let folder = inputs();
    folder.run_ok("run drain-never.json --set expect=null -o out");
    let mut summary = folder.json("out/summary.json");
    summary["metrics"]["hints.drain_time_ms"] = json!(1050.0);
    crate::common::replace_result_file(&folder.join("out"), "summary.json", &summary.to_string());
    crate::common::edit_sealed_manifest(&folder.join("out"), |manifest| manifest["format"] = json!(11));
    assert_output(&folder, "report out --text --show hints.drain_time", 0, &["hints.drain_time > 20 s"]);
}

#[test]
fn gossip_rounds_do_not_count_streaming() {
    let folder = inputs();
    folder.run_ok("sweep gossip-data.json --seeds 3 -o out");
    let [rounds, moves] = ["gossip.convergence.rounds", "movement.time_ms"]
        .map(|column| csv_column(&folder, "out/summary.csv", &[], column));
    // Push-pull gossip informs 32 nodes in about log3(32) rounds.
    assert!(rounds.iter().all(|count| *count == rounds[0] && (3.0..=4.0).contains(count)), "{rounds:?}");
    assert!(moves[2] > 10e3, "{moves:?}");
}

#[test]
fn ineffective_fault_does_not_reset_hint_drain_time() {
    for blip in ["", "--set script.blip=null"] {
        assert_output(
            &inputs(),
            &format!("run drain-blip.json {blip}"),
            0,
            &["hints.drain_time 26,669 ms", "of down 26,669 ms"],
        );
    }
}

#[test]
fn full_scan_and_merkle_sync_transfer_same_values() {
    let folder = inputs();
    folder.run_ok("sweep full-scan.json --where depth=10 --seeds 1 -o out");
    let [trees, scan] = ["bytes", "full_scan_bytes"]
        .map(|metric| csv_column(&folder, "out/runs.csv", &[], &format!("anti_entropy.{metric}")));
    // A full scan sends a list of 4,096 keys with their hashes, which takes 98 kB, and the Merkle trees never take
    // more. Both methods send the same values, so their totals differ by at most that much.
    assert!(
        trees.iter().zip(&scan).all(|(trees, scan)| (0.0..98_400.0).contains(&(scan - trees))),
        "{trees:?} {scan:?}"
    );
}

#[test]
fn observer_restart_does_not_inflate_detection_latency() {
    let folder = inputs();
    for restart in ["", r#",{"at":"35s","for":"1s","crash":"n3"}"#] {
        let script = format!(r#"--set script=[{{"at":"10s","crash":"n2"}}{restart}] --set duration=90s"#);
        assert_output(&folder, &format!("run detect.json {script}"), 0, &["detection.latency.max 18,920 ms"]);
    }
}

/// Generates a scenario that, for some seeds, ends while hints, replication, gossip or suspicions are still pending.
fn random_short_scenario(rng: &mut TestRng) -> Json {
    let (kind, target) = rng.pick(&[("crash", json!("1 of all")), ("cut", json!([["n1"], ["n2", "n3"]]))]);
    let fault = json!({ "at": "200ms", "for": format!("{}ms", rng.between(500, 1_800)), kind: target });
    json!({ "version": 2, "duration": "2s", "settle": rng.pick(&["0s", "300ms", "5s"]),
        "cluster": { "nodes": 5, "hints": { "scan_every": "500ms" }, "membership": { "gossip_every": "300ms" }, "storage": { "write": "1ms" } },
        "clients": [{ "rate": "150/s", "stop": "1900ms", "keys": 200, "mix": { "get": 1, "put": 2 } }],
        "script": [fault, { "at": "1s", "leave": "n5" }], "sweep": { "seeds": 6, "axes": { "w": [1, 2] } } })
}

/// Returns the inconsistencies found for a randomly chosen time metric, and whether any run censored it.
fn find_inconsistencies(seed: u64) -> (Vec<String>, bool) {
    let mut rng = TestRng::new(seed);
    let names = "hints.drain_time hints.age_max vulnerability.max vulnerability.mean vulnerability.p90 convergence.time \
                 recovery.time movement.time gossip.convergence.time detection.mistake.max detection.latency.mean";
    let name = rng.pick(&names.split_whitespace().collect::<Vec<_>>());
    let (limit, folder) =
        (rng.pick(&[300.0, 1e3, 1e5]), folder(&[("s.json", &random_short_scenario(&mut rng).to_string())]));
    let bound = format!("{name} < {limit}ms");
    assert_output(&folder, &format!("sweep s.json --show {name} -o plain"), 0, &[]);
    let cells = |out: &str| {
        let summary = folder.json(&format!("{out}/summary.json"));
        summary["columns"].as_array().unwrap().iter().find(|entry| entry["of"] == name).unwrap()["cells"].clone()
    };
    let rounded = |out: &str| {
        let numbers = |cell: &Json| {
            ["value", "at_least", "runs_unfinished"].map(|key| cell[key].as_f64().map(|number| number as f32))
        };
        cells(out).as_array().unwrap().iter().map(numbers).collect::<Vec<_>>()
    };
    let (mut errors, mut is_censored) = (Vec::new(), false);
    for command in [&["sweep"][..], &["choose", "--budget", "6"]] {
        let out = command[0];
        run(
            &[command, &["s.json", "--require", &bound, "--show", name, "--by", name, "-o", out]].concat(),
            folder.path(),
        );
        let summary = folder.json(&format!("{out}/summary.json"));
        let met = summary["answer"]["settings"].as_array().unwrap().iter().filter(|entry| entry["fit"] == "meets");
        let passed = summary["expect"].as_array().unwrap().iter().filter(|entry| entry["held"] == true);
        for setting in met.chain(passed).map(|entry| entry["setting"].as_u64().unwrap() as usize) {
            let cell = &cells(out)[setting];
            let is_within = cell["value"].as_f64().is_some_and(|value| value < limit)
                && (cell["runs_unfinished"].is_null() || name.ends_with("p90"));
            errors.extend((!is_within).then(|| format!("draw {seed}: {out} meets {bound} beside {cell}")));
        }
    }
    errors.extend(
        (rounded("sweep") != rounded("plain"))
            .then(|| format!("draw {seed}: a bound changes {name}: {}", cells("sweep"))),
    );
    for setting in ["0", "1"] {
        let column = format!("{name}_ms");
        let has_any = folder.read("plain/runs.csv").contains(&column);
        let read_column =
            |file: &str| if has_any { csv_column(&folder, file, &[("setting", setting)], &column) } else { Vec::new() };
        let (mut runs, cell) = (read_column("plain/runs.csv"), &cells("plain")[setting.parse::<usize>().unwrap()]);
        runs.sort_by(f64::total_cmp);
        let unfinished = runs.iter().filter(|time| time.is_infinite()).count() as u64;
        let counted = cell["runs_unfinished"].as_u64().unwrap_or(if cell["never"] == true { 6 } else { 0 });
        let median = runs.first().map(|_| runs[(runs.len() - 1) / 2].midpoint(runs[runs.len() / 2]));
        let is_median =
            |stored: &f64| median.is_some_and(|expected| expected == *stored || (expected - stored).abs() < 1e-5);
        if counted != unfinished || !read_column("plain/summary.csv").iter().all(is_median) {
            errors.push(format!(
                "draw {seed}: {name} is {cell} and {:?}, but the runs have {runs:?}",
                read_column("plain/summary.csv")
            ));
        }
        is_censored |= unfinished > 0;
    }
    (errors, is_censored)
}

/// Set `NUMBER_DRAWS=500` for a wider search.
#[test]
#[expect(clippy::disallowed_methods, reason = "the variable only says how many cases are drawn")]
#[ignore = "slow: a search"]
fn random_time_bounds_agree_with_tables() {
    let last = std::env::var("NUMBER_DRAWS").map_or(16, |draws| draws.parse().unwrap());
    let (errors, are_censored): (Vec<_>, Vec<bool>) = (1..=last).into_par_iter().map(find_inconsistencies).unzip();
    assert!(errors.concat().is_empty(), "{}", errors.concat().join("\n"));
    assert!(are_censored.contains(&true) && are_censored.contains(&false));
}

/// Returns a scenario with a fault that lasts until 1 s. If the put misses C, then D stores a hint for it, which it
/// sends only when a step tells it to.
fn pending_hint_scenario((kind, target): &(&str, Json), steps: &[Json]) -> Scenario {
    let first = [
        json!({ "name": "first", "at": "100ms", "for": "900ms", *kind: target }),
        json!({ "at": "200ms", "client": "a", "put": { "key": "K", "value": "v", "via": "A" } }),
    ];
    let file = json!({
        "version": 2, "settle": "2s", "network": { "within_region": "1ms" }, "keys": { "K": { "at": "5deg" } },
        "untested": "passes",
        "cluster": {
            "nodes": ["A", "B", "C", "D"], "detector": "perfect", "anti_entropy": "off", "hints": { "scan_every": "never" },
            "ring": { "tokens": { "A": ["10deg"], "B": ["100deg"], "C": ["200deg"], "D": ["300deg"] } } },
        "script": ([&first[..], steps].concat()),
        "expect": [{ "metric": "recovered.after", "step": "first", "below": "3s" }]
    });
    Scenario::from_text(&file.to_string()).unwrap()
}

#[track_caller]
fn assert_run_output(scenario: &Scenario, status: Status, part: &str) {
    let run = scenario.run().unwrap();
    let output = one_line(&anstream::adapter::strip_str(&run.text(100)).to_string());
    assert!(run.status() == status && output.contains(part), "{output}");
}

#[test]
fn second_fault_does_not_end_recovery() {
    let send = json!({ "at": "3s", "run": { "task": "hints", "node": "D" } });
    let faults = [
        ("crash", json!("C")),
        ("pause", json!("C")),
        ("cut", json!([["C"], ["A", "B", "D"]])),
        ("cut", json!([["A"], ["C"]])),
        ("link", json!({ "from": "A", "to": "C", "loss": 1 })),
        ("link", json!({ "from": "C", "to": "all", "loss": 1 })),
        ("link", json!({ "from": "A", "to": "C", "extra": "300ms" })),
    ];
    for (first, node) in faults.iter().flat_map(|first| [(first, "C"), (first, "D")]) {
        let permanent = pending_hint_scenario(first, &[json!({ "at": "1010ms", "crash": node })]);
        assert_run_output(&permanent, Status::Inconclusive, "> 2.01 s");
        for (kind, target) in [("crash", json!(node)), ("pause", json!(node)), ("cut", json!([["C"], ["D"]]))] {
            let second = json!({ "at": "2s", "for": "500ms", kind: target });
            let temporary = pending_hint_scenario(first, &[second, send.clone()]);
            // The first fault ends at 1 s, and the hint is delivered just after 3 s. Recovery is polled every 100 ms,
            // so it is seen at 3.1 s, which is 2.1 s after the fault.
            assert_run_output(&temporary, Status::Passed, "recovered.after of first 2.1 s");
        }
    }
}

#[test]
fn every_fault_repetition_has_recovery() {
    let send = json!({ "at": "3s", "run": { "task": "hints", "node": "D" } });
    let faults = [
        ("crash", json!("C")),
        ("pause", json!("C")),
        ("cut", json!([["C"], ["A", "B", "D"]])),
        ("link", json!({ "from": "A", "to": "C", "loss": 1 })),
    ];
    for first in &faults {
        let scenario = pending_hint_scenario(first, std::slice::from_ref(&send));
        // Only the first repetition causes a hint. The second comes after its delivery, before it, or without a gap.
        for every in ["4s", "1500ms", "900ms"] {
            let repeated = scenario.clone().set("script.first.repeat", json!({ "every": every, "times": 2 })).unwrap();
            // The first repetition ends at 1 s. The recovery poll at 3.1 s, 2.1 s later, sees that its hint is gone.
            assert_run_output(&repeated, Status::Passed, "recovered.after of first 2.1 s");
        }
    }
}

#[test]
fn notice_counts_fault_repetitions_that_had_no_effect() {
    let file = json!({
        "version": 2, "cluster": { "nodes": 3, "anti_entropy": "off", "hints": "off" },
        "script": [
            { "name": "once", "at": "1s", "for": "1s", "disk_error": { "nodes": "n2", "on": "write" }, "repeat": { "every": "2s", "times": 3 } },
            { "name": "idle", "at": "2s", "for": "1s", "disk_error": { "nodes": "n3", "on": "write" }, "repeat": { "every": "2s", "times": 3 } },
            { "at": "1500ms", "client": "a", "put": { "key": "K", "value": "v", "via": "n1" } }
        ]
    });
    let folder = folder(&[("s.json", &file.to_string())]);
    assert_output(&folder, "run s.json", 0, &["no effect", "! faults that had no effect: idle", "once (2 of 3"]);
    let turns =
        "--set script.once.repeat=null --set script.once.disk_error.nodes=all --set script.once.in_turn.wait=1s";
    assert_output(&folder, &format!("run s.json {turns} --format json"), 0, &["no effect: idle", "once (2 of 3"]);
}

#[test]
fn network_fault_recovery_ignores_nodes_it_never_isolated() {
    let down_throughout = (("cut", json!([["C"], ["A", "B", "D"]])), "50ms");
    let on_no_side = (("cut", json!([["B"], ["D"]])), "150ms");
    let within_the_timeout = (("link", json!({ "from": "A", "to": "C", "extra": "1ms" })), "150ms");
    for (first, crash_time) in [down_throughout, on_no_side, within_the_timeout] {
        let scenario = pending_hint_scenario(&first, &[json!({ "at": crash_time, "crash": "C" })]);
        // Recovery is polled every 100 ms, so this is the shortest time that can be reported.
        assert_run_output(&scenario, Status::Passed, "recovered.after of first 100 ms");
    }
}

#[test]
#[ignore = "slow"]
fn mean_and_median_of_lower_bounds_cover_all_runs() {
    let folder = inputs();
    folder.run_ok("sweep vulnerable.json --seeds 5 --set expect=null --show vulnerability.mean --long -o out");
    let mut lower_bounds =
        csv_column(&folder, "out/slices.csv", &[("metric", "vulnerability.mean"), ("window", "all")], "at_least");
    lower_bounds.sort_by(f64::total_cmp);
    for (over, lower_bound) in [("mean", lower_bounds.iter().sum::<f64>() / 5.0), ("median", lower_bounds[2])] {
        for (limit, status) in [(lower_bound - 0.01, 1), (lower_bound + 0.01, 3)] {
            let expect = json!([{ "metric": "vulnerability.mean", "below": format!("{limit:.3}ms"), "over": over }]);
            assert_output(&folder, &format!("sweep vulnerable.json --seeds 5 --set expect={expect}"), status, &[]);
        }
    }
}

#[test]
#[ignore = "slow"]
fn compare_and_figure_data_mark_censored_times() {
    let file = json!({
        "version": 2, "duration": "2s", "settle": "1s", "series": ["vulnerability.max"],
        "cluster": { "nodes": 4, "detector": "perfect", "read_repair": "off", "hints": { "scan_every": "200ms" } },
        "clients": [{ "rate": "200/s", "keys": 30, "mix": { "get": 1, "put": 1 } }],
        "script": [{ "at": "300ms", "for": "500ms", "crash": "n2" }]
    });
    let folder = folder(&[("s.json", &file.to_string())]);
    folder.run_ok("sweep s.json --seeds 8 -o old");
    folder.run_ok("sweep s.json --seeds 8 --set cluster.hints.scan_every=never -o new");
    let changes: Json = serde_json::from_str(&folder.assert_exit("compare old new --format json", 1, &[])).unwrap();
    let rows: Vec<_> = ["rows", "also_changed"].iter().flat_map(|key| changes[key].as_array().unwrap()).collect();
    for name in ["all copies back after", "hints.age_max"] {
        let row = rows.iter().find(|row| row["measure"] == name).expect(name);
        assert!(row["old"].is_number() && row["new"].is_null(), "{row}");
    }
    assert_output(
        &folder,
        "compare old new",
        1,
        &["ms (unfinished in 1 run) worse", "unfinished recoveries excluded", "unfinished in 8 runs"],
    );
    assert_output(
        &folder,
        "plot new --y vulnerability.max --x time -o time.svg",
        0,
        &["run: vulnerability.max from 0 s to 1 s"],
    );
    folder.run_ok("sweep s.json --seeds 2 --axis cluster.hints.scan_every=200ms,never -o both");
    assert_output(&folder, "plot both --y hints.drain_time --format csv", 0, &["Not reached"]);
}
