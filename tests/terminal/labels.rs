//! Tests that the sentences and labels around a table are accurate.

use serde_json::Value as Json;

use super::rows;
use super::table_parser::{cell, outcome, parse_entries};
use crate::common::{Folder, assert_line, combined_output, copy, folder, one_line, released_path, root};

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
fn fault_phase_shows_maximum_if_too_short_for_p99() {
    let place = inputs();
    let sweep = place.run_ok("sweep pause.json");
    let maximum = cell(&sweep, "1", "n2 paused", "get max").number().unwrap();
    assert!((900.0..1005.0).contains(&maximum), "{sweep}");

    let run = place.run_ok("run pause.json --set sweep=null");
    assert!(cell(&run, "n2 paused", "", "get max").number() > Some(800.0), "{run}");
    let grid = place.run_ok("sweep pause.json --set n=2 --axis r=1,2 --seeds 1 --set duration=12s");
    assert!(grid.contains("N=2, n2 paused") && grid.contains("get max"), "{grid}");
}

#[test]
fn old_results_note_missing_fault_latencies() {
    for release in ["be0eea6", "c970450", "a74fb5d"] {
        let screen = folder(&[]).run(&format!("report {} --text", released_path(release).join("sweep").display()));
        let screen = one_line(&combined_output(&screen));
        assert!(
            !screen.contains("within 10%") && (screen.contains("not recorded") || screen.contains(" max ")),
            "{screen}"
        );
    }
}

/// The fault ends 20 s before the end of the run.
#[test]
fn censored_time_shows_elapsed_lower_bound() {
    let place = inputs();
    let screen = place.run_ok("sweep hints-off.json -o out");
    assert!(screen.contains("> 20 s") && !screen.contains("never"), "{screen}");
    let stored = &place.json("out/summary.json")["mechanisms"][0]["cells"][1];
    assert!(stored["never"] == true && stored["at_least"].is_null(), "{stored}");

    let unhealed = "unhealed.json --set sweep=null --set cluster.anti_entropy={\"every\":\"1h\"}";
    place.assert_exit(
        &format!("run {unhealed} --set expect=[\"recovery.time<500ms\"] -o run"),
        1,
        &["recovery.time > 1 s"],
    );
    let reported = one_line(&combined_output(&place.run("report run --text --show recovery.time")));
    assert_eq!(reported.matches("recovery.time > 1 s").count(), 2, "{reported}");
    place.assert_exit("sweep unhealed.json", 0, &["In 2 of 2 settings", "stalled"]);
    assert_line(&place.run_expecting("sweep unhealed.json --set n=2 --axis w=1,2", 0), &["ended before", "in sync"]);
}

/// An OR-set keeps each removal (Shapiro et al. 2011), and a union of siblings does not (Dynamo §4.4).
#[test]
fn only_lasting_resurrections_are_reported() {
    let place = inputs();
    for command in ["run carts.json -o out", "run carts.json --seeds 2 --details", "run quickstart"] {
        let screen = one_line(&place.run_ok(command));
        assert!(!screen.contains("reappeared"), "{screen}");
    }
    let metrics = &place.json("out/summary.json")["metrics"];
    assert!(metrics["resurrected.items"] == 28 && metrics["resurrected.lasting"] == 0, "{metrics}");
    place.assert_exit("run carts.json --set clients.0.data.set.merge=union", 0, &["removed items reappeared"]);
}

/// Measured with write-then-read pairs, `visibility.p999` is 24 to 26 ms. Without such pairs, one run has only 20 reads
/// per millisecond of delay after a write, which is too few to estimate it.
#[test]
#[ignore = "slow"]
fn visibility_time_needs_reads_near_that_time() {
    let place = inputs();
    let run = "run visibility.json --set expect=[\"visibility.p999<20ms\"]";
    let unpaired = place.assert_exit(run, 3, &["too few reads"]);
    assert!(number_after(&unpaired, "the value is at least ") < 20.0, "{unpaired}");
    let pairs = r#"--set clients.0.mix={"write_then_read":1} --set clients.0.keys=new
        --set cluster.hints=off --set cluster.read_repair=off"#;
    let paired = place.assert_exit(&format!("{run} {pairs}"), 1, &[]);
    assert!((22.0..30.0).contains(&number_after(&paired, "✗ visibility.p999 ")), "{paired}");

    let pooled = place.run_ok("run visibility.json --seeds 40 --show visibility.p999");
    assert!((21.0..30.0).contains(&number_after(&pooled, "visibility.p999 ")), "{pooled}");
    let simulated = |seeds| {
        let screen = place.run_ok(&format!("predict visibility.json --trials 10000 --seeds {seeds}"));
        rows(&screen, "99.9 % fresh after, ms")[0][2].parse::<f64>().ok()
    };
    assert_eq!(simulated(3), None);
    assert!(simulated(40).is_some_and(|ms| (21.0..30.0).contains(&ms)));
}

