//! Tests that scenario changes that should not affect clients leave their metrics unchanged.

use serde_json::json;

use super::generator::{cases, push};
use super::{assert_same_metrics, run};

#[test]
fn no_op_commands_produce_notices_without_delaying_steps() {
    for mut rng in cases(5) {
        let mut scenario = rng.scenario_for_store(None);
        push(&mut scenario["cluster"]["nodes"], json!({ "name": "new", "member": false }));
        push(&mut scenario["script"], json!({ "at": "100ms", "join": { "node": "new", "via": "n3" } }));
        push(&mut scenario["script"], json!({ "name": "first", "at": "500ms", "inspect": { "node": "n3" } }));
        let mut padded = scenario.clone();
        push(&mut padded["script"], json!({ "name": "up", "after": "first", "restart": { "nodes": "n3" } }));
        push(&mut padded["script"], json!({ "name": "again", "after": "up", "join": { "node": "new", "via": "n3" } }));
        for (scenario, after) in [(&mut scenario, "first"), (&mut padded, "again")] {
            push(&mut scenario["script"], json!({ "after": after, "for": "1s", "pause": { "nodes": "n3" } }));
        }
        let (without, with) = (run(&scenario, &[]), run(&padded, &[]));
        assert_same_metrics(&padded, [&without, &with], |path| path != "run.events");
        assert_eq!(with.end().notices.len(), without.end().notices.len() + 2, "{padded}");
    }
}

#[test]
fn after_recovery_duration_matches_equal_fixed_duration() {
    for mut rng in cases(5) {
        let mut scenario = rng.scenario_for_store(None);
        scenario["duration"] = json!({ "after_recovery": "6s", "at_most": "100s" });
        scenario["settle"] = json!("5s");
        let open_ended = run(&scenario, &[]);
        let ended_at = open_ended.end().load_ended_at.expect("the cluster recovers");
        let fixed = run(&scenario, &[("duration", &format!("{}ns", ended_at.0))]);
        assert_same_metrics(&scenario, [&open_ended, &fixed], |path| {
            path.starts_with("get.") || path.starts_with("put.")
        });
    }
}
