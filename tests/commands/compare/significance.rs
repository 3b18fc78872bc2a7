//! Tests that `compare` distinguishes regressions from random variation between seeds.

use dynamo_sim::ChangeVerdict::Undecided;

use super::{compared_options, row, swept};
use crate::common::{copy_of, printed};

#[test]
#[ignore = "slow"]
fn a_few_very_slow_runs_are_not_called_no_change() {
    let changes =
        swept("rare-slow", &[("clients.app.arrival.open.rate", "20/s")], &[("cluster.replication.r", "3")], 80);
    assert!(row(&changes, "get P99").verdict <= Undecided, "{changes:#?}");
}

#[test]
fn failures_in_seven_of_twenty_runs_against_none_are_significant() {
    let sides = ["--seeds 1..20", "--seeds 21..40 --set clients.app.timeout=200ms"];
    compared_options("sweep too-rare.json", sides, 1, &["failed operations", "in 7 runs"]);
}

#[test]
#[ignore = "slow"]
fn more_seeds_alone_are_not_a_regression() {
    for more in ["--seeds 1..40", "--seeds 1..40 --set cluster.storage.workers=2"] {
        compared_options("sweep more-seeds.json", ["--seeds 1..10", more], 0, &[]);
    }
}

#[test]
#[ignore = "slow"]
fn a_percentile_that_jumps_between_two_modes_by_chance_is_not_a_regression() {
    let mut groups = crate::common::read_json("tests/data/compare/metrics/edge.json")["clients"].take();
    groups.as_array_mut().unwrap().reverse();
    let output = compared_options(
        "sweep edge.json --seeds 20",
        ["", &format!("--set clients={groups}")],
        0,
        &["20 seeds; clients in another order"],
    );
    assert!(!output.contains("differ in load") && !output.contains("order,"), "{output}");
    compared_options("sweep edge.json --seeds 20", ["", "--set cluster.nodes=7"], 0, &[]);
}

#[test]
#[ignore = "slow"]
fn a_change_of_only_duration_warm_up_or_request_rate_is_not_a_regression() {
    let folder = copy_of(&["compare/groups"]);
    let changes =
        [("carts", "warmup=3s"), ("carts", "duration=20s"), ("bank", "clients.sessions.arrival.open.rate=7/s")];
    for (name, change) in changes {
        folder.ok(&format!("sweep {name}.json --seeds 10 -o {name} --force"));
        folder.ok(&format!("sweep {name}.json --seeds 10 --set {change} -o new --force"));
        let output = folder.run(&format!("compare {name} new"));
        assert!(matches!(output.status.code(), Some(0 | 3)), "{change}: {}", printed(&output));
    }
}
