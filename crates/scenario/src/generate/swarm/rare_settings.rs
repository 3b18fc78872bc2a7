//! Samples the less common settings of the built-in profile: limits, periods, timeouts, other rings, workloads and
//! networks, and faults that only a script can inject.
//!
//! Each is rare, so that most properties stay guaranteed in most seeds. A test lists the fields that no seed samples.

use dynamo_sim_core::kernel::Span;
use serde_json::{Value as Json, json};

use super::sampler::FieldSampler;
use super::stores::{is_enabled, set_json};
use crate::syntax::json::Node;

/// Sets a path to one of `values` in `percent` per cent of the seeds. Returns whether it did.
fn vary(sampler: &mut FieldSampler, percent: u64, path: &str, values: Json) -> bool {
    let mut stream = sampler.stream(&format!("variety.{path}"));
    let values = if stream.below(100) < percent { values.as_array() } else { None };
    values.map(|values| set_json(sampler, path, values[stream.below(values.len() as u64) as usize].clone())).is_some()
}

/// Returns the value that was set for exactly this path, or `null`.
fn get_json(sampler: &FieldSampler, path: &str) -> Json {
    sampler.get::<Node>(path).map_or(Json::Null, |node| node.to_json())
}

/// Returns whether the values sampled so far still allow availability to be guaranteed. If so, callers avoid settings
/// that would void that guarantee.
fn may_guarantee_availability(sampler: &FieldSampler) -> bool {
    get_json(sampler, "cluster.detector") == "perfect"
        && !is_enabled(sampler, "chaos.link")
        && !is_enabled(sampler, "chaos.slow")
}

/// Samples the rarer settings. If `is_register` is set, the settings that linearizability needs are left unchanged.
/// Replication and regions are varied only if `may_vary_replication` is set, which means that no other sampled value
/// depends on them.
pub(super) fn sample(sampler: &mut FieldSampler, is_register: bool, may_vary_replication: bool) {
    sample_timers(sampler);
    sample_repair(sampler);
    sample_storage(sampler);
    sample_placement(sampler);
    sample_network(sampler);
    sample_faults(sampler);
    if is_register {
        return;
    }
    sample_versioning(sampler);
    sample_workload(sampler);
    sample_overload(sampler);
    if may_vary_replication {
        sample_replication(sampler);
    }
}

fn sample_timers(sampler: &mut FieldSampler) {
    vary(sampler, 15, "cluster.coordination.timeout", json!(["30ms", "150ms", "300ms", "300ms", "never"]));
    vary(sampler, 20, "cluster.coordination.peer_timeout", json!(["3ms", "10ms", "30ms", "2s", "never"]));
    vary(sampler, 15, "clients.users.timeout", json!(["20ms", "200ms", "800ms", "never"]));
    let local = json!({ "local": { "failures": 2, "retry_every": "300ms" } });
    let gossiped = json!({ "gossiped": { "failures": 2, "retry_every": "2s" } });
    let phi = json!({ "phi": { "threshold": 1, "window": 5, "heartbeat_every": "2s" } });
    if !may_guarantee_availability(sampler) {
        vary(sampler, 10, "cluster.detector", json!([local, gossiped, phi]));
    }
    vary(sampler, 15, "cluster.membership.gossip_every", json!(["700ms", "2s", "2s", "3s", "never"]));
    vary(sampler, 10, "cluster.membership.fan_out", json!([2, 2, 9]));
    vary(sampler, 15, "cluster.membership.rounds", json!(["together"]));
    vary(sampler, 10, "cluster.membership.seeds", json!([["n1"], ["n2", "n3"]]));
}

