//! The preconditions of each property, as a table of the configuration features ([`ViolatedPrecondition`]s) that violate them.
//!
//! An expectation on `all` asserts the properties whose preconditions hold, and only measures the rest. An explicitly
//! named property is asserted even if it is not guaranteed, and is an error if it cannot hold. The `scenario` module
//! decides which threats a configuration has.

use super::properties::Property;

/// Whether a configuration guarantees a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guarantee {
    /// All preconditions of the property are met.
    Guaranteed,
    /// The property may hold, but is not guaranteed, for the given reason.
    NotGuaranteed(&'static str),
    /// The property cannot hold, for the given reason.
    CannotHold(&'static str),
}

macro_rules! threats {
    ($( $variant:ident = $reason:literal, )+) => {
        /// A feature of a configuration that violates a precondition of some property.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[allow(missing_docs, reason = "each variant is described by its reason string")]
        pub enum ViolatedPrecondition { $( $variant, )+ }

        impl ViolatedPrecondition {
            /// Returns the name stored in result files. Renaming a variant would make old baselines differ.
            pub const fn name(self) -> &'static str {
                match self { $( ViolatedPrecondition::$variant => stringify!($variant), )+ }
            }

            /// Returns a human-readable description.
            pub const fn reason(self) -> &'static str {
                match self { $( ViolatedPrecondition::$variant => $reason, )+ }
            }
        }
    };
}

