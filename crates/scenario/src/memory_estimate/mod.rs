//! Estimates the memory usage of a run from its scenario, before anything is allocated.
//!
//! The estimate is the same on every machine. It covers what the configuration determines: declared, used and moved
//! keys, sessions and their contexts, requests in flight, nodes and their views of each other, tokens, and
//! measurements. It ignores unbounded growth, such as sets that are never emptied and the backlog of an overloaded
//! cluster.

mod load;
mod popularity;

use std::collections::BTreeMap;

use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_core::protocol::Detector;
use dynamo_sim_core::workload::ContextRule;
use load::{LoadEstimate, LoadModel};
use popularity::Popularity;

use crate::files::Files;
use crate::name_table::NameTable;
use crate::spec::{Action, Arrival, Chaos, ClientGroup, KeyChoice, Ring, Selector, Spec, Step};

/// The default memory limit of a run: 4 GiB.
pub const ALLOWED: u64 = 4 << 30;

/// The estimated memory usage of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Needs {
    /// The estimate in bytes.
    pub bytes: u64,
    /// A one-line message with the estimate and its source location, shown if the estimate exceeds the limit.
    pub said: String,
}

// The following sizes were measured. The first two are the bytes per declared key, and per key replica in the lists
// that Merkle trees and restarts scan.
const KEY_BYTES: f64 = 64.0;
const LIST_ENTRY_BYTES: f64 = 8.0;
/// Bytes per key replica that is touched during the run.
const REPLICA_BYTES: f64 = 50.0;
/// Bytes per key that clients use.
const USED_KEY_BYTES: f64 = 300.0;
/// Bytes of checker state per key.
const CHECKER_KEY_BYTES: f64 = 750.0;
/// Bytes per version, and per write record in the checker.
const VERSION_BYTES: f64 = 150.0;
const RECORD_BYTES: f64 = 150.0;
/// The number of records per key, each with its version, that the checker keeps before it discards any.
const RECORDS_PER_KEY: f64 = 16.0;
/// Bytes of checker state per key that is only moved between nodes.
const CHECKER_MOVED_KEY_BYTES: f64 = 1_200.0;
const SESSION_BYTES: f64 = 370.0;
/// Bytes per node, and per peer that a node knows.
const NODE_BYTES: f64 = 50_000.0;
const PEER_BYTES: f64 = 8.0;
/// Bytes per peer whose heartbeats a node tracks, and per interval in the detector's window.
const WATCHED_PEER_BYTES: f64 = 200.0;
const INTERVAL_BYTES: f64 = 4.4;
/// Bytes per row of the timeline.
const ROW_BYTES: f64 = 1_100.0;
/// Bytes per token or partition, with its preference list.
const RANGE_BYTES: f64 = 650.0;
/// Bytes per causal context that a session keeps for a key.
const CONTEXT_BYTES: f64 = 130.0;
/// Bytes per request in flight at its client and coordinator, and per replica for its messages and timer.
const REQUEST_BYTES: f64 = 800.0;
const REQUEST_REPLICA_BYTES: f64 = 150.0;
/// Bytes of a group's histograms in one window: when empty, added per operation, when full, and per session.
const HISTOGRAM_BASE_BYTES: f64 = 18_000.0;
const HISTOGRAM_OPERATION_BYTES: f64 = 100.0;
const HISTOGRAM_MAX_BYTES: f64 = 250_000.0;
const HISTOGRAM_SESSION_BYTES: f64 = 40.0;
/// Bytes of the program's code and of tables of bounded size.
const PROGRAM_BYTES: f64 = 32e6;

/// The maximum number of timeline rows when `measure.bucket` is not set.
const MAX_TIMELINE_ROWS: u64 = 10_000;

/// Returns the shortest round bucket width that keeps the timeline within `MAX_TIMELINE_ROWS`.
pub(crate) fn default_bucket(spec: &Spec) -> Span {
    let min_width = spec.duration.unwrap_or_default().0.saturating_add(spec.settle.0).div_ceil(MAX_TIMELINE_ROWS);
    let round = [1, 10, 60, 600, 3_600, 21_600].map(Span::from_secs).into_iter().find(|bucket| bucket.0 >= min_width);
    round.unwrap_or(Span(min_width.next_multiple_of(Span::from_secs(86_400).0)))
}

