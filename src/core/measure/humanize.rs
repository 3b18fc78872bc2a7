//! How counts, times and shares are written for people. Files have [`super::number`].

use std::fmt::Display;

use crate::kernel::time::{SimTime, Span};
use crate::measure::metrics::Unit;
use crate::measure::number::plain;

const SECOND_NS: u64 = 1_000_000_000;
const MINUTE_NS: u64 = 60 * SECOND_NS;

/// The digits that a sentence gives of a number.
const DIGITS: usize = 3;

/// Puts commas between the thousands of a number.
fn apart(number: &str) -> String {
    let mut text = number.to_string();
    let first = usize::from(number.starts_with('-'));
    let point = number.find('.').unwrap_or(number.len());
    for place in (first + 1..point).rev().skip(2).step_by(3) {
        text.insert(place, ',');
    }
    text
}

/// A whole number and a noun with a regular plural: `1 run`, `1,200 runs`.
pub fn pluralize(number: impl Display, noun: &str) -> String {
    let number = apart(&number.to_string());
    format!("{number} {noun}{}", if number == "1" { "" } else { "s" })
}

/// How often: `once`, `2 occurrences`.
pub fn occurrences(count: u64) -> String {
    if count == 1 { "once".into() } else { format!("{count} times") }
}

/// An instant, rounded down to the microsecond that a trace shows: `8.25 ms`, `27.318204 s`, `31 min 4.5 s`.
pub fn timestamp(at: SimTime) -> String {
    let ns = at.0 - at.0 % 1_000;
    let seconds = |ns: u64| format!("{} s", plain(Span(ns).as_secs()));
    match ns {
        _ if ns < SECOND_NS => format!("{} ms", plain(Span(ns).as_ms())),
        _ if ns < 10 * MINUTE_NS => seconds(ns),
        _ if ns.is_multiple_of(MINUTE_NS) => format!("{} min", ns / MINUTE_NS),
        _ => format!("{} min {}", ns / MINUTE_NS, seconds(ns % MINUTE_NS)),
    }
}

/// A length of time with three significant digits: `1.23 ms`, `45.6 s`, `31 min`.
pub fn span(span: Span) -> String {
    let (value, unit) = match span.0 {
        ns if ns < SECOND_NS => (span.as_ms(), "ms"),
        ns if ns < 10 * MINUTE_NS => (span.as_secs(), "s"),
        _ => (span.as_secs() / 60.0, "min"),
    };
    let scale = [1.0, 10.0, 1e2, 1e3, 1e4, 1e5].into_iter().find(|scale| value * scale >= 100.0).unwrap_or(1e6);
    format!("{} {unit}", plain((value * scale).round() / scale))
}

/// A measured time in the unit that suits it, up to hours.
pub fn duration_ms(ms: f64) -> String {
    match ms {
        _ if ms == 0.0 => "0 s".into(),
        _ if ms < 1e3 => format!("{} ms", compact_number(ms)),
        _ if ms < 600e3 => format!("{} s", compact_number(ms / 1e3)),
        _ if ms < 36_000e3 => format!("{} min", compact_number(ms / 60e3)),
        _ => format!("{} h", compact_number(ms / 3_600e3)),
    }
}

/// A number for the eye: three digits that say something, and thousands apart.
pub fn compact_number(value: f64) -> String {
    let size = value.abs();
    let rounded = match size {
        _ if size >= 100.0 || size == 0.0 => value.round(),
        _ if size >= 10.0 => (value * 10.0).round() / 10.0,
        _ if size >= 1.0 => (value * 100.0).round() / 100.0,
        _ => (value * 10_000.0).round() / 10_000.0,
    };
    if rounded == 0.0 && value != 0.0 {
        return plain(value);
    }
    apart(&plain(rounded))
}

/// A percentage for a table, with two decimals at most, that says 100 only if it is, and 0 only if it is.
pub fn percent(share: f64) -> String {
    let rounded = (share * 1e4).round() / 1e2;
    match rounded {
        _ if share > 0.0 && rounded == 0.0 => "<0.01%".into(),
        _ if share < 1.0 && rounded == 100.0 => ">99.99%".into(),
        _ => format!("{}%", plain(rounded)),
    }
}

/// A number rounded to so many significant digits.
pub fn round_significant(value: f64, digits: usize) -> f64 {
    format!("{value:.*e}", digits - 1).parse().unwrap_or(value)
}

/// `25,687`.
pub fn with_commas(number: u64) -> String {
    apart(&number.to_string())
}

/// A share as a percentage, which says 0 or 100 only if it is.
pub fn precise_percent(value: f64) -> String {
    with_unit(value, Unit::Fraction)
}

