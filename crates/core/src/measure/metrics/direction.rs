//! Defines which direction of change is a regression. The metric table has no default, so every new metric must choose.

use super::{FilterDimension, Metric, MetricOp, Preference, RiskKind, Unit};

/// The effect of a change in a metric on clients and their data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// An increase harms clients, as with latency.
    HigherIsWorse,
    /// A decrease harms clients, as with a success rate.
    LowerIsWorse,
    /// The metric does not affect clients: it is a cost, or describes the run.
    Descriptive,
}

impl Metric {
    /// The times that a cluster takes to settle, which may be unfinished when a run ends.
    pub const RECOVERY_TIMES: [Metric; 7] = [
        Metric::RecoveryTime,
        Metric::RecoveredAfter,
        Metric::ConvergenceTime,
        Metric::MovementTime,
        Metric::HintsDrainTime,
        Metric::GossipConvergenceTime,
        Metric::SyncTime,
    ];

    /// Returns whether the metric is a probability or a fraction of a whole. Two other fractions can exceed 1: data can move several
    /// times, and a link can be offered more than its capacity.
    pub fn is_at_most_one(&self) -> bool {
        match self {
            Metric::MovementShare | Metric::NetworkUtilization => false,
            Metric::Nines(risk) => !matches!(risk, RiskKind::ReadOutages | RiskKind::WriteOutages),
            _ => self.unit() == Unit::Fraction,
        }
    }

    /// Returns whether the metric measures a harm to clients or their data, rather than a cost or the run itself.
    pub fn measures_harm(&self) -> bool {
        matches!(self.preference(), Preference::HigherIsWorse | Preference::LowerIsWorse)
            || matches!(self, Metric::DivergentKeysMax | Metric::DivergentKeysMean)
    }

    /// Returns which direction is worse. A maximum is descriptive, because a single operation determines it.
    pub fn direction(&self) -> Direction {
        match self.preference() {
            _ if self.quantile() == Some(1.0) => Direction::Descriptive,
            Preference::HigherIsWorse => Direction::HigherIsWorse,
            Preference::LowerIsWorse => Direction::LowerIsWorse,
            Preference::Descriptive | Preference::MoreIsBetter => Direction::Descriptive,
        }
    }

    /// Returns whether `compare` evaluates the metric per window, group and region. This covers all client-visible
    /// metrics except near-duplicates.
    pub fn is_stored_by_part(&self) -> bool {
        use Metric::*;
        match self {
            Count(MetricOp::Ops) => true,
            Latency(MetricOp::Ops | MetricOp::Update, _) | LatencySent(..) | LatencyOk(..) => false,
            Failures(..) | SuccessWorst(_) | Goodput(_) | SessionViolations(_) | ShadowedWrites => false,
            StaleReads | FreshAt(_) | Visibility(_) | WithinVersions(_) | WithinVersionsAt(..) => false,
            _ => {
                self.narrowing() == FilterDimension::Client
                    && self.direction() != Direction::Descriptive
                    && !self.is_of_the_whole_run()
            }
        }
    }
}
