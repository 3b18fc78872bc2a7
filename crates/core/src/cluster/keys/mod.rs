//! Places the keys of a run on the ring and creates their initial values, as `known_keys` describes them.

pub(super) mod sampled_keys;

use std::num::NonZeroU32;
use std::rc::Rc;

use crate::kernel::ids::{ActorId, KeyId, NodeId};
use crate::kernel::rng::{Keyed, Purpose, tag};
use crate::kernel::sampler::Sampler;
use crate::node::Node;
use crate::node::shared::Shared;
use crate::protocol::config::QuorumSettingsId;
use crate::ring::{Directory, View};
use crate::store::initial::{InitialValues, NOT_PRELOADED, VersionFactory};
use crate::version::{Clock, Dot, Entry, MergeRule, Parts, Scheme, SetValue, VALUE_BYTES_MAX, Value, Version, WriteId};
use crate::workload::config::{Arrival, Data, GroupConfig, KeyDistribution};

use super::config::{Action, RunConfig};
use super::known_keys::{InitialValue, KeyPosition, Literal};

/// Places the scenario's keys on the ring and preloads their initial values on all replicas.
pub(super) fn place_and_preload(
    config: &RunConfig,
    shared: &mut Shared,
    view: &View,
    nodes: &mut [Node],
) -> Rc<InitialValues> {
    let placement = shared.placement(view);
    let mut positions = config.precomputed.key_hashes(config);
    if config.sample > 1 {
        crate::cluster::keys::sampled_keys::spread_evenly(config, &shared.layout, &placement.ring, &mut positions);
        for node in nodes.iter_mut() {
            node.set_hint_weights(&config.keys.weights);
        }
    }
    for (key, place) in config.keys.explicit_positions() {
        positions[key.index()] = match place {
            KeyPosition::Hash => continue,
            KeyPosition::At(position) => position,
            KeyPosition::First(node) => shared
                .layout
                .position_owned_by(&placement.ring, node)
                .expect("the scenario names a node that owns a range"),
        };
    }
    shared.keys = Directory::new(&shared.layout, positions);
    shared.keys.weights = config.keys.weights.clone();
    let mut segments = vec![NOT_PRELOADED; config.keys.preloaded()];
    for key in config.keys.initial_value_ranges().flat_map(|(keys, _)| keys).map(KeyId) {
        segments[key.index()] = shared.keys.segment(key);
    }
    let replica_counts = preloaded_replica_counts(config, placement.ring.replicas());
    let values =
        Rc::new(InitialValues::new(segments, replica_counts, Rc::clone(&placement.ring), version_factory(config)));
    let key_counts = values.key_counts_by_node(nodes.len());
    for (node, count) in nodes.iter_mut().zip(key_counts) {
        node.set_initial_values(&values, count);
    }
    values
}

/// Returns the largest N that any operation uses for each preloaded key, or an empty vector if that is always
/// `default_n`. With fewer preloaded replicas, a quorum of those N could miss the initial value.
fn preloaded_replica_counts(config: &RunConfig, default_n: u32) -> Vec<u8> {
    let larger_n =
        |id: QuorumSettingsId| Some(config.node.profiles[usize::from(id.0)].n).filter(|n| *n > config.node.n);
    let group_keys = config.groups.iter().filter_map(|group| Some((larger_n(group.profile)?, preexisting_keys(group))));
    let step_keys = config.steps.iter().filter_map(|step| match &step.action {
        Action::Operation(operation) => Some((larger_n(operation.profile)?, vec![operation.key])),
        _ => None,
    });
    let mut replica_counts = Vec::new();
    for (n, keys) in group_keys.chain(step_keys) {
        replica_counts.resize(config.keys.preloaded(), default_n as u8);
        for key in keys {
            if let Some(count) = replica_counts.get_mut(key.index()) {
                *count = n.max(*count);
            }
        }
    }
    replica_counts
}

/// Returns the keys of a group that may exist before the run starts.
fn preexisting_keys(group: &GroupConfig) -> Vec<KeyId> {
    use KeyDistribution::*;
    if let Arrival::Trace(trace) = &group.arrival {
        return trace.keys.to_vec();
    }
    let count = match &group.keys {
        New => 0,
        Only(keys) => return keys.clone(),
        Sampled { strata, .. } => strata.iter().map(|stratum| u64::from(stratum.count)).sum(),
        Uniform { count } | Sequential { count } | Latest { count, .. } | Hot { count, .. } => *count,
        Zipf { count, .. } | ScrambledZipf { count, .. } => *count,
    };
    (group.first_key.0..).map(KeyId).take(count as usize).collect()
}

