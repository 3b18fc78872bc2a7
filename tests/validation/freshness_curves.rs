//! Compares the curve of fresh reads, and its intervals, with curves that are known exactly.

use dynamo_sim_core::kernel::math;
use serde_json::{Value as Json, json};

use crate::common::{Folder, TestRng, copy_fixtures, folder, search_size};

const SEEDS: usize = 5;

/// Three replicas without any repair. A write is acknowledged by its coordinator at once, and reaches each of the other
/// two after `lag`. A read asks one random replica and takes no time, so it is fresh with 1/3 + 2/3 P(lag ≤ age).
fn lagging(lag: Json, clients: Json) -> Json {
    json!({ "version": 2, "duration": "6s", "settle": "3s",
      "cluster": { "nodes": 3, "replication": { "r": 1, "w": 1, "quorum": "strict" }, "versioning": "last_write_wins",
        "reads": { "ask": "needed", "order": "random" }, "read_repair": "off", "anti_entropy": "off", "hints": "off" },
      "network": { "client": "0s", "within_region": { "by_leg": { "write_request": lag, "other": "0s" } } },
      "clients": clients })
}

/// Each of 20 keys is written once per second and read 100 times, so the reads of one write are correlated.
fn shared_keys() -> Json {
    json!([
        { "name": "writer", "arrival": { "open": { "rate": "20/s", "spacing": "even" } },
          "keys": { "sequential": { "count": 20 } }, "mix": { "put": 1 } },
        { "name": "reader", "rate": "2000/s", "keys": 20, "mix": { "get": 1 } }])
}

fn fresh_if_arrived(probability: f64) -> f64 {
    1.0 / 3.0 + 2.0 / 3.0 * probability
}

/// All replicas acknowledge the writes of the first second, and one loses its disk at 1.5 s. So a write has suffered the
/// loss at an age of t seconds with probability t − 0.5.
fn wiped() -> Json {
    let probe = json!([{ "name": "probe", "rate": "6000/s", "stop": "1s", "keys": "new",
        "mix": { "write_then_read": 1 }, "read_after": { "uniform": { "min": "0s", "max": "2s" } } }]);
    let mut scenario = lagging(json!("0s"), probe);
    scenario["cluster"]["replication"]["w"] = json!(3);
    scenario["script"] = json!([{ "at": "1500ms", "wipe": { "nodes": "n1" } }]);
    scenario
}

/// Returns the fraction of 95 % intervals that cover `truth`, over several sweeps and 20 random ages up to `max_ms`.
fn coverage(scenario: &Json, max_ms: u64, truth: fn(f64) -> f64) -> f64 {
    let mut rng = TestRng::new(max_ms);
    let mut ages = std::collections::BTreeSet::new();
    while ages.len() < 20 {
        ages.insert(rng.between(max_ms / 10, max_ms));
    }
    let options = |flag: &str| ages.iter().map(|ms| format!(" {flag} fresh_at({ms}ms)")).collect::<String>();
    let place = folder(&[("s.json", &scenario.to_string())]);

    let sweeps = search_size(2, 50);
    let mut covered = 0;
    for sweep in 0..sweeps {
        let seeds = format!("{}..{}", sweep * SEEDS + 1, (sweep + 1) * SEEDS);
        place.run_ok(&format!("sweep s.json --seeds {seeds} -q -o out --force{}", options("--show")));
        place.run_ok(&format!("plot out --kind table -o table.csv{}", options("--y")));
        let row = &place.table("table.csv")[0];
        for ms in &ages {
            let [low, high] =
                ["low", "high"].map(|end| row[&format!("fresh_at({ms}ms).{end}")].parse::<f64>().unwrap());
            covered += usize::from((low..=high).contains(&truth(*ms as f64)));
        }
    }
    covered as f64 / (sweeps * ages.len()) as f64
}

#[test]
#[ignore = "slow: a search"]
fn intervals_cover_four_known_curves() {
    let step = lagging(json!({ "uniform": { "min": "450ms", "max": "505ms" } }), shared_keys());
    let exponential = lagging(json!({ "exponential": { "mean": "100ms" } }), shared_keys());
    let two_lags = json!({ "mixture": [{ "weight": 3, "of": "200ms" }, { "weight": 1, "of": "400ms" }] });
    let coverages = [
        coverage(&step, 600, |ms| fresh_if_arrived(((ms - 450.0) / 55.0).clamp(0.0, 1.0))),
        coverage(&exponential, 500, |ms| fresh_if_arrived(1.0 - math::exp(-ms / 100.0))),
        coverage(&lagging(two_lags, shared_keys()), 550, |ms| {
            fresh_if_arrived(0.75 * f64::from(ms >= 200.0) + 0.25 * f64::from(ms >= 400.0))
        }),
        coverage(&wiped(), 1_900, |ms| 1.0 - (ms / 1e3 - 0.5).clamp(0.0, 1.0) / 3.0),
    ];
    assert!(coverages.iter().all(|coverage| *coverage >= 0.9), "{coverages:?}");
}

/// Returns the series, age and stale fraction of each point in the `visibility` figure of the results in `out`.
fn drawn_points(place: &Folder) -> Vec<(String, f64, f64)> {
    place.run_ok("plot out --figure visibility -o drawn.csv");
    let rows = place.table("drawn.csv");
    rows.iter().map(|row| (row["series"].clone(), row["x"].parse().unwrap(), row["y"].parse().unwrap())).collect()
}

