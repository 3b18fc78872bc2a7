//! A histogram for per-operation values. After the first few values, recording indexes an array without searching, and
//! allocates only when the value range grows.
//!
//! Cells match an HDR histogram starting at 1: exact below 2^B, then 2^(B-1) cells per octave. B = 11 gives three
//! significant digits. Values are assumed uniform within a cell: using its upper bound would bias results upwards, and
//! make two settings whose quantiles share a cell appear equal. The exception is a cell dominated by a constant: see
//! `detect_spike`.

/// Larger values are clamped to this: 146 years in nanoseconds.
pub const LARGEST: u64 = 1 << 62;

/// The number of cells that a scan can skip at once.
const BLOCK_SIZE: usize = 8;

/// The number of values kept in a list before allocating the array. Zeroing arrays would take a tenth of a short run.
const SPARSE_CAPACITY: usize = 512;

/// Value counts per cell. B is the base-2 logarithm of the HDR sub-bucket count; buckets after the first need only half
/// of them.
#[derive(Clone, Debug, Default)]
pub struct Histogram<const B: u32> {
    /// Counts for consecutive cells starting at `first`. The full range takes 434 kB; most histograms need 1 % of it.
    counts: Vec<u64>,
    first: usize,
    /// Unordered (cell, count) entries, used until the array is allocated.
    sparse: Vec<(usize, u64)>,
    /// The minimum and maximum, clamped to [`LARGEST`].
    range: Option<(u64, u64)>,
}

impl<const B: u32> Histogram<B> {
    const HALF: u64 = 1 << (B - 1);

    /// Returns the index of the cell containing `value`.
    #[inline]
    pub const fn cell(value: u64) -> usize {
        // The number of significant bits beyond the exact range; 0 within it.
        let octave = (u64::BITS - (value | (Self::HALF * 2 - 1)).leading_zeros()) - B;
        ((octave as usize) << (B - 1)) + (value >> octave) as usize
    }

    /// Returns the smallest value in `cell`.
    pub fn least(cell: usize) -> u64 {
        let cell = cell as u64;
        let octave = (cell >> (B - 1)).saturating_sub(1);
        (cell - (octave << (B - 1))) << octave
    }

    /// Records a value, clamped to [`LARGEST`].
    #[inline(always)]
    pub fn record(&mut self, value: u64) {
        self.record_n(value, 1);
    }

    /// Records `count` occurrences of `value`.
    #[inline(always)]
    pub fn record_n(&mut self, value: u64, count: u64) {
        let value = value.min(LARGEST);
        let cell = Self::cell(value);
        match self.counts.get_mut(cell.wrapping_sub(self.first)) {
            Some(total) => *total += count,
            None => self.record_outside_array(cell, count),
        }
        match &mut self.range {
            Some((min, _)) if value < *min => *min = value,
            Some((_, max)) if value > *max => *max = value,
            Some(_) => {}
            None => self.range = Some((value, value)),
        }
    }

    /// Records values in a cell that the array does not cover.
    #[cold]
    fn record_outside_array(&mut self, cell: usize, count: u64) {
        if self.counts.is_empty() && self.sparse.len() < SPARSE_CAPACITY {
            if self.sparse.capacity() == 0 {
                self.sparse.reserve_exact(SPARSE_CAPACITY / 8);
            }
            return self.sparse.push((cell, count));
        }
        self.grow_to_cover(cell..cell + 1);
        self.counts[cell - self.first] += count;
    }

