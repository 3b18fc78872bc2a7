//! What each property assumes of a configuration: a table of properties and of what threatens them.
//!
//! `all` asserts the properties that nothing threatens and measures the rest. A property that is named is asserted also
//! where nothing guarantees it, and is an error where it cannot hold. Whether a configuration has a threat is decided
//! in `scenario`.

use super::properties::Property;

/// Whether a configuration guarantees a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guarantee {
    /// All assumptions of the property are met.
    Guaranteed,
    /// The property may hold, but for this reason nothing guarantees it.
    NotGuaranteed(&'static str),
    /// The property cannot hold, for this reason.
    CannotHold(&'static str),
}

macro_rules! threats {
    ($( $variant:ident = $reason:literal, )+) => {
        /// An element of a configuration that keeps a property from being guaranteed.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[allow(missing_docs, reason = "each is what its reason says")]
        pub enum Threat { $( $variant, )+ }

        impl Threat {
            /// The name that result files store. Renaming a variant would make old baselines differ.
            pub const fn name(self) -> &'static str {
                match self { $( Threat::$variant => stringify!($variant), )+ }
            }

            /// The reason as people read it.
            pub const fn reason(self) -> &'static str {
                match self { $( Threat::$variant => $reason, )+ }
            }
        }
    };
}

threats! {
    DisksLoseData = "disks lose data",
    CrashesLoseAcked = "writes are acknowledged before they are durable, and nodes crash",
    EarlyAcks = "writes are acknowledged before they are durable",
    PartialQuorums = "R + W is not greater than N",
    LevelsMiss = "the levels of reads and writes need not have a replica in common",
    NotFoundEarly = "a read can end on fewer than R responses that did not find the key",
    AcksWithoutCopy = "a write at the level `any` is acknowledged without a copy",
    Cleanups = "a cleanup deletes keys whether their owners have them or not",
    CopiesChange = "the replication factor changes, which moves no data",
    StrandedCopies = "nodes join or leave, and a former owner keeps late writes to itself",
    CopiesBeyondOwners = "an operation with a larger N of its own writes to nodes that own nothing",
    NoHintScans = "hints are never scanned",
    PendingAwaited = "nodes join or leave, and writes also wait for pending replicas",
    LossWhileMoving = "nodes join or leave, and random message loss continues until the end of the run",
    EmptyJoins = "nodes join without data",
    SloppyQuorums = "the quorum is sloppy",
    NoWriteBack = "reads do not wait for read repair to reach a quorum",
    SeveralWriters = "there are several writers",
    CoordinatedTwice = "two nodes may coordinate one write",
    BlindWrites = "writes may carry no context",
    OwnWritesUnseen = "a write's context omits the session's own earlier writes",
    TimestampsDiscard = "last_write_wins discards one of two updates that have read the same version",
    TimestampsDecide = "timestamps decide which write is the newest",
    TimestampsTrackNothing = "timestamps do not track causality",
    TimestampsHaveNoDots = "last_write_wins has no dots",
    NoTimestamps = "it applies only to last_write_wins",
    ServerIds = "vector clocks with server ids cannot distinguish concurrent writes",
    FalseSiblings = "vector clocks create false siblings",
    ServerIdsOfSeveralWriters = "vector clocks can lose a write with several writers (`dotted` versioning keeps both)",
    ServerIdsOfLateWrites = "vector clocks can lose a write after one that timed out or was sent twice",
    ServerIdsOfOwnWrites = "vector clocks can lose a write whose context omits the session's own earlier writes",
    ServerIdsOfStaleReads = "vector clocks can lose a write after a stale read",
    ClocksTruncated = "vector clocks are truncated",
    ClocksNeverTruncated = "vector clocks are never truncated",
    ClocksMerged = "a merged clock also covers concurrent stored versions",
    ClocksFromContext = "two writes from the same context get the same clock",
    OldIdentity = "nodes keep their old identity after losing data",
    NoTombstones = "deletes leave no tombstone",
    TombstonesExpire = "tombstones expire",
    TombstonesExpireWhileMoving = "tombstones expire",
    TombstonesExpireApart = "clocks are skewed and tombstones expire",
    FaultsStay = "a fault may outlast the load",
    FaultsStayForHints = "a fault may outlast the load",
    LossStays = "random message loss continues until the end of the run",
    LossStaysForHints = "random message loss continues until the end of the run",
    NoAntiEntropy = "anti-entropy is off",
    FewRepairRounds = "`settle` is too short for anti-entropy (20 rounds; more above 7 nodes or with `one_range`)",
    NoHints = "without hints, stand-ins never hand their writes to the owners",
    HintsLimited = "hints can expire or be dropped",
    HintsThrottled = "hints are throttled",
    FewHintScans = "`settle` is shorter than 3 hint scans",
    HintsOfLeavers = "nodes join or leave, and membership views may still differ at the end",
    NoGossip = "gossip is off",
    ChangesUntold = "nodes join or leave, and gossip is off",
    NoSeeds = "without seed nodes the cluster can split into two rings",
    FewGossipRounds = "nodes join or leave, and `settle` is shorter than 20 rounds of gossip",
    Suffering = "there is message loss, or a `link`, `slow` or `disk_error` fault",
    MergesPickOne = "clients merge the siblings of a set or a counter by keeping one of them",
    Shedding = "storage queues shed requests",
    CpuQueues = "requests wait for the CPU",
    RegionsMove = "members change while regions have replicas of their own",
    ShortRegions = "a region has fewer nodes than copies",
    ReachUnknown = "the failure detector is not `perfect`",
    DelaysUnbounded = "delays are unbounded",
    ConflictsRefused = "conflicting writes are refused",
    OwnAckIgnored = "a coordinator's own copy does not count",
    RequestsOpen = "`settle` is shorter than the timeouts of the last operation",
    MembersChange = "nodes join or leave",
    MembersStay = "no node joins or leaves",
    LeaversScatter = "a leaving node's partitions go to several nodes",
    Unconfirmed = "transfers are not confirmed",
    UnconfirmedWhileMoving = "transfers are not confirmed",
    Reshuffled = "modulo placement moves most keys at every membership change",
    ReshuffledWhileMoving = "modulo placement moves most keys at every membership change",
    FewNodes = "there are fewer nodes than N",
    ReplacedElsewhere = "a replacement is in another rack or region",
    JoinersDisplace = "a node joins a ring whose racks, regions or capacities differ",
    TimestampsSkewed = "timestamps come from skewed clocks",
    TimestampsTie = "a write may get the timestamp of one that has ended, since a client's message may take less than a `tick`",
    TimestampsCount = "a Lamport clock may give a later write the smaller timestamp",
    TimestampsRenewed = "a write that is sent or coordinated again gets a later timestamp",
    SiblingsDiscarded = "nodes keep only the newest of two concurrent writes",
    ConnectionsStall = "after a cut or a loss, connections wait for their next retransmission",
    SharedNodes = "several replicas of a key may be on one node",
    RingsReclaimed = "Riak's claim may lay the whole ring out anew, or leave it uneven",
    WritesAbandoned = "a write that fails or times out may take effect after the next one",
    MergesByPolicy = "a policy merges the siblings of a set",
    AdmissionLimited = "coordinators admit a limited number of requests",
    TimestampsOfForwards = "a put that is forwarded again after `peer_timeout` gets a second, later timestamp",
    ReplacedNodesBanned = "a replaced node is banned, with the writes that only it holds",
    ForeignContexts = "a write carries the context of another key",
    HintsUndelivered = "a write may be acknowledged with hints alone, and some hints are never sent",
    LeftoversKept = "nodes join or leave, and a former owner keeps writes that only it holds",
}

