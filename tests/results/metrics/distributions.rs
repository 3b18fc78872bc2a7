//! Tests arbitrary percentiles, distributions and gauges over time against calculated values, and how `plot` draws
//! them.

use dynamo_sim_core::measure::{FilterDimension, Kind, Metric};
use serde_json::json;

use super::{assert_near, assert_output, csv_column, plotted_values};
use crate::common::{copy_fixtures, folder};

#[test]
fn p95_works_as_expectation_series_and_stored_metric() {
    let folder = copy_fixtures(&["numbers"]);
    folder.run_ok("run f5-p95.json -o out");
    assert_near(&plotted_values(&folder, "--x time --y get.latency.p95", &[]), &[9.5; 4], 0.03);
    assert_output(
        &folder,
        "report out --text --show get.latency.p75 --show get.latency.p99.5",
        0,
        &["p75 7.", "p99.5 9.9"],
    );
}

/// Returns the probability that at least `r` of three exponential delays with a mean of 10 ms have ended after `ms`.
fn order_statistic_cdf(r: usize, ms: f64) -> f64 {
    let p = 1.0 - dynamo_sim_core::kernel::exp(-ms / 10.0);
    [3.0 * p * (1.0 - p) * (1.0 - p), 3.0 * p * p * (1.0 - p), p * p * p][r - 1..].iter().sum()
}

#[test]
#[ignore = "slow"]
fn quorum_latency_matches_exponential_order_statistics() {
    let file = json!({ "version": 2, "duration": "5s", "network": { "client": "0s", "within_region": "0s" },
        "cluster": { "nodes": 3, "storage": { "read": { "exponential": { "mean": "10ms" } }, "workers": "unlimited" } },
        "clients": [{ "rate": "2000/s", "mix": { "get": 1 } }], "sweep": { "seeds": 3, "axes": { "r": [1, 2, 3] } } });
    let folder = folder(&[("s.json", &file.to_string())]);
    folder.run_ok("sweep s.json -o out");
    for (r, label) in [(1, "1"), (2, "2"), (3, "3")] {
        let cells = [("r", label)];
        assert_near(
            &[order_statistic_cdf(r, plotted_values(&folder, "--y get.latency.p95", &cells)[0])],
            &[0.95],
            0.005,
        );
        let (fractions, times) =
            (plotted_values(&folder, "--y get.latency", &cells), csv_column(&folder, "drawn.csv", &cells, "x"));
        let distance =
            times.iter().zip(&fractions).map(|(ms, fraction)| (order_statistic_cdf(r, *ms) - fraction).abs());
        assert!(fractions.len() > 100 && distance.fold(0.0, f64::max) < 0.012, "R={r}");
        let near_p999 = fractions.iter().position(|fraction| *fraction > 0.999).unwrap();
        assert_near(&[1.0 - order_statistic_cdf(r, times[near_p999])], &[0.001], 0.5);
        let (fractions, times) =
            (plotted_values(&folder, "--y get.latency --tail", &cells), csv_column(&folder, "drawn.csv", &cells, "x"));
        let index = fractions.iter().position(|fraction| *fraction < 0.01).unwrap();
        assert_near(&[1.0 - order_statistic_cdf(r, times[index])], &[fractions[index]], 0.2);
    }
}

#[test]
fn cdf_ends_where_failures_begin() {
    let folder = folder(&[("cut.json", super::CUT)]);
    folder.run_ok("sweep cut.json -o out");
    // One of two groups is cut off.
    let shares = plotted_values(&folder, "--y get.latency --window cut", &[("r", "2")]);
    assert_near(&shares[shares.len() - 1..], &[0.5], 0.02);
}

#[test]
#[ignore = "slow"]
fn divergent_keys_match_keys_written_during_outage() {
    let folder = copy_fixtures(&["numbers"]);
    for seconds in [5, 20, 50] {
        let set = format!(
            r#"--set script.outage.for={seconds}s --set duration=62s --set series=["divergent_keys.max","divergent_keys.mean"]"#
        );
        folder.run_ok(&format!("sweep r6.json --where ae=off --force -o out {set}"));
        let [max, mean] =
            ["max", "mean"].map(|stat| plotted_values(&folder, &format!("--x time --y divergent_keys.{stat}"), &[]));
        // The crashed node owns 600 of the 1,000 keys, and each key is written every 50 s on average. So a key is
        // written during the outage with probability 1 − e^(−seconds/50).
        let expected = 600.0 * (1.0 - dynamo_sim_core::kernel::exp(-(seconds as f64) / 50.0));
        assert_near(&[max[10 + seconds]], &[expected], 0.1);
        assert!(mean[..10 + seconds].iter().all(|keys| *keys < 0.1) && mean[10 + seconds] > 0.7 * expected, "{mean:?}");
    }
}

