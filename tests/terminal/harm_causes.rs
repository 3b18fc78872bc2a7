//! Tests that the output names the default that causes an unintended harm, and that its explanations fit the scenario.

use super::inputs;
use crate::common::{assert_line, combined_output, folder_with_scenario, one_line, run_file};

#[test]
fn lost_writes_are_attributed_to_default_mix() {
    const CAUSE: &str = "default `mix`";
    let (place, sweep) = (inputs(), "sweep levels-with-updates.json --where r=quorum --where w=quorum");
    assert_line(&place.run_ok(sweep), &[CAUSE, "updates"]);
    let plain = ["0", "1"].map(|group| format!(r#"--set clients.{group}.mix={{"get":9,"put":1}}"#)).join(" ");
    let screen = one_line(&place.run_ok(&format!("{sweep} {plain} -o plain")));
    assert!(screen.contains("or lost writes seen") && !screen.contains(CAUSE), "{screen}");
}

#[test]
fn unannounced_rolling_restart_gets_effective_advice_to_drain() {
    const REMEDY: &str = r#""announced": true"#;
    let killed = run_file("screens/rolling-restart", &[]);
    killed.assert_prints("the rolling crash").assert_prints(REMEDY);
    let drained = run_file("screens/rolling-restart", &[r#"script.0.crash={"nodes":"all","announced":true}"#]);
    assert!(drained.metric("ops.success") == 1.0 && !drained.contains_text(REMEDY), "{}", drained.output);
}

#[test]
fn output_uses_script_step_index_and_counts_affected_messages() {
    run_file("screens/rolling-restart", &["script.0.in_turn={}", "duration=30s"])
        .assert_prints("step 0 had not been applied to all");
    let crash =
        run_file("screens/rolling-restart", &[r#"script=[{"at":"1s","for":"2s","crash":"n1"}]"#, "duration=5s"]);
    assert!(crash.details.split("affected ").nth(1).unwrap().split(' ').nth(1).unwrap().starts_with("messages"));
}

#[test]
fn strict_quorum_output_does_not_mention_stand_ins() {
    let place = inputs();
    let mut sweep = place.command("sweep strict-overload.json --set clients.app.rate=3200/s --seeds 1 --details");
    let screen = one_line(&combined_output(&sweep.args(["--where", "policy=two copies"]).output().unwrap()));
    assert!(screen.contains("extra nodes") && !screen.contains("stand-ins"), "{screen}");
}

#[test]
fn bound_is_not_checked_for_nonexistent_clients() {
    let sweep =
        "sweep cases-by-region.json --seeds 1 --where r=quorum --where w=quorum --require put.latency.p50<300ms";
    let screen = one_line(&combined_output(&inputs().run(sweep)));
    assert!(
        screen.contains("put.latency.p50") && !screen.contains("without a region") && !screen.contains("inconclusive"),
        "{screen}"
    );
}

#[test]
fn series_gaps_are_explained_despite_stall() {
    let place = folder_with_scenario("screens/closed-clients");
    place.run_ok("sweep s.json --seeds 1 -q -o out");
    let mut plot = place.command("plot out --x time -o figure.svg --y");
    let output = one_line(&combined_output(&plot.arg("put.latency.p90 of closed").output().unwrap()));
    assert!(output.contains("points are missing because"), "{output}");
}
