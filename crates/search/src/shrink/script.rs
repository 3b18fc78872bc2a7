//! Script queries and edits for the shrinking passes, such as removing steps together with their dependents.

use std::collections::{BTreeMap, BTreeSet};

use dynamo_sim_core::kernel::Span;
use dynamo_sim_scenario::spec::{
    Action, Delete, Name, Put, PutContext, RepairRanges, Select, Selector, Spec, Step, Targets,
};

/// Returns the number of operations and the number of faults in the script.
pub fn counts(spec: &Spec) -> (usize, usize) {
    let count = |predicate: fn(&Action) -> bool| spec.script.iter().filter(|step| predicate(&step.action)).count();
    (count(Action::is_operation), count(Action::disturbs))
}

/// Returns the indices of the steps that satisfy `predicate`.
pub(crate) fn step_indices(spec: &Spec, predicate: impl Fn(&Step) -> bool) -> BTreeSet<usize> {
    spec.script.iter().enumerate().filter(|(_, step)| predicate(step)).map(|(index, _)| index).collect()
}

/// Returns the step that `step` depends on: the one it waits for, or else the one whose context it reuses.
fn dependency(step: &Step) -> Option<&Name> {
    let context = match &step.action {
        Action::Put(Put { context, .. }) | Action::Delete(Delete { context, .. }) => Some(context),
        _ => None,
    };
    step.after.as_ref().or(match context {
        Some(PutContext::Step(name)) => Some(name),
        _ => None,
    })
}

/// Returns the scenario without the given steps, their dependents, and references to clients that no longer exist.
pub fn without_steps(spec: &Spec, indices: &BTreeSet<usize>) -> Spec {
    let mut spec = spec.clone();
    let mut removed_names: BTreeSet<Name> = BTreeSet::new();
    let mut index = 0;
    // One pass is enough, since a step comes after the step that it depends on.
    spec.script.retain(|step| {
        let is_removed =
            indices.contains(&index) || dependency(step).is_some_and(|needed| removed_names.contains(needed));
        index += 1;
        if is_removed {
            removed_names.extend(step.name.clone());
        }
        !is_removed
    });
    remove_unknown_clients(&mut spec);
    spec
}

/// Returns the names of the scripted clients, in script order.
pub(super) fn scripted_clients(spec: &Spec) -> Vec<Name> {
    let mut names: Vec<Name> = Vec::new();
    for name in spec.script.iter().filter_map(|step| step.client.as_ref()) {
        if !names.contains(name) {
            names.push(name.clone());
        }
    }
    names
}

/// Removes clients that no longer exist from selectors. A cut is removed if one of its sides becomes empty.
pub(super) fn remove_unknown_clients(spec: &mut Spec) {
    let mut known: BTreeSet<Name> = spec.clients.iter().map(|group| group.name.clone()).collect();
    known.extend(scripted_clients(spec));
    rewrite_selectors(spec, &mut |part| match part {
        Select::Client(client) if !known.contains(client) => Vec::new(),
        Select::Clients if known.is_empty() => Vec::new(),
        _ => vec![part.clone()],
    });
}

/// Replaces each part of the selectors of cuts, links and faults with the parts that `replace` returns. Steps and links
/// that then select nothing are removed.
pub(super) fn rewrite_selectors(spec: &mut Spec, replace: &mut dyn FnMut(&Select) -> Vec<Select>) {
    spec.script.retain_mut(|step| {
        let has_targets = match step.action.targets_mut() {
            Targets::Links { between, from, to } => rewrite_endpoints(between, from, to, replace),
            Targets::Nodes(nodes) => rewrite_selector(nodes, replace),
            Targets::None => true,
        };
        match &mut step.action {
            Action::Repair(RepairRanges { with: Some(with), .. }) => has_targets && rewrite_selector(with, replace),
            _ => has_targets,
        }
    });
    let links = &mut spec.network.links;
    links.retain_mut(|link| rewrite_endpoints(&mut link.between, &mut link.from, &mut link.to, replace));
}

fn rewrite_endpoints(
    between: &mut Option<Vec<Selector>>,
    from: &mut Option<Selector>,
    to: &mut Option<Selector>,
    replace: &mut dyn FnMut(&Select) -> Vec<Select>,
) -> bool {
    if let Some(groups) = between {
        groups.retain_mut(|group| rewrite_selector(group, replace));
        return groups.len() >= 2;
    }
    from.iter_mut().chain(to).all(|end| rewrite_selector(end, replace))
}

/// Applies `replace` to each part of a selector. Returns whether any part remains.
fn rewrite_selector(selector: &mut Selector, replace: &mut dyn FnMut(&Select) -> Vec<Select>) -> bool {
    let mut parts: Vec<Select> = Vec::new();
    for part in selector.0.iter().flat_map(replace) {
        if !parts.contains(&part) {
            parts.push(part);
        }
    }
    selector.0 = parts;
    !selector.0.is_empty()
}

/// Returns the keys that operations use, each with the indices of its steps, in script order.
pub(super) fn steps_by_key(spec: &Spec) -> Vec<(String, BTreeSet<usize>)> {
    let mut keys: Vec<(String, BTreeSet<usize>)> = Vec::new();
    for (index, step) in spec.script.iter().enumerate().filter(|(_, step)| step.action.is_operation()) {
        for key in step.action.keys() {
            match keys.iter_mut().find(|(known, _)| known == key) {
                Some((_, indices)) => _ = indices.insert(index),
                None => keys.push((key.clone(), BTreeSet::from([index]))),
            }
        }
    }
    keys
}

