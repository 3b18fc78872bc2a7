//! What seeds of the built-in profile draw of the mechanisms of Dynamo's descendants: regions, levels, reads that ask few
//! replicas, hints at the coordinator, drivers.

use serde_json::{Value as Json, json};

use super::draws::Draws;
use crate::protocol::config::{Detector, Fanout, Quorum};
use crate::scenario::json::{Node, Origin};
use crate::scenario::spec::{Map, Mechanism, Store};

/// The share of seeds that draw any of these mechanisms.
const SHARE: f64 = 0.4;

pub(super) fn put(draws: &mut Draws, path: &str, value: Json) {
    draws.put(path, &Node::from_json(&value, &Origin::Nowhere));
}

/// Sets a path to one of some values, by weight; `null` leaves it as it is. Returns the value.
fn pick(draws: &mut Draws, path: &str, choices: Json) -> Json {
    let choices: Vec<(u64, Json)> = serde_json::from_value(choices).expect("choices are weights and values");
    let value = draws.choose(&format!("stores.{path}"), &choices);
    if !value.is_null() {
        put(draws, path, value.clone());
    }
    value
}

pub(super) fn is_on(draws: &Draws, path: &str) -> bool {
    draws.get::<Mechanism<Map<Node>>>(path).is_some_and(|mechanism| mechanism != Mechanism::Off)
}

/// Whether this seed has the perfect failure detector. Only then is availability guaranteed, so such seeds keep the
/// other settings that it needs.
fn has_perfect_detector(draws: &Draws) -> bool {
    draws.get("cluster.detector") == Some(Detector::Perfect)
}

/// Whether this seed draws any of these mechanisms.
pub(super) fn are_drawn(draws: &Draws) -> bool {
    draws.stream("stores").chance(SHARE)
}

/// Draws the mechanisms. If `is_register` is set, the settings that linearizability needs are kept.
pub(super) fn draw(draws: &mut Draws, is_register: bool) {
    if !are_drawn(draws) {
        return;
    }
    draw_reads(draws, is_register);
    draw_requests(draws);
    draw_hints(draws);
    if is_register {
        return;
    }
    if draws.stream("stores.regions").chance(0.5) {
        draw_regions(draws);
        pick(draws, "cluster.coordination.remote_writes", json!([[1, null], [2, "relayed"]]));
    } else if draws.get("cluster.replication.quorum") == Some(Quorum::Sloppy) {
        draw_owners(draws);
    }
    pick(draws, "cluster.replication.pending", json!([[1, null], [2, "add"]]));
    pick(draws, "cluster.transfer.leftovers", json!([[3, null], [1, "kept"]]));
    pick(draws, "cluster.transfer.joins", json!([[5, null], [1, "empty"]]));
    let unanimous = json!({ "tombstone": { "keep": "3s", "from": "all_have_it" } });
    pick(draws, "cluster.deletes", json!([[4, null], [1, unanimous]]));
    draw_drivers(draws);
    if draws.stream("stores.operation").chance(0.4) {
        draw_operational_settings(draws);
    }
    if !has_perfect_detector(draws) && draws.stream("stores.riak").chance(0.15) {
        draw_riak(draws);
    }
}

/// Adapts the draws to a store. The store's defaults replace the draws of the fields that they set, except storage and
/// anti-entropy. Regions, consistency levels, shutdowns and the wait before a transfer are then drawn.
pub(super) fn draw_for(draws: &mut Draws, store: Store) {
    let defaults = store.defaults();
    let is_the_stores = |path: &str| match path.split('.').collect::<Vec<_>>()[..] {
        // These draws are kept: stores have no default service times, and without anti-entropy replicas need not
        // converge.
        ["cluster", "storage" | "anti_entropy", ..] => false,
        ["cluster", field, ..] => defaults["cluster"].get(field).is_some(),
        ["network", field, ..] => defaults["network"].get(field).is_some(),
        ["clients", _, field, ..] => defaults["clients"].get(field).is_some(),
        _ => false,
    };
    draws.drawn.retain(|(path, _)| !is_the_stores(path));
    for path in ["cluster.ring", "cluster.versioning", "cluster.hints"] {
        put(draws, path, Json::Null);
    }
    if defaults["cluster"]["replication"]["quorum"] == "sloppy" {
        draw_owners(draws);
        // Riak's fallback nodes hand off their data late.
        put(draws, "settle", json!("8min"));
        pick(draws, "cluster.reads.not_found", json!([[2, null], [1, "waits"], [1, "majority"]]));
    } else if draws.stream("stores.regions").chance(0.6) {
        draw_regions(draws);
    } else {
        pick(draws, "cluster.replication.r", json!([[1, null], [3, "quorum"], [1, "all"]]));
        pick(draws, "cluster.replication.w", json!([[1, null], [3, "quorum"], [1, "all"], [1, "any"]]));
    }
    draw_shutdowns(draws);
    if draws.stream("stores.wait").chance(0.7) {
        put(draws, "cluster.transfer.wait", json!("2s"));
        put(draws, "cluster.membership.replacement_wait", json!("2s"));
    }
}

