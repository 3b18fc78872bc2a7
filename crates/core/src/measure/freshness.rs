//! Counts fresh reads by their *age*, the time since the key's newest acknowledgement (Bailis et al., "Probabilistically
//! Bounded Staleness", §2.2). `freshness_curve` and `visibility` derive all estimates from these counts.

use std::ops::RangeInclusive;

use super::histogram::Histogram;
use super::share;
use crate::kernel::rng::derive;
use crate::kernel::time::{SimTime, Span};

/// The histogram whose cells bin the ages of reads: exact below 64 ns, then 32 cells per octave.
pub(super) type AgeHistogram = Histogram<6>;

/// The number of independent batches used to estimate variance.
pub(super) const BATCHES: usize = 16;

/// The unit that a confidence band treats as independent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SamplingUnit {
    /// Write-read pairs, each on its own key. The band is exact.
    Pairs,
    /// Writes, each with all of its reads.
    Writes,
    /// Whole runs.
    Seeds,
}

impl SamplingUnit {
    /// Returns the name used in result files.
    pub const fn word(self) -> &'static str {
        match self {
            SamplingUnit::Pairs => "pairs",
            SamplingUnit::Writes => "writes",
            SamplingUnit::Seeds => "seeds",
        }
    }
}

/// The minimum delay after the acknowledgement at which a read returns the write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Threshold {
    /// Reads that are sent after this delay are fresh.
    From(Span),
    /// No read is fresh: no responding replica has the write.
    Never,
}

/// The reads in one cell of ages.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct AgeCell {
    /// The fresh reads among `reads`.
    pub fresh: u64,
    /// The number of reads.
    pub reads: u64,
    /// The age in nanoseconds, if there are several reads and all have the same, as with a constant `read_after`.
    pub fixed_age: Option<u64>,
}

impl AgeCell {
    #[inline]
    fn add(&mut self, other: AgeCell) {
        if self.reads == 0 {
            self.fixed_age = other.fixed_age;
        } else if self.fixed_age != other.fixed_age {
            self.fixed_age = None;
        }
        self.fresh += other.fresh;
        self.reads += other.reads;
    }
}

/// The fresh and total reads by age, in cells about 3 % wide.
///
/// If all reads belong to write-read pairs, only the pairs' thresholds are used, which have three significant digits.
#[derive(Clone, Debug, Default)]
pub struct Freshness {
    /// A cell with one read also has its `fixed_age`, which [`Freshness::cells`] hides.
    cells: Vec<AgeCell>,
    /// The age of the oldest stale read in nanoseconds.
    oldest_stale: Option<u64>,
    /// `[fresh, total]` reads per coarse cell, split into independent batches whose variance determines the confidence
    /// interval. All reads of one write are correlated, so they share a batch. When runs are merged, each run stays in
    /// one batch.
    batches: Vec<[[u32; 2]; BATCHES]>,
    /// Whether batches are assigned by seed.
    by_seed: bool,
    /// Pair thresholds, in nanoseconds.
    thresholds: Histogram<11>,
    /// The number of pairs with a finite threshold.
    finite_pairs: u64,
    never_fresh_pairs: u64,
    /// Whether some reads belong to no pair, so that the thresholds would omit them.
    pub(super) has_unpaired_reads: bool,
}

impl Freshness {
    /// Four cells form one coarse cell.
    const COARSE_SHIFT: u32 = 2;

    /// Records a read that began `after` the key's newest acknowledgement, at `acked_at`.
    #[inline]
    pub fn record(&mut self, after: Span, acked_at: SimTime, fresh: bool) {
        let cell = AgeHistogram::cell(after.0);
        // Hash the time so that periodic workloads do not bias the batches.
        self.add_to_batch(cell, (derive(acked_at.0, 1) >> 60) as usize, [u64::from(fresh), 1]);
        self.cell_mut(cell).add(AgeCell { fresh: fresh.into(), reads: 1, fixed_age: Some(after.0) });
        if !fresh {
            self.oldest_stale = self.oldest_stale.max(Some(after.0));
        }
    }

    #[inline]
    fn cell_mut(&mut self, cell: usize) -> &mut AgeCell {
        if cell >= self.cells.len() {
            grow(&mut self.cells, cell + 1, AgeCell::default());
        }
        &mut self.cells[cell]
    }

