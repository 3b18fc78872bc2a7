//! Estimates the probability of a fresh read at any age, from the counts in [`Freshness`].
//!
//! The estimate at an age uses only the reads in that age's *bin*, which is 3 % wide. It never borrows reads from other
//! bins, because the curve may have a step or may fall. So a bin with few reads has a wide interval, and an empty bin is
//! a gap.

use std::cell::OnceCell;
use std::ops::RangeInclusive;

use super::freshness::{AgeHistogram, BATCHES, Freshness, SamplingUnit};
use super::share;
use crate::kernel::time::Span;

/// The number of reads that an estimate needs.
pub(super) const MIN_READS: u64 = 10;

/// The least width of a bin, in nanoseconds. Near zero, 3 % would be too narrow for any read to fall into.
const MIN_BIN_WIDTH: u64 = 1 << 16;

/// A range of ages in nanoseconds.
pub(super) type Ages = RangeInclusive<u64>;

/// Returns the bin that contains `age`. Reads that began at the instant of the acknowledgement have their own.
pub(super) fn bin_of(age: u64) -> Ages {
    if age == 0 {
        return 0..=0;
    }
    let width = (1 << age.ilog2().saturating_sub(5)).max(MIN_BIN_WIDTH);
    let start = age / width * width;
    start.max(1)..=start + (width - 1)
}

/// The reads of one bin.
#[derive(Clone, Debug)]
pub(super) struct Bin {
    pub ages: Ages,
    pub stale: u64,
    pub reads: u64,
    /// The age of the reads, if they all have the same.
    pub fixed_age: Option<u64>,
}

impl Bin {
    /// Returns the least age that the bin's reads stand for. The bin that starts at 1 ns also stands for age zero.
    pub(super) fn least_age(&self) -> u64 {
        self.fixed_age.unwrap_or(if *self.ages.start() == 1 { 0 } else { *self.ages.start() })
    }
}

/// The 95 % confidence interval of a fraction of fresh reads.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Band {
    /// The lower end.
    pub low: f64,
    /// The upper end.
    pub high: f64,
    /// What the interval treats as independent.
    pub unit: SamplingUnit,
}

/// One point of the curve.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct CurvePoint {
    /// The time since the acknowledgement.
    pub age: Span,
    /// The fresh reads among `reads`.
    pub fresh: u64,
    /// The reads behind the point.
    pub reads: u64,
    /// `None` if the reads are too few, or too dependent, for an interval.
    pub band: Option<Band>,
    /// Whether the curve is unknown somewhere between the previous point and this one.
    pub follows_gap: bool,
}

impl Freshness {
    /// Returns the bins that have reads, youngest first.
    pub(super) fn bins(&self) -> Vec<Bin> {
        let mut bins: Vec<Bin> = Vec::new();
        for (index, cell) in self.cells() {
            let age = AgeHistogram::least(index);
            let stale = cell.reads - cell.fresh;
            match bins.last_mut() {
                Some(bin) if bin.ages.contains(&age) => {
                    bin.stale += stale;
                    bin.reads += cell.reads;
                    bin.fixed_age = None;
                }
                _ => bins.push(Bin { ages: bin_of(age), stale, reads: cell.reads, fixed_age: cell.fixed_age }),
            }
        }
        bins
    }

    /// Returns the ages of the reads from which the curve at `age` is estimated.
    fn ages_behind(&self, age: Span) -> Ages {
        let bin = bin_of(age.0);
        let next = bin_of(bin.end().saturating_add(1));
        if age == Span::ZERO && self.counts_in(&bin)[1] < MIN_READS {
            return 0..=*next.end();
        }
        // The stale reads of this bin say nothing about an age that none of them reached.
        let is_past_stale_reads = self.oldest_stale().is_some_and(|oldest| bin.contains(&oldest) && oldest < age.0);
        if is_past_stale_reads && self.counts_in(&next)[1] > 0 { next } else { bin }
    }

    /// Returns the `[fresh, total]` reads from which the curve at `age` is estimated.
    pub fn counts_at(&self, age: Span) -> [u64; 2] {
        self.run_counts_at(self, age)
    }

    /// Returns what `run`, one of the merged runs, contributes to [`Freshness::counts_at`].
    pub fn run_counts_at(&self, run: &Freshness, age: Span) -> [u64; 2] {
        if self.pairs() > 0 { [run.fresh_pairs_at(age), run.pairs()] } else { run.counts_in(&self.ages_behind(age)) }
    }

    /// Returns the confidence interval of the curve at `age`.
    pub fn band(&self, age: Span) -> Option<Band> {
        BandEstimator::new(self).band(age)
    }

    /// Returns the curve wherever it has enough reads. It has a point at each of the ascending `round_ages`, and
    /// enough others to show its shape at full resolution.
    pub fn curve(&self, round_ages: &[Span]) -> Vec<CurvePoint> {
        let ages = if self.pairs() > 0 { self.ages_for_pairs(round_ages) } else { self.ages_for_bins(round_ages) };
        let bands = BandEstimator::new(self);
        let mut points = Vec::new();
        let mut follows_gap = false;
        for (age, is_after_sparse_bins) in ages {
            let [fresh, reads] = self.counts_at(age);
            follows_gap |= is_after_sparse_bins;
            if reads >= MIN_READS {
                let follows_gap = std::mem::take(&mut follows_gap) && !points.is_empty();
                points.push(CurvePoint { age, fresh, reads, band: bands.band(age), follows_gap });
            } else {
                follows_gap = true;
            }
        }
        points
    }

