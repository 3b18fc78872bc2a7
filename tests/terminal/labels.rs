//! Tests that the sentences and labels around a table are accurate.

use serde_json::Value as Json;

use super::rows;
use super::table_parser::{cell, entries, outcome};
use crate::common::{Folder, assert_line, copy, folder, one_line, printed, released, root};

fn inputs() -> Folder {
    let place = folder(&[]);
    copy(&root().join("tests/data/claims"), place.path());
    place
}

/// Parses the number that follows `words` in the output.
#[track_caller]
fn number_after(screen: &str, words: &str) -> f64 {
    let line = one_line(screen);
    let (_, rest) = line.split_once(words).unwrap_or_else(|| panic!("no {words:?} in\n{screen}"));
    let digits = rest.split(|letter: char| !letter.is_ascii_digit() && !".,".contains(letter)).next().unwrap();
    digits.replace(',', "").trim_end_matches('.').parse().unwrap()
}

/// A request that arrives at the start of the pause waits for nearly the whole second.
#[test]
fn a_fault_with_too_few_samples_for_p99_has_its_maximum() {
    let place = inputs();
    let sweep = place.ok("sweep pause.json");
    let maximum = |phase| cell(&sweep, "1", phase, "get max").number().unwrap();
    assert!(maximum("before") < 5.0 && (900.0..1005.0).contains(&maximum("n2 paused")), "{sweep}");
    assert!(!one_line(&sweep).contains("paused and after"), "{sweep}");

    let run = place.ok("run pause.json --set sweep=null");
    assert!(cell(&run, "n2 paused", "", "get max").number() > Some(800.0), "{run}");
    let grid = place.ok("sweep pause.json --set n=2 --axis r=1,2 --seeds 1 --set duration=12s");
    assert!(grid.contains("N=2, n2 paused") && grid.contains("get max"), "{grid}");
}

#[test]
fn results_without_the_latencies_of_a_fault_say_so() {
    for release in ["be0eea6", "c970450", "a74fb5d"] {
        let screen = folder(&[]).run(&format!("report {} --text", released(release).join("sweep").display()));
        let screen = one_line(&printed(&screen));
        assert!(
            !screen.contains("within 10%") && (screen.contains("results lack") || screen.contains(" max ")),
            "{screen}"
        );
    }
}

/// The fault ends 20 s before the end of the run.
#[test]
fn a_time_that_has_not_ended_says_how_long_it_has_lasted() {
    let place = inputs();
    let screen = place.ok("sweep hints-off.json -o out");
    assert!(screen.contains("> 20 s") && !screen.contains("never"), "{screen}");
    let stored = &place.json("out/summary.json")["mechanisms"][0]["cells"][1];
    assert!(stored["never"] == true && stored["at_least"].is_null(), "{stored}");

    let unhealed = "unhealed.json --set sweep=null --set cluster.anti_entropy={\"every\":\"1h\"}";
    place.exits(&format!("run {unhealed} --set expect=[\"recovery.time<1h\"] -o run"), 1, &["recovery.time > 1 s"]);
    let reported = one_line(&printed(&place.run("report run --text --show recovery.time")));
    assert_eq!(reported.matches("recovery.time > 1 s").count(), 2, "{reported}");
    assert_eq!(place.ok("sweep unhealed.json").matches("not by background repair").count(), 2);
    assert_line(&place.screen("sweep unhealed.json --set n=2 --axis w=1,2", 0), &["ended before", "in sync"]);
}

/// An OR-set keeps each removal (Shapiro et al. 2011), and a union of siblings does not (Dynamo §4.4).
#[test]
fn only_a_removed_item_that_stays_has_come_back() {
    let place = inputs();
    for command in ["run carts.json -o out", "run carts.json --seeds 2 --details", "run quickstart"] {
        let screen = one_line(&place.ok(command));
        assert!(!screen.contains("came back,") && !screen.contains("items came back"), "{screen}");
    }
    let metrics = &place.json("out/summary.json")["metrics"];
    assert!(metrics["resurrected.items"] == 28 && metrics["resurrected.lasting"] == 0, "{metrics}");
    place.exits("run carts.json --set clients.0.data.set.merge=union", 0, &["removed items came back"]);
}

/// Write-then-read pairs measure 24 to 26 ms. One run has 20 reads in each millisecond after a write.
#[test]
#[ignore = "slow"]
fn a_time_until_visible_needs_reads_near_it() {
    let place = inputs();
    let run = "run visibility.json --set expect=[\"visibility.p999<20ms\"]";
    place.exits(run, 3, &["too few samples", "reads near that time"]);
    let pairs = r#"--set clients.0.mix={"write_then_read":1} --set clients.0.keys=new
        --set cluster.hints=off --set cluster.read_repair=off"#;
    let paired = place.exits(&format!("{run} {pairs}"), 1, &[]);
    assert!((22.0..30.0).contains(&number_after(&paired, "✗ visibility.p999 ")), "{paired}");

    let pooled = place.ok("run visibility.json --seeds 40 --show visibility.p999");
    assert!((21.0..30.0).contains(&number_after(&pooled, "visibility.p999 ")), "{pooled}");
    let simulated = |seeds| {
        let screen = place.ok(&format!("predict visibility.json --trials 10000 --seeds {seeds}"));
        rows(&screen, "99.9 % fresh after, ms")[0][2].parse::<f64>().ok()
    };
    assert_eq!(simulated(3), None);
    assert!(simulated(40).is_some_and(|ms| (21.0..30.0).contains(&ms)));
}

