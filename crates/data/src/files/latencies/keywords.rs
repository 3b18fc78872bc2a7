//! Parses the names that load generators use for operations and consistency levels.

use dynamo_sim_core::workload::OpKind;

use crate::quantity::parse_unambiguous_count;

/// Normalizes a possible consistency level to the spelling of scenarios. The scenario later checks that the level
/// exists.
pub fn normalize_level(word: &str) -> Option<String> {
    let is_word = word.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    if !is_word || word.is_empty() {
        return None;
    }
    Some(word.to_lowercase().replace("localq", "local_q").replace("localo", "local_o").replace("eachq", "each_q"))
}

/// Returns the name of an operation in results.
pub const fn op_kind_name(kind: OpKind) -> &'static str {
    match kind {
        OpKind::Get => "get",
        OpKind::Put => "put",
        OpKind::Update => "update",
        OpKind::Delete => "delete",
    }
}

pub fn parse_op_kind(word: &str) -> Option<OpKind> {
    match word.to_lowercase().as_str() {
        "get" | "read" | "select" => Some(OpKind::Get),
        "put" | "write" | "insert" | "set" => Some(OpKind::Put),
        "update" => Some(OpKind::Update),
        "delete" => Some(OpKind::Delete),
        _ => None,
    }
}

/// Parses a YCSB operation name. YCSB's UPDATE is a plain write.
pub fn ycsb_operation(name: &str) -> Option<OpKind> {
    match name.to_uppercase().trim_start_matches("INTENDED-") {
        "UPDATE" => Some(OpKind::Put),
        "READ-MODIFY-WRITE" => Some(OpKind::Update),
        name => parse_op_kind(name),
    }
}

/// Extracts the operation name from a heading such as `[READ] 99thPercentileLatency(us)`, in a table with one row per
/// run.
pub(crate) fn ycsb_name_in_heading(heading: &str) -> Option<&str> {
    let (name, metric) = heading.strip_prefix('[')?.split_once(']')?;
    let metric = metric.to_ascii_lowercase();
    if !metric.contains("percentilelatency") && !metric.contains("averagelatency") {
        return None;
    }
    Some(name)
}

/// Strips the suffix that YCSB or go-ycsb appends to the name of a failed operation.
pub fn strip_failure_suffix(name: &str) -> Option<&str> {
    name.strip_suffix("-FAILED").or(name.strip_suffix("_ERROR"))
}

/// Returns whether an HTTP status counts as success. "Not modified" and "not found" are valid responses from a store.
pub fn is_success_status(status: &str) -> bool {
    matches!(parse_unambiguous_count(status), Some(200..300_u16 | 304 | 404))
}
