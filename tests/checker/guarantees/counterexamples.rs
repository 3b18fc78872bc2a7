//! Tests that known counterexamples have no guarantee, and that a guarantee is withdrawn if a run violates it.

use dynamo_sim_core::check::ViolatedPrecondition;
use serde_json::Value as Json;

use super::conditions::BY_GUARANTEE;
use crate::common::{Folder, combined_output, copy_fixtures, folder, one_line};

const NO_LOST_WRITES: &str = "no_lost_acknowledged_writes";

fn is_guaranteed(setting: &Json, property: &str) -> bool {
    setting["guarantees"].as_array().unwrap().iter().find(|entry| entry["property"] == property).unwrap()["guaranteed"]
        == true
}

fn is_guaranteed_after_run(folder: &Folder, arguments: &str, property: &str) -> bool {
    folder.run_ok(&format!("run {arguments} -o out --force"));
    is_guaranteed(&folder.json("out/summary.json"), property)
}

#[test]
#[ignore = "slow"]
fn queueing_that_can_forward_put_twice_voids_guarantee() {
    let folder = copy_fixtures(&["verdicts"]);
    let output = combined_output(&folder.run("choose never-admission.json --require lost.writes<=0 --seeds 5"));
    assert!(output.contains("lost.writes") && !output.contains(BY_GUARANTEE), "{output}");
    for (set, expected) in [
        (r#"cluster.coordination.admission={"limit":9,"queue":0}"#, true),
        ("cluster.coordination.admission.limit=9", false),
        (r#"network.links=[{"from":"n1","to":"n2","bandwidth":"1MB/s"}]"#, false),
    ] {
        assert_eq!(
            is_guaranteed_after_run(&folder, &format!("plain.json --set {set}"), NO_LOST_WRITES),
            expected,
            "{set}"
        );
    }
}

#[test]
fn n_above_cluster_n_voids_regularity_guarantee() {
    let folder = copy_fixtures(&["verdicts"]);
    assert!(!is_guaranteed_after_run(&folder, r#"never-larger-n.json --seed 3 --set expect=["all"]"#, "regular"));
}

#[test]
fn convergence_guarantee_needs_time_for_exchange_and_detector_retries() {
    let folder = copy_fixtures(&["verdicts"]);
    folder.run_ok("check converge.json --seeds 20");
    // The guarantee needs a `settle` of 10 s: 5 s for an anti-entropy exchange, 1 s for the failure detector, and 20
    // rounds of 200 ms.
    assert!(is_guaranteed_after_run(&folder, "converge.json --set settle=10s", "convergence"));
    let slow = r#"converge.json --set settle=10s --set cluster.detector={"local":{"retry_every":"8s"}}"#;
    assert!(!is_guaranteed_after_run(&folder, slow, "convergence"));
}

#[test]
#[ignore = "slow"]
fn guarantee_lost_to_speed_change_is_only_a_note() {
    let folder = copy_fixtures(&["verdicts"]);
    folder.run_ok("sweep plain.json --seeds 8 -o old");
    let note = "not guaranteed";
    let retried = ViolatedPrecondition::TimestampsRenewed.reason();
    for (set, code, expected) in [
        ("cluster.cpu=1us", 0, note),
        ("network.bandwidth=100Gbit/s", 0, note),
        ("cluster.cpu=1us --set cluster.coordination.admission.limit=99", 1, "a guarantee is lost"),
        ("cluster.cpu=1us --set clients.a.retries=2", 1, retried),
        ("cluster.coordination.peer_timeout=4ms", 1, "a guarantee is lost"),
    ] {
        folder.run_ok(&format!("sweep plain.json --seeds 8 -o new --force --set {set}"));
        folder.assert_exit("compare old new", code, &[expected]);
    }
    folder.run_ok("sweep plain.json --seeds 8 -o cpu --set cluster.cpu=1us");
    folder.run_ok("sweep plain.json --seeds 8 -o retries --set cluster.cpu=1us --set clients.a.retries=2");
    folder.assert_exit("compare cpu retries", 1, &[retried]);
}

#[test]
fn notice_for_named_property_lists_all_violated_preconditions() {
    let command = format!(r#"check r4.json --as-is --seeds 5..5 --where n=4 --set expect=["{NO_LOST_WRITES}"]"#);
    let notice = format!("configuration: {}", ViolatedPrecondition::TimestampsOfForwards.reason());
    copy_fixtures(&["verdicts"]).assert_exit(&command, 1, &[&notice]);
}

/// `--mutant P02` injects a bug: the guarantee rules overlook that the wipe loses data. Later puts replace the wiped
/// data, so `lost.writes` is 0.
#[test]
#[cfg(debug_assertions)]
#[ignore = "slow"]
fn violated_guarantee_is_withdrawn_from_every_view() {
    let file = r#"{ "version": 2, "duration": "2s",
      "cluster": { "nodes": 3, "read_repair": "off", "replication": { "quorum": "strict" } },
      "clients": [{ "name": "writer", "arrival": { "closed": { "think": "70ms" } }, "keys": 1, "mix": { "put": 1 } },
        { "name": "reader", "rate": "2000/s", "keys": 1, "mix": { "get": 1 } }],
      "script": [{ "at": "1030ms", "wipe": "all" }], "sweep": { "seeds": 5, "axes": { "r": [2, 3], "w": [2, 3] } } }"#;
    let folder = folder(&[("s.json", file)]);
    let run = |command: &str| {
        let output = combined_output(&folder.run(&format!("{command} --mutant P02")));
        // The description of the seeded bug mentions guarantees too.
        one_line(&output.lines().filter(|line| !line.contains("seeded bug")).collect::<Vec<_>>().join("\n"))
    };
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
    run("plot out --all --text --format svg -o figures");
    let figures = folder.files("figures").into_values().map(|svg| String::from_utf8(svg).unwrap());
    for text in outputs.into_iter().chain([run("compare out out --details")]).chain(figures) {
        let claims = [" never ", ">never", "guaranteed", BY_GUARANTEE, "guaranteed by the configuration"];
        assert_eq!(claims.iter().find(|claim| text.contains(**claim)), None, "{text}");
    }
    let settings = folder.json("out/summary.json")["settings"].as_array().unwrap().clone();
    for setting in settings.iter().chain([&folder.json("one/summary.json")]) {
        assert!(!is_guaranteed(setting, NO_LOST_WRITES) && !is_guaranteed(setting, "regular"), "{setting}");
    }
    folder.assert_exit(r#"run s.json --set sweep=null -o all --set expect=["all"] --mutant P02"#, 1, &[NO_LOST_WRITES]);
}
