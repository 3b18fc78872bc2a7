//! The rule of a comparison: a paired t-test for each row, with Bonferroni's correction over the table.
//! `docs/methods/compare.md` has its error rates.

use super::ChangeVerdict::{Better, Identical, NoChangeSeen, TooRare, Undecided, Worse};
use super::family::Family;
use super::pairs::FAR_SLOWER;
use super::{Change, ChangeVerdict};
use crate::campaign::harms::CheckHarmKind;
use crate::campaign::statistics::cell::Cell;
use crate::campaign::statistics::estimate::{SEEDS_MIN, TAIL, mean_and_error};
use crate::campaign::statistics::latencies::{Pool, Times};
use crate::measure::metrics::Unit;
use crate::measure::share::student;
use crate::measure::wording::{counted, quantity, share};

/// What a row measures.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Subject {
    Harm(CheckHarmKind),
    /// The share of runs that ended before the cluster had recovered, or before all copies were back.
    Unrepaired,
    CopiesBack,
    Recovered,
    Throughput,
    #[default]
    Latency,
    /// A guarantee that has no harm in the table.
    Guarantee,
}

impl Subject {
    /// Whether the row describes the end of a run, and so depends on how long the run settles.
    pub fn needs_settle(self) -> bool {
        self == Subject::Unrepaired || matches!(self, Subject::Harm(kind) if kind.declaration().needs_settle)
    }
}

/// A row with the evidence for its verdict.
#[derive(Default)]
pub(super) struct Measurement {
    pub subject: Subject,
    /// The family of metrics that this row represents.
    pub family: Family,
    pub row: Change,
    /// By how much the new run is worse than the old, for each pair.
    pub differences: Vec<f64>,
    /// The values must differ by more than this to be worse or better.
    pub resolution: f64,
    /// For a time: whether it never ended in some old run, and in some new run. The test leaves those pairs out.
    pub has_unfinished: [bool; 2],
    pub has_same_events: bool,
    /// The seed of the worst new run, and a description of that run.
    pub worst: Option<(u64, String)>,
    pub has_outlier: bool,
    /// For a harm: whether the new side has seeds that the old one lacks.
    pub has_other_seeds: bool,
    /// What makes the worst run an outlier, where the values of the row do not show it.
    pub outlier_numbers: Option<String>,
    /// For a harm: the probability that chance alone puts at least this many of the harmed runs on the new side.
    pub harmed_runs_p_value: Option<f64>,
    /// Whether a lower count of a drill comes from its shorter runs alone.
    pub is_only_shorter: bool,
    /// Whether the number of harmed or slow operations has not clearly risen, even if their share has.
    pub has_only_higher_share: bool,
    /// For a percentile: its quantile, such as 0.99, and the new latencies.
    pub percentile: Option<(f64, Pool)>,
    /// What tables show, if that may not be the values of `row`.
    pub cells: Option<[Cell; 2]>,
}

/// Gives the rows of a whole table their verdicts.
pub(super) fn judge(table: Vec<&mut Measurement>, tolerance: f64) {
    let tail = TAIL / table.iter().filter(|row| row.differs()).count().max(1) as f64;
    for one in table {
        (one.row.verdict, one.row.reason) = one.verdict(tail, tolerance);
        one.show_unfinished();
        one.cells.into_iter().for_each(|cells| one.row.show(cells));
    }
}

/// The size of a change, as the words after "worse" or "better": `by 99%`.
pub(super) fn by_share(old: f64, new: f64) -> String {
    if new >= 10.0 * old {
        return format!(
            "by a factor of {}",
            crate::measure::wording::brief(crate::measure::wording::significant(new / old, 2))
        );
    }
    let percent = 100.0 * (new / old - 1.0).abs();
    // Show a decimal near 100 %, since "by 100%" would suggest a fall to zero.
    let digits = usize::from(percent < 10.0 || (99.5..100.0).contains(&percent));
    format!("by {percent:.digits$}%")
}

/// The values of the cells, if they have moved in the same direction as the `means` of the runs.
pub(super) fn agreeing_values(means: [f64; 2], cells: [Cell; 2]) -> Option<[f64; 2]> {
    let [old, new] = cells.map(|cell| cell.size().filter(|size| size.is_finite()));
    let values = [old?, new?];
    (values[0].total_cmp(&values[1]) == means[0].total_cmp(&means[1])).then_some(values)
}

/// The values of which a reason gives the change, with the words that it then needs. The `means` of the runs were tested,
/// and the cells stand for them only if they show at least half of their change.
pub(super) fn moved(means: [f64; 2], cells: Option<[Cell; 2]>) -> ([f64; 2], &'static str) {
    let Some(cells) = cells else { return (means, "") };
    let change = |[old, new]: [f64; 2]| if old == new { 0.0 } else { (new - old).abs() / (new + old) };
    match agreeing_values(means, cells) {
        Some(values) if 2.0 * change(values) >= change(means) => (values, ""),
        _ => (means, " in the mean of the runs"),
    }
}

impl Measurement {
    fn differs(&self) -> bool {
        self.differences.iter().any(|difference| *difference != 0.0)
    }

    /// The mean of only the runs that ended would make "never" look fast.
    fn show_unfinished(&mut self) {
        let row = &mut self.row;
        for (value, has_unfinished) in [&mut row.old, &mut row.new].into_iter().zip(self.has_unfinished) {
            *value = value.map(|mean| if has_unfinished { f64::INFINITY } else { mean });
        }
        if self.has_unfinished.contains(&true) && !row.reason.is_empty() {
            row.reason += " where both runs got there";
        }
    }

