//! Tests for `choose`, which adds seeds on demand to find the best setting that meets the bounds.

mod ranking;
mod stored_results;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use dynamo_sim::{Destination, Error, Existing, Fit, Host, Progress, Results, Scenario, Threads};

use crate::common::{
    Folder, assert_has_all, assert_line, assert_same_files, entries, folder, folder_with_scenario, one_line,
};

/// A run takes a few milliseconds.
const QUICK: &str = r#"{ "version": 1, "duration": "400ms",
  "cluster": { "nodes": 4, "versioning": "dotted", "replication": { "quorum": "strict" } },
  "network": { "within_region": { "exponential": { "mean": "1ms" } } },
  "clients": [ { "name": "users", "count": 10, "arrival": { "open": { "rate": "500/s" } },
    "keys": { "uniform": { "count": 2 } }, "mix": { "get": 0.5, "put": 0.5 } } ],
  "expect": [ { "metric": "get.count", "above": 1000000 } ] }"#;
const CHOOSE_FRESH_READS: &str = "choose quick.json --require get.latency.p50<9ms --require stale.reads=0 --budget 12";

/// Part of the note that reports runs reused from earlier results.
pub const REUSED: &str = "reused";

pub fn quick_folder() -> Folder {
    folder(&[("quick.json", QUICK)])
}

pub fn open_results(dir: &Folder, directory: &str) -> Results {
    Results::open(dir.join(directory)).expect("it opens")
}

/// A host that requests a stop once it has received the given number of `Progress::Runs` reports.
pub struct StopAfterRuns(pub AtomicUsize);

impl Host for StopAfterRuns {
    fn threads(&self) -> usize {
        1
    }

    fn is_stopped(&self) -> bool {
        self.0.load(Ordering::Relaxed) == 0
    }

