//! Bytes to values and back: text, quantities, tables, histories, packed numbers and the words of traces. Nothing here
//! knows scenarios.
//!
//! This is a crate of its own so that the work for each row of a file is optimised, while the code above it is built fast.
//! Only what the crate `dynamo-sim` exports of it is a stable API.

#![allow(missing_docs, reason = "an item whose name says it has no comment")]

pub mod column_encoding;
pub mod csv_writer;
pub mod decimal;
pub mod files;
pub mod history;
pub mod hlog;
pub mod input_error;
pub mod json_text;
pub mod narration;
pub mod packed;
pub mod packed_run;
pub mod packed_tail;
pub mod quantity;
pub mod run_columns;
pub mod suggestions;
pub mod text;
pub mod tidy_csv;

use dynamo_sim_core::{check, cluster, kernel, measure, network, node, protocol, version, workload};
