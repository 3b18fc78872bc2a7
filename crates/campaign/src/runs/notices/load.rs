//! Notices about overload, predicted before a run or measured after it, and about misleading measurements.

use dynamo_sim_core::cluster::{Notice, NoticeKind, NoticeSubject, RunConfig, WindowSpan};
use dynamo_sim_core::kernel::{GroupId, SimTime, Span};
use dynamo_sim_core::measure::humanize::{pluralize, with_commas};
use dynamo_sim_core::measure::{Metric, MetricOp, RunMetrics, Scope, Stat, humanize};
use dynamo_sim_core::protocol::{Fanout, Quorum, Storage};
use dynamo_sim_core::workload::{Arrival, GroupConfig, KeyDistribution, OperationKind};

use super::phases::{Phase, predict_phases};
use crate::runs::names::is_unnamed;

/// The utilization at which a disk or a link starts to cause long waits.
pub(crate) const HIGH_UTILIZATION: f64 = 0.8;

/// The utilization at which a resource counts as saturated. An M/M/1 queue at this load takes about 1,500 service
/// times to reach its steady state: 1/(1 − √ρ)².
pub(crate) const SATURATED_UTILIZATION: f64 = 0.95;

/// The resources that can be overloaded, each with the metric for the utilization of its busiest instance.
pub(crate) const RESOURCES: [(Metric, &str); 4] = [
    (Metric::StorageUtilization, "disk"),
    (Metric::CpuUtilization, "CPU"),
    (Metric::NetworkUtilization, "link"),
    (Metric::AdmissionUtilization, "coordinator"),
];

/// Describes one of the [`RESOURCES`] with a utilization of at least [`HIGH_UTILIZATION`]. Suggests no remedy, as that
/// depends on the cause: more nodes do not help with a hot key, nor more workers with a disk's throughput.
pub(crate) fn describe_saturation(resource: &str, utilization: f64) -> String {
    format!("the {resource} is {}saturated", if utilization < SATURATED_UTILIZATION { "nearly " } else { "" })
}

/// Returns the subject of a notice about a resource with this utilization.
pub(crate) fn utilization_subject(resource: &str, utilization: f64, windows: Vec<String>) -> NoticeSubject {
    if utilization < SATURATED_UTILIZATION {
        NoticeSubject::BusyResource(resource.into())
    } else {
        NoticeSubject::SaturatedResource { resource: resource.into(), windows }
    }
}

/// Formats windows for a message, such as `in windows backup, power`. The window `during` represents unnamed faults.
pub fn format_windows(windows: &[String]) -> String {
    let named: Vec<_> = windows.iter().map(String::as_str).filter(|name| *name != DURING).collect();
    let mut phrases = Vec::new();
    if named.len() < windows.len() {
        phrases.push("during a fault".into());
    }
    match named[..] {
        [] => {}
        [name] => phrases.push(format!("in window `{name}`")),
        _ => phrases.push(format!("in windows `{}`", named.join("`, `"))),
    }
    phrases.join(" and ")
}

const DURING: &str = "during";

/// An overload shorter than this is absorbed by queues.
const MIN_OVERLOAD_DURATION: Span = Span::from_secs(1);

/// Returns the notes on a finished run, such as those about overloaded resources.
pub(crate) fn post_run_notices(config: &RunConfig, measured: &RunMetrics) -> Vec<Notice> {
    let disk = utilization_notice(config, measured, "disk", |scope| {
        let (node, utilization) = measured.busiest_storage(scope)?;
        Some((format!("the disk of {}", config.node_names[node.index()]), utilization))
    });
    let cpu = utilization_notice(config, measured, "CPU", |scope| {
        let (node, utilization) = measured.busiest_cpu(scope)?;
        Some((format!("the CPU of {}", config.node_names[node.index()]), utilization))
    });
    let link = utilization_notice(config, measured, "link", |scope| {
        Some(("the busiest link".into(), measured.value(&Metric::NetworkUtilization, scope).number()?))
    });
    let mut notices: Vec<Notice> = [disk, cpu, link].into_iter().flatten().collect();
    let queueing =
        |field: &str, text| Notice::new(NoticeKind::Queueing, text).with_subject(NoticeSubject::Field(field.into()));
    notices
        .extend(admission_limit_notice(config, measured).map(|text| queueing("cluster.coordination.admission", text)));
    notices
        .extend(stand_in_load_notice(config, measured).map(|text| queueing("cluster.coordination.peer_timeout", text)));
    notices.extend(super::defaults::harmful_default_notices(config, measured));
    for (group, id) in config.groups.iter().zip(0..) {
        let text = trace_queueing_notice(group, GroupId(id), measured);
        notices.extend(text.map(|text| queueing(&format!("clients.{}.trace_overlaps", group.name), text)));
    }
    notices
}

