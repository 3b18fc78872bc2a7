//! Tests ratios to a baseline, and the bar charts and heat maps that show them.

use dynamo_sim::{FigureChoice, FigureScope, Results};
use serde_json::{Value as Json, json};

use super::trade_offs::{number, run_sweep};
use crate::common::{Folder, folder, search_size};

/// Returns a scenario in which only disks take time and nothing queues. A read takes as long as the fastest replica
/// that it queries.
fn read_scenario(axes: Json) -> Json {
    json!({ "version": 2, "duration": "1s",
        "cluster": { "nodes": 3, "replication": { "r": 1, "quorum": "strict" }, "reads": { "ask": 1 }, "read_repair": "off",
            "anti_entropy": "off", "membership": { "gossip_every": "never" },
            "storage": { "read": { "exponential": { "mean": "1ms" } }, "workers": "unlimited" } },
        "network": { "within_region": "0s", "client": "0s" }, "measure": { "judge": false },
        "clients": [{ "name": "app", "rate": "300/s", "mix": { "get": 1 } }], "sweep": { "seeds": 5, "axes": axes } })
}

/// The exact latency ratios are known. `two` takes the faster of two exponential times, which halves the mean and every
/// quantile, and `slow` triples them. `slow` also uses the same random numbers as the baseline, so its only error comes
/// from histogram rounding.
#[test]
#[ignore = "slow: a search"]
fn ratio_intervals_cover_exact_value_in_most_sweeps() {
    let scenario = read_scenario(json!([{ "name": "case", "points": [{ "label": "base", "set": {} },
        { "label": "two", "set": { "cluster.reads.ask": 2 } },
        { "label": "slow", "set": { "cluster.storage.read.exponential.mean": "3ms" } },
        { "label": "busy", "set": { "clients.app.rate": "450/s" } }] }]));
    let known = [
        ("get.latency.mean_ms", [0.5, 3.0, 1.0]),
        ("get.latency.p50_ms", [0.5, 3.0, 1.0]),
        ("get.latency.p99_ms", [0.5, 3.0, 1.0]),
        ("get.count", [1.0, 1.0, 1.5]),
    ];
    let (folder, mut covered, mut widths) = (folder(&[("s.json", &scenario.to_string())]), [[0; 3]; 4], 0.0);
    let options = String::from_iter(known.map(|(name, _)| format!(" --y {name}")));
    // With a true coverage of 95 %, the chance of falling below either threshold is less than 0.4 %.
    let (sweeps, min_covered) = search_size((30, 25), (200, 180));
    for sweep in 0..sweeps {
        folder.run_ok(&format!("sweep s.json -q -j 1 -o out --force --seeds {}..{}", 5 * sweep + 1, 5 * sweep + 5));
        folder.run_ok(&format!("plot out --kind table --baseline case=base -o t.csv{options}"));
        let rows = folder.table("t.csv");
        for ((name, ratios), covered) in known.iter().zip(&mut covered) {
            for ((row, exact), covered) in rows[1..].iter().zip(ratios).zip(covered) {
                let [low, high] = ["low", "high"].map(|end| number(row, &format!("{name}.ratio.{end}")));
                *covered += usize::from((low..=high).contains(exact));
                widths += if *name == known[0].0 { (high - low) / exact } else { 0.0 };
            }
        }
    }
    assert!(covered.as_flattened().iter().all(|covered| *covered >= min_covered), "{covered:?}");
    // Pairing runs by seed must narrow the intervals. Without pairing, the ratio of two means of 1,500 exponential
    // times would have an interval of relative width 2 × 2.78 × √(2 / 1500) = 0.2, where 2.78 is Student's t for five
    // seeds.
    assert!(widths / f64::from(3 * sweeps) < 0.2, "{widths}");
}

