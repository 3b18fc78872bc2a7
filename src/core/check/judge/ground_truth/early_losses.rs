//! The writes of a key that were lost before the end of the run.

use super::log::index_of;
use super::overwrites::Effects;
use super::write::EarlyLoss;
use super::{Content, KeyTruth, Write};
use crate::check::judge::past::Memo;
use crate::version::Version;

impl KeyTruth {
    #[inline(always)]
    pub fn may_have_lost(&self) -> bool {
        self.log.may_have_lost
    }

    pub fn lose_early(&mut self, version: &Version, how: EarlyLoss) {
        if let Some(put) = self.find(version).map(|write| write.put) {
            self.log.writes[index_of(put)].early_loss = Some(how);
        }
    }

    /// Notes the acknowledged writes that something has befallen, and that are not among those that are `there`.
    pub fn note_gone(&mut self, there: &Effects, deleted_are_gone: bool, is_key_deleted: bool, memo: &Memo) {
        self.log.may_have_lost = false;
        let Some(causes) = &mut self.loss_causes else { return };
        let mut at_risk = causes.at_risk(memo).without(&causes.found_gone, memo);
        if let Some(deletes) = self.deletes.as_ref()
            && deleted_are_gone
        {
            at_risk = at_risk.without(&deletes.all, memo);
        }
        let gone = at_risk.from(there.overwrites, memo).without(&there.seen, memo);
        self.log.may_have_lost = !at_risk.without(&gone, memo).is_empty();
        causes.found_gone.merge(&gone, memo);
        for put in gone.events().into_iter().filter(|event| event.is_multiple_of(2)) {
            let cause = self.cause(put);
            let write = &mut self.log.writes[index_of(put)];
            if write.acked > 0 {
                let is_redundant = write.content == Content::Tombstone && is_key_deleted;
                write.early_loss.get_or_insert(if is_redundant {
                    EarlyLoss::Redundant
                } else {
                    EarlyLoss::Gone(cause)
                });
            }
        }
    }

    /// The acknowledged puts that were lost early, and how.
    pub fn early_losses(&self) -> impl Iterator<Item = (&Write, EarlyLoss)> {
        self.log.writes.iter().filter(|write| write.acked > 0).filter_map(|write| Some((write, write.early_loss?)))
    }
}
