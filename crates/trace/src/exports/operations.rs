//! Exports client operations as CSV, one row each. The first five columns have the format of a workload trace that
//! clients can replay.

use std::collections::BTreeSet;

use crate::cluster::config::RunConfig;
use crate::measure::number::plain;
use crate::op_kind_name;
use crate::recording::Recording;
use crate::scenario::files::cell_escape::encode_key_cell;
use crate::version::Version;
use crate::workload::OpKind;
use dynamo_sim_data::csv_writer::{to_csv, to_strings};
use dynamo_sim_data::narration::formatting::join_truncated;
use dynamo_sim_data::narration::names::TraceFormatter;

/// Returns a CSV table of the operations with the `selected` indices. An update is a single row.
pub fn operations_csv(recording: &Recording, config: &RunConfig, selected: &BTreeSet<u32>) -> Vec<u8> {
    let names = TraceFormatter { config };
    let mut rows = vec![to_strings(&[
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
    ])];
    let mut selected: Vec<usize> = selected.iter().map(|index| *index as usize).collect();
    // An operation may start later than intended if its client is busy, and a workload trace is sorted by intended
    // time.
    selected.sort_by_key(|index| recording.operations[*index].intended_at);
    for index in selected {
        let operation = &recording.operations[index];
        // The get and the put of an update follow it in the list, and hold its details.
        let parts = || {
            recording.operations[index + 1..].iter().filter(|part| part.is_part && part.session == operation.session)
        };
        let read = match operation.kind {
            OpKind::Update => parts().next().unwrap_or(operation),
            _ => operation,
        };
        let size = operation.written.as_ref().map_or(String::new(), |version| version.size().to_string());
        let format_versions =
            |versions: &[Version]| join_truncated(versions.iter().map(|version| names.export_version(version)), " | ");
        rows.push(vec![
            plain(operation.intended_at.as_ms()),
            op_kind_name(operation.kind).into(),
            encode_key_cell(&names.raw_key(operation.key)),
            size,
            names.session(operation.session),
            names.op(operation.id, operation.step),
            operation.latency().map_or(String::new(), |latency| plain(latency.as_ms())),
            operation.outcome.map_or(String::new(), |outcome| outcome.word().into()),
            operation.coordinator.or(read.coordinator).map_or(String::new(), |node| names.node(node)),
            read.missed_count.to_string(),
            plain(read.staleness.as_ms()),
            format_versions(&read.read),
            format_versions(operation.written.as_slice()),
        ]);
    }
    to_csv(rows)
}
