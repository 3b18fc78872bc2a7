//! Renders results for people and CI systems, as figures, HTML pages and text. Nothing here prints.
//!
//! All views of a run or a sweep are built only from its stored results, so they cannot disagree.

#![allow(missing_docs, reason = "an item whose name says it has no comment")]

mod cases;
mod caveats;
mod cell;
pub mod check;
pub mod check_format;
pub mod ci;
mod columns;
mod comparison;
pub mod exhaustive;
pub mod figures;
pub mod fit;
mod harm_text;
mod html;
pub mod nines;
mod numbers;
mod omissions;
mod outcome_tables;
mod page;
mod percentile;
pub mod playback;
#[cfg(feature = "cli")]
pub mod predict;
mod replicas;
mod scope_labels;
mod sync_notes;
pub mod table_files;
mod tail;
#[cfg(feature = "cli")]
pub mod terminal;
pub mod tidy_table;
mod topics;
mod wrap;

pub use omissions::describe_omissions;
pub use page::render_report;

/// Formats a notice that latencies depend on the assumed delays in `paths`, naming at most `max_listed` of them.
/// Returns `None` if there are none.
fn assumed_delays_notice(paths: &[String], max_listed: usize) -> Option<String> {
    let list = dynamo_sim_core::measure::humanize::truncated_list(paths.iter().map(String::as_str), max_listed);
    if paths.is_empty() {
        return None;
    }
    Some(format!("Latencies depend on assumed delays: {list}"))
}

/// The notice for results of a scenario that leaves `cluster.storage.workers` at its default of 1. That default can
/// change the stale read rate tenfold.
const ONE_WORKER_NOTICE: &str =
    "Assumed: one storage worker per node (cluster.storage.workers), so reads queue behind writes.";
