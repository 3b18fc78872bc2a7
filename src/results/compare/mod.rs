//! What has changed between two stored results. Nothing is simulated.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

mod conditions;
#[cfg(feature = "cli")]
pub(crate) mod drift;
mod edits;
mod family;
#[cfg(feature = "cli")]
pub(crate) mod files;
mod fisher;
mod groups;
mod guarantees;
mod matching;
mod pairs;
mod rule;
mod run;
mod second_tier;
mod setting;
mod shifts;
mod side;
mod stranded;
#[cfg(test)]
mod tests;

use crate::campaign::verdicts::checklist::{Excuse, Omission};
use std::collections::{BTreeMap, BTreeSet};

use super::error::{Cause, StoredError};
use super::settings_table::StoredCell;
use crate::campaign::Status;
use crate::campaign::harms::total::few_seeds;
use crate::campaign::statistics::cell::Cell;
use crate::campaign::statistics::estimate::SEEDS_MIN;
use crate::encoding::{keyed, record};
use crate::measure::humanize::{pluralize, truncated_list};
use matching::{Matching, unify_axis_spellings};
use setting::Comparison;
pub(crate) use side::Side;
use side::StoredSetting;

const SIDES: [&str; 2] = ["old", "new"];
const QUANTILES: [f64; 3] = [0.5, 0.99, 0.999];

/// The verdict of a comparison on one measure. The variants are ordered from the most urgent to the least.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
#[non_exhaustive]
pub enum ChangeVerdict {
    Worse,
    /// One new run is far worse than any old run, there are too few seeds, a result lacks the measure, or the test
    /// conditions differ.
    #[default]
    Undecided,
    Better,
    /// Only new runs had a transient harm, but so little of it that their different seeds can explain it.
    TooRare,
    /// The difference is within the noise or the tolerance. That does not make the two equal.
    NoChangeSeen,
    /// The runs have the same events and the same values.
    Identical,
    /// A cost, or a description of the runs, has clearly changed. Only in [`Changes::also_changed`].
    Changed,
}

keyed!(ChangeVerdict, ChangeVerdict::ALL, ChangeVerdict::words);

impl ChangeVerdict {
    const ALL: [Self; 7] =
        [Self::Worse, Self::Undecided, Self::Better, Self::TooRare, Self::NoChangeSeen, Self::Identical, Self::Changed];

    /// The verdict's name on the screen and in JSON.
    pub const fn words(self) -> &'static str {
        match self {
            Self::Worse => "worse",
            Self::Undecided => "undecided",
            Self::Better => "better",
            Self::TooRare => "too rare to tell",
            Self::NoChangeSeen => "no change seen",
            Self::Identical => "identical",
            Self::Changed => "changed",
        }
    }

    pub(crate) const fn status(self) -> Status {
        match self {
            Self::Worse => Status::Violated,
            Self::Undecided => Status::Inconclusive,
            Self::Better | Self::TooRare | Self::NoChangeSeen | Self::Identical | Self::Changed => Status::Passed,
        }
    }
}

