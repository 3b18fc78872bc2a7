//! The writes of a key that were lost before the end of the run.

use super::Content;
use super::log::index_of;
use super::overwrites::Effects;
use super::write::{EarlyLoss, OVERWRITTEN};
use super::{KeyTruth, Write};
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
    pub fn note_gone(&mut self, there: &Effects, deleted_are_gone: bool, is_key_deleted: bool) {
        self.log.may_have_lost = false;
        for at in 0..self.log.writes.len() {
            let write = &self.log.writes[at];
            let is_at_risk = write.acked > 0 && write.loss_causes & !OVERWRITTEN != 0 && write.early_loss.is_none();
            if !is_at_risk || deleted_are_gone && self.is_deleted(write.put) {
                continue;
            }
            match there.has(write.put) {
                true => self.log.may_have_lost = true,
                false if write.content == Content::Tombstone && is_key_deleted => {
                    self.log.writes[at].early_loss = Some(EarlyLoss::Redundant)
                }
                false => self.log.writes[at].early_loss = Some(EarlyLoss::Gone(write.cause())),
            }
        }
    }

    /// The acknowledged puts that were lost early, and how.
    pub fn early_losses(&self) -> impl Iterator<Item = (&Write, EarlyLoss)> {
        self.log.writes.iter().filter(|write| write.acked > 0).filter_map(|write| Some((write, write.early_loss?)))
    }
}