/// A value with its unit: `19.1 ms`, `99.987%`.
pub fn with_unit(value: f64, unit: Unit) -> String {
    with_digits(value, unit, DIGITS)
}

/// A limit, with all the digits that it was given with.
pub fn exact_with_unit(value: f64, unit: Unit) -> String {
    with_digits(value, unit, 9)
}

/// A value with enough digits to show on which side of a limit it is.
pub fn distinct_from_limit(value: f64, limit: f64, unit: Unit) -> String {
    let differs = |digits: &usize| with_digits(value, unit, *digits) != with_digits(limit, unit, *digits);
    with_digits(value, unit, (DIGITS..9).find(differs).unwrap_or(DIGITS))
}

/// Stands for a time that had not ended with its run. A longer run may see its end, so it is not "never".
pub const UNFINISHED: &str = "unfinished";

fn with_digits(value: f64, unit: Unit, digits: usize) -> String {
    match unit {
        Unit::Ms | Unit::Count if value == f64::INFINITY => UNFINISHED.into(),
        _ if value == f64::INFINITY => "∞".into(),
        // Near 100 % the digits that matter are those of the remainder.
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
    // Like `compact_number`, and unlike `round_significant`, this rounds half of a count up.
    let rounded = if whole_digits >= digits { value.round() } else { round_significant(value, digits) };
    // Adding 0 takes the sign from -0, which is the sum of no numbers.
    apart(&(rounded + 0.0).to_string())
}

/// The ends of an interval around a value. One event in a few runs gives a lower end with a dozen zeros, which says nothing.
pub fn confidence_interval(value: f64, (low, high): (f64, f64), shown: &dyn Fn(f64) -> String) -> String {
    let low = if low > 0.0 && low < value / 1e3 { format!("≈{}", shown(0.0)) } else { shown(low) };
    format!("[{low}, {}]", if high.is_finite() { shown(high) } else { "∞".into() })
}

/// Names separated by commas. A long list is cut.
pub fn truncated_list<'a>(names: impl IntoIterator<Item = &'a str>, shown: usize) -> String {
    let names: Vec<&str> = names.into_iter().collect();
    match names.split_at_checked(shown).filter(|(_, rest)| !rest.is_empty()) {
        Some((first, rest)) => format!("{} and {} more", first.join(", "), with_commas(rest.len() as u64)),
        None => names.join(", "),
    }
}

/// A text with its first letter in upper case, to begin a sentence.
pub fn capitalize(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_is_singular() {
        assert_eq!([0, 1, 2].map(|count| pluralize(count, "hint")), ["0 hints", "1 hint", "2 hints"]);
        assert_eq!(
            ["999", "1000", "-123456.7891", "1234567"].map(apart),
            ["999", "1,000", "-123,456.7891", "1,234,567"]
        );
        assert_eq!([1, 2].map(occurrences), ["once", "2 times"]);
    }

    #[test]
    fn times_have_the_unit_that_fits() {
        let instants = [0, 8_250_999, 27_318_204_417, 31 * MINUTE_NS, 31 * MINUTE_NS + 4_500_000_000];
        let shown = instants.map(|ns| timestamp(SimTime(ns)));
        assert_eq!(shown, ["0 ms", "8.25 ms", "27.318204 s", "31 min", "31 min 4.5 s"]);
        let shown = [0, 12_345, 1_234_567, 45_649_000_000, 31 * MINUTE_NS].map(|ns| span(Span(ns)));
        assert_eq!(shown, ["0 ms", "0.0123 ms", "1.23 ms", "45.6 s", "31 min"]);
    }

    #[test]
    fn small_shares_and_small_remainders_keep_their_digits() {
        let shares = [0.0, 0.000_017_54, 0.085_62, 0.999, 0.999_871_2, 0.999_999_99, 1.0];
        assert_eq!(shares.map(precise_percent), ["0%", "0.00175%", "8.56%", "99.9%", "99.987%", "99.999999%", "100%"]);
        assert_eq!(with_unit(1_004.3, Unit::Ms), "1,004 ms");
    }

    #[test]
    fn a_value_is_never_rounded_onto_its_limit() {
        assert_eq!(distinct_from_limit(19.96, 20.0, Unit::Ms), "19.96 ms");
        assert_eq!(distinct_from_limit(19.12, 20.0, Unit::Ms), "19.1 ms");
        assert_eq!(distinct_from_limit(20.0, 20.0, Unit::Ms), "20 ms");
        assert_eq!(distinct_from_limit(0.001_000_4, 0.001, Unit::Fraction), "0.10004%");
    }
}
