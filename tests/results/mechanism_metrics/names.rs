//! Tests that a topic name expands to its metrics, and that users can discover all names.

use dynamo_sim::{Results, Scenario};

use super::{TOPICS, inputs};

const RUN: &str = "run join.json --set duration=2s --set settle=5s --set script.0.at=1s --set clients.0.keys=100";

#[test]
fn topics_have_aliases() {
    let place = inputs();
    place.run_ok(&format!("{RUN} --set cluster.anti_entropy=off -o out"));
    let shown = |name: &str| place.run_ok(&format!("report out --text --show {name}"));
    for (alias, topic) in [
        ("load", "ring"),
        ("movement", "ring"),
        ("read_repair", "quorum"),
        ("siblings", "clocks"),
        ("anti_entropy", "merkle"),
        ("detection", "gossip"),
    ] {
        assert_eq!(shown(alias), shown(topic));
    }
    place.assert_exit("report out --text --show merkle", 0, &["anti_entropy.total.rounds off"]);
    place.assert_exit("report out --text --show ring,clocks", 0, &["movement.time", "siblings.max"]);
}

#[test]
fn topic_is_accepted_wherever_metric_list_is() {
    let place = inputs();
    place.assert_exit(&format!("{RUN} --show clocks -o asked"), 0, &["clock.entries.max"]);
    place.run_ok("replay asked");
    place.assert_exit(&format!(r#"{RUN} --set show.metrics=["clocks"]"#), 0, &["clock.entries.max"]);
    place.run_ok(&format!(r#"{RUN} --set series=["clocks"] -o series"#));
    place.run_ok("plot series --y clocks --x time -o time.svg");
    place.run_ok(&format!(r#"{RUN} --axis w=1,2 --set show.figures=[{{"name":"own","y":"ring"}}] -o figure"#));
    place.run_ok("plot figure --figure own -o own.svg");

    let scenario = Scenario::example("smallest").unwrap().show("clocks").unwrap();
    assert!(scenario.run().unwrap().text(100).contains("siblings.max"));
    let stored = Results::open(place.join("asked")).unwrap().show(["ring"]).unwrap();
    assert!(stored.text(100).contains("imbalance.requests"));
}

#[test]
fn topic_in_window_shows_only_windowed_metrics() {
    let place = inputs();
    let output = place.command(RUN).args(["--show", "ring in before"]).output().unwrap();
    let screen = crate::common::combined_output(&output);
    assert!(screen.contains("load.max_over_mean in before") && !screen.contains("movement.time"), "{screen}");
}

#[test]
fn topic_used_as_single_metric_lists_its_metrics() {
    inputs().assert_refused("sweep writers.json --require clocks<2", 2, "siblings.max");
}

#[test]
fn metric_list_groups_by_topic_and_errors_point_to_it() {
    let place = inputs();
    let list = place.run_ok("list --metrics");
    for (topic, metric) in TOPICS.into_iter().zip([
        "movement.time",
        "read_repair.writes",
        "clock.truncated",
        "hints.drain_time",
        "anti_entropy.skipped",
        "gossip.bytes",
    ]) {
        let section = list.split("\n\n").find(|section| section.starts_with(topic)).unwrap();
        assert!(section.contains(&format!("\n  {metric} ")), "{section}");
    }
    assert!(list.contains("hints.expired ") && list.contains("<stat>  "), "{list}");
    place.assert_exit("run --help", 0, &["list --metrics"]);
    for wrong in ["xyzzy", "merkel", "hints.expird", "gossip.spread"] {
        place.assert_refused(&format!("{RUN} --show {wrong}"), 2, "list --metrics");
    }
    place.assert_refused(&format!("{RUN} --show merkel"), 2, "did you mean `merkle`");
}
