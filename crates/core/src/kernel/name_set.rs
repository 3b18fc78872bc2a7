//! A set of names, numbered in the order of insertion.
//!
//! A trace may name millions of keys, so all names share one buffer. A name takes about 25 bytes beside its text, and
//! copying or dropping the set touches three allocations.

use xxhash_rust::xxh3::xxh3_64;

use super::map::Map;

/// Distinct names, each with the index at which it was first inserted.
#[derive(Clone, Default)]
pub struct NameSet {
    text: String,
    /// Where each name ends in `text`.
    ends: Vec<usize>,
    /// The index of each name, under its hash. If that was taken, the name has the next free number.
    indices: Map<u32, u32>,
}

impl NameSet {
    /// Returns the number of names.
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// Returns whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// Returns the name with this index.
    pub fn get(&self, index: u32) -> Option<&str> {
        let end = *self.ends.get(index as usize)?;
        let start = index.checked_sub(1).map_or(0, |previous| self.ends[previous as usize]);
        Some(&self.text[start..end])
    }

    /// Iterates over the names in the order of their indices.
    pub fn iter(&self) -> impl Iterator<Item = &str> {
        (0..).map_while(|index| self.get(index))
    }

    /// Returns the index of a name.
    pub fn index_of(&self, name: &str) -> Option<u32> {
        self.search(name).ok()
    }

    /// Returns the index of a name, and adds the name if it is new.
    pub fn insert(&mut self, name: &str) -> u32 {
        self.search(name).unwrap_or_else(|free| {
            let index = self.ends.len() as u32;
            self.text.push_str(name);
            self.ends.push(self.text.len());
            self.indices.insert(free, index);
            index
        })
    }

    /// Returns the index of a name, or else the number under which `indices` would hold it.
    fn search(&self, name: &str) -> Result<u32, u32> {
        let mut hash = xxh3_64(name.as_bytes()) as u32;
        while let Some(&index) = self.indices.get(&hash) {
            if self.get(index) == Some(name) {
                return Ok(index);
            }
            hash = hash.wrapping_add(1);
        }
        Err(hash)
    }
}

impl PartialEq for NameSet {
    fn eq(&self, other: &NameSet) -> bool {
        self.text == other.text && self.ends == other.ends
    }
}

impl std::fmt::Debug for NameSet {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_keep_their_first_index() {
        let mut names = NameSet::default();
        assert_eq!(["ab", "", "a", "ab", "é", ""].map(|name| names.insert(name)), [0, 1, 2, 0, 3, 1]);
        assert_eq!(Vec::from_iter(names.iter()), ["ab", "", "a", "é"]);
        assert_eq!((names.index_of("a"), names.index_of("b"), names.get(4)), (Some(2), None, None));
    }

    #[test]
    fn names_with_the_same_hash_stay_distinct() {
        // Among 2^32 hashes, the first collision is expected after about 82,000 names.
        let mut by_hash = Map::default();
        let collides = |number: u32| {
            let earlier = by_hash.insert(xxh3_64(number.to_string().as_bytes()) as u32, number)?;
            Some([earlier, number].map(|number| number.to_string()))
        };
        let [first, second] = (0..).find_map(collides).expect("there are more names than hashes");
        let mut names = NameSet::default();
        names.insert(&first);
        assert_eq!(names.index_of(&second), None);
        assert_eq!([&second, &first, &second].map(|name| names.insert(name)), [1, 0, 1]);
    }
}
