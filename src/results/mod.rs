//! Results on disk: JSON, CSV and HDR files, the same bytes for the same seed. None holds a time of day, host or path.

mod aside;
pub(crate) mod cases;
pub(crate) mod changes;
pub mod command;
pub(crate) mod comparison;
pub(crate) mod courses;
pub(crate) mod earlier;
pub(crate) mod error;
pub(crate) mod files;
mod histograms;
pub mod journal;
pub(crate) mod manifest;
pub(crate) mod merge;
mod notices;
pub mod ongoing;
pub(crate) mod overview;
mod packed;
pub mod provenance;
pub mod reader;
pub mod run_dir;
pub mod single;
pub(crate) mod store;
pub(crate) mod summaries;
pub mod summary;
pub mod sweep;
pub mod tables;
mod upgrade;