#[test]
fn levels_that_differ_and_disks_without_latency_are_named() {
    let screen = inputs().ok("sweep stores.json --seeds 1");
    assert_eq!(
        [rows(&screen, "riak-3")[0][0], rows(&screen, "scylladb-6")[0][0]],
        ["quorum/quorum", "local_one/local_one"]
    );
    assert!(screen.contains("no disk latency") && !screen.contains("assumed disk"), "{screen}");
    assert!(screen.contains("> 30 s"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn a_number_of_several_seeds_is_per_run_and_says_how_many_runs_had_it() {
    let place = inputs();
    let screen = place.ok("sweep tokens.json");
    let failed = |row| cell(&screen, row, "during", "failed gets").text;
    assert!(failed("1").ends_with("% (6/12)") && failed("256").ends_with('%'), "{screen}");
    assert!(one_line(&screen).contains("in 6 of 12 runs"), "{screen}");
    for command in ["sweep hint-window.json", "sweep hint-window.json --where for=80s"] {
        let screen = place.ok(command);
        assert!(screen.contains("1,227") && !screen.contains("3,681"), "{screen}");
    }
}

/// A recount from the history gives both numbers.
#[test]
#[ignore = "slow"]
fn a_drill_counts_all_regions_and_tells_remote_writes_from_local_ones() {
    let place = inputs();
    assert_line(&place.screen("drill regions.json region-cut", 0), &["96.7%", "stale reads", "another region"]);
    place.exits("drill regions.json region-down", 0, &["7 operations fail", "7 ops"]);
}

#[test]
#[ignore = "slow"]
fn a_drill_names_the_assumptions_that_decide_it() {
    let place = inputs();
    let riak = "drill killed.json node-down=5s --set store=riak-3";
    place.exits(riak, 0, &["No failure is seen", "clients know at once"]);
    let by_effects = one_line(&place.ok(&format!("{riak} --set clients.0.failures_known=by_effects")));
    assert!(by_effects.contains("operations fail") && !by_effects.contains("know at once"), "{by_effects}");

    let killed = place.exits("drill killed.json node-killed=5s -o out", 0, &["unflushed writes"]);
    let settled = place.ok("sweep out/scenario.json --set settle=20min");
    let [keys, later] = [killed, settled].map(|screen| number_after(&screen, "differ until a repair: "));
    assert_eq!(keys, later);
    let repairing = r#"drill killed.json node-killed=5s --set cluster.anti_entropy={"every":"100h"} -o repairing"#;
    place.exits(repairing, 0, &["differ at the end"]);
}

#[test]
fn a_violated_sweep_does_not_ask_for_a_verdict() {
    let screen = inputs().exits(
        "sweep capacity.json --set duration=2s --axis clients.0.rate=1000/s,4000/s",
        1,
        &["✓ 1000/s", "✗ 4000/s"],
    );
    assert!(!screen.contains("more seeds") && !screen.contains('?'), "{screen}");
}

#[test]
fn replicas_are_not_in_sync_while_a_node_is_down() {
    let place = inputs();
    let script = r#"--set script=[{"at":"2s","for":"2s","crash":"n2"},{"at":"25s","crash":"n3"}]"#;
    let run = place.exits(&format!("run hints-off.json --set sweep=null {script}"), 0, &["n3 had not come back"]);
    assert!(!run.contains("in sync"), "{run}");
    assert_line(
        &place.screen(&format!("sweep hints-off.json --seeds 1 {script}"), 0),
        &["time to sync", "does not end"],
    );
}

#[test]
fn the_line_of_what_ran_has_delays_limits_and_multi_gets() {
    let place = inputs();
    let steps = r#"script=[{"name":"a","at":"0.1s","for":"0.1s","crash":"n2"},{"after":"a","plus":"0.5s","for":"0.1s","crash":"n3"}]"#;
    for (set, words) in [
        (steps, "n3 is down for 100 ms from 500 ms after `a`"),
        ("clients.0.operations=5", "up to 50 operations in 1 s"),
        ("clients.0.fan_out=20", "200 ops/s (20 keys per read) for 1 s"),
    ] {
        place.exits(&format!("run killed.json --set duration=1s --set {set}"), 0, &[words]);
    }
}

/// With R=3, two fifths of the gets fail during the fault and contribute no latency samples.
#[test]
#[ignore = "slow"]
fn the_advised_seeds_give_p999_in_every_phase() {
    let place = inputs();
    let table = "sweep nrw.json --where n=3 --where w=1 --set clients.0.rate=1500/s --set clients.0.keys=1000 --set cluster.nodes=8";
    let seeds = number_after(&place.ok(&format!("{table} --seeds 1")), "P99.9 needs --seeds ");
    let screen = place.ok(&format!("{table} --seeds {seeds}"));
    assert!(!screen.contains("needs") && cell(&screen, "3 3 1", "n2 down", "get P99.9").number().is_some(), "{screen}");

    let grid = "sweep grid.json --set n=2 --axis r=1,2 --axis w=1,2 --set duration=5s --set clients.0.rate=2000/s";
    let seeds = number_after(&place.ok(&format!("{grid} --seeds 1 -o few")), "P99.9 needs --seeds ");
    place.ok("plot few --figure fault-quorums --text -o few.svg");
    assert_eq!(number_after(&place.read("few.svg"), "needs --seeds "), seeds);
    assert_eq!(place.json("few/summary.json")["seeds_for_p999"], seeds);
    let screen = place.ok(&format!("{grid} --seeds {seeds}"));
    assert!(!screen.contains("needs") && !screen.contains("get P50") && screen.contains("put P99.9"), "{screen}");
}

/// The fault ends 15 s before the load, and a minute of `settle` follows. The tombstones that n2 lacks are gone.
#[test]
fn no_longer_settle_is_advised_for_copies_that_may_not_return() {
    let screen = inputs().exits("run grace.json", 1, &["still not in sync 75 s after n2 came back"]);
    assert!(!screen.contains("raise `"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn a_report_has_one_window_for_table_and_figure_and_its_harms_stand_out() {
    let place = inputs();
    let screen = place.ok("sweep nrw.json -o out");
    assert_eq!(cell(&screen, "3 3 1", "n2 down", "failed gets").text, "40%");
    place.ok("plot out --figure fault-trade-off --text -o figure.svg");
    let figure = place.read("figure.svg").replace('\n', "");
    assert!(figure.contains(">40%<") && !figure.contains(">20%<") && !figure.contains(">10%<"), "{figure}");

    place.ok("report out -o report.html");
    let page = place.read("report.html");
    assert!(page.contains(r#""harmed":[6,7,8]"#) && page.contains(r#""unseen":"No lost writes seen.""#));
}

#[test]
fn a_column_of_failures_has_one_unit() {
    let place = inputs();
    let screen =
        place.ok("run grid.json --set sweep=null --set r=3 --set duration=20s --set network.loss=0.0001 -o out");
    let after: Json = outcome(&place.json("out/summary.json"), 0, "after", "").clone();
    assert!((1..10).contains(&after["failed"].as_u64().unwrap()), "{screen}");
    let mut failures = entries(&screen).into_iter().filter(|cell| cell.heading.starts_with("failed"));
    assert!(failures.all(|cell| cell.text == "0" || cell.text.ends_with('%')), "{screen}");
}

/// The busy region writes and the quiet one only reads, so a partition makes only the quiet region's reads stale.
#[test]
fn a_drill_shows_the_stale_reads_of_a_quiet_region() {
    let scenario = r#"{ "version": 2, "store": "cassandra-4.1", "duration": "10s", "network": { "between_regions": "40ms" },
      "cluster": { "nodes": 6, "regions": ["us", "eu"],
        "replication": { "n": { "per_region": 3 }, "r": "local_quorum", "w": "local_quorum" } },
      "clients": [{ "name": "busy", "location": "region:us", "rate": "40/s", "keys": 5, "mix": { "get": 1, "put": 1 } },
        { "name": "quiet", "location": "region:eu", "rate": "3/s", "keys": 5, "mix": { "get": 1 } }] }"#;
    let place = folder(&[("x.json", scenario)]);
    place.ok("drill x.json region-cut=10s -o out");
    let summary = place.json("out/summary.json");
    let cut = summary["cases"][0]["rows"].as_array().unwrap().last().unwrap();
    assert!(cut["stale_during"]["fraction"].as_f64() > Some(0.8), "{cut}");

    place.ok("plot out --figure drills -o figure.csv");
    let figure = place.read("figure.csv");
    let is_all_stale = |line: &str| line.contains("stale") && line.split(',').nth(7) == Some("1");
    assert!(figure.lines().filter(|line| is_all_stale(line)).count() > 1, "{figure}");
}

#[test]
fn the_scorecard_of_one_seed_says_that_its_latencies_leave_failures_out() {
    let place = inputs();
    place.ok("sweep pause.json --seeds 1 -o out");
    place.exits("plot out --figure scorecard --no-title -o card.svg", 0, &["of successful requests only"]);
}
