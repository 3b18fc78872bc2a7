//! Measured end-to-end latencies, and the parsers for tables that contain them.

mod column_role;
pub mod columns;
pub mod keywords;
pub(crate) mod load_generators;
pub mod series;