    /// Grows the array to cover `cells`, with a margin so that this is rare.
    #[cold]
    fn grow_to_cover(&mut self, cells: std::ops::Range<usize>) {
        let margin = Self::HALF as usize / 4;
        let cells = self.sparse.iter().fold(cells, |cells, &(cell, _)| cells.start.min(cell)..cells.end.max(cell + 1));
        let old = if self.counts.is_empty() { cells.clone() } else { self.first..self.first + self.counts.len() };
        // Grow geometrically to limit copying.
        let growth = self.counts.len() / 2;
        let first = if cells.start < old.start { cells.start.min(old.start.saturating_sub(growth)) } else { old.start };
        let end = if cells.end > old.end { cells.end.max(old.end + growth) } else { old.end };
        let first = first / margin * margin;
        let end = end.next_multiple_of(margin);
        let mut counts = vec![0; end - first];
        counts[old.start - first..][..self.counts.len()].copy_from_slice(&self.counts);
        for (cell, count) in std::mem::take(&mut self.sparse) {
            counts[cell - first] += count;
        }
        self.counts = counts;
        self.first = first;
    }

    /// Returns the range of cells that may be non-empty.
    fn occupied_cells(&self) -> std::ops::Range<usize> {
        self.range.map_or(0..0, |(min, max)| Self::cell(min)..Self::cell(max) + 1)
    }

    /// Adds all values of another histogram.
    pub fn add(&mut self, other: &Histogram<B>) {
        let Some((min, max)) = other.range else { return };
        if self.counts.is_empty() && self.sparse.len() + other.sparse.len() <= 4 * SPARSE_CAPACITY {
            self.sparse.extend_from_slice(&other.sparse);
        } else {
            for &(cell, count) in &other.sparse {
                match self.counts.get_mut(cell.wrapping_sub(self.first)) {
                    Some(total) => *total += count,
                    None => self.record_outside_array(cell, count),
                }
            }
        }
        if !other.counts.is_empty() {
            let cells = other.occupied_cells();
            if cells.start < self.first || cells.end > self.first + self.counts.len() {
                self.grow_to_cover(cells.clone());
            }
            for (total, addend) in self.counts[cells.start - self.first..]
                .iter_mut()
                .zip(&other.counts[cells.start - other.first..][..cells.len()])
            {
                *total = total.wrapping_add(*addend);
            }
        }
        let (current_min, current_max) = self.range.unwrap_or((min, max));
        self.range = Some((min.min(current_min), max.max(current_max)));
    }

    /// Removes all values, but keeps the memory.
    pub fn clear(&mut self) {
        let occupied_cells = if self.counts.is_empty() { 0..0 } else { self.occupied_cells() };
        self.sparse.clear();
        self.counts[occupied_cells.start.saturating_sub(self.first)..][..occupied_cells.len()].fill(0);
        self.range = None;
    }

    /// Returns the minimum and maximum, or `None` if empty.
    pub fn range(&self) -> Option<(u64, u64)> {
        self.range
    }

    /// Returns the inclusive bounds of the cell containing `value`.
    pub fn bounds(value: u64) -> (u64, u64) {
        let cell = Self::cell(value.min(LARGEST));
        (Self::least(cell), Self::least(cell + 1) - 1)
    }

    /// Returns `(low, high, count)` for each non-empty cell.
    pub fn cells(&self) -> impl Iterator<Item = (u64, u64, u64)> {
        self.filled().into_iter().map(|(cell, count)| (Self::least(cell), Self::least(cell + 1) - 1, count))
    }

    /// Returns `(index, count)` for each non-empty cell.
    pub fn filled(&self) -> Vec<(usize, u64)> {
        if self.counts.is_empty() { merged_cells(&self.sparse) } else { non_empty_cells(self.first, &self.counts) }
    }

    /// Returns the `q`-quantile of `count` values, or 0 if empty.
    pub fn quantile(&self, q: f64, count: u64) -> u64 {
        let Some((min, max)) = self.range else { return 0 };
        if self.counts.is_empty() {
            return quantile_of_unsorted::<B>(&self.sparse, q, count).clamp(min, max);
        }
        const { assert!((Self::HALF as usize / 4).is_multiple_of(BLOCK_SIZE), "the array grows in whole blocks") };
        let Some((index, rank)) = find_rank(&self.counts, rank(q, count)) else { return min };
        let cell = self.first + index;
        let interpolated = || interpolate((Self::least(cell), Self::least(cell + 1) - 1, self.counts[index]), rank);
        self.spike_value(cell).unwrap_or_else(interpolated).clamp(min, max)
    }