fn sample_repair(sampler: &mut FieldSampler) {
    if is_enabled(sampler, "cluster.hints") {
        vary(sampler, 15, "cluster.hints.throttle", json!(["300B/s", "2kB/s"]));
        vary(sampler, 6, "cluster.hints.max_per_node", json!([1, 2]));
        vary(sampler, 5, "cluster.hints.ttl", json!(["500ms", "3s"]));
        vary(sampler, 2, "cluster.hints.scan_every", json!(["never"]));
        if get_json(sampler, "cluster.hints")["recovered_node"] == "waits" {
            vary(sampler, 50, "cluster.hints.wait_at_most", json!(["400ms", "2500ms"]));
        }
    }
    if is_enabled(sampler, "cluster.read_repair") {
        vary(sampler, 25, "cluster.read_repair.wait", json!(["0s", "2ms", "20ms", "500ms"]));
    }
    if is_enabled(sampler, "cluster.anti_entropy") {
        vary(sampler, 15, "cluster.anti_entropy.throttle", json!(["2kB/s", "20kB/s"]));
        vary(sampler, 15, "cluster.anti_entropy.depth", json!([0, 1, 7]));
        vary(sampler, 2, "cluster.anti_entropy.every", json!(["never"]));
    }
}

fn sample_storage(sampler: &mut FieldSampler) {
    if vary(sampler, 12, "cluster.storage.read", json!(["500us", "1ms"])) {
        set_json(sampler, "cluster.storage.write", json!("1500us"));
    }
    let storage = get_json(sampler, "cluster.storage");
    if storage["write"].is_null() && get_json(sampler, "cluster.storage.write").is_null() {
        return;
    }
    vary(sampler, 40, "cluster.storage.workers", json!([2, 4, "unlimited"]));
    vary(sampler, 15, "cluster.storage.throughput", json!(["300kB/s", "5MB/s"]));
    vary(sampler, 25, "cluster.storage.cache", json!([{ "count": 3, "hit": "20us" }]));
    let admission = json!({ "admission": { "target": "2ms", "percentile": 0.9, "over": "5s", "slices": 3 } });
    vary(sampler, 40, "cluster.storage.background", json!([{ "slices": { "count": 1 } }, admission]));
    if !storage["buffer"].is_null() || storage["flush"].is_string() {
        vary(sampler, 60, "cluster.storage.buffer", json!([{ "count": 2, "durable_copies": 1 }, { "count": 1 }]));
    }
}

fn sample_placement(sampler: &mut FieldSampler) {
    let striped = json!({ "equal_partitions": { "partitions": 16, "assignment": "striped" } });
    vary(sampler, 10, "cluster.ring", json!([striped, { "random_tokens": { "per_node": 1 } }]));
    vary(sampler, 15, "cluster.placement.hash", json!(["murmur3", "siphash"]));
    vary(sampler, 15, "cluster.placement.boundary", json!(["at_or_after", "after"]));
    vary(sampler, 10, "cluster.placement.by_capacity", json!([false]));
}

fn sample_network(sampler: &mut FieldSampler) {
    let long_tails = json!([{ "pareto": { "scale": "300us", "shape": 1.2 } }, { "lognormal": { "median": "500us", "p99": "60ms" } }]);
    vary(sampler, 12, "network.within_region", long_tails);
    vary(sampler, 5, "network.within_rack", json!(["100us"]));
    vary(sampler, 8, "network.client", json!(["3ms", { "exponential": { "mean": "2ms" } }]));
    vary(sampler, 8, "network.duplicate", json!([0.01, 0.2]));
    vary(sampler, 5, "network.bandwidth", json!(["1MB/s", "10MB/s"]));
    vary(sampler, 8, "network.fifo", json!([true]));
    if !may_guarantee_availability(sampler) {
        let short_timeout = json!({ "give_up_after": "2s" });
        vary(
            sampler,
            15,
            "network.connections",
            json!(["on", short_timeout, { "give_up_after": "5s", "give_up_suspects": true }]),
        );
        if is_enabled(sampler, "network.connections") && sampler.stream("variety.reconnect_every").chance(0.5) {
            set_json(sampler, "network.reconnect_every", json!("300ms"));
        }
        let linux = json!({ "give_up_after": "3s", "recovers_losses": true, "adds_round_trip": true });
        if is_enabled(sampler, "network.connections") && sampler.stream("variety.recovers_losses").chance(0.4) {
            set_json(sampler, "network.connections", linux);
        }
        if sampler.stream("variety.close_on_crash").chance(0.2) && is_enabled(sampler, "chaos.crash") {
            let mut rules = Some(get_json(sampler, "network.connections")).filter(Json::is_object).unwrap_or(json!({}));
            rules["close_on_crash"] = json!(true);
            set_json(sampler, "network.connections", rules);
        }
    }
    let both_ways = json!([{ "between": ["n1", "n2"], "delay": "8ms", "duplicate": 0.1, "fifo": true }]);
    let one_way = json!([{ "from": "n2", "to": "n3", "loss": 0.1, "bandwidth": "200kB/s" }]);
    if !may_guarantee_availability(sampler) {
        vary(sampler, 4, "network.loss", json!([0.002, 0.03]));
        vary(sampler, 5, "network.links", json!([both_ways, both_ways, one_way]));
    }
}

