//! Decides what new results may overwrite in their folder, and explains each refusal.

use std::path::{Path, PathBuf};

use dynamo_sim_core::measure::humanize::pluralize;
use serde_json::Value as Json;

use super::backup;
use crate::command::assignments;
use crate::files::{OutputError, is_ignorable, output_error, sorted_entries};
use crate::journal;
use crate::manifest::{MANIFEST, ManifestFile};
use crate::provenance::{Build, Provenance, sanitize_for_terminal};
use crate::unfinished::{self, Leftovers};
use crate::untrusted::{PARTIAL, is_file_name, read_metadata_file};

pub const FORCE: &str = "--force";

/// What a command may overwrite.
#[derive(Clone, Copy, Debug)]
pub enum Permission<'a> {
    OverwriteAll,
    /// Only results of the same runs. `force_advice` holds the options that the error message suggests for overwriting
    /// anyway, and they must target exactly this folder.
    SameRuns {
        force_advice: &'a str,
    },
}

/// The contents of a folder before new runs are written to it.
pub(crate) struct FolderContents<'a> {
    path: &'a Path,
    runs: &'a Provenance,
    manifest: Option<ManifestFile>,
    /// The files of earlier results, manifest first. They would be stale next to new ones.
    pub files_to_remove: Vec<String>,
    /// Whether the folder can be treated as empty. This holds if it has only the leftovers of an interrupted command.
    /// It also holds if that command was for the same runs, since it was already allowed to write here.
    is_effectively_empty: bool,
    has_interrupted_sweep: bool,
}

impl<'a> FolderContents<'a> {
    pub(crate) fn read(path: &'a Path, runs: &'a Provenance) -> Result<FolderContents<'a>, OutputError> {
        let entries = sorted_entries(path).map_err(output_error(path))?;
        // If there is a manifest, the list of unfinished files is stale: its command has finished, or had not removed
        // anything yet.
        let leftovers =
            if path.join(MANIFEST).exists() { Leftovers::default() } else { unfinished::read_leftovers(path, runs) };
        let is_free = leftovers.is_same_command
            || entries.iter().all(|name| is_ignorable(name) || leftovers.names.contains(name));

        let manifest = read_raw_manifest(path);
        let mut files_to_remove = listed_files(&manifest);
        files_to_remove.extend(leftovers.names);
        files_to_remove.retain(|name| !name.ends_with(PARTIAL));

