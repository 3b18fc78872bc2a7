//! The table of metrics, in the order of results. A new metric goes to its end, so that existing columns keep their places.

use super::*;

metrics! {
    /// Operations started in the window.
    Count(op: MetricOp) = "{}.count" as "number of {op}s", Count, Client, Descriptive;
    /// Operations started per second.
    Rate(op: MetricOp) = "{}.rate" as "arrival rate of {op}s", PerSecond, Client, Descriptive;
    /// Share of started operations that succeeded.
    Success(op: MetricOp) = "{}.success" as "success rate of {op}s", Fraction, Client, LowerIsWorse;
    /// Share of operations that succeeded in the worst session.
    SuccessWorst(op: MetricOp) = "{}.success_worst" as "success rate of {op}s in the worst session",
        Fraction, Client, LowerIsWorse;
    /// Operations that failed for this reason.
    Failures(op: MetricOp, reason: FailureReason) = "{}.failures.{}" as "failed {op}s: {reason}",
        Count, Client, HigherIsWorse;
    /// Operations that succeeded in the window, per second, without stale reads.
    Goodput(op: MetricOp) = "{}.goodput" as "goodput of {op}s", PerSecond, Client, LowerIsWorse;
    /// From the intended start to the answer; a timeout counts as its length.
    Latency(op: MetricOp, stat: Stat) = "{}.latency.{}" as "{stat} latency of {op}s", Ms, Client, HigherIsWorse;
    /// Latency from the moment the request was sent.
    LatencySent(op: MetricOp, stat: Stat) = "{}.latency_sent.{}" as "{stat} latency of {op}s from sending",
        Ms, Client, HigherIsWorse;
    /// Reads that miss a version acknowledged before they began.
    StaleReads = "stale.reads" as "number of stale reads", Count, Client, HigherIsWorse;
    /// Share of reads that are stale.
    StaleFraction = "stale.fraction" as "stale reads", Fraction, Client, HigherIsWorse;
    /// Acknowledged versions newer than the newest returned.
    StaleVersions(stat: Stat) = "stale.versions.{}" as "{stat} versions behind", Count, Client, HigherIsWorse;
    /// Age of the oldest acknowledged write that the read misses.
    StaleAge(stat: Stat) = "stale.age.{}" as "{stat} age of stale reads", Ms, Client, HigherIsWorse;
    /// P(a read that begins T after the ack returns it or newer).
    FreshAt(after: After) = "fresh_at({})" as "reads that see a write after {after}", Fraction, Client, LowerIsWorse;
    /// Smallest T with `fresh_at(T)` at least q.
    Visibility(quantile: VisibilityQuantile) = "visibility.{}" as "{quantile} time until visible",
        Ms, Client, HigherIsWorse;
    /// Share of reads that return a value at most K versions old.
    WithinVersions(versions: Versions) = "within_versions({})" as "reads at most {versions} versions old",
        Fraction, Client, LowerIsWorse;
    /// Share of reads at most K versions old, counting only versions acknowledged at least T before the read.
    WithinVersionsAt(versions: Versions, after: After) = "within_versions({}@{})" as "reads at most {versions} versions old after {after}",
        Fraction, Client, LowerIsWorse;
    /// Least widening of operations that makes the key's history atomic.
    AtomicityWidening(stat: Stat) = "atomicity.widening.{}" as "{stat} widening for atomicity",
        Ms, Client, HigherIsWorse, Judge;
    /// Keys whose history is not linearizable.
    LinearizableViolations = "linearizable.violations" as "keys that are not linearizable",
        Count, Run, HigherIsWorse, Judge;
    /// Keys on which the checker gave up.
    LinearizableUndecided = "linearizable.undecided" as "keys with undecided linearizability",
        Count, Run, Descriptive, Judge;
    /// Keys whose history is not regular.
    RegularViolations = "regular.violations" as "keys that are not regular", Count, Run, HigherIsWorse, Judge;
    /// Violations of a session guarantee.
    SessionViolations(guarantee: SessionGuarantee) = "session.{}.violations" as "{guarantee} violations",
        Count, Client, HigherIsWorse, Judge;
    /// Violations per million opportunities.
    SessionPerMillion(guarantee: SessionGuarantee) = "session.{}.per_million" as "{guarantee} violations per million",
        Count, Client, HigherIsWorse, Judge;
    /// Acknowledged writes that no node holds at the end, nor a version that stands for them.
    LostWrites = "lost.writes" as "lost acknowledged writes", Count, Run, HigherIsWorse, Judge;
    /// Share of acknowledged writes that are lost.
    LostFraction = "lost.fraction" as "lost acknowledged writes", Fraction, Run, HigherIsWorse, Judge;
    /// Lost writes with this cause.
    Lost(cause: LossCause) = "lost.{}" as "lost writes: {cause}", Count, Run, HigherIsWorse, Judge;
    /// Failed writes that took effect.
    PhantomWrites = "phantom.writes" as "failed writes that took effect", Count, Client, HigherIsWorse, Judge;
    /// Deleted items that return.
    ResurrectedItems = "resurrected.items" as "deleted items that returned", Count, Run, HigherIsWorse, Judge;
    /// Siblings per read.
    Siblings(stat: Stat) = "siblings.{}" as "{stat} siblings per read", Count, Client, HigherIsWorse;
    /// Reads with exactly K versions.
    SiblingsShare(versions: Versions) = "siblings.share({})" as "{versions}-version reads",
        Fraction, Client, Descriptive;
    /// Bytes of the versions of a read.
    SiblingsBytes(stat: Stat) = "siblings.bytes.{}" as "{stat} size of the siblings of a read",
        Bytes, Client, Descriptive;
    /// Returned versions that a sibling descends from.
    SiblingsFalse = "siblings.false" as "false siblings", Count, Client, HigherIsWorse, Judge;
    /// Concurrent versions that were dropped.
    SiblingsFalseDominance = "siblings.false_dominance" as "siblings wrongly dropped",
        Count, Client, HigherIsWorse, Judge;
    /// Clock entries per version written.
    ClockEntries(stat: Stat) = "clock.entries.{}" as "{stat} entries per clock", Count, Run, Descriptive;
    /// Clock entries evicted.
    ClockTruncated = "clock.truncated" as "truncated clock entries", Count, Run, Descriptive;
    /// End of a fault until each write acknowledged before then has N durable copies.
    RecoveryTime = "recovery.time" as "time until all copies are on disk", Ms, Step, HigherIsWorse, Judge;
    /// Last heal, acknowledged write or change of a view until all live replicas are equal.
    ConvergenceTime = "convergence.time" as "time until all replicas agree", Ms, Run, HigherIsWorse, Judge;
    /// Maximum number of keys whose replicas differ.
    DivergentKeysMax = "divergent_keys.max" as "maximum divergent keys", Count, Run, Descriptive, Judge;
    /// Mean number of keys whose replicas differ.
    DivergentKeysMean = "divergent_keys.mean" as "mean divergent keys", Count, Run, Descriptive, Judge;
    /// Keys whose replicas differ at the end.
    DivergentKeysEnd = "divergent_keys.end" as "divergent keys at the end", Count, Run, HigherIsWorse, Judge;
    /// Replicas that hold an acknowledged write or something newer, at its ack.
    CopiesAtAck(stat: Stat) = "copies.at_ack.{}" as "{stat} copies at the ack", Count, Run, Descriptive, Judge;
    /// The fewest replicas that held an acknowledged write or something newer, at any moment.
    CopiesMin = "copies.min" as "fewest copies", Count, Run, Descriptive, Judge;
    /// The fewest replicas that hold an acknowledged write or something newer, at the end.
    CopiesEndMin = "copies.end_min" as "fewest copies at the end", Count, Run, Descriptive, Judge;
    /// Share of acknowledged writes with fewer than W copies at some moment.
    CopiesBelowW = "copies.below_w" as "writes that fell below W copies", Fraction, Run, HigherIsWorse, Judge;
    /// Share of acknowledged writes with fewer than N copies at the end.
    CopiesBelowNEnd = "copies.below_n_end" as "writes below N copies at the end", Fraction, Run, HigherIsWorse, Judge;
    /// From ack until N durable copies.
    Vulnerability(stat: Stat) = "vulnerability.{}" as "{stat} time until N copies", Ms, Run, HigherIsWorse, Judge;
    /// Mean over maximum of the nodes.
    Efficiency(load: LoadKind) = "{}.efficiency" as "{load} balance: mean load / maximum load",
        Fraction, Node, Descriptive;
    /// Maximum over mean of the nodes.
    MaxOverMean(load: LoadKind) = "{}.max_over_mean" as "{load} imbalance: maximum load / mean load",
        Ratio, Node, Descriptive;
    /// Coefficient of variation over the nodes.
    LoadCv(load: LoadKind) = "{}.cv" as "{load} imbalance: coefficient of variation", Ratio, Node, Descriptive;
    /// Jain's index of fairness.
    LoadJain(load: LoadKind) = "{}.jain" as "{load} balance: Jain's index", Ratio, Node, Descriptive;
    /// One node's share of the total; needs `node`.
    LoadShare(load: LoadKind) = "{}.share" as "share of the {load} load", Ratio, Node, Descriptive;
    /// Share of nodes 15 % or more from the mean, averaged over `load_window`s.
    LoadImbalanced(load: LoadKind) = "{}.imbalanced" as "nodes out of {load} balance", Fraction, Node, Descriptive;
    /// Preference lists with too few failure domains.
    SpreadViolations = "ring.spread_violations" as "preference lists in too few failure domains",
        Count, Run, Descriptive;
    /// Hints by their result.
    Hints(what: HintCount) = "hints.{}" as "hints {what}", Count, Node, Descriptive;
    /// Maximum number of hints held.
    HintsHeldMax = "hints.held_max" as "most hints held", Count, Node, Descriptive;
    /// Maximum bytes of hints held.
    HintsBytesMax = "hints.bytes_max" as "maximum size of hints", Bytes, Node, Descriptive;
    /// Age of the oldest hint.
    HintsAgeMax = "hints.age_max" as "age of the oldest hint", Ms, Node, Descriptive;
    /// Time from a node's recovery until no hint for it is left.
    HintsDrainTime = "hints.drain_time" as "time until all hints are delivered", Ms, Node, Descriptive;
    /// Writes to stale replicas after reads.
    ReadRepairWrites = "read_repair.writes" as "read repairs", Count, Run, Descriptive;
    /// Read repair writes per read.
    ReadRepairWritesPerRead = "read_repair.writes_per_read" as "read repairs per read", Ratio, Run, Descriptive;
    /// What anti-entropy did.
    AntiEntropy(what: AntiEntropyCount) = "anti_entropy.{}" as "anti-entropy {what}", Count, Run, Descriptive;
    /// Bytes that anti-entropy sent.
    AntiEntropyBytes = "anti_entropy.bytes" as "anti-entropy traffic", Bytes, Run, Descriptive;
    /// Bytes that a comparison key by key would send.
    AntiEntropyFullScan = "anti_entropy.full_scan_bytes" as "traffic of a full scan", Bytes, Run, Descriptive;
    /// Share of keys sent that were equal.
    AntiEntropyWasted = "anti_entropy.wasted" as "keys sent needlessly", Fraction, Run, Descriptive;
    /// Bytes sent over bytes that differed.
    AntiEntropyAmplification = "anti_entropy.amplification" as "anti-entropy amplification", Ratio, Run, Descriptive;
    /// Replicas moved by joins and leaves.
    MovementKeys = "movement.keys" as "copies moved", Count, Run, Descriptive;
    /// Keys read to find what moves.
    MovementScanned = "movement.scanned" as "keys scanned for a move", Count, Run, Descriptive;
    /// Keys sent that the receiver already had.
    MovementDuplicates = "movement.duplicates" as "copies moved twice", Count, Run, Descriptive;
    /// Nodes that received or gave up a range, each once.
    MovementNodesAffected = "movement.nodes_affected" as "nodes affected by moves", Count, Run, Descriptive;
    /// Share of all replicas that moved.
    MovementShare = "movement.share" as "share of copies moved", Fraction, Run, Descriptive;
    /// Replicas moved, divided by those that had to move.
    MovementRatio = "movement.ratio" as "copies moved / minimum", Ratio, Run, Descriptive;
    /// Bytes moved.
    MovementBytes = "movement.bytes" as "data moved", Bytes, Run, Descriptive;
    /// Time until all copies are in place.
    MovementTime = "movement.time" as "time to move data", Ms, Run, HigherIsWorse;
    /// Gossip messages.
    GossipMessages = "gossip.messages" as "gossip messages", Count, Run, Descriptive;
    /// Bytes of gossip.
    GossipBytes = "gossip.bytes" as "gossip traffic", Bytes, Run, Descriptive;
    /// Rounds from the last change until all views are equal.
    GossipConvergenceRounds = "gossip.convergence.rounds" as "gossip rounds until every node knows",
        Count, Run, Descriptive;
    /// Time from the last change until all views are equal.
    GossipConvergenceTime = "gossip.convergence.time" as "time until every node knows", Ms, Run, Descriptive;
    /// Pairs of nodes with equal views, at the worst moment.
    GossipAgreementMin = "gossip.agreement.min" as "lowest agreement of views", Fraction, Run, Descriptive;
    /// Pairs of nodes with equal views at the end.
    GossipAgreementEnd = "gossip.agreement.end" as "agreement of views at the end", Fraction, Run, Descriptive;
    /// Groups of nodes with equal views at the end.
    GossipSplitRings = "gossip.split_rings" as "rings at the end", Count, Run, HigherIsWorse;
    /// Time from a crash until the node is suspected.
    DetectionLatency(stat: Stat) = "detection.latency.{}" as "{stat} time to detect a crash", Ms, Node, Descriptive;
    /// Length of false suspicions.
    DetectionMistake(stat: Stat) = "detection.mistake.{}" as "{stat} length of false suspicions",
        Ms, Node, Descriptive;
    /// Share of live node-time under false suspicion.
    DetectionFalsePositive = "detection.false_positive" as "time under false suspicion", Fraction, Node, Descriptive;
    /// Share of suspicions that are false.
    DetectionFalseShare = "detection.false_share" as "suspicions that are false", Fraction, Node, Descriptive;
    /// Share of pairs of nodes that disagree on who is up.
    DetectionDisagreement = "detection.disagreement" as "disagreement on who is up", Fraction, Node, Descriptive;
    /// Forwarded requests per operation.
    RoutingExtraHops = "routing.extra_hops" as "extra hops", PerOp, Client, Descriptive;
    /// Share of requests sent to a node that does not own the key.
    RoutingMisrouted = "routing.misrouted" as "misrouted requests", Fraction, Client, Descriptive;
    /// Refreshes of a stale ring.
    RoutingRedirects = "routing.redirects" as "refreshes of a stale ring", Count, Client, Descriptive;
    /// Messages of a class per client operation.
    Messages(class: MessageClass) = "messages.{}" as "{class} messages", PerOp, Run, Descriptive;
    /// Bytes of a class per client operation.
    Bytes(class: MessageClass) = "bytes.{}" as "{class} bytes", PerOp, Run, Descriptive;
    /// Time spent in the nodes' storage queues.
    QueueWait(stat: Stat) = "queue.wait.{}" as "{stat} wait for storage", Ms, Node, Descriptive;
    /// Maximum length of a storage queue.
    QueueLengthMax = "queue.length_max" as "longest storage queue", Count, Node, Descriptive;
    /// Utilization of the storage of the busiest node: of its busiest workers, or of its throughput if that is higher.
    StorageUtilization = "storage.utilization" as "utilization of the busiest disk", Fraction, Node, Descriptive;
    /// Utilization of the busiest link that has a bandwidth.
    NetworkUtilization = "network.utilization" as "utilization of the busiest link", Fraction, Run, Descriptive;
    /// Storage accesses by background tasks per second.
    BackgroundRate = "background.rate" as "background accesses", PerSecond, Node, Descriptive;
    /// Mean slices granted.
    BackgroundSlices = "background.slices" as "background slices", Count, Node, Descriptive;
    /// How often faults took effect.
    FaultsHits = "faults.hits" as "effects of faults", Count, Step, Descriptive;
    /// Failed operations that were in progress during a fault.
    FaultsFailures = "faults.failures" as "failures in faults", Count, Step, HigherIsWorse;
    /// Faults without effect.
    FaultsUnhit = "faults.unhit" as "faults without effect", Count, Run, Descriptive;
    /// How often a coverage point was reached.
    Marks(mark: CoveragePoint) = "marks.{}" as "coverage of {mark}", Count, Run, Descriptive;
    /// Events of the run.
    RunEvents = "run.events" as "simulated events", Count, Run, Descriptive;
    /// Operations without a response or a timeout when the run ended.
    Unfinished(op: MetricOp) = "{}.unfinished" as "unfinished {op}s", Count, Client, HigherIsWorse;
    /// Initial values that no node holds in the end, and that no write has replaced.
    LostInitialValues = "lost.initial_values" as "lost initial values", Count, Run, HigherIsWorse, Judge;
    /// Acknowledged writes that only crashed or paused nodes hold in the end.
    UnreachableWrites = "unreachable.writes" as "unreachable writes", Count, Run, HigherIsWorse, Judge;
    /// Hints that a newer write of the same key replaced before they were delivered.
    HintsReplaced = "hints.replaced" as "hints replaced", Count, Node, Descriptive;
    /// From the intended start to the response, for successful operations only.
    LatencyOk(op: MetricOp, stat: Stat) = "{}.latency_ok.{}" as "{stat} latency of successful {op}s",
        Ms, Client, HigherIsWorse;
    /// Acknowledged writes whose last copy a cleanup deleted.
    LostByCleanup = "lost.cleanup" as "lost writes: cleanup", Count, Run, HigherIsWorse, Judge;
    /// Writes that were acknowledged at the level `any` without a copy or a hint, and are lost.
    LostNeverStored = "lost.never_stored" as "lost writes: never stored", Count, Run, HigherIsWorse, Judge;
    /// Share of coordinated reads that asked one replica more than they needed: speculative retries.
    ReadsHedged = "reads.hedged" as "reads with a speculative retry", Fraction, Node, Descriptive;
    /// Share of coordinated reads that needed a second round because digests differed.
    ReadsMismatched = "reads.digest_mismatches" as "reads with a digest mismatch", Fraction, Node, Descriptive;
    /// Hints that were not made because their owner had been down for longer than the window.
    HintsPastWindow = "hints.past_window" as "hints past the window", Count, Node, Descriptive;
    /// Tries per operation: one, plus its retries and hedges.
    Tries(op: MetricOp) = "{}.tries" as "tries per {op}", Ratio, Client, Descriptive;
    /// Gets that clients sent to a second node.
    HedgesSent = "hedges.sent" as "hedges sent", Count, Client, Descriptive;
    /// Hedges whose response was the result of their get.
    HedgesWon = "hedges.won" as "hedges that won", Count, Client, Descriptive;
    /// Retries and hedges that the budget denied.
    RetriesDenied = "retries.denied" as "retries denied", Count, Client, Descriptive;
    /// Requests that a full storage queue refused.
    QueueRefused = "queue.refused" as "requests refused by a queue", Count, Node, Descriptive;
    /// Requests that expired in a storage queue, or reached a replica after their deadline.
    QueueExpired = "queue.expired" as "requests expired in a queue", Count, Node, Descriptive;
    /// Acknowledged writes that an overlapping put or delete has overwritten in the end. They are not lost.
    OverwrittenWrites = "overwritten.writes" as "overwritten writes", Count, Run, Descriptive, Judge;
    /// Operations that succeeded in the window, per second, whenever they began.
    Throughput(op: MetricOp) = "{}.throughput" as "throughput of {op}s", PerSecond, Client, LowerIsWorse;
    /// Utilization of the CPU of the busiest node, where requests cost any.
    CpuUtilization = "cpu.utilization" as "utilization of the busiest CPU", Fraction, Node, Descriptive;
    /// Bytes between racks of one region per client operation, those of clients in a rack included.
    BytesAcrossRacks = "bytes.across_racks" as "bytes between racks", PerOp, Run, Descriptive;
    /// Bytes between regions per client operation, those of clients in a region included.
    BytesAcrossRegions = "bytes.across_regions" as "bytes between regions", PerOp, Run, Descriptive;
    /// What `nines` computes from the failure rates. It belongs to a setting, and no run measures it.
    Nines(risk: RiskKind) = "{}" as "{risk}", Risk, Run, HigherIsWorse;
    /// End of a fault or a change of the members until its nodes are trusted again and no hint for it is left.
    RecoveredAfter = "recovered.after" as "time until the cluster has recovered", Ms, Step, HigherIsWorse;
    /// The real keys and operations that a simulated one stands for.
    RunSample = "run.sample" as "real operations per simulated one", Count, Run, Descriptive;
    /// Share of a level among the choices of policies for reads or for writes.
    LevelShare(side: LevelSide, level: LevelName) = "levels.{}.{}" as "{side} at level {level}",
        Fraction, Client, Descriptive;
    /// Reads of several keys that were started in the window.
    MultiGetCount = "multi_get.count" as "number of multi-gets", Count, Client, Descriptive;
    /// Share of started multi-gets whose gets all succeeded.
    MultiGetSuccess = "multi_get.success" as "success rate of multi-gets", Fraction, Client, LowerIsWorse;
    /// From the intended start of a multi-get to the end of its last get.
    MultiGetLatency(stat: Stat) = "multi_get.latency.{}" as "{stat} latency of multi-gets", Ms, Client, HigherIsWorse;
    /// Multi-gets with a get that had not ended when the run did.
    MultiGetUnfinished = "multi_get.unfinished" as "unfinished multi-gets", Count, Client, HigherIsWorse;
    /// Items of sets and updates of counters that a client's merge dropped, although no write had removed them.
    LostItems = "lost.items" as "items lost in merges", Count, Run, HigherIsWorse, Judge;
    /// Keys whose replicas differ at the end. It has no value if some do, and it is too early to tell.
    DivergentKeysLasting = "divergent_keys.lasting" as "keys that stay divergent", Count, Run, HigherIsWorse, Judge;
    /// Requests that had to wait for admission at a coordinator.
    AdmissionWaited = "admission.waited" as "requests that waited for admission", Count, Node, Descriptive;
    /// The mean wait of those requests.
    AdmissionWaitMean = "admission.wait.mean" as "mean wait for admission", Ms, Node, Descriptive;
    /// Requests that a coordinator refused, because its queue was full or their time had run out in it.
    AdmissionRefused = "admission.refused" as "requests refused admission", Count, Node, Descriptive;
    /// The mean share of its places that the busiest coordinator had in use.
    AdmissionUtilization = "admission.utilization" as "utilization of admission", Fraction, Node, Descriptive;
    /// Acknowledged writes that lose to the timestamp of a write which was acknowledged before they began.
    ShadowedWrites = "shadowed.writes" as "shadowed writes", Count, Client, HigherIsWorse, Judge;
    /// Their share of the acknowledged writes.
    ShadowedFraction = "shadowed.fraction" as "share of shadowed writes", Fraction, Client, HigherIsWorse, Judge;
    /// Shadowed writes that no later write stands for, so that they are also among the lost writes.
    ShadowedLost = "shadowed.lost" as "shadowed writes among the lost ones", Count, Run, Descriptive, Judge;
    /// Other acknowledged writes that no node held when a later write began, which stands for them in the end.
    MaskedWrites = "masked.writes" as "masked writes", Count, Run, HigherIsWorse, Judge;
}
