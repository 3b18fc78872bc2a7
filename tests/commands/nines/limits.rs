//! Tests that copying data takes time by default, and that `nines` evaluates the limits on its metrics.

use serde_json::Value as Json;

use crate::common::folder;

/// Each of three ranges holds 90 GiB, and a new node receives its two ranges from different sources. At 24 MiB/s that
/// takes 3,840 s, after a wait of 7,200 s. Each disk fails once a year, so it is missing for u = 11,040 s / 1 year, and
/// the annual loss probability is 6u = 2.1e-3. At 48 MiB/s it is 1.7e-3, and without copying it would be 1.4e-3.
const PAIRS: &str = r#"{ "version": 2,
  "cluster": { "nodes": 3, "ring": { "equal_partitions": { "per_node": 1 } }, "data": "270GiB",
    "replication": { "n": 2, "r": 1, "w": 2 } },
  "failures": { "disk": { "mtbf": "8760h", "replaced_after": "2h" } } }"#;

#[track_caller]
fn assert_within_2_percent(value: &Json, exact: f64) {
    assert!(value.as_f64().is_some_and(|value| (value / exact - 1.0).abs() < 0.02), "{value}, not {exact}");
}

#[test]
fn data_without_a_throttle_is_copied_at_the_default_rate() {
    let dir = folder(&[("a.json", PAIRS)]);
    for repair in ["replace", "anti_entropy"] {
        let nines = dir.json_output(&format!("nines a.json --force --set failures.disk.repair={repair}"), 0);
        let setting = &nines["settings"][0];
        assert_within_2_percent(&setting["repair.time_ms"], 11_040e3);
        assert_within_2_percent(&setting["loss.chance"]["value"], 6.0 * 11_040.0 / (8_760.0 * 3_600.0));
        assert_within_2_percent(&setting["repair.bytes_per_second"], 24.0 * 1_048_576.0);
    }
    dir.assert_exit("nines a.json --force --set cluster.transfer.throttle=70MB/s", 0, &["70 MB/s"]);
    dir.run_expecting(r#"run a.json -o run --set expect=["loss.chance<1.5e-3"]"#, 1);
}

#[test]
fn nines_exits_by_the_limits_on_its_metrics() {
    let dir = folder(&[("a.json", PAIRS)]);
    let nines = |limit: &str| format!(r#"nines a.json --force --set expect=["all","loss.chance<{limit}"]"#);
    dir.assert_exit(&nines("3e-3"), 0, &["✓ loss.chance", "1 expectation not evaluated"]);
    dir.assert_exit(&nines("1e-3"), 1, &["✗ loss.chance"]);
    // Copying is now the whole repair, so the estimate of 7.3e-4 may be too low, and lacks the margin of 3.
    dir.run_expecting(&format!("{} --set failures.disk.replaced_after=1s", nines("1e-3")), 3);

    let swept = dir.json_output(&format!("{} --axis cluster.transfer.throttle=24MiB/s,48MiB/s", nines("1.9e-3")), 1);
    assert_eq!(swept["status"], "broken");
    for (index, verdict) in ["broken", "held"].into_iter().enumerate() {
        assert_eq!(swept["settings"][index]["status"], verdict);
        assert_eq!(swept["expect"][index]["verdict"], verdict);
        assert_eq!(swept["expect"][index]["expectation"], 1);
    }
}