    fn verdict(&mut self, tail: f64, tolerance: f64) -> (ChangeVerdict, String) {
        if self.row.lost_guarantee.is_some() {
            self.row.worst_seed = self.worst.as_ref().map(|(seed, _)| *seed);
            return (Worse, "a guarantee is lost".into());
        }
        match (self.row.old, self.row.new) {
            (_, None) => (Undecided, "not measured in new".into()),
            // A new value of zero cannot be a regression.
            (None, Some(0.0)) if self.worst.is_none() => (NoChangeSeen, "not measured in old".into()),
            (None, _) => (Undecided, "not measured in old".into()),
            (old, new) if old == new && self.has_same_events && !self.differs() && !self.has_outlier => {
                (Identical, String::new())
            }
            _ if self.row.seeds < SEEDS_MIN => (Undecided, format!("only {}", counted(self.row.seeds, "seed"))),
            (Some(old), Some(new)) if self.differences.is_empty() => {
                (if new > old * (1.0 + tolerance) { Undecided } else { NoChangeSeen }, "no histograms to test".into())
            }
            (Some(old), Some(new)) => self.test([old, new], tail, tolerance),
        }
    }

    fn test(&mut self, [old, new]: [f64; 2], tail: f64, tolerance: f64) -> (ChangeVerdict, String) {
        let (mean, error) = mean_and_error(&self.differences);
        let critical = student(tail, self.differences.len() - 1);
        (self.row.t, self.row.t_critical) = ((error > 0.0).then(|| mean / error), Some(critical));
        let margin = critical * error;
        let exceeds = |one: f64, other: f64| one > other * (1.0 + tolerance) && one - other > self.resolution;
        let (rose, fell) = (exceeds(new, old), exceeds(old, new));
        let (mut looks_worse, mut looks_better) =
            if self.subject == Subject::Throughput { (fell, rose) } else { (rose, fell) };
        let ([from, to], of) = moved([old, new], self.cells.filter(|_| self.has_unfinished == [false; 2]));
        let relative = |value: f64| format!("{:+.1}%", 100.0 * (value / from - 1.0));
        let has_size = self.row.old_runs_with.is_none() && from > 0.0;
        let (mut by, mut size) = has_size.then(|| (relative(to) + of, by_share(from, to) + of)).unzip();
        // Failures rank last, so a percentile that they reach is never better, however fast the successes are.
        let failing = self.cells.filter(|both| both.iter().any(|cell| cell.failures().is_some()));
        if let Some([before, after]) = failing {
            let is_reached = after.failures().is_some();
            let have_moved =
                if is_reached { exceeds(after.failed, before.failed) } else { exceeds(before.failed, after.failed) };
            let words = match (have_moved && (mean > 0.0) == is_reached, is_reached) {
                (_, true) if before.failures().is_some() && new.is_finite() && new > old => {
                    format!("successes took {}, and now {}", quantity(old, Unit::Ms), quantity(new, Unit::Ms))
                }
                (true, true) => "failures reach it".into(),
                (true, false) => "failures no longer reach it".into(),
                (false, _) => {
                    format!("{} of operations failed, and now {}", share(before.failed), share(after.failed))
                }
            };
            looks_worse |= is_reached && have_moved;
            looks_better = !is_reached && (looks_better || have_moved);
            (by, size) = (Some(words.clone()), Some(words));
        }
        let harms_more_runs = |tail: f64| looks_worse && self.harmed_runs_p_value.is_some_and(|chance| chance < tail);
        let is_worse = mean > margin && looks_worse || harms_more_runs(tail);
        // A percentile at the edge of a slow mode doubles by chance.
        let has_doubled = self.percentile.is_some()
            && new > FAR_SLOWER * old
            && mean > student(TAIL, self.differences.len() - 1) * error;
        if is_worse || self.has_outlier || has_doubled || harms_more_runs(TAIL) {
            let (seed, text) = self.worst.take().unzip();
            self.row.worst_seed = seed;
            let numbers = self.outlier_numbers.take().filter(|_| !is_worse).map(|numbers| format!(": {numbers}"));
            let text = text.map(|text| text + &numbers.unwrap_or_default());
            if let Some(size) = size.filter(|_| is_worse) {
                return (Worse, size + &text.map_or(String::new(), |text| format!(" (most in {text})")));
            }
            return (if is_worse { Worse } else { Undecided }, Vec::from_iter(by.into_iter().chain(text)).join(", "));
        }
        if self.row.old_runs_with == Some(0)
            && let Some((_, worst)) = &self.worst
        {
            let reason = if self.has_other_seeds { "use the same seeds on both sides" } else { worst };
            return (TooRare, reason.into());
        }
        if -mean > margin && looks_better && !self.is_only_shorter {
            return (Better, size.unwrap_or_default());
        }
        let Some((q, Pool { ok, failed })) = self.percentile.as_ref().filter(|_| failing.is_none()) else {
            return (NoChangeSeen, String::new());
        };
        let bound = (q + margin < 1.0 && old > 0.0).then(|| Times { ok, failed: *failed }.quantile(q + margin));
        let bound = bound.flatten().map(|ns| ns as f64 / 1e6);
        self.row.at_most = bound.map(|bound| bound / old - 1.0);
        (NoChangeSeen, bound.map_or("no bound".into(), |bound| format!("at most {}", relative(bound))))
    }
}
