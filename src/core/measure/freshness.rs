//! t-visibility: the probability that a read returns the newest acknowledged write, by the time since its
//! acknowledgement (Bailis et al., "Probabilistically Bounded Staleness", §2.2).

use super::histogram::Histogram;
use super::share;
use crate::kernel::rng::derive;
use crate::kernel::time::{SimTime, Span};

/// Times are told apart by the cells of this histogram: exact below 64 ns, then 32 cells per octave.
type Times = Histogram<6>;

/// The number of independent parts.
const PARTS: usize = 16;

/// The share of fresh reads at a time rests on the reads that are nearest to it, until it has so many.
pub const TARGET_READS_PER_ESTIMATE: u64 = 1_000;

/// The independent units of a confidence band.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Independent {
    /// Pairs of a write and a read, each with its own key: the band is exact.
    Pairs,
    /// Writes, each with all of its reads.
    Writes,
    /// Runs.
    Seeds,
}

impl Independent {
    /// The word in files.
    pub const fn word(self) -> &'static str {
        match self {
            Independent::Pairs => "pairs",
            Independent::Writes => "writes",
            Independent::Seeds => "seeds",
        }
    }
}

/// The delay after the acknowledgement from which on a read returns the write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Threshold {
    /// Reads that are sent after this delay are fresh.
    From(Span),
    /// No read is fresh: no replica that answers has the write.
    Never,
}

/// The probability of a fresh read by the time since the newest acknowledgement, in cells about 3 % wide. If all reads come
/// from groups that make pairs of a write and a read, only the thresholds of these count, which have three exact digits.
#[derive(Clone, Debug, Default)]
pub struct Freshness {
    /// Fresh reads and all reads, by cell.
    cells: Vec<[u64; 2]>,
    /// Fresh reads and all reads by coarser cell, split into independent parts whose variance determines the confidence
    /// of a share. All reads of one write are in one part, since they are correlated. If runs were added up, each run
    /// is in one part.
    parts: Vec<[[u32; 2]; PARTS]>,
    /// Whether the parts are runs.
    by_seed: bool,
    /// Thresholds of pairs, in nanoseconds.
    thresholds: Histogram<11>,
    /// The number of pairs with a threshold.
    some_day: u64,
    /// The number of pairs whose reads are never fresh.
    never: u64,
    /// Whether some reads are of clients that make no pairs, which the thresholds would hide.
    pub(super) has_unpaired_reads: bool,
}

impl Freshness {
    /// Four cells form a coarser one.
    const COARSER: u32 = 2;

    /// Adds a read that began `after` the newest acknowledgement of its key, which was at `acked_at`.
    #[inline]
    pub fn record(&mut self, after: Span, acked_at: SimTime, fresh: bool) {
        let cell = Times::cell(after.0);
        // Random bits derived from the time, so that no period of the workload has an effect.
        self.add_to_part(cell, (derive(acked_at.0, 1) >> 60) as usize, [u64::from(fresh), 1]);
        self.add_cell(cell, [u64::from(fresh), 1]);
    }

    fn add_to_part(&mut self, cell: usize, part: usize, [fresh, reads]: [u64; 2]) {
        let coarse = cell >> Self::COARSER;
        if coarse >= self.parts.len() {
            extend(&mut self.parts, coarse + 1, [[0; 2]; PARTS]);
        }
        let part = &mut self.parts[coarse][part];
        part[0] = part[0].saturating_add(fresh as u32);
        part[1] = part[1].saturating_add(reads as u32);
    }

    /// Adds pairs of a write and a read with the same threshold.
    #[inline]
    pub fn tried(&mut self, threshold: Threshold, pairs: u64) {
        match threshold {
            Threshold::From(after) => {
                self.thresholds.record_n(after.0, pairs);
                self.some_day += pairs;
            }
            Threshold::Never => self.never += pairs,
        }
    }

    /// All thresholds with the number of their pairs, to three digits; the least and the greatest are exact.
    /// [`Freshness::tried`] restores them.
    pub fn thresholds(&self) -> impl Iterator<Item = (Threshold, u64)> {
        let range = self.thresholds.range().unwrap_or_default();
        let some_day = self.thresholds.cells().flat_map(move |(least, greatest, pairs)| {
            let has_least = least <= range.0;
            let has_greatest = greatest >= range.1;
            let at = if has_least { range.0 } else { least };
            let last = u64::from(has_greatest && range.1 > at);
            let rest = pairs - last;
            let rows = [(at, rest), (range.1, last)];
            rows.into_iter().filter(|(_, pairs)| *pairs > 0).map(|(ns, pairs)| (Threshold::From(Span(ns)), pairs))
        });
        let never = if self.never > 0 { Some((Threshold::Never, self.never)) } else { None };
        let known = if self.has_unpaired_reads { None } else { Some(some_day.chain(never)) };
        known.into_iter().flatten()
    }

