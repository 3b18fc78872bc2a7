//! The fixed part of the ring: the tokens of every node that may ever join, and the segments.
//!
//! Dynamo §6.2 describes three partitioning strategies; the first is plain consistent hashing. Tokens are a function of
//! the seed and the node, never of the order of joins, and the tokens of all nodes bound the segments, so no segment
//! ever splits. The membership is not part of the layout.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

use std::collections::BTreeMap;

use crate::kernel::ids::{NodeId, SegmentId};
use crate::kernel::mutant::{self, Mutant};
use crate::kernel::rng::{Purpose, Stream};

use super::custom::CustomPlacement;
use super::hash::{HashKind, position};

/// The properties of a node that placement depends on.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct NodeSpec {
    /// The node's capacity relative to other nodes. With 0 the node stores no data and only coordinates requests.
    pub capacity: f64,
    /// The number of the node's rack, which is unique across all regions.
    pub rack: u32,
    pub region: u32,
}

/// Which range a key belongs to if its position equals a token.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Boundary {
    /// A key belongs to the first token at or after its position, so a range is (predecessor, token].
    AtOrAfter,
    /// A key belongs to "the first node with a position larger than the item's position" (Dynamo §4.2), so a range is
    /// [predecessor, token).
    After,
}

/// The failure domains over which a preference list spreads the replicas.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Spread {
    /// Replicas go to distinct regions first, and then to distinct racks, as far as possible.
    Regions,
    /// Replicas go to distinct racks as far as possible. Regions are ignored.
    Racks,
    /// Replicas go to distinct physical nodes. Racks and regions are ignored.
    Nodes,
    /// The replicas are the next N partitions, and the stand-ins are the partitions after them, even if one node owns
    /// several (Riak's vnodes). This acts as [`Spread::Nodes`] unless nodes own equal partitions and regions have no
    /// replication factors of their own.
    Partitions,
}

impl Spread {
    /// Returns whether the placement of replicas is rack-aware.
    pub fn minds_racks(self) -> bool {
        matches!(self, Spread::Regions | Spread::Racks)
    }
}

/// How many equal partitions there are.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PartitionCount {
    /// The number of partitions for each initial member that stores data.
    PerNode(u32),
    /// The total number of partitions in the ring.
    Partitions(u32),
}

/// How equal partitions are first assigned to nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Assignment {
    /// Each node gets its fair number of partitions, at random places on the ring.
    Random,
    /// Partitions are dealt to the nodes round robin.
    Striped,
    /// Riak's claim algorithm assigns the partitions, also after joins and leaves. It has no weights, so
    /// [`Assignment::Striped`] is used if the nodes' weights differ.
    Claimed,
}

/// The partitioning strategy: how the key space is divided among nodes (Dynamo §6.2).
#[derive(Clone, PartialEq, Debug)]
pub enum RingKind {
    /// Dynamo's strategy 1: each node has random tokens, and the tokens are the boundaries of the key ranges.
    RandomTokens {
        /// The number of tokens that a node of mean capacity gets.
        per_node: u32,
    },
    /// Dynamo's strategy 2: the key space is split into equal partitions, and random tokens decide which nodes store
    /// each partition.
    RandomTokensOverPartitions {
        /// The number of tokens that a node of mean capacity gets.
        per_node: u32,
        /// The number of partitions.
        partitions: u32,
    },
    /// Dynamo's strategy 3: each node owns about the same number of equal partitions.
    EqualPartitions {
        /// The number of partitions, either in total or for each node.
        by: PartitionCount,
        assignment: Assignment,
    },
    /// Strategy 1 with explicit tokens for each node. A node that joins later and is not listed gets random tokens, as
    /// many as the listed nodes have on average.
    Tokens(BTreeMap<NodeId, Vec<u128>>),
    /// Strategy 3 with an explicit owner for each partition.
    Owners(Vec<NodeId>),
    /// A key goes to its hash modulo the number of members. This is the baseline without consistent hashing, in which a
    /// join or leave moves nearly every key.
    Modulo,
}

