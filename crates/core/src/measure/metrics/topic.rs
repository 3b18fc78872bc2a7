//! The six Dynamo mechanisms and staleness, each with its key metrics.
//!
//! This is the only list of a topic's metrics. Run summaries, `--show`, figures and reports all use it.

use super::{AntiEntropyTotal, HintCount, HintTotal, LoadKind, LossCause, Metric, Stat, VisibilityQuantile};

/// A Dynamo mechanism, or staleness. In any list of metrics, a topic's name expands to its key metrics.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Topic {
    /// Ring placement, and the data that joins and leaves move.
    Ring,
    /// Sloppy quorums and read repair.
    Quorum,
    /// Vector clocks, or timestamps.
    Clocks,
    /// Hinted handoff.
    Hints,
    /// Anti-entropy with Merkle trees.
    Merkle,
    /// Gossip and failure detection.
    Gossip,
    /// Stale reads, and the time until a write is visible.
    Staleness,
}

struct TopicSpec {
    /// The primary name, followed by aliases.
    names: &'static [&'static str],
    title: &'static str,
    fields: &'static [&'static str],
    metrics: &'static [(Metric, &'static str)],
}

const RING: TopicSpec = TopicSpec {
    names: &["ring", "load", "movement"],
    title: "Ring placement",
    fields: &["ring", "placement", "transfer", "capacity"],
    metrics: &[
        (Metric::RequestImbalance, "Request imbalance"),
        (Metric::RequestImbalanceByCapacity, "Imbalance by capacity"),
        (Metric::MaxOverMean(LoadKind::Stored), "Key imbalance"),
        (Metric::MaxOverMean(LoadKind::Ring), "Ownership imbalance"),
        (Metric::MovementReassigned, "Fraction of replicas moved"),
        (Metric::MovementCopies, "Number of replicas moved"),
        (Metric::MovementTotalKeys, "Number of replicas sent"),
        (Metric::MovementTime, "Time to move data"),
    ],
};

const QUORUM: TopicSpec = TopicSpec {
    names: &["quorum", "read_repair"],
    title: "Quorums and read repair",
    fields: &["quorum", "read_repair"],
    metrics: &[
        (Metric::StandInsFraction, "Requests with a stand-in"),
        (Metric::ReadRepairTotal, "Read repairs"),
        (Metric::ReadRepairTotalToStandIns, "Read repairs of stand-ins"),
    ],
};

const CLOCKS: TopicSpec = TopicSpec {
    names: &["clocks", "siblings"],
    title: "Concurrent versions",
    fields: &["versioning", "context", "skew"],
    metrics: &[
        (Metric::SiblingsWhenFound, "Mean siblings per non-empty read"),
        (Metric::Siblings(Stat::Max), "Most siblings in a read"),
        (Metric::ClockEntries(Stat::Max), "Most entries in a clock"),
        (Metric::ClockTruncated, "Entries truncated"),
        (Metric::Lost(LossCause::LastWriteWins), "Writes lost to timestamps"),
        (Metric::ShadowedWrites, "Writes shadowed"),
        (Metric::ShadowedLost, "Shadowed and lost"),
        (Metric::OverwrittenWrites, "Writes overwritten"),
    ],
};

const HINTS: TopicSpec = TopicSpec {
    names: &["hints"],
    title: "Hinted handoff",
    fields: &["hints"],
    metrics: &[
        (Metric::HintsTotal(HintTotal::ForWrites), "Stored for writes"),
        (Metric::HintsTotal(HintTotal::ByReadRepair), "Stored by read repair"),
        (Metric::HintsFromWarmup, "Left from the warm-up"),
        (Metric::HintsTotal(HintTotal::Delivered), "Hints delivered"),
        (Metric::HintsTotal(HintTotal::Replaced), "Replaced by newer hints"),
        (Metric::HintsTotal(HintTotal::Expired), "Expired"),
        (Metric::HintsTotal(HintTotal::Lost), "Lost"),
        (Metric::HintsPendingEnd, "Pending at the end"),
        (Metric::HintsTotal(HintTotal::Dropped), "Dropped: store full"),
        (Metric::HintsTotal(HintTotal::PastWindow), "Skipped: past hint window"),
        (Metric::HintsHeldMax, "Largest backlog of a node"),
        (Metric::HintsDrainTime, "Time to clear the backlog"),
    ],
};

