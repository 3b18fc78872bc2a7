use super::*;
use crate::load;
use crate::source::Memory;

fn guarantee(property: Property, cluster: &str) -> Guarantee {
    let text = format!(
        r#"{{ "version": 1, "duration": "1s", "settle": "1s", "cluster": {{ "nodes": 5, {cluster} }},
           "clients": [{{ "name": "u", "count": 2, "arrival": "closed" }}] }}"#
    );
    load(&Memory::new("x.json", &text), &[]).unwrap_or_else(|errors| panic!("{errors}")).base.guarantee(property)
}

#[test]
fn scripted_writes_overlap_unless_one_waits_for_the_other() {
    let overlaps = |second: &str, third: &str| {
        let put = |name: &str, when: &str| {
            format!(r#"{{ "name": "{name}", {when}, "client": "ann", "put": {{ "key": "K", "value": "{name}" }} }}"#)
        };
        let steps = [put("a", r#""at": "0s""#), put("b", second), put("c", third)].join(", ");
        let text = format!(r#"{{ "version": 1, "cluster": {{ "nodes": 3 }}, "script": [{steps}] }}"#);
        let loaded = load(&Memory::new("x.json", &text), &[]).unwrap_or_else(|errors| panic!("{errors}"));
        KeySetFacts::per_key_set(&loaded.base)[0].script.has_overlapping_writes
    };
    assert!(!overlaps(r#""after": "a""#, r#""after": "b""#));
    assert!(!overlaps(r#""at": "5s""#, r#""after": "b""#));
    assert!(overlaps(r#""after": "a""#, r#""after": "a""#));
    assert!(overlaps(r#""at": "5s""#, r#""at": "5001ms""#));
}

#[test]
fn guarantee_reports_violated_precondition() {
    use Guarantee::{CannotHold, Guaranteed, NotGuaranteed};
    let regular = |replication: &str| {
        guarantee(Property::Regular, &format!(r#""versioning": "dotted", "replication": {{ {replication} }}"#))
    };
    assert_eq!(regular(r#""quorum": "strict""#), Guaranteed);
    assert_eq!(regular(r#""quorum": "sloppy""#), NotGuaranteed("the quorum is sloppy"));
    assert_eq!(regular(r#""r": 1"#), CannotHold("R + W is not greater than N"));
    let no_lost_writes =
        |versioning: &str| guarantee(Property::NoLostAcknowledgedWrites, &format!(r#""versioning": "{versioning}""#));
    assert_eq!(no_lost_writes("dotted"), Guaranteed);
    let with_vector_clocks = no_lost_writes("vector_clock");
    assert!(matches!(with_vector_clocks, NotGuaranteed(reason) if reason.contains("with several writers")));
    assert!(matches!(no_lost_writes("last_write_wins"), NotGuaranteed(reason) if reason.contains("updates")));
}

/// Returns the guarantee for `property` in a scenario with the given nodes, `settle`, cluster fields and script.
fn guarantee_with_settle(property: Property, nodes: u32, settle: &str, cluster: &str, script: &str) -> Guarantee {
    let text = format!(
        r#"{{ "version": 1, "duration": "10s", "settle": "{settle}", "cluster": {{ "nodes": {nodes}, "spares": 1 {cluster} }},
           "clients": [{{ "name": "u", "count": 2, "arrival": "closed" }}], "script": [{script}] }}"#
    );
    load(&Memory::new("x.json", &text), &[]).unwrap_or_else(|errors| panic!("{errors}")).base.guarantee(property)
}

#[test]
fn eventual_properties_are_guaranteed_only_with_enough_time_to_settle() {
    use Guarantee::Guaranteed;
    let repair = r#", "anti_entropy": { "every": "1s" }"#;
    let converges = |nodes: u32, settle: &str, script: &str| {
        guarantee_with_settle(Property::Convergence, nodes, settle, repair, script) == Guaranteed
    };
    assert!(converges(6, "20s", ""));
    assert!(!converges(6, "19s", ""));
    assert!(!converges(49, "160s", "") && converges(49, "170s", ""), "many peers are met more seldom");
    // After a fault, 26 s are needed instead of 20 s: 5 s for an interrupted exchange to time out, and 1 s for
    // suspicions to clear.
    let cut = |duration| format!(r#"{{ "at": "1s", "cut": {{ "between": ["n1", "n2"] }}, "for": "{duration}" }}"#);
    assert!(converges(6, "26s", &cut("9s")) && !converges(6, "26s", &cut("10s")), "a fault that outlasts the work");

    let crash = r#"{ "name": "down", "at": "1s", "crash": { "nodes": ["n1", "n2"] } }"#;
    let restart = |at: &str, nodes: &str| format!(r#"{{ "at": "{at}", "restart": {{ "nodes": {nodes} }} }}"#);
    let (first, second) = (restart("2s", r#""n1""#), restart("3s", r#""n2""#));
    assert!(converges(6, "26s", &format!("{crash}, {first}, {second}")));
    assert!(!converges(6, "26s", &format!("{crash}, {first}")), "one node stays down");
    let then_pause = |duration| {
        format!(
            r#"{crash}, {first}, {second}, {{ "after": "down", "for": "{duration}", "pause": {{ "nodes": "n3" }} }}"#
        )
    };
    assert!(
        converges(6, "26s", &then_pause("7s")) && !converges(6, "26s", &then_pause("8s")),
        "it begins at the last restart"
    );
    let repeated = |times| {
        format!(
            r#"{{ "at": "1s", "for": "2s", "repeat": {{ "every": "4s", "times": {times} }}, "pause": {{ "nodes": "n3" }} }}"#
        )
    };
    assert!(converges(6, "26s", &repeated(2)) && !converges(6, "26s", &repeated(3)), "the third ends at 11 s");
    let rolling_pause = |wait| {
        format!(
            r#"{{ "at": "1s", "for": "1s", "in_turn": {{ "wait": "{wait}" }}, "pause": {{ "nodes": ["n1", "n2", "n3"] }} }}"#
        )
    };
    assert!(converges(6, "26s", &rolling_pause("3s")) && !converges(6, "26s", &rolling_pause("4s")));
    assert!(!converges(6, "26s", &rolling_pause("recovered")), "nobody knows how long that takes");

    let no_lost_writes =
        guarantee_with_settle(Property::NoLostAcknowledgedWrites, 6, "20s", r#", "versioning": "dotted""#, crash);
    assert_eq!(
        no_lost_writes,
        Guarantee::NotGuaranteed("a fault may still be active after the workload ends, which can prevent recovery")
    );

    let join = r#"{ "at": "1s", "join": { "node": "n6" } }"#;
    let gossip = r#", "membership": { "gossip_every": "2s" }"#;
    let views = |settle: &str| guarantee_with_settle(Property::ViewsConverge, 5, settle, gossip, join) == Guaranteed;
    assert!(views("40s") && !views("39s"));
    let ownership_kept = |transfer: &str| guarantee_with_settle(Property::OwnershipKept, 5, "40s", transfer, join);
    assert_eq!(ownership_kept(""), Guaranteed);
    assert_eq!(
        ownership_kept(r#", "transfer": { "confirm": false }"#),
        Guarantee::NotGuaranteed("range transfers are not confirmed by the receiver")
    );
    let without_changes = guarantee_with_settle(Property::MinimalMovement, 5, "40s", gossip, "");
    assert_eq!(without_changes, Guarantee::NotGuaranteed("no node joins or leaves, so there is nothing to check"));
    assert_eq!(guarantee_with_settle(Property::MinimalMovement, 5, "40s", gossip, join), Guaranteed);

    // `settle` must exceed 3 s: the client's timeout of 2 s plus the coordinator's of 1 s.
    let is_leak_free = |settle: &str, coordination: &str| {
        guarantee_with_settle(Property::NothingLeaks, 5, settle, coordination, "") == Guaranteed
    };
    assert!(!is_leak_free("3s", "") && is_leak_free("3001ms", ""));
    assert!(!is_leak_free("1h", r#", "coordination": { "timeout": "never" }"#), "nobody ends what got no answer");
}
