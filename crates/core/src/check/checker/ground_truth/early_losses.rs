//! Records which writes of a key were lost before the run ended, for `hidden_losses`.

use super::log::record_index;
use super::overwrites::CoveredPuts;
use super::write::EarlyLoss;
use super::{ContentKind, KeyGroundTruth, WriteRecord};
use crate::check::checker::fates::Fates;
use crate::check::checker::past::SetOpCache;
use crate::version::Version;

impl KeyGroundTruth {
    #[inline(always)]
    pub(crate) fn may_have_lost_writes(&self) -> bool {
        self.log.may_have_lost_writes
    }

    pub(crate) fn record_early_loss(&mut self, version: &Version, early_loss: EarlyLoss) {
        if let Some(put) = self.find(version).map(|write| write.put) {
            self.log.writes[record_index(put)].early_loss = Some(early_loss);
        }
    }

    /// Marks acknowledged writes that have a loss cause and are not in `present` as lost early.
    pub(crate) fn record_missing_writes(
        &mut self,
        present: &CoveredPuts,
        ignore_deleted: bool,
        is_key_deleted: bool,
        fates: &mut Fates,
        memo: &SetOpCache,
    ) {
        self.log.may_have_lost_writes = false;
        let Some(causes) = &mut self.loss_causes else { return };
        let mut at_risk = causes.at_risk(memo).difference(&causes.found_missing, memo);
        if let Some(deletes) = self.deletes.as_ref()
            && ignore_deleted
        {
            at_risk = at_risk.difference(&deletes.all, memo);
        }
        let missing = at_risk.at_or_after(present.overwrite_bound, memo).difference(&present.seen, memo);
        self.log.may_have_lost_writes = !at_risk.difference(&missing, memo).is_empty();
        causes.found_missing.union_with(&missing, memo);
        for put in missing.events().into_iter().filter(|event| event.is_multiple_of(2)) {
            let cause = self.loss_cause(put);
            let write = &mut self.log.writes[record_index(put)];
            if write.acked_count > 0 && write.early_loss.is_none() {
                let is_redundant = write.content == ContentKind::Tombstone && is_key_deleted;
                write.early_loss = Some(if is_redundant { EarlyLoss::Redundant } else { EarlyLoss::Missing(cause) });
                fates.on_found_missing(write.op);
            }
        }
    }

    /// Returns the acknowledged puts that were lost early, and how.
    pub(crate) fn early_losses(&self) -> impl Iterator<Item = (&WriteRecord, EarlyLoss)> {
        self.log
            .writes
            .iter()
            .filter(|write| write.acked_count > 0)
            .filter_map(|write| Some((write, write.early_loss?)))
    }
}
