//! Tests that following the advice printed by `fit` resolves the corresponding warning.

use crate::common::advice::project;
use crate::common::{Folder, assert_has_all};

const FIT: &str = r#"fit x.json --force --set duration=1s --set clients.app.rate=5000/s --set clients.app.mix={"get":1}
    --set cluster.nodes=3 --set cluster.storage.workers=unlimited"#;

fn measured_project() -> Folder {
    let folder = project();
    folder.write("m.csv", "quantile,get_ms\n0.5,1.5\n");
    folder
}

fn fit(options: &str) -> String {
    measured_project().exits(&format!("{FIT} --measured m.csv {options}"), 0, &[])
}

#[track_caller]
fn assert_fit_cured(cause: &str, complaint: &str, remedies: &[&str]) {
    let before = fit(cause);
    assert!(before.contains(complaint), "{before}");
    for remedy in remedies {
        let after = fit(&format!("{cause} {remedy}"));
        assert!(!after.contains(complaint), "{remedy}: {after}");
    }
}

#[test]
#[ignore = "slow"]
fn an_assumed_value_is_freed_or_given() {
    let network = "--free network --budget 1";
    assert_fit_cured(network, "Add them to --free", &["--free cluster.storage.read", "--set cluster.storage.read=1ms"]);

    let folder = measured_project();
    folder.write("cassandra.yaml", "num_tokens: 4\n");
    folder.ok("import cassandra.yaml --nodes 3 --copies 3 --rate 5000/s --reads 1 --set duration=1s --set warmup=0s");
    let assumptions = |options: &str| -> Vec<String> {
        let fit = folder.json_output(&format!("fit cluster.json --force --measured m.csv {network} {options}"), 0);
        let assumed = fit["warnings"].as_array().unwrap().iter().filter(|warning| warning["kind"] == "assumed");
        assumed.map(|warning| warning["text"].as_str().unwrap().to_string()).collect()
    };
    let before = assumptions("");
    assert_eq!(before.len(), 2, "{before:?}");
    assert_has_all(&before[1], &["cluster.replication.r", "--set"]);
    assert_eq!(assumptions("--set cluster.replication.r=one"), before[..1]);
}

#[test]
fn a_label_gives_the_unit_that_a_table_lacks() {
    let folder = project();
    folder.write("m.csv", "quantile,get\n0.5,1.5\n");
    folder.refused(&format!("{FIT} --measured m.csv"), 2, "`unit:ms=FILE`");
    folder.ok(&format!("{FIT} --measured unit:ms=m.csv"));
}

#[test]
fn a_measured_delay_of_clients_is_held_fixed() {
    let origin = r#"--set origins={"network.client":"measured"}"#;
    assert_fit_cured("--free network --budget 1 --set network.client=200us", "To hold it fixed", &[origin]);
}

#[test]
fn a_measurement_of_one_region_is_compared_with_its_group() {
    let folder = measured_project();
    let command = format!(
        r#"{FIT} --set cluster.regions=["us","eu"] --set cluster.nodes=6 --set network.between_regions=5ms
        --set n={{"per_region":{{"us":3,"eu":1}}}} --set r=3"#
    );
    folder.exits(&format!("{command} --measured m.csv"), 0, &["pass client:NAME=FILE"]);
    let groups = r#"[{"name":"a","rate":"5000/s","location":"region:us"},{"name":"b","rate":"50/s"}]"#;
    let after = folder.exits(&format!("{command} --set clients={groups} --measured client:a=m.csv"), 0, &[]);
    assert!(!after.contains("all regions together"), "{after}");
}

#[test]
#[ignore = "slow"]
fn freed_delays_close_the_gap_to_the_measurement() {
    let local = r#"--budget 12 --set r=1 --set network.client=0s --set origins={"network.client":"measured"}"#;
    assert!(fit(local).contains("--free network,storage"));
    assert!(fit(&format!("{local} --free network")).contains("Storage in --free"));
    let after = fit(&format!("{local} --free network,storage"));
    assert!(!after.contains("the model misses"), "{after}");
}

#[test]
#[ignore = "too slow for CI: two fits with ranges"]
fn a_larger_budget_gives_a_range_and_another_level_narrows_it() {
    // Messages take 1 ms, and reads an exponential time of mean 1 ms.
    let folder = project();
    folder.write("quorum.csv", "quantile,get_ms\n0.25,2.324\n0.5,2.763\n0.9,4.419\n");
    folder.write("one.csv", "quantile,get_ms\n0.25,0.288\n0.5,0.693\n0.9,2.303\n");
    let command = format!(
        r#"{FIT} --measured quorum.csv --free network,cluster.storage.read --set r=quorum --set network.client=0s
        --set origins={{"network.client":"measured"}} --set cluster.reads={{"ask":"needed","order":"nearest"}}
        --set network.within_region=850us --set cluster.storage.read=850us"#
    );
    folder.exits(&format!("{command} --budget 1"), 0, &["Raise --budget"]);

    let caveats = ["--measured level:one=FILE", "network from storage"];
    assert!(!folder.exits(&command, 0, &caveats).contains("Raise --budget"));
    let after = folder.exits(&format!("{command} --measured level:one=one.csv"), 0, &[]);
    assert!(caveats.iter().all(|caveat| !after.contains(caveat)), "{after}");
}
