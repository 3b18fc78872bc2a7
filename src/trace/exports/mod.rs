//! A recorded run for other programs: events for trace viewers, operations for spreadsheets.

mod operations;
mod perfetto;

pub(crate) use operations::operations;
pub(crate) use perfetto::perfetto;
