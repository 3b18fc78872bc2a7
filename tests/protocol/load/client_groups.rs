//! Tests that identical client groups behave like independent processes.

use serde_json::{Value as Json, json};

use super::{fixture, run_passing};

fn clone_group(count: usize, group: &Json) -> Json {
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
    run_passing(&scenario);
    scenario["expect"] = json!([{ "metric": "coordinator.max_over_mean", "equals": 1 }]);
    scenario["network"] = json!({ "between_regions": "10ms" });
    for regions in [json!(["a"]), json!(["a", "b"])] {
        for pick in ["sticky", "in_turn"] {
            let group = json!({ "operations": 1, "arrival": "closed", "mix": { "get": 1 }, "routing": { "load_balancer": { "pick": pick } } });
            // The case with two regions of two nodes fails if groups are assigned to coordinators without regard to
            // regions.
            let nodes = if regions[1].is_null() { 6 } else { 4 };
            scenario["cluster"] = json!({ "nodes": nodes, "regions": regions });
            scenario["clients"] = clone_group(nodes, &group);
            run_passing(&scenario);
        }
    }
}

/// Twenty simultaneous 1 ms reads wait 9.5 ms on average. Spread over a second, they rarely overlap.
#[test]
fn paced_groups_do_not_send_simultaneously() {
    let paced = |arrival: Json| {
        json!({
            "version": 2, "duration": "1s", "cluster": { "nodes": 3, "storage": { "read": "1ms" } },
            "clients": clone_group(20, &json!({ "mix": { "get": 1 }, "arrival": arrival })),
            "expect": [{ "metric": "queue.wait.mean", "below": "1ms" }]
        })
    };
    run_passing(&paced(json!({ "closed": { "think": "1s" } })));
    let mut even = paced(json!({ "open": { "rate": "1/s", "spacing": "even" } }));
    run_passing(&even);
    even["duration"] = json!("30s");
    (0..20).for_each(|number| even["clients"][number]["start"] = json!(format!("{number}s")));
    run_passing(&even);
    even["script"] = json!([{ "at": "20s", "for": "5s", "load": { "factor": 2 } }]);
    run_passing(&even);
}

/// Each read of `p1` arrives 0.25 ms into a 1 ms read of `p0`. It waits 0.75 ms, so its latency is 1.75 ms.
#[test]
fn evenly_paced_clients_keep_start_offset() {
    let mut clients =
        clone_group(2, &json!({ "mix": { "get": 1 }, "arrival": { "open": { "rate": "10/s", "spacing": "even" } } }));
    clients[1]["start"] = json!("250us");
    run_passing(&json!({
        "version": 2, "duration": "1s", "cluster": { "nodes": 3, "storage": { "read": "1ms" } },
        "network": { "within_region": "0s" }, "clients": clients,
        "expect": [{ "metric": "get.latency.mean", "client": "p1", "close_to": "1.75ms", "within": "0.1%" }]
    }));
}

#[test]
fn appending_group_preserves_arrivals_but_prepending_does_not() {
    let mut scenario = fixture("a-group-in-front");
    // Only `app` reads.
    let extra =
        json!({ "name": "extra", "key_prefix": "x", "mix": { "put": 1 }, "arrival": { "open": { "rate": "90/s" } } });
    let app = scenario["clients"][0].clone();
    let [alone, added_last, added_first] = [json!([app]), json!([app, extra]), json!([extra, app])].map(|clients| {
        scenario["clients"] = clients;
        run_passing(&scenario)["metrics"]["get.count"].as_f64().unwrap()
    });
    assert_eq!(added_last, alone);
    assert_ne!(added_first, alone);
}

#[test]
fn round_robin_over_named_nodes_starts_at_first() {
    let routing = json!({ "load_balancer": { "among": ["n1", "n2"], "pick": "in_turn" } });
    let mut scenario = fixture("processes-pin-to-one-node");
    scenario["clients"] =
        clone_group(2, &json!({ "operations": 1, "arrival": "closed", "mix": { "get": 1 }, "routing": routing }));
    scenario["expect"] = json!([{ "metric": "coordinator.share", "node": "n1", "equals": 1 }]);
    run_passing(&scenario);
}

#[test]
fn put_polling_for_coordinator_ends_at_its_limit() {
    run_passing(&fixture("polled"));
}
