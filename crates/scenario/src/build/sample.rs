//! Builds sampled runs (`sample`), in which each simulated key and operation represents many real ones. Time is not
//! scaled. See `docs/methods/drills.md`.
//!
//! Clients use only the keys that the scenario gives them. The rest of `cluster.data` consists of cold keys, which no
//! client reads or writes.

mod strata;

use std::borrow::Cow;
use std::collections::BTreeMap;

use dynamo_sim_core::cluster::{Action, InitialValue, Notice, NoticeKind, NoticeSubject, RunConfig, StreamingConfig};
use dynamo_sim_core::kernel::{KeyId, Span};
use dynamo_sim_core::protocol::{Detector, Fanout, Hedge};
use dynamo_sim_core::workload::config as to;
use strata::KeySample;

use super::distributions::build_checked_dist;
use super::{BuiltRun, build_without_sampling};
use crate::files::Files;
use crate::rules::MAX_KEYS;
use crate::spec::{Action as Step, Arrival, ClientGroup, KeyChoice, Mechanism, Spec};

/// The approximate bytes that a key and its version add to a value in a stream.
const KEY_OVERHEAD_BYTES: f64 = 32.0;
/// The rate of a stream that the scenario does not limit, in bytes per second: Cassandra's default throttle.
pub const DEFAULT_STREAM_RATE: f64 = 24.0 * 1024.0 * 1024.0;
/// The number of keys per batch. Batches are small because the last batch of a stream does not wait for the throttle.
const BATCH_KEYS: f64 = 4.0;

/// Returns the fraction of a group's operations that write.
pub(crate) fn write_fraction(group: &ClientGroup) -> f64 {
    let mix = group.normalized_mix();
    let writes = mix.update + mix.remove + mix.put + mix.delete + mix.write_then_read;
    writes / (writes + mix.get)
}

/// Returns the mean size of a group's values in bytes, or the default size if the sizes are in a file that has not been
/// loaded yet.
pub fn mean_value_size(group: &ClientGroup, files: &Files) -> f64 {
    let mean = build_checked_dist("", &group.value_size, None, files).map_or(1e3, |dist| dist.mean());
    if mean.is_finite() { mean.max(1.0) } else { 1e3 }
}

/// Returns the factor by which the client groups' key counts must be multiplied for their values to add up to
/// `cluster.data` bytes. Returns 1 if `cluster.data` is not set.
pub(crate) fn real_keys_per_declared_key(spec: &Spec, files: &Files) -> f64 {
    let mut bytes = BTreeMap::new();
    for group in &spec.clients {
        let group_bytes = f64::from(group.keys.count().unwrap_or(0)) * mean_value_size(group, files);
        bytes.entry(&group.key_prefix).and_modify(|max: &mut f64| *max = max.max(group_bytes)).or_insert(group_bytes);
    }
    let bytes: f64 = bytes.into_values().sum();
    spec.cluster.data.filter(|data| data.0 > 0 && bytes > 0.0).map_or(1.0, |data| data.0 as f64 / bytes)
}

fn changes_membership(spec: &Spec) -> bool {
    spec.script.iter().any(|step| matches!(step.action, Step::Join(_) | Step::Leave(_) | Step::Replace(_)))
}

/// Returns a group's distribution over its real keys, or `None` if it has no key count or uses `latest`.
fn real_key_choice(ClientGroup { keys, scrambled, .. }: &ClientGroup) -> Option<to::KeyDistribution> {
    let count = keys.count()?.into();
    Some(match keys {
        KeyChoice::Uniform(_) => to::KeyDistribution::Uniform { count },
        KeyChoice::Sequential(_) => to::KeyDistribution::Sequential { count },
        KeyChoice::Zipf(keys) if *scrambled => to::KeyDistribution::ScrambledZipf { count, exponent: keys.exponent },
        KeyChoice::Zipf(keys) => to::KeyDistribution::Zipf { count, exponent: keys.exponent },
        KeyChoice::Hot(keys) => to::KeyDistribution::Hot { count, hot: keys.hot.into(), share: keys.share.0 },
        KeyChoice::Latest(_) | KeyChoice::New | KeyChoice::Only(_) => return None,
    })
}

