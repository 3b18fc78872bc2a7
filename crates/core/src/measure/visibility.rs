//! Estimates t-visibility: the age from which the curve of fresh reads stays at or above a probability.
//!
//! Single bins scatter around the true curve, so the last bin below the probability would come too late. Instead the age
//! is the earliest for which both of these hold:
//!
//! - Every range of ages that starts there has enough fresh reads.
//! - No later range has too few beyond chance. Such a range occurs if the curve falls again, as after a lost disk.
//!
//! Both conditions get stricter as the probability rises, so the age rises with it.

use super::freshness::Freshness;
use super::freshness_curve::Bin;
use super::run_metrics::MetricValue;
use crate::kernel::math::sqrt;

/// An estimate t relies on reads with ages from t to 2t, or to t plus this many nanoseconds if that is later.
const MIN_RANGE_NS: u64 = 1_000_000;

/// The probabilities of `visibility.p90` and `visibility.p99`, with the reads that they need.
const LOWER_PROBABILITIES: [(f64, u64); 2] = [(0.9, 100), (0.99, 1_000)];

/// Where the curve reaches a probability for good. Ages are in nanoseconds.
#[derive(Clone, Copy, Debug)]
struct Crossing {
    /// The curve is below the probability, beyond chance, somewhere from this age on.
    clearly_below_at: Option<u64>,
    /// The end of the last bin before the crossing. It precedes `visible_from` if a gap lies between them.
    below_until: Option<u64>,
    /// `None` if even the oldest reads are too often stale.
    visible_from: Option<u64>,
}

/// Returns whether `stale` reads exceed the `allowed` number by more than chance would: three standard deviations, plus
/// two reads for the skew of small counts.
fn is_beyond_chance(stale: u64, allowed: f64) -> bool {
    stale as f64 > allowed + 3.0 * sqrt(allowed) + 2.0
}

/// Returns the index of the last bin that starts a range with more stale reads than `tolerated`, beyond chance.
fn last_clearly_stale_start(bins: &[Bin], tolerated: f64) -> Option<usize> {
    // For each bin above the tolerated rate, the stale and total reads of all later bins.
    let mut range_ends: Vec<[u64; 2]> = Vec::new();
    let mut stale = 0;
    let mut reads = 0;
    for (index, bin) in bins.iter().enumerate().rev() {
        let later = [stale, reads];
        stale += bin.stale;
        reads += bin.reads;
        if bin.stale as f64 > tolerated * bin.reads as f64 {
            range_ends.push(later);
            if range_ends.iter().any(|end| is_beyond_chance(stale - end[0], tolerated * (reads - end[1]) as f64)) {
                return Some(index);
            }
        }
    }
    None
}

impl Freshness {
    fn crossing(&self, probability: f64) -> Crossing {
        let bins = self.bins();
        // The slack lets exactly 90 % reach 0.9, although 1 - 0.9 rounds down.
        let tolerated = (1.0 - probability) * (1.0 + 1e-9);
        let clearly_stale = last_clearly_stale_start(&bins, tolerated);

        let mut first_visible = clearly_stale.map_or(0, |index| index + 1);
        let mut excess = 0.0;
        for (index, bin) in bins.iter().enumerate().skip(first_visible) {
            excess += bin.stale as f64 - tolerated * bin.reads as f64;
            if excess > 0.0 {
                first_visible = index + 1;
                excess = 0.0;
            }
        }

        let last_below = bins[..first_visible].last();
        let below_until = last_below.map(|bin| {
            let end = bin.fixed_age.unwrap_or(bin.ages.end().saturating_add(1));
            self.oldest_stale().map_or(end, |oldest| oldest.min(end))
        });
        let visible_from = bins.get(first_visible).map(|bin| match (last_below, below_until) {
            (Some(below), Some(age)) if below.ages.end() + 1 == *bin.ages.start() && bin.fixed_age.is_none() => age,
            _ => bin.least_age(),
        });
        Crossing { clearly_below_at: clearly_stale.map(|index| bins[index].least_age()), below_until, visible_from }
    }

    /// Returns the age in nanoseconds, if any, from which reads are fresh with at least `probability`.
    pub fn visibility(&self, probability: f64) -> Option<f64> {
        let age = if self.pairs() > 0 {
            self.threshold_quantile(probability)
        } else {
            self.crossing(probability).visible_from
        };
        age.map(|ns| ns as f64)
    }

    /// Returns [`Freshness::visibility`] in milliseconds if `min_reads` reads began near that age. With fewer, it is
    /// merely the age of the last stale read that happened to be observed, so only a lower bound may be known.
    pub fn time_until_visible(&self, probability: f64, min_reads: u64) -> MetricValue {
        if self.reads() < min_reads {
            return MetricValue::TooFewSamples;
        }
        if self.pairs() > 0 {
            return self.visibility(probability).map_or(MetricValue::Never, |ns| MetricValue::Number(ns / 1e6));
        }
        let crossing = self.crossing(probability);
        if let Some(ns) = self.confirmed_age(crossing, min_reads) {
            return MetricValue::Number(ns as f64 / 1e6);
        }

        let mut lower_bound = crossing.clearly_below_at;
        for (lower, min_reads) in LOWER_PROBABILITIES.into_iter().filter(|(lower, _)| *lower < probability) {
            let earlier = self.crossing(lower);
            if self.confirmed_age(earlier, min_reads).is_some() {
                lower_bound = lower_bound.max(earlier.below_until);
            }
        }
        lower_bound.map_or(MetricValue::TooFewSamples, |ns| MetricValue::AtLeast(ns as f64 / 1e6))
    }

    fn confirmed_age(&self, crossing: Crossing, min_reads: u64) -> Option<u64> {
        let age = crossing.visible_from?;
        let [_, nearby_reads] = self.counts_in(&(age..=age.saturating_add(age.max(MIN_RANGE_NS))));
        (nearby_reads >= min_reads).then_some(age)
    }

    /// Returns the age of the oldest reads in nanoseconds, if even they are fresh with less than `probability`.
    pub(super) fn stale_until(&self, probability: f64) -> Option<u64> {
        if self.crossing(probability).visible_from.is_some() { None } else { self.bins().last().map(Bin::least_age) }
    }
}
