//! Generates random scenarios with unequal nodes, queues that fill up, and overlapping faults on a few nodes.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use dynamo_sim_core::kernel::{Purpose, Stream};
use serde_json::{Value as Json, json};

/// The paper's Dynamo and each store.
pub const STORES: [Option<&str>; 5] =
    [None, Some("cassandra-4.1"), Some("riak-3"), Some("scylladb-6"), Some("cassandra-5.0")];

/// The random number generator for one test case.
pub struct CaseRng {
    pub seed: u64,
    stream: Stream,
}

#[allow(clippy::disallowed_methods, reason = "the variable only says how many cases are drawn")]
pub fn cases(count: u64) -> impl Iterator<Item = CaseRng> {
    let times = std::env::var("RELATIONS_TIMES").map_or(1, |times| times.parse().expect("RELATIONS_TIMES is a count"));
    (1..=count * times).map(CaseRng::new)
}

impl CaseRng {
    pub fn new(seed: u64) -> CaseRng {
        CaseRng { seed, stream: Stream::new(seed, Purpose::Placement, u64::MAX) }
    }

    pub fn in_range(&mut self, range: RangeInclusive<u32>) -> u32 {
        range.start() + self.stream.below(u64::from(range.end() - range.start()) + 1) as u32
    }

    pub fn choose<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.stream.below(choices.len() as u64) as usize].clone()
    }

    /// Returns a random element of a JSON array.
    pub fn choose_json(&mut self, choices: Json) -> Json {
        self.choose(choices.as_array().expect("it is a list"))
    }

    pub fn duration_ms(&mut self, range: RangeInclusive<u32>) -> String {
        format!("{}ms", self.in_range(range))
    }

    /// Returns nodes `n1` … with random capacities.
    pub fn nodes(&mut self, count: u32) -> Vec<Json> {
        (1..=count).map(|node| json!({ "name": format!("n{node}"), "capacity": self.choose(&[1, 1, 2]) })).collect()
    }

    /// Calls [`Self::scenario_for_store`] with a store that rotates with the seed.
    pub fn scenario(&mut self) -> Json {
        let stores = [None, Some("riak-3"), Some("cassandra-4.1"), None, Some("scylladb-6")];
        self.scenario_for_store(stores[self.seed as usize % stores.len()])
    }

    /// Generates a scenario in which clients run for 6 s and all faults end by then. A burst of load fills the queues
    /// as the faults begin.
    pub fn scenario_for_store(&mut self, store: Option<&str>) -> Json {
        let count = self.in_range(3..=6);
        let burst = json!({ "from": "800ms", "for": "1s", "factor": 8 });
        let mut scenario = json!({
            "version": 1, "seed": self.seed, "store": store, "duration": "6s", "script": self.faults(8),
            "cluster": {
                "nodes": self.nodes(count), "racks": self.in_range(1..=3), "cpu": self.choose(&["0s", "6ms"]),
                "anti_entropy": { "every": "5s", "pairs": "in_turn", "depth": 2 },
                "storage": {
                    "read": { "exponential": { "mean": "8ms" } }, "write": "10ms", "workers": self.in_range(1..=2),
                    "queue": self.choose_json(json!([{}, { "limit": 4 }, { "expire_after": "200ms" }]))
                }
            },
            "network": { "within_region": { "uniform": { "min": "200us", "max": "2ms" } } },
            "clients": [{
                "name": "app", "count": 4, "stop": "6s", "arrival": { "open": { "rate": "30/s", "phases": [burst] } },
                "keys": { "uniform": { "count": 200 } }, "mix": { "get": 2, "update": 1, "put": 1 }
            }]
        });
        if store.is_none() {
            self.randomize_mechanisms(&mut scenario);
        } else if store != Some("riak-3") {
            scenario["cluster"]["ring"] = json!({ "random_tokens": { "per_node": 4 } });
        }
        scenario
    }

    /// Samples the options that a store would otherwise set.
    fn randomize_mechanisms(&mut self, scenario: &mut Json) {
        scenario["network"]["connections"] = self.choose_json(json!(["off", "on", { "give_up_after": "1s" }]));
        let cluster = &mut scenario["cluster"];
        cluster["ring"] = self.choose_json(json!([
            { "random_tokens": { "per_node": 4 } },
            { "equal_partitions": { "partitions": 16 } },
            { "equal_partitions": { "partitions": 16, "assignment": "claimed" } }
        ]));
        cluster["placement"] = json!({ "spread": self.choose(&["racks", "partitions"]), "by_capacity": false });
        cluster["replication"] = json!({ "r": self.in_range(1..=3), "w": self.in_range(1..=3), "quorum": self.choose(&["sloppy", "strict"]) });
        cluster["versioning"] = self.choose_json(json!(["vector_clock", "dotted", "last_write_wins"]));
        cluster["detector"] = self.choose_json(json!(["local", "gossiped", "phi", "ping"]));
        cluster["read_repair"] = self.choose_json(json!(["off", "on", { "mode": "blocking" }]));
        cluster["storage"]["workers_per"] = self.choose_json(json!(["node", "partition"]));
    }

    /// Returns up to `count` faults of `n1` and `n2` that begin between 1 and 3 s. Repeated crashes are dropped,
    /// because a script may not crash a named node that is down.
    pub fn faults(&mut self, count: u32) -> Vec<Json> {
        let mut crashed = BTreeSet::new();
        let faults = (0..count).map(|_| self.fault());
        faults.filter(|step| step.get("crash").is_none_or(|crash| crashed.insert(crash["nodes"].to_string()))).collect()
    }

    fn fault(&mut self) -> Json {
        let (node, others) = self.choose(&[("n1", ["n2", "n3"]), ("n2", ["n1", "n3"])]);
        let disk = self.choose(&["kept", "tail_lost", "lost"]);
        let mut step = self.choose_json(json!([
            { "crash": { "nodes": node, "disk": disk } },
            { "crash": { "nodes": node, "silent": true } },
            { "pause": { "nodes": node } },
            { "slow": { "nodes": node, "storage": 2, "network": 5 } },
            { "disk_error": { "nodes": node, "on": "both", "chance": 0.5 } },
            { "cut": { "between": [node, others] } },
            { "cut": { "from": node, "to": others } },
            { "link": { "between": [node, others], "extra": "50ms" } }
        ]));
        (step["at"], step["for"]) = (self.duration_ms(1_000..=3_000).into(), self.duration_ms(50..=2_500).into());
        step
    }

    /// Randomly adds a join, a leave, a replacement or nothing to the script, around the time of the faults.
    pub fn add_membership_change(&mut self, scenario: &mut Json) {
        let count = scenario["cluster"]["nodes"].as_array().expect("they are listed").len();
        let mut step = match self.in_range(0..=4) {
            0 => json!({ "join": { "node": "new", "via": "n3" } }),
            1 if count > 3 => json!({ "leave": { "node": "n2", "via": "n3" } }),
            // ScyllaDB bans a replaced node, which would then keep its hints and suspicions forever.
            2 if scenario["store"] != "scylladb-6" => {
                json!({ "replace": { "node": "n2", "with": "new", "via": "n3" } })
            }
            _ => return,
        };
        step["at"] = self.duration_ms(500..=3_000).into();
        push(&mut scenario["script"], step);
        push(&mut scenario["cluster"]["nodes"], json!({ "name": "new", "member": false }));
        scenario["cluster"]["membership"] = json!({ "commands": "forced" });
    }
}

pub fn push(list: &mut Json, element: Json) {
    list.as_array_mut().expect("it is a list").push(element);
}
