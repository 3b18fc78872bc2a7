//! Tables and logs: samples, traces, round trips and measured latencies.
//!
//! `table` splits the lines of a text, `sheet` finds header and data, and `quantity` reads cells. An error names the line
//! and the column.

pub mod cache;
pub mod cell_escape;
pub mod column_index;
mod dates;
mod delay_kind;
pub mod heading;
pub mod histogram_log;
pub mod latencies;
pub mod quantile_labels;
pub mod round_trips;
pub mod samples;
pub mod sheet;
pub mod table;
pub mod trace;
pub mod trace_timing;
mod whole_seconds;
pub mod ycsb_workload;

use crate::input_error::InputError;

/// The most errors that are listed individually.
pub const SHOWN_AT_MOST: usize = 20;

/// The parsed content of a file, with notices of what was guessed or skipped.
#[derive(Clone, Debug)]
pub struct Parsed<T> {
    pub value: T,
    pub notices: Vec<String>,
}

/// What is wrong with a file: the first errors, and how many more there are.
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

    /// Returns `read` if there are no errors, and otherwise the errors.
    pub fn into_result<T>(self, read: T) -> Result<T, FileErrors> {
        if self.errors.is_empty() { Ok(read) } else { Err(self) }
    }

    /// A line for each error, which begins with the name of the file.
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
