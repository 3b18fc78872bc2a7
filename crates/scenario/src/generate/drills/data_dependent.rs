//! Drills that depend on the real size of the data. Those that last for hours set the scenario's `sample`, so that each
//! simulated key and operation represents many real ones.

use dynamo_sim_core::cluster::{NoticeKind, StreamingConfig};
use dynamo_sim_core::kernel::Span;
use dynamo_sim_core::measure::humanize::round_significant;
use serde_json::{Value as Json, json};

use super::full_load::crash_action;
use super::spare::spare_node_overrides;
use super::{DrillCase, DrillContext, START, duration_json, until_recovered};
use crate::build::sample::{mean_value_size, write_fraction};
use crate::rules::key_sampling_error;
use crate::spec::{Arrival, ClientGroup, Ring};

/// The number of keys that a sampled drill aims to simulate. With this many, a node's share of the keys is accurate to
/// a few percent.
const TARGET_KEYS: f64 = 1_000.0;
/// The limits on simulated operations, which take precedence over `TARGET_KEYS`. An outage gets the higher limit,
/// because the time to deliver its hints depends on the operation count. A membership change hardly does.
const MAX_OUTAGE_OPERATIONS: f64 = 1e6;
const MAX_CHANGE_OPERATIONS: f64 = 1e5;
/// The target number of simulated operations while data moves or a node is down.
const TARGET_OPERATIONS: f64 = 20_000.0;
/// The maximum time that the load waits for recovery, in seconds.
const MAX_RECOVERY_WAIT_SECS: f64 = 7.0 * 86_400.0;

fn ceil_secs(seconds: f64) -> Span {
    Span::from_secs(seconds.ceil() as u64)
}