/// Returns the fraction of keys that may move between nodes or be lost by a node, assuming a balanced ring.
fn moved_key_fraction(spec: &Spec, name_table: &NameTable) -> f64 {
    let node_fraction = f64::from(spec.cluster.replication.n) / name_table.nodes.len().max(1) as f64;
    let selected_fraction =
        |nodes: &Selector| name_table.nodes_of(nodes).map_or(1.0, |nodes| nodes.len() as f64 * node_fraction);
    let step_fraction = |step: &Step| match &step.action {
        Action::Join(_) | Action::Leave(_) | Action::Replace(_) => node_fraction,
        Action::Replicate(_) => 1.0,
        action if action.destroys_data() => action.nodes().map_or(1.0, selected_fraction),
        _ => 0.0,
    };
    let moves_randomly = spec.failures.is_some() || spec.chaos.as_ref().is_some_and(moves_data);
    if moves_randomly { 1.0 } else { spec.script.iter().map(step_fraction).sum::<f64>().min(1.0) }
}

fn moves_data(chaos: &Chaos) -> bool {
    [&chaos.join, &chaos.leave].iter().any(|class| class.as_on().is_some())
        || chaos.wipe.as_on().is_some()
        || chaos.crash.as_on().is_some_and(|crash| crash.disk.lost > 0.0)
}

/// One contribution to the estimate: its bytes, the path of the field that causes it, and a description.
type Contribution = (f64, String, String);

/// A set of keys shared by client groups, with their combined usage.
#[derive(Default)]
struct KeySet {
    /// The path of the field that declares the most keys.
    path: String,
    count: f64,
    preloaded: f64,
    n: f64,
    used: f64,
    written: f64,
    records: f64,
}

impl KeySet {
    fn into_contribution(self, has_checker: bool, moved_fraction: f64) -> Contribution {
        let KeySet { path, count, preloaded, n, used, written, records } = self;
        let used = used.min(count);
        let written = written.min(count);
        let records = records.min(count * RECORDS_PER_KEY);
        let moved = preloaded * moved_fraction;
        let store_bytes = count * KEY_BYTES
            + preloaded * n * LIST_ENTRY_BYTES
            + (used + moved) * USED_KEY_BYTES
            + (written + moved) * n * REPLICA_BYTES;
        let checker_bytes =
            used * CHECKER_KEY_BYTES + moved * CHECKER_MOVED_KEY_BYTES + records * (VERSION_BYTES + RECORD_BYTES);
        (
            store_bytes + if has_checker { checker_bytes } else { written * VERSION_BYTES },
            path,
            format!("{count:.0} keys with N = {n}"),
        )
    }
}

/// Returns whether sessions keep a context for each key that they use, because some of their writes are not part of a
/// read-modify-write and carry a remembered context.
fn keeps_contexts(group: &ClientGroup) -> bool {
    group.keys != KeyChoice::New && group.write_context().is_some_and(|rule| rule != ContextRule::None)
}

