//! Implements `roles`, which maps the node names in a script to nodes by their rank in a key's preference list.

use std::collections::BTreeMap;

use dynamo_sim_core::cluster::{Notice, NoticeKind};
use dynamo_sim_core::kernel::NodeId;
use dynamo_sim_core::measure::humanize::truncated_list;
use dynamo_sim_core::network::EndpointSet;

use super::Builder;
use crate::files::Files;
use crate::spec::{Map, Position, Roles, Spec};

/// Returns a `roles` section that records each member's rank for `key` on the scenario's initial ring. Only members
/// whose names satisfy `is_included` are listed.
pub fn current_roles(spec: &Spec, files: &Files, key: &str, is_included: impl Fn(&str) -> bool) -> Roles {
    let mut builder = Builder::new(spec, spec.seed.0, files);
    builder.register_keys();
    let preference = builder.members_by_preference(key);
    let mut places = Vec::new();
    for (index, node) in preference.iter().enumerate() {
        let name = &builder.name_table.nodes[node.index()].name;
        if is_included(name) {
            places.push((name.clone(), builder.ranking_peers(*node, &preference[..=index]).len() as u32));
        }
    }
    Roles { key: key.into(), places: Map(places) }
}

/// Returns a ring position that has the same replicas as `key`.
pub fn key_position(spec: &Spec, files: &Files, key: &str) -> Option<Position> {
    let mut builder = Builder::new(spec, spec.seed.0, files);
    builder.register_keys();
    let segment = builder.key_segment("roles.key", key)?;
    Some(Position(builder.first_ring().0.middle_of(segment)))
}

impl Builder<'_> {
    /// Returns the preference list of `key`, followed by the remaining members.
    fn members_by_preference(&mut self, key: &str) -> Vec<NodeId> {
        let mut candidates = Vec::new();
        if let Some(segment) = self.key_segment("roles.key", key) {
            candidates.extend(self.first_ring().1.list(segment));
        }
        candidates.extend(self.initial_members());
        let mut nodes = Vec::new();
        for node in candidates {
            if !nodes.contains(&node) {
                nodes.push(node);
            }
        }
        nodes
    }

    /// Returns those of `nodes` that count when `node` is ranked: the ones in its region if replication is per region,
    /// and otherwise all of them.
    fn ranking_peers(&self, node: NodeId, nodes: &[NodeId]) -> Vec<NodeId> {
        let region_of = |node: NodeId| &self.name_table.nodes[node.index()].region;
        let mut peers = nodes.to_vec();
        if !self.replicas_per_region().is_empty() {
            peers.retain(|peer| region_of(*peer) == region_of(node));
        }
        peers
    }

    /// Returns the node that each name in the script resolves to, or `None` if no roles apply.
    pub(super) fn assign_roles(&mut self) -> Option<BTreeMap<String, NodeId>> {
        let spec = self.spec;
        let roles = spec.roles.as_ref()?;
        let keys: Vec<_> = spec.script.iter().flat_map(|step| step.action.keys()).collect();
        // A drill replaces the script with one that has no keys. The roles belong to the original script, so ignore
        // them.
        if keys.is_empty() {
            return None;
        }
        if !keys.iter().any(|key| **key == *roles.key) {
            self.record_error(
                "roles.key",
                format!("no script step uses the key {:?}; choose a key that the script uses", roles.key),
            );
            return None;
        }

        let preference = self.members_by_preference(&roles.key);
        let mut mapping = self.node_ids_by_name.clone();
        let mut assigned = Vec::new();
        for (name, place) in &roles.places.0 {
            match self.node_for_role(name, *place, &preference, &assigned) {
                Ok(role_node) => {
                    // Another name still maps to `role_node`. Give that name the node that `name` had, so that no node
                    // ends up with two names.
                    let displaced = mapping[name];
                    *mapping.values_mut().find(|node| **node == role_node).expect("each node has a name") = displaced;
                    mapping.insert(name.clone(), role_node);
                    assigned.push(role_node);
                }
                Err(reason) => self.record_error(&format!("roles.places.{name}"), reason),
            }
        }
        self.notices
            .extend(self.role_mapping_notice(roles, &mapping).map(|text| Notice::new(NoticeKind::FieldEffect, text)));
        Some(mapping)
    }

    fn node_for_role(&self, name: &str, place: u32, preference: &[NodeId], taken: &[NodeId]) -> Result<NodeId, String> {
        let Some(&named_node) = self.node_ids_by_name.get(name) else {
            return Err(format!(
                "unknown node {name}; replace it with the name of an existing node, both here and in the script"
            ));
        };
        let peers = self.ranking_peers(named_node, preference);
        if !(1..=peers.len()).contains(&(place as usize)) {
            return Err(format!(
                "the position in the preference list must be between 1 and {}, got {place}",
                peers.len()
            ));
        }
        let node = peers[place as usize - 1];
        if taken.contains(&node) && !self.replicas_per_region().is_empty() {
            let region = &self.name_table.nodes[named_node.index()].region;
            return Err(format!(
                "two nodes have position {place} in the preference list of region {region}; if a node has moved to \
                 another region, replace it, here and in the script, with a node from its former region"
            ));
        }
        if taken.contains(&node) {
            return Err(format!(
                "two nodes have position {place} in the preference list; give each node a different position"
            ));
        }
        Ok(node)
    }

    fn role_mapping_notice(&self, roles: &Roles, mapping: &BTreeMap<String, NodeId>) -> Option<String> {
        let mut changes = Vec::new();
        for (name, _) in &roles.places.0 {
            let actual_name = &self.name_table.nodes[mapping.get(name)?.index()].name;
            if actual_name != name {
                changes.push(format!("{name} becomes {actual_name}"));
            }
        }
        if changes.is_empty() {
            return None;
        }
        Some(format!(
            "roles: with seed {}, the script's node names are remapped to match their positions in the key's \
             preference list: {}",
            self.seed,
            truncated_list(changes.iter().map(String::as_str), 6)
        ))
    }

    /// Completes a network partition whose `sides` include every node named in `roles`. The members that are on no side
    /// join the side of the role that ranks last in the preference list. Such a partition is meant to cover the whole
    /// cluster, including nodes that were added to the scenario later.
    pub(super) fn add_unassigned_nodes(&self, sides: &mut [EndpointSet]) {
        let Some(roles) = &self.spec.roles else { return };
        let side_of = |node: &NodeId| sides.iter().position(|side| side.nodes.contains(node));
        let mut last = None;
        for (name, place) in &roles.places.0 {
            let Some(side) = self.node_ids_by_name.get(name).and_then(side_of) else { return };
            last = last.max(Some((place, side)));
        }
        let Some((_, side)) = last else { return };
        let mut others = self.initial_members();
        others.retain(|node| side_of(node).is_none());
        sides[side].nodes.extend(others);
    }
}