    fn add_to_batch(&mut self, cell: usize, batch: usize, [fresh, reads]: [u64; 2]) {
        let coarse = cell >> Self::COARSE_SHIFT;
        if coarse >= self.batches.len() {
            grow(&mut self.batches, coarse + 1, [[0; 2]; BATCHES]);
        }
        let batch = &mut self.batches[coarse][batch];
        batch[0] = batch[0].saturating_add(fresh as u32);
        batch[1] = batch[1].saturating_add(reads as u32);
    }

    /// Records `pairs` write-read pairs with the same threshold.
    #[inline]
    pub fn record_threshold(&mut self, threshold: Threshold, pairs: u64) {
        match threshold {
            Threshold::From(after) => {
                self.thresholds.record_n(after.0, pairs);
                self.finite_pairs += pairs;
            }
            Threshold::Never => self.never_fresh_pairs += pairs,
        }
    }

    /// Returns each threshold, to three digits, with its pair count; the minimum and maximum are exact.
    /// [`Freshness::record_threshold`] restores them.
    pub fn thresholds(&self) -> impl Iterator<Item = (Threshold, u64)> {
        let range = self.thresholds.range().unwrap_or_default();
        let finite = self.thresholds.cells().flat_map(move |(low, high, pairs)| {
            let has_min = low <= range.0;
            let has_max = high >= range.1;
            let value = if has_min { range.0 } else { low };
            let pairs_at_max = u64::from(has_max && range.1 > value);
            let rest = pairs - pairs_at_max;
            let rows = [(value, rest), (range.1, pairs_at_max)];
            rows.into_iter().filter(|(_, pairs)| *pairs > 0).map(|(ns, pairs)| (Threshold::From(Span(ns)), pairs))
        });
        let never = if self.never_fresh_pairs > 0 { Some((Threshold::Never, self.never_fresh_pairs)) } else { None };
        let all_rows = if self.has_unpaired_reads { None } else { Some(finite.chain(never)) };
        all_rows.into_iter().flatten()
    }

    /// Returns the number of write-read pairs, or 0 if some reads are unpaired.
    pub fn pairs(&self) -> u64 {
        if self.has_unpaired_reads { 0 } else { self.finite_pairs + self.never_fresh_pairs }
    }

    /// Merges reads from the same run.
    pub fn add(&mut self, other: &Freshness) {
        self.add_pairs_and_ages(other);
        self.cells.resize(self.cells.len().max(other.cells.len()), AgeCell::default());
        for (total, addend) in self.cells.iter_mut().zip(&other.cells).filter(|(_, addend)| addend.reads > 0) {
            total.add(*addend);
        }
        self.batches.resize(self.batches.len().max(other.batches.len()), [[0; 2]; BATCHES]);
        let totals = self.batches.as_flattened_mut().as_flattened_mut();
        for (total, addend) in totals.iter_mut().zip(other.batches.as_flattened().as_flattened()) {
            *total = total.saturating_add(*addend);
        }
    }

    /// Merges reads from another run. Consecutive seeds go to different batches.
    pub fn add_run(&mut self, other: &Freshness, seed: u64) {
        self.by_seed = true;
        self.has_unpaired_reads |= other.pairs() == 0 && other.reads() > 0;
        self.add_pairs_and_ages(other);
        for (index, cell) in other.cells() {
            self.cell_mut(index).add(cell);
            self.add_to_batch(index, (seed % BATCHES as u64) as usize, [cell.fresh, cell.reads]);
        }
    }

    fn add_pairs_and_ages(&mut self, other: &Freshness) {
        self.thresholds.add(&other.thresholds);
        self.finite_pairs += other.finite_pairs;
        self.never_fresh_pairs += other.never_fresh_pairs;
        self.has_unpaired_reads |= other.has_unpaired_reads;
        self.oldest_stale = self.oldest_stale.max(other.oldest_stale);
    }

    /// Returns each non-empty cell with its index. [`Freshness::add_cell`] restores them.
    pub fn cells(&self) -> impl Iterator<Item = (usize, AgeCell)> {
        let filled = self.cells.iter().enumerate().filter(|(_, cell)| cell.reads > 0);
        filled.map(|(index, cell)| (index, AgeCell { fixed_age: cell.fixed_age.filter(|_| cell.reads > 1), ..*cell }))
    }

    /// Adds `[fresh, total]` reads to a cell. Its stale reads count as being of its greatest age, until
    /// [`Freshness::set_oldest_stale`] gives the exact one.
    pub fn add_cell(&mut self, cell: usize, [fresh, reads]: [u64; 2]) {
        self.cell_mut(cell).add(AgeCell { fresh, reads, fixed_age: None });
        if fresh < reads {
            let end = if cell < Freshness::last_cell() { AgeHistogram::least(cell + 1) - 1 } else { u64::MAX };
            self.oldest_stale = self.oldest_stale.max(Some(end));
        }
    }

