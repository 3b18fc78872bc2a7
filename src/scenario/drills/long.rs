//! The drills that depend on the real size of the data. Drills that last hours run on a sample.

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

/// The keys that a sample should have, so that the share of a node is right within some percent.
const KEYS_WANTED: f64 = 1_000.0;
/// The most operations that a drill simulates to cover enough keys. The count matters for how long hints take after an
/// outage, but little for a membership change.
const OPERATIONS_OF_OUTAGE: f64 = 1e6;
const OPERATIONS_OF_CHANGE: f64 = 1e5;
/// Simulated operations while data moves or a node is down.
const OPERATIONS: f64 = 20_000.0;
/// The longest time that the load waits for a recovery, in seconds.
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

/// The seconds that a single source would need to stream all the victim's data.
fn time_to_move(subject: &Subject<'_>) -> Result<f64, &'static str> {
    let data = data(subject)?;
    let limit = bulk(subject).max_rate(subject.config.network.bandwidth);
    if !subject.spec.clients.iter().any(|group| group.preload && group.keys.count().is_some()) {
        return Err("no keys exist at the start");
    }
    let rate = subject.config.node.transfer.throttle.into_iter().chain(limit).reduce(f64::min);
    Ok(data * subject.share / rate.ok_or("without `cluster.transfer.throttle`")?)
}

/// The seconds that a single node would need to deliver all hints of an outage of this length; `None` without a
/// throttle.
fn time_to_replay(subject: &Subject<'_>, outage: f64) -> Option<f64> {
    let Some(hints) = subject.config.node.hints else { return Some(0.0) };
    let written = |(group, rate): (&ClientGroup, &f64)| rate * write_share(group) * value_size(group, subject.files);
    let written: f64 = subject.spec.clients.iter().zip(&subject.rates).map(written).sum();
    let hinted = hints.window.map_or(outage, |window| outage.min(window.as_secs()));
    let shares = if hints.throttle_is_shared { subject.members().count().max(2) - 1 } else { 1 };
    Some(written * subject.share * hinted / hints.throttle? * shares as f64)
}

/// The durations of a drill in seconds: the expected length of its fault or change, its expected recovery, and an upper
/// bound on both.
struct Times {
    busy: f64,
    recovery: f64,
    at_most: f64,
}

/// Completes a drill's fields with a `sample` that keeps it to about `operations_max` simulated operations.
fn sampled(subject: &Subject<'_>, mut set: Json, times: Times, operations_max: f64) -> Result<DrillCase, &'static str> {
    if times.busy > super::LENGTH_MAX.as_secs() {
        return Err("it would take more than 30 d");
    }
    let clients = &subject.spec.clients;
    for (group, rate) in clients.iter().zip(&subject.rates) {
        if matches!(group.arrival, Arrival::Trace(_)) || unsampled_keys(&group.keys).is_some() {
            return Err("traces, named keys and `latest` cannot be sampled");
        }
        if let Arrival::Closed(_) = group.arrival {
            set[format!("clients.{}.arrival", group.name)] = json!({ "open": { "rate": format!("{rate}/s") } });
        }
    }
    let keys = clients.iter().filter_map(|group| group.keys.count()).max().map_or(f64::INFINITY, f64::from);
    let lasts = (times.busy + times.recovery).min(RECOVERY_WAIT_MAX + times.busy);
    let busy = subject.rate() * times.busy;
    let all = subject.rate() * lasts;
    let sample = (busy / OPERATIONS).min(keys / KEYS_WANTED).max(all / operations_max);
    // A sample of 1 would simulate every round of gossip, and put all of `cluster.data` into the keys of the file.
    let sample = round_significant(sample.ceil(), 2).clamp(2.0, u32::MAX.into()) as u32;
    let at_most = (times.at_most + 3_600.0).min(RECOVERY_WAIT_MAX + times.busy);
    set["sample"] = json!(sample);
    set["duration"] = until_recovered(START + seconds((at_most.min(1e9) / 3_600.0).ceil() * 3_600.0));
    set["measure.bucket"] = span(seconds(round_significant(lasts.min(1e9) / 100.0, 1)));
    Ok(DrillCase { set, lasts: seconds(lasts.min(1e9)), sample })
}

fn join(subject: &Subject<'_>) -> Result<Json, &'static str> {
    let partitions = match &subject.spec.cluster.ring {
        Ring::Owners(owners) => Some(owners.len()),
        ring => ring.counts().1.map(|count| count as usize),
    };
    if partitions.is_some_and(|count| count <= subject.members().count()) {
        return Err("the ring has no partition for a further node");
    }
    let (mut set, name) = with_spare(subject, true);
    set["script"] = json!([{ "name": "change", "at": span(START), "join": { "node": name } }]);
    Ok(set)
}

/// The beginning of a join at full load.
pub(super) fn streaming(subject: &Subject<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    time_to_move(subject)?;
    let limit = bulk(subject).max_rate(subject.config.network.bandwidth);
    limit.ok_or("without `cluster.storage.throughput` or `network.bandwidth` a stream costs nothing")?;
    // By this time the sources of the streams have learned of the change.
    let from = START + subject.config.node.transfer.wait + Span::from_secs(10);
    let mut set = join(subject)?;
    let lasts = from + length.unwrap_or(Span::from_secs(30));
    set["sample"] = json!(1);
    set["duration"] = span(lasts);
    set["windows"] = json!({ "streaming": { "from": span(from), "to": span(lasts) } });
    Ok(DrillCase { set, lasts, sample: 1 })
}

pub(super) fn add_node(subject: &Subject<'_>, _: Option<Span>) -> Result<DrillCase, &'static str> {
    let alone = time_to_move(subject)?;
    sampled(
        subject,
        join(subject)?,
        Times { busy: alone / 3.0, recovery: 0.0, at_most: 4.0 * alone },
        OPERATIONS_OF_CHANGE,
    )
}

pub(super) fn replace_node(subject: &Subject<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    let stream_time = time_to_move(subject)?;
    let wait = length.unwrap_or(Span::from_secs(600));
    if subject.config.node.n < 2 {
        return Err("there is no second copy");
    }
    let (mut set, name) = with_spare(subject, false);
    let old = &subject.victim.name;
    set["script"] = json!([
        { "name": "fault", "at": span(START), "crash": { "nodes": old, "disk": "lost" } },
        { "name": "change", "at": span(START + wait), "replace": { "node": old, "with": name } },
    ]);
    let busy = wait.as_secs() + stream_time / 2.0;
    let longest = wait.as_secs() + 4.0 * stream_time;
    let replay = |outage| time_to_replay(subject, outage).unwrap_or(0.0);
    let times = Times { busy, recovery: replay(busy) / 4.0, at_most: longest + 2.0 * replay(longest) };
    sampled(subject, set, times, OPERATIONS_OF_CHANGE)
}

pub(super) fn long_outage(subject: &Subject<'_>, length: Option<Span>) -> Result<DrillCase, &'static str> {
    data(subject)?;
    let window = subject.config.node.hints.and_then(|hints| hints.window);
    let outage =
        length.or(window.map(|window| seconds(window.as_secs() * 4.0 / 3.0))).unwrap_or(Span::from_secs(4 * 3_600));
    let outage = outage.clamp(Span::from_secs(1), super::LENGTH_MAX);
    let replay = time_to_replay(subject, outage.as_secs()).ok_or("without `cluster.hints.throttle`")?;
    let node = &subject.victim.name;
    let mut set = json!({ "script": [
        { "name": "fault", "at": span(START), "for": span(outage), "crash": crash(subject, json!(node)) },
        { "name": "repair", "after": { "recovered": "fault" }, "repair": { "nodes": node } },
    ] });
    // Only what is written in the run can be stale or missing.
    for group in &subject.spec.clients {
        set[format!("clients.{}.preload", group.name)] = json!(false);
    }
    let busy = outage.as_secs();
    sampled(subject, set, Times { busy, recovery: replay / 4.0, at_most: 2.0 * (busy + replay) }, OPERATIONS_OF_OUTAGE)
}
