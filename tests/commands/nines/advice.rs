//! Tests the advice that `nines` gives, and the messages of other commands that point to it.

use crate::common::advice::invoke;

const DISKS: &str = r#"failures={"disk":{"afr":0.02,"replaced_after":"1h"}}"#;

#[test]
fn caveat_disappears_when_suggested_field_is_set() {
    let outages = r#"failures.machine={"mtbf":"30d","back_after":"1h"} cluster.replication.quorum=strict
        cluster.hints=off cluster.anti_entropy.every=never"#;
    let refill = "failures.disk.repair=anti_entropy cluster.anti_entropy.every=never";
    for (cause, advice, remedy) in [
        (
            "cluster.membership.gossip_every=never",
            "`cluster.membership.gossip_every`",
            "cluster.membership.gossip_every=1s",
        ),
        (refill, "`cluster.anti_entropy.every`", "cluster.anti_entropy.every=1min"),
        (outages, "`cluster.hints`", r#"cluster.hints={"holder":"coordinator"}"#),
        (outages, "`cluster.anti_entropy.every`", "cluster.anti_entropy.every=1h"),
        ("cluster.nodes=17 n=17", "use fewer replicas", "n=3"),
    ] {
        invoke("nines x.json", &format!("{DISKS} {cause}")).assert_prints(advice);
        invoke("nines x.json", &format!("{DISKS} {cause} {remedy}")).assert_success().assert_does_not_print(advice);
    }
}

#[test]
fn larger_budget_gives_enough_episodes() {
    let two_copies = format!("{DISKS} n=2 cluster.nodes=3");
    invoke("nines x.json --budget 10", &two_copies).assert_prints("a larger --budget");
    invoke("nines x.json --budget 500", &two_copies).assert_success();
}

#[test]
fn nines_stores_risks_of_scenario_without_duration() {
    let idle = format!("{DISKS} clients=null duration=null");
    invoke("validate x.json", &idle).assert_prints("`dynamo-sim nines` computes");
    invoke("run x.json", &idle).assert_prints("result files, use `dynamo-sim nines`");
    let nines = invoke("nines x.json -o out", &idle);
    assert!(nines.assert_success().assert_does_not_print("`duration`").folder.join("out/nines.json").exists());
}
