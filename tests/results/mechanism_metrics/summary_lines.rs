//! Tests the summary line that `run` prints for each mechanism that was active.

use super::{TOPICS, assert_sync_state, inputs, number_before, topic_line};
use crate::common::{copy_fixtures, released_path};

const SMALL_TOUR: &str = "run tour.json --set clients.0.rate=100/s --set clients.0.keys=200";

#[test]
fn partition_output_covers_all_six_mechanisms() {
    let place = inputs();
    let screen = place.run_ok(&format!("{SMALL_TOUR} -o out"));
    let markdown = place.run_ok(&format!("{SMALL_TOUR} --format markdown"));
    for topic in TOPICS {
        assert_ne!(topic_line(&screen, topic), "", "{screen}");
        assert!(markdown.contains(&format!("{topic}  ")), "{markdown}");
    }
    // The partition separates three nodes from five, and each node suspects all on the other side: 2 × 3 × 5 = 30.
    assert!(topic_line(&screen, "gossip").contains("30 suspicions due to a partition"), "{screen}");
    assert_sync_state(&place.json("out/summary.json"), &screen, "caught_up");
}

#[test]
fn disabled_or_idle_mechanism_has_no_line() {
    let screen = inputs().run_ok("run join.json --set script=null --set duration=2s --set clients.0.mix={\"get\":1}");
    let shown: Vec<_> = TOPICS.into_iter().filter(|topic| !topic_line(&screen, topic).is_empty()).collect();
    assert_eq!(shown, ["ring"], "{screen}");
}

/// The cluster has 3 × 5,000 replicas, and those that moved are exactly those that the new node holds at the end. More
/// are sent than moved, because keys written during the move are sent again.
#[test]
fn join_reports_fraction_of_replicas_moved() {
    let place = inputs();
    let ring = topic_line(&place.run_ok("run join.json -o out"), "ring");
    let held = place.json("out/summary.json")["nodes"]["n9"]["stored.share"].as_f64().unwrap();
    assert_eq!(number_before(&ring, ") moved"), (held * 15_000.0).round());
    assert!(ring.contains(&format!("{:.1}% of key replicas", 100.0 * held)), "{ring}");
    assert!(ring.contains("1,601 key replicas were sent"), "{ring}");
}

/// The replacement node receives each key from both of the key's surviving replicas.
#[test]
fn replicas_streamed_twice_count_as_moved_once() {
    let place = inputs();
    let ring = topic_line(&place.run_ok("run replace.json --set store=scylladb-6"), "ring");
    assert_eq!(number_before(&ring, ") moved"), 2_899.0);
    assert_eq!(number_before(&ring, "key replicas were streamed"), 2.0 * 2_899.0);
    // The total is 3 × 5,000 replicas.
    place.assert_exit("sweep replace.json --set store=scylladb-6 --seeds 1", 0, &["fraction of replicas moved 19.3%"]);
}

/// The crashed node owns three fifths of the keys, and 52 puts fall into its downtime.
#[test]
fn write_hints_and_read_repair_hints_are_counted_separately() {
    let hints = topic_line(&copy_fixtures(&["claims"]).run_ok("run hints-off.json --set sweep=null"), "hints");
    let for_writes = number_before(&hints, "stored for writes");
    assert!((for_writes - 0.6 * 52.0).abs() < 8.0, "{hints}");
    assert_eq!(for_writes + number_before(&hints, "by read repair"), 254.0);
}

/// Two nodes each run four rounds per second for 80 s (60 s of load and 20 s of `settle`), which makes 640 rounds. One
/// of them runs before any key exists, and counts as neither an exchange nor a skipped round.
#[test]
fn anti_entropy_rounds_are_either_exchanges_or_skipped() {
    let merkle =
        topic_line(&inputs().run_ok("run slow-link.json --set cluster.anti_entropy.every=250ms --details"), "merkle");
    assert_eq!(number_before(&merkle, "exchanges") + number_before(&merkle, "rounds were skipped"), 640.0 - 1.0);
}

#[test]
fn rack_nodes_have_equal_shares_after_joins() {
    inputs().run_ok("run racks.json --seeds 20");
}

#[test]
fn undetected_crash_is_reported() {
    let script = r#"script=[{"at":"1s","for":"3s","crash":"n2"}]"#;
    let screen = inputs().run_ok(&format!("run detection.json --set sweep=null --set duration=6s --set {script}"));
    assert_eq!(topic_line(&screen, "gossip"), "no member suspected another", "{screen}");
}

#[test]
fn older_results_show_only_recorded_metrics() {
    let place = inputs();
    let screen = place.run_ok(&format!("report {} --text", released_path("a74fb5d/run").display()));
    assert!(topic_line(&screen, "ring").contains("times the mean load"), "{screen}");
    assert!(!screen.contains("no member suspected another") && !screen.contains("for writes"), "{screen}");
    for release in ["be0eea6", "1b82a3f", "191f355", "a74fb5d"] {
        let command = format!("report {} --text --show hints", released_path(release).join("sweep").display());
        place.assert_exit(&command, 0, &["hints delivered"]);
    }
}
