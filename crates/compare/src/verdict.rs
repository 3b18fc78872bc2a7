//! Assigns verdicts with a paired t-test per row and a Bonferroni correction over the whole table.
//! See `docs/methods/compare.md` for the error rates.

use dynamo_sim_campaign::harms::{CheckHarmKind, CheckHarmKindExt};
use dynamo_sim_campaign::statistics::{Cell, LatencyPool, MIN_SEEDS, TAIL_95, mean_and_error};
use dynamo_sim_core::measure::humanize::{pluralize, precise_percent, with_unit};
use dynamo_sim_core::measure::share::student_t_critical;
use dynamo_sim_core::measure::{Direction, RankedLatencies, Unit};

use super::ChangeVerdict::{Better, Identical, NoChangeSeen, TooRare, Undecided, Worse};
use super::family::RowFamily;
use super::pairs::{MUCH_SLOWER_FACTOR, RECOVERY_RESOLUTION_MS};
use super::{Change, ChangeVerdict};

/// The quantity that a row measures.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum MeasureKind {
    Harm(CheckHarmKind),
    /// The fraction of runs that ended before the cluster recovered, or before all replicas were restored.
    Unrecovered,
    ReplicaRestoreTime,
    RecoveryTime,
    Throughput,
    #[default]
    Latency,
    /// A guarantee without a corresponding harm row.
    Guarantee,
    /// A metric that runs have only on request.
    Requested(Direction),
}

impl MeasureKind {
    /// Returns whether the row describes the end of a run, and so depends on the length of `settle`.
    pub(super) fn needs_settle(self) -> bool {
        self == MeasureKind::Unrecovered || matches!(self, MeasureKind::Harm(kind) if kind.declaration().needs_settle)
    }
}

/// A row with the evidence for its verdict.
#[derive(Default)]
pub(super) struct Measurement {
    pub subject: MeasureKind,
    /// The metric family that this row represents.
    pub family: RowFamily,
    pub row: Change,
    /// For each pair, how much worse the new run is than the old.
    pub differences: Vec<f64>,
    /// The values must differ by more than this to be worse or better.
    pub resolution: f64,
    /// For a duration, whether it never ended in some run, as `[old, new]`. The test omits those pairs.
    pub has_unfinished: [bool; 2],
    pub has_same_events: bool,
    /// The seed of the worst new run, and a description of that run.
    pub worst_run: Option<(u64, String)>,
    pub has_outlier: bool,
    /// For a harm, whether the new side has seeds that the old one lacks.
    pub has_other_seeds: bool,
    /// The values that make the worst run an outlier, if the row does not show them.
    pub outlier_details: Option<String>,
    /// For a harm, the probability that at least this many harmed runs fall on the new side by chance.
    pub harmed_runs_p_value: Option<f64>,
    /// Whether a drill's lower count is due only to its shorter runs.
    pub is_due_to_shorter_runs: bool,
    /// Whether only the rate may have risen: the new runs have fewer operations in total, and not significantly more
    /// harmed or slow ones.
    pub has_only_higher_rate: bool,
    /// For a rate of harmed or slow operations, whether their count per run has not risen significantly.
    pub has_no_more_events: bool,
    /// For a harm, whether the change rules it out.
    pub gains_guarantee: bool,
    /// The property whose guarantee the change loses.
    pub lost_property: Option<dynamo_sim_core::check::Property>,
    pub is_of_one_group: bool,
    /// For a percentile, its quantile (such as 0.99) and the new latencies.
    pub percentile: Option<(f64, LatencyPool)>,
    /// The table cells to display, if they may differ from the values in `row`.
    pub cells: Option<[Cell; 2]>,
}

/// Assigns a verdict to every row of a table.
pub(super) fn assign_verdicts(table: Vec<&mut Measurement>, tolerance: f64) {
    let alpha = TAIL_95 / table.iter().filter(|row| row.has_differences()).count().max(1) as f64;
    for measurement in table {
        (measurement.row.verdict, measurement.row.reason) = measurement.compute_verdict(alpha, tolerance);
        measurement.row.is_permanent_harm =
            matches!(measurement.subject, MeasureKind::Harm(kind) if kind.declaration().is_permanent);
        measurement.mark_unfinished();
        if let Some(cells) = measurement.cells {
            measurement.row.set_display_values(cells);
        }
    }
}

