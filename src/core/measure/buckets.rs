//! A histogram of durations that keeps only its filled buckets, so that it is cheap to store and to merge.

use crate::measure::histogram::{self, Histogram, LARGEST};
use crate::measure::tally::DurationStats;

/// A distribution of durations in nanoseconds, as the cells of its histogram.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SparseHistogram {
    /// Number of a cell and how many values it holds, in rising order.
    pub cells: Vec<(usize, u64)>,
    /// How many values there are.
    pub count: u64,
    /// The exact least value; 0 of nothing.
    pub min: u64,
    /// The exact greatest value; 0 of nothing.
    pub max: u64,
}

impl SparseHistogram {
    /// The cells of a histogram.
    pub fn of(spread: &DurationStats) -> SparseHistogram {
        let cells = spread.histogram().filled();
        let min = spread.histogram().range().map_or(0, |(least, _)| least);
        SparseHistogram { cells, count: spread.count(), min, max: spread.max() }
    }

    /// The cells of a histogram of any precision. The values of a coarser cell are spread evenly over its finer ones,
    /// unless it is a spike.
    pub(super) fn resample<const B: u32, const MOST: u64>(spread: &DurationStats<B, MOST>) -> SparseHistogram {
        let mut cells = Vec::new();
        for (least, greatest, count) in spread.histogram().cells() {
            let spike = if count > 1 && least < greatest {
                Some(spread.histogram().spike_value(Histogram::<B>::cell(least)))
            } else {
                None
            };
            let ends = spike.flatten().map_or([least, greatest.min(LARGEST)], |value| [value; 2]);
            let [first, last] = ends.map(Histogram::<11>::cell);
            let parts = (last + 1 - first) as u64;
            let before = |cell: usize| ((cell - first) as u64 * count + parts / 2) / parts;
            cells
                .extend((first..=last).map(|cell| (cell, before(cell + 1) - before(cell))).filter(|entry| entry.1 > 0));
        }
        let min = spread.histogram().range().map_or(0, |(least, _)| least);
        SparseHistogram { cells, count: spread.count(), min, max: spread.max() }
    }

    /// The value at or below which this share of all lies, in nanoseconds; 0 of nothing.
    pub fn quantile(&self, q: f64) -> u64 {
        histogram::sparse_quantile::<11>(&self.cells, q, self.count).unwrap_or(0).clamp(self.min, self.max)
    }

    /// The one value that a cell stands for, if it is a spike.
    fn spike_in(&self, cell: usize) -> Option<u64> {
        let count = |cell| self.cells.binary_search_by_key(&cell, |entry| entry.0).map_or(0, |at| self.cells[at].1);
        let bucket = (Histogram::<11>::least(cell), Histogram::<11>::least(cell + 1) - 1, count(cell));
        histogram::detect_spike(bucket, count(cell.wrapping_sub(1)).max(count(cell + 1)))
            .map(|value| value.clamp(self.min, self.max))
    }

    /// These values without some of them. Their range still bounds the rest.
    pub(super) fn subtract(mut self, some: &SparseHistogram) -> SparseHistogram {
        for (cell, count) in &mut self.cells {
            *count -= some.cells.binary_search_by_key(cell, |entry| entry.0).map_or(0, |at| some.cells[at].1);
        }
        self.cells.retain(|(_, count)| *count > 0);
        SparseHistogram { count: self.count - some.count, ..self }
    }

    /// Adds all values of another.
    pub fn add(&mut self, other: &SparseHistogram) {
        // After a few runs nearly all cells are there.
        let mut new_cells = Vec::new();
        for &(cell, count) in &other.cells {
            match self.cells.binary_search_by_key(&cell, |(cell, _)| *cell) {
                Ok(at) => self.cells[at].1 += count,
                Err(at) => new_cells.push((at, (cell, count))),
            }
        }
        new_cells.sort_unstable();

        // Inserting from the back moves each old cell only once.
        let mut unmoved = self.cells.len();
        self.cells.resize(unmoved + new_cells.len(), (0, 0));
        while let Some((at, cell)) = new_cells.pop() {
            let place = at + new_cells.len();
            self.cells.copy_within(at..unmoved, place + 1);
            self.cells[place] = cell;
            unmoved = at;
        }

        self.min = match (self.count, other.count) {
            (0, _) => other.min,
            (_, 0) => self.min,
            _ => self.min.min(other.min),
        };
        self.count += other.count;
        self.max = self.max.max(other.max);
    }
}

/// The latencies of some operations, with failures ranked last.
#[derive(Clone, Copy, Debug)]
pub struct RankedLatencies<'a> {
    /// The latencies of the successes.
    pub ok: &'a SparseHistogram,
    /// How many failed or never ended.
    pub failed: u64,
}

impl RankedLatencies<'_> {
    /// Successes and failures together.
    pub fn total_count(self) -> u64 {
        self.ok.count + self.failed
    }

    /// The latency at or below which this share of all operations lies, in nanoseconds; `None` if failures reach it.
    pub fn quantile(self, q: f64) -> Option<u64> {
        let found = histogram::sparse_quantile::<11>(&self.ok.cells, q, self.total_count());
        let found = found.or((self.failed == 0).then_some(0))?;
        Some(if q < 1.0 { found.clamp(self.ok.min, self.ok.max) } else { self.ok.max })
    }

    /// How many failed or took at least so many nanoseconds. A cell is a thousandth wide, and the one that this time cuts
    /// counts whole or not at all: a spike by its value, and any other as `counts_cut_cell` says.
    pub fn count_at_least(self, ns: u64, counts_cut_cell: bool) -> u64 {
        let cut = Histogram::<11>::cell(ns.min(LARGEST));
        let counts_cut_cell = self.ok.spike_in(cut).map_or(counts_cut_cell, |value| value >= ns);
        let first = cut + usize::from(!counts_cut_cell && Histogram::<11>::least(cut) < ns);
        let slow = if ns <= self.ok.min {
            self.ok.count
        } else if ns > self.ok.max {
            0
        } else {
            self.ok.cells.iter().rev().take_while(|(cell, _)| *cell >= first).map(|(_, count)| count).sum()
        };
        slow + self.failed
    }

    /// How many failed or were slower than halfway between the median and a time in nanoseconds.
    ///
    /// Under queueing the few operations beyond a high percentile come in rare bursts, and runs that miss those seem to
    /// agree. Halfway there bursts are common, so the spread between runs shows them.
    pub fn count_above_midpoint(self, ns: u64) -> u64 {
        self.count_at_least(self.quantile(0.5).map_or(ns, |median| median.min(ns).midpoint(ns)), true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cells(values: &[u64]) -> SparseHistogram {
        let mut spread = DurationStats::<11>::default();
        for value in values.iter() {
            spread.record(*value);
        }
        SparseHistogram::of(&spread)
    }

    #[test]
    fn merged_cells_are_those_of_all_values_together() {
        let (first, two) = ([5u64, 9_000, 70_000, 70_000], [5u64, 8, 80_000_000]);
        let mut merged = cells(&first);
        merged.add(&cells(&two));
        let all: Vec<u64> = first.iter().chain(&two).copied().collect();
        assert_eq!(merged, cells(&all));
        let mut other_way = cells(&two);
        other_way.add(&cells(&first));
        assert_eq!(other_way, merged, "the order does not matter");
        assert_eq!((merged.count, merged.max, merged.quantile(0.5)), (7, 80_000_000, 9_004));
    }
}
