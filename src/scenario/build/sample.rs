//! `sample`: one simulated key and operation stands for many, on the real clock (`docs/methods/drills.md`).
//!
//! Clients keep the keys that the file gives them. The rest of `cluster.data` is cold: keys that no client reads or writes.

use std::borrow::Cow;
use std::collections::BTreeMap;

use xxhash_rust::xxh3::xxh3_64;

use super::distributions::checked;
use super::{Built, with_failures_or_not};
use crate::cluster::config::{Action, Bulk, Fault, RunConfig};
use crate::cluster::known_keys::FirstValue;
use crate::kernel::ids::KeyId;
use crate::kernel::time::Span;
use crate::protocol::config::{Detector, Fanout, Hedge};
use crate::scenario::files::Files;
use crate::scenario::name_table::NameTable;
use crate::scenario::rules::KEYS;
use crate::scenario::spec::{Action as Step, Arrival, ClientGroup, KeyChoice, Mechanism, Spec};
use crate::workload::config as to;

/// What a key and its version add to a value in a stream, about.
const KEY_OVERHEAD: f64 = 32.0;
/// The keys of a batch: few, because the last one of a stream does not wait for the throttle.
const BATCH_KEYS: f64 = 4.0;
/// The fewest keys in use that are simulated, in all and for each node. With fewer, chance would decide whether a fault hits any.
const KEYS_MIN: f64 = 500.0;
const KEYS_OF_NODE_MIN: f64 = 30.0;
/// The keys that are simulated for a change of the members, at least and at most.
const KEYS_TO_MOVE: (f64, f64) = (20_000.0, 500_000.0);
/// Those that each source of a stream sends, so that its share is right within a few percent.
const KEYS_OF_SOURCE: f64 = 500.0;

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

fn changes_members(spec: &Spec) -> bool {
    spec.script.iter().any(|step| matches!(step.action, Step::Join(_) | Step::Leave(_) | Step::Replace(_)))
}

/// The members, the regions, and the share of all keys that a member holds on average.
fn sizes(spec: &Spec) -> (f64, f64, f64) {
    let name_table = NameTable::of(spec);
    let members = name_table.nodes.iter().filter(|node| node.member).count().max(1) as f64;
    (members, name_table.regions.len().max(1) as f64, (f64::from(spec.cluster.replication.n) / members).min(1.0))
}

/// The simulated keys of a group.
struct GroupKeys {
    /// Those that its clients use, and how many real keys each stands for.
    used: u32,
    weight: u32,
    /// With the cold ones.
    all: u32,
}

impl GroupKeys {
    /// `None` if the group counts no keys.
    fn of(spec: &Spec, files: &Files, group: &ClientGroup, sample: u32) -> Option<GroupKeys> {
        let count = f64::from(group.keys.count().filter(|count| *count > 0)?);
        // Groups with one prefix share their keys, so they are thinned alike.
        let shared = spec.clients.iter().filter(|other| other.key_prefix == group.key_prefix);
        let most = f64::from(shared.filter_map(|other| other.keys.count()).max()?);
        let (members, regions, share) = sizes(spec);
        let weight = ((most / KEYS_MIN.max(KEYS_OF_NODE_MIN / share)) as u32).clamp(1, sample);
        let used = (count / f64::from(weight)).round().max(1.0);
        let real = count * keys_per_counted(spec, files);
        let all = match spec.cluster.data {
            Some(_) if group.preload && changes_members(spec) => {
                let wanted = (KEYS_OF_SOURCE * members / regions / share).clamp(KEYS_TO_MOVE.0, KEYS_TO_MOVE.1);
                real.min(wanted * count / most)
            }
            Some(_) if group.preload => real / f64::from(sample),
            _ => used,
        };
        Some(GroupKeys { used: used as u32, weight, all: all.round().max(used) as u32 })
    }

    /// The choice among the keys in use.
    fn choice(&self, spec: &Spec, group: &ClientGroup, seed: u64) -> Option<to::KeyChoice> {
        let (count, share_max) = (u64::from(self.used), share_max(spec, group));
        Some(match &group.keys {
            KeyChoice::Uniform(_) => to::KeyChoice::Uniform { count },
            KeyChoice::Sequential(_) => to::KeyChoice::Sequential { count },
            // The hot ranks keep their shares on any number of keys.
            KeyChoice::Zipf(keys) if group.scrambled => to::KeyChoice::ScrambledZipf { count, exponent: keys.exponent },
            KeyChoice::Zipf(keys) => {
                let (ranks_per_key, shift) = (self.weight.into(), xxh3_64(&seed.to_le_bytes()));
                to::KeyChoice::ZipfByRank { count, exponent: keys.exponent, ranks_per_key, share_max, shift }
            }
            KeyChoice::Hot(keys) => {
                let spread = (keys.share.0 / share_max).min(keys.hot.into());
                let hot = (f64::from(keys.hot) / f64::from(self.weight)).round().max(1.0).max(spread);
                to::KeyChoice::Hot { count, hot: (hot as u64).min(count), share: keys.share.0 }
            }
            KeyChoice::Latest(_) | KeyChoice::New | KeyChoice::Only(_) => return None,
        })
    }
}