    /// Chooses an age in each bin up to the last stale read, and says whether a gap precedes it. The curve is flat from
    /// there on, so only round and fixed ages follow.
    fn ages_for_bins(&self, round_ages: &[Span]) -> Vec<(Span, bool)> {
        let mut bins = self.bins();
        let last_stale_end = bins.iter().rfind(|bin| bin.stale > 0).map(|bin| *bin.ages.end());
        let has_instant_reads = self.counts_in(&(0..=0))[1] >= MIN_READS;
        bins.retain(|bin| bin.reads >= MIN_READS);

        let mut ages = Vec::new();
        if !has_instant_reads {
            ages.push((Span::ZERO, false));
        }
        let mut previous: Option<&Bin> = None;
        let mut has_gap = false;
        for bin in &bins {
            let (start, end) = (*bin.ages.start(), *bin.ages.end());
            let previous_end = previous.map_or(0, |previous| *previous.ages.end());
            has_gap |= start > previous_end + 1;
            let shows_shape = last_stale_end.is_some_and(|last| previous_end <= last);
            // Past the oldest stale read, the estimate is already that of the next bin.
            let end = self.oldest_stale().filter(|oldest| bin.ages.contains(oldest)).unwrap_or(end);
            let round_age = round_ages.iter().find(|age| (start..=end).contains(&age.0));
            let age = match (bin.fixed_age, round_age) {
                (Some(age), _) => Some(Span(age)),
                (None, Some(age)) => Some(*age),
                (None, None) => shows_shape.then(|| round_middle(start, end)),
            };
            if let Some(age) = age {
                ages.push((age, std::mem::take(&mut has_gap)));
            }
            previous = Some(bin);
        }
        ages
    }

    /// Adds ages between the round ones wherever the curve is steep. Pairs give the curve at every age, without gaps.
    fn ages_for_pairs(&self, round_ages: &[Span]) -> Vec<(Span, bool)> {
        let stale_at = |age: Span| self.pairs() - self.fresh_pairs_at(age);
        let mut ages = Vec::new();
        let mut pending: Vec<Span> = round_ages.iter().rev().copied().collect();
        while let Some(age) = pending.pop() {
            match pending.last() {
                Some(&next) if is_steep([age, next], [stale_at(age), stale_at(next)]) => {
                    pending.extend([round_middle(age.0, next.0), age]);
                }
                _ => ages.push((age, false)),
            }
        }
        ages
    }
}

/// Returns whether a line between two ages would hide the shape of the curve: they are over 3 % apart, and the number of
/// stale pairs falls by over a quarter.
fn is_steep([from, to]: [Span; 2], [stale_before, stale_after]: [u64; 2]) -> bool {
    from > Span::ZERO && to.0 - from.0 > from.0 / 32 && stale_before - stale_after > (stale_before / 4).max(MIN_READS)
}

/// Returns the middle of a range of ages, rounded to three digits if that stays in the range.
fn round_middle(start: u64, end: u64) -> Span {
    let middle = start.midpoint(end);
    let unit = 10u64.pow(middle.max(1).ilog10().saturating_sub(2));
    Span((middle.saturating_add(unit / 2) / unit * unit).clamp(start, end))
}

/// Computes intervals, and caches what those of one curve share.
struct BandEstimator<'a> {
    freshness: &'a Freshness,
    largest_design_effect: OnceCell<f64>,
    /// Student's t, by degrees of freedom.
    critical_values: [OnceCell<f64>; BATCHES],
}

impl<'a> BandEstimator<'a> {
    fn new(freshness: &'a Freshness) -> BandEstimator<'a> {
        BandEstimator { freshness, largest_design_effect: OnceCell::new(), critical_values: Default::default() }
    }

    /// Returns `None` if fewer than two batches have reads of about this age.
    fn band(&self, age: Span) -> Option<Band> {
        let freshness = self.freshness;
        let counts @ [fresh, reads] = freshness.counts_at(age);
        if reads == 0 {
            return None;
        }
        if freshness.pairs() > 0 {
            let (low, high) = share::clopper_pearson(fresh as f64, reads as f64);
            return Some(Band { low, high, unit: SamplingUnit::Pairs });
        }

        let batches = freshness.batches_in(&freshness.ages_behind(age));
        let degrees_of_freedom @ 1.. = batches.iter().filter(|batch| batch[1] > 0).count().saturating_sub(1) else {
            return None;
        };
        // If all reads were fresh or all were stale, their correlation is unknown. Assume the largest at any age.
        let effect = share::design_effect(&batches)
            .unwrap_or_else(|| *self.largest_design_effect.get_or_init(|| freshness.largest_design_effect()));
        let critical_value = self.critical_values[degrees_of_freedom]
            .get_or_init(|| share::student_t_critical(share::TAIL, degrees_of_freedom));
        let (low, high) = share::of_clusters(counts, effect, *critical_value);
        Some(Band { low, high, unit: freshness.batch_unit() })
    }
}
