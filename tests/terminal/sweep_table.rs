//! Tests the rows and columns of a sweep's two tables, and the rules that shorten them.

use super::rows;
use super::table_parser::{cell, parse_entries};
use crate::common::{Folder, copy_fixtures, folder, one_line};

/// A get takes two client hops and two hops between nodes: 4 ms.
const CONSTANT: &str = r#"{ "version": 2, "duration": "3s", "cluster": { "nodes": 3 },
    "network": { "client": "1ms", "within_region": "1ms" },
    "clients": [{ "name": "a", "rate": "100/s", "mix": { "get": 1 } }] }"#;

const CLOSED_LOOP: &str = r#"--set clients=[{"count":2,"arrival":{"closed":{}},"mix":{"get":1,"put":1}}]"#;

/// From 1 s to 2 s, messages from group `a` take eleven times as long.
const SLOW_LINK: &str = r#"--set script=[{"at":"1s","for":"1s","link":{"from":"client:a","to":"all","slower":11}}]"#;

fn constant() -> Folder {
    folder(&[("s.json", CONSTANT)])
}

/// Returns the range of a cell, or of the line that has replaced its column.
#[track_caller]
fn range(screen: &str, row: &str, phase: &str, heading: &str) -> [f64; 2] {
    cell(screen, row, phase, heading).range().expect(screen)
}

/// The disk of n1 gets 750 requests a second and serves 667 for 3 s, so a backlog of 250 requests remains.
#[test]
fn slow_recovery_appears_in_the_phase_after_the_fault() {
    let screen = copy_fixtures(&["curves"]).run_ok("sweep slow-recovery.json --set duration=12s --seeds 1");
    let [before, during, after] =
        ["before", "during", "after"].map(|phase| range(&screen, "all 2 settings", phase, "get P99"));
    assert!(before[1] < 50.0 && during[0] > 200.0 && after[0] > 200.0, "{screen}");
}

#[test]
fn phase_in_which_settings_agree_is_one_row() {
    let screen = constant().run_ok(&format!("sweep s.json {SLOW_LINK} --axis script.0.link.slower=11,21"));
    assert_eq!(range(&screen, "all 2 settings", "before", "get P50"), [4.0; 2]);
    assert_eq!(["11", "21"].map(|row| range(&screen, row, "during", "get P50")[0]), [14.0, 24.0]);
}

