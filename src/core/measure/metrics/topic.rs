//! The six mechanisms of Dynamo, each with the few numbers that answer the first questions about it.

use super::{AntiEntropyCount, HintCount, LoadKind, LossCause, Metric, Stat};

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
        (Metric::MaxOverMean(LoadKind::Load), "Request imbalance"),
        (Metric::MaxOverMean(LoadKind::LoadPerCapacity), "Imbalance by capacity"),
        (Metric::MaxOverMean(LoadKind::Stored), "Key imbalance"),
        (Metric::MovementReassigned, "Copies moved"),
        (Metric::MovementTime, "Time to move"),
    ],
};

const QUORUM: Declaration = Declaration {
    names: &["quorum", "read_repair"],
    title: "Quorums and read repair",
    fields: &["quorum", "read_repair"],
    numbers: &[(Metric::StandInsFraction, "Requests with a stand-in"), (Metric::ReadRepairWrites, "Read repairs")],
};

const CLOCKS: Declaration = Declaration {
    names: &["clocks", "siblings"],
    title: "Concurrent versions",
    fields: &["versioning", "context", "skew"],
    numbers: &[
        (Metric::Siblings(Stat::Mean), "Mean siblings per read"),
        (Metric::Siblings(Stat::Max), "Most siblings in a read"),
        (Metric::ClockEntries(Stat::Max), "Most entries in a clock"),
        (Metric::ClockTruncated, "Entries truncated"),
        (Metric::Lost(LossCause::LastWriteWins), "Writes lost to timestamps"),
        (Metric::ShadowedWrites, "Writes shadowed"),
        (Metric::OverwrittenWrites, "Writes overwritten"),
    ],
};

const HINTS: Declaration = Declaration {
    names: &["hints"],
    title: "Hinted handoff",
    fields: &["hints"],
    numbers: &[
        (Metric::HintsForWrites, "Stored for writes"),
        (Metric::HintsByReadRepair, "Stored by read repair"),
        (Metric::Hints(HintCount::Delivered), "Hints delivered"),
        (Metric::HintsReplaced, "Replaced by newer"),
        (Metric::Hints(HintCount::Expired), "Expired"),
        (Metric::Hints(HintCount::Lost), "Lost"),
        (Metric::Hints(HintCount::Pending), "Still waiting"),
        (Metric::Hints(HintCount::Dropped), "Not made: no room"),
        (Metric::HintsPastWindow, "Not made: past window"),
        (Metric::HintsDrainTime, "Time until none is left"),
    ],
};

const MERKLE: Declaration = Declaration {
    names: &["merkle", "anti_entropy"],
    title: "Merkle sync",
    fields: &["anti_entropy", "repair"],
    numbers: &[
        (Metric::AntiEntropy(AntiEntropyCount::Rounds), "Exchanges"),
        (Metric::AntiEntropySkipped, "Rounds skipped"),
        (Metric::AntiEntropy(AntiEntropyCount::Hashes), "Hashes compared"),
        (Metric::AntiEntropy(AntiEntropyCount::Keys), "Keys sent"),
        (Metric::AntiEntropyWasted, "Sent although equal"),
    ],
};

const GOSSIP: Declaration = Declaration {
    names: &["gossip", "detection"],
    title: "Gossip and failure detection",
    fields: &["detector", "membership"],
    numbers: &[
        (Metric::DetectionLatency(Stat::Mean), "Mean time to detect"),
        (Metric::GossipConvergenceTime, "Until all know a change"),
        (Metric::SuspicionsCrashed, "Suspected while crashed"),
        (Metric::SuspicionsPaused, "Suspected while paused"),
        (Metric::SuspicionsCutOff, "Suspected while cut off"),
        (Metric::SuspicionsDegraded, "Suspected while degraded"),
        (Metric::SuspicionsHealthy, "Suspected while healthy"),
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
    pub fn fields(self) -> &'static [&'static str] {
        self.declaration().fields
    }

    /// The numbers that its name stands for.
    pub fn metrics(self) -> Vec<Metric> {
        self.declaration().numbers.iter().map(|(metric, _)| metric.clone()).collect()
    }

    /// What one of its numbers is called below its title; `None` for any other metric.
    pub fn heading(self, metric: &Metric) -> Option<&'static str> {
        let (_, heading) = self.declaration().numbers.iter().find(|(number, _)| number == metric)?;
        Some(heading)
    }
}