    fn progress(&self, progress: Progress<'_>) {
        if let Progress::Runs { .. } = progress {
            self.0.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

/// Counts the progress reports that expect 45 runs (index 0) and those that do not (index 1).
#[derive(Default)]
struct ProgressCounter([AtomicUsize; 2]);

impl Host for ProgressCounter {
    fn progress(&self, progress: Progress<'_>) {
        if let Progress::Runs { expected, .. } = progress {
            self.0[usize::from(expected != 45)].fetch_add(1, Ordering::Relaxed);
        }
    }
}

#[test]
fn progress_assumes_one_setting_uses_whole_budget() {
    let host = Arc::new(ProgressCounter::default());
    let scenario =
        Scenario::from_text(QUICK).unwrap().axis("r", "cluster.replication.r", [1, 2]).unwrap().host(host.clone());
    let chosen = scenario.require("get.latency.p50<9ms").unwrap().budget(40).choose().unwrap();
    // Five seeds for both settings, and 35 more for the first.
    assert_eq!(chosen.digests().len(), 45);
    let [right, wrong] = host.0.each_ref().map(|count| count.load(Ordering::Relaxed));
    assert!(right > 45 && wrong == 0, "{right} right, {wrong} wrong");
}

#[test]
#[ignore = "slow"]
fn adds_seeds_only_to_quorums_that_can_win() {
    let dir = quick_folder();
    let output = dir.run_expecting(CHOOSE_FRESH_READS, 0);
    assert_line(&output, &["✓ N=2 R=1 W=2", "cheapest", "not confirmed", "N=2 R=2 W=1"]);
    assert_has_all(&one_line(&output), &["get.latency.p50 < 9 ms", "stale.reads = 0", "report results/quick/choose"]);
    let results = open_results(&dir, "results/quick/choose");
    let answer = results.answer().expect("it was chosen");
    let seeds = |fit| answer.with(fit).map(|setting| setting.seeds).collect::<Vec<_>>();
    assert_eq!((answer.settings.len(), seeds(Fit::Meets)), (10, vec![12]), "a bound is met only at the budget");
    assert!(seeds(Fit::Undecided).len() >= 5 && seeds(Fit::Undecided).iter().all(|seeds| *seeds == 5));
    assert_eq!(seeds(Fit::Fails).iter().min(), Some(&5));
    assert_eq!(results.digests().len(), answer.settings.iter().map(|setting| setting.seeds).sum::<usize>());
    dir.run_ok("plot results/quick/choose --all --format svg");
    dir.run_ok("report results/quick/choose");
    let by_writes = format!("{CHOOSE_FRESH_READS} --by put.latency.p50");
    let output = dir.run_expecting(&by_writes, 0);
    assert_line(&output, &["✓ N=3 R=3 W=1", "lowest", "put.latency.p50"]);
    assert_line(&output, &[REUSED]);
    dir.assert_exit(
        &format!("{CHOOSE_FRESH_READS} --set cluster.replication.n=3 -o three"),
        0,
        &["6 settings", "N=3 R=1 W=3 is the cheapest"],
    );
}

#[test]
fn exit_status_reports_whether_any_setting_meets_bounds() {
    let dir = quick_folder();
    dir.assert_exit(
        "choose quick.json --set n=2 -o own --details",
        1,
        &["No setting meets the bound", "× 5 seeds", "get.count"],
    );
    // P99.9 needs 10,000 samples, and six seeds give only about 600 gets.
    dir.assert_exit(
        "choose quick.json --require get.latency.p999<1s --budget 6 -o few",
        3,
        &["too few samples: got 620, need 10,000; add seeds"],
    );
    dir.assert_exit(
        "choose quick.json --require recovery.time<1s --set n=2 -o none --details",
        3,
        &["× 5 seeds", "recovery.time: no data"],
    );
    dir.assert_exit(
        "choose quick.json --require regular --budget 5 -o regular",
        0,
        &["N=2 R=1 W=2 is the cheapest", "regular: cannot be met"],
    );
}

#[test]
#[ignore = "slow"]
fn results_are_independent_of_jobs_interruptions_and_workers() {
    let dir = quick_folder();
    dir.run_ok(&format!("{CHOOSE_FRESH_READS} -j 1 -o one"));
    let serial = dir.files("one");
    dir.run_ok(&format!("{CHOOSE_FRESH_READS} -j 3 -o three"));
    assert_same_files(&serial, &dir.files("three"));

    let scenario = Scenario::load(dir.join("quick.json")).and_then(|file| file.require("get.latency.p50<9ms"));
    let scenario = scenario.and_then(|scenario| scenario.require("stale.reads=0")).expect("they are bounds").budget(12);
    scenario.choose().and_then(|choice| choice.save(dir.join("memory"))).expect("it is saved");
    assert_same_files(&serial, &dir.files("memory"));

    let plan = scenario.plan_choice().expect("it is valid");
    let stopped = Destination::new(dir.join("stopped")).existing(Existing::ResumeIfInterrupted);
    for runs in [20, 35] {
        let result = plan.clone().host(Arc::new(StopAfterRuns(runs.into()))).sweep_into(stopped.clone());
        assert!(
            matches!(&result, Err(Error::Interrupted(text)) if text.contains("`choose` with the same")),
            "{result:?}"
        );
    }
    dir.assert_refused(&format!("{CHOOSE_FRESH_READS} -o stopped"), 4, "--resume");
    dir.run_ok(&format!("{CHOOSE_FRESH_READS} --resume -o stopped"));
    assert_same_files(&serial, &dir.files("stopped"));

    let (mut writer, worker) = (plan.begin_sweep(dir.join("workers")).expect("it begins"), plan.worker());
    let early = worker.simulate(dynamo_sim::Job { setting: 0, seed: 6 }, &Threads(1)).expect("it runs");
    assert!(writer.add(&early).is_err(), "the first round does not ask for it");
    while let jobs @ [_, ..] = &writer.pending()[..] {
        jobs.iter().rev().try_for_each(|job| writer.add(&worker.simulate(*job, &Threads(1))?)).expect("they are added");
    }
    writer.finish().expect("it is complete");
    assert_same_files(&serial, &dir.files("workers"));
}

#[test]
fn dry_run_reports_min_and_max_run_counts() {
    let dir = quick_folder();
    let output = dir.run_expecting(&format!("{CHOOSE_FRESH_READS} --dry-run"), 0);
    assert_line(&output, &["runs 50 to 120", "10 settings", "1 to 12"]);
    assert_line(&output, &["3/1/2"]);
    let plan: serde_json::Value =
        dir.run_ok("sweep quick.json --precision 2% --dry-run --format json").parse().expect("it is JSON");
    assert_eq!([&plan["runs_least"], &plan["runs"]], [40, 200]);
    assert_eq!(entries(dir.path()).len(), 1, "the scenario is alone");
}

#[test]
fn invalid_options_are_rejected_before_running() {
    let dir = quick_folder();
    for (arguments, expected) in [
        ("choose quick.json --set expect=[]", &["at least one bound", "--require"][..]),
        ("choose quick.json --require get.latency.p99", &["get.latency.p99\"", "METRIC<VALUE"]),
        ("choose quick.json --require stale.fracton<1%", &["`stale.fraction`"]),
        ("choose quick.json --budget 4", &["budget", "4", "5 seeds"]),
        ("choose quick.json --budget 18446744073709551615", &["budget", "1000000"]),
        ("choose quick.json --by nothing", &["rank", "\"nothing\""]),
        ("sweep quick.json --by get.latency.p50 --set expect=[]", &["at least one bound"]),
        ("sweep quick.json --precision 2", &["--precision", "2%"]),
        ("sweep quick.json --precision 0", &["precision", "between 0.000001 and 1", "got 0"]),
        ("sweep quick.json --precision 2% --shard 1/2", &["--precision", "--shard"]),
        ("sweep quick.json --budget 20", &["--precision"]),
    ] {
        dir.assert_refused_with(arguments, 2, expected);
    }
    assert!(!dir.join("results").exists());
}

#[test]
fn per_region_replication_tries_named_consistency_levels() {
    let two_regions = QUICK.replace(r#""nodes": 4"#, r#""nodes": 6, "regions": ["east", "west"]"#);
    let two_regions = two_regions.replace(r#""within_region""#, r#""between_regions": "5ms", "within_region""#);
    let dir = folder(&[("quick.json", &two_regions.replace(r#""quorum""#, r#""n": { "per_region": 3 }, "quorum""#))]);
    let plan = |more: &str| dir.run_ok(&format!("{CHOOSE_FRESH_READS} --dry-run{more}"));
    let all = plan("");
    assert!(all.contains("local_quorum/each_quorum"), "{all}");
    let reads_only = plan(" --set cluster.replication.w=quorum");
    assert!(reads_only.contains("local_one") && !reads_only.contains("each_quorum"), "{reads_only}");
    assert!(all.contains("2/2"), "the scenario's own R and W are tried too: {all}");
}

#[test]
fn tries_named_consistency_levels_if_scenario_uses_them() {
    let dir = folder(&[("quick.json", &QUICK.replace(r#""quorum""#, r#""r": "local_one", "w": "quorum", "quorum""#))]);
    dir.run_ok(&format!("{CHOOSE_FRESH_READS} -o chosen"));
    let summary = dir.json("chosen/summary.json");
    let labels = summary["axes"][0]["values"].as_array().unwrap();
    for label in ["2/one/quorum", "3/local_one/quorum", "3/quorum/quorum", "3/all/one"] {
        assert!(labels.contains(&label.into()), "{label} is not in {labels:?}");
    }
    let majorities = labels.iter().position(|label| label == "3/quorum/quorum").unwrap();
    assert_eq!(summary["settings"][majorities]["levels"]["overlap"], "always");
    assert!(summary["answer"].to_string().contains("N=3 R=quorum W=quorum"), "{}", summary["answer"]);
}

#[test]
fn overlapping_quorums_satisfy_any_stale_read_bound() {
    let axis = r#"--set sweep.axes=[{"name":"r","path":"cluster.replication.r","values":[1,2]}]"#;
    let command =
        format!("choose s.json --set duration=200ms --set expect=[] {axis} --budget 5 --require stale.fraction<0.001%");
    folder_with_scenario("compare/regressions/gate").assert_exit(
        &command,
        0,
        &["R=2 W=2 is the cheapest", "meets the bound (the configuration rules out violations)"],
    );
}

#[test]
fn recommendation_warns_of_failures_not_covered_by_bounds() {
    // With one of three replicas down, W=3 fails every put and W=2 none.
    let scenario = r#"{ "version": 2, "duration": "400ms",
        "cluster": { "nodes": 3, "detector": "perfect", "replication": { "quorum": "strict" } },
        "clients": [{ "rate": "200/s", "mix": { "get": 1, "put": 1 } }], "script": [{ "at": "200ms", "crash": "n1" }] }"#;
    let folder = crate::common::folder(&[("a.json", scenario)]);
    let first_lines = |options: &str| {
        let output = folder.run_ok(&format!("choose a.json --budget 5 --require get.latency.p50<1s {options}"));
        crate::common::one_line(&crate::common::first_lines(2, &output))
    };
    assert!(first_lines("--axis w=3").contains("100% of puts"));
    assert!(!first_lines("--axis w=2").contains("of puts"));
}

#[test]
fn recommendation_says_how_to_keep_the_configured_n() {
    let scenario = r#"{ "version": 2, "duration": "200ms", "clients": [{ "rate": "500/s" }],
      "cluster": { "nodes": 3, "replication": { "n": 3 } } }"#;
    let dir = crate::common::folder(&[("s.json", scenario)]);
    let command = "choose s.json --require get.latency.p50<50ms --budget 5";
    let output = dir.assert_exit(command, 0, &["N=2 R=1 W=1 is"]);
    let option = crate::common::advice::between(&output, "to keep it, use --set ", " ");
    let output = dir.assert_exit(&format!("{command} --set {option}"), 0, &["N=3 R=1 W=1 is"]);
    assert!(!output.contains("to keep it"), "{output}");
    assert!(!dir.assert_exit(&format!("{command} --axis n=2,3"), 0, &[]).contains("to keep it"));
}
