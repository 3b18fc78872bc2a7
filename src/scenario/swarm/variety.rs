//! What seeds of the built-in profile draw beside its main choices: limits, periods, timeouts, other rings, workloads and
//! networks, and the faults that only a script can make.
//!
//! Each is rare, so that most properties stay guaranteed in most seeds. A test lists the fields that no seed draws.

use serde_json::{Value as Json, json};

use super::draws::Draws;
use super::stores::{is_on, put};
use crate::kernel::time::Span;
use crate::scenario::json::Node;

/// Sets a path to one of `values` in `percent` per cent of the seeds. Returns whether it did.
fn vary(draws: &mut Draws, percent: u64, path: &str, values: Json) -> bool {
    let mut stream = draws.stream(&format!("variety.{path}"));
    let values = if stream.below(100) < percent { values.as_array() } else { None };
    values.map(|values| put(draws, path, values[stream.below(values.len() as u64) as usize].clone())).is_some()
}

fn drawn(draws: &Draws, path: &str) -> Json {
    draws.get::<Node>(path).map_or(Json::Null, |node| node.to_json())
}

/// Whether availability may still be guaranteed after the draws so far. Such seeds keep the settings that it needs.
fn is_available(draws: &Draws) -> bool {
    drawn(draws, "cluster.detector") == "perfect" && !is_on(draws, "chaos.link") && !is_on(draws, "chaos.slow")
}

/// Draws the rarer settings. `is_register` keeps the settings that linearizability needs, and `is_free` means that no
/// other draws depend on replication or regions.
pub(super) fn draw(draws: &mut Draws, is_register: bool, is_free: bool) {
    draw_times(draws);
    draw_repair(draws);
    draw_storage(draws);
    draw_placement(draws);
    draw_network(draws);
    draw_faults(draws);
    if is_register {
        return;
    }
    draw_versions(draws);
    draw_workload(draws);
    draw_overload(draws);
    if is_free {
        draw_replication(draws);
    }
}

fn draw_times(draws: &mut Draws) {
    vary(draws, 15, "cluster.coordination.timeout", json!(["30ms", "150ms", "300ms", "300ms", "never"]));
    vary(draws, 20, "cluster.coordination.peer_timeout", json!(["3ms", "10ms", "30ms", "2s", "never"]));
    vary(draws, 15, "clients.users.timeout", json!(["20ms", "200ms", "800ms", "never"]));
    let local = json!({ "local": { "failures": 2, "retry_every": "300ms" } });
    let gossiped = json!({ "gossiped": { "failures": 2, "retry_every": "2s" } });
    let phi = json!({ "phi": { "threshold": 1, "window": 5, "heartbeat_every": "2s" } });
    if !is_available(draws) {
        vary(draws, 10, "cluster.detector", json!([local, gossiped, phi]));
    }
    vary(draws, 15, "cluster.membership.gossip_every", json!(["700ms", "2s", "2s", "3s", "never"]));
    vary(draws, 10, "cluster.membership.fan_out", json!([2, 2, 9]));
    vary(draws, 15, "cluster.membership.rounds", json!(["together"]));
    vary(draws, 10, "cluster.membership.seeds", json!([["n1"], ["n2", "n3"]]));
}

fn draw_repair(draws: &mut Draws) {
    if is_on(draws, "cluster.hints") {
        vary(draws, 15, "cluster.hints.throttle", json!(["300B/s", "2kB/s"]));
        vary(draws, 6, "cluster.hints.max_per_node", json!([1, 2]));
        vary(draws, 5, "cluster.hints.ttl", json!(["500ms", "3s"]));
        vary(draws, 2, "cluster.hints.scan_every", json!(["never"]));
        if drawn(draws, "cluster.hints")["recovered_node"] == "waits" {
            vary(draws, 50, "cluster.hints.wait_at_most", json!(["400ms", "2500ms"]));
        }
    }
    if is_on(draws, "cluster.read_repair") {
        vary(draws, 25, "cluster.read_repair.wait", json!(["0s", "2ms", "20ms", "500ms"]));
    }
    if is_on(draws, "cluster.anti_entropy") {
        vary(draws, 15, "cluster.anti_entropy.throttle", json!(["2kB/s", "20kB/s"]));
        vary(draws, 15, "cluster.anti_entropy.depth", json!([0, 1, 7]));
        vary(draws, 2, "cluster.anti_entropy.every", json!(["never"]));
    }
}

