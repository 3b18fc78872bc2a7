//! What the nodes, clients, values and steps of a run are called in traces, histories and summaries, and which keys a
//! trace needs to watch.

pub mod formatting;
pub mod key_filter;
pub mod names;
pub mod notable_keys;