use Threat::*;

impl Threat {
    /// The threats that act only in a run with a late write: a version of a write that failed, or a second version of
    /// one. Its writer goes on without knowing it, and so is concurrent with itself.
    pub const OF_LATE_WRITES: [Threat; 3] = [WritesAbandoned, CoordinatedTwice, ServerIdsOfLateWrites];

    /// The threats that a longer `settle` removes.
    pub const OF_A_SHORT_SETTLE: [Threat; 4] = [FewRepairRounds, FewHintScans, FewGossipRounds, RequestsOpen];
}

/// Threats that make replicas lose versions.
const LOSS: &[Threat] = &[DisksLoseData, CrashesLoseAcked, Cleanups, CopiesChange];
/// With clocks of server ids a write may appear to descend from a concurrent one if both have the same coordinator.
/// With any clock it does if its context is that of another key.
const ALIKE: &[Threat] =
    &[ServerIdsOfSeveralWriters, ServerIdsOfOwnWrites, ServerIdsOfStaleReads, ServerIdsOfLateWrites, ForeignContexts];
/// Under last write wins a version may have the greater timestamp without standing for the other.
const MISORDERED: &[Threat] = &[
    SiblingsDiscarded,
    TimestampsDiscard,
    TimestampsSkewed,
    TimestampsOfForwards,
    TimestampsTie,
    TimestampsCount,
    TimestampsRenewed,
];
/// Threats that keep replicas from converging.
const UNREPAIRED: &[Threat] = &[FaultsStay, NoAntiEntropy, FewRepairRounds, LossStays, ChangesUntold, FewGossipRounds];
/// Threats that leave a write at a node that never hands it to the owners.
const STRAYS: &[Threat] = &[CopiesBeyondOwners, NoHintScans];
/// Threats to every session guarantee.
const SESSION: &[Threat] = &[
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
    /// The threats under which the property cannot hold.
    fn ruled_out_by(self) -> &'static [Threat] {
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

    /// The threats that the property assumes to be absent. The first one that a configuration has is reported.
    fn threatened_by(self) -> &'static [&'static [Threat]] {
        use Property::*;
        match self {
            // The copies of a node that never comes back are gone.
            NoLostAcknowledgedWrites => {
                const GONE: &[Threat] = &[FaultsStay, AcksWithoutCopy, ReplacedNodesBanned];
                const STRANDED: &[Threat] = &[HintsUndelivered, LeftoversKept, CopiesBeyondOwners];
                &[ALIKE, MISORDERED, LOSS, &[HintsLimited, NoHints, TombstonesExpire], GONE, STRANDED]
            }
            NewestWriteWins => &[LOSS, UNREPAIRED, &[TombstonesExpire, NoHints, StrandedCopies], STRAYS],
            Regular => &[
                &[SloppyQuorums, NotFoundEarly],
                LOSS,
                &[MembersChange, TimestampsDecide, TombstonesExpire, ClocksTruncated, ClocksMerged, CopiesBeyondOwners],
            ],
            Linearizable => &[
                &[SloppyQuorums, NotFoundEarly],
                LOSS,
                &[MembersChange, NoWriteBack, SeveralWriters, TimestampsDecide],
                &[TombstonesExpire, ClocksTruncated, BlindWrites, CopiesBeyondOwners],
                ALIKE,
                &[WritesAbandoned, CoordinatedTwice],
            ],
            ReadYourWrites => &[SESSION],
            MonotonicReads => &[SESSION, &[NoWriteBack]],
            MonotonicWrites => &[SESSION, &[BlindWrites, OwnWritesUnseen]],
            WritesFollowReads => &[SESSION, &[NoWriteBack, BlindWrites]],
            // A node that has stored a write may hand the range over before the other replicas have stored it.
            // A truncated or merged clock may replace the version that covered it without covering it in turn.
            AcksAreHonest => &[
                &[EarlyAcks, DisksLoseData, MembersChange, CopiesChange, ClocksTruncated, ClocksMerged, SharedNodes],
                &[CopiesBeyondOwners],
            ],
            // A coordinator that has not heard of a change may be sent on to a replica whose region does not count.
            AvailableWhenReachable => &[
                &[Suffering, ReachUnknown, ConflictsRefused, OwnAckIgnored, NotFoundEarly, RegionsMove, Shedding],
                &[ShortRegions, PendingAwaited, CopiesChange, CpuQueues, ConnectionsStall, AdmissionLimited],
            ],
            // Versions that one replica has lost, expired or handed over come back from another.
            // The order of truncated clocks is not transitive.
            ReplicasNeverGoBack | SecondExchangeIsQuiet => &[LOSS, &[MembersChange, TombstonesExpire, ClocksTruncated]],
            CausalityTracked => &[&[ServerIds, ForeignContexts], LOSS],
            SiblingsBounded => &[&[FalseSiblings]],
            DotsUnique => &[&[OldIdentity, ClocksFromContext, CrashesLoseAcked]],
            TruncationDropsOldest => &[&[ClocksNeverTruncated]],
            // The write that has replaced a value must not be lost itself. Until anti-entropy has run, replicas may
            // agree on the old value while a stand-in holds the write that replaced it.
            NoResurrectedSiblings | NoResurrectedDeletes => &[
                &[ClocksTruncated, ClocksMerged],
                LOSS,
                &[TombstonesExpire, TimestampsDecide, HintsLimited, NoHints, AcksWithoutCopy, StrandedCopies],
                STRAYS,
                ALIKE,
                UNREPAIRED,
            ],
            TombstonesWin => &[LOSS, &[ClocksTruncated, ClocksMerged, TombstonesExpire, TimestampsDecide]],
            RecreatedKeysSurvive => &[&[TombstonesExpire], LOSS, ALIKE, &[NoHints, TimestampsDecide]],
            // Each replica expires a tombstone by its own clock. Counters from contexts give different writes one dot.
            Convergence => &[UNREPAIRED, &[TombstonesExpireApart, ClocksFromContext]],
            // The owner may lose the write after it has acknowledged the hint. Where clocks are merged or truncated, a
            // version that covers the write may be replaced by one that does not.
            HintsReachOwners => &[LOSS, &[TombstonesExpire, ClocksMerged, ClocksTruncated, StrandedCopies]],
            // A node that has not learnt that an owner left keeps the hints for it.
            HintsFindOwners => {
                &[&[FaultsStayForHints, LossStaysForHints, HintsThrottled, FewHintScans, HintsOfLeavers]]
            }
            ViewsConverge => &[&[FaultsStay, NoGossip, NoSeeds, FewGossipRounds, LossWhileMoving]],
            DetectorIsSound => &[&[DelaysUnbounded]],
            NothingLeaks => &[&[FaultsStay, RequestsOpen]],
            // The partitions of a leaver go to several nodes: where two of them are neighbours, two nodes enter the
            // preference lists there at once, and a node that stays is pushed out.
            MinimalMovement => &[&[
                MembersStay,
                LeaversScatter,
                ReplacedElsewhere,
                JoinersDisplace,
                CopiesChange,
                RingsReclaimed,
                SharedNodes,
            ]],
            OwnershipKept => &[LOSS, &[UnconfirmedWhileMoving, TombstonesExpireWhileMoving, ReshuffledWhileMoving]],
            // A version that replaced a write at all owners may itself be replaced by one whose clock does not show it.
            ReadyNodesAreWhole => {
                &[&[MembersStay], LOSS, &[TombstonesExpire, Unconfirmed, Reshuffled, ClocksTruncated, EmptyJoins]]
            }
            ListsAreDistinct => &[&[FewNodes, SharedNodes]],
            PlacementIsFair => &[&[RingsReclaimed]],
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

    /// All threats to the property, beginning with those under which it cannot hold.
    pub fn threats(self) -> impl Iterator<Item = Threat> {
        self.ruled_out_by().iter().chain(self.threatened_by().iter().copied().flatten()).copied()
    }

    /// Whether the property is guaranteed in a configuration with these threats.
    pub fn standing_under(self, is_there: impl Fn(Threat) -> bool) -> Guarantee {
        if let Some(threat) = self.ruled_out_by().iter().find(|threat| is_there(**threat)) {
            return Guarantee::CannotHold(threat.reason());
        }
        match self.threatened_by().iter().copied().flatten().find(|threat| is_there(**threat)) {
            Some(threat) => Guarantee::NotGuaranteed(threat.reason()),
            None => Guarantee::Guaranteed,
        }
    }
}
