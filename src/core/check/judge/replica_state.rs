//! What each node was last known to hold of each key.

use std::rc::Rc;

use smallvec::SmallVec;

use super::vulnerable::WriteChain;
use crate::cluster::config::RunConfig;
use crate::cluster::inspector::{Inspected, Inspector};
use crate::kernel::ids::{KeyId, NodeId, SegmentId};
use crate::kernel::key_map::KeyMap;
use crate::ring::{Directory, Placement, Ring};
use crate::store::{InitialValues, NodeInitialValues};
use crate::version::siblings::reconcile;
use crate::version::siblings::same_versions;
use crate::version::{Scheme, Siblings, Version};

/// The nodes, to ask what is durable; `None` while all that they hold is.
#[derive(Clone, Copy)]
pub(super) struct DiskView<'a>(pub Option<Inspector<'a>>);

impl<'a> DiskView<'a> {
    /// What a crash leaves of a key at a node that holds these versions.
    #[inline(always)]
    pub fn durable_versions(self, node: NodeId, key: KeyId, held: &'a [Version]) -> &'a [Version] {
        self.0.and_then(|nodes| nodes.node(node).undone_by_crash(key)).unwrap_or(held)
    }
}

/// A node that owns a key or holds versions of it.
pub(super) struct Holder {
    pub node: NodeId,
    is_owner: bool,
    pub siblings: Siblings,
}

/// The replicas of a key.
#[derive(Default)]
#[repr(align(64))]
pub(super) struct KeyReplicas {
    holders: SmallVec<[Holder; 3]>,
    /// Acknowledged writes that lack durable copies.
    pub vulnerable_chains: Vec<WriteChain>,
    /// Whether the live replicas differ.
    pub is_divergent: bool,
}

impl KeyReplicas {
    /// The versions of each node.
    #[inline(always)]
    pub fn version_sets(&self) -> impl Iterator<Item = &[Version]> {
        self.holders.iter().map(|holder| holder.siblings.versions())
    }

    /// The first N of the preference list, in any order.
    #[inline(always)]
    pub fn owners(&self) -> impl Iterator<Item = &Holder> {
        self.holders.iter().filter(|holder| holder.is_owner)
    }

    /// Replaces the versions of a node, and returns the former ones.
    #[inline(always)]
    pub fn replace_versions(&mut self, node: NodeId, now: Siblings) -> Siblings {
        match self.holders.iter_mut().find(|holder| holder.node == node) {
            Some(holder) => std::mem::replace(&mut holder.siblings, now),
            None => {
                self.holders.push(Holder { node, is_owner: false, siblings: now });
                Siblings::new()
            }
        }
    }

    fn set_owners(&mut self, owners: &[NodeId]) {
        self.holders.retain(|holder| {
            holder.is_owner = owners.contains(&holder.node);
            holder.is_owner || !holder.siblings.is_empty()
        });
        for &node in owners {
            if !self.holders.iter().any(|holder| holder.node == node) {
                self.holders.push(Holder { node, is_owner: true, siblings: Siblings::new() });
            }
        }
    }
}

/// Where keys lie, and what they held before the run began.
#[derive(Default)]
struct Origins {
    placement: Option<Rc<Placement>>,
    initial: Option<Rc<InitialValues>>,
    segments: Vec<SegmentId>,
}

fn owners_in(placement: &Option<Rc<Placement>>, segment: SegmentId) -> &[NodeId] {
    placement.as_ref().map_or(&[], |placement| placement.ring.replicas_of(segment, placement.ring.replicas()))
}

impl Origins {
    fn owners(&self, key: KeyId) -> &[NodeId] {
        owners_in(&self.placement, self.segments[key.index()])
    }

    /// The first value of a key, and the nodes that held it.
    fn first(&self, key: KeyId) -> (&[Version], &[NodeId]) {
        let first = self.initial.as_ref().and_then(|values| Some((values.get(key)?, values.holders(key))));
        first.map_or((&[], &[]), |(version, nodes)| (std::slice::from_ref(version), nodes))
    }

    /// The replicas of a key that nothing has happened to.
    fn replicated(&self, key: KeyId) -> KeyReplicas {
        let (first, nodes) = self.first(key);
        let mut replicated = KeyReplicas::default();
        let have_moved = self.owners(key) != nodes;
        replicated.holders.reserve_exact(nodes.len() + usize::from(have_moved));
        replicated.holders.extend(nodes.iter().map(|&node| Holder { node, is_owner: true, siblings: first.into() }));
        replicated.holders.sort_unstable_by_key(|holder| holder.node);
        if have_moved {
            replicated.set_owners(self.owners(key));
        }
        replicated
    }
}

/// The hints of a key at one stand-in.
type Hinted = SmallVec<[Version; 2]>;

/// The state of all replicas.
#[derive(Default)]
pub(super) struct ReplicaTracker {
    origins: Origins,
    /// Whether no node joins or leaves.
    pub has_static_membership: bool,
    /// Segments with an owner that did not begin with their initial values.
    moved: Vec<SegmentId>,
    /// Keys that anything has happened to.
    pub keys: KeyMap<KeyReplicas>,
    /// Pending hints by key and stand-in.
    hints: KeyMap<SmallVec<[(NodeId, Hinted); 2]>>,
}

impl ReplicaTracker {
    pub fn new(config: &RunConfig) -> ReplicaTracker {
        ReplicaTracker { has_static_membership: config.has_static_placement(), ..ReplicaTracker::default() }
    }

