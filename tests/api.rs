//! Tests the library's public API, using only the names exported from the crate root.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

use dynamo_sim::{
    CheckOptions, Comparison, Coverage, Destination, Error, EventKind, Existing, History, Host, Layout, PredictOptions,
    Progress, Results, Scenario, Shard, Status, Threads, TraceFormat,
};

use crate::common::folder;

const LOAD: &str = r#"{
  "version": 1, "name": "load", "duration": "1s", "cluster": { "nodes": 5 },
  "network": { "within_region": { "exponential": { "mean": "2ms" } } },
  "clients": [ { "name": "users", "count": 4, "arrival": { "open": { "rate": "300/s" } }, "keys": { "uniform": { "count": 5 } } } ],
  "expect": [ { "metric": "get.success", "at_least": 0.9 } ]
}"#;

fn load_scenario() -> Scenario {
    Scenario::from_text(LOAD).unwrap()
}

fn quorum_scenario() -> Scenario {
    load_scenario()
        .axis("r", "cluster.replication.r", [1, 3])
        .unwrap()
        .axis("w", "cluster.replication.w", [1])
        .unwrap()
        .seeds(3)
}

fn result_files(results: &Results) -> Vec<(String, Vec<u8>)> {
    let names = results.file_names().chain(["manifest.json"]);
    names.map(|name| (name.to_string(), results.file(name).unwrap())).collect()
}

#[test]
fn sweep_settings_expose_values_and_metrics() {
    let sweep = quorum_scenario().sweep().unwrap();
    let [r1, r3] = sweep.settings() else { panic!("{:?}", sweep.settings()) };
    assert_eq!((r1.to_string().as_str(), r3.value("r"), r3.number()), ("r = 1, w = 1", Some("3"), 1));
    assert!(r1.metric("get.latency.p50").unwrap() < r3.metric("get.latency.p50_ms").unwrap());
    let counts = (1..=3).map(|seed| {
        let run = load_scenario().set("cluster.replication", r#"{"r": 1, "w": 1}"#).unwrap().seed(seed).run().unwrap();
        run.metric("get.count").unwrap() as u64
    });
    let mut counts: Vec<u64> = counts.collect();
    counts.sort_unstable();
    assert_eq!(r1.metric("get.count"), Some(counts[1] as f64));
    assert_eq!(r1.interval("get.count"), Some((counts[0] as f64, counts[2] as f64)));
    assert!(r1.try_metric("get.latency.p999").unwrap_err().to_string().contains("too few samples"));
    assert!(r1.try_metric("get.latancy.p50").unwrap_err().to_string().contains("`get.latency.p50`"));
    let verdicts: Vec<_> = sweep.expectations().iter().map(|verdict| (verdict.setting, verdict.status)).collect();
    assert_eq!((sweep.status(), verdicts), (Status::Passed, vec![(0, Status::Passed), (1, Status::Passed)]));
}

#[test]
fn in_memory_results_match_cli_output_files() {
    let dir = folder(&[]);
    dir.write("load.json", LOAD);
    let scenario = Scenario::load(dir.join("load.json")).unwrap().set("cluster.nodes", 4).unwrap();
    dir.run_ok("run load.json --set cluster.nodes=4 --history -q -o run");
    dir.run_ok("sweep load.json --set cluster.nodes=4 --seeds 2..4 -q -o sweep");
    let (run, sweep) = (scenario.clone().history(true).run().unwrap(), scenario.seeds(2..5).sweep().unwrap());
    for (results, name) in [(&*run, "run"), (&*sweep, "sweep")] {
        let opened = Results::open(dir.join(name)).unwrap();
        assert_eq!(result_files(results), result_files(&opened), "{name}");
        assert_eq!(results.report().unwrap(), opened.report().unwrap());
        results.save(dir.join("saved").join(name)).unwrap();
        assert_eq!(dir.files(&format!("saved/{name}")), dir.files(name));
    }
    assert!(matches!(run.save(dir.join("sweep")), Err(Error::Output(_))), "other results are kept");
    let figures = sweep.plot(dir.join("figures")).unwrap();
    assert!(!figures.is_empty() && figures.iter().all(|path| path.is_file()));
}

#[test]
fn in_memory_sweep_matches_saved_when_expected_metric_is_shown() {
    let dir = folder(&[]);
    let text = r#"{"version": 2, "duration": "1s", "cluster": {"nodes": 3},
        "clients": [{"name": "app", "arrival": {"open": {"rate": "50/s"}}}],
        "show": {"metrics": ["read_repair.writes"]}, "expect": [{"metric": "read_repair.writes", "at_least": 0}],
        "sweep": {"axes": [{"name": "repair", "points": [
            {"label": "off", "set": {"cluster.read_repair": "off"}}, {"label": "on", "set": {}}]}]}}"#;
    dir.write("repair.json", text);
    dir.run_ok("sweep repair.json --seeds 1 -q -o sweep");
    let sweep = Scenario::load(dir.join("repair.json")).unwrap().seeds(1..=1).sweep().unwrap();
    assert_eq!(result_files(&sweep), result_files(&Results::open(dir.join("sweep")).unwrap()));
}

