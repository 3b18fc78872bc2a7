//! Builds the column headings of a settings table, and the note on how its runs were aggregated.

use dynamo_sim_campaign::harms::HarmKind;
use dynamo_sim_core::check::Query;
use dynamo_sim_core::measure::humanize::pluralize;
use dynamo_sim_core::measure::{Kind, Unit};
use dynamo_sim_results::outcomes::windows;
use dynamo_sim_results::summary::SweepSummary;
use dynamo_sim_results::{Average, Column};

use crate::percentile::{Percentile, WITH_FAILURES};
use crate::scope_labels::{describe_filters, describe_scope};
use crate::wrap::wrap_words;

/// A heading is wrapped at about this many columns.
const WRAP_WIDTH: usize = 19;
const POOLED: &str = "pooled";

pub(super) struct Headings<'a> {
    sweep: &'a SweepSummary,
    /// The statistic named in the note. Columns with a different one say so. `None` for single runs.
    default_statistic: Option<&'static str>,
}

fn statistic_name(column: &Column) -> &'static str {
    let is_pooled = || {
        Percentile::from_table_column(column).is_some()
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
    /// Selects the default statistic. `has_outcomes` means that the table has additional, pooled columns.
    pub(super) fn new(sweep: &'a SweepSummary, columns: &[&Column], has_outcomes: bool) -> Headings<'a> {
        let count = |name: &&str| columns.iter().filter(|column| statistic_name(column) == *name).count();
        let most_common = columns.iter().rev().map(|column| statistic_name(column)).max_by_key(count);
        let default_statistic = if has_outcomes || count(&POOLED) > 0 { Some(POOLED) } else { most_common };
        let has_seeds = sweep.settings.iter().any(|setting| setting.runs > 1);
        Headings { sweep, default_statistic: if has_seeds { default_statistic } else { None } }
    }

    /// Returns a heading's lines: label and unit, window or clients, and the statistic unless the note names it.
    pub(super) fn lines(&self, column: &Column, has_unit: bool) -> Vec<String> {
        let query = column.query();
        let mut qualifier = match (
            self.default_statistic.filter(|default_statistic| *default_statistic != statistic_name(column)),
            statistic_name(column),
        ) {
            (None, _) => None,
            // The note says that the seeds are combined, so label the mean of a count "per run", or it would be read as
            // a total. Any other mean is practically a pooled value, and needs no label.
            (Some(POOLED), "mean") => {
                query.as_ref().filter(|query| query.metric.kind() == Kind::Count).map(|_| "per run".into())
            }
            (Some(_), name) => Some(format!("({name})")),
        };
        // Next to per-phase columns, a whole-run average would be mistaken for the fault's.
        let blends_phases = |query: &Query| {
            query.metric.has_windows() && query.metric.kind() != Kind::Count && query.narrow.window.is_none()
        };
        if !column.asked && query.as_ref().is_some_and(blends_phases) && windows(&self.sweep.outcomes).len() > 1 {
            qualifier.get_or_insert_with(|| "(whole run)".into());
        }
        let mut lines = match (Percentile::from_table_column(column), &query) {
            (Some(percentile), _) => {
                let percentile = Percentile {
                    is_median_of_runs: false,
                    includes_failures: percentile.includes_failures && self.sweep.has_failures(),
                    ..percentile
                };
                let mut lines = percentile.label_lines(" ms");
                lines[0].insert_str(0, &format!("{} ", percentile.op.replace('_', "-")));
                lines
            }
            (None, Some(query)) => {
                let unit = if has_unit { unit_suffix(query.metric.unit()) } else { "" };
                let qualifier = qualifier.take_if(|_| query.narrow == Default::default()).unwrap_or_default();
                // A unit stays with the word before it.
                let label = format!("{}{unit}", query.metric.label()).replace(", ms", ",\u{a0}ms");
                let words: Vec<_> = label.split(' ').chain([&qualifier[..]]).filter(|word| !word.is_empty()).collect();
                wrap_words(&words, [WRAP_WIDTH; 2]).iter().map(|line| line.replace('\u{a0}', " ")).collect()
            }
            (None, None) => {
                let kind = HarmKind::ALL.into_iter().find(|kind| kind.key() == column.of);
                kind.map_or(&column.of[..], |kind| kind.words()).split(' ').map(String::from).collect()
            }
        };
        match (&column.apart, query) {
            (Some(scope), _) => lines.extend(describe_scope(scope, "")),
            (None, query) => lines.extend(query.iter().flat_map(|query| describe_filters(&query.narrow))),
        }
        lines.extend(qualifier);
        lines.iter().map(|line| line.replace('"', "")).collect()
    }

    pub(super) fn notes(&self, columns: &[&Column]) -> Vec<String> {
        let runs = self.sweep.settings.first().map_or(0, |setting| setting.runs);
        let seeds = if self.sweep.settings.iter().all(|setting| setting.runs == runs) {
            pluralize(runs, "seed")
        } else {
            "all seeds".into()
        };
        let mut notes = Vec::new();
        match self.default_statistic {
            Some(POOLED) => notes.push(format!("{seeds} combined")),
            Some(statistic) => notes.push(format!("{statistic} of {seeds}")),
            None => {}
        }

        let percentiles: Vec<_> = columns.iter().filter_map(|column| Percentile::from_table_column(column)).collect();
        if self.sweep.has_failures() && percentiles.iter().any(|percentile| !percentile.includes_failures) {
            let mut note = String::from("percentiles of successful requests only");
            if percentiles.iter().any(|percentile| percentile.includes_failures) {
                note += &format!(", unless marked \"{WITH_FAILURES}\"");
            }
            notes.push(note);
        }
        if columns.iter().any(|column| column.average == Average::Precise) {
            notes.push("± 95 % interval".into());
        }
        notes
    }
}

fn unit_suffix(unit: Unit) -> &'static str {
    match unit {
        Unit::Ms => ", ms",
        Unit::Bytes => ", bytes",
        Unit::PerSecond => " per second",
        Unit::PerOp => " per operation",
        Unit::Count | Unit::Fraction | Unit::Ratio | Unit::Risk => "",
    }
}
