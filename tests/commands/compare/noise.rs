//! Tests that `compare` does not fail on noise or longer runs, and that it reports what it tested.

use crate::common::gate_scenarios;

#[test]
#[ignore = "slow"]
fn masked_writes_are_no_regression_if_baseline_loses_writes() {
    let dir = gate_scenarios();
    dir.write("calm.json", crate::common::read("tests/data/compare/calm.json"));
    dir.run_ok("sweep calm.json --seeds 1..80 -o old");
    dir.run_ok("sweep calm.json --seeds 161..240 -o new");
    dir.assert_exit("compare old new", 0, &["masked writes"]);
}

#[test]
#[ignore = "slow"]
fn reports_single_failure_and_names_tested_statistic() {
    let dir = gate_scenarios();
    dir.run_ok("sweep node.json --seeds 80 -o old");
    dir.run_ok("sweep node.json --seeds 80 --set clients.0.count=5 -o more");
    dir.assert_exit("compare old more", 0, &["failed operations", "seed 60"]);
    dir.run_ok("sweep node.json --seeds 80 --set cluster.read_repair=off -o off");
    dir.assert_exit("compare old off", 1, &["in the per-run mean"]);
}

#[test]
fn suite_report_keeps_lost_guarantee_note() {
    let dir = gate_scenarios();
    dir.run_ok("run cassandra.json node.json --seeds 2 -o old");
    dir.run_ok("run cassandra.json node.json --seeds 2 --set cluster.deletes.tombstone.keep=4h -o new");
    for format in ["text", "markdown", "junit", "json"] {
        dir.assert_exit(&format!("compare old new --format {format}"), 0, &["voids the guarantee against lost writes"]);
    }
}

#[test]
fn disabling_last_background_repair_is_worse() {
    let dir = gate_scenarios();
    for (folder, hints) in [("on", "on"), ("off", "off")] {
        dir.run_ok(&format!("sweep cassandra.json --seeds 5 --set cluster.hints={hints} -o {folder}"));
        dir.run_ok(&format!("sweep plain.json --seeds 5 --set cluster.hints={hints} -o merkle-{folder}"));
    }
    dir.assert_exit("compare on off", 1, &["stays stale until the key is read"]);
    dir.run_ok("compare off on");
    dir.run_ok("compare merkle-on merkle-off");
}

#[test]
#[ignore = "slow"]
fn longer_chaos_run_is_not_a_regression() {
    let dir = gate_scenarios();
    dir.run_ok("sweep plain.json --seeds 80 --set chaos=on -o old");
    dir.run_ok("sweep plain.json --seeds 80 --set chaos=on --set duration=8s -o new");
    dir.assert_exit("compare old new", 3, &["different duration"]);
}

#[test]
#[ignore = "slow"]
fn longer_settle_time_alone_passes() {
    let dir = gate_scenarios();
    let sweep = r#"sweep plain.json --seeds 20 --set script=[{"at":"2s","for":"1s","crash":"n1"}]"#;
    dir.run_ok(&format!("{sweep} --set settle=5s -o old"));
    dir.run_ok(&format!("{sweep} --set settle=10min -o longer"));
    dir.assert_exit("compare old longer", 0, &[]);
    dir.run_ok(&format!("{sweep} --set settle=10min --set cluster.anti_entropy.depth=8 -o changed"));
    dir.assert_exit("compare old changed", 3, &["longer `settle`"]);
}
