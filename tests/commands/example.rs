//! Tests that `example` lists and writes the built-in examples, that each runs in every setting, and that scripted
//! examples meet their expectations.

use std::path::{Path, PathBuf};

use dynamo_sim_core::cluster;
use dynamo_sim_core::kernel::Span;
use dynamo_sim_results::files::sorted_entries;
use dynamo_sim_scenario::build::run_config;
use dynamo_sim_scenario::{self, Setting};

use crate::common::{PAIR, assert_command_refused, folder, json_files, load_file, root, run, status, text};

#[test]
#[ignore = "slow"]
fn every_file_in_scenarios_is_a_built_in_example() {
    let folder = root().join("scenarios");
    let mut on_disk = sorted_entries(&folder).expect("the folder is there");
    on_disk.retain(|name| name.ends_with(".json"));
    let mut built_in: Vec<String> = dynamo_sim::Scenario::example_files().map(|stem| format!("{stem}.json")).collect();
    built_in.sort();
    assert_eq!(built_in, on_disk, "add it to PURPOSES");
    for name in dynamo_sim::Scenario::examples() {
        let example = dynamo_sim::Scenario::example(name).expect("it is there");
        example.validate().unwrap_or_else(|errors| panic!("{name} with the files that it names: {errors}"));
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

#[test]
fn built_in_examples_need_no_files() {
    let directory = folder(&[]);
    let path = directory.path();
    let first = text(&run(&["example"], path).stdout);
    assert!(first.starts_with("Getting started:\ntour ") && first.lines().count() < 12, "{first}");
    assert!(first.contains("example --all") && !first.contains("trace-replay"), "{first}");
    let listed = text(&run(&["example", "--all"], path).stdout);
    assert!(listed.contains("\nCounterexamples:\nnew-old-inversion "), "{listed}");
    assert!(listed.contains("\ntrace-replay ") && listed.contains("ten operations from a CSV file"), "{listed}");
    let output = run(&["run", "trace-replay"], path);
    assert_eq!(status(&output), 0, "{}", text(&output.stderr));
    assert!(path.join("results/trace-replay/run-1/manifest.json").exists());
    // Near misses of the name of an example or of an existing file get a suggestion.
    assert_command_refused(&run(&["run", "trace-repaly"], path), 2, "did you mean `trace-replay`?");
    assert_command_refused(&run(&["run", "scenarios/trace-replay.json"], path), 2, "did you mean `trace-replay`?");
    assert_command_refused(&run(&["run", "something-else"], path), 2, "`dynamo-sim example` to list");
    std::fs::create_dir(path.join("mine")).expect("it can be made");
    std::fs::write(path.join("mine/trace-relay.json"), PAIR).expect("it can be written");
    assert_command_refused(
        &run(&["validate", "mine/trace-rely.json"], path),
        2,
        "did you mean `mine/trace-relay.json`?",
    );
}

#[test]
fn example_writes_data_files_and_does_not_overwrite() {
    let directory = folder(&[("trace-replay.csv", "mine")]);
    let path = directory.path();
    let read = |name: &str| std::fs::read_to_string(path.join(name)).expect("it is there");
    assert_command_refused(
        &run(&["example", "trace-replay"], path),
        4,
        "trace-replay.csv: already exists; use --force",
    );
    assert!(!path.join("trace-replay.json").exists() && read("trace-replay.csv") == "mine", "nothing is written");
    assert_command_refused(&run(&["example", "trace-repaly"], path), 2, "did you mean `trace-replay`?");
    directory.assert_refused_with("example trace-replay -o no/where.json", 4, &["no/where.json:", "parent directory"]);
    let written = run(&["example", "trace-replay", "--force"], path);
    assert_eq!(text(&written.stdout), "trace-replay.json\ntrace-replay.csv\n", "{}", text(&written.stderr));
    assert!(read("trace-replay.csv").starts_with("at,op,key,size\n"));
    assert_eq!(status(&run(&["run", "trace-replay.json"], path)), 0);
    // The bare name refers to the built-in example, not to the file with that stem.
    let both = run(&["validate", "trace-replay"], path);
    assert!(text(&both.stderr).contains("your file, specify trace-replay.json"), "{}", text(&both.stderr));
}