#[test]
fn old_release_results_open_and_save_unchanged() {
    let dir = folder(&[]);
    for name in ["be0eea6/run", "be0eea6/sweep", "1b82a3f/run", "1b82a3f/sweep"] {
        let old = Results::open(crate::common::released_path(name)).unwrap();
        assert!(old.settings().iter().all(|setting| setting.metric("get.count").unwrap() > 0.0), "{name}");
        old.save(dir.join(name)).unwrap();
        let copy = Results::open(dir.join(name)).unwrap();
        copy.save(dir.join(name)).unwrap();
        assert_eq!(result_files(&copy), result_files(&old), "{name}");
    }
}

#[test]
fn threads_shards_and_workers_give_the_same_files() {
    let dir = folder(&[]);
    let plan = quorum_scenario().host(Arc::new(Threads(1))).validate().unwrap();
    let expected = result_files(&plan.sweep().unwrap());
    assert_eq!(result_files(&quorum_scenario().host(Arc::new(Threads(4))).sweep().unwrap()), expected);

    let shards = ["1", "2"].map(|name| dir.join(name));
    for (number, path) in (1..).zip(&shards) {
        assert_eq!(plan.shard_into(Shard::new(number, 2).unwrap(), path).unwrap().runs, 3);
    }
    assert_eq!(result_files(&plan.merge(&shards, Coverage::Complete, dir.join("merged")).unwrap()), expected);

    let mut writer = plan.begin_sweep(dir.join("distributed")).unwrap();
    for job in writer.pending().into_iter().rev() {
        let line = plan.worker().simulate(job, &Threads(1)).unwrap();
        writer.add(&line).unwrap();
        assert!(matches!(writer.add(&line), Err(Error::Stored { .. })));
    }
    assert_eq!(result_files(&writer.finish().unwrap()), expected);
    assert!(plan.begin_sweep(dir.join("unfinished")).unwrap().finish().is_err());
}

/// A host that stops a sweep after two runs, or a check after two seeds.
#[derive(Default)]
struct StopAfterTwoRuns(AtomicUsize);

impl Host for StopAfterTwoRuns {
    fn threads(&self) -> usize {
        1
    }

    fn is_stopped(&self) -> bool {
        self.0.load(SeqCst) >= 2
    }

    fn progress(&self, progress: Progress<'_>) {
        match progress {
            Progress::Runs { done, .. } => self.0.store(done, SeqCst),
            Progress::Seeds { done, .. } => self.0.store(done as usize, SeqCst),
            _ => {}
        }
    }
}