/// The scenario as it is simulated: with a part of its keys and operations, and as large a part of each limit on them.
pub(crate) fn simulated<'a>(spec: &'a Spec, files: &Files) -> Cow<'a, Spec> {
    let Some(whole) = spec.sample.filter(|sample| *sample > 1) else { return Cow::Borrowed(spec) };
    let (mut thin, sample) = (spec.clone(), f64::from(whole));
    let part = |count: f64| (count / sample).round().max(1.0);
    for (group, real) in thin.clients.iter_mut().zip(&spec.clients) {
        if let Arrival::Open(open) = &mut group.arrival {
            open.rate.events /= sample;
        }
        group.operations.0 = group.operations.0.map(|each| part(each as f64) as u64);
        GroupKeys::of(spec, files, real, whole).into_iter().for_each(|keys| group.keys.set_count(keys.all));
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
    // Without `cluster.data`, the keys of the clients are all that moves.
    let mut weight = f64::from(sample);
    for (group, real) in config.groups.iter_mut().zip(&spec.clients).filter(|_| sample > 1) {
        let Some(keys) = GroupKeys::of(spec, files, real, sample) else { continue };
        keys.choice(spec, real, seed).into_iter().for_each(|choice| group.keys = choice);
        weight = weight.min(keys.weight.into());
    }
    if config.steps.iter().any(|step| matches!(step.action, Action::Admin { .. })) {
        move_real_data(spec, config, weight, &mut built.notices)?;
    }
    if f64::from(sample) >= 1.5 * weight {
        built.notices.push("sample: keys get too few writes, so stale reads are rough".into());
    }
    if sample > 1 {
        fix_hedges(config);
        built.notices.extend(starved_detector(config));
    }
    Ok(built)
}

/// Gives a fixed delay to the hedges that follow a percentile, for which a sample has too few reads. Without latencies it
/// matters only that a hedge is rare, and in time to save a read from a silent replica.
fn fix_hedges(config: &mut RunConfig) {
    let fixed = |config: &RunConfig, hedge: Hedge, messages: u32| {
        let Hedge::Percentile(rules) = hedge else { return hedge };
        let delay = config.slow_read(rules.percentile, messages).max(rules.at_least);
        Hedge::After(delay.min(rules.at_most.unwrap_or(Span::MAX)))
    };
    config.node.reads.hedge = fixed(config, config.node.reads.hedge, 2);
    for group in 0..config.groups.len() {
        config.groups[group].driver.hedge = fixed(config, config.groups[group].driver.hedge, 4);
    }
}

/// A detector that counts unanswered requests needs as many of the few that are simulated.
fn starved_detector(config: &RunConfig) -> Option<String> {
    let counts_requests = matches!(config.node.detector, Detector::Local { .. } | Detector::Gossiped { .. });
    let has_fault = config.steps.iter().any(|step| matches!(step.action, Action::Fault(_)));
    let has_no_way_round = config.node.coordination.peer_timeout.is_none() && config.node.reads.ask != Fanout::All;
    (counts_requests && has_fault && has_no_way_round).then(|| {
        "sample: the failure detector counts requests and gets few, so more operations fail than at full load".into()
    })
}

/// Slows the streams down until the simulated keys take as long as the real data. Without `cluster.data`, each stands for
/// `weight` keys.
fn move_real_data(
    spec: &Spec,
    config: &mut RunConfig,
    weight: f64,
    notices: &mut Vec<String>,
) -> Result<(), Vec<String>> {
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
        None => weight,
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
    let restores = |step: &Action| matches!(step, Action::Repair { .. } | Action::Fault(Fault::Wipe { .. }));
    if config.sample > 1 && spec.cluster.data.is_some() && config.steps.iter().any(|step| restores(&step.action)) {
        notices.push("sample: beside a change of the members, a repair covers only a part of `cluster.data`".into());
    }
    if config.network.links.iter().any(|link| link.bandwidth.is_some()) {
        notices.push("network.links: their bandwidth does not slow a stream of real size down".into());
    }
    (config.bulk, config.node.moves_bulk) = (Some(bulk), true);
    Ok(())
}
