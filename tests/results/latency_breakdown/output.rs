//! Tests how the latency breakdown appears in the terminal, figures, reports and traces.

use serde_json::json;

use super::slow_disk;
use crate::common::{assert_line, one_line, run, text};

#[test]
fn top_row_names_the_slow_disk() {
    let place = slow_disk();
    let output = one_line(&place.run_ok("run disk.json --show tail -o out"));
    assert!(output.contains("operations 1,000 10 disk service 1.30 31.00 100% at n2 local network"), "{output}");
    assert!(output.contains("total 7.30 37.00") && output.contains("disk service in 10 gets"), "{output}");

    let before = one_line(&text(&run(&["report", "out", "--text", "--show", "tail in before"], place.path()).stdout));
    assert!(before.contains("operations 200") && before.contains("total 7.00"), "{before}");

    place.run_ok("report out -o page.html");
    let page = place.read("page.html");
    assert!(page.contains("figure-tail") && page.contains("100% at n2"));
}

#[test]
fn sweep_has_row_and_bar_per_setting() {
    let place = slow_disk();
    let output = one_line(&place.run_ok("sweep disk.json --seeds 2 --axis r=1,3 --show tail -o out"));
    assert!(
        output.contains("1 2,000 (all) 3.00 1.00 2.00 0") && output.contains("3 20 37.00 31.00 2.00 4.00"),
        "{output}"
    );

    place.run_ok("plot out --y tail -o bars.csv");
    let bars = place.table("bars.csv");
    let disk = bars.iter().filter(|row| row["series"] == "disk service").map(|row| row["x"].parse::<f64>().unwrap());
    assert_eq!(Vec::from_iter(disk), [1.0, 31.0]);
    place.assert_refused("plot out --y tail --by r", 2, "--by");
    place.assert_refused("plot out --y tail --window durin", 2, "during");
}

#[test]
fn show_section_can_request_table_or_figure() {
    let place = slow_disk();
    assert!(place.run_ok(r#"run disk.json --set show.metrics=["tail"] -o table"#).contains("100% at n2"));
    place.run_ok(r#"run disk.json --set show.figures=[{"name":"why","y":"tail","window":"during"}] -o out"#);
    place.run_ok("plot out --figure why --text -o why.svg");
    assert!(place.read("why.svg").contains(">37<"));
    place.assert_refused(r#"run disk.json --set series=["tail"]"#, 2, "tail");
}

#[test]
fn failures_in_the_tail_are_reported_before_the_table() {
    let command = r#"run disk.json --show tail --set clients.0.timeout=20ms --set clients.0.mix={"update":1}"#;
    let output = slow_disk().run_ok(command);
    let failures = output.find("10 updates failed (1%), so P99.9").expect(&output);
    assert!(failures < output.find("update latency").expect(&output));
}

#[test]
fn sampled_run_reports_missing_breakdown() {
    let place = slow_disk();
    let reason = ["sampled", "no latencies"];
    assert_line(&place.run_ok("run disk.json --show tail --set sample=2 -o out"), &reason);
    place.assert_refused_with("plot out --y tail", 2, &reason);
}

#[test]
fn trace_of_slowest_operation_lists_components() {
    let trace = slow_disk().run_ok("trace disk.json --slowest 1 --format json");
    let lines: Vec<_> = trace.lines().map(|line| line.parse::<serde_json::Value>().unwrap()).collect();
    let line = |event| lines.iter().find(|line| line["event"] == event).expect(&trace);
    assert_eq!(line("critical_wait")["node"], "n2");
    assert_eq!(line("latency")["latency_ms"], 37.0);
    assert_eq!(
        line("latency")["components_ms"],
        json!({ "disk service": 31.0, "local network": 4.0, "client network": 2.0 })
    );
}