    /// The run begins with these values.
    pub fn set_initial_values(&mut self, initial: Option<Rc<InitialValues>>) {
        self.origins.initial = initial;
    }

    pub fn initial_values(&self) -> Option<&Rc<InitialValues>> {
        self.origins.initial.as_ref()
    }

    pub fn key_count(&self) -> u32 {
        self.origins.segments.len() as u32
    }

    /// Learns of the keys that are new.
    #[inline(always)]
    pub fn register_new_keys(&mut self, keys: &Directory) {
        if self.key_count() < keys.len() {
            self.add_keys(keys);
        }
    }

    #[cold]
    fn add_keys(&mut self, keys: &Directory) {
        self.origins.segments.extend((self.key_count()..keys.len()).map(|key| keys.segment(KeyId(key))));
    }

    /// The first N of the preference list.
    pub fn owners(&self, key: KeyId) -> &[NodeId] {
        self.origins.owners(key)
    }

    pub fn placement(&self) -> Option<&Rc<Placement>> {
        self.origins.placement.as_ref()
    }

    /// Keys have the owners of this placement from now on. Returns those that had others, in order.
    pub fn set_placement(&mut self, placement: &Rc<Placement>, keys: &Directory) -> Vec<KeyId> {
        let former = self.origins.placement.replace(Rc::clone(placement));
        if former.as_ref().is_none_or(|former| Rc::ptr_eq(&former.ring, &placement.ring)) {
            return Vec::new();
        }
        let origins = &self.origins;
        let owners = |segment| owners_in(&origins.placement, segment);
        self.moved = origins.initial.iter().flat_map(|values| values.moved_segments(&placement.ring)).collect();
        let segments = (0..placement.ring.segments()).map(SegmentId);
        let changed = segments.filter(|&segment| owners_in(&former, segment) != owners(segment));
        let changed = in_order(changed.flat_map(|segment| keys.keys_of(segment)).copied().collect());
        for &key in &changed {
            if let Some(replicated) = self.keys.get_mut(key) {
                replicated.set_owners(origins.owners(key));
            }
        }
        changed
    }

    /// The keys that may differ among their owners, of which this node is one, in order.
    pub fn possibly_divergent_keys_at(&self, node: NodeId, keys: &Directory) -> Vec<KeyId> {
        let mut found = self.keys.keys_where(|_, replicated| replicated.owners().any(|owner| owner.node == node));
        let moved = self.moved.iter().filter(|&&segment| owners_in(&self.origins.placement, segment).contains(&node));
        found.extend(moved.flat_map(|&segment| keys.keys_of(segment)));
        in_order(found)
    }

    /// The keys that may differ among their owners on a ring, whatever the judge has been told, in order.
    pub fn possibly_divergent_keys(&self, nodes: Inspector<'_>, ring: &Ring) -> Vec<KeyId> {
        let tables = nodes.iter().map(|node| (node.id(), node.table()));
        match self.initial_values() {
            Some(values) => values.possibly_divergent_keys(tables, ring, nodes.keys),
            None => Vec::new(),
        }
    }

    #[inline(always)]
    pub fn key_mut(&mut self, key: KeyId) -> &mut KeyReplicas {
        let origins = &self.origins;
        self.keys.get_or_insert_with(key, move || origins.replicated(key))
    }

    /// The keys that have exposed writes, in order.
    pub fn vulnerable_keys(&self) -> Vec<KeyId> {
        self.keys.keys_where(|_, replicated| !replicated.vulnerable_chains.is_empty())
    }

    /// The keys of which a node no longer has the versions that it was known to have, in order.
    pub fn changed_keys(&self, node: Inspected<'_>) -> Vec<KeyId> {
        let holds = |holder: &Holder| holder.node == node.id();
        let mut keys = self.keys.keys_where(|_, replicated| replicated.holders.iter().any(holds));
        let share =
            self.initial_values().map(|values| NodeInitialValues { values: Rc::clone(values), node: node.id() });
        keys.extend(node.table().keys_changed_since(share.as_ref()));
        keys.retain(|&key| !same_versions(self.versions_at(key, node.id()), node.versions(key)));
        in_order(keys)
    }

