//! A run that ends before the cluster has recovered says so.

use crate::common::{SHOP, folder};

const TOO_SOON: &str = "the load ends before the cluster has recovered from `down`";

#[test]
#[ignore = "slow"]
fn choose_warns_if_the_load_ends_before_the_cluster_has_recovered() {
    let place = folder(&[("shop.json", SHOP)]);
    let choose = "choose shop.json --require stale.fraction<0.5% --budget 10 --set cluster.replication.n=3";
    let said = place.exits(choose, 0, &["N=3 R=1 W=1 is the cheapest"]);
    assert!(said.contains(&format!(" ! {TOO_SOON}")), "{said}");
    place.ok("plot results/shop/choose --figure scorecard --format svg --text -o .");
    assert!(place.read("choose-scorecard.svg").contains("recovered"));
    // The node that returns lacks the writes of half a second, and R=1 reads it.
    let said = place.exits(&format!("{choose} --set duration=3s --set cluster.hints=off -o longer"), 0, &[]);
    assert!(!said.contains("N=3 R=1 W=1 is the cheapest") && !said.contains("load ends"), "{said}");
}

#[test]
fn a_fault_has_recovered_when_it_is_over_and_its_hints_are_delivered() {
    let place = folder(&[("shop.json", SHOP)]);
    let says = |set: &str| place.exits(&format!("run shop.json --force {set}"), 0, &[]).contains(TOO_SOON);
    let hints = r#"--set cluster.replication.quorum=sloppy --set cluster.hints={"scan_every":"4s"}"#;
    assert!(says("") && says("--set script.down.for=1h"), "it is not over");
    assert!(says(&format!("{hints} --set duration=2050ms")), "hints wait for the next scan");
    assert!(!says(&format!("{hints} --set duration=11s")), "two scans have passed");
    assert!(!says(&format!("{hints} --set script.down.for=null")), "it is meant to stay");
}

#[test]
fn a_run_that_is_only_too_short_is_not_said_to_never_recover() {
    let place = folder(&[("shop.json", SHOP)]);
    let run = "run shop.json --force --set cluster.read_repair=off --set cluster.hints=off";
    let repair = r#"--set cluster.anti_entropy={"every":"10s"}"#;
    place.exits(&format!("{run} --set settle=1ms {repair}"), 0, &["still not in sync", "when the run ended"]);
    place.exits(&format!("{run} --set settle=5min {repair}"), 0, &["Acknowledged writes were in sync"]);
    place.exits(
        &format!("{run} --set settle=5min --set cluster.anti_entropy=off"),
        0,
        &["background repair will not restore"],
    );
}

#[test]
fn a_load_that_ends_just_after_a_fault_has_not_met_its_stale_copies() {
    let scenario = r#"{ "version": 2, "duration": "2200ms", "clients": [{ "rate": "500/s", "keys": 200 }],
      "cluster": { "nodes": 3, "hints": "off", "replication": { "r": 1, "w": 1, "quorum": "strict" } },
      "script": [{ "name": "down", "at": "500ms", "for": "1500ms", "cut": { "between": ["n1", ["n2", "n3"]] } }] }"#;
    let place = folder(&[("x.json", scenario)]);
    let says = |set: &str| place.exits(&format!("run x.json --force {set}"), 0, &[]).contains(TOO_SOON);
    assert!(says(""));
    assert!(!says("--set duration=4s"), "the load goes on");
    assert!(!says("--set r=2 --set w=2"), "no read is stale");
}
