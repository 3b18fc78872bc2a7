//! A histogram for values of every operation: an array of counts, without search, and without allocation after the
//! least and the greatest value.
//!
//! Its cells are those of an HDR histogram with values from 1 on: exact below 2^B, then 2^(B-1) cells per octave. With
//! B = 11 that is a precision of three digits. Values within a cell count as evenly distributed: the upper end of the
//! cell would be too high on average, and two settings whose quantiles share a cell would appear equal. The
//! exception is a cell that a constant fills: see `spike`.

/// Greater values are limited to this: 146 years in nanoseconds.
pub const LARGEST: u64 = 1 << 62;

/// Cells that searches pass together.
const BLOCK: usize = 8;

/// So many values are listed before the array is made. Clearing arrays would take a tenth of a short run.
const FEW: usize = 512;

/// Counts by cell. Half the sub-buckets of an HDR histogram's cells are enough above the first: B is their number's
/// logarithm.
#[derive(Clone, Debug, Default)]
pub struct Histogram<const B: u32> {
    /// Of a run of cells from `first` on. All cells take 434 kB, and most histograms need a hundredth of them.
    counts: Vec<u64>,
    first: usize,
    /// Cells and counts in any order, while there is no array.
    few: Vec<(usize, u64)>,
    /// The least and the greatest value, none above [`LARGEST`].
    range: Option<(u64, u64)>,
}

impl<const B: u32> Histogram<B> {
    const HALF: u64 = 1 << (B - 1);

    /// The number of a value's cell.
    #[inline]
    pub const fn cell(value: u64) -> usize {
        // Zero leading bits beyond those of the exact range; values of the exact range have none to give away.
        let octave = (u64::BITS - (value | (Self::HALF * 2 - 1)).leading_zeros()) - B;
        ((octave as usize) << (B - 1)) + (value >> octave) as usize
    }

    /// The least value of a cell.
    pub fn least(cell: usize) -> u64 {
        let cell = cell as u64;
        let octave = (cell >> (B - 1)).saturating_sub(1);
        (cell - (octave << (B - 1))) << octave
    }

    /// Adds one value; larger ones than [`LARGEST`] count as that.
    #[inline(always)]
    pub fn record(&mut self, value: u64) {
        self.record_n(value, 1);
    }

    /// Adds equal values.
    #[inline(always)]
    pub fn record_n(&mut self, value: u64, count: u64) {
        let value = value.min(LARGEST);
        let cell = Self::cell(value);
        match self.counts.get_mut(cell.wrapping_sub(self.first)) {
            Some(known) => *known += count,
            None => self.add_elsewhere(cell, count),
        }
        match &mut self.range {
            Some((least, _)) if value < *least => *least = value,
            Some((_, greatest)) if value > *greatest => *greatest = value,
            Some(_) => {}
            None => self.range = Some((value, value)),
        }
    }

    /// Counts in a cell that the array does not have.
    #[cold]
    fn add_elsewhere(&mut self, cell: usize, count: u64) {
        if self.counts.is_empty() && self.few.len() < FEW {
            if self.few.capacity() == 0 {
                self.few.reserve_exact(FEW / 8);
            }
            return self.few.push((cell, count));
        }
        self.make_room(cell..cell + 1);
        self.counts[cell - self.first] += count;
    }

    /// Extends the array to these cells, with a margin so that this is rare.
    #[cold]
    fn make_room(&mut self, cells: std::ops::Range<usize>) {
        let margin = Self::HALF as usize / 4;
        let cells = self.few.iter().fold(cells, |cells, &(cell, _)| cells.start.min(cell)..cells.end.max(cell + 1));
        let old = if self.counts.is_empty() { cells.clone() } else { self.first..self.first + self.counts.len() };
        // An array that grows again and again is copied only a few times.
        let more = self.counts.len() / 2;
        let first = if cells.start < old.start { cells.start.min(old.start.saturating_sub(more)) } else { old.start };
        let end = if cells.end > old.end { cells.end.max(old.end + more) } else { old.end };
        let first = first / margin * margin;
        let end = end.next_multiple_of(margin);
        let mut counts = vec![0; end - first];
        counts[old.start - first..][..self.counts.len()].copy_from_slice(&self.counts);
        for (cell, count) in std::mem::take(&mut self.few) {
            counts[cell - first] += count;
        }
        self.counts = counts;
        self.first = first;
    }