fn draw_storage(draws: &mut Draws) {
    if vary(draws, 12, "cluster.storage.read", json!(["500us", "1ms"])) {
        put(draws, "cluster.storage.write", json!("1500us"));
    }
    let storage = drawn(draws, "cluster.storage");
    if storage["write"].is_null() && drawn(draws, "cluster.storage.write").is_null() {
        return;
    }
    vary(draws, 40, "cluster.storage.workers", json!([2, 4, "unlimited"]));
    vary(draws, 15, "cluster.storage.throughput", json!(["300kB/s", "5MB/s"]));
    vary(draws, 25, "cluster.storage.cache", json!([{ "count": 3, "hit": "20us" }]));
    let admission = json!({ "admission": { "target": "2ms", "percentile": 0.9, "over": "5s", "slices": 3 } });
    vary(draws, 40, "cluster.storage.background", json!([{ "slices": { "count": 1 } }, admission]));
    if !storage["buffer"].is_null() || storage["flush"].is_string() {
        vary(draws, 60, "cluster.storage.buffer", json!([{ "count": 2, "durable_copies": 1 }, { "count": 1 }]));
    }
}

fn draw_placement(draws: &mut Draws) {
    let striped = json!({ "equal_partitions": { "partitions": 16, "assignment": "striped" } });
    vary(draws, 10, "cluster.ring", json!([striped, { "random_tokens": { "per_node": 1 } }]));
    vary(draws, 15, "cluster.placement.hash", json!(["murmur3", "siphash"]));
    vary(draws, 15, "cluster.placement.boundary", json!(["at_or_after", "after"]));
    vary(draws, 10, "cluster.placement.by_capacity", json!([false]));
}

fn draw_network(draws: &mut Draws) {
    let long_tails = json!([{ "pareto": { "scale": "300us", "shape": 1.2 } }, { "lognormal": { "median": "500us", "p99": "60ms" } }]);
    vary(draws, 12, "network.within_region", long_tails);
    vary(draws, 5, "network.within_rack", json!(["100us"]));
    vary(draws, 8, "network.client", json!(["3ms", { "exponential": { "mean": "2ms" } }]));
    vary(draws, 8, "network.duplicate", json!([0.01, 0.2]));
    vary(draws, 5, "network.bandwidth", json!(["1MB/s", "10MB/s"]));
    vary(draws, 8, "network.fifo", json!([true]));
    if !is_available(draws) {
        let soon = json!({ "give_up_after": "2s" });
        vary(
            draws,
            15,
            "network.connections",
            json!(["on", soon, { "give_up_after": "5s", "give_up_suspects": true }]),
        );
        if is_on(draws, "network.connections") && draws.stream("variety.reconnect_every").chance(0.5) {
            put(draws, "network.reconnect_every", json!("300ms"));
        }
        let linux = json!({ "give_up_after": "3s", "recovers_losses": true, "adds_round_trip": true });
        if is_on(draws, "network.connections") && draws.stream("variety.recovers_losses").chance(0.4) {
            put(draws, "network.connections", linux);
        }
        if draws.stream("variety.close_on_crash").chance(0.2) && is_on(draws, "chaos.crash") {
            let mut rules = Some(drawn(draws, "network.connections")).filter(Json::is_object).unwrap_or(json!({}));
            rules["close_on_crash"] = json!(true);
            put(draws, "network.connections", rules);
        }
    }
    let both_ways = json!([{ "between": ["n1", "n2"], "delay": "8ms", "duplicate": 0.1, "fifo": true }]);
    let one_way = json!([{ "from": "n2", "to": "n3", "loss": 0.1, "bandwidth": "200kB/s" }]);
    if !is_available(draws) {
        vary(draws, 4, "network.loss", json!([0.002, 0.03]));
        vary(draws, 5, "network.links", json!([both_ways, both_ways, one_way]));
    }
}

fn draw_faults(draws: &mut Draws) {
    if is_on(draws, "chaos.link") {
        // Factors of overlapping faults multiply, and a `fifo` link must be free again before the run ends.
        vary(draws, 25, "chaos.link.slower", json!([3, 10]));
        vary(draws, 25, "chaos.link.extra", json!([{ "exponential": { "mean": "80ms" } }, "1200ms"]));
    }
    if is_on(draws, "chaos.slow") {
        // At this factor, storing a batch takes longer than its sender waits if no report arrives.
        vary(draws, 20, "chaos.slow.storage", json!([400]));
    }
    if is_on(draws, "chaos.skew") {
        vary(draws, 40, "chaos.skew.by", json!(["20ms", "15s"]));
    }
    if is_on(draws, "chaos.wipe") {
        vary(draws, 40, "chaos.wipe.fraction", json!([0.3]));
    }
    for class in ["crash", "pause", "slow", "link", "skew", "wipe", "leave"] {
        if is_on(draws, &format!("chaos.{class}")) {
            vary(draws, 10, &format!("chaos.{class}.among"), json!([["n1", "n2", "n3"]]));
        }
    }
}