fn sample_faults(sampler: &mut FieldSampler) {
    if is_enabled(sampler, "chaos.link") {
        // Keep these slowdowns moderate: the factors of overlapping faults multiply, and a `fifo` link must deliver its
        // backlog before the run ends.
        vary(sampler, 25, "chaos.link.slower", json!([3, 10]));
        vary(sampler, 25, "chaos.link.extra", json!([{ "exponential": { "mean": "80ms" } }, "1200ms"]));
    }
    if is_enabled(sampler, "chaos.slow") {
        // At this factor, storing a batch of keys takes longer than its sender's resend timeout, so the receiver's
        // progress reports are exercised.
        vary(sampler, 20, "chaos.slow.storage", json!([400]));
    }
    if is_enabled(sampler, "chaos.skew") {
        vary(sampler, 40, "chaos.skew.by", json!(["20ms", "15s"]));
    }
    if is_enabled(sampler, "chaos.wipe") {
        vary(sampler, 40, "chaos.wipe.fraction", json!([0.3]));
    }
    for class in ["crash", "pause", "slow", "link", "skew", "wipe", "leave"] {
        if is_enabled(sampler, &format!("chaos.{class}")) {
            vary(sampler, 10, &format!("chaos.{class}.among"), json!([["n1", "n2", "n3"]]));
        }
    }
}

fn sample_versioning(sampler: &mut FieldSampler) {
    let last_write_wins = |clock, tick| json!({ "last_write_wins": { "clock": clock, "tick": tick } });
    let old_identity = [
        json!({ "dotted": { "new_id_after_wipe": false } }),
        json!({ "vector_clock": { "new_id_after_wipe": false } }),
    ];
    let from_context = json!({ "vector_clock": { "next": "context" } });
    let others = json!([
        last_write_wins("wall", "1ms"),
        last_write_wins("node", "1s"),
        from_context,
        old_identity[0],
        old_identity[1]
    ]);
    vary(sampler, 8, "cluster.versioning", others);
    // Use merged vector clocks more often if writes take time. Such a clock must account for writes that are still
    // waiting for storage, which happens only then.
    if !get_json(sampler, "cluster.storage.write").is_null() {
        vary(
            sampler,
            12,
            "cluster.versioning",
            json!([{ "vector_clock": { "next": "merged", "max_entries": "unlimited" } }]),
        );
    }
    vary(
        sampler,
        8,
        "cluster.deletes",
        json!([{ "tombstone": { "keep": "300ms" } }, { "tombstone": { "keep": "2s" } }]),
    );
}

