//! Tests of the terminal output of `run`, `sweep` and `drill`, which must be short and begin with the result.

mod edge_statements;
mod fault_windows;
mod four_views;
mod harm_causes;
mod header;
mod headline_metrics;
mod headlines;
mod hidden_values;
mod labels;
mod latency;
mod layout;
mod matches_summary;
mod peer_timeouts;
mod random_scenarios;
mod recovery;
mod request_counts;
mod saturation_warnings;
mod statistical_claims;
mod suggested_commands;
mod sweep_columns;
mod sweep_order;
pub mod sweep_screen;
mod sweep_table;
mod table_parser;
mod tail_warnings;
mod warnings;
mod what_varies;

use crate::common::{Folder, assert_line, copy, folder, one_line, read, root};
use crate::results::mechanism_metrics::TOPICS;

pub fn inputs() -> Folder {
    let place = folder(&[]);
    copy(&root().join("tests/data/screens"), place.path());
    place
}

/// Creates a folder that contains `tests/data/pages/{name}.json` as `x.json`.
fn fixture(name: &str) -> Folder {
    folder(&[("x.json", &read(root().join(format!("tests/data/pages/{name}.json"))))])
}

/// Runs a command and returns its output. Asserts that it contains `answer`, is at most 100 columns wide, and has at
/// most `lines` lines as counted by `count_non_topic_lines`.
#[track_caller]
pub fn assert_concise_output(place: &Folder, command: &str, answer: &str, lines: usize) -> String {
    let screen = place.run_ok(command);
    assert!(one_line(&screen).contains(answer), "{screen}");
    assert!(
        count_non_topic_lines(&screen) <= lines && screen.lines().all(|line| line.chars().count() <= 100),
        "{screen}"
    );
    screen
}

/// Counts the output lines, except for mechanism lines, suggested commands, and up to two continuation lines of each.
fn count_non_topic_lines(screen: &str) -> usize {
    let is_topic = |line: &str| TOPICS.iter().any(|topic| line.starts_with(&format!("  {topic}  ")));
    let mut count = 0;
    let mut wraps_left = 0;
    for line in screen.lines() {
        if is_topic(line) || ["More: ", "Tail: ", "Timeline: "].iter().any(|label| line.starts_with(label)) {
            wraps_left = 2;
        } else if wraps_left > 0 && line.starts_with("      ") {
            wraps_left -= 1;
        } else {
            wraps_left = 0;
            count += 1;
        }
    }
    count
}

/// Returns the cells of each row that begins with `label`.
fn rows<'a>(screen: &'a str, label: &str) -> Vec<Vec<&'a str>> {
    let rows = screen.lines().filter_map(|line| line.trim_start().strip_prefix(label)?.strip_prefix("  "));
    rows.map(|row| row.split("  ").map(str::trim).filter(|cell| !cell.is_empty()).collect()).collect()
}

fn scorecard(place: &Folder) -> String {
    place.run_ok("plot out --figure scorecard --format svg --text -o .");
    place.read("scorecard.svg")
}

#[test]
#[ignore = "slow"]
fn nrw_sweep_has_one_grid_per_n() {
    let (place, sweep) = (folder(&[]), "sweep curves --seeds 1 --set duration=200ms");
    let screen = assert_concise_output(&place, sweep, "N=3: stale reads", 30);
    for r in 1..=5 {
        let rows = rows(&screen, &format!("R={r}"));
        assert_eq!(rows.len(), if r <= 3 { 2 } else { 1 }, "{screen}");
        for (row, n) in rows.iter().rev().zip([5, 3]) {
            assert!(row.len() == n + 1 && (1..=n).all(|w| (row[w - 1] == "never") == (r + w > n)), "{screen}");
        }
    }
    assert!(!screen.contains("skipped") && !screen.contains("frontier"), "{screen}");
    assert_eq!(place.run_ok("report results/curves --text --details").matches("note skipped").count(), 25 - 9);
    // Skipping N=5 because there are only four nodes is worth reporting.
    place.assert_exit(&format!("{sweep} --set cluster.nodes=4"), 0, &["skipped n=5, r=1, w=1", "24 more combinations"]);
}