        Ok(FolderContents {
            path,
            runs,
            manifest: read_metadata_file(&path.join(MANIFEST)).ok().and_then(|bytes| ManifestFile::parse(&bytes).ok()),
            files_to_remove,
            is_effectively_empty: is_free,
            has_interrupted_sweep: journal::has_runs(&path.join(journal::NAME)),
        })
    }

    /// Fails if the folder holds anything that `permission` does not allow overwriting.
    pub(crate) fn check_permission(&self, permission: Permission<'_>) -> Result<(), OutputError> {
        let Permission::SameRuns { force_advice } = permission else { return Ok(()) };
        let conflict = match &self.manifest {
            _ if self.is_effectively_empty => None,
            Some(manifest) if manifest.is_superseded_by(self.runs) => None,
            Some(manifest) => {
                manifest.describe_mismatch(self.runs).or_else(|| manifest.describe_extra_metrics(self.runs))
            }
            None => Some("unrelated files".into()),
        };

        if let Some(conflict) = conflict {
            let suffix = if self.has_interrupted_sweep { ", and an interrupted sweep" } else { "" };
            let effect = if self.manifest.is_none() && !self.has_interrupted_sweep {
                "write beside them, replacing any of the same name"
            } else {
                "overwrite them"
            };
            let reason = format!(
                "contains {conflict}{suffix}; use {force_advice} to {effect}, or --out to choose another directory"
            );
            return Err(OutputError { path: self.path.into(), reason });
        }
        if self.has_interrupted_sweep {
            return Err(interrupted_sweep_error(self.path, self.runs, force_advice));
        }
        Ok(())
    }

    /// Backs up the folder's results if another build produced them from the same scenario, unless `permission` allows
    /// overwriting everything. Returns that build and the backup's path.
    pub(crate) fn back_up_other_build(
        &self,
        permission: Permission<'_>,
    ) -> Result<Option<(Build, PathBuf)>, OutputError> {
        let Permission::SameRuns { force_advice } = permission else { return Ok(None) };
        let Some(manifest) = &self.manifest else { return Ok(None) };
        if !manifest.is_superseded_by(self.runs) {
            return Ok(None);
        }

        match backup::create_backup(self.path, manifest) {
            Ok(backup) => Ok(Some((manifest.build(), backup))),
            Err(error) => Err(OutputError {
                path: self.path.into(),
                reason: format!(
                    "contains results from another build that cannot be backed up ({error}); use {force_advice} to \
                     overwrite them"
                ),
            }),
        }
    }

    /// Describes what would be lost if the new runs started over here.
    pub(crate) fn describe_losses(&self) -> Vec<String> {
        let mut losses = Vec::new();
        if let Some(manifest) = &self.manifest
            && manifest.describe_mismatch(self.runs).is_some()
        {
            let mut text = format!("the results of {}", pluralize(manifest.digests.len(), "run"));
            if manifest.build() != self.runs.build() {
                text += &format!(" by {}", manifest.build());
            }
            if !manifest.overrides().is_empty() {
                text += &format!(" with{}", sanitize_for_terminal(&assignments(manifest.overrides())));
            }
            losses.push(text);
        }
        if self.has_interrupted_sweep {
            losses.push("an interrupted sweep".into());
        }
        losses
    }
}

/// Formats the note printed when a command overwrites earlier results.
pub fn replacement_note(losses: &str, folder: &Path) -> String {
    format!("note: overwriting {losses} in {}", folder.display())
}

/// Returns the error for an interrupted sweep that blocks `runs`, including the ways to proceed.
pub fn interrupted_sweep_error(path: &Path, runs: &Provenance, force_advice: &str) -> OutputError {
    let reason = match journal::read_provenance(&path.join(journal::NAME)) {
        Ok(found) if found.build() != Build::current() => format!(
            "contains an interrupted sweep from {}; use merge --partial to write results for its finished runs, or \
             {force_advice} to discard them",
            found.build()
        ),
        Ok(found) if found.differs(runs).is_some() => format!(
            "contains a different, interrupted sweep; use {force_advice} to discard it, or --out to choose another \
             directory. To continue it, repeat its original command (`sweep`, `choose` and `drill` need --resume)"
        ),
        Ok(_) | Err(_) => {
            format!("contains an interrupted sweep; use --resume to continue it, or {force_advice} to start over")
        }
    };
    OutputError { path: path.into(), reason }
}

/// Returns whether `path` is one of the files of the finished results in its folder. Those results could not be opened
/// if it were overwritten.
pub fn is_result_file(path: &Path) -> bool {
    let manifest = read_raw_manifest(path.parent().unwrap_or(Path::new("")));
    manifest["scenario_hash"].is_string() && listed_files(&manifest).iter().any(|name| path.ends_with(name))
}

/// Returns `null` if there is no manifest. Skips verification, since damaged and newer results must be recognized too.
fn read_raw_manifest(folder: &Path) -> Json {
    let bytes = read_metadata_file(&folder.join(MANIFEST)).unwrap_or_default();
    serde_json::from_slice(&bytes).unwrap_or_default()
}

fn listed_files(manifest: &Json) -> Vec<String> {
    let mut names = vec![MANIFEST.to_string()];
    if let Some(files) = manifest["files"].as_object() {
        names.extend(files.keys().filter(|name| is_file_name(name)).cloned());
    }
    names
}
