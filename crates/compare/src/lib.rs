//! Compares two stored results without simulating anything.
//!
//! `matching` pairs their settings, `setting` builds the rows of each pair, and `verdict` assigns the verdicts.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

pub use drift::{Drift, main_metrics};
pub use file_diff::{FileDiff, ValueMismatch};
pub use fresh_runs::{Regression, regressions};
use serde::Serialize;

mod client_groups;
mod conditions;
mod drift;
mod family;
mod file_diff;
mod fisher;
mod fresh_runs;
mod guarantees;
mod input_diff;
mod matching;
mod metric_changes;
mod notices;
mod pairs;
mod requested;
mod run;
mod second_tier;
mod setting;
mod side;
mod stranded_writes;
#[cfg(test)]
mod tests;
mod verdict;
mod write_quorums;

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_campaign::Status;
use dynamo_sim_campaign::harms::few_seeds_warning;
use dynamo_sim_campaign::statistics::{Cell, MIN_SEEDS};
use dynamo_sim_campaign::verdicts::{Omission, OmissionKind};
use dynamo_sim_core::measure::humanize::{pluralize, truncated_list};
use dynamo_sim_data::encoding::is_default;
use dynamo_sim_results::{Cause, StoredCell, StoredError};
use matching::{SettingMatches, unify_axis_spellings};
use setting::SettingComparison;
pub use side::ComparisonSide;
use side::StoredSetting;

/// The relative change of a main metric that is ignored by default.
pub const DEFAULT_TOLERANCE: f64 = 0.05;

const SIDE_NAMES: [&str; 2] = ["old", "new"];
const QUANTILES: [f64; 3] = [0.5, 0.99, 0.999];

/// The verdict on one compared measure. Variants are ordered from most to least urgent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize)]
#[non_exhaustive]
#[serde(rename_all = "snake_case")]
pub enum ChangeVerdict {
    Worse,
    /// One new run is far worse than any old run, there are too few seeds, a result lacks the measure, or the test
    /// conditions differ.
    #[default]
    Undecided,
    Better,
    /// Only new runs had a harm that is not permanent, such as stale reads, and it was so rare that it may be due to
    /// chance, for example to different seeds.
    #[serde(rename = "too rare to tell")]
    TooRare,
    /// The difference is within the noise or the tolerance, which does not imply equality.
    #[serde(rename = "no change seen")]
    NoChangeSeen,
    /// The runs have the same events and the same values.
    Identical,
    /// A cost or a descriptive metric changed significantly. Occurs only in `Changes::also_changed`.
    Changed,
}

impl ChangeVerdict {
    const ALL: [Self; 7] =
        [Self::Worse, Self::Undecided, Self::Better, Self::TooRare, Self::NoChangeSeen, Self::Identical, Self::Changed];

    /// Returns the verdict's label in terminal output and JSON.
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
}

/// The methods of [`ChangeVerdict`] that the root crate does not export.
pub trait ChangeVerdictExt {
    fn status(self) -> Status;
}

impl ChangeVerdictExt for ChangeVerdict {
    fn status(self) -> Status {
        match self {
            Self::Worse => Status::Violated,
            Self::Undecided => Status::Inconclusive,
            Self::Better | Self::TooRare | Self::NoChangeSeen | Self::Identical | Self::Changed => Status::Passed,
        }
    }
}

