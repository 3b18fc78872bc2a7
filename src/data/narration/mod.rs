//! What the nodes, clients, values and steps of a run are called in traces, histories and summaries.

pub mod names;
pub mod words;