#[test]
fn groups_have_rows_only_in_the_details() {
    let two_groups = CONSTANT.replace("} }] }", r#"} }, { "name": "b", "rate": "100/s", "mix": { "get": 1 } }] }"#);
    let place = folder(&[("s.json", &two_groups)]);
    let medians = |option: &str| {
        let mut medians = parse_entries(&place.run_ok(&format!("sweep s.json {SLOW_LINK} --axis r=1,2 {option}")));
        medians.retain(|entry| entry.heading == "get P50" && entry.row[0] == "a" && entry.phase == "during");
        Vec::from_iter(medians.into_iter().map(|entry| entry.text))
    };
    assert_eq!([medians(""), medians("--details")], [vec![], vec!["12", "14"]]);
}

/// Two clients complete an operation each in 2 ms or in 4 ms.
#[test]
fn closed_loop_sweep_has_a_column_for_throughput() {
    let screen = constant().run_ok(&format!("sweep s.json {CLOSED_LOOP} --set clients.0.mix.put=0 --axis r=1,2"));
    for (r, expected) in [("1", 1_000.0), ("2", 500.0)] {
        assert!((range(&screen, r, "", "ops/s")[0] - expected).abs() <= 1.0, "{screen}");
    }
    assert!(!constant().run_ok("sweep s.json --axis r=1,2").contains("ops/s  "));
}

/// Gets and puts each take 2 ms or 4 ms, so two clients complete 1,000, 667 or 500 operations a second.
#[test]
fn closed_loop_grid_has_a_margin_for_throughput() {
    let screen = constant().run_ok(&format!("sweep s.json {CLOSED_LOOP} --axis r=1,2,3 --axis w=1,2,3"));
    let by_w = &rows(&screen, "ops/s")[0];
    assert!(by_w[0].ends_with("–1,000") && by_w[2].starts_with("500–"), "{screen}");
    assert!(rows(&screen, "R=3")[0].last().unwrap().starts_with("500–"), "{screen}");
}

/// A put without a context supersedes only its own client's versions, so one client leaves no siblings.
#[test]
fn only_metrics_that_differ_are_chosen() {
    let place = copy_fixtures(&["curves"]);
    let screen = place.run_ok("sweep siblings.json --set duration=5s -o out");
    let [one, twenty] = ["1", "20"].map(|count| rows(&screen, count)[0][0].parse::<f64>().expect(&screen));
    assert!(screen.contains("siblings") && one < 1.05 && twenty > 2.0, "{screen}");
    assert!(screen.contains("all 3 settings: throughput"), "{screen}");
}

#[test]
fn show_hides_no_latency() {
    let screen = constant().run_ok(r#"sweep s.json --set show={"metrics":["get.count"]} --axis r=1,2"#);
    assert_eq!(["1", "2"].map(|r| range(&screen, r, "", "get P50")[0]), [2.0, 4.0]);
}

/// With `ask=needed`, n1 gets 400 reads a second, which take 1.2 s of its disk's time during the fault.
#[test]
fn saturation_warning_names_a_setting_that_is_saturated_only_during_the_fault() {
    // The second load alone needs 84 % of the disks with `ask=all`, which gets a warning of its own.
    for rate in ["1000/s", "1400/s"] {
        let sweep = format!("sweep slow-disk.json --seeds 1 --set duration=16s --set clients.0.rate={rate}");
        let screen = one_line(&copy_fixtures(&["curves"]).run_ok(&sweep));
        let names_needed = |warning: &str| warning.contains("saturated") && warning.contains("ask=needed");
        assert!(screen.split(" note ").skip(1).any(names_needed), "{screen}");
    }
}

#[test]
#[ignore = "slow"]
fn long_duration_is_given_in_days() {
    assert!(one_line(&copy_fixtures(&["curves"]).run_ok("sweep year.json")).contains("for 365 d,"));
}

#[test]
fn note_says_that_failed_puts_include_updates_whose_get_failed() {
    let place = copy_fixtures(&["curves"]);
    let run = "run updates.json --set duration=12s --set script.0.for=1s --set clients.0.rate=100/s";
    assert!(one_line(&place.run_ok(run)).contains("updates whose get failed"));
    assert!(
        !one_line(&place.run_ok(&format!("{run} --set clients.0.mix={{\"get\":4,\"put\":1}}")))
            .contains("updates whose")
    );
}

/// The clients of group `b` are 20 ms further away, so their gets take 44 ms. They send 5 % or 25 % of all gets.
#[test]
fn p90_appears_where_p50_and_p99_hide_a_difference() {
    let scenario = r#"{ "version": 2, "duration": "3s", "cluster": { "nodes": 3 },
        "network": { "client": "1ms", "within_region": "1ms", "links": [{ "between": ["client:b", "all"], "delay": "21ms" }] },
        "clients": [{ "name": "a", "rate": "570/s", "mix": { "get": 1 } }, { "name": "b", "rate": "30/s", "mix": { "get": 1 } }] }"#;
    let place = folder(&[("s.json", scenario)]);
    let screen = place.run_ok("sweep s.json --axis clients.b.rate=30/s,190/s -o out");
    let mut entries = parse_entries(&screen);
    entries.retain(|entry| entry.heading == "get P90" && !["a", "b"].contains(&&entry.row[0][..]));
    assert_eq!(Vec::from_iter(entries.iter().map(|entry| &entry.text[..])), ["4", "44"], "{screen}");

    place.run_ok("plot out --figure overview --format csv -o .");
    let points = place.table("overview.csv").into_iter();
    let p90 = points.filter(|point| point["y_label"].contains("P90") || point["series"] == "P90");
    assert_eq!(Vec::from_iter(p90.map(|point| point["y"].parse::<f64>().unwrap().round())), [4.0, 44.0]);
    assert!(!place.run_ok("sweep s.json --axis clients.b.rate=20/s,30/s").contains("P90"));
}