    fn count_in(&self, cell: usize) -> u64 {
        let sparse_counts = self.sparse.iter().filter(|(other, _)| *other == cell).map(|(_, count)| count);
        sparse_counts.chain(self.counts.get(cell.wrapping_sub(self.first))).sum()
    }

    /// Returns the cell's constant value if [`detect_spike`] finds one.
    pub(super) fn spike_value(&self, cell: usize) -> Option<u64> {
        let (min, max) = self.range?;
        let bucket = (Self::least(cell), Self::least(cell + 1) - 1, self.count_in(cell));
        let neighbours = self.count_in(cell.wrapping_sub(1)).max(self.count_in(cell + 1));
        detect_spike(bucket, neighbours).map(|value| value.clamp(min, max))
    }

    /// Counts the values that are at least `value`.
    pub fn count_from(&self, value: u64) -> u64 {
        let cell = Self::cell(value.min(LARGEST));
        let (low, next_low) = (Self::least(cell), Self::least(cell + 1));
        let count_from_cell = |first: usize| {
            let sparse_counts = self.sparse.iter().filter(|(cell, _)| *cell >= first).map(|(_, count)| count);
            sparse_counts.chain(self.counts.iter().skip(first.saturating_sub(self.first))).sum::<u64>()
        };
        let above = count_from_cell(cell + 1);
        match self.spike_value(cell) {
            Some(spike) => {
                if spike >= value {
                    count_from_cell(cell)
                } else {
                    above
                }
            }
            None => above + prorate(count_from_cell(cell) - above, next_low.saturating_sub(value), next_low - low),
        }
    }
}

/// Sorts entries by cell and merges duplicates. Not generic, like [`find_rank`].
fn merged_cells(sparse: &[(usize, u64)]) -> Vec<(usize, u64)> {
    let mut cells = sparse.to_vec();
    cells.sort_unstable_by_key(|(cell, _)| *cell);
    let merged = cells
        .chunk_by(|left, right| left.0 == right.0)
        .map(|duplicates| (duplicates[0].0, duplicates.iter().map(|entry| entry.1).sum()));
    merged.filter(|(_, count)| *count > 0).collect()
}

/// Returns the index of the cell containing `rank`, and the rank within that cell. Skips whole blocks, since most are
/// empty in a short run. Not generic, so it is compiled and optimised in this crate regardless of the caller.
fn find_rank(counts: &[u64], mut rank: u64) -> Option<(usize, u64)> {
    for (block, counts) in counts.as_chunks::<BLOCK_SIZE>().0.iter().enumerate() {
        if sum(counts) < rank {
            rank -= sum(counts);
            continue;
        }
        for (index, &cell_count) in (block * BLOCK_SIZE..).zip(counts) {
            if cell_count >= rank {
                return Some((index, rank));
            }
            rank -= cell_count;
        }
    }
    None
}

/// Not generic, like [`find_rank`].
fn non_empty_cells(first: usize, counts: &[u64]) -> Vec<(usize, u64)> {
    let mut filled = Vec::new();
    for (block, counts) in counts.as_chunks::<BLOCK_SIZE>().0.iter().enumerate().filter(|(_, counts)| sum(counts) > 0) {
        filled.extend((first + block * BLOCK_SIZE..).zip(counts.iter().copied()).filter(|(_, count)| *count > 0));
    }
    filled
}

/// Sums a block with wrapping adds: counts cannot realistically overflow, and a check would prevent vectorisation.
#[inline]
fn sum(counts: &[u64; BLOCK_SIZE]) -> u64 {
    counts.iter().fold(0, |sum, count| sum.wrapping_add(*count))
}

/// Returns `count * part / whole`, rounded to the nearest integer.
fn prorate(count: u64, part: u64, whole: u64) -> u64 {
    ((u128::from(count) * u128::from(part) + u128::from(whole) / 2) / u128::from(whole)) as u64
}