fn draw_versions(draws: &mut Draws) {
    let newest = |clock, tick| json!({ "last_write_wins": { "clock": clock, "tick": tick } });
    let old_identity = [
        json!({ "dotted": { "new_id_after_wipe": false } }),
        json!({ "vector_clock": { "new_id_after_wipe": false } }),
    ];
    let from_context = json!({ "vector_clock": { "next": "context" } });
    let others = json!([newest("wall", "1ms"), newest("node", "1s"), from_context, old_identity[0], old_identity[1]]);
    vary(draws, 8, "cluster.versioning", others);
    // A merged clock must know of the writes that wait for storage.
    if !drawn(draws, "cluster.storage.write").is_null() {
        vary(
            draws,
            12,
            "cluster.versioning",
            json!([{ "vector_clock": { "next": "merged", "max_entries": "unlimited" } }]),
        );
    }
    vary(draws, 8, "cluster.deletes", json!([{ "tombstone": { "keep": "300ms" } }, { "tombstone": { "keep": "2s" } }]));
}

fn draw_workload(draws: &mut Draws) {
    // More keys than a batch of hints, of an exchange or of a transfer has room for.
    let many = json!({ "uniform": { "count": 300 } });
    let skewed = [
        json!({ "zipf": { "count": 100, "exponent": 0.8 } }),
        json!({ "hot": { "count": 100, "hot": 2, "share": 0.7 } }),
    ];
    let growing = [json!({ "latest": { "count": 10, "exponent": 1.2 } }), json!("new")];
    let keys =
        json!([many, many, many, skewed[0], skewed[1], { "sequential": { "count": 100 } }, growing[0], growing[1]]);
    if vary(draws, if is_on(draws, "chaos.join") { 40 } else { 12 }, "clients.users.keys", keys) {
        put(draws, "clients.readers.keys", drawn(draws, "clients.users.keys"));
    }
    if drawn(draws, "clients.users.keys") == skewed[0] && vary(draws, 50, "clients.users.scrambled", json!([true])) {
        put(draws, "clients.readers.scrambled", json!(true));
    }
    vary(draws, 3, "clients.users.fan_out", json!([1, 2]));
    vary(draws, 4, "clients.readers.fan_out", json!([2, 4]));
    vary(draws, 2, "clients.readers.key_prefix", json!(["other"]));
    if vary(draws, 10, "clients.users.preload", json!([false])) {
        put(draws, "clients.readers.preload", json!(false));
    }
    let merges = json!([{ "blob": { "merge": "first" } }, { "set": { "merge": "newest" } }, { "counter": { "merge": "newest" } }]);
    if vary(draws, 6, "clients.users.data", merges) {
        put(draws, "clients.readers.data", drawn(draws, "clients.users.data"));
    }
    if vary(
        draws,
        12,
        "clients.users.mix",
        json!([{ "get": 0.2, "update": 0.3, "delete": 0.1, "write_then_read": 0.4 }]),
    ) {
        vary(draws, 50, "clients.users.read_after", json!([{ "exponential": { "mean": "3ms" } }]));
    } else if drawn(draws, "clients.users.data").to_string().contains("set") {
        vary(draws, 15, "clients.users.mix", json!([{ "get": 0.3, "update": 0.4, "remove": 0.3 }]));
    }
    vary(draws, 10, "clients.users.value_size", json!([{ "uniform": { "min": "1B", "max": "2kB" } }]));
    vary(draws, 5, "clients.users.one_at_a_time", json!([true]));
    let balancers = json!([{ "load_balancer": { "pick": "in_turn" } }, { "load_balancer": { "failover": "never" } }]);
    vary(draws, 6, "clients.users.routing", balancers);
    vary(
        draws,
        10,
        "clients.readers.routing",
        json!([{ "ring_aware": { "poll": "300ms" } }, { "client_driven": { "poll": "1s" } }]),
    );
    vary(draws, 15, "clients.readers.retries", json!([1, 3]));
    vary(draws, 5, "clients.readers.failures_known", json!([{ "by_effects": { "reconnect": "200ms" } }]));
}