/// One row of a comparison: a measure of one setting in the old and new results.
#[doc(alias = "ComparisonRow")]
#[derive(Clone, PartialEq, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Change {
    /// The setting's axis values; empty without axes.
    pub setting: String,
    /// The name of the measure, such as `lost writes` or `get P99`. Special values are `runs` (the new results lack
    /// runs), `full load` (a sampled run cannot evaluate the change) and `clients NAME` (a changed group has no
    /// match).
    pub measure: String,
    /// Whether the row counts a harm that repair cannot undo, such as lost writes.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) is_permanent_harm: bool,
    /// `fraction`, `ms`, `per_s`, `count` (mean per run), `number`, or `guarantee` for a row without values.
    pub unit: String,
    /// The value over the paired runs, as shown in tables. If so many operations failed that a percentile falls
    /// among the failures, this is the percentile of the successful operations. A duration that never ended in some
    /// run is infinite, or `null` in JSON.
    pub old: Option<f64>,
    pub new: Option<f64>,
    /// For a harm, the number of paired runs in which it occurred.
    pub old_runs_with: Option<usize>,
    pub new_runs_with: Option<usize>,
    /// The number of run pairs.
    pub seeds: usize,
    pub verdict: ChangeVerdict,
    /// The explanation printed after the verdict.
    pub reason: String,
    /// Whether `reason` starts with the size of the change and continues the verdict, as in `worse by 20%`.
    #[serde(skip_serializing_if = "is_default")]
    pub(crate) reason_is_size: bool,
    /// The mean difference in standard errors. It is significant if its magnitude exceeds `t_critical`.
    pub t: Option<f64>,
    pub t_critical: Option<f64>,
    /// For a percentile with no change seen, the upper bound on its relative growth.
    pub at_most: Option<f64>,
    /// The seed of the worst new run, if the row is worse or that run is an outlier.
    pub worst_seed: Option<u64>,
    /// The shell command that replays that run.
    pub replay: Option<String>,
    /// Whether the old and new configurations guarantee that this cannot go wrong.
    pub old_guaranteed: bool,
    pub new_guaranteed: bool,
    /// If the change removed a guarantee, what can now go wrong and why.
    pub lost_guarantee: Option<String>,
    /// The table cell of each side, where a number cannot express it: a failure rate, a lower bound or a disabled
    /// mechanism.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) old_cell: Option<StoredCell>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) new_cell: Option<StoredCell>,
}

/// The parts of a [`Change`] that only the views need.
pub trait ChangeExt {
    /// Returns whether the row counts a harm that repair cannot undo, such as lost writes.
    fn is_permanent_harm(&self) -> bool;
    /// Returns whether `reason` starts with the size of the change and continues the verdict.
    fn reason_is_size(&self) -> bool;
    /// Returns the table cells of the old and the new side, where a number cannot express them.
    fn cells(&self) -> [Option<StoredCell>; 2];
}

impl ChangeExt for Change {
    fn is_permanent_harm(&self) -> bool {
        self.is_permanent_harm
    }

    fn reason_is_size(&self) -> bool {
        self.reason_is_size
    }

    fn cells(&self) -> [Option<StoredCell>; 2] {
        [self.old_cell, self.new_cell]
    }
}

impl Change {
    /// Sets the displayed values from each side's table cell. The significance test may have used different values,
    /// such as the means of per-run values.
    fn set_display_values(&mut self, cells: [Cell; 2]) {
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

/// The result of comparing two stored results.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct ComparisonReport {
    /// The directory of the old results; `old` if they are in memory.
    pub old: String,
    pub new: String,
    /// The differences in the scenario, its data files and policies, and the build.
    pub edits: Vec<String>,
    /// The minimum and maximum number of run pairs per setting.
    pub seeds: (usize, usize),
    pub tolerance: f64,
    /// The compared measures, grouped by setting.
    pub rows: Vec<Change>,
    /// Other significant changes that are not regressions, with one metric per family.
    pub also_changed: Vec<Change>,
    /// What was not compared, and why.
    pub notes: Vec<String>,
    /// The notes about guarantees that the new side may lack, without setting names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// The settings and directories that have no verdict.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub left_out: Vec<Omission>,
    /// Whether a metric was skipped because the two builds count it differently.
    #[serde(skip_serializing_if = "is_default")]
    pub recounted: bool,
}

/// Maps each note to its position within a setting's notes (most urgent first) and to the settings that have it.
type NoteIndex = BTreeMap<String, (usize, BTreeSet<String>)>;

const DRILLS_NOTE: &str = "problems such as stale reads are counted from the start of the fault, over the period \
                           that both drills cover; latencies are measured during the fault unless a window is named";

impl ComparisonReport {
    /// Returns violated if any row is worse. Otherwise returns inconclusive if any row is undecided, there are no rows
    /// or a sweep is unfinished, and passed if not.
    pub fn status(&self) -> Status {
        let row_status = self.rows.iter().map(|row| row.verdict.status()).max().unwrap_or(Status::Inconclusive);
        row_status.max(if self.unfinished_sweep().is_some() { Status::Inconclusive } else { Status::Passed })
    }