    /// The range of cells that may be non-empty.
    fn touched(&self) -> std::ops::Range<usize> {
        self.range.map_or(0..0, |(least, greatest)| Self::cell(least)..Self::cell(greatest) + 1)
    }

    /// Adds all values of another histogram.
    pub fn add(&mut self, other: &Histogram<B>) {
        let Some((least, greatest)) = other.range else { return };
        if self.counts.is_empty() && self.few.len() + other.few.len() <= 4 * FEW {
            self.few.extend_from_slice(&other.few);
        } else {
            for &(cell, count) in &other.few {
                match self.counts.get_mut(cell.wrapping_sub(self.first)) {
                    Some(known) => *known += count,
                    None => self.add_elsewhere(cell, count),
                }
            }
        }
        if !other.counts.is_empty() {
            let cells = other.touched();
            if cells.start < self.first || cells.end > self.first + self.counts.len() {
                self.make_room(cells.clone());
            }
            for (mine, theirs) in self.counts[cells.start - self.first..]
                .iter_mut()
                .zip(&other.counts[cells.start - other.first..][..cells.len()])
            {
                *mine = mine.wrapping_add(*theirs);
            }
        }
        let (mine_least, mine_greatest) = self.range.unwrap_or((least, greatest));
        self.range = Some((least.min(mine_least), greatest.max(mine_greatest)));
    }

    /// Removes all values, but keeps the memory.
    pub fn clear(&mut self) {
        let touched = if self.counts.is_empty() { 0..0 } else { self.touched() };
        self.few.clear();
        self.counts[touched.start.saturating_sub(self.first)..][..touched.len()].fill(0);
        self.range = None;
    }

    /// The least and the greatest value; `None` without values.
    pub fn range(&self) -> Option<(u64, u64)> {
        self.range
    }

    /// The least and the greatest value of the cell of `value`.
    pub fn bounds(value: u64) -> (u64, u64) {
        let cell = Self::cell(value.min(LARGEST));
        (Self::least(cell), Self::least(cell + 1) - 1)
    }

    /// Non-empty cells: least value, greatest value, count.
    pub fn cells(&self) -> impl Iterator<Item = (u64, u64, u64)> {
        self.filled().into_iter().map(|(cell, count)| (Self::least(cell), Self::least(cell + 1) - 1, count))
    }

    /// Non-empty cells: number and count.
    pub fn filled(&self) -> Vec<(usize, u64)> {
        if self.counts.is_empty() { merged_cells(&self.few) } else { filled(self.first, &self.counts) }
    }

    /// The quantile `q` of `count` values; 0 without values.
    pub fn quantile(&self, q: f64, count: u64) -> u64 {
        let Some((least, greatest)) = self.range else { return 0 };
        if self.counts.is_empty() {
            return quantile_of_listed::<B>(&self.few, q, count).clamp(least, greatest);
        }
        const { assert!((Self::HALF as usize / 4).is_multiple_of(BLOCK), "room is made in whole blocks") };
        let Some((place, rank)) = ranked(&self.counts, rank(q, count)) else { return least };
        let cell = self.first + place;
        let even = || within((Self::least(cell), Self::least(cell + 1) - 1, self.counts[place]), rank);
        self.spike_value(cell).unwrap_or_else(even).clamp(least, greatest)
    }

    fn count_in(&self, cell: usize) -> u64 {
        let listed = self.few.iter().filter(|(listed, _)| *listed == cell).map(|(_, count)| count);
        listed.chain(self.counts.get(cell.wrapping_sub(self.first))).sum()
    }

    /// The one value that a cell stands for, if it is a [`spike`].
    pub(super) fn spike_value(&self, cell: usize) -> Option<u64> {
        let (least, greatest) = self.range?;
        let bucket = (Self::least(cell), Self::least(cell + 1) - 1, self.count_in(cell));
        let neighbours = self.count_in(cell.wrapping_sub(1)).max(self.count_in(cell + 1));
        detect_spike(bucket, neighbours).map(|value| value.clamp(least, greatest))
    }

    /// The number of values that are greater or equal.
    pub fn count_from(&self, value: u64) -> u64 {
        let cell = Self::cell(value.min(LARGEST));
        let (least, behind) = (Self::least(cell), Self::least(cell + 1));
        let from = |first: usize| {
            let listed = self.few.iter().filter(|(cell, _)| *cell >= first).map(|(_, count)| count);
            listed.chain(self.counts.iter().skip(first.saturating_sub(self.first))).sum::<u64>()
        };
        let above = from(cell + 1);
        match self.spike_value(cell) {
            Some(spike) => {
                if spike >= value {
                    from(cell)
                } else {
                    above
                }
            }
            None => above + share_of(from(cell) - above, behind.saturating_sub(value), behind - least),
        }
    }
}

