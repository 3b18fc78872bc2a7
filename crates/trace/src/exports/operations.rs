//! The table of a run's client operations, one row each. In CSV, the first five columns have the format of a workload
//! trace that clients can replay.

use std::cell::OnceCell;
use std::collections::BTreeSet;

use dynamo_sim_campaign::runs::EVENTS_PER_POLL;
use dynamo_sim_core::cluster::{Observer, RunConfig, Simulation, WindowSpan};
use dynamo_sim_core::measure::plain;
use dynamo_sim_core::version::Version;
use dynamo_sim_core::workload::OpKind;
use dynamo_sim_data::files::encode_key_cell;
use dynamo_sim_data::narration::{TraceFormatter, group_names, join_truncated};
use dynamo_sim_data::{CsvWriter, to_strings};

use super::operation_recorder::{OperationRecorder, RecordedOperation, Response};
use crate::op_kind_name;

const COLUMNS: [&str; 24] = [
    "at_ms",
    "op",
    "key",
    "size_bytes",
    "client",
    "name",
    "latency_ms",
    "outcome",
    "coordinator",
    "missed",
    "missed_for_ms",
    "read",
    "written",
    "group",
    "region",
    "phase",
    "measured",
    "attempts",
    "replicas",
    "stand_in",
    "stale",
    "siblings",
    "write_id",
    "read_ids",
];

const PHASES: [(WindowSpan, &str); 3] =
    [(WindowSpan::Before, "before"), (WindowSpan::During, "during"), (WindowSpan::After, "after")];

/// One client operation. An update is a single row, whose coordinator, replicas and read are those of its last get.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct OperationRow {
    /// The intended start time, from which latency is measured.
    pub at_ms: f64,
    /// `get`, `put`, `delete` or `update`.
    pub op: &'static str,
    /// The name of the key.
    pub key: String,
    /// The size of the written value, if the client received a response.
    pub size_bytes: Option<u64>,
    /// The session, such as `users/2`.
    pub client: String,
    /// The name that selects the operation in a trace, such as `users/2#17`.
    pub name: String,
    /// The time until success or failure; `None` if the run ended first.
    pub latency_ms: Option<f64>,
    /// `ok`, or the kind of failure; `None` if the run ended first.
    pub outcome: Option<&'static str>,
    /// The last node that responded to the client.
    pub coordinator: Option<String>,
    /// The number of acknowledged writes that a read missed.
    pub missed: u32,
    /// The time from the acknowledgement of the oldest missed write to the read.
    pub missed_for_ms: f64,
    /// The versions that a read returned, separated by ` | `.
    pub read: String,
    /// The version that was written.
    pub written: String,
    /// The client group.
    pub group: String,
    /// The client's region, if it has one.
    pub region: Option<String>,
    /// The window `before`, `during` or `after` in which the operation counts, if any.
    pub phase: Option<&'static str>,
    /// Whether the operation counts in the run's metrics, which one in the warm-up does not.
    pub measured: bool,
    /// One, plus the client's retries, hedges and restarts.
    pub attempts: u32,
    /// The replicas whose responses counted towards R or W; empty if the request failed.
    pub replicas: Vec<String>,
    /// Whether one of `replicas` stood in for an owner.
    pub stand_in: bool,
    /// Whether a successful read missed an acknowledged write.
    pub stale: Option<bool>,
    /// The number of versions that a successful read returned.
    pub siblings: Option<usize>,
    /// For a put, delete or update, a number that is unique in the run.
    pub write_id: Option<u32>,
    /// The `write_id` of each version that a read returned. A key's initial value has none.
    pub read_ids: Vec<u32>,
}

/// The operations of one run, in the order of their intended start times.
#[derive(Clone, Debug)]
pub struct Operations {
    config: RunConfig,
    operations: Vec<RecordedOperation>,
    digest: u128,
    /// Cached, because each of a run's Python metrics asks for it.
    csv: OnceCell<Vec<u8>>,
}

/// Simulates a run and returns its operations, or `None` if `is_stopped` ends it. If there is a `selection` of indices
/// in a recording of the run, only those are kept.
pub fn record_operations(
    config: &RunConfig,
    selection: Option<&BTreeSet<u32>>,
    is_stopped: &dyn Fn() -> bool,
) -> Option<Operations> {
    let mut recorder = OperationRecorder::new(config);
    let mut observers: [&mut dyn Observer; 1] = [&mut recorder];
    let mut simulation = Simulation::new(config, &mut observers);
    while simulation.steps(EVENTS_PER_POLL) {
        if is_stopped() {
            return None;
        }
    }
    let digest = simulation.finish().digest;

    if let Some(selection) = selection {
        recorder.operations.retain(|operation| selection.contains(&operation.index));
    }
    Some(recorder.finish(digest))
}

