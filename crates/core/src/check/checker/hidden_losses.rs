//! Detects losses that the final state hides because a later write covers the lost one.
//!
//! A *shadowed* write loses by timestamp on arrival. A *masked* write was stored, but lost before the next write
//! started.

use std::collections::BTreeMap;

use super::fates::Fate;
use super::ground_truth::{EarlyLoss, covers};
use super::{Anomaly, AnomalyKind, Checker, Loss};
use crate::check::properties::Property;
use crate::kernel::ids::{GroupId, KeyId, OpId};
use crate::kernel::key_map::KeyMap;
use crate::kernel::session_map::SessionMap;
use crate::measure::metrics::LossCause;
use crate::protocol::operation::operation_of;
use crate::version::{Scheme, Version};

/// The versions that writes must beat under last-write-wins.
#[derive(Default)]
pub(super) struct CompetingWrites {
    /// Each key's greatest version that was acknowledged, or stored despite failing.
    greatest_by_key: KeyMap<Version>,
    /// The key's greatest version when each in-flight write started.
    rival_by_write: SessionMap<OpId, Version>,
}

impl CompetingWrites {
    /// Records a stored version of a failed write.
    pub(super) fn record_failed_write(&mut self, key: KeyId, version: &Version) {
        if self.greatest_by_key.get(key).is_none_or(|greatest| covers(version, greatest, Scheme::LastWriteWins)) {
            self.greatest_by_key.set(key, version.clone());
        }
    }
}

impl Checker<'_> {
    /// Remembers the version that a starting write must beat.
    pub(super) fn record_competing_write(&mut self, op: OpId, key: KeyId) {
        if let Some(rival) = self.competing_writes.greatest_by_key.get(key) {
            self.competing_writes.rival_by_write.insert(op.session(), op, rival.clone());
        }
    }

    /// Checks whether a completed write was shadowed under last-write-wins. `acked` is its version, if acknowledged.
    pub(super) fn check_shadowed(&mut self, op: OpId, key: KeyId, scope: (u64, GroupId), acked: Option<&Version>) {
        let rival = self.competing_writes.rival_by_write.remove(op.session(), op);
        let Some(version) = acked else {
            let stored = self.replicas.all_versions(key, |_| true).filter(|copy| operation_of(copy.write()) == op);
            return stored.for_each(|version| self.competing_writes.record_failed_write(key, version));
        };
        let greatest = self.competing_writes.greatest_by_key.get_or_insert_with(key, || version.clone());
        if covers(version, greatest, Scheme::LastWriteWins) {
            *greatest = version.clone();
        } else if let Some(rival) = rival.filter(|rival| !covers(version, rival, Scheme::LastWriteWins)) {
            self.report_if_shadowed(&rival, (op, key), scope, version);
        }
    }

    #[cold]
    fn report_if_shadowed(
        &mut self,
        rival: &Version,
        (op, key): (OpId, KeyId),
        scope: (u64, GroupId),
        version: &Version,
    ) {
        let winners = || self.replicas.all_versions(key, |_| true).filter(|stored| covers(stored, rival, self.scheme));
        // The rival may have been lost or purged, or beaten by another attempt of this write.
        if winners().next().is_none() || winners().any(|stored| operation_of(stored.write()) == op) {
            return;
        }
        if version.is_tombstone() && self.is_deleted(key) {
            return self.truth.key_mut(key).record_early_loss(version, EarlyLoss::Redundant);
        }
        let early_loss =
            if self.metrics.record_shadowed(scope) { EarlyLoss::Shadowed } else { EarlyLoss::ShadowedUnmeasured };
        self.truth.key_mut(key).record_early_loss(version, early_loss);
        let name = self.key_name(key);
        let session = self.session_name(op.session());
        let other = self.session_name(operation_of(rival.write()).session());
        let incident = self.fates.at(self.now).incident(version, Fate::Superseded(rival));
        let loss = Loss { cause: incident.cause, incidents: vec![incident] };
        let kind =
            if early_loss == EarlyLoss::Shadowed { AnomalyKind::ShadowedWrite } else { AnomalyKind::MaskedWrite };
        if let Some(anomaly) = self.list_anomaly(kind, (op, key), Some(op)) {
            anomaly.loss = Some(loss.clone());
        }
        let involved = [name, self.write_name(op)];
        self.violations.add_loss(Property::NoLostAcknowledgedWrites, (Some(self.now), &loss), &involved, || {
            format!(
                "{session} wrote {name} with a lower timestamp than an earlier write by {other}, so the new write \
                 has no effect"
            )
        });
    }

    /// Records at-risk writes that no node stores, before a newly started write can cover them.
    #[cold]
    pub(super) fn detect_early_losses(&mut self, key: KeyId) {
        let Some(truth) = self.truth.key(key) else { return };
        let present = truth.covered_puts(self.usable_copies(key), self.deletes_are_forgotten, &self.memo);
        // Without timestamps, a purged delete correctly leaves nothing behind.
        let ignore_deleted = self.deletes_are_forgotten && self.scheme != Scheme::LastWriteWins;
        let is_deleted = self.is_deleted(key);
        self.truth.key_mut(key).record_missing_writes(
            &present,
            ignore_deleted,
            is_deleted,
            &mut self.fates,
            &self.memo,
        );
    }

    /// Returns whether the key has a tombstone (unless tombstones expire) and no value that survives it.
    pub(super) fn is_deleted(&self, key: KeyId) -> bool {
        let versions = |is_tombstone: bool| {
            self.replicas.all_versions(key, |_| true).filter(move |version| version.is_tombstone() == is_tombstone)
        };
        (self.deletes_are_forgotten || versions(true).next().is_some())
            && versions(false).all(|value| versions(true).any(|tombstone| covers(tombstone, value, self.scheme)))
    }

    /// Reports masked writes. `masked` maps (key, cause) to a count and the first write.
    pub(super) fn report_masked(&mut self, masked: BTreeMap<(KeyId, LossCause), (u32, OpId)>) {
        for ((key, cause), (count, op)) in masked {
            self.metrics.masked_writes += u64::from(count);
            let loss = self.fates.loss(op, cause, true);
            self.list_anomalies([Anomaly::of_loss(AnomalyKind::MaskedWrite, key, op, loss.clone())]);
            let key = self.key_name(key);
            let session = self.session_name(op.session());
            let involved = [key, self.write_name(op)];
            self.violations.add_loss(Property::NoLostAcknowledgedWrites, (None, &loss), &involved, || {
                format!(
                    "a write of {key}, acknowledged to {session}, was lost (cause: {}) before the next write to \
                     the key, so the final state does not show the loss",
                    cause.word()
                )
            });
        }
    }
}
