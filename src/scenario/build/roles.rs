//! Gives the names in a script to the nodes that play their `roles` on the ring of this run.

use std::collections::BTreeMap;

use super::Builder;
use crate::kernel::ids::NodeId;
use crate::measure::humanize::truncated_list;
use crate::network::EndpointSet;
use crate::scenario::files::Files;
use crate::scenario::spec::{Map, Position, Roles, Spec};

/// The roles that those members play for a key whose names pass a test.
pub(crate) fn current_roles(spec: &Spec, files: &Files, key: &str, is_named: impl Fn(&str) -> bool) -> Roles {
    let mut builder = Builder::new(spec, spec.seed.0, files);
    builder.place_keys();
    let preference = builder.members_by_preference(key);
    let mut places = Vec::new();
    for (index, node) in preference.iter().enumerate() {
        let name = &builder.name_table.nodes[node.index()].name;
        if is_named(name) {
            places.push((name.clone(), builder.peers(*node, &preference[..=index]).len() as u32));
        }
    }
    Roles { key: key.into(), places: Map(places) }
}

/// A position on the ring that has the same replicas as `key`.
pub(crate) fn key_position(spec: &Spec, files: &Files, key: &str) -> Option<Position> {
    let mut builder = Builder::new(spec, spec.seed.0, files);
    builder.place_keys();
    let segment = builder.segment("roles.key", key)?;
    Some(Position(builder.first_ring().0.middle_of(segment)))
}

impl Builder<'_> {
    /// The preference list of a key, and then the members that it lacks.
    fn members_by_preference(&mut self, key: &str) -> Vec<NodeId> {
        let mut candidates = Vec::new();
        if let Some(segment) = self.segment("roles.key", key) {
            candidates.extend(self.first_ring().1.list(segment));
        }
        candidates.extend(self.members());
        let mut nodes = Vec::new();
        for node in candidates {
            if !nodes.contains(&node) {
                nodes.push(node);
            }
        }
        nodes
    }

    /// Those of some nodes among which the place of `node` is counted.
    fn peers(&self, node: NodeId, nodes: &[NodeId]) -> Vec<NodeId> {
        let region_of = |node: NodeId| &self.name_table.nodes[node.index()].region;
        let mut peers = nodes.to_vec();
        if !self.per_region().is_empty() {
            peers.retain(|peer| region_of(*peer) == region_of(node));
        }
        peers
    }

    /// The node that each name stands for in the script; `None` if there are no roles.
    pub(super) fn cast(&mut self) -> Option<BTreeMap<String, NodeId>> {
        let spec = self.spec;
        let roles = spec.roles.as_ref()?;
        let keys: Vec<_> = spec.script.iter().flat_map(|step| step.action.keys()).collect();
        // Drills replace the script, and have no use for its roles.
        if keys.is_empty() {
            return None;
        }
        if !keys.iter().any(|key| **key == *roles.key) {
            self.fail("roles.key", format!("no step of the script has the key {:?}; name one that it has", roles.key));
            return None;
        }

        let preference = self.members_by_preference(&roles.key);
        let mut cast = self.numbers.clone();
        let mut actors = Vec::new();
        for (name, place) in &roles.places.0 {
            match self.actor(name, *place, &preference, &actors) {
                Ok(actor) => {
                    // The two swap their names, so that no node gets two.
                    let displaced = cast[name];
                    *cast.values_mut().find(|node| **node == actor).expect("each node has a name") = displaced;
                    cast.insert(name.clone(), actor);
                    actors.push(actor);
                }
                Err(reason) => self.fail(&format!("roles.places.{name}"), reason),
            }
        }
        self.notices.extend(self.notice_of_cast(roles, &cast));
        Some(cast)
    }

    fn actor(&self, name: &str, place: u32, preference: &[NodeId], taken: &[NodeId]) -> Result<NodeId, String> {
        let Some(&namesake) = self.numbers.get(name) else {
            return Err(format!("no node is called {name}; give the role the name of one, here and in the script"));
        };
        let peers = self.peers(namesake, preference);
        if !(1..=peers.len()).contains(&(place as usize)) {
            return Err(format!("there is no place {place}; take one from 1 to {}", peers.len()));
        }
        let actor = peers[place as usize - 1];
        if taken.contains(&actor) && !self.per_region().is_empty() {
            let region = &self.name_table.nodes[namesake.index()].region;
            return Err(format!(
                "two names have place {place} in the region {region}; if the regions have changed, \
                 rename each role and its uses in the script after a node of its former region"
            ));
        }
        if taken.contains(&actor) {
            return Err(format!("two names have place {place}; give each its own"));
        }
        Ok(actor)
    }

    fn notice_of_cast(&self, roles: &Roles, cast: &BTreeMap<String, NodeId>) -> Option<String> {
        let mut changes = Vec::new();
        for (name, _) in &roles.places.0 {
            let actor = &self.name_table.nodes[cast.get(name)?.index()].name;
            if actor != name {
                changes.push(format!("{name} stands for {actor}"));
            }
        }
        if changes.is_empty() {
            return None;
        }
        Some(format!(
            "roles: with seed {}, the script's {}",
            self.seed,
            truncated_list(changes.iter().map(String::as_str), 6)
        ))
    }

    /// A partition of all roles is one of the whole cluster, so nodes that were added since go with the last role.
    pub(super) fn add_nodes_without_a_role(&self, sides: &mut [EndpointSet]) {
        let Some(roles) = &self.spec.roles else { return };
        let side_of = |node: &NodeId| sides.iter().position(|side| side.nodes.contains(node));
        let mut last = None;
        for (name, place) in &roles.places.0 {
            let Some(side) = self.numbers.get(name).and_then(side_of) else { return };
            last = last.max(Some((place, side)));
        }
        let Some((_, side)) = last else { return };
        let mut others = self.members();
        others.retain(|node| side_of(node).is_none());
        sides[side].nodes.extend(others);
    }
}
