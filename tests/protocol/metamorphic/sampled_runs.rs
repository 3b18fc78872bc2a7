//! A sampled run has the durations and counts of the full one, or names them as rough.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use dynamo_sim::campaign::runs::rough::{SamplingErrorGroup, rough_quantities};
use dynamo_sim::kernel::ids::GroupId;
use dynamo_sim::measure::{Measured, Scope};
use dynamo_sim::scenario::metrics;
use serde_json::{Value as Json, json};

use super::generator::{Draws, STORES, push};
use super::run;
use crate::common::{config, search_size};

/// The operations a second of all groups, and the seconds of an outage.
const RATE: f64 = 30.0;
const OUTAGE_S: f64 = 600.0;
const COLD_KEYS: u32 = 5_000;

/// What decides how long the cluster takes.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Limit {
    HintThrottle,
    RepairThrottle,
    TransferThrottle,
    Disk,
}

impl Limit {
    fn compared(self) -> &'static [(&'static str, SamplingErrorGroup)] {
        match self {
            Limit::HintThrottle => &[
                ("recovered.after", SamplingErrorGroup::Recovery),
                ("hints.created", SamplingErrorGroup::Hints),
                ("hints.delivered", SamplingErrorGroup::Hints),
                ("divergent_keys.max", SamplingErrorGroup::DifferingKeys),
            ],
            Limit::RepairThrottle => &[
                ("recovery.time", SamplingErrorGroup::Repair),
                ("anti_entropy.keys", SamplingErrorGroup::Repair),
                ("divergent_keys.max", SamplingErrorGroup::DifferingKeys),
            ],
            Limit::TransferThrottle | Limit::Disk => {
                &[("movement.time", SamplingErrorGroup::Movement), ("movement.bytes", SamplingErrorGroup::Movement)]
            }
        }
    }
}

/// One to three groups of unequal rates, and the number of keys of the largest.
fn groups(draws: &mut Draws, counts: &[u32]) -> (Vec<Json>, f64) {
    let (shares, mut most) = (draws.one_of(&[&[1.0][..], &[0.85, 0.15], &[0.6, 0.25, 0.15]]), 0);
    let group = |(number, share): (usize, &f64)| {
        let count = draws.one_of(counts);
        most = most.max(count);
        let keys = draws.choice(json!([
            { "uniform": { "count": count } }, { "sequential": { "count": count } }, { "zipf": { "count": count } },
            { "hot": { "count": count, "hot": count / 20, "share": 0.8 } }
        ]));
        let mut group = json!({
            "name": format!("g{number}"), "key_prefix": draws.one_of(&["k", "k", "other"]), "keys": keys,
            "arrival": { "open": { "rate": format!("{}/s", RATE * share) } },
            "mix": { "get": 1, "put": draws.number(1..=4) }, "value_size": draws.one_of(&["500B", "1kB"])
        });
        if number == 1 && draws.number(0..=1) == 1 {
            (group["mix"], group["r"]) = (json!({ "get": 1 }), json!("all"));
        }
        group
    };
    (shares.iter().enumerate().map(group).collect(), most.into())
}

/// A scenario in which the limit makes the recovery take a minute or more.
fn scenario(draws: &mut Draws, limit: Limit) -> Json {
    let counts = [100, 300, 1_000, 3_000, 10_000, 50_000, 300_000];
    // A repair or a stream handles every key, which only few make cheap enough.
    let (clients, keys) = groups(draws, if limit == Limit::HintThrottle { &counts } else { &counts[..5] });
    let (nodes, store) = (draws.number(4..=7), STORES[draws.seed as usize % STORES.len()]);
    let mut scenario = json!({
        "version": 1, "seed": draws.seed, "store": store, "clients": clients, "settle": "5s",
        "duration": { "after_recovery": "10s", "at_most": "30min" },
        "cluster": { "nodes": nodes, "anti_entropy": "off" }
    });
    let (cluster, per_second) = (&mut scenario["cluster"], |bytes: f64| json!(format!("{}B/s", bytes.ceil())));
    scenario["script"] = match limit {
        Limit::HintThrottle => {
            let (keeps_all, writes) = (store.is_some_and(|store| store != "riak-3"), RATE * OUTAGE_S / 2.0);
            cluster["hints"] = json!({ "throttle": per_second(if keeps_all { writes } else { writes.min(keys) }) });
            let down = draws.choice(json!(["n1", "n3", ["n1", "n2"]]));
            json!([{ "at": "5s", "for": format!("{OUTAGE_S}s"), "crash": { "nodes": down } }])
        }
        Limit::RepairThrottle => {
            cluster["anti_entropy"] = json!({ "every": "never", "depth": 4, "throttle": per_second(5.0 * keys) });
            scenario["duration"] = json!("900s");
            scenario["clients"].as_array_mut().unwrap().iter_mut().for_each(|group| group["stop"] = json!("400s"));
            let at = draws.one_of(&["200s", "399s"]);
            json!([{ "at": at, "wipe": { "nodes": "n1" } }, { "at": at, "repair": { "nodes": "n1" } }])
        }
        Limit::TransferThrottle | Limit::Disk => {
            let has_data = draws.number(0..=2) > 0;
            let rate = if has_data { keys + f64::from(COLD_KEYS) } else { keys };
            (cluster["spares"], cluster["transfer"]) = (json!(1), json!({ "batch": "4kB" }));
            match limit {
                Limit::Disk => cluster["storage"] = json!({ "throughput": per_second(2.0 * rate) }),
                _ => cluster["transfer"]["throttle"] = per_second(rate),
            }
            if has_data {
                add_cold_data(&mut scenario);
            }
            let spare = format!("n{}", nodes + 1);
            draws.choice(
                json!([[{ "at": "200s", "join": { "node": spare } }], [{ "at": "200s", "leave": { "node": "n2" } }]]),
            )
        }
    };
    scenario
}

