//! What sessions know of keys: the versions that session guarantees bind their next operations to.

use crate::kernel::ids::{KeyId, SessionId};
use crate::kernel::map::Map;
use crate::kernel::prefetch::prefetch_entry;
use crate::kernel::time::SimTime;
use crate::version::{Siblings, Version};

use super::entry_of;

/// At least so many keys of sessions are remembered, and at most twice as many; the longest unused are forgotten. They
/// fill a table of 2^15 places.
const KNOWN: usize = 7 << 12;

/// What a session knows of a key.
#[derive(Default)]
pub(super) struct Known {
    /// Its last write, whatever became of it.
    pub last: Option<Version>,
    /// Its last acknowledged write.
    pub acked: Option<Version>,
    pub acked_at: SimTime,
    pub read: Siblings,
    pub read_at: SimTime,
}

/// Entries lie in the order of their first use, so that those of operations in progress share cache lines.
#[derive(Default)]
struct Generation {
    places: Map<(SessionId, KeyId), u32>,
    entries: Vec<Known>,
}

/// What all sessions know.
#[derive(Default)]
pub(super) struct Knowledge {
    current: Generation,
    former: Generation,
    /// By session: the key that it used last, and its place in the current generation. An update asks three times.
    latest: Vec<Option<(KeyId, u32)>>,
}

impl Knowledge {
    #[inline]
    pub fn of(&mut self, session: SessionId, key: KeyId) -> &mut Known {
        if self.current.entries.len() >= KNOWN {
            self.forget_former();
        }
        let place = match self.latest.get(session.index()) {
            Some(&Some((latest, place))) if latest == key => place,
            _ => self.find(session, key),
        };
        &mut self.current.entries[place as usize]
    }

    fn find(&mut self, session: SessionId, key: KeyId) -> u32 {
        let Knowledge { current, former, latest } = self;
        let place = *current.places.get_or_insert_with((session, key), || {
            let before = former.places.get(&(session, key));
            current
                .entries
                .push(before.map(|&at| std::mem::take(&mut former.entries[at as usize])).unwrap_or_default());
            prefetch_entry(&current.entries, current.entries.len() + 1);
            current.entries.len() as u32 - 1
        });
        *entry_of(latest, session.index()) = Some((key, place));
        place
    }

    #[cold]
    fn forget_former(&mut self) {
        std::mem::swap(&mut self.current, &mut self.former);
        self.current.places.clear();
        self.current.entries.clear();
        self.latest.fill(None);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_used_is_remembered_and_the_longest_unused_is_forgotten() {
        let mut all = Knowledge::default();
        let (busy, idle, other) = (SessionId(0), SessionId(1), SessionId(2));
        all.of(idle, KeyId(0)).read_at = SimTime(1);
        all.of(busy, KeyId(0)).read_at = SimTime(2);
        for key in 0..3 * KNOWN as u32 {
            let new = all.of(other, KeyId(key));
            assert_eq!(std::mem::replace(&mut new.read_at, SimTime(3)), SimTime::ZERO);
            if key % 1_000 == 0 {
                assert_eq!(all.of(busy, KeyId(0)).read_at, SimTime(2));
            }
        }
        assert_eq!(all.of(idle, KeyId(0)).read_at, SimTime::ZERO);
    }
}
