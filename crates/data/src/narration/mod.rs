//! Names and formats a run's nodes, clients, values and steps for traces, histories and summaries, and selects the keys
//! to trace.

pub(crate) mod formatting;
pub(crate) mod key_filter;
pub(crate) mod names;
pub(crate) mod notable_keys;

pub use formatting::{
    drop_reason_keyword, drop_reason_label, format_duration, format_instant, format_outcome, format_trace_line,
    join_truncated,
};
pub use key_filter::KeyFilter;
pub use names::{OpSelector, TraceFormatter, group_names, parent_op, quote_if_needed, step_name};
pub use notable_keys::{NotableCriteria, find_notable_keys};
