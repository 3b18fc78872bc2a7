//! A sparse histogram of durations, which is cheap to store and merge. Used to pool runs.

use crate::kernel::time::Span;
use crate::measure::histogram::{self, Histogram, LARGEST};
use crate::measure::tally::DurationStats;

/// A distribution of durations in nanoseconds, stored as non-empty histogram cells.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SparseHistogram {
    /// Cell index and value count, sorted by index.
    pub cells: Vec<(usize, u64)>,
    /// The total number of values.
    pub count: u64,
    /// The exact minimum; 0 if empty.
    pub min: u64,
    /// The exact maximum; 0 if empty.
    pub max: u64,
}

impl SparseHistogram {
    /// Copies the non-empty cells of `stats`.
    pub fn of(stats: &DurationStats) -> SparseHistogram {
        let cells = stats.histogram().filled();
        let min = stats.histogram().range().map_or(0, |(min, _)| min);
        SparseHistogram { cells, count: stats.count(), min, max: stats.max() }
    }

    /// Converts a histogram of any precision. A coarse cell's values are spread evenly over the finer cells, unless it
    /// is a spike.
    pub(super) fn resample<const B: u32>(stats: &DurationStats<B>) -> SparseHistogram {
        let mut cells = Vec::new();
        for (low, high, count) in stats.histogram().cells() {
            let spike = if count > 1 && low < high {
                Some(stats.histogram().spike_value(Histogram::<B>::cell(low)))
            } else {
                None
            };
            let bounds = spike.flatten().map_or([low, high.min(LARGEST)], |value| [value; 2]);
            let [first, last] = bounds.map(Histogram::<11>::cell);
            let cell_count = (last + 1 - first) as u64;
            let count_before = |cell: usize| ((cell - first) as u64 * count + cell_count / 2) / cell_count;
            cells.extend(
                (first..=last)
                    .map(|cell| (cell, count_before(cell + 1) - count_before(cell)))
                    .filter(|entry| entry.1 > 0),
            );
        }
        let min = stats.histogram().range().map_or(0, |(min, _)| min);
        SparseHistogram { cells, count: stats.count(), min, max: stats.max() }
    }

    /// Returns the `q`-quantile in nanoseconds, or 0 if empty.
    pub fn quantile(&self, q: f64) -> u64 {
        histogram::sparse_quantile::<11>(&self.cells, q, self.count).unwrap_or(0).clamp(self.min, self.max)
    }

    /// Returns the cell's constant value if the cell is a spike.
    fn spike_in(&self, cell: usize) -> Option<u64> {
        let count =
            |cell| self.cells.binary_search_by_key(&cell, |entry| entry.0).map_or(0, |index| self.cells[index].1);
        let bucket = (Histogram::<11>::least(cell), Histogram::<11>::least(cell + 1) - 1, count(cell));
        histogram::detect_spike(bucket, count(cell.wrapping_sub(1)).max(count(cell + 1)))
            .map(|value| value.clamp(self.min, self.max))
    }

    /// Removes the values in `subset`. `min` and `max` remain valid bounds.
    pub(super) fn subtract(mut self, subset: &SparseHistogram) -> SparseHistogram {
        for (cell, count) in &mut self.cells {
            *count -= subset.cells.binary_search_by_key(cell, |entry| entry.0).map_or(0, |index| subset.cells[index].1);
        }
        self.cells.retain(|(_, count)| *count > 0);
        SparseHistogram { count: self.count - subset.count, ..self }
    }

    /// Adds all values from `other`.
    pub fn add(&mut self, other: &SparseHistogram) {
        // After a few runs, nearly all cells already exist.
        let mut new_cells = Vec::new();
        for &(cell, count) in &other.cells {
            match self.cells.binary_search_by_key(&cell, |(cell, _)| *cell) {
                Ok(index) => self.cells[index].1 += count,
                Err(index) => new_cells.push((index, (cell, count))),
            }
        }
        new_cells.sort_unstable();

        // Inserting from the back moves each old cell only once.
        let mut unmoved = self.cells.len();
        self.cells.resize(unmoved + new_cells.len(), (0, 0));
        while let Some((index, cell)) = new_cells.pop() {
            let destination = index + new_cells.len();
            self.cells.copy_within(index..unmoved, destination + 1);
            self.cells[destination] = cell;
            unmoved = index;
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

/// Operation latencies, with failures ranked last.
#[derive(Clone, Copy, Debug)]
pub struct RankedLatencies<'a> {
    /// The latencies of successful operations.
    pub ok: &'a SparseHistogram,
    /// The number of failed or unfinished operations.
    pub failed: u64,
}

impl RankedLatencies<'_> {
    /// Returns the number of successes plus failures.
    pub fn total_count(self) -> u64 {
        self.ok.count + self.failed
    }

    /// Returns the `q`-quantile over all operations in nanoseconds, or `None` if it falls among the failures.
    pub fn quantile(self, q: f64) -> Option<u64> {
        let latency = histogram::sparse_quantile::<11>(&self.ok.cells, q, self.total_count());
        let latency = latency.or((self.failed == 0).then_some(0))?;
        Some(if q < 1.0 { latency.clamp(self.ok.min, self.ok.max) } else { self.ok.max })
    }

    /// Counts operations that failed or took at least `ns` nanoseconds.
    ///
    /// The cell containing `ns` (0.1 % wide) counts entirely or not at all: a spike according to its value, any other
    /// cell according to `include_boundary`.
    pub fn count_at_least(self, ns: u64, include_boundary: bool) -> u64 {
        let boundary = Histogram::<11>::cell(ns.min(LARGEST));
        let include_boundary = self.ok.spike_in(boundary).map_or(include_boundary, |value| value >= ns);
        let first = boundary + usize::from(!include_boundary && Histogram::<11>::least(boundary) < ns);
        let slow = if ns <= self.ok.min {
            self.ok.count
        } else if ns > self.ok.max {
            0
        } else {
            self.ok.cells.iter().rev().take_while(|(cell, _)| *cell >= first).map(|(_, count)| count).sum()
        };
        slow + self.failed
    }

    /// Counts operations that failed or took longer than `deadline`, to the histogram's precision of 0.1 %.
    pub fn count_slower_than(self, deadline: Span) -> u64 {
        self.count_at_least(deadline.0.saturating_add(1), false)
    }

    /// Counts operations that failed or were slower than the midpoint between the median and `ns` nanoseconds.
    ///
    /// Under queueing, operations beyond a high percentile come in rare bursts, and runs that miss the bursts appear to
    /// agree. At the midpoint bursts are common, so they show up as variance between runs.
    pub fn count_above_midpoint(self, ns: u64) -> u64 {
        self.count_at_least(self.quantile(0.5).map_or(ns, |median| median.min(ns).midpoint(ns)), true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn histogram_from(values: &[u64]) -> SparseHistogram {
        let mut stats = DurationStats::<11>::default();
        for value in values.iter() {
            stats.record(*value);
        }
        SparseHistogram::of(&stats)
    }

    #[test]
    fn merging_equals_recording_all_values() {
        let (first, second) = ([5u64, 9_000, 70_000, 70_000], [5u64, 8, 80_000_000]);
        let mut merged = histogram_from(&first);
        merged.add(&histogram_from(&second));
        let all: Vec<u64> = first.iter().chain(&second).copied().collect();
        assert_eq!(merged, histogram_from(&all));
        let mut reversed = histogram_from(&second);
        reversed.add(&histogram_from(&first));
        assert_eq!(reversed, merged, "the order does not matter");
        assert_eq!((merged.count, merged.max, merged.quantile(0.5)), (7, 80_000_000, 9_004));
    }
}
