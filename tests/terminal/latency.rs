//! Tests latency in terminal output and scorecards: by phase of the run, and with and without failed operations.

use super::scorecard;
use crate::common::{FileRun, SHOP, copy_fixtures, folder, one_line, run_file};
use crate::results::mechanism_metrics::assert_sync_state;

#[test]
fn fast_failures_do_not_hide_the_latency_of_successes() {
    let refused = run_file("latency/quick-failures", &[]);
    refused
        .assert_status(1)
        .assert_details_contain("with failures")
        .assert_prints("gets failed")
        .assert_prints("tolerates only 50%");
    assert!(refused.metric("get.latency.p50_ms") < 1.0 && refused.metric("get.latency_ok.p50_ms") > 11.0);
    run_file("latency/quick-failures", &[r#"expect=[{"metric": "get.latency_ok.p50", "at_most": "2ms"}]"#])
        .assert_status(1);
    assert!(!run_file("latency/quick-failures", &["script=null"]).contains_text("with failures"));
}

const OPEN_LOOP: &str = r#"clients.u.arrival={"open": {"rate": "2000/s"}}"#;

#[test]
fn closed_loop_clients_get_coordinated_omission_warning() {
    let closed = run_file("latency/closed-pause", &[]);
    let open = run_file("latency/closed-pause", &[OPEN_LOOP]);
    closed.assert_prints("its p99 omits").assert_prints("`arrival` to `open`");
    assert!(closed.metric("get.latency.p99_ms") < 5.0 && open.metric("get.latency.p99_ms") > 300.0);
    assert!(
        !open.contains_text("coordinated omission")
            && !run_file("latency/closed-pause", &["script=null"]).contains_text("coordinated omission")
    );
}

/// Returns the count, P50, P99 and maximum of the gets in a phase, from the detailed table.
fn get_phase_cells<'a>(run: &'a FileRun, phase: &str) -> Vec<&'a str> {
    let (_, table) = run.details.split_once("P99 max whole run ").expect("the table begins with the whole run");
    let rows = table.split(' ').take_while(|word| *word != "latencies");
    rows.skip_while(|word| *word != phase).skip_while(|word| *word != "get").skip(1).take(4).collect()
}

#[test]
fn run_prints_percentiles_before_during_and_after_fault() {
    let slow = r#"script=[{"at": "2s", "for": "3s", "slow": {"nodes": "all", "network": 20}}]"#;
    let slowed = run_file("latency/closed-pause", &[slow, OPEN_LOOP, "warmup=1s", "duration=6s"]);
    let number = |cell: &str| cell.replace(',', "").parse::<f64>().expect("a number");
    let [before, during, after] = ["before", "during", "after"].map(|phase| {
        let (cells, stored) = (get_phase_cells(&slowed, phase), &slowed.summary["windows"][phase]);
        assert_eq!(stored["get.count"], number(cells[0]), "{phase}: {}", slowed.output);
        for (cell, column) in [(1, "p50"), (2, "p99"), (3, "max")] {
            let stored = stored[format!("get.latency.{column}_ms")].as_f64().expect("the window has it");
            assert!((number(cells[cell]) / stored - 1.0).abs() < 0.01, "{phase} {column}: {}", slowed.output);
        }
        (number(cells[0]), number(cells[2]))
    });
    assert_eq!(before.0 + during.0 + after.0, slowed.metric("get.count"));
    assert!(during.1 > 5.0 * before.1.max(after.1), "{}", slowed.output);
}

/// All three replicas fail in 0.9³ = 73 % of the gets. The slowest success takes four hops of 1 ms.
#[test]
fn details_show_the_latency_of_successes_when_most_operations_fail() {
    let scenario = r#"{ "version": 2, "duration": "1s", "network": { "client": "1ms", "within_region": "1ms" },
      "cluster": { "nodes": 3, "replication": { "r": 1 } }, "script": [ { "at": "0s", "disk_error": { "nodes": "all", "on": "read", "chance": 0.9 } } ],
      "clients": [ { "rate": "500/s", "mix": { "get": 1 } } ] }"#;
    let details = folder(&[("s.json", scenario)]).run_ok("run s.json --details");
    let gets = details.lines().find(|line| line.starts_with("    get ")).expect(&details);
    assert_eq!(gets.split_whitespace().last(), Some("4"), "{details}");
}

