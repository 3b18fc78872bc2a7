//! Tests the terminal output of `drill`.

use crate::common::{assert_has_all, copy, copy_fixtures, first_lines, folder, root, search_size};

#[test]
fn prints_worst_outage_and_client_consistency_levels() {
    let dir = copy_fixtures(&["headlines"]);
    let output = dir.run_ok("drill worst.json region-down region-cut");
    assert_has_all(&first_lines(3, &output), &["outage: region-down", "100%", "a region", "60 s"]);
    dir.assert_exit("drill worst.json none=1s --set clients.app.r=quorum", 0, &["R=quorum W=1"]);
}

#[test]
#[ignore = "slow: a search"]
fn imported_cluster_drill_output_fits_36_lines() {
    let dir = folder(&[]);
    copy(&root().join("scenarios/cluster"), dir.path());
    let rate = search_size("--rate 100/s", "");
    dir.run_ok(&format!("import cassandra.yaml schema.cql nodetool.txt --level local_quorum {rate}"));
    let output = dir.run_ok("drill cluster.json");
    assert!(output.lines().count() <= 36, "{output}");
}
