//! Stories reach what a script with one fault reaches.

use super::inputs;

#[test]
#[ignore = "slow"]
fn a_write_may_reach_only_a_quorum_of_the_nearer_region() {
    let place = inputs();
    place.exits("run each-quorum-scripted.json", 1, &["stale.reads"]);
    let check = "check each-quorum.json --exhaustive --faults";
    place.exits(&format!("{check} 1"), 1, &["1 fault"]);
    place.ok(&format!("{check} 0"));
    place.ok(&format!("{check} 1 --set cluster.storage.flush=before_ack"));
}

#[test]
#[ignore = "slow"]
fn an_outage_outlasts_the_hint_window_if_those_of_the_file_do() {
    let check = "check hint-window.json --exhaustive --faults 1";
    inputs().exits(check, 1, &["hint window"]);
    inputs().exits(&format!("{check} --set cluster.hints.window=8min --set chaos.crash.for=9min"), 1, &["hint window"]);
    inputs().exits(&format!("{check} --set chaos.crash.for=10s"), 0, &["outages that outlast hints"]);
}
