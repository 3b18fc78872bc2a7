//! The metric table, in output order. Append new metrics at the end, so that existing columns keep their positions.
//!
//! A row starts with the description, path and label. The second line gives the [`Kind`], [`Unit`], [`TimeScope`],
//! [`Breakdown`], [`Preference`], [`Scaling`], [`OutputCondition`] and source (recorder or checker). The third gives
//! the [`Subject`] and [`SamplingError`]. All of these are required. Optional clauses follow:
//!
//! | clause | for a metric |
//! |---|---|
//! | `given COUNT` | that is undefined when `COUNT` is zero |
//! | `compared as RANK` | that may get a column in a sweep: its rank in a [`MetricFamily`] |
//! | `drawn if CASE => LABEL` | that has a different label in figures |
//! | `moved by EDITS` | that these [`NeutralEdit`]s may change |
//!
//! Each row needs a test case with an exact value in `tests/data/metrics/`.

use super::*;

metrics! {
    /// Operations started in the window.
    Count(op: MetricOp) = "{}.count" as "number of {op}s",
        Count, Count, Windows, Client, MoreIsBetter, Sampled, WithOperations(*op), Recorder,
        Operations, OfOperations;
    /// Operations started per second.
    Rate(op: MetricOp) = "{}.rate" as "arrival rate of {op}s",
        Share, PerSecond, Windows, Client, MoreIsBetter, Sampled, WithOperations(*op), Recorder,
        Operations, Shared(SamplingErrorGroup::Operations);
    /// Fraction of started operations that succeeded.
    Success(op: MetricOp) = "{}.success" as "success rate of {op}s",
        Share, Fraction, Windows, Client, LowerIsWorse, Same, WithOperations(*op), Recorder,
        Operations, Shared(SamplingErrorGroup::Failures), drawn if *op == MetricOp::Ops => "success rate of all operations";
    /// Success rate of the session with the lowest success rate.
    SuccessWorst(op: MetricOp) = "{}.success_worst" as "success rate of {op}s in the worst session",
        PerRun, Fraction, Windows, Client, LowerIsWorse, Unknown, WithOperations(*op), Recorder,
        Operations, Unaffected;
    /// Operations that failed for this reason.
    Failures(op: MetricOp, reason: FailureReason) = "{}.failures.{}" as "failed {op}s: {reason}",
        Count, Count, Windows, Client, HigherIsWorse, Sampled, WithOperations(*op), Recorder,
        Operations, OfOperations;
    /// Successful operations per second in the window, excluding stale reads.
    Goodput(op: MetricOp) = "{}.goodput" as "goodput of {op}s",
        Share, PerSecond, Windows, Client, LowerIsWorse, Sampled, WithOperations(*op), Recorder,
        Operations, Shared(SamplingErrorGroup::Operations), drawn if *op == MetricOp::Ops => "goodput of successful operations";
    /// Time from an operation's intended start to its response or timeout.
    Latency(op: MetricOp, stat: Stat) = "{}.latency.{}" as "{stat} latency of {op}s",
        Distribution, Ms, Windows, Client, HigherIsWorse, Unknown, WithOperations(*op), Recorder,
        Operations, Unaffected;
    /// Latency measured from when the request was actually sent.
    LatencySent(op: MetricOp, stat: Stat) = "{}.latency_sent.{}" as "{stat} latency of {op}s from send time",
        Distribution, Ms, Windows, Client, HigherIsWorse, Unknown, WithOperations(*op), Recorder,
        Operations, Unaffected;
    /// Reads that miss a write that was acknowledged before the read started.
    StaleReads = "stale.reads" as "number of stale reads",
        Count, Count, Windows, Client, HigherIsWorse, Sampled, Always, Recorder,
        Consistency, OfStaleReads;
    /// Fraction of reads that are stale.
    StaleFraction = "stale.fraction" as "stale reads",
        Share, Fraction, Windows, Client, HigherIsWorse, Same, Always, Recorder,
        Consistency, OfStaleReads;
    /// Number of acknowledged versions newer than the newest version that a read returned.
    StaleVersions(stat: Stat) = "stale.versions.{}" as "{stat} versions behind",
        Distribution, Count, Windows, Client, HigherIsWorse, Same, Always, Recorder,
        Consistency, OfStaleReads;
    /// Age of the oldest acknowledged write that a stale read missed.
    StaleAge(stat: Stat) = "stale.age.{}" as "{stat} age of stale reads",
        Distribution, Ms, Windows, Client, HigherIsWorse, Same, Always, Recorder,
        Consistency, OfStaleReads, given Metric::StaleReads;
    /// Probability that a read starting T after a write's acknowledgement returns that write or a newer one.
    FreshAt(after: After) = "fresh_at({})" as "reads that see a write after {after}",
        Share, Fraction, Windows, Client, LowerIsWorse, Same, Always, Recorder,
        Consistency, OfStaleReads;
    /// Time until a write is visible with probability q: the T from which `fresh_at(T)` stays at or above q.
    Visibility(quantile: VisibilityQuantile) = "visibility.{}" as "{quantile} time until visible",
        Distribution, Ms, Windows, Client, HigherIsWorse, Same, Always, Recorder,
        Consistency, OfStaleReads;
    /// Fraction of reads that return a value at most K versions old.
    WithinVersions(versions: Versions) = "within_versions({})" as "reads at most {versions} versions old",
        Share, Fraction, Windows, Client, LowerIsWorse, Same, Always, Recorder,
        Consistency, OfStaleReads;
    /// Fraction of reads at most K versions old, counting only versions acknowledged at least T before the read.
    WithinVersionsAt(versions: Versions, after: After) = "within_versions({}@{})" as "reads at most {versions} versions old after {after}",
        Share, Fraction, Windows, Client, LowerIsWorse, Same, Always, Recorder,
        Consistency, OfStaleReads;
    /// How much earlier a key's reads would have to start for its history to be linearizable.
    AtomicityWidening(stat: Stat) = "atomicity.widening.{}" as "{stat} delta-atomicity staleness",
        Distribution, Ms, WholeRun, AllClients, HigherIsWorse, Unknown, Always, Judge,
        Consistency, Unaffected;
    /// Keys whose history is not linearizable.
    LinearizableViolations = "linearizable.violations" as "keys that are not linearizable",
        Count, Count, WholeRun, Run, HigherIsWorse, Weighted, Always, Judge,
        Consistency, OfKeys;
    /// Keys for which the linearizability check exceeded its budget.
    LinearizableUndecided = "linearizable.undecided" as "keys with undecided linearizability",
        Count, Count, WholeRun, Run, Descriptive, Weighted, Always, Judge,
        Consistency, OfKeys;
    /// Keys that violate regular register semantics, that is, keys with a stale read.
    RegularViolations = "regular.violations" as "keys that are not regular",
        Count, Count, WholeRun, Run, HigherIsWorse, Weighted, Always, Judge,
        Consistency, OfKeys;
    /// Violations of a session guarantee.
    SessionViolations(guarantee: SessionGuarantee) = "session.{}.violations" as "{guarantee} violations",
        Count, Count, Windows, Client, HigherIsWorse, Sampled, Always, Judge,
        Consistency, OfKeys;
    /// Violations of a session guarantee per million operations that could have violated it.
    SessionPerMillion(guarantee: SessionGuarantee) = "session.{}.per_million" as "{guarantee} violations per million",
        Share, Count, Windows, Client, HigherIsWorse, Same, Always, Judge,
        Consistency, Like(Metric::SessionViolations(*guarantee));
    /// Acknowledged writes that no node stores at the end, directly or as part of a newer version. Includes
    /// `lost.banned` and `lost.stranded`.
    LostWrites = "lost.writes" as "lost acknowledged writes",
        Count, Count, WholeRun, Run, HigherIsWorse, Sampled, Always, Judge,
        Durability, OfKeys;
    /// Fraction of acknowledged writes that are lost.
    LostFraction = "lost.fraction" as "lost acknowledged writes",
        Share, Fraction, WholeRun, Run, HigherIsWorse, Same, Always, Judge,
        Durability, Like(Metric::LostWrites);
    /// Lost writes with this cause.
    Lost(cause: LossCause) = "lost.{}" as "lost writes: {cause}",
        Count, Count, WholeRun, Run, HigherIsWorse, Sampled, Always, Judge,
        Durability, OfKeys;
    /// Writes that were reported as failed but took effect.
    PhantomWrites = "phantom.writes" as "failed writes that took effect",
        Count, Count, Windows, Client, HigherIsWorse, Sampled, Always, Judge,
        Consistency, OfKeys;
    /// Deleted set items and keys that reappear.
    ResurrectedItems = "resurrected.items" as "resurrected items",
        Count, Count, WholeRun, Run, HigherIsWorse, Sampled, Always, Judge,
        Consistency, OfKeys;
    /// Siblings (concurrent versions) returned per read.
    Siblings(stat: Stat) = "siblings.{}" as "{stat} siblings per read",
        Distribution, Count, Windows, Client, HigherIsWorse, Same, Always, Recorder,
        Mechanism(Clocks), OfKeys, compared as Siblings.ranks(stat, &[(Stat::Max, 2)]);
    /// Fraction of reads that return exactly K versions.
    SiblingsShare(versions: Versions) = "siblings.share({})" as "{versions}-version reads",
        Share, Fraction, Windows, Client, Descriptive, Same, Always, Recorder,
        Mechanism(Clocks), OfKeys;
    /// Total size of the versions returned by a read.
    SiblingsBytes(stat: Stat) = "siblings.bytes.{}" as "{stat} sibling size per read",
        Distribution, Bytes, Windows, Client, Descriptive, Same, Always, Recorder,
        Mechanism(Clocks), OfKeys;
    /// Versions returned as siblings although another returned version supersedes them.
    SiblingsFalse = "siblings.false" as "false siblings",
        Count, Count, Windows, Client, HigherIsWorse, Sampled, Always, Judge,
        Mechanism(Clocks), OfKeys;
    /// Concurrent versions that were dropped because their clocks wrongly ordered them.
    SiblingsFalseDominance = "siblings.false_dominance" as "siblings wrongly dropped",
        Count, Count, Windows, Client, HigherIsWorse, Sampled, Always, Judge,
        Mechanism(Clocks), OfKeys;
    /// Vector clock entries per version written.
    ClockEntries(stat: Stat) = "clock.entries.{}" as "{stat} entries per clock",
        Distribution, Count, Windows, Run, Descriptive, Same, Always, Recorder,
        Mechanism(Clocks), OfKeys, compared as ClockSize.ranks(stat, &[(Stat::Max, 1), (Stat::Mean, 2)]);
    /// Vector clock entries removed by truncation.
    ClockTruncated = "clock.truncated" as "truncated clock entries",
        Count, Count, Windows, Node, Descriptive, Sampled, Always, Recorder,
        Mechanism(Clocks), OfKeys;
    /// Time from the end of a fault until all N owners durably store every write acknowledged by then.
    RecoveryTime = "recovery.time" as "time until disks are in sync",
        PerRun, Ms, WholeRun, Step, HigherIsWorse, Same, Always, Judge,
        Durability, Shared(SamplingErrorGroup::Repair), moved by VoidFault | LateFault;
    /// Time until all live replicas agree, from the last acknowledged write, membership view change or end of a fault
    /// that had an effect. It is at least the time that they took to catch up after any fault.
    ConvergenceTime = "convergence.time" as "time until all replicas agree",
        PerRun, Ms, WholeRun, Run, HigherIsWorse, Same, Always, Judge,
        Durability, Shared(SamplingErrorGroup::Repair), moved by LateFault;
    /// Maximum number of keys whose replicas differ.
    DivergentKeysMax = "divergent_keys.max" as "maximum divergent keys",
        Level(Max), Count, WindowsOnRequest, Run, Descriptive, Weighted, Always, Judge,
        Durability, Shared(SamplingErrorGroup::DifferingKeys);
    /// Mean number of keys whose replicas differ.
    DivergentKeysMean = "divergent_keys.mean" as "mean divergent keys",
        Level(Mean), Count, WindowsOnRequest, Run, Descriptive, Weighted, Always, Judge,
        Durability, Shared(SamplingErrorGroup::DifferingKeys), compared as Recovery.rank(2);
    /// Keys whose replicas differ at the end.
    DivergentKeysEnd = "divergent_keys.end" as "divergent keys at the end",
        Level(End), Count, WindowsOnRequest, Run, HigherIsWorse, Weighted, Always, Judge,
        Durability, Shared(SamplingErrorGroup::DifferingKeys);
    /// Replicas that store a write, or a newer version, when the write is acknowledged.
    CopiesAtAck(stat: Stat) = "copies.at_ack.{}" as "{stat} replica count at ack",
        Distribution, Count, WindowsOnRequest, Run, MoreIsBetter, Same, Always, Judge,
        Durability, Unaffected;
    /// Minimum number of replicas that stored an acknowledged write, or a newer version, at any time.
    CopiesMin = "copies.min" as "minimum replica count",
        PerRun, Count, WholeRun, Run, MoreIsBetter, Same, Always, Judge,
        Durability, Unaffected;
    /// Minimum number of replicas that store an acknowledged write, or a newer version, at the end.
    CopiesEndMin = "copies.end_min" as "minimum replica count at the end",
        PerRun, Count, WholeRun, Run, MoreIsBetter, Same, Always, Judge,
        Durability, Unaffected;
    /// Fraction of acknowledged writes that had fewer than W replicas at some time.
    CopiesBelowW = "copies.below_w" as "writes that fell below W replicas",
        Share, Fraction, WholeRun, Run, HigherIsWorse, Same, Always, Judge,
        Durability, Unaffected;
    /// Fraction of acknowledged writes with fewer than N replicas at the end.
    CopiesBelowNEnd = "copies.below_n_end" as "under-replicated writes at the end",
        Share, Fraction, WholeRun, Run, HigherIsWorse, Same, Always, Judge,
        Durability, Shared(SamplingErrorGroup::DifferingKeys);
    /// Time from a write's acknowledgement until all N owners store the write durably.
    Vulnerability(stat: Stat) = "vulnerability.{}" as "{stat} time to full replication",
        Distribution, Ms, WindowsOnRequest, Run, HigherIsWorse, Unknown, Always, Judge,
        Durability, Unaffected;
    /// Mean load across nodes divided by the load of the busiest node.
    Efficiency(load: LoadKind) = "{}.efficiency" as "{load} balance: mean load / maximum load",
        load.kind(), Fraction, load.period(), Node, MoreIsBetter, Same, Always, Recorder,
        Mechanism(Ring), Unaffected;
    /// Load of the busiest node divided by the mean load across nodes.
    MaxOverMean(load: LoadKind) = "{}.max_over_mean" as "{load} imbalance: maximum load / mean load",
        load.kind(), Ratio, load.period(), Node, Descriptive, Same, Always, Recorder,
        Mechanism(Ring), Unaffected, compared as Balance.ranks(load, &[(LoadKind::Ring, 2)]);
    /// Coefficient of variation of the load across nodes.
    LoadCv(load: LoadKind) = "{}.cv" as "{load} imbalance: coefficient of variation",
        load.kind(), Ratio, load.period(), Node, Descriptive, Same, Always, Recorder,
        Mechanism(Ring), Unaffected;
    /// Jain's fairness index of the load across nodes.
    LoadJain(load: LoadKind) = "{}.jain" as "{load} balance: Jain's index",
        load.kind(), Ratio, load.period(), Node, MoreIsBetter, Same, Always, Recorder,
        Mechanism(Ring), Unaffected;
    /// Fraction of the total load on one node; requires `node`.
    LoadShare(load: LoadKind) = "{}.share" as "share of the {load} load",
        load.kind(), Ratio, load.period(), Node, Descriptive, Same, ForNodes, Recorder,
        Mechanism(Ring), Unaffected;
    /// Fraction of nodes whose load differs from the mean by at least `load_tolerance` (default 15 %), averaged over
    /// `load_window` periods.
    LoadImbalanced(load: LoadKind) = "{}.imbalanced" as "nodes out of {load} balance",
        load.kind(), Fraction, load.period(), Node, Descriptive, Same, Always, Recorder,
        Mechanism(Ring), Unaffected;
    /// Preference lists with fewer than N nodes, or with fewer racks or regions than the placement requires.
    SpreadViolations = "ring.spread_violations" as "preference lists in too few failure domains",
        PerRun, Count, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Mechanism(Ring), Unaffected;
    /// The fewest nodes that hold the replicas of any range. Below N if one node holds several of them.
    MinNodes = "ring.min_nodes" as "nodes of the worst-placed range",
        PerRun, Count, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Mechanism(Ring), Unaffected;
    /// The fewest racks that hold the replicas of any range. Losing that many racks can lose data.
    MinRacks = "ring.min_racks" as "racks of the worst-placed range",
        PerRun, Count, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Mechanism(Ring), Unaffected;
    /// The fewest regions that hold the replicas of any range.
    MinRegions = "ring.min_regions" as "regions of the worst-placed range",
        PerRun, Count, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Mechanism(Ring), Unaffected;
    /// Number of hints, by outcome.
    Hints(what: HintCount) = "hints.{}" as "hints {what}",
        what.kind(), Count, Windows, Node, Descriptive, Weighted, With(Hints), Recorder,
        Mechanism(Hints), Shared(SamplingErrorGroup::Hints);
    /// Maximum number of hints stored on one node.
    HintsHeldMax = "hints.held_max" as "peak hints per node",
        Level(Max), Count, WindowsOnRequest, Node, Descriptive, Weighted, With(Hints), Recorder,
        Mechanism(Hints), Shared(SamplingErrorGroup::Hints);
    /// Maximum size of the hints stored on one node.
    HintsBytesMax = "hints.bytes_max" as "maximum size of hints",
        Level(Max), Bytes, WindowsOnRequest, Node, Descriptive, Weighted, With(Hints), Recorder,
        Mechanism(Hints), Shared(SamplingErrorGroup::Hints);
    /// Age of the oldest hint.
    HintsAgeMax = "hints.age_max" as "age of the oldest hint",
        PerRun, Ms, WholeRun, Node, Descriptive, Same, With(Hints), Recorder,
        Mechanism(Hints), Shared(SamplingErrorGroup::Recovery), given Metric::Hints(HintCount::Created);
    /// Longest time from a node's recovery until all hints for that node are delivered, expired or lost.
    HintsDrainTime = "hints.drain_time" as "time to clear the hint backlog",
        PerRun, Ms, WholeRun, AllNodes, Descriptive, Same, With(Hints), Recorder,
        Mechanism(Hints), Shared(SamplingErrorGroup::Recovery), given Metric::Hints(HintCount::Created),
        compared as Hints.rank(4);
    /// Writes that read repair sent to stale replicas.
    ReadRepairWrites = "read_repair.writes" as "read repairs",
        Count, Count, Windows, Node, Descriptive, Sampled, With(ReadRepair), Recorder,
        Mechanism(Quorum), OfKeys;
    /// Read repair writes per read.
    ReadRepairWritesPerRead = "read_repair.writes_per_read" as "read repairs per read",
        Share, Ratio, Windows, Run, Descriptive, Same, With(ReadRepair), Recorder,
        Mechanism(Quorum), Like(Metric::ReadRepairWrites);
    /// Anti-entropy activity counters.
    AntiEntropy(what: AntiEntropyCount) = "anti_entropy.{}" as "anti-entropy {what}",
        Count, Count, Windows, Node, Descriptive, what.scaling(), With(AntiEntropy), Recorder,
        Mechanism(Merkle), what.sampling_error();
    /// Bytes that anti-entropy sent.
    AntiEntropyBytes = "anti_entropy.bytes" as "anti-entropy traffic",
        Count, Bytes, Windows, Run, Descriptive, Unknown, With(AntiEntropy), Recorder,
        Mechanism(Merkle), Unaffected;
    /// Bytes that anti-entropy would have sent using full key lists instead of Merkle trees.
    AntiEntropyFullScan = "anti_entropy.full_scan_bytes" as "traffic of a full scan",
        Count, Bytes, Windows, Run, Descriptive, Unknown, With(AntiEntropy), Recorder,
        Mechanism(Merkle), Unaffected;
    /// Fraction of the keys sent by anti-entropy that were already equal on both replicas.
    AntiEntropyWasted = "anti_entropy.wasted" as "sent keys already in sync",
        Share, Fraction, Windows, Run, Descriptive, Same, With(AntiEntropy), Recorder,
        Mechanism(Merkle), Unaffected;
    /// Bytes sent by anti-entropy divided by the bytes that differed.
    AntiEntropyAmplification = "anti_entropy.amplification" as "anti-entropy amplification",
        Share, Ratio, Windows, Run, Descriptive, Unknown, With(AntiEntropy), Recorder,
        Mechanism(Merkle), Unaffected;
    /// Key replicas streamed for joins and leaves, including resends.
    MovementKeys = "movement.keys" as "replicas sent",
        Count, Count, Windows, Node, Descriptive, Moved, With(Moves), Recorder,
        Mechanism(Ring), Shared(SamplingErrorGroup::Movement);
    /// Keys scanned to find the data to stream.
    MovementScanned = "movement.scanned" as "keys scanned for transfers",
        Count, Count, Windows, Node, Descriptive, Moved, With(Moves), Recorder,
        Mechanism(Ring), Shared(SamplingErrorGroup::Movement);
    /// Keys sent that the receiver already had.
    MovementDuplicates = "movement.duplicates" as "redundant replicas sent",
        Count, Count, Windows, Node, Descriptive, Moved, With(Moves), Recorder,
        Mechanism(Ring), Shared(SamplingErrorGroup::Movement);
    /// Distinct nodes that gained or lost a range.
    MovementNodesAffected = "movement.nodes_affected" as "nodes affected by moves",
        PerRun, Count, WholeRun, Run, Descriptive, Same, With(Moves), Recorder,
        Mechanism(Ring), Unaffected;
    /// Key replicas streamed, as a fraction of all key replicas.
    MovementShare = "movement.share" as "replicas sent / all replicas",
        PerRun, Fraction, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Mechanism(Ring), Unaffected, compared as MoveSize.rank(2);
    /// Key replicas streamed, divided by the key replicas that changed owner.
    MovementRatio = "movement.ratio" as "replicas sent / replicas moved",
        PerRun, Ratio, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Mechanism(Ring), Unaffected;
    /// Bytes streamed for joins and leaves.
    MovementBytes = "movement.bytes" as "data moved",
        Count, Bytes, Windows, Node, Descriptive, Moved, With(Moves), Recorder,
        Mechanism(Ring), Shared(SamplingErrorGroup::Movement);
    /// Time until the slowest membership change has moved all its data.
    MovementTime = "movement.time" as "time to move data",
        PerRun, Ms, WholeRun, Run, HigherIsWorse, Same, Always, Recorder,
        Mechanism(Ring), Shared(SamplingErrorGroup::Movement), compared as MoveTime.rank(1);
    /// Gossip messages sent.
    GossipMessages = "gossip.messages" as "gossip messages",
        Count, Count, Windows, Run, Descriptive, Same, With(Gossip), Recorder,
        Mechanism(Gossip), Unaffected, compared as GossipTraffic.rank(1);
    /// Gossip traffic in bytes.
    GossipBytes = "gossip.bytes" as "gossip traffic",
        Count, Bytes, Windows, Run, Descriptive, Same, With(Gossip), Recorder,
        Mechanism(Gossip), Unaffected, compared as GossipTraffic.rank(2);
    /// Gossip rounds from the last membership change until every running member knows all changes.
    GossipConvergenceRounds = "gossip.convergence.rounds" as "gossip rounds to converge",
        PerRun, Count, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Mechanism(Gossip), Unaffected;
    /// Time from the last membership change until every running member knows all changes.
    GossipConvergenceTime = "gossip.convergence.time" as "gossip convergence time",
        PerRun, Ms, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Mechanism(Gossip), Unaffected, compared as Dissemination.rank(1);
    /// Lowest fraction of node pairs with identical membership views at any time.
    GossipAgreementMin = "gossip.agreement.min" as "minimum ring view agreement",
        Level(Min), Fraction, WindowsOnRequest, Run, MoreIsBetter, Same, Always, Recorder,
        Mechanism(Gossip), Unaffected;
    /// Fraction of node pairs with identical membership views at the end.
    GossipAgreementEnd = "gossip.agreement.end" as "ring view agreement at the end",
        Level(End), Fraction, WindowsOnRequest, Run, MoreIsBetter, Same, Always, Recorder,
        Mechanism(Gossip), Unaffected;
    /// Number of distinct membership views at the end.
    GossipSplitRings = "gossip.split_rings" as "distinct ring views at the end",
        Level(End), Count, WindowsOnRequest, Run, HigherIsWorse, Same, Always, Recorder,
        Mechanism(Gossip), Unaffected;
    /// Time from a node's crash or pause until a member that stayed up suspects the node.
    DetectionLatency(stat: Stat) = "detection.latency.{}" as "{stat} time to detect an outage",
        Distribution, Ms, WindowsOnRequest, AllNodes, Descriptive, Same, Always, Recorder,
        Mechanism(Gossip), Unaffected, compared as Detection.ranks(stat, &[(Stat::Mean, 1)]), moved by LateFault;
    /// How long a running node remains wrongly suspected.
    DetectionMistake(stat: Stat) = "detection.mistake.{}" as "{stat} length of false suspicions",
        Distribution, Ms, WindowsOnRequest, AllNodes, Descriptive, Same, Always, Recorder,
        Mechanism(Gossip), Unaffected, given Metric::DetectionFalsePositive;
    /// Fraction of time that one running member suspects another, averaged over all such pairs.
    DetectionFalsePositive = "detection.false_positive" as "time under false suspicion",
        Level(Mean), Fraction, WindowsOnRequest, AllNodes, Descriptive, Same, Always, Recorder,
        Mechanism(Gossip), Unaffected;
    /// Fraction of suspicions in which the suspected node was running, even if partitioned.
    DetectionFalseShare = "detection.false_share" as "suspicions that are false",
        Share, Fraction, WindowsOnRequest, AllNodes, Descriptive, Same, Always, Recorder,
        Mechanism(Gossip), Unaffected, given Metric::DetectionFalsePositive;
    /// Fraction of pairs of running members that disagree on whether a third member is up.
    DetectionDisagreement = "detection.disagreement" as "disagreement on node liveness",
        Level(Mean), Fraction, WindowsOnRequest, AllNodes, Descriptive, Same, Always, Recorder,
        Mechanism(Gossip), Unaffected;
    /// Forwarded requests per operation.
    RoutingExtraHops = "routing.extra_hops" as "extra hops",
        Share, PerOp, Windows, AllClients, Descriptive, Same, Always, Recorder,
        Mechanism(Ring), Unaffected, compared as Routing.rank(1);
    /// Fraction of requests sent to a node that does not own the key.
    RoutingMisrouted = "routing.misrouted" as "misrouted requests",
        Share, Fraction, Windows, AllClients, Descriptive, Same, Always, Recorder,
        Mechanism(Ring), Unaffected;
    /// Number of times that a client refreshed its outdated view of the ring.
    RoutingRedirects = "routing.redirects" as "stale ring refreshes",
        Count, Count, OnlyWholeRun, AllClients, Descriptive, Same, Always, Recorder,
        Mechanism(Ring), Unaffected;
    /// Messages of this traffic class per client operation.
    Messages(class: MessageClass) = "messages.{}" as "{class} messages",
        Share, PerOp, Windows, Run, Descriptive, Unknown, Always, Recorder,
        Resources, Unaffected, compared as Traffic.ranks(class, &[(MessageClass::All, 2)]);
    /// Bytes of this traffic class per client operation.
    Bytes(class: MessageClass) = "bytes.{}" as "{class} bytes",
        Share, PerOp, Windows, Run, Descriptive, Unknown, Always, Recorder,
        Resources, Unaffected;
    /// Time spent in the nodes' storage queues.
    QueueWait(stat: Stat) = "queue.wait.{}" as "{stat} wait for storage",
        Distribution, Ms, Windows, Node, Descriptive, Unknown, Always, Recorder,
        Resources, Unaffected;
    /// Maximum length of a storage queue.
    QueueLengthMax = "queue.length_max" as "longest storage queue",
        Level(Max), Count, WindowsOnRequest, Node, Descriptive, Unknown, Always, Recorder,
        Resources, Unaffected;
    /// Storage utilization of the busiest node: the higher of its worker and throughput utilization.
    StorageUtilization = "storage.utilization" as "utilization of the busiest disk",
        Level(Mean), Fraction, Windows, Node, Descriptive, Unknown, Always, Recorder,
        Resources, Unaffected, compared as Utilization.rank(1);
    /// Utilization of the busiest link that has a bandwidth limit.
    NetworkUtilization = "network.utilization" as "utilization of the busiest link",
        Level(Mean), Fraction, Windows, Run, Descriptive, Unknown, Always, Recorder,
        Resources, Unaffected;
    /// Storage accesses by background tasks per second.
    BackgroundRate = "background.rate" as "background accesses",
        Share, PerSecond, Windows, Node, Descriptive, Unknown, Always, Recorder,
        Resources, Unaffected;
    /// Mean number of concurrent batches (slices) granted to background tasks.
    BackgroundSlices = "background.slices" as "background slices",
        Level(Mean), Count, Windows, Node, Descriptive, Unknown, Always, Recorder,
        Resources, Unaffected;
    /// How often faults took effect.
    FaultsHits = "faults.hits" as "times a fault took effect",
        Count, Count, WholeRun, Step, Descriptive, Same, Always, Recorder,
        Simulation, Unaffected, moved by VoidFault | Spares | LateFault;
    /// Failed operations that were in progress during a fault.
    FaultsFailures = "faults.failures" as "failures during faults",
        Count, Count, WholeRun, Step, HigherIsWorse, Sampled, Always, Recorder,
        Simulation, OfOperations, moved by VoidFault | LateFault;
    /// Faults that had no effect.
    FaultsUnhit = "faults.unhit" as "faults without effect",
        Count, Count, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Simulation, Unaffected, moved by VoidFault | Spares | LateFault;
    /// How often a coverage point was reached.
    Marks(mark: CoveragePoint) = "marks.{}" as "coverage of {mark}",
        Count, Count, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Simulation, Unaffected;
    /// Events simulated in the run.
    RunEvents = "run.events" as "simulated events",
        Count, Count, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Simulation, Unaffected, moved by VoidFault | Spares | Settle | Inspection | LateFault;
    /// Operations without a response or a timeout when the run ended.
    Unfinished(op: MetricOp) = "{}.unfinished" as "unfinished {op}s",
        Count, Count, Windows, Client, HigherIsWorse, Sampled, WithOperations(*op), Recorder,
        Operations, OfOperations;
    /// Initial values that no node stores at the end, although no write replaced them.
    LostInitialValues = "lost.initial_values" as "lost initial values",
        Count, Count, WholeRun, Run, HigherIsWorse, Weighted, Always, Judge,
        Durability, OfKeys;
    /// Acknowledged writes that only crashed or paused nodes store at the end.
    UnreachableWrites = "unreachable.writes" as "unreachable writes",
        Count, Count, WholeRun, Run, HigherIsWorse, Sampled, Always, Judge,
        Durability, OfKeys;
    /// Hints that a newer write of the same key replaced before they were delivered.
    HintsReplaced = "hints.replaced" as "hints replaced",
        Count, Count, Windows, Node, Descriptive, Weighted, With(Hints), Recorder,
        Mechanism(Hints), Shared(SamplingErrorGroup::Hints);
    /// Time from the intended start to the response, for successful operations only.
    LatencyOk(op: MetricOp, stat: Stat) = "{}.latency_ok.{}" as "{stat} latency of successful {op}s",
        Distribution, Ms, Windows, Client, HigherIsWorse, Unknown, WithOperations(*op), Recorder,
        Operations, Unaffected;
    /// Acknowledged writes whose last replica was deleted by a cleanup.
    LostByCleanup = "lost.cleanup" as "lost writes: cleanup",
        Count, Count, WholeRun, Run, HigherIsWorse, Sampled, Always, Judge,
        Durability, OfKeys;
    /// Lost writes that were acknowledged at consistency level `any` without being stored on a replica or as a hint.
    LostNeverStored = "lost.never_stored" as "lost writes: never stored",
        Count, Count, WholeRun, Run, HigherIsWorse, Sampled, Always, Judge,
        Durability, OfKeys;
    /// Fraction of coordinated reads that contacted an extra replica (a speculative retry).
    ReadsHedged = "reads.hedged" as "reads with a speculative retry",
        Share, Fraction, Windows, Node, Descriptive, Unknown, Always, Recorder,
        Mechanism(Quorum), Unaffected, compared as Resends.rank(2);
    /// Fraction of coordinated reads that needed a second round because of a digest mismatch.
    ReadsMismatched = "reads.digest_mismatches" as "reads with a digest mismatch",
        Share, Fraction, Windows, Node, Descriptive, Same, Always, Recorder,
        Mechanism(Quorum), OfKeys;
    /// Hints that were not stored because their owner had been down for longer than the hint window.
    HintsPastWindow = "hints.past_window" as "hints past the window",
        Count, Count, Windows, Node, Descriptive, Weighted, Always, Recorder,
        Mechanism(Hints), Shared(SamplingErrorGroup::Hints);
    /// Attempts per operation, including retries and hedged requests.
    Tries(op: MetricOp) = "{}.tries" as "tries per {op}",
        Share, Ratio, Windows, Client, Descriptive, Same, WithResends(*op), Recorder,
        Operations, Unaffected, compared as Resends.ranks(op, &[(MetricOp::Ops, 1)]);
    /// Hedged requests: gets that a client also sent to a second node.
    HedgesSent = "hedges.sent" as "hedges sent",
        Count, Count, Windows, Client, Descriptive, Unknown, With(Hedges), Recorder,
        Operations, Unaffected;
    /// Hedged requests whose response the client used.
    HedgesWon = "hedges.won" as "hedges that won",
        Count, Count, Windows, Client, Descriptive, Unknown, With(Hedges), Recorder,
        Operations, Unaffected;
    /// Retries and hedged requests denied by the retry budget.
    RetriesDenied = "retries.denied" as "retries denied",
        Count, Count, Windows, Client, Descriptive, Unknown, With(RetryBudget), Recorder,
        Operations, Unaffected;
    /// Requests rejected because a storage queue was full.
    QueueRefused = "queue.refused" as "requests refused by a queue",
        Count, Count, Windows, Node, Descriptive, Unknown, With(QueueLimit), Recorder,
        Resources, Unaffected;
    /// Requests that expired in a storage queue, or reached a replica after their deadline.
    QueueExpired = "queue.expired" as "requests expired in a queue",
        Count, Count, Windows, Node, Descriptive, Unknown, With(Expiry), Recorder,
        Resources, Unaffected;
    /// Acknowledged writes overwritten by a concurrent put or delete. They do not count as lost.
    OverwrittenWrites = "overwritten.writes" as "overwritten writes",
        Count, Count, WholeRun, Run, Descriptive, Sampled, With(Overwrites), Judge,
        Mechanism(Clocks), OfKeys;
    /// Operations per second that succeeded in the window, regardless of when they started.
    Throughput(op: MetricOp) = "{}.throughput" as "throughput of {op}s",
        Share, PerSecond, Windows, Client, LowerIsWorse, Sampled, WithOperations(*op), Recorder,
        Operations, Shared(SamplingErrorGroup::Operations), compared as Throughput.ranks(op, &[(MetricOp::Ops, 1)]),
        drawn if *op == MetricOp::Ops => "throughput of successful operations";
    /// CPU utilization of the busiest node, if requests have a CPU cost.
    CpuUtilization = "cpu.utilization" as "utilization of the busiest CPU",
        Level(Mean), Fraction, Windows, Node, Descriptive, Unknown, Always, Recorder,
        Resources, Unaffected, compared as Utilization.rank(2);
    /// Bytes sent between racks of one region per client operation, including traffic of clients placed in a rack.
    BytesAcrossRacks = "bytes.across_racks" as "bytes between racks",
        Share, PerOp, Windows, Run, Descriptive, Unknown, With(Racks), Recorder,
        Resources, Unaffected, moved by Spares;
    /// Bytes sent between regions per client operation, including traffic of clients placed in a region.
    BytesAcrossRegions = "bytes.across_regions" as "bytes between regions",
        Share, PerOp, Windows, Run, Descriptive, Unknown, With(Racks), Recorder,
        Resources, Unaffected, compared as Traffic.rank(1), moved by Spares;
    /// A durability or availability risk that `nines` computes from failure rates; not measured by runs.
    Nines(risk: RiskKind) = "{}" as "{risk}",
        PerRun, Risk, WholeRun, Run, HigherIsWorse, Same, Always, Recorder,
        Durability, Unaffected;
    /// Time from the end of a fault or membership change until its nodes are considered up and have their hints.
    RecoveredAfter = "recovered.after" as "time until the cluster has recovered",
        PerRun, Ms, WholeRun, Step, HigherIsWorse, Same, Always, Recorder,
        Durability, Shared(SamplingErrorGroup::Recovery), moved by VoidFault | LateFault;
    /// Number of real keys and operations that each simulated key or operation represents.
    RunSample = "run.sample" as "sampling factor",
        PerRun, Count, WholeRun, Run, Descriptive, Same, With(Sample), Recorder,
        Simulation, Unaffected;
    /// Fraction of reads or writes for which a policy chose this consistency level.
    LevelShare(side: LevelSide, level: LevelName) = "levels.{}.{}" as "{side} at level {level}",
        Share, Fraction, Windows, Client, Descriptive, Same, WithLevel(*side, *level), Recorder,
        Mechanism(Quorum), Unaffected;
    /// Multi-key reads started in the window.
    MultiGetCount = "multi_get.count" as "number of multi-gets",
        Count, Count, Windows, Client, MoreIsBetter, Sampled, With(MultiGets), Recorder,
        Operations, OfOperations;
    /// Fraction of started multi-gets whose gets all succeeded.
    MultiGetSuccess = "multi_get.success" as "success rate of multi-gets",
        Share, Fraction, Windows, Client, LowerIsWorse, Same, With(MultiGets), Recorder,
        Operations, Shared(SamplingErrorGroup::Failures);
    /// Time from the intended start of a multi-get to the end of its last get.
    MultiGetLatency(stat: Stat) = "multi_get.latency.{}" as "{stat} latency of multi-gets",
        Distribution, Ms, Windows, Client, HigherIsWorse, Unknown, With(MultiGets), Recorder,
        Operations, Unaffected;
    /// Multi-gets with a get that was still in flight when the run ended.
    MultiGetUnfinished = "multi_get.unfinished" as "unfinished multi-gets",
        Count, Count, Windows, Client, HigherIsWorse, Sampled, With(MultiGets), Recorder,
        Operations, OfOperations;
    /// Set items and counter updates that a lost write had added, or that a client's merge dropped although no write had
    /// removed them.
    LostItems = "lost.items" as "lost items",
        Count, Count, WholeRun, Run, HigherIsWorse, Sampled, Always, Judge,
        Durability, OfKeys, compared as Items.rank(2);
    /// Keys whose replicas differ at the end. Has no value if the run ended too early to tell whether they converge.
    DivergentKeysLasting = "divergent_keys.lasting" as "keys that stay divergent",
        Count, Count, WholeRun, Run, HigherIsWorse, Weighted, Always, Judge,
        Durability, Shared(SamplingErrorGroup::DifferingKeys);
    /// Requests that had to wait for admission at a coordinator.
    AdmissionWaited = "admission.waited" as "requests that waited for admission",
        Count, Count, Windows, Node, Descriptive, Unknown, With(Admission), Recorder,
        Resources, Unaffected;
    /// Mean time spent waiting for admission, over the requests that had to wait.
    AdmissionWaitMean = "admission.wait.mean" as "mean wait for admission",
        Share, Ms, Windows, Node, Descriptive, Unknown, With(Admission), Recorder,
        Resources, Unaffected, given Metric::AdmissionWaited;
    /// Requests that a coordinator rejected because its admission queue was full or they timed out in that queue.
    AdmissionRefused = "admission.refused" as "requests refused admission",
        Count, Count, Windows, Node, Descriptive, Unknown, With(Admission), Recorder,
        Resources, Unaffected;
    /// Mean fraction of admission slots in use at the busiest coordinator.
    AdmissionUtilization = "admission.utilization" as "admission slot utilization",
        Level(Mean), Fraction, Windows, Node, Descriptive, Unknown, With(Admission), Recorder,
        Resources, Unaffected;
    /// Acknowledged writes with no effect, because a write acknowledged before they started has a winning timestamp.
    ShadowedWrites = "shadowed.writes" as "shadowed writes",
        Count, Count, Windows, Client, HigherIsWorse, Sampled, Always, Judge,
        Mechanism(Clocks), OfKeys;
    /// Fraction of acknowledged writes that are shadowed (see `shadowed.writes`).
    ShadowedFraction = "shadowed.fraction" as "fraction of shadowed writes",
        Share, Fraction, Windows, Client, HigherIsWorse, Same, Always, Judge,
        Mechanism(Clocks), Unaffected, compared as Shadowing.rank(1);
    /// Shadowed writes that no later write supersedes, so they also count in `lost.writes`.
    ShadowedLost = "shadowed.lost" as "lost writes that were shadowed",
        Count, Count, WholeRun, Run, Descriptive, Sampled, With(Timestamps), Judge,
        Mechanism(Clocks), OfKeys;
    /// Acknowledged writes that were lost, but whose loss is hidden because a later write superseded them.
    MaskedWrites = "masked.writes" as "masked writes",
        Count, Count, WholeRun, Run, HigherIsWorse, Sampled, Always, Judge,
        Durability, OfKeys;
    /// Fraction of running members that know all announced membership changes.
    GossipInformed = "gossip.informed" as "nodes with the latest ring view",
        Level(End), Fraction, WindowsOnRequest, Run, MoreIsBetter, Same, With(Moves), Recorder,
        Mechanism(Gossip), Unaffected;
    /// Keys with at least one masked write (see `masked.writes`).
    MaskedKeys = "masked.keys" as "keys with masked writes",
        Count, Count, WholeRun, Run, Descriptive, Sampled, Always, Judge,
        Durability, OfKeys;
    /// Acknowledged writes stored only on a replaced node that the cluster has banned.
    LostByBan = "lost.banned" as "lost writes: banned node",
        Count, Count, WholeRun, Run, HigherIsWorse, Sampled, Always, Judge,
        Durability, OfKeys;
    /// Deleted items that reappear cluster-wide, not just on some stale replicas.
    ResurrectedLasting = "resurrected.lasting" as "permanently resurrected items",
        Count, Count, WholeRun, Run, HigherIsWorse, Sampled, Always, Judge,
        Consistency, OfKeys, compared as Items.rank(1);
    /// Fraction of coordinated gets and puts that contacted a stand-in.
    StandInsFraction = "stand_ins.fraction" as "requests with a stand-in",
        Share, Fraction, Windows, Run, Descriptive, Same, Always, Recorder,
        Mechanism(Quorum), Unaffected, compared as StandIns.rank(1);
    /// Hints stored for client writes.
    HintsForWrites = "hints.for_writes" as "hints for writes",
        Count, Count, Windows, Node, Descriptive, Weighted, With(Hints), Recorder,
        Mechanism(Hints), Shared(SamplingErrorGroup::Hints);
    /// Hints stored because read repair brought a stand-in up to date.
    HintsByReadRepair = "hints.by_read_repair" as "hints by read repair",
        Count, Count, Windows, Node, Descriptive, Weighted, With(Hints), Recorder,
        Mechanism(Hints), Shared(SamplingErrorGroup::Hints);
    /// Anti-entropy rounds skipped because earlier exchanges were still running or peers were suspected.
    AntiEntropySkipped = "anti_entropy.skipped" as "anti-entropy rounds skipped",
        Count, Count, Windows, Node, Descriptive, Same, With(AntiEntropy), Recorder,
        Mechanism(Merkle), Unaffected;
    /// Fraction of all key replicas that changed owner, not counting resends.
    MovementReassigned = "movement.reassigned" as "fraction of replicas moved",
        PerRun, Fraction, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Mechanism(Ring), Unaffected, compared as MoveSize.rank(1);
    /// Times a member was suspected (marked down) while crashed, or up to 2 s later.
    SuspicionsCrashed = "suspicions.crashed" as "suspicions due to crashes",
        Count, Count, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Mechanism(Gossip), Unaffected, moved by LateFault;
    /// Times a member was suspected (marked down) while paused, or up to 2 s later.
    SuspicionsPaused = "suspicions.paused" as "suspicions due to pauses",
        Count, Count, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Mechanism(Gossip), Unaffected, compared as PausesSuspected.rank(1), moved by LateFault;
    /// Times a member was suspected (marked down) while partitioned from the observer, or up to 2 s later.
    SuspicionsCutOff = "suspicions.cut_off" as "suspicions due to partitions",
        Count, Count, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Mechanism(Gossip), Unaffected, compared as CutsSuspected.rank(1);
    /// Times a member was suspected (marked down) during a slowdown, disk errors or a link fault, or up to 2 s later.
    SuspicionsDegraded = "suspicions.degraded" as "suspicions due to degradation",
        Count, Count, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Mechanism(Gossip), Unaffected, compared as SlownessSuspected.rank(1), moved by VoidFault;
    /// Times a member was suspected (marked down) although it had no fault.
    SuspicionsHealthy = "suspicions.healthy" as "suspicions of healthy nodes",
        Count, Count, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Mechanism(Gossip), Unaffected, compared as FalseAlarms.rank(1), moved by VoidFault;
    /// Time from the end of a fault until all owners can serve every write that was acknowledged before then.
    SyncTime = "sync.time" as "time to sync acknowledged writes",
        PerRun, Ms, WholeRun, Step, Descriptive, Same, Always, Judge,
        Durability, Shared(SamplingErrorGroup::Repair), compared as Recovery.rank(1), moved by VoidFault | LateFault;
    /// Keys for which an owner lacks an acknowledged write at the end of a run with a fault, ignoring in-flight writes.
    SyncKeysBehind = "sync.keys_behind" as "keys out of sync at the end",
        Count, Count, WholeRun, Run, Descriptive, Weighted, Always, Judge,
        Durability, Shared(SamplingErrorGroup::DifferingKeys), moved by VoidFault | LateFault;
    /// Requests served by the busiest node divided by the mean. If membership changes, only the window `before` counts.
    RequestImbalance = "imbalance.requests" as "request imbalance: maximum / mean",
        PerRun, Ratio, WholeRun, Node, Descriptive, Same, Always, Recorder,
        Mechanism(Ring), Unaffected, compared as Balance.rank(1);
    /// Like `imbalance.requests`, but with each node's requests divided by its capacity.
    RequestImbalanceByCapacity = "imbalance.by_capacity" as "request imbalance by capacity",
        PerRun, Ratio, WholeRun, Node, Descriptive, Same, With(Capacities), Recorder,
        Mechanism(Ring), Unaffected;
    /// Key replicas that changed owner in completed membership changes.
    MovementCopies = "movement.total.reassigned" as "total replicas moved",
        Count, Count, WholeRun, Run, Descriptive, Moved, With(Moves), Recorder,
        Mechanism(Ring), Shared(SamplingErrorGroup::Movement);
    /// Key replicas streamed for joins and leaves in the whole run, including resends.
    MovementTotalKeys = "movement.total.keys" as "total replicas sent",
        Count, Count, WholeRun, Node, Descriptive, Moved, With(Moves), Recorder,
        Mechanism(Ring), Shared(SamplingErrorGroup::Movement), compared as MoveSize.rank(3);
    /// Mean number of siblings per read, over the reads that found the key.
    SiblingsWhenFound = "siblings.when_found" as "mean siblings per non-empty read",
        Share, Count, Windows, Client, Descriptive, Same, Always, Recorder,
        Mechanism(Clocks), OfKeys, compared as Siblings.rank(1);
    /// Read repairs that were sent to a stand-in instead of an owner.
    ReadRepairToStandIns = "read_repair.to_stand_ins" as "read repairs of stand-ins",
        Count, Count, Windows, Node, Descriptive, Sampled, With(ReadRepair), Recorder,
        Mechanism(Quorum), OfKeys;
    /// Like `read_repair.writes`, but including the `settle` period.
    ReadRepairTotal = "read_repair.total.writes" as "total read repairs",
        Count, Count, WholeRun, Node, Descriptive, Sampled, With(ReadRepair), Recorder,
        Mechanism(Quorum), OfKeys, compared as ReadRepair.rank(1);
    /// Like `read_repair.to_stand_ins`, but including the `settle` period.
    ReadRepairTotalToStandIns = "read_repair.total.to_stand_ins" as "total read repairs of stand-ins",
        Count, Count, WholeRun, Node, Descriptive, Sampled, With(ReadRepair), Recorder,
        Mechanism(Quorum), OfKeys, compared as RepairedStandIns.rank(1);
    /// Number of hints by outcome, including the `settle` period.
    HintsTotal(what: HintTotal) = "hints.total.{}" as "total hints {what}",
        Count, Count, WholeRun, Node, Descriptive, Weighted, With(Hints), Recorder,
        Mechanism(Hints), Shared(SamplingErrorGroup::Hints),
        compared as Hints.ranks(what, &[(HintTotal::Dropped, 1), (HintTotal::Expired, 2), (HintTotal::PastWindow, 3),
            (HintTotal::ForWrites, 5), (HintTotal::ByReadRepair, 6)]);
    /// Hints still stored when the warm-up ends.
    HintsFromWarmup = "hints.from_warmup" as "hints left from the warm-up",
        Count, Count, WholeRun, Node, Descriptive, Weighted, With(Hints), Recorder,
        Mechanism(Hints), Shared(SamplingErrorGroup::Hints);
    /// Hints still stored when the run ends, after `settle`.
    HintsPendingEnd = "hints.pending_end" as "hints pending at the end",
        Count, Count, WholeRun, Node, Descriptive, Weighted, With(Hints), Recorder,
        Mechanism(Hints), Shared(SamplingErrorGroup::Hints);
    /// Keys that anti-entropy delivered to a node that already had the same or newer versions.
    AntiEntropyUnneeded = "anti_entropy.unneeded" as "redundant keys sent",
        Count, Count, Windows, Node, Descriptive, Weighted, With(AntiEntropy), Recorder,
        Mechanism(Merkle), Shared(SamplingErrorGroup::Repair);
    /// Anti-entropy activity counters, including the `settle` period.
    AntiEntropyTotal(what: AntiEntropyTotal) = "anti_entropy.total.{}" as "total anti-entropy {what}",
        Count, Count, WholeRun, Node, Descriptive, what.count().scaling(), With(AntiEntropy), Recorder,
        Mechanism(Merkle), what.count().sampling_error(),
        compared as AntiEntropy.ranks(what, &[(AntiEntropyTotal::Hashes, 2)])
            .or(SkippedRounds.ranks(what, &[(AntiEntropyTotal::Skipped, 1)])),
        moved by Settle | LateFault;
    /// Like `anti_entropy.bytes`, but including the `settle` period.
    AntiEntropyTotalBytes = "anti_entropy.total.bytes" as "total anti-entropy traffic",
        Count, Bytes, WholeRun, Run, Descriptive, Unknown, With(AntiEntropy), Recorder,
        Mechanism(Merkle), Unaffected, compared as AntiEntropy.rank(1), moved by Settle | LateFault;
    /// Fraction of running members that suspected a crashed or paused node before it recovered, over all outages.
    DetectionNoticed = "detection.noticed" as "nodes that detected an outage",
        Share, Fraction, WholeRun, Run, MoreIsBetter, Same, Always, Recorder,
        Mechanism(Gossip), Unaffected, compared as DetectionCoverage.rank(1), moved by LateFault;
    /// Suspicions that are attributed to a fault, but began after it had ended.
    SuspicionsAfterFault = "suspicions.after_fault" as "suspicions just after a fault",
        Count, Count, WholeRun, Run, Descriptive, Same, Always, Recorder,
        Mechanism(Gossip), Unaffected, moved by VoidFault | LateFault;
    /// Reads that waited for a peer timeout before their coordinator asked another node.
    PeerTimeoutReads = "peer_timeouts.reads" as "reads that waited for a peer timeout",
        Count, Count, Windows, Run, Descriptive, Sampled, With(PeerTimeouts), Recorder,
        Mechanism(Quorum), OfOperations;
    /// Puts and deletes that waited for a peer timeout, at their coordinator or at the node that forwarded them.
    PeerTimeoutWrites = "peer_timeouts.writes" as "writes that waited for a peer timeout",
        Count, Count, Windows, Run, Descriptive, Sampled, With(PeerTimeouts), Recorder,
        Mechanism(Quorum), OfOperations;
    /// Acknowledged writes that only non-owners store, and that no enabled mechanism will deliver to an owner.
    LostStranded = "lost.stranded" as "lost writes: stranded",
        Count, Count, WholeRun, Run, HigherIsWorse, Sampled, Always, Judge,
        Durability, OfKeys;
    /// Round trips that anti-entropy exchanges took to find the differing keys, without those of the transfer.
    AntiEntropyRoundTrips = "anti_entropy.round_trips" as "anti-entropy round trips",
        Count, Count, Windows, Node, Descriptive, Unknown, With(AntiEntropy), Recorder,
        Mechanism(Merkle), Unaffected;
    /// Fraction of started operations that took longer than T, failed or never ended.
    SlowerThan(op: OpClass, deadline: Deadline) = "{}.slower_than({})" as "{op}s slower than {deadline}",
        Share, Fraction, Windows, Client, HigherIsWorse, Unknown, Always, Recorder,
        Operations, Unaffected;
    /// A metric of your own, which a Python or Rust function computes from the operations of a run.
    User(name: UserName) = "user.{}" as "{name}",
        Share, Ratio, OnlyWholeRun, Run, Descriptive, Unknown, Always, Recorder,
        Operations, Unaffected;
}
