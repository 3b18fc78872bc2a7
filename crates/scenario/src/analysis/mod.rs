//! Static analysis of a scenario: the effects of its clients and faults, its quorums and its guarantees.

pub mod effects;
pub(crate) mod guarantees;
pub mod quorums;

pub use effects::{Fingerprint, Timeline, detection_time, quorum_overrides};
pub use guarantees::Threats;
pub use quorums::coordinators::coordinator_regions;
pub use quorums::overlap::{GroupQuorums, Overlap, Quorums};
pub use quorums::write_spread::{DomainCounts, WriteSpread, write_spreads};
pub use quorums::{
    QuorumOverride, QuorumRequirements, ReplicationFactors, RequiredResponses, encode_level, quotas_intersect,
};
