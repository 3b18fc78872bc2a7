//! Tests that each harm is counted once, and that `run`, `sweep`, `check` and `compare` report the same count.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim::Scenario;
use dynamo_sim_core::kernel::{Purpose, Stream};
use serde_json::{Value as Json, json};

use crate::common::{Folder, combined_output, copy, folder, read, root};

/// For each harm: its key, its row label in `compare`, and the prefixes of its metric names.
const HARMS: [(&str, &str, &[&str]); 11] = [
    ("lost_writes", "lost writes", &["lost.writes"]),
    ("lost_initial_values", "lost initial values", &["lost.initial_values"]),
    ("unreachable_writes", "unreachable writes", &["unreachable.writes"]),
    ("lost_items", "lost items", &["lost.items"]),
    ("stale_reads", "stale reads", &["stale.reads"]),
    ("own_writes_missed", "read-your-writes violations", &["session.read_your_writes.violations"]),
    ("returning_deletes", "deletes that return", &["resurrected.items"]),
    ("divergence", "replicas that stay different", &["divergent_keys.lasting"]),
    ("failed_operations", "failed operations", &["ops.failures.", "ops.unfinished"]),
    ("shadowed_writes", "shadowed writes", &["shadowed.writes"]),
    ("masked_writes", "masked writes", &["masked.writes"]),
];

type Counts = BTreeMap<&'static str, u64>;

fn guarantees_fixture(name: &str) -> Folder {
    folder(&[("a.json", &read(root().join(format!("tests/data/guarantees/{name}.json"))))])
}

fn json_output(place: &Folder, command: &str) -> Json {
    let output = place.run(&format!("{command} --format json"));
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{command}: {}", combined_output(&output)))
}

fn find<'a>(list: &'a Json, field: &str, value: &str) -> &'a Json {
    list.as_array().expect("a list").iter().find(|item| item[field] == value).unwrap_or(&Json::Null)
}

/// Returns the harms that occur with the first seed of `a.json`, and asserts that all four commands agree on them.
fn agreed_counts(place: &Folder) -> Counts {
    let run = json_output(place, "run a.json --seed 1");
    let sweep = json_output(place, "sweep a.json --seeds 1..1 -o one");
    let check = json_output(place, "check a.json --as-is --seeds 1..1 -j 1");
    let compare = json_output(place, "compare one one");
    let number = |json: &Json| json.as_f64().unwrap_or(0.0);
    let count = |(key, label, metrics): (&'static str, &str, &[&str])| {
        let run_metrics = run["metrics"].as_object().expect("it has metrics").iter();
        let matching = run_metrics.filter(|(name, _)| metrics.iter().any(|prefix| name.starts_with(prefix)));
        let metric_value = |metric: &str| number(&run["metrics"][metric]);
        let is_shadowed = key == "shadowed_writes";
        let run_count = matching.map(|(_, value)| number(value)).sum::<f64>()
            - if is_shadowed { metric_value("shadowed.lost") } else { 0.0 };
        let sweep_count =
            number(&find(&sweep["harms"], "kind", key)["total"]) + number(&sweep["settings"][0]["other_harms"][key]);
        let row = find(&compare["rows"], "measure", label);
        let denominator_kind =
            key.replace("unreachable", "lost").replace("masked", "lost").replace("own_writes_missed", "stale_reads");
        let operations = find(&sweep["harms"], "kind", &denominator_kind)["operations"].as_f64().unwrap_or(1.0);
        let acked = metric_value("put.count") * metric_value("put.success")
            + metric_value("delete.count") * metric_value("delete.success");
        let operations = if is_shadowed { acked } else { operations };
        let others = [
            sweep_count,
            number(&find(&check["harms"], "kind", key)["total"]),
            (number(&row["new"]) * operations).round(),
        ];
        assert_eq!(others, [run_count; 3], "{key} in sweep, check and compare of {}", place.read("a.json"));
        (key, run_count as u64)
    };
    HARMS.map(count).into_iter().filter(|(_, count)| *count > 0).collect()
}

