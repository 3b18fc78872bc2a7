//! Default names of result folders and files.

use std::path::Path;

/// The files that a run, a sweep or a shard may write, apart from the copies of data files.
pub const RESULT_FILES: [&str; 22] = [
    "differences.csv",
    "distributions.csv",
    "histograms.csv",
    "history.jsonl",
    "journal.jsonl",
    "latency.csv",
    "latency.hlog",
    "long.csv",
    "manifest.json",
    "regions.csv",
    "runs.csv",
    "runs.jsonl",
    "scenario.json",
    "series.csv",
    "slices.csv",
    "staleness.csv",
    "summary.csv",
    "summary.json",
    "tail.csv",
    "timeline.csv",
    "timelines.csv",
    "windows.csv",
];

/// Returns the folder for a scenario's results when the user names none.
pub fn default_folder(scenario: &str) -> std::path::PathBuf {
    Path::new("results").join(scenario)
}

/// Returns the infinite sequence `NAME`, `NAME-2`, `NAME-3`, …
pub fn numbered_names(name: &str) -> impl Iterator<Item = String> {
    (1_u64..).map(move |number| if number == 1 { name.into() } else { format!("{name}-{number}") })
}

/// Returns whether the last path component is `name`, with or without a numeric suffix.
pub(super) fn is_named_after(path: &Path, name: &str) -> bool {
    let file_name = path.file_name().unwrap_or_default().to_string_lossy();
    match file_name.rsplit_once('-') {
        Some((stem, number)) if stem == name => number.parse::<u64>().is_ok(),
        Some(_) | None => file_name == name,
    }
}
