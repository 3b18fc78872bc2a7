//! Pairs up the results in two folders for comparison.
//!
//! The highest-numbered folder (such as `sweep-2`) is not necessarily the current one: if an edit to the scenario is
//! reverted, its results go to `sweep` again. Modification times do not help either, since copies and checkouts change
//! them.

use std::collections::BTreeMap;
use std::path::Path;

use super::destination::FolderKind;
use super::suite::{ResultStatus, SuiteFolder};
use crate::command::quoted;
use crate::manifest::ManifestFile;

/// The maximum number of commands suggested for one scenario.
const COMMANDS_MAX: usize = 8;

/// Finished results on one side of a comparison.
#[derive(Clone, Copy)]
pub struct Candidate<'a> {
    /// The index among the results on this side.
    pub index: usize,
    /// The folder that the user specified.
    pub root: &'a Path,
    pub path: &'a Path,
    pub scenario: &'a str,
    pub manifest: &'a ManifestFile,
}

/// One entry in the comparison of two folders.
pub struct Pairing {
    pub name: String,
    pub status: PairStatus,
}

pub enum PairStatus {
    /// The indices of the two results.
    Both {
        old: usize,
        new: usize,
    },
    OnlyOld,
    OnlyNew,
    /// The scenario has several results, and any of them may be outdated.
    Ambiguous {
        folders: Vec<String>,
        commands: Vec<String>,
    },
}

/// Pairs results by scenario name, and by folder if a scenario has several.
pub fn pair_results(old: &[Candidate<'_>], new: &[Candidate<'_>]) -> Vec<Pairing> {
    let mut scenarios: BTreeMap<&str, ScenarioResults<'_>> = BTreeMap::new();
    for results in old {
        scenarios.entry(results.scenario).or_default().old.push(*results);
    }
    for results in new {
        scenarios.entry(results.scenario).or_default().new.push(*results);
    }

    let mut pairings = Vec::new();
    for (scenario, sides) in scenarios {
        if sides.old.len() <= 1 && sides.new.len() <= 1 {
            pairings.push(Pairing { name: scenario.into(), status: pair_status(sides.old.first(), sides.new.first()) });
            continue;
        }

        let matching = sides.matching();
        if sides.is_ambiguous(&matching) {
            let partners =
                PairStatus::Ambiguous { folders: sides.ambiguous_folders(), commands: sides.suggested_commands() };
            pairings.push(Pairing { name: scenario.into(), status: partners });
        } else {
            pairings.extend(matching.pairings());
        }
    }
    pairings
}

fn pair_status(old: Option<&Candidate<'_>>, new: Option<&Candidate<'_>>) -> PairStatus {
    match (old, new) {
        (Some(old), Some(new)) => PairStatus::Both { old: old.index, new: new.index },
        (Some(_), None) => PairStatus::OnlyOld,
        (None, _) => PairStatus::OnlyNew,
    }
}

/// All results of one scenario.
#[derive(Default)]
struct ScenarioResults<'a> {
    old: Vec<Candidate<'a>>,
    new: Vec<Candidate<'a>>,
}

/// The results of one scenario, paired as far as their folders allow.
struct Matching<'a> {
    pairs: Vec<(Candidate<'a>, Candidate<'a>)>,
    only_old: Vec<Candidate<'a>>,
    only_new: Vec<Candidate<'a>>,
}

impl Matching<'_> {
    fn pair_where(&mut self, is_match: impl Fn(&Candidate<'_>, &Candidate<'_>) -> bool) {
        for old in std::mem::take(&mut self.only_old) {
            match self.only_new.iter().position(|new| is_match(&old, new)) {
                Some(position) => self.pairs.push((old, self.only_new.remove(position))),
                None => self.only_old.push(old),
            }
        }
    }

    fn pairings(&self) -> Vec<Pairing> {
        let mut pairings = Vec::new();
        for (old, new) in &self.pairs {
            pairings.push(Pairing { name: new.label(), status: pair_status(Some(old), Some(new)) });
        }
        for old in &self.only_old {
            pairings.push(Pairing { name: old.label(), status: PairStatus::OnlyOld });
        }
        for new in &self.only_new {
            pairings.push(Pairing { name: new.label(), status: PairStatus::OnlyNew });
        }
        pairings
    }
}