    /// Pairs of a write and a read.
    pub fn pairs(&self) -> u64 {
        if self.has_unpaired_reads { 0 } else { self.some_day + self.never }
    }

    /// Adds other reads of the same run.
    pub fn add(&mut self, other: &Freshness) {
        self.add_counts(other);
        self.parts.resize(self.parts.len().max(other.parts.len()), [[0; 2]; PARTS]);
        let mine = self.parts.as_flattened_mut().as_flattened_mut();
        for (mine, theirs) in mine.iter_mut().zip(other.parts.as_flattened().as_flattened()) {
            *mine = mine.saturating_add(*theirs);
        }
    }

    /// Adds the reads of another run. Neighbouring seeds are in different parts.
    pub fn add_run(&mut self, other: &Freshness, seed: u64) {
        self.by_seed = true;
        self.has_unpaired_reads |= other.pairs() == 0 && other.reads() > 0;
        self.add_counts(other);
        for (cell, reads) in other.cells() {
            self.add_to_part(cell, (seed % PARTS as u64) as usize, reads);
        }
    }

    fn add_counts(&mut self, other: &Freshness) {
        self.thresholds.add(&other.thresholds);
        self.some_day += other.some_day;
        self.never += other.never;
        self.has_unpaired_reads |= other.has_unpaired_reads;
        self.cells.resize(self.cells.len().max(other.cells.len()), [0; 2]);
        for (mine, theirs) in self.cells.iter_mut().zip(&other.cells) {
            mine[0] += theirs[0];
            mine[1] += theirs[1];
        }
    }

    /// Non-empty cells: index, fresh reads, all reads. [`Freshness::add_cell`] restores them.
    pub fn cells(&self) -> impl Iterator<Item = (usize, [u64; 2])> {
        self.cells.iter().copied().enumerate().filter(|(_, cell)| cell[1] > 0)
    }

    /// Adds reads to a cell: fresh ones, and all.
    #[inline]
    pub fn add_cell(&mut self, cell: usize, reads: [u64; 2]) {
        if cell >= self.cells.len() {
            extend(&mut self.cells, cell + 1, [0; 2]);
        }
        self.cells[cell][0] += reads[0];
        self.cells[cell][1] += reads[1];
    }

    /// The index of the last cell.
    pub fn last_cell() -> usize {
        Times::cell(u64::MAX)
    }

    /// The number of reads.
    pub fn reads(&self) -> u64 {
        if self.pairs() > 0 {
            return self.pairs();
        }
        self.cells.iter().map(|cell| cell[1]).sum()
    }

    /// How long after an acknowledgement the latest read began, at least, in nanoseconds. `None` for pairs, which tell of
    /// all times.
    pub(super) fn max_read_delay(&self) -> Option<f64> {
        if self.pairs() > 0 {
            return None;
        }
        self.cells().last().map(|(cell, _)| Times::least(cell) as f64)
    }

    /// Whether no read was stale, nor would have been if it had begun earlier.
    pub(super) fn are_all_fresh(&self) -> bool {
        let has_threshold = self.never > 0 || self.thresholds.range().is_some_and(|(_, greatest)| greatest > 0);
        !has_threshold && self.cells.iter().all(|[fresh, reads]| fresh == reads)
    }

    /// Fresh reads and all reads that began about this long after the acknowledgement: the narrowest interval around
    /// that time with a thousand reads, at most a tenth of it to either side (50 us near zero).
    pub fn around(&self, after: Span) -> [u64; 2] {
        if self.pairs() > 0 {
            let later = self.thresholds.count_from(after.0.saturating_add(1));
            return [self.some_day - later, self.pairs()];
        }
        self.stretch(after).0
    }

