//! Drills that depend on the real size of the data. Those that last hours run on a sample.

use serde_json::{Value as Json, json};

use super::short::crash;
use super::spare::with_spare;
use super::{DrillCase, START, Subject, span, until_recovered};
use crate::cluster::config::StreamingConfig;
use crate::kernel::time::Span;
use crate::measure::humanize::round_significant;
use crate::scenario::build::sample::{value_size, write_share};
use crate::scenario::rules::unsampled_keys;
use crate::scenario::spec::{Arrival, ClientGroup, Ring};

/// The target number of keys in a sample, so that a node's share is accurate to a few percent.
const KEYS_WANTED: f64 = 1_000.0;
/// The maximum number of operations that a drill simulates to cover enough keys. The count matters for how long hints
/// take after an outage, but little for a membership change.
const OPERATIONS_OF_OUTAGE: f64 = 1e6;
const OPERATIONS_OF_CHANGE: f64 = 1e5;
/// The target number of simulated operations while data moves or a node is down.
const OPERATIONS: f64 = 20_000.0;
/// The maximum time that the load waits for recovery, in seconds.
const RECOVERY_WAIT_MAX: f64 = 7.0 * 86_400.0;

fn seconds(seconds: f64) -> Span {
    Span::from_secs(seconds.ceil() as u64)
}

