//! Tracks whether a run could have violated each property. A run without such an opportunity satisfies the property
//! only vacuously.

use serde::{Deserialize, Serialize};

use super::properties::Property;
use crate::cluster::config::{Action, RunConfig};
use crate::kernel::ids::GroupId;
use crate::protocol::stats::Stats;
use crate::workload::OpKind;

/// An event that must occur in a run for certain properties to be exercised. Its number is its bit in journals.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Opportunity {
    Write = 0,
    Delete = 1,
    ReadOfWrittenData = 2,
    ReadAfterOwnWrite = 3,
    ReadAfterOwnRead = 4,
    WriteAfterOwnWrite = 5,
    WriteAfterOwnRead = 6,
    Merge = 7,
    Operation = 16,
    Refusal = 17,
    Recreation = 18,
    ReplicaChange = 19,
    Truncation = 20,
    StoredHint = 21,
    DeliveredHint = 22,
    Handover = 23,
    ReadRepair = 24,
    Exchange = 25,
    RepeatedExchange = 26,
    Gossip = 27,
    MembershipChange = 28,
    Crash = 29,
    Partition = 30,
    SecondVersion = 31,
}

/// The bits of the opportunities that journals before format 19 lack. They are stored inverted, so that the runs of
/// those journals keep their verdicts.
const INVERTED_BITS: u32 = 0xffff_0000;

const READS: u8 = 1;
const WRITES: u8 = 2;
const DELETES: u8 = 4;

/// The opportunities that failed operations can prevent. Each has the operation kinds that must succeed, and whether a
/// single client group must perform them all.
const REQUIRED_KINDS: [(Opportunity, u8, bool); 8] = [
    (Opportunity::Write, WRITES, false),
    (Opportunity::Delete, DELETES, false),
    (Opportunity::ReadOfWrittenData, READS | WRITES, false),
    (Opportunity::ReadAfterOwnWrite, READS | WRITES, true),
    (Opportunity::ReadAfterOwnRead, READS, true),
    (Opportunity::WriteAfterOwnWrite, WRITES, true),
    (Opportunity::WriteAfterOwnRead, READS | WRITES, true),
    (Opportunity::Merge, READS | WRITES, true),
];