/// Returns the scenario to simulate, with a fraction of the keys and operations. Throttles are not scaled, because
/// nodes count each simulated key or hint against them with the weight of the real ones that it represents.
pub(crate) fn scale_down<'a>(spec: &'a Spec, files: &Files) -> Cow<'a, Spec> {
    let Some(ratio) = spec.sample.filter(|sample| *sample > 1) else { return Cow::Borrowed(spec) };
    let mut scaled = spec.clone();
    let sample = f64::from(ratio);
    let scale = |count: f64| (count / sample).round().max(1.0);
    for (group, keys) in scaled.clients.iter_mut().zip(KeySample::from_spec(spec, files, ratio).groups) {
        if let Arrival::Open(open) = &mut group.arrival {
            open.rate.events /= sample;
        }
        group.operations.0 = group.operations.0.map(|per_session| scale(per_session as f64) as u64);
        if let Some(keys) = keys {
            group.keys.set_count(keys.count);
        }
    }
    if let Mechanism::On(buffer) = &mut scaled.cluster.storage.buffer {
        buffer.count = scale(buffer.count.into()) as u32;
    }
    Cow::Owned(scaled)
}

/// Builds the run of a setting that has a `sample`.
pub(super) fn run_config(spec: &Spec, sample: u32, seed: u64, files: &Files) -> Result<BuiltRun, Vec<String>> {
    let scaled = scale_down(spec, files);
    let keys: u64 = scaled.clients.iter().filter_map(|group| group.keys.count()).map(u64::from).sum();
    if keys > MAX_KEYS {
        return Err(vec![format!(
            "sample: {keys} keys would be simulated, but the limit is {MAX_KEYS}; increase `sample`, the number of \
             real keys per simulated key"
        )]);
    }
    let mut built = build_without_sampling(&scaled, seed, files)?;
    let config = &mut built.config;
    config.sample = sample;
    if sample > 1 {
        apply_key_weights(spec, config, KeySample::from_spec(spec, files, sample));
        use_fixed_hedge_delays(config);
        if has_keys_with_too_few_writes(config) {
            built
                .notices
                .push(Notice::new(NoticeKind::SampleSize, TOO_FEW_WRITES).with_subject(NoticeSubject::SampleSize));
        }
        built
            .notices
            .extend(too_few_detector_requests_notice(config).map(|text| Notice::new(NoticeKind::Approximation, text)));
    }
    if config.steps.iter().any(|step| matches!(step.action, Action::Admin { .. })) {
        scale_streaming_rate(spec, config, &mut built.notices)?;
    }
    Ok(built)
}

/// Records in `config` which real keys each simulated key represents.
fn apply_key_weights(spec: &Spec, config: &mut RunConfig, keys: KeySample) {
    for ((group, group_spec), sampled) in config.groups.iter_mut().zip(&spec.clients).zip(keys.groups) {
        if let Some((real, sampled)) = real_key_choice(group_spec).zip(sampled) {
            let strata = keys.strata[sampled.strata].to_vec();
            group.keys = to::KeyDistribution::Sampled { real: Box::new(real), strata, sample: config.sample };
        }
    }
    config.keys.set_sample(keys.strata, config.sample);
}

/// Returns whether some simulated key is written markedly less often than a real key. This happens if its weight is
/// well below `sample`: with `sample` 100, a key that represents 10 real keys gets a tenth of a real key's writes.
pub fn has_keys_with_too_few_writes(config: &RunConfig) -> bool {
    let mut written_strata = config.keys.strata().iter().filter(|stratum| stratum.write_rate > 0.0);
    written_strata.any(|stratum| f64::from(config.sample) >= 1.5 * stratum.weight as f64)
}

pub(super) const TOO_FEW_WRITES: &str = "sample: some simulated keys receive too few writes, so the counts of stale reads, \
    read repairs and conflicts are imprecise";

