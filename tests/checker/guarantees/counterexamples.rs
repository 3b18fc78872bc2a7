//! Tests that known counterexamples have no guarantee, and that a guarantee is withdrawn if a run violates it.

use dynamo_sim::check::assumptions::Threat;
use serde_json::Value as Json;

use super::conditions::BY_GUARANTEE;
use crate::common::{Folder, copy_of, folder, one_line, printed};

const KEPT: &str = "no_lost_acknowledged_writes";

fn is_guaranteed(setting: &Json, property: &str) -> bool {
    setting["guarantees"].as_array().unwrap().iter().find(|entry| entry["property"] == property).unwrap()["guaranteed"]
        == true
}

fn after_a_run(folder: &Folder, arguments: &str, property: &str) -> bool {
    folder.ok(&format!("run {arguments} -o out --force"));
    is_guaranteed(&folder.json("out/summary.json"), property)
}

#[test]
#[ignore = "slow"]
fn a_put_that_can_wait_in_any_queue_can_be_forwarded_twice() {
    let folder = copy_of(&["verdicts"]);
    let output = printed(&folder.run("choose never-admission.json --require lost.writes<=0 --seeds 5"));
    assert!(output.contains("lost.writes") && !output.contains(BY_GUARANTEE), "{output}");
    for (set, expected) in [
        (r#"cluster.coordination.admission={"limit":9,"queue":0}"#, true),
        ("cluster.coordination.admission.limit=9", false),
        (r#"network.links=[{"from":"n1","to":"n2","bandwidth":"1MB/s"}]"#, false),
    ] {
        assert_eq!(after_a_run(&folder, &format!("plain.json --set {set}"), KEPT), expected, "{set}");
    }
}

#[test]
fn a_larger_n_than_the_clusters_guarantees_no_fresh_reads() {
    let folder = copy_of(&["verdicts"]);
    assert!(!after_a_run(&folder, r#"never-larger-n.json --seed 3 --set expect=["all"]"#, "regular"));
}

#[test]
fn convergence_needs_time_for_broken_exchanges_and_for_suspicions_to_end() {
    let folder = copy_of(&["verdicts"]);
    folder.ok("check converge.json --seeds 20");
    // 5 s for an exchange, 1 s for the detector, and 20 rounds of 200 ms.
    assert!(after_a_run(&folder, "converge.json --set settle=10s", "convergence"));
    let slow = r#"converge.json --set settle=10s --set cluster.detector={"local":{"retry_every":"8s"}}"#;
    assert!(!after_a_run(&folder, slow, "convergence"));
}

#[test]
#[ignore = "slow"]
fn other_speeds_alone_lose_a_guarantee_only_in_a_note() {
    let folder = copy_of(&["verdicts"]);
    folder.ok("sweep plain.json --seeds 8 -o old");
    let note = "not guaranteed";
    let retried = Threat::TimestampsRenewed.reason();
    for (set, code, expected) in [
        ("cluster.cpu=1us", 0, note),
        ("network.bandwidth=100Gbit/s", 0, note),
        ("cluster.cpu=1us --set cluster.coordination.admission.limit=99", 1, "a guarantee is lost"),
        ("cluster.cpu=1us --set clients.a.retries=2", 1, retried),
        ("cluster.coordination.peer_timeout=4ms", 1, "a guarantee is lost"),
    ] {
        folder.ok(&format!("sweep plain.json --seeds 8 -o new --force --set {set}"));
        folder.exits("compare old new", code, &[expected]);
    }
    folder.ok("sweep plain.json --seeds 8 -o cpu --set cluster.cpu=1us");
    folder.ok("sweep plain.json --seeds 8 -o retries --set cluster.cpu=1us --set clients.a.retries=2");
    folder.exits("compare cpu retries", 1, &[retried]);
}

#[test]
fn the_notice_of_a_named_property_has_all_threats() {
    let command = format!(r#"check r4.json --as-is --seeds 5..5 --where n=4 --set expect=["{KEPT}"]"#);
    let notice = format!("configuration: {}", Threat::TimestampsOfForwards.reason());
    copy_of(&["verdicts"]).exits(&command, 1, &[&notice]);
}

/// The mutant makes the guarantee rules overlook the wipe. Later puts replace the wiped data, so `lost.writes` is 0.
#[test]
#[cfg(debug_assertions)]
#[ignore = "slow"]
fn no_view_has_a_guarantee_that_a_run_has_violated() {
    let file = r#"{ "version": 2, "duration": "2s",
      "cluster": { "nodes": 3, "read_repair": "off", "replication": { "quorum": "strict" } },
      "clients": [{ "name": "writer", "arrival": { "closed": { "think": "70ms" } }, "keys": 1, "mix": { "put": 1 } },
        { "name": "reader", "rate": "2000/s", "keys": 1, "mix": { "get": 1 } }],
      "script": [{ "at": "1030ms", "wipe": "all" }], "sweep": { "seeds": 5, "axes": { "r": [2, 3], "w": [2, 3] } } }"#;
    let folder = folder(&[("s.json", file)]);
    let run = |command: &str| one_line(&printed(&folder.run(&format!("{command} --mutant P02"))));
    let outputs = [
        run("sweep s.json -o out --details"),
        run("run s.json --set sweep=null -o one --details"),
        run("choose s.json --require lost.writes=0 --seeds 5 -o chosen --details"),
        run("report out --text"),
    ];
    assert!(
        outputs.iter().all(|output| output.contains(crate::commands::check::exit_status::WRONG_GUARANTEE)),
        "{outputs:#?}"
    );
    run("plot out --text --format svg -o figures");
    let figures = folder.files("figures").into_values().map(|svg| String::from_utf8(svg).unwrap());
    for text in outputs.into_iter().chain([run("compare out out --details")]).chain(figures) {
        let claims = [" never ", ">never", "guaranteed", BY_GUARANTEE, "configuration guarantees"];
        assert_eq!(claims.iter().find(|claim| text.contains(**claim)), None, "{text}");
    }
    let settings = folder.json("out/summary.json")["settings"].as_array().unwrap().clone();
    for setting in settings.iter().chain([&folder.json("one/summary.json")]) {
        assert!(!is_guaranteed(setting, KEPT) && !is_guaranteed(setting, "regular"), "{setting}");
    }
    folder.exits(r#"run s.json --set sweep=null -o all --set expect=["all"] --mutant P02"#, 1, &[KEPT]);
}
