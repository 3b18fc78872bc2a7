//! Metric units, and their notation in result files and expectation bounds.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The unit of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Unit {
    /// A count.
    Count,
    /// From 0 to 1.
    Fraction,
    /// Milliseconds; bounds are durations.
    Ms,
    /// Bytes; bounds are sizes.
    Bytes,
    /// Events per second; bounds are rates.
    #[serde(rename = "per_s")]
    PerSecond,
    /// Per client operation.
    PerOp,
    /// A dimensionless ratio.
    Ratio,
    /// A probability, fraction or annual count that may round to zero at six decimals.
    #[serde(rename(serialize = "ratio"), skip_deserializing)]
    #[schemars(skip)]
    Risk,
}

impl Unit {
    /// Returns the suffix appended to a metric path in column names.
    pub fn suffix(self) -> &'static str {
        match self {
            Unit::Ms => "_ms",
            Unit::Bytes => "_bytes",
            Unit::PerSecond => "_per_s",
            Unit::Count | Unit::Fraction | Unit::PerOp | Unit::Ratio | Unit::Risk => "",
        }
    }

    /// Returns the name written to unit columns.
    pub fn name(self) -> &'static str {
        match self {
            Unit::Count => "count",
            Unit::Fraction => "fraction",
            Unit::Ms => "ms",
            Unit::Bytes => "bytes",
            Unit::PerSecond => "per_s",
            Unit::PerOp => "per_op",
            // Result files treat both as plain numbers.
            Unit::Ratio | Unit::Risk => "ratio",
        }
    }

    /// Describes the syntax of a bound in this unit.
    pub fn allowed(self) -> &'static str {
        match self {
            Unit::Count => "a number",
            Unit::Fraction => "a fraction such as 0.99",
            Unit::Ms => "a duration such as \"5ms\"",
            Unit::Bytes => "a size such as \"4kB\"",
            Unit::PerSecond => "a rate such as \"10/s\"",
            Unit::PerOp => "a number per operation",
            Unit::Ratio => "a ratio such as 1.5",
            Unit::Risk => "a number such as 1e-6",
        }
    }

    /// Returns the tolerance within which a value counts as equal to `bound`. Floating-point sums are inexact, and
    /// results show six decimals.
    pub fn slack(self, bound: f64) -> f64 {
        1e-9 * if self == Unit::Risk { bound.abs() } else { bound.abs().max(1.0) }
    }
}