    /// The versions of a key by node. This takes no memory for keys that nothing has happened to.
    pub fn holders(&self, key: KeyId) -> impl Iterator<Item = (NodeId, &[Version])> {
        let (known, (first, nodes)) = match self.keys.get(key) {
            Some(replicated) => (&replicated.holders[..], Default::default()),
            None => (&[][..], self.origins.first(key)),
        };
        known
            .iter()
            .map(|holder| (holder.node, holder.siblings.versions()))
            .chain(nodes.iter().map(move |&node| (node, first)))
    }

    /// Whether any node other than an owner may hold a copy of a key, or any node a hint.
    pub fn has_non_owner_copies(&self, key: KeyId) -> bool {
        let holders = self.keys.get(key).map_or(&[][..], |replicated| &replicated.holders);
        holders.iter().any(|holder| !holder.is_owner) || self.hints.get(key).is_some()
    }

    /// All versions of a key at any replica.
    pub fn stored_versions(&self, key: KeyId) -> impl Iterator<Item = &Version> {
        self.holders(key).flat_map(|(_, held)| held)
    }

    pub fn versions_at(&self, key: KeyId, node: NodeId) -> &[Version] {
        self.holders(key).find(|(holder, _)| *holder == node).map_or(&[], |(_, held)| held)
    }

    /// Updates the pending hints of a key at a stand-in, and returns the former ones.
    pub fn set_hints(&mut self, key: KeyId, stand_in: Inspected<'_>) -> Hinted {
        std::mem::replace(self.hints_at(key, stand_in.id()), stand_in.hints().of_key(key).cloned().collect())
    }

    fn hints_at(&mut self, key: KeyId, stand_in: NodeId) -> &mut Hinted {
        let all = self.hints.get_or_insert_with(key, SmallVec::new);
        let place = all.binary_search_by_key(&stand_in, |(node, _)| *node).unwrap_or_else(|place| {
            all.insert(place, (stand_in, Hinted::new()));
            place
        });
        &mut all[place].1
    }

    /// The pending hints of a key by stand-in.
    pub fn hints(&self, key: KeyId) -> impl Iterator<Item = (NodeId, &[Version])> {
        self.hints.get(key).map_or(&[][..], |all| all).iter().map(|(node, hints)| (*node, &hints[..]))
    }

    /// The keys of the hints that a stand-in holds.
    pub fn hinted_keys(&self, stand_in: NodeId) -> Vec<KeyId> {
        self.hints.keys_where(|_, all| all.iter().any(|(node, hints)| *node == stand_in && !hints.is_empty()))
    }

    /// All versions of a key that any of these nodes holds, hints included.
    pub fn all_versions(&self, key: KeyId, of: impl Fn(NodeId) -> bool) -> impl Iterator<Item = &Version> {
        self.holders(key).chain(self.hints(key)).filter(move |(node, _)| of(*node)).flat_map(|(_, held)| held)
    }

    /// The siblings that would remain if all copies and hints of a key met.
    pub fn reconciled(&self, key: KeyId, scheme: Scheme) -> Siblings {
        reconcile(scheme, self.all_versions(key, |_| true).map(std::slice::from_ref))
    }

    /// All versions of a key that any node holds. A node in the middle of a step may have changed more than it has said so
    /// far, and is asked itself.
    pub fn all_current_versions<'v>(
        &'v self,
        key: KeyId,
        here: Option<Inspected<'v>>,
    ) -> impl Iterator<Item = &'v Version> {
        let held_here =
            here.into_iter().flat_map(move |here| here.versions(key).iter().chain(here.hints().of_key(key)));
        held_here.chain(self.all_versions(key, move |node| here.is_none_or(|here| here.id() != node)))
    }

    /// Inspects every copy that nodes hold of the given keys.
    pub fn reload_from_nodes(&mut self, nodes: Inspector<'_>, asked_for: &KeyMap<impl Sized>) {
        asked_for.iter().for_each(|(key, _)| _ = self.key_mut(key));
        for replicated in self.keys.values_mut() {
            for holder in &mut replicated.holders {
                holder.siblings = Siblings::new();
            }
        }
        // A table has its initial values unless it was wiped, or names their keys as changed.
        let is_preloaded: Vec<bool> = nodes.iter().map(|node| node.table().initial().is_some()).collect();
        for (key, _) in asked_for.iter() {
            let (first, holders) = self.origins.first(key);
            let replicated = self.keys.get_mut(key).expect("it was added");
            holders
                .iter()
                .filter(|node| is_preloaded[node.index()])
                .for_each(|&node| _ = replicated.replace_versions(node, first.into()));
        }
        self.hints = KeyMap::default();
        for node in nodes.iter() {
            for key in node.table().keys_changed_since(None).into_iter().filter(|&key| asked_for.get(key).is_some()) {
                self.key_mut(key).replace_versions(node.id(), node.table().siblings(key));
            }
            for (hint, kept) in node.hints().iter() {
                self.hints_at(hint.key, node.id()).push(kept.version.clone());
            }
        }
    }
}

fn in_order(mut keys: Vec<KeyId>) -> Vec<KeyId> {
    keys.sort_unstable();
    keys.dedup();
    keys
}