/// The settings that decide which nodes store which keys.
#[derive(Clone, PartialEq, Debug)]
pub struct Config {
    /// All nodes of the run, indexed by id: the initial members, and the spares that may join later.
    pub nodes: Vec<NodeSpec>,
    /// The partitioning strategy.
    pub kind: RingKind,
    /// The hash function that maps a key to its position on the ring.
    pub hash: HashKind,
    pub boundary: Boundary,
    pub spread: Spread,
    /// Whether a node gets tokens or partitions in proportion to its capacity. Otherwise all nodes that store data have
    /// equal weight.
    pub by_capacity: bool,
    /// N: the number of replicas.
    pub replicas: u32,
    /// The seed of the run, from which random tokens and assignments are drawn.
    pub seed: u64,
    /// The nodes that are members when the run starts.
    pub initial_members: Vec<NodeId>,
}

impl Config {
    /// Returns whether one physical node may count as several replicas of a key, as with Riak's vnodes.
    pub fn has_vnodes(&self) -> bool {
        self.spread == Spread::Partitions && matches!(self.kind, RingKind::EqualPartitions { .. } | RingKind::Owners(_))
    }
}

/// A range of the circle: (start, end] with [`Boundary::AtOrAfter`], and [start, end) with [`Boundary::After`]. Equal
/// ends denote the whole circle.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Bounds {
    /// The position at which the range begins, going clockwise.
    pub start: u128,
    /// The position at which the range ends. It is below `start` if the range wraps around zero.
    pub end: u128,
}

/// How the hash circle is divided into segments.
#[derive(Clone, PartialEq, Debug)]
enum Segmentation {
    /// The sorted positions of all tokens. Segment i runs from position i - 1 to position i.
    Tokens(Vec<u128>),
    /// The circle is divided into this number of equal segments, starting at position 0.
    Equal(u32),
    /// A key's segment is its position modulo this number.
    Residues(u32),
}

/// The part of the ring that membership does not change: the tokens of every node that may ever join, and the division
/// of the circle into segments. A segment is the smallest key range whose replicas can differ from its neighbours'.
#[derive(Clone, PartialEq, Debug)]
pub struct Layout {
    pub(super) config: Config,
    per_region: Vec<u32>,
    pub(super) custom: Option<CustomPlacement>,
    segmentation: Segmentation,
    /// The tokens of all nodes, members or not, sorted by position. Empty if the strategy uses no tokens.
    pub(super) tokens: Vec<(u128, NodeId)>,
    /// One copy of this layout for each change of the replication factor during the run. Rings that were built earlier
    /// keep their factor.
    pub(super) replication_epochs: Vec<Layout>,
}

impl Layout {
    /// Returns whether the layout was built from this configuration, per-region replication factors and placement.
    pub(crate) fn matches_config(&self, config: &Config, per_region: &[u32], custom: Option<&CustomPlacement>) -> bool {
        self.config == *config && self.per_region == per_region && self.custom.as_ref() == custom
    }

    /// Generates the tokens of all nodes, and divides the circle into segments.
    ///
    /// # Panics
    /// If no initial member stores data, or the configuration has no partitions or tokens.
    pub fn new(config: Config) -> Layout {
        let holders = config.initial_members.iter().filter(|&&m| config.nodes[m.index()].capacity > 0.0).count() as u32;
        assert!(holders > 0, "a ring needs a member that holds data");
        let tokens = generate_tokens(&config);
        let segmentation = match &config.kind {
            RingKind::RandomTokens { .. } | RingKind::Tokens(_) => {
                let mut ends: Vec<u128> = tokens.iter().map(|&(token, _)| token).collect();
                ends.dedup();
                assert!(!ends.is_empty(), "a ring of tokens has a token");
                Segmentation::Tokens(ends)
            }
            RingKind::RandomTokensOverPartitions { partitions, .. } => Segmentation::Equal(*partitions),
            RingKind::EqualPartitions { by: PartitionCount::PerNode(count), .. } => {
                Segmentation::Equal(count * holders)
            }
            RingKind::EqualPartitions { by: PartitionCount::Partitions(count), .. } => Segmentation::Equal(*count),
            RingKind::Owners(owners) => Segmentation::Equal(owners.len() as u32),
            RingKind::Modulo => Segmentation::Residues(modulus(
                holders,
                config.nodes.iter().filter(|n| n.capacity > 0.0).count() as u32,
            )),
        };
        let layout = Layout {
            config,
            per_region: Vec::new(),
            custom: None,
            segmentation,
            tokens,
            replication_epochs: Vec::new(),
        };
        assert!(layout.segments() > 0, "a ring has at least one segment");
        layout
    }

