//! Walks the table of metrics: each row has exact cases, agrees in parts and wholes, and stays as it is under edits
//! that nobody notices.

mod exact_values;
mod invariance;
mod recount;
mod slices;
mod windows;
