//! Tests that a sampled run reports the same durations and counts as the full run, or marks them as imprecise.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use dynamo_sim_campaign::runs::imprecise_quantities;
use dynamo_sim_core::kernel::GroupId;
use dynamo_sim_core::measure::{RunMetrics, SamplingErrorGroup, Scope};
use dynamo_sim_scenario::metrics;
use serde_json::{Value as Json, json};

use super::generator::{CaseRng, STORES, push};
use super::run;
use crate::common::{config, search_size};

/// Total operations per second of all groups.
const RATE: f64 = 30.0;
/// Duration of an outage, in seconds.
const OUTAGE_S: f64 = 600.0;
const COLD_KEYS: u32 = 5_000;

/// The bottleneck that determines how long recovery or data movement takes.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Bottleneck {
    HintThrottle,
    RepairThrottle,
    TransferThrottle,
    Disk,
}

impl Bottleneck {
    fn compared_metrics(self) -> &'static [(&'static str, SamplingErrorGroup)] {
        match self {
            Bottleneck::HintThrottle => &[
                ("recovered.after", SamplingErrorGroup::Recovery),
                ("hints.created", SamplingErrorGroup::Hints),
                ("hints.delivered", SamplingErrorGroup::Hints),
                ("divergent_keys.max", SamplingErrorGroup::DifferingKeys),
            ],
            Bottleneck::RepairThrottle => &[
                ("recovery.time", SamplingErrorGroup::Repair),
                ("anti_entropy.keys", SamplingErrorGroup::Repair),
                ("divergent_keys.max", SamplingErrorGroup::DifferingKeys),
            ],
            Bottleneck::TransferThrottle | Bottleneck::Disk => {
                &[("movement.time", SamplingErrorGroup::Movement), ("movement.bytes", SamplingErrorGroup::Movement)]
            }
        }
    }
}

/// Returns one to three client groups with unequal rates, and the largest key count among them.
fn random_client_groups(rng: &mut CaseRng, counts: &[u32]) -> (Vec<Json>, f64) {
    let (shares, mut max_keys) = (rng.choose(&[&[1.0][..], &[0.85, 0.15], &[0.6, 0.25, 0.15]]), 0);
    let group = |(number, share): (usize, &f64)| {
        let count = rng.choose(counts);
        max_keys = max_keys.max(count);
        let keys = rng.choose_json(json!([
            { "uniform": { "count": count } }, { "sequential": { "count": count } }, { "zipf": { "count": count } },
            { "hot": { "count": count, "hot": count / 20, "share": 0.8 } }
        ]));
        let mut group = json!({
            "name": format!("g{number}"), "key_prefix": rng.choose(&["k", "k", "other"]), "keys": keys,
            "arrival": { "open": { "rate": format!("{}/s", RATE * share) } },
            "mix": { "get": 1, "put": rng.in_range(1..=4) }, "value_size": rng.choose(&["500B", "1kB"])
        });
        if number == 1 && rng.in_range(0..=1) == 1 {
            (group["mix"], group["r"]) = (json!({ "get": 1 }), json!("all"));
        }
        group
    };
    (shares.iter().enumerate().map(group).collect(), max_keys.into())
}

/// Generates a scenario in which `limit` makes recovery take at least a minute.
fn scenario(rng: &mut CaseRng, limit: Bottleneck) -> Json {
    let counts = [100, 300, 1_000, 3_000, 10_000, 50_000, 300_000];
    // Repair and streaming process every key, so only small key counts are fast enough.
    let (clients, keys) =
        random_client_groups(rng, if limit == Bottleneck::HintThrottle { &counts } else { &counts[..5] });
    let (nodes, store) = (rng.in_range(4..=7), STORES[rng.seed as usize % STORES.len()]);
    let mut scenario = json!({
        "version": 1, "seed": rng.seed, "store": store, "clients": clients, "settle": "5s",
        "duration": { "after_recovery": "10s", "at_most": "30min" },
        "cluster": { "nodes": nodes, "anti_entropy": "off" }
    });
    let (cluster, per_second) = (&mut scenario["cluster"], |bytes: f64| json!(format!("{}B/s", bytes.ceil())));
    scenario["script"] = match limit {
        Bottleneck::HintThrottle => {
            let (keeps_all, writes) = (store.is_some_and(|store| store != "riak-3"), RATE * OUTAGE_S / 2.0);
            cluster["hints"] = json!({ "throttle": per_second(if keeps_all { writes } else { writes.min(keys) }) });
            let down = rng.choose_json(json!(["n1", "n3", ["n1", "n2"]]));
            json!([{ "at": "5s", "for": format!("{OUTAGE_S}s"), "crash": { "nodes": down } }])
        }
        Bottleneck::RepairThrottle => {
            cluster["anti_entropy"] = json!({ "every": "never", "depth": 4, "throttle": per_second(5.0 * keys) });
            scenario["duration"] = json!("900s");
            scenario["clients"].as_array_mut().unwrap().iter_mut().for_each(|group| group["stop"] = json!("400s"));
            let at = rng.choose(&["200s", "399s"]);
            json!([{ "at": at, "wipe": { "nodes": "n1" } }, { "at": at, "repair": { "nodes": "n1" } }])
        }
        Bottleneck::TransferThrottle | Bottleneck::Disk => {
            let has_data = rng.in_range(0..=2) > 0;
            let rate = if has_data { keys + f64::from(COLD_KEYS) } else { keys };
            (cluster["spares"], cluster["transfer"]) = (json!(1), json!({ "batch": "4kB" }));
            match limit {
                Bottleneck::Disk => cluster["storage"] = json!({ "throughput": per_second(2.0 * rate) }),
                _ => cluster["transfer"]["throttle"] = per_second(rate),
            }
            if has_data {
                add_cold_data(&mut scenario);
            }
            let spare = format!("n{}", nodes + 1);
            rng.choose_json(
                json!([[{ "at": "200s", "join": { "node": spare } }], [{ "at": "200s", "leave": { "node": "n2" } }]]),
            )
        }
    };
    scenario
}

