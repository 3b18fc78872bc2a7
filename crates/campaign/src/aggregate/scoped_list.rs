//! A list of a run's values that finds the entries of a window and of clients without scanning those of all others.

#![expect(clippy::disallowed_types, reason = "the index is a cache of one list, and no global state")]

use std::ops::Deref;
use std::sync::OnceLock;

use dynamo_sim_core::check::Query;
use dynamo_sim_core::measure::Metric;

use super::OperationSubset;

/// The clients, the window and the metric of an entry.
pub(super) type SortKey<'a> = (Option<&'a str>, Option<&'a str>, Option<&'a Metric>);

/// What an entry of a [`ScopedList`] is about.
pub trait Scoped {
    fn sort_key(&self) -> SortKey<'_>;
}

impl Scoped for OperationSubset {
    fn sort_key(&self) -> SortKey<'_> {
        (self.clients.as_deref(), self.window.as_deref(), None)
    }
}

impl Scoped for Query {
    fn sort_key(&self) -> SortKey<'_> {
        let window = self.narrow.window.as_deref().filter(|name| *name != "all");
        (self.narrow.client.as_deref(), window, Some(&self.metric))
    }
}

/// Entries in the order in which they were added, which is their order in files.
#[derive(Clone, Debug)]
pub struct ScopedList<K, V> {
    entries: Vec<(K, V)>,
    /// The indices of the entries, sorted by key and then by index. The first lookup sorts them, since inserting
    /// each entry of a long list would take quadratic time.
    sorted: OnceLock<Vec<usize>>,
}

impl<K: Scoped, V> ScopedList<K, V> {
    pub fn push(&mut self, entry: (K, V)) {
        if let Some(sorted) = self.sorted.get_mut() {
            let position = sorted.partition_point(|index| self.entries[*index].0.sort_key() <= entry.0.sort_key());
            sorted.insert(position, self.entries.len());
        }
        self.entries.push(entry);
    }

    pub fn retain(&mut self, is_kept: impl FnMut(&(K, V)) -> bool) {
        *self = std::mem::take(&mut self.entries).into_iter().filter(is_kept).collect();
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (&K, &mut V)> {
        self.entries.iter_mut().map(|(key, value)| (&*key, value))
    }

    /// Returns the entries with this key, in the order in which they were added.
    pub(super) fn with_key<'a>(&'a self, key: SortKey<'_>) -> impl Iterator<Item = &'a (K, V)> + use<'a, K, V> {
        let key_at = |index: &usize| self.entries[*index].0.sort_key();
        let sorted = self.sorted.get_or_init(|| {
            let mut indices = Vec::from_iter(0..self.entries.len());
            indices.sort_by_key(key_at);
            indices
        });
        let start = sorted.partition_point(|index| key_at(index) < key);
        let count = sorted[start..].iter().take_while(|index| key_at(index) == key).count();
        sorted[start..start + count].iter().map(|index| &self.entries[*index])
    }
}

impl<K, V> Default for ScopedList<K, V> {
    fn default() -> Self {
        ScopedList { entries: Vec::new(), sorted: OnceLock::new() }
    }
}

impl<K: PartialEq, V: PartialEq> PartialEq for ScopedList<K, V> {
    fn eq(&self, other: &Self) -> bool {
        self.entries == other.entries
    }
}

impl<K, V> Deref for ScopedList<K, V> {
    type Target = [(K, V)];

    fn deref(&self) -> &[(K, V)] {
        &self.entries
    }
}

impl<K: Scoped, V> FromIterator<(K, V)> for ScopedList<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        ScopedList { entries: Vec::from_iter(entries), sorted: OnceLock::new() }
    }
}

impl<K: Scoped, V> Extend<(K, V)> for ScopedList<K, V> {
    fn extend<I: IntoIterator<Item = (K, V)>>(&mut self, entries: I) {
        entries.into_iter().for_each(|entry| self.push(entry));
    }
}

impl<'a, K, V> IntoIterator for &'a ScopedList<K, V> {
    type Item = &'a (K, V);
    type IntoIter = std::slice::Iter<'a, (K, V)>;

    fn into_iter(self) -> Self::IntoIter {
        self.entries.iter()
    }
}
