//! Describes the data that old results lack and that cannot be computed, so that other code need not know the formats.

use crate::manifest::ManifestFile;

/// Which kinds of data stored results have. Results of the current format have all, unless they were merged from
/// another build's shards.
#[derive(Clone, Copy, Debug)]
pub struct StoredContents {
    /// Whether the runs have metrics by region, window and client group.
    pub has_subset_metrics: bool,
    /// Whether the runs have every metric that this build stores by default.
    pub has_default_metrics: bool,
    /// Whether latency series record failed operations.
    pub has_series_failures: bool,
    /// Whether the manifest has the `--show` and `--by` options.
    pub has_summary_options: bool,
    pub resurrections: ResurrectionCounting,
}

/// What the runs counted as resurrected data, from the oldest rule to the current one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ResurrectionCounting {
    /// Only removed items that a client read.
    WhenRead,
    /// Also deleted keys that returned but were never read.
    WithUnread,
    /// As before, but a removed item in a stale read is told apart from a lasting resurrection.
    Lasting,
}

impl ManifestFile {
    pub fn contents(&self) -> StoredContents {
        let format = self.format();
        // Merging old shards writes the current format, but adds nothing to their runs.
        let has_own_runs = self.merged_by.is_none();
        StoredContents {
            has_subset_metrics: format >= 9,
            has_default_metrics: format >= 10 && has_own_runs,
            has_series_failures: format >= 11 && has_own_runs,
            has_summary_options: format >= 13,
            resurrections: match format {
                ..9 => ResurrectionCounting::WhenRead,
                9..14 => ResurrectionCounting::WithUnread,
                14.. => ResurrectionCounting::Lasting,
            },
        }
    }

    /// Returns whether `other` may have metrics that these results lack because of their format.
    pub fn may_lack_metrics_of(&self, other: &ManifestFile) -> bool {
        self.format() < other.format()
    }
}
