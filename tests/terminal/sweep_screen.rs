//! Tests that a sweep answers on one screen, and that its sentences say what to do next.

use super::rows;
use crate::common::{Folder, assert_line, folder, one_line};
use crate::html::browser::embedded_data;

/// Asia is cut off for a second. It has a third of the clients, and one of three replicas or two of six.
pub const GEO_CUT: &str = r#"{ "version": 2, "duration": "4s",
    "cluster": { "nodes": 9, "regions": ["us", "eu", "ap"], "replication": { "quorum": "strict" },
        "coordination": { "write_coordinator": "contacted" } },
    "network": { "within_region": "1ms", "between_regions": "40ms" },
    "clients": [{ "count": 6, "rate": "200/s", "keys": 20, "mix": { "get": 1, "put": 1 } }],
    "script": [{ "name": "cut", "at": "1500ms", "for": "1s", "cut": [["region:ap"], ["region:us", "region:eu"]] }],
    "sweep": { "seeds": 1, "axes": { "n": [3, 6], "r": [1, 2, 3], "w": [1, 2, 3] } } }"#;

/// A get takes two client hops, and with R=2 also two hops between nodes.
const CONSTANT: &str = r#"{ "version": 2, "duration": "3s", "cluster": { "nodes": 3 },
    "network": { "client": "1ms", "within_region": "1ms" },
    "clients": [{ "name": "a", "rate": "100/s", "mix": { "get": 1, "put": 1 } }] }"#;

fn constant() -> Folder {
    folder(&[("s.json", CONSTANT)])
}

#[test]
fn sweep_over_r_and_w_with_a_fault_has_grids_for_each_phase() {
    let place = folder(&[("s.json", GEO_CUT)]);
    let screen = place.run_ok("sweep s.json -o out");
    assert!(screen.lines().count() <= 100, "{screen}");
    // Two values of N in three phases. With N=3, every write at W=3 needs Asia.
    let by_r = rows(&screen, "R=1");
    assert_eq!(by_r.len(), 6, "{screen}");
    let during = screen.lines().skip_while(|line| !line.contains("N=3, during"));
    let put_margin = during.take(8).find(|line| line.trim_start().starts_with("put ")).expect(&screen);
    assert!(put_margin.ends_with("100% fail"), "{screen}");
    assert_line(&screen, &["Worst off", "region:ap"]);

    let details = place.run_ok("report out --text --details");
    assert!(details.matches("region:eu").count() >= 18 * 3, "{details}");
}

#[test]
fn named_metrics_precede_outcomes_and_other_metrics() {
    let screen = constant().run_ok("sweep s.json --axis r=1,2 --axis reads.ask=needed,all --show get.count");
    let positions = ["number of gets", "get P50", "messages"].map(|text| screen.find(text).expect(&screen));
    assert!(positions.is_sorted(), "{screen}");
}

/// No node fails, and delays are constant, so no threshold suspects one.
#[test]
fn mechanism_that_an_axis_does_not_change_is_named_with_its_value() {
    let screen = one_line(&constant().run_ok("sweep s.json --axis cluster.detector.phi.threshold=8,9"));
    assert!(screen.contains("healthy nodes 0"), "{screen}");
}

/// The gets of `b` take 2 · 21 ms to the node and back. Those of `a` take 2 ms.
#[test]
fn one_line_names_the_group_that_is_worst_off() {
    let clients = r#"clients=[{"name":"a","rate":"500/s","mix":{"get":1}},{"name":"b","rate":"20/s","mix":{"get":1}}]"#;
    let link = r#"network.links=[{"between":["client:b","all"],"delay":"1ms"}]"#;
    let sweep = format!("sweep s.json --set r=1 --set {clients} --set {link} --axis network.links.0.delay=1ms");
    let screen = constant().run_ok(&format!("{sweep},21ms"));
    assert!(one_line(&screen).contains("=21ms: get P50 is 42 ms, against 2 ms for `a`"), "{screen}");
    assert!(!screen.contains("clients"), "{screen}");
    assert!(!constant().run_ok(&format!("{sweep},1.5ms")).contains("Worst off"));
}

