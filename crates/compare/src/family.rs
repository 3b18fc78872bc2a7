//! Groups nearly equivalent metrics, such as all delete latencies, so that they share one row.

use dynamo_sim_core::measure::{Metric, OpClass};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) struct RowFamily {
    topic: String,
    /// `None` unless this is the latency of a single kind of operation.
    op: Option<&'static str>,
}

impl RowFamily {
    /// Derives the family from the metric's path, so that a newly added metric needs no entry here.
    pub(super) fn from_metric(metric: &Metric) -> RowFamily {
        let path = metric.to_string();
        let mut segments = path.split(['.', '(']).peekable();
        let op = OpClass::ALL.iter().map(|op| op.as_str()).find(|op| segments.next_if_eq(op).is_some());
        let topic = match (segments.next().unwrap_or_default(), segments.next()) {
            ("latency_sent" | "latency_ok" | "slower_than", _) => "latency",
            ("success" | "success_worst" | "unfinished" | "phantom", _) | (_, Some("failures")) => "failures",
            ("count" | "rate" | "goodput", _) => "throughput",
            ("fresh_at" | "visibility" | "within_versions" | "regular", _) => "stale",
            ("session", Some(guarantee)) => guarantee,
            (first, _) => first,
        };
        RowFamily { topic: topic.into(), op: op.filter(|op| topic == "latency" && !["ops", "update"].contains(op)) }
    }

    /// Returns whether a row for `other` makes a row for this family redundant.
    pub(super) fn is_subsumed_by(&self, other: &RowFamily) -> bool {
        self.topic == other.topic && (self.op == other.op || self.op.is_none())
    }
}
