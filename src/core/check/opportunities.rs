//! Tracks whether a run could have violated each property. A run without such an opportunity satisfies the property
//! only vacuously.

use super::properties::Property;
use crate::cluster::config::{Action, RunConfig};
use crate::kernel::ids::GroupId;
use crate::workload::OpKind;

/// An event that must occur in a run for certain properties to be exercised.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Opportunity {
    Write,
    Delete,
    ReadOfWrittenData,
    ReadAfterOwnWrite,
    ReadAfterOwnRead,
    WriteAfterOwnWrite,
    WriteAfterOwnRead,
    Merge,
}

const READS: u8 = 1;
const WRITES: u8 = 2;
const DELETES: u8 = 4;

impl Opportunity {
    const ALL: [Opportunity; 8] = [
        Self::Write,
        Self::Delete,
        Self::ReadOfWrittenData,
        Self::ReadAfterOwnWrite,
        Self::ReadAfterOwnRead,
        Self::WriteAfterOwnWrite,
        Self::WriteAfterOwnRead,
        Self::Merge,
    ];

    /// Returns the opportunity that `property` needs, or `None` if it needs no particular client operation.
    fn required_by(property: Property) -> Option<Opportunity> {
        use Property::*;
        Some(match property {
            NoLostAcknowledgedWrites | AcksAreHonest | NewestWriteWins | NoResurrectedSiblings => Self::Write,
            CausalityTracked | DotsUnique | SiblingsBounded | TruncationDropsOldest => Self::Write,
            MergesKeepItems => Self::Merge,
            NoResurrectedDeletes | TombstonesWin | RecreatedKeysSurvive => Self::Delete,
            Regular | Linearizable => Self::ReadOfWrittenData,
            ReadYourWrites => Self::ReadAfterOwnWrite,
            MonotonicReads => Self::ReadAfterOwnRead,
            MonotonicWrites => Self::WriteAfterOwnWrite,
            WritesFollowReads => Self::WriteAfterOwnRead,
            _ => return None,
        })
    }

    /// Returns the operation kinds that must succeed, and whether a single client group must perform them all.
    fn required_kinds(self) -> (u8, bool) {
        match self {
            Self::Write => (WRITES, false),
            Self::Delete => (DELETES, false),
            Self::ReadOfWrittenData => (READS | WRITES, false),
            Self::ReadAfterOwnWrite | Self::WriteAfterOwnRead | Self::Merge => (READS | WRITES, true),
            Self::ReadAfterOwnRead => (READS, true),
            Self::WriteAfterOwnWrite => (WRITES, true),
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
        }
    }

    const fn bit(self) -> u8 {
        1 << self as u8
    }
}

/// Records the opportunities that arise from a run's operations.
#[derive(Default)]
pub(super) struct OpportunityTracker {
    /// For each client group, bit masks of the operation kinds `[started, succeeded]`.
    groups: Vec<[u8; 2]>,
    occurred: u8,
}

impl OpportunityTracker {
    pub fn new(groups: usize) -> OpportunityTracker {
        OpportunityTracker { groups: vec![[0; 2]; groups], occurred: 0 }
    }

    /// Records that an operation has started or, if `has_succeeded`, succeeded.
    #[inline(always)]
    pub fn record_operation(&mut self, group: GroupId, kind: OpKind, has_succeeded: bool) {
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
    pub fn is_missing(&self, opportunity: Opportunity) -> bool {
        self.occurred & opportunity.bit() == 0
    }

    /// Records `opportunity` if `has_occurred` is true.
    #[inline(always)]
    pub fn record_if(&mut self, opportunity: Opportunity, has_occurred: bool) {
        self.occurred |= opportunity.bit() * u8::from(has_occurred);
    }

    pub fn finish(&self, config: &RunConfig) -> Opportunities {
        let combined @ [started, succeeded] =
            self.groups.iter().fold([0; 2], |masks, group| [masks[0] | group[0], masks[1] | group[1]]);
        let mut result = Opportunities { occurred: self.occurred, failed: 0 };
        for opportunity in Opportunity::ALL {
            let (kinds, needs_single_group) = opportunity.required_kinds();
            let attempts_failed =
                |[started, succeeded]: &[u8; 2]| started & kinds == kinds && succeeded & kinds != kinds;
            let has_failed =
                if needs_single_group { self.groups.iter().any(attempts_failed) } else { attempts_failed(&combined) };
            result.failed |= opportunity.bit() * u8::from(has_failed);
            result.occurred |= opportunity.bit()
                * u8::from(
                    matches!(opportunity, Opportunity::Write | Opportunity::Delete) && succeeded & kinds == kinds,
                );
        }
        // No write is needed to test a read that can miss an initial value.
        let reads_initial_values = succeeded & READS != 0
            && started == succeeded
            && config.steps.iter().any(|step| can_leave_replica_without_data(&step.action));
        result.occurred |= Opportunity::ReadOfWrittenData.bit() * u8::from(reads_initial_values);
        result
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
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Opportunities {
    occurred: u8,
    /// Opportunities that clients attempted, but for which every operation of a required kind failed.
    failed: u8,
}

/// Why a property was not tested.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct UntestedReason {
    /// A description of the event that never occurred.
    pub reason: &'static str,
    /// Whether the workload would have tested the property if its operations had succeeded.
    pub is_due_to_failures: bool,
}

impl Opportunities {
    /// The set of all opportunities.
    pub const ALL: Opportunities = Opportunities { occurred: u8::MAX, failed: 0 };

    /// Returns the combined opportunities of two runs.
    pub fn union(self, other: Opportunities) -> Opportunities {
        Opportunities { occurred: self.occurred | other.occurred, failed: self.failed | other.failed }
    }

    /// Encodes the set for storage.
    pub fn to_bits(self) -> u32 {
        u32::from(self.occurred) | u32::from(self.failed) << 8
    }

    /// Decodes the result of [`Opportunities::to_bits`].
    pub fn from_bits(bits: u32) -> Opportunities {
        Opportunities { occurred: bits as u8, failed: (bits >> 8) as u8 }
    }

    /// Returns why `property` was not tested, or `None` if it was tested or needs no client operations.
    pub fn untested_reason(self, property: Property) -> Option<UntestedReason> {
        let opportunity =
            Opportunity::required_by(property).filter(|opportunity| self.occurred & opportunity.bit() == 0)?;
        Some(UntestedReason {
            reason: opportunity.missing_reason(),
            is_due_to_failures: self.failed & opportunity.bit() != 0,
        })
    }
}