    /// Places `copies[region]` replicas in each region, as Cassandra's `NetworkTopologyStrategy` does. A region with
    /// too few nodes has one replica on each node. An empty slice keeps the single replication factor of a new layout.
    ///
    /// # Panics
    /// If the copies do not add up to [`Config::replicas`].
    pub fn with_copies_per_region(self, copies: &[u32]) -> Layout {
        assert!(copies.is_empty() || copies.iter().sum::<u32>() == self.config.replicas, "the copies add up to N");
        Layout { per_region: copies.to_vec(), ..self }
    }

    /// Takes the preference lists from `custom`, if there is one. The configuration must then have its
    /// [`ring_kind`](CustomPlacement::ring_kind).
    pub fn with_custom_placement(self, custom: Option<CustomPlacement>) -> Layout {
        Layout { custom, ..self }
    }

    /// Adds a copy of the layout with a new replication factor (an epoch), and returns the epoch's index.
    pub(crate) fn add_replication_epoch(&mut self, replicas: u32, per_region: &[u32]) -> u32 {
        let config = Config { replicas, ..self.config.clone() };
        let segmentation = self.segmentation.clone();
        let tokens = self.tokens.clone();
        self.replication_epochs.push(Layout {
            config,
            per_region: per_region.to_vec(),
            custom: self.custom.clone(),
            segmentation,
            tokens,
            replication_epochs: Vec::new(),
        });
        self.replication_epochs.len() as u32 - 1
    }

    /// Returns the layout with the most recently set replication factor.
    pub(crate) fn latest(&self) -> &Layout {
        self.replication_epochs.last().unwrap_or(self)
    }

    /// Returns the replication factor of each region. Empty if one factor applies to the whole cluster.
    pub fn per_region(&self) -> &[u32] {
        &self.per_region
    }

    pub fn config(&self) -> &Config {
        &self.config
    }

    /// Returns the number of segments into which the hash circle is divided.
    pub fn segments(&self) -> u32 {
        match &self.segmentation {
            Segmentation::Tokens(ends) => ends.len() as u32,
            Segmentation::Equal(count) | Segmentation::Residues(count) => *count,
        }
    }

    /// Hashes a key to its position on the circle.
    pub fn position(&self, key: &[u8]) -> u128 {
        position(self.config.hash, key)
    }

    /// Returns the segment that contains `position`.
    pub fn segment_of(&self, position: u128) -> SegmentId {
        let segment = match (&self.segmentation, self.config.boundary) {
            (Segmentation::Tokens(ends), _)
                if mutant::is(Mutant::RING_DOES_NOT_WRAP) && ends.last().is_some_and(|&last| position > last) =>
            {
                ends.len() - 1
            }
            (Segmentation::Tokens(ends), Boundary::AtOrAfter) => {
                ends.partition_point(|&end| end < position) % ends.len()
            }
            (Segmentation::Tokens(ends), Boundary::After) => ends.partition_point(|&end| end <= position) % ends.len(),
            // A position p lies in (start, end] exactly if p - 1 lies in [start, end).
            (Segmentation::Equal(count), Boundary::AtOrAfter) => {
                partition_of(position.wrapping_sub(1), *count) as usize
            }
            (Segmentation::Equal(count), Boundary::After) => partition_of(position, *count) as usize,
            (Segmentation::Residues(count), _) => (position % u128::from(*count)) as usize,
        };
        SegmentId(segment as u32)
    }