/// The busiest instance of a resource in a window, and its utilization.
struct ResourceUsage {
    window: u32,
    instance: String,
    utilization: f64,
}

/// Returns a notice if a resource was too busy over the whole run, or in its worst window if that is more informative.
/// In that case the notice also names the other windows in which the resource was too busy.
fn utilization_notice(
    config: &RunConfig,
    measured: &RunMetrics,
    resource: &str,
    busiest: impl Fn(&Scope) -> Option<(String, f64)>,
) -> Option<Notice> {
    let usage_in = |window| {
        let (instance, utilization) = busiest(&Scope { window, ..Scope::default() })?;
        (utilization >= HIGH_UTILIZATION).then_some(ResourceUsage { window, instance, utilization })
    };
    let windows = config.windows.iter().zip(0..).filter(|(window, _)| window.span != WindowSpan::Settle);
    let long_windows = windows.filter(|(_, index)| measured.length_of(*index) >= MIN_OVERLOAD_DURATION);
    let mut usages: Vec<_> = long_windows.filter_map(|(_, index)| usage_in(index)).collect();
    let overall = usage_in(0);
    let is_busy_overall = overall.is_some();
    // If the resource is busy throughout, only saturated windows stand out.
    let threshold = if is_busy_overall { SATURATED_UTILIZATION } else { HIGH_UTILIZATION };
    let busy_windows = busy_window_names(config, &usages, threshold);

    // Prefer the windows in which clients were slower or had failures, even if the resource was busier in another
    // window.
    let hurts_clients =
        |usage: &ResourceUsage| usage.utilization >= threshold && !clients_unaffected(config, measured, usage.window);
    if usages.iter().any(hurts_clients) {
        usages.retain(hurts_clients);
    }
    let worst = usages.into_iter().max_by(|a, b| a.utilization.total_cmp(&b.utilization));
    let ResourceUsage { window, instance, utilization } = match (overall, worst) {
        (Some(overall), Some(worst))
            if overall.utilization < SATURATED_UTILIZATION && worst.utilization >= SATURATED_UTILIZATION =>
        {
            worst
        }
        (Some(overall), _) => overall,
        (None, worst) => worst?,
    };

    let mut text = format!("{instance} was in use {} of the time", format_whole_percent(utilization));
    let mut windows = Vec::new();
    if window != 0 {
        let name = window_name(config, window);
        windows.push(name.to_string());
        text += &format!(" {}", format_windows(&windows));
        windows.extend(busy_windows.into_iter().filter(|other| other != name));
    }
    if !is_busy_overall && clients_unaffected(config, measured, window) {
        return Some(Notice::new(NoticeKind::Unnoticed, format!("{text}, but clients were not significantly slower")));
    }

    text += &format!(": {}", describe_saturation(resource, utilization));
    if windows.len() > 1 {
        text += &format!(
            "; utilization also exceeded {} {}",
            format_whole_percent(threshold),
            format_windows(&windows[1..])
        );
    }
    let kind = if is_busy_overall { NoticeKind::Saturated } else { NoticeKind::SaturatedInWindow };
    Some(Notice::new(kind, text).with_subject(utilization_subject(resource, utilization, windows)))
}

fn window_name(config: &RunConfig, window: u32) -> &str {
    let name = &config.windows[window as usize].name;
    if is_unnamed(name) { DURING } else { name }
}

/// Returns the distinct names of the windows with a utilization of at least `threshold`. Omits `during` if a fault's
/// own window is more specific, and `recovery` if `after` includes it.
fn busy_window_names(config: &RunConfig, usages: &[ResourceUsage], threshold: f64) -> Vec<String> {
    let busy: Vec<_> = usages.iter().filter(|usage| usage.utilization >= threshold).map(|usage| usage.window).collect();
    let spans: Vec<_> = busy.iter().map(|window| config.windows[*window as usize].span).collect();
    let mut names = Vec::new();
    for (window, span) in busy.into_iter().zip(&spans) {
        let is_redundant = match span {
            WindowSpan::During => spans.iter().any(|span| matches!(span, WindowSpan::Step(_))),
            WindowSpan::Recovery => spans.contains(&WindowSpan::After),
            _ => false,
        };
        let name = window_name(config, window).to_string();
        if !is_redundant && !names.contains(&name) {
            names.push(name);
        }
    }
    names
}

