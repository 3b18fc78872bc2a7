//! Samples the mechanisms of Dynamo's descendants for the built-in profile: regions, consistency levels, reads that
//! contact few replicas, hints at the coordinator, and drivers.

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::protocol::{Detector, Fanout, Quorum};
use serde_json::{Value as Json, json};

use super::sampler::FieldSampler;
use crate::spec::{Map, Mechanism, Store};
use crate::syntax::json::{Node, Origin};

/// The fraction of seeds that sample any of the store mechanisms in this module.
const SEED_FRACTION: f64 = 0.4;

pub(super) fn set_json(sampler: &mut FieldSampler, path: &str, value: Json) {
    sampler.set(path, &Node::from_json(&value, &Origin::Nowhere));
}

/// Samples one of the `[weight, value]` pairs and returns the value. Sets the path to it unless it is `null`.
fn choose_json(sampler: &mut FieldSampler, path: &str, choices: Json) -> Json {
    let choices: Vec<(u64, Json)> = serde_json::from_value(choices).expect("choices are weights and values");
    let value = sampler.choose(&format!("stores.{path}"), &choices);
    if !value.is_null() {
        set_json(sampler, path, value.clone());
    }
    value
}

pub(super) fn is_enabled(sampler: &FieldSampler, path: &str) -> bool {
    sampler.get::<Mechanism<Map<Node>>>(path).is_some_and(|mechanism| mechanism != Mechanism::Off)
}

/// Returns whether this seed has the perfect failure detector. Availability is guaranteed only with that detector, so
/// callers then avoid settings that would void the guarantee.
fn has_perfect_detector(sampler: &FieldSampler) -> bool {
    sampler.get("cluster.detector") == Some(Detector::Perfect)
}

/// Returns whether this seed samples any of the store mechanisms in this module.
pub(super) fn is_sampled(sampler: &FieldSampler) -> bool {
    sampler.stream("stores").chance(SEED_FRACTION)
}

/// Samples the mechanisms. If `is_register` is set, the settings that linearizability needs are kept.
pub(super) fn sample(sampler: &mut FieldSampler, is_register: bool) {
    if !is_sampled(sampler) {
        return;
    }
    sample_reads(sampler, is_register);
    sample_coordination(sampler);
    sample_hints(sampler);
    if is_register {
        return;
    }
    if sampler.stream("stores.regions").chance(0.5) {
        sample_regions(sampler);
        choose_json(sampler, "cluster.coordination.remote_writes", json!([[1, null], [2, "relayed"]]));
    } else if sampler.get("cluster.replication.quorum") == Some(Quorum::Sloppy) {
        sample_owner_quorums(sampler);
    }
    choose_json(sampler, "cluster.replication.pending", json!([[1, null], [2, "add"]]));
    choose_json(sampler, "cluster.transfer.leftovers", json!([[3, null], [1, "kept"]]));
    choose_json(sampler, "cluster.transfer.joins", json!([[5, null], [1, "empty"]]));
    let unanimous = json!({ "tombstone": { "keep": "3s", "from": "all_have_it" } });
    choose_json(sampler, "cluster.deletes", json!([[4, null], [1, unanimous]]));
    sample_drivers(sampler);
    if sampler.stream("stores.operation").chance(0.4) {
        sample_operational_settings(sampler);
    }
    if !has_perfect_detector(sampler) && sampler.stream("stores.riak").chance(0.15) {
        sample_riak(sampler);
    }
}

/// Adapts the sampled values to a real store. Where the store has a default for a field, the sampled value is dropped,
/// except for storage and anti-entropy. Then samples regions, consistency levels, shutdowns and the wait before a
/// transfer.
pub(super) fn sample_for_store(sampler: &mut FieldSampler, store: Store, settle: Span) {
    let defaults = store.defaults();
    let has_store_default = |path: &str| match path.split('.').collect::<Vec<_>>()[..] {
        // These values are kept: stores have no default service times, and without anti-entropy replicas need not
        // converge.
        ["cluster", "storage" | "anti_entropy", ..] => false,
        ["cluster", field, ..] => defaults["cluster"].get(field).is_some(),
        ["network", field, ..] => defaults["network"].get(field).is_some(),
        ["clients", _, field, ..] => defaults["clients"].get(field).is_some(),
        _ => false,
    };
    sampler.values.retain(|(path, _)| !has_store_default(path));
    for path in ["cluster.ring", "cluster.versioning", "cluster.hints"] {
        set_json(sampler, path, Json::Null);
    }
    if defaults["cluster"]["replication"]["quorum"] == "sloppy" {
        sample_owner_quorums(sampler);
        // Riak's fallback nodes hand off their data late, and the profile in older stored runs has a short cool-down.
        if settle < Span::from_secs(8 * 60) {
            set_json(sampler, "settle", json!("8min"));
        }
        choose_json(sampler, "cluster.reads.not_found", json!([[2, null], [1, "waits"], [1, "majority"]]));
    } else if sampler.stream("stores.regions").chance(0.6) {
        sample_regions(sampler);
    } else {
        choose_json(sampler, "cluster.replication.r", json!([[1, null], [3, "quorum"], [1, "all"]]));
        choose_json(sampler, "cluster.replication.w", json!([[1, null], [3, "quorum"], [1, "all"], [1, "any"]]));
    }
    sample_shutdowns(sampler);
    if sampler.stream("stores.wait").chance(0.7) {
        set_json(sampler, "cluster.transfer.wait", json!("2s"));
        set_json(sampler, "cluster.membership.replacement_wait", json!("2s"));
    }
}

