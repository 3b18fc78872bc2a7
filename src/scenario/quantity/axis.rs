//! The numbers behind the labels of a sweep's axis: `2500/s` is a rate, `20ms` a duration, `4kB` a size.

use crate::scenario::scalars::{parse_duration, parse_rate, parse_size, parse_throughput};

/// What the numbers of an axis count.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AxisUnit {
    /// The labels are plain numbers.
    None,
    /// Durations.
    Ms,
    /// Rates.
    PerSecond,
    /// Sizes.
    Bytes,
    /// Throughputs.
    BytesPerSecond,
}

impl AxisUnit {
    const ALL: [AxisUnit; 5] =
        [AxisUnit::None, AxisUnit::Ms, AxisUnit::PerSecond, AxisUnit::Bytes, AxisUnit::BytesPerSecond];

    /// Its name in `summary.json`, which is also the suffix of a column of such numbers.
    pub const fn name(self) -> Option<&'static str> {
        match self {
            AxisUnit::None => None,
            AxisUnit::Ms => Some("ms"),
            AxisUnit::PerSecond => Some("per_s"),
            AxisUnit::Bytes => Some("bytes"),
            AxisUnit::BytesPerSecond => Some("bytes_per_s"),
        }
    }

    /// The number of a label, if it is one of this unit.
    pub fn number(self, label: &str) -> Option<f64> {
        let number = match self {
            AxisUnit::None => label.parse().ok(),
            AxisUnit::Ms => parse_duration(label).ok().map(|span| span.as_ms()),
            AxisUnit::PerSecond => parse_rate(label).ok().map(|rate| rate.per_second()),
            AxisUnit::Bytes => parse_size(label).ok().map(|size| size.0 as f64),
            AxisUnit::BytesPerSecond => parse_throughput(label).ok().map(|bytes| bytes.0 as f64),
        };
        number.filter(|number| number.is_finite())
    }

    /// The unit that all labels of an axis have. An axis with a word among them, such as `off`, has none.
    pub fn of(labels: &[String]) -> Option<AxisUnit> {
        let fits = |unit: &AxisUnit| !labels.is_empty() && labels.iter().all(|label| unit.number(label).is_some());
        AxisUnit::ALL.into_iter().find(fits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbers(labels: &[&str]) -> Option<(AxisUnit, Vec<f64>)> {
        let unit = AxisUnit::of(&labels.iter().map(|label| label.to_string()).collect::<Vec<_>>())?;
        Some((unit, labels.iter().filter_map(|label| unit.number(label)).collect()))
    }

    #[test]
    fn labels_of_one_kind_are_numbers_in_one_unit() {
        assert_eq!(numbers(&["500us", "2s"]), Some((AxisUnit::Ms, vec![0.5, 2_000.0])));
        assert_eq!(numbers(&["120/min", "1/ms"]), Some((AxisUnit::PerSecond, vec![2.0, 1_000.0])));
        assert_eq!(numbers(&["1KiB", "2kB"]), Some((AxisUnit::Bytes, vec![1_024.0, 2_000.0])));
        assert_eq!(numbers(&["1MB/s"]), Some((AxisUnit::BytesPerSecond, vec![1e6])));
        assert_eq!(numbers(&["1", "2.5"]), Some((AxisUnit::None, vec![1.0, 2.5])));
    }

    #[test]
    fn words_and_mixed_kinds_are_no_numbers() {
        for labels in [&["1s", "off"][..], &["1s", "1kB"], &["1", "quorum"], &["inf"], &[]] {
            assert_eq!(numbers(labels), None, "{labels:?}");
        }
    }
}
