//! The checker's mirror of each node's versions and hints. `replicas` updates and checks it.

use std::rc::Rc;

use smallvec::SmallVec;

use super::vulnerable::WriteChain;
use crate::cluster::config::RunConfig;
use crate::cluster::inspector::{Inspector, NodeInspector};
use crate::kernel::ids::{KeyId, NodeId, SegmentId};
use crate::kernel::key_map::KeyMap;
use crate::ring::{Directory, Placement, Ring};
use crate::store::{InitialValues, NodeInitialValues};
use crate::version::siblings::reconcile;
use crate::version::siblings::same_versions;
use crate::version::{Scheme, Siblings, Version};

/// Access to the nodes' durable state; `None` while all stored data is durable.
#[derive(Clone, Copy)]
pub(super) struct DiskView<'a>(pub Option<Inspector<'a>>);

impl<'a> DiskView<'a> {
    /// Returns the versions that would survive a crash of `node`.
    #[inline(always)]
    pub(super) fn durable_versions(self, node: NodeId, key: KeyId, stored: &'a [Version]) -> &'a [Version] {
        self.0.and_then(|nodes| nodes.node(node).undone_by_crash(key)).unwrap_or(stored)
    }
}

/// A node that owns or stores a key.
pub(super) struct Holder {
    pub node: NodeId,
    is_owner: bool,
    pub siblings: Siblings,
}

/// The replicas of a key.
#[derive(Default)]
#[repr(align(64))]
pub(super) struct KeyReplicas {
    holders: SmallVec<Holder, 3>,
    /// Acknowledged writes that lack durable copies.
    pub vulnerable_chains: Vec<WriteChain>,
    /// Whether the live replicas differ.
    pub is_divergent: bool,
    /// Whether the owners still cover every version that they covered at the last search for purged deletes.
    pub has_kept_coverage: bool,
}

impl KeyReplicas {
    /// Returns each holder's versions.
    #[inline(always)]
    pub(super) fn version_sets(&self) -> impl Iterator<Item = &[Version]> {
        self.holders.iter().map(|holder| holder.siblings.versions())
    }

    /// Returns the first N nodes of the preference list, unordered.
    #[inline(always)]
    pub(super) fn owners(&self) -> impl Iterator<Item = &Holder> {
        self.holders.iter().filter(|holder| holder.is_owner)
    }

    /// Replaces a node's versions and returns the previous ones.
    #[inline(always)]
    pub(super) fn replace_versions(&mut self, node: NodeId, siblings: Siblings) -> Siblings {
        self.has_kept_coverage = false;
        match self.holders.iter_mut().find(|holder| holder.node == node) {
            Some(holder) => std::mem::replace(&mut holder.siblings, siblings),
            None => {
                self.holders.push(Holder { node, is_owner: false, siblings });
                Siblings::new()
            }
        }
    }

