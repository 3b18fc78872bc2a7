//! Tests that a sweep has a column for each mechanism that an axis varies, and for each metric requested with `--show`.

use rayon::prelude::*;
use serde_json::json;

use super::table_parser::parse_entries;
use super::{fixture, inputs};
use crate::common::{combined_output, folder, one_line};
use dynamo_sim_core::measure::Metric;

/// Each case is a mechanism's field, two values for it, an extra override, and the metric that the field affects.
const FIELDS: [(&str, &str, &str, &str); 15] = [
    ("cluster.ring.random_tokens.per_node", "1,64", "script=[]", "imbalance.requests"),
    ("cluster.nodes", "4,12", r#"script=[{"at":"2s","leave":"n2"}]"#, "movement.reassigned"),
    ("cluster.replication.r", "1,3", "", "stale_reads"),
    ("cluster.replication.w", "1,3", "", "put.latency_ok.p50"),
    ("cluster.replication.quorum", "strict,sloppy", "cluster.replication.w=3", "failed_operations"),
    (
        "cluster.versioning",
        "dotted,last_write_wins",
        r#"clients.0={"rate":"400/s","keys":2,"mix":{"get":1,"update":1}}"#,
        "siblings.when_found",
    ),
    ("cluster.versioning.vector_clock.max_entries", "1,10", "clients.0.keys=2", "clock.entries.max"),
    ("cluster.read_repair", "off,on", "cluster.hints=off", "read_repair.total.writes"),
    ("cluster.hints.scan_every", "1s,10s", "cluster.anti_entropy=off", "sync.time"),
    ("cluster.hints.window", "1s,1h", "", "hints.total.past_window"),
    ("cluster.anti_entropy.every", "200ms,2s", "cluster.hints=off", "sync.time"),
    ("cluster.anti_entropy.depth", "2,10", "cluster.hints=off", "anti_entropy.total.hashes"),
    ("cluster.membership.gossip_every", "200ms,2s", r#"script=[{"at":"2s","leave":"n2"}]"#, "gossip.convergence.time"),
    ("cluster.membership.fan_out", "1,3", "", "gossip.messages"),
    ("cluster.detector.phi.threshold", "1,8", "cluster.membership.gossip_every=200ms", "detection.latency.mean"),
];

#[test]
#[ignore = "slow"]
fn each_mechanism_field_gets_column_for_affected_metric() {
    let file = json!({ "version": 2, "duration": "10s", "settle": "30s",
        "cluster": { "nodes": 6, "replication": { "r": 1, "w": 1 }, "anti_entropy": { "every": "1s" } },
        "network": { "within_region": { "exponential": { "mean": "5ms" } } },
        "clients": [{ "rate": "200/s", "keys": 200, "mix": { "get": 1, "put": 1 } }],
        "script": [{ "at": "2s", "for": "6s", "crash": "n2" }] });
    let missing = FIELDS.into_par_iter().filter_map(|(field, values, set, metric)| {
        let place = folder(&[("s.json", &file.to_string())]);
        let set = if set.is_empty() { String::new() } else { format!("--set {set}") };
        let screen =
            combined_output(&place.run(&format!("sweep s.json --seeds 2 --axis {field}={values} {set} -o out")));
        let heading =
            [("stale_reads", "stale reads"), ("put.latency_ok.p50", "put P50"), ("failed_operations", "failed puts")];
        let is_shown = match heading.iter().find(|(key, _)| *key == metric) {
            Some((_, heading)) => {
                let cells: Vec<_> = parse_entries(&screen)
                    .into_iter()
                    .filter(|entry| entry.heading == *heading && !entry.is_collapsed())
                    .collect();
                cells.chunks(2).any(|pair| pair[0].text != pair[1].text)
            }
            None => {
                let (summary, label) = (place.json("out/summary.json"), Metric::from_path(metric).unwrap().label());
                let mut columns =
                    ["mechanisms", "varying"].into_iter().filter_map(|key| summary[key].as_array()).flatten();
                columns.any(|entry| entry["of"] == metric && entry["cells"][0] != entry["cells"][1])
                    && label.split(' ').all(|word| screen.contains(word))
            }
        };
        (!is_shown).then(|| format!("{field}:\n{screen}"))
    });
    assert_eq!(missing.collect::<Vec<_>>().join("\n"), "");
}

#[test]
#[ignore = "slow"]
fn detector_sweep_shows_detection_time() {
    let place = inputs();
    let screen = place.run_ok("sweep detector.json --seeds 2 -o out");
    assert!(screen.contains("mean time to detect") && screen.contains("healthy nodes"), "{screen}");
    assert!(place.run_ok("plot out --format svg").starts_with("./figures/overview.svg"));
    assert!(place.run_ok("plot out --all --format svg").contains("detection-latency-mean-ms"));
}

#[test]
#[ignore = "slow"]
fn repair_token_and_load_sweeps_show_relevant_metrics() {
    let place = inputs();
    let screen = combined_output(&place.run("sweep anti-entropy.json -o repair"));
    assert!(screen.contains("time to sync") && screen.contains(" stalled "), "{screen}");
    let screen = one_line(&place.run_ok("sweep tokens.json --seeds 2 -o tokens"));
    assert!(screen.contains("request imbalance"), "{screen}");
    let screen = place.run_ok("sweep rates.json --set duration=2s -o rates");
    assert!(screen.contains("throughput"), "{screen}");
}

/// Of about 4,000 acknowledged writes, 28 are lost (0.698%). Another 765 are shadowed (19.1%).
#[test]
fn shadowed_writes_get_column_next_to_lost_writes() {
    let screen = one_line(&inputs().run_ok("sweep skew.json"));
    assert!(screen.contains("0.698% 19.1%"), "{screen}");
}

#[test]
fn ineffective_axis_gets_notice() {
    let place = folder(&[(
        "s.json",
        r#"{ "version": 2, "duration": "2s", "cluster": { "nodes": 3 }, "clients": [{ "rate": "100/s" }] }"#,
    )]);
    let screen =
        one_line(&place.run_ok("sweep s.json --axis network.between_regions=1ms,100ms --axis r=1,2 --seeds 2"));
    assert!(
        screen.contains("axis `between_regions` produced identical runs") && !screen.contains("axis `r`"),
        "{screen}"
    );
    let ring = "sweep s.json --set clients=[] --axis cluster.ring.random_tokens.per_node=1,64 -o ring";
    assert!(!place.run_ok(ring).contains("produced identical runs"), "no event differs, but the ring does");
}

#[test]
fn sweep_table_shows_differing_and_requested_metrics() {
    let folder = fixture("merkle");
    let sweep = "sweep x.json -j 1 --set sweep.axes.depth.values=[2,10] --set clients.app.keys.uniform.count=10000";
    folder.assert_exit(&format!("{sweep} --show get.count -o out"), 0, &["anti-entropy", "traffic", "number of gets"]);
    let (summary, runs) = (folder.json("out/summary.json"), folder.table("out/runs.csv"));
    for (key, metric) in [("mechanisms", "anti_entropy.total.bytes"), ("columns", "get.count")] {
        let column = summary[key].as_array().expect("a list").iter().find(|column| column["of"] == metric);
        let shown = [0, 1].map(|setting| column.expect("it is shown")["cells"][setting]["value"].as_f64());
        assert_eq!(shown, [0, 1].map(|setting| runs[setting][metric].parse().ok()), "{metric}");
    }
    folder.assert_refused(&format!("{sweep} --show get.cuont"), 2, "`get.count`");
    folder.assert_refused(&format!("{sweep} --show get.count --shard 1/2"), 2, "`merge`");
}
