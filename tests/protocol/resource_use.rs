//! Tests resource use: idle time and untouched keys cost almost no time or memory and do not affect results, and
//! long-running commands can be interrupted.
//!
//! `scripts/instructions.sh` measures instruction counts.

use std::sync::Arc;
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

use dynamo_sim::{CheckOptions, Error, Host, Progress, Run, Scenario, ShrinkOptions};
use dynamo_sim_core::cluster;
use dynamo_sim_core::cluster::RunOutcome;
use dynamo_sim_core::kernel::{SimTime, Span};
use dynamo_sim_core::network::Leg;

use crate::common::{assert_terms, config, folder, has_terms, load_text};

const IDLE_SCENARIO: &str = r#"{ "version": 1, "duration": "20s",
  "cluster": { "nodes": 3, "membership": { "gossip_every": "never" }, "anti_entropy": "off" },
  "network": { "within_region": "1ms" },
  "clients": [ { "name": "app", "arrival": { "open": { "rate": "1/h" } }, "keys": { "uniform": { "count": 1000 } } } ] }"#;

type Set<'a> = &'a [(&'a str, &'a str)];

fn scenario(set: Set<'_>) -> Scenario {
    let base = Scenario::from_text(IDLE_SCENARIO).unwrap();
    base.overrides(set.iter().map(|(path, value)| (path.to_string(), value.to_string())))
}

fn run(set: Set<'_>) -> Run {
    scenario(set).run().unwrap()
}

fn run_to_end(set: Set<'_>) -> RunOutcome {
    cluster::run(&config(IDLE_SCENARIO, set, 1), &mut [])
}

#[test]
fn default_timeline_bucket_grows_with_duration() {
    let bucket = |set: Set<'_>| config(IDLE_SCENARIO, set, 1).measure.bucket;
    assert_eq!(bucket(&[("duration", "10000s")]), Span::from_secs(1));
    assert_eq!(bucket(&[("duration", "10000s"), ("settle", "1s")]), Span::from_secs(10));
    assert_eq!(bucket(&[("duration", "365d")]), Span::from_secs(3_600));
    assert_eq!(bucket(&[("duration", "365d"), ("measure.bucket", "1s")]), Span::from_secs(1));
}

#[test]
fn memory_estimate_includes_timeline_and_phi_detector() {
    let estimate = |set: Set<'_>| load_text(IDLE_SCENARIO, set).settings[0].needs.clone();
    assert!(estimate(&[("duration", "365d")]).bytes < 200 << 20);
    let fine_buckets = estimate(&[("duration", "30d"), ("measure.bucket", "1s")]);
    assert!(
        fine_buckets.bytes > 2 << 30 && has_terms(&fine_buckets.said, &["2592000", "timeline"]),
        "{fine_buckets:?}"
    );
    // Each pair of nodes has a window of 1000 four-byte intervals.
    let large = estimate(&[("duration", "1h"), ("cluster.nodes", "1000"), ("cluster.detector", "phi")]);
    assert!(large.bytes > 4_000_000_000 && large.said.contains("cluster.nodes"), "{large:?}");
}

#[test]
fn memory_estimate_accepts_large_scenarios_that_fit() {
    let bytes = |set: Set<'_>| load_text(IDLE_SCENARIO, set).settings[0].needs.bytes;
    // One of ten nodes holds three tenths of the keys.
    let wiped = |nodes: &str| {
        let script = format!(r#"[{{ "at": "1s", "wipe": {{ "nodes": "{nodes}" }} }}]"#);
        bytes(&[("cluster.nodes", "10"), ("clients.app.keys.uniform.count", "3000000"), ("script", &script)])
    };
    assert!(wiped("n1") < 2 << 30 && wiped("all") > 4 << 30, "{} and {}", wiped("n1"), wiped("all"));
    // Nine million pairs with about twenty four-byte intervals each.
    assert!(bytes(&[("cluster.nodes", "3000"), ("cluster.detector", "phi")]) < 4 << 30);
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "slow"]
fn backlog_above_max_memory_exits_with_error() {
    let text = r#"{ "version": 1, "duration": "10s", "cluster": { "nodes": 3, "storage": { "read": "1s", "write": "1s" } },
      "clients": [ { "name": "app", "arrival": { "open": { "rate": "100000/s" } }, "keys": { "uniform": { "count": 1000 } } } ] }"#;
    let dir = folder(&[("a.json", text)]);
    dir.assert_exit("run a.json --max-memory 100MiB -o out", 2, &["above --max-memory (100 MiB"]);
    assert!(!dir.join("out/manifest.json").exists());
    // A single seed means a single concurrent run, regardless of the thread count.
    dir.assert_exit("check a.json --as-is --seeds 1 -j 64 --max-memory 100MiB", 2, &["above --max-memory (100 MiB"]);
    dir.assert_exit("run a.json --max-memory 1MiB", 2, &["limit", " 1 MiB"]);
}

