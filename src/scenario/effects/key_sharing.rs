//! Groups clients by the keys that they share. Clients on other keys cannot affect a consistency guarantee.

use std::collections::BTreeMap;

use crate::scenario::spec::{ClientGroup, KeyChoice, Spec};

/// Clients that share keys, directly or through others.
#[derive(Clone, Default)]
pub(in crate::scenario) struct KeySharingClients<'a> {
    pub groups: Vec<&'a ClientGroup>,
    /// Whether the script's operations belong to this set.
    pub has_script: bool,
}

impl<'a> KeySharingClients<'a> {
    pub fn everybody(spec: &'a Spec) -> KeySharingClients<'a> {
        KeySharingClients { groups: spec.clients.iter().collect(), has_script: true }
    }

    /// Partitions the clients of a scenario into sets with disjoint keys. There is at least one set.
    pub fn partition(spec: &'a Spec) -> Vec<KeySharingClients<'a>> {
        let scripted: Vec<_> =
            spec.script.iter().filter_map(|step| Some(step.action.operation()?.key.as_str())).collect();
        let may_use_any_key = |group: &ClientGroup| group.is_trace() && named_keys(group).is_none();
        if spec.clients.iter().any(may_use_any_key) || spec.clients.len() + usize::from(!scripted.is_empty()) <= 1 {
            return vec![KeySharingClients::everybody(spec)];
        }
        // A sample, or an amount of data, changes the counts of keys.
        let is_scaled = spec.sample.is_some() || spec.cluster.data.is_some();
        let counted = spec.clients.iter().filter_map(counted_keys);
        let prefixes: Vec<_> =
            counted.map(|(prefix, count)| (prefix, if is_scaled { u32::MAX } else { count })).collect();
        let of_groups = spec.clients.iter().map(|group| match named_keys(group) {
            Some(keys) => families(keys.iter().map(String::as_str), &prefixes),
            None => counted_keys(group).map(|(prefix, _)| prefix).collect::<Vec<_>>(),
        });
        let of_script = if !scripted.is_empty() { Some(families(scripted.into_iter(), &prefixes)) } else { None };
        let mut parts: BTreeMap<usize, KeySharingClients<'a>> = BTreeMap::new();
        for (at, part) in components(of_groups.chain(of_script)).into_iter().enumerate() {
            let part = parts.entry(part).or_default();
            part.groups.extend(spec.clients.get(at));
            part.has_script |= at == spec.clients.len();
        }
        parts.into_values().collect()
    }
}

impl Spec {
    /// The groups of clients, in sets that have no key in common.
    pub(crate) fn groups_by_shared_keys(&self) -> Vec<Vec<&ClientGroup>> {
        KeySharingClients::partition(self).into_iter().map(|part| part.groups).collect()
    }
}

fn named_keys(group: &ClientGroup) -> Option<&[String]> {
    match &group.keys {
        _ if group.is_trace() => group.trace()?.keys.as_deref(),
        KeyChoice::Only(keys) => Some(keys),
        _ => None,
    }
}

/// The prefix and the number of a group's keys, if they are given by a count.
fn counted_keys(group: &ClientGroup) -> Option<(&str, u32)> {
    if group.is_trace() {
        return None;
    }
    Some((&group.key_prefix, group.keys.count()?))
}

/// The keys, plus the prefix of each generated key range that may contain one of them.
fn families<'k>(keys: impl Iterator<Item = &'k str>, prefixes: &[(&'k str, u32)]) -> Vec<&'k str> {
    let among = |key: &'k str| {
        prefixes.iter().filter_map(move |&(prefix, count)| {
            (1..=count).contains(&key.strip_prefix(prefix)?.parse().ok()?).then_some(prefix)
        })
    };
    keys.flat_map(|key| among(key).chain([key])).collect()
}

/// The connected component of each list, where two lists are connected if they share a name.
fn components<'k>(lists: impl Iterator<Item = Vec<&'k str>>) -> Vec<usize> {
    let mut numbers = Vec::new();
    let mut first_with = BTreeMap::new();
    for (at, names) in lists.enumerate() {
        numbers.push(at);
        for name in names {
            match (numbers[at], numbers[*first_with.entry(name).or_insert(at)]) {
                (current, other) if current == other => {}
                (current, other) if current == at => numbers[at] = other,
                (current, other) => {
                    numbers.iter_mut().filter(|number| **number == current).for_each(|number| *number = other)
                }
            }
        }
    }
    numbers
}
