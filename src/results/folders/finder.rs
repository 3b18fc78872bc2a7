//! Finds all results below a directory, at any depth, and the directories in which a command has not finished.

use crate::results::manifest::ManifestFile;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::earlier_builds::is_backup;
use crate::results::error::{Cause, StoredError, system};
use crate::results::files::sorted_entries;
use crate::results::journal::{self, COMPLETE};
use crate::results::run_dir::{MANIFEST, StoredResults};
use crate::results::summary::SUMMARY;
use crate::results::unfinished::stopped_in;

/// The most directories that are searched.
const DIRECTORIES_MAX: usize = 50_000;

#[derive(Default)]
pub(crate) struct Found {
    /// The directories of runs and sweeps, sorted.
    pub finished: Vec<PathBuf>,
    /// Those whose results are incomplete, each with the reason.
    pub unfinished: Vec<(PathBuf, Cause)>,
    /// The folders `earlier` whose backups were skipped.
    pub with_backups: BTreeSet<PathBuf>,
    shards: Vec<PathBuf>,
    searched: usize,
}

impl Found {
    pub fn below(path: &Path) -> Result<Found, StoredError> {
        let mut found = Found::default();
        sorted_entries(path).map_err(system(path))?;
        found.search(path, &mut Vec::new()).map_err(|cause| cause.at(path))?;
        if !found.shards.is_empty() {
            found.add_unmerged_shards();
        }
        Ok(found)
    }

    /// A shard counts as unfinished, unless it lies beside the results that it was merged into.
    fn add_unmerged_shards(&mut self) {
        let mut finished = Vec::new();
        for manifest in self.finished.iter().filter_map(|path| manifest_in(path)) {
            let digests = BTreeSet::from_iter(manifest.digests.clone());
            finished.push((manifest, digests));
        }
        for path in &self.shards {
            let is_merged = manifest_in(path).is_some_and(|shard| {
                let shard_digests = BTreeSet::from_iter(shard.digests.clone());
                finished.iter().any(|(merged, digests)| may_include(merged, &shard) && shard_digests.is_subset(digests))
            });
            if !is_merged {
                self.unfinished.push((path.clone(), Cause::IsShard));
            }
        }
    }

    /// `above` has the real paths of the directories that lead here, since a link may lead back to one of them.
    fn search(&mut self, path: &Path, above: &mut Vec<PathBuf>) -> Result<(), Cause> {
        let real = path.canonicalize().unwrap_or_else(|_| path.into());
        if above.contains(&real) {
            return Ok(());
        }
        self.searched += 1;
        if self.searched > DIRECTORIES_MAX {
            return Err(Cause::TooManyDirectories(DIRECTORIES_MAX));
        }
        self.classify(path);
        let names = sorted_entries(path).unwrap_or_else(|error| {
            self.unfinished.push((path.into(), Cause::Unreadable(error)));
            Vec::new()
        });
        let is_named_by_user = above.is_empty();
        above.push(real);
        // Results may come from a stranger, whose links may lead anywhere.
        let has_results = path.join(MANIFEST).exists();
        let is_searched =
            |child: &PathBuf| child.is_dir() && !child.ends_with(".git") && !(has_results && child.is_symlink());
        for below in names.iter().map(|name| path.join(name)).filter(is_searched) {
            if !is_named_by_user && is_backup(&below) {
                self.with_backups.insert(path.into());
            } else {
                self.search(&below, above)?;
            }
        }
        above.pop();
        Ok(())
    }

    fn classify(&mut self, path: &Path) {
        let has = |name: &str| path.join(name).is_file();
        if has(MANIFEST) && has(COMPLETE) {
            self.shards.push(path.into());
        } else if has(MANIFEST) {
            self.finished.push(path.into());
            // A sweep keeps the earlier results until it has finished.
            if has(journal::NAME) {
                self.unfinished.push((path.into(), Cause::UnfinishedSweep));
            }
        } else if let Some(cause) = stopped_in(path) {
            self.unfinished.push((path.into(), cause));
        } else if has(COMPLETE) || (has(SUMMARY) && has("scenario.json")) {
            self.unfinished.push((path.into(), Cause::NoManifest));
        }
    }
}

/// Whether a directory, or one directly in it, has a manifest.
#[cfg(feature = "cli")]
pub(crate) fn has_results_nearby(path: &Path) -> bool {
    let below = sorted_entries(path).unwrap_or_default();
    path.join(MANIFEST).exists() || below.iter().any(|name| path.join(name).join(MANIFEST).exists())
}

fn manifest_in(path: &Path) -> Option<ManifestFile> {
    Some(StoredResults::read(path).ok()?.declared)
}

/// Whether results may have been merged from a shard. A later version stores its own hash of the scenario when it
/// merges, so the hashes may differ in that case.
fn may_include(results: &ManifestFile, shard: &ManifestFile) -> bool {
    let is_merged_by_other_build = results.merged_by.is_some() && results.build() == shard.build();
    results.scenario_hash == shard.scenario_hash || is_merged_by_other_build
}
