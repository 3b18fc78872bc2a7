//! Tests that `compare` distinguishes regressions from random variation between seeds.

use dynamo_sim::ChangeVerdict::Undecided;

use super::{compare_options, compare_sweeps, row};
use crate::common::{combined_output, copy_fixtures};

#[test]
#[ignore = "slow"]
fn rare_very_slow_runs_are_not_reported_unchanged() {
    let changes = compare_sweeps(
        "rare-slow",
        &[("clients.app.arrival.open.rate", "20/s")],
        &[("cluster.replication.r", "3")],
        80,
    );
    assert!(row(&changes, "get P99").verdict <= Undecided, "{changes:#?}");
}

#[test]
fn failures_in_seven_of_twenty_runs_against_none_are_significant() {
    let sides = ["--seeds 1..20", "--seeds 21..40 --set clients.app.timeout=200ms"];
    compare_options("sweep too-rare.json", sides, 1, &["failed operations", "in 7 runs"]);
}

#[test]
#[ignore = "slow"]
fn more_seeds_alone_are_not_a_regression() {
    for more in ["--seeds 1..40", "--seeds 1..40 --set cluster.storage.workers=2"] {
        compare_options("sweep more-seeds.json", ["--seeds 1..10", more], 0, &[]);
    }
}

#[test]
#[ignore = "slow"]
fn bimodal_percentile_noise_is_not_a_regression() {
    let mut groups = crate::common::read_json("tests/data/compare/metrics/edge.json")["clients"].take();
    groups.as_array_mut().unwrap().reverse();
    let output = compare_options(
        "sweep edge.json --seeds 20",
        ["", &format!("--set clients={groups}")],
        0,
        &["20 seeds; clients reordered"],
    );
    assert!(!output.contains("differ in load") && !output.contains("reordered,"), "{output}");
    compare_options("sweep edge.json --seeds 20", ["", "--set cluster.nodes=7"], 0, &[]);
}

#[test]
#[ignore = "slow"]
fn duration_warmup_or_rate_change_is_not_a_regression() {
    let folder = copy_fixtures(&["compare/groups"]);
    let changes =
        [("carts", "warmup=3s"), ("carts", "duration=20s"), ("bank", "clients.sessions.arrival.open.rate=7/s")];
    for (name, change) in changes {
        folder.run_ok(&format!("sweep {name}.json --seeds 10 -o {name} --force"));
        folder.run_ok(&format!("sweep {name}.json --seeds 10 --set {change} -o new --force"));
        let output = folder.run(&format!("compare {name} new"));
        assert!(matches!(output.status.code(), Some(0 | 3)), "{change}: {}", combined_output(&output));
    }
}
