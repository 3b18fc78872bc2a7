//! The searches and models behind `check`, `shrink`, `fit` and `predict`, and the diagnosis of violations.
//!
//! Results are plain data. Nothing here opens a file, prints or starts a thread, or knows how results are stored.

#![allow(missing_docs, reason = "an item whose name says it has no comment")]

pub mod check;
mod diagnosis;
pub mod exhaustive;
pub mod fit;
pub mod predict;
pub mod shrink;

pub use diagnosis::{Diagnosis, Examiner, Narration};