pub fn random_scenario(number: u64) -> Json {
    let mut rng = Stream::new(number, Purpose::Chaos, 0);
    let mut pick =
        |choices: Json| choices[rng.below(choices.as_array().expect("a list").len() as u64) as usize].clone();
    let fault = pick(json!([
        { "at": "300ms", "for": "600ms", "crash": { "nodes": "n1" } },
        { "at": "800ms", "crash": { "nodes": ["n1", "n2", "n3"] } },
        { "at": "500ms", "wipe": { "nodes": ["n1", "n2", "n3"] } },
    ]));
    let data = pick(
        json!([{ "set": { "merge": "union" } }, { "set": { "merge": "newest" } }, { "counter": { "merge": "newest" } }]),
    );
    let sample = pick(json!([1, 1, 1, 2]));
    let mut file = json!({
        "version": 1, "duration": "1s", "warmup": pick(json!(["0s", "200ms"])), "settle": pick(json!(["0s", "3s", "3s"])),
        "sample": sample, "script": [fault], "network": { "within_region": { "exponential": { "mean": "5ms" } } },
        "cluster": {
            "nodes": 4, "versioning": pick(json!(["dotted", "vector_clock", "last_write_wins"])),
            "replication": { "n": pick(json!([2, 3])), "r": pick(json!([1, 2])), "w": 1, "quorum": pick(json!(["strict", "sloppy"])) },
            "anti_entropy": pick(json!(["off", "off", { "every": "2s" }])), "deletes": pick(json!(["tombstone", "remove"])),
        },
        "clients": [{
            "name": "app", "count": 4, "arrival": { "open": { "rate": "150/s" } }, "data": data,
            "keys": { "uniform": { "count": pick(json!([4, 60])) } }, "mix": { "get": 4, "update": 4, "remove": 1, "delete": 1 },
        }],
    });
    if number.is_multiple_of(10) {
        file["script"] = json!([{ "at": "0s", "for": "700ms", "skew": { "nodes": "n4", "by": "200ms" } }]);
        file["cluster"]["versioning"] = "last_write_wins".into();
        (file["clients"][0]["keys"]["uniform"]["count"], file["clients"][0]["mix"]["put"]) = (4.into(), 1.into());
    }
    file
}

#[test]
#[ignore = "slow"]
fn all_commands_report_same_count_of_each_harm() {
    let counts = (1..=30).map(|number| agreed_counts(&folder(&[("a.json", &random_scenario(number).to_string())])));
    let seen = BTreeSet::from_iter(counts.flat_map(Counts::into_keys));
    assert_eq!(seen, BTreeSet::from(HARMS.map(|(key, ..)| key)));
    assert_eq!(read(root().join("crates/campaign/src/harms/mod.rs")).matches(" key: \"").count(), HARMS.len());
}

#[test]
#[ignore = "slow"]
fn resurrected_key_counts_once_whether_or_not_read() {
    let place = guarantees_fixture("unread-return");
    assert_eq!(agreed_counts(&place), Counts::from([("returning_deletes", 1)]));
    let mut file = place.json("a.json");
    file["duration"] = json!("5min");
    file["script"].as_array_mut().unwrap().push(json!({ "at": "4min", "client": "b", "get": { "key": "K" } }));
    assert_eq!(agreed_counts(&folder(&[("a.json", &file.to_string())]))["returning_deletes"], 1);
}

#[test]
#[ignore = "slow"]
fn run_and_sweep_print_final_divergent_key_count() {
    let place = guarantees_fixture("differ");
    // The node owns half of the 600 keys that are written while it is down.
    let keys = agreed_counts(&place)["divergence"];
    assert!((240..=360).contains(&keys), "{keys}");
    place.assert_exit("run a.json", 0, &[&format!("{keys} keys differed")]);
    place.assert_exit("sweep a.json --seeds 1..1", 0, &[&format!("{keys} keys differed")]);
}

#[test]
#[ignore = "slow"]
fn keys_behind_storage_backlog_are_not_permanently_divergent() {
    // Without anti-entropy, the property `all` does not include convergence, so `check` passes (exit 0) instead of
    // being inconclusive (exit 3).
    for (repair, status, expected) in
        [("", 3, "storage queue"), ("--set cluster.anti_entropy=off", 0, "`settle` was too short")]
    {
        let place = guarantees_fixture("backlog");
        let outputs = [
            place.assert_exit(&format!("check a.json --as-is --seeds 1 --details {repair}"), status, &[expected]),
            combined_output(&place.run(&format!("run a.json --details {repair}"))),
            combined_output(&place.run(&format!("sweep a.json --seeds 1 --details -o out {repair}"))),
            place.assert_exit("compare out out --details", 0, &["keys that differ"]),
        ];
        for phrase in ["stay different", "remain divergent"] {
            assert!(!outputs.concat().contains(phrase), "{outputs:#?}");
        }
    }
}

