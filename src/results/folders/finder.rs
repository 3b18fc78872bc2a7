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
        // Shards usually lie beside the results that they were merged into.
        let manifest = |path: &PathBuf| StoredResults::read(path).ok().map(|stored| stored.declared);
        let whole = found.finished.iter().filter(|_| !found.shards.is_empty()).filter_map(manifest);
        let whole = Vec::from_iter(whole.map(|it| (it.scenario_hash, BTreeSet::from_iter(it.digests))));
        let is_merged = |shard: ManifestFile| {
            let has_its_runs = |digests: &BTreeSet<String>| shard.digests.iter().all(|it| digests.contains(it));
            whole.iter().any(|(hash, digests)| *hash == shard.scenario_hash && has_its_runs(digests))
        };
        let unmerged = found.shards.iter().filter(|shard| !manifest(shard).is_some_and(is_merged));
        found.unfinished.extend(unmerged.map(|shard| (shard.clone(), Cause::IsShard)));
        Ok(found)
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
        let is_searched = |it: &PathBuf| it.is_dir() && !it.ends_with(".git") && !(has_results && it.is_symlink());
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
        let cause = match has(MANIFEST) {
            true if has(COMPLETE) => return self.shards.push(path.into()),
            true => {
                self.finished.push(path.into());
                // A sweep keeps the earlier results until it has finished.
                has(journal::NAME).then_some(Cause::UnfinishedSweep)
            }
            false => stopped_in(path)
                .or((has(SUMMARY) && has("scenario.json") || has(COMPLETE)).then_some(Cause::NoManifest)),
        };
        self.unfinished.extend(cause.map(|cause| (path.into(), cause)));
    }
}

/// Whether a directory, or one directly in it, has a manifest.
#[cfg(feature = "cli")]
pub(crate) fn has_results_nearby(path: &Path) -> bool {
    let below = sorted_entries(path).unwrap_or_default();
    path.join(MANIFEST).exists() || below.iter().any(|name| path.join(name).join(MANIFEST).exists())
}