    /// Returns the omission for a directory whose results a later, unfinished sweep was about to replace.
    pub fn unfinished_sweep(&self) -> Option<&Omission> {
        self.left_out.iter().find(|omission| omission.excuse == OmissionKind::Unexcused)
    }

    /// Returns a summary of the verdicts, such as `1 metric worse, 2 metrics better`.
    pub fn statement(&self) -> String {
        let count = |verdict: ChangeVerdict| self.rows.iter().filter(|row| row.verdict == verdict).count();
        let tally = ChangeVerdict::ALL[..4].iter().filter(|verdict| count(**verdict) > 0);
        let tally = tally
            .map(|verdict| format!("{} {}", pluralize(count(*verdict), "metric"), verdict.words()))
            .collect::<Vec<_>>()
            .join(", ");
        match self.rows.iter().map(|row| row.verdict).min() {
            None => "Nothing to compare: the runs have no operations".into(),
            Some(verdict) if verdict > ChangeVerdict::Undecided && self.unfinished_sweep().is_some() => {
                "Undecided: a sweep has not finished".into()
            }
            _ if self.is_identical() && self.recounted => {
                "The events are identical, but the two builds compute some metrics differently".into()
            }
            _ if self.is_identical() => "Identical: the same events and the same values".into(),
            Some(ChangeVerdict::NoChangeSeen | ChangeVerdict::Identical | ChangeVerdict::Changed) => {
                if self.also_changed.is_empty() { "No change seen" } else { "Nothing got worse for clients" }.into()
            }
            Some(ChangeVerdict::Better | ChangeVerdict::TooRare) => format!("{tally}, no regression detected"),
            Some(ChangeVerdict::Worse | ChangeVerdict::Undecided) => tally,
        }
    }

    /// Returns whether all measures present on both sides are identical. A harm that only the new side measures is
    /// ignored if its count is zero.
    fn is_identical(&self) -> bool {
        let mut shared = self.rows.iter().filter(|row| row.old.is_some()).peekable();
        self.status() == Status::Passed
            && self.also_changed.is_empty()
            && shared.peek().is_some()
            && shared.all(|row| row.verdict == ChangeVerdict::Identical)
    }

    /// Returns a caveat about what this number of seeds cannot show.
    pub fn caveat(&self) -> Option<String> {
        let has_outlier = self.rows.iter().any(|row| row.verdict == ChangeVerdict::Undecided && row.replay.is_some());
        let more_seeds_hint = if has_outlier { " More seeds may give a verdict." } else { "" };
        let caveat = match self.seeds.0 {
            _ if self.is_identical() => "The runs may differ with other seeds.".into(),
            ..MIN_SEEDS => {
                format!(
                    "Comparing metrics requires at least {MIN_SEEDS} seeds on both sides, and detecting rare problems \
                     requires 80."
                )
            }
            seeds => few_seeds_warning(seeds)
                .map_or(more_seeds_hint.trim_start().into(), |warning| format!("{warning}.{more_seeds_hint}")),
        };
        if !self.rows.is_empty() && !caveat.is_empty() { Some(caveat) } else { None }
    }

