//! Histogram-backed duration distributions with exact mean and maximum.

#![allow(missing_docs, reason = "a method whose name says it has no comment")]

use super::histogram::Histogram;

/// A distribution of durations in nanoseconds, or of other integers.
///
/// Quantiles have the precision of `Histogram`; mean and maximum are exact.
#[derive(Clone, Debug, Default)]
pub struct DurationStats<const B: u32 = 11> {
    histogram: Histogram<B>,
    sum: u128,
    max: u64,
    count: u64,
}

/// A distribution of counts, exact up to 2047 and to three digits beyond.
pub(crate) type CountStats = DurationStats<11>;

impl<const B: u32> DurationStats<B> {
    #[inline(always)]
    pub fn record(&mut self, value: u64) {
        self.sum += u128::from(value);
        self.max = self.max.max(value);
        self.count += 1;
        self.histogram.record(value);
    }

    /// Adds all values from `other`.
    pub fn add(&mut self, other: &DurationStats<B>) {
        self.sum += other.sum;
        self.max = self.max.max(other.max);
        self.count += other.count;
        self.histogram.add(&other.histogram);
    }

    pub fn clear(&mut self) {
        self.histogram.clear();
        self.sum = 0;
        self.max = 0;
        self.count = 0;
    }

    pub fn count(&self) -> u64 {
        self.count
    }

    pub fn sum(&self) -> u128 {
        self.sum
    }

    /// Returns the exact mean, or 0 if empty.
    pub fn mean(&self) -> f64 {
        if self.count == 0 { 0.0 } else { self.sum as f64 / self.count as f64 }
    }

    /// Returns the exact maximum, or 0 if empty.
    pub fn max(&self) -> u64 {
        self.max
    }

    /// Returns the `q`-quantile, or 0 if empty.
    pub fn quantile(&self, q: f64) -> u64 {
        self.histogram.quantile(q, self.count).min(self.max)
    }

    /// Counts the values that are at least `value`.
    pub fn count_from(&self, value: u64) -> u64 {
        self.histogram.count_from(value)
    }

    /// Returns the underlying histogram, for serialisation.
    pub fn histogram(&self) -> &Histogram<B> {
        &self.histogram
    }
}

/// Durations in nanoseconds that may be censored by the end of the run.
#[derive(Clone, Debug, Default)]
pub(crate) struct CensoredDurations<const B: u32> {
    pub completed: DurationStats<B>,
    /// The elapsed time of those still ongoing when the run ended.
    pub unfinished: DurationStats<B>,
}

impl<const B: u32> CensoredDurations<B> {
    pub(crate) fn as_pair(&self) -> [&DurationStats<B>; 2] {
        [&self.completed, &self.unfinished]
    }

    pub(crate) fn merge(&mut self, other: &CensoredDurations<B>) {
        self.completed.add(&other.completed);
        self.unfinished.add(&other.unfinished);
    }
}
