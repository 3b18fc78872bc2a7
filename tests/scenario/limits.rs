//! Tests that oversized input is rejected before it uses memory, and that long scripts and many groups scale.

use dynamo_sim_scenario::load;
use dynamo_sim_scenario::source::Memory;
use serde_json::json;

use crate::common::data_files::{ROUND_TRIPS, SAMPLES, fixture_file, load_with_data};
use crate::common::{assert_terms, config, folder, read};

#[track_caller]
fn assert_rejected(scenario: &str, data: impl Into<Vec<u8>>, terms: &[&str]) {
    let errors = load_with_data(scenario, data).expect_err("the input is past a limit");
    assert_terms(&errors, terms);
}

#[test]
fn histogram_log_with_bad_length_or_count_is_rejected() {
    assert_rejected(SAMPLES, fixture_file("length.hlog"), &["data:3:", "corrupt"]);
    assert_rejected(SAMPLES, fixture_file("counts.hlog"), &["data:3:", "2^64"]);
}

#[test]
fn table_and_scenario_limits_match_manual() {
    let names: Vec<String> = (0..2_000).map(|number| format!("r{number}")).collect();
    assert_rejected(ROUND_TRIPS, format!("ms,{}\nr0{}\n", names.join(","), ",1".repeat(2_000)), &["1024 regions"]);
    assert_rejected(ROUND_TRIPS, format!("ms,a\n{},1\n", names.join(",1\n")), &["1024 regions"]);
    assert_rejected(SAMPLES, format!("value_ms,a\n1,1\n1{}\n", ",1".repeat(5_000)), &["4096 columns"]);
    assert_rejected(&json!({ "version": 2, "cluster": { "nodes": 3, "regions": names } }).to_string(), "", &["256"]);
    assert_rejected(&format!("[{}0]", "0,".repeat(1 << 22)), "", &["4194304", "JSON values"]);
    let nested = json!({ "version": 2, "cluster": { "nodes": 3 }, "script": [{ "at": "0s", "crash": { "nodes": "1 of ".repeat(50_000) + "all" } }] });
    assert_rejected(&nested.to_string(), "", &["16 times"]);
    let page = read("docs/reference/limits.md");
    assert!(["1 024", "4 096", "256", "2^22", "| 16 |", "1 GiB"].iter().all(|limit| page.contains(limit)));
}

#[test]
fn huge_history_is_rejected_without_reading() {
    let folder = folder(&[]);
    std::fs::File::create(folder.join("h")).and_then(|file| file.set_len(2 << 30)).expect("a sparse file");
    folder.assert_refused("history h", 2, "1024 MiB");
}

#[test]
fn five_hundred_dependent_steps_all_run() {
    let step = |number: usize| match number {
        0 => json!({ "name": "s0", "at": "0s", "client": "c0", "put": { "key": "K", "value": "v" } }),
        _ => {
            json!({ "name": format!("s{number}"), "after": format!("s{}", number / 2), "client": format!("c{number}"), "get": { "key": "K" } })
        }
    };
    let scenario = json!({ "version": 2, "cluster": { "nodes": 3 }, "script": (0..500).map(step).collect::<Vec<_>>() })
        .to_string();
    assert!(load(&Memory::new("x.json", &scenario), &[]).is_ok());
    let end = dynamo_sim_core::cluster::run(&config(&scenario, &[], 1), &mut []);
    assert_eq!((end.steps.len(), end.notices), (500, Vec::new()));
    assert!(end.ended_at.as_ms() < 1_000.0, "it ends with its last step");
}

/// Returns the user CPU time of printing a stored run with this many identical client groups.
#[cfg(target_os = "linux")]
fn seconds_to_print(group_count: usize) -> f64 {
    use crate::common::{tested_program, text};

    let group =
        |number| json!({ "name": format!("g{number}"), "count": 1, "rate": "40/s", "keys": 3, "mix": { "get": 1 } });
    let clients: Vec<_> = (0..group_count).map(group).collect();
    let scenario = json!({ "version": 2, "duration": "1s", "cluster": { "nodes": 3 }, "clients": clients });
    let folder = folder(&[("a.json", &scenario.to_string())]);
    folder.run_ok("run a.json -q -o out");

    let mut shell = std::process::Command::new("bash");
    shell.args(["-c", r#"TIMEFORMAT=%U; time "$0" report out --text 2>&1"#]).arg(tested_program());
    let output = shell.env("LC_ALL", "C").current_dir(folder.path()).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    text(&output.stderr).trim().parse().unwrap()
}

#[test]
#[cfg(target_os = "linux")]
fn print_time_is_linear_in_client_groups() {
    let few = seconds_to_print(50);
    let many = seconds_to_print(750);
    // Linear growth gives a factor of 15, and quadratic growth 225. The constant allows for the clock's resolution.
    assert!(many < 20.0 * few + 0.2, "{few} s and {many} s");
}