/// Runs a sweep in which each read takes a constant disk time plus the client's round trip.
fn constant_latency_sweep() -> Folder {
    let mut scenario =
        read_scenario(json!([{ "name": "disk", "path": "cluster.storage.read", "values": ["1ms", "4ms", "8ms"] },
        { "name": "trip", "path": "network.client", "values": ["0s", "500us"] }]));
    scenario["cluster"]["storage"]["read"] = json!("1ms");
    run_sweep(&scenario)
}

#[test]
#[ignore = "slow"]
fn each_setting_is_divided_by_its_matching_baseline() {
    let folder = constant_latency_sweep();
    let ratios = |options: &str| {
        folder.run_ok(&format!("plot out --y get.latency.mean --x disk --by trip -o f.csv {options}"));
        let mut rows = folder.table("f.csv");
        rows.sort_by_key(|row| row["setting"].clone());
        rows.iter().map(|row| (number(row, "y") * 1e3).round() / 1e3).collect::<Vec<_>>()
    };
    for kind in ["", "--kind bars", "--kind heatmap"] {
        assert_eq!(ratios(kind), [1.0, 2.0, 4.0, 5.0, 8.0, 9.0], "{kind}");
        assert_eq!(ratios(&format!("{kind} --baseline disk=1ms")), [1.0, 1.0, 4.0, 2.5, 8.0, 4.5], "{kind}");
    }
    assert_eq!(ratios("--baseline disk=4ms --baseline network.client=0.5ms --where disk=8ms"), [1.6, 1.8]);
    folder.assert_exit(
        "plot out --y get.latency.mean --baseline disk=1ms --kind bars --no-title",
        0,
        &["relative to 1ms", "paired seeds"],
    );
    folder.assert_exit(
        "plot out --y harms.failed_operations.fraction --baseline disk=1ms -o t.md --no-title",
        0,
        &["baseline value is 0"],
    );
}

#[test]
fn bars_are_grouped_and_keep_labels_at_column_width() {
    let folder = constant_latency_sweep();
    folder.run_ok(
        "plot out --y get.latency.mean --x disk --by trip --kind bars --width 84mm --no-title --text -o f.svg \
        --rename 1ms=Flash_with_a_battery --rename 4ms=Unbelievable --rename 8ms=Spinning",
    );
    let svg = folder.read("f.svg");
    assert!(["Flash_with_", "Unbelievable", "Spinning"].iter().all(|name| svg.contains(name)), "{svg}");
    let results = Results::open(folder.join("out")).expect("they were written");
    let mut scope = FigureScope::default();
    scope.kind = Some("bars".into());
    let y = ["get.latency.p50", "get.latency.mean"].map(String::from).to_vec();
    let figures = results.figures_with(&FigureChoice::Metrics { y, x: None, by: None }, &scope).expect("it is drawn");
    let csv = String::from_utf8(figures[0].csv()).expect("it is text");
    assert_eq!([",get P50,", ",get mean,"].map(|name| csv.matches(name).count()), [6, 6], "{csv}");
}

#[test]
#[ignore = "slow"]
fn inapplicable_kind_or_baseline_is_rejected() {
    let folder = constant_latency_sweep();
    for (options, message) in [
        ("--kind bars", "in --y"),
        ("--baseline disk=1ms", "in --y"),
        ("--y get.count --kind pie", "bars"),
        ("--y get.latency --kind bars", "`get.latency.p99`"),
        ("--y get.count --x time --baseline disk=1ms", "time series figure"),
        ("--y get.count --x get.rate --kind heatmap", "must be a sweep axis"),
        ("--y get.count --kind heatmap --where trip=0s", "two axes"),
        ("--y get.count --y get.latency.mean --kind bars", "the same unit"),
        ("--y get.count --baseline dsk=1ms", "disk"),
        ("--y get.count --baseline disk=2ms", "2ms"),
        ("--y get.count --baseline disk=1ms --baseline disk=4ms", "two values"),
        ("--figure latency-get --format latex", "only tables"),
    ] {
        folder.assert_refused(&format!("plot out {options}"), 2, message);
        assert!(!folder.join("figures").exists(), "{options}");
    }
}