/// Returns the scenario without the keys that no step names, unless client groups may use them.
pub(crate) fn without_unused_keys(spec: &Spec) -> Spec {
    let mut spec = spec.clone();
    if !spec.clients.is_empty() {
        return spec;
    }
    let mut used: BTreeSet<String> = spec.script.iter().flat_map(|step| step.action.keys()).cloned().collect();
    rewrite_selectors(&mut spec, &mut |part| {
        let mut inner = part;
        while let Select::Some(_, nested) = inner {
            inner = nested;
        }
        if let Select::Replicas(key) = inner {
            used.insert(key.clone());
        }
        vec![part.clone()]
    });
    spec.keys.0.retain(|(key, _)| used.contains(key));
    spec
}

/// Truncates the scenario at `end`: later steps are removed, and faults and clients stop there.
pub(super) fn truncate(spec: &Spec, end: Span) -> Spec {
    let mut spec = without_steps(spec, &step_indices(spec, |step| step.at.is_some_and(|at| at >= end)));
    spec.duration = Some(end);
    for group in &mut spec.clients {
        group.stop = group.stop.filter(|stop| *stop <= end);
    }
    for step in &mut spec.script {
        if let (Some(at), Some(duration)) = (step.at, &mut step.for_) {
            *duration = (*duration).min(Span(end.0 - at.0));
        }
    }
    spec
}

/// Sorts the steps by start time. A step that waits for another sorts as if it had that step's start time.
pub(super) fn sort_steps(spec: &Spec) -> Spec {
    let mut start_times: BTreeMap<&Name, Span> = BTreeMap::new();
    let mut order: Vec<(Span, usize)> = Vec::new();
    for (index, step) in spec.script.iter().enumerate() {
        let after = || start_times.get(step.after.as_ref()?).copied();
        let start = step.at.or_else(after).unwrap_or(Span::ZERO);
        start_times.extend(step.name.as_ref().map(|name| (name, start)));
        order.push((start, index));
    }
    order.sort();
    let script = order.into_iter().map(|(_, index)| spec.script[index].clone()).collect();
    Spec { script, ..spec.clone() }
}

/// Names every fault, and removes the names of operations that have no expectation and that no other step refers to.
pub(super) fn normalize_step_names(spec: &Spec) -> Spec {
    let needed: BTreeSet<&Name> = spec.script.iter().filter_map(dependency).collect();
    let mut taken: BTreeSet<Name> = spec.script.iter().filter_map(|step| step.name.clone()).collect();
    let mut renamed = spec.clone();
    for step in &mut renamed.script {
        match &step.name {
            Some(name) if step.action.is_operation() && !needed.contains(name) && step.expect.is_none() => {
                step.name = None;
            }
            None if step.action.disturbs() => {
                let kind = step.action.name().replace('_', "-");
                let mut names = (1..).map(|number| Name(format!("{kind}-{number}")));
                let name = names.find(|name| !taken.contains(name)).expect("there are numbers enough");
                taken.insert(name.clone());
                step.name = Some(name);
            }
            _ => {}
        }
    }
    renamed
}

#[cfg(test)]
mod tests {
    use dynamo_sim_scenario::{Decode, decoded};
    use serde_json::json;

    use super::*;

    fn spec(script: serde_json::Value) -> Spec {
        let tree = json!({ "version": 2, "duration": "9s", "cluster": { "nodes": 3 }, "script": script });
        decoded(&tree).expect("it is a scenario")
    }

    #[test]
    fn removing_a_step_removes_its_dependents() {
        let original = spec(json!([
            { "name": "g", "at": "1s", "client": "a", "get": { "key": "K" } },
            { "name": "p", "at": "2s", "client": "a", "put": { "key": "K", "value": "x", "context": "g" } },
            { "after": "p", "client": "b", "get": { "key": "K" } },
            { "at": "3s", "client": "c", "get": { "key": "L" } },
            { "at": "4s", "cut": { "between": ["n1", ["client:a", "client:b"]] } },
            { "at": "5s", "cut": { "between": ["n1", ["client:a", "n2"]] } },
        ]));
        let shrunk = without_steps(&original, &BTreeSet::from([0]));
        let expected = json!([
            { "at": "3s", "client": "c", "get": { "key": "L" } },
            { "at": "5s", "cut": { "between": ["n1", "n2"] } },
        ]);
        assert_eq!(shrunk.script.encode(), expected, "a cut of clients that exist no more is gone too");
        assert_eq!(
            steps_by_key(&original),
            [("K".into(), BTreeSet::from([0, 1, 2])), ("L".into(), BTreeSet::from([3]))]
        );
    }

    #[test]
    fn steps_after_the_new_end_are_removed() {
        let original = spec(json!([
            { "at": "1s", "for": "5s", "crash": { "nodes": "n1" } }, { "at": "2s", "restart": { "nodes": "n1" } } ]));
        let shrunk = truncate(&original, Span::from_secs(2));
        assert_eq!((shrunk.duration, shrunk.script.len()), (Some(Span::from_secs(2)), 1));
        assert_eq!(shrunk.script[0].for_, Some(Span::from_secs(1)));
    }
}
