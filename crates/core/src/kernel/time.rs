//! Virtual time, in integer nanoseconds since the start of the run.
//!
//! Addition saturates at [`SimTime::MAX`], which no run reaches (`duration` and `settle` end by half of it). An extreme
//! delay from a heavy tail is therefore not an error.

use std::fmt;
use std::ops::{Add, AddAssign, Mul, Sub};

use serde::{Deserialize, Serialize};

/// A duration of virtual time, in nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
pub struct Span(pub u64);

/// An instant: nanoseconds since the run began.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct SimTime(pub u64);

impl Span {
    /// The empty span.
    pub const ZERO: Span = Span(0);
    /// The longest span allowed in a scenario: 292 years.
    pub const MAX: Span = Span(i64::MAX as u64);

    /// Creates a span from microseconds.
    pub const fn from_us(us: u64) -> Span {
        Span(us * 1_000)
    }
    /// Creates a span from milliseconds.
    pub const fn from_ms(ms: u64) -> Span {
        Span(ms * 1_000_000)
    }
    /// Creates a span from seconds.
    pub const fn from_secs(s: u64) -> Span {
        Span(s * 1_000_000_000)
    }
    /// Converts to milliseconds, the unit of results.
    pub fn as_ms(self) -> f64 {
        self.0 as f64 / 1e6
    }
    /// Converts to seconds.
    pub fn as_secs(self) -> f64 {
        self.0 as f64 / 1e9
    }
}

impl SimTime {
    /// The beginning of the run.
    pub const ZERO: SimTime = SimTime(0);
    /// Never: later than every event.
    pub const MAX: SimTime = SimTime(u64::MAX);

    /// Returns the time elapsed since `earlier`, saturating at zero.
    pub const fn since(self, earlier: SimTime) -> Span {
        Span(self.0.saturating_sub(earlier.0))
    }
    /// Converts to milliseconds, the unit of results.
    pub fn as_ms(self) -> f64 {
        self.0 as f64 / 1e6
    }
}

impl Add<Span> for SimTime {
    type Output = SimTime;
    fn add(self, span: Span) -> SimTime {
        SimTime(self.0.saturating_add(span.0))
    }
}
impl AddAssign<Span> for SimTime {
    fn add_assign(&mut self, span: Span) {
        *self = *self + span;
    }
}
impl Sub<SimTime> for SimTime {
    type Output = Span;
    fn sub(self, earlier: SimTime) -> Span {
        Span(self.0.checked_sub(earlier.0).expect("an instant is not before the one it is compared with"))
    }
}
impl Add for Span {
    type Output = Span;
    fn add(self, other: Span) -> Span {
        Span(self.0.saturating_add(other.0))
    }
}
impl Sub for Span {
    type Output = Span;
    fn sub(self, other: Span) -> Span {
        Span(self.0.checked_sub(other.0).expect("a span is not shorter than what is taken from it"))
    }
}
impl Mul<u64> for Span {
    type Output = Span;
    fn mul(self, factor: u64) -> Span {
        Span(self.0.saturating_mul(factor))
    }
}

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (value, unit) = match self.0 {
            0 => return write!(f, "0s"),
            n if n < 1_000 => (n as f64, "ns"),
            n if n < 1_000_000 => (n as f64 / 1e3, "us"),
            n if n < 1_000_000_000 => (n as f64 / 1e6, "ms"),
            n => (n as f64 / 1e9, "s"),
        };
        write!(f, "{value}{unit}")
    }
}
impl fmt::Display for SimTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.6}ms", self.as_ms())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn instant_and_span_arithmetic() {
        let start = SimTime::ZERO + Span::from_ms(2);
        let end = start + Span::from_us(500) * 3;
        assert_eq!(end - start, Span(1_500_000));
        assert_eq!(end.since(start), Span::from_ms(2) - Span::from_us(500));
        assert_eq!(start.since(end), Span::ZERO, "since does not go below zero");
        assert_eq!(end.to_string(), "3.500000ms");
    }

    #[test]
    fn span_display_picks_largest_unit() {
        let formatted = [0, 7, 1_500, 2_000_000, 1_500_000_000].map(|ns| Span(ns).to_string());
        assert_eq!(formatted, ["0s", "7ns", "1.5us", "2ms", "1.5s"]);
    }

    #[test]
    fn arithmetic_saturates() {
        assert_eq!(SimTime::MAX + Span(1), SimTime::MAX);
        assert_eq!((Span::MAX * 3, Span::MAX + Span::MAX + Span(7)), (Span(u64::MAX), Span(u64::MAX)));
    }
}