/// Listed cells in order, each once. Not generic, like [`ranked`].
fn merged_cells(few: &[(usize, u64)]) -> Vec<(usize, u64)> {
    let mut cells = few.to_vec();
    cells.sort_unstable_by_key(|(cell, _)| *cell);
    let united =
        cells.chunk_by(|left, right| left.0 == right.0).map(|same| (same[0].0, same.iter().map(|entry| entry.1).sum()));
    united.filter(|(_, count)| *count > 0).collect()
}

/// The place of the count that holds the value of this rank, and its rank there. Most blocks of a short run are empty, and
/// are passed at once. Not generic, so that it is compiled here and optimised, whichever crate asks.
fn ranked(counts: &[u64], mut rank: u64) -> Option<(usize, u64)> {
    for (block, counts) in counts.as_chunks::<BLOCK>().0.iter().enumerate() {
        if sum(counts) < rank {
            rank -= sum(counts);
            continue;
        }
        for (place, &here) in (block * BLOCK..).zip(counts) {
            if here >= rank {
                return Some((place, rank));
            }
            rank -= here;
        }
    }
    None
}

/// Not generic, like [`ranked`].
fn filled(first: usize, counts: &[u64]) -> Vec<(usize, u64)> {
    let mut filled = Vec::new();
    for (block, counts) in counts.as_chunks::<BLOCK>().0.iter().enumerate().filter(|(_, counts)| sum(counts) > 0) {
        filled.extend((first + block * BLOCK..).zip(counts.iter().copied()).filter(|(_, count)| *count > 0));
    }
    filled
}

/// Counts are far from overflowing, and an overflow check would prevent vectorisation.
#[inline]
fn sum(counts: &[u64; BLOCK]) -> u64 {
    counts.iter().fold(0, |sum, count| sum.wrapping_add(*count))
}

/// The share of `count` evenly distributed values in a part of `whole`.
fn share_of(count: u64, part: u64, whole: u64) -> u64 {
    ((u128::from(count) * u128::from(part) + u128::from(whole) / 2) / u128::from(whole)) as u64
}

/// The quantile of `count` values in cells, given by their least and greatest value in ascending order, with their
/// counts; 0 without values.
pub fn quantile(cells: impl Iterator<Item = (u64, u64, u64)>, q: f64, count: u64) -> u64 {
    of_rank(cells, rank(q, count))
}

/// A quantile from the filled cells of a `Histogram<B>`, by number and count; `None` if it lies beyond them all.
pub(super) fn sparse_quantile<const B: u32>(cells: &[(usize, u64)], q: f64, count: u64) -> Option<u64> {
    let mut rank = rank(q, count);
    let mut at = 0;
    while cells.get(at)?.1 < rank {
        rank -= cells[at].1;
        at += 1;
    }
    // Only this cell and its neighbours need their bounds.
    let first = at.saturating_sub(1);
    let least = Histogram::<B>::least;
    let near = cells[first..].iter().map(|(cell, count)| (least(*cell), least(*cell + 1) - 1, *count));
    Some(of_rank(near, if first < at { rank + cells[first].1 } else { rank }))
}

/// A quantile from listed cells. Mostly each entry is one value, and then only the cells around the quantile are sorted.
fn quantile_of_listed<const B: u32>(few: &[(usize, u64)], q: f64, count: u64) -> u64 {
    let Some((near, below)) = around_rank(few, rank(q, count)) else {
        return sparse_quantile::<B>(&merged_cells(few), q, count).unwrap_or(0);
    };
    let least = Histogram::<B>::least;
    of_rank(near.into_iter().map(|(cell, count)| (least(cell), least(cell + 1) - 1, count)), rank(q, count) - below)
}

