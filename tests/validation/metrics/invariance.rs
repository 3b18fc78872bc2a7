//! Applies edits that no client or member can observe to random scenarios, and checks that only metrics declared as
//! sensitive to the edit change.

use std::collections::BTreeSet;

use dynamo_sim_core::measure::{Metric, NeutralEdit};
use rayon::prelude::*;
use serde_json::{Value as Json, json};

use crate::common::{TestRng, folder, read, root, search_size};

const EDITS: [(NeutralEdit, &str); 6] = [
    (NeutralEdit::VoidFault, "a fault without effect"),
    (NeutralEdit::Spares, "idle spares"),
    (NeutralEdit::Settle, "a longer `settle`"),
    (NeutralEdit::Inspection, "an inspection"),
    (NeutralEdit::Buckets, "other buckets"),
    (NeutralEdit::LateFault, "a fault long after all is calm"),
];

fn random_scenario(rng: &mut TestRng) -> Json {
    let nodes = rng.between(4, 7);
    // `apply_edit` schedules its steps relative to this one, because only a step with `after` can fall into `settle`.
    let mut script = vec![json!({ "name": "start", "at": "0s", "inspect": { "key": "k1" } })];
    for number in 1..=rng.between(0, 3) {
        let (node, other) = (format!("n{number}"), format!("n{nodes}"));
        let (kind, fault) = rng.pick(&[
            ("crash", json!(node)),
            ("crash", json!({ "nodes": node, "disk": "lost" })),
            ("pause", json!(node)),
            ("cut", json!([[node], [other]])),
            ("slow", json!({ "nodes": node, "storage": 5, "network": 3 })),
            ("link", json!({ "between": [node, other], "loss": 0.3 })),
        ]);
        let [at, length] = [rng.between(200, 2_000), rng.between(50, 1_500)].map(|ms| format!("{ms}ms"));
        script.push(json!({ "at": at, "for": length, kind: fault }));
    }
    if rng.between(0, 3) == 0 {
        script.push(json!({ "at": "1s", "leave": "n2" }));
    }
    let (quorum, holder) = rng.pick(&[("sloppy", "stand_in"), ("sloppy", "stand_in"), ("strict", "coordinator")]);
    json!({
        "version": 2, "seed": rng.between(1, 1_000), "duration": "4s", "settle": "40s", "warmup": rng.pick(&["0s", "100ms"]),
        "cluster": {
            "nodes": nodes, "racks": 2, "regions": rng.pick(&[json!(["east"]), json!(["east", "west"])]),
            "replication": { "r": rng.between(1, 3), "w": rng.between(1, 3), "quorum": quorum },
            "versioning": rng.pick(&["dotted", "vector_clock", "last_write_wins"]),
            "hints": rng.pick(&[json!("off"), json!({ "scan_every": "1s", "holder": holder }),
                json!({ "scan_every": "1s", "holder": holder, "throttle": "20kB/s" })]),
            "anti_entropy": { "every": "500ms" },
            "detector": rng.pick(&[json!("local"), json!("perfect"), json!({ "phi": { "threshold": 2 } })]),
            "membership": { "gossip_every": "250ms" },
            "storage": rng.pick(&[json!({}), json!({ "read": "1ms", "write": { "exponential": { "mean": "2ms" } } })]) },
        "network": { "between_regions": "5ms", "within_region": { "exponential": { "mean": "2ms" } }, "loss": rng.pick(&[0.0, 0.0, 0.02]) },
        "clients": [{ "count": 4, "rate": "60/s", "keys": rng.pick(&[3, 100]), "mix": { "get": 2, "put": 1, "update": 1 } }],
        "script": script
    })
}

fn apply_edit(file: &Json, edit: NeutralEdit, rng: &mut TestRng) -> Json {
    let (mut file, at) = (file.clone(), format!("{}ms", rng.between(100, 9_000)));
    let mut add = |step: Json| file["script"].as_array_mut().unwrap().push(step);
    match edit {
        NeutralEdit::VoidFault => add(rng.pick(&[
            json!({ "after": "start", "plus": at, "for": "10ms", "slow": { "nodes": "n3", "storage": 1 } }),
            json!({ "after": "start", "plus": at, "for": "10ms", "skew": { "nodes": "n3", "by": "0s" } }),
        ])),
        NeutralEdit::Inspection => add(json!({ "after": "start", "plus": at, "inspect": { "key": "k1" } })),
        NeutralEdit::LateFault => add(json!({ "after": "start", "plus": "35s", "for": "1s", "pause": "n3" })),
        NeutralEdit::Spares => file["cluster"]["spares"] = rng.between(1, 3).into(),
        NeutralEdit::Settle => file["settle"] = "70s".into(),
        NeutralEdit::Buckets => file["measure"] = json!({ "bucket": rng.pick(&["70ms", "3s"]) }),
    }
    file
}

