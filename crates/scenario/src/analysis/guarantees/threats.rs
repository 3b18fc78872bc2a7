//! Decides for each `ViolatedPrecondition` (a violated precondition of a property) whether it applies to a scenario.

use dynamo_sim_core::check::{Guarantee, Property, ViolatedPrecondition};
use dynamo_sim_core::kernel::{Mutant, Span, mutant};
use dynamo_sim_core::network::Leg;
use dynamo_sim_core::protocol::{
    Conflicts, Counting, Deliver, GOSSIP_ROUNDS, HintsInFlight, JoinMode, LeftoverPolicy, PendingReplicaPolicy, Quorum,
    ReplacedNodePolicy, Scope,
};
use dynamo_sim_core::ring::{Assignment, Spread};
use dynamo_sim_core::version::NextCounter;
use dynamo_sim_core::workload::ContextRule;

use super::KeySetFacts;
use super::writers::context_rules;
use crate::analysis::quorums::{QuorumRequirement, ReplicationFactors};
use crate::name_table::any_action;
use crate::spec::*;

/// The number of hint scans after which each stand-in has retried every owner, even if one batch was lost.
const HINT_SCANS: u64 = 3;

impl KeySetFacts<'_> {
    /// Returns whether `threat` applies to this configuration.
    #[expect(clippy::too_many_lines, reason = "a table with a row for each threat")]
    pub(super) fn has(&self, threat: ViolatedPrecondition) -> bool {
        let cluster = &self.spec.cluster;
        let hints = cluster.hints.as_on();
        let last_write_wins = cluster.versioning.keeps_one_version();
        let vector_clock = matches!(cluster.versioning, Versioning::VectorClock(_));
        let has_next = |next| matches!(&cluster.versioning, Versioning::VectorClock(clock) if clock.next == next);
        let gossip_every = cluster.membership.gossip_every.0;
        use ViolatedPrecondition::*;
        match threat {
            DisksLoseData => self.may_lose_data() && !mutant::is(Mutant::OVERLOOKS_LOST_DISKS),
            CrashesLoseAcked => self.loses_unflushed_writes(),
            EarlyAcks => self.acks_before_durable(),
            PartialQuorums => !self.intersects && !self.has_levels(),
            LevelsMiss => !self.intersects && self.has_levels(),
            NotFoundEarly => cluster.reads.not_found != NotFoundPolicy::Counts,
            AcksWithoutCopy => self.requirements.writes.iter().any(|write| write.has_scope(Scope::HintsToo)),
            Cleanups => {
                let joins = self.any_in_script_or_chaos(
                    |action| matches!(action, Action::Join(_)),
                    |chaos| chaos.join != Mechanism::Off,
                );
                (self.changes_membership() || self.has(CopiesBeyondOwners))
                    && any_action(self.spec, |action| matches!(action, Action::Cleanup(_)))
                    || cluster.transfer.cleanup_before_leave && joins && self.has_leaves()
            }
            CopiesChange => any_action(self.spec, |action| matches!(action, Action::Replicate(_))),
            StrandedCopies => self.has(LeftoversKept) || self.has(ReplacedNodesBanned),
            LeftoversKept => self.changes_membership() && cluster.transfer.leftovers == LeftoverPolicy::Kept,
            ReplacedNodesBanned => {
                cluster.membership.replaced_nodes == ReplacedNodePolicy::Banned
                    && any_action(self.spec, |action| matches!(action, Action::Replace(_)))
            }
            CopiesBeyondOwners => {
                self.requirements.max_n() > cluster.replication.n && cluster.replication.per_region.is_none()
            }
            NoHintScans => hints.is_some_and(|hints| hints.scan_every.is_none()),
            PendingAwaited => self.changes_membership() && cluster.replication.pending == PendingReplicaPolicy::Add,
            LossWhileMoving => self.changes_membership() && self.loses_messages(),
            EmptyJoins => cluster.transfer.joins == JoinMode::Empty,
            SloppyQuorums => !self.strict,
            NoWriteBack => !self.writes_back(),
            SeveralWriters => self.has_several_writers(),
            CoordinatedTwice => self.may_coordinate_twice(),
            BlindWrites => context_rules(self).contains(&ContextRule::None),
            ForeignContexts => self.operations().any(|step| self.spec.foreign_context_key(step).is_some()),
            OwnWritesUnseen => context_rules(self).contains(&ContextRule::LastRead),
            SiblingsDiscarded => cluster.versioning == Versioning::NewestSibling,
            TimestampsDiscard => last_write_wins && self.has_updates(),
            TimestampsSkewed => self.has_skewed_timestamps(),
            TimestampsTie => self.has_tied_timestamps(),
            TimestampsCount => self.has_lamport_clocks(),
            TimestampsOfForwards => self.may_restamp_forwarded_writes(),
            TimestampsRenewed => self.may_restamp_writes(),
            TimestampsDecide | TimestampsTrackNothing | TimestampsHaveNoDots => last_write_wins,
            NoTimestamps => !last_write_wins,
            ServerIds | FalseSiblings => vector_clock,
            ServerIdsOfSeveralWriters => vector_clock && self.has_several_writers(),
            ServerIdsOfLateWrites => vector_clock && (self.may_abandon_writes() || self.may_coordinate_twice()),
            WritesAbandoned => self.may_abandon_writes(),
            ServerIdsOfOwnWrites => vector_clock && (self.has(BlindWrites) || self.has(OwnWritesUnseen)),
            ServerIdsOfStaleReads => {
                vector_clock
                    && (!self.strict || !self.intersects || self.changes_membership() || self.has(NotFoundEarly))
            }
            ClocksTruncated => self.prunes_clocks(),
            ClocksNeverTruncated => self.max_clock_entries().is_none(),
            ClocksMerged => has_next(NextCounter::Merged),
            ClocksFromContext => has_next(NextCounter::Context),
            OldIdentity => (self.may_lose_data() || self.loses_unflushed_writes()) && self.keeps_old_identity(),
            NoTombstones => cluster.deletes == Deletes::Remove,
            TombstonesExpire => self.may_forget_deletes(),
            TombstonesExpireWhileMoving => self.may_forget_deletes() && self.changes_membership(),
            TombstonesExpireApart => {
                self.may_forget_deletes()
                    && !self.has(NoTombstones)
                    && any_action(self.spec, |action| action.is_fault_that(|facts| facts.skews_clocks))
            }
            FaultsStay => self.has_unhealed_faults(),
            FaultsStayForHints => hints.is_some() && self.has_unhealed_faults(),
            LossStays => self.loses_messages(),
            LossStaysForHints => hints.is_some() && self.loses_messages(),
            NoAntiEntropy => cluster.anti_entropy.as_on().is_none_or(|repair| repair.every.is_none()),
            FewRepairRounds => self.has_too_few_repair_rounds(),
            NoHints => {
                // A stand-in is a node beyond the first N, except on a ring where one node may hold several replicas.
                let has_stand_ins = |n: u32| {
                    self.name_table.nodes.len() > n as usize
                        || self.has(SharedNodes)
                        || self.has(CopiesChange)
                        || self.has(CopiesBeyondOwners)
                };
                let mut sloppy = self.requirements.iter().filter(|requirement| requirement.quorum == Quorum::Sloppy);
                hints.is_none() && sloppy.any(|requirement| has_stand_ins(requirement.n))
            }
            HintsUndelivered => {
                hints.is_some_and(|hints| hints.scan_every.is_none() || hints.deliver.may_stall())
                    && self.requirements.iter().any(may_rely_on_hints)
            }
            HintsLimited => {
                hints.is_some_and(|hints| {
                    hints.ttl.is_some_and(|ttl| self.may_expire(ttl))
                        || hints.max_per_node.is_some_and(|limit| self.may_accumulate_hints(limit))
                        || !cluster.membership.redirects_hints && self.changes_membership()
                }) && self.requirements.iter().any(may_rely_on_hints)
            }
            HintsThrottled => hints.is_some_and(|hints| hints.throttle.is_some() || may_stall_hint_pages(self.spec)),
            FewHintScans => hints.is_some_and(|hints| {
                hints
                    .scan_every
                    .is_none_or(|every| self.rounds_while_settling(Leg::Hint, every) < scans_needed(hints, every))
            }),
            HintsOfLeavers => {
                hints.is_some()
                    && self.changes_membership()
                    && self.guarantee(Property::ViewsConverge) != Guarantee::Guaranteed
            }
            NoGossip => gossip_every.is_none(),
            ChangesUntold => self.changes_membership() && gossip_every.is_none(),
            NoSeeds => self.changes_membership() && cluster.membership.seeds.as_ref().is_some_and(Vec::is_empty),
            FewGossipRounds => {
                self.changes_membership()
                    && gossip_every.is_some_and(|every| {
                        let waiting_rounds = self.membership_backlog().0 / every.0.max(1);
                        self.rounds_while_settling(Leg::Gossip, every).saturating_sub(waiting_rounds) < GOSSIP_ROUNDS
                    })
            }
            Suffering => self.is_degraded(),
            MergesPickOne => !last_write_wins && self.merges_drop_items(),
            MergesByPolicy => {
                self.groups().any(|group| group.merge_policy.is_some())
                    || self
                        .operations()
                        .any(|step| matches!(&step.action, Action::Update(update) if update.merge_policy.is_some()))
            }
            Shedding => cluster.storage.queue.can_shed(),
            ConnectionsStall => self.max_stall() > Span::ZERO,
            SharedNodes => cluster.placement.spread == Spread::Partitions,
            RingsReclaimed => {
                self.changes_membership()
                    && matches!(&cluster.ring, Ring::EqualPartitions(ring) if ring.assignment == Assignment::Claimed)
            }
            AdmissionLimited => {
                cluster.coordination.admission.limit.0.is_some() || cluster.membership.drain_timeout.0 > 0
            }
            CpuQueues => cluster.cpu != Span::ZERO,
            ReachUnknown | DelaysUnbounded => cluster.detector != Detector::Perfect,
            ConflictsRefused => {
                cluster.coordination.conflicts == Conflicts::Refused || cluster.coordination.max_siblings.0.is_some()
            }
            OwnAckIgnored => cluster.replication.own_ack == Counting::Ignore,
            RequestsOpen => !self.requests_end_in_time(),
            RegionsMove => self.changes_membership() && cluster.replication.per_region.is_some(),
            ShortRegions => {
                let copies = ReplicationFactors::new(self.spec, &self.name_table).per_region;
                self.name_table
                    .regions
                    .iter()
                    .zip(copies)
                    .any(|(region, copies)| self.name_table.data_nodes_in(region) < copies as usize)
            }
            MembersChange => self.changes_membership(),
            MembersStay => !self.changes_membership(),
            LeaversScatter if cluster.placement.is_custom() => false,
            LeaversScatter => self.has_leaves() && matches!(cluster.ring, Ring::EqualPartitions(_) | Ring::Owners(_)),
            ReplacedElsewhere => self.has_topology_aware_lists() && self.replaces_across_racks(),
            JoinersDisplace => self.join_moves_other_partitions(),
            Unconfirmed => !cluster.transfer.confirm,
            UnconfirmedWhileMoving => !cluster.transfer.confirm && self.changes_membership(),
            PlacedByUser => cluster.placement.is_custom(),
            PlacedByUserWhileMoving => cluster.placement.replicas_policy.is_some() && self.changes_membership(),
            RepairByPolicy => self.has(KeysNamedByPolicy) || cluster.pairs_policy().is_some(),
            KeysNamedByPolicy => cluster.reconciliation_policy().is_some(),
            GossipByPolicy => cluster.membership.peers_policy.is_some(),
            Reshuffled => matches!(cluster.ring, Ring::Modulo),
            ReshuffledWhileMoving => self.has(Reshuffled) && self.changes_membership(),
            FewNodes => {
                cluster.replication.per_region.is_none() && self.name_table().holders() < cluster.replication.n as usize
            }
        }
    }
}

