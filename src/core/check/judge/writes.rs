//! Follows each write from its client to its end, and judges its version: monotonic writes and writes follow reads
//! (Terry et al. 1994), unique dots, and refused writes.

use super::Judge;
use super::backlog::CompletedOp;
use super::ground_truth::{CoordinatedWrite, WriteStatus};
use super::operations::is_definite_failure;
use super::replica_state::DiskView;
use crate::check::opportunities::Opportunity;
use crate::check::properties::Property;
use crate::kernel::ids::{GroupId, KeyId, NodeId, OpId};
use crate::kernel::time::SimTime;
use crate::measure::metrics::SessionGuarantee;
use crate::protocol::operation::{Outcome, attempt_of};
use crate::version::{Scheme, Siblings, Version};

impl Judge<'_> {
    pub(super) fn on_write_started(&mut self, op: OpId, key: KeyId, part: bool) {
        // The write of an update builds on what that has read.
        let is_blind = self.config.node.versioning.puts_overwrite() && !part;
        let truth = self.truth.key_mut(key);
        truth.on_write_started(op, is_blind, &mut self.spent, &self.memo);
        if truth.may_have_lost_writes() {
            self.detect_early_losses(key);
        }
        if matches!(self.scheme, Scheme::LastWriteWins) {
            self.record_competing_write(op, key);
        }
    }

    /// A coordinator has made a version.
    pub(super) fn on_coordinated(
        &mut self,
        leader: NodeId,
        (op, key): (OpId, KeyId),
        version: &Version,
        context: &Siblings,
    ) {
        let session = op.session();
        let attempt = attempt_of(version.write());
        let open = self.sessions.in_flight.get(op.session(), op).copied();
        let fate = match open {
            _ if self.sessions.refused.contains(&(op, attempt)) => WriteStatus::Refused,
            Some(_) => WriteStatus::Pending,
            // Its client has given up meanwhile.
            None => WriteStatus::Unknown,
        };
        self.found.has_late_write |= fate != WriteStatus::Pending;
        let began = open.map_or(SimTime::ZERO, |open| open.started_at);
        let place = open.as_ref().or_else(|| self.sessions.abandoned.iter().find_map(|ended| ended.get(&op)));
        let place = place.map_or((0, GroupId(0)), |open| open.stats_scope);
        let is_unsettled = open.is_none() && self.sessions.is_unsettled(op);
        let known = self.sessions.history.get_or_default(session, key);

        // A write does not follow what its session did while it was under way, or after its client gave up.
        let before = open.map_or([&[][..]; 2], |open| {
            let acked = if known.acked_at <= open.first_turn { known.last_acked.as_slice() } else { &[] };
            [acked, if known.read_at <= open.turn { known.last_read.versions() } else { &[] }]
        });
        for (guarantee, earlier) in
            [SessionGuarantee::MonotonicWrites, SessionGuarantee::WritesFollowReads].into_iter().zip(before)
        {
            if let Some(open) = open
                && !earlier.is_empty()
            {
                self.numbers.each_open(open.stats_scope, |tally| tally.guarantees[guarantee as usize][0] += 1);
            }
        }
        self.opportunities.record_if(Opportunity::WriteAfterOwnWrite, !before[0].is_empty());
        self.opportunities.record_if(Opportunity::WriteAfterOwnRead, !before[1].is_empty());
        let may_overwrite = self.config.node.versioning.puts_overwrite();
        let made = CoordinatedWrite {
            op,
            version,
            context,
            fate,
            is_unsettled,
            may_overwrite,
            started_at: began,
            stats_scope: place,
            last_session_write: known.last_write.as_ref(),
            session_dependencies: before,
        };
        let truth = self.truth.key_mut(key);
        let flaws = truth.on_version_created(&made, self.replicas.key_mut(key).version_sets(), self.scheme, &self.memo);
        known.last_write = Some(truth.lightweight_handle(version, self.scheme));
        self.sessions.removed_items.on_version_created(key, open.map(|_| op), version, context);
        if flaws.reused_dot && self.scheme != Scheme::LastWriteWins {
            let node = self.node_name(leader);
            let key = self.key_name(key);
            let dot = self.dot_name(version.dot());
            self.violated(Property::DotsUnique, &[node, key], || format!("{node} reused the dot {dot} for {key}"));
        }
        if let Some(other) = flaws.misordered_with {
            let name = self.key_name(key);
            let this_write = self.dot_name(version.dot());
            let other = self.dot_name(other.dot());
            self.violated(Property::CausalityTracked, &[name], || {
                format!("{name}: the clocks of {this_write} and {other} contradict their contexts")
            });
        }
        if flaws.falsely_dominated > 0
            && let Some(open) = open
        {
            self.numbers
                .each_open(open.stats_scope, |tally| tally.false_dominance += u64::from(flaws.falsely_dominated));
        }
        // A version that came of a refused try is already a fault once somebody could read it; here it is remembered.
        if fate == WriteStatus::Refused
            && self.truth.key_mut(key).find(version).is_some_and(|write| write.status == WriteStatus::Refused)
        {
            let name = self.key_name(key);
            self.violated(Property::RefusedWritesNeverAppear, &[name], || {
                format!("{name}: a write was coordinated after its client was told that it had not been applied")
            });
        }
    }

    /// A write has ended for its client.
    pub(super) fn on_write_ended(&mut self, ended: &CompletedOp, version: Option<&Version>, disks: DiskView<'_>) {
        if let Some(open) = self.close_operation(ended)
            && ended.outcome != Outcome::Ok
        {
            self.sessions.record_abandoned(ended.op, open);
        }
        let key = ended.key;
        let definite = is_definite_failure(ended.outcome);
        let sessions = &mut self.sessions;
        let numbers = &mut self.numbers;
        let mut refused_led = false;
        let mut versions = 0;
        self.truth.key_mut(key).on_write_ended(ended.op, self.now, |version, write| {
            versions += 1;
            write.status = match ended.outcome {
                Outcome::Ok => WriteStatus::Acked,
                _ if definite && sessions.refused.contains(&(ended.op, attempt_of(version.write()))) => {
                    WriteStatus::Refused
                }
                _ => WriteStatus::Unknown,
            };
            if write.status != WriteStatus::Acked {
                refused_led |= write.status == WriteStatus::Refused;
                write.extras_mut().stats_scope = Some((ended.windows, ended.group));
                if write.read_before_ack
                    && let Some(place) = sessions.count_phantom(write)
                {
                    numbers.each_open(place, |tally| tally.phantoms += 1);
                }
            }
        });
        self.found.has_late_write |= versions > u32::from(ended.outcome == Outcome::Ok);
        let removed = self.sessions.removed_items.take_pending_removals(ended.op);
        if refused_led {
            let name = self.session_name(ended.op.session());
            let key = self.key_name(key);
            self.violated(Property::RefusedWritesNeverAppear, &[key], || {
                format!("{name} was told that its write of {key} was not applied, but it had been coordinated")
            });
        }
        let version = if ended.outcome == Outcome::Ok { version } else { None };
        if matches!(self.scheme, Scheme::LastWriteWins) {
            self.check_shadowed(ended.op, key, (ended.windows, ended.group), version);
        }
        let Some(version) = version else { return };
        self.numbers.acked += 1;
        self.conditions.last_change = self.now;
        let has_timestamps = matches!(self.scheme, Scheme::LastWriteWins);
        let newest = if has_timestamps { self.conditions.newest_versions.get(key) } else { None };
        self.truth.key_mut(key).on_write_acked(version, newest, self.now, &self.memo);
        if has_timestamps {
            self.truth.key_mut(key).close_overwrite_bound(version);
            self.check_whether_hidden(key, version);
        }
        self.sessions.removed_items.on_removals_acked(self.now, key, removed);
        let known = self.sessions.history.get_or_default(ended.op.session(), key);
        known.last_acked = Some(self.truth.key_mut(key).lightweight_handle(version, self.scheme));
        known.acked_at = self.sessions.turn;
        self.count_copies_at_ack(key, version, disks);
        if version.is_tombstone() && self.tombstones_go {
            // It may have gone before its client heard of it.
            self.prune_expired_tombstones(key, None, disks);
        }
    }
}
