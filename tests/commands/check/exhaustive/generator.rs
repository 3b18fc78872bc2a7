//! Generates random scenarios for the exhaustive search. A third use a store, and a third have several client groups.
//!
//! The search's unit tests also include this file, so it must use nothing from the suite except `TestRng`.

use serde_json::{Value as Json, json};

use super::TestRng;

const PROPERTIES: [&str; 11] = [
    "regular",
    "regular",
    "read_your_writes",
    "monotonic_reads",
    "no_lost_acknowledged_writes",
    "no_lost_acknowledged_writes",
    "no_resurrected_deletes",
    "recreated_keys_survive",
    "convergence",
    "monotonic_writes",
    "writes_follow_reads",
];

/// Returns the range in `STORY_SCENARIOS`, such as `1..300`, or else `1..=default_count`.
#[expect(clippy::disallowed_methods, reason = "it selects the inputs of a test")]
pub fn scenario_numbers(default_count: u64) -> std::ops::RangeInclusive<u64> {
    let given = std::env::var("STORY_SCENARIOS").ok();
    let ends = given.as_ref().map(|range| range.split_once("..").unwrap());
    ends.map_or(1..=default_count, |(first, last)| first.parse().unwrap()..=last.parse().unwrap())
}

#[expect(clippy::disallowed_macros, reason = "with --nocapture it shows how much was compared")]
pub fn print_progress(text: &str) {
    println!("{text}");
}

fn is_one_in(rng: &mut TestRng, ways: u64) -> bool {
    rng.between(1, ways) == 1
}

/// Generates the scenario with the given number.
///
/// A tiny scenario has two replicas and fewer nodes, so that a search without pruning can finish. If `is_tiny` is false
/// and `number` is even and above 1,000, the scenario has three replicas in each of two regions. Searching those takes
/// too long for CI.
pub fn scenario(number: u64, is_tiny: bool) -> Json {
    let rng = &mut TestRng::new(number);
    let (property, has_store) = (rng.pick(&PROPERTIES), number.is_multiple_of(3));
    let deletes = property.contains("delete") || property.contains("recreated") || is_one_in(rng, 8);
    let mut file = json!({
        "version": 2, "duration": "5s", "cluster": cluster(rng, has_store, is_tiny), "expect": [property],
        "network": { "within_region": { "lognormal": { "median": "1ms", "p99": "20ms" } } },
    });
    if has_store {
        file["store"] = rng.pick(&["cassandra-4.1", "cassandra-4.1", "riak-3", "scylladb-6"]).into();
    }
    if deletes && !is_one_in(rng, 3) {
        file["cluster"]["deletes"] = json!({ "tombstone": { "keep": "2s" } });
    }
    let mut places = ["n1", "n2"];
    match rng.between(1, if is_tiny { 1 } else { 6 }) {
        _ if !is_tiny && number > 1_000 && number.is_multiple_of(2) => {
            set_regional_levels(&mut file, rng);
            places = ["region:east", "region:west"];
        }
        2 => {
            (file["cluster"]["nodes"], file["cluster"]["racks"], places) = (6.into(), 3.into(), ["rack:r1", "rack:r2"]);
        }
        3 if file["store"] != "riak-3" => {
            (file["cluster"]["nodes"], file["cluster"]["regions"]) = (4.into(), json!(["east", "west"]));
            let level = rng.pick(&["quorum", "local_quorum"]);
            for (field, value) in [("n", json!({ "per_region": 2 })), ("r", level.into()), ("w", level.into())] {
                file["cluster"]["replication"][field] = value;
            }
            (file["network"]["between_regions"], places) = ("10ms".into(), ["region:east", "region:west"]);
        }
        _ => {}
    }
    file["chaos"] = chaos(rng, places[0]);
    if file["chaos"]["join"].is_object() {
        file["cluster"]["spares"] = 1.into();
    }
    let groups = if number % 3 == 1 { rng.between(2, if is_tiny { 2 } else { 3 }) } else { 1 };
    let keys = rng.pick(&[1, 1, 3]);
    file["clients"] = (0..groups).map(|group| client_group(rng, group, keys, deletes)).collect();
    file
}