/// Formats a relative change to follow "worse" or "better", such as `by 99%`.
pub(super) fn format_relative_change(old: f64, new: f64) -> String {
    if new >= 10.0 * old {
        return format!(
            "by a factor of {}",
            dynamo_sim_core::measure::humanize::compact_number(dynamo_sim_core::measure::humanize::round_significant(
                new / old,
                2
            ))
        );
    }
    let percent = 100.0 * (new / old - 1.0).abs();
    // Show a decimal near 100 %, since "by 100%" would suggest a fall to zero.
    let digits = usize::from(percent < 10.0 || (99.5..100.0).contains(&percent));
    format!("by {percent:.digits$}%")
}

/// Returns the values of `cells` if they changed in the same direction as the per-run `means`.
pub(super) fn agreeing_values(means: [f64; 2], cells: [Cell; 2]) -> Option<[f64; 2]> {
    let [old, new] = cells.map(|cell| cell.magnitude().filter(|size| size.is_finite()));
    let values = [old?, new?];
    if values[0].total_cmp(&values[1]) != means[0].total_cmp(&means[1]) {
        return None;
    }
    Some(values)
}

/// Returns the `[old, new]` values to quote in a verdict's reason, and a qualifier to append. The table `cells` are
/// preferred, but only if they show at least half of the change in the per-run `means`, which the test used.
pub(super) fn reported_values(means: [f64; 2], cells: Option<[Cell; 2]>) -> ([f64; 2], &'static str) {
    let Some(cells) = cells else { return (means, "") };
    let change = |[old, new]: [f64; 2]| if old == new { 0.0 } else { (new - old).abs() / (new + old) };
    match agreeing_values(means, cells) {
        Some(values) if 2.0 * change(values) >= change(means) => (values, ""),
        _ => (means, " in the per-run mean"),
    }
}

/// Returns whether a polled duration changed by only one interval. Such durations move in whole intervals, so their
/// `means` can differ by more than one while the medians in `cells` do not.
pub(super) fn is_one_polling_interval(resolution: f64, means: [f64; 2], cells: Option<[Cell; 2]>) -> bool {
    let ([from, to], _) = reported_values(means, cells);
    resolution == RECOVERY_RESOLUTION_MS
        && (to - from).abs() <= resolution
        && (means[1] - means[0]).abs() < 2.0 * resolution
}

impl Measurement {
    pub(super) fn overall_harm(&self) -> Option<CheckHarmKind> {
        match self.subject {
            MeasureKind::Harm(kind) if !self.is_of_one_group => Some(kind),
            _ => None,
        }
    }

    fn has_differences(&self) -> bool {
        self.differences.iter().any(|difference| *difference != 0.0)
    }

    /// Marks a row as better if the change rules its harm out, however rare the harm was in the old runs.
    pub(super) fn credit_gained_guarantee(&mut self) {
        if self.gains_guarantee && self.row.verdict > Undecided && self.row.new == Some(0.0) {
            self.row.verdict = Better;
            self.row.reason = "a guarantee is gained".into();
            self.row.reason_is_size = false;
        }
    }

    /// Shows a side with unfinished durations as infinite, since the mean of only the finished ones would look fast.
    fn mark_unfinished(&mut self) {
        let row = &mut self.row;
        for (value, has_unfinished) in [&mut row.old, &mut row.new].into_iter().zip(self.has_unfinished) {
            *value = value.map(|mean| if has_unfinished { f64::INFINITY } else { mean });
        }
        if self.has_unfinished.contains(&true) && !row.reason.is_empty() {
            row.reason += "; unfinished recoveries excluded";
        }
    }