threats! {
    DisksLoseData = "disks lose data",
    CrashesLoseAcked = "writes are acknowledged before they are durable, and nodes crash",
    EarlyAcks = "writes are acknowledged before they are durable",
    PartialQuorums = "R + W is not greater than N",
    LevelsMiss = "the read and write consistency levels may not overlap on any replica",
    NotFoundEarly = "a read can return \"not found\" after fewer than R responses",
    AcksWithoutCopy = "a write at consistency level `any` can be acknowledged before any replica stores it",
    Cleanups = "a `cleanup` step or `cleanup_before_leave` deletes keys without checking that their owners have them",
    CopiesChange = "the replication factor changes without moving any data",
    StrandedCopies = "nodes join or leave, and a write may remain only on a former owner of its key",
    CopiesBeyondOwners = "an operation that overrides N with a larger value writes to nodes that do not own the key",
    NoHintScans = "`hints.scan_every` is `never`, so hinted writes may never reach their owners",
    PendingAwaited = "nodes join or leave, and writes also wait for pending replicas",
    LossWhileMoving = "nodes join or leave, and random message loss continues until the end of the run",
    EmptyJoins = "nodes join without receiving existing data",
    SloppyQuorums = "the quorum is sloppy",
    NoWriteBack = "reads do not wait for read repair to reach a quorum",
    SeveralWriters = "there are several writers",
    CoordinatedTwice = "two nodes may coordinate the same write",
    BlindWrites = "writes may be sent without a causal context",
    OwnWritesUnseen = "a write's context omits the session's own earlier writes",
    TimestampsDiscard = "last_write_wins discards one of two updates that read the same version",
    TimestampsDecide = "timestamps decide which write is the newest",
    TimestampsTrackNothing = "timestamps do not track causality",
    TimestampsHaveNoDots = "last_write_wins versioning does not use dots",
    NoTimestamps = "the property requires last_write_wins versioning",
    ServerIds = "vector clocks keyed by server ID cannot distinguish concurrent writes",
    FalseSiblings = "vector clocks create false siblings",
    ServerIdsOfSeveralWriters =
        "vector clocks can lose writes to a key with several writers (`dotted` versioning keeps both)",
    ServerIdsOfLateWrites = "vector clocks can lose a write if an earlier write timed out or was sent twice",
    ServerIdsOfOwnWrites = "vector clocks can lose a write whose context omits the session's own earlier writes",
    ServerIdsOfStaleReads =
        "after a stale read, a write's vector clock can supersede a write that the client never saw",
    ClocksTruncated = "vector clocks are truncated",
    ClocksNeverTruncated = "vector clocks are never truncated, so there is nothing to check",
    ClocksMerged = "`vector_clock.next` is `merged`, so a write also supersedes concurrent stored versions",
    ClocksFromContext = "two writes with the same causal context get the same vector clock",
    OldIdentity = "nodes reuse their old ID after losing data",
    NoTombstones = "deletes leave no tombstone",
    TombstonesExpire = "tombstones expire",
    TombstonesExpireWhileMoving = "tombstones expire",
    TombstonesExpireApart = "clocks are skewed, so replicas expire tombstones at different times",
    FaultsStay = "a fault may still be active after the workload ends, which can prevent recovery",
    FaultsStayForHints = "a fault may still be active after the workload ends, which can prevent recovery",
    LossStays = "random message loss continues until the end of the run, which can block repair",
    LossStaysForHints = "random message loss continues until the end of the run, which can block repair",
    NoAntiEntropy = "anti-entropy is off",
    FewRepairRounds = "`settle` is too short for anti-entropy, which needs 20 rounds (more with over 7 nodes or `one_range`)",
    NoHints = "hints are off, so stand-ins never hand their writes to the owners",
    HintsLimited = "hints can expire or be dropped",
    HintsThrottled = "hints are throttled",
    FewHintScans = "`settle` is too short for 3 hint scans",
    HintsOfLeavers = "nodes join or leave, and membership views may still differ at the end",
    NoGossip = "gossip is off",
    ChangesUntold = "nodes join or leave with gossip off, so nodes may disagree on who owns a key",
    NoSeeds = "without seed nodes the cluster can split into two rings",
    FewGossipRounds = "`settle` is too short for all nodes to learn of a join or leave (20 gossip rounds)",
    Suffering = "the scenario has message loss or a fault such as `link`, `slow` or `disk_error`",
    MergesPickOne = "clients resolve set or counter siblings by keeping only one sibling",
    Shedding = "storage queues shed requests",
    CpuQueues = "`cluster.cpu` is set, so requests can time out waiting for the CPU",
    RegionsMove = "with per-region replication, a join or leave can redirect a request to the wrong region",
    ShortRegions = "a region has fewer nodes than its replication factor",
    ReachUnknown = "the failure detector is not `perfect`",
    DelaysUnbounded = "the failure detector is not `perfect`, so a delay can cause a false suspicion",
    ConflictsRefused = "conflicting writes are rejected",
    OwnAckIgnored = "a coordinator's own replica does not count towards the quorum",
    RequestsOpen = "`settle` is too short for the last operations to time out, so they may remain open",
    MembersChange = "nodes join or leave",
    MembersStay = "no node joins or leaves, so there is nothing to check",
    LeaversScatter = "a leaving node's partitions go to several nodes, which can also displace other replicas",
    Unconfirmed = "range transfers are not confirmed by the receiver",
    UnconfirmedWhileMoving = "range transfers are not confirmed by the receiver",
    Reshuffled = "modulo placement moves most keys at every membership change",
    ReshuffledWhileMoving = "modulo placement moves most keys at every membership change",
    FewNodes = "there are fewer nodes than N",
    ReplacedElsewhere = "a replacement node is in a different rack or region from the node it replaces",
    JoinersDisplace = "a node joins a ring whose nodes differ in rack, region or capacity",
    TimestampsSkewed = "timestamps come from skewed clocks",
    TimestampsTie =
        "consecutive writes may share a timestamp, because client messages can be faster than the clock's `tick`",
    TimestampsCount = "a Lamport clock may give a later write a smaller timestamp",
    TimestampsRenewed = "a write gets a later timestamp when it is resent or coordinated again",
    SiblingsDiscarded = "nodes keep only the newer of two concurrent writes",
    ConnectionsStall = "after a network partition or packet loss, connections stall until their next retransmission",
    SharedNodes = "several replicas of a key may be on one node, which then counts more than once",
    RingsReclaimed = "Riak's claim algorithm may reassign the whole ring or leave it unbalanced",
    WritesAbandoned = "a write that fails or times out may take effect after the next write",
    MergesByPolicy = "a custom policy merges set siblings",
    AdmissionLimited = "admission control limits the requests that coordinators accept",
    TimestampsOfForwards = "a put that is forwarded again after `peer_timeout` gets a second, later timestamp",
    ReplacedNodesBanned =
        "the cluster ignores a replaced node (`replaced_nodes` is `banned`), so writes stored only there are lost",
    ForeignContexts = "a script step writes with the `context` of a step on another key",
    HintsUndelivered = "a write may be acknowledged when it is stored only as hints, and some hints are never sent",
    LeftoversKept = "nodes join or leave, and a former owner does not hand over writes that no other node has",
    PlacedByUser = "a policy or a list of replica sets decides the placement",
    PlacedByUserWhileMoving = "a placement policy may move all replicas of a range at once",
    RepairByPolicy = "a custom policy chooses the peers of anti-entropy, or finds the differing keys",
    KeysNamedByPolicy = "a custom policy decides which keys anti-entropy sends",
    GossipByPolicy = "a custom policy chooses the peers of gossip",
}

