//! Human-readable formats for percentiles, sizes and ranges.

use dynamo_sim_core::measure::Unit;
use dynamo_sim_core::measure::humanize::{compact_number, round_significant};

/// Converts the digits of a percentile name to a percentage: `50` stays `50`, `999` is `99.9`, `9999` is `99.99`.
pub(super) fn percentile_from_digits(digits: &str) -> String {
    if digits.len() > 2 && !digits.contains('.') {
        format!("{}.{}", &digits[..2], &digits[2..])
    } else {
        digits.to_string()
    }
}

/// Formats a size in the largest decimal unit that it reaches.
pub(super) fn format_bytes<T: std::fmt::Display>(bytes: f64, round: fn(f64) -> T) -> String {
    let units = [(1e12, "TB"), (1e9, "GB"), (1e6, "MB"), (1e3, "kB")];
    let (size, unit) = units.into_iter().find(|(size, _)| bytes >= *size).unwrap_or((1.0, "B"));
    format!("{} {unit}", round(bytes / size))
}

/// Formats the minimum and maximum with two significant digits, as in `57–58`, or as one number if they are equal.
pub(super) fn format_range(numbers: impl Iterator<Item = f64> + Clone) -> Option<String> {
    rounded_range(numbers, |value| round_significant(value, 2))
}

fn rounded_range(numbers: impl Iterator<Item = f64> + Clone, round: fn(f64) -> f64) -> Option<String> {
    let [min, max] =
        [f64::min, f64::max].map(|select| numbers.clone().reduce(select).map(|value| compact_number(round(value))));
    Some(if min == max { max? } else { format!("{}–{}", min?, max?) })
}

/// Formats failure rates as a range of percentages. Only a rate of exactly 1 is shown as `100%`.
pub(super) fn format_failure_range(rates: impl Iterator<Item = f64> + Clone) -> Option<String> {
    let percent = |rate: f64| match rate {
        0.995..1.0 => round_significant(100.0 * rate, 3).min(99.9),
        _ => round_significant(100.0 * rate, 2),
    };
    rounded_range(rates, percent).map(|range| range + "%")
}

/// Returns the upper end of an interval as it is displayed. With a single failure, that of a success rate is 99.99…%
/// with a dozen nines, so it is shown as 100%.
pub(super) fn displayed_high(value: f64, high: f64, unit: Unit) -> f64 {
    if unit == Unit::Fraction && high < 1.0 && 1.0 - high < (1.0 - value) / 1e3 { 1.0 } else { high }
}
