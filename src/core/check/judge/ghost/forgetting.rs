//! Forgetting: what nobody can ask about any more goes, and puts that no question can tell apart become one entry.

use std::collections::BTreeMap;

use super::KeyGhost;
use crate::check::judge::past::{Event, Past};
use crate::kernel::prefetch::prefetch;
use crate::kernel::rng::derive;

/// Fewer events of a key are not worth a sweep.
const SWEPT_FROM: usize = 30;

impl KeyGhost {
    /// Forgets what nobody can ask about any more.
    pub(super) fn sweep(&mut self) {
        if self.puts.len().max(self.notes.len()) < SWEPT_FROM.max(2 * self.swept_at) {
            return;
        }
        self.notes.forget_gone();
        let kept_before = self.unite();
        let renumber = |event: &mut Event| *event = kept_before[*event as usize];
        for write in self.notes.iter_mut() {
            renumber(&mut write.event);
            renumber(&mut write.put);
        }
        self.deletes.iter_mut().for_each(|delete| renumber(&mut delete.put));
        self.requests.iter_mut().filter_map(|request| request.put.as_mut()).for_each(renumber);
        self.each_set(|past| past.renumber(&kept_before));
        self.swept_at = self.puts.len().max(self.notes.len());
    }

    /// Visits all sets of events that are kept.
    fn each_set(&mut self, mut visit: impl FnMut(&mut Past)) {
        for write in self.notes.iter_mut() {
            visit(&mut write.past);
            write.context.as_deref_mut().map(&mut visit);
        }
        self.deletes.iter_mut().for_each(|delete| visit(&mut delete.past));
        self.requests.iter_mut().filter_map(|request| request.replaces.as_deref_mut()).for_each(&mut visit);
        [&mut self.replaced, &mut self.done, &mut self.deleted].into_iter().for_each(visit);
    }

    /// Makes one entry of puts that no question can tell apart any more. Returns how many are kept of those before each.
    fn unite(&mut self) -> Vec<Event> {
        self.puts.iter().step_by(2).for_each(|put| prefetch(put));
        let mut is_asked_for = vec![false; self.puts.len()];
        let of_notes = self.notes.iter().flat_map(|write| [write.event, write.put]);
        let of_deletes = self.deletes.iter().map(|delete| delete.put);
        let of_requests = self.requests.iter().filter_map(|request| request.put);
        of_notes.chain(of_deletes).chain(of_requests).for_each(|at| is_asked_for[at as usize] = true);
        let in_sets = self.sets_of_each();
        let mut united = BTreeMap::new();
        let mut kept = 0;
        let mut kept_before = Vec::with_capacity(self.puts.len() + 1);
        for at in 0..self.puts.len() {
            let put = self.puts[at];
            kept_before.push(kept as Event);
            let first = match () {
                () if is_asked_for[at] => kept,
                () if put.acked == 0 => continue,
                () => *united.entry((in_sets[at], put.mishaps, put.recreates)).or_insert(kept),
            };
            if first < kept {
                self.puts[first].acked += put.acked;
            } else {
                self.puts[kept] = put;
                kept += 1;
            }
        }
        kept_before.push(kept as Event);
        self.puts.truncate(kept);
        self.has_mishaps = self.puts.iter().any(|put| put.mishaps != 0);
        kept_before
    }

    /// For each event a number that says in which sets it is: the sum of fair bits of each.
    fn sets_of_each(&mut self) -> Vec<u64> {
        let mut changes = vec![0u64; self.puts.len() + 1];
        let mut number = 0;
        self.each_set(|past| {
            number += 1;
            let bits = derive(0, number);
            for &(first, last) in past.runs() {
                changes[first as usize] = changes[first as usize].wrapping_add(bits);
                changes[last as usize + 1] = changes[last as usize + 1].wrapping_sub(bits);
            }
        });
        let mut sum = 0u64;
        for change in &mut changes {
            sum = sum.wrapping_add(*change);
            *change = sum;
        }
        changes
    }
}