#[test]
fn max_queue_length_excludes_warmup_but_series_includes_it() {
    let folder = copy_fixtures(&["numbers"]);
    folder.run_ok(r#"run f6-a-queue-in-the-warm-up.json -o out --set series=["queue.length_max"]"#);
    // 2,000 writes of 100 µs each arrive within 100 ms. The disk completes 1,000 in that time, so 1,000 are queued.
    assert_near(
        &plotted_values(&folder, "--x time --y queue.length_max", &[]),
        &[1_000.0, 1.0, 1.0, 1.0, 1.0, 1.0],
        0.03,
    );
}

#[test]
fn gauges_and_writes_fall_in_correct_bucket() {
    let folder = folder(&[]);
    let series =
        ["hints.held_max", "copies.at_ack.mean", "vulnerability.max", "divergent_keys.end", "stored.share at A"];
    assert_output(
        &folder,
        &format!("run one-write -o out --set duration=4s --set measure.bucket=50ms --set 'series={}'", json!(series)),
        0,
        &[],
    );
    let series_values = |metric| csv_column(&folder, "out/series.csv", &[("metric", metric)], "value");
    // The put is acknowledged at 14 ms, D has its hint from 112 ms, A returns at 300 ms and has the write at 366.5 ms.
    assert_eq!(series_values("hints.held_max")[..9], [0.0, 0.0, 1.0, 1.0, 1.0, 1.0, 1.0, 1.0, 0.0]);
    assert_eq!(series_values("divergent_keys.end")[..8], [0.0, 0.0, 0.0, 0.0, 0.0, 0.0, 1.0, 0.0]);
    assert_eq!(series_values("copies.at_ack.mean"), [2.0]);
    assert_near(
        &csv_column(&folder, "out/series.csv", &[("metric", "vulnerability.max"), ("at_ms", "0.0")], "value"),
        &[352.5],
        0.001,
    );
    assert_near(&series_values("stored.share")[..1], &[1.0 / 3.0], 1e-5);
}

#[test]
fn push_gossip_at_most_doubles_and_minimum_agreement_matches_series() {
    let folder = folder(&[]);
    folder.run_ok(r#"run gossip-rounds --where mode=push --where nodes=64 --seed 1 --set expect=null -o out --set series=["gossip.informed","gossip.agreement.min"]"#);
    let [informed, agreement] =
        ["gossip.informed", "gossip.agreement.min"].map(|y| plotted_values(&folder, &format!("--x time --y {y}"), &[]));
    // One of the 64 nodes leaves. It has no data to hand over, so the cluster has 63 members at once. While only one of
    // them knows of the change, 61/63 of the pairs of members have equal views.
    assert_near(&informed[4..7], &[1.0, 1.0 / 63.0, 2.0 / 63.0], 1e-4);
    assert_near(&agreement[4..6], &[1.0, 61.0 / 63.0], 1e-6);
    let whole_run = folder.json("out/summary.json")["metrics"]["gossip.agreement.min"].as_f64().unwrap();
    assert_near(&[agreement.into_iter().fold(1.0, f64::min)], &[whole_run], 1e-5);
}

#[test]
fn short_series_is_drawn_as_steps_and_gauge_is_drawn_at_sample_time() {
    let folder = copy_fixtures(&["numbers"]);
    folder.run_ok(r#"run r6.json --where ae=off --seed 1 -o out --set measure.bucket=5s --set series=["get.count"]"#);
    assert_output(&folder, "plot out --x time --y get.count --no-title -o steps.csv", 0, &["by arrival time"]);
    assert_eq!(["x_low", "x_high"].map(|end| csv_column(&folder, "steps.csv", &[], end)[4]), [20.0, 25.0]);
    let states = plotted_values(&folder, "--figure timeline", &[("y_label", "Divergent keys")]);
    assert!(states[5] < 2.0 && states[6] > 100.0, "the node returns at 30 s: {states:?}");
}

#[test]
#[ignore = "slow"]
fn latency_variants_have_distinct_labels_and_harms_have_windows() {
    let folder = copy_fixtures(&["numbers"]);
    folder.run_ok("run t04-lone-points-and-repeated-faults.json -o out");
    for name in ["get P50", "successful get P50"] {
        assert!(
            !plotted_values(&folder, "--x time --y get.latency.p50 --y get.latency_ok.p50", &[("series", name)])
                .is_empty()
        );
    }
    folder.run_ok("run t06-windows-and-regions.json --seeds 1 --force -o out");
    // One of two regions has lost its local quorum.
    assert_near(
        &plotted_values(&folder, "--y harms.failed_operations.fraction --window down", &[("r", "local_quorum")]),
        &[0.5],
        0.06,
    );
}

#[test]
#[ignore = "slow"]
fn plot_draws_figures_of_show_and_examples_show_their_claims() {
    let folder = copy_fixtures(&["numbers"]);
    folder.run_ok("run join-waits-for-the-disk -o out");
    let output = assert_output(&folder, "plot out --format svg --text", 0, &["run-1-moving.svg"]);
    assert!(!output.contains("no data for") && folder.read("figures/run-1-timeline.svg").contains("grow"), "{output}");
    assert_output(&folder, "run one-write", 0, &["hints.created at D 1"]);
    assert_output(
        &folder,
        "run presets --seeds 1 --set expect=null --set claims=null --set clients.users.arrival.open.rate=20/s",
        0,
        &["durable 5/3/3"],
    );
    assert!(!assert_output(&folder, "run tokens-and-repair", 0, &["Durability over one year"]).contains("balance"));
    assert!(folder.run_ok("run dropped-hints.json").starts_with("dropped-hints: "));
}

/// Returns a scenario in which nearly every metric has data.
fn busy_scenario(figures: &[serde_json::Value]) -> String {
    let group = |name: &str, mix| json!({ "name": name, "count": 4, "rate": "300/s", "keys": 4, "mix": mix, "retries": 1, "location": format!("region:{name}") });
    json!({ "version": 2, "duration": "4s", "settle": "1s", "show": { "figures": figures },
        "cluster": { "nodes": 5, "spares": 1, "regions": ["a", "b"], "cpu": "10us", "replication": { "r": 1, "w": 1 },
            "anti_entropy": { "every": "1s" }, "storage": { "read": "200us", "write": "200us" } },
        "network": { "between_regions": "5ms" },
        "clients": [group("a", json!({ "get": 2, "update": 1 })), group("b", json!({ "get": 2, "update": 1 }))],
        "script": [{ "name": "down", "at": "1s", "for": "1s", "crash": "n2" }, { "at": "2500ms", "join": "n6" }] })
    .to_string()
}

/// Returns one metric per `Metric` variant, except that all balance metrics are kept.
fn representative_metrics() -> Vec<Metric> {
    let mut metrics = Metric::all();
    metrics.dedup_by(|a, b| std::mem::discriminant(a) == std::mem::discriminant(b) && !a.is_of_balance());
    metrics
}

/// Returns the figure that shows `metric` in `view`, and whether the kind of metric supports that view.
fn figure_for_view(metric: &Metric, view: &str) -> (serde_json::Value, bool) {
    let name = if metric.needs_node() && view != "node" { format!("{metric} at n1") } else { metric.to_string() };
    let is_level = matches!(metric.kind(), Kind::Level(_));
    // `atomicity.widening` is computed from a key's whole history, so it cannot be split by time.
    let is_timed = is_level || metric.kind() == Kind::Distribution && !name.starts_with("atomicity");
    match view {
        "window" | "time" => (json!({ "y": name, "x": view }), is_timed || metric.has_windows()),
        "region" => {
            (json!({ "y": name, "x": view }), metric.narrowing() == FilterDimension::Client && metric.has_groups())
        }
        "node" => {
            (json!({ "y": name, "x": view }), metric.has_nodes() && metric.is_of_balance() == metric.needs_node())
        }
        _ => (
            json!({ "y": metric.distribution().map_or(name, |distribution| distribution.path()), "tail": metric.distribution().is_none() }),
            metric.kind() == Kind::Distribution,
        ),
    }
}

#[test]
#[ignore = "slow"]
fn each_metric_is_plotted_or_rejected_in_each_view() {
    let (folder, mut figures, mut metrics) = (folder(&[]), Vec::new(), Vec::new());
    for metric in representative_metrics() {
        for kind in ["window", "time", "region", "node", "cdf"] {
            let (figure, is_allowed) = figure_for_view(&metric, kind);
            if is_allowed {
                figures.push(figure);
                metrics.push(metric.clone());
                continue;
            }
            let refusal = dynamo_sim::Scenario::from_text(&busy_scenario(&[figure]))
                .and_then(|scenario| scenario.validate())
                .err()
                .map(|error| error.to_string());
            let reasons = [
                metric.why_not_per(if kind == "time" { "window" } else { kind }),
                "only to distributions",
                "cluster-wide balance metric",
            ];
            assert!(
                refusal.as_ref().is_some_and(|text| reasons.iter().any(|reason| text.contains(reason))),
                "{metric} by {kind}: {refusal:?}"
            );
        }
    }
    folder.write("busy.json", busy_scenario(&figures));
    folder.run_ok("run busy.json -o out");
    folder.run_ok("plot out --format csv -o drawn");
    let (summary, files) = (folder.json("out/summary.json"), folder.files("drawn"));
    let measured: Vec<_> =
        (0..figures.len()).filter(|index| summary["metrics"][metrics[*index].column()].is_number()).collect();
    let missing: Vec<_> = measured
        .iter()
        .filter(|index| !files.keys().any(|name| name.ends_with(&format!("figure-{}.csv", **index + 1))))
        .collect();
    assert!(
        measured.len() > 200 && missing.is_empty(),
        "{:?}",
        missing.iter().map(|index| figures[**index].to_string()).collect::<Vec<_>>()
    );
}

#[test]
fn region_session_violations_equal_those_of_its_only_group() {
    let metric = "session.read_your_writes.violations";
    let folder = folder(&[(
        "busy.json",
        &busy_scenario(&[json!({ "y": metric, "x": "region" })]).replace(r#""r":1"#, r#""r":1,"n":5"#),
    )]);
    folder.run_ok("run busy.json -o out");
    let [regions, groups] =
        ["region", "client"].map(|x| plotted_values(&folder, &format!("--y {metric} --x {x}"), &[]));
    assert!(regions == groups && regions.iter().sum::<f64>() > 0.0, "{regions:?} {groups:?}");
}