fn data_bytes(subject: &DrillContext<'_>) -> Result<f64, &'static str> {
    subject.spec.cluster.data.filter(|data| data.0 > 0).map(|data| data.0 as f64).ok_or("without `cluster.data`")
}

fn streaming_config(subject: &DrillContext<'_>) -> StreamingConfig {
    StreamingConfig {
        weight: 1.0,
        rate: None,
        disk: subject.spec.cluster.storage.throughput.0.map(|disk| disk.0 as f64),
    }
}

/// Returns the seconds that a single source would need to stream all of the victim's data.
fn streaming_secs(subject: &DrillContext<'_>) -> Result<f64, &'static str> {
    let data = data_bytes(subject)?;
    let limit = streaming_config(subject).max_rate(subject.config.network.bandwidth);
    if !subject.spec.clients.iter().any(|group| group.preload && group.keys.count().is_some()) {
        return Err("no keys exist at the start");
    }
    let rate = subject.config.node.transfer.throttle.into_iter().chain(limit).reduce(f64::min);
    Ok(data * subject.victim_share / rate.ok_or("without `cluster.transfer.throttle`")?)
}

/// Returns the seconds that a single node would need to deliver all hints after an outage of `outage` seconds: zero if
/// hints are disabled, and `None` if they are not throttled.
fn hint_replay_secs(subject: &DrillContext<'_>, outage: f64) -> Option<f64> {
    let Some(hints) = subject.config.node.hints else { return Some(0.0) };
    let bytes_per_second =
        |(group, rate): (&ClientGroup, &f64)| rate * write_fraction(group) * mean_value_size(group, subject.files);
    let bytes_per_second: f64 = subject.spec.clients.iter().zip(&subject.rates).map(bytes_per_second).sum();
    let hinted_secs = hints.window.map_or(outage, |window| outage.min(window.as_secs()));
    let throttle_divisor = if hints.throttle_is_shared { subject.members().count().max(2) - 1 } else { 1 };
    Some(bytes_per_second * subject.victim_share * hinted_secs / hints.throttle? * throttle_divisor as f64)
}

/// The durations of a drill in seconds: the expected length of its fault or change, its expected recovery time, and an
/// upper bound on their sum.
struct DrillDurations {
    active: f64,
    recovery: f64,
    at_most: f64,
}

/// Completes a drill's overrides with a `sample` that limits it to about `max_operations` simulated operations.
fn sampled_case(
    subject: &DrillContext<'_>,
    mut overrides: Json,
    times: DrillDurations,
    max_operations: f64,
) -> Result<DrillCase, &'static str> {
    if times.active > super::MAX_LENGTH.as_secs() {
        return Err("it would take more than 30 d");
    }
    if subject.spec.cluster.reconciliation_policy().is_some() {
        return Err("a reconciliation policy cannot be sampled");
    }
    let clients = &subject.spec.clients;
    for (group, rate) in clients.iter().zip(&subject.rates) {
        if matches!(group.arrival, Arrival::Trace(_)) || key_sampling_error(&group.keys).is_some() {
            return Err("traces, named keys and `latest` cannot be sampled");
        }
        if let Arrival::Closed(_) = group.arrival {
            overrides[format!("clients.{}.arrival", group.name)] = json!({ "open": { "rate": format!("{rate}/s") } });
        }
    }
    let keys = clients.iter().filter_map(|group| group.keys.count()).max().map_or(f64::INFINITY, f64::from);
    let duration = (times.active + times.recovery).min(MAX_RECOVERY_WAIT_SECS + times.active);
    let active_operations = subject.total_rate() * times.active;
    let total_operations = subject.total_rate() * duration;
    let sample = (active_operations / TARGET_OPERATIONS).min(keys / TARGET_KEYS).max(total_operations / max_operations);
    // Use a sample factor of at least 2. A factor of 1 would simulate every round of gossip, and divide all of
    // `cluster.data` among the keys that the scenario declares.
    let sample = round_significant(sample.ceil(), 2).clamp(2.0, u32::MAX.into()) as u32;
    let at_most = (times.at_most + 3_600.0).min(MAX_RECOVERY_WAIT_SECS + times.active);
    overrides["sample"] = json!(sample);
    overrides["duration"] = until_recovered(START + ceil_secs((at_most.min(1e9) / 3_600.0).ceil() * 3_600.0));
    overrides["measure.bucket"] = duration_json(ceil_secs(round_significant(duration.min(1e9) / 100.0, 1)));
    Ok(DrillCase { overrides, duration: ceil_secs(duration.min(1e9)), sample })
}

fn join_overrides(subject: &DrillContext<'_>) -> Result<Json, &'static str> {
    let partitions = match &subject.spec.cluster.ring {
        Ring::Owners(owners) => Some(owners.len()),
        ring => ring.counts().1.map(|count| count as usize),
    };
    if partitions.is_some_and(|count| count <= subject.members().count()) {
        return Err("the ring has no partition for a further node");
    }
    let (mut overrides, name) = spare_node_overrides(subject, true);
    overrides["script"] = json!([{ "name": "change", "at": duration_json(START), "join": { "node": name } }]);
    Ok(overrides)
}

/// Generates a drill that covers only the start of a join, at full load.
pub(super) fn streaming(subject: &DrillContext<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    streaming_secs(subject)?;
    let limit = streaming_config(subject).max_rate(subject.config.network.bandwidth);
    limit.ok_or("without `cluster.storage.throughput` or `network.bandwidth`, streaming slows no requests")?;
    // By this time the sources of the streams have learned of the change.
    let from = START + subject.config.node.transfer.wait + Span::from_secs(10);
    let mut overrides = join_overrides(subject)?;
    let duration = from + length.unwrap_or(Span::from_secs(30));
    overrides["sample"] = json!(1);
    // The join is meant to outlast the drill.
    let accepted = subject.spec.accept.as_slice().iter().map(|doubt| doubt.0).chain([NoticeKind::StepUnfinished]);
    overrides["accept"] = accepted.map(NoticeKind::name).collect();
    overrides["duration"] = duration_json(duration);
    overrides["windows"] = json!({ "streaming": { "from": duration_json(from), "to": duration_json(duration) } });
    Ok(DrillCase { overrides, duration, sample: 1 })
}

pub(super) fn add_node(subject: &DrillContext<'_>, _: Option<Span>) -> Result<DrillCase, &'static str> {
    let stream_time = streaming_secs(subject)?;
    sampled_case(
        subject,
        join_overrides(subject)?,
        DrillDurations { active: stream_time / 3.0, recovery: 0.0, at_most: 4.0 * stream_time },
        MAX_CHANGE_OPERATIONS,
    )
}

pub(super) fn replace_node(subject: &DrillContext<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    let stream_time = streaming_secs(subject)?;
    let wait = length.unwrap_or(Span::from_secs(600));
    if subject.config.node.n < 2 {
        return Err("there is no second copy");
    }
    let (mut overrides, name) = spare_node_overrides(subject, false);
    let old = &subject.victim.name;
    // An operator who replaces the only seed gives the new node another one.
    if subject.spec.cluster.membership.seeds.as_ref().is_some_and(|seeds| seeds.len() == 1 && seeds[0].0 == *old)
        && let Some(other) = subject.members().find(|node| node.name != *old)
    {
        overrides["cluster.membership.seeds"] = json!([old, other.name]);
    }
    overrides["script"] = json!([
        { "name": "fault", "at": duration_json(START), "crash": { "nodes": old, "disk": "lost" } },
        { "name": "change", "at": duration_json(START + wait), "replace": { "node": old, "with": name } },
    ]);
    let active = wait.as_secs() + stream_time / 2.0;
    let longest = wait.as_secs() + 4.0 * stream_time;
    let replay = |outage| hint_replay_secs(subject, outage).unwrap_or(0.0);
    let times = DrillDurations { active, recovery: replay(active) / 4.0, at_most: longest + 2.0 * replay(longest) };
    sampled_case(subject, overrides, times, MAX_CHANGE_OPERATIONS)
}

pub(super) fn long_outage(subject: &DrillContext<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    data_bytes(subject)?;
    let window = subject.config.node.hints.and_then(|hints| hints.window);
    let outage =
        length.or(window.map(|window| ceil_secs(window.as_secs() * 4.0 / 3.0))).unwrap_or(Span::from_secs(4 * 3_600));
    let outage = outage.clamp(Span::from_secs(1), super::MAX_LENGTH);
    let replay = hint_replay_secs(subject, outage.as_secs()).ok_or("without `cluster.hints.throttle`")?;
    let node = &subject.victim.name;
    let mut overrides = json!({ "script": [
        { "name": "fault", "at": duration_json(START), "for": duration_json(outage), "crash": crash_action(subject, json!(node)) },
        { "name": "repair", "after": { "recovered": "fault" }, "repair": { "nodes": node } },
    ] });
    // Don't preload keys: only keys that are written during the run can be stale or missing after the outage.
    for group in &subject.spec.clients {
        overrides[format!("clients.{}.preload", group.name)] = json!(false);
    }
    let active = outage.as_secs();
    sampled_case(
        subject,
        overrides,
        DrillDurations { active, recovery: replay / 4.0, at_most: 2.0 * (active + replay) },
        MAX_OUTAGE_OPERATIONS,
    )
}
