//! Tests that terminal output and figures show a scenario's key metrics, and omit no harm or warning.

use serde_json::json;

use crate::common::{DISKS, Folder, assert_line, combined_output, folder, one_line, read, root};

fn data_fixture(file: &str) -> Folder {
    folder(&[("a.json", &read(root().join("tests/data").join(file)))])
}

fn output_at_100_columns(folder: &Folder, command: &str) -> String {
    combined_output(&folder.command(command).env("COLUMNS", "100").output().expect("it runs"))
}

#[track_caller]
fn assert_example(name: &str, expected: &[&str], forbidden: &[&str]) {
    let output = folder(&[]).assert_exit(&format!("run {name}"), 0, expected);
    assert!(!forbidden.iter().any(|part| output.contains(part)), "{output}");
}

#[test]
#[ignore = "slow"]
fn output_shows_description_then_measured_and_expected_values() {
    let folder = folder(&[("a.json", DISKS)]);
    let parts = ["passed Slow disks make slow reads.", "1ms 5 6ms 10 46ms 50"];
    folder.assert_exit("run a.json -o out --details", 0, &["disk=46ms / 1ms 10 expected 9 ± 2"]);
    let output = folder.assert_exit("run a.json -o out", 0, &parts);
    folder.run_ok("plot out --all");
    for text in [output, folder.read("figures/scorecard.svg")] {
        assert!(!text.contains("No verdict") && !text.contains("with failures"), "{text}");
    }
    folder.assert_exit("sweep a.json --require get.success>=99%", 0, &["No recommendation: ran only 2 seeds"]);
}

#[test]
fn short_script_prints_operations_with_values() {
    // The clocks of the paper's Figure 3.
    assert_example(
        "figure-3",
        &["D3 {Sx: 2, Sy: 1} | D4 {Sx: 2, Sz: 1}", "D5 via Sx → ok {Sx: 3, Sy: 1, Sz: 1}"],
        &["! "],
    );
    assert_example("ce-1-new-old-inversion", &["via A → v1", "via B → v0"], &["stale reads"]);
    assert_example("ce-2-failed-write-visible", &["→ timeout", "violated, as expected"], &["not required"]);
    assert_example("equal-stamps", &["get K via C → b (timestamp 1s)"], &["higher timestamp"]);
    assert_example("e4-sibling-explosion", &["96 more"], &["#50 "]);
}

#[test]
fn lost_writes_show_cause_and_tied_settings() {
    let folder = folder(&[]);
    let screen = folder.run_expecting("run ce-6-same-coordinator -o out", 0);
    assert_line(&screen, &["Lost writes: 1 with versions=vector_clock", "1 with versions=context_plus_one"]);
    assert_line(&screen, &["vector clock hid a concurrent write"]);
    folder.run_ok("plot out --figure lost-writes -o lost.csv");
    assert_eq!(folder.table("lost.csv").iter().filter(|bar| bar["y"] != "0").count(), 2);
    assert_example("buffer-lost", &["before the flush"], &[]);
    assert_example("trace-replay", &[], &["were lost"]);
}

#[test]
#[ignore = "slow"]
fn large_sweep_has_all_settings_in_a_grid_or_for_requested_metrics() {
    assert_example("figure-8 --seeds 2 --set expect=null", &["one 8 ", "two 1024 ", "three 2 "], &["more settings"]);
    assert_example("quorum-choice --seeds 1 --set expect=null", &["N=3 quorum=strict", "N=5 quorum=strict"], &[]);
}

