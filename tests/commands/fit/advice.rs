//! Tests that following the advice printed by `fit` resolves the corresponding warning.

use crate::common::advice::project;
use crate::common::{Folder, assert_has_all};

const FIT: &str = r#"fit x.json --force --set duration=1s --set clients.app.rate=5000/s --set clients.app.mix={"get":1}
    --set cluster.nodes=3 --set cluster.storage.workers=unlimited"#;

fn project_with_measurement() -> Folder {
    let folder = project();
    folder.write("m.csv", "quantile,get_ms\n0.5,1.5\n");
    folder
}

fn fit(options: &str) -> String {
    project_with_measurement().assert_exit(&format!("{FIT} --measured m.csv {options}"), 0, &[])
}

#[track_caller]
fn assert_remedies_resolve(cause: &str, complaint: &str, remedies: &[&str]) {
    let before = fit(cause);
    assert!(before.contains(complaint), "{before}");
    for remedy in remedies {
        let after = fit(&format!("{cause} {remedy}"));
        assert!(!after.contains(complaint), "{remedy}: {after}");
    }
}

#[test]
#[ignore = "slow"]
fn freeing_or_setting_assumed_value_removes_warning() {
    let network = "--free network --budget 1";
    assert_remedies_resolve(
        network,
        "Add the delays to --free",
        &["--free cluster.storage.read", "--set cluster.storage.read=1ms"],
    );

    let folder = project_with_measurement();
    folder.write("cassandra.yaml", "num_tokens: 4\n");
    folder
        .run_ok("import cassandra.yaml --nodes 3 --copies 3 --rate 5000/s --reads 1 --set duration=1s --set warmup=0s");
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
fn label_supplies_missing_unit() {
    let folder = project();
    folder.write("m.csv", "quantile,get\n0.5,1.5\n");
    folder.assert_refused(&format!("{FIT} --measured m.csv"), 2, "`unit:ms=FILE`");
    folder.run_ok(&format!("{FIT} --measured unit:ms=m.csv"));
}

#[test]
fn measured_client_delay_is_held_fixed() {
    let origin = r#"--set origins={"network.client":"measured"}"#;
    assert_remedies_resolve("--free network --budget 1 --set network.client=200us", "To keep it fixed", &[origin]);
}

#[test]
fn client_label_resolves_mixed_region_warning() {
    let folder = project_with_measurement();
    let command = format!(
        r#"{FIT} --set cluster.regions=["us","eu"] --set cluster.nodes=6 --set network.between_regions=5ms
        --set n={{"per_region":{{"us":3,"eu":1}}}} --set r=3"#
    );
    folder.assert_exit(&format!("{command} --measured m.csv"), 0, &["pass client:NAME=FILE"]);
    let groups = r#"[{"name":"a","rate":"5000/s","location":"region:us"},{"name":"b","rate":"50/s"}]"#;
    let after = folder.assert_exit(&format!("{command} --set clients={groups} --measured client:a=m.csv"), 0, &[]);
    assert!(!after.contains("all regions combined"), "{after}");
}

#[test]
#[ignore = "slow"]
fn freeing_delays_resolves_mismatch() {
    let local = r#"--budget 12 --set r=1 --set network.client=0s --set origins={"network.client":"measured"}"#;
    assert!(fit(local).contains("--free network,storage"));
    assert!(fit(&format!("{local} --free network")).contains("Adding storage to --free"));
    let after = fit(&format!("{local} --free network,storage"));
    assert!(!after.contains("the model deviates"), "{after}");
}

#[test]
#[ignore = "too slow for CI: two fits with ranges"]
fn larger_budget_gives_range_and_second_level_narrows_it() {
    // Messages take 1 ms, and reads an exponential time of mean 1 ms.
    let folder = project();
    folder.write("quorum.csv", "quantile,get_ms\n0.25,2.324\n0.5,2.763\n0.9,4.419\n");
    folder.write("one.csv", "quantile,get_ms\n0.25,0.288\n0.5,0.693\n0.9,2.303\n");
    let command = format!(
        r#"{FIT} --measured quorum.csv --free network,cluster.storage.read --set r=quorum --set network.client=0s
        --set origins={{"network.client":"measured"}} --set cluster.reads={{"ask":"needed","order":"nearest"}}
        --set network.within_region=850us --set cluster.storage.read=850us"#
    );
    folder.assert_exit(&format!("{command} --budget 1"), 0, &["Raise --budget"]);

    let caveats = ["--measured level:one=FILE", "network delay from storage"];
    assert!(!folder.assert_exit(&command, 0, &caveats).contains("Raise --budget"));
    let after = folder.assert_exit(&format!("{command} --measured level:one=one.csv"), 0, &[]);
    assert!(caveats.iter().all(|caveat| !after.contains(caveat)), "{after}");
}
