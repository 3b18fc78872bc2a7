//! Removes nodes from a scenario, after pinning the ring order so that keys keep their owners.

use std::collections::BTreeSet;

use dynamo_sim_core::cluster::{KeyPosition, RunConfig};
use dynamo_sim_core::kernel::NodeId;
use dynamo_sim_scenario::defaults;
use dynamo_sim_scenario::spec::{
    Action, Admin, Among, Delete, Get, Inspect, KeySpec, LegFates, Map, Name, NodeEntry, Nodes, Picks, Put, Replace,
    ReplicaSource, Ring, Routing, RunTask, Select, Spec, Update, any_fault,
};

use super::script::{rewrite_selectors, without_steps};

/// Returns the names of the listed nodes, or an empty list if the scenario gives only a node count.
pub(super) fn names(spec: &Spec) -> Vec<Name> {
    match &spec.cluster.nodes {
        Nodes::List(nodes) => nodes.iter().map(|NodeEntry(node)| node.name.clone()).collect(),
        Nodes::Count(_) => Vec::new(),
    }
}

/// Returns the entry of the key `name`, inserting a default one if it is missing.
pub(super) fn key_mut<'a>(keys: &'a mut Map<KeySpec>, name: &str) -> &'a mut KeySpec {
    let index = keys.names().position(|known| known == name).unwrap_or(keys.0.len());
    if index == keys.0.len() {
        keys.0.push((name.to_string(), defaults()));
    }
    &mut keys.0[index].1
}

/// Rewrites the ring as the preference list that `key` has in this run, and pins each of `keys` to its current first
/// owner. Nodes can then be removed without moving `key`.
pub(super) fn with_pinned_owners(spec: &Spec, config: &RunConfig, key: &str, keys: &[String]) -> Option<Spec> {
    let layout = config.layout();
    let ring = layout.initial_ring(&config.ring.initial_members);
    let preference_list = |key: &str| {
        let position = match config.keys.place(config.keys.id(key)?) {
            KeyPosition::Hash => layout.position(key.as_bytes()),
            KeyPosition::At(position) => position,
            KeyPosition::First(node) => layout.position_owned_by(&ring, node)?,
        };
        Some(ring.list(layout.segment_of(position)).to_vec())
    };
    let name = |node: &NodeId| Name(config.node_names[node.index()].clone());
    let mut spec = spec.clone();
    spec.cluster.ring = Ring::Owners(preference_list(key)?.iter().map(name).collect());
    (spec.cluster.placement.replicas, spec.cluster.placement.replicas_policy) = (ReplicaSource::Ring, None);
    for key in keys {
        let first = name(preference_list(key)?.first()?);
        let key = key_mut(&mut spec.keys, key);
        key.at = None;
        key.first = Some(first);
    }
    Some(spec)
}

/// The policy for operations that were sent to a removed node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum OrphanPolicy {
    /// The operations are removed too.
    Remove,
    /// A load balancer picks another node for them.
    LoadBalance,
    /// The operations go to the remaining node with this index.
    RedirectTo(usize),
}

/// Returns the scenario without the given nodes, and without the faults and admin commands that concern only them.
pub(super) fn without_nodes(spec: &Spec, removed: &BTreeSet<Name>, orphans: OrphanPolicy) -> Spec {
    let mut spec = spec.clone();
    let cluster = &mut spec.cluster;
    if let Nodes::List(nodes) = &mut cluster.nodes {
        nodes.retain(|NodeEntry(node)| !removed.contains(&node.name));
    }
    let mut successor = None;
    match &mut cluster.ring {
        Ring::Owners(owners) => {
            owners.retain(|owner| !removed.contains(owner));
            successor = owners.first().cloned();
        }
        Ring::Tokens(tokens) => tokens.0.retain(|(name, _)| !removed.contains(name.as_str())),
        _ => {}
    }
    if let ReplicaSource::Sets(sets) = &mut cluster.placement.replicas {
        std::sync::Arc::make_mut(sets).iter_mut().for_each(|set| set.retain(|node| !removed.contains(node)));
    }
    remove_from_list(&mut cluster.membership.seeds, removed);
    let remaining = names(&spec);
    for (_, key) in &mut spec.keys.0 {
        if key.first.as_ref().is_some_and(|first| removed.contains(first)) {
            key.first = successor.clone().or_else(|| remaining.first().cloned());
        }
    }
    let is_removed = |part: &Select| matches!(part, Select::Node(name) if removed.contains(name));
    rewrite_selectors(&mut spec, &mut |part| if is_removed(part) { Vec::new() } else { vec![part.clone()] });
    for group in &mut spec.clients {
        if let Routing::LoadBalancer(balancer) = &mut group.routing
            && let Among::Of(among) = &mut balancer.among
        {
            among.0.retain(|part| !is_removed(part));
            if among.0.is_empty() {
                balancer.among = Among::Near;
            }
        }
    }
    let mut dropped = BTreeSet::new();
    for (index, step) in spec.script.iter_mut().enumerate() {
        if let Some(Picks { asks, forwards_to, .. }) = &mut step.picks {
            for nodes in [asks, forwards_to] {
                nodes.retain(|node| !removed.contains(node));
            }
        }
        remove_from_list(&mut step.ignore_dead_nodes, removed);
        if !remove_from_action(&mut step.action, removed, &remaining, orphans) {
            dropped.insert(index);
        }
    }
    without_steps(&spec, &dropped)
}