#[test]
fn output_notes_differing_levels_and_zero_disk_latency() {
    let screen = inputs().run_ok("sweep stores.json --seeds 1");
    assert_eq!([rows(&screen, "riak-3")[0][0], rows(&screen, "scylladb-6")[0][0]], ["quorum", "local_one"]);
    assert!(screen.contains("no disk latency") && !screen.contains("assumed disk"), "{screen}");
    assert!(screen.contains("> 30 s"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn multi_seed_values_are_per_run_with_affected_run_count() {
    let place = inputs();
    let screen = place.run_ok("sweep tokens.json");
    let failed = |row| cell(&screen, row, "during", "failed gets").text;
    assert!(failed("1").ends_with("% (6/12)") && failed("256").ends_with('%'), "{screen}");
    assert!(one_line(&screen).contains("in 6 of 12 runs"), "{screen}");
    for command in ["sweep hint-window.json", "sweep hint-window.json --where for=80s"] {
        let screen = place.run_ok(command);
        assert!(screen.contains("1,227") && !screen.contains("3,681"), "{screen}");
    }
}

/// The expected 96.7% of stale reads and 7 failed operations agree with a recount from the history.
#[test]
#[ignore = "slow"]
fn drill_counts_all_regions_and_distinguishes_remote_writes() {
    let place = inputs();
    assert_line(&place.run_expecting("drill regions.json region-cut", 0), &["96.7%", "stale reads", "another region"]);
    place.assert_exit("drill regions.json region-down", 0, &["7 operations fail", "7 ops"]);
}

#[test]
#[ignore = "slow"]
fn drill_names_decisive_assumptions() {
    let place = inputs();
    let riak = "drill killed.json node-down=5s --set store=riak-3";
    place.assert_exit(riak, 0, &["no operations fail", "detect unreachable nodes immediately"]);
    let by_effects = one_line(&place.run_ok(&format!("{riak} --set clients.0.failures_known=by_effects")));
    assert!(by_effects.contains("operations fail") && !by_effects.contains("no operations fail"), "{by_effects}");
    assert!(!by_effects.contains("detect unreachable nodes immediately"), "{by_effects}");

    let killed = place.assert_exit("drill killed.json node-killed=5s -o out", 0, &["loses unflushed writes"]);
    let settled = place.run_ok("sweep out/scenario.json --set settle=20min");
    let [keys, later] = [killed, settled].map(|screen| number_after(&screen, "divergent until repaired: "));
    assert_eq!(keys, later);
    let repairing = r#"drill killed.json node-killed=5s --set cluster.anti_entropy={"every":"100h"} -o repairing"#;
    place.assert_exit(repairing, 0, &["Divergent keys at the end"]);
}

#[test]
fn violated_sweep_does_not_ask_for_more_seeds() {
    let screen = inputs().assert_exit(
        "sweep capacity.json --set duration=2s --axis clients.0.rate=1000/s,4000/s",
        1,
        &["✓ 1000/s", "✗ 4000/s"],
    );
    assert!(!screen.contains("more seeds") && !screen.contains('?'), "{screen}");
}

#[test]
fn replicas_are_not_in_sync_while_node_is_down() {
    let place = inputs();
    let script = r#"--set script=[{"at":"2s","for":"2s","crash":"n2"},{"at":"25s","crash":"n3"}]"#;
    let run = place.assert_exit(&format!("run hints-off.json --set sweep=null {script}"), 0, &["n3 had not come back"]);
    assert!(!run.contains("in sync"), "{run}");
    assert_line(
        &place.run_expecting(&format!("sweep hints-off.json --seeds 1 {script}"), 0),
        &["time to sync", "never ends"],
    );
}

#[test]
fn run_description_includes_delays_limits_and_multi_gets() {
    let place = inputs();
    let steps = r#"script=[{"name":"a","at":"0.1s","for":"0.1s","crash":"n2"},{"after":"a","plus":"0.5s","for":"0.1s","crash":"n3"}]"#;
    for (set, words) in [
        (steps, "n3 is down for 100 ms from 500 ms after `a`"),
        ("clients.0.operations=5", "up to 50 operations in 1 s"),
        ("clients.0.fan_out=20", "200 ops/s (20 keys per read) for 1 s"),
    ] {
        place.assert_exit(&format!("run killed.json --set duration=1s --set {set}"), 0, &[words]);
    }
}

/// With R=3, two fifths of the gets fail during the fault and contribute no latency samples.
#[test]
#[ignore = "slow"]
fn suggested_seed_count_gives_p999_in_every_phase() {
    let place = inputs();
    let table = "sweep nrw.json --where n=3 --where w=1 --set clients.0.rate=1500/s --set clients.0.keys=1000 --set cluster.nodes=8";
    let seeds = number_after(&place.run_ok(&format!("{table} --seeds 1")), "P99.9 needs --seeds ");
    let screen = place.run_ok(&format!("{table} --seeds {seeds}"));
    assert!(!screen.contains("needs") && cell(&screen, "3 3 1", "n2 down", "get P99.9").number().is_some(), "{screen}");

    let grid = "sweep grid.json --set n=2 --axis r=1,2 --axis w=1,2 --set duration=5s --set clients.0.rate=2000/s";
    let seeds = number_after(&place.run_ok(&format!("{grid} --seeds 1 -o few")), "P99.9 needs --seeds ");
    place.run_ok("plot few --figure fault-quorums --text -o few.svg");
    assert_eq!(number_after(&place.read("few.svg"), "needs --seeds "), seeds);
    assert_eq!(place.json("few/summary.json")["seeds_for_p999"], seeds);
    let screen = place.run_ok(&format!("{grid} --seeds {seeds}"));
    assert!(!screen.contains("needs") && !screen.contains("get P50") && screen.contains("put P99.9"), "{screen}");
}

/// n2 comes back 15 s before the load ends, and a minute of `settle` follows, which makes 75 s. The tombstones that n2
/// missed have expired, so more time may not help.
#[test]
fn longer_settle_is_not_advised_if_sync_may_never_finish() {
    let screen = inputs().assert_exit("run grace.json", 1, &["still not in sync 75 s after n2 came back"]);
    assert!(!screen.contains("raise `"), "{screen}");
}

#[test]
#[ignore = "slow"]
fn grid_figure_and_report_share_the_window_of_a_fault() {
    let place = inputs();
    let screen = place.run_ok("sweep nrw.json -o out");
    let during = screen.split("N=3, n2 down").nth(1).expect(&screen);
    assert!(during.lines().nth(3).is_some_and(|line| line.contains("R=3") && line.contains("40% fail")), "{screen}");
    place.run_ok("plot out --figure fault-trade-off --text -o figure.svg");
    let figure = place.read("figure.svg").replace('\n', "");
    assert!(figure.contains(">40%<") && !figure.contains(">20%<") && !figure.contains(">10%<"), "{figure}");

    place.run_ok("report out -o report.html");
    let page = place.read("report.html");
    assert!(page.contains(r#""40% fail""#) && page.contains("No lost writes seen."));
}

#[test]
fn failure_column_uses_one_unit() {
    let place = inputs();
    let screen =
        place.run_ok("run grid.json --set sweep=null --set r=3 --set duration=20s --set network.loss=0.0001 -o out");
    let after: Json = outcome(&place.json("out/summary.json"), 0, "after", "").clone();
    assert!((1..10).contains(&after["failed"].as_u64().unwrap()), "{screen}");
    let mut failures = parse_entries(&screen).into_iter().filter(|cell| cell.heading.starts_with("failed"));
    assert!(failures.all(|cell| cell.text == "0" || cell.text.ends_with('%')), "{screen}");
}

/// The busy region writes and the quiet one only reads, so a partition makes only the quiet region's reads stale.
#[test]
fn drill_shows_stale_reads_of_quiet_region() {
    let scenario = r#"{ "version": 2, "store": "cassandra-4.1", "duration": "10s", "network": { "between_regions": "40ms" },
      "cluster": { "nodes": 6, "regions": ["us", "eu"],
        "replication": { "n": { "per_region": 3 }, "r": "local_quorum", "w": "local_quorum" } },
      "clients": [{ "name": "busy", "location": "region:us", "rate": "40/s", "keys": 5, "mix": { "get": 1, "put": 1 } },
        { "name": "quiet", "location": "region:eu", "rate": "3/s", "keys": 5, "mix": { "get": 1 } }] }"#;
    let place = folder(&[("x.json", scenario)]);
    place.run_ok("drill x.json region-cut=10s -o out");
    let summary = place.json("out/summary.json");
    let cut = summary["cases"][0]["rows"].as_array().unwrap().last().unwrap();
    assert!(cut["stale_during"]["fraction"].as_f64() > Some(0.8), "{cut}");

    place.run_ok("plot out --figure drills -o figure.csv");
    let figure = place.read("figure.csv");
    let is_all_stale = |line: &str| line.contains("stale") && line.split(',').nth(7) == Some("1");
    assert!(figure.lines().filter(|line| is_all_stale(line)).count() > 1, "{figure}");
}

#[test]
fn single_seed_scorecard_notes_latencies_exclude_failures() {
    let place = inputs();
    place.run_ok("sweep pause.json --seeds 1 -o out");
    place.assert_exit("plot out --figure scorecard --no-title -o card.svg", 0, &["only successful requests"]);
}
