//! Exports a run for other tools: trace events for Perfetto, and operations as CSV.

mod operation_recorder;
mod operations;
mod perfetto;

pub use operation_recorder::OperationRecorder;
pub use operations::{OperationRow, Operations, record_operations};
pub use perfetto::perfetto_json;
