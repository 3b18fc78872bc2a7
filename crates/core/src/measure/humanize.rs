//! Formats counts, times and fractions for display. Result files use [`super::number`] instead.

use std::fmt::Display;

use thousands::Separable;

use crate::kernel::time::{SimTime, Span};
use crate::measure::metrics::Unit;
use crate::measure::number::plain;

const SECOND_NS: u64 = 1_000_000_000;
const MINUTE_NS: u64 = 60 * SECOND_NS;
const HOUR_NS: u64 = 60 * MINUTE_NS;
const DAY_NS: u64 = 24 * HOUR_NS;

/// The default number of significant digits.
const SIGNIFICANT_DIGITS: usize = 3;

/// Formats an integer with a regularly pluralised noun: `1 run`, `1,200 runs`.
pub fn pluralize(number: impl Display, noun: &str) -> String {
    let number = number.separate_with_commas();
    format!("{number} {noun}{}", if number == "1" { "" } else { "s" })
}

/// Formats a frequency: `once`, `2 times`.
pub fn occurrences(count: u64) -> String {
    if count == 1 { "once".into() } else { format!("{count} times") }
}

/// Formats an instant, truncated to microseconds as in traces: `8.25 ms`, `27.318204 s`, `31 min 4.5 s`, `30 d 2 h`.
pub fn timestamp(time: SimTime) -> String {
    const UNITS: [(u64, &str); 3] = [(DAY_NS, "d"), (HOUR_NS, "h"), (MINUTE_NS, "min")];
    let mut rest = time.0 - time.0 % 1_000;
    if rest < SECOND_NS {
        return format!("{} ms", plain(Span(rest).as_ms()));
    }

    let mut parts = Vec::new();
    for (size, unit) in UNITS.into_iter().skip_while(|(size, _)| time.0 < 10 * size) {
        if rest >= size {
            parts.push(format!("{} {unit}", rest / size));
            rest %= size;
        }
    }
    if rest > 0 {
        parts.push(format!("{} s", plain(Span(rest).as_secs())));
    }
    parts.join(" ")
}

/// Converts milliseconds to a suitable unit. Minutes, hours and days are used from ten of them on.
fn in_suitable_unit(ms: f64) -> (f64, &'static str) {
    match ms {
        _ if ms < 1e3 => (ms, "ms"),
        _ if ms < 600e3 => (ms / 1e3, "s"),
        _ if ms < 36_000e3 => (ms / 60e3, "min"),
        _ if ms < 864_000e3 => (ms / 3_600e3, "h"),
        _ => (ms / 86_400e3, "d"),
    }
}

/// Formats a duration with three significant digits: `1.23 ms`, `45.6 s`, `31 min`, `365 d`.
pub fn span(span: Span) -> String {
    let (value, unit) = in_suitable_unit(span.as_ms());
    let scale = [1.0, 10.0, 1e2, 1e3, 1e4, 1e5].into_iter().find(|scale| value * scale >= 100.0).unwrap_or(1e6);
    format!("{} {unit}", plain((value * scale).round() / scale))
}

/// Formats milliseconds in a suitable unit, up to days.
pub fn duration_ms(ms: f64) -> String {
    if ms == 0.0 {
        return "0 s".into();
    }
    let (value, unit) = in_suitable_unit(ms);
    format!("{} {unit}", compact_number(value))
}

/// Formats a number with about three significant digits and thousands separators.
pub fn compact_number(value: f64) -> String {
    let magnitude = value.abs();
    let rounded = match magnitude {
        _ if magnitude >= 100.0 || magnitude == 0.0 => value.round(),
        _ if magnitude >= 10.0 => (value * 10.0).round() / 10.0,
        _ if magnitude >= 1.0 => (value * 100.0).round() / 100.0,
        _ => (value * 10_000.0).round() / 10_000.0,
    };
    if rounded == 0.0 && value != 0.0 {
        return plain(value);
    }
    plain(rounded).separate_with_commas()
}

/// Formats a percentage for tables, with at most two decimals. Never rounds to 0 or 100.
pub fn percent(fraction: f64) -> String {
    let rounded = (fraction * 1e4).round() / 1e2;
    match rounded {
        _ if fraction > 0.0 && rounded == 0.0 => "<0.01%".into(),
        _ if fraction < 1.0 && rounded == 100.0 => ">99.99%".into(),
        _ => format!("{}%", plain(rounded)),
    }
}

/// Rounds `value` to `digits` significant digits.
pub fn round_significant(value: f64, digits: usize) -> f64 {
    format!("{value:.*e}", digits - 1).parse().unwrap_or(value)
}

/// Formats an integer with thousands separators: `25,687`.
pub fn with_commas(number: u64) -> String {
    number.separate_with_commas()
}

/// Formats a fraction as a percentage, never rounding to 0 or 100.
pub fn precise_percent(value: f64) -> String {
    with_unit(value, Unit::Fraction)
}

/// Formats a value with its unit: `19.1 ms`, `99.987%`.
pub fn with_unit(value: f64, unit: Unit) -> String {
    format_with_digits(value, unit, SIGNIFICANT_DIGITS)
}

/// Formats a configured limit with up to nine significant digits, so that it keeps the digits it was given with.
pub fn exact_with_unit(value: f64, unit: Unit) -> String {
    format_with_digits(value, unit, 9)
}

/// Formats `value` with enough digits to distinguish it from `limit`.
pub fn distinct_from_limit(value: f64, limit: f64, unit: Unit) -> String {
    let differs = |digits: &usize| format_with_digits(value, unit, *digits) != format_with_digits(limit, unit, *digits);
    format_with_digits(value, unit, (SIGNIFICANT_DIGITS..9).find(differs).unwrap_or(SIGNIFICANT_DIGITS))
}