/// Drops the `removed` nodes from an optional list, and sets the list to `None` if it becomes empty.
fn remove_from_list(list: &mut Option<Vec<Name>>, removed: &BTreeSet<Name>) {
    if let Some(nodes) = list {
        nodes.retain(|node| !removed.contains(node));
    }
    *list = list.take().filter(|nodes| !nodes.is_empty());
}

/// Drops the `removed` nodes from an action that is not a fault. Returns whether to keep the action.
fn remove_from_action(
    action: &mut Action,
    removed: &BTreeSet<Name>,
    remaining: &[Name],
    orphans: OrphanPolicy,
) -> bool {
    if let Action::Get(Get { reaches, .. })
    | Action::Put(Put { reaches, .. })
    | Action::Delete(Delete { reaches, .. }) = action
    {
        remove_from_list(reaches, removed);
    }
    if let Action::Get(Get { legs, .. })
    | Action::Put(Put { legs, .. })
    | Action::Delete(Delete { legs, .. })
    | Action::Update(Update { legs, .. }) = action
    {
        for (_, fates) in legs.iter_mut().flat_map(|legs| &mut legs.0) {
            if let LegFates::ByNode(nodes) = fates {
                nodes.0.retain(|(node, _)| !removed.contains(node.as_str()));
            }
        }
    }
    match action {
        Action::Get(Get { via, .. })
        | Action::Put(Put { via, .. })
        | Action::Delete(Delete { via, .. })
        | Action::Update(Update { via, .. }) => {
            if via.as_ref().is_some_and(|via| removed.contains(via)) {
                *via = match orphans {
                    OrphanPolicy::Remove => return false,
                    OrphanPolicy::RedirectTo(index) => remaining.get(index).cloned(),
                    OrphanPolicy::LoadBalance => None,
                };
            }
            true
        }
        Action::Inspect(Inspect { node: Some(node), .. }) => !removed.contains(node),
        Action::Join(Admin { node, via }) | Action::Leave(Admin { node, via }) => {
            *via = via.take().filter(|via| !removed.contains(via));
            !removed.contains(node)
        }
        Action::Replace(Replace { node, with, via }) => {
            *via = via.take().filter(|via| !removed.contains(via));
            !removed.contains(node) && !removed.contains(with)
        }
        Action::Run(RunTask { node, with, .. }) => {
            !removed.contains(node) && !with.as_ref().is_some_and(|with| removed.contains(with))
        }
        Action::Inspect(_) | Action::Restart(_) | Action::Cleanup(_) | Action::Repair(_) => true,
        Action::Replicate(_) | any_fault!() => true,
    }
}

#[cfg(test)]
mod tests {
    use dynamo_sim_scenario::{Decode, decoded};
    use serde_json::json;

    use super::*;

    #[test]
    fn removing_a_node_removes_the_steps_that_concern_only_it() {
        let tree = json!({
            "version": 2,
            "cluster": { "nodes": ["a", "b", { "name": "c", "rack": "r2" }], "ring": { "owners": ["c", "a", "b"] } },
            "keys": { "K": { "first": "c" } },
            "script": [
                { "at": "1s", "client": "z", "get": { "key": "K", "via": "c" } },
                { "at": "2s", "crash": { "nodes": "c" } },
                { "at": "2s", "cut": { "between": ["a", ["b", "c"]] } },
                { "at": "2s", "cut": { "between": ["a", "c"] } },
            ],
        });
        let spec: Spec = decoded(&tree).expect("it is a scenario");
        let removed = BTreeSet::from([Name("c".into())]);
        let remaining = without_nodes(&spec, &removed, OrphanPolicy::RedirectTo(1));
        let expected = json!({
            "version": 2,
            "cluster": { "nodes": ["a", "b"], "ring": { "owners": ["a", "b"] } },
            "keys": { "K": { "first": "a" } },
            "script": [
                { "at": "1s", "client": "z", "get": { "key": "K", "via": "b" } },
                { "at": "2s", "cut": { "between": ["a", "b"] } },
            ],
        });
        assert_eq!(remaining.encode(), expected);
        assert_eq!(without_nodes(&spec, &removed, OrphanPolicy::Remove).script.len(), 1);
    }

    #[test]
    fn removed_node_is_dropped_from_legs_of_update() {
        let spec = |nodes: serde_json::Value, fates: serde_json::Value| -> Spec {
            let update = json!({ "key": "K", "add": "x", "legs": { "write_request": fates } });
            let script = json!([{ "at": "1s", "client": "z", "update": update }]);
            decoded(&json!({ "version": 2, "cluster": { "nodes": nodes }, "script": script })).expect("it is valid")
        };
        let original = spec(json!(["a", "b", "c"]), json!({ "b": "lost", "c": "lost" }));
        let remaining = without_nodes(&original, &BTreeSet::from([Name("c".into())]), OrphanPolicy::Remove);
        assert_eq!(remaining.encode(), spec(json!(["a", "b"]), json!({ "b": "lost" })).encode());
    }
}
