//! The key ranges of a ring, their owners, and the few keys that represent their data.
//!
//! A throttled sender sends a batch and then waits for as long as the batch takes, so a key arrives at the start of its
//! time slot. A range is therefore a sequence of keys: one for each piece, with that piece's size, and an empty one at
//! the end. The arrival of a key proves that the previous piece is complete, and the last key proves that the whole
//! range is.

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::{InitialValue, KeyPosition, KnownKeys, Literal};
use dynamo_sim_core::kernel::{KeyId, Map, SegmentId};
use dynamo_sim_core::ring::Layout;

/// The ring's data is split into at least this many pieces per member. Each piece is represented by one key.
const PIECES_PER_MEMBER: f64 = 4.0;
/// The size of the largest piece, in steps of `STEP_BYTES`.
const MAX_PIECE_STEPS: f64 = 32.0;
/// The unit of piece sizes. It is large compared with a key's headers.
const STEP_BYTES: usize = 512;
/// The approximate overhead of a key in a batch, besides its value.
const HEADER_BYTES: usize = 50;

/// The amount of data that decides which ranges are empty if the scenario gives none: a petabyte.
const ASSUMED_DATA_BYTES: f64 = 1e15;
/// Only a range below this fraction of the mean size can count as empty, so that little data does not empty the ring.
const NEGLIGIBLE_RANGE: f64 = 1e-3;

/// A set of nodes that jointly own some ranges.
#[derive(Clone, Debug)]
pub(super) struct OwnerSet {
    /// Node indices in ascending order.
    pub owners: Vec<usize>,
    /// The owners, each repeated as often as its response counts, since a node may have several vnodes of a range.
    pub votes: Vec<usize>,
    /// The fraction of all data that this set owns.
    pub data_fraction: f64,
}

/// A part of the ring with one preference list.
#[derive(Clone, Debug)]
pub(super) struct KeyRange {
    /// The index of the range's owners in `RangeTable::sets`.
    pub set: usize,
    /// The first node of its preference list.
    pub primary: usize,
    /// The fraction of all data in this range.
    pub data_fraction: f64,
    pub position: u128,
    pub keys: std::ops::Range<u32>,
}

/// A key that represents part of a range.
#[derive(Clone, Copy, Debug)]
pub(super) struct SampleKey {
    pub range: usize,
    /// The fraction of all data that is lost with this key.
    pub data_fraction: f64,
    pub bytes: usize,
}

#[derive(Clone, Debug)]
pub(super) struct RangeTable {
    pub all: Vec<KeyRange>,
    pub sets: Vec<OwnerSet>,
    /// Indexed by key.
    pub sample_keys: Vec<SampleKey>,
    /// For each node, the ranges that it owns.
    pub owned: Vec<Vec<usize>>,
    /// Indices of the initial members.
    pub members: Vec<usize>,
    /// Whether the ring has nodes or vnodes beyond a range's owners, which could act as stand-ins.
    pub has_stand_ins: bool,
}

impl RangeTable {
    /// Builds the ranges of the initial ring that hold some of `data_bytes`. If the size is unknown (0), each range has
    /// a single empty key.
    pub(super) fn new(layout: &Layout, data_bytes: f64) -> RangeTable {
        let has_data = data_bytes > 0.0;
        // A range that is more likely than not to be without a single byte loses nothing when its owners fail.
        let empty_share = std::f64::consts::LN_2 / if has_data { data_bytes } else { ASSUMED_DATA_BYTES };
        let min_share = empty_share.min(NEGLIGIBLE_RANGE / f64::from(layout.segments()));
        let members = &layout.config().initial_members;
        let ring = layout.initial_ring(members);
        let largest_piece = (1.0 / (PIECES_PER_MEMBER * members.len() as f64)).min(2.0 / f64::from(layout.segments()));
        let mut all = Vec::new();
        let mut samples = Vec::new();
        let mut sets = Vec::new();
        let mut set_indices = Map::<Vec<usize>, usize>::default();
        let mut owned = vec![Vec::new(); layout.config().nodes.len()];
        for segment in (0..layout.segments()).map(SegmentId) {
            let range = all.len();
            let share = layout.share_of(segment);
            if share < min_share {
                continue;
            }
            let first_key = samples.len() as u32;
            if has_data {
                let pieces = (share / largest_piece).ceil().max(1.0);
                let share = share / pieces;
                let last = pieces as usize;
                let bytes = (share / largest_piece * MAX_PIECE_STEPS).round() as usize * STEP_BYTES;
                // On average, half of the piece in transit has already arrived, so the first and the last key each
                // stand for half a piece.
                samples.extend((0..=last).map(|key| SampleKey {
                    range,
                    data_fraction: if key == 0 || key == last { share / 2.0 } else { share },
                    bytes: if key == last { 0 } else { bytes },
                }));
            } else {
                samples.push(SampleKey { range, data_fraction: share, bytes: 0 });
            }
            let mut votes: Vec<usize> =
                ring.votes_of(segment, ring.replicas()).iter().map(|node| node.index()).collect();
            let primary = votes[0];
            votes.sort_unstable();
            let mut owners = votes.clone();
            owners.dedup();
            for &owner in &owners {
                owned[owner].push(range);
            }
            let set = *set_indices.entry(votes.clone()).or_insert(sets.len());
            if set == sets.len() {
                sets.push(OwnerSet { owners, votes, data_fraction: 0.0 });
            }
            sets[set].data_fraction += share;
            all.push(KeyRange {
                set,
                primary,
                data_fraction: share,
                position: layout.middle_of(segment),
                keys: first_key..samples.len() as u32,
            });
        }
        let has_stand_ins = members.len() > sets[0].votes.len() || layout.config().has_vnodes();
        RangeTable {
            all,
            sets,
            has_stand_ins,
            sample_keys: samples,
            owned,
            members: members.iter().map(|node| node.index()).collect(),
        }
    }

    /// Returns the owners of the range with this index.
    pub(super) fn owners(&self, range: usize) -> &[usize] {
        &self.sets[self.all[range].set].owners
    }

    /// Returns, for each node, the fraction of all data that it stores.
    pub(super) fn node_data_fractions(&self) -> Vec<f64> {
        self.owned.iter().map(|owned| owned.iter().map(|&range| self.all[range].data_fraction).sum()).collect()
    }

    /// Returns the number of replicas per key.
    pub(super) fn replication_factor(&self) -> usize {
        self.sets[0].votes.len()
    }

    /// Returns the size of one copy of all keys, as a throttle counts it.
    pub(super) fn total_bytes(&self) -> f64 {
        self.sample_keys.iter().map(|sample| (sample.bytes + HEADER_BYTES) as f64).sum()
    }

    /// Builds the keys of a run and their values. The keys of a range share one ring position, so that the tokens of
    /// spare nodes do not separate them and they are transferred in order.
    pub(super) fn build_keys(&self) -> (KnownKeys, Vec<String>) {
        let mut keys = KnownKeys::default();
        let mut by_size = BTreeMap::<usize, Vec<KeyId>>::new();
        keys.add_counted("k", self.sample_keys.len() as u32);
        for (sample, key) in self.sample_keys.iter().zip((0..).map(KeyId)) {
            keys.put(key, KeyPosition::At(self.all[sample.range].position));
            by_size.entry(sample.bytes).or_default().push(key);
        }
        let mut texts = Vec::new();
        for (bytes, key_ids) in by_size {
            keys.preload(key_ids, InitialValue::Literal(Literal::Text(texts.len() as u32)));
            texts.push("x".repeat(bytes));
        }
        (keys, texts)
    }
}
