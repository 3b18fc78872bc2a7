//! The headings of a table of settings, and the note that says how its runs were aggregated.

use super::wrapped;
use crate::campaign::harms::HarmKind;
use crate::measure::metrics::Unit;
use crate::measure::wording::counted;
use crate::results::settings_table::{Average, Column};
use crate::results::summary::SummaryOfSweep;
use crate::view::percentile::{Percentile, WITH_FAILURES};
use crate::view::place::{narrow_words, place_words};

/// A heading is wrapped at about this many columns.
const LINE: usize = 16;

pub(super) struct Headings<'a> {
    sweep: &'a SummaryOfSweep,
    /// The statistic of most columns, which the note names. `None` for single runs.
    usual: Option<&'static str>,
}

fn statistic(column: &Column) -> &'static str {
    let is_pooled = || {
        Percentile::in_table(column).is_some() || column.query().is_some_and(|one| one.metric.unit() == Unit::Fraction)
    };
    match column.average {
        Average::Median => "median",
        Average::Pooled | Average::Precise => "pooled",
        Average::Verdict if is_pooled() => "pooled",
        Average::Mean | Average::Verdict => "mean",
    }
}

impl<'a> Headings<'a> {
    pub fn new(sweep: &'a SummaryOfSweep, columns: &[&Column]) -> Headings<'a> {
        let count = |own: &&str| columns.iter().filter(|column| statistic(column) == *own).count();
        let usual = columns.iter().rev().map(|column| statistic(column)).max_by_key(count);
        Headings { sweep, usual: usual.filter(|_| sweep.settings.iter().any(|setting| setting.runs > 1)) }
    }

    /// The lines of a heading: its label and unit, its window or clients, and its statistic unless the note names that.
    pub fn lines(&self, column: &Column) -> Vec<String> {
        let query = column.query();
        let mut lines = match (Percentile::in_table(column), &query) {
            (Some(one), _) => {
                let one = Percentile {
                    is_median_of_runs: false,
                    has_failures: one.has_failures && self.sweep.has_failures(),
                    ..one
                };
                let mut lines = one.lines(" ms");
                lines[0].insert_str(0, &format!("{} ", one.op.replace('_', "-")));
                lines
            }
            (None, Some(query)) => wrapped(&(query.metric.label() + unit_words(query.metric.unit())), LINE),
            (None, None) => {
                let kind = HarmKind::ALL.into_iter().find(|kind| kind.key() == column.of);
                kind.map_or(&column.of[..], |kind| kind.words()).split(' ').map(String::from).collect()
            }
        };
        match (&column.apart, query) {
            (Some(place), _) => lines.extend(place_words(place, "")),
            (None, query) => lines.extend(query.iter().flat_map(|query| narrow_words(&query.narrow))),
        }
        lines
            .extend(self.usual.filter(|usual| *usual != statistic(column)).map(|_| format!("({})", statistic(column))));
        lines.iter().map(|line| line.replace('"', "")).collect()
    }

    pub fn note(&self, shown: &[&Column]) -> Vec<String> {
        let runs = self.sweep.settings.first().map_or(0, |setting| setting.runs);
        let seeds = if self.sweep.settings.iter().all(|one| one.runs == runs) {
            counted(runs, "seed")
        } else {
            "the seeds".into()
        };
        let average = self.usual.map(|usual| {
            let unless = if shown.iter().any(|column| statistic(column) != usual) { ", unless marked" } else { "" };
            format!("{usual} {} {seeds}{unless}", if usual == "pooled" { "over" } else { "of" })
        });
        let has = |failures: bool| {
            shown.iter().filter_map(|one| Percentile::in_table(one)).any(|one| one.has_failures == failures)
        };
        let unless = if has(true) { format!(", unless {WITH_FAILURES}") } else { String::new() };
        let successes = (self.sweep.has_failures() && has(false))
            .then(|| format!("percentiles of successful requests only{unless}"));
        let interval = shown.iter().any(|column| column.average == Average::Precise).then(|| "± 95 % interval".into());
        [average, successes, interval].into_iter().flatten().collect()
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