    fn compute_verdict(&mut self, alpha: f64, tolerance: f64) -> (ChangeVerdict, String) {
        if self.row.lost_guarantee.is_some() {
            self.row.worst_seed = self.worst_run.as_ref().map(|(seed, _)| *seed);
            return (Worse, "a guarantee is lost".into());
        }
        match (self.row.old, self.row.new) {
            (_, None) => (Undecided, "not measured in new".into()),
            // A new value of zero cannot be a regression.
            (None, Some(0.0)) if self.worst_run.is_none() => (NoChangeSeen, "zero in new, not measured in old".into()),
            (None, _) => (Undecided, "not measured in old".into()),
            (old, new) if old == new && self.has_same_events && !self.has_differences() && !self.has_outlier => {
                (Identical, String::new())
            }
            _ if self.row.seeds < MIN_SEEDS => (Undecided, format!("only {}", pluralize(self.row.seeds, "seed"))),
            (Some(old), Some(new)) if self.differences.is_empty() => (
                if new > old * (1.0 + tolerance) { Undecided } else { NoChangeSeen },
                "no histograms for a significance test".into(),
            ),
            (Some(old), Some(new)) => self.run_t_test([old, new], alpha, tolerance),
        }
    }

    fn run_t_test(&mut self, [old, new]: [f64; 2], alpha: f64, tolerance: f64) -> (ChangeVerdict, String) {
        let (mean, error) = mean_and_error(&self.differences);
        let degrees_of_freedom = self.differences.len() - 1;
        let critical = student_t_critical(alpha, degrees_of_freedom);
        let margin = critical * error;
        self.row.t = if error > 0.0 { Some(mean / error) } else { None };
        self.row.t_critical = Some(critical);

        let mut trend = self.compute_trend([old, new], tolerance);
        let failing_cells = self.cells.filter(|cells| cells.iter().any(|cell| cell.dominant_failure_rate().is_some()));
        if let Some(cells) = failing_cells {
            self.adjust_trend_for_failures(&mut trend, cells, [old, new], mean, tolerance);
        }

        if trend.is_worse && (mean > margin || self.harms_more_runs(alpha)) {
            self.row.reason_is_size = trend.is_relative;
            return (Worse, self.worse_reason(trend));
        }
        // If about 1 % of operations are much slower than the rest, P99 can double by chance. So a doubled percentile
        // that misses the corrected significance level is only undecided.
        let has_doubled = self.percentile.is_some()
            && new > MUCH_SLOWER_FACTOR * old
            && mean > student_t_critical(TAIL_95, degrees_of_freedom) * error;
        if self.has_outlier || has_doubled || trend.is_worse && self.harms_more_runs(TAIL_95) {
            return (Undecided, self.undecided_reason(trend));
        }
        if self.row.old_runs_with == Some(0)
            && let Some((_, worst)) = &self.worst_run
        {
            let reason = if self.has_other_seeds { "use the same seeds on both sides" } else { worst };
            return (TooRare, reason.into());
        }
        if -mean > margin && trend.is_better && !self.is_due_to_shorter_runs {
            self.row.reason_is_size = trend.is_relative;
            return (Better, trend.size.unwrap_or_default());
        }
        if failing_cells.is_some() {
            return (NoChangeSeen, String::new());
        }
        (NoChangeSeen, self.record_growth_bound(old, trend.baseline, margin))
    }

    fn exceeds(&self, value: f64, other: f64, tolerance: f64) -> bool {
        value > other * (1.0 + tolerance.copysign(other)) && value - other > self.resolution
    }

    fn harms_more_runs(&self, alpha: f64) -> bool {
        self.harmed_runs_p_value.is_some_and(|p_value| p_value < alpha)
    }

    fn compute_trend(&self, [old, new]: [f64; 2], tolerance: f64) -> Trend {
        let cells = if self.has_unfinished.contains(&true) { None } else { self.cells };
        let ([from, to], qualifier) = reported_values([old, new], cells);
        let is_one_interval = is_one_polling_interval(self.resolution, [old, new], cells);
        let rose = !is_one_interval && self.exceeds(new, old, tolerance);
        let fell = !is_one_interval && self.exceeds(old, new, tolerance);
        let prefers_more =
            matches!(self.subject, MeasureKind::Throughput | MeasureKind::Requested(Direction::LowerIsWorse));
        let (is_worse, is_better) = if prefers_more { (fell, rose) } else { (rose, fell) };
        let mut trend =
            Trend { is_worse, is_better, baseline: from, size: None, is_relative: false, signed_size: None };
        if self.row.old_runs_with.is_none() && from > 0.0 {
            trend.is_relative = true;
            trend.size = Some(format_relative_change(from, to) + qualifier);
            trend.signed_size = Some(format_signed_percent(from, to) + qualifier);
        }
        trend
    }