    /// Returns the positions at which a segment starts and ends. The segments of [`RingKind::Modulo`] are not
    /// contiguous, so there both bounds are the segment's smallest position.
    pub fn segment_bounds(&self, segment: SegmentId) -> Bounds {
        let i = segment.index();
        match &self.segmentation {
            Segmentation::Tokens(ends) => Bounds { start: ends[(i + ends.len() - 1) % ends.len()], end: ends[i] },
            Segmentation::Equal(count) => Bounds {
                start: partition_start(segment.0, *count),
                end: partition_start((segment.0 + 1) % count, *count),
            },
            Segmentation::Residues(_) => Bounds { start: u128::from(segment.0), end: u128::from(segment.0) },
        }
    }

    /// Returns a position in the middle of a segment.
    pub fn middle_of(&self, segment: SegmentId) -> u128 {
        let Bounds { start, end } = self.segment_bounds(segment);
        if let Segmentation::Residues(_) = self.segmentation {
            return start;
        }
        let length = end.wrapping_sub(start);
        let half = match (length, self.config.boundary) {
            (0, _) => 1 << 127,
            (_, Boundary::AtOrAfter) => length - length / 2,
            (_, Boundary::After) => length / 2,
        };
        start.wrapping_add(half)
    }

    /// Returns the number of positions in a segment, with 0 denoting the whole circle (2^128). For
    /// [`RingKind::Modulo`], the result is accurate to one position.
    pub(super) fn segment_len(&self, segment: SegmentId) -> u128 {
        match self.segmentation {
            Segmentation::Residues(count) => {
                partition_start((segment.0 + 1) % count, count).wrapping_sub(partition_start(segment.0, count))
            }
            Segmentation::Tokens(_) | Segmentation::Equal(_) => {
                let Bounds { start, end } = self.segment_bounds(segment);
                end.wrapping_sub(start)
            }
        }
    }

    /// Returns the fraction of the key space that a segment covers. The fractions of all segments add up to 1.
    pub fn share_of(&self, segment: SegmentId) -> f64 {
        match self.segment_len(segment) {
            0 => 1.0,
            length => length as f64 / 2.0 / (1u128 << 127) as f64,
        }
    }

    /// Returns the weight of a node in the distribution of tokens or partitions; 0 if it holds no data.
    pub(super) fn weight(&self, node: NodeId) -> f64 {
        let capacity = self.config.nodes[node.index()].capacity;
        if self.config.by_capacity || capacity == 0.0 { capacity } else { 1.0 }
    }

    /// Returns whether a node holds data when it is a member.
    pub(super) fn holds_data(&self, node: NodeId) -> bool {
        self.config.nodes[node.index()].capacity > 0.0
    }

    /// Returns whether the tokens of the members bound the ranges (strategy 1).
    pub(super) fn ranges_follow_tokens(&self) -> bool {
        matches!(self.segmentation, Segmentation::Tokens(_))
    }
}

fn generate_tokens(config: &Config) -> Vec<(u128, NodeId)> {
    let nodes = || (0..config.nodes.len() as u32).map(NodeId);
    let mut tokens = Vec::new();
    let mut generate = |node: NodeId, count: u32| {
        let mut stream_id = node.0;
        if mutant::is(Mutant::TOKENS_FOLLOW_JOIN_ORDER) {
            let join_index = config.initial_members.iter().position(|&member| member == node);
            stream_id = join_index.map_or(stream_id, |join_index| join_index as u32);
        }
        let mut stream = Stream::new(config.seed, Purpose::Placement, u64::from(stream_id));
        for _ in 0..count {
            let high = u128::from(stream.bits());
            tokens.push((high << 64 | u128::from(stream.bits()), node));
        }
    };
    for (node, count) in nodes().zip(generated_token_counts(config)).filter(|(_, count)| *count > 0) {
        generate(node, count);
    }
    if let RingKind::Tokens(explicit) = &config.kind {
        tokens.extend(explicit.iter().flat_map(|(&node, positions)| positions.iter().map(move |&token| (token, node))));
    }
    tokens.sort_unstable();
    tokens
}