/// The cell of the value of a rank with its neighbours, and the number of values below them. `None` unless each entry is
/// one value. Not generic, like [`ranked`].
fn around_rank(few: &[(usize, u64)], rank: u64) -> Option<(Vec<(usize, u64)>, u64)> {
    if rank > few.len() as u64 || few.iter().any(|(_, count)| *count != 1) {
        return None;
    }
    let mut cells: Vec<usize> = few.iter().map(|(cell, _)| *cell).collect();
    let cell = *cells.select_nth_unstable(rank as usize - 1).1;
    let near: Vec<(usize, u64)> = few.iter().copied().filter(|(listed, _)| listed.abs_diff(cell) <= 1).collect();
    let below = cells[..rank as usize].iter().filter(|listed| **listed + 1 < cell).count();
    Some((merged_cells(&near), below as u64))
}

fn of_rank(mut cells: impl Iterator<Item = (u64, u64, u64)>, mut rank: u64) -> u64 {
    let mut before = None::<(u64, u64, u64)>;
    while let Some(cell @ (least, greatest, here)) = cells.next() {
        if here >= rank {
            let below = before.filter(|other| other.1 + 1 == least);
            let above = cells.next().filter(|other| other.0 == greatest + 1);
            let neighbours = below.into_iter().chain(above).map(|other| other.2).max().unwrap_or(0);
            return detect_spike(cell, neighbours).unwrap_or_else(|| within(cell, rank));
        }
        rank -= here;
        before = Some(cell);
    }
    0
}

/// The round number in a cell that holds far more values than the fuller of its neighbours. Such values come from
/// constant delays or a timeout, which people write in round numbers. Spread over their cell, half of those that take
/// exactly 10 ms would seem to take longer.
pub(super) fn detect_spike((least, greatest, count): (u64, u64, u64), neighbours: u64) -> Option<u64> {
    if count < 8 || count <= 4 * neighbours || least > LARGEST {
        return None;
    }
    // A round number has at most four digits, and no other of its kind in the cell.
    let digits = least.checked_ilog10()?;
    let steps = (digits.saturating_sub(3)..=digits).rev().map(|zeros| 10u64.pow(zeros));
    let (step, value) = steps.map(|step| (step, least.next_multiple_of(step))).find(|(_, value)| *value <= greatest)?;
    (value + step > greatest).then_some(value)
}

/// Which of `count` values, from 1, is the quantile.
fn rank(q: f64, count: u64) -> u64 {
    // Fractions like 0.999 are inexact, which must not add a value.
    ((q * count as f64 * (1.0 - 1e-12)).ceil() as u64).clamp(1, count.max(1))
}

