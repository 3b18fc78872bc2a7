//! Units of metrics: how columns show them.

/// The unit of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// A number of things.
    Count,
    /// From 0 to 1.
    Fraction,
    /// Milliseconds; bounds are durations.
    Ms,
    /// Bytes; bounds are sizes.
    Bytes,
    /// A second; bounds are rates.
    PerSecond,
    /// For each client operation.
    PerOp,
    /// One number over another.
    Ratio,
    /// A chance, a share or a yearly count, of which six decimals may leave nothing.
    Risk,
}

impl Unit {
    /// What follows the path as a file's column.
    pub fn suffix(self) -> &'static str {
        match self {
            Unit::Ms => "_ms",
            Unit::Bytes => "_bytes",
            Unit::PerSecond => "_per_s",
            Unit::Count | Unit::Fraction | Unit::PerOp | Unit::Ratio | Unit::Risk => "",
        }
    }

    /// The name, where a file has a column for units.
    pub fn name(self) -> &'static str {
        match self {
            Unit::Count => "count",
            Unit::Fraction => "fraction",
            Unit::Ms => "ms",
            Unit::Bytes => "bytes",
            Unit::PerSecond => "per_s",
            Unit::PerOp => "per_op",
            // For readers of files both are plain numbers.
            Unit::Ratio | Unit::Risk => "ratio",
        }
    }

    /// How a bound is written.
    pub fn allowed(self) -> &'static str {
        match self {
            Unit::Count => "a number",
            Unit::Fraction => "a fraction like 0.99",
            Unit::Ms => "a duration like \"5ms\"",
            Unit::Bytes => "a size like \"4kB\"",
            Unit::PerSecond => "a rate like \"10/s\"",
            Unit::PerOp => "a number per operation",
            Unit::Ratio => "a ratio like 1.5",
            Unit::Risk => "a number like 1e-6",
        }
    }

    /// How far a value may lie beyond a bound and still count as equal to it. Sums of decimal fractions are inexact in the
    /// last digits, and results show six decimals.
    pub fn slack(self, bound: f64) -> f64 {
        1e-9 * if self == Unit::Risk { bound.abs() } else { bound.abs().max(1.0) }
    }
}