/// Riak's mechanisms beside those of others, with timers that fit a short run.
fn draw_riak(draws: &mut Draws) {
    put(draws, "cluster.ring", json!({ "equal_partitions": { "partitions": 16, "assignment": "claimed" } }));
    put(draws, "cluster.placement.spread", json!("partitions"));
    let ping = json!({ "ping": { "every": "500ms", "timeout": "300ms", "failures": 2, "announce_every": "2s" } });
    let mut choices = vec![("cluster.detector", ping), ("cluster.versioning", json!("newest_sibling"))];
    if draws.get::<Node>("cluster.coordination.write_coordinator").is_none() {
        choices.push(("cluster.coordination.write_coordinator", json!("polled")));
    }
    if is_on(draws, "cluster.hints") {
        choices.push(("cluster.hints.deliver", json!({ "idle": "1s", "restarted_every": "3s" })));
    }
    if is_on(draws, "cluster.anti_entropy") {
        choices.push(("cluster.anti_entropy.pairs", json!("one_range")));
    }
    for (path, value) in choices {
        if draws.stream(&format!("stores.riak.{path}")).chance(0.5) {
            put(draws, path, value);
        }
    }
}

/// Two regions with copies of their own, and levels.
fn draw_regions(draws: &mut Draws) {
    // Liveness is judged only while each region has the nodes that the levels need.
    let leaves = is_on(draws, "chaos.leave");
    put(draws, "cluster.nodes", json!(if leaves { 10 } else { 7 }));
    put(draws, "cluster.regions", json!(["east", "west"]));
    pick(draws, "cluster.racks", json!([[1, 2], [1, 3], [1, 4]]));
    pick(draws, "network.between_regions", json!([[1, "2ms"], [1, { "exponential": { "mean": "10ms" } }]]));
    pick(draws, "cluster.replication.n.per_region", json!([[2, 2], [2, 3], [1, { "east": 3, "west": 1 }]]));
    let levels = json!([[1, "local_one"], [3, "local_quorum"], [3, "quorum"], [2, "each_quorum"]]);
    pick(draws, "cluster.replication.r", levels);
    let levels = json!([
        [1, "any"],
        [3, "local_quorum"],
        [3, "quorum"],
        [3, "each_quorum"],
        [1, if leaves { "quorum" } else { "all" }]
    ]);
    if pick(draws, "cluster.replication.w", levels) == "local_quorum" {
        put(draws, "cluster.coordination.write_coordinator", json!("contacted"));
    }
}

/// Draws quorums that require responses from owners, like Riak's `pr` and `pw`.
fn draw_owners(draws: &mut Draws) {
    let of_owners = |count: u32| json!([2, { "count": count, "of": "owners" }]);
    for path in ["cluster.replication.r", "cluster.replication.w"] {
        pick(draws, path, json!([[2, null], [1, of_owners(1)], [3, of_owners(2)]]));
    }
}

fn draw_reads(draws: &mut Draws, is_register: bool) {
    if !pick(draws, "cluster.reads.ask", json!([[1, null], [5, "needed"], [1, 2]])).is_null() {
        let mut latency = json!({ "latency": { "badness": 0.1, "tick": "100us", "every": "50ms", "reset": "5s" } });
        if draws.stream("stores.from_start").chance(0.5) {
            latency["latency"]["from_start"] = json!(true);
        }
        pick(draws, "cluster.reads.order", json!([[1, null], [2, "nearest"], [1, "random"], [2, latency]]));
        if draws.stream("stores.outstanding").chance(0.3) {
            let order = draws.choose("stores.counted", &[(1, "least_outstanding"), (1, "two_choices")]);
            put(draws, "cluster.reads.order", json!(order));
        }
        let percentile = json!({ "percentile": 0.9, "every": "200ms" });
        let bounded =
            json!({ "percentile": 0.5, "every": "200ms", "at_least": "1ms", "at_most": "4ms", "half_life": "2s" });
        pick(
            draws,
            "cluster.reads.hedge",
            json!([[2, null], [1, "always"], [2, "3ms"], [1, percentile], [1, bounded]]),
        );
    }
    pick(draws, "cluster.reads.digests", json!([[1, null], [1, true]]));
    if !is_register && !has_perfect_detector(draws) {
        pick(draws, "cluster.reads.not_found", json!([[6, null], [1, "waits"], [1, "majority"]]));
    }
}

fn draw_requests(draws: &mut Draws) {
    let timeouts = json!([[2, null], [1, { "get": "1s", "put": "400ms" }], [1, { "get": "300ms", "put": "800ms" }]]);
    pick(draws, "cluster.coordination.timeout", timeouts);
    pick(draws, "cluster.coordination.peer_timeout", json!([[3, null], [1, "never"]]));
    pick(draws, "cluster.coordination.suspects", json!([[1, null], [1, "skipped"]]));
    pick(draws, "cluster.coordination.crashed_peers", json!([[1, null], [1, "refuse"]]));
    let ping = json!({ "ping": { "every": "500ms", "timeout": "300ms", "failures": 2 } });
    let phi = json!({ "phi": { "threshold": 2, "heartbeat_every": "300ms", "longest_interval": "600ms" } });
    if !has_perfect_detector(draws) {
        pick(draws, "cluster.detector", json!([[4, null], [1, ping], [1, phi]]));
    }
    draw_shutdowns(draws);
}

