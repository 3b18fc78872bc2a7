//! All that a directory holds, for the commands whose verdict must account for it.

use crate::view::terminal::{self, Replays};
use std::path::{Path, PathBuf};

use super::{Error, Results};
use crate::campaign::verdicts::checklist::{Excuse, Omission};
use crate::results::folders::finder::Found;

pub(crate) struct ResultSet {
    pub finished: Vec<Results>,
    /// The directories that get no verdict.
    pub omissions: Vec<Omission>,
}

impl ResultSet {
    /// A directory of results stands for these alone. What lies in `other`, if that is below `path`, belongs to another set.
    pub fn open(path: &Path, other: Option<&Path>) -> Result<ResultSet, Error> {
        let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.into());
        let other = other.map(real).filter(|other| other.starts_with(real(path)) && *other != real(path));
        let is_own = |directory: &PathBuf| other.as_ref().is_none_or(|other| !real(directory).starts_with(other));
        let Found { mut finished, mut unfinished, .. } = Found::below(path)?;
        finished.retain(is_own);
        unfinished.retain(|(directory, _)| is_own(directory));
        if finished.is_empty() {
            return Ok(ResultSet { finished: Results::open_all(path)?, omissions: Vec::new() });
        }
        let is_one = finished[0] == path;
        let omission = |directory: &Path, because: &str| {
            let excuse = if is_one && directory != path { Excuse::User } else { Excuse::None };
            Omission::new(&directory.display().to_string(), because, excuse)
        };
        let nested = finished.split_off(if is_one { 1 } else { finished.len() });
        let nested = nested.iter().map(|directory| omission(directory, "it holds other results than those named"));
        let unfinished = unfinished.iter().map(|(directory, cause)| omission(directory, &format!("it {cause}")));
        let omissions = unfinished.chain(nested).collect();
        Ok(ResultSet { finished: finished.iter().map(Results::open).collect::<Result<_, _>>()?, omissions })
    }

    /// The omissions that make a verdict inconclusive.
    pub fn unfinished(&self) -> impl Iterator<Item = &Omission> {
        self.omissions.iter().filter(|one| one.excuse == Excuse::None)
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
        self.unfinished().all(|one| only.path() == Some(Path::new(&one.what)))
    }
}
