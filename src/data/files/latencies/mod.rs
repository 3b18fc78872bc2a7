//! Measured latencies of whole requests, and the tables that hold them.

pub mod columns;
mod meaning;
pub mod series;
pub mod tools;
pub mod words;
