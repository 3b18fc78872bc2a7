//! Tests that the built-in `check` profile generates every field and keyword of the scenario format, except those
//! listed here.

use std::collections::BTreeSet;

use dynamo_sim_scenario::generate::{Additions, Swarm};
use dynamo_sim_scenario::schema;
use serde_json::Value as Json;

pub const SEEDS: u64 = 3_000;

/// Paths that no seed generates, grouped by reason. Each path also covers its descendants.
const NOT_GENERATED: &[(&str, &[&str])] = &[
    (
        "it does not change a run",
        &[
            "$schema",
            "addresses",
            "claims",
            "digest",
            "origins",
            "measure",
            "series",
            "show",
            "expect",
            "untested",
            "accept",
            "sweep",
            "script.expect",
            "script.inspect",
        ],
    ),
    ("`check` chooses it", &["seed", "fault_search.wipes_one_node"]),
    ("it fixes the outcome of chances that the seeds draw", &["script.picks"]),
    ("it needs a user's policy", &["clients.levels"]),
    ("any other value needs a policy", &["cluster.anti_entropy.reconciliation", "cluster.membership.peers"]),
    ("it needs a policy, or fixed sets that rule out the drawn joins", &["cluster.placement.replicas"]),
    (
        "it reads a file",
        &[
            "extends",
            "clients.arrival.trace",
            "clients.spread_trace",
            "clients.trace_rate",
            "clients.trace_overlaps",
            "network.round_trips",
        ],
    ),
    (
        "it stands for fields that are drawn; CI checks the profile with each store",
        &[
            "store",
            "cluster.coordination.any_needs_copy",
            "cluster.coordination.busy_queue",
            "cluster.coordination.own_copy.required",
            "cluster.detector.ping.needs_answer",
            "cluster.reads.compares_late_digests",
            "cluster.reads.on_error.hedge",
            "cluster.reads.succeeds_without_replicas",
            "cluster.replication.dw",
            "cluster.hints.ttl.as_tombstones",
            "cluster.hints.flush_every",
            "cluster.hints_in_flight.shared",
            "cluster.membership.rules",
            "cluster.membership.admits_clients_after",
            "cluster.placement.tokens",
            "cluster.reads.hedge.warm",
            "cluster.storage.keys_in_memory",
            "cluster.storage.reads_before_writes",
            "cluster.storage.stops_on_error",
            "cluster.transfer.sources.nearest",
            "clients.failures_known.by_effects.driver",
        ],
    ),
    ("it becomes crashes and replacements before a run begins", &["failures"]),
    ("the relations draw it, and compare it with full runs and with arithmetic", &["sample", "cluster.data"]),
    ("it needs two dead nodes; `stores::random_changes` draws it", &["script.ignore_dead_nodes"]),
    ("it only renames the nodes of a script", &["roles"]),
    ("it only says what a test inherits", &["regression"]),
    (
        "it spells out a cluster or keys such as the drawn fields make",
        &[
            "cluster.nodes.count",
            "cluster.nodes.member",
            "cluster.nodes.rack",
            "cluster.nodes.region",
            "cluster.ring.owners",
            "cluster.ring.tokens",
            "keys",
            "clients.keys.only",
        ],
    ),
    (
        "`chaos` makes the same steps",
        &[
            "script.cut",
            "script.link",
            "script.pause",
            "script.skew",
            "script.slow",
            "script.wipe",
            "script.restart",
            "script.crash.announced",
            "script.crash.disk.tail_lost",
            "script.join.via",
            "script.leave.via",
            "script.replace.via",
        ],
    ),
    (
        "it only moves steps, faults or the end of the load in time",
        &[
            "script.after",
            "script.plus",
            "script.in_turn",
            "chaos.from",
            "chaos.to",
            "duration.after_recovery",
            "duration.at_most",
        ],
    ),
    ("phases and hot keys make the same operations", &["script.load"]),
    ("every spare may join", &["chaos.join.among"]),
    (
        "clients make the same operations; `shrink` writes them as steps",
        &["script.get", "script.put", "script.delete", "script.update", "script.client", "script.draws"],
    ),
    (
        "a client that coordinates contacts no node",
        &["clients.routing.client_driven.among", "clients.routing.client_driven.order"],
    ),
    ("it is refused there", &["clients.hedge.of", "clients.hedge.warm"]),
    ("it is the default unless the crash is silent", &["script.crash.disk.kept"]),
    ("it loses the messages that a cut would lose", &["script.crash.silent"]),
    ("a success is never retried", &["clients.retries.on.ok"]),
    (
        "it is drawn for the field above it",
        &[
            "cluster.coordination.timeout.get.never",
            "cluster.coordination.timeout.put.never",
            "cluster.hints.throttle.shared.unlimited",
            "network.links.bandwidth.unlimited",
        ],
    ),
];

