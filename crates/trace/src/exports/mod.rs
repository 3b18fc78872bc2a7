//! Exports a recording for other tools: trace events for Perfetto, and operations as CSV.

mod operations;
mod perfetto;

pub(crate) use operations::operations_csv;
pub(crate) use perfetto::perfetto_json;
