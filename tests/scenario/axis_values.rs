//! Tests that an axis value can be selected by an equal quantity in another unit, and that an exact match wins.

use crate::common::{Folder, combined_output, folder};

const SCENARIO: &str = r#"{ "version": 2, "duration": "300ms",
    "cluster": { "nodes": 3, "storage": { "workers": "unlimited" } },
    "clients": [{ "name": "u", "arrival": { "open": { "rate": "200/s" } } }],
    "sweep": { "seeds": 1, "axes": [
        { "name": "disk", "path": "cluster.storage.read", "values": ["500us", "0.01s", "1ms", "1000us"] }] } }"#;

fn disk_sweep_folder() -> Folder {
    folder(&[("a.json", SCENARIO)])
}

#[test]
fn where_matches_equal_quantity_in_another_unit() {
    let folder = disk_sweep_folder();
    folder.run_ok("sweep a.json --where disk=10ms --where disk=1000us -o out");
    assert_eq!(folder.json("out/summary.json")["axes"][0]["values"], serde_json::json!(["0.01s", "1000us"]));
    folder.run_ok("run a.json --where disk=0.5ms");
    folder.run_ok("replay out --where disk=10ms --seed 1");
    for command in ["trace", "shrink"] {
        let [equal, exact] = ["10ms", "0.01s"].map(|disk| folder.run(&format!("{command} a.json --where disk={disk}")));
        assert_eq!(combined_output(&equal), combined_output(&exact));
    }
    folder.run_ok("trace a.json --where disk=1000us");
    folder.assert_exit("run a.json --where disk=10us", 2, &[r#"no value "10us""#]);
}

#[test]
fn compare_pairs_equal_quantities_and_lists_no_edit() {
    let folder = disk_sweep_folder();
    folder.write("b.json", SCENARIO.replace("500us", "0.5ms").replace("1ms", "0.001s").replace("200/s", "12000/min"));
    folder.write("c.json", SCENARIO.replace(r#""1ms", "#, ""));
    let [old, respelled, fewer] = ["a.json", "b.json", "c.json"]
        .map(|file| dynamo_sim::Scenario::load(folder.join(file)).unwrap().sweep().unwrap());
    let changes = old.compare(&respelled).unwrap();
    assert!(changes.edits.is_empty() && changes.statement().starts_with("Identical"), "{changes:?}");
    assert_eq!(changes.notes, old.compare(&old).unwrap().notes);
    let changes = old.compare(&fewer).unwrap();
    let missing = changes.rows.iter().filter(|row| row.reason == "missing in new");
    assert_eq!(missing.map(|row| &row.setting).collect::<Vec<_>>(), ["disk=1ms"]);
    assert_eq!(changes.edits.len(), 1);
}

#[test]
fn plot_selects_settings_by_equal_quantity() {
    let folder = disk_sweep_folder();
    folder.run_ok("sweep a.json -o out");
    let plot = "plot out --y get.latency.mean --x disk --where disk=1000us";
    folder.run_ok(&format!("{plot} --where disk=0.01s -o exact"));
    folder.run_ok(&format!("{plot} --where disk=10ms -o equal"));
    crate::common::assert_same_files(&folder.files("exact"), &folder.files("equal"));
}

#[test]
fn expectation_selects_settings_by_equal_quantity() {
    let expect = r#"[{"metric":"get.latency.mean","where":{"disk":["10ms","1000us"]},"versus":{"where":{"disk":"0.5ms"},"as":"ratio"},"below":1}]"#;
    let loaded = crate::common::load_text(SCENARIO, &[("expect", expect)]);
    assert_eq!(dynamo_sim_campaign::verdicts::expectations(&loaded).unwrap()[0].settings, [1, 3]);
    let (folder, sweep) = (disk_sweep_folder(), format!("sweep a.json --set expect={expect} --where disk=500us"));
    folder.assert_exit(&format!("{sweep} --where disk=0.01s"), 1, &["violated"]);
    folder.assert_exit(&format!("{sweep} --where disk=1ms"), 0, &["ignoring 1 expectation"]);
}
