//! Wording about harms that screens, pages and figures share: the causes of lost writes, and the worst settings.

use crate::campaign::harms::total::Harm;
use crate::measure::Metric;
use crate::measure::metrics::LossCause;
use crate::measure::wording::share;

/// The phrase that follows "lost", such as ` with an expired hint`, with the most frequent cause first. `of`
/// returns the count of a metric.
pub(super) fn loss_causes(of: impl Fn(&Metric) -> Option<f64>) -> String {
    let counted =
        LossCause::EACH.iter().filter_map(|cause| Some((of(&cause.metric()).filter(|lost| *lost > 0.0)?, *cause)));
    let mut causes = Vec::from_iter(counted);
    causes.sort_by(|a, b| b.0.total_cmp(&a.0));
    Vec::from_iter(causes.into_iter().map(|(_, cause)| lost_to(cause))).join(" or")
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
        LossCause::NeverStored => " without ever being stored",
        LossCause::Unexplained => " for no known cause",
    }
}

/// The harms with the greatest share, in their original order. Shares that are printed alike count as a tie.
pub(super) fn worst<'a>(all: impl Iterator<Item = &'a Harm> + Clone) -> Vec<&'a Harm> {
    let most = share(all.clone().map(|harm| harm.fraction).fold(0.0, f64::max));
    all.filter(|harm| harm.total > 0 && share(harm.fraction) == most).collect()
}