#[test]
#[ignore = "slow"]
fn numeric_axis_is_plotted_and_convergence_needs_settle() {
    let folder = data_fixture("slices/avail.json");
    folder.run_ok("run a.json --seeds 1 --set duration=20s -o out");
    folder.assert_exit("plot out --all", 0, &["failures.svg"]);
    assert!(folder.read("figures/convergence.svg").contains("cannot be measured"));
    folder.run_ok("report out");
    assert!(!folder.read("out.html").contains(r#""name":"convergence""#));
}

#[test]
#[ignore = "slow"]
fn drill_rows_do_not_wrap_and_resurrections_come_first() {
    let folder = data_fixture("slices/uneven.json");
    let drill = "drill a.json --force --set clients.app.arrival.open.rate=10/s";
    let output = output_at_100_columns(&folder, &format!("{drill} rolling-restart=2s node-down=2s"));
    let table: Vec<_> = output.lines().skip_while(|line| !line.starts_with("  none")).take(3).collect();
    assert!(table[1..].iter().all(|row| row.contains("worst of 2") && row.contains('.')), "{output}");
    assert!(output.lines().all(|line| line.chars().count() <= 100), "{output}");
    let output = output_at_100_columns(&folder, &format!("{drill} long-outage=12d --set cluster.data=1GB"));
    assert!(output.starts_with("Risk: deleted data can reappear"), "{output}");
}

/// The metric of each harm, and the phrases of which the output must contain at least one.
const HARM_PHRASES: [(&str, &[&str]); 11] = [
    ("lost.writes", &["were lost", "was lost", "lost write"]),
    ("shadowed.writes", &["shadowed write", "due to last-write-wins"]),
    ("masked.writes", &["masked write"]),
    ("lost.initial_values", &["initial value"]),
    ("unreachable.writes", &["unreachable", "only on nodes"]),
    ("lost.items", &["lost items", "merge"]),
    ("stale.reads", &["returned stale data", "stale read"]),
    ("session.read_your_writes.violations", &["read-your-writes"]),
    ("resurrected.items", &["reappeared"]),
    ("divergent_keys.lasting", &["differed between replicas"]),
    ("ops.failures.timeout", &[" timeout", "failed gets", "failed operation"]),
];

#[test]
#[ignore = "slow"]
fn harms_and_warnings_are_printed_with_and_without_show() {
    let (mut harms, mut warnings) = (std::collections::BTreeSet::new(), 0);
    for number in 1..=30 {
        let mut file = crate::results::harms::random_scenario(number);
        // An ineffective fault causes a warning, because it invalidates the result.
        file["script"]
            .as_array_mut()
            .unwrap()
            .push(json!({ "at": "1ms", "for": "1ns", "skew": { "nodes": "n4", "by": "1ms" } }));
        let folder = folder(&[("plain.json", &file.to_string())]);
        file["show"] = json!({ "metrics": ["get.count"] });
        folder.write("shown.json", file.to_string());
        folder.run("run plain.json -o one");
        let summary = folder.json("one/summary.json");
        let is_informational = |text| {
            [
                "remark",
                "partial_quorum",
                "assumption",
                "unguaranteed",
                "unnoticed",
                "few_ineffective_faults",
                "failed_operations",
            ]
            .iter()
            .any(|kind| summary["notice_kinds"][kind].as_array().is_some_and(|notices| notices.contains(text)))
        };
        for command in ["run plain.json", "run shown.json", "sweep plain.json --seeds 1", "sweep shown.json --seeds 1"]
        {
            let output = one_line(&combined_output(&folder.command(command).env("COLUMNS", "1000").output().unwrap()));
            for (metric, words) in
                HARM_PHRASES.iter().filter(|(metric, _)| summary["metrics"][metric].as_f64() > Some(0.0))
            {
                assert!(words.iter().any(|words| output.contains(words)), "{metric} in {command}: {output}");
                harms.insert(metric);
            }
            for notice in summary["notices"].as_array().unwrap().iter().filter(|text| !is_informational(text)) {
                let start = String::from_iter(notice.as_str().unwrap().chars().take(25));
                assert!(output.contains(&start), "{notice} in {command}: {output}");
                warnings += 1;
            }
        }
    }
    assert!(harms.len() == HARM_PHRASES.len() && warnings >= 4 * 30, "{harms:?}, {warnings} warnings");
}