/// Returns whether clients did as well in a window as before the faults, for example when only a transfer waits for a
/// disk.
fn clients_unaffected(config: &RunConfig, measured: &RunMetrics, window: u32) -> bool {
    const SLOWDOWN_THRESHOLD: f64 = 1.5;
    let value = |metric: Metric, window: u32| measured.value(&metric, &Scope { window, ..Scope::default() }).number();
    let mean = |window| value(Metric::Latency(MetricOp::Ops, Stat::Mean), window);
    let before = config
        .windows
        .iter()
        .position(|window| window.span == WindowSpan::Before)
        .filter(|index| *index as u32 != window);
    let means = mean(window).zip(before.and_then(|index| mean(index as u32)));
    value(Metric::Success(MetricOp::Ops), window) == Some(1.0)
        && means.is_some_and(|(mean, before)| mean < SLOWDOWN_THRESHOLD * before)
}

/// Returns a notice if requests hit their coordinator's admission limit, or would hit it at the full load that a
/// sampled run represents. Raising the limit is not a sure remedy, since the limit may be what protects the disks.
fn admission_limit_notice(config: &RunConfig, measured: &RunMetrics) -> Option<String> {
    let limit = config.node.coordination.admission.limit?;
    let cause = format!(
        "each coordinator admits at most {} at a time (`cluster.coordination.admission.limit`)",
        pluralize(limit, "request")
    );
    if !measured.has_full_load() {
        let windows =
            (0..).take(config.windows.len()).filter(|window| measured.length_of(*window) >= MIN_OVERLOAD_DURATION);
        let mut utilizations =
            windows.filter_map(|window| measured.busiest_coordinator(&Scope { window, ..Scope::default() }));
        let is_full = utilizations.any(|(_, utilization)| utilization >= HIGH_UTILIZATION);
        return is_full.then(|| {
            format!(
                "at full load, requests would wait for admission or be refused (a sampled run does not show this): \
                 {cause}"
            )
        });
    }
    let stats = measured.stats(&Scope::default());
    let wait = measured.value(&Metric::AdmissionWaitMean, &Scope::default()).number();
    let wait = wait.map_or_else(String::new, |ms| format!(", {ms:.1} ms on average"));
    let effect = match (stats.admission_waited, stats.admission_refused) {
        (0, 0) => return None,
        (0, refused) => format!("admission control refused {}", pluralize(refused, "request")),
        (waited, 0) => format!("{} waited for admission{wait}", pluralize(waited, "request")),
        (waited, refused) => format!(
            "{} waited for admission{wait}, and admission control refused {}",
            pluralize(waited, "request"),
            with_commas(refused)
        ),
    };
    Some(format!("{effect}: {cause}"))
}

/// Returns a notice if replicas that are merely busy miss the peer timeout, so that requests to stand-ins add to the
/// load. A longer timeout is not a sure remedy: requests then wait for a slow replica until they fail.
fn stand_in_load_notice(config: &RunConfig, measured: &RunMetrics) -> Option<String> {
    let whole_run = Scope::default();
    let stats = measured.stats(&whole_run);
    let extra_per_request = stats.asked_after_timeout as f64 / (stats.gets_coordinated + stats.puts_coordinated) as f64;
    let is_busy = measured.busiest_storage(&whole_run).is_some_and(|(_, busy)| busy >= HIGH_UTILIZATION);
    let is_worth_a_notice = config.node.coordination.peer_timeout.is_some() && is_busy && extra_per_request >= 0.01;
    if !is_worth_a_notice {
        return None;
    }
    Some(match measured.value(&Metric::StandInsFraction, &whole_run).number() {
        Some(fraction) if fraction > 0.0 => {
            format!(
                "busy replicas missed the peer timeout, so {} of requests also used stand-ins, which added to the \
                 load",
                humanize::precise_percent(fraction)
            )
        }
        _ => {
            format!(
                "busy replicas missed the peer timeout, so coordinators contacted {:.0} extra nodes per 100 \
                 requests, which added to the load",
                100.0 * extra_per_request
            )
        }
    })
}