/// Returns whether a schema definition is treated as a single value, so that its fields and keywords need no coverage
/// here. Distributions are tested in `kernel::dist`, and the notations for consistency levels in
/// `tests/validation/stores`.
fn is_leaf(definition: &str) -> bool {
    definition.starts_with("DistSpec") || ["Selector", "Duration", "Name", "Level", "Need"].contains(&definition)
}

fn join_path(path: &str, name: &str) -> String {
    if path.is_empty() { name.into() } else { format!("{path}.{name}") }
}

/// The paths of all fields and keywords in the schema, and the subset that are defaults.
#[derive(Default)]
struct SchemaPaths {
    paths: BTreeSet<String>,
    defaults: BTreeSet<String>,
}

impl SchemaPaths {
    fn collect(&mut self, root: &Json, schema: &Json, path: &str) {
        if let Some(name) =
            schema["$ref"].as_str().and_then(|reference| reference.rsplit('/').next()).filter(|name| !is_leaf(name))
        {
            self.collect(root, &root["$defs"][name], path);
        }
        for choice in ["oneOf", "anyOf", "allOf"].iter().filter_map(|kind| schema[kind].as_array()).flatten() {
            self.collect(root, choice, path);
        }
        let words = schema["enum"].as_array().into_iter().flatten().chain([&schema["const"]]);
        self.paths
            .extend(words.filter_map(Json::as_str).filter(|word| *word != "on").map(|word| join_path(path, word)));
        for (name, field) in schema["properties"].as_object().into_iter().flatten() {
            let path = join_path(path, name);
            self.collect(root, field, &path);
            collect_value_paths(&field["default"], &path, &mut self.defaults);
            self.paths.insert(path);
        }
        for element in [&schema["items"], &schema["additionalProperties"]].into_iter().filter(|child| child.is_object())
        {
            self.collect(root, element, path);
        }
    }
}

/// Adds the path of every field and keyword in `value` to `paths`, prefixed with `path`.
pub fn collect_value_paths(value: &Json, path: &str, paths: &mut BTreeSet<String>) {
    match value {
        Json::String(word) => _ = paths.insert(join_path(path, word)),
        Json::Array(elements) => elements.iter().for_each(|element| collect_value_paths(element, path, paths)),
        Json::Object(named) if path == "windows" && !named.contains_key("from") => {
            named.values().for_each(|window| collect_value_paths(window, path, paths))
        }
        Json::Object(fields) => {
            for (name, value) in fields {
                paths.insert(join_path(path, name));
                collect_value_paths(value, &join_path(path, name), paths);
            }
        }
        _ => {}
    }
}

fn generated_paths() -> BTreeSet<String> {
    let source = crate::common::profile_source();
    let swarm = Swarm::read(&source, &[], Additions::Chaos).expect("the profile is valid");
    let mut paths = BTreeSet::new();
    collect_value_paths(&serde_json::from_str(include_str!("../../../scenarios/check.json")).unwrap(), "", &mut paths);
    for (path, value) in (1..=SEEDS).flat_map(|seed| swarm.drawn(seed)) {
        let mut prefix = String::new();
        for name in path.split('.').filter(|name| !["users", "readers"].contains(name)) {
            prefix = join_path(&prefix, name);
            paths.insert(prefix.clone());
        }
        collect_value_paths(&value.to_json(), &prefix, &mut paths);
    }
    paths
}

#[test]
#[ignore = "slow"]
fn random_scenarios_cover_every_field_not_exempted() {
    assert_covers_schema(&generated_paths(), NOT_GENERATED, "crates/scenario/src/generate/swarm/rare_settings.rs");
}

pub fn assert_covers_schema(generated: &BTreeSet<String>, exempt: &[(&str, &[&str])], generator: &str) {
    let (root, mut format) = (schema(), SchemaPaths::default());
    format.collect(&root, &root, "");
    let is_below = |path: &str, prefix: &str| {
        path.strip_prefix(prefix).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    };
    let exempt_paths = || exempt.iter().flat_map(|(_, paths)| paths.iter().copied());
    let missing: Vec<&String> =
        format.paths.iter().filter(|path| !generated.contains(*path) && !format.defaults.contains(*path)).collect();
    let unlisted: Vec<_> = missing.iter().filter(|path| !exempt_paths().any(|prefix| is_below(path, prefix))).collect();
    assert!(unlisted.is_empty(), "draw these in {generator}, or list them with a reason: {unlisted:?}");
    let needless: Vec<_> = exempt_paths().filter(|prefix| !missing.iter().any(|path| is_below(path, prefix))).collect();
    assert!(needless.is_empty(), "these are drawn, or no longer in the format: {needless:?}");
}
