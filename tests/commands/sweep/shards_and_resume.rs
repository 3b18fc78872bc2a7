//! Tests that a sweep gives the same results in every mode: in memory, on disk, from shards, resumed and replayed.

use dynamo_sim::{Coverage, Destination, Existing, Results, Scenario, Shard};
use dynamo_sim_core::measure::Metric;

use crate::common::{TestRng, combined_output, copy, copy_fixtures, folder, one_line, root, search_size};

fn result_files(results: &Results) -> Vec<(String, String)> {
    let text = |name: &str| String::from_utf8_lossy(&results.file(name).unwrap()).into_owned();
    let mut contents: Vec<_> = results.file_names().map(|name| (name.to_string(), text(name))).collect();
    contents.sort();
    contents
}

#[track_caller]
fn assert_all_modes_agree(scenario: &Scenario, case: &str) {
    let (plan, folder) = (scenario.validate().expect(case), folder(&[]));
    let on_disk = result_files(&plan.sweep_into(folder.join("disk")).unwrap());
    let shards = [1, 2].map(|number| {
        let path = folder.join(&format!("shard-{number}"));
        plan.shard_into(Shard::new(number, 2).unwrap(), &path).unwrap();
        path
    });
    // The first lines of a finished journal are what a killed sweep would have left.
    folder.write(
        "resumed/journal.partial",
        String::from_iter(folder.read("disk/journal.jsonl").split_inclusive('\n').take(3)),
    );
    let modes = [
        ("in memory", plan.sweep()),
        ("from shards", plan.merge(&shards, Coverage::Complete, folder.join("merged"))),
        ("resumed", plan.sweep_into(Destination::new(folder.join("resumed")).existing(Existing::Resume))),
    ];
    for (mode, sweep) in modes {
        let actual = result_files(&sweep.unwrap());
        assert!(actual.iter().map(|(name, _)| name).eq(on_disk.iter().map(|(name, _)| name)), "{case}, {mode}");
        // The manifest differs whenever another file does.
        for ((name, actual), (_, stored)) in actual.iter().zip(&on_disk).rev() {
            let first = actual.lines().zip(stored.lines()).find(|(actual, stored)| actual != stored);
            assert!(actual == stored, "{case}, {mode}: {name} has {first:?}");
        }
    }
    let output = one_line(&combined_output(&folder.run("replay disk --details")));
    assert!(output.contains("✓ Reproduced"), "{case}: {output}");
}

fn fixture(name: &str) -> Scenario {
    Scenario::load(root().join("tests/data/numbers").join(name)).unwrap()
}

#[test]
fn freshness_bound_has_same_verdict_in_all_modes() {
    let scenario = fixture("busy.json").axis("r", "r", [1, 2]).unwrap().seeds(6);
    assert_all_modes_agree(&scenario.require("fresh_at(5ms)>96%").unwrap(), "busy.json");
}

#[test]
#[ignore = "slow"]
fn axis_name_is_not_mistaken_for_ranking() {
    assert_all_modes_agree(&fixture("named.json"), "named.json");
    assert_all_modes_agree(&fixture("named.json").rank_by("R").unwrap(), "named.json by R");
}

#[test]
#[ignore = "slow"]
fn old_results_without_recorded_ranking_still_replay() {
    let folder = copy_fixtures(&["numbers"]);
    for by in ["", "--by N", "--by get.latency.p50"] {
        folder.run_ok(&format!("sweep named.json --show hints.created {by} -o old --force"));
        crate::common::edit_sealed_manifest(&folder.join("old"), |manifest| {
            manifest["format"] = 12.into();
            manifest.as_object_mut().unwrap().shift_remove("request");
        });
        folder.assert_exit("replay old", 0, &["✓ Reproduced"]);
    }
}

