//! Parsers for tables and logs: samples, traces, round-trip times and measured latencies.
//!
//! `table` splits lines into cells, `sheet` locates the header and data, and `quantity` parses cells. Errors name the
//! line and column.

pub(crate) mod cache;
pub(crate) mod cell_escape;
pub(crate) mod column_index;
mod dates;
mod delay_kind;
pub mod heading;
pub mod histogram_log;
pub(crate) mod latencies;
pub mod quantile_labels;
pub mod round_trips;
pub mod samples;
pub mod sheet;
pub mod table;
pub mod trace;
pub mod trace_timing;
mod whole_seconds;
pub mod ycsb_workload;

pub use cache::ParseCache;
pub use cell_escape::{encode_key_cell, unescape_formula};
pub use column_index::ColumnIndex;
pub use histogram_log::{buckets_by_tag, decode_base64};
pub use latencies::load_generators::K6_METRIC;
pub use latencies::{columns, keywords, series};
pub use quantile_labels::parse_named_quantile;
pub use samples::likely_value_columns;
pub use table::Table;
pub use ycsb_workload::{is_workload_property, split_property};

use crate::input_error::InputError;

/// The maximum number of errors listed individually.
pub const SHOWN_AT_MOST: usize = 20;

/// The parsed content of a file, with notices of what was guessed or skipped.
#[derive(Clone, Debug)]
pub struct Parsed<T> {
    pub value: T,
    pub notices: Vec<String>,
}

/// The first errors found in a file, and a count of the rest.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FileErrors {
    pub errors: Vec<InputError>,
    pub omitted: usize,
}

impl FileErrors {
    pub fn for_file(reason: impl Into<String>) -> FileErrors {
        InputError::new(reason).into()
    }

    pub fn for_line(line: u32, reason: impl Into<String>) -> FileErrors {
        InputError::new(reason).on_line(line).into()
    }

    pub fn add(&mut self, line: u32, error: InputError) {
        if self.errors.len() == SHOWN_AT_MOST {
            self.omitted += 1;
        } else {
            self.errors.push(error.on_line(line));
        }
    }

    /// Returns `value` if there are no errors, and otherwise the errors.
    pub fn into_result<T>(self, value: T) -> Result<T, FileErrors> {
        if self.errors.is_empty() { Ok(value) } else { Err(self) }
    }

    /// Formats the errors one per line, each prefixed with the file name.
    pub fn render(self, file: &str) -> String {
        let more = if self.omitted > 0 { Some(InputError::new(format!("and {} more", self.omitted))) } else { None };
        let lines = self.errors.into_iter().chain(more).map(|error| error.in_file(file).to_string());
        lines.collect::<Vec<_>>().join("\n")
    }
}

impl From<InputError> for FileErrors {
    fn from(error: InputError) -> FileErrors {
        FileErrors { errors: vec![error], omitted: 0 }
    }
}