/// Replaces percentile-based client hedging by a fixed delay, because a sampled run has too few reads to estimate a
/// percentile. Such a run reports no latencies, so a hedge only has to be rare, and early enough to rescue a read from
/// an unresponsive node. Hedging by coordinators is left alone: they start with an estimated delay, as in a warmed-up
/// cluster.
fn use_fixed_hedge_delays(config: &mut RunConfig) {
    for index in 0..config.groups.len() {
        let Hedge::Percentile(rules) = config.groups[index].driver.hedge else { continue };
        let delay = config.slow_read_of(&config.groups[index..=index], rules.percentile, 4).max(rules.at_least);
        config.groups[index].driver.hedge = Hedge::After(delay.min(rules.at_most.unwrap_or(Span::MAX)));
    }
}

/// Returns a notice if a run with faults relies only on a failure detector that counts unanswered requests, since a
/// sample sends far fewer requests than the real load.
fn too_few_detector_requests_notice(config: &RunConfig) -> Option<String> {
    let counts_requests = matches!(config.node.detector, Detector::Local { .. } | Detector::Gossiped { .. });
    let has_fault = config.steps.iter().any(|step| matches!(step.action, Action::Fault(_)));
    let has_no_fallback = config.node.coordination.peer_timeout.is_none() && config.node.reads.ask != Fanout::All;
    if !counts_requests || !has_fault || !has_no_fallback {
        return None;
    }
    Some(
        "sample: the failure detector counts unanswered requests and a sampled run sends few requests, so faults are \
         detected later and more operations fail than at full load"
            .into(),
    )
}

/// Throttles streaming so that the simulated keys take as long to transfer as the real data. Simulated keys differ in
/// how many real keys they represent (their weight), but each weight is spread evenly over the ring, so one mean weight
/// is enough.
fn scale_streaming_rate(spec: &Spec, config: &mut RunConfig, notices: &mut Vec<Notice>) -> Result<(), Vec<String>> {
    let sizes: Vec<f64> = config.groups.iter().map(|group| group.value_size.mean()).collect();
    let size = |key| match config.keys.first_value(KeyId(key))? {
        InitialValue::OfGroup(group) => Some(sizes[group.index()] + KEY_OVERHEAD_BYTES),
        InitialValue::Literal(_) => Some(KEY_OVERHEAD_BYTES),
    };
    let bytes: f64 = (0..config.keys.count()).filter_map(size).sum();
    let weight = match spec.cluster.data {
        Some(_) if bytes == 0.0 => {
            return Err(vec![
                "cluster.data: this data size is spread over the preloaded keys, but there are none; set `preload` \
                 on a client group"
                    .into(),
            ]);
        }
        Some(data) => (data.0 as f64 / bytes).max(f64::MIN_POSITIVE),
        None if bytes == 0.0 => config.sample.into(),
        None => {
            let real_size = |key| Some(size(key)? * config.keys.weight(KeyId(key)) as f64);
            (0..config.keys.count()).filter_map(real_size).sum::<f64>() / bytes
        }
    };
    let mut streaming =
        StreamingConfig { weight, rate: None, disk: spec.cluster.storage.throughput.0.map(|disk| disk.0 as f64) };
    let transfer = &mut config.node.transfer;
    streaming.rate = transfer.throttle.into_iter().chain(streaming.max_rate(config.network.bandwidth)).reduce(f64::min);
    if streaming.rate.is_none() {
        streaming.rate = Some(DEFAULT_STREAM_RATE);
        let message = "not set, so each node is assumed to stream at Cassandra's default of 24 MiB/s";
        notices.push(Notice::for_field(NoticeKind::Approximation, "cluster.transfer.throttle", message));
    }
    let batch = BATCH_KEYS * bytes / config.keys.preloaded().max(1) as f64;
    transfer.batch = (transfer.batch as f64 / weight).max(batch).max(1.0) as u64;
    transfer.throttle = streaming.rate.map(|rate| rate / weight);
    config.bulk = Some(streaming);
    config.node.moves_bulk = true;
    Ok(())
}
