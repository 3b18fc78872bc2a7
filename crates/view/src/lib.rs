//! Renders results for people and CI systems, as figures, HTML pages and text. Nothing here prints.
//!
//! All views of a run or a sweep are built only from its stored results, so they cannot disagree.

mod cases;
mod caveats;
mod cell;
pub(crate) mod check;
pub mod check_format;
pub(crate) mod ci;
mod comparison;
pub(crate) mod exhaustive;
pub mod figures;
pub(crate) mod fit;
mod harm_text;
mod html;
#[cfg(feature = "cli")]
pub(crate) mod import;
mod metric_columns;
pub(crate) mod nines;
mod numbers;
pub(crate) mod omissions;
mod outcome_tables;
pub(crate) mod page;
mod percentile;
pub mod playback;
#[cfg(feature = "cli")]
pub mod predict;
mod replicas;
mod scope_labels;
pub(crate) mod table_files;
mod tail;
#[cfg(feature = "cli")]
pub(crate) mod terminal;
mod topics;

/// Formats a notice that latencies depend on the assumed delays in `paths`, naming at most `max_listed` of them.
/// Returns `None` if there are none.
fn assumed_delays_notice(paths: &[String], max_listed: usize) -> Option<String> {
    let list = crate::measure::humanize::truncated_list(paths.iter().map(String::as_str), max_listed);
    if paths.is_empty() {
        return None;
    }
    Some(format!("Latencies depend on assumed delays: {list}"))
}

/// The notice for results of a scenario that leaves `cluster.storage.workers` at its default of 1. That default can
/// change the stale read rate tenfold.
const ONE_WORKER_NOTICE: &str =
    "Assumed: one storage worker per node (cluster.storage.workers), so reads queue behind writes.";
