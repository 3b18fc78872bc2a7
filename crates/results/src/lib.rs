//! Reads and writes result files (JSON, CSV and HDR histograms).
//!
//! A given seed always produces the same bytes. No file contains a wall-clock time, host name or path.

mod axis_paths;
pub(crate) mod cases;
pub mod command;
pub(crate) mod compare;
pub(crate) mod data_copies;
pub(crate) mod error;
pub(crate) mod file_store;
pub mod files;
pub(crate) mod folders;
mod histograms;
mod ineffective_axes;
pub mod journal;
pub(crate) mod legacy_text;
mod line_endings;
mod lock;
pub(crate) mod lookup;
pub(crate) mod manifest;
pub(crate) mod merge;
mod notices;
pub mod ongoing;
pub(crate) mod outcomes;
mod overrides;
pub(crate) mod overview;
pub(crate) mod phases;
pub mod provenance;
mod random_faults;
pub mod reader;
pub(crate) mod reevaluate;
pub(crate) mod region_timelines;
pub(crate) mod reuse;
pub mod run_dir;
pub(crate) mod settings_table;
pub(crate) mod setup;
pub mod single_run;
mod stored;
pub(crate) mod summary;
pub mod sweep;
pub mod tables;
mod tail;
mod unfinished;
pub(crate) mod untrusted;
mod upgrade;
