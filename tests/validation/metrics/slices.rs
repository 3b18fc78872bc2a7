//! Checks on random scenarios that each metric of a slice (window, client group, operation kind or step) is consistent
//! with its value for the whole run.

use dynamo_sim_core::check::{Checker, CheckerOptions};
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::kernel::GroupId;
use dynamo_sim_core::measure::{
    FilterDimension, GaugeStat, Kind, Metric, MetricOp, MetricValue, Recorder, RunMetrics, Scope, Stat,
};
use rayon::prelude::*;
use serde_json::{Value as Json, json};

use crate::common::{TestRng, config, search_size};

fn random_scenario(rng: &mut TestRng) -> Json {
    let mixes = [
        json!({ "get": 1 }),
        json!({ "put": 1 }),
        json!({ "update": 1 }),
        json!({ "write_then_read": 1 }),
        json!({ "get": 4, "put": 2, "update": 1, "delete": 1 }),
    ];
    let common = rng.pick(&[None, None, Some(0), Some(1), Some(2), Some(2), Some(3), Some(3)]);
    let mut group = |name: &str| {
        let mix = common.map_or(rng.pick(&mixes), |at| mixes[at].clone());
        let keys = rng.pick(&[json!(3), json!(200), if mix == mixes[3] { json!("new") } else { json!(20) }]);
        json!({ "name": name, "count": 3, "rate": rng.pick(&["40/s", "150/s"]), "keys": keys, "mix": mix, "timeout": "600ms",
            "key_prefix": if keys == "new" { name } else { "k" }, "r": rng.pick(&[1, 1, 2, 3]), "retries": rng.pick(&[0, 0, 1]) })
    };
    let clients = [group("web"), group("batch"), group("probe")];
    let (kind, fault) = rng.pick(&[
        ("crash", json!("n2")),
        ("pause", json!(["n1", "n2"])),
        ("cut", json!([["n1"], ["n2", "n3"]])),
        ("link", json!({ "between": ["n1", "n3"], "loss": 0.5 })),
    ]);
    let (warmup, is_plain) = (rng.pick(&["0s", "1s"]), rng.between(0, 1) == 0);
    let hints = if is_plain { json!("off") } else { json!({ "scan_every": "500ms", "holder": "coordinator" }) };
    json!({
        "version": 2, "warmup": warmup, "duration": "3s", "settle": "2s", "windows": { "same": { "from": warmup, "to": "3s" } },
        "cluster": { "nodes": rng.between(3, 5), "replication": { "w": rng.pick(&[1, 1, 2, 3]), "quorum": "strict" }, "hints": hints,
            "versioning": rng.pick(&["dotted", "vector_clock", "last_write_wins"]), "read_repair": if is_plain { "off" } else { "on" },
            "anti_entropy": if is_plain { json!("off") } else { json!({ "every": "700ms" }) },
            "storage": if is_plain { json!({}) } else { json!({ "read": "1ms", "write": { "exponential": { "mean": "2ms" } } }) } },
        "network": { "within_region": { "exponential": { "mean": "4ms" } }, "client": "100us" },
        "clients": clients,
        "script": [{ "name": "fault", "at": format!("{}ms", rng.between(200, 1_500)), "for": "150ms", kind: fault,
            "repeat": { "every": "300ms", "times": rng.between(1, 4) } }]
    })
}

fn measure(config: &RunConfig) -> RunMetrics {
    let levels = Metric::all_where(Metric::has_windows_on_request);
    let (mut recorder, mut judge) =
        (Recorder::new(config).with_gauges(&levels), Checker::new(config, CheckerOptions::default()));
    judge.measure_levels(&levels);
    let end = dynamo_sim_core::cluster::run(config, &mut [&mut recorder, &mut judge]);
    recorder.finish(config, &end, Some(judge.finish().1))
}

fn is_near(a: f64, b: f64) -> bool {
    a == b || (a - b).abs() <= 1e-9 * b.abs()
}

/// Returns whether the metric, without a window, covers the whole run including warm-up or `settle`, as documented in
/// the reference. A suspicion is counted when it ends, which may be during `settle`.
fn extends_beyond_measured_window(metric: &Metric) -> bool {
    let is_extreme_or_last = matches!(metric.kind(), Kind::Level(GaugeStat::Max | GaugeStat::Min | GaugeStat::End));
    metric.has_windows_on_request()
        && (is_extreme_or_last || matches!(metric, Metric::DetectionLatency(_) | Metric::DetectionMistake(_)))
}