    /// The confidence interval of [`Freshness::around`] at level [`share::LEVEL`], and its independent units. `None` if
    /// only one part has reads.
    pub fn band(&self, after: Span) -> Option<(f64, f64, Independent)> {
        if self.pairs() > 0 {
            let [fresh, pairs] = self.around(after);
            let (low, high) = share::exact(fresh as f64, pairs as f64);
            return Some((low, high, Independent::Pairs));
        }
        let (sum, cells) = self.stretch(after);
        let parts = self.parts_of(cells.start() >> Self::COARSER..(cells.end() >> Self::COARSER) + 1);
        let count = parts.iter().filter(|part| part[1] > 0).count();
        if count < 2 {
            return None;
        }
        // If all reads were fresh, their correlation is unknown: use the greatest one at other times.
        let most = || {
            let others = (0..self.parts.len()).filter_map(|at| share::design_effect(&self.parts_of(at..at + 1)));
            others.fold(1.0, f64::max)
        };
        let effect = share::design_effect(&parts).unwrap_or_else(most);
        let (low, high) = share::of_clusters(sum, effect, count);
        Some((low, high, if self.by_seed { Independent::Seeds } else { Independent::Writes }))
    }

    /// Reads of some coarser cells by part.
    fn parts_of(&self, cells: std::ops::Range<usize>) -> [[u64; 2]; PARTS] {
        let mut sum = [[0; 2]; PARTS];
        for cell in self.parts.iter().take(cells.end).skip(cells.start) {
            for (sum, part) in sum.iter_mut().zip(cell) {
                *sum = [sum[0] + u64::from(part[0]), sum[1] + u64::from(part[1])];
            }
        }
        sum
    }

    /// Fresh reads and all reads about that time, and the cells that they are of.
    fn stretch(&self, after: Span) -> ([u64; 2], std::ops::RangeInclusive<usize>) {
        let reach = (after.0 / 10).max(50_000);
        let middle = Times::cell(after.0);
        let low = Times::cell(after.0.saturating_sub(reach));
        let high = Times::cell(after.0.saturating_add(reach));
        let at = |cell: usize| self.cells.get(cell).copied().unwrap_or_default();
        let mut sum = at(middle);
        // `fresh_at(0s)` uses only reads sent at the instant of the acknowledgement, if there are any.
        if after == Span::ZERO && sum[1] >= 10 {
            return (sum, middle..=middle);
        }
        let mut below = middle;
        let mut above = middle;
        while sum[1] < TARGET_READS_PER_ESTIMATE && (below > low || above < high) {
            if below > low {
                below -= 1;
                sum = plus(sum, at(below));
            }
            if above < high {
                above += 1;
                sum = plus(sum, at(above));
            }
        }
        (sum, below..=above)
    }

    /// The smallest time from which on reads are fresh with at least this probability, in nanoseconds, under the
    /// assumption that the probability never decreases (pool-adjacent-violators). `None` if there is none.
    pub fn visibility(&self, chance: f64) -> Option<f64> {
        if self.pairs() > 0 {
            let share = chance * self.pairs() as f64 / self.some_day.max(1) as f64;
            return (share <= 1.0 && self.some_day > 0).then(|| self.thresholds.quantile(share, self.some_day) as f64);
        }
        self.visibility_by_reads(chance)
    }

    /// Fresh reads and all reads in the cells from one time to another, in nanoseconds.
    pub(super) fn counts_between(&self, from: f64, to: f64) -> [u64; 2] {
        let wanted = Times::cell(from as u64)..=Times::cell(to as u64);
        let mut sum = [0; 2];
        for (_, [fresh, reads]) in self.cells().filter(|(cell, _)| wanted.contains(cell)) {
            sum[0] += fresh;
            sum[1] += reads;
        }
        sum
    }

    /// The time of the latest read, if even the latest reads are fresh with less than this probability.
    pub(super) fn stale_until(&self, chance: f64) -> Option<f64> {
        let (last, _) = self.cells().last()?;
        if self.visibility_by_reads(chance).is_some() {
            return None;
        }
        Some(Times::least(last) as f64)
    }

    fn visibility_by_reads(&self, chance: f64) -> Option<f64> {
        let mut pools: Vec<(usize, u64, u64)> = Vec::new();
        for (cell, [fresh, reads]) in self.cells() {
            pools.push((cell, fresh, reads));
            while let [.., (_, f1, n1), (_, f2, n2)] = pools[..]
                && u128::from(f1) * u128::from(n2) >= u128::from(f2) * u128::from(n1)
            {
                pools.pop();
                let last = pools.last_mut().expect("two were there");
                last.1 = f1 + f2;
                last.2 = n1 + n2;
            }
        }
        let found = pools.iter().find(|(_, fresh, reads)| *fresh as f64 >= chance * *reads as f64);
        // The middle of the cell.
        found.map(|(cell, ..)| Times::least(*cell).midpoint(Times::least(*cell + 1) - 1) as f64)
    }
}

