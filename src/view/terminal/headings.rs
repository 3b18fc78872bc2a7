//! The headings of a table of settings, and the note that says how its runs were aggregated.

use super::{NO_BREAK_SPACE, wrapped};
use crate::campaign::harms::HarmKind;
use crate::check::expectation::Query;
use crate::measure::humanize::pluralize;
use crate::measure::metrics::{Kind, Unit};
use crate::results::outcomes::windows;
use crate::results::settings_table::{Average, Column};
use crate::results::summary::SummaryOfSweep;
use crate::view::percentile::{Percentile, WITH_FAILURES};
use crate::view::place::{narrow_words, place_words};

/// A heading is wrapped at about this many columns.
const LINE: usize = 19;
const POOLED: &str = "pooled";

pub(super) struct Headings<'a> {
    sweep: &'a SummaryOfSweep,
    /// The statistic that the note names; a column with another says so. `None` for single runs.
    usual: Option<&'static str>,
}

fn statistic(column: &Column) -> &'static str {
    let is_pooled = || {
        Percentile::in_table(column).is_some()
            || column.query().is_some_and(|query| query.metric.unit() == Unit::Fraction)
    };
    match column.average {
        Average::Median => "median",
        Average::Pooled | Average::Precise => POOLED,
        Average::Verdict if is_pooled() => POOLED,
        Average::Mean | Average::Verdict => "mean",
    }
}

impl<'a> Headings<'a> {
    /// `has_outcomes` says that the table has further columns, which are pooled.
    pub fn new(sweep: &'a SummaryOfSweep, columns: &[&Column], has_outcomes: bool) -> Headings<'a> {
        let count = |name: &&str| columns.iter().filter(|column| statistic(column) == *name).count();
        let most = columns.iter().rev().map(|column| statistic(column)).max_by_key(count);
        let usual = if has_outcomes || count(&POOLED) > 0 { Some(POOLED) } else { most };
        let has_seeds = sweep.settings.iter().any(|setting| setting.runs > 1);
        Headings { sweep, usual: if has_seeds { usual } else { None } }
    }

    /// The lines of a heading: its label and unit, its window or clients, and its statistic unless the note names that.
    pub fn lines(&self, column: &Column, has_unit: bool) -> Vec<String> {
        let query = column.query();
        let mut mark = match (self.usual.filter(|usual| *usual != statistic(column)), statistic(column)) {
            (None, _) => None,
            // The mean of a count says that it is no total. Any other mean is as good as pooled.
            (Some(POOLED), "mean") => {
                query.as_ref().filter(|query| query.metric.kind() == Kind::Count).map(|_| "per run".into())
            }
            (Some(_), name) => Some(format!("({name})")),
        };
        // Beside the phases, an average over all of them would be taken for that of the fault.
        let blends_phases = |query: &Query| {
            query.metric.has_windows() && query.metric.kind() != Kind::Count && query.narrow.window.is_none()
        };
        if !column.asked && query.as_ref().is_some_and(blends_phases) && windows(&self.sweep.outcomes).len() > 1 {
            mark.get_or_insert_with(|| "(whole run)".into());
        }
        let mut lines = match (Percentile::in_table(column), &query) {
            (Some(percentile), _) => {
                let percentile = Percentile {
                    is_median_of_runs: false,
                    has_failures: percentile.has_failures && self.sweep.has_failures(),
                    ..percentile
                };
                let mut lines = percentile.lines(" ms");
                lines[0].insert_str(0, &format!("{} ", percentile.op.replace('_', "-")));
                lines
            }
            (None, Some(query)) => {
                let unit = if has_unit { unit_words(query.metric.unit()) } else { "" };
                let mark = mark.take_if(|_| query.narrow == Default::default()).unwrap_or_default();
                let label = format!("{}{unit} {}", query.metric.label(), mark.replace(' ', NO_BREAK_SPACE));
                wrapped(&label, LINE).iter().map(|line| line.replace(NO_BREAK_SPACE, " ")).collect()
            }
            (None, None) => {
                let kind = HarmKind::ALL.into_iter().find(|kind| kind.key() == column.of);
                kind.map_or(&column.of[..], |kind| kind.words()).split(' ').map(String::from).collect()
            }
        };
        match (&column.apart, query) {
            (Some(place), _) => lines.extend(place_words(place, "")),
            (None, query) => lines.extend(query.iter().flat_map(|query| narrow_words(&query.narrow))),
        }
        lines.extend(mark);
        lines.iter().map(|line| line.replace('"', "")).collect()
    }

    pub fn note(&self, shown: &[&Column]) -> Vec<String> {
        let runs = self.sweep.settings.first().map_or(0, |setting| setting.runs);
        let seeds = if self.sweep.settings.iter().all(|setting| setting.runs == runs) {
            pluralize(runs, "seed")
        } else {
            "all seeds".into()
        };
        let mut notes = Vec::new();
        match self.usual {
            Some(POOLED) => notes.push(format!("{seeds} combined")),
            Some(statistic) => notes.push(format!("{statistic} of {seeds}")),
            None => {}
        }

        let percentiles: Vec<_> = shown.iter().filter_map(|column| Percentile::in_table(column)).collect();
        if self.sweep.has_failures() && percentiles.iter().any(|percentile| !percentile.has_failures) {
            let mut note = String::from("percentiles of successful requests only");
            if percentiles.iter().any(|percentile| percentile.has_failures) {
                note += &format!(", unless {WITH_FAILURES}");
            }
            notes.push(note);
        }
        if shown.iter().any(|column| column.average == Average::Precise) {
            notes.push("± 95 % interval".into());
        }
        notes
    }
}

fn unit_words(unit: Unit) -> &'static str {
    match unit {
        Unit::Ms => ", ms",
        Unit::Bytes => ", bytes",
        Unit::PerSecond => " per second",
        Unit::PerOp => " per operation",
        Unit::Count | Unit::Fraction | Unit::Ratio | Unit::Risk => "",
    }
}
