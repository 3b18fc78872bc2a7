//! Tests sweeps that add seeds: `sweep --precision`, and extending a finished sweep.

use std::sync::Arc;

use dynamo_sim::{Error, Scenario};

use crate::commands::choose::{REUSED, StopAfterRuns, open_results, quick_folder};
use crate::common::{assert_line, assert_same_files};

const AXIS: &str =
    r#"--set sweep.axes=[{"name":"r","path":"cluster.replication.r","values":[1,2]}] --require ops.success>0.5"#;

#[test]
#[ignore = "slow"]
fn precision_adds_seeds_until_reached_or_budget_exhausted() {
    let dir = quick_folder();
    let sweep = format!("sweep quick.json {AXIS}");
    dir.assert_exit(&format!("{sweep} --precision 2% -j 1 -o two"), 0, &["known to within 2%", "±"]);
    let precision = open_results(&dir, "two").precision().expect("it was asked for");
    for setting in &precision.settings {
        assert!(setting.reached && setting.seeds > 40 && setting.seeds % 10 == 0, "{setting:?}");
        assert!(
            setting.latencies.len() == 2
                && setting.latencies.iter().all(|latency| latency.high <= 1.020_01 * latency.value)
        );
    }
    let most = precision.settings.iter().map(|setting| setting.seeds).max().expect("there are settings");
    let output = dir.run_expecting(&format!("{sweep} --precision 0.02 --budget {} -o out", most - 10), 0);
    assert_line(&output, &["budget ran out", "2%"]);
    dir.assert_exit(&format!("{sweep} --precision 2% -j 3 -o out"), 0, &[REUSED]);
    assert_same_files(&dir.files("two"), &dir.files("out"));
    dir.assert_refused(&format!("{sweep} --precision 9% -o out"), 4, "results of a sweep with --precision 0.02");
}

#[test]
#[ignore = "slow"]
fn extending_finished_sweep_reuses_existing_runs() {
    let dir = quick_folder();
    let sweep = format!("sweep quick.json {AXIS}");
    dir.run_ok(&format!("{sweep} --seeds 1..9 -o whole"));
    dir.run_ok(&format!("{sweep} --seeds 2..6 -o out"));
    dir.assert_exit(
        &format!("{sweep} --seeds 1..9 -o out --dry-run"),
        0,
        &["runs 8 (2 settings, seeds 1 to 9); 10 more already done"],
    );
    assert_line(&dir.run_expecting(&format!("{sweep} --seeds 1..9 -o out"), 0), &["10 runs", REUSED, " out"]);
    assert_same_files(&dir.files("whole"), &dir.files("out"));
    for other in ["--seeds 1..8", "--seeds 2..20", "--seeds 1..20 --set cluster.nodes=5"] {
        dir.assert_refused(&format!("{sweep} {other} -o out"), 4, "--force");
    }
    assert!(!dir.assert_exit(&format!("{sweep} --seeds 1..10 -o whole --force"), 0, &[]).contains(REUSED));
    dir.assert_exit(&format!("{sweep} --precision 50% -o out"), 0, &["reused 18 runs", "2 settings × 40 seeds"]);
    dir.write("whole/journal.jsonl", dir.read("whole/journal.jsonl").replacen("\"seed\":2", "\"seed\":3", 1));
    dir.assert_refused(&format!("{sweep} --seeds 1..11 -o whole"), 4, "--force");
}

#[test]
fn interrupted_extension_keeps_results_and_resumes() {
    let dir = quick_folder();
    dir.assert_exit("sweep quick.json --seeds 9 -o whole", 1, &[]);
    dir.assert_exit("sweep quick.json --seeds 3 -o out", 1, &[]);
    let plan = Scenario::load(dir.join("quick.json")).and_then(|file| file.seeds(9).validate()).expect("it is valid");
    let result = plan.host(Arc::new(StopAfterRuns(3.into()))).sweep_into(dir.join("out"));
    assert!(matches!(&result, Err(Error::Interrupted(text)) if text.contains("5 of 9 runs")), "{result:?}");
    assert_eq!(open_results(&dir, "out").digests().len(), 3);
    dir.assert_refused("sweep quick.json --seeds 9 -o out", 4, "--resume");
    dir.assert_exit("sweep quick.json --seeds 9 -o out --resume", 1, &[]);
    assert_same_files(&dir.files("whole"), &dir.files("out"));
}
