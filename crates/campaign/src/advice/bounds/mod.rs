//! A scenario's bounds, and their statistical evaluation over the runs of a setting.
//!
//! `requirement` collects the bounds, `reading` extracts each run's measurement, and `verdict` picks the statistic to
//! test. A bound on a latency percentile is treated as a bound on the fraction of operations that are too slow or fail.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

mod reading;
mod requirement;
mod verdict;

use dynamo_sim_core::check::BoundKind;
use dynamo_sim_data::encoding::rounded_option;
pub use reading::Reading;
pub(super) use reading::is_guaranteed_zero;
pub(crate) use requirement::format_query;
pub use requirement::{Requirement, requirements};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
pub(crate) use verdict::InterimAnalysis;

/// The verdict on whether a setting meets one bound, or all bounds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, JsonSchema)]
#[doc(alias = "Verdict")]
#[serde(rename_all = "snake_case")]
pub enum Fit {
    /// The whole confidence interval is within the limit, after all planned seeds.
    Meets,
    /// More seeds or longer runs are needed. `choose` skips them for a setting that ranks below its recommendation.
    Undecided,
    /// The whole confidence interval is beyond the limit.
    Fails,
}

impl Fit {
    pub const ALL: [Fit; 3] = [Fit::Meets, Fit::Undecided, Fit::Fails];

    /// Returns the verdict's name in result files.
    pub const fn key(self) -> &'static str {
        match self {
            Fit::Meets => "meets",
            Fit::Undecided => "undecided",
            Fit::Fails => "fails",
        }
    }
}

/// A limit on a metric, or a property, that every setting must meet.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
#[doc(alias = "SLO")]
pub struct Bound {
    /// The bound as text, such as `get.latency.p999 in down < 20 ms`.
    pub text: String,
    /// The zero-based index of the expectation that defines the bound.
    pub expectation: usize,
    /// The metric's column; `None` for a property.
    pub metric: Option<String>,
    /// The measurement window; `None` for the whole run.
    pub window: Option<String>,
    /// The limit in the metric's unit; `None` for a property.
    pub limit: Option<f64>,
    /// Whether the limit is an upper limit.
    pub is_upper: bool,
    /// How a value is compared with the limit; `None` for a property.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comparison: Option<BoundKind>,
    /// The clients, nodes or step that the bound is narrowed to, such as `of app`; `None` if it covers all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scope: Option<String>,
}

/// The comparisons that a bound supports, with their symbols.
pub const COMPARISONS: [(BoundKind, &str); 5] = [
    (BoundKind::Below, "<"),
    (BoundKind::AtMost, "≤"),
    (BoundKind::Above, ">"),
    (BoundKind::AtLeast, "≥"),
    (BoundKind::Equals, "="),
];

/// The methods of [`Bound`] that the root crate does not export.
pub trait BoundExt {
    /// Returns the comparison symbol, such as `<`. `is_mirrored` reverses it, for example to show a success rate `>
    /// 99%` as a failure rate `< 1%`.
    fn symbol(&self, is_mirrored: bool) -> Option<&'static str>;
}

impl BoundExt for Bound {
    fn symbol(&self, is_mirrored: bool) -> Option<&'static str> {
        comparison_symbol(match (is_mirrored, self.comparison?) {
            (true, BoundKind::Below) => BoundKind::Above,
            (true, BoundKind::Above) => BoundKind::Below,
            (true, BoundKind::AtMost) => BoundKind::AtLeast,
            (true, BoundKind::AtLeast) => BoundKind::AtMost,
            (_, kind) => kind,
        })
    }
}

fn comparison_symbol(comparison: BoundKind) -> Option<&'static str> {
    COMPARISONS.into_iter().find(|(kind, _)| *kind == comparison).map(|(_, symbol)| symbol)
}

/// The verdict on one bound in one setting.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
#[doc(alias = "BoundVerdict")]
pub struct BoundFit {
    pub fit: Fit,
    /// The value shown in tables, or the statistic named by the bound's `over`. For a property, it is the fraction
    /// of runs that violate it. Absent if so many operations failed that the latency has no value, or if only a
    /// lower bound of a time is known.
    #[serde(serialize_with = "rounded_option")]
    pub value: Option<f64>,
    /// The ends of the confidence interval, which is wider than 95 % so that all verdicts jointly have 95 %
    /// confidence. If the bound applies to each run, they are the range of the runs. A percentile has its own 95 %
    /// interval, because its verdict tests the fraction of operations beyond the limit.
    #[serde(serialize_with = "rounded_option")]
    pub low: Option<f64>,
    #[serde(serialize_with = "rounded_option")]
    pub high: Option<f64>,
    /// The number of runs whose own value violates the bound.
    pub violated_runs: usize,
    /// The reason why there is no verdict, or how rare a problem the runs may have missed.
    pub note: String,
    /// The fraction of operations that failed or never ended, if it is too large for the latency to have a value
    /// (over 1 % for P99).
    #[serde(default, skip_serializing_if = "Option::is_none", serialize_with = "rounded_option")]
    pub failed: Option<f64>,
}
