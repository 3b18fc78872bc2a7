//! Latency percentiles. One type provides both the label and the column name, so that no view can mismatch them.
//!
//! A plain `P99` covers successful operations, pooled over all runs. Every other variant says so in its label.

use dynamo_sim_core::measure::{OpClass, Stat};
use dynamo_sim_results::outcomes::{Outcome, PercentileBasis, sample_size};
use dynamo_sim_results::summary::SweepSummary;
use dynamo_sim_results::{Average, Column};
use dynamo_sim_scenario::show::POOLED_PREFIX;

use super::numbers::percentile_from_digits;

pub(super) const WITH_FAILURES: &str = "with failures";
pub(super) const WRITE_FAILS_WITH_READ: &str = "failed puts include updates whose get failed";

/// The largest seed count worth suggesting for one percentile.
const MAX_SUGGESTED_SEEDS: u64 = 1_000;

/// Returns a label such as `P99.9` or `max`.
pub(super) fn stat_label(stat: Stat) -> String {
    match stat.word().strip_prefix('p') {
        Some(digits) => format!("P{}", percentile_from_digits(digits)),
        None => stat.word().into(),
    }
}

/// Returns a hint on the samples or seeds needed for P99.9, if a window of `table` lacks it for any of `classes`.
pub(super) fn p999_hint(
    sweep: &SweepSummary,
    table: &[Outcome],
    classes: &[OpClass],
    counted: PercentileBasis,
) -> Option<String> {
    let runs = |setting: usize| sweep.settings.get(setting).map_or(1, |setting| setting.runs);
    let mut lacking = Vec::new();
    let mut seeds = 0;
    for &class in classes {
        if let Some(needed) = sample_size::seeds_for_p999(table, class, counted, &runs) {
            lacking.push(class);
            seeds = seeds.max(needed);
        }
    }
    let subject = match lacking[..] {
        [] => return None,
        [class] => format!("{} P99.9", class.as_str()),
        _ => "P99.9".into(),
    };
    // With random faults, the phases differ from seed to seed.
    let is_random = sweep.setup.as_ref().is_some_and(|setup| !setup.drawn.is_empty());
    if seeds > MAX_SUGGESTED_SEEDS || is_random || sweep.chooses_its_seeds {
        Some(format!("{subject} needs 10,000 samples"))
    } else {
        Some(format!("{subject} needs --seeds {seeds}"))
    }
}

#[derive(Clone, Copy)]
pub(super) struct Percentile<'a> {
    pub op: &'a str,
    /// `999` for P99.9.
    pub digits: &'a str,
    pub includes_failures: bool,
    pub is_median_of_runs: bool,
}

impl<'a> Percentile<'a> {
    /// Parses a metric path such as `get.latency.p99`. The percentile is taken to be that of one run or of all runs
    /// pooled, as in a bound, and never a median of runs. Returns `None` for other metrics.
    pub(crate) fn from_metric_path(path: &'a str) -> Option<Percentile<'a>> {
        let [op, kind @ ("latency" | "latency_ok"), stat] = path.splitn(3, '.').collect::<Vec<_>>()[..] else {
            return None;
        };
        let digits = stat.trim_end_matches("_ms").strip_prefix('p')?;
        Some(Percentile { op, digits, includes_failures: kind == "latency", is_median_of_runs: false })
    }

    /// Parses the name of a column of `summary.csv` or `windows.csv`.
    pub(crate) fn from_csv_column(column: &'a str) -> Option<Percentile<'a>> {
        let pooled = column.strip_prefix(POOLED_PREFIX);
        Some(Percentile {
            is_median_of_runs: pooled.is_none(),
            ..Percentile::from_metric_path(pooled.unwrap_or(column))?
        })
    }

    /// Returns the percentile shown in a column of the settings table.
    pub(crate) fn from_table_column(column: &'a Column) -> Option<Percentile<'a>> {
        Some(Percentile {
            is_median_of_runs: column.average == Average::Median,
            ..Percentile::from_metric_path(&column.of)?
        })
    }

    /// Returns the plain percentile, followed by its fallbacks for results that do not store it.
    pub(crate) fn with_fallbacks(op: &'a str, digits: &'a str) -> [Percentile<'a>; 4] {
        [(false, false), (true, false), (false, true), (true, true)].map(|(has_failures, is_median_of_runs)| {
            Percentile { op, digits, includes_failures: has_failures, is_median_of_runs }
        })
    }

    /// Returns the name of this percentile's column in `summary.csv` and `windows.csv`.
    pub(crate) fn column_name(self) -> String {
        let prefix = if self.is_median_of_runs { "" } else { POOLED_PREFIX };
        format!("{prefix}{}.latency{}.p{}_ms", self.op, if self.includes_failures { "" } else { "_ok" }, self.digits)
    }

    /// Returns a label such as `P99 of gets with failures, median of runs`, where `suffix` is ` of gets`.
    pub(crate) fn label(self, suffix: &str) -> String {
        let parts = self.label_lines(suffix);
        format!("{} {}", parts[0], parts[1..].join(", ")).trim_end().into()
    }

    /// Returns the label split into lines, for a narrow heading.
    pub(crate) fn label_lines(self, suffix: &str) -> Vec<String> {
        let qualifiers =
            [self.includes_failures.then_some(WITH_FAILURES), self.is_median_of_runs.then_some("median of runs")];
        let name = format!("P{}{suffix}", percentile_from_digits(self.digits));
        [name].into_iter().chain(qualifiers.into_iter().flatten().map(String::from)).collect()
    }
}
