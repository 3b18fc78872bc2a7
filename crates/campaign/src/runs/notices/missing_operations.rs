//! Notices about operations that a client group never sent: because it was idle, or because it waited out a stall.

use dynamo_sim_core::cluster::{Notice, NoticeKind, NoticeSubject, RunConfig};
use dynamo_sim_core::kernel::GroupId;
use dynamo_sim_core::measure::{MetricOp, RunMetrics};
use dynamo_sim_core::workload::{Arrival, GroupConfig};

/// A latency counts as a stall if it exceeds this many cycles of a closed-loop session. A cycle is the mean think time
/// plus the median latency.
const STALL_CYCLES: f64 = 10.0;

pub(crate) fn notices(config: &RunConfig, measured: &RunMetrics) -> Vec<Notice> {
    let mut notices = Vec::new();
    for (group, id) in config.groups.iter().zip(0..) {
        notices.extend(coordinated_omission_notice(config, group, GroupId(id), measured));
        notices.extend(idle_group_notice(config, group, GroupId(id), measured));
    }
    notices
}

/// Returns a notice if a client group started no operation, since properties hold trivially for such a group.
fn idle_group_notice(config: &RunConfig, group: &GroupConfig, id: GroupId, measured: &RunMetrics) -> Option<Notice> {
    let is_idle = measured.tally(0, Some(id)).kinds.iter().all(|kind| kind.started == 0);
    let is_meant_for_warmup = group.start < config.warmup && config.groups.len() > 1;
    if !is_idle || is_meant_for_warmup {
        return None;
    }
    let name = group.name.clone();
    let text = format!("client group `{name}` started no operations in the measured period, so it has no results");
    let subject = NoticeSubject::Clients { name, unaffected_windows: Vec::new(), missing_per_mille: 1_000 };
    Some(Notice::new(NoticeKind::IdleClients, text).with_subject(subject))
}

/// Detects coordinated omission: a closed-loop session sends nothing while it waits, so a stall has too few samples to
/// show in a percentile.
fn coordinated_omission_notice(
    config: &RunConfig,
    group: &GroupConfig,
    id: GroupId,
    measured: &RunMetrics,
) -> Option<Notice> {
    let Arrival::Closed { think } = &group.arrival else { return None };
    let latency_in = |window| measured.tally(window, Some(id)).latency(MetricOp::Ops as usize, None, false);
    let latency = latency_in(0);
    let cycle = think.mean() + latency.quantile(0.5) as f64;
    let stall = (STALL_CYCLES * cycle) as u64;
    let stalled = latency.histogram().cells().filter(|(lower_edge, ..)| *lower_edge > stall && cycle > 0.0);
    let omitted: f64 = stalled.map(|(lower_edge, _, count)| count as f64 * (lower_edge as f64 / cycle - 1.0)).sum();
    let omitted_fraction = omitted / (omitted + latency.count() as f64);
    // Warn only if the omitted operations are at least twice the fraction above the percentile (2 % for P99). With
    // open-loop clients, the percentile would then surely show the stall.
    let hides = |(q, _): &(f64, &str)| omitted_fraction >= 2.0 * (1.0 - q) && latency.quantile(*q) <= stall;
    let (_, percentile) = [(0.99, "p99"), (0.999, "p99.9")].into_iter().find(hides)?;

    let text = format!(
        "closed-loop client group `{}` sent no requests while waiting up to {:.0} ms for a response, so its \
         {percentile} omits about {omitted:.0} slow operations (coordinated omission); set the group's `arrival` to \
         `open`",
        group.name,
        latency.max() as f64 / 1e6
    );
    let mut unaffected_windows = Vec::new();
    for (window, index) in config.windows.iter().zip(0..) {
        let window_latency = latency_in(index);
        if window_latency.count() > 0 && window_latency.max() <= stall {
            unaffected_windows.push(window.name.clone());
        }
    }
    let missing_per_mille = (1e3 * omitted_fraction).ceil() as u32;
    let subject = NoticeSubject::Clients { name: group.name.clone(), unaffected_windows, missing_per_mille };
    Some(Notice::new(NoticeKind::CoordinatedOmission, text).with_subject(subject))
}
