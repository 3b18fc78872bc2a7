//! Checks the cases and goals of a search against counts by hand.

use super::{Scope, scope_of};
use dynamo_sim_core::check::Property;

const ANY_NODE: &str = r#""load_balancer""#;
const CRASHES: &str = r#"["crash"]"#;
const NO_LOSS: &str = r#""no_lost_acknowledged_writes""#;

fn scope_with(cluster: &str, routing: &str, chaos: &str, expect: &str) -> Scope {
    let file = format!(
        r#"{{ "version": 2, "duration": "10s", "cluster": {{ {cluster} }}, "chaos": {chaos}, "expect": [{expect}],
        "network": {{ "between_regions": "10ms" }},
        "clients": [{{ "arrival": "closed", "mix": {{ "get": 1, "put": 1 }}, "routing": {routing} }}] }}"#
    );
    scope_of(&file).expect(&file)
}

/// Half of twelve nodes can be wiped, so each place in a preference list has one of two kinds of node.
fn scope_with_two_kinds(n: u32, rule: &str) -> Scope {
    let cluster = format!(
        r#""nodes": 12, "replication": {{ "n": {n}, "quorum": "strict" }}, "ring": "random_tokens",
        "coordination": {{ "write_coordinator": "{rule}" }}"#
    );
    let chaos = r#"{ "faults": ["wipe"], "wipe": { "among": ["n1", "n2", "n3", "n4", "n5", "n6"] } }"#;
    scope_with(&cluster, ANY_NODE, chaos, NO_LOSS)
}

/// Either kind of node may follow the owners. Three owners have 2^3 orders, or 4 mixes if the order does not matter.
#[test]
fn each_distinct_placement_is_one_case_up_to_limit() {
    let scopes = [(3, "any_of_list"), (3, "first"), (5, "first")].map(|(n, rule)| scope_with_two_kinds(n, rule));
    assert_eq!(scopes.each_ref().map(|scope| scope.cases.len()), [2 * 4, 2 * 8, 32]);
    let omits_keys = |scope: &Scope| scope.uncovered.iter().any(|text| text.contains("owners"));
    assert_eq!(scopes.each_ref().map(omits_keys), [false, false, true]);
}

#[test]
fn only_owners_without_order_are_interchangeable() {
    for (rule, expected) in [("any_of_list", [0, 0, 0, 3, 4, 5]), ("first", [0, 1, 2, 3, 4, 5])] {
        let cluster = format!(r#""nodes": 6, "coordination": {{ "write_coordinator": "{rule}" }}"#);
        let scope = scope_with(&cluster, ANY_NODE, CRASHES, NO_LOSS);
        assert_eq!(Vec::from_iter(scope.cases[0].participants.iter().map(|participant| participant.class)), expected);
    }
}

#[test]
fn client_contacts_other_regions_only_if_its_routing_does() {
    for (among, expected) in [("near", 2), ("all", 4)] {
        let cluster = r#""nodes": 4, "regions": ["east", "west"]"#;
        let routing = format!(r#"{{ "ring_aware": {{ "among": "{among}" }} }}"#);
        let scope = scope_with(cluster, &routing, CRASHES, NO_LOSS);
        assert_eq!(scope.cases[0].clients.writer.contacts.len(), expected);
    }
}

/// Last-write-wins guarantees honest acknowledgements. It guarantees neither linearizability, which clients can
/// observe, nor that causality is tracked, which they cannot.
#[test]
fn all_adds_each_guaranteed_or_visible_property_once() {
    let cluster = r#""nodes": 3, "versioning": "last_write_wins""#;
    let scope = scope_with(cluster, ANY_NODE, CRASHES, r#""regular", "all""#);
    let count = |property| scope.goals.iter().filter(|goal| goal.property == property).count();
    let properties = [Property::Regular, Property::AcksAreHonest, Property::Linearizable, Property::CausalityTracked];
    assert_eq!(properties.map(count), [1, 1, 1, 0]);
}