fn draw_shutdowns(draws: &mut Draws) {
    if is_on(draws, "chaos.crash") {
        pick(draws, "chaos.crash.announced", json!([[1, null], [1, 0.5]]));
    }
}

fn draw_hints(draws: &mut Draws) {
    if !is_on(draws, "cluster.hints") {
        return;
    }
    if draws.get("cluster.replication.quorum") == Some(Quorum::Strict) {
        pick(draws, "cluster.hints.holder", json!([[1, null], [4, "coordinator"]]));
    }
    pick(draws, "cluster.hints.window", json!([[2, null], [1, "1s"]]));
    pick(draws, "cluster.hints.deliver", json!([[2, null], [1, "second_scan"]]));
    pick(draws, "cluster.hints.throttle", json!([[3, null], [1, { "shared": "4kB/s" }]]));
}

fn draw_drivers(draws: &mut Draws) {
    let near = json!({ "ring_aware": { "poll": "5s", "among": "near" } });
    pick(draws, "clients.users.routing", json!([[2, null], [1, near]]));
    let is_driver = !pick(draws, "clients.users.failures_known", json!([[1, null], [1, "by_effects"]])).is_null();
    if is_driver && draws.stream("stores.resends").chance(0.3) {
        put(draws, "clients.users.failures_known", json!({ "by_effects": { "driver": "python" } }));
    }
    let next = json!({ "times": 1, "on": ["too_few_replicas"], "to": "next" });
    pick(draws, "clients.users.retries", json!([[3, null], [2, next], [1, { "times": 2, "to": "same" }]]));
}

/// Draws the operational settings of a store: repairs, hint logs, CPUs, and the rules of membership.
fn draw_operational_settings(draws: &mut Draws) {
    let mut choices = vec![
        ("cluster.reads.on_error", json!(["fail"])),
        ("cluster.coordination.own_copy", json!(["first"])),
        ("cluster.coordination.crashed_peers", json!(["known"])),
        ("cluster.membership.after_restart", json!(["suspects"])),
        ("cluster.membership.commands", json!(["checked", "queued"])),
        ("cluster.transfer.sources", json!(["all"])),
        ("cluster.transfer.wait", json!(["2s"])),
        ("cluster.transfer.give_up_after", json!(["2s"])),
        ("cluster.transfer.source_crash_fails_join", json!([true])),
        ("cluster.transfer.cleanup_before_leave", json!([true])),
        ("cluster.coordination.writes_fail_fast", json!([true])),
        ("cluster.membership.replacement_wait", json!(["1s"])),
        ("cluster.membership.redirects_hints", json!([false])),
        ("cluster.membership.handoff_ticks", json!([{ "every": "500ms", "partitions": 16 }])),
        ("cluster.storage.workers_per", json!(["partition"])),
        (
            "clients.users.routing",
            json!(["list", "nearest", "two_choices"].map(|order| json!({ "ring_aware": { "order": order } }))),
        ),
    ];
    if !has_perfect_detector(draws) {
        choices.extend([
            ("cluster.coordination.max_siblings", json!([2])),
            ("cluster.membership.drain_timeout", json!(["1s"])),
            ("cluster.cpu", json!(["1ms", "20ms"])),
            ("cluster.storage.queue.expire_after", json!(["timeout"])),
            (
                "cluster.detector",
                json!([{ "phi": { "threshold": 3, "heartbeat_every": "300ms", "heartbeats": "gossiped" } }]),
            ),
        ]);
    }
    if draws.get::<Fanout>("cluster.reads.ask").is_some() {
        choices.push((
            "cluster.reads.hedge",
            json!([{ "percentile": 0.9, "every": "200ms", "at_least": "1ms", "of": "replies" }]),
        ));
    }
    if is_on(draws, "cluster.hints") {
        choices.extend([("cluster.hints.keeps", json!(["all"])), ("cluster.hints.deliver", json!([{ "idle": "2s" }]))]);
    }
    if is_on(draws, "cluster.anti_entropy") {
        choices.push(("cluster.anti_entropy.pairs", json!(["all"])));
    }
    for (path, values) in choices {
        let mut stream = draws.stream(&format!("stores.operation.{path}"));
        if let (true, Json::Array(values)) = (stream.chance(0.4), values) {
            put(draws, path, values[stream.below(values.len() as u64) as usize].clone());
        }
    }
    if draws.get::<Node>("cluster.storage.workers_per").is_none() && draws.stream("stores.stages").chance(0.6) {
        put(draws, "cluster.storage.workers_per", json!("stage"));
        pick(draws, "cluster.storage.write_workers", json!([[2, null], [1, 1], [1, 3], [1, "unlimited"]]));
    }
}
