//! Whether a run could have violated a property. One that had no such opportunity says nothing about it.

use super::properties::Property;
use crate::cluster::config::{Action, RunConfig};
use crate::kernel::ids::GroupId;
use crate::workload::OpKind;

/// What must happen in a run for some properties to be tested.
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

    /// `None` for a property that does not depend on what clients do.
    fn of(property: Property) -> Option<Opportunity> {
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

    /// The kinds of operations that must succeed, and whether one group must have them all.
    fn needs(self) -> (u8, bool) {
        match self {
            Self::Write => (WRITES, false),
            Self::Delete => (DELETES, false),
            Self::ReadOfWrittenData => (READS | WRITES, false),
            Self::ReadAfterOwnWrite | Self::WriteAfterOwnRead | Self::Merge => (READS | WRITES, true),
            Self::ReadAfterOwnRead => (READS, true),
            Self::WriteAfterOwnWrite => (WRITES, true),
        }
    }

    fn absence(self) -> &'static str {
        match self {
            Self::Write => "no write was acknowledged",
            Self::Delete => "no delete was acknowledged",
            Self::ReadOfWrittenData => "no key was read after a write of it had been acknowledged",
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

/// Follows the operations of a run.
#[derive(Default)]
pub(super) struct OpportunityTracker {
    /// By group: the kinds of operations that it has begun, and those that have succeeded.
    groups: Vec<[u8; 2]>,
    had: u8,
}

impl OpportunityTracker {
    pub fn new(groups: usize) -> OpportunityTracker {
        OpportunityTracker { groups: vec![[0; 2]; groups], had: 0 }
    }

    /// An operation has begun, or has succeeded.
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
        self.had & opportunity.bit() == 0
    }

    /// Notes an opportunity, if the run has had it.
    #[inline(always)]
    pub fn record_if(&mut self, opportunity: Opportunity, has_had_it: bool) {
        self.had |= opportunity.bit() * u8::from(has_had_it);
    }

    pub fn finish(&self, config: &RunConfig) -> Opportunities {
        let all @ [begun, succeeded] =
            self.groups.iter().fold([0; 2], |all, group| [all[0] | group[0], all[1] | group[1]]);
        let mut found = Opportunities { had: self.had, failed: 0 };
        for opportunity in Opportunity::ALL {
            let (kinds, is_of_one_group) = opportunity.needs();
            let have_failed = |[begun, succeeded]: &[u8; 2]| begun & kinds == kinds && succeeded & kinds != kinds;
            let has_failed = if is_of_one_group { self.groups.iter().any(have_failed) } else { have_failed(&all) };
            found.failed |= opportunity.bit() * u8::from(has_failed);
            found.had |= opportunity.bit()
                * u8::from(
                    matches!(opportunity, Opportunity::Write | Opportunity::Delete) && succeeded & kinds == kinds,
                );
        }
        // A read that can miss an initial value needs no write to be tested.
        let reads_initial_values =
            succeeded & READS != 0 && begun == succeeded && config.steps.iter().any(|step| leaves_gaps(&step.action));
        found.had |= Opportunity::ReadOfWrittenData.bit() * u8::from(reads_initial_values);
        found
    }
}

fn leaves_gaps(action: &Action) -> bool {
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

/// The opportunities of one or more runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Opportunities {
    had: u8,
    /// Those for which clients tried, while all their operations of a kind failed.
    failed: u8,
}

/// Why a property was not tested.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct UntestedReason {
    /// What did not happen.
    pub reason: &'static str,
    /// Whether the workload would have tested it, had its operations not failed.
    pub is_due_to_failures: bool,
}

impl Opportunities {
    /// Those of a run that has tested everything.
    pub const ALL: Opportunities = Opportunities { had: u8::MAX, failed: 0 };

    /// Those of two runs together.
    pub fn union(self, other: Opportunities) -> Opportunities {
        Opportunities { had: self.had | other.had, failed: self.failed | other.failed }
    }

    /// The form in which they are stored.
    pub fn to_bits(self) -> u32 {
        u32::from(self.had) | u32::from(self.failed) << 8
    }

    /// The inverse of [`Opportunities::to_bits`].
    pub fn from_bits(bits: u32) -> Opportunities {
        Opportunities { had: bits as u8, failed: (bits >> 8) as u8 }
    }

    /// `None` if the property was tested, or needs no operation for that.
    pub fn untested_reason(self, property: Property) -> Option<UntestedReason> {
        let opportunity = Opportunity::of(property).filter(|opportunity| self.had & opportunity.bit() == 0)?;
        Some(UntestedReason { reason: opportunity.absence(), is_due_to_failures: self.failed & opportunity.bit() != 0 })
    }
}