/// Returns whether the value for all clients is consistent with the values of the groups that have one.
fn is_consistent_with_groups(metric: &Metric, whole: f64, parts: &[f64]) -> bool {
    let [low, high] = [f64::min, f64::max].map(|end| parts.iter().copied().reduce(end).unwrap());
    match metric {
        Metric::Rate(_) => is_near(whole, parts.iter().sum()),
        // Each group's rate is taken over the time until its own last response, so the sum matches only approximately.
        Metric::Throughput(_) | Metric::Goodput(_) => (whole - parts.iter().sum::<f64>()).abs() <= 0.02 * whole,
        _ if metric.kind() == Kind::Count => whole == parts.iter().sum::<f64>(),
        // These cannot be compared. Each estimate depends on where the stale reads after a write end, so a
        // group and the whole run use different reads.
        Metric::FreshAt(after) if after.0.0 > 0 => true,
        Metric::Visibility(_) => true,
        // Every group has some weight, so the overall fraction lies strictly between the extremes.
        _ if metric.kind() == Kind::Share && !is_near(low, high) => low < whole && whole < high,
        // Percentiles have three significant digits.
        _ => low * 0.998 - 1e-12 <= whole && whole <= high * 1.002 + 1e-12,
    }
}

fn find_inconsistencies(draw: u64) -> Vec<String> {
    let file = random_scenario(&mut TestRng::new(draw));
    let config = config(&file.to_string(), &[], draw);
    let measured = measure(&config);
    let window = |name: &str| config.windows.iter().position(|window| window.name == name).unwrap() as u32;
    let value_in = |metric: &Metric, scope: Scope| measured.value(metric, &scope);
    let overall = |metric: &Metric| value_in(metric, Scope::default());
    let only_op = [MetricOp::Get, MetricOp::Put, MetricOp::Update]
        .into_iter()
        .find(|op| overall(&Metric::Count(*op)) == overall(&Metric::Count(MetricOp::Ops)))
        // An update also counts as a get and a put.
        .map(|op| if file["clients"][0]["mix"] == json!({ "update": 1 }) { MetricOp::Update } else { op })
        .filter(|_| (1..3).all(|group| file["clients"][group]["mix"] == file["clients"][0]["mix"]));
    let in_settle = Scope { window: window("settle"), ..Scope::default() };
    let has_late_writes = value_in(&Metric::CopiesAtAck(Stat::Mean), in_settle).number().is_some();
    let mut wrong = Vec::new();
    for metric in Metric::all() {
        let whole = overall(&metric);
        let mut check = |holds: bool, detail: String| {
            wrong.extend((!holds).then(|| format!("draw {draw}: {metric} is {whole:?}, and {detail}")));
        };
        let counts_late_writes = has_late_writes && matches!(metric, Metric::CopiesAtAck(_) | Metric::Vulnerability(_));
        if metric.has_windows() && !extends_beyond_measured_window(&metric) && !counts_late_writes {
            let same = value_in(&metric, Scope { window: window("same"), ..Scope::default() });
            let are_near = whole.number().zip(same.number()).is_some_and(|(a, b)| is_near(a, b));
            // Without a warm-up, the whole run includes the messages that its operations send after `duration`.
            let has_late_traffic = file["warmup"] == "0s"
                && ["messages.foreground", "messages.all", "bytes.foreground", "bytes.all"]
                    .contains(&&*metric.to_string())
                && whole.number() > same.number();
            check(same == whole || are_near || has_late_traffic, format!("{same:?} in a window with the same ends"));
        }
        if let (true, MetricValue::Number(whole)) = (metric.has_groups(), whole) {
            let parts =
                [0, 1, 2].map(|group| value_in(&metric, Scope { client: Some(GroupId(group)), ..Scope::default() }));
            let numbers: Vec<_> = parts.iter().filter_map(|part| part.number()).collect();
            let are_known =
                !parts.iter().any(|value| matches!(value, MetricValue::TooFewSamples | MetricValue::AtLeast(_)));
            check(
                !are_known || is_consistent_with_groups(&metric, whole, &numbers),
                format!("{parts:?} in the groups"),
            );
        }
        if let Some((op, rest)) = only_op.zip(metric.to_string().strip_prefix("ops.")) {
            let sliced = overall(&Metric::from_path(&format!("{}.{rest}", op.word())).unwrap());
            check(sliced == whole, format!("{sliced:?} of its only kind, {op:?}"));
        }
        if metric.narrowing() == FilterDimension::Step {
            let sliced = value_in(&metric, Scope { step: Some(0), ..Scope::default() });
            check(sliced.number() <= whole.number(), format!("{sliced:?} of its only step"));
        }
    }
    wrong
}

fn assert_slices_consistent(draws: u64) {
    let wrong: Vec<String> = (1..=draws).into_par_iter().flat_map(find_inconsistencies).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn slices_are_consistent_with_whole_run() {
    assert_slices_consistent(40);
}

#[test]
#[ignore = "slow: a search"]
fn slices_are_consistent_with_whole_run_in_many_scenarios() {
    assert_slices_consistent(search_size(80, 300));
}
