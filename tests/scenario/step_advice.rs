//! Tests that the advice about script steps resolves the problem that it reports.

use crate::common::advice::{assert_advice_resolves, run};

#[test]
fn leave_or_restart_resolves_blocked_join() {
    let join = |step: &str| {
        run(&format!(
            r#"settle=30s cluster.spares=1 script=[{{"at":"500ms","join":"n6"}},{{"at":"501ms","crash":"n6"}}{step}]"#
        ))
    };
    let blocked = join("");
    blocked.assert_prints("`leave`").assert_prints("`restart`");
    for action in ["leave", "restart"] {
        assert_advice_resolves("was not complete", &blocked, &join(&format!(r#",{{"at":"1s","{action}":"n6"}}"#)));
    }
}

#[test]
fn second_join_retries_failed_join() {
    let join = |step: &str| {
        run(&format!(
            r#"duration=8s settle=3min cluster.spares=1
            cluster.transfer={{"source_crash_fails_join":true,"throttle":"1kB/s","batch":"1kB"}}
            script=[{{"at":"1s","join":"n6"}},{{"at":"4s","for":"1s","crash":"n2"}}{step}]"#
        ))
    };
    join("").assert_prints("`join`").assert_prints("source_crash_fails_join");
    join(r#",{"at":"7s","join":"n6"}"#).assert_success().assert_does_not_print("step 2");
}

#[test]
fn replacement_is_advised_to_use_old_rack() {
    let replace = r#"script=[{"at":"0s","crash":"a"},{"at":"100ms","replace":{"node":"a","with":"d"}}]
        cluster.nodes=[{"name":"a","rack":"r1"},{"name":"b","rack":"r2"},{"name":"c","rack":"r3"},{"name":"d","rack":"r2","member":false}]"#;
    assert_advice_resolves("in the same rack", &run(replace), &run(&format!("{replace} cluster.nodes.d.rack=r1")));
}

#[test]
fn repeated_random_fault_suggests_in_turn_or_chaos() {
    const COMPLAINT: &str = "once per run";
    let crash = r#"script=[{"at":"100ms","for":"50ms","crash":"2\u0020of\u0020all"}] cluster.replication.quorum=strict n=5 r=3 w=3"#;
    run(&format!(r#"{crash} script.0.repeat={{"every":"300ms","times":3}}"#))
        .assert_prints(COMPLAINT)
        .assert_prints("`in_turn`")
        .assert_prints("`chaos`");
    for remedy in [r#"script.0.in_turn={"wait":"300ms"}"#, r#"script=null chaos=["crash"]"#] {
        run(&format!("{crash} {remedy}")).assert_success().assert_does_not_print(COMPLAINT);
    }
}
