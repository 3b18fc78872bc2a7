//! Decides what new results may overwrite in their folder, and explains each refusal.

use std::path::Path;

use dynamo_sim_core::measure::humanize::pluralize;
use serde_json::Value as Json;

use super::backup::{self, Backup};
use crate::command::assignments;
use crate::files::{OutputError, is_ignorable, output_error, sorted_entries};
use crate::journal;
use crate::manifest::{MANIFEST, ManifestFile};
use crate::provenance::{Build, Provenance, sanitize_for_terminal};
use crate::unfinished::Leftovers;
use crate::untrusted::{PARTIAL, is_file_name, read_metadata_file};

pub const FORCE: &str = "--force";

/// What a command may overwrite.
#[derive(Clone, Copy, Debug)]
pub enum Permission<'a> {
    OverwriteAll,
    /// Everything, because the command continues an interrupted sweep or extends a finished one.
    Continue,
    /// Only results of the same runs. `force_advice` holds the options that the error message suggests for overwriting
    /// anyway, and they must target exactly this folder.
    SameRuns {
        force_advice: &'a str,
    },
}

impl<'a> Permission<'a> {
    fn force_advice(self) -> &'a str {
        match self {
            Permission::SameRuns { force_advice } => force_advice,
            Permission::OverwriteAll | Permission::Continue => FORCE,
        }
    }
}

/// How the finished results in a folder relate to the new ones.
#[derive(Default)]
pub enum EarlierResults {
    /// There are none, or they cannot be read.
    #[default]
    Unknown,
    /// The new results contain all that they contain.
    Same,
    /// Another build computed them from the same scenario. `id` names their backup.
    OtherBuild { build: String, id: String },
    /// They have something that the new results lack. The text describes them.
    Other(String),
}

/// The contents of a folder before new results are written to it.
#[derive(Default)]
pub struct FolderContents {
    pub results: EarlierResults,
    /// The files of the earlier results, starting with the one that describes them.
    pub files: Vec<String>,
    /// Describes the earlier results, if overwriting them loses anything.
    pub loss: Option<String>,
    /// The refusal to write over an interrupted sweep, if there is one.
    pub interrupted_sweep: Option<OutputError>,
}

impl FolderContents {
    /// Reads a folder into which `runs` are to be written.
    pub(crate) fn for_runs(path: &Path, runs: &Provenance, permission: Permission<'_>) -> FolderContents {
        let manifest = read_metadata_file(&path.join(MANIFEST)).ok().and_then(|bytes| ManifestFile::parse(&bytes).ok());
        let results = match &manifest {
            None => EarlierResults::Unknown,
            Some(manifest) if manifest.is_superseded_by(runs) => {
                EarlierResults::OtherBuild { build: manifest.build().to_string(), id: manifest.build().mark }
            }
            Some(manifest) => manifest
                .describe_mismatch(runs)
                .or_else(|| manifest.describe_extra_metrics(runs))
                .map_or(EarlierResults::Same, EarlierResults::Other),
        };
        let mut files = listed_files(&read_raw_manifest(path));
        files.retain(|name| !name.ends_with(PARTIAL));
        FolderContents {
            results,
            files,
            loss: manifest.and_then(|manifest| describe_loss(&manifest, runs)),
            interrupted_sweep: journal::has_runs(&path.join(journal::NAME))
                .then(|| interrupted_sweep_error(path, runs, permission.force_advice())),
        }
    }

    /// Fails if the folder holds anything that `permission` does not allow overwriting.
    pub(super) fn check_permission(
        &self,
        path: &Path,
        leftovers: &Leftovers,
        permission: Permission<'_>,
    ) -> Result<(), OutputError> {
        let Permission::SameRuns { force_advice } = permission else { return Ok(()) };
        let (conflict, effect) = match &self.results {
            EarlierResults::Other(conflict) => (conflict.as_str(), "overwrite them"),
            EarlierResults::Unknown if !is_effectively_empty(path, leftovers)? => match self.interrupted_sweep {
                Some(_) => ("unrelated files", "overwrite them"),
                None => ("unrelated files", "write beside them, replacing any of the same name"),
            },
            EarlierResults::Unknown | EarlierResults::Same | EarlierResults::OtherBuild { .. } => {
                return self.interrupted_sweep.clone().map_or(Ok(()), Err);
            }
        };
        let suffix = if self.interrupted_sweep.is_some() { ", and an interrupted sweep" } else { "" };
        let reason = format!(
            "contains {conflict}{suffix}; use {force_advice} to {effect}, or --out to choose another directory"
        );
        Err(OutputError { path: path.into(), reason })
    }

    /// Backs up the folder's results if another build produced them from the same scenario, unless the user has asked
    /// to overwrite them. Beside an interrupted sweep, that request is about the sweep.
    pub(super) fn back_up_other_build(
        &self,
        path: &Path,
        permission: Permission<'_>,
    ) -> Result<Option<Backup>, OutputError> {
        let EarlierResults::OtherBuild { build, id } = &self.results else { return Ok(None) };
        match permission {
            Permission::Continue => return Ok(None),
            Permission::OverwriteAll if self.interrupted_sweep.is_none() => return Ok(None),
            Permission::OverwriteAll | Permission::SameRuns { .. } => {}
        }
        match backup::create_backup(path, id, &self.files) {
            Ok(backup) => Ok(Some(Backup { build: build.clone(), path: backup })),
            // The advice below must work. `describe_losses` then reports the results as overwritten.
            Err(_) if matches!(permission, Permission::OverwriteAll) => Ok(None),
            Err(error) => Err(OutputError {
                path: path.into(),
                reason: format!(
                    "contains results from another build that cannot be backed up ({error}); use {} to overwrite them",
                    permission.force_advice()
                ),
            }),
        }
    }

    /// Describes what would be lost if the new results started over here.
    pub(super) fn describe_losses(&self, has_backup: bool) -> Vec<String> {
        let sweep = self.interrupted_sweep.as_ref().map(|_| "an interrupted sweep".to_string());
        self.loss.clone().filter(|_| !has_backup).into_iter().chain(sweep).collect()
    }
}

/// Returns whether a folder has only the leftovers of a killed command. Other files do not matter if that command wrote
/// the same results, since it was already allowed to write here.
fn is_effectively_empty(path: &Path, leftovers: &Leftovers) -> Result<bool, OutputError> {
    let entries = sorted_entries(path).map_err(output_error(path))?;
    Ok(leftovers.is_same_command || entries.iter().all(|name| is_ignorable(name) || leftovers.names.contains(name)))
}

fn describe_loss(manifest: &ManifestFile, runs: &Provenance) -> Option<String> {
    manifest.describe_mismatch(runs)?;
    let mut text = format!("the results of {}", pluralize(manifest.digests.len(), "run"));
    if manifest.build() != runs.build() {
        text += &format!(" by {}", manifest.build());
    }
    if !manifest.overrides().is_empty() {
        text += &format!(" with{}", sanitize_for_terminal(&assignments(manifest.overrides())));
    }
    Some(text)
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
