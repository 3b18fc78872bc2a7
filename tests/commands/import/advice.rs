//! Tests that the options, files and commands suggested by `import` work.

use std::collections::BTreeMap;

use crate::common::advice::between;
use crate::common::{Folder, assert_line, copy_fixtures, one_line};

const SHORT: &str = "--set duration=1s --set warmup=0s";

fn cluster_files() -> Folder {
    let folder = copy_fixtures(&["import/files"]);
    folder.write("old.yaml", "num_tokens: 4\ninitial_token: 0\nread_request_timeout_in_ms: 5000\n");
    folder
}

#[test]
#[ignore = "slow"]
fn suggested_option_or_file_replaces_each_assumption() {
    let folder = cluster_files();
    let limit = "--set cluster.coordination.admission.timeout=12s";
    let assumptions = |arguments: &str| {
        let output = folder.assert_exit(&format!("import --force {arguments}"), 0, &[]);
        between(&output, "Assumed values", "scenario written to").to_string()
    };
    let mut by_file = BTreeMap::new();
    for (file, advice, remedy) in [
        ("old.yaml", "(--store)", "--store cassandra-5.0"),
        ("old.yaml", "(--copies,", "--copies 2"),
        ("old.yaml", "(--nodes,", "--nodes 4"),
        ("old.yaml", "nodetool status)", "status.txt"),
        ("old.yaml", "(--level)", "--level one"),
        ("old.yaml", "(--write-level)", "--write-level one"),
        ("old.yaml", "(--rate)", "--rate 10/s"),
        ("old.yaml", "(--reads)", "--reads 0.9"),
        ("old.yaml", "(--value-size)", "--value-size 2kB"),
        ("old.yaml", "(--round-trip)", "--round-trip 1ms"),
        ("old.yaml", "--set clients.app.keys=", "--set clients.app.keys=50"),
        ("old.yaml", limit, limit),
        ("old.yaml", "(nodetool tablehistograms)", "tablehistograms.txt"),
        ("old.yaml", "nodetool ring", "ring.txt"),
        ("status.txt", "(--remote-round-trip)", "--remote-round-trip 20ms"),
        (
            "tablehistograms.txt",
            "--set cluster.storage.read=",
            "--set cluster.storage.read=1ms --set cluster.storage.write=1ms",
        ),
    ] {
        let before = by_file.entry(file).or_insert_with(|| assumptions(file));
        assert!(before.contains(advice), "{advice}: {before}");
        let after = assumptions(&format!("{file} {remedy}"));
        assert!(!after.contains(advice), "{advice}: {after}");
    }
}

#[test]
fn suggested_run_accepts_crash_and_join_steps() {
    let folder = cluster_files();
    let screen = folder.run_expecting(&format!("import status.txt --rate 50/s {SHORT}"), 0);
    assert_line(&screen, &["n3:", "`crash`"]);
    assert_line(&screen, &["n6:", "`join`"]);
    let output = one_line(&screen);
    let run = between(&output, "run it: dynamo-sim ", "\n");
    folder.run_ok(run);
    for step in [r#""crash":"n3""#, r#""join":"n6""#] {
        folder.run_ok(&format!(r#"{run} --force --set script=[{{"at":"0s",{step}}}]"#));
    }
}

#[test]
#[ignore = "slow"]
fn suggested_fit_accepts_imported_files() {
    let folder = cluster_files();
    let output = folder.assert_exit(&format!("import old.yaml proxyhistograms.txt --rate 9000/s {SHORT}"), 0, &[]);
    folder.run_ok(&format!("{} --budget 1", between(&output, "measured latencies: dynamo-sim ", "\n")));
}
