//! Tests that later commands keep what earlier ones have stored, and keep it as private as it was.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;

use super::{edit, interrupt, project};
use crate::common::{Folder, Process, combined_output, edit_sealed_manifest, entries, folder, status};

const NINES: &str = r#"nines a.json --set failures={"disk":{"afr":0.02,"replaced_after":"12h"},"data":"1GB"}"#;

fn mode(folder: &Folder, name: &str) -> u32 {
    folder.join(name).metadata().unwrap().permissions().mode() & 0o777
}

fn set_mode(folder: &Folder, name: &str, mode: u32) {
    fs::set_permissions(folder.join(name), Permissions::from_mode(mode)).unwrap();
}

fn attribute_to_other_build(folder: &Folder, results: &str) {
    edit_sealed_manifest(&folder.join(results), |manifest| manifest["build"] = "0123456789ab".into());
}

#[test]
fn discarding_an_interrupted_sweep_keeps_the_finished_one() {
    let folder = project();
    folder.run_ok("sweep a.json --seeds 3 --long --show tail -o out");
    let finished = folder.files("out");
    assert_eq!(status(&interrupt(&folder, "sweep a.json --seeds 5000 -o out")), 130);
    folder.assert_refused("sweep a.json --seeds 3 -o out", 4, "--force");
    folder.run_ok("sweep a.json --seeds 3 -o out --force");
    assert!(folder.files("out") == finished);

    interrupt(&folder, "sweep a.json --seeds 5000 -o out");
    attribute_to_other_build(&folder, "out");
    folder.run_ok("sweep a.json --seeds 3 -o out --force");
    assert_eq!(folder.files("earlier/out-0123456789ab")["long.csv"], finished["long.csv"]);
}

#[test]
fn nines_of_another_version_are_backed_up() {
    let folder = project();
    folder.run_ok(NINES);
    edit(&folder, "results/a/nines/nines.json", env!("CARGO_PKG_VERSION"), "0.16.0");
    let earlier = folder.files("results/a/nines");
    folder.run_ok(NINES);
    assert!(folder.files("results/a/earlier/nines-0.16.0") == earlier);
    assert!(folder.read("results/a/nines/nines.json").contains(env!("CARGO_PKG_VERSION")));
}

#[test]
fn repeated_nines_keeps_files_that_only_resemble_its_own() {
    let folder = project();
    folder.run_ok(&format!("{NINES} -o out"));
    folder.write("out/loss-7.json", "mine");
    folder.write("out/nines-against-n-old.svg", "mine");
    let before = folder.files("out");
    folder.run_ok(&format!("{NINES} -o out"));
    assert_eq!(folder.files("out"), before);
}

#[test]
fn plain_nines_leaves_simulated_episodes_alone() {
    let folder = project();
    folder.run(&format!("{NINES} --budget 20"));
    let with_episodes = folder.files("results/a/nines");
    for _ in 0..2 {
        folder.run_ok(NINES);
    }
    folder.assert_refused(&format!("{NINES} -o results/a/nines"), 4, "--force");
    assert!(folder.files("results/a/nines") == with_episodes);
    assert_eq!(entries(folder.join("results/a")), ["nines", "nines-2"].map(|name| folder.join("results/a").join(name)));
}

#[test]
fn plain_merge_keeps_what_all_shards_recorded() {
    let folder = project();
    folder.run_ok("sweep a.json --seeds 2 --show tail -o whole");
    for shard in 1..=2 {
        folder.run_ok(&format!("sweep a.json --seeds 2 --show tail --shard {shard}/2 -o shard-{shard}"));
    }
    folder.run_ok("merge a.json shard-1 shard-2 -o merged");
    for name in ["tail.csv", "summary.json"] {
        assert_eq!(folder.read(&format!("merged/{name}")), folder.read(&format!("whole/{name}")));
    }
}

#[test]
fn repeat_keeps_show_and_by_unless_it_has_its_own() {
    let folder = project();
    let sweep = "sweep a.json --seeds 2 --axis w=2,3 --require get.latency.p50<1s -o out";
    folder.run(&format!("{sweep} --show siblings.max --by put.latency.p50"));
    let first = folder.files("out");
    folder.run(sweep);
    assert!(folder.files("out") == first);

    folder.run(&format!("{sweep} --show get.count"));
    let request = &folder.json("out/manifest.json")["request"];
    assert_eq!(*request, serde_json::json!({ "by": "put.latency.p50", "show": ["get.count"] }));
    folder.run_ok("replay out");
}

#[test]
fn backup_is_as_private_as_the_results_and_takes_their_pages() {
    let folder = project();
    folder.run_ok("run a.json");
    folder.run_ok("report results/a/run-1");
    let page = folder.read("results/a/run-1.html");
    folder.write("results/a/run-1-playback.html", "<!doctype html>\n<p>My own notes");
    attribute_to_other_build(&folder, "results/a/run-1");
    set_mode(&folder, "results/a/run-1", 0o700);

    folder.run_ok("run a.json");
    assert_eq!(mode(&folder, "results/a/earlier/run-1-0123456789ab"), 0o700);
    assert_eq!(folder.read("results/a/earlier/run-1-0123456789ab/run-1.html"), page);
    assert!(!folder.join("results/a/run-1.html").exists() && folder.join("results/a/run-1-playback.html").exists());
}

#[test]
fn derived_scenario_is_no_more_readable_than_its_sources() {
    let folder = project();
    folder.write("child.json", r#"{ "extends": "a.json" }"#);
    folder.write("measured.csv", "op,p50_ms\nget,4\n");
    folder.write("cassandra.yaml", "num_tokens: 16\nhinted_handoff_enabled: true\n");
    set_mode(&folder, "a.json", 0o600);
    set_mode(&folder, "cassandra.yaml", 0o600);
    for command in [
        "drill a.json node-pause=1s --write",
        "drill child.json node-pause=1s --write",
        "fit a.json --set duration=2s --measured measured.csv --free network --budget 2 -o",
        "import cassandra.yaml --nodes 3 -o",
    ] {
        let output = folder.run(&format!("{command} copy.json"));
        assert!(folder.join("copy.json").exists(), "{}", combined_output(&output));
        assert_eq!(mode(&folder, "copy.json"), 0o600, "{command}");
        fs::remove_file(folder.join("copy.json")).unwrap();
    }

    folder.run_ok("drill b.json node-pause=1s --write copy.json");
    assert_eq!(mode(&folder, "copy.json"), mode(&folder, "b.json"));
}

#[test]
fn command_leaves_the_temporary_files_of_another_alone() {
    let folder = project();
    folder.run_ok("run a.json -o out");
    folder.write("page.html.partial", "of another process");
    folder.run_ok("report out -o page.html");
    assert_eq!(folder.read("page.html.partial"), "of another process");

    let start = |_| Process::start(&mut folder.command("plot out --format svg -o figures"));
    for process in [(); 3].map(start) {
        let output = process.output();
        assert_eq!(status(&output), 0, "{}", combined_output(&output));
    }
}

#[test]
fn axis_value_with_seventeen_digits_names_the_same_setting_in_every_command() {
    let folder = folder(&[(
        "a.json",
        r#"{ "version": 2, "duration": "100ms", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }],
          "sweep": { "axes": { "network.loss": [0.014285714285714287, 0.028571428571428574] } } }"#,
    )]);
    folder.run_ok("sweep a.json -o all");
    folder.run_ok("sweep a.json --where network.loss=0.014285714285714287 -o one");
    assert!(folder.read("one/summary.csv").contains("0.014285714285714287"));
    assert_ne!(status(&folder.run("compare all one")), 2);
}
