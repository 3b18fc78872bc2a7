//! Reads and writes result files (JSON, CSV and HDR histograms).
//!
//! A given seed always produces the same bytes. No file contains a wall-clock time, host name or path. This crate
//! does not know how results are displayed.

#![allow(missing_docs, reason = "an item whose name says it has no comment")]

mod axis_paths;
pub mod cases;
pub mod command;
pub mod data_copies;
pub mod error;
pub mod file_store;
pub mod files;
pub mod folders;
mod histograms;
mod ineffective_axes;
pub mod journal;
mod json_files;
pub mod legacy_text;
mod line_endings;
mod lock;
pub mod lookup;
pub mod manifest;
pub mod merge;
mod notices;
pub mod ongoing;
pub mod outcomes;
pub mod overrides;
pub mod overview;
pub mod phases;
pub mod provenance;
mod random_faults;
pub mod rates;
pub mod reader;
pub mod reevaluate;
pub mod region_timelines;
pub mod reuse;
pub mod run_dir;
pub mod settings_table;
pub mod setup;
pub mod single_run;
mod stored;
pub mod summary;
pub mod sweep;
pub mod tables;
mod tail;
mod unfinished;
pub mod untrusted;
pub mod upgrade;