fn sample_workload(sampler: &mut FieldSampler) {
    // More keys than fit into one batch of hints, anti-entropy or a transfer.
    let many = json!({ "uniform": { "count": 300 } });
    let skewed = [
        json!({ "zipf": { "count": 100, "exponent": 0.8 } }),
        json!({ "hot": { "count": 100, "hot": 2, "share": 0.7 } }),
    ];
    let growing = [json!({ "latest": { "count": 10, "exponent": 1.2 } }), json!("new")];
    let keys =
        json!([many, many, many, skewed[0], skewed[1], { "sequential": { "count": 100 } }, growing[0], growing[1]]);
    if vary(sampler, if is_enabled(sampler, "chaos.join") { 40 } else { 12 }, "clients.users.keys", keys) {
        set_json(sampler, "clients.readers.keys", get_json(sampler, "clients.users.keys"));
    }
    if get_json(sampler, "clients.users.keys") == skewed[0]
        && vary(sampler, 50, "clients.users.scrambled", json!([true]))
    {
        set_json(sampler, "clients.readers.scrambled", json!(true));
    }
    vary(sampler, 3, "clients.users.fan_out", json!([1, 2]));
    vary(sampler, 4, "clients.readers.fan_out", json!([2, 4]));
    vary(sampler, 2, "clients.readers.key_prefix", json!(["other"]));
    if vary(sampler, 10, "clients.users.preload", json!([false])) {
        set_json(sampler, "clients.readers.preload", json!(false));
    }
    let merges = json!([{ "blob": { "merge": "first" } }, { "set": { "merge": "newest" } }, { "counter": { "merge": "newest" } }]);
    if vary(sampler, 6, "clients.users.data", merges) {
        set_json(sampler, "clients.readers.data", get_json(sampler, "clients.users.data"));
    }
    if vary(
        sampler,
        12,
        "clients.users.mix",
        json!([{ "get": 0.2, "update": 0.3, "delete": 0.1, "write_then_read": 0.4 }]),
    ) {
        vary(sampler, 50, "clients.users.read_after", json!([{ "exponential": { "mean": "3ms" } }]));
    } else if get_json(sampler, "clients.users.data").to_string().contains("set") {
        vary(sampler, 15, "clients.users.mix", json!([{ "get": 0.3, "update": 0.4, "remove": 0.3 }]));
    }
    vary(sampler, 10, "clients.users.value_size", json!([{ "uniform": { "min": "1B", "max": "2kB" } }]));
    vary(sampler, 5, "clients.users.one_at_a_time", json!([true]));
    let balancers = json!([{ "load_balancer": { "pick": "in_turn" } }, { "load_balancer": { "failover": "never" } }]);
    vary(sampler, 6, "clients.users.routing", balancers);
    vary(
        sampler,
        10,
        "clients.readers.routing",
        json!([{ "ring_aware": { "poll": "300ms" } }, { "client_driven": { "poll": "1s" } }]),
    );
    vary(sampler, 15, "clients.readers.retries", json!([1, 3]));
    vary(sampler, 5, "clients.readers.failures_known", json!([{ "by_effects": { "reconnect": "200ms" } }]));
}

/// Samples load shedding in queues, and client hedging, backoff and retry budgets.
fn sample_overload(sampler: &mut FieldSampler) {
    let has_write_latency = !get_json(sampler, "cluster.storage")["write"].is_null()
        || !get_json(sampler, "cluster.storage.write").is_null();
    if has_write_latency && !may_guarantee_availability(sampler) {
        vary(sampler, 20, "cluster.storage.queue.limit", json!([0, 1, 4]));
        vary(sampler, 20, "cluster.storage.queue.expire_after", json!(["500us", "4ms"]));
    }
    if !may_guarantee_availability(sampler) {
        let limits = json!([
            { "limit": 1, "queue": 0 },
            { "limit": 1, "timeout": "60ms" },
            { "limit": 2, "queue": 2, "timeout": "700ms" },
            { "limit": 3, "queue": 1 }
        ]);
        vary(sampler, 10, "cluster.coordination.admission", limits);
    }
    vary(sampler, 15, "cluster.coordination.propagates_deadline", json!([true]));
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
    vary(sampler, 16, "clients.users.retries", retries);
    if get_json(sampler, "cluster.coordination")["conflicts"] == "refused" {
        let paced = json!({ "times": 3, "on": ["refused"], "backoff": backoff("full"), "budget": budget });
        vary(sampler, 30, "clients.users.retries", json!([{ "times": 2, "on": ["refused", "timeout"] }, paced]));
    }
    vary(sampler, 10, "clients.users.hedge", json!(["always", "2ms", "30ms", percentile]));
}

