//! Families of closely related metrics. One metric per family is enough to compare the settings of a sweep.

use super::Metric;

/// A family of related metrics. Effects on clients and operators sort before costs. Harm and latency metrics always get
/// columns.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[allow(missing_docs, reason = "each variant is named after its metrics")]
pub enum MetricFamily {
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

/// A metric's rank within its family. The first-ranked metric that varies gets the column.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct FamilyRank {
    family: MetricFamily,
    priority: u8,
}

impl MetricFamily {
    pub(super) fn rank(self, priority: u8) -> Option<FamilyRank> {
        Some(FamilyRank { family: self, priority })
    }

    /// Ranks a parameterised metric. Only the listed values of `part` belong to the family.
    pub(super) fn ranks<Part: PartialEq>(self, part: &Part, priorities: &[(Part, u8)]) -> Option<FamilyRank> {
        let (_, priority) = priorities.iter().find(|(listed, _)| listed == part)?;
        self.rank(*priority)
    }

    /// Groups `metrics` by family. Families and their members are sorted by rank.
    pub fn group_metrics(metrics: &[Metric]) -> Vec<(MetricFamily, Vec<Metric>)> {
        let mut ranked: Vec<_> = metrics.iter().filter_map(|metric| Some((metric.rank()?, metric))).collect();
        ranked.sort_by_key(|(rank, _)| *rank);

        let mut families: Vec<(MetricFamily, Vec<Metric>)> = Vec::new();
        for (rank, metric) in ranked {
            match families.last_mut() {
                Some((family, members)) if *family == rank.family => members.push(metric.clone()),
                _ => families.push((rank.family, vec![metric.clone()])),
            }
        }
        families
    }

    /// Returns the field names that mark a sweep axis as configuring this family's mechanism.
    pub fn scenario_fields(self) -> &'static [&'static str] {
        match self {
            MetricFamily::Shadowing => &["skew", "clocks", "timestamps"],
            MetricFamily::Items => &["deletes", "data", "merge"],
            MetricFamily::Throughput => &["rate", "arrival", "count", "factor"],
            MetricFamily::Detection | MetricFamily::DetectionCoverage => &["detector", "membership"],
            MetricFamily::PausesSuspected
            | MetricFamily::CutsSuspected
            | MetricFamily::SlownessSuspected
            | MetricFamily::FalseAlarms => &["detector"],
            MetricFamily::MoveTime => &["transfer", "streaming", "join", "leave"],
            MetricFamily::MoveSize => &["ring", "nodes", "join", "leave"],
            MetricFamily::Recovery => &["anti_entropy", "hints", "read_repair", "repair"],
            MetricFamily::Dissemination => &["membership"],
            MetricFamily::Balance => &["ring", "keys", "zipf"],
            MetricFamily::Siblings => &["versioning", "context"],
            MetricFamily::ClockSize => &["versioning"],
            MetricFamily::StandIns => &["quorum"],
            MetricFamily::Hints => &["hints", "quorum"],
            MetricFamily::ReadRepair | MetricFamily::RepairedStandIns => &["read_repair"],
            MetricFamily::AntiEntropy | MetricFamily::SkippedRounds => &["anti_entropy"],
            MetricFamily::GossipTraffic => &["membership"],
            MetricFamily::Utilization => &["storage", "cpu", "rate", "nodes"],
            MetricFamily::Resends => &["retries", "retry", "hedge"],
            MetricFamily::Routing => &["routing", "write_coordinator"],
            MetricFamily::Traffic => &["ask"],
        }
    }
}
