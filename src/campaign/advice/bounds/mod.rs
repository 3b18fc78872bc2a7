//! The bounds of a scenario, and the verdict on one of them over some runs of a setting.
//!
//! A `requirement` takes a `reading` of each run, and `verdict` says which statistic of them it judges. A bound on a
//! percentile of latency is one on a share: that of the operations that are too slow or fail.

#![allow(missing_docs, reason = "a field or variant whose name says it has no comment")]

mod reading;
mod requirement;
mod verdict;

use crate::check::expectation::BoundKind;
use crate::encoding::{keyed, record};
pub use reading::Reading;
pub(super) use reading::are_guaranteed_zeros;
pub use requirement::{Requirement, requirements, subject};
pub use verdict::InterimAnalysis;

/// The verdict on whether a setting meets one bound, or all bounds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Fit {
    /// The whole confidence interval is on the good side, after all the seeds that were planned.
    Meets,
    /// More seeds or longer runs are needed. `choose` does not run them for a setting that ranks below its answer.
    Undecided,
    /// The whole confidence interval is on the wrong side of the limit.
    Fails,
}

keyed!(Fit, Fit::ALL, Fit::key);

impl Fit {
    pub const ALL: [Fit; 3] = [Fit::Meets, Fit::Undecided, Fit::Fails];

    /// Its name in result files.
    pub const fn key(self) -> &'static str {
        match self {
            Fit::Meets => "meets",
            Fit::Undecided => "undecided",
            Fit::Fails => "fails",
        }
    }
}

record! {
    /// A limit on a metric, or a property, that every setting is held to.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct Bound {
        /// `get.latency.p999 in down < 20 ms`.
        pub text: String,
        /// The number of the expectation that it comes from, from 0.
        pub expectation: usize,
        /// The metric's column; `None` for a property.
        pub metric: Option<String>,
        /// `None` for the whole run.
        pub window: Option<String>,
        /// In the metric's unit; `None` for a property.
        pub limit: Option<f64>,
        /// Whether smaller values meet it.
        pub is_upper: bool,
        /// How a value is compared with the limit; `None` for a property.
        pub comparison: Option<BoundKind> [Sparse],
        /// The clients, nodes or step that it is narrowed to, such as `of app`; `None` if it is about all.
        pub scope: Option<String> [Sparse],
    }
}

keyed!(BoundKind, COMPARISONS.map(|(kind, _)| kind), BoundKind::word);

/// The comparisons that a bound may have, with their signs.
pub(crate) const COMPARISONS: [(BoundKind, &str); 5] = [
    (BoundKind::Below, "<"),
    (BoundKind::AtMost, "≤"),
    (BoundKind::Above, ">"),
    (BoundKind::AtLeast, "≥"),
    (BoundKind::Equals, "="),
];

impl Bound {
    /// The sign of its comparison. A bound on a share has the mirrored sign on the complement of that share.
    pub(crate) fn sign(&self, is_mirrored: bool) -> Option<&'static str> {
        sign(match (is_mirrored, self.comparison?) {
            (true, BoundKind::Below) => BoundKind::Above,
            (true, BoundKind::Above) => BoundKind::Below,
            (true, BoundKind::AtMost) => BoundKind::AtLeast,
            (true, BoundKind::AtLeast) => BoundKind::AtMost,
            (_, kind) => kind,
        })
    }
}

fn sign(comparison: BoundKind) -> Option<&'static str> {
    COMPARISONS.into_iter().find(|(kind, _)| *kind == comparison).map(|(_, sign)| sign)
}

record! {
    /// The verdict on one bound in one setting.
    #[derive(Clone, PartialEq, Debug)]
    #[non_exhaustive]
    pub struct BoundFit {
        pub fit: Fit,
        /// The value that tables show, or the statistic that the bound's `over` names; for a property, the share of runs that
        /// violate it. A latency that failed operations reach has none, nor has a time that is known only from below.
        pub value: Option<f64> [Rounded],
        /// The ends of its interval, which is wider than one of 95 % so that all verdicts together are that sure. If every
        /// run is judged, they are the range of the runs.
        pub low: Option<f64> [Rounded],
        pub high: Option<f64> [Rounded],
        /// The runs whose own value breaks the bound.
        pub violated_runs: usize,
        /// Why there is no verdict, or how many runs may be worse than any that it rests on.
        pub note: String,
        /// The share of operations that failed or never ended, if they reach the percentile.
        pub failed: Option<f64> [Sparse, Rounded],
    }
}
