//! Tracks each write from request to completion, and checks its versions: unique dots, clocks, and refused writes.

use super::Checker;
use super::backlog::CompletedOp;
use super::ground_truth::{ContentKind, CoordinatedWrite, WriteStatus};
use super::operations::is_definite_failure;
use super::replica_state::DiskView;
use crate::check::opportunities::Opportunity;
use crate::check::properties::Property;
use crate::kernel::ids::{GroupId, KeyId, NodeId, OpId};
use crate::kernel::time::SimTime;
use crate::measure::metrics::SessionGuarantee;
use crate::protocol::operation::{Outcome, attempt_of};
use crate::version::{Scheme, Siblings, Value, Version};
use crate::workload::OpKind;

impl Checker<'_> {
    pub(super) fn on_write_started(&mut self, op: OpId, key: KeyId, is_update: bool) {
        // An update's write builds on its read.
        let is_blind = self.config.node.versioning.puts_overwrite() && !is_update;
        let truth = self.truth.key_mut(key);
        truth.on_write_started(op, is_blind, &mut self.swept, &self.memo);
        if truth.may_have_lost_writes() {
            self.detect_early_losses(key);
        }
        if matches!(self.scheme, Scheme::LastWriteWins) {
            self.record_competing_write(op, key);
        }
    }

    /// Records and checks a version that a coordinator has created.
    pub(super) fn on_coordinated(
        &mut self,
        coordinator: NodeId,
        (op, key): (OpId, KeyId),
        version: &Version,
        context: &Siblings,
    ) {
        let session = op.session();
        let attempt = attempt_of(version.write());
        let in_flight = self.sessions.in_flight.get(op.session(), op).copied();
        let status = match in_flight {
            _ if self.sessions.refused.contains(&(op, attempt)) => WriteStatus::Refused,
            Some(_) => WriteStatus::Pending,
            // The client has already given up.
            None => WriteStatus::Unknown,
        };
        self.violations.has_late_write |= status != WriteStatus::Pending;
        let started_at = in_flight.map_or(SimTime::ZERO, |in_flight| in_flight.started_at);
        let origin =
            in_flight.as_ref().or_else(|| self.sessions.abandoned.iter().find_map(|generation| generation.get(&op)));
        let stats_scope = origin.map_or((0, GroupId(0)), |in_flight| in_flight.stats_scope);
        let is_unsettled = in_flight.is_none() && self.sessions.is_unsettled(op);
        let history = self.sessions.history.get_or_default(session, key);

        // A write does not depend on session activity while it was in flight or after it was abandoned.
        let session_dependencies = in_flight.map_or([&[][..]; 2], |in_flight| {
            let acked = if history.acked_at <= in_flight.first_turn { history.last_acked.as_slice() } else { &[] };
            [acked, if history.read_at <= in_flight.turn { history.last_read.versions() } else { &[] }]
        });
        for (guarantee, earlier) in [SessionGuarantee::MonotonicWrites, SessionGuarantee::WritesFollowReads]
            .into_iter()
            .zip(session_dependencies)
        {
            if let Some(in_flight) = in_flight
                && !earlier.is_empty()
            {
                self.metrics.each_open(in_flight.stats_scope, |tally| tally.guarantees[guarantee as usize][0] += 1);
            }
        }
        self.opportunities.record_if(Opportunity::WriteAfterOwnWrite, !session_dependencies[0].is_empty());
        self.opportunities.record_if(Opportunity::WriteAfterOwnRead, !session_dependencies[1].is_empty());
        let may_overwrite = self.config.node.versioning.puts_overwrite();
        let coordinated = CoordinatedWrite {
            op,
            version,
            context,
            status,
            is_unsettled,
            may_overwrite,
            started_at,
            stats_scope,
            last_session_write: history.last_write.as_ref(),
            session_dependencies,
        };
        let truth = self.truth.key_mut(key);
        self.opportunities.record_if(Opportunity::SecondVersion, truth.chain_count > 0);
        let stored = self.replicas.key_mut(key).version_sets();
        let anomalies =
            truth.on_version_created(&coordinated, stored, self.scheme, self.fates.at(self.now), &self.memo);
        history.last_write = Some(truth.lightweight_handle(version, self.scheme));
        let added_items = match version.value() {
            Value::Counter(_) => 1,
            _ => self.sessions.removed_items.on_version_created(key, in_flight.map(|_| op), version, context),
        };
        if added_items > 0 {
            truth.record_added_items(version, added_items);
        }
        if anomalies.reused_dot && self.scheme != Scheme::LastWriteWins {
            let node = self.node_name(coordinator);
            let key = self.key_name(key);
            let dot = self.dot_name(version.dot());
            self.violated(Property::DotsUnique, &[node, key], || {
                format!("{node} reused the write ID (dot) {dot} for {key}")
            });
        }
        if let Some(other) = anomalies.misordered_with {
            let name = self.key_name(key);
            let this_write = self.dot_name(version.dot());
            let other = self.dot_name(other.dot());
            self.violated(Property::CausalityTracked, &[name], || {
                format!("{name}: the clocks of writes {this_write} and {other} do not match their causal order")
            });
        }
        if anomalies.falsely_dominated > 0
            && let Some(in_flight) = in_flight
        {
            self.metrics.each_open(in_flight.stats_scope, |tally| {
                tally.false_dominance += u64::from(anomalies.falsely_dominated)
            });
        }
        // A version from a refused attempt is a violation as soon as it could be read.
        if status == WriteStatus::Refused
            && self.truth.key_mut(key).find(version).is_some_and(|write| write.status == WriteStatus::Refused)
        {
            let name = self.key_name(key);
            self.violated(Property::RefusedWritesNeverAppear, &[name], || {
                format!("{name}: a write was coordinated after the client was told that the write had not been applied")
            });
        }
    }

    /// Records and checks a write's outcome at its client.
    pub(super) fn on_write_ended(&mut self, completed: &CompletedOp, version: Option<&Version>, disks: DiskView<'_>) {
        if let Some(in_flight) = self.close_operation(completed, OpKind::Put)
            && completed.outcome != Outcome::Ok
        {
            self.sessions.record_abandoned(completed.op, in_flight);
        }
        let key = completed.key;
        let failed_definitely = is_definite_failure(completed.outcome);
        let sessions = &mut self.sessions;
        let metrics = &mut self.metrics;
        let mut refused_but_coordinated = false;
        let mut version_count = 0;
        let mut is_recreation = false;
        self.truth.key_mut(key).on_write_ended(completed.op, self.now, |version, write| {
            version_count += 1;
            is_recreation |= write.content == ContentKind::Recreation;
            write.status = match completed.outcome {
                Outcome::Ok => WriteStatus::Acked,
                _ if failed_definitely && sessions.refused.contains(&(completed.op, attempt_of(version.write()))) => {
                    WriteStatus::Refused
                }
                _ => WriteStatus::Unknown,
            };
            if write.status != WriteStatus::Acked {
                refused_but_coordinated |= write.status == WriteStatus::Refused;
                write.extras_mut().stats_scope = Some((completed.windows, completed.group));
                if write.read_while_unacked
                    && let Some(stats_scope) = sessions.record_phantom_write(write)
                {
                    metrics.each_open(stats_scope, |tally| tally.phantoms += 1);
                }
            }
        });
        self.violations.has_late_write |= version_count > u32::from(completed.outcome == Outcome::Ok);
        self.opportunities.record_if(Opportunity::Recreation, is_recreation && completed.outcome == Outcome::Ok);
        self.opportunities.record_if(Opportunity::Refusal, failed_definitely);
        let removed = self.sessions.removed_items.take_pending_removals(completed.op);
        if refused_but_coordinated {
            let name = self.session_name(completed.op.session());
            let key = self.key_name(key);
            self.violated(Property::RefusedWritesNeverAppear, &[key], || {
                format!(
                    "{name} was told that its write of {key} was not applied, but a coordinator had already \
                     accepted the write"
                )
            });
        }
        let version = if completed.outcome == Outcome::Ok { version } else { None };
        if matches!(self.scheme, Scheme::LastWriteWins) {
            self.check_shadowed(completed.op, key, (completed.windows, completed.group), version);
        }
        let Some(version) = version else { return };
        self.check_session_order(completed, version);
        self.metrics.acked += 1;
        self.fault_state.last_change = self.now;
        let has_timestamps = matches!(self.scheme, Scheme::LastWriteWins);
        let newest = if has_timestamps { self.fault_state.newest_versions.get(key) } else { None };
        self.truth.key_mut(key).on_write_acked(version, newest, self.now, &self.memo);
        if has_timestamps {
            self.truth.key_mut(key).close_overwrite_bound(version);
            self.check_whether_hidden(key, version);
        }
        self.metrics.has_removals |= version.is_tombstone() || !removed.is_empty();
        self.sessions.removed_items.on_removals_acked(self.now, key, removed);
        let history = self.sessions.history.get_or_default(completed.op.session(), key);
        history.last_acked = Some(self.truth.key_mut(key).lightweight_handle(version, self.scheme));
        history.acked_at = self.sessions.turn;
        self.count_copies_at_ack(key, version, disks);
        if version.is_tombstone() && self.deletes_are_forgotten {
            // The tombstone may have expired before the acknowledgement arrived.
            self.prune_expired_tombstones(key, None, disks);
        }
    }
}
