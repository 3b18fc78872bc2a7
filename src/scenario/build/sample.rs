//! `sample`: one simulated key and operation stands for many, on the real clock (`docs/methods/drills.md`).

use std::borrow::Cow;
use std::collections::BTreeMap;

use xxhash_rust::xxh3::xxh3_64;

use super::distributions::checked;
use super::{Built, with_failures_or_not};
use crate::cluster::config::{Action, Bulk, RunConfig};
use crate::cluster::known_keys::FirstValue;
use crate::kernel::ids::KeyId;
use crate::kernel::time::Span;
use crate::measure::wording::count;
use crate::scenario::files::Files;
use crate::scenario::rules::KEYS;
use crate::scenario::spec::{Arrival, ClientGroup, KeyChoice, Mechanism, Spec};
use crate::workload::config as to;

/// What a key and its version add to a value in a stream, about.
const KEY_OVERHEAD: f64 = 32.0;
/// The keys of a batch: few, because the last one of a stream does not wait for the throttle.
const BATCH_KEYS: f64 = 4.0;
/// With fewer simulated keys, the share of a node is off by more than a few percent.
const KEYS_FEW: u32 = 1_000;

/// The operations that a hot key gets at least: with fewer it would stay stale for a large part of the run.
const OPERATIONS_OF_HOT_KEY: f64 = 200.0;

/// The largest share of a group's operations that one simulated key may stand for. If the hottest keys were one, its place
/// on the ring would decide how many writes a node misses.
fn share_max(spec: &Spec, group: &ClientGroup) -> f64 {
    let Arrival::Open(open) = &group.arrival else { return 1.0 };
    let scripted = spec.script.iter().filter_map(|step| Some(step.at? + step.for_?)).max();
    let lasts = scripted.filter(|_| spec.after_recovery.is_some()).or(spec.duration).unwrap_or(Span::ZERO);
    let operations = open.rate.per_second() * lasts.as_secs() / f64::from(spec.sample.unwrap_or(1));
    (OPERATIONS_OF_HOT_KEY / operations).clamp(1e-3, 1.0)
}

/// The mean size of a group's values in bytes. One from a file that is not read yet is taken as the default.
pub(crate) fn value_size(group: &ClientGroup, files: &Files) -> f64 {
    let mean = checked("", &group.value_size, None, files).map_or(1e3, |dist| dist.mean());
    if mean.is_finite() { mean.max(1.0) } else { 1e3 }
}

/// How many keys of the real cluster there are for each that the file counts: so many that they hold `cluster.data`.
pub(crate) fn keys_per_counted(spec: &Spec, files: &Files) -> f64 {
    let mut bytes = BTreeMap::new();
    for group in &spec.clients {
        let own = f64::from(group.keys.count().unwrap_or(0)) * value_size(group, files);
        bytes.entry(&group.key_prefix).and_modify(|most: &mut f64| *most = most.max(own)).or_insert(own);
    }
    let bytes: f64 = bytes.into_values().sum();
    spec.cluster.data.filter(|data| data.0 > 0 && bytes > 0.0).map_or(1.0, |data| data.0 as f64 / bytes)
}

/// The scenario as it is simulated: with a part of its keys and operations, and as large a part of each limit on them.
pub(crate) fn simulated<'a>(spec: &'a Spec, files: &Files) -> Cow<'a, Spec> {
    let Some(sample) = spec.sample.filter(|sample| *sample > 1).map(f64::from) else { return Cow::Borrowed(spec) };
    let (mut thin, per_counted) = (spec.clone(), keys_per_counted(spec, files));
    let part = |count: f64| (count / sample).round().max(1.0);
    for (group, real) in thin.clients.iter_mut().zip(&spec.clients) {
        if let Arrival::Open(open) = &mut group.arrival {
            open.rate.events /= sample;
        }
        group.operations.0 = group.operations.0.map(|each| part(each as f64) as u64);
        if let Some(count) = group.keys.count().filter(|count| *count > 0) {
            group.keys.set_count(part(f64::from(count) * per_counted) as u32);
        }
        if let KeyChoice::Hot(keys) = &mut group.keys {
            let spread = (keys.share.0 / share_max(spec, real)).min(keys.hot.into());
            keys.hot = (part(keys.hot.into()).max(spread) as u32).min(keys.count);
        }
    }
    let cluster = &mut thin.cluster;
    if let Mechanism::On(hints) = &mut cluster.hints {
        hints.throttle = hints.throttle.map(|rate| rate / sample);
        hints.max_per_node = hints.max_per_node.map(|most| part(most as f64) as u64);
    }
    if let Mechanism::On(repair) = &mut cluster.anti_entropy {
        repair.throttle = repair.throttle.map(|rate| rate / sample);
    }
    if let Mechanism::On(buffer) = &mut cluster.storage.buffer {
        buffer.count = part(buffer.count.into()) as u32;
    }
    Cow::Owned(thin)
}

