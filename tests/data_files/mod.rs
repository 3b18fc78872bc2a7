//! Tests the parsing of data files that scenarios refer to, in the formats and dialects of other tools.

mod csv_dialects;
mod fuzz;
mod percentiles;
mod published_formats;
mod region_delays;
mod tables;