    /// Compares the old results with the new.
    ///
    /// # Errors
    /// Fails if the sides have no setting in common, or their runs cannot be read.
    pub fn from_sides(sides: [&ComparisonSide<'_>; 2], tolerance: f64) -> Result<ComparisonReport, StoredError> {
        let names = [0, 1].map(|index| match sides[index].results.path().display().to_string() {
            path if path.is_empty() => SIDE_NAMES[index].into(),
            path => path,
        });
        if let Some(index) = sides.iter().position(|side| side.has_cases() && side.journal.is_none()) {
            return Err(Cause::DrillsWithoutJournal.at(&names[index]));
        }
        let mut settings = sides.map(|side| side.load_settings(true));
        // A trace that only one side can read would look like a change, so ignore traces on both sides.
        if settings.iter().flatten().any(StoredSetting::is_missing_trace) {
            settings = sides.map(|side| side.load_settings(false));
        }
        unify_axis_spellings(&mut settings);
        let SettingMatches { matched, only_old, only_new } = SettingMatches::new(&settings);
        let comparisons = matched.into_iter().map(|pair| SettingComparison::new(sides, pair, tolerance));
        let mut comparisons: Vec<SettingComparison<'_>> = comparisons.collect::<Result<_, _>>()?;
        let seeds = comparisons.iter().map(|comparison| comparison.pair_count);
        let (Some(min_seeds), Some(max_seeds)) = (seeds.clone().min(), seeds.max()) else {
            return Err(no_common_setting_error(&names, &settings));
        };
        verdict::assign_verdicts(
            comparisons.iter_mut().flat_map(|comparison| &mut comparison.rows).collect(),
            tolerance,
        );

        let [old, new] = names;
        let warnings = BTreeSet::from_iter(comparisons.iter().flat_map(|comparison| comparison.warnings.clone()));
        let left_out = only_new
            .into_iter()
            .map(|name| Omission::new(name, "the old results have no matching setting", OmissionKind::ExcludedByUser));
        let mut changes = ComparisonReport {
            old,
            new,
            edits: input_diff::diff_inputs(sides),
            seeds: (min_seeds, max_seeds),
            tolerance,
            rows: Vec::new(),
            also_changed: Vec::new(),
            notes: merge_notes(&comparisons),
            warnings: Vec::from_iter(warnings),
            left_out: left_out.collect(),
            recounted: comparisons.iter().any(|comparison| comparison.is_counted_differently),
        };
        if sides[1].has_cases() {
            changes.notes.push(DRILLS_NOTE.into());
        }

        let test_counts = [0, 1].map(|client_visible| {
            comparisons.iter().map(|comparison| comparison.second_tier.test_counts[client_visible]).sum()
        });
        for comparison in comparisons {
            changes.add_rows(comparison, sides, test_counts);
        }
        for name in only_old {
            changes.rows.push(missing_runs_row(name, "missing in new".into()));
        }
        if let failed @ 1.. = sides[1].failed_run_count() {
            let reason = format!("internal or policy error in {} of the new results", pluralize(failed, "run"));
            changes.rows.push(missing_runs_row("", reason));
        }
        Ok(changes)
    }

    /// Adds the rows of one setting. `test_counts` is the sum of `SecondTier::test_counts` over all settings, which is
    /// needed to correct for multiple tests.
    fn add_rows(
        &mut self,
        mut comparison: SettingComparison<'_>,
        sides: [&ComparisonSide<'_>; 2],
        test_counts: [usize; 2],
    ) {
        let name = comparison.name.clone();
        let setting_index = comparison.settings[1].index;
        let with_setting = |row: Change| Change {
            setting: name.clone(),
            replay: row.worst_seed.map(|seed| sides[1].replay_command(setting_index, seed)),
            ..row
        };

        let second_tier = comparison.finish(test_counts);
        for verdict::Measurement { row, .. } in comparison.rows {
            let rows = if row.verdict == ChangeVerdict::Changed { &mut self.also_changed } else { &mut self.rows };
            rows.push(with_setting(row));
        }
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
    let [old, new] = [0, 1].map(|side| match &settings[side][..] {
        [] => format!("{} has no finished runs", names[side]),
        [only] if only.name.is_empty() => format!("{} has no axes", names[side]),
        several => format!("{} has {}", names[side], truncated_list(several.iter().map(|setting| &*setting.name), 3)),
    });
    Cause::NoCommonSetting { old, new }.at("")
}

/// Deduplicates the notes, and appends the setting names to those that do not apply to all settings.
fn merge_notes(comparisons: &[SettingComparison<'_>]) -> Vec<String> {
    let mut notes = NoteIndex::new();
    for comparison in comparisons {
        let mut texts = Vec::new();
        if let [Some(old), Some(new)] = comparison.settings.map(|setting| setting.spec.as_ref()) {
            texts.extend(dynamo_sim_scenario::describe_change([old, new]));
        }
        texts.extend_from_slice(&comparison.notes);
        for (position, text) in texts.into_iter().enumerate() {
            let (_, settings) = notes.entry(text).or_insert((position, BTreeSet::new()));
            settings.insert(comparison.name.clone());
        }
    }

    let mut notes = Vec::from_iter(notes);
    notes.sort_by_key(|(_, (position, _))| *position);
    let mut merged = Vec::new();
    for (mut text, (_, settings)) in notes {
        if settings.len() < comparisons.len() {
            text += &format!(" ({})", truncated_list(settings.iter().map(String::as_str), 4));
        }
        merged.push(text);
    }
    merged
}