#[test]
fn host_can_stop_and_resume_sweep() {
    let dir = folder(&[]);
    let plan = quorum_scenario().validate().unwrap();
    let stopped = plan.clone().host(Arc::new(StopAfterTwoRuns::default())).sweep_into(dir.path());
    assert!(matches!(&stopped, Err(Error::Interrupted(text)) if text.contains("2 of 6")), "{stopped:?}");
    let resumed = plan.sweep_into(Destination::new(dir.path()).existing(Existing::Resume)).unwrap();
    assert_eq!(result_files(&resumed), result_files(&plan.sweep().unwrap()));
    let check = load_scenario().seeds(3).host(Arc::new(StopAfterTwoRuns::default())).check();
    assert!(matches!(check, Err(Error::Interrupted(_))));
}

#[test]
fn host_can_stop_run_midway() {
    struct StopOnThirdPoll(AtomicUsize);
    impl Host for StopOnThirdPoll {
        fn is_stopped(&self) -> bool {
            self.0.fetch_add(1, SeqCst) > 1
        }
    }
    let host = Arc::new(StopOnThirdPoll(0.into()));
    assert!(matches!(load_scenario().host(host.clone()).run(), Err(Error::Interrupted(_))));
    assert!(host.0.load(SeqCst) < 5, "the run went on");
}

