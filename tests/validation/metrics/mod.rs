//! Tests every metric in the metrics table: it has exact cases, its slices are consistent with the whole run, and
//! neutral scenario edits leave it unchanged.

mod exact_values;
mod invariance;
mod recount;
mod slices;
mod windows;
