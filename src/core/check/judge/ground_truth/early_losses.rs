//! The writes of a key that were lost before the end of the run.

use super::log::record_index;
use super::overwrites::CoveredPuts;
use super::write::EarlyLoss;
use super::{ContentKind, KeyGroundTruth, WriteRecord};
use crate::check::judge::past::SetOpCache;
use crate::version::Version;

impl KeyGroundTruth {
    #[inline(always)]
    pub fn may_have_lost_writes(&self) -> bool {
        self.log.may_have_lost_writes
    }

    pub fn record_early_loss(&mut self, version: &Version, how: EarlyLoss) {
        if let Some(put) = self.find(version).map(|write| write.put) {
            self.log.writes[record_index(put)].early_loss = Some(how);
        }
    }

    /// Notes the acknowledged writes that something has befallen, and that are not among those that are `there`.
    pub fn record_missing_writes(
        &mut self,
        there: &CoveredPuts,
        deleted_are_gone: bool,
        is_key_deleted: bool,
        memo: &SetOpCache,
    ) {
        self.log.may_have_lost_writes = false;
        let Some(causes) = &mut self.loss_causes else { return };
        let mut at_risk = causes.at_risk(memo).difference(&causes.found_missing, memo);
        if let Some(deletes) = self.deletes.as_ref()
            && deleted_are_gone
        {
            at_risk = at_risk.difference(&deletes.all, memo);
        }
        let gone = at_risk.at_or_after(there.overwrite_bound, memo).difference(&there.seen, memo);
        self.log.may_have_lost_writes = !at_risk.difference(&gone, memo).is_empty();
        causes.found_missing.union_with(&gone, memo);
        for put in gone.events().into_iter().filter(|event| event.is_multiple_of(2)) {
            let cause = self.loss_cause(put);
            let write = &mut self.log.writes[record_index(put)];
            if write.acked_count > 0 {
                let is_redundant = write.content == ContentKind::Tombstone && is_key_deleted;
                write.early_loss.get_or_insert(if is_redundant {
                    EarlyLoss::Redundant
                } else {
                    EarlyLoss::Missing(cause)
                });
            }
        }
    }

    /// The acknowledged puts that were lost early, and how.
    pub fn early_losses(&self) -> impl Iterator<Item = (&WriteRecord, EarlyLoss)> {
        self.log
            .writes
            .iter()
            .filter(|write| write.acked_count > 0)
            .filter_map(|write| Some((write, write.early_loss?)))
    }
}