fn metrics(file: &Json) -> Json {
    let folder = folder(&[("s.json", &file.to_string())]);
    folder.run_ok("run s.json -q -o out");
    folder.json("out/summary.json")["metrics"].clone()
}

/// Applies each neutral edit to a random scenario. Returns the edit, metric and a message for each changed column.
fn changed_metrics(draw: u64) -> Vec<(NeutralEdit, Metric, String)> {
    let mut rng = TestRng::new(draw);
    let file = random_scenario(&mut rng);
    let before = metrics(&file);
    let mut short = file.clone();
    short["settle"] = "25s".into();
    let has_converged = metrics(&short)["divergent_keys.end"] == 0;
    let mut found = Vec::new();
    // Adding spares changes which peers gossip picks. That affects metrics only if gossip has updates to spread.
    let detector = &file["cluster"]["detector"];
    let has_news = before.get("movement.time_ms").is_some()
        || detector.get("phi").is_some()
        || detector == "local" && before.get("detection.false_share").is_some();
    let is_neutral = |edit: &NeutralEdit| match edit {
        NeutralEdit::Settle | NeutralEdit::LateFault => has_converged,
        NeutralEdit::Spares => !has_news,
        _ => true,
    };
    for edit in EDITS.map(|(edit, _)| edit).into_iter().filter(is_neutral) {
        let after = metrics(&apply_edit(&file, edit, &mut rng));
        let columns =
            BTreeSet::from_iter([&before, &after].into_iter().flat_map(|values| values.as_object().unwrap().keys()));
        for column in columns.into_iter().filter(|column| before.get(column) != after.get(column)) {
            let text = format!("draw {draw}, {edit:?}: {column} goes from {} to {}", before[column], after[column]);
            found.push((edit, Metric::from_column(column).unwrap(), text));
        }
    }
    found
}

fn assert_only_declared_changes(draws: u64) -> Vec<(NeutralEdit, Metric, String)> {
    let found: Vec<_> = (1..=draws).into_par_iter().flat_map(changed_metrics).collect();
    let wrong: Vec<_> =
        found.iter().filter(|(edit, metric, _)| !metric.is_moved_by(*edit)).map(|change| &change.2[..]).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    found
}

#[test]
fn neutral_edits_change_only_declared_metrics() {
    assert_only_declared_changes(2);
}

#[test]
#[ignore = "slow: a search"]
fn neutral_edits_change_only_declared_metrics_in_many_scenarios() {
    assert_only_declared_changes(search_size(8, 50));
}

#[test]
#[ignore = "too slow for CI: three CPU-minutes"]
fn neutral_edits_change_exactly_declared_metrics_in_300_scenarios() {
    let found = assert_only_declared_changes(300);
    let row = |metric: &Metric| std::mem::discriminant(metric);
    for (metric, (edit, _)) in Metric::all().iter().flat_map(|metric| EDITS.map(|edit| (metric, edit))) {
        let has_moved = found.iter().any(|change| change.0 == edit && row(&change.1) == row(metric));
        assert!(has_moved || !metric.is_moved_by(edit), "{edit:?} never moves {metric}");
    }
}

/// Returns the name under which the reference lists a metric.
fn family(metric: Metric) -> String {
    let path = metric.distribution().map_or(metric.to_string(), |distribution| distribution.path());
    match ["anti_entropy.total.", "sync.", "faults."].into_iter().find(|prefix| path.starts_with(prefix)) {
        Some(prefix) => format!("{prefix}*"),
        None => path,
    }
}

#[test]
fn reference_lists_metrics_changed_by_each_edit() {
    let page = read(root().join("docs/reference/metrics.md"));
    for (edit, label) in EDITS {
        let line = page.lines().find(|line| line.starts_with(&format!("| {label} |"))).expect(label);
        let listed =
            BTreeSet::from_iter(line.split('|').nth(2).unwrap().split('`').skip(1).step_by(2).map(String::from));
        let moved = Metric::all().into_iter().filter(|metric| metric.is_moved_by(edit));
        assert_eq!(listed, moved.map(family).collect(), "{label}");
    }
}
