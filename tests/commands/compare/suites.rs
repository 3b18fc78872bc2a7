//! Tests that `compare` gives a single verdict for the results of two scenario suites.

use serde_json::{Value as Json, json};

use crate::common::{Folder, assert_has_all, assert_line, combined_output, copy, folder, one_line};

const BASE: &str = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 4, "replication": { "quorum": "strict" } },
  "network": { "within_region": "1ms" }, "clients": [ { "rate": "50/s" } ], "sweep": { "seeds": 5 } }"#;

fn suite() -> Folder {
    let child = r#"{ "extends": "base.json" }"#;
    let folder = folder(&[("base.json", BASE), ("a.json", child), ("b.json", child), ("c.json", child)]);
    folder.run_ok("run a.json b.json -o old");
    folder
}

#[test]
#[ignore = "slow"]
fn suite_comparison_has_one_verdict_in_each_format() {
    let folder = suite();
    folder.write("b.json", r#"{ "extends": "base.json", "cluster": { "replication": { "r": 1 } } }"#);
    folder.run_ok("run a.json b.json c.json -o new");
    let counts = ["3 scenarios", "1 worse", "1 with no observed regression", "1 only in new"];
    let screen = folder.run_expecting("compare old new", 1);
    assert_line(&screen, &counts);
    assert_line(&screen, &["b Worse", "stale"]);
    assert_has_all(&one_line(&screen), &["a Identical", "c only in new"]);
    let markdown = folder.run_expecting("compare old new --format markdown", 1);
    assert_line(&markdown, &[&["### ❌"][..], &counts].concat());
    assert_line(&markdown, &["| stale reads |"]);
    let junit = folder.assert_exit("compare old new --format junit", 1, &["<failure", "<skipped"]);
    assert_eq!([junit.matches("<testsuites").count(), junit.matches("<testsuite ").count()], [1, 3]);
    let report: Json = serde_json::from_slice(&folder.run("compare old new --format json").stdout).expect("it is JSON");
    assert_eq!(
        json!([report["exit_status"], report["scenarios"][1]["file"], report["scenarios"][1]["exit_status"]]),
        json!([1, "b", 1])
    );
}

#[test]
fn missing_scenario_is_inconclusive() {
    let folder = suite();
    folder.run_ok("run a.json -o alone");
    folder.assert_exit("compare old alone", 3, &["1 missing in new", "b missing in new"]);
    folder.assert_exit("compare old alone --format junit", 3, &["<error"]);
    folder.assert_exit("compare alone old", 0, &["b only in new"]);
    folder.run_ok("run c.json -o other");
    folder.assert_refused_with("compare old other", 2, &["old contains a, b", "other contains c"]);
}

#[test]
#[ignore = "slow"]
fn fewer_replicas_or_replica_regions_are_worse() {
    let folder = suite();
    let sweep = |out: &str, us: u8, eu: u8| {
        let set = format!(r#"--set cluster.replication.n={{"per_region":{{"us":{us},"eu":{eu}}}}}"#);
        let levels = "--set cluster.coordination.write_coordinator=contacted --set r=local_quorum --set w=local_quorum --set clients.users.location=region:us";
        folder.run_ok(&format!(r#"sweep a.json -o {out} --set cluster.nodes=12 --set cluster.regions=["us","eu"] --set network.between_regions=9ms {set} {levels}"#));
    };
    [("both", 3, 3), ("one", 3, 0), ("moved", 6, 0)].into_iter().for_each(|(out, us, eu)| sweep(out, us, eu));
    folder.assert_exit("compare both one", 1, &["Worse: each key has fewer copies, 3 instead of 6"]);
    folder.assert_exit("compare both moved", 1, &["fewer regions with copies, 1 instead of 2"]);
    assert!(!combined_output(&folder.run("compare one both --details")).contains("each key has fewer"));
}

#[test]
fn metric_redefined_between_builds_is_neither_better_nor_identical() {
    let folder = folder(&[]);
    copy(&crate::common::released_path("191f355/deletes"), &folder.join("old"));
    folder.run_ok("run old/scenario.json --seeds 6 -o new");
    let output =
        folder.assert_exit("compare old new", 0, &["events are identical", "compute some metrics differently"]);
    assert!(!output.to_lowercase().contains("better") && !output.contains("the same values"), "{output}");
}

#[test]
#[ignore = "slow"]
fn sweep_lists_first_violating_seeds_with_replay_commands() {
    let scenario = r#"{ "version": 2, "duration": "1s", "cluster": { "nodes": 3, "replication": { "r": 1, "w": 1 } },
      "network": { "within_region": { "exponential": { "mean": "5ms" } } }, "clients": [ { "rate": "60/s", "keys": 2 } ], "expect": [ "stale.reads = 0" ] }"#;
    let folder = folder(&[("s.json", scenario)]);
    let screen = folder.assert_exit("sweep s.json --seeds 20 -o out --details", 1, &[]);
    let violating: Vec<_> = (1..=20)
        .filter(|seed| !folder.run(&format!("run s.json --seed {seed} -o one --force")).status.success())
        .collect();
    assert!((3..20).contains(&violating.len()), "{violating:?}");
    let markdown = folder.assert_exit("sweep s.json --seeds 20 -o out --force --format markdown", 1, &[]);
    folder.run_ok("report out -o page.html");
    for seed in &violating[..3] {
        let command = format!("dynamo-sim replay out/ --seed {seed} ");
        assert!(screen.contains(&command) && markdown.contains(&command), "{screen}\n{markdown}");
        assert!(folder.read("page.html").contains(&format!("dynamo-sim replay DIR --seed {seed}\"")));
    }
}

#[test]
#[ignore = "slow"]
fn leftover_results_of_forced_suite_count_as_missing() {
    let folder = suite();
    folder.run_ok("run a.json b.json -o new");
    folder.run_ok("run a.json c.json -o new --force");
    folder.assert_exit("compare old new", 3, &["b missing in new", "a Identical"]);
    folder.run_ok("run a.json b.json -o new --force");
    folder.assert_exit("compare old new", 0, &["b Identical"]);
    folder.write("b.json", "{");
    folder.assert_exit("run a.json b.json -o new --force", 2, &[]);
    folder.assert_exit("compare old new", 3, &["b missing in new"]);
}

#[test]
fn directory_with_both_scenario_and_suite_results_is_rejected() {
    let folder = suite();
    folder.run_ok("run a.json -o new");
    folder.run_ok("run a.json b.json -o new --set r=1");
    folder.assert_refused_with("compare old/a new", 2, &["new", "single scenario", "suite"]);
}
