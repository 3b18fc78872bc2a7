//! Tests that repeating the same runs keeps what earlier options stored for them.

use dynamo_sim::{Scenario, Threads};

use crate::common::{Files, Folder, folder};

const SCENARIO: &str = r#"{ "version": 2, "duration": "300ms", "cluster": { "nodes": 3 }, "clients": [ { "rate": "100/s" } ],
  "windows": { "late": { "from": "100ms", "to": "300ms" } } }"#;

/// Requests a time series, a histogram, a metric of a window, and the latency breakdown.
const EXTRAS: [&str; 8] = [
    "--set",
    r#"show.figures=[{"x":"time","y":"ops.count"}]"#,
    "--show",
    "get.latency.p90 in late",
    "--show",
    "siblings.max in late",
    "--show",
    "tail",
];

/// Runs a command with `EXTRAS`, and returns the files in `out`.
fn store_extras(folder: &Folder, command: &str) -> Files {
    assert!(folder.command(command).args(EXTRAS).status().unwrap().success());
    folder.files("out")
}

/// Asserts that `out` has the same data as `before`. Only the files that say what to print may differ.
#[track_caller]
fn assert_same_data(folder: &Folder, before: &Files) {
    let after = folder.files("out");
    assert_eq!(Vec::from_iter(after.keys()), Vec::from_iter(before.keys()));
    for (name, bytes) in before.iter().filter(|(name, _)| !["manifest.json", "summary.json"].contains(&name.as_str())) {
        assert!(after[name] == *bytes, "{name} differs");
    }
}

#[test]
fn repeated_run_keeps_history_and_metrics() {
    let folder = folder(&[("a.json", SCENARIO)]);
    let before = store_extras(&folder, "run a.json --history -q -o out");
    for _ in 0..2 {
        folder.run_ok("run a.json -o out");
        assert_same_data(&folder, &before);
    }
    folder.run_ok("report out --text --show tail");

    folder.run_ok("run a.json -o out --force");
    assert!(!folder.join("out/history.jsonl").exists() && !folder.join("out/tail.csv").exists());
}

#[test]
fn repeated_or_extended_sweep_keeps_long_table_and_metrics() {
    let folder = folder(&[("a.json", SCENARIO)]);
    let three_seeds = store_extras(&folder, "sweep a.json --seeds 3 --long -q -o out");
    let two_seeds = store_extras(&folder, "sweep a.json --seeds 2 --long -q -o out --force");
    for _ in 0..2 {
        folder.run_ok("sweep a.json --seeds 2 -o out");
        assert_same_data(&folder, &two_seeds);
    }
    folder.run_ok("sweep a.json --seeds 3 -o out");
    assert_same_data(&folder, &three_seeds);
    folder.run_ok("replay out");
}

#[test]
fn repeated_merge_keeps_what_its_shards_have_and_refuses_to_drop_the_rest() {
    let folder = folder(&[("a.json", SCENARIO)]);
    folder.run_ok("sweep a.json --seeds 2 --shard 1/1 --show tail -o shard");
    folder.run_ok("sweep a.json --seeds 2 --shard 1/1 -o shard");
    folder.run_ok("merge a.json shard --long --show tail -o out");
    let before = folder.files("out");
    folder.run_ok("merge a.json shard -o out");
    assert_same_data(&folder, &before);

    folder.run_ok("sweep a.json --seeds 2 --shard 1/1 -o plain");
    folder.assert_refused_with("merge a.json plain -o out", 4, &["tail", "--force"]);
    assert_same_data(&folder, &before);
}

#[test]
fn library_keeps_extras_when_it_saves_or_distributes_the_same_runs() {
    let folder = folder(&[("a.json", SCENARIO)]);
    let scenario = Scenario::load(folder.join("a.json")).unwrap();
    folder.run_ok("run a.json --history -o out");
    let before = folder.files("out");
    scenario.run().unwrap().save(folder.join("out")).unwrap();
    assert_eq!(folder.files("out"), before);

    let before = store_extras(&folder, "sweep a.json --seeds 2 --long -q -o out --force");
    let plan = scenario.seeds(2).validate().unwrap();
    for _ in 0..2 {
        let mut writer = plan.begin_sweep(folder.join("out")).unwrap();
        for job in writer.pending() {
            writer.add(&plan.worker().simulate(job, &Threads(1)).unwrap()).unwrap();
        }
        writer.finish().unwrap();
        assert_same_data(&folder, &before);
    }
}
