//! What keys hold before a run begins. There may be millions, and most are never asked for: a version is made when somebody
//! first looks at it, and is shared by all its replicas.

use std::cell::OnceCell;
use std::rc::Rc;

use crate::kernel::ids::{KeyId, NodeId, SegmentId};
use crate::ring::{Directory, Ring};
use crate::store::Table;
use crate::version::Version;
use crate::version::siblings::versions_hash;

/// Makes the initial version of a key, as if this node had coordinated it.
pub(crate) type Make = Box<dyn Fn(KeyId, NodeId) -> Version>;

/// In the place of the segment of a key that has no initial value.
pub(crate) const NO_VALUE: SegmentId = SegmentId(u32::MAX);

/// The initial values of a run, and the nodes that begin with them.
pub(crate) struct InitialValues {
    /// By key.
    segments: Vec<SegmentId>,
    versions: Vec<OnceCell<Version>>,
    ring: Rc<Ring>,
    make: Make,
    /// By key, once a Merkle tree needs them.
    hashes: OnceCell<Vec<u64>>,
    /// The keys of each node in order, once somebody goes through a table.
    by_node: OnceCell<Vec<Vec<KeyId>>>,
}

impl InitialValues {
    /// `segments` says where each key lies; its owners on the ring hold it.
    pub fn new(segments: Vec<SegmentId>, ring: Rc<Ring>, make: Make) -> InitialValues {
        let versions = vec![OnceCell::new(); segments.len()];
        InitialValues { segments, versions, ring, make, hashes: OnceCell::new(), by_node: OnceCell::new() }
    }

    /// Whether no key has a value.
    pub fn is_empty(&self) -> bool {
        self.segments.is_empty()
    }

    /// The keys that have a value, in order.
    pub fn keys(&self) -> impl Iterator<Item = KeyId> {
        (0..self.segments.len() as u32).map(KeyId).filter(|&key| self.segment(key).is_some())
    }

    fn segment(&self, key: KeyId) -> Option<SegmentId> {
        self.segments.get(key.index()).copied().filter(|&segment| segment != NO_VALUE)
    }

    /// The nodes that begin with the keys of a segment.
    #[inline]
    pub fn holders_of(&self, segment: SegmentId) -> &[NodeId] {
        self.ring.replicas_of(segment, self.ring.replicas())
    }

    /// The nodes that begin with a key.
    pub fn holders(&self, key: KeyId) -> &[NodeId] {
        self.segment(key).map_or(&[], |segment| self.holders_of(segment))
    }

    /// The initial value of a key.
    pub fn of(&self, key: KeyId) -> Option<&Version> {
        self.segment(key)?;
        Some(self.versions[key.index()].get_or_init(|| self.made(key)))
    }

    /// The same, if this node begins with it.
    #[inline]
    pub fn at(&self, node: NodeId, key: KeyId) -> Option<&Version> {
        let is_held = self.holders_of(self.segment(key)?).contains(&node);
        is_held.then(|| self.versions[key.index()].get_or_init(|| self.made(key)))
    }

    #[inline(never)]
    fn made(&self, key: KeyId) -> Version {
        (self.make)(key, self.holders(key).first().copied().unwrap_or(NodeId(0)))
    }

    /// The hash of the versions that a node begins with, which makes none that stays.
    pub fn hash_at(&self, node: NodeId, key: KeyId) -> u64 {
        if !self.holders(key).contains(&node) {
            return 0;
        }
        let hash = |key| self.segment(key).map_or(0, |_| versions_hash(&[self.made(key)]));
        self.hashes.get_or_init(|| (0..self.segments.len() as u32).map(KeyId).map(hash).collect())[key.index()]
    }

    /// The keys that a node begins with, in order.
    pub fn keys_at(&self, node: NodeId) -> &[KeyId] {
        let by_node = self.by_node.get_or_init(|| {
            let mut lists =
                vec![Vec::new(); self.ring.members().iter().map(|node| node.index() + 1).max().unwrap_or(0)];
            self.keys().for_each(|key| self.holders(key).iter().for_each(|node| lists[node.index()].push(key)));
            lists
        });
        by_node.get(node.index()).map_or(&[], Vec::as_slice)
    }

    /// The keys that may differ among their owners on a ring, given the table of each node, in order.
    pub fn may_differ<'a>(
        self: &Rc<Self>,
        tables: impl Iterator<Item = (NodeId, &'a Table)>,
        ring: &Ring,
        keys: &Directory,
    ) -> Vec<KeyId> {
        let changed =
            tables.flat_map(|(node, table)| table.changed_since(Some(&Share { values: Rc::clone(self), node })));
        let mut is_found = vec![false; keys.len() as usize];
        let found = changed.chain(self.moved(ring).flat_map(|segment| keys.keys_of(segment)).copied());
        found.for_each(|key| is_found[key.index()] = true);
        (0..).map(KeyId).zip(is_found).filter_map(|(key, is_found)| is_found.then_some(key)).collect()
    }

    /// The segments that have an owner on a ring that did not begin with their keys.
    pub fn moved(&self, ring: &Ring) -> impl Iterator<Item = SegmentId> {
        let is_new = |segment, owner: &NodeId| !self.holders_of(segment).contains(owner);
        let segments = (0..if std::ptr::eq(ring, &*self.ring) { 0 } else { ring.segments() }).map(SegmentId);
        segments.filter(move |&segment| ring.replicas_of(segment, ring.replicas()).iter().any(|it| is_new(segment, it)))
    }

    /// How many keys each of so many nodes begins with.
    pub fn counts(&self, nodes: usize) -> Vec<u32> {
        let mut by_segment = vec![0; self.ring.segments() as usize];
        self.keys().for_each(|key| by_segment[self.segments[key.index()].index()] += 1);
        let mut counts = vec![0; nodes];
        for (segment, count) in (0..).map(SegmentId).zip(by_segment).filter(|(_, count)| *count > 0) {
            self.holders_of(segment).iter().for_each(|node| counts[node.index()] += count);
        }
        counts
    }
}

/// The part of the initial values that one node begins with.
#[derive(Clone)]
pub(crate) struct Share {
    pub values: Rc<InitialValues>,
    pub node: NodeId,
}

impl Share {
    #[inline(never)]
    pub fn get(&self, key: KeyId) -> Option<&Version> {
        self.values.at(self.node, key)
    }

    pub fn keys(&self) -> &[KeyId] {
        self.values.keys_at(self.node)
    }
}