/// The label for a duration still ongoing when the run ended. Not "never": a longer run might see it end.
pub const UNFINISHED: &str = "unfinished";

fn format_with_digits(value: f64, unit: Unit, digits: usize) -> String {
    match unit {
        Unit::Ms | Unit::Count if value == f64::INFINITY => UNFINISHED.into(),
        _ if value == f64::INFINITY => "∞".into(),
        // Near 100 %, the significant digits are those of the complement.
        Unit::Fraction if value > 0.99 && value < 1.0 => {
            format!("{}%", round_significant(100.0 - round_significant(100.0 * (1.0 - value), digits - 1), 12))
        }
        Unit::Fraction => format!("{}%", rounded_number(digits, 100.0 * value)),
        Unit::Ms => format!("{} ms", rounded_number(digits, value)),
        Unit::Bytes => format!("{} B", rounded_number(digits, value)),
        Unit::PerSecond => format!("{}/s", rounded_number(digits, value)),
        Unit::Risk if value != 0.0 && value.abs() < 0.01 => format!("{:e}", round_significant(value, digits)),
        Unit::Count | Unit::PerOp | Unit::Ratio | Unit::Risk => rounded_number(digits, value),
    }
}

fn rounded_number(digits: usize, value: f64) -> String {
    let whole_digits = format!("{:.0}", value.abs()).len();
    // Like `compact_number`, and unlike `round_significant`, this rounds halves up when rounding to an integer.
    let rounded = if whole_digits >= digits { value.round() } else { round_significant(value, digits) };
    // Adding 0 normalises -0, which an empty sum produces.
    (rounded + 0.0).separate_with_commas()
}

/// Formats a confidence interval. A negligible lower bound, as caused by one event in a few runs, is shown as `≈0`.
pub fn confidence_interval(value: f64, (low, high): (f64, f64), format_value: &dyn Fn(f64) -> String) -> String {
    let low = if low > 0.0 && low < value / 1e3 { format!("≈{}", format_value(0.0)) } else { format_value(low) };
    format!("[{low}, {}]", if high.is_finite() { format_value(high) } else { "∞".into() })
}

/// Joins names with commas, truncating after `limit` names.
pub fn truncated_list<'a>(names: impl IntoIterator<Item = &'a str>, limit: usize) -> String {
    let names: Vec<&str> = names.into_iter().collect();
    match names.split_at_checked(limit).filter(|(_, rest)| !rest.is_empty()) {
        Some((first, rest)) => format!("{} and {} more", first.join(", "), with_commas(rest.len() as u64)),
        None => names.join(", "),
    }
}

/// Returns `text` with its first letter in upper case.
pub fn capitalize(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_plurals_and_thousands_separators() {
        assert_eq!([0, 1, 2].map(|count| pluralize(count, "hint")), ["0 hints", "1 hint", "2 hints"]);
        assert_eq!(
            ["999", "1000", "-123456.7891", "1234567"].map(|number| number.separate_with_commas()),
            ["999", "1,000", "-123,456.7891", "1,234,567"]
        );
        assert_eq!([1, 2].map(occurrences), ["once", "2 times"]);
    }

    #[test]
    fn times_use_a_suitable_unit() {
        let instants = [0, 8_250_999, 27_318_204_417, 31 * MINUTE_NS, 31 * MINUTE_NS + 4_500_000_000];
        let formatted = instants.map(|ns| timestamp(SimTime(ns)));
        assert_eq!(formatted, ["0 ms", "8.25 ms", "27.318204 s", "31 min", "31 min 4.5 s"]);
        let formatted = [0, 12_345, 1_234_567, 45_649_000_000, 31 * MINUTE_NS].map(|ns| span(Span(ns)));
        assert_eq!(formatted, ["0 ms", "0.0123 ms", "1.23 ms", "45.6 s", "31 min"]);
    }

    #[test]
    fn long_times_use_hours_and_days() {
        let times = [12 * HOUR_NS, 365 * DAY_NS, 30 * DAY_NS + 12 * HOUR_NS + 3 * SECOND_NS];
        assert_eq!(times.map(|ns| timestamp(SimTime(ns))), ["12 h", "365 d", "30 d 12 h 3 s"]);
        assert_eq!(times.map(|ns| span(Span(ns))), ["12 h", "365 d", "30.5 d"]);
        assert_eq!(times.map(|ns| duration_ms(Span(ns).as_ms())), ["12 h", "365 d", "30.5 d"]);
    }

    #[test]
    fn percentages_near_0_and_100_keep_significant_digits() {
        let fractions = [0.0, 0.000_017_54, 0.085_62, 0.999, 0.999_871_2, 0.999_999_99, 1.0];
        assert_eq!(
            fractions.map(precise_percent),
            ["0%", "0.00175%", "8.56%", "99.9%", "99.987%", "99.999999%", "100%"]
        );
        assert_eq!(with_unit(1_004.3, Unit::Ms), "1,004 ms");
    }

    #[test]
    fn value_is_never_rounded_to_its_limit() {
        assert_eq!(distinct_from_limit(19.96, 20.0, Unit::Ms), "19.96 ms");
        assert_eq!(distinct_from_limit(19.12, 20.0, Unit::Ms), "19.1 ms");
        assert_eq!(distinct_from_limit(20.0, 20.0, Unit::Ms), "20 ms");
        assert_eq!(distinct_from_limit(0.001_000_4, 0.001, Unit::Fraction), "0.10004%");
    }
}