#[test]
fn error_kinds_have_distinct_variants() {
    let misspelled = load_scenario().set("cluster.nodez", 3).unwrap_err();
    assert!(matches!(misspelled, Error::Scenario(_)) && misspelled.to_string().contains("nodes"), "{misspelled}");
    let problems = Scenario::from_text(&LOAD.replace("\"1s\"", "\"1x\"")).unwrap().run().unwrap_err().problems();
    assert_eq!((problems[0].path.as_str(), problems[0].position.map(|(line, _)| line)), ("duration", Some(2)));
    assert!(matches!(load_scenario().max_memory(1).run(), Err(Error::Memory { bytes: 2.., .. })));
    assert!(matches!(quorum_scenario().replay(), Err(Error::SeveralSettings { count: 2, .. })));
    assert!(matches!(Results::open("no-such-directory"), Err(Error::Stored { .. })));
    for wrong in [
        quorum_scenario(),
        load_scenario().seeds(5..5),
        load_scenario().seeds(0),
        load_scenario().setting(0),
        load_scenario().chaos(true).seeds(2),
    ] {
        assert!(matches!(wrong.run(), Err(Error::Input { .. })), "{wrong:?}");
    }
    let (dir, plan) = (folder(&[]), load_scenario().validate().unwrap());
    let long = Destination::new(dir.path()).long_table(true);
    assert!(plan.run_into(long.clone()).is_err() && plan.shard_into(Shard::new(1, 1).unwrap(), long).is_err());
    let violated = load_scenario().set("expect", r#"[{"metric": "get.count", "equals": 0}]"#).unwrap().run().unwrap();
    assert_eq!((violated.status(), violated.status().exit_code()), (Status::Violated, 1));
}

#[test]
fn single_sweep_run_can_be_replayed_and_traced() {
    let digests = quorum_scenario().sweep().unwrap().digests();
    let chosen = quorum_scenario().setting_with("r", 3).seed(2);
    assert_eq!(format!("{:032x}", chosen.replay().unwrap().digest()), digests[4]);
    let trace = chosen.trace().unwrap().between(None, Some(Duration::from_millis(20))).unwrap();
    let all_lines = trace.lines().unwrap();
    assert!(trace.export(TraceFormat::Csv, &Layout::default()).unwrap().starts_with(b"at_ms,op,"));
    let operations = trace.kinds([EventKind::Operations]).lines().unwrap();
    let has = |lines: &[String], word: &str| lines.iter().any(|line| line.contains(word));
    assert!(has(&all_lines, "read request") && !has(&operations, "read request") && has(&operations, "begins: get"));
}

#[test]
fn failing_seed_is_found_shrunk_and_still_fails() {
    let scenario = load_scenario().set("cluster.replication", r#"{"r": 1, "w": 1}"#).unwrap();
    let scenario = scenario.set("expect", r#"[{"metric": "stale.reads", "equals": 0}]"#).unwrap();
    let mut options = CheckOptions::default();
    (options.as_is, options.fail_fast) = (true, Some(1));
    let check = scenario.clone().seeds(1..=20).check_with(&options).unwrap();
    let [failing] = &check.failing()[..] else { panic!("{}", check.text()) };
    assert_eq!((check.status(), check.seed_count()), (Status::Violated, failing.seed));
    let smallest = scenario.seed(failing.seed).shrink().unwrap();
    assert!(smallest.size().operations < smallest.size_before().operations / 10, "{}", smallest.text());
    assert!(Scenario::from_text(&smallest.json()).unwrap().run().unwrap().metric("stale.reads").unwrap() > 0.0);
}

#[test]
fn prediction_has_predicted_and_simulated_values() {
    let mut options = PredictOptions::default();
    options.trials = 20_000;
    let prediction = load_scenario().predict_with(&options).unwrap();
    let (setting, table) = (prediction.settings().next().unwrap(), String::from_utf8(prediction.csv()).unwrap());
    let name = "get.latency.p50";
    for (source, value) in [("predicted", setting.predicted(name)), ("simulated", setting.simulated(name))] {
        let row = table.lines().find(|row| row.contains(&format!(",{source},{name}_ms,"))).unwrap();
        let printed: f64 = row.rsplit(',').nth(1).unwrap().parse().unwrap();
        assert!((value.unwrap() - printed).abs() < 1e-5, "{value:?} and {row}");
    }
    options.comparison = Comparison::Nothing;
    assert_eq!(
        load_scenario().predict_with(&options).unwrap().settings().next().unwrap().simulated("get.latency.p50"),
        None
    );
}

#[test]
fn run_history_can_be_checked() {
    let history =
        Scenario::example("ce-3-sloppy-stale-after-ack").unwrap().history(true).run().unwrap().history().unwrap();
    let again = History::from_bytes("again", history.jsonl().into(), None).unwrap();
    assert_eq!((history.check().status(), again.check().status()), (Status::Violated, Status::Violated));
}

#[test]
fn check_result_outlives_its_scenario_files() {
    let dir = folder(&[]);
    let path = dir.join("replay.json");
    Scenario::save_example("trace-replay", &path, false).unwrap();
    let check = Scenario::load(&path).unwrap().seeds(1).check().unwrap();
    drop(dir);
    assert!(check.json().contains("\"seeds\""), "{}", check.json());
}

#[test]
fn results_reject_access_after_directory_changes() {
    let dir = folder(&[]);
    let first = load_scenario().validate().unwrap().run_into(dir.join("run")).unwrap();
    dir.write("run/latency.hlog", "edited");
    assert!(first.file("summary.json").is_ok() && first.file("latency.hlog").is_err());
    let other = Destination::new(dir.join("run")).existing(Existing::Overwrite);
    load_scenario().seed(2).validate().unwrap().run_into(other).unwrap();
    for error in [first.save(dir.join("copy")).err(), first.file("summary.json").err(), first.figures().err()] {
        assert!(error.unwrap().to_string().contains("overwritten by other results"));
    }
    assert!(!dir.join("copy").exists());
}

#[test]
fn errors_expose_their_source() {
    use std::error::Error as _;

    let dir = folder(&[("file", "")]);
    let below_a_file = dir.join("file/out.txt");
    let error = dynamo_sim::write_file(&below_a_file, "text").unwrap_err();
    let source = error.source().and_then(|source| source.downcast_ref::<dynamo_sim::OutputError>());
    assert!(source.is_some_and(|source| source.path.starts_with(dir.join("file"))), "{error}");

    let Err(error) = load_scenario().set("cluster.nodes", 0).and_then(|scenario| scenario.validate()) else {
        panic!("a cluster needs nodes")
    };
    assert_eq!(error.source().map(ToString::to_string), Some(error.reason()));

    let Err(error) = Scenario::load(dir.join("missing.json")) else { panic!("the file does not exist") };
    assert!(error.source().is_none());
}