record! {
    /// One measure of one setting, in the old and the new results.
    #[derive(Clone, PartialEq, Debug, Default)]
    #[non_exhaustive]
    pub struct Change {
        /// Its values on the axes; empty without axes.
        pub setting: String,
        /// Such as `lost writes` or `get P99`. It is `runs` if the new results lack runs, `full load`
        /// for what a sample cannot judge, and `clients NAME` for a changed group without a partner.
        pub measure: String,
        /// Whether it counts a harm that no repair undoes, such as lost writes.
        pub(crate) is_permanent_harm: bool [Sparse],
        /// `fraction`, `ms`, `per_s`, `count` (the mean of a run), `number`, or `guarantee` for a row without values.
        pub unit: String,
        /// Of the paired runs, as tables have it. A percentile that failures reach is that of the successes. A time that never ended
        /// in one of the runs is infinite, and `null` in JSON.
        pub old: Option<f64>,
        pub new: Option<f64>,
        /// Of a harm: the paired runs that had any.
        pub old_runs_with: Option<usize>,
        pub new_runs_with: Option<usize>,
        /// The number of pairs.
        pub seeds: usize,
        pub verdict: ChangeVerdict,
        /// What the screen says after the verdict.
        pub reason: String,
        /// Whether `reason` begins with the size of the change, and so continues the verdict: `worse by 20%`.
        pub(crate) reason_is_size: bool [Sparse],
        /// The mean difference in standard errors, and what it must exceed.
        pub t: Option<f64>,
        pub t_critical: Option<f64>,
        /// Of a percentile with no change seen: by what share it may still have grown.
        pub at_most: Option<f64>,
        /// The seed of the worst new run, if the row is worse or that run is an outlier.
        pub worst_seed: Option<u64>,
        /// The shell command that repeats that run.
        pub replay: Option<String>,
        /// Whether the old and the new configuration guarantee that this cannot go wrong.
        pub old_guaranteed: bool,
        pub new_guaranteed: bool,
        /// If the change has taken a guarantee away: what can now go wrong, and why.
        pub lost_guarantee: Option<String>,
        /// What tables show for the two sides, where a number cannot say it: a share of failures, a lower bound, a
        /// mechanism that is off.
        pub(crate) old_cell: Option<StoredCell> [Sparse],
        pub(crate) new_cell: Option<StoredCell> [Sparse],
    }
}

impl Change {
    /// Shows what the tables of the two sides have. A test may rest on other values, such as the mean of the runs.
    fn show(&mut self, cells: [Cell; 2]) {
        let sides = [(&mut self.old, &mut self.old_cell), (&mut self.new, &mut self.new_cell)];
        for ((value, stored), cell) in sides.into_iter().zip(cells) {
            let pooled = cell.value.ok();
            if pooled.is_some() && value.is_some_and(f64::is_finite) {
                *value = pooled;
            }
            *stored = if *value != pooled { Some(StoredCell::from_cell(&cell)) } else { None };
        }
    }
}

record! {
    /// The comparison of two results.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct Changes {
        /// The directory of the old results; `old` if they are in memory.
        pub old: String,
        pub new: String,
        /// What differs in the scenario, its data files and policies, and the build.
        pub edits: Vec<String>,
        /// The fewest and the most pairs of runs that a setting has.
        pub seeds: (usize, usize),
        pub tolerance: f64,
        /// By setting.
        pub rows: Vec<Change>,
        /// What else has clearly changed, but not for the worse: one metric of each family.
        pub also_changed: Vec<Change>,
        /// What was not compared, and why.
        pub notes: Vec<String>,
        /// The notes about guarantees that the new side may lack, without their settings.
        pub(crate) warnings: Vec<String> [Sparse],
        /// The settings and directories that have no verdict.
        pub(crate) left_out: Vec<Omission> [Sparse],
        /// Whether a number was not compared because the two builds count it differently.
        pub(crate) recounted: bool [Sparse],
    }
    and {
        status: Status,
        statement: String,
    }
}

/// Maps each note to its position among a setting's notes (most urgent first) and to the settings that have it.
type Notes = BTreeMap<String, (usize, BTreeSet<String>)>;

const DRILLS_NOTE: &str = "harms count from the fault on, for as long as both drills ran; latencies are of the fault unless they name a window";

impl Changes {
    /// Violated if any row is worse, and otherwise inconclusive if any is undecided.
    pub fn status(&self) -> Status {
        let of_rows = self.rows.iter().map(|row| row.verdict.status()).max().unwrap_or(Status::Inconclusive);
        of_rows.max(if self.unfinished().is_some() { Status::Inconclusive } else { Status::Passed })
    }

    /// A directory whose results a later sweep was about to replace.
    pub(crate) fn unfinished(&self) -> Option<&Omission> {
        self.left_out.iter().find(|omission| omission.excuse == Excuse::None)
    }