/// Returns the number of tokens to generate for each node, which is 0 for a node with explicit tokens.
pub(super) fn generated_token_counts(config: &Config) -> Vec<u32> {
    let nodes = (0..).map(NodeId).zip(&config.nodes);
    match &config.kind {
        RingKind::RandomTokens { per_node } | RingKind::RandomTokensOverPartitions { per_node, .. } => {
            let mean = mean_capacity(config);
            let count = |capacity: f64| {
                if capacity == 0.0 {
                    0
                } else if config.by_capacity {
                    ((f64::from(*per_node) * capacity / mean).round() as u32).max(1)
                } else {
                    *per_node
                }
            };
            nodes.map(|(_, spec)| count(spec.capacity)).collect()
        }
        RingKind::Tokens(explicit) => {
            let listed: usize = explicit.values().map(Vec::len).sum();
            let average = (listed / explicit.len().max(1)).max(1) as u32;
            let is_spare = |node: NodeId| !explicit.contains_key(&node) && !config.initial_members.contains(&node);
            nodes.map(|(node, spec)| if is_spare(node) && spec.capacity > 0.0 { average } else { 0 }).collect()
        }
        RingKind::EqualPartitions { .. } | RingKind::Owners(_) | RingKind::Modulo => vec![0; config.nodes.len()],
    }
}

/// Returns the mean capacity of the initial members that store data.
fn mean_capacity(config: &Config) -> f64 {
    let capacities: Vec<f64> =
        config.initial_members.iter().map(|m| config.nodes[m.index()].capacity).filter(|&c| c > 0.0).collect();
    capacities.iter().sum::<f64>() / capacities.len() as f64
}

/// Chooses the number of segments of a modulo ring. To represent `hash mod S` exactly, the number is a multiple of
/// every cluster size S from `members` to `max_members`, and of smaller sizes while it stays small.
fn modulus(members: u32, max_members: u32) -> u32 {
    const MAX_SEGMENTS: u64 = 1 << 20;
    const PREFERRED_MAX_SEGMENTS: u64 = 1 << 16;
    let mut classes = 1u64;
    for size in u64::from(members)..=u64::from(max_members) {
        classes = lcm(classes, size);
        if classes > MAX_SEGMENTS {
            // The exact multiple is too large. The low 20 bits of a position then serve as the hash, which is uneven by
            // one part in 2^20 / S.
            return MAX_SEGMENTS as u32;
        }
    }
    for size in (1..u64::from(members)).rev() {
        let finer = lcm(classes, size);
        if finer <= PREFERRED_MAX_SEGMENTS {
            classes = finer;
        }
    }
    classes as u32
}

fn lcm(a: u64, b: u64) -> u64 {
    let (mut x, mut y) = (a, b);
    while y > 0 {
        (x, y) = (y, x % y);
    }
    a / x * b
}

/// Returns the index of the partition that contains `position`, among `count` equal partitions:
/// `floor(position × count / 2^128)`.
fn partition_of(position: u128, count: u32) -> u32 {
    let count = u128::from(count);
    let high = position >> 64;
    let low = position & u128::from(u64::MAX);
    ((high * count + ((low * count) >> 64)) >> 64) as u32
}

