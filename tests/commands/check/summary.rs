//! Tests what the default output of `check` says, and what it leaves to `--details`.

use crate::common::{assert_line, combined_output, copy_fixtures, has_line, text};

#[test]
fn pass_says_what_was_tried_and_leaves_negatives_to_details() {
    let dir = copy_fixtures(&["check"]);
    let check = "check strict.json --seeds 4 --set duration=2s";
    let screen = text(&dir.run(check).stdout);
    assert!(screen.starts_with('✓') && screen.lines().count() <= 6, "{screen}");
    assert_line(&screen, &["faults", "crashes in 4 runs"]);
    assert!(!screen.contains("Not seen") && !screen.contains("--exhaustive"), "{screen}");
    assert_line(&dir.run_ok(&format!("{check} --details")), &["Not seen", "stale reads"]);
}

#[test]
fn pass_warns_once_if_expected_property_is_not_guaranteed() {
    let dir = copy_fixtures(&["check"]);
    for expectation in ["read_your_writes", "no_stale_reads"] {
        let set = format!(r#"--set duration=1s --set chaos=off --set expect=["{expectation}"]"#);
        let output = combined_output(&dir.run(&format!("check weak/sloppy-crash.json --seeds 1 {set}")));
        assert_line(&output, &["note", "sloppy", "--exhaustive"]);
        assert_eq!(output.matches("sloppy").count(), 1, "{output}");
    }
}

#[test]
fn forbidden_harm_is_counted_in_words() {
    let dir = copy_fixtures(&["check"]);
    let set = "--set duration=2s --set r=1 --set w=1";
    let screen = dir.run_expecting(&format!("check strict.json --seeds 1 {set}"), 1);
    dir.run_expecting(&format!("run strict.json --chaos --seed 1 -o out {set}"), 1);
    let count = dir.json("out/summary.json")["metrics"]["stale.reads"].take();
    assert!(has_line(&screen, &["seed", &format!(": {count} stale read"), "expected none"]), "{screen}");
}

/// The replica reads at 11 ms and stores the write at 12 ms. Its response reaches the client at 13 ms.
#[test]
fn stale_read_is_dated_when_replica_served_it() {
    let late = r#"{ "version": 2, "network": { "within_region": "1ms" }, "keys": { "K": { "first": "A" } },
      "cluster": { "nodes": ["A", "B", "C"], "ring": { "owners": ["A", "B", "C"] }, "replication": { "r": 1, "w": 1 } },
      "script": [
        { "at": "0ms", "client": "ann", "put": { "key": "K", "value": "new", "via": "A",
          "legs": { "write_request": { "C": "10.5ms" } } } },
        { "at": "10ms", "client": "ann", "get": { "key": "K", "via": "C" } } ],
      "expect": ["read_your_writes"] }"#;
    let dir = crate::common::folder(&[("a.json", late)]);
    assert_line(&dir.run_expecting("check a.json --seeds 1", 1), &["At 11 ms", "get of K", "misses"]);
}

#[test]
fn advice_on_untried_outages_makes_them_tried() {
    let dir = copy_fixtures(&["check"]);
    let check = "check strict.json --seeds 2 --set duration=2s";
    let advice = super::json_output(&dir, check)["faults"]["not_tried"]["outage"].as_str().unwrap().to_string();
    let faults = super::json_output(&dir, &format!("{check} {advice}"))["faults"].take();
    assert_eq!((faults["down_at_once"].as_u64(), faults["not_tried"].get("outage")), (Some(5), None));
}
