//! Checks read results for read-your-writes and monotonic reads (Terry et al. 1994), invented values and resurrected
//! deletes.

use super::backlog::CompletedOp;
use super::ground_truth::{WriteRecord, WriteStatus};
use super::session_history::Turn;
use super::{AnomalyKind, Checker};
use crate::check::opportunities::Opportunity;
use crate::check::properties::Property;
use crate::measure::metrics::SessionGuarantee;
use crate::protocol::operation::{Outcome, operation_of};
use crate::version::siblings::difference_by_ptr;
use crate::version::{Siblings, Version};
use crate::workload::OpKind;

impl Checker<'_> {
    /// Checks a completed read and updates its session's history.
    pub(super) fn on_read_ended(&mut self, completed: &CompletedOp, read: &Siblings) {
        let turn = self.close_operation(completed, OpKind::Get).map_or(Turn::default(), |in_flight| in_flight.turn);
        self.sessions.last_read_turn = turn;
        if completed.outcome != Outcome::Ok || self.try_record_initial_read(completed, read, turn) {
            return;
        }
        let key = completed.key;
        self.check_versions_were_written(completed, read);
        let history = self.sessions.history.get_or_default(completed.op.session(), key);
        // Acknowledgements received during the read do not constrain it.
        let acknowledged = if history.acked_at <= turn { history.last_acked.as_ref() } else { None };
        let truth = self.truth.key_mut(key);
        if self.opportunities.is_missing(Opportunity::ReadOfWrittenData) {
            self.opportunities.record_if(Opportunity::ReadOfWrittenData, truth.has_acked_write());
        }
        // Avoids comparing each version of the last read with each of many siblings.
        let puts = if read.len() > 4 && (history.last_read.len() > 4 || history.missed.is_some()) {
            Some(truth.included_puts(read.iter(), &self.memo))
        } else {
            None
        };
        let is_missing = |version: &&Version| {
            !truth.is_visible_in_read((read, puts.as_ref()), version, self.scheme, self.deletes_are_forgotten)
        };
        let missed_write = acknowledged.filter(is_missing).cloned();
        let mut opportunities = [acknowledged.is_some(), history.read_at <= turn && !history.last_read.is_empty()];
        let mut missed_read = None;
        if history.missed.is_some() || difference_by_ptr(&history.last_read, read).any(|version| is_missing(&version)) {
            opportunities[1] |=
                history.missed.iter().any(|earlier| earlier.iter().any(|(_, read_at)| *read_at <= turn));
            missed_read = history.record_missed(turn, &|version| is_missing(&version));
        }
        let false_siblings = if read.len() > 1 { truth.count_ordered_pairs(read, &self.memo) } else { 0 };
        history.last_read = read.map(|version| truth.lightweight_handle(version, self.scheme));
        history.read_at = self.sessions.turn;
        self.opportunities.record_if(Opportunity::ReadAfterOwnWrite, opportunities[0]);
        self.opportunities.record_if(Opportunity::ReadAfterOwnRead, opportunities[1]);
        self.metrics.each_open((completed.windows, completed.group), |tally| {
            for (guarantee, opportunity, violated) in [
                (SessionGuarantee::ReadYourWrites, opportunities[0], missed_write.is_some()),
                (SessionGuarantee::MonotonicReads, opportunities[1], missed_read.is_some()),
            ] {
                tally.guarantees[guarantee as usize][0] += u64::from(opportunity);
                tally.guarantees[guarantee as usize][1] += u64::from(violated);
            }
            tally.false_siblings += false_siblings;
        });
        if let Some(missed) = missed_write {
            self.list_missed_version(completed, SessionGuarantee::ReadYourWrites, &missed);
            self.report_missed_version(completed, Property::ReadYourWrites, "its own acknowledged write", &missed);
        }
        if let Some(missed) = missed_read {
            self.list_missed_version(completed, SessionGuarantee::MonotonicReads, &missed);
            self.report_missed_version(
                completed,
                Property::MonotonicReads,
                "a version that it had read before",
                &missed,
            );
        }
        let reconciled = || self.replicas.reconciled(key, self.scheme);
        self.metrics.resurrected +=
            self.sessions.removed_items.count_resurrected(key, completed.sent_at, read, &reconciled);
        if !self.sessions.removed_items.returned.is_empty() {
            self.list_returned_items(Some(completed.op));
        }
        self.check_resurrected_deletes(completed, read);
    }

    #[cold]
    fn list_missed_version(&mut self, completed: &CompletedOp, guarantee: SessionGuarantee, missing: &Version) {
        let write = operation_of(missing.write());
        self.list_anomaly(AnomalyKind::SessionViolation(guarantee), (completed.op, completed.key), Some(write));
    }

    #[cold]
    fn report_missed_version(
        &mut self,
        completed: &CompletedOp,
        property: Property,
        description: &str,
        missing: &Version,
    ) {
        let name = self.session_name(completed.op.session());
        let key = self.key_name(completed.key);
        let dot = self.dot_name(missing.dot());
        let write = self.write_name(operation_of(missing.write()));
        self.violated(property, &[key, write], || format!("{name} read {key} and missed {description} ({dot})"));
    }

    /// Checks that every returned version was written and not refused, and counts failed writes that become visible.
    fn check_versions_were_written(&mut self, completed: &CompletedOp, read: &[Version]) {
        let key = completed.key;
        for version in read {
            let write = self.truth.key_mut(key).find_mut(version);
            let violation = match &write {
                None => Some((Property::NoInventedValues, "a value that was never written")),
                Some(write) if write.status == WriteStatus::Refused => {
                    Some((Property::RefusedWritesNeverAppear, "the value of a rejected write"))
                }
                Some(_) => None,
            };
            // An in-flight write may still fail, so remember the read.
            if let Some(write) = write.filter(|write| write.status != WriteStatus::Acked && !write.read_while_unacked) {
                write.read_while_unacked = true;
                if let Some(scope) = self.sessions.record_phantom_write(write) {
                    self.metrics.each_open(scope, |tally| tally.phantoms += 1);
                }
                self.truth.key_mut(key).close_overwrite_bound(version);
            }
            if let Some((property, description)) = violation {
                let name = self.session_name(completed.op.session());
                let key = self.key_name(key);
                self.violated(property, &[key], || format!("{name} read {key} and got {description}"));
            }
        }
    }

    /// Detects reads of a value that an acknowledged delete had seen, once no replica stores the tombstone.
    fn check_resurrected_deletes(&mut self, completed: &CompletedOp, read: &[Version]) {
        let CompletedOp { key, sent_at, .. } = *completed;
        let Some(truth) = self.truth.key(key).filter(|truth| !truth.deletes().is_empty()) else { return };
        let values = || read.iter().filter(|version| !version.is_tombstone()).filter_map(|version| truth.find(version));
        let resurrected_delete = truth.deletes().iter().position(|delete| {
            !delete.resurrected
                && delete.acked_at <= sent_at
                && values().any(|write| delete.past.contains(write.event))
                // Under last-write-wins, a put that overlapped the delete in time may have replaced the tombstone.
                && !truth.covered_puts(self.replicas.all_versions(key, |_| true), false, &self.memo).contains(delete.put)
        });
        let is_superseded = |write: &WriteRecord| {
            let mut stored = self.replicas.all_versions(key, |_| true).filter_map(|version| truth.find(version));
            stored.any(|other| other.past.contains(write.event))
        };
        let old = match resurrected_delete {
            Some(index) => values().find(|write| truth.deletes()[index].past.contains(write.event)),
            None => values().find(|write| truth.is_deleted_long_ago(write.event) && !is_superseded(write)),
        };
        if let Some(old) = old {
            let old = old.op;
            let write = self.write_name(old);
            self.list_anomaly(AnomalyKind::ReturnedValue, (completed.op, key), Some(old));
            match resurrected_delete {
                Some(index) => self.truth.key_mut(key).deletes_mut()[index].resurrected = true,
                None => self.truth.key_mut(key).record_old_resurrection(),
            }
            self.metrics.resurrected += 1;
            self.metrics.resurrected_lasting += 1;
            let name = self.session_name(completed.op.session());
            let key = self.key_name(key);
            self.violated(Property::NoResurrectedDeletes, &[key, write], || {
                format!("{name} read a deleted value of {key}")
            });
        }
    }
}
