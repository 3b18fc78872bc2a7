//! Text about harms that is shared by the terminal, pages and figures: causes of lost writes, and per-run counts.

use dynamo_sim_campaign::harms::CheckHarmKind;
use dynamo_sim_campaign::harms::CheckHarmKindExt;
use dynamo_sim_core::measure::humanize::{compact_number, pluralize, round_significant, with_commas};
use dynamo_sim_core::measure::{LossCause, Metric};
use dynamo_sim_results::summary::SettingSummary;

/// Formats the causes of lost writes as a phrase to follow "lost", such as ` due to hint expiry`. The most frequent
/// cause comes first. `count` returns the value of a metric.
pub(super) fn describe_loss_causes(count: impl Fn(&Metric) -> Option<f64>) -> String {
    let counts =
        LossCause::ALL.iter().filter_map(|cause| Some((count(&cause.metric()).filter(|lost| *lost > 0.0)?, *cause)));
    let mut causes = Vec::from_iter(counts);
    causes.sort_by(|a, b| b.0.total_cmp(&a.0));
    causes.into_iter().map(|(_, cause)| loss_cause_phrase(cause)).collect::<Vec<_>>().join(" or")
}

pub(super) fn loss_cause_phrase(cause: LossCause) -> &'static str {
    match cause {
        LossCause::LastWriteWins => " due to last-write-wins",
        LossCause::ClockCollision => " when a vector clock hid a concurrent write (fix: `cluster.versioning=dotted`)",
        LossCause::Truncation => " due to vector clock truncation",
        LossCause::StandInCrash => " due to disk loss on the node holding the hint",
        LossCause::HintExpired => " due to hint expiry",
        LossCause::DiskLoss => " due to disk loss",
        LossCause::Unflushed => " due to a crash before the flush to disk",
        LossCause::Tombstone => " due to a tombstone",
        LossCause::Cleanup => " when a former owner cleaned up its data",
        LossCause::Banned => " on a node that was replaced and banned from the cluster",
        LossCause::Stranded => " on non-owners that never hand them off to the owners",
        LossCause::NeverStored => " because consistency level `any` acknowledges before storing",
        LossCause::Unexplained => " for an unknown reason",
    }
}

/// Formats `total` as a mean per run, since the total grows with the number of seeds.
pub(super) fn format_per_run(total: f64, runs: usize) -> String {
    let mean = total / runs.max(1) as f64;
    compact_number(if mean < 100.0 { round_significant(mean, 3) } else { mean.round() })
}

/// Formats a count such as `1.5 removed items per run`, or `3 removed items` for a single run.
pub(super) fn count_per_run_phrase(total: u64, runs: usize, noun: &str) -> String {
    if runs <= 1 {
        return pluralize(total, noun);
    }
    let plural = if total == runs as u64 { "" } else { "s" };
    format!("{} {noun}{plural} per run", format_per_run(total as f64, runs))
}

/// Formats a sentence such as `1.5 removed items per run came back, in 2 of 4 runs`.
pub(super) fn per_run_sentence(setting: &SettingSummary, kind: CheckHarmKind, total: u64) -> String {
    let (subject, predicate) = kind.declaration().sentence;
    let sentence = format!("{} {predicate}", count_per_run_phrase(total, setting.runs, subject));
    match AffectedRuns::from_harm(setting, kind) {
        Some(runs) => format!("{sentence}, {}", runs.phrase()),
        None => sentence,
    }
}

/// How many runs had a harm, when some but not all did. A rate over all operations would hide that difference.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct AffectedRuns {
    affected: usize,
    total: usize,
}

impl AffectedRuns {
    /// Returns `None` if the harm occurred in all runs, or is not known to have occurred in any.
    pub(crate) fn new(affected: usize, total: usize) -> Option<AffectedRuns> {
        (1..total).contains(&affected).then_some(AffectedRuns { affected, total })
    }

    /// Looks up how many of a setting's runs had a harm other than lost writes, stale reads and failed operations.
    pub(crate) fn from_harm(setting: &SettingSummary, kind: CheckHarmKind) -> Option<AffectedRuns> {
        AffectedRuns::new(*setting.runs_with_other_harms.get(kind.key())?, setting.runs)
    }

    /// Formats the count as in `in 6 of 12 runs`.
    pub(crate) fn phrase(self) -> String {
        format!("in {} of {}", with_commas(self.affected as u64), pluralize(self.total, "run"))
    }

    /// Formats the count as in `(6/12)`, to follow the number in a cell.
    pub(crate) fn cell_suffix(self) -> String {
        format!("({}/{})", self.affected, self.total)
    }

    pub(crate) fn legend(self) -> String {
        format!("{}: {}", self.cell_suffix(), self.phrase())
    }
}
