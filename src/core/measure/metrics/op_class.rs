//! What has a count, a share of successes and latencies: a kind of operation, or multi-gets.

use super::{Metric, MetricOp, Stat};

/// Operations that are measured together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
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
    /// In the order of [`OpClass::index`].
    pub const ALL: &'static [OpClass] = &[
        OpClass::Single(MetricOp::Get),
        OpClass::Single(MetricOp::Put),
        OpClass::Single(MetricOp::Update),
        OpClass::Single(MetricOp::Delete),
        OpClass::Single(MetricOp::Ops),
        OpClass::MultiGet,
    ];

    /// The number by which tallies and journals know it.
    pub const fn index(self) -> usize {
        match self {
            OpClass::Single(op) => op as usize,
            OpClass::MultiGet => MetricOp::ALL.len(),
        }
    }

    /// How a path writes it.
    pub const fn as_str(self) -> &'static str {
        match self {
            OpClass::Single(op) => op.word(),
            OpClass::MultiGet => "multi_get",
        }
    }

    /// The kind of a single operation; `None` for multi-gets.
    pub const fn single_op(self) -> Option<MetricOp> {
        match self {
            OpClass::Single(op) => Some(op),
            OpClass::MultiGet => None,
        }
    }

    /// Its metric `count_metric`.
    pub fn count_metric(self) -> Metric {
        self.single_op().map_or(Metric::MultiGetCount, Metric::Count)
    }

    /// Its metric `success_metric`.
    pub fn success_metric(self) -> Metric {
        self.single_op().map_or(Metric::MultiGetSuccess, Metric::Success)
    }

    /// One of its metrics `latency_metric`.
    pub fn latency_metric(self, stat: Stat) -> Metric {
        self.single_op().map_or(Metric::MultiGetLatency(stat), |op| Metric::Latency(op, stat))
    }

    /// The inverse of [`OpClass::latency_metric`]; `None` for any other metric.
    pub fn from_latency_metric(metric: &Metric) -> Option<(OpClass, Stat)> {
        match *metric {
            Metric::Latency(op, stat) => Some((op.into(), stat)),
            Metric::MultiGetLatency(stat) => Some((OpClass::MultiGet, stat)),
            _ => None,
        }
    }
}