/// Sets `cluster.data` to the size of the clients' keys plus the cold keys: 1 kB each, plus 32 B for key and version.
fn add_cold_data(scenario: &mut Json) {
    let mut counts = BTreeMap::new();
    for group in scenario["clients"].as_array_mut().unwrap() {
        group["value_size"] = json!("1kB");
        let count = group["keys"]
            .as_object()
            .unwrap()
            .values()
            .find_map(|distribution| distribution["count"].as_u64())
            .unwrap();
        let max_count = counts.entry(group["key_prefix"].to_string()).or_insert(0);
        *max_count = count.max(*max_count);
    }
    scenario["cluster"]["data"] = json!(format!("{}B", 1_032 * (counts.values().sum::<u64>() + u64::from(COLD_KEYS))));
}

/// Simulates every operation and every key. An idle client group provides the cold keys.
fn run_in_full(scenario: &Json, seed: u64) -> RunMetrics {
    let mut scenario = scenario.clone();
    scenario["seed"] = json!(seed);
    if !scenario["cluster"]["data"].take().is_null() {
        let idle = json!({ "name": "idle", "key_prefix": "cold", "keys": { "uniform": { "count": COLD_KEYS } },
            "arrival": { "open": { "rate": "1/h" } }, "mix": { "get": 1 } });
        push(&mut scenario["clients"], idle);
    }
    // Disk throughput limits streams only if `sample` is set, so set it to 1, which simulates everything.
    run(&scenario, &[("sample", "1")])
}

/// Returns the metrics to compare. Failure rates below 1 % count as 1 %, because a sample misses brief failures.
fn metric_values(run: &RunMetrics, scenario: &Json, limit: Bottleneck) -> Vec<(&'static str, SamplingErrorGroup, f64)> {
    let number = |path: &str, client| {
        let value = run.value(&metrics::parse(path).expect("it is a metric"), &Scope { client, ..Scope::default() });
        value.number().unwrap_or_else(|| panic!("{path} is {value:?}\n{scenario}"))
    };
    let mut values: Vec<_> =
        limit.compared_metrics().iter().map(|&(path, quantity)| (path, quantity, number(path, None))).collect();
    for group in (0..scenario["clients"].as_array().expect("it is a list").len() as u16).map(GroupId).map(Some) {
        values.push(("ops.rate", SamplingErrorGroup::Operations, number("ops.rate", group)));
        values.push(("failed", SamplingErrorGroup::Failures, (1.0 - number("ops.success", group)).max(0.01)));
    }
    values
}

/// Returns whether the sampled run has a wrong metric that is not marked as imprecise, and whether any compared metric
/// is marked.
#[allow(clippy::disallowed_macros, reason = "`--nocapture` shows the numbers")]
fn compare_sampled_with_full(seed: u64) -> [bool; 2] {
    use Bottleneck::*;
    let mut rng = CaseRng::new(seed);
    let limit = [HintThrottle, RepairThrottle, HintThrottle, TransferThrottle, HintThrottle, Disk][seed as usize % 6];
    let (scenario, sample) = (scenario(&mut rng, limit), rng.in_range(3..=8).to_string());
    let sampled = run(&scenario, &[("sample", &sample)]);
    let imprecise = imprecise_quantities(&config(&scenario.to_string(), &[("sample", &sample)], seed), &sampled);
    let full = |seed_offset: u64| metric_values(&run_in_full(&scenario, seed + seed_offset), &scenario, limit);
    let (mut full_runs, mut is_wrong, mut is_marked) = (vec![full(0)], false, false);
    for (index, (path, quantity, actual)) in metric_values(&sampled, &scenario, limit).into_iter().enumerate() {
        let expected = full_runs[0][index].2;
        if imprecise.contains(&quantity) {
            is_marked = true;
            println!("seed {seed}, 1 in {sample}: {path} is rough: {actual:.3} for {expected:.3}");
        } else if actual != expected && !(0.85..=1.15).contains(&(actual / expected)) {
            full_runs.extend((full_runs.len() as u64..4).map(full));
            let spread: Vec<f64> = full_runs.iter().map(|numbers| numbers[index].2).collect();
            if spread.iter().all(|full| *full < actual) || spread.iter().all(|full| *full > actual) {
                is_wrong = true;
                println!("seed {seed}, 1 in {sample}: {path} is wrong: {actual:.3} for {spread:.3?}\n{scenario}");
            }
        }
    }
    [is_wrong, is_marked]
}

#[allow(clippy::disallowed_macros, reason = "`--nocapture` shows the numbers")]
fn assert_agreement(seeds: RangeInclusive<u64>, wrong_max: usize, marked_max: usize) {
    let outcomes: Vec<[bool; 2]> = seeds.map(compare_sampled_with_full).collect();
    let [wrong, marked] = [0, 1].map(|which| outcomes.iter().filter(|outcome| outcome[which]).count());
    println!("of {} scenarios, {wrong} are wrong and {marked} are marked as rough", outcomes.len());
    assert!(wrong <= wrong_max && marked <= marked_max);
}

#[test]
#[ignore = "slow: a search"]
fn sampled_runs_match_full_runs_or_are_marked_imprecise() {
    assert_agreement(1..=search_size(4, 12), 1, search_size(2, 4));
}

#[test]
#[ignore = "too slow for CI: takes a minute"]
fn a_hundred_samples_match_full_runs_or_are_marked_imprecise() {
    assert_agreement(1_001..=1_100, 5, 25);
}