#[test]
fn untouched_preloaded_keys_are_stored_lost_and_repaired() {
    assert_eq!(run_to_end(&[]).stored_keys, [1000; 3]);
    let wipe = ("script", r#"[{ "at": "1s", "wipe": { "nodes": "n2" } }]"#);
    assert_eq!(run_to_end(&[wipe]).stored_keys, [1000, 0, 1000]);
    assert_eq!(run(&[wipe]).metric("divergent_keys.end"), Some(1000.0));
    let repair = ("cluster.anti_entropy", r#"{ "every": "2s" }"#);
    assert_eq!(run_to_end(&[wipe, repair]).stored_keys, [1000; 3]);
    let repaired = run(&[wipe, repair]);
    assert_eq!(
        ["max", "end"].map(|statistic| repaired.metric(&format!("divergent_keys.{statistic}"))),
        [Some(1000.0), Some(0.0)]
    );
}

#[test]
fn empty_replica_counts_as_divergent_unless_down() {
    // With N = 4 on four nodes, every key gains an owner.
    let join = r#"{ "at": "1s", "replicate": { "n": 4 } }"#;
    let divergent_keys = |extra_steps: &str| {
        let script = format!("[{join}{extra_steps}]");
        run(&[("cluster.nodes", "4"), ("script", &script)]).metric("divergent_keys.end").unwrap()
    };
    let without_n1 = run_to_end(&[("cluster.nodes", "4")]).stored_keys[0] as f64;
    assert_eq!(divergent_keys(""), 1000.0);
    assert_eq!(divergent_keys(r#", { "at": "5s", "crash": { "nodes": "n1" } }"#), without_n1);
    assert_eq!(divergent_keys(r#", { "at": "5s", "for": "1s", "crash": { "nodes": "n1" } }"#), 1000.0);
}

const PINGS: (&str, &str) = ("cluster.detector", r#"{ "ping": { "every": "1s", "timeout": "1s", "failures": 3 } }"#);

fn count_probe_messages(set: Set<'_>) -> u64 {
    let (config, mut observers) = (config(IDLE_SCENARIO, set, 1), []);
    let mut simulation = cluster::Simulation::new(&config, &mut observers);
    simulation.simulate();
    simulation.traffic().leg(Leg::Probe).messages
}

#[test]
fn fault_free_pings_are_counted_without_simulation() {
    // 20 rounds of 3 nodes, each with 2 pings and 2 responses.
    let lossy = ("network.loss", "0.000000001");
    for set in [&[PINGS][..], &[PINGS, lossy]] {
        assert_eq!(count_probe_messages(set), 240);
    }
    let cross_traffic = |loss| {
        let topology = [("cluster.nodes", "6"), ("cluster.racks", "4"), ("cluster.regions", r#"["a", "b"]"#)];
        let set = [&topology[..], &[PINGS, ("network.between_regions", "1ms"), ("network.loss", loss)]].concat();
        run_to_end(&set)
            .nodes
            .iter()
            .map(|stats| [stats.bytes_across_regions, stats.bytes_across_racks])
            .collect::<Vec<_>>()
    };
    assert_eq!(cross_traffic("0"), cross_traffic(lossy.1));
    assert!(cross_traffic("0").concat().iter().all(|bytes| *bytes > 0));
    let [none, quiescent, real] = [&[][..], &[PINGS], &[PINGS, lossy]].map(|set| run_to_end(set).events);
    assert_eq!(quiescent - none, 60, "the rounds alone");
    assert!(real - quiescent >= 238);
}

#[test]
fn until_settled_ends_run_when_background_work_finishes() {
    let ended_at = |set: Set<'_>| {
        let set = [&[("settle", "10min"), ("measure.until_settled", "true")], set].concat();
        run_to_end(&set).ended_at.since(SimTime::ZERO).as_secs()
    };
    assert_eq!(ended_at(&[]), 25.0);
    assert_eq!(ended_at(&[("measure.until_settled", "false")]), 620.0);
    assert_eq!(ended_at(&[("script", r#"[{ "at": "1s", "crash": { "nodes": "n2" } }]"#)]), 620.0);
    // The load ends at 20 s, and the run checks for pending work 5, 10, 15, 20, 25, 31.25, 39.06 and 48.83 s later. The
    // tombstone expires at 61 s, so the run ends with the check at 68.83 s.
    let delete = ("script", r#"[{ "at": "1s", "client": "a", "delete": { "key": "k1" } }]"#);
    let end_secs = ended_at(&[delete, ("cluster.deletes", r#"{ "tombstone": { "keep": "60s" } }"#)]);
    assert!((end_secs - 68.83).abs() < 0.01, "{end_secs}");
    // The run waits for divergent replicas only if a mechanism repairs them.
    let wipe = ("script", r#"[{ "at": "19s", "wipe": { "nodes": "n2" } }]"#);
    assert_eq!(ended_at(&[wipe]), 25.0);
    let slow_repair = [wipe, ("cluster.anti_entropy", r#"{ "every": "200s" }"#), ("settle", "10min")];
    assert!((25.1..620.0).contains(&ended_at(&slow_repair)));
    assert_eq!(run_to_end(&[&slow_repair[..], &[("measure.until_settled", "true")]].concat()).stored_keys, [1000; 3]);
}

/// A single-threaded host that counts calls to `catch` and requests a stop after four shrink progress reports.
#[derive(Default)]
struct CountingHost {
    catch_calls: AtomicU32,
    shrink_reports: AtomicU32,
}

impl Host for CountingHost {
    fn threads(&self) -> usize {
        1
    }
    fn catch(&self, work: &mut dyn FnMut()) -> Result<(), String> {
        self.catch_calls.fetch_add(1, Relaxed);
        work();
        Ok(())
    }
    fn progress(&self, progress: Progress<'_>) {
        self.shrink_reports.fetch_add(u32::from(matches!(progress, Progress::Shrinking { .. })), Relaxed);
    }
    fn is_stopped(&self) -> bool {
        self.shrink_reports.load(Relaxed) >= 4
    }
}

/// Returns a scenario that loses writes with every seed.
fn write_loss_scenario(host: &Arc<CountingHost>) -> Scenario {
    let set = [
        ("clients.app.arrival.open.rate", "5/s"),
        ("script", r#"[{ "at": "19s", "wipe": { "nodes": "all" } }]"#),
        ("expect", r#"[{ "property": "no_lost_acknowledged_writes" }]"#),
    ];
    scenario(&set).host(host.clone())
}

#[test]
fn fail_fast_check_stops_after_first_failure() {
    let (host, mut options) = (Arc::default(), CheckOptions::default());
    options.fail_fast = Some(1);
    let check = write_loss_scenario(&host).check_with(&options).unwrap();
    assert_eq!(check.seed_count(), 1);
    let json: serde_json::Value = serde_json::from_str(&check.json()).unwrap();
    let experiments = json["experiment_runs"].as_u64().expect("it has looked for causes") as u32;
    assert_eq!(
        host.catch_calls.load(Relaxed),
        2 * (1 + experiments) + 3,
        "the seed and each experiment with their runs, and three runs that explain"
    );
}

#[test]
fn interrupted_shrink_writes_smallest_scenario_so_far() {
    let (dir, host) = (folder(&[]), Arc::default());
    let stopped = write_loss_scenario(&host).shrink_into(&ShrinkOptions::default(), Some(&dir.join("a.json")), false);
    assert!(matches!(stopped, Err(Error::Interrupted(_))));
    assert!(host.shrink_reports.load(Relaxed) < 10, "the next batch with a new candidate ends the search");
    assert_eq!(dir.json("a.json")["expect"][0]["must"], "break");
    dir.run_ok("run a.json -o out");
}

/// A host that requests a stop once a search has reported `limit` runs or seeds, and stores the interim report.
#[derive(Default)]
struct InterruptingHost {
    limit: u32,
    done: AtomicU32,
    polls_after_stop: AtomicU32,
    #[expect(clippy::disallowed_types, reason = "a host is shared")]
    interim_report: std::sync::OnceLock<String>,
}

impl Host for InterruptingHost {
    fn threads(&self) -> usize {
        1
    }
    fn progress(&self, progress: Progress<'_>) {
        match progress {
            Progress::Shrinking { runs: done, .. } | Progress::Seeds { done, .. } => {
                self.done.store(done as u32, Relaxed)
            }
            Progress::Message(line) if line.contains("so far") => _ = self.interim_report.set(line.into()),
            _ => {}
        }
    }
    fn is_stopped(&self) -> bool {
        let is_stopped = self.done.load(Relaxed) >= self.limit;
        self.polls_after_stop.fetch_add(is_stopped.into(), Relaxed);
        is_stopped
    }
}

/// A run processes its events in slices, and polls the host after each. These 100,000 operations need more than 500
/// slices, so fewer than 250 polls after the stop show that the run was aborted.
#[test]
#[ignore = "slow"]
fn interrupted_shrink_aborts_long_run_and_writes_failing_scenario() {
    let (dir, host) = (folder(&[]), Arc::new(InterruptingHost { limit: 1, ..InterruptingHost::default() }));
    let long =
        write_loss_scenario(&Arc::default()).set("clients.app.arrival.open.rate", "5000/s").unwrap().host(host.clone());
    let stopped = long.shrink_into(&ShrinkOptions::default(), Some(&dir.join("a.json")), false);
    assert!(matches!(stopped, Err(Error::Interrupted(_))));
    assert!(host.polls_after_stop.load(Relaxed) < 250, "{:?}", host.polls_after_stop);
    let verdict = host.interim_report.get().unwrap().lines().next().expect("it reports a verdict");
    assert_terms(verdict, &["no_lost_acknowledged_writes", "still", "violated"]);
    assert_eq!(dir.json("a.json")["expect"][0]["must"], "break");
    dir.run_ok("run a.json -o out");
}

#[test]
fn exhausted_shrink_budget_keeps_scenario_with_unbounded_metric() {
    let endless = r#"{ "version": 2, "duration": "2s", "cluster": { "nodes": 3 },
      "clients": [ { "rate": "1000/s", "timeout": "1min" } ], "script": [ { "at": "1900ms", "pause": "all" } ],
      "expect": [ "get.latency.max < 50ms" ] }"#;
    let dir = folder(&[("a.json", endless)]);
    let stderr = String::from_utf8(dir.command("shrink a.json --budget 1 -o b.json").output().unwrap().stderr).unwrap();
    assert_terms(&stderr, &["budget", "exhausted", "too many"]);
    assert_eq!(dir.command("run b.json -o out").output().unwrap().status.code(), Some(1));
}

#[test]
fn interrupted_check_reports_failing_and_remaining_seeds() {
    let host = Arc::new(InterruptingHost { limit: 5, ..InterruptingHost::default() });
    let stopped = write_loss_scenario(&Arc::default()).host(host.clone()).check();
    assert!(matches!(stopped, Err(Error::Interrupted(_))));
    let lines: Vec<_> = host.interim_report.get().unwrap().lines().collect();
    assert!(lines[0].starts_with("seed 1: no_lost_acknowledged_writes") && lines[0].contains("--seed 1 "), "{lines:?}");
    assert_eq!(lines.len(), 4, "{lines:?}");
    assert_terms(lines[3], &["5 seeds", "5 failing", "--seeds 6..1000"]);

    let host = Arc::new(InterruptingHost { limit: 5, ..InterruptingHost::default() });
    assert!(write_loss_scenario(&Arc::default()).seeds(6..=1000).host(host.clone()).check().is_err());
    assert!(host.interim_report.get().unwrap().starts_with("seed 6: "));
}

#[test]
#[ignore = "slow"]
fn report_downsamples_points_to_zoom_resolution() {
    let folder = folder(&[("a.json", IDLE_SCENARIO)]);
    folder.run_ok("run a.json -o out --set measure.bucket=1ms --set duration=30s --set settle=0s --set clients.app.arrival.open.rate=50/s");
    folder.run_ok("report out -o a.html");
    let page = folder.read("a.html");
    let lines = page.split("data-points='").skip(1).map(|rest| rest.split('\'').next().unwrap().split("],[").count());
    // Of 30,000 points, at most four are kept per quarter pixel, at a width of 800 pixels.
    assert!((1_000..=12_800).contains(&lines.max().unwrap()));
}
