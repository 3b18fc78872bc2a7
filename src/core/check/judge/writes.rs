//! Follows each write from its client to its end, and judges its version: monotonic writes and writes follow reads
//! (Terry et al. 1994), unique dots, and refused writes.

use super::Judge;
use super::backlog::Ended;
use super::ground_truth::{Fate, Made};
use super::holdings::Disks;
use super::operations::is_definite;
use crate::check::opportunities::Opportunity;
use crate::check::properties::Property;
use crate::kernel::ids::{GroupId, KeyId, NodeId, OpId};
use crate::kernel::time::SimTime;
use crate::measure::metrics::SessionGuarantee;
use crate::protocol::operation::{Outcome, attempt_of};
use crate::version::{Scheme, Siblings, Version};

impl Judge<'_> {
    pub(super) fn on_write_began(&mut self, op: OpId, key: KeyId, part: bool) {
        // The write of an update builds on what that has read.
        let is_blind = self.config.node.versioning.puts_overwrite() && !part;
        let truth = self.truth.key_mut(key);
        truth.began(op, is_blind, &mut self.spent, &self.memo);
        if truth.may_have_lost() {
            self.look_for_lost_writes(key);
        }
        if matches!(self.scheme, Scheme::LastWriteWins) {
            self.note_rival(op, key);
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
        let open = self.sessions.open.get(op.session(), op).copied();
        let fate = match open {
            _ if self.sessions.refused.contains(&(op, attempt)) => Fate::Refused,
            Some(_) => Fate::Open,
            // Its client has given up meanwhile.
            None => Fate::Unknown,
        };
        self.found.has_late_write |= fate != Fate::Open;
        let began = open.map_or(SimTime::ZERO, |open| open.began);
        let place = open.as_ref().or_else(|| self.sessions.given_up.iter().find_map(|ended| ended.get(&op)));
        let place = place.map_or((0, GroupId(0)), |open| open.place);
        let is_unsettled = open.is_none() && self.sessions.is_unsettled(op);
        let known = self.sessions.known.of(session, key);

        // A write does not follow what its session did while it was under way, or after its client gave up.
        let before = open.map_or([&[][..]; 2], |open| {
            let acked = if known.acked_at <= open.first_turn { known.acked.as_slice() } else { &[] };
            [acked, if known.read_at <= open.turn { known.read.versions() } else { &[] }]
        });
        for (guarantee, earlier) in
            [SessionGuarantee::MonotonicWrites, SessionGuarantee::WritesFollowReads].into_iter().zip(before)
        {
            if let Some(open) = open
                && !earlier.is_empty()
            {
                self.numbers.each_open(open.place, |tally| tally.guarantees[guarantee as usize][0] += 1);
            }
        }
        self.opportunities.note(Opportunity::WriteAfterOwnWrite, !before[0].is_empty());
        self.opportunities.note(Opportunity::WriteAfterOwnRead, !before[1].is_empty());
        let may_overwrite = self.config.node.versioning.puts_overwrite();
        let made = Made {
            op,
            version,
            context,
            fate,
            is_unsettled,
            may_overwrite,
            began,
            place,
            last: known.last.as_ref(),
            before,
        };
        let truth = self.truth.key_mut(key);
        let flaws = truth.made(&made, self.replicas.of(key).held(), self.scheme, &self.memo);
        known.last = Some(truth.lasting_handle(version, self.scheme));
        self.sessions.items.made(key, open.map(|_| op), version, context);
        if flaws.reused_dot && self.scheme != Scheme::LastWriteWins {
            let node = self.node_name(leader);
            let key = self.key_name(key);
            let dot = self.dot_name(version.dot());
            self.violated(Property::DotsUnique, &[node, key], || format!("{node} reused the dot {dot} for {key}"));
        }
        if let Some(other) = flaws.misordered {
            let name = self.key_name(key);
            let this_write = self.dot_name(version.dot());
            let other = self.dot_name(other.dot());
            self.violated(Property::CausalityTracked, &[name], || {
                format!("{name}: the clocks of {this_write} and {other} contradict their contexts")
            });
        }
        if flaws.dominated > 0
            && let Some(open) = open
        {
            self.numbers.each_open(open.place, |tally| tally.false_dominance += u64::from(flaws.dominated));
        }
        // A version that came of a refused try is already a fault once somebody could read it; here it is remembered.
        if fate == Fate::Refused
            && self.truth.key_mut(key).find(version).is_some_and(|write| write.fate == Fate::Refused)
        {
            let name = self.key_name(key);
            self.violated(Property::RefusedWritesNeverAppear, &[name], || {
                format!("{name}: a write was coordinated after its client was told that it had not been applied")
            });
        }
    }

    /// A write has ended for its client.
    pub(super) fn on_written(&mut self, ended: &Ended, version: Option<&Version>, disks: Disks<'_>) {
        if let Some(open) = self.close(ended)
            && ended.outcome != Outcome::Ok
        {
            self.sessions.give_up(ended.op, open);
        }
        let key = ended.key;
        let definite = is_definite(ended.outcome);
        let sessions = &mut self.sessions;
        let numbers = &mut self.numbers;
        let mut refused_led = false;
        let mut versions = 0;
        self.truth.key_mut(key).ended(ended.op, self.now, |version, write| {
            versions += 1;
            write.fate = match ended.outcome {
                Outcome::Ok => Fate::Acked,
                _ if definite && sessions.refused.contains(&(ended.op, attempt_of(version.write()))) => Fate::Refused,
                _ => Fate::Unknown,
            };
            if write.fate != Fate::Acked {
                refused_led |= write.fate == Fate::Refused;
                write.rare_mut().place = Some((ended.windows, ended.group));
                if write.appeared
                    && let Some(place) = sessions.count_phantom(write)
                {
                    numbers.each_open(place, |tally| tally.phantoms += 1);
                }
            }
        });
        self.found.has_late_write |= versions > u32::from(ended.outcome == Outcome::Ok);
        let removed = self.sessions.items.ended(ended.op);
        if refused_led {
            let name = self.session_name(ended.op.session());
            let key = self.key_name(key);
            self.violated(Property::RefusedWritesNeverAppear, &[key], || {
                format!("{name} was told that its write of {key} was not applied, but it had been coordinated")
            });
        }
        let version = if ended.outcome == Outcome::Ok { version } else { None };
        if matches!(self.scheme, Scheme::LastWriteWins) {
            self.compare_with_rival(ended.op, key, (ended.windows, ended.group), version);
        }
        let Some(version) = version else { return };
        self.numbers.acked += 1;
        self.conditions.last_change = self.now;
        let has_timestamps = matches!(self.scheme, Scheme::LastWriteWins);
        let newest = if has_timestamps { self.conditions.newest.get(key) } else { None };
        self.truth.key_mut(key).acked(version, newest, self.now, &self.memo);
        if has_timestamps {
            self.truth.key_mut(key).settle(version);
            self.check_whether_hidden(key, version);
        }
        self.sessions.items.acked(self.now, key, removed);
        let known = self.sessions.known.of(ended.op.session(), key);
        known.acked = Some(self.truth.key_mut(key).lasting_handle(version, self.scheme));
        known.acked_at = self.sessions.turn;
        self.count_copies_at_ack(key, version, disks);
        if version.is_tombstone() && self.tombstones_go {
            // It may have gone before its client heard of it.
            self.forget_tombstones(key, None, disks);
        }
    }
}
