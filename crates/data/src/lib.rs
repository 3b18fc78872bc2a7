//! Parsing and serialisation for text, quantities, tables, histories, packed numbers and trace output. This crate does
//! not depend on scenarios.
//!
//! Each kind of input has one parser: `text` decodes files, `files::sheet` locates a table's header and data, and
//! `quantity` parses numbers with units.

#![allow(missing_docs, reason = "an item whose name says it has no comment")]

pub mod column_encoding;
pub mod csv_writer;
pub mod decimal;
pub mod encoding;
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
