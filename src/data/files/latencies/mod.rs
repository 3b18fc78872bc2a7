//! Measured latencies of whole requests, and the tables that hold them.

mod column_role;
pub mod columns;
pub mod keywords;
pub mod load_generators;
pub mod series;
