//! Tests that the advice about script steps resolves the problem that it reports.

use crate::common::advice::{assert_cured, run};

#[test]
fn a_further_step_ends_a_join_that_is_blocked() {
    let join = |step: &str| {
        run(&format!(
            r#"settle=30s cluster.spares=1 script=[{{"at":"500ms","join":"n6"}},{{"at":"501ms","crash":"n6"}}{step}]"#
        ))
    };
    let blocked = join("");
    blocked.must_say("`leave`").must_say("`restart`");
    for action in ["leave", "restart"] {
        assert_cured("was not complete", &blocked, &join(&format!(r#",{{"at":"1s","{action}":"n6"}}"#)));
    }
}

#[test]
fn another_join_repeats_one_that_has_failed() {
    let join = |step: &str| {
        run(&format!(
            r#"duration=8s settle=3min cluster.spares=1
            cluster.transfer={{"source_crash_fails_join":true,"throttle":"1kB/s","batch":"1kB"}}
            script=[{{"at":"1s","join":"n6"}},{{"at":"4s","for":"1s","crash":"n2"}}{step}]"#
        ))
    };
    join("").must_say("`join`").must_say("source_crash_fails_join");
    join(r#",{"at":"7s","join":"n6"}"#).must_pass().must_not_say("step 2");
}

#[test]
fn a_replacement_gets_the_rack_of_the_old_node() {
    let replace = r#"script=[{"at":"0s","crash":"a"},{"at":"100ms","replace":{"node":"a","with":"d"}}]
        cluster.nodes=[{"name":"a","rack":"r1"},{"name":"b","rack":"r2"},{"name":"c","rack":"r3"},{"name":"d","rack":"r2","member":false}]"#;
    assert_cured("give it that rack", &run(replace), &run(&format!("{replace} cluster.nodes.d.rack=r1")));
}

#[test]
fn turns_or_chaos_take_the_place_of_a_repeated_draw() {
    const COMPLAINT: &str = "drawn once";
    let crash = r#"script=[{"at":"100ms","for":"50ms","crash":"2\u0020of\u0020all"}] cluster.replication.quorum=strict n=5 r=3 w=3"#;
    run(&format!(r#"{crash} script.0.repeat={{"every":"300ms","times":3}}"#))
        .must_say(COMPLAINT)
        .must_say("`in_turn`")
        .must_say("`chaos`");
    for remedy in [r#"script.0.in_turn={"wait":"300ms"}"#, r#"script=null chaos=["crash"]"#] {
        run(&format!("{crash} {remedy}")).must_pass().must_not_say(COMPLAINT);
    }
}