    /// Records that all reads in the cell of `age` have exactly this age. Returns `None` if the cell has no reads.
    pub fn set_fixed_age(&mut self, age: u64) -> Option<()> {
        self.cells.get_mut(AgeHistogram::cell(age)).filter(|cell| cell.reads > 0)?.fixed_age = Some(age);
        Some(())
    }

    /// Returns the age of the oldest stale read in nanoseconds.
    pub fn oldest_stale(&self) -> Option<u64> {
        self.oldest_stale
    }

    /// Sets the exact age of the oldest stale read. Returns `None` if that read is in another cell.
    pub fn set_oldest_stale(&mut self, age: u64) -> Option<()> {
        *self.oldest_stale.as_mut().filter(|oldest| AgeHistogram::cell(**oldest) == AgeHistogram::cell(age))? = age;
        Some(())
    }

    /// Returns the highest possible cell index.
    pub fn last_cell() -> usize {
        AgeHistogram::cell(u64::MAX)
    }

    /// Returns the number of reads.
    pub fn reads(&self) -> u64 {
        if self.pairs() > 0 {
            return self.pairs();
        }
        self.cells.iter().map(|cell| cell.reads).sum()
    }

    /// Returns whether every read was fresh, and would have been if sent earlier.
    pub(super) fn are_all_fresh(&self) -> bool {
        let has_threshold = self.never_fresh_pairs > 0 || self.thresholds.range().is_some_and(|(_, max)| max > 0);
        !has_threshold && self.oldest_stale.is_none()
    }

    /// Returns the number of pairs whose read would be fresh at `age`.
    pub(super) fn fresh_pairs_at(&self, age: Span) -> u64 {
        self.finite_pairs - self.thresholds.count_from(age.0.saturating_add(1))
    }

    /// Returns the `q`-quantile of the pairs' thresholds in nanoseconds, or `None` if too many are never fresh.
    pub(super) fn threshold_quantile(&self, q: f64) -> Option<u64> {
        let among_finite = q * self.pairs() as f64 / self.finite_pairs.max(1) as f64;
        (among_finite <= 1.0 && self.finite_pairs > 0)
            .then(|| self.thresholds.quantile(among_finite, self.finite_pairs))
    }

    /// Returns the `[fresh, total]` reads in the cells that overlap `ages`.
    pub(super) fn counts_in(&self, ages: &RangeInclusive<u64>) -> [u64; 2] {
        let cells = self.cells.iter().take(AgeHistogram::cell(*ages.end()) + 1).skip(AgeHistogram::cell(*ages.start()));
        cells.fold([0; 2], |[fresh, reads], cell| [fresh + cell.fresh, reads + cell.reads])
    }

    /// Returns each batch's `[fresh, total]` reads in the coarse cells that overlap `ages`.
    pub(super) fn batches_in(&self, ages: &RangeInclusive<u64>) -> [[u64; 2]; BATCHES] {
        let [first, last] = [ages.start(), ages.end()].map(|age| AgeHistogram::cell(*age) >> Self::COARSE_SHIFT);
        let mut sums = [[0; 2]; BATCHES];
        for cell in self.batches.iter().take(last + 1).skip(first) {
            for (sum, batch) in sums.iter_mut().zip(cell) {
                *sum = [sum[0] + u64::from(batch[0]), sum[1] + u64::from(batch[1])];
            }
        }
        sums
    }

    /// Returns the largest design effect of any coarse cell, and at least 1.
    pub(super) fn largest_design_effect(&self) -> f64 {
        let cells = self.batches.iter().map(|cell| cell.map(|batch| batch.map(u64::from)));
        cells.filter_map(|batches| share::design_effect(&batches)).fold(1.0, f64::max)
    }

    /// Returns what stays together in one batch.
    pub(super) fn batch_unit(&self) -> SamplingUnit {
        if self.by_seed { SamplingUnit::Seeds } else { SamplingUnit::Writes }
    }
}

