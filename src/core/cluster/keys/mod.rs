//! The keys of a run: their names, positions and initial values.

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
use crate::workload::config::{Arrival, Data, GroupConfig, KeyChoice};

use super::config::{Action, RunConfig};
use super::known_keys::{FirstValue, Literal, Place};

/// Places the keys of the scenario and gives their initial values to all their replicas.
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
            Place::Hash => continue,
            Place::At(position) => position,
            Place::First(node) => shared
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
    let copies = copies(config, placement.ring.replicas());
    let values = Rc::new(InitialValues::new(segments, copies, Rc::clone(&placement.ring), maker(config)));
    let counts = values.key_counts_by_node(nodes.len());
    for (node, count) in nodes.iter_mut().zip(counts) {
        node.set_initial_values(&values, count);
    }
    values
}

/// The largest N that any operation uses for each preloaded key, or nothing if that is always `usual`. With fewer copies,
/// a quorum of those N could miss the initial value.
fn copies(config: &RunConfig, usual: u32) -> Vec<u8> {
    let larger = |id: QuorumSettingsId| Some(config.node.profiles[usize::from(id.0)].n).filter(|n| *n > config.node.n);
    let of_groups = config.groups.iter().filter_map(|group| Some((larger(group.profile)?, keys_of(group))));
    let of_steps = config.steps.iter().filter_map(|step| match &step.action {
        Action::Operation(operation) => Some((larger(operation.profile)?, vec![operation.key])),
        _ => None,
    });
    let mut copies = Vec::new();
    for (n, keys) in of_groups.chain(of_steps) {
        copies.resize(config.keys.preloaded(), usual as u8);
        for key in keys {
            if let Some(copies) = copies.get_mut(key.index()) {
                *copies = n.max(*copies);
            }
        }
    }
    copies
}

/// The keys of a group that may exist before the run.
fn keys_of(group: &GroupConfig) -> Vec<KeyId> {
    use KeyChoice::*;
    if let Arrival::Trace(trace) = &group.arrival {
        return trace.keys.to_vec();
    }
    let count = match &group.keys {
        New => 0,
        Only(keys) => return keys.clone(),
        Sampled { strata, .. } => strata.iter().map(|stratum| u64::from(stratum.count)).sum(),
        Uniform { count } | Sequential { count } | Latest { count, .. } | Hot { count, .. } => *count,
        Zipf { count, .. } | ZipfByRank { count, .. } | ScrambledZipf { count, .. } => *count,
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
enum Source {
    Literal(Literal, u32),
    /// Values are generated from a client group's data type and its distribution of value sizes.
    Group(Data, Rc<Sampler>),
}

/// Returns the function that creates the initial version of a key on demand.
fn maker(config: &RunConfig) -> VersionFactory {
    let sizes: Vec<Rc<Sampler>> = config.groups.iter().map(|group| Rc::new(group.value_size.compile())).collect();
    let source = |first: &FirstValue| match first {
        FirstValue::Literal(literal) => Source::Literal(literal.clone(), literal_size(config, literal)),
        FirstValue::OfGroup(id) => Source::Group(config.groups[id.index()].data, Rc::clone(&sizes[id.index()])),
    };
    let sources: Vec<(u32, Source)> =
        config.keys.initial_value_ranges().map(|(keys, first)| (keys.end, source(first))).collect();
    let draws = Keyed::new(config.seed);
    let scheme = config.node.versioning.scheme;
    let recorded = recorded_sizes(config);
    Box::new(move |key, writer| {
        let (_, source) = &sources[sources.partition_point(|(end, _)| *end <= key.0)];
        first_version((&draws, scheme), key, (source, recorded.get(key.index()).copied().flatten()), writer)
    })
}

/// The first size that a trace has for each key. Caches log a size of 0 for a miss, so that does not count.
fn recorded_sizes(config: &RunConfig) -> Vec<Option<NonZeroU32>> {
    let mut sizes = Vec::new();
    for group in &config.groups {
        let Arrival::Trace(trace) = &group.arrival else { continue };
        sizes.resize(config.keys.preloaded(), None);
        for row in trace.rows.iter() {
            if let Some(unknown @ None) = sizes.get_mut(trace.keys[row.key as usize].index()) {
                *unknown = row.size.and_then(NonZeroU32::new);
            }
        }
    }
    sizes
}

/// Creates the initial version of a key, as if `writer` had coordinated its write.
fn first_version(
    (draws, scheme): (&Keyed, Scheme),
    key: KeyId,
    (source, recorded_size): (&Source, Option<NonZeroU32>),
    writer: NodeId,
) -> Version {
    let write = WriteId::of_initial_value(key);
    let (value, size) = match source {
        Source::Literal(literal, size) => (literal_value(literal, write.0, MergeRule::SetUnion), *size),
        Source::Group(data, sizes) => {
            let drawn = sizes.sample(draws.bits(Purpose::ValueSize, write.0, tag(0, 0, 0))).min(VALUE_BYTES_MAX) as u32;
            let value = match *data {
                Data::Blob(_) => Value::Blob(write.0),
                // A set, such as a shopping cart, begins empty, and a counter begins at 0.
                Data::Set(rule) => Value::Set(SetValue::from_items(&[], write.0, rule).into()),
                Data::Counter(_) => Value::Tombstone.with_amount(write.0, 0),
            };
            let size = recorded_size.map_or(drawn, u32::from).max(value.bytes().unwrap_or(0));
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

/// The size of a literal in bytes.
pub(super) fn literal_size(config: &RunConfig, literal: &Literal) -> u32 {
    let bytes = |text: u32| config.texts[text as usize].len() as u32;
    match literal {
        Literal::Text(text) => bytes(*text),
        Literal::Set(items) => items.iter().map(|&item| bytes(item) + 1).sum(),
    }
}
