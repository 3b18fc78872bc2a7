//! Tests bounds on `nines` metrics in `choose` and `sweep`.

use crate::common::folder;

/// Each of three disks fails once a year and is replaced after an hour, so it is missing for u = 1/8,760 of the time.
/// The annual loss probability is 0.95 at N = 1, 6u = 6.8e-4 at N = 2, and 3u² = 3.9e-8 at N = 3.
const COPIES: &str = r#"{
  "version": 1, "duration": "1s",
  "cluster": { "nodes": 3, "ring": { "equal_partitions": { "per_node": 1 } }, "replication": { "r": 1, "w": 1 } },
  "clients": [ { "name": "users", "arrival": { "open": { "rate": "100/s" } } } ],
  "failures": { "disk": { "mtbf": "8760h", "replaced_after": "1h" } },
  "sweep": { "axes": [ { "name": "n", "path": "cluster.replication.n", "values": [1, 2, 3] } ] }
}"#;

#[test]
#[ignore = "slow"]
fn choose_picks_fewest_replicas_that_meet_loss_bound() {
    let dir = folder(&[("copies.json", COPIES)]);
    for (bound, best) in [("lost.writes=0", 0), ("loss.chance<0.1%", 1), ("loss.chance<1e-6", 2)] {
        dir.run_ok(&format!(
            "choose copies.json --require {bound} --require get.latency.p50<1s --budget 5 -o out --force"
        ));
        assert_eq!(dir.json("out/summary.json")["answer"]["best"][0], best, "{bound}");
    }
    let chosen = &dir.json("out/summary.json")["answer"]["settings"][0]["bounds"][0];
    assert!((chosen["value"].as_f64().unwrap() / 3.908e-8 - 1.0).abs() < 0.03, "{chosen}");
}

#[test]
fn tiny_loss_probability_is_not_rounded_to_zero() {
    let dir = folder(&[("copies.json", COPIES)]);
    // Disks fail a hundred times less often here, so the loss probability at N = 3 falls by 100³, to 3.9e-14.
    let rare = "copies.json --set sweep=null --set failures.disk.mtbf=876000h --force";
    dir.assert_exit(&format!("sweep {rare} --seeds 2 --require loss.chance<=1e-14"), 1, &["1e-14", "e-14"]);
    dir.assert_exit(&format!("choose {rare} --require loss.chance=0"), 1, &["No setting meets"]);
    dir.run_ok(&format!("sweep {rare} --seeds 2 --require loss.chance<=1e-13"));
}

/// Copying a node's 360 GB from two sources takes an hour, which is nearly the whole repair. A second failure would
/// slow the copying, so the estimate of 6.8e-4 is marked as possibly too low.
#[test]
fn possible_underestimate_meets_bound_only_with_wide_margin() {
    let dir = folder(&[("copies.json", COPIES)]);
    let slow = "copies.json --set sweep.axes.0.values=[2] --set failures.disk.replaced_after=1s --set failures.data=540GB \
                --set cluster.transfer.throttle=50MB/s --force";
    for command in ["choose", "sweep"] {
        dir.assert_exit(&format!("{command} {slow} --require loss.chance<1e-3"), 3, &["may understate"]);
        dir.run_ok(&format!("{command} {slow} --require loss.chance<3e-3"));
    }
}

#[test]
fn loss_bound_needs_disk_failures_and_check_skips_it() {
    let dir = folder(&[("copies.json", COPIES)]);
    let machines = r#"failures={"machine":{"afr":1,"back_after":"1h"}}"#;
    for set in ["failures=null", machines] {
        dir.assert_refused(&format!("choose copies.json --set {set} --require loss.chance<1e-6"), 2, "destroy disks");
    }
    let expect = r#"expect=[{"metric":"loss.chance","below":1e-6}]"#;
    dir.assert_exit(
        &format!("check copies.json --seeds 2 --set {expect}"),
        3,
        &["loss.chance below 1e-6: not evaluated", "computed from failure rates"],
    );
}
