//! What runs came to, on disk and on a terminal: JSON, CSV and HDR files, the same bytes for the same seed.
//!
//! No time of day, host or path is in any of them. Nothing here prints.

pub mod command;
#[cfg_attr(not(feature = "cli"), expect(dead_code, reason = "so far only the command line uses it"))]
pub(crate) mod diagram;
#[cfg_attr(not(feature = "cli"), allow(dead_code, unused_imports, reason = "so far only the command line uses it"))]
pub(crate) mod exports;
pub mod figures;
pub mod histories;
pub mod history_log;
mod html;
pub mod journal;
pub mod junit;
mod manifest;
pub mod merge;
mod numbers;
pub mod ongoing;
mod packed;
pub mod page;
#[cfg_attr(
    not(feature = "cli"),
    allow(dead_code, unused_imports, reason = "pages of many seeds are the command line's")
)]
pub mod playback;
#[cfg(feature = "cli")]
pub mod predict;
pub mod provenance;
#[cfg_attr(not(feature = "cli"), allow(dead_code, reason = "what exports need is the command line's"))]
pub(crate) mod recording;
pub mod results;
pub mod run_dir;
pub mod seeds;
pub mod single;
pub mod summary;
pub mod sweep;
pub mod tables;
#[cfg(feature = "cli")]
pub(crate) mod terminal;
pub mod trace;

pub use dynamo_sim_plot as plot;
pub use run_dir::{Manifest, May, OutputError, RunDir};