#[test]
fn merge_loses_each_item_of_other_sibling_once() {
    let scenario = r#"{ "version": 2, "settle": "2s", "cluster": { "nodes": 3, "versioning": "dotted" }, "script": [
      { "at": "0s", "client": "ann", "put": { "key": "K", "value": ["book", "pen"] } },
      { "at": "1s", "client": "bob", "put": { "key": "K", "value": ["dvd"] } },
      { "at": "2s", "client": "eve", "update": { "key": "K", "add": "cup", "merge": "newest" } },
      { "at": "2s", "client": "joe", "update": { "key": "K", "add": "hat", "merge": "newest" } },
      { "at": "2s", "client": "sue", "update": { "key": "K", "add": "map", "merge": "union" } },
      { "at": "3s", "client": "kim", "get": { "key": "K" } } ] }"#;
    // The two `newest` merges drop the book and the pen, which makes two lost items. Kim still sees both, because Sue's
    // `union` merge kept them. Nobody removed them, so they do not count as resurrected.
    assert_eq!(agreed_counts(&folder(&[("a.json", scenario)])), Counts::from([("lost_items", 2)]));
}

#[test]
fn lockstep_sessions_lose_all_but_one_increment_per_round() {
    let text = r#"{ "version": 2, "duration": "5s", "warmup": "0s", "network": { "within_region": "1ms", "client": "1ms" },
      "cluster": { "nodes": 1, "versioning": "dotted", "replication": { "n": 1, "r": 1, "w": 1 } },
      "clients": [ { "name": "app", "count": 3, "arrival": { "closed": { "think": "0s" } }, "operations": 10,
        "keys": { "uniform": { "count": 1 } }, "mix": { "update": 1 }, "data": { "counter": { "merge": "newest" } } } ] }"#;
    let lost = |merge| {
        Scenario::from_text(&text.replace("newest", merge)).unwrap().run().unwrap().metric("lost.items").unwrap()
    };
    // Each of the ten rounds leaves three siblings. The next round merges them, and `newest` loses two of the three
    // increments. The last round's siblings are never merged, so only nine rounds lose any.
    assert_eq!([lost("newest"), lost("sum")], [9.0 * 2.0, 0.0]);
}

#[test]
#[ignore = "slow"]
fn compare_and_check_report_items_lost_by_newest_merge() {
    let (place, newest) = (guarantees_fixture("cart"), "--set clients.cart.data.set.merge=newest");
    place.run_ok("sweep a.json --seeds 10 -o old");
    place.run_ok(&format!("sweep a.json --seeds 10 -o new {newest}"));
    place.assert_exit("compare old new", 1, &["lost items", "merges can lose items"]);
    let check = json_output(&place, &format!("check a.json --seeds 5 {newest}"));
    assert_eq!(
        find(&check["harms"], "kind", "lost_items")["gone_with"]["set"]["clients.cart.data.set.merge"],
        "or_set"
    );
    assert!(find(&check["harms"], "kind", "returning_deletes").is_null(), "{check}");
}

#[test]
#[ignore = "slow"]
fn guarantee_of_fresh_reads_comes_with_warning_about_lost_writes() {
    const CAVEAT: &str = "count as stale";
    guarantees_fixture("never-script").assert_exit(
        "run a.json",
        1,
        &["1 read-your-writes violation occurred", "1 acknowledged write (50%) was lost"],
    );
    let choose = "choose a.json --set cluster.replication.n=3 --require stale.reads=0";
    guarantees_fixture("never").assert_exit(choose, 0, &["configuration rules out", "still be lost", CAVEAT]);
    let safe = guarantees_fixture("never").assert_exit(
        &format!("{choose} --set cluster.versioning=dotted"),
        0,
        &["configuration rules out"],
    );
    assert!(!safe.contains(CAVEAT), "{safe}");
}

#[test]
#[ignore = "slow"]
fn harms_unrecorded_by_older_build_are_not_regressions() {
    for name in ["unread-return", "cart", "never-lost", "others-delete", "backlog"] {
        let place = folder(&[]);
        copy(&crate::common::released_path("1aa1273/baselines").join(name), &place.join("old"));
        let set = if name == "cart" { "--set clients.cart.data.set.merge=newest" } else { "" };
        place.run(&format!("run old/scenario.json -o new {set}"));
        place.assert_exit("compare old new", 0, &[]);
    }
}