/// Grows `cells` with 50 % spare capacity. Read delays tend to increase during a run, which would otherwise cause
/// repeated copying.
#[cold]
fn grow<T: Clone>(cells: &mut Vec<T>, length: usize, empty: T) {
    if length > cells.capacity() {
        cells.reserve_exact(length + length / 2 - cells.len());
    }
    cells.resize(length, empty);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measure::freshness_curve::Band;

    #[test]
    fn cells_cover_all_delays_without_gaps() {
        let mut last = AgeHistogram::cell(0);
        for ns in 0..100_000u64 {
            let cell = AgeHistogram::cell(ns);
            assert!(cell == last || cell == last + 1, "cell {cell} after {last} at {ns}");
            assert!(AgeHistogram::least(cell) <= ns && ns < AgeHistogram::least(cell + 1));
            last = cell;
        }
    }

    #[test]
    fn zero_delay_estimate_uses_only_zero_delay_reads() {
        let mut freshness = Freshness::default();
        for read in 0..40 {
            freshness.record(Span::ZERO, SimTime(read), read % 4 != 0);
        }
        for read in 0..400 {
            freshness.record(Span(100 * read + 1), SimTime(read), true);
        }
        assert_eq!(freshness.counts_at(Span::ZERO), [30, 40]);
    }

    #[test]
    fn pairs_determine_freshness_at_every_delay() {
        let mut freshness = Freshness::default();
        freshness.record(Span::ZERO, SimTime::ZERO, false);
        freshness.record_threshold(Threshold::From(Span::ZERO), 60);
        freshness.record_threshold(Threshold::From(Span::from_ms(5)), 39);
        freshness.record_threshold(Threshold::Never, 1);
        assert_eq!((freshness.reads(), freshness.counts_at(Span::ZERO)), (100, [60, 100]));
        assert_eq!(freshness.counts_at(Span::from_ms(4)), [60, 100]);
        assert_eq!(freshness.counts_at(Span::from_ms(6)), [99, 100]);
        assert_eq!(freshness.visibility(0.6), Some(0.0));
        let delay = freshness.visibility(0.99).expect("99 of 100 become fresh");
        assert!((5e6..5.01e6).contains(&delay), "{delay}");
        assert_eq!(freshness.visibility(0.999), None);
        let mut restored = Freshness::default();
        for (threshold, pairs) in freshness.thresholds() {
            restored.record_threshold(threshold, pairs);
        }
        assert!(freshness.thresholds().eq(restored.thresholds()) && restored.pairs() == 100);
        restored.add(&freshness);
        assert_eq!(restored.counts_at(Span::from_ms(6)), [198, 200]);
    }

    #[test]
    fn visibility_is_delay_at_which_reads_become_fresh() {
        let mut freshness = Freshness::default();
        for ms in 0..200u64 {
            for read in 0..100 {
                // Half of the reads are fresh before 100 ms, all of them after.
                freshness.record(Span::from_ms(ms), SimTime(read), ms >= 100 || read % 2 == 0);
            }
        }
        let delay = freshness.visibility(0.99).expect("reads become fresh") / 1e6;
        assert!((delay - 100.0).abs() < 5.0, "{delay}");
        let [fresh, reads] = freshness.counts_at(Span::from_ms(50));
        assert_eq!(fresh * 2, reads);
        assert_eq!(freshness.visibility(0.4), Some(0.0));
    }

    #[test]
    fn band_widens_for_correlated_reads() {
        // 10,000 reads. Every tenth write is missed by all of its reads.
        let band = |reads: u64| {
            let mut freshness = Freshness::default();
            for write in 0..10_000 / reads {
                for _ in 0..reads {
                    freshness.record(Span::from_ms(50), SimTime(write * 1_000_000), write % 10 != 3);
                }
            }
            let Band { low, high, unit } = freshness.band(Span::from_ms(50)).expect("there are reads");
            assert!(low < 0.9 && 0.9 < high && unit == SamplingUnit::Writes);
            high - low
        };
        let (uncorrelated, correlated) = (band(1), band(20));
        assert!(
            (3.0..6.5).contains(&(correlated / uncorrelated)),
            "20 reads per write: {correlated}, one: {uncorrelated}"
        );
        // Across seeds, each run is one batch, so a single run has no variance.
        let mut runs = Freshness::default();
        for seed in 1..=8u64 {
            let mut run = Freshness::default();
            for read in 0..100 {
                run.record(Span::from_ms(50), SimTime(read), read % 100 >= 5 + seed);
            }
            runs.add_run(&run, seed);
            assert_eq!(runs.band(Span::from_ms(50)).is_some(), seed > 1);
        }
        let Band { low, high, unit } = runs.band(Span::from_ms(50)).expect("eight runs have a variance");
        assert!(low < 0.905 && 0.905 < high && unit == SamplingUnit::Seeds, "{low} {high}");
    }
}
