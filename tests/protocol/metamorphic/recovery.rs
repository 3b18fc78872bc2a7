//! Long after its faults, a cluster serves as one that had none.

use serde_json::json;

use super::generator::{cases, push};
use super::{assert_same_metrics, metric, run};

/// Each message and access of an operation has a draw of its own, so the late clients must see exactly the same.
#[test]
#[ignore = "slow"]
fn long_after_its_faults_a_cluster_performs_like_one_without_faults() {
    let (mut shed, mut hints) = (0, 0);
    for mut draws in cases(80) {
        let mut scenario = draws.scenario();
        draws.change_members(&mut scenario);
        (scenario["warmup"], scenario["duration"]) = (json!("300s"), json!("303s"));
        // These are meant to remember: the snitch and the hedge their latencies, and Riak's fallbacks their hints.
        scenario["cluster"]["reads"] = json!({ "order": "nearest", "hedge": "never" });
        if scenario["store"] == "riak-3" {
            scenario["cluster"]["hints"] = json!({ "deliver": { "idle": "20s" } });
        }
        // A failed join is meant to stay failed.
        scenario["cluster"]["transfer"]["source_crash_fails_join"] = json!(false);
        // An exchange would find writes in flight, and its keys would delay requests.
        scenario["cluster"]["anti_entropy"] = json!("off");
        push(&mut scenario["script"], json!({ "at": "200s", "repair": { "nodes": "all" } }));
        let late = json!({ "name": "late", "key_prefix": "late", "preload": false, "count": 4, "start": "300s",
            "arrival": { "open": { "rate": "30/s" } }, "keys": { "uniform": { "count": 30 } }, "mix": { "get": 1, "update": 1 } });
        push(&mut scenario["clients"], late);
        scenario["settle"] = json!("1s");
        let mut without = scenario.clone();
        without["script"].as_array_mut().unwrap().retain(|step| step["for"].is_null());

        let (healed, unharmed) = (run(&scenario, &[]), run(&without, &[]));
        let compared = [
            "get.",
            "put.",
            "update.",
            "stale.",
            "load.",
            "ring.",
            "queue.wait",
            "messages.foreground",
            "hints.pending",
            "divergent_keys.end",
            "gossip.agreement.end",
        ];
        assert_same_metrics(&scenario, [&healed, &unharmed], |path| compared.iter().any(|it| path.starts_with(it)));
        assert!(metric(&healed, "ops.success") > 0.9, "{scenario}");
        for node in &healed.end().nodes {
            shed += node.queue_refused + node.queue_expired;
            hints += node.hints_created;
        }
    }
    assert!(shed > 1_000 && hints > 1_000, "queues were full and writes were missed: {shed} shed, {hints} hints");
}