/// Lengthens a list of cells, with room for half as many again: later reads mostly come later after their write, and
/// would have the list copied.
#[cold]
fn extend<T: Clone>(cells: &mut Vec<T>, length: usize, empty: T) {
    if length > cells.capacity() {
        cells.reserve_exact(length + length / 2 - cells.len());
    }
    cells.resize(length, empty);
}

fn plus(left: [u64; 2], right: [u64; 2]) -> [u64; 2] {
    [left[0] + right[0], left[1] + right[1]]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_tile_the_time() {
        let mut last = Times::cell(0);
        for ns in 0..100_000u64 {
            let cell = Times::cell(ns);
            assert!(cell == last || cell == last + 1, "cell {cell} after {last} at {ns}");
            assert!(Times::least(cell) <= ns && ns < Times::least(cell + 1));
            last = cell;
        }
    }

    #[test]
    fn reads_at_the_instant_of_the_ack_stand_for_themselves() {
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
    fn pairs_tell_for_every_time_whether_they_would_have_been_fresh() {
        let mut freshness = Freshness::default();
        freshness.record(Span::ZERO, SimTime::ZERO, false);
        freshness.tried(Threshold::From(Span::ZERO), 60);
        freshness.tried(Threshold::From(Span::from_ms(5)), 39);
        freshness.tried(Threshold::Never, 1);
        assert_eq!((freshness.reads(), freshness.around(Span::ZERO)), (100, [60, 100]));
        assert_eq!(freshness.around(Span::from_ms(4)), [60, 100]);
        assert_eq!(freshness.around(Span::from_ms(6)), [99, 100]);
        assert_eq!(freshness.visibility(0.6), Some(0.0));
        let at = freshness.visibility(0.99).expect("99 of 100 are fresh some day");
        assert!((5e6..5.01e6).contains(&at), "{at}");
        assert_eq!(freshness.visibility(0.999), None);
        let mut again = Freshness::default();
        for (threshold, pairs) in freshness.thresholds() {
            again.tried(threshold, pairs);
        }
        assert!(freshness.thresholds().eq(again.thresholds()) && again.pairs() == 100);
        again.add(&freshness);
        assert_eq!(again.around(Span::from_ms(6)), [198, 200]);
    }

    #[test]
    fn visibility_is_where_reads_become_fresh() {
        let mut freshness = Freshness::default();
        for ms in 0..200u64 {
            for read in 0..100 {
                // Half of the reads are fresh before 100 ms, all of them after.
                freshness.record(Span::from_ms(ms), SimTime(read), ms >= 100 || read % 2 == 0);
            }
        }
        let at = freshness.visibility(0.99).expect("they become fresh") / 1e6;
        assert!((at - 100.0).abs() < 5.0, "{at}");
        let [fresh, reads] = freshness.around(Span::from_ms(50));
        assert_eq!(fresh * 2, reads);
        assert!(reads >= 1_000);
        assert_eq!(freshness.visibility(0.4), Some(0.0));
    }

    #[test]
    fn a_band_knows_that_reads_of_one_write_share_its_fate() {
        // A thousand writes, ten of which are seen late, by nobody or by all.
        let band = |reads: u64| {
            let mut freshness = Freshness::default();
            for write in 0..10_000 / reads {
                for _ in 0..reads {
                    freshness.record(Span::from_ms(50), SimTime(write * 1_000_000), write % 10 != 3);
                }
            }
            let (low, high, independent) = freshness.band(Span::from_ms(50)).expect("there are reads");
            assert!(low < 0.9 && 0.9 < high && independent == Independent::Writes);
            high - low
        };
        let (alone, together) = (band(1), band(20));
        assert!((3.0..6.5).contains(&(together / alone)), "20 reads a write: {together}, one: {alone}");
        // Over seeds a run is one part, whatever its writes say; one run alone has no spread.
        let mut runs = Freshness::default();
        for seed in 1..=8u64 {
            let mut run = Freshness::default();
            for read in 0..100 {
                run.record(Span::from_ms(50), SimTime(read), read % 100 >= 5 + seed);
            }
            runs.add_run(&run, seed);
            assert_eq!(runs.band(Span::from_ms(50)).is_some(), seed > 1);
        }
        let (low, high, independent) = runs.band(Span::from_ms(50)).expect("eight runs have a spread");
        assert!(low < 0.905 && 0.905 < high && independent == Independent::Seeds, "{low} {high}");
    }
}
