//! Tests distributions that are given by percentiles, such as those of a dashboard.

use dynamo_sim_core::kernel::Dist;
use serde_json::{Value as Json, json};

use crate::common::{TestRng, config, measurement_files, run_text};

fn scenario_with_read_time(read: Json) -> String {
    let clients = json!([{ "rate": "100/s", "mix": { "get": 1, "put": 1 } }]);
    json!({ "version": 2, "duration": "1s", "cluster": { "nodes": 3, "storage": { "read": read } }, "clients": clients })
        .to_string()
}

fn dist(percentiles: Json) -> Dist {
    config(&scenario_with_read_time(json!({ "percentiles": percentiles })), &[], 1).node.storage.read
}

fn dashboard() -> Json {
    json!({ "p50": "0.8ms", "p99": "9ms", "p99.9": "35ms" })
}

#[test]
fn samples_match_given_percentiles() {
    let sampler = dist(dashboard()).compile();
    let mut rng = TestRng::new(1);
    let mut half = || rng.between(0, u32::MAX.into());
    let samples: Vec<_> = (0..1_000_000).map(|_| sampler.sample(half() << 32 | half())).collect();
    for (ns, fraction) in [(800_000, 0.5_f64), (9_000_000, 0.01), (35_000_000, 0.001)] {
        let above = samples.iter().filter(|sample| **sample > ns).count() as f64 / 1e6;
        assert!((above - fraction).abs() < 4.0 * (fraction * (1.0 - fraction) / 1e6).sqrt(), "{above} above {ns} ns");
    }
    assert_eq!(samples.iter().max(), Some(&70_000_000));
}

#[test]
fn two_points_give_lognormal_clamped_to_min_and_max() {
    for p99_ms in [1.01, 2.0, 11.0, 5_000.0] {
        let ours = dist(json!({ "p50": "1ms", "p99": format!("{p99_ms}ms"), "min": "0.5ms", "max": "9s" }));
        let lognormal = Dist::lognormal_by_p99(1e6, p99_ms * 1e6);
        for fraction in (1..10_000).map(|step| f64::from(step) / 1e4) {
            let ratio = ours.quantile(fraction) / lognormal.quantile(fraction).clamp(5e5, 9e9);
            assert!((ratio - 1.0).abs() < 0.01, "{ratio} at {fraction} with a P99 of {p99_ms} ms");
        }
    }
    let constant = dist(json!({ "p50": "1ms", "p99": "1ms" }));
    assert_eq!([0.0, 1.0].map(|fraction| constant.quantile(fraction)), [1e6; 2]);
}

#[test]
fn percentile_spellings_are_equivalent_in_files_and_paths() {
    assert_eq!(dist(json!({ "P999": "35ms", "median": "800us", "p99.0": "9ms", "p100": "70ms" })), dist(dashboard()));
    let text = scenario_with_read_time(json!({ "percentiles": dashboard() }));
    for name in ["p99.9", "p999", "P99_9"] {
        let path = format!("cluster.storage.read.percentiles.{name}");
        assert_eq!(config(&text, &[(&path, "50ms")], 1).node.storage.read.quantile(0.999), 50e6);
    }
}

#[test]
fn invalid_percentiles_are_rejected() {
    let folder = measurement_files();
    for (percentiles, message) in [
        (json!({ "p50": "1ms", "max": "2ms" }), "at least two"),
        (json!({ "p95": "1ms", "p99": "2ms" }), "P50 or lower"),
        (json!({ "p50": "3ms", "p99": "2ms" }), "less than `p50`"),
        (json!({ "p50": "1ms", "p99": "2ms", "max": "1ms" }), "less than `p99`"),
        (json!({ "p50": "1ms", "p99": "2ms", "min": "2ms" }), "less than `min`"),
        (json!({ "p50": "0ms", "p99": "2ms" }), "greater than 0"),
        (json!({ "p50": "1ms", "p99.9": "2ms", "p999": "3ms" }), "duplicate percentile"),
        (json!({ "p50": "1ms", "p101": "2ms" }), "unknown percentile"),
        (json!({ "p0.5": "1ms", "p0.99": "2ms" }), "from 0 to 100"),
        (json!({ "mean": "1ms", "p99": "2ms" }), "unknown percentile"),
    ] {
        folder.write("x.json", scenario_with_read_time(json!({ "percentiles": percentiles })));
        folder.assert_refused("validate x.json", 2, message);
    }
}

#[test]
fn default_maximum_is_reported_and_warns_if_it_cuts_p999() {
    let run = |percentiles: Json| run_text(&scenario_with_read_time(json!({ "percentiles": percentiles })), &[]);
    run(dashboard()).assert_prints("`max` defaults to \"70ms\"").assert_does_not_print("set `max`");
    run(json!({ "p50": "1ms", "p90": "5ms" })).assert_prints("set `max`");
}

#[test]
fn linear_segment_to_distant_maximum_warns_without_median() {
    let points = json!([[0, "1ms"], [0.95, "2ms"], [0.99, "8ms"], [1, "1s"]]);
    run_text(&scenario_with_read_time(json!({ "quantiles": { "points": points } })), &[])
        .assert_prints("from P99 to P100");
}

/// `smooth.json` has the piecewise lognormal distribution, computed by another program.
#[test]
#[ignore = "slow"]
fn advice_for_wide_linear_segment_gives_smooth_curve() {
    let folder = measurement_files();
    let output = folder.assert_exit("validate sla.json", 0, &["linear interpolation from P50 to P99"]);
    let mut mine = folder.json("mine.json");
    for (access, rest) in ["read", "write"].into_iter().zip(output.split("Replace `quantiles` with ").skip(1)) {
        let mut values = serde_json::Deserializer::from_str(rest).into_iter::<Json>();
        mine["cluster"]["storage"][access] = values.next().unwrap().unwrap();
    }
    folder.write("mine.json", mine.to_string());
    let [ours, smooth] = ["sla", "smooth"].map(|name| {
        assert!(
            !folder
                .assert_exit(&format!("run {name}.json --set expect=[] -o {name}"), 0, &[])
                .contains("interpolation")
        );
        folder.json(&format!("{name}/summary.json"))["metrics"]["get.latency.p99_ms"].as_f64().unwrap()
    });
    assert!((ours / smooth - 1.0).abs() < 0.03, "{ours} and {smooth}");
}

#[test]
#[ignore = "slow"]
fn predict_fit_and_axes_accept_percentiles() {
    let folder = measurement_files();
    folder.write("x.json", scenario_with_read_time(json!({ "percentiles": dashboard() })));
    folder.run_ok("predict x.json");
    folder.run_ok("fit x.json --measured ycsb-without-a-median.txt --free storage --samples 4000 -o fitted.json");
    assert!(!folder.assert_exit("validate fitted.json", 0, &[]).contains("interpolation"));
    folder.assert_exit("sweep x.json --axis cluster.storage.read.percentiles.p99.9=35ms,90ms --seeds 2", 0, &["p999"]);
}
