//! Tests that the output names the default that causes an unintended harm, and that its explanations fit the scenario.

use super::inputs;
use crate::common::{assert_line, folder_with_scenario, one_line, printed, run_file};

#[test]
fn the_default_mix_is_named_as_the_cause_of_lost_writes_and_its_advice_ends_them() {
    const CAUSE: &str = "default `mix`";
    let (place, sweep) = (inputs(), "sweep levels-with-updates.json --where r=quorum --where w=quorum");
    assert_line(&place.ok(sweep), &[CAUSE, "updates"]);
    let plain = ["0", "1"].map(|group| format!(r#"--set clients.{group}.mix={{"get":9,"put":1}}"#)).join(" ");
    let screen = one_line(&place.ok(&format!("{sweep} {plain} -o plain")));
    assert!(screen.contains("or lost writes seen") && !screen.contains(CAUSE), "{screen}");
}

#[test]
fn a_rolling_restart_that_kills_is_told_to_drain_and_then_fails_nothing() {
    const REMEDY: &str = r#""announced": true"#;
    let killed = run_file("screens/rolling-restart", &[]);
    killed.must_say("crash in turn").must_say(REMEDY);
    let drained = run_file("screens/rolling-restart", &[r#"script.0.crash={"nodes":"all","announced":true}"#]);
    assert!(drained.metric("ops.success") == 1.0 && !drained.says(REMEDY), "{}", drained.screen);
}

#[test]
fn a_step_has_its_number_in_the_file_and_a_crash_affects_messages() {
    run_file("screens/rolling-restart", &["script.0.in_turn={}", "duration=30s"])
        .must_say("step 0 had not reached all");
    let crash =
        run_file("screens/rolling-restart", &[r#"script=[{"at":"1s","for":"2s","crash":"n1"}]"#, "duration=5s"]);
    assert!(crash.details.split("affected ").nth(1).unwrap().split(' ').nth(1).unwrap().starts_with("messages"));
}

#[test]
fn a_strict_quorum_is_not_told_to_be_strict() {
    let place = inputs();
    let mut sweep = place.command("sweep strict-overload.json --set clients.app.rate=3200/s --seeds 1 --details");
    let screen = one_line(&printed(&sweep.args(["--where", "policy=two copies"]).output().unwrap()));
    assert!(screen.contains("further nodes") && !screen.contains("stand-ins"), "{screen}");
}

#[test]
fn a_bound_is_not_judged_for_clients_that_do_not_exist() {
    let sweep =
        "sweep cases-by-region.json --seeds 1 --where r=quorum --where w=quorum --require put.latency.p50<300ms";
    let screen = one_line(&printed(&inputs().run(sweep)));
    assert!(
        screen.contains("put.latency.p50") && !screen.contains("in no region") && !screen.contains("inconclusive"),
        "{screen}"
    );
}

#[test]
fn gaps_in_a_line_are_explained_beside_a_stall() {
    let place = folder_with_scenario("screens/closed-clients");
    place.ok("sweep s.json --seeds 1 -q -o out");
    let mut plot = place.command("plot out --x time -o figure.svg --y");
    let output = one_line(&printed(&plot.arg("put.latency.p90 of closed").output().unwrap()));
    assert!(output.contains("There are gaps, because"), "{output}");
}
