//! Defines which direction of change is a regression. The metric table has no default, so every new metric must choose.

use super::{FilterDimension, Metric, MetricOp, Preference};

/// The effect of a change in a metric on clients and their data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Direction {
    /// An increase harms clients, as with latency.
    HigherIsWorse,
    /// A decrease harms clients, as with a success rate.
    LowerIsWorse,
    /// The metric does not affect clients: it is a cost, or describes the run.
    Descriptive,
}

impl Metric {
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
