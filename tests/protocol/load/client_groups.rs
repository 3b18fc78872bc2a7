//! Tests that identical client groups behave like independent processes.

use serde_json::{Value as Json, json};

use super::{fixture, passes};

fn copies(count: usize, group: &Json) -> Json {
    let numbered_group = |number| {
        let mut group = group.clone();
        group["name"] = json!(format!("p{number}"));
        group
    };
    (0..count).map(numbered_group).collect()
}

#[test]
fn each_client_group_starts_at_a_different_coordinator() {
    let mut scenario = fixture("processes-pin-to-one-node");
    passes(&scenario);
    scenario["expect"] = json!([{ "metric": "coordinator.max_over_mean", "equals": 1 }]);
    scenario["network"] = json!({ "between_regions": "10ms" });
    for regions in [json!(["a"]), json!(["a", "b"])] {
        for pick in ["sticky", "in_turn"] {
            let group = json!({ "operations": 1, "arrival": "closed", "mix": { "get": 1 }, "routing": { "load_balancer": { "pick": pick } } });
            // Two regions of two nodes each expose a counter that ignores regions.
            let nodes = if regions[1].is_null() { 6 } else { 4 };
            scenario["cluster"] = json!({ "nodes": nodes, "regions": regions });
            scenario["clients"] = copies(nodes, &group);
            passes(&scenario);
        }
    }
}

/// Twenty simultaneous 1 ms reads wait 9.5 ms on average. Spread over a second, they rarely overlap.
#[test]
fn paced_groups_do_not_send_in_the_same_instant() {
    let paced = |arrival: Json| {
        json!({
            "version": 1, "duration": "1s", "cluster": { "nodes": 3, "storage": { "read": "1ms" } },
            "clients": copies(20, &json!({ "mix": { "get": 1 }, "arrival": arrival })),
            "expect": [{ "metric": "queue.wait.mean", "below": "1ms" }]
        })
    };
    passes(&paced(json!({ "closed": { "think": "1s" } })));
    let mut even = paced(json!({ "open": { "rate": "1/s", "spacing": "even" } }));
    passes(&even);
    even["duration"] = json!("30s");
    (0..20).for_each(|number| even["clients"][number]["start"] = json!(format!("{number}s")));
    passes(&even);
    even["script"] = json!([{ "at": "20s", "for": "5s", "load": { "factor": 2 } }]);
    passes(&even);
}

/// The second read arrives 0.25 ms into the first, which takes 1 ms.
#[test]
fn the_start_offset_of_evenly_paced_clients_is_kept() {
    let mut clients =
        copies(2, &json!({ "mix": { "get": 1 }, "arrival": { "open": { "rate": "10/s", "spacing": "even" } } }));
    clients[1]["start"] = json!("250us");
    passes(&json!({
        "version": 1, "duration": "1s", "cluster": { "nodes": 3, "storage": { "read": "1ms" } },
        "network": { "within_region": "0s" }, "clients": clients,
        "expect": [{ "metric": "get.latency.mean", "client": "p1", "close_to": "1.75ms", "within": "0.1%" }]
    }));
}

#[test]
fn a_client_group_added_last_keeps_other_arrivals_and_one_added_first_does_not() {
    let mut scenario = fixture("a-group-in-front");
    // Only `app` reads.
    let extra =
        json!({ "name": "extra", "key_prefix": "x", "mix": { "put": 1 }, "arrival": { "open": { "rate": "90/s" } } });
    let app = scenario["clients"][0].clone();
    let [alone, added_last, added_first] = [json!([app]), json!([app, extra]), json!([extra, app])].map(|clients| {
        scenario["clients"] = clients;
        passes(&scenario)["metrics"]["get.count"].as_f64().unwrap()
    });
    assert_eq!(added_last, alone);
    assert_ne!(added_first, alone);
}

#[test]
fn a_round_robin_over_named_nodes_begins_at_the_first() {
    let routing = json!({ "load_balancer": { "among": ["n1", "n2"], "pick": "in_turn" } });
    let mut scenario = fixture("processes-pin-to-one-node");
    scenario["clients"] =
        copies(2, &json!({ "operations": 1, "arrival": "closed", "mix": { "get": 1 }, "routing": routing }));
    scenario["expect"] = json!([{ "metric": "coordinator.share", "node": "n1", "equals": 1 }]);
    passes(&scenario);
}

#[test]
fn a_put_that_polls_for_a_coordinator_ends_at_its_limit() {
    passes(&fixture("polled"));
}
