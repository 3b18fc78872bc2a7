//! Tests that commands do not overwrite their input files or finished results.

use std::collections::BTreeSet;

use super::{edit, project, snapshot};
use crate::common::{Folder, copy, entries, released_path, root};

const REFUSAL: &str = "an input";

/// Creates a project in which `own.json` extends `a.json`, reads `latency.csv`, and violates its expectation.
fn project_with_data() -> Folder {
    let folder = project();
    folder.write("latency.csv", "1ms\n2ms\n");
    folder.write(
        "own.json",
        r#"{ "extends": "a.json", "network": { "client": { "samples": { "file": "latency.csv" } } },
          "expect": [ "get.count = 0" ] }"#,
    );
    folder
}

#[track_caller]
fn assert_refused(folder: &Folder, command: &str, message: &str) {
    let before = snapshot(folder.path());
    folder.assert_exit(command, 2, &[message]);
    assert!(snapshot(folder.path()) == before, "{command} has changed a file");
}

#[test]
fn trace_does_not_overwrite_scenario_base_or_data_file() {
    let folder = project_with_data();
    for format in ["csv", "html", "svg", "png", "mermaid", "perfetto", "edn"] {
        for input in ["own.json", "./a.json", "latency.csv"] {
            assert_refused(&folder, &format!("trace own.json --to 20ms --format {format} -o {input}"), REFUSAL);
        }
    }
    for _ in 0..2 {
        folder.run_ok("trace own.json --format csv -o trace.csv");
    }
}

#[test]
fn force_does_not_overwrite_inputs() {
    let folder = project_with_data();
    copy(&root().join("tests/data/fit/ycsb-at-one.txt"), &folder.join("ycsb.txt"));
    copy(&root().join("tests/data/import/status-two-centres.txt"), &folder.join("status.txt"));
    folder.write("nines.json", folder.read("a.json"));
    for command in [
        "shrink own.json --budget 1 -o a.json",
        "shrink own.json --budget 1 -o latency.csv",
        "drill own.json --write a.json",
        "fit own.json --measured ycsb.txt --free network --budget 1 -o ycsb.txt",
        "fit own.json --measured ycsb.txt --free network --budget 1 -o latency.csv",
        "import status.txt -o status.txt",
        "run own.json -o .",
        "sweep own.json --seeds 2 -o .",
        "drill own.json node-pause=1s -o .",
        r#"nines nines.json --set failures={"disk":{"afr":0.02,"replaced_after":"12h"},"data":"1GB"} -o ."#,
    ] {
        assert_refused(&folder, &format!("{command} --force"), REFUSAL);
    }
}

#[test]
fn input_named_like_result_file_is_protected() {
    let paths = ["run", "sweep", "drill", "shard-1-of-2"]
        .map(|results| entries(released_path("a74fb5d").join(results)))
        .concat();
    for name in BTreeSet::from_iter(paths.iter().map(|path| path.file_name().unwrap().to_str().unwrap())) {
        let folder = project_with_data();
        folder.write(name, "1ms\n2ms\n");
        edit(&folder, "own.json", "latency.csv", name);
        assert_refused(&folder, "run own.json -o . --force", REFUSAL);
    }
}

#[test]
fn derived_outputs_do_not_overwrite_result_files() {
    let folder = project_with_data();
    folder.assert_exit("sweep own.json --seeds 2 --axis r=1,2 -o out", 1, &[]);
    for command in [
        "report out -o out/summary.json",
        "plot out --kind table -o out/summary.csv",
        "trace out --setting 0 --format csv -o out/runs.csv",
        "trace a.json --format csv -o out/manifest.json",
        "shrink out --budget 1 --force -o out/scenario.json",
    ] {
        assert_refused(&folder, command, "existing results");
    }
    folder.write("curve.csv", "series,x,y\nmeasured,1,5\nmeasured,2,9\n");
    assert_refused(&folder, "plot out --y get.latency.mean --reference curve.csv -o curve.csv", REFUSAL);
    folder.run_ok("report out -o out/report.html");
}

#[test]
fn scenario_can_be_overwritten_by_scenario() {
    let folder = project_with_data();
    folder.run_ok("shrink own.json --budget 1 -o own.json --force");
    folder.run_ok("drill b.json --write b.json --force");
    folder.run_ok("run a.json -o out");
    folder.run_ok("run out/scenario.json --seed 2 -o out --force");
    folder.run_ok("validate own.json b.json out/scenario.json");
}

#[test]
fn report_and_trace_do_not_overwrite_scenarios() {
    let folder = project_with_data();
    folder.write("base.jsonc", "// Incomplete.\n{ \"network\": {} }");
    folder.run_ok("run a.json -o out");
    for command in ["report out", "trace out --format html", "trace out --format perfetto", "trace b.json --format csv"]
    {
        for scenario in ["a.json", "own.json", "base.jsonc"] {
            assert_refused(&folder, &format!("{command} -o {scenario}"), scenario);
        }
        for _ in 0..2 {
            folder.run_ok(&format!("{command} -o export.json"));
        }
        std::fs::remove_file(folder.join("export.json")).unwrap();
    }
}

#[test]
fn report_and_trace_do_not_overwrite_malformed_scenarios() {
    let folder = project();
    folder.run_ok("run a.json -o out");
    for broken in [r#"{ "version": 2 "duration": "1s" }"#, "// Unfinished.\n{ cluster: { \"nodes"] {
        folder.write("broken.json", broken);
        for command in ["report out", "trace out --format csv"] {
            assert_refused(&folder, &format!("{command} -o broken.json"), "broken.json");
        }
    }
    // This export also begins with a brace and is not JSON.
    for _ in 0..2 {
        folder.run_ok("trace out --format edn -o history.edn");
    }
}

#[test]
fn report_and_trace_do_not_overwrite_data_files() {
    let folder = project_with_data();
    folder.assert_exit("run own.json -o out", 1, &[]);
    folder.write("renamed.csv", folder.read("latency.csv"));
    folder.write("latency.csv", "3ms\n");
    for command in ["report out", "trace out --format csv"] {
        for data in ["latency.csv", "renamed.csv"] {
            assert_refused(&folder, &format!("{command} -o {data}"), data);
        }
    }
}