/// Mixes Riak's mechanisms with the others, using timers that fit a short run.
fn sample_riak(sampler: &mut FieldSampler) {
    set_json(sampler, "cluster.ring", json!({ "equal_partitions": { "partitions": 16, "assignment": "claimed" } }));
    set_json(sampler, "cluster.placement.spread", json!("partitions"));
    let ping = json!({ "ping": { "every": "500ms", "timeout": "300ms", "failures": 2, "announce_every": "2s" } });
    let mut choices = vec![("cluster.detector", ping), ("cluster.versioning", json!("newest_sibling"))];
    if sampler.get::<Node>("cluster.coordination.write_coordinator").is_none() {
        choices.push(("cluster.coordination.write_coordinator", json!("polled")));
    }
    if is_enabled(sampler, "cluster.hints") {
        choices.push(("cluster.hints.deliver", json!({ "idle": "1s", "restarted_every": "3s" })));
    }
    if is_enabled(sampler, "cluster.anti_entropy") {
        choices.push(("cluster.anti_entropy.pairs", json!("one_range")));
    }
    for (path, value) in choices {
        if sampler.stream(&format!("stores.riak.{path}")).chance(0.5) {
            set_json(sampler, path, value);
        }
    }
}

/// Configures two regions, and samples their replica counts and the consistency levels.
fn sample_regions(sampler: &mut FieldSampler) {
    // Liveness is checked only while each region has enough nodes for the consistency levels, so use a larger cluster
    // if nodes may leave.
    let has_leaves = is_enabled(sampler, "chaos.leave");
    set_json(sampler, "cluster.nodes", json!(if has_leaves { 10 } else { 7 }));
    set_json(sampler, "cluster.regions", json!(["east", "west"]));
    choose_json(sampler, "cluster.racks", json!([[1, 2], [1, 3], [1, 4]]));
    choose_json(sampler, "network.between_regions", json!([[1, "2ms"], [1, { "exponential": { "mean": "10ms" } }]]));
    choose_json(sampler, "cluster.replication.n.per_region", json!([[2, 2], [2, 3], [1, { "east": 3, "west": 1 }]]));
    let levels = json!([[1, "local_one"], [3, "local_quorum"], [3, "quorum"], [2, "each_quorum"]]);
    choose_json(sampler, "cluster.replication.r", levels);
    let levels = json!([
        [1, "any"],
        [3, "local_quorum"],
        [3, "quorum"],
        [3, "each_quorum"],
        [1, if has_leaves { "quorum" } else { "all" }]
    ]);
    if choose_json(sampler, "cluster.replication.w", levels) == "local_quorum" {
        set_json(sampler, "cluster.coordination.write_coordinator", json!("contacted"));
    }
}

/// Samples quorums that require responses from owners, like Riak's `pr` and `pw`.
fn sample_owner_quorums(sampler: &mut FieldSampler) {
    let owner_quorum = |count: u32| json!([2, { "count": count, "of": "owners" }]);
    for path in ["cluster.replication.r", "cluster.replication.w"] {
        choose_json(sampler, path, json!([[2, null], [1, owner_quorum(1)], [3, owner_quorum(2)]]));
    }
}

fn sample_reads(sampler: &mut FieldSampler, is_register: bool) {
    if !choose_json(sampler, "cluster.reads.ask", json!([[1, null], [5, "needed"], [1, 2]])).is_null() {
        let mut latency = json!({ "latency": { "badness": 0.1, "tick": "100us", "every": "50ms", "reset": "5s" } });
        if sampler.stream("stores.from_start").chance(0.5) {
            latency["latency"]["from_start"] = json!(true);
        }
        choose_json(sampler, "cluster.reads.order", json!([[1, null], [2, "nearest"], [1, "random"], [2, latency]]));
        if sampler.stream("stores.outstanding").chance(0.3) {
            let order = sampler.choose("stores.counted", &[(1, "least_outstanding"), (1, "two_choices")]);
            set_json(sampler, "cluster.reads.order", json!(order));
        }
        let percentile = json!({ "percentile": 0.9, "every": "200ms" });
        let bounded =
            json!({ "percentile": 0.5, "every": "200ms", "at_least": "1ms", "at_most": "4ms", "half_life": "2s" });
        choose_json(
            sampler,
            "cluster.reads.hedge",
            json!([[2, null], [1, "always"], [2, "3ms"], [1, percentile], [1, bounded]]),
        );
    }
    choose_json(sampler, "cluster.reads.digests", json!([[1, null], [1, true]]));
    if !is_register && !has_perfect_detector(sampler) {
        choose_json(sampler, "cluster.reads.not_found", json!([[6, null], [1, "waits"], [1, "majority"]]));
    }
}

