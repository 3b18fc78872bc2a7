//! The keys of a run: their names, positions and initial values.

use crate::kernel::ids::{ActorId, KeyId, NodeId};
use crate::kernel::rng::{Keyed, Purpose, tag};
use crate::kernel::sampler::Sampler;
use crate::node::Node;
use crate::node::commons::Commons;
use crate::ring::{Directory, View};
use crate::version::{Clock, Dot, Entry, MergeRule, Parts, Scheme, SetValue, VALUE_BYTES_MAX, Value, Version, WriteId};
use crate::workload::config::Data;

use super::config::RunConfig;
use super::known_keys::{FirstValue, Literal, Place};

/// Places the keys of the scenario and stores their initial values at all their replicas. Returns the initial values,
/// which every client knows.
pub(super) fn place(
    config: &RunConfig,
    commons: &mut Commons,
    view: &View,
    nodes: &mut [Node],
) -> Vec<Option<Version>> {
    let placement = commons.placement(view);
    let known = &config.keys;
    let position = |(hash, key)| match known.place(key) {
        Place::Hash => hash,
        Place::At(position) => position,
        Place::First(node) => commons
            .layout
            .position_owned_by(&placement.ring, node)
            .expect("the scenario names a node that owns a range"),
    };
    let keys = (0..known.count()).map(KeyId);
    let positions = config.precomputed.hashes(config).into_iter().zip(keys.clone()).map(position).collect();
    commons.keys = Directory::new(&commons.layout, positions);
    let n = u32::from(config.node.n);
    let mut counts = vec![0; nodes.len()];
    for key in keys.clone().filter(|key| known.first_value(*key).is_some()) {
        placement.ring.replicas_of(commons.keys.segment(key), n).iter().for_each(|node| counts[node.index()] += 1);
    }
    nodes.iter_mut().zip(counts).for_each(|(node, count)| node.expect(count));
    let sizes: Vec<Sampler> = config.groups.iter().map(|group| group.value_size.compile()).collect();
    let preload = |key| {
        let replicas = placement.ring.replicas_of(commons.keys.segment(key), n);
        let writer = replicas.first().copied().unwrap_or(NodeId(0));
        let version = first_version(config, &sizes, key, known.first_value(key)?, writer);
        for node in replicas {
            nodes[node.index()].preload(commons, key, &version);
        }
        Some(version)
    };
    keys.map(preload).collect()
}

/// Adds a new key.
pub(super) fn new_key(config: &RunConfig, commons: &mut Commons) -> KeyId {
    let name = config.keys.name(KeyId(commons.keys.len()));
    let position = commons.layout.position(name.as_bytes());
    commons.keys.add(&commons.layout, position)
}

/// The initial version of a key, as if coordinated by this node. `sizes` are those of values by group.
fn first_version(config: &RunConfig, sizes: &[Sampler], key: KeyId, first: &FirstValue, writer: NodeId) -> Version {
    let write = WriteId::of_initial_value(key);
    let (value, size) = match first {
        FirstValue::Literal(literal) => {
            let value = literal_value(literal, write.0, MergeRule::SetUnion);
            let size = literal_size(config, literal);
            (value, size)
        }
        FirstValue::OfGroup(id) => {
            let group = &config.groups[id.index()];
            let bits = Keyed::new(config.seed).bits(Purpose::ValueSize, write.0, tag(0, 0, 0));
            let drawn = sizes[id.index()].sample(bits).min(VALUE_BYTES_MAX) as u32;
            let value = match group.data {
                Data::Blob(_) => Value::Blob(write.0),
                // A cart begins empty, a counter at 0.
                Data::Set(rule) => Value::Set(SetValue::from_items(&[], write.0, rule).into()),
                Data::Counter(_) => Value::Tombstone.with_amount(write.0, 0),
            };
            let size = drawn.max(value.bytes().unwrap_or(0));
            (value, size)
        }
    };
    let actor = ActorId::new(writer, 0);
    let clock = match config.node.versioning.scheme {
        Scheme::VectorClock { .. } => Clock::from_entries([Entry { actor, counter: 1, at_ms: 0 }]),
        Scheme::Dotted | Scheme::LastWriteWins => Clock::new(),
    };
    Version::new(
        config.node.versioning.scheme,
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

/// The value of a literal.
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
