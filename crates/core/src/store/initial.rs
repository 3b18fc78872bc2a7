//! The values that are preloaded before a run begins. There may be millions of keys, and most are never accessed. So a
//! key's version is created on first access, and is shared by all its replicas.

use std::cell::OnceCell;
use std::rc::Rc;

use crate::kernel::ids::{KeyId, NodeId, SegmentId};
use crate::ring::{Directory, Ring};
use crate::store::Table;
use crate::version::Version;
use crate::version::siblings::versions_hash;

/// A function that creates the preloaded version of a key, as if the given node had coordinated the write.
pub(crate) type VersionFactory = Box<dyn Fn(KeyId, NodeId) -> Version>;

/// A sentinel that is stored instead of the segment for a key without a preloaded value.
pub(crate) const NOT_PRELOADED: SegmentId = SegmentId(u32::MAX);

/// The values that are preloaded before a run, and the ring that decides which nodes store them.
pub(crate) struct InitialValues {
    /// The ring segment of each key, indexed by key id, or [`NOT_PRELOADED`] if the key is not preloaded.
    segments: Vec<SegmentId>,
    /// The replica count of each key. Empty if no operation has a larger N than the ring.
    replica_counts: Vec<u8>,
    versions: Vec<OnceCell<Version>>,
    ring: Rc<Ring>,
    factory: VersionFactory,
    /// The hash of each key's preloaded version, computed when a Merkle tree first needs any of them.
    hashes: OnceCell<Vec<u64>>,
    /// The sorted preloaded keys of each node, computed when a table is first scanned.
    by_node: OnceCell<Vec<Vec<KeyId>>>,
}

impl InitialValues {
    /// Preloads each key onto its replicas in `ring`. `segments` has the segment of each key, indexed by key id.
    pub(crate) fn new(
        segments: Vec<SegmentId>,
        replica_counts: Vec<u8>,
        ring: Rc<Ring>,
        factory: VersionFactory,
    ) -> InitialValues {
        let versions = vec![OnceCell::new(); segments.len()];
        InitialValues {
            segments,
            replica_counts,
            versions,
            ring,
            factory,
            hashes: OnceCell::new(),
            by_node: OnceCell::new(),
        }
    }

    /// Returns whether the run has no preloaded keys.
    pub(crate) fn is_empty(&self) -> bool {
        self.segments.is_empty()
    }

    /// Returns the keys that have a preloaded value, in ascending order.
    pub(crate) fn keys(&self) -> impl Iterator<Item = KeyId> {
        (0..self.segments.len() as u32).map(KeyId).filter(|&key| self.segment(key).is_some())
    }

    fn segment(&self, key: KeyId) -> Option<SegmentId> {
        self.segments.get(key.index()).copied().filter(|&segment| segment != NOT_PRELOADED)
    }

    /// Returns the nodes that store all preloaded keys of a segment when the run starts.
    #[inline]
    fn holders_of(&self, segment: SegmentId) -> &[NodeId] {
        self.ring.replicas_of(segment, self.ring.replicas())
    }

    /// Returns the nodes that store a key when the run starts. Empty if the key is not preloaded.
    #[inline]
    pub(crate) fn holders(&self, key: KeyId) -> &[NodeId] {
        let n = self.replica_counts.get(key.index()).map_or(self.ring.replicas(), |&count| count.into());
        self.segment(key).map_or(&[], |segment| self.ring.replicas_of(segment, n))
    }

    /// Returns the preloaded version of a key, if it has any. The version is created on first access.
    pub(crate) fn get(&self, key: KeyId) -> Option<&Version> {
        self.segment(key)?;
        Some(self.versions[key.index()].get_or_init(|| self.create_version(key)))
    }

    /// Returns the preloaded version of a key, if `node` stores the key when the run starts.
    #[inline]
    pub(crate) fn get_on_node(&self, node: NodeId, key: KeyId) -> Option<&Version> {
        let is_replica = self.holders(key).contains(&node);
        is_replica.then(|| self.versions[key.index()].get_or_init(|| self.create_version(key)))
    }