#[test]
fn groups_that_are_worst_off_in_other_settings_are_named() {
    let clients =
        r#"clients=[{"name":"a","rate":"100/s","mix":{"get":1}},{"name":"b","rate":"100/s","mix":{"get":1}}]"#;
    let link =
        r#"network.links=[{"between":["client:a","all"],"delay":"10ms"},{"between":["client:b","all"],"delay":"1ms"}]"#;
    let sweep = format!("sweep s.json --set r=1 --set {clients} --set {link} --axis network.links.1.delay=1ms,50ms");
    let screen = one_line(&constant().run_ok(&sweep));
    assert!(screen.contains("100 ms, against 20 ms for `a`. In other settings: `a`."), "{screen}");
}

#[test]
fn harm_has_one_column() {
    let scenario = r#"{ "version": 2, "duration": "2s", "cluster": { "nodes": 3 },
      "clients": [{ "count": 4, "rate": "200/s", "keys": 3, "data": "set", "mix": { "update": 1 } }],
      "sweep": { "seeds": 2, "axes": { "versioning": ["dotted", "last_write_wins"] } } }"#;
    let screen = folder(&[("s.json", scenario)]).run_ok("sweep s.json");
    assert_eq!(screen.matches("items").count(), 1, "{screen}");
}

#[test]
fn page_has_the_grids_and_the_advice_of_the_terminal() {
    let place = constant();
    let crash = r#"--set script=[{"at":"1s","for":"1s","crash":"n2"}] --set quorum=strict"#;
    let screen = one_line(&place.run_ok(&format!("sweep s.json {crash} --axis r=1,2,3 --axis w=1,2,3 -o out")));
    place.run_ok("report out -o page.html");
    let page = embedded_data(&place.read("page.html"));
    let grids: Vec<Vec<Vec<String>>> = serde_json::from_value(page["seen"]["grids"][0].clone()).unwrap();
    assert!(grids.len() >= 2 && grids.concat().iter().all(|row| screen.contains(&one_line(&row[1..].join(" ")))));
    let advice = page["seen"]["legend"].as_str().unwrap().split("; ").find(|note| note.contains("--seeds"));
    assert!(screen.contains(advice.unwrap()), "{screen}");
}

/// The first three settings are too short for P99, and the other two are too slow.
#[test]
fn violated_settings_are_listed_before_inconclusive_ones() {
    let limit = r#"--set expect=["get.latency.p99<1ms"] --set clients.a.rate=400/s"#;
    let sweep = format!("sweep s.json {limit} --axis duration=1s,2s,3s,7s,8s");
    let screen = constant().run_expecting(&sweep, 1);
    let symbols = screen.lines().filter_map(|line| line.strip_prefix("      ")?.split_once(" duration="));
    assert_eq!(Vec::from_iter(symbols.map(|(symbol, _)| symbol)), ["✗", "✗", "?"], "{screen}");
    assert_line(&screen, &["inconclusive in 2 more"]);
}

#[test]
fn missing_values_name_their_remedy() {
    let weak = "--set r=1 --set w=1 --set clients.a.keys=2 --set network.within_region=50ms";
    let screen = constant().run_ok(&format!("sweep s.json {weak} --axis nodes=3,4 --show visibility.p999"));
    assert!(screen.contains("too few") && screen.contains("write_then_read"), "{screen}");

    let crash = r#"--set script=[{"at":"1s","for":"1900ms","crash":"n2"}] --set nodes=5 --set hints.scan_every=1min"#;
    let screen = one_line(&constant().run_ok(&format!("sweep s.json {crash} --axis r=1,2 --axis w=1,2")));
    assert!(screen.contains("runs ended before") && screen.contains("`settle`"), "{screen}");
}

/// With four nodes and N=3, one node holds the hints for each key, and the crash lasts to the end.
#[test]
fn hints_topic_has_the_backlog() {
    let crash = r#"--set script=[{"at":"1s","crash":"n2"}] --set nodes=4"#;
    let screen = constant().run_ok(&format!("run s.json {crash} --show hints"));
    let value = |metric| rows(&screen, metric).first().expect(&screen)[0].parse::<f64>().unwrap();
    let [peak, pending] = ["hints.held_max", "hints.pending_end"].map(value);
    assert!(peak > 0.0 && (pending / 3.0..=pending).contains(&peak), "{screen}");
}
