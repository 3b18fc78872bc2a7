//! Metrics that tell the same story, so that one of them is enough to compare the settings of a sweep.

use super::Metric;

/// What clients and operators notice comes before what it costs. Harms and latencies have their columns in any case.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Family {
    Shadowing,
    Items,
    Throughput,
    Detection,
    DetectionCoverage,
    PausesSuspected,
    CutsSuspected,
    SlownessSuspected,
    FalseAlarms,
    MoveTime,
    MoveSize,
    Recovery,
    Dissemination,
    Balance,
    Siblings,
    ClockSize,
    StandIns,
    Hints,
    ReadRepair,
    RepairedStandIns,
    AntiEntropy,
    SkippedRounds,
    GossipTraffic,
    Utilization,
    Resends,
    Routing,
    Traffic,
}

/// The place of a metric in its family. The first that varies gets the column.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Rank {
    family: Family,
    place: u8,
}

impl Family {
    pub(super) fn rank(self, place: u8) -> Option<Rank> {
        Some(Rank { family: self, place })
    }

    /// For a row with a free part: only the listed values of that part belong to the family.
    pub(super) fn ranks<Part: PartialEq>(self, part: &Part, places: &[(Part, u8)]) -> Option<Rank> {
        let (_, place) = places.iter().find(|(listed, _)| listed == part)?;
        self.rank(*place)
    }

    /// The families of some metrics, each with its members among them. Both are in order.
    pub fn among(metrics: &[Metric]) -> Vec<(Family, Vec<Metric>)> {
        let mut ranked = Vec::from_iter(metrics.iter().filter_map(|metric| Some((metric.rank()?, metric))));
        crate::kernel::sort::by_key(&mut ranked, |(rank, _)| *rank);

        let mut families: Vec<(Family, Vec<Metric>)> = Vec::new();
        for (rank, metric) in ranked {
            match families.last_mut() {
                Some((family, members)) if *family == rank.family => members.push(metric.clone()),
                _ => families.push((rank.family, vec![metric.clone()])),
            }
        }
        families
    }

    /// An axis sets the family's mechanism if its path has one of these words.
    pub fn fields(self) -> &'static [&'static str] {
        match self {
            Family::Shadowing => &["skew", "clocks", "timestamps"],
            Family::Items => &["deletes", "data", "merge"],
            Family::Throughput => &["rate", "arrival", "count", "factor"],
            Family::Detection | Family::DetectionCoverage => &["detector", "membership"],
            Family::PausesSuspected | Family::CutsSuspected | Family::SlownessSuspected | Family::FalseAlarms => {
                &["detector"]
            }
            Family::MoveTime => &["transfer", "streaming", "join", "leave"],
            Family::MoveSize => &["ring", "nodes", "join", "leave"],
            Family::Recovery => &["anti_entropy", "hints", "read_repair", "repair"],
            Family::Dissemination => &["membership"],
            Family::Balance => &["ring", "keys", "zipf"],
            Family::Siblings => &["versioning", "context"],
            Family::ClockSize => &["versioning"],
            Family::StandIns => &["quorum"],
            Family::Hints => &["hints", "quorum"],
            Family::ReadRepair | Family::RepairedStandIns => &["read_repair"],
            Family::AntiEntropy | Family::SkippedRounds => &["anti_entropy"],
            Family::GossipTraffic => &["membership"],
            Family::Utilization => &["storage", "cpu", "rate", "nodes"],
            Family::Resends => &["retries", "retry", "hedge"],
            Family::Routing => &["routing", "write_coordinator"],
            Family::Traffic => &["ask"],
        }
    }
}