/// Returns a quantile from the `(index, count)` cells of a `Histogram<B>`, or `None` if it lies beyond the last cell.
pub(super) fn sparse_quantile<const B: u32>(cells: &[(usize, u64)], q: f64, count: u64) -> Option<u64> {
    let mut rank = rank(q, count);
    let mut index = 0;
    while cells.get(index)?.1 < rank {
        rank -= cells[index].1;
        index += 1;
    }
    // Only this cell and its neighbours need their bounds.
    let first = index.saturating_sub(1);
    let lower_bound = Histogram::<B>::least;
    let near = cells[first..].iter().map(|(cell, count)| (lower_bound(*cell), lower_bound(*cell + 1) - 1, *count));
    Some(value_at_rank(near, if first < index { rank + cells[first].1 } else { rank }))
}

/// Returns a quantile from unsorted entries. Usually each entry is one value, so only cells near the quantile need
/// sorting.
fn quantile_of_unsorted<const B: u32>(sparse: &[(usize, u64)], q: f64, count: u64) -> u64 {
    let Some((near, below)) = cells_around_rank(sparse, rank(q, count)) else {
        return sparse_quantile::<B>(&merged_cells(sparse), q, count).unwrap_or(0);
    };
    let lower_bound = Histogram::<B>::least;
    value_at_rank(
        near.into_iter().map(|(cell, count)| (lower_bound(cell), lower_bound(cell + 1) - 1, count)),
        rank(q, count) - below,
    )
}

/// Returns the cell containing `rank` with its neighbours, and the number of values below them. Returns `None` unless
/// each entry is one value. Not generic, like [`find_rank`].
fn cells_around_rank(sparse: &[(usize, u64)], rank: u64) -> Option<(Vec<(usize, u64)>, u64)> {
    if rank > sparse.len() as u64 || sparse.iter().any(|(_, count)| *count != 1) {
        return None;
    }
    let mut cells: Vec<usize> = sparse.iter().map(|(cell, _)| *cell).collect();
    let cell = *cells.select_nth_unstable(rank as usize - 1).1;
    let near: Vec<(usize, u64)> =
        sparse.iter().copied().filter(|(sparse_cell, _)| sparse_cell.abs_diff(cell) <= 1).collect();
    let below = cells[..rank as usize].iter().filter(|sparse_cell| **sparse_cell + 1 < cell).count();
    Some((merged_cells(&near), below as u64))
}

fn value_at_rank(mut cells: impl Iterator<Item = (u64, u64, u64)>, mut rank: u64) -> u64 {
    let mut previous = None::<(u64, u64, u64)>;
    while let Some(cell @ (low, high, cell_count)) = cells.next() {
        if cell_count >= rank {
            let below = previous.filter(|other| other.1 + 1 == low);
            let above = cells.next().filter(|other| other.0 == high + 1);
            let neighbours = below.into_iter().chain(above).map(|other| other.2).max().unwrap_or(0);
            return detect_spike(cell, neighbours).unwrap_or_else(|| interpolate(cell, rank));
        }
        rank -= cell_count;
        previous = Some(cell);
    }
    0
}

/// Returns the round number in a cell that holds far more values than either neighbour.
///
/// Such spikes come from constant delays or timeouts, which are usually configured as round numbers. Spread over the
/// cell, half of the values of exactly 10 ms would appear longer.
pub(super) fn detect_spike((low, high, count): (u64, u64, u64), neighbours: u64) -> Option<u64> {
    if count < 8 || count <= 4 * neighbours || low > LARGEST {
        return None;
    }
    // A round number has at most four significant digits, and no equally round number shares its cell.
    let digits = low.checked_ilog10()?;
    let steps = (digits.saturating_sub(3)..=digits).rev().map(|zeros| 10u64.pow(zeros));
    let (step, value) = steps.map(|step| (step, low.next_multiple_of(step))).find(|(_, value)| *value <= high)?;
    (value + step > high).then_some(value)
}

