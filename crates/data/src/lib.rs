//! Parsing and serialisation for text, quantities, tables, histories, packed numbers and trace output. This crate does
//! not depend on scenarios.
//!
//! Each kind of input has one parser: `text` decodes files, `files::sheet` locates a table's header and data, and
//! `quantity` parses numbers with units.

#![allow(missing_docs, reason = "an item whose name says it has no comment")]

mod column_encoding;
mod csv_writer;
mod decimal;
pub mod encoding;
pub mod files;
pub mod history;
mod hlog;
mod input_error;
mod json_text;
pub mod narration;
mod packed;
pub mod packed_run;
mod packed_tail;
pub mod quantity;
mod run_columns;
mod suggestions;
pub mod text;
pub mod tidy_csv;

pub use column_encoding::{ColumnEncoding, VersionNumbers, deflate_base64, encode_lists, encode_strings, encode_table};
pub use csv_writer::{CsvWriter, to_csv, to_strings};
pub use decimal::{Decimal, Inexact};
pub use hlog::write;
pub use input_error::InputError;
pub use json_text::pretty;
pub use packed::{Packer, Unpacker};
pub use packed_tail::{pack, unpack};
pub use run_columns::{
    Numbers, RunColumns, add_metrics, add_missing_values, metric_value, metric_values, present_values,
};
pub use suggestions::{nearest, spelling_hint, suggestion};
