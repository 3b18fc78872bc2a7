//! Which change of a metric is for the worse. The table of metrics has no default, so a new one needs a decision.

use super::{Metric, MetricOp, Narrowing, Preference};

/// What a change of a metric means for clients and their data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Direction {
    /// They feel a rise, as of a latency.
    HigherIsWorse,
    /// They feel a fall, as of a share of successes.
    LowerIsWorse,
    /// They do not feel it: it is a cost, or describes the run.
    Descriptive,
}

impl Metric {
    /// Which change is for the worse. A maximum is descriptive, since one operation decides it.
    pub fn direction(&self) -> Direction {
        match self.preference() {
            _ if self.quantile() == Some(1.0) => Direction::Descriptive,
            Preference::HigherIsWorse => Direction::HigherIsWorse,
            Preference::LowerIsWorse => Direction::LowerIsWorse,
            Preference::Descriptive | Preference::MoreIsBetter => Direction::Descriptive,
        }
    }

    /// Whether `compare` judges it in each window, group and region: all that clients feel, but for near repetitions.
    pub fn is_stored_by_part(&self) -> bool {
        use Metric::*;
        match self {
            Count(MetricOp::Ops) => true,
            Latency(MetricOp::Ops | MetricOp::Update, _) | LatencySent(..) | LatencyOk(..) => false,
            Failures(..) | SuccessWorst(_) | Goodput(_) | SessionViolations(_) | ShadowedWrites => false,
            StaleReads | FreshAt(_) | Visibility(_) | WithinVersions(_) | WithinVersionsAt(..) => false,
            _ => {
                self.narrowing() == Narrowing::Client
                    && self.direction() != Direction::Descriptive
                    && !self.is_of_the_whole_run()
            }
        }
    }
}
