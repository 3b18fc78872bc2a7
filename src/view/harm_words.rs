//! Wording about harms that screens, pages and figures share: the causes of lost writes, and the worst settings.

use crate::campaign::harms::CheckHarmKind;
use crate::campaign::harms::total::Harm;
use crate::measure::Metric;
use crate::measure::humanize::{compact_number, pluralize, precise_percent, round_significant, with_commas};
use crate::measure::metrics::LossCause;
use crate::results::summary::SettingOfSweep;

/// The phrase that follows "lost", such as ` with an expired hint`, with the most frequent cause first. `of`
/// returns the count of a metric.
pub(super) fn loss_causes(of: impl Fn(&Metric) -> Option<f64>) -> String {
    let counted =
        LossCause::EACH.iter().filter_map(|cause| Some((of(&cause.metric()).filter(|lost| *lost > 0.0)?, *cause)));
    let mut causes = Vec::from_iter(counted);
    causes.sort_by(|a, b| b.0.total_cmp(&a.0));
    causes.into_iter().map(|(_, cause)| lost_to(cause)).collect::<Vec<_>>().join(" or")
}

pub(super) fn lost_to(cause: LossCause) -> &'static str {
    match cause {
        LossCause::LastWriteWins => " under last write wins",
        LossCause::ClockCollision => " in a collision of vector clocks (`cluster.versioning=dotted` has none)",
        LossCause::Truncation => " with a truncated vector clock",
        LossCause::StandInCrash => " with the disk of the node that held the hint",
        LossCause::HintExpired => " with an expired hint",
        LossCause::DiskLoss => " with a disk",
        LossCause::Unflushed => " in a crash before the flush",
        LossCause::Tombstone => " under a tombstone",
        LossCause::Cleanup => " in a cleanup",
        LossCause::Banned => " with a node that was replaced and banned",
        LossCause::Stranded => " on non-owners that never hand off",
        LossCause::NeverStored => " without ever being stored",
        LossCause::Unexplained => " for no known cause",
    }
}

/// The harms with the greatest share, in their original order. Shares that are printed alike count as a tie.
pub(super) fn worst<'a>(all: impl Iterator<Item = &'a Harm> + Clone) -> Vec<&'a Harm> {
    let most = precise_percent(all.clone().map(|harm| harm.fraction).fold(0.0, f64::max));
    all.filter(|harm| harm.total > 0 && precise_percent(harm.fraction) == most).collect()
}

/// A count divided by its runs. The sum would grow with the seeds.
pub(super) fn per_run(total: f64, runs: usize) -> String {
    let mean = total / runs.max(1) as f64;
    compact_number(if mean < 100.0 { round_significant(mean, 3) } else { mean.round() })
}

/// `1.5 removed items per run`, or for a single run `3 removed items`.
pub(super) fn counted_per_run(total: u64, runs: usize, noun: &str) -> String {
    if runs <= 1 {
        return pluralize(total, noun);
    }
    let plural = if total == runs as u64 { "" } else { "s" };
    format!("{} {noun}{plural} per run", per_run(total as f64, runs))
}

/// `1.5 removed items per run came back, in 2 of 4 runs`.
pub(super) fn per_run_sentence(setting: &SettingOfSweep, kind: CheckHarmKind, total: u64) -> String {
    let (subject, predicate) = kind.declaration().sentence;
    let sentence = format!("{} {predicate}", counted_per_run(total, setting.runs, subject));
    match SomeRuns::of_harm(setting, kind) {
        Some(runs) => format!("{sentence}, {}", runs.words()),
        None => sentence,
    }
}

/// The runs that had a harm, where others had none. A share of all operations would hide that.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct SomeRuns {
    harmed: usize,
    all: usize,
}

impl SomeRuns {
    /// `None` if all runs had the harm, or none is known to.
    pub fn new(harmed: usize, all: usize) -> Option<SomeRuns> {
        (1..all).contains(&harmed).then_some(SomeRuns { harmed, all })
    }

    /// For one of the rarer harms.
    pub fn of_harm(setting: &SettingOfSweep, kind: CheckHarmKind) -> Option<SomeRuns> {
        SomeRuns::new(*setting.runs_with_other_harms.get(kind.key())?, setting.runs)
    }

    /// `in 6 of 12 runs`.
    pub fn words(self) -> String {
        format!("in {} of {}", with_commas(self.harmed as u64), pluralize(self.all, "run"))
    }

    /// `(6/12)`, which follows the number in a cell.
    pub fn mark(self) -> String {
        format!("({}/{})", self.harmed, self.all)
    }

    pub fn legend(self) -> String {
        format!("{}: {}", self.mark(), self.words())
    }
}