/// Returns a notice if operations replayed from a trace had to wait for earlier ones of the same client. Each client in
/// a trace is replayed as one sequential session. If that client really is a whole service, its operations queue even
/// in an idle cluster, or behind each slow operation.
fn trace_queueing_notice(group: &GroupConfig, id: GroupId, measured: &RunMetrics) -> Option<String> {
    // A short trace is a script, whose rows may be meant to wait.
    const MIN_ROWS: usize = 100;
    const MIN_LATENCY_FRACTION: f64 = 0.1;
    let Arrival::Trace(trace) = &group.arrival else { return None };
    let latency = measured.tally(0, Some(id)).latency(MetricOp::Ops as usize, None, false);
    let (rows, waited) = measured.end().activities.get(id.index())?.lock_waits;
    let matters = rows > 0 && waited.0 as f64 >= MIN_LATENCY_FRACTION * latency.mean() * latency.count() as f64;
    if group.one_at_a_time || trace.rows.len() < MIN_ROWS || !matters {
        return None;
    }
    Some(format!(
        "{} in the trace of client group {} waited for earlier operations of the same session, {:.1} ms on average, \
         which counts as latency; to let a client's operations run concurrently, set `\"trace_overlaps\": true`",
        pluralize(rows, "row"),
        group.name,
        waited.as_ms() / rows as f64
    ))
}

pub(crate) fn format_whole_percent(fraction: f64) -> String {
    format!("{:.0}%", 100.0 * fraction)
}

/// A pool of a node's storage workers, which serves reads, writes or both.
struct WorkerPool {
    workers: u32,
    /// Whether the pool serves reads, and whether it serves writes.
    serves: [bool; 2],
}

impl WorkerPool {
    fn from_config(config: &RunConfig) -> Vec<WorkerPool> {
        let storage = &config.node.storage;
        let pools = match storage.stages {
            None => vec![(config.workers_of_a_node(), [true, true])],
            Some(stages) => vec![(storage.workers, [true, false]), (stages.write_workers, [false, true])],
        };
        pools.into_iter().filter_map(|(workers, serves)| Some(WorkerPool { workers: workers?, serves })).collect()
    }

    fn name(&self) -> &'static str {
        match self.serves {
            [true, true] => "disk capacity",
            [true, false] => "read worker capacity",
            [false, _] => "write worker capacity",
        }
    }

    /// Formats the scenario field that sets the number of workers, with its value.
    fn describe_field(&self, storage: &Storage) -> String {
        let field = if self.serves[0] || storage.workers == Some(self.workers) { "workers" } else { "write_workers" };
        let lanes = if storage.workers_per_partition { " across all partitions" } else { "" };
        format!("`cluster.storage.{field}` (now {}{lanes})", self.workers)
    }
}

/// Predicts overload. Returns a notice if open-loop clients need most or all of the busiest pool's disk time in the
/// worst phase of the run.
pub(crate) fn predict_overload(config: &RunConfig) -> Option<String> {
    let storage = &config.node.storage;
    // Requests served from memory use no disk, and their fraction is not known before the run.
    let pools = WorkerPool::from_config(config);
    if pools.is_empty() || storage.cache.is_some() || storage.buffer.is_some() {
        return None;
    }
    let phases = predict_phases(config);
    let longest = phases.iter().map(|phase| phase.duration).max()?;
    let long_phases = phases.iter().filter(|phase| phase.duration >= MIN_OVERLOAD_DURATION.min(Span(longest.0 / 10)));
    let loads =
        long_phases.flat_map(|phase| pools.iter().map(move |pool| (utilization(config, phase, pool), phase, pool)));
    let high_loads = loads.filter(|(load, ..)| *load >= HIGH_UTILIZATION && load.is_finite());
    let (load, phase, pool) = high_loads.reduce(|worst, next| if next.0 > worst.0 { next } else { worst })?;
    let offered: f64 = phase.rates.iter().sum();
    let calls_stand_ins = config.node.coordination.peer_timeout.is_some()
        && config.node.profiles.iter().any(|profile| profile.quorum == Quorum::Sloppy)
        && phase.up.len() > usize::from(config.node.n);
    // Don't suggest more workers if the disk's throughput is limited, since they would all share it.
    let more_workers = match storage.throughput {
        Some(_) => String::new(),
        None => format!(" or raise {}", pool.describe_field(storage)),
    };
    Some(format!(
        "{}the client load alone needs {} of {} ({offered:.0} of {:.0} ops/s){}; lower the load{more_workers}",
        phase_prefix(config, phase),
        format_whole_percent(load),
        pool.name(),
        offered / load,
        if calls_stand_ins { ", and hinted writes add more" } else { "" },
    ))
}

/// Returns the fraction of a pool's time that the offered load of a phase needs.
fn utilization(config: &RunConfig, phase: &Phase, pool: &WorkerPool) -> f64 {
    let open = config.groups.iter().zip(&phase.rates).filter(|(_, rate)| **rate > 0.0);
    let needed: f64 = open.map(|(group, rate)| rate * disk_time(config, group, phase, pool)).sum();
    let nodes: f64 = phase.up.iter().map(|node| config.node.capacity.get(node.index()).copied().unwrap_or(1.0)).sum();
    needed / (nodes * f64::from(pool.workers))
}

