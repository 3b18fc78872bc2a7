//! Checks whether a run was long enough for the cluster to recover from its faults.

use dynamo_sim_core::cluster::{FaultResult, Notice, NoticeKind, RunConfig};
use dynamo_sim_core::kernel::{SimTime, Span};
use dynamo_sim_core::measure::{MIN_SETTLE, Metric, MetricValue, RunMetrics, Scope};
use dynamo_sim_core::protocol::Flush;
use dynamo_sim_data::narration::step_name;

use crate::runs::names::is_unnamed;

/// Returns a notice if the cluster had not recovered when the load ended. Random faults continue until then, so a longer
/// run would not help, and only the user's own steps raise a doubt.
pub(crate) fn unrecovered_notice(config: &RunConfig, measured: &RunMetrics) -> Option<Notice> {
    let step = step_outlasting_load(config, measured)?;
    let kind = if is_written(config, step) { NoticeKind::Unrecovered } else { NoticeKind::StepEvent };
    Some(Notice::new(kind, notice(&step_name(config, step))))
}

fn is_written(config: &RunConfig, step: u32) -> bool {
    config.first_turn(step) < config.written_steps
}

/// Returns the name of the step from which the cluster had not recovered when the load ended.
pub(crate) fn fault_outlasting_load(config: &RunConfig, measured: &RunMetrics) -> Option<String> {
    Some(step_name(config, step_outlasting_load(config, measured)?))
}

/// Returns a fault or membership change from which the cluster had not recovered when the load ended: it
/// was still active, its hints or transfers were pending, or clients had barely started to read the stale copies that
/// it left. Faults that are meant to be permanent are ignored.
fn step_outlasting_load(config: &RunConfig, measured: &RunMetrics) -> Option<u32> {
    let end = measured.end();
    let load_ends = end.load_ended_at?;
    if config.groups.is_empty() {
        return None;
    }
    if config.after_recovery.is_some() && end.load_ended_at < config.duration {
        return None;
    }
    let outlasts_load = |to: Option<SimTime>| to.is_none_or(|to| to >= load_ends);

    let faults: Vec<_> = end.faults.iter().filter(|fault| fault.from < load_ends && fault.hits > 0).collect();
    let mut ongoing = Vec::new();
    for fault in &faults {
        let is_meant_to_end = fault.to.is_some() || config.steps[fault.step as usize].lasts.is_some();
        if is_meant_to_end && outlasts_load(fault.to) {
            ongoing.push(fault.step);
        }
    }
    for change in end.moves.iter().filter(|change| !end.failed_changes.contains(&change.step)) {
        if change.from < load_ends && outlasts_load(change.to) {
            ongoing.push(change.step);
        }
    }
    if let Some(step) = ongoing.iter().find(|step| is_written(config, **step)).or(ongoing.first()) {
        return Some(*step);
    }

    if config.after_recovery.is_some() {
        end.recoveries.iter().find(|recovery| outlasts_load(recovery.to)).map(|recovery| recovery.step)
    } else {
        step_with_pending_hints(measured, &faults, load_ends)
            .or_else(|| step_with_unread_stale_copies(measured, load_ends))
    }
}

fn step_with_pending_hints(measured: &RunMetrics, faults: &[&FaultResult], load_ends: SimTime) -> Option<u32> {
    // Pending hints alone do not show that recovery is incomplete. They may be for a node that stays down, or for one
    // that was merely slow long after the fault.
    let (last, fault_end) =
        faults.iter().map(|fault| (fault, fault.to.unwrap_or(SimTime(u64::MAX)))).max_by_key(|(_, to)| *to)?;
    let is_after_fault = |to: SimTime| fault_end < to && to <= load_ends;
    let were_delivered = measured.timeline().iter().any(|row| is_after_fault(row.to) && row.hints_pending == 0);
    let was_in_sync = matches!(measured.sync_time_after(last), Some(MetricValue::Number(ms)) if fault_end.as_ms() + ms < load_ends.as_ms());
    let are_pending = measured.stats(&Scope::default()).hints_held > 0;
    if last.to.is_some() && are_pending && !were_delivered && !was_in_sync { Some(last.step) } else { None }
}

/// Returns the step of a fault whose stale reads are mostly still to come when the load ends. This is assumed if some
/// reads were stale, replicas still lacked writes from the fault, and the load continued after the fault for less than
/// half of the fault's duration.
fn step_with_unread_stale_copies(measured: &RunMetrics, load_ends: SimTime) -> Option<u32> {
    let stale_fraction = measured.value(&Metric::StaleFraction, &Scope::default()).number()?;
    if stale_fraction == 0.0 {
        return None;
    }
    for fault in &measured.end().faults {
        let Some(fault_end) = fault.to.filter(|fault_end| fault.hits > 0 && *fault_end < load_ends) else { continue };
        let load_since = load_ends.since(fault_end).as_ms();
        let lacks_copies = match measured.sync_time_after(fault) {
            Some(MetricValue::Number(sync_ms)) => sync_ms > load_since,
            other => other == Some(MetricValue::Never),
        };
        if lacks_copies && 2.0 * load_since < fault_end.since(fault.from).as_ms() {
            return Some(fault.step);
        }
    }
    None
}

/// Formats the notice for a fault that outlasted the load.
pub(crate) fn notice(fault: &str) -> String {
    let fault = if is_unnamed(fault) { "a fault".into() } else { format!("`{fault}`") };
    format!("the load ends before the cluster has recovered from {fault}")
}

/// Returns whether the run ended with copies still missing after a fault, while a mechanism that may restore them was
/// still active.
pub fn ended_during_recovery(config: &RunConfig, measured: &RunMetrics, fault: &FaultResult) -> bool {
    let end = measured.end();
    let storage = &config.node.storage;
    let Some(fault_end) = fault.to else {
        return false;
    };
    if measured.recovery_from(fault) != Some(MetricValue::Never) {
        return false;
    }
    let is_moving = end.moves.iter().any(|change| change.to.is_none() && !end.failed_changes.contains(&change.step));
    let has_active_fault = end.faults.iter().any(|other| other.to.is_none());
    let is_repairing = end.hints_pending > 0 || config.has_anti_entropy() || is_moving;

    // A write may still be in flight, become a hint when it times out, or wait for the next flush.
    let mut delay = MIN_SETTLE + config.longest_hint_delay();
    let mut last_copy_at = fault_end;
    if let Flush::Every(period) = storage.flush {
        let draining = measured.value(&Metric::HintsDrainTime, &Scope::default()).number().unwrap_or(0.0);
        delay = delay + period;
        last_copy_at = (fault_end + Span((draining * 1e6) as u64)).max(end.load_ended_at.unwrap_or(fault_end));
    }
    let has_queues = measured.judged().is_some_and(|judged| judged.has_backlog);
    is_repairing || has_active_fault || has_queues || end.ended_at < last_copy_at + delay
}
