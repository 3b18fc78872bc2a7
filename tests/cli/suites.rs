//! Tests suites (several scenarios in one command) and the options that commands share.

use serde_json::{Value as Json, json};

use crate::common::{Folder, folder, status, text};

/// Returns a scenario with a single read.
fn scenario(expect: &Json) -> Json {
    json!({ "version": 1, "cluster": { "nodes": ["A", "B", "C"] }, "network": { "within_region": "1ms", "client": "1ms" },
        "script": [{ "at": "0ms", "client": "bob", "get": { "key": "K", "via": "A" } }], "expect": expect })
}

fn scenarios() -> Folder {
    let with = |metric, limit: Json| scenario(&json!([{ "metric": metric, "at_most": limit }])).to_string();
    let (good, bad) = (with("get.count", json!(1)), with("get.count", json!(0)));
    let inconclusive = with("get.latency.p999", json!("1s"));
    folder(&[
        ("a.json", &good),
        ("b.json", &good),
        ("bad/a.json", &bad),
        ("open.json", &inconclusive),
        ("torn.json", "{"),
    ])
}

#[test]
#[ignore = "slow"]
fn every_format_shows_worst_suite_status_first() {
    for command in ["run", "run --seeds 2", "check --as-is --seeds 2"] {
        for (files, code, marks, sign) in [
            ("a.json b.json", 0, "✓✓✓", "✅"),
            ("a.json open.json", 3, "?✓?", "⚠️"),
            ("open.json bad/a.json a.json", 1, "✗?✗✓", "❌"),
            ("torn.json open.json bad/a.json a.json", 2, "✗✗?✗✓", "❌"),
        ] {
            let (folder, count) = (scenarios(), files.split(' ').count());
            let options = ["", "-q", "-q --format json", "--format junit", "--format markdown", "--details"];
            let [stdout, quiet, json, xml, markdown, details] = options.map(|options| {
                let output = folder.run(&format!("{command} {files} {options}"));
                assert_eq!(status(&output), code, "{command} {files} {options}");
                text(&output.stdout)
            });
            assert_eq!(String::from_iter(stdout.lines().filter_map(|line| line.trim().chars().next())), marks);
            assert!(quiet.is_empty() && details.starts_with(&stdout) && details.contains("\na.json:\n"), "{details}");
            let json: Json = serde_json::from_str(&json).expect("one document");
            assert!(json["exit_status"] == code && json["scenarios"][count - 1]["result"]["status"].is_string());
            let occurrences = |part| xml.matches(part).count();
            assert_eq!(["<?xml", "</testsuites>", "<testsuite "].map(occurrences), [1, 1, count]);
            let [tests, failures, errors] = ["<testcase ", "<failure ", "<error "].map(occurrences);
            assert!(xml.contains(&format!(r#"<testsuites tests="{tests}" failures="{failures}" errors="{errors}""#)));
            assert_eq!(failures + errors == 0, code == 0);
            assert!(markdown.starts_with(&format!("### {sign} {count} scenarios")), "{markdown}");
        }
    }
}

#[test]
fn scenarios_with_same_name_get_separate_results() {
    let folder = scenarios();
    for (options, paths) in [("", ["results/a/run-1", "results/a-2/run-1"]), ("-o out", ["out/a", "out/a-2"])] {
        folder.assert_exit(&format!("run a.json bad/a.json --force {options}"), 1, &paths);
        assert_eq!(paths.map(|path| folder.json(&format!("{path}/summary.json"))["status"] == "held"), [true, false]);
    }
    folder.assert_refused("run a.json b.json --format csv", 2, "supports only one scenario");
}

#[test]
fn where_option_filters_settings_and_expectations() {
    // Node A is a replica, so R=1 takes two messages and a higher R takes four.
    let mut file = scenario(&json!([
        { "metric": "get.latency.max", "along": "r", "equals": ["2ms", "4ms", "4ms"] },
        { "metric": "get.count", "where": { "r": [1, 2] }, "equals": 0 },
        { "metric": "get.count", "where": { "r": 3 }, "versus": { "where": { "r": 1 } }, "equals": 1 },
    ]));
    file["sweep"] = json!({ "axes": [{ "name": "r", "path": "cluster.replication.r", "values": [1, 2, 3] }] });
    let folder = folder(&[("s.json", &file.to_string())]);
    for command in ["run -o one --force", "sweep", "check --as-is --seeds 1"] {
        folder.assert_exit(&format!("{command} s.json --where r=2"), 1, &["ignoring 1 expectation"]);
        folder.assert_exit(&format!("{command} s.json --where r=3"), 0, &["ignoring 2 expectations"]);
        folder.assert_refused(&format!("{command} s.json --where r=4"), 2, "axis `r` has no value");
    }
    folder.run_ok("replay one");
    folder.assert_exit("run s.json --where r=1 --where r=3 -o two", 1, &[]);
    assert_eq!(folder.table("two/runs.csv").iter().map(|run| run["r"].clone()).collect::<Vec<_>>(), ["1", "3"]);
}

#[test]
fn where_option_handles_numeric_labels_and_invalid_combinations() {
    let mut file = scenario(&json!([
        { "metric": "get.count", "where": { "n": "2" }, "equals": 1 },
        { "metric": "get.count", "where": { "r": 3 }, "equals": 0 },
    ]));
    let points = [2, 3].map(|n| json!({ "label": n.to_string(), "set": { "cluster.replication.n": n } }));
    let reads = json!({ "name": "r", "path": "cluster.replication.r", "values": [1, 3] });
    file["sweep"] = json!({ "axes": [{ "name": "n", "points": points }, reads] });
    folder(&[("s.json", &file.to_string())]).assert_exit("run s.json --where n=2", 0, &["ignoring 1 ", "✓"]);
}

#[test]
#[ignore = "slow"]
fn quiet_prints_nothing_and_dry_drill_writes_nothing() {
    let folder = scenarios();
    assert_eq!(folder.assert_exit("check bad/a.json --as-is --seeds 1 --quiet", 1, &[]), "");
    assert_eq!(folder.assert_exit("shrink bad/a.json --budget 5 --quiet", 0, &[]), "");
    folder.assert_exit("drill quickstart node-down --dry-run", 0, &["node-down", "CPU time"]);
    assert!(!folder.join("results").exists());
}

#[test]
fn scenario_without_expectations_is_not_counted_as_passed() {
    let tested = scenario(&json!([{ "metric": "get.count", "equals": 1 }])).to_string();
    let dir = folder(&[("a.json", &tested), ("b.json", &scenario(&json!([])).to_string())]);
    for format in ["text", "markdown"] {
        dir.assert_exit(
            &format!("run a.json b.json --format {format}"),
            0,
            &["1 passed, 1 without expectations", "– b"],
        );
    }
}

#[test]
fn directory_stands_for_its_scenarios() {
    let scenario =
        r#"{ "version": 2, "duration": "100ms", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }] }"#;
    let files = [
        ("d/b.json", scenario),
        ("d/a.jsonc", scenario),
        ("d/.hidden.json", ""),
        ("d/notes.txt", ""),
        ("d/sub/c.json", ""),
    ];
    let place = crate::common::folder(&files);
    for command in ["run", "check --seeds 1"] {
        let report = |paths: &str| place.run_ok(&format!("{command} {paths} --format junit"));
        assert_eq!(report("d").matches("<testsuite ").count(), 2);
        assert_eq!(report("d").lines().count(), report("d/a.jsonc d/b.json").lines().count());
    }
}

#[test]
fn directory_includes_files_whose_extension_is_in_capitals() {
    let folder = scenarios();
    folder.write("all/a.json", folder.read("a.json"));
    folder.write("all/B.JSON", folder.read("bad/a.json"));
    assert_eq!(status(&folder.run("run all")), 1);
}

#[test]
#[ignore = "slow"]
fn directory_may_have_many_files_with_long_names() {
    let folder = scenarios();
    // Together the names exceed the 128 KiB that Linux allows for one environment variable.
    for number in 0..560 {
        folder.write(&format!("all/{}{number}.json", "a".repeat(240)), "{");
    }
    folder.write("all/z.json", folder.read("a.json"));
    assert_eq!(status(&folder.run("run all -q")), 2);
    assert!(folder.join("results/z/run-1/manifest.json").exists());
}