/// The value of this rank in a cell. The first of two values is at a quarter of the cell, the second at three quarters.
fn within((least, greatest, count): (u64, u64, u64), rank: u64) -> u64 {
    let width = u128::from(greatest + 1 - least);
    least + (width * (2 * u128::from(rank) - 1) / (2 * u128::from(count))) as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_have_three_digits() {
        let mut histogram = Histogram::<11>::default();
        for us in 1..=100_000u64 {
            histogram.record(us * 1_000);
        }
        for (q, us) in [(0.5, 50_000.0), (0.99, 99_000.0), (0.999, 99_900.0), (1.0, 100_000.0)] {
            let found = histogram.quantile(q, 100_000) as f64 / 1e3;
            assert!((found / us - 1.0).abs() < 0.0005, "{found} for {us}");
        }
    }

    /// Many small samples: the error that the cells make is none on average, and smaller than that of any one sample.
    #[test]
    fn quantiles_are_not_too_high_on_average() {
        let mut draws = crate::kernel::rng::Stream::new(7, crate::kernel::rng::Purpose::Delay, 0);
        for (q, rank) in [(0.5, 500), (0.99, 990)] {
            let (mut bias, mut samples) = (0.0, Vec::new());
            for _ in 0..400 {
                let mut values: Vec<u64> = (0..1_000)
                    .map(|_| 50_000_000 + (-crate::kernel::math::ln(1.0 - draws.unit()) * 1e6) as u64)
                    .collect();
                let mut histogram = Histogram::<11>::default();
                for value in values.iter() {
                    histogram.record(*value);
                }
                values.sort_unstable();
                let exact = values[rank - 1] as f64;
                bias += (histogram.quantile(q, 1_000) as f64 - exact) / 400.0;
                samples.push(exact);
            }
            let mean = samples.iter().sum::<f64>() / 400.0;
            let sd = crate::kernel::math::sqrt(samples.iter().map(|x| (x - mean) * (x - mean)).sum::<f64>() / 399.0);
            // The cells are 32.768 us wide there; their upper ends would be 16 us too high.
            assert!(bias.abs() < 3_000.0 && bias.abs() < 0.1 * sd, "at {q}: bias {bias} ns, sampling error {sd} ns");
        }
    }

    #[test]
    fn of_one_value_and_of_values_in_one_cell_nothing_is_made_up() {
        let mut histogram = Histogram::<11>::default();
        histogram.record_n(1_000_000, 3);
        for q in [0.01, 0.5, 1.0] {
            assert_eq!(histogram.quantile(q, 3), 1_000_000);
        }
        histogram.record_n(1_000_100, 3);
        assert!(histogram.quantile(0.25, 6) < histogram.quantile(0.75, 6), "within a cell order is kept");
        assert_eq!((histogram.count_from(999_000), histogram.count_from(2_000_000)), (6, 0));
        let (least, greatest) = Histogram::<11>::bounds(1_000_000);
        let middle = histogram.count_from(least.midpoint(greatest + 1));
        assert_eq!(middle, 3, "half of a cell's values lie above its middle");
    }

    #[test]
    fn a_constant_among_other_values_keeps_its_value() {
        for (constant, times) in [(10_000_000, 8), (10_250_000, 100), (28_000_000, 2 * FEW as u64)] {
            let mut histogram = Histogram::<11>::default();
            for _ in 0..times {
                histogram.record(constant);
            }
            for other in [constant / 2, constant * 2] {
                histogram.record(other);
            }
            assert_eq!([0.3, 0.7].map(|q| histogram.quantile(q, times + 2)), [constant; 2]);
            assert_eq!([constant, constant + 1].map(|from| histogram.count_from(from)), [times + 1, 1]);
        }
        let cell = (9_994_240, 10_002_431, 8);
        assert_eq!([1, 2].map(|neighbours| detect_spike(cell, neighbours)), [Some(10_000_000), None]);
        assert_eq!(
            [(1_000_341_504, 1_000_865_791, 8), (9_121_792, 9_129_983, 8)].map(|cell| detect_spike(cell, 0)),
            [None; 2]
        );
    }

    #[test]
    fn cells_are_those_of_an_hdr_histogram() {
        let mut ours = Histogram::<11>::default();
        let mut theirs = hdrhistogram::Histogram::<u64>::new_with_bounds(1, LARGEST, 3).expect("a valid range");
        let mut value: u64 = 1;
        for step in 0..3_000u64 {
            value = (value + value / 20 + step) % LARGEST;
            ours.record(value);
            theirs.record(value).expect("it is in range");
        }
        for permille in 1..=1_000 {
            // Between two values, so that no rounding of the share decides which of them is meant.
            let q = (f64::from(permille) - 0.5) / 1e3;
            let (found, theirs) = (ours.quantile(q, 3_000), theirs.value_at_quantile(q));
            assert!((Histogram::<11>::bounds(theirs).0..=theirs).contains(&found), "{found} at {q}, they say {theirs}");
        }
    }

    #[test]
    fn cells_tile_the_numbers_and_clearing_empties_them() {
        let mut histogram = Histogram::<8>::default();
        for value in (0..70_000).chain([LARGEST - 1, LARGEST, u64::MAX]) {
            histogram.clear();
            histogram.record(value);
            let cells: Vec<_> = histogram.cells().collect();
            assert_eq!(cells.len(), 1);
            let value = value.min(LARGEST);
            assert!((cells[0].0..=cells[0].1).contains(&value), "{value} is in {cells:?}");
            assert!(cells[0].1 - cells[0].0 <= value / 128, "{value}: {cells:?}");
        }
    }

    #[test]
    fn listed_values_count_like_those_of_the_array() {
        // Values below 2048 have cells of their own.
        for (left, right) in [(10, 10), (10, 1_000), (1_000, 10), (FEW as u64, 1), (1_000, 1_000)] {
            let [mut all, more] = [1..=left, left + 1..=left + right].map(|values| {
                let mut histogram = Histogram::<11>::default();
                for value in values.rev() {
                    histogram.record(value);
                }
                histogram
            });
            all.add(&more);
            let count = left + right;
            assert_eq!(all.filled(), (1..=count as usize).map(|cell| (cell, 1)).collect::<Vec<_>>());
            assert_eq!((all.quantile(0.5, count), all.count_from(8)), (count.div_ceil(2), count - 7));
            all.clear();
            assert_eq!((all.filled(), all.count_from(0)), (vec![], 0));
        }
    }
}
