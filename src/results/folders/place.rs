//! Which folder a command writes.

use std::path::{Path, PathBuf};

use super::names::{default_folder, is_named_after, numbered_names};
use super::replacement::FORCE;
use crate::kernel::sort;
use crate::results::command::quoted;
use crate::results::files::sorted_entries;
use crate::results::journal;
use crate::results::provenance::Provenance;
use crate::results::run_dir::StoredResults;

/// What a command stores.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum FolderKind {
    Run { seed: u64 },
    RunWithChaos { seed: u64 },
    Sweep,
    Choice,
    Shard { number: u32, of: u32 },
    MergedSweep,
    PartialSweep,
}

impl FolderKind {
    fn name(self) -> String {
        match self {
            FolderKind::Run { seed } | FolderKind::RunWithChaos { seed } => format!("run-{seed}"),
            FolderKind::Sweep | FolderKind::MergedSweep => "sweep".into(),
            FolderKind::Choice => "choose".into(),
            FolderKind::Shard { number, of } => format!("shard-{number}-of-{of}"),
            FolderKind::PartialSweep => "partial".into(),
        }
    }

    /// The kind of the finished results that begin with `seed`, if their folder has a name that the program gives.
    pub(super) fn from_path(path: &Path, seed: u64) -> Option<FolderKind> {
        if is_named_after(path, &format!("run-{seed}-chaos")) {
            return Some(FolderKind::Run { seed });
        }
        let kinds = [FolderKind::Run { seed }, FolderKind::Sweep, FolderKind::Choice, FolderKind::PartialSweep];
        kinds.into_iter().find(|kind| is_named_after(path, &kind.name()))
    }
}

/// What a command line says about its output.
pub(crate) struct FolderRequest<'a> {
    pub kind: FolderKind,
    pub out: Option<&'a Path>,
    /// In a suite, the name that is reserved for this scenario.
    pub name_in_suite: Option<&'a str>,
    pub force: bool,
    pub resume: bool,
}

/// The runs that need a folder.
pub(crate) struct NewRuns<'a> {
    pub scenario: &'a str,
    pub provenance: &'a Provenance,
    /// Whether they add to the finished sweep in a folder.
    pub extend: &'a dyn Fn(&Path) -> bool,
}

/// The chosen folder.
pub(crate) struct ChosenFolder {
    pub path: PathBuf,
    /// The usual folder, if its results were in the way.
    pub occupied: Option<PathBuf>,
    /// The words for the options that replace what this folder holds.
    pub force_advice: String,
}

impl FolderRequest<'_> {
    pub fn place(&self, runs: &NewRuns<'_>) -> ChosenFolder {
        match (self.out, self.name_in_suite) {
            (Some(out), None) => ChosenFolder { path: out.into(), occupied: None, force_advice: FORCE.into() },
            (Some(out), Some(name)) => ChosenFolder {
                path: out.join(name),
                occupied: None,
                force_advice: format!("{FORCE}, which renews all of this suite in {},", out.display()),
            },
            (None, name) => self.place_in(&default_folder(name.unwrap_or(runs.scenario)), runs),
        }
    }

    fn place_in(&self, parent: &Path, runs: &NewRuns<'_>) -> ChosenFolder {
        let usual = parent.join(self.kind.name());
        let path = match self.kind {
            _ if self.force => usual.clone(),
            // Users pass shards to `merge` by a pattern, and scripts expect its results in one place.
            FolderKind::Shard { .. } | FolderKind::MergedSweep | FolderKind::PartialSweep => usual.clone(),
            FolderKind::RunWithChaos { seed } => unused_folder(&usual, seed),
            FolderKind::Run { .. } | FolderKind::Sweep | FolderKind::Choice => self.numbered_folder(parent, runs),
        };

        // A plain `--force` aims at the usual folder, and in a suite at those of all scenarios.
        let options = format!("`--out {} {FORCE}`", quoted(&path.to_string_lossy()));
        let force_advice = if self.name_in_suite.is_some() {
            format!("{options}, with this scenario alone,")
        } else if path != usual {
            options
        } else {
            FORCE.into()
        };

        let has_given_way = path != usual && usual.exists() && !matches!(self.kind, FolderKind::RunWithChaos { .. });
        ChosenFolder { path, occupied: has_given_way.then_some(usual), force_advice }
    }

    /// The first of `NAME`, `NAME-2`, … without other results.
    fn numbered_folder(&self, parent: &Path, runs: &NewRuns<'_>) -> PathBuf {
        let name = self.kind.name();
        let mut folders = numbered_names(&name).map(|name| parent.join(name));
        let first_free = folders.find(|path| !has_other_results(path, runs)).expect("the names do not end");
        if !self.resume && !first_free.join(journal::NAME).exists() {
            return first_free;
        }

        // Since these runs were interrupted, other commands may have changed the folders before theirs.
        let interrupted =
            existing_folders(parent, &name).into_iter().find(|path| has_journal_of(path, runs.provenance));
        interrupted.unwrap_or(first_free)
    }
}

/// Those of `NAME`, `NAME-2`, … that exist, in this order. Deleted folders leave gaps in the numbers.
fn existing_folders(parent: &Path, name: &str) -> Vec<PathBuf> {
    let entries = sorted_entries(parent).unwrap_or_default();
    let mut folders: Vec<PathBuf> = entries.iter().map(|entry| parent.join(entry)).collect();
    folders.retain(|path| is_named_after(path, name));
    sort::by_key(&mut folders, |path| path.as_os_str().len());
    folders
}

/// `check` suggests commands with `--chaos`, and they must work whatever results already exist.
fn unused_folder(usual: &Path, seed: u64) -> PathBuf {
    let mut path = usual.to_path_buf();
    let mut number = 0;
    while path.exists() {
        number += 1;
        path.set_file_name(format!("run-{seed}-chaos-{number}"));
    }
    path
}

/// Whether a folder holds finished results that the runs would neither repeat nor extend, and no interrupted sweep.
fn has_other_results(path: &Path, runs: &NewRuns<'_>) -> bool {
    let Ok(stored) = StoredResults::read(path) else { return false };
    stored.declared.is_in_the_way_of(runs.provenance) && !path.join(journal::NAME).exists() && !(runs.extend)(path)
}

/// Whether a folder holds an interrupted sweep of exactly these runs.
pub(crate) fn has_journal_of(path: &Path, runs: &Provenance) -> bool {
    let Ok(found) = journal::provenance(&path.join(journal::NAME)) else { return false };
    found.header.shard.is_none() && found.differs(runs).is_none()
}
