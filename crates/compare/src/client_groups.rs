//! Matches the client groups of the new scenario with those of the old, even if they were renamed or reordered.

use std::collections::BTreeMap;

use dynamo_sim_scenario::spec::{Arrival, ClientGroup, Spec};

/// Returns whether two groups send the same operations at the same times.
pub(super) fn offer_same_load(old: &ClientGroup, new: &ClientGroup) -> bool {
    (old.count, old.start, old.stop, &old.operations) == (new.count, new.start, new.stop, &new.operations)
        && (&old.arrival, &old.keys, old.normalized_mix()) == (&new.arrival, &new.keys, new.normalized_mix())
        && (&old.value_size, &old.read_after) == (&new.value_size, &new.read_after)
        && (old.fan_out, old.scrambled) == (new.fan_out, new.scrambled)
}

/// Returns whether the new group sends the same operations at a higher rate or from more closed-loop sessions.
pub(super) fn offers_more_load(old: &ClientGroup, new: &ClientGroup) -> bool {
    let mut scaled = ClientGroup { count: new.count.max(old.count), ..old.clone() };
    match (&mut scaled.arrival, &new.arrival) {
        (Arrival::Open(open), Arrival::Open(faster)) if faster.rate.per_second() > open.rate.per_second() => {
            open.rate = faster.rate;
        }
        (Arrival::Closed(_), Arrival::Closed(_)) if new.count > old.count => {}
        _ => return false,
    }
    offer_same_load(&scaled, new)
}

pub(super) fn differ_only_in_name(old: &ClientGroup, new: &ClientGroup) -> bool {
    *old == ClientGroup { name: old.name.clone(), ..new.clone() }
}

fn have_same_workload(old: &ClientGroup, new: &ClientGroup) -> bool {
    old.key_prefix == new.key_prefix && offer_same_load(old, new)
}

type GroupMatcher = fn(&ClientGroup, &ClientGroup) -> bool;

/// Predicates for matching an old group with a new one, the most reliable first. If the flag is true, the first old
/// group that qualifies is taken. If it is false, the match must be unambiguous.
const MATCHERS: [(GroupMatcher, bool); 4] = [
    (differ_only_in_name, true),
    (|old, new| have_same_workload(old, new) && old.location == new.location, false),
    (have_same_workload, false),
    (|old, new| old.name == new.name, true),
];

/// Returns the matched `[old, new]` groups in the order of the new scenario, omitting those without a certain match.
pub(super) fn match_groups<'a>(old: &'a Spec, new: &'a Spec) -> Vec<[&'a ClientGroup; 2]> {
    if let ([old], [new]) = (&old.clients[..], &new.clients[..]) {
        return vec![[old, new]];
    }
    let mut unmatched = BTreeMap::from_iter(old.clients.iter().map(|group| (&*group.name, group)));
    let mut matches = Vec::new();
    for group in &new.clients {
        let is_unchanged = unmatched.get(&*group.name).is_some_and(|old| have_same_workload(old, group));
        matches.push(if is_unchanged { unmatched.remove(&*group.name) } else { None });
    }

    for (is_same, are_interchangeable) in MATCHERS {
        for (index, group) in new.clients.iter().enumerate() {
            if matches[index].is_some() {
                continue;
            }
            let mut candidates = unmatched.values().copied().filter(|old| is_same(old, group));
            let Some(first) = candidates.next() else { continue };
            let competitors =
                new.clients.iter().zip(&matches).filter(|(new, old)| old.is_none() && is_same(first, new));
            if are_interchangeable || candidates.next().is_none() && competitors.count() == 1 {
                matches[index] = unmatched.remove(&*first.name);
            }
        }
    }
    matches.into_iter().zip(&new.clients).filter_map(|(old, new)| Some([old?, new])).collect()
}

/// Finds the old groups with whose quorums those of a new group are compared.
pub(super) struct Predecessors<'a> {
    old: &'a Spec,
    /// The matched old group for the name of a new one.
    matches: BTreeMap<&'a str, &'a ClientGroup>,
}

impl<'a> Predecessors<'a> {
    pub(super) fn new(old: &'a Spec, new: &'a Spec) -> Predecessors<'a> {
        let matches = match_groups(old, new).into_iter().map(|[old, new]| (&*new.name, old)).collect();
        Predecessors { old, matches }
    }

    /// Returns the old groups that did the reads or writes of `group`, as selected by `has_role`. That is its match, if
    /// it had this role. Otherwise the load may have moved from any group, most likely from one with the same keys and
    /// location.
    pub(super) fn find(&self, group: &ClientGroup, has_role: fn(&ClientGroup) -> bool) -> Vec<&'a ClientGroup> {
        if !has_role(group) {
            return Vec::new();
        }
        if let Some(matched) = self.matches.get(&*group.name).filter(|matched| has_role(matched)) {
            return vec![matched];
        }

        let mut candidates: Vec<_> = self.old.clients.iter().filter(|old| has_role(old)).collect();
        let preferences: [GroupMatcher; 2] =
            [|old, new| old.key_prefix == new.key_prefix, |old, new| old.location == new.location];
        for is_alike in preferences {
            if candidates.iter().any(|old| is_alike(old, group)) {
                candidates.retain(|old| is_alike(old, group));
            }
        }
        candidates
    }
}