/// Sets `cluster.data` to the keys of the clients and the cold ones. Each has 1 kB, and 32 B for its key and version.
fn add_cold_data(scenario: &mut Json) {
    let mut counts = BTreeMap::new();
    for group in scenario["clients"].as_array_mut().unwrap() {
        group["value_size"] = json!("1kB");
        let count = group["keys"].as_object().unwrap().values().find_map(|law| law["count"].as_u64()).unwrap();
        let most = counts.entry(group["key_prefix"].to_string()).or_insert(0);
        *most = count.max(*most);
    }
    scenario["cluster"]["data"] = json!(format!("{}B", 1_032 * (counts.values().sum::<u64>() + u64::from(COLD_KEYS))));
}

/// Simulates every operation and every key, so an idle group brings the cold ones.
fn run_in_full(scenario: &Json, seed: u64) -> Measured {
    let mut scenario = scenario.clone();
    scenario["seed"] = json!(seed);
    if !scenario["cluster"]["data"].take().is_null() {
        let idle = json!({ "name": "idle", "key_prefix": "cold", "keys": { "uniform": { "count": COLD_KEYS } },
            "arrival": { "open": { "rate": "1/h" } }, "mix": { "get": 1 } });
        push(&mut scenario["clients"], idle);
    }
    // Without `sample`, disks would not limit streams.
    run(&scenario, &[("sample", "1")])
}

/// The numbers that are compared. Shares of failures below 1 % count as 1 %, since a sample misses brief failures.
fn numbers(run: &Measured, scenario: &Json, limit: Limit) -> Vec<(&'static str, SamplingErrorGroup, f64)> {
    let number = |path: &str, client| {
        let value = run.value(&metrics::parse(path).expect("it is a metric"), &Scope { client, ..Scope::default() });
        value.number().unwrap_or_else(|| panic!("{path} is {value:?}\n{scenario}"))
    };
    let mut all: Vec<_> =
        limit.compared().iter().map(|&(path, quantity)| (path, quantity, number(path, None))).collect();
    for group in (0..scenario["clients"].as_array().expect("it is a list").len() as u16).map(GroupId).map(Some) {
        all.push(("ops.rate", SamplingErrorGroup::Operations, number("ops.rate", group)));
        all.push(("failed", SamplingErrorGroup::Failures, (1.0 - number("ops.success", group)).max(0.01)));
    }
    all
}

/// Whether the sample has a wrong number that it does not call rough, and whether it calls any compared number rough.
#[allow(clippy::disallowed_macros, reason = "`--nocapture` shows the numbers")]
fn compare(seed: u64) -> [bool; 2] {
    use Limit::*;
    let mut draws = Draws::new(seed);
    let limit = [HintThrottle, RepairThrottle, HintThrottle, TransferThrottle, HintThrottle, Disk][seed as usize % 6];
    let (scenario, sample) = (scenario(&mut draws, limit), draws.number(3..=8).to_string());
    let sampled = run(&scenario, &[("sample", &sample)]);
    let rough = rough_quantities(&config(&scenario.to_string(), &[("sample", &sample)], seed), &sampled);
    let full = |more: u64| numbers(&run_in_full(&scenario, seed + more), &scenario, limit);
    let (mut full_runs, mut is_wrong, mut is_marked) = (vec![full(0)], false, false);
    for (at, (path, quantity, found)) in numbers(&sampled, &scenario, limit).into_iter().enumerate() {
        let wanted = full_runs[0][at].2;
        if rough.contains(&quantity) {
            is_marked = true;
            println!("seed {seed}, 1 in {sample}: {path} is rough: {found:.3} for {wanted:.3}");
        } else if found != wanted && !(0.85..=1.15).contains(&(found / wanted)) {
            full_runs.extend((full_runs.len() as u64..4).map(full));
            let spread: Vec<f64> = full_runs.iter().map(|numbers| numbers[at].2).collect();
            if spread.iter().all(|full| *full < found) || spread.iter().all(|full| *full > found) {
                is_wrong = true;
                println!("seed {seed}, 1 in {sample}: {path} is wrong: {found:.3} for {spread:.3?}\n{scenario}");
            }
        }
    }
    [is_wrong, is_marked]
}

#[allow(clippy::disallowed_macros, reason = "`--nocapture` shows the numbers")]
fn assert_agreement(seeds: RangeInclusive<u64>, wrong_max: usize, marked_max: usize) {
    let outcomes: Vec<[bool; 2]> = seeds.map(compare).collect();
    let [wrong, marked] = [0, 1].map(|which| outcomes.iter().filter(|outcome| outcome[which]).count());
    println!("of {} scenarios, {wrong} are wrong and {marked} are marked as rough", outcomes.len());
    assert!(wrong <= wrong_max && marked <= marked_max);
}

#[test]
#[ignore = "slow: a search"]
fn some_sampled_runs_match_their_full_runs_or_are_marked_as_imprecise() {
    assert_agreement(1..=search_size(4, 12), 1, search_size(2, 4));
}

#[test]
#[ignore = "too slow for CI: takes a minute"]
fn a_hundred_sampled_runs_match_their_full_runs_or_are_marked_as_imprecise() {
    assert_agreement(1_001..=1_100, 5, 25);
}
