//! Judges what a read has returned: read your writes and monotonic reads (Terry et al. 1994), invented values, and
//! deleted ones.

use super::Judge;
use super::backlog::CompletedOp;
use super::ground_truth::WriteStatus;
use super::session_history::Turn;
use crate::check::opportunities::Opportunity;
use crate::check::properties::Property;
use crate::measure::metrics::SessionGuarantee;
use crate::protocol::operation::Outcome;
use crate::version::siblings::difference_by_ptr;
use crate::version::{Siblings, Version};

impl Judge<'_> {
    /// A read has ended for its client.
    pub(super) fn on_read_ended(&mut self, ended: &CompletedOp, read: &Siblings) {
        let turn = self.close_operation(ended).map_or(Turn::default(), |open| open.turn);
        self.sessions.last_read_turn = turn;
        if ended.outcome != Outcome::Ok {
            return;
        }
        let key = ended.key;
        self.are_real(ended, read);
        let known = self.sessions.history.get_or_default(ended.op.session(), key);
        // What the session heard while it read does not bind the read.
        let acknowledged = if known.acked_at <= turn { known.last_acked.as_ref() } else { None };
        let truth = self.truth.key_mut(key);
        if self.opportunities.is_missing(Opportunity::ReadOfWrittenData) {
            self.opportunities.record_if(Opportunity::ReadOfWrittenData, truth.has_acked_write());
        }
        // Otherwise each version of the last read would be compared with each of many siblings.
        let puts = if read.len() > 4 && (known.last_read.len() > 4 || known.missed.is_some()) {
            Some(truth.included_puts(read.iter(), &self.memo))
        } else {
            None
        };
        let missing = |version: &&Version| {
            !truth.is_visible_in_read((read, puts.as_ref()), version, self.scheme, self.tombstones_go)
        };
        let own_missing = acknowledged.filter(missing).cloned();
        let mut opportunities = [acknowledged.is_some(), known.read_at <= turn && !known.last_read.is_empty()];
        let mut read_missing = None;
        if known.missed.is_some() || difference_by_ptr(&known.last_read, read).any(|version| missing(&version)) {
            opportunities[1] |= known.missed.iter().any(|unseen| unseen.iter().any(|(_, read_at)| *read_at <= turn));
            read_missing = known.record_missed(turn, &|version| missing(&version));
        }
        let false_siblings = if read.len() > 1 { truth.count_ordered_pairs(read, &self.memo) } else { 0 };
        known.last_read = read.map(|version| truth.lightweight_handle(version, self.scheme));
        known.read_at = self.sessions.turn;
        self.opportunities.record_if(Opportunity::ReadAfterOwnWrite, opportunities[0]);
        self.opportunities.record_if(Opportunity::ReadAfterOwnRead, opportunities[1]);
        self.numbers.each_open((ended.windows, ended.group), |tally| {
            for (guarantee, opportunity, violated) in [
                (SessionGuarantee::ReadYourWrites, opportunities[0], own_missing.is_some()),
                (SessionGuarantee::MonotonicReads, opportunities[1], read_missing.is_some()),
            ] {
                tally.guarantees[guarantee as usize][0] += u64::from(opportunity);
                tally.guarantees[guarantee as usize][1] += u64::from(violated);
            }
            tally.false_siblings += false_siblings;
        });
        if let Some(missing) = own_missing {
            self.has_missed(ended, Property::ReadYourWrites, "its own acknowledged write", &missing);
        }
        if let Some(missing) = read_missing {
            self.has_missed(ended, Property::MonotonicReads, "a version that it had read before", &missing);
        }
        let reconciled = || self.replicas.reconciled(key, self.scheme);
        self.numbers.resurrected +=
            self.sessions.removed_items.count_resurrected(key, ended.sent_at, read, &reconciled);
        self.deletes_return(ended, read);
    }

    #[cold]
    fn has_missed(&mut self, ended: &CompletedOp, property: Property, what: &str, missing: &Version) {
        let name = self.session_name(ended.op.session());
        let key = self.key_name(ended.key);
        let dot = self.dot_name(missing.dot());
        self.violated(property, &[key], || format!("{name} read {key} and missed {what}, {dot}"));
    }

    /// All that is read was written, and what failed is noted when it appears.
    fn are_real(&mut self, ended: &CompletedOp, read: &[Version]) {
        let key = ended.key;
        for version in read {
            let write = self.truth.key_mut(key).find_mut(version);
            let wrong = match &write {
                None => Some((Property::NoInventedValues, "a value that was never written")),
                Some(write) if write.status == WriteStatus::Refused => {
                    Some((Property::RefusedWritesNeverAppear, "a refused write"))
                }
                Some(_) => None,
            };
            // Whether a write that is under way fails is known later.
            if let Some(write) = write.filter(|write| write.status != WriteStatus::Acked && !write.read_before_ack) {
                write.read_before_ack = true;
                if let Some(place) = self.sessions.count_phantom(write) {
                    self.numbers.each_open(place, |tally| tally.phantoms += 1);
                }
                self.truth.key_mut(key).close_overwrite_bound(version);
            }
            if let Some((property, what)) = wrong {
                let name = self.session_name(ended.op.session());
                let key = self.key_name(key);
                self.violated(property, &[key], || format!("{name} read {key} and got {what}"));
            }
        }
    }

    /// A value that an acknowledged delete had seen is read although no replica holds the tombstone any more.
    fn deletes_return(&mut self, ended: &CompletedOp, read: &[Version]) {
        let CompletedOp { key, sent_at, .. } = *ended;
        let Some(truth) = self.truth.key(key) else { return };
        let values = || read.iter().filter(|version| !version.is_tombstone()).filter_map(|version| truth.find(version));
        let returned = truth.deletes().iter().position(|delete| {
            !delete.resurrected
                && delete.acked_at <= sent_at
                && values().any(|write| delete.past.contains(write.event))
                // Under last write wins, an overlapping put may have taken the place of the tombstone.
                && !truth.covered_puts(self.replicas.all_versions(key, |_| true), false, &self.memo).contains(delete.put)
        });
        if let Some(place) = returned {
            self.truth.key_mut(key).deletes_mut()[place].resurrected = true;
            self.numbers.resurrected += 1;
            self.numbers.resurrected_lasting += 1;
            let name = self.session_name(ended.op.session());
            let key = self.key_name(key);
            self.violated(Property::NoResurrectedDeletes, &[key], || {
                format!("{name} read {key}, which had been deleted")
            });
        }
    }
}
