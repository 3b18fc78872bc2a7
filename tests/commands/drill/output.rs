//! Tests the terminal output of `drill`.

use crate::common::{assert_has_all, copy, copy_of, first_lines, folder, root, search_size};

#[test]
fn drill_prints_the_greatest_outage_and_the_consistency_levels_of_the_clients() {
    let dir = copy_of(&["headlines"]);
    let output = dir.ok("drill worst.json region-down region-cut");
    assert_has_all(&first_lines(2, &output), &["outage: region-down", "100%", "a region", "60 s"]);
    dir.exits("drill worst.json none=1s --set clients.app.r=quorum", 0, &["R=quorum W=1"]);
}

#[test]
#[ignore = "slow: a search"]
fn the_drill_of_an_imported_cluster_fits_36_lines() {
    let dir = folder(&[]);
    copy(&root().join("scenarios/cluster"), dir.path());
    let rate = search_size("--rate 100/s", "");
    dir.ok(&format!("import cassandra.yaml schema.cql nodetool.txt --level local_quorum {rate}"));
    let output = dir.ok("drill cluster.json");
    assert!(output.lines().count() <= 36, "{output}");
}
