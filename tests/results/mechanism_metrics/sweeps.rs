//! Tests that a sweep suggests a command that shows its mechanism metrics, and that `plot` draws them.

use super::{TOPICS, inputs};
use crate::common::{Folder, one_line};

/// Runs a sweep, then the command that it suggests for its mechanisms, and returns the output of the latter.
fn run_suggested_command(place: &Folder, sweep: &str) -> String {
    let screen = place.run_ok(sweep);
    let (_, more) = screen.split_once("More: dynamo-sim ").unwrap_or_else(|| panic!("{screen}"));
    place.run_ok(more.split(['(', '\n']).next().unwrap())
}

/// Returns one column of a topic's table, with one value per setting.
fn topic_column(place: &Folder, topic: &str, column: &str) -> Vec<f64> {
    place.run_ok(&format!("plot out --y {topic} --kind table -o table.csv"));
    let table = place.read("table.csv");
    let mut rows = table.lines().map(|row| row.split(',').collect::<Vec<_>>());
    let index = rows.next().unwrap().iter().position(|name| *name == column).unwrap_or_else(|| panic!("{table}"));
    rows.map(|row| row[index].parse().unwrap()).collect()
}

#[test]
fn writer_sweep_suggests_sibling_metrics() {
    let place = inputs();
    let screen = run_suggested_command(&place, "sweep writers.json -o out");
    assert!(screen.contains("maximum siblings"), "{screen}");
    assert_eq!(topic_column(&place, "clocks", "siblings.max"), [2.0, 5.0, 9.0]);
}

/// With one heartbeat per second, φ reaches 8 after 8 × ln 10 = 18.4 s of silence.
#[test]
fn detector_sweep_suggests_detection_time() {
    let place = inputs();
    let screen = run_suggested_command(&place, "sweep detection.json --axis cluster.nodes=8,32 -o out");
    assert!(screen.contains("time to detect"), "{screen}");
    for ms in topic_column(&place, "gossip", "detection.latency.mean_ms") {
        assert!((ms - 18_400.0).abs() < 1_100.0, "{screen}");
    }
}

/// The five other nodes suspect the crashed one at every threshold. The 10 s pauses are suspected only at the lowest
/// threshold, φ = 4, which is reached after about 10 s of silence, and so by some of the 5 × 3 observers and pauses.
#[test]
fn suspicions_are_classified_by_node_state() {
    let place = inputs();
    let screen = place.run_ok("sweep phi.json --set clients.0.rate=20/s -o out");
    assert!(screen.contains("pauses") && !screen.contains("false"), "{screen}");
    assert_eq!(topic_column(&place, "gossip", "suspicions.crashed"), [5.0; 3]);
    let paused = topic_column(&place, "gossip", "suspicions.paused");
    assert!((1.0..=15.0).contains(&paused[0]) && paused[1..] == [0.0; 2], "{paused:?}");
}

#[test]
fn scorecard_matches_terminal_mechanism_columns() {
    let place = inputs();
    let screen = place.run_ok("sweep vnodes.json --set duration=1s --seeds 2 -o out");
    place.run_ok("plot out --figure scorecard --text -o card.svg");
    let card = place.read("card.svg");
    assert!(card.contains("imbalance"), "{card}");
    for tokens in ["1 ", "4 ", "16 ", "256 "] {
        let row = screen.lines().find(|row| row.trim_start().starts_with(tokens)).unwrap();
        let imbalance = row.split_whitespace().nth(1).unwrap();
        assert!(card.contains(&format!(">{imbalance}<")), "{imbalance} in {card}");
    }
}

#[test]
fn each_topic_plots_as_one_figure() {
    let place = inputs();
    let short = "--set duration=8s --set script.0.at=1s --set script.0.for=6s --set settle=10s";
    place.run_ok(&format!(
        "sweep tour.json {short} --set clients.0.rate=50/s --set clients.0.keys=50 --axis w=1,2 --seeds 2 -o out"
    ));
    for (topic, word) in
        TOPICS.into_iter().zip(["imbalance", "stand-in", "siblings", "delivered", "Hashes", "partition"])
    {
        let files = place.run_ok(&format!("plot out --y {topic} --format svg --text -o figures"));
        assert_eq!(one_line(&files), format!("figures/{topic}.svg"));
        assert!(place.read(&format!("figures/{topic}.svg")).contains(word), "{topic}");
    }
    place.run_ok("plot out --y quorum --x w -o curves.svg");
}
