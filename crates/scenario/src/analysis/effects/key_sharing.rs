//! Groups clients by the keys that they share. Clients on other keys cannot affect a consistency guarantee.

use std::collections::BTreeMap;

use crate::spec::{ClientGroup, KeyChoice, Spec};

/// A set of clients that share keys, directly or transitively.
#[derive(Clone, Default)]
pub(crate) struct KeySharingClients<'a> {
    pub groups: Vec<&'a ClientGroup>,
    /// Whether the script's operations belong to this set.
    pub has_script: bool,
}

impl<'a> KeySharingClients<'a> {
    pub(crate) fn all(spec: &'a Spec) -> KeySharingClients<'a> {
        KeySharingClients { groups: spec.clients.iter().collect(), has_script: true }
    }

    /// Partitions the clients of a scenario into sets with disjoint keys. There is at least one set.
    pub(crate) fn partition(spec: &'a Spec) -> Vec<KeySharingClients<'a>> {
        let scripted: Vec<_> =
            spec.script.iter().filter_map(|step| Some(step.action.operation()?.key.as_str())).collect();
        let may_use_any_key = |group: &ClientGroup| group.is_trace() && named_keys(group).is_none();
        if spec.clients.iter().any(may_use_any_key) || spec.clients.len() + usize::from(!scripted.is_empty()) <= 1 {
            return vec![KeySharingClients::all(spec)];
        }
        // `sample` and `cluster.data` change how many keys a group generates, so with either, assume that any key
        // number is in range.
        let is_scaled = spec.sample.is_some() || spec.cluster.data.is_some();
        let ranges = spec.clients.iter().filter_map(key_range);
        let prefixes: Vec<_> =
            ranges.map(|(prefix, count)| (prefix, if is_scaled { u32::MAX } else { count })).collect();
        let group_keys = spec.clients.iter().map(|group| match named_keys(group) {
            Some(keys) => keys_and_prefixes(keys.iter().map(String::as_str), &prefixes),
            None => key_range(group).map(|(prefix, _)| prefix).into_iter().collect::<Vec<_>>(),
        });
        let script_keys =
            if !scripted.is_empty() { Some(keys_and_prefixes(scripted.into_iter(), &prefixes)) } else { None };
        let mut sets: BTreeMap<usize, KeySharingClients<'a>> = BTreeMap::new();
        for (index, set) in connected_components(group_keys.chain(script_keys)).into_iter().enumerate() {
            let set = sets.entry(set).or_default();
            set.groups.extend(spec.clients.get(index));
            set.has_script |= index == spec.clients.len();
        }
        sets.into_values().collect()
    }
}

impl Spec {
    /// Partitions the client groups into sets that have no key in common.
    pub fn groups_by_shared_keys(&self) -> Vec<Vec<&ClientGroup>> {
        KeySharingClients::partition(self).into_iter().map(|set| set.groups).collect()
    }
}

fn named_keys(group: &ClientGroup) -> Option<&[String]> {
    match &group.keys {
        _ if group.is_trace() => group.trace()?.keys.as_deref(),
        KeyChoice::Only(keys) => Some(keys),
        _ => None,
    }
}

/// Returns the prefix and count of a group's keys, if they are given by a count.
fn key_range(group: &ClientGroup) -> Option<(&str, u32)> {
    if group.is_trace() {
        return None;
    }
    Some((&group.key_prefix, group.keys.count()?))
}

/// Returns `keys`, plus the prefix of each generated key range that may contain one of them. For example, the key `k7`
/// adds `k` if `prefixes` has `("k", 1000)`, which stands for `k1` to `k1000`.
fn keys_and_prefixes<'k>(keys: impl Iterator<Item = &'k str>, prefixes: &[(&'k str, u32)]) -> Vec<&'k str> {
    let matching_prefixes = |key: &'k str| {
        prefixes.iter().filter_map(move |&(prefix, count)| {
            (1..=count).contains(&key.strip_prefix(prefix)?.parse().ok()?).then_some(prefix)
        })
    };
    keys.flat_map(|key| matching_prefixes(key).chain([key])).collect()
}

/// Returns the connected component of each list, where two lists are connected if they share a name.
fn connected_components<'k>(lists: impl Iterator<Item = Vec<&'k str>>) -> Vec<usize> {
    let mut labels = Vec::new();
    let mut first_list_by_name = BTreeMap::new();
    for (index, names) in lists.enumerate() {
        labels.push(index);
        for name in names {
            match (labels[index], labels[*first_list_by_name.entry(name).or_insert(index)]) {
                (current, other) if current == other => {}
                (current, other) if current == index => labels[index] = other,
                (current, other) => {
                    labels.iter_mut().filter(|label| **label == current).for_each(|label| *label = other)
                }
            }
        }
    }
    labels
}
