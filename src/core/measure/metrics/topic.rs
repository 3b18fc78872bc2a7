//! The six mechanisms of Dynamo, each with the few numbers that answer the first questions about it.
//!
//! This is the only list of a topic's numbers. A run's line, `--show`, figures and reports all format these metrics.

use super::{AntiEntropyTotal, HintCount, HintTotal, LoadKind, LossCause, Metric, Stat};

/// A mechanism. Its name stands for its numbers wherever a list of numbers is taken.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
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
}

struct Declaration {
    /// Its name, and then what else it is called.
    names: &'static [&'static str],
    title: &'static str,
    fields: &'static [&'static str],
    numbers: &'static [(Metric, &'static str)],
}

const RING: Declaration = Declaration {
    names: &["ring", "load", "movement"],
    title: "Ring placement",
    fields: &["ring", "placement", "transfer", "capacity"],
    numbers: &[
        (Metric::RequestImbalance, "Request imbalance"),
        (Metric::RequestImbalanceByCapacity, "Imbalance by capacity"),
        (Metric::MaxOverMean(LoadKind::Stored), "Key imbalance"),
        (Metric::MaxOverMean(LoadKind::Ring), "Ownership imbalance"),
        (Metric::MovementReassigned, "Copies moved"),
        (Metric::MovementCopies, "Number of copies moved"),
        (Metric::MovementTotalKeys, "Number of copies sent"),
        (Metric::MovementTime, "Time to move"),
    ],
};

const QUORUM: Declaration = Declaration {
    names: &["quorum", "read_repair"],
    title: "Quorums and read repair",
    fields: &["quorum", "read_repair"],
    numbers: &[
        (Metric::StandInsFraction, "Requests with a stand-in"),
        (Metric::ReadRepairTotal, "Read repairs"),
        (Metric::ReadRepairTotalToStandIns, "Read repairs of stand-ins"),
    ],
};

const CLOCKS: Declaration = Declaration {
    names: &["clocks", "siblings"],
    title: "Concurrent versions",
    fields: &["versioning", "context", "skew"],
    numbers: &[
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

const HINTS: Declaration = Declaration {
    names: &["hints"],
    title: "Hinted handoff",
    fields: &["hints"],
    numbers: &[
        (Metric::HintsTotal(HintTotal::ForWrites), "Stored for writes"),
        (Metric::HintsTotal(HintTotal::ByReadRepair), "Stored by read repair"),
        (Metric::HintsFromWarmup, "Left from the warm-up"),
        (Metric::HintsTotal(HintTotal::Delivered), "Hints delivered"),
        (Metric::HintsTotal(HintTotal::Replaced), "Replaced by newer"),
        (Metric::HintsTotal(HintTotal::Expired), "Expired"),
        (Metric::HintsTotal(HintTotal::Lost), "Lost"),
        (Metric::HintsPendingEnd, "Pending at the end"),
        (Metric::HintsTotal(HintTotal::Dropped), "Not made: no room"),
        (Metric::HintsTotal(HintTotal::PastWindow), "Not made: past window"),
        (Metric::HintsDrainTime, "Time to clear the backlog"),
    ],
};

const MERKLE: Declaration = Declaration {
    names: &["merkle", "anti_entropy"],
    title: "Merkle sync",
    fields: &["anti_entropy", "repair"],
    numbers: &[
        (Metric::AntiEntropyTotal(AntiEntropyTotal::Rounds), "Exchanges"),
        (Metric::AntiEntropyTotal(AntiEntropyTotal::Skipped), "Rounds skipped"),
        (Metric::AntiEntropyTotal(AntiEntropyTotal::Hashes), "Hashes compared"),
        (Metric::AntiEntropyTotal(AntiEntropyTotal::Keys), "Keys sent"),
        (Metric::AntiEntropyTotal(AntiEntropyTotal::Unneeded), "Keys not needed"),
        (Metric::AntiEntropyTotalBytes, "Traffic"),
    ],
};

const GOSSIP: Declaration = Declaration {
    names: &["gossip", "detection"],
    title: "Gossip and failure detection",
    fields: &["detector", "membership"],
    numbers: &[
        (Metric::DetectionLatency(Stat::Mean), "Mean time to detect"),
        (Metric::DetectionLatency(Stat::Max), "Longest time to detect"),
        (Metric::DetectionNoticed, "Nodes that detected it"),
        (Metric::GossipConvergenceTime, "Until all know a change"),
        (Metric::SuspicionsCrashed, "Suspicions: crash"),
        (Metric::SuspicionsPaused, "Suspicions: pause"),
        (Metric::SuspicionsCutOff, "Suspicions: partition"),
        (Metric::SuspicionsDegraded, "Suspicions: degraded"),
        (Metric::SuspicionsHealthy, "Suspicions: no fault"),
        (Metric::SuspicionsAfterFault, "Begun after their fault"),
        (Metric::DetectionMistake(Stat::Max), "Longest false suspicion"),
    ],
};

impl Topic {
    /// In the order of screens.
    pub const ALL: &'static [Topic] =
        &[Topic::Ring, Topic::Quorum, Topic::Clocks, Topic::Hints, Topic::Merkle, Topic::Gossip];

    fn declaration(self) -> &'static Declaration {
        match self {
            Topic::Ring => &RING,
            Topic::Quorum => &QUORUM,
            Topic::Clocks => &CLOCKS,
            Topic::Hints => &HINTS,
            Topic::Merkle => &MERKLE,
            Topic::Gossip => &GOSSIP,
        }
    }

    /// The topic with one of its [`names`](Topic::names).
    pub fn from_name(name: &str) -> Option<Topic> {
        Topic::ALL.iter().copied().find(|topic| topic.names().contains(&name))
    }

    /// What screens call it.
    pub fn name(self) -> &'static str {
        self.names()[0]
    }

    /// Its name, and then what else it is called.
    pub fn names(self) -> &'static [&'static str] {
        self.declaration().names
    }

    /// A heading for it.
    pub fn title(self) -> &'static str {
        self.declaration().title
    }

    /// The names of the scenario's fields that configure it.
    pub fn scenario_fields(self) -> &'static [&'static str] {
        self.declaration().fields
    }

    /// The numbers that its name stands for.
    pub fn metrics(self) -> Vec<Metric> {
        self.declaration().numbers.iter().map(|(metric, _)| metric.clone()).collect()
    }

    /// What one of its numbers is called below its title; `None` for any other metric.
    pub fn heading(self, metric: &Metric) -> Option<&'static str> {
        let mut numbers = self.declaration().numbers.iter();
        let (_, heading) = numbers.find(|(number, _)| number == metric || number.per_window() == *metric)?;
        Some(heading)
    }
}

impl Metric {
    /// Returns the metric that measures the same quantity in one window or over time.
    #[doc(hidden)]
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
