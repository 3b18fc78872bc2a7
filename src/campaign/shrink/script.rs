//! Steps taken out of a script, with all that depends on them.

use std::collections::{BTreeMap, BTreeSet};

use crate::kernel::sort;
use crate::kernel::time::Span;
use crate::scenario::spec::{
    Action, Crash, Cut, Delete, DiskError, LinkFault, Name, NodesOnly, Put, PutContext, RepairRanges, Select, Selector,
    Skew, Slow, Spec, Step, Wipe,
};

/// How many operations and how many faults the script has.
pub fn counts(spec: &Spec) -> (usize, usize) {
    let count = |test: fn(&Action) -> bool| spec.script.iter().filter(|step| test(&step.action)).count();
    (count(Action::is_operation), count(Action::disturbs))
}

/// The indices of the steps that satisfy `test`.
pub(super) fn numbers_of(spec: &Spec, test: impl Fn(&Step) -> bool) -> BTreeSet<usize> {
    spec.script.iter().enumerate().filter(|(_, step)| test(step)).map(|(number, _)| number).collect()
}

/// The step that this one depends on: the one it waits for, or whose answer it replays.
fn needs(step: &Step) -> Option<&Name> {
    let context = match &step.action {
        Action::Put(Put { context, .. }) | Action::Delete(Delete { context, .. }) => Some(context),
        _ => None,
    };
    step.after.as_ref().or(match context {
        Some(PutContext::Step(name)) => Some(name),
        _ => None,
    })
}

/// The scenario without these steps, without the steps that depend on them, and without references to clients that no
/// longer exist.
pub(super) fn without_steps(spec: &Spec, numbers: &BTreeSet<usize>) -> Spec {
    let mut spec = spec.clone();
    let mut gone: BTreeSet<Name> = BTreeSet::new();
    let mut number = 0;
    // One pass is enough, since a step comes after the step that it depends on.
    spec.script.retain(|step| {
        let goes = numbers.contains(&number) || needs(step).is_some_and(|needed| gone.contains(needed));
        number += 1;
        if goes {
            gone.extend(step.name.clone());
        }
        !goes
    });
    remove_unknown_clients(&mut spec);
    spec
}

/// Names of scripted clients, in the order of the script.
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
    select(spec, &mut |part| match part {
        Select::Client(client) if !known.contains(client) => Vec::new(),
        Select::Clients if known.is_empty() => Vec::new(),
        _ => vec![part.clone()],
    });
}

/// Replaces each part of the selectors of cuts, links and faults with the parts that `replace` returns. Steps and links
/// that then select nothing are removed.
pub(super) fn select(spec: &mut Spec, replace: &mut dyn FnMut(&Select) -> Vec<Select>) {
    spec.script.retain_mut(|step| match &mut step.action {
        Action::Cut(Cut { between, from, to }) | Action::Link(LinkFault { between, from, to, .. }) => {
            select_ends(between, from, to, replace)
        }
        Action::Crash(Crash { nodes, .. })
        | Action::Restart(NodesOnly { nodes })
        | Action::Cleanup(NodesOnly { nodes })
        | Action::Wipe(Wipe { nodes, .. })
        | Action::Pause(NodesOnly { nodes })
        | Action::Slow(Slow { nodes, .. })
        | Action::DiskError(DiskError { nodes, .. })
        | Action::Skew(Skew { nodes, .. }) => select_one(nodes, replace),
        Action::Repair(RepairRanges { nodes, with }) => {
            select_one(nodes, replace) && with.as_mut().is_none_or(|with| select_one(with, replace))
        }
        Action::Get(_)
        | Action::Put(_)
        | Action::Delete(_)
        | Action::Update(_)
        | Action::Inspect(_)
        | Action::Join(_)
        | Action::Leave(_)
        | Action::Replace(_)
        | Action::Run(_)
        | Action::Replicate(_)
        | Action::Load(_) => true,
    });
    let links = &mut spec.network.links;
    links.retain_mut(|link| select_ends(&mut link.between, &mut link.from, &mut link.to, replace));
}

fn select_ends(
    between: &mut Option<Vec<Selector>>,
    from: &mut Option<Selector>,
    to: &mut Option<Selector>,
    replace: &mut dyn FnMut(&Select) -> Vec<Select>,
) -> bool {
    if let Some(groups) = between {
        groups.retain_mut(|group| select_one(group, replace));
        return groups.len() >= 2;
    }
    from.iter_mut().chain(to).all(|end| select_one(end, replace))
}

/// Applies `replace` to each part of a selector. Returns whether any part remains.
fn select_one(selector: &mut Selector, replace: &mut dyn FnMut(&Select) -> Vec<Select>) -> bool {
    let mut chosen: Vec<Select> = Vec::new();
    for part in selector.0.iter().flat_map(replace) {
        if !chosen.contains(&part) {
            chosen.push(part);
        }
    }
    selector.0 = chosen;
    !selector.0.is_empty()
}

