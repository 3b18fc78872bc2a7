//! Tests for `fit`, which compares measured with simulated latencies and fits delays to the measurements.

mod advice;
mod assumptions;
mod asymmetric_clusters;
mod consistency_levels;
mod garage;
mod input_formats;
mod load_generator_extras;
mod load_generators;
mod report_readers;
mod synthetic_clusters;
mod usable_percentiles;

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use dynamo_sim::{Calibration, Error, FitOptions, FitWarningKind, Host, InputFile, Measurements, Progress, Scenario};

use crate::common::{assert_golden, assert_has_all, folder, root};

fn format_percentages(errors: &[f64]) -> String {
    errors.iter().map(|error| format!("{:+}%", (100.0 * error).round() + 0.0)).collect::<Vec<_>>().join(", ")
}

#[test]
#[ignore = "takes minutes"]
fn reference_forecasts_have_the_stated_errors() {
    let (garage, hidden) = (garage::table(), synthetic_clusters::table());
    let page = include_str!("../../data/fit/page.md").replace("{hidden}\n", &hidden).replace("{garage}\n", &garage);
    assert_golden("results/reference/fit.md", &page, "scripts/reference.sh fit");
}

/// A read uses its coordinator and one other replica, so it takes one round trip and one storage access.
const SMALL: &str = r#"{ "version": 1, "duration": "2s",
  "cluster": { "nodes": 3, "replication": { "r": "quorum", "w": "quorum" }, "reads": { "ask": "needed", "order": "nearest" },
    "versioning": "last_write_wins", "anti_entropy": "off", "read_repair": "off",
    "storage": { "read": "300us", "write": "100us", "workers": "unlimited" } },
  "network": { "client": "0s" }, "origins": { "network.client": "measured", "network.within_region": "given" },
  "clients": [ { "name": "app", "arrival": { "open": { "rate": "5000/s" } }, "keys": { "uniform": { "count": 200 } },
    "mix": { "get": 0.5, "put": 0.5 } } ] }"#;

fn small() -> Scenario {
    Scenario::from_text(SMALL).unwrap()
}

