//! Interprets the labels of a sweep axis as quantities: `2500/s` is a rate, `20ms` a duration and `4kB` a size.

use crate::values::numbers::parse_number;
use crate::values::scalars::{parse_duration, parse_rate, parse_size, parse_throughput};

/// The unit of an axis's numeric values.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AxisUnit {
    /// The labels are plain numbers or percentages.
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

    /// Returns the unit's name in `summary.json`, which is also the suffix of columns in this unit.
    pub const fn name(self) -> Option<&'static str> {
        match self {
            AxisUnit::None => None,
            AxisUnit::Ms => Some("ms"),
            AxisUnit::PerSecond => Some("per_s"),
            AxisUnit::Bytes => Some("bytes"),
            AxisUnit::BytesPerSecond => Some("bytes_per_s"),
        }
    }

    /// Returns the numeric value of `label`, if it has this unit.
    pub fn parse_value(self, label: &str) -> Option<f64> {
        let number = match self {
            AxisUnit::None if label.ends_with('%') => parse_number(label).ok(),
            AxisUnit::None => label.parse().ok(),
            AxisUnit::Ms => parse_duration(label).ok().map(|span| span.as_ms()),
            AxisUnit::PerSecond => parse_rate(label).ok().map(|rate| rate.per_second()),
            AxisUnit::Bytes => parse_size(label).ok().map(|size| size.0 as f64),
            AxisUnit::BytesPerSecond => parse_throughput(label).ok().map(|bytes| bytes.0 as f64),
        };
        number.filter(|number| number.is_finite())
    }

    /// Returns the unit shared by all labels, or `None` if there is none, for example because one label is `off`.
    pub fn detect(labels: &[String]) -> Option<AxisUnit> {
        let fits = |unit: &AxisUnit| !labels.is_empty() && labels.iter().all(|label| unit.parse_value(label).is_some());
        AxisUnit::ALL.into_iter().find(fits)
    }
}

/// Returns whether two labels are identical or denote equal quantities, like `10ms` and `0.01s`.
pub fn same_label(left: &str, right: &str) -> bool {
    fn equal<T: PartialEq, E>(labels: [&str; 2], parse: impl Fn(&str) -> Result<T, E>) -> Option<bool> {
        Some(parse(labels[0]).ok()? == parse(labels[1]).ok()?)
    }
    let labels = [left, right];
    // Try integers first, because seeds and tokens have more digits than a float can represent.
    left == right
        || equal(labels, str::parse::<u128>)
            .or_else(|| equal(labels, str::parse::<i128>))
            .or_else(|| equal(labels, |label| AxisUnit::None.parse_value(label).ok_or(())))
            .or_else(|| equal(labels, parse_duration))
            .or_else(|| equal(labels, parse_rate))
            .or_else(|| equal(labels, parse_size))
            .or_else(|| equal(labels, parse_throughput))
            .unwrap_or(false)
}

/// Finds the label that matches `query` exactly, or else the first one that denotes an equal quantity.
pub fn find_label<'a>(query: &str, labels: &'a [String]) -> Option<&'a String> {
    labels.iter().find(|label| *label == query).or_else(|| labels.iter().find(|label| same_label(label, query)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbers(labels: &[&str]) -> Option<(AxisUnit, Vec<f64>)> {
        let unit = AxisUnit::detect(&labels.iter().map(|label| label.to_string()).collect::<Vec<_>>())?;
        Some((unit, labels.iter().filter_map(|label| unit.parse_value(label)).collect()))
    }

    #[test]
    fn labels_convert_to_a_common_unit() {
        assert_eq!(numbers(&["500us", "2s"]), Some((AxisUnit::Ms, vec![0.5, 2_000.0])));
        assert_eq!(numbers(&["120/min", "1/ms"]), Some((AxisUnit::PerSecond, vec![2.0, 1_000.0])));
        assert_eq!(numbers(&["1KiB", "2kB"]), Some((AxisUnit::Bytes, vec![1_024.0, 2_000.0])));
        assert_eq!(numbers(&["1MB/s"]), Some((AxisUnit::BytesPerSecond, vec![1e6])));
        assert_eq!(numbers(&["1", "2.5"]), Some((AxisUnit::None, vec![1.0, 2.5])));
    }

    #[test]
    fn equal_quantities_are_the_same_label() {
        let same = "10ms=0.01s 1kB=1000B 60/min=1/s 4.1/s=246/min 0.50=0.5 2=2.0 7%=0.07 1MB/s=1000kB/s off=off";
        let different = "1ms=1 1s=1/s 1kB=1KiB 1kB=1kB/s 1/s=1.000001/s 1%=1 off=Off inf=infinity =0 \
                         9007199254740992=9007199254740993 200d=17280000000000001ns";
        for (pairs, expected) in [(same, true), (different, false)] {
            for (left, right) in pairs.split(' ').filter_map(|pair| pair.split_once('=')) {
                assert_eq!([same_label(left, right), same_label(right, left)], [expected; 2], "{left} and {right}");
            }
        }
    }

    #[test]
    fn keywords_and_mixed_units_are_not_numeric() {
        for labels in [&["1s", "off"][..], &["1s", "1kB"], &["1", "quorum"], &["inf"], &[]] {
            assert_eq!(numbers(labels), None, "{labels:?}");
        }
    }
}