    /// The verdict in words, such as `1 worse, 2 better`.
    pub fn statement(&self) -> String {
        let count = |verdict: ChangeVerdict| self.rows.iter().filter(|row| row.verdict == verdict).count();
        let found = ChangeVerdict::ALL[..4].iter().filter(|verdict| count(**verdict) > 0);
        let found =
            found.map(|verdict| format!("{} {}", count(*verdict), verdict.words())).collect::<Vec<_>>().join(", ");
        match self.rows.iter().map(|row| row.verdict).min() {
            None => "Nothing to compare: the runs have no operations".into(),
            Some(verdict) if verdict > ChangeVerdict::Undecided && self.unfinished().is_some() => {
                "Undecided: a sweep has not finished".into()
            }
            _ if self.are_identical() && self.recounted => {
                "The same events, which the two builds count differently".into()
            }
            _ if self.are_identical() => "Identical: the same events and the same values".into(),
            Some(ChangeVerdict::NoChangeSeen | ChangeVerdict::Identical | ChangeVerdict::Changed) => {
                if self.also_changed.is_empty() { "No change seen" } else { "Nothing got worse for clients" }.into()
            }
            Some(ChangeVerdict::Better | ChangeVerdict::TooRare) => format!("{found}, none seen to be worse"),
            Some(ChangeVerdict::Worse | ChangeVerdict::Undecided) => found,
        }
    }

    /// Whether all measures that both sides have are identical. A harm that only the new side measures is no difference
    /// if its count is zero.
    fn are_identical(&self) -> bool {
        let mut shared = self.rows.iter().filter(|row| row.old.is_some()).peekable();
        self.status() == Status::Passed
            && self.also_changed.is_empty()
            && shared.peek().is_some()
            && shared.all(|row| row.verdict == ChangeVerdict::Identical)
    }

    /// A caveat about what the comparison cannot show with its number of seeds.
    pub(crate) fn caveat(&self) -> Option<String> {
        let has_outlier = self.rows.iter().any(|row| row.verdict == ChangeVerdict::Undecided && row.replay.is_some());
        let more = if has_outlier { " More seeds may decide." } else { "" };
        let caveat = match self.seeds.0 {
            _ if self.are_identical() => "With other seeds the runs may differ.".into(),
            ..SEEDS_MIN => {
                format!("A verdict on numbers needs {SEEDS_MIN} seeds on both sides, and rare harms need 80.")
            }
            seeds => few_seeds(seeds).map_or(more.trim_start().into(), |few| format!("{few}.{more}")),
        };
        if !self.rows.is_empty() && !caveat.is_empty() { Some(caveat) } else { None }
    }

