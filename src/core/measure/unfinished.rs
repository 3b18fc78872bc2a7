//! Elapsed times of durations that were still ongoing when a run ended.

use super::{Metric, MetricValue, RunMetrics, Scope};
use crate::kernel::time::{SimTime, Span};

impl RunMetrics {
    /// Returns how long an unfinished duration had lasted when the run ended. Returns `None` for other values, and for
    /// durations that never began, such as hint drain for a node still down.
    pub fn lasted(&self, metric: &Metric, scope: &Scope) -> Option<Span> {
        let start = self.start_of_unfinished(metric, scope)?;
        let is_unfinished = self.value(metric, scope) == MetricValue::Never;
        is_unfinished.then(|| self.end.ended_at.since(start))
    }

    fn start_of_unfinished(&self, metric: &Metric, scope: &Scope) -> Option<SimTime> {
        let in_scope =
            |step: u32| scope.step.is_none_or(|first| first == self.recorder.first_iterations[step as usize]);
        match metric {
            Metric::RecoveryTime | Metric::SyncTime => {
                let judged = self.judged()?;
                let recoveries = if *metric == Metric::SyncTime { &judged.sync_recoveries } else { &judged.recoveries };
                let unfinished = recoveries.iter().filter(|recovery| recovery.took.is_none());
                unfinished.filter(|recovery| in_scope(recovery.step)).map(|recovery| recovery.from).min()
            }
            Metric::RecoveredAfter => {
                let unfinished = self.end.recoveries.iter().filter(|recovery| recovery.to.is_none());
                unfinished.filter(|recovery| in_scope(recovery.step)).map(|recovery| recovery.from).min()
            }
            Metric::MovementTime => {
                self.end.moves.iter().filter(|change| change.to.is_none()).map(|change| change.from).min()
            }
            Metric::GossipConvergenceTime => self.end.moves.iter().map(|change| change.from).max(),
            Metric::ConvergenceTime => Some(self.judged()?.quiet_since),
            Metric::HintsDrainTime => self.recorder.hint_drain.waiting_since(),
            _ => None,
        }
    }
}