/// Two runs of 6,000 gets reach the 10,000 samples for a P99.9 only when pooled. A get takes two messages of 1 ms if
/// the coordinator's own replica is enough, and otherwise four.
#[test]
#[ignore = "slow"]
fn grid_margins_show_highest_pooled_percentile() {
    let sweep = r#"sweep rw.json --seeds 2 --set cluster.storage=null --set cluster.nodes=3 --set duration=15s
        --set network={"client":"1ms","within_region":"1ms"} --set sweep.axes.r.values=[1,2,3] --set sweep.axes.w.values=[1,2,3]"#;
    let screen = inputs().run_ok(sweep);
    assert!(screen.contains("get P99.9"), "{screen}");
    assert_eq!([rows(&screen, "R=1")[0][3], rows(&screen, "R=2")[0][3]], ["2 ms", "4 ms"]);
    assert_eq!(rows(&screen, "put P99"), [["2 ms", "4 ms", "4 ms"]]);
}

#[test]
#[ignore = "slow"]
fn default_storage_worker_count_is_mentioned_where_relevant() {
    const WORKER_NOTE: &str = "1 storage worker (default)";
    let (place, sweep) = (inputs(), "sweep rw.json --seeds 1 --set duration=200ms");
    assert!(assert_concise_output(&place, &format!("{sweep} -o out"), "9 settings", 20).contains(WORKER_NOTE));
    place.run_ok("plot out --figure quorums --format svg --text -o .");
    assert!(place.read("quorums.svg").contains("one storage worker"));
    place.assert_exit(&format!("{sweep} --format markdown"), 0, &[WORKER_NOTE, "```text N=3: stale reads"]);
    let run = "run rw.json --set sweep=null --set duration=200ms";
    place.assert_exit(run, 0, &[WORKER_NOTE]);
    let axis = r#"sweep.axes=[{"name":"k","path":"cluster.storage.workers","values":[1,2]}]"#;
    for set in ["cluster.storage.workers=1", "cluster.storage=null", "store=cassandra-4.1", axis] {
        assert!(!place.run_ok(&format!("{run} --set {set}")).contains(WORKER_NOTE), "{set}");
    }
}

/// Five nodes are split into two and three. Of the ten possible sets of three owners, three have their majority on the
/// small side and seven on the large side. So 70% of the minority's operations fail, and 30% of the majority's.
#[test]
fn each_client_group_has_row_in_each_phase() {
    let place = inputs();
    let split = assert_concise_output(&place, "run split.json", "No stale reads or lost writes.", 24);
    for (group, expected) in [("minority", 70.0), ("majority", 30.0)] {
        let failed: f64 = rows(&split, group)[1][1].trim_end_matches('%').parse().unwrap();
        assert!((failed - expected).abs() < 5.0, "{split}");
    }
}

#[test]
fn many_faults_are_summarized_and_listed_in_details() {
    let place = inputs();
    let run = r#"run repair.json --set script=null --set failures.machine={"mtbf":"300ms","back_after":"50ms"} -o out"#;
    let screen = one_line(&assert_concise_output(&place, run, "repair: ", 24));
    let faults = place.json("out/summary.json")["faults"].as_array().unwrap().len();
    assert!(faults > 50 && screen.contains(&format!("random faults: {faults} machine failures")), "{screen}");
    assert_eq!(place.run_ok("report out --text --details").matches("\n  fault ").count(), faults);
}

#[test]
fn sweep_with_only_step_expectations_prints_verdict() {
    let scenario = r#"{ "version": 2, "cluster": { "nodes": 3 }, "script": [
        { "name": "w", "at": "0s", "client": "a", "put": { "key": "K", "value": "v1" } },
        { "name": "r", "at": "1s", "client": "a", "get": { "key": "K" }, "expect": { "values": ["v1"] } } ] }"#;
    let place = folder(&[("s.json", scenario)]);
    assert!(!assert_concise_output(&place, "sweep s.json --seeds 3", "✓ s: all expectations passed", 10).contains('#'));
    assert_line(
        &place.run_expecting("sweep s.json --seeds 3 --set script.w.put.value=v2", 1),
        &["✗ s:", "step", "3 of 3"],
    );
}

/// `rack-down` stops a third of the nodes, which makes the other nodes' disks 87 % busy instead of 58 %.
#[test]
#[ignore = "slow"]
fn drill_output_begins_with_worst_drill() {
    let screen = assert_concise_output(
        &inputs(),
        "drill busy.json node-pause=2s rack-down=20s none=5s",
        "Worst observed: rack-down,",
        30,
    );
    assert!(one_line(&screen).contains("read P99 rises from"), "{screen}");
}
