//! Elapsed times of durations that were still ongoing when a run ended.

use super::checker_metrics::Converged;
use super::{Metric, MetricValue, RunMetrics, Scope};
use crate::kernel::time::{SimTime, Span};

impl RunMetrics {
    /// Returns the least that an unfinished duration can turn out to be: the longest time that one of its parts took,
    /// or had lasted when the run ended. Returns `None` for other values, and for durations that never began, such as
    /// hint drain for a node still down.
    pub fn lasted(&self, metric: &Metric, scope: &Scope) -> Option<Span> {
        let parts = self.parts_of_duration(metric, scope)?;
        if parts.iter().all(|(_, to)| to.is_some()) || self.value(metric, scope) != MetricValue::Never {
            return None;
        }
        parts.into_iter().map(|(from, to)| to.unwrap_or(self.end.ended_at).since(from)).max()
    }

    /// Returns the start and the end of each interval of which `metric` is the longest.
    fn parts_of_duration(&self, metric: &Metric, scope: &Scope) -> Option<Vec<(SimTime, Option<SimTime>)>> {
        let in_scope =
            |step: u32| scope.step.is_none_or(|first| first == self.recorder.first_iterations[step as usize]);
        let moves = self.end.moves.iter().filter(|change| in_scope(change.step));
        Some(match metric {
            Metric::RecoveryTime | Metric::SyncTime => {
                let judged = self.judged()?;
                let recoveries = if *metric == Metric::SyncTime { &judged.sync_recoveries } else { &judged.recoveries };
                let recoveries = recoveries.iter().filter(|recovery| in_scope(recovery.step));
                recoveries.map(|recovery| (recovery.from, recovery.took.map(|took| recovery.from + took))).collect()
            }
            Metric::RecoveredAfter => {
                let recoveries = self.end.recoveries.iter().filter(|recovery| in_scope(recovery.step));
                recoveries.map(|recovery| (recovery.from, recovery.to)).collect()
            }
            Metric::MovementTime => moves.map(|change| (change.from, change.to)).collect(),
            Metric::GossipConvergenceTime => vec![(moves.map(|change| change.from).max()?, None)],
            Metric::ConvergenceTime => {
                let judged = self.judged()?;
                let agreed_at =
                    if let Converged::After(span) = judged.converged { Some(judged.quiet_since + span) } else { None };
                let mut parts = vec![(judged.quiet_since, agreed_at)];
                if judged.share_agreed_after.is_none() {
                    parts.extend(self.parts_of_duration(&Metric::SyncTime, scope)?);
                }
                parts
            }
            Metric::HintsDrainTime => vec![(self.recorder.hint_drain.waiting_since()?, None)],
            _ => return None,
        })
    }
}