impl OperationRecorder<'_> {
    /// Returns the table of the run that has this digest.
    pub fn finish(self, digest: u128) -> Operations {
        let mut operations = self.operations;
        // An operation may start later than intended if its client is busy, and a workload trace is sorted by intended
        // time.
        operations.sort_by_key(|operation| operation.intended_at);
        Operations { config: self.config.clone(), operations, digest, csv: OnceCell::new() }
    }
}

impl Operations {
    /// Returns the digest of the run.
    pub fn digest(&self) -> u128 {
        self.digest
    }

    /// Returns a row for each operation.
    pub fn rows(&self) -> impl ExactSizeIterator<Item = OperationRow> {
        let groups: Vec<_> = group_names(&self.config).collect();
        self.operations.iter().map(move |operation| self.row(operation, groups[operation.group.index()]))
    }

    /// Returns the rows as CSV.
    pub fn csv(&self) -> Vec<u8> {
        self.csv.get_or_init(|| self.build_csv()).clone()
    }

    fn build_csv(&self) -> Vec<u8> {
        let mut text = Vec::new();
        let mut writer = CsvWriter::new(&mut text, to_strings(&COLUMNS));
        for row in self.rows() {
            writer.write_row(cells(row));
        }
        writer.finish().expect("writing to memory succeeds");
        text
    }

    fn row(&self, operation: &RecordedOperation, group: &str) -> OperationRow {
        let config = &self.config;
        let names = TraceFormatter { config };
        let Response { end, coordinator, quorum, read, written } = &operation.response;
        let is_in = |span| operation.windows & config.window_mask(span) != 0;
        let format_versions =
            |versions: &[Version]| join_truncated(versions.iter().map(|version| names.export_version(version)), " | ");
        let region = config.session_region(operation.session);
        OperationRow {
            at_ms: operation.intended_at.as_ms(),
            op: op_kind_name(operation.kind),
            key: names.raw_key(operation.key),
            size_bytes: written.as_ref().map(|version| version.size().into()),
            client: names.session(operation.session),
            name: names.op(operation.id, operation.step),
            latency_ms: end.map(|(ended_at, _)| ended_at.since(operation.intended_at).as_ms()),
            outcome: end.map(|(_, outcome)| outcome.word()),
            coordinator: coordinator.map(|node| names.node(node)),
            missed: read.as_ref().map_or(0, |read| read.missed_count),
            missed_for_ms: read.as_ref().map_or(0.0, |read| read.staleness.as_ms()),
            read: read.as_ref().map_or(String::new(), |read| format_versions(&read.versions)),
            written: format_versions(written.as_slice()),
            group: group.into(),
            region: region.and_then(|index| config.region_names.get(index as usize)).cloned(),
            phase: PHASES.into_iter().find(|(span, _)| is_in(*span)).map(|(_, name)| name),
            measured: is_in(WindowSpan::All),
            attempts: 1 + operation.resent_count,
            replicas: quorum.replicas.iter().map(|node| names.node(*node)).collect(),
            stand_in: quorum.has_stand_in,
            stale: read.as_ref().map(|read| read.missed_count > 0),
            siblings: read.as_ref().map(|read| read.versions.len()),
            write_id: (operation.kind != OpKind::Get).then_some(operation.index),
            read_ids: read.as_ref().map_or(Vec::new(), |read| read.writers.to_vec()),
        }
    }
}

fn cells(row: OperationRow) -> Vec<String> {
    let flag = |is_set: bool| u8::from(is_set).to_string();
    vec![
        plain(row.at_ms),
        row.op.into(),
        encode_key_cell(&row.key),
        row.size_bytes.map_or(String::new(), |size| size.to_string()),
        row.client,
        row.name,
        row.latency_ms.map(plain).unwrap_or_default(),
        row.outcome.unwrap_or_default().into(),
        row.coordinator.unwrap_or_default(),
        row.missed.to_string(),
        plain(row.missed_for_ms),
        row.read,
        row.written,
        row.group,
        row.region.unwrap_or_default(),
        row.phase.unwrap_or_default().into(),
        flag(row.measured),
        row.attempts.to_string(),
        row.replicas.join(" "),
        flag(row.stand_in),
        row.stale.map(flag).unwrap_or_default(),
        row.siblings.map_or(String::new(), |count| count.to_string()),
        row.write_id.map_or(String::new(), |id| id.to_string()),
        row.read_ids.iter().map(u32::to_string).collect::<Vec<_>>().join(" "),
    ]
}