/// Queues that shed, and clients that hedge, back off or have a budget.
fn draw_overload(draws: &mut Draws) {
    let takes_time =
        !drawn(draws, "cluster.storage")["write"].is_null() || !drawn(draws, "cluster.storage.write").is_null();
    if takes_time && !is_available(draws) {
        vary(draws, 20, "cluster.storage.queue.limit", json!([0, 1, 4]));
        vary(draws, 20, "cluster.storage.queue.expire_after", json!(["500us", "4ms"]));
    }
    if !is_available(draws) {
        let limits = json!([
            { "limit": 1, "queue": 0 },
            { "limit": 1, "timeout": "60ms" },
            { "limit": 2, "queue": 2, "timeout": "700ms" },
            { "limit": 3, "queue": 1 }
        ]);
        vary(draws, 10, "cluster.coordination.admission", limits);
    }
    vary(draws, 15, "cluster.coordination.propagates_deadline", json!([true]));
    let backoff = |jitter| json!({ "base": "5ms", "cap": "40ms", "jitter": jitter });
    let budget = json!({ "ratio": 0.05, "burst": 2 });
    let retries = json!([
        { "times": 4, "backoff": backoff("none") },
        { "times": 2, "backoff": backoff("equal"), "to": "next" },
        { "times": 3, "backoff": backoff("decorrelated"), "to": "same" },
        { "times": 3, "backoff": "on", "budget": "on" },
        { "times": 2, "budget": budget },
        { "times": 1, "on": ["refused", "timeout"] }
    ]);
    let percentile =
        json!({ "percentile": 0.8, "at_least": "1ms", "at_most": "50ms", "every": "200ms", "half_life": "1s" });
    vary(draws, 16, "clients.users.retries", retries);
    if drawn(draws, "cluster.coordination")["conflicts"] == "refused" {
        let paced = json!({ "times": 3, "on": ["refused"], "backoff": backoff("full"), "budget": budget });
        vary(draws, 30, "clients.users.retries", json!([{ "times": 2, "on": ["refused", "timeout"] }, paced]));
    }
    vary(draws, 10, "clients.users.hedge", json!(["always", "2ms", "30ms", percentile]));
}

fn draw_replication(draws: &mut Draws) {
    let sizes = [(1, 1, 1), (2, 1, 1), (2, 1, 2), (2, 2, 1), (3, 1, 1), (4, 2, 3), (4, 2, 2), (5, 3, 3), (5, 2, 4)];
    let mut stream = draws.stream("variety.replication");
    if stream.chance(0.3) {
        let (n, r, w) = sizes[stream.below(sizes.len() as u64) as usize];
        for (field, value) in [("n", n), ("r", r), ("w", w)] {
            put(draws, &format!("cluster.replication.{field}"), json!(value));
        }
    } else if vary(draws, 10, "clients.users.n", json!([3, 4])) {
        vary(draws, 50, "clients.users.w", json!([1, 3, "quorum", "all"]));
        vary(draws, 50, "clients.readers.r", json!([1, 3, "quorum", "all"]));
        vary(draws, 50, "clients.readers.quorum", json!(["strict", "sloppy"]));
    } else if (drawn(draws, "cluster.replication.r"), drawn(draws, "cluster.replication.w")) == (json!(2), json!(2)) {
        vary(draws, 10, "cluster.replication.own_ack", json!(["ignore"]));
    }
    vary(draws, 10, "cluster.placement.spread", json!(["racks", "nodes"]));
    vary(draws, 4, "cluster.ring", json!(["modulo"]));
    if vary(draws, 8, "cluster.regions", json!([["east", "west"]])) {
        put(draws, "cluster.racks", json!(2));
        put(draws, "network.between_regions", json!("5ms"));
        vary(draws, 50, "clients.users.location", json!(["region:east", "nowhere"]));
    }
}