    #[inline(never)]
    fn create_version(&self, key: KeyId) -> Version {
        (self.factory)(key, self.holders(key).first().copied().unwrap_or(NodeId(0)))
    }

    /// Returns the hash of a key's preloaded version at `node`, or 0 if the node does not start with the key. Versions
    /// that are created only for hashing are not kept in memory.
    pub(crate) fn hash_on_node(&self, node: NodeId, key: KeyId) -> u64 {
        if !self.holders(key).contains(&node) {
            return 0;
        }
        let hash = |key| self.segment(key).map_or(0, |_| versions_hash(&[self.create_version(key)]));
        self.hashes.get_or_init(|| (0..self.segments.len() as u32).map(KeyId).map(hash).collect())[key.index()]
    }

    /// Returns the keys that `node` stores when the run starts, in ascending order.
    pub(crate) fn keys_on_node(&self, node: NodeId) -> &[KeyId] {
        let by_node = self.by_node.get_or_init(|| {
            let mut lists =
                vec![Vec::new(); self.ring.members().iter().map(|node| node.index() + 1).max().unwrap_or(0)];
            for key in self.keys() {
                for node in self.holders(key) {
                    lists[node.index()].push(key);
                }
            }
            lists
        });
        by_node.get(node.index()).map_or(&[], Vec::as_slice)
    }

    /// Returns the sorted keys whose replicas on `ring` may disagree: keys that were touched in some node's table, and
    /// keys that have a new replica. All other keys are still in their initial state at every replica.
    pub(crate) fn possibly_divergent_keys<'a>(
        self: &Rc<Self>,
        tables: impl Iterator<Item = (NodeId, &'a Table)>,
        ring: &Ring,
        keys: &Directory,
    ) -> Vec<KeyId> {
        let changed = tables.flat_map(|(node, table)| {
            table.keys_changed_since(Some(&NodeInitialValues { values: Rc::clone(self), node }))
        });
        let mut is_candidate = vec![false; keys.len() as usize];
        let candidates = changed.chain(self.moved_segments(ring).flat_map(|segment| keys.keys_of(segment)).copied());
        for key in candidates {
            is_candidate[key.index()] = true;
        }
        (0..).map(KeyId).zip(is_candidate).filter_map(|(key, is_candidate)| is_candidate.then_some(key)).collect()
    }

    /// Returns the segments that have a replica on `ring` which was not their replica when the run started.
    pub(crate) fn moved_segments(&self, ring: &Ring) -> impl Iterator<Item = SegmentId> {
        let is_new = |segment, owner: &NodeId| !self.holders_of(segment).contains(owner);
        let segments = (0..if std::ptr::eq(ring, &*self.ring) { 0 } else { ring.segments() }).map(SegmentId);
        segments.filter(move |&segment| {
            ring.replicas_of(segment, ring.replicas()).iter().any(|replica| is_new(segment, replica))
        })
    }

    /// Returns the number of preloaded keys at each node, for the node ids below `nodes`.
    pub(crate) fn key_counts_by_node(&self, nodes: usize) -> Vec<u32> {
        let mut counts = vec![0; nodes];
        if !self.replica_counts.is_empty() {
            for node in self.keys().flat_map(|key| self.holders(key)) {
                counts[node.index()] += 1;
            }
            return counts;
        }
        let mut by_segment = vec![0; self.ring.segments() as usize];
        for key in self.keys() {
            by_segment[self.segments[key.index()].index()] += 1;
        }
        for (segment, count) in (0..).map(SegmentId).zip(by_segment).filter(|(_, count)| *count > 0) {
            for node in self.holders_of(segment) {
                counts[node.index()] += count;
            }
        }
        counts
    }
}

/// The preloaded values that one node stores when the run starts.
#[derive(Clone)]
pub(crate) struct NodeInitialValues {
    pub values: Rc<InitialValues>,
    pub node: NodeId,
}

impl NodeInitialValues {
    #[inline(never)]
    pub(crate) fn get(&self, key: KeyId) -> Option<&Version> {
        self.values.get_on_node(self.node, key)
    }

    pub(crate) fn keys(&self) -> &[KeyId] {
        self.values.keys_on_node(self.node)
    }
}
