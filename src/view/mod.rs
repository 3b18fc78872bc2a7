//! Results as people and CI systems read them: figures, pages and text. Nothing here prints.
//!
//! The views of a run or a sweep get its stored results and nothing else, so they cannot disagree.

mod cases;
mod caveats;
mod cell;
pub(crate) mod check;
pub mod check_wording;
pub(crate) mod ci;
mod compare_wording;
pub mod figures;
pub(crate) mod fit;
mod form;
mod harm_words;
mod html;
#[cfg(feature = "cli")]
pub(crate) mod import;
pub(crate) mod nines;
mod numbers;
pub(crate) mod omissions;
pub mod page;
mod percentile;
mod place;
pub mod playback;
#[cfg(feature = "cli")]
pub mod predict;
mod replicas;
pub(crate) mod stories;
pub(crate) mod table_files;
mod tail;
#[cfg(feature = "cli")]
pub(crate) mod terminal;
mod topics;

#[doc(hidden)]
pub use crate::released::view::*;

/// The sentence that says which assumed delays the latencies depend on, naming at most `named`; `None` without any.
fn assumed_delays(paths: &[String], named: usize) -> Option<String> {
    let some = crate::measure::humanize::truncated_list(paths.iter().map(String::as_str), named);
    if paths.is_empty() {
        return None;
    }
    Some(format!("Latencies rest on assumed delays: {some}"))
}

/// The notice for results with `assumes_one_worker`. That default can change the share of stale reads tenfold.
const ONE_WORKER: &str = "Assumed: one storage worker a node (cluster.storage.workers), so reads wait for writes.";