fn sample_replication(sampler: &mut FieldSampler) {
    let sizes = [(1, 1, 1), (2, 1, 1), (2, 1, 2), (2, 2, 1), (3, 1, 1), (4, 2, 3), (4, 2, 2), (5, 3, 3), (5, 2, 4)];
    let mut stream = sampler.stream("variety.replication");
    if stream.chance(0.3) {
        let (n, r, w) = sizes[stream.below(sizes.len() as u64) as usize];
        for (field, value) in [("n", n), ("r", r), ("w", w)] {
            set_json(sampler, &format!("cluster.replication.{field}"), json!(value));
        }
    } else if vary(sampler, 10, "clients.users.n", json!([3, 4])) {
        vary(sampler, 50, "clients.users.w", json!([1, 3, "quorum", "all"]));
        vary(sampler, 50, "clients.readers.r", json!([1, 3, "quorum", "all"]));
        vary(sampler, 50, "clients.readers.quorum", json!(["strict", "sloppy"]));
    } else if (get_json(sampler, "cluster.replication.r"), get_json(sampler, "cluster.replication.w"))
        == (json!(2), json!(2))
    {
        vary(sampler, 10, "cluster.replication.own_ack", json!(["ignore"]));
    }
    vary(sampler, 10, "cluster.placement.spread", json!(["racks", "nodes"]));
    vary(sampler, 4, "cluster.ring", json!(["modulo"]));
    if vary(sampler, 8, "cluster.regions", json!([["east", "west"]])) {
        set_json(sampler, "cluster.racks", json!(2));
        set_json(sampler, "network.between_regions", json!("5ms"));
        vary(sampler, 50, "clients.users.location", json!(["region:east", "nowhere"]));
    }
}

/// Samples the fields that depend on the length of the run: arrivals, windows and a script.
pub(super) fn sample_schedule(sampler: &mut FieldSampler, is_register: bool) {
    let duration = sampler.chaos_duration;
    let time_at = |fraction: f64| json!(format!("{}us", (duration.0 as f64 * fraction / 1e3) as u64));
    vary(sampler, 10, "windows", json!([{ "middle": { "from": time_at(0.25), "to": time_at(0.6) } }]));
    vary(sampler, 5, "warmup", json!([time_at(0.1)]));
    vary(sampler, 5, "clients.readers.start", json!([time_at(0.3)]));
    vary(sampler, 5, "clients.readers.stop", json!([time_at(0.7)]));
    let mut script = Vec::new();
    for task in ["gossip", "anti_entropy", "hints"] {
        let is_possible = task == "gossip" || is_enabled(sampler, &format!("cluster.{task}"));
        if is_possible && sampler.stream(&format!("variety.run.{task}")).chance(0.05) {
            script.push(json!({ "at": time_at(0.5), "run": { "task": task, "node": "n1", "with": "n3" } }));
        }
    }
    if is_enabled(sampler, "cluster.anti_entropy") && sampler.stream("variety.repair").chance(0.04) {
        let repeat = json!({ "every": time_at(0.3), "times": 2 });
        let peers = sampler.choose("variety.repair.with", &[(2, json!(null)), (1, json!(["n1", "n3"]))]);
        script.push(json!({ "at": time_at(0.4), "repeat": repeat, "repair": { "nodes": "all", "with": peers } }));
    }
    let mut stream = sampler.stream("variety.script");
    let mut random_time = || time_at(0.1 + 0.6 * stream.unit());
    if sampler.stream("variety.disk_error").chance(0.2) && !may_guarantee_availability(sampler) {
        for node in ["n1", "n3"] {
            let on = sampler.choose(&format!("variety.on.{node}"), &[(1, "read"), (1, "write"), (1, "both")]);
            let chance = sampler.choose(&format!("variety.chance.{node}"), &[(1, 1.0), (1, 0.3)]);
            script.push(json!({
                "at": random_time(),
                "for": time_at(0.25),
                "disk_error": { "nodes": node, "on": on, "chance": chance }
            }));
        }
    }
    if !is_register {
        let rate = format!("{:.2}/s", 1_000.0 / duration.as_secs());
        let burst = json!([{ "from": time_at(0.2), "for": time_at(0.1), "every": time_at(0.4), "factor": 3 }]);
        let arrivals =
            json!([{ "open": { "rate": rate } }, { "open": { "rate": rate, "spacing": "even", "phases": burst } }]);
        vary(sampler, 8, "clients.users.arrival", arrivals);
    }
    if !is_register {
        if sampler.stream("variety.replicate").chance(0.04) {
            let replicas = sampler.choose("variety.replicate.n", &[(1, 2), (1, 4)]);
            let is_regional = sampler.values.iter().any(|(path, _)| path == "cluster.replication.n.per_region");
            let n = if is_regional { json!({ "per_region": replicas }) } else { json!(replicas) };
            script.push(json!({ "at": time_at(0.35), "replicate": { "n": n } }));
        }
        sample_membership_changes(sampler, &mut script, (random_time(), Span(duration.0 / 4)));
        if get_json(sampler, "cluster.transfer.leftovers") == "kept" && sampler.stream("variety.cleanup").chance(0.5) {
            script.push(json!({ "at": time_at(0.9), "cleanup": { "nodes": "all" } }));
        }
    }
    if !script.is_empty() {
        set_json(sampler, "script", Json::Array(script));
    }
}

