//! A cache of parsed data files, because `check`, `shrink` and `replay` load one scenario many times.

#![expect(clippy::disallowed_types, reason = "threads share the cache, and a hit gives what a miss would")]

use std::any::{Any, TypeId};
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use xxhash_rust::xxh3::xxh3_128;

/// The hash of a file's bytes, and the value that was parsed from them.
type Entry = (u128, Box<dyn Any + Send>);

/// The latest parsed value for each file name and result type.
#[derive(Debug, Default)]
pub struct ParseCache(Mutex<BTreeMap<(String, TypeId), Entry>>);

impl ParseCache {
    /// Returns the cached value if the bytes are unchanged, and otherwise calls `parse`. Different ways to parse a `T`
    /// need different `name`s.
    pub fn get_or_parse<T: Any + Clone + Send, E>(
        &self,
        name: String,
        bytes: Vec<u8>,
        parse: impl FnOnce(Vec<u8>) -> Result<T, E>,
    ) -> Result<T, E> {
        let key = (name, TypeId::of::<T>());
        let hash = hash(&bytes);
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(cached) =
            entries.get(&key).filter(|(stored, _)| *stored == hash).and_then(|(_, any)| any.downcast_ref::<T>())
        {
            return Ok(cached.clone());
        }
        let parsed = parse(bytes)?;
        entries.insert(key, (hash, Box::new(parsed.clone())));
        Ok(parsed)
    }
}

/// Hashes a file's contents. Not inlined, because the calling crate may be built without optimisation.
#[inline(never)]
pub(crate) fn hash(bytes: &[u8]) -> u128 {
    xxh3_128(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reparses_only_changed_files() {
        let cache = ParseCache::default();
        let calls = [("a", "x", 1), ("a", "x", 2), ("b", "x", 3), ("a", "y", 4)];
        let results =
            calls.map(|(name, text, call)| cache.get_or_parse(name.into(), text.into(), |_| Ok::<i32, ()>(call)));
        assert_eq!(results, [1, 1, 3, 4].map(Ok));
    }
}