#[test]
fn only_phases_with_operations_have_a_row() {
    let run_with_script = |script: &str| {
        run_file("latency/closed-pause", &[&format!("script={script}"), OPEN_LOOP, "warmup=1s", "duration=3s"])
    };
    let to_the_end = run_with_script(r#"[{"at": "2s", "crash": {"nodes": "n1"}}]"#);
    assert!(!get_phase_cells(&to_the_end, "down").is_empty() && get_phase_cells(&to_the_end, "after").is_empty());
    assert!(!to_the_end.contains_text("warm-up included"), "{}", to_the_end.output);
    run_with_script(r#"[{"at": "0s", "for": "2s", "crash": {"nodes": "n1"}}]"#).assert_prints("includes the warm-up");
    for one_phase in ["null", r#"[{"at": "0s", "crash": {"nodes": "n1"}}]"#] {
        assert!(!run_with_script(one_phase).contains_text("during"), "{one_phase}");
    }
}

/// The crash fails the reads that are in flight. The others take slightly more than 2 · 40 ms.
#[test]
fn rare_failures_do_not_hide_latency() {
    let place = copy_fixtures(&["headlines"]);
    place.run_ok("sweep centre-down.json --seeds 1 --set script.west-down.at=2s --set script.west-down.for=500ms --set duration=3s --set clients.app.arrival.open.rate=1200/s -o out");
    let card = scorecard(&place);
    assert!(card.contains(">81.") && !card.contains("% fail"), "{card}");
}

/// There are about 3,000 operations, and a P99.9 needs 10,000.
#[test]
fn percentile_with_too_few_samples_gets_no_column() {
    let screen = copy_fixtures(&["headlines"]).assert_exit(
        "run c1.json --set sweep=null",
        0,
        &["get P50 P99 put P50 P99 whole run"],
    );
    assert!(!screen.contains('–'), "{screen}");
}

#[test]
fn summary_keeps_with_failures_columns_when_nothing_fails() {
    let place = copy_fixtures(&["headlines"]);
    assert!(!place.run_ok("sweep grey.json --seeds 1 -o out").contains("with failures"));
    let summary = place.json("out/summary.json");
    let [all, successes] = ["get.latency.p99", "get.latency_ok.p99"].map(|metric| {
        let mut columns = summary["tail_latencies"].as_array().expect("a list").iter();
        &columns.find(|column| column["of"] == metric && column["narrowed"] == "in before").expect(metric)["cells"]
    });
    assert_eq!(all, successes, "nothing fails");
}

#[test]
fn failures_are_attributed_to_fault_and_replicas_sync_after_flush() {
    let place = folder(&[("shop.json", SHOP)]);
    // A put is slow and needs every replica, so the crash fails many of those that began before it.
    let slow = r#"--set network.within_region=100ms --set script.down.at=2s --set cluster.replication.w=3
        --set clients.users.arrival.open.rate=500/s --set duration=2100ms --set clients.users.mix={"put":1}
        --set sweep.axes=[{"name":"r","path":"cluster.replication.r","values":[1,2]}]"#;
    place.run_ok(&format!("sweep shop.json --seeds 2 -o out --set expect=[] {}", one_line(slow)));
    let success = |window: &str| {
        let rows = place.read("out/windows.csv");
        let index = rows.lines().next().unwrap().split(',').position(|name| name == "put.success").unwrap();
        rows.lines().find(|row| row.contains(window)).unwrap().split(',').nth(index).unwrap().parse::<f64>().unwrap()
    };
    assert!(success(",before,") == 1.0 && success(",during,") < 0.9);
    let screen = place.run_ok("run shop.json --set cluster.storage.flush=10s --set settle=1min -o flushed");
    assert_sync_state(&place.json("flushed/summary.json"), &screen, "caught_up");
}