/// Returns the memory contributions of the client groups and their keys.
fn client_contributions(spec: &Spec, files: &Files, name_table: &NameTable) -> Vec<Contribution> {
    let model = LoadModel::from_spec(spec, files, name_table);
    let mut parts = Vec::new();
    let mut key_sets = BTreeMap::<_, KeySet>::new();
    let mut group_operations = Vec::new();
    for group in &spec.clients {
        let path = |field: &str| format!("clients.{}.{field}", group.name);
        let sessions = f64::from(group.count);
        let n = f64::from(group.n.unwrap_or(spec.cluster.replication.n));
        let LoadEstimate { operations, writes, in_flight } = model.estimate(group);
        parts.push((sessions * SESSION_BYTES, path("count"), format!("{sessions} sessions")));
        group_operations.push(operations);

        let rate_field = match group.arrival {
            Arrival::Open(_) => "arrival.open.rate",
            Arrival::Closed(_) => "count",
            Arrival::Trace(_) => "arrival.trace",
        };
        let field = if group.operations_per_arrival() > 1.0 { "fan_out" } else { rate_field };
        parts.push((
            in_flight * (REQUEST_BYTES + n * REQUEST_REPLICA_BYTES),
            path(field),
            format!("{in_flight:.0} requests in flight"),
        ));

        let (keys, field, shared_by) = match (&group.arrival, &group.keys) {
            (Arrival::Trace(arrival), _) => (
                files.traces.get(&arrival.file).map_or(0.0, |trace| trace.keys.len() as f64),
                rate_field,
                ("file", &arrival.file),
            ),
            (_, KeyChoice::New) => (writes, rate_field, ("group", &group.name.0)),
            (_, KeyChoice::Only(keys)) => (keys.len() as f64, "keys", ("group", &group.name.0)),
            (_, keys) => (keys.count().map_or(0.0, f64::from), "keys", ("prefix", &group.key_prefix.0)),
        };
        let key_set = key_sets.entry(shared_by).or_default();
        let popularity = Popularity::from_group(group, keys);
        if keys > key_set.count {
            key_set.count = keys;
            key_set.path = path(field);
        }
        if group.preload && group.keys != KeyChoice::New {
            key_set.preloaded = key_set.preloaded.max(keys);
        }
        key_set.n = key_set.n.max(n);
        key_set.used += popularity.capped_operations(operations, 1.0);
        key_set.written += popularity.capped_operations(writes, 1.0);
        key_set.records += popularity.capped_operations(writes, RECORDS_PER_KEY);

        if keeps_contexts(group) {
            let contexts = popularity.capped_operations(operations, sessions).min(keys * sessions);
            // A context keeps its version alive after the replicas have replaced it.
            let replaced = (popularity.capped_operations(writes, sessions) - popularity.capped_operations(writes, 1.0))
                .min(contexts);
            let bytes = contexts * CONTEXT_BYTES
                + replaced * (VERSION_BYTES + if spec.measure.judge { RECORD_BYTES } else { 0.0 });
            parts.push((bytes, path("count"), format!("{contexts:.0} causal contexts held by sessions")));
        }
    }
    let moved = moved_key_fraction(spec, name_table);
    parts.extend(key_sets.into_values().map(|key_set| key_set.into_contribution(spec.measure.judge, moved)));
    parts.push(histogram_contribution(spec, name_table, &group_operations));
    parts
}

/// Returns the contribution of the histograms for groups and regions in all windows. `group_operations` is the number
/// of operations in each group.
fn histogram_contribution(spec: &Spec, name_table: &NameTable, group_operations: &[f64]) -> Contribution {
    let histogram_bytes =
        |operations: f64| (HISTOGRAM_BASE_BYTES + operations * HISTOGRAM_OPERATION_BYTES).min(HISTOGRAM_MAX_BYTES);
    let regions = name_table.regions.len();
    let windows = spec.windows.iter().count() + 1;
    let mut window_bytes: f64 = group_operations.iter().copied().map(histogram_bytes).sum();
    let mut subject = pluralize(group_operations.len(), "group");
    if regions > 1 {
        // The sessions of different regions are interleaved, so each region is charged for all sessions.
        let sessions: f64 = spec.clients.iter().map(|group| f64::from(group.count)).sum();
        window_bytes += regions as f64
            * (histogram_bytes(group_operations.iter().sum::<f64>() / regions as f64)
                + sessions * HISTOGRAM_SESSION_BYTES);
        subject += &format!(" and {regions} regions");
    }
    (window_bytes * windows as f64, "clients".into(), format!("the histograms of {subject} in each window"))
}

/// Returns the estimated bytes of a setting's runs, with the path and a description of the largest contribution.
///
/// This function reads no data files, so traces count as empty and delays from files as 0. A setting's `needs` includes
/// the files.
pub fn estimate(spec: &Spec) -> (u64, String, String) {
    estimate_with_files(spec, &Files::default())
}

