//! Tests defaults and metrics with replicas that respond or learn of a write late.

use crate::common::copy_fixtures;

#[test]
fn read_repair_reaches_a_distant_region_by_default() {
    let place = copy_fixtures(&["staleness"]);
    let run = |options: &str| {
        place.run_ok(&format!("run far.json --set duration=15s -o out --force {options}"));
        place.json("out/summary.json")
    };
    // The slowest delay is 105 ms, and four times that is rounded up to 450 ms.
    let derived = run("");
    assert_eq!(derived["digest"], run("--set cluster.read_repair.wait=450ms")["digest"]);
    let fixed = run("--set cluster.read_repair.wait=100ms");
    let [healed, unhealed] = [&derived, &fixed].map(|run| run["windows"]["after"]["stale.fraction"].as_f64().unwrap());
    // Without repair, a third of the readers stay stale. With it, each of 50 keys is stale for a few of 1,500 reads.
    assert!(healed < 0.1 && unhealed > 0.25, "{healed} {unhealed}");

    let version_1 = "--set version=1 --set cluster.read_repair=on";
    let explicit = run("--set version=1 --set cluster.read_repair.wait=100ms");
    assert_eq!(run(version_1)["digest"], explicit["digest"]);
}

#[test]
fn messages_after_the_duration_count_for_their_operations() {
    let place = copy_fixtures(&["staleness"]);
    place.run_ok("run probe.json --set sweep=null --set r=3 --set clients.probe.read_after=600ms -o out");
    // Each operation has a request and a response for the client, and for each of two other replicas.
    assert_eq!(place.json("out/summary.json")["metrics"]["messages.foreground"], 6.0);
}
