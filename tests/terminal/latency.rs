//! Tests latency in terminal output and scorecards: by phase of the run, and with and without failed operations.

use super::scorecard;
use crate::common::{FileRun, SHOP, copy_of, folder, one_line, run_file};
use crate::results::mechanism_metrics::assert_sync_state;

#[test]
fn fast_failures_do_not_hide_the_latency_of_successes() {
    let refused = run_file("latency/quick-failures", &[]);
    refused.must_exit(1).must_say_in_detail("with failures").must_say("gets failed").must_say("allows 50%");
    assert!(refused.metric("get.latency.p50_ms") < 1.0 && refused.metric("get.latency_ok.p50_ms") > 11.0);
    run_file("latency/quick-failures", &[r#"expect=[{"metric": "get.latency_ok.p50", "at_most": "2ms"}]"#])
        .must_exit(1);
    assert!(!run_file("latency/quick-failures", &["script=null"]).says("with failures"));
}

const OPEN: &str = r#"clients.u.arrival={"open": {"rate": "2000/s"}}"#;

#[test]
fn closed_loop_clients_get_a_warning_about_coordinated_omission() {
    let closed = run_file("latency/closed-pause", &[]);
    let open = run_file("latency/closed-pause", &[OPEN]);
    closed.must_say("their p99 lacks").must_say("`open` arrival");
    assert!(closed.metric("get.latency.p99_ms") < 5.0 && open.metric("get.latency.p99_ms") > 300.0);
    assert!(
        !open.says("coordinated omission")
            && !run_file("latency/closed-pause", &["script=null"]).says("coordinated omission")
    );
}

/// Returns the cells of the row for `phase` in the gets section of the detailed table.
fn phase_of_gets<'a>(run: &'a FileRun, phase: &str) -> Vec<&'a str> {
    let (_, gets) = run.details.split_once("max ms get ").expect("the table begins with gets");
    let table = gets.split(' ').take_while(|word| *word != "failed");
    table.skip_while(|word| *word != phase).skip(1).take(6).collect()
}

#[test]
fn a_run_with_a_fault_prints_its_percentiles_before_during_and_after() {
    let slow = r#"script=[{"at": "2s", "for": "3s", "slow": {"nodes": "all", "network": 20}}]"#;
    let slowed = run_file("latency/closed-pause", &[slow, OPEN, "warmup=1s", "duration=6s"]);
    let number = |cell: &str| cell.replace(',', "").parse::<f64>().expect("a number");
    let [before, during, after] = ["before", "during", "after"].map(|phase| {
        let (cells, stored) = (phase_of_gets(&slowed, phase), &slowed.summary["windows"][phase]);
        assert_eq!(stored["get.count"], number(cells[0]), "{phase}: {}", slowed.screen);
        for (cell, column) in [(2, "p50"), (3, "p99"), (5, "max")] {
            let stored = stored[format!("get.latency.{column}_ms")].as_f64().expect("the window has it");
            assert!((number(cells[cell]) / stored - 1.0).abs() < 0.01, "{phase} {column}: {}", slowed.screen);
        }
        (number(cells[0]), number(cells[3]))
    });
    assert_eq!(before.0 + during.0 + after.0, slowed.metric("get.count"));
    assert!(during.1 > 5.0 * before.1.max(after.1), "{}", slowed.screen);
}

#[test]
fn only_phases_with_operations_have_a_row() {
    let run_with_script = |script: &str| {
        run_file("latency/closed-pause", &[&format!("script={script}"), OPEN, "warmup=1s", "duration=3s"])
    };
    let to_the_end = run_with_script(r#"[{"at": "2s", "crash": {"nodes": "n1"}}]"#);
    assert!(!phase_of_gets(&to_the_end, "during").is_empty() && phase_of_gets(&to_the_end, "after").is_empty());
    assert!(!to_the_end.says("warm-up included"), "{}", to_the_end.screen);
    run_with_script(r#"[{"at": "0s", "for": "2s", "crash": {"nodes": "n1"}}]"#).must_say("includes the warm-up");
    for one_phase in ["null", r#"[{"at": "0s", "crash": {"nodes": "n1"}}]"#] {
        assert!(!run_with_script(one_phase).says("during"), "{one_phase}");
    }
}

/// The crash fails the reads that are in flight. The others take slightly more than 2 · 40 ms.
#[test]
fn a_few_failures_do_not_hide_a_latency() {
    let place = copy_of(&["headlines"]);
    place.ok("sweep centre-down.json --seeds 1 --set script.west-down.at=2s --set script.west-down.for=500ms --set duration=3s --set clients.app.arrival.open.rate=1200/s -o out");
    let card = scorecard(&place);
    assert!(card.contains(">81.") && !card.contains("% fail"), "{card}");
}

/// There are about 3,000 operations, and a P99.9 needs 10,000.
#[test]
fn a_percentile_with_too_few_samples_gets_no_column() {
    let screen =
        copy_of(&["headlines"]).exits("run c1.json --set sweep=null", 0, &["get P50 P99 put P50 P99 whole run"]);
    assert!(!screen.contains('–'), "{screen}");
}

#[test]
fn the_summary_keeps_latency_columns_with_failures_even_if_nothing_fails() {
    let place = copy_of(&["headlines"]);
    assert!(!place.ok("sweep grey.json --seeds 1 -o out").contains("with failures"));
    let summary = place.json("out/summary.json");
    let [all, successes] = ["get.latency.p99", "get.latency_ok.p99"].map(|metric| {
        let mut columns = summary["columns"].as_array().expect("a list").iter();
        &columns.find(|column| column["of"] == metric && column["narrowed"] == "in before").expect(metric)["cells"]
    });
    assert_eq!(all, successes, "nothing fails");
}

#[test]
fn no_failure_comes_before_its_fault_and_a_recovery_waits_for_a_flush() {
    let place = folder(&[("shop.json", SHOP)]);
    // A put is slow and needs every replica, so the crash fails many of those that began before it.
    let slow = r#"--set network.within_region=100ms --set script.down.at=2s --set cluster.replication.w=3
        --set clients.users.arrival.open.rate=500/s --set duration=2100ms --set clients.users.mix={"put":1}
        --set sweep.axes=[{"name":"r","path":"cluster.replication.r","values":[1,2]}]"#;
    place.ok(&format!("sweep shop.json --seeds 2 -o out --set expect=[] {}", one_line(slow)));
    let success = |window: &str| {
        let rows = place.read("out/windows.csv");
        let index = rows.lines().next().unwrap().split(',').position(|name| name == "put.success").unwrap();
        rows.lines().find(|row| row.contains(window)).unwrap().split(',').nth(index).unwrap().parse::<f64>().unwrap()
    };
    assert!(success(",before,") == 1.0 && success(",during,") < 0.9);
    let screen = place.ok("run shop.json --set cluster.storage.flush=10s --set settle=1min -o flushed");
    assert_sync_state(&place.json("flushed/summary.json"), &screen, "caught_up");
}
