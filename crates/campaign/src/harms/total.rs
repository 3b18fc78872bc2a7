//! Totals one harm over the runs of a setting. A median would hide a harm that occurs in fewer than half of the runs.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use crate::harms::HarmKindExt;
use dynamo_sim_core::measure::humanize::{pluralize, precise_percent, with_commas};
use dynamo_sim_core::measure::share::clopper_pearson;
use dynamo_sim_data::encoding::{computed, null_as_infinity, round_for_storage};
use schemars::JsonSchema;
use serde::ser::SerializeStruct;
use serde::{Deserialize, Serialize, Serializer};

use super::HarmKind;
use crate::statistics::cell::{Cell, Statistic, ZeroMeaning};
use crate::statistics::estimate::{EventCount, MIN_RUNS_WITH_EVENTS, TAIL_95, pooled_fraction};

/// The total of one kind of harm over all runs of a setting.
#[derive(Clone, Copy, PartialEq, Debug, Deserialize, JsonSchema)]
#[non_exhaustive]
#[doc(alias = "Anomaly")]
#[schemars(transform = computed("text", "string", "A description of the total and the number of affected runs."))]
pub struct Harm {
    pub setting: usize,
    pub kind: HarmKind,
    pub total: u64,
    /// The number of operations that the harm could have affected.
    pub operations: u64,
    /// The number of runs in which it occurred.
    pub runs_with: usize,
    /// The number of runs with operations that it could have affected.
    pub runs: usize,
    /// `total` divided by `operations`.
    #[serde(deserialize_with = "null_as_infinity")]
    pub fraction: f64,
    /// The lower end of the 95 % interval of `fraction`.
    #[serde(deserialize_with = "null_as_infinity")]
    pub low: f64,
    /// The upper end. If `total` is 0, it bounds the fraction of affected runs, since one bad run may harm all its
    /// operations.
    #[serde(deserialize_with = "null_as_infinity")]
    pub high: f64,
}

/// Writes the fields, and the computed `text`.
impl Serialize for Harm {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Harm { setting, kind, total, operations, runs_with, runs, fraction, low, high } = self;
        let mut object = serializer.serialize_struct("Harm", 10)?;
        object.serialize_field("setting", setting)?;
        object.serialize_field("kind", kind)?;
        object.serialize_field("total", total)?;
        object.serialize_field("operations", operations)?;
        object.serialize_field("runs_with", runs_with)?;
        object.serialize_field("runs", runs)?;
        object.serialize_field("fraction", &round_for_storage(*fraction))?;
        object.serialize_field("low", &round_for_storage(*low))?;
        object.serialize_field("high", &round_for_storage(*high))?;
        object.serialize_field("text", &self.text())?;
        object.end()
    }
}

impl Harm {
    /// Returns whether so few runs had this harm that the interval may miss a rare bad run.
    pub fn is_rough(&self) -> bool {
        (1..MIN_RUNS_WITH_EVENTS).contains(&self.runs_with)
    }

    /// Describes the harm, as in `25,687 lost writes in 42 of 100 runs`. For a count of zero, gives an upper bound on
    /// the fraction of affected runs.
    pub fn text(&self) -> String {
        self.qualified_text("")
    }
}

/// The methods of [`Harm`] that the root crate does not export.
pub trait HarmExt {
    /// Sums a harm over runs. `sample_factor` is the number of real operations per simulated one.
    fn from_runs(setting: usize, kind: HarmKind, runs: &[EventCount], sample_factor: u64) -> Option<Harm>;

    /// Returns the fraction as a cell. A zero has no interval, since its upper limit is a fraction of runs, not
    /// operations.
    fn cell(&self, is_ruled_out: bool) -> Cell;

    /// Like [`Harm::text`], but for a count of zero inserts `qualifier` after the number of runs. For example, ` each`
    /// gives `0 in 20 runs each; up to …`.
    fn qualified_text(&self, qualifier: &str) -> String;
}

impl HarmExt for Harm {
    fn from_runs(setting: usize, kind: HarmKind, runs: &[EventCount], sample_factor: u64) -> Option<Harm> {
        let EventCount { count: total, operations } = EventCount::sum(runs);
        if runs.is_empty() {
            return None;
        }
        let simulated: Vec<EventCount> = runs.iter().map(|run| run.to_simulated(sample_factor)).collect();
        let (fraction, interval) = match total {
            0 => (0.0, Some((0.0, unseen_upper_limit(runs.len())))),
            _ => Some(pooled_fraction(&simulated, TAIL_95)).map(|estimate| (estimate.value, estimate.interval))?,
        };
        let (low, high) = interval.unwrap_or((0.0, 1.0));
        let runs_with = runs.iter().filter(|run| run.count > 0).count();
        Some(Harm { setting, kind, total, operations, runs_with, runs: runs.len(), fraction, low, high })
    }

    fn cell(&self, is_ruled_out: bool) -> Cell {
        let interval = if self.total > 0 && self.runs > 1 { Some((self.low, self.high)) } else { None };
        let zero = if is_ruled_out { ZeroMeaning::Guaranteed } else { ZeroMeaning::NotObserved { runs: self.runs } };
        Cell {
            meaning_if_zero: if self.total == 0 { Some(zero) } else { None },
            ..Cell::new((self.fraction, interval), Statistic::Pooled)
        }
    }

    fn qualified_text(&self, qualifier: &str) -> String {
        let runs = pluralize(self.runs, "run");
        match self.total {
            // A single run gives no useful upper bound.
            0 if self.runs == 1 => format!("0 in {runs}"),
            0 => format!("0 in {runs}{qualifier}; up to {} of runs may be affected", precise_percent(self.high)),
            total => {
                let rough = if self.is_rough() { "; too few runs for a reliable interval" } else { "" };
                format!("{} in {} of {runs}{rough}", self.kind.format_count(total), with_commas(self.runs_with as u64))
            }
        }
    }
}

/// Returns the upper 95 % confidence limit for the fraction of runs with a problem that none of `runs` runs showed.
pub fn unseen_upper_limit(runs: usize) -> f64 {
    clopper_pearson(0.0, runs as f64).1
}

/// Returns a warning that rare problems may be missed, if a verdict rests on fewer than 20 runs.
pub fn few_seeds_warning(runs: usize) -> Option<String> {
    if runs >= 20 {
        return None;
    }
    Some(format!("Only {}: rare problems may be missed", pluralize(runs, "seed")))
}

/// Returns a sentence that says how rare a problem must be for `runs` runs to have missed it.
pub fn missed_problem_note(runs: usize) -> String {
    let basis = pluralize(runs, "run");
    let one_in = (1.0 / unseen_upper_limit(runs)).round() as u64;
    format!("based on {basis}; a problem that affects fewer than 1 in {} could be missed", pluralize(one_in, "run"))
}