    /// Adjusts `trend` for percentiles that fall among the failed operations. If the new one does, it is never better,
    /// however fast the successful operations are.
    fn adjust_trend_for_failures(
        &self,
        trend: &mut Trend,
        cells: [Cell; 2],
        [old, new]: [f64; 2],
        mean: f64,
        tolerance: f64,
    ) {
        let [before, after] = cells;
        let failures_reach = after.dominant_failure_rate().is_some();
        let has_more_failures = self.exceeds(after.failure_rate, before.failure_rate, tolerance);
        let has_fewer_failures = self.exceeds(before.failure_rate, after.failure_rate, tolerance);
        trend.is_worse |= failures_reach && has_more_failures;
        trend.is_better = !failures_reach && (trend.is_better || has_fewer_failures);

        let description = if failures_reach && before.dominant_failure_rate().is_some() && new.is_finite() && new > old
        {
            format!("latency of successes rose from {} to {}", with_unit(old, Unit::Ms), with_unit(new, Unit::Ms))
        } else if failures_reach && has_more_failures && mean > 0.0 {
            "too many failures to measure".into()
        } else if !failures_reach && has_fewer_failures && mean <= 0.0 {
            "failures no longer dominate this percentile".into()
        } else {
            format!(
                "failure rate went from {} to {}",
                precise_percent(before.failure_rate),
                precise_percent(after.failure_rate)
            )
        };
        trend.is_relative = false;
        trend.size = Some(description.clone());
        trend.signed_size = Some(description);
    }

    /// Stores the worst seed in the row, and returns the description of its run.
    fn take_worst_run(&mut self) -> Option<String> {
        let (seed, text) = self.worst_run.take().unzip();
        self.row.worst_seed = seed;
        text
    }

    fn worse_reason(&mut self, trend: Trend) -> String {
        match (trend.size, self.take_worst_run()) {
            (Some(size), Some(run)) => format!("{size} (worst in {run})"),
            (Some(text), None) | (None, Some(text)) => text,
            (None, None) => String::new(),
        }
    }

    fn undecided_reason(&mut self, trend: Trend) -> String {
        let mut parts = Vec::from_iter(trend.signed_size);
        if let Some(run) = self.take_worst_run() {
            parts.push(match &self.outlier_details {
                Some(numbers) => format!("{run}: {numbers}"),
                None => run,
            });
        }
        parts.join(", ")
    }

    /// Records and formats the upper confidence limit of a percentile's growth. Empty for other rows.
    fn record_growth_bound(&mut self, old: f64, baseline: f64, margin: f64) -> String {
        let Some((q, LatencyPool { ok, failed })) = &self.percentile else { return String::new() };
        let latencies = RankedLatencies { ok, failed: *failed };
        if q + margin < 1.0
            && old > 0.0
            && let Some(ns) = latencies.quantile(q + margin)
        {
            let bound = ns as f64 / 1e6;
            self.row.at_most = Some(bound / old - 1.0);
            return format!("at most {}", format_signed_percent(baseline, bound));
        }
        "no upper bound".into()
    }
}

/// The direction and size of a row's change, before any significance test.
struct Trend {
    is_worse: bool,
    is_better: bool,
    /// The old value that the sizes refer to.
    baseline: f64,
    /// The unsigned change, such as `by 12%`.
    size: Option<String>,
    /// Whether `size` is a relative change rather than a sentence about failures.
    is_relative: bool,
    /// The signed change, such as `+12.0%`.
    signed_size: Option<String>,
}

fn format_signed_percent(old: f64, new: f64) -> String {
    format!("{:+.1}%", 100.0 * (new / old - 1.0))
}