pub(crate) fn estimate_with_files(spec: &Spec, files: &Files) -> (u64, String, String) {
    let name_table = NameTable::of(spec);
    let nodes = name_table.nodes.len() as f64;
    let mut parts = client_contributions(spec, files, &name_table);
    parts.push((PROGRAM_BYTES, String::new(), "the program itself".into()));
    let time = spec.duration.unwrap_or_default().0.saturating_add(spec.settle.0) as f64;
    let rows = (time / spec.measure.bucket.0.max(1) as f64).ceil();
    parts.push((rows * ROW_BYTES, "measure.bucket".into(), format!("{rows} timeline rows")));
    let heartbeat_bytes = match spec.cluster.detector {
        Detector::Phi { window, heartbeat_every, .. } => {
            WATCHED_PEER_BYTES + INTERVAL_BYTES * f64::from(window).min(time / heartbeat_every.0.max(1) as f64)
        }
        _ => 0.0,
    };
    let node_bytes = nodes * NODE_BYTES + nodes * nodes * (PEER_BYTES + heartbeat_bytes);
    parts.push((node_bytes, "cluster.nodes".into(), format!("the membership state of {nodes} nodes")));
    let ranges = match &spec.cluster.ring {
        Ring::RandomTokens(ring) => f64::from(ring.per_node) * nodes,
        Ring::RandomTokensOverPartitions(ring) => f64::from(ring.per_node) * nodes + f64::from(ring.partitions),
        Ring::EqualPartitions(ring) => f64::from(ring.partitions.unwrap_or(0)),
        Ring::Tokens(_) | Ring::Owners(_) | Ring::Modulo => 0.0,
    };
    parts.push((ranges * RANGE_BYTES, "cluster.ring".into(), format!("{ranges} ring ranges")));
    let total: f64 = parts.iter().map(|(bytes, ..)| bytes).sum();
    let (_, path, description) =
        parts.into_iter().max_by(|left, right| left.0.total_cmp(&right.0)).expect("there are parts");
    // The conversion saturates.
    (total as u64, path, description)
}

impl Needs {
    /// Formats the error message for an estimate that exceeds the limit.
    pub fn message(bytes: u64, description: &str) -> String {
        let needed = format_size(bytes);
        let required_gib = bytes.div_ceil(1 << 30).max(1);
        format!(
            "the run needs about {needed} of memory, most of it for {description}; use `--max-memory {required_gib}GiB` to run it"
        )
    }

    /// Formats the full error for a run that needs more than `limit` bytes.
    pub fn limit_error(&self, limit: u64) -> String {
        format!("{}\nthe memory limit is {}", self.said.trim_end(), format_size(limit))
    }
}

/// Formats a size in the largest binary unit that it reaches.
fn format_size(bytes: u64) -> String {
    let units = [(30, "GiB"), (20, "MiB"), (10, "KiB")];
    let (shift, unit) = units.into_iter().find(|(shift, _)| bytes >> shift > 0).unwrap_or((0, "B"));
    format!("{} {unit}", format!("{:.1}", bytes as f64 / f64::from(1 << shift)).trim_end_matches(".0"))
}

#[cfg(test)]
mod tests {
    use crate::load;
    use crate::source::Memory;

    #[test]
    fn large_estimate_names_the_responsible_field() {
        let text = "{ \"version\": 1, \"duration\": \"1s\", \"cluster\": { \"nodes\": 5 },\n  \"clients\": [ { \"name\": \"users\", \
             \"arrival\": { \"closed\": {} },\n    \"keys\": { \"uniform\": { \"count\": COUNT } } } ] }";
        let estimate = |count: &str| {
            let text = text.replace("COUNT", count);
            let loaded = load(&Memory::new("a.json", &text), &[]).unwrap_or_else(|errors| panic!("{errors}"));
            loaded.settings[0].needs.clone()
        };
        assert!(estimate("1000").bytes < 64 << 20, "a small run is small");
        assert!(estimate("1000000").bytes < super::ALLOWED, "a million keys are allowed by default");
        let large = estimate("67108864");
        assert!(large.bytes > super::ALLOWED, "{large:?}");
        assert!(large.said.starts_with("a.json:3:"), "{}", large.said);
        assert!(large.said.contains("clients.users.keys: the run needs about ") && large.said.contains("--max-memory"));
        // Keys that are never used take little memory.
        let few = text.replace("COUNT", "2000000").replace(r#""closed": {}"#, r#""open": { "rate": "1000/s" }"#);
        let loaded = load(&Memory::new("a.json", &few), &[]).expect("two million keys are no problem");
        assert!(loaded.settings[0].needs.bytes < 1_200 << 20, "{:?}", loaded.settings[0].needs);
        // Above the hard limit on keys, the scenario is rejected regardless of the memory limit.
        let text = text.replace("COUNT", "67108865");
        let message = load(&Memory::new("a.json", &text), &[]).expect_err("too many").to_string();
        assert!(
            message.contains("clients.users.keys: too many keys: the limit is 67108864, got 67108865"),
            "{message}"
        );
    }
}
