//! Records duration metrics, such as the recovery time, that were still running when a run ended.

use std::collections::BTreeSet;

use dynamo_sim_core::check::{Query, QueryFilter};
use dynamo_sim_core::cluster::RunConfig;
use dynamo_sim_core::measure::{Converged, Metric, RunMetrics, Scope, SyncState};
use dynamo_sim_data::encoding::{is_default, null_as_infinity};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::names::scope;
use super::notices::recovery::ended_during_recovery;
use super::result::RunResult;
use super::series::resolve_queries;
use crate::statistics::cell::UnfinishedDuration;

/// A duration that was still running when its run ended.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
pub struct UnfinishedTime {
    pub metric: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub step: Option<String>,
    #[serde(deserialize_with = "null_as_infinity")]
    pub lasted_ms: f64,
    /// Whether no mechanism that could restore the missing copies was still active.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_stalled: bool,
}

/// Collects the unfinished durations of the whole run, and of each step that a query refers to.
pub fn unfinished_times(config: &RunConfig, run: &RunResult, measured: &RunMetrics) -> Vec<UnfinishedTime> {
    let mut steps = BTreeSet::from([None]);
    steps.extend(run.values.keys().map(|query| query.narrow.step.clone()));
    for (query, _) in resolve_queries(config, &config.numbers) {
        steps.insert(query.narrow.step);
    }

    let mut times = Vec::new();
    for step in steps {
        let Some(scope) = scope(config, &QueryFilter { step: step.clone(), ..QueryFilter::default() }) else {
            continue;
        };
        for metric in Metric::RECOVERY_TIMES {
            let Some(elapsed) = measured.lasted(&metric, &scope) else { continue };
            let is_stalled = lacks_copies_for_good(config, measured, &metric);
            times.push(UnfinishedTime {
                metric: metric.to_string(),
                step: step.clone(),
                lasted_ms: elapsed.as_ms(),
                is_stalled,
            });
        }
    }
    times
}

/// Returns whether no mechanism that could restore the copies that `metric` waits for was still active.
fn lacks_copies_for_good(config: &RunConfig, measured: &RunMetrics, metric: &Metric) -> bool {
    match metric {
        Metric::RecoveryTime => {
            !measured.end().faults.iter().any(|fault| ended_during_recovery(config, measured, fault))
        }
        Metric::SyncTime => measured.sync_status().is_some_and(|status| status.state == SyncState::Stalled),
        _ => false,
    }
}

/// Returns how many milliseconds an unfinished time had lasted, or `None` if no longer run would finish it.
pub(super) fn lasted_unless_stalled(
    config: &RunConfig,
    measured: &RunMetrics,
    metric: &Metric,
    scope: &Scope,
) -> Option<f64> {
    let lasted = measured.lasted(metric, scope)?;
    let end = measured.end();
    let is_stalled = match metric {
        Metric::MovementTime => !end.failed_changes.is_empty(),
        Metric::ConvergenceTime => {
            measured.judged().is_some_and(|judged| judged.converged == Converged::Never && !judged.may_still_converge)
                || config.measure.converged_share == 1.0 && lacks_copies_for_good(config, measured, &Metric::SyncTime)
        }
        Metric::RecoveryTime | Metric::SyncTime | Metric::RecoveredAfter if !end.failed_starts.is_empty() => true,
        _ => lacks_copies_for_good(config, measured, metric),
    };
    (!is_stalled).then(|| lasted.as_ms())
}

pub fn find(times: &[UnfinishedTime], query: &Query) -> Option<UnfinishedDuration> {
    if !Metric::RECOVERY_TIMES.contains(&query.metric) {
        return None;
    }
    let metric = query.metric.to_string();
    let time = times.iter().find(|time| time.metric == metric && time.step == query.narrow.step)?;
    Some(UnfinishedDuration { lasted_ms: time.lasted_ms, is_stalled: time.is_stalled })
}