/// Returns a message prefix that says when a phase applies; empty for the start of a healthy run.
fn phase_prefix(config: &RunConfig, phase: &Phase) -> String {
    let from = if phase.start == SimTime::ZERO { String::new() } else { format!("from {}, ", Span(phase.start.0)) };
    match phase.down[..] {
        [] => from,
        [node] => format!("{from}while {} is down, ", config.node_names[node.index()]),
        ref down => format!("{from}while {} nodes are down, ", down.len()),
    }
}

/// Returns the mean seconds of a pool's time that an operation takes, summed over its running replicas.
fn disk_time(config: &RunConfig, group: &GroupConfig, phase: &Phase, pool: &WorkerPool) -> f64 {
    let storage = &config.node.storage;
    let transfer = storage.transfer_ns(group.value_size.mean());
    let [read, mut write] = [&storage.read, &storage.write].map(|time| (time.mean() + transfer) / 1e9);
    let has_old_values = group.preload && group.keys != KeyDistribution::New;
    if storage.reads_before_writes && (has_old_values || !storage.keys_in_memory) {
        write += storage.read.mean() / 1e9;
    }
    let profile = config.node.profiles[usize::from(group.profile.0)];
    let n = f64::from(profile.n);
    let up = phase.up.len() as f64;
    let reached = match profile.quorum {
        Quorum::Sloppy => n.min(up),
        Quorum::Strict => (n * up / (up + phase.down.len() as f64)).min(up),
    };
    let read_fanout = match config.node.reads.ask {
        Fanout::All => profile.n,
        Fanout::Needed => profile.r,
        Fanout::AtLeast(count) => count.max(profile.r),
    };
    let [reads, writes] = pool.serves.map(f64::from);
    let read = reads * read * reached.min(read_fanout.into());
    let write = writes * write * reached;
    let operation_time = |kind| match kind {
        OperationKind::Get => read,
        OperationKind::Put | OperationKind::Delete => write,
        OperationKind::Update | OperationKind::Remove | OperationKind::WriteThenRead => read + write,
    };
    group.operations_of_arrival().map(|(kind, count)| count * operation_time(kind)).sum()
}

#[cfg(test)]
mod tests {
    use dynamo_sim_scenario::build::run_config;
    use dynamo_sim_scenario::load;
    use dynamo_sim_scenario::source::Memory;

    use super::*;
    use crate::runs::simulate::simulate;

    const SCENARIO: &str = r#"{ "version": 1, "duration": "20s",
      "cluster": { "nodes": 6, "storage": { "read": "1ms", "write": "2ms" } },
      "network": { "within_region": "1ms" },
      "clients": [ { "name": "u", "count": 9, "arrival": { "open": { "rate": "RATE/s" } },
        "mix": { "get": 0.5, "put": 0.5 } } ] }"#;

    fn config(rate: u32) -> RunConfig {
        let text = SCENARIO.replace("RATE", &rate.to_string());
        let loaded = load(&Memory::new("x.json", &text), &[]).unwrap_or_else(|errors| panic!("{errors}"));
        run_config(&loaded.settings[0].spec, 1, &loaded.files).expect("it makes a run").config
    }

    #[test]
    fn offered_load_is_compared_with_disk_capacity() {
        // An operation takes 1.5 ms on average at each of three replicas, or 4.5 ms in total. Six disks provide 6 s per
        // second, so they can serve 6 s / 4.5 ms = 1,333 operations per second.
        assert_eq!(predict_overload(&config(1_000)), None, "75%");
        let notice = predict_overload(&config(2_000)).expect("150%");
        assert!(notice.contains("150% of disk capacity (2000 of 1333 ops/s)"), "{notice}");
    }

    #[test]
    #[ignore = "slow"]
    fn predicted_overload_occurs_in_the_run() {
        let run = |rate| {
            let config = config(rate);
            let run = simulate(&config, 0, &Default::default(), true);
            let (_, busy) =
                run.measured.as_ref().and_then(|measured| measured.busiest_storage(&Scope::default())).expect("disks");
            (busy, run.end.notices.iter().any(|notice| notice.text.contains("was in use")))
        };
        let (busy, has_notice) = run(400);
        assert!((0.3..0.5).contains(&busy) && !has_notice, "30% in the mean of the nodes: {busy}");
        let (busy, has_notice) = run(2_000);
        assert!(busy > 0.99 && has_notice, "{busy}");
    }
}
