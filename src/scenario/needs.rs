//! What a run needs: an estimate of its memory, from the scenario alone and before anything is allocated.
//!
//! It is the same on every machine, whatever is free there. It counts what the configuration decides: keys, those that
//! are used or moved, sessions, nodes and what they know of each other, tokens, the timeline, and operations that open clients bring. It does not
//! know how values grow (sets that are never emptied) nor how much a cluster under strain leaves undone.

use super::name_table::NameTable;
use super::spec::{Action, Arrival, Chaos, KeyChoice, Ring, Selector, Spec, Step};
use crate::kernel::time::Span;
use crate::protocol::config::Detector;
use crate::protocol::disk::DiskFate;

/// What is allowed unless somebody says otherwise: 4 GiB.
pub const ALLOWED: u64 = 4 << 30;

/// What a run needs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Needs {
    /// About so many bytes.
    pub bytes: u64,
    /// All of it in one line, with its place: what is said where so much is not allowed.
    pub said: String,
}

// Bytes, measured: of a key that is known, and of each of its copies in the lists that trees and restarts go through.
const KEY: f64 = 64.0;
const LISTED: f64 = 8.0;
/// Of a copy of a key that something has happened to.
const COPY: f64 = 50.0;
/// Of a key that clients use.
const USED: f64 = 300.0;
/// Of the judge's book of a key, at most; and what an operation adds to it, at most.
const JUDGED: f64 = 3_300.0;
const JUDGED_OPERATION: f64 = 1_500.0;
/// Of the judge's book of a key that only moves.
const JUDGED_MOVE: f64 = 1_200.0;
const SESSION: f64 = 370.0;
/// Of a node, and of what it knows of another.
const NODE: f64 = 50_000.0;
const PEER: f64 = 8.0;
/// Of the heartbeats of one peer at a node, and of each interval in its window.
const WATCHED: f64 = 200.0;
const INTERVAL: f64 = 4.4;
/// Of a row of the timeline.
const ROW: f64 = 1_100.0;
/// Of a token or partition, with its list in the ring.
const RANGE: f64 = 650.0;
/// Of an operation, when it is over.
const OPERATION: f64 = 32.0;

/// The rows of a timeline whose bucket is not given, at most.
const ROWS_MAX: u64 = 10_000;

/// The shortest round bucket that keeps the timeline of a run small.
pub(super) fn bucket(spec: &Spec) -> Span {
    let least = spec.duration.unwrap_or_default().0.saturating_add(spec.settle.0).div_ceil(ROWS_MAX);
    let round = [1, 10, 60, 600, 3_600, 21_600].map(Span::from_secs).into_iter().find(|bucket| bucket.0 >= least);
    round.unwrap_or(Span(least.next_multiple_of(Span::from_secs(86_400).0)))
}

/// The share of keys that may move to another node or be lost by one, if the ring is even.
fn moved_share(spec: &Spec, name_table: &NameTable) -> f64 {
    let of_one_node = f64::from(spec.cluster.replication.n) / name_table.nodes.len().max(1) as f64;
    let of_nodes = |nodes: &Selector| name_table.nodes_of(nodes).map_or(1.0, |nodes| nodes.len() as f64 * of_one_node);
    let of_step = |step: &Step| match &step.action {
        Action::Join(_) | Action::Leave(_) | Action::Replace(_) => of_one_node,
        Action::Crash(crash) if crash.disk == DiskFate::Lost => of_nodes(&crash.nodes),
        Action::Wipe(wipe) => of_nodes(&wipe.nodes),
        Action::Replicate(_) => 1.0,
        _ => 0.0,
    };
    let moves = |chaos: &Chaos| {
        [&chaos.join, &chaos.leave].iter().any(|class| class.as_on().is_some())
            || chaos.wipe.as_on().is_some()
            || chaos.crash.as_on().is_some_and(|crash| crash.disk.lost > 0.0)
    };
    let at_random = spec.failures.is_some() || spec.chaos.as_ref().is_some_and(moves);
    if at_random { 1.0 } else { spec.script.iter().map(of_step).sum::<f64>().min(1.0) }
}