impl Opportunity {
    /// Returns the opportunities that must all occur to exercise `property`.
    fn required_by(property: Property) -> &'static [Opportunity] {
        use Property::*;
        match property {
            NoLostAcknowledgedWrites | AcksAreHonest | NewestWriteWins => &[Self::Write],
            NoResurrectedSiblings | CausalityTracked => &[Self::Write, Self::SecondVersion],
            DotsUnique | SiblingsBounded | VersionsFollowContexts => &[Self::Write],
            TruncationDropsOldest | PruningIsSafe => &[Self::Write, Self::Truncation],
            MergesKeepItems => &[Self::Merge],
            NoResurrectedDeletes | TombstonesWin => &[Self::Delete],
            RecreatedKeysSurvive => &[Self::Delete, Self::Recreation],
            Regular | Linearizable | StaleReadsAreExplained | StaleReplicasAreRepaired => &[Self::ReadOfWrittenData],
            ReadYourWrites => &[Self::ReadAfterOwnWrite],
            MonotonicReads => &[Self::ReadAfterOwnRead],
            MonotonicWrites => &[Self::WriteAfterOwnWrite],
            WritesFollowReads => &[Self::WriteAfterOwnRead],
            OneReplyPerRequest | AnswersCountOnce | NoInventedValues | AvailableWhenReachable => &[Self::Operation],
            OperationsConserved | MetricsMatchHistory | FailuresAreExplained => &[Self::Operation],
            RequestsReachReplicas | RepliesFollowAnswers | ReplicasAnswerHonestly => &[Self::Operation],
            RefusedWritesNeverAppear => &[Self::Refusal],
            Convergence | ReplicasNeverGoBack | TreesAgree | LossesAreExplained => &[Self::ReplicaChange],
            HintsConserved | HintsFindOwners | HintsAreHandedOver => &[Self::StoredHint],
            HintsReachOwners => &[Self::DeliveredHint],
            BatchesDeleteWhatTheyCarried => &[Self::Handover],
            ReadRepairIsSound => &[Self::ReadRepair],
            ExchangesRepair => &[Self::Exchange],
            SecondExchangeIsQuiet => &[Self::RepeatedExchange],
            GossipIsExchanged => &[Self::Gossip],
            ViewsConverge | ViewsNeverFall | OwnershipKept | ReadyNodesAreWhole => &[Self::MembershipChange],
            RangesMoveWhole | MovesComplete => &[Self::MembershipChange],
            CrashesHold | IncarnationsAreSeparate | RecoveryWaitsForHints => &[Self::Crash],
            CutsHold => &[Self::Partition],
            // These concern the rings of a run. Without a membership change, `minimal_movement` has no finding.
            ListsAreDistinct | RangesCoverRing | PlacementIsFair | MinimalMovement => &[],
            // Any running node can violate these.
            DetectorIsSound | SuspicionsFollowEvidence | NothingLeaks | MessagesConserved => &[],
            PeriodsAreKept | TimeoutsAreKept | LifetimesAreKept | LimitsAreKept => &[],
        }
    }

    fn missing_reason(self) -> &'static str {
        match self {
            Self::Write => "no write was acknowledged",
            Self::Delete => "no delete was acknowledged",
            Self::ReadOfWrittenData => "no key was read after an acknowledged write to it",
            Self::ReadAfterOwnWrite => "no session read a key that it had written",
            Self::ReadAfterOwnRead => "no session read a key twice",
            Self::WriteAfterOwnWrite => "no session wrote a key twice",
            Self::Merge => "no client updated a set or a counter",
            Self::WriteAfterOwnRead => "no session wrote a key that it had read",
            Self::Operation => "no client sent a request",
            Self::Refusal => "no write was refused",
            Self::Recreation => "no deleted key was written again",
            Self::ReplicaChange => "no write was sent, and no replica lost or gained data",
            Self::Truncation => "no clock was truncated",
            Self::StoredHint => "no hint was stored",
            Self::DeliveredHint => "no hint was delivered",
            Self::Handover => "no hint or key was handed over",
            Self::ReadRepair => "no read repaired a replica",
            Self::Exchange => "no anti-entropy exchange took place",
            Self::RepeatedExchange => "no anti-entropy exchange followed one that sent keys",
            Self::Gossip => "no node gossiped",
            Self::MembershipChange => "no node joined or left",
            Self::Crash => "no node crashed",
            Self::SecondVersion => "no write was to a key that already had a value",
            Self::Partition => "the network was never partitioned",
        }
    }

    fn remedy(self) -> &'static str {
        match self {
            Self::Write | Self::ReplicaChange => "add `put` to a client group's `mix`",
            Self::Delete | Self::Recreation => "add `delete` and `put` to a client group's `mix`",
            Self::Merge => "add `update` to the `mix` of a client group whose `data` is a set or a counter",
            Self::Operation => "add `clients`",
            Self::ReadOfWrittenData
            | Self::ReadAfterOwnWrite
            | Self::ReadAfterOwnRead
            | Self::WriteAfterOwnWrite
            | Self::WriteAfterOwnRead
            | Self::SecondVersion => "let a client group read and write fewer keys",
            Self::Refusal => "add a fault that makes writes fail at once",
            Self::Truncation => "lower `max_entries` in `cluster.versioning`",
            Self::StoredHint | Self::DeliveredHint | Self::Handover => {
                "enable `cluster.hints`, and crash a node for part of the load"
            }
            Self::ReadRepair => "enable `cluster.read_repair`, and add a fault",
            Self::Exchange | Self::RepeatedExchange => "schedule `cluster.anti_entropy`, and raise `settle`",
            Self::Gossip => "set `cluster.membership.gossip_every`",
            Self::MembershipChange => "add a `join` or `leave` step",
            Self::Crash => "add a `crash` step",
            Self::Partition => "add a `cut` step",
        }
    }

    const fn bit(self) -> u32 {
        1 << self as u32
    }
}

/// Records the opportunities that arise from a run's operations.
#[derive(Default)]
pub(super) struct OpportunityTracker {
    /// For each client group, bit masks of the operation kinds `[started, succeeded]`.
    groups: Vec<[u8; 2]>,
    occurred: u32,
}

impl OpportunityTracker {
    pub(super) fn new(groups: usize) -> OpportunityTracker {
        OpportunityTracker { groups: vec![[0; 2]; groups], occurred: 0 }
    }

    /// Records that an operation has started or, if `has_succeeded`, succeeded.
    #[inline(always)]
    pub(super) fn record_operation(&mut self, group: GroupId, kind: OpKind, has_succeeded: bool) {
        let kinds = match kind {
            OpKind::Get => READS,
            OpKind::Put => WRITES,
            OpKind::Delete => WRITES | DELETES,
            OpKind::Update => READS | WRITES,
        };
        if let Some(group) = self.groups.get_mut(group.index()) {
            group[usize::from(has_succeeded)] |= kinds;
        }
    }

    #[inline(always)]
    pub(super) fn is_missing(&self, opportunity: Opportunity) -> bool {
        self.occurred & opportunity.bit() == 0
    }

    /// Records `opportunity` if `has_occurred` is true.
    #[inline(always)]
    pub(super) fn record_if(&mut self, opportunity: Opportunity, has_occurred: bool) {
        self.occurred |= opportunity.bit() * u32::from(has_occurred);
    }