/// Returns whether hints count towards the acknowledgement of a write.
fn may_rely_on_hints(write: &QuorumRequirement) -> bool {
    write.quorum == Quorum::Sloppy || write.has_scope(Scope::HintsToo)
}

/// Returns the number of scans with period `every` that are needed to deliver all hints.
fn scans_needed(hints: &Hints, every: Span) -> u64 {
    let until_flushed = hints.flush_every.0.div_ceil(every.0.max(1));
    let until_delivered = match hints.deliver {
        Deliver::Scan | Deliver::Recovery => HINT_SCANS,
        Deliver::SecondScan => HINT_SCANS + 1,
        // Requests keep arriving until the owner is trusted again, so one more idle period is allowed.
        Deliver::Idle(rule) => {
            HINT_SCANS
                + (rule.max_time_to_idle().map_or(Span::MAX, |wait| wait.min(Span::MAX)).0 + rule.idle.0)
                    .div_ceil(every.0.max(1))
        }
    };
    until_flushed + until_delivered
}

/// Returns whether hints travel in pages, and a link may be too slow to carry one within its timeout.
fn may_stall_hint_pages(spec: &Spec) -> bool {
    let network = &spec.network;
    let has_bandwidth = network.bandwidth.0.is_some() || network.links.iter().any(|link| link.bandwidth.is_some());
    has_bandwidth && matches!(spec.cluster.hints_in_flight, HintsInFlight::Page { .. })
}
