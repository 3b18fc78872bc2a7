//! Searches a directory tree for finished and unfinished results.

use crate::manifest::ManifestFile;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::backup::is_backup;
use crate::error::{Cause, StoredError, io_error};
use crate::files::sorted_entries;
use crate::journal::COMPLETE;
use crate::run_dir::{MANIFEST, StoredResults};
use crate::summary::SUMMARY_FILE;
use crate::unfinished::interruption_cause;

/// The maximum number of directories to search.
const DIRECTORIES_MAX: usize = 50_000;

#[derive(Default)]
pub struct FoundResults {
    /// The directories of runs and sweeps, sorted.
    pub finished: Vec<PathBuf>,
    /// The directories with incomplete results, each with the reason.
    pub unfinished: Vec<(PathBuf, Cause)>,
    /// The `earlier` folders whose backups were skipped.
    pub backup_folders: BTreeSet<PathBuf>,
    shards: Vec<PathBuf>,
    searched: usize,
}

impl FoundResults {
    pub fn scan(path: &Path) -> Result<FoundResults, StoredError> {
        let mut found = FoundResults::default();
        sorted_entries(path).map_err(io_error(path))?;
        found.search(path, &mut Vec::new()).map_err(|cause| cause.at(path))?;
        if !found.shards.is_empty() {
            found.add_unmerged_shards();
        }
        Ok(found)
    }

    /// Reports each shard as unfinished, unless the search also found the results that it was merged into.
    fn add_unmerged_shards(&mut self) {
        let mut finished = Vec::new();
        for manifest in self.finished.iter().filter_map(|path| read_manifest(path)) {
            let digests = BTreeSet::from_iter(manifest.digests.clone());
            finished.push((manifest, digests));
        }
        for path in &self.shards {
            let is_merged = read_manifest(path).is_some_and(|shard| {
                let shard_digests = BTreeSet::from_iter(shard.digests.clone());
                finished.iter().any(|(merged, digests)| may_include(merged, &shard) && shard_digests.is_subset(digests))
            });
            if !is_merged {
                self.unfinished.push((path.clone(), Cause::IsShard));
            }
        }
    }

    /// Searches recursively. `ancestors` holds the canonical paths that lead here, to detect symlink cycles.
    fn search(&mut self, path: &Path, ancestors: &mut Vec<PathBuf>) -> Result<(), Cause> {
        let canonical = path.canonicalize().unwrap_or_else(|_| path.into());
        if ancestors.contains(&canonical) {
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
        let is_root = ancestors.is_empty();
        ancestors.push(canonical);
        // Results are untrusted, and their symlinks may point anywhere.
        let has_results = path.join(MANIFEST).exists();
        let should_search =
            |child: &PathBuf| child.is_dir() && !child.ends_with(".git") && !(has_results && child.is_symlink());
        for subdirectory in names.iter().map(|name| path.join(name)).filter(should_search) {
            if !is_root && is_backup(&subdirectory) {
                self.backup_folders.insert(path.into());
            } else {
                self.search(&subdirectory, ancestors)?;
            }
        }
        ancestors.pop();
        Ok(())
    }

    fn classify(&mut self, path: &Path) {
        let has = |name: &str| path.join(name).is_file();
        if has(MANIFEST) && has(COMPLETE) {
            self.shards.push(path.into());
        } else if has(MANIFEST) {
            self.finished.push(path.into());
            // A running command keeps the previous results until it finishes.
            self.unfinished.extend(interruption_cause(path).map(|cause| (path.into(), cause)));
        } else if let Some(cause) = interruption_cause(path) {
            self.unfinished.push((path.into(), cause));
        } else if has(COMPLETE) || (has(SUMMARY_FILE) && has("scenario.json")) {
            self.unfinished.push((path.into(), Cause::NoManifest));
        }
    }
}

/// Returns whether a directory or one of its direct children has a manifest.
pub fn has_results_nearby(path: &Path) -> bool {
    let children = sorted_entries(path).unwrap_or_default();
    path.join(MANIFEST).exists() || children.iter().any(|name| path.join(name).join(MANIFEST).exists())
}

fn read_manifest(path: &Path) -> Option<ManifestFile> {
    Some(StoredResults::read(path).ok()?.decoded)
}

/// Returns whether `results` may have been merged from `shard`. A newer version stores its own scenario hash when it
/// merges, so the hashes may differ in that case.
fn may_include(results: &ManifestFile, shard: &ManifestFile) -> bool {
    let is_merged_by_other_build = results.merged_by.is_some() && results.build() == shard.build();
    results.scenario_hash == shard.scenario_hash || is_merged_by_other_build
}
