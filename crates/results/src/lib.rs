//! Reads and writes result files (JSON, CSV and HDR histograms).
//!
//! A given seed always produces the same bytes. No file contains a wall-clock time, host name or path. This crate
//! does not know how results are displayed.

#![allow(missing_docs, reason = "an item whose name says it has no comment")]

mod axis_paths;
mod cases;
pub mod command;
pub mod data_copies;
mod error;
mod file_store;
pub mod files;
pub mod folders;
mod histograms;
mod ineffective_axes;
pub mod journal;
mod json_files;
mod legacy_text;
mod line_endings;
mod lock;
pub mod lookup;
mod manifest;
mod merge;
mod notices;
pub mod ongoing;
pub mod outcomes;
mod overrides;
mod overview;
mod permissions;
mod phases;
mod provenance;
mod random_faults;
mod rates;
pub mod reader;
pub mod reevaluate;
mod region_timelines;
mod reuse;
mod run_dir;
mod settings_table;
mod setup;
mod single_run;
mod stored;
pub mod summary;
pub mod sweep;
pub mod tables;
mod tail;
mod unfinished;
pub mod untrusted;
mod upgrade;

pub use cases::CaseRowExt;
pub use cases::{CaseAssumptions, CaseRow, CaseTable, StaleReads};
pub use error::{Cause, StoredError};
pub use file_store::Store;
pub use legacy_text::rankings_from_legacy_text;
pub use manifest::{ManifestFile, REEVALUATED_MARKER};
pub use merge::{Coverage, MergedRuns, merge_journals, read_shard_provenance, withdraw_unpaired};
pub use overrides::display_about;
pub use overview::{BusiestNode, OperationRow, RunOverview, STATS};
pub use provenance::{BUILD, Build, DataHashes, Header, Provenance, data_hashes, program};
pub use rates::significantly_exceeds;
pub use region_timelines::{Phase, WorstBucket, worst_buckets};
pub use reuse::{ReusableRuns, read_digests};
pub use run_dir::{MANIFEST, Manifest, RunDir, StoredResults, sealed};
pub use settings_table::{Average, Column, ColumnScope, StoredCell, hide_idle};
pub use setup::Setup;
pub use single_run::SingleRun;
pub use upgrade::contents::ResurrectionCounting;