    fn set_owners(&mut self, owners: &[NodeId]) {
        self.has_kept_coverage = false;
        self.holders.retain_mut(|holder| {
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

/// Key placement and preloaded values.
#[derive(Default)]
struct KeyLayout {
    placement: Option<Rc<Placement>>,
    initial: Option<Rc<InitialValues>>,
    segments: Vec<SegmentId>,
}

fn owners_in(placement: &Option<Rc<Placement>>, segment: SegmentId) -> &[NodeId] {
    placement.as_ref().map_or(&[], |placement| placement.ring.replicas_of(segment, placement.ring.replicas()))
}

impl KeyLayout {
    fn owners(&self, key: KeyId) -> &[NodeId] {
        owners_in(&self.placement, self.segments[key.index()])
    }

    /// Returns a key's initial value and the nodes preloaded with it.
    fn initial_value(&self, key: KeyId) -> (&[Version], &[NodeId]) {
        let initial_value = self.initial.as_ref().and_then(|values| Some((values.get(key)?, values.holders(key))));
        initial_value.map_or((&[], &[]), |(version, nodes)| (std::slice::from_ref(version), nodes))
    }

    /// Builds the replica state of an untouched key.
    fn initial_replicas(&self, key: KeyId) -> KeyReplicas {
        let (initial_value, nodes) = self.initial_value(key);
        let mut key_replicas = KeyReplicas::default();
        let has_moved = self.owners(key) != nodes;
        key_replicas.holders.reserve_exact(nodes.len() + usize::from(has_moved));
        key_replicas.holders.extend(nodes.iter().map(|&node| Holder {
            node,
            is_owner: true,
            siblings: initial_value.into(),
        }));
        key_replicas.holders.sort_unstable_by_key(|holder| holder.node);
        if has_moved {
            key_replicas.set_owners(self.owners(key));
        }
        key_replicas
    }
}

/// The hints of a key at one stand-in.
type HintedVersions = SmallVec<Version, 2>;

/// The last known state of all replicas.
#[derive(Default)]
pub(super) struct ReplicaTracker {
    layout: KeyLayout,
    /// Whether no step changes the membership or the replication factor.
    pub has_static_membership: bool,
    /// Segments with an owner that was not preloaded with their values.
    moved: Vec<SegmentId>,
    /// Touched keys only.
    pub keys: KeyMap<KeyReplicas>,
    /// Pending hints by key and stand-in.
    hints: KeyMap<SmallVec<(NodeId, HintedVersions), 2>>,
}

impl ReplicaTracker {
    pub(super) fn new(config: &RunConfig) -> ReplicaTracker {
        ReplicaTracker { has_static_membership: config.has_static_placement(), ..ReplicaTracker::default() }
    }

    /// Sets the values that the run starts with.
    pub(super) fn set_initial_values(&mut self, initial: Option<Rc<InitialValues>>) {
        self.layout.initial = initial;
    }

    pub(super) fn initial_values(&self) -> Option<&Rc<InitialValues>> {
        self.layout.initial.as_ref()
    }

    pub(super) fn key_count(&self) -> u32 {
        self.layout.segments.len() as u32
    }

    /// Registers keys created since the last call.
    #[inline(always)]
    pub(super) fn register_new_keys(&mut self, keys: &Directory) {
        if self.key_count() < keys.len() {
            self.add_keys(keys);
        }
    }

    #[cold]
    fn add_keys(&mut self, keys: &Directory) {
        self.layout.segments.extend((self.key_count()..keys.len()).map(|key| keys.segment(KeyId(key))));
    }

    /// Returns the first N nodes of the preference list.
    pub(super) fn owners(&self, key: KeyId) -> &[NodeId] {
        self.layout.owners(key)
    }

    pub(super) fn placement(&self) -> Option<&Rc<Placement>> {
        self.layout.placement.as_ref()
    }

    /// Switches to `placement`, and returns the keys whose owners changed, sorted.
    pub(super) fn set_placement(&mut self, placement: &Rc<Placement>, keys: &Directory) -> Vec<KeyId> {
        let previous = self.layout.placement.replace(Rc::clone(placement));
        if previous.as_ref().is_none_or(|previous| Rc::ptr_eq(&previous.ring, &placement.ring)) {
            return Vec::new();
        }
        let layout = &self.layout;
        let owners = |segment| owners_in(&layout.placement, segment);
        self.moved = layout.initial.iter().flat_map(|values| values.moved_segments(&placement.ring)).collect();
        let segments = (0..placement.ring.segments()).map(SegmentId);
        let changed = segments.filter(|&segment| owners_in(&previous, segment) != owners(segment));
        let changed = sorted_unique(changed.flat_map(|segment| keys.keys_of(segment)).copied().collect());
        for &key in &changed {
            if let Some(key_replicas) = self.keys.get_mut(key) {
                key_replicas.set_owners(layout.owners(key));
            }
        }
        changed
    }

    /// Returns the sorted keys owned by `node` whose replicas may differ.
    pub(super) fn possibly_divergent_keys_at(&self, node: NodeId, keys: &Directory) -> Vec<KeyId> {
        let mut result = self.keys.keys_where(|_, key_replicas| key_replicas.owners().any(|owner| owner.node == node));
        let moved = self.moved.iter().filter(|&&segment| owners_in(&self.layout.placement, segment).contains(&node));
        result.extend(moved.flat_map(|&segment| keys.keys_of(segment)));
        sorted_unique(result)
    }

    /// Returns the sorted keys whose versions may differ among their owners on `ring`, regardless of the tracked state.
    pub(super) fn possibly_divergent_keys(&self, nodes: Inspector<'_>, ring: &Ring) -> Vec<KeyId> {
        let tables = nodes.iter().map(|node| (node.id(), node.table()));
        match self.initial_values() {
            Some(values) => values.possibly_divergent_keys(tables, ring, nodes.keys),
            None => Vec::new(),
        }
    }

    #[inline(always)]
    pub(super) fn key_mut(&mut self, key: KeyId) -> &mut KeyReplicas {
        let layout = &self.layout;
        self.keys.get_or_insert_with(key, move || layout.initial_replicas(key))
    }

    /// Returns the sorted keys with vulnerable writes.
    pub(super) fn vulnerable_keys(&self) -> Vec<KeyId> {
        self.keys.keys_where(|_, key_replicas| !key_replicas.vulnerable_chains.is_empty())
    }

    /// Returns the sorted keys whose versions on `node` differ from the tracked state.
    pub(super) fn changed_keys(&self, node: NodeInspector<'_>) -> Vec<KeyId> {
        let is_this_node = |holder: &Holder| holder.node == node.id();
        let mut keys = self.keys.keys_where(|_, key_replicas| key_replicas.holders.iter().any(is_this_node));
        let preloaded =
            self.initial_values().map(|values| NodeInitialValues { values: Rc::clone(values), node: node.id() });
        keys.extend(node.table().keys_changed_since(preloaded.as_ref()));
        keys.retain(|&key| !same_versions(self.versions_at(key, node.id()), node.versions(key)));
        sorted_unique(keys)
    }

    /// Returns each node's versions of a key, without allocating state for untouched keys.
    pub(super) fn holders(&self, key: KeyId) -> impl Iterator<Item = (NodeId, &[Version])> {
        let (tracked, (initial_value, nodes)) = match self.keys.get(key) {
            Some(key_replicas) => (&key_replicas.holders[..], Default::default()),
            None => (&[][..], self.layout.initial_value(key)),
        };
        tracked
            .iter()
            .map(|holder| (holder.node, holder.siblings.versions()))
            .chain(nodes.iter().map(move |&node| (node, initial_value)))
    }

    /// Returns whether a non-owner may store the key, or any node a hint for it.
    pub(super) fn has_non_owner_copies(&self, key: KeyId) -> bool {
        let holders = self.keys.get(key).map_or(&[][..], |key_replicas| &key_replicas.holders);
        holders.iter().any(|holder| !holder.is_owner) || self.hints.get(key).is_some()
    }

    /// Returns the key's versions on all replicas, excluding hints.
    pub(super) fn stored_versions(&self, key: KeyId) -> impl Iterator<Item = &Version> {
        self.holders(key).flat_map(|(_, stored)| stored)
    }

    pub(super) fn versions_at(&self, key: KeyId, node: NodeId) -> &[Version] {
        self.holders(key).find(|(holder, _)| *holder == node).map_or(&[], |(_, stored)| stored)
    }

    /// Refreshes a stand-in's hints for a key, and returns the previous ones.
    pub(super) fn set_hints(&mut self, key: KeyId, stand_in: NodeInspector<'_>) -> HintedVersions {
        std::mem::replace(self.hints_at(key, stand_in.id()), stand_in.hints().of_key(key).cloned().collect())
    }

    fn hints_at(&mut self, key: KeyId, stand_in: NodeId) -> &mut HintedVersions {
        let by_stand_in = self.hints.get_or_insert_with(key, SmallVec::new);
        let index = by_stand_in.binary_search_by_key(&stand_in, |(node, _)| *node).unwrap_or_else(|index| {
            by_stand_in.insert(index, (stand_in, HintedVersions::new()));
            index
        });
        &mut by_stand_in[index].1
    }

    /// Returns the key's pending hints by stand-in.
    pub(super) fn hints(&self, key: KeyId) -> impl Iterator<Item = (NodeId, &[Version])> {
        self.hints.get(key).map_or(&[][..], |by_stand_in| by_stand_in).iter().map(|(node, hints)| (*node, &hints[..]))
    }

    /// Returns the keys that `stand_in` has hints for.
    pub(super) fn hinted_keys(&self, stand_in: NodeId) -> Vec<KeyId> {
        self.hints
            .keys_where(|_, by_stand_in| by_stand_in.iter().any(|(node, hints)| *node == stand_in && !hints.is_empty()))
    }

    /// Returns the key's versions, including hints, on nodes matching `include_node`.
    pub(super) fn all_versions(
        &self,
        key: KeyId,
        include_node: impl Fn(NodeId) -> bool,
    ) -> impl Iterator<Item = &Version> {
        self.holders(key)
            .chain(self.hints(key))
            .filter(move |(node, _)| include_node(*node))
            .flat_map(|(_, stored)| stored)
    }

    /// Returns the result of reconciling all the key's replicas and hints.
    pub(super) fn reconciled(&self, key: KeyId, scheme: Scheme) -> Siblings {
        reconcile(scheme, self.all_versions(key, |_| true).map(std::slice::from_ref))
    }

    /// Returns the key's versions on all nodes. Reads `active_node` directly, since mid-step it may have unreported
    /// changes.
    pub(super) fn all_current_versions<'v>(
        &'v self,
        key: KeyId,
        active_node: Option<NodeInspector<'v>>,
    ) -> impl Iterator<Item = &'v Version> {
        let active_versions = active_node
            .into_iter()
            .flat_map(move |active_node| active_node.versions(key).iter().chain(active_node.hints().of_key(key)));
        active_versions
            .chain(self.all_versions(key, move |node| active_node.is_none_or(|active_node| active_node.id() != node)))
    }

    /// Reloads the versions of `tracked_keys`, and all hints, from the nodes. Clears the tracked versions of other
    /// keys.
    pub(super) fn reload_from_nodes(&mut self, nodes: Inspector<'_>, tracked_keys: &KeyMap<impl Sized>) {
        tracked_keys.iter().for_each(|(key, _)| _ = self.key_mut(key));
        for key_replicas in self.keys.values_mut() {
            for holder in &mut key_replicas.holders {
                holder.siblings = Siblings::new();
            }
        }
        // A table has its initial values unless it was wiped or lists their keys as changed.
        let is_preloaded: Vec<bool> = nodes.iter().map(|node| node.table().initial().is_some()).collect();
        for (key, _) in tracked_keys.iter() {
            let (initial_value, holders) = self.layout.initial_value(key);
            let key_replicas = self.keys.get_mut(key).expect("the key was inserted above");
            holders
                .iter()
                .filter(|node| is_preloaded[node.index()])
                .for_each(|&node| _ = key_replicas.replace_versions(node, initial_value.into()));
        }
        self.hints = KeyMap::default();
        for node in nodes.iter() {
            for key in node.table().keys_changed_since(None).into_iter().filter(|&key| tracked_keys.get(key).is_some())
            {
                self.key_mut(key).replace_versions(node.id(), node.table().siblings(key));
            }
            for (hint, entry) in node.hints().iter() {
                self.hints_at(hint.key, node.id()).push(entry.version.clone());
            }
        }
    }
}

fn sorted_unique(mut keys: Vec<KeyId>) -> Vec<KeyId> {
    keys.sort_unstable();
    keys.dedup();
    keys
}