use ViolatedPrecondition::*;

impl ViolatedPrecondition {
    /// Threats that matter only in a run with a late write, that is, a version created by a failed write, or a second
    /// version of one write. The writer continues without knowing that version, so its own writes become concurrent.
    pub const OF_LATE_WRITES: [ViolatedPrecondition; 3] = [WritesAbandoned, CoordinatedTwice, ServerIdsOfLateWrites];

    /// The threats that a longer `settle` removes.
    pub const OF_A_SHORT_SETTLE: [ViolatedPrecondition; 4] =
        [FewRepairRounds, FewHintScans, FewGossipRounds, RequestsOpen];

    /// Threats that matter only if a user's policy is wrong. Properties are asserted despite them, to test the policy.
    pub const OF_POLICIES: [ViolatedPrecondition; 3] = [MergesByPolicy, RepairByPolicy, GossipByPolicy];
}

/// Threats that make replicas lose versions.
const DATA_LOSS: &[ViolatedPrecondition] = &[DisksLoseData, CrashesLoseAcked, Cleanups, CopiesChange];
/// Threats that make a write appear to descend from a concurrent write. With vector clocks keyed by server ID, this can
/// happen if both have the same coordinator. With any clock, it happens if the context belongs to another key.
const FALSE_CAUSALITY: &[ViolatedPrecondition] =
    &[ServerIdsOfSeveralWriters, ServerIdsOfOwnWrites, ServerIdsOfStaleReads, ServerIdsOfLateWrites, ForeignContexts];
/// Threats under which last-write-wins may give the greater timestamp to a version that does not supersede the other.
const TIMESTAMP_MISORDERING: &[ViolatedPrecondition] = &[
    SiblingsDiscarded,
    TimestampsDiscard,
    TimestampsSkewed,
    TimestampsOfForwards,
    TimestampsTie,
    TimestampsCount,
    TimestampsRenewed,
];
/// Threats that keep replicas from converging.
const INCOMPLETE_REPAIR: &[ViolatedPrecondition] = &[
    FaultsStay,
    NoAntiEntropy,
    FewRepairRounds,
    LossStays,
    ChangesUntold,
    FewGossipRounds,
    RepairByPolicy,
    GossipByPolicy,
];
/// Threats that leave a write at a node that never hands it to the owners.
const STRAY_WRITES: &[ViolatedPrecondition] = &[CopiesBeyondOwners, NoHintScans];
/// Threats to every session guarantee.
const SESSION_THREATS: &[ViolatedPrecondition] = &[
    SloppyQuorums,
    PartialQuorums,
    LevelsMiss,
    NotFoundEarly,
    DisksLoseData,
    CrashesLoseAcked,
    MembersChange,
    Cleanups,
    CopiesChange,
    TimestampsDecide,
    ServerIdsOfSeveralWriters,
    ServerIdsOfOwnWrites,
    ServerIdsOfStaleReads,
    TombstonesExpire,
    ClocksTruncated,
    ServerIdsOfLateWrites,
    CopiesBeyondOwners,
    ForeignContexts,
];

