//! Exports a recording for other tools: trace events for Perfetto, and operations as CSV.

mod operations;
mod perfetto;

pub use operations::operations_csv;
pub use perfetto::perfetto_json;