/// The run of a setting with a `sample`.
pub(super) fn run_config(spec: &Spec, sample: u32, seed: u64, files: &Files) -> Result<Built, Vec<String>> {
    let thin = simulated(spec, files);
    let keys: u64 = thin.clients.iter().filter_map(|group| group.keys.count()).map(u64::from).sum();
    if keys > KEYS {
        return Err(vec![format!("sample: {keys} keys would be simulated (allowed at most {KEYS}) – raise it")]);
    }
    let mut built = with_failures_or_not(&thin, seed, files)?;
    let config = &mut built.config;
    config.sample = sample;
    for (group, real) in config.groups.iter_mut().zip(&spec.clients).filter(|_| sample > 1) {
        if let to::KeyChoice::Zipf { count, exponent } = group.keys {
            let (share_max, shift) = (share_max(spec, real), xxh3_64(&seed.to_le_bytes()));
            group.keys = to::KeyChoice::ZipfByRank { count, exponent, ranks_per_key: sample.into(), share_max, shift };
        }
    }
    if config.steps.iter().any(|step| matches!(step.action, Action::Admin { .. })) {
        move_real_data(spec, config, &mut built.notices)?;
    }
    if sample > 1 && (1..KEYS_FEW).contains(&config.keys.count()) {
        let keys = count(config.keys.count().into());
        built.notices.push(format!("sample: only {keys} keys are simulated, so the shares of nodes are rough"));
    }
    Ok(built)
}

/// Slows the streams down until the simulated keys take as long as the real data.
fn move_real_data(spec: &Spec, config: &mut RunConfig, notices: &mut Vec<String>) -> Result<(), Vec<String>> {
    let sizes: Vec<f64> = config.groups.iter().map(|group| group.value_size.mean()).collect();
    let size = |key| match config.keys.first_value(KeyId(key))? {
        FirstValue::OfGroup(group) => Some(sizes[group.index()] + KEY_OVERHEAD),
        FirstValue::Literal(_) => Some(KEY_OVERHEAD),
    };
    let bytes: f64 = (0..config.keys.count()).filter_map(size).sum();
    let weight = match spec.cluster.data {
        Some(_) if bytes == 0.0 => {
            return Err(vec!["cluster.data: no key stands for it – give clients keys with `preload`".into()]);
        }
        Some(data) => (data.0 as f64 / bytes).max(f64::MIN_POSITIVE),
        None => config.sample.into(),
    };
    let mut bulk = Bulk { weight, rate: None, disk: spec.cluster.storage.throughput.0.map(|disk| disk.0 as f64) };
    let transfer = &mut config.node.transfer;
    bulk.rate = transfer.throttle.into_iter().chain(bulk.limit(config.network.bandwidth)).reduce(f64::min);
    let batch = BATCH_KEYS * bytes / config.keys.preloaded().max(1) as f64;
    transfer.batch = (transfer.batch as f64 / weight).max(batch).max(1.0) as u64;
    transfer.throttle = bulk.rate.map(|rate| rate / weight);
    if bulk.rate.is_none() {
        notices.push("cluster.transfer.throttle: without it, data of any size moves in no time".into());
    }
    if config.network.links.iter().any(|link| link.bandwidth.is_some()) {
        notices.push("network.links: their bandwidth does not slow a stream of real size down".into());
    }
    (config.bulk, config.node.moves_bulk) = (Some(bulk), true);
    Ok(())
}