    /// Compares the old results with the new.
    ///
    /// # Errors
    /// The two sides have no setting in common, or their runs cannot be read.
    pub(crate) fn of(sides: [&Side<'_>; 2], tolerance: f64) -> Result<Changes, StoredError> {
        let names = [0, 1].map(|at| match sides[at].files.path().display().to_string() {
            path if path.is_empty() => SIDES[at].into(),
            path => path,
        });
        if let Some(at) = sides.iter().position(|side| side.has_cases() && side.journal.is_none()) {
            return Err(Cause::DrillsWithoutJournal.at(&names[at]));
        }
        let mut settings = sides.map(|side| side.settings(true));
        // If only one side could read its trace, the difference would look like a change, so neither side reads traces.
        if settings.iter().flatten().any(StoredSetting::lacks_a_trace) {
            settings = sides.map(|side| side.settings(false));
        }
        unify_axis_spellings(&mut settings);
        let Matching { matched, only_old, only_new } = Matching::new(&settings);
        let compared = matched.into_iter().map(|pair| Comparison::new(sides, pair, tolerance));
        let mut compared: Vec<Comparison<'_>> = compared.collect::<Result<_, _>>()?;
        let seeds = compared.iter().map(|comparison| comparison.seeds);
        let (Some(fewest_seeds), Some(most_seeds)) = (seeds.clone().min(), seeds.max()) else {
            return Err(no_common_setting_error(&names, &settings));
        };
        rule::judge(compared.iter_mut().flat_map(|comparison| &mut comparison.rows).collect(), tolerance);

        let [old, new] = names;
        let warnings = BTreeSet::from_iter(compared.iter().flat_map(|comparison| comparison.warnings.clone()));
        let left_out = only_new.into_iter().map(|name| Omission::new(name, "it is only in new", Excuse::User));
        let mut changes = Changes {
            old,
            new,
            edits: edits::edits(sides),
            seeds: (fewest_seeds, most_seeds),
            tolerance,
            rows: Vec::new(),
            also_changed: Vec::new(),
            notes: merged_notes(&compared),
            warnings: Vec::from_iter(warnings),
            left_out: left_out.collect(),
            recounted: compared.iter().any(|comparison| comparison.is_recounted),
        };
        if sides[1].has_cases() {
            changes.notes.push(DRILLS_NOTE.into());
        }

        let tests = [0, 1]
            .map(|client_visible| compared.iter().map(|comparison| comparison.second_tier.tests[client_visible]).sum());
        for comparison in compared {
            changes.add_rows(comparison, sides, tests);
        }
        for name in only_old {
            changes.rows.push(missing_runs_row(name, "missing in new".into()));
        }
        if let failed @ 1.. = sides[1].failed_runs() {
            let reason = format!("the program or a policy failed in {} of new", pluralize(failed, "run"));
            changes.rows.push(missing_runs_row("", reason));
        }
        Ok(changes)
    }

    /// Adds the rows of one setting. `tests` counts those of the second tier in all settings.
    fn add_rows(&mut self, mut comparison: Comparison<'_>, sides: [&Side<'_>; 2], tests: [usize; 2]) {
        let name = comparison.name.clone();
        let number = comparison.settings[1].number;
        let with_setting = |row: Change| Change {
            setting: name.clone(),
            replay: row.worst_seed.map(|seed| sides[1].replay(number, seed)),
            ..row
        };

        comparison.conditions.mark_confounded(&mut comparison.rows);
        if comparison.conditions.differences().is_none() {
            for measured in &mut comparison.rows {
                measured.credit_gained_guarantee();
            }
        }
        let second_tier = comparison.second_tier.rows(tests, &comparison.conditions, &comparison.rows);
        self.rows.extend(comparison.rows.into_iter().map(|measured| with_setting(measured.row)));
        for row in second_tier {
            if row.verdict <= ChangeVerdict::Undecided {
                self.rows.push(with_setting(row));
            } else {
                self.also_changed.push(with_setting(row));
            }
        }
        self.rows.extend(comparison.not_compared.into_iter().map(with_setting));
        if let Some(row) = conditions::undecided_if_sampled(sides, comparison.settings) {
            self.rows.push(with_setting(row));
        }
    }
}

fn missing_runs_row(setting: &str, reason: String) -> Change {
    Change { setting: setting.into(), measure: "runs".into(), reason, ..Change::default() }
}

fn no_common_setting_error(names: &[String; 2], settings: &[Vec<StoredSetting>; 2]) -> StoredError {
    let [old, new] = [0, 1].map(|at| match &settings[at][..] {
        [] => format!("{} has no finished run", names[at]),
        [only] if only.name.is_empty() => format!("{} has no axes", names[at]),
        all => format!("{} has {}", names[at], truncated_list(all.iter().map(|setting_pair| &*setting_pair.name), 3)),
    });
    Cause::NoCommonSetting { old, new }.at("")
}

/// Each note once, with the names of its settings unless all have it.
fn merged_notes(compared: &[Comparison<'_>]) -> Vec<String> {
    let mut notes = Notes::new();
    for comparison in compared {
        let mut texts = Vec::new();
        if let [Some(old), Some(new)] = comparison.settings.map(|setting| setting.spec.as_ref()) {
            texts.extend(crate::scenario::peer_timeout::change([old, new]));
        }
        texts.extend_from_slice(&comparison.notes);
        for (position, text) in texts.into_iter().enumerate() {
            let (_, settings) = notes.entry(text).or_insert((position, BTreeSet::new()));
            settings.insert(comparison.name.clone());
        }
    }

    let mut notes = Vec::from_iter(notes);
    crate::kernel::sort::by_key(&mut notes, |(_, (position, _))| *position);
    let mut merged = Vec::new();
    for (mut text, (_, settings)) in notes {
        if settings.len() < compared.len() {
            text += &format!(" ({})", truncated_list(settings.iter().map(String::as_str), 4));
        }
        merged.push(text);
    }
    merged
}