/// Creates a key during the run, and places it on the ring at the hash of its generated name.
pub(super) fn create_key(config: &RunConfig, shared: &mut Shared) -> KeyId {
    let name = config.keys.name(KeyId(shared.keys.len()));
    let position = shared.layout.position(name.as_bytes());
    shared.keys.add(&shared.layout, position)
}

/// The source of the initial values for a range of consecutive key ids.
enum ValueSource {
    Literal(Literal, u32),
    /// Values are generated from a client group's data type and its distribution of value sizes.
    Group(Data, Rc<Sampler>),
}

/// Returns the function that creates the initial version of a key on demand.
fn version_factory(config: &RunConfig) -> VersionFactory {
    let sizes: Vec<Rc<Sampler>> = config.groups.iter().map(|group| Rc::new(group.value_size.compile())).collect();
    let source = |initial_value: &InitialValue| match initial_value {
        InitialValue::Literal(literal) => ValueSource::Literal(literal.clone(), literal_size(config, literal)),
        InitialValue::OfGroup(id) => ValueSource::Group(config.groups[id.index()].data, Rc::clone(&sizes[id.index()])),
    };
    let sources: Vec<(u32, ValueSource)> =
        config.keys.initial_value_ranges().map(|(keys, initial_value)| (keys.end, source(initial_value))).collect();
    let rng = Keyed::new(config.seed);
    let scheme = config.node.versioning.scheme;
    let recorded = recorded_sizes(config);
    Box::new(move |key, writer| {
        let (_, source) = &sources[sources.partition_point(|(end, _)| *end <= key.0)];
        initial_version((&rng, scheme), key, (source, recorded.get(key.index()).copied().flatten()), writer)
    })
}

/// Returns the first value size that a trace records for each key. Sizes of 0 are ignored, because caches log 0 for a
/// miss.
fn recorded_sizes(config: &RunConfig) -> Vec<Option<NonZeroU32>> {
    let mut sizes = Vec::new();
    for group in &config.groups {
        let Arrival::Trace(trace) = &group.arrival else { continue };
        sizes.resize(config.keys.preloaded(), None);
        for row in trace.rows.iter() {
            if let Some(slot @ None) = sizes.get_mut(trace.keys[row.key as usize].index()) {
                *slot = row.size.and_then(NonZeroU32::new);
            }
        }
    }
    sizes
}

/// Creates the initial version of a key, as if `writer` had coordinated its write.
fn initial_version(
    (rng, scheme): (&Keyed, Scheme),
    key: KeyId,
    (source, recorded_size): (&ValueSource, Option<NonZeroU32>),
    writer: NodeId,
) -> Version {
    let write = WriteId::of_initial_value(key);
    let (value, size) = match source {
        ValueSource::Literal(literal, size) => (literal_value(literal, write.0, MergeRule::SetUnion), *size),
        ValueSource::Group(data, sizes) => {
            let sampled_size =
                sizes.sample(rng.bits(Purpose::ValueSize, write.0, tag(0, 0, 0))).min(VALUE_BYTES_MAX) as u32;
            let value = match *data {
                Data::Blob(_) => Value::Blob(write.0),
                // A set, such as a shopping cart, begins empty, and a counter begins at 0.
                Data::Set(rule) => Value::Set(SetValue::from_items(&[], write.0, rule).into()),
                Data::Counter(_) => Value::Tombstone.with_amount(write.0, 0),
            };
            let size = recorded_size.map_or(sampled_size, u32::from).max(value.bytes().unwrap_or(0));
            (value, size)
        }
    };
    let actor = ActorId::new(writer, 0);
    let clock = match scheme {
        Scheme::VectorClock { .. } => Clock::from_entries([Entry { actor, counter: 1, at_ms: 0 }]),
        Scheme::Dotted | Scheme::LastWriteWins => Clock::new(),
    };
    Version::new(
        scheme,
        Parts {
            clock,
            dot: Dot { actor, counter: 1 },
            evicted: Default::default(),
            scattered: Box::default(),
            kept: Box::default(),
            stamp: 0,
            value,
            size,
            write,
        },
    )
}

/// Converts a literal of the script into a value that can be stored.
pub(super) fn literal_value(literal: &Literal, tag: u64, rule: MergeRule) -> Value {
    match literal {
        Literal::Text(text) => Value::Text(*text),
        Literal::Set(items) => Value::Set(SetValue::from_items(items, tag, rule).into()),
    }
}

/// Returns the size of a literal in bytes.
pub(super) fn literal_size(config: &RunConfig, literal: &Literal) -> u32 {
    let bytes = |text: u32| config.texts[text as usize].len() as u32;
    match literal {
        Literal::Text(text) => bytes(*text),
        Literal::Set(items) => items.iter().map(|&item| bytes(item) + 1).sum(),
    }
}