#[test]
fn figure_shows_a_step_as_a_step() {
    let place = copy_fixtures(&["staleness"]);
    place.run_ok("sweep wada.json --seeds 3 --axis r=1,3 -o out");
    let points = drawn_points(&place);
    // Two of three replicas lack the write until 450 ms. Four standard errors of 120 reads are 0.17.
    let plateau: Vec<_> = points.iter().filter(|(_, ms, _)| (300.0..440.0).contains(ms)).collect();
    assert!(plateau.len() >= 15 && plateau.iter().all(|(.., stale)| (stale - 2.0 / 3.0).abs() < 0.17), "{points:?}");
    assert!(points.iter().all(|(_, ms, stale)| *ms < 505.0 || *stale == 0.0), "{points:?}");
}

#[test]
fn exact_curve_of_pairs_resolves_a_step() {
    let place = copy_fixtures(&["staleness"]);
    place.run_ok("sweep probe.json --seeds 2 --set reads.ask=all -o out");
    let points = drawn_points(&place);
    // The coordinator answers from its own copy, which is late unless it also coordinated the write.
    let (_, ms, stale) = points.iter().rfind(|(_, ms, _)| *ms <= 452.0).unwrap();
    assert!(*ms > 430.0 && (stale - 2.0 / 3.0).abs() < 0.1, "{points:?}");
}

#[test]
fn limits_agree_with_the_oldest_stale_read() {
    let place = copy_fixtures(&["staleness"]);
    let shown = "--show stale.age.max --show visibility.p90 --show visibility.p999";
    place.run_ok(&format!(r#"run wada.json -o out --set expect=["fresh_at(500ms)>=95%"] {shown}"#));
    let columns = &place.json("out/summary.json")["columns"];
    let [oldest, p90] = [0, 1].map(|index| columns[index]["cells"][0]["value"].as_f64().unwrap());
    let p999 = columns[2]["cells"][0]["at_least"].as_f64().unwrap();
    assert!(450.0 < p90 && p90 <= p999 && p999 <= oldest && oldest < 500.0, "{columns}");

    place.run_expecting(r#"run wada.json -o out --force --set expect=["visibility.p999<300ms"]"#, 1);
}

#[test]
fn earlier_reads_neither_violate_nor_pass_a_limit() {
    let place = copy_fixtures(&["staleness"]);
    // All reads come at 420 ms, when most are stale, or at 560 ms, when all are fresh.
    for (read_after, limit) in [("420ms", "fresh_at(460ms)>=90%"), ("560ms", "fresh_at(600ms)>=90%")] {
        let set = format!(r#"--set clients.probe.read_after={read_after} --set expect=["{limit}"]"#);
        place.run_expecting(&format!("run probe.json --set sweep=null -o out --force {set}"), 3);
    }
}

#[test]
fn visibility_is_not_reached_if_the_curve_falls_again() {
    let mut scenario = wiped();
    // Nearly all reads are fresh, because they come at once. A third of those after the loss are stale.
    scenario["clients"][0]["read_after"] =
        json!({ "mixture": [{ "weight": 19, "of": "100ms" }, { "weight": 1, "of": "1800ms" }] });
    scenario["expect"] = json!(["visibility.p90 < 500ms"]);
    folder(&[("s.json", &scenario.to_string())]).run_expecting("run s.json", 1);
}

#[test]
fn reads_at_a_fixed_time_are_drawn_at_that_time() {
    let place = copy_fixtures(&["staleness"]);
    place.run_ok("sweep probe.json --seeds 2 --axis clients.probe.read_after=0ms,300ms,447ms -o out");
    let points = drawn_points(&place);
    assert_eq!(Vec::from_iter(points.iter().map(|(_, ms, _)| *ms)), [0.0, 300.0, 447.0]);
    assert!(points.iter().all(|(.., stale)| (stale - 2.0 / 3.0).abs() < 0.05), "{points:?}");
}

#[test]
fn advice_for_single_points_gives_a_curve() {
    let place = copy_fixtures(&["staleness"]);
    let sweep = "sweep probe.json --seeds 2 --axis r=1,2 -o out --force";
    place.run_ok(sweep);
    let advice = place.run_expecting("plot out --figure visibility -o drawn.svg", 0) + &place.read("drawn.svg");
    assert!(advice.contains("read_after"), "{advice}");

    place.run_ok(&format!(r#"{sweep} --set clients.probe.read_after={{"uniform":{{"min":"0s","max":"1s"}}}}"#));
    let points = drawn_points(&place);
    let first_series = points.iter().filter(|(series, ms, _)| *series == points[0].0 && *ms < 450.0);
    assert!(first_series.count() >= 10, "{points:?}");
}

#[test]
fn write_read_pairs_show_the_fall_after_a_wipe() {
    // All three replicas acknowledge each write. Reads after a second find one of them empty.
    let file = r#"{ "version": 2, "duration": "2s", "settle": "1s", "network": { "within_region": "1ms" },
      "cluster": { "nodes": 3, "replication": { "r": 1, "w": 3, "quorum": "strict" }, "read_repair": "off",
        "hints": "off", "anti_entropy": "off", "storage": { "read": "0s", "write": "0s" } },
      "clients": [
        { "name": "a", "rate": "300/s", "keys": "new", "key_prefix": "a", "mix": { "write_then_read": 1 },
          "read_after": "10ms", "stop": "900ms" },
        { "name": "b", "rate": "300/s", "keys": "new", "key_prefix": "b", "mix": { "write_then_read": 1 },
          "read_after": "1s", "stop": "900ms" } ],
      "script": [ { "at": "950ms", "wipe": "n1" } ],
      "expect": [ "fresh_at(10ms) = 1", "fresh_at(1s) > 55%", "fresh_at(1s) < 78%" ] }"#;
    crate::common::folder(&[("wipe.json", file)]).run_ok("run wipe.json");
}