/// Samples membership changes that `chaos` does not generate, and transfer limits.
fn sample_membership_changes(sampler: &mut FieldSampler, script: &mut Vec<Json>, (time, outage): (Json, Span)) {
    let is_scripted = !is_enabled(sampler, "chaos.join") && sampler.stream("variety.changes").chance(0.2);
    if is_scripted {
        set_json(sampler, "cluster.spares", json!(1));
        let nodes = get_json(sampler, "cluster.nodes");
        let spare =
            format!("n{}", nodes.as_array().map_or_else(|| nodes.as_u64().unwrap_or(0), |list| list.len() as u64) + 1);
        let replace = json!({ "name": "change", "at": time, "replace": { "node": "n2", "with": spare } });
        let leave = json!({ "name": "change", "at": time, "leave": { "node": "n2" } });
        let join = json!({ "name": "change", "at": time, "join": { "node": spare } });
        // The cluster may have only five nodes, so with N = 5 a leave could leave too few.
        let may_leave = u64::from(get_json(sampler, "cluster.replication.n") != 5);
        let change = sampler.choose("variety.change", &[(3, replace), (2 * may_leave, leave), (1, join)]);
        let permanent_crash = json!({ "at": time, "crash": { "nodes": "n2", "disk": "lost" } });
        let temporary_crash = json!({ "at": time, "for": format!("{}ns", outage.0), "crash": { "nodes": "n2" } });
        // Only a node that leaves or is replaced may be lost permanently.
        let permanent_weight = if change["join"].is_null() { 2 } else { 0 };
        let crash = sampler.choose(
            "variety.fate",
            &[(2, None), (permanent_weight, Some(permanent_crash)), (1, Some(temporary_crash))],
        );
        script.extend([change].into_iter().chain(crash));
        vary(sampler, 40, "cluster.membership.replaced_nodes", json!(["banned"]));
    }
    if is_scripted || is_enabled(sampler, "chaos.join") {
        vary(sampler, 60, "cluster.transfer.batch", json!(["1B", "400B", "2kB"]));
        vary(sampler, 30, "cluster.transfer.throttle", json!(["1kB/s", "10kB/s"]));
    }
}
