//! Tests that the headline and the notes of a comparison report real differences, in both directions.

use crate::common::{folder, one_line};

#[test]
#[ignore = "slow"]
fn one_polling_interval_is_not_a_regression() {
    let place = folder(&[(
        "s.json",
        r#"{ "version": 2, "duration": "4s", "settle": "5s", "network": { "within_region": { "exponential": { "mean": "1ms" } } },
            "cluster": { "nodes": 5, "versioning": "dotted", "replication": { "quorum": "strict" } },
            "clients": [{ "name": "app", "count": 4, "rate": "30/s", "keys": 8, "mix": { "get": 1, "update": 1 } }] }"#,
    )]);
    for nodes in [5, 6] {
        place.run_ok(&format!("drill s.json node-down --seeds 20 --set nodes={nodes} -o {nodes}"));
    }
    let comparison = crate::common::text(&place.run("compare 5 6 --format json").stdout);
    let comparison: serde_json::Value = serde_json::from_str(&comparison).unwrap();
    let mut recoveries = comparison["rows"].as_array().unwrap().clone();
    recoveries.retain(|row| row["setting"] == "node-down" && row["measure"].as_str().unwrap().starts_with("recovered"));
    let [row] = &recoveries[..] else { panic!("{recoveries:?}") };
    assert_eq!(row["new"].as_f64().unwrap() - row["old"].as_f64().unwrap(), 100.0);
    assert_eq!(row["verdict"], "no change seen");

    let screen = crate::common::text(&place.run("compare 5 6 --details").stdout);
    // Without the unit, this label would also name the total.
    assert!(screen.contains("none: extra hops per operation "), "{screen}");
}

#[test]
fn headline_has_what_got_better_and_notes_omit_guarantees_that_both_lack() {
    let place = folder(&[(
        "s.json",
        r#"{ "version": 2, "duration": "2s", "network": { "within_region": { "exponential": { "mean": "5ms" } } },
            "cluster": { "nodes": 5, "replication": { "r": 1, "w": 1 } },
            "clients": [{ "rate": "500/s", "keys": 3, "mix": { "get": 1, "put": 1 } }],
            "expect": [{ "property": "read_your_writes" }] }"#,
    )]);
    place.run("sweep s.json --seeds 8 -o old");
    place.run("sweep s.json --seeds 8 --set r=3 -o new");
    let screen = one_line(&place.run_expecting("compare old new", 1));
    let (headline, _) = screen.split_once("old → new").unwrap();
    let (worse, better) = headline.split_once("Better:").expect(headline);
    assert!(worse.contains("get P50") && better.contains("stale reads"), "{headline}");
    assert!(!screen.contains("only in new"), "{screen}");
}

#[test]
fn headline_omits_undecided_rows_beside_a_lost_guarantee() {
    let place = folder(&[(
        "s.json",
        r#"{ "version": 2, "duration": "2s", "network": { "within_region": { "exponential": { "mean": "5ms" } } },
            "cluster": { "nodes": 6, "racks": 3, "replication": { "r": 1, "w": 1 } },
            "clients": [{ "rate": "40/s", "keys": 5, "mix": { "write_then_read": 1 } }] }"#,
    )]);
    place.run_ok("sweep s.json --seeds 2 -o old");
    place.run_ok("sweep s.json --seeds 2 -o new --set racks=2 --set network.client=0s");
    let changes = place.json_output("compare old new", 1);
    let stale = changes["rows"].as_array().unwrap().iter().find(|row| row["measure"] == "stale reads").unwrap();
    assert!(stale["verdict"] == "undecided" && stale["new"].as_f64() > stale["old"].as_f64(), "{stale}");

    let screen = one_line(&place.run_expecting("compare old new", 1));
    let (headline, _) = screen.split_once("old → new").unwrap();
    assert!(
        headline.contains("racks") && !headline.contains("stale") && !headline.contains("violations"),
        "{headline}"
    );
}
