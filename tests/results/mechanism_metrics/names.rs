//! Tests that a topic name expands to its metrics, and that users can discover all names.

use dynamo_sim::{Results, Scenario};

use super::{TOPICS, inputs};

const RUN: &str = "run join.json --set duration=2s --set settle=5s --set script.0.at=1s --set clients.0.keys=100";

#[test]
fn a_topic_has_further_names() {
    let place = inputs();
    place.ok(&format!("{RUN} --set cluster.anti_entropy=off -o out"));
    let shown = |name: &str| place.ok(&format!("report out --text --show {name}"));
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
    place.exits("report out --text --show merkle", 0, &["anti_entropy.total.rounds off"]);
    place.exits("report out --text --show ring,clocks", 0, &["movement.time", "siblings.max"]);
}

#[test]
fn a_topic_is_taken_wherever_a_list_of_numbers_is() {
    let place = inputs();
    place.exits(&format!("{RUN} --show clocks -o asked"), 0, &["clock.entries.max"]);
    place.ok("replay asked");
    place.exits(&format!(r#"{RUN} --set show.metrics=["clocks"]"#), 0, &["clock.entries.max"]);
    place.ok(&format!(r#"{RUN} --set series=["clocks"] -o series"#));
    place.ok("plot series --y clocks --x time -o time.svg");
    place.ok(&format!(r#"{RUN} --axis w=1,2 --set show.figures=[{{"name":"own","y":"ring"}}] -o figure"#));
    place.ok("plot figure --figure own -o own.svg");

    let scenario = Scenario::example("smallest").unwrap().show("clocks").unwrap();
    assert!(scenario.run().unwrap().text(100).contains("siblings.max"));
    let stored = Results::open(place.join("asked")).unwrap().show(["ring"]).unwrap();
    assert!(stored.text(100).contains("imbalance.requests"));
}

#[test]
fn a_topic_in_a_window_has_the_numbers_that_have_windows() {
    let place = inputs();
    let output = place.command(RUN).args(["--show", "ring in before"]).output().unwrap();
    let screen = crate::common::printed(&output);
    assert!(screen.contains("load.max_over_mean in before") && !screen.contains("movement.time"), "{screen}");
}

#[test]
fn where_one_number_is_needed_a_topic_names_its_own() {
    inputs().refused("sweep writers.json --require clocks<2", 2, "siblings.max");
}

#[test]
fn the_list_of_metrics_has_each_under_its_topic_and_help_and_errors_point_there() {
    let place = inputs();
    let list = place.ok("list --metrics");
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
    place.exits("run --help", 0, &["list --metrics"]);
    for wrong in ["xyzzy", "merkel", "hints.expird", "gossip.spread"] {
        place.refused(&format!("{RUN} --show {wrong}"), 2, "list --metrics");
    }
    place.refused(&format!("{RUN} --show merkel"), 2, "did you mean `merkle`");
}
