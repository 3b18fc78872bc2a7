//! What is known of the operations in progress. A session nearly always has one, which is found without a search; under
//! overload it may have millions.

use std::hash::Hash;

use super::ids::SessionId;
use super::map::Map;

/// A map whose keys belong to sessions.
#[derive(Debug)]
pub(crate) struct SessionMap<K, V> {
    one: Vec<Option<(K, V)>>,
    more: Map<K, V>,
}

impl<K, V> Default for SessionMap<K, V> {
    fn default() -> Self {
        SessionMap { one: Vec::new(), more: Map::default() }
    }
}

impl<K: Eq + Hash, V> SessionMap<K, V> {
    /// Adds a key that it does not have.
    #[inline]
    pub fn insert(&mut self, session: SessionId, key: K, value: V) {
        match self.one.get_mut(session.index()) {
            Some(free @ None) => *free = Some((key, value)),
            _ => self.insert_elsewhere(session, key, value),
        }
    }

    #[inline(never)]
    fn insert_elsewhere(&mut self, session: SessionId, key: K, value: V) {
        if session.index() < self.one.len() {
            self.more.insert(key, value);
        } else {
            self.one.resize_with(session.index(), || None);
            self.one.push(Some((key, value)));
        }
    }

    #[inline]
    pub fn get(&self, session: SessionId, key: K) -> Option<&V> {
        match self.one.get(session.index())? {
            Some((stored_key, value)) if *stored_key == key => Some(value),
            _ if self.more.is_empty() => None,
            _ => self.get_elsewhere(key),
        }
    }

    #[inline(never)]
    fn get_elsewhere(&self, key: K) -> Option<&V> {
        self.more.get(&key)
    }

    pub fn get_mut(&mut self, session: SessionId, key: K) -> Option<&mut V> {
        match self.one.get_mut(session.index())? {
            Some((stored_key, value)) if *stored_key == key => Some(value),
            _ => self.more.get_mut(&key),
        }
    }

    #[inline]
    pub fn remove(&mut self, session: SessionId, key: K) -> Option<V> {
        match self.one.get_mut(session.index())?.take_if(|(stored_key, _)| *stored_key == key) {
            Some((_, value)) => Some(value),
            None => self.remove_elsewhere(key),
        }
    }

    #[inline(never)]
    fn remove_elsewhere(&mut self, key: K) -> Option<V> {
        self.more.remove(&key)
    }

    pub fn count(&self) -> usize {
        self.one.iter().flatten().count() + self.more.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_has_any_number_of_entries() {
        let (mut map, session) = (SessionMap::default(), SessionId(2));
        for key in 0..5 {
            map.insert(session, key, 10 * key);
        }
        assert_eq!((map.remove(session, 0), map.remove(session, 0), map.remove(session, 3)), (Some(0), None, Some(30)));
        map.insert(session, 7, 70);
        let found: Vec<u32> = (0..9).filter_map(|key| map.get(session, key).copied()).collect();
        assert_eq!((found, map.count()), (vec![10, 20, 40, 70], 4));
    }
}
