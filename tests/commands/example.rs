//! Tests that every built-in example runs in every setting, and that scripted examples meet their expectations.

use std::path::{Path, PathBuf};

use dynamo_sim::cluster;
use dynamo_sim::kernel::time::Span;
use dynamo_sim::report::run_dir::sorted_entries;
use dynamo_sim::scenario::build::run_config;
use dynamo_sim::scenario::{self, Setting, load};

use crate::common::{json_files, load_file, root};

#[test]
#[ignore = "slow"]
fn every_file_in_scenarios_is_a_built_in_example() {
    let folder = root().join("scenarios");
    let mut on_disk = sorted_entries(&folder).expect("the folder is there");
    on_disk.retain(|name| name.ends_with(".json"));
    let mut built_in: Vec<String> = scenario::examples::stems().map(|stem| format!("{stem}.json")).collect();
    built_in.sort();
    assert_eq!(built_in, on_disk, "add it to PURPOSES");
    for name in scenario::examples::names() {
        let example = scenario::examples::find(name).expect("it is there");
        load(&example, &[]).unwrap_or_else(|errors| panic!("{name} with the files that it names: {errors}"));
    }
}

fn setting_title(file: &Path, setting: &Setting) -> String {
    let stem = file.file_stem().expect("a file has a name").to_string_lossy();
    let values: Vec<String> =
        setting.values.iter().map(|value| format!("{}={}", value.axis, value.value.label())).collect();
    format!("{stem}[{}]", values.join(", "))
}

#[test]
#[ignore = "slow"]
fn every_example_setting_builds_a_run_config() {
    let mut failures = Vec::new();
    for file in json_files("scenarios") {
        let loaded = load_file(&file, &[]);
        for setting in &loaded.settings {
            match run_config(&setting.spec, 1, &loaded.files) {
                Ok(built) => assert_eq!(built.config.seed, 1),
                Err(errors) => {
                    failures.extend(errors.iter().map(|error| format!("{}: {error}", setting_title(&file, setting))))
                }
            }
        }
    }
    assert!(failures.is_empty(), "every setting of every example is a run:\n{}", failures.join("\n"));
}

/// Returns a message for each violated step expectation of an example, and for each setting with unchecked steps.
fn step_violations(file: &Path) -> Vec<String> {
    let loaded = load_file(file, &[]);
    let mut violations = Vec::new();
    for setting in &loaded.settings {
        let title = setting_title(file, setting);
        let built = run_config(&setting.spec, 1, &loaded.files).unwrap_or_else(|errors| panic!("{title}: {errors:?}"));
        let end = cluster::run(&built.config, &mut []);
        for result in &end.steps {
            let step = &built.config.steps[result.step as usize];
            let name = step.name.clone().unwrap_or_else(|| result.step.to_string());
            let reasons = result.broken.iter().flatten();
            violations.extend(reasons.map(|reason| format!("{title} step {name}: {reason}")));
        }
        let expecting = built.config.steps.iter().filter(|step| step.expect.is_some()).count();
        let checked = end.steps.iter().filter(|result| result.broken.is_some()).count();
        if expecting != checked {
            violations
                .push(format!("{title}: {expecting} steps expect something, {checked} were judged; {:?}", end.notices));
        }
    }
    violations
}

#[test]
fn scripted_examples_meet_step_expectations() {
    let scripted = |file: &PathBuf| {
        std::fs::read_to_string(file).is_ok_and(|text| {
            let value: serde_json::Value = serde_json::from_str(&text).expect("an example is JSON");
            let steps = value["script"].as_array().map_or(&[][..], Vec::as_slice);
            steps.iter().any(|step| step.get("expect").is_some())
        })
    };
    let broken: Vec<String> =
        json_files("scenarios").iter().filter(|file| scripted(file)).flat_map(|file| step_violations(file)).collect();
    assert!(broken.is_empty(), "every step comes out as its script says:\n{}", broken.join("\n"));
}

/// Long enough for each kind of event to occur once, and short enough to run every setting of every example.
const SMOKE_TEST_DURATION: Span = Span::from_ms(300);

#[test]
#[ignore = "slow"]
fn every_example_setting_runs_briefly() {
    for file in json_files("scenarios") {
        let loaded = load_file(&file, &[]);
        for setting in &loaded.settings {
            let title = setting_title(&file, setting);
            let mut spec = setting.spec.clone();
            // Long traces and large rings are left to the optimised build.
            spec.duration = spec.duration.map(|duration| duration.min(SMOKE_TEST_DURATION));
            spec.settle = spec.settle.min(SMOKE_TEST_DURATION);
            let built = run_config(&spec, 1, &loaded.files).unwrap_or_else(|errors| panic!("{title}: {errors:?}"));
            let end = cluster::run(&built.config, &mut []);
            let began = !spec.clients.is_empty() && spec.clients.iter().any(|group| group.start < SMOKE_TEST_DURATION);
            let rate_is_low = title.contains("figure-6");
            assert!(end.events > 0 || !began || rate_is_low, "{title} has clients and events");
        }
    }
}
