//! Chooses the folder that a command writes to.

use std::path::{Path, PathBuf};

use super::latest::existing_folders;
use super::names::{default_folder, is_named_after, numbered_names};
use super::replacement::FORCE;
use crate::command::quoted;
use crate::journal;
use crate::provenance::Provenance;
use crate::run_dir::StoredResults;

/// The kind of results that a command stores.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FolderKind {
    Run { seed: u64 },
    RunWithChaos { seed: u64 },
    Sweep,
    Choice,
    Shard { number: u32, count: u32 },
    MergedSweep,
    PartialSweep,
}

impl FolderKind {
    fn name(self) -> String {
        match self {
            FolderKind::Run { seed } | FolderKind::RunWithChaos { seed } => format!("run-{seed}"),
            FolderKind::Sweep | FolderKind::MergedSweep => "sweep".into(),
            FolderKind::Choice => "choose".into(),
            FolderKind::Shard { number, count } => format!("shard-{number}-of-{count}"),
            FolderKind::PartialSweep => "partial".into(),
        }
    }

    /// Infers the kind of finished results from a folder name that the program generated. `seed` is their first seed.
    pub(super) fn from_path(path: &Path, seed: u64) -> Option<FolderKind> {
        if is_named_after(path, &format!("run-{seed}-chaos")) {
            return Some(FolderKind::Run { seed });
        }
        let kinds = [FolderKind::Run { seed }, FolderKind::Sweep, FolderKind::Choice, FolderKind::PartialSweep];
        kinds.into_iter().find(|kind| is_named_after(path, &kind.name()))
    }
}

/// The command-line options that determine the output folder.
pub struct FolderRequest<'a> {
    pub kind: FolderKind,
    pub out: Option<&'a Path>,
    /// The name reserved for this scenario within a suite.
    pub name_in_suite: Option<&'a str>,
    pub force: bool,
    pub resume: bool,
}

/// The runs that need a folder.
pub struct NewRuns<'a> {
    pub scenario: &'a str,
    pub provenance: &'a Provenance,
    /// Returns whether these runs extend the finished sweep in a folder.
    pub extends_sweep_in: &'a dyn Fn(&Path) -> bool,
}

/// The resolved output folder.
pub struct ChosenFolder {
    pub path: PathBuf,
    /// The default folder, if it was skipped because it holds other results.
    pub occupied: Option<PathBuf>,
    /// The options to suggest for overwriting this folder.
    pub force_advice: String,
}

impl FolderRequest<'_> {
    pub fn resolve(&self, runs: &NewRuns<'_>) -> ChosenFolder {
        match (self.out, self.name_in_suite) {
            (Some(out), None) => ChosenFolder { path: out.into(), occupied: None, force_advice: FORCE.into() },
            (Some(out), Some(name)) => ChosenFolder {
                path: out.join(name),
                occupied: None,
                force_advice: format!("{FORCE} (which regenerates the whole suite in {})", out.display()),
            },
            (None, name) => self.resolve_in(&default_folder(name.unwrap_or(runs.scenario)), runs),
        }
    }

    fn resolve_in(&self, parent: &Path, runs: &NewRuns<'_>) -> ChosenFolder {
        let default_path = parent.join(self.kind.name());
        let path = match self.kind {
            _ if self.force => default_path.clone(),
            // Users pass shards to `merge` by a glob, and scripts expect merged results at a fixed path.
            FolderKind::Shard { .. } | FolderKind::MergedSweep | FolderKind::PartialSweep => default_path.clone(),
            FolderKind::RunWithChaos { seed } => unused_folder(&default_path, seed),
            FolderKind::Run { .. } | FolderKind::Sweep | FolderKind::Choice => self.numbered_folder(parent, runs),
        };

        // A plain `--force` targets the default folder, and in a suite those of all scenarios.
        let options = format!("`--out {} {FORCE}`", quoted(&path.to_string_lossy()));
        let force_advice = if self.name_in_suite.is_some() {
            format!("{options} (with only this scenario)")
        } else if path != default_path {
            options
        } else {
            FORCE.into()
        };

        let is_redirected =
            path != default_path && default_path.exists() && !matches!(self.kind, FolderKind::RunWithChaos { .. });
        ChosenFolder { path, occupied: is_redirected.then_some(default_path), force_advice }
    }

    /// Returns the first of `NAME`, `NAME-2`, … that holds no other results, or the folder of the sweep to resume.
    fn numbered_folder(&self, parent: &Path, runs: &NewRuns<'_>) -> PathBuf {
        let name = self.kind.name();
        let mut folders = numbered_names(&name).map(|name| parent.join(name));
        let first_free = folders.find(|path| !has_other_results(path, runs)).expect("the names do not end");
        if !self.resume && !first_free.join(journal::NAME).exists() {
            return first_free;
        }

        // Search all numbered folders for the interrupted sweep. It need not be in the first free one, since other
        // commands may have changed the lower-numbered folders in the meantime.
        let interrupted =
            existing_folders(parent, &name).into_iter().find(|path| has_matching_journal(path, runs.provenance));
        interrupted.unwrap_or(first_free)
    }
}

/// Finds an unused folder, since the `--chaos` commands that `check` suggests must work whatever results exist.
fn unused_folder(default_path: &Path, seed: u64) -> PathBuf {
    let mut path = default_path.to_path_buf();
    let mut number = 0;
    while path.exists() {
        number += 1;
        path.set_file_name(format!("run-{seed}-chaos-{number}"));
    }
    path
}

/// Returns whether a folder holds finished results that `runs` would neither repeat nor extend, and no interrupted
/// sweep.
fn has_other_results(path: &Path, runs: &NewRuns<'_>) -> bool {
    let Ok(stored) = StoredResults::read(path) else { return false };
    stored.decoded.conflicts_with(runs.provenance)
        && !path.join(journal::NAME).exists()
        && !(runs.extends_sweep_in)(path)
}

/// Returns whether a folder holds an interrupted sweep of exactly these runs.
pub fn has_matching_journal(path: &Path, runs: &Provenance) -> bool {
    let Ok(found) = journal::read_provenance(&path.join(journal::NAME)) else { return false };
    found.header.shard.is_none() && found.differs(runs).is_none()
}