/// Returns a small sweep with a fault, and with a bound, a ranking and a column on random metrics, and its description.
fn random_sweep(seed: u64) -> (Scenario, String) {
    let mut rng = TestRng::new(seed);
    let text = format!(
        r#"{{ "version": 2, "duration": "600ms", "settle": "{}",
      "cluster": {{ "nodes": 4, "replication": {{ "w": {}, "quorum": "{}" }}, "read_repair": "{}" }},
      "network": {{ "within_region": {{ "exponential": {{ "mean": "2ms" }} }} }},
      "clients": [ {{ "name": "app", "rate": "200/s", "keys": 5, "timeout": "100ms", "mix": {{ "get": 2, "put": 1 }} }},
        {{ "name": "probe", "rate": "50/s", "keys": "new", "key_prefix": "p", "mix": {{ "write_then_read": 1 }} }} ],
      "script": [ {{ "name": "away", "at": "200ms", "for": "200ms", "{}": "n2" }} ],
      "sweep": {{ "seeds": 5, "axes": {{ "r": [1, 3] }} }} }}"#,
        rng.pick(&["0s", "1s"]),
        rng.between(1, 3),
        rng.pick(&["strict", "sloppy"]),
        rng.pick(&["on", "off"]),
        rng.pick(&["crash", "pause"]),
    );
    let scenario = Scenario::from_text(&text).unwrap();
    let rare = ["fresh_at(3ms)", "visibility.p90", "stale.age.p50", "get.latency.p95"].map(String::from);
    let usual: Vec<_> = Metric::all().iter().map(Metric::to_string).collect();
    let mut number = || {
        loop {
            let candidates = rng.pick(&[&rare[..], &usual, &usual]);
            let name = rng.pick(candidates) + rng.pick(&["", "", " in away", " of app", " in after of probe"]);
            if scenario.clone().show(&name).is_ok_and(|shown| shown.validate().is_ok()) {
                return name;
            }
        }
    };
    loop {
        let [bounded, ranked, shown] = [number(), number(), number()];
        let bounds = ["< 5ms", "> 90%", "< 100", "< 1kB"].map(|limit| format!("{bounded} {limit}"));
        let with = |bound: &String| {
            let configured = scenario.clone().require(bound).ok()?.rank_by(&ranked).ok()?.show(&shown).ok()?;
            configured
                .validate()
                .is_ok()
                .then(|| (configured, format!("draw {seed}: --require '{bound}' --by '{ranked}' --show '{shown}'")))
        };
        if let Some(found) = bounds.iter().find_map(with) {
            return found;
        }
    }
}

fn assert_random_sweeps_agree(seeds: std::ops::Range<u64>) {
    seeds.map(random_sweep).for_each(|(scenario, case)| assert_all_modes_agree(&scenario, &case));
}

#[test]
#[ignore = "slow: a search"]
fn random_sweeps_agree_in_all_modes() {
    assert_random_sweeps_agree(0..search_size(5, 40));
}

/// The examples whose three seeds take more than a second.
const LONG_EXAMPLES: [&str; 26] = [
    "ablations",
    "background-work",
    "black-friday",
    "curves",
    "fan-out",
    "figure-4",
    "figure-6",
    "hints-wake-up",
    "join-under-load",
    "node-dies",
    "nrw-tradeoff",
    "order-statistics",
    "paper-figure-4",
    "paper-figure-5",
    "paper-figure-6",
    "paper-versions",
    "pbs-lnkd-disk",
    "pbs-lnkd-ssd",
    "pbs-wan",
    "pbs-ymmr",
    "presets",
    "quickstart",
    "quorum-choice",
    "table-2",
    "write-buffer",
    "zone-down",
];

fn assert_short_examples_agree(every: usize) {
    for name in Scenario::examples().filter(|name| !LONG_EXAMPLES.contains(name)).step_by(every) {
        assert_all_modes_agree(&Scenario::example(name).unwrap().seeds(3), name);
    }
}

#[test]
#[ignore = "slow: a search"]
fn short_examples_agree_in_all_modes() {
    assert_short_examples_agree(search_size(24, 1));
}

#[test]
fn shards_of_released_example_merge_after_example_changes() {
    let folder = folder(&[]);
    copy(&crate::common::released_path("2e1e0a6/example-shard"), &folder.join("shard"));
    folder.run_ok("merge clock-set-back shard -o out");
    assert_eq!(folder.read("out/scenario.json"), folder.read("shard/scenario.json"));
    assert_eq!(folder.run("merge buffer-lost shard -o other").status.code(), Some(2));
}