fn data(subject: &Subject<'_>) -> Result<f64, &'static str> {
    subject.spec.cluster.data.filter(|data| data.0 > 0).map(|data| data.0 as f64).ok_or("without `cluster.data`")
}

fn bulk(subject: &Subject<'_>) -> StreamingConfig {
    StreamingConfig {
        weight: 1.0,
        rate: None,
        disk: subject.spec.cluster.storage.throughput.0.map(|disk| disk.0 as f64),
    }
}

/// Returns the seconds that a single source would need to stream all of the victim's data.
fn time_to_move(subject: &Subject<'_>) -> Result<f64, &'static str> {
    let data = data(subject)?;
    let limit = bulk(subject).max_rate(subject.config.network.bandwidth);
    if !subject.spec.clients.iter().any(|group| group.preload && group.keys.count().is_some()) {
        return Err("no keys exist at the start");
    }
    let rate = subject.config.node.transfer.throttle.into_iter().chain(limit).reduce(f64::min);
    Ok(data * subject.share / rate.ok_or("without `cluster.transfer.throttle`")?)
}

/// Returns the seconds that a single node would need to deliver all hints after an outage of `outage` seconds, or
/// `None` if hints are not throttled.
fn time_to_replay(subject: &Subject<'_>, outage: f64) -> Option<f64> {
    let Some(hints) = subject.config.node.hints else { return Some(0.0) };
    let bytes_per_second =
        |(group, rate): (&ClientGroup, &f64)| rate * write_share(group) * value_size(group, subject.files);
    let bytes_per_second: f64 = subject.spec.clients.iter().zip(&subject.rates).map(bytes_per_second).sum();
    let hinted_secs = hints.window.map_or(outage, |window| outage.min(window.as_secs()));
    let throttle_divisor = if hints.throttle_is_shared { subject.members().count().max(2) - 1 } else { 1 };
    Some(bytes_per_second * subject.share * hinted_secs / hints.throttle? * throttle_divisor as f64)
}

/// The durations of a drill in seconds: the expected length of its fault or change, its expected recovery time, and an
/// upper bound on their sum.
struct Times {
    busy: f64,
    recovery: f64,
    at_most: f64,
}

/// Completes a drill's overrides with a `sample` that limits it to about `max_operations` simulated operations.
fn sampled(
    subject: &Subject<'_>,
    mut overrides: Json,
    times: Times,
    max_operations: f64,
) -> Result<DrillCase, &'static str> {
    if times.busy > super::LENGTH_MAX.as_secs() {
        return Err("it would take more than 30 d");
    }
    let clients = &subject.spec.clients;
    for (group, rate) in clients.iter().zip(&subject.rates) {
        if matches!(group.arrival, Arrival::Trace(_)) || unsampled_keys(&group.keys).is_some() {
            return Err("traces, named keys and `latest` cannot be sampled");
        }
        if let Arrival::Closed(_) = group.arrival {
            overrides[format!("clients.{}.arrival", group.name)] = json!({ "open": { "rate": format!("{rate}/s") } });
        }
    }
    let keys = clients.iter().filter_map(|group| group.keys.count()).max().map_or(f64::INFINITY, f64::from);
    let duration = (times.busy + times.recovery).min(RECOVERY_WAIT_MAX + times.busy);
    let active_operations = subject.rate() * times.busy;
    let total_operations = subject.rate() * duration;
    let sample = (active_operations / OPERATIONS).min(keys / KEYS_WANTED).max(total_operations / max_operations);
    // A sample of 1 would simulate every round of gossip, and put all of `cluster.data` into the keys of the file.
    let sample = round_significant(sample.ceil(), 2).clamp(2.0, u32::MAX.into()) as u32;
    let at_most = (times.at_most + 3_600.0).min(RECOVERY_WAIT_MAX + times.busy);
    overrides["sample"] = json!(sample);
    overrides["duration"] = until_recovered(START + seconds((at_most.min(1e9) / 3_600.0).ceil() * 3_600.0));
    overrides["measure.bucket"] = span(seconds(round_significant(duration.min(1e9) / 100.0, 1)));
    Ok(DrillCase { set: overrides, lasts: seconds(duration.min(1e9)), sample })
}

fn join(subject: &Subject<'_>) -> Result<Json, &'static str> {
    let partitions = match &subject.spec.cluster.ring {
        Ring::Owners(owners) => Some(owners.len()),
        ring => ring.counts().1.map(|count| count as usize),
    };
    if partitions.is_some_and(|count| count <= subject.members().count()) {
        return Err("the ring has no partition for a further node");
    }
    let (mut overrides, name) = with_spare(subject, true);
    overrides["script"] = json!([{ "name": "change", "at": span(START), "join": { "node": name } }]);
    Ok(overrides)
}

/// Generates a drill that covers only the start of a join, at full load.
pub(super) fn streaming(subject: &Subject<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    time_to_move(subject)?;
    let limit = bulk(subject).max_rate(subject.config.network.bandwidth);
    limit.ok_or("without `cluster.storage.throughput` or `network.bandwidth` a stream costs nothing")?;
    // By this time the sources of the streams have learned of the change.
    let from = START + subject.config.node.transfer.wait + Span::from_secs(10);
    let mut overrides = join(subject)?;
    let duration = from + length.unwrap_or(Span::from_secs(30));
    overrides["sample"] = json!(1);
    overrides["duration"] = span(duration);
    overrides["windows"] = json!({ "streaming": { "from": span(from), "to": span(duration) } });
    Ok(DrillCase { set: overrides, lasts: duration, sample: 1 })
}

pub(super) fn add_node(subject: &Subject<'_>, _: Option<Span>) -> Result<DrillCase, &'static str> {
    let stream_time = time_to_move(subject)?;
    sampled(
        subject,
        join(subject)?,
        Times { busy: stream_time / 3.0, recovery: 0.0, at_most: 4.0 * stream_time },
        OPERATIONS_OF_CHANGE,
    )
}

pub(super) fn replace_node(subject: &Subject<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    let stream_time = time_to_move(subject)?;
    let wait = length.unwrap_or(Span::from_secs(600));
    if subject.config.node.n < 2 {
        return Err("there is no second copy");
    }
    let (mut overrides, name) = with_spare(subject, false);
    let old = &subject.victim.name;
    overrides["script"] = json!([
        { "name": "fault", "at": span(START), "crash": { "nodes": old, "disk": "lost" } },
        { "name": "change", "at": span(START + wait), "replace": { "node": old, "with": name } },
    ]);
    let active = wait.as_secs() + stream_time / 2.0;
    let longest = wait.as_secs() + 4.0 * stream_time;
    let replay = |outage| time_to_replay(subject, outage).unwrap_or(0.0);
    let times = Times { busy: active, recovery: replay(active) / 4.0, at_most: longest + 2.0 * replay(longest) };
    sampled(subject, overrides, times, OPERATIONS_OF_CHANGE)
}

pub(super) fn long_outage(subject: &Subject<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    data(subject)?;
    let window = subject.config.node.hints.and_then(|hints| hints.window);
    let outage =
        length.or(window.map(|window| seconds(window.as_secs() * 4.0 / 3.0))).unwrap_or(Span::from_secs(4 * 3_600));
    let outage = outage.clamp(Span::from_secs(1), super::LENGTH_MAX);
    let replay = time_to_replay(subject, outage.as_secs()).ok_or("without `cluster.hints.throttle`")?;
    let node = &subject.victim.name;
    let mut overrides = json!({ "script": [
        { "name": "fault", "at": span(START), "for": span(outage), "crash": crash(subject, json!(node)) },
        { "name": "repair", "after": { "recovered": "fault" }, "repair": { "nodes": node } },
    ] });
    // Only keys written during the run can be stale or missing.
    for group in &subject.spec.clients {
        overrides[format!("clients.{}.preload", group.name)] = json!(false);
    }
    let active = outage.as_secs();
    sampled(
        subject,
        overrides,
        Times { busy: active, recovery: replay / 4.0, at_most: 2.0 * (active + replay) },
        OPERATIONS_OF_OUTAGE,
    )
}
