//! Operation classes: single-key operation types and multi-gets. Each has count, success rate and latency metrics.

use super::{Metric, MetricOp, Stat};

/// Operations that are measured together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OpClass {
    /// Operations on one key.
    Single(MetricOp),
    /// Reads of several keys. Their gets also count as single operations.
    MultiGet,
}

impl From<MetricOp> for OpClass {
    fn from(op: MetricOp) -> OpClass {
        OpClass::Single(op)
    }
}

impl OpClass {
    /// All classes, in [`OpClass::index`] order.
    pub const ALL: &'static [OpClass] = &[
        OpClass::Single(MetricOp::Get),
        OpClass::Single(MetricOp::Put),
        OpClass::Single(MetricOp::Update),
        OpClass::Single(MetricOp::Delete),
        OpClass::Single(MetricOp::Ops),
        OpClass::MultiGet,
    ];

    /// Returns the index that identifies the class in tallies and journals.
    pub const fn index(self) -> usize {
        match self {
            OpClass::Single(op) => op as usize,
            OpClass::MultiGet => MetricOp::ALL.len(),
        }
    }

    /// Returns the name used in metric paths.
    pub const fn as_str(self) -> &'static str {
        match self {
            OpClass::Single(op) => op.word(),
            OpClass::MultiGet => "multi_get",
        }
    }

    /// Returns the single-key operation type, or `None` for multi-gets.
    pub const fn single_op(self) -> Option<MetricOp> {
        match self {
            OpClass::Single(op) => Some(op),
            OpClass::MultiGet => None,
        }
    }

    /// Returns the `count` metric of this class.
    pub fn count_metric(self) -> Metric {
        self.single_op().map_or(Metric::MultiGetCount, Metric::Count)
    }

    /// Returns the `success` metric of this class.
    pub fn success_metric(self) -> Metric {
        self.single_op().map_or(Metric::MultiGetSuccess, Metric::Success)
    }

    /// Returns the `latency` metric for `stat`.
    pub fn latency_metric(self, stat: Stat) -> Metric {
        self.single_op().map_or(Metric::MultiGetLatency(stat), |op| Metric::Latency(op, stat))
    }

    /// Inverts [`OpClass::latency_metric`]. Returns `None` for other metrics.
    pub fn from_latency_metric(metric: &Metric) -> Option<(OpClass, Stat)> {
        match *metric {
            Metric::Latency(op, stat) => Some((op.into(), stat)),
            Metric::MultiGetLatency(stat) => Some((OpClass::MultiGet, stat)),
            _ => None,
        }
    }
}
