//! How numbers are written for people.

use crate::measure::humanize::{compact_number, round_significant};

/// The digits of a quantile as a percentage: 50 is 50, 999 is 99.9, 9999 is 99.99.
pub(super) fn percentile_from_digits(digits: &str) -> String {
    if digits.len() > 2 && !digits.contains('.') {
        format!("{}.{}", &digits[..2], &digits[2..])
    } else {
        digits.to_string()
    }
}

/// A size in the largest decimal unit that it reaches.
pub(super) fn bytes<T: std::fmt::Display>(bytes: f64, rounded: fn(f64) -> T) -> String {
    let units = [(1e12, "TB"), (1e9, "GB"), (1e6, "MB"), (1e3, "kB")];
    let (size, unit) = units.into_iter().find(|(size, _)| bytes >= *size).unwrap_or((1.0, "B"));
    format!("{} {unit}", rounded(bytes / size))
}

/// The least and the greatest of some numbers in two digits, such as `57–58`, or one if these are equal.
#[cfg(feature = "cli")]
pub(super) fn range(numbers: impl Iterator<Item = f64> + Clone) -> Option<String> {
    rounded_range(numbers, |value| round_significant(value, 2))
}

fn rounded_range(numbers: impl Iterator<Item = f64> + Clone, round: fn(f64) -> f64) -> Option<String> {
    let [least, most] =
        [f64::min, f64::max].map(|end| numbers.clone().reduce(end).map(|value| compact_number(round(value))));
    Some(if least == most { most? } else { format!("{}–{}", least?, most?) })
}

/// Shares of failures as a range in percent. Only a share of 1 reads as `100%`.
pub(super) fn failed_range(shares: impl Iterator<Item = f64> + Clone) -> Option<String> {
    let percent = |share: f64| match share {
        0.995..1.0 => round_significant(100.0 * share, 3).min(99.9),
        _ => round_significant(100.0 * share, 2),
    };
    rounded_range(shares, percent).map(|range| range + "%")
}
