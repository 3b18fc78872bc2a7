//! Tests custom policies for merging siblings.

use dynamo_sim::{EventKind, Scenario, Status};

use super::{MERGE, cart_scenario, policies};

#[test]
fn custom_union_matches_built_in_and_passes_check() {
    let events = |merge| {
        let mut lines =
            cart_scenario(&[(MERGE, merge)]).trace().unwrap().kinds([EventKind::Operations]).lines().unwrap();
        lines.retain(|line| !line.contains("digest"));
        lines
    };
    assert!(events("policy:union") == events("union"));
    assert!(events("policy:largest") != events("union"));
    let removals =
        [(MERGE, "policy:union"), ("clients.users.mix", r#"{ "update": 5, "remove": 2, "put": 1, "delete": 1 }"#)];
    let check = cart_scenario(&removals).seeds(1..=10).check().unwrap();
    assert_eq!(check.status(), Status::Passed, "{:?}", check.failing());
}

#[test]
#[ignore = "slow"]
fn lossy_merge_is_caught_and_shrunk() {
    let scenario = cart_scenario(&[(MERGE, "policy:largest"), ("duration", "500ms"), ("settle", "5s")]);
    let failing = scenario.clone().seeds(1..=2).check().unwrap().failing().remove(0);
    assert_eq!(failing.violated, "merges_keep_items");

    let smallest = scenario.chaos(true).seed(failing.seed).shrink().unwrap();
    assert_eq!(smallest.violated(), "merges_keep_items");
    let file: serde_json::Value = serde_json::from_str(&smallest.json()).unwrap();
    assert!(file["script"].as_array().unwrap().len() <= 4, "{}", smallest.json());

    // The shrunk scenario expects the violation, so it passes only with the faulty policy.
    let status = |text: &str| Scenario::from_text(text).unwrap().policies(&policies("")).run().unwrap().status();
    assert_eq!(status(&smallest.json()), Status::Passed);
    assert_ne!(status(&smallest.json().replace("policy:largest", "policy:union")), Status::Passed);
}
