//! Checks monotonic writes and writes-follow-reads (Terry et al. 1994). Both require that a replica which stores a
//! write also has the versions that the session wrote or read before, and that the write is ordered after those.

use super::backlog::CompletedOp;
use super::ground_truth::{covers, is_covered};
use super::{AnomalyKind, Checker};
use crate::check::properties::Property;
use crate::kernel::ids::{GroupId, KeyId, NodeId};
use crate::measure::metrics::SessionGuarantee;
use crate::version::{Scheme, Version};

/// The guarantee that each kind of session dependency belongs to, and a description of the dependency.
const GUARANTEES: [(Property, SessionGuarantee, &str); 2] = [
    (Property::MonotonicWrites, SessionGuarantee::MonotonicWrites, "the session's previous write"),
    (Property::WritesFollowReads, SessionGuarantee::WritesFollowReads, "a version that the session had read"),
];

impl Checker<'_> {
    /// Checks that a replica applying a write has, or has had, the versions its session previously wrote and read.
    pub(super) fn check_session_dependencies(
        &mut self,
        node: NodeId,
        key: KeyId,
        version: &Version,
        stored: &[Version],
    ) {
        let (scheme, deletes_are_forgotten) = (self.scheme, self.deletes_are_forgotten);
        let truth = &*self.truth.key_mut(key);
        let Some(write) = truth.find(version) else { return };
        // A replica that has discarded a tombstone need not have that, or the versions that it deleted.
        let is_deleted = |earlier: &Version| {
            deletes_are_forgotten && truth.is_visible_in_read((stored, None), earlier, scheme, true)
        };
        let is_missing =
            |earlier: &Version| !is_covered(stored, earlier, scheme, deletes_are_forgotten) && !is_deleted(earlier);
        let op = write.op;
        let scope = write.extras.as_ref().and_then(|extras| extras.session_scope);
        for kind in write.violated_dependencies(is_missing) {
            let (property, guarantee, earlier) = GUARANTEES[kind];
            self.record_session_violation(key, version, kind, scope);
            if let Some(anomaly) = self.list_anomaly(AnomalyKind::SessionViolation(guarantee), (op, key), Some(op)) {
                anomaly.node = Some(node);
            }
            let (node, key, session) = (self.node_name(node), self.key_name(key), self.session_name(op.session()));
            self.violated(property, &[node, key, self.write_name(op)], || {
                format!("{node} stores a write by {session} to {key}, but is missing {earlier}")
            });
        }
    }

    /// Checks that an acknowledged write takes precedence over the versions its session previously wrote and read. This
    /// cannot wait until a replica stores the write, because replicas ignore a write that does not.
    pub(super) fn check_session_order(&mut self, completed: &CompletedOp, version: &Version) {
        let &CompletedOp { op, key, windows, group, .. } = completed;
        let (scheme, deletes_are_forgotten) = (self.scheme, self.deletes_are_forgotten);
        let Some(write) = self.truth.key_mut(key).find(version).filter(|write| write.extras.is_some()) else {
            return;
        };
        let replicas = self.replicas.key_mut(key);
        let is_stored = |earlier: &Version| replicas.version_sets().flatten().any(|stored| stored.same(earlier));
        let wins = |earlier: &Version| {
            covers(earlier, version, scheme)
                && (!may_be_gone(earlier, scheme, deletes_are_forgotten) || is_stored(earlier))
        };
        for kind in write.violated_dependencies(wins) {
            let (property, guarantee, earlier) = GUARANTEES[kind];
            self.list_anomaly(AnomalyKind::SessionViolation(guarantee), (op, key), Some(op));
            self.record_session_violation(key, version, kind, Some((windows, group)));
            let (key, session) = (self.key_name(key), self.session_name(op.session()));
            self.violated(property, &[key, self.write_name(op)], || {
                format!("a write by {session} to {key} is acknowledged, but {earlier} takes precedence over it")
            });
        }
    }

    fn record_session_violation(&mut self, key: KeyId, version: &Version, kind: usize, scope: Option<(u64, GroupId)>) {
        if let Some(write) = self.truth.key_mut(key).find_mut(version) {
            write.extras_mut().out_of_order[kind] = true;
        }
        if let Some(scope) = scope {
            self.metrics.each_open(scope, |tally| tally.guarantees[GUARANTEES[kind].1 as usize][1] += 1);
        }
    }
}

/// Returns whether a version may have stopped hiding later writes: a discarded tombstone hides nothing, and the key's
/// clocks start again after it.
fn may_be_gone(version: &Version, scheme: Scheme, deletes_are_forgotten: bool) -> bool {
    deletes_are_forgotten && (version.is_tombstone() || scheme != Scheme::LastWriteWins)
}
