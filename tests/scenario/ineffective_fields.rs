//! Tests that every field of a scenario takes effect or gets a notice, and that notices and errors name the cause.

use dynamo_sim_scenario::load;
use dynamo_sim_scenario::source::Memory;
use serde_json::{Value as Json, json};

use crate::common::{Folder, TestRng, assert_line, copy, copy_fixtures, folder};

const BASE: &str = r#"{ "version": 2, "duration": "200ms", "cluster": { "nodes": 4 }, "clients": [ { "rate": "50/s" } ],
  "network": { "within_region": { "lognormal": { "median": "1ms", "sigma": 0.5 } } }, "sweep": { "axes": { "r": [1, 2] } } }"#;

const NO_EFFECT: &str = "no effect";

fn with_base(fields: &str) -> Folder {
    folder(&[("base.json", BASE), ("x.json", &format!(r#"{{ "extends": "base.json", {fields} }}"#))])
}

#[test]
fn faults_after_load_get_notice_with_cause_and_fix() {
    const TOO_LATE: &str = "after the client load";
    let (folder, run) = (copy_fixtures(&["verdicts"]), "run ci/scenarios/rolling.json --force");
    // The first restart is at 1 s, and the cluster needs 29 s to recover from it, but the load ends at 20 s.
    assert_line(&folder.run_expecting(run, 0), &["! 5 of 6", TOO_LATE, "`roll`", r#""after_recovery""#]);
    let until_recovered = r#"--set duration={"after_recovery":"1s","at_most":"LIMIT"} --set clients.app.rate=20/s"#;
    folder.assert_exit(&format!("{run} {}", until_recovered.replace("LIMIT", "20s")), 0, &["raise `duration.at_most`"]);
    let output = folder.assert_exit(&format!("{run} {}", until_recovered.replace("LIMIT", "10min")), 0, &[]);
    assert!(!output.contains(TOO_LATE), "{output}");
}

#[test]
fn base_axis_overriding_value_gets_notice() {
    let with_r = |r: u8| with_base(&format!(r#""cluster": {{ "replication": {{ "r": {r} }} }}"#));
    let folder = with_r(3);
    let warning = ["note cluster.replication.r", NO_EFFECT, "`r`", "base.json", r#""sweep": null"#];
    assert_line(&folder.run_expecting("run x.json -o out", 0), &warning);
    folder.assert_exit("replay out", 0, &["Reproduced"]);
    assert!(!with_r(2).assert_exit("run x.json", 0, &[]).contains(NO_EFFECT));
}

#[test]
fn base_seed_range_overriding_seed_gets_notice() {
    let folder = with_base(r#""seed": 50"#);
    assert!(!folder.assert_exit("validate x.json", 0, &[]).contains(NO_EFFECT));
    folder.write("base.json", BASE.replace(r#""axes""#, r#""seeds": "1..2", "axes""#));
    assert_line(&folder.run_expecting("validate x.json", 0), &["seed ", NO_EFFECT]);
}

#[test]
fn null_axis_value_gets_notice() {
    for (axis, label) in [(r#""chaos": [null, ["crash"]]"#, "chaos"), (r#""w": [1, null, 2]"#, "w")] {
        let folder = with_base(&format!(r#""sweep": {{ "axes": {{ {axis} }} }}"#));
        folder.assert_exit(
            "run x.json",
            0,
            &[&format!("note sweep.axes.{label}: `null` values are ignored"), r#""label": "without""#],
        );
    }
    let folder = with_base(r#""sweep": { "axes": { "w": [null, 1, 2] } }"#);
    folder.assert_exit("run x.json --where w=2 --where r=1", 0, &["W=2"]);
    assert!(!folder.assert_exit("validate base.json --set sweep.axes.r.values.0=null", 0, &[]).contains("null"));
}

#[test]
fn conflict_with_base_names_file_and_fix() {
    let folder = with_base(r#""network": { "within_region": { "lognormal": { "p99": "5ms" } } }"#);
    folder.assert_refused_with("run x.json", 2, &["`sigma`", "base.json", r#"`"sigma": null`"#]);
    folder.write("x.json", folder.read("x.json").replace(r#""p99""#, r#""sigma": null, "p99""#));
    folder.assert_exit("run x.json", 0, &[]);
}

#[test]
fn version_1_axis_replaces_whole_object() {
    let folder = copy_fixtures(&["verdicts"]);
    let notice = "in version 1";
    let parts = ["sweep.axes.fault:", notice, "script.down.crash.nodes"];
    assert_line(&folder.run_expecting("run restart.json -o out", 0), &parts);
    folder.assert_exit("replay out", 0, &["Reproduced"]);
    assert_line(&folder.run_expecting("run restart.json --axis w=1 --where fault=restart", 0), &parts);
    // In each of these variants, the override changes only the crashed nodes and `"disk": "lost"` stays in effect. With
    // N = 1, writes are then lost, so the run exits with 1.
    let one = "run restart.json --set sweep=null --set expect.0.where=null";
    for command in [
        "run restart.json --set version=2".to_string(),
        format!("{one} --set script.down.crash=n1"),
        format!("{one} --axis script.down.crash=n1,n2"),
    ] {
        assert!(!folder.assert_exit(&command, 1, &[]).contains(notice), "{command}");
    }
    folder.write("restart.json", folder.read("restart.json").replace(r#", "disk": "lost""#, ""));
    assert!(!folder.assert_exit("validate restart.json", 0, &[]).contains(notice));
}

#[test]
fn results_of_0_11_replay_with_old_semantics() {
    let folder = folder(&[]);
    copy(&crate::common::released_path("e9d9a48/short-forms"), folder.path());
    folder.assert_exit("replay .", 0, &["Reproduced: the digests of 2 runs"]);
}

/// Returns paths with three non-default values each. Some paths are nested in others.
fn fields() -> [(&'static str, [Json; 3]); 6] {
    let think = |time: &str| json!({ "lognormal": { "median": time, "sigma": 0.5 } });
    [
        ("cluster.replication.r", [1, 3, 4].map(Json::from)),
        ("cluster.replication", [1, 3, 4].map(|w| json!({ "n": 4, "w": w }))),
        ("cluster.nodes", [5, 6, 7].map(Json::from)),
        ("settle", ["1s", "2s", "3s"].map(Json::from)),
        ("network.within_region", ["2ms", "3ms", "4ms"].map(think)),
        ("network.within_region.lognormal.median", ["5ms", "6ms", "7ms"].map(Json::from)),
    ]
}

fn leaves(path: &str, value: &Json) -> Vec<(String, Json)> {
    match value {
        Json::Object(fields) => {
            fields.iter().flat_map(|(name, child)| leaves(&format!("{path}.{name}"), child)).collect()
        }
        _ => vec![(path.into(), value.clone())],
    }
}

/// A value that a file or one of its axes assigns.
struct Assignment {
    file: u64,
    axis: Option<String>,
    /// The path of the whole subtree that the assignment replaces.
    path: &'static str,
    leaf: (String, Json),
}

/// Writes `0.json`, which extends `1.json`, which extends `2.json`. Returns their assignments.
fn write_random_files(rng: &mut TestRng, folder: &Folder) -> Vec<Assignment> {
    let (mut written, mut axes) = (Vec::new(), Vec::new());
    for file in 0..3 {
        let mut json = json!({ "extends": format!("{}.json", file + 1) });
        if file == 2 {
            json = serde_json::from_str(&BASE.replace(r#""r": [1, 2]"#, "")).unwrap();
            json["cluster"]["replication"] = json!({ "n": 4 });
        }
        for _ in 0..rng.between(0, 3) {
            let (path, values) = rng.pick(&fields());
            let mut add = |axis: Option<String>, value: &Json| {
                written.extend(leaves(path, value).into_iter().map(|leaf| Assignment {
                    file,
                    axis: axis.clone(),
                    path,
                    leaf,
                }));
            };
            if rng.between(0, 1) == 0 && !axes.contains(&path) {
                axes.push(path);
                values[..2].iter().for_each(|value| add(Some(path.into()), value));
                json["sweep"]["axes"][path] = values[..2].into();
            } else {
                let value = rng.pick(&values);
                add(None, &value);
                *path.split('.').fold(&mut json, |json, step| &mut json[step]) = value;
            }
        }
        // A later assignment in the same file may have replaced an earlier one.
        let value_at = |path: &str| path.split('.').fold(&json, |json, step| &json[step]);
        written.retain(|entry| entry.file != file || entry.axis.is_some() || *value_at(&entry.leaf.0) == entry.leaf.1);
        folder.write(&format!("{file}.json"), json.to_string());
    }
    written
}

#[test]
#[ignore = "slow"]
fn every_random_value_takes_effect_or_gets_notice() {
    let mut noticed = 0;
    for seed in 0..300 {
        let folder = folder(&[]);
        let written = write_random_files(&mut TestRng::new(seed), &folder);
        let scenario = dynamo_sim::Scenario::load(folder.join("0.json")).unwrap();
        let Ok(loaded) = load(&Memory::new("0.json", scenario.source().text()), &[]) else { continue };
        let runs: Vec<_> = loaded
            .settings
            .iter()
            .map(|setting| serde_json::from_str::<Json>(&setting.spec.to_string()).unwrap())
            .collect();
        for Assignment { file, axis, leaf: (path, value), .. } in &written {
            let is_run = runs.iter().any(|run| path.split('.').fold(run, |json, step| &json[step]) == value);
            let replaces = |other: &&Assignment| {
                let is_stronger =
                    other.file < *file || other.file == *file && other.axis.is_some() && other.axis != *axis;
                is_stronger && path.starts_with(if other.axis.is_some() { other.path } else { &other.leaf.0 })
            };
            if !is_run && !written.iter().any(|other| replaces(&other)) {
                let named = axis.as_ref().unwrap_or(path);
                let files = [0, 1, 2].map(|file| folder.read(&format!("{file}.json")));
                // The merged text no longer shows which file set a value.
                let plan = scenario.validate().unwrap();
                let notices = plan.notices();
                assert!(
                    notices.iter().any(|notice| notice.contains(named)),
                    "{path} of {file}: {files:#?} {notices:?}"
                );
                noticed += 1;
            }
        }
    }
    assert!(noticed > 30, "only {noticed} values were replaced by a base");
}