/// Returns the first position of partition `index`, among `count` equal partitions: `ceil(index × 2^128 / count)`.
fn partition_start(index: u32, count: u32) -> u128 {
    // With 2^128 = quotient × count + remainder, only one slow 128-bit division is needed.
    let quotient = u128::MAX / u128::from(count);
    let remainder = (u128::MAX % u128::from(count)) as u64 + 1;
    let carried = (u64::from(index) * remainder).div_ceil(u64::from(count));
    u128::from(index) * quotient + u128::from(carried)
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Returns a configuration in which all nodes are members, have equal capacity and share one rack.
    pub(in super::super) fn config(nodes: u32, kind: RingKind) -> Config {
        Config {
            nodes: vec![NodeSpec { capacity: 1.0, rack: 0, region: 0 }; nodes as usize],
            kind,
            hash: HashKind::Md5,
            boundary: Boundary::AtOrAfter,
            spread: Spread::Regions,
            by_capacity: true,
            replicas: 3,
            seed: 1,
            initial_members: (0..nodes).map(NodeId).collect(),
        }
    }

    fn equal_partitions(by: PartitionCount) -> RingKind {
        RingKind::EqualPartitions { by, assignment: Assignment::Random }
    }

    #[test]
    fn key_maps_to_containing_segment() {
        let layout = Layout::new(config(4, equal_partitions(PartitionCount::PerNode(8))));
        assert_eq!(layout.segments(), 32);
        let key_position = layout.position(b"cart_123");
        let segment = layout.segment_of(key_position);
        assert_eq!(
            segment,
            SegmentId((key_position >> 123) as u32),
            "one of 32 equal partitions is the high five bits"
        );
        let Bounds { start, end } = layout.segment_bounds(segment);
        assert!(start < key_position && key_position <= end);
    }

    #[test]
    fn partitions_cover_circle_for_any_count() {
        for boundary in [Boundary::AtOrAfter, Boundary::After] {
            for count in [1, 2, 3, 7, 18, 1000] {
                let layout =
                    Layout::new(Config { boundary, ..config(1, equal_partitions(PartitionCount::Partitions(count))) });
                for segment in (0..count).map(SegmentId) {
                    let Bounds { start, end } = layout.segment_bounds(segment);
                    let (first, last) = match boundary {
                        Boundary::AtOrAfter => (start.wrapping_add(1), end),
                        Boundary::After => (start, end.wrapping_sub(1)),
                    };
                    assert_eq!((layout.segment_of(first), layout.segment_of(last)), (segment, segment));
                    assert!((layout.share_of(segment) * f64::from(count) - 1.0).abs() < 1e-12);
                }
            }
        }
    }

    #[test]
    fn node_tokens_are_independent_of_cluster_size() {
        let tokens = |nodes| {
            let layout = Layout::new(config(nodes, RingKind::RandomTokens { per_node: 16 }));
            layout.tokens.iter().filter(|(_, node)| *node == NodeId(1)).map(|&(token, _)| token).collect::<Vec<_>>()
        };
        assert_eq!(tokens(2).len(), 16);
        assert_eq!(tokens(2), tokens(20));
    }

    #[test]
    fn token_count_scales_with_capacity_and_is_at_least_one() {
        let mut config = config(4, RingKind::RandomTokens { per_node: 10 });
        for (spec, capacity) in config.nodes.iter_mut().zip([1.0, 2.95, 0.05, 0.0]) {
            spec.capacity = capacity;
        }
        let layout = Layout::new(config);
        let counts = [0, 1, 2, 3].map(|n| layout.tokens.iter().filter(|(_, node)| *node == NodeId(n)).count());
        assert_eq!(counts, [8, 22, 1, 0], "the mean is 4/3");
    }

    #[test]
    fn spare_without_explicit_tokens_gets_average_count() {
        let explicit = BTreeMap::from([(NodeId(0), vec![10, 20, 30]), (NodeId(1), vec![15])]);
        let mut config = config(3, RingKind::Tokens(explicit));
        config.initial_members.pop();
        let layout = Layout::new(config);
        assert_eq!(layout.segments(), 6);
        assert_eq!(layout.segment_bounds(SegmentId(1)), Bounds { start: 10, end: 15 });
    }

    #[test]
    fn modulus_is_capped_lcm_of_cluster_sizes() {
        assert_eq!(modulus(3, 4), lcm_of(1..=4));
        assert_eq!(modulus(10, 11), lcm_of(1..=11));
        assert_eq!(modulus(50, 100), 1 << 20, "capped");
        assert_eq!(modulus(1, 1), 1);
    }

    fn lcm_of(range: std::ops::RangeInclusive<u64>) -> u32 {
        range.fold(1, lcm) as u32
    }
}
