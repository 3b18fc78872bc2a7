//! Tests that `compare` does not fail on noise or longer runs, and that it reports what it tested.

use crate::common::gate_scenarios;

#[test]
#[ignore = "slow"]
fn a_masked_write_is_nothing_new_where_writes_were_lost() {
    let dir = gate_scenarios();
    dir.write("calm.json", crate::common::read("tests/data/compare/calm.json"));
    dir.ok("sweep calm.json --seeds 1..80 -o old");
    dir.ok("sweep calm.json --seeds 161..240 -o new");
    dir.exits("compare old new", 0, &["masked writes"]);
}

#[test]
#[ignore = "slow"]
fn one_failure_under_faults_is_named_and_a_small_shift_shows_what_was_tested() {
    let dir = gate_scenarios();
    dir.ok("sweep node.json --seeds 80 -o old");
    dir.ok("sweep node.json --seeds 80 --set clients.0.count=5 -o more");
    dir.exits("compare old more", 0, &["failed operations", "seed 60"]);
    dir.ok("sweep node.json --seeds 80 --set cluster.read_repair=off -o off");
    dir.exits("compare old off", 1, &["in the mean"]);
}

#[test]
fn a_suite_keeps_the_note_that_longer_runs_lose_a_guarantee() {
    let dir = gate_scenarios();
    dir.ok("run cassandra.json node.json --seeds 2 -o old");
    dir.ok("run cassandra.json node.json --seeds 2 --set cluster.deletes.tombstone.keep=4h -o new");
    for format in ["text", "markdown", "junit", "json"] {
        dir.exits(&format!("compare old new --format {format}"), 0, &["longer ones lose guarantees"]);
    }
}

#[test]
fn switching_off_the_last_repair_in_the_background_is_worse() {
    let dir = gate_scenarios();
    for (folder, hints) in [("on", "on"), ("off", "off")] {
        dir.ok(&format!("sweep cassandra.json --seeds 5 --set cluster.hints={hints} -o {folder}"));
        dir.ok(&format!("sweep plain.json --seeds 5 --set cluster.hints={hints} -o merkle-{folder}"));
    }
    dir.exits("compare on off", 1, &["read or written again"]);
    dir.ok("compare off on");
    dir.ok("compare merkle-on merkle-off");
}

#[test]
#[ignore = "slow"]
fn more_time_for_random_faults_does_not_make_a_cluster_worse() {
    let dir = gate_scenarios();
    dir.ok("sweep plain.json --seeds 80 --set chaos=on -o old");
    dir.ok("sweep plain.json --seeds 80 --set chaos=on --set duration=8s -o new");
    dir.exits("compare old new", 3, &["other duration"]);
}

#[test]
#[ignore = "slow"]
fn a_longer_cool_down_alone_is_green() {
    let dir = gate_scenarios();
    let sweep = r#"sweep plain.json --seeds 20 --set script=[{"at":"2s","for":"1s","crash":"n1"}]"#;
    dir.ok(&format!("{sweep} --set settle=5s -o old"));
    dir.ok(&format!("{sweep} --set settle=10min -o longer"));
    dir.exits("compare old longer", 0, &[]);
    dir.ok(&format!("{sweep} --set settle=10min --set cluster.anti_entropy.depth=8 -o changed"));
    dir.exits("compare old changed", 3, &["longer `settle`"]);
}