impl ScenarioResults<'_> {
    fn matching(&self) -> Matching<'_> {
        let mut matching = Matching { pairs: Vec::new(), only_old: self.old.clone(), only_new: self.new.clone() };
        matching.pair_where(|old, new| old.folder() == new.folder());
        // If the user has removed `sweep`, then `sweep-2` takes its place.
        matching.pair_where(|old, new| {
            old.folder().parent() == new.folder().parent() && old.kind().is_some() && old.kind() == new.kind()
        });
        if self.old.len() == 1 {
            matching.pair_where(|old, new| old.has_same_form(new));
        }
        matching
    }

    fn is_ambiguous(&self, matching: &Matching<'_>) -> bool {
        if self.old.is_empty() || self.new.is_empty() {
            return false;
        }
        if has_conflicts(&self.old) || has_conflicts(&self.new) {
            return true;
        }

        // The pairing is ambiguous if new results that have no partner may be the current ones.
        let paired: Vec<_> = matching.pairs.iter().map(|(_, new)| new).collect();
        for results in &matching.only_new {
            let is_covered = paired.iter().any(|other| other.has_same_origin(results));
            let are_all_current =
                results.is_listed_as_current() && paired.iter().all(|other| other.is_listed_as_current());
            if !is_covered && !are_all_current {
                return true;
            }
        }
        false
    }

    fn ambiguous_folders(&self) -> Vec<String> {
        let sides = [&self.old, &self.new].into_iter().filter(|side| side.len() > 1);
        sides.flatten().map(|results| results.path.display().to_string()).collect()
    }

    /// Returns commands that compare one pair each. Unchanged pairs come last, since they are the least informative.
    fn suggested_commands(&self) -> Vec<String> {
        let mut pairs = Vec::new();
        let new_results = addressable_results(&self.new);
        for old in addressable_results(&self.old) {
            for new in &new_results {
                // Results with no counterpart on the old side may still be the only ones that reflect an edit.
                let has_counterpart = self.old.iter().any(|other| other.has_same_form(new));
                if old.has_same_form(new) || !has_counterpart && old.manifest.is_choice() == new.manifest.is_choice() {
                    pairs.push((old, *new));
                }
            }
        }
        pairs.sort_by_key(|(old, new)| (old.has_same_origin(new), old.index, new.index));
        pairs.truncate(COMMANDS_MAX);
        pairs
            .iter()
            .map(|(old, new)| format!("dynamo-sim compare {} {}", old.shell_argument(), new.shell_argument()))
            .collect()
    }
}

/// Returns the results that can be selected individually by passing their path to `compare`. This excludes results in
/// the root folder of a side that has several, since that path selects all of them.
fn addressable_results<'a>(side: &'a [Candidate<'a>]) -> Vec<&'a Candidate<'a>> {
    side.iter().filter(|results| side.len() == 1 || results.path != results.root).collect()
}

fn has_conflicts(side: &[Candidate<'_>]) -> bool {
    side.iter().any(|results| side.iter().any(|other| results.conflicts_with(other)))
}

impl Candidate<'_> {
    /// Returns the path relative to the root.
    fn folder(&self) -> &Path {
        self.path.strip_prefix(self.root).unwrap_or(self.path)
    }

    fn label(&self) -> String {
        if self.path == self.root { self.scenario.into() } else { self.folder().display().to_string() }
    }

    /// Returns whether both are single runs, both are sweeps, or both come from `choose`.
    fn has_same_form(&self, other: &Candidate<'_>) -> bool {
        self.manifest.is_sweep() == other.manifest.is_sweep() && self.manifest.is_choice() == other.manifest.is_choice()
    }

    fn shell_argument(&self) -> String {
        quoted(&self.path.to_string_lossy())
    }

    fn is_listed_as_current(&self) -> bool {
        SuiteFolder(self.root).result_status(self.path, self.scenario) == ResultStatus::Current
    }

    /// Returns whether either of the two results may be an outdated version of the other. Results in folders that the
    /// user named never are, since they are separate experiments.
    fn conflicts_with(&self, other: &Candidate<'_>) -> bool {
        if self.has_same_origin(other) || self.path.parent() != other.path.parent() {
            return false;
        }
        match (self.kind(), other.kind()) {
            // Results of different commands conflict only if their inputs differ. Different options are fine: `choose`,
            // for example, always runs a scenario file with options of its own.
            (Some(kind), Some(other_kind)) => kind == other_kind || !self.has_same_inputs(other),
            (None, _) | (_, None) => false,
        }
    }

    fn kind(&self) -> Option<FolderKind> {
        FolderKind::from_path(self.path, *self.manifest.seeds.first()?)
    }

    /// Returns whether the two differ at most in their seeds.
    fn has_same_origin(&self, other: &Candidate<'_>) -> bool {
        self.manifest.scenario_hash == other.manifest.scenario_hash && self.has_same_data_and_build(other)
    }

    /// Returns whether the two differ at most in their command lines.
    fn has_same_inputs(&self, other: &Candidate<'_>) -> bool {
        self.manifest.files.get("scenario.json") == other.manifest.files.get("scenario.json")
            && self.has_same_data_and_build(other)
    }

    fn has_same_data_and_build(&self, other: &Candidate<'_>) -> bool {
        self.manifest.data == other.manifest.data
            && self.manifest.policies == other.manifest.policies
            && self.manifest.build() == other.manifest.build()
    }
}
