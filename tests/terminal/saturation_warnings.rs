//! Tests that saturation warnings are based on a resource's worst window.

use crate::common::advice::{invoke, run};

/// The disk of n1 is busy for all of the fault, which is 85% of the run.
const SLOW_DISK: &str = r#"duration=4s cluster.reads.ask=needed cluster.storage.read=1ms cluster.storage.write=2ms
    script=[{"at":"600ms","for":"3400ms","slow":{"nodes":"n1","storage":20}}]"#;

#[test]
fn a_disk_that_a_fault_saturates_is_not_nearly_saturated() {
    run(SLOW_DISK).must_say("during a fault: the disk is saturated").must_not_say("nearly");
    invoke("sweep x.json --seeds 2", SLOW_DISK).must_say("is saturated during a fault").must_not_say("nearly");
}

#[test]
fn a_milder_setting_does_not_hide_a_saturated_window() {
    let short_fault = format!("{SLOW_DISK} script.0.for=1500ms");
    run(&format!("{short_fault} script.0.slow.storage=7")).must_say("nearly saturated");
    invoke("run x.json --axis script.0.slow.storage=7,20", &short_fault).must_say("the disk is saturated");

    let mild = r#"{"label":"mild","set":{"script.0.at":"0s","script.0.for":"4s","script.0.slow.storage":6.5}}"#;
    let axes = format!(r#"sweep.axes=[{{"name":"fault","points":[{mild},{{"label":"short","set":{{}}}}]}}]"#);
    run(&format!("{short_fault} {axes}")).must_say("nearly saturated").must_say("is saturated (fault=short)");
}

#[test]
fn no_longer_peer_timeout_is_advised_since_it_may_fail_operations() {
    let before = run(SLOW_DISK);
    before.must_say("added to the load").must_not_say("peer_timeout");
    let after = run(&format!("{SLOW_DISK} cluster.coordination.peer_timeout=1s"));
    assert!(after.metric("ops.success") < before.metric("ops.success"));
}
