//! Names and formats a run's nodes, clients, values and steps for traces, histories and summaries, and selects the keys
//! to trace.

pub mod formatting;
pub mod key_filter;
pub mod names;
pub mod notable_keys;
