//! All that a directory holds, for the commands whose verdict must account for it.

use crate::view::terminal::{self, Replays};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::{Error, Results};
use crate::campaign::verdicts::checklist::{Excuse, Omission};
use crate::results::folders::finder::Found;
use crate::results::folders::pairing::{Candidate, Pairing, pairings};
use crate::results::folders::renewed::{LIST, Renewal, SuiteFolder};

pub(crate) struct ResultSet {
    root: PathBuf,
    pub finished: Vec<Results>,
    /// The directories that get no verdict.
    pub omissions: Vec<Omission>,
    /// What was skipped because it is not current.
    pub notes: Vec<String>,
}

impl ResultSet {
    /// Opens all results below `path`, or only its own if it has some. If `other` is below `path`, it is left out.
    pub fn open(path: &Path, other: Option<&Path>) -> Result<ResultSet, Error> {
        let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.into());
        let other = other.map(real).filter(|other| other.starts_with(real(path)) && *other != real(path));
        let is_included = |directory: &PathBuf| other.as_ref().is_none_or(|other| !real(directory).starts_with(other));
        let Found { mut finished, mut unfinished, with_backups, .. } = Found::below(path)?;
        finished.retain(is_included);
        unfinished.retain(|(directory, _)| is_included(directory));
        if finished.is_empty() {
            let finished = Results::open_all(path)?;
            return Ok(ResultSet { root: path.into(), finished, omissions: Vec::new(), notes: Vec::new() });
        }

        let has_own_results = finished[0] == path;
        let mut omissions = Vec::new();
        for (directory, cause) in &unfinished {
            let excuse = if has_own_results && directory != path { Excuse::User } else { Excuse::None };
            omissions.push(Omission::new(&directory.display().to_string(), &format!("it {cause}"), excuse));
        }
        if has_own_results {
            for nested in finished.split_off(1) {
                let because = "it holds other results than those named";
                omissions.push(Omission::new(&nested.display().to_string(), because, Excuse::User));
            }
        }
        let finished = finished.iter().map(Results::open).collect::<Result<_, _>>()?;

        let mut notes = Vec::new();
        for folder in with_backups.into_iter().filter(is_included) {
            notes.push(format!("note: the results of earlier builds in {} are left out", folder.display()));
        }
        Ok(ResultSet { root: path.into(), finished, omissions, notes })
    }

    /// After `--out results`, a command without that option writes below the first results, and may outdate them.
    pub fn add_later_results(&mut self) -> Result<(), Error> {
        let [only] = &self.finished[..] else { return Ok(()) };
        let usual_folder = self.root.join(only.name());
        if only.path() != Some(&self.root) || !usual_folder.is_dir() {
            return Ok(());
        }
        for path in Found::below(&usual_folder)?.finished {
            let name = path.display().to_string();
            if let Some(position) = self.omissions.iter().rposition(|omission| omission.what == name) {
                self.omissions.remove(position);
                self.finished.push(Results::open(&path)?);
            }
        }
        Ok(())
    }

    /// Leaves out the results that the last suite with `--force` has not renewed.
    pub fn drop_outdated(&mut self) {
        for results in std::mem::take(&mut self.finished) {
            let path = results.path().unwrap_or(&self.root);
            if SuiteFolder(&self.root).renewal(path, results.name()) == Renewal::Outdated {
                let path = path.display();
                self.notes
                    .push(format!("note: {path} is left out: the last suite with --force has not listed it in {LIST}"));
            } else {
                self.finished.push(results);
            }
        }
    }

    /// Which of these results are compared with which of `new`.
    pub fn pairings_with(&self, new: &ResultSet) -> Vec<Pairing> {
        pairings(&self.candidates(), &new.candidates())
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

    /// The folder with the names of its scenarios, for a message.
    pub fn inventory(&self) -> String {
        let names = BTreeSet::from_iter(self.finished.iter().map(Results::name));
        format!("{} has {}", self.root.display(), Vec::from_iter(names).join(", "))
    }

    /// The omissions that make a verdict inconclusive.
    pub fn unfinished(&self) -> impl Iterator<Item = &Omission> {
        self.omissions.iter().filter(|omission| omission.excuse == Excuse::None)
    }

    /// The omissions as lines of a screen.
    pub fn warnings(&self, width: usize) -> String {
        let mut out = String::new();
        terminal::omissions(&mut out, &self.omissions, width);
        out
    }

    /// The list of what a replay is asked, still without any verdict.
    pub fn replays(&self) -> Replays {
        let name = |results: &Results| results.path().map_or(String::new(), |path| path.display().to_string());
        Replays::new(self.finished.iter().map(name).collect(), self.omissions.clone())
    }

    /// Whether it is one directory of results, and no suite.
    pub fn is_one(&self) -> bool {
        let [only] = &self.finished[..] else { return false };
        self.unfinished().all(|omission| only.path() == Some(Path::new(&omission.what)))
    }
}
