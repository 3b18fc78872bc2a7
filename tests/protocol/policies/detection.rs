//! Tests custom failure detectors.

use dynamo_sim::{Scenario, Status};

use super::{DETECTOR, ORDER, cart_scenario, policies};

#[test]
fn custom_detector_suspects_after_deadline_and_clears_after_recovery() {
    let crash = r#"[{ "at": "1s", "for": "2s", "crash": { "nodes": "n3" } }]"#;
    let scenario = cart_scenario(&[(DETECTOR, "policy:deadline"), ("script", crash), ("duration", "5s")]);
    let sweep =
        scenario.axis("after", "cluster.detector.policy:deadline.after", ["400ms", "900ms"]).unwrap().sweep().unwrap();
    for (setting, after) in sweep.settings().iter().zip([400.0, 900.0]) {
        // The last heartbeat is up to one period old, and the detector is polled up to one period late.
        let latency = setting.try_metric("detection.latency.max").unwrap();
        assert!((after - 100.0..=after + 105.0).contains(&latency), "{setting}: {latency}");
        assert!(setting.try_metric("detection.false_positive").unwrap() < 0.03, "{setting}");
    }
}

#[test]
#[ignore = "slow"]
fn arbitrary_selection_and_detection_violate_no_property() {
    for (detector, seeds) in [("policy:coin", 1..=4), ("policy:deadline", 5..=6)] {
        let scenario = Scenario::profile().policies(&policies("")).set("duration", "10s").unwrap();
        let scenario = scenario.set(ORDER, "policy:last").unwrap().set(DETECTOR, detector).unwrap();
        let check = scenario.seeds(seeds).check().unwrap();
        assert_eq!(check.status(), Status::Passed, "{:?}", check.failing());
    }
}