/// What runs of a setting need: bytes, the field that most of them come from, and what that is.
pub fn estimate(spec: &Spec) -> (u64, String, String) {
    let name_table = NameTable::of(spec);
    let nodes = name_table.nodes.len() as f64;
    let n = f64::from(spec.cluster.replication.n);
    // Of so many keys with so many operations on them.
    let used = |keys: f64, operations: f64| {
        let judged = (keys * JUDGED).min(operations * JUDGED_OPERATION);
        keys.min(operations) * (USED + n * COPY) + if spec.measure.judge { judged } else { 0.0 }
    };
    let mut parts: Vec<(f64, String, String)> = vec![(16e6, String::new(), "the program".into())];
    for group in &spec.clients {
        let path = format!("clients.{}", group.name);
        let sessions = f64::from(group.count);
        parts.push((sessions * SESSION, format!("{path}.count"), format!("{sessions} sessions")));
        let mut operations = f64::INFINITY;
        if let (Arrival::Open(open), Some(duration)) = (&group.arrival, spec.duration) {
            let lasts = group.stop.unwrap_or(duration).0.saturating_sub(group.start.0) as f64 / 1e9;
            let all = group.operations.0.map_or(f64::INFINITY, |limit| limit as f64 * sessions);
            operations = ((open.rate.per_second() * lasts).min(all) * group.operations_per_arrival()).floor();
            let of_its_key = if group.keys == KeyChoice::New { KEY + used(1.0, 1.0) } else { 0.0 };
            let rate = format!("{path}.arrival.open.rate");
            parts.push((operations * (OPERATION + of_its_key), rate, format!("{operations} operations")));
        }
        let keys = group.keys.count().map_or(0.0, f64::from);
        let of_move = USED + n * COPY + if spec.measure.judge { JUDGED_MOVE } else { 0.0 };
        let of_key = KEY + if group.preload { n * LISTED + moved_share(spec, &name_table) * of_move } else { 0.0 };
        let of_its_keys = keys * of_key + used(keys, operations);
        parts.push((of_its_keys, format!("{path}.keys"), format!("{keys} keys with N = {n}")));
    }
    let time = spec.duration.unwrap_or_default().0.saturating_add(spec.settle.0) as f64;
    let rows = (time / spec.measure.bucket.0.max(1) as f64).ceil();
    parts.push((rows * ROW, "measure.bucket".into(), format!("{rows} rows of the timeline")));
    let of_heartbeats = match spec.cluster.detector {
        Detector::Phi { window, heartbeat_every, .. } => {
            WATCHED + INTERVAL * f64::from(window).min(time / heartbeat_every.0.max(1) as f64)
        }
        _ => 0.0,
    };
    let of_nodes = nodes * NODE + nodes * nodes * (PEER + of_heartbeats);
    parts.push((of_nodes, "cluster.nodes".into(), format!("the membership state of {nodes} nodes")));
    let ranges = match &spec.cluster.ring {
        Ring::RandomTokens(ring) => f64::from(ring.per_node) * nodes,
        Ring::RandomTokensOverPartitions(ring) => f64::from(ring.per_node) * nodes + f64::from(ring.partitions),
        Ring::EqualPartitions(ring) => f64::from(ring.partitions.unwrap_or(0)),
        Ring::Tokens(_) | Ring::Owners(_) | Ring::Modulo => 0.0,
    };
    parts.push((ranges * RANGE, "cluster.ring".into(), format!("{ranges} ranges of the ring")));
    let total: f64 = parts.iter().map(|(bytes, ..)| bytes).sum();
    let (_, path, what) = parts.into_iter().max_by(|one, other| one.0.total_cmp(&other.0)).expect("there are parts");
    // The conversion saturates.
    (total as u64, path, what)
}

impl Needs {
    /// How it is said that so much is not allowed.
    pub fn message(bytes: u64, what: &str) -> String {
        let (needed, enough) = (size(bytes), bytes.div_ceil(1 << 30).max(1));
        format!(
            "the run needs about {needed} of memory, most of it for {what}; use `--max-memory {enough}GiB` to run it"
        )
    }

    /// The error for a run that needs more than this limit.
    pub(crate) fn refusal(&self, limit: u64) -> String {
        format!("{}\nthe memory limit is {}", self.said.trim_end(), size(limit))
    }
}

/// In the largest binary unit that it reaches.
fn size(bytes: u64) -> String {
    let units = [(30, "GiB"), (20, "MiB"), (10, "KiB")];
    let (shift, unit) = units.into_iter().find(|(shift, _)| bytes >> shift > 0).unwrap_or((0, "B"));
    format!("{} {unit}", format!("{:.1}", bytes as f64 / f64::from(1 << shift)).trim_end_matches(".0"))
}

#[cfg(test)]
mod tests {
    use crate::scenario::load;
    use crate::scenario::source::Memory;

    #[test]
    fn a_run_that_needs_much_says_so_with_its_place() {
        let text = "{ \"version\": 1, \"duration\": \"1s\", \"cluster\": { \"nodes\": 5 },\n  \"clients\": [ { \"name\": \"users\", \
             \"arrival\": { \"closed\": {} },\n    \"keys\": { \"uniform\": { \"count\": COUNT } } } ] }";
        let needs = |count: &str| {
            let text = text.replace("COUNT", count);
            let loaded = load(&Memory::new("a.json", &text), &[]).unwrap_or_else(|errors| panic!("{errors}"));
            loaded.settings[0].needs.clone()
        };
        assert!(needs("1000").bytes < 64 << 20, "a small run is small");
        assert!(needs("1000000").bytes < super::ALLOWED, "a million keys are allowed by default");
        let large = needs("67108864");
        assert!(large.bytes > super::ALLOWED, "{large:?}");
        assert!(large.said.starts_with("a.json:3:"), "{}", large.said);
        assert!(large.said.contains("clients.users.keys: the run needs about ") && large.said.contains("--max-memory"));
        // What is never used is small.
        let few = text.replace("COUNT", "2000000").replace(r#""closed": {}"#, r#""open": { "rate": "1000/s" }"#);
        let loaded = load(&Memory::new("a.json", &few), &[]).expect("two million keys are no problem");
        assert!(loaded.settings[0].needs.bytes < 1_200 << 20, "{:?}", loaded.settings[0].needs);
        // Above the fixed limit nothing helps.
        let text = text.replace("COUNT", "67108865");
        let said = load(&Memory::new("a.json", &text), &[]).expect_err("too many").to_string();
        assert!(said.contains("clients.users.keys: 67108865 keys (allowed at most 67108864)"), "{said}");
    }
}