    /// Records the opportunities that the nodes' counters show.
    pub(super) fn record_totals(&mut self, totals: &Stats) {
        self.record_if(Opportunity::Truncation, totals.clock_truncated > 0);
        self.record_if(Opportunity::StoredHint, totals.hints_created > 0);
        self.record_if(Opportunity::DeliveredHint, totals.hints_delivered > 0);
        self.record_if(Opportunity::Handover, totals.hints_delivered > 0 || totals.moved_keys > 0);
        self.record_if(Opportunity::ReadRepair, totals.repairs_sent > 0);
        self.record_if(Opportunity::Exchange, totals.exchanges > 0);
        self.record_if(Opportunity::Gossip, totals.gossip_rounds > 0);
    }

    pub(super) fn finish(&mut self, config: &RunConfig, has_initial_values: bool) -> Opportunities {
        let combined @ [started, succeeded] =
            self.groups.iter().fold([0; 2], |masks, group| [masks[0] | group[0], masks[1] | group[1]]);
        let mut failed = 0;
        for (opportunity, kinds, needs_single_group) in REQUIRED_KINDS {
            let attempts_failed =
                |[started, succeeded]: &[u8; 2]| started & kinds == kinds && succeeded & kinds != kinds;
            let has_failed =
                if needs_single_group { self.groups.iter().any(attempts_failed) } else { attempts_failed(&combined) };
            if has_failed {
                failed |= opportunity.bit();
            }
        }

        let has_empty_replicas =
            has_initial_values && config.steps.iter().any(|step| can_leave_replica_without_data(&step.action));
        self.record_if(Opportunity::Operation, started != 0);
        self.record_if(Opportunity::Write, succeeded & WRITES != 0);
        self.record_if(Opportunity::Delete, succeeded & DELETES != 0);
        self.record_if(Opportunity::ReplicaChange, started & WRITES != 0 || has_empty_replicas);
        // No write is needed to test a read that can miss an initial value.
        let reads_initial_values = succeeded & READS != 0 && started == succeeded && has_empty_replicas;
        self.record_if(Opportunity::ReadOfWrittenData, reads_initial_values);
        Opportunities { occurred: self.occurred, failed }
    }
}

fn can_leave_replica_without_data(action: &Action) -> bool {
    match action {
        Action::Fault(fault) => fault.destroys_durable_data(),
        Action::Admin { .. } | Action::Replicate { .. } => true,
        Action::Operation(_)
        | Action::Inspect(_)
        | Action::Restart(_)
        | Action::Cleanup(_)
        | Action::Run { .. }
        | Action::Repair { .. } => false,
    }
}

/// The set of opportunities that occurred in one or more runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Opportunities {
    occurred: u32,
    /// Opportunities that clients attempted, but for which every operation of a required kind failed.
    failed: u32,
}

/// Why a property was not tested.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct UntestedReason {
    /// A description of the event that never occurred.
    pub reason: &'static str,
    /// How to make that event occur.
    pub remedy: &'static str,
    /// Whether the workload would have tested the property if its operations had succeeded.
    pub is_due_to_failures: bool,
}

impl Opportunities {
    /// The set of all opportunities.
    pub const ALL: Opportunities = Opportunities { occurred: INVERTED_BITS | 0xff, failed: 0 };

    /// Returns the combined opportunities of two runs.
    pub fn union(self, other: Opportunities) -> Opportunities {
        Opportunities { occurred: self.occurred | other.occurred, failed: self.failed | other.failed }
    }

    /// Encodes the set for storage.
    pub fn to_bits(self) -> u32 {
        (self.occurred ^ INVERTED_BITS) | self.failed << 8
    }

    /// Decodes the result of [`Opportunities::to_bits`].
    pub fn from_bits(bits: u32) -> Opportunities {
        Opportunities { occurred: (bits ^ INVERTED_BITS) & !0xff00, failed: bits >> 8 & 0xff }
    }

    /// Returns why `property` was not tested, or `None` if it was.
    pub fn untested_reason(self, property: Property) -> Option<UntestedReason> {
        let required = Opportunity::required_by(property);
        let opportunity = required.iter().find(|opportunity| self.occurred & opportunity.bit() == 0)?;
        Some(UntestedReason {
            reason: opportunity.missing_reason(),
            remedy: opportunity.remedy(),
            is_due_to_failures: self.failed & opportunity.bit() != 0,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_journals_lack_only_opportunities_that_they_recorded() {
        let only_writes = Opportunities::from_bits(1);
        let is_tested = |property| only_writes.untested_reason(property).is_none();
        let properties = [Property::NoLostAcknowledgedWrites, Property::HintsReachOwners, Property::Regular];
        assert_eq!(properties.map(is_tested), [true, true, false]);

        for set in [Opportunities::default(), Opportunities::ALL, Opportunities { occurred: 1 << 22, failed: 5 }] {
            assert_eq!(Opportunities::from_bits(set.to_bits()), set);
        }
    }
}
