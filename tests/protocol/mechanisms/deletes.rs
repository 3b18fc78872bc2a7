//! Tests how long tombstones are kept, and that deletes neither resurrect values nor remove newer ones.

use super::{OverrideList, SimulatedRun, scripted_scenario, scripted_scenario_with_cluster, simulate};

#[test]
fn tombstones_are_kept_expired_or_omitted_as_configured() {
    let steps = scripted_scenario(
        r#"{ "at": "0s", "client": "y", "delete": { "key": "K", "via": "A", "w": 3 } },
           { "at": "20ms", "client": "z", "get": { "key": "K", "via": "B", "r": 3 } }"#,
    );
    let kept = |deletes| simulate(&steps, &[("cluster.deletes", deletes)]).end.stored_keys.iter().sum::<u64>();
    assert_eq!(kept(r#"{"tombstone": {"keep": "forever"}}"#), 3);
    assert_eq!(kept(r#"{"tombstone": {"keep": "500ms"}}"#), 0, "old tombstones are reaped");
    assert_eq!(kept(r#""remove""#), 0);
}

/// Runs `steps` under each versioning scheme with tombstones kept for `keep`, and asserts the steps' expectations.
fn assert_delete_steps_pass(keep: &str, steps: &str, set: OverrideList<'_>) {
    for versioning in ["dotted", "vector_clock", "last_write_wins"] {
        let (versioning, keep) = (format!("{versioning:?}"), format!(r#"{{"tombstone": {{"keep": "{keep}"}}}}"#));
        let mut overrides = vec![
            ("cluster.versioning", versioning.as_str()),
            ("cluster.deletes", keep.as_str()),
            ("cluster.replication.quorum", r#""strict""#),
            ("cluster.detector", r#""perfect""#),
            ("cluster.hints", r#""off""#),
        ];
        overrides.extend_from_slice(set);
        let simulated = simulate(&scripted_scenario(steps), &overrides);
        let broken: Vec<_> = simulated.end.steps.iter().filter_map(|step| step.broken.as_ref()).collect();
        assert!(!broken.is_empty() && broken.iter().all(|broken| broken.is_empty()), "{versioning}: {broken:?}");
    }
}

#[test]
fn second_delete_gets_full_tombstone_lifetime() {
    // C misses the second delete. The first tombstone expires at 10 s, the second at 18 s.
    let steps = r#"{ "at": "0s", "client": "a", "delete": { "key": "K", "via": "A" } },
        { "at": "4s", "client": "a", "put": { "key": "K", "value": "v1", "via": "A" } },
        { "at": "7s", "for": "2s", "crash": { "nodes": "C" } },
        { "at": "8s", "client": "a", "delete": { "key": "K", "via": "A" } },
        { "at": "13s", "client": "b", "get": { "key": "K", "via": "A", "r": 3 }, "expect": { "values": [] } },
        { "at": "14s", "inspect": { "key": "K" }, "expect": { "copies": { "v1": 0 } } }"#;
    assert_delete_steps_pass("10s", steps, &[]);
}

#[test]
fn tombstone_expires_on_all_replicas_simultaneously_despite_repair() {
    // C learns of the delete from anti-entropy, 15 s later than the others.
    let steps = r#"{ "at": "0s", "for": "15s", "crash": { "nodes": "C" } },
        { "at": "1s", "client": "a", "delete": { "key": "K", "via": "A" } },
        { "at": "20900ms", "client": "b", "get": { "key": "K", "via": "A", "r": 3 },
          "expect": { "values": [], "versions": [{ "value": "deleted" }] } },
        { "at": "21100ms", "client": "b", "get": { "key": "K", "via": "A", "r": 3 }, "expect": { "versions": [] } }"#;
    assert_delete_steps_pass(
        "20s",
        steps,
        &[("cluster.anti_entropy", r#"{"every": "1s"}"#), ("cluster.read_repair", r#""off""#)],
    );
    // A delete is timestamped by its coordinator's clock, and each replica checks expiry against its own clock.
    let ahead = format!(r#"{{ "at": "0s", "skew": {{ "nodes": "all", "by": "1h" }} }}, {steps}"#);
    assert_delete_steps_pass(
        "20s",
        &ahead,
        &[("cluster.anti_entropy", r#"{"every": "1s"}"#), ("cluster.read_repair", r#""off""#)],
    );
}

#[test]
fn tombstone_expires_during_downtime_or_after_clock_jump() {
    let gone =
        r#"{ "at": "9s", "client": "b", "get": { "key": "K", "via": "C", "r": 1 }, "expect": { "versions": [] } }"#;
    let delete = r#"{ "at": "1s", "client": "a", "delete": { "key": "K", "via": "A", "w": 3 } }"#;
    let down = r#"{ "at": "2s", "for": "6s", "crash": { "nodes": "C" } }"#;
    assert_delete_steps_pass("5s", &format!("{delete}, {down}, {gone}"), &[]);
    let jump = r#"{ "at": "2s", "skew": { "nodes": "C", "by": "1h" } }"#;
    assert_delete_steps_pass("30min", &format!("{delete}, {jump}, {gone}"), &[]);
}

#[test]
fn tombstone_with_live_sibling_expires() {
    let steps = scripted_scenario(
        r#"{ "name": "r", "at": "0s", "client": "a", "get": { "key": "K", "via": "A" } },
           { "at": "10ms", "client": "a", "delete": { "key": "K", "via": "A", "context": "r", "w": 3 } },
           { "at": "11ms", "client": "b", "put": { "key": "K", "value": "new", "via": "B", "context": "r", "w": 3 } },
           { "at": "2900ms", "client": "c", "get": { "key": "K", "via": "A", "r": 3 } },
           { "at": "3100ms", "client": "c", "get": { "key": "K", "via": "A", "r": 3 },
             "expect": { "versions": [{ "value": "new" }] } }"#,
    );
    let simulated = simulate(&steps, &[("cluster.deletes", r#"{"tombstone": {"keep": "3s"}}"#)]);
    assert_eq!(simulated.values(3).len() + simulated.values(4).len(), 2, "{:?}", simulated.end.steps);
    assert_eq!(simulated.end.steps[4].broken.as_deref(), Some(&[][..]));
    assert_eq!(simulated.end.steps[4].stale, Some(false), "what the delete left is there");
}

#[test]
fn delete_hint_expires_with_its_tombstone() {
    let steps = scripted_scenario(
        r#"{ "at": "0s", "for": "4s", "crash": { "nodes": "B" } },
           { "at": "1s", "client": "a", "delete": { "key": "K", "via": "A", "w": 3 } }"#,
    );
    let kept =
        |keep: &str| simulate(&steps, &[("cluster.deletes", &format!(r#"{{"tombstone": {{"keep": "{keep}"}}}}"#))]);
    let counts = |simulated: SimulatedRun| {
        [simulated.sum_over_nodes(|s| s.hints_delivered), simulated.sum_over_nodes(|s| s.hints_expired)]
    };
    assert_eq!([counts(kept("1h")), counts(kept("2s"))], [[1.0, 0.0], [0.0, 1.0]]);
}

/// C is paused when one tombstone expires, and then receives a newer one. It must remove both on time.
#[test]
fn tombstone_received_while_another_is_overdue_expires() {
    let simulated = simulate(
        &scripted_scenario_with_cluster(
            r#""nodes": ["A", "B", "C"], "ring": { "owners": ["A", "B", "C"] }, "versioning": "dotted",
               "replication": { "n": 3, "r": 1, "w": 1 }, "deletes": { "tombstone": { "keep": "10s" } }, "hints": "off",
               "read_repair": "off", "anti_entropy": { "every": "3s" }"#,
            r#"{ "name": "d1", "at": "1s", "client": "ann", "delete": { "key": "K", "via": "A" } },
               { "name": "p", "at": "8s", "for": "4s", "pause": { "nodes": "C" } },
               { "name": "d2", "at": "9s", "client": "bob", "delete": { "key": "K", "via": "B", "context": "none" } },
               { "name": "g", "at": "100s", "client": "bob", "get": { "key": "K", "via": "C", "r": 3 },
                 "expect": { "versions": [] } }"#,
        ),
        &[],
    );
    assert_eq!(simulated.end.steps[2].broken, Some(Vec::new()), "no tombstone is left");
}

/// Counters restart at 1 after a wipe in this configuration, but removing a tombstone is not a wipe: the key must get
/// new dots.
#[test]
fn tombstone_expiry_does_not_cause_dot_reuse() {
    let simulated = simulate(
        &scripted_scenario_with_cluster(
            r#""nodes": ["A", "B", "C"], "ring": { "owners": ["A", "B", "C"] }, "replication": { "n": 3, "r": 1, "w": 1 },
               "versioning": { "dotted": { "new_id_after_wipe": false } }, "deletes": { "tombstone": { "keep": "2s" } },
               "hints": "off", "anti_entropy": { "every": "3s" }"#,
            r#"{ "name": "p1", "at": "1s", "client": "ann", "put": { "key": "K", "value": "v1", "via": "A" } },
               { "name": "c", "at": "2s", "for": "6s", "crash": { "nodes": "C" } },
               { "name": "d", "at": "3s", "client": "ann", "delete": { "key": "K", "via": "A" } },
               { "name": "p2", "at": "7s", "client": "bob", "put": { "key": "K", "value": "v2", "via": "A" } },
               { "name": "g", "at": "60s", "client": "eve", "get": { "key": "K", "via": "C", "r": 3 } }"#,
        ),
        &[],
    );
    assert!(
        simulated.values(3).contains(&"v2".to_string()),
        "the acknowledged write is read: {:?}",
        simulated.values(3)
    );
}
