//! Per-session state of in-flight operations. A session nearly always has one operation, which is found by direct
//! indexing, but may have millions under overload.

use std::hash::Hash;

use super::ids::SessionId;
use super::map::Map;

/// A map with one directly indexed slot per session, and a shared overflow map.
#[derive(Debug)]
pub(crate) struct SessionMap<K, V> {
    slots: Vec<Option<(K, V)>>,
    overflow: Map<K, V>,
}

impl<K, V> Default for SessionMap<K, V> {
    fn default() -> Self {
        SessionMap { slots: Vec::new(), overflow: Map::default() }
    }
}

impl<K: Eq + Hash, V> SessionMap<K, V> {
    /// Inserts an entry. `key` must not already be present.
    #[inline]
    pub(crate) fn insert(&mut self, session: SessionId, key: K, value: V) {
        match self.slots.get_mut(session.index()) {
            Some(free @ None) => *free = Some((key, value)),
            _ => self.insert_slow(session, key, value),
        }
    }

    #[inline(never)]
    fn insert_slow(&mut self, session: SessionId, key: K, value: V) {
        if session.index() < self.slots.len() {
            self.overflow.insert(key, value);
        } else {
            self.slots.resize_with(session.index(), || None);
            self.slots.push(Some((key, value)));
        }
    }

    #[inline]
    pub(crate) fn get(&self, session: SessionId, key: K) -> Option<&V> {
        match self.slots.get(session.index())? {
            Some((stored_key, value)) if *stored_key == key => Some(value),
            _ if self.overflow.is_empty() => None,
            _ => self.get_overflow(key),
        }
    }

    #[inline(never)]
    fn get_overflow(&self, key: K) -> Option<&V> {
        self.overflow.get(&key)
    }

    pub(crate) fn get_mut(&mut self, session: SessionId, key: K) -> Option<&mut V> {
        match self.slots.get_mut(session.index())? {
            Some((stored_key, value)) if *stored_key == key => Some(value),
            _ => self.overflow.get_mut(&key),
        }
    }

    #[inline]
    pub(crate) fn remove(&mut self, session: SessionId, key: K) -> Option<V> {
        match self.slots.get_mut(session.index())?.take_if(|(stored_key, _)| *stored_key == key) {
            Some((_, value)) => Some(value),
            None => self.remove_overflow(key),
        }
    }

    #[inline(never)]
    fn remove_overflow(&mut self, key: K) -> Option<V> {
        self.overflow.remove(&key)
    }

    pub(crate) fn count(&self) -> usize {
        self.slots.iter().flatten().count() + self.overflow.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn session_can_hold_multiple_entries() {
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