/// What depends on the length of the run: arrivals, windows, and a script.
pub(super) fn draw_schedule(draws: &mut Draws, is_register: bool) {
    let run = draws.chaos_for;
    let part = |share: f64| json!(format!("{}us", (run.0 as f64 * share / 1e3) as u64));
    vary(draws, 10, "windows", json!([{ "middle": { "from": part(0.25), "to": part(0.6) } }]));
    vary(draws, 5, "warmup", json!([part(0.1)]));
    vary(draws, 5, "clients.readers.start", json!([part(0.3)]));
    vary(draws, 5, "clients.readers.stop", json!([part(0.7)]));
    let mut script = Vec::new();
    for task in ["gossip", "anti_entropy", "hints"] {
        let is_possible = task == "gossip" || is_on(draws, &format!("cluster.{task}"));
        if is_possible && draws.stream(&format!("variety.run.{task}")).chance(0.05) {
            script.push(json!({ "at": part(0.5), "run": { "task": task, "node": "n1", "with": "n3" } }));
        }
    }
    if is_on(draws, "cluster.anti_entropy") && draws.stream("variety.repair").chance(0.04) {
        let repeat = json!({ "every": part(0.3), "times": 2 });
        let with = draws.choose("variety.repair.with", &[(2, json!(null)), (1, json!(["n1", "n3"]))]);
        script.push(json!({ "at": part(0.4), "repeat": repeat, "repair": { "nodes": "all", "with": with } }));
    }
    let mut stream = draws.stream("variety.script");
    let mut at = || part(0.1 + 0.6 * stream.unit());
    if draws.stream("variety.disk_error").chance(0.2) && !is_available(draws) {
        for node in ["n1", "n3"] {
            let on = draws.choose(&format!("variety.on.{node}"), &[(1, "read"), (1, "write"), (1, "both")]);
            let chance = draws.choose(&format!("variety.chance.{node}"), &[(1, 1.0), (1, 0.3)]);
            script.push(
                json!({ "at": at(), "for": part(0.25), "disk_error": { "nodes": node, "on": on, "chance": chance } }),
            );
        }
    }
    if !is_register {
        let rate = format!("{:.2}/s", 1_000.0 / run.as_secs());
        let burst = json!([{ "from": part(0.2), "for": part(0.1), "every": part(0.4), "factor": 3 }]);
        let arrivals =
            json!([{ "open": { "rate": rate } }, { "open": { "rate": rate, "spacing": "even", "phases": burst } }]);
        vary(draws, 8, "clients.users.arrival", arrivals);
    }
    if !is_register {
        if draws.stream("variety.replicate").chance(0.04) {
            let copies = draws.choose("variety.replicate.n", &[(1, 2), (1, 4)]);
            let is_regional = draws.drawn.iter().any(|(path, _)| path == "cluster.replication.n.per_region");
            let n = if is_regional { json!({ "per_region": copies }) } else { json!(copies) };
            script.push(json!({ "at": part(0.35), "replicate": { "n": n } }));
        }
        draw_changes(draws, &mut script, (at(), Span(run.0 / 4)));
        if drawn(draws, "cluster.transfer.leftovers") == "kept" && draws.stream("variety.cleanup").chance(0.5) {
            script.push(json!({ "at": part(0.9), "cleanup": { "nodes": "all" } }));
        }
    }
    if !script.is_empty() {
        put(draws, "script", Json::Array(script));
    }
}

/// Membership changes that chaos does not draw, and the limits of transfers.
fn draw_changes(draws: &mut Draws, script: &mut Vec<Json>, (at, outage): (Json, Span)) {
    let is_scripted = !is_on(draws, "chaos.join") && draws.stream("variety.changes").chance(0.2);
    if is_scripted {
        put(draws, "cluster.spares", json!(1));
        let nodes = drawn(draws, "cluster.nodes");
        let spare =
            format!("n{}", nodes.as_array().map_or_else(|| nodes.as_u64().unwrap_or(0), |all| all.len() as u64) + 1);
        let replace = json!({ "name": "change", "at": at, "replace": { "node": "n2", "with": spare } });
        let leave = json!({ "name": "change", "at": at, "leave": { "node": "n2" } });
        let join = json!({ "name": "change", "at": at, "join": { "node": spare } });
        // With five copies on five nodes none may leave.
        let may_leave = u64::from(drawn(draws, "cluster.replication.n") != 5);
        let change = draws.choose("variety.change", &[(3, replace), (2 * may_leave, leave), (1, join)]);
        let dies = json!({ "at": at, "crash": { "nodes": "n2", "disk": "lost" } });
        let returns = json!({ "at": at, "for": format!("{}ns", outage.0), "crash": { "nodes": "n2" } });
        // Only a node that leaves or is replaced may be lost for good.
        let weight_of_death = if change["join"].is_null() { 2 } else { 0 };
        let fate = draws.choose("variety.fate", &[(2, None), (weight_of_death, Some(dies)), (1, Some(returns))]);
        script.extend([change].into_iter().chain(fate));
        vary(draws, 40, "cluster.membership.replaced_nodes", json!(["banned"]));
    }
    if is_scripted || is_on(draws, "chaos.join") {
        vary(draws, 60, "cluster.transfer.batch", json!(["1B", "400B", "2kB"]));
        vary(draws, 30, "cluster.transfer.throttle", json!(["1kB/s", "10kB/s"]));
    }
}
