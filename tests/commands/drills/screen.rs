//! The screen of `drill`.

use crate::common::{copy, copy_of, first_lines, folder, root, search_size};

#[test]
fn drill_prints_the_greatest_outage_and_the_consistency_levels_of_the_clients() {
    let place = copy_of(&["headlines"]);
    let screen = place.ok("drill worst.json region-down region-cut");
    assert!(
        first_lines(2, &screen)
            .contains("Greatest outage: region-down. Up to 100% of a region's operations fail for 60 s"),
        "{screen}"
    );
    place.exits("drill worst.json none=1s --set clients.app.r=quorum", 0, &["R=quorum W=1"]);
}

#[test]
#[ignore = "slow: a search"]
fn the_drill_of_an_imported_cluster_fits_36_lines() {
    let place = folder(&[]);
    copy(&root().join("scenarios/cluster"), place.path());
    let rate = search_size("--rate 100/s", "");
    place.ok(&format!("import cassandra.yaml schema.cql nodetool.txt --level local_quorum {rate}"));
    let screen = place.ok("drill cluster.json");
    assert!(screen.lines().count() <= 36, "{screen}");
}