/// Returns the 1-based rank of the `q`-quantile among `count` values.
fn rank(q: f64, count: u64) -> u64 {
    // Fractions like 0.999 are inexact; rounding error must not raise the rank.
    ((q * count as f64 * (1.0 - 1e-12)).ceil() as u64).clamp(1, count.max(1))
}

/// Interpolates the value of `rank` within a cell. Two values lie at one quarter and three quarters of its width.
fn interpolate((low, high, count): (u64, u64, u64), rank: u64) -> u64 {
    let width = u128::from(high + 1 - low);
    low + (width * (2 * u128::from(rank) - 1) / (2 * u128::from(count))) as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_have_three_significant_digits() {
        let mut histogram = Histogram::<11>::default();
        for us in 1..=100_000u64 {
            histogram.record(us * 1_000);
        }
        for (q, us) in [(0.5, 50_000.0), (0.99, 99_000.0), (0.999, 99_900.0), (1.0, 100_000.0)] {
            let found = histogram.quantile(q, 100_000) as f64 / 1e3;
            assert!((found / us - 1.0).abs() < 0.0005, "{found} for {us}");
        }
    }

    /// Over many small samples, the binning error averages to zero and is smaller than the sampling error.
    #[test]
    fn quantiles_are_unbiased() {
        let mut rng = crate::kernel::rng::Stream::new(7, crate::kernel::rng::Purpose::Delay, 0);
        for (q, rank) in [(0.5, 500), (0.99, 990)] {
            let (mut bias, mut samples) = (0.0, Vec::new());
            for _ in 0..400 {
                let mut values: Vec<u64> = (0..1_000)
                    .map(|_| 50_000_000 + (-crate::kernel::math::ln(1.0 - rng.unit()) * 1e6) as u64)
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
            // Cells are 32.768 us wide here, so their upper bounds would be 16 us too high.
            assert!(bias.abs() < 3_000.0 && bias.abs() < 0.1 * sd, "at {q}: bias {bias} ns, sampling error {sd} ns");
        }
    }

    #[test]
    fn quantiles_within_one_cell_stay_in_recorded_range() {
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
    fn spike_keeps_its_exact_value() {
        for (constant, times) in [(10_000_000, 8), (10_250_000, 100), (28_000_000, 2 * SPARSE_CAPACITY as u64)] {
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
    fn cells_match_hdr_histogram() {
        let mut histogram = Histogram::<11>::default();
        let mut reference = hdrhistogram::Histogram::<u64>::new_with_bounds(1, LARGEST, 3).expect("a valid range");
        let mut value: u64 = 1;
        for step in 0..3_000u64 {
            value = (value + value / 20 + step) % LARGEST;
            histogram.record(value);
            reference.record(value).expect("the value is in range");
        }
        for permille in 1..=1_000 {
            // Pick `q` between two ranks, so that rounding cannot change the result.
            let q = (f64::from(permille) - 0.5) / 1e3;
            let (found, reference) = (histogram.quantile(q, 3_000), reference.value_at_quantile(q));
            assert!(
                (Histogram::<11>::bounds(reference).0..=reference).contains(&found),
                "{found} at {q}, expected {reference}"
            );
        }
    }

    #[test]
    fn cells_cover_all_values_and_clear_empties_them() {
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
    fn sparse_and_array_storage_agree() {
        // Values below 2048 have cells of their own.
        for (left, right) in [(10, 10), (10, 1_000), (1_000, 10), (SPARSE_CAPACITY as u64, 1), (1_000, 1_000)] {
            let [mut merged, other] = [1..=left, left + 1..=left + right].map(|values| {
                let mut histogram = Histogram::<11>::default();
                for value in values.rev() {
                    histogram.record(value);
                }
                histogram
            });
            merged.add(&other);
            let count = left + right;
            assert_eq!(merged.filled(), (1..=count as usize).map(|cell| (cell, 1)).collect::<Vec<_>>());
            assert_eq!((merged.quantile(0.5, count), merged.count_from(8)), (count.div_ceil(2), count - 7));
            merged.clear();
            assert_eq!((merged.filled(), merged.count_from(0)), (vec![], 0));
        }
    }
}