fn only_gets() -> Scenario {
    small().set("clients.app.mix", r#"{ "get": 1 }"#).unwrap()
}

/// Parses `(label, text)` pairs into measurements.
fn parse_measurements(texts: &[(&str, &str)]) -> Measurements {
    let add = |all: Measurements, (label, text): &(&str, &str)| all.with(label, &InputFile::from_text("m.txt", text));
    texts.iter().try_fold(Measurements::default(), add).unwrap()
}

fn options(free: &[&str], budget: u32) -> FitOptions {
    let mut options = FitOptions::default();
    (options.free, options.budget) = (free.iter().map(|name| name.to_string()).collect(), budget);
    options
}

fn compare_measured(scenario: &Scenario, text: &str) -> Calibration {
    scenario.fit(&parse_measurements(&[("", text)]), &[]).unwrap()
}

fn warning_kinds(fit: &Calibration) -> Vec<FitWarningKind> {
    fit.warnings().iter().map(|warning| warning.kind).collect()
}

/// Exact latencies for a cluster where a message takes 1 ms, and a disk read takes an exponential time with a mean of 1
/// ms. At `one`, the quantile q is -ln(1 - q). A quorum waits for a local read and for a remote one, which adds a round
/// trip of 2 ms, so its quantile t solves (1 - e^-t)(1 - e^(2 - t)) = q.
const AT_ONE: &str = "quantile,get_ms\n0.25,0.288\n0.5,0.693\n0.9,2.303\n";
const AT_QUORUM: &str = "quantile,get_ms\n0.25,2.324\n0.5,2.763\n0.9,4.419\n";
const NETWORK_AND_READ: [&str; 2] = ["network", "cluster.storage.read"];

#[test]
#[ignore = "slow"]
fn single_level_fit_brackets_truth_and_suggests_second_level() {
    let scenario =
        only_gets().set("network.within_region", "850us").unwrap().set("cluster.storage.read", "850us").unwrap();
    let fit = scenario.fit(&parse_measurements(&[("", AT_QUORUM)]), &NETWORK_AND_READ).unwrap();
    assert_eq!(
        warning_kinds(&fit)[..2],
        [FitWarningKind::NetworkOrStorage, FitWarningKind::Forecast],
        "{:?}",
        fit.warnings()
    );
    assert_has_all(fit.advice().unwrap(), &["ONE", "--measured level:one=FILE"]);
    let at_one = fit.forecasts()[0];
    let (low, high) = at_one.range_ms;
    assert!(at_one.level == "one" && (low..high).contains(&0.693) && high > 1.5 * low, "{at_one:?}");
    assert!(fit.forecasts().iter().all(|forecast| forecast.level != "quorum"));

    // `range_json` gives a sweep over alternative fits. All of them match the measurement at `quorum` equally well, and
    // together they span the range forecast for `one`.
    let medians = |level: &str| {
        let scenario = Scenario::from_text(&fit.range_json(None).unwrap()).unwrap().set("duration", "300ms").unwrap();
        let sweep = scenario.set("cluster.replication.r", level).unwrap().sweep().unwrap();
        sweep.settings().iter().map(|setting| setting.metric("get.latency.p50").unwrap()).collect::<Vec<_>>()
    };
    let (quorum, one) = (medians("quorum"), medians("one"));
    assert!(quorum.len() == 9 && quorum.iter().all(|ms| (ms / 2.763 - 1.0).abs() < 0.1), "{quorum:?}");
    assert!(one.iter().any(|ms| *ms < 1.2 * low) && one.iter().any(|ms| *ms > high / 1.2), "{one:?}");
    assert_eq!(
        [fit.range(), fit.scenario().clone()].map(|variant| variant.validate().unwrap().setting_count()),
        [9, 1]
    );

    let paused = r#"[{"at": "100ms", "for": "5ms", "pause": {"nodes": "n1"}}]"#;
    let sweep = fit.range().set("duration", "300ms").unwrap().set("script", paused).unwrap().sweep().unwrap();
    assert!(sweep.text(200).unwrap().contains("get P50"));

    // `choose` does not treat the alternative fits as options.
    let plan = fit.range().require("get.latency.p50<3ms").unwrap().plan_choice().unwrap();
    assert!(plan.setting_count() > 1 && plan.notices().iter().any(|notice| notice.contains("only the best fit")));
}

#[test]
fn two_consistency_levels_separate_network_from_storage_delay() {
    let both = parse_measurements(&[("", AT_QUORUM), ("level:ONE", AT_ONE)]);
    let fit = only_gets().fit_with(&both, &options(&NETWORK_AND_READ, 40)).unwrap();
    let [network, read] = [0, 1].map(|index| fit.delays()[index].p50_ms);
    assert!((network - 1.0).abs() < 0.1 && (read / 0.693 - 1.0).abs() < 0.1, "{network} {read}");
    assert_eq!(fit.series()[1].name, "get at one");
    assert!(fit.warnings()[0].text.contains("budget of 40") && fit.delays()[0].p50_range_ms.is_none());
}

#[test]
#[ignore = "slow"]
fn fit_preserves_pauses_that_dominate_hedged_p99() {
    let load = |name: &str| Scenario::load(root().join(format!("tests/data/fit/pauses-{name}.json"))).unwrap();
    let text = |name: &str| crate::common::read(root().join(format!("tests/data/fit/pauses-{name}")));
    let script = serde_json::from_str::<serde_json::Value>(&text("truth.json")).unwrap()["script"].take();
    let both = parse_measurements(&[("", &text("quorum.csv")), ("level:one", &text("one.csv"))]);
    // The tables come from a driver that picks any replica. Cassandra's own driver would avoid the paused one.
    let start = load("start").set("clients.app.routing.ring_aware.order", "random").unwrap();
    let fit = start.set("script", script).unwrap().fit_with(&both, &options(&NETWORK_AND_READ, 10)).unwrap();
    assert!(!warning_kinds(&fit).contains(&FitWarningKind::Pauses));
    // The pauses explain the tail latencies, so the fitted storage delay needs no long tail.
    assert!(fit.series().iter().all(|series| series.quantiles[4].error().abs() < 0.1) && fit.delays()[1].p99_ms < 10.0);
    // A paused coordinator cannot hedge. 3 % of the requests reach a coordinator during its 150 ms pause, and a third
    // of those wait over 100 ms. So P99 is about 100 ms even with hedging.
    let hedged = fit.scenario().clone().set("cluster.reads.hedge", "3ms").unwrap().run().unwrap();
    assert!((hedged.metric("get.latency.p99").unwrap() / 101.0 - 1.0).abs() < 0.2);
}

#[test]
#[ignore = "slow"]
fn long_tail_without_known_pauses_warns() {
    let tail = parse_measurements(&[("", "quantile,get_ms\n0.5,0.3\n0.9,0.5\n0.99,10\n")]);
    let scenario = only_gets().set("cluster.replication.r", "one").unwrap();
    let fit = scenario.fit_with(&tail, &options(&["cluster.storage.read"], 30)).unwrap();
    assert!(warning_kinds(&fit).contains(&FitWarningKind::Pauses), "{:?}", fit.series());
}

#[test]
fn simulates_whole_periods_of_repeating_pause() {
    // All nodes pause for 1.2 s every 5 s. Requests in the first 0.5 s of a pause, 1 in 10, wait over 0.7 s. Enough
    // samples take 16 s, but stopping there, in mid-period, would give too large a fraction of slow requests.
    let script = r#"[{"at": "0s", "for": "1200ms", "repeat": {"every": "5s", "times": 4}, "pause": {"nodes": "all"}}]"#;
    let set = [("script", script), ("duration", "18s"), ("cluster.replication.r", "one")];
    let scenario = only_gets().overrides(set.map(|(path, value)| (path.into(), value.into())));
    let fit = scenario.fit(&parse_measurements(&[("rate:2000", "quantile,get_ms\n0.9,700\n")]), &[]).unwrap();
    assert!(fit.series()[0].quantiles[0].error().abs() < 0.02, "{:?}", fit.series()[0].quantiles);
}

#[test]
fn measurement_is_simulated_at_labelled_rate() {
    // Each of three nodes is an M/M/1 queue that serves 1000/s, so the median is ln 2 / (1000/s - rate / 3).
    let storage = r#"{ "workers": 1, "read": { "exponential": { "mean": "1ms" } } }"#;
    let scenario = only_gets().set("cluster.storage", storage).unwrap().set("duration", "1min").unwrap();
    let median_table = |ms: &str| format!("quantile,get_ms\n0.5,{ms}\n");
    let both = parse_measurements(&[
        ("level:one,rate:300", &median_table("0.770")),
        ("level:one,rate:1500/s", &median_table("1.386")),
    ]);
    let fit = scenario.fit(&both, &[]).unwrap();
    assert_eq!((warning_kinds(&fit), &fit.series()[1].name[..]), (vec![], "get at one and 1500/s"), "{}", fit.csv());
}

#[test]
#[ignore = "slow"]
fn insensitive_delay_is_unchanged_and_reported() {
    let fit = only_gets()
        .fit(&parse_measurements(&[("level:one", "quantile,get_ms\n0.5,0.3\n")]), &["cluster.storage.write"])
        .unwrap();
    assert!(fit.warnings()[0].text.contains("insensitive to cluster.storage.write"), "{:?}", fit.warnings());
    assert!(fit.delays()[0].p99_ms == 0.1 && fit.delays()[0].uncertainty > 2.0, "{:?}", fit.delays());
}

#[test]
fn latencies_are_compared_where_they_were_measured() {
    let scenario = small().set("network", r#"{"within_region": "1ms", "client": "5ms"}"#).unwrap();
    let simulated = |text: &str| {
        let fit = compare_measured(&scenario, text);
        assert!(fit.delays().is_empty());
        (fit.series().iter().map(|series| series.quantiles[0].simulated_ms).collect::<Vec<_>>(), warning_kinds(&fit))
    };
    assert_eq!(
        simulated("proxy histograms\nPercentile Read Latency Write Latency\n50% 2300 2000\n"),
        (vec![2.3, 2.1], vec![])
    );
    assert_eq!(simulated("quantile,get_ms,put_ms\n0.5,2.3,2\n"), (vec![12.3, 12.1], vec![FitWarningKind::Mismatch]));
}

#[test]
fn comparison_covers_whole_scenario_duration() {
    // The first group stops when the second starts, and issues only a tenth of all gets. So if the whole run is
    // compared, the median is that of the second group, 2.3 ms.
    let group = |name: &str, level: &str, times: &str| {
        format!(
            r#"{{ "name": "{name}", "r": "{level}", {times}, "arrival": {{ "open": {{ "rate": "1000/s" }} }}, "mix": {{ "get": 1 }} }}"#
        )
    };
    let groups = [group("early", "one", r#""stop": "2s""#), group("late", "all", r#""start": "2s""#)];
    let scenario = small().set("duration", "20s").unwrap().set("network.within_region", "1ms").unwrap();
    let scenario = scenario.set("clients", format!("[{}]", groups.join(","))).unwrap();
    let fit = compare_measured(&scenario, "proxy histograms\nPercentile Read Latency\n50% 2300\n");
    assert_eq!(fit.series()[0].quantiles[0].simulated_ms, 2.3);
}

#[test]
fn faults_are_excluded_from_comparison_but_kept_in_scenario() {
    let scenario = small().set("script", r#"[{"at": "0s", "crash": {"nodes": "all"}}]"#).unwrap();
    let fit = compare_measured(&scenario, "quantile,get_ms\n0.5,1.4\n");
    assert!(
        !warning_kinds(&fit).contains(&FitWarningKind::Failures)
            && fit.notes()[0].contains("ignored the scenario's script")
    );
    assert!(fit.scenario_json(None).unwrap().contains("crash"));
    let failing = small().set("cluster.coordination.timeout", "500us").unwrap();
    assert!(warning_kinds(&compare_measured(&failing, "quantile,get_ms\n0.5,1\n")).contains(&FitWarningKind::Failures));
}

#[test]
#[ignore = "slow"]
fn interrupted_fit_writes_best_result_so_far() {
    struct StopAfterSteps(AtomicU32);
    impl Host for StopAfterSteps {
        fn progress(&self, progress: Progress<'_>) {
            self.0.fetch_add(u32::from(matches!(progress, Progress::Fitting { .. })), Ordering::Relaxed);
        }
        fn is_stopped(&self) -> bool {
            self.0.load(Ordering::Relaxed) >= 6
        }
    }
    let (scenario, slow) = (
        || only_gets().host(Arc::new(StopAfterSteps(0.into()))),
        parse_measurements(&[("", "quantile,get_ms\n0.5,4.3\n")]),
    );
    assert!(matches!(scenario().fit(&slow, &["network"]), Err(Error::Interrupted(_))));
    let folder = folder(&[]);
    let fit = scenario().fit_into(&slow, &options(&["network"], 200), (Some(&folder.join("a.json")), None), false);
    assert!(matches!(&fit, Err(Error::Interrupted(reason)) if reason.contains("best fit so far")), "{fit:?}");
    let median = Scenario::load(folder.join("a.json")).unwrap().run().unwrap().metric("get.latency.p50").unwrap();
    assert!((median / 4.3 - 1.0).abs() < 0.15, "{median}");
}

#[test]
#[ignore = "slow"]
fn output_files_are_independent_of_job_count() {
    let folder = folder(&[("small.json", SMALL), ("reads.csv", "50%,4ms\n99%,9ms\n")]);
    let command = "fit small.json --measured get=reads.csv --free network --budget 9 --set cluster.nodes=4";
    let printed = folder.run_ok(&format!("{command} -j 1"));
    assert_eq!(folder.run_ok(&format!("{command} -j 3 -o other.json")), printed);
    for (serial, parallel) in [("small-fitted.json", "other.json"), ("small-fitted.svg", "other.svg")] {
        assert_eq!(folder.read(serial), folder.read(parallel));
    }
    assert_eq!(folder.json("other.json")["cluster"]["nodes"], 4);
    folder.assert_refused(command, 4, "small-fitted.json");

    let table = folder.run_ok("fit other.json --measured get=reads.csv --samples 4000 --format csv --figure both.png");
    assert!(
        table.starts_with("series,op,client,quantile,measured_ms,simulated_ms,error\nget,get,,0.5,4.0,"),
        "{table}"
    );
    assert!(
        std::fs::read(folder.join("both.png")).unwrap().starts_with(b"\x89PNG")
            && !folder.join("other-fitted.json").exists()
    );
}

#[test]
fn invalid_input_is_rejected_before_writing_files() {
    let folder = folder(&[("small.json", SMALL), ("reads.csv", "50%,4ms\n")]);
    for (arguments, expected) in [
        ("get=reads.csv --free netwrk", &["`network`?"][..]),
        ("reads.csv", &["reads.csv:", "get=FILE", "put=FILE"]),
        ("delete=reads.csv", &["reads.csv", "`delete`", "`mix`"]),
        ("get,client:ap=reads.csv", &["`app`?"]),
        ("got=reads.csv", &["\"got\"", "label"]),
        ("get,level:most=reads.csv", &["reads.csv", "level", "\"most\""]),
        ("get,rate:fast=reads.csv", &["\"rate:fast\"", "label"]),
        ("get=reads.csv -o x.json", &["--free"]),
        ("get=reads.csv --figure x.pdf", &[".svg", ".png"]),
        ("get=reads.csv --samples 5", &["4000", "1000000"]),
        ("get=reads.csv --samples 4000 --set clients.app.mix.get=0.000001", &["too few requests"]),
    ] {
        folder.assert_refused_with(&format!("fit small.json --measured {arguments}"), 2, expected);
    }
    assert_eq!(folder.files(".").len(), 2);
}