fn sample_coordination(sampler: &mut FieldSampler) {
    let timeouts = json!([[2, null], [1, { "get": "1s", "put": "400ms" }], [1, { "get": "300ms", "put": "800ms" }]]);
    choose_json(sampler, "cluster.coordination.timeout", timeouts);
    choose_json(sampler, "cluster.coordination.peer_timeout", json!([[3, null], [1, "never"]]));
    choose_json(sampler, "cluster.coordination.suspects", json!([[1, null], [1, "skipped"]]));
    choose_json(sampler, "cluster.coordination.crashed_peers", json!([[1, null], [1, "refuse"]]));
    let ping = json!({ "ping": { "every": "500ms", "timeout": "300ms", "failures": 2 } });
    let phi = json!({ "phi": { "threshold": 2, "heartbeat_every": "300ms", "longest_interval": "600ms" } });
    if !has_perfect_detector(sampler) {
        choose_json(sampler, "cluster.detector", json!([[4, null], [1, ping], [1, phi]]));
    }
    sample_shutdowns(sampler);
}

fn sample_shutdowns(sampler: &mut FieldSampler) {
    if is_enabled(sampler, "chaos.crash") {
        choose_json(sampler, "chaos.crash.announced", json!([[1, null], [1, 0.5]]));
    }
}

fn sample_hints(sampler: &mut FieldSampler) {
    if !is_enabled(sampler, "cluster.hints") {
        return;
    }
    if sampler.get("cluster.replication.quorum") == Some(Quorum::Strict) {
        choose_json(sampler, "cluster.hints.holder", json!([[1, null], [4, "coordinator"]]));
    }
    choose_json(sampler, "cluster.hints.window", json!([[2, null], [1, "1s"]]));
    choose_json(sampler, "cluster.hints.deliver", json!([[2, null], [1, "second_scan"]]));
    choose_json(sampler, "cluster.hints.throttle", json!([[3, null], [1, { "shared": "4kB/s" }]]));
}

fn sample_drivers(sampler: &mut FieldSampler) {
    let near = json!({ "ring_aware": { "poll": "5s", "among": "near" } });
    choose_json(sampler, "clients.users.routing", json!([[2, null], [1, near]]));
    let is_driver =
        !choose_json(sampler, "clients.users.failures_known", json!([[1, null], [1, "by_effects"]])).is_null();
    if is_driver && sampler.stream("stores.resends").chance(0.3) {
        set_json(sampler, "clients.users.failures_known", json!({ "by_effects": { "driver": "python" } }));
    }
    let next = json!({ "times": 1, "on": ["too_few_replicas"], "to": "next" });
    choose_json(sampler, "clients.users.retries", json!([[3, null], [2, next], [1, { "times": 2, "to": "same" }]]));
}

/// Samples the operational settings of a store: repairs, hint logs, CPUs, and membership rules.
fn sample_operational_settings(sampler: &mut FieldSampler) {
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
        ("cluster.membership.just_started", json!([true])),
        ("cluster.storage.workers_per", json!(["partition"])),
        (
            "clients.users.routing",
            json!(["list", "nearest", "two_choices"].map(|order| json!({ "ring_aware": { "order": order } }))),
        ),
    ];
    if !has_perfect_detector(sampler) {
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
    if sampler.get::<Fanout>("cluster.reads.ask").is_some() {
        choices.push((
            "cluster.reads.hedge",
            json!([{ "percentile": 0.9, "every": "200ms", "at_least": "1ms", "of": "replies" }]),
        ));
    }
    if is_enabled(sampler, "cluster.hints") {
        choices.extend([("cluster.hints.keeps", json!(["all"])), ("cluster.hints.deliver", json!([{ "idle": "2s" }]))]);
        choices.push((
            "cluster.hints_in_flight",
            json!([{ "page": { "size": "200kB" } }, { "concurrent": { "count": 32 } }]),
        ));
    }
    if is_enabled(sampler, "cluster.anti_entropy") {
        choices.push(("cluster.anti_entropy.pairs", json!(["all"])));
    }
    for (path, values) in choices {
        let mut stream = sampler.stream(&format!("stores.operation.{path}"));
        if let (true, Json::Array(values)) = (stream.chance(0.4), values) {
            set_json(sampler, path, values[stream.below(values.len() as u64) as usize].clone());
        }
    }
    if sampler.get::<Node>("cluster.storage.workers_per").is_none() && sampler.stream("stores.stages").chance(0.6) {
        set_json(sampler, "cluster.storage.workers_per", json!("stage"));
        choose_json(sampler, "cluster.storage.write_workers", json!([[2, null], [1, 1], [1, 3], [1, "unlimited"]]));
    }
}