const MERKLE: TopicSpec = TopicSpec {
    names: &["merkle", "anti_entropy"],
    title: "Merkle sync",
    fields: &["anti_entropy", "repair"],
    metrics: &[
        (Metric::AntiEntropyTotal(AntiEntropyTotal::Rounds), "Exchanges"),
        (Metric::AntiEntropyTotal(AntiEntropyTotal::Skipped), "Rounds skipped"),
        (Metric::AntiEntropyTotal(AntiEntropyTotal::Hashes), "Hashes compared"),
        (Metric::AntiEntropyTotal(AntiEntropyTotal::Keys), "Keys sent"),
        (Metric::AntiEntropyTotal(AntiEntropyTotal::Unneeded), "Redundant keys sent"),
        (Metric::AntiEntropyTotalBytes, "Traffic"),
    ],
};

const GOSSIP: TopicSpec = TopicSpec {
    names: &["gossip", "detection"],
    title: "Gossip and failure detection",
    fields: &["detector", "membership"],
    metrics: &[
        (Metric::DetectionLatency(Stat::Mean), "Mean time to detect"),
        (Metric::DetectionLatency(Stat::Max), "Longest time to detect"),
        (Metric::DetectionNoticed, "Nodes detecting an outage"),
        (Metric::GossipConvergenceTime, "Gossip convergence time"),
        (Metric::SuspicionsCrashed, "Suspicions: crash"),
        (Metric::SuspicionsPaused, "Suspicions: pause"),
        (Metric::SuspicionsCutOff, "Suspicions: partition"),
        (Metric::SuspicionsDegraded, "Suspicions: degraded"),
        (Metric::SuspicionsHealthy, "Suspicions: no fault"),
        (Metric::SuspicionsAfterFault, "Suspicions after a fault"),
        (Metric::DetectionMistake(Stat::Max), "Longest false suspicion"),
    ],
};

const STALENESS: TopicSpec = TopicSpec {
    names: &["staleness", "stale", "visibility"],
    title: "Staleness",
    fields: &[],
    metrics: &[
        (Metric::StaleFraction, "Stale reads"),
        (Metric::StaleAge(Stat::Max), "Oldest missed write"),
        (Metric::Visibility(VisibilityQuantile::P90), "Time until 90% of reads see a write"),
        (Metric::Visibility(VisibilityQuantile::P99), "Time until 99% of reads see a write"),
        (Metric::Visibility(VisibilityQuantile::P999), "Time until 99.9% of reads see a write"),
    ],
};

impl Topic {
    /// The topics of the six mechanisms, in display order.
    pub const ALL: &'static [Topic] =
        &[Topic::Ring, Topic::Quorum, Topic::Clocks, Topic::Hints, Topic::Merkle, Topic::Gossip];

    /// Returns the mechanisms, followed by the other topics.
    pub fn each() -> impl Iterator<Item = Topic> {
        Topic::ALL.iter().copied().chain([Topic::Staleness])
    }

    fn spec(self) -> &'static TopicSpec {
        match self {
            Topic::Ring => &RING,
            Topic::Quorum => &QUORUM,
            Topic::Clocks => &CLOCKS,
            Topic::Hints => &HINTS,
            Topic::Merkle => &MERKLE,
            Topic::Gossip => &GOSSIP,
            Topic::Staleness => &STALENESS,
        }
    }

    /// Looks up a topic by any of its [`names`](Topic::names).
    pub fn from_name(name: &str) -> Option<Topic> {
        Topic::each().find(|topic| topic.names().contains(&name))
    }

    /// Returns the primary name, as shown in output.
    pub fn name(self) -> &'static str {
        self.names()[0]
    }

    /// Returns the primary name, followed by aliases.
    pub fn names(self) -> &'static [&'static str] {
        self.spec().names
    }

    /// Returns the section title.
    pub fn title(self) -> &'static str {
        self.spec().title
    }

    /// Returns the scenario fields that configure the mechanism.
    pub fn scenario_fields(self) -> &'static [&'static str] {
        self.spec().fields
    }

    /// Returns the topic's key metrics.
    pub fn metrics(self) -> Vec<Metric> {
        self.spec().metrics.iter().map(|(metric, _)| metric.clone()).collect()
    }

    /// Returns the short label of one of this topic's metrics or its per-window form, or `None` for any other metric.
    pub fn heading(self, metric: &Metric) -> Option<&'static str> {
        let mut metrics = self.spec().metrics.iter();
        let (_, heading) = metrics.find(|(member, _)| member == metric || member.per_window() == *metric)?;
        Some(heading)
    }
}

impl Metric {
    /// Returns the metric that measures the same quantity in one window or over time.
    pub fn per_window(&self) -> Metric {
        match self {
            Metric::RequestImbalance => Metric::MaxOverMean(LoadKind::Load),
            Metric::RequestImbalanceByCapacity => Metric::MaxOverMean(LoadKind::LoadPerCapacity),
            Metric::MovementTotalKeys => Metric::MovementKeys,
            Metric::HintsPendingEnd => Metric::Hints(HintCount::Pending),
            _ => self.summed_count().unwrap_or_else(|| self.clone()),
        }
    }
}
