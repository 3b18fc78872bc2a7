//! All results below a directory, for commands whose verdict must account for every one of them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use dynamo_sim_campaign::verdicts::{Omission, OmissionKind};
use dynamo_sim_results::folders::{Candidate, FoundResults, LIST, Pairing, ResultStatus, SuiteFolder, pair_results};
use dynamo_sim_view::terminal;
use dynamo_sim_view::terminal::Replays;

use crate::api::{Error, Results};

/// The finished results below a directory, and the directories that were skipped.
pub(crate) struct ResultSet {
    root: PathBuf,
    pub finished: Vec<Results>,
    /// The directories that get no verdict.
    pub omissions: Vec<Omission>,
    /// Notes on results that were skipped because they are outdated.
    pub notes: Vec<String>,
}

impl ResultSet {
    /// Opens the results in `path`, or all results below it if it has none of its own. Skips `other` if it is below
    /// `path`.
    pub(crate) fn open(path: &Path, other: Option<&Path>) -> Result<ResultSet, Error> {
        let canonical = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.into());
        let other =
            other.map(canonical).filter(|other| other.starts_with(canonical(path)) && *other != canonical(path));
        let is_included =
            |directory: &PathBuf| other.as_ref().is_none_or(|other| !canonical(directory).starts_with(other));
        let FoundResults { mut finished, mut unfinished, backup_folders: with_backups, .. } = FoundResults::scan(path)?;
        finished.retain(is_included);
        unfinished.retain(|(directory, _)| is_included(directory));
        if finished.is_empty() {
            let finished = Results::open_all(path)?;
            return Ok(ResultSet { root: path.into(), finished, omissions: Vec::new(), notes: Vec::new() });
        }

        let has_own_results = finished[0] == path;
        let mut omissions = Vec::new();
        for (directory, cause) in &unfinished {
            let excuse = if has_own_results && directory != path {
                OmissionKind::ExcludedByUser
            } else {
                OmissionKind::Unexcused
            };
            omissions.push(Omission::new(&directory.display().to_string(), &format!("it {cause}"), excuse));
        }
        if has_own_results {
            for nested in finished.split_off(1) {
                let reason = "it is a separate results directory nested inside the specified one";
                omissions.push(Omission::new(&nested.display().to_string(), reason, OmissionKind::ExcludedByUser));
            }
        }
        let finished = finished.iter().map(Results::open).collect::<Result<_, _>>()?;

        let mut notes = Vec::new();
        for folder in with_backups.into_iter().filter(is_included) {
            notes.push(format!("note: ignoring results from earlier builds in {}", folder.display()));
        }
        Ok(ResultSet { root: path.into(), finished, omissions, notes })
    }

    /// Adds any results below `ROOT/NAME`, where `NAME` is the scenario's name. If one command ran with `--out results`
    /// and a later one without, the newer results are in `results/NAME`, nested inside the ones that they may
    /// supersede.
    pub(crate) fn add_later_results(&mut self) -> Result<(), Error> {
        let [only] = &self.finished[..] else { return Ok(()) };
        let default_folder = self.root.join(only.name());
        if only.path() != Some(&self.root) || !default_folder.is_dir() {
            return Ok(());
        }
        for path in FoundResults::scan(&default_folder)?.finished {
            let name = path.display().to_string();
            if let Some(position) = self.omissions.iter().rposition(|omission| omission.what == name) {
                self.omissions.remove(position);
                self.finished.push(Results::open(&path)?);
            }
        }
        Ok(())
    }

    /// Drops the results that the last suite run with `--force` did not regenerate.
    pub(crate) fn drop_outdated(&mut self) {
        for results in std::mem::take(&mut self.finished) {
            let path = results.path().unwrap_or(&self.root);
            if SuiteFolder(&self.root).result_status(path, results.name()) == ResultStatus::Outdated {
                let path = path.display();
                self.notes.push(format!(
                    "note: ignoring {path} because the last run with --force did not regenerate it ({LIST} lists the \
                     current results)"
                ));
            } else {
                self.finished.push(results);
            }
        }
    }

    /// Pairs these results with those of `new` for comparison.
    pub(crate) fn pairings_with(&self, new: &ResultSet) -> Vec<Pairing> {
        pair_results(&self.candidates(), &new.candidates())
    }

    fn candidates(&self) -> Vec<Candidate<'_>> {
        let root = self.root.as_path();
        let mut candidates = Vec::new();
        for (index, results) in self.finished.iter().enumerate() {
            let path = results.path().unwrap_or(root);
            candidates.push(Candidate { index, root, path, scenario: results.name(), manifest: &results.manifest });
        }
        candidates
    }

    /// Describes the directory and the names of its scenarios, for a message.
    pub(crate) fn describe_contents(&self) -> String {
        let names = BTreeSet::from_iter(self.finished.iter().map(Results::name));
        format!("{} contains {}", self.root.display(), Vec::from_iter(names).join(", "))
    }

    /// Returns the omissions that make a verdict inconclusive.
    pub(crate) fn unfinished(&self) -> impl Iterator<Item = &Omission> {
        self.omissions.iter().filter(|omission| omission.excuse == OmissionKind::Unexcused)
    }

    /// Formats the omissions for the terminal.
    pub(crate) fn warnings(&self, width: usize) -> String {
        let mut out = String::new();
        terminal::write_omissions(&mut out, &self.omissions, width);
        out
    }

    /// Returns the list of results to replay, without verdicts yet.
    pub(crate) fn replays(&self) -> Replays {
        let name = |results: &Results| results.path().map_or(String::new(), |path| path.display().to_string());
        Replays::new(self.finished.iter().map(name).collect(), self.omissions.clone())
    }

    /// Returns whether this is a single result directory rather than a suite.
    pub(crate) fn is_single(&self) -> bool {
        let [only] = &self.finished[..] else { return false };
        self.unfinished().all(|omission| only.path() == Some(Path::new(&omission.what)))
    }
}