impl Property {
    /// Returns the threats under which the property cannot hold.
    fn ruled_out_by(self) -> &'static [ViolatedPrecondition] {
        match self {
            Property::NewestWriteWins => &[NoTimestamps],
            Property::Regular | Property::Linearizable => &[PartialQuorums, LevelsMiss],
            Property::CausalityTracked => &[TimestampsTrackNothing],
            Property::DotsUnique => &[TimestampsHaveNoDots],
            Property::TombstonesWin => &[NoTombstones],
            Property::MinimalMovement => &[Reshuffled],
            _ => &[],
        }
    }

    /// Returns the threats that must be absent for the property to be guaranteed. The first one present is reported.
    fn threatened_by(self) -> &'static [&'static [ViolatedPrecondition]] {
        use Property::*;
        match self {
            // A node that never recovers takes its replicas with it.
            NoLostAcknowledgedWrites => &[
                FALSE_CAUSALITY,
                TIMESTAMP_MISORDERING,
                DATA_LOSS,
                &[HintsLimited, NoHints, TombstonesExpire],
                &[FaultsStay, AcksWithoutCopy, ReplacedNodesBanned],
                &[HintsUndelivered, LeftoversKept, CopiesBeyondOwners],
            ],
            NewestWriteWins => {
                &[DATA_LOSS, INCOMPLETE_REPAIR, &[TombstonesExpire, NoHints, StrandedCopies], STRAY_WRITES]
            }
            Regular => &[
                &[SloppyQuorums, NotFoundEarly],
                DATA_LOSS,
                &[MembersChange, TimestampsDecide, TombstonesExpire, ClocksTruncated, ClocksMerged, CopiesBeyondOwners],
            ],
            Linearizable => &[
                &[SloppyQuorums, NotFoundEarly],
                DATA_LOSS,
                &[MembersChange, NoWriteBack, SeveralWriters, TimestampsDecide],
                &[TombstonesExpire, ClocksTruncated, BlindWrites, OwnWritesUnseen, CopiesBeyondOwners],
                FALSE_CAUSALITY,
                &[WritesAbandoned, CoordinatedTwice],
            ],
            ReadYourWrites => &[SESSION_THREATS],
            MonotonicReads => &[SESSION_THREATS, &[NoWriteBack]],
            MonotonicWrites => &[SESSION_THREATS, &[BlindWrites, OwnWritesUnseen]],
            WritesFollowReads => &[SESSION_THREATS, &[NoWriteBack, BlindWrites]],
            // A node that has stored a write may hand off the range before the other replicas have stored the write. A
            // version with a truncated or merged clock may replace the version that superseded a write, without
            // superseding that write itself.
            AcksAreHonest => &[
                &[EarlyAcks, DisksLoseData, MembersChange, CopiesChange, ClocksTruncated, ClocksMerged, SharedNodes],
                &[CopiesBeyondOwners],
            ],
            // A coordinator that is unaware of a membership change may be redirected to a replica whose region does not
            // count.
            AvailableWhenReachable => &[
                &[Suffering, ReachUnknown, ConflictsRefused, OwnAckIgnored, NotFoundEarly, RegionsMove, Shedding],
                &[ShortRegions, PendingAwaited, CopiesChange, CpuQueues, ConnectionsStall, AdmissionLimited],
            ],
            // Versions that a replica has lost, expired or handed off can return from another replica. The ordering of
            // truncated clocks is not transitive.
            ReplicasNeverGoBack => &[DATA_LOSS, &[MembersChange, TombstonesExpire, ClocksTruncated]],
            SecondExchangeIsQuiet => {
                &[DATA_LOSS, &[MembersChange, TombstonesExpire, ClocksTruncated, KeysNamedByPolicy]]
            }
            CausalityTracked => &[&[ServerIds, ForeignContexts], DATA_LOSS],
            SiblingsBounded => &[&[FalseSiblings]],
            DotsUnique => &[&[OldIdentity, ClocksFromContext, CrashesLoseAcked]],
            TruncationDropsOldest => &[&[ClocksNeverTruncated]],
            // The superseding write must not be lost itself. Until anti-entropy has run, replicas may agree on the old
            // value while a stand-in holds the superseding write.
            NoResurrectedSiblings | NoResurrectedDeletes => &[
                &[ClocksTruncated, ClocksMerged],
                DATA_LOSS,
                &[TombstonesExpire, TimestampsDecide, HintsLimited, NoHints, AcksWithoutCopy, StrandedCopies],
                STRAY_WRITES,
                FALSE_CAUSALITY,
                INCOMPLETE_REPAIR,
            ],
            TombstonesWin => &[DATA_LOSS, &[ClocksTruncated, ClocksMerged, TombstonesExpire, TimestampsDecide]],
            RecreatedKeysSurvive => &[&[TombstonesExpire], DATA_LOSS, FALSE_CAUSALITY, &[NoHints, TimestampsDecide]],
            // Each replica expires tombstones by its own clock. Counters that are derived from contexts, or reused
            // after a loss of data, can give different writes the same dot.
            Convergence => &[INCOMPLETE_REPAIR, &[TombstonesExpireApart, ClocksFromContext, OldIdentity]],
            // The owner may lose the write after acknowledging the hint. With merged or truncated clocks, a version
            // that supersedes the write may be replaced by one that does not.
            HintsReachOwners => &[DATA_LOSS, &[TombstonesExpire, ClocksMerged, ClocksTruncated, StrandedCopies]],
            // A node keeps its hints for a departed owner until it learns of the departure.
            HintsFindOwners => {
                &[&[FaultsStayForHints, LossStaysForHints, HintsThrottled, FewHintScans, HintsOfLeavers]]
            }
            ViewsConverge => &[&[FaultsStay, NoGossip, NoSeeds, FewGossipRounds, LossWhileMoving, GossipByPolicy]],
            DetectorIsSound => &[&[DelaysUnbounded]],
            NothingLeaks => &[&[FaultsStay, RequestsOpen]],
            // A leaving node's partitions go to several nodes. Where two such partitions are adjacent, two nodes enter
            // the preference lists at once and displace a remaining node.
            MinimalMovement => &[&[
                MembersStay,
                LeaversScatter,
                ReplacedElsewhere,
                JoinersDisplace,
                CopiesChange,
                RingsReclaimed,
                SharedNodes,
                PlacedByUser,
            ]],
            OwnershipKept => &[
                DATA_LOSS,
                &[UnconfirmedWhileMoving, TombstonesExpireWhileMoving, ReshuffledWhileMoving],
                &[PlacedByUserWhileMoving],
            ],
            // A version that replaced a write on all owners may itself be replaced by one whose clock does not cover
            // the write.
            ReadyNodesAreWhole => &[
                &[MembersStay],
                DATA_LOSS,
                &[TombstonesExpire, Unconfirmed, Reshuffled, ClocksTruncated, EmptyJoins],
                &[PlacedByUserWhileMoving],
            ],
            ListsAreDistinct => &[&[FewNodes, SharedNodes]],
            PlacementIsFair => &[&[RingsReclaimed, PlacedByUser]],
            MergesKeepItems => &[&[MergesPickOne, MergesByPolicy]],
            RefusedWritesNeverAppear | OneReplyPerRequest | AnswersCountOnce | NoInventedValues | PruningIsSafe => &[],
            HintsConserved | TreesAgree | ReadRepairIsSound | BatchesDeleteWhatTheyCarried | ViewsNeverFall => &[],
            RangesCoverRing | MessagesConserved | CutsHold | CrashesHold => &[],
            OperationsConserved | LossesAreExplained | StaleReadsAreExplained | FailuresAreExplained => &[],
            PeriodsAreKept | TimeoutsAreKept | LifetimesAreKept | LimitsAreKept | RequestsReachReplicas => &[],
            RepliesFollowAnswers | ReplicasAnswerHonestly | VersionsFollowContexts | StaleReplicasAreRepaired => &[],
            HintsAreHandedOver | RecoveryWaitsForHints | SuspicionsFollowEvidence | GossipIsExchanged => &[],
            ExchangesRepair | RangesMoveWhole | MovesComplete | IncarnationsAreSeparate | MetricsMatchHistory => &[],
        }
    }

    /// Returns whether the property exists to survive the loss of one node's disk. `check` then injects that fault
    /// for a scenario that names the property.
    pub const fn is_about_lost_disks(self) -> bool {
        matches!(self, Property::NoLostAcknowledgedWrites)
    }

    /// Returns all threats to the property, starting with those under which it cannot hold.
    pub fn threats(self) -> impl Iterator<Item = ViolatedPrecondition> {
        self.ruled_out_by().iter().chain(self.threatened_by().iter().copied().flatten()).copied()
    }

    /// Returns whether the property is guaranteed, given a predicate that reports which threats are present.
    pub fn standing_under(self, is_present: impl Fn(ViolatedPrecondition) -> bool) -> Guarantee {
        if let Some(threat) = self.ruled_out_by().iter().find(|threat| is_present(**threat)) {
            return Guarantee::CannotHold(threat.reason());
        }
        match self.threatened_by().iter().copied().flatten().find(|threat| is_present(**threat)) {
            Some(threat) => Guarantee::NotGuaranteed(threat.reason()),
            None => Guarantee::Guaranteed,
        }
    }
}
