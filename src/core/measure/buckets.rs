//! A histogram of durations that keeps only its filled buckets, so that it is cheap to store and to merge.

use crate::measure::histogram::{self, Histogram};
use crate::measure::tally::DurationStats;

/// A distribution of durations in nanoseconds, as the cells of its histogram.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Buckets {
    /// Number of a cell and how many values it holds, in rising order.
    pub cells: Vec<(usize, u64)>,
    /// How many values there are.
    pub count: u64,
    /// The exact least value; 0 of nothing.
    pub min: u64,
    /// The exact greatest value; 0 of nothing.
    pub max: u64,
}

impl Buckets {
    /// The cells of a histogram.
    pub fn of(spread: &DurationStats) -> Buckets {
        let cells = spread.histogram().filled();
        let min = spread.histogram().range().map_or(0, |(least, _)| least);
        Buckets { cells, count: spread.count(), min, max: spread.max() }
    }

    /// The value at or below which this share of all lies, in nanoseconds; 0 of nothing.
    pub fn quantile(&self, q: f64) -> u64 {
        let least = Histogram::<11>::least;
        let cells = self.cells.iter().map(|(cell, count)| (least(*cell), least(*cell + 1) - 1, *count));
        histogram::quantile(cells, q, self.count).clamp(self.min, self.max)
    }

    /// Adds all values of another.
    pub fn add(&mut self, other: &Buckets) {
        // After a few runs nearly all cells are there.
        let known = self.cells.len();
        for &(cell, count) in &other.cells {
            match self.cells[..known].binary_search_by_key(&cell, |(cell, _)| *cell) {
                Ok(at) => self.cells[at].1 += count,
                Err(_) => self.cells.push((cell, count)),
            }
        }
        if self.cells.len() > known {
            self.cells.sort_by_key(|(cell, _)| *cell);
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

#[cfg(test)]
mod tests {
    use super::*;

    fn cells(values: &[u64]) -> Buckets {
        let mut spread = DurationStats::<11>::default();
        values.iter().for_each(|value| spread.record(*value));
        Buckets::of(&spread)
    }

    #[test]
    fn merged_cells_are_those_of_all_values_together() {
        let (one, two) = ([5u64, 9_000, 70_000, 70_000], [5u64, 8, 80_000_000]);
        let mut merged = cells(&one);
        merged.add(&cells(&two));
        let all: Vec<u64> = one.iter().chain(&two).copied().collect();
        assert_eq!(merged, cells(&all));
        let mut other_way = cells(&two);
        other_way.add(&cells(&one));
        assert_eq!(other_way, merged, "the order does not matter");
        assert_eq!((merged.count, merged.max, merged.quantile(0.5)), (7, 80_000_000, 9_004));
    }
}