fn set_regional_levels(file: &mut Json, rng: &mut TestRng) {
    if file["store"] == "riak-3" {
        file["store"] = "cassandra-4.1".into();
    }
    file["network"]["between_regions"] = "10ms".into();
    let cluster = &mut file["cluster"];
    cluster["nodes"] = 6.into();
    cluster["regions"] = json!(["east", "west"]);
    cluster["replication"]["n"] = json!({ "per_region": 3 });
    cluster["replication"]["r"] = rng.pick(&["local_quorum", "local_quorum", "quorum", "local_one"]).into();
    cluster["replication"]["w"] = rng.pick(&["each_quorum", "each_quorum", "quorum", "local_quorum"]).into();
}

fn cluster(rng: &mut TestRng, has_store: bool, is_tiny: bool) -> Json {
    let levels: &[[u32; 3]] = if is_tiny {
        &[[2, 1, 2], [2, 2, 1], [2, 2, 2], [2, 1, 1]]
    } else {
        &[[3, 2, 2], [3, 2, 2], [3, 2, 2], [3, 1, 3], [3, 3, 1], [3, 2, 3], [2, 1, 2], [3, 1, 1]]
    };
    let [n, r, w] = rng.pick(levels);
    let nodes = if is_tiny { rng.between(2, 3) } else { rng.between(3, 5) };
    let mut cluster = json!({ "nodes": nodes, "replication": { "n": n, "r": r, "w": w } });
    if is_one_in(rng, 3) {
        cluster["storage"] = json!({ "flush": rng.pick(&["before_ack", "5s"]) });
    }
    if has_store {
        return cluster;
    }
    cluster["replication"]["quorum"] = rng.pick(&["strict", "strict", "sloppy"]).into();
    cluster["versioning"] = rng.pick(&["dotted", "dotted", "vector_clock", "last_write_wins", "newest_sibling"]).into();
    let repairs =
        [json!("off"), json!("on"), json!({ "mode": "blocking" }), json!({ "mode": "blocking", "chance": 0.9 })];
    cluster["read_repair"] = rng.pick(&repairs);
    cluster["hints"] = rng.pick(&[json!("on"), json!("on"), json!("off"), json!({ "ttl": "2s" })]);
    cluster["anti_entropy"] = rng.pick(&[json!("off"), json!({ "every": "2s" }), json!({ "every": "2s" })]);
    if is_one_in(rng, 3) {
        cluster["reads"] = json!({ "ask": "needed", "order": rng.pick(&["list", "random"]) });
    }
    if is_one_in(rng, 4) {
        cluster["coordination"] = json!({ "write_coordinator": rng.pick(&["first", "contacted"]) });
    }
    cluster
}

/// Generates a `chaos` section with two fault classes. The first may be restricted to `place`, which selects a node,
/// rack or region, such as `rack:r1`.
fn chaos(rng: &mut TestRng, place: &str) -> Json {
    let (mut chaos, mut classes) = (json!({ "present": 1, "down_at_once": 2 }), Vec::new());
    while classes.len() < 2 {
        let class = rng.pick(&["crash", "crash", "pause", "cut", "cut", "link", "wipe", "wipe", "skew", "join"]);
        chaos[class] = json!({ "every": { "exponential": { "mean": "1500ms" } } });
        classes.extend((!classes.contains(&class)).then_some(class));
    }
    if is_one_in(rng, 2) && classes[0] != "join" {
        chaos[classes[0]]["among"] = place.into();
    }
    chaos["faults"] = classes.into();
    chaos
}

fn client_group(rng: &mut TestRng, number: u64, keys: u32, deletes: bool) -> Json {
    let mixes =
        [json!({ "get": 1, "put": 1 }), json!({ "get": 1, "update": 1 }), json!({ "get": 1 }), json!({ "put": 1 })];
    let mut mix = rng.pick(&mixes[..if number == 0 { 2 } else { 4 }]);
    if deletes && number == 0 {
        mix["delete"] = 1.into();
    }
    let mut group = json!({
        "name": format!("g{number}"), "count": rng.pick(&[1, 3, 3]), "keys": keys, "mix": mix,
        "arrival": { "closed": { "think": { "exponential": { "mean": "40ms" } } } },
    });
    let rarer = [("context", json!("last_read")), ("one_at_a_time", json!(true)), ("routing", json!("ring_aware"))];
    for (field, value) in rarer {
        if is_one_in(rng, 5) {
            group[field] = value;
        }
    }
    group
}