/// Keys that operations name, with the numbers of their steps, in the order of the script.
pub(super) fn keys(spec: &Spec) -> Vec<(String, BTreeSet<usize>)> {
    let mut keys: Vec<(String, BTreeSet<usize>)> = Vec::new();
    for (number, step) in spec.script.iter().enumerate().filter(|(_, step)| step.action.is_operation()) {
        for key in step.action.keys() {
            match keys.iter_mut().find(|(known, _)| known == key) {
                Some((_, numbers)) => _ = numbers.insert(number),
                None => keys.push((key.clone(), BTreeSet::from([number]))),
            }
        }
    }
    keys
}

/// The scenario without keys that no step names, unless groups of clients may touch them.
pub(super) fn without_unused_keys(spec: &Spec) -> Spec {
    let mut spec = spec.clone();
    if !spec.clients.is_empty() {
        return spec;
    }
    let mut used: BTreeSet<String> = spec.script.iter().flat_map(|step| step.action.keys()).cloned().collect();
    select(&mut spec, &mut |part| {
        let mut inner = part;
        while let Select::Some(_, of) = inner {
            inner = of;
        }
        if let Select::Replicas(key) = inner {
            used.insert(key.clone());
        }
        vec![part.clone()]
    });
    spec.keys.0.retain(|(key, _)| used.contains(key));
    spec
}

/// The scenario cut off at a time: later steps are gone, faults and clients stop there.
pub(super) fn until(spec: &Spec, end: Span) -> Spec {
    let mut spec = without_steps(spec, &numbers_of(spec, |step| step.at.is_some_and(|at| at >= end)));
    spec.duration = Some(end);
    for group in &mut spec.clients {
        group.stop = group.stop.filter(|stop| *stop <= end);
    }
    for step in &mut spec.script {
        if let (Some(at), Some(lasts)) = (step.at, &mut step.for_) {
            *lasts = (*lasts).min(Span(end.0 - at.0));
        }
    }
    spec
}

/// The scenario with its steps in the order of their times; those that wait for others come right after them.
pub(super) fn sorted(spec: &Spec) -> Spec {
    let mut start_times: BTreeMap<&Name, Span> = BTreeMap::new();
    let mut order: Vec<(Span, usize)> = Vec::new();
    for (number, step) in spec.script.iter().enumerate() {
        let after = || start_times.get(step.after.as_ref()?).copied();
        let start = step.at.or_else(after).unwrap_or(Span::ZERO);
        start_times.extend(step.name.as_ref().map(|name| (name, start)));
        order.push((start, number));
    }
    sort::ascending(&mut order);
    let script = order.into_iter().map(|(_, number)| spec.script[number].clone()).collect();
    Spec { script, ..spec.clone() }
}

/// Names every fault, and removes the names of operations that have no expectation and that no other step refers to.
pub(super) fn renamed(spec: &Spec) -> Spec {
    let needed: BTreeSet<&Name> = spec.script.iter().filter_map(needs).collect();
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
    use super::*;
    use crate::scenario::decode::{Decode, decoded};
    use serde_json::json;

    fn spec(script: serde_json::Value) -> Spec {
        let tree = json!({ "version": 1, "duration": "9s", "cluster": { "nodes": 3 }, "script": script });
        decoded(&tree).expect("it is a scenario")
    }

    #[test]
    fn removing_a_step_removes_its_dependents() {
        let whole = spec(json!([
            { "name": "g", "at": "1s", "client": "a", "get": { "key": "K" } },
            { "name": "p", "at": "2s", "client": "a", "put": { "key": "K", "value": "x", "context": "g" } },
            { "after": "p", "client": "b", "get": { "key": "K" } },
            { "at": "3s", "client": "c", "get": { "key": "L" } },
            { "at": "4s", "cut": { "between": ["n1", ["client:a", "client:b"]] } },
            { "at": "5s", "cut": { "between": ["n1", ["client:a", "n2"]] } },
        ]));
        let left = without_steps(&whole, &BTreeSet::from([0]));
        let expected = json!([
            { "at": "3s", "client": "c", "get": { "key": "L" } },
            { "at": "5s", "cut": { "between": ["n1", "n2"] } },
        ]);
        assert_eq!(left.script.encode(), expected, "a cut of clients that exist no more is gone too");
        assert_eq!(keys(&whole), [("K".into(), BTreeSet::from([0, 1, 2])), ("L".into(), BTreeSet::from([3]))]);
    }

    #[test]
    fn steps_after_the_new_end_are_removed() {
        let whole = spec(json!([
            { "at": "1s", "for": "5s", "crash": { "nodes": "n1" } }, { "at": "2s", "restart": { "nodes": "n1" } } ]));
        let left = until(&whole, Span::from_secs(2));
        assert_eq!((left.duration, left.script.len()), (Some(Span::from_secs(2)), 1));
        assert_eq!(left.script[0].for_, Some(Span::from_secs(1)));
    }
}
