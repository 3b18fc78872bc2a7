//! t-visibility: the probability that a read returns the newest acknowledged write, by the time since its
//! acknowledgement (Bailis et al., "Probabilistically Bounded Staleness", §2.2).

use super::histogram::Histogram;
use super::share;
use crate::kernel::rng::derive;
use crate::kernel::time::{SimTime, Span};

/// The histogram whose cells bin read delays: exact below 64 ns, then 32 cells per octave.
type DelayHistogram = Histogram<6>;

/// The number of independent batches used to estimate variance.
const BATCHES: usize = 16;

/// An estimate of the fresh fraction widens its time range until it has this many reads.
pub const TARGET_READS_PER_ESTIMATE: u64 = 1_000;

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

/// The probability of a fresh read by time since the newest acknowledgement, in cells about 3 % wide.
///
/// If all reads belong to write-read pairs, only the pairs' thresholds are used, which have three significant digits.
#[derive(Clone, Debug, Default)]
pub struct Freshness {
    /// `[fresh, total]` reads per cell.
    cells: Vec<[u64; 2]>,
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
        let cell = DelayHistogram::cell(after.0);
        // Hash the time so that periodic workloads do not bias the batches.
        self.add_to_batch(cell, (derive(acked_at.0, 1) >> 60) as usize, [u64::from(fresh), 1]);
        self.add_cell(cell, [u64::from(fresh), 1]);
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
        self.add_counts(other);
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
        self.add_counts(other);
        for (cell, reads) in other.cells() {
            self.add_to_batch(cell, (seed % BATCHES as u64) as usize, reads);
        }
    }

    fn add_counts(&mut self, other: &Freshness) {
        self.thresholds.add(&other.thresholds);
        self.finite_pairs += other.finite_pairs;
        self.never_fresh_pairs += other.never_fresh_pairs;
        self.has_unpaired_reads |= other.has_unpaired_reads;
        self.cells.resize(self.cells.len().max(other.cells.len()), [0; 2]);
        for (total, addend) in self.cells.iter_mut().zip(&other.cells) {
            total[0] += addend[0];
            total[1] += addend[1];
        }
    }

    /// Returns the index and `[fresh, total]` reads of each non-empty cell. [`Freshness::add_cell`] restores them.
    pub fn cells(&self) -> impl Iterator<Item = (usize, [u64; 2])> {
        self.cells.iter().copied().enumerate().filter(|(_, cell)| cell[1] > 0)
    }

    /// Adds `[fresh, total]` reads to a cell.
    #[inline]
    pub fn add_cell(&mut self, cell: usize, reads: [u64; 2]) {
        if cell >= self.cells.len() {
            grow(&mut self.cells, cell + 1, [0; 2]);
        }
        self.cells[cell][0] += reads[0];
        self.cells[cell][1] += reads[1];
    }

    /// Returns the highest possible cell index.
    pub fn last_cell() -> usize {
        DelayHistogram::cell(u64::MAX)
    }

    /// Returns the number of reads.
    pub fn reads(&self) -> u64 {
        if self.pairs() > 0 {
            return self.pairs();
        }
        self.cells.iter().map(|cell| cell[1]).sum()
    }

    /// Returns a lower bound on the longest acknowledgement-to-read delay, in nanoseconds. Returns `None` for pairs,
    /// which cover all delays.
    pub(super) fn max_read_delay(&self) -> Option<f64> {
        if self.pairs() > 0 {
            return None;
        }
        self.cells().last().map(|(cell, _)| DelayHistogram::least(cell) as f64)
    }

    /// Returns whether every read was fresh, and would have been if sent earlier.
    pub(super) fn are_all_fresh(&self) -> bool {
        let has_threshold = self.never_fresh_pairs > 0 || self.thresholds.range().is_some_and(|(_, max)| max > 0);
        !has_threshold && self.cells.iter().all(|[fresh, reads]| fresh == reads)
    }

    /// Returns `[fresh, total]` reads that began about `after` the acknowledgement.
    ///
    /// Uses the narrowest interval with 1,000 reads, extending at most 10 % to either side (50 us near zero).
    pub fn around(&self, after: Span) -> [u64; 2] {
        if self.pairs() > 0 {
            let later = self.thresholds.count_from(after.0.saturating_add(1));
            return [self.finite_pairs - later, self.pairs()];
        }
        self.neighbourhood(after).0
    }

    /// Returns the confidence interval of [`Freshness::around`] at level [`share::LEVEL`] and its sampling unit, or
    /// `None` if fewer than two batches have reads.
    pub fn band(&self, after: Span) -> Option<(f64, f64, SamplingUnit)> {
        if self.pairs() > 0 {
            let [fresh, pairs] = self.around(after);
            let (low, high) = share::clopper_pearson(fresh as f64, pairs as f64);
            return Some((low, high, SamplingUnit::Pairs));
        }
        let (sum, cells) = self.neighbourhood(after);
        let batches =
            self.counts_by_batch(cells.start() >> Self::COARSE_SHIFT..(cells.end() >> Self::COARSE_SHIFT) + 1);
        let count = batches.iter().filter(|batch| batch[1] > 0).count();
        if count < 2 {
            return None;
        }
        // If all reads were fresh, their correlation is unknown: use the largest design effect at other delays.
        let max_effect = || {
            let others =
                (0..self.batches.len()).filter_map(|cell| share::design_effect(&self.counts_by_batch(cell..cell + 1)));
            others.fold(1.0, f64::max)
        };
        let effect = share::design_effect(&batches).unwrap_or_else(max_effect);
        let (low, high) = share::of_clusters(sum, effect, count);
        Some((low, high, if self.by_seed { SamplingUnit::Seeds } else { SamplingUnit::Writes }))
    }

    /// Sums each batch over a range of coarse cells.
    fn counts_by_batch(&self, cells: std::ops::Range<usize>) -> [[u64; 2]; BATCHES] {
        let mut sum = [[0; 2]; BATCHES];
        for cell in self.batches.iter().take(cells.end).skip(cells.start) {
            for (sum, batch) in sum.iter_mut().zip(cell) {
                *sum = [sum[0] + u64::from(batch[0]), sum[1] + u64::from(batch[1])];
            }
        }
        sum
    }

    /// Returns `[fresh, total]` reads near `after`, and the cells they come from.
    fn neighbourhood(&self, after: Span) -> ([u64; 2], std::ops::RangeInclusive<usize>) {
        let radius = (after.0 / 10).max(50_000);
        let middle = DelayHistogram::cell(after.0);
        let low = DelayHistogram::cell(after.0.saturating_sub(radius));
        let high = DelayHistogram::cell(after.0.saturating_add(radius));
        let counts_at = |cell: usize| self.cells.get(cell).copied().unwrap_or_default();
        let mut sum = counts_at(middle);
        // `fresh_at(0s)` uses only reads sent at the instant of the acknowledgement, if there are any.
        if after == Span::ZERO && sum[1] >= 10 {
            return (sum, middle..=middle);
        }
        let mut below = middle;
        let mut above = middle;
        while sum[1] < TARGET_READS_PER_ESTIMATE && (below > low || above < high) {
            if below > low {
                below -= 1;
                sum = add_counts_pairwise(sum, counts_at(below));
            }
            if above < high {
                above += 1;
                sum = add_counts_pairwise(sum, counts_at(above));
            }
        }
        (sum, below..=above)
    }

    /// Returns the smallest delay in nanoseconds, if any, from which reads are fresh with at least `probability`.
    /// Assumes that the probability never decreases (pool-adjacent-violators).
    pub fn visibility(&self, probability: f64) -> Option<f64> {
        if self.pairs() > 0 {
            let quantile = probability * self.pairs() as f64 / self.finite_pairs.max(1) as f64;
            return (quantile <= 1.0 && self.finite_pairs > 0)
                .then(|| self.thresholds.quantile(quantile, self.finite_pairs) as f64);
        }
        self.visibility_by_reads(probability)
    }

    /// Returns `[fresh, total]` reads in the cells between two delays, in nanoseconds.
    pub(super) fn counts_between(&self, from: f64, to: f64) -> [u64; 2] {
        let wanted = DelayHistogram::cell(from as u64)..=DelayHistogram::cell(to as u64);
        let mut sum = [0; 2];
        for (_, [fresh, reads]) in self.cells().filter(|(cell, _)| wanted.contains(cell)) {
            sum[0] += fresh;
            sum[1] += reads;
        }
        sum
    }

    /// Returns the longest read delay if even those reads are fresh with less than `probability`.
    pub(super) fn stale_until(&self, probability: f64) -> Option<f64> {
        let (last, _) = self.cells().last()?;
        if self.visibility_by_reads(probability).is_some() {
            return None;
        }
        Some(DelayHistogram::least(last) as f64)
    }

    fn visibility_by_reads(&self, probability: f64) -> Option<f64> {
        let mut pools: Vec<(usize, u64, u64)> = Vec::new();
        for (cell, [fresh, reads]) in self.cells() {
            pools.push((cell, fresh, reads));
            while let [.., (_, f1, n1), (_, f2, n2)] = pools[..]
                && u128::from(f1) * u128::from(n2) >= u128::from(f2) * u128::from(n1)
            {
                pools.pop();
                let last = pools.last_mut().expect("at least two pools existed");
                last.1 = f1 + f2;
                last.2 = n1 + n2;
            }
        }
        let found = pools.iter().find(|(_, fresh, reads)| *fresh as f64 >= probability * *reads as f64);
        // Use the cell's midpoint.
        found.map(|(cell, ..)| DelayHistogram::least(*cell).midpoint(DelayHistogram::least(*cell + 1) - 1) as f64)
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

fn add_counts_pairwise(left: [u64; 2], right: [u64; 2]) -> [u64; 2] {
    [left[0] + right[0], left[1] + right[1]]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_cover_all_delays_without_gaps() {
        let mut last = DelayHistogram::cell(0);
        for ns in 0..100_000u64 {
            let cell = DelayHistogram::cell(ns);
            assert!(cell == last || cell == last + 1, "cell {cell} after {last} at {ns}");
            assert!(DelayHistogram::least(cell) <= ns && ns < DelayHistogram::least(cell + 1));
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
        assert_eq!(freshness.around(Span::ZERO), [30, 40]);
    }

    #[test]
    fn pairs_determine_freshness_at_every_delay() {
        let mut freshness = Freshness::default();
        freshness.record(Span::ZERO, SimTime::ZERO, false);
        freshness.record_threshold(Threshold::From(Span::ZERO), 60);
        freshness.record_threshold(Threshold::From(Span::from_ms(5)), 39);
        freshness.record_threshold(Threshold::Never, 1);
        assert_eq!((freshness.reads(), freshness.around(Span::ZERO)), (100, [60, 100]));
        assert_eq!(freshness.around(Span::from_ms(4)), [60, 100]);
        assert_eq!(freshness.around(Span::from_ms(6)), [99, 100]);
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
        assert_eq!(restored.around(Span::from_ms(6)), [198, 200]);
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
        let [fresh, reads] = freshness.around(Span::from_ms(50));
        assert_eq!(fresh * 2, reads);
        assert!(reads >= 1_000);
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
            let (low, high, independent) = freshness.band(Span::from_ms(50)).expect("there are reads");
            assert!(low < 0.9 && 0.9 < high && independent == SamplingUnit::Writes);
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
        let (low, high, independent) = runs.band(Span::from_ms(50)).expect("eight runs have a variance");
        assert!(low < 0.905 && 0.905 < high && independent == SamplingUnit::Seeds, "{low} {high}");
    }
}
