//! Tests that saturation warnings are based on a resource's worst window.

use crate::common::advice::{invoke, run};

/// The disk of n1 is busy for all of the fault, which is 85% of the run.
const SLOW_DISK: &str = r#"duration=4s cluster.reads.ask=needed cluster.storage.read=1ms cluster.storage.write=2ms
    script=[{"at":"600ms","for":"3400ms","slow":{"nodes":"n1","storage":20}}]"#;

#[test]
fn disk_saturated_by_fault_is_reported_as_saturated() {
    run(SLOW_DISK).assert_prints("during a fault: the disk is saturated").assert_does_not_print("nearly");
    invoke("sweep x.json --seeds 2", SLOW_DISK)
        .assert_prints("is saturated during a fault")
        .assert_does_not_print("nearly");
}

#[test]
fn milder_setting_does_not_hide_saturated_window() {
    let short_fault = format!("{SLOW_DISK} script.0.for=1500ms");
    run(&format!("{short_fault} script.0.slow.storage=7")).assert_prints("nearly saturated");
    invoke("run x.json --axis script.0.slow.storage=7,20", &short_fault).assert_prints("the disk is saturated");

    let mild = r#"{"label":"mild","set":{"script.0.at":"0s","script.0.for":"4s","script.0.slow.storage":6.5}}"#;
    let axes = format!(r#"sweep.axes=[{{"name":"fault","points":[{mild},{{"label":"short","set":{{}}}}]}}]"#);
    run(&format!("{short_fault} {axes}")).assert_prints("nearly saturated").assert_prints("is saturated (fault=short)");
}

#[test]
fn longer_peer_timeout_is_not_advised_for_saturation() {
    let before = run(SLOW_DISK);
    before.assert_prints("added to the load").assert_does_not_print("peer_timeout");
    let after = run(&format!("{SLOW_DISK} cluster.coordination.peer_timeout=1s"));
    assert!(after.metric("ops.success") < before.metric("ops.success"));
}
