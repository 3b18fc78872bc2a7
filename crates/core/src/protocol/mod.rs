//! The vocabulary of the protocol: its configuration, commands to nodes, and what nodes report. Plain values without
//! behaviour, so that the modules that measure or check a run do not depend on `node`.
//!
//! | file | content |
//! |---|---|
//! | `config` | the configuration of the protocol |
//! | `membership_rules` | how each store carries out each membership command |
//! | `policy`, `plugin` | the traits that users may implement, and how a run holds their code |
//! | `admin`, `disk` | commands to a node, and faults of its disk |
//! | `operation` | ids of requests and writes, and outcomes of operations |
//! | `node_event`, `coverage`, `stats` | reports to observers: node events, coverage points, running totals |

pub(crate) mod admin;
pub mod config;
pub(crate) mod coverage;
pub(crate) mod disk;
pub mod level;
pub(crate) mod membership_rules;
pub(crate) mod node_event;
pub(crate) mod operation;
mod placement;
pub mod plugin;
pub(crate) mod policy;
pub(crate) mod scripted_choices;
pub(crate) mod stats;

pub use admin::{Admin, Task};
pub use config::{
    AdminCommandPolicy, AntiEntropy, Background, Buffer, Conflicts, Counting, CrashVisibility, Deletes, Deliver,
    Detector, Fanout, Flush, GOSSIP_ROUNDS, GossipMode, HeartbeatMode, Hedge, HedgePercentile, HedgeSamples,
    HintHolder, HintRetention, Hints, HintsInFlight, Idle, InitialPeerStatus, JoinMode, LeftoverPolicy,
    LocalWriteOrder, NotFoundPolicy, Pairs, PendingReplicaPolicy, Queue, Quorum, QuorumSettings, QuorumSettingsId,
    REPAIR_ROUNDS, ReadConfig, ReadErrorPolicy, ReadOrder, ReadRepair, RecoveredNode, RemoteWriteMode, RepairMode,
    ReplacedNodePolicy, RequestAdmission, Rounds, StampClock, StandIns, Storage, StreamSources, SuspectPolicy,
    TombstoneTtlStart, Transfer, Unavailable, WriteCoordinator,
};
pub use coverage::{Coverage, CoveragePoint};
pub use disk::{DiskFate, FailingAccess};
pub use level::{Count, Level, Need, Quota, ReplicaCounts, Scope, required_in_region, required_responses};
pub use membership_rules::{Command, RuleSet};
pub use node_event::{AdmissionEvent, AppliedBy, NodeEvent, TraceDetail};
pub use operation::{Outcome, RequestId, logical_write, operation_of};
pub use plugin::{Plugin, catch_policy_panic, fail_policy};
pub use policy::{
    ConsistencyLevel, Entry, Evidence, FailureDetector, Levels, Load, Member, Merge, Peer, PeerSelection,
    PlacementRequest, PolicyContext, Reconciliation, Replica, ReplicaPlacement, ReplicaSelection, Request, RequestKind,
    RequestResult, Response, Round, Sibling, Turn,
};
pub use scripted_choices::ScriptedChoices;
pub use stats::Stats;
